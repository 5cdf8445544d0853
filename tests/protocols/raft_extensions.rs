//! Raft's extensions.

mod reads;

use super::common::{self, Counts};
use splitbrain::Span;
use splitbrain::engine::NoObserver;
use splitbrain::explore::Limits;
use splitbrain::simulate::{Campaign, Plan, Plans, simulate};
use splitbrain_models::raft::RaftExtensionsModel;

#[test]
fn small_scenarios_hold_exhaustively() {
    // States, transitions and depth, with obsolete messages (if that takes under a second) and
    // without.
    let table: [(&str, Option<Counts>, Counts); 8] = [
        ("read-index", Some((341_152, 7_720_534, 24)), (9_755, 159_598, 18)),
        ("no-op", Some((44_672, 1_008_700, 20)), (3_001, 50_834, 16)),
        ("lease", None, (156_412, 2_693_118, 27)),
        ("pre-vote", None, (1_232, 17_259, 19)),
        ("pre-vote-terms", Some((182, 346, 14)), (182, 346, 14)),
        ("check-quorum", None, (46_729, 829_245, 24)),
        ("transfer", Some((56_561, 1_087_021, 24)), (5_909, 83_656, 21)),
        ("snapshot", Some((120_839, 1_990_495, 20)), (120_839, 1_829_383, 20)),
    ];
    common::assert_small_scenarios(&RaftExtensionsModel, &table.map(|(name, ..)| name));
    let in_full: Vec<(&str, Counts)> =
        table.iter().filter_map(|(name, full, _)| full.map(|full| (*name, full))).collect();
    let limits = Limits { full: true, ..Limits::default() };
    common::assert_counts(&RaftExtensionsModel, &in_full, &limits);
    let reduced = table.map(|(name, _, without)| (name, without));
    common::assert_counts(&RaftExtensionsModel, &reduced, &Limits::default());
}

#[test]
fn the_protocol_holds_in_the_scenarios_of_its_bugs() {
    common::assert_bug_scenarios_hold(&RaftExtensionsModel, 50_000, |_| false);
}

#[test]
fn a_lease_no_longer_than_the_skew_is_refused() {
    let refused = "make `lease` greater than `skew`";
    common::assert_refused(
        &RaftExtensionsModel,
        &[("lease", &[("lease", 2), ("skew", 2)], refused)],
    );
}

#[test]
fn a_lease_depends_on_the_assumed_clock_skew() {
    // The skew is as assumed, larger, and so large that n0 misses the end of its lease.
    for (skew, holds) in [(1, true), (2, true), (3, false)] {
        let settings = [("skew", 1), ("apart", skew)];
        let lease = common::scenario(&RaftExtensionsModel, "lease", None, &settings);
        let report = common::explored(&lease, &common::only("linearizability", 1_000_000));
        assert_eq!(report.found.is_empty(), holds, "{skew} apart: {}", report.verdict);
    }
}

/// n0 leads, and its followers hear it, but it does not hear them.
const ONE_WAY_PARTITION: &str = r#"
    stormy = "60s"
    latency = { constant = "2ms" }
    workload = { clients = 3, think = "200ms", gives_up = 0 }

    [[faults]]
    at = "10s"
    lasts = "50s"
    fault = { one_way = { from = "n1", to = "n0" } }

    [[faults]]
    at = "10s"
    lasts = "50s"
    fault = { one_way = { from = "n2", to = "n0" } }
"#;

#[test]
fn clients_are_served_if_a_leader_that_hears_nobody_steps_down() {
    // Bounds the latency of the slowest request from below or above.
    for (check_quorum, served) in [(0, false), (1, true)] {
        let settings = [("check-quorum", check_quorum)];
        let scenario =
            common::scenario(&RaftExtensionsModel, "storm-check-quorum", None, &settings);
        let plan = Plan::from_toml_for(ONE_WAY_PARTITION, &scenario).expect("a plan that fits");
        let plans = Plans::Given(Box::new(plan));
        let campaign = Campaign { plans, ..Campaign::new(20, 1) };
        let report = simulate(&scenario, &campaign, &mut NoObserver).expect("a valid scenario");
        assert_eq!(report.failures, 0, "{}", report.verdict);
        let slowest = report.measures.latency.most();
        assert_eq!(slowest < Span::seconds(5), served, "check-quorum {check_quorum}: {slowest}");
    }
}

#[test]
fn the_protocol_holds_in_simulation() {
    for scenario in ["storm", "storm-lease", "storm-pre-vote", "storm-check-quorum"] {
        common::assert_simulation_holds(&RaftExtensionsModel, scenario, &[], 50);
    }
}
