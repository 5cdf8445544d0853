//! For liveness, a node's own timers keep their order.

use splitbrain::counterexample::Counterexample;
use splitbrain::engine::NoObserver;
use splitbrain::engine::Replay;
use splitbrain::explore::ExploreOptions;
use splitbrain::report::Note;
use splitbrain::settings::TimerBound;
use splitbrain::testing::{WarningKind, assert_reproduces};

use super::*;

/// A write is flushed after 10 ms, unless its buffer is evicted before.
#[data(Saved, Copy)]
struct Buffer {
    evicts_after_ms: u64,
    bug: Option<Bug>,
}

#[data(Saved, Copy)]
enum Bug {
    /// The time until the eviction counts from the start of the node.
    EvictsFromStart,
    /// The third write sets no timer for its flush.
    SkipsThirdFlush,
}

const CORRECT: Buffer = Buffer { evicts_after_ms: 3_600_000, bug: None };
const HASTY: Buffer = Buffer { evicts_after_ms: 10, bug: None };

#[data(Saved, Copy)]
enum Timer {
    Flush,
    Evict,
}

#[data(Default)]
struct State {
    dirty: Option<u32>,
    has_lost: bool,
}

impl Protocol for Buffer {
    type State = State;
    type Message = Nothing;
    type Timer = Timer;
    type Input = u32;
    type Event = u32;

    fn start(&self, out: &mut Outbox<Self>) -> State {
        if self.bug == Some(Bug::EvictsFromStart) {
            out.set_timer(Timer::Evict, self.evicts_after_ms.ms());
        }
        State::default()
    }

    fn accepts(&self, _: NodeId, state: &State, _: &u32) -> bool {
        state.dirty.is_none()
    }

    fn on_message(&self, _: &mut State, _: NodeId, _: Nothing, _: &mut Outbox<Self>) {}

    fn on_input(&self, state: &mut State, write: u32, out: &mut Outbox<Self>) {
        state.dirty = Some(write);
        if self.bug != Some(Bug::EvictsFromStart) {
            out.set_timer(Timer::Evict, self.evicts_after_ms.ms());
        }
        if self.bug != Some(Bug::SkipsThirdFlush) || write != 3 {
            out.set_timer(Timer::Flush, 10.ms());
        }
    }

    fn on_timeout(&self, state: &mut State, timer: Timer, out: &mut Outbox<Self>) {
        match (state.dirty.take(), timer) {
            (Some(write), Timer::Flush) => out.emit(write),
            (Some(_), Timer::Evict) => state.has_lost = true,
            (None, _) => {} // The buffer is clean.
        }
    }
}

fn is_flushed(_: &Buffer, nodes: &Nodes<Buffer>) -> InvariantResult {
    let State { dirty, has_lost } = nodes[0].state;
    require(dirty.is_none() && !has_lost, "a write is not flushed")
}

/// Returns each form of liveness.
fn forms() -> [Invariant<Buffer>; 4] {
    [
        answered(),
        Invariant::recovers("recovers", "", config(), is_flushed),
        Invariant::stabilizes("stabilizes", "", config(), 1.s(), is_flushed),
        Invariant::converges("converges", "", 1.s(), is_flushed),
    ]
}

fn buffer(protocol: Buffer, invariant: Invariant<Buffer>) -> Scenario<Buffer> {
    let writes = (1..=3).map(|write| (at(0), write));
    Scenario::new("buffer", protocol, 1).client(writes).goal(any_event()).invariant(invariant)
}

fn searches() -> [ExploreOptions; 2] {
    [ExploreOptions::new().threads(1), ExploreOptions::new().reference()]
}

fn timeout(timer: Timer) -> Step<Buffer> {
    Step::new(NodeId(0), Act::Timeout(timer))
}

fn write(number: u32) -> Step<Buffer> {
    Step::new(NodeId(0), Act::Input { client: ClientId(0), input: number })
}

#[test]
fn ten_milliseconds_pass_before_an_hour() {
    for form in forms() {
        let (name, scenario) = (form.name, buffer(CORRECT, form));
        for options in searches() {
            let explored = scenario.explore_using(&options);
            explored.assert_holds();
            assert!(explored.facts().notes.contains(&Note::ReliesOnDelays(name)), "{name}");
        }
    }
}

#[test]
fn they_do_in_a_simulation() {
    forms().into_iter().for_each(|form| sample(&buffer(CORRECT, form), 100).assert_holds());
}

