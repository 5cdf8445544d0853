//! How leaders put and merge versions.

use splitbrain::NodeId;
use splitbrain_models::multi_leader::{Leader, Version, shown, union};
use splitbrain_models::parts::dots::Dot;
use splitbrain_models::parts::version_vector::VersionVector;

fn dot(leader: u8, number: u32) -> Dot {
    Dot { by: NodeId(leader).into(), number }
}

fn version(leader: u8, number: u32) -> Version {
    Version { dot: dot(leader, number), time: number, items: vec![dot(leader, number)] }
}

fn seen(numbers: &[u32]) -> VersionVector {
    (0..).map(NodeId).zip(numbers.iter().copied()).collect()
}

fn leader(numbers: &[u32], versions: &[&Version]) -> Leader {
    Leader {
        seen: seen(numbers),
        values: vec![versions.iter().copied().cloned().collect()],
        drafts: Vec::new(),
    }
}

#[test]
fn a_write_replaces_what_its_user_saw_and_nothing_else() {
    let table: [(&str, &[u32], &[Dot]); 3] = [
        ("it saw both", &[1, 1], &[dot(2, 1)]),
        ("it saw one", &[1, 0], &[dot(1, 1), dot(2, 1)]),
        ("it saw none", &[], &[dot(0, 1), dot(1, 1), dot(2, 1)]),
    ];
    for (description, context, expected) in table {
        let mut leader = leader(&[1, 1], &[&version(0, 1), &version(1, 1)]);
        leader.put(0, version(2, 1), &seen(context));
        assert_eq!(shown(&leader.values[0]), expected, "{description}");
    }
}

#[test]
fn stores_merge_by_what_the_other_has_seen() {
    let (a, b) = (version(0, 1), version(1, 1));
    let table = [
        ("what the other never saw stays", leader(&[1], &[&a]), leader(&[], &[]), 1),
        ("what the other has replaced goes", leader(&[1], &[&a]), leader(&[1], &[]), 0),
        ("what is new comes", leader(&[], &[]), leader(&[0, 1], &[&b]), 1),
        ("what was replaced here stays away", leader(&[1], &[]), leader(&[1], &[&a]), 0),
        ("both may be new", leader(&[1], &[&a]), leader(&[0, 1], &[&b]), 2),
    ];
    for (description, one, other, versions) in table {
        let mut merged = one.clone();
        merged.merge(&other.seen, &other.values);
        assert_eq!(merged.values[0].len(), versions, "{description}");
        let mut reversed = other.clone();
        reversed.merge(&one.seen, &one.values);
        assert_eq!(reversed, merged, "{description}, the other way round");
        let mut again = merged.clone();
        again.merge(&other.seen, &other.values);
        assert_eq!(again, merged, "{description}, and again");
    }
}

#[test]
fn sets_are_shown_as_their_union() {
    let words = |items: &[Dot]| Version { items: items.to_vec(), ..version(0, 1) };
    let versions = [words(&[dot(0, 1), dot(1, 1)]), words(&[dot(0, 1), dot(0, 2)])];
    assert_eq!(union(&versions), [dot(0, 1), dot(0, 2), dot(1, 1)]);
    assert_eq!(union(&[]), []);
}

#[test]
fn missing_writes_are_listed_one_by_one() {
    let leader = leader(&[1, 2], &[]);
    assert_eq!(leader.lacks(&seen(&[3, 1, 1])), [dot(0, 2), dot(0, 3), dot(2, 1)]);
    assert_eq!(leader.lacks(&seen(&[1, 2])), []);
}
