//! Byzantine nodes in a scenario.

use std::collections::BTreeMap;

use crate::protocol::byzantine::{TimerOrForgery, WithByzantine};
use crate::protocol::{NodeId, Protocol, World};
use crate::scenario::invariant::nodes_in;
use crate::scenario::{Scenario, TimerBound, TimerRule, Timers};
use crate::util::lists::map_vec;
use crate::util::shape::simplified_debug;

/// # Byzantine nodes
impl<P: Protocol> Scenario<P> {
    /// Makes these nodes Byzantine, each with the list of messages that it may send.
    ///
    /// A Byzantine node may send any of its messages to any node, at any time and any number of
    /// times, or stay silent. It cannot forge the sender. It runs no handlers, takes no inputs and
    /// does not crash. After faults stop, it is silent.
    ///
    /// Invariants, goals, constraints and input guards added before this call see it as a node that
    /// has always been down. Those added later can distinguish it from the [`honest`](crate::byzantine::honest) nodes.
    ///
    /// # Panics
    /// If a node is outside the cluster or listed twice, or if the scenario already has Byzantine
    /// nodes or connections. Also if its simulation generates requests: add those after this call.
    #[doc(alias("byzantine", "equivocation"))]
    #[track_caller]
    pub fn with_byzantine(
        self,
        byzantine: impl IntoIterator<Item = (NodeId, Vec<P::Message>)>,
    ) -> Scenario<WithByzantine<P>> {
        assert!(
            self.protocol.byzantine_nodes().is_none(),
            "name all Byzantine nodes in one call of `with_byzantine`"
        );
        assert!(
            !self.has_connections(),
            "`with_byzantine` cannot follow `{}`, because a Byzantine node's messages use no link",
            self.connections_method()
        );
        let mut by_node = BTreeMap::new();
        for (node, messages) in byzantine {
            let last = NodeId::at(self.nodes - 1);
            assert!(node <= last, "{node} is named as Byzantine, but the cluster ends at {last}");
            let previous = by_node.insert(node, messages);
            assert!(previous.is_none(), "{node} is named twice: give it one list of messages");
        }
        self.wrapped(
            ("with_byzantine", "Byzantine nodes"),
            |honest| WithByzantine { honest, byzantine: by_node },
            |world| World { nodes: nodes_in(&world.nodes), mail: world.mail.clone() },
            |message| Some(message),
        )
    }

    /// Whether `node` is Byzantine.
    pub(crate) fn is_byzantine_node(&self, node: NodeId) -> bool {
        self.protocol.byzantine_nodes().is_some_and(|byzantine| byzantine.include(node))
    }

    /// Returns the sender and the message if `timer` stands for a Byzantine message.
    pub(crate) fn forgery_in(&self, timer: &P::Timer) -> Option<(NodeId, P::Message)> {
        self.protocol.byzantine_nodes()?.forgery_in(timer)
    }

    /// Rejects an input for a Byzantine node, which would block its client forever.
    pub(super) fn check_no_byzantine_inputs(&self) -> Result<(), String> {
        if let Some(node) = self.input_targets().into_iter().find(|it| self.is_byzantine_node(*it))
        {
            return Err(format!(
                "an input is bound to {node}, but a Byzantine node takes none: remove that input"
            ));
        }
        Ok(())
    }

    /// Describes each Byzantine node and its messages, one per line.
    pub(super) fn describe_byzantine(&self) -> Vec<String> {
        let Some(byzantine) = self.protocol.byzantine_nodes() else { return Vec::new() };
        let describe = |id: NodeId| match &map_vec(&byzantine.messages_of(id), simplified_debug)[..]
        {
            [] => format!("{} says nothing", self.node_name(id)),
            messages => format!(
                "{} may tell any node at any time, or not at all: {}",
                self.node_name(id),
                messages.join(", ")
            ),
        };
        self.node_ids().filter(|node| byzantine.include(*node)).map(describe).collect()
    }
}

impl<P: Protocol> Scenario<WithByzantine<P>> {
    /// Limits the total number of Byzantine messages that are delivered in exploration.
    ///
    /// Without a limit, exploration does not terminate if nodes answer or count every copy of a
    /// message.
    pub fn max_forgeries(mut self, max: u16) -> Self {
        let of =
            Timers::<WithByzantine<P>>::Like(|timer| matches!(timer, TimerOrForgery::Lie { .. }));
        self.timers.push(TimerRule {
            name: "lies".to_string(),
            of,
            firing: TimerBound::Times(max),
        });
        self
    }
}
