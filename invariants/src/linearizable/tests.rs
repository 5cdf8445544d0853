//! The monitor against the definition, on histories small enough to try every order.

mod minimal;

use test_support::random::Rng;

use super::*;
use std::collections::BTreeMap;

/// What happens at the object's clients.
#[derive(Clone, Debug)]
enum Event<S: Specification> {
    Invoke(u32, S::Operation),
    Respond(u32, S::Output),
    Abandon(u32),
}
use Event::{Abandon, Invoke, Respond};
use test_support::golden::pin;

use crate::result::assert_case;

fn observe<S: Specification>(monitor: &mut Linearizable<S>, event: &Event<S>) -> InvariantResult {
    match event.clone() {
        Invoke(client, operation) => monitor.invoke(client, operation),
        Respond(client, output) => monitor.respond(client, output)?,
        Abandon(client) => monitor.abandon(&client),
    }
    Ok(())
}

fn monitor_after<S: Specification>(initial: S, history: &[Event<S>]) -> Linearizable<S> {
    let mut monitor = Linearizable::new(initial);
    for event in history {
        assert_eq!(observe(&mut monitor, event), Ok(()), "{event:?}");
    }
    monitor
}

/// A monitor that buffers events by default, and lists configurations only within a small budget.
struct Buffered<S: Specification> {
    frontier: Possible<S, u32>,
    buffer: Since<S, u32>,
    budget: u64,
}

impl<S: Specification> Buffered<S> {
    fn observe(&mut self, event: &Event<S>) -> InvariantResult {
        let (Invoke(client, _) | Respond(client, _) | Abandon(client)) = event;
        let waits = self.buffer.waits(client).unwrap_or(self.frontier.position(client).is_ok());
        match event.clone() {
            Invoke(client, operation) => {
                if waits {
                    self.buffer.push(buffer::Event::Abandoned(client));
                }
                self.buffer.push(buffer::Event::Invoked(client, operation));
            }
            Abandon(client) if waits => self.buffer.push(buffer::Event::Abandoned(client)),
            Respond(client, output) if waits => {
                self.buffer.push(buffer::Event::Answered(client, output));
                self.buffer.check(&self.frontier)?;
                self.buffer.flush_into(&mut self.frontier, self.budget);
            }
            Abandon(_) | Respond(..) => {}
        }
        Ok(())
    }
}

mod definition {
    use super::*;

    /// An operation with the positions of its events in the history.
    struct Interval<S: Specification> {
        operation: S::Operation,
        invoked: usize,
        ended: Option<(usize, S::Output)>,
    }

    fn intervals<S: Specification>(history: &[Event<S>]) -> Vec<Interval<S>> {
        let mut all: Vec<Interval<S>> = Vec::new();
        let mut open = BTreeMap::new();
        for (at, event) in history.iter().enumerate() {
            match event {
                Invoke(client, operation) => {
                    open.insert(*client, all.len());
                    all.push(Interval { operation: operation.clone(), invoked: at, ended: None });
                }
                Respond(client, output) => {
                    if let Some(index) = open.remove(client) {
                        all[index].ended = Some((at, output.clone()));
                    }
                }
                Abandon(client) => drop(open.remove(client)),
            }
        }
        all
    }

    fn can_continue<S: Specification>(state: &S, rest: &[&Interval<S>]) -> bool {
        let ends = rest.iter().filter_map(|op| op.ended.as_ref().map(|(at, _)| *at));
        let Some(first_end) = ends.min() else { return true };
        (0..rest.len()).any(|at| {
            let op = rest[at];
            if op.invoked > first_end {
                return false;
            }
            let mut state = state.clone();
            let output = state.apply(&op.operation);
            if op.ended.as_ref().is_some_and(|(_, seen)| *seen != output) {
                return false;
            }
            let mut rest = rest.to_vec();
            rest.remove(at);
            can_continue(&state, &rest)
        })
    }

