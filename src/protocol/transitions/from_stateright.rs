//! A `stateright::Model` as a transition system.

use std::any::Any;
use std::cmp::Ordering;
use std::collections::BTreeMap;
use std::fmt::{self, Debug};
use std::hash::{BuildHasher, Hash, Hasher};
use std::ops::Deref;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::{Arc, Mutex, PoisonError};

use rustc_hash::FxSeededState;
use serde::{Deserialize, Serialize};
use stateright::Model;

use crate::protocol::node::scenario_error;
use crate::protocol::panic_site::Postponed;
use crate::protocol::transitions::storage::StateStorage;
use crate::protocol::transitions::{ActionsTaken, Enabled, LoopAdvice};
use crate::protocol::{Fairness, Transitions};
use crate::util::lists::SharedSort;
use crate::util::scan::tokens;

/// A `stateright::Model` with the traits that Stateright needs to check it and print a path.
pub trait StaterightModel:
    Model<State: Clone + Debug + Hash + PartialEq + Send + Sync, Action: Debug> + Send + Sync + 'static
{
}

impl<M> StaterightModel for M where
    M: Model<State: Clone + Debug + Hash + PartialEq + Send + Sync, Action: Debug>
        + Send
        + Sync
        + 'static
{
}

/// The transition system of [`Scenario::from_stateright`](crate::Scenario::from_stateright). It
/// dereferences to the model.
///
/// A model can be neither compared nor saved. So all values are equal, and a file is replayed on the
/// model of the given scenario.
#[derive(Serialize, Deserialize)]
#[serde(bound = "")]
pub struct StaterightSystem<M> {
    /// `None` if it was read from a file.
    #[serde(skip)]
    model: Option<Arc<M>>,
}

/// A state of a [`StaterightSystem`]. It dereferences to the model's state.
///
/// States are equal only if both `Hash` and `==` say so, so either may omit a field.
#[derive(Clone, PartialEq)]
pub struct StaterightState<S> {
    hash: u64,
    state: S,
}

/// An action of a [`StaterightSystem`]. It prints and is saved as its `Model::format_action`.
/// Actions with the same name are one action with several effects.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(transparent)]
pub struct StaterightAction {
    /// Its position among the successors of its state, where a search needs no name. Otherwise 0.
    #[serde(skip)]
    number: u32,
    name: Option<Box<str>>,
}

impl<M: StaterightModel> Transitions for StaterightSystem<M> {
    type State = StaterightState<M::State>;
    type Action = StaterightAction;
    const STORAGE: StateStorage<Self::State> = StateStorage {
        suggests_compact: false,
        model_hash: Some(|state| state.hash),
        ..StateStorage::WHOLE
    };
    const LOOP_ADVICE: Option<LoopAdvice> = Some(redelivery);
    const ASSUMPTION: Option<&'static str> =
        Some("steps beyond Model::within_boundary do not exist");

    fn first(&self) -> Vec<Self::State> {
        let within = self.init_states().into_iter().filter(|state| self.within_boundary(state));
        // This is the order of `cmp_for_files`, which would format a state for each comparison.
        let states = within.map(StaterightState::new).map(|state| (format!("{state:?}"), state));
        let mut states = Vec::from_iter(states);
        states.shared_sort();
        states.into_iter().map(|(_, state)| state).collect()
    }

