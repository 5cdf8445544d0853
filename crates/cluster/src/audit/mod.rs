//! The evidence that a pass needs: what each run has tested, and that the service recovered in it.

mod backlog;
mod crash_loops;
mod ending;
mod keys;
mod reads;
mod recovery;
mod refusals;

use std::collections::{BTreeMap, BTreeSet};

use splitbrain::engine::{AuditedStep, Required, RunAudit, RunStatus, escape_controls};
use splitbrain::{Goal, NodeId};
use splitbrain_process::supervision::Control;

use self::backlog::Backlog;
use self::crash_loops::CrashLoops;
use self::ending::Ending;
use self::reads::Reads;
use self::recovery::{Recovery, Settling};
use crate::assertion::Outcome;
use crate::file::{FaultKind, Progress};
use crate::nodes::{Nodes, Role};
use crate::operation::Operation;
use crate::scenario::{
    CLIENTS_RUN, Cluster, PROGRESS, SUCCESSFUL_OPERATION, assertion, successful,
};

/// A goal that only a whole run can decide.
#[derive(Clone, Copy)]
enum Evidence {
    /// The client with this index has printed an operation, or is known to work without.
    Heard(usize),
    ServerReached,
    ClientRemains,
    WorkRemains,
    CheckedAnswer,
    ReadAfterFault,
    ReadAfterCrash,
    FinalCheck,
}

/// The goals that depend on when faults occur.
pub(crate) const FAULT_TIMING: [&str; 2] = ["read-after-fault", "read-after-crash"];

impl Evidence {
    /// Returns what a cluster needs, the most basic first.
    fn needed(cluster: &Nodes) -> Vec<(Evidence, Required)> {
        let Nodes { nodes, faults, checks, .. } = cluster;
        let has = |kind| faults.kinds.contains(&kind);
        let mut needed = Vec::new();
        let clients = (0..nodes.len()).filter(|index| nodes[*index].role == Role::Client);
        let heard = clients.filter(|index| !nodes[*index].may_be_silent);
        needed.extend(heard.map(|index| (Evidence::Heard(index), Required::For(PROGRESS))));
        needed.push((Evidence::ServerReached, Required::For(PROGRESS)));
        if checks.progress == Some(Progress::Operations) {
            needed.push((Evidence::ClientRemains, Required::For(CLIENTS_RUN)));
            if !checks.checks_answers() {
                needed.push((Evidence::WorkRemains, Required::For(PROGRESS)));
            }
        }
        if checks.checks_answers() {
            needed.push((Evidence::CheckedAnswer, Required::Always));
            if !faults.kinds.is_empty() || faults.disk_errors > 0 {
                needed.push((Evidence::ReadAfterFault, Required::WithFaults));
            }
            if faults.has_crashes() {
                needed.push((Evidence::ReadAfterCrash, Required::WithCrashes));
            } else if has(FaultKind::Sigterm) {
                needed.push((Evidence::ReadAfterCrash, Required::Always));
            }
        }
        needed.extend(cluster.final_host().map(|_| (Evidence::FinalCheck, Required::Always)));
        needed
    }

    fn name(self, cluster: &Nodes) -> String {
        let name = match self {
            Evidence::Heard(client) => return format!("{}-heard", cluster.nodes[client].name),
            Evidence::ServerReached => "server-reached",
            Evidence::ClientRemains => "client-remains",
            Evidence::WorkRemains => "work-remains",
            Evidence::CheckedAnswer => "checked-answer",
            Evidence::ReadAfterFault => FAULT_TIMING[0],
            Evidence::ReadAfterCrash => FAULT_TIMING[1],
            Evidence::FinalCheck => "final-check-runs",
        };
        name.to_string()
    }

    /// Describes the goal, and what to do if it is missed.
    fn description(self) -> String {
        let between = "comes between a successful update and a read of it. If the service starts \
            slowly, give it a `healthcheck`. Otherwise raise `duration` in [faults], let clients read \
            earlier updates (all those of a queue), or make more runs.";
        match self {
            Evidence::Heard(_) => {
                "The client prints an operation or evaluates an assertion. Flush \
                each line, or set may_be_silent = true if it has none."
                    .to_string()
            }
            Evidence::ServerReached => {
                "A server accepts a client's connection or answers it. Check \
                the host names and ports, and that servers listen on 0.0.0.0. One that starts \
                slowly needs a `healthcheck`, and a longer `recovery` in [checks]."
                    .to_string()
            }
            Evidence::ClientRemains => "A client still runs when progress is checked. Let clients \
                loop forever, or set progress = \"exit\" in [checks]."
                .to_string(),
            Evidence::WorkRemains => {
                "Without faults, no operation ends in `fail` forever. Record a \
                correct refusal, such as \"sold out\", as `ok`."
                    .to_string()
            }
            Evidence::CheckedAnswer => "An operation reads a key after a successful update of it. \
                Let clients both update and read, on a few keys."
                .to_string(),
            Evidence::ReadAfterFault => format!("A fault {between}"),
            Evidence::ReadAfterCrash => format!("A crash {between}"),
            Evidence::FinalCheck => "A run gets to the end of its final check.".to_string(),
        }
    }
}

/// Returns the goals that [`start`]'s audit decides.
pub(crate) fn goals(cluster: &Nodes) -> Vec<Goal<Cluster>> {
    let goal = |(evidence, required): (Evidence, Required)| {
        // A search has no runs, so it uses this weaker condition.
        let reached: fn(&_) -> bool = match evidence {
            Evidence::CheckedAnswer => |event| successful(event).is_some_and(Operation::has_answer),
            _ => |event| successful(event).is_some(),
        };
        Goal::event(&evidence.name(cluster), &evidence.description(), reached).audited(required)
    };
    Evidence::needed(cluster).into_iter().map(goal).collect()
}

