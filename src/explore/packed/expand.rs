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
use crate::explore::packed::sleep::SleepSet;
use crate::explore::packed::tables::{
    Action, ActionOutcome, Class, Extra, FORBIDDEN, IMPURE, InputGuardCache, LOOP, NodeTable,
    OUTSIDE, SlotHead, TICK_GUARD, Tables, UNCHECKED, UNKNOWN, VOID,
};
use crate::explore::packed::values::bound_id;
use crate::scenario::Bound;

/// The bounds that excluded a step, as a bit set.
pub(super) type BoundSet = [u64; 4];

/// The bit of the state constraint in a [`BoundSet`].
const CONSTRAINT: u32 = bound_id(Bound::Constraint);

/// The number of notes that are collected before they are counted.
const NOTE_BUFFER_LEN: usize = 1 << 12;

/// The scratch space and the counters of one thread that expands states.
///
/// What it writes for every state is not in small allocations of its own. Those would share cache
/// lines with tables that other threads read.
#[derive(Debug)]
pub(super) struct Expander {
    /// By node: its slot in the current state.
    slots: [u32; 1 << u8::BITS],
    /// The first word of the timers that the messages in flight hold back.
    blocked_timers: u64,
    /// The slowest and the second slowest clock.
    slowest: (u64, u64),
    /// The notes that are not counted yet, each with the number of steps that it represents.
    notes: Vec<(u32, u32)>,
    /// The table entries that were missing.
    pub(super) misses: Misses,
    counts: ExpansionCounts,
    /// Whether a successor outside the constraint on nodes was emitted since this flag was last
    /// reset.
    pub(super) emitted_outside: bool,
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
    pub(super) cut: BoundSet,
}

impl ExpansionCounts {
    /// Adds the counters of `other`.
    pub(super) fn add(&mut self, other: &ExpansionCounts) {
        self.transitions += other.transitions;
        self.quiet += other.quiet;
        if self.notes.len() < other.notes.len() {
            self.notes.resize(other.notes.len(), 0);
        }
        self.notes.iter_mut().zip(&other.notes).for_each(|(sum, additional)| *sum += additional);
        self.cut.iter_mut().zip(&other.cut).for_each(|(sum, additional)| *sum |= additional);
    }

    /// Resets all counters.
    pub(super) fn clear(&mut self) {
        self.transitions = 0;
        self.quiet = 0;
        self.notes.fill(0);
        self.cut = BoundSet::default();
    }
}

/// The result of expanding a state.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum ExpansionResult {
    /// Every successor was emitted. With `probe_only`, `enabled` is whether any step was enabled.
    /// `impure` is whether a handler was nondeterministic.
    Complete { enabled: bool, impure: bool },
    /// Some steps were left out, because the tables lack entries. Nothing was counted.
    Incomplete,
}

/// The expansion of one state.
struct Expansion<'a, W> {
    expander: &'a mut Expander,
    successors: &'a mut Candidates<W>,
    tables: &'a Tables,
    layout: &'a Layout,
    key: W,
    sleep: SleepSet<W>,
    usage: u32,
    monitors: u32,
    /// Whether to find out only if any step is enabled.
    probe_only: bool,
    /// The nodes that may receive an input; see [`Tables::input_nodes`].
    input_nodes: u64,
    /// The number of states that this one represents.
    weight: u32,
    /// The id of the tuple that the scenario's `is_enabled` function reads, once it is looked up.
    tuple: Option<u32>,
    transitions: u64,
    enabled: bool,
    impure: bool,
    incomplete: bool,
}

/// A node of the state being expanded.
#[derive(Clone, Copy)]
struct Actor<'a> {
    node: usize,
    slot: u32,
    table: &'a NodeTable,
}

impl Default for Expander {
    fn default() -> Expander {
        Expander {
            slots: [0; _],
            blocked_timers: 0,
            slowest: (0, 0),
            notes: Vec::new(),
            misses: Misses::default(),
            counts: ExpansionCounts::default(),
            emitted_outside: false,
        }
    }
}

impl Expander {
    /// Returns the counters of the states that were expanded since the last call.
    pub(super) fn take_counts(&mut self) -> ExpansionCounts {
        self.count_notes();
        std::mem::take(&mut self.counts)
    }

