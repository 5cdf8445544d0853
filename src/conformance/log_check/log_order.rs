//! The order of a node's files, and a guess at how the nodes' lines interleave.
//!
//! Times order whole files, never the lines within one: a clock may step back, but a file is
//! written in order.

use std::fmt;

use super::log_records::LogTime;
use crate::util::lists::SharedSort;

/// The precision of a line's relative position in the log of its node.
const FRACTION_BITS: u32 = 24;

/// Where and when a line was written.
#[derive(Clone)]
pub(super) struct LineOrigin {
    /// Its index among the lines of its node, as they were read.
    pub(super) index: usize,
    /// Its index among all lines, as they were read.
    pub(super) position: u64,
    pub(super) file: u32,
    pub(super) time: Option<LogTime>,
    /// Whether it says `"life":"start"`.
    pub(super) is_start: bool,
}

impl LineOrigin {
    fn known_time(&self) -> Option<i128> {
        self.time.as_ref()?.known()
    }
}

/// A sign that the lines of a node are not in the order in which it wrote them.
pub(super) struct DoubtfulOrder {
    /// The [`index`](LineOrigin::index) of the line that shows it.
    pub(super) index: usize,
    pub(super) reason: Doubt,
}

/// What is suspicious about a line. It displays as a warning with a remedy.
pub(super) enum Doubt {
    LateStart,
    OverlappingFiles,
    OlderThanFirst,
}

impl fmt::Display for Doubt {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Doubt::LateStart => {
                "its node starts here, but an earlier file has lines of that node; list the oldest \
                 file first, or give each line a `time`"
            }
            Doubt::OverlappingFiles => {
                "the times of this file overlap with those of another file of its node; list each \
                 file once, oldest first, and --ignore the time field"
            }
            Doubt::OlderThanFirst => {
                "it is older than the first line of its node; pass rotated files separately, or \
                 --ignore the time field if the lines are in order"
            }
        })
    }
}

/// The lines of one node in one file, with the first and the last of their known times.
struct TimedFile<'a> {
    lines: &'a [LineOrigin],
    start: i128,
    end: i128,
}

impl<'a> TimedFile<'a> {
    /// Returns `None` if no line has a known time.
    fn new(lines: &'a [LineOrigin]) -> Option<Self> {
        let mut times = lines.iter().filter_map(LineOrigin::known_time);
        let start = times.next()?;
        Some(TimedFile { lines, start, end: times.next_back().unwrap_or(start) })
    }

    /// A file may start at the time at which another ends, but two with equal times have no order.
    fn overlaps(&self, next: &Self) -> bool {
        self.end > next.start || (self.start == next.start && self.end == next.end)
    }
}

/// Sorts the files of one node by their times, if each has some and they do not overlap.
///
/// # Errors
/// The resulting order is doubtful. `lines` is still complete, and can be checked.
pub(super) fn order_files(lines: &mut Vec<LineOrigin>) -> Result<(), DoubtfulOrder> {
    let files: Vec<&[LineOrigin]> = lines.chunk_by(|one, other| one.file == other.file).collect();
    let timed: Option<Vec<_>> = files.iter().copied().map(TimedFile::new).collect();
    let Some(mut files) = timed else { return check_start(&files) };

    files.shared_sort_by_key(|file| (file.start, file.end));
    for (file, next) in files.iter().zip(files.iter().skip(1)) {
        if file.overlaps(next) {
            let index = next.lines[0].index;
            return Err(DoubtfulOrder { index, reason: Doubt::OverlappingFiles });
        }
    }
    let Some(&TimedFile { start, .. }) = files.first() else { return Ok(()) };
    *lines = files.iter().flat_map(|file| file.lines).cloned().collect();

    // Rotated files may have been concatenated with the newest first.
    match lines.iter().find(|line| line.known_time().is_some_and(|time| time < start)) {
        Some(line) => Err(DoubtfulOrder { index: line.index, reason: Doubt::OlderThanFirst }),
        None => Ok(()),
    }
}

/// Checks the order of files without times: none may precede the first in which the node starts.
fn check_start(files: &[&[LineOrigin]]) -> Result<(), DoubtfulOrder> {
    let first_lines = files.iter().map(|file| &file[0]);
    match first_lines.enumerate().find(|(_, line)| line.is_start) {
        None | Some((0, _)) => Ok(()),
        Some((_, line)) => Err(DoubtfulOrder { index: line.index, reason: Doubt::LateStart }),
    }
}

/// The place of a line among the ordered lines of its node.
struct LineId {
    node: usize,
    index: usize,
}

/// Returns by node the rank of each line in the order in which all lines were probably written.
///
/// That is the order of their times, or else the order in which they were read. If the nodes were
/// read one after another, each is assumed to have written at an even pace.
pub(super) fn ranks(origins: &[Vec<LineOrigin>]) -> Vec<Vec<u32>> {
    let of_node = |node: usize| (0..origins[node].len()).map(move |index| LineId { node, index });
    let line = |id: &LineId| &origins[id.node][id.index];
    let mut all: Vec<LineId> = (0..origins.len()).flat_map(of_node).collect();
    all.shared_sort_by_key(|id| line(id).position);

    let blocks = all.chunk_by(|one, other| one.node == other.node).count();
    let is_read_by_node = blocks == origins.iter().filter(|lines| !lines.is_empty()).count();
    // The sort is stable, so ties stay in the order in which they were read.
    if all.iter().all(|id| line(id).time.is_some()) {
        all.shared_sort_by_key(|id| &line(id).time);
    } else if is_read_by_node {
        all.shared_sort_by_key(|id| {
            ((id.index as u64) << FRACTION_BITS) / origins[id.node].len() as u64
        });
    }

    let mut ranks: Vec<Vec<u32>> = origins.iter().map(|lines| vec![0; lines.len()]).collect();
    for (LineId { node, index }, rank) in all.into_iter().zip(0..) {
        ranks[node][index] = rank;
    }
    ranks
}
