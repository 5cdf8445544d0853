//! Bracha's reliable broadcast, which tolerates Byzantine nodes.
//!
//! Up to *f* of *n* nodes are **Byzantine**, and *n* > 3*f*. A Byzantine node may send any message
//! to any node, or stay silent, but cannot impersonate another node. The **sender** may be
//! Byzantine and send each node a different value, so no single node is trusted. The protocol has
//! three rounds (Cachin et al. 2011, algorithm 3.18):
//!
//! - **Send.** The sender broadcasts its value.
//! - **Echo.** Each node broadcasts the first value that it receives from the sender.
//! - **Ready.** A node with more than (*n* + *f*) / 2 echoes of a value announces that it is ready
//!   for it. Two such quorums share an honest node, which echoes only once, so honest nodes are
//!   never ready for different values.
//!
//! A node **delivers** a value when more than 2*f* nodes are ready for it. More than *f* of these
//! are honest, and their messages reach everyone. A node therefore also becomes ready when more
//! than *f* others are, since one of them is honest. This **amplification** gives totality: if one
//! honest node delivers, all do, even those that received nothing or another value from the sender.
//!
//! Only the first echo and the first ready of each node count. The algorithm assumes reliable
//! links. Here messages can be lost, so nodes retransmit. A node persists its messages first,
//! because one that forgot its echo could echo another value and so act as an extra Byzantine node.
//!
//! The book asks for five properties. Its *consistency* is `agreement` here; `integrity`,
//! `validity` and `totality` keep their names. The fifth, that no node delivers twice, is part of
//! `integrity`.
//!
//! **Byzantine nodes** are provided by the engine (`Scenario::with_byzantine`); the protocol code is
//! always honest. A scenario has as many as the protocol claims to tolerate. They may send every
//! message of the protocol, with every value. `--lies` bounds how many of their messages are
//! delivered, and 0 removes the bound. `--surplus 1` adds a Byzantine node; two among four nodes
//! violate `agreement`.
//!
//! A quorum of 2*f* + 1 echoes is correct only if *n* = 3*f* + 1, so `small-echo-quorum` needs five
//! nodes. That state space is large, so `split` starts after the sender has sent A to two nodes and
//! B to two, and keeps the halves apart. Simulation finds the same bug without that help.
//!
//! Not modelled:
//! - A second broadcast: broadcasts are independent.
//! - Signatures and keys: links authenticate the sender of each message.
//! - Large values: real protocols echo a hash, or a piece of an erasure code.
//! - Acknowledgements: a node retransmits forever.
//! - Byzantine nodes that never stop: they may fall silent at any moment, and all must deliver
//!   after that.
//!
//! Sources: G. Bracha, *Asynchronous Byzantine Agreement Protocols*, Information and Computation
//! 75(2), 1987. The rules and the names are those of C. Cachin, R. Guerraoui, L. Rodrigues,
//! *Introduction to Reliable and Secure Distributed Programming*, 2011, algorithm 3.18,
//! *Authenticated Double-Echo Broadcast*.

mod bugs;
mod invariants;
mod scenarios;

use splitbrain::{NodeId, Outbox, Protocol, Units, data};

pub use bugs::Bug;
pub use scenarios::ByzantineBroadcastModel;

/// What the honest nodes run.
#[data(Saved)]
pub struct ByzantineBroadcast {
    /// The deliberate bug, if any.
    pub bug: Option<Bug>,
}

/// The node that broadcasts.
pub const SENDER: NodeId = NodeId(0);

/// A value that can be broadcast.
#[data(Copy, Saved)]
pub enum Value {
    /// What an honest sender is asked to broadcast.
    A,
    /// A value that only Byzantine nodes send.
    B,
}

/// The state of a node.
#[data(Default)]
pub struct Process {
    /// The value that it has echoed. An honest sender echoes what it broadcasts.
    pub echoed: Option<Value>,
    /// The value for which it is ready.
    pub ready: Option<Value>,
    /// The value that it has delivered.
    pub delivered: Option<Value>,
    /// The echoes received, including its own. Cleared when it becomes ready.
    pub echoes: Votes,
    /// The readies received, including its own. Cleared when it delivers.
    pub readies: Votes,
}

/// A sorted list of votes, each with its sender.
pub type Votes = Vec<(NodeId, Value)>;

/// A message between nodes.
#[data(Copy, Saved)]
pub enum Message {
    /// The sender's value.
    Send(Value),
    /// The value that a node received from the sender.
    Echo(Value),
    /// A claim that no honest node will deliver any other value.
    Ready(Value),
}

/// The retransmission timer.
#[data(Copy, Saved)]
pub struct Repeat;

/// The input that makes the sender broadcast a value.
#[data(Copy, Saved)]
pub struct Broadcast(pub Value);

/// The event of delivering a value.
#[data(Copy)]
pub struct Delivered(pub Value);

type Out = Outbox<ByzantineBroadcast>;

impl Protocol for ByzantineBroadcast {
    type State = Process;
    type Message = Message;
    type Timer = Repeat;
    type Input = Broadcast;
    type Event = Delivered;

    fn start(&self, _: &mut Out) -> Process {
        Process::default()
    }

