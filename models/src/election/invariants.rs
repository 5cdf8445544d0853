//! The invariants and goals of an election.

use splitbrain::invariants::InvariantResult;
use splitbrain::{
    Goal, Invariant, Node, NodeId, Nodes, Observed, Protocol, RecoveryConfig, Units, data, violated,
};

use super::{Election, Epoch, Event, Input, Standing, State, live_status};

/// At most one leader in an epoch.
pub(super) fn one_leader() -> Invariant<Election> {
    Invariant::nodes(
        "one-leader-per-epoch",
        "At any moment at most one live node leads in an epoch. (The bully algorithm has only one \
         epoch.)",
        |_, nodes| {
            let mut leaders: Vec<(Epoch, NodeId)> = Vec::new();
            for (index, node) in nodes.iter().enumerate() {
                let Some((me, Standing::Leads(epoch))) = live_status(index, node) else { continue };
                if let Some((_, other)) =
                    leaders.iter().find(|(other_epoch, _)| *other_epoch == epoch)
                {
                    return violated(format!("{other} and {me} both lead in epoch {epoch}"));
                }
                leaders.push((epoch, me));
            }
            Ok(())
        },
    )
}

/// The bully algorithm elects by rank. A restarted node is live before it can take over.
pub(super) fn highest_leads() -> Invariant<Election> {
    Invariant::nodes(
        "highest-leads",
        "Without restarts, the bully algorithm lets only the highest live node lead.",
        |_, nodes| {
            let mut live = nodes.iter().enumerate().filter_map(|(at, node)| live_status(at, node));
            let Some((highest, _)) = live.next_back() else { return Ok(()) };
            match live.find(|(_, status)| matches!(status, Standing::Leads(_))) {
                Some((lower, _)) => violated(format!("{lower} leads, although {highest} is up")),
                None => Ok(()),
            }
        },
    )
}

/// At quiescence, all nodes that know a leader agree.
pub(super) fn leaders_agree() -> Invariant<Election> {
    Invariant::quiescent(
        "leaders-agree",
        "When no messages are in flight, live nodes that know a live leader know the same one.",
        |_, nodes| {
            let mut known: Option<(NodeId, KnownLeader)> = None;
            for (index, node) in nodes.iter().enumerate() {
                let Some((me, status)) = live_status(index, node) else { continue };
                let Some(belief) = KnownLeader::new(me, node, status) else { continue };
                if belief.is_down(nodes) {
                    continue;
                }
                match &known {
                    Some((other, believed)) if *believed != belief => {
                        return violated(format!(
                            "{other} knows {believed} to lead, and {me} knows {belief}"
                        ));
                    }
                    Some(_) => {}
                    None => known = Some((me, belief)),
                }
            }
            Ok(())
        },
    )
}

/// The leader that a node knows.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum KnownLeader {
    /// A node with an id.
    Named(NodeId),
    /// The leader of an epoch, which is all that anonymous nodes can know.
    Anonymous(Epoch),
}

impl KnownLeader {
    fn new(me: NodeId, node: &Node<Election>, status: Standing) -> Option<KnownLeader> {
        let anonymous = matches!(node.state, State::Randomized(_));
        match status {
            Standing::Outside | Standing::Open => None,
            Standing::Leads(epoch) | Standing::Follows(epoch, _) if anonymous => {
                Some(KnownLeader::Anonymous(epoch))
            }
            Standing::Leads(_) => Some(KnownLeader::Named(me)),
            Standing::Follows(_, leader) => leader.map(KnownLeader::Named),
        }
    }

    fn is_down(self, nodes: &Nodes<Election>) -> bool {
        match self {
            KnownLeader::Named(leader) => !nodes[leader.index()].up,
            KnownLeader::Anonymous(_) => false,
        }
    }
}

impl std::fmt::Display for KnownLeader {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            KnownLeader::Named(leader) => write!(f, "{leader}"),
            KnownLeader::Anonymous(epoch) => write!(f, "the leader of epoch {epoch}"),
        }
    }
}

