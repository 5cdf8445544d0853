//! The rules for a verdict, as the crate's `details.md` states them. An [`Audit`] is a pure function
//! of the plain [`Step`]s of one run: it decides when each phase ends, whether the cluster has
//! recovered (`progress`, `obligations` and `heuristics`), and what the run has tested (`goals` and
//! `coverage`).

mod activity;
mod availability;
mod coverage;
mod free_keys;
mod goals;
mod heuristics;
mod obligations;
mod progress;
mod step;

use splitbrain::internal::RunAudit;
use splitbrain::{NodeId, Span};
use splitbrain_process::executable::{CrashSignature, Failure};
use splitbrain_process::supervision::{Control, Health};

use self::activity::{Activity, Host};
use self::availability::{SUSPECT, UNLIKELY};
use self::coverage::Coverage;
pub(crate) use self::goals::{FAULT_TIMING, goals};
use self::heuristics::crash_loops::{self, LOOP_LENGTH, Restarts};
use self::progress::Recovery;
use self::step::{Process, Step};
use crate::file::{FaultKind, Progress};
use crate::nodes::{Node, Nodes, Role};
use crate::operation::{Operation, history_file};
use crate::scenario::{Cluster, operation};

/// How often a run gets its timeout again, because slow failures take long to become significant.
const MAX_EXTENSIONS: usize = 8;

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
    NotServed,
    Unhealthy,
    CrashLoop((Option<Failure>, CrashSignature)),
    FinalCheck,
    /// The run does not show whether it has.
    Undecided,
}

/// The rules that apply. Runs that earlier releases have saved lack some.
#[derive(Clone, Copy)]
struct Rules {
    checks_health: bool,
    requires_declarations: bool,
    tracks_free_keys: bool,
}

struct Audit {
    cluster: Nodes,
    /// False in the runs that earlier releases have saved, which keep their phases.
    checks_health: bool,
    phase: Phase,
    /// When the hosts last got inputs, and how often those only gave the run more time.
    last_inputs: Span,
    extensions: usize,
    coverage: Coverage,
    activity: Activity,
    restarts: Vec<Restarts>,
    recovery: Recovery,
    /// Ends a run that need not wait for the nodes to settle. It never reports a violation.
    early_recovery: Option<Recovery>,
    has_recovered: bool,
    /// Whether a client ran until the end of the first phase.
    client_remains: bool,
    /// Whether progress has not had its full time.
    is_shortened: bool,
    /// The operations so far, if there is a final check.
    history: Option<Vec<Operation>>,
}

/// Starts the audit of a run.
pub(crate) fn start(cluster: &Cluster) -> Box<dyn RunAudit<Cluster>> {
    let rules = Rules {
        checks_health: cluster.can_check_health(),
        requires_declarations: cluster.requires_declarations(),
        tracks_free_keys: cluster.tracks_free_keys(),
    };
    Box::new(Audit::new(cluster.program.clone(), rules))
}

impl Audit {
    fn new(mut cluster: Nodes, rules: Rules) -> Audit {
        let Rules { checks_health, requires_declarations, .. } = rules;
        if !checks_health {
            cluster.checks.progress.get_or_insert(Progress::Final);
            cluster.nodes.iter_mut().for_each(|node| node.lifecycle.healthcheck = None);
        }
        // No later phase may be skipped, and `SIGTERM` does not stop with the faults of the plan.
        let may_end_early = cluster.nodes.iter().all(|node| node.role != Role::Tester)
            && !cluster.faults.kinds.contains(&FaultKind::Sigterm);
        let recovery = || Recovery::new(&cluster, rules);
        let hosts = vec![Host::default(); cluster.nodes.len()];
        Audit {
            checks_health,
            phase: Phase::Progress,
            last_inputs: Span::ZERO,
            extensions: 0,
            coverage: Coverage::default(),
            activity: Activity { hosts, ..Activity::default() },
            restarts: cluster.nodes.iter().map(|_| Restarts::new(requires_declarations)).collect(),
            recovery: recovery(),
            early_recovery: may_end_early.then(recovery),
            has_recovered: false,
            client_remains: false,
            is_shortened: false,
            history: cluster.final_host().map(|_| Vec::new()),
            cluster,
        }
    }

    /// Records a step, and returns whether the run has passed.
    fn record(&mut self, step: &Step<'_>) -> bool {
        let (cluster, final_host) = (&self.cluster, self.cluster.final_host());
        self.activity.record(cluster, step);
        self.coverage.record(cluster, &self.activity, step);
        crash_loops::record_answers(&mut self.restarts, cluster, &self.activity, step);
        let has_exited = self.activity.hosts[step.host].has_exited;
        let has_clients = self.phase == Phase::Progress || final_host.is_none();
        self.restarts[step.host].record(cluster, step, has_exited, has_clients);
        if let Some(history) = &mut self.history {
            history.extend(step.events.iter().filter_map(operation).cloned());
        }
        if self.phase == Phase::Progress {
            self.record_progress(step);
        } else if final_host == Some(NodeId::at(step.host)) && step.status.process == Process::Ended
        {
            self.phase = Phase::Finished;
            self.coverage.record_check(self.activity.now);
        }
        let is_complete = match self.phase {
            _ if final_host.is_some() => self.phase == Phase::Finished,
            Phase::Progress if !self.has_progressed() => false,
            _ => self.unhealthy().next().is_none(),
        };
        is_complete && !self.may_be_looping()
    }

