//! The [`Protocol`] trait, and the [`Outbox`] through which handlers act.
//!
//! - `node`: a node's state and timers; the only module that calls handlers.
//! - `raw`: a node without an engine, for unit tests.
//! - `choices`, `time`, `disk`: nondeterminism, virtual time and storage.
//! - `mailbox`, `cluster`: the messages in flight and the global state.
//! - `step`: the steps of a trace.
//! - `byzantine`: Byzantine nodes.
//! - `runtime`: hooks for async services and processes.
//! - `transitions`: plain transition systems as protocols.
//! - `adapters`: wrappers for the types of other crates.

pub(crate) mod adapters;
pub(crate) mod byzantine;
pub(crate) mod choices;
pub(crate) mod cluster;
pub(crate) mod disk;
pub(crate) mod mailbox;
pub(crate) mod node;
pub(crate) mod raw;
pub(crate) mod runtime;
pub(crate) mod shared;
pub(crate) mod step;
pub(crate) mod time;
pub(crate) mod transitions;

use std::any::Any;
use std::fmt::{self, Debug};
use std::hash::Hash;

use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use crate::protocol::byzantine::ByzantineNodes;
use crate::protocol::choices::Chooser;
pub use crate::protocol::choices::{Choice, Choices};
use crate::protocol::cluster::{ConstraintPredicate, Rules};
use crate::protocol::disk::{Disk, LostWrites};
use crate::protocol::node::Node;
use crate::protocol::runtime::{NoRuntime, RuntimeHooks};
use crate::protocol::shared::Shared;
use crate::protocol::time::{Delay, Span};
use crate::protocol::transitions::Steps;

/// The traits that every type of a protocol needs. It is implemented for all types that have them;
/// [`#[data]`](crate::data) derives them.
pub trait Data: Clone + Eq + Ord + Hash + Debug + Send + Sync + 'static {}

impl<T: Clone + Eq + Ord + Hash + Debug + Send + Sync + 'static> Data for T {}

/// The id of a node, printed as `n0`, `n1`, …
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Default)]
pub struct NodeId(pub u8);

impl NodeId {
    /// Returns the node's index in the cluster, from 0.
    pub fn index(self) -> usize {
        usize::from(self.0)
    }

    /// Returns the id of the node at `index`.
    ///
    /// # Panics
    /// If `index` is above 255.
    #[inline]
    pub fn at(index: usize) -> NodeId {
        NodeId(u8::try_from(index).expect("a cluster has at most 256 nodes"))
    }

    /// Parses an id in exactly its printed form.
    pub(crate) fn parse_exact(word: &str) -> Option<NodeId> {
        let node = NodeId(word.strip_prefix('n')?.parse().ok()?);
        (node.to_string() == word).then_some(node)
    }

    /// Replaces the node ids in `text` with names. An id inside a compound, such as `1.n3`, is
    /// kept.
    pub(crate) fn replace_ids(text: &str, name_of: &dyn Fn(NodeId) -> String) -> String {
        let is_word_char = |ch: char| ch.is_alphanumeric() || ch == '_';
        let joins = |separator: Option<char>| matches!(separator, Some('.' | ':'));
        let (mut renamed, mut rest) = (String::new(), text);
        while !rest.is_empty() {
            let (word, after) =
                rest.split_at(rest.find(|it| !is_word_char(it)).unwrap_or(rest.len()));
            let mut next = after.chars();
            let is_part = joins(renamed.chars().last())
                || joins(next.next()) && next.next().is_some_and(is_word_char);
            let node = NodeId::parse_exact(word).filter(|_| !is_part);
            // A transition system has no nodes to name.
            let name = node.map(name_of).filter(|name| !name.is_empty());
            renamed += name.as_deref().unwrap_or(word);
            let gap = after.find(is_word_char).unwrap_or(after.len());
            renamed += &after[..gap];
            rest = &after[gap..];
        }
        renamed
    }
}

/// The id of a client or operator that sends inputs to nodes, printed as `c0`, `c1`, …
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Default)]
pub struct ClientId(pub u8);

