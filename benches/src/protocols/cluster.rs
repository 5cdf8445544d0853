//! The clients and invariants of a replicated register, generic over the servers' protocol.
//!
//! The clients and links match Stateright 0.31's `RegisterActor` and its unordered, non-duplicating
//! network, so that counts can be compared. Each client puts one value at a server, waits for the
//! response, and then gets the value from the next server.
//!
//! Stateright does not deliver a message that its receiver would ignore, and leaves it in flight.
//! Here the handler returns [`Handling::Ignored`], the node becomes [`State::Excluded`], and a
//! state constraint excludes the resulting state from the search and its counts.
//!
//! Not modelled: clients that give up. Loss is covered by messages that are never delivered.

use splitbrain::engine::Data;
use splitbrain::invariants::{Linearizable, Register, RegisterOperation, RegisterOutput};
use splitbrain::{
    Goal, Invariant, InvariantResult, NodeId, Nothing, Observed, Outbox, Protocol, Scenario,
};

use super::history::WholeHistory;

/// A value of the register: the number of the client that put it, starting at 1.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct Value(pub u8);

impl Value {
    /// The initial value.
    pub const INITIAL: Value = Value(0);
}

/// A request ID: the client's node index times its number of requests.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct RequestId(pub u16);

/// A request from a client to a server.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum Request {
    /// Writes a value.
    Put(RequestId, Value),
    /// Reads the value.
    Get(RequestId),
}

/// A response from a server to a client.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum Response {
    /// The write is complete.
    PutOk(RequestId),
    /// The value that was read.
    GetOk(RequestId, Value),
}

/// Any message of the system.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum Message<M> {
    /// From a client.
    Request(Request),
    /// To a client.
    Response(Response),
    /// Between servers.
    Internal(M),
}

/// An event that a client emits.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum Event {
    /// The client invokes an operation.
    Invokes(RegisterOperation<Value>),
    /// The operation completes.
    Responds(RegisterOutput<Value>),
}

/// Whether a node handled a message.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Handling {
    /// The node handled it, even if its state did not change.
    Handled,
    /// The node ignores it in its current state.
    Ignored,
}

/// The servers' protocol.
pub trait Server: Data {
    /// The name of the protocol and its scenarios.
    const NAME: &'static str;
    /// The state of one server.
    type State: Data;
    /// A message between servers.
    type Message: Data;

    /// Returns the initial state of a server.
    fn start(&self, me: NodeId) -> Self::State;

    /// Handles a request from a client.
    fn on_request(
        &self,
        state: &mut Self::State,
        client: NodeId,
        request: Request,
        out: &mut ServerOutbox<'_, Self>,
    ) -> Handling;

    /// Handles a message from another server.
    fn on_message(
        &self,
        state: &mut Self::State,
        from: NodeId,
        message: Self::Message,
        out: &mut ServerOutbox<'_, Self>,
    ) -> Handling;
}

/// A server's outbox.
pub struct ServerOutbox<'a, S: Server> {
    servers: u8,
    out: &'a mut Outbox<Cluster<S>>,
}

impl<S: Server> ServerOutbox<'_, S> {
    /// Returns the ID of this server.
    pub fn me(&self) -> NodeId {
        self.out.me()
    }

    /// Returns the size of a majority of the servers.
    pub fn majority(&self) -> usize {
        usize::from(self.servers) / 2 + 1
    }

    /// Sends to another server.
    pub fn send(&mut self, to: NodeId, message: S::Message) {
        self.out.send(to, Message::Internal(message));
    }

    /// Sends to every other server.
    pub fn broadcast(&mut self, message: S::Message) {
        let me = self.me();
        for peer in (0..self.servers).map(NodeId).filter(|peer| *peer != me) {
            self.send(peer, message.clone());
        }
    }

    /// Responds to a client.
    pub fn respond(&mut self, client: NodeId, response: Response) {
        self.out.send(client, Message::Response(response));
    }
}

/// The whole system. The servers have the lowest node IDs, and the clients follow.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct Cluster<S> {
    server: S,
    servers: u8,
}

/// The state of a client.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct Client {
    /// The pending request.
    pending: Option<RequestId>,
    /// The number of requests sent, plus one once the last has completed.
    requests: u8,
}

/// The state of a node.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum State<S> {
    /// A server.
    Server(S),
    /// A client.
    Client(Client),
    /// A node that received a message that it ignores. The state constraint excludes this state.
    Excluded,
}

impl<S: Server> Protocol for Cluster<S> {
    type State = State<S::State>;
    type Message = Message<S::Message>;
    type Timer = Nothing;
    type Input = Nothing;
    type Event = Event;

    fn start(&self, out: &mut Outbox<Self>) -> Self::State {
        let me = out.me();
        if me.0 < self.servers {
            return State::Server(self.server.start(me));
        }
        let value = Value(me.0 - self.servers + 1);
        let id = RequestId(u16::from(me.0));
        out.emit(Event::Invokes(RegisterOperation::Write(value)));
        out.send(NodeId(me.0 % self.servers), Message::Request(Request::Put(id, value)));
        State::Client(Client { pending: Some(id), requests: 1 })
    }

