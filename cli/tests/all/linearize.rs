//! `linearize`: its reports, exit codes and errors.
//! `GOLDENS=write cargo test` updates the goldens.

use std::fmt::Write as _;
use std::io::Write as _;
use std::path::Path;

use flate2::Compression;
use flate2::write::GzEncoder;
use splitbrain_cli::inside::Stopwatch;
use test_support::golden::{golden, pin, pin_case};
use test_support::random::Rng;

use super::{parse_json, without_models as run};

fn histories() -> &'static Path {
    Path::new(concat!(env!("CARGO_MANIFEST_DIR"), "/tests/histories"))
}

#[test]
fn reports_of_histories_match_their_goldens() {
    for (name, arguments, code) in [
        ("register", "DIR/register.jsonl", 0),
        ("register-initial", "DIR/register.jsonl --initial 0", 1),
        ("stale-read", "DIR/stale-read.edn", 1),
        ("stale-read-json", "DIR/stale-read.edn --json", 1),
        ("keys-tuples", "DIR/keys.edn", 0),
        ("keys", "DIR/keys.jsonl --as key-value", 1),
        ("lock", "DIR/lock.jsonl", 1),
        ("counter", "DIR/counter.edn", 0),
        ("queue", "DIR/queue.jsonl", 1),
        ("states", "DIR/register.jsonl --states 2", 3),
        ("nothing-ended", "DIR/nothing-ended.jsonl", 4),
        ("help", "--help", 0),
    ] {
        let (exit_code, out, err) = run(histories(), &format!("linearize {arguments}"));
        assert_eq!((exit_code, err.as_str()), (code, ""), "{name}: {out}");
        golden(&format!("cli/tests/goldens/linearize-{name}.txt"), &out);
    }
}

#[test]
fn verdict_is_independent_of_history_format() {
    for (arguments, code) in [
        ("drain-loses.edn", 1),
        ("drain-backwards.edn", 1),
        ("empty-error.jsonl", 1),
        ("refused-compare-and-set.jsonl", 1),
        ("refused-compare-and-set.jsonl --ok-false failed", 1),
        ("refused-cas.jsonl", 1),
        ("refused-cas.jsonl --ok-false failed", 0),
        ("only-nil-reads.edn --nil-is-unknown", 4),
        ("cas-timed-out.jsonl", 0),
        ("touching.jsonl", 0),
        ("edn-floats.edn", 0),
        ("edn-inst.edn", 0),
        ("edn-char.edn", 1),
        ("no-client-ids.jsonl", 0),
        ("etcd.jsonl", 3),
        ("etcd.jsonl --ok-false unused", 1),
        ("failed-cas.edn", 0),
        ("failed-cas.edn --fail-is-refusal", 1),
        ("touching.jsonl --memory 1K", 3),
    ] {
        let args = format!("linearize DIR/operations/{arguments}");
        let (exit_code, out, err) = run(histories(), &args);
        assert_eq!(exit_code, code, "{arguments}: {out}{err}");
        pin_case(arguments, &out);
        let (exit_code, out, _) = run(histories(), &format!("{args} --json"));
        let report = parse_json(&out);
        assert!(exit_code == code && report["exit_code"] == code, "{arguments}: {out}");
    }
}

/// Two events in EDN, which some cases truncate.
const EVENTS: &str = "{:process 0, :type :invoke, :f :write, :value 1}\n\
                      {:process 0, :type :ok, :f :write, :value 1}";