/// At quiescence, every live node knows a leader.
pub(super) fn leader_known() -> Invariant<Election> {
    Invariant::quiescent(
        "leader-known",
        "When no messages are in flight, no timer is set and no crash report is pending, every \
         live node knows a live leader, if an election was ever called.",
        |_, nodes| {
            let down = || {
                let all = nodes.iter().enumerate();
                all.filter(|(_, node)| !node.up).map(|(index, _)| NodeId::at(index))
            };
            let live = || nodes.iter().enumerate().filter(|(_, node)| node.up);
            let pending = live().any(|(_, node)| {
                !node.timers.is_empty()
                    || match &node.state {
                        State::Bully(member) => down().any(|crashed| member.follows(crashed)),
                        State::Ring(member) => member.suspects.lacks(down()),
                        State::Randomized(_) => false,
                    }
            });
            let statuses = || live().filter_map(|(index, node)| live_status(index, node));
            let called = statuses().any(|(_, status)| status != Standing::Outside);
            if pending || !called {
                return Ok(());
            }
            let leads = |epoch| statuses().any(|(_, other)| other == Standing::Leads(epoch));
            statuses().try_for_each(|(me, status)| match status {
                Standing::Leads(_) => Ok(()),
                Standing::Follows(epoch, None) if leads(epoch) => Ok(()),
                Standing::Follows(epoch, None) => violated(format!(
                    "{me} follows whoever leads in epoch {epoch}, and no live node does"
                )),
                Standing::Follows(_, Some(leader)) if nodes[leader.index()].up => Ok(()),
                Standing::Follows(_, Some(leader)) => violated(format!(
                    "{me} obeys {leader}, which is down, and will learn no better"
                )),
                Standing::Outside | Standing::Open => {
                    violated(format!("{me} knows no leader, and nothing will tell it of one"))
                }
            })
        },
    )
}

/// Elections eventually stop, with a leader.
pub(super) fn eventual_leader() -> Invariant<Election> {
    Invariant::recovers(
        "leader-in-the-end",
        "After crashes stop, all live nodes eventually know the same live leader.",
        RecoveryConfig::default(),
        |_, nodes| common_leader(nodes),
    )
    .despite_loss()
}

/// The leader lasts. This is not for the anonymous ring, whose random ids may tie forever.
pub(super) fn stable_leader() -> Invariant<Election> {
    Invariant::<Election>::stabilizes(
        "stable-leader",
        "After crashes stop, all live nodes eventually keep the same live leader, if any of them \
         has joined an election.",
        RecoveryConfig::default(),
        10.s(),
        |_, nodes| {
            let mut live = nodes.iter().enumerate().filter_map(|(at, node)| live_status(at, node));
            if live.all(|(_, status)| status == Standing::Outside) {
                Ok(())
            } else {
                common_leader(nodes)
            }
        },
    )
}

/// Checks that all live nodes know the same live leader.
fn common_leader(nodes: &Nodes<Election>) -> InvariantResult {
    let mut known: Option<KnownLeader> = None;
    let live = nodes.iter().enumerate().filter_map(|(index, node)| {
        let (me, status) = live_status(index, node)?;
        Some((me, KnownLeader::new(me, node, status)))
    });
    for (me, belief) in live {
        match belief {
            Some(belief) if belief.is_down(nodes) => {
                return violated(format!("{me} knows {belief} to lead, which is down"));
            }
            Some(belief) if *known.get_or_insert(belief) == belief => {}
            Some(belief) => {
                return violated(format!("{me} knows another leader: {belief}"));
            }
            None => return violated(format!("{me} knows no leader")),
        }
    }
    Ok(())
}

/// The election messages that each node has forwarded in its current epoch. It drops those of
/// earlier epochs, so they need no record.
#[data(Default)]
pub struct Passed {
    /// The node, the epoch and the candidate, sorted.
    by: Vec<(NodeId, Epoch, NodeId)>,
}

impl Passed {
    /// Records that a node forwards a candidate's message.
    ///
    /// # Errors
    /// Fails if it has already done so in that epoch.
    pub fn pass(&mut self, node: NodeId, epoch: Epoch, candidate: NodeId) -> InvariantResult {
        self.by.retain(|(by, in_epoch, _)| *by != node || *in_epoch == epoch);
        match self.by.binary_search(&(node, epoch, candidate)) {
            Ok(_) => violated(format!(
                "{node} passes the message of {candidate} in epoch {epoch} on a second time"
            )),
            Err(index) => {
                self.by.insert(index, (node, epoch, candidate));
                Ok(())
            }
        }
    }
}

