//! `check-isolation`: its reports, input formats and errors.
//! `GOLDENS=write cargo test` updates the goldens.

use std::io::Write as _;
use std::path::Path;

use flate2::Compression;
use flate2::write::GzEncoder;
use splitbrain::catalog::Catalog;

use super::golden::golden;
use super::{CommandOutput, run_cli_in};

fn run(dir: &Path, arguments: &str) -> CommandOutput {
    run_cli_in(dir, "splitbrain", &Catalog::new(), arguments)
}

fn histories() -> &'static Path {
    Path::new(concat!(env!("CARGO_MANIFEST_DIR"), "/tests/histories"))
}

/// Checks a history, and returns the exit code and the output with whitespace collapsed.
fn check(text: &str, flags: &str) -> (u8, String) {
    let dir = tempfile::tempdir().expect("a folder");
    std::fs::write(dir.path().join("history"), text).expect("written");
    let (code, out, err) = run(dir.path(), &format!("check-isolation DIR/history {flags}"));
    assert_eq!(err.is_empty(), code != 2, "{text}: {err}");
    (code, (out + &err).split_whitespace().collect::<Vec<_>>().join(" "))
}

#[test]
fn reports_of_transactions_match_their_goldens() {
    for (name, arguments, code) in [
        ("appends", "DIR/appends.jsonl", 0),
        ("read-only", "DIR/read-only.edn", 1),
        ("read-only-json", "DIR/read-only.edn --json", 1),
        ("read-only-snapshots", "DIR/read-only.edn --as snapshot-isolation", 0),
        ("blind-writes", "DIR/blind-writes.edn", 0),
        ("open", "DIR/blind-writes.edn --steps 0", 3),
        ("open-json", "DIR/blind-writes.edn --steps 0 --json", 3),
        ("help", "--help", 0),
    ] {
        let (exit_code, out, err) = run(histories(), &format!("check-isolation {arguments}"));
        assert_eq!((exit_code, err.as_str()), (code, ""), "{name}: {out}");
        golden(&format!("cli/tests/goldens/serialize-{name}.txt"), &out);
    }
}

#[test]
fn histories_are_interpreted_as_documented() {
    let writes = |end: &str| format!("0 :invoke :txn [[:w :x 1]]\n{end}\n1 :ok :txn [[:r :x 1]]");
    let skew = "0 :ok :txn [[:w :x 1] [:w :y 1]]\n1 :ok :txn [[:r :x 1] [:r :y nil]]";
    let zero = "0 :ok :txn [[:r :x 0] [:w :x 1]]";
    let single_record = r#"{"client": 0, "op": "txn", "start": 1, "end": 2, "value": [["r", 1, null]], "output": [["r", 1, 7]]}"#;
    let cases: Vec<(&str, String, &str, u8, &str)> = vec![
        ("an end without a value", writes("0 :ok :txn"), "", 0, "2 transactions"),
        ("one that failed", writes("0 :fail :txn"), "", 1, "aborted read (G1a)"),
        ("one that may have committed", writes("0 :info :txn nil"), "", 0, "1 of unknown"),
        ("one without an end", writes(""), "", 0, "1 of unknown"),
        ("tried again", writes("0 :fail :txn\n0 :ok :txn [[:w :x 1]]"), "", 0, "1 that aborted"),
        ("the nemesis", writes(":nemesis :info :kill [1]"), "", 0, "1 other event skipped"),
        ("a remark of a client", writes("5 :info :log \"hello\""), "", 0, "1 other event skipped"),
        (
            "a value that is computed",
            "0 :invoke :txn [[:read :x] [:write :x nil]]\n0 :ok :txn [[:read :x nil] [:write :x 1]]"
                .into(),
            "",
            0,
            "1 read",
        ),
        ("the gravest anomaly", skew.into(), "", 1, "violated · read committed: holds"),
        ("a level that allows it", skew.into(), "--as read-committed", 0, "holds"),
        ("nothing read", "0 :ok :txn [[:w :x 1]]".into(), "", 4, "nothing can be wrong"),
        ("nothing committed", "0 :info :txn [[:r :x 1]]".into(), "", 4, "nothing can be wrong"),
        ("another first value", zero.into(), "", 1, "--initial"),
        ("which is said", zero.into(), "--initial 0", 0, "holds"),
        ("whole operations", single_record.into(), "", 1, "T1 read 7 in key 1, which nobody wrote"),
        (
            "all in one line",
            "[{:process 0 :type :fail :value [[:w 1 1]]} {:process 0 :type :ok :value [[:r 1 1]]}]"
                .into(),
            "",
            1,
            "T2 process 0, ok (line 1:45): r 1 → 1",
        ),
        (
            "logs of two clients put together",
            "{:process 0 :type :ok :time 9 :value [[:r 1 [1]]] :shard 2}\n\
             {:process 1 :type :ok :time 1 :value [[:append 1 1]]}"
                .into(),
            "",
            0,
            "ignored fields: shard",
        ),
    ];
    for (name, text, flags, code, expected) in cases {
        let (exit_code, message) = check(&text, flags);
        assert!(exit_code == code && message.contains(expected), "{name}: {exit_code}, {message}");
    }
}

