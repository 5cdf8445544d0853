//! The two ways to store the states of a transition system: whole, or as bits.

use std::any::Any;
use std::fmt::Debug;
use std::hash::{Hash, Hasher};
use std::mem::needs_drop;
use std::ops::Range;

use rustc_hash::FxHasher;

use crate::protocol::Data;
use crate::protocol::transitions::compact::{BitReader, BitWriter, Compact};
use crate::protocol::transitions::pages::Pages;

/// How exploration stores states: the value of
/// [`Transitions::STORAGE`](crate::Transitions::STORAGE). Both options are exact, and give the same
/// counts and traces.
///
/// To check that `next` is pure, a search expands the first 10,000 states twice, and then one in 64.
#[derive(Debug)]
pub struct StateStorage<S> {
    /// Creates an empty list of drafts. The argument is any state, for use as scratch space.
    pub(super) new_drafts: fn(&S) -> Box<dyn StateDrafts<S>>,
    /// Whether a large search suggests `COMPACT` instead.
    pub(super) suggests_compact: bool,
    /// Returns the hash of an adapted model's state, which may be equal for many states.
    pub(super) model_hash: Option<fn(&S) -> u64>,
}

impl<S: Data> StateStorage<S> {
    /// Stores each state as it is, and clones it for each action. This works for any state.
    pub const WHOLE: StateStorage<S> = StateStorage {
        new_drafts: |_| Box::new(WholeDrafts::new()),
        suggests_compact: true,
        model_hash: None,
    };
}

impl<S: Compact> StateStorage<S> {
    /// Stores each state as a few bits, and applies all actions to one reused copy. Write
    /// `#[data(Compact)]` on the state and on the types in it.
    pub const COMPACT: StateStorage<S> = StateStorage {
        new_drafts: |state| {
            Box::new(CompactDrafts { drafts: Vec::new(), ends: vec![0], scratch: state.clone() })
        },
        suggests_compact: false,
        model_hash: None,
    };
}

/// A list of states, each at a *place*. Places increase, but need not be consecutive.
pub enum StateList {
    /// The words of all states, one after the other. A place is the index of a first word.
    Words(Vec<u64>),
    Whole(Box<dyn WholeList>),
}

/// Whole states of unknown type.
pub trait WholeList: Any + Send + Sync {
    fn next_offset(&self) -> usize;
    fn bytes(&self) -> usize;
    fn are_equal(&self, offset: usize, other: &StateList, other_offset: usize) -> bool;
    fn exchange(&mut self, one: usize, other: usize);
    fn keep_first(&mut self, count: usize);
    fn take_all_of(&mut self, other: &mut StateList) -> usize;
    fn drop_all(&mut self, threads: usize);
}

impl<S: Data> WholeList for Pages<S> {
    fn next_offset(&self) -> usize {
        self.end()
    }
    fn bytes(&self) -> usize {
        self.len() * size_of::<S>()
    }
    fn are_equal(&self, offset: usize, other: &StateList, other_offset: usize) -> bool {
        self[offset] == other.whole::<S>()[other_offset]
    }
    fn exchange(&mut self, one: usize, other: usize) {
        self.swap(one, other);
    }
    fn keep_first(&mut self, count: usize) {
        self.truncate(count);
    }
    fn take_all_of(&mut self, other: &mut StateList) -> usize {
        self.append(other.whole_mut())
    }
    fn drop_all(&mut self, threads: usize) {
        self.clear(threads);
    }
}

const OWN_LIST: &str = "a list of this system's states";

impl StateList {
    pub(crate) fn next_offset(&self) -> usize {
        match self {
            StateList::Words(words) => words.len(),
            StateList::Whole(states) => states.next_offset(),
        }
    }

    /// Returns the size of the states in bytes, without their heap allocations.
    pub(crate) fn bytes(&self) -> usize {
        match self {
            StateList::Words(words) => size_of_val(&**words),
            StateList::Whole(states) => states.bytes(),
        }
    }

    /// Whether the state that occupies `range` equals the state at a place in `other`.
    pub(crate) fn are_equal(&self, range: Range<usize>, other: &StateList, offset: usize) -> bool {
        match self {
            StateList::Words(words) => starts_with(&other.words()[offset..], &words[range]),
            StateList::Whole(states) => states.are_equal(range.start, other, offset),
        }
    }

    /// Moves the state that occupies `range` to an earlier place. The states in between are lost.
    pub(crate) fn move_down(&mut self, range: Range<usize>, to: usize) {
        match self {
            StateList::Words(words) => words.copy_within(range, to),
            StateList::Whole(states) => {
                range.zip(to..).for_each(|(from, to)| states.exchange(from, to))
            }
        }
    }

    /// Removes the states from `offset` on.
    pub(crate) fn truncate(&mut self, offset: usize) {
        match self {
            StateList::Words(words) => words.truncate(offset),
            StateList::Whole(states) => states.keep_first(offset),
        }
    }

