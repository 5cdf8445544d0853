//! Finds a kind of operation or a key that stays unavailable after faults stop, while others work.

use std::collections::{BTreeMap, BTreeSet};

use splitbrain::Span;

use crate::operation::{Access, Operation};

/// Operations also fail in a healthy cluster, as at a follower. So something is unavailable only if
/// its failures would have less than this probability at the failure rate of its peers.
pub(super) const UNAVAILABLE: f64 = 1e-9;
/// Below this probability, a run is extended to find out.
pub(super) const SUSPECT: f64 = 0.15;
/// Below this one, a run that cannot be extended is undecided.
pub(super) const UNLIKELY: f64 = 1e-4;

/// What should fail equally often. Followers may serve reads and refuse updates, and a conditional
/// update works even if it is refused.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Group {
    Kinds(Access),
    Keys(Access),
    ConditionalKeys,
}

/// The operations of one kind or key since the cluster settled.
#[derive(Default)]
struct Attempts {
    successes: i32,
    failures: i32,
    /// When the first and the last of them began.
    period: Option<(Span, Span)>,
}

fn kind_and_keys(invocation: &Operation) -> BTreeSet<(Group, String)> {
    let Some(&access) = invocation.accesses().last() else { return BTreeSet::new() };
    let group =
        if invocation.is_conditional() { Group::ConditionalKeys } else { Group::Keys(access) };

    // A transaction that only reads a key does not show that the key can be updated.
    let mut parts = invocation.parts();
    parts.retain(|part| part.is_update() || access == Access::Read);
    let keys = parts.into_iter().filter_map(|part| Some((group, part.key?)));
    keys.chain([(Group::Kinds(access), invocation.f.clone())]).collect()
}

/// The kinds and the keys that have worked at some time, or are expected to.
#[derive(Default)]
pub(super) struct Availability(BTreeMap<(Group, String), Attempts>);

impl Availability {
    /// Records the end of an operation. It has a `start` if it began after the cluster had settled.
    pub fn record(&mut self, invocation: &Operation, start: Option<Span>, works: bool) {
        for id in kind_and_keys(invocation) {
            if works {
                self.0.entry(id.clone()).or_default();
            }
            let Some((attempts, start)) = self.0.get_mut(&id).zip(start) else { continue };
            attempts.successes += i32::from(works);
            attempts.failures += i32::from(!works);
            attempts.period.get_or_insert((start, start)).1 = start;
        }
    }

    /// Expects an operation to work for its keys, if it has worked for any other.
    pub fn expect(&mut self, invocation: &Operation) {
        let ids = kind_and_keys(invocation);
        if ids.iter().any(|id| self.0.contains_key(id)) {
            for id in ids {
                self.0.entry(id).or_default();
            }
        }
    }

    /// Returns those that have not worked since the cluster settled.
    fn pending(&self) -> impl Iterator<Item = (&(Group, String), &Attempts)> {
        self.0.iter().filter(|(_, attempts)| attempts.successes == 0)
    }

    /// Returns the kinds of operation that have yet to work again, and whether each was tried.
    pub fn pending_kinds(&self) -> impl Iterator<Item = (&String, bool)> {
        let kinds = self.pending().take_while(|((group, _), _)| matches!(group, Group::Kinds(_)));
        kinds.map(|((_, f), attempts)| (f, attempts.failures > 0))
    }

    /// Returns whether something has yet to be tried again.
    pub fn has_untried(&self) -> bool {
        self.pending().any(|(_, it)| it.period.is_none())
    }

    /// Returns the number of successes since the cluster settled.
    pub fn successes(&self) -> i32 {
        let kinds = self.0.iter().filter(|((group, _), _)| matches!(group, Group::Kinds(_)));
        kinds.map(|(_, attempts)| attempts.successes).sum()
    }

    /// Returns whether something that was tried by the time `begun` has yet to work.
    pub fn is_in_doubt(&self, begun: Span) -> bool {
        self.pending().any(|(_, it)| it.period.is_some_and(|(first, _)| first <= begun))
    }

    /// Describes something that was still tried from `asked` on, and whose failures have less than
    /// the given chance.
    pub fn find_failing(&self, asked: Span, chance: f64) -> Option<String> {
        self.pending().find_map(|((group, name), &Attempts { failures: count, period, .. })| {
            period.filter(|(_, last)| *last >= asked)?;
            let peers = self.0.iter().filter(|(peer, it)| peer.0 == *group && it.successes > 0);
            let (failures, successes) = peers.fold((1, 1), |(failures, successes), (_, it)| {
                // Each was selected for one success, which therefore does not count.
                (failures + it.failures, successes + it.successes - 1)
            });
            let rate = f64::from(failures) / f64::from(failures + successes);
            let of_key = |what| format!("all {count} {what} of the key {name} fail");
            (rate.powi(count) < chance).then(|| match group {
                Group::Kinds(_) => format!("`{name}` fails all {count} times"),
                Group::Keys(access) => of_key(access.plural()),
                Group::ConditionalKeys => of_key("conditional updates"),
            })
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_key_is_unavailable_only_if_the_others_rarely_fail() {
        let [zero, one] = [0, 1].map(|key| {
            let line = format!(r#"{{"type": "invoke", "f": "read", "key": {key}}}"#);
            Operation::parse("c1", line.as_bytes()).unwrap()
        });
        for (servers, is_unavailable) in [(1, true), (3, false)] {
            let mut keys = Availability::default();
            keys.record(&one, None, true);
            for round in 0..12 {
                keys.record(&zero, Some(Span::ZERO), round % servers == 0);
                keys.record(&one, Some(Span::ZERO), false);
            }
            assert!(keys.is_in_doubt(Span::ZERO));
            assert_eq!(keys.find_failing(Span::ZERO, UNAVAILABLE).is_some(), is_unavailable);
            keys.record(&one, Some(Span::ZERO), true);
            assert!(!keys.is_in_doubt(Span::ZERO));
        }
    }
}
