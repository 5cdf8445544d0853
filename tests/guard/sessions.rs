//! A server that detects retries with a session, which expires after some ticks without a request.
//! The expiry sends no message, so no pilot run sees that timeout.
//!
//! Bug: a request opens the expired session again, so its retry is applied twice.

use splitbrain::*;

const SERVER: NodeId = NodeId(0);
const TICK: Span = Span::millis(100);
const SESSION_TICKS: u32 = 300;
const REQUEST_TICKS: u32 = 10;

#[data(Saved)]
struct Sessions {
    bug: bool,
}

#[data(Default)]
struct State {
    /// The ticks since the node has last sent or received a request.
    ticks: u32,
    /// The last request that the node knows to be applied.
    applied: u32,
}

#[data(Saved)]
enum Message {
    Request(u32),
    Done(u32),
}

impl Protocol for Sessions {
    type State = State;
    type Message = Message;
    type Timer = ();
    type Input = Nothing;
    /// The server has applied this request.
    type Event = u32;

    fn start(&self, out: &mut Outbox<Self>) -> State {
        out.set_timer((), TICK);
        State::default()
    }

    fn on_timeout(&self, state: &mut State, (): (), out: &mut Outbox<Self>) {
        out.set_timer((), TICK);
        state.ticks += 1;
        if out.me() == SERVER && state.ticks == SESSION_TICKS {
            state.applied = 0;
        } else if out.me() != SERVER && state.ticks == REQUEST_TICKS {
            state.ticks = 0;
            out.send(SERVER, Message::Request(state.applied + 1));
        }
    }

    fn on_message(&self, state: &mut State, from: NodeId, msg: Message, out: &mut Outbox<Self>) {
        match msg {
            // Without the session, a retry looks like a new request.
            Message::Request(_) if state.ticks >= SESSION_TICKS && !self.bug => {}
            Message::Request(number) => {
                state.ticks = 0;
                if number > state.applied {
                    state.applied = number;
                    out.emit(number);
                }
                out.send(from, Message::Done(number));
            }
            Message::Done(number) => state.applied = state.applied.max(number),
        }
    }
}

fn once(last: &mut u32, observed: &Observed<'_, Sessions>) -> InvariantResult {
    let Observed::Event { event: &number, .. } = *observed else { return Ok(()) };
    if number <= *last {
        return violated(format!("request {number} is applied twice"));
    }
    *last = number;
    Ok(())
}

pub fn scenario(bug: bool) -> Scenario<impl Saved> {
    Scenario::new("sessions", Sessions { bug }, 2)
        .faults(Faults { drops: 1, ..Faults::NONE })
        .invariant(Invariant::history("once", "A request is applied at most once.", 0, once))
        .goal(Goal::event("second", "A second request is applied.", |number| *number == 2))
}
