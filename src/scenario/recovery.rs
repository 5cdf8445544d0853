//! The assumptions under which recovery is checked.

use crate::protocol::{Links, Protocol, Span};
use crate::scenario::Scenario;
use crate::scenario::cuts::CutRule;
use crate::scenario::facts::InFlightLoss;
use crate::scenario::verdict::Omission;

/// The fairness assumptions and limits that apply after faults stop; see
/// [`Invariant::recovers`](crate::Invariant::recovers).
///
/// Start from the default: `RecoveryConfig { overtaken: 5, ..RecoveryConfig::default() }`.
///
#[doc = include_str!("../recovery/details.md")]
#[doc(alias("fairness", "GST"))]
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct RecoveryConfig {
    /// How far timers *drift* from their delays: up to this many timeouts of other timers may overtake
    /// one that stays set. Setting it again resets the count.
    ///
    /// Up to the default of 3, only the declared delays decide, and a failure that needs drift is a
    /// warning. With a higher value it is a violation, and so it is in a transition system, whose
    /// actions have no delays. [`Invariant::stabilizes`](crate::Invariant::stabilizes) has no drift.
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
    /// Whether a run with drift is a violation, whatever `config` says.
    pub(crate) judges_drift: bool,
}

impl RecoveryRules {
    pub(crate) fn new(config: RecoveryConfig) -> RecoveryRules {
        let cuts = CutRule::UpTo(0);
        RecoveryRules { config, despite_loss: false, cuts, stable_for: None, judges_drift: false }
    }

    /// Whether a search tries runs in which timers do not keep their delays.
    pub(crate) fn has_drift<P: Protocol>(self, scenario: &Scenario<P>) -> bool {
        !self.is_stability() && scenario.protocol.as_transitions().is_none()
    }

    /// Whether it does, and those runs are no violations.
    pub(crate) fn ignores_drift<P: Protocol>(self, scenario: &Scenario<P>) -> bool {
        self.has_drift(scenario)
            && !self.judges_drift
            && self.config.overtaken <= RecoveryConfig::default().overtaken
    }

    /// Whether the predicate must also stay true.
    #[inline]
    pub(crate) fn is_stability(self) -> bool {
        self.stable_for.is_some()
    }

    /// Whether all messages in flight may be lost at the moment when faults stop.
    pub(crate) fn may_lose_all<P: Protocol>(self, scenario: &Scenario<P>) -> bool {
        scenario.allows_implicit_loss() && (self.despite_loss || scenario.links == Links::Set)
    }

    /// Whether a message may be lost because it reaches its node before the node restarts.
    pub(crate) fn may_lose_while_down<P: Protocol>(self, scenario: &Scenario<P>) -> bool {
        self.despite_loss || scenario.links == Links::Set || scenario.faults.drops > 0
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

impl<P: Protocol> Scenario<P> {
    /// Returns the scenario in which a run with drift violates `invariant`, unless it does already.
    pub(crate) fn judging_drift(&self, invariant: &str) -> Option<Scenario<P>> {
        let index = self.invariants.iter().position(|it| it.name == invariant)?;
        self.invariants[index].recovery_rules().filter(|rules| rules.ignores_drift(self))?;
        let mut scenario = self.clone();
        scenario.invariants[index].recovery_rules_mut("drift").judges_drift = true;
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
            only.is_none_or(|only| only == invariant.name)
                && invariant.recovery_rules().is_some_and(|rules| rules.despite_loss)
        })?;
        let cause =
            if self.links == Links::Fifo { "on FIFO links" } else { "under timers_wait_for" };
        let alternative = match self.faults.crashes {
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
