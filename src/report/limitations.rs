//! Collects the facts that are printed with a verdict: the engine's own, and what the check leaves
//! out by design.

use crate::counterexample::finish::Finished;
use crate::explore::{Exploration, Found};
use crate::protocol::Protocol;
use crate::report::early_timeout::early_timeout_note;
use crate::scenario::facts::{Facts, Note};
use crate::scenario::unreplayable::remedy;
use crate::scenario::verdict::{Evidence, Verdict};
use crate::scenario::{DETERMINISTIC, InvariantKind};
use crate::simulate::plan::injectable::fault_notes;
use crate::simulate::plan::traits::RunTraits;
use crate::simulate::run::clock::clamped_clocks;
use crate::simulate::{Campaign, Failure, Plans, RunId, Simulation, TimedFault};
use crate::system::caveats::caveats;
use crate::system::timer_order::{EarlyTimeout, first_out_of_order};
use crate::system::untyped::{AnyAct, AnyScenario, AnyStep};
use crate::system::{CheckedBy, SearchState};
use crate::util::shape::simplified_debug;

/// Completes the `facts` of a result whose search is `explored`. Both they and the `evidence` may cover
/// other engines too.
pub(crate) fn explored_facts(
    scenario: &AnyScenario,
    explored: &Exploration,
    mut facts: Facts,
    evidence: &Evidence,
) -> Facts {
    let verdict = evidence.verdict();
    facts.bounds = scenario.exploration_bounds();
    facts.bounds_hit = explored.cut.iter().map(|bound| scenario.assumption(*bound)).collect();
    if explored.verdict.holds() {
        facts.notes.extend(scenario_notes(scenario));
    }
    facts.notes.extend(explored_notes(scenario, explored).into_iter().map(Note::Other));

    let drift = |found: &Found| drift_note(scenario, &found.invariant, &found.trace);
    facts.notes.extend(explored.found.iter().filter_map(drift));
    facts.notes.extend(explored.found.iter().filter_map(|found| order_note(scenario, found)));

    facts.omitted.clone_from(&evidence.omitted);
    if !matches!(verdict, Verdict::Holds { .. } | Verdict::Inconclusive { .. }) {
        facts.caveats.clear();
    }
    facts
}

fn explored_notes(scenario: &AnyScenario, explored: &Exploration) -> Vec<String> {
    let mut notes = Vec::from_iter(guard_note(scenario, &explored.verdict));
    if explored.facts.unreplayable_run.is_some() {
        let note = "a search can find such a run if it merges values that behave differently, or if \
                    `start` is not deterministic; Scenario::assert_keys tests both";
        notes.push(note.to_string());
    }

    // Ignoring delays only adds schedules, so it qualifies a counterexample and not a pass.
    let protocol = &scenario.protocol;
    let is_timeout = |step: &AnyStep| match &step.act {
        AnyAct::Timeout(timer) => {
            !scenario.is_fault_timer(timer) && !scenario.protocol.is_work(timer)
        }
        _ => false,
    };
    // A protocol that says what a search leaves out has its own model of time.
    if protocol.as_transitions().is_none()
        && protocol.leaves_out().is_none()
        && explored.found.iter().flat_map(|found| &found.trace).any(is_timeout)
    {
        notes.push("exploration ignores timer delays, so a timeout may come early".to_string());
    }
    notes
}

