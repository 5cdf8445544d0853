//! The output, exit codes and errors of every command, on the toy model.
//! `GOLDENS=write cargo test` updates the goldens.

use std::path::Path;

use test_support::files::read_text;
use test_support::golden::{golden, pin, pin_case, pin_lines};

use super::{parse_json, toy_in};

/// The result of a command.
struct Output {
    code: u8,
    out: String,
    err: String,
}

/// Runs a command in which `DIR` stands for `dir`.
fn run_toy(dir: &Path, arguments: &str) -> Output {
    let (code, out, err) = toy_in(dir, arguments);
    Output { code, out, err }
}

/// Returns a folder with a counterexample of each bug, one of them not shrunk.
fn with_counterexamples() -> tempfile::TempDir {
    let dir = tempfile::tempdir().expect("a folder");
    for (arguments, code) in [
        ("explore toy --bug always-grants --save DIR", 1),
        ("simulate toy --bug forgets-holder --no-shrink --save DIR", 1),
    ] {
        assert_eq!(run_toy(dir.path(), arguments).code, code, "{arguments}");
    }
    dir
}

/// Removes the diagrams from a report, because the engine has its own goldens for
/// them. The output of `explain` is compared in full.
fn without_diagrams(report: &str) -> String {
    let mut in_diagram = false;
    let mut kept = String::new();
    for line in report.lines() {
        let starts = line.trim_start().starts_with('┌');
        let ends = line.starts_with('╔');
        if starts && !in_diagram {
            kept.push_str("[diagram]\n\n");
        }
        in_diagram = (in_diagram || starts) && !ends;
        if !in_diagram {
            kept.push_str(line);
            kept.push('\n');
        }
    }
    kept
}

const GRANTS: &str = "toy-always-grants-one-inside.json";
const STALLS: &str = "toy-storm-enters-again-simulated.json";
const FORGETS: &str = "toy-forgets-holder-one-inside-simulated.json";

