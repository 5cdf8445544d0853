//! One small test of each engine option that no other quick module covers. They use the catalog's
//! models, whose code is already compiled. The thorough modules check the details.

use splitbrain::catalog::{AnyModel, Request};
use splitbrain::conformance::Log;
use splitbrain::engine::{NoObserver, Observer};
use splitbrain::explore::{Fingerprint, Limits, SearchStats, Symmetry};
use splitbrain::report::{ExploreReport, ReplayOutcome, SimulateReport};
use splitbrain::shrink::Effort;
use splitbrain::simulate::{Campaign, Plans, Preset};
use test_support::compare::modes::assert_same_in_every_mode;
use test_support::engine::{Saver, request};

use super::catalog;

fn with_model<T>(name: &str, work: impl FnOnce(&dyn AnyModel) -> T) -> T {
    work(catalog().model(name).expect("it is in the catalog"))
}

/// Elections among three symmetric Raft servers: about 2,000 states without obsolete messages.
fn elections() -> Request {
    Request { parameters: [("crashes".to_string(), 0)].into(), ..request("election", None) }
}

fn explore_with(limits: &Limits, observer: &mut dyn Observer) -> ExploreReport {
    with_model("raft", |raft| raft.explore(&elections(), limits, observer)).expect("a search")
}

fn explore(limits: Limits) -> ExploreReport {
    explore_with(&limits, &mut NoObserver)
}

/// Simulates the lock service, without shrinking.
fn simulate(bug: Option<&str>, campaign: Campaign, observer: &mut dyn Observer) -> SimulateReport {
    let request = request("storm", bug);
    let report = with_model("lock", |lock| lock.simulate(&request, &campaign, None, observer));
    report.expect("a campaign")
}

#[test]
fn search_options_do_not_change_the_counts() {
    let full = Limits { keep_obsolete: true, ..Limits::default() };
    let counts =
        |report: &ExploreReport| (report.states, report.transitions, report.verdict.holds());
    let expected = counts(&explore(Limits { reference: true, ..full.clone() }));
    assert!(expected.2);

    let threads = explore(Limits { threads: 2, force_parallel: true, ..full.clone() });
    assert_eq!(counts(&threads), expected);

    let symmetric = explore(Limits { symmetry_from: Some(0), ..full.clone() });
    assert_eq!(counts(&symmetric), expected);
    let symmetry = symmetric.searched.symmetry;
    assert!(matches!(symmetry, Symmetry::Found { states, .. } if states < expected.0));

    let fingerprint = Some(Fingerprint::BITS_64);
    let hashed = explore(Limits { fingerprint, at_least_bits: 100, ..full.clone() });
    // Fingerprints cannot decide Raft's recovery invariant, so the verdict differs.
    assert_eq!(counts(&hashed), (expected.0, expected.1, false));
    assert!(hashed.searched.fingerprint.is_some());

    let covered = explore(Limits { coverage: true, ..full });
    assert_eq!(counts(&covered), expected);
    assert!(covered.coverage.is_some_and(|coverage| !coverage.kinds.is_empty()));
}

#[test]
fn discarding_obsolete_messages_shrinks_the_space() {
    let reduced = explore(Limits::default());
    assert!(reduced.verdict.holds(), "{}", reduced.verdict);
    assert!(reduced.states < explore(Limits { keep_obsolete: true, ..Limits::default() }).states);
}

#[test]
fn declared_symmetry_is_proved() {
    let alike = ["n0", "n1", "n2"].map(String::from).into();
    let report = explore(Limits { symmetric: alike, ..Limits::default() });
    assert!(report.verdict.holds(), "{}", report.verdict);
}

#[test]
fn a_search_at_its_state_limit_is_inconclusive() {
    let report = explore(Limits { states: Some(10), ..Limits::default() });
    assert_eq!(report.verdict.exit_code(), 3, "{}", report.verdict);
}

