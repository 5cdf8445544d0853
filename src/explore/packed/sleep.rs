//! Sleep sets: steps that need not be taken, because their targets are already known.
//!
//! Independent steps at two nodes commute: both orders lead to the same state with the same counts.
//! Suppose that step `u` from state `s` found the new state `s'`, and that a commuting step `t` of
//! another node was taken in `s` before `u`. Then `t` leads from `s'` to the state that `u` leads
//! to from `s·t`. That state is known when `s'` is expanded, because `s·t` was found, and so
//! expanded, before `s'`. The same holds for a step that was already asleep in `s`.
//!
//! Each new state thus inherits a set of steps that are **asleep**: enabled and counted, but not
//! taken. This affects only the running time, and no state, count or trace. Both orders of two
//! steps have the same length, so no shortest trace is lost. These are Godefroid's sleep sets; with
//! breadth-first search and a fixed order of steps, no state needs a second visit.
//!
//! A sleep set is stored by node and by [`Class`](super::tables::Class) of step. Steps that
//! monitors observe commute with each other only if they leave the monitors unchanged, and ticks of
//! clocks with bounded skew do not commute. A step wakes its own node, and the steps of its class
//! at other nodes; one that commutes with nothing wakes all. Steps that only count against a budget
//! commute, because a budget that allows one order allows the other.
//!
//! Each sleeping node also has a **base**: the slot whose actions are asleep. Suppose that n1 can
//! time out, and that n0 sends it a message. The timeout stays asleep, because it was enabled in
//! the base, the slot before the message arrived. The delivery is awake.

use std::collections::VecDeque;
use std::ops::Range;

use crate::explore::packed::key::{Layout, Word};
use crate::explore::packed::tables::Class;
use crate::util::parallel;

/// The sleep set of a state.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
pub(super) struct SleepSet<W> {
    /// For each class that can sleep, a bit for each of the first 16 nodes. Other nodes are always
    /// awake.
    nodes: u64,
    /// The base of each sleeping node, in its field of a key.
    bases: W,
}

/// The number of nodes that can sleep.
const NODES: usize = 16;

/// The bits of the first node, for all classes that can be asleep.
const NODE_MASK: u64 = 1 | 1 << NODES | 1 << (2 * NODES) | 1 << (3 * NODES);

/// The bits of every node, for one class.
const CLASS_MASK: u64 = (1 << NODES) - 1;

/// Returns the bits of a node and a class.
#[inline]
pub(super) fn bits(node: usize, class: Class) -> u64 {
    // A table instead of a `match`, because the class is hard to predict.
    const OF_FIRST_NODE: [u64; 5] = [1, 1 << (3 * NODES), 1 << NODES, 1 << (2 * NODES), NODE_MASK];
    if node < NODES { OF_FIRST_NODE[class as usize] << node } else { 0 }
}

/// By class: the bits that stay set after a step of that class.
const STAYS_ASLEEP: [u64; 5] = [
    !0,
    !(CLASS_MASK << NODES),
    !(CLASS_MASK << NODES | CLASS_MASK << (3 * NODES)),
    !(CLASS_MASK << (2 * NODES)),
    0,
];

impl<W: Word> SleepSet<W> {
    /// Returns the sleep set with its nodes renamed. `renamed` maps a node and its base to the new
    /// base, or to `None` to wake the node.
    pub(super) fn renamed(
        &self,
        layout: &Layout,
        permutation: &[u8],
        renamed: impl Fn(usize, u32) -> Option<u32>,
    ) -> SleepSet<W> {
        let mut nodes = 0;
        let mut bases = W::default();
        for (node, &to) in permutation.iter().enumerate() {
            let asleep = self.nodes >> node & NODE_MASK;
            if asleep != 0
                && let Some(base) = renamed(node, self.base(layout, node))
            {
                nodes |= asleep << to;
                bases = bases.xor_field(layout.field(to.into()), base);
            }
        }
        SleepSet { nodes, bases }
    }

    /// Serializes the sleep sets of several states.
    pub(super) fn write_all(layout: &Layout, all: &[SleepSet<W>]) -> Vec<u8> {
        let encoding = Encoding::new(layout);
        let mut bytes = Vec::with_capacity(all.len() * encoding.size());
        all.iter().for_each(|sleep| encoding.write(sleep, &mut bytes));
        bytes
    }

