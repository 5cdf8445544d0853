//! Only a stuck run misses its progress goal, unless that has a deadline.

use splitbrain::simulate::{Fault, Plan, SimulationConfig, StallKind, TimedFault};
use splitbrain::testing::{
    CheckOptions, Checked, SimulationOptions, assert_fixed_with, assert_reproduces,
};
use splitbrain::*;
use test_support::engine::require;
use test_support::golden::line_with;

use super::{N0, N1, notes, runs, saved};

#[data(Saved, Copy)]
enum Bug {
    None,
    NeverTakesOver,
    /// The backup counts misses only once it has had a heartbeat.
    NeedsFirstHeartbeat,
}

/// The primary n0 sends heartbeats, and may crash for good. n1 takes over after `misses` silent ticks.
#[data(Saved)]
struct Failover {
    tick_ms: u64,
    misses: u32,
    /// The period of a timer that does nothing else.
    cleanup_s: Option<u64>,
    bug: Bug,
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
    Cleanup,
}

impl Protocol for Failover {
    type State = State;
    type Message = ();
    type Timer = Timer;
    type Input = Nothing;
    type Event = ();

    fn start(&self, out: &mut Outbox<Self>) -> State {
        out.set_timer(Timer::Tick, self.tick_ms.ms());
        if let Some(period) = self.cleanup_s {
            out.set_timer(Timer::Cleanup, period.s());
        }
        State { leads: out.me() == N0, ..State::default() }
    }

    fn on_message(&self, state: &mut State, _: NodeId, (): (), _: &mut Outbox<Self>) {
        (state.has_heard, state.missed) = (true, 0);
    }

    fn on_timeout(&self, state: &mut State, timer: Timer, out: &mut Outbox<Self>) {
        if timer == Timer::Cleanup {
            return out.set_timer(timer, self.cleanup_s.unwrap().s());
        }
        out.set_timer(timer, self.tick_ms.ms());
        let counts = match self.bug {
            Bug::NeverTakesOver => false,
            Bug::NeedsFirstHeartbeat => state.has_heard,
            Bug::None => true,
        };
        if out.me() == N1 && !state.leads && counts {
            state.missed += 1;
            state.leads = state.missed == self.misses;
        }
        if state.leads {
            out.broadcast(());
            out.emit(());
        }
    }
}

fn served() -> SimulationConfig<Failover> {
    SimulationConfig::default().progress(Goal::event("served", "A leader serves.", |_| true))
}

fn scenario(tick_ms: u64, misses: u32, cleanup_s: Option<u64>, bug: Bug) -> Scenario<Failover> {
    Scenario::new("failover", Failover { tick_ms, misses, cleanup_s, bug }, 2)
        .faults(Faults { crashes: 1, ..Faults::NONE })
        .may_crash([N0])
        .simulation(served())
}

/// Stands for any safety bug of a takeover from a dead primary.
fn unsafe_takeover() -> Invariant<Failover> {
    Invariant::<Failover>::nodes("safe", "A takeover is safe.", |_, nodes| {
        require(nodes[0].up || !nodes[1].state.leads, "the takeover loses data")
    })
}

fn served_within(deadline: Span) -> SimulationConfig<Failover> {
    SimulationConfig::default().progress(served().progress.unwrap().within(deadline))
}

/// Returns one run in which the primary crashes at once, and faults stop after a second.
fn early_crash() -> SimulationOptions {
    runs(1).plan(Plan::fault_free(1.s()).fault(1.ms(), TimedFault::FOREVER, Fault::Crash(N0)))
}

/// n0 makes one call to n1 after another, and repeats the current one until it is answered.
/// Every `calls` answers complete an operation.
#[data(Saved)]
struct Courier {
    retry_ms: u64,
    calls: u32,
}

impl Protocol for Courier {
    type State = u32;
    type Message = u32;
    type Timer = ();
    type Input = Nothing;
    type Event = ();

