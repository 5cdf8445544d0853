//! The ring algorithm: the highest id to complete the ring wins.
//!
//! Chang & Roberts, *An Improved Algorithm for Decentralized Extrema-Finding in Circular
//! Configurations of Processes* (1979). Nodes have unique ids and form a unidirectional ring with
//! unbounded message delays.
//!
//! **An election.** The caller sends its id to the next node. A higher node discards the id, and
//! sends its own if it is not yet a *participant*. A lower node forwards the id and becomes a
//! participant. So only the highest id completes the ring; its node becomes leader and sends
//! `Elected` around the ring. Several nodes may call the same election: a higher participant
//! discards lower ids, because its own is already in flight. If all nodes call, this takes n log n
//! messages on average, and n² at worst, when ids descend along the ring.
//!
//! **The order of ids** determines how far they travel. If they ascend, only the highest is ever
//! forwarded. If they descend, each id is forwarded until the highest node discards it. The paper
//! calls this *selective message extinction*. It is the only addition to Le Lann's ring (1977),
//! where every id travels the whole ring.
//!
//! **Epochs.** The paper has one election and no crashes. Here elections are numbered: a new one
//! takes the greatest known epoch plus one, every node adopts the greatest epoch that it sees, and
//! messages of lower epochs are dropped.
//!
//! **Crashes and restarts.** A perfect failure detector reports crashes
//! ([`crate::parts::detector`]). Nodes skip suspected nodes, which closes the ring again. Messages
//! in the gap are lost, hence the rule: *a node whose successor or leader has crashed begins a new
//! election*. A restarted node sends `Join` to all; it is trusted again, and by the same rule its
//! predecessor begins an election. The paper leaves all this to the reader, and there are corner
//! cases. A restarted node must not rejoin its old election, or its id would circulate twice, so it
//! moves to the next epoch. Others may not know that epoch, so when it sees an election of a lower
//! one, it calls an election in its own.
//!
//! **The id of a crashed node** can never return to its sender. Forwarded past the gap, it would
//! circulate forever, because every node on the way is lower. But a node skips only nodes that it
//! suspects, so it knows that the id's owner is down: it treats the id as the lowest and sends its
//! own instead. (Just dropping it could end the election and leave a lone survivor without a
//! leader.) However, nodes that forwarded the dead id still wait for it and discard lower ids. So
//! if one of them may be higher than the node before the gap, that node begins a new election
//! instead. (With ascending ids there is no such node.) As a result no election message passes a
//! node twice, which is checked as an invariant. A crashed leader's `Elected` also reaches that
//! node, and triggers a new election.
//!
//! **Why there is at most one leader.** To win, an id must pass every live node. A node that
//! already leads in that epoch, or knows the leader, drops it, and the higher of two candidates
//! discards the lower one's id. This depends on the failure detector but not on timing: if a live
//! node were suspected, two halves of the ring could each elect a leader.

use splitbrain::internal::digits;
use splitbrain::{NodeId, Outbox, data};

use super::{Algorithm, Bug, Election, Epoch, Event, Standing};
use crate::parts::detector::{Suspect, Suspects};

/// The state of a node. Only the epoch survives a crash.
#[data(Default)]
pub struct Member {
    /// The greatest epoch that it has seen.
    pub epoch: Epoch,
    /// Whether the node has sent its own id, or forwarded a higher one, in that election.
    pub participant: bool,
    /// The winner of that election, if known.
    pub leader: Option<NodeId>,
    /// The nodes that it skips.
    pub suspects: Suspects,
}

/// The messages between nodes.
#[data(Copy, Saved)]
pub enum Message {
    /// Around the ring: a candidate's id.
    Election {
        /// The election.
        epoch: Epoch,
        /// The candidate, which wins if the message returns to it.
        candidate: NodeId,
    },
    /// Around the ring: the result.
    Elected {
        /// The election.
        epoch: Epoch,
        /// The winner.
        leader: NodeId,
    },
    /// To all nodes: the sender has restarted, and this is its epoch.
    Join(Epoch),
}