/// Implements printing, parsing and serde for an id with a one-letter prefix.
macro_rules! written_as {
    ($id:ident, $letter:literal, $what:literal) => {
        impl fmt::Display for $id {
            fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                write!(f, concat!($letter, "{}"), self.0)
            }
        }

        impl Debug for $id {
            fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                fmt::Display::fmt(self, f)
            }
        }

        impl std::str::FromStr for $id {
            type Err = String;
            fn from_str(text: &str) -> Result<Self, String> {
                text.strip_prefix($letter)
                    .and_then(|number| number.parse().ok())
                    .map($id)
                    .ok_or_else(|| format!(concat!("`{}` is not a ", $what), text))
            }
        }

        impl Serialize for $id {
            fn serialize<S: serde::Serializer>(&self, to: S) -> Result<S::Ok, S::Error> {
                to.collect_str(self)
            }
        }

        impl<'de> Deserialize<'de> for $id {
            fn deserialize<D: serde::Deserializer<'de>>(from: D) -> Result<Self, D::Error> {
                let text = String::deserialize(from)?;
                text.parse().map_err(serde::de::Error::custom)
            }
        }
    };
}

written_as!(NodeId, "n", "node: write n0, n1, n2 and so on");
written_as!(ClientId, "c", "client: write c0, c1, c2 and so on");

/// The code of one node, as a deterministic state machine.
///
/// The value that implements this trait is the configuration, which all nodes share. Each handler
/// updates the node's [`State`](Protocol::State) and acts through the [`Outbox`]. The [crate
/// documentation](crate) has an example.
///
/// Only [`start`](Protocol::start) and [`on_message`](Protocol::on_message) are required. Add
/// [`on_timeout`](Protocol::on_timeout) for timers, [`on_input`](Protocol::on_input) for client
/// requests, and [`restart`](Protocol::restart) for durable state. Use [`Nothing`] for an
/// associated type that the protocol does not need.
///
/// Handlers must be pure. They may depend only on their arguments, [`Outbox::now`] and
/// [`Outbox::choose`]. Do not use real clocks, randomness, I/O, floats, global state, or
/// collections with an unstable order such as `HashMap`.
///
/// To unit-test handlers, use a [`RawNode`](crate::RawNode).
#[doc(alias = "Actor")]
pub trait Protocol: Data {
    /// The state of one node.
    type State: Data;
    /// The messages that nodes send to each other.
    type Message: Data;
    /// The names of timers. A node has at most one pending timer of each name.
    type Timer: Data;
    /// The requests that clients send to a node.
    type Input: Data;
    /// The outputs of a node, such as a response or "elected". Monitors and goals see them; other
    /// nodes do not.
    type Event: Data;

    /// Returns the initial state of node `out.me()`. Call [`Outbox::choose`] for several possible
    /// initial states.
    #[doc(alias = "on_start")]
    fn start(&self, out: &mut Outbox<Self>) -> Self::State;

    /// Handles a message from node `from`.
    #[doc(alias = "on_msg")]
    fn on_message(
        &self,
        state: &mut Self::State,
        from: NodeId,
        message: Self::Message,
        out: &mut Outbox<Self>,
    );

    /// Handles a timer that has fired. The timer is no longer set. The default panics.
    fn on_timeout(&self, state: &mut Self::State, timer: Self::Timer, out: &mut Outbox<Self>) {
        let _ = state;
        no_handler::<Self>(
            &format!("the timer {timer:?} fired at {}", out.me),
            "fn on_timeout(&self, state: &mut Self::State, timer: Self::Timer, out: &mut Outbox<Self>)",
        )
    }

    /// Handles an input from a client. The default panics.
    fn on_input(&self, state: &mut Self::State, input: Self::Input, out: &mut Outbox<Self>) {
        let _ = state;
        no_handler::<Self>(
            &format!("the input {input:?} was asked of {}", out.me),
            "fn on_input(&self, state: &mut Self::State, input: Self::Input, out: &mut Outbox<Self>)",
        )
    }

