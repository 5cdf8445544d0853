//! The scenarios for multi-leader replication.

use splitbrain::catalog::ScenarioRequest;
use splitbrain::settings::TimerBound;
use splitbrain::simulate::{FaultKinds, SimulationConfig};
use splitbrain::{ClientId, Faults, Goal, Invariant, NodeId, Scenario, To, Units};

use super::{Bug, Input, MultiLeader, Resolution, Timer, invariants};

/// The number of leaders in a simulation.
const SIMULATED_NODES: u64 = 3;
/// The number of writes per simulated user. It is bounded because the monitor records every write.
const SAVES: u32 = 12;

/// Builds the scenario, with the resolution that its name implies.
pub(super) fn build(request: &ScenarioRequest<'_>) -> Result<Scenario<MultiLeader>, String> {
    let simulated = request.scenario.starts_with("storm-");
    if simulated && request.get("leaders") != SIMULATED_NODES {
        return Err(format!(
            "simulations have {SIMULATED_NODES} leaders: set `leaders` to {SIMULATED_NODES}"
        ));
    }
    let resolution = resolution(request);
    let bug = request.bug.and_then(Bug::named);
    let keys = request.get("keys") as u8;
    let leaders = usize::from(request.count("leaders"));
    let mut scenario =
        Scenario::new("multi_leader", MultiLeader { resolution, keys, bug }, leaders)
            .timer(
                "exchanges",
                |timer| *timer == Timer::Exchange,
                TimerBound::Times(request.count("exchanges")),
            )
            .faults(Faults {
                crashes: request.count("crashes"),
                restarts: request.count("restarts"),
                ..Faults::NONE
            })
            .simulation(
                SimulationConfig::default()
                    .lasts(20.s(), 20.s())
                    .fault_kinds(FaultKinds { clocks: false, ..FaultKinds::ALL })
                    .clients(SIMULATED_NODES as u8, client_request),
            );
    for script in scripts(request) {
        scenario = scenario.client(script);
    }
    let scenario = invariants_of(request).into_iter().fold(scenario, Scenario::invariant);
    Ok(goals(request, resolution).into_iter().fold(scenario, Scenario::goal))
}

/// Returns the resolution that a scenario's name selects.
fn resolution(request: &ScenarioRequest<'_>) -> Resolution {
    let has_prefix = |name: &str| request.scenario.trim_start_matches("storm-").starts_with(name);
    if has_prefix("last-writer") {
        Resolution::LastWriter
    } else if has_prefix("merge") {
        Resolution::Merge
    } else if has_prefix("custom") {
        Resolution::Custom
    } else {
        Resolution::Siblings
    }
}

/// Returns the client scripts. Each user opens and saves one key after another, and each leader's
/// users start with a different key.
fn scripts(request: &ScenarioRequest<'_>) -> Vec<Vec<(To, Input)>> {
    let writers = request.get("writers").min(request.get("leaders")) as u8;
    let (editors, keys) = (request.get("editors") as u8, request.get("keys"));
    let users = (0..writers).flat_map(|leader| (0..editors).map(move |editor| (leader, editor)));
    let script = |(leader, editor): (u8, u8)| {
        let saves = (0..request.get("saves")).flat_map(move |save| {
            let key = ((u64::from(leader) + save) % keys) as u8;
            [Input::Open { editor, key }, Input::Save { editor, key }]
        });
        saves.map(|input| (To::Node(NodeId(leader)), input)).collect()
    };
    users.map(script).collect()
}

/// Returns a simulated user's k-th request. Users open and save keys at one leader after another,
/// so that some of them share a leader.
fn client_request(protocol: &MultiLeader, client: ClientId, k: u32) -> Option<(To, Input)> {
    let save = k / 2;
    if save >= SAVES {
        return None;
    }
    let leader = ((u32::from(client.0) + save / 2) % SIMULATED_NODES as u32) as u8;
    let (editor, key) = (client.0, (save % u32::from(protocol.keys)) as u8);
    let input = match k % 2 {
        0 => Input::Open { editor, key },
        _ => Input::Save { editor, key },
    };
    Some((To::Node(NodeId(leader)), input))
}

/// Convergence is checked only where leaders run anti-entropy.
fn invariants_of(request: &ScenarioRequest<'_>) -> Vec<Invariant<MultiLeader>> {
    let mut all = vec![
        invariants::same_writes_same_values(),
        invariants::no_silent_loss(),
        invariants::causal_order(usize::from(request.count("leaders"))),
    ];
    if request.scenario.starts_with("storm-") || request.scenario == "repair" {
        all.push(invariants::converges());
    }
    all
}

/// Returns the goals of each scenario.
fn goals(request: &ScenarioRequest<'_>, resolution: Resolution) -> Vec<Goal<MultiLeader>> {
    let simulated = request.scenario.starts_with("storm-");
    let several = |parameter| simulated || request.get(parameter) > 1;
    let same_key = request.get("keys") == 1 || several("saves");
    let contested = simulated || several("writers") && same_key;
    // Showing a conflict takes two conflicting writes and a third user.
    let writers = request.get("writers").min(request.get("leaders"));
    let writes = writers * request.get("editors") * request.get("saves");
    let enough_writes = simulated || writes > 2 * request.get("keys");
    let depends = simulated || request.get("leaders") > 2 && several("writers");
    let mut goals = vec![invariants::replicated()];
    if resolution == Resolution::LastWriter {
        goals.extend(contested.then(invariants::loss_reported));
    } else {
        goals.extend(contested.then(invariants::conflict));
        goals.extend((contested && enough_writes).then(invariants::conflict_shown));
    }
    if matches!(resolution, Resolution::Merge | Resolution::Custom) {
        goals.extend(contested.then(invariants::builds_on_remote_write));
    }
    goals.extend(depends.then(invariants::cause_missing));
    goals.extend((simulated || request.get("exchanges") > 0).then(invariants::repaired));
    goals
}
