//! The services that nodes can call: three key-value stores and a timestamp oracle.

use std::collections::BTreeMap;

use splitbrain::data;
use splitbrain::engine::Choices;

use crate::json::{Fields, Json, excerpt, field};
use crate::message::Address;
use crate::rpc::ErrorCode;

/// The number of recent states of `seq-kv` that a request may see.
const VISIBLE_STATES: u64 = 32;
const LWW_REPLICAS: usize = 2;

#[data(Copy, Named)]
pub(crate) enum ServiceName {
    LinKv,
    SeqKv,
    LwwKv,
    LinTso,
}

pub(crate) const SERVICES: [ServiceName; 4] =
    [ServiceName::LinKv, ServiceName::SeqKv, ServiceName::LwwKv, ServiceName::LinTso];

#[data]
pub(crate) enum Service {
    Linearizable(BTreeMap<Json, Json>),
    Sequential(Sequential),
    LastWriteWins([Replica; LWW_REPLICAS]),
    Timestamps(u64),
}

#[data(Default)]
pub(crate) struct Sequential {
    /// The recent values of each key, by the number of the first state that has them.
    versions: BTreeMap<Json, BTreeMap<u64, Json>>,
    newest: u64,
    /// The newest state that each caller has seen.
    positions: BTreeMap<Address, u64>,
}

#[data(Default)]
pub(crate) struct Replica {
    /// A Lamport clock.
    clock: u64,
    /// The timestamp and the value of each key.
    values: BTreeMap<Json, (u64, Json)>,
}

enum Call {
    Read,
    Write(Json),
    Cas { from: Json, to: Json, creates: bool },
}

/// The fields of a reply as JSON without braces, and the value to store.
type Applied = (String, Option<Json>);

