//! Logs as real systems write them: rotated, prefixed, in an array, and with commands of any type.

use serde_json::{Value, json};
use splitbrain::catalog::build;
use splitbrain::conformance::{Log, LogReport, check_log};
use splitbrain_models::raft_textbook::RaftTextbookModel;
use test_support::golden::pin;

use super::{lines_of, text_of};

const ELECTION: &str = include_str!("../../../docs/logs/election.jsonl");

fn validate(log: Log) -> Result<LogReport, String> {
    let scenario =
        build(&RaftTextbookModel, "storm", None, &Default::default()).expect("it is listed");
    Ok(check_log(&scenario, &log.always("receive,timeout,input,send"), &mut |_, _| None)?)
}

/// Returns the fields that were ignored.
#[track_caller]
fn assert_all_conform(log: Log, lines: usize) -> Vec<String> {
    let found = validate(log).expect("a log");
    found.assert_conforms();
    assert_eq!(found.explained, lines, "{found}");
    found.ignored
}

#[track_caller]
fn assert_error(log: Log) {
    pin(&validate(log).map(|found| found.to_string()).unwrap_err());
}

fn timed(time: impl Fn(usize) -> Value) -> Vec<Value> {
    let mut lines = lines_of(ELECTION);
    lines.iter_mut().enumerate().for_each(|(index, line)| line["ts"] = time(index));
    lines
}

fn files(parts: &[&[Value]]) -> Log {
    let numbered = parts.iter().enumerate();
    numbered.fold(Log::default(), |log, (index, lines)| {
        log.and(&format!("log.{index}"), text_of(lines))
    })
}

#[test]
fn rotated_files_are_ordered_by_their_times() {
    let times: [fn(usize) -> Value; 3] = [
        |index| json!(format!("2026-03-01T10:00:0{index}.030Z")),
        |index| json!(95 + index),
        // The clocks go back an hour between the files.
        |index| {
            json!(format!(
                "2026-10-25T02:{}{index}:00+0{}:00",
                if index < 5 { 5 } else { 0 },
                if index < 5 { 2 } else { 1 }
            ))
        },
    ];
    for lines in times.map(timed) {
        let old = &lines[..5];
        let middle = &lines[5..7];
        let new = &lines[7..];
        for order in [[old, middle, new], [new, middle, old], [middle, new, old]] {
            assert_eq!(assert_all_conform(files(&order), 10), ["ts"]);
        }
    }
}

#[test]
fn a_clock_that_steps_back_does_not_reorder_a_file() {
    assert_all_conform(files(&[&timed(|index| json!(100 - index))]), 10);
}

#[test]
fn files_in_an_ambiguous_order_are_an_error_and_not_a_violation() {
    let plain = lines_of(ELECTION);
    let lines = timed(|index| json!(index));
    assert_error(files(&[&plain[5..], &plain[..5]]));
    assert_error(files(&[&[&lines[5..], &lines[..5]].concat()]));
    assert_error(files(&[&lines, &lines]));
}

#[test]
fn prefixes_of_container_runtimes_are_removed() {
    for prefix in [
        "raft-n0-1  | ",
        "\u{1b}[36mraft-n0-1  |\u{1b}[0m ",
        "raft-n0-1  | 2026-03-01T10:00:00.000000001Z ",
        "2026-03-01T10:00:00.000000001Z ",
        "[pod/raft-0/server] ",
    ] {
        let text: String = ELECTION.lines().map(|line| format!("{prefix}{line}\n")).collect();
        assert_all_conform(Log::new("log", text + prefix), 10);
    }
    assert_error(Log::new("log", format!("could not send {ELECTION}")));
}

#[test]
fn a_json_array_and_pretty_printed_objects_are_read_with_their_line_numbers() {
    let pretty = |line: &Value| format!("{line:#}\n");
    let shapes: [&dyn Fn(Vec<Value>) -> String; 3] = [
        &|lines| json!(lines).to_string(),
        &|lines| format!("\u{feff}{:#}", json!(lines)),
        &|lines| lines.iter().map(pretty).collect(),
    ];
    for shape in shapes {
        assert_all_conform(Log::new("log", shape(lines_of(ELECTION))), 10);
        let text = shape(lines_of(&ELECTION.replace("true", "false")));
        let found = validate(Log::new("log", &text)).expect("a log");
        let before = text.lines().take(found.assert_does_not_conform().line as usize - 1);
        let records = before.filter(|line| line.trim() == "{").count();
        assert_eq!(records, if text.contains('\n') { 7 } else { 0 }, "{found}");
    }
    assert_error(Log::new("log", "[\n{\"node\":0},\n{\"no"));
}

#[test]
fn a_command_may_be_any_json_value() {
    let log = |input: &Value, sent: &Value| {
        let append = json!({"append": {"entries": [{"term": 1, "command": sent}]}});
        let lines = [
            json!({"node": 0, "input": {"command": input}}),
            json!({"node": 0, "input": "replicate", "prev_index": 0, "entries": 1, "commit": 0}),
            json!({"node": 0, "send": append, "to": 1}),
            json!({"node": 1, "receive": append, "from": 0}),
        ];
        Log::new("log", ELECTION.to_string() + &text_of(&lines))
    };
    for [command, other] in [
        [json!(84), json!(85)],
        [json!(1.5), json!(2.5)],
        [json!({"op": "put", "k": 84}), json!({"op": "put", "k": 85})],
        [json!(["put", 84]), json!(["put", 85])],
    ] {
        assert_all_conform(log(&command, &command), 14);
        assert_eq!(
            validate(log(&command, &other)).expect("a log").assert_does_not_conform().line,
            13
        );
    }
}

