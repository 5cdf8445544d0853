//! `splitbrain maelstrom`, as a user runs it. The workloads are tested in examples/maelstrom.

#![cfg(all(target_os = "linux", target_arch = "x86_64", target_env = "gnu"))]

use std::path::Path;
use std::process::Command;

use serde_json::Value;
use test_support::deadline::TimedCommand;

/// Runs a shell command in `folder`, and returns its JSON.
fn run(folder: &Path, command: &str, exit_code: i32) -> Value {
    let output = Command::new("sh")
        .args(["-c", &format!(r#"splitbrain() {{ "$PROGRAM" --json "$@"; }}; {command}"#)])
        .env("PROGRAM", env!("CARGO_BIN_EXE_splitbrain"))
        .env("LESSON", concat!(env!("CARGO_MANIFEST_DIR"), "/../examples/maelstrom/lesson"))
        .current_dir(folder)
        .output_in_time()
        .unwrap();
    assert_eq!(output.status.code(), Some(exit_code), "{output:?}");
    serde_json::from_slice(&output.stdout).unwrap()
}

#[test]
fn a_failure_is_saved_and_its_replay_command_works() {
    let folder = tempfile::tempdir().unwrap();
    let folder = folder.path();
    let test = "splitbrain maelstrom test -w broadcast --node-count 2 --time-limit 5";
    let found = run(folder, &format!(r#"{test} --bin "$LESSON/step1.py" -- --flag 'a b'"#), 1);
    let saved = folder.join(found["saved"].as_str().unwrap());
    for file in ["history.edn", "results.json", "counterexample.svg", "node-logs/n1.log"] {
        assert!(saved.join(file).exists(), "{file}");
    }
    let replay = found["replay"].as_str().unwrap();
    assert_eq!(run(folder, replay, 1)["result"], found["result"]);
    run(folder, &replay.replace("step1.py", "step2.py"), 0);
    run(folder, &format!(r#"{test} --bin "$LESSON/node.py""#), 2);
}

#[test]
fn a_node_that_does_not_start_gets_a_hint_at_exported_paths() {
    let folder = tempfile::tempdir().unwrap();
    let test = "echo 'exit 1' >node; chmod +x node; export PYTHONPATH=/shared
        splitbrain maelstrom test --bin node --node-count 1 --shrink-tries 0 --cpu-seconds 20";
    for (flags, has_hint) in [("", true), ("--env PYTHONPATH=/shared", false)] {
        let found = run(folder.path(), &format!("{test} {flags}"), 1);
        assert_eq!(found["notes"].to_string().contains("--env PYTHONPATH"), has_hint);
        assert!(found["replay"].as_str().unwrap().contains("--cpu-seconds 20"));
    }
}
