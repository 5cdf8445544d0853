//! Monitors, which hold the state of history invariants, and the observations that they receive.

use std::any::Any;
use std::cmp::Ordering;
use std::fmt::{self, Debug};
use std::hash::{Hash, Hasher};

use splitbrain_invariants::{InvariantResult, completed_operations};

use crate::protocol::node::try_user_code;
use crate::protocol::{ClientId, Data, Embeds, Node, NodeId, Nodes, Protocol, Shared, World};
use crate::scenario::invariant::{inner_nodes, nodes_in};
use crate::scenario::missed::Subject;
use crate::scenario::responses::AnyObligations;
use crate::scenario::tracker::Cause;
use crate::scenario::{AbstractState, CheckResult, Claims, Reason, RefinementKind};

/// An externally visible occurrence at a node. [History invariants](crate::Invariant::history) and
/// [goals](crate::Goal::seen) receive these in order.
#[derive(Debug)]
pub enum Observed<'a, P: Protocol> {
    /// The node received an input from a client.
    Input {
        /// The node.
        node: NodeId,
        /// The client.
        client: ClientId,
        /// The input.
        input: &'a P::Input,
        /// The node's state after it handled the input.
        state: &'a P::State,
    },
    /// The node [emitted](crate::Outbox::emit) an event.
    Event {
        /// The node.
        node: NodeId,
        /// The event.
        event: &'a P::Event,
        /// The node's state after the step that emitted the event.
        state: &'a P::State,
    },
    /// The node crashed.
    Crash {
        /// The node.
        node: NodeId,
        /// The node's state when it crashed.
        state: &'a P::State,
    },
    /// The node restarted.
    Restart {
        /// The node.
        node: NodeId,
        /// Whether its disk was wiped.
        wiped: bool,
        /// The node's state after the restart.
        state: &'a P::State,
    },
}

/// Maps an observation to the inner protocol, if it concerns that protocol.
pub(super) fn observed_in<'a, O: Embeds<P>, P: Protocol>(
    outer: &Observed<'a, O>,
) -> Option<Observed<'a, P>> {
    Some(match *outer {
        Observed::Input { node, client, input, state } => {
            Observed::Input { node, client, input: O::input_in(input)?, state: O::state_in(state)? }
        }
        Observed::Event { node, event, state } => {
            Observed::Event { node, event: O::event_in(event)?, state: O::state_in(state)? }
        }
        Observed::Crash { node, state } => Observed::Crash { node, state: O::state_in(state)? },
        Observed::Restart { node, wiped, state } => {
            Observed::Restart { node, wiped, state: O::state_in(state)? }
        }
    })
}

/// The last view that a tracker has had of one node.
pub(crate) type LastView = Option<Box<dyn Any + Send>>;

