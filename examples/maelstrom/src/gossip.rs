//! Servers that answer at once, and replicate in the background. They keep no files, so they do
//! not survive kills.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::{Value, json};

use crate::Bug;
use crate::node::{Message, Node, Server};

/// Items that are not acknowledged are sent again after this many ticks.
const RETRY_TICKS: u64 = 10;

/// Spreads items in batches through the first node, so that each takes at most two hops.
#[derive(Default)]
struct Gossip<T> {
    items: BTreeSet<T>,
    /// The items that each peer has yet to acknowledge, with the tick at which to send them.
    pending: BTreeMap<String, BTreeMap<T, u64>>,
    ticks: u64,
    suggested_neighbours: Vec<String>,
}

impl<T: Clone + Ord + Serialize + DeserializeOwned> Gossip<T> {
    fn insert(&mut self, node: &Node, item: &T, source: &str) {
        if !self.items.insert(item.clone()) {
            return;
        }
        let peers = match node.all.split_at(1) {
            _ if node.has(Bug::Flood) => &self.suggested_neighbours,
            ([hub], others) if *hub == node.id => others,
            (hub, _) => hub,
        };
        for peer in peers.iter().filter(|peer| *peer != source) {
            self.pending.entry(peer.clone()).or_default().insert(item.clone(), self.ticks);
        }
        if node.has(Bug::Flood) {
            self.flush(node);
        }
    }

    /// Handles a message from a peer, and returns the items that it brings.
    fn receive(&mut self, node: &Node, message: &Message) -> Vec<T> {
        let items: Vec<T> = message.get("items");
        if message.kind() == "ack" {
            let pending = self.pending.entry(message.src.clone()).or_default();
            for item in &items {
                pending.remove(item);
            }
            return Vec::new();
        }
        node.send(&message.src, &json!({"type": "ack", "items": items}));
        items.iter().for_each(|item| self.insert(node, item, &message.src));
        items
    }

    fn flush(&mut self, node: &Node) {
        let retry = if node.has(Bug::NoRetry) { u64::MAX } else { self.ticks + RETRY_TICKS };
        for (peer, pending) in &mut self.pending {
            let mut items = Vec::new();
            for (item, due) in pending.iter_mut().filter(|(_, due)| **due <= self.ticks) {
                items.push(item);
                *due = retry;
            }
            if !items.is_empty() {
                node.send(peer, &json!({"type": "gossip", "items": items}));
            }
        }
    }

    fn tick(&mut self, node: &Node) {
        self.ticks += 1;
        self.flush(node);
    }
}

pub struct Set {
    /// The field in which a read returns the elements.
    field: &'static str,
    gossip: Gossip<i64>,
}

impl Set {
    pub fn new(field: &'static str) -> Set {
        Set { field, gossip: Gossip::default() }
    }
}

impl Server for Set {
    const TICKS: bool = true;

    fn handle(&mut self, node: &mut Node, message: &Message) -> Option<Value> {
        match message.kind() {
            "topology" => {
                let mut topology: BTreeMap<String, _> = message.get("topology");
                self.gossip.suggested_neighbours = topology.remove(&node.id).unwrap_or_default();
            }
            "broadcast" => self.gossip.insert(node, &message.get("message"), &message.src),
            "add" => self.gossip.insert(node, &message.get("element"), &message.src),
            "read" => return Some(json!({self.field: self.gossip.items})),
            _ => {
                self.gossip.receive(node, message);
                return None;
            }
        }
        if node.has(Bug::Invents) {
            self.gossip.items.insert(message.get("msg_id"));
        }
        Some(json!({}))
    }

    fn tick(&mut self, node: &mut Node) {
        self.gossip.tick(node);
    }
}

/// A Lamport timestamp, and the node that breaks ties.
type Version = (u64, String);
type Step = (String, i64, Option<i64>);

/// Read-committed transactions on registers in which the last writer wins.
#[derive(Default)]
pub struct Registers {
    clock: u64,
    values: BTreeMap<i64, (Version, i64)>,
    gossip: Gossip<(Version, i64, i64)>,
    /// With [`Bug::Interleaved`], each unfinished transaction and its number of executed steps.
    running: VecDeque<(Message, Vec<Step>, usize)>,
}

impl Registers {
    fn execute(&mut self, node: &Node, steps: &mut [Step]) {
        self.clock += 1;
        let version = (self.clock, node.id.clone());
        let mut writes = BTreeMap::new();
        for (_, key, value) in steps {
            let Some(written) = *value else {
                *value = self.values.get(key).map(|(_, value)| *value);
                continue;
            };
            self.values.insert(*key, (version.clone(), written));
            if !(writes.contains_key(key) && node.has(Bug::FirstWrite)) {
                writes.insert(*key, written);
            }
        }
        for (key, value) in writes {
            self.gossip.insert(node, &(version.clone(), key, value), &node.id);
        }
    }
}

impl Server for Registers {
    const TICKS: bool = true;

    fn handle(&mut self, node: &mut Node, message: &Message) -> Option<Value> {
        if message.kind() != "txn" {
            for (version, key, value) in self.gossip.receive(node, message) {
                self.clock = self.clock.max(version.0);
                if self.values.get(&key).is_none_or(|(current, _)| *current < version) {
                    self.values.insert(key, (version, value));
                }
            }
            return None;
        }
        let mut steps: Vec<Step> = message.get("txn");
        if node.has(Bug::Interleaved) {
            self.running.push_back((message.clone(), steps, 0));
            return None;
        }
        self.execute(node, &mut steps);
        Some(json!({"txn": steps}))
    }

    fn tick(&mut self, node: &mut Node) {
        while let Some((request, mut steps, done)) = self.running.pop_front() {
            if done == steps.len() {
                node.reply(&request, json!({"txn": steps}));
            } else {
                self.execute(node, &mut steps[done..=done]);
                self.running.push_back((request, steps, done + 1));
            }
        }
        self.gossip.tick(node);
    }
}
