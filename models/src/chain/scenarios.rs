//! The scenarios: chains, workloads, faults and bounds under which they are checked.

use splitbrain::catalog::ScenarioRequest;
use splitbrain::settings::TimerBound;
use splitbrain::simulate::{FaultKinds, SimulationConfig};
use splitbrain::{ClientId, Faults, Goal, Invariant, NodeId, Scenario, To, Units};

use super::{Bug, Chain, Event, Input, MASTER, Request, Timer, invariants};
use crate::parts::counted;
use crate::parts::detector::Suspect;
use crate::parts::machine::Serial;

/// The display names of the nodes.
const NAMES: [&str; 12] =
    ["master", "n1", "n2", "n3", "n4", "n5", "n6", "n7", "n8", "n9", "n10", "n11"];

/// Builds a scenario.
pub(super) fn build(request: &ScenarioRequest<'_>) -> Result<Scenario<Chain>, String> {
    let (members, spares) = (request.get("members") as u8, request.get("spares") as u8);
    if request.get("restarts") > request.get("crashes") {
        return Err("only a crashed node can restart: set `crashes` to `restarts` at least".into());
    }
    let bug = request.bug.and_then(Bug::named);
    let protocol = Chain { members, apportioned: request.get("apportioned") == 1, bug };
    let servers = members + spares;
    let nodes = usize::from(servers) + 1;
    let scenario = Scenario::new("chain", protocol, nodes)
        .names(&NAMES[..nodes])
        .faults(faults(request))
        .may_crash((1..=servers).map(NodeId))
        .timer(
            "repeats",
            |timer| *timer == Timer::Repeat,
            TimerBound::Times(request.count("repeats")),
        )
        .input_guard_about(subject, |input, node| match input {
            Input::Report(_) => !node.up,
            Input::Update(_) | Input::Query(_) => true,
        })
        .simulation(simulation(request));
    let scenario = scripts(request, servers).into_iter().fold(scenario, Scenario::client);
    let scenario = invariants_of(request).into_iter().fold(scenario, Scenario::invariant);
    Ok(goals(request).into_iter().fold(scenario, Scenario::goal))
}

/// Returns the node that an input concerns. For a report, that is the suspected server.
fn subject(input: &Input) -> NodeId {
    match input {
        Input::Report(Suspect(server)) => *server,
        Input::Update(_) | Input::Query(_) => MASTER,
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

/// Returns the client scripts. The failure detector is one more client for each server, which
/// reports it once per possible crash.
fn scripts(request: &ScenarioRequest<'_>, servers: u8) -> Vec<Vec<(To, Input)>> {
    let make_request =
        |client, serial| Request { client: ClientId(client), serial: Serial(serial) };
    let updates = request.get("updates") as u8;
    let mut scripts: Vec<Vec<_>> = (0..updates)
        .map(|client| vec![(To::Any, Input::Update(make_request(client, 0)))])
        .collect();
    let queries = request.get("queries") as u32;
    scripts.push((0..queries).map(|k| (To::Any, Input::Query(make_request(updates, k)))).collect());
    if request.get("crashes") > 0 {
        for server in (1..=servers).map(NodeId) {
            let report = (To::Node(MASTER), Input::Report(Suspect(server)));
            scripts.push(vec![report; usize::from(request.count("crashes"))]);
        }
    }
    scripts
}

/// Quiescence invariants are checked where links are reliable, as in the paper. Message loss needs
/// retransmission, so simulations check timed recovery instead. They are not checked where servers
/// both join and fail, because obsolete messages can then be dropped, which leaves one state in a
/// hundred.
fn invariants_of(request: &ScenarioRequest<'_>) -> Vec<Invariant<Chain>> {
    let simulated = request.scenario.starts_with("storm");
    let mut all = vec![
        invariants::update_propagation(),
        invariants::clean_is_everywhere(),
        invariants::durability(),
        counted::linearizability(),
    ];
    let skip_quiescence = ["joins", "join-return", "join-returns"].contains(&request.scenario);
    if is_reliable(request) && !skip_quiescence {
        all.extend([invariants::all_pass_on(), invariants::all_clean()]);
    }
    if simulated || request.scenario == "joins" {
        all.push(invariants::recovers());
    }
    // A server that stays down never rejoins the chain.
    let all_restart = request.get("crashes") == 0 || request.get("restarts") > 0;
    if all_restart && ["joins", "return", "storm"].contains(&request.scenario) {
        all.push(invariants::whole_in_the_end());
    }
    all
}

/// Returns whether links between running servers are reliable.
fn is_reliable(request: &ScenarioRequest<'_>) -> bool {
    !request.scenario.starts_with("storm") || request.scenario == "storm-fail-stop"
}

/// Returns the goals of each scenario.
fn goals(request: &ScenarioRequest<'_>) -> Vec<Goal<Chain>> {
    let simulated = request.scenario.starts_with("storm");
    let (members, spares) = (request.get("members"), request.get("spares"));
    let nonzero = |parameter| request.get(parameter) > 0;
    let (updates, queries) = (nonzero("updates") || simulated, nonzero("queries") || simulated);
    let apportioned = nonzero("apportioned") && members > 1 && updates && queries;
    let crashes = (nonzero("crashes") || simulated) && updates;
    let last = simulated || request.get("restarts") >= members && request.get("crashes") >= members;
    let joins = spares > 0 || nonzero("restarts") || simulated;
    let reachable = [
        (updates, counted::updated()),
        (updates && queries, counted::queried()),
        (apportioned, invariants::clean_read()),
        (apportioned, invariants::dirty_read()),
        (crashes && members > 1, invariants::head_replaced()),
        (crashes && members > 1, invariants::tail_replaced()),
        (crashes && members > 2, invariants::middle_bridged()),
        (joins && updates && (members > 1 || spares > 0), invariants::joined()),
        (last && nonzero("crashes"), invariants::resumed()),
    ];
    reachable.into_iter().filter_map(|(applies, goal)| applies.then_some(goal)).collect()
}

/// The number of ordinary clients in simulation. Each further client acts as the failure detector
/// for one server.
const CLIENTS: u8 = 3;

/// The simulation settings.
fn simulation(params: &ScenarioRequest<'_>) -> SimulationConfig<Chain> {
    let lossy = !is_reliable(params);
    SimulationConfig::default()
        .lasts(60.s(), 60.s())
        .fault_kinds(FaultKinds { loss: lossy, partitions: lossy, ..FaultKinds::ALL })
        .clients(CLIENTS + 4, |_, client, k| {
            let request = Request { client, serial: Serial(k) };
            Some(match client.0.checked_sub(CLIENTS) {
                Some(server) => (To::Node(MASTER), Input::Report(Suspect(NodeId(server + 1)))),
                None if k % 2 == 0 => (To::Any, Input::Update(request)),
                None => (To::Any, Input::Query(request)),
            })
        })
        .answered(|event| match event {
            Event::Updated { request, .. } | Event::Queried { request, .. } => {
                Some((request.client, request.serial.0))
            }
            Event::Adopted { .. } => None,
        })
        .progress(counted::updated())
}
