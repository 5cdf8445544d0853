//! Counts the goals that programs declare while they run, their [`ProgramCounts`], and the known
//! violations of a scenario.
//!
//! The counts are reserved entries among the marks, so they are saved and merged with a campaign.
//! Fields of their own would break the struct literals of users.

use crate::facts::ProgramCounts;
use crate::scenario::audit::KnownViolation;
use crate::scenario::text::intern;
use crate::simulate::campaign::totals::CampaignState;
use crate::simulate::{Outcome, Plans, ProgramFault, RunId};
use crate::system::untyped::AnyScenario;
use crate::verdict::Omission;
use crate::words::pluralize;

const DECLARED: &str = "(declared goal) ";
const REACHED: &str = "(reached goal) ";
const KNOWN: &str = "(known) ";
const OUTAGE: &str = "(longest outage)";
const PARTITION: &str = "(longest partition)";
const COUNTS: [&str; 6] =
    ["(holds)", "(stalls)", "(full runs)", "(shortened runs)", OUTAGE, PARTITION];

/// Adds the value of a mark in further runs to its total.
pub(super) fn accumulate(mark: &str, total: &mut u64, value: u64) {
    *total = if matches!(mark, OUTAGE | PARTITION) { value.max(*total) } else { *total + value };
}

impl ProgramCounts {
    /// Returns the omission if no run had its full time, or if a written plan has holds or stalls
    /// and none took effect.
    pub(super) fn missing(self, plans: &Plans) -> Option<Omission> {
        if self.shortened_runs > 0 && self.full_runs == 0 {
            let why = "only shortened runs got to their end, so progress never had its full time";
            return Some(Omission::Unchecked(why.to_string()));
        }
        let Plans::Given(plan) = plans else { return None };
        let mut faults = plan.faults.iter().filter_map(|timed| timed.fault.program_fault());
        let why = faults.find_map(|fault| match fault {
            ProgramFault::Hold { .. } if self.holds == 0 => Some("no data arrives during a hold"),
            ProgramFault::Stall { .. } if self.stalls == 0 => {
                Some("no thread makes the call of a stall in time")
            }
            _ => None,
        })?;
        Some(Omission::FaultNotInjected(why.to_string()))
    }
}

impl Outcome {
    pub(in crate::simulate) fn mark_counts(&mut self, counts: ProgramCounts) {
        let ProgramCounts {
            holds,
            stalls,
            full_runs,
            shortened_runs,
            longest_outage_micros,
            longest_partition_micros,
        } = counts;
        let counts = COUNTS.into_iter().zip([
            holds,
            stalls,
            full_runs,
            shortened_runs,
            longest_outage_micros,
            longest_partition_micros,
        ]);
        self.marks.extend(counts.filter(|(_, count)| *count > 0));
    }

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
    pub(super) fn program_counts(&self) -> ProgramCounts {
        let [
            holds,
            stalls,
            full_runs,
            shortened_runs,
            longest_outage_micros,
            longest_partition_micros,
        ] = COUNTS.map(|key| self.marks.get(key).map_or(0, |(_, total)| *total));
        ProgramCounts {
            holds,
            stalls,
            full_runs,
            shortened_runs,
            longest_outage_micros,
            longest_partition_micros,
        }
    }

    /// Returns the entries with `prefix`, each with its number of runs of all kinds.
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
        known > 0 && known == self.runs + added.runs + self.tail().unwrap_or_default().runs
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
        self.marks.retain(|key, _| {
            ![DECLARED, REACHED, KNOWN].iter().chain(&COUNTS).any(|it| key.starts_with(it))
        });
    }
}
