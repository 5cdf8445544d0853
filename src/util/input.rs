//! Turns the bytes of a file into text, within the limits for its kind of file.

use std::fs::File;
use std::io::{BufRead, BufReader, Error, ErrorKind, Result};
use std::path::Path;

use encoding_rs::{Encoding, UTF_8};
use splitbrain_text::MAX_RECORD_BYTES;

const MIB: u64 = 1 << 20;
const GIB: u64 = 1 << 30;

/// The number of bytes that are decoded at once.
const CHUNK: usize = 1 << 16;

/// The first bytes of a file that is compressed with gzip.
pub const GZIP_MAGIC: [u8; 2] = [0x1F, 0x8B];

/// What a file holds, which decides how large it may be.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum FileKind {
    /// A plan, a cluster file, or a list of hosts or nodes.
    Settings,
    /// A counterexample, a recorded run or a generated test.
    Run,
    /// A campaign or a shard of one.
    Campaign,
    /// The history of clients, after decompression.
    History,
    /// The log of a system.
    Log,
    /// The state of a node that runs on a real network.
    State,
}

impl FileKind {
    fn max_bytes(self) -> u64 {
        match self {
            // A plan has at most 10,000 faults, and TOML's parser needs up to 100 times the text.
            FileKind::Settings => 8 * MIB,
            FileKind::Run => GIB,
            FileKind::History | FileKind::Log | FileKind::State => 4 * GIB,
            // A shard has 16 bytes for each run.
            FileKind::Campaign => 16 * GIB,
        }
    }

    /// Returns the limit on a line. Other kinds of file may be a single line, and their parsers
    /// limit each record instead.
    fn max_line_bytes(self) -> Option<u64> {
        (self == FileKind::Run).then_some(64 * MIB)
    }

    /// Refuses a file of `length` bytes if that exceeds the limit.
    pub(crate) fn admit(self, length: u64) -> Result<()> {
        if length <= self.max_bytes() {
            return Ok(());
        }
        let kind = match self {
            FileKind::Settings => "a file of settings",
            FileKind::Run => "a saved run",
            FileKind::Campaign => "a campaign file",
            FileKind::History => "a history",
            FileKind::Log => "a log",
            FileKind::State => "a node's state",
        };
        Err(too_large("it", self.max_bytes(), kind))
    }
}

/// Returns the error for a `subject` that exceeds the limit for its `kind`.
pub fn too_large(subject: &str, limit: u64, kind: &str) -> Error {
    let (number, unit) = if limit < GIB { (limit / MIB, "MiB") } else { (limit / GIB, "GiB") };
    let message = format!("{subject} is larger than {number} {unit}, the limit for {kind}");
    Error::new(ErrorKind::FileTooLarge, message)
}

/// Refuses a record of a log that starts on `line`, if its `length` exceeds the limit.
#[cfg_attr(not(feature = "conformance"), expect(dead_code))]
pub(crate) fn admit_record(line: u32, length: usize) -> Result<()> {
    if length <= MAX_RECORD_BYTES {
        return Ok(());
    }
    Err(too_large(&format!("line {line}"), MAX_RECORD_BYTES as u64, "a record of a log"))
}

/// Bytes in UTF-8, or in UTF-16 with a byte order mark.
pub struct Input<'a> {
    source: Box<dyn BufRead + 'a>,
    kind: FileKind,
    /// The number of bytes, if it is known.
    length: Option<u64>,
    memory: Option<u64>,
}

/// The text of an [`Input`], without its byte order mark.
pub struct Decoded {
    /// The text, with U+FFFD for each invalid sequence of bytes.
    pub text: String,
    /// The line of the first such sequence, from 1.
    pub invalid_line: Option<usize>,
    encoding: &'static Encoding,
    is_gzip: bool,
}

impl<'a> Input<'a> {
    /// Reads from a stream.
    pub fn new(source: impl BufRead + 'a, kind: FileKind) -> Input<'a> {
        Input { source: Box::new(source), kind, length: None, memory: None }
    }

    /// Reads from a file.
    ///
    /// # Errors
    ///
    /// The file cannot be opened.
    pub fn open(path: &Path, kind: FileKind) -> Result<Input<'a>> {
        let file = File::open(path)?;
        let length = file.metadata()?.len();
        Ok(Input::new(BufReader::with_capacity(CHUNK, file), kind).of_length(length))
    }

