//! The run after faults stop that a file stores: a replay checks it, and searches only if it does not apply.

use std::cell::Cell;

use splitbrain::counterexample::Counterexample;
use splitbrain::engine::Replay;
use splitbrain::testing::assert_reproduces;
use test_support::child::in_child;
use test_support::golden::{line_with, panic_message};

use super::*;

thread_local! {
    /// The number of handler calls on this thread.
    static CALLS: Cell<usize> = const { Cell::new(0) };
}

/// n0 and n1 pass a ball forever, with a pause at n0. n2 only ticks.
#[data(Saved, Copy)]
struct Rally {
    /// The number of alternatives for n1. All but the first end the rally.
    choices: u32,
    /// Whether n0 counts the rounds.
    counts: bool,
    /// The delays of the pause and of the tick, in seconds.
    delays: [u64; 2],
}

const RALLY: Rally = Rally { choices: 2, counts: false, delays: [1, 1] };

#[data(Default)]
struct Player {
    is_done: bool,
    is_odd: bool,
    rounds: u32,
}

impl Protocol for Rally {
    type State = Player;
    type Message = ();
    type Timer = ();
    type Input = Nothing;
    type Event = Nothing;

    fn start(&self, out: &mut Outbox<Self>) -> Player {
        if out.me() != NodeId(1) {
            out.set_timer((), self.delays[out.me().index() / 2].s());
        }
        Player::default()
    }

    fn on_timeout(&self, player: &mut Player, _: (), out: &mut Outbox<Self>) {
        CALLS.set(CALLS.get() + 1);
        if out.me() == NodeId(0) {
            player.rounds += u32::from(self.counts);
            out.send(NodeId(1), ());
        } else {
            out.set_timer((), self.delays[1].s());
        }
    }

    fn on_message(&self, player: &mut Player, _: NodeId, _: (), out: &mut Outbox<Self>) {
        CALLS.set(CALLS.get() + 1);
        if out.me() == NodeId(0) {
            return out.set_timer((), self.delays[0].s());
        }
        player.is_odd ^= true;
        player.is_done |= out.choose(self.choices) > 0;
        out.send(NodeId(0), ());
    }
}

fn rally_until(rally: Rally, timeouts: u16, is_over: fn(&Player) -> bool) -> Scenario<Rally> {
    let config = RecoveryConfig { timeouts, ..RecoveryConfig::default() };
    let ends =
        Invariant::<Rally>::recovers_capturing("ends", "It ends.", config, move |_, nodes| {
            require(is_over(&nodes[1].state), "it goes on")
        });
    Scenario::new("rally", rally, 3).depth(2).invariant(ends)
}

fn rally(rally: Rally) -> Scenario<Rally> {
    rally_until(rally, 30, |player| player.is_done)
}

fn found(rules: Rally) -> Counterexample<Rally> {
    let json = rally(rules).explore().assert_violates("ends").to_json();
    Counterexample::parse(&json, "bug.json").unwrap()
}

fn folder_with(file: &Counterexample<Rally>) -> tempfile::TempDir {
    let folder = tempfile::tempdir().unwrap();
    file.save(&folder.path().join("bug.json")).unwrap();
    folder
}

/// Returns the result of a replay, and its number of handler calls.
fn counted(file: &Counterexample<Rally>, scenario: &Scenario<Rally>) -> (Replay<Rally>, usize) {
    CALLS.set(0);
    (file.replay(scenario), CALLS.get())
}

#[track_caller]
fn assert_rejected(file: &Counterexample<Rally>, scenario: Scenario<Rally>, why: &str) {
    let message = panic_message(|| assert_reproduces(folder_with(file), &[scenario]));
    assert!(line_with(&message, "run after faults stop does not apply").contains(why), "{message}");
}

#[test]
fn a_replay_takes_only_the_stored_steps() {
    let rules = Rally { choices: 200, ..RALLY };
    let file = found(rules);
    let run = file.continuation.clone().unwrap();
    assert!(run.loop_start.is_some());
    let (replay, calls) = counted(&file, &rally(rules));
    assert!(calls <= file.steps.len() + 2 * run.steps.len(), "{calls} calls");

    let (searched, calls) = counted(&Counterexample { continuation: None, ..file }, &rally(rules));
    assert!(calls > 200 && searched == replay, "{calls} calls: {searched:?}");
}

