//! The program of every host: it executes a command, and turns a client's output into events.

use std::collections::BTreeMap;
use std::fmt;

use serde::{Deserialize, Serialize};
use splitbrain::internal::RuntimeProfile;
use splitbrain::{NodeId, Span, data};
use splitbrain_process::executable::Streams;
use splitbrain_process::supervision::{Control, Restart, Service, Start, Supervision, Task};
use splitbrain_process::{Executable, Host, Output, Program};

use crate::assertion::{self, Assertion};
use crate::file::{Checks, FaultKind, Faults};
use crate::operation::{Access, Operation, Type};

/// The number of characters of a malformed line that an error quotes.
pub(crate) const MAX_QUOTED: usize = 200;

/// The hosts of a cluster, with its faults and checks.
#[data(Saved)]
pub struct Nodes {
    pub(crate) nodes: Vec<Node>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) setup: Option<Executable>,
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
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub must_serve: bool,
    /// Only a tester without a final check has none.
    pub executable: Option<Executable>,
    pub files: BTreeMap<String, String>,
    #[serde(default, skip_serializing_if = "Lifecycle::is_default")]
    pub lifecycle: Lifecycle,
}

/// How a host starts and restarts.
#[data(Saved)]
#[derive(Default)]
pub(crate) struct Lifecycle {
    pub depends_on: Vec<NodeId>,
    pub prepare: Option<Executable>,
    pub healthcheck: Option<Executable>,
    pub restart: Restart,
}

impl Lifecycle {
    fn is_default(&self) -> bool {
        *self == Lifecycle::default()
    }
}

#[data(Copy, Saved)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Role {
    Server {
        may_crash: bool,
    },
    Client,
    /// Runs the setup command and the final check.
    Tester,
}

/// What the checks observe of a host, besides its log.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[non_exhaustive]
pub enum Event {
    /// A client printed the start or the end of an operation.
    Operation(Operation),
    /// A client printed something else, or a host wrote an invalid assertion. Holds an error message.
    Malformed(String),
    /// The process failed. Holds a description of its exit code or signal.
    Failed(String),
    /// A host declared or evaluated an assertion.
    Assertion(Assertion),
    /// A node that others depend on exited with 0.
    Finished,
}

impl fmt::Debug for Event {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Event::Operation(operation) => operation.fmt(f),
            Event::Assertion(assertion) => assertion.fmt(f),
            Event::Malformed(text) | Event::Failed(text) => f.write_str(text),
            Event::Finished => f.write_str("exited with code 0"),
        }
    }
}

impl Nodes {
    /// Returns the time from which operations count as progress. Progress ends a run, so the last
    /// faults must have had time to show their effects.
    pub(crate) fn settled(&self) -> Span {
        self.faults.duration.0 + self.time_to_settle()
    }

    /// Returns the time that nodes get after the last fault has begun.
    pub(crate) fn time_to_settle(&self) -> Span {
        let Faults { kinds, grace_period, .. } = &self.faults;
        let grace = if kinds.contains(&FaultKind::Sigterm) { grace_period.0 } else { Span::ZERO };
        grace + self.checks.settle.0
    }

    pub(crate) fn is_client(&self, host: usize) -> bool {
        self.nodes[host].role == Role::Client
    }

    /// Returns the host of the final check, if there is one.
    pub(crate) fn final_host(&self) -> Option<NodeId> {
        let has_check = |node: &Node| node.role == Role::Tester && node.executable.is_some();
        self.nodes.iter().position(has_check).map(NodeId::at)
    }

    /// Returns how the hosts start, unless they all start at once and never restart.
    pub(crate) fn supervision(&self, setup_timeout: Span) -> Option<Supervision> {
        let service = |Node { role, lifecycle, .. }: &Node| Service {
            start: match role {
                Role::Server { .. } => Start::InSetup,
                Role::Client => Start::AfterSetup,
                Role::Tester => Start::OnRequest,
            },
            depends_on: lifecycle.depends_on.clone(),
            prepares: lifecycle.prepare.is_some(),
            has_healthcheck: lifecycle.healthcheck.is_some(),
            restart: lifecycle.restart,
        };
        let is_supervised = |node: &Node| node.role == Role::Tester || !node.lifecycle.is_default();
        self.nodes.iter().any(is_supervised).then(|| Supervision {
            services: self.nodes.iter().map(service).collect(),
            has_setup_command: self.setup.is_some(),
            setup_timeout,
        })
    }

