//! Converts messages between the crate and the model. The only value that changes is the hint of a
//! rejection.

use raft::eraftpb::{Entry, Message, MessageType};
use serde_json::{Value as Json, json};
use splitbrain::NodeId;
use splitbrain_models::parts::machine::{Add, Total};
use splitbrain_models::raft::{self as model, Index, Payload, Term};

/// The crate numbers its nodes from 1.
pub fn id_of(node: NodeId) -> u64 {
    u64::from(node.0) + 1
}

pub fn node_of(id: u64) -> NodeId {
    NodeId(id as u8 - 1)
}

/// Converts an entry. Its data is a client's request as JSON, or empty for a new leader's no-op.
pub fn entry_to_model(entry: &Entry) -> model::Entry<Add> {
    let payload = match &entry.data[..] {
        [] => Payload::Noop,
        data => Payload::Command(serde_json::from_slice(data).expect("a request")),
    };
    model::Entry { term: Term(entry.term as u32), payload }
}

fn entry_from_model((entry, index): (&model::Entry<Add>, u64)) -> Entry {
    let data = entry.payload.request().map(|request| json!(request).to_string());
    let data = data.unwrap_or_default().into_bytes().into();
    Entry { term: entry.term.0.into(), index, data, ..Entry::default() }
}

/// Converts a message of the crate to the model's format.
pub fn to_model(message: &Message) -> Json {
    let (term, log_term) = (Term(message.term as u32), Term(message.log_term as u32));
    let index = Index(message.index as u32);
    let converted: model::Message<Total> = match message.msg_type {
        MessageType::MsgRequestVote => {
            model::Message::RequestVote { term, last_index: index, last_term: log_term }
        }
        MessageType::MsgRequestVoteResponse => {
            model::Message::Vote { term, granted: !message.reject }
        }
        MessageType::MsgAppend | MessageType::MsgHeartbeat => model::Message::Append {
            term,
            prev_index: index,
            prev_term: log_term,
            entries: message.entries.iter().map(entry_to_model).collect(),
            commit: Index(message.commit as u32),
        },
        // The crate's hint may be the rejected index. Its leader then tries the previous one.
        MessageType::MsgAppendResponse if message.reject => {
            let hint = Index(message.reject_hint as u32).min(index.before());
            model::Message::Rejected { term, hint }
        }
        MessageType::MsgAppendResponse | MessageType::MsgHeartbeatResponse => {
            model::Message::Appended { term, matched: index }
        }
        other => unreachable!("nothing here makes the crate send {other:?}"),
    };
    json!(converted)
}

/// Converts a message of the model to the crate's format.
pub fn from_model(from: NodeId, to: NodeId, converted: &model::Message<Total>) -> Message {
    let term = converted.term().0.into();
    let mut message = Message { from: id_of(from), to: id_of(to), term, ..Message::default() };
    message.msg_type = match converted {
        model::Message::RequestVote { last_index, last_term, .. } => {
            message.index = last_index.0.into();
            message.log_term = last_term.0.into();
            MessageType::MsgRequestVote
        }
        model::Message::Vote { granted, .. } => {
            message.reject = !granted;
            MessageType::MsgRequestVoteResponse
        }
        model::Message::Append { prev_index, prev_term, entries, commit, .. } => {
            message.index = prev_index.0.into();
            message.log_term = prev_term.0.into();
            message.entries =
                entries.iter().zip(message.index + 1..).map(entry_from_model).collect();
            message.commit = commit.0.into();
            MessageType::MsgAppend
        }
        model::Message::Appended { matched, .. } => {
            message.index = matched.0.into();
            MessageType::MsgAppendResponse
        }
        model::Message::Rejected { hint, .. } => {
            message.reject_hint = hint.0.into();
            message.index = hint.next().0.into();
            message.reject = true;
            MessageType::MsgAppendResponse
        }
        other => unreachable!("no extension of the model is on, and it sends {other:?}"),
    };
    message
}
