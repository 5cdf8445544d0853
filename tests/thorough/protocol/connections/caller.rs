//! A client writes 1, 2 and so on, each after the answer to the last. Two servers store and echo them.

use splitbrain::settings::TimerBound;
use splitbrain::simulate::SimulationConfig;
use splitbrain::*;
use test_support::engine::require;

pub const PRIMARY: NodeId = NodeId(0);
pub const CLIENT: NodeId = NodeId(2);

#[data(Saved, Copy, Default)]
pub struct Caller {
    pub at_timeout: Reaction,
    pub at_error: Reaction,
    pub server: Server,
}

#[data(Saved, Copy, Default)]
pub enum Reaction {
    #[default]
    Nothing,
    Resend,
    Reconnect,
    FailOver,
    /// Resends twice, and then drops the request.
    TryThrice,
    /// Resends, and counts that without a limit.
    Count,
}

#[data(Saved, Copy, Default)]
pub enum Server {
    #[default]
    Plain,
    /// Keeps the greatest value.
    Fenced,
    ClosesAfterReply,
}

#[data(Default)]
pub struct State {
    /// The stored value at a server, and the last acknowledged one at the client.
    pub value: u8,
    request: Option<u8>,
    server: u8,
    retries: u32,
}

impl Caller {
    fn react(&self, reaction: Reaction, state: &mut State, out: &mut Outbox<Self>) {
        let Some(request) = state.request else { return };
        match reaction {
            Reaction::Nothing => return,
            Reaction::Resend => {}
            Reaction::Reconnect => out.close(NodeId(state.server)),
            Reaction::FailOver => state.server ^= 1,
            Reaction::TryThrice if state.retries == 2 => return state.request = None,
            Reaction::TryThrice | Reaction::Count => state.retries += 1,
        }
        out.send(NodeId(state.server), request);
    }

    pub fn scenario(self, writes: u8, invariant: Invariant<Caller>) -> Scenario<Caller> {
        Scenario::new("caller", self, 3)
            .client((1..=writes).map(|value| (To::Node(CLIENT), value)))
            .timer("timeouts", |_| true, TimerBound::Times(2))
            .may_crash([PRIMARY])
            .simulation(SimulationConfig::default().repeats(false))
            .invariant(invariant)
    }
}

impl Protocol for Caller {
    type State = State;
    type Message = u8;
    type Timer = ();
    type Input = u8;
    type Event = u8;

    fn start(&self, _: &mut Outbox<Self>) -> State {
        State::default()
    }

    fn accepts(&self, _: NodeId, state: &State, _: &u8) -> bool {
        state.request.is_none()
    }

    fn on_input(&self, state: &mut State, request: u8, out: &mut Outbox<Self>) {
        state.request = Some(request);
        self.react(Reaction::Resend, state, out);
        out.set_timer((), 1.s());
    }

    fn on_timeout(&self, state: &mut State, (): (), out: &mut Outbox<Self>) {
        self.react(self.at_timeout, state, out);
        out.set_timer((), 1.s());
    }

    fn on_disconnect(&self, state: &mut State, peer: NodeId, out: &mut Outbox<Self>) {
        if peer == NodeId(state.server) {
            self.react(self.at_error, state, out);
        }
    }

    fn on_message(&self, state: &mut State, from: NodeId, value: u8, out: &mut Outbox<Self>) {
        if from == CLIENT {
            state.value =
                if self.server == Server::Fenced { value.max(state.value) } else { value };
            out.send(from, value);
            if self.server == Server::ClosesAfterReply {
                out.close(from);
            }
        } else if state.request.take_if(|request| *request == value).is_some() {
            state.value = value;
            out.cancel_timer(());
            out.emit(value);
        }
    }
}

pub fn answered() -> Invariant<Caller> {
    let config = RecoveryConfig::default();
    Invariant::responds::<u8>(
        "answered",
        "Writes are answered.",
        config,
        |open, seen| match *seen {
            Observed::Input { input, .. } => open.open(*input),
            Observed::Event { event, .. } => open.close(event),
            _ => {}
        },
    )
}

pub fn durable() -> Invariant<Caller> {
    Invariant::<Caller>::nodes("durable", "An acknowledged write stays.", |_, nodes| {
        require(nodes[PRIMARY].state.value >= nodes[CLIENT].state.value, "an older one is stored")
    })
}
