//! Files that people name: `-` is standard input, and what is written at the end is tried at the beginning.

use std::io::{self, Read};
use std::path::{Path, PathBuf};

use splitbrain::counterexample::{decoded, read, try_to_write};

use crate::arguments::Command;
use crate::session::Problem;

/// What messages call standard input.
const STANDARD_INPUT: &str = "standard input";

/// Whether a path stands for standard input, or for standard output.
pub(crate) fn is_standard(path: &Path) -> bool {
    path.as_os_str() == "-"
}

/// What messages call a file that is read.
pub(crate) fn name_of(path: &Path) -> String {
    match is_standard(path) {
        true => STANDARD_INPUT.to_string(),
        false => path.display().to_string(),
    }
}

/// The text of a file, and what messages call it.
pub(crate) fn text_of(path: &Path) -> Result<(String, String), Problem> {
    match is_standard(path) {
        true => standard_input(decoded, "a file"),
        false => Ok((name_of(path), read(path)?)),
    }
}

/// The text that comes by standard input, and what messages call it.
pub(crate) fn standard_input(
    text: fn(Vec<u8>) -> io::Result<String>,
    what: &str,
) -> Result<(String, String), Problem> {
    let mut bytes = Vec::new();
    let read = io::stdin().read_to_end(&mut bytes).and_then(|_| text(bytes));
    let text = read.map_err(|error| {
        Problem(format!("cannot read {STANDARD_INPUT}: {error}; give it {what} as text"))
    })?;
    Ok((STANDARD_INPUT.to_string(), text))
}

/// Refuses a command that was asked to write where it cannot, before it takes its time.
pub(crate) fn try_what_is_written(command: &Command) -> Result<(), Problem> {
    for path in written(command).into_iter().filter(|path| !is_standard(path)) {
        try_to_write(&path)?;
    }
    Ok(())
}

/// The files that a command writes because they were named, one for each folder.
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
        Command::Cover(it) => vec![Some(it.out.join("any"))],
        Command::List(it) => vec![it.markdown.clone()],
        Command::Bugs(it) => {
            let tables = [&it.markdown, &it.hits, &it.guidance].map(Clone::clone);
            [inside(&it.save)].into_iter().chain(tables).collect()
        }
        Command::Show(_)
        | Command::Check(_)
        | Command::Replay(_)
        | Command::Play(_)
        | Command::Follow(_)
        | Command::Linearize(_)
        | Command::Serialize(_)
        | Command::Bench(_)
        | Command::Completions { .. } => vec![],
    };
    files.into_iter().flatten().collect()
}
