//! A node of the crate with its disk, and what it does in the model's words.

use raft::eraftpb::{Entry, Message};
use raft::storage::MemStorage;
use raft::{INVALID_ID, RawNode, StateRole};
use serde_json::json;
use splitbrain::conformance::{Outgoing, Response};
use splitbrain_models::raft::Timer;

use crate::words::{entry_in_words, in_words, node_of};

pub type Server = RawNode<MemStorage>;

/// What a server has done in one step.
#[derive(Default)]
pub struct Did {
    pub sent: Vec<Message>,
    pub applied: Vec<Entry>,
}

pub fn leads(server: &Server) -> bool {
    server.raft.state == StateRole::Leader
}

/// The only timer that runs at a server.
pub fn timer(server: &Server) -> Timer {
    if leads(server) { Timer::Heartbeat } else { Timer::Election }
}

/// Writes what the server wants written, and returns what it wants sent and applied.
pub fn write(server: &mut Server) -> Did {
    let (disk, mut did) = (server.store().clone(), Did::default());
    while server.has_ready() {
        let mut ready = server.ready();
        disk.wl().append(ready.entries()).expect("entries that follow the log");
        if let Some(state) = ready.hs() {
            disk.wl().set_hardstate(state.clone());
        }
        did.sent.extend(ready.take_messages());
        did.sent.extend(ready.take_persisted_messages());
        did.applied.extend(ready.take_committed_entries());
        let mut rest = server.advance(ready);
        if let Some(commit) = rest.commit_index() {
            disk.wl().mut_hard_state().commit = commit;
        }
        did.sent.extend(rest.take_messages());
        did.applied.extend(rest.take_committed_entries());
        server.advance_apply();
    }
    did
}

/// What a server has sent and applied, and every field of the model's summary.
pub fn response(server: &Server, did: &Did) -> Response {
    let (raft, log) = (&server.raft, &server.raft.raft_log);
    let sent = |message: &Message| Outgoing { to: node_of(message.to), message: in_words(message) };
    let applied =
        |entry: &Entry| json!({"applied": {"index": entry.index, "entry": entry_in_words(entry)}});
    let state = json!({
        "role": format!("{:?}", raft.state),
        "term": raft.term,
        "voted_for": (raft.vote != INVALID_ID).then(|| node_of(raft.vote)),
        "last_index": log.last_index(),
        "last_term": log.last_term(),
        "commit": log.committed,
    });
    Response {
        sends: Some(did.sent.iter().map(sent).collect()),
        events: Some(did.applied.iter().map(applied).collect()),
        state: Some(state),
        ..Response::default()
    }
}
