//! Serialized states. A **block** holds states of one level, in the order found.

use std::ops::Range;

use crate::explore::packed::key::{Layout, Word};
use crate::explore::packed::large::encoding::{
    put_part, put_varint, read_keys, take_layout, try_layout, try_part, try_varint, write_keys,
};
use crate::explore::packed::sleep::SleepSet;
use crate::explore::packed::visited::Visited;
use crate::explore::packed::wide::Wide;

/// The most states in a block of the archive.
pub(super) const BLOCK_LEN: usize = 1 << 12;

/// Serialized states of one level.
pub(super) struct StateBlock {
    pub(super) states: usize,
    pub(super) keys: Vec<u8>,
    /// The number of each state's parent, as the difference from the previous one.
    pub(super) parents: Vec<u8>,
    /// The sleep set of each state. If empty, all steps are awake, which only costs time.
    pub(super) sleep: Vec<u8>,
}

impl StateBlock {
    /// Serializes these states. `sleep` and `parents` may be empty.
    pub(super) fn new<W: Word>(
        layout: &Layout,
        keys: &[W],
        sleep: &[SleepSet<W>],
        parents: &[usize],
    ) -> StateBlock {
        let mut deltas = Vec::new();
        let mut before = 0;
        for &parent in parents {
            put_varint(parent - std::mem::replace(&mut before, parent), &mut deltas);
        }
        let sleep = SleepSet::write_all(layout, sleep);
        StateBlock { states: keys.len(), keys: write_keys(layout, keys), parents: deltas, sleep }
    }

    /// Serializes the states with these numbers, including their sleep sets if they are
    /// `to_be_expanded`.
    pub(super) fn from_visited<W: Word>(
        visited: &Visited<W>,
        states: &[usize],
        parents: &[usize],
        to_be_expanded: bool,
    ) -> StateBlock {
        let keys: Vec<W> = states.iter().map(|&index| visited.keys.get(index)).collect();
        let asleep = if to_be_expanded { states } else { &[] };
        let sleep: Vec<_> = asleep.iter().map(|&index| visited.sleep_sets.get(index)).collect();
        StateBlock::new(&visited.layout, &keys, &sleep, parents)
    }

    /// Returns each key with its sleep set, converted to `layout`.
    pub(super) fn read<W: Word>(&self, layout: &Layout) -> impl Iterator<Item = (W, SleepSet<W>)> {
        let sleep = SleepSet::read_all(&self.sleep, &take_layout(&mut &self.keys[..]), layout);
        let sleep = sleep.into_iter().chain(std::iter::repeat(SleepSet::none()));
        read_keys(&self.keys, layout).into_iter().zip(sleep)
    }

    /// Returns whether each node's base, in each sleep set, is below its number of `slots`.
    pub(super) fn has_bases_below<W: Word>(&self, visited: &Visited<W>, slots: &[usize]) -> bool {
        let layout = &visited.layout;
        let all = SleepSet::<W>::read_all(&self.sleep, &take_layout(&mut &self.keys[..]), layout);
        let mut nodes = slots.iter().enumerate();
        nodes.all(|(node, slots)| all.iter().all(|set| (set.base(layout, node) as usize) < *slots))
    }

    /// Returns the number of each state's parent.
    pub(super) fn parents(&self) -> impl Iterator<Item = usize> {
        let mut deltas = &self.parents[..];
        let mut parent = 0;
        (0..self.states).map(move |_| {
            parent += try_varint(&mut deltas).expect("a parent for each state");
            parent
        })
    }

    /// Adds the states whose numbers are in `wanted` to `visited`. The block's numbers start at
    /// `first`, and the states from `frontier_start` on are not expanded yet.
    pub(super) fn load<W: Word>(
        &self,
        first: usize,
        wanted: &Range<usize>,
        frontier_start: usize,
        visited: &mut Visited<W>,
    ) {
        let layout = visited.layout.clone();
        for (index, (key, sleep)) in (first..).zip(self.read(&layout)) {
            if wanted.contains(&index) {
                visited.restore(key, (index >= frontier_start).then_some(&sleep));
            }
        }
    }

    /// Appends the block to `out`.
    pub(super) fn put(&self, out: &mut Vec<u8>) {
        put_varint(self.states, out);
        for part in [&self.keys, &self.parents, &self.sleep] {
            put_part(part, out);
        }
    }

    /// Reads the next block. Returns `None` if its parts are incomplete.
    pub(super) fn try_take(bytes: &mut &[u8]) -> Option<StateBlock> {
        let states = try_varint(bytes)?;
        let mut part = || try_part(bytes).map(<[u8]>::to_vec);
        Some(StateBlock { states, keys: part()?, parents: part()?, sleep: part()? })
    }

    /// Like [`try_take`](Self::try_take), for bytes that are known to be well-formed.
    pub(super) fn take(bytes: &mut &[u8]) -> StateBlock {
        StateBlock::try_take(bytes).expect("a whole block")
    }

    /// Reads blocks to the end of the bytes.
    pub(super) fn read_all(mut bytes: &[u8]) -> impl Iterator<Item = StateBlock> {
        std::iter::from_fn(move || (!bytes.is_empty()).then(|| StateBlock::take(&mut bytes)))
    }
}

/// Checks the blocks of a file in order, and records what the tables of a search must hold to read
/// them.
#[derive(Clone, Default)]
pub(super) struct BlockSummary {
    pub(super) states: usize,
    /// The parent of the last state.
    pub(super) last_parent: usize,
    /// The largest id in each field of a key.
    largest_ids: Vec<u32>,
    /// The bits of the widest layout.
    bits: u32,
}

impl BlockSummary {
    /// Adds the next block. Returns `None` if it is malformed, or cannot follow the earlier ones.
    pub(super) fn add(&mut self, block: &StateBlock) -> Option<()> {
        let mut keys = &block.keys[..];
        let layout = try_layout(&mut keys)?;
        if self.states == 0 {
            self.largest_ids = vec![0; layout.fields().len()];
        }
        if block.states == 0
            || block.states.checked_mul(layout.stride()) != Some(keys.len())
            || layout.fields().len() != self.largest_ids.len()
            || !block.sleep.is_empty()
        {
            return None;
        }
        let mut deltas = &block.parents[..];
        let mut parent = 0_usize;
        for state in self.states..self.states + block.states {
            parent = parent.checked_add(try_varint(&mut deltas)?)?;
            // An initial state is written with the parent 0.
            self.last_parent =
                (self.last_parent..state.max(1)).contains(&parent).then_some(parent)?;
        }
        match layout.bits() {
            bits if bits <= u64::BITS => self.add_ids::<u64>(block, &layout),
            bits if bits <= u128::BITS => self.add_ids::<u128>(block, &layout),
            _ => self.add_ids::<Wide<8>>(block, &layout),
        }
        self.states += block.states;
        self.bits = self.bits.max(layout.bits());
        Some(())
    }

    fn add_ids<W: Word>(&mut self, block: &StateBlock, layout: &Layout) {
        let keys: Vec<W> = read_keys(&block.keys, layout);
        for (largest, field) in self.largest_ids.iter_mut().zip(layout.fields()) {
            *largest = keys.iter().map(|key| key.field(*field)).fold(*largest, u32::max);
        }
    }

    /// Returns whether all keys fit the words of `visited`, and their ids are below `counts`.
    pub(super) fn fits<W: Word>(&self, _visited: &Visited<W>, counts: &[usize]) -> bool {
        self.bits <= W::BITS
            && self.largest_ids.len() == counts.len()
            && self.largest_ids.iter().zip(counts).all(|(id, count)| (*id as usize) < *count)
    }
}
