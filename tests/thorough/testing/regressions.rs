//! `assert_fixed`: a saved counterexample that no longer replays is not yet a fixed bug.

use splitbrain::counterexample::Counterexample;
use splitbrain::engine::NoObserver;
use splitbrain::report::ExploreReport;
use splitbrain::settings::TimerBound;
use splitbrain::simulate::{FaultKinds, SimulationConfig};
use splitbrain::testing::{CheckOptions, assert_fixed_with};
use splitbrain::testing::{Checked, assert_fixed, assert_reproduces};
use splitbrain::{
    Act, Goal, Invariant, NodeId, Nothing, Outbox, Protocol, Scenario, Step, To, Units, Verdict,
    data,
};
use tempfile::TempDir;
use test_support::engine::edited;
use test_support::engine::require;
use test_support::golden::pin_panic;

/// A node that counts requests and timeouts. The bug is an overflow at a certain count.
#[data(Saved)]
struct Tank {
    overflows_at: Option<u32>,
    /// The first node that has the bug.
    from_node: u8,
    /// Whether it also counts timeouts, forever.
    drips: bool,
    panics: bool,
}

const FIXED: Tank = Tank { overflows_at: None, from_node: 0, drips: false, panics: false };

fn buggy(count: u32) -> Tank {
    Tank { overflows_at: Some(count), ..FIXED }
}

impl Protocol for Tank {
    type State = u32;
    type Message = Nothing;
    type Timer = ();
    type Input = ();
    type Event = Nothing;

    fn start(&self, out: &mut Outbox<Self>) -> u32 {
        if self.drips {
            out.set_timer((), 1.s());
        }
        0
    }

    fn on_message(&self, _: &mut u32, _: NodeId, _: Nothing, _: &mut Outbox<Self>) {}

    fn on_timeout(&self, level: &mut u32, (): (), out: &mut Outbox<Self>) {
        *level += 1;
        out.set_timer((), 1.s());
    }

    fn on_input(&self, level: &mut u32, (): (), _: &mut Outbox<Self>) {
        *level += 1;
        assert!(!self.panics || *level < 2, "the tank bursts");
    }
}

/// Exploration sends `requests` requests; simulation sends many more.
fn tanks(tank: Tank, nodes: usize, requests: usize) -> Scenario<Tank> {
    let config = SimulationConfig::default()
        .lasts(10.s(), 1.s())
        .fault_kinds(FaultKinds::NONE)
        .repeats(true);
    Scenario::new("tanks", tank, nodes)
        .client(vec![(To::Any, ()); requests])
        .simulation(config)
        .invariant(Invariant::node("no-overflow", "No tank overflows.", |tank: &Tank, me, node| {
            let overflows = tank.overflows_at == Some(node.state) && me.0 >= tank.from_node;
            require(!overflows, "it overflows")
        }))
}

fn saved(file: &Counterexample<Tank>) -> TempDir {
    let folder = tempfile::tempdir().expect("a folder");
    file.save(&folder.path().join("one.json")).expect("saved");
    folder
}

fn found(checked: &Checked<Tank>) -> TempDir {
    saved(checked.assert_violates("no-overflow"))
}

#[test]
fn a_trace_that_runs_to_its_end_proves_nothing() {
    let folder = found(&tanks(buggy(2), 1, 3).explore());
    pin_panic(|| {
        assert_fixed(&folder, &[tanks(buggy(3), 1, 3)]);
    });
    assert_fixed(&folder, &[tanks(FIXED, 1, 3)]);
}

#[test]
fn the_declared_cluster_is_searched_though_the_trace_needed_fewer_nodes() {
    let folder = found(&tanks(buggy(2), 1, 2).explore());
    pin_panic(|| {
        assert_fixed(&folder, &[tanks(Tank { from_node: 2, ..buggy(2) }, 3, 2)]);
    });
}

#[test]
fn a_search_that_could_not_contain_the_trace_is_no_proof() {
    // The bug moves to another node, so the trace no longer shows it.
    let moved = Tank { from_node: 1, ..buggy(3) };
    let folder = found(&tanks(buggy(3), 2, 3).explore());
    // Too few requests, too few nodes.
    for small in [tanks(moved.clone(), 2, 1), tanks(moved.clone(), 1, 3)] {
        small.explore().assert_holds();
        pin_panic(|| assert_fixed(&folder, std::slice::from_ref(&small)));
        assert_fixed(&folder, &[edited(small, |it| it.protocol = FIXED)]);
    }

    // Too shallow, so that a search does not even send the last request.
    let shallow = tanks(moved, 2, 3).depth(2);
    assert!(matches!(shallow.explore().verdict, splitbrain::Verdict::Vacuous { .. }));
    pin_panic(|| assert_fixed(&folder, std::slice::from_ref(&shallow)));
    assert_fixed(&folder, &[edited(shallow, |it| it.protocol = FIXED)]);
}

