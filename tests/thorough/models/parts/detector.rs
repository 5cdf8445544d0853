//! The perfect failure detector.

use splitbrain::NodeId;
use splitbrain_models::parts::detector::{Suspect, Suspects};

fn suspects(nodes: &[u8]) -> Suspects {
    let mut suspects = Suspects::default();
    for &node in nodes {
        suspects.suspect(Suspect(NodeId(node)));
    }
    suspects
}

#[test]
fn suspects_are_sorted_regardless_of_the_order_of_reports() {
    let table: [(&[u8], &[u8]); 4] =
        [(&[], &[]), (&[2, 0], &[0, 2]), (&[0, 2], &[0, 2]), (&[1, 1, 0], &[0, 1])];
    for (reports, listed) in table {
        let listed: Vec<NodeId> = listed.iter().map(|&node| NodeId(node)).collect();
        assert_eq!(suspects(reports).nodes(), listed, "after reports of {reports:?}");
    }
}

#[test]
fn a_repeated_report_changes_nothing() {
    let mut one = suspects(&[1]);
    assert!(one.suspect(Suspect(NodeId(0))), "a first report is news");
    assert!(!one.suspect(Suspect(NodeId(0))), "a second is not");
    assert!(one.trust(NodeId(0)), "a restarted node is trusted");
    assert!(!one.trust(NodeId(0)), "who was never suspected already was");
    assert_eq!(one, suspects(&[1]), "and nothing is left of it");
}

#[test]
fn a_report_is_missing_while_a_crashed_node_is_not_suspected() {
    let table: [(&[u8], &[u8], bool); 5] = [
        (&[], &[], false),
        (&[], &[1], true),
        (&[1], &[1], false),
        (&[1], &[1, 2], true),
        (&[1, 2], &[1], false),
    ];
    for (reported, down, lacks) in table {
        let nodes = down.iter().map(|&node| NodeId(node));
        assert_eq!(suspects(reported).lacks(nodes), lacks, "reported {reported:?}, down {down:?}");
    }
}

#[test]
fn the_successor_skips_suspects_and_may_be_the_node_itself() {
    let table: [(&[u8], u8, u8); 5] =
        [(&[], 0, 1), (&[], 2, 0), (&[1], 0, 2), (&[0, 1], 2, 2), (&[0], 2, 1)];
    for (suspected, me, next) in table {
        let found = suspects(suspected).successor(NodeId(me), 3);
        assert_eq!(found, NodeId(next), "after n{me}, suspecting {suspected:?}");
    }
}
