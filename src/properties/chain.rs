//! The order of updates along a chain of replicas.

use std::fmt::Display;

use crate::invariants::{Durability, check_durable, check_prefix};
use crate::scenario::missed::Subject;
use crate::scenario::tracker::{Sign, Tracker};
use crate::{Data, Invariant, InvariantResult, Node, NodeId, Nodes, Observed, Protocol, violated};

/// A protocol in which updates travel along a chain of servers. [`invariants`] returns its
/// invariants.
///
/// ```
/// # use splitbrain::*;
/// use splitbrain::properties::chain::{self, ChainReplication};
///
/// #[data(Default)]
/// struct Server { chain: Vec<NodeId>, history: Vec<u8> }
///
/// #[data]
/// enum Event { Updated(u8), Queried(u8) }
/// # #[data(Saved)]
/// # struct Chain;
/// # impl Protocol for Chain {
/// #     type State = Server;
/// #     type Message = ();
/// #     type Timer = Nothing;
/// #     type Input = Nothing;
/// #     type Event = Event;
/// #     fn start(&self, _: &mut Outbox<Self>) -> Server { Server::default() }
/// #     fn on_message(&self, _: &mut Server, _: NodeId, _: (), _: &mut Outbox<Self>) {}
/// # }
///
/// impl ChainReplication for Chain {
///     type Update = u8;
///
///     fn members(nodes: &Nodes<Chain>) -> Vec<NodeId> {
///         nodes[0].state.chain.clone() // n0 is the master.
///     }
///     fn history(server: &Server) -> &[u8] {
///         &server.history
///     }
///     fn acknowledged(event: &Event) -> Option<u8> {
///         if let Event::Updated(update) = event { Some(*update) } else { None }
///     }
/// }
///
/// let scenario = Scenario::new("chain", Chain, 4).with_invariants(chain::invariants());
/// ```
pub trait ChainReplication: Protocol {
    /// An update, or a value that identifies one. Two updates must differ.
    type Update: Data + Display;

    /// Returns the servers of the current chain, from the head to the tail. Leave out one that is
    /// still copying the history in order to join. The invariants skip those that are down.
    fn members(nodes: &Nodes<Self>) -> Vec<NodeId>;

    /// Returns the updates that a member has applied, in order.
    fn history(state: &Self::State) -> &[Self::Update];

    /// Returns how many of those updates are *clean*: the member knows that the tail has them. The
    /// default is 0, for a protocol that does not track that.
    fn clean(state: &Self::State) -> usize {
        let _ = state;
        0
    }

    /// Returns the update, if `event` acknowledges one to a client.
    fn acknowledged(event: &Self::Event) -> Option<Self::Update>;
}

/// Returns the invariants of [`ChainReplication`], which hold after every step. For an example, see the trait.
///
/// | Name | Requires | A run that violates it |
/// |---|---|---|
/// | `update-propagation` | each member's history is a prefix of its predecessor's | the tail applies update 2, which has overtaken update 1 |
/// | `clean-is-everywhere` | an update that is clean at one member is present at every member | the head calls an update clean as it forwards it |
/// | `durability` | every running member has every acknowledged update | the head acknowledges an update before the tail has it |
///
/// They are from §3 of *Chain Replication for Supporting High Throughput and Availability* (van
/// Renesse and Schneider, 2004), in which only the tail replies. A check without an acknowledgement is vacuous.
///
/// They cover neither queries nor progress, such as the resending of updates after a failure. Add a check of
/// linearizability and a liveness property, as the starter does.
pub fn invariants<P: ChainReplication>() -> [Invariant<P>; 3] {
    let durability = acknowledgements::<P>()
        .check(|_, acknowledged, nodes| check_members::<P>(acknowledged, nodes))
        .about(Subject::Acknowledgement, Sign::Monitor(|all| all.acknowledged().len() > 0));
    [
        Invariant::nodes(
            "update-propagation",
            "Along the chain, each server's history is a prefix of its predecessor's.",
            |_, nodes| check_propagation::<P>(nodes),
        ),
        Invariant::nodes(
            "clean-is-everywhere",
            "An update that is clean at one member of the chain is present at every member.",
            |_, nodes| check_clean::<P>(nodes),
        ),
        Invariant::tracking(
            "durability",
            "Every running member of the chain has every acknowledged update.",
            durability,
        ),
    ]
}

/// Returns `local-reads`: a server that would answer a query from its own state has every acknowledged update.
///
/// `answers` returns whether a running node would answer a new query at once. It is asked of every node,
/// and not only of the members. For example, the master removes a slow tail, and the new tail acknowledges an
/// update. That violates the rule if the old tail has not learned of its removal.
///
/// It finds a stale reader before any client sends a query. The strong consistency of §3 of [the paper](invariants) also
/// forbids reading an update that the tail lacks, which only a check of linearizability finds.
pub fn local_reads<P: ChainReplication>(
    answers: impl Fn(NodeId, &Node<P>) -> bool + Clone + Send + Sync + 'static,
) -> Invariant<P> {
    let tracker = acknowledgements::<P>()
        .about(Subject::LocalRead, Sign::Node(Box::new(answers.clone())))
        .check(move |_, acknowledged, nodes| {
            for (at, node) in nodes.iter().enumerate() {
                let id = NodeId::at(at);
                if node.up && answers(id, node) {
                    let server = format_args!("{id} would answer a query, but");
                    check_durable(acknowledged, server, P::history(&node.state))?;
                }
            }
            Ok(())
        });
    let description = "A server that would answer a query has every acknowledged update.";
    Invariant::tracking("local-reads", description, tracker)
}

/// Returns a tracker whose monitor has the acknowledged updates.
fn acknowledgements<P: ChainReplication>() -> Tracker<P, Durability<P::Update>> {
    Tracker::new(Durability::new()).on_observed(|acknowledged, observed| {
        if let Observed::Event { event, .. } = observed
            && let Some(update) = P::acknowledged(event)
        {
            acknowledged.acknowledge(update);
        }
        Ok(())
    })
}

/// Returns the members that are up, with their histories.
fn histories<P: ChainReplication>(nodes: &Nodes<P>) -> Vec<(NodeId, &[P::Update])> {
    let running = P::members(nodes).into_iter().filter(|id| nodes[id.index()].up);
    running.map(|id| (id, P::history(&nodes[id.index()].state))).collect()
}

fn check_propagation<P: ChainReplication>(nodes: &Nodes<P>) -> InvariantResult {
    histories::<P>(nodes).windows(2).try_for_each(|pair| check_prefix(pair[1], pair[0]))
}

fn check_clean<P: ChainReplication>(nodes: &Nodes<P>) -> InvariantResult {
    let histories = histories::<P>(nodes);
    for (id, _) in &histories {
        let clean = P::clean(&nodes[id.index()].state);
        if let Some((other, history)) = histories.iter().find(|(_, other)| other.len() < clean) {
            let updates = history.len();
            return violated(format!(
                "{id} calls update {clean} clean, and {other} has only {updates}"
            ));
        }
    }
    Ok(())
}

fn check_members<P: ChainReplication>(
    acknowledged: &Durability<P::Update>,
    nodes: &Nodes<P>,
) -> InvariantResult {
    // Usually each history extends the next, and only the tail's must be searched.
    let mut complete = None;
    for (id, history) in histories::<P>(nodes).into_iter().rev() {
        if complete.is_none_or(|complete| !history.starts_with(complete)) {
            check_durable(acknowledged, id, history)?;
            complete = Some(history);
        }
    }
    Ok(())
}
