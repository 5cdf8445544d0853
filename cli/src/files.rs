//! Files named on the command line. `-` is standard input or output, and output paths are checked
//! before the work starts.

use std::io;
use std::path::{Path, PathBuf};

use splitbrain::catalog::{AnyModel, Catalog};
use splitbrain::counterexample::FileError;
use splitbrain::internal::input::{FileKind, Input};
use splitbrain::internal::{read, try_to_write};

use crate::arguments::{Command, SimulationFlags};
use crate::session::CliError;

/// The name of standard input in messages.
const STANDARD_INPUT: &str = "standard input";

/// Formats the path of a saved file with `/` on every system, as the printed commands do.
pub(crate) fn with_slashes(path: &Path) -> String {
    let text = path.display().to_string();
    // Windows takes a path with this prefix literally.
    if text.starts_with(r"\\?\") { text } else { text.replace(std::path::MAIN_SEPARATOR, "/") }
}

/// Returns whether `path` is `-`.
pub(crate) fn is_stdio(path: &Path) -> bool {
    path.as_os_str() == "-"
}

/// Returns the name of an input file for messages.
pub(crate) fn input_name(path: &Path) -> String {
    if is_stdio(path) { STANDARD_INPUT.to_string() } else { path.display().to_string() }
}

/// Reads a file, and returns its name for messages and its text.
pub(crate) fn read_input(path: &Path, kind: FileKind) -> Result<(String, String), CliError> {
    if !is_stdio(path) {
        return Ok((input_name(path), read(path, kind)?));
    }
    let read = Input::new(io::stdin().lock(), kind).text();
    let text = read.map_err(|error| stdin_error(&error, "a file"))?;
    Ok((STANDARD_INPUT.to_string(), text))
}

/// Describes an error in reading standard input, which should have held `expected`.
pub(crate) fn stdin_error(error: &io::Error, expected: &str) -> CliError {
    let remedy = match error.kind() {
        io::ErrorKind::FileTooLarge | io::ErrorKind::InvalidData => {
            return CliError(format!("cannot read {STANDARD_INPUT}: {error}"));
        }
        io::ErrorKind::OutOfMemory => "give this process more memory".to_string(),
        _ => format!("give it {expected} as text"),
    };
    CliError(format!("cannot read {STANDARD_INPUT}: {error}; {remedy}"))
}

/// Returns the model that a counterexample belongs to.
pub(crate) fn find_model<'a>(
    catalog: &'a Catalog,
    text: &str,
    source: &str,
) -> Result<&'a dyn AnyModel, FileError> {
    #[cfg(feature = "programs")]
    if splitbrain_maelstrom::is_counterexample(text) {
        let why = "open it with `maelstrom replay` or `maelstrom play`, and --bin".to_string();
        return Err(FileError::Unknown { place: source.to_string(), why });
    }
    splitbrain_page::find_model(catalog, text, source)
}

/// Fails early if the command cannot write one of its output files.
pub(crate) fn check_outputs(command: &Command) -> Result<(), CliError> {
    let mut files = Vec::new();
    for path in output_paths(command).into_iter().filter(|path| !is_stdio(path)) {
        try_to_write(&path)?;
        let file = std::fs::canonicalize(&path).or_else(|_| std::path::absolute(&path)).ok();
        if files.contains(&file) {
            let path = path.display();
            return Err(CliError(format!(
                "{path} is named for two outputs; name another file for one"
            )));
        }
        files.push(file);
    }
    Ok(())
}

/// Returns the output files that the command line names, and one file in each output directory.
fn output_paths(command: &Command) -> Vec<PathBuf> {
    let file_in = |dir: &Option<PathBuf>| dir.as_deref().map(|dir| dir.join("any"));
    let simulation = |flags: &SimulationFlags| {
        if flags.print_plan {
            return Vec::new();
        }
        vec![flags.long.report.clone(), flags.long.campaign.clone()]
    };
    let files = match command {
        Command::Simulate(simulate) => simulation(&simulate.flags),
        #[cfg(feature = "programs")]
        Command::Run(run) => simulation(&run.flags),
        #[cfg(not(feature = "programs"))]
        Command::Run(_) => vec![],
        Command::Explore(flags) => {
            vec![file_in(&flags.large.spill).filter(|_| flags.large.is_leader())]
        }
        Command::Shrink(flags) => vec![flags.out.clone()],
        Command::Explain(flags) => vec![flags.out.clone()],
        Command::Reach(flags) => vec![flags.out.clone()],
        Command::GenTests(flags) => vec![Some(flags.out.join("any"))],
        Command::Bugs(flags) => vec![file_in(&flags.save)],
        Command::List(_)
        | Command::Show(_)
        | Command::Check(_)
        | Command::Replay(_)
        | Command::Play(_)
        | Command::CheckLog(_)
        | Command::Linearize(_)
        | Command::CheckIsolation(_)
        | Command::Maelstrom(_)
        | Command::Completions(_) => vec![],
    };
    files.into_iter().flatten().collect()
}
