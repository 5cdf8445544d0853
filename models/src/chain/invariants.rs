//! The invariants and goals of the chain.

use splitbrain::properties::chain::ChainReplication;
use splitbrain::{
    Goal, Invariant, InvariantResult, NodeId, Nodes, Observed, RecoveryConfig, Units, violated,
};

use super::{Chain, Event, Input, Request, Server, Standing, State};
use crate::parts::counted::{Counted, Seen};
use crate::parts::layout::Layout;

/// Returns the master's layout.
fn layout(nodes: &Nodes<Chain>) -> &Layout {
    match &nodes[0].state {
        State::Master(master) => &master.layout,
        State::Server(_) => unreachable!("n0 is the master"),
    }
}

/// Returns the server whose state this is.
fn server(state: &State) -> &Server {
    match state {
        State::Server(server) => server,
        State::Master(_) => unreachable!("only n0 is the master"),
    }
}

/// Returns the running members of the chain, in order.
fn members(nodes: &Nodes<Chain>) -> Vec<(NodeId, &Server)> {
    let chain =
        layout(nodes).chain.iter().map(|member| (member.server, &nodes[member.server.index()]));
    let running =
        chain.filter(|(_, node)| node.up).map(|(member, node)| (member, server(&node.state)));
    running.filter(|(_, server)| server.standing == Standing::Member).collect()
}

impl ChainReplication for Chain {
    type Update = Request;

    fn members(nodes: &Nodes<Chain>) -> Vec<NodeId> {
        members(nodes).into_iter().map(|(id, _)| id).collect()
    }

    fn history(state: &State) -> &[Request] {
        server(state).history.taken()
    }

    fn clean(state: &State) -> usize {
        server(state).clean.0 as usize
    }

    fn acknowledged(event: &Event) -> Option<Request> {
        if let Event::Updated { request, .. } = event { Some(*request) } else { None }
    }
}

/// Maps observations to client requests and responses.
impl Counted for Chain {
    fn seen(observed: &Observed<'_, Self>) -> Option<Seen> {
        match observed {
            Observed::Input { input: Input::Update(request), .. } => Some(Seen::Update(*request)),
            Observed::Input { input: Input::Query(request), .. } => Some(Seen::Query(*request)),
            Observed::Event { event: Event::Updated { request, total }, .. } => {
                Some(Seen::Updated(*request, *total))
            }
            Observed::Event { event: Event::Queried { request, total }, .. } => {
                Some(Seen::Queried(*request, *total))
            }
            _ => None,
        }
    }
}

/// Returns whether every failure is known: each server in the layout is running, in the incarnation
/// that the layout names.
fn all_running(nodes: &Nodes<Chain>) -> bool {
    let layout = layout(nodes);
    layout.chain.iter().chain(&layout.joining).all(|replica| {
        let node = &nodes[replica.server.index()];
        node.up && server(&node.state).life == replica.life
    })
}

/// Every update is forwarded.
pub(super) fn all_pass_on() -> Invariant<Chain> {
    Invariant::quiescent(
        "all-pass-on",
        "When no messages are in flight and every failure is known, all members have the same \
         updates.",
        |_, nodes| if all_running(nodes) { check_same_history(nodes) } else { Ok(()) },
    )
}

fn check_same_history(nodes: &Nodes<Chain>) -> InvariantResult {
    let members = members(nodes);
    for pair in members.windows(2) {
        let ((id, before), (other, after)) = (pair[0], pair[1]);
        if before.history.taken() != after.history.taken() {
            return violated(format!(
                "{id} has {} updates and {other} behind it {}, and nothing is on its way",
                before.history.last().0,
                after.history.last().0
            ));
        }
    }
    Ok(())
}

/// Nothing stays dirty.
pub(super) fn all_clean() -> Invariant<Chain> {
    Invariant::quiescent(
        "all-clean",
        "When no messages are in flight and every failure is known, all updates are clean and no \
         server is still joining.",
        |_, nodes| if all_running(nodes) { check_clean(nodes) } else { Ok(()) },
    )
}

fn check_clean(nodes: &Nodes<Chain>) -> InvariantResult {
    if let Some(joining) = layout(nodes).joining {
        return violated(format!("{joining:?} is about to join, and nothing is on its way"));
    }
    match members(nodes).into_iter().find(|(_, server)| !server.is_clean()) {
        Some((id, server)) => violated(format!(
            "{id} has {} updates, calls {} of them clean, and nothing is on its way",
            server.history.last().0,
            server.clean.0
        )),
        None => Ok(()),
    }
}

/// Without further faults, the chain recovers.
pub(super) fn recovers() -> Invariant<Chain> {
    Invariant::converges(
        "recovers",
        "Without further faults, within ten seconds every server is in the chain with the same \
         updates, all clean.",
        10.s(),
        |_, nodes| check_recovered(nodes),
    )
    .despite_loss()
}

