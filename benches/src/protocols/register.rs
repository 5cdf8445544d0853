//! The ABD register, which is linearizable and available while a majority is up.
//!
//! The protocol is from Attiya, Bar-Noy and Dolev, *Sharing Memory Robustly in Message-Passing
//! Systems* (1995), with multiple writers (Lynch and Shvartsman, 1997). It has the same structure
//! as Stateright 0.31's example `linearizable-register`, so that the counts match. Any server
//! coordinates one request at a time. It queries a majority, including itself without a message,
//! then stores the newest or the written value on a majority, and then responds.
//!
//! With the whole history and 2 clients, 2 servers give 544 states. 3 servers give 41,138,199
//! states and 194,646,242 transitions (Stateright reports one more transition).
//!
//! Not modelled: crashes.

use std::collections::{BTreeMap, BTreeSet};

use splitbrain::{NodeId, Scenario};

use super::cluster::{
    self, Cluster, Handling, History, RequestId, Response, Server, ServerOutbox, Value,
};

/// The servers of the register.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct SharedMemory;

/// A timestamp that orders writes: a number, and the server that assigned it.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct Timestamp(u8, NodeId);

/// A message between servers.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum Message {
    /// Requests the receiver's newest value.
    Query(RequestId),
    /// The response to `Query`.
    Newest(RequestId, Timestamp, Value),
    /// Asks the receiver to store a value, unless it has a newer one.
    Record(RequestId, Timestamp, Value),
    /// The response to `Record`.
    Recorded(RequestId),
}

/// The progress of the request that a server coordinates.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
enum Phase {
    /// Querying a majority for the newest value.
    Queries {
        request: RequestId,
        client: NodeId,
        /// The value to write, or `None` for a read.
        write: Option<Value>,
        newest: BTreeMap<NodeId, (Timestamp, Value)>,
    },
    /// Storing a value on a majority.
    Records {
        request: RequestId,
        client: NodeId,
        /// The value that was read, or `None` for a write.
        read: Option<Value>,
        recorded: BTreeSet<NodeId>,
    },
}

/// The state of a server.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct State {
    timestamp: Timestamp,
    value: Value,
    phase: Option<Phase>,
}

impl Server for SharedMemory {
    const NAME: &'static str = "register";
    type State = State;
    type Message = Message;

    fn start(&self, me: NodeId) -> State {
        State { timestamp: Timestamp(0, me), value: Value::INITIAL, phase: None }
    }

    fn on_request(
        &self,
        state: &mut State,
        client: NodeId,
        request: cluster::Request,
        out: &mut ServerOutbox<'_, Self>,
    ) -> Handling {
        if state.phase.is_some() {
            return Handling::Ignored;
        }
        let (request, write) = match request {
            cluster::Request::Put(request, value) => (request, Some(value)),
            cluster::Request::Get(request) => (request, None),
        };
        let newest = BTreeMap::from([(out.me(), (state.timestamp, state.value))]);
        state.phase = Some(Phase::Queries { request, client, write, newest });
        out.broadcast(Message::Query(request));
        Handling::Handled
    }

    fn on_message(
        &self,
        state: &mut State,
        from: NodeId,
        message: Message,
        out: &mut ServerOutbox<'_, Self>,
    ) -> Handling {
        match message {
            Message::Query(request) => {
                out.send(from, Message::Newest(request, state.timestamp, state.value));
                Handling::Handled
            }
            Message::Record(request, timestamp, value) => {
                state.record(timestamp, value);
                out.send(from, Message::Recorded(request));
                Handling::Handled
            }
            Message::Newest(id, timestamp, value) => match &mut state.phase {
                Some(Phase::Queries { request, newest, .. }) if *request == id => {
                    newest.insert(from, (timestamp, value));
                    state.try_start_record_phase(out);
                    Handling::Handled
                }
                // The query phase of that request has ended.
                Some(Phase::Queries { .. } | Phase::Records { .. }) | None => Handling::Ignored,
            },
            Message::Recorded(id) => match &mut state.phase {
                Some(Phase::Records { request, recorded, .. })
                    if *request == id && !recorded.contains(&from) =>
                {
                    recorded.insert(from);
                    state.try_respond(out);
                    Handling::Handled
                }
                // That request has completed, or this is a duplicate.
                Some(Phase::Queries { .. } | Phase::Records { .. }) | None => Handling::Ignored,
            },
        }
    }
}

impl State {
    fn record(&mut self, timestamp: Timestamp, value: Value) {
        if timestamp > self.timestamp {
            self.timestamp = timestamp;
            self.value = value;
        }
    }

    /// Once a majority has responded, stores the newest value, or the written one with a higher
    /// timestamp.
    fn try_start_record_phase(&mut self, out: &mut ServerOutbox<'_, SharedMemory>) {
        let Some(Phase::Queries { request, client, write, ref newest }) = self.phase else {
            return;
        };
        if newest.len() != out.majority() {
            return;
        }
        let (last, stored) = *newest.values().max().expect("a majority is not empty");
        let (timestamp, value) = match write {
            Some(value) => (Timestamp(last.0 + 1, out.me()), value),
            None => (last, stored),
        };
        let read = write.is_none().then_some(stored);
        self.record(timestamp, value);
        let recorded = BTreeSet::from([out.me()]);
        self.phase = Some(Phase::Records { request, client, read, recorded });
        out.broadcast(Message::Record(request, timestamp, value));
    }

    /// Responds to the client once a majority has stored the value.
    fn try_respond(&mut self, out: &mut ServerOutbox<'_, SharedMemory>) {
        let Some(Phase::Records { request, client, read, recorded }) = &self.phase else { return };
        if recorded.len() != out.majority() {
            return;
        }
        let response = match read {
            Some(value) => Response::GetOk(*request, *value),
            None => Response::PutOk(*request),
        };
        out.respond(*client, response);
        self.phase = None;
    }
}

/// Returns the scenario with the given numbers of clients and servers.
pub fn scenario(clients: u8, servers: u8, history: History) -> Scenario<Cluster<SharedMemory>> {
    cluster::scenario(SharedMemory, clients, servers, history)
}