    fn next(&self, state: &Self::State, enabled: &mut Enabled<'_, Self>) {
        // A model may list its actions in the order of a hash table, which differs in each call.
        let panics = if let ActionsTaken::Unnamed(drafts) = &mut enabled.taken {
            // Each draft frees an old one at once, so the allocator can reuse its memory.
            let mut steps = Vec::with_capacity(32);
            let add = |_, next: Self::State| steps.push((next.hash, drafts.add_draft(next)));
            let panics = self.for_each_step(state, false, add);
            steps.sort_by_key(|(hash, _)| *hash);
            for (_, draft) in steps {
                enabled.actions.push((enabled.next_action(None), draft));
            }
            panics
        } else {
            let needs_names = !matches!(enabled.taken, ActionsTaken::Count(_));
            let mut steps = Vec::new();
            let panics = self.for_each_step(state, needs_names, |name, to| steps.push((name, to)));
            if needs_names {
                steps.shared_sort_by(|a, b| a.0.cmp(&b.0).then_with(|| a.1.cmp_for_files(&b.1)));
            }
            for (name, next) in steps {
                enabled.add(enabled.next_action(name), |state| *state = next);
            }
            panics
        };

        // A panic belongs to the step that takes its action, and not to the one that enables it.
        for (name, panic) in panics {
            enabled.add(enabled.next_action(name), |_| panic.resume());
        }
    }

    fn fairness(&self) -> Vec<Fairness<'_, Self>> {
        vec![Fairness::weak("Next", |_, _| true)]
    }
}

/// Explains a loop that only delivers the copies in the default network of an `ActorModel`. A model is
/// generic, so only its text shows that it is one.
fn redelivery(state: &str, actions: &[String]) -> Option<String> {
    let duplicates = state.contains("ActorModelState {") && state.contains("UnorderedDuplicating(");
    let is_delivery = |action: &String| action.starts_with("Id(") && action.contains(" → ");
    (duplicates && !actions.is_empty() && actions.iter().all(is_delivery)).then(|| {
        "the loop only delivers the same messages again, which Stateright's default network can do \
         forever; if yours cannot, call `init_network(Network::new_unordered_nonduplicating([]))`, \
         and `within_boundary` to limit the messages in flight if actors retransmit"
            .to_string()
    })
}

/// Sorts the items of each set and map in `Debug` output, so that equal hash tables have equal texts.
fn with_sorted_sets(text: &str) -> String {
    let mut sorted = String::new();
    // For each open bracket, the offset in `sorted` of each of its items.
    let mut open: Vec<Vec<usize>> = Vec::new();
    for (_, token) in tokens(text) {
        // The braces of a struct have spaces inside.
        if matches!(token, ")" | "]" | "}")
            && let Some(starts) = open.pop()
            && token == "}"
            && !sorted.ends_with(' ')
        {
            let ends = starts[1..].iter().map(|next| next - ", ".len()).chain([sorted.len()]);
            let mut items =
                Vec::from_iter(starts.iter().zip(ends).map(|(start, end)| &sorted[*start..end]));
            items.shared_sort();
            let items = items.join(", ");
            sorted.replace_range(starts[0].., &items);
        }

        sorted += token;
        if matches!(token, "(" | "[" | "{") {
            open.push(vec![sorted.len()]);
        } else if let Some(starts) = open.last_mut().filter(|_| sorted.ends_with(", ")) {
            starts.push(sorted.len());
        }
    }
    sorted
}

impl<M: StaterightModel> Enabled<'_, StaterightSystem<M>> {
    fn next_action(&self, name: Option<Box<str>>) -> StaterightAction {
        let number = if name.is_some() { 0 } else { self.actions.len() as u32 };
        StaterightAction { number, name }
    }
}

impl<M: StaterightModel> StaterightSystem<M> {
    /// Visits the name and the target of each step within the boundary. Returns the actions that
    /// have panicked.
    fn for_each_step(
        &self,
        state: &M::State,
        needs_names: bool,
        mut visit: impl FnMut(Option<Box<str>>, StaterightState<M::State>),
    ) -> Vec<(Option<Box<str>>, Postponed)> {
        let model: &M = self;
        let mut actions = Vec::with_capacity(16);
        model.actions(state, &mut actions);
        let mut panics = Vec::new();
        for action in actions {
            let name = needs_names.then(|| with_sorted_sets(&model.format_action(&action)).into());
            match catch_unwind(AssertUnwindSafe(|| model.next_state(state, action))) {
                Ok(Some(next)) if model.within_boundary(&next) => {
                    visit(name, StaterightState::new(next));
                }
                Ok(_) => {}
                Err(payload) => panics.push((name, Postponed::new(payload))),
            }
        }
        panics
    }
}

