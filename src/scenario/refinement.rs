//! Refinement: every behaviour of a scenario is one that a specification allows.
//!
//! A refinement is a history invariant. For trace inclusion, its monitor is the set of states that
//! the specification may be in. For a mapping, its monitor is the history variable, and the engines
//! also compare the [`AbstractState`]s before and after every step (`system/refinement/`).

use std::any::Any;
use std::cmp::Ordering;
use std::collections::BTreeSet;
use std::fmt::{self, Debug};
use std::hash::{Hash, Hasher};
use std::sync::{Arc, OnceLock};

use splitbrain_invariants::{InvariantResult, violated};

use crate::protocol::node::scenario_error;
use crate::protocol::{Data, Nodes, Protocol, Transitions, World};
use crate::scenario::monitor::{Monitor, Observed, downcast};
use crate::scenario::step_monitor::{StateFn, StepMonitor};
use crate::scenario::text::intern;
use crate::scenario::{FunctionId, Invariant, Scenario, Scope};

/// How an implementation `P` corresponds to a specification `S`; see [`Scenario::refines`].
///
/// | Constructor | The function receives | and returns |
/// |---|---|---|
/// | [`state`](Mapping::state) | the state of a transition system | a state of `S` |
/// | [`nodes`](Mapping::nodes) | all nodes | a state of `S` |
/// | [`history`](Mapping::history) | all nodes and a history variable | a state of `S` |
/// | [`world`](Mapping::world) | all nodes and the messages in flight | a state of `S` |
/// | [`world_and_history`](Mapping::world_and_history) | all three | a state of `S` |
/// | [`events`](Mapping::events) | an input, event, crash or restart | an action of `S`, if any |
/// | [`actions`](Mapping::actions) | an action of a transition system | an action of `S`, if any |
#[doc(alias("refinement mapping", "abstraction function", "INSTANCE"))]
pub struct Mapping<P: Protocol, S: Transitions> {
    name: &'static str,
    description: &'static str,
    kind: MappingKind<P, S>,
    id: FunctionId,
}

enum MappingKind<P: Protocol, S: Transitions> {
    /// A function of the state of a transition system.
    State(Arc<StateFn<P, S::State>>),
    /// Creates the monitor for a specification.
    Monitor(Box<dyn FnOnce(S) -> Box<dyn Monitor<P>>>),
}

/// What a refinement reads.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum RefinementKind {
    /// A mapping of the state of a transition system.
    State,
    /// A mapping of the nodes and the history variable.
    Nodes,
    /// A mapping that also reads the messages in flight.
    World,
    /// Trace inclusion on what monitors observe.
    Events,
    /// Trace inclusion on the actions of a transition system.
    Actions,
}

impl RefinementKind {
    /// Whether it maps each state to an [`AbstractState`].
    pub(crate) fn maps_states(self) -> bool {
        matches!(self, RefinementKind::State | RefinementKind::Nodes | RefinementKind::World)
    }
}

impl<P: Protocol, S: Transitions> Mapping<P, S> {
    fn new(id: FunctionId, kind: MappingKind<P, S>) -> Self {
        let description = "Every behaviour is one that the specification allows.";
        Mapping { name: "refinement", description, kind, id }
    }

    /// Records that the mapping holds only function pointers.
    fn without_captures(self) -> Self {
        Mapping { id: FunctionId::Untracked, ..self }
    }

