//! The **archive**: all states of a search on disk, in the order found.
//!
//! It is an append-only file of records, each with its length and checksum. A record holds a block
//! of states or a checkpoint. A kill or a full disk leaves an incomplete last record, which loses
//! only the work after the last checkpoint. A file with a wrong checksum is refused as damaged. So
//! is one with a missing, repeated or foreign record: each checkpoint starts with a digest of all
//! records before it.
//!
//! A sleep set is larger than a key, and is needed only until its state is expanded. Sleep sets are
//! therefore kept in two separate files, which even and odd levels overwrite in turn.

use std::fs::{self, File};
use std::io::{self, Read, Seek, SeekFrom, Write};
use std::ops::Range;
use std::path::{Path, PathBuf};

use crate::explore::packed::large::block::{BlockSummary, StateBlock};
use crate::explore::packed::large::checkpoint::Checkpoint;
use crate::explore::packed::large::encoding::{try_value, value_part};
use crate::util::checksum::checksum;
use crate::util::folder::sync_dir;
use crate::util::lists::SharedSort;
use crate::util::shell;
use crate::util::words::pluralize;

/// The first byte of a record says what it holds.
const STATES: u8 = 1;
const CHECKPOINT: u8 = 2;

/// The bytes before a record: its length, its checksum, and the checksum of those two. Without the
/// last, a damaged length would look like an incomplete record.
const HEADER_LEN: u64 = 24;

const STATES_EXTENSION: &str = "states";

/// The file extensions: one for the states, and two for the sleep sets.
const EXTENSIONS: [&str; 3] = [STATES_EXTENSION, "even", "odd"];

/// A file of records.
struct RecordFile {
    file: File,
    /// The offset of the next record.
    end: u64,
}

/// What a file holds at some offset.
enum RecordAt {
    /// A record, with its checksum.
    Complete(Vec<u8>, u64),
    /// The end of the file, or the start of a record that was never finished.
    Incomplete,
    Damaged,
}

fn encode_header(len: u64, sum: u64) -> [[u8; 8]; 3] {
    let [len, sum] = [len, sum].map(u64::to_le_bytes);
    [len, sum, checksum([len, sum].as_flattened()).to_le_bytes()]
}

/// Returns the digest of the records that had `digest`, followed by one with the checksum `sum`.
fn chain_digest(digest: u64, sum: u64) -> u64 {
    checksum([digest, sum].map(u64::to_le_bytes).as_flattened())
}

impl RecordFile {
    /// Appends a record, and returns its offset and its checksum.
    fn append(&mut self, record: &[u8]) -> io::Result<(u64, u64)> {
        let offset = self.end;
        let sum = checksum(record);
        self.file.seek(SeekFrom::Start(offset))?;
        self.file.write_all(encode_header(record.len() as u64, sum).as_flattened())?;
        self.file.write_all(record)?;
        self.end += HEADER_LEN + record.len() as u64;
        Ok((offset, sum))
    }

    fn read(&self, offset: u64) -> io::Result<RecordAt> {
        let mut file = &self.file;
        let mut header = [[0; 8]; 3];
        let Some(remaining) = file.metadata()?.len().checked_sub(offset.saturating_add(HEADER_LEN))
        else {
            return Ok(RecordAt::Incomplete);
        };
        file.seek(SeekFrom::Start(offset))?;
        file.read_exact(header.as_flattened_mut())?;
        let [len, sum, _] = header.map(u64::from_le_bytes);
        if len == 0 || header != encode_header(len, sum) {
            return Ok(RecordAt::Damaged);
        }
        if len > remaining {
            return Ok(RecordAt::Incomplete);
        }
        let mut record = vec![0; len as usize];
        file.read_exact(&mut record)?;
        Ok(if checksum(&record) == sum {
            RecordAt::Complete(record, sum)
        } else {
            RecordAt::Damaged
        })
    }
}

