//! The interned local states, mailboxes and slots of one node.

use std::sync::{Arc, OnceLock};

use crate::explore::packed::interned::Interned;
use crate::explore::packed::reduced::eager::Reply;
use crate::explore::packed::reduced::lazy::LazySlots;
use crate::explore::packed::rows::{Cells, RowSpan, Rows};
use crate::explore::packed::tables::{NodeTable, SlotHead};
use crate::explore::packed::templates::id;
use crate::protocol::{Envelope, InFlightRef, Links, Mailbox, NodeId, Protocol, Shared};
use crate::scenario::connections::Buffers;
use crate::system::MessageAction;
use crate::system::untyped::{AnyNode, AnyScenario, Value};
use crate::util::lists::SharedSort;

/// The ids of a local state and a mailbox.
type Pair = (u32, u32);

/// The interned values of one node.
// Different threads fill the tables of different nodes, which must not share a cache line.
#[derive(Default)]
#[repr(align(128))]
pub(super) struct NodeValues {
    me: NodeId,
    /// Local states: protocol state, timers, up or down, and clock.
    pub(super) locals: Interned<Shared<AnyNode>>,
    /// The messages that were ever in a mailbox.
    pub(super) envelopes: Interned<Envelope<Value>>,
    /// Mailboxes of message ids. The link semantics apply to ids as they do to messages.
    pub(super) mailboxes: Interned<Mailbox<u32>>,
    /// By mailbox: cached data about it.
    mailbox_info: Vec<MailboxInfo>,
    /// Slots: the pairs without obsolete messages.
    pub(super) slots: Vec<Pair>,
    /// `(mailbox, local state) → slot`, which lacks any obsolete messages of the mailbox.
    slot_ids: Cells,
    /// The messages that were discarded as obsolete in some local state.
    pub(super) discarded: Interned<u32>,
    /// The messages that one step sent to this node, as a mailbox.
    pub(super) batches: Interned<Mailbox<u32>>,
    /// `(mailbox, message) → mailbox` with one more copy.
    copies: Rows,
    /// `(mailbox, message) → mailbox` with one copy fewer.
    takes: Cells,
    /// `(mailbox, batch) → mailbox` with the batch added.
    puts: Cells,
    /// Whether obsolete messages are discarded.
    discards: bool,
    /// The lists of replies of its slots, in a reduced search.
    pub(super) replies: Interned<Vec<Reply>>,
    pub(super) lazy: LazySlots,
}

/// Cached data about a mailbox.
#[derive(Default)]
struct MailboxInfo {
    slots: RowSpan,
    takes: RowSpan,
    puts: RowSpan,
    /// The mailbox with messages in place of ids, built on first use.
    resolved: OnceLock<Arc<Mailbox<Value>>>,
    /// The timers that it holds back: a bit for each timing assumption and node.
    /// The rules of TCP add two [assumptions](peer_bit).
    blocked_timers: Box<[u64]>,
}

impl NodeValues {
    pub(super) fn new(me: NodeId, discards: bool) -> NodeValues {
        NodeValues { me, discards, ..NodeValues::default() }
    }

    /// Returns the local state and the mailbox of a slot.
    pub(super) fn parts(&self, slot: u32) -> Pair {
        self.slots[slot as usize]
    }

    pub(super) fn local(&self, local: u32) -> &Shared<AnyNode> {
        &self.locals[local]
    }

    pub(super) fn mailbox(&self, mailbox: u32) -> &Mailbox<u32> {
        &self.mailboxes[mailbox]
    }

    pub(super) fn envelope(&self, message: u32) -> &Envelope<Value> {
        &self.envelopes[message]
    }

    /// Returns a mailbox with messages in place of ids.
    pub(super) fn resolved(&self, links: Links, mailbox: u32) -> Arc<Mailbox<Value>> {
        let resolved = self.mailbox_info[mailbox as usize].resolved.get_or_init(|| {
            let mut resolved = Mailbox::default();
            for entry in self.mailbox(mailbox).envelopes() {
                let Envelope { from, message } = self.envelope(entry.message);
                resolved.insert(links, *from, message.clone());
            }
            Arc::new(resolved)
        });
        Arc::clone(resolved)
    }