impl Call {
    fn apply(&self, current: Option<&Json>) -> Applied {
        match (self, current) {
            (Call::Read, Some(value)) => (format!(r#""type":"read_ok","value":{value}"#), None),
            (Call::Write(value), _) => (r#""type":"write_ok""#.to_string(), Some(value.clone())),
            (Call::Read | Call::Cas { creates: false, .. }, None) => {
                (error(ErrorCode::KEY_DOES_NOT_EXIST, "key does not exist"), None)
            }
            (Call::Cas { from, .. }, Some(value)) if from != value => {
                let [value, from] = [value, from].map(|json| excerpt(json.as_str()));
                let text = format!("current value {value} is not {from}");
                (error(ErrorCode::PRECONDITION_FAILED, &text), None)
            }
            (Call::Cas { to, .. }, _) => (r#""type":"cas_ok""#.to_string(), Some(to.clone())),
        }
    }
}

fn error(code: ErrorCode, text: &str) -> String {
    format!(r#""type":"error","code":{},"text":{}"#, code.0, Json::string(text))
}

impl Service {
    pub fn new(name: ServiceName) -> Service {
        match name {
            ServiceName::LinKv => Service::Linearizable(BTreeMap::new()),
            ServiceName::SeqKv => Service::Sequential(Sequential::default()),
            ServiceName::LwwKv => Service::LastWriteWins(Default::default()),
            ServiceName::LinTso => Service::Timestamps(0),
        }
    }

    /// Returns the body of the reply to a message, if there is one.
    pub fn handle(&mut self, caller: Address, body: &str, choices: &mut Choices) -> Option<String> {
        let body: Fields<'_> = serde_json::from_str(body).unwrap_or_default();
        let value = |name: &str| body.get(name).copied().map_or_else(Json::null, Json::new);
        let kind: String = field(&body, "type").unwrap_or_default();
        let creates = !matches!(value("create_if_not_exists").as_str(), "null" | "false")
            && !matches!(self, Service::LastWriteWins(_));
        let call = match kind.as_str() {
            "read" => Some(Call::Read),
            "write" => Some(Call::Write(value("value"))),
            "cas" => Some(Call::Cas { from: value("from"), to: value("to"), creates }),
            _ => None,
        };
        let key = value("key");
        let reply = match (self, call) {
            (Service::Linearizable(values), Some(call)) => {
                let (reply, written) = call.apply(values.get(&key));
                values.extend(written.map(|value| (key, value)));
                reply
            }
            (Service::Sequential(store), Some(call)) => store.handle(caller, key, &call, choices),
            (Service::LastWriteWins(replicas), Some(call)) => {
                last_write_wins(replicas, key, &call, choices)
            }
            (Service::Timestamps(next), _) if kind == "ts" => {
                *next += 1;
                format!(r#""type":"ts_ok","ts":{}"#, *next - 1)
            }
            // Answering a reply could start an endless exchange of errors.
            _ if body.contains_key("in_reply_to") || !body.contains_key("msg_id") => return None,
            _ => error(ErrorCode::NOT_SUPPORTED, "the service has no request of this type"),
        };
        Some(format!(r#"{{{reply},"in_reply_to":{}}}"#, value("msg_id")))
    }
}

impl Sequential {
    /// Applies the call to a random state that is not older than the caller's last. If it would
    /// change that state, applies it to the newest instead.
    fn handle(&mut self, caller: Address, key: Json, call: &Call, choices: &mut Choices) -> String {
        let oldest = self.newest.saturating_sub(VISIBLE_STATES - 1);
        let position = self.positions.entry(caller).or_default();
        let states = self.newest - oldest.max(*position) + 1;
        *position = self.newest - u64::from(choices.choose(states as u32));
        let versions = self.versions.entry(key).or_default();
        let seen = versions.range(..=*position).next_back().map(|(_, value)| value);
        let (reply, written) = call.apply(seen);
        if written.is_none() || written.as_ref() == seen {
            return reply;
        }
        let (reply, written) = call.apply(versions.values().next_back());
        self.newest += 1;
        *position = self.newest;
        versions.extend(written.map(|value| (self.newest, value)));
        if versions.len() as u64 > VISIBLE_STATES {
            versions.pop_first();
        }
        reply
    }
}

/// Merges the key from one random replica into another, and applies the call to a random one.
fn last_write_wins(
    replicas: &mut [Replica],
    key: Json,
    call: &Call,
    choices: &mut Choices,
) -> String {
    let [source, target, serving] = [(); 3].map(|()| choices.choose(LWW_REPLICAS as u32) as usize);
    let merged = replicas[source].values.get(&key).max(replicas[target].values.get(&key)).cloned();
    replicas[target].clock = replicas[target].clock.max(replicas[source].clock);
    replicas[target].values.extend(merged.map(|version| (key.clone(), version)));
    let replica = &mut replicas[serving];
    let (reply, written) = call.apply(replica.values.get(&key).map(|(_, value)| value));
    if let Some(value) = written {
        replica.values.insert(key, (replica.clock, value));
        replica.clock += 1;
    }
    reply
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    const OLDEST: &[u32] = &[u32::MAX];

    fn call(service: &mut Service, caller: usize, mut body: Value, choices: &[u32]) -> Value {
        body["msg_id"] = json!(7);
        let choices = &mut Choices::again(choices.to_vec());
        let reply = service.handle(Address::Node(caller), &body.to_string(), choices).unwrap();
        let reply: Value = serde_json::from_str(&reply).unwrap();
        assert_eq!(reply["in_reply_to"], 7);
        reply
    }

    fn read() -> Value {
        json!({"type": "read", "key": [1]})
    }

    fn write(value: u64) -> Value {
        json!({"type": "write", "key": [1], "value": value})
    }

    fn cas(from: u64, to: u64, creates: bool) -> Value {
        json!({"type": "cas", "key": [1], "from": from, "to": to, "create_if_not_exists": creates})
    }

    #[test]
    fn lin_kv_compares_creates_and_reports_errors() {
        let store = &mut Service::new(ServiceName::LinKv);
        assert_eq!(call(store, 0, read(), &[])["code"], 20);
        assert_eq!(call(store, 0, cas(0, 1, false), &[])["code"], 20);
        assert_eq!(call(store, 0, cas(0, 1, true), &[])["type"], "cas_ok");
        assert_eq!(call(store, 0, cas(0, 2, true), &[])["code"], 22);
        assert_eq!(call(store, 1, read(), &[])["value"], 1);
        assert_eq!(call(store, 1, json!({"type": "ts"}), &[])["code"], 10);
    }

    #[test]
    fn seq_kv_is_stale_but_never_goes_back() {
        let store = &mut Service::new(ServiceName::SeqKv);
        (1..=40).for_each(|value| drop(call(store, 0, write(value), OLDEST)));
        assert_eq!(call(store, 0, read(), OLDEST)["value"], 40);
        assert_eq!(call(store, 1, read(), OLDEST)["value"], 9);
        assert_eq!(call(store, 1, read(), &[5])["value"], 35);
        assert_eq!(call(store, 1, cas(40, 41, false), OLDEST)["code"], 22);
        assert_eq!(call(store, 1, read(), OLDEST)["value"], 35);
        assert_eq!(call(store, 1, cas(35, 36, false), OLDEST)["code"], 22);
        assert_eq!(call(store, 1, read(), OLDEST)["value"], 40);
    }

    #[test]
    fn lww_kv_diverges_and_converges() {
        let store = &mut Service::new(ServiceName::LwwKv);
        assert_eq!(call(store, 0, cas(0, 1, true), &[])["code"], 20);
        call(store, 0, write(1), &[0, 0, 0]);
        assert_eq!(call(store, 0, read(), &[0, 0, 1])["code"], 20);
        assert_eq!(call(store, 0, read(), &[0, 1, 1])["value"], 1);
    }

    #[test]
    fn timestamps_count_from_zero() {
        let oracle = &mut Service::new(ServiceName::LinTso);
        for expected in 0..3 {
            assert_eq!(call(oracle, 0, json!({"type": "ts"}), &[])["ts"], expected);
        }
    }
}
