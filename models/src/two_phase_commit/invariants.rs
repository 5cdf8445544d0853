//! The invariants and goals of the transaction.

use splitbrain::invariants::Agreement;
use splitbrain::{
    Goal, Invariant, NodeId, Nodes, Obligations, Observed, RecoveryConfig, data, violated,
};

use super::atomic_commit::AtomicCommit;
pub(super) use super::atomic_commit::{aborted, all_said_yes, committed};
use super::{COORDINATOR, Event, Phase, Process, TwoPhaseCommit};

impl AtomicCommit for TwoPhaseCommit {
    fn phase(process: &Process) -> Phase {
        process.phase
    }
}

/// Returns the first node in that phase.
fn first_in(phase: Phase, nodes: &Nodes<TwoPhaseCommit>) -> Option<NodeId> {
    nodes.iter().position(|node| node.state.phase == phase).map(NodeId::at)
}

/// Condition AC1.
pub(super) fn agreement() -> Invariant<TwoPhaseCommit> {
    Invariant::nodes(
        "agreement",
        "All nodes that reach a decision reach the same one.",
        |_, nodes| match (first_in(Phase::Committed, nodes), first_in(Phase::Aborted, nodes)) {
            (Some(one), Some(other)) => {
                violated(format!("{one} has committed, and {other} has aborted"))
            }
            _ => Ok(()),
        },
    )
}

/// Condition AC2.
pub(super) fn final_decision() -> Invariant<TwoPhaseCommit> {
    Invariant::history(
        "final-decision",
        "No node reverses its decision.",
        Agreement::<NodeId, Phase>::new(),
        |decided, observed| match observed {
            Observed::Event { node, event: Event::Decided(phase), .. } => {
                decided.agree_or(*node, *phase, |node, before, now| {
                    format!("{node} has decided twice: {before:?}, then {now:?}")
                })
            }
            _ => Ok(()),
        },
    )
}

/// Condition AC5, for the participants.
pub(super) fn outcome_known() -> Invariant<TwoPhaseCommit> {
    Invariant::<TwoPhaseCommit>::recovers(
        "outcome-known",
        "Without further faults every participant that is up eventually knows the outcome.",
        RecoveryConfig::default(),
        |_, nodes| {
            let waits = |phase| matches!(phase, Phase::Working | Phase::InDoubt);
            match nodes.iter().position(|node| node.up && waits(node.state.phase)) {
                Some(index) if nodes[index].state.phase == Phase::InDoubt => {
                    violated(format!("{} is in doubt", NodeId::at(index)))
                }
                Some(index) => violated(format!("{} has not voted", NodeId::at(index))),
                None => Ok(()),
            }
        },
    )
    .despite_loss()
}

/// Cooperative termination: a participant in doubt asks its peers too.
pub(super) fn blocked_only_together() -> Invariant<TwoPhaseCommit> {
    Invariant::<TwoPhaseCommit>::recovers(
        "blocked-only-together",
        "A participant stays in doubt only if every node that is up is in doubt.",
        RecoveryConfig::default(),
        |_, nodes| {
            let first = |in_doubt: bool| {
                let mut all = nodes.iter();
                all.position(|node| node.up && (node.state.phase == Phase::InDoubt) == in_doubt)
            };
            match (first(true).map(NodeId::at), first(false).map(NodeId::at)) {
                (Some(one), Some(other)) => violated(format!("{one} is in doubt, unlike {other}")),
                _ => Ok(()),
            }
        },
    )
    .despite_loss()
}

/// The yes vote of a participant, which holds its locks until a decision answers it.
#[data]
struct YesVote(NodeId);

/// The transaction is decided wherever it was prepared, even at a participant that has crashed.
pub(super) fn transaction_decided() -> Invariant<TwoPhaseCommit> {
    Invariant::<TwoPhaseCommit>::responds(
        "transaction-decided",
        "If crashed nodes restart, every participant that votes yes eventually commits or aborts.",
        RecoveryConfig::default(),
        |votes: &mut Obligations<YesVote>, observed| match *observed {
            Observed::Event { node, event: Event::SaidYes, .. } => votes.open(YesVote(node)),
            Observed::Event { node, event: Event::Decided(_), .. } => votes.close(&YesVote(node)),
            Observed::Input { .. } | Observed::Crash { .. } | Observed::Restart { .. } => {}
        },
    )
    .despite_loss()
}

/// The participants abort without the coordinator.
pub(super) fn ended_without_coordinator() -> Goal<TwoPhaseCommit> {
    Goal::nodes(
        "ended-without-coordinator",
        "The coordinator crashed before it decided, and all participants know the outcome.",
        |_, nodes| {
            let coordinator = &nodes[COORDINATOR.index()];
            !coordinator.up
                && coordinator.state.phase == Phase::Collecting
                && nodes[1..].iter().all(|node| node.state.phase == Phase::Aborted)
        },
    )
}

/// The participants are blocked without the coordinator.
pub(super) fn blocked() -> Goal<TwoPhaseCommit> {
    Goal::nodes(
        "blocked",
        "The coordinator is down, and all participants are in doubt and must wait for it.",
        |_, nodes| {
            !nodes[COORDINATOR.index()].up
                && nodes[1..].iter().all(|node| node.up && node.state.phase == Phase::InDoubt)
        },
    )
}