#[test]
fn a_timer_budget_that_excludes_the_trace_is_no_proof() {
    let dripping = |tank| tanks(Tank { drips: true, ..tank }, 2, 0);
    let folder = found(&dripping(buggy(3)).explore());
    let once =
        dripping(Tank { from_node: 1, ..buggy(3) }).timer("drips", |()| true, TimerBound::Times(1));
    once.explore().assert_holds();
    pin_panic(|| assert_fixed(&folder, &[once]));
}

#[test]
fn a_failure_found_by_simulation_is_simulated_again() {
    let folder = found(&tanks(buggy(3), 1, 1).simulate(100, 1));
    // It now takes more requests than both the scenario's bounds and the trace have.
    pin_panic(|| {
        assert_fixed(&folder, &[tanks(buggy(6), 1, 1)]);
    });
    assert_fixed(&folder, &[tanks(FIXED, 1, 1)]);
}

#[test]
fn a_panic_is_not_a_fix() {
    let folder = found(&tanks(buggy(2), 1, 2).explore());
    pin_panic(|| {
        assert_fixed(&folder, &[tanks(Tank { panics: true, ..buggy(2) }, 1, 2)]);
    });
}

#[test]
fn a_scenario_that_misses_its_goal_shows_no_fix() {
    let folder = found(&tanks(buggy(2), 1, 2).explore());
    let full = Goal::nodes("full", "A tank is full.", |_, nodes| nodes[0].state == 9);
    pin_panic(|| {
        assert_fixed(&folder, &[tanks(FIXED, 1, 2).goal(full)]);
    });
}

#[test]
fn a_sample_passes_only_if_it_is_accepted() {
    let endless = |tank| [tanks(Tank { drips: true, ..tank }, 1, 1)];
    let folder = found(&endless(buggy(2))[0].simulate(10, 1));
    let effort = CheckOptions::new().budget(0.01).states(5);
    pin_panic(|| assert_fixed_with(&folder, &endless(FIXED), &effort));
    assert_fixed_with(&folder, &endless(FIXED), effort.clone().accept_sample());
    pin_panic(|| {
        assert_fixed_with(&folder, &endless(buggy(9)), effort.clone().accept_sample());
    });
    let mut truncated = endless(FIXED);
    truncated[0].simulation_config_mut().steps = 3;
    pin_panic(|| assert_fixed_with(&folder, &truncated, effort.clone().accept_sample()));
}

#[test]
fn a_scenario_that_cannot_be_searched_is_no_proof() {
    let file = tanks(buggy(2), 1, 2).explore().assert_violates("no-overflow").clone();
    let impossible = vec![Step::new(NodeId(0), Act::Timeout(()))];
    pin_panic(|| {
        assert_fixed(saved(&file), &[tanks(FIXED, 1, 2).after("a timeout", impossible)]);
    });
}

#[test]
fn a_violation_for_another_reason_does_not_reproduce_a_file() {
    let scenarios = [tanks(buggy(2), 1, 2)];
    let file = scenarios[0].explore().assert_violates("no-overflow").clone();
    assert_reproduces(saved(&file), &scenarios);
    let other = saved(&Counterexample { reason: "it leaks".to_string(), ..file });
    pin_panic(|| assert_reproduces(&other, &scenarios));
}

#[test]
fn assert_holds_fails_on_inconclusive_and_vacuous_results() {
    let mut truncated = tanks(FIXED, 1, 1);
    truncated.simulation_config_mut().steps = 1;
    pin_panic(|| truncated.simulate(5, 1).assert_holds());
    pin_panic(|| tanks(FIXED, 1, 1).simulate(0, 1).assert_holds());
}

#[test]
fn zero_runs_are_vacuous() {
    let verdict = tanks(buggy(1), 1, 1).simulate(0, 1).verdict;
    assert!(matches!(verdict, Verdict::Vacuous { .. }), "{verdict}");
}

#[test]
fn a_search_with_nothing_to_check_is_vacuous_in_reports_too() {
    let mut bare = tanks(FIXED, 1, 1);
    bare.invariants.clear();
    let explored = splitbrain::explore::explore(&bare, &Default::default(), &mut NoObserver);
    let report = ExploreReport::of(&bare, &explored.expect("valid"), &mut NoObserver);
    assert!(matches!(report.verdict, Verdict::Vacuous { .. }), "{}", report.verdict);
}

#[test]
fn a_search_does_not_check_a_progress_goal() {
    let mut bare = tanks(FIXED, 1, 1);
    bare.invariants.clear();
    *bare.simulation_config_mut() = bare.simulation_config().clone().progress(Goal::nodes(
        "never",
        "It never happens.",
        |_, _| false,
    ));
    let verdict = bare.explore().verdict;
    assert!(matches!(verdict, Verdict::Vacuous { .. }), "{verdict}");
}
