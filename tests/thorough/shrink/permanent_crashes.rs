//! A shrunk trace leaves no more nodes down than the scenario allows.

use splitbrain::engine::NoObserver;
use splitbrain::shrink::{Effort, shrink};
use splitbrain::testing::assert_fixed;
use splitbrain::{
    Act, Faults, Invariant, NodeId, Nothing, Outbox, Protocol, Scenario, Step, Units, data,
    violated,
};

/// The number of timeouts after which a node no longer serves.
const WORN_OUT: u8 = 4;

/// Two servers, of which the first counts its timeouts.
#[data(Saved)]
struct Pair {
    timeouts: u8,
}

impl Protocol for Pair {
    type State = u8;
    type Message = Nothing;
    type Timer = ();
    type Input = Nothing;
    type Event = Nothing;

    fn start(&self, out: &mut Outbox<Self>) -> u8 {
        if out.me() == NodeId(0) {
            out.set_timer((), 100.ms());
        }
        0
    }

    fn on_message(&self, _: &mut u8, _: NodeId, _: Nothing, _: &mut Outbox<Self>) {}

    fn on_timeout(&self, count: &mut u8, (): (), out: &mut Outbox<Self>) {
        *count += 1;
        if *count < self.timeouts {
            out.set_timer((), 100.ms());
        }
    }
}

/// A second crash would violate the invariant in two steps, with or without the bug.
fn scenario(timeouts: u8) -> Scenario<Pair> {
    let serves = Invariant::<Pair>::nodes("serves", "Some node serves.", |_, nodes| {
        let serves = nodes.iter().any(|node| node.up && node.state < WORN_OUT);
        if serves { Ok(()) } else { violated("no node serves") }
    });
    Scenario::new("pair", Pair { timeouts }, 2)
        .faults(Faults { crashes: 1, ..Faults::NONE })
        .invariant(serves)
}

fn crashes(steps: &[Step<Pair>]) -> usize {
    steps.iter().filter(|step| step.act == Act::Crash).count()
}

#[test]
fn a_simulated_run_gains_no_crash_that_would_accuse_the_repair() {
    let simulated = scenario(WORN_OUT).simulate(100, 1);
    let found = simulated.assert_violates("serves");
    assert_eq!((found.steps.len(), crashes(&found.steps)), (5, 1));

    let folder = tempfile::tempdir().unwrap();
    found.save(&folder.path().join("bug.json")).unwrap();
    assert_fixed(&folder, &[scenario(WORN_OUT - 1)]);
}

#[test]
fn a_trace_of_unknown_origin_gains_no_crash() {
    let scenario = scenario(WORN_OUT);
    let explored = scenario.explore();
    let steps = &explored.assert_violates("serves").steps;
    let shrunk = shrink(&scenario, steps, "serves", None, Effort::default(), &mut NoObserver);
    assert_eq!(crashes(&shrunk.unwrap().trace), 1);
}
