//! Expands a state by arithmetic on its key.
//!
//! A step changes the slot of its node, the slots of the receivers, the budget usage and the
//! monitors. Each change is a table lookup, and the successor's key is the state's key with those
//! fields replaced. This module knows nothing of the protocol and never changes the tables. It
//! reports missing entries, and the expansion resumes once they are filled. Steps in the sleep set
//! are counted but not taken.
//!
//! Terms from [`tables`](super::tables):
//!
//! - A **slot** is a node's local state with the messages in flight to it.
//! - An **action** is something that can happen at a slot, and an **outcome** is one of its
//!   results.
//! - An action's **extra** is whatever involves more than slots: its cost, its guard, what monitors
//!   observe, and its **class**, which determines the steps that it commutes with.
//! - `VOID` is the extra of an action that only leaves the state constraint, and `LOOP` that of an
//!   action without any effect.

use serde::{Deserialize, Serialize};

use crate::explore::packed::key::{Layout, Word};
use crate::explore::packed::sleep::Sleep;
use crate::explore::packed::tables::{
    ActionOutcome, Class, Extra, FORBIDDEN, IMPURE, LOOP, Miss, OUTSIDE, Offers, TICKS, Tables,
    UNKNOWN, UNSEEN, VOID,
};
use crate::explore::packed::values::number_of;
use crate::scenario::budget::Bound;

/// The bounds that excluded a step, as a bit set.
pub(super) type Cut = [u64; 4];

/// The bit of the state constraint in a [`Cut`].
const BOUNDARY: u32 = number_of(Bound::Boundary);

/// A receiver of successors.
pub(super) trait Sink<W> {
    /// Receives a successor with its sleep set. `step` holds the node, the action and the index of
    /// the outcome.
    fn add(&mut self, key: W, step: [u32; 3], sleep: Sleep<W>);
}

/// A sink that can roll back the successors of an incomplete expansion.
pub(super) trait Successors<W>: Sink<W> {
    /// Returns the number of successors so far.
    fn count(&self) -> usize;
    /// Removes the successors from index `from` on.
    fn take_back(&mut self, from: usize);
}

/// The scratch space and the counters of one thread that expands states.
#[derive(Debug, Default)]
pub(super) struct Expander {
    slots: Vec<u32>,
    held: Vec<u64>,
    /// The slowest and the second slowest clock.
    slowest: (u64, u64),
    tuple: Option<u32>,
    /// The table entries that were missing for the last state.
    pub(super) misses: Vec<Miss>,
    /// The next node to expand.
    next: usize,
    notes_here: Vec<u32>,
    here: HereCounted,
    pub(super) counted: ExpansionCounts,
    /// Whether a successor outside the constraint on nodes was emitted since this flag was last
    /// reset.
    pub(super) outsiders: bool,
}

/// The counters of the current state, for the nodes expanded so far.
#[derive(Clone, Copy, Debug, Default)]
struct HereCounted {
    transitions: u64,
    waiting: bool,
    acts: bool,
    impure: bool,
    /// The number of notes.
    notes: usize,
    cut: Cut,
}

/// The counters over all expanded states.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(super) struct ExpansionCounts {
    /// The steps that were taken or asleep.
    pub(super) transitions: u64,
    /// The states in which no message can be delivered.
    pub(super) quiet: u64,
    /// By note: the number of steps that produced it.
    pub(super) notes: Vec<u64>,
    /// The bounds that excluded an enabled step.
    pub(super) cut: Cut,
}

impl ExpansionCounts {
    /// Adds the counters of `other`.
    pub(super) fn add(&mut self, other: &ExpansionCounts) {
        self.transitions += other.transitions;
        self.quiet += other.quiet;
        if self.notes.len() < other.notes.len() {
            self.notes.resize(other.notes.len(), 0);
        }
        self.notes.iter_mut().zip(&other.notes).for_each(|(sum, more)| *sum += more);
        self.cut.iter_mut().zip(&other.cut).for_each(|(sum, more)| *sum |= more);
    }

