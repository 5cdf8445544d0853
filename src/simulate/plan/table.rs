//! The table of runs: which kinds exist, when each applies and how often.
//!
//! A run takes the first row of [`KINDS`] that applies to its scenario and has its turn, and likewise
//! the first row of [`SCALES`].
//!
//! No one way to sample faults finds every bug, so a campaign mixes several. Taking turns leaves no
//! row out of a short campaign, and lets `--first-run` repeat any run.

use crate::simulate::plan::row::{Every, Kind, Sample, ScaleRow, Turns, every};
use crate::simulate::plan::{added_scales, idle, pace, splits, tail};
#[cfg(feature = "programs")]
use crate::simulate::plan::{failover, nemesis};

/// How runs get their plans.
pub(in crate::simulate) const KINDS: &[Kind] = &[
    // Real timeouts outlast ordinary faults.
    #[cfg(feature = "programs")]
    Kind {
        name: "failover",
        applies: failover::applies,
        turns: Turns::ExtraPaced(FAILOVER),
        sample: Sample::Paced(failover::sample),
    },
    // The steps of programs are costly, so their faults are aimed.
    #[cfg(feature = "programs")]
    Kind {
        name: "tactics",
        applies: nemesis::applies,
        turns: Turns::SparsePaced,
        sample: Sample::Paced(nemesis::sample),
    },
    // A deep bug needs several faults at the right moments, and few requests.
    Kind {
        name: "paced",
        applies: |_, strategy| strategy.plans.allow_pacing(),
        turns: Turns::Paced(Every::ONE),
        sample: Sample::Paced(pace::sample),
    },
    // A late message may matter only after a change of leader.
    Kind {
        name: "tail-partitions",
        applies: splits::applies,
        turns: Turns::Tail(every(4, 2)),
        sample: Sample::Planned(tail::sample_with_splits),
    },
    // A whole exchange can overtake one message.
    Kind {
        name: "tail",
        applies: |_, strategy| strategy.has_tail_runs(),
        turns: Turns::Tail(Every::ONE),
        sample: Sample::Planned(tail::sample),
    },
    // A token can expire without a timer, so clients wait for long in this row and the next two.
    Kind {
        name: "long-gaps",
        applies: idle::applies,
        turns: Turns::Timed(every(40, 7)),
        sample: Sample::Planned(|run, stream| idle::sample(run, stream, idle::LONG_GAP)),
    },
    Kind {
        name: "short-gaps",
        applies: idle::applies,
        turns: Turns::Timed(every(40, 17)),
        sample: Sample::Planned(|run, stream| idle::sample(run, stream, idle::SHORT_GAP)),
    },
    Kind {
        name: "medium-gaps",
        applies: idle::applies,
        turns: Turns::Timed(every(40, 27)),
        sample: Sample::Planned(|run, stream| idle::sample(run, stream, idle::MEDIUM_GAP)),
    },
    // An `interval` makes up for missed ticks, so all nodes are paused once.
    Kind {
        name: "long-pause",
        applies: idle::applies,
        turns: Turns::Timed(every(40, 37)),
        sample: Sample::Planned(idle::sample_with_pause),
    },
    // Independent faults rarely leave several leaders in a row with a minority.
    Kind {
        name: "partitions",
        applies: splits::applies,
        turns: Turns::Timed(every(4, 2)),
        sample: Sample::Planned(splits::sample),
    },
    // Some bugs need many requests or a long time.
    Kind {
        name: "timed",
        applies: |_, _| true,
        turns: Turns::Rest,
        sample: Sample::Planned(|run, stream| run.strategy().sample(stream)),
    },
];

/// How long runs last. No period is a multiple of 4, so that each scale has runs with shifting
/// partitions and runs without.
pub(in crate::simulate) const SCALES: &[ScaleRow] = &[
    // The pilot runs may have missed a timeout that is counted in ticks.
    ScaleRow {
        name: "many-ticks",
        applies: |scenario, _| scenario.fits_runs(),
        turns: every(26, 10),
        // These runs take up to half of the steps of a seed.
        seeds: every(8, 0),
        choose: added_scales::for_many_ticks,
    },
    // Fitting the runs to the timers must not hide a bug.
    ScaleRow {
        name: "default-length",
        applies: |scenario, _| scenario.fits_runs(),
        turns: every(10, 6),
        seeds: Every::ONE,
        choose: added_scales::for_default_length,
    },
    // A fault must outlast a timeout that is counted in ticks.
    ScaleRow {
        name: "counted-timeout",
        applies: |scenario, _| scenario.fits_runs(),
        turns: every(3, 1),
        seeds: Every::ONE,
        choose: added_scales::for_counted_timeouts,
    },
    // Other runs end after a limited number of requests, before a long fault phase is over.
    ScaleRow {
        name: "given-length",
        applies: added_scales::has_long_phase,
        turns: every(10, 0),
        seeds: Every::ONE,
        choose: added_scales::for_given_length,
    },
    // Idle gaps need hours.
    ScaleRow {
        name: "idle",
        applies: idle::applies,
        // The turns of the four kinds with idle gaps.
        turns: every(10, 7),
        seeds: Every::ONE,
        choose: added_scales::for_idle_gaps,
    },
];

/// The name for the scales of all other runs, which follow from the delays of the timers.
pub(super) const TIMER_SCALE: &str = "timers";

/// The timed runs that a failover run follows.
pub(super) const FAILOVER: Every = every(2, 0);
/// The timed runs that tail runs follow. They are few, because one may cost as much as a timed run.
pub(super) const TAIL: Every = every(8, 7);
/// The timed runs that tail runs follow early in a campaign, to reach a minimum of steps.
pub(super) const TAIL_TOP_UP: Every = every(4, 3);

#[cfg(test)]
mod tests {
    use super::*;
    use crate::explain::toy::scenario;
    use crate::simulate::RunId;

    #[test]
    fn every_kind_has_a_turn_even_if_all_apply() {
        let mut profile = scenario(1).profile();
        profile.paced_runs = Some(6);
        let round =
            |n| [RunId::Timed(n), RunId::Paced(n, 0), RunId::Paced(n, 6), RunId::Tail(n, 0)];
        let first_row = |run| KINDS.iter().position(|kind| kind.turns.include(run, &profile));
        let taken = Vec::from_iter((0..100).flat_map(round).map(first_row));
        for (row, kind) in KINDS.iter().enumerate() {
            assert!(taken.contains(&Some(row)), "earlier rows hide `{}`", kind.name);
        }
    }
}
