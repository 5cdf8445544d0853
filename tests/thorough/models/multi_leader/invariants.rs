//! The invariant that no write is lost.

use splitbrain::NodeId;
use splitbrain_models::multi_leader::{Accounts, Leader, Shown, Version};
use splitbrain_models::parts::dots::Dot;

#[test]
fn every_write_is_accounted_for() {
    let dot = |leader, number| Dot { by: NodeId(leader).into(), number };
    let a = dot(0, 1);
    let b = dot(1, 1);
    let user = (NodeId(1), 0);
    let leader = |versions: &[(Dot, &[Dot])]| {
        let mut leader = Leader::new(1);
        leader.seen = [(NodeId(0), 1), (NodeId(1), 1)].into_iter().collect();
        let version =
            |(dot, items): &(Dot, &[Dot])| Version { dot: *dot, time: 1, items: items.to_vec() };
        leader.values = vec![versions.iter().map(version).collect()];
        leader
    };
    /// A description; what the second user saw and kept; whether the first write is reported lost;
    /// the stored versions with their words; the expected error.
    type Row<'a> = (&'a str, [&'a [Dot]; 2], bool, &'a [(Dot, &'a [Dot])], Option<&'a str>);
    let table: [Row<'_>; 8] = [
        ("both are there", [&[], &[]], false, &[(a, &[a]), (b, &[b])], None),
        ("the one was shown and replaced", [&[a], &[]], false, &[(b, &[b])], None),
        ("the one was shown and kept", [&[a], &[a]], false, &[(b, &[a, b])], None),
        ("another has kept its words", [&[a], &[]], false, &[(b, &[a, b])], None),
        ("the one was reported lost", [&[], &[]], true, &[(b, &[b])], None),
        (
            "the one is gone",
            [&[], &[]],
            false,
            &[(b, &[b])],
            Some(
                "n0.1 is gone from n2, nobody who was shown it has replaced it, and nobody was \
                 told",
            ),
        ),
        (
            "the one is back",
            [&[a], &[]],
            false,
            &[(a, &[a]), (b, &[b])],
            Some("n2 has n0.1 again, which n1.1 has replaced"),
        ),
        (
            "the one was kept, and is back",
            [&[a], &[a]],
            false,
            &[(a, &[a]), (b, &[a, b])],
            Some("n2 has n0.1 again, which n1.1 has replaced"),
        ),
    ];
    for (description, [shown, kept], report, stored, expected) in table {
        let mut accounts = Accounts::default();
        accounts.record_open((NodeId(0), 0), Shown::default());
        accounts.writes((NodeId(0), 0), a, &[]);
        accounts.record_open(user, Shown { versions: shown.to_vec(), words: shown.to_vec() });
        accounts.writes(user, b, kept);
        if report {
            accounts.record_loss(a);
        }
        let result = accounts.balance(NodeId(2), &leader(stored));
        assert_eq!(result.as_ref().err().map(|b| b.reason()), expected, "{description}");
    }
}
