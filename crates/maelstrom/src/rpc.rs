//! The requests of the workloads, and the schemas of their replies.

use std::collections::BTreeMap;
use std::fmt;

use serde::Serialize;
use serde::de::DeserializeOwned;
use splitbrain::data;

use crate::case::Workload;
use crate::json::{Fields, Json, field};

/// The code of an `error` reply.
#[data(Copy)]
pub(crate) struct ErrorCode(pub i64);

impl ErrorCode {
    pub const TIMEOUT: ErrorCode = ErrorCode(0);
    pub const NOT_SUPPORTED: ErrorCode = ErrorCode(10);
    pub const KEY_DOES_NOT_EXIST: ErrorCode = ErrorCode(20);
    pub const PRECONDITION_FAILED: ErrorCode = ErrorCode(22);

    /// The codes that Maelstrom defines, with their names and whether they are definite.
    const KNOWN: [(i64, &str, bool); 11] = [
        (0, "timeout", false),
        (1, "node-not-found", true),
        (10, "not-supported", true),
        (11, "temporarily-unavailable", true),
        (12, "malformed-request", true),
        (13, "crash", false),
        (14, "abort", true),
        (20, "key-does-not-exist", true),
        (21, "key-already-exists", true),
        (22, "precondition-failed", true),
        (30, "txn-conflict", true),
    ];

    pub fn name(self) -> &'static str {
        let known = Self::KNOWN.iter().find(|(code, ..)| *code == self.0);
        known.map_or("unknown", |(_, name, _)| name)
    }

    /// Returns whether the error promises that the operation had no effect, and never will.
    pub fn is_definite(self) -> bool {
        Self::KNOWN.iter().any(|(code, _, is_definite)| *code == self.0 && *is_definite)
    }
}

/// An offset for each of some logs.
pub(crate) type Offsets = BTreeMap<String, i64>;

#[data(Copy, Saved)]
pub(crate) enum Function {
    #[serde(rename = "r")]
    Read,
    #[serde(rename = "w")]
    Write,
    #[serde(rename = "append")]
    Append,
}

#[data(Saved)]
#[serde(untagged)]
pub(crate) enum Operand {
    Null,
    Integer(i64),
    List(Vec<i64>),
}

/// One step of a transaction: its function, key and value.
#[data(Saved)]
pub(crate) struct MicroOp(pub Function, pub i64, pub Operand);

/// A request. In a saved test it is tagged with the name of its variant, because several variants
/// share a `type`.
#[data(Saved)]
#[serde(rename_all = "snake_case", deny_unknown_fields)]
pub(crate) enum Request {
    Init { node_id: String, node_ids: Vec<String> },
    Topology { topology: BTreeMap<String, Vec<String>> },
    Echo { echo: String },
    Generate,
    Broadcast { message: i64 },
    AddElement { element: i64 },
    AddDelta { delta: i64 },
    Read,
    ReadKey { key: i64 },
    Write { key: i64, value: i64 },
    Cas { key: i64, from: i64, to: i64 },
    Send { key: String, msg: i64 },
    Poll { offsets: Offsets },
    CommitOffsets { offsets: Offsets },
    ListCommittedOffsets { keys: Vec<String> },
    Txn { txn: Vec<MicroOp> },
}

/// The content of a successful reply.
#[data]
pub(crate) enum Reply {
    Empty,
    Value(Json),
    /// A counter or an offset.
    Integer(i64),
    Register(Option<i64>),
    Elements(Vec<i64>),
    /// The offsets and messages of each log.
    Messages(BTreeMap<String, Vec<(i64, i64)>>),
    Offsets(Offsets),
    Txn(Vec<MicroOp>),
}

/// How a request ended.
#[data]
pub(crate) enum Outcome {
    Ok(Reply),
    Error {
        code: ErrorCode,
        text: String,
    },
    /// No reply came. `other_reply` is the `in_reply_to` of one that came meanwhile.
    Timeout {
        other_reply: Option<i64>,
    },
}

