//! The tests of `splitbrain-process`, as one program.

#![cfg(supported)]

mod boundary;
mod default_check;
mod determinism;
mod documents;
mod entropy;
mod environment;
mod executables;
mod failures;
mod faults;
#[allow(unsafe_code, reason = "mappings, C functions and `rdtsc` have no safe interface")]
mod ffi;
mod file_systems;
mod isolation;
mod keepalive;
mod kills;
mod localhost;
mod pitfalls;
mod planted;
mod power_failures;
mod real_kernel;
mod real_network;
mod real_sockets;
mod saved;
mod sealed;
mod semantics;
mod shrinking;
mod shutdown;
mod snapshots;
mod spinning;
mod timelines;
mod transparency;
mod wakeups;
mod workloads;

use splitbrain::testing::Checked;
use splitbrain::{Goal, Invariant, Observed, Scenario, violated};
use splitbrain_process::{Output, Process, Program};

/// Returns `full` with `TEST_SIZE=thorough`, and otherwise `quick`.
fn effort(quick: u64, full: u64) -> u64 {
    if test_support::effort::thorough() { full } else { quick }
}

/// A scenario whose nodes emit `Ok` for progress, which must happen, and `Err` for a violation of
/// `correct`.
fn scenario<P: Program<Event = Result<String, String>>>(
    program: P,
    hosts: &[&'static str],
) -> Scenario<Process<P>> {
    let correct = |(): &mut (), observed: &Observed<'_, Process<P>>| match observed {
        Observed::Event { event: Output::Event(Err(reason)), .. } => violated(reason.clone()),
        _ => Ok(()),
    };
    Process::scenario("test", program, hosts)
        .invariant(Invariant::history("correct", "No node reports an error.", (), correct))
        .goal(progress())
}

fn progress<P: Program<Event = Result<String, String>>>() -> Goal<Process<P>> {
    Goal::event("progress", "A node reports progress.", |it| matches!(it, Output::Event(Ok(_))))
}

/// Returns a scenario with the kernel of files that were saved under the second model.
fn with_second_model<P: Program>(scenario: Scenario<Process<P>>) -> Scenario<Process<P>> {
    with_model(scenario, "v2")
}

fn with_model<P: Program>(mut scenario: Scenario<Process<P>>, model: &str) -> Scenario<Process<P>> {
    let mut json = serde_json::to_value(&scenario.protocol).unwrap();
    json["settings"]["model"] = model.into();
    scenario.protocol = serde_json::from_value(json).unwrap();
    scenario
}

/// Returns the counterexample as a failed test lists it.
fn rendered_steps<P: Program>(checked: &Checked<Process<P>>) -> String {
    checked.render().unwrap().steps_in_words().join("\n")
}

/// Returns a command that runs one ignored test of this program in a new process.
fn child(test: &str) -> std::process::Command {
    let mut command = std::process::Command::new(std::env::current_exe().unwrap());
    command.args([test, "--exact", "--ignored", "--nocapture"]);
    command
}
