//! `gen-tests`: generates tests for a real system from its model.

use std::collections::BTreeSet;

use serde_json::json;
use splitbrain::catalog::{Engine, Request};
use splitbrain::conformance::{GeneratedTests, ScenarioCoverage};
use splitbrain::internal::columns::{self, left_aligned, right_aligned};

use super::CheckOutput;
use crate::arguments::{GenTests, Invocation};
use crate::print::command::Command;
use crate::print::{Page, Tone, count, quantity};
use crate::progress::Watcher;
use crate::session::{CliError, Session, exit};

/// Generates and writes the tests, and prints what they cover.
pub(super) fn gen_tests(
    session: &mut Session<'_>,
    invocation: &Invocation,
    flags: &GenTests,
) -> Result<u8, CliError> {
    let model = session.catalog.model(&flags.model)?;
    let mut names: Vec<&str> = flags.scenario.iter().map(String::as_str).collect();
    for name in &names {
        model.describe(&invocation.request(name, None))?;
    }
    if names.is_empty() {
        model.first_for(Engine::Explore)?;
        for engine in [Engine::Explore, Engine::ExploreDeep] {
            names.extend(
                model.scenarios().iter().filter(|info| info.engine == engine).map(|info| info.name),
            );
        }
        // These are too large for a search that takes every step.
        if names.len() > model.reduced_scenarios().len() {
            names.retain(|name| !model.reduced_scenarios().contains(name));
        }
    }
    // With these parameters, some of the default scenarios may not exist.
    let describe = |name: &str| model.describe(&invocation.request(name, None));
    let invalid =
        names.iter().filter_map(|name| Some((name.to_string(), describe(name).err()?.to_string())));
    let mut skipped: Vec<(String, String)> = invalid.collect();
    if skipped.len() < names.len() {
        names.retain(|name| skipped.iter().all(|(other, _)| other != name));
    }
    let requests: Vec<Request> = names.iter().map(|name| invocation.request(name, None)).collect();
    let mut watcher = Watcher::new(model.name(), &flags.resources, session.progress)?;
    let states = flags.states as usize;
    let mut generated = model.generate_tests(&requests, states, &mut |done, total| {
        watcher.report_progress(done, total, "state")
    })?;
    drop(watcher);
    if let Some((name, reason)) = generated.skipped.first().filter(|_| !flags.scenario.is_empty()) {
        return Err(CliError(format!(
            "the scenario `{name}` cannot run with these parameters: {reason}"
        )));
    }
    names.retain(|name| generated.skipped.iter().all(|(other, _)| other != name));
    skipped.append(&mut generated.skipped);
    generated.skipped = skipped;
    if let Some(reason) = &generated.stopped {
        let mut page = Page::new(session.colour);
        page.headline(Tone::Unsure, &format!("? {}: no tests were written", model.name()));
        page.row("why", reason);
        let value = json!({ "stopped": reason, "tests": 0 });
        return CheckOutput { page, value, code: exit::INCONCLUSIVE }.print(session);
    }
    let is_saved = session.written(generated.suite.save(&flags.out)).is_some();
    names.retain(|name| generated.scenarios.iter().all(|rows| rows.name != *name));

    let tests = generated.suite.tests.len() as u64;
    let steps = generated.suite.steps() as u64;
    let (tone, sign, code) = match tests {
        0 => (Tone::Unsure, "∅", exit::VACUOUS),
        _ => (Tone::Good, "✓", exit::HOLDS),
    };
    let mut page = Page::new(session.colour);
    page.headline(
        tone,
        &format!(
            "{sign} {}: {} with {}",
            model.name(),
            quantity(tests, "test"),
            quantity(steps, "step")
        ),
    );
    print_counts(&mut page, &generated, &names);
    print_arms(&mut page, &generated);
    print_late_messages(&mut page, &generated);
    let rows: Vec<_> = generated
        .scenarios
        .iter()
        .map(|search| (search.name.clone(), describe_search(search)))
        .collect();
    page.table("scenarios searched", &rows);
    if let Some(test) = generated.suite.tests.first().filter(|_| is_saved) {
        let run = flags.out.join("runs").join(format!("{}.json", test.name));
        page.gap();
        page.unwrapped_row("written", &flags.out.join("tests").display().to_string());
        page.unwrapped_row(
            "play",
            &Command::new(session.program, "play").file(run.display()).to_string(),
        );
    }
    let mut value = json!(generated);
    names.extend(generated.skipped.iter().map(|(name, _)| name.as_str()));
    for (field, content) in
        [("tests", json!(tests)), ("steps", json!(steps)), ("left_out", json!(names))]
    {
        value[field] = content;
    }
    CheckOutput { page, value, code }.print(session)
}

