//! A wrapper that compares values by a string key.

use std::cmp::Ordering;
use std::fmt::{self, Debug};
use std::hash::{Hash, Hasher};
use std::ops::{Deref, DerefMut};
use std::sync::{Arc, OnceLock};

use serde::{Deserialize, Deserializer, Serialize, Serializer};

/// Gives `Eq`, `Ord` and `Hash` to a type that lacks them, by comparing a string *key* that covers
/// all its relevant state. It dereferences to the value.
///
/// The key is computed on demand, and again after each mutable access. Types with interior
/// mutability are not supported, because their changes go unnoticed.
///
/// ```
/// use splitbrain::foreign::Keyed;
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
/// A key that omits relevant state merges distinct states, so exploration can miss bugs.
/// [`Scenario::assert_keys`](crate::Scenario::assert_keys) tests for that.
///
/// # In files
///
/// A message is saved as its key. On replay, the key selects the equal message that a node has
/// sent; if there is none, the replay reports it. No node sends inputs or timers, so those must be
/// types of your own.
#[derive(Clone)]
pub struct Keyed<T> {
    /// `None` if it was read from a file, so that only the key is known.
    value: Option<T>,
    key: OnceLock<Arc<str>>,
    say: fn(&T) -> String,
    /// The fields that are removed from the key.
    without: &'static [&'static str],
}

impl<T: Debug> Keyed<T> {
    /// Wraps a value whose key is its whole `Debug` output.
    pub fn new(value: T) -> Keyed<T> {
        Keyed::without(value, &[])
    }

    /// Wraps a value whose key is its `Debug` output without the named fields, at any depth. Use it
    /// to omit metrics, caches and other fields that do not affect behaviour.
    pub fn without(value: T, fields: &'static [&'static str]) -> Keyed<T> {
        Keyed { without: fields, ..Keyed::by(value, |value| format!("{value:?}")) }
    }
}

impl<T> Keyed<T> {
    /// Wraps a value whose key `say` computes. The key may omit whatever does not affect behaviour.
    pub fn by(value: T, say: fn(&T) -> String) -> Keyed<T> {
        Keyed { value: Some(value), key: OnceLock::new(), say, without: &[] }
    }

    /// Returns the key.
    pub fn key(&self) -> &str {
        self.shared_key()
    }

    fn shared_key(&self) -> &Arc<str> {
        let say = || self.without.iter().fold((self.say)(self), |text, field| cut(&text, field));
        self.key.get_or_init(|| say().into())
    }
}

/// Removes all fields called `field` from `Debug` output.
fn cut(text: &str, field: &str) -> String {
    let named = format!("{field}: ");
    let (mut kept, mut rest) = (String::new(), text);
    while !rest.is_empty() {
        let begins = kept.ends_with("{ ") || kept.ends_with(", ");
        match rest.strip_prefix(&named).filter(|_| begins) {
            Some(value) => {
                rest = &value[end_of(value)..];
                match rest.strip_prefix(", ") {
                    Some(next) => rest = next,
                    // It was the last field, so remove the separator before it.
                    None => kept.truncate(kept.trim_end_matches([',', ' ']).len()),
                }
            }
            None => {
                let (next, after) = rest.split_at(token(rest));
                kept.push_str(next);
                rest = after;
            }
        }
    }
    kept
}

/// Returns the end of the first value in `text`: the first comma or closing bracket outside it.
fn end_of(text: &str) -> usize {
    let (mut depth, mut at) = (0, 0);
    while at < text.len() {
        match text.as_bytes()[at] {
            b'(' | b'[' | b'{' => depth += 1,
            b',' | b')' | b']' | b'}' if depth == 0 => {
                return at - usize::from(text[..at].ends_with(' '));
            }
            b')' | b']' | b'}' => depth -= 1,
            _ => {}
        }
        at += token(&text[at..]);
    }
    text.len()
}

/// Returns the length of the first token: a quoted string or character, or else one character.
fn token(text: &str) -> usize {
    let mut letters = text.char_indices();
    let Some((_, first)) = letters.next() else { return 0 };
    if first == '"' || first == '\'' {
        let mut escaped = false;
        for (at, letter) in letters {
            match letter {
                _ if escaped => escaped = false,
                '\\' => escaped = true,
                _ if letter != first => {}
                // A lone apostrophe does not start a quotation.
                _ if first == '\'' && !is_character(&text[1..at]) => break,
                _ => return at + 1,
            }
        }
    }
    first.len_utf8()
}

fn is_character(text: &str) -> bool {
    text.starts_with('\\') || text.chars().count() == 1
}

const UNKNOWN: &str = "of a value that was read from a file, only its key is known: \
                       only messages can be `Keyed` in files, not inputs or timers";

impl<T> Deref for Keyed<T> {
    type Target = T;

    fn deref(&self) -> &T {
        self.value.as_ref().expect(UNKNOWN)
    }
}

impl<T> DerefMut for Keyed<T> {
    fn deref_mut(&mut self) -> &mut T {
        self.key = OnceLock::new();
        self.value.as_mut().expect(UNKNOWN)
    }
}

impl<T> PartialEq for Keyed<T> {
    fn eq(&self, other: &Self) -> bool {
        self.shared_key() == other.shared_key()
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
        self.key().cmp(other.key())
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
    fn serialize<S: Serializer>(&self, to: S) -> Result<S::Ok, S::Error> {
        to.serialize_str(self.key())
    }
}

impl<'de, T> Deserialize<'de> for Keyed<T> {
    fn deserialize<D: Deserializer<'de>>(from: D) -> Result<Self, D::Error> {
        let key = OnceLock::from(Arc::from(String::deserialize(from)?));
        Ok(Keyed { value: None, key, say: |_| unreachable!("its key is known"), without: &[] })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn fields_are_cut_out_of_a_text_wherever_they_are() {
        for (text, left) in [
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
            assert_eq!(cut(text, "x"), left);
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