#[test]
fn every_command_matches_its_golden() {
    let dir = with_counterexamples();
    let cases: &[(&str, &str, u8)] = &[
        ("version", "--version", 0),
        ("help", "--help", 0),
        ("help-list", "list --help", 0),
        ("help-show", "show --help", 0),
        ("help-check", "check --help", 0),
        ("help-bugs", "bugs --help", 0),
        ("help-explore", "explore --help", 0),
        ("help-simulate", "simulate --help", 0),
        ("help-shrink", "shrink --help", 0),
        ("help-replay", "replay --help", 0),
        ("help-explain", "explain --help", 0),
        ("help-completions", "completions --help", 0),
        ("list", "list", 0),
        ("list-json", "list --json", 0),
        ("show", "show toy", 0),
        ("show-scenario", "show toy --scenario large", 0),
        ("show-bug", "show toy --bug forgets-holder", 0),
        ("check", "check toy --runs 200", 0),
        ("check-all-deep", "check --all --deep --runs 20", 0),
        ("check-bug", "check toy --bug forgets-holder --save DIR/check", 1),
        ("check-bug-not-reachable", "check toy --bug forgets-holder --crashes 0 --runs 1", 3),
        ("bugs", "bugs toy --runs 200 --save DIR/bugs", 0),
        ("bugs-not-reached", "bugs --runs 1 --seed 2", 3),
        ("explore", "explore toy --clients 3", 0),
        ("explore-details", "explore toy --clients 3 --details", 0),
        ("explore-bug", "explore toy --bug always-grants --all-invariants --no-save", 1),
        ("explore-not-reachable", "explore toy --bug forgets-holder --crashes 0", 3),
        ("explore-states", "explore toy --states 5", 3),
        ("explore-vacuous", "explore toy --depth 1", 4),
        ("explore-fingerprint", "explore toy --clients 3 --fingerprint 64", 0),
        ("explore-coverage", "explore toy --clients 3 --crashes 1 --coverage", 0),
        (
            "explore-coverage-early",
            "explore toy --bug always-grants --states 9 --coverage --no-save",
            3,
        ),
        ("simulate", "simulate toy --runs 100 --seed 7", 0),
        ("simulate-details", "simulate toy --progress 1 --runs 100 --no-save --details", 1),
        ("simulate-bug", "simulate toy --bug always-grants --save DIR/simulate", 1),
        (
            "simulate-keep-going",
            "simulate toy --bug always-grants --runs 50 --keep-going --no-save",
            1,
        ),
        ("simulate-preset", "simulate toy --preset crashes --runs 100 --seed 7", 0),
        ("simulate-print-plan", "simulate toy --preset flaky --print-plan --first-run 3", 0),
        ("simulate-stalls", "simulate toy --progress 1 --runs 100 --save DIR/simulate", 1),
        (
            "simulate-stalls-only",
            "simulate toy --progress 1 --only enters-again --no-save --no-shrink",
            1,
        ),
        ("simulate-only", "simulate toy --progress 1 --only one-inside --runs 5", 0),
        ("replay-stalls", "replay DIR/simulate/STALLS", 1),
        ("shrink-stalls", "shrink DIR/simulate/STALLS", 0),
        ("explain-stalls", "explain DIR/simulate/STALLS", 0),
        ("simulate-not-reached", "simulate toy --bug always-grants --clients 1 --runs 20", 3),
        ("replay", "replay DIR/GRANTS DIR/FORGETS", 1),
        ("replay-without-bug", "replay DIR/GRANTS DIR/FORGETS --without-bug", 0),
        ("explain", "explain DIR/GRANTS", 0),
        ("explain-out", "explain DIR/GRANTS --format svg --out DIR/grants.svg", 0),
        ("shrink", "shrink DIR/FORGETS", 0),
        ("shrink-again", "shrink DIR/GRANTS --out DIR/short.json --tries 100 --states 100", 0),
    ];
    for (name, arguments, code) in cases {
        let arguments = arguments.replace("GRANTS", GRANTS).replace("FORGETS", FORGETS);
        let output = run_toy(dir.path(), &arguments.replace("STALLS", STALLS));
        assert_eq!(output.code, *code, "{name}: {}{}", output.out, output.err);
        assert_eq!(output.err, "", "{name}");
        let text = match *name {
            "explain" | "explain-stalls" => output.out,
            _ => without_diagrams(&output.out),
        };
        golden(&format!("cli/tests/goldens/{name}.txt"), &text);
    }
    let svg = read_text(dir.path().join("grants.svg"));
    assert!(svg.starts_with("<svg"), "{svg}");
    let shrunk = FORGETS.replace(".json", ".shrunk.json");
    assert!(dir.path().join(shrunk).is_file(), "the short one is beside the long one");
    assert!(!Path::new("found").exists(), "a check that finds nothing saves nothing");
}