impl<M> StaterightSystem<M> {
    pub(crate) fn new(model: M) -> Self {
        StaterightSystem { model: Some(Arc::new(model)) }
    }
}

impl<M> Deref for StaterightSystem<M> {
    type Target = M;

    fn deref(&self) -> &M {
        self.model.as_deref().unwrap_or_else(|| {
            scenario_error("a file has no Stateright model: use Scenario::from_stateright")
        })
    }
}

impl<M> Clone for StaterightSystem<M> {
    fn clone(&self) -> Self {
        StaterightSystem { model: self.model.clone() }
    }
}

impl<M> PartialEq for StaterightSystem<M> {
    fn eq(&self, _: &Self) -> bool {
        true
    }
}

impl<M> Eq for StaterightSystem<M> {}

impl<M> PartialOrd for StaterightSystem<M> {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl<M> Ord for StaterightSystem<M> {
    fn cmp(&self, _: &Self) -> Ordering {
        Ordering::Equal
    }
}

impl<M> Hash for StaterightSystem<M> {
    fn hash<H: Hasher>(&self, _: &mut H) {}
}

impl<M> Debug for StaterightSystem<M> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("StaterightSystem")
    }
}

impl<S: Hash> StaterightState<S> {
    fn new(state: S) -> Self {
        // Without a seed, leading zeros would not affect the hash.
        StaterightState { hash: FxSeededState::with_seed(0x9e37_79b9).hash_one(&state), state }
    }
}

impl<S: Clone + PartialEq + Send + 'static> StaterightState<S> {
    /// Orders the alternatives of a choice. A file has its index, and a hash may change with the build.
    fn cmp_for_files(&self, other: &Self) -> Ordering
    where
        S: Debug,
    {
        format!("{self:?}").cmp(&format!("{other:?}")).then_with(|| self.cmp(other))
    }

    /// Numbers different states that have the same hash, in the order in which they are compared.
    /// Nothing else can order them, because `Debug` may be incomplete too. Such states stay in memory,
    /// but a search orders only the alternatives of one action.
    fn rank(&self) -> usize {
        static SEEN: Mutex<BTreeMap<u64, Vec<Box<dyn Any + Send>>>> = Mutex::new(BTreeMap::new());
        let mut seen = SEEN.lock().unwrap_or_else(PoisonError::into_inner);
        let colliding = seen.entry(self.hash).or_default();
        let known = colliding.iter().position(|other| other.downcast_ref() == Some(&self.state));
        known.unwrap_or_else(|| {
            colliding.push(Box::new(self.state.clone()));
            colliding.len() - 1
        })
    }
}

impl<S> Deref for StaterightState<S> {
    type Target = S;

    fn deref(&self) -> &S {
        &self.state
    }
}

impl<S: PartialEq> Eq for StaterightState<S> {}

impl<S: Clone + PartialEq + Send + 'static> PartialOrd for StaterightState<S> {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl<S: Clone + PartialEq + Send + 'static> Ord for StaterightState<S> {
    fn cmp(&self, other: &Self) -> Ordering {
        match self.hash.cmp(&other.hash) {
            Ordering::Equal if self.state != other.state => self.rank().cmp(&other.rank()),
            order => order,
        }
    }
}

impl<S> Hash for StaterightState<S> {
    fn hash<H: Hasher>(&self, hasher: &mut H) {
        hasher.write_u64(self.hash);
    }
}

impl<S: Debug> Debug for StaterightState<S> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if f.alternate() {
            return self.state.fmt(f);
        }
        f.write_str(&with_sorted_sets(&format!("{:?}", self.state)))
    }
}

impl Debug for StaterightAction {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.name {
            Some(name) => f.write_str(name),
            None => write!(f, "action {}", self.number),
        }
    }
}
