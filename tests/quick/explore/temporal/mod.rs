//! Liveness properties and predicates on steps of transition systems. The gallery's tests compare
//! published specifications with TLC.

mod graph;
mod random_graphs;

use splitbrain::counterexample::Counterexample;
use splitbrain::engine::{NoObserver, Observer, Progress, Replay, replay};
use splitbrain::explore::{Limits, distinct_counterexamples, explore};
use splitbrain::play::Play;
use splitbrain::settings::TimerBound;
use splitbrain::shrink::{Effort, Minimality, shrink};
use splitbrain::testing::{CheckOptions, assert_fixed, assert_fixed_with, assert_reproduces};
use splitbrain::{Act, NodeId, Scenario, Step, Temporal, Transitions};
use test_support::engine::{assert_verdict, run_search};
use test_support::golden::{pin, pin_panic};

use graph::{Edge, Fair, Graph, Property};

/// Action 0 leads into a loop of the states 1 and 2. Action 1 leaves it, but only from state 2.
const LOOP: [Edge; 4] = [(0, 0, 1), (1, 0, 2), (2, 0, 1), (2, 1, 3)];
/// Action 0 counts from 0 to 3.
const LINE: [Edge; 3] = [(0, 0, 1), (1, 0, 2), (2, 0, 3)];

/// Returns the scenario in which state 3 must be reached. It is if `exit` is strongly fair.
fn looping(exit: Fair) -> Scenario<Graph> {
    Graph::new(&LOOP, &[Fair::weak(0), exit], 3).scenario(&Property::Eventually)
}

fn steps(actions: &[u8]) -> Vec<Step<Graph>> {
    actions.iter().map(|action| Step::new(NodeId(0), Act::Timeout(*action))).collect()
}

#[test]
fn an_action_that_is_enabled_only_at_times_needs_strong_fairness() {
    assert_verdict(&looping(Fair::strong(1)).explore().verdict, "holds");
    let checked = looping(Fair::weak(1)).explore();
    let file = checked.assert_violates("p");
    assert_eq!((&file.steps, &file.minimality), (&steps(&[0, 0, 0]), &Minimality::AsFound));
    pin(&file.reason);
}

#[test]
fn a_step_that_changes_nothing_neither_enables_nor_takes_a_fair_action() {
    let idle = Graph::new(&[(0, 0, 0), (0, 1, 1)], &[Fair::weak(0)], 1);
    let verdict = idle.scenario(&Property::Eventually).explore().verdict;
    assert_verdict(&verdict, "violated");
    let moves = Graph::new(&[(0, 0, 0), (0, 0, 1)], &[Fair::weak(0)], 1);
    moves.scenario(&Property::Eventually).explore().assert_holds();
    assert_eq!(moves.successors(&0), [(0, 0), (0, 1)]);
}

#[test]
fn a_replay_checks_that_the_loop_closes_is_fair_and_violates_the_property() {
    let violates = |exit, actions: &[u8]| match replay(&looping(exit), &steps(actions), Some("p")) {
        Replay::Breaks { .. } => true,
        Replay::RanToEnd => false,
        Replay::WentAnotherWay(detour) => panic!("{}", detour.why),
    };
    assert!(violates(Fair::weak(1), &[0, 0, 0]));
    assert!(!violates(Fair::weak(1), &[0, 0]), "the loop does not close");
    assert!(!violates(Fair::strong(1), &[0, 0, 0]), "the loop is unfair");
    assert!(!violates(Fair::weak(1), &[0, 0, 1]), "the property holds");
}

#[test]
fn a_saved_lasso_reproduces_until_it_is_fixed() {
    let folder = tempfile::tempdir().expect("a folder");
    let buggy = [looping(Fair::weak(1))];
    let path = folder.path().join("lasso.json");
    buggy[0].explore().assert_violates("p").save(&path).expect("it is saved");
    assert_eq!(Counterexample::<Graph>::load(&path).expect("it loads").version, 2);
    assert_reproduces(folder.path(), &buggy);
    assert_fixed(folder.path(), &[looping(Fair::strong(1))]);
    // The saved loop is unfair here, but the behaviour can stutter in a new dead end.
    let mut moved = looping(Fair::strong(1));
    moved.protocol.edges.push((1, 2, 4));
    for scenario in [buggy, [moved]] {
        pin_panic(|| assert_fixed(folder.path(), &scenario));
    }
}

