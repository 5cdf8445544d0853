//! Numbers the timers of a simulated node, and records which kinds of timer have fired.

use std::collections::BTreeMap;

use crate::scenario::text::intern;
use crate::util::shape::leading_name;

/// The most timers whose kind is remembered, so that their `Debug` output is not needed again.
const MAX_KNOWN: usize = 64;

/// The timers of a node, by number. There are few, so a linear search is faster than hashing.
pub(super) struct TimerIds<T> {
    names: Vec<Option<T>>,
    has_fired: Vec<bool>,
    /// The length above which unused numbers should be freed.
    gc_threshold: usize,
}

impl<T: PartialEq + Clone> TimerIds<T> {
    const MIN_GC_THRESHOLD: usize = 16;

    pub(super) fn new() -> TimerIds<T> {
        TimerIds { names: Vec::new(), has_fired: Vec::new(), gc_threshold: Self::MIN_GC_THRESHOLD }
    }

    #[inline]
    pub(super) fn number_of(&mut self, timer: &T) -> u32 {
        // An iterator would cost several calls for each timer in an unoptimised crate.
        let (names, mut number) = (self.names.as_slice(), 0);
        while number < names.len() {
            match &names[number] {
                Some(name) if *name == *timer => return number as u32,
                _ => number += 1,
            }
        }
        let number = self.names.iter().position(Option::is_none).unwrap_or(number);
        if number == self.names.len() {
            self.names.push(None);
        }
        self.has_fired.resize(self.names.len(), false);
        (self.names[number], self.has_fired[number]) = (Some(timer.clone()), false);
        number as u32
    }

    pub(super) fn name(&self, number: u32) -> &T {
        self.names[number as usize].as_ref().expect("a timer that is set")
    }

    pub(super) fn fire(&mut self, number: u32) -> T {
        self.has_fired[number as usize] = true;
        self.name(number).clone()
    }

    pub(super) fn needs_gc(&self) -> bool {
        self.names.len() > self.gc_threshold
    }

    pub(super) fn free_unused(&mut self, is_done: &dyn Fn(u32) -> bool) {
        for (number, name) in (0..).zip(&mut self.names) {
            if is_done(number) {
                *name = None;
            }
        }
        while self.names.last().is_some_and(Option::is_none) {
            self.names.pop();
        }
        self.gc_threshold = Self::MIN_GC_THRESHOLD.max(2 * self.names.len());
    }
}

/// The kinds of timer that runs have set, each with whether one has fired. The kind of a timer is the
/// name of its variant, or empty if it has none.
#[derive(Clone, Default, Debug)]
pub(crate) struct TimerUse(pub(crate) BTreeMap<&'static str, bool>);

impl TimerUse {
    fn add(&mut self, kind: &'static str, has_fired: bool) {
        *self.0.entry(kind).or_default() |= has_fired;
    }

    /// Adds the sleeps of a service, whose kinds are their places in the source.
    pub(super) fn add_sleeps(&mut self, sleeps: &[(String, bool)]) {
        sleeps.iter().for_each(|(place, has_ended)| self.add(intern(place), *has_ended));
    }

    pub(crate) fn merge(&mut self, other: &TimerUse) {
        other.0.iter().for_each(|(kind, has_fired)| self.add(kind, *has_fired));
    }

    pub(crate) fn unfired(&self) -> Vec<&'static str> {
        self.0.iter().filter(|(_, has_fired)| !**has_fired).map(|(kind, _)| *kind).collect()
    }

    /// Adds later runs to saved ones, of which only the timers that never fired are known.
    pub(crate) fn continue_with(&mut self, later: &TimerUse) {
        for (kind, has_fired) in &mut self.0 {
            *has_fired |= later.0.get(kind) == Some(&true);
        }
    }
}

/// The [`TimerUse`] of all runs of a scenario.
pub(super) struct TimerLog<T> {
    pub(super) used: TimerUse,
    known: Vec<(T, &'static str, bool)>,
}

impl<T: PartialEq + Clone + std::fmt::Debug> TimerLog<T> {
    pub(super) fn new() -> TimerLog<T> {
        TimerLog { used: TimerUse::default(), known: Vec::new() }
    }

    /// Adds the timers of a node, unless they stand for something else.
    pub(super) fn add(&mut self, ids: &TimerIds<T>, is_timer: &dyn Fn(&T) -> bool) {
        for (timer, &has_fired) in ids.names.iter().zip(&ids.has_fired) {
            let Some(timer) = timer else { continue };
            match self.known.iter_mut().find(|known| known.0 == *timer) {
                Some((_, _, is_recorded)) if *is_recorded || !has_fired => {}
                Some((_, kind, is_recorded)) => {
                    *is_recorded = true;
                    self.used.add(kind, true);
                }
                None if is_timer(timer) => {
                    let kind = intern(&leading_name(&format!("{timer:?}")));
                    self.used.add(kind, has_fired);
                    if self.known.len() < MAX_KNOWN {
                        self.known.push((timer.clone(), kind, has_fired));
                    }
                }
                None => {}
            }
        }
    }
}
