//! The witness for a queue with unique values: the order of its dequeues. An enqueue is ordered only
//! when its value leaves, so the cost does not depend on the length of the queue.

use std::collections::{BTreeMap, BTreeSet};

use super::{NoOrder, Witness, entry, is_ok, move_timed_out};
use crate::calls::drains::dequeues;
use crate::calls::{Call, Completion};
use crate::function::Function;
use crate::objects::Object;
use crate::objects::collections::{Collections, Earliest};
use crate::objects::kinds::{Atoms, Kind, Queues};
use crate::{Datum, ParseError};

struct Step {
    /// A dequeue, or a drain, which has a step for each value.
    dequeue: usize,
    /// `None` if the queue was empty.
    enqueue: Option<usize>,
    after: Earliest,
}

pub(super) struct Dequeues {
    object: Object,
    steps: Vec<Step>,
    /// By operation, its first step.
    positions: Vec<Option<usize>>,
    /// By value, the enqueue that has not failed.
    enqueues: BTreeMap<Datum, usize>,
    /// The completed enqueues without a step, after their end times.
    waiting: BTreeSet<(usize, usize)>,
    /// The dequeues and drains that need or may have another step, unless they are `spare`.
    unplaced: BTreeSet<usize>,
    /// Those of them that have timed out.
    spare: BTreeSet<usize>,
    is_complete: bool,
}

/// Returns the dequeues of a drain that may take `max_values`, or any other operation unchanged.
fn parts(calls: &[Call], index: usize, max_values: usize) -> Result<Vec<Call>, ParseError> {
    let call = &calls[index];
    if call.function == Function::Drain {
        dequeues(call, index, max_values)
    } else {
        Ok(vec![call.clone()])
    }
}

/// Returns whether `call` may take any number of values.
fn is_unbounded(call: &Call) -> bool {
    call.function == Function::Drain && call.outcome == Completion::Unknown
}

impl Dequeues {
    pub(super) fn new(object: Object) -> Dequeues {
        let (steps, positions, enqueues, waiting, unplaced, spare) = Default::default();
        Dequeues { object, steps, positions, enqueues, waiting, unplaced, spare, is_complete: true }
    }

    /// Keeps at most `length` steps, and all or none of those of a completed drain.
    fn truncate(&mut self, calls: &[Call], mut length: usize) {
        while self.steps.len() > length
            && let Some(Step { dequeue, enqueue, .. }) = self.steps.pop()
        {
            self.is_complete = false;
            self.positions[dequeue].take_if(|first| *first == self.steps.len());
            if let Some(first) = self.positions[dequeue].filter(|_| is_ok(&calls[dequeue])) {
                length = length.min(first);
            }
            self.unplaced.insert(dequeue);
            if let Some(enqueue) = enqueue {
                self.positions[enqueue] = None;
                self.waiting.extend(entry(&calls[enqueue]).end.map(|end| (end, enqueue)));
            }
        }
    }

    /// Removes the steps from the first one of operation `index` on.
    fn unplace(&mut self, calls: &[Call], index: usize) {
        self.truncate(calls, self.positions[index].unwrap_or(usize::MAX));
    }

    /// Returns the operations that can affect the missing steps, after their indices.
    fn suffix(&self, calls: &[Call], uses_spare: bool) -> Vec<(usize, Call)> {
        let spare = if uses_spare { &self.spare } else { &BTreeSet::new() };
        let mut suffix = Vec::new();
        let mut enqueues = BTreeSet::new();
        let mut unclaimed = self.waiting.len();
        for &index in self.unplaced.union(spare) {
            let max_values =
                if is_unbounded(&calls[index]) { std::mem::take(&mut unclaimed) } else { 0 };
            for part in parts(calls, index, max_values).expect("`update` has parsed it") {
                let enqueue = part.response().and_then(|value| self.enqueues.get(value).copied());
                enqueues.extend(enqueue.filter(|enqueue| self.positions[*enqueue].is_none()));
                suffix.push((index, part));
            }
        }
        // Of the values that stay, only the oldest constrains the order.
        enqueues.extend(self.waiting.iter().take(suffix.len() + 1).map(|(_, enqueue)| enqueue));
        suffix.extend(enqueues.into_iter().map(|index| (index, calls[index].clone())));
        suffix.sort_by_key(|(index, _)| *index);
        suffix
    }
}

impl Witness for Dequeues {
    fn update(&mut self, calls: &[Call], index: usize) -> Result<(), ParseError> {
        self.positions.resize(calls.len(), None);
        let mut atoms = Atoms::default();
        for part in parts(calls, index, 0)? {
            Queues.parse_request(&part, atoms.intern(&Datum::Nil), &mut atoms)?;
            if is_ok(&part) {
                Queues.parse_response(&part, &mut atoms)?;
            }
            let returned = part.response().filter(|_| part.function == Function::Dequeue);
            if let Some(&enqueue) = returned.and_then(|value| self.enqueues.get(value)) {
                self.unplace(calls, enqueue);
            }
        }
        let call = &calls[index];
        if call.outcome == Completion::Fail {
            self.unplace(calls, index);
            self.unplaced.remove(&index);
            if self.enqueues.get(&call.value) == Some(&index) {
                self.enqueues.remove(&call.value);
            }
        } else if call.function == Function::Enqueue {
            self.enqueues.insert(call.value.clone(), index);
            let end = entry(call).end.filter(|_| self.positions[index].is_none());
            self.waiting.extend(end.map(|end| (end, index)));
        } else if is_ok(call) {
            self.unplace(calls, index);
            self.unplaced.insert(index);
            self.is_complete = false;
        } else if self.positions[index].is_none() {
            self.unplaced.insert(index);
        }
        Ok(())
    }

    fn is_complete(&self) -> bool {
        self.is_complete
    }

    fn rewind(&mut self, calls: &[Call], count: usize) -> bool {
        self.truncate(calls, self.steps.len().saturating_sub(count));
        self.steps.is_empty()
    }

    fn complete(&mut self, calls: &[Call], uses_spare: bool) -> Result<(), NoOrder> {
        move_timed_out(calls, &mut self.unplaced, &mut self.spare);
        let suffix = self.suffix(calls, uses_spare);
        let mut entries = suffix.iter().map(|(_, call)| entry(call));
        let queue = Collections::new(self.object, &mut entries).expect("the values are unique");
        let earliest = self.steps.last().map(|step| step.after).unwrap_or_default();
        let mut steps = Vec::new();
        let mut add_step = |dequeue: usize, enqueue: Option<usize>, after| {
            let enqueue = enqueue.map(|enqueue| suffix[enqueue].0);
            steps.push(Step { dequeue: suffix[dequeue].0, enqueue, after });
        };
        let all = Vec::from_iter(0..suffix.len());
        queue
            .queue(&all, usize::MAX, earliest, &mut Vec::new(), &mut add_step)
            .ok_or(NoOrder::Impossible)?;
        for step in steps {
            self.positions[step.dequeue].get_or_insert(self.steps.len());
            if !is_unbounded(&calls[step.dequeue]) {
                self.unplaced.remove(&step.dequeue);
                self.spare.remove(&step.dequeue);
            }
            if let Some(enqueue) = step.enqueue {
                self.positions[enqueue] = Some(self.steps.len());
                if let Some(end) = entry(&calls[enqueue]).end {
                    self.waiting.remove(&(end, enqueue));
                }
            }
            self.steps.push(step);
        }
        self.is_complete = true;
        Ok(())
    }
}
