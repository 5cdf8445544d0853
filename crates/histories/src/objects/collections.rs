//! Orders the operations on sets that only grow, and on queues with unique values, without a
//! search. Each operation gets the earliest time that the answers allow.

use std::collections::{BTreeMap, BTreeSet};

use super::Object;
use crate::calls::{Call, Completion};
use crate::datum::Datum;
use crate::function::Function;

const NEVER: usize = usize::MAX;

/// Operation numbers, each after the time at which it takes effect. Equal times keep their order.
type Schedule = Vec<(usize, usize)>;

/// An operation with its times. It has no end if its outcome is unknown.
pub(super) struct Entry<'a> {
    pub(super) call: &'a Call,
    pub(super) start: usize,
    pub(super) end: Option<usize>,
}

/// The earliest times at which the next enqueue and the next dequeue can take effect.
#[derive(Clone, Copy, Default)]
pub(super) struct Earliest {
    last_in: usize,
    last_out: usize,
}

/// A history that needs no search.
pub(super) struct Collections<'a> {
    object: Object,
    /// In order of invocation.
    entries: Vec<Entry<'a>>,
    /// By key, the operations that did not fail.
    keys: BTreeMap<&'a Option<Datum>, Vec<usize>>,
}

impl<'a> Collections<'a> {
    /// Returns `None` for other objects, if a set has removals, or if a queue has a value twice.
    pub(super) fn new(
        object: Object,
        entries: &mut dyn Iterator<Item = Entry<'a>>,
    ) -> Option<Self> {
        if !matches!(object, Object::Set | Object::Queue | Object::UnorderedQueue) {
            return None;
        }
        let mut keys = BTreeMap::<_, Vec<usize>>::new();
        let mut enqueued = BTreeSet::new();
        let entries = Vec::from_iter(entries);
        for (number, &Entry { call, .. }) in entries.iter().enumerate() {
            match call.function {
                _ if call.outcome == Completion::Fail => {}
                Function::Remove | Function::Delete => return None,
                Function::Enqueue if !enqueued.insert((&call.key, &call.value)) => return None,
                _ => keys.entry(&call.key).or_default().push(number),
            }
        }
        Some(Collections { object, entries, keys })
    }

    /// Returns an order that explains the responses before the event `until`, if there is one. A
    /// value that some dequeue returns is never given to a dequeue of unknown outcome.
    pub(super) fn order(&self, until: usize) -> Option<Vec<usize>> {
        let mut schedule = Schedule::new();
        for indices in self.keys.values() {
            match self.object {
                Object::Set => self.set(indices, until, &mut schedule)?,
                _ => self.queue(
                    indices,
                    until,
                    Earliest::default(),
                    &mut schedule,
                    &mut |_, _, _| (),
                )?,
            }
        }
        schedule.sort_by_key(|(time, _)| *time);
        Some(schedule.into_iter().map(|(_, number)| number).collect())
    }

    fn start(&self, number: usize) -> usize {
        self.entries[number].start
    }

    fn end(&self, number: usize) -> usize {
        self.entries[number].end.unwrap_or(NEVER)
    }

    /// Each read contains the previous one, so their sizes order them. The earliest add of an
    /// element precedes the first read that has it, and every add follows the reads that lack it.
    fn set(&self, indices: &[usize], until: usize, schedule: &mut Schedule) -> Option<()> {
        let mut adds = BTreeMap::<_, Vec<usize>>::new();
        let mut reads = BTreeMap::<_, Vec<_>>::new();
        for &number in indices.iter().filter(|number| self.start(**number) < until) {
            let call = self.entries[number].call;
            match (call.function, &call.outcome) {
                (Function::Add, _) => adds.entry(&call.value).or_default().push(number),
                (_, Completion::Ok(Some(Datum::Set(members) | Datum::List(members))))
                    if self.end(number) < until =>
                {
                    reads.entry(members.len()).or_default().push((number, members));
                }
                // A read without a response has no effect.
                _ => {}
            }
        }
        let mut assign = |number: usize, earliest: usize| {
            let time = earliest.max(self.start(number));
            schedule.push((time, number));
            (time < self.end(number)).then_some(time)
        };
        let mut present = BTreeSet::new();
        let mut last_read = 0;
        for (size, reads) in reads {
            let mut last_add = last_read;
            for (_, members) in &reads {
                let distinct: BTreeSet<&Datum> = members.iter().collect();
                for &member in distinct.iter().filter(|member| present.insert(**member)) {
                    for (index, add) in adds.remove(member)?.into_iter().enumerate() {
                        let time = assign(add, last_read)?;
                        last_add = if index == 0 { last_add.max(time) } else { last_add };
                    }
                }
                if distinct.len() != size || present.len() != size {
                    return None;
                }
            }
            for (read, _) in reads {
                last_read = last_read.max(assign(read, last_add)?);
            }
        }
        adds.into_values().flatten().try_for_each(|add| assign(add, last_read).map(drop))
    }

