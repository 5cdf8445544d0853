//! Nodes that are named by digits.

use std::collections::BTreeMap;
use std::ops::Range;

use splitbrain::NodeId;
use splitbrain::catalog::ScenarioRequest;
use splitbrain_models::parts::named::nodes_named;
use test_support::golden::pin;

fn named(number: u64, range: Range<u8>) -> Result<Vec<NodeId>, String> {
    let settings = BTreeMap::from([("turns".to_string(), number)]);
    let request = ScenarioRequest { scenario: "any", bug: None, settings };
    nodes_named(&request, "turns", range, "set `nodes` higher")
}

#[test]
fn digits_are_read_from_the_left() {
    for (number, expected) in [(0, vec![]), (7, vec![6]), (1_213, vec![0, 1, 0, 2])] {
        assert_eq!(named(number, 0..9), Ok(expected.into_iter().map(NodeId).collect()));
    }
}

#[test]
fn digits_name_nodes_from_the_first_one_on() {
    assert_eq!(named(121, 0..3), Ok(vec![NodeId(0), NodeId(1), NodeId(0)]));
    assert_eq!(named(2, 3..5), Ok(vec![NodeId(4)]), "the second of n3 and n4");
    assert_eq!(named(0, 0..3), Ok(Vec::new()));
    for invalid in [4, 101] {
        pin(&named(invalid, 0..3).expect_err("no such node"));
    }
}
