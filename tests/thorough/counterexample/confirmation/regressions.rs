//! `assert_fixed` judges what the failing check judged.

use splitbrain::catalog::{AnyModel, Scenarios};
use splitbrain::engine::NoObserver;
use splitbrain::explore::Limits;
use splitbrain::shrink::Effort;
use splitbrain::simulate::{Fault, Plan, SimulationConfig, TimedFault};
use splitbrain::testing::{CheckOptions, SimulationOptions, assert_fixed, assert_fixed_with};
use splitbrain::{Faults, Invariant, Links, Saved, Scenario, Span, Units, Verdict};
use tempfile::TempDir;
use test_support::engine::{explore_model, request, require};
use test_support::golden::{line_with, panic_message, pin};

use super::protocols::{A, B, C, CRASH, Forward, Jobs, Poll, REBOOT, Relay, Retry, answered};
use super::{DROP, budget, folder_with, saved};

#[track_caller]
fn assert_still_violates<P: Saved>(folder: &TempDir, scenario: Scenario<P>) {
    line_with(&panic_message(|| assert_fixed(folder, &[scenario])), "still violates");
}

#[test]
fn inputs_are_sent_as_often_as_in_the_failing_check() {
    let [buggy, fixed] = [true, false].map(|renumbers| Jobs { renumbers }.scenario());
    let pause = Plan::fault_free(5.s()).fault(Span::ZERO, 4.s(), Fault::Pause(B));
    let planned = buggy.simulate_using(&SimulationOptions::new(5, 1).plan(pause));
    for checked in [buggy.check(), planned] {
        let file = checked.assert_violates("once").to_json();
        let model = Scenarios::new("jobs").check(buggy.clone());
        let shrunk = model.shrink(&file, "bug.json", Effort::default(), &mut NoObserver).unwrap();
        for file in [file, shrunk.counterexample.file] {
            assert_fixed(folder_with(&file), std::slice::from_ref(&fixed));
        }
    }
}

#[test]
fn a_file_without_settings_takes_those_of_the_scenario() {
    let [buggy, fixed] = [true, false].map(|renumbers| Jobs { renumbers }.scenario());
    let once = SimulationConfig::default().repeats(false);
    let folder = saved(&buggy.simulation(once.clone()).check(), "once");
    assert_fixed(&folder, &[fixed.clone().simulation(once)]);
    assert_still_violates(&folder, fixed.simulation(SimulationConfig::default().repeats(true)));
}

#[test]
fn a_file_of_the_command_line_keeps_the_loss_after_its_last_step() {
    let poll = |faults, invariant| {
        let scenario = Scenario::new("poll", Poll { quorum: 1 }, 2).faults(faults).may_crash([B]);
        scenario.lost_only_when_down().invariant(invariant)
    };
    for lossy in [
        poll(Faults { drops: 1, ..REBOOT }, Poll::decided()),
        poll(REBOOT, Poll::decided().despite_loss()),
    ] {
        let model = Scenarios::new("poll").explore(lossy);
        let report = explore_model(&model, &request("poll", None), &Limits::default());
        let folder = folder_with(&report.counterexamples[0].file);
        assert_still_violates(&folder, poll(REBOOT, Poll::decided()));
    }
}

#[test]
fn a_renumbered_message_is_searched_with_the_cuts_and_losses_of_the_file() {
    let scenario = |version, cuts| Forward { version }.scenario(cuts);
    let bridge = Fault::Bridge { side: vec![A], bridge: B };
    let plan = Plan::fault_free(5.s()).fault(Span::ZERO, TimedFault::FOREVER, bridge);
    let planned = scenario(1, 0).simulate_using(&SimulationOptions::new(20, 1).plan(plan));
    let mut lossy = scenario(1, 0);
    lossy.invariants[0] = lossy.invariants[0].clone().despite_loss();

    scenario(2, 0).explore().assert_holds();
    for checked in [planned, scenario(1, 1).check(), lossy.check()] {
        assert_still_violates(&saved(&checked, "copied"), scenario(2, 0));
    }
}

#[test]
fn an_accepted_sample_includes_the_default_check() {
    let draft = |last| Retry { last }.draft();
    let file = draft(0).check().assert_violates("answered").to_json();
    let effort = CheckOptions::new().budget(0.02).accept_sample();
    assert_fixed_with(folder_with(&file), &[draft(2)], &effort);
    let message = panic_message(|| assert_fixed_with(folder_with(&file), &[draft(1)], &effort));
    pin(message.lines().next().unwrap());

    let replay = |last| {
        let model: &dyn AnyModel = &Scenarios::new("retry").explore(draft(last));
        model.recheck(&file, "bug.json", true, &effort, &mut NoObserver).unwrap().result
    };
    assert!(matches!([replay(1), replay(2)], [Verdict::Violated { .. }, Verdict::Holds { .. }]));
}

#[test]
fn the_test_decides_whether_a_fix_is_simulated() {
    // Only a simulation repeats the job.
    let repeats = SimulationConfig::default().repeats(true);
    let fixed = [Jobs { renumbers: false }.draft().simulation(repeats)];
    let buggy = Jobs { renumbers: true }.draft();
    let options = budget(0.01).accept_sample();

    for checked in [buggy.check_using(&budget(1.0).no_simulation()), buggy.explore()] {
        let folder = saved(&checked, "once");
        assert_fixed_with(&folder, &fixed, options.clone().no_simulation());
        assert_fixed_with(&folder, &fixed, options.clone().repeats(false));
        line_with(
            &panic_message(|| assert_fixed_with(&folder, &fixed, &options)),
            "still violates",
        );
    }
}

#[test]
fn the_cut_of_a_plan_is_not_combined_with_faults_that_the_plan_lacked() {
    let scenario = |relays| Relay { relays }.scenario(5, answered()).faults(CRASH).may_crash([B]);
    let cut = Fault::OneWay { from: A, to: C };
    let plan = Plan::fault_free(5.s()).fault(Span::ZERO, TimedFault::FOREVER, cut);
    let planned = scenario(0).simulate_using(&SimulationOptions::new(5, 1).plan(plan));
    let folder = saved(&planned, "answered");
    assert_still_violates(&folder, scenario(1));
    assert_fixed(&folder, &[scenario(2)]);
}

#[test]
fn an_assumption_that_rules_out_a_recorded_loss_is_no_fix() {
    let poll = |invariant| Scenario::new("poll", Poll { quorum: 1 }, 2).invariant(invariant);
    let in_flight = saved(&poll(Poll::decided().despite_loss()).explore(), "decided");
    for scenario in [
        poll(Poll::decided().despite_loss()).lost_only_when_down(),
        poll(Poll::decided()).timers_wait_for("nothing", |_| false, |_, _| false),
        poll(Poll::decided()).links(Links::Fifo),
    ] {
        assert_still_violates(&in_flight, scenario);
    }

    let voted = Invariant::<Poll>::quiescent("voted", "B has voted.", |_, nodes| {
        require(nodes[A].state == 1, "its vote is missing")
    });
    let lossy = poll(voted).faults(DROP);
    let dropped = saved(&lossy.explore(), "voted");
    assert_still_violates(&dropped, lossy.lost_only_when_down());
}
