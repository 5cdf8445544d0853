//! The visited states of a transition system. This part knows their type, so no state or action is
//! boxed. The search itself refers to them by index.

use std::any::Any;
use std::hint::black_box;
use std::mem::{replace, take};

use crate::lists::each;
use crate::protocol::node::Node;
use crate::protocol::transitions::fair_actions::{FairAction, Fairness};
use crate::protocol::transitions::storage::{StateDraft, StateStore};
use crate::protocol::transitions::{ActionsTaken, Enabled, SOON, Transitions};

/// This many states are expanded twice to check purity, whatever the storage.
const ALWAYS_REPEATED: usize = 10_000;

/// The stored states in order of discovery, and the successors of one of them in the order of their
/// actions. Each `node` argument is a [`Node`] of the transition system.
pub trait StateSpace {
    /// Stores an initial state.
    fn begin_with(&mut self, node: &dyn Any);
    /// Computes the successors of a state and returns their number, or `None` if `next` is not
    /// pure.
    fn expand(&mut self, state: usize) -> Option<usize>;
    /// Whether a successor is already stored, at index `from` or later.
    fn is_stored(&self, successor: usize, from: usize) -> bool;
    /// Returns the index of a successor, if it is stored.
    fn number_of(&mut self, successor: usize) -> Option<usize>;
    /// Returns the [`Transitions::State`] that was expanded last.
    fn expanded(&self) -> &dyn Any;
    /// Whether a successor differs from that state.
    fn changes_state(&self, successor: usize) -> bool;
    /// Returns the [`Transitions::State`] of a successor.
    fn successor(&mut self, successor: usize) -> &dyn Any;
    /// Asks the system for its fairness conditions.
    fn load_fairness(&mut self) -> Vec<FairAction>;
    /// Calls `includes` with the index of each loaded condition that accepts the step to a
    /// successor.
    fn fair_actions_of(&self, successor: usize, includes: &mut dyn FnMut(usize));
    /// Puts a successor into a node, with the actions that are enabled there as its timers.
    fn read_successor(&mut self, successor: usize, node: &mut dyn Any);
    /// Puts a successor into a node, and leaves its timers as they are.
    fn read_state_of(&self, successor: usize, node: &mut dyn Any);
    /// Stores a successor that is new.
    fn store(&mut self, successor: usize);
    /// Returns the index of the enabled action that leads to a successor, and its choices.
    fn step_to(&self, successor: usize) -> (usize, Vec<u32>);
    /// Puts a stored state into a node, and leaves its timers as they are.
    fn read(&self, state: usize, node: &mut dyn Any);
    /// Returns the peak memory in bytes while `more` states are added to the index.
    fn bytes(&self, more: usize) -> usize;
    /// Whether it is about to run out of places.
    fn is_full(&self) -> bool;
}

pub(super) struct TypedSpace<'a, T: Transitions> {
    system: &'a T,
    store: Box<dyn StateStore<T::State>>,
    index: PlaceIndex,
    /// The place of each state.
    places: Vec<u32>,
    numbers: PlaceNumbers,
    fairness: Vec<Fairness<'a, T>>,
    /// The state that was expanded last, its place, and its successors.
    expanded: T::State,
    expanded_at: u32,
    successors: Vec<(T::Action, StateDraft)>,
    /// A state and a list whose memory is reused.
    next: T::State,
    spare: Vec<(T::Action, StateDraft)>,
}

impl<'a, T: Transitions> TypedSpace<'a, T> {
    pub(super) fn new(system: &'a T, state: &T::State) -> Self {
        TypedSpace {
            system,
            store: (T::STORAGE.open)(state),
            index: PlaceIndex { cells: vec![(0, FREE); 16], len: 0 },
            places: Vec::new(),
            numbers: PlaceNumbers::default(),
            fairness: Vec::new(),
            expanded: state.clone(),
            expanded_at: 0,
            next: state.clone(),
            successors: Vec::new(),
            spare: Vec::new(),
        }
    }

