//! A scenario may have several constraints and guards, and they may precede a wrapper.

use splitbrain::report::Missed;
use splitbrain::testing::Checked;
use splitbrain::{
    Faults, Invariant, NodeId, Nothing, Outbox, Protocol, RecoveryConfig, Scenario, To, Units,
    Verdict, data,
};
use test_support::engine::require;

/// Counts its inputs.
#[data(Saved)]
pub(super) struct Counter;

impl Protocol for Counter {
    type State = u32;
    type Message = ();
    type Timer = Nothing;
    type Input = ();
    type Event = Nothing;

    fn start(&self, _: &mut Outbox<Self>) -> u32 {
        0
    }
    fn on_message(&self, _: &mut u32, _: NodeId, (): (), _: &mut Outbox<Self>) {}
    fn on_input(&self, count: &mut u32, (): (), _: &mut Outbox<Self>) {
        *count += 1;
    }
    fn on_disconnect(&self, _: &mut u32, _: NodeId, _: &mut Outbox<Self>) {}
}

/// Returns three nodes, of which `n0` gets `inputs` inputs.
pub(super) fn counter(inputs: usize) -> Scenario<Counter> {
    Scenario::new("counter", Counter, 3).client(vec![(To::Node(NodeId(0)), ()); inputs]).invariant(
        Invariant::node("small", "The count stays below 3.", |_, _, node| {
            require(node.state < 3, "it is 3")
        }),
    )
}

type Rule = fn(Scenario<Counter>, u32) -> Scenario<Counter>;

/// Each lets a search count up to `max`, which it captures.
const RULES: [Rule; 5] = [
    |it, max| it.constraint("it is low", move |_, world| world.nodes[0].state <= max),
    |it, max| it.node_constraint("all are low", move |_, _, node| node.state <= max),
    |it, max| it.input_guard(move |nodes, _, ()| nodes[0].state < max),
    |it, max| it.input_guard_about(|()| NodeId(0), move |(), node| node.state < max),
    |it, max| it.global_input_guard(move |world, _, ()| world.nodes[0].state < max),
];

/// Asserts that only the first input is sent. After a guard that holds, and after a constraint it is vacuous.
#[track_caller]
fn assert_ends_the_script<P: splitbrain::Saved>(checked: &Checked<P>) {
    let [Missed::Inputs { first: 1, is_guarded, .. }] = checked.facts().missed[..] else {
        panic!("{checked}")
    };
    match checked.verdict {
        Verdict::Holds { .. } => assert!(is_guarded, "{checked}"),
        Verdict::Vacuous { .. } => assert!(!is_guarded, "{checked}"),
        _ => panic!("{checked}"),
    }
}

#[test]
fn two_rules_both_apply() {
    for (first, second) in RULES.into_iter().flat_map(|first| RULES.map(|second| (first, second))) {
        for (one, other) in [(1, 9), (9, 1)] {
            let explored = second(first(counter(3), one), other).explore();
            assert_ends_the_script(&explored);
            assert_eq!(explored.covered.states, 2);
        }
        second(first(counter(3), 9), 9).explore().assert_violates("small");
    }
}

#[test]
fn a_rule_may_precede_a_wrapper() {
    let silent = || [(NodeId(2), Vec::new())];
    for rule in RULES {
        assert_ends_the_script(&rule(counter(3), 1).with_tcp(0).check());
        assert_ends_the_script(&rule(counter(3), 1).with_byzantine(silent()).check());
        rule(counter(3), 9).with_tcp(0).check().assert_violates("small");
        rule(counter(3), 9).with_byzantine(silent()).check().assert_violates("small");
    }
}

#[test]
fn the_bounds_name_every_constraint() {
    let bounds = RULES[1](RULES[0](counter(3), 1), 1).exploration_bounds();
    let last = bounds.last().expect("a bound").to_string();
    assert!(last.contains("it is low") && last.contains("all are low"), "{last}");
}

/// Returns the ways to say that `n0` learns of a crash of `n1`.
fn detections() -> [Scenario<Counter>; 2] {
    let knows: fn(&Counter, &splitbrain::Nodes<Counter>) -> _ =
        |_, nodes| require(nodes[1].up || nodes[0].state > 0, "n0 does not know");
    let recovers = Invariant::recovers("knows", "n0 knows.", RecoveryConfig::default(), knows);
    [recovers, Invariant::converges("knows", "n0 knows.", 5.s(), knows)].map(|invariant| {
        Scenario::new("detector", Counter, 3)
            .client([(To::Node(NodeId(0)), ())])
            .faults(Faults { crashes: 1, ..Faults::NONE })
            .may_crash([NodeId(1)])
            .invariant(invariant)
    })
}

#[test]
fn a_failure_detector_keeps_reporting_unless_another_guard_forbids_it() {
    let detector = |it: Scenario<Counter>| it.input_guard_about(|()| NodeId(1), |(), n1| !n1.up);
    for scenario in detections() {
        for guard in &RULES[2..] {
            for max in [0, 1] {
                let orders = [
                    guard(detector(scenario.clone()), max),
                    detector(guard(scenario.clone(), max)),
                ];
                for checked in orders.map(|scenario| scenario.check()) {
                    if max == 0 {
                        checked.assert_violates("knows");
                    } else {
                        checked.assert_holds();
                    }
                }
            }
        }
    }
}