    /// Resets all counters.
    pub(super) fn clear(&mut self) {
        self.transitions = 0;
        self.quiet = 0;
        self.notes.fill(0);
        self.cut = Cut::default();
    }
}

/// The result of expanding a state.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum ExpansionResult {
    /// Every successor was emitted. `acts` is whether any step was enabled, and `impure` whether a
    /// handler was nondeterministic.
    Whole { acts: bool, impure: bool },
    /// The tables lack the entries in [`Expander::misses`]. The successors of earlier nodes remain
    /// valid, and [`Expander::resume`] continues with the node that failed.
    Short,
}

/// A state being expanded.
struct Here<'a, W> {
    tables: &'a Tables,
    layout: &'a Layout,
    key: W,
    sleep: Sleep<W>,
    ledger: u32,
    watches: u32,
    /// Whether to find out only if any step is enabled.
    only_acts: bool,
    /// The nodes that may receive an input; see [`Tables::asking`].
    asks: u64,
}

impl Expander {
    /// Takes every enabled step that the budgets allow and that is not asleep, sorted by content.
    /// With `only_acts`, takes none and only reports whether there is one.
    pub(super) fn expand<W: Word>(
        &mut self,
        tables: &Tables,
        layout: &Layout,
        (key, sleep): (W, Sleep<W>),
        only_acts: bool,
        sink: &mut impl Successors<W>,
    ) -> ExpansionResult {
        let nodes = tables.places.len();
        self.slots.clear();
        self.slots.extend((0..nodes).map(|at| key.field(layout.field(at))));
        self.tuple = None;
        self.here = HereCounted::default();
        self.notes_here.clear();
        self.next = 0;
        self.misses.clear();
        if tables.panicked[key.field(layout.field(nodes)) as usize] {
            return ExpansionResult::Whole { acts: false, impure: false };
        }
        self.scan_mailboxes(tables);
        self.resume(tables, layout, (key, sleep), only_acts, sink)
    }

    /// Continues an expansion after the missing table entries were filled.
    pub(super) fn resume<W: Word>(
        &mut self,
        tables: &Tables,
        layout: &Layout,
        (key, sleep): (W, Sleep<W>),
        only_acts: bool,
        sink: &mut impl Successors<W>,
    ) -> ExpansionResult {
        let nodes = tables.places.len();
        let ledger = key.field(layout.field(nodes));
        let watches = key.field(layout.field(nodes + 1));
        let asks = tables.asking[ledger as usize];
        let mut here = Here { tables, layout, key, sleep, ledger, watches, only_acts, asks };
        self.misses.clear();
        while self.next < nodes {
            let (before, count) = (self.here, sink.count());
            if !only_acts && sleep.is_asleep(self.next) {
                self.pass(&mut here, self.next, sink);
            } else {
                self.wake(&mut here, self.next, sink);
            }
            if !self.misses.is_empty() {
                self.here = before;
                self.notes_here.truncate(before.notes);
                sink.take_back(count);
                return ExpansionResult::Short;
            }
            self.here.notes = self.notes_here.len();
            self.next += 1;
        }
        match tables.stands_for(layout, key) {
            Ok(many) => self.count(many),
            // Only trace reconstruction skips past the last node, and it needs no counts.
            Err(_) if self.next > nodes => {}
            Err(miss) => {
                self.misses.push(miss);
                return ExpansionResult::Short;
            }
        }
        ExpansionResult::Whole { acts: self.here.acts, impure: self.here.impure }
    }

    /// Skips the node for which table entries were missing.
    pub(super) fn skip(&mut self) {
        self.next += 1;
    }

