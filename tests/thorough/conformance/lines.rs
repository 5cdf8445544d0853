//! Parsing of log lines, and the report for a line that does not conform.

use splitbrain::Verdict;
use splitbrain::conformance::{Log, LogReport, check_log};
use test_support::golden::{pin, pin_lines};

use super::raft;

/// n0 is elected by n1, and n2 logs only that it runs.
const ELECTED: &str = r#"{"node":"n2","life":"start"}
{"node":"n0","timeout":"election"}
{"node":"n0","send":"request_vote","to":"n1","term":1}
{"node":"n0","send":"request_vote","to":"n2","term":1}
{"node":"n1","receive":"request_vote","from":"n0","term":1}
{"node":"n1","send":"vote","to":"n0","term":1,"granted":true}
{"node":"n0","receive":"vote","from":"n1","term":1,"granted":true}
{"node":"n0","event":"elected","term":1,"state":{"role":"leader"}}
{"node":"n1","state":{"term":1,"voted_for":"n0"}}
"#;

fn validate(log: Log) -> Result<LogReport, String> {
    Ok(check_log(&raft("storm", None), &log, &mut |_, _| None)?)
}

/// Returns the log with `old` replaced by `new`.
fn replaced(old: &str, new: &str) -> Log {
    assert!(ELECTED.contains(old), "{old}");
    Log::new("log", ELECTED.replace(old, new))
}

#[test]
fn a_line_may_have_many_formats() {
    let vote = r#"{"node":"n1","send":"vote","to":"n0","term":1,"granted":true}"#;
    for line in [
        r#"{"node":1,"send":"Vote","to":0,"term":"1"}"#,
        r#"{"node":"n1","send":{"vote":{"term":1.0}}}"#,
        r#"{"node":"n1","send":true,"granted":true,"state.voted_for":"Some(n0)"}"#,
        r#"{"node":"n1","send":"Vote { term: Term(1), granted: true }","state":"{\"term\":1}"}"#,
        r#"{"timestamp":"x","level":"INFO","fields":{"send":"vote","message":"hi"},"spans":[{"node":"n1"}]}"#,
        "\r\n {\"node\":\"n1\",\"send\":\"vote\"} \r",
    ] {
        validate(replaced(vote, line)).expect(line).assert_conforms();
    }
    validate(replaced("\"granted\"", "\"host\":\"a\",\"granted\"").ignore("host"))
        .expect("a log")
        .assert_conforms();
    let renamed = ELECTED.replace("n2", "n3").replace("n1", "n2").replace("n0", "n1");
    validate(Log::new("log", renamed).names(["n1", "n2", "n3"])).expect("a log").assert_conforms();
}

#[test]
fn a_report_uses_the_node_names_of_the_log() {
    let invalid = ELECTED.replace("\"vote\",\"to\":\"n0\"", "\"vote\",\"to\":\"n2\"");
    let renamed = invalid.replace("n2", "n3").replace("n1", "n2").replace("n0", "n1");
    let log = Log::new("log", renamed).names(["n1", "n2", "n3"]).always("all");
    pin(&validate(log).expect("a log"));
}

