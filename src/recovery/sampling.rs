//! Samples a few schedules after faults stop, where there are too many to try all.

use indexmap::IndexMap;
use rand_chacha::ChaCha8Rng;
use rustc_hash::FxBuildHasher;
use splitbrain_invariants::interrupt;

use crate::protocol::Chooser;
use crate::protocol::adapters::usage::AdapterUse;
use crate::recovery::clock::SampledClock;
use crate::recovery::drift::Schedule;
use crate::recovery::graph::{Graph, RecoveryStatus};
use crate::recovery::interned::{InternedParts, Key, NodeAction, WorldStep};
use crate::recovery::lasso::FailingRun;
use crate::recovery::timing::{TimerModel, UNTRACKED};
use crate::system::untyped::AnyState;
use crate::util::random::{Purpose, below, stream};

/// How many schedules are sampled.
const SAMPLES: u64 = 4;
/// The seed of all samples, so that a verdict can be repeated.
const SEED: u64 = 0xca1a;

/// What sampled schedules show, from the least serious to the most.
pub(super) enum Sample {
    Recovers,
    /// A schedule reached its limit without recovering. Holds it, and its states.
    CutOff(FailingRun, Vec<Key>),
    Fails(FailingRun, Schedule),
}

/// What [`Outbox::sample`](crate::Outbox::sample) returns in a schedule.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum HandlerSamples {
    /// As in a search.
    Zero,
    Random,
}

/// Samples schedules from a state, and returns the most serious result.
pub(super) fn sample(graph: &mut Graph<'_>, first: &Key, samples: HandlerSamples) -> Sample {
    let mut result = Sample::Recovers;
    if !graph.parts.rules.is_stability() && graph.cached_status(first) == RecoveryStatus::Recovered
    {
        return result;
    }

    for run in 0..SAMPLES {
        // Zones are costly, and only needed to find the loop of a schedule that does not pass.
        if graph.parts.timings.model() == TimerModel::Exact
            && matches!(sample_one(graph, first, run, samples, false), Sample::Recovers)
        {
            continue;
        }
        let mut sampled = sample_one(graph, first, run, samples, true);
        while graph.parts.terms.take_invalidated() {
            sampled = sample_one(graph, first, run, samples, true);
        }
        match sampled {
            Sample::Recovers => {}
            // Waiting for a long delay takes many steps, and a search follows in any case.
            Sample::CutOff(..) if !only_confirms(graph) => result = sampled,
            Sample::CutOff(..) | Sample::Fails(..) => return sampled,
        }
    }
    result
}

/// Whether the schedules follow exact delays for `recovers` or `responds`.
fn only_confirms(graph: &Graph<'_>) -> bool {
    graph.parts.timings.model() != TimerModel::first(graph.parts.rules)
}

