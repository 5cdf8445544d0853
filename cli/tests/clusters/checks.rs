//! Each check and fault, with a correct and a broken program.

use serde_json::{Value, json};
use test_support::golden::{pin, pin_case};

use super::{Project, exit};

const LOGS: (&str, &str) = ("[checks]", "[checks]\nforbidden_logs = ['^recovered .* disk$']");
const POWER: (&str, &str) = ("kill", "power-failure");
const ISOLATION: (&str, &str) = (r#"linearizable = "register""#, "isolation = 'serializable'");

/// Returns a project without faults, whose client prints `lines` and exits.
fn printing(lines: &[String], edits: &[(&str, &str)]) -> Project {
    let command =
        json!([&["./register".to_string(), "print".to_string()], lines].concat()).to_string();
    let script = [
        (r#""./register request n1""#, &*command),
        (r#""kill""#, ""),
        ("[checks]", "[checks]\nprogress = 'exit'"),
    ];
    Project::new(&[&script, edits].concat())
}

/// Returns the lines of consecutive operations, each given as its completion.
fn lines(completions: &[Value]) -> Vec<String> {
    let pair = |completion: &Value| {
        let mut invocation = completion.clone();
        invocation["type"] = json!("invoke");
        [invocation.to_string(), completion.to_string()]
    };
    completions.iter().flat_map(pair).collect()
}

#[test]
fn correct_servers_hold() {
    let report = Project::new(&[]).run(exit::HOLDS);
    assert!(report["tally"]["crashes"].as_u64() > Some(0));
    Project::new(&[POWER, ("SERVER_BUG", "SYNC")]).run(exit::HOLDS);
    Project::new(&[("kill", "sigterm")]).expect(exit::HOLDS, "run cluster.toml --runs 20");
    Project::new(&[LOGS, (r#""kill""#, "'partition', 'pause', 'loss', 'slow'")]).run(exit::HOLDS);
}

#[test]
fn each_bug_violates_its_check() {
    for (edits, invariant) in [
        (&[("SERVER_BUG", "FORGET")][..], "linearizable"),
        (&[("SERVER_BUG", "FORGET"), ("kill", "sigterm")], "linearizable"),
        (&[POWER], "linearizable"),
        (&[("SERVER_BUG", "SYNC"), ("kill", "wipe")], "linearizable"),
        (&[("SERVER_BUG", "READ_ONLY")], "progress"),
        (&[("serve {address}", "print")], "servers-run"),
        (&[("SERVER_BUG", "EXIT")], "no-crash"),
        (
            &[("./register request n1", "sh -c 'exec >&2; echo panic: cause; echo stack; exit 2'")],
            "no-crash",
        ),
        (&[LOGS], "logs"),
    ] {
        let report = Project::new(edits).run(exit::VIOLATED);
        assert_eq!(report["failure"]["invariant"], invariant, "{edits:?}");
        if invariant != "linearizable" {
            pin(&report["reason"]);
        }
    }
}

#[test]
fn only_a_history_with_an_update_and_an_answer_passes() {
    let write = |outcome| json!({"type": outcome, "f": "write", "value": 7});
    let read = |value| json!({"type": "ok", "f": "read", "value": value});
    for (history, code) in [
        (vec![], exit::VACUOUS),
        (vec![write("info")], exit::VACUOUS),
        (vec![write("ok")], exit::VACUOUS),
        (vec![write("fail"), read(0)], exit::VACUOUS),
        (vec![write("ok"), read(7)], exit::HOLDS),
        (vec![write("info"), read(7), write("ok")], exit::VACUOUS),
        (vec![write("info"), read(7), write("ok"), read(7)], exit::HOLDS),
        (vec![write("ok"), read(0)], exit::VIOLATED),
        (vec![write("fail"), read(7)], exit::VIOLATED),
    ] {
        printing(&lines(&history), &[]).run(code);
    }
}

#[test]
fn keys_are_independent_and_an_updated_one_must_be_read() {
    for (key, value, code) in
        [("x", 0, exit::VIOLATED), ("y", 0, exit::VACUOUS), ("x", 7, exit::HOLDS)]
    {
        let write = json!({"type": "ok", "f": "write", "key": "x", "value": 7});
        let read = json!({"type": "ok", "f": "read", "key": key, "value": value});
        printing(&lines(&[write, read]), &[(r#""register""#, "'key-value'")]).run(code);
    }
}

#[test]
fn write_skew_is_snapshot_isolated_and_not_serializable() {
    let history = lines(&[
        json!({"type": "ok", "process": 1, "value": [["r", "x", 0], ["w", "y", 1]]}),
        json!({"type": "ok", "process": 2, "value": [["r", "y", 0], ["w", "x", 1]]}),
    ]);
    pin(&printing(&history, &[ISOLATION]).run(exit::VIOLATED)["reason"]);
    printing(&history, &[ISOLATION, ("serializable", "snapshot-isolation")]).run(exit::HOLDS);
}

#[test]
fn a_malformed_line_is_quoted() {
    let invoke = r#"{"type": "invoke", "f": "read"}"#;
    for lines in [
        &["connecting"][..],
        &["{'type': 'invoke'}"],
        &[r#"{"type": "start", "f": "read"}"#],
        &[r#"{"type": "invoke", "f": "write", "vaule": 1}"#],
        &[r#"{"type": "ok", "f": "read", "value": 1}"#],
        &[invoke, invoke],
        &[invoke, r#"{"type": "ok", "f": "read"}"#],
        &[invoke, r#"{"type": "ok", "f": "write", "value": 1}"#],
        &[invoke, r#"{"type": "ok", "f": "read", "key": 1, "value": 0}"#],
        &[r#"{"type": "invoke", "f": "fetch"}"#, r#"{"type": "ok", "f": "fetch"}"#],
    ] {
        let lines: Vec<String> = lines.iter().map(ToString::to_string).collect();
        let report = printing(&lines, &[]).run(exit::INCONCLUSIVE);
        pin_case(&lines.join(" "), report["why"].as_str().unwrap());
    }
}

#[test]
fn a_client_that_buffers_is_inconclusive() {
    let buffering = [("CLIENT_BUG", "BUFFER"), ("2s", "20s"), (r#""kill""#, "")];
    pin(&Project::new(&buffering).run(exit::INCONCLUSIVE)["why"]);
}

#[test]
fn reads_alone_are_no_progress() {
    Project::new(&[("CLIENT_BUG", "WRITE_ONCE")]).run(exit::INCONCLUSIVE);
}

#[test]
fn a_run_that_does_not_repeat_is_never_a_violation() {
    assert!(is_x86_feature_detected!("rdrand"), "this test needs a processor with `rdrand`");
    let project = Project::new(&[("CLIENT_BUG", "RDRAND"), ("SERVER_BUG", "FORGET")]);
    for flags in ["--runs 100", "--check-determinism", "--shard 1/2 --campaign 1.json"] {
        let report = project.expect(exit::INCONCLUSIVE, &format!("run cluster.toml {flags}"));
        assert_eq!(report["failure"], Value::Null);
    }
}

#[test]
fn a_fault_that_no_client_can_notice_is_no_pass() {
    let write = json!({"type": "ok", "f": "write", "value": 7});
    let history = lines(&[write, json!({"type": "ok", "f": "read", "value": 7})]);
    for faults in ["kinds = ['kill']", "kinds = ['sigterm']", "kinds = []\ndisk_errors = 1"] {
        printing(&history, &[("kinds = []", faults)]).run(exit::VACUOUS);
    }
}

#[test]
fn a_host_name_that_looks_like_a_node_id_is_not_renamed() {
    // The client `c1` has the id n1.
    let line = "cannot reach n1";
    let logs = ("[checks]", "[checks]\nforbidden_logs = ['^cannot']");
    let project = printing(&[line.to_string()], &[logs, (r#""print""#, r#""log""#)]);
    let report = project.run(exit::VIOLATED);
    let reason = report["reason"].as_str().unwrap();
    assert!(reason.contains(line) && reason.contains("c1"), "{reason}");
    let explain = format!("explain {} --cluster cluster.toml", report["saved"].as_str().unwrap());
    let text = project.expect(exit::HOLDS, &explain)["told"].to_string();
    assert!(text.contains(line) && !text.contains("reach c1"), "{text}");
}