    fn start(&self, out: &mut Outbox<Self>) -> u32 {
        if out.me() == N0 {
            out.set_timer((), self.retry_ms.ms());
        }
        0
    }

    fn on_timeout(&self, call: &mut u32, (): (), out: &mut Outbox<Self>) {
        out.send(N1, *call);
        out.set_timer((), self.retry_ms.ms());
    }

    fn on_message(&self, call: &mut u32, _: NodeId, number: u32, out: &mut Outbox<Self>) {
        if out.me() == N1 {
            out.send(N0, number);
        } else if number == *call {
            *call += 1;
            if call.is_multiple_of(self.calls) {
                out.emit(());
            }
        }
    }

    fn on_disconnect(&self, _: &mut u32, _: NodeId, _: &mut Outbox<Self>) {}
}

fn courier(retry_ms: u64, calls: u32) -> Scenario<Courier> {
    let done = Goal::event("done", "An operation completes.", |_| true);
    Scenario::new("courier", Courier { retry_ms, calls }, 2)
        .simulation(SimulationConfig::default().progress(done))
}

#[test]
fn a_failover_after_25_s_is_not_accused() {
    scenario(5_000, 5, None, Bug::None).simulate_using(&runs(30)).assert_holds();
}

#[test]
fn neither_a_slower_failover_nor_an_unrelated_timer_is_accused() {
    for (tick, misses, cleanup) in [(6_000, 5, None), (5_000, 12, None), (5_000, 5, Some(60))] {
        scenario(tick, misses, cleanup, Bug::None).simulate_using(&runs(30)).assert_holds();
    }
}

#[test]
fn retries_over_tcp_are_not_accused() {
    courier(200, 2).with_tcp(1).simulate_using(&runs(60)).assert_holds();
}

#[test]
fn retries_over_lossy_links_are_not_accused() {
    courier(200, 2)
        .faults(Faults { drops: 1, ..Faults::NONE })
        .simulate_using(&runs(60))
        .assert_holds();
}

fn minute_of_failover(config: SimulationConfig<Failover>) -> Checked<Failover> {
    scenario(10_000, 6, None, Bug::None).simulation(config).simulate_using(&runs(30))
}

#[test]
fn an_explicit_deadline_of_20_s_is_enforced() {
    let checked = minute_of_failover(served_within(20.s()));
    let file = checked.assert_violates("served");
    assert!(file.reason.starts_with("not within 20s "), "{}", file.reason);
    assert_eq!(file.run.as_ref().unwrap().later, StallKind::Slow);
    minute_of_failover(served_within(200.s())).assert_holds();
}

#[test]
fn phases_that_differ_from_the_default_are_a_deadline() {
    minute_of_failover(served().lasts(20.s(), 21.s())).assert_violates("served");
}

#[test]
fn a_repair_that_simulate_passes_is_a_fix() {
    let bug = scenario(1_000, 30, None, Bug::NeverTakesOver).simulate_using(&runs(30));
    let repair = scenario(1_000, 30, None, Bug::None);
    assert_fixed_with(
        saved(&bug, "served"),
        &[repair],
        CheckOptions::new().budget(0.01).accept_sample(),
    );
}

#[test]
fn a_failover_after_thirty_ticks_is_not_accused() {
    scenario(1_000, 30, None, Bug::None).simulate_using(&runs(100)).assert_holds();
}

#[test]
fn a_safety_bug_in_the_added_time_is_not_called_a_stall() {
    let scenario = scenario(1_000, 30, None, Bug::None).invariant(unsafe_takeover());
    for seed in 1..=10 {
        scenario
            .simulate_using(&SimulationOptions::new(30, seed).shrink_tries(200))
            .assert_violates("safe");
    }
}

