//! The type-erased protocol, and the trait through which it calls the protocol that it wraps.

use std::any::Any;
use std::cmp::Ordering;
use std::fmt::{self, Debug};
use std::hash::{Hash, Hasher};
use std::sync::{Arc, OnceLock};

use crate::protocol::adapters::usage::{SharedUsage, Usage};
use crate::protocol::node::Knockout;
use crate::protocol::{
    Answered, ByzantineNodes, ClientId, Connections, Embeds, Label, Node, NodeId, Occurrence,
    Outbox, Protocol, RandomInputs, RuntimeHooks, Shared, StateView, Steps, Summary, Terms,
    TimerOrder, TrackedOrder,
};
use crate::scenario::audit::KnownViolation;
use crate::scenario::{SampledOperation, To, Violation};
use crate::system::untyped::numbered_cluster::ClusterFactory;
use crate::system::untyped::recipes::Recipes;
use crate::system::untyped::{
    AnyNode, AnyOccurrence, AnyOutbox, AnyScenario, AnyState, AnyStep, Codec, Value, typed,
};

/// A type-erased protocol. The engines are compiled for this type only.
#[derive(Clone)]
pub struct AnyProtocol(pub(super) Arc<dyn ErasedProtocol>, Arc<CheckContext>);

/// What the copies of an erased scenario share.
#[derive(Default)]
struct CheckContext {
    usage: SharedUsage,
    known: Vec<KnownViolation>,
    duplicated: OnceLock<DuplicatedRun>,
    recipes: Recipes,
}

/// A run on set links that violates an invariant, and that the scenario's own links do not allow.
pub(crate) struct DuplicatedRun {
    pub(crate) violation: Violation,
    pub(crate) trace: Vec<AnyStep>,
}

