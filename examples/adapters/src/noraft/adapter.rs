//! The adapter that all versions share. Each version supplies `handle` and `restart`.

use splitbrain::adapters::{AsReplica, Keyed, Replica, ReplicaEvent};
use splitbrain::settings::TimerBound;
use splitbrain::simulate::SimulationConfig;
use splitbrain::{Faults, NodeId, Outbox, Protocol, Scenario, To, Units, data};

use super::{handle, noraft, restart};
use crate::{Bounds, replicated_log};

/// A server's durable state. Each write replaces the previous value.
#[derive(Clone, Debug)]
pub struct Disk {
    pub term: noraft::Term,
    pub vote: Option<noraft::NodeId>,
    pub log: noraft::Log,
}

/// The crate's in-memory node, including its pending actions, and the disk.
#[derive(Clone, Debug)]
pub struct Server {
    pub node: noraft::Node,
    pub disk: Disk,
    pub starts: u64,
}

/// The crate as a [`Protocol`].
#[data(Copy, Saved)]
pub struct Noraft {
    /// Whether a server may crash between two actions of one call. If so, each write ends a step.
    pub stops: bool,
}

#[data(Copy, Saved)]
pub enum Timer {
    Election,
    Heartbeat,
    /// Resumes the pending actions.
    Rest,
}

impl AsReplica for Server {
    fn replica(&self) -> Replica {
        let log = self.node.log().entries().iter_with_positions();
        Replica {
            term: self.node.current_term().get(),
            leads: self.node.role().is_leader(),
            committed: self.node.commit_index().get() as usize,
            log: log.map(|(position, _)| position.term.get()).collect(),
        }
    }
}

impl Noraft {
    /// Finishes the node's pending actions, calls it, and performs the new actions.
    fn call(self, server: &mut Server, out: &mut Outbox<Self>, f: impl FnOnce(&mut noraft::Node)) {
        let before = server.replica();
        Noraft { stops: false }.act(server, out);
        f(&mut server.node);
        self.act(server, out);
        server.replica().emit_changes(&before, out);
    }

    /// Performs the node's pending actions in order.
    fn act(self, Server { node, disk, .. }: &mut Server, out: &mut Outbox<Self>) {
        while let Some(action) = node.actions_mut().next() {
            match action {
                noraft::Action::SetElectionTimeout if node.role().is_leader() => {
                    out.cancel_timer(Timer::Election);
                    out.set_timer(Timer::Heartbeat, 50.ms());
                    continue;
                }
                noraft::Action::SetElectionTimeout => {
                    out.cancel_timer(Timer::Heartbeat);
                    out.set_timer(Timer::Election, 150.ms()..300.ms());
                    continue;
                }
                noraft::Action::BroadcastMessage(message) => {
                    let peers = node.peers().map(id);
                    peers.for_each(|to| out.send(to, Keyed::new(message.clone())));
                    continue;
                }
                noraft::Action::SendMessage(to, message) => {
                    out.send(id(to), Keyed::new(message));
                    continue;
                }
                noraft::Action::InstallSnapshot(_) => unreachable!("nobody takes snapshots"),
                noraft::Action::SaveCurrentTerm => disk.term = node.current_term(),
                noraft::Action::SaveVotedFor => disk.vote = node.voted_for(),
                noraft::Action::AppendLogEntries(new) => disk.append(&new),
            }
            if self.stops && !node.actions().is_empty() {
                return out.set_timer(Timer::Rest, 1.ms());
            }
        }
        out.cancel_timer(Timer::Rest);
    }
}

fn id(node: noraft::NodeId) -> NodeId {
    NodeId(node.get() as u8)
}

impl Disk {
    /// Writes `new`, replacing all existing entries from its first position on.
    fn append(&mut self, new: &noraft::LogEntries) {
        let mut entries = self.log.entries().clone();
        entries.truncate(
            (new.prev_position().index.get() - entries.prev_position().index.get()) as usize,
        );
        new.iter().for_each(|entry| entries.push(entry));
        self.log = noraft::Log::new(self.log.snapshot_config().clone(), entries);
    }
}

