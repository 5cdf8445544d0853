//! Clients that wait and never retry, tested on a store that would execute a retry twice.

use splitbrain::invariants::{LinearizableRequests, Register, RegisterOperation, RegisterOutput};
use splitbrain::play::StateView;
use splitbrain::simulate::{Answered, Plan, SimulationConfig};
use splitbrain::{
    ClientId, Faults, Goal, Invariant, InvariantResult, NodeId, Nothing, Observed, Outbox,
    Protocol, Scenario, To, data,
};
use test_support::engine::require;

/// A register at node 0, to which every node forwards its requests.
#[data(Saved, Copy)]
struct Store {
    has_waiting_clients: bool,
    /// The bug: a node answers a read with the last value that it has seen.
    reads_cache: bool,
}

const CORRECT: Store = Store { has_waiting_clients: true, reads_cache: false };

#[data(Saved, Copy)]
struct Request {
    client: ClientId,
    number: u32,
    write: Option<u32>,
}

#[data(Saved)]
enum Message {
    Forward(Request),
    Reply(Request, u32),
}

const ANSWERED: Answered<Store> = |(request, _)| Some((request.client, request.number));

impl Protocol for Store {
    type State = u32;
    type Message = Message;
    type Timer = Nothing;
    type Input = Request;
    type Event = (Request, u32);

    fn start(&self, _: &mut Outbox<Self>) -> u32 {
        0
    }

    fn on_input(&self, value: &mut u32, request: Request, out: &mut Outbox<Self>) {
        if self.reads_cache && request.write.is_none() {
            out.emit((request, *value));
        } else {
            out.send(NodeId(0), Message::Forward(request));
        }
    }

    fn on_message(&self, value: &mut u32, from: NodeId, message: Message, out: &mut Outbox<Self>) {
        match message {
            Message::Forward(request) => {
                *value = request.write.unwrap_or(*value);
                out.send(from, Message::Reply(request, *value));
            }
            Message::Reply(request, seen) => {
                if out.me() != from {
                    *value = seen;
                }
                out.emit((request, seen));
            }
        }
    }

    fn awaited_answers(&self) -> Option<Answered<Self>> {
        self.has_waiting_clients.then_some(ANSWERED)
    }

    fn visualize(&self, value: &u32, view: &mut StateView) {
        view.pin("value", value);
    }
}

fn request(client: ClientId, number: u32) -> (To, Request) {
    let write = number.is_multiple_of(2).then_some(10 * number + u32::from(client.0) + 1);
    (To::Any, Request { client, number, write })
}

type Monitor = LinearizableRequests<Register<u32>, ClientId>;

fn observe(monitor: &mut Monitor, observed: &Observed<'_, Store>) -> InvariantResult {
    match observed {
        Observed::Input { input, .. } => monitor.invoke(
            input.client,
            input.number,
            input.write.map_or(RegisterOperation::Read, RegisterOperation::Write),
        ),
        Observed::Event { event: (request, value), .. } => {
            let output = if request.write.is_some() {
                RegisterOutput::Written
            } else {
                RegisterOutput::Holds(*value)
            };
            monitor.respond(request.client, request.number, output)
        }
        Observed::Crash { .. } | Observed::Restart { .. } => Ok(()),
    }
}

/// Returns the store with scripts, with generated requests, and with sampled operations.
fn workloads(store: Store) -> [Scenario<Store>; 3] {
    let scenario =
        Scenario::new("store", store, 2).faults(Faults { drops: 1, ..Faults::NONE }).invariant(
            Invariant::history("linearizable", "It is a register.", Monitor::default(), observe),
        );
    let script = |client| (0..6).map(move |number| request(ClientId(client), number));
    let config = SimulationConfig::default;
    [
        scenario.clone().client(script(0)).client(script(1)),
        scenario
            .clone()
            .simulation(config().clients(3, |_, client, number| Some(request(client, number)))),
        scenario.simulation(
            config().operations(3, &["any"], 1, |_, it| Some(request(it.client, it.number))),
        ),
    ]
}

/// Counts the inputs and answers of each client, which must alternate.
fn alternate(counts: &mut [u32; 3], observed: &Observed<'_, Store>) -> InvariantResult {
    let (client, position) = match observed {
        Observed::Input { input, .. } => (input.client, 2 * input.number + 1),
        Observed::Event { event: (request, _), .. } => (request.client, 2 * request.number + 2),
        Observed::Crash { .. } | Observed::Restart { .. } => return Ok(()),
    };
    let count = &mut counts[usize::from(client.0)];
    *count += 1;
    require(*count == position, "it does not wait")
}

#[test]
fn the_store_is_linearizable_only_if_clients_never_retry() {
    for scenario in workloads(CORRECT) {
        let sequential = Invariant::history("sequential", "Clients wait.", [0; 3], alternate);
        scenario.simulate(20, 1).assert_holds();
        // A client gives up a request that may be lost.
        scenario.faults(Faults::NONE).invariant(sequential).simulate(20, 1).assert_holds();
    }
    for mut scenario in workloads(Store { has_waiting_clients: false, ..CORRECT }) {
        let config = scenario.simulation_config().clone().answered(ANSWERED).repeats(false);
        scenario = scenario.simulation(config);
        assert!(test_support::engine::simulate_runs(&scenario, 100).failure.is_some());
    }
}

#[test]
fn a_stale_read_is_found_and_its_trace_shows_the_pinned_value() {
    for scenario in workloads(Store { reads_cache: true, ..CORRECT }) {
        let checked = scenario.simulate(20, 1);
        checked.assert_violates("linearizable");
        let text = checked.diagram().expect("a trace").width(200).to_text();
        let row = |part| text.lines().find(|row| row.contains(part)).expect(part);
        assert!(row("✗").contains("value stays 0") && !row("state 0→").contains("stays"), "{text}");
    }
}

#[test]
fn a_lost_request_does_not_stall_the_run() {
    for mut scenario in workloads(CORRECT).into_iter().skip(1) {
        scenario.simulation_config_mut().progress =
            Some(Goal::event("answered", "A client is answered.", |_| true));
        scenario.simulate(20, 1).assert_holds();
    }
}

#[test]
fn a_plan_cannot_make_the_clients_give_up() {
    let [scenario, ..] = workloads(CORRECT);
    for (setting, is_valid) in
        [("clients = 2", true), ("repeats = true", true), ("gives_up = 1", false)]
    {
        let plan = format!("stormy = \"1s\"\nworkload = {{ {setting} }}");
        assert_eq!(Plan::from_toml_for(&plan, &scenario).is_ok(), is_valid, "{setting}");
    }
}
