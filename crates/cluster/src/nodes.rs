//! The program of every host: it executes a command, and turns a client's output into events.

use std::collections::BTreeMap;
use std::fmt;

use serde::{Deserialize, Serialize};
use splitbrain::{Nothing, Span, data};
use splitbrain_process::executable::Streams;
use splitbrain_process::{Executable, Host, Program};

use crate::file::{Checks, FaultKind, Faults};
use crate::operation::{Operation, Type};

/// The number of characters of a malformed line that an error quotes.
const MAX_QUOTED: usize = 200;

/// The hosts of a cluster, with its faults and checks.
#[data(Saved)]
pub struct Nodes {
    pub(crate) nodes: Vec<Node>,
    pub(crate) faults: Faults,
    pub(crate) checks: Checks,
}

#[data(Saved)]
pub(crate) struct Node {
    pub name: String,
    pub role: Role,
    pub may_exit: bool,
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub may_be_silent: bool,
    pub executable: Executable,
    pub files: BTreeMap<String, String>,
}

#[data(Copy, Saved)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Role {
    Server { may_crash: bool },
    Client,
}

/// What the checks observe of a host, besides its log.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[non_exhaustive]
pub enum Event {
    /// A client printed the start or the end of an operation.
    Operation(Operation),
    /// A client printed something else. Holds an error message.
    Malformed(String),
    /// The process failed. Holds a description of its exit code or signal.
    Failed(String),
}

impl fmt::Debug for Event {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Event::Operation(operation) => operation.fmt(f),
            Event::Malformed(text) | Event::Failed(text) => f.write_str(text),
        }
    }
}

impl Nodes {
    /// Returns the time from which operations count as progress. Progress ends a run, so the last
    /// faults must have had time to show their effects.
    pub(crate) fn settled(&self) -> Span {
        let Faults { kinds, duration, grace_period, .. } = &self.faults;
        let grace = if kinds.contains(&FaultKind::Sigterm) { grace_period.0 } else { Span::ZERO };
        duration.0 + grace + self.checks.settle.0
    }

    /// Names the first part of the cluster file that differs from `saved`.
    pub(crate) fn difference(&self, saved: &Nodes) -> String {
        match self.nodes.iter().zip(&saved.nodes).find(|(node, other)| node != other) {
            _ if self.nodes.len() != saved.nodes.len() => "its number of hosts".to_string(),
            Some((node, _)) => format!("the settings or the program of {}", node.name),
            None if self.faults != saved.faults => "[faults]".to_string(),
            None if self.checks != saved.checks => "[checks]".to_string(),
            None => "[simulation]".to_string(),
        }
    }
}

impl Program for Nodes {
    type Input = Nothing;
    type Event = Event;

    fn run(self, host: Host<Self>) {
        let node = &self.nodes[host.id().index()];
        let mut streams = Streams::new().failure(|failure| Event::Failed(failure.to_string()));
        if node.role == Role::Client {
            let mut client = Client { name: node.name.clone(), pending: BTreeMap::new() };
            streams = streams.stdout(move |line: &[u8]| client.read(line));
        }
        host.exec_with(&node.executable, streams)
    }

    fn files(&self, host: &str) -> Vec<(String, Vec<u8>)> {
        let files = self.nodes.iter().filter(|node| node.name == host).flat_map(|node| &node.files);
        files.map(|(path, text)| (path.clone(), text.clone().into_bytes())).collect()
    }
}

/// Pairs the lines of one client.
struct Client {
    name: String,
    /// The open invocation of each process.
    pending: BTreeMap<String, Operation>,
}

impl Client {
    fn read(&mut self, line: &[u8]) -> Option<Event> {
        if line.trim_ascii().is_empty() {
            return None;
        }
        let parsed = Operation::parse(&self.name, line);
        Some(match parsed.and_then(|operation| self.pair(operation)) {
            Ok(operation) => Event::Operation(operation),
            Err(reason) => {
                let line: String = String::from_utf8_lossy(line).chars().take(MAX_QUOTED).collect();
                Event::Malformed(format!("{} printed `{line}`: {reason}", self.name))
            }
        })
    }

    fn pair(&mut self, mut operation: Operation) -> Result<Operation, String> {
        match (operation.kind, self.pending.remove(&operation.process)) {
            (Type::Invoke, None) => {
                self.pending.insert(operation.process.clone(), operation.clone());
            }
            (Type::Invoke, Some(open)) => {
                return Err(format!(
                    "`{open:?}` has not ended; print `ok`, `fail` or `info` first, or give each \
                     thread its own `process`"
                ));
            }
            (_, None) => return Err("expected an `invoke` before the operation starts".to_string()),
            (_, Some(invocation)) => {
                if operation.key.is_some() && operation.key != invocation.key {
                    return Err(format!("expected the key of `{invocation:?}`"));
                }
                operation.key = invocation.key;
            }
        }
        Ok(operation)
    }
}
