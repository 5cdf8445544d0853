//! The scenarios in which replicated types are checked.

use splitbrain::catalog::ScenarioRequest;
use splitbrain::settings::TimerBound;
use splitbrain::simulate::{FaultKinds, SimulationConfig};
use splitbrain::{ClientId, Faults, Goal, Links, NodeId, Scenario, To, Units};

use super::{Bug, Exchange, Memory, Replication, Timer, invariants, lists};
use crate::parts::crdt::{Change, Kind};

/// The scenario in which two words are inserted at one position.
const INTERLEAVING: &str = "interleaving";

/// Builds the requested scenario.
pub(super) fn build(request: &ScenarioRequest<'_>) -> Result<Scenario<Replication>, String> {
    let protocol = protocol(request)?;
    let replicas = request.get("replicas") as u8;
    let mut scenario = Scenario::new(request.scenario, protocol.clone(), usize::from(replicas))
        .shrinks_to(2)
        // Merging tolerates any loss, duplication and reordering.
        .links(Links::Set)
        .timer("gossip", |Timer::Gossip| true, TimerBound::Times(request.count("gossips")))
        .faults(Faults {
            crashes: request.count("crashes"),
            restarts: request.count("crashes"),
            ..Faults::NONE
        })
        .may_crash([NodeId(0)])
        .invariant(invariants::explained())
        .invariant(invariants::converged())
        .invariant(invariants::merge_laws())
        .invariant(invariants::still_owed())
        .invariant(invariants::heals(replicas));
    for client in 0..replicas {
        let updates = 0..request.get("updates") as u32;
        let change = |k| match request.scenario {
            INTERLEAVING => typed_backwards(client, k),
            _ => change(protocol.kind, client, k),
        };
        let script = updates.map(|k| (To::Node(NodeId(client)), change(k)));
        scenario = scenario.client(script);
    }
    if protocol.kind == Kind::Sequence {
        scenario = scenario.invariant(lists::strong_list());
    }
    if protocol.memory == Memory::Disk {
        scenario = scenario.invariant(invariants::remembers());
    }
    if is_simulation(request) || request.scenario == "any-amnesia" {
        scenario.may_crash = None;
    }
    if is_simulation(request) {
        scenario = scenario.simulation(simulation(replicas));
    }
    Ok(goals(request, &protocol).into_iter().fold(scenario, Scenario::goal))
}

fn is_simulation(request: &ScenarioRequest<'_>) -> bool {
    request.scenario.starts_with("storm-")
}

fn protocol(request: &ScenarioRequest<'_>) -> Result<Replication, String> {
    let name = request.scenario.trim_start_matches("storm-");
    let kind = Kind::ALL.into_iter().find(|kind| kind.name() == name).unwrap_or(match name {
        "amnesia" | "any-amnesia" => Kind::GCounter,
        INTERLEAVING => Kind::Sequence,
        _ => Kind::OrSet,
    });
    let exchange = if request.get("deltas") == 1 { Exchange::Deltas } else { Exchange::States };
    let memory = if request.get("disk") == 1 { Memory::Disk } else { Memory::Nothing };
    if exchange == Exchange::Deltas && memory == Memory::Nothing {
        return Err(
            "a replica that acknowledged deltas must not forget them, because they are never \
             resent: set `disk` to 1, or `deltas` to 0"
                .to_string(),
        );
    }
    Ok(Replication { kind, exchange, memory, bug: request.bug.and_then(Bug::named) })
}

/// Returns a client's k-th update. It alternates between two operations if the type has two.
fn change(kind: Kind, client: u8, k: u32) -> Change {
    let first = k.is_multiple_of(2);
    let value = 1 + client + 4 * (k as u8);
    match kind {
        Kind::GCounter => Change::Increment,
        Kind::PnCounter if first => Change::Decrement,
        Kind::PnCounter => Change::Increment,
        Kind::LwwRegister | Kind::MvRegister => Change::Write(value),
        Kind::Flag if first => Change::Enable,
        Kind::Flag => Change::Disable,
        Kind::OrSet if first => Change::Add(1),
        Kind::OrSet => Change::Remove(1),
        Kind::LwwMap if first => Change::Put(1, value),
        Kind::LwwMap => Change::Delete(1),
        // The first client inserts at the front, and the others after the first character.
        Kind::Sequence if first => Change::Insert(client.min(1), char::from(b'a' + value - 1)),
        Kind::Sequence => Change::Erase(0),
    }
}

/// Returns the k-th update of a client that inserts each character before its previous one.
fn typed_backwards(client: u8, k: u32) -> Change {
    Change::Insert(0, char::from(b'a' + client + 5 * (k as u8)))
}

/// Simulation settings: every fault except disk loss and clock faults. Clients use any replica that
/// accepts their request, and stop after a while.
fn simulation(replicas: u8) -> SimulationConfig<Replication> {
    SimulationConfig::default()
        .lasts(6.s(), 20.s())
        .fault_kinds(FaultKinds { clocks: false, ..FaultKinds::ALL })
        .clients(replicas, client_request)
        .progress(invariants::equal())
}

/// Returns a simulated client's k-th request.
fn client_request(protocol: &Replication, client: ClientId, k: u32) -> Option<(To, Change)> {
    (k < 5).then(|| (To::Any, change(protocol.kind, client.0, k)))
}

/// Returns the goals of each scenario.
fn goals(request: &ScenarioRequest<'_>, protocol: &Replication) -> Vec<Goal<Replication>> {
    let deltas = protocol.exchange == Exchange::Deltas;
    let volatile = protocol.memory == Memory::Nothing;
    let crashes = is_simulation(request) || request.get("crashes") > 0;
    let adds_win = matches!(protocol.kind, Kind::OrSet | Kind::Flag) && request.get("updates") > 1;
    let reachable = [
        (true, invariants::merged_concurrent()),
        (true, invariants::in_step()),
        (request.get("replicas") > 2, invariants::relayed()),
        (deltas, invariants::acknowledged()),
        (adds_win, invariants::add_wins()),
        (request.scenario == INTERLEAVING && request.get("updates") > 1, invariants::interleaved()),
        (volatile && crashes && request.get("updates") > 1, invariants::reborn()),
    ];
    reachable.into_iter().filter_map(|(applies, goal)| applies.then_some(goal)).collect()
}
