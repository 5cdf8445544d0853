//! Ready-made clients and checks for registers, key-value stores, sets and queues.
//!
//! Implement [`Service`], and simulate [`Workload::scenario`]. The workload supplies the clients,
//! unique values, timeouts, final reads and the check.

mod client;
mod model;
mod monitor;
mod queue;
mod register;
mod set;
#[cfg(test)]
mod tests;

use std::time::Duration;

use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use splitbrain::engine::Data;
use splitbrain::simulate::SimulationConfig;
use splitbrain::{Faults, Goal, Invariant, NodeId, Nothing, Scenario, Units};

use crate::program::{Host, Output, Program};
use crate::protocol::Process;
use model::Model;
use monitor::ClientMonitor;
pub use queue::Queue;
pub use register::{KeyValue, Register};
pub use set::Set;

const CLIENT_NAMES: [&str; 8] = ["c1", "c2", "c3", "c4", "c5", "c6", "c7", "c8"];
/// The final reads get the recovery time once for this many keys.
const KEYS_PER_RECOVERY: u32 = 4;

/// A server, and a client function for it. The value is their shared configuration.
pub trait Service: Data + Serialize + DeserializeOwned {
    /// The kind of object: [`Register`], [`KeyValue`], [`Set`] or [`Queue`]. It starts empty.
    type Operation: Operation;

    /// The `main` function of a server, as [`Program::run`].
    fn serve(self, host: Host<Workload<Self>>);

    /// Performs one operation at the host `server`. For async code, write
    /// `#[tokio::main] async fn`.
    ///
    /// It needs no timeout. A call that takes too long counts as [`Outcome::Unknown`] and keeps
    /// running, while the client continues on a new thread.
    fn perform(&self, server: &str, operation: Self::Operation) -> Outcome<Reply<Self::Operation>>;

    /// Returns the read-only files of a server or client, as [`Program::files`].
    fn files(&self, _host: &str) -> Vec<(String, Vec<u8>)> {
        Vec::new()
    }

    /// Returns the command line of a server or client, as [`Program::arguments`].
    fn arguments(&self, _host: &Host<Workload<Self>>) -> Vec<String> {
        Vec::new()
    }

    /// Describes a packet for traces, as [`Program::describe`].
    fn describe(_port: u16, _payload: &[u8]) -> Option<String> {
        None
    }
}

/// An operation on a [`Register`], [`KeyValue`] store, [`Set`] or [`Queue`]. This trait is sealed.
pub trait Operation: Model {}

impl<O: Model> Operation for O {}

/// What a read returns: `Vec<u64>` for a [`Set`], and otherwise `Option<u64>`.
pub type Reply<O> = <O as Model>::Reply;

/// The result of an operation.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
#[non_exhaustive]
pub enum Outcome<R = Option<u64>> {
    /// The operation took effect. The reply to a write is ignored.
    Ok(R),
    /// The operation did not take effect, and never will.
    Failed,
    /// The operation may take effect once, at any time after its invocation.
    Unknown,
}

/// What clients emit.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
#[serde(bound = "")]
#[non_exhaustive]
pub enum Event<O: Operation> {
    /// An operation starts.
    Invoke(O),
    /// An operation returns or times out.
    Complete(O, Outcome<Reply<O>>),
    /// The final reads have succeeded.
    Finished,
    /// A client has started again, which makes the check inconclusive.
    Restarted,
}

/// A [`Service`] and its clients, as a [`Program`]. All durations are in virtual time.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
#[serde(bound = "")]
pub struct Workload<S: Service> {
    service: S,
    clients: usize,
    keys: u32,
    duration: Duration,
    interval: Duration,
    timeout: Duration,
    recovery: Duration,
}

impl<S: Service> Workload<S> {
    /// Creates a workload with the default settings.
    pub fn new(service: S) -> Self {
        Workload {
            service,
            clients: 2,
            keys: 2,
            duration: Duration::from_secs(10),
            interval: Duration::from_millis(250),
            timeout: Duration::from_secs(2),
            recovery: Duration::from_secs(60),
        }
    }

    /// Sets the number of clients. The default is 2.
    ///
    /// # Panics
    /// Unless there are 1 to 8.
    pub fn clients(self, clients: usize) -> Self {
        let max = CLIENT_NAMES.len();
        assert!((1..=max).contains(&clients), "a workload has 1 to {max} clients, not {clients}");
        Workload { clients, ..self }
    }

