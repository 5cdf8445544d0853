//! Announcing, shrinking and printing a failure.

use serde_json::Value;
use test_support::deadline::TimedCommand;

use super::sampler::{ALL_KINDS, HOLD};
use super::{Project, exit};

const FORGET: (&str, &str) = ("SERVER_BUG", "FORGET");
const MANY_CLIENTS: (&str, &str) = (r#"["c1"]"#, "['c1', 'c2', 'c3']");

#[test]
#[ignore = "slow"]
fn no_strategy_depends_on_the_number_of_threads() {
    let failing_check = ("[faults]", "[final]\ncommand = 'false'\n[faults]");
    for (edit, invariant, tries) in [
        (FORGET, "linearizable", 40),
        (("SERVER_BUG", "READ_ONLY"), "progress", 5),
        (failing_check, "final-check", 12),
    ] {
        let project = Project::new(&[edit, ALL_KINDS, MANY_CLIENTS]);
        project.write_plan(&[(150, HOLD), (300, "pause = 'c2'"), (790, "kill = 'n1'")]);
        let [one, three] = [1, 3].map(|threads| {
            let flags = format!("--plan plan.toml --shrink-tries {tries} --threads {threads}");
            project.expect(exit::VIOLATED, &format!("run cluster.toml --no-save {flags}"))
        });
        assert_eq!(one["invariant"], invariant);
        assert!(one["failure"]["tries"].as_u64() >= Some(5));
        assert_eq!(one, three);
    }
}

#[test]
#[ignore = "slow"]
fn a_longer_timeout_has_a_budget() {
    for (recovery, later) in [("2s", "stuck"), ("150s", "unknown")] {
        let project = Project::new(&[("SERVER_BUG", "READ_ONLY"), ("2s", recovery)]);
        project.write_plan(&[(300, "kill = 'n1'")]);
        let run = "run cluster.toml --plan plan.toml --threads 1 --shrink-tries 1";
        let failure = &project.expect(exit::VIOLATED, run)["failure"];
        assert_eq!(failure["counterexample"]["later"], later, "{} steps", failure["steps"]);
    }
}

#[test]
fn a_failure_is_announced_and_withdrawn_if_it_does_not_repeat() {
    for (bug, is_confirmed) in [("FORGET", true), ("RANDOM_DEVICE", false)] {
        let project = Project::new(&[("SERVER_BUG", bug)]);
        let run = "run cluster.toml --json --no-shrink --threads 1";
        let output = project.command(run).output_in_time().unwrap();
        let report: Value = serde_json::from_slice(&output.stdout).unwrap();
        let stderr = String::from_utf8(output.stderr).unwrap();
        assert!(stderr.contains("violates"), "{stderr}");
        let last = if is_confirmed { report["reason"].as_str().unwrap() } else { "not confirmed" };
        assert!(stderr.lines().any(|line| line.ends_with(last)), "{stderr}");
        assert_eq!(stderr.contains("not confirmed"), !is_confirmed, "{stderr}");
    }
}

#[test]
fn even_an_unshrunk_failure_is_printed_in_40_lines() {
    let project = Project::new(&[FORGET, MANY_CLIENTS]);
    project.write_plan(&[(790, "kill = 'n1'")]);
    let run = "run cluster.toml --plan plan.toml --no-shrink --no-progress --threads 1";
    let output = project.command(run).output_in_time().unwrap();
    let text = String::from_utf8([output.stderr, output.stdout].concat()).unwrap();
    assert!(text.lines().count() <= 40 && text.contains("crash (choosing"), "{text}");
}

#[test]
fn a_hold_is_shown_and_a_needless_one_is_removed() {
    let run = "run cluster.toml --plan plan.toml --runs 20";
    let is_late = |text: &str| text.contains("s earlier)");
    let needed = Project::new(&[ALL_KINDS, ("CLIENT_BUG", "FAIL_ON_TIMEOUT")]);
    needed.write_plan(&[(480, HOLD)]);
    assert!(is_late(&needed.printed(&format!("{run} --no-shrink"))));
    // The lost write has to arrive, but not late.
    let needless = Project::new(&[ALL_KINDS, FORGET, ("CLIENT_BUG", "PATIENT")]);
    needless.write_plan(&[(90, HOLD), (300, "kill = 'n1'")]);
    assert!(is_late(&needless.printed(&format!("{run} --no-shrink"))));
    let shrunk = needless.printed(run);
    assert!(shrunk.contains("violated") && !is_late(&shrunk), "{shrunk}");
}

#[test]
fn a_crash_loop_is_reported_after_few_starts() {
    let node = "[[nodes]]\nnames = ['n2']\ncommand = './register log bye'\nrestart = 'always'";
    let project = Project::new(&[("[[clients]]", &format!("{node}\n[[clients]]"))]);
    let mut run = project.command("run cluster.toml --runs 1 --threads 1 --shrink-tries 1");
    let output = run.env("SPLITBRAIN_STRACE", "1").output_in_time().unwrap();
    assert_eq!(output.status.code(), Some(exit::VIOLATED.into()));
    let starts = String::from_utf8_lossy(&output.stderr).matches("exit_group").count();
    // Each execution of the run has about 15 starts, and that with ten times the timeout has more.
    assert!((1..250).contains(&starts), "{starts}");
}

#[test]
fn the_restarts_of_a_node_that_may_exit_do_not_slow_down() {
    let node = "[[nodes]]\nnames = ['n2']\ncommand = './register log bye'\nrestart = 'always'";
    let node = format!("{node}\nmay_exit = true\n[[clients]]");
    let project = Project::new(&[("[[clients]]", &node)]);
    std::fs::write(project.path("plan.toml"), "stormy = '60s'").unwrap();
    let starts =
        project.printed("run cluster.toml --plan plan.toml --runs 1 --logs").matches("bye").count();
    // A restart takes at most half a second.
    assert!(starts >= 120, "{starts}");
}
