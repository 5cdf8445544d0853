//! Runs the default check on models that are written as a user's first draft would be: with real
//! timeouts, and without bounds or settings for simulation. Each has one bug.
//!
//! `drafts` lists their names, and `drafts NAME SEED` checks one. Both print JSON for `.ci/guard.py`.

mod costs;
mod curator;
#[expect(dead_code, reason = "the tests use its progress goal")]
#[path = "../thorough/simulate/reach/election.rs"]
mod election;
mod kafka_isr;
mod pd_serial;
mod sessions;
mod stale_list;
mod zab;

use std::time::Duration;

use serde_json::{Value, json};
use splitbrain::testing::CheckOptions;
use splitbrain::{Saved, Scenario, Units};

use election::{Bug, Election};

/// Long enough that only the budget ends a check, even on a busy machine.
const TIME_LIMIT: Duration = Duration::from_secs(3_600);

/// Checks a draft with a seed.
type Check = fn(u64) -> Value;

const DRAFTS: [(&str, Check); 7] = [
    ("zab", |seed| check(zab::scenario(true), "no-loss", seed)),
    ("kafka_isr", |seed| check(kafka_isr::scenario(true), "no-loss", seed)),
    ("stale_list", |seed| check(stale_list::scenario(true), "one-pod", seed)),
    ("pd_serial", |seed| check(pd_serial::scenario(true), "increasing", seed)),
    ("curator", |seed| check(curator::scenario(true), "one-leader", seed)),
    ("tick_election", |seed| {
        let election = Election { tick: 100.ms(), timeout: 100, bug: Some(Bug::ForgetsVote) };
        check(election.scenario(3), "one-leader", seed)
    }),
    ("tick_sessions", |seed| check(sessions::scenario(true), "once", seed)),
];

/// Returns the costs of the runs, and the length of the counterexample if there is one.
fn check<P: Saved>(scenario: Scenario<P>, invariant: &str, seed: u64) -> Value {
    let options = CheckOptions::new().seed(seed).budget(1.0).threads(1).time(TIME_LIMIT);
    let (checked, costs) = costs::measure(|| scenario.check_using(&options));
    let is_found = checked.counterexample.is_some();
    let length = is_found.then(|| checked.assert_violates(invariant).steps.len());
    json!({ "length": length, "costs": costs })
}

fn main() {
    let report = match &Vec::from_iter(std::env::args().skip(1))[..] {
        [] => json!(DRAFTS.map(|(name, _)| name)),
        [name, seed] => {
            let (_, check) = DRAFTS.iter().find(|(draft, _)| draft == name).expect("a listed name");
            check(seed.parse().expect("a number as the seed"))
        }
        _ => panic!("usage: drafts [NAME SEED]"),
    };
    println!("{report}");
}
