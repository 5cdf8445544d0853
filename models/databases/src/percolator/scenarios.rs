//! The scenarios: the clients' programs, their timeouts and the crashes.

use splitbrain::catalog::{
    Adapter, Engine, Listed, ModelInfo, Parameter, ScenarioInfo, ScenarioRequest,
};
use splitbrain::play::Highlights;
use splitbrain::settings::TimerBound;
use splitbrain::simulate::{FaultKinds, SimulationConfig};
use splitbrain::{Faults, Goal, NodeId, Scenario, To, Units};

use super::Key::{X, Y};
use super::Program::{Deposit, Report, Transfer, Withdraw};
use super::bugs::BUGS;
use super::{Bug, FIRST_CLIENT, Percolator, Program, Timer, invariants};

/// Percolator in the catalog.
#[derive(Clone, Copy, Debug)]
pub struct PercolatorModel;

impl Listed for PercolatorModel {
    type Protocol = Percolator;

    const INFO: ModelInfo<Percolator> = ModelInfo {
        name: "percolator",
        about: "Transactions with snapshot isolation over rows on different servers; readers clean \
                up the locks of clients that crashed.",
        source: "Peng & Dabek, Large-scale Incremental Processing Using Distributed Transactions \
                 and Notifications, §2.2 (OSDI 2010); Fekete, O'Neil & O'Neil, A Read-Only \
                 Transaction Anomaly Under Snapshot Isolation (SIGMOD Record 2004)",
        prose: include_str!("mod.rs"),
        picture: Some(("transfer", "rolled-forward")),
        highlights: Highlights { epochs: &["start"], ..Highlights::USUAL },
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

/// Returns the programs that each client runs in order. Simulations choose theirs at random.
fn programs(scenario: &str) -> &'static [&'static [Program]] {
    match scenario {
        "counter" => &[&[Deposit(X)], &[Deposit(X)]],
        "transfer" | "crash" | "retry" => &[&[Transfer(X)], &[Report(Y)]],
        "conflict" => &[&[Transfer(X)], &[Withdraw(Y)]],
        "skew" | "on-call" => &[&[Withdraw(X)], &[Withdraw(Y)]],
        "bank" => &[&[Withdraw(X)], &[Deposit(Y), Report(X)]],
        "deep" => &[&[Transfer(X)], &[Withdraw(Y)], &[Report(Y)]],
        _ => &[&[], &[], &[]],
    }
}

fn build(request: &ScenarioRequest<'_>) -> Result<Scenario<Percolator>, String> {
    let programs = programs(request.scenario);
    let nodes = FIRST_CLIENT.index() + programs.len();
    let clients = (FIRST_CLIENT.index()..nodes).map(NodeId::at);
    let for_update = request.get("for-update") == 1;
    let protocol = Percolator { for_update, bug: request.bug.and_then(Bug::named) };
    let mut scenario = Scenario::new("percolator", protocol, nodes)
        .names(&["oracle", "x", "y", "n3", "n4", "n5"][..nodes])
        .faults(Faults {
            crashes: request.count("crashes"),
            restarts: request.count("restarts"),
            ..Faults::NONE
        })
        .timer(
            "retries",
            |timer| *timer == Timer::Retry,
            TimerBound::Times(request.count("retries")),
        )
        .timer(
            "clean-ups",
            |it| *it == Timer::Patience,
            TimerBound::Times(request.count("clean-ups")),
        )
        .simulation(simulation_config())
        .invariant(invariants::read_committed())
        .invariant(invariants::snapshot_isolation());
    // The scenarios about serializability check it whatever their parameters.
    if for_update || ["on-call", "bank", "storm-for-update"].contains(&request.scenario) {
        scenario = scenario.invariant(invariants::serializable());
    }
    // No transaction can finish without the oracle and the rows.
    if request.get("restarts") == 0 {
        scenario = scenario.may_crash(clients.clone());
    }
    for (client, programs) in clients.zip(programs).filter(|(_, programs)| !programs.is_empty()) {
        scenario = scenario.client(programs.iter().map(|program| (To::Node(client), *program)));
    }
    let scenario = scenario.invariant(invariants::transactions_end());
    Ok(goals(request).into_iter().fold(scenario, Scenario::goal))
}

const PARAMETERS: &[Parameter] = &[
    Parameter {
        name: "for-update",
        about: "whether transactions that write also lock what they only read",
        default: 0,
        range: 0..=1,
    },
    Parameter {
        name: "clean-ups",
        about: "times that a reader presumes a lock's owner dead",
        default: 1,
        range: 0..=10,
    },
    Parameter {
        name: "retries",
        about: "times a request is sent again",
        default: 0,
        range: 0..=10,
    },
    Parameter { name: "crashes", about: "number of crashes", default: 0, range: 0..=10 },
    Parameter {
        name: "restarts",
        about: "number of restarts; with 0, only clients crash",
        default: 0,
        range: 0..=10,
    },
];

const SCENARIOS: &[ScenarioInfo] = &[
    ScenarioInfo {
        name: "transfer",
        about: "A client writes both rows; another reads them, and may presume the writer dead.",
        engine: Engine::Explore,
        settings: &[],
    },
    ScenarioInfo {
        name: "counter",
        about: "Two clients add to the same row.",
        engine: Engine::Explore,
        settings: &[],
    },
    ScenarioInfo {
        name: "conflict",
        about: "A transfer finds its second row taken, and leaves its primary lock behind.",
        engine: Engine::Explore,
        settings: &[],
    },
    ScenarioInfo {
        name: "crash",
        about: "A client crashes at any point of a transfer, and a reader cleans up after it.",
        engine: Engine::Explore,
        settings: &[("crashes", 1), ("clean-ups", 2)],
    },
    ScenarioInfo {
        name: "retry",
        about: "A transfer and a reader; one request is sent twice.",
        engine: Engine::Explore,
        settings: &[("retries", 1)],
    },
    ScenarioInfo {
        name: "skew",
        about: "Two clients read both rows and write one each. Both may commit.",
        engine: Engine::Explore,
        settings: &[],
    },
    ScenarioInfo {
        name: "on-call",
        about: "The same with reads for update: they are serializable.",
        engine: Engine::Explore,
        settings: &[("for-update", 1)],
    },
    ScenarioInfo {
        name: "bank",
        about: "A withdrawal, a deposit and a report, with reads for update: they are serializable.",
        engine: Engine::Explore,
        settings: &[("for-update", 1)],
    },
    ScenarioInfo {
        name: "deep",
        about: "Three clients transfer, withdraw and report; one of them may crash.",
        engine: Engine::ExploreDeep,
        settings: &[("crashes", 1), ("clean-ups", 2)],
    },
    ScenarioInfo {
        name: "storm",
        about: "Three clients, the rows and the oracle lose messages, are partitioned, pause, \
                crash and restart.",
        engine: Engine::Simulate,
        settings: &[("crashes", 1), ("restarts", 1)],
    },
    ScenarioInfo {
        name: "storm-for-update",
        about: "The same with reads for update.",
        engine: Engine::Simulate,
        settings: &[("crashes", 1), ("restarts", 1), ("for-update", 1)],
    },
];

/// Returns the goals that are reachable with these parameters.
fn goals(request: &ScenarioRequest<'_>) -> Vec<Goal<Percolator>> {
    let (is_simulation, for_update) =
        (request.scenario.starts_with("storm"), request.get("for-update") == 1);
    let matches = |names: &[&str]| names.contains(&request.scenario);
    let has_cleanups = is_simulation || request.get("clean-ups") > 0;
    let transfers = is_simulation || matches(&["transfer", "crash", "retry", "conflict", "deep"]);
    let reachable = [
        (true, invariants::committed()),
        (
            has_cleanups || for_update && matches(&["skew", "on-call", "bank"]),
            invariants::aborted(),
        ),
        (has_cleanups && transfers, invariants::rolled_forward()),
        (has_cleanups && transfers, invariants::rolled_back()),
        (has_cleanups, invariants::presumed_dead()),
        (matches(&["skew"]) && !for_update, invariants::write_skew()),
    ];
    reachable.into_iter().filter_map(|(matches, goal)| matches.then_some(goal)).collect()
}

/// The maximum number of transactions per client in a simulation. The monitors keep them all.
const TRANSACTIONS: u32 = 10;

/// The simulation settings.
fn simulation_config() -> SimulationConfig<Percolator> {
    SimulationConfig::default()
        .lasts(10.s(), 10.s())
        .fault_kinds(FaultKinds { clocks: false, ..FaultKinds::ALL })
        .operations(3, &["deposit", "withdraw", "transfer", "report"], 2, |_, sampled| {
            let key = if sampled.key == 0 { X } else { Y };
            let program = match sampled.operation {
                "deposit" => Deposit(key),
                "withdraw" => Withdraw(key),
                "transfer" => Transfer(key),
                _ => Report(key),
            };
            let client = NodeId(FIRST_CLIENT.0 + sampled.client.0 % 3);
            (sampled.number < TRANSACTIONS).then_some((To::Node(client), program))
        })
}
