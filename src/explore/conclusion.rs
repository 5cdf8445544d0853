//! Turns the findings of a search into its result: the counterexamples, the evidence for the verdict,
//! and the notes that qualify a pass.

use std::mem::take;

use crate::explore::coverage::Coverage;
use crate::explore::findings::{Findings, Search, SearchEnd, one_sample};
use crate::explore::order::minimize_switches;
use crate::explore::recovery::RecoveryResults;
use crate::explore::{Exploration, Found, Limits, SearchStats};
use crate::observer::Observer;
use crate::protocol::Protocol;
use crate::scenario::facts::{Facts, Note};
use crate::scenario::verdict::{Evidence, Omission};
use crate::scenario::{DETERMINISTIC, Scope, Violation};
use crate::system::convergence::{ConvergenceCheck, receivers};
use crate::system::starts::initial_step_count;
use crate::system::untested::{
    caveats, key_caveats, missed_by_livelock, qualify, returns_to_quiescence, untested,
};
use crate::system::untyped::{AnyInvariant, AnyScenario, AnyStep};
use crate::system::{CheckedBy, SearchState, Unaccepted, replay};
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
    let unaccepted = match ended {
        SearchEnd::Exhausted => search.unaccepted(),
        _ => Unaccepted::default(),
    };

    let (findings, stats) = search.finish(limits.coverage || is_unexpected);
    let conclusion =
        Conclusion { scenario, limits, ended, prefix, states, findings, stats, recovered };
    conclusion.draw(is_unexpected, &unaccepted)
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
}