    /// Returns whether the node can take `input` now. Clients send only inputs that are accepted.
    /// By default all are.
    ///
    /// For example, a node that awaits a response may refuse a second request.
    fn accepts(&self, me: NodeId, state: &Self::State, input: &Self::Input) -> bool {
        let _ = (me, state, input);
        true
    }

    /// Returns whether `message` has to wait until the node's state changes, for example because a
    /// server is busy. By default no message waits.
    ///
    /// A deferred message can be lost like any other. On FIFO links, later messages from the same
    /// sender also wait. In simulation, a crash loses the messages that the node has deferred.
    ///
    /// A state in which running nodes defer every deliverable message is quiescent, so
    /// [`Invariant::quiescent`](crate::Invariant::quiescent) finds nodes that wait for each other
    /// forever.
    fn defers(
        &self,
        me: NodeId,
        state: &Self::State,
        from: NodeId,
        message: &Self::Message,
    ) -> bool {
        let _ = (me, state, from, message);
        false
    }

    /// Returns whether `message` is obsolete: it can have no effect on this node now **or in any
    /// later state**, like a vote from an old term. The default is `false`, which is always safe.
    ///
    /// This is an optimisation, not a filter. Exploration discards obsolete messages, which can
    /// make the state space much smaller.
    ///
    /// Exploration also verifies the claim. In every state that it reaches, delivering the message
    /// must do nothing, and the message must stay obsolete after every step of the node, including
    /// crashes and restarts. This applies to every such pair of state and message, even if they
    /// never occur together.
    #[doc(alias("obsolete", "is_obsolete"))]
    fn ignores(
        &self,
        me: NodeId,
        state: &Self::State,
        from: NodeId,
        message: &Self::Message,
    ) -> bool {
        let _ = (me, state, from, message);
        false
    }

    /// Visits the terms in a state: ever-growing numbers, such as ballots, that nodes only compare
    /// and increment.
    ///
    /// The check of [`Invariant::recovers`](crate::Invariant::recovers) merges states that differ
    /// only by a shift of their terms. That lets it detect a livelock in which terms keep growing.
    /// It verifies the claim by calling each handler again with higher terms; the result must be
    /// the same apart from the shift.
    ///
    /// Term 0 is never shifted, because it may mean "none". If a handler increments 0, states that
    /// still have a current term of 0 are not merged with others. No states are merged if a node
    /// can start again at a low term after that.
    fn terms_in_state(&self, state: &mut Self::State, terms: &mut Terms<'_>) {
        let _ = (state, terms);
    }

    /// Visits the terms in a message; see [`terms_in_state`](Protocol::terms_in_state).
    fn terms_in_message(&self, message: &mut Self::Message, terms: &mut Terms<'_>) {
        let _ = (message, terms);
    }

    /// Selects the fields of a state that logs and generated tests of a real system refer to:
    /// `summary.field("last_index", state.log.len())`. See [`conformance`](crate::conformance).
    ///
    /// By default they use the `Debug` output of the whole state. A state that grows without bound
    /// needs a summary, or long logs are slow to check.
    fn summarize(&self, state: &Self::State, summary: &mut Summary) {
        let _ = (state, summary);
    }

    /// Returns the state after a restart, given the state at the crash. This method defines what is
    /// durable.
    ///
    /// By default nothing is durable: it calls [`start`](Protocol::start). A crash cancels all
    /// timers, so set them again here.
    fn restart(&self, crashed: &Self::State, out: &mut Outbox<Self>) -> Self::State {
        let _ = crashed;
        self.start(out)
    }

    /// Returns a name for the step in which `timer` fires, such as `fill the big jug`, if timers
    /// stand for actions. Traces then show the action instead of a timeout.
    fn action(&self, timer: &Self::Timer) -> Option<String> {
        let _ = timer;
        None
    }

    /// Like [`action`](Protocol::action), with access to the node's state.
    fn action_at(&self, state: &Self::State, timer: &Self::Timer) -> Option<String> {
        let _ = state;
        self.action(timer)
    }

