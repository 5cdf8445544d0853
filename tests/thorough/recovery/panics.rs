//! A panic in the run of `converges` is shown at its step.

use splitbrain::*;

/// n0 sends a number, which the nodes pass back and forth. The one that receives 0 panics.
#[data(Saved)]
struct Countdown(u8);

impl Protocol for Countdown {
    type State = ();
    type Message = u8;
    type Timer = ();
    type Input = Nothing;
    type Event = Nothing;

    fn start(&self, out: &mut Outbox<Self>) {
        if out.me() == NodeId(0) {
            out.set_timer((), 100.ms());
        }
    }
    fn on_timeout(&self, (): &mut (), (): (), out: &mut Outbox<Self>) {
        out.broadcast(self.0);
    }
    fn on_message(&self, (): &mut (), from: NodeId, left: u8, out: &mut Outbox<Self>) {
        out.send(from, left.checked_sub(1).expect("a positive number"));
    }
}

#[test]
fn a_trace_ends_with_the_step_that_panics() {
    // The second run is longer than the part that is usually shown.
    for first in [1, 21] {
        let never = Invariant::<Countdown>::converges("done", "", 1.s(), |_, _| violated("no"));
        let checked = Scenario::new("countdown", Countdown(first), 2).invariant(never).explore();
        let trace = checked.diagram().unwrap().to_text();

        let last = trace.lines().find(|line| line.starts_with('✗'));
        let expected = format!("{}  n0◀─n1  0 ⇒ panics", first + 2);
        assert!(last.is_some_and(|line| line.ends_with(&expected)), "{trace}");
        assert!(!trace.contains("no further step"), "{trace}");
    }
}
