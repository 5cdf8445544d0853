//! The property that no file shape and no spelling hides a wrong answer or changes a verdict.

use serde_json::{Value, json};
use splitbrain_histories::objects::{Object, Options};
use test_support::random::Rng;

use super::workloads::{Operation, Outcome, history};
use super::{checked, verdict};

#[derive(Clone, Copy, PartialEq, Debug)]
enum Format {
    JsonLines,
    JsonArray,
    /// One client's events after another's, to be sorted.
    Concatenated,
    Edn,
    /// A vector of tagged records, with keys as `jepsen.independent` writes them.
    Independent,
    Log,
    /// Transactions of one operation.
    Transactions,
    /// Whole operations with a status.
    Flat,
    /// Whole operations as Go writes them, with zero values in unused fields.
    Porcupine,
    /// The same, with `ClientId` 0 throughout.
    Anonymous,
}

fn random_spelling(f: &str, rng: &mut Rng) -> String {
    let name = rng.pick(match f {
        "read" => &["read", "get", "r"][..],
        "write" => &["write", "put", "set", "w"],
        "cas" => &["cas", "compare-and-set", "compare_and_swap", "CompareAndSwap"],
        "delete" => &["delete", "del"],
        "increment" => &["increment", "inc"],
        "decrement" => &["decrement", "dec"],
        "acquire" => &["acquire", "lock"],
        "release" => &["release", "unlock"],
        _ => std::slice::from_ref(&f),
    });
    if rng.below(4) == 0 { name.to_uppercase() } else { name.to_string() }
}

/// Writes a value in EDN or JSON, with a random spelling of each double.
fn serialize(value: &Value, is_edn: bool, rng: &mut Rng) -> String {
    match value {
        Value::Null if is_edn => "nil".to_string(),
        Value::Number(number) if number.is_f64() => {
            format!("{number}{}", rng.pick(&["", "0", "e0", "00000000000000000000"]))
        }
        Value::Array(values) => {
            let values: Vec<String> =
                values.iter().map(|value| serialize(value, is_edn, rng)).collect();
            format!("[{}]", values.join(", "))
        }
        Value::Object(fields) => {
            let field = |(name, value): (&String, &Value)| match (is_edn, name.parse::<u8>()) {
                (false, _) => format!("{name:?}: {}", serialize(value, is_edn, rng)),
                (true, Ok(_)) => format!("{name} {}", serialize(value, is_edn, rng)),
                (true, Err(_)) => format!(":{name} {}", serialize(value, is_edn, rng)),
            };
            format!("{{{}}}", fields.iter().map(field).collect::<Vec<_>>().join(", "))
        }
        _ => value.to_string(),
    }
}

fn events(op: &Operation, format: Format, rng: &mut Rng) -> [Value; 2] {
    let (kind, value) = match &op.outcome {
        Outcome::Done => ("ok", op.argument.clone()),
        Outcome::Returned(value) => ("ok", value.clone()),
        Outcome::Refused if op.f != "cas" && rng.below(2) == 0 => ("ok", json!(false)),
        Outcome::Refused => ("fail", op.argument.clone()),
        Outcome::Failed => ("fail", op.argument.clone()),
        Outcome::TimedOut => ("info", op.argument.clone()),
    };
    [("invoke", op.argument.clone(), op.start), (kind, value, op.end)].map(|(kind, value, time)| {
        let f = random_spelling(op.f, rng);
        let mut event = json!({"type": kind, "f": f, "value": value});
        match (format, op.key) {
            (Format::Transactions, key) => {
                event = json!({"type": kind, "f": "txn", "value": [[f, key, value]]})
            }
            (Format::Independent | Format::Log, Some(key)) => event["value"] = json!([key, value]),
            (_, key) => event["key"] = json!(key),
        }
        if kind == "fail" {
            let none = [json!(null), json!(""), json!(false)][rng.below(3)].clone();
            event["error"] = if op.outcome == Outcome::Failed { json!("no leader") } else { none };
        }
        event["process"] = json!(op.process);
        event["time"] = json!(time);
        event
    })
}

