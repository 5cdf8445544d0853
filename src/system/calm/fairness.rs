//! Decides whether a run can stay for ever in a component.
//!
//! Deliveries and restarts are weakly fair: one that stays enabled happens. A timer that stays set
//! would fire in a real system, so a livelock must cancel every timer or set it again. A deferred
//! message waits at its node, so its delivery is strongly fair: one that is enabled again and again
//! happens.

use std::collections::{BTreeSet, VecDeque};

use indexmap::IndexMap;
use rustc_hash::FxBuildHasher;

use crate::lists::inserted;
use crate::system::calm::graph::Graph;
use crate::system::calm::numbered::{Duty, RecoveryAction};
use crate::system::calm::terms::NumberedPart;

/// The classification of a component's loops.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum LoopFairness {
    /// Every loop withholds a delivery or a restart, so every fair run leaves the component.
    Unfair,
    /// Messages can flow for ever, but a timer stays set all the time. Only the rule that timers
    /// wait for messages keeps it from firing, so the loop proves nothing.
    StarvesTimer,
    /// A fair run can stay for ever.
    Livelock,
}

/// A step of a loop: the state, and the node and action taken there.
pub(super) type LoopStep = (u32, (usize, RecoveryAction));

/// A step within a component.
struct InnerStep {
    action: (usize, RecoveryAction),
    to: u32,
    /// The duties of its source that it carries out or ends.
    served: Vec<Duty>,
}

/// A strongly connected component with its steps.
pub(super) struct Cycles {
    steps: IndexMap<u32, (Vec<Duty>, Vec<InnerStep>), FxBuildHasher>,
    /// The messages that can be delivered in some of its states, and are deferred somewhere.
    offered: BTreeSet<u32>,
}

/// Returns the message that a duty is to deliver.
fn delivered(duty: &Duty) -> Option<u32> {
    match duty {
        Duty::Action(_, RecoveryAction::Arrives(letter)) => Some(*letter),
        _ => None,
    }
}

impl Cycles {
    /// Collects the steps between `members`, which must be sorted.
    pub(super) fn of(graph: &mut Graph<'_>, members: &[u32]) -> Cycles {
        let (mut steps, mut offered) = (IndexMap::default(), BTreeSet::new());
        let deferred: BTreeSet<u32> = inserted(graph.parts.waiting().into_iter().map(|it| it.1));
        for &world in members {
            let key = graph.worlds[world as usize].clone();
            let duties = graph.parts.duties(&key);
            offered.extend(duties.iter().filter_map(delivered).filter(|it| deferred.contains(it)));
            let (mut successors, mut inner) = (Vec::new(), Vec::new());
            graph.parts.steps(&key, |taken, next| successors.push((taken, next)));
            for (taken, next) in successors {
                let to = taken.panicked.is_none().then(|| graph.find(&next)).flatten();
                let Some(to) = to.filter(|to| members.binary_search(to).is_ok()) else { continue };
                let lowering = graph.parts.lowering(&next);
                let left = graph.parts.duties(&graph.worlds[to as usize]);
                let mut served = duties.clone();
                served.retain(|duty| match duty {
                    _ if !left.contains(duty) => true,
                    Duty::Timer(node, timer) => {
                        *node == taken.node && graph.parts.resets(&taken, timer)
                    }
                    Duty::Action(node, action) => {
                        // The terms of one message cannot be lowered for ever, so a loop that
                        // renumbers a message delivers it under another number.
                        let renumbered = action.letter().zip(lowering.as_ref());
                        (*node, *action) == (taken.node, taken.action)
                            || renumbered.is_some_and(|(letter, by)| {
                                graph.parts.moved(NumberedPart::Letter(letter), by) != letter
                            })
                    }
                    Duty::Deferred(_) | Duty::Timeout => false,
                });
                for &letter in graph.parts.mail(&key).iter().filter(|it| deferred.contains(it)) {
                    let part = NumberedPart::Letter(letter);
                    if taken.action.letter() == Some(letter)
                        || taken.flushed.contains(&letter)
                        || lowering.as_ref().is_some_and(|by| graph.parts.moved(part, by) != letter)
                    {
                        served.push(Duty::Deferred(letter));
                    }
                }
                served.extend(taken.fires().then_some(Duty::Timeout));
                inner.push(InnerStep { action: (taken.node, taken.action), to, served });
            }
            steps.insert(world, (duties, inner));
        }
        Cycles { steps, offered }
    }

