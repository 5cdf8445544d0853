//! Leader election: three algorithms with one interface.
//!
//! Example program: `models/examples/elections.rs`
//!
//! An election is *called* when no leader is known or the leader has crashed. It makes one node the
//! leader and informs the others. The three algorithms do this under very different assumptions:
//!
//! | algorithm | nodes know | network | failure detection | tolerates |
//! |---|---|---|---|---|
//! | [`bully`] | all ids | any to any, FIFO, bounded delay | timeouts | crashes and restarts |
//! | [`ring`] | all ids | to the next that is up | a perfect detector | crashes and restarts |
//! | [`randomized`] | their number | to the next, FIFO | none | no faults |
//!
//! Each has its own file, which can be read alongside its paper. This module has what they share:
//! the protocol that delegates to the chosen algorithm, and a node's algorithm-independent status,
//! its [`Standing`]. Each scenario belongs to one algorithm.
//!
//! On the ring with unique ids, a node discards any lower id, so only the highest completes the
//! ring. Chang & Roberts call that *selective message extinction*. How far the other ids travel
//! depends on their order, which the parameter `order` sets: ascending ids are discarded by the
//! next node, while descending ids travel as far as the highest node.
//!
//! # What is claimed
//!
//! **Safety: two live nodes never lead in the same epoch at the same moment.** An [`Epoch`] numbers
//! an election; both rings carry it in their messages. The bully algorithm has a single epoch,
//! because it halts all nodes before one leads, so there two live nodes never lead at once. The
//! claim covers only live nodes at one moment. No election without a majority can guarantee more: a
//! node that restarts after all others have crashed leads in epochs in which others led before.
//!
//! **Quiescence: when no messages are in flight, all nodes that know a live leader know the same
//! one; if no timer or crash report is pending either, all nodes know one.** This is part of "there
//! is eventually a leader". It catches every system that *stops* without one, such as a node
//! waiting for a crashed peer or a message lost in a broken ring. It cannot catch a system that
//! never stops: endless elections, a message that circulates forever, or random ids that always
//! tie. A separate invariant catches circulating messages (no election message passes a node
//! twice). Ties end with probability one but not with certainty, so instead each simulation ends
//! with a fault-free phase in which an election must succeed.
//!
//! **After crashes stop, all live nodes in the bully algorithm agree on one leader**, on every
//! schedule. This assumes that a timeout implies a crash.
//!
//! **One branch is outside the default explorations:** a ring node is asked to announce a leader that
//! it skips. A node starts a new election when it begins to skip its successor, so the announcement
//! is outdated by then.
//!
//! Not modelled:
//! - The leader's task, because it does not affect the election.
//! - The bully's third phase, Ready, which hands out the task.
//! - The bully algorithm's periodic check of the nodes: a restarted node calls an election.
//! - Partial knowledge of the ring: the paper's nodes know only their successor, while these know
//!   all nodes in order to skip crashed ones.
//! - Byzantine nodes, and a cluster that grows or shrinks.
//! - Elections by majority, as in Raft and ZAB.
//! - Crashes on the anonymous ring, which must know its own size.
//! - Fairness: only simulations check that random ids eventually differ.
//!
//! Sources: H. Garcia-Molina, *Elections in a Distributed Computing System*, IEEE Transactions on
//! Computers C-31(1), 1982. E. Chang, R. Roberts, *An Improved Algorithm for Decentralized
//! Extrema-Finding in Circular Configurations of Processes*, CACM 22(5), 1979. A. Itai, M. Rodeh,
//! *Symmetry Breaking in Distributed Networks*, Information and Computation 88(1), 1990.
//! W. Fokkink, J. Pang, *Variations on Itai-Rodeh Leader Election for Anonymous Rings and their
//! Analysis in PRISM*, Journal of Universal Computer Science 12(8), 2006. T. Chandra, S. Toueg,
//! *Unreliable Failure Detectors for Reliable Distributed Systems*, JACM 43(2), 1996.

