//! The scenarios for multi-leader replication.

use splitbrain::catalog::ScenarioRequest;
use splitbrain::internal::tables::{model, parameters, scenarios};
use splitbrain::simulate::{FaultKinds, SimulationConfig};
use splitbrain::{ClientId, Goal, Invariant, NodeId, Scenario, To};

use super::bugs::BUGS;
use super::{Bug, Input, MultiLeader, Resolution, Timer, invariants};

model! {
    /// Multi-leader replication in the catalog.
    pub struct MultiLeaderModel for MultiLeader;

    name: "multi_leader",
    about: "Multi-leader replication with anti-entropy. Version vectors detect conflicts, which \
            are kept, merged, or resolved by a rule or by the last writer.",
    source: "Parker et al., Detection of Mutual Inconsistency (1983); Demers et al., Epidemic \
             Algorithms (1987); DeCandia et al., Dynamo (SOSP 2007); Preguiça et al., Dotted \
             Version Vectors (2010)",
    prose: include_str!("mod.rs"),
    picture: Some(("siblings", "conflict-shown")),
}

parameters! {
    /// Leaders.
    leaders = 3 in 2..=9,
    /// Keys.
    keys = 1 in 1..=9,
    /// Leaders that have users, starting from n0.
    writers = 3 in 1..=9,
    /// Users per leader.
    editors = 1 in 1..=9,
    /// The number of times that each user opens and saves a key.
    saves = 1 in 1..=100,
    /// Anti-entropy exchanges.
    exchanges = 0 in 0..=9,
    /// Leaders that crash.
    crashes = 0 in 0..=9,
    /// Leaders that restart.
    restarts = 0 in 0..=9,
}

scenarios! {
    struct Setup {
        /// How conflicts are resolved.
        resolution: Resolution = Resolution::Siblings,
        /// Whether an exploration checks convergence, as every simulation does.
        converges: bool = false,
        /// Whether to check that no conflict remains.
        resolves: bool = false,
    }

    /// Two of three leaders accept writes to one key; versions are kept until replaced.
    explore "siblings" { writers: 2, saves: 2 },
    /// Two users of one leader open a key before either saves it.
    explore "editors" { leaders: 2, writers: 2, editors: 2 },
    /// Three leaders accept writes to one key, and the last writer wins.
    explore "last-writer" => { resolution: Resolution::LastWriter },
    /// Three leaders accept writes to one key, whose values are sets.
    explore "merge" => { resolution: Resolution::Merge },
    /// Three leaders accept writes to one key; the first leader's users have priority, and the next
    /// user builds on their write.
    explore "custom" => { resolution: Resolution::Custom },
    /// A write to one key depends on a write to another, and overtakes it.
    explore "causes" { keys: 2, writers: 2 },
    /// Two leaders lose messages, one crashes, and they run anti-entropy.
    explore "repair" { leaders: 2, writers: 2, exchanges: 2, crashes: 1, restarts: 1 }
        => { converges: true },
    /// The last writer wins, whether a conflict arrives by replication or by anti-entropy, while
    /// a leader restarts.
    explore "wide" { leaders: 2, writers: 2, exchanges: 1, crashes: 1, restarts: 1 }
        => { resolution: Resolution::LastWriter, resolves: true },
    /// Three leaders whose users write one key, and one anti-entropy exchange.
    deep "siblings-deep" { exchanges: 1 },
    /// Two keys, each written by two leaders' users in turn.
    deep "causes-deep" { keys: 2, writers: 2, saves: 2, exchanges: 1 },
    /// The users of two leaders write twice, with last-writer-wins and anti-entropy.
    deep "last-writer-deep" { writers: 2, saves: 2, exchanges: 1 }
        => { resolution: Resolution::LastWriter },
    /// Versions are kept side by side, under every kind of fault except disk loss.
    simulate "storm-siblings" { keys: 2 },
    /// The last writer wins, under every kind of fault except disk loss.
    simulate "storm-last-writer" { keys: 2 } => { resolution: Resolution::LastWriter },
    /// Values are merged, under every kind of fault except disk loss.
    simulate "storm-merge" { keys: 2 } => { resolution: Resolution::Merge },
    /// An application rule picks the winner, under every kind of fault except disk loss.
    simulate "storm-custom" { keys: 2 } => { resolution: Resolution::Custom },
}

/// The number of leaders in a simulation.
const SIMULATED_NODES: u64 = 3;
/// The number of writes per simulated user. It is bounded because the monitor records every write.
const SAVES: u32 = 12;

/// Builds the scenario, with the resolution that its name implies.
fn build(request: &ScenarioRequest<'_>) -> Result<Scenario<MultiLeader>, String> {
    let simulated = is_simulation(request);
    if simulated && request.get("leaders") != SIMULATED_NODES {
        return Err(format!(
            "simulations have {SIMULATED_NODES} leaders: set `leaders` to {SIMULATED_NODES}"
        ));
    }
    let resolution = Setup::new(request).resolution;
    let bug = request.bug.and_then(Bug::named);
    let keys = request.get("keys") as u8;
    let leaders = usize::from(request.count("leaders"));
    Ok(Scenario::new("multi_leader", MultiLeader { resolution, keys, bug }, leaders)
        .timer("exchanges", |timer| *timer == Timer::Exchange, request.times("exchanges"))
        .faults(request.faults())
        .simulation(
            SimulationConfig::default()
                .fault_kinds(FaultKinds { clocks: false, ..FaultKinds::ALL })
                .clients(SIMULATED_NODES as u8, client_request),
        )
        .with_clients(scripts(request))
        .with_invariants(invariants_of(request))
        .with_goals(goals(request, resolution)))
}

/// Returns the client scripts. Each user opens and saves one key after another, and each leader's
/// users start with a different key.
fn scripts(request: &ScenarioRequest<'_>) -> Vec<Vec<(To, Input)>> {
    let writers = request.get("writers").min(request.get("leaders")) as u8;
    let editors = request.get("editors") as u8;
    let keys = request.get("keys");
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
    let editor = client.0;
    let key = (save % u32::from(protocol.keys)) as u8;
    let input = match k % 2 {
        0 => Input::Open { editor, key },
        _ => Input::Save { editor, key },
    };
    Some((To::Node(NodeId(leader)), input))
}

/// Convergence is checked only where leaders run anti-entropy, and none stays down: the check would
/// let the others pick that one as their peer every time.
fn invariants_of(request: &ScenarioRequest<'_>) -> Vec<Invariant<MultiLeader>> {
    let mut all = vec![
        invariants::same_writes_same_values(),
        invariants::no_silent_loss(),
        invariants::causal_order(usize::from(request.count("leaders"))),
    ];
    if (is_simulation(request) || Setup::new(request).converges) && request.crashed_nodes_restart()
    {
        all.push(invariants::converges());
    }
    all.extend(Setup::new(request).resolves.then(invariants::one_version));
    all
}

/// Returns the goals of each scenario.
fn goals(request: &ScenarioRequest<'_>, resolution: Resolution) -> Vec<Goal<MultiLeader>> {
    let simulated = is_simulation(request);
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
