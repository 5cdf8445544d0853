//! Exit codes of commands that combine several results, or that do only a part of their work.

use std::io::{self, ErrorKind, Write};

use splitbrain::Scenario;
use splitbrain::catalog::{Catalog, Model, ScenarioRequest};
use tempfile::{TempDir, tempdir};
use test_support::golden::pin;

use super::model::{Lock, LockModel};
use super::toy_variant::ToyVariant;
use super::{run_cli_in, toy, toy_in};

/// Builds the toy with a limit on steps that truncates its simulated runs.
fn build(request: &ScenarioRequest<'_>) -> Result<Scenario<Lock>, String> {
    let mut scenario = LockModel.build(request)?;
    scenario.simulation_config_mut().steps = 1;
    Ok(scenario)
}

/// Returns the exit code of a command line of [`Truncated`], and everything that it prints.
fn truncated(dir: &TempDir, arguments: &str) -> (u8, String) {
    let model = ToyVariant { name: "truncated", parameters: LockModel.parameters(), build };
    let catalog = Catalog::new().with(model);
    let (code, out, err) = run_cli_in(dir.path(), "toy", &catalog, arguments);
    (code, out + &err)
}

const COUNTEREXAMPLE: &str = "DIR/toy-always-grants-one-inside.json";

/// Returns a folder with [`COUNTEREXAMPLE`].
fn with_counterexample() -> TempDir {
    let dir = tempdir().expect("a folder");
    assert_eq!(toy_in(dir.path(), "explore toy --bug always-grants --save DIR").0, 1);
    dir
}

#[test]
fn a_shard_with_truncated_runs_is_inconclusive_like_its_merge() {
    let dir = tempdir().expect("a folder");
    let campaign = "simulate truncated --runs 4";
    let (code, out) = truncated(&dir, &format!("{campaign} --shard 1/1 --campaign DIR/1"));
    assert_eq!(code, 3, "{out}");
    pin(&out);
    let (code, out) = truncated(&dir, &format!("{campaign} --merge DIR/1"));
    assert_eq!(code, 3, "{out}");
    pin(&out);
}

#[test]
fn bugs_is_vacuous_without_a_known_bug() {
    let (code, out) = truncated(&tempdir().expect("a folder"), "bugs");
    assert_eq!(code, 4, "{out}");
    pin(&out);
}

#[test]
fn a_later_check_does_not_hide_a_violation() {
    let (code, out, _) = toy("check toy --bug forgets-holder --runs 1 --seed 2 --no-save");
    pin(&out);
    assert_eq!(code, 1);
}

#[test]
fn a_later_file_does_not_hide_a_violation() {
    let dir = with_counterexample();
    let code = |arguments: &str| toy_in(dir.path(), arguments).0;
    assert_eq!(code("gen-tests toy --scenario small --states 50 --out DIR"), 0);
    assert_eq!(code("replay DIR/runs/001.json"), 0);
    assert_eq!(code(&format!("replay {COUNTEREXAMPLE} DIR/runs/001.json")), 1);
}

#[test]
fn a_folder_stands_for_its_files() {
    let dir = with_counterexample();
    let run = |arguments: &str| toy_in(dir.path(), arguments);
    assert_eq!(run("gen-tests toy --scenario small --states 50 --out DIR").0, 0);
    let (code, out, _) = run("replay DIR/runs");
    let files = std::fs::read_dir(dir.path().join("runs")).unwrap().count();
    assert_eq!((code, out.matches("replays as saved").count()), (0, files), "{out}");

    std::fs::create_dir(dir.path().join("outer")).unwrap();
    std::fs::rename(dir.path().join("runs"), dir.path().join("outer/runs")).unwrap();
    let (code, _, err) = run("replay DIR/outer");
    assert_eq!(code, 2);
    assert!(err.contains("runs is not read") && err.contains("no counterexamples"), "{err}");
}

/// A pipe whose reader has exited.
struct ClosedPipe;

impl Write for ClosedPipe {
    fn write(&mut self, _: &[u8]) -> io::Result<usize> {
        Err(ErrorKind::BrokenPipe.into())
    }
    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

#[test]
fn files_that_were_not_replayed_are_inconclusive() {
    let dir = with_counterexample();
    let file = COUNTEREXAMPLE.replace("DIR", &dir.path().display().to_string());
    let catalog = Catalog::new().with(LockModel);
    for (files, expected) in [(1, 0), (2, 3)] {
        let args = [vec!["toy", "replay", "--without-bug"], vec![file.as_str(); files]].concat();
        let (out, err) = (&mut ClosedPipe, &mut io::sink());
        assert_eq!(
            splitbrain_cli::run_with_args("toy", "1.2.3", &catalog, args, out, err),
            expected
        );
    }
}
