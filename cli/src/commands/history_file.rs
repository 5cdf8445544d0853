//! Loads the text of a history, within the limits on its size and on memory.

use std::fs::File;
use std::io::{self, BufReader, ErrorKind, Read};
use std::path::Path;

use flate2::read::MultiGzDecoder;
use splitbrain::counterexample::FileError;
use splitbrain::internal::LimitReached;
use splitbrain::internal::input::{FileKind, GZIP_MAGIC, Input};

use crate::arguments::ResourceLimits;
use crate::files::{input_name, is_stdio, stdin_error};
use crate::progress::{describe_limit, memory_limit};
use crate::session::CliError;

/// The names of the history files in a Jepsen test directory.
const HISTORY_FILES: [&str; 4] = ["history.edn", "history.edn.gz", "history.txt", "history.txt.gz"];

/// Reads a history. Returns the name of its file, and its text or the limit that it exceeds.
pub(super) fn read_history(
    path: &Path,
    resources: &ResourceLimits,
) -> Result<(String, Result<String, String>), CliError> {
    let file = if path.is_dir() && !is_stdio(path) {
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
    let (name, max) = (input_name(&file), memory_limit(resources).unwrap_or(u64::MAX));
    let decoded = if is_stdio(path) {
        decode(io::stdin(), 0, max)
    } else {
        File::open(&file).and_then(|file| decode(&file, file.metadata()?.len(), max))
    };
    match decoded {
        Ok(text) => Ok((name, Ok(text))),
        Err(error) if error.kind() == ErrorKind::QuotaExceeded => {
            Ok((name, Err(describe_limit(LimitReached::Memory(max), resources.memory.is_none()))))
        }
        Err(error) if is_stdio(path) => Err(stdin_error(&error, "a history")),
        Err(source) => Err(FileError::Unreadable { path: file, source }.into()),
    }
}

/// Decodes a source of at least `length` bytes, and decompresses it if it is gzipped.
fn decode(mut source: impl Read, length: u64, memory: u64) -> io::Result<String> {
    let mut magic = Vec::new();
    source.by_ref().take(GZIP_MAGIC.len() as u64).read_to_end(&mut magic)?;
    let source = magic.as_slice().chain(source);
    if magic != GZIP_MAGIC {
        let input = Input::new(BufReader::new(source), FileKind::History).of_length(length);
        return input.within(Some(memory)).text();
    }

    let input = Input::new(BufReader::new(MultiGzDecoder::new(source)), FileKind::History);
    input.within(Some(memory)).text().map_err(|error| {
        use ErrorKind::{FileTooLarge, OutOfMemory, QuotaExceeded};
        if matches!(error.kind(), FileTooLarge | OutOfMemory | QuotaExceeded) {
            return error;
        }
        let message = format!("it is an incomplete gzip file ({error}); copy it again");
        io::Error::new(ErrorKind::InvalidData, message)
    })
}
