//! Saves the tables of a search as the log of the misses that filled them.
//!
//! The interned values cannot be saved, because a protocol need not be serializable. Filling the
//! same misses in the same order reproduces the same ids.

use std::hash::{Hash, Hasher};

use rustc_hash::FxHasher;

use crate::explore::packed::large::encoding::{put_number, try_number};
use crate::explore::packed::tables::{Miss, Tables};
use crate::explore::packed::values::Values;
use crate::protocol::node::asked;

/// Appends a miss to the log. `slots` are the nodes' slots when it occurred.
pub(crate) fn log_miss(miss: Miss, slots: &[u32], to: &mut Vec<u8>) {
    let (numbers, slots): (&[u32], &[u32]) = match miss {
        Miss::Actions { node, slot } => (&[0, node, slot], &[]),
        Miss::Input { node, slot, input } => (&[1, node, slot, input], &[]),
        Miss::Outcomes { node, slot, action } => (&[2, node, slot, action], &[]),
        Miss::Arrival { node, slot, batch } => (&[3, node, slot, batch], &[]),
        Miss::Cost { ledger, cost } => (&[4, ledger, cost], &[]),
        Miss::Observed { watches, observed } => (&[5, watches, observed], &[]),
        Miss::Plain { node, slot } => (&[6, node, slot], &[]),
        Miss::Offer { node, input } => (&[7, node, input], slots),
        Miss::Kind { node, slot } => (&[8, node, slot], &[]),
        Miss::Renamed { node, slot, by } => (&[9, node, slot, by.into()], &[]),
        Miss::Ledger { ledger } => (&[10, ledger], &[]),
        Miss::Order { pattern } => (&[11, pattern], &[]),
    };
    numbers.iter().chain(slots).for_each(|number| put_number(*number as usize, to));
}

/// Reads the next miss, and the slots if its entry depends on them. Returns `None` if it is
/// malformed.
fn try_miss(bytes: &mut &[u8], slots: &mut [u32]) -> Option<Miss> {
    let mut next = || u32::try_from(try_number(bytes)?).ok();
    let miss = match next()? {
        0 => Miss::Actions { node: next()?, slot: next()? },
        1 => Miss::Input { node: next()?, slot: next()?, input: next()? },
        2 => Miss::Outcomes { node: next()?, slot: next()?, action: next()? },
        3 => Miss::Arrival { node: next()?, slot: next()?, batch: next()? },
        4 => Miss::Cost { ledger: next()?, cost: next()? },
        5 => Miss::Observed { watches: next()?, observed: next()? },
        6 => Miss::Plain { node: next()?, slot: next()? },
        7 => Miss::Offer { node: next()?, input: next()? },
        8 => Miss::Kind { node: next()?, slot: next()? },
        9 => Miss::Renamed { node: next()?, slot: next()?, by: next()?.try_into().ok()? },
        10 => Miss::Ledger { ledger: next()? },
        11 => Miss::Order { pattern: next()? },
        _ => return None,
    };
    if let Miss::Offer { .. } = miss {
        for slot in slots {
            *slot = next()?;
        }
    }
    Some(miss)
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
        let mut slots = vec![0; self.places.len()];
        let rest = miss_log.len().saturating_sub(bytes);
        while miss_log.len() > rest {
            let Some(miss) = try_miss(miss_log, &mut slots) else { return false };
            // If an earlier entry has changed, a miss may refer to an id that does not exist.
            if !matches!(asked(|| self.fill(tables, miss, &slots)), Ok(Ok(()))) {
                return false;
            }
        }
        true
    }

    /// Returns a digest of the tables, which changes if any handler result does.
    pub(super) fn answers_digest(&self, tables: &Tables) -> u64 {
        let hasher = &mut FxHasher::with_seed(1);
        (&tables.places, &tables.extras, &tables.posts, &tables.batches).hash(hasher);
        (&tables.costs, &tables.observations, &tables.broken, &tables.guards).hash(hasher);
        tables.offers.as_ref().map(|offers| &offers.said).hash(hasher);
        (self.observations.iter().as_slice(), self.notes.iter().as_slice()).hash(hasher);
        for place in &self.places {
            (place.locals.iter().as_slice(), place.letters.iter().as_slice()).hash(hasher);
        }
        hasher.finish()
    }
}
