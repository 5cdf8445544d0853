//! A beginner's mistakes, invalid flags, and the limits on output.

use splitbrain::Verdict;
use splitbrain_maelstrom::Property::*;
use splitbrain_maelstrom::{Error, Report};
use test_support::golden::pin;

use crate::{NODE, ONE_ECHO, assert_holds, assert_violates, test, test_node, try_test};

/// Sends one `echo` to a node with a mistake.
fn run(mistake: &str) -> Report {
    test("tests/mistakes.py", &format!("{ONE_ECHO} {mistake}"))
}

#[test]
fn each_mistake_has_a_plain_message() {
    assert_holds(&run("none"));
    for (mistake, property) in [
        ("text", ValidMessages),
        ("wrong-dest", ValidMessages),
        ("unflushed", Initialized),
        ("no-init-ok", Initialized),
        ("no-in-reply-to", InReplyTo),
        ("wrong-in-reply-to", InReplyTo),
        ("wrong-type", ValidReplies),
        ("exit", NoCrash),
    ] {
        let report = run(mistake);
        assert_violates(&report, property);
        pin(&report.result);
    }
}

#[test]
fn a_second_reply_must_be_valid_too() {
    assert_violates(&run("second-reply --time-limit 1"), ValidReplies);
}

#[test]
fn final_reads_wait_for_a_slow_network() {
    assert_holds(&test_node("broadcast", "--latency 12s --rate 5"));
}

#[test]
fn an_exception_is_shown() {
    for (mistake, name) in [("exception", "KeyError"), ("missing-module", "ModuleNotFoundError")] {
        assert!(assert_violates(&run(mistake), NoCrash).trace.contains(name));
    }
}

#[test]
fn shrinking_does_not_replace_an_exception_with_another() {
    let report = run("two-exceptions --node-count 3 --shrink-tries 20");
    assert!(assert_violates(&report, NoCrash).trace.contains("KeyError"));
}

#[test]
fn requests_wait_for_a_slow_start() {
    assert_holds(&run("slow-start"));
}

#[test]
fn a_file_that_is_not_executable_is_an_error() {
    assert!(matches!(try_test("lesson/node.py", ""), Err(Error::Executable(_))));
    assert!(matches!(try_test("lesson/missing.py", ""), Err(Error::Options(_))));
    assert!(matches!(try_test("lesson", ""), Err(Error::Options(_))));
}

#[test]
#[ignore = "slow"]
fn a_line_may_have_16_mib() {
    assert_holds(&run("longest-line"));
}

#[test]
fn too_much_output_ends_the_run() {
    for mistake in ["longer-line", "flood", "endless-exchange --max-output 1"] {
        let result = run(mistake).result;
        assert!(matches!(result, Verdict::Inconclusive { .. }), "{mistake}");
        pin(&result);
    }
}

#[test]
fn invalid_flags_are_errors() {
    for flags in [
        "--node-count 0",
        "--node-count 251",
        "--nodes a,a",
        "--nodes c1",
        "--concurrency 0",
        "--concurrency many",
        "--rate NaN",
        "--rate 100000",
        "--time-limit 0",
        "--availability 2",
        "--key-count 0",
        "--nemesis fire",
        "--consistency-models eventual",
    ] {
        assert!(matches!(try_test(NODE, flags), Err(Error::Options(_))), "{flags}");
    }
}

#[test]
fn jepsens_flags_are_accepted() {
    let report = test_node("echo", "--no-ssh --username me --test-count 2 --log-net-send");
    assert_holds(&report);
    assert_eq!([report.notes.len(), report.runs.len()], [2, 2]);
    let requests = report.runs[1].operations.count as usize + report.nodes;
    assert_eq!(report.log.lines().count(), 2 * requests);
    assert_eq!(test(NODE, "-w g-set --nodes n1,n2 --time-limit 2 g-set").nodes, 2);
}
