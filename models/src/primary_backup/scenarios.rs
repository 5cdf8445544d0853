//! The scenarios: servers, workloads, faults and bounds under which they are checked.

use splitbrain::catalog::ScenarioRequest;
use splitbrain::settings::TimerBound;
use splitbrain::simulate::{FaultKinds, SimulationConfig};
use splitbrain::{ClientId, Faults, Goal, Invariant, NodeId, Scenario, To, Units};

use super::{Bug, Event, Input, Mode, PrimaryBackup, Request, Timer, invariants};
use crate::parts::counted;
use crate::parts::machine::Serial;

/// The display names of the nodes.
const NAMES: [&str; 10] = ["views", "n1", "n2", "n3", "n4", "n5", "n6", "n7", "n8", "n9"];

/// Builds a scenario.
pub(super) fn build(request: &ScenarioRequest<'_>) -> Result<Scenario<PrimaryBackup>, String> {
    if request.get("restarts") > request.get("crashes") {
        return Err("only a crashed node can restart: set `crashes` to `restarts` at least".into());
    }
    let bug = request.bug.and_then(Bug::named);
    let protocol =
        PrimaryBackup { mode: mode(request), backups: request.get("backups") as u8, bug };
    let servers = 1 + protocol.backups + request.get("spares") as u8;
    let nodes = usize::from(servers) + 1;
    let invariants = invariants_of(request, &protocol);
    let scenario = Scenario::new("primary_backup", protocol, nodes)
        .names(&NAMES[..nodes])
        .faults(faults(request))
        .may_crash((1..=servers).map(NodeId))
        .timer(
            "suspicions",
            |timer| matches!(timer, Timer::Dead(_)),
            TimerBound::Times(request.count("suspicions")),
        )
        .timer(
            "repeats",
            |timer| *timer == Timer::Repeat,
            TimerBound::Times(request.count("repeats")),
        )
        .simulation(if request.scenario == "storm-mixed" {
            mixed_simulation()
        } else {
            simulation()
        });
    let scenario = scripts(request).into_iter().fold(scenario, Scenario::client);
    let scenario = invariants.into_iter().fold(scenario, Scenario::invariant);
    Ok(goals(request).into_iter().fold(scenario, Scenario::goal))
}

fn mode(request: &ScenarioRequest<'_>) -> Mode {
    match request.get("mode") {
        0 => Mode::Synchronous,
        1 => Mode::SemiSynchronous,
        _ => Mode::Asynchronous,
    }
}

fn faults(request: &ScenarioRequest<'_>) -> Faults {
    Faults {
        crashes: request.count("crashes"),
        restarts: request.count("restarts"),
        duplicates: request.count("duplicates"),
        ..Faults::NONE
    }
}

/// Returns the client scripts.
fn scripts(request: &ScenarioRequest<'_>) -> Vec<Vec<(To, Input)>> {
    let make_request =
        |client, serial| Request { client: ClientId(client), serial: Serial(serial) };
    let updates = request.get("updates") as u8;
    let mut scripts: Vec<Vec<_>> = (0..updates)
        .map(|client| vec![(To::Any, Input::Update(make_request(client, 0)))])
        .collect();
    let queries = request.get("queries") as u32;
    scripts.push((0..queries).map(|k| (To::Any, Input::Query(make_request(updates, k)))).collect());
    scripts
}

/// Returns the invariants that the mode guarantees.
fn invariants_of(
    request: &ScenarioRequest<'_>,
    protocol: &PrimaryBackup,
) -> Vec<Invariant<PrimaryBackup>> {
    let mut all = vec![invariants::one_primary(protocol), invariants::replica_agreement()];
    match mode(request) {
        Mode::Synchronous | Mode::SemiSynchronous => {
            all.extend([invariants::durability(), counted::linearizability()]);
        }
        Mode::Asynchronous => {}
    }
    if request.scenario.starts_with("storm") || request.scenario == "reboot" {
        all.push(invariants::recovers());
    }
    all
}

/// Returns the goals of each scenario.
fn goals(request: &ScenarioRequest<'_>) -> Vec<Goal<PrimaryBackup>> {
    let simulated = request.scenario.starts_with("storm");
    let nonzero = |parameter| request.get(parameter) > 0 || simulated;
    let suspects = nonzero("suspicions");
    let (updates, has_backup) =
        (nonzero("updates"), request.get("backups") > 0 || nonzero("spares"));
    let transfers = updates
        && has_backup
        && (request.get("spares") > 0 || request.get("backups") > 1 && suspects);
    let reachable = [
        (updates, counted::updated()),
        (updates && nonzero("queries"), counted::queried()),
        (updates && has_backup && suspects, invariants::failed_over()),
        (has_backup && suspects, invariants::two_primaries()),
        (transfers, invariants::transferred()),
        (mode(request) == Mode::Asynchronous && suspects, invariants::acked_update_lost()),
    ];
    reachable.into_iter().filter_map(|(applies, goal)| applies.then_some(goal)).collect()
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
        .progress(counted::updated())
}
