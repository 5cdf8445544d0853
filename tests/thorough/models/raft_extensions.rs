//! Raft's extensions.

mod reads;

use splitbrain::Span;
use splitbrain::simulate::{Campaign, Plan, Plans};
use splitbrain_models::raft::RaftExtensionsModel;
use test_support::catalog::typed::{self};
use test_support::engine::{run_campaign, run_search};

#[test]
fn a_lease_depends_on_the_assumed_clock_skew() {
    // The skew is as assumed, larger, and so large that n0 misses the end of its lease.
    for (skew, holds) in [(1, true), (2, true), (3, false)] {
        let settings = [("skew", 1), ("apart", skew)];
        let lease = typed::scenario(&RaftExtensionsModel, "lease", None, &settings);
        let report = run_search(&lease, &typed::only("linearizability", 1_000_000));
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
        let scenario = typed::scenario(&RaftExtensionsModel, "storm-check-quorum", None, &settings);
        let plan = Plan::from_toml_for(ONE_WAY_PARTITION, &scenario).expect("a plan that fits");
        let plans = Plans::Given(Box::new(plan));
        let campaign = Campaign { plans, ..Campaign::new(20, 1) };
        let report = run_campaign(&scenario, &campaign);
        assert_eq!(report.failures, 0, "{}", report.verdict);
        let slowest = report.measures.latency.most();
        assert_eq!(slowest < Span::seconds(5), served, "check-quorum {check_quorum}: {slowest}");
    }
}
