//! Temporal properties and refinement, where they meet bounds and other checks.

use std::process::Command;

use splitbrain::catalog::{Engine, Model, Scenarios};
use splitbrain::explore::Limits;
use splitbrain::settings::TimerBound;
use splitbrain::testing::{CheckOptions, assert_fixed, assert_fixed_with};
use splitbrain::{Enabled, Fairness, Mapping, Scenario, Temporal, Transitions, data};
use test_support::deadline::TimedCommand;
use test_support::engine::run_search;
use test_support::golden::{line_with, panic_message, pin, pin_lines, pin_panic};

use crate::testing::ring::{Ring, RingAction, assert_contains, ring, saved};

/// Runs `check` in another process of the test called `name`, and returns what escapes the capture.
fn uncaptured(name: &str, check: impl FnOnce()) -> Option<String> {
    const INNER: &str = "SPLITBRAIN_TEST_INNER";
    if std::env::var_os(INNER).is_some() {
        check();
        return None;
    }
    let mut test = Command::new(std::env::current_exe().expect("this program"));
    let output = test.arg(name).env(INNER, "1").env_remove("RUST_TEST_NOCAPTURE").output_in_time();
    let output = output.expect("it runs");
    assert_contains(String::from_utf8_lossy(&output.stdout), "ok. 1 passed");
    Some(String::from_utf8_lossy(&output.stderr).into_owned())
}

#[test]
fn a_pass_under_a_bound_that_may_cut_a_loop_shows_without_nocapture() {
    let check = || {
        ring(10, true).explore().assert_holds();
        ring(10, false).depth(5).explore().assert_holds();
    };
    if let Some(printed) = uncaptured("a_pass_under_a_bound_that_may_cut_a_loop", check) {
        pin(&printed);
    }
}

#[test]
fn a_refinement_that_is_checked_for_safety_only_shows_without_nocapture() {
    let refining = |must_leave, mapping| {
        let scenario = Scenario::of("ring", Ring { size: 4, must_leave });
        scenario.refines(Ring { size: 4, must_leave: true }, mapping)
    };
    let check = || {
        refining(true, Mapping::state(|_, state| *state)).explore().assert_holds();
        refining(false, Mapping::state(|_, state| *state)).simulate(20, 1).assert_holds();
        let actions = Mapping::<Ring, Ring>::actions(|action| Some(action.clone()), |_| true);
        refining(false, actions).explore().assert_holds();
    };
    if let Some(printed) = uncaptured("a_refinement_that_is_checked_for_safety_only", check) {
        pin(&printed);
    }
}

#[test]
fn a_fixed_lasso_that_is_longer_than_the_depth_limit_is_accepted() {
    assert_fixed(saved(&ring(4, false).depth(3), "leaves"), &[ring(4, true).depth(3)]);
}

#[test]
fn a_fixed_lasso_that_starts_outside_the_constraint_is_accepted() {
    let moved = |scenario: Scenario<Ring>| {
        scenario.node_constraint("it has moved", |_, _, node| node.state != Some(0))
    };
    let unfair = Scenario::of("ring", Ring { size: 3, must_leave: false });
    let stays = |scenario: Scenario<Ring>| {
        moved(scenario.eventually_always("settles", "It settles.", |ring, state| {
            state.is_some() || ring.must_leave
        }))
    };
    let fair = Scenario::of("ring", Ring { size: 3, must_leave: true });
    assert_fixed(saved(&stays(unfair), "settles"), &[stays(fair)]);
}

#[test]
fn a_bound_that_hides_the_loop_is_no_fix() {
    let folder = saved(&ring(3, false).depth(5), "leaves");
    let constrained = ring(10, false).node_constraint("low", |_, _, node| node.state < Some(5));
    for hidden in [ring(10, false).depth(5), constrained] {
        pin_panic(|| assert_fixed(&folder, &[hidden]));
    }
}

#[test]
fn a_lasso_that_cannot_be_ruled_out_beyond_the_bounds_needs_a_sample_to_be_accepted() {
    let folder = saved(&ring(3, false).depth(5), "leaves");
    let large = [ring(1_000_000, true).depth(5)];
    let effort = CheckOptions::new().states(100);
    pin_panic(|| assert_fixed_with(&folder, &large, &effort));
    assert_fixed_with(&folder, &large, effort.accept_sample());
}

