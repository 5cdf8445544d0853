//! Paxos Commit, written with nodes and messages. `models/gallery/src/paxos_commit.rs` writes it
//! with states and actions, and both have the same state space. The leader's actions depend on all
//! messages ever sent to it.
//!
//! Run it with `cargo run --release --example commit_by_messages`.

use splitbrain::engine::World;
use splitbrain::{
    Goal, Invariant, Links, NodeId, Nothing, Outbox, Protocol, Scenario, To, Units, data, violated,
};

/// The protocol. Node IDs go to the resource managers, then the acceptors, then the leader.
#[data(Saved)]
pub struct PaxosCommit {
    pub managers: u8,
}

const ACCEPTORS: u8 = 3;
/// The leader's ballot. Ballot 0 belongs to the resource managers.
const SECOND: u8 = 1;

/// The value that one Paxos instance decides: whether its resource manager is prepared.
type Prepared = bool;
/// A ballot and the value voted for in it.
type Vote = (u8, Prepared);

#[data]
pub enum State {
    Manager(Manager),
    /// For each resource manager, the highest ballot seen and the last vote.
    Acceptor(Vec<(u8, Option<Vote>)>),
    /// The leader has no state. Its guards read the messages that were sent.
    Leader,
}

#[data(Copy)]
pub enum Manager {
    Working,
    Prepared,
    Committed,
    Aborted,
}

/// A message. `of` is the resource manager whose Paxos instance it belongs to.
#[data(Saved)]
pub enum Message {
    Phase1a { of: u8 },
    Phase1b { of: u8, voted: Option<Vote> },
    Phase2a { of: u8, vote: Vote },
    Phase2b { of: u8, vote: Vote },
    Commit,
    Abort,
}

/// A spontaneous decision of a resource manager.
#[data(Saved)]
pub enum Decision {
    Prepare,
    ChooseToAbort,
}

impl PaxosCommit {
    fn acceptors(&self) -> impl Iterator<Item = NodeId> + use<> {
        (self.managers..self.managers + ACCEPTORS).map(NodeId)
    }

    fn leader(&self) -> NodeId {
        NodeId(self.managers + ACCEPTORS)
    }

    /// Returns whether the leader may send `message`, given all messages sent so far.
    fn may_send(&self, world: &World<PaxosCommit>, message: &Message) -> bool {
        let to_leader = world.mail[self.leader().index()].envelopes();
        let votes = |of, vote| {
            let message = Message::Phase2b { of, vote };
            to_leader.iter().filter(|envelope| envelope.message == message).count() >= 2
        };
        let is_chosen = |of, prepared| (0..=SECOND).any(|ballot| votes(of, (ballot, prepared)));
        match *message {
            Message::Phase2a { of, vote } => {
                let to_acceptors = world.mail[usize::from(self.managers)].envelopes();
                let has_proposed = [true, false].iter().any(|&prepared| {
                    let message = Message::Phase2a { of, vote: (SECOND, prepared) };
                    to_acceptors.iter().any(|envelope| envelope.message == message)
                });
                let promises: Vec<Option<Vote>> = to_leader
                    .iter()
                    .filter_map(|envelope| match envelope.message {
                        Message::Phase1b { of: it, voted } if it == of => Some(voted),
                        _ => None,
                    })
                    .collect();
                // Any two acceptors form a majority. Their latest vote, if any, fixes the value.
                let binds = |one: usize, other: usize| {
                    promises[one].max(promises[other]).is_some_and(|(_, prepared)| prepared)
                };
                let pairs = (0..promises.len()).flat_map(|one| (0..one).map(move |it| (one, it)));
                !has_proposed && pairs.into_iter().any(|(one, other)| binds(one, other) == vote.1)
            }
            Message::Commit => (0..self.managers).all(|of| is_chosen(of, true)),
            Message::Abort => (0..self.managers).any(|of| is_chosen(of, false)),
            _ => true,
        }
    }
}

impl Protocol for PaxosCommit {
    type State = State;
    type Message = Message;
    type Timer = Decision;
    type Input = Message;
    type Event = Nothing;

