//! Plain transition systems: initial states, and actions that lead from one state to the next.
//!
//! The engines treat one as a protocol with a single node. Each enabled action is a pending timer,
//! and firing the timer takes the action. A specialised search bypasses the timers ([`Steps`]).

pub(crate) mod compact;
pub(crate) mod fair_actions;
#[cfg(feature = "stateright")]
pub(crate) mod from_stateright;
mod pages;
pub(crate) mod small_set;
pub(crate) mod state_expander;
pub(crate) mod state_key;
pub(crate) mod storage;
pub(crate) mod stored_states;

use crate::protocol::node::try_user_code;
use crate::protocol::transitions::state_expander::TypedExpander;
use crate::protocol::transitions::state_key::StateKey;
use crate::protocol::transitions::storage::{StateDraft, StateDrafts, StateStorage, WholeDrafts};
use crate::protocol::{
    Data, Fairness, Node, NodeId, Nothing, Outbox, Protocol, Shared, Span, StateExpander,
    StateView, World,
};
use crate::util::scan::unquoted;

/// Returns a remark on a loop, given the `Debug` output of its first state and of its actions.
pub type LoopAdvice = fn(&str, &[String]) -> Option<String>;

/// A transition system in the style of TLA+: states and actions, without nodes or messages.
///
/// It is automatically a [`Protocol`] with a single node, so every engine works on it.
/// [`Scenario::of`](crate::Scenario::of) creates a scenario for it.
///
/// ```
#[doc = include_str!("../../../examples/die_hard.rs")]
/// ```
#[doc(alias("Model", "Spec", "TLA+"))]
#[diagnostic::on_unimplemented(
    message = "`{Self}` is neither a protocol nor a transition system",
    label = "write `impl Protocol for {Self}` or `impl Transitions for {Self}`"
)]
pub trait Transitions: Data {
    /// The state of the whole system: the `VARIABLES` of a TLA+ specification.
    #[doc(alias = "VARIABLES")]
    type State: Data;
    /// An action, with its arguments if it has any.
    type Action: Data;

    /// How a search stores states. [`StateStorage::COMPACT`] makes a large search several times
    /// smaller, and often faster.
    const STORAGE: StateStorage<Self::State> = StateStorage::WHOLE;

    /// What every check of an adapted model assumes.
    #[doc(hidden)]
    const ASSUMPTION: Option<&'static str> = None;

    /// Explains the loops that the library of an adapted model causes.
    #[doc(hidden)]
    const LOOP_ADVICE: Option<LoopAdvice> = None;

    /// Returns the initial states, like `Init` in TLA+.
    #[doc(alias("Init", "init_states"))]
    fn first(&self) -> Vec<Self::State>;

    /// Adds every action that is enabled in `state` to `enabled`, with its effect, like `Next` in
    /// TLA+.
    #[doc(alias("next_state", "actions"))]
    fn next(&self, state: &Self::State, enabled: &mut Enabled<'_, Self>);

    /// Returns the fairness conditions, which rule out behaviours that neglect an action forever.
    /// Only temporal properties, such as [`leads_to`](crate::Scenario::leads_to), depend on them.
    ///
    /// The default has none, so a behaviour may stop in any state. For a condition with parameters
    /// ("for each client"), return one for each value.
    #[doc(alias("WF", "SF", "liveness"))]
    fn fairness(&self) -> Vec<Fairness<'_, Self>> {
        Vec::new()
    }

    /// Returns the key by which a search compares states, for symmetry or a view. By default it
    /// compares whole states.
    ///
    /// Do not sort the state in [`next`](Self::next) instead. Properties of steps and refinements
    /// would see the sorting as part of each step, and could pass wrongly.
    fn state_key(&self) -> Option<StateKey<'_, Self>> {
        None
    }

    /// Returns the name of `action` in traces. The default is its `Debug` output without quotes.
    #[doc(alias = "format_action")]
    fn in_words(&self, action: &Self::Action) -> String {
        let printed = format!("{action:?}");
        unquoted(&printed).unwrap_or(printed)
    }

    /// Describes a state for traces, diagrams and the `play` page; see [`Protocol::describe_state`].
    fn describe_state(&self, state: &Self::State, view: &mut StateView) {
        let _ = (state, view);
    }

    /// Selects the fields and logs that the `play` page shows; see [`Protocol::visualize`].
    fn visualize(&self, state: &Self::State, view: &mut StateView) {
        let _ = (state, view);
    }

    /// Returns the actions that are enabled in `state`, sorted.
    fn enabled(&self, state: &Self::State) -> Vec<Self::Action> {
        let enabled = Enabled::collect(self, state, ActionsTaken::None, Vec::new());
        let mut actions: Vec<Self::Action> =
            enabled.into_iter().map(|(action, _)| action).collect();
        actions.dedup();
        actions
    }

    /// Returns the distinct steps from `state`, each as its action and the next state, sorted by
    /// action. Steps that leave the state unchanged are included.
    #[doc(alias("next_states", "next_steps"))]
    fn successors(&self, state: &Self::State) -> Vec<(Self::Action, Self::State)> {
        let mut states = WholeDrafts::new();
        let mut steps: Vec<(Self::Action, Self::State)> = Vec::new();
        let taken = ActionsTaken::Each(&mut states);
        for (action, draft) in Enabled::collect(self, state, taken, Vec::new()) {
            let next = states.take_draft(draft);
            let mut same_action = steps.iter().rev().take_while(|(other, _)| *other == action);
            if same_action.all(|(_, other)| *other != next) {
                steps.push((action, next));
            }
        }
        steps
    }
}