    fn count_notes(&mut self) {
        let counts = &mut self.counts.notes;
        for &(note, weight) in &self.notes {
            if counts.len() <= note as usize {
                counts.resize(note as usize + 1, 0);
            }
            counts[note as usize] += u64::from(weight);
        }
        self.notes.clear();
    }

    /// Takes every enabled step that the budgets allow and that is not asleep, sorted by content.
    /// With `probe_only`, takes none and only reports whether there is one.
    pub(super) fn expand<W: Word>(
        &mut self,
        tables: &Tables,
        layout: &Layout,
        (key, sleep): (W, SleepSet<W>),
        probe_only: bool,
        successors: &mut Candidates<W>,
    ) -> ExpansionResult {
        let nodes = tables.nodes.len();
        let usage = key.field(layout.field(nodes));
        if tables.panicked[usage as usize] {
            return ExpansionResult::Complete { enabled: false, impure: false };
        }
        let mut deliverable = false;
        let mut incomplete = false;
        let fields = &layout.fields()[..nodes];
        let slots = &mut self.slots[..nodes];
        for node in 0..nodes {
            let slot = key.field(fields[node]);
            let head = &tables.nodes[node].heads[slot as usize];
            slots[node] = slot;
            deliverable |= head.has_work;
            if head.actions == UNKNOWN {
                let usage = if probe_only { UNKNOWN } else { usage };
                self.misses.push(Miss::Actions { node: node as u8, slot, usage });
                incomplete = true;
            }
        }
        let Some(weight) = tables.orbit_size(layout, key, &mut self.misses).filter(|_| !incomplete)
        else {
            return ExpansionResult::Incomplete;
        };
        if self.notes.len() >= NOTE_BUFFER_LEN {
            self.count_notes();
        }
        let notes = self.notes.len();
        if tables.max_skew.is_some() || tables.timer_words > 0 {
            self.scan_mailboxes(tables);
        }
        let mut expansion = Expansion {
            expander: self,
            successors,
            tables,
            layout,
            key,
            sleep: if probe_only { SleepSet::none() } else { sleep },
            usage,
            monitors: key.field(layout.field(nodes + 1)),
            probe_only,
            input_nodes: tables.input_nodes[usage as usize],
            weight: weight as u32,
            tuple: None,
            transitions: 0,
            enabled: false,
            impure: false,
            incomplete: false,
        };
        for node in 0..nodes {
            let slot = expansion.expander.slots[node];
            let table = &tables.nodes[node];
            expansion.expand_node(Actor { node, slot, table });
        }
        let Expansion { transitions, enabled, impure, incomplete: false, .. } = expansion else {
            self.notes.truncate(notes);
            return ExpansionResult::Incomplete;
        };
        let counts = &mut self.counts;
        counts.transitions += weight * transitions;
        counts.quiet += weight * u64::from(!deliverable);
        ExpansionResult::Complete { enabled, impure }
    }

    /// Computes which timers the messages in flight hold back, and the two slowest clocks.
    fn scan_mailboxes(&mut self, tables: &Tables) {
        if tables.max_skew.is_some() {
            self.slowest = (u64::MAX, u64::MAX);
            for (table, &slot) in tables.nodes.iter().zip(&self.slots) {
                let clock = table.clocks[slot as usize];
                let (slowest, second) = self.slowest;
                self.slowest = (slowest.min(clock), second.min(clock.max(slowest)));
            }
        }
        if tables.timer_words > 0 {
            self.blocked_timers = self.blocked_word(tables, 0);
        }
    }

    /// Returns one word of the timers that the messages in flight hold back.
    #[inline]
    fn blocked_word(&self, tables: &Tables, word: usize) -> u64 {
        let mut blocked_timers = 0;
        for node in 0..tables.nodes.len() {
            blocked_timers |= tables.nodes[node].blocked_timers
                [self.slots[node] as usize * tables.timer_words + word];
        }
        blocked_timers
    }