#[test]
fn json_is_one_document_that_names_its_exit_code() {
    let dir = with_counterexamples();
    let cases: &[(&str, u8, &[&str])] = &[
        ("check toy --runs 20", 0, &["/checks/0/states", "/checks/1/runs", "/exit_code"]),
        ("explore toy", 0, &["/verdict", "/system/parameters/clients", "/exit_code"]),
        (
            "explore toy --coverage",
            0,
            &[
                "/coverage/variants/0",
                "/coverage/kinds/0/by_variant/0/calls",
                "/coverage/nodes/1/locals/parts/0/without",
                "/coverage/nodes/0/mails/parts/0/says",
                "/coverage/budgets/parts/0/values",
            ],
        ),
        (
            "explore toy --bug always-grants --save DIR",
            1,
            &["/counterexamples/0/saved", "/counterexamples/0/file", "/exit_code"],
        ),
        ("simulate toy --runs 20", 0, &["/digest", "/tally/crashes", "/exit_code"]),
        ("simulate toy --bug always-grants --save DIR", 1, &["/failure/plan", "/saved"]),
        ("show toy", 0, &["/systems/0/bounds", "/bugs/1/source"]),
        ("replay DIR/GRANTS", 1, &["/replays/0/outcome", "/replays/0/exit_code"]),
        ("replay DIR/none.json", 2, &["/replays/0/error"]),
        ("explain DIR/GRANTS", 0, &["/story/steps/0", "/told", "/steps_in_words/0"]),
        ("shrink DIR/FORGETS", 0, &["/before", "/counterexample/steps", "/saved"]),
        ("explore nothing", 2, &["/error", "/exit_code"]),
    ];
    for (arguments, code, pointers) in cases {
        let arguments = arguments.replace("GRANTS", GRANTS).replace("FORGETS", FORGETS);
        let output = run_toy(dir.path(), &format!("{arguments} --json"));
        assert_eq!(output.code, *code, "{arguments}: {}", output.err);
        let value: serde_json::Value = serde_json::from_str(&output.out).unwrap_or_else(|error| {
            panic!("{arguments}: {error}: {}", output.out);
        });
        for pointer in *pointers {
            assert!(
                value.pointer(pointer).is_some_and(|value| !value.is_null()),
                "{arguments}: no {pointer}"
            );
        }
    }
}

#[test]
fn coverage_is_printed_on_request_and_changes_nothing_else() {
    let dir = tempfile::tempdir().expect("a folder");
    for (without, args) in [("", "--coverage"), ("--json", "--json --coverage")] {
        let plain = run_toy(dir.path(), &format!("explore toy {without}")).out;
        let with_coverage = run_toy(dir.path(), &format!("explore toy {args}")).out;
        match without {
            "" => {
                assert!(with_coverage.starts_with(&plain), "{with_coverage}");
                assert!(with_coverage.len() > plain.len(), "{with_coverage}");
            }
            _ => {
                let read = |text: &str| -> serde_json::Value {
                    serde_json::from_str(text).expect("a document")
                };
                let (plain, mut with_coverage) = (read(&plain), read(&with_coverage));
                assert!(plain.get("coverage").is_none(), "{plain}");
                let coverage = with_coverage.as_object_mut().and_then(|all| all.remove("coverage"));
                assert!(coverage.is_some(), "{with_coverage}");
                assert_eq!(plain, with_coverage);
            }
        }
    }
}

#[test]
fn output_is_deterministic() {
    let dir = tempfile::tempdir().expect("a folder");
    for arguments in [
        "check toy --bug forgets-holder --no-save --threads 1",
        "simulate toy --runs 300 --threads 1",
        "explore toy --clients 3 --crashes 1 --json",
        "explore toy --clients 3 --crashes 1 --coverage --threads 1",
    ] {
        let first = run_toy(dir.path(), arguments);
        let rerun = arguments.replace("--threads 1", "--threads 2");
        let second = run_toy(dir.path(), &rerun);
        assert_eq!(first.out, second.out, "{arguments}");
    }
}

