//! CASPaxos, after Rystsov (2018): a replicated register without a log or a leader. The node that
//! receives a request reads the value from a majority, applies the operation, and writes the result
//! to a majority. The example checks that it is linearizable, with clients that retry at any node.
//!
//! Not modelled: membership changes, and rejections. A proposer whose ballot is too low gets no
//! answer, and its client retries.

use std::collections::{BTreeMap, BTreeSet};

use splitbrain::invariants::CasRegisterOperation::{CompareAndSet, Read, Write};
use splitbrain::invariants::{CasRegister, CasRegisterOperation, CasRegisterOutput};
use splitbrain::invariants::{LinearizableRequests, Specification};
use splitbrain::simulate::SimulationConfig;
use splitbrain::{ClientId, Faults, Goal, Invariant, InvariantResult, NodeId, Observed};
use splitbrain::{Outbox, Protocol, Scenario, To, Units, data};

#[data(Saved)]
pub struct CasPaxos {
    bug: Option<Bug>,
}

#[data(Copy, Saved)]
pub enum Bug {
    /// A retried request is applied again.
    AppliesRetryTwice,
    /// A read is answered after the first phase, though only a minority may have the value.
    ReadSkipsAccept,
    /// An acceptor keeps its accepted value only in memory.
    ForgetsAccepted,
}

/// A retry repeats the client and the number of the first attempt.
#[data(Copy, Saved)]
pub struct Request {
    pub client: ClientId,
    pub number: u32,
    pub operation: CasRegisterOperation<u8>,
}

#[data(Copy)]
pub struct Response {
    pub request: Request,
    pub output: CasRegisterOutput<u8>,
}

/// A round, and the proposer as a tie-breaker.
#[data(Copy, Default, Saved)]
pub struct Ballot(u32, NodeId);

/// The replicated value: the register, and the number and output of each client's last request.
#[data(Default, Saved)]
pub struct Value {
    register: CasRegister<u8>,
    sessions: BTreeMap<ClientId, (u32, CasRegisterOutput<u8>)>,
}

#[data(Saved)]
pub enum Message {
    Prepare(Ballot),
    /// The promised ballot, and what the acceptor has accepted so far.
    Promise(Ballot, (Ballot, Value)),
    Accept(Ballot, Value),
    Accepted(Ballot),
}

/// Every node is an acceptor and a proposer.
#[data]
pub struct Replica {
    promised: Ballot,
    accepted: (Ballot, Value),
    phase: Phase,
}

/// The proposer's progress with the ballot `promised`. A higher promise ends the attempt.
#[data]
enum Phase {
    Idle,
    Preparing { request: Request, votes: BTreeSet<NodeId>, highest: (Ballot, Value) },
    Accepting { response: Response, votes: BTreeSet<NodeId> },
}

impl CasPaxos {
    /// Applies a request, unless it is a retry. Returns `None` if its client has sent a newer one.
    fn apply(&self, value: &mut Value, request: Request) -> Option<Response> {
        let session = value.sessions.get(&request.client);
        let output = match session.filter(|_| self.bug != Some(Bug::AppliesRetryTwice)) {
            Some(&(number, _)) if number > request.number => return None,
            Some(&(number, output)) if number == request.number => output,
            _ => value.register.apply(&request.operation),
        };
        value.sessions.insert(request.client, (request.number, output));
        Some(Response { request, output })
    }
}

impl Protocol for CasPaxos {
    type State = Replica;
    type Message = Message;
    type Timer = ();
    type Input = Request;
    type Event = Response;

    fn start(&self, _: &mut Outbox<Self>) -> Replica {
        Replica { promised: Ballot::default(), accepted: Default::default(), phase: Phase::Idle }
    }

    /// Starts the first phase. The proposer's own acceptor votes at once, without a message.
    fn on_input(&self, node: &mut Replica, request: Request, out: &mut Outbox<Self>) {
        node.promised = Ballot(node.promised.0 + 1, out.me());
        let votes = BTreeSet::from([out.me()]);
        node.phase = Phase::Preparing { request, votes, highest: node.accepted.clone() };
        out.broadcast(Message::Prepare(node.promised));
    }

    fn on_message(&self, node: &mut Replica, from: NodeId, m: Message, out: &mut Outbox<Self>) {
        if self.ignores(out.me(), node, from, &m) {
            return;
        }
        let majority = out.cluster() / 2 + 1;
        match (m, &mut node.phase) {
            (Message::Prepare(ballot), _) => {
                (node.promised, node.phase) = (ballot, Phase::Idle);
                out.send(from, Message::Promise(ballot, node.accepted.clone()));
            }
            (Message::Accept(ballot, value), _) => {
                *node = Replica { promised: ballot, accepted: (ballot, value), phase: Phase::Idle };
                out.send(from, Message::Accepted(ballot));
            }
            (Message::Promise(ballot, accepted), Phase::Preparing { request, votes, highest }) => {
                *highest = accepted.max(highest.clone());
                votes.insert(from);
                if votes.len() < majority {
                    return;
                }
                let (request, mut value) = (*request, highest.1.clone());
                node.phase = Phase::Idle;
                let Some(response) = self.apply(&mut value, request) else { return };
                if self.bug == Some(Bug::ReadSkipsAccept) && request.operation == Read {
                    return out.emit(response);
                }
                node.accepted = (ballot, value.clone());
                node.phase = Phase::Accepting { response, votes: BTreeSet::from([out.me()]) };
                out.broadcast(Message::Accept(ballot, value));
            }
            (Message::Accepted(_), Phase::Accepting { response, votes }) => {
                votes.insert(from);
                if votes.len() >= majority {
                    out.emit(*response);
                    node.phase = Phase::Idle;
                }
            }
            // A vote for a phase that has ended.
            (Message::Promise(..) | Message::Accepted(_), _) => {}
        }
    }

