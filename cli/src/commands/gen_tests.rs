//! `gen-tests`: generates tests for a real system from its model.

use std::collections::BTreeSet;

use serde_json::json;
use splitbrain::catalog::{Engine, Request};
use splitbrain::conformance::{Covering, ScenarioCover};

use super::Answer;
use crate::arguments::{GenTests, Invocation};
use crate::print::command::Command;
use crate::print::{Mood, Page, count, of};
use crate::progress::Watch;
use crate::session::{Problem, Session, exit};

/// Generates and writes the tests, and prints what they flags.
pub(super) fn gen_tests(
    session: &mut Session<'_>,
    asked: &Invocation,
    flags: &GenTests,
) -> Result<u8, Problem> {
    let model = session.catalog.model(&flags.model)?;
    let mut names: Vec<&str> = flags.scenario.iter().map(String::as_str).collect();
    for name in &names {
        model.describe(&asked.request(name, None))?;
    }
    if names.is_empty() {
        model.first_for(Engine::Explore)?;
        for engine in [Engine::Explore, Engine::ExploreDeep] {
            names.extend(
                model.scenarios().iter().filter(|it| it.engine == engine).map(|it| it.name),
            );
        }
    }
    // With these parameters, some of the default scenarios may not exist.
    let describe = |name: &str| model.describe(&asked.request(name, None));
    let unbuilt =
        names.iter().filter_map(|name| Some((name.to_string(), describe(name).err()?.to_string())));
    let mut skipped: Vec<(String, String)> = unbuilt.collect();
    if skipped.len() < names.len() {
        names.retain(|name| skipped.iter().all(|(other, _)| other != name));
    }
    let requests: Vec<Request> = names.iter().map(|name| asked.request(name, None)).collect();
    let mut watch = Watch::new(model.name(), &flags.resources, session.progress)?;
    let states = flags.states as usize;
    let mut covering =
        model.cover(&requests, states, &mut |done, all| watch.counts(done, all, "state"))?;
    drop(watch);
    if let Some((name, why)) = covering.skipped.first().filter(|_| !flags.scenario.is_empty()) {
        return Err(Problem(format!(
            "the scenario `{name}` cannot run with these parameters: {why}"
        )));
    }
    names.retain(|name| covering.skipped.iter().all(|(other, _)| other != name));
    skipped.append(&mut covering.skipped);
    covering.skipped = skipped;
    if let Some(why) = &covering.stopped {
        let mut page = Page::new(session.colour);
        page.headline(Mood::Unsure, &format!("? {}: no tests were written", model.name()));
        page.row("why", why);
        let value = json!({ "stopped": why, "tests": 0 });
        return Answer { page, value, code: exit::INCONCLUSIVE, unsaved: None }.print(session);
    }
    covering.suite.save(&flags.out)?;
    names.retain(|name| covering.scenarios.iter().all(|searched| searched.name != *name));

    let (tests, steps) = (covering.suite.tests.len() as u64, covering.suite.steps() as u64);
    let (mood, sign, code) = match tests {
        0 => (Mood::Unsure, "∅", exit::VACUOUS),
        _ => (Mood::Good, "✓", exit::HOLDS),
    };
    let mut page = Page::new(session.colour);
    page.headline(
        mood,
        &format!("{sign} {}: {} with {}", model.name(), of(tests, "test"), of(steps, "step")),
    );
    numbers(&mut page, &covering, &names);
    arms(&mut page, &covering);
    late(&mut page, &covering);
    let searched: Vec<_> =
        covering.scenarios.iter().map(|it| (it.name.clone(), searched(it))).collect();
    page.table("scenarios searched", &searched);
    if let Some(test) = covering.suite.tests.first() {
        let run = flags.out.join("runs").join(format!("{}.json", test.name));
        page.gap();
        page.whole_row("written", &flags.out.join("tests").display().to_string());
        page.whole_row(
            "play",
            &Command::new(session.program, "play").file(run.display()).to_string(),
        );
    }
    let mut value = json!(covering);
    names.extend(covering.skipped.iter().map(|(name, _)| name.as_str()));
    for (field, content) in
        [("tests", json!(tests)), ("steps", json!(steps)), ("left_out", json!(names))]
    {
        value[field] = content;
    }
    Answer { page, value, code, unsaved: None }.print(session)
}