    /// Returns whether a message in flight holds back a timer, or another clock holds back a tick.
    #[inline]
    fn is_blocked(&self, tables: &Tables, node: usize, guard: u32) -> bool {
        if guard == TICK_GUARD {
            let clock = tables.nodes[node].clocks[self.slots[node] as usize];
            let (slowest, second) = self.slowest;
            let others = if clock == slowest { second } else { slowest };
            let max_skew = tables.max_skew.expect("nodes with clocks");
            return clock >= others.saturating_add(max_skew);
        }
        let guard = &tables.guards[guard as usize * tables.timer_words..];
        guard[0] & self.blocked_timers != 0
            || (1..tables.timer_words)
                .any(|word| guard[word] & self.blocked_word(tables, word) != 0)
    }
}

impl<'a, W: Word> Expansion<'a, W> {
    /// Takes the steps of a node that are awake, and counts the others.
    #[inline(always)]
    fn expand_node(&mut self, actor: Actor<'a>) {
        let head = &actor.table.heads[actor.slot as usize];
        let mut base = None;
        if self.sleep.is_asleep(actor.node) {
            let slot = self.sleep.base(self.layout, actor.node);
            if slot == actor.slot {
                return self.skip_sleeping(actor, head);
            }
            // The actions of the base are unknown if only a symmetric image of it was expanded.
            base = Some(&actor.table.heads[slot as usize]).filter(|base| base.actions != UNKNOWN);
        }
        // Both slots list their actions in the same order, and every action of the base is still
        // enabled.
        let actions = |head: &SlotHead| {
            &actor.table.actions[head.actions as usize..][..(head.count.0 + head.count.1) as usize]
        };
        let mut asleep = base.map_or(&[][..], actions);
        let mut id = head.actions;
        let middle = head.actions + head.count.0;
        let takes_input = self.may_take_input(actor, head);
        for action in actions(head) {
            if takes_input && id == middle {
                self.take_inputs(actor, head, base.is_none());
            }
            let is_asleep = asleep.first().is_some_and(|old| old.code == action.code);
            asleep = &asleep[usize::from(is_asleep)..];
            self.take(actor, id, action, !is_asleep);
            id += 1;
        }
        if takes_input && id == middle {
            self.take_inputs(actor, head, base.is_none());
        }
        assert!(asleep.is_empty(), "the actions of a base stay enabled");
    }

    /// Handles a node that sleeps in its base: counts the plain actions, and examines the others.
    #[inline(always)]
    fn skip_sleeping(&mut self, actor: Actor<'a>, head: &SlotHead) {
        self.transitions += u64::from(head.plain);
        if head.has_void {
            self.cut(CONSTRAINT);
        }
        let first = head.specials;
        let (early, late) = head.special_count;
        for special in first..first + early {
            self.take_special(actor, actor.table.specials[special as usize], false);
        }
        if self.may_take_input(actor, head) {
            self.take_inputs(actor, head, false);
        }
        for special in first + early..first + early + late {
            self.take_special(actor, actor.table.specials[special as usize], false);
        }
    }

    /// Returns whether a client may send its next input to a node.
    #[inline(always)]
    fn may_take_input(&self, actor: Actor<'a>, head: &SlotHead) -> bool {
        self.input_nodes >> (actor.node % 64) & 1 == 1 && head.up
    }

    /// Tries the next input of each client at a node.
    fn take_inputs(&mut self, actor: Actor<'a>, head: &SlotHead, awake: bool) {
        let node = actor.node as u8;
        let slot = actor.slot;
        let tables = self.tables;
        let (first, count) =
            tables.input_ranges[self.usage as usize * tables.nodes.len() + actor.node];
        for &input in &tables.next_inputs[first as usize..][..count as usize] {
            match actor.table.inputs.get(head.inputs, input) {
                None => self.miss(Miss::Input { node, slot, input }),
                Some(0) => {}
                Some(action) => match self.is_enabled(actor.node, input) {
                    None => {
                        let slots = &self.expander.slots[..tables.nodes.len()];
                        self.expander.misses.push_input_guard(node, input, slots);
                        self.incomplete = true;
                    }
                    Some(true) => self.take_special(actor, action - 1, awake),
                    Some(false) => {}
                },
            }
        }
    }

