//! Implements the type-erased interface for a protocol and the functions of its scenario.

use std::any::Any;
use std::cmp::Ordering;
use std::fmt::{self, Debug};
use std::sync::Arc;

use crate::lists::each;
use crate::protocol::cluster::{Flight, Rules, World};
use crate::protocol::lying::Liars;
use crate::protocol::mail::Mailbox;
use crate::protocol::node::{Node, Occurrence};
use crate::protocol::shared::Shared;
use crate::protocol::transitions::Steps;
use crate::protocol::transitions::state_expander::StateExpander;
use crate::protocol::{ClientId, Embeds, NodeId, Outbox, Protocol, Summary, Terms};
use crate::scenario::function_id::FunctionId;
use crate::scenario::storm::Asked;
use crate::scenario::{Scenario, To, Within};
use crate::system::untyped::numbered_cluster::Clusters;
use crate::system::untyped::saved_values::Files;
use crate::system::untyped::typed_cluster::{TypedClusters, typed};
use crate::system::untyped::value::{AnyState, Value, digest};
use crate::system::untyped::{
    AnyNode, AnyNodes, AnyOccurrence, AnyOutbox, AnyProtocol, AnyScenario, AnyWorld, ErasedProtocol,
};

/// A protocol with its scenario, as wrapped by [`AnyProtocol`].
pub(super) struct Typed<P: Protocol> {
    pub(super) scenario: Scenario<P>,
    pub(super) files: Option<Arc<dyn Files>>,
    /// Copies a scenario with another protocol. It is a pointer so that this large and rarely used
    /// function is not compiled with the [`Adapter`](super::Adapter).
    pub(super) with_protocol: fn(&Scenario<P>, P) -> Scenario<P>,
}

impl<P: Protocol> Debug for Typed<P> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.scenario.protocol.fmt(f)
    }
}

/// Returns the typed node, updated for crashes and clock ticks, which change only the outer node.
pub(super) fn node<P: Protocol>(outer: &AnyNode) -> Shared<Node<P>> {
    let inner = outer.state.shared::<P>();
    let now = (outer.up, outer.clock);
    if (inner.up, inner.clock) == now {
        return inner;
    }
    let mut inner = Node::clone(&inner);
    catch_up(&mut inner, now);
    Shared::new(inner)
}

/// Sets whether a typed node is up, and its clock.
fn catch_up<P: Protocol>(inner: &mut Node<P>, now: (bool, Option<u64>)) {
    (inner.up, inner.clock) = now;
    if !inner.up {
        inner.timers.clear();
    }
}

fn nodes<P: Protocol>(outer: &AnyNodes) -> Vec<Shared<Node<P>>> {
    each(outer, |outer| node(outer))
}

/// Returns the typed global state, including the messages in flight.
pub(super) fn world<P: Protocol>(outer: &AnyWorld) -> World<P> {
    let mail = |mail: &Arc<Mailbox<Value>>| {
        Arc::new(mail.map(|message| message.as_typed::<P::Message>().clone()))
    };
    World { nodes: nodes(&outer.nodes), mail: each(&outer.mail, mail) }
}

impl<P: Protocol> ErasedProtocol for Typed<P> {
    fn protocol(&self) -> &dyn Any {
        &self.scenario.protocol
    }

    fn compare(&self, other: &AnyProtocol) -> Ordering {
        self.scenario.protocol.cmp(Embeds::<P>::inner(other))
    }

    fn digest(&self) -> u64 {
        digest(&self.scenario.protocol)
    }

    fn sizes(&self) -> (usize, usize) {
        (size_of::<Node<P>>(), size_of::<P::Message>())
    }

    fn constraint_id(&self) -> Option<FunctionId> {
        Some(FunctionId::at(match self.scenario.boundary.as_ref()?.within {
            Within::World(within) => within as usize,
            Within::Nodes(within) => within as usize,
        }))
    }

    fn start(&self, out: &mut AnyOutbox) -> AnyState {
        let (me, clock) = (out.me(), out.clock());
        AnyState::of(self.through(out, |out| Node::begin(&self.scenario.protocol, me, clock, out)))
    }