    /// Names the first part of the cluster file that differs from `saved`.
    pub(crate) fn difference(&self, saved: &Nodes) -> String {
        match self.nodes.iter().zip(&saved.nodes).find(|(node, other)| node != other) {
            _ if self.nodes.len() != saved.nodes.len() => "its number of hosts".to_string(),
            Some((node, _)) => format!("the settings or the program of {}", node.name),
            None if self.setup != saved.setup => "[setup]".to_string(),
            None if self.faults != saved.faults => "[faults]".to_string(),
            None if self.checks != saved.checks => "[checks]".to_string(),
            None => "[simulation] or the length of faults".to_string(),
        }
    }
}

impl Program for Nodes {
    type Input = Control;
    type Event = Event;

    const CPU_LIMIT: &str = "cpu_seconds";

    fn run(self, host: Host<Self>) {
        let node = &self.nodes[host.id().index()];
        let task = host.task();
        let executable = match task {
            Task::Main => &node.executable,
            Task::Prepare => &node.lifecycle.prepare,
            Task::Healthcheck(target) => &self.nodes[target.index()].lifecycle.healthcheck,
            Task::Setup => &self.setup,
        };
        let mut assertions = assertion::Reader::new(task.label(host.id(), host.names()));
        let is_dependency =
            self.nodes.iter().any(|it| it.lifecycle.depends_on.contains(&host.id()));
        let mut streams = Streams::new()
            .success((is_dependency && task == Task::Main).then_some(Event::Finished))
            .healthcheck(node.lifecycle.healthcheck.clone().filter(|_| task == Task::Main))
            .failure(|failure| Event::Failed(failure.to_string()))
            .file(assertion::PATH, &assertion::ENVIRONMENT, move |bytes| assertions.read(bytes))
            .file_greeting(assertion::GREETING);
        if node.role == Role::Client && task == Task::Main {
            let may_log = !self.checks.checks_answers();
            let mut client = Client { name: node.name.clone(), may_log, pending: BTreeMap::new() };
            streams = streams.stdout(move |line: &[u8]| client.read(line));
        }
        host.exec_with(executable.as_ref().expect("a task has a command"), streams)
    }

    fn tune(profile: &mut RuntimeProfile) {
        // All that `run` prints of a failure then fits in 40 lines.
        profile.rows = Some(21);
        // The inputs come from the audit, and not from a client.
        profile.has_workload = false;
        // A timed run mostly waits for the nodes to settle, so its length is no measure.
        profile.paced_runs = Some(6);
        // Runs with dense faults serve few clients.
        profile.dense_period = 8;
        let shrinking = profile.timed_shrinking.get_or_insert_default();
        // The steps of executables are slow, and a timeline shows only the relevant ones.
        (shrinking.steps, shrinking.length) = (32_000, 3_000);
        // A restart loads an executable.
        shrinking.steps_per_restart = 150;
        // A rare failure seldom recurs in another run, and a short run costs least and gains most.
        (shrinking.rerun_percent, shrinking.patience, shrinking.samples) = (30, 30, 6);
    }

    fn control(input: &Control) -> Option<&Control> {
        Some(input)
    }

    fn is_routine(output: &Output<Event>) -> bool {
        match output {
            Output::Event(Event::Assertion(assertion)) => !assertion.is_violated(),
            Output::Event(event) => *event == Event::Finished,
            Output::Log(line) => line.is_empty() || line.as_bytes().starts_with(assertion::BANNER),
        }
    }

    fn is_server(&self, node: NodeId) -> bool {
        matches!(self.nodes[node.index()].role, Role::Server { .. })
    }

    fn must_keep_running(&self, node: NodeId) -> bool {
        !self.nodes[node.index()].may_exit
    }

    fn is_success(event: &Event) -> bool {
        match event {
            Event::Operation(operation) => operation.kind == Type::Ok,
            Event::Assertion(assertion) => assertion.outcome == assertion::Outcome::Holds,
            Event::Failed(_) | Event::Malformed(_) | Event::Finished => false,
        }
    }

    fn is_update(event: &Event) -> bool {
        matches!(event, Event::Operation(operation)
            if operation.kind == Type::Ok && operation.accesses().contains(&Access::Update))
    }

    fn files(&self, host: &str) -> Vec<(String, Vec<u8>)> {
        let files = self.nodes.iter().filter(|node| node.name == host).flat_map(|node| &node.files);
        files.map(|(path, text)| (path.clone(), text.clone().into_bytes())).collect()
    }
}

/// Pairs the lines of one client.
struct Client {
    name: String,
    /// Whether stdout may have other lines than operations.
    may_log: bool,
    /// The open invocation of each process.
    pending: BTreeMap<String, Operation>,
}

impl Client {
    fn read(&mut self, line: &[u8]) -> Option<Event> {
        let is_log = self.may_log && !Operation::is_intended(line);
        if is_log || line.trim_ascii().is_empty() || line.starts_with(assertion::BANNER) {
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
