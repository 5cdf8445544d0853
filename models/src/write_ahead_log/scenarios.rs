//! The scenarios for the write-ahead log.

use splitbrain::catalog::ScenarioRequest;
use splitbrain::internal::tables::{applicable, model, parameters, scenarios};
use splitbrain::simulate::{FaultKinds, Latency, SimulationConfig};
use splitbrain::{ClientId, Goal, NodeId, Scenario, To};

use super::bugs::BUGS;
use super::{Bug, Input, Key, Value, WriteAheadLog, invariants};

model! {
    /// The write-ahead log in the catalog.
    pub struct WriteAheadLogModel for WriteAheadLog;

    name: "write_ahead_log",
    about: "A store with a write-ahead log: group commit, recovery from a torn log, and \
            checkpoints.",
    source: "Gray & Reuter, Transaction Processing (1993); DeWitt et al., Implementation \
             Techniques for Main Memory Database Systems (SIGMOD 1984); Mohan et al., ARIES (TODS \
             1992); Pillai et al., All File Systems Are Not Created Equal (OSDI 2014)",
    prose: include_str!("mod.rs"),
    picture: Some(("checkpoint", "image-and-log")),
}

parameters! {
    /// Clients that write.
    writers = 2 in 1..=4,
    /// Writes per writer.
    writes = 1 in 1..=100,
    /// Reads by one additional client.
    reads = 0 in 0..=100,
    /// Keys, which are written in turn.
    keys = 1 in 1..=100,
    /// Records between checkpoints. 0: no checkpoints.
    checkpoint = 0 in 0..=1_000,
    /// Crashes.
    crashes = 1 in 0..=10,
    /// Restarts.
    restarts = 1 in 0..=10,
}

scenarios! {
    /// Three clients write two keys in groups, and the power fails.
    explore "crash" { writers: 3, writes: 2, keys: 2 },
    /// The power fails again after the recovery.
    explore "again" { writes: 2, crashes: 2, restarts: 2 },
    /// A client reads what two others write, across two crashes.
    explore "reads" { reads: 2, crashes: 2, restarts: 2 },
    /// Checkpoints replace the log, and the power fails twice.
    explore "checkpoint" { writes: 2, checkpoint: 1, crashes: 2, restarts: 2 },
    /// Two clients write two keys and one reads, with checkpoints, across two crashes.
    deep "deep" { writes: 3, reads: 2, keys: 2, checkpoint: 2, crashes: 2, restarts: 2 },
    /// Three clients, while the power fails and the process dies or pauses.
    simulate "storm" { writers: 3, reads: 1, checkpoint: 3 },
}

fn build(request: &ScenarioRequest<'_>) -> Result<Scenario<WriteAheadLog>, String> {
    let bug = request.bug.and_then(Bug::named);
    let checkpoint = u32::from(request.count("checkpoint"));
    let mut scenario = Scenario::new("write_ahead_log", WriteAheadLog { checkpoint, bug }, 1)
        .names(&["server"])
        .faults(request.faults())
        .simulation(simulation())
        .invariant(invariants::durability())
        .invariant(invariants::validity())
        .invariant(invariants::prefix_order())
        .invariant(invariants::linearizability());
    for client in (0..=request.count("writers") as u8).map(ClientId) {
        scenario = scenario.client(script(request, client));
    }
    // A server that stays down answers no client.
    Ok(scenario
        .invariant_if(
            request.get("crashes") == 0 || request.get("restarts") > 0,
            invariants::eventually_written(),
        )
        .assuming(request.crashed_nodes_restart(), &["written-in-the-end"], "the server restarts")
        .with_goals(goals(request)))
}

/// Returns the unique value of a client's k-th write.
fn value(ClientId(client): ClientId, k: u32) -> Value {
    Value(10 * (k + 1) + u32::from(client))
}

/// Returns a client's script for exploration. The last client reads, and the others write.
fn script(request: &ScenarioRequest<'_>, client: ClientId) -> Vec<(To, Input)> {
    let reads = request.get("writers") == u64::from(client.0);
    let times = request.count(if reads { "reads" } else { "writes" });
    let to_input = |k: u16| {
        let key = Key(((u16::from(client.0) + k) % request.count("keys")) as u8);
        let input = if reads {
            Input::Get(client, key)
        } else {
            Input::Put(client, key, value(client, u32::from(k)))
        };
        (To::Node(NodeId(0)), input)
    };
    (0..times).map(to_input).collect()
}

/// Returns the goals that are reachable with these parameters.
fn goals(request: &ScenarioRequest<'_>) -> Vec<Goal<WriteAheadLog>> {
    let simulated = is_simulation(request);
    let writes = request.get("writers") * request.get("writes");
    let interval = request.get("checkpoint");
    let recovers = simulated || request.get("crashes") > 0 && request.get("restarts") > 0;
    applicable([
        (true, invariants::answered()),
        // Two more clients must write while the first one's sync is in progress.
        (request.get("writers") > 2, invariants::group_commit()),
        (recovers, invariants::lost()),
        (recovers, invariants::found()),
        (recovers, invariants::torn()),
        (interval > 0 && (simulated || writes >= interval), invariants::checkpointed()),
        (interval > 0 && recovers && (simulated || writes > interval), invariants::redone()),
    ])
}

/// The simulation settings.
fn simulation() -> SimulationConfig<WriteAheadLog> {
    let kinds = FaultKinds { power: true, crashes: true, pauses: true, ..FaultKinds::NONE };
    SimulationConfig::default()
        .fault_kinds(kinds)
        .clients(3, client_request)
        .recovery_latency(Latency::MOST)
        .progress(invariants::answered())
}

/// Returns a simulated client's request: two writes, then a read. The keys change over time,
/// because an operation cut off by a crash stays pending forever and monitors keep a key's whole
/// history.
fn client_request(_: &WriteAheadLog, client: ClientId, k: u32) -> Option<(To, Input)> {
    let key = Key((k / 20 * 3 + (u32::from(client.0) + k) % 3) as u8);
    let input = match k % 3 {
        2 => Input::Get(client, key),
        _ => Input::Put(client, key, value(client, k)),
    };
    Some((To::Node(NodeId(0)), input))
}