#[test]
fn a_lasso_is_rendered_played_and_exported_with_its_loop() {
    let stuck = Graph::new(&LINE[..1], &[Fair::weak(0)], 3).scenario(&Property::Eventually);
    for (scenario, first_in_loop, states) in [(looping(Fair::weak(1)), 2, 4), (stuck, 2, 3)] {
        let checked = scenario.explore();
        let file = checked.assert_violates("p");
        let rendered = file.render(&scenario);
        let (_, remark) = rendered.remarks.last().expect("a remark on the loop");
        pin(remark);
        for diagram in [rendered.to_text(), rendered.to_svg(), rendered.to_mermaid()] {
            assert!(diagram.contains(remark), "{diagram}");
        }
        let itf: serde_json::Value = serde_json::from_str(&file.to_itf(&scenario)).expect("JSON");
        assert_eq!(itf["loop"], first_in_loop);
        assert_eq!(itf["states"].as_array().map(Vec::len), Some(states));
        assert_eq!(itf["states"][first_in_loop - 1]["nodes"], itf["states"][states - 1]["nodes"]);
        assert!(itf["#meta"].get("description").is_none());

        let play = Play::new(&scenario, &[]);
        assert_eq!(
            play.look("").after_faults_stop,
            ["p"],
            "the page must not show it as satisfied"
        );
        let found = play.find("", "p", &Limits::default(), &mut NoObserver).expect("a lasso");
        assert_eq!(found.way.len(), file.steps.len());

        let shrunk = shrink(&scenario, &file.steps, "p", None, Effort::default(), &mut NoObserver);
        assert_eq!(shrunk.expect("it violates `p`").trace, file.steps);
    }
}

#[test]
fn a_property_that_nothing_tests_is_vacuous() {
    let line = Graph::new(&LINE, &[Fair::weak(0)], 3);
    let never = Graph { left: 0, ..line.clone() }.scenario(&Property::LeadsTo);
    assert_verdict(&never.explore().verdict, "vacuous");
    let none = Scenario::of("line", line.clone()).temporal("p", "P.", |_| Vec::new());
    assert_verdict(&none.explore().verdict, "vacuous");
    let per_state = Scenario::of("line", line).temporal("p", "P.", |_| {
        let from = |first: u8| {
            Temporal::leads_to(move |state| *state == first, |state| *state == 3)
                .labelled(format!("{first}"))
        };
        vec![from(5), from(6)]
    });
    assert_verdict(&per_state.explore().verdict, "vacuous");
}

#[test]
fn a_bound_neither_adds_nor_silently_hides_stuttering() {
    // Each graph is cut after state 1, by a state constraint and by a depth limit.
    let verdicts = |edges: &[Edge], fair: &[Fair], good| {
        let graph = Graph::new(edges, fair, good);
        let within = Graph { within: !0b1100, ..graph.clone() }.scenario(&Property::Eventually);
        [within, graph.scenario(&Property::Eventually).depth(1)]
            .map(|scenario| scenario.explore().verdict)
    };
    let with_exit = [&LINE[..], &[(0, 0, 4)]].concat();
    let exits_always = [&with_exit[..], &[(1, 0, 4)]].concat();
    for (edges, fair, good, kind) in [
        (&LINE[..], &[Fair::weak(0)][..], 3, "vacuous"),
        (&LINE, &[], 3, "violated"),
        (&with_exit, &[Fair::weak(0)], 4, "inconclusive"),
        (&exits_always, &[Fair::weak(0)], 4, "holds"),
    ] {
        verdicts(edges, fair, good).iter().for_each(|verdict| assert_verdict(verdict, kind));
    }
    // A loop whose last step starts at the depth limit is within it.
    looping(Fair::weak(1)).depth(2).explore().assert_violates("p");
}

#[test]
fn a_check_that_cannot_decide_liveness_is_inconclusive() {
    let scenario = looping(Fair::strong(1));
    assert_verdict(&scenario.simulate(5, 1).verdict, "inconclusive");
    for limits in [
        Limits { reference: true, ..Limits::default() },
        Limits { coverage: true, ..Limits::default() },
    ] {
        assert_verdict(&run_search(&scenario, &limits).verdict, "inconclusive");
    }
    let bounded = scenario.clone().timer("steps", |_| true, TimerBound::Times(9));
    assert_verdict(&bounded.explore().verdict, "inconclusive");
    let low_limit = Limits { states: Some(3), ..Limits::default() };
    assert_verdict(&run_search(&scenario, &low_limit).verdict, "inconclusive");
    assert!(
        distinct_counterexamples(&scenario, "p", 2, &Limits::default(), &mut NoObserver).is_err()
    );
    #[cfg(feature = "stateright")]
    assert!(splitbrain::explore::oracle::Oracle::new(scenario.clone()).is_err());

    /// Stops the check once all states are known.
    struct StopsLate;
    impl Observer for StopsLate {
        fn look(&mut self, progress: &Progress<'_>) -> Option<String> {
            matches!(progress, Progress::Exploring { frontier: 0, .. }).then(|| "time".to_string())
        }
    }
    let stopped = explore(&scenario, &Limits::default(), &mut StopsLate).expect("it is valid");
    assert_verdict(&stopped.verdict, "inconclusive");
}

#[test]
fn a_search_that_stops_early_still_finds_a_lasso_in_what_it_has_seen() {
    let mut scenario = looping(Fair::weak(1));
    scenario.protocol.edges.push((3, 0, 4));
    let stopped = run_search(&scenario, &Limits { states: Some(4), ..Limits::default() });
    assert!(!stopped.exhausted);
    assert_verdict(&stopped.verdict, "violated");
}

