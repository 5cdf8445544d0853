//! Parallel expansion of a batch, with the same result as on one thread.
//!
//! Each worker expands a range of the batch's states without changing the tables. States that need
//! a missing entry are left over, and one thread expands them afterwards. The successors are then
//! joined in the order of their states, so state numbers and reports do not depend on the number of
//! threads. Only slot ids might, and those are never reported.

use crate::explore::packed::candidates::{Candidates, Every};
use crate::explore::packed::check::{CheckedParts, CheckedState};
use crate::explore::packed::expand::{Expander, ExpansionResult};
use crate::explore::packed::key::{Layout, Word};
use crate::explore::packed::tables::Tables;
use crate::explore::packed::visited::Visited;

/// The buffers of one thread.
pub(super) struct Worker<W> {
    pub(super) expander: Expander,
    /// The successors of its states, in order.
    pub(super) candidates: Candidates<W>,
    /// The states for which table entries were missing.
    pub(super) left_over: Vec<usize>,
    /// The new states that need a check, by index among the new states of the batch.
    pub(super) news: Vec<u32>,
    /// By successor: how many states it represents. Empty without symmetry reduction.
    pub(super) stand_for: Vec<u8>,
    /// Scratch space for [`join`](Self::join).
    joined: Candidates<W>,
}

impl<W: Word> Worker<W> {
    pub(super) fn new() -> Worker<W> {
        Worker {
            expander: Expander::default(),
            candidates: Candidates::new(),
            left_over: Vec::new(),
            news: Vec::new(),
            stand_for: Vec::new(),
            joined: Candidates::new(),
        }
    }

    /// Clears the data of the last batch.
    pub(super) fn clear(&mut self) {
        self.candidates.clear();
        self.left_over.clear();
        self.news.clear();
        self.expander.counted.clear();
        self.expander.outsiders = false;
    }

    /// Expands these states, and leaves over those for which table entries are missing.
    pub(super) fn expand(
        &mut self,
        tables: &Tables,
        visited: &Visited<W>,
        states: std::ops::Range<usize>,
        every: bool,
    ) {
        let Worker { expander, candidates, left_over, .. } = self;
        for at in states {
            let from = candidates.keys.len();
            let here = (visited.keys.get(at), visited.asleep.of(at));
            let layout = &visited.layout;
            let came = match every {
                true => expander.expand(tables, layout, here, false, &mut Every(candidates)),
                false => expander.expand(tables, layout, here, false, candidates),
            };
            match came {
                ExpansionResult::Whole { impure, .. } => {
                    candidates.impure.extend(impure.then_some(at))
                }
                ExpansionResult::Short => {
                    candidates.take_back(from);
                    left_over.push(at);
                }
            }
            candidates.ends.push(candidates.keys.len());
        }
    }

    /// Merges `late`, the successors of the left-over states, into the others in state order.
    /// `first` is this worker's first state.
    pub(super) fn join(&mut self, first: usize, late: &Candidates<W>) {
        self.joined.clear();
        let mut left_over = self.left_over.iter().enumerate().peekable();
        for state in 0..self.candidates.ends.len() {
            match left_over.next_if(|(_, at)| **at == first + state) {
                Some((late_at, _)) => self.joined.add(late, late_at),
                None => self.joined.add(&self.candidates, state),
            }
        }
        self.joined.impure.extend(self.candidates.impure.iter().chain(&late.impure));
        self.candidates.swap(&mut self.joined);
    }

    /// Finds the new states that need a check among this worker's candidates.
    ///
    /// `fresh` lists its new candidates. `place` is the index of its first candidate in the batch,
    /// and `number` the index of its first new state among the new states.
    pub(super) fn look(
        &mut self,
        (tables, layout, checked_parts): (&Tables, &Layout, &CheckedParts),
        (first, visited): (usize, &Visited<W>),
        (place, number): (usize, usize),
        fresh: &[u32],
        goals_open: bool,
    ) {
        let mut from = 0;
        for (nth, &fresh) in fresh.iter().enumerate() {
            let at = fresh as usize - place;
            while self.candidates.ends[from] <= at {
                from += 1;
            }
            let before = visited.keys.get(first + from);
            let (key, node) = (self.candidates.keys[at], usize::from(self.candidates.via[at]));
            let state = CheckedState { layout, key, before, node };
            if checked_parts.may_need_check(tables, &state, goals_open) {
                self.news.push((number + nth) as u32);
            }
        }
    }
}

/// Calls `work` on each item: in parallel if `apart` is set, and otherwise in order.
pub(super) fn together<T: Send>(
    apart: bool,
    things: impl ExactSizeIterator<Item = T>,
    work: impl Fn(usize, T) + Sync,
) {
    if !apart || things.len() < 2 {
        things.enumerate().for_each(|(at, thing)| work(at, thing));
        return;
    }
    let work = &work;
    rayon::in_place_scope(|scope| {
        let mut things = things.enumerate();
        let first = things.next();
        for (at, thing) in things {
            scope.spawn(move |_| work(at, thing));
        }
        if let Some((at, thing)) = first {
            work(at, thing);
        }
    });
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::explore::packed::sleep::Sleep;

    #[test]
    fn each_thing_is_worked_on_once_by_its_number() {
        for apart in [false, true] {
            for count in 0..5 {
                let mut things = vec![0; count];
                together(apart, things.iter_mut(), |at, thing: &mut usize| *thing += at + 1);
                assert_eq!(things, (1..=count).collect::<Vec<_>>());
            }
        }
    }

    #[test]
    fn successors_of_states_left_over_come_where_they_belong() {
        let mut worker = Worker::<u64>::new();
        let list = |of: &mut Candidates<u64>, keys: &[u64]| {
            for &key in keys {
                of.keys.push(key);
                of.via.push(0);
                of.sleep.push(Sleep::none());
            }
            of.ends.push(of.keys.len());
        };
        for keys in [&[1, 2][..], &[], &[5], &[]] {
            list(&mut worker.candidates, keys);
        }
        worker.left_over = vec![11, 13];
        let mut late = Candidates::new();
        list(&mut late, &[3, 4]);
        list(&mut late, &[6]);
        worker.join(10, &late);
        assert_eq!(worker.candidates.keys, [1, 2, 3, 4, 5, 6]);
        assert_eq!(worker.candidates.ends, [2, 4, 5, 6]);
    }
}
