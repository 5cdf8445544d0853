//! Three servers exchange the crate's own messages under faults that are drawn from a seed.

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
use crate::server::{Did, leads, response, timer};
use crate::words::{in_words, node_of};

/// How often a run draws what happens next.
const DRAWS: usize = 1_000;

/// What reached a server, and what it did, in the model's words.
pub type Step = (NodeId, Stimulus, Response);

/// The steps of the run with that seed.
pub fn run(setup: Setup, seed: u64) -> Vec<Step> {
    let mut run = Run {
        servers: Bridged::cluster(setup),
        down: [false; SERVERS],
        cut_off: None,
        mail: Vec::new(),
        serial: 0,
        random: Xoshiro256PlusPlus::seed_from_u64(seed),
        steps: Vec::new(),
    };
    (0..SERVERS).for_each(|at| run.step(at, Stimulus::Start, Bridged::start));
    (0..DRAWS).for_each(|_| run.draw());
    run.steps
}

struct Run {
    servers: Vec<Bridged>,
    down: [bool; SERVERS],
    /// Messages to and from this server are lost.
    cut_off: Option<u64>,
    mail: Vec<Message>,
    /// The serial number of the client's latest request.
    serial: u32,
    random: Xoshiro256PlusPlus,
    steps: Vec<Step>,
}

impl Run {
    fn draw(&mut self) {
        let at = self.random.random_range(0..SERVERS);
        let server = &self.servers[at].server;
        match (self.random.random_range(0..100), self.down[at], leads(server)) {
            (0..20, true, _) => {
                self.down[at] = false;
                self.step(at, Stimulus::Restart, Bridged::start);
            }
            (0, false, _) => {
                self.down[at] = true;
                self.steps.push((NodeId(at as u8), Stimulus::Crash, Response::default()));
            }
            (1..4, false, _) | (4..18, false, true) => {
                self.step(at, Stimulus::Timeout(json!(timer(server))), Bridged::time_out);
            }
            (18..32, false, true) => self.ask(at),
            (32..35, ..) => self.cut_off = self.random.random_bool(0.5).then_some(server.raft.id),
            _ => self.deliver(),
        }
    }

    /// A client asks a leader for a new command, or for the last one again.
    fn ask(&mut self, at: usize) {
        self.serial += u32::from(self.random.random_bool(0.8));
        let (serial, command) = (Serial(self.serial), Add { add: 1 });
        let request = Request { client: ClientId(0), serial, command };
        let input = Stimulus::Input(json!(Input::Command(request.clone())));
        self.step(at, input, |server| server.propose(&request));
    }

    /// Any message arrives, or is lost. Some stay on their way, and come again.
    fn deliver(&mut self) {
        if self.mail.is_empty() {
            return;
        }
        let which = self.random.random_range(0..self.mail.len());
        let message = match self.random.random_bool(0.2) {
            true => self.mail[which].clone(),
            false => self.mail.remove(which),
        };
        let at = node_of(message.to).index();
        let is_cut = self.cut_off.is_some_and(|id| [message.from, message.to].contains(&id));
        if !is_cut && !self.down[at] && self.random.random_bool(0.9) {
            let from = node_of(message.from);
            let arrival = Stimulus::Receive { from, message: in_words(&message) };
            self.step(at, arrival, |server| server.receive(message));
        }
    }

    fn step(&mut self, at: usize, cause: Stimulus, act: impl FnOnce(&mut Bridged) -> Did) {
        let did = act(&mut self.servers[at]);
        self.steps.push((NodeId(at as u8), cause, response(&self.servers[at].server, &did)));
        self.mail.extend(did.sent);
    }
}