    /// Writes the deliverable messages of a mailbox to `envelopes`, sorted by content.
    pub(super) fn deliverable(&self, links: Links, mailbox: u32, envelopes: &mut Vec<u32>) {
        envelopes.clear();
        envelopes.extend(self.mailbox(mailbox).deliverable(links).map(|envelope| envelope.message));
        envelopes.shared_sort_by(|&one, &other| self.envelope(one).cmp(self.envelope(other)));
    }

    /// Returns whether `node` would handle a message now.
    pub(super) fn takes(&self, scenario: &AnyScenario, node: &AnyNode, message_id: u32) -> bool {
        let Envelope { from, message } = self.envelope(message_id);
        node.can_receive(&scenario.protocol, self.me, *from, message)
    }

    /// Returns the node of a slot as its crash or restart finds it, under the rules of `with_tcp`.
    pub(super) fn with_backlog(&self, scenario: &AnyScenario, slot: u32) -> AnyNode {
        let (local, mailbox) = self.parts(slot);
        let mut node = AnyNode::clone(self.local(local));
        let messages = self.mailbox(mailbox).messages();
        let messages = messages.map(|(from, id)| (from, &self.envelope(*id).message));
        scenario.record_backlog(self.me, &mut node, messages);
        node
    }

    /// Interns a local state.
    pub(super) fn intern_local(&mut self, scenario: &AnyScenario, mut node: AnyNode) -> u32 {
        match self.locals.find(&node) {
            Some(known) => known,
            None => {
                // Invariants read it often, and then need no copy.
                scenario.protocol.update(&mut node);
                self.locals.intern(Shared::new(node))
            }
        }
    }

    /// Interns a mailbox of messages.
    pub(super) fn intern_messages(
        &mut self,
        scenario: &AnyScenario,
        mailbox: &Mailbox<Value>,
    ) -> u32 {
        let mut ids = Mailbox::default();
        for envelope in mailbox.envelopes() {
            let id = self.envelopes.intern(envelope.clone());
            ids.insert(scenario.links, envelope.from, id);
        }
        self.intern_mailbox(scenario, ids)
    }

    /// Interns a mailbox of message ids.
    pub(super) fn intern_mailbox(&mut self, scenario: &AnyScenario, mailbox: Mailbox<u32>) -> u32 {
        let (id, new) = self.mailboxes.add(mailbox);
        if new {
            let mut info = MailboxInfo::default();
            if timer_words(scenario) > 0 {
                let envelopes = self.mailboxes[id].envelopes().iter();
                let envelopes = envelopes.map(|envelope| self.envelope(envelope.message));
                info.blocked_timers = timers_blocked_by(scenario, self.me, envelopes);
            }
            self.mailbox_info.push(info);
        }
        id
    }

    /// Returns the slot of a local state and a mailbox, if it is interned.
    #[inline]
    pub(super) fn find_slot(&self, local: u32, mailbox: u32) -> Option<u32> {
        self.slot_ids.get(self.mailbox_info[mailbox as usize].slots, local)
    }

    /// Returns the slot of a local state and a mailbox, after discarding obsolete messages.
    pub(super) fn intern_slot(
        &mut self,
        scenario: &AnyScenario,
        table: &mut NodeTable,
        local: u32,
        mailbox: u32,
    ) -> u32 {
        if let Some(known) = self.find_slot(local, mailbox) {
            return known;
        }
        let live =
            if self.discards { self.without_obsolete(scenario, local, mailbox) } else { mailbox };
        let slot = if live == mailbox {
            self.add_slot(scenario, table, local, mailbox)
        } else {
            self.intern_slot(scenario, table, local, live)
        };
        self.slot_ids.put(&mut self.mailbox_info[mailbox as usize].slots, local, slot);
        slot
    }

