//! Expands a state by arithmetic on its key.
//!
//! A step changes the slot of its node, the slots of the receivers, the budget usage and the
//! monitors. Each change is a table lookup, and the successor's key is the state's key with those
//! fields replaced. This module knows nothing of the protocol and never changes the tables. It
//! reports missing entries. If only the new value of a field is missing, the successor is emitted
//! with a hole. Otherwise the state must be expanded again. Steps in the sleep set are counted but
//! not taken.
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

use crate::explore::packed::candidates::Candidates;
use crate::explore::packed::key::{Layout, Word};
use crate::explore::packed::misses::{Miss, Misses};
use crate::explore::packed::sleep::Sleep;
use crate::explore::packed::tables::{
    Action, ActionOutcome, Class, Extra, FORBIDDEN, IMPURE, LOOP, OUTSIDE, Offers, PlaceTable,
    SlotHead, TICKS, Tables, UNKNOWN, UNSEEN, VOID,
};
use crate::explore::packed::values::number_of;
use crate::scenario::budget::Bound;

/// The bounds that excluded a step, as a bit set.
pub(super) type Cut = [u64; 4];

/// The bit of the state constraint in a [`Cut`].
const BOUNDARY: u32 = number_of(Bound::Boundary);

/// The number of notes that are collected before they are counted.
const NOTES_AT_ONCE: usize = 1 << 12;

/// The scratch space and the counters of one thread that expands states.
///
/// What it writes for every state is not in small allocations of its own. Those would share cache
/// lines with tables that other threads read.
#[derive(Debug)]
pub(super) struct Expander {
    /// By node: its slot in the current state.
    slots: [u32; 1 << u8::BITS],
    /// The first word of the timers that the messages in flight hold back.
    held: u64,
    /// The slowest and the second slowest clock.
    slowest: (u64, u64),
    /// The notes that are not counted yet, each with the number of steps that it represents.
    notes: Vec<(u32, u32)>,
    /// The table entries that were missing.
    pub(super) misses: Misses,
    counted: ExpansionCounts,
    /// Whether a successor outside the constraint on nodes was emitted since this flag was last
    /// reset.
    pub(super) outsiders: bool,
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
    /// Every successor was emitted. With `only_acts`, `acts` is whether any step was enabled.
    /// `impure` is whether a handler was nondeterministic.
    Whole { acts: bool, impure: bool },
    /// Some steps were left out, because the tables lack entries. Nothing was counted.
    Short,
}

/// The expansion of one state.
struct Expansion<'a, W> {
    expander: &'a mut Expander,
    successors: &'a mut Candidates<W>,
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
    /// The number of states that this one represents.
    many: u32,
    /// The id of the tuple that the scenario's `offered` function reads, once it is looked up.
    tuple: Option<u32>,
    transitions: u64,
    acts: bool,
    impure: bool,
    short: bool,
}

/// A node of the state being expanded.
#[derive(Clone, Copy)]
struct Acting<'a> {
    node: usize,
    slot: u32,
    place: &'a PlaceTable,
}

impl Default for Expander {
    fn default() -> Expander {
        Expander {
            slots: [0; _],
            held: 0,
            slowest: (0, 0),
            notes: Vec::new(),
            misses: Misses::default(),
            counted: ExpansionCounts::default(),
            outsiders: false,
        }
    }
}

impl Expander {
    /// Returns the counters of the states that were expanded since the last call.
    pub(super) fn take_counts(&mut self) -> ExpansionCounts {
        self.count_notes();
        std::mem::take(&mut self.counted)
    }

    fn count_notes(&mut self) {
        let counts = &mut self.counted.notes;
        for &(note, many) in &self.notes {
            if counts.len() <= note as usize {
                counts.resize(note as usize + 1, 0);
            }
            counts[note as usize] += u64::from(many);
        }
        self.notes.clear();
    }

