//! Tests of the engine on protocols that are small enough to reason about by hand.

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
