//! The rules of a reduced search on set links. [`reduction`](crate::explore::reduction) decides
//! whether a scenario qualifies.
//!
//! - [`eager`] takes a step at once if it only sends messages.
//! - [`lazy`] delays a step that only changes its node, until that node's next other step.
//! - [`trace`] puts the steps of both back into a counterexample.
//!
//! Neither rule applies to the slots of the initial states, whose replies are not sent yet. Sleep
//! sets are off.

pub(super) mod eager;
pub(super) mod lazy;
pub(super) mod trace;

/// The rules that a search uses.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub(crate) enum Rules {
    #[default]
    None,
    Eager,
    EagerAndLazy,
}

impl Rules {
    #[inline]
    pub(crate) fn any(self) -> bool {
        self != Rules::None
    }

    /// Lowers a threshold on states for a reduced search, in which each stands for many.
    pub(crate) fn scale(self, states: usize) -> usize {
        if self.any() { states / 20 } else { states }
    }
}
