//! The canonical form of a state: the least of its images under all renamings, which is the one
//! stored.
//!
//! Slots that are images of each other have the same **kind**. The canonical form has its nodes
//! sorted by kind. Usually only one renaming sorts them; if several do, the least ids decide.

use std::sync::Arc;

use crate::explore::packed::key::{Layout, Word};
use crate::explore::packed::misses::{Miss, Misses};
use crate::explore::packed::rows::Rows;
use crate::explore::packed::sleep::SleepSet;
use crate::explore::packed::symmetry::MAX_NODES;
use crate::explore::packed::symmetry::group::Group;
use crate::explore::packed::symmetry::orbits::Orbits;
use crate::explore::packed::tables::UNKNOWN;
use crate::util::lists::SharedSort;

/// The ids of a state: a slot for each node, the budget usage and the monitors.
type Ids = [u32; MAX_NODES + 2];

/// The images of slots, budget usage and monitors under renamings, filled in on demand.
#[derive(Debug)]
pub(crate) struct CanonicalForms {
    pub(crate) group: Arc<Group>,
    pub(crate) nodes: Vec<SlotImages>,
    pub(crate) usages: Orbits,
    pub(crate) monitors: Orbits,
    /// The same for just the monitors that have a predicate.
    pub(crate) predicate_monitors: Orbits,
    /// `(0, ordering of the nodes' kinds) → index in orders`, which has the renamings that sort it.
    patterns: Rows,
    orders: Vec<Box<[u16]>>,
    /// The sets of symmetric nodes. A pattern has a digit for each: its rank within its set.
    sets: Vec<Vec<usize>>,
    /// The renamings that exchange just two nodes, each after those nodes. Only a reduced search
    /// lists them, because they change which of several equal traces is reported.
    exchanges: Vec<(usize, usize, u16)>,
}

/// The kinds and the images of one node's slots.
#[derive(Debug, Default)]
// Different threads fill the tables of different nodes, which must not share a cache line.
#[repr(align(128))]
pub(crate) struct SlotImages {
    /// By slot.
    pub(super) kinds: Vec<u64>,
    /// `(slot, renaming) → slot`.
    images: Rows,
    /// `(mailbox, renaming) → mailbox`.
    pub(super) mailboxes: Rows,
}

impl SlotImages {
    /// Returns the image of a slot under a renaming, if it is known.
    #[inline]
    fn image(&self, slot: u32, renaming: u16) -> Option<u32> {
        if renaming == 0 { Some(slot) } else { self.images.get(slot, renaming.into()) }
    }

    pub(super) fn set_image(&mut self, slot: u32, renaming: u16, image: u32) {
        if self.image(slot, renaming).is_none() {
            self.images.put(slot, renaming.into(), image);
        }
    }
}

/// A state in canonical form.
pub(crate) struct CanonicalState<W> {
    pub(crate) key: W,
    /// The renaming that led to it.
    pub(crate) renaming: u16,
    /// The number of states that it represents.
    pub(crate) orbit_size: u64,
}

/// Nodes whose exchange leaves a state as it is. All their orders give the same image, so only one
/// needs to be tried.
#[derive(Default)]
struct Twins {
    /// Each node that has an earlier twin, after the nearest one.
    pairs: [(u8, u8); MAX_NODES],
    len: usize,
}

impl Twins {
    #[inline]
    fn keep_order(&self, names: &[u8]) -> bool {
        let name = |node: u8| names[usize::from(node)];
        self.pairs[..self.len].iter().all(|&(one, other)| name(one) < name(other))
    }

    /// Returns the number of their orders.
    #[inline]
    fn orders(&self) -> usize {
        let pairs = &self.pairs[..self.len];
        let earlier = |node: &u8| pairs.iter().find(|pair| pair.1 == *node).map(|pair| pair.0);
        pairs.iter().map(|pair| std::iter::successors(Some(pair.1), earlier).count()).product()
    }
}

impl CanonicalForms {
    pub(crate) fn new(group: Arc<Group>, nodes: usize, is_reduced: bool) -> CanonicalForms {
        let mut exchanges = Vec::new();
        for renaming in (1..group.len() as u16).filter(|_| is_reduced) {
            let moved =
                Vec::from_iter((0..nodes).filter(|&node| group.node(renaming, node) != node));
            if let [one, other] = moved[..] {
                exchanges.push((one, other, renaming));
            }
        }
        // The nearest earlier twin of a node is then found first.
        exchanges.shared_sort_by_key(|&(one, other, _)| other - one);
        CanonicalForms {
            exchanges,
            sets: group.symmetric_nodes(),
            group,
            nodes: (0..nodes).map(|_| SlotImages::default()).collect(),
            usages: Orbits::global(),
            monitors: Orbits::global(),
            predicate_monitors: Orbits::global(),
            patterns: Rows::default(),
            orders: Vec::new(),
        }
    }

    /// Computes the renamings that sort nodes whose kinds compare as in `pattern`.
    pub(crate) fn find_order(&mut self, pattern: u32) {
        if self.patterns.get(0, pattern).is_some() {
            return;
        }
        let nodes = self.nodes.len();
        let mut rank = vec![0; nodes];
        let mut digits = pattern as usize;
        for set in self.sets.iter().rev() {
            for &node in set.iter().rev() {
                rank[node] = digits % set.len();
                digits /= set.len();
            }
        }
        let arranged = self.group.renamings().map(|renaming| {
            let mut ranks = vec![0; nodes];
            (0..nodes).for_each(|node| ranks[usize::from(renaming.nodes[node])] = rank[node]);
            ranks
        });
        let arranged: Vec<Vec<usize>> = arranged.collect();
        let min = arranged.iter().min().expect("the group has the identity");
        let order = (0..)
            .zip(&arranged)
            .filter(|(_, ranks)| *ranks == min)
            .map(|(renaming_id, _)| renaming_id);
        self.patterns.put(0, pattern, self.orders.len() as u32);
        self.orders.push(order.collect());
    }

