//! What diagrams show of the replicated lock: Raft's log, and the lock as `lock` shows it.

use splitbrain::Protocol;
use splitbrain::play::{Label, StateView};

use super::{Command, Event, Message, ReplicatedLock, State};
use crate::lock::store::UsesStore;
use crate::lock::{self, Stance};

pub(super) fn state(protocol: &ReplicatedLock, state: &State, view: &mut StateView) {
    view.legend(
        "a lease lasts until a time on the node's own clock; a client ends it early, for skew",
    );
    match state {
        State::Server(server) => {
            protocol.raft.describe_log(&server.raft, view);
            let lock = server.lock();
            view.optional("token", lock.issued.0);
            view.optional("holder", lock.lease.map(|lease| lease.holder));
            view.optional("lease_number", lock.lease.map(|lease| lease.stretch.0));
            view.optional("until", server.count.map(|count| count.until));
        }
        State::Client(client) => {
            let mut plain = ReplicatedLock::as_client(state).expect("the node is a client");
            if client.asked.is_some_and(|asked| matches!(asked.command, Command::Acquire(_))) {
                plain.stance = Stance::Waiting;
            }
            lock::view::client(&plain, view);
            if client.asked.is_some() {
                view.field("asks", client.server);
                view.pin("asks", client.server);
            }
            // The lease is counted from then.
            view.optional("asked_at", client.asked.map(|asked| asked.since));
        }
        State::Store(store) => lock::view::store(store, view),
    }
}

pub(super) fn message(protocol: &ReplicatedLock, message: &Message) -> Option<Label> {
    lock::view::message(&match *message {
        Message::Raft(ref inner) => return protocol.raft.describe_message(inner),
        Message::Ask(ref request) => return Some(Label::new("Ask").value(request.brief())),
        Message::Answer { .. } => return None,
        Message::Write(fence) => lock::Message::Write(fence),
        Message::Read(fence) => lock::Message::Read(fence),
        Message::Written(fence) => lock::Message::Written(fence),
        Message::Refused(fence) => lock::Message::Refused(fence),
        Message::Value { of, newest } => lock::Message::Value { of, newest },
    })
}

pub(super) fn event(event: &Event) -> Option<Label> {
    match ReplicatedLock::as_event(event) {
        Some(event) => lock::view::event(&event),
        // The log or a message shows those of the service.
        None => Some(Label::hidden()),
    }
}