#[test]
fn printed_plan_reproduces_its_run() {
    let dir = tempfile::tempdir().expect("a folder");
    let plan = dir.path().join("plan.toml");
    let digest = |arguments: &str| {
        let output = run_toy(dir.path(), &format!("simulate toy {arguments} --json"));
        let report = parse_json(&output.out);
        report["digest"].as_str().expect(&output.out).to_string()
    };
    for preset in ["", "--preset flaky", "--preset jepsen"] {
        for run in [0, 7] {
            let flags = format!("--seed 5 --first-run {run} --sampler timed");
            let printed =
                run_toy(dir.path(), &format!("simulate toy {preset} {flags} --print-plan"));
            std::fs::write(&plan, &printed.out).expect("a file");
            let given = digest(&format!("--plan DIR/plan.toml {flags} --runs 1"));
            assert_eq!(given, digest(&format!("{preset} {flags} --runs 1")), "{}", printed.out);
            let rerun = format!("simulate toy --plan DIR/plan.toml {flags} --print-plan");
            assert_eq!(run_toy(dir.path(), &rerun).out, printed.out);
        }
    }
    // The command that repeats a failed run names the plan file.
    let printed = run_toy(dir.path(), "simulate toy --first-run 3 --print-plan");
    std::fs::write(&plan, &printed.out).expect("a file");
    let failing = "simulate toy --bug always-grants --no-save --plan DIR/plan.toml";
    let output = run_toy(dir.path(), failing);
    assert_eq!(output.code, 1, "{}{}", output.out, output.err);
    let rerun = output.out.lines().find_map(|line| line.split_once("toy simulate"));
    let (_, rerun) = rerun.expect("a command");
    assert!(rerun.contains("--plan DIR/plan.toml"), "{rerun}");
    assert_eq!(run_toy(dir.path(), &format!("simulate {rerun} --no-save")).code, 1);
    // A plan that does not fit the scenario names its line.
    for fault in ["isolate = \"n9\"", "crash = \"n1\""] {
        let text = format!(
            "stormy = \"1s\"\n[[faults]]\nat = \"0s\"\nlasts = \"1s\"\nfault = {{ {fault} }}"
        );
        std::fs::write(&plan, text).expect("a file");
        assert_rejected(dir.path(), "simulate toy --plan DIR/plan.toml");
    }
}

/// Asserts that a command line is rejected, and pins the error.
fn assert_rejected(dir: &Path, arguments: &str) {
    let output = run_toy(dir, arguments);
    assert_eq!(output.code, 2, "{arguments}: {}{}", output.out, output.err);
    assert!(output.err.starts_with("error: "), "{arguments}: {}", output.err);
    pin_case(&arguments, &output.err);
    assert_eq!(output.out, "", "{arguments}");
}

#[test]
fn a_stalled_run_is_rendered_in_every_format() {
    let dir = tempfile::tempdir().expect("a folder");
    let found = run_toy(dir.path(), "simulate toy --progress 1 --runs 100 --save DIR");
    assert_eq!(found.code, 1, "{}", found.err);
    for (format, prefix) in [
        ("text", "toy"),
        ("svg", "<svg"),
        ("html", "<!doctype html>"),
        ("mermaid", "sequenceDiagram\n"),
        ("itf", "{\"#meta\":{"),
        ("shiviz", "(?<event>"),
    ] {
        let shown = run_toy(dir.path(), &format!("explain DIR/{STALLS} --format {format}"));
        assert!(
            shown.code == 0 && shown.out.starts_with(prefix),
            "{format}: {}{}",
            shown.err,
            shown.out
        );
    }
}

#[test]
fn invalid_requests_are_rejected_in_one_line() {
    let dir = with_counterexamples();
    let cases: &[&str] = &[
        "show nothing",
        "check nothing",
        "check toy --bug none",
        "explore toy --scenario none",
        "simulate toy --scenario none",
        "show toy --scenario none",
        "explore toy --nodes 3",
        "explore toy --clients 9",
        "check toy --clients 9",
        "explore toy --clients 3 --crashes 2",
        "explore toy --only none",
        "simulate toy --only none",
        "simulate toy --progress 1 --only enters-agin",
        "explore toy --progress 1 --only enters-again",
        "simulate toy --runs 2 --first-run 18446744073709551615",
        "simulate toy --plan DIR/none.toml",
        "simulate toy --plan DIR/GRANTS",
        "explore toy --web BUSY",
        "replay DIR/none.json",
        "shrink DIR/none.json",
        "explain DIR/none.json",
        "explain DIR/GRANTS --out DIR/GRANTS/one.txt",
        "shrink DIR/GRANTS --out DIR/GRANTS/one.json",
    ];
    let busy = std::net::TcpListener::bind("127.0.0.1:0").expect("a free port");
    let busy_address = busy.local_addr().expect("an address").to_string();
    for arguments in cases {
        let arguments = arguments.replace("GRANTS", GRANTS).replace("BUSY", &busy_address);
        assert_rejected(dir.path(), &arguments);
        let output = run_toy(dir.path(), &arguments);
        assert_eq!(output.err.lines().count(), 1, "{arguments}: {}", output.err);
    }
}

