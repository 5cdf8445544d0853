//! Counts the goals that programs declare while they run, and the known violations of a scenario.
//!
//! The counts are reserved entries among the marks, so they are saved and merged with a campaign.
//! Fields of their own would break the struct literals of users.

use crate::scenario::audit::KnownViolation;
use crate::scenario::text::intern;
use crate::simulate::campaign::totals::CampaignState;
use crate::simulate::{Outcome, RunId};
use crate::system::untyped::AnyScenario;
use crate::words::pluralize;

const DECLARED: &str = "(declared goal) ";
const REACHED: &str = "(reached goal) ";
const KNOWN: &str = "(known) ";

impl Outcome {
    pub(in crate::simulate) fn mark_goals(&mut self, goals: Vec<(String, bool)>) {
        for (name, is_reached) in goals {
            self.marks.insert(intern(&format!("{DECLARED}{name}")), 1);
            if is_reached {
                self.marks.insert(intern(&format!("{REACHED}{name}")), 1);
            }
        }
    }

    pub(super) fn mark_known(&mut self, known: &KnownViolation) {
        self.marks.insert(intern(&format!("{KNOWN}{}", known.name())), 1);
    }
}

impl CampaignState {
    /// Returns the entries with `prefix`, each with its number of timed and paced runs.
    fn reserved(&self, prefix: &'static str) -> impl Iterator<Item = (&str, u64)> {
        self.marks
            .iter()
            .filter_map(move |(key, (_, runs))| Some((key.strip_prefix(prefix)?, *runs)))
    }

    /// Returns each declared goal, with the number of requested runs that reached it.
    pub(super) fn declared_goals(&self) -> Vec<(&'static str, u64)> {
        let runs = |name| self.marks.get(&format!("{REACHED}{name}")).map_or(0, |(runs, _)| *runs);
        self.reserved(DECLARED).map(|(name, _)| (intern(name), runs(name))).collect()
    }

    /// Returns whether every run from the number `first` on has ended at a known violation.
    pub(super) fn has_only_known(&self, first: u64) -> bool {
        let added = self.paced().filter(|_| !RunId::of(first).is_paced()).unwrap_or_default();
        let known: u64 = self.reserved(KNOWN).map(|(_, runs)| runs).sum();
        known > 0 && known == self.runs + added.runs
    }

    /// Checks that the violations which saved runs have continued past are still known.
    pub(super) fn check_known(&self, scenario: &AnyScenario) -> Result<(), String> {
        let is_listed = |name| scenario.known_violations().iter().any(|known| known.name() == name);
        match self.reserved(KNOWN).find(|(name, _)| !is_listed(*name)) {
            Some((name, _)) => Err(format!("its runs had {name}, which is no longer listed")),
            None => Ok(()),
        }
    }

    /// Reports how often a known violation has occurred.
    pub(super) fn describe_known(&self, known: &KnownViolation) -> String {
        let name = known.name();
        match self.reserved(KNOWN).find(|(other, _)| *other == name) {
            Some((_, runs)) => format!(
                "{name} ended {}; the rest of such a run is not checked",
                pluralize(runs, "run")
            ),
            None => format!("{name} did not occur"),
        }
    }

    pub(super) fn remove_reserved_marks(&mut self) {
        self.marks
            .retain(|key, _| ![DECLARED, REACHED, KNOWN].iter().any(|it| key.starts_with(it)));
    }
}
