//! Saves and describes a run that has left a liveness property undecided.

use std::path::Path;

use crate::counterexample::{FileError, parse, write_whole};
use crate::explain::Highlights;
use crate::scenario::facts::UndecidedRun;
use crate::system::untyped::AnyScenario;
use crate::testing::files::{
    file_stem, keep_command, kept_folder, listing, output_folder, save_as,
};
use crate::util::words::printable;

/// Saves an undecided run. Returns its diagram and the lines that name its files, without a final
/// newline.
#[inline]
pub(super) fn save_and_draw_undecided(scenario: &AnyScenario, run: &UndecidedRun) -> String {
    let diagram = run.diagram.trim_end();
    let Some(text) = run.file() else { return printable(diagram) };
    let files = save(scenario, run, text).unwrap_or_else(|error| format!("not saved: {error}"));
    printable(&format!("{diagram}\n\n{files}"))
}

#[inline]
fn save(scenario: &AnyScenario, run: &UndecidedRun, text: &str) -> Result<String, FileError> {
    let file = parse(text, "the undecided run", scenario.protocol.codec())?;
    let stem = format!("{}-undecided", file_stem(&file.scenario, &file.invariant));
    let path = save_as(&file, &output_folder(), &stem)?;
    save_views(scenario, run, &path)?;

    let keep = keep_command(&file, &path, &kept_folder(scenario, &file).path);
    Ok(format!(
        "keep it:  {keep}\nsaved as {}, and with every step as .txt and .svg",
        path.display()
    ))
}

#[inline]
fn save_views(scenario: &AnyScenario, run: &UndecidedRun, path: &Path) -> Result<(), FileError> {
    let rendered = run.trace().render(scenario);
    write_whole(&path.with_extension("svg"), &rendered.to_svg_highlighting(&Highlights::USUAL))?;
    write_whole(&path.with_extension("txt"), &listing(&rendered))
}
