//! The scenarios in which replicated types are checked.

use splitbrain::catalog::ScenarioRequest;
use splitbrain::internal::tables::{applicable, model, parameters, scenarios};
use splitbrain::properties::convergence;
use splitbrain::simulate::{FaultKinds, Latency, SimulationConfig};
use splitbrain::{ClientId, Goal, Links, NodeId, Scenario, To, Units};

use super::bugs::BUGS;
use super::{Bug, Exchange, Memory, Replication, Timer, invariants, lists};
use crate::parts::crdt::{Change, Kind};

model! {
    /// Replicated data types in the catalog.
    pub struct CrdtModel for Replication;
    [play "storm-g-counter"]

    name: "crdt",
    about: "Data types that converge by merging: counters, registers, a flag, a set, a map and a \
            sequence, sent as whole states or as deltas.",
    source: "Shapiro, Preguiça, Baquero, Zawirski, Conflict-free Replicated Data Types (2011); \
             Almeida, Shoker, Baquero, Delta State Replicated Data Types (2018); Burckhardt, \
             Gotsman, Yang, Zawirski, Replicated Data Types: Specification, Verification, \
             Optimality (2014)",
    prose: include_str!("mod.rs"),
    picture: Some(("or-set", "add-wins")),
}

parameters! {
    /// Replicas.
    replicas = 2 in 2..=5,
    /// Updates at each replica.
    updates = 2 in 1..=5,
    /// The total number of times that a replica gossips to a peer.
    gossips = 5 in 0..=20,
    /// 1: replicas send deltas; 0: they send their full state.
    deltas = 0 in 0..=1,
    /// 1: copies survive a crash; 0: a replica restarts empty, under a new id.
    disk = 1 in 0..=1,
    /// Crashes of n0 unless the scenario says otherwise, and as many restarts.
    crashes = 0 in 0..=3,
}

scenarios! {
    struct Setup {
        /// The replicated type.
        kind: Kind = Kind::OrSet,
        /// Whether each client inserts all its characters at the front.
        backwards: bool = false,
        /// Whether clients use two elements of a set or two keys of a map, instead of one.
        two_keys: bool = false,
        /// Whether any replica may crash in an exploration, instead of only n0.
        any_may_crash: bool = false,
    }

    /// Two replicas increment a counter.
    explore "g-counter" => { kind: Kind::GCounter },
    /// Two replicas decrement and increment a counter.
    explore "pn-counter" => { kind: Kind::PnCounter },
    /// Two replicas write a register concurrently, and the later write wins.
    explore "lww-register" => { kind: Kind::LwwRegister },
    /// Two replicas write a register at the same time, and it keeps both values.
    explore "mv-register" => { kind: Kind::MvRegister },
    /// One replica disables a flag while the other enables it, and enabling wins.
    explore "flag" => { kind: Kind::Flag },
    /// One replica removes an element while the other adds it, and the addition wins.
    explore "or-set" { updates: 3 },
    /// Two replicas put and delete the same key.
    explore "lww-map" { updates: 3, gossips: 4 } => { kind: Kind::LwwMap },
    /// One replica erases a character while the other inserts after it.
    explore "sequence" { updates: 4 } => { kind: Kind::Sequence },
    /// Two replicas each insert a word at the same position, back to front, and the characters
    /// interleave.
    explore "interleaving" => { kind: Kind::Sequence, backwards: true },
    /// Three replicas of a set, which may learn of each other's updates through the third.
    explore "three" { replicas: 3, updates: 1, gossips: 4 },
    /// A replica of a counter crashes, restarts empty, and continues under a new id.
    explore "amnesia" { disk: 0, crashes: 1, gossips: 4 } => { kind: Kind::GCounter },
    /// Two replicas of a set exchange unacknowledged deltas, and one crashes.
    explore "deltas" { deltas: 1, crashes: 1, gossips: 3 },
    /// Two replicas of a set exchange deltas about two elements.
    explore "wide-set" { deltas: 1, updates: 3, gossips: 2 } => { two_keys: true },
    /// Two replicas of a map exchange deltas about two keys.
    explore "wide-map" { deltas: 1, updates: 3, gossips: 2 }
        => { kind: Kind::LwwMap, two_keys: true },
    /// Three replicas of a set relay deltas.
    deep "deltas-three" { deltas: 1, replicas: 3, updates: 1, gossips: 4 },
    /// Three replicas of a set, each of which adds and removes an element.
    deep "deep" { replicas: 3, gossips: 4 },
    /// Like `amnesia`, but any replica may crash.
    deep "any-amnesia" { disk: 0, crashes: 1, gossips: 4 }
        => { kind: Kind::GCounter, any_may_crash: true },
    /// Three replicas of a counter under every fault.
    simulate "storm-g-counter" { replicas: 3 } => { kind: Kind::GCounter },
    /// Three replicas of a counter that goes up and down.
    simulate "storm-pn-counter" { replicas: 3 } => { kind: Kind::PnCounter },
    /// Three replicas of a last-writer-wins register.
    simulate "storm-lww-register" { replicas: 3 } => { kind: Kind::LwwRegister },
    /// Three replicas of a register that keeps concurrent values.
    simulate "storm-mv-register" { replicas: 3 } => { kind: Kind::MvRegister },
    /// Three replicas of a flag.
    simulate "storm-flag" { replicas: 3 } => { kind: Kind::Flag },
    /// Three replicas of a set.
    simulate "storm-or-set" { replicas: 3 },
    /// Three replicas of a map.
    simulate "storm-lww-map" { replicas: 3 } => { kind: Kind::LwwMap },
    /// Three replicas of a sequence.
    simulate "storm-sequence" { replicas: 3 } => { kind: Kind::Sequence },
    /// Three replicas of a counter that restart empty from every crash.
    simulate "storm-amnesia" { replicas: 3, disk: 0 } => { kind: Kind::GCounter },
    /// Three replicas of a set that send deltas.
    simulate "storm-deltas" { replicas: 3, deltas: 1 },
}

