//! Logs of a durable counter: the spellings of inputs, unrelated lines, and lines that are cut off.

use std::collections::BTreeMap;

use splitbrain::conformance::{Log, LogReport, check_log};
use splitbrain::{Faults, NodeId, Nothing, Outbox, Protocol, Scenario, To, data};
use test_support::golden::{pin, pin_lines};

#[data(Saved)]
struct Counter;

#[data(Saved)]
enum Request {
    Increment,
    Add { amount: u8 },
    AddAll(Vec<Request>),
    Deposit(Payment),
    Tally(String, BTreeMap<u8, Cents>),
}

#[data(Saved)]
struct Payment {
    net_amount: Cents,
    tip: Option<u8>,
}

#[data(Saved)]
struct Cents(u8);

fn amount(request: Request) -> u8 {
    match request {
        Request::Increment => 1,
        Request::Add { amount } => amount,
        Request::AddAll(requests) => requests.into_iter().map(amount).sum(),
        Request::Deposit(payment) => payment.net_amount.0 + payment.tip.unwrap_or(0),
        Request::Tally(_, coins) => coins.values().map(|cents| cents.0).sum(),
    }
}

impl Protocol for Counter {
    type State = u8;
    type Message = Nothing;
    type Timer = Nothing;
    type Input = Request;
    type Event = u8;

    fn start(&self, _: &mut Outbox<Self>) -> u8 {
        0
    }
    fn restart(&self, sum: &u8, _: &mut Outbox<Self>) -> u8 {
        *sum
    }
    fn on_message(&self, _: &mut u8, _: NodeId, _: Nothing, _: &mut Outbox<Self>) {}
    fn on_input(&self, sum: &mut u8, request: Request, out: &mut Outbox<Self>) {
        *sum += amount(request);
        out.emit(*sum);
    }
}

const START: &str = r#"{"node":0,"life":"start"}"#;
const OTHER_START: &str = r#"{"node":1,"life":"start"}"#;
const INCREMENT: &str = r#"{"node":0,"input":"Increment"}"#;

/// Checks a log in which n0 emits `sum` after these lines.
fn validate(lines: &[&str], sum: u8) -> Result<LogReport, String> {
    let event = format!(r#"{{"node":0,"event":{sum}}}"#);
    let text = [&[START, OTHER_START], lines, &[&event, ""]].concat().join("\n");
    let scenario = Scenario::new("counter", Counter, 2)
        .client([(To::Node(NodeId(0)), Request::Increment)])
        .faults(Faults { crashes: 1, restarts: 1, ..Faults::NONE });
    Ok(check_log(&scenario, &Log::new("log", text).always("all"), &mut |_, _| None)?)
}

/// Asserts that the lines give this sum and not the next, and returns the notes.
#[track_caller]
fn assert_sum(lines: &[&str], sum: u8) -> Vec<String> {
    validate(lines, sum + 1).expect(lines[0]).assert_does_not_conform();
    let report = validate(lines, sum).expect(lines[0]);
    report.assert_conforms();
    report.notes
}

#[test]
fn an_input_may_have_any_spelling() {
    for (input, sum) in [
        (r#""increment""#, 1),
        (r#""add","amount":7"#, 7),
        (r#""Add { amount: 7 }""#, 7),
        (r#"{"add-all":["INCREMENT",{"add":{"Amount":"2"}}]}"#, 3),
        (r#""AddAll([Increment, Add { amount: 2 }])""#, 3),
        (r#""deposit","netAmount":4,"tip":null"#, 4),
        (r#""Deposit","net_amount":4,"Tip":1"#, 5),
        (r#""Deposit(Payment { net_amount: Cents(4), tip: Some(1) })""#, 5),
        (r#""Tally(\"7\", {1: Cents(2)})""#, 2),
        (r#""Tally(\"a\", {})""#, 0),
    ] {
        assert_sum(&[&format!(r#"{{"node":0,"input":{input}}}"#)], sum);
    }
}

#[test]
fn no_field_of_an_input_is_guessed_or_dropped() {
    for input in [r#""add""#, r#""deposit","net_amount":1"#, r#""add","amount":1,"times":2"#] {
        pin(&validate(&[&format!(r#"{{"node":0,"input":{input}}}"#)], 1).unwrap_err());
    }
}

#[test]
fn unrelated_lines_are_counted() {
    let lines = [
        INCREMENT,
        r#"{"fields":{"message":"served","status":200},"span":{"node":0}}"#,
        r#"{"node":0,"status":"ok"}"#,
        r#"{"node":0,"received":98,"from":"10.0.0.1"}"#,
        r#"{"fields":{"error":"io","error.kind":"refused"}}"#,
        r#"{"node":0,"bytes":1e30}"#,
        r#"{"target":"pool","fields":{"timeout":"30s"}}"#,
    ];
    pin_lines(&assert_sum(&lines, 1));
}

#[test]
fn other_nodes_may_log_between_a_line_that_is_cut_off_and_the_restart() {
    assert_sum(&[r#"{"no"#, INCREMENT, OTHER_START], 1);
}

#[test]
fn the_start_of_another_node_does_not_explain_a_line_that_is_cut_off() {
    let scenario = Scenario::new("counter", Counter, 2);
    let log = Log::new("log", [START, r#"{"no"#, OTHER_START, ""].join("\n"));
    assert!(check_log(&scenario, &log, &mut |_, _| None).is_err());
    assert!(validate(&[r#"{"event":9,"node":"n0""#, OTHER_START], 0).is_err());
}

#[test]
fn a_line_that_may_be_the_protocols_is_an_error() {
    for line in [
        r#"{"node":0,"inputs":"increment"}"#,
        r#"{"node":0,"status":{"sum":1}}"#,
        r#"{"node":0,"status.sum":1}"#,
        r#"{"target":"pool","fields":{"state":"idle"}}"#,
    ] {
        pin(&validate(&[INCREMENT, line], 1).unwrap_err());
    }
}

#[test]
fn a_crash_may_cut_a_line_anywhere() {
    let line = r#"{"ts":-1.5,"fields":{"node":0,"input":{"add":{"amount":7}}},"msg":"a \"{b}\""}"#;
    for length in 1..line.len() {
        for between in ["", "\n", "{\"msg\":\"booting\"}\n"] {
            let text = format!("{}{between}{START}", &line[..length]);
            let notes = assert_sum(&[&text, INCREMENT], 1);
            let expected = "1 line left out as cut off by a crash; the first: log, line 3";
            assert!(notes.iter().any(|note| note == expected), "{text}: {notes:?}");
        }
    }
    assert_sum(&[&format!("{INCREMENT}{OTHER_START}")], 1);
    assert_sum(&[r#"{"peer":{"node":1},"node":0,"inp"#, START, INCREMENT], 1);
}

#[test]
fn a_line_that_may_be_the_protocols_is_neither_skipped_nor_guessed() {
    let nested = format!(r#"{{"node":1,"input":{INCREMENT}"#);
    for line in [&nested, r#"{"node":0,"State":99}"#, r#"{"node":0,"sent":"Bogus","to":1}"#] {
        assert!(validate(&[line, OTHER_START], 0).is_err(), "{line}");
    }
}

#[test]
fn a_line_that_is_cut_off_without_a_restart_is_an_error() {
    for lines in [
        [r#"{"no"#, INCREMENT, START],
        [r#"{"node":0,"inp"#, OTHER_START, INCREMENT],
        [r#"{"node":1,"inp"#, START, INCREMENT],
    ] {
        pin(&validate(&lines, 1).unwrap_err());
    }
}
