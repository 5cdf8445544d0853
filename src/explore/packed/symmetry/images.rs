//! Computes the kinds of slots, and their images under renamings.
//!
//! A slot and its image belong to different nodes. So that the nodes can work in parallel, each
//! first describes the images of its slots, then interns the images that belong to it, and finally
//! records the ids of its own.

use std::sync::OnceLock;

use indexmap::IndexSet;
use rustc_hash::FxBuildHasher;

use crate::explore::error::Asymmetry;
use crate::explore::packed::key::folded_multiply;
use crate::explore::packed::misses::{Miss, Misses};
use crate::explore::packed::node_values::NodeValues;
use crate::explore::packed::symmetry::canonical::SlotImages;
use crate::explore::packed::symmetry::proof::{ValueImages, describe_asymmetry};
use crate::explore::packed::tables::{NodeTable, Tables};
use crate::explore::packed::values::Values;
use crate::explore::threads::Threads;
use crate::protocol::{Mailbox, NodeId};
use crate::system::untyped::AnyScenario;
use crate::util::parallel;

/// The smallest number of slots that is worth several threads.
const PARALLEL_THRESHOLD: usize = 64;

/// The number of turns in which a node does a task, so that threads can share it.
const TURNS: usize = 4;

/// The image of a slot under a renaming.
struct SlotImage {
    slot: u32,
    renaming: u16,
    kind: u64,
    /// The node that it belongs to, and its local state there.
    to: usize,
    local: u32,
    /// The id of its mailbox, or the mailbox if no id is known for it.
    mailbox: Result<u32, Mailbox<u32>>,
    /// The ids of its mailbox and of itself. It stays empty if the node discards a message of it.
    ids: OnceLock<(u32, u32)>,
}

/// The data of one node.
#[repr(align(128))]
struct NodeImages<'a> {
    scenario: &'a AnyScenario,
    value_images: &'a ValueImages,
    node: usize,
    values: &'a mut NodeValues,
    table: &'a mut NodeTable,
    slot_images: &'a mut SlotImages,
    /// The missing images of its slots, and their slots and renamings.
    images: Vec<SlotImage>,
    described: IndexSet<(u32, u16), FxBuildHasher>,
}

impl Values<'_> {
    /// With symmetry reduction, computes the kinds of all new slots, and the images that are
    /// missing.
    ///
    /// # Errors
    /// Fails if the assumed symmetry does not hold.
    pub(crate) fn fill_images(
        &mut self,
        tables: &mut Tables,
        lists: &[&Misses],
        threads: Threads,
    ) -> Result<(), Asymmetry> {
        let (Some(value_images), Some(slot_images)) = (&self.images, &mut tables.symmetry) else {
            return Ok(());
        };
        let scenario = self.scenario;
        let mut nodes = Vec::new();
        let parts = self.nodes.iter_mut().zip(&mut tables.nodes).zip(&mut slot_images.nodes);
        for (node_index, ((values, table), slot_images)) in parts.enumerate() {
            nodes.push(NodeImages {
                scenario,
                value_images,
                node: node_index,
                values,
                table,
                slot_images,
                images: Vec::new(),
                described: IndexSet::default(),
            });
        }
        let threads_for = |slots: usize| threads.for_items(slots, PARALLEL_THRESHOLD);
        let threads = threads_for(lists.iter().map(|list| list.len()).sum());
        // The new slots get their kinds in the first turns.
        parallel::round_robin("images", threads, &mut nodes, TURNS + lists.len(), &|turn, node| {
            match turn.checked_sub(TURNS) {
                None => node.add_kinds(TURNS - turn),
                Some(list) => node.describe_images(lists[list]),
            }
        });
        let images: Vec<_> =
            nodes.iter_mut().map(|node| std::mem::take(&mut node.images)).collect();
        let threads = threads.min(threads_for(images.iter().map(Vec::len).sum()));
        let parts: Vec<&[SlotImage]> =
            images.iter().flat_map(|images| images.chunks(1 << 11)).collect();
        parallel::round_robin("images", threads, &mut nodes, parts.len(), &|part, node| {
            node.intern_images(parts[part]);
        });
        for (node_index, images) in images.iter().enumerate() {
            if let Some(image) = images.iter().find(|image| image.ids.get().is_none()) {
                return Err(describe_asymmetry(
                    "ignores a message (Protocol::ignores)",
                    node_index,
                    image.to,
                ));
            }
        }
        parallel::round_robin("images", threads, &mut nodes, TURNS, &|turn, node| {
            let own = &images[node.node];
            node.record_images(&own[turn * own.len() / TURNS..(turn + 1) * own.len() / TURNS]);
        });
        Ok(())
    }
}

