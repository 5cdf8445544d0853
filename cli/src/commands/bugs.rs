//! `bugs`: measures the effort that each engine needs to find each known bug.

use serde_json::json;
use splitbrain::catalog::{AnyModel, BugInfo, Request};
use splitbrain::explore::Limits;
use splitbrain::internal::memory::cores;
use splitbrain::internal::write_whole;
use splitbrain::report::{CounterexampleReport, ExploreReport, SimulateReport};
use splitbrain::shrink::Effort;
use splitbrain::simulate::Campaign;
use splitbrain::{Evidence, Omission};

use crate::arguments::{Bugs, ResourceLimits};
use crate::print;
use crate::print::bugs::{Explored, Row, Simulated};
use crate::progress::{Stopwatch, Watcher, interrupted};
use crate::session::{CliError, Session, file_text};

/// Finds every bug with both engines.
pub(super) fn bugs(session: &mut Session<'_>, bugs: &Bugs) -> Result<u8, CliError> {
    let models: Vec<&dyn AnyModel> = match &bugs.model {
        Some(name) => vec![session.catalog.model(name)?],
        None => session.catalog.models().collect(),
    };
    let mut rows = Vec::new();
    for model in models {
        for bug in model.bugs() {
            rows.push(find(session, model, bug, bugs)?);
            if interrupted() {
                return Err(CliError(
                    "interrupted before every bug was tried; there is no report".into(),
                ));
            }
        }
    }
    let missed = rows.iter().any(|row| {
        row.explored.is_none() || row.simulated.is_none() && row.only_explored.is_none()
    });
    let mut evidence = Evidence::default();
    if missed {
        evidence.omitted.push(Omission::Unchecked("a known bug was not found".to_string()));
    }
    if rows.is_empty() {
        session.eprintln("there are no known bugs to look for");
        evidence.unreached.push("a known bug".to_string());
    }
    let code = evidence.verdict().exit_code();
    if session.json {
        session.print_json(&json!({ "bugs": rows, "exit_code": code }))?
    } else {
        session.print(&print::bugs::table(&rows))?
    }
    Ok(code)
}

fn find(
    session: &mut Session<'_>,
    model: &dyn AnyModel,
    bug: &'static BugInfo,
    bugs: &Bugs,
) -> Result<Row, CliError> {
    let request = |scenario: &str| Request {
        scenario: scenario.to_string(),
        bug: Some(bug.name.to_string()),
        ..Request::default()
    };
    let only = Some(bug.invariant.to_string());
    let title = format!("{} {}", model.name(), bug.name);
    let resources = ResourceLimits::default();

    let mut watcher = Watcher::new(&title, &resources, session.progress)?;
    let threads = cores();
    let limits = Limits { only: only.clone(), threads, ..Limits::default() };
    let explored = model.explore(&request(bug.explored.0), &limits, &mut watcher)?;
    if let Some(reason) = model.why_only_explored(bug.name) {
        session.written(save(bugs, model, bug, shortest(&explored, bug)));
        return Ok(Row { only_explored: Some(reason), ..row(model, bug, &explored) });
    }
    let clock = Stopwatch::start();
    let campaign = Campaign { threads, only, ..Campaign::new(bugs.runs, bugs.seed) };
    let simulation = request(bug.simulated.0);
    let effort = Some(Effort::default());
    // Shrink afterwards, so that the time covers only finding the bug.
    let (mut runs, mut line_ran_in) = (0, 0);
    let found = loop {
        let rest = Campaign { first: runs, runs: bugs.runs - runs, ..campaign.clone() };
        let found = model.simulate(&simulation, &rest, None, &mut watcher)?;
        runs += found.runs;
        line_ran_in += found.marks.get(bug.name).map_or(0, |(runs, _)| *runs);
        // A bug may also cause a panic, which does not count as finding it.
        let is_other = found.failure.as_ref().is_some_and(|it| it.invariant != bug.invariant);
        if !is_other || found.runs == 0 || runs >= bugs.runs {
            break SimulateReport { runs, ..found };
        }
    };
    let seconds = clock.seconds();
    let shrunk = match &found.failure {
        Some(failure) => {
            let single_run = Campaign { first: failure.run, runs: 1, ..campaign.clone() };
            Some(model.simulate(&simulation, &single_run, effort, &mut watcher)?)
        }
        None => None,
    };
    drop(watcher);
    let by_exploration = shortest(&explored, bug);
    let by_simulation = shrunk.as_ref().and_then(|report| shrunk_counterexample(report, bug));
    session.written(save(bugs, model, bug, by_exploration.or(by_simulation)));
    Ok(Row {
        simulated_in: format_scenario(model, bug.simulated),
        simulated: simulated(&found, shrunk.as_ref(), bug, seconds),
        line_ran_in,
        ..row(model, bug, &explored)
    })
}

/// Saves the counterexample of a bug, if there is one and `--save` was given.
fn save(
    bugs: &Bugs,
    model: &dyn AnyModel,
    bug: &BugInfo,
    found: Option<&CounterexampleReport>,
) -> Result<(), CliError> {
    if let (Some(dir), Some(counterexample)) = (&bugs.save, found) {
        write_whole(
            &dir.join(format!("{}-{}.json", model.name(), bug.name)),
            file_text(counterexample)?,
        )?;
    }
    Ok(())
}

/// Returns a row with only the exploration columns filled in.
fn row(model: &dyn AnyModel, bug: &'static BugInfo, explored: &ExploreReport) -> Row {
    Row {
        model: model.name(),
        bug: bug.name,
        about: bug.about,
        source: bug.source,
        invariant: bug.invariant,
        explored_in: format_scenario(model, bug.explored),
        explored: shortest(explored, bug).map(|counterexample| Explored {
            steps: counterexample.steps,
            minimality: counterexample.minimality.in_words().to_string(),
            states: explored.states,
        }),
        simulated_in: String::new(),
        simulated: None,
        only_explored: None,
        line_ran_in: 0,
    }
}

fn shortest<'a>(report: &'a ExploreReport, bug: &BugInfo) -> Option<&'a CounterexampleReport> {
    report.counterexamples.iter().find(|counterexample| counterexample.invariant == bug.invariant)
}

/// Returns the shrunk counterexample if it violates the bug's invariant. A run may also fail by a
/// panic.
fn shrunk_counterexample<'a>(
    report: &'a SimulateReport,
    bug: &BugInfo,
) -> Option<&'a CounterexampleReport> {
    let found = report.failure.as_ref()?.counterexample.as_ref()?;
    (found.invariant == bug.invariant).then_some(found)
}

fn simulated(
    found: &SimulateReport,
    shrunk: Option<&SimulateReport>,
    bug: &BugInfo,
    seconds: f64,
) -> Option<Simulated> {
    let counterexample = shrunk_counterexample(shrunk?, bug)?;
    Some(Simulated {
        runs: found.runs,
        seconds,
        found_steps: found.failure.as_ref()?.steps,
        shrunk_steps: counterexample.steps,
        minimality: counterexample.minimality.in_words().to_string(),
    })
}

/// Formats a scenario: `rivals`, or `storm with lease 3, skew 1`.
fn format_scenario(model: &dyn AnyModel, (scenario, settings): (&str, &[(&str, u64)])) -> String {
    if settings.is_empty() {
        scenario.to_string()
    } else {
        format!("{scenario} with {}", crate::parameters::format_settings(model, settings))
    }
}
