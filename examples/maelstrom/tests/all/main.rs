//! Runs real nodes under `splitbrain-maelstrom`.

#![cfg(all(target_os = "linux", target_arch = "x86_64", target_env = "gnu"))]

mod bugs;
mod challenges;
mod failures;
mod layouts;
mod lesson;
mod mistakes;
mod saved;

use std::fs;
use std::os::unix::fs::PermissionsExt;

use splitbrain::engine::NoObserver;
use splitbrain_maelstrom::{Counterexample, Error, Options, Property, Report};
use tempfile::TempDir;
use test_support::effort::thorough;

const NODE: &str = env!("CARGO_BIN_EXE_maelstrom-node");
const ONE_ECHO: &str = "-w echo --node-count 1 --time-limit 0.001 --shrink-tries 0";
const MAX_LINES: usize = 25;

/// Returns a shell script for `echo` and `unique-ids`, which is much cheaper than Python. It runs
/// `hook` before each reply, with the variables `me`, `type`, `id` and `fields`.
fn shell_node(hook: &str) -> String {
    format!(
        r#"#!/bin/sh
get() {{ value=${{line#*\"$1\":}}; value=${{value%%[,\}}]*}}; value=${{value#\"}}; value=${{value%\"}}; }}
while read -r line; do
  get src; src=$value; get dest; me=$value; get type; type=$value; get msg_id; id=$value; fields=
  [ $type = echo ] && get echo && fields=",\"echo\":\"$value\""
  {hook}
  printf '{{"src":"%s","dest":"%s","body":{{"type":"%s_ok","in_reply_to":%s%s}}}}\n' \
    $me $src $type $id "$fields"
done
"#
    )
}

/// Writes an executable file, and returns its path.
fn write(root: &TempDir, name: &str, text: &str) -> String {
    let path = root.path().join(name);
    fs::create_dir_all(path.parent().unwrap()).unwrap();
    fs::write(&path, text).unwrap();
    fs::set_permissions(&path, fs::Permissions::from_mode(0o755)).unwrap();
    path.to_str().unwrap().to_string()
}

fn try_test(bin: &str, flags: &str) -> Result<Report, Error> {
    let words = Vec::from_iter(["--bin", bin].into_iter().chain(flags.split_whitespace()));
    let report = splitbrain_maelstrom::test(&Options::parse(&words)?, &mut NoObserver)?;
    println!("{flags}\n{report}");
    Ok(report)
}

fn test(bin: &str, flags: &str) -> Report {
    try_test(bin, flags).unwrap()
}

/// Tests the Rust node. `flags` may start with a bug, and override those of a small test.
fn test_node(workload: &str, flags: &str) -> Report {
    test(NODE, &format!("-w {workload} --node-count 3 --time-limit 2 --rate 50 {workload} {flags}"))
}

#[track_caller]
fn assert_holds(report: &Report) {
    assert!(report.result.holds(), "{}", report.result);
}

#[track_caller]
fn assert_violates(report: &Report, property: Property) -> &Counterexample {
    let found = report.counterexample.as_ref().expect("a violation");
    assert_eq!(found.property, property);
    assert!(found.trace.lines().count() <= MAX_LINES);
    found
}
