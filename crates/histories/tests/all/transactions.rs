//! Where sessions and real time come from, and what follows if a history lacks them.

use splitbrain_histories::record::Records;
use splitbrain_histories::transactions::{Finding, Transactions};
use splitbrain_invariants::Isolation::{self, *};
use test_support::golden::{pin, pin_case};

fn history(text: &str) -> Transactions {
    Transactions::of(Records::read_transactions(text).expect(text), None).expect(text)
}

fn result(text: &str, level: Isolation) -> String {
    match history(text).check(level, &mut |_| true).expect(text).at(level) {
        Finding::Holds => "holds".to_string(),
        Finding::Violated(anomaly) => anomaly.phenomenon.name().to_string(),
        Finding::Unchecked(reason) => reason.clone(),
        other => panic!("{other:?}"),
    }
}

const WRITE: &str = "[[:w :x 1]]";
const STALE: &str = "[[:r :x nil]]";

/// Returns the two events of a transaction, with these additional fields.
fn pair(value: &str, [invoke, ok]: [&str; 2]) -> String {
    format!("{{:type :invoke :value {value} {invoke}}}\n{{:type :ok :value {value} {ok}}}\n")
}

#[test]
fn sessions_and_real_time_are_used_only_where_the_history_shows_them() {
    let txn = |process: &str, value| pair(value, [process; 2]);
    let timed = |process: u8, value, field: &str, times: [u8; 2]| {
        let [invoke, ok] = times.map(|time| format!(":process {process} :{field} {time}"));
        pair(value, [&invoke, &ok])
    };
    let interval = |client: u8, value, [start, end]: [u8; 2]| {
        format!("{{:client {client} :op :txn :value {value} :start {start} :end {end}}}\n")
    };
    let ends = |other: u8| format!("0 :ok :txn {WRITE}\n{other} :ok :txn {STALE}");
    let (stale, own) = ("G-single-realtime", "G-single-process");
    let (no_sessions, no_time) = ("no sessions", "no time");
    let one = ":process 1";
    for (text, session, strict) in [
        (txn(one, WRITE) + &txn(":process 2", STALE), "holds", stale),
        (txn(one, WRITE) + &txn(one, STALE), own, own),
        (txn("", WRITE) + &txn("", STALE), no_sessions, stale),
        // The order in real time covers whatever sessions there are.
        (txn("", STALE) + &txn("", WRITE), "holds", "holds"),
        (ends(1), "holds", no_time),
        (ends(0), own, own),
        // A transaction of unknown outcome may commit at any later time.
        (
            txn(one, WRITE).replace(":ok", ":info") + &txn(one, STALE) + &txn(one, "[[:r :x 1]]"),
            "holds",
            "holds",
        ),
        // Two logs, one after the other.
        (timed(1, WRITE, "time", [5, 6]) + &timed(2, STALE, "time", [1, 2]), "holds", "holds"),
        (timed(2, STALE, "time", [5, 6]) + &timed(1, WRITE, "time", [1, 2]), "holds", stale),
        (timed(2, STALE, "time", [5, 6]) + &timed(1, WRITE, "time", [1, 5]), "holds", "holds"),
        // The file and the times disagree on the order within a session.
        (timed(1, STALE, "time", [5, 6]) + &timed(1, WRITE, "time", [1, 2]), no_sessions, stale),
        (timed(1, WRITE, "time", [5, 6]) + &timed(1, STALE, "time", [1, 2]), "holds", "holds"),
        (timed(2, STALE, "index", [5, 6]) + &timed(1, WRITE, "index", [1, 2]), "holds", stale),
        (timed(1, WRITE, "index", [0, 1]) + &timed(2, STALE, "index", [0, 1]), "holds", no_time),
        (
            pair(WRITE, [":process 1 :index 0 :time 5", ":process 1 :index 1 :time 6"])
                + &pair(STALE, [":process 2 :index 2 :time 1", ":process 2 :index 3 :time 2"]),
            "holds",
            stale,
        ),
        (interval(1, WRITE, [0, 5]) + &interval(2, STALE, [5, 9]), "holds", "holds"),
        (interval(2, STALE, [6, 9]) + &interval(1, WRITE, [0, 5]), "holds", stale),
        (interval(1, WRITE, [0, 5]) + &interval(1, STALE, [5, 9]), own, own),
        (
            interval(0, WRITE, [0, 5]) + &interval(0, STALE, [1, 4]) + &interval(0, STALE, [6, 9]),
            no_sessions,
            stale,
        ),
        // Independent keys are separate databases.
        (txn(one, "[0 [[:w :x 1]]]") + &txn(one, "[1 [[:r :x nil]]]"), "holds", "holds"),
        (txn(one, "[0 [[:w :x 1]]]") + &txn(one, "[0 [[:r :x nil]]]"), own, own),
    ] {
        assert_eq!(result(&text, Serializable), "holds", "{text}");
        for (levels, expected) in [
            ([StrongSessionSerializable, StrongSessionSnapshotIsolation], session),
            ([StrictSerializable, StrongSnapshotIsolation], strict),
        ] {
            for level in levels {
                let actual = result(&text, level);
                if [no_sessions, no_time].contains(&expected) {
                    let checked = history(&text).check(level, &mut |_| true).expect(&text);
                    assert!(matches!(checked.at(level), Finding::Unchecked(_)), "{actual}\n{text}");
                    pin_case(expected, &actual);
                } else {
                    assert_eq!(actual, expected, "{level:?}\n{text}");
                }
            }
        }
    }
}

