//! Replicated data types that converge by merging.
//!
//! Example program: `models/examples/crdt.rs`
//!
//! Every replica has a copy of one value, and clients update any copy without coordination. A
//! partitioned replica keeps working and never refuses an update; in exchange, copies differ for a
//! while. Each replica periodically sends its state to a peer, which *merges* it into its own.
//! States form a semilattice whose join is the merge, so order, duplication and routing do not
//! matter. The eight types are plain values in [`parts::crdt`](crate::parts::crdt); this module is
//! the replication protocol that they share.
//!
//! There are two ways to send ([`Exchange`]):
//!
//! - **The full state** (Almeida et al. 2018, §3). No bookkeeping, but large messages.
//! - **Deltas** (Almeida et al. 2018, algorithm 2). An update returns its delta, a small state that
//!   conveys only that update. A replica buffers deltas, sends each peer those that it has not
//!   acknowledged, and discards them once all peers have. If it cannot know what a peer lacks
//!   (after a crash, only the value and the numbering are on disk), it sends the full state.
//!
//! There are also two kinds of replica ([`Memory`]): those that persist everything, and those that
//! restart empty. The latter continue under a *new id*, because others may still receive their old
//! increments and must not confuse them with new ones.
//!
//! # What is claimed
//!
//! **Explained: each replica's value always matches the specification.** A replica's *past* is the
//! set of updates that it reflects, each with those that it had seen. The type's specification
//! (`Past::meaning`) maps a past to a value without reference to merging. This is what users rely
//! on: no increment is lost or counted twice, an add wins over a concurrent remove, and the later
//! of two writes wins, where "later" respects causality. It is stronger than agreement: replicas
//! that all agree on a wrong value violate it.
//!
//! **Strong list: a sequence behaves as a list, whatever its algorithm.** A replica shows the
//! characters that it has seen inserted and not erased; a new character appears where it was
//! inserted; and everything that replicas ever show is consistent with one total order (Attiya et
//! al. 2016). `Past::meaning` also fixes *which* order, and so is closer to the implementation. The
//! list specification allows two words inserted concurrently at one position to interleave. Here
//! that happens if both are written back to front, as the scenario `interleaving` shows.
//!
//! **Remembering: a replica with a disk never loses an update**, whatever it receives and however
//! often it crashes. Without this invariant, losing the value and the past together would go
//! unnoticed.
//!
//! **Strong convergence: replicas with the same past are equal**, in their whole state and not only
//! in their value.
//!
//! **Merging is idempotent, commutative, associative and monotone** on all values that are merged.
//!
//! **Still owed: the replica that made an update will still send it to every peer that lacks it.**
//!
//! **Healing: without further faults, all replicas converge to the same past**, from every
//! reachable state. For two replicas this is checked on every schedule. With more, each might
//! always pick the same peer, so a single run of at most ten virtual seconds is checked.
//! Simulations check it after faults stop.
//!
//! Each message carries the past of its value. Only the invariants read the past; it never affects
//! the protocol.
//!
//! Not modelled:
//! - Operation-based types, which need causal delivery exactly once and are another protocol.
//! - Membership: a joining replica forks a copy.
//! - Last-writer-wins by wall clock, as in many stores, where a later write is lost if its clock
//!   lags. That is only the bug `clock-behind`.
//! - Sequences that never interleave: two words written concurrently at one position, back to
//!   front, are interleaved, identically at all replicas. `interleaving` shows it.
//! - Garbage collection of tombstones, which requires knowing what all replicas have seen. It
//!   appears only as a bug.
//! - Fairness: with two replicas, every fault-free run must converge; with more, one run is
//!   checked.
//!
//! Sources: M. Shapiro, N. Preguiça, C. Baquero, M. Zawirski, *Conflict-free Replicated Data Types*
//! (SSS 2011), and *A comprehensive study of Convergent and Commutative Replicated Data Types*
//! (INRIA RR-7506, 2011). P. S. Almeida, A. Shoker, C. Baquero, *Delta State Replicated Data
//! Types*, Journal of Parallel and Distributed Computing 111 (2018), arXiv 1603.01529. S.
//! Burckhardt, A. Gotsman, H. Yang, M. Zawirski, *Replicated Data Types: Specification,
//! Verification, Optimality* (POPL 2014). H. Attiya et al., *Specification and Complexity of
//! Collaborative Text Editing* (PODC 2016), as quoted by M. Kleppmann, V. Gomes, D. Mulligan, A.
//! Beresford, *Interleaving Anomalies in Collaborative Text Editors* (PaPoC 2019).