/// Builds the requested scenario.
fn build(request: &ScenarioRequest<'_>) -> Result<Scenario<Replication>, String> {
    let protocol = protocol(request)?;
    let replicas = request.get("replicas") as u8;
    let mut scenario = Scenario::new(request.scenario, protocol.clone(), usize::from(replicas))
        .shrinks_to(2)
        // Merging tolerates any loss, duplication and reordering.
        .links(Links::Set)
        .timer("gossip", |Timer::Gossip| true, request.times("gossips"))
        .faults(request.faults())
        .may_crash([NodeId(0)])
        .invariant(invariants::explained())
        .invariant(convergence::converged())
        .invariant(invariants::merge_laws())
        .invariant(invariants::deltas_retained())
        .invariant(invariants::eventually_converges(replicas));
    for client in 0..replicas {
        let updates = 0..request.get("updates") as u32;
        let change = |k| {
            if Setup::new(request).backwards {
                typed_backwards(client, k)
            } else if Setup::new(request).two_keys {
                change_of_two_keys(protocol.kind, replicas, client, k)
            } else {
                change(protocol.kind, replicas, client, k)
            }
        };
        let script = updates.map(|k| (To::Node(NodeId(client)), change(k)));
        scenario = scenario.client(script);
    }
    scenario = scenario
        .invariant_if(protocol.kind == Kind::Sequence, lists::strong_list())
        .invariant_if(protocol.memory == Memory::Disk, invariants::remembers())
        .invariant_if(protocol.memory != Memory::Disk, convergence::no_update_lost());
    if is_simulation(request) || Setup::new(request).any_may_crash {
        scenario.may_crash = None;
    }
    if is_simulation(request) {
        scenario = scenario.simulation(simulation(replicas));
    } else if scenario.protocol.kind == Kind::Sequence {
        // `strong-list` identifies insertions by their letters.
        scenario = scenario.simulation(SimulationConfig::default().repeats(false));
    }
    Ok(scenario.with_goals(goals(request, &protocol)))
}

fn protocol(request: &ScenarioRequest<'_>) -> Result<Replication, String> {
    let kind = Setup::new(request).kind;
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

/// The least distance between a client's successive values. Those of other clients lie between.
const MIN_STRIDE: u8 = 4;

/// Returns a client's k-th update. It alternates between two operations if the type has two.
pub(crate) fn change(kind: Kind, clients: u8, client: u8, k: u32) -> Change {
    let stride = clients.max(MIN_STRIDE);
    operation(kind, k.is_multiple_of(2), client, 1 + client + stride * (k as u8))
}

/// Returns the first or second operation of a type, with `value` if it takes one.
pub(crate) fn operation(kind: Kind, first: bool, client: u8, value: u8) -> Change {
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

/// Returns the k-th update of a client that adds key 2, and then adds and removes key 1 in turn.
fn change_of_two_keys(kind: Kind, clients: u8, client: u8, k: u32) -> Change {
    match (k, kind) {
        (0, Kind::LwwMap) => Change::Put(2, 1 + client),
        (0, _) => Change::Add(2),
        _ => change(kind, clients, client, k - 1),
    }
}

/// Returns the k-th update of a client that inserts each character before its previous one.
fn typed_backwards(client: u8, k: u32) -> Change {
    Change::Insert(0, char::from(b'a' + client + 5 * (k as u8)))
}

/// Simulation settings: every fault except disk loss and clock faults. Clients use any replica that
/// accepts their request, and stop after a while.
fn simulation(replicas: u8) -> SimulationConfig<Replication> {
    // A request function cannot capture the number of replicas, which is at most 5.
    let request =
        if replicas <= MIN_STRIDE { client_request::<MIN_STRIDE> } else { client_request::<5> };
    SimulationConfig::default()
        .lasts(6.s(), 20.s())
        .fault_kinds(FaultKinds { clocks: false, ..FaultKinds::ALL })
        .clients(replicas, request)
        .recovery_latency(Latency::MOST)
        .progress(invariants::equal())
}

/// Returns a simulated client's k-th request.
fn client_request<const CLIENTS: u8>(
    protocol: &Replication,
    client: ClientId,
    k: u32,
) -> Option<(To, Change)> {
    (k < 5).then(|| (To::Any, change(protocol.kind, CLIENTS, client.0, k)))
}

/// Returns the goals of each scenario.
fn goals(request: &ScenarioRequest<'_>, protocol: &Replication) -> Vec<Goal<Replication>> {
    // These scenarios have too few gossips for more than two replicas to become equal.
    if Setup::new(request).two_keys {
        return vec![invariants::merged_concurrent()];
    }
    let deltas = protocol.exchange == Exchange::Deltas;
    let volatile = protocol.memory == Memory::Nothing;
    let crashes = is_simulation(request) || request.get("crashes") > 0;
    let adds_win = matches!(protocol.kind, Kind::OrSet | Kind::Flag) && request.get("updates") > 1;
    applicable([
        (true, invariants::merged_concurrent()),
        (true, invariants::equal_after_concurrent_updates()),
        (request.get("replicas") > 2, invariants::relayed()),
        (deltas, invariants::acknowledged()),
        (adds_win, invariants::add_wins()),
        (Setup::new(request).backwards && request.get("updates") > 1, invariants::interleaved()),
        (volatile && crashes && request.get("updates") > 1, invariants::restarted_with_new_id()),
    ])
}
