//! Saves the tables of a search as the log of the misses that filled them.
//!
//! The interned values cannot be saved, because a protocol need not be serializable. Filling the
//! same misses in the same order reproduces the same ids.

use std::hash::{Hash, Hasher};

use rustc_hash::FxHasher;

use crate::explore::packed::interned::Interned;
use crate::explore::packed::large::encoding::{put_part, put_varint, try_part, try_varint};
use crate::explore::packed::misses::{Miss, Misses};
use crate::explore::packed::tables::Tables;
use crate::explore::packed::values::Values;
use crate::explore::threads::Threads;
use crate::protocol::node::try_user_code;

/// Appends misses that are filled together to the log, without duplicates.
pub(crate) fn log_misses(lists: &[&Misses], nodes: usize, out: &mut Vec<u8>) {
    let mut logged = Interned::default();
    let mut part = Vec::new();
    for list in lists {
        for &miss in list.iter() {
            let mut state_slots: &[u32] = &[];
            let numbers: &[u32] = match miss {
                Miss::InputGuard { node, input, slots } => {
                    state_slots = &list.slots[slots as usize..][..nodes];
                    &[0, node.into(), input]
                }
                _ if !logged.add(miss).1 => continue,
                Miss::Actions { node, slot, usage } => &[1, node.into(), slot, usage],
                Miss::Input { node, slot, input } => &[2, node.into(), slot, input],
                Miss::Outcomes { node, slot, action } => &[3, node.into(), slot, action],
                Miss::Target { node, slot, action, nth } => &[4, node.into(), slot, action, nth],
                Miss::Arrival { node, slot, batch } => &[5, node.into(), slot, batch],
                Miss::Renamed { node, slot, renaming } => &[6, node.into(), slot, renaming.into()],
                Miss::Cost { usage, cost } => &[7, usage, cost],
                Miss::Observed { monitors, observed } => &[8, monitors, observed],
                Miss::Usage { usage } => &[9, usage],
                Miss::Order { pattern } => &[10, pattern],
                Miss::Replies { node, slot } => &[11, node.into(), slot],
            };
            for &number in numbers.iter().chain(state_slots) {
                put_varint(number as usize, &mut part);
            }
        }
    }
    put_part(&part, out);
}

/// Reads what one call of [`log_misses`] wrote. Returns `None` if it is malformed.
pub(super) fn try_misses(log: &mut &[u8], nodes: usize) -> Option<Misses> {
    let mut bytes = try_part(log)?;
    let mut misses = Misses::default();
    while !bytes.is_empty() {
        let mut next = || u32::try_from(try_varint(&mut bytes)?).ok();
        let kind = next()?;
        // These kinds start with their node.
        let node = if matches!(kind, 0..=6 | 11) {
            next().filter(|node| (*node as usize) < nodes)? as u8
        } else {
            0
        };
        let miss = match kind {
            0 => {
                let input = next()?;
                let slots: Option<Vec<u32>> = (0..nodes).map(|_| next()).collect();
                misses.push_input_guard(node, input, &slots?);
                continue;
            }
            1 => Miss::Actions { node, slot: next()?, usage: next()? },
            2 => Miss::Input { node, slot: next()?, input: next()? },
            3 => Miss::Outcomes { node, slot: next()?, action: next()? },
            4 => Miss::Target { node, slot: next()?, action: next()?, nth: next()? },
            5 => Miss::Arrival { node, slot: next()?, batch: next()? },
            6 => Miss::Renamed { node, slot: next()?, renaming: next()?.try_into().ok()? },
            7 => Miss::Cost { usage: next()?, cost: next()? },
            8 => Miss::Observed { monitors: next()?, observed: next()? },
            9 => Miss::Usage { usage: next()? },
            10 => Miss::Order { pattern: next()? },
            11 => Miss::Replies { node, slot: next()? },
            _ => return None,
        };
        misses.push(miss);
    }
    Some(misses)
}

impl Values<'_> {
    /// Replays a log of misses. Returns `false` if a miss does not match the entries filled before
    /// it.
    pub(super) fn replay_misses(&mut self, tables: &mut Tables, mut miss_log: &[u8]) -> bool {
        let all = miss_log.len();
        self.replay_some_misses(tables, &mut miss_log, all)
    }

    /// Like [`replay_misses`](Self::replay_misses), but consumes only about `bytes` from the start
    /// of the log.
    pub(super) fn replay_some_misses(
        &mut self,
        tables: &mut Tables,
        miss_log: &mut &[u8],
        bytes: usize,
    ) -> bool {
        let rest = miss_log.len().saturating_sub(bytes);
        while miss_log.len() > rest {
            let Some(misses) = try_misses(miss_log, self.nodes.len()) else { return false };
            // If an earlier entry has changed, a miss may refer to an id that does not exist.
            if !matches!(try_user_code(|| self.fill(tables, &[&misses], Threads::ONE)), Ok(Ok(())))
            {
                return false;
            }
        }
        true
    }

    /// Returns a digest of the tables, which changes if any handler result does.
    pub(super) fn tables_digest(&self, tables: &Tables) -> u64 {
        let hasher = &mut FxHasher::with_seed(1);
        (&tables.nodes, &tables.extras, &tables.posts, &tables.batches).hash(hasher);
        (&tables.costs, &tables.observations, &tables.violated, &tables.guards).hash(hasher);
        tables.input_guard.as_ref().map(|guard| &guard.results).hash(hasher);
        (self.observations.iter().as_slice(), self.notes.iter().as_slice()).hash(hasher);
        for node_data in &self.nodes {
            (node_data.locals.iter().as_slice(), node_data.envelopes.iter().as_slice())
                .hash(hasher);
        }
        hasher.finish()
    }
}
