//! The examples of the manual's page on conformance. They are only compiled: the tests of logs and
//! of generated tests run these functions' calls.

#![allow(dead_code)]

use std::error::Error;

use splitbrain::conformance::{Handlers, Log, Suite};
use splitbrain::{Saved, Scenario};
use tracing::{info, info_span};

fn write_a_log(id: u8, message: &str, from: u8, term: u64) {
    let _node = info_span!("raft", node = id).entered();
    info!(receive = ?message, from);
    info!(event = "elected", term, state.role = "leader");
}

fn check_a_log<P: Saved>(scenario: &Scenario<P>) -> Result<(), Box<dyn Error>> {
    let log = Log::read(["n0.jsonl", "n1.jsonl", "n2.jsonl"])?;
    scenario.check_log(&log.always("all")).assert_conforms();
    Ok(())
}

fn run_generated_tests<P: Saved>(protocol: P) -> Result<(), Box<dyn Error>> {
    let suite = Suite::load("conformance")?; // Or `scenario.generate_tests().suite`.
    suite.assert_passes(|test| Handlers::new(protocol.clone(), test.nodes));
    Ok(())
}
