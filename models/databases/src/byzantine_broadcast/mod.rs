//! Bracha's reliable broadcast: the honest nodes deliver the same value, or none, though some nodes lie.
//!
//! Of *n* nodes up to *f* **lie**, and *n* > 3*f*. A liar says what it likes to whom it likes, or nothing. It
//! cannot speak in another's name. The **sender** may be one of the liars, and tell each node a different
//! value. So nobody believes a single node. The protocol has three rounds (Cachin et al. 2011, algorithm
//! 3.18):
//!
//! - **Send.** The sender tells everybody its value.
//! - **Echo.** A node tells everybody the first value that the sender has told it.
//! - **Ready.** A node that has more than (*n* + *f*) / 2 echoes of a value says that it is ready for it.
//!   Two such quorums share an honest node, which echoes once. So all honest nodes that are ready are ready
//!   for the same value.
//!
//! A node **delivers** a value when more than 2*f* nodes are ready for it. More than *f* of these are honest,
//! and everybody will hear them. That is why a node also becomes ready when more than *f* others are: one
//! of them is honest. Bracha's protocol owes its totality to this **amplification**: if one honest node
//! delivers, all do, even those to whom the sender has said nothing or something else.
//!
//! Only the first echo and the first ready of each node count. The algorithm assumes links that lose nothing.
//! Here messages get lost, so a node repeats what it has said. It writes that to its disk first, because a
//! node that forgot its echo could echo another value, and would be one more liar.
//!
//! The book asks for five properties. Its *consistency* is `agreement` here; `integrity`, `validity` and
//! `totality` keep their names. The fifth, that no node delivers twice, is part of `integrity`.
//!
//! **The liars** are the engine's (`Scenario::with_liars`): no line of the protocol lies. A scenario has as
//! many as the protocol claims to tolerate. They may say every message of the protocol, with every value.
//! `--lies` bounds how many lies are heard, and 0 lifts the bound. `--surplus 1` adds a liar, and two
//! among four nodes break `agreement`.
//!
//! A quorum of 2*f* + 1 echoes is right only where *n* = 3*f* + 1, so `small-echo-quorum` needs five nodes. A
//! search of five nodes is large, so `split` begins where the sender has told two nodes A and two B, and
//! keeps the halves apart. The storm finds the same bug without that help.
//!
//! Not modelled:
//! - A second broadcast: none depends on another.
//! - Signatures and keys: links tell who has sent a message, and a liar cannot change that.
//! - Large values: real protocols echo a hash, or a piece of an erasure code.
//! - Acknowledgements: a node repeats what it has said for ever.
//! - Liars that go on for ever: the liars may fall silent at any moment, and all must deliver after that.
//!
//! Sources: G. Bracha, *Asynchronous Byzantine Agreement Protocols*, Information and Computation 75(2), 1987.
//! The rules and the names are those of C. Cachin, R. Guerraoui, L. Rodrigues, *Introduction to Reliable and
//! Secure Distributed Programming*, 2011, algorithm 3.18, *Authenticated Double-Echo Broadcast*.

mod bugs;
mod invariants;
mod scenarios;

use splitbrain::{NodeId, Outbox, Protocol, Units, data};

pub use bugs::Bug;
pub use scenarios::ByzantineBroadcastModel;

/// What the honest nodes run.
#[data(Saved)]
pub struct ByzantineBroadcast {
    /// The deliberate mistake, if any.
    pub bug: Option<Bug>,
}

/// The node that broadcasts.
pub const SENDER: NodeId = NodeId(0);

/// What is broadcast.
#[data(Copy, Saved)]
pub enum Value {
    /// What an honest sender is asked to broadcast.
    A,
    /// What only liars bring up.
    B,
}

/// What a node remembers.
#[data(Default)]
pub struct Process {
    /// The value that it has echoed. An honest sender echoes what it broadcasts.
    pub echoed: Option<Value>,
    /// The value for which it is ready.
    pub ready: Option<Value>,
    /// The value that it has delivered.
    pub delivered: Option<Value>,
    /// The echoes that it has heard, its own among them, until it is ready.
    pub echoes: Votes,
    /// Who is ready for what, itself among them, until it delivers.
    pub readies: Votes,
}

/// Who has said which value, in order.
pub type Votes = Vec<(NodeId, Value)>;

