//! A loop that needs `sample` to return 0 must repeat with random values.

use super::*;

/// Both nodes draw one of a million tickets, and draw again after a tie.
#[data(Saved)]
struct Lottery;

impl Protocol for Lottery {
    type State = (u32, bool);
    type Message = u32;
    type Timer = ();
    type Input = Nothing;
    type Event = Nothing;
    fn start(&self, out: &mut Outbox<Self>) -> (u32, bool) {
        if out.me() == NodeId(0) {
            out.set_timer((), 100.ms())
        }
        (0, false)
    }
    fn on_timeout(&self, (ticket, _): &mut (u32, bool), _: (), out: &mut Outbox<Self>) {
        *ticket = out.sample(1_000_000);
        out.send(NodeId(1), *ticket)
    }
    fn on_message(
        &self,
        (ticket, leads): &mut (u32, bool),
        from: NodeId,
        other: u32,
        out: &mut Outbox<Self>,
    ) {
        if out.me() == NodeId(1) {
            *ticket = out.sample(1_000_000);
            out.send(from, *ticket)
        }
        *leads = *ticket > other;
        if *ticket == other && out.me() == NodeId(0) {
            out.set_timer((), 100.ms())
        }
    }
}

#[test]
fn random_tickets_are_not_always_equal() {
    let elects = Invariant::<Lottery>::recovers("elects", "", config(), |_, nodes| {
        require(nodes.iter().any(|it| it.state.1), "nobody leads")
    });
    assert_not_accused(check(&Scenario::new("lottery", Lottery, 2).invariant(elects)))
}
