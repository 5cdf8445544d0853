//! The messages that pass a node on the ring.

use splitbrain::NodeId;
use splitbrain_models::election::{Epoch, Passed};

#[test]
fn a_message_passes_a_node_once_in_an_epoch() {
    let table = [
        ("a first pass is fine", 0, 1, 2, true),
        ("so is one by another node", 1, 1, 2, true),
        ("and one of another candidate", 0, 1, 1, true),
        ("a second pass is not", 1, 1, 2, false),
        ("in a later epoch it is", 0, 2, 2, true),
        ("but once", 0, 2, 2, false),
    ];
    let mut passed = Passed::default();
    for (description, node, epoch, candidate, expected) in table {
        let result = passed.pass(NodeId(node), Epoch(epoch), NodeId(candidate));
        assert_eq!(result.is_ok(), expected, "{description}");
    }
    let mut last = Passed::default();
    for (node, epoch) in [(1, 1), (0, 2)] {
        assert_eq!(last.pass(NodeId(node), Epoch(epoch), NodeId(2)), Ok(()));
    }
    assert_eq!(passed, last, "what n0 passed on in epoch 1 is forgotten");
}
