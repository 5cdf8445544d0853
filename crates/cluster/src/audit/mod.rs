//! The evidence that a pass needs: what each run has tested, and that the service recovered in it.

mod reads;
mod recovery;

use splitbrain::Goal;
use splitbrain::engine::{AuditedStep, Required, RunAudit};

use self::reads::Reads;
use self::recovery::Recovery;
use crate::file::{FaultKind, Progress};
use crate::nodes::{Nodes, Role};
use crate::operation::Operation;
use crate::scenario::{CLIENTS_RUN, Cluster, PROGRESS, successful};

/// A goal that only a whole run can decide.
#[derive(Clone, Copy)]
enum Evidence {
    /// The client with this index has printed an operation.
    Heard(usize),
    ServerReached,
    ClientRemains,
    CheckedAnswer,
    ReadAfterFault,
    ReadAfterCrash,
}

/// The goals that depend on when faults occur.
pub(crate) const FAULT_TIMING: [&str; 2] = ["read-after-fault", "read-after-crash"];

impl Evidence {
    /// Returns what a cluster needs, the most basic first.
    fn needed(cluster: &Nodes) -> Vec<(Evidence, Required)> {
        let Nodes { nodes, faults, checks } = cluster;
        let has = |kind| faults.kinds.contains(&kind);
        let mut needed = Vec::new();
        let clients = (0..nodes.len()).filter(|index| nodes[*index].role == Role::Client);
        let heard = clients.filter(|index| !nodes[*index].may_be_silent);
        needed.extend(heard.map(|index| (Evidence::Heard(index), Required::For(PROGRESS))));
        needed.push((Evidence::ServerReached, Required::For(PROGRESS)));
        if checks.progress == Progress::Operations {
            needed.push((Evidence::ClientRemains, Required::For(CLIENTS_RUN)));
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
        needed
    }

    fn name(self, cluster: &Nodes) -> String {
        let name = match self {
            Evidence::Heard(client) => return format!("{}-heard", cluster.nodes[client].name),
            Evidence::ServerReached => "server-reached",
            Evidence::ClientRemains => "client-remains",
            Evidence::CheckedAnswer => "checked-answer",
            Evidence::ReadAfterFault => FAULT_TIMING[0],
            Evidence::ReadAfterCrash => FAULT_TIMING[1],
        };
        name.to_string()
    }

    /// Describes the goal, and what to do if it is missed.
    fn description(self) -> String {
        let between = "comes between a successful update and a read of it. Raise `duration` in \
            [faults] if the service starts slowly, let clients read earlier updates, or make more runs.";
        match self {
            Evidence::Heard(_) => "The client prints an operation. Flush each line of stdout, or \
                set may_be_silent = true if it has none."
                .to_string(),
            Evidence::ServerReached => {
                "A server accepts a client's connection or answers it. Check \
                the host names and ports, and that servers listen on 0.0.0.0."
                    .to_string()
            }
            Evidence::ClientRemains => "A client still runs when progress is checked. Let clients \
                loop forever, or set progress = \"exit\" in [checks]."
                .to_string(),
            Evidence::CheckedAnswer => "An operation reads a key after a successful update of it. \
                Let clients both update and read, on a few keys."
                .to_string(),
            Evidence::ReadAfterFault => format!("A fault {between}"),
            Evidence::ReadAfterCrash => format!("A crash {between}"),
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
    let needed = Evidence::needed(cluster).into_iter();
    let goals = needed.map(|(evidence, _)| (evidence.name(cluster), evidence)).collect();
    Box::new(Audit { goals, reads: Reads::new(cluster), recovery: Recovery::new(cluster) })
}

struct Audit {
    goals: Vec<(String, Evidence)>,
    reads: Reads,
    recovery: Recovery,
}

impl RunAudit<Cluster> for Audit {
    fn observe(&mut self, step: &AuditedStep<'_, Cluster>) -> bool {
        self.reads.observe(step);
        self.recovery.observe(step)
    }

    fn stall(&self) -> Option<String> {
        self.recovery.stall()
    }

    fn has_reached(&self, goal: &str) -> bool {
        let goal = self.goals.iter().find(|(name, _)| name == goal);
        goal.is_some_and(|(_, evidence)| match *evidence {
            Evidence::Heard(client) => self.recovery.was_heard(client),
            Evidence::ServerReached => self.recovery.was_server_reached,
            Evidence::ClientRemains => self.recovery.has_running_client(),
            Evidence::CheckedAnswer => self.reads.after_update,
            Evidence::ReadAfterFault => self.reads.after_fault,
            Evidence::ReadAfterCrash => self.reads.after_crash,
        })
    }
}