#[test]
fn each_level_forbids_what_elle_forbids() {
    for (file, level, code, expected) in [
        ("no-process", "serializable", 0, "strongest strict serializable"),
        ("independent", "strict-serializable", 0, "on 2 keys"),
        ("session-cycle", "serializable", 0, "does not consider real time or sessions"),
        ("session-cycle", "strong-session-serializable", 1, "G1c-process"),
        ("session-cycle", "strong-session-snapshot-isolation", 1, "T2 ─process→ T3"),
        ("session-cycle", "strong-snapshot-isolation", 1, "strongest serializable"),
        ("session-cycle", "strict-serializable", 1, "G1c-process"),
        ("every-read-empty", "serializable", 0, "strongest serializable"),
        ("every-read-empty", "strong-session-serializable", 1, "G-single-process"),
        ("every-read-empty", "strict-serializable", 1, "G-single"),
        ("interleaved-writes", "read-uncommitted", 0, "G0 can be found only in lists"),
        ("interleaved-writes", "read-committed", 1, "G1b"),
        ("buffered-writes", "read-committed", 0, "holds"),
        ("buffered-writes", "repeatable-read", 0, "holds"),
        ("buffered-writes", "read-atomic", 1, "internal"),
        ("own-write-rc", "read-committed", 0, "holds"),
        ("own-write-rc", "snapshot-isolation", 1, "internal"),
    ] {
        let args = format!("check-isolation DIR/transactions/{file}.edn --as {level}");
        let (exit_code, out, err) = run(histories(), &args);
        let line = out.split_whitespace().collect::<Vec<_>>().join(" ");
        assert!(exit_code == code && line.contains(expected), "{args}: {exit_code}, {out}{err}");
        let (_, out, _) = run(histories(), &format!("{args} --json"));
        let report: serde_json::Value = serde_json::from_str(&out).expect("JSON");
        assert_eq!(
            (&report["level"], &report["levels"][level]),
            (&level.into(), &report["verdict"])
        );
    }
}

#[test]
fn a_check_that_was_not_done_is_inconclusive() {
    let completions = "0 :ok :txn [[:w :x 1]]\n1 :ok :txn [[:r :x nil]]";
    for (flags, expected) in [
        ("--as strict-serializable", "the invoke is missing in 2 of 2 transactions"),
        ("--memory 1K", "out of memory (--memory 1K), while reading"),
    ] {
        let (code, message) = check(completions, flags);
        assert!(code == 3 && message.contains(expected), "{flags}: {message}");
    }
}

#[test]
fn long_cycles_and_values_are_cut_in_the_text_report() {
    let long = "v".repeat(5_000);
    let link = |index: usize| {
        format!("{index} :ok :txn [[:w {index} \"{long}\"] [:r {} nil]]\n", (index + 1) % 500)
    };
    let ring: String = (0..500).map(link).collect();
    let (code, message) = check(&ring, "");
    assert!(
        code == 1 && message.contains("488 more transactions") && message.len() < 5_000,
        "{message}"
    );
    let report: serde_json::Value = serde_json::from_str(&check(&ring, "--json").1).expect("JSON");
    assert_eq!(report["cycle"].as_array().map(Vec::len), Some(500));
}

