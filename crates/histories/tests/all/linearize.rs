//! What a record means, which answers count as checked, and what is said about other readings.

use splitbrain_histories::objects::{
    HistoryVerdict, Object, Options, check, describe_valid_answers,
};
use splitbrain_histories::record::{OkFalse, Records, Unchecked};
use splitbrain_histories::{MAX_DEPTH, value};
use test_support::golden::{pin, pin_lines};

use super::{checked, verdict};

fn completed(f: &str, input: &str, output: &str) -> String {
    format!("0 :invoke :{f} {input}\n0 :ok :{f} {output}\n")
}

/// Returns whole operations of one client, one after the other. Each is a request and a response.
fn intervals(operations: &[(&str, &str)]) -> String {
    let line = |(index, (input, output)): (usize, &(&str, &str))| {
        let (call, end) = (10 * index, 10 * index + 5);
        format!(
            r#"{{"ClientId": 0, "Input": {{{input}}}, "Output": {{{output}}}, "Call": {call}, "Return": {end}}}"#
        )
    };
    operations.iter().enumerate().map(line).collect::<Vec<_>>().join("\n")
}

const PUT: &str = r#""op": "put", "value": 1"#;
const CAS: &str = r#""op": "cas", "value": [1, 2]"#;
const GET: &str = r#""op": "get""#;

#[test]
fn a_drain_dequeues_in_order_until_the_queue_is_empty() {
    let queue = [completed("enqueue", "1", "1"), completed("enqueue", "2", "2")].concat();
    let during = |others: &str, drained: &str| {
        format!("1 :invoke :drain nil\n{others}1 :ok :drain {drained}\n")
    };
    let dequeue = completed("dequeue", "nil", "2");
    let enqueue = completed("enqueue", "3", "3");
    let both = |one, other| during(&completed("drain", "nil", other), one);
    for (rest, ordered, unordered) in [
        (during("", "[1 2]"), "holds", "holds"),
        (during("", "[2 1]"), "violated", "holds"),
        (during("", "#{2 1}"), "holds", "holds"),
        (during("", "#{2}"), "violated", "violated"),
        (during("", "[1]"), "violated", "violated"),
        (during("", "[]"), "violated", "violated"),
        (during("", "nil"), "violated", "violated"),
        (during(&enqueue, "[1 2]"), "holds", "holds"),
        (during(&enqueue, "[1 2 3]"), "holds", "holds"),
        (during(&enqueue, "[2 1 3]"), "violated", "holds"),
        (during(&enqueue, "[1 3]"), "violated", "violated"),
        // A drain is not atomic: another client takes the second of three values.
        (enqueue.clone() + &during(&dequeue, "[1 3]"), "holds", "holds"),
        (enqueue.clone() + &both("[1 3]", "[2]"), "holds", "holds"),
        (enqueue.clone() + &both("[3 1]", "[2]"), "violated", "holds"),
        (both("[1]", "[]"), "violated", "violated"),
        ("2 :invoke :drain nil\n".to_string() + &during("", "[]"), "holds", "holds"),
        (during("", "[]") + "2 :invoke :drain nil\n", "violated", "violated"),
    ] {
        for (object, expected) in [(Object::Queue, ordered), (Object::UnorderedQueue, unordered)] {
            let mut options = Options::default();
            options.object = Some(object);
            assert_eq!(
                verdict(&checked(&(queue.clone() + &rest), &options)),
                expected,
                "{object:?}: {rest}"
            );
        }
    }
}

#[test]
fn drains_of_unknown_outcome_expand_to_a_linear_number_of_operations() {
    let enqueues: String =
        (0..50).map(|number| completed("enqueue", &number.to_string(), "nil")).collect();
    let drains: String = (1..=50).map(|number| format!("{number} :invoke :drain nil\n")).collect();
    let result =
        checked(&(enqueues + &drains + &completed("dequeue", "nil", "nil")), &Options::default());
    assert_eq!((verdict(&result), result.operations), ("holds", 50 + 50 + 49 + 1));
}