/// What a tracker compares a node with.
pub(crate) enum Earlier<'a, P: Protocol> {
    /// The node before the step, unless it is starting.
    Node(Option<&'a Node<P>>),
    /// Its last view, which the tracker then replaces. So a run need not copy the node.
    View(&'a mut LastView),
}

/// A type-erased history invariant: a monitor and its projection.
pub(crate) trait Monitor<P: Protocol>: Any + Send + Sync + Debug {
    fn observe(&mut self, observed: &Observed<'_, P>) -> InvariantResult;
    fn clone_box(&self) -> Box<dyn Monitor<P>>;
    fn dyn_cmp(&self, other: &dyn Monitor<P>) -> Ordering;
    fn dyn_eq(&self, other: &dyn Monitor<P>) -> bool;
    fn dyn_hash(&self, hasher: &mut dyn Hasher);
    /// Whether the monitor has state that can change.
    fn is_stateful(&self) -> bool;
    fn as_any(&self) -> &dyn Any;
    /// Whether it needs [`observe_node`](Monitor::observe_node).
    fn follows_nodes(&self) -> bool {
        false
    }
    /// Whether that call can have an effect for this step. The answer is the same in each of its states.
    fn sees_change(&self, _: NodeId, _before: &Node<P>, _after: &Node<P>) -> bool {
        false
    }
    /// Observes a node after its start or its step, and before the observations of that step.
    fn observe_node(
        &mut self,
        _: NodeId,
        _: Earlier<'_, P>,
        _: &Node<P>,
        _: Cause,
    ) -> InvariantResult {
        Ok(())
    }
    /// Whether it needs [`check`](Monitor::check) in every state.
    fn has_predicate(&self) -> bool {
        false
    }
    /// Evaluates its predicate on itself and the nodes.
    fn check(&self, _: &P, _: &Nodes<P>) -> InvariantResult {
        Ok(())
    }
    /// Returns what the monitor reads, if it checks a refinement.
    fn refinement(&self) -> Option<RefinementKind> {
        None
    }
    /// Whether it has an [`abstract_state`](Monitor::abstract_state).
    fn maps_states(&self) -> bool {
        self.refinement().is_some_and(RefinementKind::maps_states)
    }
    /// Applies the refinement mapping, if it has one.
    fn abstract_state(&self, _: &P, _: &World<P>) -> Option<Box<dyn AbstractState>> {
        None
    }
    /// Returns the fairness of its specification under the mapping, if there is any to check.
    fn fairness<'a>(&'a self, _: &'a P) -> Option<Box<dyn Claims + 'a>> {
        None
    }
    /// Observes an action of a transition system. Only [`RefinementKind::Actions`] needs this call.
    fn observe_action(&mut self, _: &P::Timer) -> InvariantResult {
        Ok(())
    }
    /// Returns its subject, unless it checks a refinement or responses.
    fn subject(&self) -> Option<Subject> {
        None
    }
    /// Makes [`Subject::Record`] its subject.
    fn require_record(&mut self) {}
    /// Whether it has observed its subject or a visible action of a specification, or opened an obligation.
    /// Comparisons ignore this.
    fn has_seen_action(&self) -> bool {
        false
    }
    /// Returns its obligations, if it checks responses.
    fn obligations(&mut self) -> Option<&mut dyn AnyObligations> {
        None
    }
}

/// A monitor and the function that feeds observations to it.
pub(super) struct Projection<M, F> {
    pub(super) monitor: M,
    pub(super) project: F,
    pub(super) subject: Subject,
    /// Whether the subject has occurred. A record shows in `monitor` instead.
    pub(super) has_subject: bool,
}

/// Downcasts another state of the same monitor.
pub(crate) fn downcast<P: Protocol, M: Monitor<P>>(other: &dyn Monitor<P>) -> &M {
    other.as_any().downcast_ref().expect("monitors of one invariant")
}

impl<M: Data, F> Debug for Projection<M, F> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.monitor.fmt(f)
    }
}