#[test]
fn a_timer_of_ten_minutes_is_not_accused_and_hides_no_stall() {
    scenario(600_000, 3, None, Bug::None).simulate_using(&runs(30)).assert_holds();
    scenario(1_000, 3, Some(600), Bug::None).simulate_using(&runs(10)).assert_holds();
    scenario(600_000, 3, None, Bug::NeedsFirstHeartbeat)
        .simulate_using(&early_crash())
        .assert_violates("served");
}

#[test]
fn a_written_plan_waits_for_a_counted_timeout_and_its_pass_gives_the_slowest_recovery() {
    let checked = scenario(1_000, 301, None, Bug::None).simulate_using(&early_crash());
    checked.assert_holds();
    assert!(notes(&checked).contains("the slowest recovery took 300s"), "{}", notes(&checked));
}

#[test]
fn a_run_that_reaches_the_step_limit_before_it_is_stuck_is_undecided() {
    let mut scenario = scenario(1_000, 3, None, Bug::NeverTakesOver);
    scenario.simulation_config_mut().steps = 100;
    let verdict = scenario.simulate_using(&early_crash()).verdict;
    assert!(matches!(verdict, Verdict::Inconclusive { .. }), "{verdict}");
}

#[test]
fn a_stall_of_format_1_that_was_slow_keeps_its_deadline() {
    let slow = scenario(5_000, 5, None, Bug::None);
    let checked = slow.clone().simulation(served_within(20.s())).simulate_using(&early_crash());
    let mut file = checked.assert_violates("served").clone();
    file.run.as_mut().expect("a stall").plan.rules =
        serde_json::from_str(r#"{"strict_deadline": true}"#).unwrap();
    let folder = tempfile::tempdir().unwrap();
    file.save(&folder.path().join("stall.json")).unwrap();
    assert_reproduces(folder, &[slow]);
}

#[test]
fn a_repair_may_count_for_longer_than_the_saved_run_has_waited() {
    let bug = scenario(1_000, 301, None, Bug::NeverTakesOver).simulate_using(&early_crash());
    let sample = CheckOptions::new().budget(0.01).accept_sample();
    assert_fixed_with(saved(&bug, "served"), &[scenario(1_000, 301, None, Bug::None)], sample);
}

#[test]
fn a_deadline_needs_a_progress_goal_and_a_length() {
    let valid = || scenario(1_000, 3, None, Bug::None);
    let goal = Goal::event("other", "It happens.", |_| true).within(1.s());
    assert!(
        valid().goal(goal).validate().unwrap_err().to_string().contains("is not the progress goal")
    );
    assert!(
        valid()
            .simulation(served_within(0.s()))
            .validate()
            .unwrap_err()
            .to_string()
            .contains("Goal::within")
    );
}

#[test]
fn a_missed_deadline_is_stuck_only_if_the_run_is_stuck_without_it() {
    for (bug, later) in [(Bug::None, StallKind::Slow), (Bug::NeverTakesOver, StallKind::Stuck)] {
        let strict = scenario(1_000, 60, None, bug).simulation(served_within(2.s()));
        let checked = strict.simulate_using(&early_crash());
        assert_eq!(checked.assert_violates("served").run.as_ref().unwrap().later, later);
    }
}

#[test]
fn shrinking_a_missed_deadline_removes_the_time_before_the_fault() {
    let plan = Plan::fault_free(301.s()).fault(300.s(), TimedFault::FOREVER, Fault::Crash(N0));
    let strict = scenario(1_000, 25, None, Bug::None).simulation(served_within(10.s()));
    let checked = strict.simulate_using(&SimulationOptions::new(1, 1).plan(plan));
    let plan = &checked.assert_violates("served").run.as_ref().unwrap().plan;
    assert!(plan.stormy < 5.s(), "{plan}");
}

#[test]
fn a_pass_shows_the_margin_of_its_deadline() {
    let strict = scenario(1_000, 25, None, Bug::None).simulation(served_within(30.s()));
    let checked = strict.simulate_using(&early_crash());
    checked.assert_holds();
    line_with(&notes(&checked), "slowest recovery");
}
