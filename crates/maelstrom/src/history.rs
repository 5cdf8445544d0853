//! What the clients saw, and its form in Jepsen's `history.edn`.

use std::collections::BTreeMap;

use serde_json::value::RawValue;
use splitbrain::{Span, data};

use crate::case::Case;
use crate::json::{Fields, Json, excerpt};
use crate::rpc::{Function, MicroOp, Outcome, Reply, Request, to_json};

const NANOS_PER_MICRO: u64 = 1_000;
/// Values that are nested more deeply are written as strings.
const MAX_EDN_DEPTH: usize = 32;

/// When a client sent a request or learned its outcome.
#[data(Copy)]
pub(crate) struct Moment {
    /// The position among all such moments.
    pub index: usize,
    pub at: Span,
}

/// Why a request was sent.
#[data(Copy)]
pub(crate) enum Origin {
    /// It has this index in the requests of the case.
    Scheduled(usize),
    /// It commits the offsets of a poll. Maelstrom counts the two as one operation.
    Commit,
    /// It is a read after faults have stopped.
    Final,
}

impl Origin {
    pub fn index(self) -> Option<usize> {
        if let Origin::Scheduled(index) = self { Some(index) } else { None }
    }
}

#[data]
pub(crate) struct Operation {
    pub origin: Origin,
    pub client: usize,
    pub node: usize,
    pub request: Request,
    pub outcome: Outcome,
    pub invoked: Moment,
    pub completed: Moment,
}

/// Jepsen's types of completion.
#[data(Copy, Named)]
pub(crate) enum Completion {
    Ok,
    /// The operation had no effect.
    Fail,
    /// The operation may take effect at any time, or never.
    Info,
}

impl Operation {
    pub fn reply(&self) -> Option<&Reply> {
        match &self.outcome {
            Outcome::Ok(reply) => Some(reply),
            Outcome::Error { .. } | Outcome::Timeout { .. } => None,
        }
    }

    pub fn completion(&self) -> Completion {
        use Request::{ListCommittedOffsets, Read, ReadKey};
        match (&self.outcome, &self.request) {
            (Outcome::Ok(_), _) => Completion::Ok,
            (Outcome::Error { code, .. }, _) if code.is_definite() => Completion::Fail,
            (_, Read | ReadKey { .. } | ListCommittedOffsets { .. }) => Completion::Fail,
            _ => Completion::Info,
        }
    }

    /// Returns a phrase such as `the final read at n1`.
    pub fn subject(&self, case: &Case) -> String {
        let prefix = if self.origin == Origin::Final { "the final " } else { "" };
        format!("{prefix}{} at {}", excerpt(&self.request.to_string()), case.nodes[self.node])
    }

    /// Returns a clause such as `the final read at n1 got [1,2]`.
    pub fn describe(&self, case: &Case) -> String {
        format!("{} got {}", self.subject(case), excerpt(&self.outcome.to_string()))
    }

    /// Returns the fields `:f` and `:value`, given the reply if there is one yet.
    fn to_edn(&self, reply: Option<&Reply>) -> String {
        let result = reply.filter(|reply| **reply != Reply::Empty);
        let result = result.map(|_| edn(&self.outcome.to_string()));
        let value = match (&self.request, reply, result) {
            (_, Some(Reply::Txn(txn)), _) | (Request::Txn { txn }, ..) => txn_to_edn(txn),
            (Request::Echo { echo }, _, None) => to_json(echo),
            (Request::Echo { .. }, _, Some(echo)) => format!("{{:echo {echo}}}"),
            (Request::Broadcast { message: value }, ..)
            | (Request::AddElement { element: value }, ..)
            | (Request::AddDelta { delta: value }, ..) => value.to_string(),
            (Request::ReadKey { key }, _, value) => {
                format!("[{key} {}]", value.as_deref().unwrap_or("nil"))
            }
            (Request::Write { key, value }, ..) => format!("[{key} {value}]"),
            (Request::Cas { key, from, to }, ..) => format!("[{key} [{from} {to}]]"),
            (Request::Send { key, msg }, _, None) => format!("[[:send {key:?} {msg}]]"),
            (Request::Send { key, msg }, _, Some(at)) => format!("[[:send {key:?} [{at} {msg}]]]"),
            (Request::Poll { .. }, _, None) => "[[:poll]]".to_string(),
            (Request::Poll { .. }, _, Some(logs)) => format!("[[:poll {logs}]]"),
            (Request::CommitOffsets { offsets }, ..) => edn(&to_json(offsets)),
            (Request::ListCommittedOffsets { keys }, ..) => {
                return format!(":f :assign, :value {}", edn(&to_json(keys)));
            }
            (_, _, result) => result.unwrap_or_else(|| "nil".to_string()),
        };
        let suffix = if self.origin == Origin::Final { ", :final? true" } else { "" };
        format!(":f :{}, :value {value}{suffix}", self.request.name())
    }
}

