//! The state and messages of a replica.

use std::fmt;

use splitbrain::{ClientId, NodeId, Terms, data};

use crate::parts::ballot::Ballot;
use crate::parts::machine::{Applied, Request, Serial, StateMachine};

/// A position in the command sequence, decided by its own instance of Paxos. Slots count from 1; 0
/// precedes the first.
#[data(Copy, Default, Saved)]
#[serde(transparent)]
pub struct Slot(pub u32);

impl Slot {
    /// Returns the slot after this one.
    pub fn next(self) -> Slot {
        Slot(self.0 + 1)
    }
}

impl fmt::Display for Slot {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

/// A sparse map from slots to values, in slot order.
#[data(Saved)]
#[serde(transparent)]
pub struct Slots<T>(Vec<(Slot, T)>);

impl<T> Slots<T> {
    /// Creates an empty map.
    pub fn new() -> Slots<T> {
        Slots(Vec::new())
    }

    /// Returns the value of `slot`.
    pub fn get(&self, slot: Slot) -> Option<&T> {
        self.search(slot).ok().map(|index| &self.0[index].1)
    }

    /// Returns the value of `slot` mutably.
    pub fn get_mut(&mut self, slot: Slot) -> Option<&mut T> {
        self.search(slot).ok().map(|index| &mut self.0[index].1)
    }

    /// Returns whether `slot` has a value.
    pub fn has(&self, slot: Slot) -> bool {
        self.search(slot).is_ok()
    }

    /// Sets the value of `slot`.
    pub fn set(&mut self, slot: Slot, value: T) {
        match self.search(slot) {
            Ok(index) => self.0[index].1 = value,
            Err(index) => self.0.insert(index, (slot, value)),
        }
    }

    /// Removes and returns the value of `slot`.
    pub fn take(&mut self, slot: Slot) -> Option<T> {
        self.search(slot).ok().map(|index| self.0.remove(index).1)
    }

    /// Returns the last occupied slot, or 0.
    pub fn last(&self) -> Slot {
        self.0.last().map_or(Slot(0), |(slot, _)| *slot)
    }

    /// Returns the occupied slots and their values, in order.
    pub fn iter(&self) -> impl Iterator<Item = (Slot, &T)> {
        self.0.iter().map(|(slot, value)| (*slot, value))
    }

    /// Returns the entries from `first` on.
    pub fn from(&self, first: Slot) -> Slots<T>
    where
        T: Clone,
    {
        Slots(self.slice_from(first).to_vec())
    }

    /// Returns the entries from `first` on, as a slice.
    fn slice_from(&self, first: Slot) -> &[(Slot, T)] {
        &self.0[self.0.partition_point(|(slot, _)| *slot < first)..]
    }

    fn search(&self, slot: Slot) -> Result<usize, usize> {
        self.0.binary_search_by_key(&slot, |(key, _)| *key)
    }
}

impl<C> Slots<Proposal<C>> {
    /// Declares the rounds of the proposals as recorded terms.
    pub(super) fn visit_rounds(&mut self, terms: &mut Terms<'_>) {
        for (_, proposal) in &mut self.0 {
            terms.recorded(&mut proposal.ballot.round);
        }
    }
}

impl<T> Default for Slots<T> {
    fn default() -> Self {
        Slots::new()
    }
}

impl<T> IntoIterator for Slots<T> {
    type Item = (Slot, T);
    type IntoIter = std::vec::IntoIter<(Slot, T)>;

    fn into_iter(self) -> Self::IntoIter {
        self.0.into_iter()
    }
}

/// The value of a slot.
#[data(Saved)]
#[serde(rename_all = "snake_case", deny_unknown_fields)]
pub enum Value<C> {
    /// A command that leaves the state machine unchanged (*Paxos Made Simple*, §3).
    NoOp,
    /// A client's command.
    Command(Request<C>),
}

impl<C: std::fmt::Debug> std::fmt::Display for Value<C> {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            Value::NoOp => f.write_str("a no-op"),
            Value::Command(request) => write!(f, "{request}"),
        }
    }
}

/// A value with its ballot, as acceptors accept it. With its slot, it is a *pvalue* of *Paxos Made
/// Moderately Complex*.
#[data(Saved)]
#[serde(deny_unknown_fields)]
pub struct Proposal<C> {
    /// The ballot.
    pub ballot: Ballot,
    /// The value.
    pub value: Value<C>,
}

/// A leader's proposal that is not yet known to be chosen.
#[data]
pub struct Pending<C> {
    /// The value.
    pub value: Value<C>,
    /// The acceptors that are known to have accepted it, in order.
    pub accepted_by: Vec<NodeId>,
}

/// A replica's role, with the volatile state specific to it. Candidates and leaders act under their
/// promised ballot, which is their own.
#[data]
pub enum Role<C> {
    /// Responds to leaders and candidates.
    Follower,
    /// Runs phase 1 for all slots at once.
    Candidate {
        /// The acceptors that have promised, itself included, in order.
        promises: Vec<NodeId>,
        /// The highest-ballot proposal that they reported for each slot.
        reported: Slots<Proposal<C>>,
    },
    /// Has completed phase 1, and runs phase 2 for each slot.
    Leader {
        /// Its proposals that are not yet known to be chosen.
        pending: Slots<Pending<C>>,
    },
}

