//! Compares the check of histories with many timeouts with brute force.

use splitbrain_histories::objects::{HistoryVerdict, Object, Options};
use test_support::random::Rng;

use super::{checked, verdict};

#[derive(Clone, Copy)]
enum Request {
    Read(usize),
    Write(usize),
    Cas(usize, usize),
    Refused(usize),
}

/// An operation. It has no end if it has timed out.
#[derive(Clone, Copy)]
struct Operation {
    request: Request,
    start: usize,
    end: Option<usize>,
}

/// Returns whether some order of `rest` explains its responses, from a register with `value`.
fn is_linearizable(value: usize, rest: &[Operation]) -> bool {
    let Some(deadline) = rest.iter().filter_map(|operation| operation.end).min() else {
        return true;
    };
    (0..rest.len()).filter(|index| rest[*index].start < deadline).any(|index| {
        let after = match rest[index].request {
            Request::Read(read) => (read == value).then_some(value),
            Request::Write(new) => Some(new),
            Request::Cas(expected, new) => (expected == value).then_some(new),
            Request::Refused(expected) => (expected != value).then_some(value),
        };
        after.is_some_and(|after| {
            is_linearizable(after, &[&rest[..index], &rest[index + 1..]].concat())
        })
    })
}

/// Returns the text and the operations of a register that starts as 0. Half of the updates time
/// out, and some answers are wrong.
fn history(has_refusals: bool, rng: &mut Rng) -> (String, Vec<Operation>) {
    let mut events = Vec::new();
    let mut operations = Vec::new();
    let mut value = 0;
    for process in 0..8 {
        let seen = if rng.one_in(5) { rng.below(6) } else { value };
        let new = rng.below(6);
        let (request, f, argument, outcome) = match rng.below(7) {
            0 | 1 => (Request::Read(seen), "read", seen.to_string(), "ok"),
            2..5 => (Request::Write(new), "write", new.to_string(), "ok"),
            5 if has_refusals => (Request::Refused(new), "cas", format!("[{new} 0]"), "fail"),
            _ => (Request::Cas(seen, new), "cas", format!("[{seen} {new}]"), "ok"),
        };
        let is_update = matches!(request, Request::Write(_) | Request::Cas(..));
        let times_out = is_update && rng.one_in(2);
        if is_update && !(times_out && rng.one_in(2)) {
            value = new;
        }

        let (start, end) = (10 * process, 10 * (process + rng.below(3)) + 1 + process);
        let outcome = if times_out { "info" } else { outcome };
        events.push((start, format!("{process} :invoke :{f} {argument}\n")));
        events.push((end, format!("{process} :{outcome} :{f} {argument}\n")));
        operations.push(Operation { request, start, end: (!times_out).then_some(end) });
    }
    events.sort();
    (events.into_iter().map(|(_, line)| line).collect(), operations)
}

#[test]
fn dropping_unobserved_updates_keeps_the_verdict_and_its_operation() {
    let mut options = Options::default();
    // A few histories have only reads, from which no object can be inferred.
    options.object = Some(Object::Register);
    options.initial = splitbrain_histories::value("0").ok();
    options.fail_is_refusal = true;
    // Failed operations change no verdict, and make a history long enough for updates to be dropped.
    let padding = "9 :invoke :write 9\n9 :fail :write 9\n".repeat(33);
    let blamed = |told: &HistoryVerdict| match told {
        HistoryVerdict::Violated { operation, .. } => Some(*operation),
        _ => None,
    };

    let mut rng = Rng::new(7);
    let rounds = test_support::effort::by_size(600, 600, 20_000);
    let (mut violated, mut shortened) = (0, 0);
    for round in 0..rounds {
        let (text, operations) = history(round % 2 == 0, &mut rng);
        let whole = checked(&text, &options).looked;
        let dropped = checked(&(text.clone() + &padding), &options).looked;
        assert_eq!(blamed(&dropped.told).is_none(), is_linearizable(0, &operations), "{text}");
        assert_eq!(blamed(&dropped.told), blamed(&whole.told), "{text}");
        violated += usize::from(blamed(&dropped.told).is_some());
        shortened += usize::from(dropped.states < whole.states);
    }
    assert!(violated > rounds / 10 && violated < rounds / 2, "{violated} violated");
    assert!(shortened > rounds / 20, "{shortened} shortened");
}

#[test]
fn a_counter_above_the_sum_of_its_additions_is_refuted_at_once() {
    let unknown = |process: usize| format!("{process} :invoke :add {}\n", 1 + process % 10);
    let adds: String = (1..=200).map(unknown).collect();
    // A read of nil selects the counter that may be nil.
    for first in ["0", "nil"] {
        let reads = format!("0 :invoke :read nil\n0 :ok :read {first}\n0 :invoke :read nil\n");
        let result = checked(&format!("{adds}{reads}0 :ok :read 1101\n"), &Options::default());
        assert_eq!(verdict(&result), "violated");
        assert!(result.looked.states < 20_000, "{}", result.looked.states);
    }
}
