//! What a search without a violation has proved of each invariant.

use crate::explore::Exploration;
use crate::scenario::InvariantKind;
use crate::scenario::verdict::Omission;
use crate::system::untyped::{AnyInvariant, AnyScenario};

/// Where an invariant is known to hold.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Proof {
    /// In every schedule of up to this many steps.
    UpToDepth(u32),
    /// In every state within the bounds.
    AllStates,
    /// In every infinite behaviour within the bounds. This says nothing about a scenario with wider
    /// ones, because a bound removes the cycles that could violate it.
    AllBehaviours,
}

impl Exploration {
    /// Returns what this search of `scenario` has proved of the invariant `name`.
    pub(crate) fn proof_of(&self, scenario: &AnyScenario, name: &str) -> Option<Proof> {
        let invariant = scenario.find_invariant(name)?;
        let is_finished = self.has_finished(invariant);

        // Fairness and recovery are decided only once a search has ended.
        if invariant.has_claims(&scenario.protocol) {
            return is_finished.then_some(Proof::AllBehaviours);
        }
        if invariant.kind() == InvariantKind::Recovers {
            let recovers = self.searched.facts.recovery.iter().any(|(other, _)| *other == name);
            return (is_finished && recovers).then_some(Proof::AllStates);
        }

        match self.completed {
            _ if is_finished => Some(Proof::AllStates),
            Some(depth @ 1..) => Some(Proof::UpToDepth(depth)),
            Some(_) | None => None,
        }
    }

    /// Returns whether the search has left out nothing that concerns `invariant`.
    fn has_finished(&self, invariant: &AnyInvariant) -> bool {
        // Recovery is checked after everything else, and for each invariant separately.
        let is_unrelated = |omission: &Omission| match omission {
            Omission::FaultNotInjected(_) => {
                !invariant.is_despite_loss() && invariant.max_cuts() == 0
            }
            Omission::Recovery { invariant: other, .. } => other != invariant.name,
            _ => false,
        };
        self.evidence.unreached.is_empty() && self.evidence.omitted.iter().all(is_unrelated)
    }
}
