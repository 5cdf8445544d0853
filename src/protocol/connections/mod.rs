//! Runs a protocol over connections, on FIFO links that lose nothing.
//!
//! Every step changes one node. A reset is a timer at the end that learns of it first, and the other
//! end learns of it from a segment. Further timers may fire only if the node's own mailbox allows it,
//! or only while the peer is up or down.
//!
//! - `end`: the state of one end, and the segments; `sockets`: all ends of a node; `host`: what a step
//!   does to them.
//! - `tcp_end`, `tcp_host`, `backlog` and `buffered`: what the rules of `with_tcp` add.
//! - `timers`: the steps that are no deliveries.
//! - `handles`: the methods that handlers call; `hooks`: those that the engines call.

mod backlog;
mod buffered;
mod end;
pub(crate) mod handles;
mod hooks;
mod host;
mod sockets;
mod tcp_end;
mod tcp_host;
mod timers;

use std::fmt::{self, Debug};

use serde::{Deserialize, Serialize};

pub use end::{Arrival, Segment};
pub use hooks::{Connections, PeerStatus};
pub use tcp_end::Outage;
pub use timers::{ConnectionFault, ConnectionTimer, ConnectionWork};

use crate::protocol::connections::buffered::Buffered;
use crate::protocol::connections::end::Body;
use crate::protocol::connections::host::Host;
use crate::protocol::connections::sockets::Sockets;
use crate::protocol::inner_node::InnerNode;
use crate::protocol::random_inputs::RandomInputs;
use crate::protocol::{
    Answered, ByzantineNodes, ClientId, Data, Embeds, Label, Node, NodeId, Occurrence, Outbox,
    Protocol, RuntimeHooks, Shared, StateView, Steps, Summary, Terms, TimerOrder, TrackedOrder,
};

/// The protocol `P` over connections; see
/// [`Scenario::with_tcp`](crate::Scenario::with_tcp). It dereferences to `P`.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
#[non_exhaustive]
pub struct WithConnections<P> {
    /// The protocol.
    pub inner: P,
    /// Whether the rules are those of `with_tcp`.
    #[serde(default, skip_serializing_if = "crate::util::is_default")]
    tcp: bool,
    /// The revision of those rules. Only a saved file has an earlier one than [`TCP_REVISION`].
    #[serde(default, skip_serializing_if = "crate::util::is_default")]
    revision: u8,
}

/// Since revision 1, a crash and a restart see their `backlog`, a rejected send ends a connection whose
/// next message is deferred, and no timer waits for a message to a node that stays down.
const TCP_REVISION: u8 = 1;

impl<P: Debug> Debug for WithConnections<P> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut fields = f.debug_struct("WithConnections");
        fields.field("inner", &self.inner);
        if self.tcp {
            fields.field("tcp", &true);
        }
        fields.finish()
    }
}

impl<P> std::ops::Deref for WithConnections<P> {
    type Target = P;

    fn deref(&self) -> &P {
        &self.inner
    }
}

/// The state of a node with connections. It dereferences to `S`, and has its `Debug` output.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct ConnectedState<S> {
    state: S,
    sockets: Sockets,
    inner: InnerNode,
}

impl<S> ConnectedState<S> {
    /// Returns the sender, the receiver and the content of each message in the buffers of node `me`.
    pub(crate) fn socket_buffers<M: Data>(&self, me: NodeId) -> Vec<(NodeId, NodeId, &M)> {
        self.sockets.buffered(me).into_iter().map(|(from, to, it)| (from, to, it.get())).collect()
    }
}

impl<S> std::ops::Deref for ConnectedState<S> {
    type Target = S;

    fn deref(&self) -> &S {
        &self.state
    }
}

impl<S: Debug> Debug for ConnectedState<S> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.state.fmt(f)
    }
}

