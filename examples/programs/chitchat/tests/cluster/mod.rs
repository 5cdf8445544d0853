//! A chitchat cluster in which each member edits its own keys. `known-bugs` runs this module with
//! older releases, so the parent module supplies the configuration, whose fields differ.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::{Duration, UNIX_EPOCH};

use chitchat::transport::UdpTransport;
use chitchat::{Chitchat, ChitchatId, KeyChangeEvent, spawn_chitchat};
use splitbrain::settings::TimerBound;
use splitbrain::simulate::{FaultKinds, SimulationConfig};
use splitbrain::{
    Goal, Invariant, InvariantResult, Node, NodeId, Nodes, Observed, Scenario, To, Units, data,
    violated,
};
use splitbrain_process::{Host, Output, Process, Program};
use tokio::sync::Notify;

pub const INTERVAL: Duration = Duration::from_secs(1);
/// How long tombstones are kept. It is short, so that they are collected within a run.
pub const GRACE_PERIOD: Duration = Duration::from_millis(500);
/// The file in which a node lists the live members and their values, one per line.
const VIEW: &str = "/tmp/view";

#[data(Saved)]
pub struct Gossip {
    /// What the first node does as soon as it starts.
    first_edits: Vec<Edit>,
}

#[data(Copy, Saved)]
pub enum Edit {
    Set(u32, u32),
    Delete(u32),
}

/// A node's copy of the keys of one generation of a member. It is emitted when it has changed.
#[data(Saved)]
pub struct Replica {
    owner: String,
    /// The version up to which tombstones have been collected.
    collected: u64,
    version: u64,
    values: BTreeMap<String, String>,
}

impl Program for Gossip {
    type Input = Edit;
    type Event = Replica;

    #[tokio::main(flavor = "current_thread")]
    async fn run(self, host: Host<Self>) {
        let address = |node| SocketAddr::from((host.address(node), 7280));
        let generation = UNIX_EPOCH.elapsed().unwrap().as_micros() as u64 % 1_000_000_000;
        let id = ChitchatId::new(host.name().to_string(), generation, address(host.id()));
        let config = super::config(id, address(NodeId(0)));
        let handle = spawn_chitchat(config, Vec::new(), &UdpTransport).await.unwrap();
        let changed = Arc::new(Notify::new());
        let notifier = changed.clone();
        let listener = move |_: KeyChangeEvent<'_>| notifier.notify_one();
        handle.chitchat().lock().await.subscribe_event("", listener).forever();
        let mut edits = if host.id() == NodeId(0) { self.first_edits } else { Vec::new() };
        let (mut ticks, mut reported) = (tokio::time::interval(INTERVAL), Reported::default());
        loop {
            let update = handle.with_chitchat(|node| {
                for edit in edits.drain(..) {
                    match edit {
                        Edit::Set(key, value) => node.self_node_state().set(key, value),
                        Edit::Delete(key) => node.self_node_state().delete(&key.to_string()),
                    }
                }
                reported.update(node, &host);
            });
            update.await;
            tokio::select! {
                edit = host.input() => edits.push(edit),
                () = changed.notified() => {}
                // Deletions and changes of membership are not announced.
                _ = ticks.tick() => {}
            }
        }
    }
}

#[derive(Default)]
struct Reported {
    replicas: BTreeMap<String, Replica>,
    view: String,
}

impl Reported {
    fn update(&mut self, node: &Chitchat, host: &Host<Gossip>) {
        let mut view = String::new();
        for (id, state) in node.node_states() {
            let replica = Replica {
                owner: format!("{}/{}", id.node_id, id.generation_id),
                collected: state.last_gc_version(),
                version: state.max_version(),
                values: state.key_values().map(|(key, it)| (key.into(), it.into())).collect(),
            };
            if node.live_nodes().any(|live| live == id) {
                view += &format!("{} {} {:?}\n", replica.owner, replica.version, replica.values);
            }
            let before = self.replicas.insert(replica.owner.clone(), replica.clone());
            if replica.version > 0 && before.as_ref() != Some(&replica) {
                host.emit(replica);
            }
        }
        if view != self.view {
            std::fs::write(VIEW, &view).unwrap();
            self.view = view;
        }
    }
}

