//! Plans, runs and campaigns.

mod allowed;
mod campaigns;
mod crash_bugs;
mod exposed;
mod injected;
mod interrupts;
mod measures;
mod network_bugs;
mod plans;
mod random_inputs;
mod reach;
mod rules;
mod scripts;
mod stalling;
mod tail;
mod waiting_clients;
mod workloads;
