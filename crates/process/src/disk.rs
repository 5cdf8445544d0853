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
    changes: Vec<Change>,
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
}

impl Files {
    pub fn new(image: Image) -> Files {
        let (unsynced, syncs) = Default::default();
        Files { current: image.clone(), durable: image, unsynced, syncs, tail: None }
    }

    pub fn change(&mut self, change: Change) {
        self.current.apply(&change);
        let log = match change {
            Change::Create { .. } => return self.durable.apply(&change),
            Change::Write { inode, .. } | Change::Resize { inode, .. } => inode,
            Change::Relink { .. } => DIRECTORIES,
        };
        self.unsynced.entry(log).or_default().push(change);
    }

    /// Makes a change that [`Files::undo`] can take back.
    pub fn change_tentatively(&mut self, change: Change) {
        let new = || Tail { before: self.current.clone(), changes: Vec::new() };
        self.tail.get_or_insert_with(new).changes.push(change.clone());
        self.change(change);
    }

    /// Returns the number of tentative changes. A new inode counts together with its name.
    pub fn tentative_changes(&self) -> usize {
        let changes = self.tail.iter().flat_map(|tail| &tail.changes);
        changes.filter(|change| !matches!(change, Change::Create { .. })).count()
    }

    /// Takes back the last `count` tentative changes, and confirms the others. Returns the first
    /// change that was taken back.
    pub fn undo(&mut self, count: usize) -> Option<Change> {
        let Tail { before, mut changes } = self.tail.take().filter(|_| count > 0)?;
        let mut first = None;
        for _ in 0..count {
            let change = changes.pop().expect("a tentative change");
            changes.pop_if(|previous| matches!(previous, Change::Create { .. }));
            first = self.unsynced.entry(change.file().unwrap_or(DIRECTORIES)).or_default().pop();
        }
        self.unsynced.retain(|_, changes| !changes.is_empty());
        self.current = before;
        changes.iter().for_each(|change| self.current.apply(change));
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

    /// Completes the pending `fsync` with this index.
    pub fn finish_sync(&mut self, index: usize) {
        let (log, covered) = self.syncs.remove(index);
        let mut changes = self.unsynced.remove(&log).unwrap_or_default();
        changes.drain(..covered).for_each(|change| self.durable.apply(&change));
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
        let path = self.current.walk().into_iter().find(|(_, inode)| *inode == log);
        let fallback = if log == DIRECTORIES { "directories" } else { "a removed file" };
        path.map_or(fallback.to_string(), |(path, _)| path)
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
