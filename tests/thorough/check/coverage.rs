//! A check claims only what its engines have checked, and keeps their notes.

use std::panic::{AssertUnwindSafe, catch_unwind};

use splitbrain::explore::{ExploreOptions, Limits};
use splitbrain::report::Missed;
use splitbrain::report::{Note, PropertyStatus};
use splitbrain::testing::{CheckOptions, Checked};
use splitbrain::*;
use test_support::golden::{panic_message, pin};

use super::segments::{self, Segments};

fn budget(factor: f64) -> CheckOptions {
    CheckOptions::new().budget(factor).seed(1)
}

fn notes<P: Saved>(checked: &Checked<P>) -> String {
    Vec::from_iter(checked.facts().notes.iter().map(Note::to_string)).join("\n")
}

/// A job must finish. A worker that `may_hang` can stop for good in its first step. Beside that, it
/// logs one of `width` values at each step.
#[data(Saved)]
struct Worker {
    may_hang: bool,
    width: u8,
}

#[data(Default)]
struct Work {
    done: bool,
    hung: bool,
    log: Vec<u8>,
}

impl Transitions for Worker {
    type State = Work;
    type Action = String;

    fn first(&self) -> Vec<Work> {
        vec![Work::default()]
    }

    fn next(&self, work: &Work, enabled: &mut Enabled<'_, Self>) {
        if work.done || work.hung {
            return;
        }
        enabled.add("Finish", |work| work.done = true);
        if self.may_hang {
            enabled.add("Hang", |work| work.hung = true);
        }
        for value in 0..self.width {
            enabled.add("Log", |work| work.log.push(value));
        }
    }

    fn fairness(&self) -> Vec<Fairness<'_, Self>> {
        vec![Fairness::weak("Finish", |_, action| action == "Finish")]
    }
}

fn worker(width: u8) -> Scenario<Worker> {
    Scenario::of("worker", Worker { may_hang: true, width })
}

fn refinement(width: u8) -> Scenario<Worker> {
    let outcome =
        Mapping::<Worker, Worker>::state(|_, work| Work { done: work.done, ..Work::default() });
    worker(width).refines(Worker { may_hang: false, width: 0 }, outcome)
}

#[test]
fn a_refinement_whose_fairness_was_never_checked_does_not_pass() {
    let limited = refinement(4).explore_using(&ExploreOptions::new().states(1_000));
    assert_eq!(limited.assert_violates("refinement").steps.len(), 1);

    let temporal = worker(4).eventually("ends", "It ends.", |_, work| work.done);
    for (scenario, name) in [(temporal, "ends"), (refinement(4), "refinement")] {
        let checked = scenario.check_using(&budget(0.01));
        panic_message(|| checked.assert_no_violation());
        assert_eq!(checked.facts().properties, [(name, PropertyStatus::Unproved)]);
    }
}

/// Each node counts its timeouts, and emits the count.
#[data(Saved, Copy)]
enum Ticker {
    Once,
    SamplesAtStart,
    SamplesAtTimeout,
    Forever,
}

impl Protocol for Ticker {
    type State = u32;
    type Message = Nothing;
    type Timer = ();
    type Input = Nothing;
    type Event = u32;

    fn start(&self, out: &mut Outbox<Self>) -> u32 {
        out.set_timer((), 20.ms());
        if *self == Ticker::SamplesAtStart { out.sample(65_536) } else { 0 }
    }

    fn on_timeout(&self, count: &mut u32, (): (), out: &mut Outbox<Self>) {
        *count += 1;
        out.emit(*count);
        if *self == Ticker::SamplesAtTimeout {
            *count += out.sample(65_536);
        } else if *self == Ticker::Forever {
            out.set_timer((), 20.ms());
        }
    }

    fn on_message(&self, _: &mut u32, _: NodeId, message: Nothing, _: &mut Outbox<Self>) {
        match message {}
    }
}

/// Returns a scenario whose monitor records nothing before a node has counted to `wakes_at`.
fn ticker(ticker: Ticker, wakes_at: u32) -> Scenario<Ticker> {
    let monitor = properties::replicated_log::state_machine_safety::<Ticker, _, _>(
        move |count, _| (*count >= wakes_at).then_some(((), ())),
        |_, (), (), ()| unreachable!("all entries are equal"),
    );
    let counts = Goal::<Ticker>::node("counts", "A node counts.", |node| node.state > 0);
    Scenario::new("ticker", ticker, 2).invariant(monitor).goal(counts)
}

#[test]
fn a_proof_says_that_it_has_tried_one_value_of_a_sample() {
    assert_eq!(ticker(Ticker::Once, 1).check_using(&budget(0.1)).facts().notes, []);

    for protocol in [Ticker::SamplesAtStart, Ticker::SamplesAtTimeout] {
        let scenario = ticker(protocol, 1);
        let checked = scenario.check_using(&budget(0.1));
        checked.assert_holds();
        assert_eq!(checked.facts().notes.len(), 1);
        pin(&notes(&checked));

        let reference = Limits { reference: true, ..Limits::default() };
        assert_eq!(scenario.explore_using(&reference.into()).facts().notes, checked.facts().notes);
    }
}

#[test]
fn a_draft_does_not_pass_if_no_engine_has_exercised_its_monitor() {
    let is_idle = |checked: Checked<Ticker>| {
        let is_idle =
            checked.facts().missed.iter().any(|miss| matches!(miss, Missed::Subject { .. }));
        assert_eq!(
            catch_unwind(AssertUnwindSafe(|| checked.assert_no_violation())).is_err(),
            is_idle
        );
        is_idle
    };
    let never = ticker(Ticker::Forever, u32::MAX);
    assert!(is_idle(never.simulate(3, 1)));
    assert!(is_idle(never.check_using(&budget(0.005))));
    assert!(is_idle(never.check_using(&budget(0.005).no_simulation())));

    // Only simulated runs count this far.
    assert!(!is_idle(ticker(Ticker::Forever, 200).check_using(&budget(0.005))));
}

#[test]
fn a_check_says_that_its_runs_ended_at_the_constraint() {
    let scenario =
        segments::scenario(Segments { capacity: 1_000, relays: false, storms: false }, 5)
            .node_constraint("one append", |_, _, node| node.state < 2);
    for checked in [scenario.simulate(10, 1), scenario.check_using(&budget(0.1))] {
        assert!(notes(&checked).contains("one append"));
        pin(&notes(&checked));
    }
}