impl<P: Protocol, M: Data, F> Monitor<P> for Projection<M, F>
where
    F: Fn(&mut M, &Observed<'_, P>) -> InvariantResult + Clone + Send + Sync + 'static,
{
    fn observe(&mut self, observed: &Observed<'_, P>) -> InvariantResult {
        if self.has_subject || self.subject == Subject::Record {
            return (self.project)(&mut self.monitor, observed);
        }

        let before = completed_operations();
        let result = (self.project)(&mut self.monitor, observed);
        self.has_subject = self.subject == Subject::Observation || completed_operations() != before;
        result
    }
    fn subject(&self) -> Option<Subject> {
        Some(self.subject)
    }
    fn require_record(&mut self) {
        self.subject = Subject::Record;
    }
    fn has_seen_action(&self) -> bool {
        self.has_subject
    }
    fn clone_box(&self) -> Box<dyn Monitor<P>> {
        Box::new(Projection {
            monitor: self.monitor.clone(),
            project: self.project.clone(),
            ..*self
        })
    }
    fn dyn_cmp(&self, other: &dyn Monitor<P>) -> Ordering {
        self.monitor.cmp(&downcast::<P, Self>(other).monitor)
    }
    fn dyn_eq(&self, other: &dyn Monitor<P>) -> bool {
        self.monitor == downcast::<P, Self>(other).monitor
    }
    fn dyn_hash(&self, mut hasher: &mut dyn Hasher) {
        self.monitor.hash(&mut hasher);
    }
    fn is_stateful(&self) -> bool {
        size_of::<M>() > 0
    }
    fn as_any(&self) -> &dyn Any {
        self
    }
}

/// A monitor of an inner protocol, lifted to the outer one.
pub(super) struct LiftedMonitor<O: Protocol, P: Protocol> {
    pub(super) monitor: Box<dyn Monitor<P>>,
    /// Converts the global state for a refinement mapping.
    pub(super) inner: fn(&World<O>) -> World<P>,
}

/// Returns the inner node, unless monitors observe nothing of it.
fn followed_in<O: Embeds<P>, P: Protocol>(outer: &Node<O>) -> Option<Shared<Node<P>>> {
    O::state_in(&outer.state).and_then(|_| O::node_in(outer))
}

impl<O: Protocol, P: Protocol> Debug for LiftedMonitor<O, P> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.monitor.fmt(f)
    }
}

impl<O: Embeds<P>, P: Protocol> Monitor<O> for LiftedMonitor<O, P> {
    fn observe(&mut self, observed: &Observed<'_, O>) -> InvariantResult {
        observed_in(observed).map_or(Ok(()), |observed| self.monitor.observe(&observed))
    }
    fn follows_nodes(&self) -> bool {
        self.monitor.follows_nodes()
    }
    fn sees_change(&self, me: NodeId, before: &Node<O>, after: &Node<O>) -> bool {
        match (followed_in(before), followed_in(after)) {
            (Some(before), Some(after)) => self.monitor.sees_change(me, &before, &after),
            (before, after) => before.is_none() && after.is_some(),
        }
    }
    fn observe_node(
        &mut self,
        me: NodeId,
        earlier: Earlier<'_, O>,
        node: &Node<O>,
        cause: Cause,
    ) -> InvariantResult {
        let Some(node) = followed_in(node) else {
            if let Earlier::View(last) = earlier {
                *last = None;
            }
            return Ok(());
        };

        match earlier {
            Earlier::View(last) => self.monitor.observe_node(me, Earlier::View(last), &node, cause),
            Earlier::Node(before) => {
                let before = before.and_then(followed_in);
                self.monitor.observe_node(me, Earlier::Node(before.as_deref()), &node, cause)
            }
        }
    }
    fn has_predicate(&self) -> bool {
        self.monitor.has_predicate()
    }
    fn check(&self, outer: &O, nodes: &Nodes<O>) -> InvariantResult {
        self.monitor.check(outer.inner(), &nodes_in(nodes))
    }
    fn clone_box(&self) -> Box<dyn Monitor<O>> {
        Box::new(LiftedMonitor { monitor: self.monitor.clone_box(), inner: self.inner })
    }
    fn dyn_cmp(&self, other: &dyn Monitor<O>) -> Ordering {
        self.monitor.dyn_cmp(&*downcast::<O, Self>(other).monitor)
    }
    fn dyn_eq(&self, other: &dyn Monitor<O>) -> bool {
        self.monitor.dyn_eq(&*downcast::<O, Self>(other).monitor)
    }
    fn dyn_hash(&self, hasher: &mut dyn Hasher) {
        self.monitor.dyn_hash(hasher);
    }
    fn is_stateful(&self) -> bool {
        self.monitor.is_stateful()
    }
    fn refinement(&self) -> Option<RefinementKind> {
        self.monitor.refinement()
    }
    fn abstract_state(&self, outer: &O, world: &World<O>) -> Option<Box<dyn AbstractState>> {
        self.monitor.abstract_state(outer.inner(), &(self.inner)(world))
    }
    fn fairness<'a>(&'a self, outer: &'a O) -> Option<Box<dyn Claims + 'a>> {
        self.monitor.fairness(outer.inner())
    }
    fn observe_action(&mut self, action: &O::Timer) -> InvariantResult {
        O::timer_in(action).map_or(Ok(()), |action| self.monitor.observe_action(&action))
    }
    fn subject(&self) -> Option<Subject> {
        self.monitor.subject()
    }
    fn has_seen_action(&self) -> bool {
        self.monitor.has_seen_action()
    }
    fn obligations(&mut self) -> Option<&mut dyn AnyObligations> {
        self.monitor.obligations()
    }
    fn as_any(&self) -> &dyn Any {
        self
    }
}

