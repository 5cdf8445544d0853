//! A buffer of unacknowledged deltas.

use std::collections::BTreeMap;

use splitbrain::play::StateView;
use splitbrain::{NodeId, data};

use crate::formatting::Text;
use crate::parts::table::Table;

/// A replica's deltas, in order, kept until every peer has acknowledged them.
///
/// A peer is always sent everything that it has not acknowledged, so it holds a prefix of the
/// deltas and never sees an effect without its cause. (Almeida et al. 2018, §6, algorithm 2, and
/// the causal delta-merging condition.)
///
/// ```
/// use splitbrain::NodeId;
/// use splitbrain_models::parts::crdt::{DeltaBuffer, Due};
///
/// let (bob, others) = (NodeId(1), [NodeId(1)]);
/// let mut deltas = DeltaBuffer::new();
/// deltas.push("first");
/// assert_eq!(deltas.due(bob), Due::Deltas(vec![&"first"]));
/// deltas.acknowledge(bob, deltas.end(), &others);
/// assert_eq!(deltas.due(bob), Due::Nothing);
/// deltas.push("second");
/// assert_eq!(deltas.due(bob), Due::Deltas(vec![&"second"]));
/// assert_eq!(deltas.after_crash().due(bob), Due::Everything, "it forgot what is missing there");
/// ```
#[data]
pub struct DeltaBuffer<D> {
    /// The number of the next delta.
    next: u32,
    /// Deltas with their numbers, in order and without a gap up to `next`.
    deltas: Vec<(u32, D)>,
    /// For each peer, the number of its first unacknowledged delta.
    acknowledged: BTreeMap<NodeId, u32>,
}

/// What a peer must be sent.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Due<D> {
    /// Nothing, because the peer has acknowledged everything.
    Nothing,
    /// The join of these deltas.
    Deltas(Vec<D>),
    /// The full state, because some of the missing deltas were discarded.
    Everything,
}

impl<D> Default for DeltaBuffer<D> {
    fn default() -> Self {
        DeltaBuffer::new()
    }
}

impl<D> DeltaBuffer<D> {
    /// Shows the buffered deltas by their numbers from 1, and the last that each peer has acknowledged.
    pub(crate) fn describe(&self, name: fn(&D) -> Text, view: &mut StateView) {
        let deltas = self.deltas.iter().map(|(number, delta)| (number + 1, name(delta)));
        view.optional("deltas", Table::from_iter(deltas));
        view.optional("acked", &self.acknowledged);
    }

    /// Creates an empty buffer.
    pub const fn new() -> DeltaBuffer<D> {
        DeltaBuffer { next: 0, deltas: Vec::new(), acknowledged: BTreeMap::new() }
    }

    /// Adds the delta of a local update, or a received delta that contained something new.
    pub fn push(&mut self, delta: D) {
        self.deltas.push((self.next, delta));
        self.next += 1;
    }

    /// Returns the number after the last delta, which a peer acknowledges once it has them all.
    pub fn end(&self) -> u32 {
        self.next
    }

    /// Returns whether the peer `to` has acknowledged everything.
    pub fn is_acknowledged_by(&self, to: NodeId) -> bool {
        self.acknowledged.get(&to).copied().unwrap_or(0) >= self.next
    }

    /// Returns what the peer `to` must be sent.
    pub fn due(&self, to: NodeId) -> Due<&D> {
        let from = self.acknowledged.get(&to).copied().unwrap_or(0);
        if from >= self.next {
            return Due::Nothing;
        }
        match self.deltas.first() {
            Some((first, _)) if *first <= from => {
                let missing = self.deltas.iter().filter(|(number, _)| *number >= from);
                Due::Deltas(missing.map(|(_, delta)| delta).collect())
            }
            _ => Due::Everything,
        }
    }

    /// Records a peer's acknowledgement, and discards the deltas that all peers have.
    pub fn acknowledge(&mut self, from: NodeId, upto: u32, peers: &[NodeId]) {
        let acknowledged = self.acknowledged.entry(from).or_insert(0);
        *acknowledged = upto.max(*acknowledged);
        let acked_by = |other: &NodeId| self.acknowledged.get(other).copied().unwrap_or(0);
        let min_acked = peers.iter().map(acked_by).min().unwrap_or(self.next);
        self.deltas.retain(|(number, _)| *number >= min_acked);
    }

    /// Returns what survives a crash: the next delta number, which must never be reused. Deltas and
    /// acknowledgements may be lost, in which case the full state is sent.
    pub fn after_crash(&self) -> DeltaBuffer<D> {
        DeltaBuffer { next: self.next, ..DeltaBuffer::new() }
    }
}
