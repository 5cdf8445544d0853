//! Chooses the cause with which a result begins if it is neither a pass nor a violation.

use crate::check::finish::CheckReport;
use crate::scenario::facts::{FurthestRun, quote_all};
use crate::scenario::missed::Missed;
use crate::scenario::verdict::{Omission, Verdict};
use crate::util::lists::without_repeats;
use crate::util::words::{list_some, to_strings};

impl CheckReport {
    /// Puts the most specific reason for the verdict first. That a search has not ended comes last,
    /// because a draft passes without a proof.
    pub(super) fn add_cause(&mut self) {
        let omitted = &self.evidence.omitted;
        let has_other = omitted.iter().any(|omission| *omission != Omission::OutOfBudget);

        let growth = self.facts.summary.cause.take();
        let cause = match self.specific_cause(has_other) {
            None if !has_other => growth.clone(),
            cause => cause,
        };

        // Growth or an undecided run already says why no search has ended.
        let explains_missing_proof =
            (cause.is_some() && cause == growth) || !self.facts.undecided_runs.is_empty();
        let is_ruled_out = self.is_ruled_out() && !self.is_cut_off();
        let help = self.help_with_misses();

        let summary = &mut self.facts.summary;
        (summary.cause, summary.help) = (cause, help);
        (summary.explains_missing_proof, summary.is_ruled_out) =
            (explains_missing_proof, is_ruled_out);
    }

    /// Returns the cause, unless it is the first omission or only the size of the search.
    fn specific_cause(&self, has_omission: bool) -> Option<String> {
        let is_refusal = |omission: &Omission| matches!(omission, Omission::Unconfirmed { .. });
        if self.evidence.omitted.iter().any(is_refusal) {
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
        if self.size.runs == 0 && has_omission {
            return None;
        }
        self.finding.gaps()?.uncovered.first().cloned()
    }

    /// Returns whether work is missing that even a sample needs. That may be why a goal is missed.
    fn is_cut_off(&self) -> bool {
        match self.has_all_engines {
            true => self.finding.cut_off_work().next().is_some(),
            false => !self.evidence.omitted.is_empty(),
        }
    }

    /// Returns whether a search has ended without something that a pass needs.
    fn is_ruled_out(&self) -> bool {
        match self.finding.gaps() {
            Some(gaps) => !gaps.unreachable.is_empty(),
            None => self.finding.searched().is_some() && !self.evidence.unreached.is_empty(),
        }
    }

    fn unreached(&self) -> Vec<String> {
        match (&self.verdict, self.finding.gaps()) {
            (Verdict::Vacuous { missing }, _) => missing.clone(),
            (_, Some(gaps)) if !gaps.unreachable.is_empty() => to_strings(&gaps.unreachable),
            (_, Some(gaps)) => to_strings(&gaps.unreached),
            (_, None) => Vec::new(),
        }
    }

    /// Describes the unreached goals, and says what may keep them and the other misses from occurring.
    fn help_with_misses(&self) -> Vec<String> {
        if self.is_cut_off() {
            return Vec::new();
        }

        let unreached = self.unreached();
        let is_unreached = |what: &str| unreached.iter().any(|own| own == what);
        let goals = self.scenario.goals.iter().filter(|goal| is_unreached(goal.name));
        let mut help =
            Vec::from_iter(goals.map(|goal| format!("`{}` means: {}", goal.name, goal.sentence)));

        let waypoint = self.facts.furthest_run.as_ref().and_then(FurthestRun::unreached);
        let misses_waypoint = waypoint.is_some_and(|waypoint| is_unreached(&waypoint));
        let advice = match (help.is_empty(), self.is_ruled_out()) {
            (false, true) => {
                Some("the search has ended, so a bug rules that out, or the bounds are too narrow")
            }
            (false, false) => {
                Some("a bug may rule that out, or it may need more work than the check has done")
            }
            (true, true) if misses_waypoint => Some(
                "the search has ended, so the protocol or the bounds rule that waypoint out; if it \
                 should be impossible, use `assert_cannot_happen`",
            ),
            (true, false) if misses_waypoint => Some(
                "that waypoint may be impossible, or too far from the one before: add waypoints \
                 between them, or narrow the bounds so that the search ends",
            ),
            (true, _) => None,
        };

        let missed = self.facts.missed.iter().filter(|miss| is_unreached(&miss.to_string()));
        let advice = without_repeats(advice.into_iter().chain(missed.filter_map(Missed::advice)));
        help.extend(to_strings(&advice));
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
            clauses.push(format!("the check never reached {}", list_some(&others)));
        }
        clauses.join("; ")
    }
}
