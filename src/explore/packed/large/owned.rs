//! Each state has an **owner** among the workers, which keeps it in memory and decides whether it
//! is new.

use std::io;

use crate::explore::Limits;
use crate::explore::packed::found_states::{FoundStates, in_any_width};
use crate::explore::packed::key::{Layout, Word, folded_multiply};
use crate::explore::packed::large::encoding::{read_keys, write_keys};
use crate::explore::packed::level::{BATCH_LEN, MAX_IN_MEMORY, REMEASURE_DIVISOR};
use crate::explore::packed::visited::Visited;
use crate::explore::peers::{Peers, exchange};

/// Keys partitioned by owner.
pub(super) struct ByOwner {
    /// The serialized keys of each worker.
    pub(super) keys: Vec<Vec<u8>>,
    /// The owner of each key.
    owners: Vec<usize>,
}

impl ByOwner {
    /// Partitions keys by a hash of their ids, because their bits change with the layout.
    pub(super) fn partition<W: Word>(layout: &Layout, keys: &[W], workers: usize) -> ByOwner {
        let mut lists = vec![Vec::new(); workers];
        let owner = |&key: &W| {
            let ids = layout.fields().iter().map(|field| u64::from(key.field(*field)));
            let hash = ids.fold(0x9E37_79B9_7F4A_7C15, |hash, id| {
                folded_multiply(hash ^ id, 0xA076_1D64_78BD_642F)
            });
            let owner = ((u128::from(hash) * workers as u128) >> 64) as usize;
            lists[owner].push(key);
            owner
        };
        let owners = keys.iter().map(owner).collect();
        ByOwner { keys: lists.iter().map(|list| write_keys(layout, list)).collect(), owners }
    }
}

/// The states that this worker owns.
pub(super) struct OwnedStates {
    states: FoundStates,
    threads: usize,
    /// The number of states when the tables were last measured, and their size in bytes.
    measured: (usize, usize),
}

impl OwnedStates {
    /// Creates an empty set for keys with `fields` fields.
    pub(super) fn new(fields: usize, limits: &Limits) -> OwnedStates {
        let layout = Layout::tight(&vec![1; fields]);
        OwnedStates {
            states: FoundStates::Narrow(Visited::new(layout)),
            threads: limits.threads,
            measured: (0, 0),
        }
    }

    /// Inserts lists of keys that are packed like `window`. Returns 1 for each key that was known,
    /// and 0 for each new one.
    pub(super) fn insert_batch(&mut self, window: &FoundStates, lists: &[Vec<u8>]) -> Vec<Vec<u8>> {
        self.states.pack_like(window, self.threads);
        in_any_width!(&mut self.states, visited => {
            let keys: Vec<_> = lists.iter().map(|list| read_keys(list, &visited.layout)).collect();
            let lists: Vec<_> = keys.iter().map(|keys| (&keys[..], &[][..])).collect();
            let mut known: Vec<_> = keys.iter().map(|keys| vec![1; keys.len()]).collect();
            for (fresh, known) in visited.insert_batch(&lists, self.threads).iter().zip(&mut known) {
                fresh.iter().for_each(|index| known[*index as usize] = 0);
            }
            known
        })
    }

    /// Asks the owners which states of a window, from `first` on, were known. All workers call this
    /// together. If two have the same new state, it is new only to the first.
    pub(super) fn query_known(
        &mut self,
        peers: &dyn Peers,
        window: &FoundStates,
        first: usize,
    ) -> io::Result<Vec<bool>> {
        let ByOwner { keys, owners } = in_any_width!(window, visited => {
            let keys: Vec<_> = (first..visited.len()).map(|index| visited.keys.get(index)).collect();
            ByOwner::partition(&visited.layout, &keys, peers.workers())
        });
        let replies = exchange(peers, self.insert_batch(window, &exchange(peers, keys)?))?;
        let mut replies: Vec<_> = replies.into_iter().map(Vec::into_iter).collect();
        Ok(owners.iter().map(|&owner| replies[owner].next().expect("an answer") == 1).collect())
    }

    /// Returns whether the states and the tables will soon exceed `bytes`, or run out of state
    /// numbers.
    pub(super) fn exceeds(&mut self, bytes: Option<usize>, tables: &dyn Fn() -> usize) -> bool {
        let states = self.states.len();
        let (measured_at, _) = self.measured;
        if states > measured_at + measured_at / REMEASURE_DIVISOR {
            self.measured = (states, tables());
        }
        let available = bytes.unwrap_or(usize::MAX).saturating_sub(self.measured.1);
        in_any_width!(&self.states, visited => {
            visited.bytes_with(8 * BATCH_LEN) > available || visited.id_count() >= MAX_IN_MEMORY
        })
    }
}
