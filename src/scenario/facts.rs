//! What qualifies a verdict, as typed values. The text fields of reports are derived from these.
#![allow(missing_docs, reason = "each variant describes its fields")]

use std::fmt;

use serde::Serialize;

use crate::protocol::Span;
use crate::scenario::Violation;
use crate::scenario::bounds::Assumption;
use crate::scenario::missed::Missed;
use crate::scenario::rows::{PropertyStatus, Row};
use crate::scenario::summary::Summary;
use crate::scenario::unreplayable::UnreplayableRun;
use crate::scenario::verdict::Omission;
use crate::util::words::pluralize;

pub use crate::scenario::outline::FurthestRun;
pub use crate::scenario::undecided::UndecidedRun;

/// The bounds, notes and omissions of one check. Match on these rather than on a report's text.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
#[non_exhaustive]
pub struct Facts {
    /// What each engine has shown of each property.
    pub rows: Vec<Row>,
    /// What the scenario declares, and has never occurred.
    pub missed: Vec<Missed>,
    /// The bounds and assumptions.
    pub bounds: Vec<Assumption>,
    /// The bounds that actually excluded a step.
    pub bounds_hit: Vec<Assumption>,
    /// What was shown of each `recovers` and `converges` invariant that holds, by name.
    pub recovery: Vec<(&'static str, RecoveryBound)>,
    /// What may not have been tested.
    pub notes: Vec<Note>,
    /// The notes that the verdict itself states, as part of what it covered.
    pub caveats: Vec<Note>,
    /// The requested work that was not done.
    pub omitted: Vec<Omission>,
    /// The runs that left a liveness property undecided.
    pub undecided_runs: Vec<UndecidedRun>,
    /// Why a search ended early. If it was interrupted within a batch, only `omitted` says why.
    pub stop: Option<StopReason>,
    /// Advice on how to make the state space of that search smaller.
    pub growth_hint: Option<String>,
    /// What became of the reductions of a search, if they were requested.
    pub reduction: Option<Reduction>,
    /// The counts of a simulation, if its nodes are programs.
    pub programs: Option<ProgramCounts>,
    /// The tail runs that a simulation added.
    pub tail: TailRuns,
    /// Whether a simulation has a progress goal without a [deadline](crate::simulate#deadlines).
    pub waits_for_slow_runs: bool,
    /// How far [`Scenario::check`](crate::Scenario::check) got with each property, if it found no
    /// violation.
    pub properties: Vec<(&'static str, PropertyStatus)>,
    /// The bounds of the search that the counterexample of `check` exceeds. A simulation found it.
    pub exceeded_bounds: Vec<Assumption>,
    /// The calls to add to a copy of a scenario whose search did not end in `check`. A search with
    /// them did end. If the advice among the notes says so, that was a search of safety alone.
    pub suggested_bounds: Vec<String>,
    /// Each set of narrower bounds that `check` chose, and within which a search ended without a
    /// violation. The scenario's own bounds apply too.
    pub proved_bounds: Vec<Vec<Assumption>>,
    /// A run that has failed, but that no replay repeats.
    pub unreplayable_run: Option<UnreplayableRun>,
    /// The run that has followed most of the outline, if a search has found no violation.
    pub furthest_run: Option<FurthestRun>,
    /// The first occurrence in a search of each violation that the check has set aside.
    pub(crate) known: Vec<Violation>,
    /// Whether a search has taken 0 for a result of `Outbox::sample`.
    pub(crate) has_samples: bool,
    /// How far a search has come, in words. The verdict adds its caveats to that.
    pub(crate) extent: String,
    /// The number of states that a search has found, and not expanded. It is `None` if that is unknown,
    /// or if the search has ended at a violation.
    pub(crate) queue: Option<usize>,
    /// Whether a search has seen a message that could be lost.
    pub(crate) could_drop: bool,
    /// `growth_hint` in terms of the library.
    pub(crate) growth_advice: Option<String>,
    /// The omissions of recovery that a limit or the observer has caused, and not an undecided run.
    pub(crate) stopped_recovery: Vec<Omission>,
    /// The omissions that say only that a temporal property or a specification's fairness is undecided.
    pub(crate) undecided_liveness: Vec<Omission>,
    /// The invariants that a search has left open, because their failure needs timers out of order.
    pub(crate) needs_order: Vec<&'static str>,
    pub(crate) summary: Summary,
}

/// The [tail runs](crate::simulate::Sampler) that a simulation added to the requested runs. Its
/// [`Tally`](crate::simulate::Tally) does not include them.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, serde::Serialize, serde::Deserialize)]
#[non_exhaustive]
pub struct TailRuns {
    /// The number of tail runs.
    pub runs: u64,
    /// The number of their steps.
    pub steps: u64,
}

/// The greatest error that a plan gives a clock, if the bound on clock skew does not allow it. Errors
/// are relative to true time, and positive if the clock is ahead.
#[derive(Clone, PartialEq, Eq, Debug, Serialize)]
#[non_exhaustive]
pub struct ClampedClock {
    /// The name of the node.
    pub node: String,
    /// The sum of the plan's offset, drift and faults, in microseconds.
    pub requested_micros: i64,
    /// The error at which the clock's readings were capped, in microseconds.
    pub injected_micros: i64,
    /// The scenario's bound on skew, in ticks.
    pub skew: u64,
    /// A bound that allows the errors of all clocks in the plan's fault phase.
    pub needed_skew: u64,
}

impl ClampedClock {
    /// Says how to change the scenario, so that the whole error is injected.
    pub fn advice(&self) -> String {
        format!("to lift that assumption, raise Clocks::apart to {}", self.needed_skew)
    }
}

impl fmt::Display for ClampedClock {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let [requested, injected] =
            [self.requested_micros, self.injected_micros].map(|it| Span::micros(it.unsigned_abs()));
        write!(
            f,
            "the plan puts the clock of {} {requested} {}, but only {injected} was injected, because \
             clocks are assumed to stay at most {} apart",
            self.node,
            if self.requested_micros > 0 { "ahead" } else { "behind" },
            pluralize(self.skew, "tick")
        )
    }
}

/// What a simulation of programs counts besides its [`Tally`](crate::simulate::Tally).
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, serde::Serialize)]
#[non_exhaustive]
pub struct ProgramCounts {
    /// The holds that have delayed data.
    pub holds: u64,
    /// The threads that have stalled.
    pub stalls: u64,
    /// The runs that showed progress, and passed any final check, after their full time to settle.
    pub full_runs: u64,
    /// The runs that ended as soon as operations succeeded again, without time to settle.
    pub shortened_runs: u64,
    /// The duration of the longest crash or pause of a server, in microseconds.
    pub longest_outage_micros: u64,
    /// The duration of the longest partition, in microseconds.
    pub longest_partition_micros: u64,
}

