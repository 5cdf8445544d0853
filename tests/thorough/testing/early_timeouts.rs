//! The note on a shrunk trace in which a timer fires early.

use splitbrain::*;
use test_support::engine::require;
use test_support::golden::pin;

/// Retries every second, and gives up after 3.5 s. That is a bug after this many retries.
#[data(Saved)]
struct Session {
    fatal_retries: u32,
}

#[data(Default)]
struct State {
    retries: u32,
    has_failed: bool,
}

#[data(Saved)]
enum Timer {
    Retry,
    GiveUp,
}

impl Protocol for Session {
    type State = State;
    type Message = Nothing;
    type Timer = Timer;
    type Input = Nothing;
    type Event = Nothing;

    fn start(&self, out: &mut Outbox<Self>) -> State {
        out.set_timer(Timer::GiveUp, 3_500.ms());
        out.set_timer(Timer::Retry, 1.s());
        State::default()
    }

    fn on_timeout(&self, state: &mut State, timer: Timer, out: &mut Outbox<Self>) {
        match timer {
            Timer::Retry => {
                state.retries += 1;
                out.set_timer(Timer::Retry, 1.s());
            }
            Timer::GiveUp => state.has_failed = state.retries >= self.fatal_retries,
        }
    }

    fn on_message(&self, _: &mut State, _: NodeId, message: Nothing, _: &mut Outbox<Self>) {
        match message {}
    }
}

#[test]
fn a_shrunk_trace_says_if_a_timer_fires_early() {
    let notes = |fatal_retries| {
        let alive = Invariant::<Session>::node("alive", "It lives.", |_, _, node| {
            require(!node.state.has_failed, "it gave up")
        });
        let scenario = Scenario::new("session", Session { fatal_retries }, 3).invariant(alive);
        let checked = scenario.simulate(20, 1);
        assert_eq!(checked.assert_violates("alive").steps.len(), fatal_retries as usize + 1);
        checked.facts().notes.clone()
    };
    assert_eq!([0, 2, 3].map(|retries| notes(retries).len()), [1, 1, 0]);
    pin(&notes(0)[0]);
}
