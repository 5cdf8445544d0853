//! The settings of `converges`, and the states from which it is checked.

use crate::protocol::{Protocol, Span};
use crate::scenario::{Invariant, Scenario, Scope};

/// The settings of one `converges` invariant.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct ConvergenceRules {
    pub(crate) within: Span,
    /// Set by [`Invariant::despite_loss`].
    pub(crate) despite_loss: bool,
    /// The seed of the delays and choices in the timed run.
    pub(crate) seed: u64,
}

/// Who has messages waiting in a state.
#[derive(Clone, Copy, Default)]
pub(crate) struct Receivers {
    pub(crate) up: bool,
    pub(crate) down: bool,
}

impl ConvergenceRules {
    /// The seed of a search, which is fixed so that a state has one result.
    pub(crate) const SEED: u64 = 0x5e77;

    pub(crate) fn new(within: Span) -> ConvergenceRules {
        ConvergenceRules { within, despite_loss: false, seed: Self::SEED }
    }

    /// Returns the seed that a violation must record.
    pub(crate) fn other_seed(self) -> Option<u64> {
        (self.seed != Self::SEED).then_some(self.seed)
    }

    /// Whether the timed run starts by losing all messages in flight.
    pub(crate) fn loses_all<P: Protocol>(self, scenario: &Scenario<P>) -> bool {
        scenario.may_lose_all(self.despite_loss)
    }

    /// Whether a message to a node that is down waits for the restart.
    pub(crate) fn delivers_after_restart<P: Protocol>(self, case: &Scenario<P>) -> bool {
        case.restarts_down_nodes() && !case.may_lose_while_down(self.despite_loss)
    }

    /// Whether the timed run can start in a state. It has no message in flight, so it must be allowed
    /// to lose those that wait.
    pub(crate) fn can_start<P: Protocol>(self, case: &Scenario<P>, waiting: Receivers) -> bool {
        self.loses_all(case) || !(waiting.up || waiting.down && self.delivers_after_restart(case))
    }
}

impl<P: Protocol> Invariant<P> {
    /// Returns the rules of `converges`, if that has created the invariant.
    pub(crate) fn convergence_rules(&self) -> Option<ConvergenceRules> {
        let Scope::Converges(rules, _) = self.scope else { return None };
        Some(rules)
    }
}

impl<P: Protocol> Scenario<P> {
    /// Returns the scenario that judges a run which claims no violation, such as one made by hand.
    /// `converges` is about another run, which only follows if faults stop.
    pub(crate) fn without_convergence(&self) -> Scenario<P> {
        let mut scenario = self.clone();
        scenario.retain_invariants(|invariant| invariant.convergence_rules().is_none());
        scenario
    }

    /// Whether `condition` holds for the rules of some `converges` invariant.
    pub(crate) fn any_convergence(&self, condition: impl Fn(ConvergenceRules) -> bool) -> bool {
        self.invariants.iter().filter_map(Invariant::convergence_rules).any(condition)
    }
}