    /// Returns whether `timer` continues work that its node has begun, as opposed to a timeout.
    ///
    /// [`Scenario::timer`](crate::Scenario::timer) does not count such a timer,
    /// [`Scenario::timers_wait_for`](crate::Scenario::timers_wait_for) does not hold it back, and
    /// [`Invariant::quiescent`](crate::Invariant::quiescent) is not checked while one is set.
    fn is_work(&self, timer: &Self::Timer) -> bool {
        let _ = timer;
        false
    }

    /// Describes what exploration of this protocol omits. It is printed with the verdict.
    fn leaves_out(&self) -> Option<String> {
        None
    }

    /// Returns what every verdict on the protocol assumes, also that of a simulation. It is printed
    /// after the word "assuming".
    fn assumes(&self) -> Option<String> {
        None
    }

    /// Returns the hooks of a protocol that stands for a real program.
    #[doc(hidden)]
    fn runtime(&self) -> &dyn RuntimeHooks<Self> {
        &NoRuntime
    }

    /// Returns the protocol as a transition system, if it is one.
    #[doc(hidden)]
    fn as_transitions(&self) -> Option<&dyn Steps<Self>> {
        None
    }

    /// Returns the Byzantine nodes, if there are any.
    #[doc(hidden)]
    fn byzantine_nodes(&self) -> Option<&dyn ByzantineNodes<Self>> {
        None
    }

    /// Returns the scenario's functions if this is the engines' type-erased protocol.
    #[doc(hidden)]
    fn rules(&self) -> Option<&dyn Rules<Self>> {
        None
    }
}

/// The fields of a state that logs and generated tests refer to; see [`Protocol::summarize`].
#[derive(Debug, Default)]
pub struct Summary(pub(crate) serde_json::Map<String, serde_json::Value>);

impl Summary {
    /// Adds a field.
    ///
    /// # Panics
    /// If `value` cannot be serialized as JSON.
    pub fn field(&mut self, name: &str, value: impl Serialize) {
        let value = serde_json::to_value(value).expect("a value that can be written as JSON");
        self.0.insert(name.to_string(), value);
    }
}

/// A visitor that reads and may shift the terms of a protocol; see [`Protocol::terms_in_state`].
pub struct Terms<'a>(pub(crate) &'a mut dyn FnMut(TermKind, u64) -> u64);

/// Whether nodes may still increment a term.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum TermKind {
    Current,
    Recorded,
}

impl Terms<'_> {
    /// Visits a term that nodes may increment: `terms.current(&mut state.term)`.
    ///
    /// # Panics
    /// If the shifted term does not fit into `T`.
    pub fn current<T: Copy + Into<u64> + TryFrom<u64>>(&mut self, term: &mut T) {
        self.visit(TermKind::Current, term);
    }

    /// Visits a term that is only stored, such as that of a log entry. No node increments it, so
    /// its distance from the current term does not matter.
    ///
    /// # Panics
    /// If the shifted term does not fit into `T`.
    pub fn recorded<T: Copy + Into<u64> + TryFrom<u64>>(&mut self, term: &mut T) {
        self.visit(TermKind::Recorded, term);
    }

    fn visit<T: Copy + Into<u64> + TryFrom<u64>>(&mut self, kind: TermKind, term: &mut T) {
        let shifted = (self.0)(kind, (*term).into());
        *term = T::try_from(shifted).ok().expect("a term that fits its type");
    }
}

impl Debug for Terms<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Terms")
    }
}

/// Panics because a handler that is needed was not implemented.
fn no_handler<P>(trigger: &str, handler: &str) -> ! {
    let protocol = std::any::type_name::<P>();
    panic!("{trigger}, which has no handler: write `{handler}` in `impl Protocol for {protocol}`")
}

