//! A report shows what explains its failure, and says nothing false.

use splitbrain::invariants::{Counter, CounterOperation, Linearizable};
use splitbrain::play::StateView;
use splitbrain::simulate::{Campaign, Fault, Plan, SimulationConfig};
use splitbrain::testing::{Checked, SimulationOptions};
use splitbrain::{
    ClientId, Faults, Goal, Invariant, NodeId, Nothing, Observed, Outbox, Protocol, Saved,
    Scenario, To, Units, data,
};
use test_support::engine::{require, run_campaign};
use test_support::golden::{line_with, panic_message};

const SERVER: NodeId = NodeId(0);

/// A counter whose clients never retry, and whose server does not detect duplicates.
#[data(Saved)]
struct Service;

#[data]
enum Role {
    Server { count: u64 },
    Client { answers: u32, waits: bool },
}

#[data]
enum Event {
    Asked(u32),
    Answered { client: ClientId, request: u32, count: u64 },
}

impl Protocol for Service {
    type State = Role;
    type Message = u64;
    type Timer = Nothing;
    type Input = u32;
    type Event = Event;

    fn start(&self, out: &mut Outbox<Self>) -> Role {
        match out.me() {
            SERVER => Role::Server { count: 0 },
            _ => Role::Client { answers: 0, waits: false },
        }
    }

    fn accepts(&self, _: NodeId, role: &Role, _: &u32) -> bool {
        matches!(role, Role::Client { waits: false, .. })
    }

    fn on_input(&self, role: &mut Role, request: u32, out: &mut Outbox<Self>) {
        *role = Role::Client { answers: request, waits: true };
        out.send(SERVER, 0);
        out.emit(Event::Asked(request));
    }

    fn on_message(&self, role: &mut Role, from: NodeId, count: u64, out: &mut Outbox<Self>) {
        match role {
            Role::Server { count } => {
                *count += 1;
                out.send(from, *count);
            }
            Role::Client { answers, waits } => {
                let client = ClientId(out.me().0 - 1);
                out.emit(Event::Answered { client, request: *answers, count });
                (*answers, *waits) = (*answers + 1, false);
            }
        }
    }
}

fn service(requests: u32) -> Scenario<Service> {
    let script = |node| (0..requests).map(move |number| (To::Node(NodeId(node)), number));
    let scenario = Scenario::new("service", Service, 3).names(&["server", "ann", "bob"]);
    scenario.client(script(1)).client(script(2))
}

fn linearizable() -> Invariant<Service> {
    let observe = |history: &mut Linearizable<Counter, NodeId>, seen: &Observed<'_, Service>| {
        match *seen {
            Observed::Input { node, .. } => history.invoke(node, CounterOperation::Increment),
            Observed::Event { node, event: Event::Answered { count, .. }, .. } => {
                history.respond(node, *count)?;
            }
            _ => {}
        }
        Ok(())
    };
    Invariant::history("linearizable", "It is a counter.", Linearizable::default(), observe)
}

fn diagram<P: Saved>(checked: &Checked<P>) -> String {
    checked.diagram().expect("a failure").width(200).to_text()
}

/// Returns the diagram of a run that loses the first request of bob.
fn stall(config: SimulationConfig<Service>) -> String {
    let done = Goal::<Service>::nodes("done", "All is answered.", |_, nodes| {
        nodes.iter().all(|node| !matches!(node.state, Role::Client { answers: ..20, .. }))
    });
    let scenario = service(20).faults(Faults { drops: 1, ..Faults::NONE });
    let scenario = scenario.simulation(config.progress(done).repeats(false));
    let mut plan = Plan::fault_free(5.s()).fault(0.s(), 4.s(), Fault::Isolate(NodeId(2)));
    plan.workload.gives_up = u8::from(scenario.simulation_config().answered.is_none());
    diagram(&scenario.simulate_using(&SimulationOptions::new(1, 1).plan(plan).shrink_tries(0)))
}

#[test]
fn a_stall_names_the_node_that_waits_and_counts_the_answers() {
    let text = stall(SimulationConfig::default());
    line_with(line_with(&text, "bob is not ready"), "Asked(0)");
    line_with(&text, "the last to complete a request (20 in all)");
    line_with(&text, "2 clients");
    for untrue in ["ann is not ready", "no step of the run", "giving up", "give up", "n2"] {
        assert!(!text.contains(untrue), "{untrue}: {text}");
    }
}

#[test]
fn a_stall_names_the_client_that_has_no_answer() {
    let text = stall(SimulationConfig::default().answered(|event| match *event {
        Event::Answered { client, request, .. } => Some((client, request)),
        Event::Asked(_) => None,
    }));
    line_with(&text, "c1 has no answer to 0");
    assert!(!text.contains("c0 has no answer"), "{text}");
}

#[test]
fn a_failure_of_linearizability_shows_its_operations_and_the_server() {
    let scenario = service(1).faults(Faults { duplicates: 1, ..Faults::NONE });
    let text = diagram(&scenario.invariant(linearizable()).explore());
    line_with(&text, "ann: Increment → 2 (steps 1 to 5)");
    line_with(&text, "server: Server(count 2)");
}

#[test]
fn a_campaign_warns_only_about_the_invariants_that_it_checks() {
    let any = Invariant::<Service>::node("any", "Anything goes.", |_, _, _| Ok(()));
    let scenario = Scenario::new("idle", Service, 3).invariant(linearizable()).invariant(any);
    for (only, warns) in [("linearizable", true), ("any", false)] {
        let campaign = Campaign { only: Some(only.to_string()), ..Campaign::new(1, 1) };
        let verdict = run_campaign(&scenario, &campaign).verdict.to_string();
        assert_eq!(verdict.contains("linearizable"), warns, "{verdict}");
    }
}

/// A node with a large state, which emits as many events as its input says.
#[data(Saved)]
struct Verbose;

#[data]
struct Large {
    inputs: u32,
    limit: u32,
    padding: Vec<u32>,
}

impl Protocol for Verbose {
    type State = Large;
    type Message = Nothing;
    type Timer = Nothing;
    type Input = u32;
    type Event = [u32; 16];

    fn start(&self, _: &mut Outbox<Self>) -> Large {
        Large { inputs: 0, limit: 7, padding: vec![1_000; 100] }
    }

    fn on_message(&self, _: &mut Large, _: NodeId, _: Nothing, _: &mut Outbox<Self>) {}

    fn on_input(&self, state: &mut Large, events: u32, out: &mut Outbox<Self>) {
        state.inputs += 1;
        (0..events).for_each(|number| out.emit([number; 16]));
    }

    fn visualize(&self, state: &Large, view: &mut StateView) {
        view.pin("limit", state.limit);
    }
}

fn verbose(last: u32) -> Checked<Verbose> {
    let few = Invariant::<Verbose>::node("few", "There are few.", |_, _, node| {
        require(node.state.inputs < 3, "three")
    });
    let script = [1, 2, last].map(|events| (To::Any, events));
    Scenario::new("verbose", Verbose, 1).client(script).invariant(few).explore()
}

#[test]
fn a_long_final_state_has_only_changed_and_pinned_fields() {
    let text = diagram(&verbose(0));
    line_with(&text, "n0: Large(inputs 3, limit 7)");
    line_with(&text, "never changed, and not shown: padding");
}

#[test]
fn a_long_last_step_is_cut() {
    let message = panic_message(|| verbose(200).assert_holds());
    assert!(message.lines().count() < 50, "{message}");
    line_with(&message, "✗ 3");
}
