//! The crate's messages in the model's words, and back. This changes names, and one value: the hint of
//! a rejection.

use raft::eraftpb::{Entry, Message, MessageType};
use serde_json::{Value as Json, json};
use splitbrain::NodeId;
use splitbrain_models::parts::machine::{Add, Total};
use splitbrain_models::raft::{self as model, Index, Payload, Term};

/// The crate counts its nodes from 1.
pub fn id_of(node: NodeId) -> u64 {
    u64::from(node.0) + 1
}

pub fn node_of(id: u64) -> NodeId {
    NodeId(id as u8 - 1)
}

/// An entry's data is a client's request as JSON. A new leader's entry has none.
pub fn entry_in_words(entry: &Entry) -> model::Entry<Add> {
    let payload = match &entry.data[..] {
        [] => Payload::Noop,
        data => Payload::Command(serde_json::from_slice(data).expect("a request")),
    };
    model::Entry { term: Term(entry.term as u32), payload }
}

fn entry_of_words((entry, index): (&model::Entry<Add>, u64)) -> Entry {
    let data = entry.payload.request().map(|request| json!(request).to_string());
    let data = data.unwrap_or_default().into_bytes().into();
    Entry { term: entry.term.0.into(), index, data, ..Entry::default() }
}

/// What the model calls a message of the crate.
pub fn in_words(message: &Message) -> Json {
    let (term, log_term) = (Term(message.term as u32), Term(message.log_term as u32));
    let index = Index(message.index as u32);
    let words: model::Message<Total> = match message.msg_type {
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
            entries: message.entries.iter().map(entry_in_words).collect(),
            commit: Index(message.commit as u32),
        },
        // The crate's hint may be the place that was rejected. Its leader then tries the one before.
        MessageType::MsgAppendResponse if message.reject => {
            let hint = Index(message.reject_hint as u32).min(index.before());
            model::Message::Rejected { term, hint }
        }
        MessageType::MsgAppendResponse | MessageType::MsgHeartbeatResponse => {
            model::Message::Appended { term, matched: index }
        }
        other => unreachable!("nothing here makes the crate send {other:?}"),
    };
    json!(words)
}

/// The crate's message for one of the model.
pub fn of_words(from: NodeId, to: NodeId, words: &model::Message<Total>) -> Message {
    let term = words.term().0.into();
    let mut message = Message { from: id_of(from), to: id_of(to), term, ..Message::default() };
    message.msg_type = match words {
        model::Message::RequestVote { last_index, last_term, .. } => {
            (message.index, message.log_term) = (last_index.0.into(), last_term.0.into());
            MessageType::MsgRequestVote
        }
        model::Message::Vote { granted, .. } => {
            message.reject = !granted;
            MessageType::MsgRequestVoteResponse
        }
        model::Message::Append { prev_index, prev_term, entries, commit, .. } => {
            (message.index, message.log_term) = (prev_index.0.into(), prev_term.0.into());
            message.entries = entries.iter().zip(message.index + 1..).map(entry_of_words).collect();
            message.commit = commit.0.into();
            MessageType::MsgAppend
        }
        model::Message::Appended { matched, .. } => {
            message.index = matched.0.into();
            MessageType::MsgAppendResponse
        }
        model::Message::Rejected { hint, .. } => {
            (message.reject_hint, message.index) = (hint.0.into(), hint.next().0.into());
            message.reject = true;
            MessageType::MsgAppendResponse
        }
        other => unreachable!("no extension of the model is on, and it sends {other:?}"),
    };
    message
}
