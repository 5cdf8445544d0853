//! How the default check spends its budget: runs, threads, seeds and limits.

use std::sync::atomic::{AtomicU64, Ordering::Relaxed};
use std::sync::{Arc, Mutex, Once};
use std::thread::{ThreadId, current, sleep};
use std::time::Duration;

use splitbrain::report::Note;
use splitbrain::settings::TimerBound;
use splitbrain::simulate::SimulationConfig;
use splitbrain::testing::{CheckOptions, Checked};
use splitbrain::*;
use test_support::child::in_child;
use test_support::engine::require;
use test_support::golden::pin;

/// Each node counts its timeouts up to a limit.
#[data(Saved, Copy)]
struct Counter {
    limit: u32,
    /// Whether it sends each count to the others.
    reports: bool,
    /// A node draws a number below this when it starts, and is unlucky if it is 1. A search draws 0.
    odds: u32,
}

const ENDLESS: Counter = Counter { limit: u32::MAX, reports: true, odds: 1 };

#[data(Default)]
struct State {
    count: u32,
    heard: u32,
    drawn: u32,
}

impl Protocol for Counter {
    type State = State;
    type Message = u32;
    type Timer = ();
    type Input = Nothing;
    type Event = Nothing;

    fn start(&self, out: &mut Outbox<Self>) -> State {
        out.set_timer((), 1.s());
        State { drawn: if self.odds > 1 { out.sample(self.odds) } else { 0 }, ..State::default() }
    }

    fn on_timeout(&self, state: &mut State, (): (), out: &mut Outbox<Self>) {
        state.count += 1;
        if self.reports {
            out.broadcast(state.count);
        }
        // The limits differ, so that the nodes are not symmetric.
        if state.count + u32::from(out.me().0) < self.limit {
            out.set_timer((), 1.s());
        }
    }

    fn on_message(&self, state: &mut State, _: NodeId, count: u32, _: &mut Outbox<Self>) {
        state.heard = count;
    }
}

fn draft(counter: Counter) -> Scenario<Counter> {
    let lucky = Invariant::<Counter>::nodes("lucky", "No node draws 1.", |_, nodes| {
        require(nodes.iter().all(|node| node.state.drawn != 1), "it is 1")
    });
    Scenario::new("counter", counter, 2)
        .simulation(SimulationConfig::default().lasts(10.s(), 1.s()))
        .invariant(lucky)
        .goal(Goal::<Counter>::node("counts", "A node counts.", |node| node.state.count > 0))
}

fn proved(counter: Counter) -> Scenario<Counter> {
    draft(counter).timer("all", |_| true, TimerBound::Times(1))
}

/// Returns an endless draft that calls `spy` in simulated states, and in no search.
fn with_spy(spy: impl Fn() + Send + Sync + 'static) -> Scenario<Counter> {
    let call = move |_: &Counter, nodes: &Nodes<Counter>| {
        if nodes[0].state.drawn > 0 {
            spy();
        }
        Ok(())
    };
    draft(Counter { odds: u32::MAX, ..ENDLESS })
        .invariant(Invariant::nodes_capturing("spy", "Any.", call))
}

fn reaches_20() -> Invariant<Counter> {
    let config = RecoveryConfig { timeouts: 200, ..RecoveryConfig::default() };
    Invariant::<Counter>::recovers("twenty", "It counts to 20.", config, |_, nodes| {
        require(nodes[0].state.count >= 20, "fewer")
    })
}

fn budget(factor: f64) -> CheckOptions {
    CheckOptions::new().budget(factor)
}

fn all_runs(checked: &Checked<Counter>) -> u64 {
    checked.covered.runs + checked.covered.paced_runs + checked.covered.tail_runs
}

fn has_note(checked: &Checked<Counter>, text: &str) -> bool {
    checked.facts().notes.iter().any(|note| note.to_string().contains(text))
}

#[test]
fn a_draft_without_a_proof_gets_more_than_one_budget_of_runs() {
    let covered = draft(ENDLESS).check_using(&budget(0.01)).covered;
    // No more than 64,000 steps fit in this budget.
    assert!(covered.steps + covered.tail_steps > 2 * 64_000, "{covered:?}");
}

#[test]
#[ignore = "slow"]
fn a_finite_system_that_seems_endless_is_proved() {
    let scenario = draft(Counter { limit: 500, reports: false, odds: 1 });
    let checked = scenario.check_using(&budget(0.2));
    checked.assert_holds();
    assert_eq!(checked.covered.states, 501 * 500);
}

