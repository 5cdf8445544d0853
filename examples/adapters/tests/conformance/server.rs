//! Runs a node of the crate with its disk, and reports its output in the model's format.

use raft::eraftpb::{Entry, Message};
use raft::storage::MemStorage;
use raft::{INVALID_ID, RawNode, StateRole};
use serde_json::json;
use splitbrain::conformance::{Outgoing, Response};
use splitbrain_models::raft::Timer;

use crate::convert::{entry_to_model, node_of, to_model};

pub type Server = RawNode<MemStorage>;

/// The output of a server in one step.
#[derive(Default)]
pub struct Output {
    pub sent: Vec<Message>,
    pub applied: Vec<Entry>,
}

pub fn leads(server: &Server) -> bool {
    server.raft.state == StateRole::Leader
}

/// Returns the server's only active timer.
pub fn timer(server: &Server) -> Timer {
    if leads(server) { Timer::Heartbeat } else { Timer::Election }
}

/// Performs the server's pending writes, and returns the messages to send and entries to apply.
pub fn write(server: &mut Server) -> Output {
    let disk = server.store().clone();
    let mut output = Output::default();
    while server.has_ready() {
        let mut ready = server.ready();
        disk.wl().append(ready.entries()).expect("entries that follow the log");
        if let Some(state) = ready.hs() {
            disk.wl().set_hardstate(state.clone());
        }
        output.sent.extend(ready.take_messages());
        output.sent.extend(ready.take_persisted_messages());
        output.applied.extend(ready.take_committed_entries());
        let mut rest = server.advance(ready);
        if let Some(commit) = rest.commit_index() {
            disk.wl().mut_hard_state().commit = commit;
        }
        output.sent.extend(rest.take_messages());
        output.applied.extend(rest.take_committed_entries());
        server.advance_apply();
    }
    output
}

/// Returns the server's messages and applied entries, and every field of the model's summary.
pub fn response(server: &Server, output: &Output) -> Response {
    let (raft, log) = (&server.raft, &server.raft.raft_log);
    let sent = |message: &Message| Outgoing { to: node_of(message.to), message: to_model(message) };
    let applied =
        |entry: &Entry| json!({"applied": {"index": entry.index, "entry": entry_to_model(entry)}});
    let state = json!({
        "role": format!("{:?}", raft.state),
        "term": raft.term,
        "voted_for": (raft.vote != INVALID_ID).then(|| node_of(raft.vote)),
        "last_index": log.last_index(),
        "last_term": log.last_term(),
        "commit": log.committed,
    });
    Response {
        sends: Some(output.sent.iter().map(sent).collect()),
        events: Some(output.applied.iter().map(applied).collect()),
        state: Some(state),
        ..Response::default()
    }
}
