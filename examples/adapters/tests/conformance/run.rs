//! Runs three servers that exchange the crate's own messages under seeded random faults.

use raft::eraftpb::Message;
use rand::rngs::Xoshiro256PlusPlus;
use rand::{RngExt, SeedableRng};
use serde_json::json;
use splitbrain::conformance::{Response, Stimulus};
use splitbrain::{ClientId, NodeId};
use splitbrain_models::parts::machine::{Add, Request, Serial};
use splitbrain_models::raft::Input;

use crate::SERVERS;
use crate::bridged::Bridged;
use crate::bridges::Setup;
use crate::convert::{node_of, to_model};
use crate::server::{Output, leads, response, timer};

/// The number of random choices of an action in one run.
const ACTIONS: usize = 1_000;

/// A server's input and output in one step, in the model's format.
pub type Step = (NodeId, Stimulus, Response);

/// Returns the steps of the run with this seed.
pub fn run(setup: Setup, seed: u64) -> Vec<Step> {
    let mut run = Run {
        servers: Bridged::cluster(setup),
        down: [false; SERVERS],
        cut_off: None,
        in_flight: Vec::new(),
        serial: 0,
        random: Xoshiro256PlusPlus::seed_from_u64(seed),
        steps: Vec::new(),
    };
    (0..SERVERS).for_each(|index| run.step(index, Stimulus::Start, Bridged::start));
    (0..ACTIONS).for_each(|_| run.random_action());
    run.steps
}

struct Run {
    servers: Vec<Bridged>,
    down: [bool; SERVERS],
    /// Messages to and from this server are lost.
    cut_off: Option<u64>,
    in_flight: Vec<Message>,
    /// The serial number of the client's latest request.
    serial: u32,
    random: Xoshiro256PlusPlus,
    steps: Vec<Step>,
}

impl Run {
    fn random_action(&mut self) {
        let index = self.random.random_range(0..SERVERS);
        let server = &self.servers[index].server;
        match (self.random.random_range(0..100), self.down[index], leads(server)) {
            (0..20, true, _) => {
                self.down[index] = false;
                self.step(index, Stimulus::Restart, Bridged::start);
            }
            (0, false, _) => {
                self.down[index] = true;
                self.steps.push((NodeId(index as u8), Stimulus::Crash, Response::default()));
            }
            (1..4, false, _) | (4..18, false, true) => {
                self.step(index, Stimulus::Timeout(json!(timer(server))), Bridged::time_out);
            }
            (18..32, false, true) => self.ask(index),
            (32..35, ..) => self.cut_off = self.random.random_bool(0.5).then_some(server.raft.id),
            _ => self.deliver(),
        }
    }

    /// Sends a leader a new command, or retries the last one.
    fn ask(&mut self, index: usize) {
        self.serial += u32::from(self.random.random_bool(0.8));
        let serial = Serial(self.serial);
        let command = Add { add: 1 };
        let request = Request { client: ClientId(0), serial, command };
        let input = Stimulus::Input(json!(Input::Command(request.clone())));
        self.step(index, input, |server| server.propose(&request));
    }

    /// Delivers or drops a random message. Some stay in flight and are delivered again.
    fn deliver(&mut self) {
        if self.in_flight.is_empty() {
            return;
        }
        let picked = self.random.random_range(0..self.in_flight.len());
        let message = if self.random.random_bool(0.2) {
            self.in_flight[picked].clone()
        } else {
            self.in_flight.remove(picked)
        };
        let index = node_of(message.to).index();
        let is_cut = self.cut_off.is_some_and(|id| [message.from, message.to].contains(&id));
        if !is_cut && !self.down[index] && self.random.random_bool(0.9) {
            let from = node_of(message.from);
            let arrival = Stimulus::Receive { from, message: to_model(&message) };
            self.step(index, arrival, |server| server.receive(message));
        }
    }

    fn step(&mut self, index: usize, cause: Stimulus, act: impl FnOnce(&mut Bridged) -> Output) {
        let output = act(&mut self.servers[index]);
        self.steps.push((
            NodeId(index as u8),
            cause,
            response(&self.servers[index].server, &output),
        ));
        self.in_flight.extend(output.sent);
    }
}