/// What a file of states holds up to its last checkpoint.
#[derive(Default)]
struct ArchiveContents {
    end: u64,
    depth: u32,
    blocks: Vec<(usize, u64)>,
    checkpoints: Vec<u64>,
    summary: BlockSummary,
    digest: u64,
}

impl ArchiveContents {
    /// Reads the whole file without changing it. The error for a damaged file says how to proceed.
    fn scan(path: &Path) -> io::Result<ArchiveContents> {
        let unreadable = |error| read_error(path, &error);
        let records = RecordFile { file: File::open(path).map_err(unreadable)?, end: 0 };
        let mut contents = ArchiveContents::default();
        let mut offset = 0;
        let mut summary = BlockSummary::default();
        let mut depth = 0;
        let mut digest = 0_u64;
        loop {
            let damaged =
                |contents: &ArchiveContents| io::Error::other(contents.damaged(path, offset));
            let (record, sum) = match records.read(offset).map_err(unreadable)? {
                RecordAt::Complete(record, sum) => (record, sum),
                RecordAt::Incomplete => break,
                RecordAt::Damaged => return Err(damaged(&contents)),
            };
            let next = offset + HEADER_LEN + record.len() as u64;
            let before = digest.to_le_bytes();
            digest = chain_digest(digest, sum);
            match &record[..] {
                [STATES, rest @ ..] => {
                    let (block, sleep) = decode_block(rest).ok_or_else(|| damaged(&contents))?;
                    contents.blocks.push((summary.states, offset));
                    summary.add(&block).ok_or_else(|| damaged(&contents))?;
                    depth = sleep.map_or(depth, |location| location.depth);
                }
                [CHECKPOINT, rest @ ..] => {
                    let checkpoint: Option<Checkpoint> =
                        rest.strip_prefix(&before).and_then(|mut rest| try_value(&mut rest));
                    if !checkpoint.is_some_and(|checkpoint| checkpoint.can_follow(&summary)) {
                        return Err(damaged(&contents));
                    }
                    contents.checkpoints.push(offset);
                    contents.summary.clone_from(&summary);
                    contents.end = next;
                    contents.depth = depth;
                    contents.digest = digest;
                }
                _ => return Err(damaged(&contents)),
            }
            offset = next;
        }
        contents.blocks.retain(|(first, _)| *first < contents.summary.states);
        Ok(contents)
    }

    fn damaged(&self, path: &Path, offset: u64) -> String {
        let file = path.display().to_string();
        let action = match self.summary.states {
            0 => "start that search again, as no checkpoint precedes the damage".to_string(),
            states => {
                format!("resume from the last good checkpoint ({})", pluralize(states, "state"))
            }
        };
        format!(
            "{file} is damaged in the record at byte {offset}; nothing was changed. Restore it from a \
             copy, or, to {action}, run `truncate -s {} {}` and repeat the command",
            self.end,
            shell::path(&file)
        )
    }
}

/// Returns the files of states in `dir`. One exploration may keep several.
pub(super) fn archives_in(dir: &Path) -> Vec<PathBuf> {
    let paths = fs::read_dir(dir).into_iter().flatten().flatten().map(|file| file.path());
    let mut paths: Vec<_> = paths
        .filter(|path| path.extension().is_some_and(|extension| extension == STATES_EXTENSION))
        .collect();
    paths.shared_sort();
    paths
}

/// Checks every archive in `dir` for damage, and changes nothing.
pub(super) fn verify(dir: &Path) -> io::Result<()> {
    archives_in(dir).iter().try_for_each(|path| ArchiveContents::scan(path).map(drop))
}

/// The location of a block's sleep sets.
struct SleepLocation {
    /// The depth of the block, whose parity selects the file.
    depth: u32,
    offset: u64,
    /// The checksum of the record.
    sum: u64,
}

