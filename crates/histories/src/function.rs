//! The operations that a history can name, and their spellings. No other file looks at a spelling.

use super::datum::Datum;

/// What an operation does.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Function {
    Read,
    Write,
    Cas,
    Append,
    Delete,
    Add,
    Remove,
    Increment,
    Decrement,
    Acquire,
    Release,
    Enqueue,
    Dequeue,
    Drain,
    Transfer,
    Transaction,
    /// A name that no object has.
    Other,
}

/// The spellings of each function. Messages use the first.
const SPELLINGS: &[(Function, &[&str])] = &[
    (Function::Read, &["read", "get", "r"]),
    (Function::Write, &["write", "put", "set", "w"]),
    (Function::Transaction, &["txn"]),
    (Function::Append, &["append"]),
    (Function::Cas, &["cas", "compare-and-set", "compare-and-swap"]),
    (Function::Delete, &["delete", "del"]),
    (Function::Add, &["add"]),
    (Function::Remove, &["remove"]),
    (Function::Increment, &["increment", "inc"]),
    (Function::Decrement, &["decrement", "dec"]),
    (Function::Acquire, &["acquire", "lock"]),
    (Function::Release, &["release", "unlock"]),
    (Function::Enqueue, &["enqueue"]),
    (Function::Dequeue, &["dequeue"]),
    (Function::Drain, &["drain"]),
    (Function::Transfer, &["transfer"]),
];

impl Function {
    pub(crate) fn from_name(spelling: &str) -> Function {
        let known = SPELLINGS.iter().find(|(_, names)| is_one_of(spelling, names));
        known.map_or(Function::Other, |(function, _)| *function)
    }

    pub(crate) fn name(self) -> &'static str {
        let known = SPELLINGS.iter().find(|(function, _)| *function == self);
        known.map_or("operation", |(_, names)| names[0])
    }

    /// Returns whether the operation takes no argument and returns a value.
    pub(crate) fn is_fetch(self) -> bool {
        matches!(self, Function::Read | Function::Dequeue | Function::Drain)
    }

    /// Returns whether the object may refuse the operation, depending on its state.
    pub(crate) fn is_conditional(self) -> bool {
        matches!(self, Function::Cas | Function::Acquire | Function::Release)
    }

    /// Returns whether the response depends on the state of the object, and so can be wrong.
    pub(crate) fn has_answer(self) -> bool {
        self.is_fetch() || self.is_conditional()
    }
}

/// Returns whether `word` is one of `names`, ignoring case, `-` and `_`.
pub(crate) fn is_one_of(word: &str, names: &[&str]) -> bool {
    let letters = |word| {
        let letters = str::bytes(word).filter(|byte| !matches!(byte, b'-' | b'_'));
        letters.map(|byte| byte.to_ascii_lowercase())
    };
    // Most words are either spelled exactly or begin with another letter.
    let first = word.as_bytes().first().map(u8::to_ascii_lowercase);
    names.iter().any(|name| {
        name.as_bytes().first() == first.as_ref()
            && (word == *name || letters(word).eq(letters(name)))
    })
}

/// Returns the field of `map` that has the earliest of `names`.
pub(crate) fn field<'a>(map: &'a Datum, names: &[&str]) -> Option<&'a Datum> {
    let Datum::Map(fields) = map else { return None };
    names.iter().find_map(|name| {
        let mut fields = fields.iter();
        let found = fields.find(|(key, _)| key.as_str().is_some_and(|key| is_one_of(key, &[name])));
        found.map(|(_, value)| value)
    })
}

/// Returns an error message if `map` has one of `names` in two spellings with different values.
pub(crate) fn check_duplicate_fields(map: &Datum, names: &[&[&str]]) -> Result<(), String> {
    let Datum::Map(fields) = map else { return Ok(()) };
    let mut seen: Vec<(&str, &Datum, &Datum)> = Vec::new();
    for (key, value) in fields {
        let Some(word) = key.as_str() else { continue };
        let mut all = names.iter().copied().flatten();
        let Some(name) = all.find(|name| is_one_of(word, &[name])) else { continue };
        match seen.iter().find(|(other, ..)| other == name) {
            Some((_, other, first)) if *first != value => {
                return Err(format!(
                    "{other} and {key} are one field, with different values; keep one"
                ));
            }
            Some(_) => {}
            None => seen.push((name, key, value)),
        }
    }
    Ok(())
}
