//! The order of ballots.

use splitbrain::NodeId;
use splitbrain_models::parts::ballot::Ballot;

fn ballot(round: u32, proposer: u8) -> Ballot {
    Ballot { round, proposer: NodeId(proposer) }
}

#[test]
fn ballots_are_ordered_by_round_and_then_by_proposer() {
    let ascending =
        [Ballot::NONE, ballot(1, 0), ballot(1, 1), ballot(1, 4), ballot(2, 0), ballot(10, 0)];
    assert!(ascending.is_sorted_by(|one, next| one < next));
    assert_eq!(Ballot::default(), Ballot::NONE);
    assert_eq!(ballot(2, 1).to_string(), "2.n1");
}

#[test]
fn the_next_ballot_is_the_proposers_smallest_higher_one() {
    let table = [
        ("the first ballot is of the first round", Ballot::NONE, 2, ballot(1, 2)),
        ("the first node begins with the first round, too", Ballot::NONE, 0, ballot(1, 0)),
        ("a later proposer goes above in the same round", ballot(1, 0), 1, ballot(1, 1)),
        ("an earlier one needs the next round", ballot(1, 1), 0, ballot(2, 0)),
        ("one's own ballot is followed by the next round", ballot(3, 1), 1, ballot(4, 1)),
    ];
    for (description, seen, me, next) in table {
        assert_eq!(seen.next_for(NodeId(me)), next, "{description}");
    }
}

#[test]
fn no_ballot_of_the_proposer_lies_in_between() {
    let all = || (1..5).flat_map(|round| (0..3).map(move |proposer| ballot(round, proposer)));
    for seen in all().filter(|seen| seen.round < 4) {
        for me in (0..3).map(NodeId) {
            let above = all().filter(|one| one.proposer == me && *one > seen);
            assert_eq!(Some(seen.next_for(me)), above.min(), "{me} above {seen}");
        }
    }
}
