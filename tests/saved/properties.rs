//! The models of the files in `store/` and `dial/`. 52fe7909 wrote one for each kind of property.
//! Never regenerate them.
//!
//! A file has the name of its scenario. Those whose names start with `simulated` or `stall` come
//! from `simulate_using`, those with `check` from `check`, those with `warning` from
//! `Warning::save`, those with `undecided` from `UndecidedRun::file`, and the others from `explore`.

use splitbrain::invariants::{LinearizableRequests, Register, RegisterOperation, RegisterOutput};
use splitbrain::settings::TimerBound;
use splitbrain::simulate::{Answered, SimulationConfig};
use splitbrain::{
    ClientId, Enabled, Fairness, Faults, Goal, Invariant, InvariantResult, Mapping, NodeId, Nodes,
    Obligations, Observed, Outbox, Protocol, RecoveryConfig, Scenario, To, Transitions, Units,
    data, violated,
};

use super::answers::assert_answers;

const N0: NodeId = NodeId(0);
const N1: NodeId = NodeId(1);

fn require(holds: bool, reason: &str) -> InvariantResult {
    if holds { Ok(()) } else { violated(reason) }
}

/// A register at n0. Each node repeats its request until n0 answers it.
#[data(Saved)]
struct Store {
    bug: Option<Bug>,
    has_waiting_clients: bool,
}

#[data(Copy, Saved)]
enum Bug {
    /// A node answers a read with the last value that it has seen.
    ReadsCache,
    /// n0 never answers a read, so its sender repeats it forever.
    IgnoresReads,
    /// The same, and the sender counts its attempts.
    CountsAttempts,
    /// A node gives up after its first attempt.
    AsksOnce,
    /// A node starts to wait again after each answer.
    KeepsAsking,
}

#[data(Copy, Saved)]
struct Request {
    number: u32,
    write: Option<u8>,
}

#[data(Saved)]
enum Message {
    Ask(Request),
    Answer(Request, u8),
}

#[data(Default)]
struct Replica {
    value: u8,
    pending: Option<Request>,
    attempts: u32,
}

impl Store {
    fn has(&self, bug: Bug) -> bool {
        self.bug == Some(bug)
    }

    fn ask(&self, replica: &mut Replica, request: Request, out: &mut Outbox<Self>) {
        replica.pending = Some(request);
        replica.attempts += u32::from(self.has(Bug::CountsAttempts));
        out.send(N0, Message::Ask(request));
        if !self.has(Bug::AsksOnce) {
            out.set_timer(request, 100.ms());
        }
    }
}

impl Protocol for Store {
    type State = Replica;
    type Message = Message;
    type Timer = Request;
    type Input = Request;
    type Event = (Request, u8);

    fn start(&self, _: &mut Outbox<Self>) -> Replica {
        Replica::default()
    }

    fn accepts(&self, _: NodeId, replica: &Replica, _: &Request) -> bool {
        replica.pending.is_none()
    }

    fn on_input(&self, replica: &mut Replica, request: Request, out: &mut Outbox<Self>) {
        if self.has(Bug::ReadsCache) && request.write.is_none() {
            out.emit((request, replica.value));
        } else {
            self.ask(replica, request, out);
        }
    }

    fn on_timeout(&self, replica: &mut Replica, request: Request, out: &mut Outbox<Self>) {
        self.ask(replica, request, out);
    }

    fn on_message(&self, replica: &mut Replica, from: NodeId, it: Message, out: &mut Outbox<Self>) {
        let ignores_reads = self.has(Bug::IgnoresReads) || self.has(Bug::CountsAttempts);
        match it {
            Message::Ask(Request { write: None, .. }) if ignores_reads => {}
            Message::Ask(request) => {
                replica.value = request.write.unwrap_or(replica.value);
                out.send(from, Message::Answer(request, replica.value));
            }
            Message::Answer(request, value) if replica.pending == Some(request) => {
                (replica.pending, replica.value) = (None, value.max(replica.value));
                out.emit((request, value));
                if !self.has(Bug::KeepsAsking) {
                    out.cancel_timer(request);
                }
            }
            Message::Answer(..) => {}
        }
    }

