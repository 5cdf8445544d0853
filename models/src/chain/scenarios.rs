//! The scenarios: chains, workloads, faults and bounds under which they are checked.

use splitbrain::catalog::ScenarioRequest;
use splitbrain::internal::tables::{applicable, model, parameters, scenarios};
use splitbrain::play::Highlights;
use splitbrain::properties::chain;
use splitbrain::simulate::{FaultKinds, Latency, SimulationConfig};
use splitbrain::{Goal, Invariant, Node, NodeId, Scenario, To, Units};

use super::bugs::BUGS;
use super::{Bug, Chain, Event, Input, MASTER, Request, State, Timer, invariants};
use crate::parts::counted;
use crate::parts::detector::Suspect;
use crate::parts::machine::Serial;

model! {
    /// Chain replication and CRAQ in the catalog.
    pub struct ChainModel for Chain;

    name: "chain",
    about: "Chain replication: updates from head to tail, failure of each role, joining as the \
            tail; and CRAQ, where every server answers queries.",
    source: "van Renesse & Schneider, Chain Replication for Supporting High Throughput and \
             Availability (OSDI 2004); Terrace & Freedman, Object Storage on CRAQ (USENIX ATC \
             2009)",
    prose: include_str!("mod.rs"),
    picture: Some(("small", "queried")),
    highlights: Highlights { epochs: &["epoch", "layout"], roles: &["standing"], ..Highlights::USUAL },
}

parameters! {
    /// Servers in the initial chain.
    members = 3 in 1..=8,
    /// Servers that ask to join.
    spares = 0 in 0..=3,
    /// Whether every member answers queries, as in CRAQ.
    apportioned = 0 in 0..=1,
    /// Updates, each from a separate client.
    updates = 2 in 0..=8,
    /// Sequential queries by one client.
    queries = 1 in 0..=8,
    /// Servers that crash.
    crashes = 0 in 0..=8,
    /// Servers that restart.
    restarts = 0 in 0..=8,
    /// Duplicated messages.
    duplicates = 0 in 0..=5,
    /// Retransmissions of messages that may be lost.
    repeats = 0 in 0..=8,
    /// 1: the failure detector may report a running tail, which breaks the fail-stop assumption.
    suspect-tail = 0 in 0..=1,
}

scenarios! {
    struct Setup {
        /// Whether to check quiescent states, if no message is lost.
        quiescence: bool = true,
        /// Whether an exploration checks recovery after faults stop, as every simulation does.
        recovery: bool = false,
        /// Whether to check that every server eventually rejoins the chain.
        rejoins: bool = false,
        /// Whether to check that the chain recovers without the servers that stay down.
        repairs: bool = false,
        /// Whether a simulation loses messages and partitions the network.
        lossy: bool = false,
    }

    /// Two updates and two queries, without failures.
    explore "small" { queries: 2 },
    /// Two updates, and queries at any server.
    explore "craq" { apportioned: 1, queries: 2 },
    /// Any one server fails: the head, the middle or the tail.
    explore "crash" { crashes: 1, queries: 2 },
    /// A spare server joins a chain of two during updates.
    explore "join" { members: 2, spares: 1 },
    /// One of two servers fails, restarts and rejoins.
    explore "return" { members: 2, crashes: 1, restarts: 1 } => { rejoins: true },
    /// Both servers of a chain fail, and restart one by one.
    explore "last" { members: 2, updates: 1, queries: 0, crashes: 2, restarts: 2 },
    /// A message arrives twice, while queries go to any server.
    explore "copies" { apportioned: 1, duplicates: 1, updates: 1, queries: 2 },
    /// Two spares join one server in turn, and a message arrives twice.
    explore "joins" { members: 1, spares: 2, updates: 1, duplicates: 1 }
        => { quiescence: false, recovery: true, rejoins: true },
    /// A spare joins a chain of two; one of the three fails, and restarts.
    explore "join-return" { members: 2, spares: 1, updates: 1, crashes: 1, restarts: 1 }
        => { quiescence: false },
    /// Any one of three servers fails, restarts and rejoins, while a query goes to any server.
    explore "wide" { apportioned: 1, updates: 1, crashes: 1, restarts: 1 } => { quiescence: false },
    /// A spare joins one server, and either may fail and stay down.
    explore "wide-repair" { members: 1, spares: 1, updates: 1, crashes: 1 } => { repairs: true },
    /// Any one server fails, and queries go to any running server.
    deep "craq-crash" { apportioned: 1, queries: 2, crashes: 1 },
    /// A chain of four, of which any two fail, one after the other or at once.
    explore "four" { members: 4, updates: 1, crashes: 2 },
    /// Like `four`, with two updates.
    deep "four-deep" { members: 4, crashes: 2 },
    /// A spare joins a chain of two, one of the three fails, and all work completes.
    deep "join-crash" { members: 2, spares: 1, updates: 1, crashes: 1 },
    /// A spare joins a chain of two; two fail, and restart.
    deep "join-returns" { members: 2, spares: 1, updates: 1, crashes: 2, restarts: 2 }
        => { quiescence: false },
    /// Three servers lose messages, are partitioned, pause, crash and restart.
    simulate "storm" { crashes: 1, restarts: 1 } => { rejoins: true, lossy: true },
    /// Like `storm`, and every server answers queries.
    simulate "storm-craq" { crashes: 1, restarts: 1, apportioned: 1 } => { lossy: true },
    /// Like `storm`, with a chain of two and two spares that ask to join.
    simulate "storm-join" { crashes: 1, restarts: 1, members: 2, spares: 2 } => { lossy: true },
    /// Servers crash and restart on reliable links, and all work completes.
    simulate "storm-fail-stop" { crashes: 1, restarts: 1, apportioned: 1 },
}

