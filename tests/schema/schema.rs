//! Every saved counterexample matches the published schema, and the schema rejects invalid files.

use std::path::{Path, PathBuf};
use std::process::Command;

use serde_json::{Value, json};
use test_support::deadline::{DEADLINE, exit_if_blocked};
use test_support::files::{files_below, read_text};

const SCHEMA: &str = include_str!("../../docs/counterexample.schema.json");
const REPOSITORY: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../..");

/// Returns the path and text of each counterexample in `folder`.
fn files(folder: &Path) -> Vec<(PathBuf, String)> {
    let entries = std::fs::read_dir(folder).expect("the folder");
    let mut paths: Vec<PathBuf> = entries.map(|entry| entry.expect("a file").path()).collect();
    paths.retain(|path| path.extension().is_some_and(|kind| kind == "json"));
    paths.sort();
    paths
        .into_iter()
        .map(|path| (path.clone(), std::fs::read_to_string(&path).expect("text")))
        .collect()
}

/// Returns the counterexamples in the repository.
fn saved() -> Vec<(PathBuf, String)> {
    let folders = ["counterexamples", "counterexamples/databases"];
    folders.iter().flat_map(|folder| files(&Path::new(REPOSITORY).join(folder))).collect()
}

/// Returns a counterexample that is a seeded run instead of a list of steps: removed servers depose
/// every leader.
fn seeded_run(folder: &Path) -> Vec<(PathBuf, String)> {
    let mut cargo = Command::new(env!("CARGO"));
    cargo.current_dir(REPOSITORY).args(["run", "--quiet", "--locked", "--"]);
    cargo.args("simulate raft_membership --scenario storm --loyal 0 --seed 2".split(' '));
    cargo.arg("--save").arg(folder);
    // Cargo may have to compile the program first.
    let output = exit_if_blocked(6 * DEADLINE, || cargo.output()).expect("cargo runs");
    assert_eq!(output.status.code(), Some(1), "{}", String::from_utf8_lossy(&output.stderr));
    files(folder)
}

#[test]
fn every_counterexample_matches_the_schema() {
    let schema: Value = serde_json::from_str(SCHEMA).expect("the schema is JSON");
    let schema = jsonschema::validator_for(&schema).expect("the schema is a schema");
    let folder = tempfile::tempdir().expect("a folder");
    let run = seeded_run(folder.path());
    assert!(run.iter().any(|(_, text)| text.contains("\"run\": {")), "one is a run");
    for (path, text) in saved().into_iter().chain(run) {
        let file: Value = serde_json::from_str(&text).expect("JSON");
        let errors: Vec<String> =
            schema.iter_errors(&file).map(|error| error.to_string()).collect();
        assert!(errors.is_empty(), "{}: {errors:?}", path.display());
    }
}

#[test]
fn the_files_of_releases_match_the_schema_of_their_version() {
    let released = files_below(&Path::new(REPOSITORY).join("tests/saved"));
    let first = include_str!("../../docs/counterexample-1.schema.json");
    for (version, schema) in [(1, first), (2, SCHEMA)] {
        let schema = jsonschema::validator_for(&serde_json::from_str(schema).unwrap()).unwrap();
        let mut checked = 0;
        for path in &released {
            let file: Value = serde_json::from_str(&read_text(path)).unwrap_or_default();
            if file["format"] == "splitbrain-counterexample" && file["version"] == version {
                let errors = Vec::from_iter(schema.iter_errors(&file).map(|it| it.to_string()));
                assert!(errors.is_empty(), "{}: {errors:?}", path.display());
                checked += 1;
            }
        }
        assert!(checked >= 40, "only {checked} files have version {version}");
    }
}

#[test]
fn the_schema_rejects_invalid_files() {
    let schema: Value = serde_json::from_str(SCHEMA).expect("the schema is JSON");
    let schema = jsonschema::validator_for(&schema).expect("the schema is a schema");
    let (_, text) = saved().remove(0);
    let good: Value = serde_json::from_str(&text).expect("JSON");
    let first = "/steps/0";
    let table = [
        ("another version", "/version", json!(1)),
        ("another format", "/format", json!("trace")),
        ("a number of nodes in words", "/nodes", json!("three")),
        ("no nodes", "/nodes", json!(0)),
        ("links of another kind", "/links", json!("tcp")),
        ("a negative parameter", "/parameters", json!({"crashes": -1})),
        ("an engine that is none", "/found_by", json!({"engine": "luck"})),
        ("a simulated one without its seed", "/found_by", json!({"engine": "simulate"})),
        ("an unknown minimality", "/minimality", json!("quite short")),
        ("steps that are no list", "/steps", json!({})),
        ("a node that is none", first, json!({"node": "x1", "act": "crash"})),
        ("an act that is none", first, json!({"node": "n1", "act": "explode"})),
        (
            "a delivery without its sender",
            first,
            json!({"node": "n1", "act": {"deliver": {"message": 1}}}),
        ),
        ("a step without its act", first, json!({"node": "n1"})),
        ("two acts in a step", first, json!({"node": "n1", "act": {"timeout": 1, "input": 2}})),
        ("an unknown field of a step", first, json!({"node": "n1", "act": "crash", "at": 3})),
        (
            "a choice that is not a number",
            first,
            json!({"node": "n1", "act": "crash", "choices": ["a"]}),
        ),
    ];
    assert!(schema.is_valid(&good));
    let seeds = [json!(7), json!(u64::MAX), json!(u64::MAX.to_string()), json!("seven"), json!(-7)];
    let valid = seeds.map(|seed| {
        let mut simulated = good.clone();
        simulated["found_by"] = json!({ "engine": "simulate", "seed": seed, "run": 0 });
        schema.is_valid(&simulated)
    });
    assert_eq!(valid, [true, true, true, false, false], "a number, or its digits");
    for (description, pointer, value) in table {
        let mut bad = good.clone();
        *bad.pointer_mut(pointer).expect("a place in the file") = value;
        assert!(!schema.is_valid(&bad), "{description}");
    }
    let optional = ["bug", "parameters", "failure", "needs", "check"];
    let fields = good.as_object().expect("an object").keys();
    for field in fields.filter(|field| !optional.contains(&field.as_str())) {
        let mut bad = good.clone();
        bad.as_object_mut().expect("an object").remove(field);
        assert!(!schema.is_valid(&bad), "without {field}");
    }
    let mut bad = good.clone();
    bad["comment"] = json!("hello");
    assert!(!schema.is_valid(&bad), "a field of its own");
}