#[test]
fn the_steps_before_a_search_count() {
    let line = Graph::new(&LINE, &[Fair::weak(0)], 1);
    let after =
        |graph: &Graph, property| graph.scenario(&property).after("two steps", steps(&[0, 0]));
    after(&line, Property::Eventually).explore().assert_holds();
    after(&line, Property::LeadsTo).explore().assert_holds();
    let checked = after(&Graph { good: 0, ..line }, Property::LeadsTo).explore();
    assert_eq!(checked.assert_violates("p").steps, steps(&[0, 0, 0]));
}

#[test]
fn a_predicate_that_panics_violates_its_property() {
    let scenario = looping(Fair::strong(1)).always_eventually("q", "Q.", |_, state| {
        assert_ne!(*state, 2, "two");
        true
    });
    let checked = scenario.explore();
    let file = checked.assert_violates("q");
    pin(&file.reason);
    assert!(matches!(file.replay(&scenario), Replay::Breaks { steps: 2, .. }));
    let only = run_search(&scenario, &Limits { only: Some("p".to_string()), ..Limits::default() });
    assert!(only.verdict.holds(), "{}", only.verdict);
}

#[test]
fn every_engine_checks_a_predicate_on_steps() {
    let grows = |edges: &[Edge]| {
        let scenario = Scenario::of("graph", Graph::new(edges, &[], 0));
        scenario.always_step("grows", "It grows.", |_, before, after| after > before)
    };
    // A step that changes nothing is exempt. The violating step leads to a known state.
    let (good, bad) = (grows(&[&LINE[..], &[(1, 1, 1)]].concat()), grows(&LOOP));
    good.explore().assert_holds();
    good.simulate(5, 1).assert_holds();
    for checked in [bad.explore(), bad.simulate(20, 1)] {
        let file = checked.assert_violates("grows");
        assert_eq!(file.steps, steps(&[0, 0, 0]));
        pin(&file.reason);
    }
    let plain = run_search(&bad, &Limits { reference: true, ..Limits::default() });
    assert_eq!(plain.found[0].trace, steps(&[0, 0, 0]));
    assert_verdict(&grows(&[(0, 0, 0)]).explore().verdict, "vacuous");
}

#[test]
fn a_refinement_must_keep_the_fairness_of_its_specification() {
    // The states 0 to 2 map to 0, and the specification must go from there to 1.
    let refines = |exit, spec: &[Edge]| {
        let map = [0, 0, 0, 1, 0, 0, 0, 0];
        let graph = Graph { map, ..Graph::new(&LOOP, &[Fair::weak(0), exit], 0) };
        graph.scenario(&Property::Refines(Graph::new(spec, &[Fair::weak(0)], 0)))
    };
    let fair = refines(Fair::strong(1), &LINE[..1]);
    let unfair = refines(Fair::weak(1), &LINE[..1]);
    let verdict = fair.explore().verdict;
    assert_verdict(&verdict, "holds");
    let checked = unfair.explore();
    let file = checked.assert_violates("p");
    pin(&file.reason);
    assert!(matches!(file.replay(&unfair), Replay::Breaks { steps: 3, .. }));
    assert_verdict(&unfair.simulate(20, 1).verdict, "holds");
    let plain = Limits { reference: true, ..Limits::default() };
    assert_verdict(&run_search(&unfair, &plain).verdict, "inconclusive");
    // A forbidden step is reported as that, although the trace is a lasso too.
    let unsafe_step = refines(Fair::weak(1), &[(0, 0, 2), (1, 0, 2)]).explore();
    pin(&unsafe_step.assert_violates("p").reason);
    assert!(unsafe_step.render().expect("a trace").remarks.is_empty());
}

#[test]
fn a_refinement_checks_a_step_back_from_the_depth_limit() {
    let spec = Graph::new(&LINE[..1], &[Fair::weak(0)], 0);
    let back = Graph::new(&[(0, 0, 1), (1, 0, 0)], &[Fair::weak(0)], 0);
    let verdict = back.scenario(&Property::Refines(spec)).depth(1).explore().verdict;
    assert_verdict(&verdict, "violated");
}

#[test]
fn a_lasso_that_has_moved_is_not_fixed() {
    let line = |last: u8| {
        let edges: Vec<Edge> = (0..last).map(|from| (from, 0, from + 1)).collect();
        Graph::new(&edges, &[Fair::weak(0)], 7)
    };
    for property in [Property::Eventually, Property::Refines(line(7))] {
        let folder = tempfile::tempdir().expect("a folder");
        let checked = line(1).scenario(&property).explore();
        checked.assert_violates("p").save(&folder.path().join("lasso.json")).expect("it is saved");
        // The dead end has only moved, and fewer states do not keep the check from finding it.
        let effort = CheckOptions::new().states(3).accept_sample();
        pin_panic(|| assert_fixed_with(folder.path(), &[line(6).scenario(&property)], effort));
    }
}