type Out = Outbox<Election>;

impl Member {
    /// A restarted node has forgotten its suspects and its leader, and announces itself. Only the
    /// epoch is on disk. Its id may still be in flight in that epoch, so it moves to the next.
    pub(super) fn restart(&self, out: &mut Out) -> Member {
        let epoch = self.epoch.next();
        out.broadcast(Message::Join(epoch).into());
        Member { epoch, ..Member::default() }
    }

    /// Starts the election of `epoch`.
    pub(super) fn elect(&mut self, protocol: &Election, epoch: Epoch, out: &mut Out) {
        self.advance_epoch(epoch);
        self.send_own_id(protocol, out);
    }

    /// Handles a report of the failure detector.
    pub(super) fn on_suspect(&mut self, protocol: &Election, report: Suspect, out: &mut Out) {
        let Suspect(node) = report;
        let affected = self.is_leader_or_successor(protocol, node, out);
        self.suspects.suspect(report);
        if affected {
            self.elect(protocol, self.epoch.next(), out);
        }
    }

    pub(super) fn on_message(
        &mut self,
        protocol: &Election,
        from: NodeId,
        message: Message,
        out: &mut Out,
    ) {
        match message {
            Message::Election { epoch, candidate } => {
                self.advance_epoch(epoch);
                if epoch == self.epoch && self.leader.is_none() {
                    self.on_election(protocol, from, candidate, out);
                } else if self.is_idle() {
                    // The message is of an older election, so this restarted node calls one in its
                    // own epoch.
                    self.send_own_id(protocol, out);
                }
            }
            Message::Elected { epoch, leader } => {
                self.advance_epoch(epoch);
                if epoch == self.epoch && self.leader.is_none() {
                    self.on_elected(protocol, leader, out);
                }
            }
            Message::Join(epoch) => {
                self.suspects.trust(from);
                if self.is_leader_or_successor(protocol, from, out) {
                    self.elect(protocol, self.epoch.max(epoch).next(), out);
                }
            }
        }
    }

    /// Handles a candidate's id in the current election.
    fn on_election(&mut self, protocol: &Election, from: NodeId, candidate: NodeId, out: &mut Out) {
        let me = out.me();
        let orphaned = self.skips(protocol, candidate, out)
            && !out.triggers(protocol.bug, Bug::RingInitiatorCrash, Bug::name);
        if candidate > me && !orphaned {
            self.participant = true;
            self.forward(protocol, candidate, out);
        } else if candidate == me && self.participant {
            self.participant = false;
            self.leader = Some(me);
            out.emit(Event::Leads(self.epoch));
            self.send_next(protocol, Message::Elected { epoch: self.epoch, leader: me }, out);
        } else if orphaned && self.is_awaited_above(candidate, out) {
            self.elect(protocol, self.epoch.next(), out);
        } else if !self.participant || out.triggers(protocol.bug, Bug::RingNoParticipant, Bug::name)
        {
            self.send_own_id(protocol, out);
        } else if !orphaned && out.triggers(protocol.bug, Bug::RingPassesLower, Bug::name) {
            self.forward(protocol, candidate, out);
        } else {
            // Discard the id, because a higher one is in flight.
            out.emit(Event::Swallows { candidate, from });
        }
    }

    /// Handles the announcement of the current election's winner.
    fn on_elected(&mut self, protocol: &Election, leader: NodeId, out: &mut Out) {
        // No default search gets into this branch: a node starts a new election when it begins to
        // skip its successor, so the announcement is outdated by then.
        if self.skips(protocol, leader, out) {
            return self.elect(protocol, self.epoch.next(), out);
        }
        self.participant = false;
        self.leader = Some(leader);
        self.send_next(protocol, Message::Elected { epoch: self.epoch, leader }, out);
    }

