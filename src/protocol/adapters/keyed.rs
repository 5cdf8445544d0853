//! A wrapper that compares values by a string key.

use std::cmp::Ordering;
use std::fmt::{self, Debug};
use std::hash::{Hash, Hasher};
use std::ops::{Deref, DerefMut};
use std::sync::{Arc, OnceLock};

use serde::{Deserialize, Deserializer, Serialize, Serializer};

use crate::protocol::adapters::usage::AdapterUse;
use crate::util::scan::{outermost, tokens};

/// Gives `Eq`, `Ord` and `Hash` to a type that lacks them, by comparing a string *key* that covers
/// all its relevant state. It dereferences to the value.
///
/// The key is computed on demand, and again after each mutable access. Types with interior
/// mutability are not supported, because their changes go unnoticed.
///
/// ```
/// use splitbrain::adapters::Keyed;
///
/// /// A type of another crate.
/// #[derive(Clone, Debug)]
/// struct Account {
///     balance: f64,
///     reads: u64,
/// }
///
/// let new = Account { balance: 5.0, reads: 0 };
/// let mut one = Keyed::new(new.clone());
/// one.reads += 1;
/// assert_ne!(one, Keyed::new(new.clone()), "by default its whole `Debug` text is the key");
///
/// // The number of reads does not affect its behaviour.
/// let mut one = Keyed::without(new.clone(), &["reads"]);
/// one.reads += 1;
/// assert_eq!(one.key(), "Account { balance: 5.0 }");
/// assert_eq!(one, Keyed::without(new, &["reads"]));
/// ```
///
/// A key that omits relevant state merges distinct states, so exploration can miss bugs. Its
/// verdict states that assumption, and [`Scenario::assert_keys`](crate::Scenario::assert_keys) tests it.
///
/// # In files
///
/// A message is saved as its key. On replay, the key selects the equal message that a node has
/// sent; if there is none, the replay reports it. No node sends inputs or timers, so those must be
/// types of your own.
pub struct Keyed<T> {
    /// `None` if it was read from a file, so that only the key is known.
    value: Option<T>,
    key: OnceLock<Arc<str>>,
    key_fn: fn(&T) -> String,
    /// The fields that are removed from the key.
    without: &'static [&'static str],
    /// Orders values with equal keys. One from a file equals them all.
    tie_break: Option<fn(&T, &T) -> Ordering>,
    /// What a verdict assumes about the key, unless that is exact.
    assumption: Option<AdapterUse>,
}

impl<T: Debug> Keyed<T> {
    /// Wraps a value whose key is its whole `Debug` output.
    pub fn new(value: T) -> Keyed<T> {
        Keyed::without(value, &[])
    }

    /// Wraps a value whose key is its `Debug` output without the named fields, at any depth. Use it
    /// to omit metrics, caches and other fields that do not affect behaviour.
    pub fn without(value: T, fields: &'static [&'static str]) -> Keyed<T> {
        let keyed = Keyed::of(Some(value), |value| format!("{value:?}"));
        Keyed { without: fields, ..keyed }.assuming(Some(AdapterUse::DebugKey))
    }

    /// Wraps a value whose `Debug` output identifies it within one run, which is enough for a file.
    /// `tie_break` distinguishes the values of different runs.
    pub(crate) fn exact(value: T, tie_break: fn(&T, &T) -> Ordering) -> Keyed<T> {
        Keyed { tie_break: Some(tie_break), ..Keyed::of(Some(value), |value| format!("{value:?}")) }
    }
}

impl<T> Keyed<T> {
    /// Wraps a value whose key `key_fn` computes. The key may omit whatever does not affect behaviour.
    pub fn by(value: T, key_fn: fn(&T) -> String) -> Keyed<T> {
        Keyed::of(Some(value), key_fn).assuming(Some(AdapterUse::CustomKey))
    }

    fn assuming(self, assumption: Option<AdapterUse>) -> Keyed<T> {
        if let Some(assumption) = assumption {
            assumption.record();
        }
        Keyed { assumption, ..self }
    }

    fn of(value: Option<T>, key_fn: fn(&T) -> String) -> Keyed<T> {
        Keyed {
            value,
            key: OnceLock::new(),
            key_fn,
            without: &[],
            tie_break: None,
            assumption: None,
        }
    }

    fn break_tie(&self, other: &Self) -> Ordering {
        match (self.tie_break, &self.value, &other.value) {
            (Some(compare), Some(one), Some(other)) => compare(one, other),
            _ => Ordering::Equal,
        }
    }

    /// Returns the value, unless it was read from a file.
    pub(crate) fn known(this: &Self) -> Option<&T> {
        this.value.as_ref()
    }

    /// Returns the key.
    pub fn key(&self) -> &str {
        self.shared_key()
    }

