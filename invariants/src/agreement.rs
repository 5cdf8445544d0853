//! Agreement: each key has at most one value.

use crate::table::Table;
use crate::{InvariantResult, Value, violated};
use std::fmt::Display;

/// Checks that each key has at most one value over the whole history.
///
/// *Definition.* In a history of pairs (key, value), two pairs with the same key have the same
/// value. A pair may be seen any number of times.
///
/// Many well-known properties are instances of this one:
///
/// - Consensus: an instance or slot → its decided value (Lamport, *Paxos Made Simple* (2001),
///   §2.1).
/// - Election safety: a term → its leader; state machine safety: an index → the entry applied there
///   (Ongaro and Ousterhout, *In Search of an Understandable Consensus Algorithm* (2014),
///   Figure 3).
/// - Atomic commit: a transaction → its outcome (Gray and Lamport, *Consensus on Transaction
///   Commit* (2006), §2).
/// - Locks: a fencing token → its holder (Burrows, *The Chubby Lock Service* (2006), §2.4, where
///   tokens are called sequencers).
///
/// *State.* The pairs seen, in key order, without when or how often each was seen. A pair that
/// violates agreement is not recorded.
///
/// ```
/// use splitbrain_invariants::Agreement;
///
/// let mut leaders = Agreement::new();
/// leaders.agree_named("term", "leader", 1, "n1")?;
/// leaders.agree_named("term", "leader", 2, "n0")?;
/// leaders.agree_named("term", "leader", 2, "n0")?; // seen again: no contradiction
/// let broken = leaders.agree_named("term", "leader", 2, "n2").unwrap_err();
/// assert_eq!(broken.reason(), "term 2 has two leaders: n0, then n2");
/// # Ok::<(), splitbrain_invariants::InvariantError>(())
/// ```
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct Agreement<K, V> {
    agreed: Table<K, V>,
}

impl<K, V> Default for Agreement<K, V> {
    fn default() -> Self {
        Agreement::new()
    }
}

impl<K, V> Agreement<K, V> {
    /// Creates a monitor that has seen no pairs.
    pub const fn new() -> Self {
        Agreement { agreed: Table::new() }
    }

    /// Returns the pairs seen so far, in key order.
    pub fn iter(&self) -> impl DoubleEndedIterator<Item = (&K, &V)> + ExactSizeIterator {
        self.agreed.iter()
    }
}

impl<K: Value, V: Value> Agreement<K, V> {
    /// Records that `key` has `value`.
    ///
    /// # Errors
    ///
    /// Fails if the key already has another value: "key 2 has two values: n0, then n2". Keys and
    /// values are formatted with `Debug`.
    pub fn agree(&mut self, key: K, value: V) -> InvariantResult {
        self.agree_or(key, value, |key, first, second| {
            format!("key {key:?} has two values: {first:?}, then {second:?}")
        })
    }

    /// Like [`agree`](Self::agree), but the error uses the protocol's terms: `key_noun` is the noun for
    /// the key and `value_noun` the noun for the value, both singular.
    ///
    /// # Errors
    ///
    /// Fails if the key already has another value: "term 2 has two leaders: n0, then n2" for
    /// `agree_named("term", "leader", …)`. Keys and values are formatted with `Display`.
    pub fn agree_named(
        &mut self,
        key_noun: &str,
        value_noun: &str,
        key: K,
        value: V,
    ) -> InvariantResult
    where
        K: Display,
        V: Display,
    {
        self.agree_or(key, value, |key, first, second| {
            format!("{key_noun} {key} has two {}: {first}, then {second}", plural(value_noun))
        })
    }

