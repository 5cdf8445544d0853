//! An adapter for [raft-io](https://docs.rs/raft-io) 1.0.0. Its nodes cannot be cloned, compared or
//! printed, so they are [`Replayed`].
//!
//! Clients add and remove servers. A leader accepts such a change before it has committed an entry
//! of its own term, so the majorities of two leaders can be disjoint.

use raft_io::{Action, Event, MemoryLog, Message, RaftConfig, RaftLog, RaftNode};
use splitbrain::adapters::{AsReplica, Keyed, Machine, Replayed, Replica, ReplicaEvent};
use splitbrain::simulate::{FaultKinds, SimulationConfig};
use splitbrain::{NodeId, Outbox, Protocol, Scenario, To, Units, data};

use crate::{Adapter, finish_step, replicated_log, reset_election_timer};

/// The catalog entry.
pub const ADAPTER: Adapter<RaftIo> = Adapter {
    name: "raft-io-1.0.0",
    about: "Leaders change the membership before they commit an entry of their term.",
    explored: None,
    simulated,
};

/// A cluster that starts with `members` members.
#[data(Copy, Saved)]
pub struct RaftIo {
    pub members: u8,
}

#[data(Copy, Saved)]
pub enum Input {
    Propose,
    Add(u8),
    Remove(u8),
}

/// An input to the crate's node.
#[data]
pub enum Trigger {
    Tick,
    Message(Keyed<Message>),
    Asked(Input),
}

/// The observable state of a server.
#[data]
pub struct View {
    pub replica: Replica,
    pub members: Vec<u64>,
}

impl AsReplica for View {
    fn replica(&self) -> Replica {
        self.replica.clone()
    }
}

/// The crate's node.
pub struct Server(RaftNode);

impl Machine for Server {
    type Start = (u64, u8, Keyed<MemoryLog>);
    type Event = Trigger;
    type Answer = Vec<Action>;
    type View = View;

    /// Configures the node so that every tick is a timeout. Only the scenario decides the timing.
    fn start((id, members, log): &Self::Start) -> Server {
        let config = RaftConfig::new(*id, 0..u64::from(*members));
        let config = config.with_election_timeout(1, 1).with_heartbeat_interval(1);
        Server(RaftNode::with_log(config, MemoryLog::clone(log)))
    }
    fn step(&mut self, event: &Trigger) -> Vec<Action> {
        let answer = self.0.step(match event {
            Trigger::Tick => Event::Tick,
            Trigger::Message(message) => Event::Message(Message::clone(message)),
            Trigger::Asked(Input::Propose) => Event::Propose(vec![1]),
            Trigger::Asked(Input::Add(node)) => Event::AddServer(u64::from(*node)),
            Trigger::Asked(Input::Remove(node)) => Event::RemoveServer(u64::from(*node)),
        });
        answer.unwrap_or_default() // a change is in progress, or the node is not the leader
    }
    fn view(&self) -> View {
        let Server(node) = self;
        let log = (1..=node.log().last_index()).filter_map(|index| node.log().term_at(index));
        let (term, leads) = (node.term(), node.is_leader());
        let committed = node.commit_index() as usize;
        let replica = Replica { term, leads, committed, log: log.collect() };
        View { replica, members: node.members().to_vec() }
    }
}

impl RaftIo {
    fn call(self, server: &mut Replayed<Server>, event: Trigger, out: &mut Outbox<Self>) {
        let before = server.replica();
        let mut resets_timer =
            matches!(&event, Trigger::Message(m) if matches!(**m, Message::AppendEntries(_)));
        for action in server.step(event) {
            if let Action::Send { to, message } = action {
                resets_timer |=
                    matches!(&message, Message::RequestVoteReply(reply) if reply.vote_granted);
                out.send(NodeId(to as u8), Keyed::new(message));
            }
        }
        finish_step(&before, &server.replica(), resets_timer, out);
    }

    fn boot(self, log: MemoryLog, out: &mut Outbox<Self>) -> Replayed<Server> {
        reset_election_timer(out);
        Replayed::new((u64::from(out.me().0), self.members, Keyed::new(log)))
    }
}

impl Protocol for RaftIo {
    type State = Replayed<Server>;
    type Message = Keyed<Message>;
    type Timer = ();
    type Input = Input;
    type Event = ReplicaEvent;

    fn start(&self, out: &mut Outbox<Self>) -> Replayed<Server> {
        self.boot(MemoryLog::new(), out)
    }
    fn restart(&self, crashed: &Replayed<Server>, out: &mut Outbox<Self>) -> Replayed<Server> {
        self.boot(crashed.look(|Server(node)| node.log().clone()), out)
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
        self.call(server, Trigger::Tick, out);
    }
    fn on_input(&self, server: &mut Replayed<Server>, input: Input, out: &mut Outbox<Self>) {
        self.call(server, Trigger::Asked(input), out);
    }
    fn accepts(&self, _: NodeId, server: &Replayed<Server>, input: &Input) -> bool {
        let View { replica, members } = server.view();
        replica.leads
            && match input {
                Input::Propose => true,
                Input::Add(node) => !members.contains(&u64::from(*node)),
                Input::Remove(node) => members.contains(&u64::from(*node)),
            }
    }
}

/// Returns the scenario to simulate: four servers, and clients that remove and add them.
pub fn simulated() -> Scenario<RaftIo> {
    let config = SimulationConfig::<RaftIo>::default()
        .lasts(10.s(), 1.s())
        .fault_kinds(FaultKinds::ALL)
        .repeats(false);
    let config = config.clients(3, |protocol, client, k| {
        let node = ((u32::from(client.0) * 5 + k * 3) % u32::from(protocol.members)) as u8;
        let input = match k % 3 {
            0 => Input::Remove(node),
            1 => Input::Add(node),
            _ => Input::Propose,
        };
        Some((To::Any, input))
    });
    replicated_log("raft-io", RaftIo { members: 4 }, 4).simulation(config)
}
