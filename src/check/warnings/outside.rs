//! The short checks just outside a scenario: with more inputs, more crashes, or one more property.

use crate::check::warnings::short::{Runner, Share};
use crate::check::warnings::survey::{Survey, can_restart, reaccepted_inputs};
use crate::check::warnings::warning::name_nodes;
use crate::check::warnings::{Warning, WarningKind};
use crate::counterexample::finish::{Finished, Given};
use crate::protocol::{Act, ClientId, NodeId};
use crate::scenario::failure::needs::SimulationSetting;
use crate::system::replay::without_monitors;
use crate::system::untyped::{AnyScenario, AnyStep};

// A check that ends as a sample has done about eight budgets of work. A search may take two and a half
// times its share, with its reduced part and its narrower bounds.
const SEARCH_TWICE: Share = Share { after_proof: 0.1, after_sample: 0.02 };
const SAMPLE_REPEATS: Share = Share { after_proof: 0.03, after_sample: 0.35 };
const SEARCH_CRASH: Share = Share { after_proof: 0.02, after_sample: 0.015 };
const SAMPLE_CRASH: Share = Share { after_proof: 0.01, after_sample: 0.06 };
const SEARCH_STUCK: Share = Share { after_proof: 0.02, after_sample: 0.015 };
const SAMPLE_STUCK: Share = Share { after_proof: 0.005, after_sample: 0.02 };

/// The most inputs of a simulated run with repeated scripts. Models keep their counters in bytes, and
/// more inputs would report those that overflow. Longer scripts are still sent twice.
const MAX_REPEATED_INPUTS: usize = 48;

pub(super) fn warn(runner: &mut Runner<'_>) {
    repeat_inputs(runner);
    crash_excluded_nodes(runner);
    look_for_stuck_inputs(runner);
}

/// Returns the copy of a scenario that a short check starts from.
pub(super) fn variant(scenario: &AnyScenario) -> AnyScenario {
    let mut variant = scenario.clone();
    // With fewer nodes, the scripts of a saved trace would differ.
    variant.min_nodes = scenario.nodes;
    // A stalled run has no steps to show which inputs and crashes it needs.
    variant.simulation.progress = None;
    // The change may rule the outline out.
    variant.waypoints.clear();
    variant
}

pub(super) fn given(variant: &AnyScenario) -> Given<'_> {
    Given { known: variant.protocol.set_aside(), ..Given::new(variant) }
}

pub(super) fn repeat_inputs(runner: &mut Runner<'_>) {
    let scenario = &runner.pass.scenario;
    let is_once = runner.request.repeats.or(scenario.simulation.repeats) == Some(false);
    if is_once
        || scenario.waits_without_retries()
        || scenario.generates_all_requests()
        || scenario.scripted_inputs().is_empty()
    {
        return;
    }

    let mut simulated = scenario.clone();
    simulated.simulation.repeats = runner.request.repeats_in(scenario);
    let twice = with_scripts_repeated(scenario, 2);
    let often = with_scripts_repeated(
        scenario,
        (MAX_REPEATED_INPUTS / scenario.scripted_inputs().len()).max(2),
    );

    let found = runner.attempt(WarningKind::RepeatedInputs, |check| {
        let found = match check.search(given(&twice), SEARCH_TWICE)? {
            None if !simulated.repeats() => check.sample(given(&often), SAMPLE_REPEATS)?,
            found => found,
        };
        Ok(found)
    });
    let may_repeat = runner.request.simulates && simulated.repeats();
    match found {
        Some(Some(found)) if may_repeat || follows_scripts(scenario, &found.file.steps) => {
            runner.violate(found)
        }
        Some(Some(found)) => {
            let message =
                format!("`{}` is violated if clients repeat their scripts", found.file.invariant);
            let advice = "set SimulationConfig::repeats(true) if they can, and repeats(false) if each input occurs once";
            let warning = Warning::new(WarningKind::RepeatedInputs, message, advice);
            runner.warn(warning.with_trace(needing_repeats(found)));
        }
        Some(None) => runner.tried("repeated scripts".to_string()),
        None => {}
    }
}

fn with_scripts_repeated(scenario: &AnyScenario, times: usize) -> AnyScenario {
    let mut repeated = variant(scenario);
    for script in &mut repeated.scripts {
        script.inputs = vec![script.inputs.clone(); times].concat();
    }
    repeated
}

/// Records that the check of a fix must repeat the scripts too, unless it does not simulate.
fn needing_repeats(mut found: Finished) -> Finished {
    let simulation = &mut found.file.recorded.check.simulation;
    if *simulation != SimulationSetting::Off {
        *simulation = SimulationSetting::InputsRepeat;
    }
    found
}

/// Returns whether each client sends a prefix of its script.
fn follows_scripts(scenario: &AnyScenario, trace: &[AnyStep]) -> bool {
    scenario.scripts.iter().zip((0..=u8::MAX).map(ClientId)).all(|(script, sender)| {
        let script = Vec::from_iter(script.inputs.iter().map(|(_, input)| input));
        let sent = trace.iter().filter_map(|step| match &step.act {
            Act::Input { client, input } if *client == sender => Some(input),
            _ => None,
        });
        script.starts_with(&Vec::from_iter(sent))
    })
}

