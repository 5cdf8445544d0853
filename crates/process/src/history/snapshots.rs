//! Processes that stay at one history, and the cheapest way from them to a later one.

use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;

use super::child::{Checkpoint, ChildProcess};
use super::{History, Step};
use crate::wire::Entry;

const MAX_SNAPSHOTS: usize = 128;
/// A snapshot is dropped after this many copies of others. Campaigns move on to other starts.
const MAX_IDLE_COPIES: u64 = 512;
/// Repeating fewer steps than this is cheaper than taking a snapshot.
const SNAPSHOT_DISTANCE: usize = 64;
/// A snapshot that may be needed only once saves its checkpoint after this many copies.
const COPIES_BEFORE_CHECKPOINT: u64 = 2;

/// Returns a process that has this checkpoint and is no longer needed, if there is one.
pub(super) type TakeSpare<'a> = &'a mut dyn FnMut(&Arc<Checkpoint>) -> Option<ChildProcess>;

struct Snapshot {
    history: History,
    process: ChildProcess,
    checkpoint: Option<Arc<Checkpoint>>,
    copies: u64,
    /// The number of all copies at the time of its last one.
    last_use: u64,
}

impl Snapshot {
    fn copy(&mut self, take_spare: TakeSpare<'_>) -> Option<ChildProcess> {
        let is_common = self.history.0.is_shared_start || self.history.0.ends_setup.load(Relaxed);
        if self.copies == if is_common { 0 } else { COPIES_BEFORE_CHECKPOINT } {
            self.checkpoint = self.process.save_checkpoint();
        }
        self.copies += 1;
        let spare = self.checkpoint.as_ref().and_then(take_spare);
        spare.and_then(ChildProcess::rewind).or_else(|| self.process.fork())
    }
}

#[derive(Default)]
pub(super) struct Snapshots {
    /// The most recently used is last.
    all: Vec<Snapshot>,
    copies: u64,
}

impl Snapshots {
    /// Returns the history of the snapshot that has just taken this step, if one has.
    pub fn after(&self, step: &Step) -> Option<&History> {
        self.all.iter().map(|snapshot| &snapshot.history).find(|history| history.0.repeats(step))
    }

    pub fn keep(&mut self, history: &History, process: ChildProcess) {
        self.all.retain(|snapshot| self.copies - snapshot.last_use < MAX_IDLE_COPIES);
        if self.all.len() == MAX_SNAPSHOTS {
            self.all.remove(0);
        }
        let (history, last_use) = (history.clone(), self.copies);
        self.all.push(Snapshot { history, process, checkpoint: None, copies: 0, last_use });
    }

    /// Returns a process with the history `target`. It is a copy of the nearest snapshot that has
    /// repeated the remaining steps.
    ///
    /// It leaves a snapshot after half of these steps, after half of the rest, and so on. So the
    /// next target is near one, whether it is earlier or later.
    pub fn restore(
        &mut self,
        entry: Entry,
        target: Option<&History>,
        take_spare: TakeSpare<'_>,
    ) -> Result<ChildProcess, String> {
        let mut missing = Vec::new();
        let copy = std::iter::successors(target, |history| history.0.parent.as_ref()).find_map(
            |history| {
                self.copy(history, take_spare).or_else(|| {
                    missing.push(history);
                    None
                })
            },
        );
        let mut process = copy.map_or_else(|| ChildProcess::spawn(entry), Ok)?;
        missing.reverse();
        let mut rest = &missing[..];
        while let Some(count) = steps_to_snapshot(rest) {
            process.replay(&rest[..count])?;
            if let Some(copy) = process.fork() {
                self.keep(rest[count - 1], copy);
            }
            rest = &rest[count..];
        }
        process.replay(rest)?;
        Ok(process)
    }

    fn copy(&mut self, target: &History, take_spare: TakeSpare<'_>) -> Option<ChildProcess> {
        let index = self.all.iter().position(|snapshot| snapshot.history == *target)?;
        self.all[index..].rotate_left(1);
        self.copies += 1;
        let snapshot = self.all.last_mut()?;
        snapshot.last_use = self.copies;
        snapshot.copy(take_spare)
    }
}

/// Returns after how many of these steps the next snapshot is taken, if one is.
fn steps_to_snapshot(steps: &[&History]) -> Option<usize> {
    match steps.iter().position(|step| step.0.ends_setup.load(Relaxed)) {
        Some(last) => Some(last + 1),
        None if steps.first()?.0.is_slow_start => Some(1),
        None => (steps.len() >= SNAPSHOT_DISTANCE).then(|| SNAPSHOT_DISTANCE.max(steps.len() / 2)),
    }
}
