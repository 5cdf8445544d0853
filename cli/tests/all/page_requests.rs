//! The requests of the page, without a browser: it has the verdict of `replay` on every run.

use std::path::Path;

use serde_json::{Value, json};
use splitbrain::catalog::{AnyModel, BugInfo, Catalog, Request};
use splitbrain::internal::LiveRun;
use splitbrain::simulate::Plans;
use splitbrain_cli::inside::catalog;
use splitbrain_page::{Handler, Host, find_model};
use test_support::each::with_each;
use test_support::files::read_text;
use test_support::golden::pin;
use test_support::live::disturb;
use test_support::random::Rng;

use super::{REPOSITORY, parse_json};

/// A host whose clock stands still, so that only the limit on states ends a search.
struct Timeless;

impl Host for Timeless {
    fn seconds(&self) -> f64 {
        0.0
    }

    fn threads(&self) -> usize {
        1
    }

    fn progress(&mut self, _: &str) -> bool {
        true
    }
}

/// A page, which sends its address or its file with each request.
struct Page<'a> {
    catalog: &'a Catalog,
    handler: Handler<'a>,
    source: Value,
}

impl<'a> Page<'a> {
    fn new(catalog: &'a Catalog, source: Value) -> Page<'a> {
        Page { catalog, handler: Handler::new(catalog, find_model, None), source }
    }

    fn try_ask(&self, path: &str, request: Value) -> Result<String, String> {
        let mut body = self.source.clone();
        body["way"] = json!("");
        body.as_object_mut().expect("a map").extend(request.as_object().expect("a map").clone());
        let answer = self.handler.answer(path, body.to_string().as_bytes(), &mut Timeless);
        answer.map(|(_, body)| body)
    }

    fn ask(&self, path: &str, request: Value) -> Value {
        let answer = self.try_ask(path, request);
        parse_json(&answer.unwrap_or_else(|error| panic!("{path} {}: {error}", self.source)))
    }

    fn recorded(&self) -> Value {
        self.ask("/window", json!({}))["recorded"].clone()
    }

    fn view(&self, codes: &Value) -> Value {
        self.ask("/window", json!({ "way": joined(codes) }))
    }

    /// Checks that the page, its saved file and `replay` all have a violation of `invariant`.
    fn assert_violates(&self, codes: &Value, invariant: &str) {
        let shown = violations(&self.view(codes));
        assert!(shown.iter().any(|(name, _)| name == invariant), "{}: {shown:?}", self.source);
        let saved = self.try_ask("/save", json!({ "way": joined(codes) })).expect("a file");
        assert_replays_as_shown(self.catalog, &saved, &shown);
    }
}

fn joined(codes: &Value) -> String {
    serde_json::from_value::<Vec<String>>(codes.clone()).expect("codes").join(".")
}

/// Returns the name and the reason of each violation in a view, or in the frames of a cluster.
fn violations(view: &Value) -> Vec<(String, String)> {
    let steps = view["steps"].as_array().expect("steps").iter();
    let all = [view].into_iter().chain(steps).filter_map(|it| it["violations"].as_array());
    let end = Some(&view["end"]["violation"]).filter(|it| it.is_object());
    let text = |value: &Value| value.as_str().expect("text").to_string();
    all.flatten().chain(end).map(|it| (text(&it["name"]), text(&it["reason"]))).collect()
}

fn assert_replays_as_shown(catalog: &Catalog, file: &str, shown: &[(String, String)]) {
    let model = catalog.model_of(file, "the run").expect("a model");
    let report = json!(model.replay(file, "the run", false).expect("a sound file"));
    if shown.is_empty() {
        assert_eq!(parse_json(file)["invariant"], "", "{file}");
        assert_eq!(report["outcome"], "ran_to_end", "{report}");
    } else {
        assert_eq!(report["as_recorded"], true, "{shown:?}: {report}");
        let is_reported = |(name, reason): &(String, String)| {
            report["invariant"] == *name && report["reason"] == *reason
        };
        assert!(shown.iter().any(is_reported), "{shown:?}: {report}");
    }
}

fn saved(name: &str) -> String {
    read_text(Path::new(REPOSITORY).join(format!("counterexamples/{name}.json")))
}

fn known_bugs(catalog: &Catalog) -> Vec<(&'static str, &'static BugInfo)> {
    catalog.models().flat_map(|model| model.bugs().iter().map(|bug| (model.name(), bug))).collect()
}

/// Opens the file of a bug, and then finds the bug again from the first step of its scenario.
fn check_bug(catalog: &Catalog, model: &str, bug: &BugInfo) {
    let file = Page::new(catalog, json!({ "file": saved(&format!("{model}-{}", bug.name)) }));
    let recorded = file.recorded();
    assert_eq!(file.view(&recorded)["damage"], Value::Null, "{model} {}", bug.name);
    file.assert_violates(&recorded, bug.invariant);

    let page = Page::new(catalog, json!({ "address": { "model": model, "bug": bug.name } }));
    let found = page.ask("/find", json!({ "sought": bug.invariant }));
    assert!(found["way"].is_array(), "{model} {}: {found}", bug.name);
    if found["file"].is_string() {
        let continued = Page::new(catalog, json!({ "file": found["file"] }));
        continued.assert_violates(&continued.recorded(), bug.invariant);
    } else {
        page.assert_violates(&found["way"], bug.invariant);
    }
}

#[test]
#[ignore = "slow"]
fn every_known_bug_has_one_verdict_and_is_found_from_the_first_step() {
    let catalog = catalog();
    with_each(known_bugs(&catalog), |(model, bug)| check_bug(&catalog, model, bug));
}

#[test]
fn a_search_keeps_the_setup_of_its_scenario() {
    let catalog = catalog();
    let bug = catalog.model("raft_textbook").expect("a model").bug("no-prev-check").expect("a bug");
    check_bug(&catalog, "raft_textbook", bug);

    let address = json!({ "model": "raft_textbook", "bug": "no-prev-check" });
    let page = Page::new(&catalog, json!({ "address": address }));
    let setup = joined(&page.view(&json!([]))["setup"]);
    let first = setup.split('.').next().expect("a step");
    for way in ["", first, &setup] {
        let found = page.ask("/find", json!({ "way": way, "sought": "log-matching" }));
        assert!(joined(&found["way"]).starts_with(&setup), "{found}");
        assert_eq!(found["way"].as_array().map(Vec::len), Some(11));
    }
    assert!(page.ask("/find", json!({ "sought": "leader-elected" }))["way"].is_array());
}

#[test]
fn a_search_notices_that_the_steps_so_far_have_already_failed_to_converge() {
    let catalog = catalog();
    let page =
        Page::new(&catalog, json!({ "address": { "model": "lock", "bug": "never-expires" } }));
    let sought = "served-in-the-end";
    let mut way = page.ask("/find", json!({ "sought": sought }))["way"].clone();
    let grant = page.view(&way)["next"]
        .as_array()
        .expect("steps")
        .iter()
        .find(|it| it["kind"] == "deliver")
        .expect("the grant")["code"]
        .clone();
    way.as_array_mut().expect("codes").push(grant);

    let found = page.ask("/find", json!({ "way": joined(&way), "sought": sought }));
    let continued = Page::new(&catalog, json!({ "file": found["file"] }));
    continued.assert_violates(&continued.recorded(), sought);
}

#[test]
fn an_answer_is_about_the_property_that_was_sought() {
    let catalog = catalog();
    let page = Page::new(&catalog, json!({ "address": { "model": "raft", "bug": "double-vote" } }));
    let answer = page.ask("/find", json!({ "sought": "log-matching" }));
    pin(&answer["sentence"]);
    assert_eq!(answer["obstacle"]["name"], "election-safety");
    page.assert_violates(&answer["obstacle"]["way"], "election-safety");

    let page = Page::new(&catalog, json!({ "address": { "model": "lock", "bug": "no-fencing" } }));
    let answer = page.ask("/find", json!({ "sought": "mutual-exclusion" }));
    pin(&answer["sentence"]);
    assert_eq!(answer["obstacle"], Value::Null);
}

#[test]
fn a_failure_to_converge_is_shown_with_its_run_and_its_bug() {
    let catalog = catalog();
    let names =
        ["lock-never-expires", "replicated_lock-asks-one-server", "phi_accrual-never-trusts-again"];
    for name in names {
        let text = saved(name);
        let length = parse_json(&text)["steps"].as_array().expect("steps").len();
        let page = Page::new(&catalog, json!({ "file": text }));
        let recorded = page.recorded();
        assert!(recorded.as_array().expect("codes").len() > length, "{name}");
        assert!(page.view(&recorded)["mistake"].is_object(), "{name}");

        let correct = Page::new(&catalog, json!({ "file": text, "without_bug": true }));
        let view = correct.view(&correct.recorded());
        assert!(view["mistake"].is_object() && violations(&view).is_empty(), "{name}");
    }
}

fn assert_saves_what_it_shows(catalog: &Catalog, run: &mut LiveRun, end: usize) -> usize {
    let shown = violations(&parse_json(&run.frames(0, end).expect("steps")));
    assert_replays_as_shown(catalog, &run.save(end).expect("a file"), &shown);
    usize::from(!shown.is_empty())
}

#[test]
#[ignore = "slow"]
fn a_running_cluster_with_any_bug_saves_what_it_shows() {
    let catalog = catalog();
    let mut violated = 0;
    for (seed, (model, bug)) in (0..).zip(known_bugs(&catalog)) {
        let model = catalog.model(model).expect("a model");
        let request = Request { bug: Some(bug.name.to_string()), ..Request::default() };
        let play = model.play(&model.request_to_play(request).expect("a bug")).expect("a scenario");
        let mut run = play.live(&play.look("").recorded.join(".")).expect("a model");
        let (end, _) = disturb(&mut run, 120, &mut Rng::split_mix(seed));
        violated += assert_saves_what_it_shows(&catalog, &mut run, end);
    }
    assert!(violated > 10, "{violated}");
}

#[test]
#[ignore = "slow"]
fn a_simulated_run_that_stalls_saves_its_plan() {
    let catalog = catalog();
    let model = catalog.model("raft").expect("a model");
    let bug = model.bug("candidate-never-retries").expect("a bug");
    let scenario = bug.simulated.0.to_string();
    let request = Request { scenario, bug: Some(bug.name.to_string()), ..Request::default() };
    let stalled = (0..200).find_map(|number| {
        let (mut run, end) = simulated(model, &request, number)?;
        let is_stall =
            parse_json(&run.frames(end, end).expect("its end"))["end"]["is_stall"] == true;
        is_stall.then_some((run, end))
    });
    let (mut run, end) = stalled.expect("a run that stalls");
    assert_eq!(assert_saves_what_it_shows(&catalog, &mut run, end), 1);
}

/// Returns a simulated run with its length, if it fails.
fn simulated(model: &dyn AnyModel, request: &Request, number: u64) -> Option<(LiveRun, usize)> {
    let plan = model.plan(request, &Plans::default(), 1, number).expect("a plan");
    let play = model.play(request).expect("a scenario").simulating(&plan, (1, number));
    let mut run = play.live("").expect("a run");
    let end = run.advance(3_000);
    run.violation(end).is_some().then_some((run, end))
}

#[test]
fn a_simulated_run_that_fails_for_liveness_saves_that_failure() {
    let catalog = catalog();
    for (model, bug) in [("lock", "never-expires"), ("phi_accrual", "never-trusts-again")] {
        let model: &dyn AnyModel = catalog.model(model).expect("a model");
        let scenario = model.bug(bug).expect("a bug").simulated.0.to_string();
        let request = Request { scenario, bug: Some(bug.to_string()), ..Request::default() };
        let failed = (0..100).find_map(|number| simulated(model, &request, number));
        let (mut run, end) = failed.expect("a run that fails");
        let invariant = run.violation(end).expect("a violation").invariant.clone();

        // The file ends at the first state from which the run fails. The page opens it to show that run.
        let page = Page::new(&catalog, json!({ "file": run.save(end).expect("a file") }));
        page.assert_violates(&page.recorded(), &invariant);
    }
}

/// Returns Figure 8 without one of its steps, which are counted from 0.
pub(super) fn figure_8_without(step: usize) -> String {
    let mut file = parse_json(&saved("raft-commit-old-term"));
    file["steps"].as_array_mut().expect("steps").remove(step);
    file.to_string()
}

#[test]
#[ignore = "slow"]
fn a_damaged_file_says_where_and_why_as_replay_does() {
    let catalog = catalog();
    let raft = catalog.model("raft").expect("a model");
    for step in [0, 9, 19] {
        let text = figure_8_without(step);
        let page = Page::new(&catalog, json!({ "file": text }));
        let recorded = page.recorded();
        let damage = page.view(&recorded)["damage"].as_str().expect("a message").to_string();
        pin(&damage);

        let report = json!(raft.replay(&text, "the file", false).expect("a sound file"));
        if step < 19 {
            assert!(damage.contains(&format!("step {} of 19", report["at"])), "{report}");
            assert!(damage.contains(report["why"].as_str().expect("a reason")), "{report}");
        }
        assert_eq!(page.try_ask("/save", json!({ "way": joined(&recorded) })), Ok(text));
    }
}

#[test]
fn a_file_that_violates_another_invariant_is_saved_with_that() {
    let mut file = parse_json(&saved("lock-clock-skew"));
    file["invariant"] = json!("served-in-the-end");
    let catalog = catalog();
    let page = Page::new(&catalog, json!({ "file": file.to_string() }));
    assert!(page.view(&page.recorded())["damage"].is_string());
    page.assert_violates(&page.recorded(), "mutual-exclusion");
}

#[test]
fn a_file_that_does_not_open_is_explained_without_rust() {
    let (catalog, good) = (catalog(), saved("raft-forgot-vote"));
    let other_model = good.replace("\"raft\"", "\"mine\"");
    for text in ["", "hello", &good[..300], &other_model, &good.replace("request_vote", "ask")] {
        let refusal = Page::new(&catalog, json!({ "file": text })).try_ask("/window", json!({}));
        let refusal = refusal.expect_err("it is refused");
        assert!(["::", "serde", "schema"].iter().all(|it| !refusal.contains(it)), "{refusal}");
        pin(&refusal);
    }
}

#[test]
fn without_its_bug_a_scenario_keeps_its_name_and_its_parameters() {
    let catalog = catalog();
    for (model, bug) in [("crdt", "no-tags"), ("raft", "commit-old-term"), ("lock", "token-ge")] {
        let address = json!({ "model": model, "bug": bug, "utm_source": "course" });
        let [buggy, correct] = [false, true].map(|without_bug| {
            let page =
                Page::new(&catalog, json!({ "address": address, "without_bug": without_bug }));
            page.ask("/save", json!({}))
        });
        assert_eq!((&buggy["bug"], &correct["bug"]), (&json!(bug), &Value::Null));
        for part in ["scenario", "nodes", "parameters"] {
            assert_eq!(buggy[part], correct[part], "{model}");
        }
    }
}

#[test]
fn every_offered_number_of_nodes_opens() {
    let catalog = catalog();
    let address = json!({ "model": "raft", "scenario": "rivals" });
    let choices = Page::new(&catalog, json!({ "address": address })).ask("/choices", json!({}));
    for value in choices["sizes"][0]["values"].as_array().expect("numbers") {
        let mut address = address.clone();
        address["nodes"] = json!(value.to_string());
        Page::new(&catalog, json!({ "address": address })).recorded();
    }
}

#[test]
fn a_shrunk_run_is_offered_only_if_it_is_shorter() {
    let catalog = catalog();
    let page = Page::new(&catalog, json!({ "file": saved("raft-forgot-vote") }));
    let answer = page.ask("/shrink", json!({ "way": joined(&page.recorded()) }));
    assert_eq!(answer["file"], Value::Null);
    pin(&answer["sentence"]);
}

#[test]
fn no_module_of_the_page_imports_a_later_one() {
    let modules = splitbrain::internal::PAGE.split("data-module=\"").skip(1);
    let mut earlier = Vec::new();
    for (name, source) in modules.filter_map(|it| it.split_once('"')) {
        for import in source.split("from 'page/").skip(1).filter_map(|it| it.split('\'').next()) {
            assert!(earlier.contains(&import), "{name} imports {import}");
        }
        earlier.push(name);
    }
    assert_eq!(earlier.last(), Some(&"main.js"));
}
