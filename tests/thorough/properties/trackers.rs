//! Trackers of your own, on a counter that emits no event.

use splitbrain::explore::{Limits, Symmetry};
use splitbrain::properties::{Cause, Tracker};
use splitbrain::report::{Missed, Subject};
use splitbrain::{Faults, Invariant, NodeId, Nothing, Outbox, Protocol, Scenario, To, data};
use test_support::engine::{assert_verdict, require, run_search};

/// An input starts a new term. Unless they compare, the other nodes adopt it even if theirs is later.
#[data(Saved)]
struct Terms {
    compares: bool,
}

impl Protocol for Terms {
    type State = u8;
    type Message = u8;
    type Timer = Nothing;
    type Input = ();
    type Event = Nothing;

    fn start(&self, _: &mut Outbox<Self>) -> u8 {
        0
    }
    fn restart(&self, term: &u8, _: &mut Outbox<Self>) -> u8 {
        *term
    }
    fn on_input(&self, term: &mut u8, (): (), out: &mut Outbox<Self>) {
        *term += 1;
        out.broadcast(*term);
    }
    fn on_message(&self, term: &mut u8, _: NodeId, other: u8, _: &mut Outbox<Self>) {
        *term = if self.compares { other.max(*term) } else { other };
    }
}

fn terms(compares: bool) -> Scenario<Terms> {
    Scenario::new("terms", Terms { compares }, 3).client([(To::Any, ()); 3])
}

fn grows() -> Invariant<Terms> {
    let tracker = Tracker::<Terms, _>::new(()).on_change(
        |term| *term,
        |(), change| require(change.before < Some(change.after), "a term decreases"),
    );
    Invariant::tracking("grows", "A term never decreases.", tracker)
}

/// Some node is in the highest term so far, and one that has taken an input is in a term.
fn known() -> Invariant<Terms> {
    let tracker = Tracker::<Terms, (u8, [bool; 3])>::new(Default::default())
        .on_change(
            |term| *term,
            |(highest, has_input), change| {
                *highest = *change.after.max(highest);
                has_input[change.node.index()] |= change.cause == Cause::Input;
                Ok(())
            },
        )
        .check(|_, (highest, has_input), nodes| {
            require(
                nodes.iter().zip(has_input).all(|(node, has)| !has || node.state > 0),
                "no term",
            )?;
            require(nodes.iter().any(|node| node.state == *highest), "a term is lost")
        });
    Invariant::tracking("known", "The highest term is known.", tracker)
}

#[test]
fn each_engine_sees_changes_without_events() {
    for invariant in [grows(), known()] {
        let name = invariant.name;
        let [wrong, right] = [false, true].map(|it| terms(it).invariant(invariant.clone()));
        wrong.explore().assert_violates(name);
        wrong.simulate(200, 1).assert_violates(name);
        right.explore().assert_holds();
        right.simulate(20, 1).assert_holds();
    }
}

#[test]
fn a_wrapper_keeps_the_views() {
    let over_tcp = |compares| terms(compares).with_invariants([grows(), known()]).with_tcp(0);
    over_tcp(false).explore().assert_violates("grows");
    over_tcp(true).explore().assert_holds();
}

#[test]
fn symmetry_is_kept_unless_a_predicate_singles_out_a_node() {
    let search = |invariant| {
        let limits = Limits { symmetry_from: Some(0), ..Limits::default() };
        run_search(&terms(true).invariant(invariant), &limits)
    };
    let explored = search(known());
    assert!(
        explored.verdict.holds() && matches!(explored.searched.symmetry, Symmetry::Found { .. })
    );

    for node in 0..3 {
        let tracker = Tracker::<Terms, [bool; 3]>::new([false; 3])
            .on_change(
                |term| *term,
                |has_input, change| {
                    has_input[change.node.index()] |= change.cause == Cause::Input;
                    Ok(())
                },
            )
            .check(move |_, has_input, _| require(!has_input[node], "it has"));
        assert_verdict(&search(Invariant::tracking("idle", "It is.", tracker)).verdict, "violated");
    }
}

#[test]
fn a_view_that_never_changes_makes_a_check_vacuous() {
    let tracker = Tracker::<Terms, _>::new(()).on_change(|term| *term > 3, |(), _| Ok(()));
    let scenario = terms(true)
        .faults(Faults { crashes: 1, restarts: 1, ..Faults::NONE })
        .invariant(Invariant::tracking("high", "It is.", tracker));
    for checked in [scenario.explore(), scenario.simulate(20, 1)] {
        assert_verdict(&checked.verdict, "vacuous");
        let missed = &checked.rows()[0].missed[..];
        assert!(matches!(missed, [Missed::Subject { subject: Subject::Change, .. }]), "{checked}");
    }
}

#[test]
fn a_panic_violates_only_its_own_invariant() {
    let new = || Tracker::<Terms, _>::new(());
    for tracker in [
        new().on_change(|term| 1 / term, |(), _| Ok(())),
        new().on_change(|term| 1 / (2 - term), |(), _| Ok(())),
        new().on_change(|term| *term, |(), change| require(1 / (2 - change.after) < 2, "")),
        new().check(|_, (), nodes| require(1 / (2 - nodes[0].state) < 2, "")),
    ] {
        let panics = Invariant::tracking("panics", "It does not.", tracker);
        let scenario = terms(true).with_invariants([grows(), panics, known()]);
        scenario.explore().assert_violates("panics");
        scenario.simulate(100, 1).assert_violates("panics");
    }
}
