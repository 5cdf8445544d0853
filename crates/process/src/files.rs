//! A file system as plain data, and what a crash leaves of it.
//!
//! A node applies each [`Change`] to its own [`Image`] and reports it. The harness applies it to
//! [`Files`], which also knows what is durable.

use std::collections::BTreeMap;
use std::sync::Arc;

use serde::{Deserialize, Serialize};
use splitbrain::data;

use crate::packet::Bytes;

pub(crate) const ROOT: u32 = 1;

#[data(Saved)]
pub(crate) enum Inode {
    File { bytes: Bytes, read_only: bool },
    Directory(BTreeMap<String, u32>),
}

/// A name in a directory.
pub(crate) type Name = (u32, String);

#[data(Saved)]
pub(crate) enum Change {
    /// Allocates an empty inode without a name.
    Create {
        inode: u32,
        is_directory: bool,
    },
    Write {
        inode: u32,
        offset: usize,
        bytes: Bytes,
    },
    Resize {
        inode: u32,
        length: usize,
    },
    /// Atomically removes a name, points a name to an inode, or both.
    Relink {
        remove: Option<Name>,
        add: Option<(Name, u32)>,
    },
}

/// The inodes of a file system, by number.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub(crate) struct Image(BTreeMap<u32, Arc<Inode>>);

impl Serialize for Image {
    fn serialize<S: serde::Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_map(self.0.iter().map(|(number, inode)| (number, &**inode)))
    }
}

impl<'de> Deserialize<'de> for Image {
    fn deserialize<D: serde::Deserializer<'de>>(deserializer: D) -> Result<Image, D::Error> {
        let inodes = BTreeMap::<u32, Inode>::deserialize(deserializer)?;
        Ok(Image(inodes.into_iter().map(|(number, inode)| (number, Arc::new(inode))).collect()))
    }
}

impl Image {
    /// Returns a file system with `/tmp` and these read-only files.
    pub fn new(files: Vec<(String, Vec<u8>)>) -> Result<Image, String> {
        let directory = || Inode::Directory(BTreeMap::new());
        let mut image = Image(BTreeMap::from([(ROOT, Arc::new(directory()))]));
        image.add(ROOT, "tmp", directory());
        for (path, bytes) in files {
            let names: Vec<&str> = path.split('/').collect();
            let ["", parents @ .., last] = &names[..] else {
                return Err(format!("the input file `{path}` needs an absolute path"));
            };
            if names[1..].iter().any(|name| ["", ".", ".."].contains(name)) {
                return Err(format!("the input file `{path}` has an empty, `.` or `..` part"));
            }
            let mut parent = ROOT;
            for name in parents {
                parent = image
                    .child(parent, name)
                    .unwrap_or_else(|| image.add(parent, name, directory()));
                if image.entries(parent).is_none() {
                    return Err(format!("the input file `{path}` is below another file"));
                }
            }
            if image.child(parent, last).is_some() {
                return Err(format!("the input file `{path}` exists already"));
            }
            image.add(parent, last, Inode::File { bytes: Bytes(bytes), read_only: true });
        }
        Ok(image)
    }

    fn add(&mut self, parent: u32, name: &str, content: Inode) -> u32 {
        let inode = self.next_inode();
        self.0.insert(inode, Arc::new(content));
        self.apply(&Change::Relink { remove: None, add: Some(((parent, name.into()), inode)) });
        inode
    }

    /// Returns a number that no inode has.
    pub fn next_inode(&self) -> u32 {
        self.0.last_key_value().map_or(ROOT, |(last, _)| last + 1)
    }

    pub fn inode(&self, inode: u32) -> &Inode {
        &self.0[&inode]
    }

    pub fn entries(&self, inode: u32) -> Option<&BTreeMap<String, u32>> {
        match self.inode(inode) {
            Inode::Directory(entries) => Some(entries),
            Inode::File { .. } => None,
        }
    }

    pub fn bytes(&self, inode: u32) -> Option<&[u8]> {
        match self.inode(inode) {
            Inode::File { bytes, .. } => Some(&bytes.0),
            Inode::Directory(_) => None,
        }
    }

    pub fn child(&self, directory: u32, name: &str) -> Option<u32> {
        self.entries(directory)?.get(name).copied()
    }

    /// Returns the directories that name `inode`, once for each name.
    pub fn parents(&self, inode: u32) -> impl Iterator<Item = u32> {
        self.0.keys().flat_map(move |&parent| {
            let children = self.entries(parent).into_iter().flat_map(BTreeMap::values);
            children.filter(move |child| **child == inode).map(move |_| parent)
        })
    }

