//! A node's disk: what the process sees, what is durable, and the changes in between.

use std::collections::{BTreeMap, BTreeSet};

use splitbrain::data;

use crate::executable::Uncompared;
use crate::files::{Change, Image, ROOT};
use crate::power_failure::PowerFailure;
use crate::wire::SyncScope;

/// The key of the log that all directories share. No inode has this number.
const DIRECTORIES: u32 = 0;
/// Marks the key of the log of an inode's extended attributes.
const EXTENDED: u32 = 1 << 31;
/// Takes the place of a key in a sync of all logs.
const DISK: u32 = u32::MAX;
/// The age at which Linux writes a change back, in microseconds.
const WRITE_BACK_AGE: u64 = 30_000_000;

/// The time by which ext4, XFS and btrfs all have a change on the disk, or 0 if they have it now.
#[data]
pub(crate) enum WriteBack {
    Compared(u64),
    /// It affects only the text of a trace, so it must not add states to a search.
    Uncompared(Uncompared<u64>),
}

impl WriteBack {
    pub fn new(now: u64, is_compared: bool) -> WriteBack {
        let time = now + WRITE_BACK_AGE;
        if is_compared {
            WriteBack::Compared(time)
        } else {
            WriteBack::Uncompared(Uncompared(time))
        }
    }

    fn pending(&self) -> Option<u64> {
        let (WriteBack::Compared(time) | WriteBack::Uncompared(Uncompared(time))) = *self;
        (time > 0).then_some(time)
    }

    fn complete(&mut self) {
        let (WriteBack::Compared(time) | WriteBack::Uncompared(Uncompared(time))) = self;
        *time = 0;
    }
}

type Log = Vec<(Change, WriteBack)>;

/// An `fsync` in progress.
#[data]
struct PendingSync {
    log: u32,
    /// The number of changes that it covers, of that log and of others.
    covered: BTreeMap<u32, usize>,
    /// The number of changes to directories that it also covers on ext4, XFS and btrfs.
    names: usize,
}

/// The changes of the last step that no output has followed. A kill may have come before any.
#[data]
struct Tail {
    before: Image,
    /// Each group is kept or undone as a whole.
    groups: Vec<Vec<Change>>,
}

/// A node's disk.
#[data]
pub(crate) struct Files {
    /// What the process sees.
    pub current: Image,
    /// It has no attributes, because the current ones survive a power failure.
    durable: Image,
    /// The changes that are not durable, in order: a log for each file, and one for directories.
    unsynced: BTreeMap<u32, Log>,
    /// The `fsync` calls in progress, oldest first.
    syncs: Vec<PendingSync>,
    tail: Option<Tail>,
    /// The files that have had a failed sync, with the size of their sectors.
    failed: BTreeMap<u32, usize>,
}

impl Files {
    pub fn new(mut image: Image) -> Files {
        let mut current = image.clone();
        image.move_attributes(&mut current);
        let (unsynced, syncs) = Default::default();
        Files { current, durable: image, unsynced, syncs, tail: None, failed: BTreeMap::new() }
    }

    pub fn change(&mut self, mut change: Change, write_back: &WriteBack) {
        let Some(log) = log_for(&change) else { return self.change_durably(&change) };
        self.current.apply(&change);
        // A sector is written whole, including the bytes that a failed sync has left behind.
        if let Change::Write { inode, offset, bytes } = &mut change
            && let Some(&sector) = self.failed.get(inode)
            && let Some(contents) = self.current.contents(*inode)
        {
            let end = (*offset + bytes.0.len()).next_multiple_of(sector).min(contents.len());
            *offset -= *offset % sector;
            bytes.0.resize(end - *offset, 0);
            contents.read(*offset, &mut bytes.0);
        }
        self.unsynced.entry(log).or_default().push((change, write_back.clone()));
    }

    pub fn change_durably(&mut self, change: &Change) {
        self.current.apply(change);
        if !matches!(change, Change::Attributes { .. }) {
            self.durable.apply(change);
        }
    }

