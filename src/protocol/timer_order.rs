//! The order that a node's own timers keep: one fires first if it was set no later than another, and
//! its longest delay is below the other's shortest.

use std::sync::Arc;

use crate::protocol::{Data, Delay};
use crate::util::lists::find_sorted;

/// When the pending timers of one node were set.
#[derive(Clone, Debug)]
pub struct TimerOrder<T> {
    /// Sorted by timer. Those that stand for faults or for work have no place in the order.
    pending: Vec<Pending<T>>,
    /// The number of steps that have changed a timer.
    changes: u64,
    /// The number of timeouts that have broken the order, in all lives of the node.
    early: u64,
    /// Whether a search stores it as a part of the state, and takes no timeout that breaks it.
    is_enforced: bool,
}

#[derive(Clone, Debug)]
struct Pending<T> {
    timer: T,
    delay: Delay,
    /// The value of [`TimerOrder::changes`] when it was set.
    set_at: u64,
    /// The timing assumptions that can hold it back.
    assumptions: Vec<usize>,
}

impl<T> Pending<T> {
    fn precedes(&self, other: &Pending<T>) -> bool {
        self.delay.most < other.delay.least
            && self.set_at <= other.set_at
            && self.assumptions.iter().all(|rule| other.assumptions.contains(rule))
    }
}

impl<T: Data> TimerOrder<T> {
    pub(crate) fn observed() -> Self {
        TimerOrder { pending: Vec::new(), changes: 0, early: 0, is_enforced: false }
    }

    pub(crate) fn enforced() -> Self {
        TimerOrder { is_enforced: true, ..TimerOrder::observed() }
    }

    pub(crate) fn is_enforced(&self) -> bool {
        self.is_enforced
    }

    /// Returns the number of timeouts that have broken the order.
    pub(crate) fn early_timeouts(&self) -> u64 {
        self.early
    }

    /// Returns each pair of timers of which the first must fire before the second.
    pub(crate) fn pairs(&self) -> impl Iterator<Item = (&T, &T)> {
        self.pending.iter().flat_map(|first| {
            let later = self.pending.iter().filter(|second| first.precedes(second));
            later.map(|second| (&first.timer, &second.timer))
        })
    }

    /// Returns a timer that must fire before `timer`.
    pub(crate) fn predecessor(&self, timer: &T) -> Option<&T> {
        let own = &self.pending[self.find(timer).ok()?];
        self.pending.iter().find(|other| other.precedes(own)).map(|other| &other.timer)
    }

    fn find(&self, timer: &T) -> Result<usize, usize> {
        find_sorted(&self.pending, |pending| &pending.timer, timer)
    }

    /// Records a timeout, before the effects of its handler.
    pub(crate) fn fire(&mut self, timer: &T) {
        let Ok(index) = self.find(timer) else { return };
        let fired = self.pending.remove(index);
        let mut others = self.pending.as_slice();
        while let [other, later @ ..] = others
            && !other.precedes(&fired)
        {
            others = later;
        }
        self.early += u64::from(!others.is_empty());
    }

    /// Records the effects of a step, after which the node `is_up` or not. `assumptions_of` returns
    /// the timing assumptions that can hold a timer back, or `None` if it has no place in the order.
    pub(crate) fn update(
        &mut self,
        is_up: bool,
        mut changes: &[(T, Option<Delay>)],
        assumptions_of: impl Fn(&T) -> Option<Vec<usize>>,
    ) {
        if !is_up {
            return self.pending.clear();
        }

        self.changes += 1;
        while let [(timer, delay), later @ ..] = changes {
            changes = later;
            match (self.find(timer), *delay) {
                (Ok(index), None) => drop(self.pending.remove(index)),
                (Ok(index), Some(delay)) => {
                    let pending = &mut self.pending[index];
                    (pending.delay, pending.set_at) = (delay, self.changes);
                }
                (Err(index), Some(delay)) => {
                    let Some(assumptions) = assumptions_of(timer) else { continue };
                    let (timer, set_at) = (timer.clone(), self.changes);
                    self.pending.insert(index, Pending { timer, delay, set_at, assumptions });
                }
                (Err(_), None) => {}
            }
        }
    }

    /// Converts its timers. `convert` must keep them sorted.
    pub(crate) fn map<U>(&self, convert: fn(T) -> U) -> TimerOrder<U> {
        let converted = |Pending { timer, delay, set_at, assumptions }: Pending<T>| Pending {
            timer: convert(timer),
            delay,
            set_at,
            assumptions,
        };
        let TimerOrder { changes, early, is_enforced, .. } = *self;
        let pending = self.pending.iter().cloned().map(converted).collect();
        TimerOrder { pending, changes, early, is_enforced }
    }
}

/// The order in the state of a node, if it is tracked.
pub(crate) type TrackedOrder<T> = Option<Arc<TimerOrder<T>>>;