    fn happen(&self, node: &mut AnyState, what: AnyOccurrence, out: &mut AnyOutbox) {
        let node = node.as_typed_mut::<P>();
        let (me, clock) = (out.me(), out.clock());
        let what = match what {
            Occurrence::Message { from, message } => {
                Occurrence::Message { from, message: message.into_typed() }
            }
            Occurrence::Timeout(timer) => Occurrence::Timeout(timer.into_typed()),
            Occurrence::Input(input) => Occurrence::Input(input.into_typed()),
            Occurrence::Restart => {
                node.timers.clear();
                Occurrence::Restart
            }
            Occurrence::Crash => Occurrence::Crash,
            Occurrence::Tick | Occurrence::Wiped => {
                unreachable!("no handler of a node that exists is called for these")
            }
        };
        (node.up, node.clock) = (true, clock);
        self.through(out, |out| node.react(&self.scenario.protocol, me, what, out));
    }

    fn update(&self, outer: &mut AnyNode) {
        let now = (outer.up, outer.clock);
        let inner = outer.state.as_typed::<P>();
        if (inner.up, inner.clock) != now {
            catch_up(outer.state.as_typed_mut::<P>(), now);
        }
    }

    fn accepts(&self, me: NodeId, node: &AnyState, input: &Value) -> bool {
        self.scenario.protocol.accepts(me, &node.as_typed::<P>().state, input.as_typed())
    }

    fn defers(&self, me: NodeId, node: &AnyState, from: NodeId, message: &Value) -> bool {
        let state = &node.as_typed::<P>().state;
        self.scenario.protocol.defers(me, state, from, message.as_typed())
    }

    fn ignores(&self, me: NodeId, node: &AnyState, from: NodeId, message: &Value) -> bool {
        let state = &node.as_typed::<P>().state;
        self.scenario.protocol.ignores(me, state, from, message.as_typed())
    }

    fn terms_in_state(&self, node: &mut AnyState, terms: &mut Terms<'_>) {
        self.scenario.protocol.terms_in_state(&mut node.as_typed_mut::<P>().state, terms);
    }

    fn terms_in_message(&self, message: &mut Value, terms: &mut Terms<'_>) {
        let mut typed = message.as_typed::<P::Message>().clone();
        self.scenario.protocol.terms_in_message(&mut typed, terms);
        *message = Value::of(typed);
    }

    fn summarize(&self, node: &AnyState, summary: &mut Summary) {
        self.scenario.protocol.summarize(&node.as_typed::<P>().state, summary);
    }

    fn requests(&self, client: ClientId, number: u32) -> Vec<(To, Value)> {
        let Scenario { protocol, storm, .. } = &self.scenario;
        let mut requests = Vec::new();
        let mut add = |request: Option<(To, P::Input)>| {
            requests.extend(request.map(|(to, input)| (to, Value::of(input))));
        };
        match &storm.operations {
            Some(all) => {
                for at in 0..all.names.len() * all.keys as usize {
                    let (operation, key) = (all.names[at % all.names.len()], at / all.names.len());
                    let asked = Asked { client, number, operation, key: key as u32 };
                    add((all.request)(protocol, &asked));
                }
            }
            None => add(storm.request.and_then(|request| request(protocol, client, number))),
        }
        requests
    }

    fn action(&self, timer: &Value) -> Option<String> {
        self.scenario.protocol.action(timer.as_typed())
    }

    fn action_at(&self, node: &AnyState, timer: &Value) -> Option<String> {
        let state = &node.as_typed::<P>().state;
        self.scenario.protocol.action_at(state, timer.as_typed())
    }

    fn describe_choices(&self, node: &AnyState) -> Option<String> {
        self.scenario.protocol.describe_choices(&node.as_typed::<P>().state)
    }

    fn optional_timers(&self, node: &AnyState) -> Vec<Value> {
        let timers = self.scenario.protocol.optional_timers(&node.as_typed::<P>().state);
        each(&timers, |timer| Value::of(timer.clone()))
    }

    fn is_work(&self, timer: &Value) -> bool {
        self.scenario.protocol.is_work(timer.as_typed())
    }

    fn learns(&self) -> Option<bool> {
        self.scenario.protocol.learns()
    }

    fn needs_one_thread(&self) -> bool {
        self.scenario.protocol.needs_one_thread()
    }

    fn leaves_out(&self) -> Option<String> {
        self.scenario.protocol.leaves_out()
    }

    fn assumes(&self) -> Option<String> {
        self.scenario.protocol.assumes()
    }

    fn handles_crashes(&self) -> bool {
        self.scenario.protocol.handles_crashes()
    }

    fn affordable_states(&self) -> Option<usize> {
        self.scenario.protocol.affordable_states()
    }

    fn scheduled_like(&self, saved: &AnyProtocol) -> Option<AnyProtocol> {
        let protocol = self.scenario.protocol.scheduled_like(Embeds::<P>::inner(saved))?;
        Some(self.with(protocol))
    }

