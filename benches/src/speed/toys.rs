//! Minimal protocols, which measure the overhead of the simulator itself.

use serde::{Deserialize, Serialize};
use splitbrain::{Invariant, NodeId, Nothing, Outbox, Protocol, Scenario, Units, violated};

/// Two nodes that send one message back and forth, and count its deliveries.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub struct PingPong;

impl Protocol for PingPong {
    type State = u64;
    type Message = ();
    type Timer = Nothing;
    type Input = Nothing;
    type Event = Nothing;

    fn start(&self, out: &mut Outbox<Self>) -> u64 {
        if out.me() == NodeId(0) {
            out.send(NodeId(1), ());
        }
        0
    }

    fn on_message(&self, received: &mut u64, from: NodeId, (): (), out: &mut Outbox<Self>) {
        *received += 1;
        out.send(from, ());
    }
}

/// Returns the ping-pong scenario.
pub fn ping_pong() -> Scenario<PingPong> {
    Scenario::new("ping-pong", PingPong, 2).invariant(Invariant::nodes(
        "in-turns",
        "Nobody catches the ball twice in a row.",
        |_, nodes| match (nodes[0].state, nodes[1].state) {
            (a, b) if a <= b && b <= a + 1 => Ok(()),
            (a, b) => violated(format!("n0 caught it {a} times, n1 {b} times")),
        },
    ))
}

/// A leader that sends heartbeats, and followers that acknowledge them.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub struct Heartbeats;

/// A message of [`Heartbeats`].
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub enum Message {
    /// The leader's heartbeat.
    Heartbeat,
    /// A follower's acknowledgement.
    Ack,
}

/// A timer of [`Heartbeats`].
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub enum Timer {
    /// The leader's heartbeat interval.
    Heartbeat,
    /// A follower's timeout.
    Election,
}

impl Protocol for Heartbeats {
    /// The number of messages received, and whether the node has timed out.
    type State = (u64, bool);
    type Message = Message;
    type Timer = Timer;
    type Input = Nothing;
    type Event = Nothing;

    fn start(&self, out: &mut Outbox<Self>) -> Self::State {
        match out.me() {
            NodeId(0) => out.set_timer(Timer::Heartbeat, 50.ms()),
            _ => out.set_timer(Timer::Election, 200.ms()),
        }
        (0, false)
    }

    fn on_message(
        &self,
        state: &mut Self::State,
        from: NodeId,
        message: Message,
        out: &mut Outbox<Self>,
    ) {
        state.0 += 1;
        if message == Message::Heartbeat {
            out.send(from, Message::Ack);
            out.set_timer(Timer::Election, 200.ms());
        }
    }

    fn on_timeout(&self, state: &mut Self::State, timer: Timer, out: &mut Outbox<Self>) {
        match timer {
            Timer::Heartbeat => {
                out.broadcast(Message::Heartbeat);
                out.set_timer(Timer::Heartbeat, 50.ms());
            }
            Timer::Election => state.1 = true,
        }
    }
}

/// Returns a scenario with four followers, none of which may time out.
pub fn heartbeats() -> Scenario<Heartbeats> {
    Scenario::new("beats", Heartbeats, 5).invariant(Invariant::nodes(
        "never-missed",
        "No follower misses the leader.",
        |_, nodes| match nodes.iter().position(|node| node.state.1) {
            Some(node) => violated(format!("n{node} misses the leader")),
            None => Ok(()),
        },
    ))
}