/// Returns the facts of a simulation.
pub(crate) fn simulated_facts(
    scenario: &AnyScenario,
    campaign: &Campaign,
    simulated: &Simulation,
) -> Facts {
    let mut facts = Facts {
        rows: simulated.rows(scenario, campaign.only.as_deref()),
        missed: simulated.missed.clone(),
        bounds: scenario.simulation_bounds(),
        notes: simulated.notes.clone(),
        programs: scenario.runtime_kind().is_programs().then_some(simulated.programs),
        tail: simulated.tail,
        waits_for_slow_runs: scenario.waits_for_slow_runs(),
        omitted: simulated.evidence.omitted.clone(),
        unreplayable_run: simulated.unreplayable.clone(),
        ..Facts::default()
    };

    // A violation needs no greater fault.
    if let Plans::Given(plan) = &campaign.plans
        && !matches!(simulated.verdict, Verdict::Violated { .. })
    {
        facts.notes.splice(..0, clamped_clocks(scenario, plan).into_iter().map(Note::ClampedClock));
    }

    if simulated.verdict.holds() {
        facts.caveats = caveats(scenario, CheckedBy::Simulation);
        facts.notes.extend(scenario_notes(scenario));
        facts.notes.extend(simulated_pass_notes(scenario, campaign, simulated));
    }

    let mut notes = Vec::new();
    // A counterexample has the remedy as its hint.
    let has_no_steps = |it: &Failure| it.violation.invariant == DETERMINISTIC && !it.replays;
    let is_unconfirmed = simulated.failure.is_none() && simulated.unreplayable.is_some();
    if scenario.runtime_kind().is_model()
        && (is_unconfirmed || simulated.failure.iter().any(has_no_steps))
    {
        notes.push(remedy(scenario).to_string());
    }
    notes.extend(audit_note(scenario, &simulated.verdict));

    facts.undecided_runs.extend(simulated.undecided.iter().map(|it| it.to_report(scenario)));
    facts.notes.extend(notes.into_iter().map(Note::Other));
    facts.notes.extend(failed_run_notes(scenario, campaign, simulated));
    if simulated.verdict.holds() && !campaign.twice {
        facts.notes.push(Note::DeterminismUnchecked);
    }
    facts
}

/// Returns the notes on the first failed run of a simulation.
pub(crate) fn failed_run_notes(
    scenario: &AnyScenario,
    campaign: &Campaign,
    simulated: &Simulation,
) -> Vec<Note> {
    let notes =
        [pause_note(scenario, campaign, simulated), guard_note(scenario, &simulated.verdict)];
    notes.into_iter().flatten().map(Note::Other).collect()
}

/// Returns the notes on the counterexample to which a failed run was shrunk.
pub(crate) fn shrunk_run_notes(
    Finished { scenario, file, .. }: &Finished,
    run: &Failure,
) -> Vec<Note> {
    let scenario = &file.failure(scenario).with_cuts(scenario);
    let mut notes = Vec::from_iter(drift_note(scenario, &file.invariant, &file.steps));
    if run.trace != file.steps {
        notes.extend(early_timeout_note(scenario, &file.steps));
    }
    notes
}

/// Returns what a simulation that holds has assumed or left out.
pub(crate) fn simulated_pass_notes(
    scenario: &AnyScenario,
    campaign: &Campaign,
    simulated: &Simulation,
) -> Vec<Note> {
    let mut notes = Vec::new();
    for invariant in &scenario.invariants {
        let name = invariant.name;
        let is_checked = campaign.only.as_ref().is_none_or(|only| only == name);
        if is_checked && let Some(time) = invariant.recovery_rules().and_then(|it| it.stable_for) {
            notes.push(Note::assumed(format!(
                "`{name}` counts as stable once it has held for {time}"
            )));
        }
    }

    let of_goals = scenario.goals.iter().flat_map(|goal| &goal.notes);
    notes.extend(of_goals.filter_map(|note| note(&simulated.measures.counts)).map(Note::Other));
    notes.extend(fault_notes(scenario, &campaign.plans));
    if scenario.has_ungenerated_scripts() {
        let note = "no run mixes the scripts with the generated requests; a strategy \
                    (Protocol::random_inputs) would";
        notes.push(Note::Other(note.to_string()));
    }
    if scenario.has_outline() {
        notes.push(Note::Other(
            "only a search follows the outline, and no simulated run".to_string(),
        ));
    }
    notes
}

/// Explains a missed goal that the user has not written. Each such goal presupposes those before
/// it, so only the first matters.
fn audit_note(scenario: &AnyScenario, verdict: &Verdict) -> Option<String> {
    let Verdict::Vacuous { missing } = verdict else { return None };
    let mut audited = scenario.goals.iter().filter(|goal| goal.required.is_some());
    let goal = audited.find(|goal| missing.iter().any(|name| name == goal.name))?;
    Some(format!("`{}` requires: {}", goal.name, goal.sentence))
}