/// A protocol that runs another protocol, `Q`, inside its handlers, on the first nodes of its
/// cluster.
///
/// [`Outbox::embed`] calls the inner handlers, and
/// [`Invariant::seen_through`](crate::Invariant::seen_through) reuses the invariants of `Q`.
///
/// Call inner handlers only for the inner protocol's own messages, timers and inputs, and change
/// its state only through them. It then behaves as it would on its own.
#[doc(alias = "composition")]
pub trait Embeds<Q: Protocol>: Protocol {
    /// Returns the configuration of the inner protocol.
    fn inner(&self) -> &Q;
    /// Wraps an inner message.
    fn message_of(inner: Q::Message) -> Self::Message;
    /// Wraps an inner timer.
    fn timer_of(inner: Q::Timer) -> Self::Timer;
    /// Returns the inner state of a node. The first nodes must have one, and no others.
    fn state_in(outer: &Self::State) -> Option<&Q::State>;
    /// Unwraps an inner timer.
    fn timer_in(outer: &Self::Timer) -> Option<Q::Timer>;
    /// Unwraps an inner event. [`Outbox::embed`] returns inner events to the outer handler; inner
    /// monitors see only those that it emits again.
    fn event_in(outer: &Self::Event) -> Option<&Q::Event>;
    /// Unwraps an inner input.
    fn input_in(outer: &Self::Input) -> Option<&Q::Input> {
        let _ = outer;
        None
    }
    /// Returns the inner node, if there is one.
    #[doc(hidden)]
    fn node_in(outer: &Node<Self>) -> Option<Shared<Node<Q>>> {
        let state = Self::state_in(&outer.state)?.clone();
        let timers = outer.timers.iter();
        let mut timers: Vec<_> =
            timers.filter_map(|(timer, delay)| Some((Self::timer_in(timer)?, *delay))).collect();
        timers.sort_unstable();
        Some(Shared::new(Node { state, timers, up: outer.up, clock: outer.clock }))
    }
}

/// A protocol whose configuration, messages, timers and inputs can be saved in a counterexample
/// file. It is implemented automatically if those types have `#[data(Saved)]`, or serde's traits.
pub trait Saved:
    Protocol<
        Message: Serialize + DeserializeOwned,
        Timer: Serialize + DeserializeOwned,
        Input: Serialize + DeserializeOwned,
    > + Serialize
    + DeserializeOwned
{
}

impl<P> Saved for P where
    P: Protocol<
            Message: Serialize + DeserializeOwned,
            Timer: Serialize + DeserializeOwned,
            Input: Serialize + DeserializeOwned,
        > + Serialize
        + DeserializeOwned
{
}

/// An empty type, for a protocol that has no messages, timers, inputs or events.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub enum Nothing {}

/// A handler's interface to its environment: it sends messages, sets timers, emits events and makes
/// choices.
///
/// Messages, timers and events take effect when the handler returns.
#[doc(alias("Out", "Context"))]
#[derive(Debug)]
pub struct Outbox<P: Protocol> {
    me: NodeId,
    nodes: u8,
    pub(crate) choices: Choices,
    pub(crate) sends: Vec<(NodeId, P::Message)>,
    pub(crate) timers: Vec<(P::Timer, Option<Delay>)>,
    pub(crate) events: Vec<P::Event>,
    pub(crate) marks: Vec<&'static str>,
    /// Whether the last crash killed only the process, so that unsynced writes survive. Scripted
    /// choices override this.
    pub(crate) keeps_unsynced: bool,
    /// Whether nodes record their timer delays. If not, they store [`Delay::ANY`].
    pub(crate) keeps_delays: bool,
    /// The writes that the last crash lost.
    pub(crate) lost: LostWrites,
    /// The scenario's state constraint. Only a transition system reads it.
    pub(crate) constraint: Option<ConstraintPredicate<P>>,
    /// Whether a transition system may keep its initial states here, because the outbox starts no
    /// other.
    pub(crate) keeps_initial_states: bool,
    pub(crate) initial_states: Option<Vec<P::State>>,
    /// The outbox of an inner protocol, kept for reuse.
    inner: Option<Box<dyn Any + Send + Sync>>,
}