/// All states of a search, on disk.
pub(crate) struct Archive {
    dir: PathBuf,
    records: RecordFile,
    sleep: [RecordFile; 2],
    /// The depth of the last states whose sleep sets were written.
    depth: u32,
    /// By block: the number of its first state, and its offset.
    blocks: Vec<(usize, u64)>,
    checkpoints: Vec<u64>,
    states: usize,
    /// The digest of all records in the file of states.
    digest: u64,
    /// Whether the file may still hold bytes after its last checkpoint, from an earlier process.
    has_stale_tail: bool,
}

impl Archive {
    /// Creates an empty archive. Its files are unlinked, so they vanish however the process ends.
    pub(super) fn temporary(dir: &Path) -> io::Result<Archive> {
        Archive::from_files(dir, &|_| tempfile::tempfile_in(dir))
    }

    /// Opens the archive called `name` as it was at its last checkpoint; it is empty if it has
    /// none. The work after that checkpoint stays in the file until the first write. Also returns a
    /// summary of its states.
    pub(super) fn open(dir: &Path, name: &str) -> io::Result<(Archive, BlockSummary)> {
        let path = |extension: &str| dir.join(format!("{name}.{extension}"));
        let mut archive = Archive::from_files(dir, &|extension| open_or_create(&path(extension)))?;
        sync_dir(dir).map_err(|error| Unwritable::error(dir, error))?;
        let ArchiveContents { end, depth, blocks, checkpoints, summary, digest } =
            ArchiveContents::scan(&path(STATES_EXTENSION))?;
        archive.records.end = end;
        archive.has_stale_tail = true;
        let states = summary.states;
        Ok((Archive { depth, blocks, checkpoints, states, digest, ..archive }, summary))
    }

    fn from_files(dir: &Path, open: &dyn Fn(&str) -> io::Result<File>) -> io::Result<Archive> {
        let [records, even, odd] = EXTENSIONS.map(|extension| {
            let file = fs::create_dir_all(dir).and_then(|()| open(extension));
            let file = file.and_then(|file| Ok(RecordFile { end: file.metadata()?.len(), file }));
            file.map_err(|error| Unwritable::error(dir, error))
        });
        Ok(Archive {
            dir: dir.to_path_buf(),
            records: records?,
            sleep: [even?, odd?],
            depth: 0,
            blocks: Vec::new(),
            checkpoints: Vec::new(),
            states: 0,
            digest: 0,
            has_stale_tail: false,
        })
    }

    /// Adds a record to the file of states, and returns its offset.
    fn append(&mut self, record: &[u8]) -> io::Result<u64> {
        if self.has_stale_tail {
            self.records.file.set_len(self.records.end)?;
            self.has_stale_tail = false;
        }
        let (offset, sum) = self.records.append(record)?;
        self.digest = chain_digest(self.digest, sum);
        Ok(offset)
    }

    /// Returns the number of states.
    pub(crate) fn len(&self) -> usize {
        self.states
    }

    /// Returns its size in memory, in bytes.
    pub(crate) fn bytes(&self) -> usize {
        self.blocks.capacity() * size_of::<(usize, u64)>()
    }

    /// Appends a block of states at the given depth.
    pub(super) fn add(&mut self, block: StateBlock, depth: u32) -> io::Result<()> {
        self.write(block, depth).map_err(|error| Unwritable::error(&self.dir, error))
    }

    fn write(&mut self, mut block: StateBlock, depth: u32) -> io::Result<()> {
        let sleep = std::mem::take(&mut block.sleep);
        let mut location = None;
        if !sleep.is_empty() {
            let file = &mut self.sleep[depth as usize % 2];
            if std::mem::replace(&mut self.depth, depth) != depth {
                file.end = 0;
            }
            let (offset, sum) = file.append(&sleep)?;
            location = Some(SleepLocation { depth, offset, sum });
        }
        let offset = self.append(&encode_block(&block, location))?;
        self.blocks.push((self.states, offset));
        self.states += block.states;
        Ok(())
    }

