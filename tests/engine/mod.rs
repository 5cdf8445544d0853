//! The engine on protocols small enough to count by hand. One program, so that each of them is
//! compiled once.

mod allowed;
mod beacon;
mod campaigns;
mod commit;
mod counting;
mod deferring;
mod disks;
mod evidence;
mod exploration;
mod exposed;
mod faults;
#[cfg(unix)]
mod files;
mod guidance;
mod interrupts;
mod liars;
mod measures;
mod mishaps;
mod mistakes;
mod networks;
mod noting;
mod offering;
mod plans;
mod puppet;
mod regressions;
mod replays;
mod settling;
mod shrinking;
mod simulation;
mod stalling;
mod starts;
mod workloads;
mod world;