    fn accepts(&self, me: NodeId, process: &Process, _: &Broadcast) -> bool {
        me == SENDER && process.echoed.is_none()
    }

    fn on_input(&self, process: &mut Process, Broadcast(value): Broadcast, out: &mut Out) {
        broadcast(Message::Send(value), out);
        self.on_message(process, SENDER, Message::Send(value), out);
    }

    /// A node handles its own broadcasts immediately.
    fn on_message(&self, process: &mut Process, from: NodeId, message: Message, out: &mut Out) {
        if self.ignores(out.me(), process, from, &message) {
            return;
        }
        match message {
            Message::Send(value) => {
                process.echoed = Some(value);
                broadcast(Message::Echo(value), out);
                self.on_message(process, out.me(), Message::Echo(value), out);
            }
            Message::Echo(value) => {
                let echoes = self.count(&mut process.echoes, from, value, out);
                if self.is_echo_quorum(echoes, out) {
                    self.become_ready(process, value, out);
                }
            }
            Message::Ready(value) => {
                let readies = self.count(&mut process.readies, from, value, out);
                if process.ready.is_none() && self.amplifies(readies, out) {
                    self.become_ready(process, value, out);
                } else if self.is_ready_quorum(readies, out) {
                    process.delivered = Some(value);
                    process.readies.clear();
                    out.emit(Delivered(value));
                }
            }
        }
    }

    /// Only the sender may send, and a round that is over stays over.
    fn ignores(&self, _: NodeId, process: &Process, from: NodeId, message: &Message) -> bool {
        match message {
            Message::Send(_) => from != SENDER || process.echoed.is_some(),
            Message::Echo(_) => process.ready.is_some(),
            Message::Ready(_) => process.delivered.is_some(),
        }
    }

    fn on_timeout(&self, process: &mut Process, Repeat: Repeat, out: &mut Out) {
        let sent = process.echoed.filter(|_| out.me() == SENDER).map(Message::Send);
        let messages = [sent, process.echoed.map(Message::Echo), process.ready.map(Message::Ready)];
        messages.into_iter().flatten().for_each(|message| broadcast(message, out));
    }

    /// The node's own votes and its delivery survive. The others will retransmit theirs.
    fn restart(&self, crashed: &Process, out: &mut Out) -> Process {
        let Process { echoed, ready, delivered, .. } = *crashed;
        if echoed.or(ready).is_some() {
            schedule_retransmit(out);
        }
        let own_votes = |vote: Option<Value>| Votes::from_iter(vote.map(|value| (out.me(), value)));
        let echoes = own_votes(echoed.filter(|_| ready.is_none()));
        let readies = own_votes(ready.filter(|_| delivered.is_none()));
        Process { echoed, ready, delivered, echoes, readies }
    }
}

impl ByzantineBroadcast {
    /// Returns *f*, the number of Byzantine nodes that the protocol claims to tolerate among
    /// `nodes`.
    pub fn tolerates(&self, nodes: usize) -> usize {
        if self.bug == Some(Bug::TooManyLiars) { nodes / 3 } else { (nodes - 1) / 3 }
    }

    fn become_ready(&self, process: &mut Process, value: Value, out: &mut Out) {
        process.ready = Some(value);
        process.echoes.clear();
        broadcast(Message::Ready(value), out);
        self.on_message(process, out.me(), Message::Ready(value), out);
    }

    /// Records a node's first vote, and returns the number of votes for `value`.
    fn count(&self, votes: &mut Votes, from: NodeId, value: Value, out: &mut Out) -> usize {
        let is_first = votes.iter().all(|(voter, _)| *voter != from);
        if is_first || out.triggers(self.bug, Bug::CountsMessages, Bug::name) {
            votes.push((from, value));
            votes.sort_unstable();
        }
        votes.iter().filter(|(_, vote)| *vote == value).count()
    }

    /// Returns whether any two sets of `echoes` nodes share an honest node.
    fn is_echo_quorum(&self, echoes: usize, out: &mut Out) -> bool {
        let f = self.f(out);
        2 * echoes > out.cluster() + f
            || echoes > 2 * f && out.triggers(self.bug, Bug::SmallEchoQuorum, Bug::name)
    }

    /// Returns whether `readies` nodes must include an honest one.
    fn amplifies(&self, readies: usize, out: &mut Out) -> bool {
        readies > self.f(out) && !out.triggers(self.bug, Bug::NoAmplification, Bug::name)
    }

    /// Returns whether `readies` nodes include enough honest ones to make all nodes ready.
    fn is_ready_quorum(&self, readies: usize, out: &mut Out) -> bool {
        let f = self.f(out);
        readies > 2 * f || readies > f && out.triggers(self.bug, Bug::SmallReadyQuorum, Bug::name)
    }

    fn f(&self, out: &mut Out) -> usize {
        let f = self.tolerates(out.cluster());
        if 3 * f >= out.cluster() {
            out.mark(Bug::TooManyLiars.name());
        }
        f
    }
}

fn broadcast(message: Message, out: &mut Out) {
    out.broadcast(message);
    schedule_retransmit(out);
}

fn schedule_retransmit(out: &mut Out) {
    out.set_timer(Repeat, 100.ms()..200.ms());
}
