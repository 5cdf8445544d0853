//! The order of a setup. Once its dependencies are ready, each host prepares its disk, starts, and
//! is probed until it is ready. Then the setup command runs. A failure abandons the check.

use std::sync::Arc;

use splitbrain::invariants::interrupt::abandon;
use splitbrain::{NodeId, Span};

use super::Snapshot;
use super::simulator::{Host, Simulator};
use crate::disk::Files;
use crate::executable::{Failure, LogTail};
use crate::supervision::{FailedProbe, Health, PROBE_INTERVAL, Start, Supervision, Task};

/// Setup lasts for a multiple of this, so that most snapshots can share the starts of clients.
const GRANULARITY: Span = Span::millis(1_000);

#[derive(PartialEq)]
enum Stage {
    Waiting,
    Preparing,
    /// The host is a job that has yet to exit.
    Completing,
    /// The host repeats its healthcheck.
    Starting,
    /// Another host does, because this one has no process, or has the kernel of an earlier release.
    Probed {
        next_probe: Span,
        last_probe: Option<FailedProbe>,
    },
    Ready,
}

struct Sequence<'a> {
    simulator: Simulator<'a>,
    supervision: &'a Supervision,
    stages: Vec<Stage>,
}

pub(super) fn run(simulator: Simulator<'_>) -> Vec<Snapshot> {
    let supervision = simulator.key.settings.supervision.as_ref().expect("setup is supervised");
    let stages = supervision.services.iter().map(|_| Stage::Waiting).collect();
    let mut sequence = Sequence { simulator, supervision, stages };
    sequence.await_readiness();
    if supervision.has_setup_command {
        sequence.run_setup_command();
    }
    let end = sequence.simulator.now.as_micros().next_multiple_of(GRANULARITY.as_micros());
    while sequence.step(Span::micros(end)) {}
    sequence.simulator.finish()
}

