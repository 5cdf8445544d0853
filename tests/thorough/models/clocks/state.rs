//! The order of timestamps.

use splitbrain::NodeId;
use splitbrain_models::clocks::Stamp;
use splitbrain_models::parts::clocks::{HybridStamp, LamportStamp};

#[test]
fn each_kind_of_timestamp_has_its_own_order() {
    let lamport = |time, node| Stamp::Lamport(LamportStamp { time, node: NodeId(node) });
    let vector =
        |one, other| Stamp::Vector([(NodeId(0), one), (NodeId(1), other)].into_iter().collect());
    let hybrid = |physical, counter| Stamp::Hybrid(HybridStamp { physical, counter });
    let table = [
        ("a smaller number", lamport(1, 2), lamport(2, 0), true),
        ("the same number of an earlier process", lamport(2, 0), lamport(2, 2), false),
        ("a smaller vector", vector(1, 0), vector(1, 1), true),
        ("a concurrent vector", vector(2, 0), vector(1, 1), false),
        ("an earlier physical time", hybrid(1, 9), hybrid(2, 0), true),
        ("an earlier event of one physical time", hybrid(2, 0), hybrid(2, 1), true),
    ];
    for (description, one, other, is_before) in table {
        assert_eq!(one.is_before(&other), is_before, "{description}");
        assert!(!other.is_before(&one), "{description}, the other way round");
        assert!(!one.is_before(&one), "{description}, with itself");
    }
}
