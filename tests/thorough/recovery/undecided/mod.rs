//! A run that leaves a liveness property undecided has a cause, a short diagram and a file.

mod campaigns;
pub(crate) mod scheduler;

use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::{Path, PathBuf};

use splitbrain::catalog::{AnyModel, Scenarios};
use splitbrain::counterexample::Counterexample;
use splitbrain::report::UndecidedRun;
use splitbrain::testing::{CheckOptions, Checked, WarningKind, assert_fixed, assert_reproduces};
use splitbrain::*;

const CLIENT: NodeId = NodeId(0);
const SERVER: NodeId = NodeId(1);

/// A client polls until an export is ready, with a new id for each request.
#[data(Saved)]
struct Export {
    /// The bug: the server never finishes.
    hangs: bool,
}

#[data(Default)]
struct State {
    last_id: u32,
    ready: bool,
    gave_up: bool,
}

#[data(Saved)]
enum Message {
    Poll(u32),
    Status(u32, bool),
}

#[data(Saved)]
enum Timer {
    Poll,
    Deadline,
}

impl Protocol for Export {
    type State = State;
    type Message = Message;
    type Timer = Timer;
    type Input = Nothing;
    type Event = Nothing;

    fn start(&self, out: &mut Outbox<Self>) -> State {
        if out.me() == CLIENT {
            out.set_timer(Timer::Poll, 1.s());
            out.set_timer(Timer::Deadline, 5.s());
        }
        State::default()
    }

    fn on_timeout(&self, state: &mut State, timer: Timer, out: &mut Outbox<Self>) {
        if timer == Timer::Deadline {
            state.gave_up = !state.ready; // It reports the delay, and keeps polling.
        } else if !state.ready {
            state.last_id += 1;
            out.send(SERVER, Message::Poll(state.last_id));
            out.set_timer(Timer::Poll, 1.s());
        }
    }

    fn on_message(&self, state: &mut State, from: NodeId, msg: Message, out: &mut Outbox<Self>) {
        match msg {
            Message::Poll(id) => out.send(from, Message::Status(id, !self.hangs)),
            Message::Status(id, ready) => state.ready |= ready && id == state.last_id,
        }
    }
}

fn scenario(hangs: bool) -> Scenario<Export> {
    Scenario::new("export", Export { hangs }, 2).names(&["client", "server"]).invariant(finishes())
}

fn finishes() -> Invariant<Export> {
    Invariant::<Export>::recovers(
        "finishes",
        "The export finishes.",
        RecoveryConfig::default(),
        |_, nodes| {
            if nodes[0].state.ready { Ok(()) } else { violated("it is not ready") }
        },
    )
}

fn options() -> CheckOptions {
    CheckOptions::new().budget(0.02)
}

fn panic_message(assertion: impl FnOnce()) -> String {
    *catch_unwind(AssertUnwindSafe(assertion)).unwrap_err().downcast::<String>().unwrap()
}

#[track_caller]
fn undecided<P: Saved>(checked: &Checked<P>) -> &UndecidedRun {
    assert_eq!(checked.verdict.exit_code(), 3, "{}", checked.verdict);
    checked.facts().undecided_runs.first().unwrap()
}

fn file_of<P: Saved>(checked: &Checked<P>) -> Counterexample<P> {
    Counterexample::parse(undecided(checked).file().unwrap(), "undecided.json").unwrap()
}

/// Saves the file in a new folder, and returns that.
fn keep<P: Saved>(name: &str, file: &Counterexample<P>) -> PathBuf {
    let folder = Path::new(env!("CARGO_TARGET_TMPDIR")).join("undecided").join(name);
    let _ = std::fs::remove_dir_all(&folder);
    file.save(&folder.join("run.json")).unwrap();
    folder
}

