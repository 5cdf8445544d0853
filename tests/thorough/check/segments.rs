//! n0 appends requests to a segment. When that is full, it asks its peers to seal it, and retries.
//! The bug: it never counts their answers.

use splitbrain::simulate::SimulationConfig;
use splitbrain::*;
use test_support::engine::require;

#[data(Saved)]
pub struct Segments {
    pub capacity: u32,
    /// Whether each peer sends its answer to all nodes.
    pub relays: bool,
    /// Whether n0 asks everyone again at each answer.
    pub storms: bool,
}

#[data(Saved)]
pub enum Message {
    Seal,
    Sealed,
}

impl Protocol for Segments {
    type State = u32;
    type Message = Message;
    type Timer = ();
    type Input = ();
    type Event = Nothing;

    fn start(&self, _: &mut Outbox<Self>) -> u32 {
        0
    }

    fn on_input(&self, used: &mut u32, (): (), out: &mut Outbox<Self>) {
        if *used < self.capacity {
            *used += 1;
            if *used == self.capacity {
                self.on_timeout(used, (), out);
            }
        }
    }

    fn on_timeout(&self, _: &mut u32, (): (), out: &mut Outbox<Self>) {
        out.broadcast(Message::Seal);
        out.set_timer((), 1.s());
    }

    fn on_message(&self, _: &mut u32, _: NodeId, message: Message, out: &mut Outbox<Self>) {
        match message {
            Message::Seal if self.relays => out.broadcast(Message::Sealed),
            Message::Seal => out.send(NodeId(0), Message::Sealed),
            Message::Sealed if self.storms => out.broadcast(Message::Seal),
            Message::Sealed => {}
        }
    }
}

/// A search sends one request, and a simulation many.
pub fn scenario(segments: Segments, nodes: usize) -> Scenario<Segments> {
    let rules = RecoveryConfig::default();
    Scenario::new("segments", segments, nodes)
        .client([(To::Node(NodeId(0)), ())])
        .simulation(SimulationConfig::default().repeats(true))
        .invariant(Invariant::<Segments>::recovers(
            "writable",
            "There is room.",
            rules,
            |it, nodes| require(nodes[0].state < it.capacity, "the segment stays full"),
        ))
        .goal(Goal::nodes("appended", "An append.", |_, nodes| nodes[0].state > 0))
}