/// The display names of the nodes.
const NAMES: [&str; 12] =
    ["master", "n1", "n2", "n3", "n4", "n5", "n6", "n7", "n8", "n9", "n10", "n11"];

/// Builds a scenario.
fn build(request: &ScenarioRequest<'_>) -> Result<Scenario<Chain>, String> {
    let members = request.get("members") as u8;
    let spares = request.get("spares") as u8;
    if request.get("restarts") > request.get("crashes") {
        return Err("only a crashed node can restart: set `crashes` to `restarts` at least".into());
    }
    let bug = request.bug.and_then(Bug::named);
    let protocol = Chain { members, apportioned: request.get("apportioned") == 1, bug };
    let servers = members + spares;
    let nodes = usize::from(servers) + 1;
    let is_accurate = request.get("suspect-tail") == 0;
    Ok(Scenario::new("chain", protocol, nodes)
        .names(&NAMES[..nodes])
        .faults(request.faults())
        .may_crash((1..=servers).map(NodeId))
        .timer("retransmissions", |timer| *timer == Timer::Repeat, request.times("repeats"))
        .input_guard_about(subject, if is_accurate { accurate_detector } else { suspects_tail })
        .simulation(simulation(request))
        .with_clients(scripts(request, servers))
        .with_invariants(invariants_of(request))
        .assuming(
            is_accurate,
            &[
                "durability",
                "linearizability",
                "recovers",
                "whole-in-the-end",
                "repaired-in-the-end",
            ],
            "only crashed servers are suspected",
        )
        .with_goals(goals(request)))
}

/// Admits a report only while its server is down.
fn accurate_detector(input: &Input, node: &Node<Chain>) -> bool {
    match input {
        Input::Report(_) => !node.up,
        Input::Update(_) | Input::Query(_) => true,
    }
}

/// Also admits a report on a running tail.
fn suspects_tail(input: &Input, node: &Node<Chain>) -> bool {
    accurate_detector(input, node)
        || matches!(&node.state, State::Server(server) if server.is_tail(subject(input)))
}

/// Returns the node that an input concerns. For a report, that is the suspected server.
fn subject(input: &Input) -> NodeId {
    match input {
        Input::Report(Suspect(server)) => *server,
        Input::Update(_) | Input::Query(_) => MASTER,
    }
}