impl Facts {
    /// Returns whether a search has expanded every state, so that it knows all that it has missed.
    pub(crate) fn is_exhaustive(&self) -> bool {
        self.queue == Some(0)
    }

    /// Returns whether the counts and traces are those of a reduced search.
    pub fn is_reduced(&self) -> bool {
        matches!(self.reduction, Some(Reduction::Applied { .. }))
    }
}

/// Whether a search was [reduced](crate::explore#reduced-search). `{:#}` also names the rules.
#[derive(Clone, PartialEq, Eq, Debug, Serialize)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum Reduction {
    /// It was. `without_lazy` names what ruled out lazy steps, and `as_set_links` is whether set
    /// links stood in for unordered ones. `gave_up_lazy` is whether lazy steps did not pay at a node.
    #[non_exhaustive]
    Applied {
        without_lazy: Option<String>,
        as_set_links: bool,
        #[serde(skip_serializing_if = "std::ops::Not::not")]
        gave_up_lazy: bool,
    },
    /// The full search ran, for this reason.
    NotApplied(String),
}

impl fmt::Display for Reduction {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::NotApplied(reason) => write!(f, "not reduced, because {reason}"),
            Self::Applied { .. } if !f.alternate() => {
                f.write_str("counts are of the reduced search")
            }
            Self::Applied { without_lazy, as_set_links, gave_up_lazy } => {
                let links = if *as_set_links { ", on set links" } else { "" };
                match without_lazy {
                    None if *gave_up_lazy => {
                        write!(f, "eager replies, and lazy steps as long as they paid{links}")
                    }
                    None => write!(f, "eager replies and lazy steps{links}"),
                    Some(reader) => write!(
                        f,
                        "eager replies{links}; no lazy steps, because {reader} reads several nodes"
                    ),
                }
            }
        }
    }
}

