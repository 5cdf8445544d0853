//! The text of a log's file. A large file of lines stays on disk, and is read as a stream.

use std::borrow::Cow;
use std::fs::File;
use std::hash::Hasher;
use std::io::{self, BufRead, BufReader, ErrorKind, Read, Seek, SeekFrom};
use std::path::Path;
use std::sync::{Arc, Mutex, PoisonError};

use splitbrain_text::MAX_RECORD_BYTES;

use super::log_records::{LogRecord, is_json_lines, items, parse_line};
use crate::util::input::{Decoded, FileKind, Input, admit_record};

/// The size up to which a file is read whole. That much of a larger file decides its format.
const MAX_IN_MEMORY: u64 = 1 << 20;

/// Where the text of a file is.
#[derive(Clone, Debug)]
pub(super) enum LogSource {
    Text(String),
    /// An open file, with its length when it was opened. Later lines are not read.
    Disk(Arc<Mutex<File>>, u64),
    /// A file that cannot be streamed, and does not fit in memory.
    TooLarge,
}

/// Why a log was not read to its end.
pub(super) enum LogError {
    /// The error message for a log that is invalid or unreadable.
    Invalid(String),
    /// The limit that was reached, and the number of lines that were read before.
    Stopped(String, usize),
}

impl From<String> for LogError {
    fn from(reason: String) -> LogError {
        LogError::Invalid(reason)
    }
}

/// The location of a record's text in its file, and a checksum that detects changes to it.
#[derive(Clone, Copy)]
pub(super) struct TextRange {
    offset: u64,
    length: u32,
    checksum: u32,
}

impl TextRange {
    pub(super) fn from_record(record: &LogRecord<'_>) -> TextRange {
        let LogRecord { text, offset, .. } = *record;
        TextRange { offset, length: text.len() as u32, checksum: checksum(text.as_bytes()) }
    }
}

fn checksum(bytes: &[u8]) -> u32 {
    let mut hasher = rustc_hash::FxHasher::default();
    hasher.write(bytes);
    hasher.finish() as u32
}

/// Reads a shared file from a position of its own.
struct FileCursor<'a>(&'a Mutex<File>, u64);

impl Read for FileCursor<'_> {
    fn read(&mut self, bytes: &mut [u8]) -> io::Result<usize> {
        let mut file = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        file.seek(SeekFrom::Start(self.1))?;
        let read = file.read(bytes)?;
        self.1 += read as u64;
        Ok(read)
    }
}

const CHANGED: &str = "it changed during the check; check a copy of it";

impl LogSource {
    /// Opens a file. If it cannot be streamed, its text may take `memory` bytes.
    pub(super) fn open(path: &Path, memory: Option<u64>) -> io::Result<LogSource> {
        let mut file = File::open(path)?;
        let metadata = file.metadata()?;
        FileKind::Log.admit(metadata.len())?;
        if metadata.is_file() && metadata.len() > MAX_IN_MEMORY {
            let head = BufReader::new((&file).take(MAX_IN_MEMORY));
            let head = Input::new(head, FileKind::Log).lossy()?;
            let text = head.text.trim_start();
            let ends_lines_with_return = text.contains('\r') && !text.contains('\n');
            if head.is_utf_8() && !text.is_empty() && !ends_lines_with_return && is_json_lines(text)
            {
                return Ok(LogSource::Disk(Arc::new(Mutex::new(file)), metadata.len()));
            }
            file.rewind()?;
        }
        let input = Input::new(BufReader::new(file), FileKind::Log).of_length(metadata.len());
        LogSource::read_all(input.within(memory))
    }

    pub(super) fn read_all(input: Input<'_>) -> io::Result<LogSource> {
        use ErrorKind::{OutOfMemory, QuotaExceeded};
        match input.text() {
            Err(error) if matches!(error.kind(), OutOfMemory | QuotaExceeded) => {
                Ok(LogSource::TooLarge)
            }
            text => text.map(LogSource::Text),
        }
    }

