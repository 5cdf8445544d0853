//! Every model and every saved counterexample can be stepped through, and drawn in every format.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use serde_json::Value;
use splitbrain::catalog::{AnyModel, Request};
use splitbrain::explain::SHIVIZ;
use splitbrain::play::Play;
use splitbrain_cli::inside::catalog;
use test_support::each::with_each;
use test_support::effort;
use test_support::files::{read_text, with_extension};

use super::{REPOSITORY, parse_json, run_cli};

/// Calls `check` with the text, path, model and player of each saved counterexample.
fn with_each_file(check: impl Fn(&str, &str, &dyn AnyModel, &Play)) {
    let catalog = catalog();
    for path in files() {
        let source = path.display().to_string();
        let text = read_text(&path);
        let model = catalog.model_of(&text, &source).expect("a model of the catalog");
        check(&text, &source, model, &model.play_file(&text, &source).expect("steps"));
    }
}

/// Returns the saved counterexamples: all with `TEST_SIZE=thorough`, or else every eighth and one of Raft.
fn files() -> Vec<PathBuf> {
    let files = with_extension(Path::new(REPOSITORY).join("counterexamples"), "json");
    assert!(files.len() > 100, "{} files", files.len());
    let is_selected = |(index, path): &(usize, PathBuf)| {
        effort::thorough() || index % 8 == 0 || path.ends_with("raft-forgot-vote.json")
    };
    files.into_iter().enumerate().filter(is_selected).map(|(_, path)| path).collect()
}

#[test]
fn every_scenario_has_a_first_menu() {
    for model in catalog().models() {
        for info in model.scenarios() {
            let request = Request { scenario: info.name.to_string(), ..Request::default() };
            let view = model.play(&request).expect("a scenario").look("");
            assert!(!view.menu.next.is_empty(), "{} {}", model.name(), info.name);
            assert_eq!(view.cards.len(), view.nodes.len());
        }
    }
}

#[test]
fn every_counterexample_plays_to_its_violation() {
    with_each_file(|text, source, _, play| {
        let codes = play.look("").recorded;
        let view = play.look(&codes.join("."));
        let last = view.steps.last().expect("steps");
        let violated = last.broken.iter().any(|(name, _)| text.contains(&format!("\"{name}\"")));
        assert!(violated, "{source}: {:?}", last.broken);
        if source.ends_with("raft-forgot-vote.json") {
            let bug = view.mistake.expect("a restart that forgets");
            assert_eq!(bug.step, 5);
            assert_eq!(bug.does, ["voted_for: Some(n0) → None"]);
        }
    });
}

#[test]
fn runs_are_saved_with_or_without_a_violation() {
    with_each_file(|_, source, model, play| {
        let codes = play.look("").recorded;
        for length in [codes.len(), codes.len() - 1] {
            let saved = play.save(&codes[..length].join(".")).expect("a file");
            let json = parse_json(&saved);
            let replayed = model.replay(&saved, source, false).expect("a sound file");
            let outcome = serde_json::to_value(&replayed).expect("JSON");
            if json["invariant"] == "" {
                assert!(length < codes.len(), "{source} breaks something");
                assert_eq!(outcome["outcome"], "ran_to_end", "{source}: {outcome}");
            } else {
                assert_eq!(outcome["as_recorded"], true, "{source}: {outcome}");
            }
        }
    });
}

#[test]
fn every_counterexample_is_drawn_in_every_format() {
    let catalog = catalog();
    let render = |path: &Path, format: &str| {
        let path = path.display().to_string();
        let args = format!("explain {path} --format {format}");
        let (code, out, err) = run_cli("splitbrain", &catalog, &args);
        assert_eq!((code, err.as_str()), (0, ""), "{path} as {format}");
        out
    };
    with_each(files(), |path| {
        let file = read_text(&path);
        let source = path.display().to_string();
        let model = catalog.model_of(&file, &source).expect("a model of the catalog");
        // A run that does not recover continues after the steps in its file.
        let lines = model.render(&file, &source).expect("a sound file").steps_in_words();
        let steps = lines.len();
        let text = render(&path, "text");
        assert!(lines.iter().all(|line| text.contains(line.trim_end())), "{text}");
        assert_svg(&render(&path, "svg"));
        assert_html(&render(&path, "html"), steps);
        assert_mermaid(&render(&path, "mermaid"), steps);
        assert_itf(&render(&path, "itf"), steps);
        assert_shiviz(&render(&path, "shiviz"), steps);
    });
}

/// Asserts that no text overflows the picture.
fn assert_svg(svg: &str) {
    let number = |element: &str, name: &str| -> f64 {
        let (_, rest) = element.split_once(&format!("{name}=\"")).expect(name);
        rest.split('"').next().and_then(|number| number.parse().ok()).expect("a number")
    };
    let width = number(svg.strip_prefix("<svg").expect("a drawing"), " width");
    for rectangle in svg.split("<rect ").filter(|rectangle| rectangle.starts_with("x=")) {
        let (left, rect_width) = (number(rectangle, "x"), number(rectangle, " width"));
        assert!(left >= 0.0 && left + rect_width <= width, "{rectangle}");
    }
}

