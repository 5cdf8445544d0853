//! Guesses about the format of a history must not hide a violation or invent one.

use splitbrain_histories::Datum;
use splitbrain_histories::objects::{HistoryVerdict, Options, check};
use test_support::golden::{pin, pin_lines};

use super::{checked, verdict};

fn assert_result(text: &str, expected: &str, note: &str) {
    let result = checked(text, &Options::default());
    assert_eq!(verdict(&result), expected, "{text}");
    assert!(result.notes.join("; ").contains(note), "{:?}\n{text}", result.notes);
}

fn assert_rejected(text: &str) {
    pin(&check(text, &Options::default(), &mut |_| true).expect_err(text));
}

#[test]
fn nil_in_an_update_shows_that_zero_is_a_value() {
    let one_key = r#"
        {"ClientId":0,"Input":{"Op":"cas","Value":[null,0]},"Call":1,"Output":{"Ok":true},"Return":2}
        {"ClientId":0,"Input":{"Op":"get"},"Call":3,"Output":{"Value":0},"Return":4}"#;
    let two_keys = r#"
        {"ClientId":0,"Input":{"Op":"cas","Key":"lock","Value":[null,"me"]},"Call":1,"Output":{"Ok":true},"Return":2}
        {"ClientId":0,"Input":{"Op":"put","Key":"n","Value":0},"Call":3,"Output":null,"Return":4}
        {"ClientId":0,"Input":{"Op":"get","Key":"n"},"Call":5,"Output":{"Value":0},"Return":6}"#;
    assert_result(one_key, "holds", "");
    assert_result(two_keys, "holds", "");
    let read = r#"{"op":"get","call":3,"output":{"value":0},"return":4}"#;
    let write = r#"{"op":"put","value":null,"call":5,"return":6}"#;
    let text = format!("{read}\n{write}");
    assert_result(&text, "violated", "");
    assert_result(&text.replace("null", "1"), "holds", "--initial nil");
}