fn print_counts(page: &mut Page, generated: &GeneratedTests, omitted: &[&str]) {
    let pairs = quantity(generated.arms.len() as u64, "combination");
    let cases = quantity(generated.cases as u64, "case");
    let missed: Vec<&str> = generated
        .goals
        .iter()
        .filter(|(_, reached)| !reached)
        .map(|(goal, _)| goal.as_str())
        .collect();
    let total = generated.goals.len();
    let reached = generated.goals.len() - missed.len();
    page.row(
        "covered",
        &format!(
            "all {cases} found, in {pairs} of input and node role; {reached} of {}",
            quantity(total as u64, "goal")
        ),
    );
    page.row("not reached", &missed.join(", "));
    if generated.scenarios.iter().any(|search| !search.complete) {
        page.row(
            "note",
            "not every scenario was searched exhaustively, so there may be more cases (--states)",
        );
    }
    for ScenarioCoverage { name, panics, .. } in
        generated.scenarios.iter().filter(|search| search.panics > 0)
    {
        let steps = quantity(*panics as u64, "step");
        page.row(
            "note",
            &format!("the model panics in {steps} of `{name}`; no test includes those"),
        );
    }
    if !omitted.is_empty() {
        let reason = "other nodes or another protocol than the first scenario (--scenario)";
        page.row("left out", &format!("{}: {reason}", omitted.join(", ")));
    }
    for (name, reason) in &generated.skipped {
        page.row("left out", &format!("{name}: it cannot run with these parameters: {reason}"));
    }
}

/// Prints the number of cases in which each kind of message arrives late or again.
fn print_late_messages(page: &mut Page, generated: &GeneratedTests) {
    let Some(width) = generated.late.iter().map(|late| columns::width(&late.what)).max() else {
        return;
    };
    let row = |kind: &str, [stale, duplicated, restarted]: [String; 3]| {
        format!("  {}  {stale:>5}  {duplicated:>10}  {restarted:>15}", left_aligned(kind, width))
    };
    page.gap();
    page.headline(Tone::Plain, "cases in which a message arrives late or again");
    page.line(&row("", ["stale", "duplicated", "after a restart"].map(str::to_string)));
    for late in &generated.late {
        let cell = |cases: usize| if cases == 0 { "·".to_string() } else { count(cases as u64) };
        page.line(&row(&late.what, [late.stale, late.duplicated, late.after_restart].map(cell)));
    }
}

/// Prints the number of cases for each kind of input and role.
fn print_arms(page: &mut Page, generated: &GeneratedTests) {
    let roles: BTreeSet<&str> = generated.arms.iter().map(|arm| arm.role.as_str()).collect();
    let kinds: BTreeSet<&str> = generated.arms.iter().map(|arm| arm.what.as_str()).collect();
    let Some(width) = kinds.iter().map(|kind| columns::width(kind)).max() else { return };
    let row = |first: &str, cell: &dyn Fn(&str) -> String| {
        let cells = roles
            .iter()
            .map(|role| format!("  {}", right_aligned(&cell(role), columns::width(role).max(4))));
        format!("  {}{}", left_aligned(first, width), cells.collect::<String>())
            .trim_end()
            .to_string()
    };
    page.gap();
    page.headline(Tone::Plain, "cases, by input and node role");
    if roles.len() > 1 {
        page.line(&row("", &str::to_string));
    }
    for kind in &kinds {
        page.line(&row(kind, &|role| {
            let arm = generated.arms.iter().find(|arm| arm.what == *kind && arm.role == role);
            arm.map_or("·".to_string(), |arm| count(arm.cases as u64))
        }));
    }
}

fn describe_search(scenario: &ScenarioCoverage) -> String {
    let states = quantity(scenario.states as u64, "state");
    let states = format!("{} {states}", if scenario.complete { "all" } else { "the first" });
    match (scenario.new_cases as u64, count(scenario.last_new_at as u64)) {
        (0, _) => format!("{states}: no new cases"),
        (new, last) => format!("{states}: {}, the last in state {last}", quantity(new, "new case")),
    }
}
