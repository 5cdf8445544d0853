//! The rules for a verdict, as `docs/clusters.md` states them. An [`Audit`] is a pure function of the
//! plain [`Step`]s of one run: it decides when each phase ends, whether the cluster has recovered
//! (`progress` and `health`), and what the run has tested (`goals`, `coverage` and `declared`).

mod coverage;
mod declared;
mod goals;
mod health;
mod keys;
mod progress;
mod refusals;
mod step;

use splitbrain::engine::RunAudit;
use splitbrain::{NodeId, Span};
use splitbrain_process::executable::{CrashSignature, Failure};
use splitbrain_process::supervision::Control;

use self::coverage::Coverage;
use self::declared::Declared;
pub(crate) use self::goals::{FAULT_TIMING, goals};
use self::health::Hosts;
use self::progress::{Recovery, Settling};
use self::step::{Process, Step};
use crate::file::{FaultKind, Progress};
use crate::nodes::{Nodes, Role};
use crate::operation::{Operation, history_file};
use crate::scenario::{Cluster, operation};

/// How often a run gets its timeout again, because slow failures take long to become significant.
const MAX_EXTENSIONS: u32 = 8;

/// What a run waits for once its faults have stopped.
#[derive(Clone, Copy, PartialEq)]
enum Phase {
    Progress,
    Health,
    FinalCheck,
    Finished,
}

/// Why a cluster has not recovered, with a description.
type Stall = (Cause, String);

#[derive(Clone, PartialEq, Debug)]
enum Cause {
    StillRuns,
    NoSuccess,
    Hangs,
    Unanswered,
    Unavailable,
    Unhealthy,
    CrashLoop((Option<Failure>, CrashSignature)),
    FinalCheck,
    /// The clients cannot show whether it has.
    Undecided,
}

struct Audit {
    cluster: Nodes,
    /// False in the runs that earlier releases have saved, which keep their phases.
    checks_health: bool,
    phase: Phase,
    /// When the hosts last got inputs, and how often those only gave the run more time.
    last_inputs: Span,
    extensions: u32,
    coverage: Coverage,
    declared: Declared,
    hosts: Hosts,
    recovery: Recovery,
    /// Ends a run that need not wait for the nodes to settle. It never reports a violation.
    early_recovery: Option<Recovery>,
    has_recovered: bool,
    /// Whether progress has not had its full time.
    is_shortened: bool,
    /// The operations so far, if there is a final check.
    history: Option<Vec<Operation>>,
}

/// Starts the audit of a run.
pub(crate) fn start(cluster: &Cluster) -> Box<dyn RunAudit<Cluster>> {
    Box::new(Audit::new(cluster.program.clone(), cluster.can_check_health()))
}

impl Audit {
    fn new(mut cluster: Nodes, checks_health: bool) -> Audit {
        if !checks_health {
            cluster.checks.progress.get_or_insert(Progress::Final);
            cluster.nodes.iter_mut().for_each(|node| node.lifecycle.healthcheck = None);
        }
        // No later phase may be skipped, and `SIGTERM` does not stop with the faults of the plan.
        let may_end_early = cluster.nodes.iter().all(|node| node.role != Role::Tester)
            && !cluster.faults.kinds.contains(&FaultKind::Sigterm);
        Audit {
            checks_health,
            phase: Phase::Progress,
            last_inputs: Span::ZERO,
            extensions: 0,
            coverage: Coverage::new(&cluster),
            declared: Declared::default(),
            hosts: Hosts::new(&cluster),
            recovery: Recovery::new(&cluster, Settling::Full),
            early_recovery: may_end_early.then(|| Recovery::new(&cluster, Settling::None)),
            has_recovered: false,
            is_shortened: false,
            history: cluster.final_host().map(|_| Vec::new()),
            cluster,
        }
    }

