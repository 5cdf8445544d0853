//! Chooses the cause with which a result begins if it is neither a pass nor a violation.

use crate::check::finish::CheckReport;
use crate::check::report::Finding;
use crate::check::turn::OUT_OF_BUDGET;
use crate::scenario::facts::{FurthestRun, quote_all};
use crate::scenario::verdict::{Omission, Verdict};
use crate::util::lists::distinct;

impl CheckReport {
    /// Puts the most specific reason for the verdict first. That a search has not ended comes last,
    /// because a draft passes without a proof.
    pub(super) fn add_cause(&mut self) {
        let budget = Omission::Stopped(OUT_OF_BUDGET.into());
        let mut omitted = Vec::new();
        let others = self.evidence.omitted.iter().filter(|omission| **omission != budget);
        for omission in self.gaps.omitted.iter().chain(others) {
            if !omitted.contains(omission) {
                omitted.push(omission.clone());
            }
        }

        let growth = self.facts.summary.cause.take();
        let cause = match self.specific_cause(&omitted) {
            None if omitted.is_empty() => growth.clone(),
            cause => cause,
        };

        // Growth or an undecided run already says why no search has ended.
        let is_explained =
            (cause.is_some() && cause == growth) || !self.facts.undecided_runs.is_empty();
        if self.evidence.omitted.contains(&budget) && !omitted.contains(&budget) && !is_explained {
            omitted.push(budget);
        }

        let help = self.help_with_goals();
        let summary = &mut self.facts.summary;
        (summary.cause, summary.omitted, summary.help) = (cause, omitted, help);
    }

    /// Returns the cause, unless it is the first of `omitted` or only the size of the search.
    fn specific_cause(&self, omitted: &[Omission]) -> Option<String> {
        if matches!(omitted.first(), Some(Omission::Unconfirmed { .. })) {
            return None;
        }
        if let Some(run) = self.facts.undecided_runs.first() {
            return Some(format!("`{}` is undecided: {}", run.invariant, run.cause));
        }
        if self.is_cut_off() {
            return None;
        }

        let unreached = self.unreached();
        if !unreached.is_empty() {
            return Some(self.describe_unreached(&unreached));
        }
        // Without simulated runs, nothing covers what no search can check.
        if self.size.runs == 0 && !omitted.is_empty() {
            return None;
        }
        self.gaps.uncovered.first().cloned()
    }

    /// Returns whether work is missing that even a sample needs. That may be why a goal is missed.
    fn is_cut_off(&self) -> bool {
        let omitted =
            if self.has_all_engines { &self.gaps.omitted } else { &self.evidence.omitted };
        !omitted.is_empty()
    }

    fn unreached(&self) -> Vec<String> {
        match &self.verdict {
            Verdict::Vacuous { missing } => missing.clone(),
            _ => distinct(self.gaps.unreachable.iter().chain(&self.gaps.missed_goals).cloned()),
        }
    }

    /// Describes the unreached goals, and says what may keep them from being reached.
    fn help_with_goals(&self) -> Vec<String> {
        let unreached = if self.is_cut_off() { Vec::new() } else { self.unreached() };
        let goals =
            self.scenario.goals.iter().filter(|goal| unreached.iter().any(|it| it == goal.name));
        let mut help =
            Vec::from_iter(goals.map(|goal| format!("`{}` means: {}", goal.name, goal.sentence)));
        let missed = self.facts.furthest_run.as_ref().and_then(FurthestRun::unreached);
        if help.is_empty() && missed.is_none_or(|missed| !unreached.contains(&missed)) {
            return help;
        }

        let has_ended =
            matches!(self.verdict, Verdict::Vacuous { .. }) || !self.gaps.unreachable.is_empty();
        let advice = match self.finding {
            _ if help.is_empty() && has_ended => {
                "the search has ended, so the protocol or the bounds rule that waypoint out; if it \
                 should be impossible, use `assert_cannot_happen`"
            }
            _ if help.is_empty() => {
                "that waypoint may be impossible, or too far from the one before: add waypoints \
                 between them, or narrow the bounds so that the search ends"
            }
            Finding::Explored(_) if has_ended => {
                "the search has ended, so a bug rules that out, or the bounds are too narrow"
            }
            _ => "a bug may rule that out, or it may need more work than the check has done",
        };
        help.push(advice.to_string());
        help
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
