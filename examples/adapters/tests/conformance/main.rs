//! Checks TiKV's raft 0.7.0 and splitbrain's Raft model against each other, in both directions.
//!
//! - `server` runs a node of the crate, and `convert` translates its messages.
//! - `bridges` lists the differences, and `bridged` compensates for each.
//! - `run` runs three nodes under faults, and `logs` validates their logs against the model.
//! - `textbook` validates them against Figure 2 alone, keeping the crate's own appends.
//! - `generated_tests` replays tests generated from the model on the crate.

mod bridged;
mod bridges;
mod convert;
mod generated_tests;
mod logs;
mod run;
mod server;
mod textbook;

use splitbrain::Scenario;
use splitbrain::catalog::build;
use splitbrain_models::parts::machine::Total;
use splitbrain_models::raft::{Raft, RaftModel};

const SERVERS: usize = 3;

/// Returns a scenario of the model in which a new leader appends an empty entry, like the crate's.
fn model(scenario: &str, parameters: &[(&str, u64)]) -> Scenario<Raft<Total>> {
    let parameters = parameters.iter().map(|(name, value)| (name.to_string(), *value)).collect();
    let mut scenario = build(&RaftModel, scenario, None, &parameters).expect("it is listed");
    scenario.protocol.options.noop = true;
    scenario
}
