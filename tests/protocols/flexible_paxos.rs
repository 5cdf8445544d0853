//! Flexible Paxos: the supported quorum systems, and those that are refused because they need not
//! intersect.

use splitbrain::catalog::Model;
use splitbrain::explore::Limits;
use splitbrain_models::flexible_paxos::FlexiblePaxosModel;
use splitbrain_models::multi_paxos::Bug;

use super::common;

#[test]
fn small_scenarios_hold_exhaustively() {
    // States, transitions and depth, with and without obsolete messages.
    let table = [
        ("alone", (3_502, 52_716, 22), (616, 4_560, 15)),
        ("counts", (16_744, 434_636, 16), (622, 8_948, 10)),
        ("grid", (113_232, 2_882_160, 19), (1_874, 25_776, 11)),
        ("weights", (23_208, 576_932, 16), (733, 10_684, 10)),
        ("half-heard", (1_217, 16_342, 16), (141, 960, 12)),
    ];
    common::assert_small_scenarios_hold(&FlexiblePaxosModel, &table, &Limits::default());
}

#[test]
fn the_protocol_holds_in_the_scenarios_of_its_bugs() {
    common::assert_bug_scenarios_hold(&FlexiblePaxosModel, 50_000, |_| false);
}

#[test]
fn it_holds_in_simulation() {
    for name in ["storm", "storm-grid", "storm-weights"] {
        common::assert_simulation_holds(&FlexiblePaxosModel, name, &[], 30);
    }
}

#[test]
fn systems_that_need_not_intersect_are_refused_by_name() {
    let table: [(&str, common::Settings<'_>, &str); 5] = [
        ("deep-counts", &[("prepare", 2)], "{n0, n1} may promise while {n2, n3} accept"),
        ("alone", &[("prepare", 2)], "{n0, n1} may promise while {n2} accept"),
        ("grid", &[("prepare", 1)], "{n0, n1} may promise while {n2, n3} accept"),
        ("weights", &[("accept", 2)], "{n0, n1} may promise while {n2, n3} accept"),
        ("grid", &[("accept", 3)], "set `accept` to 1 or 2, not 3"),
    ];
    common::assert_refused(&FlexiblePaxosModel, &table);
}

#[test]
fn bug_names_round_trip() {
    let (listed, bugs) = (FlexiblePaxosModel.bugs(), Bug::OF_FLEXIBLE_PAXOS);
    common::assert_bug_names(listed, &bugs, Bug::name, Bug::named);
}
