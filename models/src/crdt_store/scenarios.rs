//! The scenarios in which stores are checked.

use splitbrain::catalog::ScenarioRequest;
use splitbrain::catalog::tables::{model, parameters, scenarios};
use splitbrain::settings::TimerBound;
use splitbrain::simulate::{FaultKinds, SimulationConfig};
use splitbrain::{ClientId, Faults, Goal, Links, NodeId, Scenario, To, Units};

use super::bugs::BUGS;
use super::{Bug, Gossip, Key, Replica, Timer, Update, invariants};
use crate::parts::crdt::{Change, Kind};

model! {
    /// A gossiping store of replicated types in the catalog.
    pub struct CrdtStoreModel for Replica;

    name: "crdt_store",
    about: "A keyed store of values that converge by merging, spread by direct mail and by \
            anti-entropy: push, pull and push-pull with digests.",
    source: "Demers et al., Epidemic Algorithms for Replicated Database Maintenance (1987); \
             DeCandia et al., Dynamo (2007), §4.7; Almeida, Shoker, Baquero, Delta State \
             Replicated Data Types (2018)",
    prose: include_str!("mod.rs"),
    picture: Some(("push-pull", "in-step")),
}

parameters! {
    /// Replicas.
    replicas = 2 in 2..=5,
    /// Keys, each of a different type, in this order: G-counter, set, LWW register, multi-value
    /// register, PN-counter, flag, map, sequence.
    keys = 2 in 1..=8,
    /// The type of the first key, as an index into that list.
    first = 0 in 0..=7,
    /// Updates at each replica, cycling through the keys.
    updates = 2 in 1..=8,
    /// The total number of anti-entropy exchanges.
    gossips = 3 in 0..=20,
    /// 1: an update is sent to all others at once (direct mail); 0: it is not.
    mail = 0 in 0..=1,
    /// 1: stores survive a crash; 0: a replica restarts empty, under a new id.
    disk = 1 in 0..=1,
    /// Crashes of n0 unless the scenario says otherwise, and as many restarts.
    crashes = 0 in 0..=3,
}

scenarios! {
    struct Setup {
        /// The direction of anti-entropy.
        gossip: Gossip = Gossip::PushPull,
        /// Whether a simulation samples its requests.
        busy: bool = false,
        /// Whether any replica may crash in an exploration, instead of only n0.
        any_may_crash: bool = false,
    }

    /// Two replicas of a counter and a set send each other their whole stores.
    explore "push" { gossips: 4 } => { gossip: Gossip::Push },
    /// Two replicas exchange digests and receive the missing updates.
    explore "pull" => { gossip: Gossip::Pull },
    /// Two replicas synchronize in both directions by push-pull.
    explore "push-pull" { gossips: 2 },
    /// Updates are sent by direct mail, and a replica pulls those that were lost.
    explore "mail" { mail: 1, gossips: 2 } => { gossip: Gossip::Pull },
    /// Three replicas of a counter, which may learn of each other's updates through the third.
    explore "three" { replicas: 3, keys: 1, updates: 1, gossips: 4 } => { gossip: Gossip::Push },
    /// Two replicas of a set add an element and remove it, while the other may do either.
    explore "removes" { keys: 1, first: 1 } => { gossip: Gossip::Push },
    /// A replica crashes, restarts empty under a new id, and pulls all updates again.
    explore "amnesia" { disk: 0, crashes: 1, keys: 1, gossips: 2 } => { gossip: Gossip::Pull },
    /// Three replicas of a counter synchronize by push-pull.
    deep "three-push-pull" { replicas: 3, keys: 1, updates: 1 },
    /// Two replicas of two keys send updates by lossy direct mail, and run push-pull.
    deep "deep" { mail: 1, gossips: 2 },
    /// Like `amnesia`, but any replica may crash.
    deep "any-amnesia" { disk: 0, crashes: 1, keys: 1, gossips: 2 }
        => { gossip: Gossip::Pull, any_may_crash: true },
    /// Three replicas of four keys under every fault, by push.
    simulate "storm-push" { replicas: 3, keys: 4 } => { gossip: Gossip::Push },
    /// Three replicas of four keys under every fault, by direct mail and pull.
    simulate "storm-pull" { replicas: 3, keys: 4, mail: 1 } => { gossip: Gossip::Pull },
    /// Five replicas of four keys under every fault, by direct mail and push-pull.
    simulate "storm-push-pull" { replicas: 5, keys: 4, mail: 1 },
    /// Three replicas of eight keys, one of each type, under every fault, by push-pull.
    simulate "storm-all" { replicas: 3, keys: 8 },
    /// Three replicas of three keys under every fault, by push-pull; some keys are updated more
    /// often than others.
    simulate "storm-busy" { replicas: 3, keys: 3 } => { busy: true },
    /// Three replicas that restart empty from every crash.
    simulate "storm-amnesia" { replicas: 3, disk: 0 } => { gossip: Gossip::Pull },
}

/// The types of the keys. The first key has the type at index `first`, and the list wraps around.
const KINDS: [Kind; 8] = [
    Kind::GCounter,
    Kind::OrSet,
    Kind::LwwRegister,
    Kind::MvRegister,
    Kind::PnCounter,
    Kind::Flag,
    Kind::LwwMap,
    Kind::Sequence,
];

