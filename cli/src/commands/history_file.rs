//! Loads the text of a history, unless it is larger than the memory limit.

use std::fs::File;
use std::io::{self, ErrorKind, Read};
use std::path::Path;

use flate2::read::MultiGzDecoder;
use splitbrain::counterexample::FileError;
use splitbrain::internal::{LimitReached, decoded};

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
    let bytes = if is_stdio(path) {
        read_below(max, io::stdin(), Vec::new())
    } else {
        read_file(&file, max)
    };
    match bytes.and_then(|bytes| unpack(bytes, max)).and_then(latin1_to_utf8).and_then(decoded) {
        Ok(text) => Ok((name, Ok(text))),
        Err(error) if error.kind() == ErrorKind::FileTooLarge => {
            Ok((name, Err(describe_limit(LimitReached::Memory(max), resources.memory.is_none()))))
        }
        Err(error) if is_stdio(path) => Err(stdin_error(&error, "a history")),
        Err(source) => Err(FileError::Unreadable { path: file, source }.into()),
    }
}

fn read_file(path: &Path, max: u64) -> io::Result<Vec<u8>> {
    let (file, mut bytes) = (File::open(path)?, Vec::new());
    bytes.try_reserve_exact(file.metadata()?.len() as usize)?;
    read_below(max, file, bytes)
}

/// Reads fewer than `max` bytes. In a container no allocation fails: the process would be killed.
fn read_below(max: u64, source: impl Read, mut bytes: Vec<u8>) -> io::Result<Vec<u8>> {
    let length = source.take(max).read_to_end(&mut bytes)? as u64;
    if length < max { Ok(bytes) } else { Err(ErrorKind::FileTooLarge.into()) }
}

/// Decompresses a file if it is gzipped.
fn unpack(bytes: Vec<u8>, max: u64) -> io::Result<Vec<u8>> {
    if !bytes.starts_with(&[0x1F, 0x8B]) {
        return Ok(bytes);
    }
    read_below(max, MultiGzDecoder::new(bytes.as_slice()), Vec::new()).map_err(|error| {
        if matches!(error.kind(), ErrorKind::FileTooLarge | ErrorKind::OutOfMemory) {
            return error;
        }
        let message = format!("it is an incomplete gzip file ({error}); copy it again");
        io::Error::new(ErrorKind::InvalidData, message)
    })
}

/// Reads bytes that are not UTF-8 as Latin-1, because Java on Windows logs in a legacy encoding. A
/// replacement character would make different values equal. UTF-16 and binary files are unchanged.
fn latin1_to_utf8(bytes: Vec<u8>) -> io::Result<Vec<u8>> {
    if str::from_utf8(&bytes).is_ok() || bytes.contains(&0) {
        return Ok(bytes);
    }
    let mut text = String::new();
    text.try_reserve_exact(bytes.len() + bytes.iter().filter(|byte| !byte.is_ascii()).count())?;
    for chunk in bytes.utf8_chunks() {
        text.push_str(chunk.valid());
        text.extend(chunk.invalid().iter().copied().map(char::from));
    }
    Ok(text.into_bytes())
}
