//! What runs count besides their [`Tally`](super::Tally): the faults and goals of programs, known
//! violations, and the lengths of their phases.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use crate::scenario::facts::ProgramCounts;
use crate::scenario::verdict::Omission;
use crate::simulate::{Fault, Plans};
use crate::util::words::pluralize;

/// What a run or a campaign counts besides its [`Tally`](super::Tally).
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
#[non_exhaustive]
pub struct Counts {
    /// Holds that have delayed data.
    pub holds: u64,
    /// Threads that have stalled.
    pub stalls: u64,
    /// Runs of programs that had their full time to settle.
    pub full_runs: u64,
    /// Runs of programs that ended as soon as operations succeeded again.
    pub shortened_runs: u64,
    /// Failover runs that ran out of steps before their outages were over.
    pub cut_off_failovers: u64,
    /// Runs of full length whose faults had to stop early.
    pub shortened_fault_phases: u64,
    /// Runs of a check whose faults have stopped early for its budget.
    pub spent_allowances: u64,
    /// Clock ticks after which nothing was checked.
    pub skipped_ticks: u64,
    /// Runs that missed a progress goal on events, but had no request left.
    #[serde(rename = "excused_runs")]
    pub exhausted_runs: u64,
    /// Runs that missed the default deadline of the progress goal, but were not stuck.
    #[serde(rename = "changing_stalls")]
    pub changing_runs: u64,
    /// A count of campaigns up to revision 4, which decides nothing.
    #[serde(skip_serializing)]
    excused_rounds: u64,
    /// The longest fault phase.
    pub longest_fault_phase_micros: u64,
    /// The longest crash or pause of a program.
    pub longest_outage_micros: u64,
    /// The longest partition of programs.
    pub longest_partition_micros: u64,
    /// The longest extended time that a run was given for its progress goal.
    pub longest_recovery_micros: u64,
    /// The longest time from the end of faults to the progress goal.
    pub slowest_progress_micros: u64,
    /// The goals that programs have declared, each with the number of requested runs that reached it.
    pub declared_goals: BTreeMap<String, u64>,
    /// The known violations that have occurred, each with the number of runs that it ended.
    pub known: BTreeMap<String, u64>,
}

impl Counts {
    /// Adds a run to its round, or a shard to its campaign.
    pub(super) fn merge(&mut self, other: &Counts) {
        // No `..`, so that a new field is a compile error here.
        let Counts {
            holds,
            stalls,
            full_runs,
            shortened_runs,
            cut_off_failovers,
            shortened_fault_phases,
            spent_allowances,
            skipped_ticks,
            exhausted_runs,
            changing_runs,
            excused_rounds: _,
            longest_fault_phase_micros,
            longest_outage_micros,
            longest_partition_micros,
            longest_recovery_micros,
            slowest_progress_micros,
            declared_goals,
            known,
        } = other;
        self.holds += holds;
        self.stalls += stalls;
        self.full_runs += full_runs;
        self.shortened_runs += shortened_runs;
        self.cut_off_failovers += cut_off_failovers;
        self.shortened_fault_phases += shortened_fault_phases;
        self.spent_allowances += spent_allowances;
        self.skipped_ticks += skipped_ticks;
        self.exhausted_runs += exhausted_runs;
        self.changing_runs += changing_runs;
        raise(&mut self.longest_fault_phase_micros, *longest_fault_phase_micros);
        raise(&mut self.longest_outage_micros, *longest_outage_micros);
        raise(&mut self.longest_partition_micros, *longest_partition_micros);
        raise(&mut self.longest_recovery_micros, *longest_recovery_micros);
        raise(&mut self.slowest_progress_micros, *slowest_progress_micros);

        for (sums, more) in [(&mut self.declared_goals, declared_goals), (&mut self.known, known)] {
            more.iter().for_each(|(name, runs)| *sums.entry(name.clone()).or_default() += runs);
        }
    }

    /// Adds a round to its campaign, in which it reaches each goal at most once.
    pub(super) fn add_round(&mut self, round: &Counts) {
        let mut round = round.clone();
        round.declared_goals.values_mut().for_each(|runs| *runs = (*runs).min(1));
        self.merge(&round);
    }

    pub(super) fn programs(&self) -> ProgramCounts {
        ProgramCounts {
            holds: self.holds,
            stalls: self.stalls,
            full_runs: self.full_runs,
            shortened_runs: self.shortened_runs,
            longest_outage_micros: self.longest_outage_micros,
            longest_partition_micros: self.longest_partition_micros,
        }
    }

    /// Returns whether a run has missed its progress goal without violating it.
    pub(super) fn has_undecided_progress(&self) -> bool {
        self.exhausted_runs + self.changing_runs > 0
    }

    /// Says why runs have left the progress goal undecided, and what would decide it.
    pub(super) fn undecided_progress(&self) -> Option<String> {
        let exhausted = (self.exhausted_runs > 0).then(|| {
            format!(
                "it was missed {} when the clients had no request left; replace the progress goal \
                 with Invariant::responds, or set SimulationConfig::repeats(true)",
                pluralize(self.exhausted_runs, "time")
            )
        });
        let changing = (self.changing_runs > 0).then(|| {
            format!(
                "it was missed {} at the default deadline, but the state still took new values; \
                 set a deadline with Goal::within, and a run that misses it is a violation",
                pluralize(self.changing_runs, "time")
            )
        });
        exhausted.into_iter().chain(changing).reduce(|one, other| format!("{one}; {other}"))
    }

    /// Returns what the runs of programs were asked to do, and did not.
    pub(super) fn omission(&self, plans: &Plans) -> Option<Omission> {
        if self.shortened_runs > 0 && self.full_runs == 0 {
            let why = "only shortened runs got to their end, so progress never had its full time";
            return Some(Omission::Unchecked(why.to_string()));
        }
        if self.cut_off_failovers > 0 {
            return Some(Omission::Unchecked(format!(
                "{} had too many steps to finish the long faults; let clients sleep longer, or \
                 lower `longest_fault`",
                pluralize(self.cut_off_failovers, "failover run")
            )));
        }
        let Plans::Given(plan) = plans else { return None };
        let why = plan.faults.iter().find_map(|timed| match timed.fault {
            Fault::Hold { .. } if self.holds == 0 => Some("no data arrives during a hold"),
            Fault::Stall { .. } if self.stalls == 0 => {
                Some("no thread makes the call of a stall in time")
            }
            _ => None,
        })?;
        Some(Omission::FaultNotInjected(why.to_string()))
    }
}

/// Raises a maximum to `value`, if that is greater.
pub(super) fn raise(maximum: &mut u64, value: u64) {
    *maximum = value.max(*maximum);
}
