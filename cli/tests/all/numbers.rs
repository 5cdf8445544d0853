//! Large seeds survive rounding by JavaScript and jq, in files and in JSON output.

use std::fs;
use std::path::Path;

use serde_json::{Value, json};
use test_support::files::read_text;

const SEED: u64 = u64::MAX - 1;
const FIRST_INEXACT: u64 = (1 << 53) + 1;

fn run(arguments: &str) -> (u8, String) {
    let (code, out, err) = super::toy(arguments);
    (code, out + &err)
}

/// Rounds every number to a float, as JavaScript and jq 1.6 do.
fn through_floats(value: &Value) -> Value {
    match value {
        Value::Array(items) => items.iter().map(through_floats).collect(),
        Value::Object(fields) => {
            fields.iter().map(|(name, value)| (name.clone(), through_floats(value))).collect()
        }
        Value::Number(number) => {
            let float = number.as_f64().expect("a number");
            if float < 0.0 { json!(float as i64) } else { json!(float as u64) }
        }
        other => other.clone(),
    }
}

fn rewrite_file(path: &Path, rewrite: impl Fn(&Value) -> Value) {
    let value = serde_json::from_str(&read_text(path)).expect("JSON");
    fs::write(path, rewrite(&value).to_string()).expect("written");
}

/// The file as it was written before large numbers were text.
fn with_numbers(value: &Value) -> Value {
    let digits = [SEED, FIRST_INEXACT].map(|number| (format!("\"{number}\""), number.to_string()));
    let text = digits.iter().fold(value.to_string(), |text, (old, new)| text.replace(old, new));
    serde_json::from_str(&text).expect("JSON")
}

#[test]
fn counterexamples_keep_their_seed_and_run() {
    let dir = tempfile::tempdir().expect("a folder");
    let dir_name = dir.path().display();
    let flags = format!("--seed {SEED} --first-run {FIRST_INEXACT} --runs 100 --save {dir_name}");
    for (args, file) in [
        ("--progress 1", "toy-storm-enters-again-simulated"),
        ("--bug forgets-holder", "toy-forgets-holder-one-inside-simulated"),
    ] {
        let (code, page) = run(&format!("simulate toy {args} {flags}"));
        assert_eq!(code, 1, "{page}");
        let path = dir.path().join(format!("{file}.json"));
        let shrunk = || run(&format!("shrink {} --out {dir_name}/short.json", path.display()));
        let replay = format!("replay {}", path.display());
        let as_saved = shrunk();
        let (code, replayed) = run(&replay);
        assert_eq!(code, 1, "{replayed}");
        for rewrite in [through_floats, with_numbers] {
            rewrite_file(&path, rewrite);
            assert_eq!(run(&replay), (1, replayed.clone()));
            assert_eq!(shrunk(), as_saved);
        }
    }
}

#[test]
fn campaigns_resume_from_their_files() {
    let dir = tempfile::tempdir().expect("a folder");
    let campaign_file = dir.path().join("campaign.json");
    let args =
        format!("simulate toy --seed {SEED} --first-run {FIRST_INEXACT} --keep-going --no-save");
    let args = format!("{args} --bug always-grants --campaign {}", campaign_file.display());
    let expected = run(&format!("{args} --runs 60"));
    assert_eq!(expected.0, 1, "{}", expected.1);
    for rewrite in [through_floats, with_numbers] {
        rewrite_file(&campaign_file, rewrite);
        assert_eq!(run(&format!("{args} --runs 60")), expected);
    }
}

#[test]
fn json_has_large_numbers_as_text_too() {
    let read = |seed: u64| -> Value {
        let (_, out) = run(&format!("simulate toy --runs 5 --json --seed {seed}"));
        serde_json::from_str(&out).expect("a document")
    };
    let large = read(SEED);
    assert_eq!((&large["seed"], &large["seed_text"]), (&json!(SEED), &json!(SEED.to_string())));
    assert_eq!(through_floats(&large)["seed_text"], SEED.to_string());
    assert!(read(7).get("seed_text").is_none(), "no number is rounded here");
}
