//! `follow` and `cover` as commands: what they write is read by the others.

use serde_json::Value;
use splitbrain_models::catalog;

use super::{answer_in, splitbrain};

#[test]
fn what_tracing_writes_fits() {
    let (code, out, _) = splitbrain("follow raft cli/tests/logs/tracing.jsonl --no-save --json");
    let answer: Value = serde_json::from_str(&out).expect("JSON");
    assert_eq!(
        (code, &answer["verdict"], &answer["explained"]),
        (0, &"holds".into(), &8.into()),
        "{out}"
    );
}

#[test]
fn a_mismatch_is_told_by_field_in_json_too() {
    let (code, out, _) = splitbrain("follow raft docs/logs/refusal.jsonl --no-save --json");
    let mismatch = &serde_json::from_str::<Value>(&out).expect("JSON")["mismatch"];
    assert_eq!((code, &mismatch["line"]), (1, &8.into()), "{out}");
    assert_eq!(mismatch["could"][0]["differences"][0]["field"], "vote.granted");
}

#[test]
fn a_made_run_replays_and_its_log_is_followed_to_a_run_that_replays() {
    let (folder, catalog) = (tempfile::tempdir().expect("a folder"), catalog());
    let run = |line: &str, expected: u8| {
        let (code, out, err) =
            answer_in(folder.path(), "splitbrain", &catalog, &format!("{line} --no-progress"));
        assert_eq!(code, expected, "{line}:\n{out}{err}");
        out + &err
    };
    let told = run("cover raft --scenario rivals,retry --states 300 --out DIR", 0);
    for part in [
        "there may be more cases",
        "left out      retry:",
        "receive append",
        "play DIR/runs/001.json",
    ] {
        assert!(told.contains(part), "{part} is not in:\n{told}");
    }
    run("replay DIR/runs/002.json", 0);
    run("explain DIR/runs/002.json --format log --out DIR/log", 0);
    let told = run("follow raft DIR/log --always all --save DIR", 0);
    assert!(told.contains("play DIR/raft-storm-followed.json"), "{told}");
    run("replay DIR/raft-storm-followed.json", 0);

    assert!(
        run("follow raft DIR/log --nodes 2", 2)
            .contains("DIR/log, line 3: there is no node \"n2\"")
    );
    assert!(run("follow raft DIR/none", 2).contains("cannot read DIR/none"));
    assert!(run("cover raft --scenario rival --out DIR", 2).contains("perhaps you mean `rivals`"));
}
