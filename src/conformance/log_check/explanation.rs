//! A run of the model that explains the lines so far, and a set of such runs without redundant
//! ones.

use std::cell::OnceCell;
use std::hash::BuildHasher;
use std::rc::Rc;

use indexmap::IndexMap;
use rustc_hash::FxBuildHasher;

use super::chain::Chain;
use super::channel::{Channel, LinkFaults};
use crate::conformance::fields;
use crate::protocol::NodeId;
use crate::system::untyped::{AnyNode, AnyProtocol, AnyStep};

/// The maximum number of runs with the same node states that a new run is compared with.
const MAX_COMPARED: usize = 64;

#[derive(Clone)]
pub(super) struct Explanation {
    pub(super) nodes: Vec<Rc<NodeCursor>>,
    /// By receiver and sender.
    pub(super) links: Vec<Rc<Vec<Channel>>>,
    /// How many requests each of the scenario's clients has made.
    pub(super) request_counts: Rc<Vec<u32>>,
    pub(super) moves: Chain<Move>,
    /// How unlikely the run is. This orders the search, and never decides whether a log conforms.
    pub(super) cost: u64,
    /// For how many steps an earlier line has been postponed.
    pub(super) lag: u32,
}

/// A node, and how far its lines are explained.
#[derive(Clone)]
pub(super) struct NodeCursor {
    pub(super) node: AnyNode,
    /// Its next line.
    pub(super) next_line: usize,
    pub(super) phase: NodePhase,
    digest: OnceCell<u64>,
}

#[derive(Clone, Copy, PartialEq, Eq, Hash)]
pub(super) enum NodePhase {
    Unstarted,
    Started,
    /// Lines of its last step are missing, so it crashed during that step.
    Crashing,
}

impl NodeCursor {
    pub(super) fn new(node: AnyNode, at: usize, phase: NodePhase) -> Rc<NodeCursor> {
        Rc::new(NodeCursor { node, next_line: at, phase, digest: OnceCell::new() })
    }

    /// Hashes the summary if there is one, because the state may grow with the log.
    fn digest(&self, protocol: &AnyProtocol) -> u64 {
        *self.digest.get_or_init(|| {
            let AnyNode { state, timers, up, clock } = &self.node;
            let summary = fields::summary(protocol, state);
            let state = summary.is_empty().then_some(state);
            FxBuildHasher.hash_one((self.next_line, self.phase, timers, up, clock, summary, state))
        })
    }

    fn same_as(self: &Rc<Self>, other: &Rc<Self>) -> bool {
        Rc::ptr_eq(self, other)
            || (self.next_line, self.phase) == (other.next_line, other.phase)
                && self.node == other.node
    }
}

/// A step of a run.
#[derive(Clone)]
pub(super) struct Move {
    pub(super) step: AnyStep,
    /// For a delivery, the message's stamp on its link.
    pub(super) seq: u32,
    /// What its node's clock read.
    pub(super) clock: Option<u64>,
    pub(super) basis: Basis,
    /// The index of the node's next line before the step.
    pub(super) line: u32,
    /// Whether the node crashes during the step.
    pub(super) crashes: bool,
}

/// The evidence for a step in the log.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Basis {
    /// It is the node's first start.
    Start,
    /// A line names its cause.
    Cause,
    /// Lines name only its effects.
    Effects,
    /// No line at all.
    Unlogged,
    /// It was logged but undone: the node crashed before it persisted or sent anything.
    Undone,
}

impl Explanation {
    pub(super) fn cursor(&self, node: NodeId) -> &NodeCursor {
        &self.nodes[node.index()]
    }

    pub(super) fn link(&self, from: NodeId, to: NodeId) -> &Channel {
        &self.links[to.index()][from.index()]
    }

    pub(super) fn link_mut(&mut self, from: NodeId, to: NodeId) -> &mut Channel {
        &mut Rc::make_mut(&mut self.links[to.index()])[from.index()]
    }

    /// Returns the number of lines explained.
    pub(super) fn explained(&self) -> usize {
        self.nodes.iter().map(|node| node.next_line).sum()
    }

    /// Returns whether this run has every continuation that `other` has.
    fn covers(&self, other: &Explanation, faults: LinkFaults) -> bool {
        let covers = |(ours, theirs): (&Rc<Vec<Channel>>, &Rc<Vec<Channel>>)| {
            Rc::ptr_eq(ours, theirs)
                || ours.iter().zip(&**theirs).all(|(ours, theirs)| ours.covers(theirs, faults))
        };
        self.request_counts == other.request_counts
            && self.nodes.iter().zip(&other.nodes).all(|(ours, theirs)| ours.same_as(theirs))
            && self.links.iter().zip(&other.links).all(covers)
    }
}

/// A set of runs in which none is subsumed by an earlier one.
pub(super) struct DistinctRuns<'a> {
    protocol: &'a AnyProtocol,
    faults: LinkFaults,
    runs: Vec<Explanation>,
    /// Run indices by the hash of their nodes. A single run is not hashed.
    by_digest: IndexMap<u64, Vec<usize>, FxBuildHasher>,
}

impl<'a> DistinctRuns<'a> {
    pub(super) fn new(protocol: &'a AnyProtocol, faults: LinkFaults) -> DistinctRuns<'a> {
        DistinctRuns { protocol, faults, runs: Vec::new(), by_digest: IndexMap::default() }
    }

    fn digest(&self, run: &Explanation) -> u64 {
        let add = |all: u64, node: &Rc<NodeCursor>| {
            FxBuildHasher.hash_one((all, node.digest(self.protocol)))
        };
        run.nodes.iter().fold(FxBuildHasher.hash_one(&run.request_counts), add)
    }

    /// Adds a run unless another subsumes it, and returns the number of earlier runs with the same
    /// nodes. With `replaces`, it takes the place and cost of a run that it subsumes, and counts as
    /// not added.
    pub(super) fn insert(&mut self, run: &Explanation, replaces: bool) -> Option<usize> {
        let mut before = 0;
        if let Some(first) = self.runs.first() {
            if self.by_digest.is_empty() {
                self.by_digest.insert(self.digest(first), vec![0]);
            }
            let digest = self.digest(run);
            let bucket = self.by_digest.entry(digest).or_default();
            let runs = &mut self.runs;
            let half = MAX_COMPARED / 2;
            let newest = bucket.iter().skip(half).rev().take(half);
            let mut candidates = bucket.iter().take(half).chain(newest);
            if candidates.clone().any(|&index| runs[index].covers(run, self.faults)) {
                return None;
            }
            if replaces
                && let Some(&subsumed) =
                    candidates.find(|&&index| run.covers(&runs[index], self.faults))
            {
                runs[subsumed] = Explanation { cost: runs[subsumed].cost, ..run.clone() };
                return None;
            }
            before = bucket.len();
            bucket.push(runs.len());
        }
        self.runs.push(run.clone());
        Some(before)
    }

    pub(super) fn into_runs(self) -> Vec<Explanation> {
        self.runs
    }
}