#[test]
fn a_search_that_cannot_end_gets_no_added_work() {
    let states = |scenario: Scenario<Counter>| scenario.check_using(&budget(0.02)).covered.states;
    // With a bound that is never reached, the same search may end for all that the check knows.
    let (endless, bounded) = (states(draft(ENDLESS)), states(draft(ENDLESS).depth(1_000)));
    assert!(3 * endless < bounded, "{endless} and {bounded}");
}

#[test]
#[ignore = "slow"]
fn a_large_cluster_is_searched_briefly_and_then_simulated() {
    let mut scenario = draft(Counter { reports: false, ..ENDLESS });
    scenario.nodes = 250;
    let checked = scenario.check_using(&budget(0.02).memory(200 << 20));
    checked.assert_no_violation();
    assert!(checked.covered.runs > 0 && checked.covered.states > 250, "{:?}", checked.covered);
}

#[test]
fn a_memory_limit_that_ends_only_a_postponed_search_is_a_note() {
    let options = budget(0.05).memory(12 << 20);
    // Without reports, the search gets so deep that it may still end. The budget of resets is no bound
    // on the timer.
    let counter = Counter { reports: false, ..ENDLESS };
    let checked = draft(counter).with_connections(0).check_using(&options);
    checked.assert_no_violation();
    assert!(format!("{:?}", checked.facts().notes).contains("was not used: out of memory"));
}

#[test]
fn a_time_limit_is_a_note_only_after_the_required_work() {
    const LIMIT: Duration = Duration::from_secs(5);
    let check = |slow_call| {
        let calls = Arc::new(AtomicU64::new(0));
        let counter = Arc::clone(&calls);
        let scenario = with_spy(move || {
            if counter.fetch_add(1, Relaxed) == slow_call {
                sleep(LIMIT);
            }
        });
        (scenario.check_using(&budget(0.005).threads(1).time(LIMIT)), calls.load(Relaxed))
    };

    let (late, _) = check(check(u64::MAX).1 / 2);
    late.assert_no_violation();
    assert!(has_note(&late, "was not used: out of time"));
    let (early, _) = check(0);
    assert!(
        test_support::golden::panic_message(|| early.assert_no_violation()).contains("out of time")
    );
}

#[test]
fn a_budget_that_ends_in_the_recovery_search_lacks_only_the_proof() {
    let scenario =
        draft(ENDLESS).timer("all", |_| true, TimerBound::Times(8)).invariant(reaches_20());
    let mut has_ended_there = false;
    for factor in [0.005, 0.01, 0.02] {
        let checked = scenario.check_using(&budget(factor));
        checked.assert_no_violation();
        has_ended_there |= checked.verdict.to_string().contains("the rest was searched");
    }
    assert!(has_ended_there);
}

#[test]
fn a_quick_proof_has_a_minimum_of_runs_that_scales_with_the_budget() {
    let long = SimulationConfig::default().lasts(800.s(), 1.s());
    let scenario = proved(ENDLESS).invariant(reaches_20()).simulation(long);
    for (factor, minimum) in [(1.0, 100), (3.0, 300)] {
        let checked = scenario.check_using(&budget(factor));
        checked.assert_holds();
        assert!(all_runs(&checked) >= minimum, "{:?}", checked.covered);
    }
}

#[test]
fn a_huge_budget_does_not_delay_a_proof() {
    let checked = proved(ENDLESS).check_using(&budget(1e300).time(Duration::from_secs(60)));
    checked.assert_holds();
    assert!(checked.covered.runs <= 1_000, "{:?}", checked.covered);
}

#[test]
fn a_pass_with_too_few_runs_says_so() {
    let Some((code, printed)) = in_child(&[], || {
        let long = SimulationConfig::default()
            .lasts(100_000.s(), 1.s())
            .fault_kinds(simulate::FaultKinds::NONE);
        // A few runs of this many nodes take all the work, and without faults no short ones follow.
        let mut scenario = proved(ENDLESS).simulation(long).depth(1);
        scenario.nodes = 20;
        let checked = scenario.check_using(&budget(0.2));
        checked.assert_holds();
        assert!(checked.facts().notes.iter().any(|note| matches!(note, Note::FewRuns { .. })));
    }) else {
        return;
    };
    assert!(code == Some(0) && printed.contains("of its minimum of 20 runs"), "{printed}");
}

#[test]
fn runs_are_spread_over_threads() {
    let threads_of = |bound, threads| {
        let others = Arc::new(Mutex::new(None::<ThreadId>));
        let (caller, seen) = (current().id(), Arc::clone(&others));
        let scenario = with_spy(move || {
            if current().id() != caller {
                *seen.lock().unwrap() = Some(current().id());
            }
        });
        let scenario = scenario.timer("all", |_| true, bound);
        scenario.check_using(&budget(0.02).threads(threads)).assert_no_violation();
        others.lock().unwrap().take()
    };
    assert_eq!(threads_of(TimerBound::Any, 1), None);
    // This is proved, but with a stand-in for `sample`.
    assert_ne!(threads_of(TimerBound::Times(1), 2), None);
    assert_ne!(threads_of(TimerBound::Any, 2), None);
}

