//! Stops the replay of a counterexample, so that a debugger can attach to a node.

use std::io::{self, Write};

use splitbrain::counterexample::Counterexample;
use splitbrain::engine::replay_all;
use splitbrain::simulate::record;
use splitbrain::{Act, Scenario};

use crate::history::with_breakpoint;
use crate::program::Program;
use crate::protocol::Process;

/// Replays a counterexample, and stops when the process of `host` is about to run in step `step` or
/// a later one. It prints the command that attaches gdb, and continues after a line on stdin.
///
/// Steps have the numbers of the trace. Step 0 is the first start of the process.
///
/// ```no_run
/// # use splitbrain_process::{Process, Program};
/// # fn attach<P: Program>(scenario: splitbrain::Scenario<Process<P>>, path: &str) {
/// let file = splitbrain::counterexample::Counterexample::load(path.as_ref()).unwrap();
/// splitbrain_process::debug(&scenario, &file, "s1", 12);
/// # }
/// ```
///
/// # Panics
/// If there is no such host or step, if the process does not run again, or if the trace does not
/// replay.
#[track_caller]
pub fn debug<P: Program>(
    scenario: &Scenario<Process<P>>,
    counterexample: &Counterexample<Process<P>>,
    host: &str,
    step: usize,
) {
    let scenario = counterexample.restore(scenario.clone());
    let node = scenario.protocol.settings.node(host);
    let steps = match &counterexample.run {
        Some(run) => record(&scenario, &run.plan, (run.seed, run.run), None).1,
        None => counterexample.steps.clone(),
    };
    assert!(step <= steps.len(), "there is no step {step}: the last one is {}", steps.len());
    let replay = |count| {
        if let Err(error) = replay_all(&scenario, &steps[..count]) {
            panic!("the counterexample does not replay: {error}");
        }
    };
    // The first steps only record the choices with which the nodes start.
    let is_start = steps[..step].iter().all(|step| step.act == Act::Wiped);
    let earlier = if is_start {
        0
    } else {
        with_breakpoint(node, usize::MAX, Box::new(drop), || replay(step - 1))
    };
    let heading = format!("{host} is stopped before step {step}");
    let on_stop = Box::new(move |pid| wait_for_user(&heading, pid));
    let all = with_breakpoint(node, earlier, on_stop, || replay(steps.len()));
    assert!(all > earlier, "the process of {host} does not run in step {step} or later");
}

fn wait_for_user(heading: &str, pid: u32) {
    // `cargo test` would capture `eprintln!`. Without a terminal, the replay just continues.
    let _ = writeln!(
        io::stderr(),
        "\n{heading}. In another terminal, run\n\n    \
         gdb -ex 'handle SIGSYS nostop noprint' -p {pid}\n\n\
         Set breakpoints, enter `continue`, and then press Enter here."
    );
    let _ = io::stdin().read_line(&mut String::new());
}