    /// Announces the number of bytes, so that too many are refused before any is read.
    pub fn of_length(self, length: u64) -> Input<'a> {
        Input { length: Some(length), ..self }
    }

    /// Limits the memory for the text. In a container no allocation fails: the process would be
    /// killed.
    pub fn within(self, memory: Option<u64>) -> Input<'a> {
        Input { memory, ..self }
    }

    /// Returns the text.
    ///
    /// # Errors
    ///
    /// As [`lossy`](Self::lossy), or `InvalidData` if the bytes cannot be decoded.
    pub fn text(self) -> Result<String> {
        let decoded = self.decode(Invalid::Stop)?;
        match decoded.invalid_line {
            Some(line) => Err(decoded.error_at(line)),
            None => Ok(decoded.text),
        }
    }

    /// Returns the text even if some bytes are invalid. Different values may have become equal in
    /// it, so the caller must refuse any record with a replaced byte.
    ///
    /// # Errors
    ///
    /// The source fails, or the text exceeds a limit of its kind (`FileTooLarge`), that of
    /// [`within`](Self::within) (`QuotaExceeded`) or that of the system (`OutOfMemory`).
    pub fn lossy(self) -> Result<Decoded> {
        self.decode(Invalid::Replace)
    }

    fn decode(mut self, invalid: Invalid) -> Result<Decoded> {
        let (kind, memory) = (self.kind, self.memory);
        let admit = |length: u64| match kind.admit(length) {
            Ok(()) if memory.is_some_and(|max| length >= max) => {
                Err(ErrorKind::QuotaExceeded.into())
            }
            result => result,
        };
        let mut text = String::new();
        if let Some(length) = self.length {
            admit(length)?;
            text.try_reserve_exact(usize::try_from(length).unwrap_or(usize::MAX))?;
        }

        let mut decoder = UTF_8.new_decoder();
        let mut piece = String::new();
        let (mut invalid_line, mut is_gzip, mut line_start) = (None, false, 0);
        loop {
            let bytes = match self.source.fill_buf() {
                Err(error) if error.kind() == ErrorKind::Interrupted => continue,
                bytes => bytes?,
            };
            let bytes = &bytes[..bytes.len().min(CHUNK)];
            let is_end = bytes.is_empty();
            is_gzip |= text.is_empty() && bytes.starts_with(&GZIP_MAGIC);

            piece.clear();
            piece.reserve(decoder.max_utf8_buffer_length(bytes.len()).expect("a chunk is small"));
            let (_, read, has_replaced) = decoder.decode_to_string(bytes, &mut piece, is_end);
            self.source.consume(read);

            let start = text.len();
            admit((start + piece.len()) as u64)?;
            text.try_reserve(piece.len())?;
            text.push_str(&piece);

            let line_at = |offset: usize| text[..offset].matches('\n').count() + 1;
            if has_replaced && invalid_line.is_none() {
                let offset = piece.find(char::REPLACEMENT_CHARACTER).unwrap_or(0);
                invalid_line = Some(line_at(start + offset));
            }
            if let Some(max) = kind.max_line_bytes() {
                // Any other line of the piece is shorter than a chunk, or continues in the next.
                let line_end = start + piece.find('\n').unwrap_or(piece.len());
                if (line_end - line_start) as u64 > max {
                    let line = format!("line {}", line_at(line_start));
                    return Err(too_large(&line, max, "a line of a saved run"));
                }
                line_start = piece.rfind('\n').map_or(line_start, |end| start + end + 1);
            }

            if is_end || has_replaced && invalid == Invalid::Stop {
                return Ok(Decoded { text, invalid_line, encoding: decoder.encoding(), is_gzip });
            }
        }
    }
}

/// What happens at bytes that cannot be decoded.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Invalid {
    Stop,
    Replace,
}

impl Decoded {
    /// Returns whether the bytes were read as UTF-8.
    pub fn is_utf_8(&self) -> bool {
        self.encoding == UTF_8
    }

    /// Returns the error for a `line` that cannot be decoded.
    pub fn error_at(&self, line: usize) -> Error {
        let message = if self.is_gzip {
            "it is compressed with gzip; unpack it first (gunzip)".to_string()
        } else {
            let encoding = self.encoding.name();
            format!("line {line} is not valid {encoding}; change the file's encoding to UTF-8")
        };
        Error::new(ErrorKind::InvalidData, message)
    }
}

#[cfg(test)]
mod tests {
    use std::io::{Read, repeat};

    use super::*;

    /// Decodes `bytes` one at a time, as a pipe may deliver them.
    fn trickled(bytes: &[u8]) -> Decoded {
        Input::new(BufReader::with_capacity(1, bytes), FileKind::Run).lossy().expect("it is small")
    }

    #[test]
    fn a_mark_selects_the_encoding() {
        let text = "a\n東😀";
        let units = || "\u{feff}".encode_utf16().chain(text.encode_utf16());
        for bytes in [
            text.as_bytes().to_vec(),
            format!("\u{feff}{text}").into_bytes(),
            units().flat_map(u16::to_le_bytes).collect(),
            units().flat_map(u16::to_be_bytes).collect(),
        ] {
            let whole = trickled(&bytes);
            assert_eq!((whole.text.as_str(), whole.invalid_line), (text, None));
            assert_eq!(trickled(&bytes[..bytes.len() - 1]).invalid_line, Some(2));
        }
    }

    #[test]
    fn a_replacement_character_in_the_file_is_valid() {
        assert_eq!(trickled("\u{fffd}".as_bytes()).invalid_line, None);
    }

    #[test]
    fn a_file_may_have_exactly_the_size_of_its_limit() {
        let read = |length| {
            let input = Input::new(BufReader::new(repeat(b' ').take(length)), FileKind::Settings);
            input.text().map(|text| text.len() as u64).map_err(|error| error.kind())
        };
        assert_eq!(read(8 * MIB), Ok(8 * MIB));
        assert_eq!(read(8 * MIB + 1), Err(ErrorKind::FileTooLarge));
        assert_eq!(read(u64::MAX), Err(ErrorKind::FileTooLarge));
    }
}