fn sample_one(
    graph: &mut Graph<'_>,
    first: &Key,
    run: u64,
    samples: HandlerSamples,
    finds_loops: bool,
) -> Sample {
    // Simulated clusters are larger than explored ones, so the limits apply to each node.
    let config = graph.config;
    let nodes = graph.parts.scenario.nodes;
    let max_steps = graph.parts.rules.config.steps() as usize * nodes;
    let max_timeouts = usize::from(config.timeouts) * nodes;
    let mut rng = stream(SEED, run, Purpose::Run);
    let mut current = first.clone();
    let mut steps = Vec::new();
    let mut timeouts = 0;
    // The states in which a timer fired; a loop without a timeout may be unfair. Maps the normal
    // form to the number of steps before the state, and the actual state's index in `schedule`.
    let mut visited: IndexMap<Key, (usize, usize), FxBuildHasher> = IndexMap::default();
    // By message: the last step that could have delivered it, and did not.
    let mut skipped: IndexMap<u32, usize, FxBuildHasher> = IndexMap::default();
    // The last step that may have depended on the absolute values of terms.
    let mut absolute = None;
    let mut clock = SampledClock::new(&graph.parts, first, &mut rng);
    if !finds_loops {
        current[graph.parts.timing_index()] = UNTRACKED;
    }
    let mut live = vec![None; nodes];
    let mut schedule = Schedule::default();
    // By report: the number of steps before it was last repeated, or would have had no effect.
    let mut reports = Vec::new();
    graph.parts.add_reports(first, &mut reports);
    let mut reports = Vec::from_iter(reports.into_iter().map(|report| (report, None)));
    // The number of steps before the last state in which the predicate held, and the same for the
    // last one in which it did not, with its index in `schedule`.
    let (mut held, mut failed) = (None, None);
    let ending = |steps, reason| FailingRun { steps, reason, ..FailingRun::default() };
    loop {
        interrupt::poll();
        let status = graph.cached_status(&current);
        match status {
            RecoveryStatus::Recovered if !graph.parts.rules.is_stability() => {
                return Sample::Recovers;
            }
            RecoveryStatus::Recovered => held = Some(steps.len()),
            RecoveryStatus::Pending => failed = Some((steps.len(), schedule.len())),
            RecoveryStatus::Panics => {
                return Sample::Fails(ending(steps, graph.reason(&current)), schedule);
            }
        }
        let holds = status == RecoveryStatus::Recovered;
        let is_cut_off = match &clock {
            Some(_) if finds_loops && only_confirms(graph) && steps.len() >= max_steps => true,
            Some(clock) => {
                clock.is_stuck(max_steps) || !holds && clock.is_late() && timeouts > max_timeouts
            }
            None => steps.len() >= max_steps || timeouts > max_timeouts,
        };
        if is_cut_off {
            return Sample::CutOff(ending(steps, graph.reason(&current)), schedule.states_from(0));
        }
        let mut actions = graph.parts.actions(&current);
        let repeats = Vec::from_iter(
            actions.extract_if(.., |(_, action)| graph.parts.is_repeat(&current, *action)),
        );
        let only_repeats = actions.is_empty() && !repeats.is_empty();
        if only_repeats || !repeats.is_empty() && below(&mut rng, 2) == 0 {
            actions.clone_from(&repeats);
        }
        if let Some(clock) = clock.as_mut().filter(|_| only_repeats) {
            clock.wait_for_report();
        }
        if clock.as_mut().is_some_and(|clock| clock.advance(holds, &mut actions)) {
            return Sample::Recovers;
        }
        if actions.is_empty() {
            return Sample::Fails(ending(steps, graph.reason(&current)), schedule);
        }
        let action = actions[below(&mut rng, actions.len() as u64) as usize];
        if graph.parts.has_deferred() {
            let messages = actions.iter().filter_map(|(_, action)| action.message());
            skipped.extend(messages.map(|message| (message, steps.len())));
            if let Some(message) = action.1.message() {
                skipped.swap_remove(&message);
            }
        }
        let (step, next, is_random) =
            take(&mut graph.parts, &current, action, samples, &mut live[action.0], &mut rng);
        if step.fires() {
            graph.record_forced(&current);
        }
        let has_waited = step.fires() || only_repeats;
        timeouts += usize::from(has_waited);
        if has_waited && finds_loops {
            let normal = graph.parts.normal(&current).unwrap_or_else(|| current.clone());
            if let Some((before, index)) = visited.insert(normal, (steps.len(), schedule.len()))
                && (schedule.state(index) == Some(&current) || absolute < Some(before))
                && reports.iter().all(|(_, served)| *served >= Some(before))
                && graph.parts.in_flight(&current).iter().all(|id| skipped.get(id) < Some(&before))
                && clock.as_ref().is_none_or(|clock| clock.are_set_since(before))
                && let Some((_, failed)) = failed.filter(|(steps, _)| *steps >= before)
            {
                schedule.repeat_from(index);
                if graph.needs_fixed_samples(&schedule) {
                    return Sample::Recovers;
                }
                if schedule.state(index) != Some(&current) {
                    graph.check_higher_terms(&schedule.states_from(index));
                }
                let run = ending(steps, graph.reason(schedule.state(failed).unwrap_or(&current)));
                let relapses = held >= Some(before);
                let run = FailingRun { loop_start: Some(before), relapses, ..run };
                return Sample::Fails(run, schedule);
            }
        }
        for (report, served) in reports.iter_mut().filter(|_| has_waited || !repeats.is_empty()) {
            let is_own = |(_, action): &NodeAction| action.message() == Some(*report);
            if is_own(&action) || !repeats.iter().any(is_own) {
                *served = Some(steps.len());
            }
        }
        if let (Some(clock), Some(change)) = (&mut clock, step.timers) {
            clock.apply(graph.parts.timings.change(change), steps.len(), &mut rng);
        }
        if is_random || graph.parts.terms.is_absolute(step.before, step.action) {
            absolute = Some(steps.len());
        }
        steps.extend(graph.parts.steps_of(&step));
        schedule.push(std::mem::replace(&mut current, next), &step);
        if let Some(panicked) = step.panicked {
            return Sample::Fails(ending(steps, panicked), schedule);
        }
    }
}

/// Takes an action with a random outcome. Also returns whether its handler has random samples.
///
/// `live` is the node's latest state, with its id. It has the machines, which the stored one may not.
fn take(
    parts: &mut InternedParts<'_>,
    key: &[u32],
    (node, action): NodeAction,
    samples: HandlerSamples,
    live: &mut Option<(u32, AnyState)>,
    rng: &mut ChaCha8Rng,
) -> (WorldStep, Key, bool) {
    let chooser = |rng: &mut ChaCha8Rng| {
        Chooser::Random(Box::new(stream(below(rng, u64::MAX), 0, Purpose::Run)))
    };

    // One call steps a machine in place. Each further one would replay all its events. With a key, the
    // states of a loop repeat, and need no call.
    let is_cached = parts.cached_outcomes(key[node], action).is_some();
    let is_in_place = parts.usage.has(AdapterUse::History)
        || parts.usage.has(AdapterUse::MachineKey) && !is_cached;
    if is_in_place {
        let state = live.take().filter(|(id, _)| *id == key[node]).map(|(_, state)| state);
        let state = state.unwrap_or_else(|| parts.node(key, node).state.clone());
        let (outcome, state) = parts.call_on(state, (key[node], action), chooser(rng));
        *live = Some((outcome.node, state));
        let (step, next) = parts.take(key, (node, action), &outcome);
        let has_choices = !outcome.choices.is_empty();
        if !has_choices && !is_cached {
            parts.cache(key[node], action, [outcome].into());
        }
        return (step, next, has_choices);
    }

    let outcomes = parts.outcomes(key[node], action);
    let outcome = &outcomes[below(rng, outcomes.len() as u64) as usize];
    let random = (outcome.has_samples && samples == HandlerSamples::Random)
        .then(|| parts.call_with(key[node], action, chooser(rng)));
    let (step, next) = parts.take(key, (node, action), random.as_ref().unwrap_or(outcome));
    (step, next, random.is_some())
}
