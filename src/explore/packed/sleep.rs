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
use crate::parallel;

/// The sleep set of a state.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
pub(super) struct Sleep<W> {
    /// For each class that can sleep, a bit for each of the first 16 nodes. Other nodes are always
    /// awake.
    nodes: u64,
    /// The base of each sleeping node, in its field of a key.
    bases: W,
}

/// The number of nodes that can sleep.
const NODES: usize = 16;

/// The bits of the first node, for all classes that can be asleep.
const EACH: u64 = 1 | 1 << NODES | 1 << (2 * NODES) | 1 << (3 * NODES);

/// The bits of every node, for one class.
const EVERY: u64 = (1 << NODES) - 1;

/// Returns the bits of a node and a class.
#[inline]
pub(super) fn bits(node: usize, class: Class) -> u64 {
    // A table instead of a `match`, because the class is hard to predict.
    const OF_FIRST_NODE: [u64; 5] = [1, 1 << (3 * NODES), 1 << NODES, 1 << (2 * NODES), EACH];
    if node < NODES { OF_FIRST_NODE[class as usize] << node } else { 0 }
}

/// By class: the bits that stay set after a step of that class.
const STAYS_ASLEEP: [u64; 5] =
    [!0, !(EVERY << NODES), !(EVERY << NODES | EVERY << (3 * NODES)), !(EVERY << (2 * NODES)), 0];

impl<W: Word> Sleep<W> {
    /// Returns the sleep set with its nodes renamed. `renamed` maps a node and its base to the new
    /// base, or to `None` to wake the node.
    pub(super) fn renamed(
        &self,
        layout: &Layout,
        names: &[u8],
        renamed: impl Fn(usize, u32) -> Option<u32>,
    ) -> Sleep<W> {
        let (mut nodes, mut bases) = (0, W::default());
        for (node, &to) in names.iter().enumerate() {
            let asleep = self.nodes >> node & EACH;
            if asleep != 0
                && let Some(base) = renamed(node, self.base(layout, node))
            {
                nodes |= asleep << to;
                bases = bases.flipped(layout.field(to.into()), base);
            }
        }
        Sleep { nodes, bases }
    }

    /// Serializes the sleep sets of several states.
    pub(super) fn write_all(layout: &Layout, all: &[Sleep<W>]) -> Vec<u8> {
        let form = Form::of(layout);
        let mut bytes = Vec::with_capacity(all.len() * form.size());
        all.iter().for_each(|sleep| form.write(sleep, &mut bytes));
        bytes
    }

    /// Deserializes sleep sets, and converts them to the layout `to`.
    pub(super) fn read_all(bytes: &[u8], from: &Layout, to: &Layout) -> Vec<Sleep<W>> {
        let form = Form::of(from);
        let mut all: Vec<Sleep<W>> =
            bytes.chunks_exact(form.size()).map(|it| form.read(it)).collect();
        if from != to {
            all.iter_mut().for_each(|sleep| sleep.bases = from.again(sleep.bases, to));
        }
        all
    }

    /// Returns the empty sleep set.
    pub(super) fn none() -> Sleep<W> {
        Sleep { nodes: 0, bases: W::default() }
    }

    /// Returns whether the `Free` steps of a node are asleep. If they are not, no others are.
    #[inline]
    pub(super) fn is_asleep(&self, node: usize) -> bool {
        node < NODES && self.nodes >> node & 1 == 1
    }

    /// Returns whether the steps of a class are asleep at a node.
    #[inline]
    pub(super) fn has(&self, node: usize, class: Class) -> bool {
        (class != Class::Alone) & (self.nodes & bits(node, class) != 0)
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
    ) -> Sleep<W> {
        let before = EACH * ((1_u64 << node.min(NODES)) - 1);
        let nodes = (self.nodes | before) & !(bits(node, Class::Alone) | wakes);
        let nodes = nodes & STAYS_ASLEEP[class as usize];
        Sleep { nodes, bases: key.joined(layout.below(node), self.bases) }
    }
}

/// The number of restored sleep sets that are stored together.
const PIECE: usize = 1 << 12;

/// The sleep sets of the unexpanded states. There may be many, so only the bits in use are stored.
#[derive(Debug)]
pub(super) struct Asleep<W> {
    form: Form,
    /// The encoded sleep sets in pieces, each with the number of its first state.
    pieces: VecDeque<(usize, Vec<u8>)>,
    /// The number of the next state to expand, and that of the state after the last.
    next: usize,
    end: usize,
    word: std::marker::PhantomData<W>,
}

/// The byte encoding of one sleep set.
#[derive(Clone, Copy, Debug)]
struct Form {
    /// The number of nodes that can sleep.
    nodes: usize,
    /// The number of bytes for the class bits, and for the bases.
    bytes: (usize, usize),
}

impl Form {
    fn of(layout: &Layout) -> Form {
        let nodes = layout.nodes().min(NODES);
        let bases = layout.below(nodes).div_ceil(8) as usize;
        Form { nodes, bytes: ((4 * nodes).div_ceil(8).max(1), bases) }
    }

    #[inline]
    fn size(self) -> usize {
        self.bytes.0 + self.bytes.1
    }

