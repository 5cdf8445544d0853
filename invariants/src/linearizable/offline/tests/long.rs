//! Histories as long as those of real systems, of simulated objects.

use super::*;

/// What a process of a simulated system is doing.
enum ProcessState<S: Specification> {
    Idle,
    /// The operation was invoked and has not taken effect.
    Waiting(usize, S::Operation),
    /// It has taken effect, and the answer is in flight.
    Done(usize, S::Output),
}

/// How a system is simulated.
pub(super) struct Workload {
    pub(super) operations: usize,
    pub(super) processes: u64,
    /// One operation in `lost` is abandoned; none if 0.
    pub(super) lost: usize,
    pub(super) seed: u64,
}

impl Workload {
    /// Returns a history in which each operation takes effect at a random instant.
    pub(super) fn history<S: Specification>(
        &self,
        initial: &S,
        mut generate: impl FnMut(&mut Rng, usize) -> S::Operation,
    ) -> HistoryOf<S> {
        let mut rng = Rng::mmix(self.seed);
        let mut object = initial.clone();
        let mut history = History::new();
        let mut states: Vec<ProcessState<S>> =
            (0..self.processes).map(|_| ProcessState::Idle).collect();
        let mut orphans: Vec<S::Operation> = Vec::new();
        while history.operations().len() < self.operations {
            if !orphans.is_empty() && rng.below(50) == 0 {
                let late = rng.below(orphans.len());
                object.apply(&orphans.swap_remove(late));
            }
            let process = rng.below(states.len());
            let lost = self.lost > 0 && rng.below(2 * self.lost) == 0;
            let before = std::mem::replace(&mut states[process], ProcessState::Idle);
            states[process] = match before {
                ProcessState::Idle => {
                    let operation = generate(&mut rng, history.operations().len());
                    let number = history.invoke(process as u64, operation.clone());
                    ProcessState::Waiting(number, operation)
                }
                ProcessState::Waiting(_, operation) if lost => {
                    orphans.push(operation);
                    ProcessState::Idle
                }
                ProcessState::Waiting(number, operation) => {
                    ProcessState::Done(number, object.apply(&operation))
                }
                ProcessState::Done(..) if lost => ProcessState::Idle,
                ProcessState::Done(number, output) => {
                    history.answer(number, output);
                    ProcessState::Idle
                }
            };
        }
        history
    }
}

/// Changes the first output, from operation `from` on, for which `alter` has an alternative.
/// Returns the new history and the number of that operation.
pub(super) fn altered<S: Specification>(
    history: &HistoryOf<S>,
    from: usize,
    alter: impl Fn(&S::Output) -> Option<S::Output>,
) -> Option<(HistoryOf<S>, usize)> {
    let mut events: Vec<(usize, usize, bool)> = Vec::new();
    for (number, op) in history.operations().iter().enumerate() {
        events.push((op.invoked, number, false));
        events.extend(op.ended().map(|at| (at, number, true)));
    }
    events.sort_unstable();
    let answer = |number: usize| history.operations()[number].outcome.output().cloned();
    let changed = (from..history.operations().len())
        .find(|&number| answer(number).is_some_and(|output| alter(&output).is_some()))?;
    let mut copy = History::new();
    for (_, number, end) in events {
        match (end, answer(number)) {
            (false, _) => {
                let op = &history.operations()[number];
                assert_eq!(copy.invoke(op.process, op.operation.clone()), number);
            }
            (true, Some(output)) if number == changed => {
                copy.answer(number, alter(&output).expect("another answer"));
            }
            (true, Some(output)) => copy.answer(number, output),
            (true, None) => copy.end(number),
        }
    }
    Some((copy, changed))
}

/// Generates equally many reads and writes, of `values` distinct values.
fn reads_and_writes(values: u64) -> impl FnMut(&mut Rng, usize) -> RegisterOperation<u64> {
    move |rng, _| match rng.below(2) {
        0 => RegisterOperation::Read,
        _ => RegisterOperation::Write(rng.below(values as usize) as u64),
    }
}

