//! Chooses the cause with which a result begins if it is neither a pass nor a violation.

use crate::check::finish::CheckReport;
use crate::check::turn::OUT_OF_BUDGET;
use crate::scenario::facts::quote_all;
use crate::scenario::verdict::{Omission, Verdict};
use crate::util::lists::distinct;

impl CheckReport {
    /// Returns the most specific reason for the verdict. That a search has not ended comes last,
    /// because a draft passes without a proof.
    pub(super) fn cause(&self) -> String {
        let CheckReport { evidence, facts, gaps, .. } = self;
        let is_refusal = |omission: &&Omission| matches!(omission, Omission::Unconfirmed { .. });
        if let Some(refusal) = evidence.omitted.iter().find(is_refusal) {
            return refusal.to_string();
        }
        if let Some(run) = facts.undecided_runs.first() {
            return format!("`{}` is undecided: {}", run.invariant, run.cause);
        }

        // Work that was cut off may be why a goal is missed.
        let omitted = if self.has_all_engines { &gaps.omitted } else { &evidence.omitted };
        match (omitted.first(), &facts.stop) {
            (Some(Omission::Stopped(_)), Some(stop)) => return stop.to_string(),
            (Some(omission), _) => return omission.to_string(),
            (None, _) => {}
        }

        let unreached = match &self.verdict {
            Verdict::Vacuous { missing } => missing.clone(),
            _ => distinct(gaps.unreachable.iter().chain(&gaps.missed_goals).cloned()),
        };
        if !unreached.is_empty() {
            return self.describe_unreached(&unreached);
        }

        let budget = Omission::Stopped(OUT_OF_BUDGET.into());
        let unsearchable = evidence.omitted.iter().find(|omission| **omission != budget);
        match gaps.uncovered.first().cloned().or(unsearchable.map(Omission::to_string)) {
            Some(cause) => cause,
            None if facts.summary.cause.is_empty() => budget.to_string(),
            None => facts.summary.cause.clone(),
        }
    }

    fn describe_unreached(&self, unreached: &[String]) -> String {
        let is_goal = |what: &&str| self.scenario.goals.iter().any(|goal| goal.name == *what);
        let (goals, others): (Vec<&str>, Vec<&str>) =
            unreached.iter().map(String::as_str).partition(is_goal);

        let mut clauses = Vec::new();
        let names = quote_all(goals.iter().copied());
        match goals.len() {
            0 => {}
            1 => clauses.push(format!("the goal {names} was never reached")),
            _ => clauses.push(format!("the goals {names} were never reached")),
        }
        if !others.is_empty() {
            clauses.push(format!("the check never reached {}", others.join(", ")));
        }
        clauses.join("; ")
    }
}
