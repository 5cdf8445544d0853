//! [openraft](https://docs.rs/openraft), an async implementation of Raft. The adapter implements
//! its runtime, network and storage traits on a splitbrain node.
//!
//! Not covered: snapshots and membership changes.

mod network;
mod runtime;
mod scenarios;
mod store;

use std::io::Cursor;
use std::sync::{Arc, LazyLock};

use openraft::{Config, EmptyNode, Raft, SnapshotPolicy};
use splitbrain::adapters::Keyed;
use splitbrain::{NodeId, Outbox, data};
use splitbrain_async::tokio;
use splitbrain_async::{Async, Net, Service};

use network::{Peers, Request, Response};
use store::{Disk, Log, Machine};

pub use scenarios::{searched, simulated};

openraft::declare_raft_types!(
    pub Types: D = u32, R = (), Node = EmptyNode, AsyncRuntime = runtime::Node
);

/// A cluster of openraft nodes.
#[data(Copy, Saved)]
pub struct Cluster {
    /// A known bug in the store: it loses the vote in a crash.
    pub forgets_votes: bool,
    /// Requests never time out. If no message is lost, this removes many irrelevant states.
    pub patient: bool,
}

/// A message between nodes.
#[data(Saved)]
pub enum Message {
    Asks(Keyed<Request>),
    /// The response to that request.
    Answers(Keyed<Request>, Keyed<Response>),
}

/// An event for the invariants.
#[data]
pub enum Event {
    /// It has become the leader.
    Leads,
    /// It applies the entry at this index.
    Applies { place: u64, entry: String },
    /// A client knows that its value is committed.
    Confirms(u32),
}

impl Service for Cluster {
    type Message = Message;
    type Input = u32;
    type Event = Event;
    /// `None` on a new node.
    type Memory = Option<Keyed<Disk>>;

    fn after_crash(&self, crashed: &Self::Memory, _: &mut Outbox<Async<Self>>) -> Self::Memory {
        let mut disk = crashed.clone()?;
        if self.forgets_votes {
            disk.vote = None;
        }
        Some(disk)
    }

    async fn run(self, net: Net<Cluster>, disk: Option<Keyed<Disk>>) {
        runtime::run(self.patient, serve(net, disk)).await;
    }
}

async fn serve(net: Net<Cluster>, disk: Option<Keyed<Disk>>) {
    let members = || net.nodes().map(|node| node.0.into());
    let disk = disk.map_or_else(|| Disk::new(members()), |disk| Disk::clone(&disk));
    let (peers, log) = (Peers::new(&net), Log::new(&net, disk));
    let me = net.me().0.into();
    let raft = Raft::new(me, CONFIG.clone(), peers.clone(), log, Machine::new(&net)).await;
    let raft = raft.expect("a store without errors");
    tokio::spawn(propose(raft.clone(), net.clone()));
    loop {
        match net.recv().await {
            (from, Message::Asks(request)) => {
                tokio::spawn(answer(raft.clone(), net.clone(), from, request));
            }
            (from, Message::Answers(request, response)) => {
                peers.on_response(from, request, &response)
            }
        }
    }
}

/// Built once, because its defaults come from a command-line parser. A node checks its election
/// timeout every 1.5 heartbeats. The timeout is shorter than that, so without a leader every check
/// starts an election.
static CONFIG: LazyLock<Arc<Config>> = LazyLock::new(|| {
    let config = Config {
        heartbeat_interval: 500,
        election_timeout_min: 600,
        election_timeout_max: 700,
        snapshot_policy: SnapshotPolicy::Never,
        ..Config::default()
    };
    Arc::new(config.validate().expect("a valid configuration"))
});

/// Answers another node.
async fn answer(raft: Raft<Types>, net: Net<Cluster>, to: NodeId, request: Keyed<Request>) {
    let response = match Request::clone(&request) {
        Request::Append(request) => raft.append_entries(request).await.map(Response::Append),
        Request::Vote(request) => raft.vote(request).await.map(Response::Vote),
    };
    let response = response.expect("a node that runs");
    net.send(to, Message::Answers(request, Keyed::new(response)));
}

/// Handles client writes concurrently.
async fn propose(raft: Raft<Types>, net: Net<Cluster>) {
    loop {
        let value = net.input().await;
        let (raft, net) = (raft.clone(), net.clone());
        tokio::spawn(async move {
            if raft.client_write(value).await.is_ok() {
                net.emit(Event::Confirms(value));
            }
        });
    }
}