#[test]
fn an_edited_loop_is_rejected() {
    let edited = |steps: Vec<Step<Rally>>, loop_start| {
        let mut file = found(RALLY);
        let run = file.continuation.as_mut().unwrap();
        (run.steps, run.loop_start) = (steps, loop_start);
        file
    };
    let round = |node: u8, choice| {
        let deliver = |from| Act::Deliver { from: NodeId(from), message: () };
        [
            Step::new(NodeId(0), Act::Timeout(())),
            Step { choices: vec![choice], ..Step::new(NodeId(1), deliver(0)) },
            Step::new(NodeId(0), deliver(1)),
            Step::new(NodeId(node), Act::Timeout(())),
        ]
    };
    let with_loop = |cycle| edited(cycle, Some(0));
    let fair = [round(2, 0), round(2, 0)].concat();
    let by_hand = with_loop(fair.clone());
    assert!(by_hand.steps.is_empty());
    assert_reproduces(folder_with(&by_hand), &[rally(RALLY)]);

    let without =
        |node| Vec::from_iter(fair.iter().filter(|it| (it.node == NodeId(2)) != node).cloned());
    for (file, why) in [
        (with_loop(without(true)), "its loop is unfair"),
        (with_loop(without(false)), "its loop is unfair"),
        (with_loop(round(2, 0).to_vec()), "its loop does not close"),
        (with_loop([round(2, 0), round(2, 1)].concat()), "the property is met after its step 6"),
        (with_loop([&fair[..], &fair[3..4]].concat()), "its timers do not keep their delays"),
        (with_loop(round(9, 0).to_vec()), "its step 4"),
        (edited(fair.clone(), None), "it neither ends nor loops"),
        (edited(fair.clone(), Some(usize::MAX)), "its loop does not close"),
    ] {
        assert_rejected(&file, rally(RALLY), why);
    }
}

#[test]
fn a_search_decides_after_an_edit_of_the_model() {
    let file = found(RALLY);
    assert_eq!(file.replay(&rally_until(RALLY, 30, |player| player.is_odd)), Replay::RanToEnd);

    let slower = rally(Rally { delays: [1, 2], ..RALLY });
    let Replay::Breaks { steps, violation } = file.replay(&slower) else { panic!("it is fixed") };
    assert!(!file.is_as_recorded(steps, &violation));
}

#[test]
fn every_renderer_draws_the_stored_run() {
    let mut file = found(RALLY);
    let run = file.continuation.as_mut().unwrap();
    run.steps.extend_from_within(run.loop_start.unwrap()..);
    let (length, scenario) = (file.steps.len() + run.steps.len(), rally(RALLY));

    let ending = "forever (16 steps)";
    assert_eq!(file.render(&scenario).steps.len(), length);
    assert!(file.diagram(&scenario).heading().contains(ending));
    assert!(file.to_svg(&scenario, &explain::Highlights::default()).contains(ending));
    let itf: serde_json::Value = file.to_itf(&scenario).parse().unwrap();
    assert_eq!(itf["states"].as_array().unwrap().len(), length + 1);

    let model: &dyn catalog::AnyModel = &catalog::Scenarios::new("rally").check(scenario);
    let page = model.play_file(&file.to_json(), "bug.json").unwrap();
    assert_eq!(page.look("").recorded.len(), length);
}

#[test]
fn a_refresh_adds_the_run_or_replaces_it() {
    let work = || {
        let file = found(RALLY);
        let mut unfinished = file.clone();
        unfinished.continuation.as_mut().unwrap().loop_start = None;
        for old in [Counterexample { continuation: None, ..file.clone() }, unfinished] {
            let folder = folder_with(&old);
            assert_reproduces(&folder, &[rally(RALLY)]);
            assert_eq!(Counterexample::load(&folder.path().join("bug.json")).unwrap(), file);
        }
    };
    let Some((code, printed)) = in_child(&[("SPLITBRAIN_REFRESH", "1")], work) else { return };
    assert_eq!(code, Some(0), "{printed}");
}

#[test]
fn a_stored_run_with_a_value_that_no_longer_loads_is_left_to_the_search() {
    let json = found(RALLY).to_json().replace(r#""message":null"#, r#""message":"Removed""#);
    let file = Counterexample::<Rally>::parse(&json, "bug.json").unwrap();
    let Replay::Breaks { steps, violation } = file.replay(&rally(RALLY)) else {
        panic!("it is fixed")
    };
    assert!(!file.is_as_recorded(steps, &violation));
    assert!(file.diagram(&rally(RALLY)).to_text().contains("the file's run does not apply"));
}

#[test]
fn an_undecided_run_is_stored_while_the_check_would_give_up_on_it() {
    let counting = Rally { choices: 200, counts: true, ..RALLY };
    let checked = rally(counting).explore();
    let json = checked.facts().undecided_runs[0].file().unwrap();
    let file = Counterexample::<Rally>::parse(json, "undecided.json").unwrap();
    let steps = file.steps.len() + file.continuation.as_ref().unwrap().steps.len();

    let (replay, calls) = counted(&file, &rally(counting));
    assert!(replay == Replay::RanToEnd && calls <= 2 * steps, "{calls} calls");
    assert_eq!(file.render(&rally(counting)).steps.len(), steps);

    // The same steps now loop, or are no longer all that the check takes.
    let folder = folder_with(&Counterexample {
        protocol: Rally { counts: false, ..counting },
        ..file.clone()
    });
    line_with(
        &panic_message(|| assert_reproduces(folder, &[rally(counting)])),
        "no longer undecided",
    );
    assert!(file.render(&rally_until(counting, 60, |player| player.is_done)).steps.len() > steps);
}
