//! The rules of a run that its plan states.

use serde::{Deserialize, Serialize};

use crate::util::is_default;

/// How the run of a [`Plan`](super::Plan) differs from that of a plan written by hand.
///
/// A stall is saved as a seed and a plan. So the plan states every rule that has not always applied.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct PlanRules {
    /// Whether the latency has a limit after faults stop, because the user has not chosen it.
    #[serde(skip_serializing_if = "is_default")]
    pub(crate) limits_latency: bool,
    /// Whether the clients of a strategy replace those of the scripts.
    #[serde(skip_serializing_if = "is_default")]
    pub(crate) skips_scripts: bool,
    /// Whether a waiting client gives up after a fault that cannot have lost its request.
    #[serde(skip_serializing_if = "is_default")]
    pub(crate) gives_up_after_any_fault: bool,
    /// Whether the run starts in the initial state even if the scenario has a prefix.
    #[serde(skip_serializing_if = "is_default")]
    pub(crate) skips_prefix: bool,
    /// Whether a run that misses its progress goal fails even if its states still take new values, or
    /// its clients have no request left.
    #[serde(skip_serializing_if = "is_default")]
    pub(crate) strict_deadline: bool,
    /// Whether a timing assumption also makes a timer wait for a message to a node that is down.
    #[serde(skip_serializing_if = "is_default")]
    pub(crate) waits_for_down_nodes: bool,
    /// Whether a node's timers may overtake each other when a timing assumption releases them.
    #[serde(skip_serializing_if = "is_default")]
    pub(crate) polls_in_any_order: bool,
    /// Whether a message to a node that is down is lost, even if the scenario allows no loss.
    #[serde(skip_serializing_if = "is_default")]
    pub(crate) loses_when_down: bool,
}

impl PlanRules {
    /// The rules of the stalls in counterexamples of format 1.
    pub(crate) const OF_FORMAT_1: PlanRules = PlanRules {
        limits_latency: false,
        skips_scripts: true,
        gives_up_after_any_fault: true,
        skips_prefix: true,
        strict_deadline: true,
        waits_for_down_nodes: true,
        polls_in_any_order: true,
        loses_when_down: false,
    };
}
