//! The order of membership records.

use splitbrain_models::parts::membership::Status::{Alive, Dead, Left, Suspect};
use splitbrain_models::parts::membership::{Incarnation, Record, Status};

fn record_at(status: Status, incarnation: u32) -> Record {
    Record { status, incarnation: Incarnation(incarnation) }
}

/// All records of three incarnations.
fn all() -> Vec<Record> {
    let statuses = [Alive, Suspect, Dead, Left];
    (1..=3).flat_map(|incarnation| statuses.map(|status| record_at(status, incarnation))).collect()
}

fn merged(records: &[Record]) -> Record {
    let mut known = records[0];
    records[1..].iter().for_each(|record| {
        known.merge(*record);
    });
    known
}

/// The rules of §4.2, except that a death applies to one incarnation and is not permanent.
#[test]
fn which_record_supersedes_which() {
    let table = [
        ("a refutation ends a suspicion", record_at(Alive, 2), record_at(Suspect, 1), true),
        ("an old record does not", record_at(Alive, 1), record_at(Suspect, 1), false),
        ("nor an older one", record_at(Alive, 1), record_at(Suspect, 2), false),
        ("a new word is news of its kind", record_at(Alive, 2), record_at(Alive, 1), true),
        ("the same word is not", record_at(Alive, 1), record_at(Alive, 1), false),
        (
            "a suspicion of this incarnation counts",
            record_at(Suspect, 1),
            record_at(Alive, 1),
            true,
        ),
        ("one that was refuted does not", record_at(Suspect, 1), record_at(Alive, 2), false),
        ("a later suspicion is another", record_at(Suspect, 2), record_at(Suspect, 1), true),
        ("a death ends a suspicion", record_at(Dead, 1), record_at(Suspect, 1), true),
        ("a death of this incarnation counts", record_at(Dead, 1), record_at(Alive, 1), true),
        ("one of an earlier one does not", record_at(Dead, 1), record_at(Alive, 2), false),
        ("a suspicion does not replace a death", record_at(Suspect, 1), record_at(Dead, 1), false),
        ("nor taken back by old words", record_at(Alive, 1), record_at(Dead, 1), false),
        ("but by the member's next", record_at(Alive, 2), record_at(Dead, 1), true),
        ("a later death is news", record_at(Dead, 10), record_at(Dead, 1), true),
        ("who left was not dead", record_at(Left, 1), record_at(Dead, 1), true),
        ("and is not suspected", record_at(Suspect, 1), record_at(Left, 1), false),
        ("but may come back", record_at(Alive, 2), record_at(Left, 1), true),
    ];
    for (description, new, old, supersedes) in table {
        assert_eq!(new.supersedes(old), supersedes, "{description}: {new} over {old}");
    }
}

#[test]
fn merging_is_commutative_associative_idempotent_and_monotone() {
    for a in all() {
        assert_eq!(merged(&[a, a]), a, "idempotent");
        for b in all() {
            assert_eq!(merged(&[a, b]), merged(&[b, a]), "commutative: {a}, {b}");
            assert!(merged(&[a, b]) >= a, "monotone: {a}, {b}");
            for c in all() {
                let left = merged(&[merged(&[a, b]), c]);
                let right = merged(&[a, merged(&[b, c])]);
                assert_eq!(left, right, "associative: {a}, {b}, {c}");
            }
        }
    }
}

/// The four deliveries of `dead-incarnation-hole`. The last must not revive the member.
#[test]
fn an_old_record_does_not_undo_a_later_death() {
    let received =
        [record_at(Alive, 1), record_at(Dead, 1), record_at(Dead, 10), record_at(Alive, 2)];
    let news: Vec<bool> =
        (1..received.len()).map(|n| received[n].supersedes(merged(&received[..n]))).collect();
    assert_eq!(news, [true, true, false]);
    assert_eq!(merged(&received), record_at(Dead, 10));
}

#[test]
fn which_members_are_gone() {
    let gone = [Alive, Suspect, Dead, Left].map(|status| record_at(status, 1).is_gone());
    assert_eq!(gone, [false, false, true, true]);
}