    /// Like [`agree`](Self::agree), but `reason` builds the error message.
    ///
    /// ```
    /// use splitbrain_invariants::Agreement;
    ///
    /// let mut chosen = Agreement::new();
    /// let reason = |slot: &u32, first: &Vec<u8>, second: &Vec<u8>| {
    ///     format!("slot {slot} chose {} bytes, then {}", first.len(), second.len())
    /// };
    /// chosen.agree_or(3, vec![1, 2], reason)?;
    /// let broken = chosen.agree_or(3, vec![], reason).unwrap_err();
    /// assert_eq!(broken.reason(), "slot 3 chose 2 bytes, then 0");
    /// # Ok::<(), splitbrain_invariants::InvariantError>(())
    /// ```
    ///
    /// # Errors
    ///
    /// Fails if the key already has another value. `reason` receives the key, the first value and
    /// the new value.
    pub fn agree_or(
        &mut self,
        key: K,
        value: V,
        reason: impl FnOnce(&K, &V, &V) -> String,
    ) -> InvariantResult {
        match self.agreed.insert_new(key, value) {
            Some((key, first, second)) if *first != second => violated(reason(key, first, &second)),
            Some(_) | None => Ok(()),
        }
    }

    /// Returns the value recorded for `key`.
    pub fn get(&self, key: &K) -> Option<&V> {
        self.agreed.get(key)
    }
}

/// Returns the plural of a regular English noun.
pub fn plural(noun: &str) -> String {
    let before_y = noun.strip_suffix('y').filter(|stem| !stem.ends_with(['a', 'e', 'o', 'u']));
    match before_y {
        Some(stem) => format!("{stem}ies"),
        None if noun.ends_with(['s', 'x']) || noun.ends_with("ch") => format!("{noun}es"),
        None => format!("{noun}s"),
    }
}

#[cfg(test)]
mod tests {
    use test_support::golden::pin;

    use super::*;
    use crate::result::assert_case;

    type Row<'a> = (&'a str, &'a [(u32, &'static str)], bool);

    fn run(history: &[(u32, &'static str)]) -> (Agreement<u32, &'static str>, InvariantResult) {
        let mut monitor = Agreement::new();
        let result = history
            .iter()
            .try_for_each(|&(key, value)| monitor.agree_named("term", "leader", key, value));
        (monitor, result)
    }

    #[test]
    fn histories() {
        let table: &[Row<'_>] = &[
            ("nothing seen agrees", &[], true),
            ("each key has a value of its own", &[(1, "n0"), (2, "n1")], true),
            ("a value may serve many keys", &[(1, "n0"), (2, "n0")], true),
            ("the same pair may come again", &[(1, "n0"), (2, "n1"), (1, "n0")], true),
            ("a second value is named after the first", &[(2, "n0"), (2, "n2")], false),
            ("an old key is not forgotten", &[(1, "n0"), (5, "n1"), (3, "n2"), (1, "n1")], false),
        ];
        for (description, history, holds) in table {
            assert_case(description, run(history).1, *holds);
        }
    }

    #[test]
    fn state_ignores_order_and_repetition() {
        let (once, _) = run(&[(1, "n0"), (2, "n1")]);
        let (repeated, _) = run(&[(2, "n1"), (1, "n0"), (2, "n1")]);
        let (rejected, result) = run(&[(2, "n1"), (1, "n0"), (1, "n1")]);
        assert_eq!(once, repeated);
        assert!(result.is_err());
        assert_eq!(once, rejected);
    }

    #[test]
    fn default_message_uses_debug_format() {
        let mut monitor = Agreement::new();
        assert_eq!(monitor.agree(2, "n0"), Ok(()));
        let result = monitor.agree(2, "n2");
        pin(&result.unwrap_err().reason());
        assert_eq!(monitor.get(&2), Some(&"n0"));
        assert_eq!(monitor.get(&3), None);
        assert_eq!(monitor.iter().collect::<Vec<_>>(), [(&2, &"n0")]);
    }

    #[test]
    fn pluralizes_regular_nouns() {
        for (noun, expected) in
            [("leader", "leaders"), ("entry", "entries"), ("key", "keys"), ("box", "boxes")]
        {
            assert_eq!(plural(noun), expected);
        }
    }
}
