//! The primary and the backups of a view.

use splitbrain::NodeId;
use splitbrain_models::parts::view::View;

type Row<'a> = (&'a str, &'a [u8], &'a [u8], Option<(u8, &'a [u8])>);

#[test]
fn roles_in_the_next_view() {
    let servers = |numbers: &[u8]| numbers.iter().copied().map(NodeId).collect::<Vec<_>>();
    let view = View { number: 7, primary: NodeId(1), backups: servers(&[2, 3]) };
    let table: &[Row<'_>] = &[
        ("all are alive", &[1, 2, 3], &[2, 3], None),
        ("a backup is gone", &[1, 3], &[2, 3], Some((1, &[3]))),
        ("the primary is gone, and the first backup follows", &[2, 3], &[2], Some((2, &[3]))),
        ("both are gone, and the second follows", &[3], &[2, 3], Some((3, &[]))),
        ("both are gone, and the second may not follow", &[3], &[2], None),
        ("all are gone", &[], &[2, 3], None),
        ("a newcomer is last", &[1, 2, 3, 4], &[2, 3], Some((1, &[2, 3, 4]))),
        ("a newcomer never follows", &[4], &[2, 3], None),
        ("one comes and one goes", &[1, 3, 4], &[2, 3], Some((1, &[3, 4]))),
    ];
    for (description, alive, eligible, expected) in table {
        let expected = expected.map(|(primary, backups)| View {
            number: 8,
            primary: NodeId(primary),
            backups: servers(backups),
        });
        assert_eq!(view.next(&servers(alive), &servers(eligible)), expected, "{description}");
    }
}
