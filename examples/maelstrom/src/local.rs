//! Servers that need no other node.

use std::fs::File;
use std::io::{Seek, Write};
use std::time::UNIX_EPOCH;

use serde_json::{Value, json};

use crate::Bug;
use crate::node::{Message, Node, Server};

#[derive(Default)]
pub struct Echo {
    first: Option<String>,
}

impl Server for Echo {
    fn handle(&mut self, node: &mut Node, message: &Message) -> Option<Value> {
        let mut payload: String = message.get("echo");
        if node.has(Bug::Lowercase) {
            payload = payload.to_lowercase();
        } else if node.has(Bug::Cached) {
            payload = self.first.get_or_insert(payload).clone();
        }
        Some(json!({"echo": payload}))
    }
}

/// An id consists of the node, an epoch that differs for each of its processes, and a counter.
pub struct Ids {
    epoch: u64,
    count: u64,
}

impl Ids {
    pub fn new(bug: Option<Bug>) -> Ids {
        let epoch = if bug == Some(Bug::InMemory) { Ok(0) } else { count_start() };
        Ids { epoch: epoch.expect("a writable folder"), count: 0 }
    }
}

/// Appends a byte to a file, and returns its new length.
fn count_start() -> std::io::Result<u64> {
    let mut file = File::options().create(true).append(true).open("starts")?;
    file.write_all(b".")?;
    file.stream_position()
}

impl Server for Ids {
    fn handle(&mut self, node: &mut Node, _: &Message) -> Option<Value> {
        if node.has(Bug::WallClock) {
            let second = UNIX_EPOCH.elapsed().expect("a time after 1970").as_secs();
            if second != self.epoch {
                *self = Ids { epoch: second, count: 0 };
            }
        }
        self.count += 1;
        let name = if node.has(Bug::Anonymous) { "id" } else { &node.id };
        Some(json!({"id": format!("{name}-{}-{}", self.epoch, self.count)}))
    }
}
