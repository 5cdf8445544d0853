//! Renders file changes for traces.

use std::ops::Range;

use splitbrain::internal::pluralize;

use crate::contents::Contents;
use crate::files::Change;
use crate::payload::{WIDTH, raw};

/// The number of lost ranges of a file that a trace shows.
const MAX_RANGES: usize = 4;
/// Marks a power failure that [`FileSystem::Linux`](crate::FileSystem::Linux) rules out.
pub(crate) const POSIX_ONLY: &str = "an outcome that POSIX allows, but ext4, XFS and btrfs cannot \
     produce; to rule it out, set `file_system` to \"linux\"";

/// Describes what a power failure does to the unsynced changes to `target`. If it loses none, the
/// text is empty. `torn` is what survives of a torn write.
pub(crate) fn loss(target: &str, changes: &[Change], kept: usize, torn: Option<&Change>) -> String {
    let unsynced = changes.len();
    let lost = unsynced - kept;
    if let Some(first @ (Change::Relink { .. } | Change::Exchange(_))) = changes.get(kept) {
        let later = changes[kept + 1..].last().map_or(String::new(), |last| {
            format!(" and all later changes to directories, up to {}", change(last))
        });
        return format!("to lose {}{later}: no fsync of the directory completed", change(first));
    }
    let amount = match (lost, unsynced) {
        (0, _) => return String::new(),
        (_, 1) => "the unsynced change".to_string(),
        _ => format!("the last {lost} of {unsynced} unsynced changes"),
    };
    let rest = torn.map_or(String::new(), |part| format!(", except for {}", change(part)));
    format!("to lose {amount} to {target}{rest}")
}

/// Describes the ranges that a file loses out of order, and its `length` if that is an earlier one.
pub(crate) fn lost_sectors(path: &str, ranges: &[Range<usize>], length: Option<usize>) -> String {
    let shown = ranges.iter().take(MAX_RANGES);
    let mut parts: Vec<_> = shown.map(|range| extent(range.start, range.len())).collect();
    if ranges.len() > MAX_RANGES {
        parts.push(format!("{} more", ranges.len() - MAX_RANGES));
    }
    parts.extend(length.map(|length| format!("the growth beyond {}", size(length))));
    if parts.is_empty() { String::new() } else { format!("to lose {} of {path}", parts.join(", ")) }
}

fn size(bytes: usize) -> String {
    pluralize(bytes, "byte")
}

fn extent(offset: usize, length: usize) -> String {
    format!("{} at offset {offset}", size(length))
}

/// Describes a change, without the file that it belongs to.
pub(crate) fn change(change: &Change) -> String {
    match change {
        Change::Write { offset, bytes, .. } => extent(*offset, bytes.0.len()),
        Change::Resize { length, .. } => format!("a length of {length}"),
        Change::Relink { remove: Some((_, old)), add: Some(((_, new), _)) } => {
            format!("the rename of {old} to {new}")
        }
        Change::Relink { remove: Some((_, name)), .. } => format!("the removal of {name}"),
        Change::Relink { add: Some(((_, name), _)), .. } => format!("the creation of {name}"),
        Change::Relink { .. } | Change::Create { .. } | Change::Whiteout(_) => {
            "a new file".to_string()
        }
        Change::Exchange([((_, first), _), ((_, second), _)]) => {
            format!("the exchange of {first} and {second}")
        }
        Change::Extended { name, .. } => format!("a change of the attribute {name}"),
        Change::Attributes { .. } => "a change of a mode or a time".to_string(),
    }
}

/// Renders the contents of a small file, and the size of a large one.
pub(crate) fn file(contents: &Contents) -> String {
    if contents.len() <= WIDTH { raw(contents.as_slice()) } else { size(contents.len()) }
}