    /// Whether some sequence of the operations explains the history: all of them are tried.
    pub(super) fn linearizable<S: Specification>(initial: &S, history: &[Event<S>]) -> bool {
        let all = intervals(history);
        can_continue(initial, &all.iter().collect::<Vec<_>>())
    }
}

enum Client<S: Specification> {
    Idle,
    Invoked(S::Operation),
    Answered(S::Output),
}

/// Returns a history of an atomic object. Each operation takes effect at a random instant before
/// its response, or after it was abandoned.
fn random_history<S: Specification>(
    initial: &S,
    operations: &[S::Operation],
    clients: u32,
    length: usize,
    rng: &mut Rng,
) -> Vec<Event<S>> {
    let mut object = initial.clone();
    let mut orphans = Vec::new();
    let mut states: Vec<Client<S>> = (0..clients).map(|_| Client::Idle).collect();
    let mut history = Vec::new();
    while history.len() < length {
        if !orphans.is_empty() && rng.below(4) == 0 {
            let at = rng.below(orphans.len());
            object.apply(&orphans.swap_remove(at));
        }
        let client = rng.below(clients as usize);
        let name = client as u32;
        let abandons = rng.below(6) == 0;
        states[client] = match std::mem::replace(&mut states[client], Client::Idle) {
            Client::Idle => {
                let operation = rng.pick(operations);
                history.push(Invoke(name, operation.clone()));
                Client::Invoked(operation)
            }
            Client::Invoked(operation) if abandons => {
                history.push(Abandon(name));
                orphans.push(operation);
                Client::Idle
            }
            Client::Invoked(operation) => Client::Answered(object.apply(&operation)),
            Client::Answered(_) if abandons => {
                history.push(Abandon(name));
                Client::Idle
            }
            Client::Answered(output) => {
                history.push(Respond(name, output));
                Client::Idle
            }
        };
    }
    history
}

/// Gives one of the responses another output, if there is one.
fn mutated<S: Specification>(
    mut history: Vec<Event<S>>,
    outputs: &[S::Output],
    rng: &mut Rng,
) -> Vec<Event<S>> {
    let responses: Vec<usize> =
        (0..history.len()).filter(|&at| matches!(history[at], Respond(..))).collect();
    if responses.is_empty() {
        return history;
    }
    if let Respond(_, output) = &mut history[responses[rng.below(responses.len())]] {
        *output = rng.pick(outputs);
    }
    history
}

/// Checks that the monitor and the definition reject random histories at the same event.
fn compare<S: Specification>(initial: &S, operations: &[S::Operation], outputs: &[S::Output]) {
    let mut rng = Rng::mmix(operations.len() as u64);
    let (mut good, mut bad) = (0, 0);
    let rounds = if test_support::effort::thorough() { 3000 } else { 600 };
    for round in 0..rounds {
        let clients = 2 + (round % 3) as u32;
        let mut history = random_history(initial, operations, clients, 14, &mut rng);
        assert!(definition::linearizable(initial, &history), "{history:?}");
        if round % 2 == 1 {
            history = mutated(history, outputs, &mut rng);
        }
        let mut monitor = Linearizable::new(initial.clone());
        let violated_at = history.iter().position(|event| observe(&mut monitor, event).is_err());
        let expected = (1..=history.len())
            .find(|&end| !definition::linearizable(initial, &history[..end]))
            .map(|end| end - 1);
        assert_eq!(violated_at, expected, "{history:?}");
        for budget in [1, 20, 100, 2_000] {
            let frontier = Possible::new(initial.clone());
            let mut buffered = Buffered { frontier, buffer: Since::default(), budget };
            let violated_at = history.iter().position(|event| buffered.observe(event).is_err());
            assert_eq!(violated_at, expected, "{budget}: {history:?}");
        }
        if expected.is_some() { bad += 1 } else { good += 1 }
    }
    assert!(good > rounds / 2 && bad > rounds / 6, "{good} are linearizable, {bad} are not");
}

