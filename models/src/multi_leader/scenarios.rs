//! The scenarios for multi-leader replication.

use splitbrain::catalog::Ask;
use splitbrain::settings::Firing;
use splitbrain::simulate::{FaultKinds, Storm};
use splitbrain::{ClientId, Faults, Goal, Invariant, NodeId, Scenario, To, Units};

use super::{Bug, Input, MultiLeader, Resolution, Timer, invariants};

/// The number of leaders in a simulation.
const SIMULATED_NODES: u64 = 3;
/// The number of writes per simulated user. It is bounded because the monitor records every write.
const SAVES: u32 = 12;

/// Builds the scenario, with the resolution that its name implies.
pub(super) fn build(ask: &Ask<'_>) -> Result<Scenario<MultiLeader>, String> {
    let storm = ask.scenario.starts_with("storm-");
    if storm && ask.get("leaders") != SIMULATED_NODES {
        return Err(format!(
            "simulations have {SIMULATED_NODES} leaders: set `leaders` to {SIMULATED_NODES}"
        ));
    }
    let resolution = resolution(ask);
    let bug = ask.bug.and_then(Bug::named);
    let keys = ask.get("keys") as u8;
    let leaders = usize::from(ask.count("leaders"));
    let mut scenario =
        Scenario::new("multi_leader", MultiLeader { resolution, keys, bug }, leaders)
            .timer(
                "exchanges",
                |timer| *timer == Timer::Exchange,
                Firing::Times(ask.count("exchanges")),
            )
            .faults(Faults {
                crashes: ask.count("crashes"),
                restarts: ask.count("restarts"),
                ..Faults::NONE
            })
            .storm(
                Storm::default()
                    .lasts(20.s(), 20.s())
                    .fault_kinds(FaultKinds { clocks: false, ..FaultKinds::ALL })
                    .clients(SIMULATED_NODES as u8, request),
            );
    for lane in lanes(ask) {
        scenario = scenario.client(lane);
    }
    let scenario = invariants_of(ask).into_iter().fold(scenario, Scenario::invariant);
    Ok(goals(ask, resolution).into_iter().fold(scenario, Scenario::goal))
}

/// Returns the resolution that a scenario's name selects.
fn resolution(ask: &Ask<'_>) -> Resolution {
    let is_of = |name: &str| ask.scenario.trim_start_matches("storm-").starts_with(name);
    if is_of("last-writer") {
        Resolution::LastWriter
    } else if is_of("merge") {
        Resolution::Merge
    } else if is_of("custom") {
        Resolution::Custom
    } else {
        Resolution::Siblings
    }
}

/// Returns the client scripts. Each user opens and saves one key after another, and each leader's
/// users start with a different key.
fn lanes(ask: &Ask<'_>) -> Vec<Vec<(To, Input)>> {
    let writers = ask.get("writers").min(ask.get("leaders")) as u8;
    let (editors, keys) = (ask.get("editors") as u8, ask.get("keys"));
    let users = (0..writers).flat_map(|leader| (0..editors).map(move |editor| (leader, editor)));
    let lane = |(leader, editor): (u8, u8)| {
        let saves = (0..ask.get("saves")).flat_map(move |save| {
            let key = ((u64::from(leader) + save) % keys) as u8;
            [Input::Open { editor, key }, Input::Save { editor, key }]
        });
        saves.map(|input| (To::Node(NodeId(leader)), input)).collect()
    };
    users.map(lane).collect()
}

/// Returns a simulated user's k-th request. Users open and save keys at one leader after another,
/// so that some of them share a leader.
fn request(protocol: &MultiLeader, client: ClientId, k: u32) -> Option<(To, Input)> {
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
fn invariants_of(ask: &Ask<'_>) -> Vec<Invariant<MultiLeader>> {
    let mut all = vec![
        invariants::same_writes_same_values(),
        invariants::no_silent_loss(),
        invariants::causal_order(usize::from(ask.count("leaders"))),
    ];
    if ask.scenario.starts_with("storm-") || ask.scenario == "repair" {
        all.push(invariants::converges());
    }
    all
}

/// Returns the goals of each scenario.
fn goals(ask: &Ask<'_>, resolution: Resolution) -> Vec<Goal<MultiLeader>> {
    let storm = ask.scenario.starts_with("storm-");
    let several = |parameter| storm || ask.get(parameter) > 1;
    let same_key = ask.get("keys") == 1 || several("saves");
    let contested = storm || several("writers") && same_key;
    // Showing a conflict takes two conflicting writes and a third user.
    let writers = ask.get("writers").min(ask.get("leaders"));
    let writes = writers * ask.get("editors") * ask.get("saves");
    let again = storm || writes > 2 * ask.get("keys");
    let depends = storm || ask.get("leaders") > 2 && several("writers");
    let mut goals = vec![invariants::replicated()];
    if resolution == Resolution::LastWriter {
        goals.extend(contested.then(invariants::loss_told));
    } else {
        goals.extend(contested.then(invariants::conflict));
        goals.extend((contested && again).then(invariants::settled_by_user));
    }
    if matches!(resolution, Resolution::Merge | Resolution::Custom) {
        goals.extend(contested.then(invariants::goes_on));
    }
    goals.extend(depends.then(invariants::cause_missing));
    goals.extend((storm || ask.get("exchanges") > 0).then(invariants::repaired));
    goals
}