    /// Appends a checkpoint, and syncs the file.
    pub(super) fn add_checkpoint(&mut self, checkpoint: &[u8], miss_log: &[u8]) -> io::Result<()> {
        let digest = self.digest.to_le_bytes();
        let written = self.append(&[&[CHECKPOINT], &digest[..], checkpoint, miss_log].concat());
        let synced = written.and_then(|offset| self.records.file.sync_data().map(|()| offset));
        self.checkpoints.push(synced.map_err(|error| Unwritable::error(&self.dir, error))?);
        Ok(())
    }

    /// Returns the checkpoints, oldest first.
    pub(super) fn checkpoints(&self) -> impl Iterator<Item = io::Result<Vec<u8>>> {
        self.checkpoints
            .iter()
            .map(|&offset| Ok(self.record(offset)?.split_off(1 + size_of::<u64>())))
    }

    /// Returns the blocks that hold these states, each with the number of its first state.
    pub(super) fn blocks(
        &self,
        states: Range<usize>,
        with_sleep: bool,
    ) -> impl Iterator<Item = io::Result<(usize, StateBlock)>> {
        let after = |state: usize| self.blocks.partition_point(|(first, _)| *first <= state);
        let blocks = if states.is_empty() {
            &[]
        } else {
            &self.blocks[after(states.start) - 1..after(states.end - 1)]
        };
        blocks.iter().map(move |&(first, offset)| Ok((first, self.block(offset, with_sleep)?)))
    }

    fn block(&self, offset: u64, with_sleep: bool) -> io::Result<StateBlock> {
        let (mut block, location) =
            decode_block(&self.record(offset)?[1..]).expect("a checked block");
        // A later level may have overwritten it before the search was killed.
        if let Some(SleepLocation { depth, offset, sum }) = location.filter(|_| with_sleep)
            && let Ok(RecordAt::Complete(sleep, found)) =
                self.sleep[depth as usize % 2].read(offset)
            && found == sum
        {
            block.sleep = sleep;
        }
        Ok(block)
    }

    fn record(&self, offset: u64) -> io::Result<Vec<u8>> {
        let record = self.records.read(offset).and_then(|record| match record {
            RecordAt::Complete(record, _) => Ok(record),
            RecordAt::Incomplete | RecordAt::Damaged => {
                Err(io::Error::other("the data on disk differs from what was written"))
            }
        });
        record.map_err(|error| read_error(&self.dir, &error))
    }
}

/// Returns the record of a block.
fn encode_block(block: &StateBlock, location: Option<SleepLocation>) -> Vec<u8> {
    let location = location.map(|SleepLocation { depth, offset, sum }| (depth, (offset, sum)));
    let mut record = vec![STATES];
    block.put(&mut record);
    record.extend(value_part(&location));
    record
}

/// Decodes what follows the first byte of a block's record.
fn decode_block(mut record: &[u8]) -> Option<(StateBlock, Option<SleepLocation>)> {
    let block = StateBlock::try_take(&mut record)?;
    let location: Option<_> = try_value(&mut record)?;
    Some((block, location.map(|(depth, (offset, sum))| SleepLocation { depth, offset, sum })))
}

/// Opens a file for reading and writing, and creates it if needed.
pub(super) fn open_or_create(path: &Path) -> io::Result<File> {
    File::options().read(true).write(true).create(true).truncate(false).open(path)
}

/// Adds the folder to an error.
fn read_error(dir: &Path, error: &io::Error) -> io::Error {
    io::Error::other(format!("the search cannot read {}: {error}", dir.display()))
}

/// An error in writing to the folder of a search.
#[derive(Debug, thiserror::Error)]
#[error("the search cannot write to {}: {error}", dir.display())]
pub(in crate::explore::packed) struct Unwritable {
    dir: PathBuf,
    error: io::Error,
}

impl Unwritable {
    pub(super) fn error(dir: &Path, error: io::Error) -> io::Error {
        io::Error::other(Unwritable { dir: dir.to_path_buf(), error })
    }
}
