//! Shows what a solution prints in its failing run.
//!
//! A check calls handlers millions of times, so its output is discarded. Another process repeats the
//! calls of the counterexample, and prints a label before each.

use std::io;
use std::path::Path;

use serde::{Deserialize, Serialize};
use splitbrain::engine::Saved;
use splitbrain::internal::write_whole;
use splitbrain::{NodeId, Scenario, Step};

use crate::grader::Job;
use crate::lab::calls::{Replayer, calls_of_trace};

/// The text before a label.
const SEPARATOR: &str = "\u{1e}call\u{1e}";
/// The number of bytes of output after which the run is cut off.
const MAX_BYTES: usize = 8 << 20;
/// The number of lines that a result shows of each end of a long output.
const END_LINES: usize = 30;

/// The input of the process that repeats a run.
#[derive(Serialize, Deserialize)]
#[serde(bound = "P: Saved")]
struct Run<P: Saved> {
    protocol: P,
    names: Vec<String>,
    steps: Vec<Step<P>>,
}

/// Repeats the run that [`printed_in`] has passed to this process.
pub(super) fn replay<P: Saved>(input: &str) {
    let Run::<P> { protocol, names, steps } = serde_json::from_str(input).expect("a run");
    // The result already reports a panic.
    std::panic::set_hook(Box::new(|_| {}));
    let width = names.iter().map(String::len).max().unwrap_or(0);
    let mut nodes = Replayer::new(&protocol, names.len());
    for call in calls_of_trace(names.len(), steps) {
        let number = call.number.map_or("start".to_string(), |number| number.to_string());
        let name = &names[call.step.node.index()];
        if nodes.call(&call, || println!("{SEPARATOR}{number:>6}  {name:width$}")).is_none() {
            break;
        }
    }
}

/// Returns a paragraph with what the handlers print in `steps`, or nothing if they are silent. A long
/// output is abridged, and saved as `path`.
pub(super) fn printed_in<P: Saved>(
    job: &Job,
    scenario: &Scenario<P>,
    steps: Vec<Step<P>>,
    path: &Path,
) -> io::Result<String> {
    let names = (0..scenario.nodes).map(|node| scenario.node_name(NodeId::at(node))).collect();
    let run = Run { protocol: scenario.protocol.clone(), names, steps };
    let output = job.replay(&serde_json::to_string(&run)?, MAX_BYTES)?;
    let mut lines = labelled_lines(&String::from_utf8_lossy(&output));
    if lines.is_empty() {
        return Ok(String::new());
    }
    if output.len() == MAX_BYTES {
        lines.push(format!("     ⋮  the output is cut off after {} MiB\n", MAX_BYTES >> 20));
    }
    if lines.len() > 2 * END_LINES + 1 {
        let hidden = END_LINES..lines.len() - END_LINES;
        let place = match write_whole(path, &lines.concat()) {
            Ok(()) => format!("see {}", path.display()),
            Err(error) => format!("they were not saved: {error}"),
        };
        let gap = format!("     ⋮  {} lines not shown; {place}\n", hidden.len());
        lines.splice(hidden, [gap]);
    }
    Ok(format!("\nYour code printed this in these steps:\n{}", lines.concat()))
}

/// Returns the lines that handlers have printed, each with the label of its call.
fn labelled_lines(output: &str) -> Vec<String> {
    let calls = output.split(SEPARATOR).skip(1).filter_map(|call| call.split_once('\n'));
    let calls = Vec::from_iter(calls);
    // A node is started twice, and only the second start has the run's random numbers.
    let calls = calls.chunk_by(|one, next| one.0 == next.0).filter_map(<[_]>::last);
    calls.flat_map(|(label, text)| text.lines().map(move |it| format!("{label}  {it}\n"))).collect()
}
