//! `cargo bench -p splitbrain-cli --bench play`: what a step of Raft costs the server of `play`, early
//! and late in a run. It fails if a late step costs more than twice as much, with the same log.

#![allow(clippy::disallowed_types, reason = "it measures time")]

use std::process::ExitCode;
use std::time::Instant;

use splitbrain::catalog::Request;
use splitbrain::internal::{Action, LiveRun};

/// The page loads this many steps at once.
const BATCH: usize = 50;

/// Returns a run that the page has loaded up to `at`. Its clients stop after `busy` steps.
fn loaded(at: usize, busy: usize) -> LiveRun {
    let request = Request { scenario: "election".to_string(), ..Request::default() };
    let play = splitbrain_cli::inside::catalog().model("raft").expect("a model").play(&request);
    let mut run = play.expect("a scenario").live("").expect("a model");
    run.act(0, &Action::Clients(true)).expect("clients");
    if busy < at {
        run.act(busy, &Action::Clients(false)).expect("clients");
    }
    run.frames(at - BATCH, at).expect("steps");
    run
}

/// Prints the cost of steps 1,000 to 1,500 and of steps 10,000 to 15,000, and returns their ratio. In
/// each range, the simulator starts over once.
fn compare(name: &str, busy: usize) -> f64 {
    let mut runs = [1_000, 10_000].map(|from| (from, loaded(from, busy), 0.0));
    // The runs take turns, so that other load on the machine affects both.
    for turn in 0..10 {
        for (from, run, micros) in &mut runs {
            let (start, count) = (Instant::now(), *from / 20);
            for at in (*from + turn * count..).take(count).step_by(BATCH) {
                std::hint::black_box(run.frames(at, at + BATCH).expect("steps"));
            }
            *micros += start.elapsed().as_secs_f64() * 1e6 / (10 * count) as f64;
        }
    }
    let [early, late] = runs.map(|(.., micros)| micros);
    let ratio = late / early;
    println!("{name}: {early:.0} µs after 1,000 steps, {late:.0} µs after 10,000: {ratio:.2}×");
    ratio
}

fn main() -> ExitCode {
    let ratio = compare("a log of fixed length", 100);
    // The model and its invariants read the whole log, so this ratio has no bound.
    compare("a growing log", usize::MAX);
    ExitCode::from(u8::from(ratio > 2.0))
}