    fn restart(&self, replica: &Replica, out: &mut Outbox<Self>) -> Replica {
        let mut replica = replica.clone();
        if let Some(request) = replica.pending {
            self.ask(&mut replica, request, out);
        }
        replica
    }

    fn awaited_answers(&self) -> Option<Answered<Self>> {
        let answered: Answered<Self> = |(request, _)| Some((ClientId(0), request.number));
        self.has_waiting_clients.then_some(answered)
    }
}

type History = LinearizableRequests<Register<u8>, ClientId>;

fn observe(history: &mut History, observed: &Observed<'_, Store>) -> InvariantResult {
    match observed {
        Observed::Input { input, .. } => {
            let operation = input.write.map_or(RegisterOperation::Read, RegisterOperation::Write);
            history.invoke(ClientId(0), input.number, operation)
        }
        Observed::Event { event: (request, value), .. } => {
            let read = RegisterOutput::Holds(*value);
            let output = request.write.map_or(read, |_| RegisterOutput::Written);
            history.respond(ClientId(0), request.number, output)
        }
        _ => Ok(()),
    }
}

fn track(open: &mut Obligations<u32>, observed: &Observed<'_, Store>) {
    match observed {
        Observed::Input { input, .. } => open.open(input.number),
        Observed::Event { event: (request, _), .. } => open.close(&request.number),
        _ => {}
    }
}

fn is_idle(_: &Store, nodes: &Nodes<Store>) -> InvariantResult {
    require(nodes.iter().all(|node| !node.up || node.state.pending.is_none()), "a node waits")
}

/// One client writes at n0, and then reads at n1.
fn stores(bug: fn(Bug) -> Option<Bug>) -> Vec<Scenario<Store>> {
    let store = |name, planted, has_waiting_clients| {
        let request = |node, number, write| (To::Node(node), Request { number, write });
        Scenario::new(name, Store { bug: bug(planted), has_waiting_clients }, 2)
            .client([request(N0, 0, Some(1)), request(N1, 1, None)])
            .timer("retries", |_| true, TimerBound::Times(1))
            .simulation(SimulationConfig::default().repeats(false))
    };
    let new = |name, planted, property| store(name, planted, true).invariant(property);
    let stall = |name, has_waiting_clients, goal: Goal<Store>| {
        let config = SimulationConfig::default().lasts(1.s(), 2.s()).repeats(true).progress(goal);
        store(name, Bug::IgnoresReads, has_waiting_clients).simulation(config)
    };

    let config = RecoveryConfig::default;
    let asks = Invariant::<Store>::node("asks", "No node counts.", |_, _, node| {
        require(node.state.attempts == 0, "it counts")
    });
    let knows = Invariant::<Store>::nodes("knows", "Only n0 counts.", |_, nodes| {
        require(nodes[1].state.attempts == 0, "n1 counts")
    });
    let sees = Invariant::<Store>::world("sees", "Only n0 counts.", |_, world| {
        require(world.nodes[1].state.attempts == 0, "n1 counts")
    });
    let fresh = Invariant::<Store>::history("fresh", "No answer is 0.", (), |(), observed| {
        require(!matches!(observed, Observed::Event { event: (_, 0), .. }), "it is 0")
    });
    let register = Invariant::history("register", "It is one.", History::default(), observe);
    let quiescent = Invariant::quiescent("idle", "No node waits.", is_idle);
    let converges = Invariant::converges("idle", "No node waits.", 5.s(), is_idle);
    let recovers = Invariant::recovers("idle", "No node waits.", config(), is_idle);
    let stabilizes = Invariant::stabilizes("idle", "No node waits.", config(), 1.s(), is_idle);
    let responds = Invariant::responds("answered", "Each request is.", config(), track);
    let reads = Goal::<Store>::event("reads", "A read is answered.", |it| it.0.write.is_none());
    let attempts = Mapping::<Store, Dial>::nodes(|_, nodes| {
        nodes[1].state.value + 2 * nodes[1].state.attempts as u8
    });
    let lossy = Faults { drops: 1, ..Faults::NONE };
    let reboot = Faults { crashes: 1, restarts: 1, ..Faults::NONE };
    vec![
        new("node", Bug::CountsAttempts, asks),
        new("nodes", Bug::CountsAttempts, knows),
        new("world", Bug::CountsAttempts, sees),
        new("history", Bug::ReadsCache, fresh),
        new("linearizable", Bug::ReadsCache, register.clone()),
        new("simulated-linearizable", Bug::ReadsCache, register),
        store("refines", Bug::CountsAttempts, true).refines(Dial::Stops, attempts),
        new("quiescent", Bug::IgnoresReads, quiescent),
        new("converges", Bug::IgnoresReads, converges.clone()),
        new("converges-despite-loss", Bug::AsksOnce, converges.clone().despite_loss()),
        new("simulated-converges", Bug::IgnoresReads, converges),
        new("recovers", Bug::IgnoresReads, recovers.clone()),
        new("recovers-despite-loss", Bug::AsksOnce, recovers.clone().despite_loss()),
        new("simulated-recovers", Bug::IgnoresReads, recovers.clone()),
        new("undecided-recovers", Bug::CountsAttempts, recovers),
        new("responds", Bug::IgnoresReads, responds.clone()),
        new("check-responds", Bug::AsksOnce, responds.clone()).faults(lossy),
        new("simulated-responds", Bug::IgnoresReads, responds.clone()),
        new("undecided-responds", Bug::CountsAttempts, responds.clone()),
        new("warning-stays-down", Bug::ReadsCache, responds).faults(reboot),
        new("stabilizes", Bug::KeepsAsking, stabilizes.clone()),
        new("simulated-stabilizes", Bug::KeepsAsking, stabilizes),
        stall("stall-waiting", true, reads.clone()),
        stall("stall-not-waiting", false, reads.clone()),
        stall("stall-deadline", true, reads.within(1.s())),
    ]
}

