//! The canonical form of a state: the least of its images under all renamings, which is the one
//! stored.
//!
//! Slots that are images of each other have the same **kind**. The canonical form has its nodes
//! sorted by kind. Usually only one renaming sorts them; if several do, the least ids decide.

use std::sync::Arc;

use crate::explore::packed::key::{Layout, Word};
use crate::explore::packed::misses::{Miss, Misses};
use crate::explore::packed::rows::Rows;
use crate::explore::packed::sleep::Sleep;
use crate::explore::packed::symmetry::MOST_NODES;
use crate::explore::packed::symmetry::group::Group;
use crate::explore::packed::symmetry::orbits::Orbits;
use crate::explore::packed::tables::UNKNOWN;

/// The ids of a state: a slot for each node, the budget usage and the monitors.
type Ids = [u32; MOST_NODES + 2];

/// The images of slots, budget usage and monitors under renamings, filled in on demand.
#[derive(Debug)]
pub(crate) struct CanonicalForms {
    pub(crate) group: Arc<Group>,
    pub(crate) nodes: Vec<SlotForms>,
    pub(crate) ledgers: Orbits,
    pub(crate) watches: Orbits,
    /// `(0, ordering of the nodes' kinds) → index in orders`, which has the renamings that sort it.
    patterns: Rows,
    orders: Vec<Box<[u16]>>,
}

/// The kinds and the images of one node's slots.
#[derive(Debug, Default)]
// Different threads fill the tables of different nodes, which must not share a cache line.
#[repr(align(128))]
pub(crate) struct SlotForms {
    /// By slot.
    pub(super) kinds: Vec<u64>,
    /// `(slot, renaming) → slot`.
    images: Rows,
    /// `(mailbox, renaming) → mailbox`.
    pub(super) mails: Rows,
}

impl SlotForms {
    /// Returns the image of a slot under a renaming, if it is known.
    #[inline]
    fn image(&self, slot: u32, by: u16) -> Option<u32> {
        if by == 0 { Some(slot) } else { self.images.get(slot, by.into()) }
    }

    pub(super) fn set_image(&mut self, slot: u32, by: u16, image: u32) {
        if self.image(slot, by).is_none() {
            self.images.put(slot, by.into(), image);
        }
    }
}

/// A state in canonical form.
pub(crate) struct CanonicalState<W> {
    pub(crate) key: W,
    /// The renaming that led to it.
    pub(crate) by: u16,
    /// The number of states that it represents.
    pub(crate) stands_for: u64,
}

impl CanonicalForms {
    pub(crate) fn new(group: Arc<Group>, nodes: usize) -> CanonicalForms {
        CanonicalForms {
            group,
            nodes: (0..nodes).map(|_| SlotForms::default()).collect(),
            ledgers: Orbits::of_all(),
            watches: Orbits::of_all(),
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
        let rank = |node: usize| pattern as usize / nodes.pow(node as u32) % nodes;
        let arranged = self.group.renamings().map(|renaming| {
            let mut there = vec![0; nodes];
            (0..nodes).for_each(|node| there[usize::from(renaming.nodes[node])] = rank(node));
            there
        });
        let arranged: Vec<Vec<usize>> = arranged.collect();
        let least = arranged.iter().min().expect("the group has the identity");
        let order = (0..).zip(&arranged).filter(|(_, there)| *there == least).map(|(by, _)| by);
        self.patterns.put(0, pattern, self.orders.len() as u32);
        self.orders.push(order.collect());
    }

    // The methods that take `misses` return `None` after they have recorded what is missing.

    /// Returns a renaming that makes a state canonical, and the number of renamings that do.
    #[inline]
    fn least<W: Word>(&self, layout: &Layout, key: W, misses: &mut Misses) -> Option<(u16, usize)> {
        let nodes = self.nodes.len();
        let mut kinds = [0; MOST_NODES];
        for (node, forms) in self.nodes.iter().enumerate() {
            kinds[node] = forms.kinds[key.field(layout.field(node)) as usize];
        }
        let mut pattern = 0;
        for node in (0..nodes).rev() {
            pattern *= nodes as u32;
            for other in 0..nodes {
                pattern += u32::from(kinds[other] < kinds[node]);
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
        let (mut least, mut by, mut same) = ([UNKNOWN; MOST_NODES + 2], 0, 0);
        let mut complete = true;
        for &renaming in order {
            let Some(ids) = self.ids(layout, key, renaming, misses) else {
                complete = false;
                continue;
            };
            if ids < least {
                (least, by, same) = (ids, renaming, 0);
            }
            same += usize::from(ids == least);
        }
        complete.then_some((by, same))
    }

    /// Returns the ids of a state's image under a renaming.
    #[inline]
    fn ids<W: Word>(&self, layout: &Layout, key: W, by: u16, misses: &mut Misses) -> Option<Ids> {
        let (nodes, mut ids) = (self.nodes.len(), [0; MOST_NODES + 2]);
        let mut complete = true;
        for node in 0..nodes {
            let slot = key.field(layout.field(node));
            match self.nodes[node].image(slot, by) {
                Some(image) => ids[self.group.node(by, node)] = image,
                None => {
                    misses.push(Miss::Renamed { node: node as u8, slot, by });
                    complete = false;
                }
            }
        }
        let ledger = key.field(layout.field(nodes));
        if !self.ledgers.knows(0, ledger) {
            misses.push(Miss::Ledger { ledger });
            return None;
        }
        ids[nodes] = self.ledgers.image(&self.group, 0, ledger, by);
        let watches = key.field(layout.field(nodes + 1));
        ids[nodes + 1] = self.watches.image(&self.group, 0, watches, by);
        complete.then_some(ids)
    }

    /// Returns the canonical form of a state.
    pub(crate) fn canonical_form<W: Word>(
        &self,
        layout: &Layout,
        mut key: W,
        misses: &mut Misses,
    ) -> Option<CanonicalState<W>> {
        let (by, same) = self.least(layout, key, misses)?;
        if by != 0 {
            let ids = self.ids(layout, key, by, misses)?;
            key = W::default();
            for (at, &field) in layout.fields().iter().enumerate() {
                key = key.flipped(field, ids[at]);
            }
        }
        Some(CanonicalState { key, by, stands_for: (self.group.len() / same) as u64 })
    }

    /// Returns the number of states that a stored state represents.
    pub(crate) fn stands_for<W: Word>(
        &self,
        layout: &Layout,
        key: W,
        misses: &mut Misses,
    ) -> Option<u64> {
        let (_, same) = self.least(layout, key, misses)?;
        Some((self.group.len() / same) as u64)
    }

    /// Returns the image of a sleep set under a renaming. A node wakes up if the image of its base
    /// is not known, which only costs time.
    pub(crate) fn renamed_sleep<W: Word>(
        &self,
        layout: &Layout,
        sleep: &Sleep<W>,
        by: u16,
    ) -> Sleep<W> {
        match by {
            0 => *sleep,
            _ => sleep.renamed(layout, &self.group.renaming(by).nodes, |node, slot| {
                self.nodes[node].image(slot, by)
            }),
        }
    }

    pub(crate) fn bytes(&self) -> usize {
        let bytes = |it: &SlotForms| it.kinds.capacity() * 8 + it.images.bytes() + it.mails.bytes();
        self.nodes.iter().map(bytes).sum::<usize>() + self.ledgers.bytes() + self.watches.bytes()
    }
}
