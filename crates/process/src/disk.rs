//! A node's disk: what the process sees, what is durable, and the changes in between.

use std::collections::{BTreeMap, BTreeSet};

use splitbrain::data;

use crate::files::{Change, Image};
use crate::power_failure::PowerFailure;
use crate::settings::Model;

/// The key of the log that all directories share. No inode has this number.
const DIRECTORIES: u32 = 0;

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
    durable: Image,
    /// The changes that are not durable, in order: a log for each file, and one for directories.
    unsynced: BTreeMap<u32, Vec<Change>>,
    /// The `fsync` calls in progress, oldest first: a log, and how many of its changes they cover.
    syncs: Vec<(u32, usize)>,
    tail: Option<Tail>,
    /// The files that have had a failed sync, with the size of their sectors.
    failed: BTreeMap<u32, usize>,
}

impl Files {
    pub fn new(image: Image) -> Files {
        let (unsynced, syncs) = Default::default();
        Files {
            current: image.clone(),
            durable: image,
            unsynced,
            syncs,
            tail: None,
            failed: BTreeMap::new(),
        }
    }

    pub fn change(&mut self, mut change: Change) {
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
        let Some(log) = log_for(&change) else { return self.durable.apply(&change) };
        self.unsynced.entry(log).or_default().push(change);
    }

    pub fn change_durably(&mut self, change: &Change) {
        self.current.apply(change);
        self.durable.apply(change);
    }

    /// Makes a group of changes that [`Files::undo`] can take back.
    pub fn change_tentatively(&mut self, group: Vec<Change>) {
        let new = || Tail { before: self.current.clone(), groups: Vec::new() };
        self.tail.get_or_insert_with(new).groups.push(group.clone());
        group.into_iter().for_each(|change| self.change(change));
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
        let mut first = None;
        for log in undone.iter().flatten().rev().filter_map(log_for) {
            first = self.unsynced.get_mut(&log).and_then(Vec::pop);
        }
        self.unsynced.retain(|_, changes| !changes.is_empty());
        self.current = before;
        kept.iter().flatten().for_each(|change| self.current.apply(change));
        first
    }

    /// Returns the unsynced changes to a file.
    pub fn unsynced(&self, inode: u32) -> &[Change] {
        self.unsynced.get(&inode).map_or(&[], Vec::as_slice)
    }

    pub fn is_syncing(&self) -> bool {
        !self.syncs.is_empty()
    }

    /// Starts an `fsync`. That of a directory covers all directory changes up to its own last one.
    pub fn start_sync(&mut self, inode: u32) {
        let log = if self.current.entries(inode).is_some() { DIRECTORIES } else { inode };
        let is_covered = |change: &Change| match change {
            Change::Relink { remove, add } => {
                let mut names = remove.iter().chain(add.iter().map(|(name, _)| name));
                names.any(|(directory, _)| *directory == inode)
            }
            _ => true,
        };
        let last = self.unsynced.get(&log).and_then(|changes| changes.iter().rposition(is_covered));
        self.syncs.push((log, last.map_or(0, |last| last + 1)));
    }

    pub fn pending_syncs(&self) -> usize {
        self.syncs.len()
    }

    /// Names what the pending `fsync` with this index covers, for traces.
    pub fn name_of_sync(&self, index: usize) -> String {
        self.name_of(self.syncs[index].0)
    }

    /// Completes the pending `fsync` with this index. If it `fails`, the data that it covers stays
    /// readable but never reaches the disk, because Linux marks those pages as clean.
    pub fn finish_sync(&mut self, index: usize, fails: bool, sector_size: usize) {
        let (log, covered) = self.syncs.remove(index);
        if fails && log == DIRECTORIES {
            return;
        }
        let mut changes = self.unsynced.remove(&log).unwrap_or_default();
        for change in changes.drain(..covered) {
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
        for (_, remaining) in self.syncs.iter_mut().filter(|(other, _)| *other == log) {
            *remaining = remaining.saturating_sub(covered);
        }
    }

    /// Handles the end of the process. Its writes stay, synced or not.
    pub fn cancel_syncs(&mut self) {
        self.syncs.clear();
    }

    pub fn name_of(&self, log: u32) -> String {
        if log == DIRECTORIES { "directories".to_string() } else { self.current.describe(log) }
    }

    pub fn lose_power(&mut self, failure: &mut PowerFailure<'_>) {
        let mut durable = self.durable.clone();
        if let Some(changes) = self.unsynced.remove(&DIRECTORIES) {
            failure.apply(&mut durable, &changes, &|| self.name_of(DIRECTORIES));
        }
        if failure.settings.model != Model::V1 {
            let named: BTreeSet<u32> = durable.walk().into_values().collect();
            self.unsynced.retain(|inode, _| named.contains(inode));
        }
        for (inode, changes) in &self.unsynced {
            failure.apply(&mut durable, changes, &|| self.name_of(*inode));
        }
        durable.remove_orphans();
        *self = Files::new(durable);
    }
}

/// Returns the log of a change. A new inode needs none, because only its name makes it visible.
fn log_for(change: &Change) -> Option<u32> {
    (!matches!(change, Change::Create { .. })).then(|| change.file().unwrap_or(DIRECTORIES))
}