    /// Promises only grow, so a message with a lower ballot is obsolete. Exploration discards it.
    fn ignores(&self, _: NodeId, node: &Replica, _: NodeId, message: &Message) -> bool {
        let (Message::Prepare(ballot)
        | Message::Promise(ballot, _)
        | Message::Accept(ballot, _)
        | Message::Accepted(ballot)) = message;
        *ballot < node.promised
    }

    /// The acceptor's state is on disk, and the proposer's is not.
    fn restart(&self, crashed: &Replica, _: &mut Outbox<Self>) -> Replica {
        let mut node = Replica { phase: Phase::Idle, ..crashed.clone() };
        if self.bug == Some(Bug::ForgetsAccepted) {
            node.accepted = Default::default();
        }
        node
    }
}

type Monitor = LinearizableRequests<CasRegister<u8>, ClientId>;

/// Shows the monitor what the clients send and receive.
fn observe(monitor: &mut Monitor, observed: &Observed<'_, CasPaxos>) -> InvariantResult {
    match observed {
        Observed::Input { input: it, .. } => monitor.invoke(it.client, it.number, it.operation),
        Observed::Event { event: Response { request, output }, .. } => {
            monitor.respond(request.client, request.number, *output)
        }
        // Clients outlive a crash, and retry.
        Observed::Crash { .. } | Observed::Restart { .. } => Ok(()),
    }
}

fn cluster(name: &str, bug: Option<Bug>) -> Scenario<CasPaxos> {
    let description = "A request takes effect once, between its first attempt and its response.";
    Scenario::new(name, CasPaxos { bug }, 3)
        .invariant(Invariant::history("linearizable", description, Monitor::default(), observe))
        .goal(Goal::event("sees-a-write", "A client sees a written value.", |it: &Response| {
            matches!(it.output, CasRegisterOutput::Holds(1..) | CasRegisterOutput::Differs(1..))
        }))
}

/// An attempt at a client's first request, sent to one node.
fn attempt(client: u8, operation: CasRegisterOperation<u8>, node: u8) -> (To, Request) {
    (To::Node(NodeId(node)), Request { client: ClientId(client), number: 0, operation })
}

const SET: CasRegisterOperation<u8> = CompareAndSet { expected: 0, new: 1 };

/// One client sends a compare-and-set and retries it at another node, while a second client reads.
pub fn retry(bug: Option<Bug>) -> Scenario<CasPaxos> {
    cluster("retry", bug)
        .client([attempt(0, SET, 0), attempt(0, SET, 1)])
        .client([attempt(1, Read, 2)])
}

/// Two clients read while a third one writes.
pub fn reads(bug: Option<Bug>) -> Scenario<CasPaxos> {
    cluster("reads", bug)
        .client([attempt(0, SET, 0)])
        .client([attempt(1, Read, 1)])
        .client([attempt(2, Read, 2)])
}

/// Two clients compete for the register, and a node crashes.
pub fn crash(bug: Option<Bug>) -> Scenario<CasPaxos> {
    cluster("crash", bug)
        .client([attempt(0, SET, 0)])
        .client([attempt(1, CompareAndSet { expected: 0, new: 2 }, 1)])
        .faults(Faults { crashes: 1, restarts: 1, ..Faults::NONE })
}

/// For simulation: up to four clients, which retry until they get a response, under random faults.
pub fn random(bug: Option<Bug>) -> Scenario<CasPaxos> {
    let request = |_: &CasPaxos, client: ClientId, number: u32| {
        let value = (number % 4) as u8;
        let set = CompareAndSet { expected: value, new: client.0 };
        let operation = [Read, Write(value), set][(number as usize + client.0 as usize) % 3];
        Some((To::Any, Request { client, number, operation }))
    };
    let config = SimulationConfig::default().lasts(5.s(), 5.s()).clients(4, request);
    cluster("random", bug)
        .faults(Faults { crashes: 1, restarts: 1, drops: 1, duplicates: 1, ..Faults::NONE })
        .simulation(config.answered(|it: &Response| Some((it.request.client, it.request.number))))
}

pub fn main() {
    for scenario in [retry, reads, crash] {
        scenario(None).explore().assert_holds();
    }
    random(None).simulate(1_000, 1).assert_holds();
    retry(Some(Bug::AppliesRetryTwice)).explore().assert_violates("linearizable");
}
