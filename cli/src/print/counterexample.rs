//! Prints a counterexample: its length, its diagram, its file and the command that replays it.

use splitbrain::counterexample::FoundBy;
use splitbrain::explain::{Ending, RenderedStep, RenderedTrace, StepKind};
use splitbrain::report::CounterexampleReport;
use splitbrain::shrink::Minimality;

use super::command::Opener;
use super::{Page, Style, quantity};

/// Describes how short a counterexample is known to be.
fn minimality(counterexample: &CounterexampleReport) -> String {
    match &counterexample.minimality {
        Minimality::Shortest { .. } => {
            "a search within the following bounds found none shorter".to_string()
        }
        Minimality::LocallyMinimal if counterexample.plan.is_some() => {
            "with a shrunk fault plan".to_string()
        }
        Minimality::LocallyMinimal => "locally minimal within the budget for shrinking".to_string(),
        Minimality::AsFound => "not shrunk".to_string(),
    }
}

/// Prints the size of a counterexample, and how short it is known to be.
pub(crate) fn size(page: &mut Page, counterexample: &CounterexampleReport) {
    let steps = quantity(counterexample.steps as u64, "step");
    let nodes = counterexample.nodes as u64;
    let nodes = quantity(nodes, "node");
    // The report of an exploration prints the bounds anyway.
    let note = match (&counterexample.minimality, &counterexample.found_by) {
        (Minimality::Shortest { .. }, FoundBy::Explore) => {
            "the shortest within the scenario's bounds".to_string()
        }
        _ => minimality(counterexample),
    };
    match &counterexample.later {
        None => page.row("trace", &format!("{steps}, {nodes}; {note}")),
        Some(outlook) => {
            page.row("run", &format!("{steps}, {nodes}; {note}"));
            page.row("outlook", outlook.in_words());
        }
    }
    if let Minimality::Shortest { within: bounds } = &counterexample.minimality
        && !matches!(counterexample.found_by, FoundBy::Explore)
    {
        page.list("", bounds, " · ");
    }
    page.row("hint", counterexample.hint.as_deref().unwrap_or_default());
}

/// Prints the diagram or, for real programs, the summary of the timeline.
pub(crate) fn diagram(page: &mut Page, counterexample: &CounterexampleReport, style: &Style) {
    // Rendering was interrupted, and the hint says so.
    if counterexample.story.steps.is_empty() && counterexample.story.left_out > 0 {
        return;
    }
    page.gap();
    if let Ok(Some(timeline)) = style.model.timeline(&counterexample.file, "the counterexample") {
        page.block(&format!(
            "{}\nto see them, run `explain` in place of `replay`",
            timeline.summary()
        ));
        return;
    }
    let text = if page.has_colour() {
        counterexample.story.to_coloured_text()
    } else {
        counterexample.story.to_text()
    };
    page.block(&text);
    page.gap();
    page.list("legend", &legend(&counterexample.story), " · ");
}

/// Explains the symbols that a diagram uses without a label.
fn legend(trace: &RenderedTrace) -> Vec<String> {
    let has = |kind| trace.steps.iter().any(|step| step.kind == kind);
    let entries = [
        (has(StepKind::Deliver), "an arrow is drawn when its message arrives, not when it is sent"),
        (has(StepKind::Input), "▼ a client's request arrives (c0 is the first client)"),
        (has(StepKind::Timeout), "⏱ a timer fires"),
        (trace.steps.iter().any(RenderedStep::changes_timers), "timers: + set, − cancelled"),
        (
            matches!(trace.ending, Ending::Breaks { .. }),
            "✗ after a step's number marks the violation",
        ),
    ];
    entries.iter().filter(|(used, _)| *used).map(|(_, entry)| entry.to_string()).collect()
}

/// Prints the path of the file, and the command that replays it.
pub(crate) fn saved(page: &mut Page, program: Opener, path: Option<&str>) {
    if let Some(path) = path {
        page.gap();
        page.unwrapped_row("saved", path);
        page.unwrapped_row("replay", &program.open("replay", path).to_string());
    }
}

/// Describes a counterexample in one line.
pub(crate) fn one_line(counterexample: &CounterexampleReport) -> String {
    let steps = quantity(counterexample.steps as u64, "step");
    format!("{} ({steps}): {}", counterexample.invariant, counterexample.reason)
}

/// Describes the size after each stage of shrinking that changed it.
pub(crate) fn stages(stages: &[(&'static str, usize, usize)]) -> String {
    let mut parts: Vec<String> = Vec::new();
    let mut previous = None;
    for (stage, nodes, steps) in stages {
        if previous != Some((nodes, steps)) {
            parts.push(format!(
                "{stage} {}, {}",
                quantity(*steps as u64, "step"),
                quantity(*nodes as u64, "node")
            ));
        }
        previous = Some((nodes, steps));
    }
    parts.join(" → ")
}
