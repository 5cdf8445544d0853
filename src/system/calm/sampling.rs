//! Samples a few schedules after faults stop, where there are too many to try all.

use indexmap::IndexMap;
use rustc_hash::FxBuildHasher;
use splitbrain_invariants::interrupt;

use crate::random::{Purpose, below, stream};
use crate::system::calm::graph::{Graph, RecoveryStatus};
use crate::system::calm::lasso::LostRun;
use crate::system::calm::numbered::Key;

/// How many schedules are sampled.
const SAMPLES: u64 = 4;
/// The seed of all samples, so that a verdict can be repeated.
const SEED: u64 = 0xca1a;

/// What sampled schedules show, from the least serious to the most.
pub(super) enum Sample {
    Recovers,
    /// A schedule reached its limit without recovering.
    CutOff,
    Fails(LostRun),
}

/// Samples schedules from a state, and returns the most serious result.
pub(super) fn sample(graph: &mut Graph<'_>, first: &Key) -> Sample {
    let mut result = Sample::Recovers;
    for run in 0..SAMPLES {
        let mut sampled = sample_one(graph, first, run);
        if graph.parts.terms.take_back() {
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
    let (calm, nodes) = (graph.parts.rules.calm, graph.parts.scenario.nodes);
    let most_steps = calm.steps() as usize * nodes;
    let most_timeouts = usize::from(calm.timeouts) * nodes;
    let mut random = stream(SEED, run, Purpose::Run);
    let (mut here, mut steps, mut timeouts) = (first.clone(), Vec::new(), 0);
    // The states in which a timer fired; a loop without a timeout may be unfair. Maps the normal
    // form to the number of steps before the state, and the actual state.
    let mut known: IndexMap<Key, (usize, Key), FxBuildHasher> = IndexMap::default();
    // By message: the last step that could have delivered it, and did not.
    let mut passed_over: IndexMap<u32, usize, FxBuildHasher> = IndexMap::default();
    // The last step that depended on the absolute values of terms.
    let mut absolute = None;
    loop {
        interrupt::poll();
        let status = graph.status(&here);
        if status == RecoveryStatus::Recovered {
            return Sample::Recovers;
        }
        let wrong = |graph: &Graph<'_>| {
            graph.wrong(&here).err().map(|wrong| wrong.to_string()).unwrap_or_default()
        };
        let fails = |steps, again, wrong: String| {
            let (dropped, hopeless, has_way_out) = (0, None, false);
            Sample::Fails(LostRun { steps, dropped, again, hopeless, has_way_out, wrong })
        };
        if status == RecoveryStatus::Panics {
            return fails(steps, None, wrong(graph));
        }
        if steps.len() >= most_steps || timeouts > most_timeouts {
            return Sample::CutOff;
        }
        let actions = graph.parts.actions(&here);
        if actions.is_empty() {
            return fails(steps, None, wrong(graph));
        }
        let mut outcomes = Vec::new();
        let action = actions[below(&mut random, actions.len() as u64) as usize];
        if graph.parts.has_deferred() {
            let letters = actions.iter().filter_map(|(_, action)| action.letter());
            passed_over.extend(letters.map(|letter| (letter, steps.len())));
            if let Some(letter) = action.1.letter() {
                passed_over.swap_remove(&letter);
            }
        }
        graph.parts.take(&here, action, |taken, next| outcomes.push((taken, next)));
        let (taken, next) =
            outcomes.swap_remove(below(&mut random, outcomes.len() as u64) as usize);
        if taken.fires() {
            let normal = graph.parts.normal(&here).unwrap_or_else(|| here.clone());
            if let Some((before, state)) = known.insert(normal, (steps.len(), here.clone()))
                && graph.parts.terms.refuted.is_none()
                && (state == here || absolute < Some(before))
                && graph.parts.mail(&here).iter().all(|it| passed_over.get(it) < Some(&before))
            {
                return fails(steps, Some(before), wrong(graph));
            }
            timeouts += 1;
        }
        if graph.parts.terms.is_absolute(taken.before, taken.action) {
            absolute = Some(steps.len());
        }
        steps.extend(graph.parts.steps_of(&taken));
        if let Some(panicked) = taken.panicked {
            return fails(steps, None, panicked);
        }
        here = next;
    }
}
