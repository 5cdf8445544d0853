//! Finds a key that stays unavailable after faults stop, while other keys work. The names of
//! operations can take the place of keys.

use std::collections::BTreeMap;

use splitbrain::Span;

use crate::operation::Access;

/// Operations also fail in a healthy cluster, as at a follower. So a key is unavailable only if its
/// failures would have less than this probability at the failure rate of the others.
pub(super) const UNAVAILABLE: f64 = 1e-9;
/// Below this probability, a run is extended to find out.
pub(super) const SUSPECT: f64 = 0.15;
/// Below this one, a run that cannot be extended is undecided.
pub(super) const UNLIKELY: f64 = 1e-4;

/// The reads or the updates of a key, since the cluster settled.
#[derive(Default)]
pub(super) struct Attempts {
    successes: i32,
    failures: i32,
    /// When the first and the last of them began.
    period: Option<(Span, Span)>,
}

/// The keys and accesses that have succeeded at some time.
#[derive(Default)]
pub(super) struct Keys(BTreeMap<(String, Access), Attempts>);

impl Keys {
    /// Records the end of an operation. It has a `start` if it began after the cluster had settled.
    pub fn record(&mut self, key: &str, access: Access, start: Option<Span>, is_ok: bool) {
        let id = (key.to_string(), access);
        if is_ok {
            self.0.entry(id.clone()).or_default();
        }
        let Some((attempts, start)) = self.0.get_mut(&id).zip(start) else { return };
        attempts.successes += i32::from(is_ok);
        attempts.failures += i32::from(!is_ok);
        attempts.period.get_or_insert((start, start)).1 = start;
    }

    /// Returns those that have not succeeded since the cluster settled.
    pub fn pending(&self) -> impl Iterator<Item = (&(String, Access), &Attempts)> {
        self.0.iter().filter(|(_, attempts)| attempts.successes == 0)
    }

    /// Returns whether a key that was tried by the time `begun` has yet to succeed.
    pub fn is_in_doubt(&self, begun: Span) -> bool {
        self.pending().any(|(_, it)| it.period.is_some_and(|(first, _)| first <= begun))
    }

    /// Returns a key that was still tried from `asked` on, with its number of failures, if those
    /// have less than the given chance.
    pub fn find_failing(&self, asked: Span, chance: f64) -> Option<(&str, Access, i32)> {
        self.pending().find_map(|((key, access), attempts)| {
            attempts.period.filter(|(_, last)| *last >= asked)?;
            // Followers may serve reads and refuse updates.
            let others = self.0.iter().filter(|(other, it)| other.1 == *access && it.successes > 0);
            let (failures, successes) = others.fold((1, 1), |(failures, successes), (_, it)| {
                // Each was selected for one success, which therefore does not count.
                (failures + it.failures, successes + it.successes - 1)
            });
            let rate = f64::from(failures) / f64::from(failures + successes);
            (rate.powi(attempts.failures) < chance).then_some((&**key, *access, attempts.failures))
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_key_is_unavailable_only_if_the_others_rarely_fail() {
        for (servers, expected) in [(1, Some("1")), (3, None)] {
            let mut keys = Keys::default();
            keys.record("1", Access::Read, None, true);
            for round in 0..12 {
                keys.record("0", Access::Read, Some(Span::ZERO), round % servers == 0);
                keys.record("1", Access::Read, Some(Span::ZERO), false);
            }
            assert!(keys.is_in_doubt(Span::ZERO));
            assert_eq!(keys.find_failing(Span::ZERO, UNAVAILABLE).map(|(key, ..)| key), expected);
            keys.record("1", Access::Read, Some(Span::ZERO), true);
            assert!(!keys.is_in_doubt(Span::ZERO));
        }
    }
}