/// Why a search ended before it had expanded every state.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum StopReason {
    /// It reached this limit on states.
    StateLimit(usize),
    /// It reached this limit on memory, in bytes.
    MemoryLimit(usize),
    /// It ran out of state numbers.
    TooManyStates,
    /// The reason given by the observer or by another process, or an error message.
    Other(String),
    /// It discarded a message that was not obsolete.
    UnsoundReduction,
}

impl fmt::Display for StopReason {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::StateLimit(max) => {
                write!(f, "state limit reached: {} allowed", pluralize(*max, "state"))
            }
            Self::MemoryLimit(max) => {
                write!(f, "out of memory: the search may take {} MiB", max >> 20)
            }
            Self::TooManyStates => f.write_str("too many states for 32-bit state numbers"),
            Self::UnsoundReduction => f.write_str("Protocol::ignores is wrong"),
            Self::Other(reason) => f.write_str(reason),
        }
    }
}

/// How soon a system recovers after faults stop. `{:#}` gives the long form of the command line.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum RecoveryBound {
    /// Every schedule takes at most `max` timeouts. `loss` is `None` for a transition system.
    Timeouts { max: u32, loss: Option<InFlightLoss> },
    /// One timed run from each state takes at most `max`. It loses the messages in flight if `loss`
    /// is set, and otherwise starts only where there are none.
    Time { max: Span, loss: bool },
    /// On every schedule that the delays of timers allow, the predicate eventually stays true.
    #[non_exhaustive]
    Stable { loss: InFlightLoss },
}

/// Which messages in flight may be lost when faults stop.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum InFlightLoss {
    /// All are delivered.
    Never,
    /// As many as the budget of drops allows.
    WithinBudget,
    /// All at once.
    All,
}

impl fmt::Display for RecoveryBound {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let long = f.alternate();
        let describe = |loss| match loss {
            InFlightLoss::Never => ", with the messages in flight delivered",
            InFlightLoss::WithinBudget => {
                ", with the messages in flight delivered or lost within the budget of drops"
            }
            InFlightLoss::All if long => ", even if all messages in flight are lost",
            InFlightLoss::All => ", with the messages in flight delivered or all lost",
        };
        match *self {
            Self::Stable { loss } => write!(f, "stabilizes{}", describe(loss)),
            Self::Timeouts { max, loss } => {
                let within = if long { "holds within" } else { "within at most" };
                let cases = loss.map_or("", describe);
                write!(f, "{within} {}{cases}", pluralize(max, "timeout"))
            }
            Self::Time { max, loss } => {
                let messages = if loss {
                    ", with the messages in flight lost"
                } else {
                    " without messages in flight"
                };
                write!(f, "within {max} on one sampled run from each state{messages}")
            }
        }
    }
}

