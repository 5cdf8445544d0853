//! The report of a violation that a short check has found within the scenario. It replaces a pass.

use serde_json::json;
use splitbrain::catalog::{AnyModel, Request};
use splitbrain::report::{CounterexampleReport, Facts, SystemReport};
use splitbrain::{Evidence, Violation};

use super::{CheckOutput, file_name, title};
use crate::arguments::SaveFlags;
use crate::print::{Page, Printer, Tone, counterexample};
use crate::session::{CliError, Session, exit};

/// Saves the counterexample, and formats the report with the `warnings` on the command's flags.
pub(super) fn save_and_format(
    session: &mut Session<'_>,
    model: &dyn AnyModel,
    request: &Request,
    (system, found): &(SystemReport, CounterexampleReport),
    warnings: &[String],
    save_flags: &SaveFlags,
) -> Result<CheckOutput, CliError> {
    let name = file_name(model.name(), &request.scenario, &found.invariant);
    let saved = session.save(save_flags, &name, found);
    let violation = Some(Violation::new(&found.invariant, found.reason.clone()));
    let verdict = Evidence { violation, ..Evidence::default() }.verdict();

    let (mut page, style) = (Page::new(session.colour), session.style(model));
    page.fit(style.width);
    page.headline(Tone::Bad, &format!("✗ {}, in a short check: violated", title(model, request)));
    Printer::new(&verdict, &Facts::default(), false).reasons(&mut page);
    warnings.iter().for_each(|warning| page.row("warning", warning));
    counterexample::expected(&mut page, found, &style);
    counterexample::size(&mut page, found, None, &system.bounds);
    counterexample::diagram(&mut page, found, &style);
    counterexample::saved(&mut page, &style, saved.as_deref());

    let mut value = serde_json::to_value(&verdict)?;
    value["system"] = json!(system);
    value["engine"] = json!("short-check");
    value["exit_code"] = json!(exit::VIOLATED);
    value["counterexamples"] = json!([found]);
    value["counterexamples"][0]["saved"] = json!(saved);
    if !warnings.is_empty() {
        value["warnings"] = json!(warnings);
    }
    Ok(CheckOutput { page, value, code: exit::VIOLATED })
}
