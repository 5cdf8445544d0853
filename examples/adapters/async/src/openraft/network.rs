//! openraft's network traits: sends requests, and matches responses to their callers.

use std::collections::BTreeMap;
use std::fmt;
use std::sync::{Arc, Mutex};

use openraft::error::{InstallSnapshotError, RPCError, RaftError, Unreachable};
use openraft::network::RPCOption;
use openraft::raft::{
    AppendEntriesRequest, AppendEntriesResponse, InstallSnapshotRequest, InstallSnapshotResponse,
    VoteRequest, VoteResponse,
};
use openraft::{EmptyNode, LogId, RaftNetwork, RaftNetworkFactory};
use splitbrain::NodeId;
use splitbrain::adapters::Keyed;
use splitbrain_async::Net;
use splitbrain_async::tokio::sync::oneshot;

use super::store::format_entry;
use super::{Cluster, Message, Types};

#[derive(Clone)]
pub enum Request {
    Append(AppendEntriesRequest<Types>),
    Vote(VoteRequest<u64>),
}

/// Prints every field briefly. openraft's own format is longer, and omits the values.
impl fmt::Debug for Request {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Request::Vote(VoteRequest { vote, last_log_id }) => {
                write!(f, "vote {vote} with {}", format_log_id(last_log_id))
            }
            Request::Append(request) => {
                let AppendEntriesRequest { vote, prev_log_id, entries, leader_commit } = request;
                let entries = entries.iter().map(format_entry).collect::<Vec<_>>().join(", ");
                let prev = format_log_id(prev_log_id);
                let committed = format_log_id(leader_commit);
                write!(f, "append {vote} [{entries}] behind {prev}, committed {committed}")
            }
        }
    }
}

pub enum Response {
    Append(AppendEntriesResponse<u64>),
    Vote(VoteResponse<u64>),
}

impl fmt::Debug for Response {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Response::Append(response) => write!(f, "{response}"),
            Response::Vote(VoteResponse { vote, vote_granted, last_log_id }) => {
                write!(
                    f,
                    "{vote} with {}, vote_granted: {vote_granted}",
                    format_log_id(last_log_id)
                )
            }
        }
    }
}

fn format_log_id(id: &Option<LogId<u64>>) -> String {
    id.map_or("nothing".to_string(), |id| id.to_string())
}

impl Clone for Response {
    fn clone(&self) -> Response {
        use AppendEntriesResponse::*;
        match self {
            Response::Vote(response) => Response::Vote(response.clone()),
            Response::Append(response) => Response::Append(match response {
                Success => Success,
                PartialSuccess(until) => PartialSuccess(*until),
                Conflict => Conflict,
                HigherVote(vote) => HigherVote(*vote),
            }),
        }
    }
}

/// The callers that wait for a response, by node and request. Requests have no ids: equal requests
/// can share a response, and ids would distinguish states that are otherwise equal.
type Waiting = BTreeMap<(NodeId, Keyed<Request>), oneshot::Sender<Response>>;

/// One node's connections to the others.
#[derive(Clone)]
pub struct Peers {
    net: Net<Cluster>,
    waiting: Arc<Mutex<Waiting>>,
}

/// The connection to one node.
pub struct Peer {
    peers: Peers,
    to: NodeId,
}

impl Peers {
    pub fn new(net: &Net<Cluster>) -> Peers {
        Peers { net: net.clone(), waiting: Arc::default() }
    }

    pub fn on_response(&self, from: NodeId, request: Keyed<Request>, response: &Response) {
        let waiter = self.waiting.lock().unwrap().remove(&(from, request));
        if let Some(waiter) = waiter {
            // The caller may have timed out.
            let _ = waiter.send(response.clone());
        }
    }
}

impl Peer {
    async fn call(&self, request: Request) -> Result<Response, Unreachable> {
        let Peer { peers: Peers { net, waiting }, to } = self;
        let (sender, receiver) = oneshot::channel();
        let request = Keyed::new(request);
        {
            let mut waiting = waiting.lock().unwrap();
            waiting.retain(|_, waiter| !waiter.is_closed());
            waiting.insert((*to, request.clone()), sender);
        }
        net.send(*to, Message::Asks(request));
        receiver.await.map_err(|error| Unreachable::new(&error))
    }
}

impl RaftNetworkFactory<Types> for Peers {
    type Network = Peer;

    async fn new_client(&mut self, target: u64, _: &EmptyNode) -> Peer {
        Peer { peers: self.clone(), to: NodeId(target as u8) }
    }
}

type RpcResult<T, E = RaftError<u64>> = Result<T, RPCError<u64, EmptyNode, E>>;

impl RaftNetwork<Types> for Peer {
    async fn append_entries(
        &mut self,
        request: AppendEntriesRequest<Types>,
        _: RPCOption,
    ) -> RpcResult<AppendEntriesResponse<u64>> {
        match self.call(Request::Append(request)).await? {
            Response::Append(response) => Ok(response),
            Response::Vote(_) => unreachable!("an answer says to which request"),
        }
    }

    async fn vote(
        &mut self,
        request: VoteRequest<u64>,
        _: RPCOption,
    ) -> RpcResult<VoteResponse<u64>> {
        match self.call(Request::Vote(request)).await? {
            Response::Vote(response) => Ok(response),
            Response::Append(_) => unreachable!("an answer says to which request"),
        }
    }

    async fn install_snapshot(
        &mut self,
        _: InstallSnapshotRequest<Types>,
        _: RPCOption,
    ) -> RpcResult<InstallSnapshotResponse<u64>, RaftError<u64, InstallSnapshotError>> {
        unreachable!("there are no snapshots")
    }
}