    /// Takes every step of a node.
    #[inline]
    fn wake<W: Word>(
        &mut self,
        here: &mut Here<'_, W>,
        node: usize,
        sink: &mut impl Successors<W>,
    ) {
        let slot = self.slots[node];
        let head = &here.tables.places[node].heads[slot as usize];
        if head.actions == UNKNOWN {
            return self.misses.push(Miss::Actions { node: node as u32, slot });
        }
        self.here.waiting |= head.waiting;
        let (early, late) = head.count;
        for action in head.actions..head.actions + early {
            self.take(here, node, action, sink);
        }
        if head.up && here.asks >> (node % 64) & 1 == 1 {
            self.ask_all(here, node, true, sink);
        }
        for action in head.actions + early..head.actions + early + late {
            self.take(here, node, action, sink);
        }
    }

    /// Handles a sleeping node: counts the actions that are asleep, and takes the others.
    #[inline]
    fn pass<W: Word>(
        &mut self,
        here: &mut Here<'_, W>,
        node: usize,
        sink: &mut impl Successors<W>,
    ) {
        let slot = self.slots[node];
        let place = &here.tables.places[node];
        let head = &place.heads[slot as usize];
        let base = here.sleep.base(here.layout, node);
        if base != slot {
            return self.pass_old(here, node, base, sink);
        }
        if head.actions == UNKNOWN {
            // So far, only a symmetric image of this slot was expanded.
            return self.misses.push(Miss::Actions { node: node as u32, slot });
        }
        if head.plain == UNKNOWN {
            return self.misses.push(Miss::Plain { node: node as u32, slot });
        }
        self.here.waiting |= head.waiting;
        self.here.transitions += u64::from(head.plain);
        if head.voids {
            self.here.cut[0] |= 1 << BOUNDARY;
        }
        let (early, late) = (head.special.0 as usize, head.special.1 as usize);
        let specials = &place.specials[head.specials as usize..][..early + late];
        for &action in &specials[..early] {
            self.take_special(here, node, action, false, sink);
        }
        if head.up && here.asks >> (node % 64) & 1 == 1 {
            self.ask_all(here, node, false, sink);
        }
        for &action in &specials[early..] {
            self.take_special(here, node, action, false, sink);
        }
    }

    /// Handles a sleeping node whose slot differs from its base: counts the actions of the base,
    /// and takes the new ones.
    fn pass_old<W: Word>(
        &mut self,
        here: &mut Here<'_, W>,
        node: usize,
        base: u32,
        sink: &mut impl Successors<W>,
    ) {
        let slot = self.slots[node];
        let place = &here.tables.places[node];
        let (head, old) = (&place.heads[slot as usize], &place.heads[base as usize]);
        if head.actions == UNKNOWN {
            return self.misses.push(Miss::Actions { node: node as u32, slot });
        }
        if old.actions == UNKNOWN {
            return self.misses.push(Miss::Actions { node: node as u32, slot: base });
        }
        self.here.waiting |= head.waiting;
        // Both slots list their actions in the same order, and every action of the base is still
        // enabled.
        let early = (old.actions, old.actions + old.count.0);
        let late = (early.1, early.1 + old.count.1);
        let pass = |expander: &mut Expander,
                    here: &mut Here<'_, W>,
                    mut old: (u32, u32),
                    actions: std::ops::Range<u32>,
                    sink: &mut _| {
            for number in actions {
                let action = &place.actions[number as usize];
                if old.0 < old.1 && place.actions[old.0 as usize].what == action.what {
                    old.0 += 1;
                    if action.count == 1 && (action.only.extra == 0 || action.only.extra == LOOP) {
                        expander.here.transitions += 1;
                    } else if action.only.extra == VOID {
                        expander.here.cut[0] |= 1 << BOUNDARY;
                    } else {
                        expander.take_special(here, node, number, false, sink);
                    }
                } else {
                    expander.take(here, node, number, sink);
                }
            }
            assert_eq!(old.0, old.1, "what was possible still is");
        };
        let middle = head.actions + head.count.0;
        pass(self, here, early, head.actions..middle, sink);
        if head.up && here.asks >> (node % 64) & 1 == 1 {
            self.ask_all(here, node, false, sink);
        }
        pass(self, here, late, middle..middle + head.count.1, sink);
    }