/// Returns a note if the system may have failed to recover only because its failure detector is
/// taken for an ordinary client.
fn guard_note(scenario: &AnyScenario, verdict: &Verdict) -> Option<String> {
    let Verdict::Violated { invariant, .. } = verdict else { return None };
    let kind = scenario.find_invariant(invariant)?.kind();
    let applies = matches!(kind, InvariantKind::Recovers | InvariantKind::Converges)
        && !scenario.input_guards.is_empty()
        && !scenario.has_guard_about()
        && scenario.max_crashes() > 0;
    let note = "clients send nothing after faults stop; if the input guard models a failure \
                detector, use Scenario::input_guard_about, whose reports continue";
    applies.then(|| note.to_string())
}

/// Returns a note if the declared delays rule out every run that fails to recover after `trace`.
pub(crate) fn drift_note(
    scenario: &AnyScenario,
    invariant: &str,
    trace: &[AnyStep],
) -> Option<Note> {
    let despite_drift = scenario.find_invariant(invariant)?.despite_drift;
    let scenario = &scenario.without_drift(invariant)?;
    let invariant = scenario.find_invariant(invariant)?;
    let (state, _) = SearchState::after_trace(scenario, trace);
    let nodes = &state.world.nodes;
    let needs_drift = scenario.has_drifted(nodes)
        || (despite_drift || scenario.depends_on_order(nodes))
            && state.recovers_without_drift(scenario, invariant);
    needs_drift.then_some(Note::DriftingTimers(invariant.name))
}

/// Returns a note if the trace of a safety violation breaks the order of a node's timers.
fn order_note(scenario: &AnyScenario, found: &Found) -> Option<Note> {
    if scenario.find_invariant(&found.invariant).is_some_and(|it| it.is_liveness()) {
        return None;
    }
    let EarlyTimeout { node, timer, overtaken } = first_out_of_order(scenario, &found.trace)?;
    Some(Note::TimersOutOfOrder {
        invariant: found.invariant.clone(),
        node: scenario.node_name(node),
        timer: scenario.with_node_names(&simplified_debug(&timer)),
        overtaken: scenario.with_node_names(&simplified_debug(&overtaken)),
    })
}

/// Names the long pause of a failing run, because no step of its trace shows that.
fn pause_note(
    scenario: &AnyScenario,
    campaign: &Campaign,
    simulated: &Simulation,
) -> Option<String> {
    if matches!(campaign.plans, Plans::Given(_)) {
        return None;
    }
    let failure = simulated.failure.as_ref()?;
    if !RunTraits::of(scenario, RunId::of(failure.run), &failure.plan).has_long_pause {
        return None;
    }
    let TimedFault { at, lasts, .. } = failure.plan.faults.first()?;
    Some(format!(
        "the plan of the first failing run pauses all nodes for {lasts} at {at}, which makes their \
         timers late; to rule that out, shorten the runs with SimulationConfig::lasts"
    ))
}

/// Returns the notes on a pass that apply to both engines.
pub(crate) fn scenario_notes(scenario: &AnyScenario) -> Vec<Note> {
    let assumed =
        |text: &str, brief: &str| Note::Assumed { text: text.into(), brief: brief.into() };
    let recovers = scenario.has_invariant(InvariantKind::Recovers)
        || scenario.has_invariant(InvariantKind::Converges);

    let mut notes = Vec::new();
    if scenario.invariants.iter().any(|invariant| invariant.is_stability()) {
        notes.push(assumed(
            "stability assumes instant messages, and timers that keep their delays",
            "after faults stop, messages are instant and timers punctual",
        ));
    } else if recovers {
        notes.push(assumed(
            "after faults stop, messages arrive before timeouts, and recovering once is enough",
            "after faults stop, messages arrive before timeouts",
        ));
    }

    if (recovers || scenario.simulation.progress.is_some())
        && scenario.node_ids().any(|node| scenario.is_byzantine_node(node))
    {
        notes.push(assumed(
            "liveness is checked only after Byzantine nodes fall silent",
            "for liveness, Byzantine nodes fall silent",
        ));
    }

    for invariant in scenario.invariants.iter().filter(|invariant| invariant.ignores_responses) {
        let name = invariant.name;
        let note = format!("`{name}` ignores repeated responses, and those to superseded requests");
        notes.push(Note::Detail(note));
    }
    notes
}
