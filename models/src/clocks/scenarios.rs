//! The scenarios for logical clocks.

use splitbrain::catalog::ScenarioRequest;
use splitbrain::simulate::{FaultKinds, SimulationConfig};
use splitbrain::{ClientId, Faults, Goal, NodeId, Scenario, To, Units};

use super::{Bug, Clocks, Input, Kind, invariants};

/// The number of processes in a simulation.
const SIMULATED_NODES: u64 = 3;

/// The maximum number of requests per simulated client.
const MAX_REQUESTS: u32 = 40;

/// Builds a scenario for the kind of clock that its name starts with.
pub(super) fn build(request: &ScenarioRequest<'_>) -> Result<Scenario<Clocks>, String> {
    let kind = kind(request);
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
    if kind != Kind::Broadcast
        && request.scenario.starts_with("storm-")
        && request.get("nodes") != SIMULATED_NODES
    {
        return Err(format!(
            "simulations of clocks have {SIMULATED_NODES} processes: set `nodes` to {SIMULATED_NODES}"
        ));
    }
    let bug = request.bug.and_then(Bug::named);
    let nodes = request.count("nodes").into();
    let (ahead, increment) = (request.get("ahead"), u32::from(request.count("increment")));
    let clocks = Clocks { kind, ahead, increment, bug };
    let mut scenario = Scenario::new("clocks", clocks, nodes)
        .faults(Faults {
            crashes: request.count("crashes"),
            restarts: request.count("restarts"),
            duplicates: request.count("duplicates"),
            ..Faults::NONE
        })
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
    let scenario = scripts(request, kind).into_iter().fold(scenario, Scenario::client);
    let scenario =
        invariants::for_kind(kind, nodes).into_iter().fold(scenario, Scenario::invariant);
    Ok(goals(request, kind).into_iter().fold(scenario, Scenario::goal))
}

/// Returns the kind of clock that a scenario's name selects.
fn kind(request: &ScenarioRequest<'_>) -> Kind {
    let simulated = request.scenario.starts_with("storm-");
    match request.scenario.trim_start_matches("storm-").split('-').next() {
        Some("lamport") => Kind::Lamport,
        Some("vector") => Kind::Vector,
        Some("hybrid") if request.scenario == "hybrid" && !simulated => Kind::Hybrid,
        Some("hybrid") => Kind::Guarded,
        _ => Kind::Broadcast,
    }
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
    let simulated = request.scenario.starts_with("storm-");
    let nonzero = |parameter| simulated || request.get(parameter) > 0;
    let many_senders = simulated || request.get("sends") > 0 && request.get("senders") > 1;
    let exceeds_guard = request.get("apart") > request.get("ahead")
        && (simulated || request.get("ticks") > request.get("ahead"));
    let goals = match kind {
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
    };
    goals.into_iter().filter_map(|(applies, goal)| applies.then_some(goal)).collect()
}

/// Simulation settings. Clocks tolerate every fault and have no liveness property. Broadcast needs
/// reliable links, and is eventually delivered everywhere.
fn simulation(kind: Kind, nodes: usize) -> SimulationConfig<Clocks> {
    let kinds = match kind {
        Kind::Broadcast => FaultKinds { duplication: true, pauses: true, ..FaultKinds::NONE },
        Kind::Lamport | Kind::Vector | Kind::Hybrid | Kind::Guarded => FaultKinds::ALL,
    };
    SimulationConfig::default()
        .lasts(20.s(), 20.s())
        .fault_kinds(kinds)
        .clients(nodes as u8, client_request)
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
