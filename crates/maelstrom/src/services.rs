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

/// All services, in the order of their node ids.
pub(crate) const SERVICES: [ServiceName; 4] =
    [ServiceName::LinKv, ServiceName::SeqKv, ServiceName::LwwKv, ServiceName::LinTso];

/// The state of a service.
#[data]
pub(crate) enum Service {
    Linearizable(BTreeMap<Json, Json>),
    Sequential(Sequential),
    LastWriteWins([Replica; LWW_REPLICAS]),
    /// The next timestamp.
    Timestamps(u64),
}

/// A sequentially consistent store. Its states are numbered, and callers may see older ones.
#[data(Default)]
pub(crate) struct Sequential {
    /// The recent values of each key, by the number of the first state that has them.
    versions: BTreeMap<Json, BTreeMap<u64, Json>>,
    /// The number of the newest state.
    newest: u64,
    /// The newest state that each caller has seen.
    positions: BTreeMap<Address, u64>,
}

/// One replica of the last-write-wins store.
#[data(Default)]
pub(crate) struct Replica {
    /// A Lamport clock.
    clock: u64,
    /// The timestamp and the value of each key. The greater pair wins a merge.
    values: BTreeMap<Json, (u64, Json)>,
}

/// A request to a key-value store, without its key.
enum Call {
    Read,
    Write(Json),
    Cas { from: Json, to: Json, creates: bool },
}

enum Reply {
    ReadOk(Json),
    WriteOk,
    CasOk,
    TsOk(u64),
    Error { code: ErrorCode, text: String },
}

/// The result of a [`Call`].
struct Applied {
    reply: Reply,
    /// The value to store.
    written: Option<Json>,
}

impl Call {
    /// Applies the call to the `current` value of its key.
    fn apply(&self, current: Option<&Json>) -> Applied {
        let keep = |reply| Applied { reply, written: None };
        let store = |value: &Json, reply| Applied { reply, written: Some(value.clone()) };
        match (self, current) {
            (Call::Read, Some(value)) => keep(Reply::ReadOk(value.clone())),
            (Call::Write(value), _) => store(value, Reply::WriteOk),
            (Call::Read | Call::Cas { creates: false, .. }, None) => {
                keep(Reply::error(ErrorCode::KEY_DOES_NOT_EXIST, "key does not exist"))
            }
            (Call::Cas { from, .. }, Some(value)) if from != value => {
                let [value, from] = [value, from].map(|json| excerpt(json.as_str()));
                let text = format!("current value {value} is not {from}");
                keep(Reply::error(ErrorCode::PRECONDITION_FAILED, &text))
            }
            (Call::Cas { to, .. }, _) => store(to, Reply::CasOk),
        }
    }
}

impl Reply {
    fn error(code: ErrorCode, text: &str) -> Reply {
        Reply::Error { code, text: text.to_string() }
    }

    /// Returns the body of the reply to message `id`. Nodes read these bytes, so saved runs depend
    /// on the order of the fields.
    fn body(&self, id: &Json) -> String {
        match self {
            Reply::ReadOk(value) => {
                format!(r#"{{"type":"read_ok","value":{value},"in_reply_to":{id}}}"#)
            }
            Reply::WriteOk => format!(r#"{{"type":"write_ok","in_reply_to":{id}}}"#),
            Reply::CasOk => format!(r#"{{"type":"cas_ok","in_reply_to":{id}}}"#),
            Reply::TsOk(ts) => format!(r#"{{"type":"ts_ok","ts":{ts},"in_reply_to":{id}}}"#),
            Reply::Error { code: ErrorCode(code), text } => {
                let text = Json::string(text);
                format!(r#"{{"type":"error","code":{code},"text":{text},"in_reply_to":{id}}}"#)
            }
        }
    }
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

        // As in Clojure, all but `null` and `false` is true. `lww-kv` does not have this option.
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
                let Applied { reply, written } = call.apply(values.get(&key));
                values.extend(written.map(|value| (key, value)));
                reply
            }
            (Service::Sequential(store), Some(call)) => store.handle(caller, key, &call, choices),
            (Service::LastWriteWins(replicas), Some(call)) => {
                last_write_wins(replicas, key, &call, choices)
            }
            (Service::Timestamps(next), _) if kind == "ts" => {
                let timestamp = *next;
                *next += 1;
                Reply::TsOk(timestamp)
            }
            // Answering a reply could start an endless exchange of errors.
            _ if body.contains_key("in_reply_to") || !body.contains_key("msg_id") => return None,
            _ => Reply::error(ErrorCode::NOT_SUPPORTED, "the service has no request of this type"),
        };
        Some(reply.body(&value("msg_id")))
    }
}

impl Sequential {
    /// Applies the call to a random state that is not older than the caller's last. If it would
    /// change that state, applies it to the newest instead.
    fn handle(&mut self, caller: Address, key: Json, call: &Call, choices: &mut Choices) -> Reply {
        let oldest = self.newest.saturating_sub(VISIBLE_STATES - 1);
        let position = self.positions.entry(caller).or_default();
        let states = self.newest - oldest.max(*position) + 1;
        *position = self.newest - u64::from(choices.choose(states as u32));

        let versions = self.versions.entry(key).or_default();
        let seen = versions.range(..=*position).next_back().map(|(_, value)| value);
        let Applied { reply, written } = call.apply(seen);
        if written.is_none() || written.as_ref() == seen {
            return reply;
        }

        // Writes are totally ordered, so none may be based on a stale state.
        let Applied { reply, written } = call.apply(versions.values().next_back());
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
) -> Reply {
    let mut choose = || choices.choose(LWW_REPLICAS as u32) as usize;
    let (source, target, serving) = (choose(), choose(), choose());

    let merged = replicas[source].values.get(&key).max(replicas[target].values.get(&key)).cloned();
    replicas[target].clock = replicas[target].clock.max(replicas[source].clock);
    replicas[target].values.extend(merged.map(|version| (key.clone(), version)));

    let replica = &mut replicas[serving];
    let Applied { reply, written } = call.apply(replica.values.get(&key).map(|(_, value)| value));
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
