//! Computes the successors of a transition system's states. This part knows their type, so no state
//! or action is boxed. The search itself refers to them by index.

use std::any::Any;
use std::mem::{replace, swap, take};

use crate::protocol::transitions::state_key::KeyedDrafts;
use crate::protocol::transitions::storage::{StateDraft, StateDrafts};
use crate::protocol::transitions::{ACTION_DELAY, ActionsTaken, Enabled};
use crate::protocol::{Data, FairAction, Fairness, Node, StateList, StoredStates, Transitions};
use crate::util::lists::map_vec;

/// This many states are expanded twice to check purity, and after them one in each interval.
const MIN_PURITY_CHECKS: usize = 10_000;
const PURITY_INTERVAL: usize = 64;

/// Returns a note if a search of this many states checks purity in only some of them.
pub(crate) fn purity_note(states: usize) -> Option<String> {
    (states > MIN_PURITY_CHECKS).then(|| {
        format!(
            "determinism was checked in {MIN_PURITY_CHECKS} states, then in one in \
             {PURITY_INTERVAL}"
        )
    })
}

/// Holds the successors of one state, in the order of their actions. Each thread of a search has
/// its own. Each `node` argument is a [`Node`] of the transition system.
pub trait StateExpander {
    /// Makes a new expander look states up by the system's key, if it has one.
    fn load_key(&mut self);
    /// Promises that [`action`](Self::action) and [`step_to`](Self::step_to) are not called. The
    /// successors of an adapted model then have another order.
    fn skip_names(&mut self);
    /// Returns an empty list for this system's states.
    fn new_list(&self) -> StateList;
    /// Stores an initial state, if it is new. Returns whether it is.
    fn begin_with(&mut self, stored: &mut StoredStates, node: &dyn Any) -> bool;
    /// Computes the successors of a stored state and returns their number, or `None` if `next` is
    /// not pure.
    fn expand(&mut self, stored: &StoredStates, state: usize) -> Option<usize>;
    /// Whether the user could store the states more compactly.
    fn suggests_compact(&self) -> bool;
    /// Returns the hashes of all stored states, if the system adapts a model that has its own.
    fn model_hashes(&self, stored: &StoredStates) -> Option<Vec<u64>>;
    /// Returns the hash of a stored state that [includes its text](StoredStates::hash_texts).
    fn hash_with_text(&mut self, list: &StateList, offset: u32) -> u32;
    /// Returns whether a successor has the same text as the stored state that equals it, if any.
    fn has_stored_text(&mut self, stored: &StoredStates, successor: usize) -> bool;
    /// Returns the offset of a successor, if it is stored.
    fn offset_of(&self, stored: &StoredStates, successor: usize) -> Option<u32>;
    /// Returns the hash by which a successor is looked up.
    fn hash_of(&self, successor: usize) -> u32;
    /// Returns whether a lookup of a successor accepts the state at a place in a list.
    fn is_at(&self, successor: usize, list: &StateList, offset: u32) -> bool;
    /// Returns the [`Transitions::State`] that was expanded last. Fairness must be loaded.
    fn expanded(&self) -> &dyn Any;
    /// Whether a successor differs from that state.
    fn changes_state(&mut self, stored: &StoredStates, successor: usize) -> bool;
    /// Returns the [`Transitions::State`] of a successor.
    fn successor(&mut self, successor: usize) -> &dyn Any;
    /// Returns the [`Transitions::Action`] that leads to a successor.
    fn action(&self, successor: usize) -> &dyn Any;
    /// Asks the system for its fairness conditions.
    fn load_fairness(&mut self) -> Vec<FairAction>;
    /// Calls `includes` with the index of each loaded condition that accepts the step to a
    /// successor.
    fn fair_actions_of(&self, successor: usize, includes: &mut dyn FnMut(usize));
    /// Puts a successor into a node, and leaves its timers as they are.
    fn read_successor(&self, successor: usize, node: &mut dyn Any);
    /// Exchanges a successor with the state of a node, if it is kept whole. Returns whether it is.
    fn swap_successor(&mut self, successor: usize, node: &mut dyn Any) -> bool;
    /// Puts a state of a list into a node, and leaves its timers as they are.
    fn read(&self, list: &StateList, offset: u32, node: &mut dyn Any);
    /// Exchanges a state of a list with that of a node, if it is kept whole. Returns whether it is.
    fn swap(&self, list: &mut StateList, offset: u32, node: &mut dyn Any) -> bool;
    /// Sets the timers of a node to the actions that are enabled in its state. If `next` panics,
    /// the node has none.
    fn set_timers(&mut self, node: &mut dyn Any);
    /// Moves a successor to the end of a list. Returns its hash, and how many of its places a
    /// lookup compares.
    fn move_to(&mut self, successor: usize, list: &mut StateList) -> (u32, usize);
    /// Returns the index of the enabled action that leads to a successor, and its choices.
    fn step_to(&self, successor: usize) -> (usize, Vec<u32>);
}

