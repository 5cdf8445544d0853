//! A key-value server on openraft, with JSON lines over TCP and its log in a file. It does not
//! know about splitbrain.

mod disk;
mod network;

use std::collections::BTreeSet;
use std::error::Error;
use std::io::Cursor;
use std::sync::Arc;

use openraft::storage::RaftLogStorage;
use openraft::{Config, EmptyNode, LogId, Raft, SnapshotPolicy};
use serde::{Deserialize, Serialize};
use tokio::io::BufReader;
use tokio::net::{TcpListener, TcpStream};

use network::{Dialer, PORT, receive, send};
pub use network::{Peer, Reply, Request, describe};

openraft::declare_raft_types!(pub Types: D = (u32, u64), R = (), Node = EmptyNode);

/// The host names of the servers. Their ids count from 1.
pub const SERVERS: [&str; 3] = ["s1", "s2", "s3"];
/// openraft also uses this interval as the timeout of an append.
const HEARTBEAT_MS: u64 = 200;
const ENTRIES_PER_SNAPSHOT: u64 = 16;

/// A known bug. Each is in this crate, not in openraft.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum Bug {
    /// A server that believes that it leads answers reads without asking a majority.
    StaleRead,
    /// A restarted leader answers reads from its snapshot, before it has applied its log again.
    ReadBeforeReplay,
    /// Entries are acknowledged without an `fsync`.
    UnsyncedLog,
    /// Votes are granted without an `fsync`.
    UnsyncedVote,
}

/// Runs the server with this id.
#[tokio::main(flavor = "current_thread")]
pub async fn serve(id: u64, bug: Option<Bug>) -> Result<(), Box<dyn Error>> {
    let config = Config {
        heartbeat_interval: HEARTBEAT_MS,
        election_timeout_min: 2 * HEARTBEAT_MS,
        election_timeout_max: 4 * HEARTBEAT_MS,
        snapshot_policy: SnapshotPolicy::LogsSinceLast(ENTRIES_PER_SNAPSHOT),
        max_in_snapshot_log_to_keep: 1,
        ..Config::default()
    };
    let listener = TcpListener::bind(("0.0.0.0", PORT)).await?;
    let (mut log, machine) = disk::open("/data", bug)?;
    let recovered = log.get_log_state().await?.last_log_id;
    let raft = Raft::new(id, Arc::new(config.validate()?), Dialer, log, machine.clone()).await?;
    if id == 1 && !raft.is_initialized().await? {
        raft.initialize(BTreeSet::from_iter(1..=SERVERS.len() as u64)).await?;
    }
    let server = Server { id, raft, machine, recovered, bug };
    loop {
        tokio::spawn(server.clone().handle(listener.accept().await?.0));
    }
}

#[derive(Clone)]
struct Server {
    id: u64,
    raft: Raft<Types>,
    machine: disk::Machine,
    /// The last entry of the log when the server started.
    recovered: Option<LogId<u64>>,
    bug: Option<Bug>,
}

impl Server {
    /// Answers requests. An error closes the connection, which leaves the outcome unknown.
    async fn handle(self, stream: TcpStream) -> Option<()> {
        let mut stream = BufReader::new(stream);
        loop {
            let reply = self.answer(receive(&mut stream).await.ok()?).await?;
            send(&mut stream, &reply).await.ok()?;
        }
    }

    async fn answer(&self, request: Request) -> Option<Reply> {
        let raft = &self.raft;
        Some(match request {
            Request::Append(append) => Reply::Appended(raft.append_entries(append).await.ok()?),
            Request::Vote(vote) => Reply::Voted(raft.vote(vote).await.ok()?),
            Request::Snapshot(chunk) => Reply::Installed(raft.install_snapshot(chunk).await.ok()?),
            _ if raft.current_leader().await != Some(self.id) => Reply::NotLeader,
            Request::Put(key, value) => {
                raft.client_write((key, value)).await.ok()?;
                Reply::Written
            }
            Request::Get(key) => {
                if self.bug != Some(Bug::StaleRead) {
                    raft.ensure_linearizable().await.ok()?;
                    // A restarted leader keeps its term, but forgets what it has committed.
                    if self.machine.last_applied() < self.recovered
                        && self.bug != Some(Bug::ReadBeforeReplay)
                    {
                        return None;
                    }
                }
                Reply::Found(self.machine.get(key))
            }
        })
    }
}
