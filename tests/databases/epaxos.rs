//! EPaxos: all replicas commit the same commands and execute them in the same order.

use super::{common, thorough};
use splitbrain::catalog::Model;
use splitbrain_databases::epaxos::{Bug, EPaxosModel};

const MAX_STATES: usize = 1_000_000;

#[test]
fn epaxos_holds_in_every_small_scenario() {
    // States, transitions, depth.
    let table = [
        ("conflict", (1_369, 5_444, 14)),
        ("reads", (1_547, 6_137, 14)),
        ("takeover", (16_980, 98_265, 17)),
        ("recovery", (75_663, 495_426, 20)),
        ("crash", (7_885, 33_252, 16)),
        ("ballots", (80_939, 829_042, 26)),
    ];
    common::assert_small_scenarios(&EPaxosModel, &table.map(|(name, _)| name));
    common::assert_counts(&EPaxosModel, &table, &common::up_to(MAX_STATES));
}

/// With three replicas the fast quorum is a majority. With five it is more.
#[test]
fn five_replicas_recover_what_the_fast_path_has_committed() {
    let settings = [("f", 2), ("turns", 2), ("recoveries", 0), ("crashes", 0), ("calm", 0)];
    let scenario = common::scenario(&EPaxosModel, "takeover", None, &settings);
    common::assert_holds(&scenario, &common::up_to(MAX_STATES));
}

/// One recovery commits, and a second one finds the leader's old vote under the ballot of the
/// first.
#[test]
fn one_ballot_fails_at_the_second_recovery() {
    let found = |turns| {
        let buggy =
            common::scenario(&EPaxosModel, "ballots", Some("one-ballot"), &[("turns", turns)]);
        let found = common::explored(&buggy, &common::up_to(MAX_STATES)).found;
        found.first().map(|it| (it.trace.len(), it.reason.clone()))
    };
    assert_eq!(found(2), None);
    let reason = "n2 commits the command of c1 with the dependencies [n0:1] in n2.1, which had the \
                  command of c1 without dependencies";
    assert_eq!(found(23), Some((16, reason.to_string())), "the model's prose has this number");
}

#[test]
fn epaxos_holds_in_the_scenarios_of_its_bugs() {
    common::assert_bug_scenarios_hold(&EPaxosModel, MAX_STATES, |_| true);
    let runs = if thorough() { 500 } else { 100 };
    common::assert_bug_simulations_hold(&EPaxosModel, runs);
}

#[test]
fn five_replicas_hold_in_simulation() {
    let found = common::assert_simulation_holds(&EPaxosModel, "storm-5", &[], 50);
    assert_eq!(common::unreached(&found), [""; 0]);
    assert!(found.asked_to_settle > 0, "it is asked whether it recovers");
}

#[test]
fn bug_names_round_trip() {
    common::assert_bug_names(EPaxosModel.bugs(), &Bug::ALL, Bug::name, Bug::named);
}

#[test]
fn invalid_settings_are_refused() {
    common::assert_refused(
        &EPaxosModel,
        &[
            ("conflict", &[("updates", 14)], "set `f` higher"),
            ("ballots", &[("updates", 12)], "begins with updates at n0 and n2"),
            ("ballots", &[("f", 2)], "of three replicas"),
        ],
    );
}
