//! The scenarios: which replicas receive commands, recover instances and crash.

use splitbrain::catalog::ScenarioRequest;
use splitbrain::internal::ListParameter;
use splitbrain::internal::tables::{applicable, model, parameters, scenarios};
use splitbrain::play::Highlights;
use splitbrain::settings::TimerBound;
use splitbrain::simulate::{FaultKinds, SimulationConfig};
use splitbrain::{Act, ClientId, Goal, Links, NodeId, Scenario, Step, To, Units};
use splitbrain_models::parts::ballot::Ballot;
use splitbrain_models::parts::counted;
use splitbrain_models::parts::counted::Request;
use splitbrain_models::parts::machine::Serial;
use splitbrain_models::parts::named::nodes_named;
use splitbrain_models::parts::version_vector::VersionVector;

use super::bugs::BUGS;
use super::{Bug, Command, EPaxos, Event, Instance, Message, Path, Proposal, invariants};

model! {
    /// Egalitarian Paxos in the catalog.
    pub struct EPaxosModel for EPaxos, with LISTS;

    name: "epaxos",
    about: "Any replica commits a command, mostly in one round trip. Only commands that interfere \
            are ordered.",
    source: "Moraru, Andersen & Kaminsky, There Is More Consensus in Egalitarian Parliaments, §4.3 \
             (SOSP 2013); Sutra, On the correctness of Egalitarian Paxos (2019)",
    prose: include_str!("mod.rs"),
    picture: Some(("conflict", "cycle")),
    highlights: Highlights { epochs: &["ballot", "promised"], ..Highlights::USUAL },
}

parameters! {
    /// replicas that may fail; the group has 2f + 1
    f = 1 in 1..=3,
    /// replicas that receive an increment, one digit each: 13 is n0 and n2
    updates = [1, 3] in [1]..=[9; 9],
    /// replicas that receive a read, one digit each; 0 is none
    queries = [] in []..=[9; 9],
    /// times that any replica takes an instance over; `turns` replaces it
    recoveries = 0 in 0..=10,
    /// replicas that recover an instance, one digit each: 23 is n1, then n2; 0 is any
    turns = [] in []..=[9; 9],
    /// number of crashes
    crashes = 0 in 0..=5,
    /// number of restarts
    restarts = 0 in 0..=5,
    /// 1 checks from every state that all commands execute after faults stop
    calm = 1 in 0..=1,
}

const LISTS: &[ListParameter] = &[
    ListParameter::new("updates", "The replicas that receive an increment."),
    ListParameter::new("queries", "The replicas that receive a read."),
    ListParameter::new(
        "turns",
        "The replicas that recover an instance, in order. If none, any may.",
    ),
];

scenarios! {
    struct Setup {
        /// Whether clients send commands without waiting for responses.
        busy: bool = false,
        /// Whether the scenario starts with an update on the slow path.
        slow_path: bool = false,
    }

    /// Two replicas are each asked for an update: the fast path, the slow one, and a cycle.
    explore "conflict",
    /// One replica is asked for an update, and another for the total.
    explore "reads" { updates: [1], queries: [2], calm: 0 },
    /// One update, and two recoveries at any replicas. One replica may stay down.
    explore "takeover" { updates: [1], recoveries: 2, crashes: 1 },
    /// Two updates, and any replica takes either instance over.
    explore "recovery" { recoveries: 1, calm: 0 },
    /// Two updates, and any replica crashes and recovers from its log.
    explore "crash" { crashes: 1, restarts: 1, calm: 0 },
    /// n2 is on the slow path. n1 takes its instance over, and n2 takes it back twice.
    explore "ballots" { turns: [2, 3, 3], calm: 0 } => { slow_path: true },
    /// Two updates, and two recoveries of either at any replicas.
    deep "deep" { recoveries: 2, calm: 0 },
    /// Three replicas and up to three clients lose messages, are partitioned, pause, crash and
    /// restart.
    simulate "storm" { crashes: 1, restarts: 1 },
    /// The same with five replicas, where the fast quorum is more than a majority.
    simulate "storm-5" { f: 2, crashes: 1, restarts: 1 },
    /// Three replicas and up to eight clients that wait for no answer, on links that lose messages
    /// and flap.
    simulate "storm-busy" => { busy: true },
}