#[test]
fn they_do_on_connections() {
    for form in forms() {
        let scenario = buffer(CORRECT, form).with_tcp(0);
        scenario.explore().assert_holds();
        sample(&scenario, 20).assert_holds();
    }
}

#[test]
fn timers_that_are_due_together_fire_in_any_order() {
    for form in forms() {
        let name = form.name;
        buffer(HASTY, form).explore().assert_violates(name);
    }
    sample(&buffer(HASTY, answered()), 100).assert_violates("answered");
}

#[test]
fn a_long_timer_that_was_set_earlier_may_fire_first() {
    for form in forms() {
        let name = form.name;
        let protocol = Buffer { bug: Some(Bug::EvictsFromStart), ..CORRECT };
        buffer(protocol, form).explore().assert_violates(name);
    }
}

#[test]
fn the_run_in_another_order_is_a_warning_that_reproduces() {
    for form in forms() {
        let scenario = buffer(CORRECT, form);
        let checked = check(&scenario);
        assert!(checked.verdict.holds(), "{}", checked.verdict);

        let warning = checked.warnings().iter().find(|it| it.kind() == WarningKind::Drift);
        let folder = tempfile::tempdir().unwrap();
        warning.expect("a warning").save(&folder).unwrap().expect("a trace");
        assert_reproduces(&folder, &[scenario]);
    }
}

#[test]
fn it_is_a_violation_despite_drift() {
    for form in forms() {
        let name = form.name;
        let explored = buffer(CORRECT, form.despite_drift()).explore();
        explored.assert_violates(name);
        assert!(explored.facts().notes.contains(&Note::DriftingTimers(name)), "{name}");
    }
    sample(&buffer(CORRECT, answered().despite_drift()), 100).assert_violates("answered");
}

#[test]
#[should_panic = "despite_drift applies only to"]
fn safety_has_no_such_setting() {
    let _ = Invariant::nodes("flushed", "", is_flushed).despite_drift();
}

#[test]
fn a_search_counts_the_states_of_every_order() {
    let states = |invariant| {
        let options = ExploreOptions::new().reduce(false);
        let scenario = buffer(CORRECT, invariant);
        options.explore(&scenario, &mut NoObserver).unwrap().states
    };
    let trivial = Invariant::recovers("recovers", "", config(), |_, _| Ok(()));
    let [_, recovers, ..] = forms();
    assert_eq!(states(recovers), states(trivial.despite_drift()));
}

#[test]
fn a_shorter_run_in_another_order_does_not_replace_a_real_failure() {
    let protocol = Buffer { bug: Some(Bug::SkipsThirdFlush), ..CORRECT };
    let expected = [write(1), timeout(Timer::Flush), write(2), timeout(Timer::Flush), write(3)];
    for form in forms() {
        let (name, scenario) = (form.name, buffer(protocol, form));
        for options in searches() {
            assert_eq!(scenario.explore_using(&options).assert_violates(name).steps, expected);
        }

        // Shrinking may leave out writes, but evicts none that has a timer.
        let steps = sample(&scenario, 100).assert_violates(name).steps.clone();
        assert_eq!(steps.last(), Some(&write(3)), "{name}: {steps:?}");
    }
}

fn never_loses() -> Invariant<Buffer> {
    Invariant::<Buffer>::node("kept", "", |_, _, node| require(!node.state.has_lost, "it is lost"))
}

#[test]
fn safety_must_hold_under_every_order_and_says_so() {
    let is_noted = |protocol| {
        let checked = check(&buffer(protocol, never_loses()).invariant(answered()));
        checked.assert_violates("kept");
        checked.facts().notes.iter().any(|note| {
            matches!(note, Note::TimersOutOfOrder { timer, overtaken, .. }
                if timer == "Evict" && overtaken == "Flush")
        })
    };
    assert!(is_noted(CORRECT));
    assert!(!is_noted(HASTY));
}

#[test]
fn a_run_in_another_order_does_not_end_the_search_for_safety() {
    let late = Invariant::<Buffer>::node("late", "", |_, _, node| {
        require(!node.state.has_lost || node.state.dirty != Some(3), "it is lost")
    });
    let [.., converges] = forms();
    buffer(CORRECT, converges).invariant(late).explore().assert_violates("late");
}

