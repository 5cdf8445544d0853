//! Percolator: transactions have snapshot isolation.

use super::common;
use splitbrain::catalog::Model;
use splitbrain_databases::percolator::{Bug, PercolatorModel};

const STATES: usize = 300_000;

#[test]
fn percolator_holds_in_every_small_scenario() {
    // States, transitions, depth.
    let table = [
        ("transfer", (559, 996, 29)),
        ("counter", (632, 1_056, 27)),
        ("conflict", (1_172, 2_057, 35)),
        ("crash", (2_859, 6_611, 36)),
        ("retry", (16_342, 41_891, 32)),
        ("skew", (808, 1_384, 31)),
        ("on-call", (1_634, 2_904, 38)),
        ("bank", (3_055, 5_359, 40)),
    ];
    common::assert_small_scenarios(&PercolatorModel, &table.map(|(name, _)| name));
    common::assert_counts(&PercolatorModel, &table, &common::up_to(STATES));
}

/// Snapshot isolation is not serializable, even without a bug.
#[test]
fn without_reads_for_update_there_are_write_skew_and_the_read_only_anomaly() {
    for (name, transactions) in [("on-call", 2), ("bank", 3)] {
        let plain = common::scenario(&PercolatorModel, name, None, &[("for-update", 0)]);
        let found = common::explored(&plain, &common::up_to(STATES)).found;
        let reason = &found[0].reason;
        assert_eq!(found[0].invariant, "serializable", "{name}");
        assert!(reason.contains("G2-item"), "{name}: {reason}");
        assert_eq!(reason.matches('→').count(), transactions, "{name}: {reason}");
    }
}

#[test]
fn each_bug_shows_as_the_anomaly_that_it_is_known_for() {
    for (bug, anomaly) in [
        (Bug::LostUpdate, "lost update"),
        (Bug::WriteSkew, "G2-item"),
        (Bug::ReadOnlyAnomaly, "G2-item"),
        (Bug::CleanedUpAlive, "G-single"),
        (Bug::ForgetsRollback, "G-single"),
        (Bug::DirtyRead, "G1a"),
    ] {
        let info = PercolatorModel.bugs().iter().find(|it| it.name == bug.name()).expect("listed");
        let buggy = common::scenario(&PercolatorModel, info.explored.0, Some(info.name), &[]);
        let found = common::explored(&buggy, &common::only(info.invariant, STATES)).found;
        let found = found.iter().find(|it| it.invariant == info.invariant).expect("found");
        assert!(found.reason.contains(anomaly), "{bug:?}: {}", found.reason);
    }
}

/// Only the read-only transaction breaks serializability: the two writers alone cannot.
#[test]
fn the_read_only_anomaly_needs_a_reader() {
    let writers = common::scenario(&PercolatorModel, "on-call", Some("read-only-anomaly"), &[]);
    let report = common::explored(&writers, &common::up_to(STATES));
    assert!(report.exhausted && report.found.is_empty(), "{}", report.verdict);
}

#[test]
fn percolator_holds_in_the_scenarios_of_its_bugs() {
    common::assert_bug_scenarios_hold(&PercolatorModel, STATES, |_| true);
    let runs = if crate::thorough() { 1_000 } else { 200 };
    common::assert_bug_simulations_hold(&PercolatorModel, runs);
}

#[test]
fn bug_names_round_trip() {
    let listed = PercolatorModel.bugs();
    common::assert_bug_names(listed, &Bug::ALL, Bug::name, Bug::named);
}
