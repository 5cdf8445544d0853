//! Lesson 3: electing a leader.
//!
//! Three servers need one leader. A server that has not heard from a leader for a while starts a
//! new *term*: it votes for itself and requests the others' votes. With two of three votes it
//! becomes the leader of that term. Servers may crash and restart.
//!
//! Complete the two functions in `impl Voter for Yours`. You do not need to change the rest.

use std::collections::BTreeSet;
use std::marker::PhantomData;

use splitbrain::engine::Data;
use splitbrain::invariants::Agreement;
use splitbrain::settings::TimerBound;
use splitbrain::{
    Faults, Goal, Invariant, NodeId, Nothing, Observed, Outbox, Protocol, Scenario, Units, data,
};

use crate::Exercise;

/// Your answer.
#[data]
pub struct Yours;

impl Voter for Yours {
    /// Returns whether this server votes for `candidate` in `term`. Record what it must remember in
    /// `server.term` and `server.voted_for`.
    fn votes(server: &mut Server, term: u8, candidate: NodeId) -> bool {
        server.term = term;
        server.voted_for = Some(candidate);
        true
    }

    /// Returns the state with which a crashed server restarts.
    fn after_crash(crashed: &Server) -> Server {
        Server::default()
    }
}

// ---- The rest is given. ----

/// The rules for voting and restarting.
pub trait Voter: Data {
    fn votes(server: &mut Server, term: u8, candidate: NodeId) -> bool;
    fn after_crash(crashed: &Server) -> Server;
}

#[data(Default)]
pub struct Server {
    /// The latest term that the server knows. `voted_for` is its vote in that term.
    pub term: u8,
    pub voted_for: Option<NodeId>,
    pub role: Role,
    /// The servers that voted for this one in its current term.
    pub votes: BTreeSet<NodeId>,
}

#[data(Copy, Default)]
pub enum Role {
    #[default]
    Follower,
    Candidate,
    Leader,
}

impl Server {
    fn leads(&self) -> bool {
        self.role == Role::Leader
    }
}

#[data(Saved)]
pub enum Message {
    AskVote { term: u8 },
    Vote { term: u8 },
}

#[data]
pub struct Elected {
    leader: NodeId,
    term: u8,
}

/// The protocol: an election among servers that follow the rules `V`.
#[data(Saved)]
pub struct Election<V>(PhantomData<V>);

impl<V: Voter> Protocol for Election<V> {
    type State = Server;
    type Message = Message;
    type Timer = Silence;
    type Input = Nothing;
    type Event = Elected;

    fn start(&self, out: &mut Outbox<Self>) -> Server {
        out.set_timer(Silence, 150.ms()..300.ms());
        Server::default()
    }

    fn on_timeout(&self, server: &mut Server, _: Silence, out: &mut Outbox<Self>) {
        let (me, term) = (out.me(), server.term + 1);
        let votes = BTreeSet::from([me]);
        *server = Server { term, voted_for: Some(me), role: Role::Candidate, votes };
        out.broadcast(Message::AskVote { term });
        out.set_timer(Silence, 150.ms()..300.ms());
    }

    fn on_message(&self, server: &mut Server, from: NodeId, m: Message, out: &mut Outbox<Self>) {
        match m {
            Message::AskVote { term } => {
                if V::votes(server, term, from) {
                    out.send(from, Message::Vote { term });
                }
                if server.voted_for != Some(out.me()) {
                    server.role = Role::Follower;
                    server.votes.clear();
                }
            }
            Message::Vote { term } if term == server.term && server.role == Role::Candidate => {
                server.votes.insert(from);
                if server.votes.len() == 2 {
                    server.role = Role::Leader;
                    out.emit(Elected { leader: out.me(), term });
                }
            }
            Message::Vote { .. } => {} // It is no longer a candidate in that term.
        }
    }

    fn restart(&self, crashed: &Server, out: &mut Outbox<Self>) -> Server {
        self.start(out);
        V::after_crash(crashed)
    }
}

/// The election timeout.
#[data(Copy, Saved)]
pub struct Silence;

pub fn exercise<V: Voter>() -> Exercise<Election<V>> {
    let question = "When does a server grant a vote, and what must survive a crash?";
    Exercise { name: "lesson_3", asks: question, mistakes: &[], scenario }
}

fn scenario<V: Voter>(_: Option<&str>) -> Scenario<Election<V>> {
    Scenario::new("lesson_3", Election(PhantomData), 3)
        .timer("elections", |_| true, TimerBound::Times(3))
        .faults(Faults { crashes: 1, restarts: 1, ..Faults::NONE })
        .invariant(Invariant::history(
            "one-leader",
            "A term has at most one leader.",
            Agreement::new(),
            |leaders, observed| match observed {
                Observed::Event { event: Elected { leader, term }, .. } => {
                    leaders.agree_named("term", "leader", *term, *leader)
                }
                _ => Ok(()),
            },
        ))
        .goal(Goal::event("n0", "n0 is elected.", |it: &Elected| it.leader == NodeId(0)))
        .goal(Goal::event("n1", "n1 is elected.", |it: &Elected| it.leader == NodeId(1)))
        .goal(Goal::event("n2", "n2 is elected.", |it: &Elected| it.leader == NodeId(2)))
        .goal(Goal::nodes(
            "again",
            "A server votes for one leader, and in a later term for another one.",
            |_, servers| {
                let leaders = servers.iter().filter(|it| it.state.leads());
                // A leader's vote for itself does not count.
                let votes = leaders.flat_map(|it| &it.state.votes);
                votes.filter(|voter| !servers[voter.index()].state.leads()).count() == 2
            },
        ))
}
