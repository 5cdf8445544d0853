//! The bounds that a check suggests keep a crash and a timeout, or its advice says what is untested.

use splitbrain::report::Note;
use splitbrain::testing::{CheckOptions, Checked};
use splitbrain::*;

const SERVER: NodeId = NodeId(0);
const CLIENTS: u8 = 3;

/// Clients send requests with new ids until one is answered.
#[data(Saved)]
struct Retries;

#[data(Default)]
struct State {
    attempts: u32,
    is_answered: bool,
}

#[data(Saved)]
enum Timer {
    Retry,
}

impl Protocol for Retries {
    type State = State;
    type Message = u32;
    type Timer = Timer;
    type Input = Nothing;
    type Event = Nothing;

    fn start(&self, out: &mut Outbox<Self>) -> State {
        if out.me() != SERVER {
            out.send(SERVER, 0);
            out.set_timer(Timer::Retry, 1.s());
        }
        State::default()
    }

    fn on_timeout(&self, state: &mut State, _: Timer, out: &mut Outbox<Self>) {
        state.attempts += 1;
        out.send(SERVER, state.attempts);
        out.set_timer(Timer::Retry, 1.s());
    }

    fn on_message(&self, state: &mut State, from: NodeId, id: u32, out: &mut Outbox<Self>) {
        if out.me() == SERVER {
            out.send(from, id);
        } else {
            state.is_answered = true;
            out.cancel_timer(Timer::Retry);
        }
    }
}

fn check(budget: f64) -> Checked<Retries> {
    let passive =
        Invariant::<Retries>::node("passive", "The server never retries.", |_, me, node| {
            if me == SERVER && node.state.attempts > 0 {
                violated("it has retried")
            } else {
                Ok(())
            }
        });
    let config = RecoveryConfig::default();
    let answered =
        Invariant::<Retries>::recovers("answered", "Clients get answers.", config, |_, nodes| {
            let is_done = nodes.iter().skip(1).all(|node| !node.up || node.state.is_answered);
            if is_done { Ok(()) } else { violated("a client waits") }
        });
    Scenario::new("retries", Retries, usize::from(CLIENTS) + 1)
        .faults(Faults { crashes: 1, restarts: 1, ..Faults::NONE })
        .may_crash([NodeId(1)])
        .invariant(passive)
        .invariant(answered)
        .check_using(&CheckOptions::new().budget(budget))
}

fn advice(checked: &Checked<Retries>) -> String {
    let notes = checked.facts().notes.iter().filter(|note| matches!(note, Note::Advice(_)));
    notes.map(Note::to_string).collect()
}

#[test]
fn the_suggestion_keeps_a_crash_and_a_retry_for_safety_alone_if_necessary() {
    for (budget, is_safety_alone) in [(0.002, true), (0.008, false)] {
        let checked = check(budget);
        let advice = advice(&checked);
        assert_eq!(advice.contains("without `answered`"), is_safety_alone, "{advice}");

        // The faults are the scenario's own.
        let [timer] = &checked.facts().suggested_bounds[..] else { panic!("{advice}") };
        assert!(timer.contains("Timer::Retry") && timer.contains("Times(1)"), "{timer}");
        assert!(!advice.contains("tests no"), "{advice}");
    }
}

#[test]
fn the_advice_says_what_smaller_bounds_leave_untested() {
    let advice = advice(&check(0.0002));
    assert!(advice.contains("tests no crashes and no timeouts or retries"), "{advice}");
}
