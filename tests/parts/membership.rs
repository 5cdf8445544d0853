//! The order of membership records.

use splitbrain_models::parts::membership::Status::{Alive, Dead, Left, Suspect};
use splitbrain_models::parts::membership::{Incarnation, Record, Status};

fn at(status: Status, incarnation: u32) -> Record {
    Record { status, incarnation: Incarnation(incarnation) }
}

/// All records of three incarnations.
fn all() -> Vec<Record> {
    let statuses = [Alive, Suspect, Dead, Left];
    (1..=3).flat_map(|incarnation| statuses.map(|status| at(status, incarnation))).collect()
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
        ("a refutation ends a suspicion", at(Alive, 2), at(Suspect, 1), true),
        ("an old record does not", at(Alive, 1), at(Suspect, 1), false),
        ("nor an older one", at(Alive, 1), at(Suspect, 2), false),
        ("a new word is news of its kind", at(Alive, 2), at(Alive, 1), true),
        ("the same word is not", at(Alive, 1), at(Alive, 1), false),
        ("a suspicion of this incarnation counts", at(Suspect, 1), at(Alive, 1), true),
        ("one that was refuted does not", at(Suspect, 1), at(Alive, 2), false),
        ("a later suspicion is another", at(Suspect, 2), at(Suspect, 1), true),
        ("a death ends a suspicion", at(Dead, 1), at(Suspect, 1), true),
        ("a death of this incarnation counts", at(Dead, 1), at(Alive, 1), true),
        ("one of an earlier one does not", at(Dead, 1), at(Alive, 2), false),
        ("a suspicion does not replace a death", at(Suspect, 1), at(Dead, 1), false),
        ("nor taken back by old words", at(Alive, 1), at(Dead, 1), false),
        ("but by the member's next", at(Alive, 2), at(Dead, 1), true),
        ("a later death is news", at(Dead, 10), at(Dead, 1), true),
        ("who left was not dead", at(Left, 1), at(Dead, 1), true),
        ("and is not suspected", at(Suspect, 1), at(Left, 1), false),
        ("but may come back", at(Alive, 2), at(Left, 1), true),
    ];
    for (sentence, new, old, supersedes) in table {
        assert_eq!(new.supersedes(old), supersedes, "{sentence}: {new} over {old}");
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
                let (left, right) = (merged(&[merged(&[a, b]), c]), merged(&[a, merged(&[b, c])]));
                assert_eq!(left, right, "associative: {a}, {b}, {c}");
            }
        }
    }
}

/// The four deliveries of `dead-incarnation-hole`. The last must not revive the member.
#[test]
fn an_old_record_does_not_undo_a_later_death() {
    let heard = [at(Alive, 1), at(Dead, 1), at(Dead, 10), at(Alive, 2)];
    let news: Vec<bool> =
        (1..heard.len()).map(|n| heard[n].supersedes(merged(&heard[..n]))).collect();
    assert_eq!(news, [true, true, false]);
    assert_eq!(merged(&heard), at(Dead, 10));
}

#[test]
fn which_members_are_gone() {
    let gone = [Alive, Suspect, Dead, Left].map(|status| at(status, 1).is_gone());
    assert_eq!(gone, [false, false, true, true]);
}