fn build(request: &ScenarioRequest<'_>) -> Result<Scenario<EPaxos>, String> {
    let f = usize::from(request.count("f"));
    let nodes = 2 * f + 1;
    let node_list = |parameter| nodes_named(request, parameter, 0..nodes as u8, "set `f` higher");
    let recoveries = request.times_or_turns("recoveries", node_list("turns")?);
    let protocol = EPaxos { f, bug: request.bug.and_then(Bug::named) };
    let mut scenario = Scenario::new("epaxos", protocol, nodes)
        .links(Links::Set)
        .faults(request.faults())
        .timer("recoveries", |_| true, recoveries)
        .invariant(invariants::consistency())
        .invariant(invariants::interference_ordered())
        .invariant(invariants::execution_consistency());
    scenario = if Setup::new(request).busy {
        // Abandoned commands have too many orders for a linearizability check.
        scenario.simulation(busy_config())
    } else {
        scenario.simulation(simulation_config()).invariant(counted::linearizability())
    };
    // Checking recovery from every state costs many times the search itself.
    if request.get("calm") == 1 {
        scenario = scenario.invariant(if is_simulation(request) {
            invariants::all_executed_in_time()
        } else {
            invariants::all_executed()
        });
    }
    let updates =
        node_list("updates")?.into_iter().map(|node| (node, Command::Update as fn(_) -> _));
    let queries =
        node_list("queries")?.into_iter().map(|node| (node, Command::Query as fn(_) -> _));
    for (client, (node, command)) in (0..).zip(updates.chain(queries)) {
        scenario = scenario.client([(To::Node(node), command(first_request(client)))]);
    }
    if Setup::new(request).slow_path {
        if f != 1 || node_list("updates")? != [NodeId(0), NodeId(2)] {
            return Err("`ballots` begins with updates at n0 and n2 of three replicas: leave `f` \
                        and `updates` as they are, or take another scenario"
                .to_string());
        }
        scenario = scenario
            .timer("recoveries of n0.1", |timer| timer.0.leader == NodeId(0), TimerBound::Times(0))
            .after("n2 has accepted its own update with a dependency on that of n0", slow_path());
    }
    Ok(scenario.with_goals(goals(request)))
}

fn first_request(client: u8) -> Request {
    Request { client: ClientId(client), serial: Serial(0) }
}

/// Returns the steps that put n2 on the slow path, because n0 has a conflicting update.
fn slow_path() -> Vec<Step<EPaxos>> {
    let [n0, n2] = [0, 2].map(NodeId);
    let update = |client| Command::Update(first_request(client));
    let input = |client| Act::Input { client: ClientId(client), input: update(client) };
    let instance = Instance { leader: n2, number: 1 };
    let ballot = Ballot { round: 0, proposer: n2 };
    let proposal = Proposal { command: Some(update(1)), deps: VersionVector::new() };
    let pre_accept = Message::PreAccept { instance, ballot, proposal };
    let added = Message::PreAcceptOk { instance, ballot, deps: [(n0, 1)].into_iter().collect() };
    vec![
        Step::new(n0, input(0)),
        Step::new(n2, input(1)),
        Step::new(n0, Act::Deliver { from: n2, message: pre_accept }),
        Step::new(n2, Act::Deliver { from: n0, message: added }),
    ]
}

/// Returns the goals that are reachable with these parameters.
fn goals(request: &ScenarioRequest<'_>) -> Vec<Goal<EPaxos>> {
    let is_simulation = is_simulation(request);
    let [updates, queries] = ["updates", "queries"].map(|name| request.list(name));
    let has_conflict = updates.iter().chain(&queries).any(|leader| Some(leader) != updates.first());
    let recoveries = request.get("recoveries") > 0 || request.get("turns") > 0;
    applicable([
        (true, counted::updated()),
        (is_simulation || request.get("queries") > 0, counted::queried()),
        (!Setup::new(request).slow_path, invariants::fast_path()),
        (has_conflict, invariants::slow_path()),
        (has_conflict, invariants::cycle()),
        (is_simulation || recoveries, invariants::recovered()),
        (is_simulation || request.get("recoveries") > 1, invariants::no_op()),
    ])
}

/// Three clients send eight commands each, and retry until they get a reply.
fn simulation_config() -> SimulationConfig<EPaxos> {
    SimulationConfig::default()
        .fault_kinds(FaultKinds { clocks: false, ..FaultKinds::ALL })
        .clients(3, |_, client, serial| (serial < 8).then(|| (To::Any, command(client, serial))))
        .answered(|event| match event {
            Event::Replied(command, _) => {
                Some((command.request().client, command.request().serial.0))
            }
            _ => None,
        })
        .counts("recoveries", |event| matches!(event, Event::Committed(.., Path::Recovery)))
        .lasts(6.s(), 2.s())
}

/// Eight clients send twelve commands each without waiting for replies. Only links fail, so
/// replicas keep taking instances from each other.
fn busy_config() -> SimulationConfig<EPaxos> {
    SimulationConfig { answered: None, ..simulation_config() }
        .fault_kinds(FaultKinds { loss: true, patterns: true, ..FaultKinds::NONE })
        .clients(8, |_, client, serial| (serial < 12).then(|| (To::Any, command(client, serial))))
        .lasts(20.s(), 2.s())
}

/// Returns command number `serial` of a simulated client. Every third one is a read.
fn command(client: ClientId, serial: u32) -> Command {
    let request = Request { client, serial: Serial(serial) };
    match (serial + u32::from(client.0)) % 3 {
        2 => Command::Query(request),
        _ => Command::Update(request),
    }
}