#[test]
fn spilling_checkpoints_and_workers_do_not_change_the_report() {
    let limits = Limits { symmetry_from: Some(usize::MAX), ..Limits::default() };
    let states = explore(limits.clone()).states;
    assert_same_in_every_mode("raft", states, &limits, &|limits, observer| {
        let report = explore_with(limits, observer);
        format!(
            "{:?}",
            ExploreReport { searched: SearchStats::default(), facts: Default::default(), ..report }
        )
    });
}

#[test]
fn threads_repetition_and_resuming_do_not_change_the_runs() {
    let digest = |campaign| simulate(None, campaign, &mut NoObserver).digest;
    let campaign = Campaign { threads: 1, ..Campaign::new(12, 1) };
    let expected = digest(campaign.clone());
    assert_eq!(digest(Campaign { threads: 3, ..campaign.clone() }), expected);
    assert_eq!(digest(Campaign { twice: true, ..campaign.clone() }), expected);

    let mut saver = Saver::default();
    simulate(None, Campaign::new(5, 1), &mut saver);
    let from = Some(Box::new(saver.state()));
    assert_eq!(digest(Campaign { from, ..campaign }), expected);
}

#[test]
fn presets_and_plan_files_choose_the_faults() {
    let crashes = |plans| {
        let campaign = Campaign { plans, ..Campaign::new(4, 1) };
        simulate(None, campaign, &mut NoObserver).tally.crashes
    };
    assert_eq!(crashes(Plans::Preset(Preset::Calm)), 0);
    assert!(crashes(Plans::Preset(Preset::Crashes)) > 0);

    let text = r#"
        stormy = "2s"
        faults = [{ at = "1s", lasts = "100ms", fault = { crash = "n0" } }]
    "#;
    let plan = with_model("lock", |lock| lock.read_plan(&request("storm", None), text));
    assert_eq!(crashes(Plans::Given(Box::new(plan.expect("a plan")))), 4);
}

#[test]
fn a_campaign_measures_its_clients() {
    assert!(simulate(None, Campaign::new(100, 1), &mut NoObserver).measured.is_some());
}

#[test]
fn a_simulated_failure_is_shrunk_saved_and_replayed() {
    let report = simulate(Some("no-fencing"), Campaign::new(100, 1), &mut NoObserver);
    let found =
        report.failure.and_then(|failure| failure.counterexample).expect("the bug is found");
    with_model("lock", |lock| {
        let effort = Effort { tries: 100, states: 500, runs: 0 };
        let shrunk = lock.shrink(&found.file, "found", effort, &mut NoObserver).expect("a file");
        assert!(shrunk.counterexample.steps < found.steps);
        let replayed = lock.replay(&shrunk.counterexample.file, "shrunk", false).expect("a file");
        assert!(matches!(replayed.outcome, ReplayOutcome::Breaks { as_recorded: true, .. }));
    });
}

#[test]
fn the_log_of_a_run_conforms_and_a_forged_one_does_not() {
    with_model("raft", |raft| {
        let request = elections();
        let (goal, _) = &raft.describe(&request).expect("it is listed").goals[0];
        let run = raft.run_to(&request, goal, &Limits::default(), &mut NoObserver).expect("a run");
        let text = raft.to_log(&run, "run").expect("a log");
        let exit_code = |text: String| {
            let log = Log::new("log", text).always("all");
            raft.check_log(&request, &log, &mut |_, _| None).expect("a log").verdict.exit_code()
        };
        assert_eq!(exit_code(text.replacen(r#""term":1"#, r#""term":7"#, 1)), 1);
        assert_eq!(exit_code(text), 0);
    });
}

#[test]
fn generated_tests_reach_every_goal() {
    let generated =
        with_model("raft", |raft| raft.generate_tests(&[elections()], 2_000, &mut |_, _| None));
    let generated = generated.expect("tests");
    assert!(!generated.suite.tests.is_empty() && !generated.goals.is_empty());
    assert!(generated.goals.iter().all(|(_, reached)| *reached), "{:?}", generated.goals);
}