#[test]
fn invalid_flags_are_rejected() {
    let dir = tempfile::tempdir().expect("a folder");
    for arguments in [
        "check",
        "check toy --all",
        "explore toy --depth deep",
        "explore toy --time 1x",
        "explore toy --memory lots",
        "explore toy --clients two",
        "simulate toy --runs 0",
        "simulate toy --threads 0",
        "check toy --threads 0",
        "check tory",
        "simulate toy --preset tornado",
        "simulate toy --preset calm --plan plan.toml",
        "explore toy --web nowhere",
        "explore toy --fingerprint 63",
        "explore toy --fingerprint wide",
        "explore toy --fingerprint 64 --web 127.0.0.1:3000",
        "explore toy --coverage --web 127.0.0.1:3000",
        "explain one.json --format png",
        "completions cmd",
        "frobnicate",
    ] {
        assert_rejected(dir.path(), arguments);
    }
}

#[test]
fn a_counterexample_that_cannot_be_saved_changes_no_verdict_and_exits_with_2() {
    let dir = with_counterexamples();
    for arguments in [
        "explore toy --bug always-grants --save DIR/GRANTS/found",
        "simulate toy --bug always-grants --save DIR/GRANTS/found",
        "check toy --bug always-grants --save DIR/GRANTS/found",
    ] {
        let arguments = arguments.replace("GRANTS", GRANTS);
        let output = run_toy(dir.path(), &arguments);
        assert_eq!(output.code, 2, "{arguments}");
        pin(&without_diagrams(&output.out));
        pin(&output.err);
        let json_output = run_toy(dir.path(), &format!("{arguments} --json"));
        let value = parse_json(&json_output.out);
        assert_eq!((json_output.code, &value["exit_code"]), (2, &2.into()), "{arguments}");
        assert!(value["error"].is_string() && json_output.out.contains("violated"), "{value}");
    }
}

#[test]
fn output_paths_are_checked_before_the_work() {
    let dir = with_counterexamples();
    for arguments in [
        "simulate toy --report DIR/GRANTS/report.html",
        "simulate toy --campaign DIR/GRANTS/campaign.json",
        "simulate toy --report DIR",
        "reach toy entered --out DIR/GRANTS/one.txt",
        "bugs toy --save DIR/GRANTS/bugs",
    ] {
        let arguments = arguments.replace("GRANTS", GRANTS);
        assert_rejected(dir.path(), &arguments);
    }
    let before = std::fs::read_dir(dir.path()).expect("a folder").count();
    assert_eq!(before, 2, "nothing is left behind");
}

#[test]
fn different_counterexamples_get_numbered_files() {
    let dir = tempfile::tempdir().expect("a folder");
    let saved_name = |flags: &str| {
        let output = run_toy(dir.path(), &format!("{flags} --save DIR --json"));
        let value = parse_json(&output.out);
        let saved = value.get("counterexamples").map_or(&value["saved"], |all| &all[0]["saved"]);
        saved.as_str().unwrap_or_else(|| panic!("{flags}: {value}")).replace("DIR/", "")
    };
    let explored = "toy-always-grants-one-inside";
    let simulated = "toy-always-grants-one-inside-simulated";
    for (arguments, name, number) in [
        ("explore toy --bug always-grants", explored, ""),
        ("explore toy --bug always-grants --clients 3", explored, "-2"),
        ("explore toy --bug always-grants --clients 3", explored, "-2"),
        ("explore toy --bug always-grants", explored, ""),
        ("simulate toy --bug always-grants", simulated, ""),
        ("simulate toy --bug always-grants --seed 2", simulated, "-2"),
        ("simulate toy --bug always-grants --seed 3", simulated, "-3"),
        ("simulate toy --bug always-grants --seed 2", simulated, "-2"),
    ] {
        assert_eq!(saved_name(arguments), format!("{name}{number}.json"), "{arguments}");
    }
    assert_eq!(std::fs::read_dir(dir.path()).expect("a folder").count(), 5);
}

