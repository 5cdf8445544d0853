//! Computes the kinds of slots, and their images under renamings.
//!
//! A slot and its image belong to different nodes. So that the nodes can work in parallel, each
//! first describes the images of its slots, then interns the images that belong to it, and finally
//! records the ids of its own.

use std::sync::OnceLock;

use indexmap::IndexSet;
use rustc_hash::FxBuildHasher;

use crate::explore::packed::key::folded;
use crate::explore::packed::misses::{Miss, Misses};
use crate::explore::packed::node_values::NodeValues;
use crate::explore::packed::symmetry::canonical::SlotForms;
use crate::explore::packed::symmetry::proof::{ValueImages, only_one};
use crate::explore::packed::tables::{PlaceTable, Tables};
use crate::explore::packed::values::Values;
use crate::explore::threads::Threads;
use crate::parallel;
use crate::protocol::NodeId;
use crate::protocol::mailbox::Mailbox;
use crate::system::untyped::AnyScenario;

/// The smallest number of slots that is worth several threads.
const PARALLEL_FROM: usize = 64;

/// The number of turns in which a node does a task, so that threads can share it.
const TURNS: usize = 4;

/// The image of a slot under a renaming.
struct SlotImage {
    slot: u32,
    by: u16,
    kind: u64,
    /// The node that it belongs to, and its local state there.
    to: usize,
    local: u32,
    /// The id of its mailbox, or the mailbox if no id is known for it.
    mail: Result<u32, Mailbox<u32>>,
    /// The ids of its mailbox and of itself. It stays empty if the node discards a message of it.
    ids: OnceLock<(u32, u32)>,
}

/// The data of one node.
#[repr(align(128))]
struct NodeImages<'a> {
    scenario: &'a AnyScenario,
    names: &'a ValueImages,
    at: usize,
    place: &'a mut NodeValues,
    table: &'a mut PlaceTable,
    forms: &'a mut SlotForms,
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
    ) -> Result<(), String> {
        let (Some(names), Some(forms)) = (&self.names, &mut tables.forms) else { return Ok(()) };
        let (scenario, mut nodes) = (self.scenario, Vec::new());
        let parts = self.places.iter_mut().zip(&mut tables.places).zip(&mut forms.nodes);
        for (at, ((place, table), forms)) in parts.enumerate() {
            let (images, described) = (Vec::new(), IndexSet::default());
            nodes.push(NodeImages { scenario, names, at, place, table, forms, images, described });
        }
        let threads_for = |slots: usize| threads.for_items(slots, PARALLEL_FROM);
        let threads = threads_for(lists.iter().map(|list| list.len()).sum());
        // The new slots get their kinds in the first turns.
        parallel::round_robin("images", threads, &mut nodes, TURNS + lists.len(), &|turn, node| {
            match turn.checked_sub(TURNS) {
                None => node.add_kinds(TURNS - turn),
                Some(list) => node.describe_images(lists[list]),
            }
        });
        let images: Vec<_> = nodes.iter_mut().map(|it| std::mem::take(&mut it.images)).collect();
        let threads = threads.min(threads_for(images.iter().map(Vec::len).sum()));
        let parts: Vec<&[SlotImage]> = images.iter().flat_map(|it| it.chunks(1 << 11)).collect();
        parallel::round_robin("images", threads, &mut nodes, parts.len(), &|part, node| {
            node.intern_images(parts[part]);
        });
        for (at, images) in images.iter().enumerate() {
            if let Some(image) = images.iter().find(|image| image.ids.get().is_none()) {
                return Err(only_one("ignores a message (Protocol::ignores)", at, image.to));
            }
        }
        parallel::round_robin("images", threads, &mut nodes, TURNS, &|turn, node| {
            let own = &images[node.at];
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
        let (ValueImages { group, locals, letters, .. }, at) = (self.names, self.at);
        let first = self.forms.kinds.len();
        for slot in first..first + (self.place.slots.len() - first) / parts {
            let (local, mail) = self.place.parts(slot as u32);
            let mail = self.place.mail(mail).envelopes();
            let mut least = ((usize::MAX, 0), 0);
            for by in 0..group.len() as u16 {
                let node = (group.node(by, at), locals.image(group, at, local, by));
                if node <= least.0 {
                    let mut hash = 0_u64;
                    for letter in mail {
                        let image = u64::from(letters.image(group, at, letter.message, by));
                        hash = hash.wrapping_add(folded(image + 1, 0xD6E8_FEB8_6659_FD93));
                    }
                    least = least.min((node, folded(hash, 0xA076_1D64_78BD_642F) >> 40));
                }
            }
            let (orbit, messages) = (locals.orbit(at, local), mail.len().min(0xFF) as u64);
            self.forms.kinds.push(u64::from(orbit) << 32 | messages << 24 | least.1);
        }
    }

    /// Describes the missing images of this node's slots.
    fn describe_images(&mut self, misses: &Misses) {
        let (ValueImages { group, locals, letters, .. }, at) = (self.names, self.at);
        for &miss in misses.of_node(at) {
            let Miss::Renamed { slot, by, .. } = miss else { continue };
            if !self.described.insert((slot, by)) {
                continue;
            }
            let (local, mail) = self.place.parts(slot);
            let mail = self.forms.mails.get(mail, by.into()).ok_or_else(|| {
                let mut renamed = Mailbox::default();
                for letter in self.place.mail(mail).envelopes() {
                    let from = NodeId::at(group.node(by, letter.from.index()));
                    let letter = letters.image(group, at, letter.message, by);
                    renamed.insert(self.scenario.links, from, letter);
                }
                renamed
            });
            let (to, local) = (group.node(by, at), locals.image(group, at, local, by));
            let (kind, ids) = (self.forms.kinds[slot as usize], OnceLock::new());
            self.images.push(SlotImage { slot, by, kind, to, local, mail, ids });
        }
    }

    /// Interns the images that belong to this node.
    fn intern_images(&mut self, images: &[SlotImage]) {
        let at = self.at;
        for image in images.iter().filter(|image| image.to == at) {
            let mail = match &image.mail {
                Ok(mail) => *mail,
                Err(mail) => self.place.intern_mailbox(self.scenario, mail.clone()),
            };
            let slot = self.place.slot_of(self.scenario, self.table, image.local, mail);
            self.forms.kinds.resize(self.place.slots.len(), image.kind);
            if self.place.parts(slot) == (image.local, mail) {
                self.forms.set_image(slot, self.names.group.inverse(image.by), image.slot);
                image.ids.get_or_init(|| (mail, slot));
            }
        }
    }

    /// Records the ids of the images of this node's slots.
    fn record_images(&mut self, images: &[SlotImage]) {
        for SlotImage { slot, by, mail, ids, .. } in images {
            let (&(mail_image, image), own_mail) = (ids.wait(), self.place.parts(*slot).1);
            self.forms.set_image(*slot, *by, image);
            if mail.is_err() && self.forms.mails.get(own_mail, (*by).into()).is_none() {
                self.forms.mails.put(own_mail, (*by).into(), mail_image);
            }
        }
    }
}
