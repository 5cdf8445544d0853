//! Clocks tick for every predicate, also while a node is idle.

use splitbrain::settings::Clocks;
use splitbrain::simulate::{Plan, SimulationConfig};
use splitbrain::testing::{CheckOptions, assert_reproduces};
use splitbrain::*;
use test_support::engine::require;

use super::{N0, N1, notes, runs, saved};

/// A lease that ends at tick 3. n0 holds it, and writes to n1.
#[data(Saved)]
struct Lease {
    writes_at_start: bool,
    /// The holder gives the lease up after this many milliseconds. A tick has 100.
    held_for: Option<u64>,
}

#[data(Default)]
struct State {
    holds: bool,
    written_at: Option<u64>,
}

impl Protocol for Lease {
    type State = State;
    type Message = ();
    type Timer = ();
    type Input = ();
    type Event = Nothing;

    fn start(&self, out: &mut Outbox<Self>) -> State {
        let holds = out.me() == N0;
        if holds && self.writes_at_start {
            out.send(N1, ());
        }
        if holds && let Some(millis) = self.held_for {
            out.set_timer((), millis.ms());
        }
        State { holds, written_at: None }
    }

    fn on_message(&self, state: &mut State, _: NodeId, (): (), out: &mut Outbox<Self>) {
        state.written_at = Some(out.now());
    }

    fn on_input(&self, state: &mut State, (): (), out: &mut Outbox<Self>) {
        state.written_at = Some(out.now());
    }

    fn on_timeout(&self, state: &mut State, (): (), _: &mut Outbox<Self>) {
        state.holds = false;
    }
}

fn base(writes_at_start: bool, held_for: Option<u64>) -> Scenario<Lease> {
    Scenario::new("lease", Lease { writes_at_start, held_for }, 2).clocks(Clocks {
        of: vec![N0, N1],
        until: 6,
        apart: 1,
        tick: 100.ms(),
    })
}

fn timely(scenario: Scenario<Lease>) -> Scenario<Lease> {
    scenario
        .invariant(Invariant::<Lease>::node("timely", "No write after the lease.", |_, _, node| {
            require(node.state.written_at < Some(3), "a late write")
        }))
        .goal(Goal::<Lease>::node("written", "A write.", |node| node.state.written_at.is_some()))
}

fn bounded_delay() -> Scenario<Lease> {
    timely(base(true, None)).constraint("a message takes at most a tick", |_, world| {
        world.mail[1].is_empty() || world.nodes[1].clock < Some(2)
    })
}

fn guarded() -> Scenario<Lease> {
    timely(base(false, None))
        .client([(To::Node(N0), ())])
        .input_guard(|nodes, _, _| nodes[0].clock < Some(3))
}

/// The holder keeps a lease of 300 ms for 5 s, in every run.
fn overstays() -> Scenario<Lease> {
    base(false, Some(5_000))
        .invariant(Invariant::<Lease>::node("in-time", "It ends by tick 3.", |_, _, node| {
            require(!node.state.holds || node.clock <= Some(3), "it is held after its end")
        }))
        .goal(Goal::<Lease>::nodes("released", "It is released.", |_, nodes| !nodes[0].state.holds))
}

fn expires() -> Scenario<Lease> {
    let goal =
        Goal::<Lease>::nodes("expired", "The lease ends.", |_, nodes| nodes[1].clock >= Some(3));
    base(true, None).simulation(SimulationConfig::default().progress(goal))
}

fn budget(factor: f64) -> CheckOptions {
    CheckOptions::new().budget(factor).seed(1).threads(1)
}

#[test]
fn a_simulation_obeys_a_constraint_on_clocks() {
    bounded_delay().check_using(&budget(0.1)).assert_holds();
}

#[test]
fn an_input_guard_may_read_a_clock() {
    guarded().check_using(&budget(0.1)).assert_holds();
}

#[test]
fn a_simulation_sees_an_invariant_that_a_tick_violates() {
    overstays().simulate(200, 1).assert_violates("in-time");
}

#[test]
fn the_clock_of_an_idle_node_advances() {
    expires().simulate_using(&runs(20)).assert_holds();
}

#[test]
fn a_search_has_the_same_verdicts() {
    bounded_delay().explore().assert_holds();
    guarded().explore().assert_holds();
    overstays().explore().assert_violates("in-time");
}

#[test]
fn a_note_says_that_ticks_were_skipped() {
    let mut scenario = expires();
    assert!(!notes(&scenario.simulate(5, 1)).contains("ticks were skipped"));
    scenario.clocks.tick = Span::micros(1);
    let checked = scenario.simulate(5, 1);
    checked.assert_holds();
    assert!(notes(&checked).contains("the first 1000 ticks of each clock"));
}

#[test]
fn idle_ticks_count_neither_for_the_step_limit_nor_in_a_saved_stall() {
    let never = Goal::<Lease>::node("written", "A write.", |node| node.state.written_at.is_some());
    let mut scenario =
        base(false, Some(100)).simulation(SimulationConfig::default().progress(never));
    scenario.simulation_config_mut().steps = 10;
    let checked = scenario.simulate_using(&runs(1));
    assert_eq!(checked.assert_violates("written").length(), 1);
    assert_reproduces(saved(&checked, "written"), &[scenario]);
}

#[test]
fn convergence_is_checked_before_a_tick_leaves_the_constraint() {
    let released = Invariant::<Lease>::converges("released", "It ends.", 1.s(), |_, nodes| {
        require(!nodes[0].state.holds, "it is held")
    });
    let scenario = base(false, None).node_constraint("early", |_, _, node| node.clock < Some(3));
    scenario.invariant(released).simulate_using(&runs(1)).assert_violates("released");
}

#[test]
fn convergence_is_checked_after_the_last_tick_within_the_constraint() {
    let early = Invariant::<Lease>::converges("early", "It is early.", 100.ms(), |_, nodes| {
        require(nodes[0].clock < Some(10), "it is late")
    });
    let scenario = || base(false, Some(2_500)).invariant(early.clone());
    let left_by_tick = scenario().node_constraint("tick", |_, _, node| node.clock < Some(20));
    let left_by_step =
        scenario().node_constraint("step", |_, me, node| me != N0 || node.state.holds);
    for scenario in [left_by_tick, left_by_step] {
        scenario.simulate_using(&runs(1).plan(Plan::fault_free(9.s()))).assert_violates("early");
    }
}

#[test]
fn skipped_ticks_do_not_jump_over_the_constraint() {
    for (last, is_reachable) in [(1_100, true), (1_110, false)] {
        let early =
            Invariant::<Lease>::node_capturing("early", "It is early.", move |_, _, node| {
                require(node.clock <= Some(last), "it is late")
            });
        let mut scenario = base(true, None)
            .node_constraint("bounded", |_, _, node| node.clock <= Some(1_100))
            .invariant(early);
        scenario.clocks.tick = 1.ms();
        let checked =
            scenario.simulate_using(&runs(1).shrink_tries(1).plan(Plan::fault_free(9.s())));
        assert_eq!(matches!(checked.verdict, Verdict::Violated { .. }), is_reachable);
    }
}

#[test]
fn a_goal_that_holds_for_one_skipped_tick_is_reached() {
    let brief = Goal::<Lease>::node("brief", "A moment.", |node| node.clock == Some(15_000));
    let mut scenario = base(true, None).simulation(SimulationConfig::default().progress(brief));
    scenario.clocks.tick = 1.ms();
    let checked = scenario.simulate_using(&runs(1).plan(Plan::fault_free(1.s())));
    checked.assert_holds();
}
