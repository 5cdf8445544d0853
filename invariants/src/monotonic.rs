//! Monotonicity: the value of a key never decreases.

use crate::table::Table;
use crate::{InvariantResult, Value, violated};

/// Checks that the observed value of each key never decreases.
///
/// *Definition.* In a history of pairs (key, value), the values of one key form a non-decreasing
/// sequence; with [`observe_strictly`](Monotonic::observe_strictly) an increasing one.
///
/// *Source.* A node's term and commit index in Raft (Ongaro, *Consensus: Bridging Theory and
/// Practice* (2014), §3.3 and §3.5); the ballots an acceptor promises (Lamport, *Paxos Made
/// Simple* (2001), §2.2); fencing tokens as a resource accepts them (Burrows, *The Chubby Lock
/// Service* (2006), §2.4); monotonic reads of a session (Terry et al., *Session Guarantees for
/// Weakly Consistent Replicated Data* (1994)).
///
/// *State.* The last value of each key, in key order. A value that breaks the order is not
/// remembered. Where there is a single sequence, the key is `()`.
///
/// ```
/// use splitbrain_invariants::Monotonic;
///
/// let mut tokens = Monotonic::new();
/// tokens.observe((), 33)?;
/// tokens.observe((), 34)?;
/// tokens.observe((), 34)?;
/// let broken = tokens.observe((), 33).unwrap_err();
/// assert_eq!(broken.reason(), "33 was observed after 34");
/// # Ok::<(), splitbrain_invariants::InvariantError>(())
/// ```
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct Monotonic<K, V> {
    last: Table<K, V>,
}

impl<K, V> Default for Monotonic<K, V> {
    fn default() -> Self {
        Monotonic::new()
    }
}

impl<K, V> Monotonic<K, V> {
    /// Creates a monitor with no observations.
    pub const fn new() -> Self {
        Monotonic { last: Table::new() }
    }
}

impl<K: Value, V: Value> Monotonic<K, V> {
    /// Records `value` for `key`, and checks that it is at least the previous value.
    ///
    /// # Errors
    ///
    /// Fails if the value is less than the previous one: "n1: 3 was observed after 5".
    pub fn observe(&mut self, key: K, value: V) -> InvariantResult {
        self.observe_when(key, value, |last, value| last <= value, "")
    }

    /// Records `value` for `key`, and checks that it is greater than the previous value.
    ///
    /// # Errors
    ///
    /// Fails if the value is not greater than the previous one: "n1: 5 was observed after 5, not
    /// above it".
    pub fn observe_strictly(&mut self, key: K, value: V) -> InvariantResult {
        self.observe_when(key, value, |last, value| last < value, ", not above it")
    }

    /// Returns the last value observed for `key`.
    pub fn last(&self, key: &K) -> Option<&V> {
        self.last.get(key)
    }

    /// Resets `key` so that any value may follow, for example after a node loses its disk.
    pub fn forget(&mut self, key: &K) {
        self.last.remove(key);
    }

    fn observe_when(
        &mut self,
        key: K,
        value: V,
        in_order: impl FnOnce(&V, &V) -> bool,
        suffix: &str,
    ) -> InvariantResult {
        let Some((key, last, value)) = self.last.insert_new(key, value) else {
            return Ok(());
        };
        if in_order(last, &value) {
            *last = value;
            return Ok(());
        }
        let sequence = if size_of::<K>() == 0 { String::new() } else { format!("{key:?}: ") };
        violated(format!("{sequence}{value:?} was observed after {last:?}{suffix}"))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::result::assert_case;

    type Observe = fn(&mut Monotonic<char, u32>, char, u32) -> InvariantResult;
    type Row<'a> = (&'a str, Observe, &'a [(char, u32)], bool);

    #[test]
    fn histories() {
        let weak: Observe = Monotonic::observe;
        let strict: Observe = Monotonic::observe_strictly;
        let table: &[Row<'_>] = &[
            ("anything may come first", weak, &[('a', 7)], true),
            ("values may rise and stay", weak, &[('a', 1), ('a', 1), ('a', 4)], true),
            ("keys do not bound each other", weak, &[('b', 9), ('a', 1), ('b', 9)], true),
            ("a fall is named", weak, &[('a', 5), ('b', 1), ('a', 3)], false),
            ("a strict sequence rises", strict, &[('a', 1), ('a', 2), ('b', 1)], true),
            ("a strict sequence never stays", strict, &[('a', 5), ('a', 5)], false),
            ("a strict sequence never falls", strict, &[('a', 5), ('a', 4)], false),
        ];
        for (description, observe, history, holds) in table {
            let mut monitor = Monotonic::new();
            let result =
                history.iter().try_for_each(|&(key, value)| observe(&mut monitor, key, value));
            assert_case(description, result, *holds);
        }
    }

    #[test]
    fn only_the_last_value_of_each_key_is_kept() {
        let mut long = Monotonic::new();
        for value in 0..10 {
            assert!(long.observe('a', value).is_ok());
        }
        assert!(long.observe('a', 3).is_err());
        let mut short = Monotonic::new();
        assert!(short.observe('a', 9).is_ok());
        assert_eq!(long, short);
        assert_eq!(long.last(&'a'), Some(&9));
    }

    #[test]
    fn forget_resets_key() {
        let mut monitor = Monotonic::new();
        assert!(monitor.observe('a', 9).is_ok());
        monitor.forget(&'a');
        assert_eq!(monitor, Monotonic::default());
        assert!(monitor.observe('a', 1).is_ok());
    }
}
