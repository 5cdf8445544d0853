//! The invariants and goals of a state machine replicated by Paxos.

use std::collections::BTreeSet;

use splitbrain::engine::Data;
use splitbrain::invariants::Agreement;
use splitbrain::play::remark;
use splitbrain::{
    Goal, Invariant, InvariantError, InvariantResult, NodeId, Nodes, Observed, RecoveryConfig,
    Units, data, violated,
};

use super::MultiPaxos;
use super::state::{Event, Proposal, Role, Slot, Timer, Value};
use super::view::Brief;
use crate::parts::ballot::Ballot;
use crate::parts::machine::{Replies, StateMachine};
use crate::parts::quorum::QuorumSystem;

/// Returns all safety invariants for `protocol`.
pub(crate) fn all<S: StateMachine>(protocol: &MultiPaxos<S>) -> Vec<Invariant<MultiPaxos<S>>> {
    vec![
        agreement(protocol.phases.accept.clone()),
        one_leader_per_ballot(),
        durability(),
        prefix_order(),
        linearizability(protocol.machine.clone()),
    ]
}

/// The monitor's record of open votes and chosen values.
///
/// A value is chosen as soon as a quorum has accepted it in one ballot, even if no node ever learns
/// that. An acceptor overwrites earlier acceptances, so the monitor records them as they happen.
#[data]
pub struct Votes<C> {
    /// The quorums of phase 2.
    quorums: QuorumSystem,
    /// The acceptors of each proposal, sorted. Votes for a value that is already chosen are not
    /// kept.
    cast: Vec<(Slot, Proposal<C>, Vec<NodeId>)>,
    /// The chosen value of each slot.
    chosen: Agreement<Slot, Value<C>>,
}

impl<C: Data> Votes<C> {
    /// Creates a record without votes.
    pub fn new(quorums: QuorumSystem) -> Votes<C> {
        Votes { quorums, cast: Vec::new(), chosen: Agreement::new() }
    }

    /// Records that an acceptor accepts a proposal.
    ///
    /// # Errors
    /// Fails if that chooses a second value for the slot.
    pub fn accept(
        &mut self,
        acceptor: NodeId,
        slot: Slot,
        proposal: &Proposal<C>,
    ) -> InvariantResult {
        if self.chosen.get(&slot) == Some(&proposal.value) {
            return Ok(());
        }
        let position = self
            .cast
            .binary_search_by(|(vote_slot, cast, _)| (vote_slot, cast).cmp(&(&slot, proposal)));
        let index = position.unwrap_or_else(|index| {
            self.cast.insert(index, (slot, proposal.clone(), Vec::new()));
            index
        });
        let acceptors = &mut self.cast[index].2;
        if let Err(position) = acceptors.binary_search(&acceptor) {
            acceptors.insert(position, acceptor);
        }
        if !self.quorums.is_quorum(acceptors) {
            return Ok(());
        }
        let acceptors = acceptors.clone();
        let evidence = || format!("{acceptors:?} accepted it in ballot {}", proposal.ballot);
        remark(|| format!("{:?} is chosen in slot {slot}: {}", Brief(&proposal.value), evidence()));
        self.choose(slot, &proposal.value, evidence)
    }

    /// Records that `value` is chosen in `slot`. `evidence` describes the evidence.
    ///
    /// # Errors
    /// Fails if a different value was chosen before.
    pub fn choose(
        &mut self,
        slot: Slot,
        value: &Value<C>,
        evidence: impl Fn() -> String,
    ) -> InvariantResult {
        self.chosen.agree_or(slot, value.clone(), |slot, first, second| {
            format!(
                "{second} is chosen in slot {slot} ({}), where {first} was chosen before",
                evidence()
            )
        })?;
        self.cast.retain(|(vote_slot, cast, _)| *vote_slot != slot || cast.value != *value);
        Ok(())
    }
}

/// *Agreement*, slot by slot (PMS §2.1): at most one value is chosen.
pub fn agreement<S: StateMachine>(accept: QuorumSystem) -> Invariant<MultiPaxos<S>> {
    Invariant::history(
        "agreement",
        "At most one value is chosen in a slot: accepted by a quorum in one ballot, or executed.",
        Votes::<S::Operation>::new(accept),
        |votes, observed| match observed {
            Observed::Event { node, event: Event::Accepted { slot, proposal }, .. } => {
                votes.accept(*node, *slot, proposal)
            }
            Observed::Event { node, event: Event::Executed { slot, value }, .. } => {
                votes.choose(*slot, value, || format!("{node} executed it"))
            }
            _ => Ok(()),
        },
    )
}

