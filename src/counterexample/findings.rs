//! Passes the failures of a search, a simulation or a file to [`finish`], and takes those that it
//! refuses out of the result.

use crate::counterexample::confirm::Refusal;
use crate::counterexample::finish::{Candidate, FailingRun, Finished, Given, finish};
use crate::counterexample::undecided::{finish_searched, finish_simulated};
use crate::counterexample::{Counterexample, FoundBy};
use crate::explore::{Exploration, Found};
use crate::observer::Observer;
use crate::scenario::failure::needs::SimulationSetting;
use crate::scenario::unreplayable::UnreplayableRun;
use crate::scenario::verdict::{Evidence, Omission};
use crate::scenario::{DETERMINISTIC, Violation};
use crate::shrink::faults::ExtraFaults;
use crate::shrink::other_runs::shortest_other_run;
use crate::shrink::search::{is_recovery, proves_shortest};
use crate::shrink::{EarlyStop, Effort, Minimality, Origin, SHORT_TRACE};
use crate::simulate::campaign::sequel::Sequel;
use crate::simulate::{Failure, Plans, Rerun, RunId, Simulation, StallKind};
use crate::system::LivenessViolation;
use crate::system::untyped::{AnyScenario, AnyStep};
use crate::util::words::to_strings;

/// Returns the counterexamples of the first `max` violations of a search that are confirmed.
/// `searched` is the scenario of that search.
pub(crate) fn finish_search(
    explored: &mut Exploration,
    searched: &AnyScenario,
    given: Given<'_>,
    max: usize,
    observer: &mut dyn Observer,
) -> Vec<Finished> {
    let mut finished = Vec::new();
    while finished.len() < max
        && let Some(found) = explored.found.get(finished.len())
    {
        match finish_found(found, explored, searched, given, observer) {
            Ok(one) => finished.push(one),
            Err(refusal) => {
                let refused = explored.found.remove(finished.len());
                if refusal.is_by_replay() && searched.runtime_kind().is_model() {
                    let failure = refused.violation();
                    let run = UnreplayableRun::new(searched, &failure, &refused.trace);
                    explored.facts.unreplayable_run.get_or_insert(run);
                }
                let remaining = explored.found.first().map(Found::violation);
                withdraw(&mut explored.evidence, refused.violation(), &refusal, remaining);
                explored.verdict = explored.evidence.verdict();
            }
        }
    }
    finish_searched(&mut explored.facts, given, observer);
    finished
}

fn finish_found(
    found: &Found,
    explored: &Exploration,
    searched: &AnyScenario,
    given: Given<'_>,
    observer: &mut dyn Observer,
) -> Result<Finished, Refusal> {
    let failure = found.violation();
    let mut candidate = searched_candidate(found.trace.clone(), failure, searched);

    // A breadth-first search of all paths from the initial state leaves nothing to shrink.
    let has_discarded = |omission: &Omission| matches!(omission, Omission::UnsoundReduction(_));
    let is_reduced =
        explored.facts.is_reduced() || explored.evidence.omitted.iter().any(has_discarded);
    // But inputs that it has taken from a strategy can be simplified.
    let is_from_start = explored.begun_at == 0 && !searched.has_outline();
    if is_from_start && !is_reduced && searched.scripts_from_strategy().is_none() {
        if is_shortest(found, explored, searched, observer) {
            candidate.minimality =
                Minimality::Shortest { within: to_strings(&searched.exploration_bounds()) };
        }
        return finish(candidate, given, None, observer);
    }

    observer.found(&format!("`{}` is violated", found.invariant));
    let mut finished = finish(candidate, given, Some(Effort::default()), observer)?;
    // Shrinking has searched only the trace's own budget, and not the scenario's bounds.
    if is_reduced && matches!(finished.file.minimality, Minimality::Shortest { .. }) {
        finished.file.minimality = Minimality::LocallyMinimal;
    }
    Ok(finished)
}

/// Finishes and shrinks a trace that was derived from one of a search.
pub(crate) fn finish_derived(
    trace: Vec<AnyStep>,
    failure: &Violation,
    given: Given<'_>,
    observer: &mut dyn Observer,
) -> Result<Finished, Refusal> {
    let candidate = searched_candidate(trace, failure.clone(), given.scenario);
    finish(candidate, given, Some(Effort::default()), observer)
}

