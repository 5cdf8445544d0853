//! The interned local states, mailboxes and slots of one node.

use std::sync::{Arc, OnceLock};

use crate::explore::packed::interned::Interned;
use crate::explore::packed::rows::{Cells, RowSpan, Rows};
use crate::explore::packed::tables::{PlaceTable, SlotHead};
use crate::explore::packed::templates::id;
use crate::lists::SharedSort;
use crate::protocol::cluster::InFlightRef;
use crate::protocol::mailbox::{Envelope, Links, Mailbox};
use crate::protocol::shared::Shared;
use crate::protocol::{NodeId, Protocol};
use crate::system::search_state::MessageAction;
use crate::system::untyped::{AnyNode, AnyScenario, Value};

/// The ids of a local state and a mailbox.
type Pair = (u32, u32);

/// The interned values of one node.
// Different threads fill the tables of different nodes, which must not share a cache line.
#[repr(align(128))]
pub(super) struct NodeValues {
    me: NodeId,
    /// Local states: protocol state, timers, up or down, and clock.
    pub(super) locals: Interned<Shared<AnyNode>>,
    /// The messages that were ever in a mailbox.
    pub(super) letters: Interned<Envelope<Value>>,
    /// Mailboxes of message ids. The link semantics apply to ids as they do to messages.
    pub(super) mails: Interned<Mailbox<u32>>,
    /// By mailbox: cached data about it.
    boxes: Vec<MailboxInfo>,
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
}

/// Cached data about a mailbox.
struct MailboxInfo {
    slots: RowSpan,
    takes: RowSpan,
    puts: RowSpan,
    /// The mailbox with messages in place of ids, built on first use.
    written_out: OnceLock<Arc<Mailbox<Value>>>,
    /// The timers that it holds back: a bit for each timing assumption and node.
    held: Box<[u64]>,
}

impl NodeValues {
    pub(super) fn new(me: NodeId, discards: bool) -> NodeValues {
        NodeValues {
            me,
            locals: Interned::default(),
            letters: Interned::default(),
            mails: Interned::default(),
            boxes: Vec::new(),
            slots: Vec::new(),
            slot_ids: Cells::default(),
            discarded: Interned::default(),
            batches: Interned::default(),
            copies: Rows::default(),
            takes: Cells::default(),
            puts: Cells::default(),
            discards,
        }
    }

    /// Returns the local state and the mailbox of a slot.
    pub(super) fn parts(&self, slot: u32) -> Pair {
        self.slots[slot as usize]
    }

    pub(super) fn local(&self, local: u32) -> &Shared<AnyNode> {
        &self.locals[local]
    }

    pub(super) fn mail(&self, mail: u32) -> &Mailbox<u32> {
        &self.mails[mail]
    }

    pub(super) fn letter(&self, letter: u32) -> &Envelope<Value> {
        &self.letters[letter]
    }

    /// Returns a mailbox with messages in place of ids.
    pub(super) fn written_out(&self, links: Links, mail: u32) -> Arc<Mailbox<Value>> {
        let written = self.boxes[mail as usize].written_out.get_or_init(|| {
            let mut written = Mailbox::default();
            for number in self.mail(mail).envelopes() {
                let Envelope { from, message } = self.letter(number.message);
                written.insert(links, *from, message.clone());
            }
            Arc::new(written)
        });
        Arc::clone(written)
    }

    /// Writes the deliverable messages of a mailbox to `letters`, sorted by content.
    pub(super) fn deliverable(&self, links: Links, mail: u32, letters: &mut Vec<u32>) {
        letters.clear();
        letters.extend(self.mail(mail).deliverable(links).map(|letter| letter.message));
        letters.shared_sort_by(|&one, &other| self.letter(one).cmp(self.letter(other)));
    }

    /// Returns whether `node` would handle a message now.
    pub(super) fn takes(&self, scenario: &AnyScenario, node: &AnyNode, letter: u32) -> bool {
        let Envelope { from, message } = self.letter(letter);
        node.can_receive(&scenario.protocol, self.me, *from, message)
    }

