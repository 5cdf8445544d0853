//! The invariants (§4.2) and goals.

use std::collections::BTreeMap;

use splitbrain::invariants::Agreement;
use splitbrain::{
    Goal, Invariant, InvariantResult, NodeId, Nodes, Observed, RecoveryConfig, Units, violated,
};
use splitbrain_models::parts::counted::{Counted, Seen};

use super::{Command, EPaxos, Event, Instance, Path, Proposal, Record};

impl Counted for EPaxos {
    fn seen(observed: &Observed<'_, Self>) -> Option<Seen> {
        match *observed {
            Observed::Input { input, .. } => Some(match *input {
                Command::Update(request) => Seen::Update(request),
                Command::Query(request) => Seen::Query(request),
            }),
            Observed::Event { event: &Event::Replied(command, total), .. } => Some(match command {
                Command::Update(request) => Seen::Updated(request, total),
                Command::Query(request) => Seen::Queried(request, total),
            }),
            _ => None,
        }
    }
}

/// Formats a proposal.
fn describe(proposal: &Proposal) -> String {
    let Some(command) = proposal.command else { return "a no-op".to_string() };
    let client = command.request().client;
    if proposal.deps.is_empty() {
        format!("the command of {client} without dependencies")
    } else {
        format!("the command of {client} with the dependencies {}", proposal.deps)
    }
}

/// Proposition 2.
pub(super) fn consistency() -> Invariant<EPaxos> {
    Invariant::history(
        "consistency",
        "All replicas commit the same command in an instance, with the same dependencies.",
        Agreement::<Instance, Proposal>::new(),
        |committed, observed| match observed {
            Observed::Event { node, event: Event::Committed(instance, proposal, _), .. } => {
                committed.agree_or(*instance, proposal.clone(), |instance, first, second| {
                    let (first, second) = (describe(first), describe(second));
                    format!("{node} commits {second} in {instance}, which had {first}")
                })
            }
            _ => Ok(()),
        },
    )
}

/// What the proof of Lemma 1 begins with.
pub(super) fn interference_ordered() -> Invariant<EPaxos> {
    Invariant::history(
        "interference-ordered",
        "Of two committed commands that interfere, at least one depends on the other.",
        BTreeMap::<Instance, Proposal>::new(),
        |committed, observed| {
            let Observed::Event { event: Event::Committed(instance, proposal, _), .. } = observed
            else {
                return Ok(());
            };
            let Some(command) = proposal.command.filter(|_| !committed.contains_key(instance))
            else {
                return Ok(());
            };
            let unordered = committed.iter().find(|(other, theirs)| {
                theirs.command.is_some_and(|theirs| theirs.interferes(command))
                    && !other.is_among(&proposal.deps)
                    && !instance.is_among(&theirs.deps)
            });
            if let Some((other, _)) = unordered {
                return violated(format!(
                    "{other} and {instance} interfere, and neither depends on the other"
                ));
            }
            committed.insert(*instance, proposal.clone());
            Ok(())
        },
    )
}

/// Lemma 1. The total after a command shows how many updates preceded it.
pub(super) fn execution_consistency() -> Invariant<EPaxos> {
    Invariant::history(
        "execution-consistency",
        "All replicas execute commands that interfere in the same order: each leaves the same total.",
        Agreement::<Instance, u32>::new(),
        |totals, observed| match observed {
            Observed::Event { node, event: Event::Executed(instance, total), .. } => totals
                .agree_or(*instance, *total, |instance, first, second| {
                    format!("{instance} leaves the total {second} at {node}, and {first} elsewhere")
                }),
            _ => Ok(()),
        },
    )
}

/// Liveness under every schedule after faults stop, while a majority is up.
pub(super) fn all_executed() -> Invariant<EPaxos> {
    Invariant::recovers(
        "all-executed",
        "Without further faults every replica that is up executes all instances that it knows of.",
        RecoveryConfig::default(),
        nothing_is_pending,
    )
    .despite_loss()
}

/// The same for a single timed run. A simulation leaves dozens of instances open, which have too
/// many schedules to enumerate.
pub(super) fn all_executed_in_time() -> Invariant<EPaxos> {
    let Invariant { name, sentence: description, .. } = all_executed();
    Invariant::converges(name, description, 20.s(), nothing_is_pending)
}

fn nothing_is_pending(_: &EPaxos, nodes: &Nodes<EPaxos>) -> InvariantResult {
    for (index, node) in nodes.iter().enumerate().filter(|(_, node)| node.up) {
        if let Some((instance, _)) = node.state.pending().next() {
            return violated(format!("{} has not executed {instance}", NodeId::at(index)));
        }
    }
    Ok(())
}

/// One round trip.
pub(super) fn fast_path() -> Goal<EPaxos> {
    Goal::event("fast-path", "A leader commits after one round trip.", |event| {
        matches!(event, Event::Committed(.., Path::Fast))
    })
}

/// Two round trips.
pub(super) fn slow_path() -> Goal<EPaxos> {
    Goal::event("slow-path", "A leader commits with dependencies that others added.", |event| {
        matches!(event, Event::Committed(.., Path::Slow))
    })
}

/// Explicit prepare saves a command.
pub(super) fn recovered() -> Goal<EPaxos> {
    Goal::event("recovered", "A replica takes an instance over and commits its command.", |event| {
        matches!(event, Event::Committed(_, Proposal { command: Some(_), .. }, Path::Recovery))
    })
}

/// Explicit prepare replaces a lost command.
pub(super) fn no_op() -> Goal<EPaxos> {
    Goal::event("no-op", "A no-op fills an instance whose command was not found.", |event| {
        matches!(event, Event::Committed(_, Proposal { command: None, .. }, _))
    })
}

/// The dependency graph can have cycles.
pub(super) fn cycle() -> Goal<EPaxos> {
    Goal::seen(
        "cycle",
        "A replica executes two commands that depend on each other.",
        |_, observed| {
            let Observed::Event { event: Event::Executed(instance, _), state, .. } = observed
            else {
                return false;
            };
            let Record::Executed(proposal) = &state.log[instance] else { return false };
            proposal.deps.iter().map(|(leader, number)| Instance { leader, number }).any(|other| {
                let theirs = state.log.get(&other).and_then(Record::proposal);
                other != *instance && theirs.is_some_and(|theirs| instance.is_among(&theirs.deps))
            })
        },
    )
}