    /// Adds the counters of this state to the totals, once for each of the `many` states that it
    /// represents.
    fn count(&mut self, many: u64) {
        let counted = &mut self.counted;
        counted.transitions += many * self.here.transitions;
        counted.quiet += many * u64::from(!self.here.waiting);
        for note in self.notes_here.drain(..) {
            if counted.notes.len() <= note as usize {
                counted.notes.resize(note as usize + 1, 0);
            }
            counted.notes[note as usize] += many;
        }
        counted.cut.iter_mut().zip(&self.here.cut).for_each(|(sum, more)| *sum |= more);
    }

    /// Computes which timers the messages in flight hold back, and the two slowest clocks.
    fn scan_mailboxes(&mut self, tables: &Tables) {
        if tables.apart.is_some() {
            self.slowest = (u64::MAX, u64::MAX);
            for (place, &slot) in tables.places.iter().zip(&self.slots) {
                let clock = place.clocks[slot as usize];
                let (slowest, second) = self.slowest;
                self.slowest = (slowest.min(clock), second.min(clock.max(slowest)));
            }
        }
        let words = tables.held_words;
        if words == 0 {
            return;
        }
        self.held.clear();
        self.held.resize(words, 0);
        for (place, &slot) in tables.places.iter().zip(&self.slots) {
            let held = &place.held[slot as usize * words..][..words];
            self.held.iter_mut().zip(held).for_each(|(all, one)| *all |= one);
        }
    }

    /// Tries the next input of each client at a node.
    #[inline]
    fn ask_all<W: Word>(
        &mut self,
        here: &mut Here<'_, W>,
        node: usize,
        awake: bool,
        sink: &mut impl Successors<W>,
    ) {
        let tables = here.tables;
        let (first, count) = tables.asked[here.ledger as usize * self.slots.len() + node];
        if count > 0 {
            let open = &tables.open[first as usize..][..count as usize];
            self.ask(here, node, open, awake, sink);
        }
    }

    /// Tries the given inputs at a node.
    fn ask<W: Word>(
        &mut self,
        here: &mut Here<'_, W>,
        node: usize,
        open: &[u32],
        awake: bool,
        sink: &mut impl Successors<W>,
    ) {
        let tables = here.tables;
        for &input in open {
            let slot = self.slots[node];
            let place = &tables.places[node];
            match place.inputs.get(place.heads[slot as usize].inputs, input) {
                None => self.misses.push(Miss::Input { node: node as u32, slot, input }),
                Some(0) => {}
                Some(action) => match self.offered(tables, node, input) {
                    None => self.misses.push(Miss::Offer { node: node as u32, input }),
                    Some(true) => self.take_special(here, node, action - 1, awake, sink),
                    Some(false) => {}
                },
            }
        }
    }

    /// Returns whether an input is offered at a node now, or `None` if the tables do not know.
    fn offered(&mut self, tables: &Tables, node: usize, input: u32) -> Option<bool> {
        let Some(offers) = &tables.offers else {
            return Some(true);
        };
        let said = match offers.about.get(input as usize) {
            // No input is offered about a node that does not exist.
            Some(&about) if about as usize >= self.slots.len() => return Some(false),
            Some(&about) => offers.said.get(self.local(tables, about), input)?,
            None => {
                let tuple = self.tuple(tables, offers)?;
                offers.said.get(tuple, node as u32 * offers.inputs + input)?
            }
        };
        Some(said == 2)
    }

    /// Returns the local state of a node.
    fn local(&self, tables: &Tables, node: u32) -> u32 {
        tables.places[node as usize].heads[self.slots[node as usize] as usize].local
    }

    /// Returns the id of the tuple that the scenario's `offered` function reads. It is looked up
    /// once per state.
    fn tuple(&mut self, tables: &Tables, offers: &Offers) -> Option<u32> {
        if self.tuple.is_none() {
            self.tuple = match offers.by_mail {
                true => offers.tuples.find(self.slots.iter().copied()),
                false => offers.tuples.find(locals(tables, &self.slots)),
            };
        }
        self.tuple
    }

