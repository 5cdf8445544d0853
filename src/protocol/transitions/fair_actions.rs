//! Weak and strong fairness of a transition system.

use std::fmt;

use crate::protocol::Transitions;

/// A fairness condition, like `WF_vars(A)` or `SF_vars(A)` in TLA+; see [`Transitions::fairness`].
///
/// Its predicate selects the steps that make up the *fair action*, by the state before the step and
/// the action taken. Only steps that change the state count: the fair action is *enabled* in a
/// state if the predicate accepts such a step from there.
pub struct Fairness<'a, T: Transitions> {
    pub(crate) action: FairAction,
    pub(crate) includes: Box<StepFilter<'a, T>>,
}

type StepFilter<'a, T> =
    dyn Fn(&<T as Transitions>::State, &<T as Transitions>::Action) -> bool + 'a;

/// The name and strength of a fairness condition.
#[derive(Clone, Debug)]
pub struct FairAction {
    pub(crate) name: String,
    pub(crate) is_strong: bool,
}

impl<'a, T: Transitions> Fairness<'a, T> {
    /// Creates a weak fairness condition: if the fair action stays enabled, it is eventually taken.
    /// Reports call it `name`.
    #[doc(alias = "WF")]
    pub fn weak(
        name: impl Into<String>,
        includes: impl Fn(&T::State, &T::Action) -> bool + 'a,
    ) -> Self {
        let action = FairAction { name: name.into(), is_strong: false };
        Fairness { action, includes: Box::new(includes) }
    }

    /// Creates a strong fairness condition: if the fair action is enabled infinitely often, it is
    /// taken infinitely often. Reports call it `name`.
    #[doc(alias = "SF")]
    pub fn strong(
        name: impl Into<String>,
        includes: impl Fn(&T::State, &T::Action) -> bool + 'a,
    ) -> Self {
        let action = FairAction { name: name.into(), is_strong: true };
        Fairness { action, includes: Box::new(includes) }
    }
}

impl<T: Transitions> fmt::Debug for Fairness<'_, T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.action.fmt(f)
    }
}

impl fmt::Display for FairAction {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}({})", if self.is_strong { "SF" } else { "WF" }, self.name)
    }
}
