//! Incremental invariants, which remember what they have already checked.

use splitbrain::simulate::{Outcome, Plan, run};
use splitbrain::{
    Invariant, Node, NodeId, Nodes, Nothing, Outbox, Protocol, Scenario, Units, data, violated,
};
use test_support::golden::pin_panic;
use test_support::protocols::executed::with_faults;

/// Nodes that append stones to a list.
#[data(Saved)]
struct Masons;

#[data(Saved)]
struct Lay;

impl Protocol for Masons {
    type State = Vec<u32>;
    type Message = Nothing;
    type Timer = Lay;
    type Input = Nothing;
    type Event = Nothing;

    fn start(&self, out: &mut Outbox<Self>) -> Vec<u32> {
        out.set_timer(Lay, 100.ms());
        Vec::new()
    }

    fn on_message(&self, _: &mut Vec<u32>, _: NodeId, _: Nothing, _: &mut Outbox<Self>) {}

    fn on_timeout(&self, wall: &mut Vec<u32>, Lay: Lay, out: &mut Outbox<Self>) {
        wall.push(wall.len() as u32 % 7);
        out.set_timer(Lay, 100.ms());
    }
}

/// No stone is a six.
fn low() -> Invariant<Masons> {
    Invariant::node("low", "No stone is a six.", |_, me, node: &Node<Masons>| {
        match node.state.iter().position(|stone| *stone == 6) {
            Some(index) => violated(format!("{me}'s stone {index} is a six")),
            None => Ok(()),
        }
    })
}

/// Checks only the stones added since the last call.
fn new_stones(
    checked: &mut Vec<usize>,
    _: &Masons,
    nodes: &Nodes<Masons>,
    changed: NodeId,
) -> bool {
    checked.resize(nodes.len(), 0);
    let wall = &nodes[changed.index()].state;
    let from = &mut checked[changed.index()];
    let holds = !wall[*from..].contains(&6);
    *from = wall.len();
    holds
}

fn run_with(invariant: Invariant<Masons>) -> Outcome {
    let plan = Plan { stormy: 2.s(), ..with_faults(&[]) };
    run(&Scenario::new("walls", Masons, 2).invariant(invariant), &plan, 0)
}

#[test]
fn an_incremental_check_gives_the_same_verdict() {
    let plain = run_with(low());
    let incremental = run_with(low().incremental_with(new_stones));
    assert_eq!(plain, incremental);
    let violation = incremental.violation.expect("the seventh stone of either is a six");
    assert_eq!((&*violation.invariant, &*violation.reason), ("low", "n0's stone 6 is a six"));
}

#[test]
fn each_run_starts_with_fresh_incremental_state() {
    let invariant = low().incremental_with(new_stones);
    assert_eq!(run_with(invariant.clone()), run_with(invariant));
}

/// An incremental check that wrongly passes is caught.
#[test]
fn an_incremental_pass_is_compared_with_the_full_check() {
    pin_panic(|| run_with(low().incremental_with(|(), _, _, _| true)));
}

#[test]
fn only_node_invariants_can_be_incremental() {
    pin_panic(|| {
        Invariant::<Masons>::history("ever", "It holds.", (), |(), _| Ok(()))
            .incremental(|_, _, _| true)
    });
}