mod bug_effects;
mod bugs;
mod invariants;
mod lists;
pub(crate) mod scenarios;
mod state;
mod view;

use std::fmt;

use serde::{Deserialize, Serialize};
use splitbrain::play::{Label, StateView};
use splitbrain::{NodeId, Outbox, Protocol, Units, data};

use crate::parts::crdt::{Change, Due, Kind};
use crate::parts::dots::ReplicaId;

pub use bugs::Bug;
pub use scenarios::CrdtModel;
pub use state::{Copy, State};

/// The protocol that each replica runs.
#[data(Saved)]
pub struct Replication {
    /// The type of the value.
    pub kind: Kind,
    /// The form in which replicas send updates.
    pub exchange: Exchange,
    /// What survives a crash.
    pub memory: Memory,
    /// The injected bug, if any.
    pub bug: Option<Bug>,
}

/// The form in which replicas send updates.
#[data(Copy, Saved)]
#[serde(rename_all = "kebab-case")]
pub enum Exchange {
    /// The full state, every time.
    States,
    /// The deltas that the peer has not acknowledged.
    Deltas,
}

/// What survives a replica's crash.
#[data(Copy, Saved)]
#[serde(rename_all = "kebab-case")]
pub enum Memory {
    /// Its copy of the value.
    Disk,
    /// Only its incarnation number.
    Nothing,
}

/// The messages between replicas.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Message {
    /// The sender's full state.
    State(Copy),
    /// The join of the unacknowledged deltas, and the number of the last one.
    Delta(Copy, u32),
    /// Acknowledges all deltas up to a number.
    Acknowledge(u32),
}

/// Shows a message's value and the updates that it reflects.
impl fmt::Debug for Message {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Message::State(copy) => write!(f, "State({} of {:?})", copy.value.value(), copy.past),
            Message::Delta(copy, upto) => {
                write!(f, "Delta({} of {:?}, up to {upto})", copy.value.value(), copy.past)
            }
            Message::Acknowledge(upto) => write!(f, "Acknowledge({upto})"),
        }
    }
}

/// The only timer.
#[data(Copy, Saved)]
#[serde(rename_all = "kebab-case")]
pub enum Timer {
    /// Time to gossip to a peer.
    Gossip,
}

/// The events emitted by a replica.
#[data(Copy)]
pub enum Event {
    /// The replica received new updates from that peer.
    Learned(NodeId),
}

impl Protocol for Replication {
    type State = State;
    type Message = Message;
    type Timer = Timer;
    type Input = Change;
    type Event = Event;

    fn start(&self, out: &mut Outbox<Self>) -> State {
        set_gossip(out);
        State::fresh(self.kind, out.me(), 0)
    }

    fn accepts(&self, _: NodeId, state: &State, change: &Change) -> bool {
        state.copy.value.admits(*change)
    }

    fn on_input(&self, state: &mut State, change: Change, out: &mut Outbox<Self>) {
        let delta = self.update(&mut state.copy.value, change, out);
        let dot = state.copy.past.record(ReplicaId::with_incarnation(out.me(), state.life), change);
        if self.exchange == Exchange::Deltas {
            state.deltas.push(Copy { value: delta, past: state.copy.past.only(dot) });
        }
    }