    fn as_transitions(&self) -> Option<&dyn Steps<AnyProtocol>> {
        self.scenario.protocol.as_transitions().map(|_| self as &dyn Steps<AnyProtocol>)
    }

    fn liars(&self) -> Option<&dyn Liars<AnyProtocol>> {
        self.scenario.protocol.liars().map(|_| self as &dyn Liars<AnyProtocol>)
    }

    fn clusters(&self, scenario: &AnyScenario) -> Box<dyn Clusters> {
        Box::new(TypedClusters(typed(&self.scenario, scenario)))
    }

    fn files(&self) -> Option<&dyn Files> {
        self.files.as_deref()
    }
}

impl<P: Protocol> Typed<P> {
    /// Runs a handler with a typed outbox, and copies its output to the type-erased one.
    fn through<T>(&self, out: &mut AnyOutbox, handler: impl FnOnce(&mut Outbox<P>) -> T) -> T {
        let constrained = |out: &mut Outbox<P>| {
            out.constraint = self.scenario.constraint_predicate();
            handler(out)
        };
        out.embed_telling(out.cluster(), constrained, |out, event| out.emit(Value::of(event)))
    }

    /// Returns a copy that wraps another configuration of the protocol.
    fn with(&self, protocol: P) -> AnyProtocol {
        let scenario = (self.with_protocol)(&self.scenario, protocol);
        AnyProtocol(Arc::new(Typed { scenario, files: self.files.clone(), ..*self }))
    }

    fn transitions(&self) -> &dyn Steps<P> {
        self.scenario.protocol.as_transitions().expect("only transition systems are asked")
    }
}

impl<P: Protocol> Steps<AnyProtocol> for Typed<P> {
    fn expander(&self, node: &AnyState) -> Box<dyn StateExpander + '_> {
        self.transitions().expander(&node.as_typed::<P>().state)
    }

    fn node(&self, node: &AnyState) -> AnyNode {
        let whole = self.transitions().node(&node.as_typed::<P>().state);
        let timers = each(&whole.timers, |(action, delay)| (Value::of(action.clone()), *delay));
        let (up, clock) = (whole.up, whole.clock);
        Node { state: AnyState::of(whole), timers, up, clock }
    }
}

impl<P: Protocol> Liars<AnyProtocol> for Typed<P> {
    fn include(&self, node: NodeId) -> bool {
        self.scenario.is_liar(node)
    }

    fn messages_of(&self, liar: NodeId) -> Vec<Value> {
        let Some(liars) = self.scenario.protocol.liars() else { return Vec::new() };
        each(&liars.messages_of(liar), |message| Value::of(message.clone()))
    }

    fn lie_in(&self, timer: &Value) -> Option<(NodeId, Value)> {
        let (from, message) = self.scenario.protocol.liars()?.lie_in(timer.as_typed())?;
        Some((from, Value::of(message)))
    }
}

impl<P: Protocol> Rules<AnyProtocol> for Typed<P> {
    fn configured(&self, like: &AnyProtocol) -> AnyProtocol {
        self.with(Embeds::<P>::inner(like).clone())
    }

    fn is_held_back(&self, assumption: usize, timer: &Value) -> bool {
        self.scenario.is_held_back(assumption, timer.as_typed())
    }

    fn awaits(&self, assumption: usize, me: NodeId, flight: &Flight<'_, AnyProtocol>) -> bool {
        let Flight { from, to, message } = *flight;
        self.scenario.awaits(assumption, me, &Flight { from, to, message: message.as_typed() })
    }

    fn about(&self, input: &Value) -> Option<NodeId> {
        self.scenario.about(input.as_typed())
    }

    fn offers_about(&self, input: &Value, about: &AnyNode) -> bool {
        self.scenario.offers_about(input.as_typed(), &node(about))
    }

    fn offers(&self, outer: &AnyWorld, me: NodeId, input: &Value) -> bool {
        // Copy the messages only if the function reads them.
        let inner = match self.scenario.offers_by_mail() {
            true => world(outer),
            false => World { nodes: nodes(&outer.nodes), mail: Vec::new() },
        };
        self.scenario.offers(&inner, me, input.as_typed())
    }

    fn includes_node(&self, me: NodeId, outer: &AnyNode) -> bool {
        self.scenario.includes_node(me, &node(outer))
    }

    fn includes(&self, outer: &AnyWorld) -> bool {
        self.scenario.includes(&world(outer))
    }

    fn is_at(&self, waypoint: usize, outer: &AnyNodes) -> bool {
        self.scenario.is_at(waypoint, &nodes(outer))
    }
}
