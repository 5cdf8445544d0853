//! The invariants and goals of the detector.

use splitbrain::invariants::Monotonic;
use splitbrain::{
    Goal, Invariant, InvariantResult, NodeId, Nodes, Observed, Units, data, violated,
};

use super::{Detection, Event, Peer, State, WATCHER, Watcher};
use crate::parts::clocks::ticks;
use crate::parts::phi_accrual::{Phi, Settings};

/// No level is infinite.
pub(super) fn finite() -> Invariant<Detection> {
    Invariant::history(
        "finite",
        "The suspicion level is finite, however long the silence.",
        (),
        |(), observed| match observed {
            Observed::Event {
                event: Event::Looked { of: node, phi: Phi::INFINITE, .. }, ..
            } => violated(format!("the level of {node} is infinite")),
            _ => Ok(()),
        },
    )
}

/// Suspicion never decreases during silence.
pub(super) fn rises_in_silence() -> Invariant<Detection> {
    Invariant::history(
        "rises-in-silence",
        "While no heartbeat arrives from a node, its suspicion level never decreases.",
        Monotonic::<NodeId, Phi>::new(),
        |levels, observed| match observed {
            Observed::Event { event: Event::Heard { of: node, .. }, .. } => {
                levels.forget(node);
                Ok(())
            }
            Observed::Event { event: Event::Looked { of: node, phi, .. }, .. } => {
                let before = levels.last(node).copied().unwrap_or_default();
                levels.observe(*node, *phi).or_else(|_| {
                    violated(format!(
                        "nothing was heard of {node}, and its level fell: {before} to {phi}"
                    ))
                })
            }
            _ => Ok(()),
        },
    )
}

/// The monitor's record of each node's last heartbeat, with a bound on silence.
#[data]
struct Silence {
    /// The bound, in ticks.
    bound: u64,
    /// The suspicion threshold.
    threshold: Phi,
    /// The time of each node's last heartbeat, starting with n1.
    heard: Vec<u64>,
}

impl Silence {
    fn new(bound: u64, settings: &Settings, nodes: usize) -> Silence {
        Silence { bound, threshold: settings.threshold, heard: vec![0; nodes - 1] }
    }

    /// Records heartbeats. For an evaluation, returns the node, the length of its silence, and
    /// whether it is suspected.
    fn observe(&mut self, observed: &Observed<'_, Detection>) -> Option<(NodeId, u64, bool)> {
        match observed {
            Observed::Event { event: Event::Heard { of: node, at }, .. } => {
                self.heard[node.index() - 1] = *at;
                None
            }
            Observed::Event { event: Event::Looked { of: node, at, phi }, .. } => {
                Some((*node, at - self.heard[node.index() - 1], *phi >= self.threshold))
            }
            _ => None,
        }
    }
}

/// A long silence is suspected.
pub(super) fn complete_in_time(settings: &Settings, nodes: usize) -> Invariant<Detection> {
    Invariant::history(
        "complete-in-time",
        "A node is suspected once it has been silent longer than any history can excuse. The bound \
         grows by every tick that the monitor's clock was set back.",
        Silence::new(settings.detection(), settings, nodes),
        |silence, observed| {
            let bound = silence.bound + set_back(observed);
            match silence.observe(observed) {
                Some((node, elapsed, false)) if elapsed >= bound => violated(format!(
                    "{node} was silent for {} and is not suspected; {bound} are enough",
                    ticks(elapsed)
                )),
                _ => Ok(()),
            }
        },
    )
}

/// A short silence is not suspected.
pub(super) fn accurate_at_once(settings: &Settings, nodes: usize) -> Invariant<Detection> {
    Invariant::history(
        "accurate-at-once",
        "A node is not suspected if its last heartbeat is too recent for any history to make it \
         suspicious.",
        Silence::new(settings.grace(), settings, nodes),
        |silence, observed| match silence.observe(observed) {
            Some((node, elapsed, true)) if elapsed < silence.bound => violated(format!(
                "{node} was silent for {} and is suspected; a silence below {} never is",
                ticks(elapsed),
                silence.bound
            )),
            _ => Ok(()),
        },
    )
}

/// Returns how far the watcher's clock was set back, if this is one of its events.
fn set_back(observed: &Observed<'_, Detection>) -> u64 {
    match observed {
        Observed::Event { state: State::Watcher(watcher), .. } => watcher.set_back,
        _ => 0,
    }
}

/// Strong completeness and accuracy, after faults stop.
pub(super) fn view_converges() -> Invariant<Detection> {
    Invariant::converges(
        "view-comes-true",
        "After faults stop, exactly the nodes that are down are eventually suspected.",
        30.s(),
        |_, nodes| check_view(nodes),
    )
    .despite_loss()
}

fn check_view(nodes: &Nodes<Detection>) -> InvariantResult {
    let wrong = peers(nodes).find(|(node, peer)| nodes[node.index()].up == peer.suspected);
    match wrong {
        Some((node, peer)) if peer.suspected => violated(format!("{node} is up and suspected")),
        Some((node, _)) => violated(format!("{node} is down and not suspected")),
        None => Ok(()),
    }
}

/// A crash is detected.
pub(super) fn crash_suspected() -> Goal<Detection> {
    Goal::nodes("crash-suspected", "A node is down and suspected.", |_, nodes| {
        peers(nodes).any(|(node, peer)| !nodes[node.index()].up && peer.suspected)
    })
}

/// A suspicion is withdrawn.
pub(super) fn trusted_again() -> Goal<Detection> {
    Goal::event(
        "trusted-again",
        "A suspected node sends a heartbeat and is trusted again.",
        |event| matches!(event, Event::Trusts(_)),
    )
}

/// A node is suspected although the clock was set back.
pub(super) fn suspected_though_set_back() -> Goal<Detection> {
    Goal::nodes(
        "suspected-though-set-back",
        "A node is suspected after the clock was set back.",
        |_, nodes| watcher(nodes).set_back > 0 && peers(nodes).any(|(_, peer)| peer.suspected),
    )
}

/// The watcher's view is accurate.
pub(super) fn all_trusted() -> Goal<Detection> {
    Goal::nodes("all-trusted", "All nodes are up and trusted.", |_, nodes| {
        peers(nodes).all(|(node, peer)| nodes[node.index()].up && !peer.suspected)
    })
}

fn watcher(nodes: &Nodes<Detection>) -> &Watcher {
    match &nodes[WATCHER.index()].state {
        State::Watcher(watcher) => watcher,
        State::Watched => unreachable!("{WATCHER} watches"),
    }
}

fn peers(nodes: &Nodes<Detection>) -> impl Iterator<Item = (NodeId, &Peer)> {
    (1..).map(NodeId).zip(&watcher(nodes).peers)
}