#[test]
fn consecutive_seeds_find_a_rare_bug_in_different_runs() {
    let scenario = draft(Counter { odds: 20_000, ..ENDLESS });
    let find = |seed, threads| {
        let checked = scenario.check_using(&budget(0.2).seed(seed).threads(threads));
        (checked.assert_violates("lucky").found_by.clone(), checked.covered)
    };
    let found = [1, 2, 3].map(|seed| find(seed, 2));
    assert!(found[0].0 != found[1].0 && found[1].0 != found[2].0, "{found:?}");
    assert_eq!(find(1, 1), found[0]);
}

#[test]
fn a_failure_with_a_derived_seed_names_the_seed_of_its_check() {
    let rare = draft(Counter { odds: 20_000, ..ENDLESS });
    assert!(has_note(&rare.check_using(&budget(0.2)), "SPLITBRAIN_SEED=1 "));

    let common = draft(Counter { odds: 3, ..ENDLESS });
    assert!(has_note(&common.check_using(&budget(0.2).seed(2)), "CheckOptions::seed(2)"));
    assert!(!has_note(&common.check_using(&budget(0.2)), "SPLITBRAIN_SEED"));
}

#[test]
fn the_environment_changes_the_options_and_a_failure_prints_it() {
    let variables = [("SPLITBRAIN_SEED", "7"), ("SPLITBRAIN_BUDGET", "0.002")];
    let Some((code, printed)) = in_child(&variables, || {
        let (checked, same) =
            (draft(ENDLESS).check(), draft(ENDLESS).check_using(&budget(1.0).seed(1)));
        assert_eq!(checked.covered, same.covered);
        for other in [budget(2.0), CheckOptions::new().seed(7)] {
            assert_ne!(draft(ENDLESS).check_using(&other).covered, checked.covered);
        }
        draft(Counter { odds: 3, ..ENDLESS }).check().assert_no_violation();
    }) else {
        return;
    };
    assert!(code == Some(101) && printed.contains("`lucky` is violated"), "{printed}");
    assert!(printed.contains("SPLITBRAIN_SEED=7 SPLITBRAIN_BUDGET=0.002"), "{printed}");
}

#[test]
fn an_invalid_variable_is_refused() {
    let budgets = ["0", "-1", "inf", "NaN", "1,5"].map(|value| ("SPLITBRAIN_BUDGET", value));
    for (name, value) in budgets.into_iter().chain([("SPLITBRAIN_SEED", "1.5")]) {
        let Some((code, printed)) = in_child(&[(name, value)], || drop(proved(ENDLESS).check()))
        else {
            return;
        };
        assert!(
            code == Some(101) && printed.contains(&format!("{name} is `{value}`")),
            "{printed}"
        );
    }
}

#[test]
fn the_end_of_a_turn_is_no_reason_for_the_watchdog_to_exit() {
    /// Takes long in its first timeout, as if it loaded a table.
    #[data(Saved)]
    struct Slow;

    impl Protocol for Slow {
        type State = ();
        type Message = ();
        type Timer = ();
        type Input = Nothing;
        type Event = Nothing;

        fn start(&self, out: &mut Outbox<Self>) {
            out.set_timer((), 1.s());
        }

        fn on_timeout(&self, (): &mut (), (): (), _: &mut Outbox<Self>) {
            static LOAD: Once = Once::new();
            LOAD.call_once(|| sleep(Duration::from_secs(4)));
        }

        fn on_message(&self, (): &mut (), _: NodeId, (): (), _: &mut Outbox<Self>) {}
    }

    let Some((code, printed)) = in_child(&[("SPLITBRAIN_POLL_SECONDS", "1")], || {
        let scenario = Scenario::new("slow", Slow, 1).timer("all", |_| true, TimerBound::Times(0));
        drop(scenario.check_using(&budget(0.000_005).runs(1)));
    }) else {
        return;
    };
    assert!(code == Some(0) && printed.contains("warning"), "{printed}");
}

#[test]
fn a_pass_says_in_short_lines_what_was_proved_and_sampled() {
    let Some((_, printed)) = in_child(&[], || {
        draft(ENDLESS).invariant(reaches_20()).check_using(&budget(0.02)).assert_no_violation();
    }) else {
        return;
    };
    let report = &printed[printed.find("counter: no violation").expect("a pass")..];
    assert!(report.lines().all(|line| line.chars().count() <= 100), "{report}");
    pin(report.trim_end());
}