/// What nodes say to each other.
#[data(Copy, Saved)]
pub enum Message {
    /// I am the sender, and this is my value.
    Send(Value),
    /// The sender has told me this value.
    Echo(Value),
    /// No honest node will deliver another value than this.
    Ready(Value),
}

/// The timer at which a node repeats what it has said.
#[data(Copy, Saved)]
pub struct Repeat;

/// What the sender is asked.
#[data(Copy, Saved)]
pub struct Broadcast(pub Value);

/// What a node tells the outside.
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
        say(Message::Send(value), out);
        self.on_message(process, SENDER, Message::Send(value), out);
    }

    /// What a node says, it hears itself at once.
    fn on_message(&self, process: &mut Process, from: NodeId, message: Message, out: &mut Out) {
        if self.ignores(out.me(), process, from, &message) {
            return;
        }
        match message {
            Message::Send(value) => {
                process.echoed = Some(value);
                say(Message::Echo(value), out);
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
        let said = [sent, process.echoed.map(Message::Echo), process.ready.map(Message::Ready)];
        said.into_iter().flatten().for_each(|message| say(message, out));
    }

    /// What it has said and delivered survives. What others have said, they will repeat.
    fn restart(&self, crashed: &Process, out: &mut Out) -> Process {
        let Process { echoed, ready, delivered, .. } = *crashed;
        if echoed.or(ready).is_some() {
            repeat_later(out);
        }
        let own = |vote: Option<Value>| Votes::from_iter(vote.map(|value| (out.me(), value)));
        let echoes = own(echoed.filter(|_| ready.is_none()));
        let readies = own(ready.filter(|_| delivered.is_none()));
        Process { echoed, ready, delivered, echoes, readies }
    }
}

impl ByzantineBroadcast {
    /// How many liars it claims to tolerate among so many nodes: *f*.
    pub fn tolerates(&self, nodes: usize) -> usize {
        if self.has(Bug::TooManyLiars) { nodes / 3 } else { (nodes - 1) / 3 }
    }

    fn become_ready(&self, process: &mut Process, value: Value, out: &mut Out) {
        process.ready = Some(value);
        process.echoes.clear();
        say(Message::Ready(value), out);
        self.on_message(process, out.me(), Message::Ready(value), out);
    }

    /// Notes a node's vote, if it is its first. Returns how many votes that value has.
    fn count(&self, votes: &mut Votes, from: NodeId, value: Value, out: &mut Out) -> usize {
        let is_first = votes.iter().all(|(voter, _)| *voter != from);
        if is_first || self.errs(Bug::CountsMessages, out) {
            votes.push((from, value));
            votes.sort_unstable();
        }
        votes.iter().filter(|(_, vote)| *vote == value).count()
    }

    /// Whether any other set of as many nodes shares an honest node with these.
    fn is_echo_quorum(&self, echoes: usize, out: &mut Out) -> bool {
        let f = self.f(out);
        2 * echoes > out.cluster() + f || echoes > 2 * f && self.errs(Bug::SmallEchoQuorum, out)
    }

    /// Whether one of so many nodes is honest.
    fn amplifies(&self, readies: usize, out: &mut Out) -> bool {
        readies > self.f(out) && !self.errs(Bug::NoAmplification, out)
    }

    /// Whether the honest ones among so many nodes are enough to make everybody ready.
    fn is_ready_quorum(&self, readies: usize, out: &mut Out) -> bool {
        let f = self.f(out);
        readies > 2 * f || readies > f && self.errs(Bug::SmallReadyQuorum, out)
    }

    fn f(&self, out: &mut Out) -> usize {
        let f = self.tolerates(out.cluster());
        if 3 * f >= out.cluster() {
            out.mark(Bug::TooManyLiars.name());
        }
        f
    }

    fn has(&self, bug: Bug) -> bool {
        self.bug == Some(bug)
    }

    /// Whether it makes that mistake, at a place where that makes a difference.
    fn errs(&self, bug: Bug, out: &mut Out) -> bool {
        if self.has(bug) {
            out.mark(bug.name());
        }
        self.has(bug)
    }
}

fn say(message: Message, out: &mut Out) {
    out.broadcast(message);
    repeat_later(out);
}

fn repeat_later(out: &mut Out) {
    out.set_timer(Repeat, 100.ms()..200.ms());
}
