//! The rules by which the engines assume nothing in the user's place, each from both sides.

mod clients;
mod confirmed;
mod continuations;
mod converges;
mod crossings;
mod faults;
mod fixes;
mod forms;
mod many_clients;
mod non_fixes;
mod prefixes;
mod refresh;
mod samples;
mod stand_ins;
mod stays_down;
mod timer_tables;
mod timers;
mod waiting;

use std::collections::BTreeSet;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::{Path, PathBuf};

use splitbrain::proptest::prelude::Strategy;
use splitbrain::simulate::SimulationConfig;
use splitbrain::testing::{CheckOptions, Checked, SimulationOptions, assert_fixed};
use splitbrain::*;

const CRASH: Faults = Faults { crashes: 1, restarts: 1, ..Faults::NONE };
const DROP: Faults = Faults { drops: 1, ..Faults::NONE };

fn at(node: u8) -> To {
    To::Node(NodeId(node))
}

fn require(holds: bool, why: &str) -> InvariantResult {
    if holds { Ok(()) } else { violated(why) }
}

/// The default settings. The number of threads does not affect a result.
fn options() -> CheckOptions {
    CheckOptions::new().threads(1)
}

fn check<P: Saved>(scenario: &Scenario<P>) -> Checked<P> {
    scenario.check_using(&options())
}

fn sample<P: Saved>(scenario: &Scenario<P>, runs: u64) -> Checked<P> {
    scenario.simulate_using(&SimulationOptions::new(runs, 1).threads(1))
}

/// Saves the counterexample in a new folder, and returns that.
fn keep<P: Saved>(name: &str, checked: Checked<P>, invariant: &str) -> PathBuf {
    let folder = Path::new(env!("CARGO_TARGET_TMPDIR")).join("verdicts").join(name);
    let _ = std::fs::remove_dir_all(&folder);
    checked.assert_violates(invariant).save(&folder.join("bug.json")).unwrap();
    folder
}

fn passes(assertion: impl FnOnce()) -> bool {
    catch_unwind(AssertUnwindSafe(assertion)).is_ok()
}

#[track_caller]
fn assert_rejected<P: Saved>(folder: &Path, broken: Scenario<P>) {
    assert!(!passes(|| assert_fixed(folder, &[broken])), "`assert_fixed` accepts a broken system");
}

#[track_caller]
fn assert_no_pass<P: Saved>(checked: Checked<P>) {
    assert!(!passes(|| checked.assert_no_violation()), "a broken system passes");
}

#[track_caller]
fn assert_not_accused<P: Saved>(checked: Checked<P>) {
    if let Verdict::Violated { .. } = checked.verdict {
        let trace = checked.diagram().map(|it| it.abridged("").to_text()).unwrap_or_default();
        let notes = Vec::from_iter(checked.facts().notes.iter().map(|it| it.to_string()));
        panic!("a correct system is accused: {}\n{trace}\n{notes:#?}", checked.verdict);
    }
}

/// Asserts that the result is no violation and no pass, and that its reason has this `advice`.
#[track_caller]
fn assert_undecided<P: Saved>(checked: Checked<P>, advice: &str) {
    let verdict = &checked.verdict;
    assert!(
        matches!(verdict, Verdict::Inconclusive { why, .. } if why.contains(advice)),
        "{verdict}"
    );
    assert_no_pass(checked);
}

/// Each input is a request, which an equal event answers.
fn answered<P: Protocol<Input = u32, Event = u32>>() -> Invariant<P> {
    Invariant::<P>::responds(
        "answered",
        "Every request is answered.",
        RecoveryConfig::default(),
        |open: &mut Obligations<u32>, observed| match *observed {
            Observed::Input { input, .. } => open.open(*input),
            Observed::Event { event, .. } => open.close(event),
            _ => {}
        },
    )
}

fn any_event<P: Protocol>() -> Goal<P> {
    Goal::event("served", "A request is answered.", |_| true)
}

fn config() -> RecoveryConfig {
    RecoveryConfig::default()
}

fn progress<P: Protocol>(goal: Goal<P>) -> SimulationConfig<P> {
    SimulationConfig::default().progress(goal)
}

/// Works for `millis` on each request, and declares that its client waits.
#[data(Saved)]
struct Worker {
    millis: u64,
}

impl Protocol for Worker {
    type State = Option<u32>;
    type Message = Nothing;
    type Timer = ();
    type Input = u32;
    type Event = u32;
    fn start(&self, _: &mut Outbox<Self>) -> Option<u32> {
        None
    }
    fn on_message(&self, _: &mut Option<u32>, _: NodeId, _: Nothing, _: &mut Outbox<Self>) {}
    fn on_input(&self, open: &mut Option<u32>, request: u32, out: &mut Outbox<Self>) {
        assert!(open.replace(request).is_none(), "two requests at once");
        out.set_timer((), self.millis.ms());
    }
    fn on_timeout(&self, open: &mut Option<u32>, _: (), out: &mut Outbox<Self>) {
        out.emit(open.take().unwrap())
    }
    fn awaited_answers(&self) -> Option<fn(&u32) -> Option<(ClientId, u32)>> {
        Some(|request| Some((ClientId(0), *request)))
    }
}

fn worker(millis: u64, requests: u32) -> Scenario<Worker> {
    Scenario::new("worker", Worker { millis }, 2)
        .client((0..requests).map(|number| (at(0), number)))
        .goal(any_event())
}

/// n0 passes sizes from a strategy to n1, which panics at those that it `refuses`.
#[data(Saved)]
struct Parser {
    refuses: (u32, u32),
}

impl Protocol for Parser {
    type State = ();
    type Message = u32;
    type Timer = Nothing;
    type Input = u32;
    type Event = u32;
    fn start(&self, _: &mut Outbox<Self>) {}
    fn random_inputs(&self) -> Option<RandomInputs<u32>> {
        Some(RandomInputs::new(0..1000_u32).to([NodeId(0)]))
    }
    fn on_input(&self, _: &mut (), size: u32, out: &mut Outbox<Self>) {
        out.send(NodeId(1), size)
    }
    fn on_message(&self, _: &mut (), _: NodeId, size: u32, out: &mut Outbox<Self>) {
        assert!(!(self.refuses.0..self.refuses.1).contains(&size), "a bad size");
        out.emit(size)
    }
}

fn parser(refused: std::ops::Range<u32>) -> Scenario<Parser> {
    Scenario::new("parser", Parser { refuses: (refused.start, refused.end) }, 3).goal(any_event())
}
