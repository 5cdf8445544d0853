//! Separates the hot per-protocol code from the cold, so that different crates can compile them.

use std::fmt::{self, Debug};
use std::sync::Arc;

use crate::protocol::Protocol;
use crate::scenario::invariant::Goal;
use crate::scenario::{
    CheckFactory, InputGuard, Invariant, Scenario, StateConstraint, TimerRule, TimingAssumption,
};
use crate::system::untyped::saved_values::Codec;
use crate::system::untyped::typed::{Typed, world};
use crate::system::untyped::value::Value;
use crate::system::untyped::{AnyInvariant, AnyProtocol, AnyTimerRule};

/// The code through which the engines call the handlers and invariants of the protocol `P`.
///
/// It matters only for build times. Rust compiles generic code in the crate that uses it, so by
/// default the crate that calls [`Catalog::with`] compiles everything for `P`. A library of models
/// can instead compile only the adapter, with optimisation, and leave serialization and other cold
/// code to an unoptimised caller. To do so, mark the function that builds its catalog `#[inline]`,
/// and give each model this method:
///
/// ```
/// # use splitbrain::catalog::Adapter;
/// # trait Listed { type Protocol: splitbrain::Protocol;
/// #[inline(never)]
/// fn adapter() -> Adapter<Self::Protocol> {
///     Adapter::new()
/// }
/// # }
/// ```
///
/// [`Catalog::with`]: crate::catalog::Catalog::with
pub struct Adapter<P: Protocol> {
    // Each of these creates a trait object, which is what makes the compiler generate its methods.
    protocol: fn(Typed<P>) -> AnyProtocol,
    pub(super) message: fn(P::Message) -> Value,
    pub(super) timer: fn(P::Timer) -> Value,
    pub(super) input: fn(P::Input) -> Value,
    pub(super) invariant: fn(&Invariant<P>) -> AnyInvariant,
    pub(super) goal: fn(&Goal<P>) -> Goal<AnyProtocol>,
    pub(super) timer_rule: fn(&TimerRule<P>) -> AnyTimerRule,
    pub(super) timing_assumption: fn(&TimingAssumption<P>) -> TimingAssumption<AnyProtocol>,
    pub(super) input_guard: fn(&InputGuard<P>) -> InputGuard<AnyProtocol>,
    pub(super) constraint: fn(&StateConstraint<P>) -> StateConstraint<AnyProtocol>,
}

impl<P: Protocol> Adapter<P> {
    /// Returns the adapter for `P`, compiled in the calling crate.
    pub fn new() -> Adapter<P> {
        Adapter {
            protocol: |typed| AnyProtocol::new(Arc::new(typed)),
            message: Value::of,
            timer: Value::of,
            input: Value::of,
            invariant,
            goal: |goal| goal.clone().seen_through(),
            timer_rule: TimerRule::lifted,
            timing_assumption: |assumption| {
                assumption.lifted(|message: &Value| Some(message.as_typed()))
            },
            input_guard: |guard| guard.lifted(world::<P>),
            constraint: |constraint| constraint.lifted(world::<P>),
        }
    }

    /// Erases the type of a scenario's protocol.
    pub(super) fn wrap(&self, scenario: Scenario<P>, codec: Option<Arc<dyn Codec>>) -> AnyProtocol {
        let with_protocol = |old: &Scenario<P>, protocol| Scenario { protocol, ..old.clone() };
        (self.protocol)(Typed { scenario, codec, knockout: None, with_protocol })
    }
}

impl<P: Protocol> Default for Adapter<P> {
    fn default() -> Adapter<P> {
        Adapter::new()
    }
}

impl<P: Protocol> Clone for Adapter<P> {
    fn clone(&self) -> Adapter<P> {
        *self
    }
}

impl<P: Protocol> Copy for Adapter<P> {}

impl<P: Protocol> Debug for Adapter<P> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Adapter").finish_non_exhaustive()
    }
}

fn invariant<P: Protocol>(invariant: &Invariant<P>) -> AnyInvariant {
    let incremental = invariant.incremental.clone().map(CheckFactory::lift);
    Invariant { incremental, ..invariant.clone().lifted(world::<P>) }
}