mod bugs;
pub mod bully;
mod invariants;
pub mod randomized;
pub mod ring;
mod scenarios;
mod view;

use std::fmt;

use serde::{Deserialize, Serialize};
use splitbrain::play::{Label, StateView};
use splitbrain::{Node, NodeId, Outbox, Protocol, data};

use crate::parts::detector::Suspect;

pub use bugs::Bug;
pub use invariants::Passed;
pub use scenarios::ElectionModel;

/// The protocol that each node of an election runs.
#[data(Saved)]
pub struct Election {
    /// The election algorithm.
    pub algorithm: Algorithm,
    /// The injected bug, if any.
    pub bug: Option<Bug>,
}

/// The election algorithm.
#[data(Copy, Saved)]
#[serde(rename_all = "kebab-case")]
pub enum Algorithm {
    /// The highest node that answers in time takes over: Garcia-Molina 1982.
    Bully,
    /// The highest id to complete the ring wins: Chang & Roberts 1979. Ids ascend along the ring.
    Ring,
    /// The ring algorithm with ids in a given order.
    RingInOrder {
        /// The ring order, one digit per node: 321 is n2, n1, n0.
        order: u32,
    },
    /// Anonymous nodes choose random ids: Itai & Rodeh 1990.
    Randomized {
        /// The number of ids to choose from.
        ids: u8,
    },
}

/// The number of an election, from 1; 0 is before the first.
#[data(Copy, Default, Saved)]
pub struct Epoch(pub u32);

impl Epoch {
    /// Returns the next epoch.
    pub fn next(self) -> Epoch {
        Epoch(self.0 + 1)
    }
}

impl fmt::Display for Epoch {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

/// The state of one node.
#[data]
pub enum State {
    /// A node of the bully algorithm.
    Bully(bully::Member),
    /// A node of the ring.
    Ring(ring::Member),
    /// A node of the randomized ring.
    Randomized(randomized::Member),
}

/// The messages between nodes.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum Message {
    /// A message of the bully algorithm.
    Bully(bully::Message),
    /// A message of the ring.
    Ring(ring::Message),
    /// A message of the randomized ring.
    Randomized(randomized::Message),
}

/// Formats as the inner message, because a trace has only one algorithm.
impl fmt::Debug for Message {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Message::Bully(message) => message.fmt(f),
            Message::Ring(message) => message.fmt(f),
            Message::Randomized(message) => message.fmt(f),
        }
    }
}

/// An external request to a node.
#[data(Copy, Saved)]
pub enum Input {
    /// Call an election.
    Elect,
    /// The failure detector reports a crash.
    Report(Suspect),
}

/// The events emitted by a node.
#[data(Copy)]
pub enum Event {
    /// The node became the leader.
    Leads(Epoch),
    /// The node forwarded a candidate's election message along the ring.
    Passes {
        /// The election.
        epoch: Epoch,
        /// The candidate, which wins if the message returns to it.
        candidate: NodeId,
    },
    /// The node discarded an election message, because a higher one is in flight.
    Swallows {
        /// The candidate, which wins if the message returns to it.
        candidate: NodeId,
        /// The sender: the candidate itself, or a node that forwarded the message.
        from: NodeId,
    },
    /// The node's random id tied with another, and it chooses again in that round.
    DrawsAgain(u8),
}

/// A node's leadership status, common to all algorithms.
#[data(Copy)]
pub enum Standing {
    /// It knows no leader, and has heard of no election.
    Outside,
    /// It knows no leader yet.
    Open,
    /// It leads.
    Leads(Epoch),
    /// It follows another node, whose id it knows unless nodes are anonymous.
    Follows(Epoch, Option<NodeId>),
}

impl State {
    /// Returns the leadership status of node `me`.
    pub fn standing(&self, me: NodeId) -> Standing {
        match self {
            State::Bully(member) => member.status(me),
            State::Ring(member) => member.status(me),
            State::Randomized(member) => member.status(),
        }
    }
}

