//! The randomized ring: anonymous nodes choose random ids until one is the unique highest.
//!
//! Itai & Rodeh, *Symmetry Breaking in Distributed Networks* (1990), in the form of Fokkink & Pang,
//! *Variations on Itai-Rodeh Leader Election for Anonymous Rings* (2006). Nodes are anonymous: they
//! have no ids, run the same code and start in the same state. They know only their number, n. No
//! deterministic algorithm can elect one of them, since whatever one does, all may do (Angluin
//! 1980); and without knowing n, no algorithm can be sure to have elected only one.
//!
//! **An election.** A node that calls it is *active*: it chooses a random id and sends a token
//! round the ring, with its id, its round (from 1), a count of hops (from 1) and whether the id is
//! *unique* as far as the token knows (yes). The others are *passive*: they pass tokens on, one hop
//! further. An active node that receives a token checks these cases in order:
//!
//! - it has travelled n hops: it is the node's own. If it is still unique, the node leads. If not,
//!   the node chooses another id in the next round;
//! - its round and id are the node's own, but it has travelled fewer hops: another node chose the
//!   same. It is passed on, and is no longer unique;
//! - its round, or its id in the same round, is higher: the node is passive from now on, and passes
//!   it on;
//! - it is lower: it goes no further.
//!
//! The hop count does the job of unique ids: it lets a node distinguish its own token from an
//! identical one. Without it, two nodes that chose the same id mistake each other's token for their
//! own, and both lead.
//!
//! **Why there is at most one leader.** A token that returns as unique has passed every other node,
//! and each was passive or became passive. **Why there is a leader.** In each round, the active
//! nodes with the highest id continue, and the probability that they tie forever is zero. A model
//! checker sees only that they *can* tie forever, so it bounds the rounds.
//!
//! FIFO links matter here for `Elected`, which announces the leader, so that nodes know when they
//! may call the next election: it flushes all tokens of its election ahead of it. (Fokkink & Pang
//! also have algorithms that need FIFO links, and finitely many states in exchange.)
//!
//! Not modelled: crashes and lost messages. A ring of n that has lost a node no longer has n.

use splitbrain::{NodeId, Outbox, data};

use super::{Algorithm, Bug, Election, Epoch, Event, Standing};

/// The state of a node.
#[data(Copy, Default)]
pub struct Member {
    /// The last election it has heard of.
    pub epoch: Epoch,
    /// The node's role in that election.
    pub stance: Stance,
}

/// A node's role in its election.
#[data(Copy, Default)]
pub enum Stance {
    /// It has heard of no election.
    #[default]
    Asleep,
    /// It may still lead.
    Active {
        /// Its lot.
        lot: Lot,
    },
    /// It will not lead.
    Passive,
    /// It leads.
    Leader,
    /// It knows that another leads, but not which.
    Follower,
}

/// A random id and its round. A later round beats an earlier one, whatever the id.
#[data(Copy, Saved)]
pub struct Lot {
    /// The round, from 1.
    pub round: u8,
    /// The random id.
    pub id: u8,
}

/// What nodes say to the next.
#[data(Copy, Saved)]
pub enum Message {
    /// Somebody's lot.
    Token {
        /// The election.
        epoch: Epoch,
        /// The lot.
        lot: Lot,
        /// The number of links travelled on arrival.
        hop: u8,
        /// Whether nobody on the way had the same.
        unique: bool,
    },
    /// Somebody leads.
    Elected {
        /// The election.
        epoch: Epoch,
        /// The number of links travelled on arrival.
        hop: u8,
    },
}

type Out = Outbox<Election>;

impl Member {
    /// Calls the next election, and takes part.
    pub(super) fn elect(&mut self, protocol: &Election, out: &mut Out) {
        self.epoch = self.epoch.next();
        self.draw(protocol, 1, out);
    }