    /// Calls `visit` with each record, in order. `name` identifies the file in errors.
    pub(super) fn visit(
        &self,
        name: &str,
        visit: &mut dyn FnMut(LogRecord<'_>) -> Result<(), LogError>,
    ) -> Result<(), LogError> {
        let unreadable = |error: io::Error| match error.kind() {
            ErrorKind::OutOfMemory => {
                LogError::Stopped(format!("out of memory, reading {name}"), 0)
            }
            _ => LogError::Invalid(format!("cannot read {name}: {error}")),
        };
        let visit = &mut |record: LogRecord<'_>| {
            admit_record(record.line, record.text.len()).map_err(unreadable)?;
            visit(record)
        };
        let mut offset = 0;
        match self {
            LogSource::TooLarge => return Err(unreadable(ErrorKind::OutOfMemory.into())),
            LogSource::Text(text) if is_json_lines(text) => {
                let end = if text.contains('\n') { '\n' } else { '\r' };
                for (line, number) in text.split_inclusive(end).zip(1..) {
                    parse_line(line, number, offset, end).map_or(Ok(()), &mut *visit)?;
                    offset += line.len() as u64;
                }
            }
            LogSource::Text(text) => {
                items(text).map_err(|reason| format!("{name}, {reason}"))?.try_for_each(visit)?;
            }
            LogSource::Disk(file, length) => {
                let mut reader = BufReader::new(FileCursor(file, 0).take(*length));
                let mut bytes = Vec::new();
                let mut number = 0;
                while offset < *length {
                    read_line(&mut reader, &mut bytes).map_err(unreadable)?;
                    number += 1;
                    admit_record(number, bytes.strip_suffix(b"\n").unwrap_or(&bytes).len())
                        .map_err(unreadable)?;
                    let line = decode(&bytes).map_err(unreadable)?;
                    if line.invalid_line.is_some() || !line.is_utf_8() {
                        return Err(unreadable(line.error_at(number as usize)));
                    }
                    // The text starts after a byte order mark, if the line has one.
                    offset += bytes.len() as u64;
                    let start = offset - line.text.len() as u64;
                    parse_line(&line.text, number, start, '\n').map_or(Ok(()), &mut *visit)?;
                }
            }
        }
        Ok(())
    }

    /// Returns the text of a record that was visited.
    pub(super) fn text(&self, range: TextRange) -> io::Result<Cow<'_, str>> {
        let length = range.length as usize;
        let file = match self {
            LogSource::Text(text) => return Ok(text[range.offset as usize..][..length].into()),
            LogSource::Disk(file, _) => file,
            LogSource::TooLarge => return Err(ErrorKind::OutOfMemory.into()),
        };
        let mut bytes = Vec::with_capacity(length);
        FileCursor(file, range.offset).take(length as u64).read_to_end(&mut bytes)?;
        if bytes.len() != length || checksum(&bytes) != range.checksum {
            return Err(io::Error::other(CHANGED));
        }
        Ok(Cow::Owned(decode(&bytes)?.text))
    }
}

fn decode(bytes: &[u8]) -> io::Result<Decoded> {
    Input::new(bytes, FileKind::Log).lossy()
}

/// Replaces `bytes` with the next line, which must exist. Of a line that exceeds the limit on a
/// record, it reads only enough to show that. A line that does not fit in memory is an error.
fn read_line(reader: &mut impl BufRead, bytes: &mut Vec<u8>) -> io::Result<()> {
    const CHUNK: usize = 1 << 16;
    bytes.clear();
    while bytes.last() != Some(&b'\n') && bytes.len() <= MAX_RECORD_BYTES {
        bytes.try_reserve(CHUNK)?;
        if reader.take(CHUNK as u64).read_until(b'\n', bytes)? == 0 {
            break;
        }
    }
    if bytes.is_empty() { Err(io::Error::other(CHANGED)) } else { Ok(()) }
}
