//! A line of a client: the start or the end of an operation.

use std::collections::BTreeMap;
use std::fmt;

use serde::de::IgnoredAny;
use serde::{Deserialize, Deserializer, Serialize};
use serde_json::Value;
use serde_json::value::RawValue;
use splitbrain::data;
use splitbrain::internal::what_is_wrong;
use splitbrain_histories::{has_answer, is_cas, is_read};

/// The default of `f`.
const TRANSACTION: &str = "txn";
const HINT: &str = r#"print operations such as {"type": "invoke", "f": "write", "value": 1} to stdout, and anything else to stderr"#;

#[data(Copy, Saved)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Type {
    Invoke,
    Ok,
    Fail,
    Info,
}

impl Type {
    fn name(self) -> &'static str {
        match self {
            Type::Invoke => "invoke",
            Type::Ok => "ok",
            Type::Fail => "fail",
            Type::Info => "info",
        }
    }
}

#[data(Copy)]
pub(crate) enum Access {
    Read,
    Update,
}

impl Access {
    pub fn plural(self) -> &'static str {
        match self {
            Access::Read => "reads",
            Access::Update => "updates",
        }
    }
}

/// What an operation does to one key.
pub(crate) struct Part {
    pub f: String,
    pub key: Option<String>,
    value: Option<Value>,
}

impl Part {
    pub fn has_answer(&self) -> bool {
        has_answer(&self.f)
    }

    pub fn is_update(&self) -> bool {
        !is_read(&self.f)
    }

    /// Returns what an invocation puts into a register, if it replaces the value.
    pub fn written(&self) -> Option<&Value> {
        let value = self.value.as_ref().filter(|_| !self.appends())?;
        if self.has_answer() { value.get(1) } else { Some(value) }
    }

    /// Returns what a successful read or cas has found in a register.
    pub fn found(&self) -> Option<&Value> {
        if self.is_update() { self.value.as_ref()?.get(0) } else { self.value.as_ref() }
    }

    /// Returns a part for each value that a queue may have taken or returned, with a key of its own.
    pub fn by_element(&self) -> Vec<Part> {
        let drained = self.value.iter().filter_map(Value::as_array).flatten();
        let f = if self.has_answer() { "read" } else { "write" };
        let part =
            |value| Part { f: f.into(), key: Some(format!("{:?} {value}", self.key)), value: None };
        self.value.iter().chain(drained).map(part).collect()
    }

    pub fn appends(&self) -> bool {
        self.f == "append"
    }
}

/// What a client prints. Values stay unparsed, so that large numbers keep their digits.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Line {
    #[serde(rename = "type")]
    kind: Type,
    f: Option<String>,
    #[serde(default, deserialize_with = "present")]
    value: Option<Box<RawValue>>,
    key: Option<Value>,
    #[serde(alias = "client")]
    process: Option<Value>,
    node: Option<Value>,
    error: Option<Value>,
    // The simulator knows the true order of lines.
    #[serde(default, rename = "time")]
    _time: IgnoredAny,
    #[serde(default, rename = "index")]
    _index: IgnoredAny,
}

/// Distinguishes `null` from a missing field.
pub(crate) fn present<'de, D: Deserializer<'de>>(
    deserializer: D,
) -> Result<Option<Box<RawValue>>, D::Error> {
    Box::deserialize(deserializer).map(Some)
}

/// The start or the end of a client's operation.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Operation {
    /// The client's host, followed by the line's `process` if it has one: `c1` or `c1/2`.
    pub(crate) process: String,
    pub(crate) kind: Type,
    pub(crate) f: String,
    /// The key, the value and the error are JSON.
    pub(crate) key: Option<String>,
    value: Option<String>,
    error: Option<String>,
    pub(crate) server: Option<String>,
}

impl Operation {
    pub(crate) fn parse(host: &str, line: &[u8]) -> Result<Operation, String> {
        if !line.trim_ascii().starts_with(b"{") {
            return Err(HINT.to_string());
        }
        let line: Line = serde_json::from_slice(line).map_err(|error| {
            if error.is_data() { what_is_wrong(&error) } else { format!("it is not JSON; {HINT}") }
        })?;
        let f = line.f.unwrap_or_else(|| TRANSACTION.to_string());
        if line.kind == Type::Ok && is_read(&f) && line.value.is_none() {
            return Err("expected the `value` that was read, or null if there was none".to_string());
        }
        let unquoted =
            |value: Value| value.as_str().map_or_else(|| value.to_string(), String::from);
        let suffix = line.process.map(|process| format!("/{}", unquoted(process)));
        Ok(Operation {
            process: format!("{host}{}", suffix.unwrap_or_default()),
            kind: line.kind,
            f,
            key: line.key.map(|key| key.to_string()),
            value: line.value.map(|value| value.get().to_string()),
            error: line.error.map(|error| error.to_string()),
            server: line.node.map(unquoted),
        })
    }