fn numbers(page: &mut Page, covering: &Covering, left_out: &[&str]) {
    let (arms, cases) = (of(covering.arms.len() as u64, "arm"), of(covering.cases as u64, "case"));
    let missed: Vec<&str> =
        covering.goals.iter().filter(|(_, reached)| !reached).map(|(it, _)| it.as_str()).collect();
    let (all, reached) = (covering.goals.len(), covering.goals.len() - missed.len());
    page.row(
        "covered",
        &format!("all {arms} and {cases} that were found; {reached} of {}", of(all as u64, "goal")),
    );
    page.row("not reached", &missed.join(", "));
    if covering.scenarios.iter().any(|it| !it.complete) {
        page.row(
            "note",
            "not every scenario was searched exhaustively, so there may be more cases (--states)",
        );
    }
    for ScenarioCover { name, panics, .. } in covering.scenarios.iter().filter(|it| it.panics > 0) {
        let steps = of(*panics as u64, "step");
        page.row(
            "note",
            &format!("the model panics in {steps} of `{name}`; no test includes those"),
        );
    }
    if !left_out.is_empty() {
        let why = "other nodes or another protocol than the first scenario (--scenario)";
        page.row("left out", &format!("{}: {why}", left_out.join(", ")));
    }
    for (name, why) in &covering.skipped {
        page.row("left out", &format!("{name}: it cannot run with these parameters: {why}"));
    }
}

/// Prints the number of cases in which each kind of message arrives late or again.
fn late(page: &mut Page, covering: &Covering) {
    let Some(widest) = covering.late.iter().map(|it| it.what.chars().count()).max() else { return };
    let row = |what: &str, [stale, duplicated, restarted]: [String; 3]| {
        format!("  {what:widest$}  {stale:>5}  {duplicated:>10}  {restarted:>15}")
    };
    page.gap();
    page.headline(Mood::Plain, "cases in which a message arrives late or again");
    page.line(&row("", ["stale", "duplicated", "after a restart"].map(str::to_string)));
    for it in &covering.late {
        let cell = |cases: usize| if cases == 0 { "·".to_string() } else { count(cases as u64) };
        page.line(&row(&it.what, [it.stale, it.duplicated, it.after_restart].map(cell)));
    }
}

/// Prints the number of cases for each kind of input and role.
fn arms(page: &mut Page, covering: &Covering) {
    let roles: BTreeSet<&str> = covering.arms.iter().map(|arm| arm.role.as_str()).collect();
    let kinds: BTreeSet<&str> = covering.arms.iter().map(|arm| arm.what.as_str()).collect();
    let Some(widest) = kinds.iter().map(|kind| kind.chars().count()).max() else { return };
    let row = |first: &str, cell: &dyn Fn(&str) -> String| {
        let cells =
            roles.iter().map(|role| format!("  {:>1$}", cell(role), role.chars().count().max(4)));
        format!("  {first:widest$}{}", cells.collect::<String>()).trim_end().to_string()
    };
    page.gap();
    page.headline(Mood::Plain, "cases, by input and node role");
    if roles.len() > 1 {
        page.line(&row("", &str::to_string));
    }
    for kind in &kinds {
        page.line(&row(kind, &|role| {
            let arm = covering.arms.iter().find(|arm| arm.what == *kind && arm.role == role);
            arm.map_or("·".to_string(), |arm| count(arm.cases as u64))
        }));
    }
}

fn searched(scenario: &ScenarioCover) -> String {
    let states = of(scenario.states as u64, "state");
    let states = format!("{} {states}", if scenario.complete { "all" } else { "the first" });
    match (scenario.new_cases as u64, count(scenario.last_new_at as u64)) {
        (0, _) => format!("{states}: nothing new"),
        (new, last) => format!("{states}: {} new, the last in state {last}", count(new)),
    }
}