    /// Interns a local state.
    pub(super) fn local_of(&mut self, scenario: &AnyScenario, mut node: AnyNode) -> u32 {
        match self.locals.find(&node) {
            Some(known) => known,
            None => {
                // Invariants read it often, and then need no copy.
                scenario.protocol.update(&mut node);
                self.locals.number_of(Shared::new(node))
            }
        }
    }

    /// Interns a mailbox of messages.
    pub(super) fn mail_of(&mut self, scenario: &AnyScenario, mail: &Mailbox<Value>) -> u32 {
        let mut numbered = Mailbox::default();
        for letter in mail.envelopes() {
            let number = self.letters.number_of(letter.clone());
            numbered.insert(scenario.links, letter.from, number);
        }
        self.intern_mailbox(scenario, numbered)
    }

    /// Interns a mailbox of message ids.
    pub(super) fn intern_mailbox(&mut self, scenario: &AnyScenario, mail: Mailbox<u32>) -> u32 {
        let (number, new) = self.mails.add(mail);
        if new {
            let mut known = MailboxInfo {
                slots: RowSpan::default(),
                takes: RowSpan::default(),
                puts: RowSpan::default(),
                written_out: OnceLock::new(),
                held: Box::default(),
            };
            if !scenario.patience.is_empty() {
                let letters = self.mails[number].envelopes().iter();
                let letters = letters.map(|letter| self.letter(letter.message));
                known.held = held_back(scenario, self.me, letters);
            }
            self.boxes.push(known);
        }
        number
    }

    /// Returns the slot of a local state and a mailbox, after discarding obsolete messages.
    pub(super) fn slot_of(
        &mut self,
        scenario: &AnyScenario,
        table: &mut PlaceTable,
        local: u32,
        mail: u32,
    ) -> u32 {
        if let Some(known) = self.slot_ids.get(self.boxes[mail as usize].slots, local) {
            return known;
        }
        let alive = if self.discards { self.without_obsolete(scenario, local, mail) } else { mail };
        let slot = match alive == mail {
            true => self.add_slot(scenario, table, local, mail),
            false => self.slot_of(scenario, table, local, alive),
        };
        self.slot_ids.put(&mut self.boxes[mail as usize].slots, local, slot);
        slot
    }

    fn add_slot(
        &mut self,
        scenario: &AnyScenario,
        table: &mut PlaceTable,
        local: u32,
        mail: u32,
    ) -> u32 {
        let node = self.local(local);
        let takes = |letter: &Envelope<u32>| self.takes(scenario, node, letter.message);
        let waiting = self.mail(mail).deliverable(scenario.links).any(takes);
        let will_receive = node.up || scenario.delivers_after_restart();
        let defers = will_receive && !waiting && !self.mail(mail).is_empty();
        let waiting = waiting || node.is_working(&scenario.protocol);
        let outside = !scenario.includes_node(self.me, node);
        let head = SlotHead::new(local, node.up, outside);
        table.heads.push(SlotHead { waiting, defers, ..head });
        if !scenario.clocks.of.is_empty() {
            table.clocks.push(node.clock.unwrap_or(u64::MAX));
        }
        table.held.extend_from_slice(&self.boxes[mail as usize].held);
        self.slots.push((local, mail));
        id(self.slots.len() - 1)
    }

    /// Returns the mailbox without the messages that are obsolete in this local state.
    fn without_obsolete(&mut self, scenario: &AnyScenario, local: u32, mail: u32) -> u32 {
        let state = &self.local(local).state;
        let ignores = |number: &Envelope<u32>| {
            let letter = self.letter(number.message);
            scenario.protocol.ignores(self.me, state, letter.from, &letter.message)
        };
        let (obsolete, alive): (Vec<_>, Vec<_>) =
            self.mail(mail).envelopes().iter().cloned().partition(ignores);
        if obsolete.is_empty() {
            return mail;
        }
        for letter in obsolete {
            self.discarded.number_of(letter.message);
        }
        let mut cleaned = Mailbox::default();
        for letter in alive {
            cleaned.insert(scenario.links, letter.from, letter.message);
        }
        self.intern_mailbox(scenario, cleaned)
    }

