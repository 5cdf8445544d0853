//! Lamport's mutual exclusion (CACM 1978) once more, as a protocol of nodes that ask, acknowledge
//! and release over FIFO links.
//!
//! Here the engine manages the network, and timers stand for a process's spontaneous actions. The
//! model has the same states as `lamport_mutex.rs`, and as module LamportMutex in
//! github.com/tlaplus/Examples at 32a32c7.

use std::collections::BTreeSet;

use splitbrain::{
    Goal, Invariant, Links, NodeId, Nothing, Outbox, Protocol, Scenario, Units, data, violated,
};

#[data(Saved)]
pub struct Lamport {
    pub max_clock: u8,
}

#[data]
pub struct Process {
    clock: u8,
    /// By process: the clock of its request, 0 if there is none.
    requests: Vec<u8>,
    /// The processes that have acknowledged its request.
    acks: BTreeSet<NodeId>,
    critical: bool,
}

#[data(Saved)]
pub enum Message {
    Request(u8),
    Ack,
    Release,
}

/// A spontaneous action of a process.
#[data(Saved)]
pub enum Action {
    Request,
    Enter,
    Exit,
}

impl Process {
    /// It has all acknowledgements, and its request comes before all others.
    fn may_enter(&self, me: NodeId) -> bool {
        let own = (self.requests[me.index()], me);
        let others =
            self.requests.iter().enumerate().map(|(index, &clock)| (clock, NodeId::at(index)));
        self.acks.len() == self.requests.len()
            && others.filter(|other| other.0 != 0).all(|other| own <= other)
    }
}

impl Protocol for Lamport {
    type State = Process;
    type Message = Message;
    type Timer = Action;
    type Input = Nothing;
    type Event = Nothing;

    fn start(&self, out: &mut Outbox<Self>) -> Process {
        out.set_timer(Action::Request, 1.ms()..9.ms());
        let requests = vec![0; out.cluster()];
        Process { clock: 1, requests, acks: BTreeSet::new(), critical: false }
    }

    fn on_timeout(&self, process: &mut Process, action: Action, out: &mut Outbox<Self>) {
        let me = out.me();
        match action {
            Action::Request => {
                process.requests[me.index()] = process.clock;
                process.acks = BTreeSet::from([me]);
                out.broadcast(Message::Request(process.clock));
            }
            Action::Enter => {
                process.critical = true;
                out.set_timer(Action::Exit, 1.ms()..9.ms());
            }
            Action::Exit => {
                process.critical = false;
                process.requests[me.index()] = 0;
                process.acks.clear();
                out.broadcast(Message::Release);
                out.set_timer(Action::Request, 1.ms()..9.ms());
            }
        }
    }

    fn on_message(
        &self,
        process: &mut Process,
        from: NodeId,
        message: Message,
        out: &mut Outbox<Self>,
    ) {
        match message {
            Message::Request(clock) => {
                process.requests[from.index()] = clock;
                process.clock = process.clock.max(clock) + 1;
                out.send(from, Message::Ack);
            }
            Message::Ack => _ = process.acks.insert(from),
            Message::Release => process.requests[from.index()] = 0,
        }
        if process.may_enter(out.me()) && !process.critical {
            out.set_timer(Action::Enter, 1.ms()..9.ms());
        }
    }
}

pub fn scenario(max_clock: u8) -> Scenario<Lamport> {
    Scenario::new("lamport", Lamport { max_clock }, 3)
        .links(Links::Fifo)
        .node_constraint("clocks do not pass the highest", |spec, _, node| {
            node.state.clock <= spec.max_clock
        })
        .invariant(Invariant::nodes(
            "mutex",
            "At most one is in the critical section.",
            |_, nodes| match nodes.iter().filter(|node| node.state.critical).count() {
                0 | 1 => Ok(()),
                _ => violated("two are in the critical section"),
            },
        ))
        .goal(Goal::node("enters", "One enters.", |node| node.state.critical))
}