#[test]
fn files_of_each_property_of_a_protocol_keep_their_answers() {
    assert_answers("store", &stores(Some), &[("repaired", &stores(|_| None))]);
}

/// A dial that turns from 0 towards 2.
#[data(Copy, Saved)]
enum Dial {
    Stops,
    /// It may turn back from 1, which fairness does not prevent.
    Slips,
    /// It goes on to 3, and stays there.
    Overshoots,
}

impl Transitions for Dial {
    type State = u8;
    type Action = u8;

    fn first(&self) -> Vec<u8> {
        vec![0]
    }

    fn next(&self, position: &u8, enabled: &mut Enabled<'_, Self>) {
        let targets: &[u8] = match (self, position) {
            (Dial::Slips, 1) => &[0, 2],
            (Dial::Overshoots, 2) => &[3],
            (_, 0) => &[1],
            (_, 1 | 2) => &[2],
            _ => &[],
        };
        for target in targets {
            enabled.add(*target, |position| *position = *target);
        }
    }

    fn fairness(&self) -> Vec<Fairness<'_, Self>> {
        vec![Fairness::weak("Turn", |_, _| true)]
    }
}

fn dials([slips, overshoots]: [Dial; 2]) -> [Scenario<Dial>; 9] {
    let is_last = |_: &Dial, position: &u8| *position == 2;
    let identity = || Mapping::<Dial, Dial>::state(|_, position| *position);
    let (slips, overshoots) = (|name| Scenario::of(name, slips), |it| Scenario::of(it, overshoots));
    [
        overshoots("always").always("low", "It is below 3.", |_, position| *position < 3),
        slips("always-step").always_step("rises", "It never falls.", |_, from, to| from <= to),
        overshoots("deadlock").never_deadlocks(),
        slips("eventually").eventually("last", "It gets to 2.", is_last),
        slips("always-eventually").always_eventually("last", "It returns to 2.", is_last),
        overshoots("eventually-always").eventually_always("last", "It stays at 2.", is_last),
        slips("leads-to").leads_to("last", "1 leads to 2.", |_, position| *position == 1, is_last),
        slips("refines").refines(Dial::Stops, identity()),
        overshoots("simulated-refines").refines(Dial::Stops, identity()),
    ]
}

#[test]
fn files_of_each_property_of_a_transition_system_keep_their_answers() {
    let repaired = dials([Dial::Stops; 2]);
    assert_answers("dial", &dials([Dial::Slips, Dial::Overshoots]), &[("repaired", &repaired)]);
}