/// *One leader per ballot* (PMS §2.5): a ballot names its proposer, and nobody else leads in it.
pub fn one_leader_per_ballot<S: StateMachine>() -> Invariant<MultiPaxos<S>> {
    Invariant::history(
        "one-leader-per-ballot",
        "A ballot is led only by the proposer that it names, so it has at most one leader.",
        (),
        |(), observed| match observed {
            Observed::Event { node, event: Event::Leads { ballot }, .. } => {
                is_led_by(*ballot, *node)
            }
            _ => Ok(()),
        },
    )
}

/// Checks that `leader` is the ballot's proposer.
///
/// # Errors
/// Fails if the ballot belongs to another replica.
pub fn is_led_by(ballot: Ballot, leader: NodeId) -> InvariantResult {
    if ballot.proposer == leader {
        Ok(())
    } else {
        violated(format!("{leader} leads ballot {ballot}, which is {}'s", ballot.proposer))
    }
}

/// The number of most recently executed slots that durability checks. Checking all slots at every
/// step would be too slow in long runs.
const RECENT_SLOTS: u32 = 8;

/// *Durability*: every executed slot is held by enough acceptors that every later leader learns of
/// it. Crashed acceptors count with their persistent state. A slot that all replicas have executed
/// is durable regardless.
pub fn durability<S: StateMachine>() -> Invariant<MultiPaxos<S>> {
    Invariant::nodes(
        "durability",
        "Each of the last eight executed slots stays accepted by some acceptor in every phase 1 \
         quorum.",
        |protocol, nodes| {
            let executed = nodes.iter().map(|node| node.state.executed);
            let min_executed = executed.min().expect("a cluster has nodes");
            for (index, node) in nodes.iter().enumerate() {
                let last = node.state.executed.0;
                for slot in
                    (min_executed.0.max(last.saturating_sub(RECENT_SLOTS)) + 1..=last).map(Slot)
                {
                    is_durable(protocol, nodes, NodeId::at(index), slot)?;
                }
            }
            Ok(())
        },
    )
}

/// Checks durability for one slot that `executor` has executed.
fn is_durable<S: StateMachine>(
    protocol: &MultiPaxos<S>,
    nodes: &Nodes<MultiPaxos<S>>,
    executor: NodeId,
    slot: Slot,
) -> InvariantResult {
    let Some(value) = nodes[executor.index()].state.chosen.get(slot) else {
        return Ok(()); // The slot was skipped, which prefix order reports.
    };
    let holds = |node: &NodeId| {
        let accepted = nodes[node.index()].state.accepted.get(slot);
        accepted.is_some_and(|proposal| proposal.value == *value)
    };
    let all = || (0..nodes.len()).map(NodeId::at);
    let others: Vec<NodeId> = all().filter(|node| !holds(node)).collect();
    if !protocol.phases.prepare.is_quorum(&others) {
        return Ok(());
    }
    let holders: Vec<NodeId> = all().filter(holds).collect();
    violated(format!(
        "{executor} has executed slot {slot}, but only {holders:?} hold {value}: a leader may be \
         promised by {others:?}"
    ))
}

/// The longest executed history, and each replica's position in it.
#[data]
pub struct Executions<C> {
    order: Vec<Value<C>>,
    done: Vec<(NodeId, Slot)>,
}

impl<C: Data> Executions<C> {
    /// Creates an empty record.
    pub fn new() -> Executions<C> {
        Executions { order: Vec::new(), done: Vec::new() }
    }

    /// Records that a replica executes a slot.
    ///
    /// # Errors
    /// Fails if it skips a slot, or another replica executed a different value there.
    pub fn execute(&mut self, node: NodeId, slot: Slot, value: &Value<C>) -> InvariantResult {
        let index =
            self.done.binary_search_by_key(&node, |(done, _)| *done).unwrap_or_else(|index| {
                self.done.insert(index, (node, Slot(0)));
                index
            });
        let expected = self.done[index].1.next();
        if slot != expected {
            return violated(format!("{node} executes slot {slot} when slot {expected} is next"));
        }
        self.done[index].1 = slot;
        match self.order.get(slot.0 as usize - 1) {
            None => self.order.push(value.clone()),
            Some(first) if first == value => {}
            Some(first) => {
                return Err(InvariantError::new(format!(
                    "{node} executes {value} in slot {slot}, where another executed {first}"
                )));
            }
        }
        Ok(())
    }
}

impl<C: Data> Default for Executions<C> {
    fn default() -> Self {
        Executions::new()
    }
}

