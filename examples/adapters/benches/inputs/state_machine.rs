//! The test of the mirror with proptest-state-machine. Its network delivers messages in order.

use std::collections::VecDeque;

use proptest::prelude::*;
use proptest_state_machine::{ReferenceStateMachine, StateMachineTest};
use splitbrain::{NodeId, RawNode};

use crate::mirror::{Bug, Message, Mirror, Write, writes};

#[derive(Clone, Debug)]
pub enum Step {
    Write(Write),
    Deliver,
}

pub struct Steps;

impl ReferenceStateMachine for Steps {
    type State = Option<Bug>;
    type Transition = Step;

    fn init_state() -> BoxedStrategy<Option<Bug>> {
        Just(None).boxed()
    }
    fn transitions(_: &Option<Bug>) -> BoxedStrategy<Step> {
        prop_oneof![writes().prop_map(Step::Write), Just(Step::Deliver)].boxed()
    }
    fn apply(bug: Option<Bug>, _: &Step) -> Option<Bug> {
        bug
    }
}

pub struct Cluster {
    nodes: [RawNode<Mirror>; 2],
    in_flight: VecDeque<Message>,
}

impl StateMachineTest for Cluster {
    type SystemUnderTest = Cluster;
    type Reference = Steps;

    fn init_test(bug: &Option<Bug>) -> Cluster {
        let nodes = [0, 1].map(|me| RawNode::new(Mirror(*bug), NodeId(me), 2));
        Cluster { nodes, in_flight: VecDeque::new() }
    }
    fn apply(mut cluster: Cluster, _: &Option<Bug>, step: Step) -> Cluster {
        let Cluster { nodes: [primary, backup], in_flight } = &mut cluster;
        match step {
            Step::Write(write) => {
                in_flight.extend(primary.on_input(write).sent.into_iter().map(|(_, it)| it));
            }
            Step::Deliver => _ = in_flight.pop_front().map(|it| backup.on_message(NodeId(0), it)),
        }
        cluster
    }
    fn check_invariants(cluster: &Cluster, _: &Option<Bug>) {
        let [primary, backup] = cluster.nodes.each_ref().map(RawNode::state);
        let is_equal = (&primary.values, primary.sum) == (&backup.values, backup.sum);
        assert!(is_equal || !cluster.in_flight.is_empty());
    }
}
