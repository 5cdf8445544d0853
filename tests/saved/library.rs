//! The protocols of the files in `clocks/` and `documents/`. 4fd592d5 wrote them with `explore`, or
//! with `simulate_using` and no shrinking. Never regenerate them.

use splitbrain::adapters::{Document, Documents, documents};
use splitbrain::settings::Clocks;
use splitbrain::simulate::SimulationConfig;
use splitbrain::{
    Goal, Invariant, NodeId, Nothing, Outbox, Protocol, Scenario, Units, data, violated,
};

use super::answers::assert_answers;

/// Each node sends its time once, and expects that no message comes from the future.
#[data(Saved)]
struct Stamps;

impl Protocol for Stamps {
    /// By how many ticks the peer's time was ahead.
    type State = u64;
    type Message = u64;
    type Timer = ();
    type Input = Nothing;
    type Event = Nothing;

    fn start(&self, out: &mut Outbox<Self>) -> u64 {
        out.set_timer((), 1.s());
        0
    }

    fn on_timeout(&self, _: &mut u64, (): (), out: &mut Outbox<Self>) {
        let time = out.now();
        out.broadcast(time);
    }

    fn on_message(&self, ahead: &mut u64, _: NodeId, time: u64, out: &mut Outbox<Self>) {
        *ahead = time.saturating_sub(out.now());
    }
}

fn with_clocks() -> [Scenario<Stamps>; 3] {
    let past = Invariant::<Stamps>::nodes("past", "No time is ahead.", |_, nodes| {
        if nodes[0].state == 0 { Ok(()) } else { violated(format!("{} ahead", nodes[0].state)) }
    });
    let agree = Goal::<Stamps>::nodes("agree", "No time is ahead.", |_, nodes| nodes[0].state == 0);
    let clocks = Clocks { of: vec![NodeId(0), NodeId(1)], until: 2, apart: 2, tick: 250.ms() };
    let new = |name| Scenario::new(name, Stamps, 2).clocks(clocks.clone());
    [
        new("explored").invariant(past.clone()),
        new("simulated").invariant(past),
        new("stall").simulation(SimulationConfig::default().progress(agree)),
    ]
}

#[test]
fn files_with_clocks_reproduce() {
    assert_answers("clocks", &with_clocks(), &[]);
}

/// A register in which the last write to arrive wins.
struct Register(u8);

impl Document for Register {
    type Edit = u8;
    type Change = u8;
    type View = u8;

    fn open(_: NodeId) -> Register {
        Register(0)
    }

    fn edit(&mut self, value: &u8) -> Option<u8> {
        self.0 = *value;
        Some(*value)
    }

    fn receive(&mut self, value: &u8) {
        self.0 = *value;
    }

    fn view(&self) -> u8 {
        self.0
    }
}

fn registers() -> [Scenario<Documents<Register>>; 2] {
    ["explored", "simulated"].map(|name| documents(name, &[&[1, 2], &[3], &[]]))
}

#[test]
fn files_of_documents_reproduce() {
    assert_answers("documents", &registers(), &[]);
}