impl<P: Protocol> Outbox<P> {
    /// Creates an empty outbox for a cluster of `nodes`. Engines reuse it for all handler calls.
    pub(crate) fn new(nodes: usize) -> Outbox<P> {
        Outbox {
            me: NodeId(0),
            nodes: u8::try_from(nodes).expect("a cluster has at most 255 nodes"),
            choices: Choices::default(),
            sends: Vec::new(),
            timers: Vec::new(),
            events: Vec::new(),
            marks: Vec::new(),
            keeps_unsynced: false,
            keeps_delays: true,
            lost: LostWrites::default(),
            constraint: None,
            keeps_initial_states: false,
            initial_states: None,
            inner: None,
        }
    }

    /// Resets the outbox for a handler call at node `me`.
    #[inline]
    pub(crate) fn reset(&mut self, me: NodeId, clock: Option<u64>) {
        self.me = me;
        self.choices.reset(clock);
        self.sends.clear();
        self.timers.clear();
        self.events.clear();
        self.marks.clear();
        self.lost = LostWrites::default();
    }

    /// Returns the id of this node.
    pub fn me(&self) -> NodeId {
        self.me
    }

    /// Returns this node's clock, if any, without recording that it was read.
    pub(crate) fn clock(&self) -> Option<u64> {
        self.choices.clock
    }

    /// Returns the number of nodes in the cluster.
    pub fn cluster(&self) -> usize {
        usize::from(self.nodes)
    }

    /// Returns all nodes in order, including this one.
    pub fn nodes(&self) -> impl Iterator<Item = NodeId> + use<P> {
        (0..self.nodes).map(NodeId)
    }

    /// Returns all other nodes in order.
    pub fn peers(&self) -> impl Iterator<Item = NodeId> + use<P> {
        let me = self.me;
        self.nodes().filter(move |&node| node != me)
    }

    /// Sends a message. A node may send to itself.
    ///
    /// # Panics
    /// If `to` is not in the cluster.
    #[inline]
    pub fn send(&mut self, to: NodeId, message: P::Message) {
        assert!(
            to.0 < self.nodes,
            "{} sent {message:?} to {to}, but the cluster ends at n{}",
            self.me,
            self.nodes - 1
        );
        self.sends.push((to, message));
    }

    /// Sends the message to every other node.
    pub fn broadcast(&mut self, message: P::Message) {
        for peer in self.peers() {
            self.sends.push((peer, message.clone()));
        }
    }

    /// Sets or resets a timer: `out.set_timer(Timer::Election, 150.ms()..300.ms())`.
    ///
    /// Simulation picks a random delay from the range. Exploration ignores the delay and lets the
    /// timer fire at any moment.
    #[inline]
    pub fn set_timer(&mut self, timer: P::Timer, delay: impl Into<Delay>) {
        self.timers.push((timer, Some(delay.into())));
    }

    /// Cancels a timer. Does nothing if it is not set.
    pub fn cancel_timer(&mut self, timer: P::Timer) {
        self.timers.push((timer, None));
    }

    /// Emits an event for monitors and goals. Emit only when something has changed, because
    /// needless events add states.
    pub fn emit(&mut self, event: P::Event) {
        self.events.push(event);
    }

    /// Returns this node's local clock, in ticks. Safety may depend on clocks, but never on timer
    /// delays.
    ///
    /// # Panics
    /// If the scenario gives this node no [clock](crate::Scenario::clocks()). A clock that never
    /// advances would hide bugs.
    pub fn now(&mut self) -> u64 {
        self.choices.read_clock = true;
        self.choices.clock.unwrap_or_else(|| {
            panic!("{} read its clock, but the scenario gives it none (Scenario::clocks)", self.me)
        })
    }

    /// Makes a nondeterministic choice in `0..n`. Exploration tries every value; simulation picks
    /// one at random.
    ///
    /// In [`Protocol::start`], this creates several initial states. A trace then begins with an
    /// [`Act::Wiped`](crate::Act::Wiped) step for each node that made a choice. Exploration and
    /// shrinking start from every combination: ten alternatives at each of three nodes give a
    /// thousand initial states.
    ///
    /// # Panics
    /// If `n` is 0.
    #[doc(alias("choose_random", "nondeterminism"))]
    pub fn choose(&mut self, n: u32) -> u32 {
        assert!(n > 0, "{} asked to choose among no alternatives", self.me);
        self.choices.choose(n)
    }

