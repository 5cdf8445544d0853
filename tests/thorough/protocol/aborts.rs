//! A panic that aborts the process cannot be reported as a violation, so it is printed.

use splitbrain::*;
use test_support::child::in_child;

struct Guard;

impl Drop for Guard {
    fn drop(&mut self) {
        panic!("the guard is unused");
    }
}

#[data(Saved)]
struct Votes {
    has_guard: bool,
}

impl Protocol for Votes {
    type State = ();
    type Message = ();
    type Timer = Nothing;
    type Input = Nothing;
    type Event = Nothing;

    fn start(&self, out: &mut Outbox<Self>) {
        out.send(NodeId(0), ());
    }

    fn on_message(&self, (): &mut (), _: NodeId, (): (), _: &mut Outbox<Self>) {
        let _guard = self.has_guard.then(|| Guard);
        panic!("too many votes");
    }
}

#[test]
fn a_destructor_that_panics_during_a_panic_loses_neither_message() {
    let search = || {
        for has_guard in [false, true] {
            Scenario::new("votes", Votes { has_guard }, 1).explore().assert_violates("no-panic");
        }
    };
    let Some((code, printed)) = in_child(&[], search) else { return };

    assert_ne!(code, Some(0));
    for message in ["too many votes", "the guard is unused"] {
        let line = include_str!("aborts.rs").lines().position(|line| line.contains(message));
        let expected = format!("aborts.rs:{}: {message}", line.unwrap() + 1);
        assert_eq!(printed.matches(&expected).count(), 1, "{printed}");
    }
}