#[test]
fn a_hang_with_growing_ids_is_undecided_and_has_a_short_saved_run() {
    let hangs = scenario(true);
    for checked in [hangs.check_using(&options()), hangs.simulate(3, 1)] {
        let run = undecided(&checked);
        assert!(run.cause.starts_with("it is still not ready after "), "{}", run.cause);
        assert!(run.diagram.lines().count() <= 24, "{}", run.diagram);

        let file = file_of(&checked);
        assert!(file.is_undecided() && checked.counterexample.is_none());
        assert_eq!(file.steps.len(), 0);
        assert_eq!(file.diagram(&hangs).to_text(), run.diagram);
        assert!(file.diagram(&hangs).heading().contains("finishes is undecided"));

        let message = panic_message(|| checked.assert_no_violation());
        let cause = "inconclusive: `finishes` is undecided: it is still not ready after ";
        assert!(message.starts_with(cause), "{message}");
        assert!(message.contains("export-finishes-undecided"), "{message}");
        assert!(message.contains("`last_id` of client keeps growing"), "{message}");
        assert!(!checked.verdict.to_string().contains("growing"), "{}", checked.verdict);
    }
}

#[test]
fn the_first_line_names_an_unreached_goal() {
    let goal = Goal::<Export>::node("ready", "The export is ready.", |node| node.state.ready);
    let checked =
        Scenario::new("export", Export { hangs: true }, 2).goal(goal).check_using(&options());

    let message = panic_message(|| checked.assert_no_violation());
    assert_eq!(message.lines().next(), Some("inconclusive: the goal `ready` was never reached"));
    assert_eq!(checked.to_string(), message);
}

#[test]
fn the_file_of_an_undecided_run_is_neither_a_violation_nor_fixed() {
    let file = file_of(&scenario(true).simulate(3, 1));
    let folder = keep("hang", &file);
    assert_reproduces(&folder, &[scenario(true)]);

    let message = panic_message(|| assert_fixed(&folder, &[scenario(true)]));
    assert!(message.contains("it is still not ready"), "{message}");

    let model: &dyn AnyModel = &Scenarios::new("export").check(scenario(true));
    let replayed = model.replay(&file.to_json(), "run.json", false).unwrap();
    assert_eq!(replayed.result.exit_code(), 3, "{}", replayed.result);
    assert!(replayed.result.to_string().contains("it is still not ready"), "{}", replayed.result);
}

#[test]
fn the_file_of_an_undecided_run_notices_a_fix() {
    let mut file = file_of(&scenario(true).simulate(3, 1));
    file.protocol.hangs = false;
    let folder = keep("fixed", &file);
    let message = panic_message(|| assert_reproduces(&folder, &[scenario(false)]));
    assert!(message.contains("no longer undecided"), "{message}");

    let polls = |timer: &Timer| *timer == Timer::Poll;
    assert_fixed(&folder, &[scenario(false).timer("polls", polls, settings::TimerBound::Times(2))]);
}

#[test]
fn a_deadline_that_only_a_goal_needs_is_reported() {
    let goal = Goal::<Export>::node("late", "The deadline passes.", |node| node.state.gave_up);
    let checked = scenario(false).goal(goal).check_using(&options().knockouts());
    checked.assert_no_violation();

    let [warning] = checked.warnings() else { panic!("{checked}") };
    assert_eq!((warning.kind(), warning.timers()), (WarningKind::UnneededTimer, &["Deadline"][..]));
    assert!(warning.message().ends_with("only the goal `late` was not reached"), "{warning}");
}

#[test]
#[ignore = "slow"]
fn a_knockout_that_hangs_says_which_property_probably_needs_it() {
    let checked = scheduler::scenario(3.s()).check_using(&options().knockouts());
    checked.assert_no_violation();

    let text = Vec::from_iter(checked.to_string().split_whitespace()).join(" ");
    let note = "the knockout of the timer `Work` is undecided, but `all-done` probably needs it: \
                without it, job ";
    assert!(text.contains(note), "{checked}");
    assert!(checked.warnings().iter().all(|warning| warning.timers() != ["Work"]));
}

#[test]
fn a_lease_shorter_than_a_heartbeat_fits_on_a_screen_and_names_its_file() {
    let checked = scheduler::scenario(300.ms()).check_using(&CheckOptions::new().budget(0.1));
    assert!(undecided(&checked).cause.starts_with("job 1 is still "));
    assert!(file_of(&checked).steps.len() <= 12);

    let message = panic_message(|| checked.assert_no_violation());
    let height: usize = message.lines().map(|line| line.chars().count().div_ceil(100).max(1)).sum();
    assert!(height <= 60, "{height} lines:\n{message}");
    assert!(message.contains("scheduler-all-done-undecided"), "{message}");
}
