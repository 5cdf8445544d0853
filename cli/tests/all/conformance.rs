//! `check-log` and `gen-tests`, and how other commands read their files.

use std::path::Path;
use std::process::{Command, Output};

use test_support::deadline::TimedCommand;
use test_support::golden::pin;

use super::{decode, parse_json, splitbrain, splitbrain_in};

#[test]
fn a_log_written_by_tracing_conforms() {
    let (code, out, _) = splitbrain("check-log raft cli/tests/logs/tracing.jsonl --no-save --json");
    let report = parse_json(&out);
    assert!(code == 0 && report["verdict"] == "holds" && report["explained"] == 8, "{out}");
    assert_eq!(report["exit_code"], 0);
}

#[test]
fn json_names_the_field_of_a_mismatch() {
    let (code, out, _) =
        splitbrain("check-log raft_textbook docs/logs/refusal.jsonl --no-save --json");
    let mismatch = &parse_json(&out)["mismatch"];
    assert_eq!((code, &mismatch["line"]), (1, &8.into()), "{out}");
    assert_eq!(mismatch["could"][0]["differences"][0]["field"], "vote.granted");
}

#[test]
fn a_generated_test_replays_and_its_log_conforms() {
    let dir = tempfile::tempdir().expect("a folder");
    let run = |line: &str, expected: u8| {
        let (code, out, err) = splitbrain_in(dir.path(), &format!("{line} --no-progress"));
        assert_eq!(code, expected, "{line}:\n{out}{err}");
        out + &err
    };
    pin(&run("gen-tests raft --scenario rivals,retry --states 300 --out DIR", 0));
    run("replay DIR/runs/002.json", 0);
    run("explain DIR/runs/002.json --format log --out DIR/log", 0);
    let output = run("check-log raft DIR/log --always-logged all --save DIR", 0);
    assert!(output.contains("play DIR/raft-storm-followed.json"), "{output}");
    run("replay DIR/raft-storm-followed.json", 0);

    pin(&run("check-log raft DIR/log --nodes 2", 2));
    pin(&run("check-log raft DIR/none", 2));
    pin(&run("gen-tests raft --scenario rival --out DIR", 2));
}

#[test]
fn default_scenarios_that_cannot_run_are_left_out_and_named_ones_are_an_error() {
    let dir = tempfile::tempdir().expect("a folder");
    let gen_tests = |flags: &str| {
        let line = format!("gen-tests raft_textbook --states 50 --out DIR --no-progress {flags}");
        splitbrain_in(dir.path(), &line)
    };
    let (code, out, err) = gen_tests("--nodes 5");
    assert_eq!(code, 0, "{out}{err}");
    pin(&out);
    let (code, out, _) = gen_tests("--nodes 5 --json");
    let report = parse_json(&out);
    assert_eq!(code, 0, "{out}");
    assert_eq!(report["left_out"], serde_json::json!(["rivals", "figure-8", "stale-ack"]));
    let (code, _, err) = gen_tests("--nodes 5 --scenario election,rivals");
    assert_eq!(code, 2, "{err}");
    pin(&err);
}

#[test]
fn a_format_problem_exits_with_2_and_its_advice_works() {
    let dir = tempfile::tempdir().expect("a folder");
    let unrelated_line =
        r#"{"node":"n1","level":"info","msg":"election timer set","timeout":"150ms"}"#;
    let text = include_str!("../../../docs/logs/election.jsonl").to_string() + unrelated_line;
    std::fs::write(dir.path().join("log"), text).expect("it can be written");
    let check_log = |flags: &str| {
        let line = format!("check-log raft_textbook DIR/log --always-logged all --no-save {flags}");
        splitbrain_in(dir.path(), &line)
    };
    let (code, _, err) = check_log("");
    assert_eq!(code, 2, "{err}");
    pin(&err);
    assert_eq!(check_log("--ignore timeout=150ms").0, 0);
}

const PYTHON_RAFT: &str = include_str!("../../../docs/logs/raft.py");