    /// Makes a group of changes that [`Files::undo`] can take back.
    pub fn change_tentatively(&mut self, group: Vec<Change>, write_back: &WriteBack) {
        let new = || Tail { before: self.current.clone(), groups: Vec::new() };
        self.tail.get_or_insert_with(new).groups.push(group.clone());
        group.into_iter().for_each(|change| self.change(change, write_back));
    }

    /// Returns the number of tentative groups.
    pub fn tentative_changes(&self) -> usize {
        self.tail.as_ref().map_or(0, |tail| tail.groups.len())
    }

    /// Takes back the last `count` tentative groups, and confirms the others. Returns the first
    /// change that was taken back.
    pub fn undo(&mut self, count: usize) -> Option<Change> {
        let Tail { before, groups } = self.tail.take().filter(|_| count > 0)?;
        let (kept, undone) = groups.split_at(groups.len() - count);
        for log in undone.iter().flatten().rev().filter_map(log_for) {
            self.unsynced.get_mut(&log).and_then(Vec::pop);
        }
        self.unsynced.retain(|_, changes| !changes.is_empty());
        self.current = before;
        kept.iter().flatten().for_each(|change| self.current.apply(change));
        undone[0].iter().find(|change| !matches!(change, Change::Create { .. })).cloned()
    }

    /// Returns the unsynced changes to a file.
    pub fn unsynced(&self, inode: u32) -> impl Iterator<Item = &Change> {
        self.unsynced.get(&inode).into_iter().flatten().map(|(change, _)| change)
    }

    /// Returns the time at which Linux next writes a change back.
    pub fn next_write_back(&self) -> Option<u64> {
        self.unsynced.values().flatten().filter_map(|(_, write_back)| write_back.pending()).min()
    }

    /// Marks the changes that Linux has written back by `now`.
    pub fn write_back(&mut self, now: u64) {
        for (_, write_back) in self.unsynced.values_mut().flatten() {
            if write_back.pending() <= Some(now) {
                write_back.complete();
            }
        }
    }

    /// Returns the length of a log up to the last change that `matches`.
    fn prefix(&self, log: u32, matches: impl Fn(&Change) -> bool) -> usize {
        let last = self
            .unsynced
            .get(&log)
            .and_then(|log| log.iter().rposition(|(change, _)| matches(change)));
        last.map_or(0, |last| last + 1)
    }

    pub fn is_syncing(&self) -> bool {
        !self.syncs.is_empty()
    }

    /// Starts an `fsync`. That of a directory covers all directory changes up to its own last one.
    pub fn start_sync(&mut self, inode: u32, scope: SyncScope) {
        let log = match scope {
            SyncScope::Disk => DISK,
            _ if self.current.entries(inode).is_some() => DIRECTORIES,
            _ => inode,
        };
        let is_covered = |change: &Change| {
            log == DISK
                || log_for(change) != Some(DIRECTORIES)
                || change.names().any(|((directory, _), _)| *directory == inode)
        };
        let names = self.prefix(DIRECTORIES, |change| {
            (matches!(change, Change::Relink { remove: None, .. }) || scope == SyncScope::All)
                && change.names().any(|(_, named)| named == Some(inode))
        });
        let logs = match scope {
            SyncScope::Data => vec![log],
            SyncScope::All => vec![log, inode | EXTENDED],
            SyncScope::Disk => self.unsynced.keys().copied().collect(),
        };
        let covered = logs.into_iter().map(|log| (log, self.prefix(log, is_covered)));
        let covered = covered.filter(|(_, count)| *count > 0).collect();
        self.syncs.push(PendingSync { log, covered, names });
    }

    /// Returns `false` for a `sync`, which could not report an error.
    pub fn sync_may_fail(&self, index: usize) -> bool {
        self.syncs[index].log != DISK
    }

    pub fn pending_syncs(&self) -> usize {
        self.syncs.len()
    }

    /// Names what the pending `fsync` with this index covers, for traces.
    pub fn name_of_sync(&self, index: usize) -> String {
        self.name_of(self.syncs[index].log)
    }

