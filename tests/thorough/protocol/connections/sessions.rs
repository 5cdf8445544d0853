//! A server pushes its value to a client, which subscribes again whenever it reconnects.

use splitbrain::connections::WithConnections;
use splitbrain::settings::TimerBound;
use splitbrain::*;
use test_support::engine::require;

pub const SERVER: NodeId = NodeId(0);
const CLIENT: NodeId = NodeId(1);

#[data(Saved, Copy)]
pub enum Sessions {
    Correct,
    /// The end of any connection removes the session.
    RemovesAny,
    /// A subscription replaces the session, even if it comes on an older connection.
    ReplacesAny,
    /// The client sends nothing while it is subscribed.
    NoHeartbeat,
    /// A session that is half-open makes the server close every new connection.
    RejectsNew,
}

#[data(Default)]
pub struct State {
    value: u8,
    session: Option<Connection>,
}

#[data(Saved)]
pub enum Message {
    Subscribe,
    Value(u8),
}

#[data(Saved)]
pub enum Input {
    Write,
    Reconnect,
}

impl Protocol for Sessions {
    type State = State;
    type Message = Message;
    type Timer = ();
    type Input = Input;
    type Event = Nothing;

    fn start(&self, out: &mut Outbox<Self>) -> State {
        if out.me() == CLIENT {
            self.on_timeout(&mut State::default(), (), out);
        }
        State::default()
    }

    fn on_timeout(&self, _: &mut State, (): (), out: &mut Outbox<Self>) {
        out.send(SERVER, Message::Subscribe);
        if *self != Sessions::NoHeartbeat {
            out.set_timer((), 1.s());
        }
    }

    fn on_input(&self, state: &mut State, input: Input, out: &mut Outbox<Self>) {
        if input == Input::Reconnect {
            out.close(SERVER);
            return out.send(SERVER, Message::Subscribe);
        }
        state.value = 1;
        if let Some(session) = state.session {
            out.send_on(session, Message::Value(1));
        }
    }

    fn on_message(&self, state: &mut State, from: NodeId, msg: Message, out: &mut Outbox<Self>) {
        if let Message::Value(value) = msg {
            state.value = value;
            return;
        }
        if *self == Sessions::RejectsNew
            && state.session.is_some_and(|it| it != out.connection(from))
        {
            return out.close(from);
        }
        if *self == Sessions::ReplacesAny {
            state.session = None;
        }

        let connection = out.connection(from);
        if state.session > Some(connection) {
            return out.close_connection(connection); // The client has reconnected since.
        }
        state.session = Some(connection);
        out.send(from, Message::Value(state.value));
    }

    fn on_disconnect(&self, state: &mut State, _: NodeId, out: &mut Outbox<Self>) {
        if *self == Sessions::RemovesAny {
            state.session = None;
        }

        if out.me() == CLIENT {
            out.send(SERVER, Message::Subscribe);
        } else if state.session == out.ended_connection() {
            state.session = None;
        }
    }
}

impl Sessions {
    fn with_input(self, to: NodeId, input: Input) -> Scenario<Sessions> {
        Scenario::new("sessions", self, 2)
            .names(&["server", "client"])
            .client([(To::Node(to), input)])
            .timer("heartbeats", |_| true, TimerBound::Times(1))
    }

    pub fn reconnecting(self) -> Scenario<Sessions> {
        self.with_input(CLIENT, Input::Reconnect).invariant(Invariant::<Self>::quiescent(
            "present",
            "The server knows its client.",
            |_, nodes| require(nodes[SERVER].state.session.is_some(), "there is no session"),
        ))
    }

    pub fn watching(self, resets: u16) -> Scenario<WithConnections<Sessions>> {
        self.with_input(SERVER, Input::Write)
            .invariant(Invariant::<Self>::recovers(
                "current",
                "The client catches up.",
                RecoveryConfig::default(),
                |_, nodes| require(nodes[0].state.value == nodes[1].state.value, "it is stale"),
            ))
            .with_tcp(resets)
    }
}
