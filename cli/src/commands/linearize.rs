//! `linearize`: checks a recorded history for linearizability.

use std::io::{self, Read};
use std::path::Path;

use flate2::read::MultiGzDecoder;
use splitbrain::counterexample::{FileError, decoded};
use splitbrain::{Evidence, Omission};
use splitbrain_histories::objects::{Options, check_owned};
use splitbrain_histories::{Datum, value};

use super::Answer;
use crate::arguments::Linearize;
use crate::files::{is_standard, standard_input};
use crate::print::linearize::{heading, report};
use crate::print::{Page, count};
use crate::progress::Watch;
use crate::session::{Problem, Session};

/// Checks a history and prints the verdict.
pub(super) fn linearize(session: &mut Session<'_>, asked: &Linearize) -> Result<u8, Problem> {
    let (name, text) = text_of(&asked.history)?;
    let mut options = Options::default();
    options.object = asked.object;
    options.initial = initial(asked.initial.as_deref())?;
    options.nil_is_unknown = asked.nil_is_unknown;
    options.op_names = asked.op_names.clone();
    options.sort = asked.sort;
    options.ok_false = asked.ok_false;
    options.fail_is_refusal = asked.fail_is_refusal;
    let mut limits =
        Limits::new(Watch::new("linearize", &asked.resources, session.progress)?, "state");
    let checked = check_owned(text, &options, &mut |states| {
        if let Some(most) = asked.states.filter(|most| states >= Some(*most)) {
            limits
                .reached
                .get_or_insert(format!("reached the state limit (--states {})", count(most)));
        }
        limits.allow(states)
    });
    let why = limits.finish().unwrap_or_default();
    let Some(checked) = checked.map_err(|misread| Problem(format!("{name}: {misread}")))? else {
        return stopped_reading(session, &name, "linearizable", &why);
    };
    let mut page = Page::new(session.colour);
    let (value, code) = report(&mut page, &name, &checked, &why);
    Answer { page, value, code, unsaved: None }.print(session)
}

/// Applies `--time` and `--memory` to all phases of a check. A limit that was reached stays reached.
pub(super) struct Limits {
    watch: Watch,
    /// What the search counts.
    unit: &'static str,
    count: u64,
    reached: Option<String>,
}

impl Limits {
    pub(super) fn new(watch: Watch, unit: &'static str) -> Limits {
        Limits { watch, unit, count: 0, reached: None }
    }

    /// Returns whether the check may continue. `count` is `None` outside the search.
    pub(super) fn allow(&mut self, count: Option<u64>) -> bool {
        self.count = count.unwrap_or(self.count);
        if self.reached.is_none() {
            self.reached = self.watch.report_count(self.count, self.unit);
        }
        self.reached.is_none()
    }

    /// Clears the progress line, and returns the limit that was reached.
    pub(super) fn finish(self) -> Option<String> {
        self.reached
    }
}

/// Reports that a limit was reached before the history had been read.
pub(super) fn stopped_reading(
    session: &mut Session<'_>,
    name: &str,
    property: &str,
    limit: &str,
) -> Result<u8, Problem> {
    let why = format!("{limit}, while reading the history");
    let omitted = vec![Omission::Stopped(why.clone())];
    let verdict = Evidence { omitted, ..Evidence::default() }.verdict();
    let mut page = Page::new(session.colour);
    let mut value = heading(&mut page, &format!("{name}, {property}"), &verdict);
    page.row("why", &why);
    value["history"] = name.into();
    value["why"] = why.into();
    Answer { page, value, code: verdict.exit_code(), unsaved: None }.print(session)
}

/// Parses the value of `--initial`.
pub(super) fn initial(text: Option<&str>) -> Result<Option<Datum>, Problem> {
    text.map(value).transpose().map_err(|misread| {
        Problem(format!("--initial: {misread}; write one value, such as 0 or \"a\""))
    })
}

/// The names of the history files in a Jepsen test directory.
const KEPT: [&str; 4] = ["history.edn", "history.edn.gz", "history.txt", "history.txt.gz"];

/// Reads a history, and returns the name of its file and its text.
pub(super) fn text_of(path: &Path) -> Result<(String, String), Problem> {
    if is_standard(path) {
        return standard_input(text, "a history");
    }
    let file = match path.is_dir() {
        false => path.to_path_buf(),
        true => {
            let kept = KEPT.iter().map(|name| path.join(name)).find(|file| file.is_file());
            kept.ok_or_else(|| {
                Problem(format!(
                    "{} is a folder without history.edn and history.txt; name the folder of one \
                     test, such as store/latest, or a file",
                    path.display()
                ))
            })?
        }
    };
    match std::fs::read(&file).and_then(text) {
        Ok(text) => Ok((file.display().to_string(), text)),
        Err(source) => Err(FileError::Unreadable { path: file, source }.into()),
    }
}

/// Decodes a file, decompressing it first if it is gzipped.
fn text(bytes: Vec<u8>) -> io::Result<String> {
    if !bytes.starts_with(&[0x1F, 0x8B]) {
        return decoded(with_latin_1(bytes));
    }
    let mut unpacked = Vec::new();
    MultiGzDecoder::new(bytes.as_slice()).read_to_end(&mut unpacked).map_err(|error| {
        let what = format!("it is an incomplete gzip file ({error}); copy it again");
        io::Error::new(io::ErrorKind::InvalidData, what)
    })?;
    decoded(with_latin_1(unpacked))
}

/// Reads bytes that are not UTF-8 as Latin-1, because Java on Windows logs in a legacy encoding. A
/// replacement character would make different values equal. UTF-16 and binary files are unchanged.
fn with_latin_1(bytes: Vec<u8>) -> Vec<u8> {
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
