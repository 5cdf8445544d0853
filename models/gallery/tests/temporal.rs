//! Checks the liveness properties and refinements of the specifications. For EWD 840,
//! Chang-Roberts and the allocator, the verdicts and state counts are those of TLC 2.18 on the
//! original modules.

use splitbrain::catalog::Request;
use splitbrain::engine::NoObserver;
use splitbrain::explore::Limits;
use splitbrain::report::ExploreReport;
use splitbrain::{Enabled, Scenario, Transitions, Verdict, data};
use splitbrain_gallery::catalog;
use splitbrain_gallery::ewd840::{Action, Ewd840, State};

fn explore(model: &str, scenario: &str, parameters: &[(&str, u64)]) -> ExploreReport {
    let parameters = parameters.iter().map(|(name, value)| (name.to_string(), *value)).collect();
    let request = Request { scenario: scenario.to_string(), parameters, ..Request::default() };
    let catalog = catalog();
    let model = catalog.model(model).expect("a specification");
    model.explore(&request, &Limits::default(), &mut NoObserver).expect("a valid request")
}

/// Asserts a pass with this many states, whose description of what was covered ends in `suffix`.
#[track_caller]
fn assert_holds(model: &str, scenario: &str, states: usize, suffix: &str) {
    let report = explore(model, scenario, &[]);
    assert!(report.verdict.holds(), "{}", report.verdict);
    assert!(report.verdict.to_string().ends_with(suffix), "{}", report.verdict);
    assert_eq!(report.states, states);
}

#[test]
fn ewd840_is_live_and_refines_termination_detection() {
    assert_holds("ewd840", "temporal", 302, "; `liveness`, `refinement` under WF(System)");
}

/// EWD 840 without its fairness condition.
#[data(Saved)]
struct Unfair(Ewd840);

impl Transitions for Unfair {
    type State = State;
    type Action = Action;

    fn first(&self) -> Vec<State> {
        self.0.first()
    }

    fn next(&self, state: &State, enabled: &mut Enabled<'_, Self>) {
        for (action, next) in self.0.successors(state) {
            enabled.add(action, |state| *state = next);
        }
    }
}

#[test]
fn ewd840_without_fairness_stutters() {
    let scenario = Scenario::of("ewd840", Unfair(Ewd840 { nodes: 3 })).leads_to(
        "liveness",
        "Termination is eventually detected.",
        |_, state| state.has_terminated(),
        |_, state| state.is_detected(),
    );
    let checked = scenario.explore();
    assert_eq!(checked.covered.states, 302);
    let reason = &checked.assert_violates("liveness").reason;
    assert!(reason.contains("stutters forever in the initial state"), "{reason}");
}

#[test]
fn chang_roberts_is_live() {
    let fairness = "; `liveness` under WF(node(0)), WF(node(1)), WF(node(2))";
    assert_holds("chang-roberts", "temporal", 137, fairness);
}

#[test]
fn the_allocator_serves_every_client() {
    let suffix = "; `clients-will-return`, `clients-will-obtain`, `inf-often-satisfied` under \
                  WF(Return(0)), SF(Allocate(0)), WF(Return(1)), SF(Allocate(1)), WF(Return(2)), \
                  SF(Allocate(2))";
    assert_holds("allocator", "small", 400, suffix);
}

#[test]
fn the_allocator_needs_both_kinds_of_fairness() {
    for (parameter, expected) in [("strong", "repeat forever"), ("returns", "stutters forever")] {
        let report = explore("allocator", "small", &[(parameter, 0)]);
        let Verdict::Violated { invariant, reason } = &report.verdict else {
            panic!("{parameter}: {}", report.verdict);
        };
        assert_eq!((invariant.as_str(), report.states), ("clients-will-obtain", 400));
        assert!(reason.contains(expected), "{reason}");
    }
}

#[test]
fn paxos_commit_refines_transaction_commit() {
    assert_holds("paxos-commit", "refinement", 545, "depth 11");
}

#[test]
fn ewd998_is_live_and_refines_termination_detection_within_its_constraint() {
    let suffix = "; `liveness`, `refinement` under WF(System), only for the behaviours that never \
                  leave the bounds (some do)";
    assert_holds("ewd998", "temporal", 6_876, suffix);
}