    /// Deserializes sleep sets, and converts them to the layout `to`.
    pub(super) fn read_all(bytes: &[u8], from: &Layout, to: &Layout) -> Vec<SleepSet<W>> {
        let encoding = Encoding::new(from);
        let mut all: Vec<SleepSet<W>> =
            bytes.chunks_exact(encoding.size()).map(|bytes| encoding.read(bytes)).collect();
        if from != to {
            all.iter_mut().for_each(|sleep| sleep.bases = from.convert(sleep.bases, to));
        }
        all
    }

    /// Returns the empty sleep set.
    pub(super) fn none() -> SleepSet<W> {
        SleepSet { nodes: 0, bases: W::default() }
    }

    /// Returns whether the `Free` steps of a node are asleep. If they are not, no others are.
    #[inline]
    pub(super) fn is_asleep(&self, node: usize) -> bool {
        node < NODES && self.nodes >> node & 1 == 1
    }

    /// Returns whether the steps of a class are asleep at a node.
    #[inline]
    pub(super) fn has(&self, node: usize, class: Class) -> bool {
        (class != Class::Exclusive) & (self.nodes & bits(node, class) != 0)
    }

    /// Returns the base of a sleeping node.
    #[inline]
    pub(super) fn base(&self, layout: &Layout, node: usize) -> u32 {
        self.bases.field(layout.field(node))
    }

    /// Returns the sleep set after a step of `node` in the state `key`. Earlier nodes fall asleep
    /// with their current slots as bases, and later nodes keep their bases.
    #[inline]
    pub(super) fn after_step(
        &self,
        layout: &Layout,
        key: W,
        node: usize,
        class: Class,
        wakes: u64,
    ) -> SleepSet<W> {
        let before = NODE_MASK * ((1_u64 << node.min(NODES)) - 1);
        let nodes = (self.nodes | before) & !(bits(node, Class::Exclusive) | wakes);
        let nodes = nodes & STAYS_ASLEEP[class as usize];
        SleepSet { nodes, bases: key.splice(layout.offset(node), self.bases) }
    }
}

/// The number of restored sleep sets that are stored together.
const CHUNK_LEN: usize = 1 << 12;

/// The sleep sets of the unexpanded states. There may be many, so only the bits in use are stored.
#[derive(Debug)]
pub(super) struct SleepQueue<W> {
    encoding: Encoding,
    /// The encoded sleep sets in pieces, each with the number of its first state.
    chunks: VecDeque<(usize, Vec<u8>)>,
    /// The number of the next state to expand, and that of the state after the last.
    next: usize,
    end: usize,
    word: std::marker::PhantomData<W>,
}

/// The byte encoding of one sleep set.
#[derive(Clone, Copy, Debug)]
struct Encoding {
    /// The number of nodes that can sleep.
    nodes: usize,
    /// The number of bytes for the class bits, and for the bases.
    bytes: (usize, usize),
}

impl Encoding {
    fn new(layout: &Layout) -> Encoding {
        let nodes = layout.nodes().min(NODES);
        let bases = layout.offset(nodes).div_ceil(8) as usize;
        Encoding { nodes, bytes: ((4 * nodes).div_ceil(8).max(1), bases) }
    }

    #[inline]
    fn size(self) -> usize {
        self.bytes.0 + self.bytes.1
    }

    /// Packs the bits of the existing nodes, class by class.
    #[inline]
    fn packed(self, nodes: u64) -> u64 {
        let class_bits =
            |class: usize| (nodes >> (class * NODES) & CLASS_MASK) << (class * self.nodes);
        class_bits(0) | class_bits(1) | class_bits(2) | class_bits(3)
    }

    #[inline]
    fn unpacked(self, packed: u64) -> u64 {
        let mask = (1 << self.nodes) - 1;
        let class_bits = |class: usize| (packed >> (class * self.nodes) & mask) << (class * NODES);
        class_bits(0) | class_bits(1) | class_bits(2) | class_bits(3)
    }

    #[inline]
    fn write<W: Word>(self, sleep: &SleepSet<W>, to: &mut Vec<u8>) {
        self.packed(sleep.nodes).put(self.bytes.0, to);
        sleep.bases.put(self.bytes.1, to);
    }

    /// Reads the sleep set at the start of `from`.
    #[inline]
    fn read<W: Word>(self, from: &[u8]) -> SleepSet<W> {
        let nodes = self.unpacked(u64::from_prefix(from, self.bytes.0));
        SleepSet { nodes, bases: W::from_prefix(&from[self.bytes.0..], self.bytes.1) }
    }
}

impl<W: Word> SleepQueue<W> {
    /// Creates an empty list.
    pub(super) fn new(layout: &Layout) -> SleepQueue<W> {
        let encoding = Encoding::new(layout);
        let word = std::marker::PhantomData;
        SleepQueue { encoding, chunks: VecDeque::new(), next: 0, end: 0, word }
    }

