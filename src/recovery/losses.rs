//! Turns the losses that a recovery search has assumed into steps, so that its run replays.

use crate::protocol::adapters::usage::AdapterUse;
use crate::protocol::{Act, Links, Step};
use crate::recovery::interned::{InFlightFate, InternedParts};
use crate::recovery::{FailingRun, Origin};
use crate::system::untyped::{AnyStep, AnyWorld};
use crate::system::{SearchState, real_loops};

impl InternedParts<'_> {
    /// Adds the steps that lose messages to a run, and confirms it if machines have keys.
    pub(super) fn with_drops(
        &mut self,
        run: FailingRun,
        origin: Origin<'_>,
        fate: InFlightFate,
    ) -> FailingRun {
        let world = match origin {
            Origin::World(world, _) | Origin::State(SearchState { world, .. }) => world,
            Origin::Packed { unpack, .. } => &unpack().world,
            Origin::Interned(_) => unreachable!("only proofs start from such a state"),
        };
        let mut drops = self.drops(world, fate);
        let InternedParts { scenario, cuts, .. } = *self;
        let down = Vec::from_iter(scenario.node_ids().filter(|id| !world.nodes[*id].up));
        let had_drops = run.loop_start.is_some()
            && !down.is_empty()
            && !scenario.timing_assumptions.is_empty()
            && !scenario.restarts_down_nodes();
        let stay_down = if scenario.is_case_of_staying_down() { down } else { Vec::new() };
        let run = FailingRun { dropped: drops.len(), cuts, stay_down, had_drops, ..run };
        drops.extend(self.losses_to_cuts(world));
        let run = run.after_dropping(drops);

        if self.usage.has(AdapterUse::MachineKey) {
            let loop_start = run.loop_start.unwrap_or(run.steps.len());
            real_loops::confirm(
                scenario,
                world.clone(),
                &run.steps,
                loop_start,
                &mut |me, node| {
                    let id = self.intern_node(me, node);
                    self.node_of(id).1.state.clone()
                },
            );
        }
        run
    }

    /// Returns the steps that lose the messages in flight on the links that are cut. A set link
    /// keeps all that were ever sent, so it has no such steps.
    pub(super) fn losses_to_cuts(&self, world: &AnyWorld) -> Vec<AnyStep> {
        let InternedParts { scenario, cuts, .. } = *self;
        let mut drops = Vec::new();
        for (to, mailbox) in scenario.node_ids().zip(&world.mail) {
            let is_live = scenario.restarts_down_nodes() || world.nodes[to].up;
            for (from, message) in mailbox.messages().filter(|(from, _)| cuts.is_cut(*from, to)) {
                let drop = Step::new(to, Act::Drop { from, message: message.clone() });
                drops.extend((is_live && scenario.links != Links::Set).then_some(drop));
            }
        }
        drops
    }

    /// Returns the steps that lose the messages in flight, if `fate` loses them. On set links,
    /// these are the messages whose delivery would have an effect.
    pub(super) fn drops(&mut self, world: &AnyWorld, fate: InFlightFate) -> Vec<AnyStep> {
        if fate == InFlightFate::Delivered {
            return Vec::new();
        }
        let scenario = self.scenario;
        let delivered = self.initial_key(Origin::World(world, None), InFlightFate::Delivered);
        let kept = self.initial_key(Origin::World(world, None), fate);
        let mut drops = Vec::new();
        for (to, mailbox) in scenario.node_ids().zip(&world.mail) {
            for envelope in mailbox.envelopes() {
                let number = self.intern_message(to, envelope);
                let will_restart = !world.nodes[to.index()].up && scenario.restarts_down_nodes();
                let is_on_set = scenario.links == Links::Set;
                let is_in = |key| self.in_flight(key).contains(&number);
                if (is_in(&delivered) || is_on_set && will_restart) && !is_in(&kept) {
                    let from = envelope.from;
                    let message = envelope.message.clone();
                    drops.push(Step::new(to, Act::Drop { from, message }));
                }
            }
        }
        drops
    }
}
