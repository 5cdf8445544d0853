//! Compares random inputs with proptest-state-machine, on two bugs that need particular values.

#![allow(clippy::disallowed_types, reason = "a benchmark reads the clock")]

#[path = "../../../../tests/support/src/protocols/mirror.rs"]
mod mirror;
mod state_machine;

use std::time::Instant;

use proptest::test_runner::{Config, RngSeed, TestError, TestRunner};
use proptest_state_machine::{ReferenceStateMachine, StateMachineTest};
use splitbrain::Act;
use splitbrain::testing::SimulationOptions;

use mirror::{Bug, Write};
use state_machine::{Cluster, Step, Steps};

const SEEDS: u64 = 21;
const RUNS: u32 = 1_000_000;

/// The number of steps of a failure, and its inputs.
type Trace = (usize, Vec<Write>);

fn main() {
    // A failure of proptest-state-machine is a panic.
    std::panic::set_hook(Box::new(|_| ()));
    let bugs = [
        (Bug::FullFragment, vec![Write::Put(0, vec![0; 100])]),
        (Bug::KeepsFirst, vec![Write::Put(0, vec![]), Write::Put(0, vec![0])]),
    ];
    for (bug, smallest) in bugs {
        for (name, tool) in [("splitbrain", simulate as fn(_, _, _) -> _), ("proptest", proptest)] {
            let (first, _) = measure(|seed| tool(bug, seed, false));
            let (total, mut traces) = measure(|seed| tool(bug, seed, true));
            traces.iter_mut().for_each(|(_, inputs)| inputs.sort());
            traces.sort();
            println!(
                "{bug:?}, {name}: first failure {first:.1} ms, shrunk {total:.1} ms, {} steps \
                 (at most {}), smallest values for {} of {SEEDS} seeds",
                traces[traces.len() / 2].0,
                traces[traces.len() - 1].0,
                traces.iter().filter(|(_, inputs)| *inputs == smallest).count(),
            );
        }
    }
}

/// Returns the median time in milliseconds, and the trace of each seed.
fn measure(find: impl Fn(u64) -> Trace) -> (f64, Vec<Trace>) {
    let timed = |seed| {
        let start = Instant::now();
        let trace = find(seed);
        (start.elapsed(), trace)
    };
    let (mut times, traces): (Vec<_>, Vec<_>) = (1..=SEEDS).map(timed).unzip();
    times.sort();
    (times[times.len() / 2].as_secs_f64() * 1e3, traces)
}

fn simulate(bug: Bug, seed: u64, shrinks: bool) -> Trace {
    let options = SimulationOptions::new(RUNS.into(), seed).threads(1);
    let options = if shrinks { options } else { options.shrink_tries(0) };
    let checked = mirror::scenario(Some(bug)).simulate_using(&options);
    let steps = &checked.assert_violates("equal").steps;
    let inputs = steps.iter().filter_map(|step| match &step.act {
        Act::Input { input, .. } => Some(input.clone()),
        _ => None,
    });
    (steps.len(), inputs.collect())
}

fn proptest(bug: Bug, seed: u64, shrinks: bool) -> Trace {
    let config = Config {
        cases: RUNS,
        rng_seed: RngSeed::Fixed(seed),
        max_shrink_iters: if shrinks { Config::default().max_shrink_iters } else { 0 },
        failure_persistence: None,
        ..Config::default()
    };
    let strategy = Steps::sequential_strategy(1..100);
    let result = TestRunner::new(config.clone()).run(&strategy, |(_, steps, seen)| {
        // Without shrinking, nothing would reset its count of steps.
        let seen = if shrinks { seen } else { None };
        Cluster::test_sequential(config.clone(), Some(bug), steps, seen);
        Ok(())
    });
    let Err(TestError::Fail(_, (_, steps, _))) = result else { panic!("{bug:?} is not found") };
    let inputs = steps.iter().filter_map(|step| match step {
        Step::Write(write) => Some(write.clone()),
        Step::Deliver => None,
    });
    (steps.len(), inputs.collect())
}
