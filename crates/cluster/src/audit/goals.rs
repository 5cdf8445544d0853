//! What some run must show, or else the verdict is vacuous.

use std::collections::BTreeMap;

use splitbrain::Goal;
use splitbrain::internal::Required::{self, Always, For, WithCrashes, WithFaults};
use splitbrain::internal::escape_controls;

use super::activity::Host;
use super::{Audit, Phase};
use crate::file::{FaultKind, Progress};
use crate::nodes::{Nodes, Role};
use crate::operation::Operation;
use crate::scenario::{CLIENTS_RUN, Cluster, PROGRESS, SUCCESSFUL_OPERATION, successful};

/// The goals that depend on when faults occur, with and without a history check.
pub(crate) const FAULT_TIMING: [[&str; 2]; 2] =
    [["read-after-fault", "read-after-crash"], ["check-after-fault", "check-after-crash"]];
const SERVER_REACHED: &str = "server-reached";
const CLIENT_REMAINS: &str = "client-remains";
const WORK_REMAINS: &str = "work-remains";
const CHECKED_ANSWER: &str = "checked-answer";
const FINAL_CHECK_RUNS: &str = "final-check-runs";

fn heard(client: &str) -> String {
    format!("{client}-heard")
}

/// Returns the goals, the most basic first. Each description says what to do if it is missed.
pub(crate) fn goals(cluster: &Nodes) -> Vec<Goal<Cluster>> {
    let (Nodes { nodes, faults, checks, .. }, mut goals) = (cluster, Vec::new());
    let mut add = |is_needed: bool, name: &str, required: Required, text: &str| {
        // A search has no runs, so it uses this weaker condition.
        let reached: fn(&_) -> bool = match name {
            CHECKED_ANSWER => |event| successful(event).is_some_and(Operation::has_answer),
            _ => |event| successful(event).is_some(),
        };
        goals.extend(is_needed.then(|| Goal::event(name, text, reached).audited(required)));
    };
    for client in nodes.iter().filter(|node| node.role == Role::Client) {
        let text = "The client prints an operation or evaluates an assertion. Flush each line, or \
            set may_be_silent = true if it has none.";
        add(!client.may_be_silent, &heard(&client.name), For(PROGRESS), text);
    }
    let text = "A server accepts a client's connection or answers it. Check the host names and \
        ports, and that servers listen on 0.0.0.0. One that starts slowly needs a `healthcheck`, \
        and a longer `recovery` in [checks].";
    add(true, SERVER_REACHED, For(PROGRESS), text);
    let text = "A client still runs when progress is checked. Let clients loop forever, or set \
        progress = \"exit\" in [checks]. Failover runs last for minutes, unless you lower \
        `longest_fault` in [faults].";
    add(checks.progress == Some(Progress::Operations), CLIENT_REMAINS, For(CLIENTS_RUN), text);
    let text = "Without faults, no operation ends in `fail` forever. Record a correct refusal, \
        such as \"sold out\", as `ok`, or list its `f` in `may_fail` in [checks].";
    add(checks.awaits_operations() && !checks.checks_answers(), WORK_REMAINS, For(PROGRESS), text);
    let text = "An operation reads a key after a successful update of it. Let clients both update \
        and read, on a few keys.";
    add(checks.checks_answers(), CHECKED_ANSWER, Always, text);
    let ([after_fault, after_crash], check, advice) = if checks.checks_answers() {
        (FAULT_TIMING[0], "a read of it", "read earlier updates (all those of a queue)")
    } else {
        (FAULT_TIMING[1], "a successful operation or a check", "work for longer")
    };
    let text = format!(
        "comes between a successful update and {check}. If the service starts slowly, give it a \
         `healthcheck`. Otherwise raise `duration` in [faults], let clients {advice}, or make more runs."
    );
    let has_faults = !faults.kinds.is_empty() || faults.disk_errors > 0;
    add(has_faults, after_fault, WithFaults, &format!("A fault {text}"));
    let restarts = faults.has_crashes() || faults.kinds.contains(&FaultKind::Sigterm);
    let required = if faults.has_crashes() { WithCrashes } else { Always };
    add(restarts, after_crash, required, &format!("A crash {text}"));
    let text = "A run gets to the end of its final check.";
    add(cluster.final_host().is_some(), FINAL_CHECK_RUNS, Always, text);
    goals
}

impl Audit {
    pub(super) fn reaches(&self, goal: &str) -> bool {
        let Audit { cluster, activity, coverage, recovery, .. } = self;
        // With checks of the user's own, a reply can stand for an operation.
        let has_own_checks =
            self.history.is_some() || activity.hosts.iter().any(|it| it.has_asserted);
        let accepts_replies = has_own_checks && !cluster.checks.checks_answers();
        let has_reply = |host: &Host| accepts_replies && host.answered.is_some();
        // A run that goes straight to its final check cannot show that clients would have given up.
        let skips_progress = self.history.is_some() && self.is_shortened && !self.has_recovered;
        match goal {
            SUCCESSFUL_OPERATION if activity.has_operations() => activity.has_succeeded,
            SUCCESSFUL_OPERATION => activity.hosts.iter().any(has_reply),
            SERVER_REACHED => activity.was_server_reached,
            CLIENT_REMAINS => self.client_remains,
            WORK_REMAINS => !recovery.keeps_refusing(activity),
            CHECKED_ANSWER => coverage.has_read_update,
            FINAL_CHECK_RUNS => self.phase == Phase::Finished,
            _ if skips_progress && FAULT_TIMING.as_flattened().contains(&goal) => false,
            _ if FAULT_TIMING.iter().any(|[name, _]| *name == goal) => coverage.tested().fault,
            _ if FAULT_TIMING.iter().any(|[_, name]| *name == goal) => coverage.tested().crash,
            _ => cluster.nodes.iter().zip(&activity.hosts).any(|(node, it)| {
                heard(&node.name) == goal
                    && (it.heard.is_some() || it.has_asserted || has_reply(it))
            }),
        }
    }

    /// Returns the goals that the programs have brought up, and whether this run has reached each.
    pub(super) fn declared(&self) -> Vec<(String, bool)> {
        let (Audit { cluster, activity, .. }, mut goals) = (self, BTreeMap::new());
        let mut add = |name: String, is_reached| goals.insert(escape_controls(&name), is_reached);
        for name in &cluster.checks.required_assertions {
            add(format!("assertion `{name}`"), false);
        }
        for (name, variants) in &activity.assertions {
            add(format!("assertion `{name}`"), variants.values().any(|holds| *holds));
            for (variant, holds) in variants.iter().filter(|_| variants.len() > 1) {
                add(format!("assertion `{name}` ({variant})"), *holds);
            }
        }
        for (f, works) in &activity.kinds {
            add(format!("successful `{f}`"), *works);
        }
        for (node, host) in cluster.nodes.iter().zip(&activity.hosts) {
            if let Some(flushes) = host.status.flushes_assertions {
                add(format!("flushed assertions of {}", node.name), flushes);
            }
        }
        goals.into_iter().collect()
    }
}
