//! Measures how long a user waits for a passing check, beside a handwritten loop. Like a user's
//! tests, this package is not optimised.
//!
//! `waits BUDGET REPEATS` prints the tables of docs/performance.md and benches/README.md. It needs
//! Linux.

#![allow(clippy::duplicate_mod, reason = "`handlers/` is compiled for the engine and for the loop")]

mod bare;
mod loops;
mod payments;
mod quorum;
mod ring;
#[path = "../guard/zab.rs"]
mod zab;

use std::time::Duration;

use splitbrain::engine::NoObserver;
use splitbrain::simulate::{Campaign, simulate};
use splitbrain::testing::CheckOptions;
use splitbrain::{InvariantKind, Protocol, Saved, Scenario};

/// Long enough that only the budget ends a check, even on a busy machine.
const TIME_LIMIT: Duration = Duration::from_secs(3_600);
/// The numbers of simulated runs for a budget of 1.
const DRAFT_RUNS: f64 = 20_000.0;
const RING_RUNS: f64 = 50.0;

struct Benchmark {
    budget: f64,
    repeats: usize,
}

impl Benchmark {
    fn print_drafts(&self) {
        println!(
            "| draft | passing check | simulation, steps per second | loop, steps per second | ratio |"
        );
        println!("|---|--:|--:|--:|--:|");
        self.print_draft(&payments::scenario(true), loops::payments);
        self.print_draft(&quorum::scenario(), loops::quorum);
        self.print_draft(&zab::scenario(false), loops::zab);
    }

    /// `run_loop` takes at least the given number of steps, and returns how many it has taken.
    fn print_draft<P: Saved>(&self, scenario: &Scenario<P>, run_loop: fn(u64) -> u64) {
        let options = CheckOptions::new().budget(self.budget).threads(1).time(TIME_LIMIT);
        // The loop cannot check recovery.
        let mut safety = scenario.clone();
        safety.invariants.retain(|invariant| invariant.kind() != InvariantKind::Recovers);

        let [check, simulated, looped] = self.medians(|| {
            let (checked, check) = timed(|| scenario.check_using(&options));
            assert!(checked.counterexample.is_none(), "{checked}");
            let (steps, simulation) = timed(|| self.simulate(&safety, DRAFT_RUNS));
            let (loop_steps, bare) = timed(|| run_loop(steps));
            [check, steps as f64 / simulation, loop_steps as f64 / bare]
        });
        println!(
            "| {} | {check:.1} s | {:.2} million | {:.2} million | {:.1} |",
            scenario.name,
            simulated / 1e6,
            looped / 1e6,
            looped / simulated
        );
    }

    fn print_ring(&self) {
        let [small, large] = self.medians(|| {
            [50, 200].map(|nodes| {
                let (steps, seconds) = timed(|| self.simulate(&ring::scenario(nodes), RING_RUNS));
                1e6 * seconds / steps as f64
            })
        });
        println!("| | 50 nodes | 200 nodes | ratio |");
        println!("|---|--:|--:|--:|");
        println!("| a simulated step | {small:.2} µs | {large:.2} µs | {:.1} |", large / small);
    }

    /// Simulates the budget's share of `runs`, and returns the steps of all kinds of run.
    fn simulate<P: Protocol>(&self, scenario: &Scenario<P>, runs: f64) -> u64 {
        let campaign = Campaign::new((runs * self.budget).ceil() as u64, 1);
        let simulated = simulate(scenario, &campaign, &mut NoObserver).expect("a valid scenario");
        assert!(simulated.failure.is_none(), "{}", simulated.verdict);
        simulated.tally.steps + simulated.tail.steps
    }

    /// Returns the median of each figure. Their measurements take turns, so other load affects all.
    fn medians<const N: usize>(&self, measure: impl Fn() -> [f64; N]) -> [f64; N] {
        let mut samples = Vec::from_iter((0..self.repeats).map(|_| measure()));
        std::array::from_fn(|figure| {
            samples.sort_by(|one, other| one[figure].total_cmp(&other[figure]));
            samples[self.repeats / 2][figure]
        })
    }
}

/// Returns the result of `work`, and its CPU seconds.
fn timed<T>(work: impl FnOnce() -> T) -> (T, f64) {
    let start = cpu_seconds();
    (work(), cpu_seconds() - start)
}

/// Returns the user and system time of this process, which Linux counts in hundredths of a second.
fn cpu_seconds() -> f64 {
    let stat = std::fs::read_to_string("/proc/self/stat").expect("Linux has this file");
    let (_, after_name) = stat.rsplit_once(')').expect("a name in parentheses");
    let ticks = after_name.split_whitespace().skip(11).take(2);
    ticks.map(|ticks| ticks.parse::<f64>().expect("a number")).sum::<f64>() / 100.0
}

fn main() {
    let arguments = Vec::from_iter(std::env::args().skip(1));
    let benchmark = match &arguments[..] {
        [budget, repeats] => budget.parse().ok().zip(repeats.parse().ok()),
        _ => None,
    };
    let Some((budget, repeats @ 1..)) = benchmark.filter(|(budget, _)| *budget > 0.0) else {
        eprintln!("usage: waits BUDGET REPEATS, with two positive numbers such as 0.2 and 5");
        std::process::exit(2);
    };

    let benchmark = Benchmark { budget, repeats };
    benchmark.print_drafts();
    println!();
    benchmark.print_ring();
}