    fn add_slot(
        &mut self,
        scenario: &AnyScenario,
        table: &mut NodeTable,
        local: u32,
        mailbox: u32,
    ) -> u32 {
        let node = self.local(local);
        let takes = |envelope: &Envelope<u32>| self.takes(scenario, node, envelope.message);
        let has_work = self.mailbox(mailbox).deliverable(scenario.links).any(takes);
        let will_receive =
            node.up || scenario.any_convergence(|it| it.delivers_after_restart(scenario));
        let defers = will_receive && !has_work && !self.mailbox(mailbox).is_empty();
        let envelopes =
            self.mailbox(mailbox).envelopes().iter().map(|it| self.envelope(it.message));
        let has_work = has_work
            || node.is_working(&scenario.protocol)
            || defers && scenario.can_overtake(node, envelopes);
        let outside = !scenario.includes_node(self.me, node);
        let head = SlotHead::new(local, node.up, outside);
        table.heads.push(SlotHead { has_work, defers, ..head });
        if !scenario.clocks.of.is_empty() {
            table.clocks.push(node.clock.unwrap_or(u64::MAX));
        }
        table.blocked_timers.extend_from_slice(&self.mailbox_info[mailbox as usize].blocked_timers);
        let first = table.blocked_timers.len() - timer_words(scenario);
        if !node.up {
            table.blocked_timers[first..].fill(0);
        }
        if scenario.has_tcp() {
            block_by_node(scenario, (self.me, node), &mut table.blocked_timers[first..]);
        }
        self.slots.push((local, mailbox));
        id(self.slots.len() - 1)
    }

    /// Returns the mailbox without the messages that are obsolete in this local state.
    fn without_obsolete(&mut self, scenario: &AnyScenario, local: u32, mailbox: u32) -> u32 {
        let state = &self.local(local).state;
        let ignores = |entry: &Envelope<u32>| {
            let envelope = self.envelope(entry.message);
            scenario.protocol.ignores(self.me, state, envelope.from, &envelope.message)
        };
        let (obsolete, live): (Vec<_>, Vec<_>) =
            self.mailbox(mailbox).envelopes().iter().cloned().partition(ignores);
        if obsolete.is_empty() {
            return mailbox;
        }
        for envelope in obsolete {
            self.discarded.intern(envelope.message);
        }
        let mut cleaned = Mailbox::default();
        for envelope in live {
            cleaned.insert(scenario.links, envelope.from, envelope.message);
        }
        self.intern_mailbox(scenario, cleaned)
    }

    /// Returns the mailbox after a message is delivered, dropped or duplicated.
    pub(super) fn apply_fate(
        &mut self,
        scenario: &AnyScenario,
        mailbox: u32,
        message: u32,
        fate: MessageAction,
    ) -> u32 {
        if scenario.links == Links::Set {
            // Set links keep every message.
            return mailbox;
        }
        let known = match fate {
            MessageAction::Deliver | MessageAction::Drop => {
                self.takes.get(self.mailbox_info[mailbox as usize].takes, message)
            }
            MessageAction::Duplicate => self.copies.get(mailbox, message),
        };
        if let Some(known) = known {
            return known;
        }
        let mut after = self.mailbox(mailbox).clone();
        let from = self.envelope(message).from;
        let was_present = match fate {
            MessageAction::Deliver | MessageAction::Drop => {
                after.take(scenario.links, from, &message)
            }
            MessageAction::Duplicate => after.duplicate(scenario.links, from, &message),
        };
        assert!(was_present, "the message is in the mailbox");
        let after = self.intern_mailbox(scenario, after);
        match fate {
            MessageAction::Deliver | MessageAction::Drop => {
                self.takes.put(&mut self.mailbox_info[mailbox as usize].takes, message, after);
            }
            MessageAction::Duplicate => self.copies.put(mailbox, message, after),
        }
        after
    }

    /// Interns the messages that one step sent to this node, given in the order sent.
    pub(super) fn intern_batch(
        &mut self,
        links: Links,
        from: NodeId,
        sent: impl Iterator<Item = u32>,
    ) -> u32 {
        let mut batch = Mailbox::default();
        for message in sent {
            batch.insert(links, from, message);
        }
        self.batches.intern(batch)
    }

