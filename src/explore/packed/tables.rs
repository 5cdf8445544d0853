//! The transition tables: the actions of each slot and their outcomes, as ids.
//!
//! A **slot** is a node's local state (protocol state, timers, up or down, clock) with the messages
//! in flight to it. Nodes interact only through messages, so a global state is a tuple of slots,
//! and the actions of a node are a function of its slot. The tables hold these functions for the
//! slots seen so far. They contain no protocol values, and expansion reads nothing else. A missing
//! entry is a [`Miss`], which [`fill`](super::fill) resolves.
//!
//! Here, `usage` is the id of a state's budget usage, and `monitors` the id of its monitors.

use crate::explore::packed::key::{Layout, Word};
use crate::explore::packed::misses::{Miss, Misses};
use crate::explore::packed::reduced::Rules;
use crate::explore::packed::rows::{Cells, DenseRows, RowSpan, Rows};
use crate::explore::packed::symmetry::canonical::CanonicalForms;

/// Marks an id that is not known yet.
pub(super) const UNKNOWN: u32 = u32::MAX;

/// All tables of one search.
#[derive(Debug, Default)]
pub(super) struct Tables {
    /// By node.
    pub(super) nodes: Vec<NodeTable>,
    /// The distinct extras. Number 0 is empty, 1 is [`VOID`], and 2 is [`LOOP`].
    pub(super) extras: Vec<Extra>,
    /// By post (all that one step sends to other nodes): the start and length of its range in
    /// `batches`. Post 0 is empty.
    pub(super) posts: Vec<(u32, u32)>,
    /// The messages that one step sends to one other node: the receiver, and the batch's id there.
    pub(super) batches: Vec<(u32, u32)>,
    /// `(usage, cost) → usage`, or the bound that forbids the cost.
    pub(super) costs: DenseRows,
    /// By budget usage: whether it records a panic.
    pub(super) panicked: Vec<bool>,
    /// Whether any panic or any violation of a history invariant has been seen.
    pub(super) any_violation: bool,
    /// By budget usage and node: the start and length of the range in `next_inputs` of the inputs that may go to
    /// that node next.
    pub(super) input_ranges: Vec<(u32, u32)>,
    /// By budget usage: a bit for each of the first 64 nodes that may receive an input. All bits are set
    /// if a later node may.
    pub(super) input_nodes: Vec<u64>,
    /// The ids of the inputs that are next in their client scripts, unless the client waits.
    pub(super) next_inputs: Vec<u32>,
    /// `(monitors, observed) → monitors`: the monitors after an observation.
    pub(super) observations: Rows,
    /// By watches: whether a monitor has found a violation.
    pub(super) violated: Vec<bool>,
    /// By watches: an id for the states of just those monitors that have a predicate.
    pub(super) predicate_monitors: Vec<u32>,
    /// The number of words in a bit set with a bit for each timing assumption and node.
    pub(super) timer_words: usize,
    /// By guard: the bits that must all be clear for the timer to fire. Guard 0 is empty.
    pub(super) guards: Vec<u64>,
    /// The bound on clock skew in ticks, or `None` if there are no clocks.
    pub(super) max_skew: Option<u64>,
    /// Present if the allowed inputs depend on nodes or messages.
    pub(super) input_guard: Option<InputGuardCache>,
    /// The tables of symmetry reduction, if it is in use.
    pub(super) symmetry: Option<CanonicalForms>,
    pub(super) rules: Rules,
}

/// The cached results of a scenario's input guard: 1 for no, and 2 for yes. The key is
/// `(tuple of local states or slots, node and input)`, or
/// `(local state of the node that the input is about, input)`.
#[derive(Debug, Default)]
pub(super) struct InputGuardCache {
    pub(super) tuples: Pairs,
    /// Whether the function reads messages in flight, so that the tuples are of slots.
    pub(super) reads_messages: bool,
    pub(super) results: Rows,
    /// The total number of inputs in all client scripts.
    pub(super) inputs: u32,
    /// By input: the one node that it depends on. Empty if inputs depend on all nodes.
    pub(super) subjects: Vec<u32>,
}