/// Returns the client scripts. The failure detector is one more client for each server, which
/// reports it once per possible crash or mistake.
fn scripts(request: &ScenarioRequest<'_>, servers: u8) -> Vec<Vec<(To, Input)>> {
    let mut scripts = counted::scripts(request, Input::Update, Input::Query);
    let mut reports = request.count("crashes") + request.count("suspect-tail");
    // The master accepts a second report only on a server that has asked to join.
    if ["restarts", "spares", "suspect-tail"].iter().all(|name| request.get(name) == 0) {
        reports = reports.min(1);
    }
    if reports > 0 {
        for server in (1..=servers).map(NodeId) {
            let report = (To::Node(MASTER), Input::Report(Suspect(server)));
            scripts.push(vec![report; usize::from(reports)]);
        }
    }
    scripts
}

/// Quiescence invariants are checked where links are reliable, as in the paper. Message loss needs
/// retransmission, so simulations check timed recovery instead. They are not checked where servers
/// both join and fail, because obsolete messages can then be dropped, which leaves one state in a
/// hundred.
fn invariants_of(request: &ScenarioRequest<'_>) -> Vec<Invariant<Chain>> {
    let setup = Setup::new(request);
    let quiescence = setup.quiescence && !setup.lossy;
    // A server that stays down never rejoins the chain.
    let all_restart = request.crashed_nodes_restart();
    let others = applicable([
        (true, counted::linearizability()),
        (quiescence, invariants::all_pass_on()),
        (quiescence, invariants::all_clean()),
        (all_restart && (is_simulation(request) || setup.recovery), invariants::recovers()),
        (all_restart && setup.rejoins, invariants::whole_in_the_end()),
        (setup.repairs, invariants::repaired()),
    ]);
    chain::invariants().into_iter().chain(others).collect()
}

/// Returns the goals of each scenario.
fn goals(request: &ScenarioRequest<'_>) -> Vec<Goal<Chain>> {
    let simulated = is_simulation(request);
    let members = request.get("members");
    let spares = request.get("spares");
    let nonzero = |parameter| request.get(parameter) > 0;
    let updates = nonzero("updates") || simulated;
    let queries = nonzero("queries") || simulated;
    let apportioned = nonzero("apportioned") && members > 1 && updates && queries;
    let crashes = (nonzero("crashes") || simulated) && updates;
    let last = simulated || request.get("restarts") >= members && request.get("crashes") >= members;
    let joins = spares > 0 || nonzero("restarts") || simulated;
    applicable([
        (updates, counted::updated()),
        (updates && queries, counted::queried()),
        (apportioned, invariants::clean_read()),
        (apportioned, invariants::dirty_read()),
        (crashes && members > 1, invariants::head_replaced()),
        (crashes && members > 1, invariants::tail_replaced()),
        (crashes && members > 2, invariants::middle_bridged()),
        (joins && updates && (members > 1 || spares > 0), invariants::joined()),
        (last && nonzero("crashes"), invariants::resumed()),
    ])
}

/// The number of ordinary clients in simulation. Each further client acts as the failure detector
/// for one server.
const CLIENTS: u8 = 3;

/// The simulation settings.
fn simulation(params: &ScenarioRequest<'_>) -> SimulationConfig<Chain> {
    let lossy = Setup::new(params).lossy;
    SimulationConfig::default()
        .lasts(60.s(), 60.s())
        .fault_kinds(FaultKinds { loss: lossy, partitions: lossy, ..FaultKinds::ALL })
        .clients(CLIENTS + 4, |_, client, k| {
            let request = Request { client, serial: Serial(k) };
            Some(match client.0.checked_sub(CLIENTS) {
                Some(server) => (To::Node(MASTER), Input::Report(Suspect(NodeId(server + 1)))),
                None if k % 2 == 0 => (To::Any, Input::Update(request)),
                None => (To::Any, Input::Query(request)),
            })
        })
        .answered(|event| match event {
            Event::Updated { request, .. } | Event::Queried { request, .. } => {
                Some((request.client, request.serial.0))
            }
            Event::Adopted { .. } => None,
        })
        .recovery_latency(Latency::MOST)
        .progress(counted::updated())
}
