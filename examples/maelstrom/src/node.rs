//! Reads and writes messages, and calls a server for each.

use std::collections::VecDeque;
use std::io::Write;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use serde::Deserialize;
use serde::de::DeserializeOwned;
use serde_json::{Value, json};

use crate::Bug;

const TICK: Duration = Duration::from_millis(100);

#[derive(Clone, Deserialize)]
pub struct Message {
    pub src: String,
    pub body: Value,
}

impl Message {
    pub fn kind(&self) -> &str {
        self.body["type"].as_str().expect("a type")
    }

    pub fn get<T: DeserializeOwned>(&self, field: &str) -> T {
        T::deserialize(&self.body[field]).expect("a well-formed message")
    }
}

pub trait Server: Send + 'static {
    /// Whether the server needs [`tick`](Server::tick).
    const TICKS: bool = false;

    /// Handles a message, and returns the fields of the reply if there is one.
    fn handle(&mut self, node: &mut Node, message: &Message) -> Option<Value>;

    fn tick(&mut self, _: &mut Node) {}
}

pub struct Node {
    pub id: String,
    pub all: Vec<String>,
    bug: Option<Bug>,
    last_msg_id: u64,
    /// The messages that arrived during a call.
    backlog: VecDeque<Message>,
}

impl Node {
    pub fn has(&self, bug: Bug) -> bool {
        self.bug == Some(bug)
    }

    pub fn send(&self, dest: &str, body: &Value) {
        let line = format!("{{\"src\":{:?},\"dest\":{dest:?},\"body\":{body}}}\n", self.id);
        std::io::stdout().write_all(line.as_bytes()).expect("stdout is open");
    }

    pub fn reply(&self, request: &Message, mut body: Value) {
        if body["type"].is_null() {
            body["type"] = format!("{}_ok", request.kind()).into();
        }
        body["in_reply_to"] = request.body["msg_id"].clone();
        self.send(&request.src, &body);
    }

    /// Calls a service, and waits for its reply.
    pub fn call(&mut self, service: &str, mut body: Value) -> Value {
        self.last_msg_id += 1;
        body["msg_id"] = self.last_msg_id.into();
        self.send(service, &body);
        loop {
            let message = receive().expect("the service replies");
            if message.body["in_reply_to"] == self.last_msg_id {
                return message.body;
            }
            self.backlog.push_back(message);
        }
    }
}

fn receive() -> Option<Message> {
    let line = std::io::stdin().lines().next()?.expect("stdin is open");
    Some(serde_json::from_str(&line).expect("a message"))
}

pub fn serve<S: Server>(server: S, bug: Option<Bug>) {
    let init = receive().expect("an init message");
    let node = Node {
        id: init.get("node_id"),
        all: init.get("node_ids"),
        bug,
        last_msg_id: 0,
        backlog: VecDeque::new(),
    };
    node.reply(&init, json!({}));
    let shared = Arc::new(Mutex::new((node, server)));
    if S::TICKS {
        let shared = Arc::clone(&shared);
        std::thread::spawn(move || {
            loop {
                std::thread::sleep(TICK);
                let (node, server) = &mut *shared.lock().expect("no thread panics");
                server.tick(node);
            }
        });
    }
    while let Some(message) = receive() {
        let (node, server) = &mut *shared.lock().expect("no thread panics");
        node.backlog.push_back(message);
        while let Some(message) = node.backlog.pop_front() {
            if let Some(reply) = server.handle(node, &message) {
                node.reply(&message, reply);
            }
        }
    }
}
