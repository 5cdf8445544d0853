//! The faults whose effect lasts: nodes that stay down, and disks that are lost.
//!
//! A check of liveness either restarts all nodes that are down, or none. If only some of them may
//! stay down, the main search restarts the others, and faults stop after that.
//!
//! [`Scenario::may_stay_down`] adds no case. It adds one crash to the budget of the main search, and
//! one node to the [`DownLimit`].

use std::borrow::Cow;

use crate::protocol::{Act, NodeId, Protocol};
use crate::scenario::node_bits::NodeBits;
use crate::scenario::{Faults, Scenario};

/// What becomes of the nodes that are down when faults stop.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub(crate) enum RestartCase {
    /// They restart if the budget has restarts, and otherwise stay down.
    #[default]
    ByBudget,
    /// They stay down. Liveness is checked only if there are some, within the [`DownLimit`].
    StayDown,
}

/// The sets of nodes that may stay down together.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub(crate) struct DownLimit {
    /// This many of any nodes,
    pub(crate) any: u16,
    /// and one of these in addition.
    pub(crate) one_of: NodeBits,
}

impl DownLimit {
    /// Returns the limit that names no node.
    pub(crate) fn of_any(any: u16) -> DownLimit {
        DownLimit { any, one_of: NodeBits::default() }
    }

    pub(crate) fn is_zero(self) -> bool {
        self == DownLimit::default()
    }

    /// Returns how many of these nodes count against [`any`](Self::any).
    pub(crate) fn counted(self, down: NodeBits) -> u16 {
        down.len() - u16::from(!down.common(self.one_of).is_empty())
    }

    pub(crate) fn admits(self, down: NodeBits) -> bool {
        self.counted(down) <= self.any
    }

    /// Returns the part of this limit that these nodes need, for a file to record.
    pub(crate) fn needed_by(self, down: NodeBits) -> DownLimit {
        if down.len() <= self.any {
            return DownLimit::of_any(down.len());
        }
        let one_of = down.common(self.one_of).iter().take(1).collect();
        DownLimit { any: self.counted(down), one_of }
    }

    /// Whether it admits all that `other` does.
    pub(crate) fn includes(self, other: DownLimit) -> bool {
        let has_same_names = other.one_of.common(self.one_of) == other.one_of;
        other.any < self.any || other.any == self.any && has_same_names
    }
}

impl<P: Protocol> Scenario<P> {
    /// Returns the nodes of [`may_stay_down`](Self::may_stay_down).
    pub(crate) fn named_down(&self) -> NodeBits {
        self.may_stay_down.unwrap_or_default()
    }

    /// Returns the most crashes of an explored run.
    pub(crate) fn max_crashes(&self) -> u16 {
        self.faults.crashes.saturating_add(u16::from(!self.named_down().is_empty()))
    }

    /// Whether an explored run has a crash to spend on `node`.
    pub(crate) fn has_crash_for(&self, node: NodeId) -> bool {
        self.faults.crashes > 0 || self.named_down().contains(node)
    }

    /// Returns which nodes may stay down. A wipe is a fault, so nothing forces one to happen.
    pub(crate) fn down_limit(&self) -> DownLimit {
        let Faults { crashes, restarts, .. } = self.faults;
        let any = match self.variant.max_down {
            Some(max) => max,
            None if restarts > 0 && self.runtime_kind().is_programs() => 0,
            None => crashes.saturating_sub(restarts),
        };
        DownLimit { any, one_of: self.named_down() }
    }

    /// Whether nodes crash, and none may stay down.
    pub(crate) fn assumes_restarts(&self) -> bool {
        self.faults.crashes > 0 && self.down_limit().is_zero()
    }

    /// Lets up to `max` nodes stay down besides a named one, whatever the budget, and checks all cases.
    pub(crate) fn set_max_down(&mut self, max: u16) {
        self.variant.max_down = Some(max);
        self.variant.restart_case = RestartCase::ByBudget;
    }

    /// Lets no node stay down, whatever the budget.
    pub(crate) fn restart_every_node(&mut self) {
        self.set_max_down(0);
        self.may_stay_down = None;
    }

    /// Lets the nodes of `limit` stay down too.
    pub(crate) fn widen_down_limit(&mut self, limit: DownLimit) {
        let own = self.down_limit();
        if self.faults.restarts > 0 {
            self.set_max_down(own.any.max(limit.any));
        }

        let nodes = self.nodes;
        for node in limit.one_of.iter().filter(|node| node.index() < nodes) {
            self.may_stay_down = Some(self.named_down().with(node));
            if let Some(may_crash) = self.may_crash.as_mut().filter(|it| !it.contains(&node)) {
                may_crash.push(node);
            }
        }
    }

