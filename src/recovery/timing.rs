//! What a state records about its timers, and which of them may fire.
//!
//! For `recovers` and `responds`, that is how often each timer was overtaken. For `stabilizes`, it
//! is a zone: a matrix of bounds on the differences between the times that the timers have left, as
//! in the state classes of a time Petri net. A sequence of timeouts is possible in the zones exactly
//! if the declared delays allow it.

use indexmap::IndexSet;
use rustc_hash::FxBuildHasher;

use crate::protocol::{Delay, NodeId, Span};
use crate::recovery::tables::PairMap;
use crate::scenario::RecoveryRules;

/// Added to the overtake count of a timer that was set at an unknown time before faults stopped.
const SET_BEFORE_RECOVERY: i64 = 1 << 16;
/// The absence of a bound in a zone.
const UNBOUNDED: i64 = i64::MAX / 4;

/// The id of the timing without timers.
pub(super) const NO_TIMERS: u32 = 0;
/// Stands for a timing in a run that samples its delays itself. It lets every timer fire.
pub(super) const UNTRACKED: u32 = u32::MAX;

/// How a timer that is set after a step came to be set.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(super) enum TimerSource {
    /// It had this index at its node before the step.
    Kept(u32),
    /// The step has set it.
    Set(Delay),
    /// It was set at an unknown time.
    Running(Delay),
}

/// What a step does to the timers of its node.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(super) struct TimerChange {
    pub(super) node: NodeId,
    /// The index of the timer that fires.
    pub(super) fired: Option<u32>,
    pub(super) timers: Vec<TimerSource>,
}

#[derive(PartialEq, Eq, Hash)]
struct Timing {
    /// The node of each timer, in increasing order. An index into this list is a *position*.
    owners: Box<[NodeId]>,
    /// The overtake counts, or the rows of a zone. Its entry `(i, j)` is the most microseconds by
    /// which timer `i` may be due after timer `j`. The last position stands for the present.
    values: Box<[i64]>,
}

impl Timing {
    fn bound(&self, later: usize, earlier: usize) -> i64 {
        self.values[later * (self.owners.len() + 1) + earlier]
    }
}

/// The interned timings, and the cached results of changing them.
pub(super) struct Timings {
    rules: RecoveryRules,
    timings: IndexSet<Timing, FxBuildHasher>,
    changes: IndexSet<TimerChange, FxBuildHasher>,
    results: PairMap,
    value_bytes: usize,
    /// Whether a loop of zones can pass over a timer forever, because some delay may be zero or has
    /// no upper bound.
    pub(super) may_starve: bool,
}

impl Timings {
    pub(super) fn new(rules: RecoveryRules) -> Timings {
        let values = vec![0; usize::from(rules.is_stability())].into();
        Timings {
            rules,
            timings: IndexSet::from_iter([Timing { owners: Box::default(), values }]),
            changes: IndexSet::default(),
            results: PairMap::default(),
            value_bytes: 0,
            may_starve: false,
        }
    }

    pub(super) fn bytes(&self) -> usize {
        self.value_bytes + self.timings.len() * (size_of::<Timing>() + 64) + self.results.bytes()
    }

    pub(super) fn intern_change(&mut self, change: TimerChange) -> u32 {
        self.may_starve |= self.rules.is_stability()
            && change.timers.iter().any(|source| match source {
                TimerSource::Kept(_) => false,
                TimerSource::Set(delay) | TimerSource::Running(delay) => {
                    delay.least == Span::ZERO || micros(delay.most) == UNBOUNDED
                }
            });
        self.changes.insert_full(change).0 as u32
    }

    pub(super) fn change(&self, change: u32) -> &TimerChange {
        &self.changes[change as usize]
    }

    #[inline]
    pub(super) fn cached_after(&self, timing: u32, change: u32) -> Option<u32> {
        self.results.get(timing, change)
    }

    /// Returns the timing after a change. `held` has the position and the delay of each timer that a
    /// timing assumption holds back, so that it may be overdue.
    #[inline]
    pub(super) fn after(&mut self, timing: u32, change: u32, held: &[(usize, Delay)]) -> u32 {
        match self.cached_after(timing, change) {
            _ if timing == UNTRACKED => UNTRACKED,
            _ if !held.is_empty() => self.apply(timing, change, held),
            Some(next) => next,
            None => {
                let next = self.apply(timing, change, held);
                self.results.insert(timing, change, next)
            }
        }
    }