/// The tables of one node's slots.
#[derive(Debug, Default, Hash)]
// Different threads fill the tables of different nodes, which must not share a cache line.
#[repr(align(128))]
pub(super) struct NodeTable {
    /// By slot.
    pub(super) heads: Vec<SlotHead>,
    /// The actions, contiguous for each slot.
    pub(super) actions: Vec<Action>,
    /// The outcomes of actions that have several, contiguous for each action. There is one for each
    /// combination of the handler's choices.
    pub(super) outcomes: Vec<ActionOutcome>,
    /// The special actions, contiguous for each slot. They must be examined even if the node is
    /// asleep.
    pub(super) specials: Vec<u32>,
    /// `batch → slot` after a batch of messages arrives, with a row for each slot.
    pub(super) arrivals: Cells,
    /// `input → action number + 1`, or 0 if the input is not accepted, with a row for each slot.
    pub(super) inputs: Cells,
    /// By slot, `timer_words` each: the timers that its messages hold back.
    pub(super) blocked_timers: Vec<u64>,
    /// By slot: the node's clock, `u64::MAX` if it has none. Empty where there are no clocks.
    pub(super) clocks: Vec<u64>,
    /// The number of slots that the initial states have. They come first.
    pub(super) initial_slots: u32,
    /// By slot, in a reduced search: the id of its list of replies, or [`UNKNOWN`].
    pub(super) replies: Vec<u32>,
    /// By list of replies: the post of all their messages, also of those to the node itself.
    pub(super) reply_posts: Vec<u32>,
}

impl NodeTable {
    /// Returns the post of a slot's replies, if it is known.
    #[inline]
    pub(super) fn replies_of(&self, slot: u32) -> Option<u32> {
        self.reply_posts.get(*self.replies.get(slot as usize)? as usize).copied()
    }

    /// Returns the outcomes of an action, or none if they are not known yet.
    #[inline]
    pub(super) fn outcomes_of<'a>(&'a self, action: &'a Action) -> &'a [ActionOutcome] {
        action.outcomes(&self.outcomes)
    }
}

/// The data of a slot that expansion reads first.
#[derive(Clone, Copy, Debug, Default, Hash)]
pub(super) struct SlotHead {
    /// Its first action; [`UNKNOWN`] until it is first expanded.
    pub(super) actions: u32,
    /// The number of actions before its inputs, and after them.
    pub(super) count: (u32, u32),
    /// The number of transitions of its plain actions.
    pub(super) plain: u32,
    /// Its first special action.
    pub(super) specials: u32,
    /// The number of special actions before its inputs, and after them.
    pub(super) special_count: (u32, u32),
    /// Its row in [`NodeTable::arrivals`].
    pub(super) arrivals: RowSpan,
    /// Its row in [`NodeTable::inputs`].
    pub(super) inputs: RowSpan,
    /// Whether any of its actions is [`VOID`].
    pub(super) has_void: bool,
    /// Its local state.
    pub(super) local: u32,
    /// Whether the node is up.
    pub(super) up: bool,
    /// Whether a message can be delivered, or the node has work left.
    pub(super) has_work: bool,
    /// Whether the node has messages in flight, all of which it defers or gets after its restart.
    pub(super) defers: bool,
    /// Whether it is outside the scenario's constraint on nodes.
    pub(super) outside: bool,
}

impl SlotHead {
    /// Creates a slot whose actions are not known yet.
    pub(super) fn new(local: u32, up: bool, outside: bool) -> SlotHead {
        SlotHead { actions: UNKNOWN, local, up, outside, ..SlotHead::default() }
    }
}

/// Something that can happen at a slot.
#[derive(Clone, Copy, Debug, Hash)]
pub(super) struct Action {
    /// Identifies the action across the slots of one node; see
    /// [`ActionKind`](super::templates::ActionKind).
    pub(super) code: u32,
    /// The number of outcomes; 0 until the handler is called.
    pub(super) count: u32,
    /// Its only outcome. If there are several, `to` is the index of the first in
    /// [`NodeTable::outcomes`].
    pub(super) outcome: ActionOutcome,
}

impl Action {
    /// Returns its outcomes. If it has several, they are in `all`.
    #[inline]
    pub(super) fn outcomes<'a>(&'a self, all: &'a [ActionOutcome]) -> &'a [ActionOutcome] {
        match self.count {
            0 => &[],
            1 => std::slice::from_ref(&self.outcome),
            count => &all[self.outcome.to as usize..][..count as usize],
        }
    }

    /// Creates an action whose handler was not called yet. `conditions` is the id of the extra with
    /// its cost and its guard.
    pub(super) fn without_outcomes(code: u32, conditions: u32) -> Action {
        Action {
            code,
            count: 0,
            outcome: ActionOutcome { to: UNKNOWN, post: 0, extra: conditions },
        }
    }
}

