//! The result of a run.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use crate::protocol::Span;
use crate::scenario::{FaultKinds, Violation};
use crate::simulate::counts::Counts;
use crate::simulate::run::deadline::Stall;
use crate::simulate::run::measures::Measures;
use crate::system::Unaccepted;
use crate::util::random::EMPTY_DIGEST;

/// The result of a run.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Outcome {
    /// The first violation.
    pub violation: Option<Violation>,
    /// Counts of steps, messages and faults.
    pub tally: Tally,
    /// The other counts, such as those of programs.
    pub counts: Counts,
    /// Which of the scenario's goals were reached, in its order.
    pub goals: Vec<bool>,
    /// How often each marked line ran.
    pub marks: BTreeMap<&'static str, u64>,
    /// How much virtual time passed.
    pub lasted: Span,
    /// How often the system was quiescent: no message was in flight to a live node.
    pub quiet: u64,
    /// Whether the system was ever quiescent after a delivery.
    pub came_to_rest: bool,
    /// The monitors whose state never changed, as indices into the history invariants.
    pub unmoved: Vec<usize>,
    /// How often convergence was checked: once, or never if the system was not quiescent after
    /// faults stopped and did not converge from its last state.
    pub asked_to_settle: u64,
    /// Whether the schedules that were sampled for a `recovers` invariant reached their limit
    /// without an answer, or `converges` could not be checked.
    pub recovery_undecided: bool,
    /// Whether the run was truncated at the step limit.
    pub cut_short: bool,
    /// Whether the run ended because it left the scenario's state constraint.
    pub at_constraint: bool,
    /// Client metrics.
    pub measures: Measures,
    /// A fingerprint of everything that happened, and when.
    pub digest: u64,
}

impl Outcome {
    /// Returns the outcome before the first step.
    pub(super) fn initial() -> Outcome {
        Outcome {
            violation: None,
            counts: Counts::default(),
            tally: Tally::default(),
            goals: Vec::new(),
            marks: BTreeMap::new(),
            lasted: Span::ZERO,
            quiet: 0,
            came_to_rest: false,
            unmoved: Vec::new(),
            asked_to_settle: 0,
            recovery_undecided: false,
            cut_short: false,
            at_constraint: false,
            measures: Measures::default(),
            digest: EMPTY_DIGEST,
        }
    }
}

/// The result of a run, with what only a campaign needs.
#[derive(PartialEq)]
pub(in crate::simulate) struct RunResult {
    pub(in crate::simulate) outcome: Outcome,
    pub(in crate::simulate) unaccepted: Unaccepted,
    /// The time at which its allowance has stopped the run, before recovery was checked.
    pub(in crate::simulate) stopped_at: Option<Span>,
    /// Set if the violation is that of the progress goal.
    pub(in crate::simulate) stall: Option<Stall>,
    /// Whether a search for recovery has ended without an answer. That can cost as much as hundreds
    /// of runs, unlike the other causes of [`Outcome::recovery_undecided`].
    pub(in crate::simulate) has_undecided_search: bool,
}

/// Counts of steps, messages and faults.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Tally {
    /// Steps of all kinds.
    pub steps: u64,
    /// Messages that arrived.
    pub delivered: u64,
    /// Messages lost by chance.
    pub lost: u64,
    /// Messages lost because a link was cut or the receiver down.
    pub cut: u64,
    /// Messages that were duplicated.
    pub duplicated: u64,
    /// Requests that a node accepted.
    pub requests: u64,
    /// Partitions begun, of all kinds.
    pub partitions: u64,
    /// Pauses begun.
    pub pauses: u64,
    /// Crashes.
    pub crashes: u64,
    /// Restarts with durable state.
    pub restarts: u64,
    /// Restarts with an empty disk.
    pub wipes: u64,
    /// Clocks that jumped, got stuck or were corrected.
    pub jumps: u64,
    /// Nodes and links that became slow.
    #[serde(skip_serializing_if = "crate::util::is_default")]
    pub slowed: u64,
    /// Unsynced records that a power failure lost.
    #[serde(skip_serializing_if = "crate::util::is_default")]
    pub unsynced: u64,
    /// Lost records that were torn (partly written).
    #[serde(skip_serializing_if = "crate::util::is_default")]
    pub torn: u64,
}

impl Tally {
    /// Adds the counts of another run.
    pub(crate) fn add(&mut self, other: &Tally) {
        // Destructure exhaustively, so that a new field is a compile error here.
        let Tally {
            steps,
            delivered,
            lost,
            cut,
            duplicated,
            requests,
            partitions,
            pauses,
            crashes,
            restarts,
            wipes,
            jumps,
            slowed,
            unsynced,
            torn,
        } = other;
        self.steps += steps;
        self.delivered += delivered;
        self.lost += lost;
        self.cut += cut;
        self.duplicated += duplicated;
        self.requests += requests;
        self.partitions += partitions;
        self.pauses += pauses;
        self.crashes += crashes;
        self.restarts += restarts;
        self.wipes += wipes;
        self.jumps += jumps;
        self.slowed += slowed;
        self.unsynced += unsynced;
        self.torn += torn;
    }

    /// Returns the kinds of fault that occurred. Clock offsets and power failures that lost nothing
    /// are not counted, so they are missing here.
    pub(crate) fn occurred(&self) -> FaultKinds {
        FaultKinds {
            loss: self.lost + self.cut > 0,
            duplication: self.duplicated > 0,
            partitions: self.partitions > 0,
            pauses: self.pauses > 0,
            slow: self.slowed > 0,
            crashes: self.crashes > 0,
            wipes: self.wipes > 0,
            power: self.unsynced > 0,
            clocks: self.jumps > 0,
            ..FaultKinds::NONE
        }
    }

    /// Returns how many kinds of fault occurred. Consequences, such as restarts and lost records,
    /// do not count.
    pub fn kinds_of_fault(&self) -> usize {
        let Tally { lost, duplicated, partitions, pauses, crashes, wipes, jumps, slowed, .. } =
            *self;
        let kinds = [lost, duplicated, partitions, pauses, crashes, wipes, jumps, slowed];
        kinds.iter().filter(|count| **count > 0).count()
    }
}
