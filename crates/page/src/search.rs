//! Searches and shrinks for the page, within limits on time and memory.

use serde_json::json;
use splitbrain::catalog::AnyModel;
use splitbrain::engine::{Observer, Progress};
use splitbrain::explore::Limits;
use splitbrain::play::Play;
use splitbrain::report::ShrinkReport;
use splitbrain::shrink::Effort;

use super::{Host, Query};

/// The time limit of a search, in seconds.
const SEARCH_SECONDS: f64 = 20.0;
/// The interval between progress reports, in seconds.
const REPORT_INTERVAL: f64 = 0.25;
/// The limits on the states of a search, and on their memory.
const MAX_STATES: usize = 5_000_000;
const MAX_BYTES: usize = 512 << 20;

/// The name of a run in errors.
pub(super) const SOURCE: &str = "this run";

/// Searches for the goal or the violation that `query` seeks, and returns the result as a line.
pub(super) fn find(play: &Play, query: &Query, host: &mut dyn Host) -> String {
    let (states, bytes) = (Some(MAX_STATES), Some(MAX_BYTES));
    let limits = Limits { states, bytes, threads: host.threads(), ..Limits::default() };
    let mut search = Search { host, next_report: REPORT_INTERVAL };
    let result = match play.find(&query.way, &query.sought, &limits, &mut search) {
        Ok(found) => json!(found),
        Err(error) => json!(error),
    };
    format!("{result}\n")
}

/// Shrinks a counterexample file, for as long as a search may take, and returns the result as a line.
pub(super) fn shrink(model: &dyn AnyModel, file: &str, host: &mut dyn Host) -> String {
    let mut search = Search { host, next_report: REPORT_INTERVAL };
    let result = match model.shrink(file, SOURCE, Effort::default(), &mut search) {
        Ok(ShrinkReport { before, counterexample, .. }) if counterexample.steps < before => {
            json!({ "file": counterexample.file, "before": before, "after": counterexample.steps })
        }
        Ok(_) => json!({ "sentence": "No shorter run with this violation was found." }),
        Err(error) => json!({ "sentence": format!("This run cannot be shrunk: {error}.") }),
    };
    format!("{result}\n")
}

/// The observer of a search that a page is waiting for.
struct Search<'a> {
    host: &'a mut dyn Host,
    /// When to report progress next. A report also finds out whether the page has cancelled.
    next_report: f64,
}

impl Observer for Search<'_> {
    fn look(&mut self, progress: &Progress<'_>) -> Option<String> {
        let seconds = self.host.seconds();
        if seconds > SEARCH_SECONDS {
            return Some(format!("a search on this page may take only {SEARCH_SECONDS} s"));
        }
        if seconds < self.next_report {
            return None;
        }

        self.next_report = seconds + REPORT_INTERVAL;
        let mut update = json!({ "seconds": seconds as u64, "of": SEARCH_SECONDS as u64 });
        if let Progress::Exploring { states, depth, .. } = progress {
            (update["states"], update["depth"]) = (json!(states), json!(depth));
        }
        (!self.host.progress(&format!("{update}\n"))).then(|| "cancelled".to_string())
    }
}
