//! Saved counterexamples: their names, their export, and the errors after the protocol's types changed.

use std::fs;

use serde_json::Value;
use test_support::files::read_text;

use super::{splitbrain, toy_in};

#[test]
fn no_setting_makes_a_campaign_replace_the_counterexample_of_another() {
    let dir = tempfile::tempdir().expect("a folder");
    for (plan, run) in [("a", 1), ("b", 2)] {
        let print = format!("simulate toy --print-plan --first-run {run}");
        fs::write(dir.path().join(plan), toy_in(dir.path(), &print).1).expect("written");
    }
    let settings = ["--plan DIR/a", "--plan DIR/b", "--preset flaky", "--first-run 50", ""];
    let save = |setting: &str| {
        let command = format!("simulate toy --bug always-grants --save DIR --json {setting}");
        let (_, out, err) = toy_in(dir.path(), &command);
        let report: Value = serde_json::from_str(&out).expect(&err);
        let path = dir.path().join(report["saved"].as_str().expect(&out).replace("DIR/", ""));
        (read_text(&path), path)
    };
    let settings = settings.map(|flags| [format!("{flags} --no-shrink"), flags.to_string()]);
    let saved: Vec<_> = settings.as_flattened().iter().map(|flags| (flags, save(flags))).collect();
    for (setting, file) in &saved {
        assert_eq!(read_text(&file.1), file.0, "{setting}");
        assert_eq!(save(setting), *file, "the same result goes to the same file: {setting}");
    }
}

#[test]
fn a_file_from_before_a_change_of_types_suggests_a_serde_attribute() {
    let dir = tempfile::tempdir().expect("a folder");
    let file = concat!(env!("CARGO_MANIFEST_DIR"), "/../counterexamples/raft-forgot-vote.json");
    let valid = read_text(file);
    let path = dir.path().join("old");
    let (alias, default) = ("#[serde(alias = ", "#[serde(default)]");
    for (current, old, suggested) in [
        (r#""last_index":0,"#, "", &[alias, default][..]),
        (r#"{"term":"#, r#"{"epoch":"#, &[r#"#[serde(alias = "epoch")]"#]),
        (r#"{"request_vote""#, r#"{"solicit""#, &[r#"#[serde(alias = "solicit")]"#]),
        // The fields of the format itself are not the user's to annotate.
        (r#""nodes": "#, r#""servers": "#, &[]),
    ] {
        assert!(valid.contains(current), "{current}");
        fs::write(&path, valid.replacen(current, old, 1)).expect("written");
        let (code, _, stderr) = splitbrain(&format!("replay {}", path.display()));
        assert!(
            code == 2 && suggested.iter().all(|attribute| stderr.contains(attribute)),
            "{stderr}"
        );
        assert_eq!(stderr.matches("#[serde(").count(), suggested.len(), "{stderr}");
    }
}

#[test]
fn the_itf_of_a_livelock_is_a_lasso_whose_maps_stay_maps() {
    let itf = |name: &str| -> Value {
        let (_, out, err) =
            splitbrain(&format!("explain counterexamples/{name}.json --format itf"));
        serde_json::from_str(&out).expect(&err)
    };
    assert_eq!(itf("raft-forgot-vote").get("loop"), None);
    // This run does not recover either, but it ends.
    assert_eq!(itf("raft-candidate-never-retries").get("loop"), None);
    let growing = itf("election-bully-only-answers");
    assert!(growing["loop"].is_u64() && growing["#meta"]["description"].is_string());
    let lasso = itf("crdt-delta-no-ack");
    let states = lasso["states"].as_array().expect("states");
    let start = lasso["loop"].as_u64().expect("a loop") as usize;
    assert!(start < states.len());
    assert_eq!(states[start - 1]["nodes"], states[states.len() - 1]["nodes"]);
    let past = &states[0]["nodes"]["#map"][0][1]["state"]["value"]["copy"]["value"]["past"];
    assert_eq!(past.to_string(), r##"{"#map":[]}"##);
}
