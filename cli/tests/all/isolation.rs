//! `check-isolation`: its reports, input formats and errors.
//! `GOLDENS=write cargo test` updates the goldens.

use std::io::Write as _;
use std::path::Path;

use flate2::Compression;
use flate2::write::GzEncoder;
use test_support::golden::{golden, pin, pin_case};

use super::{parse_json, without_models as run};

fn histories() -> &'static Path {
    Path::new(concat!(env!("CARGO_MANIFEST_DIR"), "/tests/histories"))
}

/// Checks a history, and returns the exit code and the output with whitespace collapsed.
fn check(text: &str, flags: &str) -> (u8, String) {
    let dir = tempfile::tempdir().expect("a folder");
    std::fs::write(dir.path().join("history"), text).expect("written");
    let (code, out, err) = run(dir.path(), &format!("check-isolation DIR/history {flags}"));
    assert_eq!(err.is_empty(), code != 2, "{text}: {err}");
    (code, out + &err)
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
    let cases: Vec<(&str, String, &str, u8)> = vec![
        ("an end without a value", writes("0 :ok :txn"), "", 0),
        ("one that failed", writes("0 :fail :txn"), "", 1),
        ("one that may have committed", writes("0 :info :txn nil"), "", 0),
        ("one without an end", writes(""), "", 0),
        ("tried again", writes("0 :fail :txn\n0 :ok :txn [[:w :x 1]]"), "", 0),
        ("the nemesis", writes(":nemesis :info :kill [1]"), "", 0),
        ("a remark of a client", writes("5 :info :log \"hello\""), "", 0),
        ("a value that is computed", "0 :invoke :txn [[:read :x] [:write :x nil]]\n0 :ok :txn [[:read :x nil] [:write :x 1]]"
                .into(), "", 0),
        ("the gravest anomaly", skew.into(), "", 1),
        ("a level that allows it", skew.into(), "--as read-committed", 0),
        ("nothing read", "0 :ok :txn [[:w :x 1]]".into(), "", 4),
        ("nothing committed", "0 :info :txn [[:r :x 1]]".into(), "", 4),
        ("another first value", zero.into(), "", 1),
        ("which is said", zero.into(), "--initial 0", 0),
        ("whole operations", single_record.into(), "", 1),
        ("all in one line", "[{:process 0 :type :fail :value [[:w 1 1]]} {:process 0 :type :ok :value [[:r 1 1]]}]"
                .into(), "", 1),
        ("logs of two clients put together", "{:process 0 :type :ok :time 9 :value [[:r 1 [1]]] :shard 2}\n\
             {:process 1 :type :ok :time 1 :value [[:append 1 1]]}"
                .into(), "", 0),
    ];
    for (name, text, flags, code) in cases {
        let (exit_code, message) = check(&text, flags);
        assert_eq!(exit_code, code, "{name}: {message}");
        pin_case(name, &message);
    }
}

#[test]
fn each_level_forbids_what_elle_forbids() {
    for (file, level, code) in [
        ("no-process", "serializable", 0),
        ("independent", "strict-serializable", 0),
        ("session-cycle", "serializable", 0),
        ("session-cycle", "strong-session-serializable", 1),
        ("session-cycle", "strong-session-snapshot-isolation", 1),
        ("session-cycle", "strong-snapshot-isolation", 1),
        ("session-cycle", "strict-serializable", 1),
        ("every-read-empty", "serializable", 0),
        ("every-read-empty", "strong-session-serializable", 1),
        ("every-read-empty", "strict-serializable", 1),
        ("interleaved-writes", "read-uncommitted", 0),
        ("interleaved-writes", "read-committed", 1),
        ("buffered-writes", "read-committed", 0),
        ("buffered-writes", "repeatable-read", 0),
        ("buffered-writes", "read-atomic", 1),
        ("own-write-rc", "read-committed", 0),
        ("own-write-rc", "snapshot-isolation", 1),
    ] {
        let args = format!("check-isolation DIR/transactions/{file}.edn --as {level}");
        let (exit_code, out, err) = run(histories(), &args);
        assert_eq!(exit_code, code, "{args}: {out}{err}");
        pin_case(&args, &out);
        let (_, out, _) = run(histories(), &format!("{args} --json"));
        let report = parse_json(&out);
        assert_eq!(
            (&report["level"], &report["levels"][level]),
            (&level.into(), &report["verdict"])
        );
    }
}

#[test]
fn a_check_that_was_not_done_is_inconclusive() {
    let completions = "0 :ok :txn [[:w :x 1]]\n1 :ok :txn [[:r :x nil]]";
    for flags in ["--as strict-serializable", "--memory 1K"] {
        let (code, message) = check(completions, flags);
        assert_eq!(code, 3, "{message}");
        pin(&message);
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
        code == 1 && message.split_whitespace().map(|word| word.len() + 1).sum::<usize>() <= 5_000,
        "{message}"
    );
    pin(&message);
    let report = parse_json(&check(&ring, "--json").1);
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
    let cases: Vec<(String, &str)> = vec![
        (String::new(), ""),
        (":nemesis :info :kill".into(), ""),
        ("{:process 0}".into(), ""),
        ("0 :invoke :write 1".into(), ""),
        ("0 :invoke :cas [1 2]".into(), ""),
        ("{:process 0 :type :ok :f :read :key 1}".into(), ""),
        (completed("[[:cas :x [1 2]]]"), ""),
        (completed("[[:r :x]]"), ""),
        (completed("[[:w :x [1]]]"), ""),
        (completed("[[:w :x nil]]"), ""),
        (completed("[[:w :x 0]]"), "--initial 0"),
        (completed("[[:w :x 1]]"), "--initial ["),
        (completed("[[:w :x 1] [:append :x 2]]"), ""),
        (invoked("1 :ok :txn [[:w :x 1]]"), ""),
        (invoked("0 :invoke :txn []"), ""),
        ("{:process 0 :type :ok :f :txn :ops [[:r 1 1]]}".into(), ""),
        (invoked("0 :ok :txn"), ""),
        (completed("[[:r :x nil]]"), "--as linearizable"),
    ];
    for (text, flags) in cases {
        let (code, message) = check(&text, flags);
        assert_eq!(code, 2, "{text}: {message}");
        pin_case(&text, &message);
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
    assert_eq!(code, 1, "{out}");
    pin(&out);
}

#[test]
fn linearize_suggests_check_isolation_for_transactions() {
    for file in ["appends.jsonl", "read-only.edn", "blind-writes.edn"] {
        let (code, _, err) = run(histories(), &format!("linearize DIR/{file}"));
        assert!(code == 2 && err.contains("`check-isolation`"), "{file}: {err}");
    }
}