/// A running monitor, and its violation once there is one.
#[derive(Debug)]
pub struct MonitorState<P: Protocol> {
    pub(crate) monitor: Box<dyn Monitor<P>>,
    pub(crate) violation: Option<Reason>,
}

impl<P: Protocol> MonitorState<P> {
    /// Returns a copy for an outer protocol. The monitor must not read the messages in flight.
    pub(crate) fn lifted<O: Embeds<P>>(&self) -> MonitorState<O> {
        let MonitorState { monitor, violation } = self.clone();
        MonitorState { monitor: Box::new(LiftedMonitor { monitor, inner: inner_nodes }), violation }
    }

    /// Feeds one observation to the monitor, unless it has already failed. The caller catches
    /// panics.
    #[inline]
    pub(crate) fn observe(&mut self, observed: &Observed<'_, P>) {
        if self.violation.is_none()
            && let Err(error) = self.monitor.observe(observed)
        {
            self.violation = Some(error.into());
        }
    }

    /// Like [`observe`](Self::observe), for [`Monitor::observe_node`].
    #[inline]
    pub(crate) fn observe_node(
        &mut self,
        me: NodeId,
        earlier: Earlier<'_, P>,
        node: &Node<P>,
        cause: Cause,
    ) {
        if self.violation.is_none()
            && let Err(error) = self.monitor.observe_node(me, earlier, node, cause)
        {
            self.violation = Some(error.into());
        }
    }

    /// Returns the monitor's violation, or else the result of its predicate for these nodes.
    pub(crate) fn check(&self, protocol: &P, nodes: &Nodes<P>) -> CheckResult {
        match &self.violation {
            Some(reason) => Err(reason.clone()),
            None if !self.monitor.has_predicate() => Ok(()),
            None => Reason::of_check(try_user_code(|| self.monitor.check(protocol, nodes))),
        }
    }

    /// Returns why the history says nothing about the protocol, if the monitor has found that.
    pub(crate) fn ambiguity(&self) -> Option<&Reason> {
        self.violation.as_ref().filter(|reason| reason.is_ambiguity())
    }
}

// These traits cannot be derived for a boxed monitor. They use only its value.

impl<P: Protocol> Clone for MonitorState<P> {
    fn clone(&self) -> Self {
        MonitorState { monitor: self.monitor.clone_box(), violation: self.violation.clone() }
    }
}

impl<P: Protocol> PartialEq for MonitorState<P> {
    fn eq(&self, other: &Self) -> bool {
        self.violation == other.violation && self.monitor.dyn_eq(&*other.monitor)
    }
}

impl<P: Protocol> Eq for MonitorState<P> {}

impl<P: Protocol> PartialOrd for MonitorState<P> {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl<P: Protocol> Ord for MonitorState<P> {
    fn cmp(&self, other: &Self) -> Ordering {
        self.monitor.dyn_cmp(&*other.monitor).then_with(|| self.violation.cmp(&other.violation))
    }
}

impl<P: Protocol> Hash for MonitorState<P> {
    fn hash<H: Hasher>(&self, hasher: &mut H) {
        self.monitor.dyn_hash(hasher);
        self.violation.hash(hasher);
    }
}
