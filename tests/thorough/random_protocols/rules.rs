//! Several rules mean their conjunction, also if they precede a wrapper.

use proptest::prelude::*;
use splitbrain::explore::Limits;
use splitbrain::{Node, NodeId, Nodes, Protocol, Scenario, World};
use test_support::engine::run_search;
use test_support::protocols::table::{Table, scenarios};

use super::{MAX_STATES, config};

fn is_ready(input: &u8, node: &Node<Table>) -> bool {
    !node.up || node.state != (*input + 1) % 3
}

fn is_behind(nodes: &Nodes<Table>, me: NodeId, input: &u8) -> bool {
    nodes.iter().any(|node| node.state + *input >= nodes[me].state)
}

fn is_not_sent(world: &World<Table>, me: NodeId, input: &u8) -> bool {
    world.mail[me.index()].envelopes().iter().all(|sent| sent.message != *input)
}

fn is_low(_: &Table, me: NodeId, node: &Node<Table>) -> bool {
    me == NodeId(0) || node.state != 2
}

fn subject(input: &u8, shift: u8) -> NodeId {
    NodeId((*input + shift) % 2)
}

/// Adds each rule that `used` selects by itself.
fn with_several(mut scenario: Scenario<Table>, used: [bool; 5]) -> Scenario<Table> {
    for shift in (0..2).filter(|shift| used[usize::from(*shift)]) {
        scenario = scenario.input_guard_about(move |input| subject(input, shift), is_ready);
    }
    if used[2] {
        scenario = scenario.input_guard(is_behind);
    }
    if used[3] {
        scenario = scenario.global_input_guard(is_not_sent);
    }
    if used[4] {
        scenario = scenario.node_constraint("low", is_low);
    }
    scenario
}

/// Adds the same rules as one guard, and one constraint, on the global state.
fn with_joined(scenario: Scenario<Table>, used: [bool; 5]) -> Scenario<Table> {
    let guard = move |world: &World<Table>, me, input: &u8| {
        let ready = |shift| is_ready(input, &world.nodes[subject(input, shift)]);
        let results =
            [ready(0), ready(1), is_behind(&world.nodes, me, input), is_not_sent(world, me, input)];
        results.into_iter().zip(used).all(|(allows, is_used)| allows || !is_used)
    };
    scenario.global_input_guard(guard).constraint("low", move |table, world| {
        let mut nodes = world.nodes.iter().zip(0..);
        !used[4] || nodes.all(|(node, me)| is_low(table, NodeId(me), node))
    })
}

/// Returns the size of the state space and its violations, unless it is too large.
fn outcome<P: Protocol>(
    scenario: &Scenario<P>,
    reference: bool,
) -> Option<impl Eq + std::fmt::Debug + use<P>> {
    let states = Some(MAX_STATES);
    let limits = Limits {
        all_invariants: true,
        keep_obsolete: true,
        states,
        reference,
        ..Limits::default()
    };
    let explored = run_search(scenario, &limits);
    let found = explored.found.iter().map(|it| (it.invariant.clone(), it.trace.len()));
    explored.exhausted.then(|| (explored.states, explored.transitions, Vec::from_iter(found)))
}

proptest! {
    #![proptest_config(config())]

    #[test]
    fn several_rules_give_the_states_of_their_conjunction(
        scenario in scenarios(),
        used: [bool; 5],
        is_constrained: bool,
    ) {
        let scenario = if is_constrained { scenario } else { scenario.without_constraint().depth(6) };
        let (several, joined) = (with_several(scenario.clone(), used), with_joined(scenario, used));
        prop_assert_eq!(outcome(&several, false), outcome(&joined, true));

        let nobody = Vec::new;
        let (several, joined) = (several.with_byzantine(nobody()), joined.with_byzantine(nobody()));
        prop_assert_eq!(outcome(&several, false), outcome(&joined, true));
    }
}