    /// Returns the mailbox after a batch has arrived.
    pub(super) fn with_batch(&mut self, scenario: &AnyScenario, mailbox: u32, batch: u32) -> u32 {
        if let Some(known) = self.puts.get(self.mailbox_info[mailbox as usize].puts, batch) {
            return known;
        }
        let mut after = self.mailbox(mailbox).clone();
        let batch_envelopes = &self.batches[batch];
        for envelope in batch_envelopes.envelopes() {
            after.insert(scenario.links, envelope.from, envelope.message);
        }
        let after = self.intern_mailbox(scenario, after);
        self.puts.put(&mut self.mailbox_info[mailbox as usize].puts, batch, after);
        after
    }

    /// Returns the approximate size in bytes, excluding the heap memory of values.
    pub(super) fn bytes(&self, node: usize, message: usize) -> usize {
        let locals = self.locals.len() * (size_of::<AnyNode>() + node + 64);
        let envelopes = self.envelopes.len() * (size_of::<Envelope<Value>>() + message + 32);
        let queued = self.mailboxes.iter().map(|mailbox| mailbox.envelopes().len()).sum::<usize>();
        let mailboxes = self.mailboxes.capacity()
            * (size_of::<Mailbox<u32>>() + 16 + size_of::<MailboxInfo>())
            + queued * size_of::<Envelope<u32>>();
        let pairs = self.slots.capacity() * size_of::<Pair>() + self.slot_ids.bytes();
        let memos = self.takes.bytes() + self.copies.bytes() + self.puts.bytes();
        let replies = self.replies.iter().map(|list| list.capacity() * size_of::<Reply>() + 48);
        locals + envelopes + mailboxes + pairs + memos + replies.sum::<usize>()
    }
}

/// Returns the number of words in a bit set with a bit for each timing assumption and node.
pub(super) fn timer_words(scenario: &AnyScenario) -> usize {
    ((scenario.timing_assumptions.len() + 2 * usize::from(scenario.has_tcp())) * scenario.nodes)
        .div_ceil(64)
}

/// Returns the word and the bit that hold back the timers which need `peer` to be up, or to be down.
pub(super) fn peer_bit(scenario: &AnyScenario, peer: NodeId, is_up: bool) -> (usize, u64) {
    timer_bit(scenario.timing_assumptions.len() + usize::from(is_up), peer, scenario.nodes)
}

/// Adds the timers, at any node, that a local state holds back under the rules of TCP.
fn block_by_node(scenario: &AnyScenario, (owner, node): (NodeId, &AnyNode), blocked: &mut [u64]) {
    let mut block = |(word, bit): (usize, u64)| blocked[word] |= bit;
    block(peer_bit(scenario, owner, !node.up));
    for rule in 0..scenario.timing_assumptions.len() {
        for me in scenario.node_ids() {
            if scenario.awaits_buffered((rule, me), (owner, &node.state), Buffers::All) {
                block(timer_bit(rule, me, scenario.nodes));
            }
        }
    }
}

/// Returns the word and the bit of a timing assumption at a node.
pub(super) fn timer_bit(rule: usize, me: NodeId, nodes: usize) -> (usize, u64) {
    let bit = rule * nodes + me.index();
    (bit / 64, 1 << (bit % 64))
}

/// Returns the timers, at any node, that the messages in flight to `to` hold back.
fn timers_blocked_by<'a>(
    scenario: &AnyScenario,
    to: NodeId,
    mailbox: impl Iterator<Item = &'a Envelope<Value>> + Clone,
) -> Box<[u64]> {
    let mut blocked_timers = vec![0; timer_words(scenario)];
    for rule in 0..scenario.timing_assumptions.len() {
        for me in scenario.node_ids() {
            let awaits = mailbox.clone().any(|envelope| {
                let flight = InFlightRef { from: envelope.from, to, message: &envelope.message };
                scenario.awaits(rule, me, &flight)
            });
            if awaits {
                let (word, bit) = timer_bit(rule, me, scenario.nodes);
                blocked_timers[word] |= bit;
            }
        }
    }
    blocked_timers.into()
}
