//! Lamport's mutual exclusion (CACM 1978), after module LamportMutex in github.com/tlaplus/Examples
//! at 32a32c7.
//!
//! Processes stamp their requests with logical clocks, and enter the critical section in the order
//! of the stamps. Links deliver in order. `lamport_nodes.rs` has the same algorithm with nodes and
//! messages.

use std::collections::VecDeque;

use splitbrain::{Enabled, Scenario, SmallSet, StateStorage, Transitions, data};

#[data(Saved)]
pub struct Mutex {
    pub processes: usize,
    pub max_clock: u8,
}

#[data(Compact)]
pub struct Process {
    clock: u8,
    /// By process: the clock of its request, as far as this one knows.
    requests: Vec<Option<u8>>,
    /// The processes that have acknowledged its request.
    acks: SmallSet<usize>,
    critical: bool,
    /// The messages in flight to this process, by sender.
    inbox: Vec<VecDeque<Message>>,
}

#[data(Copy, Compact)]
pub enum Message {
    Request(u8),
    Ack,
    Release,
}

#[data(Saved)]
pub enum Action {
    Request(usize),
    Enter(usize),
    Exit(usize),
    ReceiveRequest { at: usize, from: usize },
    ReceiveAck { at: usize, from: usize },
    ReceiveRelease { at: usize, from: usize },
}

impl Transitions for Mutex {
    type State = Vec<Process>;
    type Action = Action;
    const STORAGE: StateStorage<Vec<Process>> = StateStorage::COMPACT;

    fn first(&self) -> Vec<Vec<Process>> {
        let n = self.processes;
        let requests = vec![None; n];
        let inbox = vec![VecDeque::new(); n];
        vec![vec![Process { clock: 1, requests, acks: SmallSet::new(), critical: false, inbox }; n]]
    }

    fn next(&self, processes: &Vec<Process>, enabled: &mut Enabled<'_, Self>) {
        for (me, process) in processes.iter().enumerate() {
            // A process without a request stamps one with its clock, and broadcasts it.
            if process.requests[me].is_none() {
                enabled.add(Action::Request(me), |processes| {
                    processes[me].requests[me] = Some(process.clock);
                    processes[me].acks.insert(me);
                    broadcast(processes, me, Message::Request(process.clock));
                });
            }
            // It enters when all have acknowledged its request, and it knows of no earlier one.
            if !process.critical
                && process.acks.len() == processes.len()
                && process.earliest() == Some(me)
            {
                enabled.add(Action::Enter(me), |processes| processes[me].critical = true);
            }
            // When it leaves, it withdraws its request everywhere.
            if process.critical {
                enabled.add(Action::Exit(me), |processes| {
                    processes[me].critical = false;
                    processes[me].requests[me] = None;
                    processes[me].acks.clear();
                    broadcast(processes, me, Message::Release);
                });
            }
            for (from, link) in process.inbox.iter().enumerate() {
                if let Some(&message) = link.front() {
                    receive(me, from, message, enabled);
                }
            }
        }
    }
}

/// What a process does with the first message on a link.
fn receive(at: usize, from: usize, message: Message, enabled: &mut Enabled<'_, Mutex>) {
    match message {
        // It notes a request, moves its clock past the stamp, and acknowledges.
        Message::Request(stamp) => enabled.add(Action::ReceiveRequest { at, from }, |processes| {
            processes[at].inbox[from].pop_front();
            processes[at].requests[from] = Some(stamp);
            processes[at].clock = processes[at].clock.max(stamp) + 1;
            processes[from].inbox[at].push_back(Message::Ack);
        }),
        // It counts an acknowledgement.
        Message::Ack => enabled.add(Action::ReceiveAck { at, from }, |processes| {
            processes[at].inbox[from].pop_front();
            processes[at].acks.insert(from);
        }),
        // It forgets a request that was served.
        Message::Release => enabled.add(Action::ReceiveRelease { at, from }, |processes| {
            processes[at].inbox[from].pop_front();
            processes[at].requests[from] = None;
        }),
    }
}

fn broadcast(processes: &mut [Process], from: usize, message: Message) {
    for to in (0..processes.len()).filter(|&to| to != from) {
        processes[to].inbox[from].push_back(message);
    }
}

impl Process {
    /// Returns the process whose request `beats` all others: the lowest stamp, then the lowest ID.
    fn earliest(&self) -> Option<usize> {
        let stamped = self.requests.iter().zip(0..).filter(|(stamp, _)| stamp.is_some());
        stamped.min().map(|(_, process)| process)
    }
}

pub fn scenario(mutex: Mutex) -> Scenario<Mutex> {
    Scenario::of("lamport-mutex", mutex)
        .node_constraint("clocks do not pass the highest", |mutex, _, node| {
            node.state.iter().all(|process| process.clock <= mutex.max_clock)
        })
        .always("mutex", "At most one is in the critical section.", |_, processes| {
            processes.iter().filter(|process| process.critical).count() <= 1
        })
        .always("bounded-network", "No link holds more than three messages.", |_, processes| {
            processes.iter().flat_map(|process| &process.inbox).all(|link| link.len() <= 3)
        })
        .sometimes("enters", "One enters.", |_, processes| {
            processes.iter().any(|process| process.critical)
        })
}
