//! The result of a test, as data and as text.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use serde::Serialize;
use splitbrain::internal::check::print::{Page, Tone};
use splitbrain::internal::{count, quantity};
use splitbrain::{Span, Verdict};

use crate::statistics::{Quantiles, Statistics};
use crate::store::{self, Files};
use crate::{Error, Property};

/// The result of [`test()`](crate::test) or [`replay`](crate::replay).
#[derive(Serialize)]
#[non_exhaustive]
pub struct Report {
    /// The name of the workload.
    pub workload: &'static str,
    /// The verdict. The reason of a violation is that of the counterexample.
    pub result: Verdict,
    /// The number of nodes.
    pub nodes: usize,
    /// The number of clients.
    pub clients: usize,
    /// The statistics of each run, before shrinking. Only the last can have failed.
    pub runs: Vec<Statistics>,
    /// How often each requested kind of fault occurred. For `clock`, this is the number of runs.
    pub faults: BTreeMap<&'static str, u64>,
    /// The smallest failing test that was found.
    pub counterexample: Option<Counterexample>,
    /// What a pass assumes.
    pub assumptions: Vec<String>,
    /// Remarks on the flags and on the counterexample.
    pub notes: Vec<String>,
    /// What the `--log` flags ask for, from the last run.
    #[serde(skip)]
    pub log: String,
    #[serde(skip)]
    pub(crate) files: Files,
    #[serde(skip)]
    pub(crate) printed_assumptions: Vec<String>,
}

/// A test that fails.
#[derive(Debug, Serialize)]
#[non_exhaustive]
pub struct Counterexample {
    /// What it violates.
    #[serde(skip)]
    pub property: Property,
    /// The reason before shrinking, which refers to the saved history and logs.
    pub original_reason: String,
    /// The number of nodes.
    pub nodes: usize,
    /// The number of requests, without final reads.
    pub requests: usize,
    /// The number of partitions, kills and pauses.
    pub faults: usize,
    /// The most relevant faults, messages and log lines.
    pub trace: String,
}

impl Report {
    /// Saves the report, the counterexample, and the history and logs of the last run in a new
    /// folder below `store`, and returns that folder.
    ///
    /// # Errors
    /// If a file cannot be written.
    pub fn save(&self, store: &Path) -> Result<PathBuf, Error> {
        let folder = store::write(&store.join(self.workload), &self.files)?;
        let results = serde_json::to_string_pretty(self).expect("maps have strings as keys");
        splitbrain::internal::write_whole(&folder.join("results.json"), &results)?;
        Ok(folder)
    }

    /// Appends the report to a page of the command line.
    #[doc(hidden)]
    pub fn print(&self, page: &mut Page) {
        let (tone, sign, word, why) = match &self.result {
            Verdict::Holds { .. } => (Tone::Good, "✓", "holds", String::new()),
            Verdict::Violated { invariant, reason } => {
                (Tone::Bad, "✗", "violated", format!("{invariant}: {reason}"))
            }
            Verdict::Inconclusive { why, .. } => (Tone::Unsure, "?", "inconclusive", why.clone()),
            Verdict::Vacuous { missing } => {
                (Tone::Unsure, "∅", "vacuous", format!("never reached: {}", missing.join(", ")))
            }
        };
        page.headline(tone, &format!("{sign} maelstrom {}: {word}", self.workload));
        page.row("why", &why);
        if let Some(Counterexample { nodes, requests, trace, .. }) = &self.counterexample {
            let nodes = quantity(*nodes as u64, "node");
            page.row("shown", &format!("{nodes}, {}", quantity(*requests as u64, "request")));
            page.gap();
            page.block(trace);
            page.gap();
        }
        self.print_statistics(page);
        if self.result.holds() {
            page.list("assuming", &self.printed_assumptions, "; ");
        }
        self.notes.iter().for_each(|note| page.row("note", note));
    }

    /// Prints totals of operations, and the worst figures of any run.
    fn print_statistics(&self, page: &mut Page) {
        let (Some(first), Some(last)) = (self.runs.first(), self.runs.last()) else { return };
        let total = |value: fn(&Statistics) -> u64| self.runs.iter().map(value).sum::<u64>();
        let worst = |value: fn(&Statistics) -> f64| self.runs.iter().map(value).fold(0.0, f64::max);
        let (seeds, suffix) = match self.runs.len() {
            1 => (format!("seed {}", first.seed), ""),
            _ => (format!("seeds {} to {}", first.seed, last.seed), " (worst of all runs)"),
        };
        let time = format!("{} of virtual time", Span::millis(total(|run| run.virtual_ms)));
        let nodes = quantity(self.nodes as u64, "node");
        page.list("tested", &[nodes, quantity(self.clients as u64, "client"), time, seeds], ", ");
        let faults = self.faults.iter().map(|(name, times)| format!("{name} ×{}", count(*times)));
        let faults = Vec::from_iter(faults).join(", ");
        page.row("faults", if faults.is_empty() { "none" } else { &faults });
        let all @ 1.. = total(|run| run.operations.count) else { return };
        let ok = total(|run| run.operations.ok);
        let operations = format!(
            "{} ok, {} failed, {} unknown; availability {:.4}",
            count(ok),
            count(total(|run| run.operations.fail)),
            count(total(|run| run.operations.info)),
            ok as f64 / all as f64
        );
        page.row("requests", &operations);
        let servers = worst(|run| run.server_msgs_per_op);
        let all = worst(|run| run.msgs_per_op);
        page.row(
            "messages",
            &format!("{servers:.2} per operation among servers, {all:.2} in all{suffix}"),
        );
        let latencies = self.runs.iter().filter_map(|run| run.stable_latencies_ms);
        let latencies =
            latencies.map(|Quantiles { median, p95, p99, max, .. }| [median, p95, p99, max]);
        let higher =
            |one: [u64; 4], other: [u64; 4]| std::array::from_fn(|at| one[at].max(other[at]));
        if let Some([median, p95, p99, max]) = latencies.reduce(higher) {
            let text = format!("median {median} ms, p95 {p95} ms, p99 {p99} ms, maximum {max} ms");
            page.row("stable", &format!("{text}{suffix}"));
        }
    }
}

impl std::fmt::Display for Report {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let mut page = Page::new(false);
        self.print(&mut page);
        f.write_str(page.text())
    }
}
