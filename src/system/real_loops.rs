//! Repeats a run on real machines, if a search has compared them by their keys.
//!
//! A key that omits state can make a run seem to end or to loop. That is a fault of the adapter, so the
//! check is then inconclusive.

use splitbrain_invariants::interrupt::abandon;

use crate::protocol::{Chooser, NodeId, Shared};
use crate::system::Answer;
use crate::system::untyped::{AnyNode, AnyScenario, AnyState, AnyStep, AnyWorld};

/// A loop is repeated for at least this many steps.
const MIN_STEPS: usize = 5_000;

/// Takes `steps` from `world`, and repeats those from `loop_start` on. Abandons the check unless each
/// has the same result as in the state that the search has `stored` for its node.
pub(crate) fn confirm(
    scenario: &AnyScenario,
    mut world: AnyWorld,
    steps: &[AnyStep],
    loop_start: usize,
    stored: &mut dyn FnMut(NodeId, &Shared<AnyNode>) -> AnyState,
) {
    // The stored states do not have it.
    world.nodes.iter_mut().for_each(|node| node.make_mut().state.order = None);

    let mut out = scenario.outbox();
    let mut take = |world: &mut AnyWorld, step: &AnyStep| {
        world.possible(scenario, step)?;
        out.choices.chooser = Chooser::Script(step.choices.clone());
        let panicked = world.apply(scenario, step, &mut out).err();
        Ok::<_, String>(Answer::capture(&world.nodes[step.node], panicked.as_ref(), &out))
    };

    let repeats = (loop_start..steps.len()).cycle().take(MIN_STEPS.max(steps.len()));
    // By step: its node before it, and the result. The first round of a loop may begin in other states.
    let mut known = vec![None; steps.len()];
    for (count, index) in (0..steps.len()).chain(repeats).enumerate() {
        let step = &steps[index];
        let node = world.nodes[step.node.index()].clone();
        known[index].take_if(|(before, _)| *before != node);
        let twin = known[index].is_none().then(|| world.clone());
        let actual = take(&mut world, step);
        if let Some(mut twin) = twin {
            twin.nodes[step.node.index()].make_mut().state = stored(step.node, &node);
            known[index] = Some((node, take(&mut twin, step)));
        }

        let (_, expected) = known[index].as_ref().expect("it has been computed");
        let difference = match (expected, &actual) {
            (Ok(expected), Ok(actual)) if expected == actual => continue,
            (Ok(expected), Ok(actual)) => expected.diff(actual),
            (Err(why), _) | (_, Err(why)) => why.clone(),
        };
        abandon(scenario.with_node_names(&format!(
            "a run seems to make no progress, but the real machines leave it at step {} (`{step}`: \
             {difference}), so Machine::state_key omits state that affects behaviour",
            count + 1
        )));
    }
}
