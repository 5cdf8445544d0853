//! Replays the steps of a stalled run, which may be millions.

use std::sync::Arc;

use splitbrain_invariants::interrupt;

use crate::system::monitors::Observations;
use crate::system::starts::initial_step_count;
use crate::system::untyped::{AnyOutbox, AnyScenario, AnyStep};
use crate::system::{SearchState, Start};

/// The most messages that are kept for a node that stays down. Each further one would slow every send.
const MAX_UNDELIVERABLE: usize = 256;

pub(super) struct LongReplay<'a> {
    scenario: &'a AnyScenario,
    steps: &'a [AnyStep],
    /// The number of steps that have been taken.
    taken: usize,
    /// By node: the number of steps up to its last one.
    active_until: Vec<usize>,
    pub(super) state: SearchState,
    /// The output of the last step.
    pub(super) out: AnyOutbox,
}

impl<'a> LongReplay<'a> {
    /// Starts the nodes. `steps` must be all those of the run.
    pub(super) fn new(scenario: &'a AnyScenario, steps: &'a [AnyStep]) -> Self {
        let mut active_until = vec![0; scenario.nodes];
        for (index, step) in steps.iter().enumerate() {
            active_until[step.node.index()] = index + 1;
        }
        LongReplay {
            scenario,
            steps,
            taken: initial_step_count(steps),
            active_until,
            state: Start::of_trace(scenario, steps).state,
            out: scenario.outbox(),
        }
    }

    /// Takes the next step.
    pub(super) fn take(&mut self) -> Observations {
        interrupt::poll();
        let observations = self.state.take(self.scenario, &self.steps[self.taken], &mut self.out);
        self.taken += 1;

        let world = &mut self.state.world;
        for (to, _) in &self.out.sends {
            let mailbox = &mut world.mail[to.index()];
            if mailbox.envelopes().len() > MAX_UNDELIVERABLE
                && !world.nodes[to.index()].up
                && self.active_until[to.index()] <= self.taken
            {
                Arc::make_mut(mailbox).truncate(MAX_UNDELIVERABLE);
            }
        }
        observations
    }

    /// Takes the steps before the one with this index.
    pub(super) fn skip_to(&mut self, index: usize) {
        while self.taken < index {
            self.take();
        }
    }
}
