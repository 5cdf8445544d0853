//! The order of a node's files, and a guess at how the nodes' lines interleave.
//!
//! Times order whole files, never the lines within one: a clock may step back, but a file is
//! written in order.

use super::log_records::LogTime;
use crate::lists::SharedSort;

/// Where and when a line was written.
#[derive(Clone)]
pub(super) struct WrittenAt {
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
/// If the resulting order is doubtful, returns the [`index`](WrittenAt::index) of a line that shows
/// it, and why.
pub(super) fn order_files(lines: &mut Vec<WrittenAt>) -> Option<(usize, &'static str)> {
    let known = |line: &WrittenAt| line.time.as_ref()?.known();
    let files: Vec<&[WrittenAt]> = lines.chunk_by(|one, other| one.file == other.file).collect();
    let spans = files.iter().map(|file| {
        let mut times = file.iter().filter_map(known);
        let first = times.next()?;
        Some(((first, times.next_back().unwrap_or(first)), *file))
    });
    let Some(mut spans) = spans.collect::<Option<Vec<_>>>() else {
        let start = files.iter().position(|file| file[0].is_start).filter(|at| *at > 0)?;
        let why = "its node starts here, but an earlier file has lines of that node; list the oldest \
                   file first, or give each line a `time`";
        return Some((files[start][0].index, why));
    };
    spans.shared_sort_by_key(|(span, _)| *span);
    if let Some(pair) = spans.windows(2).find(|it| it[0].0.1 > it[1].0.0 || it[0].0 == it[1].0) {
        let why = "the times of this file overlap with those of another file of its node; list each \
                   file once, oldest first, and --ignore the time field";
        return Some((pair[1].1[0].index, why));
    }
    let ((first, _), _) = *spans.first()?;
    *lines = spans.iter().flat_map(|(_, file)| file.iter().cloned()).collect();
    let older = lines.iter().find(|line| known(line).is_some_and(|time| time < first))?;
    let why = "it is older than the first line of its node; pass rotated files separately, or --ignore \
               the time field if the lines are in order";
    Some((older.index, why))
}

/// Returns by node the rank of each line in the order in which all lines were probably written.
///
/// That is the order of their times, or else the order in which they were read. If the nodes were
/// read one after another, each is assumed to have written at an even pace.
pub(super) fn ranks(written: &[Vec<WrittenAt>]) -> Vec<Vec<u32>> {
    let of_node = |node: usize| (0..written[node].len()).map(move |at| (node, at));
    let line = |(node, at): &(usize, usize)| &written[*node][*at];
    let mut all: Vec<(usize, usize)> = (0..written.len()).flat_map(of_node).collect();
    all.shared_sort_by_key(|it| line(it).position);
    let turns = all.windows(2).filter(|pair| pair[0].0 != pair[1].0).count();
    if all.iter().all(|it| line(it).time.is_some()) {
        all.shared_sort_by_key(|it| &line(it).time);
    } else if turns < written.iter().filter(|own| !own.is_empty()).count() {
        all.shared_sort_by_key(|(node, at)| ((*at as u64) << 24) / written[*node].len() as u64);
    }
    let mut ranks: Vec<Vec<u32>> = written.iter().map(|own| vec![0; own.len()]).collect();
    for ((node, at), rank) in all.into_iter().zip(0..) {
        ranks[node][at] = rank;
    }
    ranks
}