pub(super) struct TypedExpander<'a, T: Transitions> {
    system: &'a T,
    drafts: Box<dyn StateDrafts<T::State> + 'a>,
    has_key: bool,
    needs_names: bool,
    /// Unless this is loaded, nothing needs a copy of the state in `expanded`.
    fairness: Option<Vec<Fairness<'a, T>>>,
    /// The state that was expanded last, its place, and its successors.
    expanded: T::State,
    expanded_at: u32,
    successors: Vec<(T::Action, StateDraft)>,
    /// A state and a list whose memory is reused.
    next: T::State,
    spare: Vec<(T::Action, StateDraft)>,
}

impl<'a, T: Transitions> TypedExpander<'a, T> {
    pub(super) fn new(system: &'a T, state: &T::State) -> Self {
        TypedExpander {
            system,
            drafts: (T::STORAGE.new_drafts)(state),
            has_key: false,
            needs_names: true,
            fairness: None,
            expanded: state.clone(),
            expanded_at: 0,
            next: state.clone(),
            successors: Vec::new(),
            spare: Vec::new(),
        }
    }

    /// Takes every action in `borrowed`, or else in `expanded`. One that leads to the same state
    /// twice counts once.
    fn take_actions(&mut self, borrowed: Option<&T::State>) -> Vec<(T::Action, StateDraft)> {
        let drafts = &mut *self.drafts;
        let taken = if self.needs_names {
            ActionsTaken::Each(drafts)
        } else {
            ActionsTaken::Unnamed(drafts)
        };
        let state = borrowed.unwrap_or(&self.expanded);
        let mut steps = Enabled::collect(self.system, state, taken, take(&mut self.spare));
        for index in (1..steps.len()).rev() {
            let (action, draft) = &steps[index];
            if steps[index - 1].0 != *action {
                continue;
            }
            let mut same_action =
                steps[..index].iter().rev().take_while(|(other, _)| other == action);
            if same_action.any(|(_, other)| self.drafts.are_equal(*draft, *other)) {
                steps.remove(index);
            }
        }
        steps
    }

    fn find(&self, stored: &StoredStates, draft: StateDraft) -> Option<u32> {
        stored.find(draft.hash, |offset| self.drafts.is_at(draft, stored.list(), offset))
    }

    fn is_repeatable(&mut self, borrowed: Option<&T::State>) -> bool {
        self.spare = self.take_actions(borrowed);
        let mut pairs = self.successors.iter().zip(&self.spare);
        self.successors.len() == self.spare.len()
            && pairs.all(|(one, other)| one.0 == other.0 && self.drafts.are_equal(one.1, other.1))
    }
}

fn hash_with_text(state: &impl Data) -> u32 {
    StateDraft::new(0, (state, format!("{state:?}"))).hash
}

const OWN_NODE: &str = "a node of this system";