    /// Moves all states of `other` to the end of this list. Returns the amount by which their
    /// places grow.
    pub(super) fn append(&mut self, other: &mut StateList) -> usize {
        match self {
            StateList::Words(words) => {
                let base = words.len();
                words.append(other.words_mut());
                base
            }
            StateList::Whole(states) => states.take_all_of(other),
        }
    }

    #[inline]
    fn words(&self) -> &[u64] {
        let StateList::Words(words) = self else { unreachable!("{OWN_LIST}") };
        words
    }

    #[inline]
    fn words_mut(&mut self) -> &mut Vec<u64> {
        let StateList::Words(words) = self else { unreachable!("{OWN_LIST}") };
        words
    }

    fn whole<S: Data>(&self) -> &Pages<S> {
        let StateList::Whole(states) = self else { unreachable!("{OWN_LIST}") };
        (&**states as &dyn Any).downcast_ref().expect(OWN_LIST)
    }

    fn whole_mut<S: Data>(&mut self) -> &mut Pages<S> {
        let StateList::Whole(states) = self else { unreachable!("{OWN_LIST}") };
        (&mut **states as &mut dyn Any).downcast_mut().expect(OWN_LIST)
    }
}

/// Whether `words` begins with `state`. No encoded state is a prefix of another, so lengths need
/// not be stored. States are too short for `memcmp` to pay off.
#[inline]
fn starts_with(words: &[u64], state: &[u64]) -> bool {
    let mut words = words.iter();
    state.iter().all(|word| words.next() == Some(word))
}

/// Holds *drafts*: the successors of one state, numbered from 0, which may be stored or not.
pub(super) trait StateDrafts<S>: Debug + Send + Sync {
    fn clear(&mut self);
    /// Lends a copy of a state, for an action to change.
    fn begin_draft(&mut self, from: &S) -> &mut S;
    /// Lends a copy of the draft that has just ended.
    fn begin_from_last(&mut self) -> &mut S;
    /// Turns that copy into a draft, and returns its number and hash.
    fn end_draft(&mut self) -> StateDraft;
    /// Turns a finished state into a draft.
    #[cfg(feature = "stateright")]
    fn add_draft(&mut self, state: S) -> StateDraft {
        self.begin_draft(&state);
        self.end_draft()
    }
    fn are_equal(&self, one: StateDraft, other: StateDraft) -> bool;
    fn read_draft(&self, draft: StateDraft, into: &mut S);
    /// Exchanges a draft with `state`, if it is kept whole. Returns whether it is.
    fn swap(&mut self, _draft: StateDraft, _state: &mut S) -> bool {
        false
    }
    /// Returns a state of a list, if it is kept whole.
    fn borrow<'l>(&self, _list: &'l StateList, _offset: u32) -> Option<&'l S> {
        None
    }
    /// Like [`borrow`](Self::borrow), for a state that is exchanged with another.
    fn borrow_mut<'l>(&self, _list: &'l mut StateList, _offset: u32) -> Option<&'l mut S> {
        None
    }
    /// Returns an empty list of the kind that the methods below take.
    fn new_list(&self) -> StateList;
    fn is_at(&self, draft: StateDraft, list: &StateList, offset: u32) -> bool;
    /// Reads a state, and returns the place after it.
    fn read(&self, list: &StateList, offset: u32, into: &mut S) -> u32;
    /// Moves a draft to the end of a list. Returns how many of its places a lookup compares.
    fn store(&mut self, draft: StateDraft, list: &mut StateList) -> usize;
}

/// A successor that is not stored yet.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct StateDraft {
    pub(super) number: u32,
    /// Used only for lookup. Equality is always checked on the state itself.
    pub(super) hash: u32,
}

impl StateDraft {
    pub(super) fn new(number: usize, value: impl Hash) -> StateDraft {
        // Without a seed, leading zeros would not affect the hash.
        let mut hasher = FxHasher::default();
        (0x9e37_79b9_u32, value).hash(&mut hasher);
        let hash = hasher.finish();
        StateDraft { number: number as u32, hash: (hash ^ hash >> 32) as u32 }
    }
}

#[derive(Debug)]
pub(super) struct WholeDrafts<S> {
    /// Those from `len` on are left from earlier states, and only their memory is used.
    drafts: Vec<Option<S>>,
    len: usize,
}

impl<S> WholeDrafts<S> {
    pub(super) fn new() -> Self {
        WholeDrafts { drafts: Vec::new(), len: 0 }
    }

    fn next_slot(&mut self) -> &mut Option<S> {
        if self.len == self.drafts.len() {
            self.drafts.push(None);
        }
        self.len += 1;
        &mut self.drafts[self.len - 1]
    }

    pub(super) fn take_draft(&mut self, draft: StateDraft) -> S {
        self.drafts[draft.number as usize].take().expect("a draft is taken once")
    }