#[test]
fn json_numbers_keep_full_precision() {
    for (written, read, code) in [
        ("18446744073709551617", "18446744073709551618", 1),
        ("18446744073709551617", "18446744073709551617", 0),
        ("-9223372036854775809", "-9223372036854775810", 1),
        ("1.00000000000000000001", "1.00000000000000000002", 1),
        ("0.1", "0.10000000000000001", 0),
        ("1.50", "15e-1", 0),
    ] {
        let event = |f, value| {
            format!(r#"{{"process": 0, "type": "ok", "value": [["{f}", "x", {value} ]]}}"#)
        };
        let (exit_code, message) = check(&(event("w", written) + "\n" + &event("r", read)), "");
        assert_eq!(exit_code, code, "{written}, {read}: {message}");
    }
}

#[test]
fn invalid_transactions_are_rejected_with_a_location_and_advice() {
    let invoked = |end: &str| format!("0 :invoke :txn [[:w :x 1] [:r :y nil]]\n{end}");
    let completed = |value: &str| format!("0 :ok :txn {value}");
    let cases: Vec<(String, &str, &[&str])> = vec![
        (String::new(), "", &["there is no transaction in it"]),
        (":nemesis :info :kill".into(), "", &["only 1 events of the nemesis"]),
        ("{:process 0}".into(), "", &["no `type`", "\"append\""]),
        ("0 :invoke :write 1".into(), "", &["line 1", "found 1", "`linearize`"]),
        ("0 :invoke :cas [1 2]".into(), "", &["found 1", "`linearize`"]),
        ("{:process 0 :type :ok :f :read :key 1}".into(), "", &["`key`", "`linearize`"]),
        (completed("[[:cas :x [1 2]]]"), "", &["[append key value]; found [cas x [1 2]]"]),
        (completed("[[:r :x]]"), "", &["found [r x]"]),
        (completed("[[:w :x [1]]]"), "", &["a list that is written"]),
        (completed("[[:w :x nil]]"), "", &["nil is written to key x", "a unique value"]),
        (
            completed("[[:w :x 0]]"),
            "--initial 0",
            &["0 is written to key x, but is its initial value"],
        ),
        (completed("[[:w :x 1]]"), "--initial [", &["--initial:"]),
        (completed("[[:w :x 1] [:append :x 2]]"), "", &["a list to T1, and a register to T1"]),
        (invoked("1 :ok :txn [[:w :x 1]]"), "", &["writes 1 to key x", "a unique value"]),
        (invoked("0 :invoke :txn []"), "", &["line 2", "that of line 1 has not ended"]),
        ("{:process 0 :type :ok :f :txn :ops [[:r 1 1]]}".into(), "", &["no `value` says"]),
        (invoked("0 :ok :txn"), "", &["line 2", "other operations", "line 1"]),
        (completed("[[:r :x nil]]"), "--as linearizable", &["snapshot-isolation"]),
    ];
    for (text, flags, expected) in cases {
        let (code, message) = check(&text, flags);
        assert!(
            code == 2 && expected.iter().all(|it| message.contains(it)),
            "{text}: {code}, {message}"
        );
    }
}

#[test]
fn a_gzipped_history_is_found_in_a_test_directory() {
    let dir = tempfile::tempdir().expect("a folder");
    let mut gzipped = GzEncoder::new(Vec::new(), Compression::fast());
    gzipped.write_all(include_bytes!("../histories/read-only.edn")).expect("packed");
    let file = dir.path().join("history.edn.gz");
    std::fs::write(file, gzipped.finish().expect("packed")).expect("written");
    let (code, out, _) = run(dir.path(), "check-isolation DIR");
    assert!(code == 1 && out.starts_with("✗ DIR/history.edn.gz, serializable"), "{out}");
}

#[test]
fn linearize_suggests_check_isolation_for_transactions() {
    for file in ["appends.jsonl", "read-only.edn", "blind-writes.edn"] {
        let (code, _, err) = run(histories(), &format!("linearize DIR/{file}"));
        assert!(code == 2 && err.contains("`check-isolation`"), "{file}: {err}");
    }
}
