//! A leader election that counts its timeouts in ticks of one timer.

use std::collections::{BTreeMap, BTreeSet};

use splitbrain::simulate::SimulationConfig;
use splitbrain::{
    Faults, Goal, Invariant, NodeId, Nothing, Observed, Outbox, Protocol, Scenario, Span, data,
};
use test_support::engine::require;

#[data(Saved, Copy)]
pub struct Election {
    pub tick: Span,
    /// The timeout of the first node, in ticks. Each further node waits half as long again.
    pub timeout: u32,
    pub bug: Option<Bug>,
}

#[data(Saved, Copy)]
pub enum Bug {
    /// A node that times out takes over the current term.
    TakesOver,
    /// The same, but it sends nothing, so that no pilot run sees the timeout.
    TakesOverSilently,
    VotesTwice,
    ForgetsVote,
    /// A candidate that times out ignores everything from then on.
    GivesUp,
}

#[data(Default)]
pub struct Server {
    pub ticks: u32,
    silence: u32,
    term: u32,
    has_voted: bool,
    votes: BTreeSet<NodeId>,
    leads: bool,
    has_given_up: bool,
}

#[data(Saved, Copy)]
pub enum Kind {
    Heartbeat,
    Ask,
    Vote,
}

#[data]
pub enum Event {
    Leads(u32),
    Follows,
}

impl Election {
    pub fn scenario(self, nodes: usize) -> Scenario<Election> {
        let one_leader = Invariant::<Self>::history(
            "one-leader",
            "A term has at most one leader.",
            BTreeMap::new(),
            |leaders, seen| match *seen {
                Observed::Event { node, event: Event::Leads(term), .. } => {
                    require(*leaders.entry(*term).or_insert(node) == node, "two lead")
                }
                _ => Ok(()),
            },
        );
        let crashes = u16::from(matches!(self.bug, None | Some(Bug::ForgetsVote)));
        Scenario::new("election", self, nodes)
            .faults(Faults { drops: 1, crashes, restarts: crashes, ..Faults::NONE })
            .invariant(one_leader)
            .goal(follows("heard"))
    }
}

pub fn follows(name: &str) -> Goal<Election> {
    Goal::event(name, "A node hears from its leader.", |event| *event == Event::Follows)
}

pub fn with_progress() -> SimulationConfig<Election> {
    SimulationConfig::default().progress(follows("follows"))
}

fn lead(server: &mut Server, out: &mut Outbox<Election>) {
    server.leads = true;
    out.emit(Event::Leads(server.term));
}

impl Protocol for Election {
    type State = Server;
    type Message = (u32, Kind);
    type Timer = ();
    type Input = Nothing;
    type Event = Event;

    fn start(&self, out: &mut Outbox<Self>) -> Server {
        out.set_timer((), self.tick);
        let mut server = Server::default();
        if out.me() == NodeId(0) {
            lead(&mut server, out);
        }
        server
    }

    fn restart(&self, crashed: &Server, out: &mut Outbox<Self>) -> Server {
        out.set_timer((), self.tick);
        let has_voted = crashed.has_voted && self.bug != Some(Bug::ForgetsVote);
        Server { term: crashed.term, has_voted, ..Server::default() }
    }

    fn on_timeout(&self, server: &mut Server, (): (), out: &mut Outbox<Self>) {
        out.set_timer((), self.tick);
        server.ticks += 1;
        if server.leads {
            return out.broadcast((server.term, Kind::Heartbeat));
        }
        server.silence += 1;
        if 2 * server.silence < self.timeout * (2 + u32::from(out.me().0)) {
            return;
        }
        server.silence = 0;
        match self.bug {
            Some(Bug::TakesOver) => lead(server, out),
            Some(Bug::TakesOverSilently) => out.emit(Event::Leads(server.term)),
            Some(Bug::GivesUp) if !server.votes.is_empty() => server.has_given_up = true,
            _ => {
                server.term += 1;
                (server.has_voted, server.votes) = (true, [out.me()].into());
                out.broadcast((server.term, Kind::Ask));
            }
        }
    }

    fn on_message(
        &self,
        server: &mut Server,
        from: NodeId,
        (term, kind): (u32, Kind),
        out: &mut Outbox<Self>,
    ) {
        if term < server.term || server.has_given_up {
            return;
        }
        if term > server.term {
            *server = Server { term, ticks: server.ticks, ..Server::default() };
        }
        match kind {
            Kind::Heartbeat => {
                server.silence = 0;
                out.emit(Event::Follows);
            }
            Kind::Ask if !server.has_voted || self.bug == Some(Bug::VotesTwice) => {
                server.has_voted = true;
                out.send(from, (term, Kind::Vote));
            }
            Kind::Vote if !server.votes.is_empty() && !server.leads => {
                server.votes.insert(from);
                if 2 * server.votes.len() > out.nodes().count() {
                    lead(server, out);
                }
            }
            Kind::Ask | Kind::Vote => {}
        }
    }
}
