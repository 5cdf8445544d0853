//! A run that passes waypoints, and the removal of the steps that it does not need.

use crate::explain::outline::as_shown;
use crate::scenario::outline::count_happening;
use crate::system::SearchState;
use crate::system::untyped::{AnyScenario, AnyStep};

/// A longer run is shown as it is, because shortening takes quadratic time.
const MAX_STEPS: usize = 200;

/// A run, and the number of its steps up to each waypoint that it reaches.
pub(super) struct Run {
    pub(super) steps: Vec<AnyStep>,
    pub(super) ends: Vec<usize>,
    /// The number of steps before the search began.
    pub(super) start: usize,
}

impl Run {
    /// Removes each step without which the run passes as many of the scenario's waypoints.
    pub(super) fn shorten(&mut self, scenario: &AnyScenario) {
        if self.steps.len() - self.start > MAX_STEPS {
            return;
        }
        let (first, _) = SearchState::after_trace(scenario, &self.steps[..self.start]);
        for skipped in (self.start..self.steps.len()).rev() {
            if let Some(shorter) = self.without(scenario, &first, skipped) {
                *self = shorter;
            }
        }
    }

    /// Leaves out one step, and the later ones that it has made possible.
    fn without(&self, scenario: &AnyScenario, first: &SearchState, skipped: usize) -> Option<Run> {
        let Run { start, .. } = *self;
        let mut steps = self.steps[..start].to_vec();
        let mut ends = Vec::from_iter(self.ends.iter().copied().filter(|end| *end == start));
        let (mut state, mut out) = (first.clone(), scenario.outbox());

        for (index, step) in self.steps.iter().enumerate().skip(start) {
            if index == skipped || ends.len() == self.ends.len() || !state.allows(scenario, step) {
                continue;
            }
            let (shown, mut after) = (as_shown(scenario, &state, step), None);
            state.outcomes(scenario, step, &mut out, |taken, next, (_, outbox)| {
                if taken == *step && next.panicked.is_none() && scenario.includes(&next.world) {
                    let nodes = (&scenario.protocol, &next.world.nodes[..]);
                    let waypoints = &scenario.waypoints[ends.len()..self.ends.len()];
                    after =
                        Some((count_happening(waypoints, (&shown, &outbox.events), nodes), next));
                }
            });
            let (passed, next) = after?;
            state = next;
            steps.push(step.clone());
            ends.resize(ends.len() + passed, steps.len());
        }
        (ends.len() == self.ends.len()).then_some(Run { steps, ends, start })
    }
}
