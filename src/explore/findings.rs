//! What all searches share: their findings and counters, and the way from a scenario to a result.

use std::collections::{BTreeMap, BTreeSet};

use crate::explore::conclusion::conclude;
use crate::explore::coverage::Coverage;
use crate::explore::known::KnownFilter;
use crate::explore::liveness::LivenessFindings;
use crate::explore::pending::Pending;
use crate::explore::recovery::check_recovery;
use crate::explore::{Exploration, Limits, SearchStats};
use crate::observer::{Observer, Progress};
use crate::protocol::ClientId;
use crate::protocol::adapters::usage::AdapterUse;
use crate::recovery::interned::InternedParts;
use crate::recovery::{OriginVisitor, Recovery};
use crate::scenario::facts::{Note, Reduction, StopReason};
use crate::scenario::{Bound, InvalidScenario, Violation};
use crate::system::starts::check_start_count;
use crate::system::untyped::{AnyScenario, AnyStep};
use crate::system::{Observations, SearchState, replay};
use crate::util::errors::Stopped;

/// A breadth-first search of one scenario.
pub(super) trait Search<'a>: Sized {
    /// Why it has no result: a [`Fallback`](super::error::Fallback), unless it suits every scenario.
    type Error: From<InvalidScenario>;

    /// Whether initial states cost it so much more than others that they have their own limit.
    const LIMITS_STARTS: bool = true;

    /// Creates a search that begins in the state after `path`.
    ///
    /// # Errors
    /// Returns the reason why another search must be used.
    fn begin(
        scenario: &'a AnyScenario,
        limits: &'a Limits,
        path: &[AnyStep],
    ) -> Result<Self, Self::Error>;
    /// Searches to the end.
    ///
    /// # Errors
    /// Returns the reason why another search must be used.
    fn run(&mut self, observer: &mut dyn Observer) -> Result<SearchEnd, Self::Error>;
    /// Returns the steps from the start of the search to a state.
    fn trace_to(&self, state: usize) -> Vec<AnyStep>;
    /// Returns the number of states.
    fn states(&self) -> usize;
    /// Returns the approximate memory in bytes.
    fn bytes(&self) -> usize;
    /// Visits each state in which no handler has panicked, in the order of discovery.
    ///
    /// # Errors
    /// Fails if the states are no longer available, or if `visit` fails.
    fn for_each_world(&self, visit: &mut OriginVisitor<'_>) -> Result<(), Stopped>;
    /// Proves that the result of a recovery search also holds for the states that symmetry
    /// reduction left out.
    ///
    /// # Errors
    /// Returns the reason why the proof failed.
    fn prove_recovery_symmetric(&self, _: &mut Recovery<'_>) -> Result<(), Self::Error> {
        Ok(())
    }
    /// Returns the messages that it discarded as obsolete, by their numbers in a recovery search.
    fn discarded(&self, _: &mut InternedParts<'_>) -> Vec<u32> {
        Vec::new()
    }
    /// Returns the clients for which `client` stands in a stored state, including itself.
    fn images_of(&self, client: ClientId) -> Vec<ClientId> {
        vec![client]
    }
    /// Returns what no path to a stored state has, after `prefix`.
    fn pending(&self, _prefix: &[AnyStep]) -> Pending {
        Pending::default()
    }
    /// Ends the search, and returns its findings and statistics. The findings include coverage if
    /// it is wanted and available.
    fn finish(self, wants_coverage: bool) -> (Findings<AnyStep>, SearchStats);
}

/// The predecessor of a state, in a search that stores states by value.
#[derive(Clone, Copy, Debug)]
pub(super) struct Parent {
    /// The number of the predecessor.
    pub(super) state: u32,
    /// The index of the state among the predecessor's successors.
    pub(super) successor: u32,
}

impl Parent {
    /// The parent of an initial state.
    pub(super) const NONE: Parent = Parent { state: u32::MAX, successor: 0 };

    /// Returns the initial state from which `state` was reached, and the steps from there.
    pub(super) fn path(parents: &[Parent], state: usize) -> (usize, Vec<Parent>) {
        let mut current = state;
        let mut path = Vec::new();
        while parents[current].state != Parent::NONE.state {
            path.push(parents[current]);
            current = parents[current].state as usize;
        }
        path.reverse();
        (current, path)
    }
}

/// The number of states that a search by value expands between two calls of the observer.
pub(super) const POLL_INTERVAL: usize = 1_024;

/// The [work](Observer::worked) of a search by value, for each transition and each state.
#[derive(Clone, Copy)]
pub(super) struct Weights {
    pub(super) transition: u64,
    pub(super) state: u64,
    /// The number of expanded states between two reports of that work.
    pub(super) interval: usize,
}

