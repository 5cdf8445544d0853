//! A folder of regression files after a refactoring.

use std::collections::BTreeSet;
use std::fs;
use std::path::PathBuf;
use std::sync::Mutex;

use splitbrain::counterexample::Counterexample;
use splitbrain::testing::{assert_fixed, assert_reproduces};
use splitbrain::{Invariant, NodeId, Nothing, Outbox, Protocol, Scenario, To, data, violated};
use tempfile::TempDir;
use test_support::child::in_child;
use test_support::golden::{line_with, panic_message};

/// n0 passes each job to n1, which must never run one.
#[data(Saved)]
struct Jobs;

#[data(Saved)]
enum Message {
    Offer(u8),
    #[serde(alias = "Start")]
    Run(u8),
}

/// A version of the code. It is no part of the configuration, which a file would restore.
#[derive(Clone, Copy)]
enum Code {
    Original,
    /// A job is offered first.
    Offers,
    /// As `Offers`, and n1 then panics.
    Panics,
    Fixed,
}

/// Each test has a process of its own.
static CODE: Mutex<Code> = Mutex::new(Code::Original);

fn code() -> Code {
    *CODE.lock().unwrap()
}

impl Protocol for Jobs {
    type State = u8;
    type Message = Message;
    type Timer = Nothing;
    type Input = u8;
    type Event = Nothing;

    fn start(&self, _: &mut Outbox<Self>) -> u8 {
        0
    }

    fn on_input(&self, _: &mut u8, job: u8, out: &mut Outbox<Self>) {
        match code() {
            Code::Original => out.send(NodeId(1), Message::Run(job)),
            Code::Offers | Code::Panics | Code::Fixed => out.send(NodeId(0), Message::Offer(job)),
        }
    }

    fn on_message(&self, ran: &mut u8, _: NodeId, message: Message, out: &mut Outbox<Self>) {
        match (message, code()) {
            (Message::Offer(_), Code::Fixed) => {}
            (Message::Offer(job), _) => out.send(NodeId(1), Message::Run(job)),
            (Message::Run(_), Code::Panics) => panic!("no such job"),
            (Message::Run(job), _) => *ran = job,
        }
    }
}

fn scenarios() -> [Scenario<Jobs>; 3] {
    [1, 2, 3].map(|job| {
        let idle =
            Invariant::<Jobs>::nodes("idle", "No job runs.", |_, nodes| match nodes[1].state {
                0 => Ok(()),
                job => violated(format!("job {job} ran")),
            });
        let requests = [(To::Node(NodeId(0)), job)];
        Scenario::new(&format!("job{job}"), Jobs, 2).client(requests).invariant(idle)
    })
}

fn path(folder: &TempDir, job: usize) -> PathBuf {
    folder.path().join(format!("file{job}.json"))
}

/// Saves a file for each job, and then changes the code.
fn saved_before(code: Code) -> TempDir {
    let folder = tempfile::tempdir().unwrap();
    *CODE.lock().unwrap() = Code::Original;
    for (index, scenario) in scenarios().iter().enumerate() {
        scenario.explore().assert_violates("idle").save(&path(&folder, index + 1)).unwrap();
    }
    *CODE.lock().unwrap() = code;
    folder
}

fn texts(folder: &TempDir) -> [String; 3] {
    [1, 2, 3].map(|job| fs::read_to_string(path(folder, job)).unwrap())
}

fn edit(folder: &TempDir, job: usize, old: &str, new: &str) {
    let text = &texts(folder)[job - 1];
    assert!(text.contains(old), "{text}");
    fs::write(path(folder, job), text.replace(old, new)).unwrap();
}

/// Runs `work` in a process of its own, where it must pass. Returns what it has printed.
fn with_refresh(value: &str, work: impl FnOnce()) -> Option<String> {
    let variables = [
        ("SPLITBRAIN_REFRESH", value),
        ("SPLITBRAIN_BUDGET", "0.01"),
        ("RUST_TEST_NOCAPTURE", "1"),
    ];
    let (code, printed) = in_child(&variables, work)?;
    assert_eq!(code, Some(0), "{printed}");
    Some(printed)
}

fn refreshing(work: impl FnOnce()) -> Option<String> {
    with_refresh("1", work)
}

fn not_refreshing(work: impl FnOnce()) -> Option<String> {
    with_refresh("0", work)
}

#[test]
fn one_run_names_every_outdated_file() {
    not_refreshing(|| {
        let folder = saved_before(Code::Offers);
        let before = texts(&folder);
        let message = panic_message(|| assert_reproduces(&folder, &scenarios()));
        line_with(&message, "3 of 3 files fail");
        for job in 1..=3 {
            assert!(line_with(&message, &format!("file{job}.json")).contains("cannot happen"));
        }
        line_with(&message, "SPLITBRAIN_REFRESH=1");
        assert_eq!(texts(&folder), before);
    });
}

