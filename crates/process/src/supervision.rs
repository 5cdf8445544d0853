//! When the processes of a cluster start, restart and stop. Cluster files are built on this.

use std::fmt;

use serde::{Deserialize, Serialize};
use splitbrain::{NodeId, Span, data};

use crate::executable::{Failure, LogTail};

/// The least time between two attempts of a healthcheck. It grows to a quarter of the time so far.
pub(crate) const PROBE_INTERVAL: Span = Span::millis(100);
/// The default time after which an attempt is killed.
pub(crate) const PROBE_TIMEOUT: Span = Span::millis(10_000);

/// The services of a cluster, and its setup.
#[data(Saved)]
pub struct Supervision {
    /// One for each host. Healthchecks and the setup command need one that starts on request.
    pub services: Vec<Service>,
    /// Whether [`Task::Setup`] runs.
    pub has_setup_command: bool,
    /// The time by which setup must be complete.
    pub setup_timeout: Span,
}

/// How the processes of one host are run.
#[data(Saved)]
pub struct Service {
    /// When its main process starts.
    pub start: Start,
    /// The hosts that must be ready first. They form no cycle.
    pub depends_on: Vec<NodeId>,
    /// Whether [`Task::Prepare`] runs.
    pub prepares: bool,
    /// Whether it is ready only when its healthcheck has succeeded.
    pub has_healthcheck: bool,
    /// What happens when its main process exits.
    pub restart: Restart,
}

/// When a main process starts.
#[data(Copy, Saved)]
pub enum Start {
    /// During setup, as a server does.
    InSetup,
    /// With the run, as a client does.
    AfterSetup,
    /// After [`Control::Start`].
    OnRequest,
}

/// The restart policies of Docker Compose.
#[data(Copy, Saved)]
#[derive(Default)]
#[serde(rename_all = "kebab-case")]
pub enum Restart {
    /// A process that has exited stays down.
    #[default]
    No,
    /// It restarts unless it has succeeded.
    OnFailure,
    /// It restarts after any exit.
    #[serde(alias = "unless-stopped")]
    Always,
}

/// What a process is started for.
#[data(Copy, Saved)]
pub enum Task {
    /// The host's own command.
    Main,
    /// Fills the host's disk before its first start.
    Prepare,
    /// Probes this host from outside, as is needed once its process has exited. It has a copy of
    /// that host's disk, and `localhost` leads there.
    Healthcheck(NodeId),
    /// Runs once all servers are ready.
    Setup,
}

/// An input for the machine, and not for its process.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[non_exhaustive]
pub enum Control {
    /// Injects no more disk errors, clock jumps or `SIGTERM`.
    EndFaults,
    /// Kills the process, and starts no other.
    Stop,
    /// Adds a file to the root directory, and starts the process.
    Start {
        /// The time until the start.
        delay: Span,
        /// The name of the file.
        file: String,
        /// Its contents.
        text: String,
    },
    /// Ends the faults too, and repeats the healthcheck until it succeeds, also after each restart.
    CheckHealth,
}

/// What a host's healthcheck has shown about its latest process.
#[data]
#[derive(Default)]
#[non_exhaustive]
pub enum Health {
    /// It has not been requested.
    #[default]
    Unchecked,
    /// It has yet to succeed. Holds its last attempt.
    Pending(Option<Box<FailedProbe>>),
    /// It has succeeded.
    Healthy,
}

/// An attempt of a healthcheck that has not succeeded.
#[data]
pub struct FailedProbe {
    /// `None` if it has timed out.
    pub(crate) failure: Option<Failure>,
    pub(crate) log: LogTail,
    pub(crate) timeout: Span,
}

impl fmt::Display for FailedProbe {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let log = self.log.quote().unwrap_or_else(|| "nothing".to_string());
        match self.failure {
            Some(failure) => write!(f, "{failure}, and logged {log}"),
            None => write!(
                f,
                "hung for {}, and logged {log}; if it is only slow, write \
                 healthcheck = {{ test = …, timeout = \"{}\" }}",
                self.timeout,
                self.timeout * 3
            ),
        }
    }
}

impl fmt::Debug for Control {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Control::EndFaults => f.write_str("`end faults`"),
            Control::CheckHealth => f.write_str("`check health`"),
            Control::Stop => f.write_str("`stop`"),
            Control::Start { delay, file, .. } => write!(f, "`start in {delay} with /{file}`"),
        }
    }
}

impl Supervision {
    /// Returns the host for the setup command and the final check.
    pub(crate) fn tester(&self) -> Option<NodeId> {
        self.services.iter().position(|it| it.start == Start::OnRequest).map(NodeId::at)
    }

    /// Returns whether anything has to happen before a run.
    pub fn needs_setup(&self) -> bool {
        let waits = |it: &Service| it.prepares || it.has_healthcheck || !it.depends_on.is_empty();
        self.has_setup_command || self.services.iter().any(waits)
    }
}

impl Task {
    /// Names the process that runs this task on the host `me`.
    pub fn label(self, me: NodeId, hosts: &[String]) -> String {
        match self {
            Task::Main => hosts[me.index()].clone(),
            Task::Prepare => format!("the `prepare` command of {}", hosts[me.index()]),
            Task::Healthcheck(host) => format!("the healthcheck of {}", hosts[host.index()]),
            Task::Setup => "the setup command".to_string(),
        }
    }
}