    fn on_message(
        &self,
        state: &mut Self::State,
        from: NodeId,
        message: Self::Message,
        out: &mut Outbox<Self>,
    ) {
        let mut server_out = ServerOutbox { servers: self.servers, out: &mut *out };
        let handling = match (&mut *state, message) {
            (State::Server(server), Message::Request(request)) => {
                self.server.on_request(server, from, request, &mut server_out)
            }
            (State::Server(server), Message::Internal(message)) => {
                self.server.on_message(server, from, message, &mut server_out)
            }
            (State::Client(client), Message::Response(response)) => {
                client.on_response(self.servers, response, out)
            }
            (state, message) => unreachable!("nobody sends {message:?} to {state:?}"),
        };
        if handling == Handling::Ignored {
            *state = State::Excluded;
        }
    }
}

impl Client {
    /// Handles the response to the pending request. After the put, sends the get.
    fn on_response<S: Server>(
        &mut self,
        servers: u8,
        response: Response,
        out: &mut Outbox<Cluster<S>>,
    ) -> Handling {
        match response {
            Response::PutOk(id) if self.pending == Some(id) => {
                let me = out.me().0;
                let next = RequestId(u16::from(self.requests + 1) * u16::from(me));
                out.emit(Event::Responds(RegisterOutput::Written));
                out.emit(Event::Invokes(RegisterOperation::Read));
                let server = NodeId((me + self.requests) % servers);
                out.send(server, Message::Request(Request::Get(next)));
                self.pending = Some(next);
            }
            Response::GetOk(id, value) if self.pending == Some(id) => {
                out.emit(Event::Responds(RegisterOutput::Holds(value)));
                self.pending = None;
            }
            Response::PutOk(_) | Response::GetOk(..) => return Handling::Ignored,
        }
        self.requests += 1;
        Handling::Handled
    }
}

/// How much history each state stores.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum History {
    /// The whole history, as in Stateright's tester.
    Whole,
    /// Only the part that can still affect linearizability.
    Canonical,
}

/// Returns a scenario in which the register must be linearizable.
pub fn scenario<S: Server>(
    server: S,
    clients: u8,
    servers: u8,
    history: History,
) -> Scenario<Cluster<S>> {
    let nodes = usize::from(clients) + usize::from(servers);
    Scenario::new(S::NAME, Cluster { server, servers }, nodes)
        .invariant(linearizable(history))
        .goal(Goal::seen("value-read", "A client reads a value that was put.", value_is_read))
        .node_constraint(
            "messages that their receiver would ignore are not delivered",
            |_, _, node| !matches!(node.state, State::Excluded),
        )
}

fn value_is_read<S: Server>(_: &Cluster<S>, observed: &Observed<'_, Cluster<S>>) -> bool {
    let Observed::Event { event: Event::Responds(RegisterOutput::Holds(value)), .. } = observed
    else {
        return false;
    };
    *value != Value::INITIAL
}

fn linearizable<S: Server>(history: History) -> Invariant<Cluster<S>> {
    const NAME: &str = "linearizable";
    const DESCRIPTION: &str =
        "Every operation takes effect at one instant between its request and response.";
    match history {
        History::Whole => Invariant::history(NAME, DESCRIPTION, WholeHistory::default(), record),
        History::Canonical => {
            let register = Register::new(Value::INITIAL);
            Invariant::history(NAME, DESCRIPTION, Linearizable::new(register), record_canonical)
        }
    }
}

fn record<S: Server>(
    history: &mut WholeHistory,
    observed: &Observed<'_, Cluster<S>>,
) -> InvariantResult {
    match client_event(observed) {
        Some((client, Event::Invokes(operation))) => {
            history.invoke(client, operation);
            Ok(())
        }
        Some((client, Event::Responds(output))) => history.respond(client, output),
        None => Ok(()),
    }
}

fn record_canonical<S: Server>(
    register: &mut Linearizable<Register<Value>, NodeId>,
    observed: &Observed<'_, Cluster<S>>,
) -> InvariantResult {
    match client_event(observed) {
        Some((client, Event::Invokes(operation))) => {
            register.invoke(client, operation);
            Ok(())
        }
        Some((client, Event::Responds(output))) => register.respond(client, output),
        None => Ok(()),
    }
}

/// Returns the client and its event, if there is one. These scenarios have no inputs or crashes.
fn client_event<S: Server>(observed: &Observed<'_, Cluster<S>>) -> Option<(NodeId, Event)> {
    match observed {
        Observed::Event { node, event, .. } => Some((*node, **event)),
        Observed::Input { .. } | Observed::Crash { .. } | Observed::Restart { .. } => None,
    }
}
