//! First drafts: runs that fit their timers, bounds that `check` chooses, and `assert_no_violation`.

use std::panic::{AssertUnwindSafe, catch_unwind};
use std::time::Duration;

use splitbrain::engine::NoObserver;
use splitbrain::explore::ExploreOptions;
use splitbrain::report::{Assumption, Note};
use splitbrain::settings::{Clocks, TimerBound};
use splitbrain::simulate::{Campaign, FaultKinds, SimulationConfig, StallKind, plan_of};
use splitbrain::testing::{CheckOptions, Checked};
use splitbrain::*;
use test_support::engine::{Saver, require, run_campaign};
use test_support::golden::{panic_message, pin};

const SERVER: NodeId = NodeId(0);
const CLIENT: NodeId = NodeId(1);

/// A client sends heartbeats to a server, which sweeps its table from time to time.
#[data(Saved, Copy)]
struct Sweeper {
    heartbeat: Span,
    sweep: Span,
    /// The server answers no heartbeat after this many sweeps.
    answers_until: u32,
}

#[data(Default)]
struct State {
    sweeps: u32,
    is_waiting: bool,
    is_answered: bool,
    now: u64,
}

#[data(Saved)]
enum Timer {
    Heartbeat,
    Sweep,
}

#[data]
enum Event {
    Swept,
}

impl Protocol for Sweeper {
    type State = State;
    type Message = ();
    type Timer = Timer;
    type Input = Nothing;
    type Event = Event;

    fn start(&self, out: &mut Outbox<Self>) -> State {
        match out.me() {
            SERVER => out.set_timer(Timer::Sweep, self.sweep),
            _ => out.set_timer(Timer::Heartbeat, self.heartbeat),
        }
        State::default()
    }

    fn on_timeout(&self, state: &mut State, timer: Timer, out: &mut Outbox<Self>) {
        if timer == Timer::Sweep {
            state.sweeps += 1;
            out.emit(Event::Swept);
            out.set_timer(Timer::Sweep, self.sweep);
        } else {
            state.is_waiting = true;
            out.send(SERVER, ());
            out.set_timer(Timer::Heartbeat, self.heartbeat);
        }
    }

    fn on_message(&self, state: &mut State, _: NodeId, (): (), out: &mut Outbox<Self>) {
        if out.me() == CLIENT {
            (state.is_waiting, state.is_answered) = (false, true);
        } else if state.sweeps < self.answers_until {
            out.send(CLIENT, ());
        }
    }
}

fn draft(heartbeat: Span, sweep: Span) -> Scenario<Sweeper> {
    let server = Invariant::<Sweeper>::node("server", "Only it sweeps.", |_, me, node| {
        require(me == SERVER || node.state.sweeps == 0, "a client sweeps")
    });
    Scenario::new("sweeper", Sweeper { heartbeat, sweep, answers_until: u32::MAX }, 2)
        .invariant(server)
        .goal(Goal::<Sweeper>::node("answered", "An answer.", |node| node.state.is_answered))
}

fn few_sweeps() -> Invariant<Sweeper> {
    Invariant::<Sweeper>::node("few", "Few sweeps.", |_, _, node| {
        require(node.state.sweeps < 8, "eight")
    })
}

fn answers() -> Invariant<Sweeper> {
    Invariant::<Sweeper>::recovers("answers", "Always.", RecoveryConfig::default(), |_, nodes| {
        require(!nodes[CLIENT.index()].state.is_waiting, "it waits")
    })
}

/// The default fault phase, in a setting that is not fitted.
fn unfitted<P: Protocol>() -> SimulationConfig<P> {
    SimulationConfig::default().lasts(20.s(), 21.s())
}

fn brief() -> CheckOptions {
    CheckOptions::new().budget(0.02)
}

fn has_no_violation<P: Saved>(checked: &Checked<P>) -> bool {
    catch_unwind(AssertUnwindSafe(|| checked.assert_no_violation())).is_ok()
}

