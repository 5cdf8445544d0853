//! Samples a few schedules after faults stop, where there are too many to try all.

use indexmap::IndexMap;
use rustc_hash::FxBuildHasher;
use splitbrain_invariants::interrupt;

use crate::random::{Purpose, below, stream};
use crate::recovery::graph::{Graph, RecoveryStatus};
use crate::recovery::interned::Key;
use crate::recovery::lasso::FailingRun;

/// How many schedules are sampled.
const SAMPLES: u64 = 4;
/// The seed of all samples, so that a verdict can be repeated.
const SEED: u64 = 0xca1a;

/// What sampled schedules show, from the least serious to the most.
pub(super) enum Sample {
    Recovers,
    /// A schedule reached its limit without recovering.
    CutOff,
    Fails(FailingRun),
}

/// Samples schedules from a state, and returns the most serious result.
pub(super) fn sample(graph: &mut Graph<'_>, first: &Key) -> Sample {
    let mut result = Sample::Recovers;
    for run in 0..SAMPLES {
        let mut sampled = sample_one(graph, first, run);
        if graph.parts.terms.take_invalidated() {
            sampled = sample_one(graph, first, run);
        }
        match sampled {
            Sample::Recovers => {}
            Sample::CutOff => result = Sample::CutOff,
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
    loop {
        interrupt::poll();
        let status = graph.status(&current);
        if status == RecoveryStatus::Recovered {
            return Sample::Recovers;
        }
        let reason = |graph: &Graph<'_>| {
            graph.check(&current).err().map(|reason| reason.to_string()).unwrap_or_default()
        };
        let fails = |steps, loop_start, reason: String| {
            Sample::Fails(FailingRun {
                steps,
                dropped: 0,
                loop_start,
                unrecoverable_at: None,
                can_recover: false,
                reason,
            })
        };
        if status == RecoveryStatus::Panics {
            return fails(steps, None, reason(graph));
        }
        if steps.len() >= max_steps || timeouts > max_timeouts {
            return Sample::CutOff;
        }
        let actions = graph.parts.actions(&current);
        if actions.is_empty() {
            return fails(steps, None, reason(graph));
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
        if step.fires() {
            let normal = graph.parts.normal(&current).unwrap_or_else(|| current.clone());
            if let Some((before, state)) = visited.insert(normal, (steps.len(), current.clone()))
                && graph.parts.terms.refuted.is_none()
                && (state == current || absolute < Some(before))
                && graph.parts.in_flight(&current).iter().all(|id| skipped.get(id) < Some(&before))
            {
                return fails(steps, Some(before), reason(graph));
            }
            timeouts += 1;
        }
        if graph.parts.terms.is_absolute(step.before, step.action) {
            absolute = Some(steps.len());
        }
        steps.extend(graph.parts.steps_of(&step));
        if let Some(panicked) = step.panicked {
            return fails(steps, None, panicked);
        }
        current = next;
    }
}