#[test]
fn registers_agree_with_the_definition() {
    use RegisterOperation::{Read, Write};
    use RegisterOutput::{Holds, Written};
    let operations = [Read, Read, Write(0), Write(1), Write(2)];
    compare(&Register::new(0), &operations, &[Holds(0), Holds(1), Holds(2), Written]);
}

#[test]
fn registers_with_compare_and_set_agree_with_the_definition() {
    use CasRegisterOperation::{CompareAndSet, Read, Write};
    use CasRegisterOutput::{Differs, Holds, Written};
    let swap = |expected, new| CompareAndSet { expected, new };
    let operations = [Read, Write(0), Write(2), swap(0, 1), swap(1, 1), swap(2, 0)];
    let outputs = [Holds(0), Holds(1), Holds(2), Written, Differs(0), Differs(1), Differs(2)];
    compare(&CasRegister::new(0), &operations, &outputs);
}

#[test]
fn a_long_search_can_be_interrupted() {
    use crate::interrupt::Interrupt;
    use std::sync::atomic::{AtomicBool, Ordering};
    let clients = 5;
    let mut monitor = Linearizable::new(Queue::default());
    (0..clients).for_each(|client| monitor.invoke(client, QueueOperation::Enqueue(client)));
    let started = AtomicBool::new(false);
    let stop = move || started.swap(true, Ordering::Relaxed).then(|| "stop".to_string());
    let result = Interrupt::when(stop).run(|| monitor.respond(0, QueueOutput::Enqueued));
    assert_eq!(result, Err("stop".to_string()));
}

#[test]
fn key_value_stores_agree_with_the_definition() {
    use KeyValueOperation::{CompareAndSwap, Get, Put};
    use KeyValueOutput::{Differs, Found, Swapped, Written};
    let operations = [
        Get('x'),
        Get('y'),
        Put('x', 1),
        Put('x', 2),
        Put('y', 1),
        CompareAndSwap { key: 'x', expected: Some(1), new: 2 },
        CompareAndSwap { key: 'x', expected: None, new: 1 },
        CompareAndSwap { key: 'y', expected: Some(1), new: 1 },
    ];
    let values = [None, Some(1), Some(2)];
    let mut outputs = vec![Written, Swapped];
    outputs.extend(values.map(Found));
    outputs.extend(values.map(Differs));
    compare(&KeyValue::default(), &operations, &outputs);
}

#[test]
fn locks_agree_with_the_definition() {
    use LockOperation::{Acquire, Release};
    use LockOutput::{Granted, NotHeld, Refused, Released};
    let operations = [Acquire(0), Acquire(1), Release(0), Release(1)];
    let outputs = [Granted, Refused, Released, NotHeld];
    compare(&Lock::default(), &operations, &outputs);
}

#[test]
fn fenced_locks_agree_with_the_definition() {
    use FencedLockOutput::{Granted, NotHeld, Refused, Released};
    use LockOperation::{Acquire, Release};
    let operations = [Acquire(0), Acquire(1), Release(0), Release(1)];
    let outputs = [
        Granted { token: 1 },
        Granted { token: 2 },
        Granted { token: 3 },
        Refused,
        Released,
        NotHeld,
    ];
    compare(&FencedLock::default(), &operations, &outputs);
}

#[test]
fn counters_agree_with_the_definition() {
    use CounterOperation::{Increment, Read};
    compare(&Counter::default(), &[Increment, Read], &[0, 1, 2, 3, 4]);
}

type RegisterEvent = Event<Register<u32>>;
type RegisterRow<'a> = (&'a str, &'a [RegisterEvent], bool);
type Pair<'a> = (&'a str, &'a [RegisterEvent], &'a [RegisterEvent]);

