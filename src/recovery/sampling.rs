//! Samples a few schedules after faults stop, where there are too many to try all.

use indexmap::IndexMap;
use rustc_hash::FxBuildHasher;
use splitbrain_invariants::interrupt;

use crate::random::{Purpose, below, stream};
use crate::recovery::clock::SampledClock;
use crate::recovery::graph::{Graph, RecoveryStatus};
use crate::recovery::interned::Key;
use crate::recovery::lasso::FailingRun;
use crate::recovery::timing::UNTRACKED;

/// How many schedules are sampled.
const SAMPLES: u64 = 4;
/// The seed of all samples, so that a verdict can be repeated.
const SEED: u64 = 0xca1a;

/// What sampled schedules show, from the least serious to the most.
pub(super) enum Sample {
    Recovers,
    /// A schedule reached its limit without recovering. Holds it, and its states.
    CutOff(FailingRun, Vec<Key>),
    Fails(FailingRun),
}

/// Samples schedules from a state, and returns the most serious result.
pub(super) fn sample(graph: &mut Graph<'_>, first: &Key) -> Sample {
    let mut result = Sample::Recovers;
    for run in 0..SAMPLES {
        if graph.parts.rules.is_stability() {
            // Zones are costly, and only needed to find the loop of a schedule that does not pass.
            let mut first = first.clone();
            first[graph.parts.timing_index()] = UNTRACKED;
            if matches!(sample_one(graph, &first, run), Sample::Recovers) {
                continue;
            }
        }
        let mut sampled = sample_one(graph, first, run);
        if graph.parts.terms.take_invalidated() {
            sampled = sample_one(graph, first, run);
        }
        match sampled {
            Sample::Recovers => {}
            Sample::CutOff(..) => result = sampled,
            Sample::Fails(_) => return sampled,
        }
    }
    result
}

fn sample_one(graph: &mut Graph<'_>, first: &Key, run: u64) -> Sample {
    // Simulated clusters are larger than explored ones, so the limits apply to each node.
    let config = graph.parts.rules.config;
    let nodes = graph.parts.scenario.nodes;
    let max_steps = config.steps() as usize * nodes;
    let max_timeouts = usize::from(config.timeouts) * nodes;
    let mut rng = stream(SEED, run, Purpose::Run);
    let mut current = first.clone();
    let mut steps = Vec::new();
    let mut timeouts = 0;
    // The states in which a timer fired; a loop without a timeout may be unfair. Maps the normal
    // form to the number of steps before the state, and the actual state.
    let mut visited: IndexMap<Key, (usize, Key), FxBuildHasher> = IndexMap::default();
    // By message: the last step that could have delivered it, and did not.
    let mut skipped: IndexMap<u32, usize, FxBuildHasher> = IndexMap::default();
    // The last step that depended on the absolute values of terms.
    let mut absolute = None;
    let mut clock = SampledClock::new(&graph.parts, first, &mut rng);
    let finds_loops = first[graph.parts.timing_index()] != UNTRACKED;
    let mut keys = Vec::new();
    // The number of steps before the last state in which the predicate held, and the same for the
    // last one in which it did not, with its index in `keys`.
    let (mut held, mut failed) = (None, None);
    let ending = |steps, reason| FailingRun { steps, reason, ..FailingRun::default() };
    loop {
        interrupt::poll();
        let status = graph.cached_status(&current);
        match status {
            RecoveryStatus::Recovered if clock.is_none() => return Sample::Recovers,
            RecoveryStatus::Recovered => held = Some(steps.len()),
            RecoveryStatus::Pending => failed = Some((steps.len(), keys.len())),
            RecoveryStatus::Panics => return Sample::Fails(ending(steps, graph.reason(&current))),
        }
        let holds = status == RecoveryStatus::Recovered;
        let is_cut_off = match &clock {
            Some(clock) => {
                clock.is_stuck(max_steps) || !holds && clock.is_late() && timeouts > max_timeouts
            }
            None => steps.len() >= max_steps || timeouts > max_timeouts,
        };
        if is_cut_off {
            return Sample::CutOff(ending(steps, graph.reason(&current)), keys);
        }
        let mut actions = graph.parts.actions(&current);
        if clock.as_mut().is_some_and(|clock| clock.advance(holds, &mut actions)) {
            return Sample::Recovers;
        }
        if actions.is_empty() {
            return Sample::Fails(ending(steps, graph.reason(&current)));
        }
        let mut outcomes = Vec::new();
        let action = actions[below(&mut rng, actions.len() as u64) as usize];
        if graph.parts.has_deferred() {
            let messages = actions.iter().filter_map(|(_, action)| action.message());
            skipped.extend(messages.map(|message| (message, steps.len())));
            if let Some(message) = action.1.message() {
                skipped.swap_remove(&message);
            }
        }
        graph.parts.take(&current, action, |step, next| outcomes.push((step, next)));
        let (step, next) = outcomes.swap_remove(below(&mut rng, outcomes.len() as u64) as usize);
        timeouts += usize::from(step.fires());
        if step.fires() && finds_loops {
            let normal = graph.parts.normal(&current).unwrap_or_else(|| current.clone());
            if let Some((before, state)) = visited.insert(normal, (steps.len(), current.clone()))
                && graph.parts.terms.refuted.is_none()
                && (state == current || absolute < Some(before))
                && graph.parts.in_flight(&current).iter().all(|id| skipped.get(id) < Some(&before))
                && clock.as_ref().is_none_or(|clock| clock.are_set_since(before))
                && let Some((_, failed)) = failed.filter(|(steps, _)| *steps >= before)
            {
                let run = ending(steps, graph.reason(keys.get(failed).unwrap_or(&current)));
                let relapses = held >= Some(before);
                return Sample::Fails(FailingRun { loop_start: Some(before), relapses, ..run });
            }
        }
        if let (Some(clock), Some(change)) = (&mut clock, step.timers) {
            clock.apply(graph.parts.timings.change(change), steps.len(), &mut rng);
        }
        if graph.parts.terms.is_absolute(step.before, step.action) {
            absolute = Some(steps.len());
        }
        steps.extend(graph.parts.steps_of(&step));
        if let Some(panicked) = step.panicked {
            return Sample::Fails(ending(steps, panicked));
        }
        keys.push(std::mem::replace(&mut current, next));
    }
}