    fn on_timeout(&self, state: &mut State, Timer::Gossip: Timer, out: &mut Outbox<Self>) {
        set_gossip(out);
        let peers: Vec<NodeId> = out.peers().collect();
        let to = out.pick(&peers);
        match self.exchange {
            Exchange::States => {
                out.send(to, Message::State(state.copy.clone()));
                if self.bug == Some(Bug::EarlyCollection) {
                    self.collect_tombstones(&mut state.copy.value, out);
                }
            }
            Exchange::Deltas => {
                let end = state.deltas.end();
                let message = match state.deltas.due(to) {
                    Due::Nothing => return,
                    Due::Deltas(missing) => Copy::joined(out.me().into(), missing),
                    Due::Everything => state.copy.clone(),
                };
                out.send(to, Message::Delta(message, end));
                if out.triggers(self.bug, Bug::DeltaNoAck, Bug::name) {
                    state.deltas.acknowledge(to, end, &peers);
                }
            }
        }
    }

    fn on_message(
        &self,
        state: &mut State,
        from: NodeId,
        message: Message,
        out: &mut Outbox<Self>,
    ) {
        match message {
            Message::State(theirs) => drop(self.merge_remote(state, from, &theirs, out)),
            Message::Delta(theirs, upto) => {
                if self.merge_remote(state, from, &theirs, out) {
                    if self.bug == Some(Bug::DeltaResetOnMerge) {
                        self.forget_deltas(state, out);
                    }
                    state.deltas.push(theirs);
                }
                out.send(from, Message::Acknowledge(upto));
            }
            Message::Acknowledge(upto) => {
                let peers: Vec<NodeId> = out.peers().collect();
                state.deltas.acknowledge(from, upto, &peers);
            }
        }
    }

    /// Ignores states that are already included, which stay included if replicas forget nothing. A
    /// bug may break that.
    fn ignores(&self, _: NodeId, state: &State, _: NodeId, message: &Message) -> bool {
        match message {
            Message::State(theirs) => {
                self.bug.is_none()
                    && self.memory == Memory::Disk
                    && state.copy.value.includes(&theirs.value)
                    && state.copy.past.includes(&theirs.past)
            }
            // A delta is acknowledged even if it is already known.
            Message::Delta(..) => false,
            // It may matter after a crash.
            Message::Acknowledge(_) => false,
        }
    }

    fn restart(&self, crashed: &State, out: &mut Outbox<Self>) -> State {
        set_gossip(out);
        match self.memory {
            Memory::Disk => State { deltas: crashed.deltas.after_crash(), ..crashed.clone() },
            Memory::Nothing => {
                let mut state = State::fresh(self.kind, out.me(), crashed.life + 1);
                if out.triggers(self.bug, Bug::IdReuse, Bug::name) {
                    state.copy.value = state.copy.value.fork(out.me().into());
                }
                state
            }
        }
    }

    fn describe_state(&self, state: &State, view: &mut StateView) {
        view::state(state, view);
    }

    fn describe_event(&self, Event::Learned(_): &Event) -> Option<Label> {
        Some(Label::hidden())
    }

    fn describe_message(&self, message: &Message) -> Option<Label> {
        view::message(message)
    }
}

impl Replication {
    /// Merges a peer's state. Returns whether it contained anything new.
    fn merge_remote(
        &self,
        state: &mut State,
        from: NodeId,
        theirs: &Copy,
        out: &mut Outbox<Self>,
    ) -> bool {
        let before = state.copy.value.clone();
        if self.bug == Some(Bug::CopyReplaced) && !theirs.past.includes(&state.copy.past) {
            out.mark(Bug::CopyReplaced.name());
            state.copy = theirs.clone();
            state.copy.value = theirs.value.fork(ReplicaId::with_incarnation(out.me(), state.life));
        } else {
            self.merge(&mut state.copy.value, &theirs.value, out);
            state.copy.past.merge(&theirs.past);
        }
        let changed = state.copy.value != before;
        if changed {
            out.emit(Event::Learned(from));
        }
        changed
    }
}

/// Sets the gossip timer.
fn set_gossip(out: &mut Outbox<Replication>) {
    out.set_timer(Timer::Gossip, 100.ms()..200.ms());
}
