//! The same seed gives the same bytes, on any number of threads and in any build or version.

use splitbrain::catalog::{AnyModel, Request};
use splitbrain::engine::NoObserver;
use splitbrain::explore::Limits;
use splitbrain::shrink::Effort;
use splitbrain::simulate::{Campaign, CampaignState, Sampler};
use test_support::engine::{explore_model, request};

/// Returns the full report of a simulation as JSON.
fn simulated(model: &dyn AnyModel, request: &Request, campaign: &Campaign) -> serde_json::Value {
    let effort = Effort { tries: 100, states: 500, runs: 0 };
    let report = model.simulate(request, campaign, Some(effort), &mut NoObserver);
    serde_json::to_value(report.expect("it is listed")).expect("serializable")
}

#[test]
#[ignore = "slow"]
fn a_simulation_reports_the_same_bytes_with_any_number_of_threads() {
    let catalog = crate::catalog();
    for (name, scenario, bug, runs, keep_going) in [
        ("raft", "storm", None, 20, false),
        ("lock", "storm", None, 40, false),
        ("raft", "storm", Some("double-vote"), 20, false),
        ("lock", "storm", Some("no-fencing"), 64, true),
    ] {
        let model = catalog.model(name).expect("it is in the catalog");
        let request = request(scenario, bug);
        let with = |threads| {
            let campaign = Campaign { threads, keep_going, ..Campaign::new(runs, 3) };
            simulated(model, &request, &campaign)
        };
        let one = with(1);
        assert_eq!(one["failure"].is_object(), bug.is_some(), "{name} {bug:?}");
        for threads in [2, 3] {
            assert_eq!(with(threads).to_string(), one.to_string(), "{name}, {threads} threads");
        }
    }
}

/// Every build and version must produce these digests, which cover the time, node and kind of every
/// step in twenty runs, and these step counts. If one changes, every saved seed of that model means
/// a different run, and the commit must explain why.
#[test]
fn simulation_digests_never_change() {
    let catalog = crate::catalog();
    let mut found = Vec::new();
    for (name, scenario, sampler, ..) in GOLDEN {
        let model = catalog.model(name).expect("it is in the catalog");
        let request = request(scenario, None);
        let campaign = Campaign::new(20, 1);
        let (report, ..) = model
            .simulate_with(&request, &campaign, sampler, None, &mut NoObserver)
            .expect("it is listed");
        found.push((report.digest, report.tally.steps));
    }
    assert_eq!(found, GOLDEN.map(|(.., digest, steps)| (digest.to_string(), steps)));
}

const GOLDEN: [(&str, &str, Sampler, &str, u64); 5] = [
    ("raft", "storm", Sampler::Timed, "fe0f2067f6969044", 68_434),
    ("raft", "storm-5", Sampler::Timed, "e4f3d072b6f2d893", 131_596),
    ("lock", "storm", Sampler::Timed, "a572e0112f5fd17b", 7_338),
    ("raft", "storm", Sampler::Both, "254576102aa211b2", 139_381),
    ("lock", "storm", Sampler::Both, "c5c9c8cae142e8b6", 19_591),
];

/// Each revision of the simulator, with a fingerprint of its runs. Add a row, and never change one:
/// saved shards of that revision would be merged with other runs. Two rows are equal if only defaults
/// that these scenarios do not use differ, or only the properties.
const REVISIONS: &[(u64, u64)] =
    &[(4, 0x4f4a_97af_56dd_ffb7), (5, 0x4f4a_97af_56dd_ffb7), (6, 0x4f4a_97af_56dd_ffb7)];

#[test]
fn other_runs_need_another_revision() {
    let catalog = crate::catalog();
    let mut fingerprint = 0_u64;
    for (name, scenario) in [
        ("raft", "storm"),
        ("lock", "storm"),
        ("paxos", "storm"),
        ("two_phase_commit", "storm"),
        ("clocks", "storm-lamport"),
        ("write_ahead_log", "storm"),
    ] {
        let model = catalog.model(name).expect("it is in the catalog");
        // Forty runs have every kind. Tail runs are in a digest only if they are requested.
        for sampler in [Sampler::NoTail, Sampler::Tail] {
            let (request, campaign) = (request(scenario, None), Campaign::new(40, 1));
            let result = model.simulate_with(&request, &campaign, sampler, None, &mut NoObserver);
            let digest = u64::from_str_radix(&result.expect("it is listed").0.digest, 16);
            fingerprint = fingerprint.rotate_left(7) ^ digest.expect("it is hexadecimal");
        }
    }

    assert!(REVISIONS.is_sorted_by(|earlier, later| earlier.0 < later.0), "a revision has one row");
    assert_eq!(
        REVISIONS.last(),
        Some(&(CampaignState::REVISION, fingerprint)),
        "runs have changed: raise `CampaignState::REVISION`, and add it with {fingerprint:#x}"
    );
}

#[test]
fn different_seeds_and_different_runs_differ() {
    let catalog = crate::catalog();
    let raft = catalog.model("raft").expect("it is in the catalog");
    let digest = |seed, first| {
        let campaign = Campaign { first, ..Campaign::new(3, seed) };
        simulated(raft, &request("storm", None), &campaign)["digest"].to_string()
    };
    assert_ne!(digest(1, 0), digest(2, 0));
    assert_ne!(digest(1, 0), digest(1, 3));
}

#[test]
fn exploration_finds_the_same_counterexample_byte_for_byte() {
    let catalog = crate::catalog();
    for (name, bug) in
        [("raft", "double-vote"), ("raft", "minority-quorum"), ("lock", "no-fencing")]
    {
        let model = catalog.model(name).expect("it is in the catalog");
        let info = model.bugs().iter().find(|info| info.name == bug).expect("it is listed");
        let request = request(info.explored.0, Some(bug));
        let explored = || {
            let report = explore_model(model, &request, &Limits::default());
            assert!(!report.counterexamples.is_empty(), "{name} {bug}");
            serde_json::to_string(&report).expect("serializable")
        };
        assert_eq!(explored(), explored(), "{name} {bug}");
    }
}