/// Returns the note on a search in which a handler has taken a sample.
pub(super) fn one_sample(scenario: &AnyScenario) -> &'static str {
    if scenario.protocol.usage().has(AdapterUse::Sealed) {
        "in a search, each sealed machine has one seed, and Outbox::sample returns only 0"
    } else {
        "in a search, Outbox::sample returns only 0"
    }
}

/// Why a search ended.
pub(super) enum SearchEnd {
    /// Every state was expanded.
    Exhausted,
    /// The requested violations were found.
    Found,
    /// A limit or the observer ended it, before the state with this number was expanded.
    Stopped(StopReason, usize),
}

/// The findings and counters of a search. `S` is its representation of a step.
pub(super) struct Findings<S> {
    /// The number of the first state of each depth.
    pub(super) levels: Vec<usize>,
    pub(super) transitions: u64,
    /// The violations, each with the steps from the start of the search.
    pub(super) found: Vec<(Violation, Vec<S>)>,
    pub(super) cut: BTreeSet<Bound>,
    pub(super) goals: Vec<(&'static str, Option<u32>)>,
    pub(super) marks: BTreeMap<&'static str, u64>,
    pub(super) quiescent: u64,
    /// Whether a step ever made the system quiescent.
    pub(super) became_quiescent: bool,
    /// Whether a handler has called [`Outbox::sample`](crate::Outbox::sample).
    pub(super) has_sampled: bool,
    /// What became of the reductions, if any applied.
    pub(super) reduction: Option<Reduction>,
    /// The monitors that never saw their subject, by index among the history invariants.
    pub(super) unchanged_monitors: Vec<usize>,
    /// With symmetry reduction: the unreduced number of states at each depth.
    pub(super) unreduced: Vec<usize>,
    /// The coverage, if it was requested and is available.
    pub(super) coverage: Option<Coverage>,
    pub(super) liveness: LivenessFindings,
    /// Notes on what a pass does not show.
    pub(super) untested: Vec<String>,
    /// The notes that matter only if nothing is found.
    pub(super) pass_notes: Vec<Note>,
    pub(super) known: Option<Box<KnownFilter>>,
}

impl<S> Findings<S> {
    /// Creates empty findings.
    pub(super) fn new(scenario: &AnyScenario) -> Findings<S> {
        Findings {
            levels: vec![0],
            transitions: 0,
            found: Vec::new(),
            cut: BTreeSet::new(),
            goals: scenario.goals.iter().map(|goal| (goal.name, None)).collect(),
            marks: BTreeMap::new(),
            quiescent: 0,
            became_quiescent: false,
            has_sampled: false,
            reduction: None,
            unchanged_monitors: Vec::new(),
            unreduced: Vec::new(),
            coverage: None,
            liveness: LivenessFindings::default(),
            untested: Vec::new(),
            pass_notes: Vec::new(),
            known: KnownFilter::of(scenario),
        }
    }

    /// Converts the steps to another representation.
    pub(super) fn map_steps<T>(self, convert: impl Fn(Vec<S>) -> Vec<T>) -> Findings<T> {
        let found = self.found.into_iter();
        Findings {
            levels: self.levels,
            transitions: self.transitions,
            found: found.map(|(violation, steps)| (violation, convert(steps))).collect(),
            cut: self.cut,
            goals: self.goals,
            marks: self.marks,
            quiescent: self.quiescent,
            became_quiescent: self.became_quiescent,
            has_sampled: self.has_sampled,
            reduction: self.reduction,
            unchanged_monitors: self.unchanged_monitors,
            unreduced: self.unreduced,
            coverage: self.coverage,
            liveness: self.liveness,
            untested: self.untested,
            pass_notes: self.pass_notes,
            known: self.known,
        }
    }

    /// Records the violations in an initial state. `start` holds the initial choices.
    pub(super) fn record_initial(&mut self, violations: Vec<Violation>, start: &[S])
    where
        S: Clone,
    {
        for violation in violations {
            if self.is_new(&violation) {
                self.found.push((violation, start.to_vec()));
            }
        }
    }

    /// Records the goals that an observation reached, and the marks that were hit.
    pub(super) fn record(&mut self, depth: u32, shown: &Observations) {
        self.has_sampled |= shown.has_sampled;
        for &goal in &shown.goals {
            self.goals[goal].1.get_or_insert(depth);
        }
        for &mark in &shown.marks {
            *self.marks.entry(mark).or_default() += 1;
        }
    }

    /// Records the goals on nodes that a new state reaches, and returns the panics of goals.
    pub(super) fn check_goals(
        &mut self,
        scenario: &AnyScenario,
        state: &SearchState,
        depth: u32,
    ) -> Vec<Violation> {
        let mut panics = Vec::new();
        for (index, goal) in scenario.goals.iter().enumerate() {
            if self.goals[index].1.is_some() {
                continue;
            }
            match state.reaches(scenario, goal) {
                Ok(true) => self.goals[index].1 = Some(depth),
                Ok(false) => {}
                Err(panic) if self.is_new(&panic) => panics.push(panic),
                Err(_) => {}
            }
        }
        panics
    }

