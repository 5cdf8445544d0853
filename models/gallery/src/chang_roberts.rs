//! Election on a ring (Chang and Roberts, CACM 1979), after module ChangRoberts in
//! github.com/tlaplus/Examples at 32a32c7.
//!
//! Each candidate sends its ID around the ring, and only the smallest returns. A node's ID is its
//! position on the ring, as in MCChangRoberts.
//!
//! The scenario `temporal` checks `Liveness` under fairness. Every run terminates, so it can also
//! be checked as an invariant on the states in which no action is enabled, as `small` does.

use splitbrain::{Enabled, Fairness, Scenario, SmallSet, StateStorage, Transitions, data};

use crate::sets::subsets;

#[data(Saved)]
pub struct ChangRoberts {
    pub nodes: usize,
}

#[data(Compact)]
pub struct Node {
    initiator: bool,
    /// Whether it is past the label `n0`.
    started: bool,
    standing: Standing,
    /// The IDs in flight to this node.
    inbox: SmallSet<usize>,
}

#[data(Copy, Compact)]
pub enum Standing {
    Candidate,
    Lost,
    Won,
}

#[data(Saved)]
pub enum Action {
    Start(usize),
    Receive { at: usize, id: usize },
}

impl Transitions for ChangRoberts {
    type State = Vec<Node>;
    type Action = Action;
    const STORAGE: StateStorage<Vec<Node>> = StateStorage::COMPACT;

    /// Any set of nodes may be the initiators. The others start as `Lost`.
    fn first(&self) -> Vec<Vec<Node>> {
        let node = |initiator| {
            let standing = if initiator { Standing::Candidate } else { Standing::Lost };
            Node { initiator, started: false, standing, inbox: SmallSet::new() }
        };
        let ring = |initiators: &SmallSet<_>| {
            (0..self.nodes).map(|id| node(initiators.contains(&id))).collect()
        };
        subsets(0..self.nodes).iter().map(ring).collect()
    }

    fn next(&self, ring: &Vec<Node>, enabled: &mut Enabled<'_, Self>) {
        for (me, node) in ring.iter().enumerate() {
            let successor = (me + 1) % self.nodes;
            // `n0`: an initiator sends its identity to its successor.
            if !node.started {
                enabled.add(Action::Start(me), |ring| {
                    ring[me].started = true;
                    ring[successor].inbox.extend(node.initiator.then_some(me));
                });
                continue;
            }
            // `n1`: a node loses to a smaller ID, and forwards everything from then on. A candidate
            // drops a larger ID, and wins when it receives its own.
            for &id in &node.inbox {
                enabled.add(Action::Receive { at: me, id }, |ring| {
                    ring[me].inbox.remove(&id);
                    if node.standing == Standing::Lost || id < me {
                        ring[me].standing = Standing::Lost;
                        ring[successor].inbox.insert(id);
                    } else if id == me {
                        ring[me].standing = Standing::Won;
                    }
                });
            }
        }
    }

    /// Each node is a weakly fair process.
    fn fairness(&self) -> Vec<Fairness<'_, Self>> {
        let process = |me| {
            Fairness::weak(format!("node({me})"), move |_, action| match *action {
                Action::Start(at) | Action::Receive { at, .. } => at == me,
            })
        };
        (0..self.nodes).map(process).collect()
    }
}

fn winner(ring: &[Node]) -> Option<usize> {
    ring.iter().position(|node| node.standing == Standing::Won)
}

pub fn scenario(election: ChangRoberts) -> Scenario<ChangRoberts> {
    Scenario::of("chang-roberts", election)
        .always(
            "correctness",
            "The smallest initiator wins, when all others have lost.",
            |_, ring| {
                let lost = ring.iter().filter(|node| node.standing == Standing::Lost).count();
                let smallest = ring.iter().position(|node| node.initiator);
                winner(ring).is_none() || (winner(ring) == smallest && lost == ring.len() - 1)
            },
        )
        .always("liveness", "An election that began ends with a winner.", |election, ring| {
            let has_initiator = ring.iter().any(|node| node.initiator);
            !has_initiator || winner(ring).is_some() || !election.enabled(ring).is_empty()
        })
        .sometimes("elected", "A node wins.", |_, ring| winner(ring).is_some())
}

/// Checks `Liveness` as a temporal property. No node becomes a candidate later, and a winner stays
/// one, so "leads to" is equivalent to the original, which speaks of the initial state.
pub fn temporal(election: ChangRoberts) -> Scenario<ChangRoberts> {
    let mut scenario = scenario(election);
    scenario.invariants.retain(|invariant| invariant.name != "liveness");
    scenario.leads_to(
        "liveness",
        "If there is a candidate, a node eventually wins.",
        |_, ring| ring.iter().any(|node| node.standing == Standing::Candidate),
        |_, ring| winner(ring).is_some(),
    )
}
