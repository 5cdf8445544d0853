//! What a check finds in a service without any tuning, and what it says.

mod services;

use splitbrain::engine::NoObserver;
use splitbrain::simulate::{Campaign, FaultKinds, SimulationConfig, simulate};
use splitbrain::testing::{CheckOptions, Checked};
use splitbrain::testing::{assert_fixed, assert_fixed_with, assert_reproduces};
use splitbrain::{ClientId, Goal, Scenario, Units, Verdict};
use splitbrain_async::Async;
use tempfile::TempDir;
use test_support::golden::panic_message;

use services::{Case, Event, liveness, safety};

fn notes(checked: &Checked<Async<Case>>) -> String {
    checked.facts().notes.iter().map(|note| format!("{note}\n")).collect()
}

fn save(checked: &Checked<Async<Case>>) -> TempDir {
    let dir = tempfile::tempdir().unwrap();
    checked.assert_violates("right").save(&dir.path().join("bug.json")).unwrap();
    dir
}

/// Leaves a race to the searches.
fn check_with_one_run(scenario: &Scenario<Async<Case>>) -> Checked<Async<Case>> {
    scenario.check_using(&CheckOptions::new().runs(1).repeats(false))
}

#[test]
fn a_check_that_simulates_also_searches_with_a_preemption() {
    let scenarios = [safety(Case::RegistersLate, 2, 1)];
    scenarios[0].check_using(&CheckOptions::new().no_simulation()).assert_holds();

    let checked = check_with_one_run(&scenarios[0]);
    assert_reproduces(save(&checked), &scenarios);
    let report = panic_message(|| checked.assert_holds());
    let unwrapped = Vec::from_iter(report.split_whitespace()).join(" ");
    assert!(report.contains("to preempt run") && unwrapped.contains("the check added"), "{report}");
}

#[test]
fn a_recheck_searches_the_whole_scenario_with_a_preemption() {
    let dir = save(&check_with_one_run(&safety(Case::Lags { capacity: 1 }, 1, 2)));
    // The bug now needs more inputs than the file has.
    let larger = [safety(Case::Lags { capacity: 2 }, 1, 3)];
    let report = panic_message(|| {
        assert_fixed_with(&dir, &larger, CheckOptions::new().budget(0.01).states(20_000))
    });
    assert!(report.contains("it goes wrong"), "{report}");
}

#[test]
fn the_added_search_obeys_preempt_ready_awaits_and_says_what_it_proved() {
    let mut scenario = safety(Case::PollsOnce, 1, 1);
    check_with_one_run(&scenario).assert_violates("right");

    scenario.protocol.preempt_ready_awaits = false;
    let checked = scenario.check();
    checked.assert_holds();
    assert!(notes(&checked).contains("(not at ready awaits) proved"), "{}", notes(&checked));
}

#[test]
fn an_added_search_that_does_not_end_leaves_a_pass() {
    let scenario = safety(Case::Lags { capacity: 16 }, 1, 12);
    let checked = scenario.check_using(&CheckOptions::new().budget(0.02));
    checked.assert_holds();
    assert!(notes(&checked).contains("did not end"), "{}", notes(&checked));
}

#[test]
fn a_shallow_race_is_found_with_every_seed() {
    let scenario = safety(Case::Lags { capacity: 2 }, 1, 4);
    for seed in 1..=10 {
        scenario.check_using(&CheckOptions::new().seed(seed)).assert_violates("right");
    }
}

#[test]
fn a_burst_of_messages_or_inputs_fills_a_channel() {
    for (nodes, inputs) in [(2, 0), (1, 32)] {
        let scenario = safety(Case::Lags { capacity: 16 }, nodes, inputs);
        let campaign = Campaign::new(100, 1);
        let simulated = simulate(&scenario, &campaign, &mut NoObserver).unwrap();
        assert_eq!(simulated.failure.unwrap().violation.invariant, "right");
    }
}

#[test]
fn a_token_expires_unless_lasts_rules_that_out() {
    for seconds in [60, 3_600] {
        let token = || safety(Case::Token { seconds }, 1, 2);
        let lasting = |time| token().simulation(SimulationConfig::default().lasts(time, 1.s()));
        let lifetime = u64::from(seconds).s();
        let report = panic_message(|| token().check().assert_holds());
        assert!(report.contains("choosing the time"), "{report}");
        lasting(lifetime * 20).check().assert_violates("right");
        lasting(lifetime * 9 / 10).check().assert_holds();
    }
}

