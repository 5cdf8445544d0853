//! The workload [`protocols::register`](crate::protocols::register), as Stateright 0.31 actors.

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};

use stateright::actor::register::RegisterMsg;
use stateright::actor::{Actor, Id, Out, majority, model_peers};

use super::RegisterModel;

/// A timestamp that orders writes.
type Timestamp = (u64, Id);

/// A message between servers.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Message {
    /// Requests the receiver's newest value.
    Query(u64),
    /// The response to `Query`.
    Newest(u64, Timestamp, char),
    /// Asks the receiver to store a value, unless it has a newer one.
    Record(u64, Timestamp, char),
    /// The response to `Record`.
    Recorded(u64),
}

/// The progress of the request that a server coordinates.
#[derive(Clone, Debug, PartialEq, Hash)]
enum Phase {
    Queries {
        request: u64,
        client: Id,
        write: Option<char>,
        newest: BTreeMap<Id, (Timestamp, char)>,
    },
    Records {
        request: u64,
        client: Id,
        read: Option<char>,
        recorded: BTreeSet<Id>,
    },
}

/// The state of a server.
#[derive(Clone, Debug, PartialEq, Hash)]
pub struct State {
    timestamp: Timestamp,
    value: char,
    phase: Option<Phase>,
}

impl State {
    fn record(&mut self, timestamp: Timestamp, value: char) {
        if timestamp > self.timestamp {
            self.timestamp = timestamp;
            self.value = value;
        }
    }
}

/// A server and its peers.
#[derive(Clone, Debug)]
pub struct Server {
    peers: Vec<Id>,
}

impl Server {
    fn majority(&self) -> usize {
        majority(self.peers.len() + 1)
    }

    fn start_query_phase(
        &self,
        id: Id,
        state: &mut State,
        client: Id,
        request: u64,
        write: Option<char>,
        out: &mut Out<Self>,
    ) {
        let newest = BTreeMap::from([(id, (state.timestamp, state.value))]);
        state.phase = Some(Phase::Queries { request, client, write, newest });
        out.broadcast(&self.peers, &RegisterMsg::Internal(Message::Query(request)));
    }

    fn try_start_record_phase(&self, id: Id, state: &mut State, out: &mut Out<Self>) {
        let Some(Phase::Queries { request, client, write, ref newest }) = state.phase else {
            return;
        };
        if newest.len() != self.majority() {
            return;
        }
        let (last, stored) = *newest.values().max().expect("a majority is not empty");
        let (timestamp, value, read) = match write {
            Some(value) => ((last.0 + 1, id), value, None),
            None => (last, stored, Some(stored)),
        };
        state.record(timestamp, value);
        let recorded = BTreeSet::from([id]);
        state.phase = Some(Phase::Records { request, client, read, recorded });
        let record = Message::Record(request, timestamp, value);
        out.broadcast(&self.peers, &RegisterMsg::Internal(record));
    }

    fn try_respond(&self, state: &mut State, out: &mut Out<Self>) {
        let Some(Phase::Records { request, client, read, recorded }) = &state.phase else { return };
        if recorded.len() != self.majority() {
            return;
        }
        let response = match read {
            Some(value) => RegisterMsg::GetOk(*request, *value),
            None => RegisterMsg::PutOk(*request),
        };
        out.send(*client, response);
        state.phase = None;
    }
}

impl Actor for Server {
    type Msg = RegisterMsg<u64, char, Message>;
    type State = State;
    type Timer = ();
    type Random = ();
    type Storage = ();

    fn on_start(&self, id: Id, _: &Option<()>, _: &mut Out<Self>) -> State {
        State { timestamp: (0, id), value: char::default(), phase: None }
    }

    fn on_msg(
        &self,
        id: Id,
        state: &mut Cow<'_, State>,
        from: Id,
        message: Self::Msg,
        out: &mut Out<Self>,
    ) {
        match (message, &state.phase) {
            (RegisterMsg::Put(request, value), None) => {
                self.start_query_phase(id, state.to_mut(), from, request, Some(value), out);
            }
            (RegisterMsg::Get(request), None) => {
                self.start_query_phase(id, state.to_mut(), from, request, None, out);
            }
            (RegisterMsg::Internal(Message::Query(request)), _) => {
                let newest = Message::Newest(request, state.timestamp, state.value);
                out.send(from, RegisterMsg::Internal(newest));
            }
            (RegisterMsg::Internal(Message::Record(request, timestamp, value)), _) => {
                if timestamp > state.timestamp {
                    state.to_mut().record(timestamp, value);
                }
                out.send(from, RegisterMsg::Internal(Message::Recorded(request)));
            }
            (
                RegisterMsg::Internal(Message::Newest(reply_to, timestamp, value)),
                Some(Phase::Queries { request, .. }),
            ) if *request == reply_to => {
                let state = state.to_mut();
                if let Some(Phase::Queries { newest, .. }) = &mut state.phase {
                    newest.insert(from, (timestamp, value));
                }
                self.try_start_record_phase(id, state, out);
            }
            (
                RegisterMsg::Internal(Message::Recorded(reply_to)),
                Some(Phase::Records { request, recorded, .. }),
            ) if *request == reply_to && !recorded.contains(&from) => {
                let state = state.to_mut();
                if let Some(Phase::Records { recorded, .. }) = &mut state.phase {
                    recorded.insert(from);
                }
                self.try_respond(state, out);
            }
            // In Stateright, a delivery that changes and sends nothing is not a step.
            (
                RegisterMsg::Internal(Message::Newest(..) | Message::Recorded(_))
                | RegisterMsg::Put(..)
                | RegisterMsg::Get(_)
                | RegisterMsg::PutOk(_)
                | RegisterMsg::GetOk(..),
                _,
            ) => {}
        }
    }
}

/// Returns the model with the given numbers of clients and servers.
pub fn model(clients: u8, servers: u8) -> RegisterModel<Server> {
    let count = usize::from(servers);
    let servers = (0..count).map(|index| Server { peers: model_peers(index, count) });
    super::register_model(servers, usize::from(clients))
}
