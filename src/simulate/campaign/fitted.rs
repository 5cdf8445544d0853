//! Reports how well the runs of a campaign have fitted the timers of a model.

use crate::protocol::Span;
use crate::scenario::facts::Note;
use crate::simulate::counts::Counts;
use crate::simulate::run::clock_ticks::CHECKED_TICKS;
use crate::system::untyped::{AnyScenario, TimerUse};
use crate::util::words::pluralize;

#[derive(Clone, Debug, Default)]
pub(crate) struct Fitted {
    /// The longest fault phase that has occurred, if the runs have recorded it.
    pub(crate) fault_phase: Option<Span>,
    /// Whether a run has got more time for its progress goal.
    pub(crate) is_extended: bool,
    /// The longest time that a run has needed for its progress goal.
    slowest_recovery: Option<Span>,
    /// Whether the delays of the timers have changed the length of any run.
    pub(super) is_scaled: bool,
    /// Whether the faults of a run of full length had to stop early.
    is_shortened: bool,
    /// The number of runs whose faults have stopped early for the budget of a check.
    spent_allowances: u64,
    has_skipped_ticks: bool,
    pub(crate) timers: TimerUse,
}

impl Fitted {
    pub(super) fn new(scenario: &AnyScenario, counts: &Counts, timers: TimerUse) -> Fitted {
        let longest = |micros| (micros > 0).then_some(Span::micros(micros));
        Fitted {
            fault_phase: longest(counts.longest_fault_phase_micros),
            // Programs get extra time for their backoff, which has a note of its own.
            is_extended: counts.longest_recovery_micros > 0
                && !scenario.runtime_kind().is_programs(),
            slowest_recovery: longest(counts.slowest_progress_micros),
            is_scaled: false,
            is_shortened: counts.shortened_fault_phases > 0,
            spent_allowances: counts.spent_allowances,
            has_skipped_ticks: counts.skipped_ticks > 0,
            timers,
        }
    }

    /// Adds another campaign of the same scenario.
    pub(crate) fn merge(&mut self, other: &Fitted) {
        self.fault_phase = self.fault_phase.max(other.fault_phase);
        self.is_extended |= other.is_extended;
        self.slowest_recovery = self.slowest_recovery.max(other.slowest_recovery);
        self.is_scaled |= other.is_scaled;
        self.is_shortened |= other.is_shortened;
        self.spent_allowances += other.spent_allowances;
        self.has_skipped_ticks |= other.has_skipped_ticks;
        self.timers.merge(&other.timers);
    }

    /// Returns the notes on a result without a violation.
    pub(crate) fn notes(&self, scenario: &AnyScenario) -> Vec<Note> {
        let faults = self
            .fault_phase
            .filter(|time| self.is_scaled || *time > scenario.simulation.max_fault_phase());
        let cause = match scenario.runtime_kind().is_service() {
            true => "some simulated runs have idle gaps",
            false => "simulated runs are fitted to the timers",
        };
        let fitted = faults.map(|time| {
            Note::Detail(format!("{cause}: the longest fault phase was {}", in_words(time)))
        });
        let slowest =
            self.slowest_recovery.zip(scenario.simulation.progress.as_ref()).map(|(time, goal)| {
                let time = in_words(Span::millis(time.as_micros().div_ceil(1_000)));
                let deadline = match goal.deadline {
                    Some(deadline) => format!("a deadline of {deadline}"),
                    None => "no deadline (Goal::within)".to_string(),
                };
                Note::Detail(format!(
                    "the slowest recovery took {time}; `{}` has {deadline}",
                    goal.name
                ))
            });
        let runs = self.spent_allowances;
        let shortened = (runs > 0).then_some(Note::ShortenedRuns { runs });
        fitted.into_iter().chain(slowest).chain(shortened).chain(self.untested(scenario)).collect()
    }

    /// Returns those notes that say what the runs have not reached.
    pub(super) fn untested(&self, scenario: &AnyScenario) -> Vec<Note> {
        let requested = scenario.simulation.max_fault_phase();
        let longest = self.fault_phase.filter(|time| self.is_shortened && *time < requested);
        let shortened = longest.map(|longest| {
            let limit = if scenario.has_constraint() { "the step limit and the state constraint" } else { "the step limit" };
            Note::Other(format!(
                "the longest fault phase was {longest} instead of {requested}, to stay within {limit}"
            ))
        });
        let unfired = Some(self.timers.unfired()).filter(|kinds| !kinds.is_empty());
        let note = if scenario.runtime_kind().is_service() {
            Note::UnendedSleeps
        } else {
            Note::UnfiredTimers
        };
        [shortened, self.skipped_ticks(), unfired.map(note)].into_iter().flatten().collect()
    }

    fn skipped_ticks(&self) -> Option<Note> {
        self.has_skipped_ticks.then(|| {
            Note::Other(format!(
                "some clock ticks were skipped: between two events, a simulated run checks the first \
                 {CHECKED_TICKS} ticks of each clock, and the state after the last; a longer \
                 `Clocks::tick` avoids that"
            ))
        })
    }
}

/// Formats a long time in days or hours, rounded up.
fn in_words(time: Span) -> String {
    match time.as_micros().div_ceil(3_600_000_000) {
        ..=2 => time.to_string(),
        hours @ ..=72 => pluralize(hours, "hour"),
        hours => pluralize(hours.div_ceil(24), "day"),
    }
}