    // The methods that take `misses` return `None` after they have recorded what is missing.

    /// Returns a renaming that makes a state canonical, and the number of renamings that do.
    #[inline]
    fn min_renaming<W: Word>(
        &self,
        layout: &Layout,
        key: W,
        misses: &mut Misses,
    ) -> Option<(u16, usize)> {
        let mut kinds = [0; MAX_NODES];
        for (node, images) in self.nodes.iter().enumerate() {
            kinds[node] = images.kinds[key.field(layout.field(node)) as usize];
        }
        let mut pattern = 0;
        for set in &self.sets {
            for &node in set {
                pattern *= set.len() as u32;
                for &other in set {
                    pattern += u32::from(kinds[other] < kinds[node]);
                }
            }
        }
        let Some(known) = self.patterns.get(0, pattern) else {
            misses.push(Miss::Order { pattern });
            return None;
        };
        let order = &self.orders[known as usize];
        if let [only] = **order {
            return Some((only, 1));
        }
        let mut min = [UNKNOWN; MAX_NODES + 2];
        let mut best = 0;
        let mut ties = 0;
        let mut complete = true;
        let twins = if order.len() > 4 && !self.exchanges.is_empty() {
            self.twins(layout, key, &kinds, misses)?
        } else {
            Twins::default()
        };
        for &renaming in order {
            if !twins.keep_order(&self.group.renaming(renaming).nodes) {
                continue;
            }
            let Some(ids) = self.ids(layout, key, renaming, misses) else {
                complete = false;
                continue;
            };
            if ids < min {
                min = ids;
                best = renaming;
                ties = 0;
            }
            ties += usize::from(ids == min);
        }
        complete.then_some((best, ties * twins.orders()))
    }

    /// Finds the nodes whose exchange leaves a state as it is.
    fn twins<W: Word>(
        &self,
        layout: &Layout,
        key: W,
        kinds: &[u64],
        misses: &mut Misses,
    ) -> Option<Twins> {
        let mut twins = Twins::default();
        let mut has_twin = [false; MAX_NODES];
        let own = self.ids(layout, key, 0, misses)?;
        for &(one, other, exchange) in &self.exchanges {
            if kinds[one] == kinds[other]
                && !has_twin[other]
                && self.ids(layout, key, exchange, misses)? == own
            {
                has_twin[other] = true;
                twins.pairs[twins.len] = (one as u8, other as u8);
                twins.len += 1;
            }
        }
        Some(twins)
    }

    /// Returns the ids of a state's image under a renaming.
    #[inline]
    fn ids<W: Word>(
        &self,
        layout: &Layout,
        key: W,
        renaming: u16,
        misses: &mut Misses,
    ) -> Option<Ids> {
        let nodes = self.nodes.len();
        let mut ids = [0; MAX_NODES + 2];
        let mut complete = true;
        for node in 0..nodes {
            let slot = key.field(layout.field(node));
            match self.nodes[node].image(slot, renaming) {
                Some(image) => ids[self.group.node(renaming, node)] = image,
                None => {
                    misses.push(Miss::Renamed { node: node as u8, slot, renaming });
                    complete = false;
                }
            }
        }
        let usage = key.field(layout.field(nodes));
        if !self.usages.contains(0, usage) {
            misses.push(Miss::Usage { usage });
            return None;
        }
        ids[nodes] = self.usages.image(&self.group, 0, usage, renaming);
        let monitors = key.field(layout.field(nodes + 1));
        ids[nodes + 1] = self.monitors.image(&self.group, 0, monitors, renaming);
        complete.then_some(ids)
    }

    /// Returns the canonical form of a state.
    pub(crate) fn canonical_form<W: Word>(
        &self,
        layout: &Layout,
        mut key: W,
        misses: &mut Misses,
    ) -> Option<CanonicalState<W>> {
        let (renaming, ties) = self.min_renaming(layout, key, misses)?;
        if renaming != 0 {
            let ids = self.ids(layout, key, renaming, misses)?;
            key = W::default();
            for (index, &field) in layout.fields().iter().enumerate() {
                key = key.xor_field(field, ids[index]);
            }
        }
        Some(CanonicalState { key, renaming, orbit_size: (self.group.len() / ties) as u64 })
    }

    /// Returns the number of states that a stored state represents.
    pub(crate) fn orbit_size<W: Word>(
        &self,
        layout: &Layout,
        key: W,
        misses: &mut Misses,
    ) -> Option<u64> {
        let (_, ties) = self.min_renaming(layout, key, misses)?;
        Some((self.group.len() / ties) as u64)
    }

    /// Returns the image of a sleep set under a renaming. A node wakes up if the image of its base
    /// is not known, which only costs time.
    pub(crate) fn renamed_sleep<W: Word>(
        &self,
        layout: &Layout,
        sleep: &SleepSet<W>,
        renaming: u16,
    ) -> SleepSet<W> {
        match renaming {
            0 => *sleep,
            _ => sleep.renamed(layout, &self.group.renaming(renaming).nodes, |node, slot| {
                self.nodes[node].image(slot, renaming)
            }),
        }
    }

    pub(crate) fn bytes(&self) -> usize {
        let bytes = |node: &SlotImages| {
            node.kinds.capacity() * 8 + node.images.bytes() + node.mailboxes.bytes()
        };
        self.nodes.iter().map(bytes).sum::<usize>() + self.usages.bytes() + self.monitors.bytes()
    }
}
