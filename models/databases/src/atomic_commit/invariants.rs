//! The invariants and goals of atomic commit. The conditions are those of Bernstein, Hadzilacos and
//! Goodman, *Concurrency Control and Recovery in Database Systems*, chapter 7.

use splitbrain::invariants::Agreement;
use splitbrain::{Goal, Invariant, NodeId, Nodes, Observed, RecoveryConfig, violated};
use splitbrain_models::two_phase_commit::atomic_commit::all_are;
pub(super) use splitbrain_models::two_phase_commit::atomic_commit::{
    aborted, all_said_yes, committed,
};

use super::{AtomicCommit, COORDINATOR, Event, Phase, is_decided};

/// Conditions AC1 and AC2. The monitor stores each site's decision.
pub(super) fn agreement<P: AtomicCommit>() -> Invariant<P> {
    Invariant::history(
        "agreement",
        "All sites that decide come to the same decision, and none goes back on it.",
        Agreement::<NodeId, Phase>::new(),
        |decided, observed| {
            let Observed::Event { node, event: Event::Decided(outcome), .. } = observed else {
                return Ok(());
            };
            match (decided.iter().find(|(_, other)| *other != outcome), outcome) {
                (Some((other, _)), Phase::Committed) => {
                    return violated(format!("{node} commits, and {other} has aborted"));
                }
                (Some((other, _)), _) => {
                    return violated(format!("{node} aborts, and {other} has committed"));
                }
                (None, _) => {}
            }
            decided.agree(*node, *outcome)
        },
    )
}

/// Condition AC5, strengthened: the failed site need not recover.
pub(super) fn outcome_known<P: AtomicCommit>() -> Invariant<P> {
    Invariant::<P>::recovers(
        "outcome-known",
        "Without further faults every site that is up comes to know the outcome, even if the \
         coordinator stays down.",
        RecoveryConfig::default(),
        |_, nodes| match nodes.iter().position(|node| node.up && !is_decided(P::phase(&node.state)))
        {
            Some(index) => violated(format!("{} does not know the outcome", NodeId::at(index))),
            None => Ok(()),
        },
    )
    .despite_loss()
}

/// What two-phase commit cannot do.
pub(super) fn committed_without_coordinator<P: AtomicCommit>() -> Goal<P> {
    Goal::nodes(
        "committed-without-coordinator",
        "The coordinator went down before it had decided, and everybody else has committed.",
        |_, nodes: &Nodes<P>| {
            let coordinator = &nodes[COORDINATOR.index()];
            !coordinator.up
                && !is_decided(P::phase(&coordinator.state))
                && all_are(Phase::Committed, &nodes[1..])
        },
    )
}