/// Checks that a simulated history passes, and that altering one response makes it fail there.
/// Returns the number of states visited for each.
fn check_valid_and_altered<S: Product>(
    initial: &S,
    workload: &Workload,
    generate: impl FnMut(&mut Rng, usize) -> S::Operation,
    alter: impl Fn(&S::Output) -> Option<S::Output>,
) -> (u64, u64) {
    let history = workload.history(initial, generate);
    let visited = |parts: &[Part<S>]| parts.iter().map(|part| part.linearization.states).sum();
    let parts = linearize_parts(|_| initial.clone(), &history, &mut |states| states < 1_000_000);
    for part in &parts {
        let Placement::Found { order } = &part.linearization.placement else {
            panic!("{:?}: {} states", part.key, part.linearization.states);
        };
        let own: Vec<usize> = order
            .iter()
            .map(|number| part.operations.binary_search(number).expect("one of its own"))
            .collect();
        assert_eq!(history.project(&part.operations).is_explained_by(initial, &own), Ok(()));
    }
    let bad = altered::<S>(&history, workload.operations / 2, alter);
    let (bad, changed) = bad.expect("an answer to change");
    let bad_parts = linearize_parts(|_| initial.clone(), &bad, &mut |states| states < 1_000_000);
    let key = S::key(&bad.operations()[changed].operation);
    for part in &bad_parts {
        match &part.linearization.placement {
            Placement::Impossible(unplaceable) => {
                assert_eq!((&part.key, unplaceable.operation), (&key, changed));
                assert!(unplaceable.placed.len() <= part.operations.len());
            }
            Placement::Found { .. } => assert_ne!(part.key, key),
            Placement::GaveUp { .. } => panic!("{} states", part.linearization.states),
        }
    }
    (visited(&parts), visited(&bad_parts))
}

#[test]
fn ten_thousand_operations_of_a_register_hold_until_an_answer_is_altered() {
    type Spec = Keyed<(), Register<u64>>;
    let table = [
        (5, 5, 0, (15_000, 30_000)),
        (5, 1_000_000, 0, (16_000, 30_000)),
        (10, 5, 0, (20_000, 120_000)),
        (5, 5, 1_000, (20_000, 200_000)),
    ];
    for (processes, values, lost, limit) in test_support::effort::first(2, table) {
        let workload = Workload { operations: 10_000, processes, lost, seed: 1 };
        let mut generate = reads_and_writes(values);
        let states = check_valid_and_altered::<Spec>(
            &Keyed::new(Register::new(0)),
            &workload,
            |rng, at| ((), generate(rng, at)),
            |output| match output {
                RegisterOutput::Holds(value) => Some(RegisterOutput::Holds(value + 7_000_000)),
                RegisterOutput::Written => None,
            },
        );
        assert!(states.0 <= limit.0 && states.1 <= limit.1, "{processes}, {values}: {states:?}");
    }
}

#[test]
fn ten_thousand_operations_on_a_hundred_keys_hold_until_an_answer_is_altered() {
    use KeyValueOperation::{CompareAndSwap, Get, Put};
    for (processes, lost) in [(5, 0), (20, 0), (20, 100)] {
        let workload = Workload { operations: 10_000, processes, lost, seed: 1 };
        let states = check_valid_and_altered::<KeyValue<usize, usize>>(
            &KeyValue::new(),
            &workload,
            |rng, _| {
                let key = rng.below(100);
                match rng.below(4) {
                    0 | 1 => Get(key),
                    2 => Put(key, rng.below(5)),
                    _ => CompareAndSwap { key, expected: Some(rng.below(5)), new: rng.below(5) },
                }
            },
            |output| match output {
                KeyValueOutput::Found(_) => Some(KeyValueOutput::Found(Some(77))),
                _ => None,
            },
        );
        assert!(states.0 < 20_000 && states.1 < 20_000, "{processes}, {lost}: {states:?}");
    }
}

