//! Files named on the command line. `-` is standard input or output, and output paths are checked
//! before the work starts.

use std::io::{self, Read};
use std::path::{Path, PathBuf};

use splitbrain::catalog::{AnyModel, Catalog};
use splitbrain::counterexample::{FileError, Header, decoded, read, try_to_write};

use crate::arguments::Command;
use crate::session::Problem;

/// The name of standard input in messages.
const STANDARD_INPUT: &str = "standard input";

/// Returns whether `path` is `-`.
pub(crate) fn is_standard(path: &Path) -> bool {
    path.as_os_str() == "-"
}

/// Returns the name of an input file for messages.
pub(crate) fn name_of(path: &Path) -> String {
    match is_standard(path) {
        true => STANDARD_INPUT.to_string(),
        false => path.display().to_string(),
    }
}

/// Reads a file, and returns its name for messages and its text.
pub(crate) fn text_of(path: &Path) -> Result<(String, String), Problem> {
    match is_standard(path) {
        true => standard_input(decoded, "a file"),
        false => Ok((name_of(path), read(path)?)),
    }
}

/// Reads standard input, and returns its name for messages and its text.
pub(crate) fn standard_input(
    text: fn(Vec<u8>) -> io::Result<String>,
    what: &str,
) -> Result<(String, String), Problem> {
    let mut bytes = Vec::new();
    let read = io::stdin().read_to_end(&mut bytes).and_then(|_| text(bytes));
    let text = read.map_err(|error| unreadable_input(&error, what))?;
    Ok((STANDARD_INPUT.to_string(), text))
}

/// Describes an error in reading standard input, which should have held `what`.
pub(crate) fn unreadable_input(error: &io::Error, what: &str) -> Problem {
    let remedy = match error.kind() {
        io::ErrorKind::OutOfMemory => "give this process more memory".to_string(),
        _ => format!("give it {what} as text"),
    };
    Problem(format!("cannot read {STANDARD_INPUT}: {error}; {remedy}"))
}

/// Returns the model that a counterexample belongs to.
///
/// A file saved by a test names its scenario in place of a model. If the catalog has only one
/// model, and that has the scenario, the file belongs to it.
pub(crate) fn model_of<'a>(
    catalog: &'a Catalog,
    text: &str,
    place: &str,
) -> Result<&'a dyn AnyModel, FileError> {
    let header = Header::parse(text, place)?;
    match catalog.models().collect::<Vec<_>>()[..] {
        [only] if header.model == header.scenario && only.scenario(&header.scenario).is_ok() => {
            Ok(only)
        }
        _ => catalog.model_of(text, place),
    }
}

/// Fails early if the command cannot write one of its output files.
pub(crate) fn check_outputs(command: &Command) -> Result<(), Problem> {
    for path in written(command).into_iter().filter(|path| !is_standard(path)) {
        try_to_write(&path)?;
    }
    Ok(())
}

/// Returns the output files that the command line names, and one file in each output directory.
fn written(command: &Command) -> Vec<PathBuf> {
    let inside = |folder: &Option<PathBuf>| folder.as_deref().map(|folder| folder.join("any"));
    let files = match command {
        Command::Simulate(it) if it.print_plan => vec![],
        Command::Simulate(it) => {
            vec![it.long.report.clone(), it.long.campaign.clone(), inside(&it.corpus)]
        }
        Command::Explore(it) => vec![inside(&it.large.spill).filter(|_| it.large.leads())],
        Command::Shrink(it) => vec![it.out.clone()],
        Command::Explain(it) => vec![it.out.clone()],
        Command::Reach(it) => vec![it.out.clone()],
        Command::GenTests(it) => vec![Some(it.out.join("any"))],
        Command::List(it) => vec![it.markdown.clone()],
        Command::Bugs(it) => {
            let tables = [&it.markdown, &it.hits, &it.guidance].map(Clone::clone);
            [inside(&it.save)].into_iter().chain(tables).collect()
        }
        Command::Show(_)
        | Command::Check(_)
        | Command::Replay(_)
        | Command::Play(_)
        | Command::CheckLog(_)
        | Command::Linearize(_)
        | Command::CheckIsolation(_)
        | Command::Bench(_)
        | Command::Completions(_) => vec![],
    };
    files.into_iter().flatten().collect()
}
