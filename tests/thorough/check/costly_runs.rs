//! A check judges its costly runs too, because failing runs are often among them.

use std::time::Duration;

use splitbrain::report::Note;
use splitbrain::simulate::SimulationConfig;
use splitbrain::testing::{CheckOptions, Checked};
use splitbrain::*;
use test_support::golden::{panic_message, pin_lines};

use super::segments::{self, Segments};

fn budget(factor: f64) -> CheckOptions {
    CheckOptions::new().budget(factor).seed(1)
}

fn has_shortened_runs<P: Saved>(checked: &Checked<P>) -> bool {
    checked.facts().notes.iter().any(|note| matches!(note, Note::ShortenedRuns { .. }))
}

#[test]
#[ignore = "slow"]
fn a_failure_whose_loop_is_costly_to_shorten_is_kept() {
    let scenario =
        |capacity| segments::scenario(Segments { capacity, relays: true, storms: false }, 5);
    for seed in 1..=5 {
        let options = budget(1.0).seed(seed);
        scenario(1_000).check_using(&options).assert_violates("writable");
        scenario(u32::MAX).check_using(&options).assert_holds();
    }
}

#[test]
fn runs_that_end_in_a_storm_of_messages_are_no_pass() {
    let scenario = |storms| segments::scenario(Segments { capacity: 50, relays: false, storms }, 3);
    scenario(false).check_using(&budget(0.1)).assert_violates("writable");
    let checked = scenario(true).check_using(&budget(0.1));
    panic_message(|| checked.assert_no_violation());
}

#[test]
fn a_storm_of_messages_leaves_a_progress_goal_undecided() {
    let room =
        Goal::<Segments>::nodes("room", "There is room.", |it, nodes| nodes[0].state < it.capacity);
    let mut scenario =
        segments::scenario(Segments { capacity: 50, relays: false, storms: true }, 3)
            .simulation(SimulationConfig::default().progress(room));
    scenario.invariants.clear();

    let checked = scenario.check_using(&budget(0.1));
    panic_message(|| checked.assert_no_violation());
    pin_lines(&checked.facts().omitted);
}

/// The primary n0 sends heartbeats, and may crash for good. n1 takes over after three silent ticks.
#[data(Saved)]
struct Failover {
    /// The period of a timer that does nothing else, in seconds.
    cleanup: Option<u64>,
    /// The bug: n1 counts silent ticks only once it has had a heartbeat.
    needs_heartbeat: bool,
}

#[data(Default)]
struct State {
    leads: bool,
    has_heard: bool,
    missed: u32,
}

#[data(Saved)]
enum Timer {
    Tick,
    Cleanup(u64),
}

impl Protocol for Failover {
    type State = State;
    type Message = ();
    type Timer = Timer;
    type Input = Nothing;
    type Event = ();

    fn start(&self, out: &mut Outbox<Self>) -> State {
        out.set_timer(Timer::Tick, 100.ms());
        if let Some(period) = self.cleanup {
            out.set_timer(Timer::Cleanup(period), period.s());
        }
        State { leads: out.me() == NodeId(0), ..State::default() }
    }

    fn on_message(&self, state: &mut State, _: NodeId, (): (), _: &mut Outbox<Self>) {
        (state.has_heard, state.missed) = (true, 0);
    }

    fn on_timeout(&self, state: &mut State, timer: Timer, out: &mut Outbox<Self>) {
        if let Timer::Cleanup(period) = timer {
            return out.set_timer(timer, period.s());
        }

        out.set_timer(timer, 100.ms());
        if !state.leads && (state.has_heard || !self.needs_heartbeat) {
            state.missed += 1;
            state.leads = state.missed == 3;
        }
        if state.leads {
            out.broadcast(());
            out.emit(());
        }
    }
}

fn failover(cleanup: Option<u64>, needs_heartbeat: bool) -> Scenario<Failover> {
    let served = Goal::event("served", "A leader serves.", |_| true);
    Scenario::new("failover", Failover { cleanup, needs_heartbeat }, 2)
        .faults(Faults { crashes: 1, ..Faults::NONE })
        .may_crash([NodeId(0)])
        .simulation(SimulationConfig::default().progress(served))
}

#[test]
#[ignore = "slow"]
fn an_hourly_timer_does_not_hide_a_stall_from_a_small_budget() {
    for cleanup in [None, Some(3_600)] {
        failover(cleanup, true).check_using(&budget(0.03)).assert_violates("served");
    }
}

#[test]
#[ignore = "slow"]
fn a_daily_timer_does_not_hide_a_stall() {
    for seed in 1..=2 {
        let options = budget(1.0).seed(seed);
        // Shrinking a stall of three million steps would take minutes. Finding it must fit into
        // this time on a busy machine too.
        let limited = options.clone().time(Duration::from_secs(90));
        let verdict = failover(Some(86_400), true).check_using(&limited).verdict;
        assert!(
            matches!(&verdict, Verdict::Violated { invariant, .. } if invariant == "served"),
            "{verdict}"
        );

        failover(Some(86_400), false).check_using(&options).assert_no_violation();
    }
}

#[test]
fn a_pass_counts_its_shortened_runs_alike_with_any_threads() {
    let check = |threads| failover(Some(3_600), false).check_using(&budget(0.01).threads(threads));
    let (one, three) = (check(1), check(3));
    one.assert_no_violation();
    assert!(has_shortened_runs(&one));
    assert_eq!((one.facts(), one.covered), (three.facts(), three.covered));
}

#[test]
fn a_run_that_reaches_the_step_limit_before_its_deadline_is_no_pass() {
    let mut scenario = failover(Some(86_400), true);
    scenario.simulation_config_mut().steps = 300_000;
    let checked = scenario.check_using(&budget(0.03));
    panic_message(|| checked.assert_no_violation());
    assert!(checked.facts().omitted.iter().any(|it| matches!(it, Omission::TruncatedRuns { .. })));
}
