//! The reduced search on the bundled models.

use std::sync::atomic::{AtomicU32, Ordering};

use splitbrain::catalog::{Engine, ScenarioRequest};
use splitbrain::engine::{NoObserver, Observer, Progress};
use splitbrain::explore::{ExploreOptions, Limits, Symmetry};
use test_support::compare::reductions::{Interrupter, Seen, compare, keep_safety, limits};
use test_support::each::with_each;
use test_support::engine::{explore_model, request};
use test_support::skipped::Skipped;

fn compare_bundled(max_states: usize) -> u32 {
    let skipped = Skipped::default();
    let reduced = AtomicU32::new(0);
    let catalog = crate::catalog();
    with_each(Vec::from_iter(catalog.models()), |model| {
        for info in model.scenarios().iter().filter(|info| info.engine != Engine::Simulate) {
            let settings = model.describe(&request(info.name, None)).unwrap().parameters;
            let request = ScenarioRequest { scenario: info.name, bug: None, settings };
            let mut scenario = model.system(&request).unwrap();
            keep_safety(&mut scenario);
            for (combinations, limits) in [(true, limits(false, 1)), (false, limits(true, 2))] {
                let seen = Seen::default();
                let scenario = scenario.clone().invariant(seen.invariant(combinations));
                let explored = compare(&scenario, &seen, &limits, max_states);
                if explored.is_none() {
                    skipped.add(format!("{} {}", model.name(), info.name));
                }
                if !explored.is_some_and(|explored| explored.facts.is_reduced()) {
                    break;
                }
                reduced.fetch_add(1, Ordering::Relaxed);
            }
        }
    });
    skipped.assert_listed("reductions", max_states);
    reduced.into_inner()
}

#[test]
fn small_bundled_scenarios_agree() {
    let reduced = compare_bundled(1_500);
    assert!(reduced >= 40, "only {reduced} searches were reduced");
}

#[test]
#[ignore = "slow"]
fn large_bundled_scenarios_agree() {
    let reduced = compare_bundled(50_000);
    assert!(reduced >= 200, "only {reduced} searches were reduced");
}

#[test]
fn symmetry_keeps_the_counts_of_a_reduced_search() {
    let catalog = crate::catalog();
    let mut request = request("deep", None);
    request.parameters.insert("nodes".to_string(), 4);
    let [plain, symmetric] = [false, true].map(|symmetry| {
        let options = ExploreOptions::from(limits(symmetry, 1)).reduce(true);
        catalog.model("raft").unwrap().explore_using(&request, &options, &mut NoObserver).unwrap()
    });
    assert!(matches!(symmetric.searched.symmetry, Symmetry::Found { states: ..3_000, .. }));
    assert_eq!(symmetric.levels, plain.levels);
}

#[test]
fn checkpoints_threads_and_spilling_keep_the_result() {
    let catalog = crate::catalog();
    for (model, scenario, bug) in [
        ("raft", "deep", None),
        ("raft", "deep-crash", Some("forgot-vote")),
        ("paxos", "five", None),
    ] {
        let explore = |limits, observer: &mut dyn Observer| {
            let options = ExploreOptions::from(limits).all_invariants().reduce(true);
            let model = catalog.model(model).unwrap();
            let report = model.explore_using(&request(scenario, bug), &options, observer).unwrap();
            assert!(report.facts().is_reduced());
            (report.exhausted, report.levels, report.goals, report.verdict.exit_code())
        };
        let expected = explore(limits(true, 1), &mut NoObserver);
        assert_eq!(explore(limits(true, 2), &mut NoObserver), expected);
        let folder = tempfile::tempdir().unwrap();
        let path = || Some(folder.path().to_path_buf());
        let spilling = Limits { spill: path(), in_memory: Some(300), ..limits(true, 1) };
        assert_eq!(explore(spilling, &mut NoObserver), expected);

        let saving = || Limits { checkpoint: path(), ..limits(true, 1) };
        assert!(!explore(saving(), &mut Interrupter::default()).0);
        let mut second = Interrupter::default();
        assert!(!explore(saving(), &mut second).0 && second.resumed);
        assert_eq!(explore(saving(), &mut NoObserver), expected);
    }
}

#[test]
fn a_false_claim_does_not_delay_a_shallow_violation() {
    let mut request = request("deep", Some("stale-vote-count"));
    let parameters = [("elections", 4), ("commands", 3), ("crashes", 2), ("heartbeats", 2)];
    request.parameters.extend(parameters.map(|(name, value)| (name.to_string(), value)));
    let catalog = crate::catalog();
    let raft = catalog.model("raft").unwrap();

    struct Small;
    impl Observer for Small {
        fn look(&mut self, progress: &Progress<'_>) -> Option<String> {
            assert!(!matches!(progress, Progress::Exploring { states: 500_000.., .. }));
            None
        }
    }
    let kept = explore_model(raft, &request, &Limits { keep_obsolete: true, ..Limits::default() });
    for reduce in [false, true] {
        let options = ExploreOptions::new().reduce(reduce);
        let report = raft.explore_using(&request, &options, &mut Small).unwrap();
        assert_eq!(report.counterexamples[0].steps, kept.counterexamples[0].steps);
    }
}
