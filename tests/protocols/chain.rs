//! Chain replication.

use splitbrain::catalog::Model;
use splitbrain_models::chain::{Bug, ChainModel};

use super::common;

#[test]
fn the_chain_holds_in_every_small_scenario() {
    // States, transitions, depth.
    let table = [
        ("small", (165, 362, 11)),
        ("craq", (5_929, 20_522, 13)),
        ("crash", (9_108, 26_258, 17)),
        ("join", (171_682, 957_347, 22)),
        ("return", (27_138, 96_005, 18)),
        ("last", (174_330, 757_271, 26)),
        ("copies", (2_767, 9_517, 11)),
        ("joins", (26_108, 121_186, 18)),
        ("join-return", (122_142, 587_124, 22)),
        ("four", (89_494, 301_107, 21)),
    ];
    common::assert_small_scenarios(&ChainModel, &table.map(|(name, _)| name));
    common::assert_counts(&ChainModel, &table, &common::up_to(400_000));
}

#[test]
fn the_chain_holds_in_the_scenarios_of_its_bugs() {
    common::assert_bug_scenarios_hold(&ChainModel, 400_000, |_| true);
}

#[test]
fn an_early_answer_is_seen_by_the_next_query() {
    let limits = common::only("linearizability", 10_000);
    let found = common::shortest(&ChainModel, "small", "ack-not-tail", &[], &limits);
    assert_eq!(found, Some(2), "the head answers, and the tail knows nothing of it");
}

#[test]
fn a_server_removed_while_it_serves_never_rejoins() {
    let (whole, settings) = ("whole-in-the-end", [("updates", 0), ("queries", 0)]);
    let limits = common::only(whole, 400_000);
    let found = common::shortest(&ChainModel, "joins", "no-lives", &settings, &limits);
    assert_eq!(found, Some(7));
    let scenario = common::scenario(&ChainModel, "storm", Some("no-lives"), &[]);
    let found = common::simulated(&scenario, Some(whole), 20);
    assert!(found.failure.is_some(), "{}", found.verdict);
}

#[test]
fn a_server_removed_while_it_serves_returns_stale_values() {
    let limits = common::only("linearizability", 100_000);
    let found = common::shortest(&ChainModel, "joins", "no-lives", &[], &limits);
    assert_eq!(found, Some(14));
}

#[test]
fn stalls_are_not_visible_to_clients() {
    for bug in ["no-resend", "no-reclean"] {
        let limits = common::only("linearizability", 400_000);
        let found = common::shortest(&ChainModel, "crash", bug, &[], &limits);
        assert_eq!(found, None, "{bug}");
    }
}

#[test]
fn bug_names_round_trip() {
    let listed = ChainModel.bugs();
    common::assert_bug_names(listed, &Bug::ALL, Bug::name, Bug::named);
}

#[test]
fn more_restarts_than_crashes_are_refused() {
    let refused = "set `crashes` to `restarts` at least";
    common::assert_refused(&ChainModel, &[("small", &[("restarts", 1)], refused)]);
}

#[test]
fn the_chain_holds_in_simulation() {
    for name in ["storm", "storm-craq", "storm-join", "storm-fail-stop"] {
        let found = common::assert_simulation_holds(&ChainModel, name, &[], 50);
        assert!(found.asked_to_settle > 0, "{name} is asked whether it recovers");
        // Only this scenario has an invariant of quiescent states.
        assert!(name != "storm-fail-stop" || found.quiet > 0, "{name} comes to rest");
    }
}