    /// Packs the bits of the existing nodes, class by class.
    #[inline]
    fn packed(self, nodes: u64) -> u64 {
        let lane = |class: usize| (nodes >> (class * NODES) & EVERY) << (class * self.nodes);
        lane(0) | lane(1) | lane(2) | lane(3)
    }

    #[inline]
    fn unpacked(self, packed: u64) -> u64 {
        let every = (1 << self.nodes) - 1;
        let lane = |class: usize| (packed >> (class * self.nodes) & every) << (class * NODES);
        lane(0) | lane(1) | lane(2) | lane(3)
    }

    #[inline]
    fn write<W: Word>(self, sleep: &Sleep<W>, to: &mut Vec<u8>) {
        self.packed(sleep.nodes).put(self.bytes.0, to);
        sleep.bases.put(self.bytes.1, to);
    }

    /// Reads the sleep set at the start of `from`.
    #[inline]
    fn read<W: Word>(self, from: &[u8]) -> Sleep<W> {
        let nodes = self.unpacked(u64::leading(from, self.bytes.0));
        Sleep { nodes, bases: W::leading(&from[self.bytes.0..], self.bytes.1) }
    }
}

impl<W: Word> Asleep<W> {
    /// Creates an empty list.
    pub(super) fn new(layout: &Layout) -> Asleep<W> {
        let (form, word) = (Form::of(layout), std::marker::PhantomData);
        Asleep { form, pieces: VecDeque::new(), next: 0, end: 0, word }
    }

    /// Adds an initial or restored state with its sleep set, or with `None` if it is already
    /// expanded.
    pub(super) fn begin_with(&mut self, sleep: Option<&Sleep<W>>) {
        if let Some(sleep) = sleep {
            if self.pieces.back().is_none_or(|(first, _)| self.end - first >= PIECE) {
                self.pieces.push_back((self.end, Vec::new()));
            }
            self.form.write(sleep, &mut self.pieces.back_mut().expect("a piece").1);
        } else {
            self.next += 1;
        }
        self.end += 1;
    }

    /// Returns the size per state in bytes.
    pub(super) fn bytes_of_a_state(&self) -> usize {
        self.form.size()
    }

    /// Returns the sleep set of a state.
    pub(super) fn of(&self, state: usize) -> Sleep<W> {
        self.reader().of(state)
    }

    /// Returns a reader for the sleep sets of states that are close together.
    pub(super) fn reader(&self) -> SleepReader<'_, W> {
        SleepReader { all: self, first: 0, piece: &[] }
    }

    /// Encodes a sleep set for [`append`](Self::append).
    #[inline]
    pub(super) fn encode(&self, sleep: &Sleep<W>, to: &mut Vec<u8>) {
        self.form.write(sleep, to);
    }

    /// Appends the encoded sleep sets of the next new states.
    pub(super) fn append(&mut self, encoded: Vec<u8>) {
        let first = self.end;
        self.end += encoded.len() / self.form.size();
        if !encoded.is_empty() {
            self.pieces.push_back((first, encoded));
        }
    }

    /// Advances to the next state to expand, and frees the sleep sets before it.
    pub(super) fn go_to(&mut self, state: usize) {
        self.next = state;
        while self.pieces.get(1).is_some_and(|(first, _)| *first <= state) {
            self.pieces.pop_front();
        }
    }

    /// Returns the unexpanded states that have sleep sets.
    pub(super) fn states(&self) -> Range<usize> {
        self.next..self.end
    }

    /// Converts all sleep sets to another layout.
    pub(super) fn again<V: Word>(
        mut self,
        from: &Layout,
        to: &Layout,
        threads: usize,
    ) -> Asleep<V> {
        let (old, form) = (self.form, Form::of(to));
        parallel::for_each("repack", threads, self.pieces.make_contiguous(), &|_, (_, bytes)| {
            let states = bytes.len() / old.size();
            let mut again = Vec::with_capacity(states * form.size() + size_of::<V>());
            for state in 0..states {
                let Sleep::<W> { nodes, bases } = old.read(&bytes[state * old.size()..]);
                form.write(&Sleep::<V> { nodes, bases: from.again(bases, to) }, &mut again);
            }
            *bytes = again;
        });
        let Asleep { pieces, next, end, .. } = self;
        Asleep { form, pieces, next, end, word: std::marker::PhantomData }
    }

    /// Returns the size in bytes after `more` states are added.
    pub(super) fn bytes_with(&self, more: usize) -> usize {
        (self.states().len() + more) * self.form.size()
    }
}

/// Reads sleep sets, and remembers the last piece.
pub(super) struct SleepReader<'a, W> {
    all: &'a Asleep<W>,
    first: usize,
    piece: &'a [u8],
}

