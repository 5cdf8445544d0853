//! Saved counterexamples and histories.

use std::fs;

use serde_json::{Value, json};
use splitbrain::engine::NoObserver;
use splitbrain::invariants::{Isolation, Serialization};
use splitbrain_histories::record::Records;
use splitbrain_histories::transactions::Transactions;
use splitbrain_maelstrom::{COUNTEREXAMPLE, Error, NodeOptions, play, replay};

use crate::{NODE, assert_holds, test_node};

fn node(arguments: &[&str]) -> NodeOptions {
    NodeOptions::parse(&[&["--bin", NODE], arguments].concat()).unwrap()
}

#[test]
fn a_counterexample_fails_with_its_node_and_passes_with_a_correct_one() {
    let store = tempfile::tempdir().unwrap();
    let found = test_node("broadcast", "no-retry --nemesis partition");
    let file = found.save(store.path()).unwrap().join(COUNTEREXAMPLE);
    let wrong = node(&["broadcast", "no-retry"]);
    assert_eq!(replay(&file, &wrong, &mut NoObserver).unwrap().result, found.result);
    assert_holds(&replay(&file, &node(&["broadcast"]), &mut NoObserver).unwrap());
    let player = play(&file, &wrong).unwrap();
    let timeline = player.timeline(&player.look("").recorded.join("."));
    assert_eq!(timeline["violations"][0]["name"], "broadcast");
    assert!(timeline["rows"].as_array().unwrap().iter().any(|row| row["kind"] == "event"));

    let saved: Value = serde_json::from_str(&fs::read_to_string(&file).unwrap()).unwrap();
    for (pointer, value) in [
        ("/version", json!(2)),
        ("/case/nodes/0", json!("../n0")),
        ("/case/clients/0", json!(9)),
        ("/case/faults/0/fault/nodes/0", json!(9)),
        ("/case/requests/0/client", json!(9)),
        ("/case/requests/0/request", json!("generate")),
    ] {
        let mut edited = saved.clone();
        *edited.pointer_mut(pointer).unwrap() = value;
        fs::write(&file, edited.to_string()).unwrap();
        let result = replay(&file, &wrong, &mut NoObserver);
        assert!(matches!(result, Err(Error::InvalidFile { .. })), "{pointer}");
    }
}

#[test]
fn a_history_depends_only_on_the_seed_and_is_in_jepsens_format() {
    let store = tempfile::tempdir().unwrap();
    let history = |flags: &str| {
        let flags = format!("{flags} --nemesis partition,kill --shrink-tries 0");
        let folder = test_node("txn-list-append", &flags).save(store.path()).unwrap();
        fs::read_to_string(folder.join("history.edn")).unwrap()
    };
    let check = |text: &str| {
        let history = Transactions::of(Records::read_transactions(text).unwrap(), None).unwrap();
        history.check_level(Isolation::StrictSerializable, &mut |_| true).unwrap()
    };
    let correct = history("");
    assert_eq!(correct, history("--seed 1"));
    assert_ne!(correct, history("--seed 2"));
    assert!(matches!(check(&correct), Serialization::Holds { .. }));
    assert!(matches!(check(&history("unshared")), Serialization::Violated(_)));
}

#[test]
fn a_file_without_a_kernel_model_replays_as_recorded() {
    let wrong = node(&["unique-ids", "in-memory"]);
    let report = replay("tests/kernel-v2.json".as_ref(), &wrong, &mut NoObserver).unwrap();
    test_support::golden::pin(&report.result);
}

#[test]
fn simultaneous_tests_get_their_own_folders() {
    let store = tempfile::tempdir().unwrap();
    let report = test_node("echo", crate::ONE_ECHO);
    std::thread::scope(|scope| {
        for _ in 0..4 {
            scope.spawn(|| report.save(store.path()).unwrap());
        }
    });
    assert_eq!(fs::read_dir(store.path().join("echo")).unwrap().count(), 4);
}
