//! The warnings of the checks that hold. They are printed together, before the totals.

use serde_json::{Value, json};
use splitbrain::catalog::{AnyModel, Request};
use splitbrain::internal::check::Warnings;
use splitbrain::testing::Warning;

use crate::arguments::SaveFlags;
use crate::commands::title;
use crate::print::Page;
use crate::session::Session;

/// The subfolder of `--save` for the traces. A regression test does not read subfolders.
const FOLDER: &str = "warnings";

#[derive(Default)]
pub(in crate::commands) struct WarningList {
    entries: Vec<Entry>,
    /// A sentence for each short check that did not finish.
    unfinished: Vec<String>,
}

struct Entry {
    model: String,
    scenario: String,
    title: String,
    warning: Warning,
    /// The path of each trace.
    saved: Vec<String>,
}

impl WarningList {
    /// Adds the warnings of a scenario, and saves their traces.
    pub fn add(
        &mut self,
        session: &mut Session<'_>,
        model: &dyn AnyModel,
        request: &Request,
        new: Warnings,
        flags: &SaveFlags,
    ) {
        let title = title(model, request);
        self.unfinished.extend(new.unfinished.iter().map(|it| format!("{title}: {it}")));
        for warning in new.found {
            // One scenario may be both explored and simulated.
            let is_same =
                |old: &Entry| old.title == title && old.warning.message() == warning.message();
            if self.entries.iter().any(is_same) {
                continue;
            }
            let folder = flags.folder().join(FOLDER);
            let mut saved = Vec::new();
            let cases = if flags.no_save { &[] } else { warning.cases() };
            for case in cases {
                let path = session.written_in(&flags.save, case.save(&folder)).flatten();
                saved.extend(path.map(|path| path.display().to_string()));
            }
            self.entries.push(Entry {
                model: model.name().to_string(),
                scenario: request.scenario.clone(),
                title: title.clone(),
                warning,
                saved,
            });
        }
    }

    /// Returns each warning in one line, for a report that has no rows for them.
    pub fn sentences(&self) -> Vec<String> {
        let sentence = |Entry { warning, saved, .. }: &Entry| {
            let trace = String::from_iter(saved.iter().map(|path| format!("; trace: {path}")));
            format!("[{}] {}; {}{trace}", warning.kind(), warning.message(), warning.advice())
        };
        self.entries.iter().map(sentence).chain(self.unfinished.clone()).collect()
    }

    pub fn count(&self) -> u64 {
        self.entries.len() as u64
    }

    pub fn print(&self, page: &mut Page) {
        for Entry { title, warning, saved, .. } in &self.entries {
            page.row("warning", &format!("{title}: [{}] {}", warning.kind(), warning.message()));
            page.row("", warning.advice());
            saved.iter().for_each(|path| page.unwrapped_row("", &format!("trace: {path}")));
        }
        if let Some(Entry { warning, .. }) = self.entries.first() {
            page.row("help", &format!("to accept a warning: --allow {}", warning.kind()));
        }
        self.unfinished.iter().for_each(|sentence| page.row("note", sentence));
        page.gap();
    }

    /// Adds the keys `warnings` and `unfinished_short_checks` to the result of `--json`.
    pub fn add_to_json(&self, result: &mut Value) {
        let value = |Entry { model, scenario, warning, saved, .. }: &Entry| {
            json!({
                "model": model,
                "scenario": scenario,
                "name": warning.kind().name(),
                "message": warning.message(),
                "advice": warning.advice(),
                "saved": saved.first(),
                "traces": saved,
            })
        };
        result["warnings"] = self.entries.iter().map(value).collect();
        result["unfinished_short_checks"] = json!(self.unfinished);
    }
}