/// The chain recovers on every schedule, without a time limit.
pub(super) fn whole_in_the_end() -> Invariant<Chain> {
    Invariant::recovers(
        "whole-in-the-end",
        "Without further faults, every server is eventually in the chain with the same updates, \
         all clean.",
        RecoveryConfig::default(),
        |_, nodes| check_recovered(nodes),
    )
    .despite_loss()
}

/// The chain recovers even if a crashed server stays down. The last member is never removed.
pub(super) fn repaired() -> Invariant<Chain> {
    Invariant::recovers(
        "repaired-in-the-end",
        "Without further faults, crashed servers eventually leave the chain and all updates are \
         clean, unless no member is running.",
        RecoveryConfig::default(),
        |_, nodes| {
            if layout(nodes).chain.iter().all(|member| !nodes[member.server.index()].up) {
                return Ok(());
            }
            if !all_running(nodes) {
                return violated("the chain waits for a server that has crashed");
            }
            check_same_history(nodes)?;
            check_clean(nodes)
        },
    )
    .despite_loss()
}

fn check_recovered(nodes: &Nodes<Chain>) -> InvariantResult {
    let is_out = |index: &usize| !layout(nodes).contains(NodeId::at(*index)) || !nodes[*index].up;
    if let Some(id) = (1..nodes.len()).find(is_out) {
        return violated(format!("n{id} is not in the chain"));
    }
    check_same_history(nodes)?;
    check_clean(nodes)
}

/// CRAQ: a server answers without a version query.
pub(super) fn clean_read() -> Goal<Chain> {
    Goal::seen(
        "clean-read",
        "A server other than the tail answers a query from a clean update.",
        |_, observed| is_non_tail_read(observed, true),
    )
}

/// CRAQ: a server needs a version query.
pub(super) fn dirty_read() -> Goal<Chain> {
    Goal::seen(
        "dirty-read",
        "A server with dirty updates answers a query with the tail's version.",
        |_, observed| is_non_tail_read(observed, false),
    )
}

/// Returns whether a server other than the tail answers a query, while all or not all of its
/// updates are `clean`.
fn is_non_tail_read(observed: &Observed<'_, Chain>, clean: bool) -> bool {
    match observed {
        Observed::Event {
            node,
            event: Event::Queried { total: 1.., .. },
            state: State::Server(server),
        } => !server.is_tail(*node) && server.is_clean() == clean,
        _ => false,
    }
}

/// A goal's predicate on a server that adopts a new layout: the initial layout, its id and its
/// state.
type AdoptionPredicate = fn(&Layout, NodeId, &Server) -> bool;

fn adopted(protocol: &Chain, observed: &Observed<'_, Chain>, predicate: AdoptionPredicate) -> bool {
    match observed {
        Observed::Event { node, event: Event::Adopted { .. }, state: State::Server(server) } => {
            predicate(&protocol.initial_layout(), *node, server)
        }
        _ => false,
    }
}

/// The head failed.
pub(super) fn head_replaced() -> Goal<Chain> {
    Goal::seen(
        "head-replaced",
        "The head fails, and its successor takes over with some updates.",
        |protocol, observed| {
            adopted(protocol, observed, |initial, me, server| {
                server.is_head(me) && initial.head() != Some(me) && server.history.last().0 > 0
            })
        },
    )
}

/// The tail failed.
pub(super) fn tail_replaced() -> Goal<Chain> {
    Goal::seen(
        "tail-replaced",
        "The tail fails, and its predecessor takes over with some updates.",
        |protocol, observed| {
            adopted(protocol, observed, |initial, me, server| {
                let shorter = server.layout.chain.len() < initial.chain.len();
                let preceded_tail =
                    initial.last().and_then(|last| initial.predecessor(last)) == Some(me);
                server.is_tail(me) && shorter && preceded_tail && server.history.last().0 > 0
            })
        },
    )
}

/// A middle server failed.
pub(super) fn middle_bridged() -> Goal<Chain> {
    Goal::seen(
        "middle-bridged",
        "A middle server fails, and its predecessor has updates to resend.",
        |protocol, observed| {
            adopted(protocol, observed, |initial, me, server| {
                let old_successor = initial.successor(me);
                let same_tail =
                    initial.tail() == server.layout.tail() && old_successor != initial.tail();
                same_tail && server.layout.successor(me) != old_successor && !server.is_clean()
            })
        },
    )
}

/// A server joined.
pub(super) fn joined() -> Goal<Chain> {
    Goal::seen(
        "joined",
        "A server joins after the tail, receives the updates, and becomes the tail.",
        |protocol, observed| {
            adopted(protocol, observed, |initial, me, server| {
                let new = initial.tail() != Some(me) && server.layout.chain.len() > 1;
                let failed = server.layout.chain.len() < initial.chain.len();
                let last = server.layout.last() == Some(me);
                last && new && !failed && server.history.last().0 > 0
            })
        },
    )
}

/// The last member restarted.
pub(super) fn resumed() -> Goal<Chain> {
    Goal::event(
        "resumed",
        "The last remaining server crashes, restarts, and forms the chain alone.",
        |event| matches!(event, Event::Adopted { resumes: true }),
    )
}
