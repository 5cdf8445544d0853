//! The protocol of the files in `deadlines/`. ab1a507a wrote them with `explore`, or with
//! `simulate_using` and no shrinking. Never regenerate them.

use splitbrain::simulate::SimulationConfig;
use splitbrain::{
    Faults, Goal, Invariant, NodeId, Nothing, Outbox, Protocol, Scenario, Units, data, violated,
};

use super::answers::assert_answers;

/// n0 notifies n1 once, after this many seconds, or never.
#[data(Saved)]
struct Notify(Option<u64>);

impl Protocol for Notify {
    /// Whether the node has sent or received the message.
    type State = bool;
    type Message = ();
    type Timer = ();
    type Input = Nothing;
    type Event = Nothing;

    fn start(&self, out: &mut Outbox<Self>) -> bool {
        if let (NodeId(0), Some(seconds)) = (out.me(), self.0) {
            out.set_timer((), seconds.s());
        }
        false
    }

    fn on_timeout(&self, has_sent: &mut bool, (): (), out: &mut Outbox<Self>) {
        *has_sent = true;
        out.broadcast(());
    }

    fn on_message(&self, has_received: &mut bool, _: NodeId, (): (), _: &mut Outbox<Self>) {
        *has_received = true;
    }
}

fn scenarios() -> [Scenario<Notify>; 4] {
    let knows = Goal::<Notify>::nodes("knows", "n1 is notified.", |_, nodes| nodes[1].state);
    let new = |name, delay, goal| {
        let config = SimulationConfig::default().lasts(1.s(), 2.s()).progress(goal);
        Scenario::new(name, Notify(delay), 2).simulation(config)
    };
    let agree = Invariant::<Notify>::converges("agree", "Both know.", 5.s(), |_, nodes| {
        if nodes[0].state == nodes[1].state { Ok(()) } else { violated("only n0 knows") }
    });
    [
        // Without the deadline, this run would be slow and would pass.
        new("slow", Some(10), knows.clone().within(3.s())),
        new("stuck", None, knows.clone().within(3.s())),
        new("no-deadline", None, knows),
        // The reason in this file records that the violation needs a lost message.
        Scenario::new("loss", Notify(Some(1)), 2)
            .faults(Faults { drops: 1, ..Faults::NONE })
            .invariant(agree),
    ]
}

#[test]
fn files_with_deadlines_reproduce() {
    assert_answers("deadlines", &scenarios(), &[]);
}
