//! The scenarios: the clients' programs, their timeouts and the crashes.

use splitbrain::catalog::ScenarioRequest;
use splitbrain::internal::tables::{applicable, model, parameters, scenarios};
use splitbrain::play::Highlights;
use splitbrain::simulate::{FaultKinds, SimulationConfig};
use splitbrain::{Goal, NodeId, Scenario, To, Units};

use super::Key::{X, Y};
use super::Program::{Deposit, Report, Transfer, Withdraw};
use super::bugs::BUGS;
use super::{Bug, FIRST_CLIENT, Percolator, Program, Timer, invariants};

model! {
    /// Percolator in the catalog.
    pub struct PercolatorModel for Percolator;

    name: "percolator",
    about: "Transactions with snapshot isolation over rows on different servers; readers clean up \
            the locks of clients that crashed.",
    source: "Peng & Dabek, Large-scale Incremental Processing Using Distributed Transactions and \
             Notifications, §2.2 (OSDI 2010); Fekete, O'Neil & O'Neil, A Read-Only Transaction \
             Anomaly Under Snapshot Isolation (SIGMOD Record 2004)",
    prose: include_str!("mod.rs"),
    picture: Some(("transfer", "rolled-forward")),
    highlights: Highlights { epochs: &["start"], ..Highlights::USUAL },
}

parameters! {
    /// whether transactions that write also lock what they only read
    for-update = 0 in 0..=1,
    /// times that a reader presumes a lock's owner dead
    clean-ups = 1 in 0..=10,
    /// times a request is sent again
    retries = 0 in 0..=10,
    /// number of crashes
    crashes = 0 in 0..=10,
    /// number of restarts; with 0, only clients crash
    restarts = 0 in 0..=10,
}

scenarios! {
    struct Setup {
        /// The transactions of each client. A simulation samples its own.
        programs: &'static [&'static [Program]] = &[&[], &[], &[]],
        /// Whether snapshot isolation allows these programs a non-serializable history.
        anomaly: bool = false,
        /// Whether to check serializability even without `for-update`.
        serializable: bool = false,
    }

    /// A client writes both rows; another reads them, and may presume the writer dead.
    explore "transfer" => { programs: &[&[Transfer(X)], &[Report(Y)]] },
    /// Two clients add to the same row.
    explore "counter" => { programs: &[&[Deposit(X)], &[Deposit(X)]] },
    /// A transfer finds its second row taken, and leaves its primary lock behind.
    explore "conflict" => { programs: &[&[Transfer(X)], &[Withdraw(Y)]] },
    /// A client crashes at any point of a transfer, and a reader cleans up after it.
    explore "crash" { crashes: 1, clean-ups: 2 } => { programs: &[&[Transfer(X)], &[Report(Y)]] },
    /// A transfer and a reader; one request is sent twice.
    explore "retry" { retries: 1 } => { programs: &[&[Transfer(X)], &[Report(Y)]] },
    /// Two clients read both rows and write one each. Both may commit.
    explore "skew" => { programs: &[&[Withdraw(X)], &[Withdraw(Y)]], anomaly: true },
    /// The same with reads for update: they are serializable.
    explore "on-call" { for-update: 1 }
        => { programs: &[&[Withdraw(X)], &[Withdraw(Y)]], anomaly: true, serializable: true },
    /// A withdrawal, a deposit and a report, with reads for update: they are serializable.
    explore "bank" { for-update: 1 } => {
        programs: &[&[Withdraw(X)], &[Deposit(Y), Report(X)]], anomaly: true, serializable: true,
    },
    /// Three clients transfer, withdraw and report; one of them may crash.
    deep "deep" { crashes: 1, clean-ups: 2 }
        => { programs: &[&[Transfer(X)], &[Withdraw(Y)], &[Report(Y)]] },
    /// Three clients, the rows and the oracle lose messages, are partitioned, pause, crash and
    /// restart.
    simulate "storm" { crashes: 1, restarts: 1 },
    /// The same with reads for update.
    simulate "storm-for-update" { crashes: 1, restarts: 1, for-update: 1 }
        => { serializable: true },
}

fn build(request: &ScenarioRequest<'_>) -> Result<Scenario<Percolator>, String> {
    let Setup { programs, serializable, .. } = Setup::new(request);
    let nodes = FIRST_CLIENT.index() + programs.len();
    let clients = (FIRST_CLIENT.index()..nodes).map(NodeId::at);
    let for_update = request.get("for-update") == 1;
    let protocol = Percolator { for_update, bug: request.bug.and_then(Bug::named) };
    let mut scenario = Scenario::new("percolator", protocol, nodes)
        .names(&["oracle", "x", "y", "n3", "n4", "n5"][..nodes])
        .faults(request.faults())
        .timer("retries", |timer| *timer == Timer::Retry, request.times("retries"))
        .timer("clean-ups", |timer| *timer == Timer::Patience, request.times("clean-ups"))
        .simulation(simulation_config())
        .invariant(invariants::read_committed())
        .invariant(invariants::snapshot_isolation())
        .invariant_if(for_update || serializable, invariants::serializable())
        .assuming(for_update, &["serializable"], "transactions read for update");
    // No transaction can finish without the oracle and the rows.
    if request.get("restarts") == 0 {
        scenario = scenario.may_crash(clients.clone());
    }
    for (client, programs) in clients.zip(programs).filter(|(_, programs)| !programs.is_empty()) {
        scenario = scenario.client(programs.iter().map(|program| (To::Node(client), *program)));
    }
    Ok(scenario.invariant(invariants::transactions_end()).with_goals(goals(request)))
}

/// Returns the goals that are reachable with these parameters.
fn goals(request: &ScenarioRequest<'_>) -> Vec<Goal<Percolator>> {
    let Setup { programs, anomaly, serializable } = Setup::new(request);
    let is_simulation = is_simulation(request);
    let for_update = request.get("for-update") == 1;
    let has_cleanups = is_simulation || request.get("clean-ups") > 0;
    let transfers = is_simulation || programs.concat().contains(&Transfer(X));
    applicable([
        (true, invariants::committed()),
        (has_cleanups || for_update && anomaly, invariants::aborted()),
        (has_cleanups && transfers, invariants::rolled_forward()),
        (has_cleanups && transfers, invariants::rolled_back()),
        (has_cleanups, invariants::presumed_dead()),
        (anomaly && !serializable && !for_update, invariants::write_skew()),
    ])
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
