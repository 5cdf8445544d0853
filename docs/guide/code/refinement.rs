use std::collections::BTreeMap;

/// Reassembles a stream from numbered packets, which may arrive late or twice.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Reassembler {
    next: usize,
    early: BTreeMap<usize, char>,
}

impl Reassembler {
    /// Accepts a packet, and returns the data that is now in order.
    pub fn receive(&mut self, number: usize, data: char) -> Vec<char> {
        if number >= self.next {
            self.early.insert(number, data);
        }
        let mut ready = Vec::new();
        while let Some(data) = self.early.remove(&self.next) {
            ready.push(data);
            self.next += 1;
        }
        ready
    }
}

use splitbrain::{Enabled, Transitions, data};

#[data]
struct Queue;

#[data]
enum Operation {
    Write(char),
    Read(char),
}

impl Transitions for Queue {
    type State = Vec<char>;
    type Action = Operation;

    fn first(&self) -> Vec<Vec<char>> {
        vec![Vec::new()]
    }

    fn next(&self, queue: &Vec<char>, enabled: &mut Enabled<'_, Self>) {
        for data in 'a'..='z' {
            enabled.add(Operation::Write(data), |queue| queue.push(data));
        }
        if let Some(&oldest) = queue.first() {
            enabled.add(Operation::Read(oldest), |queue| _ = queue.remove(0));
        }
    }
}

use splitbrain::{NodeId, Nothing, Outbox, Protocol};

/// n0 writes to the stream, and n1 reads from it.
#[data(Saved)]
struct Stream;

impl Protocol for Stream {
    type State = (usize, Reassembler); // The number of packets sent, and the receiver.
    type Message = (usize, char);
    type Timer = Nothing;
    type Input = char;
    type Event = char;

    fn start(&self, _: &mut Outbox<Self>) -> Self::State {
        (0, Reassembler::default())
    }

    fn on_input(&self, (sent, _): &mut Self::State, data: char, out: &mut Outbox<Self>) {
        out.send(NodeId(1), (*sent, data));
        *sent += 1;
    }

    fn on_message(
        &self,
        (_, receiver): &mut Self::State,
        _: NodeId,
        (number, data): (usize, char),
        out: &mut Outbox<Self>,
    ) {
        receiver.receive(number, data).into_iter().for_each(|data| out.emit(data));
    }

    fn restart(&self, _: &Self::State, out: &mut Outbox<Self>) -> Self::State {
        self.start(out)
    }
}

use splitbrain::{Faults, Mapping, Observed, Scenario, To};

fn operation(observed: &Observed<'_, Stream>) -> Option<Operation> {
    match observed {
        Observed::Input { input, .. } => Some(Operation::Write(**input)),
        Observed::Event { event, .. } => Some(Operation::Read(**event)),
        _ => None,
    }
}

fn stream(faults: Faults) -> Scenario<Stream> {
    Scenario::new("stream", Stream, 2)
        .client("abc".chars().map(|data| (To::Node(NodeId(0)), data)))
        .faults(faults)
        .refines(Queue, Mapping::events(operation, |_| true))
}

#[test]
fn the_stream_is_a_queue() {
    stream(Faults { drops: 1, duplicates: 2, ..Faults::NONE }).explore().assert_holds();
}

#[test]
fn a_restart_repeats_data() {
    let faults = Faults { duplicates: 1, crashes: 1, restarts: 1, ..Faults::NONE };
    stream(faults).may_crash([NodeId(1)]).explore().assert_violates("refinement");
}