/// One outcome of an action.
#[derive(Clone, Copy, Debug, Hash)]
pub(super) struct ActionOutcome {
    /// The node's slot after it; [`UNKNOWN`] until it is first taken.
    pub(super) to: u32,
    /// The id of what it sends to other nodes, or 0.
    pub(super) post: u32,
    /// The id of its extra, or 0.
    pub(super) extra: u32,
}

impl ActionOutcome {
    /// Returns whether it involves only slots: no cost, guard, observation, note or flag.
    #[inline]
    pub(super) fn is_plain(self) -> bool {
        matches!(self.extra, 0 | LOOP)
    }
}

/// The conditions and effects of an action or an outcome that involve more than slots.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Default, Debug)]
pub(super) struct Extra {
    /// The id of its cost, or 0.
    pub(super) cost: u32,
    /// The id of a further cost of an outcome, which changes the clients that wait, or 0.
    pub(super) requests: u32,
    /// What may block it: 0 for nothing, [`TICK_GUARD`] for other clocks, or else the id of a guard.
    pub(super) guard: u32,
    /// The id of what monitors observe, or 0.
    pub(super) observed: u32,
    /// The id of its note (the goals reached and the marks hit), or 0.
    pub(super) note: u32,
    /// A panic (see [`Extra::panic`]) and the flags [`IMPURE`], [`OUTSIDE`] and [`UNCHECKED`], or 0.
    pub(super) flags: u32,
    /// What it commutes with.
    pub(super) class: Class,
    /// Further sleep bits that it clears, for steps that it may enable or that may disable it.
    pub(super) wakes: u64,
    /// Whether its cost depends on the order of steps.
    pub(super) order_dependent: bool,
    /// Whether it changes nothing. This only distinguishes [`LOOP`] from the empty extra.
    pub(super) is_noop: bool,
}

/// The extra of an action that only leaves the state constraint, and needs no check.
pub(super) const VOID: u32 = 1;

/// The extra of an action that has no effect.
pub(super) const LOOP: u32 = 2;

/// Determines which steps of other nodes a step commutes with. See [`sleep`](super::sleep).
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Default, Debug)]
pub(super) enum Class {
    /// Commutes with all but `Exclusive`. It changes only slots and budget counters.
    #[default]
    Free,
    /// Commutes with all but `Observed` and `Exclusive`. Monitors observe it, but do not change. A step
    /// that is `Observed` in one state may be `ReadsMonitors` in another.
    ReadsMonitors,
    /// Commutes with `Free` and `Tick`. Monitors observe it, or its cost depends on the order of
    /// steps.
    Observed,
    /// Commutes with all but `Tick` and `Exclusive`. It advances a clock that others may wait for.
    Tick,
    /// Commutes with nothing, or is not classified yet.
    Exclusive,
}

impl Class {
    /// Returns a class that commutes only with steps that both classes commute with.
    pub(super) fn and(self, other: Class) -> Class {
        match (self, other) {
            (Class::Free, class) | (class, Class::Free) => class,
            (one, other) if one == other => one,
            _ => Class::Exclusive,
        }
    }
}

/// The guard of a tick, which waits for clocks that lag too far.
pub(super) const TICK_GUARD: u32 = u32::MAX;

/// In [`Extra::flags`]: the handler is nondeterministic.
pub(super) const IMPURE: u32 = 1 << 31;

/// In [`Extra::flags`]: the step leaves the constraint on nodes.
pub(super) const OUTSIDE: u32 = 1 << 30;

/// In [`Extra::flags`], with [`OUTSIDE`]: the target state needs no check.
pub(super) const UNCHECKED: u32 = 1 << 29;

impl Extra {
    /// Adds the cost [`requests`](Self::requests). The order of such steps decides who waits.
    pub(super) fn with_requests(self, requests: u32) -> Extra {
        if requests == 0 {
            return self;
        }
        Extra { requests, class: self.class.and(Class::Observed), order_dependent: true, ..self }
    }

    /// Returns the cost that records the handler's panic, if it panicked.
    #[inline]
    pub(super) fn panic(&self) -> Option<u32> {
        match self.flags & !(IMPURE | OUTSIDE | UNCHECKED) {
            0 => None,
            cost => Some(cost),
        }
    }
}

/// Added to a bound's number, in place of a budget usage, if that bound forbids a cost.
pub(super) const FORBIDDEN: u32 = u32::MAX - 0xFF;

impl Tables {
    /// Returns the receivers of a post, each with its batch.
    #[inline(always)]
    pub(super) fn batches_of(&self, post: u32) -> &[(u32, u32)] {
        let (first, count) = self.posts[post as usize];
        &self.batches[first as usize..][..count as usize]
    }