    fn shared_key(&self) -> &Arc<str> {
        let compute = || {
            self.without.iter().fold((self.key_fn)(self), |text, field| remove_field(&text, field))
        };
        self.key.get_or_init(|| compute().into())
    }
}

/// Removes all fields called `field` from `Debug` output.
fn remove_field(text: &str, field: &str) -> String {
    let prefix = format!("{field}: ");
    let mut result = String::new();
    let mut rest = text;
    while !rest.is_empty() {
        let at_field_start = result.ends_with("{ ") || result.ends_with(", ");
        match rest.strip_prefix(&prefix).filter(|_| at_field_start) {
            Some(value) => {
                rest = &value[value_end(value)..];
                match rest.strip_prefix(", ") {
                    Some(next) => rest = next,
                    // It was the last field, so remove the separator before it.
                    None => result.truncate(result.trim_end_matches([',', ' ']).len()),
                }
            }
            None => {
                let (next, after) =
                    rest.split_at(tokens(rest).next().map_or(0, |(_, it)| it.len()));
                result.push_str(next);
                rest = after;
            }
        }
    }
    result
}

/// Returns the end of the first value in `text`: the first comma or closing bracket outside it.
fn value_end(text: &str) -> usize {
    let end = outermost(text).find(|(_, token)| [",", ")", "]", "}"].contains(token));
    end.map_or(text.len(), |(end, _)| end - usize::from(text[..end].ends_with(' ')))
}

const KEY_ONLY: &str = "of a value that was read from a file, only its key is known: \
                       only messages can be `Keyed` in files, not inputs or timers";

impl<T: Clone> Clone for Keyed<T> {
    fn clone(&self) -> Self {
        // A handler may copy a value that was created outside the check.
        Keyed { value: self.value.clone(), key: self.key.clone(), ..*self }
            .assuming(self.assumption)
    }
}

impl<T> Deref for Keyed<T> {
    type Target = T;

    fn deref(&self) -> &T {
        self.value.as_ref().expect(KEY_ONLY)
    }
}

impl<T> DerefMut for Keyed<T> {
    fn deref_mut(&mut self) -> &mut T {
        if let Some(assumption) = self.assumption {
            assumption.record();
        }
        self.key = OnceLock::new();
        self.value.as_mut().expect(KEY_ONLY)
    }
}

impl<T> PartialEq for Keyed<T> {
    fn eq(&self, other: &Self) -> bool {
        self.shared_key() == other.shared_key() && self.break_tie(other).is_eq()
    }
}

impl<T> Eq for Keyed<T> {}

impl<T> PartialOrd for Keyed<T> {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl<T> Ord for Keyed<T> {
    fn cmp(&self, other: &Self) -> Ordering {
        self.key().cmp(other.key()).then_with(|| self.break_tie(other))
    }
}

impl<T> Hash for Keyed<T> {
    fn hash<H: Hasher>(&self, hasher: &mut H) {
        self.key().hash(hasher);
    }
}

/// Formats the value, or the key if only that is known.
impl<T: Debug> Debug for Keyed<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.value {
            Some(value) => value.fmt(f),
            None => f.write_str(self.key()),
        }
    }
}

impl<T> Serialize for Keyed<T> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_str(self.key())
    }
}

impl<'de, T> Deserialize<'de> for Keyed<T> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let key = OnceLock::from(Arc::from(String::deserialize(deserializer)?));
        Ok(Keyed { key, ..Keyed::of(None, |_| unreachable!("its key is known")) })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn fields_are_removed_at_any_depth() {
        for (text, expected) in [
            ("A { x: 1, b: 2 }", "A { b: 2 }"),
            ("A { b: 2, x: 1 }", "A { b: 2 }"),
            ("A { x: 1 }", "A { }"),
            (
                "A { b: [B { x: (1, 2), max: 3 }], x: {4: \", }\"}, c: 5 }",
                "A { b: [B { max: 3 }], c: 5 }",
            ),
            ("A { max: 1, y: 2 }", "A { max: 1, y: 2 }"),
            ("A { x: '(', b: 2 }", "A { b: 2 }"),
            ("A { x: '\\'', b: '\"', c: \", x: 1\" }", "A { b: '\"', c: \", x: 1\" }"),
            ("A { b: it's, x: 1, c: it's }", "A { b: it's, c: it's }"),
        ] {
            assert_eq!(remove_field(text, "x"), expected);
        }
    }

    #[test]
    fn a_value_from_a_file_equals_the_one_that_was_saved() {
        let sent = Keyed::new((1, 2.5));
        let text = serde_json::to_string(&sent).expect("a text");
        let read: Keyed<(i32, f64)> = serde_json::from_str(&text).expect("a key");
        assert_eq!((text.as_str(), &read), ("\"(1, 2.5)\"", &sent));
        assert_eq!(format!("{read:?}"), format!("{sent:?}"));
    }
}