    /// Returns whether [`check_goals`](Self::check_goals) would record or return anything.
    pub(super) fn has_new_goal(&self, scenario: &AnyScenario, state: &SearchState) -> bool {
        let mut open = scenario.goals.iter().zip(&self.goals).filter(|(_, goal)| goal.1.is_none());
        open.any(|(goal, _)| {
            state.reaches(scenario, goal).unwrap_or_else(|panic| self.is_new(&panic))
        })
    }

    /// Returns the reason to end a search by value before it expands state `current` of `states`, if a
    /// limit is reached.
    pub(super) fn check_limits(
        &self,
        scenario: &AnyScenario,
        limits: &Limits,
        weights: Weights,
        current: usize,
        states: usize,
        observer: &mut dyn Observer,
    ) -> Option<StopReason> {
        if let Some(reason) = limits.out_of_states(states) {
            return Some(reason);
        }
        if states >= u32::MAX as usize {
            return Some(StopReason::TooManyStates);
        }
        if !current.is_multiple_of(weights.interval) {
            return None;
        }
        let per_interval = |total: u64| total * weights.interval as u64 / current.max(1) as u64;
        let reached = states - self.levels.get(1).unwrap_or(&states);
        let work = per_interval(self.transitions) * weights.transition
            + per_interval(reached as u64) * weights.state;
        observer.worked(work, 0);
        observer
            .look(&Progress::Exploring {
                states,
                transitions: self.transitions,
                depth: self.depth_of(current),
                frontier: states - current,
                levels: &self.levels,
                deepest: scenario.depth,
            })
            .map(StopReason::Other)
    }

    /// Returns whether the requested violations have been found.
    pub(super) fn is_done(&self, limits: &Limits) -> bool {
        match &limits.only {
            Some(only) => self.found.iter().any(|(violation, _)| violation.invariant == *only),
            None => !limits.all_invariants && !self.found.is_empty(),
        }
    }

    /// Returns whether this is the first violation of its invariant that is not set aside.
    pub(super) fn is_new(&self, violation: &Violation) -> bool {
        !self.sets_aside(violation)
            && self.found.iter().all(|(found, _)| found.invariant != violation.invariant)
    }

    /// Returns whether the search continues past a violation, and records it if so.
    pub(super) fn sets_aside(&self, violation: &Violation) -> bool {
        self.known.as_ref().is_some_and(|known| known.takes(violation))
    }

    /// Returns the depth of a state.
    pub(super) fn depth_of(&self, state: usize) -> u32 {
        (self.levels.partition_point(|&first| first <= state) - 1) as u32
    }

    /// Returns the number of states at each depth.
    pub(super) fn per_level(&self, states: usize) -> Vec<usize> {
        if !self.unreduced.is_empty() {
            return self.unreduced.clone();
        }
        let ends = self.levels[1..].iter().copied().chain([states]);
        self.levels.iter().zip(ends).map(|(first, end)| end - first).collect()
    }
}

/// Explores a scenario after its prefix.
///
/// # Errors
/// Returns the reason why another search must be used, or why the scenario is invalid. Every search
/// reports the latter.
pub(super) fn explore_with<'a, S: Search<'a>>(
    scenario: &'a AnyScenario,
    limits: &'a Limits,
    observer: &mut dyn Observer,
) -> Result<Exploration, S::Error> {
    explore_with_search(scenario, limits, observer, &|path| S::begin(scenario, limits, path))
}

/// Creates the search that begins after these steps.
type Begin<'b, S, E> = dyn Fn(&[AnyStep]) -> Result<S, E> + 'b;

/// Like [`explore_with`], but `begin` creates the search.
pub(super) fn explore_with_search<'a, S: Search<'a>>(
    scenario: &'a AnyScenario,
    limits: &'a Limits,
    observer: &mut dyn Observer,
    begin: &Begin<'_, S, S::Error>,
) -> Result<Exploration, S::Error> {
    let prefix = checked_prefix::<S>(scenario)?;
    let mut search = begin(&prefix)?;
    let ended = search.run(observer)?;
    let recovered = check_recovery(scenario, limits, &search, &prefix, &ended, observer)?;
    Ok(conclude(scenario, limits, search, recovered, &ended, prefix, observer))
}

/// Returns the steps after which a search begins, if the scenario is valid.
pub(super) fn checked_prefix<'a, S: Search<'a>>(
    scenario: &AnyScenario,
) -> Result<Vec<AnyStep>, InvalidScenario> {
    if S::LIMITS_STARTS {
        check_start_count(scenario)?;
    }
    scenario.check_settings()?;
    replay::prefix(scenario)
}
