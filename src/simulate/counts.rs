//! What runs count besides their [`Outcome`](super::Outcome): the faults and goals of programs, known
//! violations, and the lengths of their phases.

use std::collections::BTreeMap;

use crate::scenario::facts::ProgramCounts;
use crate::scenario::verdict::Omission;
use crate::simulate::{Plans, ProgramFault};
use crate::util::words::pluralize;

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) enum Counter {
    Holds,
    Stalls,
    FullRuns,
    ShortenedRuns,
    /// Failover runs that ran out of steps before their outages were over.
    CutOffFailovers,
    /// Runs of full length whose faults had to stop early.
    ShortenedFaultPhases,
    /// Runs of a check whose faults have stopped early for its budget.
    SpentAllowances,
    /// Clock ticks after which nothing was checked.
    SkippedTicks,
    /// Runs that could not test the progress goal, because no request was left.
    ExcusedRuns,
    /// Rounds that have no other runs.
    ExcusedRounds,
    /// Runs that were stuck, although the state of a node still changed.
    ChangingStalls,
    /// These five are maxima, in microseconds.
    LongestFaultPhase,
    LongestOutage,
    LongestPartition,
    LongestRecovery,
    /// The time from the end of faults to the progress goal.
    SlowestProgress,
    /// Runs in which a program has declared the goal of this name, and those that reached it.
    Declared(&'static str),
    Reached(&'static str),
    /// Runs that ended at the known violation of this name.
    Known(&'static str),
}

/// The value of a counter.
#[derive(Clone, Copy, PartialEq, Debug, Default)]
pub(super) struct Count {
    /// The number of rounds that have contributed. It is 0 until they are added to a campaign.
    pub(super) rounds: u64,
    pub(super) total: u64,
}

/// The counters of a run, a round or a campaign that are not 0.
#[derive(Clone, PartialEq, Debug, Default)]
pub(super) struct Counts(pub(super) BTreeMap<Counter, Count>);

impl Counts {
    pub(super) fn get(&self, counter: Counter) -> Count {
        self.0.get(&counter).copied().unwrap_or_default()
    }

    pub(super) fn add(&mut self, counter: Counter, total: u64) {
        if total > 0 {
            self.combine(counter, Count { rounds: 0, total });
        }
    }

    /// Adds a run to its round, or a shard to its campaign.
    pub(super) fn merge(&mut self, other: &Counts) {
        other.0.iter().for_each(|(counter, count)| self.combine(*counter, *count));
    }

    pub(super) fn add_round(&mut self, round: &Counts) {
        for (counter, count) in &round.0 {
            self.combine(*counter, Count { rounds: 1, ..*count });
        }
    }

    fn combine(&mut self, counter: Counter, count: Count) {
        let sum = self.0.entry(counter).or_default();
        sum.rounds += count.rounds;
        sum.total = match counter {
            Counter::LongestFaultPhase
            | Counter::LongestOutage
            | Counter::LongestPartition
            | Counter::LongestRecovery
            | Counter::SlowestProgress => sum.total.max(count.total),
            _ => sum.total + count.total,
        };
    }

    pub(super) fn programs(&self) -> ProgramCounts {
        let total = |counter| self.get(counter).total;
        ProgramCounts {
            holds: total(Counter::Holds),
            stalls: total(Counter::Stalls),
            full_runs: total(Counter::FullRuns),
            shortened_runs: total(Counter::ShortenedRuns),
            longest_outage_micros: total(Counter::LongestOutage),
            longest_partition_micros: total(Counter::LongestPartition),
        }
    }

    /// Returns each declared goal, with the number of rounds that reached it.
    pub(super) fn declared_goals(&self) -> impl Iterator<Item = (&'static str, u64)> {
        self.0.keys().filter_map(|counter| match *counter {
            Counter::Declared(name) => Some((name, self.get(Counter::Reached(name)).rounds)),
            _ => None,
        })
    }

    /// Returns each known violation that has occurred, with the number of runs that it ended.
    pub(super) fn known(&self) -> impl Iterator<Item = (&'static str, u64)> {
        self.0.iter().filter_map(|(counter, count)| match *counter {
            Counter::Known(name) => Some((name, count.total)),
            _ => None,
        })
    }

    /// Returns what the runs of programs were asked to do, and did not.
    pub(super) fn omission(&self, plans: &Plans) -> Option<Omission> {
        let ProgramCounts { holds, stalls, full_runs, shortened_runs, .. } = self.programs();
        if shortened_runs > 0 && full_runs == 0 {
            let why = "only shortened runs got to their end, so progress never had its full time";
            return Some(Omission::Unchecked(why.to_string()));
        }
        if let runs @ 1.. = self.get(Counter::CutOffFailovers).total {
            return Some(Omission::Unchecked(format!(
                "{} had too many steps to finish the long faults; let clients sleep longer, or \
                 lower `longest_fault`",
                pluralize(runs, "failover run")
            )));
        }
        let Plans::Given(plan) = plans else { return None };
        let mut faults = plan.faults.iter().filter_map(|timed| timed.fault.program_fault());
        let why = faults.find_map(|fault| match fault {
            ProgramFault::Hold { .. } if holds == 0 => Some("no data arrives during a hold"),
            ProgramFault::Stall { .. } if stalls == 0 => {
                Some("no thread makes the call of a stall in time")
            }
            _ => None,
        })?;
        Some(Omission::FaultNotInjected(why.to_string()))
    }
}