#[test]
fn invalid_files_are_rejected_with_a_location() {
    let dir = with_counterexamples();
    let valid = read_text(dir.path().join(GRANTS));
    let edited = |from: &str, to: &str| {
        assert!(valid.contains(from), "{from} is in {valid}");
        valid.replacen(from, to, 1)
    };
    let cases: Vec<(&str, String)> = vec![
        ("empty", String::new()),
        ("no JSON", "one, two".to_string()),
        ("truncated", valid[..valid.len() / 2].to_string()),
        ("a wrong type", edited("\"nodes\": 3", "\"nodes\": \"three\"")),
        ("a field too many", edited("\"nodes\"", "\"colour\": 1, \"nodes\"")),
        ("a missing field", edited("  \"nodes\": 3,\n", "")),
        ("another format", edited("splitbrain-counterexample", "trace")),
        ("another version", edited("\"version\": 2", "\"version\": 7")),
        ("another model", edited("\"model\": \"toy\"", "\"model\": \"x\"")),
        ("another scenario", edited("\"small\"", "\"tiny\"")),
        ("another bug", edited("\"always-grants\"", "\"grants\"")),
        ("another parameter", edited("\"clients\"", "\"users\"")),
        ("a value too large", edited("\"clients\":2", "\"clients\":7")),
        ("another invariant", edited("\"one-inside\"", "\"two\"")),
        ("no such node", edited("\"node\":\"n0\"", "\"node\":\"n7\"")),
        ("no node at all", edited("\"node\":\"n0\"", "\"node\":\"x\"")),
        ("no nodes", edited("\"nodes\": 3", "\"nodes\": 0")),
    ];
    for (case, text) in cases {
        let path = dir.path().join("edited.json");
        std::fs::write(&path, text).expect("a file");
        for command in ["replay", "explain", "shrink"] {
            let arguments = format!("{command} DIR/edited.json");
            let output = run_toy(dir.path(), &arguments);
            assert_eq!(output.code, 2, "{case}: {}{}", output.out, output.err);
            assert_eq!(output.err.lines().count(), 1, "{case}: {}", output.err);
            pin_case(&format!("{command}: {case}"), &output.err);
        }
    }
}

#[test]
fn a_valid_file_whose_trace_diverges_gets_a_verdict() {
    let dir = with_counterexamples();
    let path = dir.path().join(GRANTS);
    let valid = read_text(&path);
    let reason = valid.replace("while n1 is inside", "as it likes");
    let lines: Vec<&str> = valid.lines().filter(|line| !line.contains("\"Ask\"")).collect();
    for (case, text, code) in
        [("another reason", reason, 1), ("steps left out", lines.join("\n"), 1)]
    {
        std::fs::write(&path, text).expect("a file");
        let output = run_toy(dir.path(), &format!("replay DIR/{GRANTS}"));
        assert_eq!(output.code, code, "{case}: {}", output.out);
        pin(&output.out);
    }
    let output = run_toy(dir.path(), &format!("shrink DIR/{GRANTS}"));
    assert_eq!(output.code, 2, "there is nothing to shrink: {}", output.out);
    assert!(output.err.contains("toy replay"), "{}", output.err);
}