impl<T: Transitions> StateExpander for TypedExpander<'_, T> {
    fn load_key(&mut self) {
        if let Some(key) = self.system.state_key() {
            let inner = (T::STORAGE.new_drafts)(&self.expanded);
            self.drafts = Box::new(KeyedDrafts { inner, key });
            self.has_key = true;
        }
    }

    fn skip_names(&mut self) {
        self.needs_names = false;
    }

    fn new_list(&self) -> StateList {
        self.drafts.new_list()
    }

    fn begin_with(&mut self, stored: &mut StoredStates, node: &dyn Any) -> bool {
        self.drafts.clear();
        self.drafts.begin_draft(&node.downcast_ref::<Node<T>>().expect(OWN_NODE).state);
        let draft = self.drafts.end_draft();
        if self.find(stored, draft).is_some() {
            return false;
        }
        stored.push(&mut |list| {
            self.drafts.store(draft, list);
            draft.hash
        });
        true
    }

    fn expand(&mut self, stored: &StoredStates, state: usize) -> Option<usize> {
        self.drafts.clear();
        self.expanded_at = stored.offset(state);
        let borrowed = self.drafts.borrow(stored.list(), self.expanded_at);
        if borrowed.is_none() || self.fairness.is_some() {
            self.drafts.read(stored.list(), self.expanded_at, &mut self.expanded);
        }
        let successors = self.take_actions(borrowed);
        self.spare = replace(&mut self.successors, successors);
        if T::STORAGE.model_hash.is_some() && stored.hashes_texts() {
            for (_, draft) in &mut self.successors {
                self.drafts.read_draft(*draft, &mut self.next);
                draft.hash = hash_with_text(&self.next);
            }
        }
        stored.prefetch(self.successors.iter().map(|(_, draft)| draft.hash));
        let repeats = state < MIN_PURITY_CHECKS || state.is_multiple_of(PURITY_INTERVAL);
        (!repeats || self.is_repeatable(borrowed)).then_some(self.successors.len())
    }

    fn suggests_compact(&self) -> bool {
        T::STORAGE.suggests_compact
    }

    fn model_hashes(&self, stored: &StoredStates) -> Option<Vec<u64>> {
        let hash = T::STORAGE.model_hash?;
        let states =
            stored.offsets().iter().map(|offset| self.drafts.borrow(stored.list(), *offset));
        states.map(|state| state.map(hash)).collect()
    }

    fn hash_with_text(&mut self, list: &StateList, offset: u32) -> u32 {
        self.drafts.read(list, offset, &mut self.next);
        hash_with_text(&self.next)
    }

    fn has_stored_text(&mut self, stored: &StoredStates, successor: usize) -> bool {
        let Some(offset) = self.offset_of(stored, successor) else { return true };
        self.successor(successor);
        hash_with_text(&self.next) == self.hash_with_text(stored.list(), offset)
    }

    fn offset_of(&self, stored: &StoredStates, successor: usize) -> Option<u32> {
        self.find(stored, self.successors[successor].1)
    }

    fn hash_of(&self, successor: usize) -> u32 {
        self.successors[successor].1.hash
    }

    fn is_at(&self, successor: usize, list: &StateList, offset: u32) -> bool {
        self.drafts.is_at(self.successors[successor].1, list, offset)
    }

    fn expanded(&self) -> &dyn Any {
        &self.expanded
    }

    fn changes_state(&mut self, stored: &StoredStates, successor: usize) -> bool {
        if self.has_key {
            self.successor(successor);
            return self.next != self.expanded;
        }
        !self.drafts.is_at(self.successors[successor].1, stored.list(), self.expanded_at)
    }

    fn successor(&mut self, successor: usize) -> &dyn Any {
        self.drafts.read_draft(self.successors[successor].1, &mut self.next);
        &self.next
    }

    fn action(&self, successor: usize) -> &dyn Any {
        &self.successors[successor].0
    }

    fn load_fairness(&mut self) -> Vec<FairAction> {
        map_vec(self.fairness.insert(self.system.fairness()), |fair| fair.action.clone())
    }

    fn fair_actions_of(&self, successor: usize, includes: &mut dyn FnMut(usize)) {
        for (index, fair) in self.fairness.iter().flatten().enumerate() {
            if (fair.includes)(&self.expanded, &self.successors[successor].0) {
                includes(index);
            }
        }
    }

    fn read_successor(&self, successor: usize, node: &mut dyn Any) {
        let node = node.downcast_mut::<Node<T>>().expect(OWN_NODE);
        self.drafts.read_draft(self.successors[successor].1, &mut node.state);
    }

    fn swap_successor(&mut self, successor: usize, node: &mut dyn Any) -> bool {
        let node = node.downcast_mut::<Node<T>>().expect(OWN_NODE);
        self.drafts.swap(self.successors[successor].1, &mut node.state)
    }

    fn read(&self, list: &StateList, offset: u32, node: &mut dyn Any) {
        let node = node.downcast_mut::<Node<T>>().expect(OWN_NODE);
        self.drafts.read(list, offset, &mut node.state);
    }

    fn swap(&self, list: &mut StateList, offset: u32, node: &mut dyn Any) -> bool {
        let node = node.downcast_mut::<Node<T>>().expect(OWN_NODE);
        self.drafts.borrow_mut(list, offset).map(|state| swap(state, &mut node.state)).is_some()
    }

    fn set_timers(&mut self, node: &mut dyn Any) {
        let Node { state, timers, .. } = node.downcast_mut::<Node<T>>().expect(OWN_NODE);
        timers.clear();
        self.spare =
            Enabled::collect(self.system, state, ActionsTaken::None, take(&mut self.spare));
        self.spare.dedup_by(|(one, _), (other, _)| one == other);
        let delay = ACTION_DELAY.into();
        timers.extend(self.spare.drain(..).map(|(action, _)| (action, delay)));
    }

    fn move_to(&mut self, successor: usize, list: &mut StateList) -> (u32, usize) {
        let (_, draft) = self.successors[successor];
        (draft.hash, self.drafts.store(draft, list))
    }

    fn step_to(&self, successor: usize) -> (usize, Vec<u32>) {
        let mut choice = successor;
        for (action, steps) in self.successors.chunk_by(|one, other| one.0 == other.0).enumerate() {
            if choice < steps.len() {
                return (action, Vec::from_iter((steps.len() > 1).then_some(choice as u32)));
            }
            choice -= steps.len();
        }
        unreachable!("the state has that successor")
    }
}