impl<W: Word> SleepReader<'_, W> {
    /// Returns the sleep set of a state.
    #[inline]
    pub(super) fn of(&mut self, state: usize) -> Sleep<W> {
        let Asleep { form, pieces, .. } = self.all;
        if state < self.first || (state - self.first) * form.size() >= self.piece.len() {
            let (first, piece) = &pieces[pieces.partition_point(|it| it.0 <= state) - 1];
            (self.first, self.piece) = (*first, piece);
        }
        form.read(&self.piece[(state - self.first) * form.size()..])
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn layout() -> Layout {
        Layout::tight(&[8; 20])
    }

    fn asleep(sleep: &Sleep<u64>, class: Class) -> Vec<usize> {
        (0..20).filter(|&node| sleep.has(node, class)).collect()
    }

    fn after_step(sleep: Sleep<u64>, node: usize, class: Class) -> Sleep<u64> {
        sleep.after_step(&layout(), 0, node, class, 0)
    }

    #[test]
    fn nodes_in_front_are_asleep_and_the_one_that_steps_is_awake() {
        let three = after_step(Sleep::none(), 3, Class::Free);
        for class in [Class::Free, Class::Seen, Class::Tick] {
            assert_eq!(asleep(&after_step(Sleep::none(), 0, Class::Free), class), [0; 0]);
            assert_eq!(asleep(&three, class), [0, 1, 2]);
            assert_eq!(asleep(&after_step(three, 1, Class::Free), class), [0, 2]);
        }
        assert!(three.is_asleep(2) && !three.is_asleep(3) && !three.is_asleep(19));
        assert_eq!(asleep(&three, Class::Alone), [0; 0], "what commutes with nothing never sleeps");
    }

    #[test]
    fn a_step_wakes_what_it_does_not_commute_with() {
        for (class, expected) in [
            (Class::Free, [3, 3, 3, 3]),
            (Class::Known, [3, 3, 0, 3]),
            (Class::Seen, [3, 0, 0, 3]),
            (Class::Tick, [3, 3, 3, 0]),
            (Class::Alone, [0, 0, 0, 0]),
        ] {
            let sleep = after_step(Sleep::none(), 3, class);
            let classes = [Class::Free, Class::Known, Class::Seen, Class::Tick];
            let counts = classes.map(|class| asleep(&sleep, class).len());
            assert_eq!(counts, expected, "{class:?}");
        }
        let wakes = bits(1, Class::Seen) | bits(2, Class::Alone);
        let sleep = Sleep::<u64>::none().after_step(&layout(), 0, 3, Class::Free, wakes);
        assert_eq!(asleep(&sleep, Class::Free), [0, 1]);
        assert_eq!(asleep(&sleep, Class::Seen), [0]);
    }

    #[test]
    fn the_bases_of_nodes_in_front_are_their_slots_and_the_others_stay() {
        let layout = layout();
        let first: u64 = layout.pack(&[1; 20]);
        let second: u64 = layout.pack(&[2; 20]);
        let sleep = Sleep::none().after_step(&layout, first, 5, Class::Free, 0);
        let sleep = sleep.after_step(&layout, second, 2, Class::Free, 0);
        let bases: Vec<u32> = (0..5).map(|node| sleep.base(&layout, node)).collect();
        assert_eq!(bases, [2, 2, 1, 1, 1], "node 2 is awake: its base says nothing");
    }

    #[test]
    fn sleep_sets_are_kept_until_expansion_and_survive_a_change_of_layout() {
        let narrow = layout();
        let sleeps: Vec<Sleep<u64>> = (0..7)
            .map(|node| {
                Sleep::none().after_step(&narrow, narrow.pack(&[3; 20]), node, Class::Free, 0)
            })
            .collect();
        let same = |one: &Sleep<u64>, other: &Sleep<u64>| {
            let bases = |sleep: &Sleep<u64>| [0, 3, 15].map(|node| sleep.base(&narrow, node));
            one.nodes == other.nodes && bases(one) == bases(other)
        };
        let mut asleep = Asleep::new(&narrow);
        asleep.begin_with(Some(&Sleep::none()));
        assert!(same(&asleep.of(0), &Sleep::none()));
        asleep.append(Sleep::write_all(&narrow, &sleeps[1..4]));
        assert!((1..4).all(|at| same(&asleep.of(at), &sleeps[at])));
        asleep.go_to(1);
        asleep.append(Sleep::write_all(&narrow, &sleeps[4..]));
        asleep.go_to(2);
        assert!((2..7).all(|at| same(&asleep.of(at), &sleeps[at])));
        assert_eq!(
            asleep.bytes_with(0),
            5 * (8 + 6),
            "64 bits for 16 nodes, and 48 for their bases"
        );
        let wide = Layout::tight(&[32; 20]);
        let again = asleep.again::<u128>(&narrow, &wide, 2);
        for (at, sleep) in sleeps.iter().enumerate().skip(2) {
            let bases = |node| (again.of(at).base(&wide, node), sleep.base(&narrow, node));
            assert!((0..16).all(|node| bases(node).0 == bases(node).1));
            assert_eq!(again.of(at).nodes, sleep.nodes);
        }
    }

    #[test]
    fn only_sixteen_nodes_are_ever_asleep() {
        let sleep = after_step(Sleep::none(), 18, Class::Free);
        assert_eq!(asleep(&sleep, Class::Seen).len(), 16);
        assert_eq!(after_step(sleep, 17, Class::Free), sleep);
    }
}
