//! Percolator: transactions have snapshot isolation.

use splitbrain::catalog::Model;
use splitbrain_databases::percolator::{Bug, PercolatorModel};
use test_support::catalog::typed;
use test_support::engine::run_search;

const STATES: usize = 300_000;

/// Snapshot isolation is not serializable, even without a bug.
#[test]
fn without_reads_for_update_there_are_write_skew_and_the_read_only_anomaly() {
    for (name, transactions) in [("on-call", 2), ("bank", 3)] {
        let plain = typed::scenario(&PercolatorModel, name, None, &[("for-update", 0)]);
        let found = run_search(&plain, &typed::up_to(STATES)).found;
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
        let info =
            PercolatorModel.bugs().iter().find(|info| info.name == bug.name()).expect("listed");
        let buggy = typed::scenario(&PercolatorModel, info.explored.0, Some(info.name), &[]);
        let found = run_search(&buggy, &typed::only(info.invariant, STATES)).found;
        let found = found.iter().find(|found| found.invariant == info.invariant).expect("found");
        assert!(found.reason.contains(anomaly), "{bug:?}: {}", found.reason);
    }
}

/// Only the read-only transaction breaks serializability: the two writers alone cannot.
#[test]
fn the_read_only_anomaly_needs_a_reader() {
    let writers = typed::scenario(&PercolatorModel, "on-call", Some("read-only-anomaly"), &[]);
    let report = run_search(&writers, &typed::up_to(STATES));
    assert!(report.exhausted && report.found.is_empty(), "{}", report.verdict);
}
