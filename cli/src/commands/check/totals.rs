//! The end of `check`: the totals of all models, and the exit code.

use std::collections::BTreeMap;

use serde_json::{Value, json};
use splitbrain::Evidence;

use super::warnings::WarningList;
use crate::commands::CheckOutput;
use crate::print::{Page, Tone, quantity};
use crate::session::{CliError, Session, exit};

/// The results of all checks.
#[derive(Default)]
pub(super) struct Totals {
    /// The most severe exit code.
    code: u8,
    /// The reports for `--json`.
    values: Vec<Value>,
    /// The number of checks with each exit code.
    by_code: BTreeMap<u8, u64>,
    /// The checks that have no report because the command was interrupted.
    pub not_started: u64,
    /// The checks that were left unfinished because their model had a violation.
    pub skipped: u64,
    /// The large scenarios that only `--deep` checks.
    pub skipped_deep: u64,
    /// Whether a pass was printed without its details.
    pub summarized: bool,
    pub warnings: WarningList,
}

impl Totals {
    pub fn add(&mut self, result: CheckOutput) {
        self.code = exit::most_severe(self.code, result.code);
        *self.by_code.entry(result.code).or_default() += 1;
        self.values.push(result.value);
    }

    /// Prints the totals, and returns the exit code of the command.
    pub fn report(
        mut self,
        session: &mut Session<'_>,
        denies_warnings: bool,
    ) -> Result<u8, CliError> {
        if self.not_started > 0 {
            self.code = exit::most_severe(self.code, exit::INCONCLUSIVE);
        }
        if self.values.is_empty() && self.not_started == 0 {
            let unreached = vec!["anything to check".to_string()];
            self.code = Evidence { unreached, ..Evidence::default() }.verdict().exit_code();
        }

        if denies_warnings && self.code == exit::HOLDS && self.warnings.count() > 0 {
            self.code = exit::DENIED_WARNING;
        }

        if session.json {
            let mut result = json!({
                "checks": self.values,
                "unbegun": self.not_started,
                "left_to_deep": self.skipped_deep,
                "exit_code": self.code,
            });
            self.warnings.add_to_json(&mut result);
            session.print_json(&result)?;
        } else {
            let mut page = Page::new(session.colour);
            self.warnings.print(&mut page);
            self.add_headline(&mut page);
            self.add_hints(&mut page);
            session.print(&page.finish())?;
        }
        Ok(self.code)
    }

    fn add_headline(&self, page: &mut Page) {
        let labels = [
            (exit::VIOLATED, "violated"),
            (exit::INCONCLUSIVE, "inconclusive"),
            (exit::VACUOUS, "vacuous"),
            (exit::HOLDS, "passed"),
        ];
        let mut parts = Vec::new();
        for (code, label) in labels {
            if let Some(count) = self.by_code.get(&code) {
                parts.push(format!("{count} {label}"));
            }
        }
        if self.not_started > 0 {
            parts.push(format!("{} not started", self.not_started));
        }
        if self.skipped > 0 {
            parts.push(format!("{} skipped", self.skipped));
        }
        if parts.is_empty() {
            parts.push("nothing to check".to_string());
        }
        if self.warnings.count() > 0 {
            let denied = if self.code == exit::DENIED_WARNING { " denied" } else { "" };
            parts.push(quantity(self.warnings.count(), "warning") + denied);
        }

        let tone = match self.code {
            exit::HOLDS => Tone::Good,
            exit::VIOLATED => Tone::Bad,
            _ => Tone::Unsure,
        };
        let checks: u64 = self.by_code.values().sum::<u64>() + self.not_started + self.skipped;
        page.headline(tone, &format!("{}: {}", quantity(checks, "check"), parts.join(", ")));
    }

    /// Names the flags that would check or print more.
    fn add_hints(&self, page: &mut Page) {
        let mut hints = Vec::new();
        if self.skipped_deep > 0 {
            let skipped = quantity(self.skipped_deep, "large scenario");
            hints.push(format!("Not checked without --deep: {skipped}."));
        }
        if self.skipped > 0 {
            hints.push("Add --details to finish every check.".to_string());
        } else if self.summarized {
            hints.push("Add --details for the full reports.".to_string());
        }
        page.block(&hints.join(" "));
    }
}
