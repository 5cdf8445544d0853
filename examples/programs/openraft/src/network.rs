//! Requests and replies, as JSON lines over TCP.

use std::error::Error;
use std::io;

use openraft::error::{InstallSnapshotError, RPCError, RaftError, Unreachable};
use openraft::network::RPCOption;
use openraft::raft::{
    AppendEntriesRequest, AppendEntriesResponse, InstallSnapshotRequest, InstallSnapshotResponse,
    VoteRequest, VoteResponse,
};
use openraft::{EmptyNode, Entry, EntryPayload, RaftNetwork, RaftNetworkFactory};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use tokio::io::{AsyncBufReadExt, AsyncWriteExt, BufReader};
use tokio::net::TcpStream;

use crate::{SERVERS, Types};

pub const PORT: u16 = 7000;

type Stream = BufReader<TcpStream>;
type Rpc<T, E = RaftError<u64>> = Result<T, RPCError<u64, EmptyNode, E>>;

#[derive(Debug, Serialize, Deserialize)]
pub enum Request {
    Append(AppendEntriesRequest<Types>),
    Vote(VoteRequest<u64>),
    Snapshot(InstallSnapshotRequest<Types>),
    Put(u32, u64),
    Get(u32),
}

#[derive(Debug, Serialize, Deserialize)]
pub enum Reply {
    Appended(AppendEntriesResponse<u64>),
    Voted(VoteResponse<u64>),
    Installed(InstallSnapshotResponse<u64>),
    Written,
    Found(Option<u64>),
    /// The request had no effect.
    NotLeader,
}

/// Summarizes an encoded request or reply.
pub fn describe(line: &[u8]) -> Option<String> {
    Some(match serde_json::from_slice(line) {
        Ok(Request::Append(AppendEntriesRequest { vote, entries, .. })) => {
            let entries = Vec::from_iter(entries.iter().map(describe_entry)).join(", ");
            format!("Append(term {}, [{entries}])", vote.leader_id.term)
        }
        Ok(Request::Vote(request)) => format!("Vote(term {})", request.vote.leader_id.term),
        Ok(Request::Snapshot(request)) => format!("Snapshot({})", request.meta.snapshot_id),
        Ok(request) => format!("{request:?}"),
        Err(_) => match serde_json::from_slice(line).ok()? {
            Reply::Appended(reply) => format!("Appended({reply})"),
            Reply::Voted(reply) => format!("Voted({})", reply.vote_granted),
            reply => format!("{reply:?}"),
        },
    })
}

fn describe_entry(Entry { log_id, payload }: &Entry<Types>) -> String {
    match payload {
        EntryPayload::Blank => format!("{}: no-op", log_id.index),
        EntryPayload::Normal(write) => format!("{}: Put{write:?}", log_id.index),
        EntryPayload::Membership(_) => format!("{}: members", log_id.index),
    }
}

pub async fn send(stream: &mut Stream, message: &impl Serialize) -> io::Result<()> {
    stream.write_all((serde_json::to_string(message)? + "\n").as_bytes()).await
}

pub async fn receive<T: DeserializeOwned>(stream: &mut Stream) -> io::Result<T> {
    let mut line = String::new();
    stream.read_line(&mut line).await?;
    Ok(serde_json::from_str(&line)?)
}

/// A connection to one server. A call that fails or is cancelled drops it.
pub struct Peer {
    host: String,
    stream: Option<Stream>,
}

impl Peer {
    pub fn new(host: &str) -> Peer {
        Peer { host: host.to_string(), stream: None }
    }

    pub async fn call(&mut self, request: Request) -> io::Result<Reply> {
        let mut stream = match self.stream.take() {
            Some(stream) => stream,
            None => BufReader::new(TcpStream::connect((&*self.host, PORT)).await?),
        };
        send(&mut stream, &request).await?;
        let reply = receive(&mut stream).await?;
        self.stream = Some(stream);
        Ok(reply)
    }

    async fn rpc<E: Error>(&mut self, request: Request) -> Rpc<Reply, E> {
        self.call(request).await.map_err(|error| Unreachable::new(&error).into())
    }
}

pub struct Dialer;

impl RaftNetworkFactory<Types> for Dialer {
    type Network = Peer;

    async fn new_client(&mut self, target: u64, _: &EmptyNode) -> Peer {
        Peer::new(SERVERS[target as usize - 1])
    }
}

impl RaftNetwork<Types> for Peer {
    async fn append_entries(
        &mut self,
        request: AppendEntriesRequest<Types>,
        _: RPCOption,
    ) -> Rpc<AppendEntriesResponse<u64>> {
        match self.rpc(Request::Append(request)).await? {
            Reply::Appended(reply) => Ok(reply),
            other => unreachable!("{other:?} answers an append"),
        }
    }

    async fn install_snapshot(
        &mut self,
        request: InstallSnapshotRequest<Types>,
        _: RPCOption,
    ) -> Rpc<InstallSnapshotResponse<u64>, RaftError<u64, InstallSnapshotError>> {
        match self.rpc(Request::Snapshot(request)).await? {
            Reply::Installed(reply) => Ok(reply),
            other => unreachable!("{other:?} answers a snapshot"),
        }
    }

    async fn vote(&mut self, request: VoteRequest<u64>, _: RPCOption) -> Rpc<VoteResponse<u64>> {
        match self.rpc(Request::Vote(request)).await? {
            Reply::Voted(reply) => Ok(reply),
            other => unreachable!("{other:?} answers a vote"),
        }
    }
}
