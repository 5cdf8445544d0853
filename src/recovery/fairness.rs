//! Decides whether a run can stay forever in a component.
//!
//! Deliveries and restarts are weakly fair: one that stays enabled happens. A timer that stays set
//! would fire in a real system, so a livelock must cancel every timer or set it again. A deferred
//! message waits at its node, so its delivery is strongly fair: one that is enabled again and again
//! happens. A report is repeated forever, though perhaps only where it has no effect.

use std::collections::BTreeSet;

use indexmap::IndexMap;
use rustc_hash::FxBuildHasher;

use crate::recovery::graph::Graph;
use crate::recovery::interned::{Obligation, RecoveryAction};
use crate::recovery::terms::PartId;
use crate::util::graph::shortest_path;
use crate::util::lists::collect_by_insert;

/// The classification of a component's loops.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum LoopFairness {
    /// Every loop withholds a step that is enabled, so every fair run leaves the component.
    Unfair,
    /// Messages can flow forever, but a timer stays set all the time. Only the rule that timers
    /// wait for messages keeps it from firing, so the loop proves nothing.
    StarvesTimer,
    /// A fair run can stay forever.
    Livelock,
}

/// A step of a loop: the state, and the node and action taken there.
pub(super) type LoopStep = (u32, (usize, RecoveryAction));

/// A step within a component.
struct InnerStep {
    action: (usize, RecoveryAction),
    to: u32,
    /// The obligations of its source that it carries out or ends.
    served: Vec<Obligation>,
}

/// A strongly connected component with its steps.
pub(super) struct Cycles {
    steps: IndexMap<u32, (Vec<Obligation>, Vec<InnerStep>), FxBuildHasher>,
    /// The messages that can be delivered in some of its states, and are deferred somewhere.
    deliverable: BTreeSet<u32>,
    /// The reports that can be repeated in some of its states.
    reports: BTreeSet<u32>,
    /// If a loop may pass over a timer: the timers that can fire in some of its states.
    due: Option<Vec<Obligation>>,
}

/// Returns the message that an obligation is to deliver.
fn delivered(obligation: &Obligation) -> Option<u32> {
    match obligation {
        Obligation::Action(_, RecoveryAction::Deliver(message)) => Some(*message),
        _ => None,
    }
}

impl Cycles {
    /// Collects the steps between `members`, which must be sorted.
    pub(super) fn new(graph: &mut Graph<'_, '_>, members: &[u32]) -> Cycles {
        let mut steps = IndexMap::default();
        let mut deliverable = BTreeSet::new();
        let mut due = graph.parts.may_starve().then(Vec::new);
        let mut reports = BTreeSet::new();
        let all_reports: BTreeSet<u32> =
            collect_by_insert(graph.parts.reports.values().flatten().copied());
        let deferred: BTreeSet<u32> =
            collect_by_insert(graph.parts.waiting().into_iter().map(|pair| pair.1));
        for &world in members {
            let key = graph.worlds.key(world);
            let obligations = graph.parts.obligations(&key);
            deliverable.extend(
                obligations.iter().filter_map(delivered).filter(|id| deferred.contains(id)),
            );
            let mut successors = Vec::new();
            let mut inner = Vec::new();
            graph.parts.steps(&key, |step, next| successors.push((step, next)));
            let actions = successors.iter().map(|(step, _)| step.action);
            let repeats = actions.filter(|action| graph.parts.is_repeat(&key, *action));
            let repeats = Vec::from_iter(repeats.filter_map(RecoveryAction::message));
            reports.extend(&repeats);
            for (step, next) in successors {
                if let (Some(due), RecoveryAction::Timeout(index)) = (&mut due, step.action) {
                    let (timer, _) = &graph.parts.node(&key, step.node).timers[index as usize];
                    let timer = Obligation::Timer(step.node, timer.clone());
                    due.extend((!due.contains(&timer)).then_some(timer));
                }
                let to = step.panicked.is_none().then(|| graph.find(&next)).flatten();
                let Some(to) = to.filter(|to| members.binary_search(to).is_ok()) else { continue };
                let lowering = graph.parts.lowering(&next);
                let remaining = graph.parts.obligations(&graph.worlds.key(to));
                let mut served = obligations.clone();
                served.retain(|obligation| match obligation {
                    _ if !remaining.contains(obligation) => true,
                    Obligation::Timer(node, timer) => {
                        *node == step.node && graph.parts.resets(&step, timer)
                    }
                    Obligation::Action(node, action) => {
                        // The terms of one message cannot be lowered forever, so a loop that
                        // renumbers a message delivers it under another number.
                        let renumbered = action.message().zip(lowering);
                        (*node, *action) == (step.node, step.action)
                            || renumbered.is_some_and(|(message, change)| {
                                graph.parts.shifted(PartId::Message(message), change) != message
                            })
                    }
                    Obligation::Deferred(_) | Obligation::Report(_) | Obligation::Timeout => false,
                });
                for &message in
                    graph.parts.in_flight(&key).iter().filter(|id| deferred.contains(id))
                {
                    let part = PartId::Message(message);
                    if step.action.message() == Some(message)
                        || step.flushed.contains(&message)
                        || lowering
                            .is_some_and(|change| graph.parts.shifted(part, change) != message)
                    {
                        served.push(Obligation::Deferred(message));
                    }
                }
                served.extend(step.fires().then_some(Obligation::Timeout));
                if step.fires() || !repeats.is_empty() {
                    let is_served =
                        |id: &&u32| step.action.message() == Some(**id) || !repeats.contains(id);
                    served.extend(
                        all_reports.iter().filter(is_served).map(|id| Obligation::Report(*id)),
                    );
                }
                inner.push(InnerStep { action: (step.node, step.action), to, served });
            }
            steps.insert(world, (obligations, inner));
        }
        Cycles { steps, deliverable, reports, due }
    }

