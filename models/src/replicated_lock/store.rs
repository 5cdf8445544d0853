//! Connects the replicated lock to the store of [`lock`].

use super::{Bug, Event, Holding, Message, ReplicatedLock, State, Timer};
use crate::lock::store::UsesStore;
use crate::lock::{self, Stance};

impl ReplicatedLock {
    /// Returns the enabled bug, if it is one of the store.
    pub(super) fn store_bug(&self) -> Option<lock::Bug> {
        match self.bug? {
            Bug::NoFencing => Some(lock::Bug::NoFencing),
            Bug::ReadsUnfenced => Some(lock::Bug::ReadsUnfenced),
            _ => None,
        }
    }
}

impl UsesStore for ReplicatedLock {
    const RETRY: Timer = Timer::Retry;

    #[inline]
    fn message(message: lock::Message) -> Message {
        match message {
            lock::Message::Write(fence) => Message::Write(fence),
            lock::Message::Read(fence) => Message::Read(fence),
            lock::Message::Written(fence) => Message::Written(fence),
            lock::Message::Refused(fence) => Message::Refused(fence),
            lock::Message::Value { of, newest } => Message::Value { of, newest },
            other => unreachable!("{other:?} is not between a client and the store"),
        }
    }

    #[inline]
    fn event(event: lock::Event) -> Event {
        match event {
            lock::Event::Acquired(token) => Event::Acquired(token),
            lock::Event::Prolonged(token) => Event::Prolonged(token),
            lock::Event::Stored(fence) => Event::Stored(fence),
            lock::Event::Fenced(fence) => Event::Fenced(fence),
            lock::Event::Writes(fence) => Event::Writes(fence),
            lock::Event::Reads => Event::Reads,
            lock::Event::Wrote => Event::Wrote,
            lock::Event::Found(fence) => Event::Found(fence),
            lock::Event::Abandons => Event::Abandons,
            lock::Event::Issued { .. } | lock::Event::Expired(_) => {
                unreachable!("only the unreplicated service emits {event:?}")
            }
        }
    }

    #[inline]
    fn as_event(event: &Event) -> Option<lock::Event> {
        Some(match *event {
            Event::Acquired(token) => lock::Event::Acquired(token),
            Event::Prolonged(token) => lock::Event::Prolonged(token),
            Event::Stored(fence) => lock::Event::Stored(fence),
            Event::Fenced(fence) => lock::Event::Fenced(fence),
            Event::Writes(fence) => lock::Event::Writes(fence),
            Event::Reads => lock::Event::Reads,
            Event::Wrote => lock::Event::Wrote,
            Event::Found(fence) => lock::Event::Found(fence),
            Event::Abandons => lock::Event::Abandons,
            Event::Raft(_) | Event::Asks(_) | Event::Answered { .. } => return None,
        })
    }

    #[inline]
    fn as_client(state: &State) -> Option<lock::Client> {
        let State::Client(client) = state else { return None };
        let stance = match client.holding {
            Some(Holding { ends, requests, open, value }) => {
                Stance::Holding { ends, asked: requests, open, value }
            }
            None => Stance::Idle,
        };
        Some(lock::Client { token: client.token, stance })
    }
}
