//! An adapter for TiKV's [raft](https://docs.rs/raft) 0.7.0. Its nodes cannot be cloned, so they
//! are [`Replayed`].

use raft::eraftpb::{Entry, HardState, Message, MessageType};
use raft::storage::MemStorage;
use raft::{Config, RawNode, StateRole};
use splitbrain::adapters::{AsReplica, Keyed, Machine, Replayed, Replica, ReplicaEvent};
use splitbrain::simulate::{FaultKinds, SimulationConfig};
use splitbrain::{NodeId, Outbox, Protocol, Scenario, To, Units, data};

use crate::{Adapter, finish_step, replicated_log, reset_election_timer};

/// The catalog entry.
pub const ADAPTER: Adapter<Raft> = Adapter {
    name: "raft-0.7.0",
    about: "Three servers and up to three clients. Simulation finds no bug.",
    explored: None,
    simulated,
};

const SERVERS: usize = 3;

/// The election timeout in ticks. The crate samples it from a range, which contains only this value
/// here.
const ELECTION_TICKS: usize = 2;

/// Starts a node with the given ID from `storage`.
pub fn node_on(id: u64, storage: MemStorage) -> RawNode<MemStorage> {
    let config = Config {
        id,
        heartbeat_tick: 1,
        election_tick: ELECTION_TICKS,
        max_election_tick: ELECTION_TICKS + 1,
        max_size_per_msg: u64::MAX,
        ..Config::default()
    };
    let logger = slog::Logger::root(slog::Discard, slog::o!());
    RawNode::new(&config, storage, &logger).expect("a valid configuration")
}

/// Ticks until the node's timer fires.
pub fn time_out(node: &mut RawNode<MemStorage>) {
    let leads = node.raft.state == StateRole::Leader;
    for _ in 0..if leads { 1 } else { ELECTION_TICKS } {
        node.tick();
    }
}

/// A server's durable state.
#[derive(Clone, Debug, Default)]
pub struct Disk {
    state: HardState,
    log: Vec<Entry>,
}

/// An input to the crate's node.
#[data]
pub enum Trigger {
    Timeout,
    Message(Keyed<Message>),
    Command,
}

/// The crate's node.
pub struct Server(RawNode<MemStorage>);

impl Machine for Server {
    type Start = (u64, Keyed<Disk>);
    type Event = Trigger;
    type Answer = Vec<Message>;
    type View = Replica;

    fn start((id, disk): &Self::Start) -> Server {
        let members: Vec<u64> = (1..=SERVERS as u64).collect();
        let storage = MemStorage::new_with_conf_state((members, vec![]));
        storage.wl().append(&disk.log).expect("a log from its first entry on");
        storage.wl().set_hardstate(disk.state.clone());
        Server(node_on(*id, storage))
    }
    fn step(&mut self, event: &Trigger) -> Vec<Message> {
        let Server(node) = self;
        match event {
            Trigger::Timeout => time_out(node),
            // The node rejects stale messages, and commands while it knows no leader.
            Trigger::Message(message) => drop(node.step(Message::clone(message))),
            Trigger::Command => drop(node.propose(vec![], vec![1])),
        }
        self.write()
    }
    fn view(&self) -> Replica {
        let raft = &self.0.raft;
        let log = (1..=raft.raft_log.last_index()).map(|index| raft.raft_log.term(index));
        Replica {
            term: raft.term,
            leads: raft.state == StateRole::Leader,
            committed: raft.raft_log.committed as usize,
            log: log.map(|term| term.expect("the log is never compacted")).collect(),
        }
    }
}

impl Server {
    /// Performs the node's pending writes, and returns the messages to send.
    fn write(&mut self) -> Vec<Message> {
        let Server(node) = self;
        let mut messages = Vec::new();
        while node.has_ready() {
            let mut ready = node.ready();
            messages.extend(ready.take_messages());
            let mut disk = node.raft.raft_log.store.wl();
            disk.append(ready.entries()).expect("entries that follow the log");
            if let Some(state) = ready.hs() {
                disk.set_hardstate(state.clone());
            }
            drop(disk);
            messages.extend(ready.take_persisted_messages());
            let mut rest = node.advance(ready);
            if let Some(committed) = rest.commit_index() {
                node.raft.raft_log.store.wl().mut_hard_state().set_commit(committed);
            }
            messages.extend(rest.take_messages());
            node.advance_apply();
        }
        messages
    }

    fn disk(&self) -> Disk {
        let Server(node) = self;
        let log = node.raft.raft_log.all_entries();
        Disk { state: node.raft.raft_log.store.rl().hard_state().clone(), log }
    }
}

/// The crate as a [`Protocol`].
#[data(Copy, Saved)]
pub struct Raft;

impl Raft {
    fn call(self, server: &mut Replayed<Server>, event: Trigger, out: &mut Outbox<Self>) {
        use MessageType::{MsgAppend, MsgHeartbeat, MsgRequestVoteResponse};
        let before = server.replica();
        let mut resets_timer = matches!(&event, Trigger::Message(message)
            if matches!(message.get_msg_type(), MsgAppend | MsgHeartbeat));
        for message in server.step(event) {
            resets_timer |= message.get_msg_type() == MsgRequestVoteResponse && !message.reject;
            out.send(NodeId(message.to as u8 - 1), Keyed::new(message));
        }
        finish_step(&before, &server.replica(), resets_timer, out);
    }

    fn boot(self, disk: Disk, out: &mut Outbox<Self>) -> Replayed<Server> {
        reset_election_timer(out);
        Replayed::new((u64::from(out.me().0) + 1, Keyed::new(disk)))
    }
}

impl Protocol for Raft {
    type State = Replayed<Server>;
    type Message = Keyed<Message>;
    type Timer = ();
    type Input = ();
    type Event = ReplicaEvent;

    fn start(&self, out: &mut Outbox<Self>) -> Replayed<Server> {
        self.boot(Disk::default(), out)
    }
    fn restart(&self, crashed: &Replayed<Server>, out: &mut Outbox<Self>) -> Replayed<Server> {
        self.boot(crashed.look(Server::disk), out)
    }
    fn on_message(
        &self,
        server: &mut Replayed<Server>,
        _: NodeId,
        message: Keyed<Message>,
        out: &mut Outbox<Self>,
    ) {
        self.call(server, Trigger::Message(message), out);
    }
    fn on_timeout(&self, server: &mut Replayed<Server>, (): (), out: &mut Outbox<Self>) {
        reset_election_timer(out);
        self.call(server, Trigger::Timeout, out);
    }
    fn on_input(&self, server: &mut Replayed<Server>, (): (), out: &mut Outbox<Self>) {
        self.call(server, Trigger::Command, out);
    }
}

/// Returns the scenario to simulate: three servers and up to three clients.
pub fn simulated() -> Scenario<Raft> {
    let config = SimulationConfig::<Raft>::default()
        .lasts(10.s(), 1.s())
        .fault_kinds(FaultKinds::ALL)
        .repeats(false);
    replicated_log("raft", Raft, SERVERS)
        .simulation(config.clients(3, |_, _, _| Some((To::Any, ()))))
}
