//! The reports on handlers that are not deterministic.

use std::sync::atomic::{AtomicU32, Ordering::Relaxed};

use splitbrain::report::UnreplayableRun;
use splitbrain::{NodeId, Nothing, Outbox, Protocol, Scenario, Verdict, data};
use test_support::golden::panic_message;

/// Stands for a source of random numbers.
static NEXT: AtomicU32 = AtomicU32::new(1);

/// Sends itself a long packet of a new number, and then stores another.
#[data(Saved)]
struct Nonces {
    panics_one_in: u32,
}

fn packet() -> Vec<u32> {
    vec![NEXT.fetch_add(1, Relaxed); 50]
}

impl Protocol for Nonces {
    type State = Vec<u32>;
    type Message = Vec<u32>;
    type Timer = Nothing;
    type Input = Nothing;
    type Event = Nothing;

    fn start(&self, out: &mut Outbox<Self>) -> Vec<u32> {
        out.send(out.me(), packet());
        Vec::new()
    }
    fn on_message(&self, own: &mut Vec<u32>, _: NodeId, other: Vec<u32>, _: &mut Outbox<Self>) {
        *own = packet();
        assert!(!other[0].is_multiple_of(self.panics_one_in), "an unlucky nonce");
    }
}

#[test]
fn a_failure_that_does_not_repeat_is_shown_with_its_line_and_the_remedy() {
    for panics_one_in in [1, 101] {
        let checked = Scenario::new("nonces", Nonces { panics_one_in }, 1).simulate(5_000, 1);
        let Verdict::Violated { invariant, .. } = &checked.verdict else {
            panic!("{}", checked.verdict)
        };
        assert_eq!(invariant, "deterministic");

        let UnreplayableRun { violation, steps, .. } =
            checked.facts().unreplayable_run.as_ref().unwrap();
        assert_eq!((violation.invariant.as_str(), steps.len()), ("no-panic", 1));
        let message = panic_message(|| checked.assert_holds());
        for part in
            ["not replayable", "unreplayable.rs:", "1  n0: deliver", "a message differs", "sealed"]
        {
            assert!(message.contains(part), "{part}: {message}");
        }
    }
}

#[test]
fn a_search_says_where_long_values_differ_even_if_its_first_step_does_not_replay() {
    let checked = Scenario::new("nonces", Nonces { panics_one_in: u32::MAX }, 1).check();
    checked.assert_violates("deterministic");
    let message = panic_message(|| checked.assert_holds());
    for part in ["first at `…", "1  n0: deliver", "not replayable", "sealed"] {
        assert!(message.contains(part), "{part}: {message}");
    }
}
