//! Finds a key that stays unavailable after faults stop, while other keys work. The names of
//! operations can take the place of keys.

use std::collections::BTreeMap;

use splitbrain::Span;

use crate::operation::Access;

/// Operations also fail in a healthy cluster, as at a follower. So a key is unavailable only if its
/// failures would have less than this probability at the failure rate of the others.
const MAX_CHANCE: f64 = 1e-9;
/// Below this probability, a run is extended to find out.
const SUSPECT_CHANCE: f64 = 0.15;

/// The reads or the updates of a key, since the cluster settled.
#[derive(Default)]
pub(super) struct Attempts {
    successes: i32,
    pub failures: i32,
    /// When the first and the last of them began.
    period: Option<(Span, Span)>,
}

/// The keys and accesses that have succeeded at some time.
#[derive(Default)]
pub(super) struct Keys {
    attempts: BTreeMap<(String, Access), Attempts>,
    /// Those that have only failed since the cluster settled.
    failing: Vec<(String, Access)>,
}

impl Keys {
    /// Records the end of an operation. It has a `start` if it began after the cluster had settled.
    pub fn record(&mut self, key: &str, access: Access, start: Option<Span>, is_ok: bool) {
        let id = (key.to_string(), access);
        if is_ok {
            self.attempts.entry(id.clone()).or_default();
        }
        let Some((attempts, start)) = self.attempts.get_mut(&id).zip(start) else { return };
        attempts.successes += i32::from(is_ok);
        attempts.failures += i32::from(!is_ok);
        attempts.period.get_or_insert((start, start)).1 = start;
        self.failing.retain(|other| *other != id);
        self.failing.extend((attempts.successes == 0).then_some(id));
    }

    /// Returns whether a key that was tried by the time `begun` has yet to succeed.
    pub fn is_in_doubt(&self, begun: Span) -> bool {
        self.failing
            .iter()
            .any(|id| self.attempts[id].period.is_some_and(|(first, _)| first <= begun))
    }

    /// Returns whether all have succeeded again since the cluster settled.
    pub fn have_all_recovered(&self) -> bool {
        self.attempts.values().all(|attempts| attempts.successes > 0)
    }

    /// Returns a key that was still tried from `asked` on, and whose failures are no coincidence.
    pub fn find_unavailable(&self, asked: Span) -> Option<(&str, Access, &Attempts)> {
        self.find_failing(asked, MAX_CHANCE)
    }

    /// Returns whether more attempts may show that a key is unavailable.
    pub fn has_suspect(&self, asked: Span) -> bool {
        self.find_failing(asked, SUSPECT_CHANCE).is_some()
    }

    fn find_failing(&self, asked: Span, chance: f64) -> Option<(&str, Access, &Attempts)> {
        self.failing.iter().find_map(|id @ (key, access)| {
            // Followers may serve reads and refuse updates.
            let others =
                self.attempts.iter().filter(|(other, it)| other.1 == *access && it.successes > 0);
            let (failures, successes) = others.fold((1, 1), |(failures, successes), (_, it)| {
                // Each was selected for one success, which therefore does not count.
                (failures + it.failures, successes + it.successes - 1)
            });
            let rate = f64::from(failures) / f64::from(failures + successes);
            let attempts = &self.attempts[id];
            let is_unavailable =
                attempts.period?.1 >= asked && rate.powi(attempts.failures) < chance;
            is_unavailable.then_some((key.as_str(), *access, attempts))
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
            assert_eq!(keys.find_unavailable(Span::ZERO).map(|(key, ..)| key), expected);
            keys.record("1", Access::Read, Some(Span::ZERO), true);
            assert!(!keys.is_in_doubt(Span::ZERO));
        }
    }
}
