//! A lock server whose clients request the lock repeatedly. In which order must it serve them so
//! that none starves?
//!
//! Run it with `cargo run --example unfair_lock`.

use splitbrain::{
    Invariant, Links, NodeId, Nothing, Outbox, Protocol, RecoveryConfig, Scenario, Units, data,
    violated,
};

pub const SERVER: NodeId = NodeId(0);

/// The policy by which the server picks the next client.
#[data(Copy, Saved)]
pub enum Lock {
    FirstCome,
    Lowest,
    Drawn,
}

#[data]
pub enum State {
    Server { held: bool, queue: Vec<NodeId> },
    Idle,
    Waits,
    Holds,
}

#[data(Saved)]
pub enum Message {
    Ask,
    Grant,
    Release,
}

#[data(Saved)]
pub enum Timer {
    Think,
    Work,
}

impl Protocol for Lock {
    type State = State;
    type Message = Message;
    type Timer = Timer;
    type Input = Nothing;
    type Event = Nothing;

    fn start(&self, out: &mut Outbox<Self>) -> State {
        if out.me() == SERVER {
            return State::Server { held: false, queue: Vec::new() };
        }
        out.set_timer(Timer::Think, 10.ms());
        State::Idle
    }

    fn on_timeout(&self, state: &mut State, timer: Timer, out: &mut Outbox<Self>) {
        match timer {
            Timer::Think => {
                *state = State::Waits;
                out.send(SERVER, Message::Ask);
            }
            Timer::Work => {
                *state = State::Idle;
                out.send(SERVER, Message::Release);
                out.set_timer(Timer::Think, 10.ms());
            }
        }
    }

    fn on_message(
        &self,
        state: &mut State,
        from: NodeId,
        message: Message,
        out: &mut Outbox<Self>,
    ) {
        let State::Server { held, queue } = state else {
            *state = State::Holds;
            out.set_timer(Timer::Work, 10.ms());
            return;
        };
        match message {
            Message::Ask => queue.push(from),
            Message::Release => *held = false,
            Message::Grant => unreachable!("only the server grants"),
        }
        if *held || queue.is_empty() {
            return;
        }
        let next = match self {
            Lock::FirstCome => 0,
            Lock::Lowest => {
                (0..queue.len()).min_by_key(|&index| queue[index]).expect("somebody waits")
            }
            Lock::Drawn => out.choose(queue.len() as u32) as usize,
        };
        *held = true;
        out.send(queue.remove(next), Message::Grant);
    }
}

/// A server and `clients` clients, without faults.
pub fn scenario(lock: Lock, clients: usize) -> Scenario<Lock> {
    Scenario::new("lock", lock, clients + 1).links(Links::Fifo).invariant(Invariant::recovers(
        "last-is-served",
        "The last client does not wait forever.",
        RecoveryConfig::default(),
        |_, nodes| match nodes.last().is_some_and(|last| last.state == State::Waits) {
            true => violated("the last client waits"),
            false => Ok(()),
        },
    ))
}

pub fn main() {
    println!("first come, first served: {}", scenario(Lock::FirstCome, 3).explore().verdict);
    println!("the lowest first:         {}\n", scenario(Lock::Lowest, 3).explore().verdict);
    println!("{}", scenario(Lock::Lowest, 3).explore().render().expect("it is violated").to_text());
}