    /// Returns whether an input is allowed at a node now, or `None` if the tables do not know.
    #[inline]
    fn is_enabled(&mut self, node: usize, input: u32) -> Option<bool> {
        let Some(offers) = &self.tables.input_guard else {
            return Some(true);
        };
        let entry = match offers.subjects.get(input as usize) {
            Some(&subject) => {
                // No input is allowed about a node that does not exist.
                let Some(table) = self.tables.nodes.get(subject as usize) else {
                    return Some(false);
                };
                let local = table.heads[self.expander.slots[subject as usize] as usize].local;
                offers.results.get(local, input)?
            }
            None => offers.results.get(self.tuple(offers)?, node as u32 * offers.inputs + input)?,
        };
        Some(entry == 2)
    }

    /// Returns the id of the tuple that the scenario's `is_enabled` function reads.
    fn tuple(&mut self, offers: &InputGuardCache) -> Option<u32> {
        if self.tuple.is_none() {
            let slots = &self.expander.slots[..self.tables.nodes.len()];
            self.tuple = if offers.reads_messages {
                offers.tuples.find(slots.iter().copied())
            } else {
                offers.tuples.find(locals(self.tables, slots))
            };
        }
        self.tuple
    }

    /// Takes one action, if its guard and the budgets allow it. If it is asleep and `awake` is
    /// false, it is only counted.
    #[inline(always)]
    fn take(&mut self, actor: Actor<'a>, id: u32, action: &Action, awake: bool) {
        let extra = action.outcome.extra;
        if extra > LOOP || action.count != 1 {
            return self.take_special(actor, id, awake);
        }
        if self.probe_only {
            self.enabled = true;
            return;
        }
        if extra == VOID {
            return self.cut(CONSTRAINT);
        }
        self.transitions += 1;
        if awake && extra != LOOP {
            let key = self.apply_outcome(actor, id, 0, &action.outcome);
            let sleep = self.sleep.after_step(self.layout, self.key, actor.node, Class::Free, 0);
            self.successors.add(key, [actor.node as u32, id, 0], sleep);
        }
    }

    /// Like [`take`](Self::take), for an action that has an extra or several outcomes.
    #[inline(never)]
    fn take_special(&mut self, actor: Actor<'a>, id: u32, awake: bool) {
        let tables = self.tables;
        let action = &actor.table.actions[id as usize];
        let extra = &tables.extras[action.outcome.extra as usize];
        if extra.guard != 0 && self.expander.is_blocked(tables, actor.node, extra.guard) {
            return;
        }
        let mut usage = self.usage;
        if extra.cost != 0 {
            match tables.costs.get(usage, extra.cost) {
                None => return self.miss(Miss::Cost { usage, cost: extra.cost }),
                Some(after) if after >= FORBIDDEN => return self.cut(after - FORBIDDEN),
                Some(after) => usage = after,
            }
        }
        if self.probe_only {
            self.enabled = true;
            return;
        }
        if action.count == 0 {
            return self.miss(Miss::Outcomes {
                node: actor.node as u8,
                slot: actor.slot,
                action: id,
            });
        }
        let outcomes = actor.table.outcomes_of(action);
        if !awake && self.is_asleep(actor.node, extra, outcomes) {
            for outcome in outcomes {
                self.note(&tables.extras[outcome.extra as usize]);
            }
            self.transitions += outcomes.len() as u64;
            return;
        }
        for (nth, outcome) in outcomes.iter().enumerate() {
            self.take_outcome(actor, id, nth as u32, outcome, usage);
        }
    }

    /// Returns whether an action of a sleeping node is asleep.
    #[inline(always)]
    fn is_asleep(&self, node: usize, extra: &Extra, outcomes: &[ActionOutcome]) -> bool {
        if self.sleep.has(node, extra.class) {
            return true;
        }
        // A step that leaves the monitors unchanged stays asleep until another step changes them.
        if extra.class != Class::Observed
            || extra.order_dependent
            || !self.sleep.has(node, Class::ReadsMonitors)
        {
            return false;
        }
        for outcome in outcomes {
            let tables = self.tables;
            let monitors = self.monitors;
            let observed = tables.extras[outcome.extra as usize].observed;
            if observed != 0 && tables.observations.get(monitors, observed) != Some(monitors) {
                return false;
            }
        }
        true
    }