fn interval(op: &Operation, format: Format, rng: &mut Rng) -> Value {
    let f = random_spelling(op.f, rng);
    let returned = match &op.outcome {
        Outcome::Returned(value) => value.clone(),
        _ => Value::Null,
    };
    if format == Format::Flat {
        let mut record = json!({"client": op.process, "op": f, "key": op.key, "value": op.argument,
            "start": op.start, "end": op.end});
        match op.outcome {
            Outcome::Refused if rng.below(2) == 0 => record["output"] = json!(false),
            Outcome::Refused => record["success"] = json!(false),
            Outcome::Failed => {
                record["status"] = json!(rng.pick(&["failed", "ABORTED"]));
                record["error"] = json!("no leader");
            }
            Outcome::TimedOut => record["status"] = json!(rng.pick(&["unknown", "timeout"])),
            _ if op.argument.is_null() => record["value"] = returned,
            _ => record["output"] = returned,
        }
        return record;
    }
    let none = [json!(null), json!(""), json!(false), json!(0), json!("OK")][rng.below(5)].clone();
    let mut output = json!({"Value": returned, "Ok": true, "Unknown": false, "Err": none});
    match (&op.outcome, rng.below(2)) {
        (Outcome::Refused, _) => output["Ok"] = json!(false),
        (Outcome::Failed, _) => output = json!({"Status": "fail", "Err": "no leader"}),
        (Outcome::TimedOut, 0) => output = json!({"Ok": false, "Unknown": true}),
        (Outcome::TimedOut, _) => output = json!({"Ok": false, "Error": "timeout"}),
        (Outcome::Returned(Value::Null), 0) => output = json!({"Value": 0, "Exists": false}),
        _ => {}
    }
    json!({"ClientId": if format == Format::Anonymous { 0 } else { op.process }, "Call": op.start,
        "Input": {"Op": f, "Key": op.key, "Value": op.argument}, "Output": output, "Return": op.end})
}

fn file(history: &[Operation], format: Format, rng: &mut Rng) -> String {
    let mut records: Vec<Value> = match format {
        Format::Flat | Format::Porcupine | Format::Anonymous => {
            history.iter().rev().map(|op| interval(op, format, rng)).collect()
        }
        _ => history.iter().flat_map(|op| events(op, format, rng)).collect(),
    };
    records.sort_by_key(|record| {
        (
            record["process"].as_u64().filter(|_| format == Format::Concatenated),
            record["time"].as_u64(),
        )
    });
    let line = |record: &Value| match format {
        Format::Log => {
            let [kind, f] = ["type", "f"].map(|name| record[name].as_str().expect("a name"));
            let value = serialize(&record["value"], true, rng);
            let error = record["error"].as_str().unwrap_or_default();
            format!("INFO  jepsen.util - {}\t:{kind}\t:{f}\t{value}\t{error}", record["process"])
        }
        Format::Independent => format!("#jepsen.history.Op{}", serialize(record, true, rng)),
        _ => serialize(record, matches!(format, Format::Edn | Format::Transactions), rng),
    };
    let lines: Vec<String> = records.iter().map(line).collect();
    match format {
        Format::JsonArray | Format::Independent => format!("[{}]", lines.join(",\r\n")),
        _ => lines.join("\n"),
    }
}

/// Returns the verdict and the number of checked answers, on which all shapes must agree.
fn common_verdict(history: &[Operation], object: Object, rng: &mut Rng) -> (&'static str, usize) {
    use Format::*;
    // Keys in values are recognised only where some operation has no argument.
    let has_tuples = history[0].key.is_none()
        || history.iter().any(|operation| operation.argument.is_null())
        || object == Object::VersionedRegister;
    let formats = [
        JsonLines,
        JsonArray,
        Concatenated,
        Edn,
        Transactions,
        Flat,
        Porcupine,
        Anonymous,
        Independent,
        Log,
    ];
    let mut first = None;
    for format in &formats[..if has_tuples { 10 } else { 8 }] {
        let mut options = Options::default();
        let is_store = object == Object::Register || object == Object::KeyValue;
        let store = if history[0].key.is_some() { Object::KeyValue } else { Object::Register };
        options.object = Some(if is_store { store } else { object });
        options.initial = (object == Object::Bank)
            .then(|| splitbrain_histories::value("{0 10 1 10}").expect("EDN"));
        options.sort = *format == Concatenated;
        options.fail_is_refusal = true;
        let text = file(history, *format, rng);
        let checked = checked(&text, &options);
        let result = (verdict(&checked), checked.answers.checked);
        assert_eq!(result, *first.get_or_insert(result), "{object:?}, {format:?}:\n{text}");
    }
    first.expect("there are shapes")
}

#[test]
fn an_impossible_answer_is_found_in_every_format_and_spelling() {
    use clap::ValueEnum;
    let mut rng = Rng::new(1);
    let rounds = test_support::effort::by_size(4, 4, 120);
    for &object in Object::value_variants() {
        let mut changed = 0;
        for round in 0..rounds {
            let mut history = history(object, round % 2 == 0, &mut rng);
            let (verdict, answers) = common_verdict(&history, object, &mut rng);
            assert_eq!(verdict, if answers == 0 { "vacuous" } else { "holds" }, "{history:#?}");
            let mut changeable: Vec<_> =
                history.iter_mut().filter(|operation| operation.impossible.is_some()).collect();
            if changeable.is_empty() {
                continue;
            }
            let op = changeable.swap_remove(rng.below(changeable.len()));
            op.outcome = op.impossible.take().expect("it has one");
            assert_eq!(common_verdict(&history, object, &mut rng).0, "violated", "{history:#?}");
            changed += 1;
        }
        assert!(changed >= rounds / 2, "{object:?}: {changed}");
    }
}