/// *Prefix order*: of any two replicas' histories, one is a prefix of the other.
pub fn prefix_order<S: StateMachine>() -> Invariant<MultiPaxos<S>> {
    Invariant::history(
        "prefix-order",
        "All replicas execute the same commands in slot order, without gaps.",
        Executions::<S::Operation>::new(),
        |executions, observed| match observed {
            Observed::Event { node, event: Event::Executed { slot, value }, .. } => {
                executions.execute(*node, *slot, value)
            }
            _ => Ok(()),
        },
    )
}

/// *Linearizability* of the replicated machine, retries included.
pub fn linearizability<S: StateMachine>(machine: S) -> Invariant<MultiPaxos<S>> {
    Invariant::history(
        "linearizability",
        "Every command appears to take effect once, between its first attempt and its response.",
        Replies::new(machine),
        |replies, observed| match observed {
            Observed::Input { input, .. } => {
                replies.ask(input.client, input.serial, input.command.clone());
                Ok(())
            }
            Observed::Event { event: Event::Replied { client, serial, output }, .. } => {
                replies.answer(*client, *serial, output.clone())
            }
            _ => Ok(()),
        },
    )
}

/// A leader emerges, and every command that it knows of is executed.
pub(crate) fn eventually_executed<S: StateMachine>() -> Invariant<MultiPaxos<S>> {
    Invariant::<MultiPaxos<S>>::recovers(
        "executed-in-the-end",
        "Without further faults, a leader eventually emerges and all running replicas execute \
         every command that it knows of.",
        RecoveryConfig::default(),
        |_, nodes| {
            let running = || nodes.iter().enumerate().filter(|(_, node)| node.up);
            let leaders = running().map(|(_, node)| &node.state).filter(|state| state.leads());
            let Some(leader) = leaders.max_by_key(|state| state.promised) else {
                return violated("nobody leads");
            };
            let last = leader.accepted.last().max(leader.chosen.last());
            match running().find(|(_, node)| node.state.executed < last) {
                Some((index, node)) => violated(format!(
                    "{} has executed slots up to {}, and there are {last}",
                    NodeId::at(index),
                    node.state.executed
                )),
                None => Ok(()),
            }
        },
    )
    .despite_loss()
}

/// Elections eventually stop.
pub(super) fn stable_leader<S: StateMachine>() -> Invariant<MultiPaxos<S>> {
    Invariant::<MultiPaxos<S>>::stabilizes(
        "stable-leader",
        "Without further faults, some replica eventually leads with the highest ballot forever.",
        RecoveryConfig::default(),
        10.s(),
        |_, nodes| {
            let running = || nodes.iter().filter(|node| node.up).map(|node| &node.state);
            let highest = running().map(|state| state.promised).max();
            if running().any(|state| state.leads() && Some(state.promised) == highest) {
                Ok(())
            } else {
                violated("nobody leads with the highest ballot")
            }
        },
    )
    .despite_loss()
}

/// Recovery hides a missing timer, as long as one other replica has its own.
pub(super) fn can_take_over<S: StateMachine>() -> Invariant<MultiPaxos<S>> {
    Invariant::<MultiPaxos<S>>::node(
        "can-take-over",
        "Every running replica that does not lead has its election timer set.",
        |_, id, node| {
            let has_timer = node.timers.iter().any(|(timer, _)| *timer == Timer::Election);
            if node.up && !node.state.leads() && !has_timer {
                return violated(format!("{id} does not lead, and has no election timer"));
            }
            Ok(())
        },
    )
}

/// A wrong count violates agreement or progress only in scenarios that are too large to explore.
pub(super) fn votes_counted<S: StateMachine>() -> Invariant<MultiPaxos<S>> {
    Invariant::<MultiPaxos<S>>::nodes(
        "votes-counted",
        "For each open slot, a leader counts its own vote, and no vote of an earlier ballot.",
        |_, nodes| {
            for (index, node) in nodes.iter().enumerate() {
                let Role::Leader { pending } = &node.state.role else { continue };
                let (leader, ballot) = (NodeId::at(index), node.state.promised);
                for (slot, open) in pending.iter() {
                    if !open.accepted_by.contains(&leader) {
                        return violated(format!("{leader} does not count itself for slot {slot}"));
                    }
                    for voter in &open.accepted_by {
                        let vote = nodes[voter.index()].state.accepted.get(slot);
                        if vote.is_none_or(|vote| vote.ballot < ballot) {
                            return violated(format!(
                                "{leader} counts {voter} for slot {slot}, but {voter} has not \
                                 accepted it in ballot {ballot}"
                            ));
                        }
                    }
                }
            }
            Ok(())
        },
    )
}