    /// Whether a message that is deferred somewhere can be delivered in the component.
    pub(super) fn offers_deferred(&self) -> bool {
        !self.offered.is_empty()
    }

    /// Whether a timer fires in the component.
    pub(super) fn is_timed(&self) -> bool {
        self.serves(&Duty::Timeout)
    }

    fn serves(&self, duty: &Duty) -> bool {
        self.steps.values().flat_map(|(_, steps)| steps).any(|step| step.served.contains(duty))
    }

    /// If the component withholds deferred messages, returns the states in which none of them can
    /// be delivered. A fair run can stay only among these.
    pub(super) fn without_withheld(&self) -> Option<Vec<u32>> {
        let mut withheld = self.offered.clone();
        withheld.retain(|letter| !self.serves(&Duty::Deferred(*letter)));
        let offers =
            |duties: &[Duty]| duties.iter().filter_map(delivered).any(|it| withheld.contains(&it));
        let rest = self.steps.iter().filter(|(_, (duties, _))| !offers(duties));
        (!withheld.is_empty()).then(|| rest.map(|(world, _)| *world).collect())
    }

    /// Returns what a fair loop through a state must serve. A timeout shows that nothing else was
    /// pending.
    fn duties_from(&self, first: u32) -> Vec<Duty> {
        let mut duties = match self.is_timed() {
            true => vec![Duty::Timeout],
            false => self.steps[&first].0.clone(),
        };
        duties.extend(self.offered.iter().map(|letter| Duty::Deferred(*letter)));
        duties
    }

    /// Classifies a component that withholds no deferred message.
    pub(super) fn fairness(&self) -> LoopFairness {
        let (&first, _) = self.steps.first().expect("a component has a state");
        let mut unserved = self.duties_from(first);
        for step in self.steps.values().flat_map(|(_, steps)| steps) {
            unserved.retain(|duty| !step.served.contains(duty));
        }
        if unserved.is_empty() {
            LoopFairness::Livelock
        } else if unserved.iter().any(|duty| matches!(duty, Duty::Action(..))) {
            LoopFairness::Unfair
        } else {
            LoopFairness::StarvesTimer
        }
    }

    /// Returns a short loop from `first` that serves every duty. The component must be a livelock.
    pub(super) fn fair_loop(&self, first: u32) -> Vec<LoopStep> {
        let mut pending = self.duties_from(first);
        let (mut here, mut taken) = (first, Vec::new());
        while !pending.is_empty() || here != first {
            let path = self.path(here, |step| match pending.is_empty() {
                true => step.to == first,
                false => step.served.iter().any(|duty| pending.contains(duty)),
            });
            for step in path {
                pending.retain(|duty| !step.served.contains(duty));
                taken.push((here, step.action));
                here = step.to;
            }
        }
        taken
    }

    /// Returns a shortest path from a state that ends with a wanted step.
    fn path(&self, from: u32, is_wanted: impl Fn(&InnerStep) -> bool) -> Vec<&InnerStep> {
        let mut reached: IndexMap<u32, (u32, &InnerStep), FxBuildHasher> = IndexMap::default();
        let mut queue = VecDeque::from([from]);
        while let Some(mut at) = queue.pop_front() {
            for step in &self.steps[&at].1 {
                if is_wanted(step) {
                    let mut path = vec![step];
                    while let Some(&(before, step)) = reached.get(&at) {
                        path.push(step);
                        at = before;
                    }
                    path.reverse();
                    return path;
                }
                if step.to != from && !reached.contains_key(&step.to) {
                    reached.insert(step.to, (at, step));
                    queue.push_back(step.to);
                }
            }
        }
        unreachable!("a strongly connected component has a path to each of its steps")
    }
}
