//! Checks a protocol from a test, and checks what a failing assertion prints and saves.

#[path = "../examples/election.rs"]
mod election;

use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::{Path, PathBuf};

use election::scenario;
use serde::{Deserialize, Serialize};
use splitbrain::counterexample::Counterexample;
use splitbrain::engine::NoObserver;
use splitbrain::explore::{Limits, explore};
use splitbrain::simulate::{Campaign, simulate};
use splitbrain::testing::{assert_fixed, assert_reproduces};
use splitbrain::{Act, NodeId, Nothing, Outbox, Protocol, Scenario, Step, Units};

#[test]
fn three_votes_of_four_elect_one_leader() {
    scenario(3).explore().assert_holds();
    scenario(3).simulate(1_000, 1).assert_holds();
}

#[test]
fn the_example_runs() {
    election::main();
}

#[test]
fn two_votes_of_four_elect_two() {
    let found = scenario(2).explore().assert_violates("one-leader").steps.len();
    assert_eq!(found, 6, "two elections of three steps each");
    let simulated = scenario(2).simulate(1_000, 1);
    assert_eq!(simulated.assert_violates("one-leader").steps.len(), 6, "shrunk to as few");
}

/// Returns a separate folder for each test.
fn folder(name: &str) -> PathBuf {
    let folder = Path::new(env!("CARGO_TARGET_TMPDIR")).join(name);
    if folder.exists() {
        std::fs::remove_dir_all(&folder).expect("the folder of the last run");
    }
    std::fs::create_dir_all(&folder).expect("a folder");
    folder
}

/// Returns the message with which `work` panics.
fn panic_message(work: impl FnOnce()) -> String {
    let panic = catch_unwind(AssertUnwindSafe(work)).expect_err("it should panic");
    *panic.downcast::<String>().expect("a panic with a sentence")
}

#[test]
fn a_failing_assertion_prints_the_trace_and_saves_it() {
    let message = panic_message(|| scenario(2).explore().assert_holds());
    for part in [
        "`one-leader` is violated: term 1 has two leaders: n0, then n2",
        "At most one node is ever elected.",
        "found by exploration, 6 steps (shortest)",
        "n0: timeout ()",
        "replay it: splitbrain::testing::assert_reproduces(",
    ] {
        assert!(message.contains(part), "`{part}` is missing in:\n{message}");
    }
    let saved = message.lines().find_map(|line| line.strip_prefix("saved as ")).expect("its path");
    let file = Counterexample::<election::Election>::load(Path::new(saved)).expect("a valid file");
    assert_eq!(file.invariant, "one-leader");
    assert_eq!(
        message.matches("timeout ()").count(),
        2,
        "once for each of two elections:\n{message}"
    );
    let diagram =
        message.lines().find_map(|line| line.strip_prefix("diagram:   ")).expect("its path");
    assert!(std::fs::read_to_string(diagram).expect("a picture").starts_with("<svg"));
    let played = message.lines().find_map(|line| line.strip_prefix("play it:")).expect("its page");
    let (page, _) = played.trim().split_once(',').expect("a path");
    let page = std::fs::read_to_string(page).expect("a page");
    assert!(page.contains("id=\"recording\">{\"model\":\"") && page.contains("timeout ()"));
}

#[test]
fn asserting_the_wrong_invariant_names_the_violated_one() {
    let message = panic_message(|| {
        scenario(2).explore().assert_violates("no-panic");
    });
    assert!(
        message.starts_with("`no-panic` should be violated, but another invariant is"),
        "{message}"
    );
    let message = panic_message(|| {
        scenario(3).explore().assert_violates("one-leader");
    });
    assert!(message.contains("holds exhaustively within these bounds"), "{message}");
}