#[test]
fn a_field_of_the_state_can_be_left_out() {
    for (state, field) in [
        (r#"{"term":1,"commit":7}"#, "state.commit"),
        (r#"{"term":1,"peers":{"down":2}}"#, "state.peers.down"),
        (r#""State { term: 1, peers: 3 }""#, "state.peers"),
    ] {
        let log = replaced(r#"{"term":1,"voted_for":"n0"}"#, state).always("receive,timeout,input");
        assert!(!validate(log.clone()).is_ok_and(|found| found.verdict.holds()), "{field}");
        let found = validate(log.ignore(field)).expect("a log");
        assert!(found.verdict.holds(), "{field}: {found}");
    }
}

#[test]
fn an_unreadable_line_is_refused_with_its_line_number() {
    let start = r#"{"node":"n2","life":"start"}"#;
    for log in [
        replaced(start, "started"),
        replaced(start, "[]"),
        replaced(start, r#"{"life":"start"}"#),
        replaced("\"n2\",\"life", "\"n3\",\"life"),
        replaced("\"start\"", "\"begin\""),
        replaced("\"life\"", "\"host\":1,\"life\""),
        replaced("\"life\"", "\"send\":1,\"life\""),
        replaced("\"receive\"", "\"recv\""),
        replaced("\"event\"", "\"evnet\""),
        replaced("\"timeout\":\"election\"", "\"input\":\"order\""),
        replaced(
            "\"send\":\"vote\",\"to\":\"n0\",\"term\":1,\"granted\":true",
            "\"send\":{\"term\":1}",
        ),
        replaced("\"life\"", "\"clock\":-1,\"life\""),
        replaced("\"term\":1}", "\"term\":18446744073709551617}"),
        replaced("\"state\":{\"r", "\"state.role\":1,\"state\":{\"r"),
        Log::new("log", "{\"msg\":\"hello\"}\n"),
        Log::new("log", ELECTED).names(["a", "b"]),
        Log::new("log", ELECTED).names(["a", "b", "A"]),
        Log::new("log", ELECTED).always("sends"),
    ] {
        pin(&validate(log).unwrap_err());
    }
}

#[test]
fn ignored_content_is_reported() {
    let text = format!("{{\"msg\":\"hello\"}}\n{ELECTED}{{\"node\":\"n0\",\"se");
    let found = validate(
        Log::new("log", text.replace("\"life\":\"start\"", "\"up\":1")).sometimes("send:vot"),
    );
    let found = found.expect("a log");
    found.assert_conforms();
    pin_lines(&found.notes);
    assert!(found.unlogged.contains(&"send append".to_string()), "{found}");

    let idle = validate(Log::new("log", "{\"node\":0,\"life\":\"start\"}")).expect("a log");
    assert!(matches!(idle.verdict, Verdict::Vacuous { .. }), "{idle}");
}

#[test]
fn a_nonconforming_line_is_shown_next_to_what_the_model_does() {
    let second = "{\"node\":\"n0\",\"send\":\"request_vote\",\"to\":\"n2\",\"term\":1}\n";
    for (log, line) in [
        (replaced("n0\",\"term\":1,\"granted\":true", "n0\",\"granted\":false"), 6),
        (replaced("\"vote\",\"to\":\"n0\"", "\"vote\",\"to\":\"n2\""), 6),
        (replaced("\"from\":\"n1\",\"term\":1", "\"from\":\"n1\",\"term\":2"), 7),
        (replaced("\"leader\"", "\"candidate\""), 8),
        (replaced("\"election\"", "\"heartbeat\""), 2),
        (replaced(second, ""), 6),
        (replaced(second, &second.repeat(2)), 5),
    ] {
        let found = validate(log.always("receive,timeout,input")).expect("a log");
        assert_eq!(found.assert_does_not_conform().line, line, "{found}");
        pin(&found);
    }
    validate(replaced(second, "").sometimes("send:request_vote")).expect("a log").assert_conforms();
}

#[test]
fn a_short_log_gets_a_hint_about_assuming_that_every_cause_is_logged() {
    let found = validate(Log::new("log", include_str!("second-vote.jsonl")).effort(3_000));
    let found = found.expect("a log");
    assert!(matches!(found.verdict, Verdict::Inconclusive { .. }), "{found}");
    pin(&found.advice[0]);
    assert_eq!(found.mismatch.map(|mismatch| mismatch.line), Some(16));
}

#[test]
fn an_interrupted_search_reports_where_it_was_stuck() {
    let log = replaced("\"elected\",\"term\":1", "\"elected\",\"term\":0");
    let mut polls = 0..500;
    let log = log.sometimes("receive,timeout,send,event");
    let found = check_log(&raft("storm", None), &log, &mut |_, _| {
        polls.next().is_none().then(|| "enough".into())
    });
    let found = found.expect("a log");
    assert!(
        matches!(&found.verdict, Verdict::Inconclusive { why: expected, .. } if expected == "enough"),
        "{found}"
    );
    assert_eq!(found.mismatch.map(|mismatch| mismatch.line), Some(8));
}

#[test]
fn a_kind_without_lines_is_compared_only_on_request() {
    let continued = format!("{ELECTED}{{\"node\":\"n0\",\"timeout\":\"heartbeat\"}}\n");
    validate(Log::new("log", &continued)).expect("a log").assert_conforms();
    let found = validate(Log::new("log", continued).always("all")).expect("a log");
    pin(&found.assert_does_not_conform().could[0].why);
}

#[test]
fn a_crash_may_undo_the_last_step_unless_another_node_has_seen_its_effect() {
    let restart = "{\"node\":\"n1\",\"life\":\"restart\",\"state\":{\"voted_for\":null}}\n";
    let undelivered: String = ELECTED.lines().take(6).map(|line| format!("{line}\n")).collect();
    let found = validate(Log::new("log", undelivered + restart)).expect("a log");
    found.assert_conforms();
    pin(&found.notes[0]);

    let received = validate(Log::new("log", format!("{ELECTED}{restart}")).always("all"));
    assert_eq!(received.expect("a log").assert_does_not_conform().hints, [""; 0]);
}

#[test]
fn a_crash_that_keeps_half_of_a_step_gets_a_hint() {
    let requested: String = ELECTED.lines().take(5).map(|line| format!("{line}\n")).collect();
    let restart = r#"{"node":"n1","life":"restart","state":{"term":1,"voted_for":null}}"#;
    let found = validate(Log::new("log", requested + restart).always("all")).expect("a log");
    assert!(matches!(found.verdict, Verdict::Inconclusive { .. }), "{found}");
    pin(&found);
    assert_eq!(found.last_steps.len(), 1, "only the steps of n1 are rendered");
}

#[test]
fn an_unlogged_message_of_a_crashing_node_was_not_sent() {
    let vote = r#"{"node":"n1","send":"vote","to":"n0","term":1,"granted":true}"#;
    let crashes = ELECTED.replace(vote, r#"{"node":"n1","life":"restart"}"#);
    let received = validate(Log::new("log", &crashes).always("receive,timeout,input,send:vote"));
    assert_eq!(received.expect("a log").assert_does_not_conform().line, 7);

    let undelivered: String = crashes.lines().take(6).map(|line| format!("{line}\n")).collect();
    let found = validate(Log::new("log", undelivered).always("all")).expect("a log");
    found.assert_conforms();
    pin(&found.notes[0]);
}

#[test]
fn a_line_of_a_crashing_node_may_describe_any_matching_message() {
    let received_by = |nodes: &[u8]| {
        let crashes = r#"{"node":0,"timeout":"election"}
{"node":0,"send":"request_vote"}
{"node":0,"life":"crash"}"#;
        let receives = nodes.iter().map(|node| format!("\n{{\"node\":{node},\"receive\":true}}"));
        let log = Log::new("log", crashes.to_string() + &receives.collect::<String>());
        validate(log.always("receive,timeout,input").unlogged(0)).expect("a log")
    };
    received_by(&[1]).assert_conforms();
    received_by(&[2]).assert_conforms();
    received_by(&[1, 2]).assert_does_not_conform();
}

#[test]
fn a_vague_line_is_first_matched_with_what_must_be_logged() {
    let input = r#"{"node":"n0","input":{"command":{"client":"c0","serial":0,"command":{"add":1}}}}
{"node":"n0","event":true}
{"node":"n0","timeout":"heartbeat"}"#;
    // A leader that is alone stores a command, applies it and replies, in one step.
    let log = Log::new("log", format!("{{\"node\":0,\"timeout\":\"election\"}}\n{input}"));
    let log =
        log.always("receive,timeout,input").sometimes("event:elected,event:stored,event:applied");
    let mut alone = raft("storm", None);
    alone.nodes = 1;
    alone.check_log(&log).assert_conforms();
}

#[test]
fn lines_that_the_model_does_not_cover_can_be_ignored() {
    let refusal = r#"{"node":"n1","send":{"vote":{"term":1,"granted":false}},"to":"n2"}"#;
    let log = Log::new("log", format!("{ELECTED}{refusal}\n")).always("receive,timeout,input");
    validate(log.clone()).expect("a log").assert_does_not_conform();
    validate(log.ignore("granted=false")).expect("a log").assert_conforms();
}

#[test]
fn nodes_restart_unlogged_only_where_that_is_allowed() {
    let forgets =
        format!("{ELECTED}{{\"node\":\"n0\",\"state\":{{\"role\":\"follower\",\"term\":1}}}}\n");
    let log = Log::new("log", forgets).always("receive").always("timeout").always("input");
    validate(log.clone()).expect("a log").assert_does_not_conform();
    let found = validate(log.sometimes("life")).expect("a log");
    assert_eq!(found.guessed, [("life restart".to_string(), 1)], "{found}");
}
