//! `linearize`: checks a recorded history for linearizability.

use std::io::{self, Read};
use std::path::Path;

use flate2::read::MultiGzDecoder;
use splitbrain::counterexample::{FileError, decoded};
use splitbrain::{Evidence, Omission};
use splitbrain_histories::objects::{Options, check_owned};
use splitbrain_histories::{Datum, value};

use super::CheckOutput;
use crate::arguments::Linearize;
use crate::files::{is_stdio, read_stdin};
use crate::print::linearize::{heading, report};
use crate::print::{Page, count};
use crate::progress::Watcher;
use crate::session::{CliError, Session};

/// Checks a history and prints the verdict.
pub(super) fn linearize(session: &mut Session<'_>, flags: &Linearize) -> Result<u8, CliError> {
    let (name, text) = read_history(&flags.history)?;
    let mut options = Options::default();
    options.object = flags.object;
    options.initial = initial(flags.initial.as_deref())?;
    options.nil_is_unknown = flags.nil_is_unknown;
    options.op_names = flags.op_names.clone();
    options.sort = flags.sort;
    options.ok_false = flags.ok_false;
    options.fail_is_refusal = flags.fail_is_refusal;
    let mut limits =
        Limits::new(Watcher::new("linearize", &flags.resources, session.progress)?, "state");
    let result = check_owned(text, &options, &mut |states| {
        if let Some(max) = flags.states.filter(|max| states >= Some(*max)) {
            limits
                .reached
                .get_or_insert(format!("reached the state limit (--states {})", count(max)));
        }
        limits.allow(states)
    });
    let reason = limits.finish().unwrap_or_default();
    let Some(result) = result.map_err(|error| CliError(format!("{name}: {error}")))? else {
        return report_incomplete_read(session, &name, "linearizable", &reason);
    };
    let mut page = Page::new(session.colour);
    let (value, code) = report(&mut page, &name, &result, &reason);
    CheckOutput { page, value, code, save_error: None }.print(session)
}

/// Applies `--time` and `--memory` to all phases of a check. A limit that was reached stays reached.
pub(super) struct Limits {
    watcher: Watcher,
    /// What the search counts.
    unit: &'static str,
    count: u64,
    reached: Option<String>,
}

impl Limits {
    pub(super) fn new(watcher: Watcher, unit: &'static str) -> Limits {
        Limits { watcher, unit, count: 0, reached: None }
    }

    /// Returns whether the check may continue. `count` is `None` outside the search.
    pub(super) fn allow(&mut self, count: Option<u64>) -> bool {
        self.count = count.unwrap_or(self.count);
        if self.reached.is_none() {
            self.reached = self.watcher.report_count(self.count, self.unit);
        }
        self.reached.is_none()
    }

    /// Clears the progress line, and returns the limit that was reached.
    pub(super) fn finish(self) -> Option<String> {
        self.reached
    }
}

/// Reports that a limit was reached before the history had been read.
pub(super) fn report_incomplete_read(
    session: &mut Session<'_>,
    name: &str,
    property: &str,
    limit: &str,
) -> Result<u8, CliError> {
    let reason = format!("{limit}, while reading the history");
    let omitted = vec![Omission::Stopped(reason.clone())];
    let verdict = Evidence { omitted, ..Evidence::default() }.verdict();
    let mut page = Page::new(session.colour);
    let mut value = heading(&mut page, &format!("{name}, {property}"), &verdict);
    page.row("why", &reason);
    value["history"] = name.into();
    value["why"] = reason.into();
    CheckOutput { page, value, code: verdict.exit_code(), save_error: None }.print(session)
}

/// Parses the value of `--initial`.
pub(super) fn initial(text: Option<&str>) -> Result<Option<Datum>, CliError> {
    text.map(value).transpose().map_err(|error| {
        CliError(format!("--initial: {error}; write one value, such as 0 or \"a\""))
    })
}

/// The names of the history files in a Jepsen test directory.
const HISTORY_FILES: [&str; 4] = ["history.edn", "history.edn.gz", "history.txt", "history.txt.gz"];

/// Reads a history, and returns the name of its file and its text.
pub(super) fn read_history(path: &Path) -> Result<(String, String), CliError> {
    if is_stdio(path) {
        return read_stdin(text, "a history");
    }
    let file = if path.is_dir() {
        let found = HISTORY_FILES.iter().map(|name| path.join(name)).find(|file| file.is_file());
        found.ok_or_else(|| {
            CliError(format!(
                "{} is a folder without history.edn and history.txt; name the folder of one \
                     test, such as store/latest, or a file",
                path.display()
            ))
        })?
    } else {
        path.to_path_buf()
    };
    match std::fs::read(&file).and_then(text) {
        Ok(text) => Ok((file.display().to_string(), text)),
        Err(source) => Err(FileError::Unreadable { path: file, source }.into()),
    }
}

/// Decodes a file, decompressing it first if it is gzipped.
fn text(bytes: Vec<u8>) -> io::Result<String> {
    if !bytes.starts_with(&[0x1F, 0x8B]) {
        return decoded(latin1_to_utf8(bytes));
    }
    let mut unpacked = Vec::new();
    MultiGzDecoder::new(bytes.as_slice()).read_to_end(&mut unpacked).map_err(|error| {
        let message = format!("it is an incomplete gzip file ({error}); copy it again");
        io::Error::new(io::ErrorKind::InvalidData, message)
    })?;
    decoded(latin1_to_utf8(unpacked))
}

/// Reads bytes that are not UTF-8 as Latin-1, because Java on Windows logs in a legacy encoding. A
/// replacement character would make different values equal. UTF-16 and binary files are unchanged.
fn latin1_to_utf8(bytes: Vec<u8>) -> Vec<u8> {
    if str::from_utf8(&bytes).is_ok() || bytes.contains(&0) {
        return bytes;
    }
    let mut text = String::with_capacity(bytes.len());
    for chunk in bytes.utf8_chunks() {
        text.push_str(chunk.valid());
        text.extend(chunk.invalid().iter().copied().map(char::from));
    }
    text.into_bytes()
}