    /// Sets the number of keys of a [`KeyValue`] store. The default is 2.
    ///
    /// # Panics
    /// If `keys` is 0.
    pub fn keys(self, keys: u32) -> Self {
        assert!(keys > 0, "a workload needs at least 1 key");
        Workload { keys, ..self }
    }

    /// Sets how long clients start operations and faults may occur. The default is 10 seconds.
    pub fn duration(self, duration: Duration) -> Self {
        Workload { duration, ..self }
    }

    /// Sets a client's mean pause between operations. The default is 250 ms.
    ///
    /// # Panics
    /// If `interval` is less than 1 ms.
    pub fn interval(self, interval: Duration) -> Self {
        assert!(interval.as_millis() > 0, "the interval between operations is at least 1 ms");
        Workload { interval, ..self }
    }

    /// Sets the time after which an operation's outcome is unknown. The default is 2 seconds.
    pub fn timeout(self, timeout: Duration) -> Self {
        Workload { timeout, ..self }
    }

    /// Sets the time that the final reads are given at least, for every four keys. The default is
    /// 60 seconds.
    pub fn recovery(self, recovery: Duration) -> Self {
        Workload { recovery, ..self }
    }

    /// Returns the simulation settings of [`scenario`](Self::scenario), as a base for your own.
    pub fn simulation(&self) -> SimulationConfig<Process<Self>> {
        let span = |time: Duration| {
            let millis: u64 = time.as_millis().try_into().expect("the duration is too long");
            millis.ms()
        };
        // Faults may stop early, which clients do not see.
        let recovery_phase =
            self.duration + self.timeout + self.recovery * self.keys.div_ceil(KEYS_PER_RECOVERY);
        SimulationConfig::default()
            .lasts(span(self.duration), span(recovery_phase))
            .progress(Self::finished_goal("final-reads"))
    }

    /// Creates a scenario of `servers` and the clients `c1`, `c2` and so on, with packet loss,
    /// partitions and server crashes. It checks `consistent` and `final-reads`.
    ///
    /// # Panics
    /// If there is no server, or as [`Process::new`].
    pub fn scenario(self, name: &str, servers: &[&'static str]) -> Scenario<Process<Self>> {
        assert!(!servers.is_empty(), "a workload needs at least 1 server");
        let hosts = [servers, &CLIENT_NAMES[..self.clients]].concat();
        let simulation = self.simulation();
        let monitor = ClientMonitor::new(servers.len());
        let consistent = Invariant::history(
            "consistent",
            S::Operation::GUARANTEE,
            monitor,
            ClientMonitor::observe,
        );

        Process::scenario(name, self, &hosts)
            .faults(Faults { drops: 1, crashes: 1, restarts: 1, ..Faults::NONE })
            .may_crash((0..).map(NodeId).take(servers.len()))
            .simulation(simulation)
            .invariant(consistent)
            .goal(Self::written_goal())
            .goal(Self::read_goal())
            // Searches have no progress goal, and a test may replace the simulation settings.
            .goal(Self::finished_goal("finished"))
    }

    fn written_goal() -> Goal<Process<Self>> {
        Goal::<Process<Self>>::event("written", "A write succeeds.", |event| match event {
            Output::Event(Event::Complete(operation, Outcome::Ok(_))) => operation.is_write(),
            _ => false,
        })
    }

    fn read_goal() -> Goal<Process<Self>> {
        Goal::<Process<Self>>::event("read", "A written value is read.", |event| match event {
            Output::Event(Event::Complete(operation, Outcome::Ok(reply))) => {
                // The default is the reply of an empty object.
                !operation.is_write() && *reply != Default::default()
            }
            _ => false,
        })
    }

    fn finished_goal(name: &str) -> Goal<Process<Self>> {
        Goal::event(name, "The final reads succeed.", |event| {
            matches!(event, Output::Event(Event::Finished))
        })
    }
}

impl<S: Service> Program for Workload<S> {
    type Input = Nothing;
    type Event = Event<S::Operation>;

    fn run(self, host: Host<Self>) {
        // The clients are the last hosts.
        let servers = host.names().len() - self.clients;
        match host.id().index().checked_sub(servers) {
            Some(_) if host.restarts() > 0 => host.emit(Event::Restarted),
            Some(index) => client::Client::new(self, host, servers).run(index),
            None => self.service.serve(host),
        }
    }

    fn files(&self, host: &str) -> Vec<(String, Vec<u8>)> {
        self.service.files(host)
    }

    fn arguments(&self, host: &Host<Self>) -> Vec<String> {
        self.service.arguments(host)
    }

    fn describe(port: u16, payload: &[u8]) -> Option<String> {
        S::describe(port, payload)
    }
}