    /// Takes the outcome `nth` of an action. `usage` is the budget usage after its cost.
    #[inline(always)]
    fn take_outcome(
        &mut self,
        actor: Actor<'a>,
        id: u32,
        nth: u32,
        outcome: &ActionOutcome,
        mut usage: u32,
    ) {
        let tables = self.tables;
        let layout = self.layout;
        let nodes = self.tables.nodes.len();
        let extra = &tables.extras[outcome.extra as usize];
        self.note(extra);
        if extra.requests != 0 {
            let Some(after) = tables.costs.get(usage, extra.requests) else {
                return self.miss(Miss::Cost { usage, cost: extra.requests });
            };
            usage = after;
        }
        if extra.flags != 0 {
            self.impure |= extra.flags & IMPURE != 0;
            if let Some(cost) = extra.panic() {
                let Some(after) = tables.costs.get(self.usage, cost) else {
                    return self.miss(Miss::Cost { usage: self.usage, cost });
                };
                usage = after;
            }
            if extra.flags & OUTSIDE != 0 {
                self.cut(CONSTRAINT);
                if extra.flags & UNCHECKED != 0 {
                    return;
                }
                self.expander.emitted_outside = true;
            }
        }
        self.transitions += u64::from(extra.flags & OUTSIDE == 0);
        let key = self.apply_outcome(actor, id, nth, outcome);
        let mut key = key.xor_field(layout.field(nodes), self.usage ^ usage);
        let mut changes_monitors = false;
        if extra.observed != 0 {
            let monitors = self.monitors;
            let observed = extra.observed;
            let after = tables.observations.get(monitors, observed);
            changes_monitors = after != Some(monitors);
            match after {
                Some(after) => key = key.xor_field(layout.field(nodes + 1), monitors ^ after),
                None => self.hole(Miss::Observed { monitors, observed }),
            }
        }
        let class = match extra.class {
            Class::Observed if !changes_monitors && !extra.order_dependent => Class::ReadsMonitors,
            class => class,
        };
        let sleep = self.sleep.after_step(layout, self.key, actor.node, class, extra.wakes);
        self.successors.add(key, [actor.node as u32, id, nth], sleep);
    }

    /// Returns the key with the slots that the outcome `nth` of an action changes.
    #[inline(always)]
    fn apply_outcome(
        &mut self,
        actor: Actor<'a>,
        action: u32,
        nth: u32,
        outcome: &ActionOutcome,
    ) -> W {
        let tables = self.tables;
        let layout = self.layout;
        let mut key = self.key;
        match outcome.to {
            UNKNOWN => {
                self.hole(Miss::Target { node: actor.node as u8, slot: actor.slot, action, nth })
            }
            to => key = key.xor_field(layout.field(actor.node), actor.slot ^ to),
        }
        if outcome.post != 0 {
            for &(to, batch) in tables.batches_of(outcome.post) {
                let slot = self.expander.slots[to as usize];
                let table = &tables.nodes[to as usize];
                match table.arrivals.get(table.heads[slot as usize].arrivals, batch) {
                    Some(after) => key = key.xor_field(layout.field(to as usize), slot ^ after),
                    None => self.hole(Miss::Arrival { node: to as u8, slot, batch }),
                }
            }
        }
        key
    }

    #[inline(always)]
    fn note(&mut self, extra: &Extra) {
        if extra.note != 0 {
            self.expander.notes.push((extra.note, self.weight));
        }
    }

    /// Records that the bound with this number excluded a step.
    #[inline(always)]
    fn cut(&mut self, bound: u32) {
        self.expander.counts.cut[bound as usize / 64] |= 1 << (bound % 64);
    }

    /// Records an entry without which a step cannot be taken.
    #[cold]
    fn miss(&mut self, miss: Miss) {
        self.expander.misses.push(miss);
        self.incomplete = true;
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
    let nodes = tables.nodes.iter().zip(slots);
    nodes.map(|(table, &slot)| table.heads[slot as usize].local)
}
