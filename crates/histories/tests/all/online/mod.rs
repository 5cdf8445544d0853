//! Compares the incremental check with the offline ones, and bounds its work.

mod clients;

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use serde_json::{Value, json};
use splitbrain_histories::objects::{Object, Options};
use splitbrain_histories::online::{Checker, Rejection};
use splitbrain_histories::record::Records;
use splitbrain_histories::transactions::Transactions;
use splitbrain_invariants::interrupt::Interrupt;
use splitbrain_invariants::{Isolation, Serialization};
use test_support::random::Rng;

use crate::{checked, verdict};
use clients::{Service, Workload, event};

fn services() -> Vec<Service> {
    let objects = <Object as clap::ValueEnum>::value_variants().iter().copied();
    let drained = [Object::Queue, Object::UnorderedQueue].map(Service::DrainedQueue);
    objects
        .map(Service::Object)
        .chain(drained)
        .chain([Service::List, Service::GrowingSet])
        .collect()
}

fn options(service: Service) -> Options {
    let mut options = Options::default();
    options.object = match service {
        Service::Object(object) | Service::DrainedQueue(object) => Some(object),
        Service::List => Some(Object::Register),
        Service::GrowingSet => Some(Object::Set),
        Service::Database { .. } => None,
    };
    if options.object == Some(Object::Bank) {
        options.initial = splitbrain_histories::value("{0 0, 1 0, 2 0}").ok();
    }
    options
}

fn checker(service: Service) -> Checker {
    let Options { object, initial, .. } = options(service);
    match object {
        Some(object) => Checker::linearizable(object, initial),
        None => Checker::isolation(Isolation::StrictSerializable, None),
    }
}

/// Returns the number of lines before the first violation.
fn accepted(mut checker: Checker, lines: &[String]) -> usize {
    let passes = |line: &&String| match checker.push(line) {
        Ok(()) => true,
        Err(Rejection::NotLinearizable { .. } | Rejection::NotIsolated(..)) => false,
        Err(other) => panic!("{other:?} at {line}"),
    };
    lines.iter().take_while(passes).count()
}

/// Asserts that the offline check accepts the same prefixes of random histories. Returns how many
/// are violated.
fn compare(
    service: Service,
    histories: u64,
    checker: &dyn Fn() -> Checker,
    holds: &dyn Fn(&str) -> bool,
) -> u64 {
    let mut violated = 0;
    for seed in 0..histories {
        let rng = &mut Rng::new(seed);
        let (operations, timeouts) = rng.pick(&[(10, 100), (12, 400), (16, 250), (40, 40)]);
        let (clients, repeats_values) = (1 + rng.below(4), rng.below(3) == 0);
        let bugs = rng.pick(&[0, 100, 300]);
        let workload = Workload { service, clients, operations, repeats_values, timeouts, bugs };
        let lines = workload.history(rng);
        let length = accepted(checker(), &lines);
        let text = lines[..length].join("\n");
        assert!(holds(&text), "a missed violation in {workload:?}:\n{text}");
        if let Some(last) = lines.get(length) {
            let text = format!("{text}\n{last}");
            assert!(bugs > 0 && !holds(&text), "a false alarm in {workload:?}:\n{text}");
            violated += 1;
        }
    }
    violated
}

#[test]
fn a_violation_appears_at_the_same_event_as_in_linearize() {
    for service in services() {
        let holds = |text: &str| verdict(&checked(text, &options(service))) != "violated";
        let violated = compare(service, 150, &|| checker(service), &holds);
        assert!(violated > 20, "{service:?}: {violated}");
    }
}

#[test]
fn an_anomaly_appears_at_the_same_event_as_in_check_isolation() {
    for &level in Isolation::ALL {
        let holds = |text: &str| {
            let history =
                Transactions::of(Records::read_transactions(text).unwrap(), None).unwrap();
            matches!(
                history.check_level(level, &mut |_| true).unwrap(),
                Serialization::Holds { .. }
            )
        };
        let violated = [false, true].map(|has_lists| {
            compare(
                Service::Database { has_lists },
                30,
                &|| Checker::isolation(level, None),
                &holds,
            )
        });
        assert!(level == Isolation::ReadUncommitted || !violated.contains(&0), "{level:?}");
    }
}

