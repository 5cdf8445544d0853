//! The scenarios for logical clocks.

use splitbrain::catalog::{Equivalent, ScenarioRequest};
use splitbrain::internal::tables::{applicable, model, parameters, scenarios};
use splitbrain::simulate::{FaultKinds, SimulationConfig};
use splitbrain::{ClientId, Goal, NodeId, Scenario, To, Units};

use super::bugs::BUGS;
use super::{Bug, Clocks, Input, Kind, invariants};

model! {
    /// Logical clocks in the catalog.
    pub struct ClocksModel for Clocks;

    name: "clocks",
    about: "Logical clocks with one interface: Lamport, vector and hybrid logical clocks, and \
            causal broadcast.",
    source: "Lamport, Time, Clocks, and the Ordering of Events in a Distributed System (1978); \
             Fidge, Timestamps in Message-Passing Systems (1988); Mattern, Virtual Time and Global \
             States (1989); Kulkarni et al., Logical Physical Clocks (2014); Birman, Schiper & \
             Stephenson, Lightweight Causal and Atomic Group Multicast (1991)",
    prose: include_str!("mod.rs"),
    picture: Some(("broadcast", "waits-for-its-cause")),
    equivalents: EQUIVALENTS,
}

parameters! {
    /// Processes.
    nodes = 3 in 2..=9,
    /// Messages or broadcasts per sender.
    sends = 1 in 0..=1_000,
    /// Processes that send, starting from n0.
    senders = 9 in 1..=9,
    /// Local events per process.
    works = 0 in 0..=1_000,
    /// The increment of a Lamport or vector clock per event.
    increment = 1 in 1..=9,
    /// The number of ticks that physical clocks advance in exploration.
    ticks = 0 in 0..=100,
    /// The maximum difference between physical clocks, in ticks.
    apart = 1 in 1..=1_000,
    /// The maximum lead of a hybrid clock over its physical clock, in ticks.
    ahead = 1 in 0..=1_000,
    /// Processes that crash.
    crashes = 0 in 0..=9,
    /// Processes that restart.
    restarts = 0 in 0..=9,
    /// Messages that are duplicated.
    duplicates = 0 in 0..=9,
}

scenarios! {
    struct Setup {
        /// The kind of clock.
        kind: Kind = Kind::Lamport,
    }

    /// Lamport clocks at three processes that send, receive and work.
    explore "lamport" { works: 1 },
    /// Lamport clocks at two processes, one of which crashes and restarts.
    explore "lamport-restart" { nodes: 2, sends: 2, works: 1, crashes: 1, restarts: 1 },
    /// Vector clocks at three processes, two of which send and work.
    explore "vector" { sends: 2, works: 1, senders: 2 } => { kind: Kind::Vector },
    /// Hybrid clocks without a guard, over physical clocks that are at most one tick apart.
    explore "hybrid" { nodes: 2, sends: 2, ticks: 2 } => { kind: Kind::Hybrid },
    /// Hybrid clocks with a guard, over a physical clock that may jump two ticks ahead.
    explore "hybrid-jump" { nodes: 2, sends: 2, ticks: 3, apart: 2 } => { kind: Kind::Guarded },
    /// Three members, two of which broadcast twice.
    explore "broadcast" { senders: 2, sends: 2 } => { kind: Kind::Broadcast },
    /// Three members, and a broadcast that arrives twice.
    explore "broadcast-copies" { senders: 2, duplicates: 1 } => { kind: Kind::Broadcast },
    /// Vector clocks at three processes that send twice each, and work.
    deep "vector-deep" { sends: 2, works: 1 } => { kind: Kind::Vector },
    /// Hybrid clocks with a guard at three processes whose clocks may be two ticks apart.
    deep "hybrid-deep" { sends: 2, ticks: 2, apart: 2 } => { kind: Kind::Guarded },
    /// Three members that broadcast twice each.
    deep "broadcast-deep" { sends: 2 } => { kind: Kind::Broadcast },
    /// Lamport clocks under loss, duplication, partitions, pauses and crashes.
    simulate "storm-lamport",
    /// Vector clocks under loss, duplication, partitions, pauses and crashes.
    simulate "storm-vector" => { kind: Kind::Vector },
    /// Hybrid clocks with a guard, over clocks whose skew, drift and jumps exceed it.
    simulate "storm-hybrid" { apart: 6, ahead: 2 } => { kind: Kind::Guarded },
    /// Causal broadcast under duplication and pauses, with messages that overtake each other.
    simulate "storm-broadcast" => { kind: Kind::Broadcast },
}

const EQUIVALENTS: &[Equivalent] = &[
    Equivalent {
        name: "vc-double-increment",
        about: "A vector clock counts each of its events twice.",
        source: "hetu-project/Setu#22",
        why: "Vectors are compared entry by entry, so the size of the increment does not matter.",
        scenario: "vector",
        settings: &[("increment", 2)],
    },
    Equivalent {
        name: "lamport-double-increment",
        about: "A Lamport clock counts each event twice.",
        source: "Lamport 1978, whose rule IR1 allows any increment",
        why: "Every timestamp is doubled, and their order is unchanged.",
        scenario: "lamport",
        settings: &[("increment", 2)],
    },
];

/// The number of processes in a simulation.
const SIMULATED_NODES: u64 = 3;

/// The maximum number of requests per simulated client.
const MAX_REQUESTS: u32 = 40;

