//! The faults whose effect lasts: nodes that stay down, and disks that are lost.
//!
//! A check of liveness either restarts all nodes that are down, or none. If only some of them may
//! stay down, the main search restarts the others, and faults stop after that.

use std::borrow::Cow;

use crate::protocol::{Act, Protocol};
use crate::scenario::{Faults, Scenario};

/// How many nodes may stay down after faults stop.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum StayDown {
    /// As many as the budget has crashes without a restart.
    ByBudget,
    /// This many, in a copy with another budget.
    AtMost(u16),
    /// This copy has no restarts, and stands only for the case that up to this many nodes stay down.
    OnlyCase(u16),
}

impl<P: Protocol> Scenario<P> {
    /// Returns how many nodes may stay down. A wipe is a fault, so nothing forces one to happen.
    pub(crate) fn max_staying_down(&self) -> u16 {
        let Faults { crashes, restarts, .. } = self.faults;
        match self.stay_down {
            StayDown::AtMost(max) | StayDown::OnlyCase(max) => max,
            StayDown::ByBudget if restarts > 0 && self.runtime_kind().is_programs() => 0,
            StayDown::ByBudget => crashes.saturating_sub(restarts),
        }
    }

    /// Returns the scenarios in which liveness is checked. In each, the nodes that are down restart
    /// if it has restarts, and otherwise stay down.
    pub(crate) fn restart_cases(&self) -> impl DoubleEndedIterator<Item = Cow<'_, Scenario<P>>> {
        let max = Some(self.max_staying_down()).filter(|max| *max > 0 && self.faults.restarts > 0);
        let staying_down = max.into_iter().map(|max| Cow::Owned(self.staying_down(max)));
        std::iter::once(Cow::Borrowed(self)).chain(staying_down)
    }

    /// Returns those that apply to a state in which `down` nodes are down. A restart comes last, because
    /// the node may have a long backlog.
    pub(crate) fn restart_cases_for(
        &self,
        down: usize,
    ) -> impl Iterator<Item = Cow<'_, Scenario<P>>> {
        self.restart_cases().rev().filter(move |case| case.is_case_for(down))
    }

    /// Returns the copy that checks only the case that up to `max` nodes stay down.
    pub(crate) fn staying_down(&self, max: u16) -> Scenario<P> {
        let faults = Faults { restarts: 0, ..self.faults };
        Scenario { faults, stay_down: StayDown::OnlyCase(max), ..self.clone() }
    }

    /// Whether this is such a copy.
    pub(crate) fn is_case_of_staying_down(&self) -> bool {
        matches!(self.stay_down, StayDown::OnlyCase(_))
    }

    /// Whether this case checks liveness from a state in which `down` nodes are down.
    pub(crate) fn is_case_for(&self, down: usize) -> bool {
        match self.stay_down {
            StayDown::OnlyCase(max) => (1..=usize::from(max)).contains(&down),
            StayDown::ByBudget | StayDown::AtMost(_) => true,
        }
    }

    fn count_in_prefix(&self, act: &Act<P>) -> u16 {
        let steps = self.prefix.iter().flat_map(|(_, steps)| steps);
        steps.filter(|step| step.act == *act).count().try_into().unwrap_or(u16::MAX)
    }

    /// Returns how many of the nodes that the prefix leaves down have no restart left.
    pub(crate) fn staying_down_after_prefix(&self) -> u16 {
        let restarts = self.faults.restarts.max(self.count_in_prefix(&Act::Restart));
        let returns = restarts.saturating_add(self.count_in_prefix(&Act::Wiped));
        self.count_in_prefix(&Act::Crash).saturating_sub(returns)
    }

    /// Returns the lasting faults of a sampled run, beyond those of the prefix.
    pub(crate) fn lasting_faults(&self) -> LastingFaults {
        let lost = self.staying_down_after_prefix();
        let crashes = match (self.permanent_crashes(), self.max_staying_down()) {
            (Some(max), _) => LastingCrashes::All(max.saturating_sub(lost)),
            (None, max @ 1..) if !self.has_explicit_kinds() => {
                LastingCrashes::Some(max.saturating_sub(lost))
            }
            (None, _) => LastingCrashes::None,
        };
        // `FaultKinds::wipes` alone states no number.
        let wipes = Some(self.faults.wipes).filter(|max| (1..Faults::ANY).contains(max));
        let wipes = wipes.map(|max| max.saturating_sub(self.count_in_prefix(&Act::Wiped)));
        LastingFaults {
            crashes,
            wipes: if self.runtime_kind().is_programs() { None } else { wipes },
        }
    }
}

/// The numbers of a fault budget that a sampled run obeys.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub(crate) struct LastingFaults {
    pub(crate) crashes: LastingCrashes,
    /// The most disks that are lost, if there is a limit.
    pub(crate) wipes: Option<u16>,
}

/// Which crashes of a sampled run are permanent.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub(crate) enum LastingCrashes {
    #[default]
    None,
    /// Up to this many. The others end in a restart.
    Some(u16),
    /// There are up to this many, and no others.
    All(u16),
}