impl<P: Protocol> WithConnections<P> {
    pub(crate) fn new(inner: P, tcp: bool) -> Self {
        WithConnections { inner, tcp, revision: if tcp { TCP_REVISION } else { 0 } }
    }

    /// Takes a step at a node.
    fn step(
        &self,
        node: &mut ConnectedState<P::State>,
        out: &mut Outbox<Self>,
        step: impl FnOnce(&mut Host<'_, P>, &mut P::State),
    ) {
        node.inner.clear();
        let sockets = &mut node.sockets;
        let mut host = Host {
            protocol: &self.inner,
            is_tcp: self.tcp,
            is_revised: self.is_revised(),
            sockets,
            out,
        };
        step(&mut host, &mut node.state);
        if self.tcp && !host.sockets.is_down {
            host.update_timers(&node.state);
        }
    }
}

#[warn(clippy::missing_trait_methods, reason = "a wrapper must forward every method")]
impl<P: Protocol> Protocol for WithConnections<P> {
    type State = ConnectedState<P::State>;
    type Message = Segment<P::Message>;
    type Timer = ConnectionTimer<P::Timer>;
    type Input = P::Input;
    type Event = P::Event;

    fn start(&self, out: &mut Outbox<Self>) -> Self::State {
        Host::start(self, Sockets::new(out.cluster(), self.tcp), out)
    }

    fn on_message(
        &self,
        node: &mut Self::State,
        from: NodeId,
        segment: Self::Message,
        out: &mut Outbox<Self>,
    ) {
        self.step(node, out, |host, state| host.receive(state, from, segment));
    }

    fn on_timeout(&self, node: &mut Self::State, timer: Self::Timer, out: &mut Outbox<Self>) {
        self.step(node, out, |host, state| host.time_out(state, timer));
    }

    fn on_input(&self, node: &mut Self::State, input: P::Input, out: &mut Outbox<Self>) {
        self.step(node, out, |host, state| host.handle(state, Occurrence::Input(input)));
    }

    fn on_disconnect(&self, _: &mut Self::State, _: NodeId, _: &mut Outbox<Self>) {
        unreachable!("connections do not run over connections")
    }

    fn restart(&self, crashed: &Self::State, out: &mut Outbox<Self>) -> Self::State {
        let mut node = crashed.clone();
        self.step(&mut node, out, |host, state| host.restart(state));
        node
    }

    fn accepts(&self, me: NodeId, node: &Self::State, input: &P::Input) -> bool {
        self.inner.accepts(me, node, input)
    }

    fn defers(
        &self,
        me: NodeId,
        node: &Self::State,
        from: NodeId,
        segment: &Self::Message,
    ) -> bool {
        let Body::Message(message) = &segment.body else { return false };
        if !node.sockets.is_steady(from) {
            let status = self.status(node, from);
            if status.is_buffering || self.arrival(node, from, segment) != Arrival::Message {
                return false;
            }
            // Which connection it belongs to depends on the result of the handshake.
            if status.is_connecting {
                return true;
            }
        }
        self.inner.defers(me, &node.state, from, message)
    }

    /// A message that the protocol ignores may still open a connection.
    fn ignores(&self, _: NodeId, _: &Self::State, _: NodeId, _: &Self::Message) -> bool {
        false
    }

    fn terms_in_state(&self, node: &mut Self::State, terms: &mut Terms<'_>) {
        node.inner.clear();
        self.inner.terms_in_state(&mut node.state, terms);
        node.sockets.for_each_buffered(&mut |buffered| {
            let mut message = buffered.get::<P::Message>().clone();
            self.inner.terms_in_message(&mut message, terms);
            *buffered = Buffered::new(message);
        });
    }

    fn terms_in_message(&self, segment: &mut Self::Message, terms: &mut Terms<'_>) {
        if let Body::Message(message) = &mut segment.body {
            self.inner.terms_in_message(message, terms);
        }
    }

    fn describe_state(&self, node: &Self::State, view: &mut StateView) {
        self.inner.describe_state(node, view);
    }