#[test]
fn invalid_histories_are_rejected_with_a_location_and_advice() {
    let invoke = r#"{"process": 0, "type": "invoke", "f": "write", "value": 1}"#;
    let ok = r#"{"process": 0, "type": "ok", "f": "write"}"#;
    let read = r#"{"process": 0, "type": "invoke", "f": "read"}"#;
    let join_lines = |one: &str, other: &str| format!("{one}\n{other}\n");
    let cases: Vec<(&str, String, &str)> = vec![
        ("empty", String::new(), ""),
        ("no history", "hello".into(), ""),
        ("a JSON array", "[[1]]".into(), ""),
        ("JSON cut off", join_lines(invoke, "{\"process\": 0,"), ""),
        ("in a text", join_lines(invoke, "{\"process\": 0, \"f\": \"re"), ""),
        ("EDN cut off", EVENTS[..EVENTS.len() - 1].into(), ""),
        ("in a value", EVENTS[..EVENTS.len() - 3].into(), ""),
        ("broken JSON", join_lines(invoke, "{\"process\" 0}"), ""),
        ("broken EDN", "{:process 0, :type".into(), ""),
        ("trailing text", "[] {}".into(), ""),
        ("no process", "{\"type\": \"ok\"}".into(), ""),
        ("no type", "{:process 0}".into(), ""),
        ("no f", "{:process 0 :type :ok}".into(), ""),
        ("a process that is a list", invoke.replace("0", "[0]"), ""),
        ("an array cut off", format!("[{invoke},"), ""),
        (
            "logs put together",
            join_lines(
                &invoke.replace("1}", "1, \"time\": 50}"),
                &ok.replace("\"ok\"", "\"ok\", \"time\": 10"),
            ),
            "",
        ),
        (
            "numbers out of order",
            "{:process 0 :type :invoke :f :read :index 1}{:process 0 :type :ok :f :read :index 0}"
                .into(),
            "--as register",
        ),
        ("nothing to sort by", invoke.into(), "--sort"),
        ("transactions", invoke.replace("write", "txn"), ""),
        ("another type", invoke.replace("invoke", "start"), ""),
        ("a number as f", invoke.replace("\"write\"", "7"), ""),
        ("another f", invoke.replace("write", "fly"), ""),
        ("mixed fs", join_lines(invoke, &ok.replace("write", "release")), ""),
        ("only reads", join_lines(read, &read.replace("0", "1")), ""),
        ("an end of nothing", ok.into(), ""),
        ("another end", join_lines(invoke, &ok.replace("write", "cas")), ""),
        ("two at once", join_lines(invoke, invoke), ""),
        ("a write without a value", invoke.replace("value", "val"), ""),
        ("a cas of one", invoke.replace("write", "cas"), ""),
        (
            "another value than was written",
            join_lines(invoke, &ok.replace("\"write\"", "\"write\", \"value\": 2")),
            "",
        ),
        (
            "a cas that was refused and is ok",
            join_lines(
                &invoke.replace("write", "cas").replace("1}", "[1, 2]}"),
                &ok.replace("\"write\"", "\"cas\", \"value\": false"),
            ),
            "",
        ),
        (
            "a read of nothing known",
            join_lines(read, &ok.replace("write", "read")),
            "--as register",
        ),
        ("a write to a queue", invoke.into(), "--as queue"),
        ("no keys", invoke.into(), "--as key-value"),
        ("keys of one register", invoke.replace("1}", "1, \"key\": 2}"), "--as register"),
        (
            "a key here and none there",
            join_lines(&invoke.replace("1}", "1, \"key\": 2}"), &invoke.replace("0", "1")),
            "",
        ),
        (
            "another key at the end",
            "{:process 0 :type :invoke :f :read :value [1 nil]}\n\
             {:process 0 :type :ok :f :read :value [2 7]}"
                .into(),
            "--as key-value",
        ),
        (
            "no key at the end",
            "{:process 0 :type :invoke :f :read :value [1 nil]}\n\
             {:process 0 :type :ok :f :read :value 7}"
                .into(),
            "--as key-value",
        ),
        (
            "a fencing token",
            join_lines(
                &invoke.replace("write", "acquire").replace("1}", "null}"),
                &ok.replace("\"write\"", "\"acquire\", \"value\": 33"),
            ),
            "",
        ),
        ("an addition of text", invoke.replace("write", "add").replace("1}", "\"x\"}"), ""),
        (
            "a count of text",
            join_lines(read, &ok.replace("\"write\"", "\"read\", \"value\": \"x\"")),
            "--as counter",
        ),
        (
            "a dequeue of nothing known",
            join_lines(&read.replace("read", "dequeue"), &ok.replace("write", "dequeue")),
            "",
        ),
        ("a transaction of two operations", "0 :invoke :txn [[:append 1 5] [:r 2 nil]]".into(), ""),
        ("a bank without balances", "0 :invoke :transfer {:from 0, :to 1, :amount 5}".into(), ""),
        ("a drain of one", "0 :invoke :drain nil\n0 :ok :drain 5".into(), ""),
        (
            "a number after a string",
            "0 :invoke :append \"a\"\n0 :ok :append \"a\"\n0 :invoke :append 5".into(),
            "",
        ),
        ("a write without a version", "0 :invoke :write 5".into(), "--as versioned-register"),
        ("an initial lock", read.replace("read", "acquire"), "--initial 1"),
        ("an initial text", invoke.replace("write", "add"), "--initial x"),
        ("no initial value", invoke.into(), "--initial ]"),
    ];
    let dir = tempfile::tempdir().expect("a folder");
    for (case, text, flags) in cases {
        std::fs::write(dir.path().join("history"), text).expect("a file");
        let (code, out, err) = run(dir.path(), &format!("linearize DIR/history {flags}"));
        assert_eq!((code, out.as_str()), (2, ""), "{case}: {err}");
        let prefix = if flags.contains("--initial ]") { "error: " } else { "error: DIR/history: " };
        assert!(err.starts_with(prefix), "{case}: {err}");
        assert_eq!(err.lines().count(), 1, "{case}: {err}");
        pin_case(&case, &err);
    }
    let (code, _, err) = run(dir.path(), "linearize DIR/none.edn");
    assert_eq!(code, 2);
    pin(&err);
}