#[test]
fn a_fixed_step_beyond_the_depth_limit_is_accepted_if_the_specification_has_fairness() {
    let refining = |size| {
        let scenario = Scenario::of("ring", Ring { size, must_leave: true });
        scenario.refines(Ring { size: 4, must_leave: true }, Mapping::state(|_, state| *state))
    };
    assert_fixed(saved(&refining(5), "refinement"), &[refining(4).depth(2)]);
}

fn actions() -> Mapping<Ring, Ring> {
    Mapping::<Ring, Ring>::actions(|action| Some(action.clone()), |_| true)
}

#[test]
fn temporal_properties_are_checked_beside_trace_inclusion() {
    let both = |must_leave| ring(4, must_leave).refines(Ring { size: 4, must_leave }, actions());
    pin(&both(true).explore().verdict);
    both(true).explore().assert_holds();
    both(false).explore().assert_violates("leaves");
}

#[test]
fn an_undecided_temporal_property_names_the_cause() {
    let bounded = ring(4, true).timer("steps", |_| true, TimerBound::Times(9));
    pin(&bounded.explore().verdict);
    let covered = run_search(&ring(4, true), &Limits { coverage: true, ..Limits::default() });
    pin(&covered.verdict);
}

#[test]
fn a_visible_action_that_leaves_the_specification_unchanged_is_not_vacuous() {
    let turns = |action: &RingAction| (*action == RingAction::Turn).then_some(RingAction::Turn);
    let scenario = Scenario::of("ring", Ring { size: 4, must_leave: true }).refines(
        Ring { size: 1, must_leave: true },
        Mapping::<Ring, Ring>::actions(turns, |_| true),
    );
    scenario.explore().assert_holds();
    scenario.simulate(20, 1).assert_holds();
}

#[test]
fn leads_to_is_vacuous_only_if_no_left_side_ever_holds() {
    let scenario = Scenario::of("ring", Ring { size: 2, must_leave: true });
    let scenario = scenario.temporal("left", "It leaves from each place.", |_| {
        let from = |at: u32| {
            Temporal::leads_to(move |state| *state == Some(at), Option::is_none)
                .labelled(format!("{at}"))
        };
        vec![from(1), from(5)]
    });
    let explored = run_search(&scenario, &Limits::default());
    assert!(explored.verdict.holds(), "{}", explored.verdict);
    pin_lines(&explored.untested);
}

#[test]
fn a_temporal_property_needs_no_goal() {
    assert_eq!(run_search(&ring(4, true), &Limits::default()).untested, [""; 0]);
}

#[test]
fn a_scenario_with_a_temporal_property_is_checked_by_exploration_only() {
    let model = Scenarios::new("ring").check(ring(4, true));
    let engines: Vec<Engine> = model.scenarios().iter().map(|info| info.engine).collect();
    assert_eq!(engines, [Engine::Explore]);
}

/// Sets a flag, under seven fairness conditions.
#[data(Saved)]
struct Seven;

impl Transitions for Seven {
    type State = bool;
    type Action = ();

    fn first(&self) -> Vec<bool> {
        vec![false]
    }

    fn next(&self, _: &bool, enabled: &mut Enabled<'_, Self>) {
        enabled.add((), |state| *state = true);
    }

    fn fairness(&self) -> Vec<Fairness<'_, Self>> {
        (1..=7).map(|n| Fairness::weak(format!("A{n}"), |_, ()| true)).collect()
    }
}

#[test]
fn a_verdict_does_not_abbreviate_a_single_fairness_condition() {
    let scenario = Scenario::of("seven", Seven).eventually("set", "It is set.", |_, state| *state);
    pin(&scenario.explore().verdict);
}

#[test]
fn a_failure_shows_only_the_ends_of_a_long_lasso() {
    let message = panic_message(|| ring(1_000, false).explore().assert_holds());
    pin(line_with(&message, " 998 "));
    assert!(message.lines().count() < 40);
}
