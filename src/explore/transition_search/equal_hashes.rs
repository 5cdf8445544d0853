//! States of an adapted model that are different, but have the same hash.

use super::TransitionSearch;
use crate::explore::error::Fallback;
use crate::scenario::facts::Note;

/// The mean number of states with the hash of a state from which it is faster to format each state
/// than to compare it with those.
const CROWDED: usize = 8;
/// The most states whose successors are compared with the text of an equal state.
const SAMPLE: usize = 1_000;
/// The hashes do not change before this many steps to known states, or else this many states.
const MIN_JOINS: u64 = 32;
const MIN_STATES: usize = 256;

impl TransitionSearch<'_> {
    /// Changes to better hashes if many are equal. It is called as a level begins with the state
    /// `next`, so that the result does not depend on the threads.
    pub(super) fn spread_equal_hashes(&mut self, next: usize) -> Result<(), Fallback> {
        let states = self.parents.len();
        let joins = self.findings.transitions.saturating_sub((states - self.starts) as u64);
        let is_early = joins < MIN_JOINS && states < MIN_STATES;
        if is_early || self.counted_hashes.is_none_or(|counted| states < 2 * counted) {
            return Ok(());
        }
        self.counted_hashes = Some(states);

        let comparisons = self.equal_hashes().iter().map(|count| count * count).sum::<usize>();
        if comparisons <= CROWDED * states {
            return Ok(());
        }

        self.batch.finish(&mut self.stored);
        if joins == 0 || self.equal_states_print_alike(next)? {
            self.stored.hash_texts(&mut *self.worker.expander);
        }
        self.counted_hashes = None;
        Ok(())
    }

    /// Returns whether the last steps before the state `next` reach known states only with the same
    /// text. `Debug` may show a field that `==` omits.
    fn equal_states_print_alike(&mut self, next: usize) -> Result<bool, Fallback> {
        for index in next.saturating_sub(SAMPLE)..next {
            let successors = self.worker.expand(&self.stored, index)?;
            let expander = &mut self.worker.expander;
            if !(0..successors).all(|successor| expander.has_stored_text(&self.stored, successor)) {
                return Ok(false);
            }
        }
        Ok(true)
    }

    /// Returns the note on the states that a search by hashes alone would merge.
    pub(super) fn merged_states(&self) -> Option<Note> {
        let states = self.equal_hashes().iter().map(|count| count - 1).sum();
        (states > 0).then_some(Note::EqualHashes { states })
    }

    /// Returns the number of states for each hash that several have.
    fn equal_hashes(&self) -> Vec<usize> {
        let mut hashes = self.worker.expander.model_hashes(&self.stored).unwrap_or_default();
        hashes.sort_unstable();
        hashes.chunk_by(u64::eq).map(<[u64]>::len).filter(|count| *count > 1).collect()
    }
}