fn searched_candidate(trace: Vec<AnyStep>, facts: Violation, searched: &AnyScenario) -> Candidate {
    Candidate {
        facts,
        nodes: searched.nodes,
        run: FailingRun::Trace(trace),
        found_by: FoundBy::Explore,
        minimality: Minimality::AsFound,
        origin: None,
        extra_faults: ExtraFaults::default(),
        input_seeds: Vec::new(),
    }
}

/// Returns whether a trace of a full search is the shortest that violates its invariant.
fn is_shortest(
    Found { invariant, trace, .. }: &Found,
    explored: &Exploration,
    searched: &AnyScenario,
    observer: &mut dyn Observer,
) -> bool {
    let mut others = explored.found.iter().filter(|other| other.invariant == *invariant);
    others.all(|other| trace.len() <= other.trace.len())
        // Only the prefix of a lasso is a shortest one.
        && LivenessViolation::find(searched, trace, Some(invariant)).is_none()
        && (!is_recovery(searched, invariant)
            || proves_shortest(searched, trace, invariant, observer))
}

/// Receives a confirmed run, with its counterexample if it has one.
type OnFinished<'a> = &'a mut dyn FnMut(&Failure, Option<&Finished>, &dyn Observer);

/// Returns the counterexample of the first failed run that is confirmed, if it has one. Each such run
/// is passed to `on_finished` before the next is shrunk.
pub(crate) fn finish_simulation(
    simulated: &mut Simulation,
    plans: &Plans,
    given: Given<'_>,
    effort: Option<Effort>,
    on_finished: OnFinished<'_>,
    observer: &mut dyn Observer,
) -> Option<Finished> {
    let mut finished = Vec::new();
    let sequel = simulated.sequel.clone();
    retain_confirmed(given.scenario, simulated, |failure| {
        let found = finish_run(failure, plans, sequel.as_deref(), given, effort, observer)?;
        on_finished(failure, found.as_ref(), observer);
        finished.push(found);
        Ok(())
    });
    finish_simulated(simulated, given, observer);
    finished.into_iter().next()?
}

/// Calls `finish` with each failed run, and removes those that it refuses.
fn retain_confirmed(
    scenario: &AnyScenario,
    simulated: &mut Simulation,
    mut finish: impl FnMut(&Failure) -> Result<(), Refusal>,
) {
    let (mut kept, mut refused) = (Vec::new(), Vec::new());
    for failure in simulated.failure.take().into_iter().chain(simulated.others.drain(..)) {
        match finish(&failure) {
            Ok(()) => kept.push(failure),
            Err(refusal) => refused.push((failure, refusal)),
        }
    }

    for (failure, refusal) in refused {
        if refusal.is_by_replay() && scenario.runtime_kind().is_model() {
            let run = UnreplayableRun::new(scenario, &failure.violation, &failure.trace);
            simulated.unreplayable.get_or_insert(run);
        }
        let remaining = kept.first().map(|failure| failure.violation.clone());
        simulated.failures = simulated.failures.saturating_sub(failure.alike);
        withdraw(&mut simulated.evidence, failure.violation, &refusal, remaining);
        simulated.verdict = simulated.evidence.verdict();
    }
    let mut kept = kept.into_iter();
    (simulated.failure, simulated.others) = (kept.next(), kept.collect());
}

/// Returns the counterexample of a failed run. It has none if a handler is nondeterministic, or if
/// recording the run was interrupted. If it stays long, a run of the `sequel` may replace it.
pub(crate) fn finish_run(
    failure: &Failure,
    plans: &Plans,
    sequel: Option<&Sequel>,
    mut given: Given<'_>,
    effort: Option<Effort>,
    observer: &mut dyn Observer,
) -> Result<Option<Finished>, Refusal> {
    let Failure { run, ref plan, ref violation, replays, stalls, .. } = *failure;
    if !stalls && !replays {
        return Ok(None);
    }

    // A written plan has its own workload. Under other faults, progress may need the scenario's.
    if matches!(plans, Plans::Given(_)) && !stalls {
        given.simulation = SimulationSetting::overriding(given.scenario, plan.workload.repeats);
    }

    observer.found(&format!("{} violates `{}`", RunId::of(run), violation.invariant));
    let mut finished = finish(candidate_of(failure, given.scenario), given, effort, observer)?;
    if let (Some(sequel), Some(effort)) = (sequel, effort)
        && !stalls
        && !given.scenario.runtime_kind().is_programs()
        && violation.invariant != DETERMINISTIC
        && finished.file.steps_taken() > SHORT_TRACE
        && EarlyStop::of(&finished.shrinking.stages) != Some(EarlyStop::Interrupted)
    {
        try_another_run(&mut finished, (sequel, failure), given, effort, observer);
    }
    Ok(Some(finished))
}

