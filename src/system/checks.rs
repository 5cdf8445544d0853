//! Invariant checking in simulation. Each step evaluates only the invariants that it can affect,
//! incrementally where possible.

use splitbrain_invariants::Held;

use crate::protocol::cluster::World;
use crate::protocol::node::{asked, mistaken};
use crate::protocol::{NodeId, Protocol};
use crate::scenario::Scenario;
use crate::scenario::incremental::{Begins, Quicker};
use crate::scenario::invariant::{Invariant, Scope, Watch, held};
use crate::system::settle::settles;
use crate::system::situation::Look;

/// The invariants of a scenario, grouped by when they are checked.
pub(crate) struct Checks<'a, P: Protocol> {
    /// Checked after every step.
    always: Vec<Check<'a, P>>,
    /// Checked when no message can be delivered.
    quiet: Vec<&'a Invariant<P>>,
    /// Checked in states from which the protocol must converge.
    settling: Vec<&'a Invariant<P>>,
}

/// An invariant that is checked after every step.
struct Check<'a, P: Protocol> {
    invariant: &'a Invariant<P>,
    /// Its incremental check, if it has one.
    quicker: Option<Box<dyn Quicker<P>>>,
    /// How often the incremental check has passed.
    passes: u32,
}

impl<'a, P: Protocol> Checks<'a, P> {
    /// Creates the checks for a new run.
    pub(crate) fn begin(scenario: &'a Scenario<P>) -> Checks<'a, P> {
        let mut checks = Checks { always: Vec::new(), quiet: Vec::new(), settling: Vec::new() };
        for invariant in &scenario.invariants {
            let quicker = invariant.still.as_ref().map(Begins::begin);
            match &invariant.scope {
                Scope::Node(_) | Scope::Nodes(_) | Scope::World(_) => {
                    checks.always.push(Check { invariant, quicker, passes: 0 });
                }
                Scope::Quiet(_) => checks.quiet.push(invariant),
                Scope::Settles(..) => checks.settling.push(invariant),
                // The run checks it when its faults stop.
                Scope::Recovers(..) => {}
                // No run can check it, and the campaign reports that.
                Scope::Temporal(_) => {}
                // Monitors check these as they observe the steps.
                Scope::History(_) => {}
            }
        }
        checks
    }

    /// Returns whether all invariants hold, given that they held in the previous state. The caller
    /// catches panics.
    #[inline]
    pub(crate) fn still_hold(
        &mut self,
        scenario: &Scenario<P>,
        world: &World<P>,
        watches: &[Watch<P>],
        look: Look,
    ) -> bool {
        (look.same || self.always.iter_mut().all(|check| check.still_holds(scenario, world, look)))
            && (!look.quiet || self.quiet.iter().all(|quiet| holds(quiet, scenario, world, None)))
            && (!look.settling || self.settling.iter().all(|end| holds(end, scenario, world, None)))
            && (!look.heard || watches.iter().all(|watch| watch.broken.is_none()))
    }
}

impl<P: Protocol> Check<'_, P> {
    #[inline]
    fn still_holds(&mut self, scenario: &Scenario<P>, world: &World<P>, look: Look) -> bool {
        let Check { invariant, quicker, passes } = self;
        if let (Some(quicker), Some(changed)) = (quicker, look.changed)
            && quicker.holds(&scenario.protocol, &world.nodes, changed)
        {
            *passes = passes.wrapping_add(1);
            // Cross-check often enough to expose a wrong incremental check, and rarely enough to be
            // cheap.
            let is_tried = passes.is_power_of_two() || passes.is_multiple_of(1_024);
            if is_tried && !holds(invariant, scenario, world, look.changed) {
                mistaken(&format!(
                    "the incremental check of `{}` passes, but the full check fails",
                    invariant.name
                ));
            }
            return true;
        }
        holds(invariant, scenario, world, look.changed)
    }
}

#[inline]
fn holds<P: Protocol>(
    invariant: &Invariant<P>,
    scenario: &Scenario<P>,
    world: &World<P>,
    changed: Option<NodeId>,
) -> bool {
    says(invariant, scenario, world, changed).is_ok()
}

/// Evaluates an invariant in a global state. `changed` is the node that changed last, or `None` for
/// all nodes. History, recovery and liveness invariants are checked elsewhere.
pub(crate) fn asked_now<P: Protocol>(
    invariant: &Invariant<P>,
    scenario: &Scenario<P>,
    world: &World<P>,
    changed: Option<NodeId>,
) -> Held {
    held(asked(|| says(invariant, scenario, world, changed)))
}

#[inline]
fn says<P: Protocol>(
    invariant: &Invariant<P>,
    scenario: &Scenario<P>,
    world: &World<P>,
    changed: Option<NodeId>,
) -> Held {
    let (protocol, nodes) = (&scenario.protocol, &world.nodes);
    match (&invariant.scope, changed) {
        _ if invariant.only_within_constraint && !scenario.includes(world) => Ok(()),
        (Scope::Node(check), Some(me)) => check(protocol, me, &nodes[me.index()]),
        (Scope::Node(check), None) => {
            scenario.node_ids().try_for_each(|me| check(protocol, me, &nodes[me.index()]))
        }
        (Scope::Nodes(check) | Scope::Quiet(check), _) => check(protocol, nodes),
        (Scope::World(check), _) => check(protocol, world),
        (Scope::Settles(within, well), _) => settles(scenario, nodes, *within, well),
        (Scope::Recovers(..) | Scope::Temporal(_) | Scope::History(_), _) => Ok(()),
    }
}