    /// Takes every action. One that leads to the same state twice counts once.
    fn take_actions(&mut self) -> Vec<(T::Action, StateDraft)> {
        let taken = ActionsTaken::Each(&mut *self.store);
        let mut steps = Enabled::collect(self.system, &self.expanded, taken, take(&mut self.spare));
        for at in (1..steps.len()).rev() {
            let (action, draft) = &steps[at];
            if steps[at - 1].0 != *action {
                continue;
            }
            let mut alike = steps[..at].iter().rev().take_while(|(other, _)| other == action);
            if alike.any(|(_, other)| self.store.are_equal(*draft, *other)) {
                steps.remove(at);
            }
        }
        steps
    }

    fn is_repeatable(&mut self) -> bool {
        self.spare = self.take_actions();
        let mut pairs = self.successors.iter().zip(&self.spare);
        self.successors.len() == self.spare.len()
            && pairs.all(|(one, other)| one.0 == other.0 && self.store.are_equal(one.1, other.1))
    }

    /// Touches the memory that the lookups will read, so that their cache misses overlap.
    fn prefetch(&self) {
        for (_, draft) in &self.successors {
            black_box(self.index.cells[self.index.home(draft.hash)]);
        }
        for (_, draft) in &self.successors {
            if let Ok(place) = self.index.find(draft.hash, |_| true) {
                self.store.prefetch(place);
            }
        }
    }

    #[inline]
    fn place_of(&self, successor: usize) -> Option<u32> {
        let (_, draft) = self.successors[successor];
        self.index.find(draft.hash, |place| self.store.is_at(draft, place)).ok()
    }

    fn store_draft(&mut self, draft: StateDraft) {
        let place = u32::try_from(self.store.next_place()).expect("a full space ends the search");
        self.store.store(draft);
        self.index.insert(draft.hash, place);
        self.places.push(place);
    }
}

const OWN_NODE: &str = "a node of this system";

impl<T: Transitions> StateSpace for TypedSpace<'_, T> {
    fn begin_with(&mut self, node: &dyn Any) {
        self.store.begin_draft(&node.downcast_ref::<Node<T>>().expect(OWN_NODE).state);
        let draft = self.store.end_draft();
        self.store_draft(draft);
    }

    fn expand(&mut self, state: usize) -> Option<usize> {
        self.store.clear_drafts();
        self.expanded_at = self.places[state];
        self.store.read(self.expanded_at, &mut self.expanded);
        let successors = self.take_actions();
        self.spare = replace(&mut self.successors, successors);
        self.prefetch();
        let repeats = state < ALWAYS_REPEATED || state.is_multiple_of(T::STORAGE.repeats_every);
        (!repeats || self.is_repeatable()).then_some(self.successors.len())
    }

    fn is_stored(&self, successor: usize, from: usize) -> bool {
        let found = self.place_of(successor);
        found.is_some_and(|place| self.places.get(from).is_some_and(|least| place >= *least))
    }

    fn number_of(&mut self, successor: usize) -> Option<usize> {
        let place = self.place_of(successor)?;
        Some(self.numbers.of(place, &self.places))
    }

    fn expanded(&self) -> &dyn Any {
        &self.expanded
    }

    fn changes_state(&self, successor: usize) -> bool {
        !self.store.is_at(self.successors[successor].1, self.expanded_at)
    }

    fn successor(&mut self, successor: usize) -> &dyn Any {
        self.store.read_draft(self.successors[successor].1, &mut self.next);
        &self.next
    }

    fn load_fairness(&mut self) -> Vec<FairAction> {
        self.fairness = self.system.fairness();
        each(&self.fairness, |fair| fair.action.clone())
    }

    fn fair_actions_of(&self, successor: usize, includes: &mut dyn FnMut(usize)) {
        for (at, fair) in self.fairness.iter().enumerate() {
            if (fair.includes)(&self.expanded, &self.successors[successor].0) {
                includes(at);
            }
        }
    }

    fn read_successor(&mut self, successor: usize, node: &mut dyn Any) {
        let Node { state, timers, .. } = node.downcast_mut::<Node<T>>().expect(OWN_NODE);
        self.store.read_draft(self.successors[successor].1, state);
        self.spare =
            Enabled::collect(self.system, state, ActionsTaken::None, take(&mut self.spare));
        self.spare.dedup_by(|(one, _), (other, _)| one == other);
        let delay = SOON.into();
        timers.clear();
        timers.extend(self.spare.drain(..).map(|(action, _)| (action, delay)));
    }

    fn read_state_of(&self, successor: usize, node: &mut dyn Any) {
        let node = node.downcast_mut::<Node<T>>().expect(OWN_NODE);
        self.store.read_draft(self.successors[successor].1, &mut node.state);
    }

    fn store(&mut self, successor: usize) {
        self.store_draft(self.successors[successor].1);
    }

    fn step_to(&self, successor: usize) -> (usize, Vec<u32>) {
        let mut choice = successor;
        for (action, alike) in self.successors.chunk_by(|one, other| one.0 == other.0).enumerate() {
            if choice < alike.len() {
                return (action, Vec::from_iter((alike.len() > 1).then_some(choice as u32)));
            }
            choice -= alike.len();
        }
        unreachable!("the state has that successor")
    }

    fn read(&self, state: usize, node: &mut dyn Any) {
        let node = node.downcast_mut::<Node<T>>().expect(OWN_NODE);
        self.store.read(self.places[state], &mut node.state);
    }

    fn bytes(&self, more: usize) -> usize {
        // While the index doubles, the old one is still there.
        let indexes = if self.index.has_room_for(more) { 1 } else { 3 };
        self.store.bytes() + size_of_val(&*self.places) + indexes * size_of_val(&*self.index.cells)
    }

    fn is_full(&self) -> bool {
        self.store.next_place() > 3_000_000_000
    }
}

