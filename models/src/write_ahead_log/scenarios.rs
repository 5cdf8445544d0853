//! The scenarios for the write-ahead log.

use splitbrain::catalog::{
    Adapter, Engine, Listed, ModelInfo, Parameter, ScenarioInfo, ScenarioRequest,
};
use splitbrain::simulate::{FaultKinds, SimulationConfig};
use splitbrain::{ClientId, Faults, Goal, NodeId, Scenario, To, Units};

use super::bugs::BUGS;
use super::{Bug, Input, Key, Value, WriteAheadLog, invariants};

/// The write-ahead log in the catalog.
#[derive(Clone, Copy, Debug)]
pub struct WriteAheadLogModel;

impl Listed for WriteAheadLogModel {
    type Protocol = WriteAheadLog;

    const INFO: ModelInfo<WriteAheadLog> = ModelInfo {
        name: "write_ahead_log",
        about: "A store with a write-ahead log: group commit, recovery from a torn log, and \
                checkpoints.",
        source: "Gray & Reuter, Transaction Processing (1993); DeWitt et al., Implementation \
                 Techniques for Main Memory Database Systems (SIGMOD 1984); Mohan et al., ARIES \
                 (TODS 1992); Pillai et al., All File Systems Are Not Created Equal (OSDI 2014)",
        prose: include_str!("mod.rs"),
        picture: Some(("checkpoint", "image-and-log")),
        parameters: PARAMETERS,
        scenarios: SCENARIOS,
        bugs: BUGS,
        ..ModelInfo::new(build)
    };

    #[inline(never)]
    fn adapter() -> Adapter<Self::Protocol> {
        Adapter::new()
    }
}

fn build(request: &ScenarioRequest<'_>) -> Result<Scenario<WriteAheadLog>, String> {
    let bug = request.bug.and_then(Bug::named);
    let checkpoint = u32::from(request.count("checkpoint"));
    let mut scenario = Scenario::new("write_ahead_log", WriteAheadLog { checkpoint, bug }, 1)
        .names(&["server"])
        .faults(Faults {
            crashes: request.count("crashes"),
            restarts: request.count("restarts"),
            ..Faults::NONE
        })
        .simulation(simulation())
        .invariant(invariants::durability())
        .invariant(invariants::validity())
        .invariant(invariants::prefix_order())
        .invariant(invariants::linearizability());
    for client in (0..=request.count("writers") as u8).map(ClientId) {
        scenario = scenario.client(script(request, client));
    }
    // A server that stays down answers no client.
    if request.get("crashes") == 0 || request.get("restarts") > 0 {
        scenario = scenario.invariant(invariants::eventually_written());
    }
    Ok(goals(request).into_iter().fold(scenario, Scenario::goal))
}

const PARAMETERS: &[Parameter] = &[
    Parameter { name: "writers", about: "Clients that write.", default: 2, range: 1..=4 },
    Parameter { name: "writes", about: "Writes per writer.", default: 1, range: 1..=100 },
    Parameter {
        name: "reads",
        about: "Reads by one additional client.",
        default: 0,
        range: 0..=100,
    },
    Parameter {
        name: "keys",
        about: "Keys, which are written in turn.",
        default: 1,
        range: 1..=100,
    },
    Parameter {
        name: "checkpoint",
        about: "Records between checkpoints. 0: no checkpoints.",
        default: 0,
        range: 0..=1_000,
    },
    Parameter { name: "crashes", about: "Crashes.", default: 1, range: 0..=10 },
    Parameter { name: "restarts", about: "Restarts.", default: 1, range: 0..=10 },
];

const SCENARIOS: &[ScenarioInfo] = &[
    ScenarioInfo {
        name: "crash",
        about: "Three clients write two keys in groups, and the power fails.",
        engine: Engine::Explore,
        settings: &[("writers", 3), ("writes", 2), ("keys", 2)],
    },
    ScenarioInfo {
        name: "again",
        about: "The power fails again after the recovery.",
        engine: Engine::Explore,
        settings: &[("writes", 2), ("crashes", 2), ("restarts", 2)],
    },
    ScenarioInfo {
        name: "reads",
        about: "A client reads what two others write, across two crashes.",
        engine: Engine::Explore,
        settings: &[("reads", 2), ("crashes", 2), ("restarts", 2)],
    },
    ScenarioInfo {
        name: "checkpoint",
        about: "Checkpoints replace the log, and the power fails twice.",
        engine: Engine::Explore,
        settings: &[("writes", 2), ("checkpoint", 1), ("crashes", 2), ("restarts", 2)],
    },
    ScenarioInfo {
        name: "deep",
        about: "Two clients write two keys and one reads, with checkpoints, across two crashes.",
        engine: Engine::ExploreDeep,
        settings: &[
            ("writes", 3),
            ("reads", 2),
            ("keys", 2),
            ("checkpoint", 2),
            ("crashes", 2),
            ("restarts", 2),
        ],
    },
    ScenarioInfo {
        name: "storm",
        about: "Three clients, while the power fails and the process dies or pauses.",
        engine: Engine::Simulate,
        settings: &[("writers", 3), ("reads", 1), ("checkpoint", 3)],
    },
];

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
        let input = match reads {
            true => Input::Get(client, key),
            false => Input::Put(client, key, value(client, u32::from(k))),
        };
        (To::Node(NodeId(0)), input)
    };
    (0..times).map(to_input).collect()
}

/// Returns the goals that are reachable with these parameters.
fn goals(request: &ScenarioRequest<'_>) -> Vec<Goal<WriteAheadLog>> {
    let simulated = request.scenario == "storm";
    let (writes, interval) =
        (request.get("writers") * request.get("writes"), request.get("checkpoint"));
    let recovers = simulated || request.get("crashes") > 0 && request.get("restarts") > 0;
    let reachable = [
        (true, invariants::answered()),
        // Two more clients must write while the first one's sync is in progress.
        (request.get("writers") > 2, invariants::group_commit()),
        (recovers, invariants::lost()),
        (recovers, invariants::found()),
        (recovers, invariants::torn()),
        (interval > 0 && (simulated || writes >= interval), invariants::checkpointed()),
        (interval > 0 && recovers && (simulated || writes > interval), invariants::redone()),
    ];
    reachable.into_iter().filter_map(|(applies, goal)| applies.then_some(goal)).collect()
}

/// The simulation settings.
fn simulation() -> SimulationConfig<WriteAheadLog> {
    let kinds = FaultKinds { power: true, crashes: true, pauses: true, ..FaultKinds::NONE };
    SimulationConfig::default()
        .lasts(20.s(), 20.s())
        .fault_kinds(kinds)
        .clients(3, client_request)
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
