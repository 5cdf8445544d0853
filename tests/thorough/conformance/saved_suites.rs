//! A saved suite is whole or refused. A part of it could pass a wrong system.

use std::fs;

use splitbrain::conformance::{Handlers, Suite};
use splitbrain::{Faults, NodeId, Nothing, Outbox, Protocol, Scenario, To, data};
use test_support::files::{contents, read_text};
use test_support::golden::pin;

#[data(Saved)]
struct Counter {
    forgets: bool,
}

#[data(Saved)]
enum Request {
    Add,
    Clear,
}

impl Protocol for Counter {
    type State = u8;
    type Message = Nothing;
    type Timer = Nothing;
    type Input = Request;
    type Event = u8;

    fn start(&self, _: &mut Outbox<Self>) -> u8 {
        0
    }

    fn on_input(&self, count: &mut u8, request: Request, out: &mut Outbox<Self>) {
        *count = if request == Request::Add { *count + 1 } else { 0 };
        out.emit(*count);
    }

    fn on_message(&self, _: &mut u8, _: NodeId, _: Nothing, _: &mut Outbox<Self>) {}

    fn restart(&self, count: &u8, _: &mut Outbox<Self>) -> u8 {
        if self.forgets { 0 } else { *count }
    }
}

fn passes(suite: &Suite, forgets: bool) -> bool {
    let run = || suite.assert_passes(|test| Handlers::new(Counter { forgets }, test.nodes));
    std::panic::catch_unwind(std::panic::AssertUnwindSafe(run)).is_ok()
}

/// Returns a suite whose last test alone finds that a node forgets.
fn suite() -> Suite {
    let scenario = Scenario::new("counter", Counter { forgets: false }, 1)
        .client([(To::Node(NodeId(0)), Request::Add)])
        .client([(To::Node(NodeId(0)), Request::Clear)])
        .faults(Faults { crashes: 1, restarts: 1, ..Faults::NONE });
    let suite = scenario.generate_tests().suite;
    assert!(passes(&suite, false) && !passes(&suite, true), "the whole suite finds the bug");
    suite
}

#[test]
fn a_suite_whose_save_has_failed_does_not_pass() {
    let folder = tempfile::tempdir().expect("a folder");
    // `runs` is a file here, so the save fails after its first test.
    fs::write(folder.path().join("runs"), "").expect("written");
    assert!(suite().save(&folder).is_err());
    assert!(Suite::load(&folder).is_err());
}

#[test]
fn a_failed_save_leaves_the_earlier_suite() {
    let (folder, mut suite) = (tempfile::tempdir().expect("a folder"), suite());
    suite.save(&folder).expect("it is saved");
    fs::remove_dir_all(folder.path().join("runs")).expect("removed");
    fs::write(folder.path().join("runs"), "").expect("written");
    let before = contents(folder.path());
    suite.tests.truncate(1);
    assert!(suite.save(&folder).is_err());
    assert_eq!(contents(folder.path()), before);
    assert!(!passes(&Suite::load(&folder).expect("it is whole"), true));
}

#[test]
fn a_suite_that_lacks_a_test_is_refused_until_it_is_saved_again() {
    let (folder, suite) = (tempfile::tempdir().expect("a folder"), suite());
    suite.save(&folder).expect("it is saved");
    fs::remove_file(folder.path().join("tests/002.json")).expect("removed");
    pin(&Suite::load(&folder).unwrap_err());
    suite.save(&folder).expect("it is saved");
    assert!(!passes(&Suite::load(&folder).expect("it is whole"), true));
}

#[test]
fn a_suite_that_was_partly_replaced_is_refused_until_it_is_saved_again() {
    let (folder, suite) = (tempfile::tempdir().expect("a folder"), suite());
    // The save must remove this, and cannot.
    let obstacle = folder.path().join("missed-goals.txt");
    fs::create_dir(&obstacle).expect("a folder");
    assert!(suite.save(&folder).is_err());
    fs::remove_dir(obstacle).expect("removed");
    pin(&Suite::load(&folder).unwrap_err());
    suite.save(&folder).expect("it is saved");
    assert!(!passes(&Suite::load(&folder).expect("it is whole"), true));
}

#[test]
fn a_suite_without_a_list_loads_whole_and_other_files_outlive_it() {
    let (folder, mut suite) = (tempfile::tempdir().expect("a folder"), suite());
    suite.save(&folder).expect("it is saved");
    fs::remove_file(folder.path().join("splitbrain-suite.txt")).expect("removed");
    let own = ["README", "tests/main.rs", "runs/notes.json"].map(|it| folder.path().join(it));
    own.iter().for_each(|path| fs::write(path, "mine").expect("written"));
    assert_eq!(Suite::load(&folder).expect("it loads").tests.len(), suite.tests.len());

    suite.tests.truncate(1);
    suite.save(&folder).expect("it is saved");
    assert_eq!(Suite::load(&folder).expect("it loads").tests.len(), 1);
    assert_eq!(own.map(read_text), ["mine"; 3]);
}
