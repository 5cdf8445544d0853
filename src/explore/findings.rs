//! What all searches share: their findings and counters, the waypoint driver, and the evidence for
//! the verdict.

use std::collections::{BTreeMap, BTreeSet};

use crate::explore::coverage::Coverage;
use crate::explore::error::ReachError;
use crate::explore::known::KnownFilter;
use crate::explore::liveness::LivenessFindings;
use crate::explore::order::minimize_switches;
use crate::explore::recovery::{RecoveryResults, check_recovery};
use crate::explore::transition_search::why_not_used;
use crate::explore::{Exploration, Found, Limits, SearchStats};
use crate::observer::{Observer, Progress};
use crate::protocol::Protocol;
use crate::protocol::adapters::usage::AdapterUse;
use crate::recovery::interned::InternedParts;
use crate::recovery::{OriginVisitor, Recovery};
use crate::scenario::facts::{Facts, Note, StopReason};
use crate::scenario::verdict::{Evidence, Omission};
use crate::scenario::{Bound, DETERMINISTIC, InvalidScenario, Scope, Violation};
use crate::system::convergence::{ConvergenceCheck, receivers};
use crate::system::starts::{check_start_count, initial_step_count};
use crate::system::untested::{
    caveats, key_caveats, missed_by_livelock, qualify, returns_to_quiescence, untested,
};
use crate::system::untyped::{AnyInvariant, AnyScenario, AnyStep};
use crate::system::{CheckedBy, Observations, SearchState, Unaccepted, replay};
use crate::util::errors::Stopped;
use crate::util::words::{pluralize, to_strings};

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
    /// Searches until the waypoint with index `waypoint`, or to the end.
    ///
    /// # Errors
    /// Returns the reason why another search must be used.
    fn run(
        &mut self,
        observer: &mut dyn Observer,
        waypoint: Option<usize>,
    ) -> Result<SearchEnd, Self::Error>;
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
    /// Returns the requests that no path to a stored state has.
    fn unaccepted(&self) -> Unaccepted {
        Unaccepted::default()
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
    /// The state with this number is at the waypoint.
    Waypoint(usize),
    /// Every state was expanded, and none was at this waypoint.
    Missed(&'static str),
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
    /// The monitors that never changed, by index among the history invariants.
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
    known: Option<Box<KnownFilter>>,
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
        if !current.is_multiple_of(POLL_INTERVAL) {
            return None;
        }
        let per_interval = |total: u64| total * POLL_INTERVAL as u64 / current.max(1) as u64;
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
    fn per_level(&self, states: usize) -> Vec<usize> {
        if !self.unreduced.is_empty() {
            return self.unreduced.clone();
        }
        let ends = self.levels[1..].iter().copied().chain([states]);
        self.levels.iter().zip(ends).map(|(first, end)| end - first).collect()
    }
}

impl Findings<AnyStep> {
    /// Replaces a violation of `deterministic` whose cause is the view of a document.
    fn reclassify_two_views(&mut self, scenario: &AnyScenario, path: &[AnyStep]) {
        let is_impurity = |(found, _): &(Violation, _)| found.invariant == DETERMINISTIC;
        let Some(index) = self.found.iter().position(is_impurity) else { return };
        let trace = [path, &self.found[index].1].concat();
        let Some((violation, steps)) = replay::find_two_views(scenario, &trace) else { return };

        if self.is_new(&violation) {
            self.found[index].0 = violation;
            self.found[index].1.truncate(steps.saturating_sub(path.len()));
        } else if !self.sets_aside(&violation) {
            self.found.remove(index);
        }
    }

    /// Reorders each counterexample to switch between nodes as rarely as possible. The steps in
    /// `path` keep their order.
    fn reorder_traces(&mut self, scenario: &AnyScenario, path: &[AnyStep]) {
        for (violation, trace) in &mut self.found {
            let full_trace = [path, trace].concat();
            let fixed = path.len().max(initial_step_count(&full_trace));
            if let Some((order, reason)) =
                minimize_switches(scenario, &full_trace, fixed, violation)
            {
                *violation = reason;
                *trace = order[path.len()..].to_vec();
            }
        }
    }
}

/// Explores a scenario after its prefix and its waypoints.
///
/// # Errors
/// Returns the reason why another search must be used, or why the scenario is invalid. Every search
/// reports the latter.
pub(super) fn explore_via_waypoints<'a, S: Search<'a>>(
    scenario: &'a AnyScenario,
    limits: &'a Limits,
    observer: &mut dyn Observer,
) -> Result<Exploration, S::Error> {
    explore_with_search(scenario, limits, observer, &|path| S::begin(scenario, limits, path))
}

/// Creates the search that begins after these steps.
type Begin<'b, S, E> = dyn Fn(&[AnyStep]) -> Result<S, E> + 'b;

/// Like [`explore_via_waypoints`], but `begin` creates the search after the last waypoint.
pub(super) fn explore_with_search<'a, S: Search<'a>>(
    scenario: &'a AnyScenario,
    limits: &'a Limits,
    observer: &mut dyn Observer,
    begin: &Begin<'_, S, S::Error>,
) -> Result<Exploration, S::Error> {
    let WaypointProgress { path, waypoints, missed } =
        visit_waypoints::<S>(scenario, limits, observer)?;
    if let Some((search, ended)) = missed {
        let recovered = RecoveryResults::default();
        return Ok(report(
            scenario,
            limits,
            search,
            recovered,
            &ended,
            (path, waypoints),
            observer,
        ));
    }
    let mut search = begin(&path)?;
    let ended = search.run(observer, None)?;
    let recovered = check_recovery(scenario, limits, &search, &path, &ended, observer)?;
    Ok(report(scenario, limits, search, recovered, &ended, (path, waypoints), observer))
}

/// Returns a shortest path through a scenario's waypoints, including its prefix. The inner error
/// says why the next waypoint was not reached.
///
/// # Errors
/// The same as for [`explore_via_waypoints`].
pub(super) fn path<'a, S: Search<'a>>(
    scenario: &'a AnyScenario,
    limits: &'a Limits,
    observer: &mut dyn Observer,
) -> Result<Result<Vec<AnyStep>, ReachError>, S::Error> {
    let progress = visit_waypoints::<S>(scenario, limits, observer)?;
    Ok(match progress.missed {
        None => Ok(progress.path),
        Some((search, ended)) => {
            let recovered = RecoveryResults::default();
            let path = progress.path;
            let report = report(
                scenario,
                limits,
                search,
                recovered,
                &ended,
                (path, progress.waypoints),
                observer,
            );
            Err(ReachError::NotReached(report.verdict.to_string()))
        }
    })
}

/// The progress of a search through waypoints.
struct WaypointProgress<S> {
    /// The steps from the initial state.
    path: Vec<AnyStep>,
    /// The waypoints reached, each with its distance from the previous one.
    waypoints: Vec<(&'static str, usize)>,
    /// The search that missed the next waypoint, and how it ended.
    missed: Option<(S, SearchEnd)>,
}

/// Goes to each waypoint in turn, by a shortest path from the one before.
fn visit_waypoints<'a, S: Search<'a>>(
    scenario: &'a AnyScenario,
    limits: &'a Limits,
    observer: &mut dyn Observer,
) -> Result<WaypointProgress<S>, S::Error> {
    if S::LIMITS_STARTS {
        check_start_count(scenario)?;
    }
    scenario.validate()?;
    let mut path = replay::prefix(scenario)?;
    let mut waypoints = Vec::new();
    for (number, waypoint) in scenario.waypoints.iter().enumerate() {
        let mut search = S::begin(scenario, limits, &path)?;
        let ended = match search.run(observer, Some(number))? {
            SearchEnd::Waypoint(state) => {
                let segment = search.trace_to(state);
                waypoints.push((waypoint.sentence, segment.len()));
                path.extend(segment);
                continue;
            }
            SearchEnd::Exhausted => SearchEnd::Missed(waypoint.sentence),
            ended => ended,
        };
        return Ok(WaypointProgress { path, waypoints, missed: Some((search, ended)) });
    }
    Ok(WaypointProgress { path, waypoints, missed: None })
}

fn report<'a, S: Search<'a>>(
    scenario: &AnyScenario,
    limits: &Limits,
    search: S,
    mut recovered: RecoveryResults,
    ended: &SearchEnd,
    (path, waypoints): (Vec<AnyStep>, Vec<(&'static str, usize)>),
    observer: &dyn Observer,
) -> Exploration {
    let states = search.states();
    // A caller who limits the number of states expects the search to be cut off.
    let unexpected = matches!(ended, SearchEnd::Stopped(..))
        && limits.states.is_none()
        && observer.wants_growth_hint();
    let unaccepted = if matches!(ended, SearchEnd::Exhausted) {
        search.unaccepted()
    } else {
        Unaccepted::default()
    };
    let (mut findings, stats) = search.finish(limits.coverage || unexpected);
    for (undecided, _) in findings.found.extract_if(.., |(it, _)| it.is_undecided()) {
        if limits.only.as_ref().is_none_or(|only| *only == undecided.invariant) {
            let Violation { invariant, reason: why, .. } = undecided;
            recovered.summaries.retain(|(name, _)| *name != invariant);
            recovered.unknown.push(Omission::Recovery { invariant, why });
        }
    }
    findings.found.extend(recovered.found);
    findings.unchanged_monitors.extend(recovered.never_opened);
    // The state of a process is its whole history, which nothing merges or constrains.
    let is_program = scenario.runtime_kind().is_programs();
    let growth = findings.coverage.as_ref().filter(|_| unexpected && !is_program);
    let is_system = scenario.protocol.as_transitions().is_some();
    let growth_hint = growth.and_then(|coverage| coverage.growth_hint(true, is_system));
    let mut facts = Facts {
        recovery: recovered.summaries,
        known: findings.known.iter().flat_map(|known| known.met()).chain(recovered.known).collect(),
        stop: recovered.stop,
        stopped_recovery: recovered.stopped,
        needs_order: recovered.needs_order,
        undecided_runs: recovered.undecided,
        growth_hint: growth.and_then(|coverage| coverage.growth_hint(false, is_system)),
        ..stats.facts.clone()
    };
    findings.coverage = findings.coverage.filter(|_| limits.coverage);
    let mut completed = None;
    if let SearchEnd::Stopped(reason, current) = ended {
        facts.stop = Some(reason.clone());
        completed = Some(findings.depth_of(*current));
    }
    if limits.only.as_deref() != Some(DETERMINISTIC) {
        findings.reclassify_two_views(scenario, &path);
    }
    let judged = &scenario.observing_order();
    findings.reorder_traces(judged, &path);
    facts.caveats.extend(stats.fingerprint.map(|bits| Note::Fingerprints { states, bits }));
    let odds = facts.caveats.first().map(|odds| format!("; {odds}"));
    let state_count = format!("{}{}", pluralize(states, "state"), stats.symmetry.describe());
    let odds = odds.as_deref().unwrap_or_default();
    let mut evidence = evidence(scenario, limits, &findings, ended, &state_count, odds);
    if let (Some(Omission::Stopped(reason)), Some(growth_hint)) =
        (evidence.omitted.first_mut(), growth_hint)
    {
        reason.push_str("; ");
        reason.push_str(&growth_hint);
    }
    evidence.omitted.extend(recovered.unknown.iter().cloned());
    evidence.omitted.extend(scenario.missing_schedules(true));
    facts.recovery.retain(|(name, _)| {
        findings.found.iter().all(|(violation, _)| violation.invariant != *name)
    });
    let recovery: Vec<String> =
        facts.recovery.iter().map(|(name, bound)| format!("`{name}` {bound}")).collect();
    if !recovery.is_empty() {
        evidence.covered =
            format!("{}; after faults stop: {}", evidence.covered, recovery.join("; "));
    }
    // A search that ended early might have tested these later.
    if matches!(ended, SearchEnd::Exhausted) && findings.found.is_empty() {
        facts.caveats.extend(findings.liveness.covered.take().map(Note::Other));
        facts.caveats.extend(caveats(scenario, CheckedBy::Exploration));
        if let Some(missed) = missed_by_livelock(scenario, CheckedBy::Exploration)
            && !findings.became_quiescent
            && (1..states as u64).contains(&findings.quiescent)
            && !returns_to_quiescence(scenario, &path)
        {
            evidence.unreached.push(missed);
        }
        facts.notes = untested(scenario, &findings.unchanged_monitors, findings.became_quiescent);
        facts.notes.extend(findings.untested.drain(..).map(Note::Other));
        facts.notes.extend(unaccepted.notes(scenario));
        let only = limits.only.as_deref();
        evidence.unreached.extend(unaccepted.unreached(scenario, only));
        evidence
            .omitted
            .extend(scenario.impossible_loss(only).filter(|_| scenario.faults.drops == 0));
        let down = if scenario.faults.wipes == 0 { replay::down_after(&path) } else { Vec::new() };
        evidence.omitted.extend(scenario.impossible_cuts(only, &down));
        facts.notes.extend(recovered.notes.iter().map(|note| Note::Other(note.to_string())));
        facts.notes.extend(recovered.has_longer_runs.then_some(Note::SlowerRecovery));
        facts.notes.extend(recovered.drifting.iter().map(|name| Note::ReliesOnDelays(name)));
    }
    facts.has_samples |= findings.has_sampled && scenario.runtime_kind().is_model();
    if findings.has_sampled
        && findings.found.is_empty()
        && scenario.protocol.leaves_out().is_none()
        && let note = Note::Other(one_sample(scenario).to_string())
        && !facts.notes.contains(&note)
    {
        facts.notes.push(note);
    }
    let untested = to_strings(&facts.notes);
    if findings.found.is_empty() {
        facts.notes.append(&mut findings.pass_notes);
    }
    let begun_at = path.len();
    let with_prefix = |(failure, trace): (Violation, Vec<AnyStep>)| {
        Found::of(&failure, path.iter().cloned().chain(trace).collect())
    };
    let levels = findings.per_level(states);
    let found: Vec<Found> = findings.found.into_iter().map(with_prefix).collect();
    let mut marks = findings.marks;
    for line in found.iter().flat_map(|found| continuation_marks(judged, found)) {
        *marks.entry(line).or_default() += 1;
    }
    Exploration {
        verdict: evidence.verdict(),
        evidence,
        completed,
        exhausted: matches!(ended, SearchEnd::Exhausted) && recovered.unknown.is_empty(),
        states,
        transitions: findings.transitions,
        levels,
        cut: findings.cut,
        goals: findings.goals,
        marks,
        quiet: findings.quiescent,
        recovers: recovered.within,
        recovery,
        untested,
        found,
        waypoints,
        begun_at,
        searched: SearchStats { facts, ..stats },
        coverage: findings.coverage.map(|coverage| Coverage { begun_at, ..coverage }),
    }
}

/// Returns the marks that are hit in the continuation of a `converges` or `recovers` violation. The
/// continuation comes after the trace, so the search did not count its steps.
fn continuation_marks(scenario: &AnyScenario, found: &Found) -> Vec<&'static str> {
    let named = |invariant: &&AnyInvariant| invariant.name == found.invariant;
    let invariant = scenario.invariants.iter().find(named);
    if let Some(check) = invariant.and_then(ConvergenceCheck::of) {
        let world = SearchState::after_trace(scenario, &found.trace).0.world;
        let failure = check.failure(scenario, &world.nodes, receivers(&world));
        return failure
            .map_or(Vec::new(), |it| check.record((&it.case, &it), &world.nodes, 0).marks);
    }
    match invariant.map(|invariant| &invariant.scope) {
        Some(Scope::Recovers(..) | Scope::History(_)) => {
            let (mut state, _) = SearchState::after_trace(scenario, &found.trace);
            let lost = state.recovery_violation(scenario, Some(&found.invariant));
            let steps = lost.into_iter().flat_map(|(_, lost)| lost.steps);
            let mut out = scenario.outbox();
            steps.flat_map(|step| state.take(scenario, &step, &mut out).marks).collect()
        }
        _ => Vec::new(),
    }
}

fn evidence(
    scenario: &AnyScenario,
    limits: &Limits,
    findings: &Findings<AnyStep>,
    ended: &SearchEnd,
    states: &str,
    odds: &str,
) -> Evidence {
    let target = findings.found.iter().find(|(violation, _)| {
        limits.only.as_ref().is_none_or(|only| violation.invariant == *only)
    });
    let violation = target.or(findings.found.first()).map(|(failure, _)| failure.clone());
    let depth = findings.levels.len().saturating_sub(1);
    let transitions = pluralize(findings.transitions, "transition");
    let size = format!("{states}, {transitions}, depth {depth}");
    let mut evidence =
        Evidence { violation, covered: format!("{size}{odds}"), ..Evidence::default() };
    match ended {
        SearchEnd::Stopped(reason, current) => {
            let depth = pluralize(findings.depth_of(*current), "step");
            evidence.covered = format!("{size}: every schedule of up to {depth}{odds}");
            evidence
                .covered
                .extend(key_caveats(scenario).iter().map(|caveat| format!("; {caveat}")));
            evidence.omitted.push(Omission::Stopped(reason.to_string()));
        }
        SearchEnd::Missed(description) => {
            evidence.unreached.push(format!("the waypoint: {description}"))
        }
        SearchEnd::Found if findings.found.is_empty() => {
            let reason = "the search ended at an undecided state".to_string();
            evidence.omitted.push(Omission::Stopped(reason));
        }
        SearchEnd::Found | SearchEnd::Waypoint(_) => {
            let reason = "the search ended at what it was looking for".to_string();
            evidence.omitted.push(Omission::Stopped(reason));
        }
        SearchEnd::Exhausted if !scenario.waypoints.is_empty() => {
            evidence.omitted.push(Omission::Waypoints);
        }
        SearchEnd::Exhausted => {
            evidence.unreached = missing(scenario, findings);
            if evidence.unreached.is_empty()
                && findings.transitions == 0
                && scenario.goals.is_empty()
            {
                let nothing = "anything at all: no step is possible in the first state";
                evidence.unreached.push(nothing.to_string());
            }
            let within = match odds {
                "" => "exhaustively within these bounds",
                _ => "within these bounds, unless fingerprints collided",
            };
            let after = match scenario.prefix {
                None => "",
                Some(_) => " after the named prefix and waypoints",
            };
            evidence.covered = format!("{within}{after}: {size}{odds}");
            let requested = scenario.temporal_names(limits.only.as_deref());
            findings.liveness.add_to(&mut evidence, &requested, &why_not_used(scenario, limits));
        }
    }
    if matches!(ended, SearchEnd::Exhausted) {
        qualify(scenario, CheckedBy::Exploration, &findings.unchanged_monitors, &mut evidence);
    }
    if let Some(last) = evidence.unreached.last_mut() {
        // A state that fingerprints missed may be the one that reaches it.
        last.push_str(odds);
    }
    evidence
}

/// Returns what the search should have reached but did not.
fn missing(scenario: &AnyScenario, findings: &Findings<AnyStep>) -> Vec<String> {
    let goals = findings.goals.iter().filter(|(_, depth)| depth.is_none());
    let mut missing: Vec<String> = goals.map(|(name, _)| (*name).to_string()).collect();
    if let (Some(name), 0) = (scenario.quiescent_invariant(), findings.quiescent) {
        missing.push(format!("a quiescent state, where `{name}` is checked"));
    }
    missing
}