    fn draft(&self, draft: StateDraft) -> &S {
        self.drafts[draft.number as usize].as_ref().expect("it is not stored yet")
    }
}

/// Copies a state, and reuses the allocations of the one in `slot`.
#[inline]
fn copy_to<'s, S: Clone>(slot: &'s mut Option<S>, from: &S) -> &'s mut S {
    match slot {
        Some(old) if needs_drop::<S>() => old.clone_from(from),
        _ => *slot = Some(from.clone()),
    }
    slot.as_mut().expect("it was just filled")
}

impl<S: Data> StateDrafts<S> for WholeDrafts<S> {
    fn clear(&mut self) {
        self.len = 0;
    }
    fn begin_draft(&mut self, from: &S) -> &mut S {
        copy_to(self.next_slot(), from)
    }
    fn begin_from_last(&mut self) -> &mut S {
        self.next_slot();
        let [.., Some(last), slot] = &mut self.drafts[..self.len] else {
            unreachable!("a draft has just ended")
        };
        copy_to(slot, last)
    }
    fn end_draft(&mut self) -> StateDraft {
        StateDraft::new(self.len - 1, &self.drafts[self.len - 1])
    }
    #[cfg(feature = "stateright")]
    fn add_draft(&mut self, state: S) -> StateDraft {
        *self.next_slot() = Some(state);
        self.end_draft()
    }
    fn swap(&mut self, draft: StateDraft, state: &mut S) -> bool {
        let draft = self.drafts[draft.number as usize].as_mut();
        std::mem::swap(draft.expect("it is not stored yet"), state);
        true
    }
    fn borrow<'l>(&self, list: &'l StateList, offset: u32) -> Option<&'l S> {
        Some(&list.whole()[offset as usize])
    }
    fn borrow_mut<'l>(&self, list: &'l mut StateList, offset: u32) -> Option<&'l mut S> {
        Some(&mut list.whole_mut()[offset as usize])
    }
    fn are_equal(&self, one: StateDraft, other: StateDraft) -> bool {
        self.draft(one) == self.draft(other)
    }
    fn read_draft(&self, draft: StateDraft, into: &mut S) {
        into.clone_from(self.draft(draft));
    }
    fn new_list(&self) -> StateList {
        StateList::Whole(Box::new(Pages::<S>::new()))
    }
    fn is_at(&self, draft: StateDraft, list: &StateList, offset: u32) -> bool {
        *self.draft(draft) == list.whole::<S>()[offset as usize]
    }
    fn read(&self, list: &StateList, offset: u32, into: &mut S) -> u32 {
        into.clone_from(&list.whole()[offset as usize]);
        offset + 1
    }
    fn store(&mut self, draft: StateDraft, list: &mut StateList) -> usize {
        list.whole_mut().push(self.take_draft(draft));
        1
    }
}

#[derive(Debug)]
struct CompactDrafts<S> {
    drafts: Vec<u64>,
    /// A zero, and then where each draft ends.
    ends: Vec<usize>,
    /// Every action changes this one value, so its memory is reused.
    scratch: S,
}

impl<S> CompactDrafts<S> {
    fn range(&self, draft: StateDraft) -> Range<usize> {
        self.ends[draft.number as usize]..self.ends[draft.number as usize + 1]
    }
}

impl<S: Compact> StateDrafts<S> for CompactDrafts<S> {
    fn clear(&mut self) {
        self.drafts.clear();
        self.ends.truncate(1);
    }
    fn begin_draft(&mut self, from: &S) -> &mut S {
        self.scratch.reset_to(from);
        &mut self.scratch
    }
    fn begin_from_last(&mut self) -> &mut S {
        &mut self.scratch
    }
    fn end_draft(&mut self) -> StateDraft {
        let number = self.ends.len() - 1;
        let start = self.drafts.len();
        BitWriter::write(&self.scratch, &mut self.drafts);
        self.ends.push(self.drafts.len());
        StateDraft::new(number, &self.drafts[start..])
    }
    fn are_equal(&self, one: StateDraft, other: StateDraft) -> bool {
        self.drafts[self.range(one)] == self.drafts[self.range(other)]
    }
    fn read_draft(&self, draft: StateDraft, into: &mut S) {
        BitReader::read(into, &self.drafts[self.range(draft)]);
    }
    fn new_list(&self) -> StateList {
        StateList::Words(Vec::new())
    }
    fn is_at(&self, draft: StateDraft, list: &StateList, offset: u32) -> bool {
        starts_with(&list.words()[offset as usize..], &self.drafts[self.range(draft)])
    }
    fn read(&self, list: &StateList, offset: u32, into: &mut S) -> u32 {
        offset + BitReader::read(into, &list.words()[offset as usize..]) as u32
    }
    fn store(&mut self, draft: StateDraft, list: &mut StateList) -> usize {
        list.words_mut().extend_from_slice(&self.drafts[self.range(draft)]);
        self.range(draft).len()
    }
}
