//! Multi-Paxos.

mod invariants;
mod state;

use splitbrain::catalog::Model;
use splitbrain::explore::Limits;
use splitbrain_models::multi_paxos::{Bug, MultiPaxosModel};

use super::common;

#[test]
fn small_scenarios_hold_exhaustively() {
    // States, transitions and depth, with and without obsolete messages.
    let table = [
        ("election", (898, 6_453, 9), (370, 2_079, 8)),
        ("slots", (16_340, 249_343, 20), (720, 5_557, 15)),
        ("takeover", (34_436, 594_049, 22), (662, 5_387, 14)),
        ("rivals", (361, 5_471, 10), (40, 380, 6)),
        ("gap", (29_046, 731_137, 16), (520, 7_828, 9)),
        ("forward", (94, 886, 13), (34, 169, 10)),
        ("catch-up", (1_169, 14_893, 17), (162, 1_218, 12)),
        ("crash", (370_721, 1_937_035, 24), (15_482, 67_731, 17)),
    ];
    common::assert_small_scenarios_hold(&MultiPaxosModel, &table, &Limits::default());
}

#[test]
fn the_smaller_deep_scenarios_hold() {
    let table = [("deep-crash", (252_538, 3_157_447, 23)), ("retry", (79_066, 1_685_336, 20))];
    common::assert_counts(&MultiPaxosModel, &table, &Limits::default());
}

#[test]
fn answers_reveal_a_lost_command() {
    let limits = common::only("linearizability", 100_000);
    let steps = common::shortest(&MultiPaxosModel, "takeover", "ignore-promised-log", &[], &limits);
    assert_eq!(steps, Some(12));
}

#[test]
fn the_protocol_holds_in_the_scenarios_of_its_bugs() {
    common::assert_bug_scenarios_hold(&MultiPaxosModel, 50_000, |_| false);
}

#[test]
fn it_holds_in_simulation() {
    common::assert_simulation_holds(&MultiPaxosModel, "storm", &[], 50);
}

#[test]
fn bug_names_round_trip() {
    let (listed, bugs) = (MultiPaxosModel.bugs(), Bug::OF_MULTI_PAXOS);
    common::assert_bug_names(listed, &bugs, Bug::name, Bug::named);
}

#[test]
fn parameters_must_name_existing_nodes() {
    let expected = "names nodes by digits from 1 to 3";
    common::assert_refused(
        &MultiPaxosModel,
        &[
            ("deep", &[("turns", 14), ("commands", 1)], expected),
            ("deep", &[("turns", 101), ("commands", 1)], expected),
            ("deep", &[("at", 4), ("commands", 1)], expected),
        ],
    );
}
