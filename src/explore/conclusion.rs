//! Turns the findings of a search into its result: the counterexamples, the evidence for the verdict,
//! and the notes that qualify a pass.

use std::mem::take;

use crate::explore::coverage::Coverage;
use crate::explore::findings::{Findings, Search, SearchEnd, one_sample};
use crate::explore::order::minimize_switches;
use crate::explore::recovery::RecoveryResults;
use crate::explore::{Exploration, Found, Limits, SearchStats, Symmetry};
use crate::observer::Observer;
use crate::protocol::Protocol;
use crate::scenario::facts::{Facts, Note};
use crate::scenario::missed::{BudgetedFault, Missed, Seen};
use crate::scenario::verdict::{Evidence, Omission};
use crate::scenario::{DETERMINISTIC, Scope, Violation};
use crate::system::caveats::{caveats, key_caveats, weaknesses};
use crate::system::convergence::{ConvergenceCheck, receivers};
use crate::system::quiescence::{missed_by_livelock, returns_to_quiescence};
use crate::system::starts::initial_step_count;
use crate::system::subjects::missed_subjects;
use crate::system::untyped::{AnyInvariant, AnyScenario, AnyStep};
use crate::system::{CheckedBy, SearchState, replay};
use crate::util::words::{pluralize, to_strings};

/// Returns the result of a search that has `ended`, and of the checks of recovery after it.
pub(super) fn conclude<'a, S: Search<'a>>(
    scenario: &AnyScenario,
    limits: &Limits,
    search: S,
    recovered: RecoveryResults,
    ended: &SearchEnd,
    prefix: Vec<AnyStep>,
    observer: &dyn Observer,
) -> Exploration {
    let states = search.states();
    // A caller who limits the number of states expects the search to be cut off.
    let is_unexpected = matches!(ended, SearchEnd::Stopped(..))
        && limits.states.is_none()
        && observer.wants_growth_hint();
    let (mut missed, mut could_drop) = (Vec::new(), false);
    if matches!(ended, SearchEnd::Exhausted) {
        let pending = search.pending(&prefix);
        missed = pending.missed(scenario, &search, &prefix, limits.only.as_deref());
        could_drop = !pending.faults.contains(&BudgetedFault::Drop);
    }

    let (findings, stats) = search.finish(limits.coverage || is_unexpected);
    let facts = Facts { missed, could_drop, ..Facts::default() };
    let conclusion =
        Conclusion { scenario, limits, ended, prefix, states, findings, stats, recovered, facts };
    conclusion.draw(is_unexpected)
}

/// A search that has ended, on the way to its result.
struct Conclusion<'a> {
    scenario: &'a AnyScenario,
    limits: &'a Limits,
    ended: &'a SearchEnd,
    /// The steps before the search began.
    prefix: Vec<AnyStep>,
    states: usize,
    findings: Findings<AnyStep>,
    stats: SearchStats,
    recovered: RecoveryResults,
    facts: Facts,
}