    /// Adds an initial or restored state with its sleep set, or with `None` if it is already
    /// expanded.
    pub(super) fn push(&mut self, sleep: Option<&SleepSet<W>>) {
        if let Some(sleep) = sleep {
            if self.chunks.back().is_none_or(|(first, _)| self.end - first >= CHUNK_LEN) {
                self.chunks.push_back((self.end, Vec::new()));
            }
            self.encoding.write(sleep, &mut self.chunks.back_mut().expect("a piece").1);
        } else {
            self.next += 1;
        }
        self.end += 1;
    }

    /// Returns the size per state in bytes.
    pub(super) fn bytes_per_state(&self) -> usize {
        self.encoding.size()
    }

    /// Returns the sleep set of a state.
    pub(super) fn get(&self, state: usize) -> SleepSet<W> {
        self.reader().get(state)
    }

    /// Returns a reader for the sleep sets of states that are close together.
    pub(super) fn reader(&self) -> SleepReader<'_, W> {
        SleepReader { queue: self, first: 0, chunk: &[] }
    }

    /// Encodes a sleep set for [`append`](Self::append).
    #[inline]
    pub(super) fn encode(&self, sleep: &SleepSet<W>, to: &mut Vec<u8>) {
        self.encoding.write(sleep, to);
    }

    /// Appends the encoded sleep sets of the next new states.
    pub(super) fn append(&mut self, encoded: Vec<u8>) {
        let first = self.end;
        self.end += encoded.len() / self.encoding.size();
        if !encoded.is_empty() {
            self.chunks.push_back((first, encoded));
        }
    }

    /// Advances to the next state to expand, and frees the sleep sets before it.
    pub(super) fn advance_to(&mut self, state: usize) {
        self.next = state;
        while self.chunks.get(1).is_some_and(|(first, _)| *first <= state) {
            self.chunks.pop_front();
        }
    }

    /// Returns the unexpanded states that have sleep sets.
    pub(super) fn states(&self) -> Range<usize> {
        self.next..self.end
    }

    /// Converts all sleep sets to another layout.
    pub(super) fn repack<V: Word>(
        mut self,
        from: &Layout,
        to: &Layout,
        threads: usize,
    ) -> SleepQueue<V> {
        let old = self.encoding;
        let encoding = Encoding::new(to);
        parallel::for_each("repack", threads, self.chunks.make_contiguous(), &|_, (_, bytes)| {
            let states = bytes.len() / old.size();
            let mut repacked = Vec::with_capacity(states * encoding.size() + size_of::<V>());
            for state in 0..states {
                let SleepSet::<W> { nodes, bases } = old.read(&bytes[state * old.size()..]);
                encoding
                    .write(&SleepSet::<V> { nodes, bases: from.convert(bases, to) }, &mut repacked);
            }
            *bytes = repacked;
        });
        let SleepQueue { chunks, next, end, .. } = self;
        SleepQueue { encoding, chunks, next, end, word: std::marker::PhantomData }
    }

    /// Returns the size in bytes after `additional` states are added.
    pub(super) fn bytes_with(&self, additional: usize) -> usize {
        (self.states().len() + additional) * self.encoding.size()
    }
}

/// Reads sleep sets, and remembers the last piece.
pub(super) struct SleepReader<'a, W> {
    queue: &'a SleepQueue<W>,
    first: usize,
    chunk: &'a [u8],
}

