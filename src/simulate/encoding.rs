//! Fits newer facts into released types, which are exhaustive and so cannot grow. No other file
//! knows these encodings:
//!
//! - A [`ProgramFault`] is a slow link from a node to itself, which is otherwise invalid.
//! - [`Counts`], [`Unaccepted`] requests, timers that never fired, the [`Revision`] and the numbers of
//!   paced and tail runs are reserved entries among the marks of an [`Outcome`] or a [`CampaignState`].
//!   Saved campaigns have their names.

use std::num::NonZeroU8;

use crate::protocol::NodeId;
use crate::scenario::facts::TailRuns;
use crate::scenario::text::intern;
use crate::simulate::campaign::sampler::PacedRuns;
use crate::simulate::campaign::totals::CampaignState;
use crate::simulate::counts::{Count, Counter, Counts};
use crate::simulate::revision::Revision;
use crate::simulate::{Fault, Outcome, ProgramFault};
use crate::system::Unaccepted;
use crate::system::untyped::{TimerStage, TimerUse};

const HOLD: u8 = b'h';
const STALL: u8 = b's';

impl From<ProgramFault> for Fault {
    fn from(fault: ProgramFault) -> Fault {
        let (node, tag, argument) = match fault {
            ProgramFault::Hold { from, to } => (from, HOLD, to.0),
            ProgramFault::Stall { node, call } => (node, STALL, call.get()),
        };
        Fault::SlowLink { from: node, to: node, times: u32::from_be_bytes([tag, 0, 0, argument]) }
    }
}

impl Fault {
    /// Returns the hold or stall that this value stands for, if any. Call it before you match on a
    /// fault in the plan of a program.
    pub fn program_fault(&self) -> Option<ProgramFault> {
        let Fault::SlowLink { from, to, times } = *self else { return None };
        match times.to_be_bytes() {
            _ if from != to => None,
            [HOLD, 0, 0, to] => Some(ProgramFault::Hold { from, to: NodeId(to) }),
            [STALL, 0, 0, call] => {
                Some(ProgramFault::Stall { node: from, call: NonZeroU8::new(call)? })
            }
            _ => None,
        }
    }
}

const REVISION: &str = "(revision)";
const PACED_RUNS: &str = "(paced runs)";
const TAIL_RUNS: &str = "(tail runs)";
/// Followed by the number of a client.
const UNACCEPTED: &str = "(unaccepted requests) c";
/// Followed by a kind of timer.
const UNFIRED: &str = "(unfired timer) ";

impl Counter {
    /// Returns every counter. Those that have a name get `name`.
    fn all(name: &'static str) -> [Counter; 19] {
        use Counter::*;
        [
            Holds,
            Stalls,
            FullRuns,
            ShortenedRuns,
            CutOffFailovers,
            ShortenedFaultPhases,
            SpentAllowances,
            SkippedTicks,
            ExcusedRuns,
            ExcusedRounds,
            ChangingStalls,
            LongestFaultPhase,
            LongestOutage,
            LongestPartition,
            LongestRecovery,
            SlowestProgress,
            Declared(name),
            Reached(name),
            Known(name),
        ]
    }

    fn to_mark(self) -> String {
        match self {
            Counter::Holds => "(holds)".into(),
            Counter::Stalls => "(stalls)".into(),
            Counter::FullRuns => "(full runs)".into(),
            Counter::ShortenedRuns => "(shortened runs)".into(),
            Counter::CutOffFailovers => "(cut-off failover runs)".into(),
            Counter::ShortenedFaultPhases => "(shortened fault phases)".into(),
            Counter::SpentAllowances => "(spent allowances)".into(),
            Counter::SkippedTicks => "(skipped ticks)".into(),
            Counter::ExcusedRuns => "(excused runs)".into(),
            Counter::ExcusedRounds => "(excused rounds)".into(),
            Counter::ChangingStalls => "(changing stalls)".into(),
            Counter::LongestFaultPhase => "(longest fault phase)".into(),
            Counter::LongestOutage => "(longest outage)".into(),
            Counter::LongestPartition => "(longest partition)".into(),
            Counter::LongestRecovery => "(longest recovery)".into(),
            Counter::SlowestProgress => "(slowest progress)".into(),
            Counter::Declared(name) => format!("(declared goal) {name}"),
            Counter::Reached(name) => format!("(reached goal) {name}"),
            Counter::Known(name) => format!("(known) {name}"),
        }
    }

    fn from_mark(mark: &str) -> Option<Counter> {
        let name = mark.split_once(") ").map_or("", |(_, name)| intern(name));
        Counter::all(name).into_iter().find(|counter| counter.to_mark() == mark)
    }
}

impl Outcome {
    pub(super) fn with_counts(mut self, counts: &Counts) -> Outcome {
        for (counter, count) in &counts.0 {
            self.marks.insert(intern(&counter.to_mark()), count.total);
        }
        self
    }
}

impl CampaignState {
    /// Returns the paced runs so far, or `None` if the campaign makes none.
    pub fn paced(&self) -> Option<PacedRuns> {
        self.marks.get(PACED_RUNS).map(|&(runs, steps)| PacedRuns { runs, steps })
    }