fn assert_html(page: &str, steps: usize) {
    let (_, run) = page.split_once("id=\"recording\">").expect("a recording");
    let run = parse_json(run.split('<').next().expect("JSON"));
    // Only the page also has the run that does not converge.
    let shown = run["menus"].as_array().expect("menus").len();
    let file = parse_json(run["file"].as_str().expect("a file"));
    assert_eq!(shown > steps, file["failure"]["cause"]["unconverged"].is_string());
    assert!(shown >= steps);
    let violated = run["steps"][shown - 1]["violations"].as_array().expect("violated invariants");
    assert!(!violated.is_empty());
}

/// Each line is one of the few statements that are used, and no text ends its line early.
fn assert_mermaid(diagram: &str, steps: usize) {
    let mut lines = diagram.lines();
    assert_eq!(lines.next(), Some("sequenceDiagram"));
    let is_node =
        |text: &str| text.strip_prefix('n').is_some_and(|index| index.parse::<u8>().is_ok());
    let mut numbers = 0;
    for line in lines {
        let line = line.trim_start();
        let plain = line.split('#').skip(1).all(|entity| {
            let code = entity.split(';').next().unwrap_or_default();
            !code.is_empty() && code.bytes().all(|byte| byte.is_ascii_digit())
        });
        assert!(plain && line.matches('#').count() == line.matches(';').count(), "{line}");
        let (statement, text) = line.split_once(": ").unwrap_or((line, ""));
        let known = match statement.split_once(' ') {
            Some(("title" | "rect", _)) => true,
            Some(("participant", rest)) => is_node(rest.split(' ').next().unwrap_or_default()),
            Some(("Note", over)) => {
                over.strip_prefix("over ").is_some_and(|nodes| nodes.split(',').all(is_node))
            }
            _ => {
                let arrow = statement.split_once("->>").or(statement.split_once("-x"));
                line == "end" || arrow.is_some_and(|(from, to)| is_node(from) && is_node(to))
            }
        };
        assert!(known, "{line}");
        numbers += usize::from(text.starts_with(&format!("{}. ", numbers + 1)));
    }
    assert_eq!(numbers, steps, "{diagram}");
}

fn assert_itf(trace: &str, steps: usize) {
    let trace = parse_json(trace);
    let states = trace["states"].as_array().expect("states");
    assert_eq!(states.len(), steps + 1);
    let meta = trace["#meta"].as_object().expect("metadata");
    assert!(meta.values().all(Value::is_string), "{meta:?}");
    for state in states {
        for name in trace["vars"].as_array().expect("names") {
            assert_itf_value(&state[name.as_str().expect("a name")]);
        }
    }
}

/// Asserts that the trace follows Apalache's ADR-015.
fn assert_itf_value(value: &Value) {
    match value {
        Value::Bool(_) | Value::String(_) => {}
        Value::Array(items) => items.iter().for_each(assert_itf_value),
        Value::Object(fields) => {
            match fields.iter().next().map(|(name, field)| (name.as_str(), field)) {
                Some(("#bigint", Value::String(digits))) => {
                    assert!(digits.parse::<i128>().is_ok(), "{value}");
                }
                Some(("#tup" | "#set", items)) if items.is_array() => assert_itf_value(items),
                Some(("#map", Value::Array(pairs))) => {
                    assert!(
                        pairs
                            .iter()
                            .all(|pair| pair.as_array().is_some_and(|items| items.len() == 2))
                    );
                    pairs.iter().for_each(assert_itf_value);
                }
                _ => fields.iter().for_each(|(name, value)| {
                    assert!(!name.starts_with('#'), "{name}");
                    assert_itf_value(value);
                }),
            }
        }
        Value::Null | Value::Number(_) => panic!("{value} is no expression"),
    }
}

/// Its expression takes pairs of lines: an event, and below it a host without spaces and its clock. Every
/// host counts its own events one by one, and knows of no event that has not been.
fn assert_shiviz(log: &str, steps: usize) {
    let lines: Vec<&str> = log.lines().collect();
    assert_eq!(lines[..2], [SHIVIZ, ""]);
    let mut counts: BTreeMap<String, u64> = BTreeMap::new();
    for pair in lines[2..].chunks(2) {
        let (host, clock) = pair[1].split_once(' ').expect("a host and its clock");
        let clock: BTreeMap<String, u64> = serde_json::from_str(clock).expect("a clock");
        *counts.entry(host.to_string()).or_default() += 1;
        assert_eq!(clock[host], counts[host], "{pair:?}");
        assert!(clock.iter().all(|(other, known)| counts.get(other) >= Some(known)), "{pair:?}");
    }
    let events: u64 = counts.values().sum();
    assert!(events as usize > steps, "{log}");
}