    pub(super) fn hear(&mut self, protocol: &Election, message: Message, out: &mut Out) {
        match message {
            Message::Token { epoch, lot, hop, unique } => {
                if epoch > self.epoch {
                    // It did not call this election, and leaves it to those who did.
                    *self = Member { epoch, stance: Stance::Passive };
                }
                let token = Token { lot, hop, unique };
                match self.stance {
                    Stance::Active { lot: own } => self.compare(protocol, own, token, out),
                    Stance::Passive if usize::from(hop) < out.cluster() => {
                        self.pass_on(token, out);
                    }
                    // The node's own token from before it became passive. A higher node would have
                    // stopped it, so this happens only without hop counts and rounds.
                    Stance::Passive => {}
                    Stance::Asleep => unreachable!("a token wakes a node up"),
                    // With FIFO links none is left. If one were, it could not lead any more.
                    Stance::Leader | Stance::Follower => {}
                }
            }
            Message::Elected { epoch, hop } => {
                if usize::from(hop) < out.cluster() {
                    self.stance = Stance::Follower;
                    send_next(Message::Elected { epoch, hop: hop + 1 }, out);
                }
            }
        }
    }

    /// An active node looks at a token: the four cases of the paper.
    fn compare(&mut self, protocol: &Election, own: Lot, token: Token, out: &mut Out) {
        let home = usize::from(token.hop) == out.cluster();
        if protocol.bug == Some(Bug::RandNoRound)
            && token.lot.id == own.id
            && !(home && token.unique)
        {
            out.mark(Bug::RandNoRound.name());
            self.lead(out);
        } else if home && token.unique {
            self.lead(out);
        } else if home {
            let round = own.round + 1;
            out.emit(Event::DrawsAgain(round));
            self.draw(protocol, round, out);
        } else if token.lot == own {
            self.pass_on(Token { unique: false, ..token }, out);
        } else if token.lot > own {
            self.stance = Stance::Passive;
            self.pass_on(token, out);
        }
        // Else it is lower, and goes no further.
    }

    fn draw(&mut self, protocol: &Election, round: u8, out: &mut Out) {
        let Algorithm::Randomized { ids } = protocol.algorithm else {
            unreachable!("only the randomized ring draws")
        };
        let id = out.choose(u32::from(ids)) as u8;
        let lot = Lot { round, id };
        self.stance = Stance::Active { lot };
        let epoch = self.epoch;
        send_next(Message::Token { epoch, lot, hop: 1, unique: true }, out);
    }

    fn lead(&mut self, out: &mut Out) {
        self.stance = Stance::Leader;
        out.emit(Event::Leads(self.epoch));
        send_next(Message::Elected { epoch: self.epoch, hop: 1 }, out);
    }

    fn pass_on(&self, token: Token, out: &mut Out) {
        let Token { lot, hop, unique } = token;
        send_next(Message::Token { epoch: self.epoch, lot, hop: hop + 1, unique }, out);
    }

    /// Returns whether it is in no election now.
    pub(super) fn is_at_rest(&self) -> bool {
        match self.stance {
            Stance::Asleep | Stance::Leader | Stance::Follower => true,
            Stance::Active { .. } | Stance::Passive => false,
        }
    }

    /// Returns the node's leadership status.
    pub(super) fn standing(&self) -> Standing {
        match self.stance {
            Stance::Asleep => Standing::Outside,
            Stance::Active { .. } | Stance::Passive => Standing::Open,
            Stance::Leader => Standing::Leads(self.epoch),
            Stance::Follower => Standing::Follows(self.epoch, None),
        }
    }
}

/// A token of the election that its receiver is in.
struct Token {
    lot: Lot,
    hop: u8,
    unique: bool,
}

/// Sends to the next node, the only one that an anonymous node knows.
fn send_next(message: Message, out: &mut Out) {
    let next = NodeId::at((out.me().index() + 1) % out.cluster());
    out.send(next, message.into());
}

impl From<Message> for super::Message {
    fn from(message: Message) -> super::Message {
        super::Message::Randomized(message)
    }
}
