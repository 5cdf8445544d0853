//! Seeded linearizable histories of each object. The objects are modelled here again, so that the
//! test does not depend on the specifications that it checks.

use std::collections::BTreeSet;

use serde_json::{Value, json};
use splitbrain_histories::objects::Object;
use test_support::random::Rng;

#[derive(Clone, PartialEq, Debug)]
pub enum Outcome {
    Done,
    Returned(Value),
    Refused,
    Failed,
    TimedOut,
}

#[derive(Clone, Debug)]
pub struct Operation {
    pub process: usize,
    pub f: &'static str,
    pub key: Option<usize>,
    pub argument: Value,
    pub outcome: Outcome,
    /// An answer that no order of the operations can explain.
    pub impossible: Option<Outcome>,
    pub start: usize,
    pub end: usize,
}

/// A value that no operation writes.
const UNWRITTEN: i64 = 999;

#[derive(Clone, Default)]
struct State {
    value: Value,
    number: i64,
    holder: Value,
    values: Vec<i64>,
}

fn request(object: Object, number: usize, rng: &mut Rng) -> (&'static str, Value) {
    let small = rng.below(3) as i64;
    let unique = number as i64;
    let value = json!(small as f64 + 0.5);
    let expected = rng.pick(&[0.5, 1.5, UNWRITTEN as f64]);
    let mut choices = match object {
        Object::Register => vec![("write", value.clone()), ("cas", json!([expected, value]))],
        Object::KeyValue => {
            vec![
                ("write", json!("w")),
                ("append", json!(format!("<{unique}>"))),
                ("delete", Value::Null),
            ]
        }
        Object::VersionedRegister => {
            vec![("write", json!([null, value])), ("cas", json!([null, [expected, value]]))]
        }
        Object::Lock | Object::Mutex => {
            let holder = json!(format!("h{}", small % 2));
            return (rng.pick(&["acquire", "release"]), holder);
        }
        Object::Counter => {
            vec![("add", json!(small)), ("increment", Value::Null), ("decrement", json!(2))]
        }
        Object::Queue | Object::UnorderedQueue => {
            return match rng.pick(&["enqueue", "enqueue", "enqueue", "dequeue", "drain"]) {
                "enqueue" => ("enqueue", json!(unique)),
                f => (f, Value::Null),
            };
        }
        Object::Set => {
            vec![("add", json!(small)), (rng.pick(&["remove", "delete"]), json!(small))]
        }
        Object::Bank => {
            vec![("transfer", json!({"from": small % 2, "to": 1 - small % 2, "amount": 3}))]
        }
    };
    choices.extend([("read", Value::Null), ("read", Value::Null)]);
    choices.swap_remove(rng.below(choices.len()))
}

/// Applies an operation. Returns its outcome, and one that is impossible in any state.
fn apply(
    object: Object,
    state: &mut State,
    f: &str,
    argument: &Value,
) -> (Outcome, Option<Outcome>) {
    let answer =
        |value, impossible| (Outcome::Returned(value), Some(Outcome::Returned(impossible)));
    let number = argument.as_i64().unwrap_or(1);
    let is_versioned = object == Object::VersionedRegister;
    match (object, f) {
        (Object::Counter, "read") => return answer(json!(state.number), json!(UNWRITTEN)),
        (Object::Counter, "decrement") => state.number -= number,
        (Object::Counter, _) => state.number += number,
        (Object::Bank, "read") => {
            let balances = |extra| json!({"0": 10 + state.number, "1": 10 - state.number + extra});
            return answer(balances(0), balances(1));
        }
        (Object::Bank, _) => state.number += if argument["to"] == 0 { 3 } else { -3 },
        (Object::Set, "read") => {
            let members: BTreeSet<i64> = state.values.iter().copied().collect();
            // A member twice, or else one that was never added.
            let more = members.iter().chain(members.first().or(Some(&UNWRITTEN)));
            return answer(json!(members), json!(more.collect::<Vec<_>>()));
        }
        (Object::Set, "remove" | "delete") => state.values.retain(|value| *value != number),
        (_, "add" | "enqueue") => state.values.push(number),
        (_, "dequeue") => {
            let index = if object == Object::Queue { 0 } else { state.values.len() / 2 };
            let value = (!state.values.is_empty()).then(|| state.values.remove(index));
            return answer(json!(value), json!(UNWRITTEN));
        }
        (_, "drain") => {
            let values = std::mem::take(&mut state.values);
            return answer(json!(values), json!([&values[..], &[UNWRITTEN]].concat()));
        }
        (_, "acquire" | "release") => {
            let is_own = object == Object::Lock && state.holder == *argument;
            let is_free = state.holder.is_null();
            match f {
                "acquire" if is_free || is_own => state.holder = argument.clone(),
                "release" if is_own || object == Object::Mutex && !is_free => {
                    state.holder = Value::Null
                }
                _ => return (Outcome::Refused, None),
            }
        }
        (_, "read") if is_versioned => {
            return answer(json!([state.number, state.value]), json!([UNWRITTEN, state.value]));
        }
        (_, "read") => return answer(state.value.clone(), json!("never")),
        (_, "append") => {
            let text =
                [&state.value, argument].map(|part| part.as_str().unwrap_or_default()).concat();
            state.value = json!(text);
        }
        _ => {
            let input = if is_versioned { &argument[1] } else { argument };
            if f == "cas" && input[0] != state.value {
                let swapped = is_versioned.then(|| Outcome::Returned(json!([1, input])));
                let impossible =
                    (input[0] == UNWRITTEN as f64).then(|| swapped.unwrap_or(Outcome::Done));
                return (Outcome::Refused, impossible);
            }
            state.value = if f == "cas" { input[1].clone() } else { input.clone() };
            state.number += 1;
            if is_versioned {
                return answer(json!([state.number, input]), json!([UNWRITTEN, input]));
            }
        }
    }
    (Outcome::Done, None)
}

/// Returns a linearizable history in which no two events have the same time.
pub fn history(object: Object, is_keyed: bool, rng: &mut Rng) -> Vec<Operation> {
    const LENGTH: usize = 10;
    let mut states = [State::default(), State::default()];
    let mut operations: Vec<Operation> = Vec::new();
    for number in 0..LENGTH {
        let (f, argument) = request(object, number, rng);
        let key = is_keyed.then(|| rng.below(2));
        let roll = rng.below(12);
        let mut state = states[key.unwrap_or(0)].clone();
        let (mut outcome, mut impossible) = apply(object, &mut state, f, &argument);
        if roll > 1 {
            states[key.unwrap_or(0)] = state;
        }
        if roll < 3 {
            outcome = if roll == 0 { Outcome::Failed } else { Outcome::TimedOut };
            impossible = None;
        }
        // Operation `number` takes effect at time 100 * (number + 2). The first one runs alone.
        let start = 100 * (number + 1 - rng.below(2) * usize::from(number > 1)) + 50 + number;
        let end = 100 * (number + 2 + rng.below(2) * usize::from(number > 0)) + number + 1;
        let is_busy =
            |process| operations.iter().any(|other| other.process == process && other.end > start);
        let process = (0..).find(|process| !is_busy(*process)).expect("there is always another");
        operations.push(Operation { process, f, key, argument, outcome, impossible, start, end });
    }
    let first = &mut operations[0];
    match (first.f, &first.outcome) {
        ("acquire", Outcome::Done) => first.impossible = Some(Outcome::Refused),
        ("release", Outcome::Refused) => first.impossible = Some(Outcome::Done),
        _ => {}
    }
    operations
}