    /// Takes every enabled step that the budgets allow and that is not asleep, sorted by content.
    /// With `only_acts`, takes none and only reports whether there is one.
    pub(super) fn expand<W: Word>(
        &mut self,
        tables: &Tables,
        layout: &Layout,
        (key, sleep): (W, Sleep<W>),
        only_acts: bool,
        successors: &mut Candidates<W>,
    ) -> ExpansionResult {
        let nodes = tables.places.len();
        let ledger = key.field(layout.field(nodes));
        if tables.panicked[ledger as usize] {
            return ExpansionResult::Whole { acts: false, impure: false };
        }
        let (mut waiting, mut short) = (false, false);
        let (fields, slots) = (&layout.fields()[..nodes], &mut self.slots[..nodes]);
        for node in 0..nodes {
            let slot = key.field(fields[node]);
            let head = &tables.places[node].heads[slot as usize];
            slots[node] = slot;
            waiting |= head.waiting;
            if head.actions == UNKNOWN {
                let ledger = if only_acts { UNKNOWN } else { ledger };
                self.misses.push(Miss::Actions { node: node as u8, slot, ledger });
                short = true;
            }
        }
        let Some(many) = tables.stands_for(layout, key, &mut self.misses).filter(|_| !short) else {
            return ExpansionResult::Short;
        };
        if self.notes.len() >= NOTES_AT_ONCE {
            self.count_notes();
        }
        let notes = self.notes.len();
        if tables.apart.is_some() || tables.held_words > 0 {
            self.scan_mailboxes(tables);
        }
        let mut here = Expansion {
            expander: self,
            successors,
            tables,
            layout,
            key,
            sleep: if only_acts { Sleep::none() } else { sleep },
            ledger,
            watches: key.field(layout.field(nodes + 1)),
            only_acts,
            asks: tables.asking[ledger as usize],
            many: many as u32,
            tuple: None,
            transitions: 0,
            acts: false,
            impure: false,
            short: false,
        };
        for node in 0..nodes {
            let (slot, place) = (here.expander.slots[node], &tables.places[node]);
            here.expand_node(Acting { node, slot, place });
        }
        let Expansion { transitions, acts, impure, short: false, .. } = here else {
            self.notes.truncate(notes);
            return ExpansionResult::Short;
        };
        let counted = &mut self.counted;
        counted.transitions += many * transitions;
        counted.quiet += many * u64::from(!waiting);
        ExpansionResult::Whole { acts, impure }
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
        if tables.held_words > 0 {
            self.held = self.held_word(tables, 0);
        }
    }

    /// Returns one word of the timers that the messages in flight hold back.
    #[inline]
    fn held_word(&self, tables: &Tables, word: usize) -> u64 {
        let mut held = 0;
        for node in 0..tables.places.len() {
            held |= tables.places[node].held[self.slots[node] as usize * tables.held_words + word];
        }
        held
    }

    /// Returns whether a message in flight holds back a timer, or another clock holds back a tick.
    #[inline]
    fn is_held_back(&self, tables: &Tables, node: usize, guard: u32) -> bool {
        if guard == TICKS {
            let clock = tables.places[node].clocks[self.slots[node] as usize];
            let (slowest, second) = self.slowest;
            let others = if clock == slowest { second } else { slowest };
            let apart = tables.apart.expect("nodes with clocks");
            return clock >= others.saturating_add(apart);
        }
        let guard = &tables.guards[guard as usize * tables.held_words..];
        guard[0] & self.held != 0
            || (1..tables.held_words).any(|word| guard[word] & self.held_word(tables, word) != 0)
    }
}

impl<'a, W: Word> Expansion<'a, W> {
    /// Takes the steps of a node that are awake, and counts the others.
    #[inline(always)]
    fn expand_node(&mut self, at: Acting<'a>) {
        let head = &at.place.heads[at.slot as usize];
        let mut base = None;
        if self.sleep.is_asleep(at.node) {
            let slot = self.sleep.base(self.layout, at.node);
            if slot == at.slot {
                return self.pass(at, head);
            }
            // The actions of the base are unknown if only a symmetric image of it was expanded.
            base = Some(&at.place.heads[slot as usize]).filter(|base| base.actions != UNKNOWN);
        }
        // Both slots list their actions in the same order, and every action of the base is still
        // enabled.
        let actions = |head: &SlotHead| {
            &at.place.actions[head.actions as usize..][..(head.count.0 + head.count.1) as usize]
        };
        let mut asleep = base.map_or(&[][..], actions);
        let (mut number, middle) = (head.actions, head.actions + head.count.0);
        let asks = self.asks_at(at, head);
        for action in actions(head) {
            if asks && number == middle {
                self.ask(at, head, base.is_none());
            }
            let is_asleep = asleep.first().is_some_and(|old| old.what == action.what);
            asleep = &asleep[usize::from(is_asleep)..];
            self.take(at, number, action, !is_asleep);
            number += 1;
        }
        if asks && number == middle {
            self.ask(at, head, base.is_none());
        }
        assert!(asleep.is_empty(), "the actions of a base stay enabled");
    }

    /// Handles a node that sleeps in its base: counts the plain actions, and examines the others.
    #[inline(always)]
    fn pass(&mut self, at: Acting<'a>, head: &SlotHead) {
        self.transitions += u64::from(head.plain);
        if head.voids {
            self.cut(BOUNDARY);
        }
        let (first, (early, late)) = (head.specials, head.special);
        for special in first..first + early {
            self.take_special(at, at.place.specials[special as usize], false);
        }
        if self.asks_at(at, head) {
            self.ask(at, head, false);
        }
        for special in first + early..first + early + late {
            self.take_special(at, at.place.specials[special as usize], false);
        }
    }

