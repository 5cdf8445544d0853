//! Generates the histories of concurrent clients.

use serde_json::{Value, json};
use splitbrain_histories::objects::Object;
use test_support::random::Rng;

#[derive(Clone, Copy, PartialEq, Debug)]
pub enum Service {
    Object(Object),
    /// A register with appends.
    List,
    GrowingSet,
    DrainedQueue(Object),
    Database {
        has_lists: bool,
    },
}

#[derive(Clone, Copy, Debug)]
pub struct Workload {
    pub service: Service,
    pub clients: usize,
    pub operations: usize,
    pub repeats_values: bool,
    /// The chance in a thousand that an operation times out, and half of it that one fails.
    pub timeouts: usize,
    /// The chance in a thousand that an operation sees an old state, or fails after its effect.
    pub bugs: usize,
}

/// The values of each key. Most objects use only the first.
type State = [Vec<i64>; 3];

#[derive(Clone)]
struct Request {
    f: &'static str,
    value: Value,
    process: usize,
}

impl Workload {
    fn request(&self, number: usize, process: usize, state: &State, rng: &mut Rng) -> Request {
        use Object::*;
        let f = rng.pick(match self.service {
            Service::Object(Register | KeyValue | VersionedRegister) => &["read", "write", "cas"],
            Service::Object(Lock | Mutex) => &["acquire", "release"],
            Service::Object(Counter) | Service::GrowingSet => &["read", "add"],
            Service::Object(Queue | UnorderedQueue) => &["enqueue", "dequeue"],
            Service::Object(Set) => &["read", "add", "remove"],
            Service::Object(Bank) => &["read", "transfer"],
            Service::List if number == 1 => &["append"],
            Service::List => &["read", "read", "append", "append", "delete"],
            Service::DrainedQueue(_) => &["enqueue", "enqueue", "enqueue", "dequeue", "drain"],
            Service::Database { .. } => &["txn"],
        });
        let new =
            if self.repeats_values { rng.below(5) as i64 - 1 } else { 10 * number as i64 + 1 };
        let value = match f {
            "write" | "add" | "enqueue" | "append" => json!(new),
            "cas" => json!([state[0].last(), new]),
            "remove" => json!(state[0].first().unwrap_or(&new)),
            "transfer" => json!({"from": rng.below(3), "to": rng.below(3), "amount": new}),
            "txn" => Value::from_iter((0..1 + rng.below(3)).map(|index| {
                match (rng.below(2), self.service) {
                    (0, _) => json!(["r", rng.below(3), null]),
                    (_, Service::Database { has_lists: true }) => {
                        json!(["append", rng.below(3), 10 * number + index])
                    }
                    _ => json!(["w", rng.below(3), 10 * number + index]),
                }
            })),
            _ => Value::Null,
        };
        let value = match self.service {
            Service::Object(KeyValue) => json!([rng.below(2), value]),
            Service::Object(VersionedRegister) => json!([null, value]),
            _ => value,
        };
        Request { f, value, process }
    }

    /// Returns the answer, or `None` for a failure.
    fn serve(&self, request: &Request, state: &mut State) -> Option<Value> {
        let Request { f, value, process } = request;
        let index = |key: &Value| key.as_u64().unwrap() as usize;
        Some(match self.service {
            Service::Object(Object::KeyValue) => {
                json!([value[0], self.apply(f, &value[1], &mut state[index(&value[0])])?])
            }
            Service::Object(Object::VersionedRegister) => {
                let answer = self.apply(f, &value[1], &mut state[0])?;
                json!([state[0].len(), answer])
            }
            Service::Object(Object::Bank) if *f == "read" => {
                Value::from_iter((0..3).map(|at| (at.to_string(), state[at].iter().sum::<i64>())))
            }
            Service::Object(Object::Bank) => {
                state[index(&value["from"])].push(-value["amount"].as_i64()?);
                state[index(&value["to"])].push(value["amount"].as_i64()?);
                Value::Null
            }
            Service::Object(object @ (Object::Lock | Object::Mutex)) => {
                let is_holder = object == Object::Lock && state[0] == [*process as i64];
                let acquires = *f == "acquire";
                let may_release = object == Object::Mutex && !state[0].is_empty();
                let succeeds =
                    is_holder || if acquires { state[0].is_empty() } else { may_release };
                if succeeds {
                    state[0] = Vec::from_iter(acquires.then_some(*process as i64));
                }
                json!(succeeds)
            }
            Service::Database { .. } => Value::from_iter(value.as_array()?.iter().map(|part| {
                let values = &mut state[index(&part[1])];
                json!([part[0], part[1], self.apply(part[0].as_str().unwrap(), &part[2], values)])
            })),
            _ => self.apply(f, value, &mut state[0])?,
        })
    }

