//! Runs a protocol in a cluster with Byzantine nodes.
//!
//! A Byzantine node may send any message of its list at any time. Sending it just before delivery
//! is therefore no restriction, and it never needs to be in flight. Each such message is modelled
//! as a timer at the receiver that is always set, so it adds no state except its effect there.

use std::collections::BTreeMap;
use std::fmt::{self, Debug};

use serde::{Deserialize, Serialize};

use crate::protocol::inner_node::InnerNode;
use crate::protocol::node::dispatch;
use crate::protocol::random_inputs::RandomInputs;
use crate::protocol::runtime::Wrapper;
use crate::protocol::{
    Answered, ClientId, Connections, Delay, Embeds, Label, Node, NodeId, Nodes, Occurrence, Outbox,
    Protocol, RuntimeHooks, Saved, Shared, StateView, Steps, Summary, Terms, TimerOrder,
    TrackedOrder,
};

/// The protocol `P` in a cluster with Byzantine nodes; see
/// [`Scenario::with_byzantine`](crate::Scenario::with_byzantine).
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
#[serde(bound(serialize = "P: Saved", deserialize = "P: Saved"), deny_unknown_fields)]
#[non_exhaustive]
pub struct WithByzantine<P: Protocol> {
    /// The protocol of the honest nodes.
    pub honest: P,
    /// The Byzantine nodes, each with the messages that it may send.
    #[serde(rename = "liars")]
    pub byzantine: BTreeMap<NodeId, Vec<P::Message>>,
}

/// The state of an honest or Byzantine node. An honest node has the `Debug` output of `S`.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct ByzantineState<S> {
    is_byzantine: bool,
    /// For a Byzantine node, the initial state: the invariants of `P` need a state for every node.
    state: S,
    inner: InnerNode,
}

impl<S> ByzantineState<S> {
    /// Returns whether the node is Byzantine.
    pub fn is_byzantine(&self) -> bool {
        self.is_byzantine
    }

    /// Returns the node's state if it is honest.
    pub fn honest(&self) -> Option<&S> {
        (!self.is_byzantine).then_some(&self.state)
    }
}

/// Gives access to the fields of `S`. A Byzantine node keeps its initial state, so a predicate that
/// must skip it needs [`honest`](ByzantineState::honest).
impl<S> std::ops::Deref for ByzantineState<S> {
    type Target = S;

    fn deref(&self) -> &S {
        &self.state
    }
}

impl<S: Debug> Debug for ByzantineState<S> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.honest() {
            Some(state) => state.fmt(f),
            None => f.write_str("Liar"),
        }
    }
}

/// Returns the honest nodes and their states in order, including nodes that are down.
pub fn honest<P: Protocol>(
    nodes: &Nodes<WithByzantine<P>>,
) -> impl Iterator<Item = (NodeId, &P::State)> + Clone {
    let all = nodes.iter().enumerate();
    all.filter_map(|(index, node)| Some((NodeId::at(index), node.state.honest()?)))
}

/// A timer of an honest node, or the delivery of a Byzantine message to it.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case", deny_unknown_fields)]
pub enum TimerOrForgery<T, M> {
    /// The node's own timer. It has the `Debug` output of `T`.
    Own(T),
    /// A message from a Byzantine node.
    Lie {
        /// The sender.
        from: NodeId,
        /// The message.
        message: M,
    },
}

impl<T: Debug, M: Debug> Debug for TimerOrForgery<T, M> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            TimerOrForgery::Own(timer) => timer.fmt(f),
            TimerOrForgery::Lie { from, message } => {
                f.debug_struct("Lie").field("from", from).field("message", message).finish()
            }
        }
    }
}

/// Lets the engines identify Byzantine nodes, show their timers as messages, and silence them after
/// faults stop.
#[doc(hidden)]
pub trait ByzantineNodes<P: Protocol> {
    /// Whether `node` is Byzantine.
    fn include(&self, node: NodeId) -> bool;
    /// Returns the messages that `node` may send.
    fn messages_of(&self, node: NodeId) -> Vec<P::Message>;
    /// Returns the sender and the message if `timer` stands for a Byzantine message.
    fn forgery_in(&self, timer: &P::Timer) -> Option<(NodeId, P::Message)>;
}

impl<P: Protocol> ByzantineNodes<WithByzantine<P>> for WithByzantine<P> {
    fn include(&self, node: NodeId) -> bool {
        self.byzantine.contains_key(&node)
    }

    fn messages_of(&self, node: NodeId) -> Vec<P::Message> {
        self.byzantine.get(&node).cloned().unwrap_or_default()
    }

