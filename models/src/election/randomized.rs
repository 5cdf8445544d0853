//! The randomized ring: anonymous nodes choose random ids until one is the unique highest.
//!
//! Itai & Rodeh, *Symmetry Breaking in Distributed Networks* (1990), in the form of Fokkink & Pang,
//! *Variations on Itai-Rodeh Leader Election for Anonymous Rings* (2006). Nodes are anonymous: they
//! have no ids, run the same code and start in the same state. They know only their number, n. No
//! deterministic algorithm can elect one of them, since whatever one does, all may do (Angluin
//! 1980); and without knowing n, no algorithm can be sure to have elected only one.
//!
//! **An election.** A node that calls it is *active*. It chooses a random id and sends a token
//! around the ring with that id, its round (from 1), a hop count (from 1) and a *unique* flag
//! (initially true). The other nodes are *passive*: they increment the hop count and forward
//! tokens. An active node that receives a token checks these cases in order:
//!
//! - It has travelled n hops, so it is the node's own. If it is still unique, the node leads.
//!   Otherwise the node chooses a new id in the next round.
//! - It has the node's round and id but fewer hops, so another node chose the same id. The node
//!   clears the flag and forwards it.
//! - It has a higher round, or a higher id in the same round. The node becomes passive and forwards
//!   it.
//! - It is lower. The node discards it.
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
    /// The latest election that it knows of.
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
    /// It is still a candidate.
    Active {
        /// Its random id.
        lot: Lot,
    },
    /// It is no longer a candidate.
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

/// The messages from a node to its successor.
#[data(Copy, Saved)]
pub enum Message {
    /// A candidate's token.
    Token {
        /// The election.
        epoch: Epoch,
        /// The candidate's random id.
        lot: Lot,
        /// The number of links travelled on arrival.
        hop: u8,
        /// Whether no node so far had the same id.
        unique: bool,
    },
    /// Announces that there is a leader.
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
        self.choose_id(protocol, 1, out);
    }

    pub(super) fn on_message(&mut self, protocol: &Election, message: Message, out: &mut Out) {
        match message {
            Message::Token { epoch, lot, hop, unique } => {
                if epoch > self.epoch {
                    // The node did not call this election, so it is not a candidate.
                    *self = Member { epoch, stance: Stance::Passive };
                }
                let token = Token { lot, hop, unique };
                match self.stance {
                    Stance::Active { lot: own } => self.compare(protocol, own, token, out),
                    Stance::Passive if usize::from(hop) < out.cluster() => {
                        self.forward(token, out);
                    }
                    // The node's own token from before it became passive. A higher node would have
                    // stopped it, so this happens only without hop counts and rounds.
                    Stance::Passive => {}
                    Stance::Asleep => unreachable!("a token wakes a node up"),
                    // With FIFO links no token is left at this point, and one could no longer win.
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

    /// Handles a token at an active node, by the four cases of the paper.
    fn compare(&mut self, protocol: &Election, own: Lot, token: Token, out: &mut Out) {
        let is_own = usize::from(token.hop) == out.cluster();
        if protocol.bug == Some(Bug::RandNoRound)
            && token.lot.id == own.id
            && !(is_own && token.unique)
        {
            out.mark(Bug::RandNoRound.name());
            self.become_leader(out);
        } else if is_own && token.unique {
            self.become_leader(out);
        } else if is_own {
            let round = own.round + 1;
            out.emit(Event::DrawsAgain(round));
            self.choose_id(protocol, round, out);
        } else if token.lot == own {
            self.forward(Token { unique: false, ..token }, out);
        } else if token.lot > own {
            self.stance = Stance::Passive;
            self.forward(token, out);
        }
        // Otherwise the token is lower, and is discarded.
    }

    fn choose_id(&mut self, protocol: &Election, round: u8, out: &mut Out) {
        let Algorithm::Randomized { ids } = protocol.algorithm else {
            unreachable!("only the randomized ring chooses ids")
        };
        let id = out.choose(u32::from(ids)) as u8;
        let lot = Lot { round, id };
        self.stance = Stance::Active { lot };
        let epoch = self.epoch;
        send_next(Message::Token { epoch, lot, hop: 1, unique: true }, out);
    }

    fn become_leader(&mut self, out: &mut Out) {
        self.stance = Stance::Leader;
        out.emit(Event::Leads(self.epoch));
        send_next(Message::Elected { epoch: self.epoch, hop: 1 }, out);
    }

    fn forward(&self, token: Token, out: &mut Out) {
        let Token { lot, hop, unique } = token;
        send_next(Message::Token { epoch: self.epoch, lot, hop: hop + 1, unique }, out);
    }

    /// Returns whether the node has no election in progress.
    pub(super) fn is_idle(&self) -> bool {
        match self.stance {
            Stance::Asleep | Stance::Leader | Stance::Follower => true,
            Stance::Active { .. } | Stance::Passive => false,
        }
    }

    /// Returns the node's leadership status.
    pub(super) fn status(&self) -> Standing {
        match self.stance {
            Stance::Asleep => Standing::Outside,
            Stance::Active { .. } | Stance::Passive => Standing::Open,
            Stance::Leader => Standing::Leads(self.epoch),
            Stance::Follower => Standing::Follows(self.epoch, None),
        }
    }
}

/// A token of the receiver's current election.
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