#[test]
fn a_search_for_all_invariants_has_both_results() {
    let scenario = |protocol| buffer(protocol, never_loses()).invariant(answered());
    let found = |protocol| {
        let options = ExploreOptions::new().all_invariants();
        let explored = options.explore(&scenario(protocol), &mut NoObserver).unwrap();
        Vec::from_iter(explored.found.into_iter().map(|found| found.invariant))
    };
    assert_eq!(found(CORRECT), ["kept"]);
    assert_eq!(found(Buffer { bug: Some(Bug::SkipsThirdFlush), ..CORRECT }), ["kept", "answered"]);
}

#[test]
fn a_prefix_may_state_another_order() {
    for form in forms() {
        let name = form.name;
        let scenario =
            buffer(CORRECT, form).after("an eviction", vec![write(1), timeout(Timer::Evict)]);
        let explored = ExploreOptions::new().report_broken_prefix();
        scenario.explore_using(&explored).assert_violates(name);
    }
}

#[test]
fn a_timer_that_waits_for_messages_precedes_only_those_that_wait_too() {
    let waiting = |timers: fn(&Timer) -> bool| {
        buffer(CORRECT, answered()).timers_wait_for("messages are fast", timers, |_, _| true)
    };
    waiting(|_| true).explore().assert_holds();
    waiting(|timer| *timer == Timer::Evict).explore().assert_holds();
    waiting(|timer| *timer == Timer::Flush).explore().assert_violates("answered");
}

#[test]
fn a_longer_delay_is_accepted_as_a_fix() {
    for form in forms() {
        let name = form.name;
        let folder = keep(name, buffer(HASTY, form.clone()).explore(), name);
        assert_rejected(&folder, buffer(HASTY, form.clone()));
        assert_fixed(&folder, &[buffer(CORRECT, form)]);
    }
}

#[test]
fn a_file_of_an_earlier_release_replays_in_any_order() {
    let text = r#"{
        "format": "splitbrain-counterexample", "version": 1, "model": "buffer", "scenario": "buffer",
        "nodes": 1, "links": "unordered", "protocol": {"evicts_after_ms": 3600000, "bug": null},
        "invariant": "recovers",
        "reason": "after faults stop, a run ends: a write is not flushed",
        "found_by": {"engine": "explore"}, "minimality": "as_found",
        "steps": []
    }"#;
    let [_, recovers, ..] = forms();
    let scenario = buffer(CORRECT, recovers);
    for steps in [vec![write(1)], vec![write(1), timeout(Timer::Evict)]] {
        assert_eq!(engine::replay(&scenario, &steps, Some("recovers")), Replay::RanToEnd);

        let mut file = Counterexample::<Buffer>::parse(text, "old.json").unwrap();
        file.steps = steps;
        let saved_again = Counterexample::<Buffer>::parse(&file.to_json(), "new.json").unwrap();
        for file in [file, saved_again] {
            let Replay::Breaks { steps, violation } = file.replay(&scenario) else { panic!() };
            assert!(file.is_as_recorded(steps, &violation), "{violation:?}");
        }
    }
}

/// Gives up at its eighth tick of 100 ms, unless a timer of 5 s has fired.
#[data(Saved)]
struct Impatient;

#[data(Saved, Copy)]
enum Alarm {
    Tick,
    Slow,
}

impl Protocol for Impatient {
    /// The number of ticks, and whether it is done.
    type State = (u8, bool);
    type Message = Nothing;
    type Timer = Alarm;
    type Input = Nothing;
    type Event = Nothing;

    fn start(&self, out: &mut Outbox<Self>) -> (u8, bool) {
        out.set_timer(Alarm::Tick, 100.ms());
        out.set_timer(Alarm::Slow, 5.s());
        (0, false)
    }

    fn on_message(&self, _: &mut (u8, bool), _: NodeId, _: Nothing, _: &mut Outbox<Self>) {}

    fn on_timeout(&self, (ticks, is_done): &mut (u8, bool), alarm: Alarm, out: &mut Outbox<Self>) {
        match alarm {
            Alarm::Slow => *is_done = *ticks < 8,
            Alarm::Tick if *ticks < 8 => {
                *ticks += 1;
                out.set_timer(Alarm::Tick, 100.ms());
            }
            Alarm::Tick => {} // It has given up.
        }
    }
}

#[test]
fn a_timer_is_overtaken_as_often_as_the_delays_allow() {
    let done = Invariant::<Impatient>::recovers("done", "", config(), |_, nodes| {
        require(nodes[0].state.1, "it is not")
    });
    let scenario =
        Scenario::new("impatient", Impatient, 1).timer("all", |_| true, TimerBound::Times(0));
    scenario.invariant(done).explore().assert_violates("done");
}
