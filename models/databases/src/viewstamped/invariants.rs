//! The invariants (§8) and goals.

use std::collections::BTreeMap;

use splitbrain::invariants::{Agreement, Monotonic};
use splitbrain::{
    Goal, Invariant, InvariantResult, NodeId, Nodes, Observed, RecoveryConfig, violated,
};
use splitbrain_models::parts::counted::{Counted, Request, Seen};

use super::{Event, Source, View, Viewstamped};

impl Counted for Viewstamped {
    fn seen(observed: &Observed<'_, Self>) -> Option<Seen> {
        match *observed {
            Observed::Input { input, .. } => Some(Seen::Update(*input)),
            Observed::Event { event: &Event::Replied(request, total), .. } => {
                Some(Seen::Updated(request, total))
            }
            _ => None,
        }
    }
}

/// Formats a request.
fn describe(request: &Request) -> String {
    format!("request {} of {}", request.serial.0, request.client)
}

/// §8.1. The monitor stores, by op-number, each acknowledged request and the first view in which it
/// was acknowledged.
pub(super) fn acknowledged_survive() -> Invariant<Viewstamped> {
    Invariant::history(
        "acknowledged-survive",
        "A view starts with every operation that was acknowledged before, each at its place.",
        BTreeMap::<usize, (Request, View)>::new(),
        |acknowledged, observed| match observed {
            Observed::Event { event: Event::Executed(op, request), state, .. } if state.leads() => {
                acknowledged.entry(*op).or_insert((*request, state.view));
                Ok(())
            }
            Observed::Event { node, event: Event::Leads(view), state } => {
                let lost = acknowledged.iter().find(|(op, (request, earlier))| {
                    earlier < view && state.log.get(*op - 1) != Some(request)
                });
                lost.map_or(Ok(()), |(op, (request, earlier))| {
                    violated(format!(
                        "{node} starts view {view} without {}, which was acknowledged as operation \
                         {op} in view {earlier}",
                        describe(request)
                    ))
                })
            }
            _ => Ok(()),
        },
    )
}

/// All replicas run through the same states.
pub(super) fn agreement() -> Invariant<Viewstamped> {
    Invariant::history(
        "agreement",
        "No two replicas execute different requests under the same op-number.",
        Agreement::<usize, Request>::new(),
        |executed, observed| match observed {
            Observed::Event { node, event: Event::Executed(op, request), .. } => {
                executed.agree_or(*op, *request, |op, first, second| {
                    let (first, second) = (describe(first), describe(second));
                    format!("{node} executes {second} as operation {op}, which was {first}")
                })
            }
            _ => Ok(()),
        },
    )
}

/// View changes rely on this: an old primary can no longer find a majority.
pub(super) fn views_only_grow() -> Invariant<Viewstamped> {
    Invariant::history(
        "views-only-grow",
        "A replica that has left a view never works in it again, even after a crash.",
        Monotonic::<NodeId, View>::new(),
        |views, observed| match observed {
            Observed::Event {
                node, event: Event::Changes(view) | Event::Joins(view, _), ..
            } => match views.last(node) {
                Some(later) if later > view => {
                    violated(format!("{node} is back in view {view}, and was in view {later}"))
                }
                Some(_) | None => views.observe(*node, *view),
            },
            _ => Ok(()),
        },
    )
}

/// Liveness, as long as at most f replicas are without a log.
pub(super) fn all_catch_up() -> Invariant<Viewstamped> {
    Invariant::recovers(
        "all-catch-up",
        "Without further faults all replicas come to be in one view and to execute its whole log, \
         unless more than f have lost theirs.",
        RecoveryConfig::default(),
        have_caught_up,
    )
    .despite_loss()
}

fn have_caught_up(group: &Viewstamped, nodes: &Nodes<Viewstamped>) -> InvariantResult {
    if nodes.iter().filter(|node| !node.up || node.state.recovers()).count() > group.f {
        return Ok(());
    }
    let primaries = nodes.iter().filter(|node| node.up && node.state.leads());
    let Some(primary) = primaries.map(|node| &node.state).max_by_key(|state| state.view) else {
        return violated("there is no primary");
    };
    for (index, node) in nodes.iter().enumerate() {
        let id = NodeId::at(index);
        let replica = &node.state;
        if !node.up || !replica.is_normal() || replica.view != primary.view {
            return violated(format!("{id} does not work in view {}", primary.view));
        }
        if replica.commit < primary.log.len() {
            return violated(format!("{id} has not executed operation {}", replica.commit + 1));
        }
    }
    Ok(())
}

/// A view change keeps the log.
pub(super) fn carried_over() -> Goal<Viewstamped> {
    Goal::seen("carried-over", "The primary of a later view answers a request.", |_, observed| {
        match observed {
            Observed::Event { event: Event::Replied(..), state, .. } => state.view > View(0),
            _ => false,
        }
    })
}

/// State transfer into a later view.
pub(super) fn transferred() -> Goal<Viewstamped> {
    Goal::seen(
        "transferred",
        "A replica that has missed the start of a view gets operations by state transfer.",
        |_, observed| joins_with_log(observed, Source::StateTransfer),
    )
}

/// Recovery.
pub(super) fn recovered() -> Goal<Viewstamped> {
    Goal::seen(
        "recovered",
        "A replica that has crashed gets operations back from the others.",
        |_, observed| joins_with_log(observed, Source::Recovery),
    )
}

fn joins_with_log(observed: &Observed<'_, Viewstamped>, expected: Source) -> bool {
    match observed {
        Observed::Event { event: Event::Joins(_, source), state, .. } => {
            *source == expected && !state.log.is_empty()
        }
        _ => false,
    }
}
