//! The [`Protocol`] trait.
//!
//! - `outbox`: the effects of a handler; `embed`: one protocol inside another.
//! - `ids`: the ids of nodes and clients.
//! - `node`: a node's state and timers; the only module that calls handlers.
//! - `panic_site`, `watchdog`: handlers that panic, never return or fill the memory.
//! - `hidden_panics`: prints those that abort the process.
//! - `random_inputs`: a proptest strategy for the inputs.
//! - `raw`: a node without an engine, for unit tests.
//! - `choices`, `time`, `disk`: nondeterminism, virtual time and storage.
//! - `timer_order`: which timers of a node are due before which.
//! - `mailbox`, `cluster`: the messages in flight and the global state.
//! - `step`: the steps of a trace.
//! - `state_view`, `label`: what diagrams show of a state, and of a message, an input or an event.
//! - `asides`: the remarks and lost messages that diagrams show below a step.
//! - `byzantine`: Byzantine nodes; `connections`: connections like those of TCP.
//! - `cuts`: links that stay cut.
//! - `runtime`: the kind and hooks of async services and processes; `profile`: their settings.
//! - `activity`, `pacing`: what such programs did in a step, and what they report to a simulated run.
//! - `shared`: values that global states share; `inner_node`: the node inside a wrapper.
//! - `transitions`: plain transition systems as protocols.
//! - `adapters`: wrappers for the types of other crates.

pub(crate) mod activity;
pub(crate) mod adapters;
pub(crate) mod asides;
pub(crate) mod byzantine;
pub(crate) mod choices;
pub(crate) mod cluster;
pub(crate) mod connections;
pub(crate) mod cuts;
pub(crate) mod disk;
mod embed;
mod hidden_panics;
mod ids;
mod inner_node;
pub(crate) mod label;
pub(crate) mod mailbox;
pub(crate) mod node;
mod outbox;
pub(crate) mod pacing;
pub(crate) mod panic_site;
pub(crate) mod profile;
pub(crate) mod random_inputs;
pub(crate) mod raw;
pub(crate) mod runtime;
pub(crate) mod shared;
pub(crate) mod state_view;
pub(crate) mod step;
pub(crate) mod time;
pub(crate) mod timer_order;
pub(crate) mod transitions;
pub(crate) mod watchdog;

pub(crate) use byzantine::ByzantineNodes;
pub(crate) use choices::Chooser;
pub(crate) use cluster::{InFlightRef, Nodes, World};
pub(crate) use connections::Connections;
pub(crate) use label::Label;
pub(crate) use mailbox::{Envelope, Links, Mailbox};
pub(crate) use node::{Node, Occurrence, Panicked};
pub(crate) use panic_site::Panic;
pub(crate) use random_inputs::RandomInputs;
pub(crate) use runtime::RuntimeHooks;
pub(crate) use shared::Shared;
pub(crate) use state_view::StateView;
pub(crate) use step::{Act, Step};
pub(crate) use time::{Delay, Span, Units};
pub(crate) use timer_order::{TimerOrder, TrackedOrder};
pub(crate) use transitions::fair_actions::{FairAction, Fairness};
pub(crate) use transitions::state_expander::StateExpander;
pub(crate) use transitions::storage::StateList;
pub(crate) use transitions::stored_states::StoredStates;
pub(crate) use transitions::{Steps, Transitions};

use std::fmt::{self, Debug};
use std::hash::Hash;

use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

pub use crate::protocol::choices::{Choice, Choices};
pub use crate::protocol::embed::Embeds;
pub use crate::protocol::ids::{ClientId, NodeId};
pub use crate::protocol::outbox::Outbox;
use crate::protocol::runtime::NoRuntime;

/// The traits that every type of a protocol needs. It is implemented for all types that have them;
/// [`#[data]`](crate::data) derives them.
#[diagnostic::on_unimplemented(
    message = "`{Self}` cannot be part of a protocol",
    label = "it must be cloned, ordered, hashed and printed",
    note = "write `#[data]` above your own types, and `BTreeMap` or `BTreeSet` for a hash table"
)]
pub trait Data: Clone + Eq + Ord + Hash + Debug + Send + Sync + 'static {}

#[diagnostic::do_not_recommend]
impl<T: Clone + Eq + Ord + Hash + Debug + Send + Sync + 'static> Data for T {}