    fn forgery_in(
        &self,
        timer: &TimerOrForgery<P::Timer, P::Message>,
    ) -> Option<(NodeId, P::Message)> {
        match timer {
            TimerOrForgery::Own(_) => None,
            TimerOrForgery::Lie { from, message } => Some((*from, message.clone())),
        }
    }
}

impl<P: Protocol> WithByzantine<P> {
    /// Runs a handler of an honest node. Its messages to Byzantine nodes are discarded, because
    /// their behaviour does not depend on what they receive.
    fn run_honest<T>(
        &self,
        out: &mut Outbox<Self>,
        handler: impl FnOnce(&mut Outbox<P>) -> T,
    ) -> T {
        let result = out.embed_with(out.cluster(), handler, |out, event| out.emit(event));
        out.sends.retain(|(to, _)| !self.include(*to));
        result
    }

    fn handle(
        &self,
        node: &mut ByzantineState<P::State>,
        occurrence: Occurrence<P>,
        out: &mut Outbox<Self>,
    ) {
        node.inner.clear();
        self.run_honest(out, |out| dispatch(&self.honest, &mut node.state, occurrence, out));
    }

    /// Enables every Byzantine message at a starting node. Shrinking may have removed some senders.
    fn enable_forgeries(&self, out: &mut Outbox<Self>) {
        for (&from, messages) in self.byzantine.range(..NodeId::at(out.cluster())) {
            for message in messages {
                out.set_timer(TimerOrForgery::Lie { from, message: message.clone() }, Delay::ANY);
            }
        }
    }
}

#[warn(clippy::missing_trait_methods, reason = "a wrapper must forward every method")]
impl<P: Protocol> Protocol for WithByzantine<P> {
    type State = ByzantineState<P::State>;
    type Message = P::Message;
    type Timer = TimerOrForgery<P::Timer, P::Message>;
    type Input = P::Input;
    type Event = P::Event;

    fn start(&self, out: &mut Outbox<Self>) -> Self::State {
        let me = out.me();
        let clock = out.clock();
        let init = |out: &mut Outbox<P>| Node::init(&self.honest, me, clock, out).state;
        if self.include(me) {
            return ByzantineState {
                is_byzantine: true,
                inner: InnerNode::new(),
                state: init(&mut Outbox::new(out.cluster())),
            };
        }
        let state = self.run_honest(out, init);
        self.enable_forgeries(out);
        ByzantineState { is_byzantine: false, state, inner: InnerNode::new() }
    }

    fn on_message(
        &self,
        node: &mut Self::State,
        from: NodeId,
        message: P::Message,
        out: &mut Outbox<Self>,
    ) {
        self.handle(node, Occurrence::Message { from, message }, out);
    }

    fn on_timeout(&self, node: &mut Self::State, timer: Self::Timer, out: &mut Outbox<Self>) {
        match timer {
            TimerOrForgery::Own(timer) => self.handle(node, Occurrence::Timeout(timer), out),
            TimerOrForgery::Lie { from, message } => {
                out.set_timer(TimerOrForgery::Lie { from, message: message.clone() }, Delay::ANY);
                // A deferred message can be dropped, because it can be sent again later.
                if !self.defers(out.me(), node, from, &message) {
                    self.handle(node, Occurrence::Message { from, message }, out);
                }
            }
        }
    }

    fn on_input(&self, node: &mut Self::State, input: P::Input, out: &mut Outbox<Self>) {
        self.handle(node, Occurrence::Input(input), out);
    }

    fn on_disconnect(&self, _: &mut Self::State, _: NodeId, _: &mut Outbox<Self>) {
        unreachable!("a cluster with Byzantine nodes has no connections")
    }

    fn restart(&self, crashed: &Self::State, out: &mut Outbox<Self>) -> Self::State {
        let mut node = crashed.clone();
        if !node.is_byzantine {
            self.handle(&mut node, Occurrence::Restart, out);
            self.enable_forgeries(out);
        }
        node
    }

    fn accepts(&self, me: NodeId, node: &Self::State, input: &P::Input) -> bool {
        node.honest().is_some_and(|state| self.honest.accepts(me, state, input))
    }

    fn defers(&self, me: NodeId, node: &Self::State, from: NodeId, message: &P::Message) -> bool {
        self.honest.defers(me, &node.state, from, message)
    }

    fn ignores(&self, me: NodeId, node: &Self::State, from: NodeId, message: &P::Message) -> bool {
        self.honest.ignores(me, &node.state, from, message)
    }

