//! What happened in a run.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use crate::protocol::time::Span;
use crate::scenario::invariant::Violation;
use crate::simulate::run::measures::Measures;

/// What happened in a run.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Outcome {
    /// The first violation, and in how much virtual time.
    pub violation: Option<Violation>,
    /// How often each kind of thing happened.
    pub tally: Tally,
    /// Which of the scenario's goals were reached, in its order.
    pub goals: Vec<bool>,
    /// How often each marked line ran.
    pub marks: BTreeMap<&'static str, u64>,
    /// How much virtual time passed.
    pub lasted: Span,
    /// How often nothing was on its way to a live node.
    pub quiet: u64,
    /// Whether that was so after a message had arrived.
    pub came_to_rest: bool,
    /// The monitors that noted nothing, by their places among the history invariants.
    pub unmoved: Vec<usize>,
    /// How often it was asked whether the protocol settles: once, or never where no world was at rest
    /// after the storm.
    pub asked_to_settle: u64,
    /// Whether the schedules that were sampled for a `recovers` invariant reached their limit without an
    /// answer.
    pub recovery_undecided: bool,
    /// Whether it took so many steps that it was ended before its time.
    pub cut_short: bool,
    /// Whether it ended since it had left the scenario's boundary.
    pub at_boundary: bool,
    /// What its clients saw.
    pub measures: Measures,
    /// A fingerprint of everything that happened, and when.
    pub digest: u64,
}

/// How often each kind of thing happened.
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
    /// Messages that were doubled.
    pub duplicated: u64,
    /// Requests taken.
    pub requests: u64,
    /// Partitions begun, of all kinds.
    pub partitions: u64,
    /// Pauses begun.
    pub pauses: u64,
    /// Nodes that stopped.
    pub crashes: u64,
    /// Nodes that came back with what they keep.
    pub restarts: u64,
    /// Nodes that came back with an empty disk.
    pub wipes: u64,
    /// Clocks that jumped, got stuck or were corrected.
    pub jumps: u64,
    /// Nodes and links that became slow.
    #[serde(skip_serializing_if = "is_zero")]
    pub slowed: u64,
    /// Records that a failure of power took, since they were not synced.
    #[serde(skip_serializing_if = "is_zero")]
    pub unsynced: u64,
    /// Those of them that were left half written.
    #[serde(skip_serializing_if = "is_zero")]
    pub torn: u64,
}

impl Tally {
    /// Adds another run's.
    pub(crate) fn add(&mut self, other: &Tally) {
        // Every field is named, so that the compiler asks for a new one.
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

    /// How many kinds of fault happened at all. What comes of them (nodes that run again, records that
    /// are lost) is none.
    pub fn kinds_of_fault(&self) -> usize {
        let Tally { lost, duplicated, partitions, pauses, crashes, wipes, jumps, slowed, .. } =
            *self;
        let kinds = [lost, duplicated, partitions, pauses, crashes, wipes, jumps, slowed];
        kinds.iter().filter(|count| **count > 0).count()
    }
}

fn is_zero(count: &u64) -> bool {
    *count == 0
}