/// What is wrong with the body of a reply.
#[data]
#[derive(thiserror::Error)]
pub(crate) enum SchemaError {
    #[error("`type` must be `{request}_ok` or `error`")]
    Type { request: &'static str },
    #[error("`{request}_ok` has no field `{field}`")]
    Extra { request: &'static str, field: String },
    #[error("`{0}` is missing")]
    Missing(&'static str),
    #[error("`{name}` must be {shape}")]
    Shape { name: &'static str, shape: &'static str },
    #[error("`txn` must repeat the request, with {value} or null for each read")]
    Txn { value: &'static str },
}

pub(crate) fn to_json(value: &impl Serialize) -> String {
    serde_json::to_string(value).expect("maps have strings as keys")
}

impl Request {
    /// Returns the `type` of the message.
    pub fn name(&self) -> &'static str {
        match self {
            Request::Init { .. } => "init",
            Request::Topology { .. } => "topology",
            Request::Echo { .. } => "echo",
            Request::Generate => "generate",
            Request::Broadcast { .. } => "broadcast",
            Request::AddElement { .. } | Request::AddDelta { .. } => "add",
            Request::Read | Request::ReadKey { .. } => "read",
            Request::Write { .. } => "write",
            Request::Cas { .. } => "cas",
            Request::Send { .. } => "send",
            Request::Poll { .. } => "poll",
            Request::CommitOffsets { .. } => "commit_offsets",
            Request::ListCommittedOffsets { .. } => "list_committed_offsets",
            Request::Txn { .. } => "txn",
        }
    }

    /// Returns the fields as JSON without braces, unless there are none.
    fn fields(&self) -> Option<String> {
        let tagged = to_json(self);
        Some(tagged.split_once(":{")?.1.strip_suffix("}}")?.to_string())
    }

    pub fn body(&self, msg_id: i64) -> String {
        let fields = self.fields().map(|fields| fields + ",").unwrap_or_default();
        format!(r#"{{"type":"{}",{fields}"msg_id":{msg_id}}}"#, self.name())
    }

    /// Returns the keys that the request accesses.
    pub fn keys(&self) -> Vec<String> {
        match self {
            Request::ReadKey { key } | Request::Write { key, .. } | Request::Cas { key, .. } => {
                vec![key.to_string()]
            }
            Request::Send { key, .. } => vec![key.clone()],
            Request::Poll { offsets } | Request::CommitOffsets { offsets } => {
                offsets.keys().cloned().collect()
            }
            Request::ListCommittedOffsets { keys } => keys.clone(),
            Request::Txn { txn } => txn.iter().map(|MicroOp(_, key, _)| key.to_string()).collect(),
            _ => Vec::new(),
        }
    }

    /// Checks the body of a reply against the schema.
    pub fn outcome(
        &self,
        workload: Workload,
        mut body: Fields<'_>,
    ) -> Result<Outcome, SchemaError> {
        let kind: String = take(&mut body, "type", "a string")?;
        if kind == "error" {
            // Maelstrom's Go library omits a code of 0.
            let code = if body.contains_key("code") {
                ErrorCode(take(&mut body, "code", INTEGER)?)
            } else {
                ErrorCode::TIMEOUT
            };
            return Ok(Outcome::Error { code, text: field(&body, "text").unwrap_or_default() });
        }
        if kind.strip_suffix("_ok") != Some(self.name()) {
            return Err(SchemaError::Type { request: self.name() });
        }
        if let Request::Init { .. } = self {
            // Maelstrom has no schema for this reply.
            return Ok(Outcome::Ok(Reply::Empty));
        }
        body.remove("in_reply_to");
        if body.contains_key("msg_id") {
            take::<i128>(&mut body, "msg_id", INTEGER)?;
        }
        let reply = self.take_reply(workload, &mut body)?;
        match body.keys().next() {
            Some(extra) => Err(SchemaError::Extra { request: self.name(), field: extra.clone() }),
            None => Ok(Outcome::Ok(reply)),
        }
    }

    /// As in Maelstrom, `null` counts as an empty list, but not as an empty object.
    fn take_reply(&self, workload: Workload, body: &mut Fields<'_>) -> Result<Reply, SchemaError> {
        let mut any = |name| body.remove(name).map(Json::new).ok_or(SchemaError::Missing(name));
        Ok(match (self, workload) {
            (Request::Echo { .. }, _) => Reply::Value(any("echo")?),
            (Request::Generate, _) => Reply::Value(any("id")?),
            (Request::Read, Workload::Broadcast | Workload::GSet) => {
                let name = if workload == Workload::GSet { "value" } else { "messages" };
                let elements: Option<_> = take(body, name, "a list of the integers received")?;
                Reply::Elements(elements.unwrap_or_default())
            }
            (Request::Read, _) => Reply::Integer(take(body, "value", INTEGER)?),
            (Request::ReadKey { .. }, _) => Reply::Register(take(body, "value", INTEGER)?),
            (Request::Send { .. }, _) => Reply::Integer(take(body, "offset", INTEGER)?),
            (Request::Poll { .. }, _) => {
                let logs: BTreeMap<String, Option<_>> =
                    take(body, "msgs", "an object with a list of [offset, msg] for each key")?;
                let logs = logs.into_iter().map(|(key, log)| (key, log.unwrap_or_default()));
                Reply::Messages(logs.collect())
            }
            (Request::ListCommittedOffsets { .. }, _) => {
                Reply::Offsets(take(body, "offsets", "an object with an integer for each key")?)
            }
            (Request::Txn { txn }, _) => {
                let completed: Vec<_> = take(body, "txn", "a list of [function, key, value]")?;
                check_completion(txn, &completed, workload)?;
                Reply::Txn(completed)
            }
            _ => Reply::Empty,
        })
    }
}

const INTEGER: &str = "an integer";

fn take<T: DeserializeOwned>(
    body: &mut Fields<'_>,
    name: &'static str,
    shape: &'static str,
) -> Result<T, SchemaError> {
    let value = body.remove(name).ok_or(SchemaError::Missing(name))?;
    serde_json::from_str(value.get()).map_err(|_| SchemaError::Shape { name, shape })
}

fn check_completion(
    sent: &[MicroOp],
    got: &[MicroOp],
    workload: Workload,
) -> Result<(), SchemaError> {
    let has_lists = workload == Workload::TxnListAppend;
    let completes = |(sent, got): (&MicroOp, &MicroOp)| match (sent, got) {
        (MicroOp(Function::Read, key, _), MicroOp(Function::Read, same, value)) => {
            key == same
                && (*value == Operand::Null || matches!(value, Operand::List(_)) == has_lists)
        }
        _ => sent == got,
    };
    if sent.len() == got.len() && sent.iter().zip(got).all(completes) {
        return Ok(());
    }
    let value = if has_lists { "a list" } else { INTEGER };
    Err(SchemaError::Txn { value })
}

/// Formats as `write {"key":0,"value":3}`.
impl fmt::Display for Request {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name())?;
        self.fields().map_or(Ok(()), |fields| write!(f, " {{{fields}}}"))
    }
}

impl fmt::Display for Outcome {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Outcome::Ok(Reply::Empty) => f.write_str("ok"),
            Outcome::Ok(Reply::Value(value)) => value.fmt(f),
            Outcome::Ok(Reply::Integer(value)) => value.fmt(f),
            Outcome::Ok(Reply::Register(value)) => to_json(value).fmt(f),
            Outcome::Ok(Reply::Elements(elements)) => to_json(elements).fmt(f),
            Outcome::Ok(Reply::Messages(logs)) => to_json(logs).fmt(f),
            Outcome::Ok(Reply::Offsets(offsets)) => to_json(offsets).fmt(f),
            Outcome::Ok(Reply::Txn(txn)) => to_json(txn).fmt(f),
            Outcome::Error { code, text } => {
                write!(f, "error {} ({})", code.0, code.name())?;
                if text.is_empty() { Ok(()) } else { write!(f, " {text:?}") }
            }
            Outcome::Timeout { other_reply: None } => f.write_str("no reply"),
            Outcome::Timeout { other_reply: Some(id) } => {
                write!(f, "no reply, except one whose `in_reply_to` is the earlier `msg_id` {id}")
            }
        }
    }
}