    fn of_states<H: Data>(
        kind: RefinementKind,
        history: H,
        record: impl Fn(&mut H, &Observed<'_, P>) + Send + Sync + 'static,
        map: impl Fn(&P, &World<P>, &H) -> S::State + Send + Sync + 'static,
    ) -> Self {
        let id = FunctionId::of_both(&record, &map);
        let functions = Arc::new(StateFunctions { record: Box::new(record), map: Box::new(map) });
        let monitor = move |spec| -> Box<dyn Monitor<P>> {
            Box::new(StateMapping::<P, S, H> {
                kind,
                spec: Specification::new(spec),
                history,
                functions,
            })
        };
        Mapping::new(id, MappingKind::Monitor(Box::new(monitor)))
    }

    fn of_traces(
        id: FunctionId,
        visible: Visible<P, S>,
        is_visible: Box<ActionFn<S::Action, bool>>,
    ) -> Self {
        let monitor = move |system: S| -> Box<dyn Monitor<P>> {
            let possible = with_hidden_steps(&system, &*is_visible, system.first());
            let spec = Arc::new(TraceSpecification { system, visible, is_visible });
            Box::new(TraceInclusion { spec, possible, has_seen_action: false })
        };
        Mapping::new(id, MappingKind::Monitor(Box::new(monitor)))
    }

    /// Creates a mapping from all nodes, including those that are down.
    pub fn nodes(map: fn(&P, &Nodes<P>) -> S::State) -> Self {
        Self::nodes_capturing(map).without_captures()
    }

    /// Like [`nodes`](Self::nodes), for closures that [capture](crate::Invariant#capturing-variables).
    pub fn nodes_capturing(
        map: impl Fn(&P, &Nodes<P>) -> S::State + Send + Sync + 'static,
    ) -> Self {
        Mapping::of_states(
            RefinementKind::Nodes,
            (),
            |(), _| {},
            move |protocol, world, ()| map(protocol, &world.nodes),
        )
    }

    /// Creates a mapping from the nodes and the messages in flight. Exploration then keeps obsolete
    /// messages.
    pub fn world(map: fn(&P, &World<P>) -> S::State) -> Self {
        Self::world_capturing(map).without_captures()
    }

    /// Like [`world`](Self::world), for closures that [capture](crate::Invariant#capturing-variables).
    pub fn world_capturing(
        map: impl Fn(&P, &World<P>) -> S::State + Send + Sync + 'static,
    ) -> Self {
        Mapping::of_states(
            RefinementKind::World,
            (),
            |(), _| {},
            move |protocol, world, ()| map(protocol, world),
        )
    }

    /// Creates a mapping from the nodes and a history variable, which remembers what the nodes
    /// forget. It starts as `history`, and `record` updates it with each [`Observed`] of a step
    /// before `map` is called.
    ///
    /// The variable is part of the explored state, so keep it small.
    #[doc(alias("auxiliary variable", "ghost state"))]
    pub fn history<H: Data>(
        history: H,
        record: fn(&mut H, &Observed<'_, P>),
        map: fn(&P, &Nodes<P>, &H) -> S::State,
    ) -> Self {
        Self::history_capturing(history, record, map).without_captures()
    }

    /// Like [`history`](Self::history), for closures that [capture](crate::Invariant#capturing-variables).
    pub fn history_capturing<H: Data>(
        history: H,
        record: impl Fn(&mut H, &Observed<'_, P>) + Send + Sync + 'static,
        map: impl Fn(&P, &Nodes<P>, &H) -> S::State + Send + Sync + 'static,
    ) -> Self {
        Mapping::of_states(RefinementKind::Nodes, history, record, move |protocol, world, past| {
            map(protocol, &world.nodes, past)
        })
    }

    /// Like [`history`](Mapping::history), but `map` also sees the messages in flight.
    pub fn world_and_history<H: Data>(
        history: H,
        record: fn(&mut H, &Observed<'_, P>),
        map: fn(&P, &World<P>, &H) -> S::State,
    ) -> Self {
        Self::world_and_history_capturing(history, record, map).without_captures()
    }

    /// Like [`world_and_history`](Self::world_and_history), for closures that [capture](crate::Invariant#capturing-variables).
    pub fn world_and_history_capturing<H: Data>(
        history: H,
        record: impl Fn(&mut H, &Observed<'_, P>) + Send + Sync + 'static,
        map: impl Fn(&P, &World<P>, &H) -> S::State + Send + Sync + 'static,
    ) -> Self {
        Mapping::of_states(RefinementKind::World, history, record, map)
    }

    /// Checks trace inclusion, which needs no mapping of states: the specification must be able to
    /// take the visible actions in the order in which they happen.
    ///
    /// `action_of` returns the action that an input, event, crash or restart stands for, or `None`
    /// if it is not visible. `is_visible` says which actions of the specification are visible. It
    /// may take the others at any time, any number of times.
    ///
    /// # Panics
    /// The check panics if `action_of` returns an action that is not visible, or if hidden actions
    /// lead to more than 100,000 states at once.
    #[doc(alias = "trace inclusion")]
    pub fn events(
        action_of: fn(&Observed<'_, P>) -> Option<S::Action>,
        is_visible: fn(&S::Action) -> bool,
    ) -> Self {
        Self::events_capturing(action_of, is_visible).without_captures()
    }

    /// Like [`events`](Self::events), for closures that [capture](crate::Invariant#capturing-variables).
    pub fn events_capturing(
        action_of: impl Fn(&Observed<'_, P>) -> Option<S::Action> + Send + Sync + 'static,
        is_visible: impl Fn(&S::Action) -> bool + Send + Sync + 'static,
    ) -> Self {
        let id = FunctionId::of_both(&action_of, &is_visible);
        Mapping::of_traces(id, Visible::Events(Box::new(action_of)), Box::new(is_visible))
    }

    /// Sets the name and the description of the invariant. The default name is `refinement`, so a
    /// second refinement of a scenario needs this.
    #[must_use]
    pub fn named(self, name: &str, description: &str) -> Self {
        Mapping { name: intern(name), description: intern(description), ..self }
    }
}

impl<T: Transitions, S: Transitions> Mapping<T, S> {
    /// Creates a mapping from the state of a transition system, like `INSTANCE S WITH …` in TLA+.
    pub fn state(map: fn(&T, &T::State) -> S::State) -> Self {
        Self::state_capturing(map).without_captures()
    }

    /// Like [`state`](Self::state), for closures that [capture](crate::Invariant#capturing-variables).
    pub fn state_capturing(
        map: impl Fn(&T, &T::State) -> S::State + Send + Sync + 'static,
    ) -> Self {
        Mapping::new(FunctionId::of(&map), MappingKind::State(Arc::new(map)))
    }

    /// Like [`events`](Mapping::events), for a transition system: `action_of` receives each action
    /// that it takes.
    ///
    /// # Panics
    /// As for [`events`](Mapping::events).
    pub fn actions(
        action_of: fn(&T::Action) -> Option<S::Action>,
        is_visible: fn(&S::Action) -> bool,
    ) -> Self {
        Self::actions_capturing(action_of, is_visible).without_captures()
    }

    /// Like [`actions`](Self::actions), for closures that [capture](crate::Invariant#capturing-variables).
    pub fn actions_capturing(
        action_of: impl Fn(&T::Action) -> Option<S::Action> + Send + Sync + 'static,
        is_visible: impl Fn(&S::Action) -> bool + Send + Sync + 'static,
    ) -> Self {
        let id = FunctionId::of_both(&action_of, &is_visible);
        Mapping::of_traces(id, Visible::Actions(Box::new(action_of)), Box::new(is_visible))
    }
}

impl<P: Protocol, S: Transitions> Debug for Mapping<P, S> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Mapping").field("name", &self.name).finish_non_exhaustive()
    }
}

/// # Refinement
impl<P: Protocol> Scenario<P> {
    /// Adds the invariant `refinement`: the scenario implements the specification `spec`.
    ///
    /// With a mapping of states, each initial state must map to an initial state of `spec`. Each
    /// step must map to one step of `spec`, or leave the mapped state unchanged. With
    /// [`Mapping::events`], the visible events must form a trace of `spec`.
    ///
    /// Exploration, simulation, shrinking and replay all check it. If no step changes the mapped
    /// state, or none is visible, the verdict is vacuous. A verdict that says "safety only" does
    /// not cover the specification's [fairness](Transitions::fairness).
    ///
    /// ```
    /// use splitbrain::{Enabled, Mapping, Scenario, Transitions, data};
    ///
    /// /// Counts from 0 to `limit`, by `step` at a time.
    /// #[data(Saved)]
    /// struct Counter { step: u8, limit: u8 }
    ///
    /// impl Transitions for Counter {
    ///     type State = u8;
    ///     type Action = String;
    ///
    ///     fn first(&self) -> Vec<u8> {
    ///         vec![0]
    ///     }
    ///
    ///     fn next(&self, count: &u8, enabled: &mut Enabled<'_, Self>) {
    ///         if *count < self.limit {
    ///             enabled.add("Add", |count| *count += self.step);
    ///         }
    ///     }
    /// }
    ///
    /// let scenario = |step| {
    ///     let hours = Counter { step: 1, limit: 3 };
    ///     Scenario::of("minutes", Counter { step, limit: 180 })
    ///         .refines(hours, Mapping::state(|_, minutes| minutes / 60))
    /// };
    /// scenario(20).explore().assert_holds();
    /// scenario(90).explore().assert_violates("refinement"); // It skips an hour.
    /// ```
    #[doc(alias("implements", "INSTANCE", "refinement"))]
    pub fn refines<S: Transitions>(self, spec: S, mapping: Mapping<P, S>) -> Self {
        let Mapping { name, description, kind, id } = mapping;
        let monitor: Box<dyn Monitor<P>> = match kind {
            MappingKind::State(map) => {
                let wrap = |spec, state| Box::new(SpecState::<S> { spec, state }) as _;
                Box::new(StepMonitor::of_refinement(spec, map, wrap))
            }
            MappingKind::Monitor(monitor) => monitor(spec),
        };
        self.invariant(Invariant::new(name, description, Scope::History(monitor)).with_id(id))
    }

    /// Whether the scenario has a refinement that maps states.
    pub(crate) fn maps_states(&self) -> bool {
        self.invariants
            .iter()
            .any(|invariant| invariant.refinement().is_some_and(RefinementKind::maps_states))
    }

    /// Whether the scenario has a refinement of this kind.
    pub(crate) fn has_refinement(&self, kind: RefinementKind) -> bool {
        self.invariants.iter().any(|invariant| invariant.refinement() == Some(kind))
    }
}

/// A type-erased state of a specification.
pub(crate) trait AbstractState: Any + Send + Sync {
    /// Checks that this is an initial state.
    fn check_initial(&self) -> InvariantResult;
    /// Checks that one step leads from this state to `next`. If the implementation takes an
    /// action, a state that [sees every step](Self::sees_every_step) receives it.
    fn check_step(&self, action: Option<&dyn Any>, next: &dyn AbstractState) -> InvariantResult;
    /// Whether [`check_step`](Self::check_step) may read what `dyn_eq` ignores, like a predicate on
    /// the steps of a system with a view. It must then see every step, even one between equal states.
    fn sees_every_step(&self) -> bool {
        false
    }
    fn dyn_eq(&self, other: &dyn AbstractState) -> bool;
    fn dyn_hash(&self, hasher: &mut dyn Hasher);
}

impl PartialEq for dyn AbstractState {
    fn eq(&self, other: &Self) -> bool {
        self.dyn_eq(other)
    }
}

impl Eq for dyn AbstractState {}

impl Hash for dyn AbstractState {
    fn hash<H: Hasher>(&self, hasher: &mut H) {
        self.dyn_hash(hasher);
    }
}

/// The specification of a mapping of states.
pub(super) struct Specification<S: Transitions> {
    pub(super) system: S,
    /// Its initial states, once they are needed.
    initial: OnceLock<BTreeSet<S::State>>,
}

impl<S: Transitions> Specification<S> {
    pub(super) fn new(system: S) -> Arc<Self> {
        Arc::new(Specification { system, initial: OnceLock::new() })
    }
}

struct SpecState<S: Transitions> {
    spec: Arc<Specification<S>>,
    state: S::State,
}

impl<S: Transitions> SpecState<S> {
    fn state_in(other: &dyn AbstractState) -> &S::State {
        &(other as &dyn Any).downcast_ref::<Self>().expect("states of one specification").state
    }
}

impl<S: Transitions> AbstractState for SpecState<S> {
    fn check_initial(&self) -> InvariantResult {
        let state = &self.state;
        let Specification { system, initial } = &*self.spec;
        if initial.get_or_init(|| system.first().into_iter().collect()).contains(state) {
            return Ok(());
        }
        let initial = system.first();
        let initial = initial.iter().map(|state| (format!("{state:?}"), format!("{state:?}")));
        violated(format!(
            "the initial state maps to {state:?}, which is not an initial state of the \
             specification; closest initial states: {}",
            closest(&format!("{state:?}"), initial.collect())
        ))
    }

    fn check_step(&self, _: Option<&dyn Any>, next: &dyn AbstractState) -> InvariantResult {
        let (before, after) = (&self.state, Self::state_in(next));
        let steps = self.spec.system.successors(before);
        if steps.iter().any(|(_, allowed)| allowed == after) {
            return Ok(());
        }
        let steps = steps.iter().filter(|(_, next)| next != before).map(|(action, next)| {
            (format!("{next:?}"), format!("{} to {next:?}", self.spec.system.in_words(action)))
        });
        violated(format!(
            "the last step changes the abstract state from {before:?} to {after:?}, which the \
             specification does not allow; closest allowed steps: {}",
            closest(&format!("{after:?}"), steps.collect())
        ))
    }

    fn dyn_eq(&self, other: &dyn AbstractState) -> bool {
        self.state == *Self::state_in(other)
    }

    fn dyn_hash(&self, mut hasher: &mut dyn Hasher) {
        self.state.hash(&mut hasher);
    }
}

type RecordFn<P, H> = dyn Fn(&mut H, &Observed<'_, P>) + Send + Sync;
type MapFn<P, H, T> = dyn Fn(&P, &World<P>, &H) -> T + Send + Sync;

/// The monitor of a mapping of states. Its own state is the history variable.
#[derive(Clone)]
struct StateMapping<P: Protocol, S: Transitions, H> {
    kind: RefinementKind,
    spec: Arc<Specification<S>>,
    history: H,
    functions: Arc<StateFunctions<P, H, S::State>>,
}

/// The user's functions in a mapping of states.
struct StateFunctions<P: Protocol, H, T> {
    record: Box<RecordFn<P, H>>,
    map: Box<MapFn<P, H, T>>,
}

impl<P: Protocol, S: Transitions, H: Data> Debug for StateMapping<P, S, H> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.history.fmt(f)
    }
}

impl<P: Protocol, S: Transitions, H: Data> Monitor<P> for StateMapping<P, S, H> {
    fn observe(&mut self, observed: &Observed<'_, P>) -> InvariantResult {
        (self.functions.record)(&mut self.history, observed);
        Ok(())
    }
    fn clone_box(&self) -> Box<dyn Monitor<P>> {
        Box::new(self.clone())
    }
    fn dyn_cmp(&self, other: &dyn Monitor<P>) -> Ordering {
        self.history.cmp(&downcast::<P, Self>(other).history)
    }
    fn dyn_eq(&self, other: &dyn Monitor<P>) -> bool {
        self.history == downcast::<P, Self>(other).history
    }
    fn dyn_hash(&self, mut hasher: &mut dyn Hasher) {
        self.history.hash(&mut hasher);
    }
    fn is_stateful(&self) -> bool {
        true
    }
    fn as_any(&self) -> &dyn Any {
        self
    }
    fn refinement(&self) -> Option<RefinementKind> {
        Some(self.kind)
    }
    fn abstract_state(&self, protocol: &P, world: &World<P>) -> Option<Box<dyn AbstractState>> {
        let state = (self.functions.map)(protocol, world, &self.history);
        Some(Box::new(SpecState { spec: Arc::clone(&self.spec), state }))
    }
}

/// What trace inclusion observes, and the action of the specification that each stands for.
enum Visible<P: Protocol, S: Transitions> {
    Events(Box<EventFn<P, Option<S::Action>>>),
    Actions(Box<ActionFn<P::Timer, Option<S::Action>>>),
}

type EventFn<P, T> = dyn Fn(&Observed<'_, P>) -> T + Send + Sync;
type ActionFn<A, T> = dyn Fn(&A) -> T + Send + Sync;

/// The specification of trace inclusion, and its visible actions.
struct TraceSpecification<P: Protocol, S: Transitions> {
    system: S,
    visible: Visible<P, S>,
    is_visible: Box<ActionFn<S::Action, bool>>,
}

/// The monitor of trace inclusion: the subset construction, performed as the actions happen.
#[derive(Clone)]
struct TraceInclusion<P: Protocol, S: Transitions> {
    spec: Arc<TraceSpecification<P, S>>,
    /// The states that the specification may be in after the visible actions so far.
    possible: Arc<BTreeSet<S::State>>,
    /// Whether there was a visible action. One need not change `possible`.
    has_seen_action: bool,
}

/// The most states that trace inclusion tracks at once.
const MAX_POSSIBLE: usize = 100_000;

/// Returns `states`, and all that hidden actions lead to from them.
fn with_hidden_steps<S: Transitions>(
    spec: &S,
    is_visible: &ActionFn<S::Action, bool>,
    mut states: Vec<S::State>,
) -> Arc<BTreeSet<S::State>> {
    let mut reached = BTreeSet::new();
    while let Some(state) = states.pop() {
        if reached.contains(&state) {
            continue;
        }
        // Listing the actions is much cheaper than evaluating their effects.
        if !spec.enabled(&state).iter().all(is_visible) {
            let hidden =
                spec.successors(&state).into_iter().filter(|(action, _)| !is_visible(action));
            states.extend(hidden.map(|(_, next)| next));
        }
        reached.insert(state);
        if reached.len() > MAX_POSSIBLE {
            scenario_error(&format!(
                "the specification may be in more than {MAX_POSSIBLE} states at once: bound its \
                 hidden actions, make more of them visible, or write a mapping of states"
            ));
        }
    }
    Arc::new(reached)
}

impl<P: Protocol, S: Transitions> TraceInclusion<P, S> {
    fn take(&mut self, action: &S::Action) -> InvariantResult {
        if !(self.spec.is_visible)(action) {
            scenario_error(&format!(
                "the mapping returns the action {action:?}, which its `is_visible` calls hidden"
            ));
        }
        let steps = self.possible.iter().flat_map(|state| self.spec.system.successors(state));
        let next: Vec<_> =
            steps.filter(|(taken, _)| taken == action).map(|(_, next)| next).collect();
        if next.is_empty() {
            return violated(self.explain_rejection(action));
        }
        self.possible = with_hidden_steps(&self.spec.system, &*self.spec.is_visible, next);
        self.has_seen_action = true;
        Ok(())
    }

    /// Explains why the specification cannot take `action`.
    fn explain_rejection(&self, action: &S::Action) -> String {
        let enabled = self.possible.iter().flat_map(|state| self.spec.system.enabled(state));
        let allowed: BTreeSet<_> = enabled.filter(&self.spec.is_visible).collect();
        let allowed = allowed
            .iter()
            .map(|action| (self.spec.system.in_words(action), self.spec.system.in_words(action)));
        let shown = self.possible.iter().take(MAX_SHOWN).map(|state| format!("{state:?}"));
        let mut states = shown.collect::<Vec<_>>().join(" or ");
        if self.possible.len() > MAX_SHOWN {
            states += &format!(" or {} more", self.possible.len() - MAX_SHOWN);
        }
        let action = self.spec.system.in_words(action);
        format!(
            "the last step stands for {action}, which the specification does not allow in the \
             abstract state {}; closest allowed steps: {}",
            if states.is_empty() { "(it has no initial state)" } else { &states },
            closest(&action, allowed.collect())
        )
    }
}

impl<P: Protocol, S: Transitions> Debug for TraceInclusion<P, S> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.possible.fmt(f)
    }
}

impl<P: Protocol, S: Transitions> Monitor<P> for TraceInclusion<P, S> {
    fn observe(&mut self, observed: &Observed<'_, P>) -> InvariantResult {
        let Visible::Events(action_of) = &self.spec.visible else { return Ok(()) };
        action_of(observed).map_or(Ok(()), |action| self.take(&action))
    }
    fn observe_action(&mut self, action: &P::Timer) -> InvariantResult {
        let Visible::Actions(action_of) = &self.spec.visible else { return Ok(()) };
        action_of(action).map_or(Ok(()), |action| self.take(&action))
    }
    fn has_seen_action(&self) -> bool {
        self.has_seen_action
    }
    fn clone_box(&self) -> Box<dyn Monitor<P>> {
        Box::new(self.clone())
    }
    fn dyn_cmp(&self, other: &dyn Monitor<P>) -> Ordering {
        self.possible.cmp(&downcast::<P, Self>(other).possible)
    }
    fn dyn_eq(&self, other: &dyn Monitor<P>) -> bool {
        self.possible == downcast::<P, Self>(other).possible
    }
    fn dyn_hash(&self, mut hasher: &mut dyn Hasher) {
        self.possible.hash(&mut hasher);
    }
    fn is_stateful(&self) -> bool {
        true
    }
    fn as_any(&self) -> &dyn Any {
        self
    }
    fn refinement(&self) -> Option<RefinementKind> {
        Some(match &self.spec.visible {
            Visible::Events(_) => RefinementKind::Events,
            Visible::Actions(_) => RefinementKind::Actions,
        })
    }
}

/// The number of alternatives that a failure shows.
const MAX_SHOWN: usize = 3;

/// Lists the alternatives that are most like `target`. Each is given as the text to compare and the
/// text to show.
#[inline]
fn closest(target: &str, mut alternatives: Vec<(String, String)>) -> String {
    if alternatives.is_empty() {
        return "none".to_string();
    }
    alternatives.sort_by_cached_key(|(text, _)| distance(target, text));
    let shown: Vec<&str> =
        alternatives.iter().take(MAX_SHOWN).map(|(_, text)| text.as_str()).collect();
    match alternatives.len() - shown.len() {
        0 => shown.join("; "),
        more => format!("{} (and {more} more)", shown.join("; ")),
    }
}

/// Returns the edit distance between two texts, counted in names and numbers.
#[inline]
fn distance(one: &str, other: &str) -> usize {
    let [mut one, mut other] = [one, other].map(|text| {
        let words = text.split(|c: char| !c.is_alphanumeric());
        words.filter(|word| !word.is_empty()).collect::<Vec<_>>()
    });
    // Large states mostly agree, and the distance takes quadratic time.
    let prefix = one.iter().zip(&other).take_while(|(one, other)| one == other).count();
    one.drain(..prefix);
    other.drain(..prefix);
    while !one.is_empty() && one.last() == other.last() {
        one.pop();
        other.pop();
    }
    strsim::generic_levenshtein(&one, &other)
}
