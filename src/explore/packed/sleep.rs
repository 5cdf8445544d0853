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

use crate::explore::packed::frontier::Ahead;
use crate::explore::packed::key::{Layout, Word, encode_all};
use crate::explore::packed::tables::Class;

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
    match class {
        _ if node >= NODES => 0,
        Class::Free => 1 << node,
        Class::Seen => 1 << (NODES + node),
        Class::Tick => 1 << (2 * NODES + node),
        Class::Known => 1 << (3 * NODES + node),
        Class::Alone => EACH << node,
    }
}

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
        class != Class::Alone && self.nodes & bits(node, class) != 0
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
        let nodes = match class {
            Class::Free => nodes,
            Class::Seen => nodes & !(EVERY << NODES | EVERY << (3 * NODES)),
            Class::Known => nodes & !(EVERY << NODES),
            Class::Tick => nodes & !(EVERY << (2 * NODES)),
            Class::Alone => 0,
        };
        Sleep { nodes, bases: key.joined(layout.below(node), self.bases) }
    }
}

/// The sleep sets of the unexpanded states: the rest of the current level, and the next. There may
/// be many, so only the bits in use are stored.
#[derive(Debug)]
pub(super) struct Asleep<W> {
    form: Form,
    /// The number of the first state in `now`.
    first: usize,
    now: Vec<u8>,
    next: Vec<u8>,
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
        Asleep { form, first: 0, now: Vec::new(), next: Vec::new(), word }
    }

    /// Adds an initial or restored state with its sleep set, or with `None` if it is already
    /// expanded.
    pub(super) fn begin_with(&mut self, sleep: Option<&Sleep<W>>) {
        match sleep {
            Some(sleep) => self.form.write(sleep, &mut self.now),
            None => self.first += 1,
        }
    }

    /// Returns the size per state in bytes.
    pub(super) fn bytes_of_a_state(&self) -> usize {
        self.form.size()
    }

    /// Returns the sleep set of a state.
    #[inline]
    pub(super) fn of(&self, state: usize) -> Sleep<W> {
        let at = (state - self.first) * self.form.size();
        self.form.read(match at.checked_sub(self.now.len()) {
            None => &self.now[at..],
            Some(at) => &self.next[at..],
        })
    }

    /// Encodes a sleep set for [`append`](Self::append).
    #[inline]
    pub(super) fn encode(&self, sleep: &Sleep<W>, to: &mut Vec<u8>) {
        self.form.write(sleep, to);
    }

    /// Appends the encoded sleep sets of the next new states.
    pub(super) fn append(&mut self, encoded: &[u8]) {
        self.next.extend_from_slice(encoded);
    }

    /// Advances to the next state to expand, and frees the levels before it.
    pub(super) fn go_to(&mut self, state: usize) {
        if state >= self.first + self.now.len() / self.form.size() && !self.next.is_empty() {
            self.first += self.now.len() / self.form.size();
            std::mem::swap(&mut self.now, &mut self.next);
            self.next.clear();
        }
    }

    /// Builds a list for the same states from a function of the state number.
    pub(super) fn like<V: Copy>(&self, thing: impl Fn(usize) -> V) -> Ahead<V> {
        let size = self.form.size();
        Ahead::of_levels(self.first, self.now.len() / size, self.next.len() / size, thing)
    }

    /// Converts all sleep sets to another layout.
    pub(super) fn again<V: Word>(self, from: &Layout, to: &Layout, threads: usize) -> Asleep<V> {
        let (old, form) = (self.form, Form::of(to));
        let level = |bytes: Vec<u8>| {
            encode_all(bytes.len() / old.size(), form.size(), threads, &|states, encoded| {
                for state in states {
                    let Sleep::<W> { nodes, bases } = old.read(&bytes[state * old.size()..]);
                    form.write(&Sleep::<V> { nodes, bases: from.again(bases, to) }, encoded);
                }
            })
        };
        let (first, now, next) = (self.first, level(self.now), level(self.next));
        Asleep { form, first, now, next, word: std::marker::PhantomData }
    }

    /// Returns the size in bytes after `more` states are added.
    pub(super) fn bytes_with(&self, more: usize) -> usize {
        self.now.len() + self.next.len() + more * self.form.size()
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
    fn what_is_asleep_is_remembered_until_a_level_is_left_and_in_another_layout() {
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
        asleep.append(&Sleep::write_all(&narrow, &sleeps[1..4]));
        assert!((1..4).all(|at| same(&asleep.of(at), &sleeps[at])));
        asleep.go_to(1);
        asleep.append(&Sleep::write_all(&narrow, &sleeps[4..]));
        asleep.go_to(2);
        assert!((1..7).all(|at| same(&asleep.of(at), &sleeps[at])));
        assert_eq!(
            asleep.bytes_with(0),
            6 * (8 + 6),
            "64 bits for 16 nodes, and 48 for their bases"
        );
        let wide = Layout::tight(&[32; 20]);
        let again = asleep.again::<u128>(&narrow, &wide, 2);
        for (at, sleep) in sleeps.iter().enumerate().skip(1) {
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
