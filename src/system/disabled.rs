//! The reasons for which a step is not enabled, and their wording.

use crate::protocol::{NodeId, Protocol, World};
use crate::scenario::Scenario;
use crate::util::errors::converts_to_string;
use crate::util::words::pluralize;

/// A step cannot happen in the state in which it was tried. The message says why.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
#[error("{0}")]
pub struct ImpossibleStep(pub(crate) String);

converts_to_string!(ImpossibleStep);

/// Why a step cannot happen at its node.
pub(super) enum Disabled<'a, P: Protocol> {
    NoSuchNode,
    Down,
    Up,
    MayNotCrash,
    NotDeliverable { from: NodeId, message: &'a P::Message },
    Deferred { from: NodeId, message: &'a P::Message },
    NoLossWhileUp,
    TimerNotSet(&'a P::Timer),
    FaultWithoutEffect(&'a P::Timer),
    WrongPeerState(&'a P::Timer),
    HeldBack { timer: &'a P::Timer, assumption: &'static str },
    InputGuarded(&'a P::Input),
    InputRefused(&'a P::Input),
    NoClock,
    MaxSkew,
}

impl<P: Protocol> Disabled<'_, P> {
    /// Returns the error message for a step at node `me`.
    pub(super) fn describe(self, scenario: &Scenario<P>, world: &World<P>, me: NodeId) -> String {
        match self {
            Self::NoSuchNode => {
                format!("the cluster has no {me}: it ends at n{}", world.nodes.len() - 1)
            }
            Self::Down => format!("{me} is down"),
            Self::Up => format!("{me} is up"),
            Self::MayNotCrash => format!("{me} may not crash in this scenario"),

            Self::NotDeliverable { from, message } => {
                format!("{message:?} from {from} is not in {me}'s mailbox, ready to arrive")
            }
            Self::Deferred { from, message } => format!("{me} defers {message:?} from {from} now"),
            Self::NoLossWhileUp => {
                format!("{me} is up, and messages are lost only at nodes that are down")
            }

            Self::TimerNotSet(timer) => {
                // If the timer's meaning depends on the state, its name alone is not informative.
                let node = &world.nodes[me.index()];
                if node.up
                    && scenario.protocol.action(timer).is_none()
                    && let Some(action) = scenario.protocol.action_at(&node.state, timer)
                {
                    format!("{timer:?} is not set at {me}: {action}")
                } else {
                    format!("{timer:?} is not set at {me}")
                }
            }
            Self::FaultWithoutEffect(timer) => {
                format!("{timer:?} would affect no message in flight to {me}")
            }
            Self::WrongPeerState(timer) => {
                let state = if scenario.is_fault_timer(timer) { "up" } else { "down" };
                format!("{timer:?} cannot happen at {me}, because the peer is {state}")
            }
            Self::HeldBack { timer, assumption } => {
                format!("{timer:?} is held back at {me}: {assumption}")
            }

            Self::InputGuarded(input) => format!("{input:?} is not offered at {me} now"),
            Self::InputRefused(input) => format!("{me} does not accept {input:?} now"),

            Self::NoClock => format!("{me} has no clock"),
            Self::MaxSkew => {
                let skew = pluralize(scenario.clocks.apart, "tick");
                format!("{me}'s clock is {skew} ahead of the slowest, which is the assumed maximum")
            }
        }
    }
}
