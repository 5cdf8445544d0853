//! Eager replies.
//!
//! A **reply** is a delivery or a timeout that at most sends messages: it keeps the local state,
//! uses no budget, and nothing observes it. On set links, more messages in flight only enable more
//! steps, so the state after a reply can do all that the state before it can. The search therefore
//! **saturates** each successor with all its replies, instead of storing every subset of them.

use crate::explore::error::Fallback;
use crate::explore::packed::fill::NodeFiller;
use crate::explore::packed::key::{Layout, Word};
use crate::explore::packed::misses::{Miss, Misses};
use crate::explore::packed::tables::{Tables, UNKNOWN};
use crate::explore::packed::values::Values;
use crate::protocol::{Links, NodeId};
use crate::util::lists::SharedSort;

/// The most replies of one slot. Without a limit, two nodes could answer each other forever.
pub(super) const MAX_REPLIES: usize = 128;

/// What a reply sends: its post, and its batch for the node itself as in `HandlerResult`.
pub(crate) type Reply = (u32, u32);

impl NodeFiller<'_> {
    /// Finds the replies of a slot.
    pub(crate) fn find_replies(&mut self, slot: u32) -> Option<()> {
        // A repeated miss must change nothing, because a checkpoint records it only once.
        self.table.replies.resize(self.table.replies.len().max(slot as usize + 1), UNKNOWN);
        if self.table.replies[slot as usize] == UNKNOWN {
            let mut replies = self.steps_of(slot).replies()?;
            replies.shared_sort();
            replies.dedup();
            self.table.replies[slot as usize] = self.values.replies.intern(replies);
        }
        Some(())
    }
}

impl Values<'_> {
    /// Joins each new list of replies into one post.
    ///
    /// # Errors
    /// Fails if a list is too long.
    pub(crate) fn join_replies(&mut self, tables: &mut Tables) -> Result<(), Fallback> {
        for node in 0..self.nodes.len() {
            let me = NodeId::at(node);
            for list in tables.nodes[node].reply_posts.len()..self.nodes[node].replies.len() {
                let replies = &self.nodes[node].replies[list as u32];
                if replies.len() > MAX_REPLIES {
                    return Err(Fallback::unsupported(format!(
                        "{me} answers more than {MAX_REPLIES} messages at once"
                    )));
                }
                let mut sent = vec![Vec::new(); self.nodes.len()];
                for &(post, own) in replies {
                    let own = own.checked_sub(1).map(|batch| (node as u32, batch));
                    for &(to, batch) in tables.batches_of(post).iter().chain(&own) {
                        let batch = self.nodes[to as usize].batches[batch].envelopes();
                        sent[to as usize].extend(batch.iter().map(|envelope| envelope.message));
                    }
                }
                let mut batches = Vec::new();
                for (to, sent) in sent.into_iter().enumerate().filter(|(_, sent)| !sent.is_empty())
                {
                    let batch = self.nodes[to].intern_batch(Links::Set, me, sent.into_iter());
                    batches.push((to as u32, batch));
                }
                let post = self.intern_post(tables, batches);
                tables.nodes[node].reply_posts.push(post);
            }
        }
        Ok(())
    }
}

/// Scratch space for saturating states.
#[derive(Default)]
pub(crate) struct Saturator {
    slots: Vec<u32>,
    /// By node: a slot whose replies are in flight, or [`UNKNOWN`].
    replied: Vec<u32>,
}

impl Saturator {
    /// Returns `key`, a successor of `parent`, after all its replies, or records what is missing.
    pub(crate) fn saturate<W: Word>(
        &mut self,
        tables: &Tables,
        layout: &Layout,
        parent: W,
        mut key: W,
        misses: &mut Misses,
    ) -> Option<W> {
        let fields = &layout.fields()[..tables.nodes.len()];
        if tables.panicked[key.field(layout.field(fields.len())) as usize] {
            return Some(key);
        }
        self.slots.clear();
        self.replied.clear();
        for (&field, table) in fields.iter().zip(&tables.nodes) {
            let before = parent.field(field);
            let slot = key.field(field);
            // No step of any node follows one that leaves the state constraint.
            if slot != before && table.heads[slot as usize].outside {
                return Some(key);
            }
            self.slots.push(slot);
            self.replied.push(if before < table.initial_slots { UNKNOWN } else { before });
        }
        self.send_replies(tables, misses)?;
        for (&field, &slot) in fields.iter().zip(&self.slots) {
            key = key.xor_field(field, key.field(field) ^ slot);
        }
        Some(key)
    }

    fn send_replies(&mut self, tables: &Tables, misses: &mut Misses) -> Option<()> {
        let Saturator { slots, replied } = self;
        while slots != replied {
            // Go on after a missing entry, to ask for many at once.
            let mut complete = true;
            let mut miss = |miss| {
                misses.push(miss);
                complete = false;
            };
            for (node, table) in tables.nodes.iter().enumerate() {
                let slot = slots[node];
                let before = std::mem::replace(&mut replied[node], slot);
                if slot == before {
                    continue;
                }
                let Some(replies) = table.replies_of(slot) else {
                    miss(Miss::Replies { node: node as u8, slot });
                    continue;
                };
                let sent = tables.batches_of(table.replies_of(before).unwrap_or(0));
                for &(to, batch) in tables.batches_of(replies) {
                    if sent.contains(&(to, batch)) {
                        continue;
                    }
                    let receiver = &tables.nodes[to as usize];
                    let slot = &mut slots[to as usize];
                    match receiver.arrivals.get(receiver.heads[*slot as usize].arrivals, batch) {
                        Some(after) => *slot = after,
                        None => miss(Miss::Arrival { node: to as u8, slot: *slot, batch }),
                    }
                }
            }
            complete.then_some(())?;
        }
        Some(())
    }
}
