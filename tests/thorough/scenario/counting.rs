//! A counter driven only by its timer: what its states include, and where runs end.

use splitbrain::engine::NoObserver;
use splitbrain::explore::{Limits, oracle, reference};
use splitbrain::report::CounterexampleReport;
use splitbrain::simulate::Campaign;
use splitbrain::{Invariant, NodeId, Nothing, Outbox, Protocol, Scenario, Span, Units, data};
use test_support::engine::{require, run_campaign, run_search};
use test_support::golden::{pin, pin_lines};

/// Counts to three and starts again. The field is the shortest delay of its first timer; later ones
/// take 2 ms.
#[data(Saved)]
struct Counter {
    first: Span,
}

impl Protocol for Counter {
    type State = u8;
    type Message = Nothing;
    type Timer = ();
    type Input = Nothing;
    type Event = Nothing;

    fn start(&self, out: &mut Outbox<Self>) -> u8 {
        out.set_timer((), self.first..9.ms());
        0
    }
    fn on_message(&self, _: &mut u8, _: NodeId, _: Nothing, _: &mut Outbox<Self>) {}
    fn on_timeout(&self, count: &mut u8, (): (), out: &mut Outbox<Self>) {
        *count = (*count + 1) % 4;
        out.set_timer((), 2.ms()..9.ms());
    }
}

fn counter(first: Span) -> Scenario<Counter> {
    Scenario::new("counter", Counter { first }, 1).invariant(Invariant::node(
        "no-three",
        "It is never at three.",
        |_, _, node| require(node.state != 3, "it is at three"),
    ))
}

#[test]
fn a_timer_delay_is_part_of_the_state_only_if_an_invariant_needs_it() {
    let comes_back = Invariant::converges("back", "It comes back to zero.", 1.s(), |_, nodes| {
        require(nodes[0].state == 0, "it is not at zero")
    });
    let limits = Limits { all_invariants: true, ..Limits::default() };
    for (first, plain, timed) in [(1.ms(), 4, 5), (2.ms(), 4, 4)] {
        for (scenario, states) in [
            (counter(first), plain),
            (counter(first).invariant(comes_back.clone()), timed),
            (counter(first).keep_timer_delays(), timed),
        ] {
            let found = run_search(&scenario, &limits);
            let by_reference = reference::explore(&scenario, &limits, &mut NoObserver);
            assert_eq!((found.states, found.found.len()), (states, 1), "from {first}");
            assert_eq!(by_reference.expect("a valid scenario").states, states);
            assert_eq!(oracle::count(scenario).expect("a valid scenario").states, states);
        }
    }
}

#[test]
fn a_run_ends_at_the_state_constraint_and_reports_it() {
    let below = |scenario: Scenario<Counter>, by_world| {
        if by_world {
            scenario.constraint("below two", |_, world| world.nodes[0].state < 2)
        } else {
            scenario.node_constraint("below two", |_, _, node| node.state < 2)
        }
    };
    counter(1.ms()).simulate(20, 1).assert_violates("no-three");
    for by_world in [false, true] {
        let bounded = below(counter(1.ms()), by_world);
        bounded.explore().assert_holds();
        let campaign = Campaign::new(20, 1);
        let result = run_campaign(&bounded, &campaign);
        assert!(result.verdict.holds(), "{}", result.verdict);
        assert_eq!(
            (result.at_constraint, result.tally.steps),
            (20, 2 * (20 + result.paced.runs)),
            "two steps lead there"
        );
        pin_lines(&result.untested);
    }
}

#[test]
fn a_check_that_sees_only_messages_reports_that_a_timer_is_set() {
    let zero = Invariant::quiescent("ends-at-zero", "It ends at zero.", |_, nodes| {
        require(nodes[0].state == 0, "it is not at zero")
    });
    let checked = counter(1.ms()).invariant(zero).explore();
    checked.assert_violates("ends-at-zero");
    let (scenario, file) = checked.counterexample.as_ref().expect("it breaks");
    pin(&CounterexampleReport::of(scenario, file).hint.expect("a hint"));
}
