//! Describes a counterexample, and saves it with its page.

use std::error::Error;
use std::fmt::Write as _;
use std::path::{Path, PathBuf};

use splitbrain::catalog::AnyModel;
use splitbrain::internal::write_whole;
use splitbrain::report::{CounterexampleReport, SystemReport};
use splitbrain::settings::DETERMINISTIC;

use crate::checks::EXERCISE;
use crate::grader::result::{Outcome, StageResult};

/// The command that opens an exercise or a saved counterexample in the browser.
pub(crate) const PLAY: &str = "cargo run -p exercises --features play -- play";

const STALL_HINT: &str = "Hint: which message does the waiting client need, and which timer sends it \
                          again? Is each timeout longer than a round trip?";

/// Returns the folder for counterexamples: `SPLITBRAIN_FOUND`, or `found` in the repository.
pub(crate) fn found_folder() -> PathBuf {
    let package = Path::new(env!("CARGO_MANIFEST_DIR"));
    let default = || package.ancestors().nth(2).unwrap_or(package).join("found");
    std::env::var_os("SPLITBRAIN_FOUND").map_or_else(default, PathBuf::from)
}

/// States the violated property, and what happened instead.
pub(crate) fn describe_violation(system: &SystemReport, invariant: &str, reason: &str) -> String {
    if let Some((_, goal, time)) = system.progress.as_ref().filter(|(name, ..)| name == invariant) {
        return format!("{goal} But one is still open {time} after faults stop.");
    }
    let rule = match system.invariants.iter().find(|(name, ..)| name == invariant) {
        Some((_, description, _)) => description,
        None if invariant == DETERMINISTIC => "Your code must be deterministic.",
        None => "Your code must not panic.",
    };
    format!("{rule} But {reason}.")
}

/// Returns the result of a stage that has a counterexample, and saves its files.
pub(crate) fn report_failure(
    model: &dyn AnyModel,
    system: &SystemReport,
    found: &CounterexampleReport,
) -> StageResult {
    let CounterexampleReport { invariant, reason, file, .. } = found;
    let name = match system.scenario.as_str() {
        stage if stage == EXERCISE.name => system.model.clone(),
        stage => format!("{}-{stage}", system.model),
    };
    let mut details = String::new();
    if let Some(site) = model.panic_site(file, &name) {
        let _ = writeln!(details, "{site}\n");
    }
    let _ = match model.diagram(file, &name) {
        Ok(diagram) => writeln!(details, "{}", diagram.abridged("the page has all").to_text()),
        Err(error) => writeln!(details, "The trace cannot be shown: {error}"),
    };
    if let Some(later) = found.later {
        let _ = writeln!(details, "The run is {}.\n{STALL_HINT}", later.in_words());
    }
    let page = save(model, found, &name)
        .inspect_err(|error| details += &format!("The page was not saved: {error}\n"))
        .ok();
    let says = describe_violation(system, invariant, reason);
    let (violated, steps) = (Some(invariant.clone()), found.steps);
    let failed = StageResult::new(&system.scenario, Outcome::Failed, says);
    StageResult { violated, steps, details, page, ..failed }
}

/// Saves a counterexample and its page, and returns the path of the page.
fn save(
    model: &dyn AnyModel,
    found: &CounterexampleReport,
    name: &str,
) -> Result<PathBuf, Box<dyn Error>> {
    let path = found_folder().join(format!("{name}.json"));
    write_whole(&path, &found.file)?;
    // A stalled run is too long to step through, so its page is a diagram of its end.
    let (page, text) = if found.plan.is_some() {
        (path.with_extension("svg"), model.to_svg(&found.file, name)?)
    } else {
        let play = model.play_file(&found.file, name)?;
        (path.with_extension("html"), play.page(&play.look("").recorded.join(".")))
    };
    write_whole(&page, &text)?;
    Ok(page)
}
