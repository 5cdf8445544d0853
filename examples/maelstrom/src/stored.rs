//! Servers that keep their state in a key-value service.

use std::collections::BTreeMap;

use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::{Value, json};

use crate::Bug;
use crate::node::{Message, Node, Server};

/// A key-value service.
struct Store(&'static str);

const LINEARIZABLE: Store = Store("lin-kv");
const SEQUENTIAL: Store = Store("seq-kv");

impl Store {
    fn call(&self, node: &mut Node, mut body: Value) -> Value {
        if node.has(Bug::Unshared) {
            body["key"] = json!([node.id, body["key"]]);
        }
        node.call(if node.has(Bug::StaleRead) { SEQUENTIAL.0 } else { self.0 }, body)
    }

    fn read<T: DeserializeOwned + Default>(&self, node: &mut Node, key: &str) -> T {
        let mut reply = self.call(node, json!({"type": "read", "key": key}));
        serde_json::from_value(reply["value"].take()).unwrap_or_default()
    }

    /// Changes a value atomically, and returns the result of `change`.
    fn update<T, R>(&self, node: &mut Node, key: &str, change: impl Fn(&mut T) -> R) -> R
    where
        T: Serialize + DeserializeOwned + Default + Clone + PartialEq,
    {
        loop {
            let from: T = self.read(node, key);
            let mut to = from.clone();
            let result = change(&mut to);
            let request = if node.has(Bug::BlindWrite) {
                json!({"type": "write", "key": key, "value": to})
            } else {
                json!({
                    "type": "cas", "key": key, "from": from, "to": to, "create_if_not_exists": true,
                })
            };
            if from == to || self.call(node, request)["type"] != "error" {
                return result;
            }
        }
    }
}

#[derive(Default)]
pub struct Counter {
    reads: u64,
}

impl Server for Counter {
    fn handle(&mut self, node: &mut Node, message: &Message) -> Option<Value> {
        if message.kind() == "add" {
            SEQUENTIAL.update(node, "sum", |sum: &mut i64| *sum += message.get::<i64>("delta"));
            return Some(json!({}));
        }
        if !node.has(Bug::StaleRead) {
            // After a write of a new value, `seq-kv` shows this node its newest state.
            self.reads += 1;
            SEQUENTIAL.call(node, json!({"type": "write", "key": node.id, "value": self.reads}));
        }
        Some(json!({"value": SEQUENTIAL.read::<i64>(node, "sum")}))
    }
}

pub struct Registers;

impl Server for Registers {
    fn handle(&mut self, node: &mut Node, message: &Message) -> Option<Value> {
        Some(LINEARIZABLE.call(node, message.body.clone()))
    }
}

pub struct Logs;

impl Server for Logs {
    fn handle(&mut self, node: &mut Node, message: &Message) -> Option<Value> {
        let offsets = || message.get::<BTreeMap<String, usize>>("offsets").into_iter();
        let committed = |key: &str| format!("committed-{key}");
        Some(match message.kind() {
            "send" => {
                let append = |log: &mut Vec<i64>| {
                    log.push(message.get("msg"));
                    log.len() - 1
                };
                json!({"offset": LINEARIZABLE.update(node, &message.get::<String>("key"), append)})
            }
            "poll" => {
                let logs = offsets().map(|(key, offset)| {
                    let log = LINEARIZABLE.read::<Vec<i64>>(node, &key).into_iter().enumerate();
                    (key, Vec::from_iter(log.skip(offset + usize::from(node.has(Bug::OffByOne)))))
                });
                json!({"msgs": BTreeMap::from_iter(logs)})
            }
            "commit_offsets" => {
                for (key, offset) in offsets() {
                    LINEARIZABLE.update(node, &committed(&key), |old| *old = offset.max(*old));
                }
                json!({})
            }
            _ => {
                let offsets = message.get::<Vec<String>>("keys").into_iter().map(|key| {
                    let offset: usize = LINEARIZABLE.read(node, &committed(&key));
                    (key, offset)
                });
                json!({"offsets": BTreeMap::from_iter(offsets)})
            }
        })
    }
}

/// Strict serializable transactions on lists, all of which are stored under one key.
pub struct Lists;

impl Server for Lists {
    fn handle(&mut self, node: &mut Node, message: &Message) -> Option<Value> {
        let execute = |lists: &mut BTreeMap<i64, Vec<Value>>| {
            let mut steps: Vec<(String, i64, Value)> = message.get("txn");
            for (function, key, value) in &mut steps {
                if function == "append" {
                    lists.entry(*key).or_default().push(value.clone());
                } else {
                    *value = json!(lists.get(key));
                }
            }
            steps
        };
        Some(json!({"txn": LINEARIZABLE.update(node, "lists", execute)}))
    }
}