    /// Like [`choose`](Outbox::choose), but **exploration tries only 0**. Use it for choices with
    /// too many alternatives, such as a random number, or too many occurrences, such as which task
    /// runs next.
    ///
    /// # Panics
    /// If `n` is 0.
    pub fn sample(&mut self, n: u32) -> u32 {
        self.choices.sample(n)
    }

    /// Returns the time since the system started. `known` is the node's own lower bound, such as
    /// the sum of its consecutive timer delays.
    ///
    /// Simulation returns the virtual time and records it in the trace. Exploration has no time,
    /// and returns `known`.
    pub fn time(&mut self, known: Span) -> Span {
        self.choices.time(known)
    }

    /// Returns this handler's choices, for code that cannot borrow the outbox. Take them out, and
    /// put them back before the handler returns.
    pub fn choices(&mut self) -> &mut Choices {
        &mut self.choices
    }

    /// Chooses one of the values; see [`choose`](Outbox::choose).
    ///
    /// # Panics
    /// If `values` is empty.
    pub fn pick<T: Clone>(&mut self, values: &[T]) -> T {
        let n = u32::try_from(values.len()).expect("more alternatives than fit in 32 bits");
        values[self.choose(n) as usize].clone()
    }

    /// Appends a record to `disk`. It is not durable until it is synced.
    pub fn persist<R: Data>(&mut self, disk: &mut Disk<R>, record: R) {
        disk.write(record);
    }

    /// Makes all records of `disk` durable, before any message or event of this handler takes
    /// effect.
    pub fn sync<R: Data>(&mut self, disk: &mut Disk<R>) {
        disk.sync_to(disk.len());
    }

    /// Makes the first `records` records durable.
    ///
    /// To model a slow sync, note [`Disk::len`] when it starts, set a timer, and call this when the
    /// timer fires.
    pub fn sync_to<R: Data>(&mut self, disk: &mut Disk<R>, records: usize) {
        disk.sync_to(records);
    }

    /// Returns what a crash left of a disk; call it in [`Protocol::restart`]. If some records were
    /// unsynced, this makes a [choice](Outbox::choose).
    pub fn recover<R: Data>(&mut self, crashed: &Disk<R>) -> Disk<R> {
        let outcomes = crashed.crash_outcomes();
        let outcome = match &self.choices.chooser {
            _ if outcomes == 1 => 0,
            Chooser::Random(_) if self.keeps_unsynced => {
                self.choices.recorded.push(Choice { taken: 0, of: outcomes });
                0
            }
            Chooser::Random(_) | Chooser::Script(_) => self.choose(outcomes),
        };
        let (disk, lost) = crashed.clone().after_crash(outcome);
        self.lost.records += lost.records;
        self.lost.torn += lost.torn;
        disk
    }

    /// Records that a line of code ran, for reports. It has no other effect.
    ///
    /// Deliberate bugs mark where they deviate from the correct code, so that a report can
    /// distinguish "never reached" from "reached, but never observed".
    pub fn mark(&mut self, line: &'static str) {
        self.marks.push(line);
    }

    /// Returns whether `bug` is the `enabled` one, and if so [marks](Self::mark) it by its `name`.
    ///
    /// Call it only where the bug changes the behavior, as the last operand of a condition:
    /// `is_free || out.triggers(self.bug, Bug::DoubleVote, Bug::name)`.
    pub fn triggers<B: PartialEq>(
        &mut self,
        enabled: Option<B>,
        bug: B,
        name: impl FnOnce(B) -> &'static str,
    ) -> bool {
        let is_enabled = enabled.as_ref() == Some(&bug);
        if is_enabled {
            self.mark(name(bug));
        }
        is_enabled
    }