/// Finds the index of a state by its place. It is small enough to stay in the processor's cache,
/// and is filled only on demand.
#[derive(Default)]
struct PlaceNumbers {
    /// For each block of 32 places: the number of states before it, and a bit for each state in it.
    blocks: Vec<(u32, u32)>,
    states: usize,
}

impl PlaceNumbers {
    /// Returns the index of `place` in `places`, which only grows.
    fn of(&mut self, place: u32, places: &[u32]) -> usize {
        for &new in &places[self.states..] {
            self.blocks.resize(new as usize / 32 + 1, (self.states as u32, 0));
            self.blocks[new as usize / 32].1 |= 1 << (new % 32);
            self.states += 1;
        }
        let (before, bits) = self.blocks[place as usize / 32];
        (before + (bits & ((1 << (place % 32)) - 1)).count_ones()) as usize
    }
}

/// Finds the places of states by hash. Unlike hashbrown's table, it exposes where a lookup starts,
/// so that cells can be prefetched.
struct PlaceIndex {
    /// Each has a hash and a place. Their number is a power of two.
    cells: Vec<(u32, u32)>,
    len: usize,
}

/// The place in a cell that is free.
const FREE: u32 = u32::MAX;

impl PlaceIndex {
    #[inline]
    fn home(&self, hash: u32) -> usize {
        hash as usize & (self.cells.len() - 1)
    }

    /// The first place with this hash that passes the test, or else a free cell for the hash.
    #[inline]
    fn find(&self, hash: u32, is_it: impl Fn(u32) -> bool) -> Result<u32, usize> {
        let mut at = self.home(hash);
        loop {
            match self.cells[at] {
                (_, FREE) => return Err(at),
                (other, place) if other == hash && is_it(place) => return Ok(place),
                _ => at = (at + 1) & (self.cells.len() - 1),
            }
        }
    }

    fn has_room_for(&self, more: usize) -> bool {
        self.len + more <= self.cells.len() / 4 * 3
    }

    fn insert(&mut self, hash: u32, place: u32) {
        if !self.has_room_for(1) {
            let larger = PlaceIndex { cells: vec![(0, FREE); 2 * self.cells.len()], len: 0 };
            let taken = replace(self, larger).cells.into_iter().filter(|cell| cell.1 != FREE);
            taken.for_each(|(hash, place)| self.insert(hash, place));
        }
        let free = self.find(hash, |_| false).expect_err("no place passes");
        self.cells[free] = (hash, place);
        self.len += 1;
    }
}
