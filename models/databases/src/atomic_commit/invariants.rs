//! The invariants and goals of atomic commit. The conditions are those of Bernstein, Hadzilacos and
//! Goodman, *Concurrency Control and Recovery in Database Systems*, chapter 7.

use std::collections::BTreeSet;

use splitbrain::invariants::Agreement;
use splitbrain::{Calm, Goal, Invariant, NodeId, Nodes, Observed, broken};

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
                    return broken(format!("{node} commits, and {other} has aborted"));
                }
                (Some((other, _)), _) => {
                    return broken(format!("{node} aborts, and {other} has committed"));
                }
                (None, _) => {}
            }
            decided.agree(*node, *outcome)
        },
    )
}

/// Condition AC3. The monitor stores the participants that have not voted yes.
pub(super) fn all_said_yes<P: AtomicCommit>(participants: BTreeSet<NodeId>) -> Invariant<P> {
    Invariant::history(
        "all-said-yes",
        "Nobody commits unless every participant has voted yes.",
        participants,
        |missing, observed| match observed {
            Observed::Event { node, event: Event::SaidYes, .. } => {
                missing.remove(node);
                Ok(())
            }
            Observed::Event { node, event: Event::Decided(Phase::Committed), .. } => {
                match missing.first() {
                    Some(other) => broken(format!("{node} commits, and {other} has not said yes")),
                    None => Ok(()),
                }
            }
            _ => Ok(()),
        },
    )
}

/// Condition AC5, strengthened: the failed site need not recover.
pub(super) fn outcome_known<P: AtomicCommit>() -> Invariant<P> {
    Invariant::recovers_despite_loss(
        "outcome-known",
        "Without further faults every site that is up comes to know the outcome, even if the \
         coordinator stays down.",
        Calm::default(),
        |_, nodes| match nodes.iter().position(|it| it.up && !is_decided(P::phase(&it.state))) {
            Some(at) => broken(format!("{} does not know the outcome", NodeId::at(at))),
            None => Ok(()),
        },
    )
}

fn all_are<P: AtomicCommit>(phase: Phase, nodes: &Nodes<P>) -> bool {
    nodes.iter().all(|node| P::phase(&node.state) == phase)
}

/// The normal case.
pub(super) fn committed<P: AtomicCommit>() -> Goal<P> {
    Goal::nodes("committed", "Everybody has committed.", |_, nodes| {
        all_are(Phase::Committed, nodes)
    })
}

/// A participant votes no, or a site times out.
pub(super) fn aborted<P: AtomicCommit>() -> Goal<P> {
    Goal::nodes("aborted", "Everybody has aborted.", |_, nodes| all_are(Phase::Aborted, nodes))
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