/// Valid and invalid results for each kind of object, in sequential histories.
#[test]
fn each_object_is_checked_against_its_specification() {
    let op = |f: &str, input: &str, result: &str| {
        format!("0 :invoke :{f} {input}\n0 :ok :{f} {result}\n")
    };
    let echo_op = |f: &str, value: &str| op(f, value, value);
    let query_op = |f: &str, value: &str| op(f, "nil", value);
    let texts = [echo_op("append", r#""a""#), echo_op("append", r#""b""#)].concat();
    let lists = [echo_op("append", "5"), echo_op("append", "6")].concat();
    let deleted = [echo_op("write", "1"), query_op("delete", "nil")].concat();
    let versions =
        [op("write", "[nil 7]", "[1 7]"), op("cas", "[nil [7 8]]", "[2 [7 8]]")].concat();
    let keyed = op("write", "[k [nil 7]]", "[k [1 7]]");
    let acquired = [query_op("acquire", "nil"), query_op("acquire", "nil")].concat();
    let queue = [echo_op("enqueue", "1"), echo_op("enqueue", "2")].concat();
    let bank = echo_op("transfer", "{:from 0, :to 1, :amount 5}");
    let single = echo_op("txn", "[[:w 1 5]]");
    for (case, history, last, flags, code) in [
        ("texts", &texts, query_op("read", r#""ab""#), "", 0),
        ("a text twice", &texts, query_op("read", r#""abb""#), "", 1),
        ("lists", &lists, query_op("read", "[5 6]"), "", 0),
        ("a list that lacks one", &lists, query_op("read", "[5]"), "", 1),
        ("a delete", &deleted, query_op("read", "nil"), "", 0),
        ("what was deleted", &deleted, query_op("read", "1"), "", 1),
        ("versions", &versions, op("read", "[nil nil]", "[2 8]"), "", 0),
        ("an old version", &versions, op("read", "[nil nil]", "[1 8]"), "", 1),
        ("a key", &keyed, op("read", "[k [nil nil]]", "[k [1 7]]"), "", 0),
        ("a lock", &acquired, query_op("release", "nil"), "", 0),
        ("a mutex", &acquired, query_op("release", "nil"), "--as mutex", 1),
        ("no order", &queue, query_op("dequeue", "2"), "", 1),
        ("none asked for", &queue, query_op("dequeue", "2"), "--as unordered-queue", 0),
        ("nothing", &queue, query_op("dequeue", "3"), "--as unordered-queue", 1),
        ("a drain", &queue, query_op("drain", "[1 2]"), "", 0),
        ("a drain of more", &queue, query_op("drain", "[1 2 3]"), "", 1),
        ("a bank", &bank, query_op("read", "{0 5, 1 5}"), "--initial {0,10,1,0}", 0),
        ("lost money", &bank, query_op("read", "{0 5, 1 0}"), "--initial {0,10,1,0}", 1),
        ("one operation", &single, op("txn", "[[:r 1 nil]]", "[[:r 1 5]]"), "", 0),
        ("another", &single, op("txn", "[[:r 1 nil]]", "[[:r 1 6]]"), "", 1),
    ] {
        let dir = tempfile::tempdir().expect("a folder");
        std::fs::write(dir.path().join("history"), format!("{history}{last}")).expect("a file");
        let (result, out, err) = run(dir.path(), &format!("linearize DIR/history {flags}"));
        assert_eq!(result, code, "{case}: {out}{err}");
        pin_case(&case, &out);
    }
}

#[test]
fn a_jepsen_directory_is_read_even_if_gzipped() {
    let dir = tempfile::tempdir().expect("a folder");
    let (code, _, err) = run(dir.path(), "linearize DIR");
    assert_eq!(code, 2);
    pin(&err);
    let log = "0 :invoke :read nil\n0 :ok :read nil\n0 :invoke :write 1\n0 :ok :write 1\n";
    let mut gzipped = GzEncoder::new(Vec::new(), Compression::fast());
    gzipped.write_all(log.as_bytes()).expect("memory");
    let gzipped = gzipped.finish().expect("memory");
    let edn = "{:process 0 :type :invoke :f :read}{:process 0 :type :ok :f :read :value nil}";
    for (name, bytes) in [
        ("history.txt.gz", gzipped.as_slice()),
        ("history.txt", log.as_bytes()),
        ("history.edn", edn.as_bytes()),
    ] {
        std::fs::write(dir.path().join(name), bytes).expect("a file");
        let (code, out, err) = run(dir.path(), "linearize DIR --as register");
        assert_eq!((code, err.as_str()), (0, ""), "{name}: {out}");
        pin(&out);
    }
    std::fs::write(dir.path().join("half.gz"), &gzipped[..gzipped.len() / 2]).expect("a file");
    let (code, _, err) = run(dir.path(), "linearize DIR/half.gz");
    assert_eq!(code, 2);
    pin(&err);
}

#[test]
fn common_history_formats_are_read() {
    let events = [
        r#"{"process": 0, "type": "invoke", "f": "write", "value": 1, "time": 10}"#,
        r#"{"process": 0, "type": "ok", "f": "write", "value": 1, "time": 20}"#,
        r#"{"process": 1, "type": "invoke", "f": "read", "value": null, "time": 30}"#,
        r#"{"process": 1, "type": "ok", "f": "read", "value": 1, "time": 40}"#,
    ];
    let lines = events.join("\n");
    let jepsen_log = "0\t:invoke\t:write\t1\n0\t:ok\t:write\t1\n1\t:invoke\t:read\tnil\n\
                  1\t:ok\t:read\t1\n:nemesis\t:info\t:start\tnil\n";
    let utf_16 = |text: &str| {
        let units = std::iter::once(0xFEFF).chain(text.encode_utf16());
        units.flat_map(u16::to_le_bytes).collect::<Vec<u8>>()
    };
    let edn = |written: &str, read: &str| {
        format!(
            "{{:process 0 :type :invoke :f :write :value {written}}}\n\
             {{:process 0 :type :ok :f :write :value {written}}}\n\
             {{:process 1 :type :invoke :f :read :value nil}}\n\
             {{:process 1 :type :ok :f :read :value {read}}}"
        )
    };
    let single_records = r#"
        {"ClientId": 0, "Input": {"op": "put", "key": "a", "value": 1}, "Call": 10, "Return": 20}
        {"ClientId": 1, "Input": {"op": "get", "key": "a"}, "Output": {"value": 1}, "Call": 5, "Return": 40}"#;
    let unsorted = [events[2], events[3], events[0], events[1]].join("\n");
    // A cas or a write, and the read of 2 after it.
    let after = |f: &str, value: &str, output: &str| {
        format!(
            r#"{{"client": 0, "op": "write", "value": 1, "start": 1, "end": 2}}
            {{"client": 0, "op": "{f}", "value": {value}, "start": 2, "end": 4, {output}}}
            {{"client": 1, "op": "read", "value": 2, "start": 5, "end": 6}}"#
        )
    };
    let with_cas = |output: &str| after("cas", "[1, 2]", output).into_bytes();
    let dated = lines.replace(": 10}", r#": "2026-12-18T10:00:00Z"}"#);
    let dated = dated.replace(": 20}", r#": "2026-12-18T09:00:00Z"}"#);
    let touching = unsorted
        .replace(": 30}", ": 20}")
        .replace("\"value\": 1, \"time\": 40", "\"value\": null, \"time\": 40");
    let named_clients = lines.replace("\"process\": ", "\"client\": \"a\", \"n\": ");
    let skewed = format!("{lines}\n{}", events[2].replace("30", "9000")).replace("20}", "31}");
    let cases: Vec<(&str, Vec<u8>, &str, u8)> = vec![
        ("a line each", lines.clone().into(), "", 0),
        ("an array", format!("[{}]", events.join(",\n")).into(), "", 0),
        ("over several lines", lines.replace(", ", ",\n  ").into(), "", 0),
        ("with a mark", format!("\u{feff}{lines}").into(), "", 0),
        ("UTF-16", utf_16(&lines), "", 0),
        ("history.txt", jepsen_log.into(), "", 0),
        (
            "a console",
            jepsen_log.replace("0\t:", "INFO  jepsen.util - 0\t:").replace('\t', " ").into(),
            "",
            0,
        ),
        ("clients by name", named_clients.into(), "", 0),
        ("whole operations", single_records.into(), "", 0),
        ("a cas that is done", with_cas(r#""status": "ok""#), "", 0),
        ("a cas that was refused", with_cas(r#""output": {"ok": false}"#), "", 1),
        ("one that failed", with_cas(r#""status": "failed""#), "", 1),
        ("one of unknown outcome", with_cas(r#""output": {"unknown": true}"#), "", 0),
        ("an error", after("write", "2", r#""error": "lost""#).into(), "", 0),
        ("another status", with_cas(r#""status": "blue""#), "", 2),
        ("dates that go back", dated.into(), "", 2),
        ("times that touch", touching.into(), "--sort", 0),
        ("a field of one's own", lines.replace("10}", "10, \"room\": 3}").into(), "", 0),
        ("to be sorted", unsorted.into(), "--sort", 0),
        ("sets", edn("#{1 2}", "#{2 1}").into(), "", 0),
        ("maps", edn("{:a 1 :b 2}", "{:b 2 :a 1}").into(), "", 0),
        ("lists", edn("[1 2]", "[2 1]").into(), "", 1),
        ("text for a number", edn("1", "\"1\"").into(), "", 1),
        ("nil for anything", edn("1", "nil").into(), "", 1),
        ("nil, which is unknown", edn("1", "nil").into(), "--nil-is-unknown", 4),
        ("only writes", events[..2].join("\n").into(), "", 4),
        ("a set", edn("1", "#{1}").replace("write", "add").into(), "", 0),
        ("a set that lacks one", edn("1", "#{}").replace("write", "add").into(), "", 1),
        ("clocks that differ", skewed.into(), "", 0),
    ];
    let dir = tempfile::tempdir().expect("a folder");
    for (case, bytes, flags, code) in cases {
        std::fs::write(dir.path().join("history"), bytes).expect("a file");
        let (exit_code, out, err) = run(dir.path(), &format!("linearize DIR/history {flags}"));
        assert_eq!(exit_code, code, "{case}: {out}{err}");
        pin_case(&case, &(out + &err));
    }
}

#[test]
fn a_pass_notes_faults_during_which_nothing_succeeded() {
    let fault = ":nemesis :info :start nil\n";
    let write = "0 :invoke :write 1\n0 :ok :write 1\n";
    let read = "0 :invoke :read nil\n0 :ok :read 1\n";
    let few = "1 :invoke :read nil\n1 :fail :read nil\n".repeat(10);
    let lost = &format!("{few}2 :invoke :write 2\n2 :info :write 2\n");
    let dir = tempfile::tempdir().expect("a folder");
    for (case, history, code) in [
        ("all lost", [write, fault, fault, lost, fault, read].concat(), 0),
        (
            "twice",
            [write, fault, lost, fault, &lost.replace("2 :", "3 :"), fault, read].concat(),
            0,
        ),
        ("one was ok", [write, fault, lost, read, fault].concat(), 0),
        ("a few lost", [write, fault, &few, fault, read].concat(), 0),
        ("nobody asked", [write, fault, fault, read].concat(), 0),
        ("no end of the faults", [write, read, fault, lost].concat(), 0),
        ("it is wrong", [write, fault, lost, fault, &read.replace('1', "7")].concat(), 1),
    ] {
        std::fs::write(dir.path().join("history"), history).expect("a file");
        let (exit_code, out, err) = run(dir.path(), "linearize DIR/history");
        assert_eq!(exit_code, code, "{case}: {out}{err}");
        pin_case(&case, &out);
    }
}

#[test]
fn a_violation_lists_the_undecided_keys() {
    // Each value is written twice at once, so that it takes long to find an order.
    let hard = |key: usize| {
        let mut text = String::new();
        for kind in ["invoke", "ok"] {
            for index in 0..30 {
                writeln!(text, "{} :{kind} :write [{key} {}]", 30 * key + index, index / 2)
                    .expect("memory");
            }
        }
        for value in [3, 4] {
            let process = 30 * key;
            writeln!(
                text,
                "{process} :invoke :read [{key} nil]\n{process} :ok :read [{key} {value}]"
            )
            .expect("memory");
        }
        text
    };
    let wrong = |key: usize| format!("0 :invoke :read [{key} nil]\n0 :ok :read [{key} 77]\n");
    let dir = tempfile::tempdir().expect("a folder");
    let write = |history| std::fs::write(dir.path().join("history"), history).expect("a file");
    // Without a limit, a violated key is found after one that is slow to check.
    write([hard(1), wrong(8)].concat());
    let (code, out, err) = run(dir.path(), "linearize DIR/history --as key-value");
    assert_eq!(code, 1, "{out}{err}");
    pin(&out);
    for (history, violated, undecided) in [
        ([wrong(1), hard(8)].concat(), 0, 1),
        ([wrong(1), wrong(2), hard(8), hard(9)].concat(), 1, 2),
    ] {
        write(history);
        let args = "linearize DIR/history --as key-value --states 5000";
        let (code, out, err) = run(dir.path(), args);
        assert_eq!(code, 1, "{out}{err}");
        pin(&out);
        let (_, out, _) = run(dir.path(), &format!("{args} --json"));
        let report = parse_json(&out);
        assert_eq!(report["other_keys_violated"], violated);
        assert_eq!(report["keys_not_decided"], undecided);
    }
}

/// The state of a client in a random history.
#[derive(Clone, Copy)]
enum Client {
    Idle,
    /// It has invoked a write of this value, or a read.
    Invoked(Option<u64>),
    /// Its operation has taken effect, but has not returned.
    Applied(&'static str, u64),
}

/// Returns a random history of one register with eight clients, in Jepsen's format. Each operation
/// takes effect between its start and its end. If `wrong` is set, the first read that ends in the
/// second half returns a value that was never written.
fn random_history(operations: u64, mut wrong: bool) -> String {
    let mut rng = Rng::mmix(operations);
    let mut text = String::new();
    let mut clients = [Client::Idle; 8];
    let mut register = 0;
    let mut invoked = 0;
    let mut completed = 0;
    let mut events = 0;
    while completed < operations {
        let process = rng.below_u64(8) as usize;
        let (kind, f, value) = match clients[process] {
            Client::Idle if invoked == operations => continue,
            Client::Idle => {
                let value = (rng.below_u64(2) == 0).then(|| rng.below_u64(5));
                clients[process] = Client::Invoked(value);
                invoked += 1;
                let f = if value.is_some() { "write" } else { "read" };
                ("invoke", f, value.map_or("nil".to_string(), |value| value.to_string()))
            }
            Client::Invoked(value) => {
                register = value.unwrap_or(register);
                let f = if value.is_some() { "write" } else { "read" };
                clients[process] = Client::Applied(f, register);
                continue;
            }
            Client::Applied(f, value) => {
                clients[process] = Client::Idle;
                completed += 1;
                let corrupt = wrong && f == "read" && completed > operations / 2;
                wrong &= !corrupt;
                ("ok", f, if corrupt { "77".to_string() } else { value.to_string() })
            }
        };
        let time = 1_000 * events;
        writeln!(
            text,
            "{{:process {process}, :type :{kind}, :f :{f}, :value {value}, :time {time}, :index {events}}}"
        )
        .expect("text");
        events += 1;
    }
    text
}

/// Checks a random history, and returns the seconds and megabytes that it took.
fn measure(operations: u64, wrong: bool) -> (f64, u64) {
    let dir = tempfile::tempdir().expect("a folder");
    std::fs::write(dir.path().join("long.edn"), random_history(operations, wrong)).expect("a file");
    let stopwatch = Stopwatch::start();
    let (code, out, err) = run(dir.path(), "linearize DIR/long.edn --initial 0");
    let seconds = stopwatch.seconds();
    assert_eq!(code, u8::from(wrong), "{out}{err}");
    assert!(out.contains("read → 77") == wrong && out.contains(" 8 "), "8 processes: {out}");
    let status = std::fs::read_to_string("/proc/self/status").unwrap_or_default();
    let peak = status.lines().find_map(|line| line.strip_prefix("VmHWM:"));
    let peak = peak.and_then(|peak| peak.trim().trim_end_matches(" kB").parse::<u64>().ok());
    (seconds, peak.unwrap_or(0) / 1_024)
}

#[test]
#[ignore = "slow"]
fn one_wrong_read_is_found_among_ten_thousand_operations() {
    measure(10_000, false);
    measure(10_000, true);
}

/// Checks the documented cost of long histories.
#[test]
#[ignore = "it measures, and takes a release build"]
fn a_million_operations_take_seconds() {
    for operations in [10_000, 100_000, 1_000_000] {
        for wrong in [false, true] {
            let (seconds, megabytes) = measure(operations, wrong);
            let verdict = if wrong { "violated" } else { "holds" };
            println!("{operations:>9} operations, {verdict:<8}: {seconds:5.2} s, {megabytes} MB");
        }
    }
}

#[test]
fn operations_with_wide_values_are_drawn_in_their_order() {
    let (code, out, _) = run(histories(), "linearize DIR/wide-values.jsonl");
    let column = |process: &str, mark: char| {
        let row = out.lines().find(|line| line.contains(process) && line.contains('├')).unwrap();
        splitbrain::internal::columns::width(&row[..row.rfind(mark).unwrap()])
    };
    assert_eq!(code, 1, "{out}");
    assert!(column("process 1", '┤') < column("process 2", '├'), "{out}");
}
