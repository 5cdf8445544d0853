//! Implements the type-erased interface for a protocol and the functions of its scenario.

use std::any::Any;
use std::cmp::Ordering;
use std::fmt::{self, Debug};
use std::sync::Arc;

use crate::protocol::connections::{
    Arrival, ConnectionFault, ConnectionWork, Outage, PeerStatus, Segment,
};
use crate::protocol::node::Knockout;
use crate::protocol::random_inputs::RandomInputs;
use crate::protocol::runtime::Wrapper;
use crate::protocol::transitions::LoopAdvice;
use crate::protocol::{
    ByzantineNodes, ClientId, Connections, Embeds, Label, Mailbox, Node, NodeId, Occurrence,
    Outbox, Protocol, Shared, StateExpander, StateView, Steps, Summary, Terms, World,
};
use crate::scenario::{SampledOperation, Scenario, To};
use crate::system::untyped::numbered_cluster::ClusterFactory;
use crate::system::untyped::saved_values::Codec;
use crate::system::untyped::typed_cluster::TypedClusterFactory;
use crate::system::untyped::value::{AnyState, Value, digest};
use crate::system::untyped::{
    AnyNode, AnyNodes, AnyOccurrence, AnyOutbox, AnyProtocol, AnyScenario, AnyWorld, ErasedProtocol,
};
use crate::util::lists::map_vec;

/// A protocol with its scenario, as wrapped by [`AnyProtocol`].
pub(super) struct Typed<P: Protocol> {
    pub(super) scenario: Scenario<P>,
    pub(super) codec: Option<Arc<dyn Codec>>,
    pub(super) knockout: Option<Knockout>,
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
    let status = (outer.up, outer.clock);
    if (inner.up, inner.clock) == status {
        return inner;
    }
    let mut inner = Node::clone(&inner);
    sync_status(&mut inner, status);
    Shared::new(inner)
}

/// Sets whether a typed node is up, and its clock.
fn sync_status<P: Protocol>(inner: &mut Node<P>, status: (bool, Option<u64>)) {
    (inner.up, inner.clock) = status;
    if !inner.up {
        inner.timers.clear();
    }
}

fn nodes<P: Protocol>(outer: &AnyNodes) -> Vec<Shared<Node<P>>> {
    map_vec(outer, |outer| node(outer))
}

/// Returns the typed global state, including the messages in flight.
pub(super) fn world<P: Protocol>(outer: &AnyWorld) -> World<P> {
    let mailbox = |mailbox: &Arc<Mailbox<Value>>| {
        Arc::new(mailbox.map(|message| message.as_typed::<P::Message>().clone()))
    };
    World { nodes: nodes(&outer.nodes), mail: map_vec(&outer.mail, mailbox) }
}

impl<P: Protocol> ErasedProtocol for Typed<P> {
    fn protocol(&self) -> &dyn Any {
        &self.scenario.protocol
    }

    fn dyn_cmp(&self, other: &AnyProtocol) -> Ordering {
        self.scenario.protocol.cmp(Embeds::<P>::inner(other))
    }

    fn configured(&self, like: &AnyProtocol) -> AnyProtocol {
        self.rewrap(Embeds::<P>::inner(like).clone())
    }

    fn digest(&self) -> u64 {
        digest(&self.scenario.protocol)
    }

    fn sizes(&self) -> (usize, usize) {
        (size_of::<Node<P>>(), size_of::<P::Message>())
    }

    fn start(&self, out: &mut AnyOutbox) -> AnyState {
        let me = out.me();
        let clock = out.clock();
        let mut state = AnyState::of(
            self.with_typed_outbox(out, |out| Node::init(&self.scenario.protocol, me, clock, out)),
        );
        state.remember::<P>(out.choices.lives.take(me));
        state
    }

    fn handle(&self, state: &mut AnyState, occurrence: AnyOccurrence, out: &mut AnyOutbox) {
        let me = out.me();
        out.choices.lives.set(me, state.lives());
        let node = state.as_typed_mut::<P>();
        let clock = out.clock();
        let occurrence = match occurrence {
            Occurrence::Message { from, message } => {
                Occurrence::Message { from, message: message.into_typed() }
            }
            Occurrence::Timeout(timer) => Occurrence::Timeout(timer.into_typed()),
            Occurrence::Input(input) => Occurrence::Input(input.into_typed()),
            Occurrence::Restart => {
                node.timers.clear();
                Occurrence::Restart
            }
            Occurrence::Wiped => {
                node.timers.clear();
                Occurrence::Wiped
            }
            Occurrence::Crash => Occurrence::Crash,
            Occurrence::Tick => unreachable!("no handler is called for a tick"),
        };
        node.up = true;
        node.clock = clock;
        self.with_typed_outbox(out, |out| {
            node.handle(&self.scenario.protocol, me, occurrence, out)
        });
        state.remember::<P>(out.choices.lives.take(me));
    }