    /// Returns the line in the format of `splitbrain linearize` and `splitbrain check-isolation`.
    pub fn to_json(&self) -> String {
        let [process, kind, f] = [&self.process, self.kind.name(), &self.f].map(Value::from);
        let mut json = format!(r#"{{"process":{process},"type":{kind},"f":{f}"#);
        for (name, value) in [("key", &self.key), ("value", &self.value), ("error", &self.error)] {
            json.extend(value.iter().map(|value| format!(r#","{name}":{value}"#)));
        }
        json + "}"
    }

    /// Returns whether this answer of a queue shows that nothing is left in it.
    pub(crate) fn empties_queue(&self) -> bool {
        self.f == "drain" || self.value.as_deref() == Some("null")
    }

    /// Returns whether a refusal can be its correct result, as for a cas. An aborted transaction
    /// has failed.
    pub(crate) fn is_conditional(&self) -> bool {
        self.parts().iter().any(|part| part.has_answer() && part.is_update())
    }

    pub(crate) fn has_cas(&self) -> bool {
        self.parts().iter().any(|part| is_cas(&part.f))
    }

    /// Returns whether it shows that its kind of operation works.
    pub(crate) fn works(&self) -> bool {
        self.kind == Type::Ok || self.kind == Type::Fail && self.is_conditional()
    }

    /// Returns whether a line was meant as an operation, even if it is not a valid one.
    pub(crate) fn is_intended(line: &[u8]) -> bool {
        let text = String::from_utf8_lossy(line);
        let mut words = text.split(|letter: char| !letter.is_alphanumeric() && letter != '_');
        text.contains('{') && words.any(|word| ["type", "invoke"].contains(&&*word.to_lowercase()))
    }

    /// Returns the line for the final check, which also names the node that was asked.
    fn to_history_line(&self) -> String {
        let mut json = self.to_json();
        if let Some(server) = &self.server {
            json.insert_str(json.len() - 1, &format!(r#","node":{}"#, Value::from(&**server)));
        }
        json + "\n"
    }

    /// Returns the reads and writes of a transaction, or else the operation as one part.
    pub(crate) fn parts(&self) -> Vec<Part> {
        let value = self.value.as_deref().filter(|_| !is_read(&self.f)).unwrap_or_default();
        let part = |(f, key, value): (String, Value, Value)| Part {
            f,
            key: Some(key.to_string()),
            value: Some(value),
        };
        match serde_json::from_str::<Vec<_>>(value) {
            Ok(parts) if !parts.is_empty() => parts.into_iter().map(part).collect(),
            _ => vec![Part {
                f: self.f.clone(),
                key: self.key.clone(),
                value: self.value.as_ref().and_then(|json| serde_json::from_str(json).ok()),
            }],
        }
    }

    pub(crate) fn accesses(&self) -> Vec<Access> {
        let updates = self.parts().iter().any(Part::is_update);
        let read = self.has_answer().then_some(Access::Read);
        read.into_iter().chain(updates.then_some(Access::Update)).collect()
    }

    /// Returns whether its result depends on earlier operations, and so can be wrong.
    pub(crate) fn has_answer(&self) -> bool {
        self.parts().iter().any(Part::has_answer)
    }
}

/// Returns the history for the final check, in which the operations that are still open end as `info`.
pub(crate) fn history_file(operations: &[Operation]) -> String {
    let latest = BTreeMap::from_iter(operations.iter().map(|it| (&it.process, it)));
    let open = latest.into_values().filter(|it| it.kind == Type::Invoke);
    let ends = open.map(|it| Operation { kind: Type::Info, ..it.clone() }.to_history_line());
    operations.iter().map(Operation::to_history_line).chain(ends).collect()
}

impl fmt::Debug for Operation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if let Some((_, process)) = self.process.split_once('/') {
            write!(f, "process {process}: ")?;
        }
        write!(f, "{} {}", self.kind.name(), self.f)?;
        let is_result = self.kind == Type::Ok && is_read(&self.f);
        let value = self.value.as_ref().filter(|value| is_result || *value != "null");
        let parts = [
            (" ", self.key.as_ref()),
            (if is_result { " → " } else { " " }, value),
            (" at ", self.server.as_ref()),
            (": ", self.error.as_ref()),
        ];
        for (separator, part) in parts {
            part.map_or(Ok(()), |part| write!(f, "{separator}{part}"))?;
        }
        Ok(())
    }
}
