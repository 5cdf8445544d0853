//! The lock service replicated with Raft.

mod machine;
mod state;

use super::common::{self, only};
use splitbrain::catalog::Model;
use splitbrain::explore::Limits;
use splitbrain_models::replicated_lock::{Bug, ReplicatedLockModel};

#[test]
fn the_replicated_lock_holds_in_every_small_scenario() {
    // States, transitions and depth, with and without obsolete messages.
    let table = [
        ("release", (2_624, 45_072, 26), (2_120, 26_988, 24)),
        ("expiry", (8_516, 121_542, 25), (8_372, 98_074, 24)),
        ("reads", (74_240, 1_498_176, 40), (37_884, 508_840, 36)),
        ("renewal", (78_596, 1_256_054, 26), (78_596, 1_061_202, 26)),
        ("retry", (14_108, 222_614, 21), (3_128, 33_734, 18)),
        ("failover", (16_192, 346_848, 25), (16_192, 301_680, 25)),
        ("restart", (39_576, 776_388, 19), (3_972, 58_846, 15)),
    ];
    common::assert_small_scenarios_hold(&ReplicatedLockModel, &table, &Limits::default());
}

#[test]
fn the_replicated_lock_holds_in_the_scenarios_of_its_bugs() {
    let exhaustive = |bug: &str| bug != "async-failover";
    common::assert_bug_scenarios_hold(&ReplicatedLockModel, 400_000, exhaustive);
}

#[test]
fn raft_bugs_are_visible_through_the_lock() {
    let bug = "redlock-restart";
    let (scenario, settings) = ReplicatedLockModel.bugs()[3].explored;
    let table = [
        ("election-safety", 13),
        ("leader-completeness", 14),
        ("log-matching", 16),
        ("state-machine-safety", 18),
        ("one-holder-per-token", 19),
        ("linearizability", 19),
    ];
    for (invariant, steps) in table {
        let limits = only(invariant, 400_000);
        let found = common::shortest(&ReplicatedLockModel, scenario, bug, settings, &limits);
        assert_eq!(found, Some(steps), "{invariant}");
    }
}

#[test]
fn a_store_without_a_fence_is_not_linearizable() {
    let (reads, limits) = (&[("reads", 1)], only("store-linearizable", 400_000));
    let found = common::shortest(&ReplicatedLockModel, "release", "no-fencing", reads, &limits);
    assert_eq!(found, Some(32));
}

#[test]
fn bug_names_round_trip() {
    let listed = ReplicatedLockModel.bugs();
    common::assert_bug_names(listed, &Bug::ALL, Bug::name, Bug::named);
}

#[test]
fn invalid_settings_are_refused() {
    let table: [(&str, common::Settings<'_>, &str); 4] = [
        ("elections", &[("lease", 2)], "make `lease` greater than twice `skew`"),
        (
            "elections",
            &[("turns", 14)],
            "`turns` names nodes by digits from 1 to 3 (1 is n0), and 4 is none",
        ),
        (
            "elections",
            &[("turns", 10)],
            "`turns` names nodes by digits from 1 to 3 (1 is n0), and 0 is none",
        ),
        ("elections", &[("turns", 3)], "the starting state of the exploration is unreachable"),
    ];
    common::assert_refused(&ReplicatedLockModel, &table);
}

#[test]
fn the_replicated_lock_holds_in_simulation() {
    common::assert_simulation_holds(&ReplicatedLockModel, "storm", &[], 150);
}