/// Builds a scenario for the kind of clock that its name starts with.
fn build(request: &ScenarioRequest<'_>) -> Result<Scenario<Clocks>, String> {
    let kind = Setup::new(request).kind;
    if kind == Kind::Hybrid && request.get("ahead") < request.get("apart") {
        return Err(format!(
            "a clock without a guard gets as far ahead as physical clocks are apart, which may be \
             {}: make `ahead` as large",
            request.get("apart")
        ));
    }
    if kind == Kind::Broadcast && request.get("crashes") > 0 {
        return Err("members of a broadcast do not fail: set `crashes` to 0".to_string());
    }
    if kind == Kind::Broadcast && request.get("works") > 0 && !is_simulation(request) {
        return Err("members of a broadcast have no local events: set `works` to 0".to_string());
    }
    if kind != Kind::Broadcast && is_simulation(request) && request.get("nodes") != SIMULATED_NODES
    {
        return Err(format!(
            "simulations of clocks have {SIMULATED_NODES} processes: set `nodes` to {SIMULATED_NODES}"
        ));
    }
    let bug = request.bug.and_then(Bug::named);
    let nodes = request.count("nodes").into();
    let ahead = request.get("ahead");
    let increment = u32::from(request.count("increment"));
    let clocks = Clocks { kind, ahead, increment, bug };
    let mut scenario = Scenario::new("clocks", clocks, nodes)
        .faults(request.faults())
        .simulation(simulation(kind, nodes));
    if matches!(kind, Kind::Hybrid | Kind::Guarded) {
        scenario = scenario.clocks(splitbrain::settings::Clocks {
            of: (0..nodes).map(NodeId::at).collect(),
            until: request.get("ticks"),
            apart: request.get("apart"),
            tick: 50.ms(),
        });
    }
    if kind == Kind::Broadcast {
        scenario = scenario.may_crash([]).lost_only_when_down().shrinks_to(2);
    }
    Ok(scenario
        .with_clients(scripts(request, kind))
        .with_invariants(invariants::for_kind(kind, nodes))
        .with_goals(goals(request, kind)))
}

/// Returns the client scripts. Each process sends to the others in turn, starting with the next
/// one, and has local events in between.
fn scripts(request: &ScenarioRequest<'_>, kind: Kind) -> Vec<Vec<(To, Input)>> {
    let nodes = request.get("nodes") as u8;
    let senders = nodes.min(request.get("senders") as u8);
    let sends = (0..senders).map(|node| {
        let send = |k| (To::Node(NodeId(node)), send_input(kind, nodes, node, u32::from(k)));
        (0..request.count("sends")).map(send).collect()
    });
    let local_events = (0..nodes).map(|node| {
        vec![(To::Node(NodeId(node)), Input::Work); usize::from(request.count("works"))]
    });
    sends.chain(local_events).filter(|script: &Vec<_>| !script.is_empty()).collect()
}

/// Returns the input for a process's k-th message.
fn send_input(kind: Kind, nodes: u8, node: u8, k: u32) -> Input {
    match kind {
        Kind::Broadcast => Input::Broadcast,
        Kind::Lamport | Kind::Vector | Kind::Hybrid | Kind::Guarded => {
            let offset = (k % u32::from(nodes - 1)) as u8;
            Input::Send(NodeId((node + 1 + offset) % nodes))
        }
    }
}

/// Returns the goals of each scenario.
fn goals(request: &ScenarioRequest<'_>, kind: Kind) -> Vec<Goal<Clocks>> {
    let simulated = is_simulation(request);
    let nonzero = |parameter| simulated || request.get(parameter) > 0;
    let many_senders = simulated || request.get("sends") > 0 && request.get("senders") > 1;
    let exceeds_guard = request.get("apart") > request.get("ahead")
        && (simulated || request.get("ticks") > request.get("ahead"));
    applicable(match kind {
        Kind::Lamport => vec![
            (true, invariants::received()),
            (nonzero("works") || many_senders, invariants::advanced_by_message()),
            (nonzero("restarts"), invariants::survives_restart()),
        ],
        Kind::Vector => vec![
            (true, invariants::received()),
            (many_senders, invariants::found_ordered()),
            (many_senders, invariants::found_concurrent()),
        ],
        Kind::Hybrid | Kind::Guarded => vec![
            (true, invariants::received()),
            (nonzero("ticks"), invariants::maximally_ahead()),
            (nonzero("ticks"), invariants::caught_up()),
            (kind == Kind::Guarded && exceeds_guard, invariants::refused()),
        ],
        Kind::Broadcast => vec![
            (true, invariants::delivered()),
            (many_senders && request.get("nodes") > 2, invariants::delivered_after_wait()),
        ],
    })
}

/// Simulation settings. Clocks tolerate every fault and have no liveness property. Broadcast needs
/// reliable links, and is eventually delivered everywhere.
fn simulation(kind: Kind, nodes: usize) -> SimulationConfig<Clocks> {
    let kinds = match kind {
        Kind::Broadcast => FaultKinds { duplication: true, pauses: true, ..FaultKinds::NONE },
        Kind::Lamport | Kind::Vector | Kind::Hybrid | Kind::Guarded => FaultKinds::ALL,
    };
    let config = SimulationConfig::default().fault_kinds(kinds);
    // Generated requests would name a node that does not exist.
    if kind != Kind::Broadcast && nodes < SIMULATED_NODES as usize {
        return config.repeats(false);
    }
    config.clients(nodes as u8, client_request)
}

/// Returns a simulated client's next request. Their number is bounded, because the monitors keep
/// every event that some process has not seen.
fn client_request(clocks: &Clocks, client: ClientId, k: u32) -> Option<(To, Input)> {
    let input = match k {
        MAX_REQUESTS.. => return None,
        k if k % 4 == 3 && clocks.kind != Kind::Broadcast => Input::Work,
        k => send_input(clocks.kind, SIMULATED_NODES as u8, client.0, k),
    };
    Some((To::Node(NodeId(client.0)), input))
}
