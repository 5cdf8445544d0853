//! Marks the waypoints of an outline in a trace, and draws the run that has followed most of them.

use crate::explain::CompactDiagram;
use crate::explain::connections::is_discarded;
use crate::explain::described::Wording;
use crate::explain::label::displayed_act;
use crate::explain::rendered::RenderedTrace;
use crate::explain::renderer::render_from;
use crate::protocol::{Act, Step, World};
use crate::scenario::outline::{
    FurthestRun, Waypoint, count_happening, count_observed, may_begin_with_event,
};
use crate::system::SearchState;
use crate::system::replay::without_monitors;
use crate::system::starts::{initial_choices, initial_step_count};
use crate::system::untyped::{AnyProtocol, AnyScenario, AnyStep};

impl FurthestRun {
    /// Describes a run, of which `ends` has the number of steps up to each waypoint that it reaches.
    pub(crate) fn of(scenario: &AnyScenario, steps: &[AnyStep], ends: &[usize]) -> FurthestRun {
        let waypoints = scenario.describe_waypoints();
        let missed = waypoints.get(ends.len()).cloned();
        let reached = Vec::from_iter(waypoints.into_iter().zip(ends.iter().copied()));

        let (mut trace, world) = render_from(
            &without_monitors(scenario),
            None,
            steps,
            Wording::Described { violated: None },
        );
        mark(scenario, ends, steps.len(), &mut trace);
        let diagram = CompactDiagram::with_final_states(scenario, (trace, world), None).to_text();
        FurthestRun { reached, missed, diagram }
    }
}

/// Marks the waypoints that the steps of a counterexample pass. A violation need not wait for the last
/// one, and shrinking keeps only what it needs.
pub(super) fn mark_waypoints(scenario: &AnyScenario, steps: &[AnyStep], trace: &mut RenderedTrace) {
    if !scenario.has_outline() {
        return;
    }
    let scenario = &without_monitors(scenario);
    let prefix = scenario.prefix.as_ref().filter(|(_, prefix)| steps.starts_with(prefix));
    let start = prefix.map_or(0, |(_, prefix)| prefix.len()).max(initial_step_count(steps));
    let (mut state, _) = SearchState::after_trace(scenario, &steps[..start]);

    let mut ends =
        vec![start; count_at_beginning(scenario, &scenario.waypoints, &steps[..start], &state)];
    let mut out = scenario.outbox();
    for (end, step) in (1..).zip(steps).skip(start) {
        if state.panicked.is_some() || state.world.possible(scenario, step).is_err() {
            break;
        }
        let shown = as_shown(scenario, &state, step);
        state.take(scenario, step, &mut out);
        if state.panicked.is_some() {
            break;
        }

        let nodes = (&scenario.protocol, &state.world.nodes[..]);
        let passed =
            count_happening(&scenario.waypoints[ends.len()..], (&shown, &out.events), nodes);
        ends.resize(ends.len() + passed, end);
    }
    mark(scenario, &ends, steps.len(), trace);
}

/// Returns how many waypoints have happened where an outline begins: in `state`, after `steps`. If those
/// are only the initial choices, the events of `start` count too.
pub(crate) fn count_at_beginning(
    scenario: &AnyScenario,
    waypoints: &[Waypoint<AnyProtocol>],
    steps: &[AnyStep],
    state: &SearchState,
) -> usize {
    if state.panicked.is_some() {
        return 0;
    }

    let mut events = Vec::new();
    if initial_step_count(steps) == steps.len() && may_begin_with_event(waypoints) {
        // The same choices have led to `state` without a panic.
        let _ = World::initial(
            scenario,
            initial_choices(steps),
            &mut scenario.outbox(),
            |me, _, out| {
                events.extend(out.events.iter().map(|event| (me, event.clone())));
            },
        );
    }
    let events = events.iter().map(|(node, event)| (*node, event));
    count_observed(waypoints, events, (&scenario.protocol, &state.world.nodes))
}

fn mark(scenario: &AnyScenario, ends: &[usize], last: usize, trace: &mut RenderedTrace) {
    let mut waypoints = (1..).zip(scenario.describe_waypoints());
    for (end, (number, waypoint)) in ends.iter().zip(&mut waypoints) {
        trace.remarks.push((*end, format!("waypoint {number}: {waypoint}")));
    }
    if let Some((number, missed)) = waypoints.next() {
        trace
            .remarks
            .push((last, format!("this trace does not reach waypoint {number}: {missed}")));
    }
}

/// Returns a step as a trace shows it, which is what a waypoint matches. A forgery is then a delivery,
/// and the arrival of a message on a dead connection a drop.
pub(crate) fn as_shown(scenario: &AnyScenario, before: &SearchState, step: &AnyStep) -> AnyStep {
    let node = &before.world.nodes[step.node.index()];
    let act = match displayed_act(scenario, &step.act) {
        Act::Deliver { from, message } if is_discarded(scenario, node, from, &message) => {
            Act::Drop { from, message }
        }
        act => act,
    };
    Step::new(step.node, act)
}