#[test]
fn a_line_outside_the_vocabulary_of_the_model_is_an_error() {
    let vote = r#""send":"vote","to":"n0","term":1,"granted":true"#;
    let start = r#"{"node":"n2","life":"start"}"#;
    let chatter = |fields: &str| format!("{start}\n{{\"node\":\"n2\",{fields}}}");
    for (old, new, fix) in [
        (start, &*chatter(r#""msg":"timer set","timeout":"150ms""#), "timeout=150ms"),
        (start, &chatter(r#""timeout":150"#), "timeout=150"),
        (start, &chatter(r#""event":"server is up""#), "event=server is up"),
        (start, &chatter(r#""send":"ping""#), "send=ping"),
        (start, &chatter(r#""Send":"vote""#), "Send"),
        (vote, r#""send":{"vote":{"term":1,"id":7}}"#, "vote.id"),
        (vote, r#""send":"vote","granted":1"#, "granted"),
        (vote, r#""send":"vote","granted":true,"term":"t1""#, "term"),
        (r#""role":"leader""#, r#""role":"leader","peers":2"#, "state.peers"),
        (r#""elected""#, r#""electd""#, "event=electd"),
        (r#""timeout":"election""#, r#""input":"replicate","size":1"#, ""),
    ] {
        assert!(ELECTION.contains(old), "{old}");
        let log = Log::new("log", ELECTION.replace(old, new));
        assert_error(log.clone());
        if !fix.is_empty() {
            validate(log.ignore(fix)).expect(fix).assert_conforms();
        }
    }
}

#[test]
fn every_kind_of_nesting_counts_against_one_limit() {
    let nested = |levels: usize, [open, close]: [&str; 2]| {
        format!("{}1{}", open.repeat(levels), close.repeat(levels))
    };
    let dotted = |parts: usize| format!("state{}", ".a".repeat(parts));
    for levels in [128, 100_000] {
        for fields in [
            format!(r#""{}":1"#, dotted(levels)),
            format!(r#""state":{}"#, nested(levels, ["[", "]"])),
            format!(r#""state":"{}""#, nested(levels, ["[", "]"])),
            format!(r#""send":"{}""#, nested(levels, ["Ab(Cd { e: ", " })"])),
            format!(r#""{}":{}"#, dotted(100), nested(100, ["[", "]"])),
        ] {
            let line = format!(r#"{{"node":0,{fields}}}"#);
            for text in [format!("[{line}]"), line] {
                assert_error(Log::new("log", text));
            }
        }
    }
    let line = format!(r#"{{"node":0,"{}":1}}"#, dotted(120));
    assert_error(Log::new("log", line));
}

/// The election, and then a heartbeat.
fn with_heartbeat(old: &str, new: &str) -> Log {
    let heartbeat = r#"{"node":"n0","input":"replicate","prev_index":0,"entries":0,"commit":0}
{"node":"n0","send":"append","to":"n1","entries":[]}
{"node":"n1","receive":"append","from":"n0","state":{"voted_for":"n0"}}
{"node":"n2","state":{"voted_for":null}}
"#;
    let text = ELECTION.to_string() + heartbeat;
    assert!(text.contains(old), "{old}");
    Log::new("log", text.replacen(old, new, 1))
}

#[test]
fn a_value_of_another_type_is_an_error_and_another_value_is_a_violation() {
    for (field, old, other, mistyped) in [
        ("granted", "true", "false", &["null", "[true]", r#"{"value":true}"#][..]),
        ("entries", "[]", "1", &["null", "false", r#""""#]),
        ("role", r#""leader""#, r#""follower""#, &["2", "true", r#"["leader"]"#]),
        ("voted_for", r#""n0""#, "null", &["-1", r#""""#, r#""10.0.0.1:80""#]),
        ("voted_for", r#""n0""#, "2", &["7", "true"]),
        ("voted_for", "null", "0", &["-1", r#""""#]),
        ("state", r#"{"role":"leader"}"#, r#"{"term":2}"#, &[r#""leader""#, "null", "3"]),
    ] {
        let log =
            |new| with_heartbeat(&format!("\"{field}\":{old}"), &format!("\"{field}\":{new}"));
        assert_all_conform(log(old), 14);
        validate(log(other)).expect(field).assert_does_not_conform();
        for new in mistyped {
            assert_error(log(new));
        }
    }
    let vote = r#""send":"vote","to":"n0","term":1,"granted":true"#;
    let timer = r#""timeout":"election""#;
    for (old, new) in [
        (vote, r#""send":"vote","term":null"#),
        (vote, r#""send":null"#),
        (vote, r#""send":{"vote":[1,true]}"#),
        (vote, r#""send":"Reply { term: 1 }""#),
        (timer, r#""timeout":"election","ms":150"#),
        (timer, r#""timeout":null"#),
    ] {
        assert_error(with_heartbeat(old, new));
    }
}

#[test]
fn a_repeated_key_is_an_error_if_its_values_differ_and_it_is_read() {
    let (granted, role) = (r#""granted":true"#, r#""role":"leader""#);
    for (old, new, path) in [
        (granted, r#""granted":false,"granted":true"#, "granted"),
        (granted, r#""granted":false,"fields":{"granted":true}"#, "granted"),
        (role, r#""role":"follower","role":"leader""#, "state.role"),
    ] {
        assert_error(with_heartbeat(old, new));
        assert_all_conform(with_heartbeat(old, new).ignore(path), 14);
    }
    assert_all_conform(with_heartbeat(granted, r#""node":"n1","msg":"a","msg":"b""#), 14);
}