fn crash_excluded_nodes(runner: &mut Runner<'_>) {
    let scenario = &runner.pass.scenario;
    let is_excluded = |id: &NodeId| !scenario.can_crash(*id) && !scenario.is_byzantine_node(*id);
    let mut excluded = Vec::from_iter(scenario.node_ids().filter(is_excluded));
    if excluded.is_empty() {
        return;
    }

    let found = runner.attempt(WarningKind::ExcludedCrash, |check| {
        // A `restart` that panics at once says that the node never restarts.
        excluded.retain(|id| can_restart(scenario, *id));
        if excluded.is_empty() {
            return Ok(None);
        }
        let mut crashing = variant(scenario);
        crashing.crash_only(excluded.iter().copied());
        let excluded_crashes = excluded.iter().copied().collect();
        let given = Given { excluded_crashes, ..given(&crashing) };
        let found = match check.search(given, SEARCH_CRASH)? {
            None => check.sample(given, SAMPLE_CRASH)?,
            found => found,
        };
        Ok(found.map(|found| match found.file.needs().excluded_crashes.iter().next() {
            Some(_) => Ok(excluded_crash(found, &crashing)),
            None => Err(Box::new(found)),
        }))
    });
    match found {
        Some(Some(Ok(warning))) => runner.warn(warning),
        Some(Some(Err(found))) => runner.violate(*found),
        Some(None) if !excluded.is_empty() => {
            runner.tried(format!("a crash of {}", name_nodes(scenario, &excluded, "or")));
        }
        _ => {}
    }
}

/// Returns the warning for a counterexample of the scenario in which excluded nodes are `crashing`.
fn excluded_crash(found: Finished, crashing: &AnyScenario) -> Warning {
    let nodes = Vec::from_iter(found.file.needs().excluded_crashes.iter());
    let is_restart = |step: &AnyStep| step.act == Act::Restart && nodes.contains(&step.node);
    let restarts =
        found.file.steps.iter().any(is_restart) || found.file.needs().later.has_restart();
    let keeps_state = || Survey::of(crashing).keeping_state.iter().any(|id| nodes.contains(id));

    let (them, crash, restart) = match nodes.len() {
        1 => ("it", "crashes", "restarts"),
        _ => ("them", "crash", "restart"),
    };
    let advice = format!("if that can happen, add {them} to Scenario::may_crash");
    let (change, advice) = match restarts {
        false => (crash.to_string(), advice),
        true if keeps_state() => (format!("{crash} and {restart}"), advice),
        true => (
            format!("{crash} and {restart} empty"),
            advice + ", and keep in `restart` what is on disk",
        ),
    };
    let names = name_nodes(crashing, &nodes, "and");
    let message = format!("`{}` is violated if {names} {change}", found.file.invariant);
    let mut warning = Warning::new(WarningKind::ExcludedCrash, message, advice).with_trace(found);
    warning.nodes = nodes;
    warning
}

fn look_for_stuck_inputs(runner: &mut Runner<'_>) {
    let scenario = &runner.pass.scenario;
    let stays_down = scenario.down_limit().any > 0;
    // `recovers` does not support clocks, and would go on past a known violation.
    let is_supported = scenario.clocks.of.is_empty() && scenario.protocol.set_aside().is_empty();
    // A strategy may give inputs that are rarely valid.
    let has_script =
        !scenario.scripted_inputs().is_empty() && scenario.scripts_from_strategy().is_none();
    if stays_down || !is_supported || !has_script {
        return;
    }

    let found = runner.attempt(WarningKind::StuckInput, |check| {
        let mut asking = without_monitors(&variant(scenario));
        asking.may_stay_down = None;
        let inputs = reaccepted_inputs(scenario);
        asking.invariants.extend(inputs.iter().map(|input| scenario.acceptance(*input)));
        if inputs.is_empty() {
            return Ok(None);
        }
        let found = match check.search(given(&asking), SEARCH_STUCK)? {
            None => check.sample(given(&asking), SAMPLE_STUCK)?,
            found => found,
        };
        Ok(Some((inputs, found)))
    });
    let Some((inputs, found)) = found.flatten() else { return };
    let Some(found) = found else {
        return runner.tried("whether inputs are accepted again".to_string());
    };

    let Some(input) = inputs.iter().find(|it| it.property_name() == found.file.invariant) else {
        return runner.violate(found);
    };
    let refusal = scenario.with_node_names(&scenario.refusal(*input));
    let is_panic = found.file.failure(&found.scenario).is_panic();
    let message = match is_panic {
        true => format!("after faults stop, there is a panic while {refusal}"),
        false => format!("after faults stop, {refusal} forever"),
    };
    let has_responds = scenario.invariants.iter().any(|invariant| invariant.responses.is_some());
    let advice = match (is_panic, has_responds) {
        (true, false) => "the scenario's bounds may hide it; add Invariant::responds",
        (true, true) => "the scenario's bounds may hide it; read the trace, and widen them",
        (false, false) => {
            "a node may wait for an answer that never comes; add Invariant::responds, and a retry"
        }
        (false, true) => {
            "a node may wait for an answer that never comes, and a refused request opens no \
             obligation; add a retry"
        }
    };
    runner.warn(Warning::new(WarningKind::StuckInput, message, advice).with_trace(found));
}
