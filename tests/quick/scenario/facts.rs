//! Bounds, notes and reasons for stopping are available as typed values.

use splitbrain::engine::NoObserver;
use splitbrain::explore::Limits;
use splitbrain::report::{Assumption, ExploreReport, Note, StopReason};
use splitbrain::{Faults, Links, NodeId, Scenario, To};
use test_support::engine::run_search;
use test_support::protocols::puppet::{Order, Puppet};

fn puppets() -> Scenario<Puppet> {
    Scenario::new("puppets", Puppet, 2).client([(To::Node(NodeId(0)), Order::Send(NodeId(1), 1))])
}

#[test]
fn budgets_bound_an_exploration_but_not_a_simulation() {
    let links = Links::Unordered;
    let cluster = |simulated| Assumption::Cluster { nodes: 2, links, simulated };
    let inputs = Assumption::Inputs { clients: 1, inputs: 1 };
    let faults = Assumption::Faults { budget: Faults::NONE, links };
    let depth = Assumption::AtMost { quantity: "depth", max: 1 };
    let explored = puppets().depth(1).explore();
    assert!(explored.facts().bounds_hit.contains(&depth));
    assert_eq!(explored.facts().bounds, [cluster(false), inputs, faults, depth]);
    let simulated = puppets().depth(1).simulate(1, 1);
    assert_eq!(simulated.facts().bounds, [cluster(true)]);
    for checked in [explored, simulated] {
        assert_eq!(checked.facts().notes[..2], [Note::NoInvariant, Note::NoGoal]);
    }
}

#[test]
fn each_search_reports_the_limit_that_stopped_it() {
    for plain in [false, true] {
        for (states, bytes, stop) in [
            (None, None, None),
            (Some(2), None, Some(StopReason::StateLimit(2))),
            (None, Some(1), Some(StopReason::MemoryLimit(1))),
        ] {
            let limits = Limits { reference: plain, states, bytes, ..Limits::default() };
            let explored = run_search(&puppets(), &limits);
            let report = ExploreReport::of(&puppets(), &explored, &mut NoObserver);
            assert_eq!(report.facts().stop, stop);
            assert_eq!(report.facts().omitted.len(), usize::from(stop.is_some()));
        }
    }
}