/// The state of one replica, which is an acceptor, a learner and at times a leader.
#[data]
pub struct State<S: StateMachine> {
    /// The acceptor's promise to reject lower ballots. The ballot's proposer is the presumed
    /// leader. Durable.
    pub promised: Ballot,
    /// The acceptor's last accepted proposal for each slot. Durable.
    pub accepted: Slots<Proposal<S::Operation>>,
    /// The values that the learner knows to be chosen. Durable.
    pub chosen: Slots<Value<S::Operation>>,
    /// The last executed slot, which precedes PMMC's `slot_out`. Durable.
    pub executed: Slot,
    /// The state machine with all executed slots applied. Durable.
    pub applied: Applied<S>,
    /// The server's role. Volatile.
    pub role: Role<S::Operation>,
}

impl<S: StateMachine> State<S> {
    /// Returns whether it leads.
    pub fn leads(&self) -> bool {
        matches!(self.role, Role::Leader { .. })
    }

    /// Returns whether it has proposed that command in its ballot, and not executed it.
    pub fn proposes(&self, request: &Request<S::Operation>) -> bool {
        let unexecuted = self.accepted.slice_from(self.executed.next());
        unexecuted.iter().any(|(_, proposal)| {
            proposal.ballot == self.promised
                && matches!(&proposal.value, Value::Command(command) if command == request)
        })
    }

    /// Returns the presumed leader, unless that is this replica. It may not have completed phase 1.
    pub fn knows_leader(&self, me: NodeId) -> Option<NodeId> {
        let proposer = self.promised.proposer;
        (self.promised > Ballot::NONE && proposer != me).then_some(proposer)
    }
}

/// The messages between replicas.
#[data(Saved)]
#[serde(rename_all = "snake_case", deny_unknown_fields)]
pub enum Message<C> {
    /// Phase 1a, for all slots from `first` on.
    Prepare {
        /// The candidate's ballot.
        ballot: Ballot,
        /// The first slot that the candidate has not executed. It knows all earlier ones.
        first: Slot,
    },
    /// Phase 1b: the sender rejects lower ballots from now on.
    Promise {
        /// The ballot that is promised.
        ballot: Ballot,
        /// The sender's accepted proposals from the candidate's first slot on.
        accepted: Slots<Proposal<C>>,
    },
    /// Phase 2a: accept this value in this slot.
    Accept {
        /// The leader's ballot.
        ballot: Ballot,
        /// The slot.
        slot: Slot,
        /// The value.
        value: Value<C>,
    },
    /// Phase 2b: the sender has accepted what was proposed for that slot.
    Accepted {
        /// The ballot.
        ballot: Ballot,
        /// The slot.
        slot: Slot,
    },
    /// A nack: the sender has promised a higher ballot than that of the request.
    Preempted {
        /// The higher ballot.
        by: Ballot,
    },
    /// Announces a slot's chosen value.
    Chosen {
        /// The slot.
        slot: Slot,
        /// The value.
        value: Value<C>,
    },
    /// The leader's heartbeat.
    Heartbeat {
        /// Its ballot.
        ballot: Ballot,
        /// The last slot it has executed.
        executed: Slot,
    },
    /// Requests the chosen values from a slot on.
    Learn {
        /// The first slot that the sender has not executed.
        first: Slot,
    },
    /// The response to `Learn`.
    Learned {
        /// The chosen values, by slot.
        values: Slots<Value<C>>,
    },
    /// A client's command, for the leader.
    Forward(Request<C>),
}

impl<C> Message<C> {
    /// Returns the ballot, if this is a request to an acceptor.
    pub fn request_ballot(&self) -> Option<Ballot> {
        match self {
            Message::Prepare { ballot, .. }
            | Message::Accept { ballot, .. }
            | Message::Heartbeat { ballot, .. } => Some(*ballot),
            Message::Promise { .. }
            | Message::Accepted { .. }
            | Message::Preempted { .. }
            | Message::Chosen { .. }
            | Message::Learn { .. }
            | Message::Learned { .. }
            | Message::Forward(_) => None,
        }
    }
}

/// The names of a replica's timers.
#[data(Copy, Saved)]
#[serde(rename_all = "snake_case")]
pub enum Timer {
    /// The election timeout of followers and candidates.
    Election,
    /// A leader's interval for sending heartbeats and resending what may be lost.
    Heartbeat,
}

/// The events emitted by a replica.
#[data]
pub enum Event<S: StateMachine> {
    /// The replica became the leader of a ballot.
    Leads {
        /// The ballot.
        ballot: Ballot,
    },
    /// A new leader proposed a value that was accepted in an earlier ballot.
    TookOver {
        /// The slot.
        slot: Slot,
    },
    /// It accepted a proposal.
    Accepted {
        /// The slot.
        slot: Slot,
        /// The proposal.
        proposal: Proposal<S::Operation>,
    },
    /// The replica caught up on missed slots.
    CaughtUp {
        /// The last slot it has executed now.
        executed: Slot,
    },
    /// The replica executed a slot.
    Executed {
        /// The slot.
        slot: Slot,
        /// The value.
        value: Value<S::Operation>,
    },
    /// The leader answered a client.
    Replied {
        /// The client.
        client: ClientId,
        /// The serial number of the request.
        serial: Serial,
        /// The response.
        output: S::Output,
    },
}
