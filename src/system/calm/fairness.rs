//! Decides whether a run can stay for ever in a component in which no timer fires.
//!
//! Deliveries and restarts are weakly fair: one that stays enabled happens. A timer that stays set would fire
//! in a real system, so a livelock must cancel every timer or set it again.

use std::collections::VecDeque;

use indexmap::IndexMap;
use rustc_hash::FxBuildHasher;

use crate::system::calm::graph::Graph;
use crate::system::calm::numbered::{CalmAction, Duty};
use crate::system::calm::terms::NumberedPart;

/// What the loops of a component amount to.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Fairness {
    /// Every loop withholds a delivery or a restart, so every fair run leaves the component.
    Unfair,
    /// Messages can flow for ever, but a timer stays set all the time. Only the rule that timers wait for
    /// messages keeps it from firing, so the loop proves nothing.
    StarvesTimer,
    /// A fair run can stay for ever.
    Livelock,
}

/// A step of a loop: the state, and the node and action taken there.
pub(super) type LoopStep = (u32, (usize, CalmAction));

/// A step within a component.
struct InnerStep {
    action: (usize, CalmAction),
    to: u32,
    /// The duties of its source that it carries out or ends.
    served: Vec<Duty>,
}

/// A strongly connected component with its steps.
pub(super) struct Cycles {
    steps: IndexMap<u32, (Vec<Duty>, Vec<InnerStep>), FxBuildHasher>,
}

impl Cycles {
    /// Collects the steps between `members`, which are sorted.
    pub(super) fn of(graph: &mut Graph<'_>, members: &[u32]) -> Cycles {
        let mut steps = IndexMap::default();
        for &world in members {
            let key = graph.worlds[world as usize].clone();
            let duties = graph.parts.duties(&key);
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
                        // The terms of one message cannot be lowered for ever, so a loop that renumbers a
                        // message delivers it under another number.
                        let renumbered = action.letter().zip(lowering.as_ref());
                        (*node, *action) == (taken.node, taken.action)
                            || renumbered.is_some_and(|(letter, by)| {
                                graph.parts.moved(NumberedPart::Letter(letter), by) != letter
                            })
                    }
                });
                inner.push(InnerStep { action: (taken.node, taken.action), to, served });
            }
            steps.insert(world, (duties, inner));
        }
        Cycles { steps }
    }

    pub(super) fn fairness(&self) -> Fairness {
        let mut unserved = self.steps[0].0.clone();
        for step in self.steps.values().flat_map(|(_, steps)| steps) {
            unserved.retain(|duty| !step.served.contains(duty));
        }
        if unserved.is_empty() {
            Fairness::Livelock
        } else if unserved.iter().any(|duty| matches!(duty, Duty::Action(..))) {
            Fairness::Unfair
        } else {
            Fairness::StarvesTimer
        }
    }

    /// Returns a short loop from `first` that serves every duty. The component must be a livelock.
    pub(super) fn fair_loop(&self, first: u32) -> Vec<LoopStep> {
        let mut pending = self.steps[&first].0.clone();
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
