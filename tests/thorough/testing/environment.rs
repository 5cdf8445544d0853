//! `SPLITBRAIN_BUDGET` and `SPLITBRAIN_SEED`, beside the effort and the seed that a test asks for.

use std::sync::atomic::{AtomicU64, Ordering::Relaxed};
use std::time::Duration;

use splitbrain::simulate::SimulationConfig;
use splitbrain::testing::{CheckOptions, SimulationOptions, assert_fixed_with};
use splitbrain::*;
use tempfile::TempDir;
use test_support::child::in_child;
use test_support::engine::require;
use test_support::golden::panic_message;

/// The timeouts of this process. Only a child, which runs one test, reads it.
static TIMEOUTS: AtomicU64 = AtomicU64::new(0);

/// Each node counts its timeouts forever.
#[data(Saved)]
struct Counter;

impl Protocol for Counter {
    type State = u64;
    type Message = Nothing;
    type Timer = ();
    type Input = Nothing;
    type Event = Nothing;

    fn start(&self, out: &mut Outbox<Self>) -> u64 {
        out.set_timer((), 100.ms()..200.ms());
        0
    }

    fn on_timeout(&self, count: &mut u64, (): (), out: &mut Outbox<Self>) {
        TIMEOUTS.fetch_add(1, Relaxed);
        *count += 1;
        self.start(out);
    }

    fn on_message(&self, _: &mut u64, _: NodeId, _: Nothing, _: &mut Outbox<Self>) {}
}

fn counter(limit: u64) -> Scenario<Counter> {
    let is_low = move |_: &Counter, nodes: &Nodes<Counter>| require(nodes[0].state < limit, "high");
    Scenario::new("counter", Counter, 2)
        .simulation(SimulationConfig::default().lasts(2.s(), 1.s()))
        .invariant(Invariant::nodes_capturing("low", "The count is low.", is_low))
}

fn endless() -> Scenario<Counter> {
    counter(u64::MAX)
}

fn small() -> CheckOptions {
    CheckOptions::new().budget(0.001).threads(1)
}

/// Returns the number that `measure` gives in a child with each value of the variable.
fn measured<const N: usize>(
    variable: &str,
    values: [&str; N],
    measure: impl Fn() -> u64,
) -> Option<[u64; N]> {
    let mut numbers = [0; N];
    for (number, value) in numbers.iter_mut().zip(values) {
        let variables = [(variable, value), ("RUST_TEST_NOCAPTURE", "1")];
        let (code, printed) = in_child(&variables, || println!("<<{}>>", measure()))?;
        assert_eq!(code, Some(0), "{printed}");
        *number = printed.split("<<").nth(1)?.split(">>").next()?.parse().expect("a number");
    }
    Some(numbers)
}

#[track_caller]
fn assert_work_grows(factors: [&str; 2], work: impl Fn()) {
    let timeouts = || {
        work();
        TIMEOUTS.load(Relaxed)
    };
    if let Some([less, more]) = measured("SPLITBRAIN_BUDGET", factors, timeouts) {
        assert!(more > 4 * less, "{less} and {more} timeouts");
    }
}

/// Returns a folder with a run that counts to 3.
fn regressions() -> TempDir {
    let folder = TempDir::new().unwrap();
    counter(3).explore().assert_violates("low").save(&folder.path().join("low.json")).unwrap();
    folder
}

#[test]
fn the_variable_multiplies_a_budget() {
    assert_work_grows(["1", "10"], || drop(endless().check_using(&small())));
}

#[test]
fn the_variable_multiplies_the_runs_of_a_simulation() {
    let runs = || endless().simulate(20, 1).covered.runs;
    if let Some(runs) = measured("SPLITBRAIN_BUDGET", ["", "1", "10", "0.1", "0.001"], runs) {
        assert_eq!(runs, [20, 20, 200, 2, 1]);
    }
}

#[test]
fn the_variable_multiplies_the_runs_of_a_check() {
    let runs = || endless().check_using(&small().runs(20)).covered.runs;
    if let Some(runs) = measured("SPLITBRAIN_BUDGET", ["1", "3"], runs) {
        assert_eq!(runs, [20, 60]);
    }
}

#[test]
fn the_variable_multiplies_the_check_of_a_fix() {
    let recheck = CheckOptions::new().budget(0.01).accept_sample();
    assert_work_grows(["0.1", "1"], || assert_fixed_with(regressions(), &[endless()], &recheck));
}

#[test]
fn a_limit_on_time_grows_with_the_variable() {
    let passes = || {
        let time = Duration::from_nanos(1);
        let options = SimulationOptions::new(1, 1).time(time);
        // The runs are multiplied too, so the first of them has to end the simulation.
        let simulated = counter(3).simulate_using(&options);
        let checked = counter(3).check_using(&small().time(time));
        let verdicts = [&simulated.verdict, &checked.verdict];
        verdicts.iter().filter(|verdict| matches!(verdict, Verdict::Violated { .. })).count() as u64
    };
    if let Some(violations) = measured("SPLITBRAIN_BUDGET", ["1e11"], passes) {
        assert_eq!(violations, [2]);
    }
}

#[test]
fn the_variable_changes_the_seed_of_a_simulation() {
    let steps = || endless().simulate(5, 3).covered.steps;
    if let Some([unset, one, two]) = measured("SPLITBRAIN_SEED", ["", "1", "2"], steps) {
        assert!(unset == one && one != two, "{unset}, {one} and {two} steps");
    }
}

#[test]
fn the_variable_changes_the_seed_of_a_check() {
    let steps = || endless().check_using(&small().runs(5).seed(3)).covered.steps;
    if let Some([unset, one, two]) = measured("SPLITBRAIN_SEED", ["", "1", "2"], steps) {
        assert!(unset == one && one != two, "{unset}, {one} and {two} steps");
    }
}

#[test]
fn every_failure_says_how_to_repeat_it() {
    let fail = || {
        let messages = [
            panic_message(|| counter(3).simulate(5, 3).assert_holds()),
            panic_message(|| counter(3).check_using(&small().seed(3)).assert_holds()),
            panic_message(|| assert_fixed_with(regressions(), &[counter(4)], small())),
        ];
        for message in messages {
            assert!(message.contains("SPLITBRAIN_SEED=7 SPLITBRAIN_BUDGET=2"), "{message}");
        }
    };
    let variables = [("SPLITBRAIN_SEED", "7"), ("SPLITBRAIN_BUDGET", "2")];
    if let Some((code, printed)) = in_child(&variables, fail) {
        assert_eq!(code, Some(0), "{printed}");
    }
}