/// No message circulates forever.
pub(super) fn passes_once() -> Invariant<Election> {
    Invariant::history(
        "passes-once",
        "No node on the ring forwards the same candidate's message twice in an epoch; such a \
         message would circulate forever.",
        Passed::default(),
        |passed, observed| match observed {
            Observed::Event { node, event: Event::Passes { epoch, candidate }, .. } => {
                passed.pass(*node, *epoch, *candidate)
            }
            _ => Ok(()),
        },
    )
}

/// Elections do not cause each other. A search cannot report that as a loop, because epochs grow.
pub(super) fn only_called_elections(calls: u64) -> Invariant<Election> {
    Invariant::<Election>::node_capturing(
        "only-called-elections",
        "Without crashes, the ring holds no more elections than its clients call.",
        move |_, id, node| match &node.state {
            State::Ring(member) if u64::from(member.epoch.0) > calls => violated(format!(
                "{id} is in epoch {}, but clients call at most {calls}",
                member.epoch
            )),
            _ => Ok(()),
        },
    )
}

/// An election ends at every node that learns its result.
pub(super) fn can_call_again() -> Invariant<Election> {
    Invariant::<Election>::node(
        "can-call-again",
        "Without crashes, a node that knows the leader can call another election.",
        |protocol, id, node| match node.state.standing(id) {
            Standing::Leads(_) | Standing::Follows(..)
                if !protocol.accepts(id, &node.state, &Input::Elect) =>
            {
                violated(format!("{id} knows the leader, but cannot call an election"))
            }
            _ => Ok(()),
        },
    )
}

/// A node is elected.
pub(super) fn elected() -> Goal<Election> {
    Goal::event("leader-elected", "A node is elected.", |event| matches!(event, Event::Leads(_)))
}

/// Like [`elected`], but the election may have ended earlier.
pub(super) fn has_leader() -> Goal<Election> {
    Goal::nodes("leader-elected", "A node is elected.", |_, nodes| common_leader(nodes).is_ok())
}

/// A second election is won.
pub(super) fn elected_again() -> Goal<Election> {
    Goal::event(
        "elected-again",
        "A node is elected in a second epoch.",
        |event| matches!(event, Event::Leads(won) if won.0 > 1),
    )
}

/// An id is discarded in favor of a higher one.
pub(super) fn id_discarded() -> Goal<Election> {
    Goal::event(
        "name-swallowed",
        "A node discards a lower id that another node forwarded.",
        |event| matches!(event, Event::Swallows { candidate, from } if from != candidate),
    )
}

/// A leader is replaced.
pub(super) fn replaced() -> Goal<Election> {
    Goal::nodes(
        "leader-replaced",
        "The highest node is down, and all others know the same live leader.",
        |_, nodes| {
            let (last, others) = nodes.split_last().expect("a cluster has nodes");
            !last.up && others.iter().all(|node| node.up) && agree_on_leader(nodes, others)
        },
    )
}

/// The highest node restarts and leads.
pub(super) fn reinstated() -> Goal<Election> {
    Goal::nodes(
        "highest-leads-again",
        "The highest node leads again, and a node that it halted waits for its announcement.",
        |_, nodes| {
            let highest = NodeId::at(nodes.len() - 1);
            let leads = |node: &Node<Election>, me| match node.state.standing(me) {
                Standing::Leads(_) => node.up,
                Standing::Outside | Standing::Open | Standing::Follows(..) => false,
            };
            let stopped = |node: &Node<Election>| match &node.state {
                State::Bully(super::bully::Member::Waiting { stopped_by }) => {
                    node.up && *stopped_by == Some(highest)
                }
                State::Bully(_) | State::Ring(_) | State::Randomized(_) => false,
            };
            leads(&nodes[highest.index()], highest) && nodes.iter().any(|node| stopped(node))
        },
    )
}

/// Two random ids tie.
pub(super) fn ids_tie() -> Goal<Election> {
    Goal::event("draws-again", "Two nodes choose the same random id and choose again.", |event| {
        matches!(event, Event::DrawsAgain(_))
    })
}

/// Returns whether `prefix`, a prefix of `nodes`, all know the same live leader.
fn agree_on_leader(nodes: &Nodes<Election>, prefix: &Nodes<Election>) -> bool {
    let mut beliefs = prefix.iter().enumerate().map(|(index, node)| {
        let me = NodeId::at(index);
        KnownLeader::new(me, node, node.state.standing(me))
    });
    let Some(Some(first)) = beliefs.next() else { return false };
    !first.is_down(nodes) && beliefs.all(|belief| belief == Some(first))
}