    /// Returns whether a client may send its next input to a node.
    #[inline(always)]
    fn asks_at(&self, at: Acting<'a>, head: &SlotHead) -> bool {
        self.asks >> (at.node % 64) & 1 == 1 && head.up
    }

    /// Tries the next input of each client at a node.
    fn ask(&mut self, at: Acting<'a>, head: &SlotHead, awake: bool) {
        let (node, slot) = (at.node as u8, at.slot);
        let tables = self.tables;
        let (first, count) = tables.asked[self.ledger as usize * tables.places.len() + at.node];
        for &input in &tables.open[first as usize..][..count as usize] {
            match at.place.inputs.get(head.inputs, input) {
                None => self.miss(Miss::Input { node, slot, input }),
                Some(0) => {}
                Some(action) => match self.offered(at.node, input) {
                    None => {
                        let slots = &self.expander.slots[..tables.places.len()];
                        self.expander.misses.push_offer(node, input, slots);
                        self.short = true;
                    }
                    Some(true) => self.take_special(at, action - 1, awake),
                    Some(false) => {}
                },
            }
        }
    }

    /// Returns whether an input is offered at a node now, or `None` if the tables do not know.
    #[inline]
    fn offered(&mut self, node: usize, input: u32) -> Option<bool> {
        let Some(offers) = &self.tables.offers else {
            return Some(true);
        };
        let said = match offers.about.get(input as usize) {
            Some(&about) => {
                // No input is offered about a node that does not exist.
                let Some(place) = self.tables.places.get(about as usize) else {
                    return Some(false);
                };
                let local = place.heads[self.expander.slots[about as usize] as usize].local;
                offers.said.get(local, input)?
            }
            None => offers.said.get(self.tuple(offers)?, node as u32 * offers.inputs + input)?,
        };
        Some(said == 2)
    }

    /// Returns the id of the tuple that the scenario's `offered` function reads.
    fn tuple(&mut self, offers: &Offers) -> Option<u32> {
        if self.tuple.is_none() {
            let slots = &self.expander.slots[..self.tables.places.len()];
            self.tuple = match offers.by_mail {
                true => offers.tuples.find(slots.iter().copied()),
                false => offers.tuples.find(locals(self.tables, slots)),
            };
        }
        self.tuple
    }

    /// Takes one action, if its guard and the budgets allow it. If it is asleep and `awake` is
    /// false, it is only counted.
    #[inline(always)]
    fn take(&mut self, at: Acting<'a>, number: u32, action: &Action, awake: bool) {
        let extra = action.only.extra;
        if extra > LOOP || action.count != 1 {
            return self.take_special(at, number, awake);
        }
        if self.only_acts {
            self.acts = true;
            return;
        }
        if extra == VOID {
            return self.cut(BOUNDARY);
        }
        self.transitions += 1;
        if awake && extra != LOOP {
            let key = self.moved(at, number, 0, &action.only);
            let sleep = self.sleep.after_step(self.layout, self.key, at.node, Class::Free, 0);
            self.successors.add(key, [at.node as u32, number, 0], sleep);
        }
    }

    /// Like [`take`](Self::take), for an action that has an extra or several outcomes.
    #[inline(never)]
    fn take_special(&mut self, at: Acting<'a>, number: u32, awake: bool) {
        let tables = self.tables;
        let action = &at.place.actions[number as usize];
        let extra = &tables.extras[action.only.extra as usize];
        if extra.guard != 0 && self.expander.is_held_back(tables, at.node, extra.guard) {
            return;
        }
        let mut ledger = self.ledger;
        if extra.cost != 0 {
            match tables.costs.get(ledger, extra.cost) {
                None => return self.miss(Miss::Cost { ledger, cost: extra.cost }),
                Some(after) if after >= FORBIDDEN => return self.cut(after - FORBIDDEN),
                Some(after) => ledger = after,
            }
        }
        if self.only_acts {
            self.acts = true;
            return;
        }
        if action.count == 0 {
            return self.miss(Miss::Outcomes {
                node: at.node as u8,
                slot: at.slot,
                action: number,
            });
        }
        let outcomes = at.place.outcomes_of(action);
        if !awake && self.is_asleep(at.node, extra, outcomes) {
            for outcome in outcomes {
                self.note(&tables.extras[outcome.extra as usize]);
            }
            self.transitions += outcomes.len() as u64;
            return;
        }
        for (nth, outcome) in outcomes.iter().enumerate() {
            self.take_outcome(at, (number, nth as u32), outcome, ledger);
        }
    }

