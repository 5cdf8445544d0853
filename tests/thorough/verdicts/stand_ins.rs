//! A limit or a stand-in of a simulation is no violation.

use super::*;

fn after_a_crash(refused: std::ops::Range<u32>) -> Scenario<Parser> {
    parser(refused).faults(CRASH).after("a crash", vec![Step::new(NodeId(2), Act::Crash)])
}

#[test]
fn after_a_prefix_a_tenth_of_the_strategy_panics() {
    assert_no_pass(check(&after_a_crash(100..200)))
}

#[test]
fn that_is_no_fix() {
    assert_rejected(
        &keep("f4", check(&after_a_crash(0..1000)), "no-panic"),
        after_a_crash(100..200),
    )
}

/// Counts down for five minutes.
#[data(Saved)]
struct Grace;

impl Protocol for Grace {
    type State = u32;
    type Message = Nothing;
    type Timer = ();
    type Input = Nothing;
    type Event = Nothing;
    fn start(&self, out: &mut Outbox<Self>) -> u32 {
        out.set_timer((), 1.s());
        300
    }
    fn on_message(&self, _: &mut u32, _: NodeId, _: Nothing, _: &mut Outbox<Self>) {}
    fn on_timeout(&self, left: &mut u32, _: (), out: &mut Outbox<Self>) {
        *left = left.saturating_sub(1);
        out.set_timer((), 1.s())
    }
}

#[test]
fn a_countdown_is_not_stuck() {
    let ready = Goal::node("ready", "It is ready.", |node: &Node<Grace>| node.state == 0);
    assert_not_accused(sample(
        &Scenario::new("grace", Grace, 1).faults(CRASH).simulation(progress(ready)),
        50,
    ))
}

/// Calls n1 with a timeout of 200 ms. Each attempt has a new number.
#[data(Saved)]
struct Call;

fn attempt((number, open): &mut (u32, bool), out: &mut Outbox<Call>) {
    (*number, *open) = (*number + 1, true);
    out.send(NodeId(1), *number);
    out.set_timer((), 200.ms());
}

impl Protocol for Call {
    type State = (u32, bool);
    type Message = u32;
    type Timer = ();
    type Input = u32;
    type Event = u32;
    fn start(&self, _: &mut Outbox<Self>) -> (u32, bool) {
        (0, false)
    }
    fn accepts(&self, _: NodeId, state: &(u32, bool), _: &u32) -> bool {
        !state.1
    }
    fn on_input(&self, state: &mut (u32, bool), _: u32, out: &mut Outbox<Self>) {
        attempt(state, out)
    }
    fn on_timeout(&self, state: &mut (u32, bool), _: (), out: &mut Outbox<Self>) {
        attempt(state, out)
    }
    fn on_message(
        &self,
        state: &mut (u32, bool),
        from: NodeId,
        number: u32,
        out: &mut Outbox<Self>,
    ) {
        if out.me() == NodeId(1) {
            return out.send(from, number);
        }
        if *state == (number, true) {
            state.1 = false;
            out.cancel_timer(());
            out.emit(1)
        }
    }
}

#[test]
fn a_latency_that_nobody_declared_is_no_violation() {
    let call = Scenario::new("call", Call, 2).client([(at(0), 1)]);
    sample(&call.clone().invariant(answered()), 100).assert_holds();
    assert_not_accused(sample(&call.simulation(progress(any_event())), 100))
}