    /// Takes one action, if its guard and the budgets allow it.
    #[inline]
    fn take<W: Word>(
        &mut self,
        here: &mut Here<'_, W>,
        node: usize,
        number: u32,
        sink: &mut impl Successors<W>,
    ) {
        let action = &here.tables.places[node].actions[number as usize];
        self.here.acts |= action.only.extra <= LOOP;
        if action.only.extra == VOID {
            self.here.cut[0] |= u64::from(!here.only_acts) << BOUNDARY;
            return;
        }
        if action.only.extra == LOOP {
            self.here.transitions += u64::from(!here.only_acts);
            return;
        }
        if action.only.extra != 0 || action.count != 1 {
            return self.take_special(here, node, number, true, sink);
        }
        if here.only_acts {
            return;
        }
        let step = [node as u32, number, 0];
        if let Some(key) = self.moved(here, node, &action.only) {
            self.here.transitions += 1;
            if key == here.key {
                return;
            }
            let sleep = here.sleep.after_step(here.layout, here.key, node, Class::Free, 0);
            sink.add(key, step, sleep);
        }
    }

    /// Takes an action that has an extra or several outcomes. If it is asleep and `awake` is false,
    /// it is only counted.
    fn take_special<W: Word>(
        &mut self,
        here: &mut Here<'_, W>,
        node: usize,
        number: u32,
        awake: bool,
        sink: &mut impl Successors<W>,
    ) {
        let place = &here.tables.places[node];
        let action = &place.actions[number as usize];
        let extra = &here.tables.extras[action.only.extra as usize];
        if extra.guard != 0 && self.is_held_back(here.tables, node, extra.guard) {
            return;
        }
        let mut ledger = here.ledger;
        if extra.cost != 0 {
            match here.tables.costs.get(ledger, extra.cost) {
                None => return self.misses.push(Miss::Cost { ledger, cost: extra.cost }),
                Some(after) if after >= FORBIDDEN => {
                    let bound = (after - FORBIDDEN) as usize;
                    self.here.cut[bound / 64] |= 1 << (bound % 64);
                    return;
                }
                Some(after) => ledger = after,
            }
        }
        self.here.acts = true;
        if here.only_acts {
            return;
        }
        if action.count == 0 {
            let slot = self.slots[node];
            return self.misses.push(Miss::Outcomes { node: node as u32, slot, action: number });
        }
        let outcomes = match action.count {
            1 => std::slice::from_ref(&action.only),
            count => &place.outcomes[action.only.to as usize..][..count as usize],
        };
        // A step that leaves the monitors unchanged stays asleep until another step changes them.
        let changes_monitors =
            |extra: &Extra| match here.tables.observations.get(here.watches, extra.observed) {
                Some(after) => after != here.watches,
                None => true,
            };
        let asleep = !awake
            && (here.sleep.has(node, extra.class)
                || extra.class == Class::Seen
                    && !extra.in_turn
                    && here.sleep.has(node, Class::Known)
                    && outcomes.iter().all(|moved| {
                        let extra = &here.tables.extras[moved.extra as usize];
                        extra.observed == 0 || !changes_monitors(extra)
                    }));
        for (nth, moved) in outcomes.iter().enumerate() {
            let extra = &here.tables.extras[moved.extra as usize];
            if asleep {
                self.note(extra);
                self.here.transitions += 1;
            } else if let Some(key) = self.moved_with_extra(here, node, ledger, moved, extra) {
                let step = [node as u32, number, nth as u32];
                let (nodes, wakes) = (self.slots.len(), extra.wakes);
                let watches = key.field(here.layout.field(nodes + 1));
                let class = match extra.class {
                    Class::Seen if watches == here.watches && !extra.in_turn => Class::Known,
                    class => class,
                };
                let sleep = here.sleep.after_step(here.layout, here.key, node, class, wakes);
                sink.add(key, step, sleep);
            }
        }
    }