    /// Returns whether an action of a sleeping node is asleep.
    #[inline(always)]
    fn is_asleep(&self, node: usize, extra: &Extra, outcomes: &[ActionOutcome]) -> bool {
        if self.sleep.has(node, extra.class) {
            return true;
        }
        // A step that leaves the monitors unchanged stays asleep until another step changes them.
        if extra.class != Class::Seen || extra.in_turn || !self.sleep.has(node, Class::Known) {
            return false;
        }
        for outcome in outcomes {
            let (tables, watches) = (self.tables, self.watches);
            let observed = tables.extras[outcome.extra as usize].observed;
            if observed != 0 && tables.observations.get(watches, observed) != Some(watches) {
                return false;
            }
        }
        true
    }

    /// Takes the outcome `nth` of an action. `ledger` is the budget usage after its cost.
    #[inline(always)]
    fn take_outcome(
        &mut self,
        at: Acting<'a>,
        (number, nth): (u32, u32),
        outcome: &ActionOutcome,
        mut ledger: u32,
    ) {
        let (tables, layout, nodes) = (self.tables, self.layout, self.tables.places.len());
        let extra = &tables.extras[outcome.extra as usize];
        self.note(extra);
        if extra.odd != 0 {
            self.impure |= extra.odd & IMPURE != 0;
            if let Some(cost) = extra.panic() {
                let Some(after) = tables.costs.get(self.ledger, cost) else {
                    return self.miss(Miss::Cost { ledger: self.ledger, cost });
                };
                ledger = after;
            }
            if extra.odd & OUTSIDE != 0 {
                self.cut(BOUNDARY);
                if extra.odd & UNSEEN != 0 {
                    return;
                }
                self.expander.outsiders = true;
            }
        }
        self.transitions += u64::from(extra.odd & OUTSIDE == 0);
        let key = self.moved(at, number, nth, outcome);
        let mut key = key.flipped(layout.field(nodes), self.ledger ^ ledger);
        let mut changes_monitors = false;
        if extra.observed != 0 {
            let (watches, observed) = (self.watches, extra.observed);
            let after = tables.observations.get(watches, observed);
            changes_monitors = after != Some(watches);
            match after {
                Some(after) => key = key.flipped(layout.field(nodes + 1), watches ^ after),
                None => self.hole(Miss::Observed { watches, observed }),
            }
        }
        let class = match extra.class {
            Class::Seen if !changes_monitors && !extra.in_turn => Class::Known,
            class => class,
        };
        let sleep = self.sleep.after_step(layout, self.key, at.node, class, extra.wakes);
        self.successors.add(key, [at.node as u32, number, nth], sleep);
    }

    /// Returns the key with the slots that the outcome `nth` of an action changes.
    #[inline(always)]
    fn moved(&mut self, at: Acting<'a>, action: u32, nth: u32, outcome: &ActionOutcome) -> W {
        let (tables, layout, mut key) = (self.tables, self.layout, self.key);
        match outcome.to {
            UNKNOWN => self.hole(Miss::Target { node: at.node as u8, slot: at.slot, action, nth }),
            to => key = key.flipped(layout.field(at.node), at.slot ^ to),
        }
        if outcome.post != 0 {
            let (first, count) = tables.posts[outcome.post as usize];
            for &(to, batch) in &tables.batches[first as usize..][..count as usize] {
                let (slot, place) = (self.expander.slots[to as usize], &tables.places[to as usize]);
                match place.arrivals.get(place.heads[slot as usize].arrivals, batch) {
                    Some(after) => key = key.flipped(layout.field(to as usize), slot ^ after),
                    None => self.hole(Miss::Arrival { node: to as u8, slot, batch }),
                }
            }
        }
        key
    }

    #[inline(always)]
    fn note(&mut self, extra: &Extra) {
        if extra.note != 0 {
            self.expander.notes.push((extra.note, self.many));
        }
    }

    /// Records that the bound with this number excluded a step.
    #[inline(always)]
    fn cut(&mut self, bound: u32) {
        self.expander.counted.cut[bound as usize / 64] |= 1 << (bound % 64);
    }

    /// Records an entry without which a step cannot be taken.
    #[cold]
    fn miss(&mut self, miss: Miss) {
        self.expander.misses.push(miss);
        self.short = true;
    }

    /// Records an entry without which a field of the next successor is unknown.
    #[inline(never)]
    fn hole(&mut self, miss: Miss) {
        self.expander.misses.push(miss);
        self.successors.add_hole(miss);
    }
}

/// Returns the local states of the nodes in these slots.
pub(super) fn locals<'a>(tables: &'a Tables, slots: &'a [u32]) -> impl Iterator<Item = u32> + 'a {
    let places = tables.places.iter().zip(slots);
    places.map(|(place, &slot)| place.heads[slot as usize].local)
}
