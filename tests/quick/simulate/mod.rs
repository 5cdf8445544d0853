//! Plans, runs and campaigns.

mod determinism;
mod faults;
mod networks;
mod paced;
mod simulation;