#[test]
fn the_strongest_levels_do_not_depend_on_the_requested_one() {
    let concurrent = |one: &str, other: &str| {
        format!(
            "0 :invoke :txn {one}\n1 :invoke :txn {other}\n0 :ok :txn {one}\n1 :ok :txn {other}\n"
        )
    };
    let later = format!("2 :invoke :txn {STALE}\n2 :ok :txn {STALE}");
    let skew = concurrent("[[:r :y nil] [:w :x 1]]", "[[:r :x nil] [:w :y 1]]");
    for (text, strongest) in [
        (concurrent(WRITE, STALE), &[StrictSerializable][..]),
        (concurrent(WRITE, STALE) + &later, &[StrongSessionSerializable]),
        (skew.clone(), &[StrongSnapshotIsolation]),
        (skew + &later, &[StrongSessionSnapshotIsolation]),
        (concurrent("[[:r :x nil] [:w :x 1]]", "[[:r :x nil] [:w :x 2]]"), &[ReadAtomic]),
        (concurrent("[[:w :x 1] [:r :x nil]]", STALE), &[RepeatableRead]),
        (concurrent("[[:w :x 1] [:w :y 1]]", "[[:r :x 1] [:r :y nil]]"), &[ReadCommitted]),
        (concurrent("[[:w :x 1] [:w :x 2]]", "[[:r :x 1]]"), &[ReadUncommitted]),
        (concurrent(WRITE, "[[:r :x 7]]"), &[]),
    ] {
        for level in Isolation::ALL {
            let findings = history(&text).check(*level, &mut |_| true).expect("unique values");
            assert_eq!(findings.strongest(), strongest, "{level:?}: {text}");
            assert_eq!(findings.undecided(), [], "{level:?}: {text}");
        }
    }
}

#[test]
fn reading_and_checking_can_be_stopped() {
    let text = pair(WRITE, [""; 2]) + &pair(STALE, [""; 2]);
    assert_eq!(Records::read_transactions_while(&text, &mut || false), Ok(None));
    let records = Records::read_transactions(&text).expect("a history");
    assert!(Transactions::of_while(records, None, &mut || false).expect("a history").is_none());
    let findings = history(&text).check(ReadCommitted, &mut |_| false).expect("unique values");
    assert_eq!(findings.undecided().len(), Isolation::ALL.len());
}

#[test]
fn only_indices_overrule_times() {
    let overlapping = r#"
        {"process":0,"type":"invoke","f":"txn","value":[["append","x",1]],"time":0}
        {"process":0,"type":"ok","f":"txn","value":[["append","x",1]],"time":10}
        {"process":1,"type":"invoke","f":"txn","value":[["r","x",null]],"time":8}
        {"process":1,"type":"ok","f":"txn","value":[["r","x",[]]],"time":20}
        {"process":0,"type":"invoke","f":"txn","value":[["r","x",null]],"time":1000}
        {"process":0,"type":"ok","f":"txn","value":[["r","x",[1]]],"time":1010}"#;
    let stale = r#"
        {"process":0,"type":"invoke","f":"txn","value":[["append","x",1]],"time":0}
        {"process":1,"type":"invoke","f":"txn","value":[["r","x",null]],"time":12}
        {"process":0,"type":"ok","f":"txn","value":[["append","x",1]],"time":10}
        {"process":1,"type":"ok","f":"txn","value":[["r","x",[]]],"time":22}
        {"process":0,"type":"invoke","f":"txn","value":[["r","x",null]],"time":1000}
        {"process":0,"type":"ok","f":"txn","value":[["r","x",[1]]],"time":1010}"#;
    assert_eq!(result(overlapping, StrictSerializable), "holds");
    assert_eq!(result(stale, StrictSerializable), "G-single-realtime");
}

#[test]
fn an_operation_that_takes_no_time_does_not_overlap_its_neighbours() {
    let text = r#"
        {"client":"n1","op":"txn","value":[["append","x",1]],"start":5,"end":5,"process":0}
        {"client":"n2","op":"txn","value":[["r","x",[1]]],"start":10,"end":11,"process":0}
        {"client":"n1","op":"txn","value":[["r","x",[]]],"start":12,"end":13,"process":1}"#;
    assert_eq!(result(text, StrongSessionSerializable), "holds");
    let touching = text.replace(r#""start":10"#, r#""start":5"#);
    assert_eq!(result(&touching, StrongSessionSerializable), "holds");
    // Inside another operation it does overlap, so the clients are the sessions.
    let inside = text.replace(r#""start":10"#, r#""start":4"#);
    assert_eq!(result(&inside, StrongSessionSerializable), "G-single-process");
}

#[test]
fn multi_client_process_is_checked_under_both_interpretations() {
    let text = r#"
        {"process":4242,"type":"invoke","f":"txn","value":[["append","x",1]],"client":"a"}
        {"process":4242,"type":"ok","f":"txn","value":[["append","x",1]],"client":"a"}
        {"process":4242,"type":"invoke","f":"txn","value":[["r","x",null]],"client":"b"}
        {"process":4242,"type":"ok","f":"txn","value":[["r","x",[]]],"client":"b"}
        {"process":4242,"type":"invoke","f":"txn","value":[["r","x",null]],"client":"a"}
        {"process":4242,"type":"ok","f":"txn","value":[["r","x",[1]]],"client":"a"}"#;
    let level = StrongSessionSerializable;
    pin(&result(text, level));
    assert!(history(text).check_level(level, &mut |_| true).is_err());
    assert_eq!(result(text, Serializable), "holds");
    assert_eq!(result(&text.replace(r#""process":4242,"#, ""), level), "holds");
    assert_eq!(result(&text.replace("[]", "[1]"), level), "holds");
    assert_eq!(result(&text.replace(r#""b""#, r#""a""#), level), "G-single-process");
    let stale = text.replace("[1]", "[0]").replace("[]", "[1]").replace("[0]", "[]");
    assert_eq!(result(&stale, level), "G-single-process");
}