impl Protocol for Noraft {
    type State = Keyed<Server>;
    type Message = Keyed<noraft::Message>;
    type Timer = Timer;
    type Input = (); // a command: the crate identifies commands by their log positions
    type Event = ReplicaEvent;

    fn start(&self, out: &mut Outbox<Self>) -> Keyed<Server> {
        let mut members = noraft::ClusterConfig::new();
        members.voters.extend(out.nodes().map(|node| noraft::NodeId::new(node.0.into())));
        let log = noraft::Log::new(members, noraft::LogEntries::new(noraft::LogPosition::ZERO));
        self.boot(Disk { term: noraft::Term::ZERO, vote: None, log }, 0, out)
    }
    fn restart(&self, crashed: &Keyed<Server>, out: &mut Outbox<Self>) -> Keyed<Server> {
        self.boot(crashed.disk.clone(), crashed.starts + 1, out)
    }
    fn on_message(
        &self,
        server: &mut Keyed<Server>,
        from: NodeId,
        message: Keyed<noraft::Message>,
        out: &mut Outbox<Self>,
    ) {
        // An ignored message must have no effect, so it must not flush the pending actions.
        if !server.node.actions().is_empty() && self.ignores(out.me(), server, from, &message) {
            return;
        }
        self.call(server, out, |node| handle(node, &message));
    }
    fn on_timeout(&self, server: &mut Keyed<Server>, timer: Timer, out: &mut Outbox<Self>) {
        match timer {
            Timer::Rest => self.act(server, out),
            _ => self.call(server, out, |node| node.handle_election_timeout()),
        }
    }
    fn on_input(&self, server: &mut Keyed<Server>, (): (), out: &mut Outbox<Self>) {
        self.call(server, out, |node| assert!(!node.propose_command().is_invalid()));
    }
    fn accepts(&self, _: NodeId, server: &Keyed<Server>, (): &()) -> bool {
        server.node.role().is_leader()
    }
    /// Ignores replies from old terms, and votes for a former candidate. Exploration verifies this.
    fn ignores(
        &self,
        _: NodeId,
        server: &Keyed<Server>,
        _: NodeId,
        m: &Keyed<noraft::Message>,
    ) -> bool {
        let now = server.node.current_term();
        let then = m.term();
        let voted = matches!(**m, noraft::Message::RequestVoteReply { .. });
        let replied = matches!(**m, noraft::Message::AppendEntriesReply { .. });
        (voted || replied) && then < now
            || voted && then == now && !server.node.role().is_candidate()
    }
}

impl Noraft {
    fn boot(self, disk: Disk, starts: u64, out: &mut Outbox<Self>) -> Keyed<Server> {
        let me = noraft::NodeId::new(out.me().0.into());
        let mut server = Server { node: restart(me, starts, disk.clone()), disk, starts };
        self.act(&mut server, out);
        // The metrics of 0.7.1 do not affect its behaviour, and 0.4.0 stores its own restart count.
        Keyed::without(server, &["metrics", "starts"])
    }
}

/// Returns the scenario to explore: three servers.
pub fn explored(bounds: Bounds) -> Scenario<Noraft> {
    let Bounds { elections, heartbeats, commands, crashes, stops } = bounds;
    replicated_log("noraft", Noraft { stops }, 3)
        .timer("elections", |timer| *timer == Timer::Election, TimerBound::Times(elections))
        .timer("heartbeats", |timer| *timer == Timer::Heartbeat, TimerBound::Times(heartbeats))
        .client(vec![(To::Any, ()); commands.into()])
        .faults(Faults { crashes, restarts: crashes, ..Faults::NONE })
}

/// Returns the scenario to simulate: three servers and a client, with crashes.
pub fn simulated() -> Scenario<Noraft> {
    replicated_log("noraft", Noraft { stops: true }, 3)
        .client([(To::Any, ())])
        .faults(Faults { crashes: 1, restarts: 1, ..Faults::NONE })
        .simulation(SimulationConfig::default().lasts(10.s(), 1.s()).repeats(true))
}
