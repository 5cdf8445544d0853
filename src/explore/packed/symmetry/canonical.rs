//! The canonical form of a state: the least of its images under all renamings, which is the one
//! stored.
//!
//! Slots that are images of each other have the same **kind**. The canonical form has its nodes
//! sorted by kind. Usually only one renaming sorts them; if several do, the least ids decide.

use std::sync::Arc;

use crate::explore::packed::interned::Interned;
use crate::explore::packed::key::{Layout, Word};
use crate::explore::packed::rows::Rows;
use crate::explore::packed::sleep::Sleep;
use crate::explore::packed::symmetry::MOST_NODES;
use crate::explore::packed::symmetry::group::Group;
use crate::explore::packed::symmetry::orbits::Orbits;
use crate::explore::packed::tables::{Miss, UNKNOWN};

/// The ids of a state: a slot for each node, the budget usage and the monitors.
type Ids = [u32; MOST_NODES + 2];

/// The images of slots, budget usage and monitors under renamings, filled in on demand.
#[derive(Debug)]
pub(crate) struct CanonicalForms {
    pub(crate) group: Arc<Group>,
    /// By node and slot: its kind.
    kinds: Vec<Vec<u32>>,
    /// By node: `(slot, renaming) → slot`.
    images: Vec<Rows>,
    pub(crate) ledgers: Orbits,
    pub(crate) watches: Orbits,
    /// The orderings of the nodes' kinds that occurred. `orders` has the renamings that sort each.
    patterns: Interned<u32>,
    orders: Vec<Box<[u16]>>,
}

/// A state in canonical form.
pub(crate) struct CanonicalState<W> {
    pub(crate) key: W,
    /// The renaming that led to it.
    pub(crate) by: u16,
    /// The number of states that it represents.
    pub(crate) stands_for: u64,
}

/// A state in canonical form, with its sleep set.
pub(crate) type CanonicalWithSleep<W> = (CanonicalState<W>, Sleep<W>);

impl CanonicalForms {
    pub(crate) fn new(group: Arc<Group>, nodes: usize) -> CanonicalForms {
        CanonicalForms {
            group,
            kinds: vec![Vec::new(); nodes],
            images: (0..nodes).map(|_| Rows::default()).collect(),
            ledgers: Orbits::of_all(),
            watches: Orbits::of_all(),
            patterns: Interned::default(),
            orders: Vec::new(),
        }
    }

    #[inline]
    pub(crate) fn kind(&self, node: usize, slot: u32) -> Result<u32, Miss> {
        match self.kinds[node].get(slot as usize) {
            Some(&kind) if kind != UNKNOWN => Ok(kind),
            _ => Err(Miss::Kind { node: node as u32, slot }),
        }
    }

    pub(crate) fn set_kind(&mut self, node: usize, slot: u32, kind: u32) {
        let kinds = &mut self.kinds[node];
        if kinds.len() <= slot as usize {
            kinds.resize(slot as usize + 1, UNKNOWN);
        }
        kinds[slot as usize] = kind;
    }

    /// Returns the image of a node's slot under a renaming.
    #[inline]
    pub(crate) fn image(&self, node: usize, slot: u32, by: u16) -> Result<u32, Miss> {
        if by == 0 {
            return Ok(slot);
        }
        let known = self.images[node].get(slot, by.into());
        known.ok_or(Miss::Renamed { node: node as u32, slot, by })
    }

    pub(crate) fn set_image(&mut self, node: usize, slot: u32, by: u16, image: u32) {
        if self.images[node].get(slot, by.into()).is_none() {
            self.images[node].put(slot, by.into(), image);
        }
    }

    /// Computes the renamings that sort nodes whose kinds compare as in `pattern`.
    pub(crate) fn find_order(&mut self, pattern: u32) {
        let nodes = self.kinds.len();
        let rank = |node: usize| pattern as usize / nodes.pow(node as u32) % nodes;
        let arranged = self.group.renamings().map(|renaming| {
            let mut there = vec![0; nodes];
            (0..nodes).for_each(|node| there[usize::from(renaming.nodes[node])] = rank(node));
            there
        });
        let arranged: Vec<Vec<usize>> = arranged.collect();
        let least = arranged.iter().min().expect("the group has the identity");
        let order = (0..).zip(&arranged).filter(|(_, there)| *there == least).map(|(by, _)| by);
        if self.patterns.add(pattern).1 {
            self.orders.push(order.collect());
        }
    }