impl NodeImages<'_> {
    /// Computes the kinds of one of `parts` parts of the slots that have none yet.
    ///
    /// A kind starts with the orbit of the local state and the number of messages. Most steps then
    /// keep the order of the nodes, so few slots need images. The rest is a hash of the least image.
    /// A collision only makes a state's canonical form take longer to find.
    fn add_kinds(&mut self, parts: usize) {
        let ValueImages { group, locals, envelopes, .. } = self.value_images;
        let node_index = self.node;
        let first = self.slot_images.kinds.len();
        for slot in first..first + (self.values.slots.len() - first) / parts {
            let (local, mailbox) = self.values.parts(slot as u32);
            let mailbox = self.values.mailbox(mailbox).envelopes();
            let mut min = ((usize::MAX, 0), 0);
            for renaming in 0..group.len() as u16 {
                let node = (
                    group.node(renaming, node_index),
                    locals.image(group, node_index, local, renaming),
                );
                if node <= min.0 {
                    let mut hash = 0_u64;
                    for envelope in mailbox {
                        let image = u64::from(envelopes.image(
                            group,
                            node_index,
                            envelope.message,
                            renaming,
                        ));
                        hash = hash.wrapping_add(folded_multiply(image + 1, 0xD6E8_FEB8_6659_FD93));
                    }
                    min = min.min((node, folded_multiply(hash, 0xA076_1D64_78BD_642F) >> 40));
                }
            }
            let orbit = locals.orbit(node_index, local);
            let messages = mailbox.len().min(0xFF) as u64;
            self.slot_images.kinds.push(u64::from(orbit) << 32 | messages << 24 | min.1);
        }
    }

    /// Describes the missing images of this node's slots.
    fn describe_images(&mut self, misses: &Misses) {
        let ValueImages { group, locals, envelopes, .. } = self.value_images;
        let node = self.node;
        for &miss in misses.of_node(node) {
            let Miss::Renamed { slot, renaming, .. } = miss else { continue };
            if !self.described.insert((slot, renaming)) {
                continue;
            }
            let (local, mailbox) = self.values.parts(slot);
            let mailbox =
                self.slot_images.mailboxes.get(mailbox, renaming.into()).ok_or_else(|| {
                    let mut renamed = Mailbox::default();
                    for envelope in self.values.mailbox(mailbox).envelopes() {
                        let from = NodeId::at(group.node(renaming, envelope.from.index()));
                        let envelope = envelopes.image(group, node, envelope.message, renaming);
                        renamed.insert(self.scenario.links, from, envelope);
                    }
                    renamed
                });
            let to = group.node(renaming, node);
            let local = locals.image(group, node, local, renaming);
            let kind = self.slot_images.kinds[slot as usize];
            let ids = OnceLock::new();
            self.images.push(SlotImage { slot, renaming, kind, to, local, mailbox, ids });
        }
    }

    /// Interns the images that belong to this node.
    fn intern_images(&mut self, images: &[SlotImage]) {
        let node = self.node;
        for image in images.iter().filter(|image| image.to == node) {
            let mailbox = match &image.mailbox {
                Ok(mailbox) => *mailbox,
                Err(mailbox) => self.values.intern_mailbox(self.scenario, mailbox.clone()),
            };
            let slot = self.values.intern_slot(self.scenario, self.table, image.local, mailbox);
            self.slot_images.kinds.resize(self.values.slots.len(), image.kind);
            if self.values.parts(slot) == (image.local, mailbox) {
                self.slot_images.set_image(
                    slot,
                    self.value_images.group.inverse(image.renaming),
                    image.slot,
                );
                image.ids.get_or_init(|| (mailbox, slot));
            }
        }
    }

    /// Records the ids of the images of this node's slots.
    fn record_images(&mut self, images: &[SlotImage]) {
        for SlotImage { slot, renaming, mailbox, ids, .. } in images {
            let &(mailbox_image, image) = ids.wait();
            let own_mailbox = self.values.parts(*slot).1;
            self.slot_images.set_image(*slot, *renaming, image);
            if mailbox.is_err()
                && self.slot_images.mailboxes.get(own_mailbox, (*renaming).into()).is_none()
            {
                self.slot_images.mailboxes.put(own_mailbox, (*renaming).into(), mailbox_image);
            }
        }
    }
}