#[test]
fn thousands_of_operations_of_other_objects_hold_until_an_answer_is_altered() {
    let workload = Workload { operations: 3_000, processes: 5, lost: 300, seed: 1 };
    let states = check_valid_and_altered::<Keyed<(), Sum>>(
        &Keyed::new(Sum::default()),
        &workload,
        |rng, _| match rng.below(2) {
            0 => ((), SumOperation::Read),
            _ => ((), SumOperation::Add(1 + rng.below(3) as i64)),
        },
        |total| Some(total + 1_000_000),
    );
    assert!(states.0 < 10_000 && states.1 < 10_000, "sum: {states:?}");
    let states = check_valid_and_altered::<Keyed<(), Queue<usize>>>(
        &Keyed::new(Queue::default()),
        &Workload { lost: 0, ..workload },
        // Keep the queue short, so that the order of concurrent enqueues is soon revealed.
        |rng, at| match rng.below(3) {
            0 | 1 => ((), QueueOperation::Dequeue),
            _ => ((), QueueOperation::Enqueue(at)),
        },
        |output| match output {
            QueueOutput::Dequeued(_) => Some(QueueOutput::Dequeued(7_000_000)),
            QueueOutput::Enqueued | QueueOutput::Empty => None,
        },
    );
    assert!(states.0 < 50_000 && states.1 < 50_000, "queue: {states:?}");
    let states = check_valid_and_altered::<Keyed<u64, Lock<usize>>>(
        &Keyed::new(Lock::default()),
        &Workload { operations: 3_000, processes: 5, lost: 0, seed: 1 },
        |rng, _| match (rng.below(2), rng.below(5)) {
            (0, holder) => (holder as u64 % 2, LockOperation::Acquire(holder)),
            (_, holder) => (holder as u64 % 2, LockOperation::Release(holder)),
        },
        |output| (*output == LockOutput::Refused).then_some(LockOutput::NotHeld),
    );
    assert!(states.0 < 10_000 && states.1 < 10_000, "lock: {states:?}");
}

/// Checks 500 simulated histories, half of them with an altered output. Returns how many pass, the
/// number of visited states, and a hash of the orders found.
fn fingerprint<S: Specification>(
    initial: &S,
    mut generate: impl FnMut(&mut Rng, usize) -> S::Operation,
    alter: impl Fn(&S::Output) -> Option<S::Output>,
) -> (usize, u64, u64) {
    let mut holding = 0;
    let mut states = 0;
    let mut orders = 0;
    let mut mix = |number: usize| orders = (orders ^ number as u64).wrapping_mul(0x100_0000_01b3);
    for seed in 0..500 {
        let processes = 2 + seed % 5;
        let workload = Workload { operations: 30, processes, lost: 10, seed };
        let mut history = workload.history(initial, &mut generate);
        if seed % 2 == 1 {
            let from = (seed % 30) as usize;
            history = altered::<S>(&history, from, &alter).map_or(history, |(bad, _)| bad);
        }
        let found = linearize_exhaustively(initial, &history, &mut |_| true);
        states += found.states;
        match found.placement {
            Placement::Found { order } => {
                holding += 1;
                order.into_iter().for_each(&mut mix);
            }
            Placement::Impossible(unplaceable) => {
                mix(unplaceable.operation);
                unplaceable.placed.into_iter().for_each(&mut mix);
            }
            Placement::GaveUp { .. } => panic!("the search has no limit"),
        }
    }
    (holding, states, orders)
}

/// Optimisations of the search must not change these values.
#[test]
fn search_results_are_stable() {
    let register = fingerprint(&Register::new(0), reads_and_writes(3), |output| match output {
        RegisterOutput::Holds(value) => Some(RegisterOutput::Holds((value + 1) % 3)),
        RegisterOutput::Written => None,
    });
    let queue = fingerprint(
        &Queue::default(),
        |rng, _| match rng.below(2) {
            0 => QueueOperation::Dequeue,
            _ => QueueOperation::Enqueue(rng.below(3)),
        },
        |output| match output {
            QueueOutput::Dequeued(value) => Some(QueueOutput::Dequeued((value + 1) % 3)),
            QueueOutput::Enqueued | QueueOutput::Empty => None,
        },
    );
    assert_eq!(register, (418, 13_243, 14_629_197_748_414_716_584));
    assert_eq!(queue, (353, 145_281, 4_140_186_545_682_355_442));
}