    fn apply(&self, f: &str, value: &Value, values: &mut Vec<i64>) -> Option<Value> {
        let is_counter = self.service == Service::Object(Object::Counter);
        let is_collection = matches!(
            self.service,
            Service::List
                | Service::GrowingSet
                | Service::Object(Object::Set)
                | Service::Database { has_lists: true }
        );
        match f {
            "read" | "r" if is_collection => return Some(json!(values)),
            "read" if is_counter => return Some(json!(values.last().unwrap_or(&0))),
            "read" | "r" => return Some(json!(values.last())),
            "dequeue" => return Some(json!((!values.is_empty()).then(|| values.remove(0)))),
            "drain" => return Some(json!(std::mem::take(values))),
            "cas" if value[0] != json!(values.last()) => return None,
            "cas" => values.push(value[1].as_i64()?),
            "delete" => values.clear(),
            "remove" => values.retain(|other| value != other),
            "add" if is_counter => values.push(values.last().unwrap_or(&0) + value.as_i64()?),
            "add" if values.contains(&value.as_i64()?) => return Some(value.clone()),
            _ => values.push(value.as_i64()?),
        }
        Some(value.clone())
    }

    /// Returns the lines of a history. The last operations stay open.
    pub fn history(&self, rng: &mut Rng) -> Vec<String> {
        let (mut state, mut old) = (State::default(), State::default());
        let mut clients: Vec<Option<(Request, Option<Value>)>> = vec![None; self.clients];
        let mut delayed = Vec::new();
        let mut lines = Vec::new();
        let mut invoked = 0;
        while invoked < self.operations {
            if !delayed.is_empty() && rng.below(20) == 0 {
                self.serve(&delayed.swap_remove(rng.below(delayed.len())), &mut state);
            }
            if self.bugs > 0 && rng.below(12) == 0 {
                old = state.clone();
            }
            let process = rng.below(self.clients);
            let is_buggy = rng.below(1000) < self.bugs;
            let (kind, Request { f, value, .. }) = match clients[process].take() {
                None => {
                    invoked += 1;
                    let request = self.request(invoked, process, &state, rng);
                    clients[process] = Some((request.clone(), None));
                    ("invoke", request)
                }
                Some((request, None)) if rng.below(1000) < self.timeouts => {
                    delayed.extend((rng.below(2) == 0).then(|| request.clone()));
                    ("info", request)
                }
                Some((request, None)) if rng.below(2000) < self.timeouts => ("fail", request),
                Some((request, None)) => {
                    let mut answer = None;
                    if !is_buggy || rng.below(2) == 0 {
                        answer = self.serve(&request, &mut state);
                    }
                    if is_buggy {
                        answer = self.serve(&request, &mut old);
                    }
                    if answer.is_some() {
                        clients[process] = Some((request, answer));
                        continue;
                    }
                    ("fail", request)
                }
                Some((request, Some(_))) if is_buggy && rng.below(3) == 0 => ("fail", request),
                Some((request, Some(value))) => ("ok", Request { value, ..request }),
            };
            lines.push(event(process, kind, f, &value));
        }
        lines
    }
}

pub fn event(process: usize, kind: &str, f: &str, value: &Value) -> String {
    format!(r#"{{"process":{process},"type":"{kind}","f":"{f}","value":{value}}}"#)
}
