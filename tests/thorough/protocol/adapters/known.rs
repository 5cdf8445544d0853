//! `CheckOptions::known_violation`.

use splitbrain::settings::TimerBound;
use splitbrain::testing::{CheckOptions, Checked};
use splitbrain::{Invariant, NodeId, Nothing, Outbox, Protocol, Scenario, Units, data, violated};
use test_support::child::in_child;
use test_support::golden::{first_clause, line_with, panic_message, pin, pin_panic};

/// Counts timeouts. The first may panic, or make the count negative.
#[data(Saved)]
struct Counter {
    max: i32,
}

impl Protocol for Counter {
    type State = i32;
    type Message = Nothing;
    type Timer = ();
    type Input = Nothing;
    type Event = Nothing;

    fn start(&self, out: &mut Outbox<Self>) -> i32 {
        out.set_timer((), 1.s());
        0
    }
    fn on_message(&self, _: &mut i32, _: NodeId, message: Nothing, _: &mut Outbox<Self>) {
        match message {}
    }
    fn on_timeout(&self, count: &mut i32, (): (), out: &mut Outbox<Self>) {
        out.set_timer((), 1.s());
        match out.choose(if *count == 0 { 3 } else { 1 }) {
            0 => *count += 1,
            1 => *count = -5,
            _ => panic!("too early"),
        }
    }
}

fn counter(max: i32) -> Scenario<Counter> {
    let range = Invariant::<Counter>::node("range", "It stays in range.", |counter, _, node| {
        if (0..=counter.max).contains(&node.state) {
            Ok(())
        } else {
            violated(format!("it is {}", node.state))
        }
    });
    Scenario::new("counter", Counter { max }, 1).invariant(range)
}

fn bounded(max: i32) -> Scenario<Counter> {
    counter(max).timer("timeouts", |_| true, TimerBound::Times(4))
}

fn both() -> CheckOptions {
    let options = CheckOptions::new().budget(0.002);
    options.known_violation("no-panic", "too early").known_violation("range", "it is -5")
}

#[test]
fn each_engine_finds_the_bug_behind_known_ones() {
    // Only a simulation exceeds the bound.
    for (max, options) in [(3, both().no_simulation()), (6, both()), (6, both().runs(50))] {
        let checked = bounded(max).check_using(&options);
        assert_eq!(checked.assert_violates("range").steps.len(), max as usize + 1);
        panic_message(|| checked.assert_no_violation_except_known());
    }
}

#[test]
fn a_known_violation_passes_only_the_assertions_that_name_it() {
    let (proved, sampled) =
        (bounded(i32::MAX).check_using(&both()), counter(i32::MAX).check_using(&both()));
    proved.assert_holds_except_known();
    pin(&first_clause(&panic_message(|| sampled.assert_holds_except_known())));
    pin_panic(|| proved.assert_holds());
    for checked in [proved, sampled] {
        checked.assert_no_violation_except_known();
        for assertion in [Checked::assert_holds, Checked::assert_no_violation] {
            assert!(panic_message(|| assertion(&checked)).contains("too early"));
        }
    }
}

#[test]
fn a_property_with_a_known_violation_is_not_called_proved_or_sampled() {
    let work = || {
        for scenario in [bounded(i32::MAX), counter(i32::MAX)] {
            let checked = scenario.check_using(&both());
            assert_eq!(checked.facts().properties, []);
            checked.assert_no_violation_except_known();
        }
    };
    let Some((code, printed)) = in_child(&[("RUST_TEST_NOCAPTURE", "1")], work) else { return };
    assert_eq!(code, Some(0), "{printed}");
    line_with(&printed, "proved        `range`, apart from known violations, for every run");
    line_with(&printed, "partly proved `range`, apart from known violations, for runs");
}

#[test]
fn a_property_that_cannot_be_set_aside_is_refused() {
    for name in ["rang", "deterministic"] {
        pin_panic(|| bounded(3).check_using(&CheckOptions::new().known_violation(name, "")));
    }
}

#[test]
fn a_known_panic_during_recovery_hides_nothing() {
    let counts =
        Invariant::<Counter>::recovers("counts", "It does.", Default::default(), |_, nodes| {
            if nodes[0].state > 0 { Ok(()) } else { violated("it does not") }
        });
    bounded(6).invariant(counts.clone()).check_using(&both()).assert_violates("range");

    // Without timeouts, only the search of recovery meets the panic.
    let scenario = counter(6).timer("timeouts", |_| true, TimerBound::Times(0)).invariant(counts);
    let checked = scenario.check_using(&both().no_simulation());
    assert!(checked.counterexample.is_none());
    assert!(checked.verdict.to_string().contains("too early"), "{}", checked.verdict);
    panic_message(|| checked.assert_holds_except_known());
}