    /// Completes the pending `fsync` with this index. If it `fails`, the data that it covers stays
    /// readable but never reaches the disk, because Linux marks those pages as clean.
    pub fn finish_sync(&mut self, index: usize, fails: bool, sector_size: usize) {
        let PendingSync { log, covered, names } = self.syncs.remove(index);
        if !fails && let Some(changes) = self.unsynced.get_mut(&DIRECTORIES) {
            changes[..names].iter_mut().for_each(|(_, write_back)| write_back.complete());
        }
        if fails && log == DIRECTORIES {
            return;
        }
        for (log, count) in covered {
            self.flush(log, count, fails, sector_size);
        }
    }

    /// Moves the first `covered` changes of a log to the disk.
    fn flush(&mut self, log: u32, covered: usize, fails: bool, sector_size: usize) {
        let mut changes = self.unsynced.remove(&log).unwrap_or_default();
        for (change, _) in changes.drain(..covered) {
            match change {
                Change::Write { inode, offset, bytes } if fails => {
                    self.failed.insert(inode, sector_size);
                    self.durable.file_mut(inode).grow(offset + bytes.0.len())
                }
                _ => self.durable.apply(&change),
            }
        }
        if !changes.is_empty() {
            self.unsynced.insert(log, changes);
        }
        for other in &mut self.syncs {
            if let Some(count) = other.covered.remove(&log).filter(|count| *count > covered) {
                other.covered.insert(log, count - covered);
            }
            if log == DIRECTORIES {
                other.names = other.names.saturating_sub(covered);
            }
        }
    }

    /// Makes everything durable. The syncs in progress then have nothing left to cover.
    pub fn sync_all(&mut self) {
        let syncs = self.syncs.iter().map(|sync| PendingSync {
            covered: BTreeMap::new(),
            names: 0,
            ..*sync
        });
        *self = Files { syncs: syncs.collect(), ..Files::new(self.current.clone()) };
    }

    /// Handles the end of the process. Its writes stay, synced or not.
    pub fn cancel_syncs(&mut self) {
        self.syncs.clear();
    }

    pub fn name_of(&self, log: u32) -> String {
        match log {
            DIRECTORIES => "directories".to_string(),
            DISK => "the whole disk".to_string(),
            EXTENDED.. => format!("the attributes of {}", self.current.describe(log - EXTENDED)),
            _ => self.current.describe(log),
        }
    }

    pub fn lose_power(&mut self, failure: &mut PowerFailure<'_>) {
        let mut durable = self.durable.clone();
        if let Some(changes) = self.unsynced.remove(&DIRECTORIES) {
            self.recover(&mut durable, DIRECTORIES, changes, failure);
        }
        if failure.settings.model.has_sectors() {
            let named: BTreeSet<u32> = durable.walk().into_values().chain([ROOT]).collect();
            self.unsynced.retain(|log, _| named.contains(&(log & !EXTENDED)));
        }
        for (inode, changes) in std::mem::take(&mut self.unsynced) {
            self.recover(&mut durable, inode, changes, failure);
        }
        failure.finish();
        self.current.move_attributes(&mut durable);
        durable.remove_orphans();
        *self = Files::new(durable);
    }

    /// Applies what a power failure leaves of one log.
    fn recover(&self, durable: &mut Image, key: u32, log: Log, failure: &mut PowerFailure<'_>) {
        let mut written = log.iter().take_while(|(_, time)| time.pending().is_none()).count();
        let mut changes = Vec::from_iter(log.into_iter().map(|(change, _)| change));
        if !failure.settings.file_system.is_posix() {
            changes.drain(..written).for_each(|change| durable.apply(&change));
            written = 0;
        }
        if !changes.is_empty() {
            failure.apply(durable, &changes, written, &|| self.name_of(key));
        }
    }
}

/// Returns the log of a change. A new inode needs none, because only its name makes it visible.
fn log_for(change: &Change) -> Option<u32> {
    match change {
        Change::Create { .. } | Change::Attributes { .. } | Change::Whiteout(_) => None,
        Change::Write { inode, .. } | Change::Resize { inode, .. } => Some(*inode),
        Change::Relink { .. } | Change::Exchange(_) => Some(DIRECTORIES),
        Change::Extended { inode, .. } => Some(inode | EXTENDED),
    }
}
