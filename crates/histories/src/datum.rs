//! Values as histories write them, in JSON or in EDN.

use std::fmt;

/// A value. The readers put numbers, instants and UUIDs in a canonical form, so `==` compares
/// values and not spellings.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum Datum {
    /// `null`, `nil`.
    Nil,
    /// `true` or `false`.
    Bool(bool),
    /// An integer that fits in 64 bits.
    Int(i64),
    /// Any other number, in a canonical form.
    Number(String),
    /// A string.
    Text(String),
    /// A keyword of EDN without its colon, or a symbol.
    Name(String),
    /// A list or vector.
    List(Vec<Datum>),
    /// A set, sorted.
    Set(Vec<Datum>),
    /// A map, sorted by key.
    Map(Vec<(Datum, Datum)>),
    /// A value of EDN with a tag. A character has a backslash as its tag, and a regular expression
    /// a quotation mark.
    Tagged(String, Box<Datum>),
}

/// The tag of a character, which no file can use as a tag.
const CHARACTER: &str = "\\";

/// The tag of a regular expression, likewise.
const REGEX: &str = "\"";

impl Datum {
    /// Clojure's regular expression with this source.
    pub(super) fn regex(source: &str) -> Datum {
        Datum::Tagged(REGEX.to_string(), Box::new(Datum::Name(source.to_string())))
    }

    /// The character that has this name after the backslash.
    pub(super) fn character(name: String) -> Datum {
        Datum::Tagged(CHARACTER.to_string(), Box::new(Datum::Name(name)))
    }

    /// A set of these.
    pub(super) fn set(mut values: Vec<Datum>) -> Datum {
        values.sort();
        values.dedup();
        Datum::Set(values)
    }

    /// A map with these fields.
    pub(super) fn map(mut fields: Vec<(Datum, Datum)>) -> Datum {
        fields.sort();
        Datum::Map(fields)
    }

    /// Returns the text of a keyword, symbol or string.
    pub(crate) fn as_str(&self) -> Option<&str> {
        match self {
            Datum::Text(word) | Datum::Name(word) => Some(word),
            _ => None,
        }
    }

    /// The value of a field of a map.
    pub(crate) fn field(&self, name: &str) -> Option<&Datum> {
        let Datum::Map(fields) = self else { return None };
        fields.iter().find(|(key, _)| key.as_str() == Some(name)).map(|(_, value)| value)
    }

    /// Both values of a list of two.
    pub(crate) fn pair(&self) -> Option<(&Datum, &Datum)> {
        match self {
            Datum::List(values) => match values.as_slice() {
                [first, second] => Some((first, second)),
                _ => None,
            },
            Datum::Tagged(_, value) => value.pair(),
            _ => None,
        }
    }
}

impl fmt::Display for Datum {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Datum::Nil => f.write_str("nil"),
            Datum::Bool(value) => write!(f, "{value}"),
            Datum::Int(value) => write!(f, "{value}"),
            Datum::Number(text) | Datum::Name(text) => f.write_str(text),
            Datum::Text(text) => write!(f, "{text:?}"),
            Datum::List(values) | Datum::Set(values) => {
                let is_set = matches!(self, Datum::Set(_));
                f.write_str(if is_set { "#{" } else { "[" })?;
                for (index, value) in values.iter().enumerate() {
                    let separator = if index > 0 { " " } else { "" };
                    write!(f, "{separator}{value}")?;
                }
                f.write_str(if is_set { "}" } else { "]" })
            }
            Datum::Map(fields) => {
                f.write_str("{")?;
                for (index, (key, value)) in fields.iter().enumerate() {
                    let separator = if index > 0 { ", " } else { "" };
                    write!(f, "{separator}{key} {value}")?;
                }
                f.write_str("}")
            }
            Datum::Tagged(tag, name) if tag == CHARACTER => write!(f, "{tag}{name}"),
            Datum::Tagged(tag, source) if tag == REGEX => write!(f, "#\"{source}\""),
            Datum::Tagged(tag, value) => write!(f, "#{tag} {value}"),
        }
    }
}

impl From<serde_json::Value> for Datum {
    fn from(value: serde_json::Value) -> Datum {
        use serde_json::Value;
        match value {
            Value::Null => Datum::Nil,
            Value::Bool(value) => Datum::Bool(value),
            Value::Number(number) => match number.as_i64() {
                Some(number) => Datum::Int(number),
                None => super::number::number(&number.to_string()),
            },
            Value::String(text) => Datum::Text(text),
            Value::Array(values) => Datum::List(values.into_iter().map(Datum::from).collect()),
            Value::Object(fields) => {
                let fields = fields.into_iter();
                Datum::map(fields.map(|(key, value)| (Datum::Text(key), value.into())).collect())
            }
        }
    }
}
