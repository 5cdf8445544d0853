//! The scenarios: servers, workloads, faults and bounds under which they are checked.

use splitbrain::catalog::ScenarioRequest;
use splitbrain::internal::tables::{applicable, model, parameters, scenarios};
use splitbrain::simulate::{FaultKinds, Latency, SimulationConfig};
use splitbrain::{Goal, NodeId, Scenario, To, Units};

use super::bugs::BUGS;
use super::{Bug, Event, Input, Mode, PrimaryBackup, Request, Timer, invariants};
use crate::parts::counted;
use crate::parts::machine::Serial;

model! {
    /// Primary-backup replication in the catalog.
    pub struct PrimaryBackupModel for PrimaryBackup;

    name: "primary_backup",
    about: "A primary and its backups under a view service: synchronous, semi-synchronous and \
            asynchronous, with failover, state transfer and fenced old primaries.",
    source: "Budhiraja, Marzullo, Schneider & Toueg, The Primary-Backup Approach (1993); MIT \
             6.824, Lab 2: Primary/Backup Key/Value Service (2013 to 2015)",
    prose: include_str!("mod.rs"),
    picture: Some(("small", "updated")),
}

parameters! {
    /// When the primary answers: 0 synchronous, 1 semi-synchronous, 2 asynchronous.
    mode = 0 in 0..=2,
    /// Backups in the first view.
    backups = 1 in 0..=5,
    /// Servers that ask to join.
    spares = 0 in 0..=3,
    /// Updates, each from a separate client.
    updates = 2 in 0..=8,
    /// Sequential queries by one client.
    queries = 1 in 0..=8,
    /// The number of times that the view service suspects a server, rightly or not.
    suspicions = 0 in 0..=8,
    /// Retransmissions of messages that may be lost.
    repeats = 0 in 0..=8,
    /// Servers that crash.
    crashes = 0 in 0..=8,
    /// Servers that restart.
    restarts = 0 in 0..=8,
    /// Duplicated messages.
    duplicates = 0 in 0..=5,
}

scenarios! {
    struct Setup {
        /// Whether an exploration checks recovery after faults stop, as every simulation does.
        recovery: bool = false,
        /// Whether the first client sends its update twice.
        retry: bool = false,
        /// Whether to check that updates are answered, and that a failover stays possible.
        availability: bool = false,
        /// Builds the simulation settings.
        simulation: fn() -> SimulationConfig<PrimaryBackup> = simulation,
    }

    /// One backup, two updates and a query, without suspicions.
    explore "small",
    /// The view service suspects a server, rightly or not, and the backup takes over.
    explore "failover" { suspicions: 1, queries: 2 },
    /// Two backups, and one server that is suspected.
    explore "failover-two" { backups: 2, suspicions: 1 },
    /// Two backups, of which the primary waits for the first.
    explore "semi" { mode: 1, backups: 2, suspicions: 1 },
    /// The primary answers at once, so acknowledged updates may be lost.
    explore "async" { mode: 2, backups: 2, suspicions: 1 },
    /// A new backup receives the history during updates; then the primary is suspected.
    explore "join" { backups: 0, spares: 1, suspicions: 1 },
    /// A second backup receives the history, and two servers are suspected.
    explore "join-two" { spares: 1, suspicions: 2, updates: 1 },
    /// A message arrives twice, and a server is suspected.
    explore "copies" { suspicions: 1, duplicates: 1, queries: 2 },
    /// A server crashes and restarts, and lost messages may be resent.
    explore "return" { updates: 1, suspicions: 1, crashes: 1, restarts: 1, repeats: 1 },
    /// A server crashes and restarts before it is suspected, and the system recovers.
    explore "reboot" { crashes: 1, restarts: 1 } => { recovery: true },
    /// A backup joins, a server is suspected, messages are resent, and the client retries.
    explore "wide" { backups: 0, spares: 1, updates: 1, suspicions: 1, repeats: 1 }
        => { retry: true, availability: true },
    /// Two backups join a lone primary during an update, and a server is suspected.
    explore "wide-two" { backups: 0, spares: 2, updates: 1, queries: 0, suspicions: 1 }
        => { availability: true },
    /// Three backups, which learn of a failover at different times while both primaries get queries.
    wide "wide-three" { backups: 3, updates: 1, queries: 2, suspicions: 1 },
    /// Two backups, two suspicions, and a server that rejoins as a backup.
    deep "deep" { backups: 2, suspicions: 2, repeats: 1 },
    /// Like `deep`, but the primary waits only for the first backup.
    deep "deep-semi" { mode: 1, backups: 2, suspicions: 2, repeats: 1 },
    /// Old primaries return as backups, and may take over again.
    deep "deep-return" { updates: 1, suspicions: 3, repeats: 3 },
    /// Three servers lose messages, are partitioned, pause, crash and restart.
    simulate "storm" { backups: 1, spares: 1, crashes: 1, restarts: 1 },
    /// Like `storm`, with four servers and a primary that waits only for the first backup.
    simulate "storm-semi" { mode: 1, backups: 2, spares: 1, crashes: 1, restarts: 1 },
    /// Like `storm`, but the primary waits for no backup.
    simulate "storm-async" { mode: 2, backups: 2, crashes: 1, restarts: 1 }
        => { simulation: async_simulation },
    /// Three servers with varied clients: update-heavy, query-heavy, and some that do not wait for
    /// answers.
    simulate "storm-mixed" { backups: 1, spares: 1, crashes: 1, restarts: 1 }
        => { simulation: mixed_simulation },
}