    /// Adopts `epoch` if it is later, and forgets the previous election.
    fn advance_epoch(&mut self, epoch: Epoch) {
        if epoch > self.epoch {
            self.epoch = epoch;
            self.participant = false;
            self.leader = None;
        }
    }

    /// Becomes a participant and sends its own id.
    fn send_own_id(&mut self, protocol: &Election, out: &mut Out) {
        self.participant = true;
        let epoch = self.epoch;
        let candidate = out.me();
        self.send_next(protocol, Message::Election { epoch, candidate }, out);
    }

    fn forward(&mut self, protocol: &Election, candidate: NodeId, out: &mut Out) {
        let epoch = self.epoch;
        out.emit(Event::Passes { epoch, candidate });
        self.send_next(protocol, Message::Election { epoch, candidate }, out);
    }

    /// Sends to the next node that is not suspected.
    fn send_next(&self, protocol: &Election, message: Message, out: &mut Out) {
        out.send(self.successor(protocol, out), message.into());
    }

    /// Returns the next node that is not suspected, or this one if all others are.
    fn successor(&self, protocol: &Election, out: &Out) -> NodeId {
        let mut others = protocol.successors(out.me(), out.cluster());
        others.find(|&node| !self.suspects.contains(node)).unwrap_or(out.me())
    }

    /// Returns whether the node has seen nothing of its current election, as after a restart.
    fn is_idle(&self) -> bool {
        !self.participant && self.leader.is_none()
    }

    /// Returns whether a higher node may have forwarded that id and be waiting for it: one that is
    /// lower than the id and is not suspected.
    fn is_awaited_above(&self, candidate: NodeId, out: &Out) -> bool {
        let mut between = (out.me().index() + 1..candidate.index()).map(NodeId::at);
        between.any(|node| !self.suspects.contains(node))
    }

    /// Returns whether `node` lies between this node and its successor.
    fn skips(&self, protocol: &Election, node: NodeId, out: &Out) -> bool {
        let others = protocol.successors(out.me(), out.cluster());
        others.take_while(|&other| self.suspects.contains(other)).any(|skipped| skipped == node)
    }

    /// Returns whether `node` is this node's leader or successor, so that its crash or restart
    /// requires an election.
    fn is_leader_or_successor(&self, protocol: &Election, node: NodeId, out: &Out) -> bool {
        self.leader == Some(node) || self.successor(protocol, out) == node
    }

    /// Returns the leadership status of node `me`.
    pub(super) fn status(&self, me: NodeId) -> Standing {
        match self.leader {
            Some(leader) if leader == me => Standing::Leads(self.epoch),
            Some(leader) => Standing::Follows(self.epoch, Some(leader)),
            None if self.epoch == Epoch::default() => Standing::Outside,
            None => Standing::Open,
        }
    }
}

impl Election {
    /// Returns the other nodes in ring order, starting after `me`.
    pub(super) fn successors(&self, me: NodeId, nodes: usize) -> impl Iterator<Item = NodeId> {
        let index = self.position(me, nodes);
        (1..nodes).map(move |step| self.node_at((index + step) % nodes, nodes))
    }

    fn position(&self, node: NodeId, nodes: usize) -> usize {
        let position = (0..nodes).find(|&position| self.node_at(position, nodes) == node);
        position.expect("every node is on the ring")
    }

    fn node_at(&self, position: usize, nodes: usize) -> NodeId {
        match self.algorithm {
            Algorithm::RingInOrder { order } => {
                NodeId(digits::item(order.into(), nodes, position) - 1)
            }
            Algorithm::Ring | Algorithm::Bully | Algorithm::Randomized { .. } => {
                NodeId::at(position)
            }
        }
    }
}

impl From<Message> for super::Message {
    fn from(message: Message) -> super::Message {
        super::Message::Ring(message)
    }
}
