//! Saves the runs that have left a liveness property undecided.

use serde_json::json;
use splitbrain::catalog::{AnyModel, Request};
use splitbrain::report::UndecidedRun;

use super::{CheckOutput, file_name};
use crate::arguments::SaveFlags;
use crate::session::Session;

/// Saves each run, and adds its file to the text and the JSON of `output`.
pub(super) fn save_undecided(
    session: &mut Session<'_>,
    (model, request): (&dyn AnyModel, &Request),
    runs: &[UndecidedRun],
    flags: &SaveFlags,
    output: &mut CheckOutput,
) {
    let label = request.bug.as_deref().unwrap_or(&request.scenario);
    let mut values = Vec::new();
    for run in runs {
        let mut saved = None;
        if let Some(text) = run.file()
            && !flags.no_save
        {
            let name = format!("{}-undecided", file_name(model.name(), label, run.invariant));
            saved = session.save_unique(flags, &name, text);
        }

        if let Some(path) = &saved {
            output.page.unwrapped_row("saved", path);
            output.page.unwrapped_row("replay", &session.opener().open("replay", path).to_string());
        }
        values.push(json!({ "invariant": run.invariant, "cause": run.cause, "saved": saved }));
    }

    if !values.is_empty() {
        output.value["undecided_runs"] = json!(values);
    }
}
