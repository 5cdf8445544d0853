//! Decides the progress goal of a run, and the goals of its [audit](crate::scenario::audit).

use crate::protocol::{ClientId, NodeId, Span};
use crate::scenario::Violation;
use crate::scenario::audit::RunStatus;
use crate::simulate::Tally;
use crate::simulate::run::Run;
use crate::system::untyped::numbered_cluster::ClusterEvent;

/// What the audit of a cluster, which replaces the progress goal, has seen.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum AuditState {
    /// The scenario has no audit.
    Absent,
    Waiting,
    Progressed,
}

/// Whether the recovery phase has time left.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum TimeLeft {
    Yes,
    No,
}

impl Run<'_> {
    #[inline]
    pub(super) fn has_audit(&self) -> bool {
        self.audit != AuditState::Absent
    }

    /// Whether the progress goal was reached in the healed phase.
    #[inline]
    pub(super) fn progressed(&self) -> bool {
        let is_reached = || self.output.reached.get(self.scenario.goals.len()) == Some(&true);
        !self.in_fault_phase
            && if self.has_audit() { self.audit == AuditState::Progressed } else { is_reached() }
    }

    /// Called when faults stop. The progress goal must be reached again.
    pub(super) fn restart_progress(&mut self) {
        if let Some(reached) = self.output.reached.get_mut(self.scenario.goals.len()) {
            *reached = false;
        }
    }

    /// Checks the progress goal when time is up. Goals are evaluated only on steps, so a goal on
    /// node states that has held since the fault phase must be evaluated here.
    pub(super) fn check_progress(&mut self) {
        let missed = self.miss_timeout();
        let Some(progress) = &self.scenario.simulation.progress else { return };
        let reason = if self.checks.only.is_some_and(|only| only != progress.name) {
            return;
        } else if self.has_audit() {
            self.cluster.audited_stall()
        } else if self.cluster.reaches(self.scenario.goals.len()) {
            None
        } else if let Some(doubt) = self.doubt() {
            self.deadline.doubt = Some(doubt);
            None
        } else {
            let deadline = self.describe_deadline(missed);
            let expected = progress.sentence;
            Some(format!("not within {deadline} after faults stop; expected: {expected}").into())
        };
        if reason.is_some() {
            self.deadline.stall = Some(self.stall(missed));
        }
        self.outcome.violation =
            reason.map(|error| Violation::because(progress.name, error.into()));
    }

    /// Shows the step that `me` has just taken to the audit, before its messages are sent.
    #[cold]
    pub(super) fn audit(&mut self, me: NodeId) {
        let status = self.status();
        self.audit = match self.cluster.audit(me, status, &self.output) {
            None => AuditState::Absent,
            Some(false) => AuditState::Waiting,
            Some(true) => AuditState::Progressed,
        };
    }

    /// Gives the nodes the inputs that the audit has for them. Returns whether it had any.
    #[cold]
    pub(super) fn give_audit_inputs(&mut self, time_left: TimeLeft) -> bool {
        let mut has_inputs = false;
        while !self.is_over()
            && let status = self.status()
            && let Some(node) = self.cluster.audit_input(status, time_left == TimeLeft::No)
        {
            has_inputs = true;
            self.deadline.warm_up = Span::micros(self.now);
            if self.nodes[node.index()].up {
                self.step(node, ClusterEvent::Input(ClientId(0)));
            }
        }
        has_inputs
    }

    fn status(&mut self) -> RunStatus {
        let Tally { lost, duplicated, partitions, pauses, crashes, slowed, .. } =
            self.outcome.tally;
        RunStatus {
            now: Span::micros(self.now),
            healed: (!self.in_fault_phase).then_some(self.faults.end),
            faults: lost
                + duplicated
                + partitions
                + pauses
                + crashes
                + slowed
                + self.program_faults(),
            may_end_early: self.programs.as_ref().is_some_and(|programs| programs.may_end_early),
            backoff: self.programs.as_ref().map_or(Span::ZERO, |programs| programs.final_wait()),
            is_odd: self.programs.is_some() && self.traits.is_odd,
        }
    }

    /// Returns whether each goal of the scenario has been reached.
    pub(super) fn reached_goals(&self) -> Vec<bool> {
        let goals = self.scenario.goals.iter().zip(&self.output.reached);
        let reached = goals.map(|(goal, reached)| {
            goal.required.and_then(|_| self.cluster.audited_goal(goal.name)).unwrap_or(*reached)
        });
        reached.collect()
    }
}