type Cluster = Process<Gossip>;
type Positions = BTreeMap<(NodeId, String), (u64, u64)>;
type Versions = BTreeMap<(String, u64), BTreeMap<String, String>>;

fn monotonic(positions: &mut Positions, seen: &Observed<'_, Cluster>) -> InvariantResult {
    match seen {
        Observed::Crash { node, .. } => positions.retain(|(holder, _), _| holder != node),
        Observed::Event { node, event: Output::Event(it), .. } => {
            let now = (it.collected, it.version);
            let before = positions.insert((*node, it.owner.clone()), now).unwrap_or_default();
            if now < before {
                return violated(format!(
                    "its copy of {} went from {before:?} to {now:?}",
                    it.owner
                ));
            }
        }
        _ => {}
    }
    Ok(())
}

fn agreement(versions: &mut Versions, seen: &Observed<'_, Cluster>) -> InvariantResult {
    let Observed::Event { event: Output::Event(replica), .. } = seen else { return Ok(()) };
    let Replica { owner, collected, version, values } = replica;
    // A copy that is catching up after a reset lacks the keys that were deleted later.
    if collected > version {
        return Ok(());
    }
    let first = versions.entry((owner.clone(), *version)).or_insert_with(|| values.clone());
    if first != values {
        return violated(format!("version {version} of {owner} is {first:?} and {values:?}"));
    }
    Ok(())
}

fn converged(_: &Cluster, nodes: &Nodes<Cluster>) -> bool {
    let view = |node: &Node<Cluster>| node.state.file(VIEW).unwrap_or_default().to_vec();
    let first = view(&nodes[0]);
    let members = first.iter().filter(|it| **it == b'\n').count();
    members == nodes.len() && nodes.iter().all(|node| node.up && view(node) == first)
}

fn scenario(name: &str, gossip: Gossip, hosts: &[&'static str]) -> Scenario<Cluster> {
    let copied = |_: &Cluster, seen: &Observed<'_, Cluster>| {
        matches!(seen, Observed::Event { node: NodeId(1), event: Output::Event(it), .. }
            if it.owner.starts_with("a/"))
    };
    Process::scenario(name, gossip, hosts)
        .timer("ticks", |_| true, TimerBound::Turns(vec![NodeId(0)]))
        .invariant(Invariant::history(
            "monotonic",
            "A copy never returns to an earlier version, except in a reset.",
            Positions::new(),
            monotonic,
        ))
        .invariant(Invariant::history(
            "agreement",
            "Copies of the same version have the same values.",
            Versions::new(),
            agreement,
        ))
        .goal(Goal::seen("copied", "A node copies the keys of another.", copied))
}

/// Three members set and delete keys under all basic faults, and must then converge.
pub fn random_edits() -> Scenario<Cluster> {
    let config = SimulationConfig::default()
        .fault_kinds(FaultKinds { slow: true, ..FaultKinds::ALL })
        .lasts(20.s(), 120.s())
        .clients(3, |_, client, k| {
            let edit = if k % 3 == 2 { Edit::Delete(k % 2) } else { Edit::Set(k % 2, k) };
            (k < 30).then_some((To::Node(NodeId(client.0)), edit))
        })
        .progress(Goal::nodes("converged", "All nodes see the same members and keys.", converged));
    scenario("edits", Gossip { first_edits: Vec::new() }, &["a", "b", "c"]).simulation(config)
}

/// One of two members deletes a key, and one datagram is duplicated. It is small enough to search.
pub fn one_deletion() -> Scenario<Cluster> {
    let first_edits = vec![Edit::Set(0, 0), Edit::Set(1, 1), Edit::Delete(1)];
    let mut scenario = scenario("deletion", Gossip { first_edits }, &["a", "b"])
        .faults(splitbrain::Faults { duplicates: 1, ..splitbrain::Faults::NONE });
    scenario.protocol.late_deliveries(0);
    scenario
}