impl Conclusion<'_> {
    /// Returns the result. If the search `is_unexpected` in its size, that says what grows.
    fn draw(mut self, is_unexpected: bool) -> Exploration {
        self.join_recovery();

        // The state of a process is its whole history, which nothing merges or constrains.
        if is_unexpected
            && !self.scenario.runtime_kind().is_programs()
            && let Some(coverage) = &self.findings.coverage
        {
            let is_system = self.scenario.protocol.as_transitions().is_some();
            self.facts.growth_advice = coverage.growth_hint(true, is_system);
            self.facts.growth_hint = coverage.growth_hint(false, is_system);
        }
        if !self.limits.coverage {
            self.findings.coverage = None;
        }

        if self.limits.only.as_deref() != Some(DETERMINISTIC) {
            self.findings.reclassify_two_views(self.scenario, &self.prefix);
        }
        let judged = &self.scenario.observing_order();
        self.findings.reorder_traces(judged, &self.prefix);

        self.add_extent();
        self.add_missed();
        // A search that ended early might have tested these later.
        if self.is_complete_pass() {
            self.add_notes();
        }
        self.note_samples();

        let evidence = self.evidence();
        if self.is_complete_pass() {
            let only = self.limits.only.as_deref();
            self.facts.summary.unexercised =
                self.scenario.indecisive(&self.facts.missed, Seen::Everything, only);
        }
        self.into_exploration(judged, evidence)
    }

    fn is_complete_pass(&self) -> bool {
        matches!(self.ended, SearchEnd::Exhausted) && self.findings.found.is_empty()
    }

    /// Joins the results of the checks of recovery with those of the main search.
    fn join_recovery(&mut self) {
        let Conclusion { scenario, limits, findings, recovered, .. } = self;
        for (undecided, _) in findings.found.extract_if(.., |(found, _)| found.is_undecided()) {
            if limits.only.as_ref().is_none_or(|only| *only == undecided.invariant) {
                let Violation { invariant, reason: why, .. } = undecided;
                recovered.summaries.retain(|(name, _)| *name != invariant);
                recovered.unknown.push(Omission::Recovery { invariant, why });
            }
        }
        findings.found.append(&mut recovered.found);
        findings.unchanged_monitors.append(&mut recovered.never_opened);

        let is_violated =
            |name: &str| findings.found.iter().any(|(found, _)| found.invariant == name);
        recovered.summaries.retain(|(name, _)| !is_violated(name));

        let known = findings.known.iter().flat_map(|known| known.met());
        self.facts = Facts {
            recovery: take(&mut recovered.summaries),
            known: known.chain(take(&mut recovered.known)).collect(),
            stop: match self.ended {
                SearchEnd::Stopped(reason, _) => Some(reason.clone()),
                _ => recovered.stop.take(),
            },
            stopped_recovery: take(&mut recovered.stopped),
            undecided_liveness: findings.liveness.omissions(scenario, limits),
            needs_order: take(&mut recovered.needs_order),
            undecided_runs: take(&mut recovered.undecided),
            reduction: findings.reduction.take(),
            has_samples: findings.has_sampled || recovered.has_samples,
            ..take(&mut self.facts)
        };
    }

    /// Says how far the search has come, and what that assumes.
    fn add_extent(&mut self) {
        let Conclusion { scenario, ended, states, .. } = *self;
        let Conclusion { findings, stats, facts, .. } = self;
        facts.caveats.extend(stats.fingerprint.map(|bits| Note::Fingerprints { states, bits }));

        let size = format!(
            "{}{}, {}, depth {}",
            pluralize(states, "state"),
            stats.symmetry.describe(),
            pluralize(findings.transitions, "transition"),
            findings.levels.len().saturating_sub(1)
        );
        facts.extent = match ended {
            SearchEnd::Found => size,
            SearchEnd::Stopped(_, current) => {
                let stored = match stats.symmetry {
                    Symmetry::Found { states, .. } => states,
                    Symmetry::Unsought | Symmetry::None { .. } => states,
                };
                facts.queue = stored.checked_sub(*current).filter(|queue| *queue > 0);
                facts.caveats.extend(key_caveats(scenario));
                match findings.depth_of(*current) {
                    0 => size,
                    depth => {
                        format!("{size}: every schedule of up to {}", pluralize(depth, "step"))
                    }
                }
            }
            SearchEnd::Exhausted => {
                facts.queue = Some(0);
                facts.caveats.extend(findings.liveness.covered.take().map(Note::Other));
                facts.caveats.extend(caveats(scenario, CheckedBy::Exploration));
                format!("{}: {size}", describe_bounds(scenario, stats))
            }
        };
    }

    /// Adds the goals, the subjects and the states that the search has not reached.
    fn add_missed(&mut self) {
        let Conclusion { scenario, limits, states, .. } = *self;
        let findings = &self.findings;
        let goals = findings.goals.iter().filter(|(_, depth)| depth.is_none());
        let mut missed = Vec::from_iter(goals.map(|(name, _)| Missed::Goal(name)));

        if self.facts.is_exhaustive() {
            if let (Some(name), 0) = (scenario.quiescent_invariant(), findings.quiescent) {
                missed.push(Missed::Other(format!("a quiescent state, where `{name}` is checked")));
            }
            if missed.is_empty() && findings.transitions == 0 && scenario.goals.is_empty() {
                let nothing = "anything at all: no step is possible in the first state";
                missed.push(Missed::Other(nothing.to_string()));
            }
            missed.extend(findings.liveness.unreached.iter().cloned().map(Missed::Other));
        }
        missed.extend(missed_subjects(
            scenario,
            &findings.unchanged_monitors,
            limits.only.as_deref(),
        ));

        if self.is_complete_pass()
            && let Some(livelock) = missed_by_livelock(scenario, CheckedBy::Exploration)
            && !findings.became_quiescent
            && (1..states as u64).contains(&findings.quiescent)
            && !returns_to_quiescence(scenario, &self.prefix)
        {
            missed.push(livelock);
        }
        self.facts.missed.splice(..0, missed);

        let Facts { missed, known, .. } = &mut self.facts;
        if !findings.found.is_empty() {
            // The steps after a violation might have had all else.
            missed.retain(Missed::is_needed_by_copies);
        } else if !known.is_empty() {
            missed.retain(|miss| {
                miss.outlasts_known(|name| known.iter().any(|it| it.invariant == name))
            });
        }
    }

    /// Adds the notes on an exhaustive search without a violation.
    fn add_notes(&mut self) {
        let Conclusion { scenario, findings, recovered, facts, .. } = self;
        facts.notes = weaknesses(scenario, findings.became_quiescent);
        facts.notes.extend(findings.untested.drain(..).map(Note::Other));
        if recovered.shifts_terms {
            let note = "recovery assumes that no distant term is special";
            facts.notes.push(Note::Other(note.to_string()));
        }
        facts.notes.extend(recovered.has_longer_runs.then_some(Note::SlowerRecovery));
        facts.notes.extend(recovered.drifting.iter().map(|name| Note::ReliesOnDelays(name)));
    }

    /// Explains the stand-in that the rows name.
    fn note_samples(&mut self) {
        let Conclusion { scenario, findings, facts, .. } = self;
        if facts.has_samples
            && findings.found.is_empty()
            && scenario.protocol.leaves_out().is_none()
        {
            facts.notes.push(Note::Detail(one_sample(scenario).to_string()));
        }
    }

    /// Returns what the search has found, left out and missed.
    fn evidence(&self) -> Evidence {
        let Conclusion { scenario, limits, findings, facts, .. } = self;
        let only = limits.only.as_deref();
        let is_target = |found: &&Violation| only.is_none_or(|only| found.invariant == only);
        let found = || findings.found.iter().map(|(violation, _)| violation);
        let violation = found().find(is_target).or(found().next()).cloned();

        let mut unreached = Vec::new();
        if facts.is_exhaustive() {
            unreached = to_strings(&scenario.decisive(&facts.missed, Seen::Everything, only));
        }
        // A state that fingerprints missed may be the one that reaches it.
        if let (Some(last), Some(odds @ Note::Fingerprints { .. })) =
            (unreached.last_mut(), facts.caveats.first())
        {
            *last += &format!("; {odds}");
        }
        Evidence { violation, omitted: self.omitted(), unreached, ..Evidence::default() }
    }

    fn omitted(&self) -> Vec<Omission> {
        let Conclusion { scenario, limits, findings, facts, .. } = self;
        let stopped = |reason: &str| vec![Omission::Stopped(reason.to_string())];
        let mut omitted = match (self.ended, &facts.growth_advice) {
            (SearchEnd::Stopped(reason, _), Some(advice)) => {
                stopped(&format!("{reason}; {advice}"))
            }
            (SearchEnd::Stopped(reason, _), None) => stopped(&reason.to_string()),
            (SearchEnd::Found, _) if findings.found.is_empty() => {
                stopped("the search ended at an undecided state")
            }
            (SearchEnd::Found, _) => stopped("the search ended at what it was looking for"),
            (SearchEnd::Exhausted, _) => facts.undecided_liveness.clone(),
        };
        omitted.extend(self.recovered.unknown.iter().cloned());
        omitted.extend(scenario.missing_schedules(true));

        if self.is_complete_pass() {
            let only = limits.only.as_deref();
            if scenario.faults.drops == 0 {
                omitted.extend(scenario.impossible_loss(only));
            }
            let may_return = scenario.faults.wipes > 0;
            let down = if may_return { Vec::new() } else { replay::down_after(&self.prefix) };
            omitted.extend(scenario.impossible_cuts(only, &down));
        }
        omitted
    }

    /// `judged` is the scenario in which counterexamples replay.
    fn into_exploration(self, judged: &AnyScenario, evidence: Evidence) -> Exploration {
        let Conclusion { ended, prefix: path, states, mut findings, recovered, mut facts, .. } =
            self;
        let begun_at = path.len();
        if findings.found.is_empty() {
            facts.notes.append(&mut findings.pass_notes);
        }

        let levels = findings.per_level(states);
        let completed = match ended {
            SearchEnd::Stopped(_, current) => Some(findings.depth_of(*current)),
            _ => None,
        };

        let with_prefix = |(failure, trace): (Violation, Vec<AnyStep>)| {
            Found::of(&failure, path.iter().cloned().chain(trace).collect())
        };
        let found: Vec<Found> = findings.found.into_iter().map(with_prefix).collect();
        let mut marks = findings.marks;
        for line in found.iter().flat_map(|found| continuation_marks(judged, found)) {
            *marks.entry(line).or_default() += 1;
        }

        let mut explored = Exploration {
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
            found,
            begun_at,
            searched: self.stats,
            coverage: findings.coverage.map(|coverage| Coverage { begun_at, ..coverage }),
            facts,
            ..Exploration::from_evidence(evidence)
        };
        explored.derive();
        explored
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

/// Says which runs a search that has ended covers.
fn describe_bounds(scenario: &AnyScenario, stats: &SearchStats) -> String {
    let within = match stats.fingerprint {
        None => "exhaustively within these bounds",
        Some(_) => "within these bounds, unless fingerprints collided",
    };
    let after = if scenario.prefix.is_some() { " after the named prefix" } else { "" };
    let runs =
        if scenario.has_outline() { ", only for the runs that follow the outline" } else { "" };
    format!("{within}{after}{runs}")
}