    /// Whether a message that is deferred somewhere can be delivered in the component.
    pub(super) fn can_deliver_deferred(&self) -> bool {
        !self.deliverable.is_empty()
    }

    /// Whether a timer fires in the component.
    pub(super) fn is_timed(&self) -> bool {
        self.serves(&Obligation::Timeout)
    }

    fn serves(&self, obligation: &Obligation) -> bool {
        self.steps
            .values()
            .flat_map(|(_, steps)| steps)
            .any(|step| step.served.contains(obligation))
    }

    /// If the component withholds deferred messages, returns the states in which none of them can
    /// be delivered. A fair run can stay only among these.
    pub(super) fn without_withheld(&self) -> Option<Vec<u32>> {
        let mut withheld = self.deliverable.clone();
        withheld.retain(|message| !self.serves(&Obligation::Deferred(*message)));
        let can_deliver = |obligations: &[Obligation]| {
            obligations.iter().filter_map(delivered).any(|message| withheld.contains(&message))
        };
        let rest = self.steps.iter().filter(|(_, (obligations, _))| !can_deliver(obligations));
        (!withheld.is_empty()).then(|| rest.map(|(world, _)| *world).collect())
    }

    /// Returns what a fair loop through a state must serve. A timeout shows that nothing else was
    /// pending.
    fn obligations_from(&self, first: u32) -> Vec<Obligation> {
        let mut obligations = self.steps[&first].0.clone();
        if self.is_timed() {
            obligations
                .retain(|pending| self.due.is_some() && matches!(pending, Obligation::Timer(..)));
            obligations.push(Obligation::Timeout);
        }
        obligations.extend(self.deliverable.iter().map(|message| Obligation::Deferred(*message)));
        obligations.extend(self.reports.iter().map(|report| Obligation::Report(*report)));
        obligations
    }

    /// Classifies a component that withholds no deferred message.
    pub(super) fn fairness(&self) -> LoopFairness {
        let (&first, _) = self.steps.first().expect("a component has a state");
        let mut unserved = self.obligations_from(first);
        for step in self.steps.values().flat_map(|(_, steps)| steps) {
            unserved.retain(|obligation| !step.served.contains(obligation));
        }
        if unserved.is_empty() {
            LoopFairness::Livelock
        } else if unserved.iter().any(|obligation| {
            matches!(obligation, Obligation::Action(..) | Obligation::Report(_))
                || self.due.as_ref().is_some_and(|due| due.contains(obligation))
        }) {
            LoopFairness::Unfair
        } else {
            LoopFairness::StarvesTimer
        }
    }

    /// Returns a short loop from `first` that serves every obligation of a livelock.
    pub(super) fn fair_loop(&self, first: u32) -> Vec<LoopStep> {
        let mut pending = self.obligations_from(first);
        let mut state = first;
        let mut cycle = Vec::new();
        while !pending.is_empty() || state != first {
            let path = self.path(state, |step| {
                if pending.is_empty() {
                    step.to == first
                } else {
                    step.served.iter().any(|obligation| pending.contains(obligation))
                }
            });
            for step in path {
                pending.retain(|obligation| !step.served.contains(obligation));
                cycle.push((state, step.action));
                state = step.to;
            }
        }
        cycle
    }

    /// Returns a shortest path from a state that ends with a wanted step.
    fn path(&self, from: u32, is_wanted: impl Fn(&InnerStep) -> bool) -> Vec<&InnerStep> {
        let index = |state: u32| self.steps.get_index_of(&state).expect("a state of the component");
        let steps = |from: usize| self.steps[from].1.iter().map(|step| (step, index(step.to)));
        shortest_path(index(from), steps, |step, _| is_wanted(step))
            .expect("a strongly connected component has a path to each of its steps")
    }
}