impl Conclusion<'_> {
    /// Returns the result. If the search `is_unexpected` in its size, that says what grows.
    fn draw(mut self, is_unexpected: bool, unaccepted: &Unaccepted) -> Exploration {
        self.join_recovery();

        // The state of a process is its whole history, which nothing merges or constrains.
        let mut hint_in_verdict = None;
        self.stats.facts.growth_hint = None;
        if is_unexpected
            && !self.scenario.runtime_kind().is_programs()
            && let Some(coverage) = &self.findings.coverage
        {
            let is_system = self.scenario.protocol.as_transitions().is_some();
            hint_in_verdict = coverage.growth_hint(true, is_system);
            self.stats.facts.growth_hint = coverage.growth_hint(false, is_system);
        }
        if !self.limits.coverage {
            self.findings.coverage = None;
        }

        if self.limits.only.as_deref() != Some(DETERMINISTIC) {
            self.findings.reclassify_two_views(self.scenario, &self.prefix);
        }
        let judged = &self.scenario.observing_order();
        self.findings.reorder_traces(judged, &self.prefix);

        let mut evidence = self.evidence(hint_in_verdict);
        let recovery = self.summarize_recovery(&mut evidence);

        // A search that ended early might have tested these later.
        if matches!(self.ended, SearchEnd::Exhausted) && self.findings.found.is_empty() {
            self.add_untested(&mut evidence, unaccepted);
        }
        self.note_samples();

        self.into_exploration(judged, evidence, recovery)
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

        let known = findings.known.iter().flat_map(|known| known.met());
        self.stats.facts = Facts {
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
            ..take(&mut self.stats.facts)
        };
    }

    /// Returns what the search has shown and left out. `growth_hint` follows the reason for a stop.
    fn evidence(&mut self, growth_hint: Option<String>) -> Evidence {
        let Conclusion { scenario, limits, ended, states, .. } = *self;
        let SearchStats { facts, fingerprint, symmetry, .. } = &mut self.stats;
        facts.caveats.extend(fingerprint.map(|bits| Note::Fingerprints { states, bits }));

        let odds = facts.caveats.first().map(|odds| format!("; {odds}")).unwrap_or_default();
        let states = format!("{}{}", pluralize(states, "state"), symmetry.describe());
        let mut evidence = evidence_of(scenario, limits, &self.findings, ended, &states, &odds);

        if let Some(Omission::Stopped(reason)) = evidence.omitted.first_mut()
            && let Some(hint) = growth_hint
        {
            *reason += &format!("; {hint}");
        }
        evidence.omitted.extend(self.recovered.unknown.iter().cloned());
        evidence.omitted.extend(scenario.missing_schedules(true));
        evidence
    }

    /// Describes each recovery invariant that holds, and adds that to what is covered.
    fn summarize_recovery(&mut self, evidence: &mut Evidence) -> Vec<String> {
        let found = &self.findings.found;
        let bounds = &mut self.stats.facts.recovery;
        bounds.retain(|(name, _)| found.iter().all(|(violation, _)| violation.invariant != *name));

        let summaries =
            Vec::from_iter(bounds.iter().map(|(name, bound)| format!("`{name}` {bound}")));
        if !summaries.is_empty() {
            evidence.covered += &format!("; after faults stop: {}", summaries.join("; "));
        }
        summaries
    }

    /// Adds what an exhaustive search without a violation has assumed, or has never seen.
    fn add_untested(&mut self, evidence: &mut Evidence, unaccepted: &Unaccepted) {
        let Conclusion { scenario, limits, states, .. } = *self;
        let Conclusion { findings, recovered, prefix: path, .. } = self;
        let facts = &mut self.stats.facts;
        let only = limits.only.as_deref();

        facts.caveats.extend(findings.liveness.covered.take().map(Note::Other));
        facts.caveats.extend(caveats(scenario, CheckedBy::Exploration));

        if let Some(missed) = missed_by_livelock(scenario, CheckedBy::Exploration)
            && !findings.became_quiescent
            && (1..states as u64).contains(&findings.quiescent)
            && !returns_to_quiescence(scenario, path)
        {
            evidence.unreached.push(missed);
        }

        facts.notes = untested(scenario, &findings.unchanged_monitors, findings.became_quiescent);
        facts.notes.extend(findings.untested.drain(..).map(Note::Other));
        facts.notes.extend(unaccepted.notes(scenario));
        evidence.unreached.extend(unaccepted.unreached(scenario, only));

        if scenario.faults.drops == 0 {
            evidence.omitted.extend(scenario.impossible_loss(only));
        }
        let down = if scenario.faults.wipes == 0 { replay::down_after(path) } else { Vec::new() };
        evidence.omitted.extend(scenario.impossible_cuts(only, &down));

        facts.notes.extend(recovered.notes.iter().map(|note| Note::Other(note.to_string())));
        facts.notes.extend(recovered.has_longer_runs.then_some(Note::SlowerRecovery));
        facts.notes.extend(recovered.drifting.iter().map(|name| Note::ReliesOnDelays(name)));
    }

    /// Records that a handler has taken a sample, of which a search tries only one value.
    fn note_samples(&mut self) {
        if !self.findings.has_sampled {
            return;
        }
        let facts = &mut self.stats.facts;
        facts.has_samples |= self.scenario.runtime_kind().is_model();

        let note = Note::Other(one_sample(self.scenario).to_string());
        if self.findings.found.is_empty()
            && self.scenario.protocol.leaves_out().is_none()
            && !facts.notes.contains(&note)
        {
            facts.notes.push(note);
        }
    }

    /// `judged` is the scenario in which counterexamples replay.
    fn into_exploration(
        self,
        judged: &AnyScenario,
        evidence: Evidence,
        recovery: Vec<String>,
    ) -> Exploration {
        let Conclusion { ended, prefix: path, states, mut findings, mut stats, recovered, .. } =
            self;
        let begun_at = path.len();

        let untested = to_strings(&stats.facts.notes);
        if findings.found.is_empty() {
            stats.facts.notes.append(&mut findings.pass_notes);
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
            waypoints: Vec::new(),
            begun_at,
            searched: stats,
            coverage: findings.coverage.map(|coverage| Coverage { begun_at, ..coverage }),
        }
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

/// Returns the evidence of the main search. `states` and `odds` are parts of what it has covered.
fn evidence_of(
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
            if let depth @ 1.. = findings.depth_of(*current) {
                let depth = pluralize(depth, "step");
                evidence.covered = format!("{size}: every schedule of up to {depth}{odds}");
            }
            evidence
                .covered
                .extend(key_caveats(scenario).iter().map(|caveat| format!("; {caveat}")));
            evidence.omitted.push(Omission::Stopped(reason.to_string()));
        }
        SearchEnd::Found if findings.found.is_empty() => {
            let reason = "the search ended at an undecided state".to_string();
            evidence.omitted.push(Omission::Stopped(reason));
        }
        SearchEnd::Found => {
            let reason = "the search ended at what it was looking for".to_string();
            evidence.omitted.push(Omission::Stopped(reason));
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
            let after = if scenario.prefix.is_some() { " after the named prefix" } else { "" };
            let runs = if scenario.has_outline() {
                ", only for the runs that follow the outline"
            } else {
                ""
            };
            evidence.covered = format!("{within}{after}{runs}: {size}{odds}");

            findings.liveness.add_to(&mut evidence, scenario, limits);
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
