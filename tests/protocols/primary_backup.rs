//! Primary-backup replication, in each mode.

use splitbrain::catalog::Model;
use splitbrain_models::primary_backup::{Bug, PrimaryBackupModel};

use super::common;

#[test]
fn primary_and_backup_hold_in_every_small_scenario() {
    // States, transitions and depth, with and without obsolete messages.
    let table = [
        ("small", (152, 317, 9), (152, 317, 9)),
        ("failover", (6_287, 20_467, 15), (3_381, 11_150, 14)),
        ("failover-two", (243_176, 1_109_652, 20), (51_015, 219_622, 19)),
        ("semi", (125_902, 537_014, 19), (27_147, 105_681, 18)),
        ("async", (26_290, 115_011, 17), (8_192, 34_131, 16)),
        ("join", (5_782, 19_127, 18), (2_466, 7_231, 16)),
        ("join-two", (255_679, 1_220_401, 26), (24_041, 89_134, 23)),
        ("copies", (49_480, 199_387, 17), (21_068, 87_233, 15)),
        ("return", (494_066, 2_346_751, 24), (61_783, 258_218, 20)),
        ("reboot", (14_226, 52_832, 18), (9_724, 34_379, 17)),
    ];
    common::assert_small_scenarios_hold(&PrimaryBackupModel, &table, &common::up_to(1_000_000));
}

#[test]
fn they_hold_in_the_scenarios_of_their_bugs() {
    common::assert_bug_scenarios_hold(&PrimaryBackupModel, 400_000, |_| true);
}

#[test]
fn semi_synchronous_replication_also_forbids_an_early_answer() {
    let limits = common::only("durability", 100_000);
    let found = common::shortest(&PrimaryBackupModel, "semi", "ack-before-backup", &[], &limits);
    assert_eq!(found, Some(3));
}

#[test]
fn bug_names_round_trip() {
    let listed = PrimaryBackupModel.bugs();
    common::assert_bug_names(listed, &Bug::ALL, Bug::name, Bug::named);
}

#[test]
fn more_restarts_than_crashes_are_refused() {
    let refused = "set `crashes` to `restarts` at least";
    common::assert_refused(&PrimaryBackupModel, &[("small", &[("restarts", 1)], refused)]);
}

#[test]
fn they_hold_in_simulation() {
    for name in ["storm", "storm-semi", "storm-async", "storm-mixed"] {
        let found = common::assert_simulation_holds(&PrimaryBackupModel, name, &[], 30);
        assert!(found.asked_to_settle > 0, "{name} is asked whether it recovers");
    }
}
