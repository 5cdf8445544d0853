use super::Outcome::{Failed, Ok, Unknown};
use super::model::{ClientId, Model};
use super::{KeyValue, Outcome, Queue, Register, Set};

/// Returns the index of the first operation of a sequential history that is a violation.
fn violation<O: Model>(history: &[(O, Outcome<O::Reply>)]) -> Option<usize> {
    let mut monitor = O::Monitor::default();
    history.iter().position(|(operation, outcome)| {
        operation.invoke(ClientId(0), &mut monitor);
        operation.complete(ClientId(0), outcome, &mut monitor).is_err()
    })
}

fn check_outcomes<O: Model>(one: O::Reply) {
    let write = O::write(0, 1);
    let read = O::read(0);
    let empty = || Ok(O::Reply::default());
    let found = || Ok(one.clone());
    assert_eq!(violation(&[(write, Unknown), (read, empty()), (read, found())]), None);
    assert_eq!(violation(&[(write, Failed), (read, empty()), (read, found())]), Some(2));
    assert_eq!(violation(&[(write, empty()), (read, Failed), (read, empty())]), Some(2));
    for outcome in [empty(), Failed, Unknown] {
        let mut monitor = O::Monitor::default();
        write.invoke(ClientId(0), &mut monitor);
        read.invoke(ClientId(1), &mut monitor);
        read.complete(ClientId(1), &found(), &mut monitor).unwrap();
        assert_eq!(write.complete(ClientId(0), &outcome, &mut monitor).is_err(), outcome == Failed);
    }
}

#[test]
fn failed_operations_have_no_effect_and_unknown_ones_may_have_a_late_one() {
    check_outcomes::<Register>(Some(1));
    check_outcomes::<KeyValue>(Some(1));
    check_outcomes::<Set>(vec![1]);
    check_outcomes::<Queue>(Some(1));
}

#[test]
fn a_set_keeps_each_value_once() {
    let read = |values: &[u64]| (Set::Read, Ok(values.to_vec()));
    assert_eq!(violation(&[(Set::Add(1), Unknown), read(&[1]), read(&[])]), Some(2));
    assert_eq!(violation(&[(Set::Add(1), Unknown), read(&[1, 1])]), Some(1));
}

#[test]
fn a_queue_delivers_once_and_in_order() {
    let put = |value| (Queue::Enqueue(value), Ok(None));
    let take = |value| (Queue::Dequeue, Ok(Some(value)));
    let unknown = || (Queue::Dequeue, Unknown);
    assert_eq!(violation(&[put(1), take(1), take(1)]), Some(2));
    assert_eq!(violation(&[put(1), put(2), take(2)]), Some(2));
    assert_eq!(violation(&[unknown(), put(1), put(2), take(2), take(1)]), Some(4));
    assert_eq!(violation(&[unknown(), put(1), put(2), put(3), take(3)]), Some(4));
}
