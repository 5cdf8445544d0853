//! Confirmation of heartbeat rounds.

use splitbrain::NodeId;
use splitbrain_models::raft::{Configuration, Round, Rounds};

#[test]
fn a_round_is_confirmed_by_a_majority() {
    type Answers<'a> = &'a [(u8, u64)];
    let table: &[(&str, u8, Answers<'_>, Option<u64>)] = &[
        ("one of three is not enough beside nobody", 3, &[], None),
        ("the leader and one other of three", 3, &[(1, 4)], Some(4)),
        ("of five, two others are needed", 5, &[(1, 4)], None),
        ("who answered a later round was there for the earlier", 5, &[(1, 4), (2, 6)], Some(4)),
        ("the same one twice is one", 5, &[(1, 4), (1, 6)], None),
        ("the last of several", 5, &[(1, 4), (2, 4), (3, 7), (1, 7)], Some(7)),
        ("an old answer takes nothing back", 3, &[(1, 7), (2, 4)], Some(7)),
    ];
    for (description, servers, answers, confirmed) in table {
        let members = Configuration::of((0..*servers).map(NodeId));
        let mut rounds = Rounds::default();
        for (from, round) in *answers {
            rounds.note(NodeId(*from), Round(*round), &members, NodeId(0));
        }
        assert_eq!(rounds.confirmed, confirmed.map(Round), "{description}");
        assert!(rounds.answers.iter().all(|(_, round)| Some(*round) > rounds.confirmed));
    }
}
