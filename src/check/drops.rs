//! Decides whether a search can leave out drops.
//!
//! On unordered links, a message may stay in flight for ever, and delays no other. Take any run, and
//! remove its drops. Each other step is still possible, within the same bounds, and has the same effect
//! on the nodes and the monitors. So unless something depends on the messages in flight, a search without
//! drops meets the same violations and goals, at the same depths.

use crate::check::costs::Costs;
use crate::protocol::Links;
use crate::scenario::InvariantKind;
use crate::system::untyped::{AnyInvariant, AnyScenario};

/// Returns whether the scenario allows drops, and they cannot change the result of its search.
pub(super) fn has_needless_drops(scenario: &AnyScenario) -> bool {
    let may_matter = scenario.links != Links::Unordered
        || scenario.has_connections()
        || scenario.reads_messages()
        // A drop lets a client give up.
        || scenario.has_waiting_scripts()
        || scenario.may_outline_drop()
        || !scenario.invariants.iter().all(|invariant| ignores_drops(scenario, invariant));
    scenario.faults.drops > 0 && !may_matter
}

/// Returns the scenario with only the invariants that need no drops, if a second search may check those.
pub(super) fn part_without_drops(scenario: &AnyScenario) -> Option<AnyScenario> {
    // Two searches of a service would share what it learns. The known violation of another invariant
    // would no longer end a path.
    if !Costs::of(scenario).runs_ahead || !scenario.protocol.set_aside().is_empty() {
        return None;
    }

    let mut part = scenario.clone();
    part.retain_invariants(|invariant| ignores_drops(scenario, invariant));
    has_needless_drops(&part).then_some(part)
}

fn ignores_drops(scenario: &AnyScenario, invariant: &AnyInvariant) -> bool {
    match invariant.kind() {
        InvariantKind::Node | InvariantKind::Nodes | InvariantKind::Tracking => true,
        InvariantKind::History => {
            !invariant.reads_messages() && !invariant.has_claims(&scenario.protocol)
        }
        InvariantKind::World
        | InvariantKind::Quiescent
        | InvariantKind::Converges
        | InvariantKind::Recovers
        | InvariantKind::Temporal => false,
    }
}
