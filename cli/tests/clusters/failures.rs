//! A failure is reported as the program wrote it, is never lost, and respects the limits.

use std::io::{BufRead, BufReader};
use std::process::{Command, Stdio};

use serde_json::Value;
use test_support::deadline::{TimedChild, TimedCommand, TimedReader};
use test_support::golden::pin;

use super::{Project, exit};

#[test]
fn distinct_crashes_are_kept_apart_and_quoted_as_written() {
    let project = Project::new(&[("SERVER_BUG", "TWO_CRASHES")]);
    let report = project.expect(exit::VIOLATED, "run cluster.toml --runs 12 --keep-going");
    let [other] = &report["other_failures"].as_array().unwrap()[..] else { panic!("{report}") };
    let mut kinds = [&report["failure"], other].map(|failure| {
        let has =
            |reason: &Value| reason.as_str().unwrap().contains(r"peer n0 is \u{1b}[31munknown");
        [has(&failure["reason"]), has(&failure["counterexample"]["reason"])]
    });
    kinds.sort_unstable();
    assert_eq!(kinds, [[false; 2], [true; 2]]);
}

#[test]
fn a_campaign_that_stops_after_a_failure_says_why() {
    let project = Project::new(&[("SERVER_BUG", "TWO_CRASHES")]);
    let mut command = project.command("run cluster.toml --runs 1000000 --keep-going --no-shrink");
    let text = String::from_utf8(interrupt_at(&mut command, "no-crash").stdout).unwrap();
    assert!(text.contains("the remaining runs were not made"), "{text}");
}

/// Sends `SIGTERM` twice, as `timeout` does, once a violation of `property` is announced.
fn interrupt_at(command: &mut Command, property: &str) -> std::process::Output {
    let mut child = command.stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap();
    let mut lines = BufReader::new(TimedReader::new(child.stderr.take().unwrap())).lines();
    assert!(lines.any(|line| line.unwrap().contains(property)));
    // The loop keeps the two signals from being merged.
    let script = "kill $0; i=0; while [ $((i += 1)) -lt 2000 ]; do :; done; kill $0";
    Command::new("sh").args(["-c", script, &child.id().to_string()]).status_in_time().unwrap();
    child.output_in_time().unwrap()
}

#[test]
fn a_crash_whose_output_does_not_repeat_is_inconclusive() {
    assert!(is_x86_feature_detected!("rdrand"));
    Project::new(&[("SERVER_BUG", "RANDOM_DEVICE")]).run(exit::INCONCLUSIVE);
}

#[test]
fn limits_cover_a_host_in_the_middle_of_a_step() {
    let project = Project::new(&[
        ("env.SERVER_BUG", "env.ALLOCATE = '1'\nenv.SPIN"),
        ("[checks]", "[simulation]\ncpu_seconds = 100\n[checks]"),
    ]);
    for limit in ["--memory 150M", "--time 1s"] {
        let command = format!("run cluster.toml --threads 1 {limit}");
        pin(&project.expect(exit::INCONCLUSIVE, &command)["why"]);
    }
}

#[test]
fn an_interrupt_during_shrinking_keeps_the_violation() {
    let project = Project::new(&[("SERVER_BUG", "FORGET")]);
    let output = interrupt_at(&mut project.command("run cluster.toml"), "linearizable");
    assert_eq!(output.status.code(), Some(exit::VIOLATED.into()));
    assert!(String::from_utf8_lossy(&output.stdout).contains("ok read"), "{output:?}");
    let saved = "found/run-cluster.toml-linearizable-simulated.json";
    project.expect(exit::VIOLATED, &format!("replay {saved} --cluster cluster.toml"));
}

#[test]
fn a_saved_failure_is_retried_on_changed_programs() {
    for sampler in ["timed", "paced"] {
        let project = Project::new(&[("SERVER_BUG", "FORGET")]);
        let run = format!("run cluster.toml --seed 7 --no-shrink --sampler {sampler}");
        let found = project.expect(exit::VIOLATED, &run);
        let retry =
            format!("run cluster.toml --no-shrink --retry {}", found["saved"].as_str().unwrap());
        project.edit("cluster.toml", "CLIENT_BUG", "HARMLESS");
        let again = project.expect(exit::VIOLATED, &retry);
        assert_eq!((&again["reason"], again["runs"].as_u64()), (&found["reason"], Some(1)));
        project.edit("cluster.toml", "FORGET", "FIXED");
        pin(&project.expect(exit::HOLDS, &retry)["untested"][0]);
    }
}

#[test]
fn two_clusters_of_one_name_keep_their_own_files() {
    let [here, there] =
        ["A", "B"].map(|name| Project::new(&[("SERVER_BUG", "EXIT"), ("CLIENT_BUG", name)]));
    let own = here.run(exit::VIOLATED);
    let run = format!("run {} --no-shrink", there.path("cluster.toml").display());
    assert_ne!(here.expect(exit::VIOLATED, &run)["saved"], own["saved"]);
    here.expect(
        exit::VIOLATED,
        &format!("replay {} --cluster cluster.toml", own["saved"].as_str().unwrap()),
    );
}
