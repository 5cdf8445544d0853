//! The plain data that the rules read, and the only part of the audit that sees the simulator.

use splitbrain::InvariantError;
use splitbrain::internal::{AuditedStep, RunAudit, RunStatus, signed_error};
use splitbrain::invariants::interrupt::abandon;
use splitbrain::{NodeId, Span};
use splitbrain_process::executable::{Failure, date_advice};
use splitbrain_process::supervision::{Control, Health};
use splitbrain_process::{Output, Timer};

use super::{Audit, Cause};
use crate::assertion::Assertion;
use crate::nodes::{Event, Nodes};
use crate::scenario::{Cluster, assertion};

/// What one host has done at one time. Hosts are indices.
pub(super) struct Step<'a> {
    pub now: Span,
    /// When faults stopped, if they have, and how many the plan has injected.
    pub healed: Option<Span>,
    pub faults: u64,
    pub may_end_early: bool,
    pub is_odd: bool,
    pub host: usize,
    pub status: Status,
    pub events: &'a [Output<Event>],
    /// The receiver and the data of each packet. One without data opens or accepts a connection.
    pub sends: Vec<(usize, &'a [u8])>,
}

impl Step<'_> {
    /// Returns the clients to which it sends data.
    pub fn answers(&self, cluster: &Nodes) -> impl Iterator<Item = usize> {
        let receivers = self.sends.iter().filter(|(_, data)| !data.is_empty()).map(|(to, _)| *to);
        receivers.filter(|to| cluster.is_client(*to))
    }

    pub fn assertions(&self) -> impl Iterator<Item = &Assertion> {
        self.events.iter().filter_map(assertion)
    }
}

/// A host after a step.
#[derive(Clone, Default)]
pub(super) struct Status {
    pub process: Process,
    pub restarts: u32,
    pub disk_errors: u8,
    /// How the latest process has failed.
    pub failure: Option<Failure>,
    pub health: Health,
    pub flushes_assertions: Option<bool>,
}

#[derive(Clone, Copy, Default, PartialEq)]
pub(super) enum Process {
    #[default]
    Waiting,
    Running,
    /// A fault has taken the host down.
    Crashed,
    /// It has exited, and no other will start.
    Ended,
}

impl RunAudit<Cluster> for Audit {
    fn observe(&mut self, step: &AuditedStep<'_, Cluster>) -> bool {
        let (host, machine, events) = (step.me.index(), &step.node.state, step.events);
        let will_start = step.node.timers.iter().any(|(timer, _)| *timer == Timer::Boot);
        let status = Status {
            process: match (step.node.up, machine.is_running()) {
                (false, _) => Process::Crashed,
                (true, true) => Process::Running,
                (true, false) if will_start || machine.is_stopped() => Process::Waiting,
                (true, false) => Process::Ended,
            },
            restarts: machine.restarts(),
            disk_errors: machine.disk_errors(),
            failure: machine.failure().filter(|_| !machine.has_succeeded()),
            health: machine.health().clone(),
            flushes_assertions: machine.flushes_events(),
        };
        let is_client = self.cluster.is_client(host);
        let sends = step.sends.iter().filter(|(_, it)| {
            !it.payload().is_empty() || it.is_connect() || !is_client && it.is_accept()
        });
        // A retransmission is no sign of life, because its process may have been killed since.
        let only_new = self.checks_health && !is_client;
        let sends = sends.filter(|(_, it)| !(only_new && machine.is_retransmission(it)));
        let sends = sends.map(|(to, packet)| (to.index(), packet.payload())).collect();
        let RunStatus { now, healed, faults, may_end_early, is_odd, .. } = step.run;
        self.record(&Step {
            now,
            healed,
            faults,
            may_end_early,
            is_odd,
            host,
            status,
            events,
            sends,
        })
    }

    fn inputs(&mut self, run: RunStatus, is_time_up: bool) -> Vec<(NodeId, Control)> {
        self.advance(run.now, run.backoff, is_time_up)
    }

    fn stall(&self) -> Option<InvariantError> {
        let (cause, mut text) = self.violation()?;
        // These quote an error of the program.
        if matches!(cause, Cause::NoSuccess | Cause::CrashLoop(_)) {
            text.push_str(date_advice(&text));
        }
        // Saved files have the hashes of these words.
        let signature = match cause {
            Cause::Undecided => abandon(text),
            Cause::CrashLoop(end) if self.checks_health => return Some(signed_error(&text, &end)),
            Cause::CrashLoop(_) => "crash loop",
            Cause::StillRuns => "still runs",
            Cause::NoSuccess => "no success",
            Cause::Hangs => "hangs",
            Cause::Unanswered => "unanswered",
            Cause::Unavailable => "unavailable",
            Cause::NotServed => "not served",
            Cause::Unhealthy => "unhealthy",
            Cause::FinalCheck => "final check",
        };
        Some(signed_error(&text, &signature))
    }

    fn has_ended_early(&self) -> bool {
        self.is_shortened
    }

    fn has_reached(&self, goal: &str) -> bool {
        self.reaches(goal)
    }

    fn declared_goals(&self) -> Vec<(String, bool)> {
        self.declared()
    }
}