    fn record_progress(&mut self, step: &Step<'_>) {
        let Audit { cluster, activity, coverage, recovery, .. } = self;
        self.client_remains = activity.running_clients(cluster).next().is_some();
        // Counting from an early end of the faults would hide bugs that take a while to appear. A
        // written plan may also outlast `duration`.
        let settled = step.healed.map(|healed| healed + cluster.checks.settle.0);
        recovery.settled = settled.map(|settled| settled.max(cluster.settled()));
        self.has_recovered |= recovery.record(cluster, activity, step) && coverage.backlog == 0;
        // When no client is left to observe progress, the final check does.
        let is_optional = cluster.checks.progress.is_none();
        self.has_recovered |= is_optional
            && activity.have_clients_ended(cluster)
            && recovery.unmet_obligation(cluster, activity).is_none()
            && recovery.find_failing(recovery.late(cluster), UNLIKELY).is_none();
        if let Some(early) = self.early_recovery.as_mut().filter(|_| step.may_end_early) {
            early.settled = step.healed;
            let has_recovered = early.record(cluster, activity, step) && coverage.backlog == 0;
            let all_run = (0..cluster.nodes.len()).all(|host| activity.is_running(host));
            self.is_shortened = has_recovered && all_run && !self.has_recovered;
        } else if is_optional && step.is_odd {
            // Later operations could repair what the final check would find.
            self.is_shortened = coverage.asked.iter().all(|id| activity.hosts[*id].crash.is_none())
                && activity.remaining(cluster).all(|(node, host)| {
                    host.is_back != Some(false) || node.lifecycle.healthcheck.is_some()
                });
        }
    }

    fn unhealthy(&self) -> impl Iterator<Item = (&Node, &Host)> {
        self.activity.remaining(&self.cluster).filter(|(node, host)| {
            node.lifecycle.healthcheck.is_some() && host.status.health != Health::Healthy
        })
    }

    fn may_be_looping(&self) -> bool {
        self.restarts.iter().any(|host| host.may_be_looping(self.activity.now.time))
    }

    /// Describes what has not worked again, but is tried too rarely for a verdict.
    fn suspect(&self, chance: f64) -> Option<String> {
        let Audit { cluster, activity, recovery, .. } = self;
        let asked = activity.now.time.saturating_sub(cluster.checks.recovery.0 / 2);
        let advice = "; that is too few attempts to tell, so raise `recovery` in [checks]";
        let failing = recovery.find_failing(asked, chance).map(|text| text + advice);
        let unmet = recovery.unmet_obligation(cluster, activity).map(|(_, text)| text);
        let suspect = unmet.or(failing).or_else(|| recovery.find_stopped(cluster, activity));
        suspect.filter(|_| self.awaits_recovery())
    }

    fn awaits_recovery(&self) -> bool {
        self.phase == Phase::Progress && !self.has_recovered
    }

    fn has_progressed(&self) -> bool {
        let is_skipped = self.cluster.checks.progress == Some(Progress::Final)
            || self.is_shortened && self.history.is_some();
        let awaits_work = self.checks_health && self.restarts.iter().any(|host| host.owes_work);
        is_skipped || (self.has_recovered || self.is_shortened) && !awaits_work
    }

    /// Starts the phases that are due after the faults. Any input restarts the time limit.
    fn advance(&mut self, now: Span, backoff: Span, is_time_up: bool) -> Vec<(NodeId, Control)> {
        self.activity.now.time = now;
        // A phase also ends if nothing is wrong when its time is up.
        let is_over = is_time_up && now > self.last_inputs && self.violation().is_none();
        let (final_host, mut inputs) = (self.cluster.final_host(), Vec::new());
        let is_in_doubt = || {
            self.extensions < LOOP_LENGTH && self.may_be_looping()
                || self.suspect(SUSPECT).is_some()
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
            && (is_over && inputs.is_empty() || self.unhealthy().next().is_none())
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
        let loops = self.restarts.iter().filter_map(|it| it.crash_loop(self.activity.now.time));
        let suspect = self.suspect(UNLIKELY).filter(|_| self.extensions == MAX_EXTENSIONS);
        let suspect = suspect.map(|text| (Cause::Undecided, text));
        let unmet = self.recovery.unmet_obligation(&self.cluster, &self.activity);
        let unmet = unmet.filter(|(cause, _)| *cause != Cause::Undecided && self.awaits_recovery());
        let stalls = loops.chain(self.stall_of_phase()).chain(unmet).chain(suspect);
        stalls.min_by_key(|(cause, _)| *cause == Cause::Undecided)
    }

    fn stall_of_phase(&self) -> Option<Stall> {
        let Audit { cluster, activity, recovery, .. } = self;
        match self.phase {
            Phase::Progress if self.has_recovered => None,
            // The service has not had its full time.
            Phase::Progress
                if cluster.checks.progress.is_none() && activity.have_clients_ended(cluster) =>
            {
                let text = recovery.find_failing(recovery.late(cluster), UNLIKELY)?;
                Some((Cause::Undecided, text + "; the clients then exit, so let them run longer"))
            }
            Phase::Progress => recovery.stall(cluster, activity),
            Phase::Health => {
                let (Node { name, .. }, host) = self.unhealthy().find(|(_, it)| !it.was_healthy)?;
                let mut text =
                    format!("{name} does not become healthy, although faults have stopped");
                if let Health::Pending(Some(probe)) = &host.status.health {
                    text += &format!("; its last healthcheck {probe}");
                }
                Some((Cause::Unhealthy, text))
            }
            Phase::FinalCheck => {
                let advice = "if it needs more time, raise `recovery` in [checks]";
                Some((Cause::FinalCheck, format!("the final check does not finish; {advice}")))
            }
            Phase::Finished => None,
        }
    }
}

#[cfg(test)]
mod tests;