/// Builds the requested scenario.
fn build(request: &ScenarioRequest<'_>) -> Result<Scenario<Replica>, String> {
    let protocol = protocol(request);
    let replicas = request.get("replicas") as u8;
    let crashes = request.count("crashes");
    let times = TimerBound::Times(request.count("gossips"));
    let mut scenario = Scenario::new(request.scenario, protocol.clone(), usize::from(replicas))
        .shrinks_to(2)
        // Merging tolerates any loss, duplication and reordering.
        .links(Links::Set)
        .timer("anti-entropy", |Timer::AntiEntropy| true, times)
        .faults(Faults { crashes, restarts: crashes, ..Faults::NONE });
    let invariants = invariants::for_replicas(replicas, protocol.durable);
    scenario = invariants.into_iter().fold(scenario, Scenario::invariant);
    for client in 0..replicas {
        let updates = 0..request.get("updates") as u32;
        let script = updates.map(|k| (To::Node(NodeId(client)), update(&protocol, client, k)));
        scenario = scenario.client(script);
    }
    let setup = Setup::of(request);
    if setup.busy {
        scenario = scenario.simulation(busy_simulation(replicas, request.get("keys") as u32));
    } else if is_simulation(request) {
        scenario = scenario.simulation(simulation(replicas));
    } else if !setup.any_may_crash {
        scenario = scenario.may_crash([NodeId(0)]);
    }
    Ok(goals(request, &protocol).into_iter().fold(scenario, Scenario::goal))
}

fn protocol(request: &ScenarioRequest<'_>) -> Replica {
    let gossip = Setup::of(request).gossip;
    let first = request.get("first") as usize;
    let keys = request.get("keys") as usize;
    Replica {
        kinds: KINDS.into_iter().cycle().skip(first).take(keys).collect(),
        gossip,
        mail: request.get("mail") == 1,
        durable: request.get("disk") == 1,
        bug: request.bug.and_then(Bug::named),
    }
}

/// Returns a client's k-th update. It cycles through the keys, and alternates between two
/// operations if a key's type has two.
fn update(protocol: &Replica, client: u8, k: u32) -> Update {
    let keys = protocol.kinds.len() as u32;
    let (key, round) = (k % keys, k / keys);
    change(protocol, key as usize, round.is_multiple_of(2), client, 1 + client + 4 * round as u8)
}

/// Returns the first or second operation of a key's type, with `value` if it takes one.
fn change(protocol: &Replica, key: usize, first: bool, client: u8, value: u8) -> Update {
    let change = match protocol.kinds[key] {
        Kind::GCounter => Change::Increment,
        Kind::PnCounter if first => Change::Decrement,
        Kind::PnCounter => Change::Increment,
        Kind::LwwRegister | Kind::MvRegister => Change::Write(value),
        Kind::Flag if first => Change::Enable,
        Kind::Flag => Change::Disable,
        Kind::OrSet if first => Change::Add(1),
        Kind::OrSet => Change::Remove(1),
        Kind::LwwMap if first => Change::Put(1, value),
        Kind::LwwMap => Change::Delete(1),
        // The first client inserts at the front, and the others after the first character.
        Kind::Sequence if first => Change::Insert(client.min(1), char::from(b'a' + value - 1)),
        Kind::Sequence => Change::Erase(0),
    };
    Update(Key(key as u8), change)
}

/// Simulation settings: every fault except disk loss and clock faults. Clients use any replica that
/// accepts their request, and stop after a while.
fn simulation(replicas: u8) -> SimulationConfig<Replica> {
    SimulationConfig::default()
        .lasts(6.s(), 20.s())
        .fault_kinds(FaultKinds { clocks: false, ..FaultKinds::ALL })
        .clients(replicas, client_request)
        .progress(invariants::equal())
}

/// Returns a simulated client's k-th request. With many keys, it updates each of them twice.
fn client_request(protocol: &Replica, client: ClientId, k: u32) -> Option<(To, Update)> {
    let limit = if protocol.kinds.len() > 4 { 2 * protocol.kinds.len() as u32 } else { 6 };
    (k < limit).then(|| (To::Any, update(protocol, client.0, k)))
}

/// Like `simulation`, with varied clients that favor some keys, use them in any order, and do not wait.
fn busy_simulation(replicas: u8, keys: u32) -> SimulationConfig<Replica> {
    simulation(replicas).operations(replicas, &["first", "second"], keys, |store, op| {
        let (client, number) = (op.client.0, op.number as u8);
        let (key, first) = (op.key as usize, op.operation == "first");
        let update = || change(store, key, first, client, 1 + client + 5 * number);
        (number < 10).then(|| (To::Any, update()))
    })
}

/// Returns the goals of each scenario.
fn goals(request: &ScenarioRequest<'_>, protocol: &Replica) -> Vec<Goal<Replica>> {
    let simulated = is_simulation(request);
    let crashes = simulated || request.get("crashes") > 0;
    let several = simulated || request.get("updates") > 1;
    // Updates of one key are mailed together.
    let gaps = protocol.mail && several && protocol.kinds.len() > 1;
    // The second update of a set removes what the first has added.
    let set = protocol.kinds.iter().position(|kind| *kind == Kind::OrSet);
    let updated_twice = |index| request.get("updates") as usize > protocol.kinds.len() + index;
    // With random requests, few runs remove everything.
    let randomized = Setup::of(request).busy;
    let removes = !randomized && set.is_some_and(|index| simulated || updated_twice(index));
    let reachable = [
        (removes, invariants::removed()),
        (simulated || request.get("updates") >= request.get("keys"), invariants::in_step()),
        (request.get("replicas") > 2, invariants::relayed()),
        (gaps, invariants::gap()),
        (!protocol.durable && crashes && several, invariants::reborn()),
    ];
    reachable.into_iter().filter_map(|(applies, goal)| applies.then_some(goal)).collect()
}