/// The display names of the nodes.
const NAMES: [&str; 10] = ["views", "n1", "n2", "n3", "n4", "n5", "n6", "n7", "n8", "n9"];

/// Builds a scenario.
fn build(request: &ScenarioRequest<'_>) -> Result<Scenario<PrimaryBackup>, String> {
    if request.get("restarts") > request.get("crashes") {
        return Err("only a crashed node can restart: set `crashes` to `restarts` at least".into());
    }
    let bug = request.bug.and_then(Bug::named);
    let protocol =
        PrimaryBackup { mode: mode(request), backups: request.get("backups") as u8, bug };
    let servers = 1 + protocol.backups + request.get("spares") as u8;
    let nodes = usize::from(servers) + 1;
    let one_primary = invariants::one_primary(&protocol);
    let waits_for_backup = protocol.mode != Mode::Asynchronous;
    let recovery = is_simulation(request) || Setup::new(request).recovery;
    let availability = Setup::new(request).availability;
    let mut scripts = counted::scripts(request, Input::Update, Input::Query);
    if Setup::new(request).retry && request.get("updates") > 0 {
        scripts[0].extend_from_within(..);
    }
    let is_reliable = availability && request.get("crashes") == 0;
    let mut simulation = (Setup::new(request).simulation)();
    if is_reliable {
        simulation.kinds = Some(FaultKinds { pauses: true, ..FaultKinds::NONE });
    }
    Ok(Scenario::new("primary_backup", protocol, nodes)
        .names(&NAMES[..nodes])
        .faults(request.faults())
        .may_crash((1..=servers).map(NodeId))
        .timer("suspicions", |timer| matches!(timer, Timer::Dead(_)), request.times("suspicions"))
        .timer("repeats", |timer| *timer == Timer::Repeat, request.times("repeats"))
        .simulation(simulation)
        .with_clients(scripts)
        .invariant(one_primary)
        .invariant(invariants::replica_agreement())
        .invariant_if(waits_for_backup, invariants::durability())
        .invariant_if(waits_for_backup, counted::linearizability())
        .invariant_if(recovery, invariants::recovers())
        .invariant_if(availability, invariants::can_fail_over())
        .invariant_if(is_reliable, invariants::all_answered())
        .assuming(request.crashed_nodes_restart(), &["recovers"], "crashed servers restart")
        .with_goals(goals(request)))
}

fn mode(request: &ScenarioRequest<'_>) -> Mode {
    match request.get("mode") {
        0 => Mode::Synchronous,
        1 => Mode::SemiSynchronous,
        _ => Mode::Asynchronous,
    }
}

/// Returns the goals of each scenario.
fn goals(request: &ScenarioRequest<'_>) -> Vec<Goal<PrimaryBackup>> {
    let simulated = is_simulation(request);
    let nonzero = |parameter| request.get(parameter) > 0 || simulated;
    let suspects = nonzero("suspicions");
    let updates = nonzero("updates");
    let has_backup = request.get("backups") > 0 || nonzero("spares");
    let transfers = updates
        && has_backup
        && (request.get("spares") > 0 || request.get("backups") > 1 && suspects);
    applicable([
        (updates, counted::updated()),
        (updates && nonzero("queries"), counted::queried()),
        (updates && has_backup && suspects, invariants::failed_over()),
        (has_backup && suspects, invariants::two_primaries()),
        (transfers, invariants::transferred()),
        (mode(request) == Mode::Asynchronous && suspects, invariants::acked_update_lost()),
    ])
}

/// Simulation settings with varied clients: each run samples the share of updates, whether clients
/// wait for answers, and how they retry.
fn mixed_simulation() -> SimulationConfig<PrimaryBackup> {
    simulation().operations(3, &["query", "update"], 1, |_, op| {
        let request = Request { client: op.client, serial: Serial(op.number) };
        let input = match op.operation {
            "update" => Input::Update(request),
            _ => Input::Query(request),
        };
        Some((To::Any, input))
    })
}

/// Simulation settings in which busy clients mostly query. An asynchronous primary never slows them
/// down, and the check of recovery runs out of memory if a backup lacks thousands of updates.
fn async_simulation() -> SimulationConfig<PrimaryBackup> {
    simulation().clients(3, |_, client, k| {
        let request = Request { client, serial: Serial(k) };
        let period = if k < 100 { 2 } else { 50 };
        let input = if k % period == 0 { Input::Update(request) } else { Input::Query(request) };
        Some((To::Any, input))
    })
}

/// The simulation settings.
fn simulation() -> SimulationConfig<PrimaryBackup> {
    SimulationConfig::default()
        .lasts(30.s(), 60.s())
        .fault_kinds(FaultKinds::ALL)
        .clients(3, |_, client, k| {
            let request = Request { client, serial: Serial(k) };
            Some((To::Any, if k % 2 == 0 { Input::Update(request) } else { Input::Query(request) }))
        })
        .answered(|event| match event {
            Event::Updated { request, .. } | Event::Queried { request, .. } => {
                Some((request.client, request.serial.0))
            }
            Event::Acts(_) | Event::Transferred => None,
        })
        .recovery_latency(Latency::MOST)
        .progress(counted::updated())
}