#[test]
fn one_run_names_every_file_that_is_not_fixed_or_does_not_load() {
    not_refreshing(|| {
        let folder = saved_before(Code::Original);
        fs::copy(path(&folder, 3), path(&folder, 4)).unwrap();
        edit(&folder, 1, r#""idle""#, r#""lazy""#);
        let message = panic_message(|| assert_fixed(&folder, &scenarios()));
        line_with(&message, "4 of 4 files fail");
        assert!(line_with(&message, "file1.json").contains("`lazy`"));
        for job in 2..=4 {
            line_with(&message, &format!("file{job}.json: still violates"));
        }
    });
}

#[test]
fn a_merge_conflict_is_called_that() {
    not_refreshing(|| {
        let folder = saved_before(Code::Original);
        let reason = r#"  "reason": "job 2 ran","#;
        edit(
            &folder,
            2,
            reason,
            &format!("<<<<<<< HEAD\n{reason}\n=======\n{reason}\n>>>>>>> topic"),
        );
        let message = panic_message(|| assert_reproduces(&folder, &scenarios()));
        assert!(line_with(&message, "merge conflict").contains("file2.json, line 10"), "{message}");
    });
}

#[test]
fn a_refresh_finds_each_violation_again() {
    let work = || {
        let folder = saved_before(Code::Offers);
        let before = texts(&folder);
        assert_reproduces(&folder, &scenarios());
        assert_eq!(texts(&folder), before);

        (1..=3).for_each(|job| fs::remove_file(path(&folder, job)).unwrap());
        let paths =
            BTreeSet::from_iter(fs::read_dir(&folder).unwrap().map(|it| it.unwrap().path()));
        assert_eq!(paths.len(), 3);
        for (path, scenario) in paths.iter().zip(scenarios()) {
            let file = Counterexample::<Jobs>::load(path).unwrap();
            assert_eq!(file.steps, scenario.explore().assert_violates("idle").steps);
        }
    };
    let Some(printed) = refreshing(work) else { return };
    line_with(&printed, "was: after step 2: job 3 ran");
    line_with(&printed, "now: after step 3: job 3 ran");
    assert_eq!(printed.matches("they agree, so remove").count(), 3, "{printed}");
}

#[test]
fn a_refresh_advises_removal_only_if_the_reasons_agree() {
    let work = || {
        let folder = saved_before(Code::Offers);
        edit(&folder, 1, "job 1 ran", "job 1 was lost");
        edit(&folder, 2, r#""idle""#, r#""lazy""#);
        let before = texts(&folder);
        line_with(&panic_message(|| assert_reproduces(&folder, &scenarios())), "file2.json");
        assert_eq!(texts(&folder), before);
    };
    let Some(printed) = refreshing(work) else { return };
    line_with(&printed, "was: after step 2: job 1 was lost");
    assert!(line_with(&printed, "they may be two bugs").contains("file1.json"), "{printed}");
    assert!(line_with(&printed, "they agree").contains("file3.json"), "{printed}");
}

#[test]
fn a_refresh_keeps_a_file_whose_violation_is_gone() {
    refreshing(|| {
        for (code, why) in [(Code::Fixed, "no violation was found"), (Code::Panics, "no such job")]
        {
            let folder = saved_before(code);
            let before = texts(&folder);
            let message = panic_message(|| assert_reproduces(&folder, &scenarios()));
            line_with(&message, "3 of 3 files fail");
            line_with(&message, why);
            assert_eq!(texts(&folder), before);
        }
    });
}

#[test]
fn a_refresh_retires_an_alias_and_keeps_the_layout_of_other_files() {
    refreshing(|| {
        let folder = saved_before(Code::Original);
        let original = texts(&folder);
        edit(&folder, 1, r#""Run""#, r#""Start""#);
        edit(&folder, 2, "\n", "\r\n");
        let before = texts(&folder);
        assert_reproduces(&folder, &scenarios());
        assert_eq!(texts(&folder)[0], original[0]);
        assert_eq!(texts(&folder)[1..], before[1..]);
    });
}

#[test]
fn the_pass_of_a_fix_prints_the_assumptions() {
    let work = || assert_fixed(saved_before(Code::Fixed), &scenarios());
    let Some(printed) = not_refreshing(work) else { return };
    for bound in scenarios()[1].exploration_bounds() {
        assert!(line_with(&printed, "scenario `job2`").contains(&bound.to_string()));
    }
}
