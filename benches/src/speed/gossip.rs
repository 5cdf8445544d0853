//! Gossip workloads on larger clusters, with all invariants of their models enabled.

use splitbrain::simulate::{FaultKinds, SimulationConfig};
use splitbrain::{ClientId, Scenario, To};
use splitbrain_models::crdt_store::{self, Gossip, Key, Replica, Update};
use splitbrain_models::parts::crdt::{Change, Kind};
use splitbrain_models::swim::{self, Swim};

/// The number of updates per client: one minute at ten per second.
const UPDATES: u32 = 600;

/// Returns a replicated store of `keys` counters with push-pull gossip. Each client cycles through
/// the keys, and sends each update to a random replica.
pub fn counters(replicas: usize, keys: usize) -> Scenario<Replica> {
    let protocol = Replica {
        kinds: vec![Kind::PnCounter; keys],
        gossip: Gossip::PushPull,
        mail: false,
        durable: true,
        bug: None,
    };
    let scenario = Scenario::new("counters", protocol, replicas);
    crdt_store::invariants_of(true).into_iter().fold(scenario, Scenario::invariant).simulation(
        SimulationConfig::default()
            .fault_kinds(FaultKinds { clocks: false, ..FaultKinds::ALL })
            .clients(replicas as u8, nth_update),
    )
}

/// Returns a client's `k`-th update. Two increments alternate with one decrement.
fn nth_update(protocol: &Replica, client: ClientId, k: u32) -> Option<(To, Update)> {
    let keys = protocol.kinds.len() as u32;
    let key = Key(((u32::from(client.0) * 7 + k) % keys) as u8);
    let change = if k % 3 == 2 { Change::Decrement } else { Change::Increment };
    (k < UPDATES).then_some((To::Any, Update(key, change)))
}

/// Returns a SWIM group with `nodes` members.
pub fn members(nodes: usize) -> Scenario<Swim> {
    let protocol = Swim { tells: 4, suspicion: 3, outside: 0, cut: false, bug: None };
    let scenario = Scenario::new("members", protocol, nodes);
    let scenario = swim::invariants_of(false).into_iter().fold(scenario, Scenario::invariant);
    scenario.simulation(
        SimulationConfig::default()
            .fault_kinds(FaultKinds { clocks: false, ..FaultKinds::ALL })
            .repeats(false),
    )
}
