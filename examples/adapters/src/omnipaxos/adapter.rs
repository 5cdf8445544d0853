//! The adapter that all versions share. The parent module supplies what differs. The crate's nodes
//! cannot be cloned, so they are [`Replayed`].

use std::sync::{Arc, Mutex, MutexGuard};

use omnipaxos::ballot_leader_election::Ballot;
use omnipaxos::storage::{Entry, NoSnapshot, StopSign, Storage, StorageResult};
use omnipaxos::{ClusterConfig, OmniPaxos, OmniPaxosConfig, ServerConfig};
use splitbrain::adapters::{
    AsReplica, Keyed, Machine, Replayed, Replica, ReplicaEvent, something_committed,
    state_machine_safety,
};
use splitbrain::simulate::SimulationConfig;
use splitbrain::{Faults, NodeId, Outbox, Protocol, Scenario, To, Units, data};

use super::{Appended, Slot, appended, outgoing};

/// The crate's node.
pub type Node = OmniPaxos<Command, File>;
pub type Message = omnipaxos::messages::Message<Command>;

#[data(Copy, Saved)]
pub struct Command(u64);

impl Entry for Command {
    type Snapshot = NoSnapshot;
}

/// A server's durable state.
#[derive(Clone, Debug, Default)]
pub struct Disk {
    log: Vec<Command>,
    promise: Option<Ballot>,
    accepted: Option<Ballot>,
    decided: Slot,
}

/// A handle to the disk, shared by the crate and the adapter.
#[derive(Clone, Default)]
pub struct File(Arc<Mutex<Disk>>);

impl File {
    fn open(&self) -> MutexGuard<'_, Disk> {
        self.0.lock().expect("nobody panicked while writing")
    }
}

impl Storage<Command> for File {
    atomically!();

    fn append_entry(&mut self, entry: Command) -> StorageResult<Appended> {
        self.append_entries(vec![entry])
    }
    fn append_entries(&mut self, entries: Vec<Command>) -> StorageResult<Appended> {
        let mut disk = self.open();
        disk.log.extend(entries);
        Ok(appended(disk.log.len()))
    }
    fn append_on_prefix(&mut self, from: Slot, entries: Vec<Command>) -> StorageResult<Appended> {
        self.open().log.truncate(from as usize);
        self.append_entries(entries)
    }
    fn set_promise(&mut self, ballot: Ballot) -> StorageResult<()> {
        self.open().promise = Some(ballot);
        Ok(())
    }
    fn set_decided_idx(&mut self, index: Slot) -> StorageResult<()> {
        self.open().decided = index;
        Ok(())
    }
    fn get_decided_idx(&self) -> StorageResult<Slot> {
        Ok(self.open().decided)
    }
    fn set_accepted_round(&mut self, ballot: Ballot) -> StorageResult<()> {
        self.open().accepted = Some(ballot);
        Ok(())
    }
    fn get_accepted_round(&self) -> StorageResult<Option<Ballot>> {
        Ok(self.open().accepted)
    }
    fn get_entries(&self, from: Slot, to: Slot) -> StorageResult<Vec<Command>> {
        Ok(self.open().log.get(from as usize..to as usize).unwrap_or_default().to_vec())
    }
    fn get_log_len(&self) -> StorageResult<Slot> {
        Ok(self.open().log.len() as Slot)
    }
    fn get_suffix(&self, from: Slot) -> StorageResult<Vec<Command>> {
        Ok(self.open().log.get(from as usize..).unwrap_or_default().to_vec())
    }
    fn get_promise(&self) -> StorageResult<Option<Ballot>> {
        Ok(self.open().promise)
    }
    // The scenario has no compaction and no membership changes.
    fn set_stopsign(&mut self, _: Option<StopSign>) -> StorageResult<()> {
        Ok(())
    }
    fn get_stopsign(&self) -> StorageResult<Option<StopSign>> {
        Ok(None)
    }
    fn trim(&mut self, _: Slot) -> StorageResult<()> {
        Ok(())
    }
    fn set_compacted_idx(&mut self, _: Slot) -> StorageResult<()> {
        Ok(())
    }
    fn get_compacted_idx(&self) -> StorageResult<Slot> {
        Ok(0)
    }
    fn set_snapshot(&mut self, _: Option<NoSnapshot>) -> StorageResult<()> {
        Ok(())
    }
    fn get_snapshot(&self) -> StorageResult<Option<NoSnapshot>> {
        Ok(None)
    }
}

