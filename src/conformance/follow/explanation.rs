//! A run of the model that explains the lines so far, and a set of such runs in which none is needless.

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

/// A run is compared with so many others that have the same nodes.
const RIVALS: usize = 64;

#[derive(Clone)]
pub(super) struct Explanation {
    pub(super) nodes: Vec<Rc<NodeSoFar>>,
    /// By receiver and sender.
    pub(super) links: Vec<Rc<Vec<Channel>>>,
    /// How many requests each of the scenario's clients has made.
    pub(super) asked: Rc<Vec<u32>>,
    pub(super) moves: Chain<Move>,
    /// How far-fetched it is. That decides which runs are followed first, and never what fits.
    pub(super) cost: u64,
    /// For how many steps a line has been put off that was written earlier.
    pub(super) lag: u32,
}

/// A node, and how far its lines are explained.
#[derive(Clone)]
pub(super) struct NodeSoFar {
    pub(super) node: AnyNode,
    /// Its next line.
    pub(super) at: usize,
    pub(super) phase: NodePhase,
    digest: OnceCell<u64>,
}

#[derive(Clone, Copy, PartialEq, Eq, Hash)]
pub(super) enum NodePhase {
    Unstarted,
    Started,
    /// Lines of its last step are missing, so it has died in that step.
    Dying,
}

impl NodeSoFar {
    pub(super) fn new(node: AnyNode, at: usize, phase: NodePhase) -> Rc<NodeSoFar> {
        Rc::new(NodeSoFar { node, at, phase, digest: OnceCell::new() })
    }

    /// A summary is hashed in place of its state, which may grow for as long as the log does.
    fn digest(&self, protocol: &AnyProtocol) -> u64 {
        *self.digest.get_or_init(|| {
            let AnyNode { state, timers, up, clock } = &self.node;
            let summary = fields::summary(protocol, state);
            let state = summary.is_empty().then_some(state);
            FxBuildHasher.hash_one((self.at, self.phase, timers, up, clock, summary, state))
        })
    }

    fn is(self: &Rc<Self>, other: &Rc<Self>) -> bool {
        Rc::ptr_eq(self, other)
            || (self.at, self.phase) == (other.at, other.phase) && self.node == other.node
    }
}

/// A step of a run.
#[derive(Clone)]
pub(super) struct Move {
    pub(super) step: AnyStep,
    /// Of a delivery, the message's stamp on its link.
    pub(super) stamp: u32,
    /// What its node's clock read.
    pub(super) clock: Option<u64>,
    pub(super) evidence: Basis,
    /// The node's next line before it.
    pub(super) at: u32,
    /// Whether its node dies in it.
    pub(super) dies: bool,
}

/// What the log has of a step.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Basis {
    /// It is the node's first start.
    Start,
    /// A line says what reached the node.
    Cause,
    /// Lines say only what came of it.
    Effects,
    /// No line at all.
    Nothing,
    /// It has lines, and did not happen: the node died before it kept or sent anything.
    Undone,
}

impl Explanation {
    pub(super) fn of(&self, node: NodeId) -> &NodeSoFar {
        &self.nodes[node.index()]
    }

    pub(super) fn link(&self, from: NodeId, to: NodeId) -> &Channel {
        &self.links[to.index()][from.index()]
    }

    pub(super) fn link_mut(&mut self, from: NodeId, to: NodeId) -> &mut Channel {
        &mut Rc::make_mut(&mut self.links[to.index()])[from.index()]
    }

    /// How many lines it explains.
    pub(super) fn explained(&self) -> usize {
        self.nodes.iter().map(|node| node.at).sum()
    }

    /// Whether it can go on in every way that the other can.
    fn covers(&self, other: &Explanation, faults: LinkFaults) -> bool {
        let covers = |(own, others): (&Rc<Vec<Channel>>, &Rc<Vec<Channel>>)| {
            Rc::ptr_eq(own, others)
                || own.iter().zip(&**others).all(|(own, others)| own.covers(others, faults))
        };
        self.asked == other.asked
            && self.nodes.iter().zip(&other.nodes).all(|(own, others)| own.is(others))
            && self.links.iter().zip(&other.links).all(covers)
    }
}

/// Runs, of which none is covered by one that came before it.
pub(super) struct DistinctRuns<'a> {
    protocol: &'a AnyProtocol,
    faults: LinkFaults,
    runs: Vec<Explanation>,
    /// Those that seem to have the same nodes. A run that is alone is not hashed.
    alike: IndexMap<u64, Vec<usize>, FxBuildHasher>,
}

impl<'a> DistinctRuns<'a> {
    pub(super) fn new(protocol: &'a AnyProtocol, faults: LinkFaults) -> DistinctRuns<'a> {
        DistinctRuns { protocol, faults, runs: Vec::new(), alike: IndexMap::default() }
    }

    fn digest(&self, run: &Explanation) -> u64 {
        let add = |all: u64, node: &Rc<NodeSoFar>| {
            FxBuildHasher.hash_one((all, node.digest(self.protocol)))
        };
        run.nodes.iter().fold(FxBuildHasher.hash_one(&run.asked), add)
    }

    /// Adds a run unless one covers it, and says how many with its nodes came before it. Where it
    /// `replaces`, it takes the place and the cost of one that it covers, and counts as not added.
    pub(super) fn insert(&mut self, run: &Explanation, replaces: bool) -> Option<usize> {
        let mut before = 0;
        if let Some(first) = self.runs.first() {
            if self.alike.is_empty() {
                self.alike.insert(self.digest(first), vec![0]);
            }
            let digest = self.digest(run);
            let (alike, runs) = (self.alike.entry(digest).or_default(), &mut self.runs);
            let half = RIVALS / 2;
            let newest = alike.iter().skip(half).rev().take(half);
            let mut rivals = alike.iter().take(half).chain(newest);
            if rivals.clone().any(|&rival| runs[rival].covers(run, self.faults)) {
                return None;
            }
            if replaces && let Some(&less) = rivals.find(|&&it| run.covers(&runs[it], self.faults))
            {
                runs[less] = Explanation { cost: runs[less].cost, ..run.clone() };
                return None;
            }
            before = alike.len();
            alike.push(runs.len());
        }
        self.runs.push(run.clone());
        Some(before)
    }

    pub(super) fn into_runs(self) -> Vec<Explanation> {
        self.runs
    }
}
