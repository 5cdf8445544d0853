//! Fitting only adds time scales.

use splitbrain::report::Note;
use splitbrain::simulate::{SimulationConfig, plan_of};
use splitbrain::testing::{CheckOptions, Checked, SimulationOptions, assert_reproduces};
use splitbrain::{Faults, Invariant, Scenario, Span, Units};
use test_support::effort::by_size;
use test_support::engine::{require, simulate_runs};
use test_support::golden::pin;

use super::election::{Bug, Election, follows, with_progress};

fn simulate(scenario: &Scenario<Election>, runs: u64, seed: u64) -> Checked<Election> {
    scenario.simulate_using(&SimulationOptions::new(runs, seed).shrink_tries(0))
}

/// Returns a correct election without crashes.
fn correct(tick: Span, timeout: u32) -> Scenario<Election> {
    Election { tick, timeout, bug: None }.scenario(3).faults(Faults { drops: 1, ..Faults::NONE })
}

fn overflow() -> Invariant<Election> {
    Invariant::<Election>::node("fits", "The count fits.", |_, _, node| {
        require(node.state.ticks < 1_024, "it overflows")
    })
}

#[test]
fn the_number_of_ticks_in_a_timeout_hides_no_bug() {
    let mut missed = Vec::new();
    for bug in [Bug::TakesOver, Bug::TakesOverSilently, Bug::VotesTwice, Bug::ForgetsVote] {
        for tick in [10.ms(), 100.ms(), 1.s()] {
            for timeout in [10, 100, 300] {
                let election = Election { tick, timeout, bug: Some(bug) };
                for seed in 1..=by_size(1, 1, 5) {
                    let checked = simulate(&election.scenario(3), 1_000, seed);
                    missed.extend(checked.counterexample.is_none().then_some((election, seed)));
                }
            }
        }
    }
    assert_eq!(missed, []);
}

#[test]
fn the_default_check_finds_a_split_brain_after_many_ticks() {
    let scenario = Election { tick: 10.ms(), timeout: 100, bug: Some(Bug::TakesOver) }.scenario(3);
    scenario.check_using(&CheckOptions::new().budget(0.05)).assert_violates("one-leader");
}

#[test]
fn a_correct_election_makes_progress_with_any_number_of_ticks() {
    for (tick, timeout) in [(10.ms(), 10), (10.ms(), 300), (100.ms(), 300), (1.s(), 100)] {
        simulate(&correct(tick, timeout).simulation(with_progress()), 40, 1).assert_holds();
    }
}

#[test]
fn a_run_of_the_default_length_waits_for_a_counted_timeout() {
    // After a restart of the leader, the next election takes 30 s.
    let scenario = Election { tick: 1.s(), timeout: 30, bug: None }.scenario(3);
    simulate(&scenario.simulation(with_progress()), 20, 1).assert_holds();
}

#[test]
fn a_stall_in_a_stretched_run_is_found_and_reproduces() {
    let election = Election { tick: 1.s(), timeout: 100, bug: Some(Bug::GivesUp) };
    // Its nodes count their ticks forever, so only a deadline decides.
    let config = SimulationConfig::default().progress(follows("follows").within(1_000.s()));
    let scenario = election.scenario(3).simulation(config);
    let folder = tempfile::tempdir().unwrap();
    let checked = simulate(&scenario, 200, 1);
    checked.assert_violates("follows").save(&folder.path().join("stall.json")).unwrap();
    assert_reproduces(folder, &[scenario]);
}

#[test]
fn some_runs_have_the_default_length() {
    for tick in [5.ms(), 100.s()] {
        let scenario = correct(tick, 3);
        assert!((0..10).any(|run| plan_of(&scenario, 1, run).stormy == 20.s()), "{tick}");
    }
}

#[test]
fn some_runs_last_for_thousands_of_periods() {
    for tick in [1.ms(), 100.ms(), 60.s()] {
        simulate(&correct(tick, 3).invariant(overflow()), 20, 1).assert_violates("fits");
    }
}

#[test]
fn some_runs_last_as_long_as_requested() {
    let scenario =
        correct(3.s(), 3).simulation(SimulationConfig::default().lasts(3_600.s(), 20.s()));
    simulate(&scenario.invariant(overflow()), 30, 1).assert_violates("fits");
}

#[test]
fn a_long_run_leaves_steps_for_its_recovery_and_says_so() {
    let config = SimulationConfig { steps: 12_000, ..with_progress() };
    simulate(&correct(100.ms(), 3).simulation(config.clone()), 12, 1).assert_holds();

    let scenario = correct(1.s(), 3).simulation(config.lasts(3_600.s(), 60.s()));
    let checked = simulate(&scenario, 4, 1);
    checked.assert_holds();
    let longest = plan_of(&scenario, 1, 0).stormy;
    assert!(800.s() < longest && longest < 3_600.s(), "{longest}");
    let [Note::Other(note), ..] = &checked.facts().notes[..] else { panic!("no note") };
    assert!(note.contains(&longest.to_string()), "{note}");
    pin(note);
}

#[test]
fn a_long_run_stays_within_the_state_constraint() {
    let scenario = correct(100.ms(), 3)
        .simulation(with_progress())
        .node_constraint("few ticks", |_, _, node| node.state.ticks < 1_000);
    let simulated = simulate_runs(&scenario, 12);
    assert!(simulated.verdict.holds(), "{}", simulated.verdict);
    assert!(plan_of(&scenario, 1, 10).stormy > 20.s());
}