#[test]
fn a_slow_timer_fires_at_any_scale() {
    for unit in [100.ms(), 1.s(), 100.s(), 3_600.s()] {
        let scenario = draft(unit, unit * 60).invariant(few_sweeps());
        scenario.simulate(20, 1).assert_violates("few");
        let failure = run_campaign(&scenario, &Campaign::new(20, 1)).failure.expect("a failure");
        assert!(failure.plan.stormy > unit * 60);
        failure.plan.validate_for(&scenario).expect("a plan that can be saved");
        if !simulate::RunId::of(failure.run).is_paced() {
            assert_eq!(plan_of(&scenario, 1, failure.run), failure.plan);
        }
    }
}

#[test]
fn a_given_length_is_obeyed_and_a_pass_names_the_timer_that_never_fired() {
    let scenario = draft(1.s(), 60.s());
    let unfired = Note::UnfiredTimers(vec!["Sweep"]);
    let short = scenario.clone().invariant(few_sweeps()).simulation(unfitted()).simulate(20, 1);
    short.assert_holds();
    assert!(short.facts().notes.contains(&unfired));
    let fitted = scenario.simulate(20, 1);
    assert!(!fitted.facts().notes.contains(&unfired));
    pin(&format!("{unfired}\n{}", fitted.facts().notes[0]));
}

#[test]
fn runs_that_fit_are_kept() {
    // Run 10 is the first with an added scale.
    let digest = |scenario| run_campaign(&scenario, &Campaign::new(10, 1)).digest;
    for (heartbeat, sweep) in [(1.s(), 5.s()), (20.ms(), 50.ms())] {
        let scenario = draft(heartbeat, sweep);
        assert_eq!(digest(scenario.clone().simulation(unfitted())), digest(scenario));
    }
}

#[test]
fn stretched_runs_stay_within_the_step_limit() {
    let config = SimulationConfig { steps: 4_000, ..SimulationConfig::default() };
    let checked = draft(1.s(), 86_400.s()).simulation(config).simulate(40, 1);
    checked.assert_holds();
    assert!(checked.facts().notes.contains(&Note::UnfiredTimers(vec!["Sweep"])));
}

#[test]
fn very_fast_timers_get_complete_runs() {
    for sweep in [1.ms(), 1.s()] {
        let config = SimulationConfig { steps: 200_000, ..SimulationConfig::default() };
        draft(100.us(), sweep).simulation(config).simulate(3, 1).assert_holds();
    }
}

#[test]
fn runs_outlast_the_clocks() {
    let clocks = Clocks { of: vec![CLIENT], until: 100, apart: 0, tick: 1.s() };
    let scenario = draft(1.s(), 1.s()).clocks(clocks);
    assert!((0..10).any(|run| plan_of(&scenario, 1, run).stormy > 100.s()));
}

#[test]
fn progress_may_wait_for_a_slow_timer_and_a_stall_is_still_found() {
    let with_goal =
        |goal| draft(1.s(), 60.s()).simulation(SimulationConfig::default().progress(goal));
    let swept = Goal::<Sweeper>::event("swept", "A sweep.", |_| true);
    with_goal(swept.clone()).simulate(20, 1).assert_holds();
    let impatient = draft(1.s(), 60.s()).simulation(unfitted().progress(swept));
    impatient.simulate(20, 1).assert_violates("swept");

    // The number of sweeps grows, so only a deadline decides.
    let never = Goal::event("never", "Nothing.", |_| false);
    let verdict = with_goal(never.clone()).simulate(1, 1).verdict;
    assert!(matches!(verdict, Verdict::Inconclusive { .. }), "{verdict}");
    let stuck = with_goal(never.within(1200.s())).simulate(1, 1);
    let file = stuck.assert_violates("never");
    assert!(file.reason.contains("1200s"), "{}", file.reason);
    assert_eq!(file.run.as_ref().expect("a stalled run").later, StallKind::Stuck);
}

#[test]
fn fitted_runs_accuse_no_protocol_that_is_only_waiting() {
    let swept = Goal::<Sweeper>::event("swept", "A sweep.", |_| true);
    let config = SimulationConfig::default().progress(swept);
    let hourly =
        |steps| draft(1.s(), 3_600.s()).simulation(SimulationConfig { steps, ..config.clone() });
    assert_eq!(hourly(4_000).simulate(2, 1).verdict.exit_code(), 3);
    hourly(30_000).simulate(2, 1).assert_holds();

    // The latency of a stretched run lasts into its recovery phase.
    let slow = draft(100.s(), 100.s()).simulation(config.clone());
    let latencies =
        |scenario| Vec::from_iter((0..20).map(|run| plan_of(&scenario, 1, run).latency));
    assert_eq!(latencies(slow), latencies(draft(1.s(), 1.s()).simulation(config)));
}

