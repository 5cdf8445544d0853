//! The scenarios in which stores are checked.

use splitbrain::catalog::ScenarioRequest;
use splitbrain::internal::tables::{applicable, model, parameters, scenarios};
use splitbrain::simulate::{FaultKinds, Latency, SimulationConfig};
use splitbrain::{ClientId, Goal, Links, NodeId, Scenario, To, Units};

use super::bugs::BUGS;
use super::{Bug, Gossip, Key, Replica, Timer, Update, invariants};
use crate::crdt::scenarios::{change, operation};
use crate::parts::crdt::Kind;

model! {
    /// A gossiping store of replicated types in the catalog.
    pub struct CrdtStoreModel for Replica;
    [play "storm-push" { keys: 2 }]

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
    /// Two replicas each update a counter, a set and both kinds of register, and send each other
    /// their whole stores.
    explore "wide" { keys: 4, updates: 4 } => { gossip: Gossip::Push },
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
    let mut scenario = Scenario::new(request.scenario, protocol.clone(), usize::from(replicas))
        .shrinks_to(2)
        // Merging tolerates any loss, duplication and reordering.
        .links(Links::Set)
        .timer("anti-entropy", |Timer::AntiEntropy| true, request.times("gossips"))
        .faults(request.faults())
        .with_invariants(invariants::for_replicas(replicas, protocol.durable));
    for client in 0..replicas {
        let updates = 0..request.get("updates") as u32;
        let script = updates.map(|k| (To::Node(NodeId(client)), update(&protocol, client, k)));
        scenario = scenario.client(script);
    }
    let setup = Setup::new(request);
    if setup.busy {
        scenario = scenario.simulation(busy_simulation(replicas, request.get("keys") as u32));
    } else if is_simulation(request) {
        scenario = scenario.simulation(simulation(replicas));
    } else if !setup.any_may_crash {
        scenario = scenario.may_crash([NodeId(0)]);
    }
    Ok(scenario.with_goals(goals(request, &protocol)))
}

fn protocol(request: &ScenarioRequest<'_>) -> Replica {
    let gossip = Setup::new(request).gossip;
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
    let key = (k % keys) as usize;
    // Values are distinct among four clients. A fifth repeats those of the first.
    let clients = 4;
    Update(Key(key as u8), change(protocol.kinds[key], clients, client, k / keys))
}

/// Simulation settings: every fault except disk loss and clock faults. Clients use any replica that
/// accepts their request, and stop after a while.
fn simulation(replicas: u8) -> SimulationConfig<Replica> {
    SimulationConfig::default()
        .lasts(6.s(), 20.s())
        .fault_kinds(FaultKinds { clocks: false, ..FaultKinds::ALL })
        .clients(replicas, client_request)
        .recovery_latency(Latency::MOST)
        .progress(invariants::equal())
}

/// Returns a simulated client's k-th request. With many keys, it updates each of them twice.
fn client_request(protocol: &Replica, client: ClientId, k: u32) -> Option<(To, Update)> {
    let limit = if protocol.kinds.len() > 4 { 2 * protocol.kinds.len() as u32 } else { 6 };
    (k < limit).then(|| (To::Any, update(protocol, client.0, k)))
}

/// Like `simulation`, with varied clients that favor some keys, use them in any order, and do not
/// wait.
fn busy_simulation(replicas: u8, keys: u32) -> SimulationConfig<Replica> {
    simulation(replicas).operations(replicas, &["first", "second"], keys, |store, op| {
        let client = op.client.0;
        let number = op.number as u8;
        let first = op.operation == "first";
        let kind = store.kinds[op.key as usize];
        let change = || operation(kind, first, client, 1 + client + 5 * number);
        (number < 10).then(|| (To::Any, Update(Key(op.key as u8), change())))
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
    let randomized = Setup::new(request).busy;
    let removes = !randomized && set.is_some_and(|index| simulated || updated_twice(index));
    applicable([
        (removes, invariants::removed()),
        (simulated || request.get("updates") >= request.get("keys"), invariants::in_step()),
        (request.get("replicas") > 2, invariants::relayed()),
        (gaps, invariants::gap()),
        (!protocol.durable && crashes && several, invariants::restarted_with_new_id()),
    ])
}