    /// Returns the absolute path and the inode of everything below the root.
    pub fn walk(&self) -> BTreeMap<String, u32> {
        let (mut paths, mut stack) = (BTreeMap::new(), vec![(String::new(), ROOT)]);
        while let Some((path, directory)) = stack.pop() {
            for (name, &inode) in self.entries(directory).into_iter().flatten() {
                paths.insert(format!("{path}/{name}"), inode);
                stack.push((format!("{path}/{name}"), inode));
            }
        }
        paths
    }

    fn inode_mut(&mut self, inode: u32) -> &mut Inode {
        Arc::make_mut(self.0.get_mut(&inode).expect("an inode is created before it is changed"))
    }

    fn file_mut(&mut self, inode: u32) -> &mut Vec<u8> {
        let Inode::File { bytes, .. } = self.inode_mut(inode) else { unreachable!("a directory") };
        &mut bytes.0
    }

    fn directory_mut(&mut self, inode: u32) -> &mut BTreeMap<String, u32> {
        let Inode::Directory(entries) = self.inode_mut(inode) else { unreachable!("a file") };
        entries
    }

    pub fn apply(&mut self, change: &Change) {
        match change {
            Change::Create { inode, is_directory } => {
                let empty = if *is_directory {
                    Inode::Directory(BTreeMap::new())
                } else {
                    Inode::File { bytes: Bytes::default(), read_only: false }
                };
                self.0.insert(*inode, Arc::new(empty));
            }
            Change::Write { inode, offset, bytes: Bytes(bytes) } => {
                let (file, end) = (self.file_mut(*inode), offset + bytes.len());
                file.resize(file.len().max(end), 0);
                file[*offset..end].copy_from_slice(bytes);
            }
            Change::Resize { inode, length } => self.file_mut(*inode).resize(*length, 0),
            Change::Relink { remove, add } => {
                if let Some((directory, name)) = remove {
                    self.directory_mut(*directory).remove(name);
                }
                if let Some(((directory, name), inode)) = add {
                    self.directory_mut(*directory).insert(name.clone(), *inode);
                }
            }
        }
    }
}

/// The key of the log that all directories share. No inode has this number.
const DIRECTORIES: u32 = 0;

/// Decides what a power failure leaves of one log of unsynced changes.
pub(crate) trait PowerFailure {
    /// Returns how many of `changes` survive, and whether the next one is torn. `name` names the
    /// log, for traces.
    fn survivors(&mut self, changes: usize, name: &dyn Fn() -> String) -> (usize, bool);
    /// Returns how many of the `bytes` of a torn write reach the disk.
    fn tear(&mut self, bytes: usize) -> usize;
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
}

impl Files {
    pub fn new(image: Image) -> Files {
        let (unsynced, syncs) = Default::default();
        Files { current: image.clone(), durable: image, unsynced, syncs }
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

    fn name_of(&self, log: u32) -> String {
        let path = self.current.walk().into_iter().find(|(_, inode)| *inode == log);
        let fallback = if log == DIRECTORIES { "directories" } else { "a removed file" };
        path.map_or(fallback.to_string(), |(path, _)| path)
    }

    pub fn lose_power(&mut self, failure: &mut dyn PowerFailure) {
        for (log, changes) in std::mem::take(&mut self.unsynced) {
            let (kept, is_torn) = failure.survivors(changes.len(), &|| self.name_of(log));
            changes[..kept].iter().for_each(|change| self.durable.apply(change));
            if is_torn && let Change::Write { inode, offset, bytes: Bytes(bytes) } = &changes[kept]
            {
                let bytes = Bytes(bytes[..failure.tear(bytes.len())].to_vec());
                self.durable.apply(&Change::Write { inode: *inode, offset: *offset, bytes });
            }
        }
        let mut reachable: Vec<u32> = self.durable.walk().into_values().chain([ROOT]).collect();
        reachable.sort_unstable();
        self.durable.0.retain(|inode, _| reachable.binary_search(inode).is_ok());
        *self = Files::new(self.durable.clone());
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn bad_input_files_are_refused() {
        for (paths, expected) in [
            (&["etc/a"][..], "needs an absolute path"),
            (&["/etc/../a"], "has an empty"),
            (&["/a", "/a/b"], "is below another file"),
            (&["/a", "/a"], "exists already"),
        ] {
            let files = paths.iter().map(|path| (path.to_string(), Vec::new())).collect();
            assert!(Image::new(files).unwrap_err().contains(expected), "{paths:?}");
        }
    }
}
