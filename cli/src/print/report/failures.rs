//! The failures of a simulation, each with its steps and its diagram.

use std::fmt::Write;

use splitbrain::report::{CounterexampleReport, FailureReport};
use splitbrain::simulate::RunId;

use super::{Contents, escaped, put};
use crate::print::command::Command;
use crate::print::measures::alike;
use crate::print::of;
use crate::print::simulate::steps;

/// Appends every failure that was kept.
pub(super) fn failures(body: &mut String, contents: &Contents<'_>) {
    let report = contents.report;
    let failures: Vec<&FailureReport> =
        report.failure.iter().chain(&report.other_failures).collect();
    for (place, failure) in failures.iter().enumerate() {
        put!(body, "<section class=\"failure\">");
        let number = match failures.len() {
            1 => "The failure".to_string(),
            all => format!("Failure {} of {all}", place + 1),
        };
        let invariant = escaped(&failure.invariant);
        put!(body, "<h2>{number}: <code>{invariant}</code></h2>");
        put!(body, "<p class=\"reason\">{}</p>", escaped(reason_of(failure)));
        let alike = alike(failure);
        let (run, seed, steps) = (RunId::of(failure.run), failure.seed, steps(failure));
        let run = format!("Found in {run} of seed {seed}{steps}, {alike}.");
        put!(body, "<p class=\"note\">{}</p>", escaped(&run));
        commands(body, contents, place);
        if let Some(one) = &failure.counterexample {
            if let Some(left) = one.plan.as_ref().filter(|left| **left != failure.plan) {
                put!(body, "<p>Shrunk fault plan:</p><pre>{}</pre>", escaped(left));
            }
            diagram(body, one);
        }
        if !failure.plan.is_empty() {
            put!(
                body,
                "<details><summary>Original fault plan</summary><pre>{}</pre></details>",
                escaped(&failure.plan)
            );
        }
        put!(body, "</section>");
    }
}

fn commands(body: &mut String, contents: &Contents<'_>, place: usize) {
    let saved = contents.saved.get(place).and_then(Option::as_ref);
    let replay = saved.map(|path| Command::new(contents.program, "replay").file(path).to_string());
    let commands = replay.iter().chain(contents.again.get(place)).map(|command| escaped(command));
    put!(body, "<pre class=\"commands\">{}</pre>", commands.collect::<Vec<_>>().join("\n"));
}

fn diagram(body: &mut String, one: &CounterexampleReport) {
    let (steps, nodes) = (of(one.steps as u64, "step"), of(one.nodes as u64, "node"));
    let steps_in_words = one.story.steps_in_words();
    let last = match one.story.left_out {
        0 => String::new(),
        _ => format!(", the last {} of them shown", one.story.steps.len()),
    };
    let later = one.later.map_or(String::new(), |later| format!("; {}", later.in_words()));
    // Embed it as an image, so that its CSS classes do not clash with the page or other diagrams.
    put!(
        body,
        "<figure><img class=\"diagram\" alt=\"{}\" src=\"data:image/svg+xml,{}\"><figcaption>{steps}, {nodes}{last}{later}</figcaption></figure>",
        escaped(&steps_in_words.join("\n")),
        percent_encoded(&one.story.to_svg())
    );
    put!(
        body,
        "<details><summary>Step by step</summary><pre>{}</pre></details>",
        escaped(&steps_in_words.join("\n"))
    );
}

/// Percent-encodes `text` for a data URL.
fn percent_encoded(text: &str) -> String {
    let mut encoded = String::with_capacity(text.len() * 2);
    for byte in text.bytes() {
        match byte {
            b'a'..=b'z' | b'A'..=b'Z' | b'0'..=b'9' | b'-' | b'.' | b'_' | b'/' | b':' | b'=' => {
                encoded.push(char::from(byte));
            }
            b',' | b';' | b'(' | b')' => encoded.push(char::from(byte)),
            other => {
                // Writing to a `String` cannot fail.
                let _ = write!(encoded, "%{other:02X}");
            }
        }
    }
    encoded
}

/// Returns the reason that describes a failure's diagram. Shrinking can change it.
pub(super) fn reason_of(failure: &FailureReport) -> &str {
    let shrunk = failure.counterexample.as_ref().filter(|it| it.invariant == failure.invariant);
    shrunk.map_or(&failure.reason, |it| &it.reason)
}

#[cfg(test)]
mod tests {
    use super::percent_encoded;

    #[test]
    fn no_byte_of_an_address_is_markup() {
        assert_eq!(percent_encoded("<a b='ü#\"%\">"), "%3Ca%20b=%27%C3%BC%23%22%25%22%3E");
    }
}
