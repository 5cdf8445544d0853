//! TiKV's raft 0.7.0 and splitbrain's model of Raft, held to each other both ways.
//!
//! - `server` runs a node of the crate, and `words` translates its messages;
//! - `bridges` lists where the two differ, and `bridged` makes up for each difference;
//! - `run` lets three nodes meet faults, and `logs` holds what they do to the model;
//! - `textbook` holds it to the rules of Figure 2 alone, with its own way to send appends;
//! - `made_tests` replays the model's tests on the crate.

mod bridged;
mod bridges;
mod logs;
mod made_tests;
mod run;
mod server;
mod textbook;
mod words;

use splitbrain::Scenario;
use splitbrain::catalog::build;
use splitbrain_models::parts::machine::Total;
use splitbrain_models::raft::{Raft, RaftModel};

const SERVERS: usize = 3;

/// A scenario of the model in which a new leader appends an empty entry, as the crate's does.
fn model(scenario: &str, parameters: &[(&str, u64)]) -> Scenario<Raft<Total>> {
    let parameters = parameters.iter().map(|(name, value)| (name.to_string(), *value)).collect();
    let mut scenario = build(&RaftModel, scenario, None, &parameters).expect("it is listed");
    scenario.protocol.options.noop = true;
    scenario
}