/// The code of one node, as a deterministic state machine.
///
/// The value that implements this trait is the configuration, which all nodes share. The [crate
/// documentation](crate) has an example.
///
/// # Handlers
///
/// Each handler updates the node's [`State`](Protocol::State) and acts through the [`Outbox`]. Every
/// protocol has the first two, and most need nothing beyond this table.
///
/// | Handler | Called when | Needed |
/// |---|---|---|
/// | [`start`](Self::start) | the node starts | always |
/// | [`on_message`](Self::on_message) | a message arrives | always |
/// | [`on_timeout`](Self::on_timeout) | a timer fires | if it sets timers |
/// | [`on_input`](Self::on_input) | a client sends a request | if it has clients |
/// | [`restart`](Self::restart) | the node restarts after a crash | if some state is durable |
/// | [`on_disconnect`](Self::on_disconnect) | a connection ends | if the scenario has connections |
///
/// Use [`Nothing`] for an associated type that the protocol does not need.
///
/// Handlers must be pure. They may depend only on their arguments, [`Outbox::now`] and
/// [`Outbox::choose`]. Do not use real clocks, randomness, I/O, floats, global state, or
/// collections with an unstable order such as `HashMap`.
///
/// To unit-test handlers, use a [`RawNode`](crate::RawNode).
///
/// # Optional methods
///
/// The other methods have defaults that suit a first model. They are listed in this order:
///
/// | To | Implement |
/// |---|---|
/// | say what clients send, and when | [`accepts`](Self::accepts), [`random_inputs`](Self::random_inputs), [`awaited_answers`](Self::awaited_answers) |
/// | make a message wait, or mark a timer as work | [`defers`](Self::defers), [`is_work`](Self::is_work) |
/// | help a search to finish | [`ignores`](Self::ignores), [`terms_in_state`](Self::terms_in_state), [`terms_in_message`](Self::terms_in_message) |
/// | show traces and diagrams in the protocol's own terms | [`describe_state`](Self::describe_state), [`describe_message`](Self::describe_message), [`describe_input`](Self::describe_input), [`describe_event`](Self::describe_event), [`visualize`](Self::visualize), [`client_name`](Self::client_name), [`action`](Self::action), [`action_at`](Self::action_at) |
/// | compare a real system with the model | [`summarize`](Self::summarize) |
/// | print the model's limits with its verdicts | [`leaves_out`](Self::leaves_out), [`assumes`](Self::assumes) |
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

    // The handlers.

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
            &format!("the timer {timer:?} fired at {}", out.me()),
            "fn on_timeout(&self, state: &mut Self::State, timer: Self::Timer, out: &mut Outbox<Self>)",
        )
    }

    /// Handles an input from a client. The default panics.
    fn on_input(&self, state: &mut Self::State, input: Self::Input, out: &mut Outbox<Self>) {
        let _ = state;
        no_handler::<Self>(
            &format!("the input {input:?} was asked of {}", out.me()),
            "fn on_input(&self, state: &mut Self::State, input: Self::Input, out: &mut Outbox<Self>)",
        )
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

    /// Handles the end of a connection to `peer`, if the scenario has
    /// [connections](crate::Scenario::with_tcp). The default panics.
    ///
    /// The last messages in each direction may have been lost. The peer may have opened another
    /// connection already, so compare [`Outbox::ended_connection`] before you remove its session. If
    /// it has not, a send to `peer` opens one.
    fn on_disconnect(&self, state: &mut Self::State, peer: NodeId, out: &mut Outbox<Self>) {
        let _ = state;
        no_handler::<Self>(
            &format!("the connection to {peer} ended at {}", out.me()),
            "fn on_disconnect(&self, state: &mut Self::State, peer: NodeId, out: &mut Outbox<Self>)",
        )
    }

    // Clients.

    /// Returns whether the node can take `input` now. Clients send only inputs that are accepted.
    /// By default all are.
    ///
    /// For example, a node that awaits a response may refuse a second request.
    fn accepts(&self, me: NodeId, state: &Self::State, input: &Self::Input) -> bool {
        let _ = (me, state, input);
        true
    }

    /// Describes the inputs with a proptest strategy: `Some(RandomInputs::new(0..100_u8))`.
    ///
    /// Each simulated run then samples its own inputs, their number and their targets, and a failure's
    /// inputs are shrunk. A search sends the scripts of [`Scenario::client`](crate::Scenario::client). If
    /// there are none, it takes three inputs from the strategy, and its verdict lists them.
    ///
    /// The strategy must depend only on the protocol's configuration.
    fn random_inputs(&self) -> Option<RandomInputs<Self::Input>> {
        None
    }

    /// Makes clients wait for each answer and never retry. Use it if the protocol would
    /// execute a repeated request twice. Returns a function that gives the client and the request
    /// number (from 0) that an event answers: `Some(|done| Some((done.client, done.number)))`.
    ///
    /// This replaces [`SimulationConfig::answered`](crate::simulate::SimulationConfig::answered()),
    /// and scripts are sent only once. A client gives up a request only after a fault that
    /// [can have lost it](crate::explore#waiting-clients). If waiting keeps every run from finishing a
    /// script, or if no answer ever names a request, the check is vacuous.
    fn awaited_answers(&self) -> Option<Answered<Self>> {
        None
    }

    // Scheduling.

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

    /// Returns whether `timer` continues work that its node has begun, as opposed to a timeout.
    ///
    /// [`Scenario::timer`](crate::Scenario::timer) does not count such a timer,
    /// [`Scenario::timers_wait_for`](crate::Scenario::timers_wait_for) does not hold it back, and
    /// [`Invariant::quiescent`](crate::Invariant::quiescent) is not checked while one is set. The
    /// default is `false`.
    fn is_work(&self, timer: &Self::Timer) -> bool {
        let _ = timer;
        false
    }

    // Hints for a search.

    /// Returns whether `message` is obsolete: it can have no effect on this node now **or in any
    /// later state**, like a vote from an old term. The default is `false`, which is always safe.
    ///
    /// This is an optimisation, not a filter. Exploration discards obsolete messages, which can
    /// make the state space much smaller.
    ///
    /// Exploration also verifies the claim. In every state that it reaches, delivering the message
    /// must do nothing, and the message must stay obsolete after every step of the node, including
    /// crashes and restarts. This applies to every such pair of state and message, even if they
    /// never occur together. If the claim is false, the search starts again with all messages.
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
    /// the same apart from the shift. A pass is confirmed with the actual terms.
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

    // Traces and diagrams.

    /// Describes a node in the protocol's own terms: its role, and the fields and logs that matter.
    /// [`StateView`] has an example.
    ///
    /// The view replaces the `Debug` output in the rows and the final state of a printed trace, in
    /// SVG diagrams and on the `play` page. If a step changes nothing in the view, its `Debug` changes
    /// are shown instead, as they are for every step of a [`RenderedTrace`](crate::explain::RenderedTrace). A node whose
    /// view stays empty keeps its `Debug` output. Descriptions affect no verdict or saved file.
    fn describe_state(&self, state: &Self::State, view: &mut StateView) {
        let _ = (state, view);
    }

    /// Returns the label of a message, for the same diagrams as
    /// [`describe_state`](Protocol::describe_state). `None` keeps its `Debug` output.
    fn describe_message(&self, message: &Self::Message) -> Option<Label> {
        let _ = message;
        None
    }

    /// Returns the label of an input. [`Label::source`] names a sender that is not a client.
    fn describe_input(&self, input: &Self::Input) -> Option<Label> {
        let _ = input;
        None
    }

    /// Returns the label of an event. [`Label::hidden`] leaves out one that only monitors need.
    fn describe_event(&self, event: &Self::Event) -> Option<Label> {
        let _ = event;
        None
    }

    /// Selects the fields and logs that the `play` page shows on a node's card, unless
    /// [`describe_state`](Protocol::describe_state) does. By default the card shows the fields that
    /// have changed. [`StateView::pin`] adds a field to the rows of a trace.
    fn visualize(&self, state: &Self::State, view: &mut StateView) {
        let _ = (state, view);
    }

    /// Returns the name that diagrams and reasons show in place of a client's id, such as `c0`.
    fn client_name(&self, client: ClientId) -> Option<&'static str> {
        let _ = client;
        None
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

    // Conformance.

    /// Selects the fields of a state that logs and generated tests of a real system refer to:
    /// `summary.field("last_index", state.log.len())`. See [`conformance`](crate::conformance).
    ///
    /// By default they use the `Debug` output of the whole state. A state that grows without bound
    /// needs a summary, or long logs are slow to check.
    fn summarize(&self, state: &Self::State, summary: &mut Summary) {
        let _ = (state, summary);
    }

    // Verdicts.

    /// Describes what exploration of this protocol omits. It is printed with the verdict.
    fn leaves_out(&self) -> Option<String> {
        None
    }

    /// Returns what every verdict on the protocol assumes, also that of a simulation. It is printed
    /// after the word "assuming".
    fn assumes(&self) -> Option<String> {
        None
    }

    // Hooks for the engines.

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

    /// Returns the connections, if the protocol runs over them.
    #[doc(hidden)]
    fn connections(&self) -> Option<&dyn Connections<Self>> {
        None
    }

    /// Returns the order of a node's timers, if its state tracks that.
    #[doc(hidden)]
    fn tracked_order(_state: &Self::State) -> Option<&TimerOrder<Self::Timer>> {
        None
    }

    /// Returns the place for that order, if the state has one.
    #[doc(hidden)]
    fn tracked_order_mut(_state: &mut Self::State) -> Option<&mut TrackedOrder<Self::Timer>> {
        None
    }
}

/// Returns the client and the request number (from 0) that an event answers, if any.
pub type Answered<P> = fn(&<P as Protocol>::Event) -> Option<(ClientId, u32)>;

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

/// A protocol whose configuration, messages, timers and inputs can be saved in a counterexample
/// file. It is implemented automatically if those types have `#[data(Saved)]`, or serde's traits.
#[diagnostic::on_unimplemented(
    message = "the counterexamples of `{Self}` cannot be saved",
    label = "a check saves its counterexample in a file",
    note = "write `#[data(Saved)]` above `{Self}`, and above the types of its `Message`, `Timer` and `Input`"
)]
pub trait Saved:
    Protocol<
        Message: Serialize + DeserializeOwned,
        Timer: Serialize + DeserializeOwned,
        Input: Serialize + DeserializeOwned,
    > + Serialize
    + DeserializeOwned
{
}

#[diagnostic::do_not_recommend]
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
