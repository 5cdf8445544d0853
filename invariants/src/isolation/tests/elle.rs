//! The verdicts that Elle's tests publish: `list_append_test.clj` and `rw_register_test.clj` of
//! <https://github.com/jepsen-io/elle> at `ccdee6f`. The histories are in the notation of
//! [`history`].

use super::super::Isolation::{self, *};
use super::super::{Phenomenon, Timing};
use super::{compare, history};

/// Returns the anomaly at `level`. `sessions` has a digit for each transaction, and the
/// transactions run one after the other; if it is empty, they are all concurrent.
fn anomaly(text: &str, sessions: &str, level: Isolation) -> Option<&'static str> {
    let history = history(text);
    let timing = |index: usize| match sessions.as_bytes().get(index) {
        None => Timing::default(),
        Some(session) => Timing {
            session: Some((usize::from(*session), index)),
            begun: Some(2 * index),
            ended: Some(2 * index + 1),
        },
    };
    let timings: Vec<Timing> = (0..history.len()).map(timing).collect();
    compare(&history, &timings, level).map(Phenomenon::name)
}

#[test]
fn the_verdicts_of_elle_are_reproduced() {
    const RU: Isolation = ReadUncommitted;
    const RC: Isolation = ReadCommitted;
    const RR: Isolation = RepeatableRead;
    const SI: Isolation = SnapshotIsolation;
    const SESSION_SI: Isolation = StrongSessionSnapshotIsolation;
    // A history, its sessions, the levels at which Elle finds nothing, the weakest levels that Elle
    // rules out, and our name for the anomaly there.
    type Row =
        (&'static str, &'static str, &'static [Isolation], &'static [Isolation], &'static str);
    let table: &[Row] = &[
        ("ax1 ay1 | ax2 ay2 | lx12 ly21", "", &[], &[RU], "G0"),
        ("! ax1 | lx1", "", &[RU], &[RC], "G1a"),
        ("ax1 ax2 | lx1", "", &[RU], &[RC], "G1b"),
        ("ax1 ly1 | ax2 ay1 | lx12 ly1", "", &[RU], &[RC], "G1c"),
        ("ax1 ay1 | ax2 ly | lx12", "", &[RC], &[RR, SI], "G-single"),
        ("ax1 ly | ay1 lx", "", &[RC, SI], &[RR], "G2-item"),
        (
            "ax1 | ax2 | lx1 | lx12",
            "0123",
            &[Serializable],
            &[StrongSnapshotIsolation],
            "G-single-realtime",
        ),
        ("ax1 | ax2 | lx1 | lx12", "0112", &[Serializable], &[SESSION_SI], "G-single-process"),
        (
            "lx lz1 | ax1 | lz | az1",
            "0112",
            &[Serializable],
            &[SESSION_SI],
            "G-nonadjacent-process",
        ),
        ("ax1 ly1 | ax2 | ax3 ay1 | lx13 | lx123", "", &[RU], &[RC], "incompatible-order"),
        ("! ax1 | ax2 | lx12", "", &[RU], &[RC], "G1a"),
        ("! ax1 | ? ax2 | ax3 | lx123", "", &[RU], &[RC], "G1a"),
        ("ax1 ly1 | ax2 ay1 | lx121", "", &[], &[RU], "duplicate-append"),
        ("ax1 ax2 ax4 | ax3 lx1234", "", &[], &[RU], "torn-appends"),
        ("ax1 ay1 | ax2 ay2 | ax3 ay3 | lx12 | ly2", "", &[], &[RU], "G0"),
        ("lx ay1 | ly ax1", "", &[RC], &[RR], "G2-item"),
        ("ax1 | lx1 ly | ay1 | ly1 lx", "", &[RC], &[RR, SI], "G-nonadjacent"),
        ("lx5 ay1 | ly az2 | lz at3 | lt3 au4 | lu ax5", "", &[SI], &[], ""),
        ("ax0 | lx0 ax1 | lx0 ax2", "", &[RC], &[RR, SI], "lost-update"),
        ("lx ax1 ax2 | lx12", "00", &[StrictSerializable], &[], ""),
        ("lx1 ay1 | ly1 | ax1", "122", &[Serializable], &[SESSION_SI], "G1c-process"),
        ("ax1 ay1 | lx1 ly", "", &[RC], &[RR, SI], "G-single"),
        ("ax1 at1 | lx1 ly | ay1 az2 | lz2 lt", "", &[RC], &[RR, SI], "G-nonadjacent"),
        ("lx1 ax1", "", &[RU], &[RC], "future-read"),
        ("ax2 | ay1 lx | lz ly ax5 | az2 lx2", "", &[SI], &[RR], "G2-item"),
        ("rx1 | ! wx1", "", &[RU], &[RC], "G1a"),
        ("wx1 wx2 | rx1", "", &[RU], &[RC], "G1b"),
        ("rx wy2 | wx3 wy4", "", &[Serializable], &[], ""),
        ("wx1 wy2 wz3 | rx1 wy5 | rz3 wx4 | wz7 wy8", "", &[Serializable], &[], ""),
        ("wx1 ry1 | wy1 rx1", "", &[RU], &[RC], "G1c"),
        ("rx ry1 | wy1 wx2", "", &[RC], &[RR, SI], "G-single"),
        // Elle's tests read values that nobody wrote. These rows write them, or read an empty key.
        ("rx ry | rx wy2 | ry wx2", "", &[RC], &[Serializable], "G2-item"),
        ("wx1 | wx2 | rx1 rx2", "", &[RC], &[ReadAtomic], "non-repeatable-read"),
        ("wy1 | ry1 wx1 wy2 | rx1 ry1", "", &[RC], &[RR, SI], "G-single"),
        ("wx0 | rx0 wx1 | rx0 wx2", "", &[RC], &[RR, SI], "lost-update"),
        ("rx1 | rx | rx4 wx3 | wx4 | wx1", "0000", &[], &[StrictSerializable], "G1c-process"),
    ];
    for (text, sessions, allowed, ruled_out, name) in table {
        for level in *allowed {
            assert_eq!(anomaly(text, sessions, *level), None, "{text}, {level:?}");
        }
        for weakest in *ruled_out {
            assert_eq!(anomaly(text, sessions, *weakest), Some(*name), "{text}, {weakest:?}");
            for level in Isolation::ALL.iter().filter(|level| level.implies(*weakest)) {
                assert!(anomaly(text, sessions, *level).is_some(), "{text}, {level:?}");
            }
        }
    }
}

/// Elle does not look for these anomalies, so it passes the histories.
#[test]
fn garbage_reads_and_fractured_reads_are_found_too() {
    assert_eq!(anomaly("wx1 | rx2", "", ReadUncommitted), Some("garbage-read"));
    for text in ["ax1 ay1 | lx1 ly", "wy1 | ry1 wx1 wy2 | rx1 ry1"] {
        assert_eq!(anomaly(text, "", ReadAtomic), Some("fractured-read"), "{text}");
    }
}