/// Some replica leads.
pub(crate) fn leads<S: StateMachine>() -> Goal<MultiPaxos<S>> {
    Goal::event("leads", "A candidate has a quorum of promises and leads.", |event| {
        matches!(event, Event::Leads { .. })
    })
}

/// A new leader is elected before the old one learns of it.
pub(crate) fn second_leader<S: StateMachine>() -> Goal<MultiPaxos<S>> {
    Goal::nodes("second-leader", "Two replicas lead, in different ballots.", |_, nodes| {
        let leaders = nodes.iter().map(|node| &node.state).filter(|state| state.leads());
        let ballots: BTreeSet<Ballot> = leaders.map(|state| state.promised).collect();
        ballots.len() > 1
    })
}

/// A command is executed at the leader.
pub(crate) fn answered<S: StateMachine>() -> Goal<MultiPaxos<S>> {
    Goal::event("answered", "A command is executed, and its client answered.", |event| {
        matches!(event, Event::Replied { .. })
    })
}

/// The leader answers a command, in a scenario where all commands are forwarded.
pub(crate) fn forwarded_answered<S: StateMachine>() -> Goal<MultiPaxos<S>> {
    Goal::event(
        "forwarded-answered",
        "The leader answers a command that another replica forwarded.",
        |event| matches!(event, Event::Replied { .. }),
    )
}

/// A new leader proposes an earlier leader's value.
pub(crate) fn taken_over<S: StateMachine>() -> Goal<MultiPaxos<S>> {
    Goal::event("taken-over", "A new leader proposes the value that was accepted.", |event| {
        matches!(event, Event::TookOver { .. })
    })
}

/// A gap is filled.
pub(crate) fn gap_filled<S: StateMachine>() -> Goal<MultiPaxos<S>> {
    Goal::seen(
        "gap-filled",
        "A no-op is executed, and so are the slots after it.",
        |_, observed| {
            matches!(
                observed,
                Observed::Event { event: Event::Executed { slot, .. }, state, .. }
                    if *slot > Slot(1)
                        && (1..slot.0).any(|earlier| state.chosen.get(Slot(earlier)) == Some(&Value::NoOp))
            )
        },
    )
}

/// A replica learns what it missed.
pub(crate) fn caught_up<S: StateMachine>() -> Goal<MultiPaxos<S>> {
    Goal::event("caught-up", "A replica learns what it missed by asking the leader.", |event| {
        matches!(event, Event::CaughtUp { .. })
    })
}

/// Slots are chosen out of order.
pub(crate) fn chosen_out_of_order<S: StateMachine>() -> Goal<MultiPaxos<S>> {
    Goal::node(
        "chosen-out-of-order",
        "A slot is known to be chosen while one before it is not.",
        |node| node.state.chosen.last() > node.state.executed,
    )
}

/// A command is chosen twice.
pub(crate) fn chosen_twice<S: StateMachine>() -> Goal<MultiPaxos<S>> {
    Goal::node("chosen-twice", "A retried command is executed from two slots.", |node| {
        let executed: Vec<_> = node
            .state
            .chosen
            .iter()
            .filter(|(slot, value)| *slot <= node.state.executed && **value != Value::NoOp)
            .map(|(_, value)| value)
            .collect();
        executed.iter().enumerate().any(|(index, value)| executed[index + 1..].contains(value))
    })
}

/// A value is chosen without a majority.
pub(crate) fn chosen_by_few<S: StateMachine>() -> Goal<MultiPaxos<S>> {
    Goal::nodes(
        "chosen-by-few",
        "A value is executed that no more than half of the acceptors have accepted.",
        |_, nodes| {
            let accepted_by_few = |slot: Slot, value: &Value<_>| {
                let accepted = nodes.iter().filter_map(|node| node.state.accepted.get(slot));
                2 * accepted.filter(|proposal| proposal.value == *value).count() <= nodes.len()
            };
            nodes.iter().any(|node| {
                let last = node.state.executed;
                node.state.chosen.get(last).is_some_and(|value| accepted_by_few(last, value))
            })
        },
    )
}

/// A replica restarts with its accepted values.
pub(crate) fn restarted<S: StateMachine>() -> Goal<MultiPaxos<S>> {
    Goal::seen(
        "restarted",
        "An acceptor restarts with what it has accepted.",
        |_, observed| matches!(observed, Observed::Restart { state, .. } if state.accepted.last() > Slot(0)),
    )
}