#[test]
fn register_histories() {
    use RegisterOperation::{Read, Write};
    use RegisterOutput::{Holds, Written};
    let table: &[RegisterRow<'_>] = &[
        ("the initial value is read", &[Invoke(1, Read), Respond(1, Holds(0))], true),
        (
            "a pending write may be seen",
            &[Invoke(0, Write(1)), Invoke(1, Read), Respond(1, Holds(1))],
            true,
        ),
        (
            "a pending write may be missed",
            &[Invoke(0, Write(1)), Invoke(1, Read), Respond(0, Written), Respond(1, Holds(0))],
            true,
        ),
        (
            "an abandoned write may be seen late",
            &[
                Invoke(0, Write(1)),
                Abandon(0),
                Invoke(0, Read),
                Respond(0, Holds(0)),
                Invoke(0, Read),
                Respond(0, Holds(1)),
            ],
            true,
        ),
        (
            "a second invocation abandons the first",
            &[Invoke(0, Write(1)), Invoke(0, Read), Respond(0, Holds(1))],
            true,
        ),
        (
            "what answers nothing is ignored",
            &[Respond(0, Holds(9)), Invoke(0, Read), Abandon(0), Respond(0, Holds(9))],
            true,
        ),
        (
            "a finished write is missed",
            &[Invoke(0, Write(1)), Respond(0, Written), Invoke(1, Read), Respond(1, Holds(0))],
            false,
        ),
        (
            "a value comes from nowhere",
            &[Invoke(0, Write(1)), Invoke(1, Read), Respond(1, Holds(2))],
            false,
        ),
        (
            "reads go back in time",
            &[
                Invoke(0, Write(1)),
                Invoke(1, Read),
                Respond(1, Holds(1)),
                Invoke(2, Read),
                Respond(2, Holds(0)),
            ],
            false,
        ),
        (
            "an abandoned write takes effect twice",
            &[
                Invoke(0, Write(1)),
                Abandon(0),
                Invoke(0, Read),
                Respond(0, Holds(1)),
                Invoke(0, Write(2)),
                Respond(0, Written),
                Invoke(0, Read),
                Respond(0, Holds(1)),
            ],
            false,
        ),
        (
            "what took effect was answered otherwise",
            &[Invoke(0, Write(1)), Invoke(1, Read), Respond(1, Holds(1)), Respond(0, Holds(1))],
            false,
        ),
    ];
    for (description, history, holds) in table {
        let mut monitor = Linearizable::new(Register::new(0));
        let result = history.iter().try_for_each(|event| observe(&mut monitor, event));
        assert_case(description, result, *holds);
    }
}

#[test]
fn equivalent_histories_give_equal_monitors() {
    use RegisterOperation::{Read, Write};
    use RegisterOutput::{Holds, Written};
    let table: &[Pair<'_>] = &[
        ("finished operations are forgotten", &[Invoke(0, Read), Respond(0, Holds(0))], &[]),
        ("abandoned reads are forgotten", &[Invoke(0, Read), Abandon(0)], &[]),
        (
            "the order of invocations is forgotten",
            &[Invoke(0, Write(1)), Invoke(1, Read)],
            &[Invoke(1, Read), Invoke(0, Write(1))],
        ),
        (
            "an abandoned operation has lost its client",
            &[Invoke(0, Write(1)), Abandon(0)],
            &[Invoke(1, Write(1)), Abandon(1)],
        ),
        (
            "a write that was seen is the value, and which value it wrote is forgotten",
            &[
                Invoke(0, Write(2)),
                Invoke(1, Read),
                Respond(1, Holds(2)),
                Invoke(1, Write(1)),
                Respond(1, Written),
            ],
            &[Invoke(0, Write(1)), Invoke(1, Read), Respond(1, Holds(1))],
        ),
        (
            "who wrote first is forgotten once a later write has ended",
            &[
                Invoke(0, Write(1)),
                Invoke(1, Write(2)),
                Respond(0, Written),
                Respond(1, Written),
                Invoke(0, Write(3)),
                Respond(0, Written),
            ],
            &[Invoke(0, Write(3)), Respond(0, Written)],
        ),
    ];
    for (description, one, other) in table {
        let initial = Register::new(0);
        assert_eq!(
            monitor_after(initial.clone(), one),
            monitor_after(initial, other),
            "{description}"
        );
    }
    let waiting = monitor_after(Register::new(0), &[Invoke(0, Write(1))]);
    assert_ne!(waiting, monitor_after(Register::new(0), &[Invoke(0, Write(2))]));
    assert_ne!(waiting, monitor_after(Register::new(0), &[Invoke(1, Write(1))]));
    assert_ne!(waiting, monitor_after(Register::new(0), &[Invoke(0, Write(1)), Abandon(0)]));
}