impl Protocol for Election {
    type State = State;
    type Message = Message;
    type Timer = bully::Timer;
    type Input = Input;
    type Event = Event;

    fn start(&self, out: &mut Outbox<Self>) -> State {
        match self.algorithm {
            Algorithm::Bully => State::Bully(bully::Member::start(out)),
            Algorithm::Ring | Algorithm::RingInOrder { .. } => State::Ring(ring::Member::default()),
            Algorithm::Randomized { .. } => State::Randomized(randomized::Member::default()),
        }
    }

    fn on_message(
        &self,
        state: &mut State,
        from: NodeId,
        message: Message,
        out: &mut Outbox<Self>,
    ) {
        match (state, message) {
            (State::Bully(member), Message::Bully(inner)) => {
                member.on_message(self, from, inner, out)
            }
            (State::Ring(member), Message::Ring(inner)) => {
                member.on_message(self, from, inner, out)
            }
            (State::Randomized(member), Message::Randomized(inner)) => {
                member.on_message(self, inner, out)
            }
            (state, message) => unreachable!("mixed algorithms: {message:?} at {state:?}"),
        }
    }

    fn on_timeout(&self, state: &mut State, timer: bully::Timer, out: &mut Outbox<Self>) {
        match state {
            State::Bully(member) => member.on_timeout(self, timer, out),
            State::Ring(_) | State::Randomized(_) => unreachable!("rings set no {timer:?}"),
        }
    }

    fn accepts(&self, me: NodeId, state: &State, input: &Input) -> bool {
        match (state, input) {
            (State::Bully(member), Input::Elect) => member.is_normal(),
            // Only the leader's crash matters. An election reveals which other nodes are up.
            (State::Bully(member), Input::Report(Suspect(node))) => member.follows(*node),
            (State::Ring(member), Input::Elect) => !member.participant,
            (State::Ring(member), Input::Report(Suspect(node))) => {
                me != *node && !member.suspects.contains(*node)
            }
            (State::Randomized(member), Input::Elect) => member.is_idle(),
            // Anonymous nodes cannot receive crash reports.
            (State::Randomized(_), Input::Report(_)) => false,
        }
    }

    fn on_input(&self, state: &mut State, input: Input, out: &mut Outbox<Self>) {
        match (state, input) {
            (State::Bully(member), Input::Elect | Input::Report(_)) => member.elect(self, out),
            (State::Ring(member), Input::Elect) => member.elect(self, member.epoch.next(), out),
            (State::Ring(member), Input::Report(report)) => member.on_suspect(self, report, out),
            (State::Randomized(member), Input::Elect) => member.elect(self, out),
            (State::Randomized(_), Input::Report(_)) => {
                unreachable!("anonymous nodes accept no reports")
            }
        }
    }

    fn restart(&self, crashed: &State, out: &mut Outbox<Self>) -> State {
        match crashed {
            State::Bully(_) => State::Bully(bully::Member::restart(self, out)),
            State::Ring(member) => State::Ring(member.restart(out)),
            State::Randomized(_) => unreachable!("anonymous nodes never crash"),
        }
    }

    fn assumes(&self) -> Option<String> {
        let has_detector = !matches!(self.algorithm, Algorithm::Randomized { .. });
        has_detector.then(|| "`Suspect` is reported only for a node that has crashed".to_string())
    }

    fn describe_state(&self, state: &State, view: &mut StateView) {
        view::state(self.algorithm, state, view);
    }

    fn describe_message(&self, message: &Message) -> Option<Label> {
        view::message(message)
    }

    fn describe_input(&self, input: &Input) -> Option<Label> {
        if let Input::Report(suspect) = input { Some(suspect.label()) } else { None }
    }

    fn describe_event(&self, event: &Event) -> Option<Label> {
        Some(view::event(event))
    }
}

/// Returns the leadership status of a live node.
fn live_status(index: usize, node: &Node<Election>) -> Option<(NodeId, Standing)> {
    let me = NodeId::at(index);
    node.up.then(|| (me, node.state.standing(me)))
}