fn candidate_of(failure: &Failure, scenario: &AnyScenario) -> Candidate {
    let Failure { seed, run, ref plan, ref violation, ref trace, stalls, .. } = *failure;
    let failing = if stalls {
        let (plan, steps) = (plan.clone(), trace.len() as u64);
        FailingRun::Stall(Rerun { seed, run, plan, steps, later: StallKind::Unknown })
    } else {
        FailingRun::Trace(trace.clone())
    };
    Candidate {
        facts: violation.clone(),
        nodes: scenario.nodes,
        run: failing,
        found_by: FoundBy::Simulate { seed, run },
        minimality: Minimality::AsFound,
        origin: Some(Origin { seed, run, plan: plan.clone() }),
        extra_faults: ExtraFaults::default().with_simulated(scenario, plan),
        input_seeds: Vec::new(),
    }
}

/// Shrinks a later failure of the same kind, and keeps the shorter counterexample.
fn try_another_run(
    best: &mut Finished,
    after: (&Sequel, &Failure),
    given: Given<'_>,
    effort: Effort,
    observer: &mut dyn Observer,
) {
    let scenario = &given.simulation.applied_to(given.scenario);
    let progress = (best.file.steps_taken(), &mut best.shrinking.tries);
    let other = shortest_other_run(scenario, after, given.known, progress, effort, observer);
    let Some(other) = other.map(|other| candidate_of(&other, given.scenario)) else { return };
    let effort = effort.after(best.shrinking.tries);
    let Ok(other) = finish(other, given, Some(effort), observer) else { return };

    best.shrinking.tries += other.shrinking.tries;
    let steps = other.file.steps_taken();
    // Without stages, a limit may have prevented its replay.
    if let Some(&(last, ..)) = other.shrinking.stages.last()
        && steps < best.file.steps_taken()
    {
        let stop = EarlyStop::of(&other.shrinking.stages).map(|_| last);
        let names = ["another run"].into_iter().chain(stop);
        best.shrinking.stages.extend(names.map(|name| (name, other.file.nodes, steps)));
        (best.scenario, best.file) = (other.scenario, other.file);
    }
}

/// Finishes the failure of a file, which keeps its faults whatever the scenario allows.
#[inline]
pub(crate) fn finish_file(
    file: Counterexample,
    given: Given<'_>,
    effort: Option<Effort>,
    observer: &mut dyn Observer,
) -> Result<Finished, Refusal> {
    let facts = file.failure(given.scenario);
    let scenario = &*facts.for_replay(given.scenario);
    let origin = match file.found_by {
        FoundBy::Simulate { seed, run } if effort.is_some() && file.run.is_none() => {
            Some(Origin::sampled(&given.simulation.applied_to(scenario), seed, run))
        }
        _ => None,
    };
    let (excluded_crashes, effort_to_find) =
        (file.needs().excluded_crashes, file.check().effort_to_find);
    let own = ExtraFaults::default().with_steps(scenario, &file.steps);
    let candidate = Candidate {
        facts,
        nodes: scenario.nodes,
        run: file.run.map_or(FailingRun::Trace(file.steps), FailingRun::Stall),
        found_by: file.found_by,
        minimality: Minimality::AsFound,
        extra_faults: origin.as_ref().map_or(own, |it| own.with_simulated(scenario, &it.plan)),
        origin,
        input_seeds: file.recorded.input_seeds,
    };
    let given = Given { scenario, effort_to_find, excluded_crashes, ..given };
    finish(candidate, given, effort, observer)
}

/// Finishes a new occurrence of the failure of `saved`, without shrinking it.
#[inline]
pub(crate) fn finish_again(
    failure: Counterexample,
    saved: &Counterexample,
    scenario: &AnyScenario,
    observer: &mut dyn Observer,
) -> Result<Finished, Refusal> {
    let scenario = &scenario.with_nodes(failure.nodes);
    let given = Given::as_in(saved, scenario);
    finish_file(failure, given, None, observer)
}

/// Replaces a violation that was refused with the first that remains, and with an omission.
fn withdraw(
    evidence: &mut Evidence,
    refused: Violation,
    refusal: &Refusal,
    remaining: Option<Violation>,
) {
    evidence.violation = remaining;
    evidence.omitted.push(Omission::Unconfirmed { violation: refused, why: refusal.to_string() });
}
