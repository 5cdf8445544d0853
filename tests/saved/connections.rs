//! The protocol of the files in `connections/`, `tcp/` and `revised-tcp/`. be6c65e9, 4fd592d5 and
//! ab1a507a wrote them with `explore`, or with `simulate_using` and no shrinking. Never regenerate
//! them.

use splitbrain::simulate::SimulationConfig;
use splitbrain::{
    Faults, Goal, Invariant, NodeId, Nothing, Outbox, Protocol, RecoveryConfig, Scenario,
    WithConnections, data, violated,
};

use super::answers::assert_answers;

/// n0 and n1 count to four in turns. When their connection ends, n0 starts again, but only once.
#[data(Saved)]
struct Count;

impl Protocol for Count {
    /// The last number, and how many connections have ended.
    type State = (u8, u8);
    type Message = u8;
    type Timer = Nothing;
    type Input = Nothing;
    type Event = Nothing;

    fn start(&self, out: &mut Outbox<Self>) -> (u8, u8) {
        if out.me() == NodeId(0) {
            out.send(NodeId(1), 1);
        }
        (0, 0)
    }

    fn on_message(&self, state: &mut (u8, u8), from: NodeId, number: u8, out: &mut Outbox<Self>) {
        state.0 = number;
        if number < 4 { out.send(from, number + 1) } else { out.close(from) }
    }

    fn on_disconnect(&self, state: &mut (u8, u8), peer: NodeId, out: &mut Outbox<Self>) {
        state.1 += 1;
        if out.me() == NodeId(0) && state.1 == 1 {
            out.send(peer, 1);
        }
    }
}

type Connected = Scenario<WithConnections<Count>>;

fn scenarios(connect: fn(Scenario<Count>, u16) -> Connected) -> [Connected; 5] {
    let once = Invariant::<Count>::nodes("once", "One connection ends.", |_, nodes| {
        if nodes[1].state.1 < 2 { Ok(()) } else { violated("two have ended") }
    });
    let config = RecoveryConfig::default();
    let counts = Invariant::<Count>::recovers("counts", "n0 gets four.", config, |_, nodes| {
        if nodes[0].state.0 == 4 { Ok(()) } else { violated("it waits") }
    });
    let four = Goal::<Count>::nodes("four", "n0 gets four.", |_, nodes| nodes[0].state.0 == 4);
    let reboot = Faults { crashes: 1, restarts: 1, ..Faults::NONE };
    let new = |name| Scenario::new(name, Count, 3);
    [
        connect(new("reset").invariant(once.clone()), 1),
        connect(new("crash").faults(reboot).invariant(counts.clone()), 0),
        connect(new("cut").invariant(counts.despite_cuts(1)), 0),
        connect(new("simulated").faults(reboot).invariant(once), 2),
        connect(new("stall").simulation(SimulationConfig::default().progress(four)), 2),
    ]
}

#[test]
fn files_with_connections_reproduce() {
    assert_answers("connections", &scenarios(Scenario::with_connections), &[]);
}

#[test]
fn files_with_tcp_reproduce() {
    assert_answers("tcp", &scenarios(Scenario::with_tcp), &[]);
}

#[test]
fn files_with_revised_tcp_reproduce() {
    assert_answers("revised-tcp", &scenarios(Scenario::with_tcp), &[]);
}