#[test]
fn an_answer_is_checked_or_counted_with_its_reason() {
    let put = (PUT, "");
    let open = r#"{"op": "get", "output": 7, "start": 50}"#;
    for (text, expected, answers, reason) in [
        (intervals(&[put, (GET, r#""value": 7, "error": "eof""#)]), "vacuous", 0, Unchecked::Error),
        (
            intervals(&[put, (GET, r#""value": 1"#), (CAS, r#""error": {}"#)]),
            "holds",
            1,
            Unchecked::Error,
        ),
        (intervals(&[put, (GET, r#""ok": false"#)]), "vacuous", 0, Unchecked::OkFalse),
        (intervals(&[put, (CAS, r#""status": "failed""#)]), "vacuous", 0, Unchecked::Failed),
        (intervals(&[put]) + open, "vacuous", 0, Unchecked::NoEnd),
        ("0 :invoke :dequeue nil\n0 :fail :dequeue nil".into(), "vacuous", 0, Unchecked::Failed),
        (
            completed("add", "1", "7") + &completed("read", "nil", "1"),
            "holds",
            1,
            Unchecked::Undefined,
        ),
        (completed("enqueue", "1", "7"), "vacuous", 0, Unchecked::Undefined),
    ] {
        let result = checked(&text, &Options::default());
        assert_eq!((verdict(&result), result.answers.checked), (expected, answers), "{text}");
        assert_eq!(result.answers.unchecked, [(reason, 1)].into(), "{text}");
    }
}

#[test]
fn versions_of_writes_are_answers() {
    let text = completed("write", "[nil 7]", "[1 7]") + &completed("write", "[nil 8]", "[1 8]");
    assert_eq!(verdict(&checked(&text, &Options::default())), "violated");
}

#[test]
fn alternative_verdict_is_reported_with_its_flag() {
    let not_ok = r#""ok": false"#;
    // In Porcupine's model of etcd, only a cas sets `ok`.
    let etcd =
        intervals(&[(PUT, not_ok), (CAS, r#""ok": true"#), (GET, r#""ok": false, "value": 1"#)]);
    let refused = intervals(&[(PUT, ""), (CAS, not_ok), (GET, r#""value": 1"#)]);
    let missing = intervals(&[(PUT, r#""ok": true"#), (GET, r#""value": 1"#), (GET, not_ok)]);
    for (text, by_default, flag, meaning, with_flag) in [
        (&etcd, "inconclusive", "--ok-false unused", OkFalse::Unused, "violated"),
        (&etcd, "inconclusive", "--ok-false unknown", OkFalse::Unknown, "holds"),
        (&refused, "violated", "--ok-false failed", OkFalse::Failed, "holds"),
        (&missing, "holds", "--ok-false missing", OkFalse::Missing, "violated"),
    ] {
        let mut options = Options::default();
        let result = checked(text, &options);
        assert_eq!(verdict(&result), by_default, "{text}");
        assert!(
            result.notes.iter().chain(&result.ambiguity).any(|note| note.contains(flag)),
            "{result:?}"
        );
        options.ok_false = Some(meaning);
        let result = checked(text, &options);
        assert_eq!((verdict(&result), result.notes.len()), (with_flag, 0), "{text}");
    }
}

/// Returns events with these processes, types, functions, values and times.
fn timed(events: &[&str]) -> String {
    let event = |event: &&str| {
        let fields = [":process", ":type", ":f", ":value", ":time"].iter().zip(event.split(' '));
        format!(
            "{{{}}}\n",
            fields.map(|(name, value)| format!("{name} {value} ")).collect::<String>()
        )
    };
    events.iter().map(event).collect()
}

#[test]
fn sorting_orders_only_the_events_of_one_process_at_one_time() {
    let mut sorted = Options::default();
    sorted.sort = true;
    let (write, written) = ("1 :invoke :w 1 0", "1 :ok :w 1 10");
    let reads = ["0 :invoke :r nil 0", "0 :ok :r nil 10", "0 :invoke :r nil 10", "0 :ok :r nil 20"];
    let touching = timed(&[&[write, reads[0], written], &reads[1..]].concat());
    let result = checked(&touching, &Options::default());
    assert!(verdict(&result) == "violated" && result.notes[0].ends_with("--sort"), "{result:?}");
    assert_eq!(verdict(&checked(&touching, &sorted)), "holds");
    let own = [write, written, "1 :invoke :r nil 10", "1 :ok :r nil 20"];
    assert_eq!(verdict(&checked(&timed(&own), &sorted)), "violated");
    let result = checked(&timed(&[own, reads].concat()), &sorted);
    assert_eq!(verdict(&result), "holds");
    pin_lines(&result.notes);
}

#[test]
fn ignored_interval_fields_are_reported() {
    let result = checked(&intervals(&[(CAS, r#""applied": false"#)]), &Options::default());
    pin_lines(&result.notes);
}

#[test]
fn malformed_records_are_rejected() {
    let locks = r#"{"op": "lock", "start": 1, "end": 2} {"op": "lock", "start": 3, "end": 4}"#;
    for text in [
        locks.to_string(),
        intervals(&[(CAS, r#""ok": "false""#)]),
        intervals(&[(CAS, r#""unknown": 1"#)]),
        completed("enqueue", "1", "false"),
        completed("increment", "nil", "false"),
        completed("write", "1", "1").replace('\n', " "),
        completed("drain", "nil", ""),
        completed("drain", "nil", "[nil]"),
        "{:process 0 :type :invoke :f :w :value 1} {:type :ok :f :w}".into(),
        intervals(&[(PUT, "")]) + r#"{"process": 1, "type": "invoke", "f": "get"}"#,
    ] {
        pin(&check(&text, &Options::default(), &mut |_| true).expect_err(&text));
    }
}

#[test]
fn log_parser_handles_line_endings_and_colours() {
    for (read, expected) in [("1", "holds"), ("2", "violated")] {
        let log = completed("write", "1", "1") + &completed("read", "nil", read);
        let coloured = log.replace(":ok", "\x1b[1;32m:ok\x1b[0m").replace('\n', "\x1b[0m\n");
        for text in [log.replace('\n', "\r"), log.replace('\n', "\r\n"), coloured] {
            let result = checked(&text, &Options::default());
            assert_eq!((verdict(&result), result.looked.skipped), (expected, 0), "{text:?}");
        }
    }
}

#[test]
fn values_are_compared_as_edn_defines() {
    let is_equal = |one, other| value(one).expect("EDN") == value(other).expect("EDN");
    assert!(is_equal(r"\a", r"\u0061") && is_equal(r"\newline", r"\u000a"));
    assert!(is_equal(r#"#uuid "AB-0""#, r#"#uuid "ab-0""#) && is_equal("{[1.0] 2}", "{(1.00) 2N}"));
    assert!(!is_equal(r"\a", r#""a""#) && !is_equal(r"\a", "a") && !is_equal("1", "1.0"));
}

#[test]
fn every_reader_has_the_same_depth_limit() {
    let nested = |depth: usize| format!("{}1{}", "[".repeat(depth), "]".repeat(depth));
    let edn = |value: &str| format!("{{:process 0 :type :invoke :f :w :value {value}}}");
    let json =
        |value: &str| format!(r#"{{"process": 0, "type": "invoke", "f": "w", "value": {value}}}"#);
    // The event and the number are a level each.
    for event in [&edn as &dyn Fn(&str) -> String, &json] {
        assert!(Records::read(&event(&nested(MAX_DEPTH - 2))).is_ok());
        assert!(Records::read(&event(&nested(MAX_DEPTH - 1))).is_err());
    }
    let mut texts = vec![json(&"[".repeat(100_000)), json(&r#"{"a":"#.repeat(100_000))];
    for opening in ["#_", "#_ ", "[", "(", "#{", "{:a ", "{", "#a ", "#:a{:b ", "#:a #_", "[#_"] {
        let deep = opening.repeat(100_000);
        texts.extend([edn(&deep), format!("0 :invoke :w {deep}"), deep]);
    }
    for text in texts {
        pin(&Records::read(&text).expect_err(&text[..60]));
    }
}

#[test]
fn a_check_that_is_stopped_at_any_point_does_not_pass() {
    let text = intervals(&[(PUT, r#""ok": false"#), (CAS, r#""ok": true"#)]);
    for allowed in 0.. {
        let mut polls = 0;
        let mut should_continue = |_| {
            polls += 1;
            polls <= allowed
        };
        let result = check(&text, &Options::default(), &mut should_continue).expect("a history");
        assert_eq!(result.as_ref().map(verdict) == Some("holds"), polls <= allowed, "{result:?}");
        if polls <= allowed {
            assert!(polls >= 8, "both readings poll while they read");
            break;
        }
    }
}

#[track_caller]
fn assert_rejected(text: &str, options: &Options) {
    pin(&check(text, options, &mut |_| true).expect_err(text));
}

#[test]
fn contradictory_record_is_rejected() {
    let read = |fields: &str| {
        let invoke = r#"{"process": 0, "type": "invoke", "f": "get"}"#;
        invoke.to_string() + &invoke.replace(r#""invoke""#, &format!(r#""ok", {fields}"#))
    };
    let mut options = Options::default();
    let keyed = |key| read(&format!(r#""value": null, "key": {key}"#));
    options.object = Some(Object::Register);
    for text in [
        read(r#""value": 7, "value": null"#),
        read(r#""value": [{"a": 1.5, "a": 2.5}]"#),
        read(r#""value": 7, "Value": null"#),
        intervals(&[(GET, r#""value": 7, "Value": null"#)]),
        intervals(&[(PUT, r#""status": "ok", "outcome": "fail""#)]),
        intervals(&[(CAS, r#""ok": false, "swapped": true"#)]),
        keyed(1) + &keyed(2),
    ] {
        assert_rejected(&text, &options);
    }
    assert_eq!(verdict(&checked(&read(r#""value": null, "value": null"#), &options)), "holds");
}

#[test]
fn indices_that_repeat_do_not_order_events() {
    // The indices number the operations, or the events of each client.
    let concurrent = [(1, "invoke", 0), (0, "invoke", 1), (0, "ok", 1), (1, "ok", 0)];
    let stale = [(0, "invoke", 0), (0, "ok", 1), (1, "invoke", 0), (1, "ok", 1)];
    for (events, result, expected) in [(concurrent, "1", "holds"), (stale, "nil", "violated")] {
        let line = |(time, (process, kind, index)): (usize, (u8, &str, u8))| {
            let (f, value) = if process == 0 { ("write", "1") } else { ("read", result) };
            format!(
                "{{:process {process} :type :{kind} :f :{f} :value {value} :index {index} :time {time}}}"
            )
        };
        let text: String = events.into_iter().enumerate().map(line).collect();
        for sort in [false, true] {
            let mut options = Options::default();
            options.sort = sort;
            assert_eq!(verdict(&checked(&text, &options)), expected, "{text}");
            assert_rejected(&text.replace(":time", ":other"), &options);
        }
    }
}

fn valid_answers(text: &str) -> String {
    match checked(text, &Options::default()).looked.told {
        HistoryVerdict::Violated { situations, .. } => describe_valid_answers(&situations),
        other => panic!("{other:?}"),
    }
}

#[test]
fn valid_answers_are_described_as_examples() {
    let adds = completed("add", "30", "30") + &completed("add", "-12", "-12");
    let history = |total| format!("4 :invoke :read nil\n{adds}4 :ok :read {total}\n");
    assert_eq!(valid_answers(&history(-12)), "valid answers include 18");
    for total in [0, 30, 18] {
        assert_eq!(verdict(&checked(&history(total), &Options::default())), "holds");
    }
}

#[test]
fn a_valid_refusal_names_the_value() {
    let history = completed("write", "11", "11") + &completed("cas", "[10 12]", "[10 12]");
    assert_eq!(valid_answers(&history), "valid answers include a refusal (the value is 11)");
}

#[test]
fn a_time_zone_needs_no_colon() {
    for (zone, expected) in [
        ("+0130", "holds"),
        ("+01", "holds"),
        (" +0100", "holds"),
        ("+0000", "violated"),
        ("-0100", "violated"),
    ] {
        let history = format!(
            r#"{{"client": 0, "op": "put", "value": 1, "start": "2026-03-04T10:00:00Z", "end": "2026-03-04T10:00:01Z"}}
            {{"client": 1, "op": "get", "value": null, "start": "2026-03-04T10:30:00{zone}", "end": "2026-03-04T10:30:00.5{zone}"}}"#
        );
        assert_eq!(verdict(&checked(&history, &Options::default())), expected, "{zone}");
    }
}

#[test]
fn a_process_may_be_a_whole_float() {
    for (process, is_valid) in [("0.0", true), ("0.5", false), ("-1.0", false), ("1.0", false)] {
        let history = format!(
            r#"{{"process": {process}, "type": "invoke", "f": "write", "value": 1}}
            {{"process": 0, "type": "ok", "f": "write"}}"#
        );
        assert_eq!(check(&history, &Options::default(), &mut |_| true).is_ok(), is_valid);
    }
}