    /// Returns the mailbox after a message is delivered, dropped or duplicated.
    pub(super) fn after(
        &mut self,
        scenario: &AnyScenario,
        mail: u32,
        letter: u32,
        fate: MessageAction,
    ) -> u32 {
        if scenario.links == Links::Set {
            // Set links keep every message.
            return mail;
        }
        let known = match fate {
            MessageAction::Deliver | MessageAction::Drop => {
                self.takes.get(self.boxes[mail as usize].takes, letter)
            }
            MessageAction::Duplicate => self.copies.get(mail, letter),
        };
        if let Some(known) = known {
            return known;
        }
        let mut after = self.mail(mail).clone();
        let from = self.letter(letter).from;
        let was_there = match fate {
            MessageAction::Deliver | MessageAction::Drop => {
                after.take(scenario.links, from, &letter)
            }
            MessageAction::Duplicate => after.duplicate(scenario.links, from, &letter),
        };
        assert!(was_there, "the message is in the mailbox");
        let after = self.intern_mailbox(scenario, after);
        match fate {
            MessageAction::Deliver | MessageAction::Drop => {
                self.takes.put(&mut self.boxes[mail as usize].takes, letter, after);
            }
            MessageAction::Duplicate => self.copies.put(mail, letter, after),
        }
        after
    }

    /// Interns the messages that one step sent to this node, given in the order sent.
    pub(super) fn batch_of(
        &mut self,
        links: Links,
        from: NodeId,
        sent: impl Iterator<Item = u32>,
    ) -> u32 {
        let mut batch = Mailbox::default();
        for letter in sent {
            batch.insert(links, from, letter);
        }
        self.batches.number_of(batch)
    }

    /// Returns the mailbox after a batch has arrived.
    pub(super) fn filled(&mut self, scenario: &AnyScenario, mail: u32, batch: u32) -> u32 {
        if let Some(known) = self.puts.get(self.boxes[mail as usize].puts, batch) {
            return known;
        }
        let mut after = self.mail(mail).clone();
        let batch_letters = &self.batches[batch];
        for letter in batch_letters.envelopes() {
            after.insert(scenario.links, letter.from, letter.message);
        }
        let after = self.intern_mailbox(scenario, after);
        self.puts.put(&mut self.boxes[mail as usize].puts, batch, after);
        after
    }

    /// Returns the approximate size in bytes, excluding the heap memory of values.
    pub(super) fn bytes(&self, (node, message): (usize, usize)) -> usize {
        let locals = self.locals.len() * (size_of::<AnyNode>() + node + 64);
        let letters = self.letters.len() * (size_of::<Envelope<Value>>() + message + 32);
        let in_mails = self.mails.iter().map(|mail| mail.envelopes().len()).sum::<usize>();
        let mails = self.mails.capacity()
            * (size_of::<Mailbox<u32>>() + 16 + size_of::<MailboxInfo>())
            + in_mails * size_of::<Envelope<u32>>();
        let pairs = self.slots.capacity() * size_of::<Pair>() + self.slot_ids.bytes();
        let memos = self.takes.bytes() + self.copies.bytes() + self.puts.bytes();
        locals + letters + mails + pairs + memos
    }
}

/// Returns the number of words in a bit set with a bit for each timing assumption and node.
pub(super) fn held_words(scenario: &AnyScenario) -> usize {
    (scenario.patience.len() * scenario.nodes).div_ceil(64)
}

/// Returns the word and the bit of a timing assumption at a node.
pub(super) fn held_bit(rule: usize, me: NodeId, nodes: usize) -> (usize, u64) {
    let bit = rule * nodes + me.index();
    (bit / 64, 1 << (bit % 64))
}

/// Returns the timers, at any node, that the messages in flight to `to` hold back.
fn held_back<'a>(
    scenario: &AnyScenario,
    to: NodeId,
    mail: impl Iterator<Item = &'a Envelope<Value>> + Clone,
) -> Box<[u64]> {
    let mut held = vec![0; held_words(scenario)];
    for rule in 0..scenario.patience.len() {
        for me in scenario.node_ids() {
            let awaits = mail.clone().any(|letter| {
                let flight = InFlightRef { from: letter.from, to, message: &letter.message };
                scenario.awaits(rule, me, &flight)
            });
            if awaits {
                let (word, bit) = held_bit(rule, me, scenario.nodes);
                held[word] |= bit;
            }
        }
    }
    held.into()
}