    fn start(&self, out: &mut Outbox<Self>) -> State {
        if out.me() == self.leader() {
            State::Leader
        } else if out.me().0 >= self.managers {
            State::Acceptor(vec![(0, None); usize::from(self.managers)])
        } else {
            out.set_timer(Decision::Prepare, 1.ms()..9.ms());
            out.set_timer(Decision::ChooseToAbort, 1.ms()..9.ms());
            State::Manager(Manager::Working)
        }
    }

    fn on_timeout(&self, state: &mut State, decision: Decision, out: &mut Outbox<Self>) {
        let prepared = decision == Decision::Prepare;
        *state = State::Manager(if prepared { Manager::Prepared } else { Manager::Aborted });
        out.cancel_timer(if prepared { Decision::ChooseToAbort } else { Decision::Prepare });
        let vote = Message::Phase2a { of: out.me().0, vote: (0, prepared) };
        self.acceptors().for_each(|acceptor| out.send(acceptor, vote.clone()));
    }

    /// Makes the leader send `message`.
    fn on_input(&self, _: &mut State, message: Message, out: &mut Outbox<Self>) {
        let decides = matches!(message, Message::Commit | Message::Abort);
        match decides {
            true => (0..self.managers).for_each(|it| out.send(NodeId(it), message.clone())),
            false => self.acceptors().for_each(|it| out.send(it, message.clone())),
        }
    }

    fn on_message(&self, state: &mut State, _: NodeId, message: Message, out: &mut Outbox<Self>) {
        match (state, message) {
            (State::Acceptor(instances), Message::Phase1a { of }) => {
                let (highest, voted) = &mut instances[usize::from(of)];
                if *highest < SECOND {
                    *highest = SECOND;
                    out.send(self.leader(), Message::Phase1b { of, voted: *voted });
                }
            }
            (State::Acceptor(instances), Message::Phase2a { of, vote }) => {
                let instance = &mut instances[usize::from(of)];
                if instance.0 <= vote.0 {
                    *instance = (vote.0, Some(vote));
                    out.send(self.leader(), Message::Phase2b { of, vote });
                }
            }
            (State::Manager(manager), decision) => {
                *manager = match decision {
                    Message::Commit => Manager::Committed,
                    _ => Manager::Aborted,
                };
                out.cancel_timer(Decision::Prepare);
                out.cancel_timer(Decision::ChooseToAbort);
            }
            (state, message) => unreachable!("{message:?} at {state:?}"),
        }
    }

    /// Messages to the leader stay in flight, so that its guards can read them.
    fn defers(&self, me: NodeId, _: &State, _: NodeId, _: &Message) -> bool {
        me == self.leader()
    }
}

pub fn scenario(managers: u8) -> Scenario<PaxosCommit> {
    let system = PaxosCommit { managers };
    let leader = To::Node(system.leader());
    let instances = (0..managers).flat_map(|of| {
        let vote = |prepared| Message::Phase2a { of, vote: (SECOND, prepared) };
        [Message::Phase1a { of }, vote(true), vote(false)]
    });
    let messages = instances.chain([Message::Commit, Message::Abort]);
    let nodes = usize::from(managers + ACCEPTORS + 1);
    let scenario = Scenario::new("commit-by-messages", system, nodes).links(Links::Set);
    // One client per message, so that each is sent at most once, in any order.
    messages
        .fold(scenario, |scenario, message| scenario.client([(leader, message)]))
        .global_input_guard(|world, _, message| {
            let managers = world.nodes.len() as u8 - ACCEPTORS - 1;
            PaxosCommit { managers }.may_send(world, message)
        })
        .invariant(Invariant::nodes(
            "consistent",
            "None commits where another aborts.",
            |_, nodes| {
                let has = |it| nodes.iter().any(|node| node.state == State::Manager(it));
                match has(Manager::Committed) && has(Manager::Aborted) {
                    true => violated("one committed, and another aborted"),
                    false => Ok(()),
                }
            },
        ))
        .goal(Goal::node("commits", "One commits.", |node| {
            node.state == State::Manager(Manager::Committed)
        }))
}

pub fn main() {
    println!("{}", scenario(2).explore().verdict);
}