#[test]
fn a_campaign_that_was_not_fitted_continues_only_unfitted() {
    let scenario = draft(1.s(), 60.s());
    let (earlier, mut saver) = (scenario.clone().simulation(unfitted()), Saver::default());
    simulate::simulate(&earlier, &Campaign::new(4, 1), &mut saver).expect("a valid scenario");
    let saved = saver.state();
    let resumed = Campaign { from: Some(Box::new(saved)), ..Campaign::new(8, 1) };
    let error = simulate::simulate(&scenario, &resumed, &mut NoObserver).expect_err("a refusal");
    assert!(error.to_string().contains("gave a different result"), "{error}");
    let continued = run_campaign(&earlier, &resumed);
    assert_eq!(continued.untested, run_campaign(&earlier, &Campaign::new(8, 1)).untested);
    assert!(continued.marks.is_empty());
}

#[test]
fn a_correct_draft_has_no_violation_but_does_not_hold() {
    let scenario =
        draft(1.s(), 2.s()).faults(Faults { drops: 1, ..Faults::NONE }).invariant(answers());
    let checked = scenario.check_using(&brief());
    checked.assert_no_violation();
    assert_eq!(checked.verdict.exit_code(), 3);
    let bounds = &checked.facts().proved_bounds;
    assert!(bounds.iter().flatten().any(|bound| matches!(bound, Assumption::Timer { .. })));
    pin(&panic_message(|| checked.assert_holds()));
    assert!(has_no_violation(&scenario.check_using(&brief().no_simulation())));
}

#[test]
fn the_chosen_bounds_find_a_bug_beyond_every_run() {
    let mut scenario = draft(1.s(), 1.s()).invariant(answers());
    scenario.protocol.answers_until = 60;
    let checked = scenario.check_using(&CheckOptions::new().budget(0.1));
    assert!(!has_no_violation(&checked));
    let findings = format!("{:?}", checked.facts().notes);
    assert!(findings.contains("bounds that the check chose"), "{findings}");
    assert_eq!(checked.facts().suggested_bounds, [""; 0]);
}

#[test]
fn what_no_engine_has_covered_is_no_pass() {
    let correct = || draft(1.s(), 2.s());
    assert!(has_no_violation(&correct().check_using(&brief())));
    for options in [brief().time(Duration::ZERO), brief().memory(1)] {
        assert!(!has_no_violation(&correct().check_using(&options)));
    }
    let unreachable = Goal::<Sweeper>::node("never", "No.", |node| node.state.now > 0);
    let skew =
        SimulationConfig::default().fault_kinds(FaultKinds { clocks: true, ..FaultKinds::NONE });
    let lossless = correct().links(Links::Fifo).invariant(answers().despite_loss());
    for scenario in [correct().goal(unreachable), correct().simulation(skew), lossless] {
        let checked = scenario.check_using(&brief());
        assert!(
            checked.counterexample.is_none() && !has_no_violation(&checked),
            "{}",
            checked.verdict
        );
    }
    let stopped = correct()
        .explore_using(&ExploreOptions::new().reduce(false).time(Duration::from_millis(10)));
    assert!(!has_no_violation(&stopped));
}

#[test]
fn a_pass_names_the_goal_that_only_a_search_has_reached() {
    let swept = Goal::<Sweeper>::event("swept", "A sweep.", |_| true);
    let bounded = draft(1.s(), 60.s()).timer("all", |_| true, TimerBound::Times(2));
    let checked = bounded.goal(swept).simulation(unfitted()).check_using(&brief());
    checked.assert_holds();
    assert!(checked.facts().notes.contains(&Note::UnsampledGoals(vec!["swept"])));
}

#[test]
fn a_search_that_runs_out_of_memory_still_gets_advice() {
    let checked = draft(1.s(), 2.s())
        .invariant(answers())
        .check_using(&CheckOptions::new().budget(0.1).memory(6 << 20));
    assert!(checked.verdict.to_string().contains("out of memory"), "{}", checked.verdict);
    assert!(!has_no_violation(&checked) && !checked.facts().suggested_bounds.is_empty());
}