/// Starts the audit of a run.
pub(crate) fn start(cluster: &Cluster) -> Box<dyn RunAudit<Cluster>> {
    let cluster = &cluster.program;
    // A final check may be the only one, and `SIGTERM` does not stop with the faults of the plan.
    let may_end_early =
        cluster.final_host().is_none() && !cluster.faults.kinds.contains(&FaultKind::Sigterm);
    let needed = Evidence::needed(cluster).into_iter();
    let goals = needed.map(|(evidence, _)| (evidence.name(cluster), evidence)).collect();
    Box::new(Audit {
        goals,
        reads: Reads::new(cluster),
        crash_loops: CrashLoops::new(cluster),
        backlog: cluster.checks.is_queue().then(Backlog::default),
        recovery: Recovery::new(cluster, Settling::Full),
        early_recovery: may_end_early.then(|| Recovery::new(cluster, Settling::None)),
        has_ended_early: false,
        ending: Ending::new(cluster),
        has_recovered: cluster.checks.progress.is_none(),
        checks_history: cluster.checks.checks_answers(),
        assertions: cluster
            .checks
            .required_assertions
            .iter()
            .map(|name| (name.clone(), false))
            .collect(),
        asserting: BTreeSet::new(),
    })
}

struct Audit {
    goals: Vec<(String, Evidence)>,
    reads: Reads,
    crash_loops: CrashLoops,
    backlog: Option<Backlog>,
    recovery: Recovery,
    /// Ends a run that need not wait for the nodes to settle. It never reports a violation.
    early_recovery: Option<Recovery>,
    has_ended_early: bool,
    ending: Option<Ending>,
    has_recovered: bool,
    checks_history: bool,
    /// Whether each assertion that must hold in some run has held in this one.
    assertions: BTreeMap<String, bool>,
    /// The hosts that have evaluated an assertion.
    asserting: BTreeSet<usize>,
}

impl Audit {
    fn is_drained(&self) -> bool {
        self.backlog.as_ref().is_none_or(Backlog::is_empty)
    }

    /// Returns whether the user's own checks take the place of a history check.
    fn has_own_checks(&self) -> bool {
        !self.checks_history && (self.ending.is_some() || !self.asserting.is_empty())
    }
}

impl RunAudit<Cluster> for Audit {
    fn observe(&mut self, step: &AuditedStep<'_, Cluster>) -> bool {
        for assertion in step.events.iter().filter_map(assertion) {
            // A violation is reported or known, so the assertion is not also missing.
            let holds = assertion.outcome == Outcome::Holds || assertion.is_violated();
            if assertion.is_required || holds {
                *self.assertions.entry(assertion.name.clone()).or_default() |= holds;
            }
            self.asserting
                .extend((assertion.outcome != Outcome::Declared).then(|| step.me.index()));
        }
        self.reads.observe(step);
        if self.ending.as_ref().is_none_or(|ending| !ending.has_begun) {
            self.backlog.iter_mut().for_each(|backlog| backlog.observe(step));
            self.has_recovered |= self.recovery.observe(step) && self.is_drained();
        }
        self.crash_loops.observe(step);
        self.ending.iter_mut().for_each(|ending| ending.observe(step));
        let early = self.early_recovery.as_mut().filter(|_| step.run.may_end_early);
        self.has_ended_early = early
            .is_some_and(|it| it.observe(step) && it.is_every_host_running())
            && self.is_drained()
            && !self.has_recovered;
        let has_recovered = self.has_recovered || self.has_ended_early;
        self.ending.as_ref().map_or(has_recovered, |ending| ending.has_finished)
            && !self.crash_loops.is_in_doubt(step.run.now)
    }

    fn has_ended_early(&self) -> bool {
        self.has_ended_early
    }

    fn inputs(&mut self, run: RunStatus, is_time_up: bool) -> Vec<(NodeId, Control)> {
        self.recovery.now = run.now;
        let is_due = || self.has_recovered || is_time_up && self.recovery.stall().is_none();
        let ending = self.ending.as_mut().filter(|ending| !ending.has_begun && is_due());
        ending.map_or(Vec::new(), Ending::begin)
    }

    fn stall(&self) -> Option<String> {
        self.crash_loops.stall(self.recovery.now).or_else(|| match &self.ending {
            Some(ending) if ending.has_begun => ending.stall(),
            _ => self.recovery.stall(),
        })
    }

    fn declared_goals(&self) -> Vec<(String, bool)> {
        let goals = self.assertions.iter();
        goals
            .map(|(name, holds)| (format!("assertion `{}`", escape_controls(name)), *holds))
            .collect()
    }

    fn has_reached(&self, goal: &str) -> bool {
        if goal == SUCCESSFUL_OPERATION {
            return self.recovery.has_ever_succeeded
                || self.has_own_checks() && self.recovery.serves_without_operations();
        }
        let goal = self.goals.iter().find(|(name, _)| name == goal);
        goal.is_some_and(|(_, evidence)| match *evidence {
            Evidence::Heard(client) => {
                self.recovery.was_heard(client)
                    || self.asserting.contains(&client)
                    || self.has_own_checks() && self.recovery.was_answered(client)
            }
            Evidence::FinalCheck => self.ending.as_ref().is_some_and(|ending| ending.has_finished),
            Evidence::ServerReached => self.recovery.was_server_reached,
            Evidence::ClientRemains => self.recovery.has_running_client(),
            Evidence::WorkRemains => !self.recovery.keeps_refusing(),
            Evidence::CheckedAnswer => self.reads.after_update,
            Evidence::ReadAfterFault => self.reads.after_fault && self.is_drained(),
            Evidence::ReadAfterCrash => self.reads.after_crash && self.is_drained(),
        })
    }
}