impl Sequence<'_> {
    fn await_readiness(&mut self) {
        self.advance_all();
        while self.stages.iter().any(|stage| *stage != Stage::Ready) {
            let (now, timeout) = (self.simulator.now, self.supervision.setup_timeout);
            let probes = self.ids().filter_map(|id| match self.stages[id.index()] {
                Stage::Probed { next_probe, .. } => Some((next_probe, id)),
                _ => None,
            });
            match probes.min() {
                _ if now >= timeout => abandon(self.describe_timeout()),
                Some((due, id)) if due <= now => self.probe(id),
                next => drop(self.step(next.map_or(timeout, |(due, _)| due))),
            }
        }
    }

    fn probe(&mut self, target: NodeId) {
        let tester = self.tester();
        let copy = Arc::new(Files::new(self.host(target).machine.files.current.clone()));
        let own = std::mem::replace(&mut self.simulator.hosts[tester.index()].machine.files, copy);
        let earlier_output = self.host(tester).output.len();
        let settings = &self.simulator.key.settings;
        let timeout = settings.probe_timeout(target);
        self.run_task(Task::Healthcheck(target), self.simulator.now + timeout);
        let (now, Host { machine, log, .. }) = (self.simulator.now, self.host(tester));
        self.stages[target.index()] = if machine.is_running() || machine.has_failed {
            let last_probe =
                Some(FailedProbe { failure: self.failure(tester), log: log.clone(), timeout });
            if !settings.model.keeps_events_of_probes() {
                self.simulator.hosts[tester.index()].output.truncate(earlier_output);
            }
            Stage::Probed { next_probe: now + PROBE_INTERVAL.max(now / 4), last_probe }
        } else {
            Stage::Ready
        };
        self.simulator.end_task(tester);
        self.simulator.hosts[tester.index()].machine.files = own;
        self.advance_all();
    }

    fn run_setup_command(&mut self) {
        let tester = self.tester();
        self.run_task(Task::Setup, self.supervision.setup_timeout.max(self.simulator.now));
        if self.host(tester).machine.is_running() {
            abandon(self.describe(tester, &format!("has not finished {}", self.time_limit())));
        }
        self.require_success(tester);
        self.simulator.end_task(tester);
    }

    /// Runs a task on the tester until it exits, or the time is `limit`.
    fn run_task(&mut self, task: Task, limit: Span) {
        let tester = self.tester();
        self.simulator.launch(tester, task);
        while self.host(tester).machine.is_running() && self.step(limit) {}
    }

    fn step(&mut self, limit: Span) -> bool {
        let has_stepped = self.simulator.step(limit);
        self.advance_all();
        has_stepped
    }

    fn advance_all(&mut self) {
        while self.ids().any(|id| self.advance(id)) {}
    }

    /// Takes a host to its next stage, and returns whether it could.
    fn advance(&mut self, id: NodeId) -> bool {
        let service = &self.supervision.services[id.index()];
        let is_ready = |other: &NodeId| match self.stages[other.index()] {
            Stage::Ready => true,
            Stage::Waiting | Stage::Preparing | Stage::Completing => false,
            Stage::Starting | Stage::Probed { .. } => {
                self.simulator.key.settings.early_starts.contains(&(id, *other))
            }
        };
        self.stages[id.index()] = match self.stages[id.index()] {
            Stage::Waiting if !service.depends_on.iter().all(is_ready) => return false,
            Stage::Waiting if service.prepares => {
                self.simulator.launch(id, Task::Prepare);
                Stage::Preparing
            }
            Stage::Waiting => self.start(id),
            Stage::Preparing if self.host(id).machine.is_running() => return false,
            Stage::Preparing => {
                self.require_success(id);
                self.simulator.end_task(id);
                let host = &mut self.simulator.hosts[id.index()];
                host.prepared = host.machine.files.current.clone();
                self.start(id)
            }
            Stage::Starting if self.host(id).machine.health == Health::Healthy => {
                self.simulator.hosts[id.index()].machine.health = Health::Unchecked;
                Stage::Ready
            }
            Stage::Starting | Stage::Completing
                if self.host(id).machine.has_succeeded() && !self.simulator.will_restart(id) =>
            {
                self.probe_from_outside(id)
            }
            Stage::Starting | Stage::Completing | Stage::Probed { .. } | Stage::Ready => {
                let is_exit = self.host(id).machine.has_quit;
                if service.start == Start::InSetup && !(is_exit && self.simulator.will_restart(id))
                {
                    self.require_success(id);
                }
                return false;
            }
        };
        true
    }

    fn start(&mut self, id: NodeId) -> Stage {
        let service = &self.supervision.services[id.index()];
        let settings = &self.simulator.key.settings;
        let is_job = settings.jobs.contains(&id);
        let is_local =
            service.has_healthcheck && !is_job && settings.model.has_local_healthchecks();
        if is_local {
            self.simulator.hosts[id.index()].machine.health = Health::Pending(None);
        }
        if service.start == Start::InSetup {
            self.simulator.launch(id, Task::Main);
        }
        match (is_job, is_local) {
            (true, _) => Stage::Completing,
            (false, true) => Stage::Starting,
            (false, false) => self.probe_from_outside(id),
        }
    }

    fn probe_from_outside(&mut self, id: NodeId) -> Stage {
        self.simulator.hosts[id.index()].machine.health = Health::Unchecked;
        if self.supervision.services[id.index()].has_healthcheck {
            Stage::Probed { next_probe: self.simulator.now + PROBE_INTERVAL, last_probe: None }
        } else {
            Stage::Ready
        }
    }

    fn require_success(&self, id: NodeId) {
        if let Some(failure) = self.failure(id) {
            let is_running = |job| self.host(job).machine.is_running();
            let advice = self.simulator.key.settings.job_advice(id, is_running);
            abandon(self.describe(id, &failure.to_string()) + &advice.unwrap_or_default());
        }
    }

    /// Describes the first host that holds the others up.
    fn describe_timeout(&self) -> String {
        let limit = self.time_limit();
        let unready = |id, probe: Option<&FailedProbe>| {
            let probe = probe.map(|probe| format!("; its last healthcheck {probe}"));
            self.describe(id, &format!("is not ready {limit}")) + &probe.unwrap_or_default()
        };
        let describe = |id: NodeId| match &self.stages[id.index()] {
            Stage::Waiting | Stage::Ready => None,
            Stage::Preparing | Stage::Completing => {
                Some(self.describe(id, &format!("has not finished {limit}")))
            }
            Stage::Starting => Some(match &self.host(id).machine.health {
                Health::Pending(last_probe) => unready(id, last_probe.as_deref()),
                Health::Unchecked | Health::Healthy => unready(id, None),
            }),
            Stage::Probed { last_probe, .. } => Some(unready(id, last_probe.as_ref())),
        };
        self.ids().find_map(describe).expect("dependencies form no cycle")
    }

    fn time_limit(&self) -> String {
        format!("within `setup_timeout` ({})", self.supervision.setup_timeout)
    }

    fn describe(&self, id: NodeId, what: &str) -> String {
        let Host { machine, log, .. } = self.host(id);
        let label = machine.task.label(id, &self.simulator.key.settings.hosts);
        format!("setup failed: {label} {what}, and {}", quote(log))
    }

    fn failure(&self, id: NodeId) -> Option<Failure> {
        let machine = &self.host(id).machine;
        machine.failure.filter(|_| machine.has_failed)
    }

    /// Returns the host for healthchecks and the setup command.
    fn tester(&self) -> NodeId {
        self.supervision.tester().expect("a host starts on request")
    }

    fn host(&self, id: NodeId) -> &Host {
        &self.simulator.hosts[id.index()]
    }

    fn ids(&self) -> impl Iterator<Item = NodeId> + use<> {
        (0..self.stages.len()).map(NodeId::at)
    }
}

fn quote(log: &LogTail) -> String {
    format!("logged {}", log.quote().as_deref().unwrap_or("nothing"))
}
