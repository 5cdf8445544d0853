//! JSON values that can be compared and ordered.

use std::collections::BTreeMap;
use std::fmt;

use serde::de::DeserializeOwned;
use serde_json::value::RawValue;
use splitbrain::data;
use splitbrain::internal::escape_controls;

/// Values that are nested more deeply are compared by their text.
const MAX_DEPTH: usize = 32;
/// The number of characters of a node's output that an error message quotes.
const MAX_QUOTED: usize = 160;

/// The fields of an object, not yet parsed.
pub(crate) type Fields<'a> = BTreeMap<String, &'a RawValue>;

/// Returns the field `name`, if it exists and has the type `T`.
pub(crate) fn field<T: DeserializeOwned>(fields: &Fields<'_>, name: &str) -> Option<T> {
    serde_json::from_str(fields.get(name)?.get()).ok()
}

/// The canonical text of a value. Unlike `serde_json::Value`, it keeps integers of any size, such
/// as 128-bit ids.
#[data]
pub(crate) struct Json(String);

impl Json {
    pub fn new(value: &RawValue) -> Json {
        Json(canonical(value, MAX_DEPTH))
    }

    pub fn null() -> Json {
        Json("null".to_string())
    }

    pub fn string(text: &str) -> Json {
        Json(serde_json::Value::from(text).to_string())
    }

    pub fn as_str(&self) -> &str {
        &self.0
    }
}

impl fmt::Display for Json {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

fn canonical(value: &RawValue, depth: usize) -> String {
    let text = value.get();
    let rewritten = match text.as_bytes()[0] {
        _ if depth == 0 => None,
        b'{' => serde_json::from_str::<Fields<'_>>(text).ok().map(|fields| {
            let fields = fields.iter().map(|(name, value)| {
                format!("{}:{}", Json::string(name), canonical(value, depth - 1))
            });
            format!("{{{}}}", Vec::from_iter(fields).join(","))
        }),
        b'[' => serde_json::from_str::<Vec<&RawValue>>(text).ok().map(|items| {
            let items = items.iter().map(|item| canonical(item, depth - 1));
            format!("[{}]", Vec::from_iter(items).join(","))
        }),
        b'"' if !text.contains('\\') => None,
        b'"' => serde_json::from_str::<String>(text).ok().map(|text| Json::string(&text).0),
        _ if text.contains(['.', 'e', 'E']) => {
            let float = text.parse::<f64>().ok().filter(|float| float.is_finite());
            float.map(|float| format!("{float:?}"))
        }
        _ => None,
    };
    rewritten.unwrap_or_else(|| text.to_string())
}

/// Returns the start of `text`, with control characters escaped, for an error message.
pub(crate) fn excerpt(text: &str) -> String {
    let start = match text.char_indices().nth(MAX_QUOTED) {
        Some((end, _)) => format!("{}…", &text[..end]),
        None => text.to_string(),
    };
    escape_controls(&start)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn values_are_equal_whatever_their_spelling() {
        let json = |text| Json::new(serde_json::from_str(text).unwrap());
        assert_eq!(
            json(r#"{"b": [1.50, true], "a": "\u0041"}"#),
            json(r#"{"a":"A","b":[1.5,true]}"#)
        );
        assert_ne!(json("1"), json("1.0"));
        assert_ne!(json("1"), json("\"1\""));
        assert_ne!(json("100000000000000000000000000001"), json("100000000000000000000000000002"));
    }
}
