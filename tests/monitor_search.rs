//! The search of a linearizability monitor runs in `splitbrain`, not in the crate of its
//! specification.

use std::cell::Cell;

use splitbrain::invariants::{Linearizable, Specification};
use splitbrain::{Invariant, NodeId, Nothing, Outbox, Protocol, data};

thread_local! {
    static APPLIED: Cell<usize> = const { Cell::new(0) };
}

/// A register with only writes, which counts how often it is called.
#[data]
struct Counted(u8);

impl Specification for Counted {
    type Operation = u8;
    type Output = ();

    fn apply(&mut self, value: &u8) {
        APPLIED.set(APPLIED.get() + 1);
        self.0 = *value;
    }
}

#[data]
struct Idle;

impl Protocol for Idle {
    type State = ();
    type Message = Nothing;
    type Timer = Nothing;
    type Input = Nothing;
    type Event = Nothing;

    fn start(&self, _: &mut Outbox<Self>) {}

    fn on_message(&self, (): &mut (), _: NodeId, _: Nothing, _: &mut Outbox<Self>) {}
}

#[test]
fn a_large_search_calls_the_specification_once_for_each_state_and_operation() {
    let mut monitor = Linearizable::new(Counted(0));
    Invariant::<Idle>::history("linearizable", "It is.", monitor.clone(), |_, _| Ok(()));
    (1..=5).for_each(|client| monitor.invoke(client, client));
    monitor.respond(1, ()).expect("any write may be first");
    assert!(APPLIED.get() <= 6 * 5, "{} calls", APPLIED.get());
}