#[test]
fn rejected_response_leaves_monitor_unchanged() {
    let mut monitor: Linearizable<Counter> = Linearizable::default();
    monitor.invoke(0, CounterOperation::Increment);
    let before = monitor.clone();
    assert!(monitor.respond(0, 2).is_err());
    assert_eq!(monitor, before);
    assert_eq!(monitor.respond(0, 1), Ok(()));
}

#[test]
fn counters_of_many_abandoned_increments_stay_small() {
    let mut monitor: Linearizable<Counter> = Linearizable::default();
    for client in 0..12 {
        monitor.invoke(client, CounterOperation::Increment);
        monitor.abandon(&client);
    }
    assert_eq!(monitor.configurations(), 1);
    monitor.invoke(0, CounterOperation::Read);
    assert_eq!(monitor.respond(0, 7), Ok(()));
    assert_eq!(monitor.configurations(), 1);
    monitor.invoke(0, CounterOperation::Read);
    assert!(monitor.clone().respond(0, 6).is_err());
    assert!(monitor.clone().respond(0, 13).is_err());
    assert_eq!(monitor.respond(0, 12), Ok(()));
}

/// Sixteen concurrent operations have too many orders to list until their responses arrive.
#[test]
fn handles_sixteen_concurrent_clients() {
    use CounterOperation::{Increment, Read};
    let mut rng = Rng::mmix(1);
    let mut monitor: Linearizable<Counter> = Linearizable::default();
    let mut count = 0;
    for _ in 0..100 {
        (0..16).for_each(|client| monitor.invoke(client, Increment));
        let mut waiting: Vec<u32> = (0..16).collect();
        let mut answers = Vec::new();
        while !waiting.is_empty() {
            count += 1;
            answers.push((waiting.swap_remove(rng.below(waiting.len())), count));
        }
        // One of them is never answered.
        while answers.len() > 1 {
            let (client, answer) = answers.swap_remove(rng.below(answers.len()));
            assert_eq!(monitor.respond(client, answer), Ok(()));
        }
        monitor.abandon(&answers[0].0);
    }
    monitor.invoke(0, Read);
    let error = monitor.clone().respond(0, count + 1).expect_err("nobody counted further");
    pin(&error.reason());
    assert_eq!(monitor.respond(0, count), Ok(()));
    monitor.invoke(0, Read);
    assert!(monitor.respond(0, count - 1).is_err(), "it has been counted further");
}

#[test]
fn writes_to_other_keys_cost_nothing() {
    use KeyValueOperation::{Get, Put};
    let mut monitor = Linearizable::new(KeyValue::new());
    for key in 0..12 {
        monitor.invoke(key, Put(key, 'a'));
        monitor.abandon(&key);
    }
    monitor.invoke(0, Get(3));
    assert_eq!(monitor.respond(0, KeyValueOutput::Found(Some('a'))), Ok(()));
    assert_eq!(monitor.configurations(), 1);
    monitor.invoke(0, Get(3));
    assert!(monitor.respond(0, KeyValueOutput::Found(None)).is_err());
}