    /// Returns the dequeues with their enqueues, or with `None` if they found the queue empty.
    ///
    /// Dequeues of unknown outcome take the values that no dequeue returns. The enqueue that ends
    /// first blocks the queue first, so it gets the earliest of them.
    fn pairs(&self, indices: &[usize], until: usize) -> Vec<(Option<usize>, usize)> {
        let is_enqueue = |number: &usize| self.entries[*number].call.function == Function::Enqueue;
        let (enqueues, mut dequeues): (Vec<usize>, Vec<usize>) =
            indices.iter().copied().partition(is_enqueue);
        let mut waiting: BTreeMap<&Datum, usize> = enqueues
            .into_iter()
            .map(|enqueue| (&self.entries[enqueue].call.value, enqueue))
            .collect();
        // If two dequeues return one value, one that has completed gets it.
        dequeues.sort_by_key(|dequeue| self.end(*dequeue) >= until);
        let mut pairs = Vec::new();
        let mut unknown = Vec::new();
        for dequeue in dequeues {
            match &self.entries[dequeue].call.outcome {
                Completion::Ok(Some(Datum::Nil)) if self.end(dequeue) >= until => {}
                Completion::Ok(Some(Datum::Nil)) => pairs.push((None, dequeue)),
                Completion::Ok(Some(value)) => {
                    pairs.extend(waiting.remove(value).map(|enqueue| (Some(enqueue), dequeue)))
                }
                _ => unknown.push(dequeue),
            }
        }
        let mut lost: Vec<usize> = waiting.into_values().collect();
        lost.sort_unstable_by_key(|enqueue| self.end(*enqueue));
        pairs.extend(lost.into_iter().map(Some).zip(unknown));
        pairs
    }

    /// Repeatedly takes an empty dequeue if one can be next, or else the value that can leave the
    /// queue earliest. Neither choice delays another operation beyond its response.
    ///
    /// `on_dequeue` receives each dequeue in order, the enqueue of its value, and the times after it.
    pub(super) fn queue(
        &self,
        indices: &[usize],
        until: usize,
        Earliest { mut last_in, mut last_out }: Earliest,
        schedule: &mut Schedule,
        on_dequeue: &mut dyn FnMut(usize, Option<usize>, Earliest),
    ) -> Option<()> {
        let is_fifo = self.object == Object::Queue;
        let deadlines = |function| -> BTreeSet<(usize, usize)> {
            let all =
                indices.iter().filter(|number| self.entries[**number].call.function == function);
            all.map(|number| (self.end(*number), *number)).filter(|(end, _)| *end < until).collect()
        };
        let mut enqueues = deadlines(Function::Enqueue);
        let mut dequeues = deadlines(Function::Dequeue);
        let mut pairs = self.pairs(indices, until);
        pairs.sort_unstable();
        let mut pairs = pairs.into_iter().peekable();
        // The candidates by their earliest time, and those that wait for their turn in a drain.
        let mut values = BTreeSet::new();
        let mut empties = BTreeSet::new();
        let mut blocked = BTreeMap::<_, Vec<_>>::new();
        let mut drained = BTreeMap::new();
        let mut released = Vec::new();
        while let Some(&(out_deadline, _)) = dequeues.first() {
            let in_deadline = enqueues.first().map_or(NEVER, |(end, _)| *end);
            let can_enter = |(enqueue, _): &(Option<usize>, usize)| {
                !is_fifo || enqueue.is_none_or(|enqueue| self.start(enqueue) < in_deadline)
            };
            while let Some((enqueue, dequeue)) = released.pop().or_else(|| pairs.next_if(can_enter))
            {
                let step = self.entries[dequeue].call.drain_step;
                match (
                    step.filter(|step| drained.get(&step.drain).unwrap_or(&0) < &step.after),
                    enqueue,
                ) {
                    (Some(step), _) => blocked
                        .entry((step.drain, step.after))
                        .or_default()
                        .push((enqueue, dequeue)),
                    (None, Some(enqueue)) => {
                        values.insert((self.start(enqueue.max(dequeue)), enqueue, dequeue));
                    }
                    (None, None) => {
                        empties.insert((self.start(dequeue), dequeue));
                    }
                }
            }
            let (dequeue, enqueue) = match empties.first() {
                Some(&(time, dequeue)) if time.max(last_out) < in_deadline.min(out_deadline) => {
                    empties.pop_first();
                    last_out = last_out.max(time);
                    last_in = last_out;
                    (dequeue, None)
                }
                _ => {
                    let (time, enqueue, dequeue) =
                        values.pop_first().filter(|earliest| earliest.0 < out_deadline)?;
                    let entered = last_in.max(self.start(enqueue));
                    schedule.push((entered, enqueue));
                    enqueues.remove(&(self.end(enqueue), enqueue));
                    last_in = if is_fifo { entered } else { last_in };
                    last_out = last_out.max(time);
                    if let Some(step) = self.entries[dequeue].call.drain_step {
                        let count = drained.entry(step.drain).or_insert(0);
                        *count += 1;
                        released = blocked.remove(&(step.drain, *count)).unwrap_or_default();
                    }
                    (dequeue, Some(enqueue))
                }
            };
            schedule.push((last_out, dequeue));
            on_dequeue(dequeue, enqueue, Earliest { last_in, last_out });
            dequeues.remove(&(self.end(dequeue), dequeue));
        }
        schedule.extend(
            enqueues.into_iter().map(|(_, enqueue)| (last_in.max(self.start(enqueue)), enqueue)),
        );
        Some(())
    }
}
