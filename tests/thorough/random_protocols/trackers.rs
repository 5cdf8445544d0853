//! All engines evaluate trackers as a direct reading of the run does.

use proptest::prelude::*;
use splitbrain::engine::{NoObserver, Replay, replay, replay_all, walk};
use splitbrain::explore::{Exploration, Limits, reference};
use splitbrain::properties::{Cause, Tracker};
use splitbrain::settings::TimerBound;
use splitbrain::simulate::{Plan, plan_of, record};
use splitbrain::{Act, Invariant, Links, Observed, Scenario, Step};
use test_support::compare::reductions::{self, Seen};
use test_support::engine::{require, run_search};
use test_support::protocols::table::{Table, make_symmetric, scenarios};

use super::{MAX_STATES, config, summary, thread_counts, traces_replay};

/// Only a restart leaves state 2. The view does not distinguish the other states.
fn steps_down() -> Invariant<Table> {
    let tracker = Tracker::<Table, _>::new(()).on_change(
        |state| state / 2,
        |(), change| {
            let is_excused = matches!(change.cause, Cause::Restart { .. });
            require(change.before != Some(&1) || is_excused, "a node leaves state 2")
        },
    );
    Invariant::tracking("steps-down", "No running node leaves state 2.", tracker)
}

/// A node is *marked* if it was in state 1 at its last event, or else at its start. None is in state 0 while another is in state 2.
fn marked() -> Invariant<Table> {
    let tracker = Tracker::<Table, [bool; 4]>::new([false; 4])
        .on_change(
            |state| *state,
            |marks, change| {
                marks[change.node.index()] |= change.cause == Cause::Start && *change.after == 1;
                Ok(())
            },
        )
        .on_observed(|marks, observed| {
            if let Observed::Event { node, state, .. } = observed {
                marks[node.index()] = **state == 1;
            }
            Ok(())
        })
        .check(|_, marks, nodes| {
            let is_reset = nodes.iter().zip(marks).any(|(node, mark)| *mark && node.state == 0);
            require(!is_reset || nodes.iter().all(|node| node.state != 2), "a marked node is reset")
        });
    Invariant::tracking("marked", "No marked node is reset.", tracker)
}

/// The trackers replace the other invariants, whose checks could hide a state that theirs have skipped.
fn tracked(mut scenario: Scenario<Table>, has_predicate: bool) -> Scenario<Table> {
    scenario.invariants = vec![steps_down()];
    scenario.goals.clear();
    scenario.invariant_if(has_predicate, marked())
}

/// Returns the number of steps after which `steps-down` first fails, from the states alone.
fn first_step_down(scenario: &Scenario<Table>, steps: &[Step<Table>]) -> Option<usize> {
    let starts = steps.iter().take_while(|step| step.act == Act::Wiped).count();
    (starts + 1..=steps.len()).find(|&length| {
        let Step { node, act, .. } = &steps[length - 1];
        let [before, after] =
            [length - 1, length].map(|it| replay_all(scenario, &steps[..it]).unwrap());
        !matches!(act, Act::Restart | Act::Wiped)
            && after.panicked.is_none()
            && before.world.nodes[*node].state == 2
            && after.world.nodes[*node].state != 2
    })
}

fn lengths(explored: &Exploration<Table>) -> Vec<(String, usize)> {
    let found = explored.found.iter().map(|found| (found.invariant.clone(), found.trace.len()));
    let mut found = Vec::from_iter(found);
    found.sort();
    found
}

proptest! {
    #![proptest_config(config())]

    #[test]
    fn a_replay_sees_each_change(scenario in scenarios(), seed: u64) {
        let scenario = tracked(scenario, false);
        let steps = walk(&scenario, (seed, 0), 20);
        let found = match replay(&scenario, &steps, Some("steps-down")) {
            Replay::Breaks { steps, .. } => Some(steps),
            _ => None,
        };
        prop_assert_eq!(found, first_step_down(&scenario, &steps));
    }

    #[test]
    fn the_packed_search_is_the_plain_search(scenario in scenarios(), threads in thread_counts()) {
        let scenario = tracked(scenario, true);
        let parallel = Limits { threads, force_parallel: true, ..Limits::default() };
        let limits = Limits { all_invariants: true, states: Some(MAX_STATES), ..parallel };
        let packed = run_search(&scenario, &limits);
        prop_assert_eq!(&packed.searched.fallback, &None);
        traces_replay(&scenario, &packed)?;
        let plain = reference::explore(&scenario, &limits, &mut NoObserver).expect("it is valid");
        prop_assert_eq!(summary(packed), summary(plain));
    }

    #[test]
    fn symmetry_reduction_gives_the_same_result(scenario in scenarios()) {
        let mut scenario = tracked(scenario, true).depth(6);
        scenario.protocol = make_symmetric(scenario.protocol, scenario.nodes, None);
        scenario.protocol.starts = vec![0];
        scenario.timers[1].firing = TimerBound::Times(1);
        let limits = Limits { all_invariants: true, states: Some(20_000), ..Limits::default() };
        let whole = run_search(&scenario, &Limits { symmetry_from: Some(usize::MAX), ..limits.clone() });
        prop_assume!(whole.exhausted);
        let reduced = run_search(&scenario, &Limits { symmetry_from: Some(0), ..limits });
        prop_assert_eq!((lengths(&reduced), reduced.states), (lengths(&whole), whole.states));
        traces_replay(&scenario, &reduced)?;
    }

    #[test]
    fn a_reduced_search_gives_the_same_result(scenario in scenarios(), has_predicate: bool) {
        let scenario = scenario.links(Links::Set).without_constraint().without_timing_assumptions();
        let scenario = tracked(scenario, has_predicate);
        let limits = reductions::limits(false, 1);
        let reduced = reductions::compare(&scenario, &Seen::default(), &limits, 5_000);
        prop_assume!(reduced.is_some());
    }

    #[test]
    fn a_simulated_run_fails_where_its_replay_does(scenario in scenarios(), seed: u64) {
        let mut scenario = tracked(scenario, true);
        scenario.simulation_config_mut().steps = 60;
        for run in 0..5 {
            let plan: Plan = plan_of(&scenario, seed, run);
            let (outcome, steps) = record(&scenario, &plan, (seed, run), None);
            let replayed = match replay(&scenario, &steps, None) {
                Replay::Breaks { steps: length, violation } => {
                    prop_assert_eq!(length, steps.len());
                    Some(violation.invariant)
                }
                _ => None,
            };
            prop_assert_eq!(outcome.violation.map(|it| it.invariant), replayed);
        }
    }
}