#[test]
fn a_replay_that_violates_nothing_passes_only_if_the_check_holds() {
    let dir = with_counterexamples();
    let without_bug = format!("replay DIR/{GRANTS} --without-bug");
    // Even the least budget ends this search.
    for flags in ["", "--states 3", "--states 3 --runs 7 --accept-sample"] {
        let output = run_toy(dir.path(), &format!("{without_bug} {flags}"));
        assert_eq!(output.code, 0, "{flags}: {}{}", output.out, output.err);
        pin(&output.out);
    }
    // Without its last step the trace runs to its end, and the bug is still there.
    let path = dir.path().join(GRANTS);
    let text = read_text(&path);
    let mut file = parse_json(&text);
    file["steps"].as_array_mut().expect("steps").pop();
    std::fs::write(&path, file.to_string()).expect("a file");
    let output = run_toy(dir.path(), &format!("replay DIR/{GRANTS}"));
    assert_eq!(output.code, 1, "{}", output.out);
    pin(&output.out);
}

#[test]
fn checking_an_empty_catalog_is_vacuous() {
    let (code, out, _) = super::run_cli("toy", &splitbrain::catalog::Catalog::new(), "check --all");
    assert_eq!(code, 4, "{out}");
}

#[test]
fn a_dash_is_standard_output() {
    let dir = with_counterexamples();
    let plain = run_toy(dir.path(), &format!("explain DIR/{GRANTS}"));
    let dashed = run_toy(dir.path(), &format!("explain DIR/{GRANTS} --out -"));
    assert!(!plain.out.is_empty());
    assert_eq!((dashed.code, dashed.out), (plain.code, plain.out));
    // `shrink --out -` prints exactly the contents of the file.
    let shrink = |flags: &str| run_toy(dir.path(), &format!("shrink DIR/{FORGETS} --out {flags}"));
    assert_eq!(shrink("DIR/short.json").code, 0);
    let file = read_text(dir.path().join("short.json"));
    let dashed = shrink("-");
    assert_eq!((dashed.code, dashed.out), (0, file));
    let shown = parse_json(&shrink("- --json").out);
    assert!(shown["saved"].is_null() && shown["counterexample"]["file"].is_string(), "{shown}");
    assert!(!std::path::Path::new("-").exists());
}

#[test]
fn shrink_overwrites_only_on_request() {
    let dir = with_counterexamples();
    let path = dir.path().join(FORGETS);
    let before = read_text(&path);
    assert_eq!(run_toy(dir.path(), &format!("shrink DIR/{FORGETS}")).code, 0);
    assert_eq!(read_text(&path), before);
    assert_eq!(run_toy(dir.path(), &format!("shrink DIR/{FORGETS} --out DIR/{FORGETS}")).code, 0);
    let after = read_text(&path);
    let steps = |text: &str| {
        let file = parse_json(text);
        file["steps"].as_array().expect("steps").len()
    };
    assert!(steps(&after) < steps(&before), "{} of {} steps", steps(&after), steps(&before));
    assert_eq!(run_toy(dir.path(), &format!("replay DIR/{FORGETS}")).code, 1);
}

#[test]
fn completions_know_the_parameters_of_the_models() {
    for shell in ["bash", "zsh", "fish", "powershell", "elvish"] {
        let output = run_toy(Path::new("none"), &format!("completions {shell}"));
        assert_eq!(output.code, 0, "{shell}");
        assert!(output.out.contains("clients"), "{shell}");
    }
}

#[test]
fn simulating_a_scenario_meant_for_exploration_warns_on_failure() {
    let dir = tempfile::tempdir().expect("a folder");
    let simulated = |scenario: &str, flags: &str| {
        let args = format!("simulate toy --scenario {scenario} --runs 100 --no-save {flags}");
        run_toy(dir.path(), &args).out
    };
    let shown = simulated("small", "--progress 1");
    pin(&without_diagrams(&shown));
    let page = simulated("small", "--progress 1 --report DIR/report.html");
    assert!(page.contains("DIR/report.html"), "{page}");
    let page = read_text(dir.path().join("report.html"));
    pin_lines(&Vec::from_iter(page.lines().filter(|line| line.contains("class=\"why\""))));
    let shown = simulated("small", "--bug always-grants");
    pin(&without_diagrams(&shown));
    for shown in [simulated("small", ""), simulated("storm", "--progress 1")] {
        pin(&without_diagrams(&shown));
    }
}
