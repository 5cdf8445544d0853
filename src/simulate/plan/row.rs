//! The columns of the [table of runs](super::table).

use rand_chacha::ChaCha8Rng;

use crate::protocol::profile::RuntimeProfile;
use crate::simulate::plan::added_scales::{AddedScale, Pilots};
use crate::simulate::plan::failover::Failover;
use crate::simulate::plan::nemesis::Nemesis;
use crate::simulate::plan::pace::Pace;
use crate::simulate::plan::sampled::SampledRun;
use crate::simulate::plan::table::TAIL;
use crate::simulate::{Plan, PlanStrategy, RunId};
use crate::system::untyped::AnyScenario;

/// A kind of run.
pub(in crate::simulate) struct Kind {
    pub(in crate::simulate) name: &'static str,
    pub(in crate::simulate) applies: fn(&AnyScenario, &PlanStrategy) -> bool,
    pub(super) turns: Turns,
    pub(super) sample: Sample,
}

/// A reason for time scales that the delays of the timers do not show. Programs and written plans
/// have none.
pub(in crate::simulate) struct ScaleRow {
    pub(in crate::simulate) name: &'static str,
    pub(in crate::simulate) applies: fn(&AnyScenario, &PlanStrategy) -> bool,
    /// Its timed runs, unless `choose` makes them rarer for their cost.
    pub(super) turns: Every,
    /// The seeds of a default check that have these runs.
    pub(super) seeds: Every,
    /// Returns the scales that the pilot runs call for, if any. It is passed `turns`.
    pub(super) choose: fn(&Pilots<'_>, Every) -> Vec<AddedScale>,
}

/// The numbers `first`, `first + period`, and so on.
#[derive(Clone, Copy)]
pub(super) struct Every {
    pub(super) period: u64,
    first: u64,
}

pub(super) const fn every(period: u64, first: u64) -> Every {
    assert!(first < period);
    Every { period, first }
}

impl Every {
    pub(super) const ONE: Every = every(1, 0);

    pub(super) fn includes(self, number: u64) -> bool {
        number % self.period == self.first
    }

    pub(super) fn with_period(self, period: u64) -> Every {
        every(period, self.first)
    }
}

/// The runs that a kind takes.
#[derive(Clone, Copy)]
pub(super) enum Turns {
    Timed(Every),
    /// The paced runs after these timed runs.
    Paced(Every),
    /// The paced runs, except those after one timed run in each [`RuntimeProfile::dense_period`]. Only
    /// faults every few steps interrupt a start or a recovery again and again.
    SparsePaced,
    /// The run after the [`RuntimeProfile::paced_runs`]. A campaign adds it to these timed runs.
    ExtraPaced(Every),
    /// This share of the tail runs.
    Tail(Every),
    /// Every run that no earlier row has taken.
    Rest,
}

impl Turns {
    pub(super) fn include(self, run: RunId, profile: &RuntimeProfile) -> bool {
        match (self, run) {
            (Turns::Timed(turns), RunId::Timed(timed))
            | (Turns::Paced(turns), RunId::Paced(timed, _)) => turns.includes(timed),
            (Turns::SparsePaced, RunId::Paced(timed, _)) => {
                !every(profile.dense_period, profile.dense_period - 1).includes(timed)
            }
            (Turns::ExtraPaced(_), RunId::Paced(_, index)) => profile.paced_runs == Some(index),
            // The timed runs that tail runs follow all have the same remainder.
            (Turns::Tail(turns), RunId::Tail(timed, index)) => {
                turns.includes(timed / TAIL.period + index)
            }
            (Turns::Rest, _) => true,
            (_, _) => false,
        }
    }
}

/// The function that samples the plan of a kind.
#[derive(Clone, Copy)]
pub(super) enum Sample {
    /// It returns the whole plan.
    Planned(fn(SampledRun<'_>, &mut ChaCha8Rng) -> Plan),
    /// It returns a plan without faults, and the source that adds them during the run.
    Paced(fn(SampledRun<'_>) -> (Plan, PacedFaults<'_>)),
}

/// The source of a paced run's faults.
pub(in crate::simulate) enum PacedFaults<'a> {
    AfterSteps(Box<Pace<'a>>),
    Nemesis(Box<Nemesis<'a>>),
    Failover(Box<Failover<'a>>),
}