    fn update(&self, outer: &mut AnyNode) {
        let status = (outer.up, outer.clock);
        let inner = outer.state.as_typed::<P>();
        if (inner.up, inner.clock) != status {
            sync_status(outer.state.as_typed_mut::<P>(), status);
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

    fn describe_state(&self, node: &AnyState, view: &mut StateView) {
        self.scenario.protocol.describe_state(&node.as_typed::<P>().state, view);
    }

    fn describe_message(&self, message: &Value) -> Option<Label> {
        self.scenario.protocol.describe_message(message.as_typed())
    }

    fn describe_input(&self, input: &Value) -> Option<Label> {
        self.scenario.protocol.describe_input(input.as_typed())
    }

    fn describe_event(&self, event: &Value) -> Option<Label> {
        self.scenario.protocol.describe_event(event.as_typed())
    }

    fn visualize(&self, node: &AnyState, view: &mut StateView) {
        self.scenario.protocol.visualize(&node.as_typed::<P>().state, view);
    }

    fn summarize(&self, node: &AnyState, summary: &mut Summary) {
        self.scenario.protocol.summarize(&node.as_typed::<P>().state, summary);
    }

    fn request(&self, client: ClientId, number: u32) -> Option<(To, Value)> {
        let (to, input) =
            self.scenario.simulation.request?(&self.scenario.protocol, client, number)?;
        Some((to, Value::of(input)))
    }

    fn operation(&self, sampled: &SampledOperation) -> Option<(To, Value)> {
        let request = self.scenario.simulation.operations.as_ref()?.request;
        let (to, input) = request(&self.scenario.protocol, sampled)?;
        Some((to, Value::of(input)))
    }

    fn action(&self, timer: &Value) -> Option<String> {
        self.scenario.protocol.action(timer.as_typed())
    }

    fn action_at(&self, node: &AnyState, timer: &Value) -> Option<String> {
        let state = &node.as_typed::<P>().state;
        self.scenario.protocol.action_at(state, timer.as_typed())
    }

    fn is_work(&self, timer: &Value) -> bool {
        self.scenario.protocol.is_work(timer.as_typed())
    }

    fn leaves_out(&self) -> Option<String> {
        self.scenario.protocol.leaves_out()
    }

    fn random_inputs(&self) -> Option<RandomInputs<Value>> {
        Some(self.scenario.protocol.random_inputs()?.map(Value::of))
    }

    fn answered_by(&self, event: &Value) -> Option<(ClientId, u32)> {
        self.scenario.answered()?(event.as_typed())
    }

    fn client_name(&self, client: ClientId) -> Option<&'static str> {
        self.scenario.protocol.client_name(client)
    }

    fn assumes(&self) -> Option<String> {
        self.scenario.protocol.assumes()
    }

    fn as_transitions(&self) -> Option<&dyn Steps<AnyProtocol>> {
        self.scenario.protocol.as_transitions().map(|_| self as &dyn Steps<AnyProtocol>)
    }

    fn byzantine_nodes(&self) -> Option<&dyn ByzantineNodes<AnyProtocol>> {
        self.scenario.protocol.byzantine_nodes().map(|_| self as &dyn ByzantineNodes<AnyProtocol>)
    }

    fn connections(&self) -> Option<&dyn Connections<AnyProtocol>> {
        self.scenario.protocol.connections().map(|_| self as &dyn Connections<AnyProtocol>)
    }

    fn clusters(&self, scenario: &AnyScenario) -> Box<dyn ClusterFactory> {
        Box::new(TypedClusterFactory::new(&self.scenario, scenario, self.knockout))
    }

    fn knocked_out(&self, knockout: Knockout) -> Arc<dyn ErasedProtocol> {
        let scenario = (self.with_protocol)(&self.scenario, self.scenario.protocol.clone());
        Arc::new(Typed { scenario, codec: self.codec.clone(), knockout: Some(knockout), ..*self })
    }

    fn codec(&self) -> Option<&dyn Codec> {
        self.codec.as_deref()
    }
}

impl<P: Protocol> Typed<P> {
    /// Runs a handler with a typed outbox, and copies its output to the type-erased one.
    fn with_typed_outbox<T>(
        &self,
        out: &mut AnyOutbox,
        handler: impl FnOnce(&mut Outbox<P>) -> T,
    ) -> T {
        let constrained = |out: &mut Outbox<P>| {
            self.scenario.constrain(out);
            out.knockout = self.knockout;
            handler(out)
        };
        out.embed_with(out.cluster(), constrained, |out, event| out.emit(Value::of(event)))
    }

    fn transitions(&self) -> &dyn Steps<P> {
        self.scenario.protocol.as_transitions().expect("only transition systems are asked")
    }
}

impl<P: Protocol> Wrapper for Typed<P> {
    type Inner = P;
    type Outer = AnyProtocol;

    fn wrapped(&self) -> &P {
        &self.scenario.protocol
    }

    fn rewrap(&self, protocol: P) -> AnyProtocol {
        let scenario = (self.with_protocol)(&self.scenario, protocol);
        AnyProtocol::new(Arc::new(Typed { scenario, codec: self.codec.clone(), ..*self }))
    }

    fn unwrap_message(message: &Value) -> Option<&P::Message> {
        Some(message.as_typed())
    }

