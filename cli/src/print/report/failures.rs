//! The failures of a simulation, each with its steps and its diagram.

use std::fmt::Write;

use percent_encoding::{AsciiSet, CONTROLS, utf8_percent_encode};
use splitbrain::catalog::AnyModel;
use splitbrain::report::{CounterexampleReport, FailureReport};
use splitbrain::simulate::RunId;

use super::{Contents, escape, put};
use crate::print::metrics::describe_similar;
use crate::print::quantity;
use crate::print::simulate::steps;

/// Appends every failure that was kept.
pub(super) fn failures(body: &mut String, contents: &Contents<'_>) {
    let report = contents.report;
    let failures: Vec<&FailureReport> =
        report.failure.iter().chain(&report.other_failures).collect();
    for (index, failure) in failures.iter().enumerate() {
        put!(body, "<section class=\"failure\">");
        let number = match failures.len() {
            1 => "The failure".to_string(),
            total => format!("Failure {} of {total}", index + 1),
        };
        let invariant = escape(&failure.invariant);
        put!(body, "<h2>{number}: <code>{invariant}</code></h2>");
        put!(body, "<p class=\"reason\">{}</p>", escape(reason_of(failure)));
        let similar = describe_similar(failure);
        let run = RunId::of(failure.run);
        let seed = failure.seed;
        let steps = steps(failure);
        let run = format!("Found in {run} of seed {seed}{steps}, {similar}.");
        put!(body, "<p class=\"note\">{}</p>", escape(&run));
        commands(body, contents, index);
        if let Some(counterexample) = &failure.counterexample {
            if let Some(shrunk) =
                counterexample.plan.as_ref().filter(|shrunk| **shrunk != failure.plan)
            {
                put!(body, "<p>Shrunk fault plan:</p><pre>{}</pre>", escape(shrunk));
            }
            diagram(body, contents.model, counterexample);
        }
        if !failure.plan.is_empty() {
            put!(
                body,
                "<details><summary>Original fault plan</summary><pre>{}</pre></details>",
                escape(&failure.plan)
            );
        }
        put!(body, "</section>");
    }
}

fn commands(body: &mut String, contents: &Contents<'_>, index: usize) {
    let saved = contents.saved.get(index).and_then(Option::as_ref);
    let replay = saved.map(|path| contents.program.open("replay", path).to_string());
    let commands = replay.iter().chain(contents.reruns.get(index)).map(|command| escape(command));
    put!(body, "<pre class=\"commands\">{}</pre>", commands.collect::<Vec<_>>().join("\n"));
}

/// Draws a counterexample as its model describes it. That needs a replay, which is left out if it
/// may differ, or if rendering was interrupted.
fn to_svg(model: &dyn AnyModel, found: &CounterexampleReport) -> String {
    let replays =
        found.invariant != splitbrain::settings::DETERMINISTIC && !found.trace.steps.is_empty();
    let replayed = replays.then(|| model.to_svg(&found.file, "the counterexample").ok());
    replayed.flatten().unwrap_or_else(|| found.trace.to_svg())
}

fn diagram(body: &mut String, model: &dyn AnyModel, counterexample: &CounterexampleReport) {
    let steps = quantity(counterexample.steps as u64, "step");
    let nodes = quantity(counterexample.nodes as u64, "node");
    let step_texts = counterexample.trace.steps_in_words();
    let last = match counterexample.trace.left_out {
        0 => String::new(),
        _ => format!(", the last {} of them shown", counterexample.trace.steps.len()),
    };
    let outlook =
        counterexample.later.map_or(String::new(), |outlook| format!("; {}", outlook.in_words()));
    // Embed it as an image, so that its CSS classes do not clash with the page or other diagrams.
    put!(
        body,
        "<figure><img class=\"diagram\" alt=\"{}\" src=\"data:image/svg+xml,{}\"><figcaption>{steps}, {nodes}{last}{outlook}</figcaption></figure>",
        escape(&step_texts.join("\n")),
        percent_encoded(&to_svg(model, counterexample))
    );
    put!(
        body,
        "<details><summary>Step by step</summary><pre>{}</pre></details>",
        escape(&step_texts.join("\n"))
    );
}

/// Percent-encodes `text` for a data URL.
fn percent_encoded(text: &str) -> String {
    // The characters that have a meaning in a URL or in the attribute around it.
    const IN_URL: AsciiSet = CONTROLS.add(b' ').add(b'#').add(b'%');
    const RESERVED: AsciiSet = IN_URL.add(b'"').add(b'\'').add(b'&').add(b'<').add(b'>');
    utf8_percent_encode(text, &RESERVED).to_string()
}

/// Returns the reason that describes a failure's diagram. Shrinking can change it.
pub(super) fn reason_of(failure: &FailureReport) -> &str {
    let shrunk =
        failure.counterexample.as_ref().filter(|shrunk| shrunk.invariant == failure.invariant);
    shrunk.map_or(&failure.reason, |shrunk| &shrunk.reason)
}

#[cfg(test)]
mod tests {
    use super::percent_encoded;

    #[test]
    fn markup_is_percent_encoded() {
        assert_eq!(percent_encoded("<a b='ü#\"%\">"), "%3Ca%20b=%27%C3%BC%23%22%25%22%3E");
    }
}