/// Something that a check may not have tested. `{:#}` gives the long form of the command line.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum Note {
    /// The scenario has no invariant.
    NoInvariant,
    /// The scenario has no goal.
    NoGoal,
    /// No delivery led to a quiescent state, where this invariant is checked.
    NeverQuiescent(&'static str),
    /// The fairness of this refinement was not checked.
    SafetyOnly(&'static str),
    /// This many states were compared by fingerprints, so one may have been missed.
    Fingerprints { states: usize, bits: u32 },
    /// A simulation did not repeat its runs to compare them.
    DeterminismUnchecked,
    /// Any other remark.
    Other(String),
    /// Liveness was not checked with a node that stays down, because the scenario has as many restarts
    /// as crashes, and [`may_stay_down`](crate::Scenario::may_stay_down) names no node.
    NodesRestart,
    /// The counterexample of this liveness property fails only if timers drift from their delays.
    DriftingTimers(&'static str),
    /// Simulated runs set timers of these kinds, but none fired. A kind is the name of a variant, or
    /// empty if the timer has none.
    UnfiredTimers(Vec<&'static str>),
    /// Simulated runs of an async service started these sleeps, timeouts or intervals, but none of
    /// them ended. Each is named by its kind and its line.
    UnendedSleeps(Vec<&'static str>),
    /// No simulated run of a check reached these goals.
    UnsampledGoals(Vec<&'static str>),
    /// The bound on clock skew has reduced what a written plan does to a clock.
    ClampedClock(ClampedClock),
    /// Some runs recover only after more timeouts than their [`RecoveryBound`].
    SlowerRecovery,
    /// What may make an unfinished check conclusive.
    Advice(String),
    /// A default check has fewer complete runs with every property than its minimum. Those that follow
    /// a timed run count only after the proof of a model.
    #[non_exhaustive]
    FewRuns { runs: u64, minimum: u64 },
    /// The scenario has these goals and invariants with its own settings, but not with the given
    /// parameters. `raise` is a parameter and its least value that restores them, if one was found.
    #[non_exhaustive]
    RuledOut {
        goals: Vec<&'static str>,
        invariants: Vec<&'static str>,
        raise: Option<(&'static str, u64)>,
    },
    /// The budget of a default check has ended the fault phase of this many simulated runs early.
    /// Recovery and progress were still checked.
    #[non_exhaustive]
    ShortenedRuns { runs: u64 },
    /// A search may have compared values by a key. Holds the reason of a
    /// [`StateKey`](crate::StateKey), or names the function of an [adapter](crate::adapters).
    StateKey(String),
    /// A large search has used [`StateStorage::WHOLE`](crate::StateStorage::WHOLE).
    WholeStates,
    /// A search has compared [`Keyed`](crate::adapters::Keyed) values by their `Debug` output.
    DebugKey,
    /// In a search, a sealed machine has read a clock that its adapter never advanced.
    StoppedClock,
    /// In a file of an earlier release, a sealed machine may have had the entropy and the clock of an earlier one.
    SharedEntropy,
    /// This many states of a Stateright model have the hash of another, so Stateright would merge them.
    #[non_exhaustive]
    EqualHashes { states: usize },
    /// This invariant holds if timers keep their declared delays, but a run in which they drift does
    /// not recover.
    ReliesOnDelays(&'static str),
    /// In the counterexample of this safety property, a `timer` of the `node` with this name fires
    /// although `overtaken` is due before it.
    #[non_exhaustive]
    TimersOutOfOrder { invariant: String, node: String, timer: String, overtaken: String },
    /// What a result takes for granted. A pass lists the `brief` form among its assumptions.
    #[non_exhaustive]
    Assumed { text: String, brief: String },
    /// A remark that reveals no gap in a check, so that reports print it only on request.
    Detail(String),
}

impl Note {
    /// Returns an assumption that is short enough for the line of assumptions.
    pub(crate) fn assumed(text: impl Into<String>) -> Note {
        let text = text.into();
        Note::Assumed { brief: text.clone(), text }
    }
}

impl fmt::Display for Note {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Note::NoInvariant => {
                f.write_str("there is no invariant: only goals and panics were checked")
            }
            Note::NoGoal => f.write_str(
                "there is no goal: a protocol that does nothing would pass, too (Scenario::goal)",
            ),
            Note::NeverQuiescent(name) => write!(
                f,
                "{name} is checked only in quiescent states, and no delivery led to a new one"
            ),
            Note::SafetyOnly(name) => write!(f, "`{name}`: safety only"),
            Note::Fingerprints { states, bits } => f.write_str(&odds(*states, *bits)),
            Note::DeterminismUnchecked => f.write_str("determinism is not checked"),
            Note::ClampedClock(clock) => write!(f, "{clock}; {}", clock.advice()),
            Note::SlowerRecovery => f.write_str(
                "runs beyond RecoveryConfig::overtaken recover too, but may take more timeouts",
            ),
            Note::NodesRestart => f.write_str("liveness assumes that every node restarts"),
            Note::DriftingTimers(name) => {
                write!(f, "this run violates `{name}` only if timers drift from their delays")
            }
            Note::TimersOutOfOrder { invariant, node, timer, overtaken } => write!(
                f,
                "this trace needs the timer `{timer}` of {node} to fire before \
                 `{overtaken}`, which is due earlier; `{invariant}` must hold under every order of timers"
            ),
            Note::ReliesOnDelays(name) => {
                write!(f, "`{name}` holds only if timers keep their delays")
            }
            Note::UnfiredTimers(kinds) => write!(
                f,
                "simulated runs set {}, which never fired; SimulationConfig::lasts makes them longer",
                name_timers(kinds)
            ),
            Note::UnendedSleeps(sleeps) => {
                write!(f, "in simulated runs, {} never fired", sleeps.join(" and "))
            }
            Note::UnsampledGoals(goals) => {
                write!(f, "no simulated run reached {}", quote_all(goals.iter().copied()))
            }
            Note::FewRuns { runs, minimum } => write!(
                f,
                "the simulation made only {runs} of its minimum of {}; paced and tail runs may not count",
                pluralize(minimum, "run")
            ),
            Note::RuledOut { goals, invariants, raise } => {
                write!(f, "these parameters rule out {}", name_properties(goals, invariants))?;
                raise.map_or(Ok(()), |(name, value)| write!(f, "; raise --{name} to {value}"))
            }
            Note::ShortenedRuns { runs } => write!(
                f,
                "the budget was too small to finish the fault phase of {}, so faults stopped early",
                pluralize(runs, "simulated run")
            ),
            Note::StateKey(reason) => {
                write!(f, "assuming that states with equal keys are equivalent ({reason})")
            }
            Note::DebugKey => f.write_str(
                "assuming that values with equal `Debug` output are equivalent (Keyed; \
                 Scenario::assert_keys tests that)",
            ),
            Note::StoppedClock => f.write_str(
                "a machine reads its clock, which never advanced in the search (Sealed::advance)",
            ),
            Note::SharedEntropy => f.write_str(
                "an earlier release saved this file, so a machine that a later handler creates, or a \
                 restart after the state has dropped all machines, gets the entropy and the clock of \
                 the node's first one; if the failure needs that, remove the file",
            ),
            Note::EqualHashes { states } => write!(
                f,
                "Stateright would merge {} with others, because their hashes are equal",
                pluralize(states, "state")
            ),
            Note::WholeStates => f.write_str(
                "to search in less memory, set Transitions::STORAGE to StateStorage::COMPACT",
            ),
            Note::Advice(text)
            | Note::Assumed { text, .. }
            | Note::Detail(text)
            | Note::Other(text) => f.write_str(text),
        }
    }
}

/// Names goals and invariants in a sentence.
fn name_properties(goals: &[&str], invariants: &[&str]) -> String {
    let mut lists = Vec::new();
    for (noun, names) in [("goal", goals), ("invariant", invariants)] {
        let quoted = quote_all(names.iter().copied());
        match names.len() {
            0 => {}
            1 => lists.push(format!("the {noun} {quoted}")),
            _ => lists.push(format!("the {noun}s {quoted}")),
        }
    }
    lists.join(" and ")
}

/// Names kinds of timer in a sentence.
pub(crate) fn name_timers(kinds: &[&str]) -> String {
    let names = kinds.iter().map(|kind| if kind.is_empty() { "_" } else { kind });
    match kinds {
        [""] => "a timer".to_string(),
        [_] => format!("the timer {}", quote_all(names)),
        _ => format!("the timers {}", quote_all(names)),
    }
}

pub(crate) fn quote_all<'a>(names: impl Iterator<Item = &'a str>) -> String {
    Vec::from_iter(names.map(|name| format!("`{name}`"))).join(", ")
}

/// Describes the risk of a missed state, which every verdict that uses fingerprints must state.
///
/// The search is exact until two states have the same fingerprint. With `k` states stored and
/// random fingerprints, the next new state collides with probability `k / 2^bits`. The probability
/// of any collision is therefore at most the sum of that for `k` from 1 to `states`. This is the
/// birthday bound for one more state: the one that would have been missed.
fn odds(states: usize, bits: u32) -> String {
    let pairs = states as f64 * (states as f64 + 1.0) / 2.0;
    let one_in = 2_f64.powi(bits as i32) / pairs;
    let intro =
        format!("states compared by {bits}-bit fingerprints: the odds that one was missed are");
    match one_in {
        none if none < 2.0 => {
            format!("{intro} high, because there are too many states for so few bits")
        }
        few if few < 10_000.0 => format!("{intro} at most 1 in {}", few.floor()),
        many => {
            // Two digits, rounded down.
            let exponent = many.log10().floor() as i32;
            let digits = (many / 10_f64.powi(exponent - 1)).floor() / 10.0;
            format!("{intro} at most 1 in {digits:.1}e{exponent}")
        }
    }
}

#[cfg(test)]
mod tests {
    use test_support::golden::pin_case;

    use super::*;

    #[test]
    fn collision_odds_are_rounded_down() {
        for (states, bits) in [
            (1_000_000_000, 64),
            (10_000_000, 64),
            (1_000_000_000, 128),
            (100, 16),
            (200, 8),
            (1, 64),
        ] {
            pin_case(&format!("{states} states, {bits} bits"), &odds(states, bits));
        }
    }
}