#[test]
fn written_zero_is_only_an_alternative_interpretation() {
    let swapped = r#"
        {"ClientId":0,"Input":{"Op":"cas","Value":[0,1]},"Call":1,"Output":{"Ok":true},"Return":2}
        {"ClientId":0,"Input":{"Op":"put","Value":0},"Call":3,"Output":null,"Return":4}
        {"ClientId":0,"Input":{"Op":"get"},"Call":5,"Output":{"Value":0},"Return":6}"#;
    assert_result(swapped, "violated", "--initial 0");
    pin_lines(&checked(swapped, &Options::default()).notes);
    assert_result(&swapped.replace("true", "false"), "holds", "--initial 0");
    let text = swapped.replace("[0,", r#"["","#).replace(r#""Value":0"#, r#""Value":"""#);
    assert_result(&text, "violated", r#"--initial '""'"#);
    let deleted = r#"
        {"ClientId":0,"Input":{"Op":"put","Value":0},"Call":1,"Output":null,"Return":2}
        {"ClientId":0,"Input":{"Op":"delete"},"Call":3,"Output":null,"Return":4}
        {"ClientId":0,"Input":{"Op":"get"},"Call":5,"Output":{"Value":0},"Return":6}"#;
    assert_result(deleted, "violated", r#""found": false"#);
    assert_result(&deleted.replace(r#"{"Value":0}"#, r#"{"Value":0,"Found":false}"#), "holds", "");
}

/// Returns a history of operations that do not overlap: each with its argument and its result.
fn sequential(operations: &[(&str, &str, &str)]) -> String {
    let events = operations.iter().map(|(f, argument, result)| {
        let event =
            |kind, value| format!("{{:type :{kind}, :process 0, :f :{f}, :value {value}}}\n");
        event("invoke", argument) + &event("ok", result)
    });
    events.collect()
}

#[test]
fn adds_with_keys_are_those_of_counters_or_of_sets() {
    for (added, read, expected) in [
        ("5", "5", "holds"),
        ("5", "10", "violated"),
        ("5", "nil", "violated"),
        ("5", "[5]", "holds"),
        ("5", "#{}", "violated"),
        (":a", "#{:a}", "holds"),
    ] {
        let (added, read) = (format!("[0 {added}]"), format!("[0 {read}]"));
        assert_result(
            &sequential(&[("add", &added, &added), ("read", "[0 nil]", &read)]),
            expected,
            "",
        );
    }
    assert_result(
        &sequential(&[("add", "[0 5]", "[0 5]"), ("read", "nil", "[[0 5]]")]),
        "holds",
        "",
    );
}

#[test]
fn a_counter_is_nil_only_before_its_first_update() {
    let (add, read) = (|amount| ("add", amount, amount), |total| ("read", "nil", total));
    let late = sequential(&[read("0"), add("2"), add("-2"), read("nil")]);
    assert_result(&sequential(&[read("nil"), add("2"), read("2")]), "holds", "--nil-is-unknown");
    assert_result(&sequential(&[read("nil"), add("2"), read("3")]), "violated", "");
    assert_result(&sequential(&[read("nil"), read("0"), add("2")]), "holds", "");
    assert_result(&sequential(&[add("0"), read("nil")]), "violated", "");
    assert_result(&late, "violated", "--nil-is-unknown");

    let HistoryVerdict::Violated { operation, .. } =
        checked(&late, &Options::default()).looked.told
    else {
        panic!("it is violated")
    };
    assert_eq!(operation, 3, "the nil is blamed, and not the first read");

    let mut options = Options::default();
    options.nil_is_unknown = true;
    assert_eq!(verdict(&checked(&late, &options)), "holds");
    options.initial = Some(Datum::Nil);
    assert_eq!(verdict(&checked(&late, &options)), "violated");
    assert_eq!(verdict(&checked(&sequential(&[add("2"), read("nil")]), &options)), "vacuous");
}

#[test]
fn events_that_are_vectors_are_not_called_cut_off() {
    assert_rejected("[0 :invoke :write 1]\n[0 :ok :write 1]");
    assert_rejected("[[0 :invoke :write 1]\n [0 :ok :write 1]]");
}

#[test]
fn an_operation_that_succeeded_has_returned() {
    let text = r#"
        {"client":0,"op":"put","value":"a","call":10,"return":0,"outcome":"ok"}
        {"client":1,"op":"get","value":null,"call":30,"return":40,"outcome":"ok"}"#;
    assert_rejected(text);
    assert_rejected(&text.replace(r#""outcome":"ok""#, r#""ok":true"#));
    assert_result(&text.replacen(r#""ok""#, r#""unknown""#, 1), "holds", "");
}

#[test]
fn a_named_process_that_invokes_an_operation_is_a_client() {
    let update = r#"
        {"process":0,"type":"invoke","f":"write","value":1}
        {"process":0,"type":"ok","f":"write","value":1}
        {"process":"admin","type":"invoke","f":"clear","value":null}
        {"process":"admin","type":"ok","f":"clear","value":null}
        {"process":0,"type":"invoke","f":"read","value":null}
        {"process":0,"type":"ok","f":"read","value":null}"#;
    let read = r#"
        {"process":0,"type":"invoke","f":"add","value":1}
        {"process":0,"type":"ok","f":"add","value":1}
        {"process":0,"type":"invoke","f":"read","value":null}
        {"process":0,"type":"ok","f":"read","value":[1]}
        {"process":"main","type":"invoke","f":"final-read","value":null}
        {"process":"main","type":"ok","f":"final-read","value":[]}"#;
    assert_rejected(update);
    assert_rejected(read);
}

#[test]
fn multi_client_process_is_not_a_lock_holder() {
    let text = r#"
        {"process":7,"client":"a","op":"acquire","start":1,"end":2}
        {"process":7,"client":"b","op":"acquire","start":3,"end":4}"#;
    assert_rejected(text);
    assert_result(&text.replace(r#""process":7,"#, ""), "violated", "");
}

#[test]
fn a_missing_key_error_is_an_answer() {
    let lost = r#"
        {"Input":{"Op":"put","Key":"a","Value":"x"},"Call":3,"Output":{"Value":"","Err":"OK"},"Return":4}
        {"Input":{"Op":"get","Key":"a"},"Call":5,"Output":{"Value":"","Err":"ErrNoKey"},"Return":6}"#;
    for error in ["ErrNoKey", "not found", "Key not found.", "NOT_FOUND", "error: no such key"] {
        let text = lost.replace("ErrNoKey", error);
        assert_result(&text, "violated", "");
        assert_result(&text.replace(r#""Call":5"#, r#""Call":1"#), "holds", "");
    }
    for error in ["leader not found", "not found in time", "ErrWrongLeader"] {
        assert_result(&lost.replace("ErrNoKey", error), "vacuous", error);
    }
    for (field, expected) in [
        (r#""status":"error""#, "violated"),
        (r#""status":"fail""#, "violated"),
        (r#""ok":false"#, "violated"),
        (r#""status":"unknown""#, "vacuous"),
        (r#""timeout":true"#, "vacuous"),
        (r#""found":true"#, "vacuous"),
    ] {
        assert_result(&lost.replace(r#""Call":5"#, &format!(r#"{field},"Call":5"#)), expected, "");
    }
    let events = "
        {:process 0, :type :invoke, :f :write, :value 1}
        {:process 0, :type :ok, :f :write, :value 1}
        {:process 0, :type :invoke, :f :read}
        {:process 0, :type :fail, :f :read, :error :not-found}";
    assert_result(events, "violated", "");
    assert_result(&events.replace(":fail", ":info"), "vacuous", "");
}

#[test]
fn null_set_is_rejected_with_hint() {
    let text = r#"
        {"Input":{"Op":"read"},"Call":1,"Output":{"Value":null},"Return":2}
        {"Input":{"Op":"add","Value":1},"Call":3,"Output":{"Value":null},"Return":4}
        {"Input":{"Op":"read"},"Call":5,"Output":{"Value":[1]},"Return":6}"#;
    assert_rejected(text);
    assert_result(&text.replacen("null", "[]", 1), "holds", "");
}

#[test]
fn bare_zero_output_of_update_is_ignored() {
    let text = r#"
        {"Input":{"Op":false,"Value":100},"Call":1,"Output":0,"Return":5}
        {"Input":{"Op":true,"Value":0},"Call":11,"Output":100,"Return":15}"#;
    let mut options = Options::default();
    options.op_names = vec!["put".into(), "get".into()];
    assert_eq!(verdict(&checked(text, &options)), "holds");
    let text = text.replace("false", r#""put""#).replace("true", r#""get""#);
    assert_result(&text.replace(r#""Output":0"#, r#""Output":"""#), "holds", "");
    assert_result(&text.replace(r#""Output":100"#, r#""Output":0"#), "violated", "");
    assert_rejected(&text.replace(r#""Output":0"#, r#""Output":7"#));
}