fn txn_to_edn(txn: &[MicroOp]) -> String {
    let steps = txn.iter().map(|MicroOp(function, key, value)| {
        let function = match function {
            Function::Read => "r",
            Function::Write => "w",
            Function::Append => "append",
        };
        format!("[:{function} {key} {}]", edn(&to_json(value)))
    });
    format!("[{}]", Vec::from_iter(steps).join(" "))
}

fn edn(json: &str) -> String {
    nested_edn(json, MAX_EDN_DEPTH)
}

fn nested_edn(json: &str, depth: usize) -> String {
    if !json.contains('"') {
        return json.replace(',', " ").replace("null", "nil");
    }
    if depth == 0 {
        return Json::string(json).to_string();
    }
    let inner = |value: &RawValue| nested_edn(value.get(), depth - 1);
    if let Ok(fields) = serde_json::from_str::<Fields<'_>>(json) {
        let fields = fields.iter().map(|(key, value)| format!("{} {}", to_json(key), inner(value)));
        format!("{{{}}}", Vec::from_iter(fields).join(", "))
    } else if let Ok(items) = serde_json::from_str::<Vec<&RawValue>>(json) {
        format!("[{}]", Vec::from_iter(items.into_iter().map(inner)).join(" "))
    } else {
        json.to_string()
    }
}

/// Formats a history, which is in the order of completion, with the faults up to `end`.
pub(crate) fn to_edn(case: &Case, history: &[Operation], end: Span) -> String {
    let clients = case.all_clients().len();
    let mut processes = BTreeMap::new();
    let mut events = Vec::new();
    for scheduled in &case.faults {
        let nemesis = scheduled.fault.nemesis().name();
        let changes = [(scheduled.at, "start"), (scheduled.until, "stop")];
        for ((at, verb), text) in changes.into_iter().zip(scheduled.fault.describe(case)) {
            let event = format!(":info, :process :nemesis, :f :{verb}-{nemesis}, :value {text:?}");
            events.push((Moment { index: 0, at: case.start + at }, event));
        }
    }
    events.retain(|(moment, _)| moment.at <= end);
    for operation in history {
        let process = processes.entry(operation.client).or_insert(operation.client);
        let error = match &operation.outcome {
            Outcome::Ok(_) => String::new(),
            Outcome::Error { code, text } => {
                format!(", :error [:{} {}]", code.name(), to_json(text))
            }
            Outcome::Timeout { .. } => ", :error :net-timeout".to_string(),
        };
        let event =
            |kind, reply| format!(":{kind}, :process {process}, {}", operation.to_edn(reply));
        let completion = operation.completion();
        events.push((operation.invoked, event("invoke", None)));
        events.push((operation.completed, event(completion.name(), operation.reply()) + &error));
        // In Jepsen, a process ends with an operation of unknown outcome.
        if completion == Completion::Info {
            *process += clients;
        }
    }
    events.sort_by_key(|(moment, _)| (moment.at, moment.index));
    let lines = events.iter().enumerate().map(|(index, (moment, event))| {
        let time = moment.at.as_micros() * NANOS_PER_MICRO;
        format!("{{:index {index}, :time {time}, :type {event}}}\n")
    });
    lines.collect()
}