    fn describe_message(&self, message: &Self::Message) -> Option<Label> {
        self.inner.describe_message(message.message()?)
    }

    fn describe_input(&self, input: &Self::Input) -> Option<Label> {
        self.inner.describe_input(input)
    }

    fn describe_event(&self, event: &Self::Event) -> Option<Label> {
        self.inner.describe_event(event)
    }

    fn visualize(&self, node: &Self::State, view: &mut StateView) {
        self.inner.visualize(node, view);
    }

    fn summarize(&self, node: &Self::State, summary: &mut Summary) {
        self.inner.summarize(node, summary);
    }

    fn action(&self, timer: &Self::Timer) -> Option<String> {
        match timer {
            ConnectionTimer::Own(timer) => self.inner.action(timer),
            other => other.action(self.tcp),
        }
    }

    fn action_at(&self, node: &Self::State, timer: &Self::Timer) -> Option<String> {
        match timer {
            ConnectionTimer::Own(timer) => self.inner.action_at(node, timer),
            other => other.action(self.tcp),
        }
    }

    fn is_work(&self, timer: &Self::Timer) -> bool {
        match timer {
            ConnectionTimer::Own(timer) => self.inner.is_work(timer),
            other => other.work().is_some(),
        }
    }

    fn leaves_out(&self) -> Option<String> {
        self.inner.leaves_out()
    }

    fn random_inputs(&self) -> Option<RandomInputs<P::Input>> {
        self.inner.random_inputs()
    }

    fn awaited_answers(&self) -> Option<Answered<Self>> {
        self.inner.awaited_answers()
    }

    fn client_name(&self, client: ClientId) -> Option<&'static str> {
        self.inner.client_name(client)
    }

    fn assumes(&self) -> Option<String> {
        self.inner.assumes()
    }

    fn runtime(&self) -> &dyn RuntimeHooks<Self> {
        self
    }

    fn connections(&self) -> Option<&dyn Connections<Self>> {
        Some(self)
    }

    fn byzantine_nodes(&self) -> Option<&dyn ByzantineNodes<Self>> {
        None
    }

    fn as_transitions(&self) -> Option<&dyn Steps<Self>> {
        None
    }

    fn tracked_order(_: &Self::State) -> Option<&TimerOrder<Self::Timer>> {
        None
    }

    fn tracked_order_mut(_: &mut Self::State) -> Option<&mut TrackedOrder<Self::Timer>> {
        None
    }
}

/// The inner protocol has no runtime: a scenario refuses services and real programs.
impl<P: Protocol> RuntimeHooks<Self> for WithConnections<P> {
    fn handles_crashes(&self) -> bool {
        true
    }

    fn on_crash(&self, node: &mut ConnectedState<P::State>, out: &mut Outbox<Self>) {
        self.step(node, out, |host, _| host.crash());
    }
}

impl<P: Protocol> Embeds<P> for WithConnections<P> {
    fn inner(&self) -> &P {
        &self.inner
    }
    fn message_of(inner: P::Message) -> Self::Message {
        Segment { body: Body::Message(inner), confirms: 0 }
    }
    fn timer_of(inner: P::Timer) -> Self::Timer {
        ConnectionTimer::Own(inner)
    }
    fn state_in(outer: &Self::State) -> Option<&P::State> {
        Some(&outer.state)
    }
    fn timer_in(outer: &Self::Timer) -> Option<P::Timer> {
        outer.own().cloned()
    }
    fn node_in(outer: &Node<Self>) -> Option<Shared<Node<P>>> {
        let ConnectedState { state, inner, .. } = &outer.state;
        Some(inner.get(outer, (state, outer.up), ConnectionTimer::own))
    }
    fn event_in(outer: &P::Event) -> Option<&P::Event> {
        Some(outer)
    }
    fn input_in(outer: &P::Input) -> Option<&P::Input> {
        Some(outer)
    }
}