    pub(super) fn add_paced(&mut self, paced: PacedRuns) {
        let (runs, steps) = self.marks.entry(PACED_RUNS.to_string()).or_default();
        *runs += paced.runs;
        *steps += paced.steps;
    }

    /// Returns the tail runs so far, or `None` if the campaign adds none.
    pub fn tail(&self) -> Option<TailRuns> {
        self.marks.get(TAIL_RUNS).map(|&(runs, steps)| TailRuns { runs, steps })
    }

    pub(super) fn add_tail(&mut self, tail: TailRuns) {
        let (runs, steps) = self.marks.entry(TAIL_RUNS.to_string()).or_default();
        *runs += tail.runs;
        *steps += tail.steps;
    }

    /// Returns the revision of its runs.
    pub(super) fn revision(&self) -> Revision {
        match self.marks.get(REVISION) {
            _ if self.runs == 0 => Revision::CURRENT,
            Some(&(_, number)) => Revision(number),
            // The releases without added scales did not record fault phases either.
            None if self.marks.contains_key(&Counter::LongestFaultPhase.to_mark()) => {
                Revision::VARIED
            }
            None => Revision::FIRST,
        }
    }

    pub(super) fn with_revision(mut self, Revision(number): Revision) -> CampaignState {
        self.marks.insert(REVISION.to_string(), (0, number));
        self
    }

    pub(super) fn take_revision(&mut self) -> Revision {
        let revision = self.revision();
        self.marks.remove(REVISION);
        revision
    }

    pub(super) fn take_added_runs(&mut self) -> (PacedRuns, TailRuns) {
        let runs = (self.paced().unwrap_or_default(), self.tail().unwrap_or_default());
        self.marks.remove(PACED_RUNS);
        self.marks.remove(TAIL_RUNS);
        runs
    }

    pub(super) fn with_counts(mut self, counts: &Counts) -> CampaignState {
        for (counter, count) in &counts.0 {
            self.marks.insert(counter.to_mark(), (count.rounds, count.total));
        }
        self
    }

    pub(super) fn with_unaccepted(mut self, unaccepted: &Unaccepted) -> CampaignState {
        for (client, &count) in (0..).zip(&unaccepted.0).filter(|(_, count)| **count > 0) {
            self.marks.insert(format!("{UNACCEPTED}{client}"), (0, count as u64));
        }
        self
    }

    pub(super) fn take_unaccepted(&mut self) -> Unaccepted {
        let take = |client| self.marks.remove(&format!("{UNACCEPTED}{client}")).unwrap_or_default();
        Unaccepted((0..=u8::MAX).map(take).map(|(_, count)| count as usize).collect())
    }

    pub(super) fn with_timers(mut self, timers: &TimerUse) -> CampaignState {
        self.marks.extend(timers.unfired().iter().map(|kind| (format!("{UNFIRED}{kind}"), (0, 0))));
        self
    }

    pub(super) fn take_timers(&mut self) -> TimerUse {
        let mut timers = TimerUse::default();
        self.marks.retain(|mark, _| {
            let kind = mark.strip_prefix(UNFIRED);
            timers.0.extend(kind.map(|kind| (intern(kind), TimerStage::Set)));
            kind.is_none()
        });
        timers
    }

    pub(super) fn take_counts(&mut self) -> Counts {
        let mut counts = Counts::default();
        self.marks.retain(|mark, &mut (rounds, total)| {
            let Some(counter) = Counter::from_mark(mark) else { return true };
            counts.0.insert(counter, Count { rounds, total });
            false
        });
        counts
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::protocol::Span;
    use crate::simulate::TimedFault;

    #[test]
    fn counts_survive_a_saved_campaign_and_leave_its_marks_alone() {
        let (mut round, mut counts) = (Counts::default(), Counts::default());
        Counter::all("a (b) c").into_iter().for_each(|counter| round.add(counter, 3));
        counts.add_round(&round);
        counts.add_round(&round);
        let marks = [("(holds) a lock".to_string(), (1, 2))].into();
        let plain = CampaignState { marks, ..CampaignState::default() };
        let mut saved = plain.clone().with_counts(&counts);
        assert_eq!(saved.marks["(known) a (b) c"], (2, 6));
        assert_eq!(saved.marks["(longest outage)"], (2, 3));
        assert_eq!((saved.take_counts(), saved), (counts, plain));
    }

    #[test]
    fn a_file_can_name_a_hold_but_not_its_encoding() {
        let fault = Fault::from(ProgramFault::Hold { from: NodeId(0), to: NodeId(1) });
        let timed = TimedFault { at: Span::ZERO, lasts: Span::seconds(1), fault };
        let mut json = serde_json::json!(timed);
        assert_eq!(serde_json::from_str::<TimedFault>(&json.to_string()).unwrap(), timed);
        json["fault"] = serde_json::json!(timed.fault);
        let error = serde_json::from_str::<TimedFault>(&json.to_string()).unwrap_err();
        assert!(error.to_string().contains("two different nodes"), "{error}");
    }
}