    /// Returns a renaming that makes a state canonical, and the number of renamings that do.
    #[inline]
    fn least<W: Word>(&self, layout: &Layout, key: W) -> Result<(u16, usize), Miss> {
        let nodes = layout.nodes();
        let mut kinds = [0; MOST_NODES];
        for (node, kind) in kinds[..nodes].iter_mut().enumerate() {
            *kind = self.kind(node, key.field(layout.field(node)))?;
        }
        let kinds = &kinds[..nodes];
        let rank = |kind: &u32| kinds.iter().filter(|other| *other < kind).count() as u32;
        let pattern = kinds.iter().rev().fold(0, |all, kind| all * nodes as u32 + rank(kind));
        let known = self.patterns.find(&pattern).ok_or(Miss::Order { pattern })?;
        let order = &self.orders[known as usize];
        if let [only] = **order {
            return Ok((only, 1));
        }
        let (mut least, mut by, mut same) = ([UNKNOWN; MOST_NODES + 2], 0, 0);
        for &renaming in order {
            let ids = self.ids(layout, key, renaming)?;
            if ids < least {
                (least, by, same) = (ids, renaming, 0);
            }
            same += usize::from(ids == least);
        }
        Ok((by, same))
    }

    /// Returns the ids of a state's image under a renaming.
    #[inline]
    fn ids<W: Word>(&self, layout: &Layout, key: W, by: u16) -> Result<Ids, Miss> {
        let (nodes, mut ids) = (layout.nodes(), [0; MOST_NODES + 2]);
        for node in 0..nodes {
            let slot = key.field(layout.field(node));
            ids[self.group.node(by, node)] = self.image(node, slot, by)?;
        }
        let ledger = key.field(layout.field(nodes));
        if !self.ledgers.knows(0, ledger) {
            return Err(Miss::Ledger { ledger });
        }
        ids[nodes] = self.ledgers.image(&self.group, 0, ledger, by);
        let watches = key.field(layout.field(nodes + 1));
        ids[nodes + 1] = self.watches.image(&self.group, 0, watches, by);
        Ok(ids)
    }

    /// Returns the canonical form of a state.
    #[inline]
    pub(crate) fn canonical_form<W: Word>(
        &self,
        layout: &Layout,
        key: W,
    ) -> Result<CanonicalState<W>, Miss> {
        let (by, same) = self.least(layout, key)?;
        let stands_for = (self.group.len() / same) as u64;
        let key = match by {
            0 => key,
            _ => layout.pack(&self.ids(layout, key, by)?[..layout.nodes() + 2]),
        };
        Ok(CanonicalState { key, by, stands_for })
    }

    /// Returns the number of states that a stored state represents.
    #[inline]
    pub(crate) fn stands_for<W: Word>(&self, layout: &Layout, key: W) -> Result<u64, Miss> {
        let (_, same) = self.least(layout, key)?;
        Ok((self.group.len() / same) as u64)
    }

    /// Returns the canonical form of a state, with its renamed sleep set.
    #[inline]
    pub(crate) fn canonical_with_sleep<W: Word>(
        &self,
        layout: &Layout,
        key: W,
        sleep: &Sleep<W>,
    ) -> Result<CanonicalWithSleep<W>, Miss> {
        let least = self.canonical_form(layout, key)?;
        let sleep = self.asleep(layout, sleep, least.by)?;
        Ok((least, sleep))
    }

    /// Returns the image of a sleep set under a renaming.
    fn asleep<W: Word>(
        &self,
        layout: &Layout,
        sleep: &Sleep<W>,
        by: u16,
    ) -> Result<Sleep<W>, Miss> {
        match by {
            0 => Ok(*sleep),
            _ => sleep.renamed(layout, &self.group.renaming(by).nodes, |node, slot| {
                self.image(node, slot, by)
            }),
        }
    }

    pub(crate) fn bytes(&self) -> usize {
        self.kinds.iter().map(|kinds| kinds.capacity() * 4).sum::<usize>()
            + self.images.iter().map(Rows::bytes).sum::<usize>()
            + self.ledgers.bytes()
            + self.watches.bytes()
    }
}