    /// Returns the key with the slots that an outcome changes, or `None` if a table entry is
    /// missing.
    #[inline]
    fn moved<W: Word>(
        &mut self,
        here: &Here<'_, W>,
        node: usize,
        moved: &ActionOutcome,
    ) -> Option<W> {
        let (tables, layout) = (here.tables, here.layout);
        let mut key = here.key.flipped(layout.field(node), self.slots[node] ^ moved.to);
        if moved.post != 0 {
            let (first, count) = tables.posts[moved.post as usize];
            for &(to, batch) in &tables.batches[first as usize..][..count as usize] {
                let (slot, place) = (self.slots[to as usize], &tables.places[to as usize]);
                let known = place.arrivals.get(place.heads[slot as usize].arrivals, batch);
                let after = self.or_miss(known, Miss::Arrival { node: to, slot, batch })?;
                key = key.flipped(layout.field(to as usize), slot ^ after);
            }
        }
        Some(key)
    }

    /// Like [`moved`](Self::moved), but also updates the budget usage and the monitors.
    fn moved_with_extra<W: Word>(
        &mut self,
        here: &mut Here<'_, W>,
        node: usize,
        mut ledger: u32,
        moved: &ActionOutcome,
        extra: &Extra,
    ) -> Option<W> {
        let (tables, layout, nodes) = (here.tables, here.layout, self.slots.len());
        let mut key = self.moved(here, node, moved)?;
        if extra.odd != 0 {
            self.here.impure |= extra.odd & IMPURE != 0;
            if let Some(cost) = extra.panic() {
                let known = tables.costs.get(here.ledger, cost);
                let miss = Miss::Cost { ledger: here.ledger, cost };
                ledger = self.or_miss(known, miss)?;
            }
        }
        key = key.flipped(layout.field(nodes), here.ledger ^ ledger);
        if extra.observed != 0 {
            let (watches, observed) = (here.watches, extra.observed);
            let known = tables.observations.get(watches, observed);
            let after = self.or_miss(known, Miss::Observed { watches, observed })?;
            key = key.flipped(layout.field(nodes + 1), watches ^ after);
        }
        self.note(extra);
        if extra.odd & OUTSIDE != 0 {
            self.here.cut[0] |= 1 << BOUNDARY;
            self.outsiders |= extra.odd & UNSEEN == 0;
            return (extra.odd & UNSEEN == 0).then_some(key);
        }
        self.here.transitions += 1;
        Some(key)
    }

    #[inline]
    fn note(&mut self, extra: &Extra) {
        if extra.note != 0 {
            self.notes_here.push(extra.note);
        }
    }

    #[inline]
    fn or_miss(&mut self, known: Option<u32>, miss: Miss) -> Option<u32> {
        if known.is_none() {
            self.misses.push(miss);
        }
        known
    }

    /// Returns whether a message in flight holds back a timer, or another clock holds back a tick.
    fn is_held_back(&self, tables: &Tables, node: usize, guard: u32) -> bool {
        if guard == TICKS {
            let clock = tables.places[node].clocks[self.slots[node] as usize];
            let (slowest, second) = self.slowest;
            let others = if clock == slowest { second } else { slowest };
            let apart = tables.apart.expect("nodes with clocks");
            return clock >= others.saturating_add(apart);
        }
        let guard = &tables.guards[guard as usize * tables.held_words..];
        guard.iter().zip(&self.held).any(|(guard, held)| guard & held != 0)
    }
}

/// Returns the local states of the nodes in these slots.
pub(super) fn locals<'a>(tables: &'a Tables, slots: &'a [u32]) -> impl Iterator<Item = u32> + 'a {
    let places = tables.places.iter().zip(slots);
    places.map(|(place, &slot)| place.heads[slot as usize].local)
}