    fn terms_in_state(&self, node: &mut Self::State, terms: &mut Terms<'_>) {
        // A Byzantine node stays in its first term, which must not prevent shifting the others.
        if !node.is_byzantine {
            node.inner.clear();
            self.honest.terms_in_state(&mut node.state, terms);
        }
    }

    fn terms_in_message(&self, message: &mut P::Message, terms: &mut Terms<'_>) {
        self.honest.terms_in_message(message, terms);
    }

    fn describe_state(&self, node: &Self::State, view: &mut StateView) {
        if let Some(state) = node.honest() {
            self.honest.describe_state(state, view);
        }
    }

    fn describe_message(&self, message: &Self::Message) -> Option<Label> {
        self.honest.describe_message(message)
    }

    fn describe_input(&self, input: &Self::Input) -> Option<Label> {
        self.honest.describe_input(input)
    }

    fn describe_event(&self, event: &Self::Event) -> Option<Label> {
        self.honest.describe_event(event)
    }

    fn visualize(&self, node: &Self::State, view: &mut StateView) {
        if let Some(state) = node.honest() {
            self.honest.visualize(state, view);
        }
    }

    fn summarize(&self, node: &Self::State, summary: &mut Summary) {
        if let Some(state) = node.honest() {
            self.honest.summarize(state, summary);
        }
    }

    fn action(&self, timer: &Self::Timer) -> Option<String> {
        self.honest.action(&Self::timer_in(timer)?)
    }

    fn action_at(&self, node: &Self::State, timer: &Self::Timer) -> Option<String> {
        self.honest.action_at(&node.state, &Self::timer_in(timer)?)
    }

    fn is_work(&self, timer: &Self::Timer) -> bool {
        Self::timer_in(timer).is_some_and(|timer| self.honest.is_work(&timer))
    }

    fn leaves_out(&self) -> Option<String> {
        self.honest.leaves_out()
    }

    fn random_inputs(&self) -> Option<RandomInputs<P::Input>> {
        self.honest.random_inputs()
    }

    fn awaited_answers(&self) -> Option<Answered<Self>> {
        self.honest.awaited_answers()
    }

    fn client_name(&self, client: ClientId) -> Option<&'static str> {
        self.honest.client_name(client)
    }

    fn assumes(&self) -> Option<String> {
        self.honest.assumes()
    }

    fn runtime(&self) -> &dyn RuntimeHooks<Self> {
        self
    }

    fn byzantine_nodes(&self) -> Option<&dyn ByzantineNodes<Self>> {
        (!self.byzantine.is_empty()).then_some(self)
    }

    fn connections(&self) -> Option<&dyn Connections<Self>> {
        None
    }

    /// The search for transition systems would bypass the Byzantine nodes.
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

impl<P: Protocol> Wrapper for WithByzantine<P> {
    type Inner = P;
    type Outer = Self;

    fn wrapped(&self) -> &P {
        &self.honest
    }

    fn rewrap(&self, honest: P) -> Self {
        WithByzantine { honest, byzantine: self.byzantine.clone() }
    }

    fn with_forgeries_of(&self, saved: &Self) -> Option<Self> {
        Some(WithByzantine { honest: self.honest.clone(), byzantine: saved.byzantine.clone() })
    }

    fn crash(&self, node: &mut ByzantineState<P::State>, out: &mut Outbox<Self>) {
        self.handle(node, Occurrence::Crash, out);
    }
}

/// The invariants and goals of `P` see a Byzantine node as one that has always been down.
impl<P: Protocol> Embeds<P> for WithByzantine<P> {
    fn inner(&self) -> &P {
        &self.honest
    }
    fn message_of(inner: P::Message) -> P::Message {
        inner
    }
    fn timer_of(inner: P::Timer) -> Self::Timer {
        TimerOrForgery::Own(inner)
    }
    fn state_in(outer: &Self::State) -> Option<&P::State> {
        outer.honest()
    }
    fn timer_in(outer: &Self::Timer) -> Option<P::Timer> {
        match outer {
            TimerOrForgery::Own(timer) => Some(timer.clone()),
            TimerOrForgery::Lie { .. } => None,
        }
    }
    fn event_in(outer: &P::Event) -> Option<&P::Event> {
        Some(outer)
    }
    fn input_in(outer: &P::Input) -> Option<&P::Input> {
        Some(outer)
    }
    fn node_in(outer: &Node<Self>) -> Option<Shared<Node<P>>> {
        let ByzantineState { is_byzantine, state, inner } = &outer.state;
        Some(inner.get(outer, (state, outer.up && !is_byzantine), |timer| match timer {
            TimerOrForgery::Own(timer) => Some(timer),
            TimerOrForgery::Lie { .. } => None,
        }))
    }
}
