//! The byte-range locks of one open file description (`F_OFD_SETLK`).

use std::ops::Range;

use libc::{F_UNLCK, F_WRLCK};

/// A lock, or a request for one.
#[derive(Clone)]
pub(crate) struct RangeLock {
    /// `F_RDLCK`, `F_WRLCK` or `F_UNLCK`.
    pub kind: i32,
    /// The end is `u64::MAX` if the lock extends to the end of the file, however much it grows.
    pub bytes: Range<u64>,
}

/// Disjoint locks in ascending order. Adjacent ones differ in kind.
#[derive(Default)]
pub(super) struct RangeLocks(Vec<RangeLock>);

impl RangeLocks {
    /// Returns the first lock that keeps another description from getting `request`.
    pub fn conflict(&self, request: &RangeLock) -> Option<&RangeLock> {
        self.0.iter().find(|held| {
            let overlaps =
                held.bytes.start < request.bytes.end && request.bytes.start < held.bytes.end;
            overlaps && request.kind != F_UNLCK && [held.kind, request.kind].contains(&F_WRLCK)
        })
    }

    /// Locks or unlocks a range, in place of any locks on it.
    pub fn set(&mut self, new: RangeLock) {
        let Range { start, end } = new.bytes;
        let outside = self.0.drain(..).flat_map(|RangeLock { kind, bytes }| {
            [bytes.start..bytes.end.min(start), bytes.start.max(end)..bytes.end]
                .map(|bytes| RangeLock { kind, bytes })
        });
        self.0 = outside.chain([new]).collect();
        self.0.retain(|it| it.kind != F_UNLCK && !it.bytes.is_empty());
        self.0.sort_by_key(|it| it.bytes.start);
        self.0.dedup_by(|next, previous| {
            let is_adjacent = previous.kind == next.kind && previous.bytes.end == next.bytes.start;
            if is_adjacent {
                previous.bytes.end = next.bytes.end;
            }
            is_adjacent
        });
    }
}