impl<W: Word> SleepReader<'_, W> {
    /// Returns the sleep set of a state.
    #[inline]
    pub(super) fn get(&mut self, state: usize) -> SleepSet<W> {
        let SleepQueue { encoding, chunks, .. } = self.queue;
        if state < self.first || (state - self.first) * encoding.size() >= self.chunk.len() {
            let (first, chunk) = &chunks[chunks.partition_point(|chunk| chunk.0 <= state) - 1];
            self.first = *first;
            self.chunk = chunk;
        }
        encoding.read(&self.chunk[(state - self.first) * encoding.size()..])
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn layout() -> Layout {
        Layout::tight(&[8; 20])
    }

    fn asleep(sleep: &SleepSet<u64>, class: Class) -> Vec<usize> {
        (0..20).filter(|&node| sleep.has(node, class)).collect()
    }

    fn after_step(sleep: SleepSet<u64>, node: usize, class: Class) -> SleepSet<u64> {
        sleep.after_step(&layout(), 0, node, class, 0)
    }

    #[test]
    fn earlier_nodes_sleep_and_the_acting_node_wakes() {
        let three = after_step(SleepSet::none(), 3, Class::Free);
        for class in [Class::Free, Class::Observed, Class::Tick] {
            assert_eq!(asleep(&after_step(SleepSet::none(), 0, Class::Free), class), [0; 0]);
            assert_eq!(asleep(&three, class), [0, 1, 2]);
            assert_eq!(asleep(&after_step(three, 1, Class::Free), class), [0, 2]);
        }
        assert!(three.is_asleep(2) && !three.is_asleep(3) && !three.is_asleep(19));
        assert_eq!(
            asleep(&three, Class::Exclusive),
            [0; 0],
            "what commutes with nothing never sleeps"
        );
    }

    #[test]
    fn a_step_wakes_what_it_does_not_commute_with() {
        for (class, expected) in [
            (Class::Free, [3, 3, 3, 3]),
            (Class::ReadsMonitors, [3, 3, 0, 3]),
            (Class::Observed, [3, 0, 0, 3]),
            (Class::Tick, [3, 3, 3, 0]),
            (Class::Exclusive, [0, 0, 0, 0]),
        ] {
            let sleep = after_step(SleepSet::none(), 3, class);
            let classes = [Class::Free, Class::ReadsMonitors, Class::Observed, Class::Tick];
            let counts = classes.map(|class| asleep(&sleep, class).len());
            assert_eq!(counts, expected, "{class:?}");
        }
        let wakes = bits(1, Class::Observed) | bits(2, Class::Exclusive);
        let sleep = SleepSet::<u64>::none().after_step(&layout(), 0, 3, Class::Free, wakes);
        assert_eq!(asleep(&sleep, Class::Free), [0, 1]);
        assert_eq!(asleep(&sleep, Class::Observed), [0]);
    }

    #[test]
    fn only_earlier_nodes_get_new_bases() {
        let layout = layout();
        let first: u64 = layout.pack(&[1; 20]);
        let second: u64 = layout.pack(&[2; 20]);
        let sleep = SleepSet::none().after_step(&layout, first, 5, Class::Free, 0);
        let sleep = sleep.after_step(&layout, second, 2, Class::Free, 0);
        let bases: Vec<u32> = (0..5).map(|node| sleep.base(&layout, node)).collect();
        assert_eq!(bases, [2, 2, 1, 1, 1], "node 2 is awake: its base says nothing");
    }

    #[test]
    fn sleep_sets_are_kept_until_expansion_and_survive_a_change_of_layout() {
        let narrow = layout();
        let sleeps: Vec<SleepSet<u64>> = (0..7)
            .map(|node| {
                SleepSet::none().after_step(&narrow, narrow.pack(&[3; 20]), node, Class::Free, 0)
            })
            .collect();
        let same = |one: &SleepSet<u64>, other: &SleepSet<u64>| {
            let bases = |sleep: &SleepSet<u64>| [0, 3, 15].map(|node| sleep.base(&narrow, node));
            one.nodes == other.nodes && bases(one) == bases(other)
        };
        let mut asleep = SleepQueue::new(&narrow);
        asleep.push(Some(&SleepSet::none()));
        assert!(same(&asleep.get(0), &SleepSet::none()));
        asleep.append(SleepSet::write_all(&narrow, &sleeps[1..4]));
        assert!((1..4).all(|index| same(&asleep.get(index), &sleeps[index])));
        asleep.advance_to(1);
        asleep.append(SleepSet::write_all(&narrow, &sleeps[4..]));
        asleep.advance_to(2);
        assert!((2..7).all(|index| same(&asleep.get(index), &sleeps[index])));
        assert_eq!(
            asleep.bytes_with(0),
            5 * (8 + 6),
            "64 bits for 16 nodes, and 48 for their bases"
        );
        let wide = Layout::tight(&[32; 20]);
        let repacked = asleep.repack::<u128>(&narrow, &wide, 2);
        for (index, sleep) in sleeps.iter().enumerate().skip(2) {
            let bases = |node| (repacked.get(index).base(&wide, node), sleep.base(&narrow, node));
            assert!((0..16).all(|node| bases(node).0 == bases(node).1));
            assert_eq!(repacked.get(index).nodes, sleep.nodes);
        }
    }

    #[test]
    fn only_sixteen_nodes_are_ever_asleep() {
        let sleep = after_step(SleepSet::none(), 18, Class::Free);
        assert_eq!(asleep(&sleep, Class::Observed).len(), 16);
        assert_eq!(after_step(sleep, 17, Class::Free), sleep);
    }
}
