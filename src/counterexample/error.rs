//! Errors in reading and writing counterexample files.

use std::path::PathBuf;

use splitbrain_text::{json_advice, shortened};

use super::{FORMAT, VERSION, files};
use crate::util::shape::MAX_DEPTH;

/// An error in reading or writing a counterexample file.
#[derive(Debug, thiserror::Error)]
pub enum FileError {
    /// The file cannot be read.
    #[error("cannot read {}: {source}{}", path.display(), files::hint(source))]
    Unreadable {
        /// The file.
        path: PathBuf,
        /// The I/O error.
        source: std::io::Error,
    },
    /// The file cannot be written.
    #[error("cannot write {}: {source}; nothing was written", path.display())]
    Unwritable {
        /// The file.
        path: PathBuf,
        /// The I/O error.
        source: std::io::Error,
    },
    /// The file is not JSON, or a field is missing or has the wrong type.
    #[error(
        "{place}, line {line}, column {column}: {what}; expected a counterexample as described \
         by docs/counterexample.schema.json: fix the file, or save the counterexample again"
    )]
    Malformed {
        /// The file.
        place: String,
        /// The line, from 1.
        line: usize,
        /// The column, from 1.
        column: usize,
        /// What is wrong there.
        what: String,
    },
    /// The file is JSON in another format.
    #[error(
        "{place} is not a counterexample: its field `format` says `{}`, expected \
         `{FORMAT}`; name a file saved by splitbrain",
        shortened(found)
    )]
    OtherFormat {
        /// The file.
        place: String,
        /// The value of `format`.
        found: String,
    },
    /// The file is from a newer release, or has a version that does not exist.
    #[error("{place}: {}", other_version(*found))]
    OtherVersion {
        /// The file.
        place: String,
        /// The value of `version`.
        found: u64,
    },
    /// A step is impossible regardless of the protocol's behaviour.
    #[error(
        "{place}, step {step} ({}) is impossible: {why}; fix or remove that step",
        shortened(text)
    )]
    ImpossibleStep {
        /// The file.
        place: String,
        /// The step, from 1.
        step: usize,
        /// A description of the step.
        text: String,
        /// Why it is impossible.
        why: String,
    },
    /// Any other error, such as an unknown name.
    #[error("{place}: {}", shortened(why))]
    Unknown {
        /// The file.
        place: String,
        /// The error message.
        why: String,
    },
}

/// Says why a file of this version cannot be read.
pub(super) fn other_version(found: u64) -> String {
    if found < VERSION.into() {
        return format!("its `version` is {found}, but the first version of the format is 1");
    }
    format!(
        "it is from a newer release of splitbrain: it has version {found} of the format, and this \
         release reads up to version {VERSION}; upgrade splitbrain, or find the counterexample again"
    )
}

/// Returns the message of a JSON error without its position.
pub fn what_is_wrong(error: &serde_json::Error) -> String {
    if is_too_deep(error) {
        return format!("it reaches the limit of {MAX_DEPTH} levels of nesting");
    }
    let message = error.to_string();
    let message = shortened(message.split(" at line ").next().unwrap_or_default());
    if error.is_eof() { format!("{message}; is the file cut off?") } else { message }
}

/// Like [`what_is_wrong`], but names the cause of a common syntax error in `text`.
pub fn what_is_wrong_in(text: &str, error: &serde_json::Error) -> String {
    let advice = json_advice(text, error.line(), error.column()).filter(|_| error.is_syntax());
    advice.map_or_else(|| what_is_wrong(error), str::to_string)
}

/// Returns whether `serde_json` has reached its limit on nesting, which is [`MAX_DEPTH`].
pub(crate) fn is_too_deep(error: &serde_json::Error) -> bool {
    error.to_string().starts_with("recursion limit exceeded")
}

/// Like [`what_is_wrong`], for a saved value of one of the protocol's own types. If the error
/// suggests that the type has changed, the message names the serde attribute that keeps old files
/// loading.
pub fn what_has_changed(error: &serde_json::Error) -> String {
    const RENAMED: &str = "if it was renamed, add `#[serde(alias = \"OLD_NAME\")]` to it";
    const ADDED: &str = "if a field was added, mark it `#[serde(default)]`";
    let message = what_is_wrong(error);
    let starts = |prefix: &str| message.starts_with(prefix);
    if starts("missing field") {
        format!("{message} ({ADDED}; {RENAMED})")
    } else if starts("unknown field") || starts("unknown variant") {
        let old = message.split('`').nth(1).unwrap_or("OLD_NAME");
        format!("{message} ({})", RENAMED.replace("OLD_NAME", old))
    } else if starts("invalid length")
        && (message.contains("struct ") || message.contains(" variant "))
    {
        format!("{message} ({ADDED})")
    } else {
        message
    }
}
