//! [openraft](https://docs.rs/openraft), a Raft in async Rust. It asks for a runtime, a network and
//! a store, and gets those of a splitbrain node.
//!
//! Not used: snapshots, and changes of the members.

mod network;
mod runtime;
mod scenarios;
mod store;

use std::io::Cursor;
use std::sync::{Arc, LazyLock};

use openraft::{Config, EmptyNode, Raft, SnapshotPolicy};
use splitbrain::foreign::Keyed;
use splitbrain::{NodeId, Outbox, data};
use splitbrain_async::tokio;
use splitbrain_async::{Async, Net, Service};

use network::{Answer, Peers, Request};
use store::{Disk, Log, Machine};

pub use scenarios::{searched, stormy};

openraft::declare_raft_types!(
    pub Types: D = u32, R = (), Node = EmptyNode, AsyncRuntime = runtime::Node
);

/// A cluster of openraft nodes.
#[data(Copy, Saved)]
pub struct Cluster {
    /// A mistake in the store: a vote is gone after a crash.
    pub forgets_votes: bool,
    /// Requests never time out. Where no message is lost, this leaves out much that makes no
    /// difference.
    pub patient: bool,
}

/// What nodes say to each other.
#[data(Saved)]
pub enum Message {
    Asks(Keyed<Request>),
    /// The answer to that request.
    Answers(Keyed<Request>, Keyed<Answer>),
}

/// What a node tells the outside.
#[data]
pub enum Event {
    /// It leads from now on.
    Leads,
    /// It applies the entry at that place.
    Applies { place: u64, entry: String },
    /// A client knows that its value is committed.
    Confirms(u32),
}

impl Service for Cluster {
    type Message = Message;
    type Input = u32;
    type Event = Event;
    /// Nothing on the disk of a new node.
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
    let disk = disk.map_or_else(|| Disk::of(members()), |disk| Disk::clone(&disk));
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
            (from, Message::Answers(request, answer)) => peers.answered(from, request, &answer),
        }
    }
}

/// Made once: its defaults come from a parser of command lines. Every one and a half heartbeats a
/// node looks whether it is time for an election. Timeouts are shorter than that, so that it is,
/// unless there is a leader.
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
    let answer = match Request::clone(&request) {
        Request::Append(request) => raft.append_entries(request).await.map(Answer::Append),
        Request::Vote(request) => raft.vote(request).await.map(Answer::Vote),
    };
    let answer = answer.expect("a node that runs");
    net.send(to, Message::Answers(request, Keyed::new(answer)));
}

/// Writes what clients ask for, many at a time.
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