fn perform(lines: &mut Vec<String>, f: &str, outcome: &str, value: Value) {
    lines.extend(["invoke", outcome].map(|kind| event(99, kind, f, &value)));
}

#[test]
fn dozens_of_timeouts_are_decided() {
    for (service, repeats_values, f, wrong) in [
        (Service::Object(Object::Register), false, "read", json!(null)),
        (Service::Object(Object::Register), true, "read", json!(null)),
        (Service::Object(Object::Counter), false, "read", json!(0)),
        (Service::Object(Object::Counter), true, "read", json!(-100)),
        (Service::Object(Object::Set), false, "read", json!([7])),
        (Service::Object(Object::Set), true, "read", json!([7])),
        (Service::List, false, "read", json!([7])),
        (Service::GrowingSet, false, "read", json!([])),
        (Service::Object(Object::Queue), false, "dequeue", json!(7)),
        (Service::Object(Object::UnorderedQueue), false, "dequeue", json!(7)),
    ] {
        let workload = Workload {
            service,
            clients: 3,
            operations: 250,
            repeats_values,
            timeouts: 300,
            bugs: 0,
        };
        let mut lines = workload.history(&mut Rng::new(1));
        perform(&mut lines, f, "ok", wrong);
        assert_eq!(accepted(checker(service), &lines), lines.len() - 1, "{workload:?}");
    }
}

#[test]
fn an_append_makes_the_empty_list_equal_nil_for_every_key() {
    let mut lines = Vec::new();
    perform(&mut lines, "append", "ok", json!(["x", 1]));
    perform(&mut lines, "read", "ok", json!(["y", []]));
    perform(&mut lines, "read", "ok", json!(["x", []]));
    assert_eq!(accepted(checker(Service::Object(Object::KeyValue)), &lines), lines.len() - 1);
}

/// Returns adds that time out, followed by reads.
fn outage(amounts: impl IntoIterator<Item = i64>, reads: &[i64]) -> Vec<String> {
    let mut lines = Vec::new();
    amounts.into_iter().for_each(|amount| perform(&mut lines, "add", "info", json!(amount)));
    reads.iter().for_each(|total| perform(&mut lines, "read", "ok", json!(total)));
    lines
}

#[test]
fn each_timed_out_add_counts_at_most_once() {
    // The last read of each is wrong.
    for reads in
        [&[2_946, 2_946, 2_945][..], &[2_946, 2_997, 3_048], &[1_733, 2_564, 2_764], &[17_639]]
    {
        let lines = outage((0..40).map(|index| 51 + 20 * index), reads);
        assert_eq!(accepted(checker(Service::Object(Object::Counter)), &lines), lines.len() - 1);
    }
}

#[test]
fn a_long_search_is_interrupted() {
    let lines = outage((1..60).map(|index: i64| 2 * index.pow(8)), &[1_000_000_000_000_001]);
    let polls = AtomicUsize::new(0);
    let interrupt =
        Interrupt::when(move || (polls.fetch_add(1, Ordering::Relaxed) > 100).then(String::new));
    assert!(interrupt.run(|| accepted(checker(Service::Object(Object::Counter)), &lines)).is_err());
}

#[test]
fn the_steps_of_all_searches_grow_linearly() {
    for service in [
        Service::Object(Object::Register),
        Service::Object(Object::Counter),
        Service::Database { has_lists: false },
    ] {
        let [short, long] = [500, 2_500].map(|operations| {
            let workload = Workload {
                service,
                clients: 3,
                operations,
                repeats_values: false,
                timeouts: 2,
                bugs: 0,
            };
            let lines = workload.history(&mut Rng::new(1));
            let polls = Arc::new(AtomicUsize::new(0));
            let counter = polls.clone();
            let interrupt = Interrupt::when(move || {
                counter.fetch_add(1, Ordering::Relaxed);
                None
            });
            assert_eq!(interrupt.run(|| accepted(checker(service), &lines)), Ok(lines.len()));
            polls.load(Ordering::Relaxed)
        });
        assert!(short < long && long < 10 * short, "{service:?}: {short} and {long}");
    }
}
