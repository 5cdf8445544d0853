//! With equal settings, `Scenario::check` and `splitbrain check` agree on random protocols.

use std::cell::RefCell;

use proptest::test_runner::{Config, TestRunner};
use serde_json::Value;
use splitbrain::Scenario;
use splitbrain::catalog::{Catalog, Scenarios};
use splitbrain::explore::ExploreOptions;
use splitbrain::simulate::SimulationConfig;
use splitbrain::testing::CheckOptions;
use splitbrain::{Units, Verdict};
use test_support::protocols::table::{Table, scenarios};

use super::run_cli;

const RUNS: u64 = 5;
const SEED: u64 = 7;

/// Returns a scenario that is more likely to hold: without panics, and with one invariant and goal.
fn lenient(mut scenario: Scenario<Table>, invariant: usize) -> Scenario<Table> {
    let Table { messages, timers, inputs, .. } = &mut scenario.protocol;
    for rule in [messages, timers, inputs].into_iter().flatten() {
        rule.effects.iter_mut().for_each(|effect| effect.panics = false);
    }
    scenario.invariants = vec![scenario.invariants[invariant].clone()];
    scenario.goals.truncate(1);
    scenario
}

/// Returns the exit code of both checks, unless the scenario is too large.
fn compare(scenario: Scenario<Table>) -> Option<u8> {
    let scenario = scenario.simulation(SimulationConfig::default().lasts(500.ms(), 500.ms()));
    let mut scenario = scenario;
    scenario.simulation_config_mut().steps = 2_000;
    let explored = scenario.explore_using(&ExploreOptions::new().reduce(false).states(2_000));
    if matches!(explored.verdict, Verdict::Inconclusive { .. }) {
        return None;
    }
    let checked = scenario.check_using(&CheckOptions::new().runs(RUNS).seed(SEED));
    let catalog = Catalog::new().with(Scenarios::new("random").check(scenario));
    let line = format!("check random --reduce --runs {RUNS} --seed {SEED} --no-save --json");
    let (code, out, err) = run_cli("random", &catalog, &line);
    assert_eq!(code, checked.verdict.exit_code(), "{}\n{out}{err}", checked.verdict);
    if checked.counterexample.is_none() {
        let report: Value = serde_json::from_str(&out).expect("JSON");
        assert_eq!(report["checks"][1]["tally"]["steps"], checked.covered.steps, "{out}");
    }
    Some(code)
}

#[test]
#[ignore = "slow"]
fn the_library_and_the_command_line_agree() {
    let cases = std::env::var("PROPTEST_CASES").map_or(50, |cases| cases.parse().unwrap());
    let config =
        Config { cases, max_shrink_iters: 0, failure_persistence: None, ..Config::default() };
    let by_code = RefCell::new([0; 5]);
    let result =
        TestRunner::new(config).run(&(scenarios(), 0..5_usize), |(scenario, invariant)| {
            for code in
                [lenient(scenario.clone(), invariant), scenario].into_iter().filter_map(compare)
            {
                by_code.borrow_mut()[usize::from(code)] += 1;
            }
            Ok(())
        });
    result.unwrap();
    let [holds, violated, _, inconclusive, vacuous] = by_code.into_inner();
    println!("{holds} hold, {violated} violated, {inconclusive} inconclusive, {vacuous} vacuous");
    assert!(holds > 0 && violated > 0 && inconclusive + vacuous > 0);
}
