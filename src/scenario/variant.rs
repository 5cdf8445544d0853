//! How an engine reads a declaration.
//!
//! An engine works on copies of the type-erased scenario. It may narrow or widen what the user can
//! declare too, such as the nodes, the faults and the list of properties. All else that it changes
//! is in the [`Variant`].

use crate::protocol::Protocol;
use crate::scenario::guards::InputGuard;
use crate::scenario::{RestartCase, Scenario};

/// The rules by which a copy of a scenario is run. The default is the scenario as declared.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub(crate) struct Variant {
    pub(crate) timer_order: OrderUse,
    pub(crate) step_rules: StepRules,
    /// Whether runs continue outside the state constraints.
    pub(crate) ignores_constraints: bool,
    pub(crate) restart_case: RestartCase,
    /// How many nodes may stay down besides a named one, if the budget does not decide that.
    pub(crate) max_down: Option<u16>,
    /// Whether states have the delays of their timers, although no check of liveness needs them.
    pub(crate) keeps_timer_delays: bool,
    /// Set for a file of version 1, whose nodes knew only the sealed machines in their states.
    pub(crate) forgets_machines: bool,
}

/// What a scenario does about the [order](crate::system::timer_order) of a node's timers.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub(crate) enum OrderUse {
    /// Timers fire in any order, but liveness is checked only while they have kept theirs. States that
    /// differ only in the order are equal, so this does not suit a search.
    #[default]
    Observed,
    /// Liveness is checked under every order.
    Ignored,
    /// A search keeps the order, which is a part of each state.
    Enforced,
}

/// Which rules of its scenario a replayed step must obey. After faults stop, they all apply.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub(crate) enum StepRules {
    #[default]
    All,
    /// The input guards and the timing assumptions, but not the bound on clock skew, which no handler affects.
    OnStates,
    None,
    /// Only the guard of a failure detector. Unlike the others, this applies to a simulated run.
    OfDetector,
}

impl<P: Protocol> Scenario<P> {
    pub(crate) fn with_timer_order(&self, timer_order: OrderUse) -> Scenario<P> {
        Scenario { variant: Variant { timer_order, ..self.variant }, ..self.clone() }
    }

    /// Removes the timing assumptions, and the input guards other than that of a failure detector.
    pub(crate) fn keep_only_detector_rule(&mut self) {
        self.variant.step_rules = StepRules::OfDetector;
        self.timing_assumptions.clear();
        self.input_guards.retain(|guard| matches!(guard, InputGuard::About(..)));
    }

    pub(crate) fn ignoring_constraints(&self) -> Scenario<P> {
        Scenario { variant: Variant { ignores_constraints: true, ..self.variant }, ..self.clone() }
    }
}
