//! Shrinking and the report of a stall know when a client sends its next input.

use splitbrain::simulate::SimulationConfig;
use splitbrain::testing::{CheckOptions, assert_fixed, assert_fixed_with};
use splitbrain::*;
use test_support::engine::require;
use test_support::golden::panic_message;

use super::{N0, N1, saved};

/// n0 forwards the numbered writes of one client to n1. The client waits for each answer.
#[data(Saved)]
struct Register {
    /// The bug: this write is answered before it is stored.
    answers_early: Option<u32>,
}

impl Protocol for Register {
    type State = (u32, bool); // The last write, and whether an older one has replaced a newer one.
    type Message = u32;
    type Timer = Nothing;
    type Input = u32;
    type Event = u32;

    fn start(&self, _: &mut Outbox<Self>) -> (u32, bool) {
        (0, false)
    }

    fn on_input(&self, _: &mut (u32, bool), write: u32, out: &mut Outbox<Self>) {
        out.send(N1, write);
        if self.answers_early == Some(write) {
            out.emit(write);
        }
    }

    fn on_message(&self, state: &mut (u32, bool), _: NodeId, write: u32, out: &mut Outbox<Self>) {
        if out.me() == N1 {
            *state = (write, write < state.0);
            out.send(N0, write);
        } else if self.answers_early != Some(write) {
            out.emit(write);
        }
    }

    fn awaited_answers(&self) -> Option<fn(&u32) -> Option<(ClientId, u32)>> {
        Some(|write| Some((ClientId(0), *write)))
    }
}

fn scenario(answers_early: Option<u32>) -> Scenario<Register> {
    Scenario::new("register", Register { answers_early }, 2)
        .simulation(
            SimulationConfig::default().clients(1, |_, _, n| (n < 6).then_some((To::Node(N0), n))),
        )
        .invariant(Invariant::<Register>::nodes(
            "ordered",
            "Writes keep their order.",
            |_, nodes| require(!nodes[1].state.1, "an older write has won"),
        ))
        .goal(Goal::event("written", "All are answered.", |write| *write == 5))
}

/// n0 accepts the request with the next number, and completes it at once. The bug is elsewhere: n1
/// sets no timer after a restart, and so stops reporting.
#[data(Saved)]
struct Sequencer;

impl Protocol for Sequencer {
    type State = u32;
    type Message = Nothing;
    type Timer = ();
    type Input = u32;
    type Event = ();

    fn start(&self, out: &mut Outbox<Self>) -> u32 {
        if out.me() == N1 {
            out.set_timer((), 1.s());
        }
        0
    }

    fn restart(&self, next: &u32, _: &mut Outbox<Self>) -> u32 {
        *next
    }

    fn accepts(&self, _: NodeId, next: &u32, number: &u32) -> bool {
        number == next
    }

    fn on_input(&self, next: &mut u32, _: u32, _: &mut Outbox<Self>) {
        *next += 1;
    }

    fn on_message(&self, _: &mut u32, _: NodeId, _: Nothing, _: &mut Outbox<Self>) {}

    fn on_timeout(&self, _: &mut u32, (): (), out: &mut Outbox<Self>) {
        out.emit(());
        out.set_timer((), 1.s());
    }
}

fn sequencer() -> Scenario<Sequencer> {
    let config = SimulationConfig::default()
        .clients(1, |_, _, number| Some((To::Node(N0), number)))
        .progress(Goal::event("reports", "n1 reports.", |_| true).within(20.s()));
    Scenario::new("sequencer", Sequencer, 2)
        .faults(Faults { crashes: 1, restarts: 1, ..Faults::NONE })
        .may_crash([N1])
        .simulation(config)
}

#[test]
fn a_shrunk_trace_keeps_its_clients_waiting() {
    let folder = saved(&scenario(Some(3)).simulate(300, 1), "ordered");
    assert!(
        panic_message(|| assert_fixed(&folder, &[scenario(Some(3))])).contains("still violates")
    );
    assert_fixed_with(folder, &[scenario(None)], CheckOptions::new().budget(0.01).accept_sample());
}

#[test]
fn a_client_that_waits_keeps_its_writes_in_order() {
    scenario(None).simulate(300, 1).assert_holds();
}

#[test]
fn a_stall_does_not_blame_a_node_that_has_served_every_request() {
    let checked = sequencer().simulate(20, 1);
    let text = checked.diagram().unwrap().to_text();
    assert!(!text.contains("n0 is not ready") && !text.contains("stays open"), "{text}");
}