/// Mutations of that Raft: the original text, its replacement, and the field that reveals it.
const BUGS: [(&str, &str, &str); 5] = [
    (r#"commit = "follower", 0"#, r#"commit, self.voted_for = "follower", 0, None"#, "voted_for"),
    (" and self.term_at(held) == self.term", "", "commit"),
    (r#"prev + len(call["entries"])))"#, "len(self.log)))", "commit"),
    (r#"index > len(self.log) or self.term_at(index) != entry["term"]"#, "True", "last_index"),
    (r#"is_now and self.role == "candidate""#, r#"self.role == "candidate""#, "role"),
];

fn python(dir: &Path, source: &str, arguments: &[&str]) -> std::io::Result<Output> {
    Command::new("python3").current_dir(dir).args(["-c", source]).args(arguments).output_in_time()
}

#[test]
#[ignore = "slow"]
fn the_python_raft_passes_both_checks_and_its_mutants_fail() {
    let page = include_str!("../../../docs/conformance.md");
    let (_, block) = page.split_once("```python\n").expect("an example");
    let (block, _) = block.split_once("```").expect("its end");
    assert!(PYTHON_RAFT.contains(block), "raft.py lacks:\n{block}");
    let dir = tempfile::tempdir().expect("a folder");
    let dir = dir.path();
    let is_new = python(dir, "import sys; sys.exit(sys.version_info < (3, 10))", &[]);
    assert!(is_new.is_ok_and(|output| output.status.success()), "this needs Python 3.10 or later");
    let run = |line: &str| splitbrain_in(dir, &format!("{line} --no-progress"));
    assert_eq!(run("gen-tests raft_textbook --out DIR").0, 0);
    let run_checks = |source: &str| {
        let (code, log, err) = decode(python(dir, source, &["run"]));
        assert_eq!(code, 0, "{err}");
        std::fs::write(dir.join("log"), log).expect("it can be written");
        let (code, output, _) = run(
            "check-log raft_textbook DIR/log --always-logged receive,timeout,input,send --no-save",
        );
        let (_, out, err) = decode(python(dir, source, &["test", "."]));
        (code, output, out + &err)
    };
    let (code, output, test_output) = run_checks(PYTHON_RAFT);
    assert!(code == 0 && test_output.ends_with(" tests pass\n"), "{output}{test_output}");
    // Random runs seldom show this bug, so only the generated tests must find it.
    let check = r#"is_now and self.role == "leader" and kind == "appended""#;
    let accepts_stale = PYTHON_RAFT.replace(check, &check.replace("is_now and ", ""));
    let failed = python(dir, &accepts_stale, &["test", "."]).expect("Python runs");
    assert!(String::from_utf8_lossy(&failed.stderr).contains(": commit is 2, not 0"));
    for (original, mutated, field) in BUGS {
        let (code, output, test_output) = run_checks(&PYTHON_RAFT.replace(original, mutated));
        assert!(
            code == 1 && output.contains(&format!("  state.{field} ")),
            "{original}:\n{output}"
        );
        assert!(test_output.contains(&format!(": {field} is ")), "{original}:\n{test_output}");
    }
}

#[test]
fn a_raft_leader_may_step_down_in_its_own_term() {
    let dir = tempfile::tempdir().expect("a folder");
    let run = |line: &str| splitbrain_in(dir.path(), line);
    let check = |log: &str| {
        std::fs::write(dir.path().join("log"), log).expect("written");
        run("check-log raft_textbook DIR/log --always-logged receive,timeout,input --save DIR")
    };
    let campaigns = include_str!("../logs/leader-steps-down.jsonl");
    assert_eq!(check(campaigns).0, 0);
    let (code, out, _) = run("replay DIR/raft_textbook-storm-followed.json");
    assert_eq!(code, 0, "{out}");
    pin(&out);

    let elected = campaigns.lines().take(9).collect::<Vec<_>>().join("\n");
    let steps_down = r#"{"node":"n0","timeout":"election","state":{"role":"follower","term":1}}"#;
    assert_eq!(check(&format!("{elected}\n{steps_down}\n")).0, 0);
    let append = r#"{"node":"n0","input":"replicate","prev_index":0,"entries":0,"commit":0}
                    {"node":"n0","send":"append","to":"n1"}"#;
    assert_eq!(check(&format!("{elected}\n{append}\n")).0, 0);
    assert_eq!(check(&format!("{elected}\n{steps_down}\n{append}\n")).0, 1);
}