/// The object-safe interface to a protocol and to the functions of its scenario.
pub(crate) trait ErasedProtocol: RuntimeHooks<AnyProtocol> + Debug + Send + Sync {
    /// Returns the protocol's configuration.
    fn protocol(&self) -> &dyn Any;
    fn dyn_cmp(&self, other: &AnyProtocol) -> Ordering;
    /// Returns this protocol with the configuration of `like`.
    fn configured(&self, like: &AnyProtocol) -> AnyProtocol;
    fn digest(&self) -> u64;
    /// Returns the sizes of a node and of a message in bytes, excluding heap memory.
    fn sizes(&self) -> (usize, usize);
    /// Starts a node.
    fn start(&self, out: &mut AnyOutbox) -> AnyState;
    /// Calls the handler for an occurrence at a node.
    fn handle(&self, node: &mut AnyState, occurrence: AnyOccurrence, out: &mut AnyOutbox);
    /// Copies crashes and clock ticks to the typed node, because no handler is called for them.
    fn update(&self, node: &mut AnyNode);
    fn accepts(&self, me: NodeId, node: &AnyState, input: &Value) -> bool;
    fn defers(&self, me: NodeId, node: &AnyState, from: NodeId, message: &Value) -> bool;
    fn ignores(&self, me: NodeId, node: &AnyState, from: NodeId, message: &Value) -> bool;
    fn terms_in_state(&self, node: &mut AnyState, terms: &mut Terms<'_>);
    fn terms_in_message(&self, message: &mut Value, terms: &mut Terms<'_>);
    fn summarize(&self, node: &AnyState, summary: &mut Summary);
    fn describe_state(&self, node: &AnyState, view: &mut StateView);
    fn describe_message(&self, message: &Value) -> Option<Label>;
    fn describe_input(&self, input: &Value) -> Option<Label>;
    fn describe_event(&self, event: &Value) -> Option<Label>;
    fn visualize(&self, node: &AnyState, view: &mut StateView);
    fn request(&self, client: ClientId, number: u32) -> Option<(To, Value)>;
    fn operation(&self, sampled: &SampledOperation) -> Option<(To, Value)>;
    fn action(&self, timer: &Value) -> Option<String>;
    fn action_at(&self, node: &AnyState, timer: &Value) -> Option<String>;
    fn is_work(&self, timer: &Value) -> bool;
    fn leaves_out(&self) -> Option<String>;
    fn random_inputs(&self) -> Option<RandomInputs<Value>>;
    fn answered_by(&self, event: &Value) -> Option<(ClientId, u32)>;
    fn client_name(&self, client: ClientId) -> Option<&'static str>;
    fn assumes(&self) -> Option<String>;
    fn as_transitions(&self) -> Option<&dyn Steps<AnyProtocol>>;
    fn byzantine_nodes(&self) -> Option<&dyn ByzantineNodes<AnyProtocol>>;
    fn connections(&self) -> Option<&dyn Connections<AnyProtocol>>;

    /// Returns the factory of simulated clusters for a scenario of this protocol.
    fn clusters(&self, scenario: &AnyScenario) -> Box<dyn ClusterFactory>;

    fn knocked_out(&self, knockout: Knockout) -> Arc<dyn ErasedProtocol>;

    /// Returns the serializer of its values, if the protocol can be saved in files.
    fn codec(&self) -> Option<&dyn Codec>;
}

impl AnyProtocol {
    pub(super) fn new(erased: Arc<dyn ErasedProtocol>) -> AnyProtocol {
        AnyProtocol(erased, Arc::default())
    }

    fn handle(&self, node: &mut AnyState, occurrence: AnyOccurrence, out: &mut AnyOutbox) {
        self.1.usage.observe(|| self.0.handle(node, occurrence, out));
    }

    /// Runs monitors, and adds the keys that they use to the [`usage`](Self::usage).
    pub(crate) fn recording_keys(&self, monitors: &mut dyn FnMut()) {
        let mut usage = Usage::default();
        usage.observe(monitors);
        self.1.usage.add(usage.keys());
    }

    /// Returns the wrappers that its handlers have used in searches and replays.
    pub(crate) fn usage(&self) -> Usage {
        self.1.usage.get()
    }

    /// Returns a copy with which all engines continue past these violations.
    pub(crate) fn setting_aside(&self, known: &[KnownViolation]) -> AnyProtocol {
        let context = CheckContext { known: known.to_vec(), ..CheckContext::default() };
        AnyProtocol(Arc::clone(&self.0), Arc::new(context))
    }

    /// Returns a copy that lacks a part of its behaviour in all engines.
    pub(crate) fn knocked_out(&self, knockout: Knockout) -> AnyProtocol {
        AnyProtocol(self.0.knocked_out(knockout), Arc::clone(&self.1))
    }

    /// Returns the first run that a reduced search has discarded because it needs duplicates.
    pub(crate) fn duplicated_run(&self) -> &OnceLock<DuplicatedRun> {
        &self.1.duplicated
    }

    /// Returns where the random inputs of the trace that is being shrunk have come from.
    pub(crate) fn recipes(&self) -> &Recipes {
        &self.1.recipes
    }

    /// Returns the violations that all engines continue past.
    pub(crate) fn set_aside(&self) -> &[KnownViolation] {
        &self.1.known
    }

    /// Returns the request that an event answers, if clients wait for answers.
    pub(crate) fn answered_by(&self, event: &Value) -> Option<(ClientId, u32)> {
        self.0.answered_by(event)
    }

    /// Returns the sizes of a node and of a message in bytes, excluding heap memory.
    pub(crate) fn sizes(&self) -> (usize, usize) {
        self.0.sizes()
    }

    /// Returns the factory of simulated clusters for a scenario of this protocol.
    pub(crate) fn clusters(&self, scenario: &AnyScenario) -> Box<dyn ClusterFactory> {
        self.0.clusters(scenario)
    }

    /// Brings the typed node inside `node` up to date, so that invariants can read it without a
    /// copy.
    pub(crate) fn update(&self, node: &mut AnyNode) {
        self.0.update(node);
    }

    /// Returns whether its values can be saved in files.
    pub(crate) fn has_codec(&self) -> bool {
        self.0.codec().is_some()
    }

    pub(crate) fn can_be_saved(&self) -> bool {
        self.0.codec().is_some()
    }

    /// Returns the serializer of its values.
    ///
    /// # Panics
    /// Panics if they cannot be saved in files.
    pub(crate) fn codec(&self) -> &dyn Codec {
        self.0.codec().expect("a protocol that is saved in files")
    }
}

#[warn(clippy::missing_trait_methods, reason = "a wrapper must forward every method")]
impl Protocol for AnyProtocol {
    type State = AnyState;
    type Message = Value;
    type Timer = Value;
    type Input = Value;
    type Event = Value;

    fn start(&self, out: &mut Outbox<Self>) -> AnyState {
        self.1.usage.observe(|| self.0.start(out))
    }

    fn on_message(
        &self,
        node: &mut AnyState,
        from: NodeId,
        message: Value,
        out: &mut Outbox<Self>,
    ) {
        self.handle(node, Occurrence::Message { from, message }, out);
    }

    fn on_timeout(&self, node: &mut AnyState, timer: Value, out: &mut Outbox<Self>) {
        self.handle(node, Occurrence::Timeout(timer), out);
    }

    fn on_input(&self, node: &mut AnyState, input: Value, out: &mut Outbox<Self>) {
        self.handle(node, Occurrence::Input(input), out);
    }

    fn accepts(&self, me: NodeId, node: &AnyState, input: &Value) -> bool {
        self.0.accepts(me, node, input)
    }

    fn defers(&self, me: NodeId, node: &AnyState, from: NodeId, message: &Value) -> bool {
        self.0.defers(me, node, from, message)
    }

    fn ignores(&self, me: NodeId, node: &AnyState, from: NodeId, message: &Value) -> bool {
        self.0.ignores(me, node, from, message)
    }

    fn terms_in_state(&self, node: &mut AnyState, terms: &mut Terms<'_>) {
        self.0.terms_in_state(node, terms);
    }

    fn terms_in_message(&self, message: &mut Value, terms: &mut Terms<'_>) {
        self.0.terms_in_message(message, terms);
    }

    fn summarize(&self, node: &AnyState, summary: &mut Summary) {
        self.0.summarize(node, summary);
    }

    fn describe_state(&self, node: &AnyState, view: &mut StateView) {
        self.0.describe_state(node, view);
    }

    fn describe_message(&self, message: &Value) -> Option<Label> {
        self.0.describe_message(message)
    }

    fn describe_input(&self, input: &Value) -> Option<Label> {
        self.0.describe_input(input)
    }

    fn describe_event(&self, event: &Value) -> Option<Label> {
        self.0.describe_event(event)
    }

    fn visualize(&self, node: &AnyState, view: &mut StateView) {
        self.0.visualize(node, view);
    }

    fn action(&self, timer: &Value) -> Option<String> {
        self.0.action(timer)
    }

    fn action_at(&self, node: &AnyState, timer: &Value) -> Option<String> {
        self.0.action_at(node, timer)
    }

    fn is_work(&self, timer: &Value) -> bool {
        self.0.is_work(timer)
    }

    fn runtime(&self) -> &dyn RuntimeHooks<Self> {
        &*self.0
    }

    fn leaves_out(&self) -> Option<String> {
        self.0.leaves_out()
    }

    fn random_inputs(&self) -> Option<RandomInputs<Value>> {
        self.0.random_inputs()
    }

    fn awaited_answers(&self) -> Option<Answered<Self>> {
        // A function pointer cannot reach the typed one. Engines ask `Scenario::client_rule`.
        None
    }

    fn client_name(&self, client: ClientId) -> Option<&'static str> {
        self.0.client_name(client)
    }

    fn assumes(&self) -> Option<String> {
        self.0.assumes()
    }

    fn as_transitions(&self) -> Option<&dyn Steps<Self>> {
        self.0.as_transitions()
    }

    fn byzantine_nodes(&self) -> Option<&dyn ByzantineNodes<Self>> {
        self.0.byzantine_nodes()
    }

    fn connections(&self) -> Option<&dyn Connections<Self>> {
        self.0.connections()
    }

    fn tracked_order(state: &AnyState) -> Option<&TimerOrder<Value>> {
        state.order.as_deref()
    }

    fn tracked_order_mut(state: &mut AnyState) -> Option<&mut TrackedOrder<Value>> {
        Some(&mut state.order)
    }

    fn on_disconnect(&self, _: &mut AnyState, _: NodeId, _: &mut Outbox<Self>) {
        unreachable!("a protocol is erased with its connections")
    }

    fn restart(&self, crashed: &AnyState, out: &mut Outbox<Self>) -> AnyState {
        let mut node = crashed.clone();
        self.handle(&mut node, Occurrence::Restart, out);
        node
    }
}

/// `AnyProtocol` embeds the wrapped protocol at every node.
impl<P: Protocol> Embeds<P> for AnyProtocol {
    fn inner(&self) -> &P {
        self.0.protocol().downcast_ref().expect("the protocol it stands for")
    }
    fn message_of(inner: P::Message) -> Value {
        Value::of(inner)
    }
    fn timer_of(inner: P::Timer) -> Value {
        Value::of(inner)
    }
    fn state_in(outer: &AnyState) -> Option<&P::State> {
        Some(&outer.as_typed::<P>().state)
    }
    fn timer_in(outer: &Value) -> Option<P::Timer> {
        Some(outer.as_typed::<P::Timer>().clone())
    }
    fn event_in(outer: &Value) -> Option<&P::Event> {
        Some(outer.as_typed())
    }
    fn input_in(outer: &Value) -> Option<&P::Input> {
        Some(outer.as_typed())
    }
    fn node_in(outer: &AnyNode) -> Option<Shared<Node<P>>> {
        Some(typed::node(outer))
    }
}

impl PartialEq for AnyProtocol {
    fn eq(&self, other: &AnyProtocol) -> bool {
        self.cmp(other) == Ordering::Equal
    }
}

impl Eq for AnyProtocol {}

impl PartialOrd for AnyProtocol {
    fn partial_cmp(&self, other: &AnyProtocol) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl Ord for AnyProtocol {
    fn cmp(&self, other: &AnyProtocol) -> Ordering {
        self.0.dyn_cmp(other)
    }
}

impl Hash for AnyProtocol {
    fn hash<H: Hasher>(&self, hasher: &mut H) {
        hasher.write_u64(self.0.digest());
    }
}

impl Debug for AnyProtocol {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}
