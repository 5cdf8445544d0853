//! Extracts the features of a run, each a small hash.

use crate::protocol::NodeId;
use crate::simulate::campaign::guide::look::{NUMBERS, ValueLook, mix};
use crate::simulate::run::outcome::Outcome;
use crate::system::untyped::numbered_cluster::{ClusterEvent, HandlerOutput, Hashes, Listener};

/// The size of the feature space. Features that collide count as one.
const FEATURES: usize = 1 << 18;

/// A listener that collects the features of a run.
///
/// It reads the inputs and outputs of handlers, not node states: a state may hold a growing log,
/// and changes on nearly every step.
pub(in crate::simulate) struct Signal {
    nodes: Vec<Past>,
    /// The hash of the current event.
    event: u64,
    seen: Vec<u64>,
    /// The features seen, in order of first occurrence.
    features: Vec<u32>,
}

/// The history of one node.
#[derive(Clone, Default)]
struct Past {
    /// The highest numbers seen so far for each kind of event.
    highest: Vec<(u64, [u64; NUMBERS])>,
    /// The hash of its last reaction.
    reaction: u64,
}

/// The kinds of feature.
#[derive(Clone, Copy)]
enum FeatureKind {
    /// A reaction: an event at a node and the node's output.
    Reaction = 1,
    /// Two different consecutive reactions of one node.
    Pair,
    /// A goal that was reached.
    Goal,
}

impl Signal {
    /// Creates a listener for `nodes` nodes.
    pub(in crate::simulate) fn new(nodes: usize) -> Signal {
        Signal {
            nodes: vec![Past::default(); nodes],
            event: 0,
            seen: vec![0; FEATURES / 64],
            features: Vec::new(),
        }
    }

    /// Returns the run's features, sorted.
    pub(in crate::simulate) fn features(mut self, outcome: &Outcome) -> Vec<u32> {
        for (goal, _) in outcome.goals.iter().enumerate().filter(|(_, reached)| **reached) {
            self.see(FeatureKind::Goal, &[goal as u64]);
        }
        self.features.sort_unstable();
        self.features
    }

    fn see(&mut self, sort: FeatureKind, parts: &[u64]) {
        let feature = (mix(&[sort as u64, mix(parts)]) >> 46) as usize;
        let (word, bit) = (feature / 64, 1 << (feature % 64));
        if self.seen[word] & bit == 0 {
            self.seen[word] |= bit;
            self.features.push(feature as u32);
        }
    }
}

impl Past {
    /// Encodes whether each number is below, equal to or above the highest seen for this kind.
    fn compare(&mut self, kind: u64, numbers: &[u64]) -> u64 {
        let known = self.highest.iter().position(|(of, _)| *of == kind);
        let index = known.unwrap_or_else(|| {
            self.highest.push((kind, [0; NUMBERS]));
            self.highest.len() - 1
        });
        let mut standing = 0;
        for (number, highest) in numbers.iter().zip(&mut self.highest[index].1) {
            standing = standing * 3 + (number.cmp(highest) as i8 + 1) as u64;
            *highest = (*highest).max(*number);
        }
        standing
    }
}

impl Listener for Signal {
    fn comes(&mut self, me: NodeId, what: ClusterEvent, value: Option<&dyn Hashes>) {
        let shape = value.map_or(ValueLook::default(), ValueLook::of);
        let sort = match what {
            ClusterEvent::Message { .. } => 1,
            ClusterEvent::Timeout(_) => 2,
            // The numbers in client requests have no meaningful order.
            ClusterEvent::Input(_) => {
                self.event = mix(&[3, shape.kind]);
                return;
            }
            ClusterEvent::Crash { .. } => 5,
            ClusterEvent::Restart { .. } => 6,
            ClusterEvent::Wiped => 7,
        };
        let kind = mix(&[sort, shape.kind]);
        let standing = self.nodes[me.index()].compare(kind, &shape.numbers);
        self.event = mix(&[kind, standing]);
    }

    fn came(&mut self, me: NodeId, spoken: &dyn HandlerOutput) {
        // The first and last messages are enough to characterize a broadcast.
        let sends = spoken.sends();
        let kind = |at: usize| ValueLook::of(spoken.message(at)).kind;
        let (first, last) = if sends == 0 { (0, 0) } else { (kind(0), kind(sends - 1)) };
        let mut reaction = mix(&[self.event, first, last, sends.min(2) as u64]);
        spoken.timers(&mut |timer, set| {
            reaction = mix(&[reaction, ValueLook::of(timer).kind, u64::from(set)]);
        });
        spoken.events(&mut |event| reaction = mix(&[reaction, ValueLook::of(event).kind]));
        self.see(FeatureKind::Reaction, &[reaction]);
        let before = std::mem::replace(&mut self.nodes[me.index()].reaction, reaction);
        if before != reaction {
            self.see(FeatureKind::Pair, &[before, reaction]);
        }
    }
}