    /// Whether the nodes that are down restart after faults stop.
    #[inline]
    pub(crate) fn restarts_down_nodes(&self) -> bool {
        self.faults.restarts > 0 && self.variant.restart_case == RestartCase::ByBudget
    }

    /// Returns the scenarios in which liveness is checked, one for each [`RestartCase`] that applies.
    pub(crate) fn restart_cases(&self) -> impl DoubleEndedIterator<Item = Cow<'_, Scenario<P>>> {
        let limit = self.down_limit();
        let second = (!limit.is_zero() && self.restarts_down_nodes()).then_some(limit);
        let staying_down = second.into_iter().map(|limit| Cow::Owned(self.staying_down(limit)));
        std::iter::once(Cow::Borrowed(self)).chain(staying_down)
    }

    /// Returns those that apply to a state in which these nodes are `down`. A restart comes last, because
    /// the node may have a long backlog.
    pub(crate) fn restart_cases_for(
        &self,
        down: NodeBits,
    ) -> impl Iterator<Item = Cow<'_, Scenario<P>>> {
        self.restart_cases().rev().filter(move |case| case.is_case_for(down))
    }

    /// Returns the copy that checks only the case that nodes stay down, within `limit`.
    pub(crate) fn staying_down(&self, limit: DownLimit) -> Scenario<P> {
        let mut case = self.clone();
        case.variant.restart_case = RestartCase::StayDown;
        case.variant.max_down = Some(limit.any);
        case.may_stay_down = Some(limit.one_of);
        case
    }

    /// Whether this is such a copy.
    pub(crate) fn is_case_of_staying_down(&self) -> bool {
        self.variant.restart_case == RestartCase::StayDown
    }

    /// Whether this case checks liveness from a state in which these nodes are `down`.
    pub(crate) fn is_case_for(&self, down: NodeBits) -> bool {
        !self.is_case_of_staying_down() || !down.is_empty() && self.down_limit().admits(down)
    }

    pub(crate) fn count_in_prefix(&self, act: &Act<P>) -> u16 {
        let steps = self.prefix.iter().flat_map(|(_, steps)| steps);
        steps.filter(|step| step.act == *act).count().try_into().unwrap_or(u16::MAX)
    }

    /// Returns the first node of [`may_stay_down`](Self::may_stay_down) that the prefix leaves down.
    pub(crate) fn named_down_after_prefix(&self) -> Option<NodeId> {
        let (_, steps) = self.prefix.as_ref()?;
        self.named_down().iter().find(|node| {
            let own = steps.iter().filter(|step| step.node == *node).map(|step| &step.act);
            let mut lifecycle =
                own.filter(|it| matches!(it, Act::Crash | Act::Restart | Act::Wiped));
            lifecycle.next_back() == Some(&Act::Crash)
        })
    }

    /// Returns how many of the other nodes that the prefix leaves down have no restart left.
    pub(crate) fn staying_down_after_prefix(&self) -> u16 {
        let restarts = self.faults.restarts.max(self.count_in_prefix(&Act::Restart));
        let returns = restarts.saturating_add(self.count_in_prefix(&Act::Wiped));
        let lost = self.count_in_prefix(&Act::Crash).saturating_sub(returns);
        if self.named_down().is_empty() {
            return lost;
        }

        // The added crash may have taken a restart.
        let named = u16::from(self.named_down_after_prefix().is_some());
        lost.saturating_sub(named).min(self.down_limit().any)
    }

    /// Returns the lasting faults of a sampled run, beyond those of the prefix.
    pub(crate) fn lasting_faults(&self) -> LastingFaults {
        let lost = self.staying_down_after_prefix();
        let one_of = match self.named_down_after_prefix() {
            Some(node) => NodeBits::default().with(node),
            None => self.named_down(),
        };
        let left = |max: u16| DownLimit { any: max.saturating_sub(lost), one_of };
        let crashes = match self.permanent_crashes() {
            Some(max) => LastingCrashes::All(left(max)),
            // Kinds of fault that the user has listed ignore the budget.
            None if self.has_explicit_kinds() => LastingCrashes::Some(left(0)),
            None if self.faults.crashes == 0 && !one_of.is_empty() => LastingCrashes::All(left(0)),
            None => LastingCrashes::Some(left(self.down_limit().any)),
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
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum LastingCrashes {
    /// Some within this limit. The others end in a restart.
    Some(DownLimit),
    /// There are only those within this limit.
    All(DownLimit),
}

impl Default for LastingCrashes {
    fn default() -> Self {
        LastingCrashes::Some(DownLimit::default())
    }
}
