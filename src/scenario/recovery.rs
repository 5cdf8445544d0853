//! The assumptions under which recovery is checked.

use std::borrow::Cow;

use crate::protocol::{Links, Protocol, Span};
use crate::scenario::cuts::CutRule;
use crate::scenario::facts::InFlightLoss;
use crate::scenario::verdict::Omission;
use crate::scenario::{Invariant, InvariantKind, OrderUse, Scenario};

/// The fairness assumptions and limits that apply after faults stop; see
/// [`Invariant::recovers`](crate::Invariant::recovers).
///
/// Start from the default: `RecoveryConfig { timeouts: 100, ..RecoveryConfig::default() }`.
///
#[doc = include_str!("../recovery/details.md")]
#[doc(alias("fairness", "GST"))]
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct RecoveryConfig {
    /// How far timers *drift* from their delays: up to this many timeouts of other timers may overtake
    /// one that stays set. Setting it again resets the count.
    ///
    /// A failure that needs drift is a warning, unless the property must hold
    /// [despite drift](crate::Invariant::despite_drift). In a transition system, whose actions have no
    /// delays, this number is an assumption. [`Invariant::stabilizes`](crate::Invariant::stabilizes)
    /// does not use it.
    pub overtaken: u8,
    /// A run is followed for this many timeouts, and for 100 times as many steps. If it has not
    /// recovered by then, the check is inconclusive.
    pub timeouts: u16,
}

impl RecoveryConfig {
    /// Returns the number of steps for which a run is followed.
    pub(crate) fn steps(self) -> u32 {
        100 * u32::from(self.timeouts)
    }
}

impl Default for RecoveryConfig {
    /// Returns `RecoveryConfig { overtaken: 3, timeouts: 30 }`.
    fn default() -> RecoveryConfig {
        RecoveryConfig { overtaken: 3, timeouts: 30 }
    }
}

/// The settings of one recovery invariant.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct RecoveryRules {
    pub(crate) config: RecoveryConfig,
    /// Set by [`Invariant::despite_loss`](crate::Invariant::despite_loss).
    pub(crate) despite_loss: bool,
    pub(crate) cuts: CutRule,
    /// If the predicate must also stay true: for how long it must do so in a sampled schedule.
    pub(crate) stable_for: Option<Span>,
}

impl RecoveryRules {
    pub(crate) fn new(config: RecoveryConfig) -> RecoveryRules {
        RecoveryRules { config, despite_loss: false, cuts: CutRule::UpTo(0), stable_for: None }
    }

    /// Whether the predicate must also stay true.
    #[inline]
    pub(crate) fn is_stability(self) -> bool {
        self.stable_for.is_some()
    }

    /// Whether all messages in flight may be lost at the moment when faults stop.
    pub(crate) fn may_lose_all<P: Protocol>(self, scenario: &Scenario<P>) -> bool {
        scenario.may_lose_all(self.despite_loss)
    }

    /// Whether a message may be lost because it reaches its node before the node restarts.
    pub(crate) fn may_lose_while_down<P: Protocol>(self, scenario: &Scenario<P>) -> bool {
        scenario.may_lose_while_down(self.despite_loss)
    }

    /// Returns the loss that a search covers, or `None` for a transition system.
    pub(crate) fn loss<P: Protocol>(self, scenario: &Scenario<P>) -> Option<InFlightLoss> {
        scenario.protocol.as_transitions().is_none().then(|| match scenario.faults.drops {
            _ if self.may_lose_all(scenario) => InFlightLoss::All,
            0 => InFlightLoss::Never,
            _ => InFlightLoss::WithinBudget,
        })
    }
}

impl<P: Protocol> Invariant<P> {
    /// Whether it is about what happens after faults stop.
    pub(crate) fn is_liveness(&self) -> bool {
        matches!(self.kind(), InvariantKind::Recovers | InvariantKind::Converges)
    }

    /// Whether it applies only to the runs in which the timers of each node keep their order.
    pub(crate) fn keeps_order(&self) -> bool {
        self.is_liveness() && !self.despite_drift && !self.has_former_rules
    }
}

impl<P: Protocol> Scenario<P> {
    /// Whether the state of each node has the order of its timers.
    pub(crate) fn tracks_order(&self) -> bool {
        match self.variant.timer_order {
            OrderUse::Observed => {
                self.invariants.iter().any(Invariant::keeps_order) && self.has_model_timers()
            }
            OrderUse::Ignored => false,
            OrderUse::Enforced => true,
        }
    }

    /// Returns the scenario that judges the failures of a search which has ignored the order.
    pub(crate) fn observing_order(&self) -> Cow<'_, Scenario<P>> {
        match self.variant.timer_order {
            OrderUse::Ignored => Cow::Owned(self.with_timer_order(OrderUse::Observed)),
            OrderUse::Observed | OrderUse::Enforced => Cow::Borrowed(self),
        }
    }

    /// Whether a run with drift may fail without violating `invariant`.
    pub(crate) fn ignores_drift(&self, invariant: &Invariant<P>) -> bool {
        invariant.is_liveness()
            && !invariant.despite_drift
            && self.protocol.as_transitions().is_none()
    }

    /// Returns the scenario in which a run with drift violates `invariant`, unless it does already.
    pub(crate) fn judging_drift(&self, invariant: &str) -> Option<Scenario<P>> {
        let index = self.invariants.iter().position(|it| it.name == invariant)?;
        self.ignores_drift(&self.invariants[index]).then(|| {
            let mut scenario = self.clone();
            scenario.invariants[index].despite_drift = true;
            scenario
        })
    }

    /// Returns the scenario in which timers keep their order and delays for `invariant`, unless they do
    /// already.
    pub(crate) fn without_drift(&self, invariant: &str) -> Option<Scenario<P>> {
        let has_drift = |it: &Invariant<P>| it.is_liveness() && !it.keeps_order();
        let index = self.invariants.iter().position(|it| it.name == invariant && has_drift(it))?;
        let mut scenario = self.clone();
        let invariant = &mut scenario.invariants[index];
        (invariant.despite_drift, invariant.has_former_rules) = (false, false);
        Some(scenario)
    }

    /// Returns an omission if the invariant `only`, or any, must hold despite a loss that only drops
    /// can cause here. The caller knows that there are none.
    pub(crate) fn impossible_loss(&self, only: Option<&str>) -> Option<Omission> {
        // With `lost_only_when_down`, no loss between live nodes was requested.
        if self.allows_implicit_loss() || self.lost_only_when_down || self.nodes == 1 {
            return None;
        }
        let invariant = self.invariants.iter().find(|invariant| {
            only.is_none_or(|only| only == invariant.name) && invariant.is_despite_loss()
        })?;
        let cause =
            if self.links == Links::Fifo { "on FIFO links" } else { "under timers_wait_for" };
        let alternative = match self.max_crashes() {
            0 => "",
            _ => ", or `.lost_only_when_down()` if only a crash loses messages",
        };
        Some(Omission::FaultNotInjected(format!(
            "despite_loss of `{}` loses no message between live nodes {cause}: add `drops: 1` to the \
             faults{alternative}",
            invariant.name
        )))
    }
}
