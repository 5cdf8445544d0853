//! The warnings of `check`, and their flags.

use std::path::Path;

use splitbrain::catalog::{Catalog, Scenarios};
use splitbrain::simulate::SimulationConfig;
use splitbrain::{Invariant, NodeId, Nothing, Outbox, Protocol, Saved, Scenario, To, data};
use test_support::files::{file_names, with_extension};
use test_support::golden::{line_with, pin, pin_case};
use test_support::protocols::counter::{Flaw, counted, unchecked};

use super::{CommandOutput, parse_json, run_cli_in};

/// Runs a command on a model whose scenario holds, but asks for too little.
fn run(dir: &Path, flaw: Flaw, arguments: &str) -> CommandOutput {
    let scenario = unchecked(Some(flaw)).invariant(counted());
    run_scenario(dir, scenario, arguments)
}

fn run_scenario<P: Saved>(dir: &Path, scenario: Scenario<P>, arguments: &str) -> CommandOutput {
    run_cli_in(
        dir,
        "mine",
        &Catalog::new().with(Scenarios::new("counter").check(scenario)),
        arguments,
    )
}

/// Returns the exit code of `check` and the names of its warnings.
fn check(flaw: Flaw, flags: &str) -> (u8, Vec<String>) {
    let dir = tempfile::tempdir().unwrap();
    let (code, out, err) =
        run(dir.path(), flaw, &format!("check counter --runs 20 --json --no-save {flags}"));
    assert!(code != 2 && file_names(&dir).is_empty(), "{err}");
    let report = parse_json(&out);
    assert_eq!(report["exit_code"], code);
    let warnings = report["warnings"].as_array().unwrap().iter();
    (code, warnings.map(|warning| warning["name"].as_str().unwrap().to_string()).collect())
}

#[test]
fn short_checks_need_a_flag_and_only_denied_warnings_change_the_exit_code() {
    let cases: [(&str, u8, &[&str]); 5] = [
        ("", 0, &["no-progress"]),
        ("--short-checks", 0, &["no-progress", "excluded-crash"]),
        ("--knockouts --allow no-progress", 0, &["unneeded-timer"]),
        ("--short-checks --deny-warnings --allow no-progress", 5, &["excluded-crash"]),
        ("--short-checks --deny-warnings --allow no-progress,excluded-crash", 0, &[]),
    ];
    for (flags, code, names) in cases {
        let (found_code, found) = check(Flaw::ForgetsIds, flags);
        assert_eq!(found, names, "{flags}");
        assert_eq!(found_code, code, "{flags}");
    }
}

#[test]
fn the_trace_of_a_warning_is_saved_apart_and_replays() {
    for flaw in [Flaw::ForgetsIds, Flaw::NeverRetries] {
        let dir = tempfile::tempdir().unwrap();
        let arguments = "check counter --runs 20 --short-checks --save DIR";
        let (code, out, err) = run(dir.path(), flaw, arguments);
        assert_eq!((code, file_names(&dir)), (0, vec!["warnings".to_string()]), "{out}{err}");
        pin_case(&format!("{flaw:?}"), &out[out.find("warning").unwrap()..]);

        let (_, file) = line_with(&out, "trace: ").split_once("trace: ").unwrap();
        let (code, out, err) = run(dir.path(), flaw, &format!("replay {file}"));
        assert!(code == 1 && out.contains("exactly as recorded"), "{out}{err}");
    }
}

fn reusing(repeats: bool) -> Scenario<impl Saved> {
    let scenario = unchecked(Some(Flaw::ReusesIds)).invariant(counted());
    if repeats { scenario.simulation(SimulationConfig::default().repeats(true)) } else { scenario }
}

#[test]
fn a_simulation_warns_of_repeated_inputs_without_a_flag() {
    for command in ["check", "simulate"] {
        let dir = tempfile::tempdir().unwrap();
        let arguments = format!("{command} counter --runs 20 --save DIR");
        let (code, out, err) = run_scenario(dir.path(), reusing(false), &arguments);
        assert!(code == 0 && out.contains("[repeated-inputs]"), "{out}{err}");
        assert_eq!(file_names(&dir), ["warnings"]);
    }
}

/// Panics with one of many random numbers.
#[data(Saved)]
struct Rare;

impl Protocol for Rare {
    type State = ();
    type Message = Nothing;
    type Timer = Nothing;
    type Input = ();
    type Event = Nothing;
    fn start(&self, _: &mut Outbox<Self>) {}
    fn on_message(&self, (): &mut (), _: NodeId, _: Nothing, _: &mut Outbox<Self>) {}
    fn on_input(&self, (): &mut (), (): (), out: &mut Outbox<Self>) {
        assert!(out.sample(500) != 1, "bad luck");
    }
}

#[test]
fn a_trace_of_a_short_check_within_the_scenario_is_a_violation() {
    for command in ["check", "simulate"] {
        let dir = tempfile::tempdir().unwrap();
        let scenario = || {
            let any = Invariant::<Rare>::nodes("any", "It always holds.", |_, _| Ok(()));
            Scenario::new("counter", Rare, 1).client([(To::Any, ())]).invariant(any)
        };
        let arguments = format!("{command} counter --runs 10 --save DIR");
        let (code, out, err) = run_scenario(dir.path(), scenario(), &arguments);
        assert!(code == 1 && out.contains("in a short check: violated"), "{out}{err}");
        let replay = format!("replay {}", with_extension(&dir, "json")[0].display());
        assert_eq!(run_scenario(dir.path(), scenario(), &replay).0, 1);
    }
}

#[test]
fn an_unknown_warning_is_an_error() {
    let (code, _, err) =
        run(Path::new("unused"), Flaw::ForgetsIds, "check counter --allow progress");
    assert_eq!(code, 2);
    pin(line_with(&err, "progress"));
}
