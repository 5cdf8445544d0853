//! The wide scenarios hold, and `check MODEL` finds known bugs without bounds chosen for them.

use splitbrain::catalog::{AnyModel, BugInfo, Engine};
use splitbrain::explore::Limits;
use splitbrain::internal::memory::cores;
use test_support::each::with_each;
use test_support::engine::{explore_model, is_wide, request};

use crate::catalog;

/// Bugs that their own scenario finds only with their parameters or with `--deep`: the model, the
/// bug, and a default scenario that finds it.
const FOUND_ELSEWHERE: &[(&str, &str, &str)] = &[
    ("raft", "stale-vote-count", "wide"),
    ("raft", "ack-before-durable", "wide-5"),
    ("raft_membership", "multi-server-change", "joint"),
    ("raft_membership", "nonvoting-leader-self-count", "one-by-one"),
    ("raft_extensions", "pre-vote-clears-vote", "wide"),
    ("raft_extensions", "leader-heard-forever", "wide-recovery"),
    ("paxos", "ballot-collision", "wide"),
    ("paxos", "value-forgotten", "rivals"),
    ("multi_paxos", "ignore-promised-log", "wide"),
    ("flexible_paxos", "counts-too-small", "wide"),
    ("flexible_paxos", "majority-recovery", "wide"),
    ("flexible_paxos", "grid-row-row", "wide"),
    ("lock", "token-ge", "wide"),
    ("replicated_lock", "token-reset-on-failover", "failover"),
    ("replicated_lock", "lease-not-renewed-on-failover", "failover"),
    ("replicated_lock", "async-failover", "wide"),
    ("replicated_lock", "return-after-expiry", "wide-lease"),
    ("replicated_lock", "expiry-names-lease", "wide-lease"),
    ("phi_accrual", "underflow", "set-back"),
    ("phi_accrual", "outage-in-window", "long"),
    ("swim", "alive-ge-suspect", "crash"),
    ("swim", "suspect-readds", "crash"),
    ("crdt_store", "merge-keeps-remote-id", "three"),
    ("crdt_store", "lww-tie", "wide"),
    ("primary_backup", "split-brain", "return"),
];

/// Bugs that the default explorations miss: the model, the bug, and a deep scenario that finds it.
const MISSED: &[(&str, &str, Option<&str>)] = &[
    ("raft", "length-only", Some("wide-log")),
    ("raft", "commit-old-term", Some("wide-terms")),
    ("raft", "no-prev-check", Some("wide-log")),
    ("raft", "commit-beyond-match", Some("wide-crash")),
    ("raft_membership", "single-server-no-barrier", Some("rival-changes")),
    ("raft_membership", "joint-union-majority", None),
    ("raft_membership", "config-not-rolled-back", Some("rival-changes")),
    ("raft_extensions", "lease-forgotten", Some("deep-lease")),
    ("raft_extensions", "transfer-keeps-lease", Some("deep-transfer")),
    ("multi_paxos", "stale-leader-ballot", Some("three-ballots")),
    ("swim", "dead-incarnation-hole", Some("buried")),
];

/// Returns the last column of a bug's row.
fn lookup<T: Copy>(table: &[(&str, &str, T)], model: &dyn AnyModel, bug: &BugInfo) -> Option<T> {
    table.iter().find(|row| (row.0, row.1) == (model.name(), bug.name)).map(|row| row.2)
}

/// Asserts that a scenario finds a bug within its own bounds, and returns the length of the trace.
fn assert_finds(model: &dyn AnyModel, bug: &str, scenario: &str, threads: usize) -> usize {
    let mut buggy = request(scenario, Some(bug));
    // These override the bug's parameters.
    buggy.parameters = model.describe(&request(scenario, None)).expect("it is listed").parameters;
    let report = explore_model(model, &buggy, &Limits { threads, ..Limits::default() });
    let name = format!("{} {scenario} with {bug}", model.name());
    assert!(!report.counterexamples.is_empty(), "{name}: {}", report.verdict);
    report.counterexamples[0].steps
}

#[test]
#[ignore = "slow"]
fn wide_scenarios_hold_and_are_reduced_where_they_ask_for_it() {
    // The golden report of `check raft` shows this for Raft.
    with_each(catalog().models().filter(|model| model.name() != "raft"), |model| {
        let explored = model.scenarios().iter().filter(|info| info.engine == Engine::Explore);
        for info in explored.filter(|info| is_wide(model, info)) {
            let name = format!("{} {}", model.name(), info.name);
            let report = explore_model(model, &request(info.name, None), &Limits::default());
            assert!(report.verdict.holds() && report.exhausted, "{name}: {}", report.verdict);
            assert!(report.marks.is_empty(), "{name}: a buggy line ran");
            let asks = model.reduced_scenarios().contains(&info.name);
            assert_eq!(report.facts().is_reduced(), asks, "{name}");
        }
    });
}

#[test]
#[ignore = "slow"]
fn default_explorations_find_at_least_180_bugs() {
    let catalog = catalog();
    let all = catalog.models().flat_map(|model| model.bugs().iter().map(move |bug| (model, bug)));
    let found: Vec<_> = all.filter(|(model, bug)| lookup(MISSED, *model, bug).is_none()).collect();
    assert!(found.len() >= 180, "only {} bugs are found", found.len());
    with_each(found, |(model, bug)| {
        let (own, settings) = bug.explored;
        let scenario = lookup(FOUND_ELSEWHERE, model, bug).unwrap_or(own);
        let info = model.scenarios().iter().find(|info| info.name == scenario);
        assert_eq!(info.map(|info| info.engine), Some(Engine::Explore), "{}", bug.name);
        // `bugs.rs` runs the other searches.
        if scenario != own || !settings.is_empty() {
            assert_finds(model, bug.name, scenario, 1);
        }
    });
}

#[test]
#[ignore = "slow"]
fn deep_explorations_find_the_other_bugs() {
    let catalog = catalog();
    for &(name, bug, scenario) in MISSED {
        let Some(scenario) = scenario else {
            assert_ne!(name, "raft", "`check raft --deep` must find {bug}");
            continue;
        };
        let model = catalog.model(name).expect("it is listed");
        let steps = assert_finds(model, bug, scenario, cores());
        assert!(bug != "commit-old-term" || steps <= 24, "Figure 8 takes {steps} steps");
    }
}