    /// Records a step, and returns whether the run has passed.
    fn record(&mut self, step: &Step<'_>) -> bool {
        let (cluster, final_host) = (&self.cluster, self.cluster.final_host());
        self.declared.record(cluster, step);
        self.coverage.record(cluster, step);
        self.hosts.record(cluster, step, self.phase == Phase::Progress || final_host.is_none());
        if let Some(history) = &mut self.history {
            history.extend(step.events.iter().filter_map(operation).cloned());
        }
        if self.phase == Phase::Progress {
            let is_drained = self.coverage.is_drained();
            self.has_recovered |= self.recovery.record(step) && is_drained;
            // When no client is left to observe progress, the final check does.
            self.has_recovered |=
                cluster.checks.progress.is_none() && self.hosts.have_clients_ended(cluster);
            self.is_shortened = match self.early_recovery.as_mut().filter(|_| step.may_end_early) {
                Some(early) => {
                    let has_recovered = early.record(step) && early.is_every_host_running();
                    has_recovered && is_drained && !self.has_recovered
                }
                // Later operations could repair what the final check would find.
                None => {
                    cluster.checks.progress.is_none()
                        && step.is_odd_run
                        && self.coverage.are_servers_back()
                }
            };
        } else if final_host == Some(NodeId::at(step.host)) && step.status.process == Process::Ended
        {
            self.phase = Phase::Finished;
            self.coverage.record_check();
        }
        let is_complete = match self.phase {
            _ if final_host.is_some() => self.phase == Phase::Finished,
            Phase::Progress if !self.has_progressed() => false,
            _ => self.hosts.are_healthy(&self.cluster),
        };
        is_complete && !self.hosts.may_be_looping(step.now)
    }

    fn has_progressed(&self) -> bool {
        let is_skipped = self.cluster.checks.progress == Some(Progress::Final)
            || self.is_shortened && self.history.is_some();
        let awaits_work = self.checks_health && self.hosts.await_work();
        is_skipped || (self.has_recovered || self.is_shortened) && !awaits_work
    }

    /// Starts the phases that are due after the faults. Any input restarts the time limit.
    fn advance(&mut self, now: Span, backoff: Span, is_time_up: bool) -> Vec<(NodeId, Control)> {
        self.recovery.now = now;
        // A phase also ends if nothing is wrong when its time is up.
        let is_over = is_time_up && now > self.last_inputs && self.violation().is_none();
        let (final_host, mut inputs) = (self.cluster.final_host(), Vec::new());
        let is_in_doubt = || {
            self.extensions < health::LOOP_LENGTH && self.hosts.may_be_looping(now)
                || self.phase == Phase::Progress
                    && !self.has_recovered
                    && self.recovery.has_suspect()
        };
        if is_over && self.checks_health && self.extensions < MAX_EXTENSIONS && is_in_doubt() {
            self.extensions += 1;
            inputs.push((NodeId(0), Control::EndFaults));
        } else if self.phase == Phase::Progress && (is_over || self.has_progressed()) {
            for (id, node) in (0..).map(NodeId::at).zip(&self.cluster.nodes) {
                inputs.push(match (node.role, final_host) {
                    _ if node.lifecycle.healthcheck.is_some() => (id, Control::CheckHealth),
                    (Role::Server { .. }, Some(_)) => (id, Control::EndFaults),
                    (Role::Client, Some(_)) => (id, Control::Stop),
                    (Role::Tester, _) | (_, None) => continue,
                });
                self.phase = Phase::Health;
            }
        }
        if let (Phase::Health, Some(host), Some(history)) = (self.phase, final_host, &self.history)
            && (is_over && inputs.is_empty() || self.hosts.are_healthy(&self.cluster))
        {
            let (delay, text) = (self.cluster.time_to_settle().max(backoff), history_file(history));
            inputs.push((host, Control::Start { delay, file: "history.jsonl".into(), text }));
            inputs.sort_by_key(|(id, _)| *id);
            self.phase = Phase::FinalCheck;
        }
        if !inputs.is_empty() {
            self.last_inputs = now;
        }
        inputs
    }

    /// Returns what is wrong when the time of the current phase is up.
    fn violation(&self) -> Option<Stall> {
        let text =
            "the final check does not finish; if it needs more time, raise `recovery` in [checks]";
        self.hosts.crash_loop(self.recovery.now).or_else(|| match self.phase {
            Phase::Progress if !self.has_recovered => self.recovery.stall(),
            Phase::Health => self.hosts.unhealthy(&self.cluster),
            Phase::FinalCheck => Some((Cause::FinalCheck, text.to_string())),
            Phase::Progress | Phase::Finished => None,
        })
    }
}

#[cfg(test)]
mod tests;