    /// Returns the field of a key that depends on an entry that was missing, and the bits that
    /// change in it.
    #[inline]
    pub(super) fn change(&self, miss: Miss) -> (usize, u32) {
        let (field, before, after) = match miss {
            Miss::Target { node, slot, action, nth } => {
                let table = &self.nodes[usize::from(node)];
                let after = table.outcomes_of(&table.actions[action as usize])[nth as usize].to;
                (usize::from(node), slot, (after != UNKNOWN).then_some(after))
            }
            Miss::Arrival { node, slot, batch } => {
                let table = &self.nodes[usize::from(node)];
                let after = table.arrivals.get(table.heads[slot as usize].arrivals, batch);
                (usize::from(node), slot, after)
            }
            Miss::Observed { monitors, observed } => {
                (self.nodes.len() + 1, monitors, self.observations.get(monitors, observed))
            }
            _ => unreachable!("no field of a key depends on {miss:?}"),
        };
        (field, before ^ after.expect("the entry was filled in"))
    }

    /// Returns the number of states that a stored state represents, or records what is missing. It
    /// is 1 without symmetry reduction.
    #[inline]
    pub(super) fn orbit_size<W: Word>(
        &self,
        layout: &Layout,
        key: W,
        misses: &mut Misses,
    ) -> Option<u64> {
        match &self.symmetry {
            None => Some(1),
            Some(symmetry) => symmetry.orbit_size(layout, key, misses),
        }
    }

    /// Returns the size in bytes.
    pub(super) fn bytes(&self) -> usize {
        let nodes = self.nodes.iter().map(|table| {
            table.heads.capacity() * size_of::<SlotHead>()
                + table.actions.capacity() * size_of::<Action>()
                + table.outcomes.capacity() * size_of::<ActionOutcome>()
                + (table.specials.capacity() + table.replies.capacity()) * 4
                + table.arrivals.bytes()
                + table.inputs.bytes()
                + (table.blocked_timers.capacity() + table.clocks.capacity()) * 8
        });
        let symmetry = self.symmetry.as_ref().map_or(0, CanonicalForms::bytes);
        nodes.sum::<usize>() + self.costs.bytes() + self.observations.bytes() + symmetry
    }
}

/// Interns tuples of ids of one length, as left-nested pairs.
#[derive(Debug, Default)]
pub(super) struct Pairs {
    known: indexmap::IndexSet<u64, rustc_hash::FxBuildHasher>,
}

impl Pairs {
    /// Returns the id of a tuple, if it is interned.
    pub(super) fn find(&self, mut tuple: impl Iterator<Item = u32>) -> Option<u32> {
        tuple.try_fold(UNKNOWN, |left, right| {
            self.known.get_index_of(&pack_pair(left, right)).map(|id| id as u32)
        })
    }

    /// Interns a tuple, and returns its id and whether it is new.
    pub(super) fn intern(&mut self, tuple: impl Iterator<Item = u32>) -> (u32, bool) {
        tuple.fold((UNKNOWN, false), |(left, _), right| {
            let (id, new) = self.known.insert_full(pack_pair(left, right));
            (u32::try_from(id).expect("fewer than 2^32 tuples"), new)
        })
    }

    /// Returns whether there are no tuples.
    pub(super) fn is_empty(&self) -> bool {
        self.known.is_empty()
    }

    /// Returns the approximate size in bytes.
    pub(super) fn bytes(&self) -> usize {
        self.known.capacity() * 22
    }
}

fn pack_pair(left: u32, right: u32) -> u64 {
    u64::from(left) << 32 | u64::from(right)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn tuples_of_any_length_are_interned_once() {
        for tuples in [
            vec![vec![0], vec![1], vec![7]],
            vec![vec![0, 0], vec![0, 1], vec![1, 0]],
            vec![vec![0, 0, 0], vec![0, 0, 1], vec![1, 0, 0], vec![0, 1, 0]],
        ] {
            let mut pairs = Pairs::default();
            let ids: Vec<u32> = tuples
                .iter()
                .map(|tuple| {
                    assert_eq!(pairs.find(tuple.iter().copied()), None, "{tuple:?}");
                    let (id, new) = pairs.intern(tuple.iter().copied());
                    assert!(new, "{tuple:?}");
                    id
                })
                .collect();
            for (tuple, id) in tuples.iter().zip(ids) {
                assert_eq!(pairs.intern(tuple.iter().copied()), (id, false), "{tuple:?}");
                assert_eq!(pairs.find(tuple.iter().copied()), Some(id), "{tuple:?}");
            }
        }
    }
}
