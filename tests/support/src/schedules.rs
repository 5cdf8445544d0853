//! Runs a node of `splitbrain-process` under the schedules that simulations sample.

use splitbrain::{NodeId, Protocol, RawNode};

/// Returns `count` seeds, or ten times as many with `TEST_SIZE=thorough`. All but the first vary the order
/// of threads, and half of them preempt. None shortens writes, which loopback would not do.
pub fn seeds(count: usize) -> impl Iterator<Item = u32> {
    (0..).filter(|seed| seed % 4 != 3).take(if crate::effort::thorough() {
        10 * count
    } else {
        count
    })
}

/// Starts a node as a simulation does with this seed or, if it is 0, as a search does.
pub fn start<P: Protocol>(process: P, me: NodeId, nodes: usize, seed: u32) -> RawNode<P> {
    let mut node = RawNode::new(process, me, nodes);
    if seed != 0 {
        // The first choices are whether the run is simulated, and the two halves of its time.
        node.set_choices(&[1, 0, 0, seed]);
        assert_eq!(node.start().choices[3].taken, seed);
        node.set_choices(&[]);
    }
    node
}