/// An input to the crate's node.
#[data]
pub enum Trigger {
    Tick,
    Message(Keyed<Message>),
    Command(Command),
}

/// The crate's node and its disk.
pub struct Server(Node, File);

impl Machine for Server {
    type Start = (u64, Keyed<Disk>);
    type Event = Trigger;
    type Answer = Vec<Message>;
    type View = Replica;

    /// Configures the node so that every tick ends an election round.
    fn start((pid, disk): &Self::Start) -> Server {
        let file = File(Arc::new(Mutex::new(Disk::clone(disk))));
        let nodes = (1..=SERVERS as u64).collect();
        let config = OmniPaxosConfig {
            cluster_config: ClusterConfig { configuration_id: 1, nodes, flexible_quorum: None },
            server_config: ServerConfig {
                pid: *pid,
                election_tick_timeout: 1,
                resend_message_tick_timeout: 5,
                ..ServerConfig::default()
            },
        };
        Server(config.build(file.clone()).expect("a valid configuration"), file)
    }
    fn step(&mut self, event: &Trigger) -> Vec<Message> {
        let Server(node, _) = self;
        match event {
            Trigger::Tick => node.tick(),
            Trigger::Message(message) => node.handle_incoming(Message::clone(message)),
            Trigger::Command(command) => drop(node.append(*command)),
        }
        outgoing(node)
    }
    fn view(&self) -> Replica {
        let disk = self.1.open();
        Replica {
            term: disk.promise.map_or(0, |ballot| ballot.n.into()),
            leads: false, // no invariant here depends on the leader
            committed: disk.decided as usize,
            log: disk.log.iter().map(|command| command.0).collect(),
        }
    }
}

const SERVERS: usize = 3;

/// The crate as a [`Protocol`].
#[data(Copy, Saved)]
pub struct OmniPaxosCrate;

impl OmniPaxosCrate {
    fn call(self, server: &mut Replayed<Server>, event: Trigger, out: &mut Outbox<Self>) {
        let before = server.replica();
        for message in server.step(event) {
            out.send(NodeId(message.get_receiver() as u8 - 1), Keyed::new(message));
        }
        server.replica().emit_changes(&before, out);
    }
}

impl Protocol for OmniPaxosCrate {
    type State = Replayed<Server>;
    type Message = Keyed<Message>;
    type Timer = ();
    type Input = Command;
    type Event = ReplicaEvent;

    fn start(&self, out: &mut Outbox<Self>) -> Replayed<Server> {
        out.set_timer((), 50.ms()..60.ms());
        Replayed::new((u64::from(out.me().0) + 1, Keyed::new(Disk::default())))
    }
    fn restart(&self, crashed: &Replayed<Server>, out: &mut Outbox<Self>) -> Replayed<Server> {
        out.set_timer((), 50.ms()..60.ms());
        let disk = crashed.look(|Server(_, file)| file.open().clone());
        Replayed::new((u64::from(out.me().0) + 1, Keyed::new(disk)))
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
        out.set_timer((), 50.ms()..60.ms());
        self.call(server, Trigger::Tick, out);
    }
    fn on_input(&self, server: &mut Replayed<Server>, command: Command, out: &mut Outbox<Self>) {
        self.call(server, Trigger::Command(command), out);
    }
}

/// Returns the scenario to simulate: three servers and up to two clients. The crate requires FIFO
/// links.
pub fn simulated() -> Scenario<OmniPaxosCrate> {
    let config = SimulationConfig::<OmniPaxosCrate>::default().lasts(10.s(), 1.s());
    Scenario::new("omnipaxos", OmniPaxosCrate, SERVERS)
        .links(splitbrain::Links::Fifo)
        .faults(Faults { crashes: 1, restarts: 1, drops: 1, ..Faults::NONE })
        .invariant(state_machine_safety())
        .goal(something_committed())
        .simulation(config.clients(2, |_, client, k| {
            Some((To::Any, Command(u64::from(k) * 2 + u64::from(client.0) + 1)))
        }))
}
