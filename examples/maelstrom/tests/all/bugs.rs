//! Each workload with the correct Rust node, and with its bugs.

use splitbrain::Verdict;
use splitbrain_maelstrom::Property::{self, *};

use crate::{assert_holds, assert_violates, test_node};

const MAX_REQUESTS: usize = 4;

#[track_caller]
fn check(workload: &str, flags: &str, bugs: &[(&str, Property)]) {
    assert_holds(&test_node(workload, flags));
    for (bug, property) in bugs {
        let report = test_node(workload, &format!("{bug} {flags} --runs 10"));
        let found = assert_violates(&report, *property);
        assert!(found.requests <= MAX_REQUESTS, "{bug}");
    }
}

#[test]
fn echo() {
    check("echo", "", &[("lowercase", Echo), ("cached", Echo)]);
}

#[test]
fn unique_ids() {
    check("unique-ids", "--nemesis kill", &[("anonymous", UniqueIds), ("in-memory", UniqueIds)]);
}

#[test]
fn maelstroms_faults_miss_ids_that_depend_on_memory_or_the_clock() {
    for bug in ["in-memory", "wall-clock"] {
        assert_holds(&test_node("unique-ids", &format!("{bug} --nemesis partition --runs 3")));
    }
    assert_holds(&test_node("unique-ids", "--nemesis clock"));
    let flags = "wall-clock --nemesis clock --runs 10 --shrink-tries 20";
    assert_violates(&test_node("unique-ids", flags), UniqueIds);
}

#[test]
fn broadcast() {
    let bugs = [("no-retry", NoLostValues), ("invents", NoInventedValues)];
    check("broadcast", "--nemesis partition", &bugs);
}

#[test]
fn g_set() {
    let bugs = [("no-retry", NoLostValues), ("invents", NoInventedValues)];
    check("g-set", "--nemesis loss,duplicate,pause --latency 10 --latency-dist exponential", &bugs);
}

#[test]
fn g_counter() {
    check("g-counter", "", &[("stale-read", CounterSum), ("blind-write", CounterSum)]);
}

#[test]
fn pn_counter() {
    check("pn-counter", "", &[("unshared", CounterSum), ("blind-write", CounterSum)]);
}

#[test]
fn lin_kv() {
    let flags = "--concurrency 2n --latency 10 --latency-dist uniform --nemesis pause";
    check("lin-kv", flags, &[("unshared", Linearizable), ("stale-read", Linearizable)]);
}

#[test]
fn kafka() {
    let bugs = [("blind-write", UniqueOffsets), ("off-by-one", NoSkippedMessages)];
    check("kafka", "--latency 10 --key-count 1", &bugs);
}

#[test]
fn txn_list_append() {
    check(
        "txn-list-append",
        "--latency 10",
        &[("stale-read", Isolation), ("blind-write", Isolation)],
    );
}

#[test]
fn txn_rw_register() {
    check("txn-rw-register", "--consistency-models read-committed", &[("first-write", Isolation)]);
    let flags = "--consistency-models read-uncommitted --concurrency 3n";
    check("txn-rw-register", flags, &[("interleaved", NoWriteCycle)]);
}

#[test]
fn a_killed_node_is_not_totally_available() {
    assert_violates(&test_node("echo", "--nemesis kill --availability total"), Availability);
}

#[test]
fn a_test_that_checks_nothing_is_no_pass() {
    assert!(matches!(test_node("g-set", "--rate 0").result, Verdict::Vacuous { .. }));
    let alone = test_node("echo", "--node-count 1 --nemesis partition");
    assert!(matches!(alone.result, Verdict::Inconclusive { .. }));
}
