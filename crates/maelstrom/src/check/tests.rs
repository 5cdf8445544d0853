//! Each checker on histories that it must accept and on histories that it must reject.

use serde_json::{Value, json};
use splitbrain::Span;

use super::Property::*;
use super::*;
use crate::Options;
use crate::history::Moment;
use crate::nemesis::{Fault, FaultKind, ScheduledFault};

fn case(flags: &str) -> Case {
    let flags = format!("--bin node --rate 0 -w {flags}");
    Options::parse(&Vec::from_iter(flags.split(' '))).unwrap().case(1).unwrap()
}

/// Parses operations of the form `REQUEST ARGUMENTS > REPLY`, separated by semicolons. A reply is
/// the JSON of its only field, `!CODE` for an error, or `?` for none. An operation that starts with
/// `&` overlaps the previous one, and one that starts with `final` is a final read at a new node.
fn history(case: &Case, text: &str) -> Result<Vec<Operation>, String> {
    let mut history: Vec<Operation> = Vec::new();
    for (index, text) in text.split("; ").enumerate() {
        let (call, reply) = text.split_once(" > ").unwrap_or((text, ""));
        let (request, field) =
            request(case, call.trim_start_matches('&').trim_start_matches("final "));
        let body = match reply.strip_prefix('!') {
            Some(code) => format!(r#"{{"type":"error","code":{code}}}"#),
            None if reply.is_empty() => format!(r#"{{"type":"{}_ok"}}"#, request.name()),
            None => format!(r#"{{"type":"{}_ok","{field}":{reply}}}"#, request.name()),
        };
        let outcome = match reply {
            "?" => Outcome::Timeout { other_reply: None },
            _ => request
                .outcome(case.workload, serde_json::from_str(&body).unwrap())
                .map_err(|error| error.to_string())?,
        };
        let moment = |index: usize| Moment { index, at: Span::millis(index as u64) };
        let overlaps = call.starts_with('&');
        let is_final = call.starts_with("final");
        history.push(Operation {
            origin: if is_final { Origin::Final } else { Origin::Scheduled(index) },
            client: if overlaps { index } else { 0 },
            node: if is_final { index % case.nodes.len() } else { 0 },
            request,
            outcome,
            invoked: moment(if overlaps { 10 * index - 9 } else { 10 * index }),
            completed: moment(10 * index + 5),
        });
    }
    Ok(history)
}

/// Returns a request and the field of its reply.
fn request(case: &Case, call: &str) -> (Request, &'static str) {
    let words = Vec::from_iter(call.split(' '));
    let word = |index: usize| serde_json::from_str::<Value>(words[index]).unwrap();
    let (request, field) = match (words[0], case.workload) {
        ("echo", _) => (json!({"echo": {"echo": word(1)}}), "echo"),
        ("generate", _) => (json!("generate"), "id"),
        ("add", Workload::Broadcast) => (json!({"broadcast": {"message": word(1)}}), "extra"),
        ("add", Workload::GSet) => (json!({"add_element": {"element": word(1)}}), "extra"),
        ("add", _) => (json!({"add_delta": {"delta": word(1)}}), "extra"),
        ("read", Workload::Broadcast) => (json!("read"), "messages"),
        ("read", Workload::LinKv) => (json!({"read_key": {"key": 0}}), "value"),
        ("read", _) => (json!("read"), "value"),
        ("write", _) => (json!({"write": {"key": 0, "value": word(1)}}), "extra"),
        ("cas", _) => (json!({"cas": {"key": 0, "from": word(1), "to": word(2)}}), "extra"),
        ("send", _) => (json!({"send": {"key": "k", "msg": word(1)}}), "offset"),
        ("poll", _) => (json!({"poll": {"offsets": {"k": word(1)}}}), "msgs"),
        ("commit", _) => (json!({"commit_offsets": {"offsets": {"k": word(1)}}}), "extra"),
        ("list", _) => (json!({"list_committed_offsets": {"keys": ["k"]}}), "offsets"),
        _ => (json!({"txn": {"txn": word(1)}}), "txn"),
    };
    (serde_json::from_value(request).unwrap(), field)
}

#[track_caller]
fn assert_verdicts(flags: &str, table: &[(&str, Option<Property>)]) {
    let case = case(flags);
    for (text, expected) in table {
        let result = history(&case, text).map_err(|why| Failure::new(ValidReplies, why, &[]));
        let result = result.and_then(|history| check(&case, &history));
        let found = result.clone().map_err(|failure| failure.property);
        assert_eq!(found, expected.map_or(Ok(Vec::new()), Err), "{text}: {result:?}");
    }
}

#[test]
fn echo_returns_its_payload() {
    let table = [
        (r#"echo "a" > "\u0061""#, None),
        (r#"echo "a" > "b""#, Some(Echo)),
        (r#"echo "a" > "a"; echo "b" > ?"#, Some(Echo)),
        (r#"echo "a""#, Some(ValidReplies)),
    ];
    assert_verdicts("echo", &table);
    assert_verdicts("echo --nemesis kill", &[(table[2].0, None)]);
}

#[test]
fn ids_are_unique() {
    let table = [
        (r#"generate > 1; generate > "1"; generate > ?; generate > !11"#, None),
        (r#"generate > {"a":1,"b":2}; generate > {"b":2,"a":1}"#, Some(UniqueIds)),
        ("generate > !10", Some(Answered)),
    ];
    assert_verdicts("unique-ids", &table);
    assert_verdicts("unique-ids --availability 0.5", &[(table[0].0, None)]);
    assert_verdicts("unique-ids --availability 0.51", &[(table[0].0, Some(Availability))]);
}

#[test]
fn every_node_ends_with_exactly_the_added_elements() {
    let table = [
        ("add 1; read > null; add 2 > ?; add 3 > !13; final read > [3,1]", None),
        ("read > [1]; &add 1; final read > [1]", None),
        ("read > [1]; add 1; final read > [1]", Some(NoInventedValues)),
        ("add 1; add 3; final read > [1,2,3]", Some(NoInventedValues)),
        ("add 1; add 2 > !11; final read > [1,2]", Some(NoInventedValues)),
        ("add 1; final read > []; final read > [1]", Some(NoLostValues)),
        ("add 1; add 2 > ?; read > [2]; final read > [1]", Some(NoLostValues)),
        ("add 1; add 2 > ?; final read > [1]; final read > [1,2]", Some(NoLostValues)),
        ("add 1; final read > [1,1]", Some(NoDuplicates)),
        ("add 1; final read > [1]; final read > ?", Some(FinalReads)),
        ("add 1; final read > [1.0]", Some(ValidReplies)),
        ("add 1 > 1", Some(ValidReplies)),
    ];
    assert_verdicts("broadcast", &table);
    assert_verdicts("g-set", &table);
}

#[test]
fn a_stable_latency_ends_at_the_last_read_that_misses_the_element() {
    let text = "add 1; read > []; read > [1]; read > []; add 2; add 3 > ?; final read > [1,2]";
    let history = history(&case("g-set"), text).unwrap();
    assert_eq!(set::stable_latencies(&history), [Span::millis(25), Span::ZERO]);
}

#[test]
fn a_counter_ends_at_a_possible_sum() {
    let table = [
        ("add 3; add -5; read > 0; read > -5; final read > -2", None),
        ("add 1; add 4 > ?; add -2 > !1000; final read > 3; final read > 3", None),
        ("add 1; add 4 > ?; final read > 5; final read > 1", Some(CounterSum)),
        ("add 1; add 4 > ?; add -2 > ?; final read > 2", Some(CounterSum)),
        ("add 1; add 4 > !14; final read > 5", Some(CounterSum)),
        ("add 1; final read > 0; final read > 1", Some(CounterSum)),
        ("add 1; read > 2; add 1; final read > 2", Some(NoInventedValues)),
    ];
    assert_verdicts("pn-counter", &table);
}

#[test]
fn registers_and_their_errors_are_linearizable() {
    let table = [
        ("read > !20; cas 0 1 > !20; write 1; cas 0 2 > !22; cas 1 2; read > 2", None),
        ("write 1; write 2; &read > 1", None),
        ("write 1; write 2 > ?; read > 1; read > 2; read > ?", None),
        ("write 1; cas 3 4 > ?; cas 1 2 > !11; cas 1 3; read > 4", None),
        ("write 1; write 2; read > 1", Some(Linearizable)),
        ("write 1; write 2 > !11; read > 2", Some(Linearizable)),
        ("write 1; read > !20", Some(Linearizable)),
        ("write 1; read > null", Some(Linearizable)),
        ("write 1; cas 1 2 > !22", Some(Linearizable)),
        ("write 1; cas 1 2; &cas 1 3", Some(Linearizable)),
    ];
    assert_verdicts("lin-kv", &table);
}

#[test]
fn logs_keep_each_message_at_one_offset() {
    let table = [
        (
            r#"send 1 > 5; send 2 > ?; poll 0 > {"k":null}; final poll 0 > {"k":[[5,1],[9,2]]}"#,
            None,
        ),
        (r#"send 1 > 1; &send 2 > 0; list > {"k":0}; commit 0; list > {"k":1}"#, None),
        ("send 1 > 0; &send 2 > 0", Some(UniqueOffsets)),
        ("send 1 > 1; send 2 > 0", Some(MonotonicOffsets)),
        (r#"send 1 > 0; poll 0 > {"k":[[0,1],[1,1]]}"#, Some(NoDuplicates)),
        (r#"send 1 > 0; poll 0 > {"k":[[0,1],[1,2]]}"#, Some(NoInventedValues)),
        (r#"send 1 > !11; poll 0 > {"k":[[0,1]]}"#, Some(NoInventedValues)),
        (r#"send 1 > 0; poll 1 > {"k":[[0,1]]}"#, Some(MonotonicOffsets)),
        (r#"send 1 > 0; send 2 > 1; poll 0 > {"k":[[1,2],[0,1]]}"#, Some(MonotonicOffsets)),
        (r#"send 1 > 0; send 2 > 1; poll 0 > {"k":[[1,2]]}"#, Some(NoSkippedMessages)),
        (r#"send 1 > 0; list > {"k":1}; commit 0"#, Some(NoSkippedMessages)),
        (r#"send 1 > 0; poll 0 > {"k":[[0,1]]}; final poll 0 > {}"#, Some(NoLostValues)),
        ("send 1 > 0; poll 0 > {}; final poll 0 > ?", Some(FinalReads)),
        (
            r#"send 1 > 0; send 2 > 1; final poll 0 > {"k":[[0,1]]}; final poll 1 > !13"#,
            Some(FinalReads),
        ),
        (r#"send 1 > ?; poll 0 > {"k":[[0,1]]}; final poll 0 > {}"#, Some(NoLostValues)),
        ("poll 0 > null", Some(ValidReplies)),
    ];
    assert_verdicts("kafka", &table);
    let case = case("kafka");
    let cut_off = history(&case, r#"send 1 > 0; send 2 > 1; final poll 0 > {"k":[[0,1]]}"#);
    assert_eq!(check(&case, &cut_off.unwrap()).map(|undecided| undecided.len()), Ok(1));
}

/// Expands `w 1 2, r 1 2; …` to committed transactions.
fn transactions(text: &str) -> String {
    let transactions = text.split("; ").map(|txn| {
        let steps = txn.split(", ").map(|step| {
            let words = Vec::from_iter(step.split(' '));
            let sent = if words[0] == "r" { "null" } else { words[2] };
            let [sent, got] =
                [sent, words[2]].map(|value| format!("[{:?},{},{value}]", words[0], words[1]));
            (sent, got)
        });
        let (sent, got): (Vec<_>, Vec<_>) = steps.unzip();
        format!("txn [{}] > [{}]", sent.join(","), got.join(","))
    });
    Vec::from_iter(transactions).join("; ")
}

#[test]
fn transactions_are_checked_at_the_requested_level() {
    for (workload, model, text, expected) in [
        ("list-append", "strict-serializable", "r 1 null, append 1 1; r 1 [1]", None),
        ("list-append", "serializable", "append 1 1; r 1 []", None),
        ("list-append", "serializable,strict-serializable", "append 1 1; r 1 []", Some(Isolation)),
        ("list-append", "read-committed", "append 1 1, r 1 []", Some(ReadOwnWrites)),
        ("list-append", "read-committed", "append 1 1; r 1 1", Some(ValidReplies)),
        ("rw-register", "read-uncommitted", "w 1 1, w 1 2; r 1 1", None),
        ("rw-register", "read-committed", "w 1 1, w 1 2; r 1 1", Some(Isolation)),
        ("rw-register", "read-uncommitted", "w 1 1, r 1 2; r 1 1, w 1 2", None),
        ("rw-register", "read-uncommitted", "w 1 1, r 1 3, w 1 2; w 1 3", Some(NoWriteCycle)),
        (
            "rw-register",
            "read-uncommitted",
            "w 1 1, r 2 2, w 2 1; w 2 2, r 1 1, w 1 2",
            Some(NoWriteCycle),
        ),
        ("rw-register", "read-uncommitted", "w 1 1, w 1 2, r 1 1", Some(ReadOwnWrites)),
        ("rw-register", "read-uncommitted", "r 1 5, w 1 5", Some(ReadOwnWrites)),
        ("rw-register", "read-uncommitted", "r 1 0", Some(Isolation)),
        ("rw-register", "cursor-stability", "w 1 1; r 1 1", None),
    ] {
        let flags = format!("txn-{workload} --consistency-models {model}");
        assert_verdicts(&flags, &[(&transactions(text), expected)]);
    }
    let altered = r#"txn [["w",1,1]] > [["w",1,2]]"#;
    assert_verdicts("txn-rw-register", &[(altered, Some(ValidReplies))]);
}

#[test]
fn a_model_without_a_checker_is_undecided_between_its_neighbours() {
    let case = case("txn-rw-register --consistency-models cursor-stability");
    let lost_update = history(&case, &transactions("r 1 null, w 1 1; r 1 null, w 1 2")).unwrap();
    assert_eq!(check(&case, &lost_update).map(|undecided| undecided.len()), Ok(1));
}

#[test]
fn a_node_that_does_too_little_misses_a_goal() {
    let is_vacuous = |case: &Case, text: &str| {
        let history = history(case, text).unwrap();
        assert_eq!(check(case, &history), Ok(Vec::new()));
        goals(case, &history).values().any(|is_met| !is_met)
    };
    let weak = case("txn-rw-register --consistency-models read-committed");
    assert!(is_vacuous(&weak, &transactions("w 1 1, r 1 1; r 1 null")));
    assert!(!is_vacuous(&weak, &transactions("w 1 1; r 1 1")));
    let shrunk = Case { is_shrunk: true, ..case("broadcast") };
    assert!(is_vacuous(&shrunk, "add 1 > !11; final read > []"));
    assert!(!is_vacuous(&shrunk, "final read > []"));
}

#[test]
fn a_node_that_falls_silent_or_stays_behind_is_undecided() {
    let silent = "generate > 1; generate > ?; generate > ?";
    for (flags, text, undecided) in [
        ("unique-ids", silent, 1),
        ("unique-ids --nemesis pause", silent, 0),
        ("unique-ids --availability 0.1", silent, 0),
        ("kafka", r#"send 7 > 0; final poll 0 > {"k":[[0,7]]}; final poll 0 > {}"#, 1),
        ("kafka", r#"send 7 > 0; final poll 0 > {}; final poll 0 > {"k":[[0,7]]}"#, 0),
    ] {
        let case = case(flags);
        assert_eq!(
            check(&case, &history(&case, text).unwrap()).unwrap().len(),
            undecided,
            "{text}"
        );
    }
}

#[test]
fn a_fault_counts_only_between_an_update_and_a_read_of_it() {
    use FaultKind::{Kill, Split};
    let append = r#"txn [["append",1,2]] > [["append",1,2]]; txn [["r",1,null]] > [["r",1,[2]]]"#;
    // The first operation ends at 5 ms, and the second starts at 10 ms.
    for (workload, text, kind, [at, until], expected) in [
        ("g-set", "add 1; final read > [1]", Kill, [6, 7], true),
        ("g-set", "add 1; final read > [1]", Kill, [1, 7], false),
        ("g-set", "add 1; final read > [1]", Split, [1, 7], true),
        ("g-set", "add 1; final read > [1]", Split, [1, 2], false),
        ("g-set", "add 1 > ?; final read > [1]", Kill, [6, 7], false),
        ("g-set", "add 1; read > [1]", Kill, [6, 7], false),
        ("g-counter", "add 0; add 1; final read > 1", Kill, [6, 7], false),
        ("g-counter", "add 1; add 1; final read > 2", Kill, [6, 7], true),
        ("lin-kv", "write 1; read > 1", Kill, [6, 7], true),
        ("lin-kv", "write 1; cas 1 2", Kill, [6, 7], true),
        ("lin-kv", "write 1; read > 1", Kill, [16, 17], false),
        ("lin-kv", "write 1; write 1; read > 1", Kill, [6, 7], false),
        ("kafka", r#"send 7 > 0; poll 0 > {"k":[[0,7]]}"#, Kill, [6, 7], true),
        ("kafka", "send 7 > 0; poll 0 > {}", Kill, [6, 7], false),
        ("txn-list-append", append, Kill, [6, 7], true),
        ("txn-list-append", append, Kill, [1, 2], false),
        ("unique-ids", "generate > 1; generate > 2", Kill, [6, 7], true),
        ("unique-ids", "generate > 1; generate > 2", Kill, [1, 2], false),
        ("echo", r#"echo "a" > "a""#, Kill, [1, 2], true),
    ] {
        let fault = Fault { kind, nodes: vec![0] };
        let nemesis = fault.nemesis();
        let due = ScheduledFault { at: Span::millis(at), until: Span::millis(until), fault };
        let case = Case { start: Span::ZERO, faults: vec![due], ..case(workload) };
        let found = exposure::is_exposed(&case, &history(&case, text).unwrap(), nemesis);
        assert_eq!(found, expected, "{text}: {kind:?} at {at}");
    }
}