    /// Runs a handler of an [embedded](Embeds) protocol, whose cluster is the first `nodes` nodes.
    ///
    /// Its messages and timers are wrapped and added to this outbox. Choices, the clock and marks
    /// are shared. Its events are returned in order, for this handler to act on or to emit again.
    ///
    /// # Panics
    /// If this node is not among the first `nodes`.
    pub fn embed<Q: Protocol, T>(
        &mut self,
        nodes: usize,
        handler: impl FnOnce(&mut Outbox<Q>) -> T,
    ) -> (T, Vec<Q::Event>)
    where
        P: Embeds<Q>,
    {
        let mut events = Vec::new();
        let result = self.embed_with(nodes, handler, |_, event| events.push(event));
        (result, events)
    }

    /// Like [`embed`](Outbox::embed), but passes each inner event to `on_event`, after the inner
    /// messages and timers have been added.
    pub(crate) fn embed_with<Q: Protocol, T>(
        &mut self,
        nodes: usize,
        handler: impl FnOnce(&mut Outbox<Q>) -> T,
        mut on_event: impl FnMut(&mut Self, Q::Event),
    ) -> T
    where
        P: Embeds<Q>,
    {
        assert!(
            nodes <= self.cluster(),
            "an inner cluster of {nodes} nodes is more than there are"
        );
        assert!(self.me.index() < nodes, "{} is not in an inner cluster of {nodes}", self.me);
        let mut guard = InnerOutbox::enter(self, nodes);
        let result = guard.run(handler);
        let mut inner = guard.leave();
        for (to, message) in inner.sends.drain(..) {
            self.sends.push((to, P::message_of(message)));
        }
        for (timer, delay) in inner.timers.drain(..) {
            self.timers.push((P::timer_of(timer), delay));
        }
        for event in inner.events.drain(..) {
            on_event(self, event);
        }
        self.inner = Some(inner);
        result
    }
}

/// An inner outbox in use. The shared parts return to the outer one when the inner handler ends,
/// even if it panics.
struct InnerOutbox<'a, P: Protocol, Q: Protocol> {
    outer: &'a mut Outbox<P>,
    /// `None` after `leave`.
    inner: Option<Box<Outbox<Q>>>,
}

impl<'a, P: Protocol, Q: Protocol> InnerOutbox<'a, P, Q> {
    fn enter(outer: &'a mut Outbox<P>, nodes: usize) -> Self {
        let cached = outer.inner.take().and_then(|inner| inner.downcast::<Outbox<Q>>().ok());
        let cached = cached.filter(|inner| inner.cluster() == nodes);
        let mut inner = cached.unwrap_or_else(|| Box::new(Outbox::new(nodes)));
        inner.reset(outer.me, outer.choices.clock);
        inner.keeps_unsynced = outer.keeps_unsynced;
        inner.keeps_delays = outer.keeps_delays;
        inner.keeps_initial_states = outer.keeps_initial_states;
        swap_shared(outer, &mut inner);
        InnerOutbox { outer, inner: Some(inner) }
    }

    /// Runs the inner handler.
    fn run<T>(&mut self, handler: impl FnOnce(&mut Outbox<Q>) -> T) -> T {
        handler(self.inner.as_mut().expect("it has not left"))
    }

    /// Gives back the shared parts, and returns the inner outbox.
    fn leave(mut self) -> Box<Outbox<Q>> {
        let mut inner = self.inner.take().expect("it leaves once");
        swap_shared(self.outer, &mut inner);
        inner
    }
}

impl<P: Protocol, Q: Protocol> Drop for InnerOutbox<'_, P, Q> {
    fn drop(&mut self) {
        if let Some(inner) = &mut self.inner {
            swap_shared(self.outer, inner);
        }
    }
}

/// Swaps the parts that an outer and an inner outbox share.
fn swap_shared<P: Protocol, Q: Protocol>(outer: &mut Outbox<P>, inner: &mut Outbox<Q>) {
    std::mem::swap(&mut outer.choices, &mut inner.choices);
    std::mem::swap(&mut outer.marks, &mut inner.marks);
    std::mem::swap(&mut outer.lost, &mut inner.lost);
}
