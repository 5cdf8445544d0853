//! Converts the states in which faults stop to keys of the recovery search.

use std::cell::LazyCell;
use std::collections::BTreeMap;
use std::ops::Range;

use crate::protocol::connections::Outage;
use crate::protocol::{Links, NodeId, TimerOrder};
use crate::recovery::interned::{InFlightFate, InternedParts, Key, RecoveryAction};
use crate::recovery::statuses::RecoveryStatus;
use crate::recovery::tables::PairMap;
use crate::recovery::timing::{NO_TIMERS, TimerChange, TimerSource};
use crate::scenario::NodeBits;
use crate::scenario::OrderUse;
use crate::system::SearchState;
use crate::system::untyped::{AnyWatch, AnyWorld, Value};

/// A state in which faults stop.
#[derive(Clone, Copy)]
pub(crate) enum Origin<'s> {
    /// A global state, with the invariant's monitor if it has one.
    World(&'s AnyWorld, Option<&'s AnyWatch>),
    State(&'s SearchState),
    /// A state of the fast search, and a function that unpacks it. A *slot* identifies the local
    /// state and the mailbox of a node.
    Packed {
        slots: &'s [u32],
        monitors: u32,
        unpack: &'s dyn Fn() -> SearchState,
    },
    /// A state of this search, whose timers may have any part of their delays left.
    Interned(&'s [u32]),
}

/// The ids in this search of what a slot holds, as far as they were needed.
#[derive(Clone, Default)]
struct Slot {
    node: Option<u32>,
    /// A range of `OriginCache::mailboxes`.
    messages: Option<Range<u32>>,
}

/// Marks a delivery that has an effect whatever was sent before.
const ALWAYS: u32 = u32::MAX;

/// What was computed for earlier origins.
#[derive(Default)]
pub(super) struct OriginCache {
    /// Whether the origins are all states of a search.
    pub(super) are_exhaustive: bool,
    /// Whether messages can circulate forever in some origin so far.
    has_circulating: bool,
    /// By set of live nodes: whether the cuts leave a majority of them connected.
    viable: BTreeMap<u16, bool>,
    /// By node and slot.
    slots: Vec<Vec<Slot>>,
    mailboxes: Vec<u32>,
    /// By the id of all monitors: the open obligations.
    obligations: Vec<Option<u32>>,
    /// By local state: the change that adds its timers.
    timers: Vec<Option<u32>>,
    /// By slot and local state: the same, with the order of those timers.
    ordered: PairMap,
    /// By local state and message: 1 if the protocol claims that the message is obsolete.
    obsolete: PairMap,
    /// By local state and message on a set link: `ALWAYS`, or the index in `replies` of the messages
    /// that are its only effect.
    effects: PairMap,
    replies: Vec<Vec<u32>>,
    /// By local state and outage of a peer: the local state that records it.
    pub(super) outages: BTreeMap<(u32, (NodeId, Outage)), u32>,
    /// A buffer for the messages of one origin.
    messages: Vec<u32>,
}

/// Returns an entry of a table that grows on demand.
#[inline]
fn entry<T: Default>(table: &mut Vec<T>, index: usize) -> &mut T {
    if table.len() <= index {
        table.resize_with(index + 1, T::default);
    }
    &mut table[index]
}

impl OriginCache {
    #[inline]
    fn slot(&mut self, node: usize, slot: u32) -> &mut Slot {
        entry(entry(&mut self.slots, node), slot as usize)
    }

    /// Whether a case has nothing to add to the earlier ones.
    pub(super) fn is_redundant(&self, fate: InFlightFate) -> bool {
        fate == InFlightFate::Circulating && !self.has_circulating
    }

    pub(super) fn bytes(&self) -> usize {
        let slots: usize = self.slots.iter().map(|slots| size_of_val(&**slots)).sum();
        slots
            + size_of_val(&*self.mailboxes)
            + self.obsolete.bytes()
            + self.effects.bytes()
            + 2 * size_of_val(&*self.replies)
    }
}

impl InternedParts<'_> {
    /// Returns the state in which recovery starts. Messages in flight that are lost are left out.
    pub(super) fn initial_key(&mut self, origin: Origin<'_>, fate: InFlightFate) -> Key {
        let mut key = Key::new();
        self.begin_key(origin, &mut key);
        self.complete_key(origin, fate, &mut key);
        key
    }

    /// Returns whether runs must be followed from an origin. If so, `key` is the state in which
    /// they start.
    pub(super) fn origin_key(
        &mut self,
        origin: Origin<'_>,
        fate: InFlightFate,
        key: &mut Key,
    ) -> bool {
        if !self.begin_key(origin, key)
            || !self.rules.is_stability() && self.cached_status(key) == RecoveryStatus::Recovered
        {
            return false;
        }
        self.complete_key(origin, fate, key);
        self.flush(key, |_, _| true);
        true
    }

    /// Replaces `key` with what the invariant may read of an origin: its nodes and obligations. Returns
    /// whether the case applies to it, and the cuts leave a majority of its nodes connected.
    fn begin_key(&mut self, origin: Origin<'_>, key: &mut Key) -> bool {
        self.intern_origin(origin, key);
        let up = key[..self.scenario.nodes].iter().map(|id| self.node_of(*id).1.up);
        if self.scenario.is_case_of_staying_down() && !self.scenario.is_case_for(NodeBits::down(up))
        {
            return false;
        }
        let Some(links) = self.connectivity(key) else { return true };
        let is_viable = *self.origins.viable.entry(links.live).or_insert_with(|| links.is_viable());
        if is_viable {
            let open = &mut key[self.scenario.nodes];
            *open = self.responses.unexcused(*open, &links);
        }
        is_viable
    }

    fn intern_origin(&mut self, origin: Origin<'_>, key: &mut Key) {
        key.clear();
        match origin {
            Origin::World(world, monitor) => {
                let nodes = self.scenario.node_ids().zip(&world.nodes);
                key.extend(nodes.map(|(me, node)| self.intern_node(me, node)));
                key.push(monitor.map_or(0, |monitor| self.responses.intern(monitor)));
            }
            Origin::Interned(state) => key.extend(&state[..self.timing_index()]),
            Origin::State(state) => {
                let monitor = self.responses.monitor.map(|index| &state.watches[index]);
                self.intern_origin(Origin::World(&state.world, monitor), key);
            }
            Origin::Packed { slots, monitors, unpack } => {
                let state = LazyCell::new(unpack);
                for (index, &slot) in slots.iter().enumerate() {
                    let known = self.origins.slot(index, slot).node;
                    key.push(known.unwrap_or_else(|| {
                        let node = self.intern_node(NodeId::at(index), &state.world.nodes[index]);
                        *self.origins.slot(index, slot).node.insert(node)
                    }));
                }
                key.push(self.responses.monitor.map_or(0, |index| {
                    *entry(&mut self.origins.obligations, monitors as usize)
                        .get_or_insert_with(|| self.responses.intern(&state.watches[index]))
                }));
            }
        }
    }

    /// Adds the timing and the messages to the result of [`begin_key`](Self::begin_key).
    fn complete_key(&mut self, origin: Origin<'_>, fate: InFlightFate, key: &mut Key) {
        if self.scenario.has_tcp() && !matches!(origin, Origin::Interned(_)) {
            let mut messages = Vec::new();
            self.add_messages(origin, &mut messages);
            self.begin_outages(key, &messages);
            self.record_backlogs(key, &messages);
        }

        let timing = self.initial_timing(key, origin);
        key.push(timing);
        if let Origin::Interned(state) = origin {
            return key.extend(self.in_flight(state));
        }
        let mut messages = std::mem::take(&mut self.origins.messages);
        messages.clear();
        if fate != InFlightFate::Lost {
            self.add_messages(origin, &mut messages);
            if self.scenario.links == Links::Set && !self.may_lose_any(key) {
                let mut sent = messages.clone();
                messages.retain(|&message| {
                    fate == InFlightFate::Delivered && self.has_effect(key, message, &sent)
                });
                self.retain_circulating(key, &mut sent);
                self.origins.has_circulating |= !sent.is_empty();
                sent.retain(|message| !messages.contains(message));
                messages.extend(sent);
            }
        }
        self.add_reports(key, &mut messages);
        self.enqueue(key, &messages);
        self.origins.messages = messages;
    }

    /// Returns the timing of a state in which faults stop. Each timer may have any part of its delay
    /// left, within the order that it has in `origin`.
    #[inline]
    pub(super) fn initial_timing(&mut self, key: &[u32], origin: Origin<'_>) -> u32 {
        let has_order = self.keeps_order && self.scenario.variant.timer_order != OrderUse::Ignored;
        let mut timing = NO_TIMERS;
        for (index, &node) in key[..self.scenario.nodes].iter().enumerate() {
            let change = match origin {
                Origin::World(world, _) | Origin::State(SearchState { world, .. }) if has_order => {
                    self.running_timers(node, world.nodes[index].state.order.as_deref())
                }
                Origin::Packed { slots, unpack, .. } if has_order => {
                    let known = self.origins.ordered.get(slots[index], node);
                    known.unwrap_or_else(|| {
                        let order = unpack().world.nodes[index].state.order.clone();
                        let change = self.running_timers(node, order.as_deref());
                        self.origins.ordered.insert(slots[index], node, change)
                    })
                }
                _ => self.running_timers(node, None),
            };
            timing = self.timings.after(timing, change, &[]);
        }
        timing
    }

    /// Returns the id of the change that adds the timers of a local state, in this order.
    #[inline]
    fn running_timers(&mut self, node: u32, order: Option<&TimerOrder<Value>>) -> u32 {
        let (me, local) = &self.nodes[node as usize];
        let mut intern = |order| {
            let timers = local.timers.iter().map(|(_, delay)| TimerSource::Running(*delay));
            let timers = timers.collect();
            self.timings.intern_change(TimerChange { node: *me, fired: None, timers, order })
        };
        let Some(order) = order else {
            let known = entry(&mut self.origins.timers, node as usize);
            return *known.get_or_insert_with(|| intern(Vec::new()));
        };
        let index = |timer| local.timers.iter().position(|(other, _)| other == timer);
        let pairs = order.pairs().filter_map(|(first, second)| index(first).zip(index(second)));
        intern(pairs.collect())
    }

    fn add_messages(&mut self, origin: Origin<'_>, messages: &mut Vec<u32>) {
        match origin {
            Origin::World(world, _) | Origin::State(SearchState { world, .. }) => {
                (0..world.mail.len()).for_each(|to| self.add_mailbox(world, to, messages));
            }
            Origin::Interned(state) => messages.extend(self.in_flight(state)),
            Origin::Packed { slots, unpack, .. } => {
                let state = LazyCell::new(unpack);
                for (to, &slot) in slots.iter().enumerate() {
                    if let Some(Range { start, end }) = self.origins.slot(to, slot).messages {
                        messages.extend_from_slice(
                            &self.origins.mailboxes[start as usize..end as usize],
                        );
                        continue;
                    }
                    let first = messages.len();
                    self.add_mailbox(&state.world, to, messages);
                    let start = self.origins.mailboxes.len() as u32;
                    self.origins.mailboxes.extend(&messages[first..]);
                    let end = u32::try_from(self.origins.mailboxes.len());
                    self.origins.slot(to, slot).messages = end.ok().map(|end| start..end);
                }
            }
        }
    }

    fn add_mailbox(&mut self, world: &AnyWorld, to: usize, messages: &mut Vec<u32>) {
        let envelopes = world.mail[to].envelopes().iter();
        messages.extend(envelopes.map(|envelope| self.intern_message(NodeId::at(to), envelope)));
    }

    /// Set links keep every message that was ever `sent`. As in TLA+, one counts as in flight if
    /// delivering it would change its node, add a message or make a response.
    fn has_effect(&mut self, key: &[u32], message: u32, sent: &[u32]) -> bool {
        let effect = self.effect(key, message);
        effect == ALWAYS
            || (0..self.origins.replies[effect as usize].len()).any(|index| {
                let reply = self.origins.replies[effect as usize][index];
                let to = key[self.receiver(reply).index()];
                // The claim is checked wherever the reply can be delivered.
                !(sent.contains(&reply)
                    || self.is_obsolete_in(key, reply)
                        && (self.misses_old_messages(to) || self.is_flushed(to, reply)))
            })
    }

    /// Keeps the messages that can circulate forever: each changes no node, and has another of them
    /// as a reply. They count as in flight, because they keep timers from firing.
    fn retain_circulating(&mut self, key: &[u32], messages: &mut Vec<u32>) {
        let mut index = 0;
        let mut has_changed = false;
        while index < messages.len() {
            let effect = self.effect(key, messages[index]);
            let mut replies = self.origins.replies.get(effect as usize).into_iter().flatten();
            if replies.any(|reply| messages.contains(reply)) {
                index += 1;
            } else {
                messages.swap_remove(index);
                has_changed = true;
            }
        }
        if has_changed {
            self.retain_circulating(key, messages);
        }
    }

    /// Returns the entry of `OriginCache::effects` for a delivery in a state.
    #[inline]
    fn effect(&mut self, key: &[u32], message: u32) -> u32 {
        let node = key[self.receiver(message).index()];
        self.origins.effects.get(node, message).unwrap_or_else(|| {
            let effect = self.only_replies(node, message).map_or(ALWAYS, |replies| {
                self.origins.replies.push(replies);
                self.origins.replies.len() as u32 - 1
            });
            self.origins.effects.insert(node, message, effect)
        })
    }

    /// Returns the messages that a delivery sends, unless it has another effect or must wait.
    fn only_replies(&mut self, node: u32, message: u32) -> Option<Vec<u32>> {
        let mut replies = Vec::new();
        if self.misses_old_messages(node) || self.is_flushed(node, message) {
            return Some(replies);
        }
        if !self.node_of(node).1.up {
            return None;
        }
        if self.defers(node, message) {
            self.waiting.insert((node, message));
            return None;
        }
        for outcome in &*self.outcomes(node, RecoveryAction::Deliver(message)) {
            if outcome.node != node || outcome.panicked.is_some() || outcome.response.is_some() {
                return None;
            }
            replies.extend(&outcome.messages);
        }
        Some(replies)
    }

    /// Whether the old messages of a set link to this local state can be left out. That is so if it
    /// stays down, or if the state after its restart is certainly an origin too.
    fn misses_old_messages(&self, node: u32) -> bool {
        let scenario = self.scenario;
        let is_searched = self.origins.are_exhaustive
            && scenario.faults.restarts >= scenario.max_crashes()
            && scenario.allows_implicit_loss()
            && scenario.depth.is_none()
            && !scenario.has_constraint();
        !self.node_of(node).1.up && (!scenario.restarts_down_nodes() || is_searched)
    }

    fn is_obsolete_in(&mut self, key: &[u32], message: u32) -> bool {
        let node = key[self.receiver(message).index()];
        let claim = self.origins.obsolete.get(node, message).unwrap_or_else(|| {
            let claim = u32::from(self.is_obsolete(node, message));
            self.origins.obsolete.insert(node, message, claim)
        });
        claim == 1
    }
}