#[test]
fn an_unknown_invariant_name_does_not_pass() {
    let message = panic_message(|| {
        scenario(2).explore().assert_violates("one-leeder");
    });
    let expected = "`election` has no invariant `one-leeder`; perhaps you mean `one-leader`; choose \
                    one of: one-leader, no-panic, deterministic";
    assert_eq!(message, expected);
    let only = Some("one-leeder".to_string());
    let limits = Limits { only: only.clone(), ..Limits::default() };
    let campaign = Campaign { only, ..Campaign::new(1, 1) };
    assert_eq!(explore(&scenario(2), &limits, &mut NoObserver).expect_err("no name"), expected);
    let refused = simulate(&scenario(2), &campaign, &mut NoObserver);
    assert_eq!(refused.expect_err("no name"), expected);
}

/// A protocol that sets a timer but has no timeout handler.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
struct Forgetful;

impl Protocol for Forgetful {
    type State = ();
    type Message = Nothing;
    type Timer = u8;
    type Input = Nothing;
    type Event = Nothing;

    fn start(&self, out: &mut Outbox<Self>) {
        out.set_timer(7, 1.s());
    }

    fn on_message(&self, (): &mut (), _: NodeId, message: Nothing, _: &mut Outbox<Self>) {
        match message {}
    }
}

#[test]
fn a_missing_handler_is_reported() {
    let message =
        panic_message(|| Scenario::new("forgetful", Forgetful, 1).explore().assert_holds());
    for part in [
        "the timer 7 fired at n0, which has no handler: write `fn on_timeout(&self, state: &mut ",
        "in `impl Protocol for all::assertions::Forgetful`",
    ] {
        assert!(message.contains(part), "`{part}` is missing in:\n{message}");
    }
}

#[test]
fn a_folder_of_counterexamples_reproduces_until_it_is_fixed() {
    let folder = folder("reproduces");
    let checked = scenario(2).explore();
    let (_, file) = checked.counterexample.as_ref().expect("it is violated");
    file.save(&folder.join("two-leaders.json")).expect("saved");

    // The file replays with its saved configuration, and with the scenario's.
    assert_reproduces(&folder, &[scenario(3)]);
    assert_fixed(&folder, &[scenario(3)]);
    let message = panic_message(|| assert_fixed(&folder, &[scenario(2)]));
    assert!(message.contains("still violates `one-leader` after step 6"), "{message}");
}

#[test]
fn a_file_whose_steps_no_longer_replay_does_not_prove_a_fix() {
    let checked = scenario(2).explore();
    let (_, valid) = checked.counterexample.as_ref().expect("it is violated");
    let mut without_cause = valid.clone();
    without_cause.steps.remove(0);
    let mut shifted = valid.clone();
    let arrives = |step: &Step<election::Election>| matches!(step.act, Act::Deliver { .. });
    let first = shifted.steps.iter().position(arrives).expect("a message arrives");
    shifted.steps.insert(first + 1, shifted.steps[first].clone());
    for (name, file, expected) in [
        ("without-cause", without_cause, "the file is stale: step 1"),
        ("shifted", shifted, "another run of 6 steps still violates `one-leader`"),
    ] {
        let folder = folder(name);
        file.save(&folder.join("one.json")).expect("saved");
        let message = panic_message(|| assert_fixed(&folder, &[scenario(2)]));
        assert!(message.contains(expected), "{name}: {message}");
    }
}

#[test]
fn a_folder_without_a_matching_counterexample_fails() {
    let folder = folder("empty");
    let message = panic_message(|| assert_reproduces(&folder, &[scenario(2)]));
    assert!(message.contains("no counterexamples (*.json)"), "{message}");
    std::fs::write(folder.join("one.json"), "{}").expect("written");
    let message = panic_message(|| assert_reproduces(&folder, &[scenario(2)]));
    assert!(message.contains("missing field `format`"), "{message}");
}

#[test]
fn failing_checks_with_the_same_name_save_separate_files() {
    let saved = |elections| {
        let message = panic_message(|| scenario(elections).explore().assert_holds());
        message.lines().find_map(|line| line.strip_prefix("saved as ")).expect("a path").to_string()
    };
    let simulated = panic_message(|| scenario(2).simulate(2_000, 1).assert_holds());
    assert!(simulated.contains("saved as ") && !simulated.contains(&saved(2)), "{simulated}");
    assert_eq!(saved(2), saved(2), "the same counterexample is saved once");
}