    fn apply(&mut self, timing: u32, change: u32, held: &[(usize, Delay)]) -> u32 {
        let before = &self.timings[timing as usize];
        let TimerChange { node, fired, timers } = self.change(change);
        let first = before.owners.partition_point(|owner| owner < node);
        let own = first..before.owners.partition_point(|owner| owner <= node);
        let kept = |position: usize| match held.iter().find(|held| held.0 == position) {
            Some(&(_, delay)) => TimerSource::Running(delay),
            None => TimerSource::Kept(position as u32),
        };
        let mut sources = Vec::from_iter((0..own.start).map(kept));
        sources.extend(timers.iter().map(|source| match *source {
            TimerSource::Kept(index) => kept(first + index as usize),
            new => new,
        }));
        sources.extend((own.end..before.owners.len()).map(kept));
        let owners =
            [&before.owners[..first], &vec![*node; timers.len()], &before.owners[own.end..]];
        let values = if self.rules.is_stability() {
            zone_after(before, fired.map(|index| first + index as usize), &sources, held)
        } else {
            let age = |source: &TimerSource| match *source {
                TimerSource::Kept(old) => before.values[old as usize] + i64::from(fired.is_some()),
                TimerSource::Set(_) => 0,
                TimerSource::Running(_) => SET_BEFORE_RECOVERY,
            };
            sources.iter().map(age).collect()
        };
        let bytes = size_of_val(&*values);
        let (id, is_new) =
            self.timings.insert_full(Timing { owners: owners.concat().into(), values });
        self.value_bytes += if is_new { bytes } else { 0 };
        id as u32
    }

    /// Whether a timer may fire before all others that are `running`. Each is given by its position
    /// and its delay.
    ///
    /// Without zones, a timer that was overtaken too often fires first. A timer also precedes
    /// another if it was set no later and its longest delay is below the other's shortest. Messages
    /// take no time, so a timer was set no later if it was overtaken at least as often.
    pub(super) fn may_fire(
        &self,
        timing: u32,
        (position, delay): (usize, Delay),
        mut running: impl Iterator<Item = (usize, Delay)>,
    ) -> bool {
        if timing == UNTRACKED {
            return true;
        }
        let timing = &self.timings[timing as usize];
        if self.rules.is_stability() {
            return running.all(|(other, _)| timing.bound(other, position) >= 0);
        }
        let age = timing.values[position];
        !running.any(|(other, other_delay)| {
            let other = timing.values[other];
            let overtaken = other % SET_BEFORE_RECOVERY;
            overtaken >= i64::from(self.rules.config.overtaken)
                && overtaken > age % SET_BEFORE_RECOVERY
                || age < SET_BEFORE_RECOVERY && other >= age && other_delay.most < delay.least
        })
    }
}

fn micros(span: Span) -> i64 {
    span.as_micros().min(UNBOUNDED as u64) as i64
}

fn sum(one: i64, other: i64) -> i64 {
    if one.max(other) == UNBOUNDED { UNBOUNDED } else { (one + other).min(UNBOUNDED) }
}

/// Returns the zone of the timers `sources`, which refer to positions in `zone`. Every bound of the
/// result is tight, so equal zones have equal matrices.
fn zone_after(
    zone: &Timing,
    fired: Option<usize>,
    sources: &[TimerSource],
    held: &[(usize, Delay)],
) -> Box<[i64]> {
    let count = zone.owners.len();
    // A timer that fires is due no later than any other, and its time becomes the present.
    let now = fired.unwrap_or(count);
    let running = (0..count).filter(|position| held.iter().all(|held| held.0 != *position));
    let earliest = |column| running.clone().map(|row| zone.bound(row, column)).min();
    let earliest = Vec::from_iter((0..=count).map(|column| fired.and_then(|_| earliest(column))));
    let bound = |row: usize, column: usize| {
        let through_now = sum(zone.bound(row, now), earliest[column].unwrap_or(UNBOUNDED));
        zone.bound(row, column).min(through_now)
    };
    // Each timer is due between `least` and `most` after some old position.
    let anchors = sources.iter().map(|source| match *source {
        TimerSource::Kept(position) => (position as usize, 0, 0),
        TimerSource::Set(delay) => (now, micros(delay.least), micros(delay.most)),
        TimerSource::Running(delay) => (now, 0, micros(delay.most)),
    });
    let anchors = Vec::from_iter(anchors.chain([(now, 0, 0)]));
    let mut values = Vec::with_capacity(anchors.len().pow(2));
    for (row, &(later, _, most)) in anchors.iter().enumerate() {
        for (column, &(earlier, least, _)) in anchors.iter().enumerate() {
            values.push(if row == column {
                0
            } else {
                sum(bound(later, earlier), sum(most, -least))
            });
        }
    }
    values.into()
}