/// Collects the enabled actions in [`Transitions::next`].
#[derive(Debug)]
pub struct Enabled<'a, T: Transitions> {
    state: &'a T::State,
    taken: ActionsTaken<'a, T::Action, T::State>,
    /// The actions, and their successors if all are taken.
    actions: Vec<(T::Action, StateDraft)>,
}

/// Which actions' effects are evaluated.
#[derive(Debug)]
enum ActionsTaken<'a, A, S> {
    None,
    /// None, and the actions are only counted.
    Count(&'a mut usize),
    /// One action. The list receives its distinct successors.
    One(&'a A, &'a mut Vec<S>),
    Each(&'a mut dyn StateDrafts<S>),
    /// Like `Each`, but only fairness sees the actions, so an adapter may number them.
    Unnamed(&'a mut dyn StateDrafts<S>),
}

impl<'a, T: Transitions> Enabled<'a, T> {
    /// Returns the enabled actions, sorted, each as often as it was added. Reuses the memory of
    /// `actions`.
    fn collect(
        system: &T,
        state: &'a T::State,
        taken: ActionsTaken<'a, T::Action, T::State>,
        mut actions: Vec<(T::Action, StateDraft)>,
    ) -> Vec<(T::Action, StateDraft)> {
        actions.clear();
        let mut enabled = Enabled { state, taken, actions };
        system.next(state, &mut enabled);
        enabled.actions.sort_by(|(one, _), (other, _)| one.cmp(other));
        enabled.actions
    }

    /// Enables `action`, whose effect is `change`. Whatever `change` does not modify stays the
    /// same, so there is no need for `UNCHANGED`.
    ///
    /// An action that is added several times is nondeterministic: it may have any of the effects.
    #[inline(always)]
    pub fn add(&mut self, action: impl Into<T::Action>, change: impl FnOnce(&mut T::State)) {
        let action = action.into();
        let mut draft = StateDraft::default();
        match &mut self.taken {
            ActionsTaken::Each(drafts) | ActionsTaken::Unnamed(drafts) => {
                change(drafts.begin_draft(self.state));
                draft = drafts.end_draft();
            }
            ActionsTaken::One(taken, states) if **taken == action => {
                let mut state = self.state.clone();
                change(&mut state);
                if !states.contains(&state) {
                    states.push(state);
                }
            }
            ActionsTaken::Count(count) => return **count += 1,
            ActionsTaken::One(..) | ActionsTaken::None => {}
        }
        self.actions.push((action, draft));
    }
}

/// The interface for the specialised search of a transition system, which uses no timers.
#[doc(hidden)]
pub trait Steps<P: Protocol> {
    /// Creates an expander for one thread. The argument is any state, for use as scratch space.
    fn expander(&self, state: &P::State) -> Box<dyn StateExpander + '_>;
    /// Returns the node that is in `state`.
    fn node(&self, state: &P::State) -> Node<P>;
    /// Returns the initial states from the index `from` on. The caller catches panics.
    fn initial_states(&self, from: usize) -> Box<dyn ExactSizeIterator<Item = P::State>>;
    /// Returns why states with equal keys are equivalent, if the system has a [`StateKey`].
    fn key_reason(&self) -> Option<String>;
    /// Returns [`Transitions::LOOP_ADVICE`].
    fn loop_advice(&self) -> Option<LoopAdvice>;
}

impl<T: Transitions> Steps<T> for T {
    fn expander(&self, state: &T::State) -> Box<dyn StateExpander + '_> {
        Box::new(TypedExpander::new(self, state))
    }

    fn node(&self, state: &T::State) -> Node<T> {
        let timers = self.enabled(state).into_iter().map(|action| (action, ACTION_DELAY.into()));
        Node { state: state.clone(), timers: timers.collect(), up: true, clock: None }
    }

    fn initial_states(&self, from: usize) -> Box<dyn ExactSizeIterator<Item = T::State>> {
        Box::new(self.first().into_iter().skip(from))
    }

    fn key_reason(&self) -> Option<String> {
        self.state_key().map(|key| key.reason)
    }

    fn loop_advice(&self) -> Option<LoopAdvice> {
        T::LOOP_ADVICE
    }
}

/// The delay of every action in simulation. It is the same for all, so each is equally likely to be
/// next.
const ACTION_DELAY: std::ops::Range<Span> = Span::millis(1)..Span::millis(100);

impl<T: Transitions> Protocol for T {
    type State = T::State;
    type Message = Nothing;
    type Timer = T::Action;
    type Input = Nothing;
    type Event = Nothing;

    fn start(&self, out: &mut Outbox<Self>) -> T::State {
        let initial = out.initial_states.take().unwrap_or_else(|| self.first());
        assert!(!initial.is_empty(), "`Transitions::first` returns no initial state");
        let state = initial[choose_index(initial.len(), out)].clone();
        out.initial_states = out.keeps_initial_states.then_some(initial);
        enabled_on_entry(self, &state, out)
            .into_iter()
            .for_each(|action| out.set_timer(action, ACTION_DELAY));
        state
    }

    fn describe_state(&self, state: &T::State, view: &mut StateView) {
        Transitions::describe_state(self, state, view);
    }

    fn visualize(&self, state: &T::State, view: &mut StateView) {
        Transitions::visualize(self, state, view);
    }

    fn on_message(&self, _: &mut T::State, _: NodeId, message: Nothing, _: &mut Outbox<Self>) {
        match message {}
    }

    fn on_timeout(&self, state: &mut T::State, action: T::Action, out: &mut Outbox<Self>) {
        let mut states = Vec::new();
        let taken = ActionsTaken::One(&action, &mut states);
        let before = Enabled::collect(self, state, taken, Vec::new());
        *state = states.swap_remove(choose_index(states.len(), out));
        let after = enabled_on_entry(self, state, out);
        for (action, _) in before {
            if after.binary_search(&action).is_err() {
                out.cancel_timer(action);
            }
        }
        after.into_iter().for_each(|action| out.set_timer(action, ACTION_DELAY));
    }

    fn action(&self, action: &T::Action) -> Option<String> {
        Some(self.in_words(action))
    }

    fn assumes(&self) -> Option<String> {
        T::ASSUMPTION.map(str::to_string)
    }

    fn as_transitions(&self) -> Option<&dyn Steps<T>> {
        Some(self)
    }
}

/// Returns whether no action is enabled in `state`, without listing them.
pub(crate) fn is_deadlocked<T: Transitions>(system: &T, state: &T::State) -> bool {
    let mut count = 0;
    Enabled::collect(system, state, ActionsTaken::Count(&mut count), Vec::new());
    count == 0
}

/// Chooses the index of one of `states` states. A single state records no choice.
fn choose_index<T: Transitions>(states: usize, out: &mut Outbox<T>) -> usize {
    match states {
        1 => 0,
        count => out.choose(count as u32) as usize,
    }
}

/// Returns the actions that are enabled in a state that was just reached. As in TLC, `next` need
/// not be defined outside the state constraint: if it panics there, no action is enabled.
fn enabled_on_entry<T: Transitions>(
    system: &T,
    state: &T::State,
    out: &Outbox<T>,
) -> Vec<T::Action> {
    if !out.constraints.is_empty() {
        if let Ok(actions) = try_user_code(|| system.enabled(state)) {
            return actions;
        }
        let node = Node { state: state.clone(), timers: Vec::new(), up: true, clock: out.clock() };
        let world = World { nodes: vec![Shared::new(node)], mail: vec![Default::default()] };
        if !out.constraints.iter().all(|constraint| constraint.includes(system, &world)) {
            return Vec::new();
        }
    }
    system.enabled(state)
}

/// Returns the steps that [`Transitions::successors`] leaves out, because the same action
/// leads to an equal state. The states may still differ in a part that `Eq` ignores.
pub(crate) fn merged_successors<T: Transitions>(
    system: &T,
    state: &T::State,
) -> Vec<(T::Action, T::State)> {
    let mut states = WholeDrafts::new();
    let steps = Enabled::collect(system, state, ActionsTaken::Each(&mut states), Vec::new());
    let mut merged = Vec::new();
    for same_action in steps.chunk_by(|(one, _), (other, _)| one == other) {
        let mut distinct = Vec::new();
        for (action, draft) in same_action {
            let next = states.take_draft(*draft);
            if distinct.contains(&next) {
                merged.push((action.clone(), next))
            } else {
                distinct.push(next)
            }
        }
    }
    merged
}