#[test]
fn a_metrics_task_does_not_keep_a_token_from_expiring() {
    let scenario = safety(Case::TokenWithMetrics { seconds: 3_600 }, 1, 1);
    let config = scenario.simulation_config().clone().repeats(true);
    let scenario = scenario.simulation(config);
    let simulated = simulate(&scenario, &Campaign::new(10, 1), &mut NoObserver).unwrap();
    assert_eq!(simulated.failure.unwrap().violation.invariant, "right");
}

#[test]
fn a_long_pause_makes_an_interval_catch_up() {
    for (nodes, inputs) in [(2, 0), (1, 1)] {
        let checked = safety(Case::Pings { catches_up: true }, nodes, inputs).check();
        checked.assert_violates("right");
        assert!(notes(&checked).contains("pauses all nodes"), "{}", notes(&checked));
        safety(Case::Pings { catches_up: false }, nodes, inputs).check().assert_holds();
    }
}

#[test]
fn a_service_has_time_to_catch_up_after_a_long_pause() {
    let done = Goal::event("done", "A request is answered.", |event| *event == Event::Done(0));
    let config = SimulationConfig::default().progress(done);
    safety(Case::Job, 1, 1).simulation(config).simulate(40, 1).assert_holds();
}

#[test]
fn a_long_pause_obeys_the_kinds_of_fault() {
    let no_faults = SimulationConfig::default().fault_kinds(FaultKinds::NONE);
    let scenario = safety(Case::Pings { catches_up: true }, 2, 0).simulation(no_faults);
    scenario.simulate(40, 1).assert_holds();
}

#[test]
fn a_long_pause_does_not_delay_the_retry_of_a_peer() {
    safety(Case::PeerRetries, 2, 0).check().assert_holds();
}

#[test]
fn an_idle_gap_does_not_delay_a_retry() {
    let retries = SimulationConfig::<Async<Case>>::default().answered(|event| match event {
        Event::Done(id) => Some((ClientId(0), (*id).into())),
        _ => None,
    });
    safety(Case::Deduplicates, 1, 3).simulation(retries.clone()).check().assert_holds();
    safety(Case::Token { seconds: 3_600 }, 1, 3)
        .simulation(retries)
        .check()
        .assert_violates("right");
}

#[test]
fn a_simulation_fires_a_timeout_or_names_it() {
    safety(Case::Session { seconds: 60 }, 1, 1).simulate(50, 1).assert_violates("right");

    let notes = notes(&safety(Case::Session { seconds: 1_000_000 }, 1, 1).simulate(10, 1));
    assert!(
        notes.contains("the timeout at services.rs") && !notes.contains("the sleep"),
        "{notes}"
    );
}

#[test]
fn a_metrics_task_does_not_hide_a_hang() {
    liveness(Case::Wakeup { is_lost: true }).explore().assert_violates("answered");
    liveness(Case::Wakeup { is_lost: true }).check().assert_violates("answered");
    liveness(Case::Wakeup { is_lost: false }).explore().assert_holds();
}

#[test]
fn a_task_that_ticks_until_a_deadline_is_no_hang() {
    liveness(Case::Polls { seconds: 10 }).explore().assert_holds();
    let verdict = liveness(Case::Polls { seconds: 86_400 }).explore().verdict;
    assert!(matches!(verdict, Verdict::Inconclusive { .. }), "{verdict}");
}

#[test]
fn a_repair_of_a_bug_that_needs_a_sample_must_pass_the_default_check() {
    let dir = save(&safety(Case::Shutdown { drains: false }, 1, 1).check());
    let repaired = [safety(Case::Shutdown { drains: true }, 1, 1)];
    repaired[0].check().assert_holds();
    assert_fixed(&dir, &repaired);
    assert_fixed_with(&dir, &repaired, CheckOptions::new().budget(0.05).accept_sample());
}

#[test]
fn the_order_of_select_is_not_timer_drift() {
    let checked = liveness(Case::Shutdown { drains: false }).check();
    checked.assert_violates("answered");
    assert!(!notes(&checked).contains("drift"), "{}", notes(&checked));
}

#[test]
fn watch_in_futures_unordered_is_deterministic() {
    safety(Case::Watchers, 1, 2).check().assert_holds();
}
