//! Histories that are long, or have many timeouts.

use std::fs;

use serde_json::json;
use test_support::deadline::TimedCommand;
use test_support::golden::pin;

use super::{Project, exit};

/// Returns a project whose client reports these operations on a counter, and exits.
fn counter(operations: impl Iterator<Item = (&'static str, &'static str, u32)>) -> Project {
    let project = Project::new(&[
        ("./register request n1", "cat history"),
        (r#""kill""#, ""),
        (r#""register""#, "'counter'\nprogress = 'exit'\nlocal_operations = true"),
    ]);
    let lines = operations.flat_map(|(outcome, f, value)| {
        ["invoke", outcome]
            .map(|kind| format!("{}\n", json!({"type": kind, "f": f, "value": value})))
    });
    fs::write(project.path("history"), String::from_iter(lines)).unwrap();
    project
}

const RUN: &str = "run cluster.toml --runs 1 --threads 1 --no-shrink";

#[test]
fn a_counter_is_checked_after_an_outage() {
    let ending_with = |total| {
        let outage = (0..40).map(|index| ("info", "add", 51 + 20 * index));
        counter(outage.chain([("ok", "read", 2_946), ("ok", "add", 4), ("ok", "read", total)]))
    };
    ending_with(2_950).expect(exit::HOLDS, RUN);
    let report = ending_with(2_946).expect(exit::VIOLATED, RUN);
    let reason = report["reason"].as_str().unwrap();
    assert!(reason.contains("(c1: read → 2946; valid answers include 2950)"), "{reason}");
}

#[test]
fn a_run_may_have_thousands_of_operations() {
    let operations = (1..=1_100).flat_map(|total| [("ok", "add", 1), ("ok", "read", total)]);
    counter(operations).expect(exit::HOLDS, RUN);
}

#[test]
fn a_large_or_deep_cluster_file_is_refused_in_a_few_lines() {
    let project = Project::new(&[]);
    fs::write(project.path("deep"), format!("nodes = {}", "[".repeat(100_000))).unwrap();
    fs::File::create(project.path("large")).unwrap().set_len(500 << 20).unwrap();
    for file in ["deep", "large"] {
        let script = format!(r#"ulimit -d 100000; ulimit -t 60; "$0" run {file}"#);
        let mut shell = std::process::Command::new("sh");
        shell.args(["-c", &script, env!("CARGO_BIN_EXE_splitbrain")]).current_dir(&project.0);
        let output = shell.output_in_time().unwrap();
        assert_eq!(output.status.code(), Some(exit::ERROR.into()), "{file}");
        pin(&String::from_utf8_lossy(&output.stderr));
    }
}

#[test]
fn a_history_that_does_not_fit_in_memory_is_refused() {
    let project = Project::new(&[]);
    let event = "{:process 0 :type :invoke :f :read}\n";
    std::fs::write(project.path("history"), event.repeat(100_000)).unwrap();
    let [limited, endless] = ["ulimit -d 30000;", "ulimit -d 500000; yes |"];
    for (start, arguments) in [
        // In an optimised build, the events also outgrow the default limit between two polls.
        (limited, "linearize history --memory 1G"),
        (limited, "check-isolation history --memory 1G"),
        (endless, "linearize - --memory 1M"),
    ] {
        let script = format!(r#"{start} "$0" {arguments}"#);
        let mut shell = std::process::Command::new("sh");
        shell.args(["-c", &script, env!("CARGO_BIN_EXE_splitbrain")]).current_dir(&project.0);
        let output = shell.output_in_time().unwrap();
        assert_eq!(output.status.code(), Some(exit::INCONCLUSIVE.into()), "{script}: {output:?}");
    }
}
