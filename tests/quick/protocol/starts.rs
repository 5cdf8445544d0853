//! Nodes that make choices at start: several initial states, and traces that record which one they
//! use.

use splitbrain::engine::{NoObserver, Replay, replay, replay_all};
use splitbrain::explore::{Limits, explore, oracle, reference};
use splitbrain::{
    Act, Goal, Invariant, NodeId, Nothing, Outbox, Protocol, Scenario, Step, Units, data, violated,
};
use test_support::engine::{require, run_search};
use test_support::golden::pin;

/// Each node starts with a random number and sends it to the next node, which keeps the larger one.
#[data(Saved)]
struct Lots {
    of: u32,
}

impl Protocol for Lots {
    type State = u32;
    type Message = u32;
    type Timer = ();
    type Input = Nothing;
    type Event = Nothing;

    fn start(&self, out: &mut Outbox<Self>) -> u32 {
        let value = out.choose(self.of);
        out.set_timer((), 1.ms()..9.ms());
        value
    }

    fn on_timeout(&self, value: &mut u32, (): (), out: &mut Outbox<Self>) {
        out.broadcast(*value);
    }

    fn on_message(&self, value: &mut u32, _: NodeId, other: u32, _: &mut Outbox<Self>) {
        *value = (*value).max(other);
    }
}

fn scenario(choices: u32) -> Scenario<Lots> {
    Scenario::new("lots", Lots { of: choices }, 2).names(&["ann", "bob"]).invariant(
        Invariant::nodes("no-two-twos", "Not both have 2.", |_, nodes| {
            require(!nodes.iter().all(|node| node.state == 2), "both have 2")
        }),
    )
}

fn start(node: u8, value: u32) -> Step<Lots> {
    Step { choices: vec![value], ..Step::new(NodeId(node), Act::Wiped) }
}

#[test]
fn searches_refuse_too_many_initial_states_and_simulation_samples_one() {
    for explore in [explore, reference::explore] {
        let refused = explore(&scenario(2_000), &Limits::default(), &mut NoObserver);
        pin(&refused.expect_err("millions of first worlds"));
    }
    scenario(2_000).simulate(10, 1).assert_holds();
}

#[test]
fn every_start_is_an_initial_state_and_all_searches_count_the_same() {
    let mut scenario = scenario(4);
    scenario.invariants.clear();
    let limits = Limits::default();
    let packed = run_search(&scenario, &limits);
    let plain = reference::explore(&scenario, &limits, &mut NoObserver).expect("it does");
    let counted = oracle::count(scenario).expect("it does");
    assert_eq!(packed.levels[0], 16);
    assert_eq!(packed.levels, plain.levels);
    assert_eq!((packed.states, packed.transitions as usize), (counted.states, counted.transitions));
    assert!(packed.searched.packed);
}

#[test]
fn a_trace_begins_with_how_nodes_started() {
    let found = scenario(3).explore().assert_violates("no-two-twos").clone();
    assert_eq!(found.steps, [start(0, 2), start(1, 2)], "the shortest breaks at once");

    let one_more = |values: [u32; 2]| {
        vec![start(0, values[0]), start(1, values[1]), Step::new(NodeId(0), Act::Timeout(()))]
    };
    let state = replay_all(&scenario(3), &one_more([1, 2])).expect("it can happen");
    assert_eq!((state.world.nodes[0].state, state.world.nodes[1].state), (1, 2));
    assert_eq!(state.world.mail[1].envelopes()[0].message, 1);
    let first = replay_all(&scenario(3), &one_more([1, 2])[2..]).expect("it can happen");
    assert_eq!(first.world.nodes[1].state, 0, "an unrecorded choice is the first one");
    let Replay::WentAnotherWay(detour) = replay(&scenario(3), &one_more([1, 3]), None) else {
        panic!("there is no lot 3");
    };
    assert_eq!((detour.at, detour.enabled.len()), (1, 6));
}

#[test]
fn simulated_runs_sample_their_start_and_shrink_to_the_shortest_trace() {
    let checked = scenario(3).simulate(100, 1);
    let found = checked.assert_violates("no-two-twos");
    assert_eq!(found.steps, [start(0, 2), start(1, 2)]);
    let rendered = checked.render().expect("a violation");
    assert_eq!(
        rendered.steps_in_words(),
        ["  0  ann: start — state: 2", "  0  bob: start — state: 2"]
    );
}

/// What a node does with its choice at the start.
#[data(Saved)]
enum Choice {
    /// It emits it, and does not store it.
    Forgetful,
    /// It sets that many timers, and records the last one that fired.
    Timers,
}

impl Protocol for Choice {
    type State = Option<u32>;
    type Message = Nothing;
    type Timer = u32;
    type Input = Nothing;
    type Event = u32;

    fn start(&self, out: &mut Outbox<Self>) -> Option<u32> {
        if *self == Choice::Forgetful {
            let value = out.choose(3);
            out.emit(value);
            return None;
        }
        let timers = out.choose(4);
        (0..timers).for_each(|timer| out.set_timer(timer, 1.ms()));
        (timers == 0).then_some(0)
    }

    fn on_timeout(&self, last: &mut Option<u32>, timer: u32, _: &mut Outbox<Self>) {
        *last = Some(timer);
    }

    fn on_message(&self, _: &mut Option<u32>, _: NodeId, _: Nothing, _: &mut Outbox<Self>) {}
}

#[test]
fn a_goal_that_only_some_starts_show_is_reached_even_if_their_states_are_equal() {
    let goal = |name, value: fn(&u32) -> bool| Goal::event(name, "That lot is drawn.", value);
    let scenario = Scenario::new("forgetful", Choice::Forgetful, 1)
        .invariant(Invariant::node("nothing", "There is nothing.", |_, _, _| Ok(())))
        .goal(goal("first", |value| *value == 0))
        .goal(goal("last", |value| *value == 2));
    scenario.explore().assert_holds();
    let plain = reference::explore(&scenario, &Limits::default(), &mut NoObserver);
    assert!(plain.expect("a valid scenario").verdict.holds());
}

#[test]
fn the_oracle_reports_a_violation_even_if_an_earlier_start_is_outside_the_constraint() {
    let scenario = Scenario::new("timers", Choice::Timers, 1)
        .node_constraint("the node set a timer", |_, _, node| node.state != Some(0))
        .invariant(Invariant::nodes("never-2", "Timer 2 never fires.", |_, nodes| {
            require(!nodes.iter().any(|node| node.state == Some(2)), "it did")
        }));
    let ours = scenario.explore();
    assert_eq!(ours.assert_violates("never-2").steps.len(), 2);
    assert!(!oracle::count(scenario).expect("a valid scenario").holds);
}

#[test]
fn shrinking_terminates_with_very_many_initial_states() {
    for choices in [1_000, 1_000_000] {
        let mut scenario = scenario(choices);
        scenario.invariants = vec![Invariant::node("small", "A lot is below 3.", |_, _, node| {
            match node.timers.is_empty() && node.state > 2 {
                true => violated(format!("{} is not", node.state)),
                false => Ok(()),
            }
        })];
        let failed = scenario.simulate(10, 1);
        let found = failed.assert_violates("small");
        assert_eq!(found.length(), 3, "two nodes start, and a timer fires");
    }
}
