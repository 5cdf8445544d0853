//! The order of a node's files, and a guess at how the nodes' lines interleave.
//!
//! Times order whole files, never the lines within one: a clock may step back, but a file is
//! written in order.

use super::log_records::LogTime;
use crate::util::lists::SharedSort;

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

/// Sorts the files of one node by their times, if those do not overlap.
///
/// If the resulting order is doubtful, returns the [`index`](LineOrigin::index) of a line that shows
/// it, and why.
pub(super) fn order_files(lines: &mut Vec<LineOrigin>) -> Option<(usize, &'static str)> {
    let time_of = |line: &LineOrigin| line.time.as_ref()?.known();
    let files: Vec<&[LineOrigin]> = lines.chunk_by(|one, other| one.file == other.file).collect();
    let spans = files.iter().map(|file| {
        let mut times = file.iter().filter_map(time_of);
        let first = times.next()?;
        Some(((first, times.next_back().unwrap_or(first)), *file))
    });
    let Some(mut spans) = spans.collect::<Option<Vec<_>>>() else {
        let start = files.iter().position(|file| file[0].is_start).filter(|index| *index > 0)?;
        let reason = "its node starts here, but an earlier file has lines of that node; list the oldest \
                   file first, or give each line a `time`";
        return Some((files[start][0].index, reason));
    };
    spans.shared_sort_by_key(|(span, _)| *span);
    if let Some(pair) =
        spans.windows(2).find(|pair| pair[0].0.1 > pair[1].0.0 || pair[0].0 == pair[1].0)
    {
        let reason = "the times of this file overlap with those of another file of its node; list each \
                   file once, oldest first, and --ignore the time field";
        return Some((pair[1].1[0].index, reason));
    }
    let ((first, _), _) = *spans.first()?;
    *lines = spans.iter().flat_map(|(_, file)| file.iter().cloned()).collect();
    let older = lines.iter().find(|line| time_of(line).is_some_and(|time| time < first))?;
    let reason = "it is older than the first line of its node; pass rotated files separately, or --ignore \
               the time field if the lines are in order";
    Some((older.index, reason))
}

/// Returns by node the rank of each line in the order in which all lines were probably written.
///
/// That is the order of their times, or else the order in which they were read. If the nodes were
/// read one after another, each is assumed to have written at an even pace.
pub(super) fn ranks(origins: &[Vec<LineOrigin>]) -> Vec<Vec<u32>> {
    let of_node = |node: usize| (0..origins[node].len()).map(move |index| (node, index));
    let line = |(node, index): &(usize, usize)| &origins[*node][*index];
    let mut all: Vec<(usize, usize)> = (0..origins.len()).flat_map(of_node).collect();
    all.shared_sort_by_key(|entry| line(entry).position);
    let switches = all.windows(2).filter(|pair| pair[0].0 != pair[1].0).count();
    if all.iter().all(|entry| line(entry).time.is_some()) {
        all.shared_sort_by_key(|entry| &line(entry).time);
    } else if switches < origins.iter().filter(|lines| !lines.is_empty()).count() {
        all.shared_sort_by_key(|(node, index)| {
            ((*index as u64) << 24) / origins[*node].len() as u64
        });
    }
    let mut ranks: Vec<Vec<u32>> = origins.iter().map(|lines| vec![0; lines.len()]).collect();
    for ((node, index), rank) in all.into_iter().zip(0..) {
        ranks[node][index] = rank;
    }
    ranks
}