    fn crash(&self, node: &mut AnyState, out: &mut AnyOutbox) {
        self.handle(node, Occurrence::Crash, out);
    }
}

impl<P: Protocol> Steps<AnyProtocol> for Typed<P> {
    fn expander(&self, node: &AnyState) -> Box<dyn StateExpander + '_> {
        self.transitions().expander(&node.as_typed::<P>().state)
    }

    fn node(&self, node: &AnyState) -> AnyNode {
        let typed = self.transitions().node(&node.as_typed::<P>().state);
        let timers = map_vec(&typed.timers, |(action, delay)| (Value::of(action.clone()), *delay));
        let up = typed.up;
        let clock = typed.clock;
        Node { state: AnyState::of(typed), timers, up, clock }
    }

    fn initial_states(&self, from: usize) -> Box<dyn ExactSizeIterator<Item = AnyState>> {
        let erase = |state| AnyState::of(Node::<P>::without_timers(state));
        Box::new(self.transitions().initial_states(from).map(erase))
    }

    fn key_reason(&self) -> Option<String> {
        self.transitions().key_reason()
    }

    fn loop_advice(&self) -> Option<LoopAdvice> {
        self.transitions().loop_advice()
    }
}

impl<P: Protocol> ByzantineNodes<AnyProtocol> for Typed<P> {
    fn include(&self, node: NodeId) -> bool {
        self.scenario.is_byzantine_node(node)
    }

    fn messages_of(&self, node: NodeId) -> Vec<Value> {
        let Some(byzantine) = self.scenario.protocol.byzantine_nodes() else { return Vec::new() };
        map_vec(&byzantine.messages_of(node), |message| Value::of(message.clone()))
    }

    fn forgery_in(&self, timer: &Value) -> Option<(NodeId, Value)> {
        let (from, message) =
            self.scenario.protocol.byzantine_nodes()?.forgery_in(timer.as_typed())?;
        Some((from, Value::of(message)))
    }
}

impl<P: Protocol> Connections<AnyProtocol> for Typed<P> {
    fn is_tcp(&self) -> bool {
        self.scenario.has_tcp()
    }

    fn fault_timer(&self, fault: ConnectionFault, peer: NodeId) -> Value {
        Value::of(self.scenario.connections().fault_timer(fault, peer))
    }

    fn work_in(&self, timer: &Value) -> Option<(ConnectionWork, NodeId)> {
        self.scenario.connections().work_in(timer.as_typed())
    }

    fn is_revised(&self) -> bool {
        self.scenario.has_revised_tcp()
    }

    fn record_backlog(&self, me: NodeId, node: &mut AnyState, mailbox: &[(NodeId, Segment<()>)]) {
        self.scenario.connections().record_backlog(
            me,
            &mut node.as_typed_mut::<P>().state,
            mailbox,
        );
    }

    fn outline(&self, segment: &Value) -> Segment<()> {
        self.scenario.connections().outline(segment.as_typed())
    }

    fn status(&self, node: &AnyState, peer: NodeId) -> PeerStatus {
        self.scenario.connections().status(&node.as_typed::<P>().state, peer)
    }

    fn handles_used(&self, node: &AnyState) -> u32 {
        self.scenario.connections().handles_used(&node.as_typed::<P>().state)
    }

    fn buffered(&self, me: NodeId, node: &AnyState) -> Vec<(NodeId, NodeId, Value)> {
        let all = self.scenario.connections().buffered(me, &node.as_typed::<P>().state);
        map_vec(&all, |(from, to, message)| (*from, *to, Value::of(message.clone())))
    }

    fn next_old(&self, nodes: (NodeId, NodeId), node: &AnyState, choices: &[u32]) -> Option<Value> {
        let state = &node.as_typed::<P>().state;
        self.scenario.connections().next_old(nodes, state, choices).map(Value::of)
    }

    fn begin_outage(&self, node: &mut AnyState, outage: (NodeId, Outage), out: &mut AnyOutbox) {
        let (node, me) = (node.as_typed_mut::<P>(), out.me());
        self.with_typed_outbox(out, |out| {
            node.begin_outage(&self.scenario.protocol, me, outage, out)
        });
    }

    fn fault_in(&self, timer: &Value) -> Option<(ConnectionFault, NodeId)> {
        self.scenario.protocol.connections()?.fault_in(timer.as_typed())
    }

    fn arrival(&self, node: &AnyState, from: NodeId, segment: &Value) -> Arrival {
        let connections = self.scenario.protocol.connections().expect("it has connections");
        connections.arrival(&node.as_typed::<P>().state, from, segment.as_typed())
    }

    fn admits(
        &self,
        node: &AnyState,
        fault: (ConnectionFault, NodeId),
        segments: &mut dyn Iterator<Item = Segment<()>>,
    ) -> bool {
        self.scenario.admits_fault_with(&node.as_typed::<P>().state, fault, segments)
    }

    fn wipe(&self, crashed: &AnyState, out: &mut AnyOutbox) -> AnyState {
        let mut node = crashed.clone();
        self.handle(&mut node, Occurrence::Wiped, out);
        node
    }
}
