//! A file system as plain data.
//!
//! A node applies each [`Change`] to its own [`Image`] and reports it. The harness applies it to
//! [`Files`](crate::disk::Files), which also knows what is durable.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use serde::{Deserialize, Serialize};
use splitbrain::data;

use crate::contents::Contents;
use crate::packet::Bytes;

pub(crate) const ROOT: u32 = 1;

#[data(Saved)]
pub(crate) enum Inode {
    File { contents: Contents, read_only: bool },
    Directory(BTreeMap<String, u32>),
    Symlink(String),
    Socket,
    Fifo,
}

/// A time of the wall clock, as in a `timespec`.
#[data(Copy, Saved)]
pub(crate) struct Timestamp {
    pub seconds: i64,
    pub nanos: u32,
}

impl Timestamp {
    /// The default start of a run: 2024-01-01.
    pub const START: Timestamp = Timestamp { seconds: 1_704_067_200, nanos: 0 };
}

/// The permission bits and the times of an inode.
#[data(Copy, Saved)]
pub(crate) struct Attributes {
    pub permissions: u32,
    pub created: Timestamp,
    pub accessed: Timestamp,
    pub modified: Timestamp,
    pub changed: Timestamp,
}

impl Attributes {
    pub fn new(permissions: u32, time: Timestamp) -> Attributes {
        Attributes { permissions, created: time, accessed: time, modified: time, changed: time }
    }
}

impl Inode {
    fn default_attributes(&self) -> Attributes {
        let permissions = match self {
            Inode::File { read_only: true, .. } => 0o444,
            Inode::File { .. } | Inode::Fifo => 0o644,
            Inode::Directory(_) | Inode::Socket => 0o755,
            Inode::Symlink(_) => 0o777,
        };
        Attributes::new(permissions, Timestamp::START)
    }
}

/// A name in a directory.
pub(crate) type Name = (u32, String);

#[data(Saved)]
pub(crate) enum Change {
    /// Allocates an inode without a name.
    Create {
        inode: u32,
        content: Inode,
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
    Attributes {
        inode: u32,
        attributes: Attributes,
    },
    /// Atomically points each of two names to the other's inode, which is given with it.
    Exchange([(Name, u32); 2]),
    /// Sets or removes an extended attribute.
    Extended {
        inode: u32,
        name: String,
        value: Option<Bytes>,
    },
    /// Hides the real path of an executable, which has been copied with everything below it.
    Whiteout(String),
}

impl Change {
    pub fn bytes_written(&self) -> usize {
        if let Change::Write { bytes, .. } = self { bytes.0.len() } else { 0 }
    }

    /// Returns the file whose contents change, if any.
    pub fn file(&self) -> Option<u32> {
        match self {
            Change::Write { inode, .. } | Change::Resize { inode, .. } => Some(*inode),
            _ => None,
        }
    }

    /// Returns the names that change, each with its new inode.
    pub fn names(&self) -> impl Iterator<Item = (&Name, Option<u32>)> {
        let (removed, added) = match self {
            Change::Relink { remove, add } => (remove.as_ref(), add.as_slice()),
            Change::Exchange(names) => (None, &names[..]),
            _ => (None, &[][..]),
        };
        let added = added.iter().map(|(name, inode)| (name, Some(*inode)));
        removed.map(|name| (name, None)).into_iter().chain(added)
    }
}

/// The inodes of a file system, by number.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default)]
pub(crate) struct Image {
    inodes: BTreeMap<u32, Arc<Inode>>,
    /// Only those that differ from the default, so that equal file systems compare equal.
    attributes: BTreeMap<u32, Attributes>,
    /// The extended attributes, by inode and name.
    extended: BTreeMap<(u32, String), Bytes>,
    whiteouts: BTreeSet<String>,
}

impl Serialize for Image {
    fn serialize<S: serde::Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let inodes = Vec::from_iter(self.inodes.iter().map(|(number, inode)| (number, &**inode)));
        (inodes, &self.attributes, &self.extended, &self.whiteouts).serialize(serializer)
    }
}

impl<'de> Deserialize<'de> for Image {
    fn deserialize<D: serde::Deserializer<'de>>(deserializer: D) -> Result<Image, D::Error> {
        let (inodes, attributes, extended, whiteouts): (Vec<(u32, Inode)>, _, _, _) =
            Deserialize::deserialize(deserializer)?;
        let inodes = inodes.into_iter().map(|(number, inode)| (number, Arc::new(inode))).collect();
        Ok(Image { inodes, attributes, extended, whiteouts })
    }
}

impl Image {
    /// Returns a file system with `/tmp` and these read-only files.
    pub fn new(files: Vec<(String, Vec<u8>)>) -> Result<Image, String> {
        let directory = || Inode::Directory(BTreeMap::new());
        let inodes = BTreeMap::from([(ROOT, Arc::new(directory()))]);
        let mut image = Image { inodes, ..Image::default() };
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
            image.add(
                parent,
                last,
                Inode::File { contents: Contents::new(&bytes), read_only: true },
            );
        }
        Ok(image)
    }

    /// Adds a read-only file to the root directory.
    pub fn add_input(&mut self, name: &str, bytes: &[u8]) {
        self.add(ROOT, name, Inode::File { contents: Contents::new(bytes), read_only: true });
    }

    fn add(&mut self, parent: u32, name: &str, content: Inode) -> u32 {
        let inode = self.next_inode();
        self.inodes.insert(inode, Arc::new(content));
        self.apply(&Change::Relink { remove: None, add: Some(((parent, name.into()), inode)) });
        inode
    }

    /// Returns a number that no inode has.
    pub fn next_inode(&self) -> u32 {
        self.inodes.last_key_value().map_or(ROOT, |(last, _)| last + 1)
    }

    pub fn inode(&self, inode: u32) -> &Inode {
        &self.inodes[&inode]
    }

    pub fn attributes(&self, inode: u32) -> Attributes {
        self.attributes
            .get(&inode)
            .copied()
            .unwrap_or_else(|| self.inode(inode).default_attributes())
    }

    pub fn extended(&self, inode: u32) -> impl Iterator<Item = (&str, &[u8])> {
        let own = self.extended.range((inode, String::new())..(inode + 1, String::new()));
        own.map(|((_, name), value)| (name.as_str(), &value.0[..]))
    }

    pub fn has_whiteout(&self, path: &str) -> bool {
        self.whiteouts.contains(path)
    }

    /// Moves all attributes to another version of this file system.
    pub fn move_attributes(&mut self, to: &mut Image) {
        to.attributes = std::mem::take(&mut self.attributes);
    }

    pub fn entries(&self, inode: u32) -> Option<&BTreeMap<String, u32>> {
        match self.inode(inode) {
            Inode::Directory(entries) => Some(entries),
            Inode::File { .. } | Inode::Symlink(_) | Inode::Socket | Inode::Fifo => None,
        }
    }

    pub fn contents(&self, inode: u32) -> Option<&Contents> {
        match self.inode(inode) {
            Inode::File { contents, .. } => Some(contents),
            Inode::Directory(_) | Inode::Symlink(_) | Inode::Socket | Inode::Fifo => None,
        }
    }

    pub fn child(&self, directory: u32, name: &str) -> Option<u32> {
        self.entries(directory)?.get(name).copied()
    }

    /// Returns the directories that name `inode`, once for each name.
    pub fn parents(&self, inode: u32) -> impl Iterator<Item = u32> {
        self.names(inode).map(|(parent, _)| parent)
    }

    /// Returns the names of `inode`, each with its directory.
    pub fn names(&self, inode: u32) -> impl Iterator<Item = (u32, &str)> {
        let directories = self.inodes.iter().filter_map(|(number, content)| match &**content {
            Inode::Directory(entries) => Some((*number, entries)),
            _ => None,
        });
        directories.flat_map(move |(parent, entries)| {
            let own = entries.iter().filter(move |(_, child)| **child == inode);
            own.map(move |(name, _)| (parent, name.as_str()))
        })
    }

    /// Returns an absolute path of `inode`. That of the root is empty.
    pub fn path(&self, mut inode: u32) -> Option<String> {
        let mut path = String::new();
        while inode != ROOT {
            let (parent, name) = self.names(inode).next()?;
            (inode, path) = (parent, format!("/{name}{path}"));
        }
        Some(path)
    }

    /// Returns the inode at such a path.
    pub fn find(&self, path: &str) -> Option<u32> {
        path.split('/').skip(1).try_fold(ROOT, |parent, name| self.child(parent, name))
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

    /// Names a file for traces.
    pub fn describe(&self, inode: u32) -> String {
        let found = self.walk().into_iter().find(|(_, other)| *other == inode);
        found.map_or("a removed file".to_string(), |(path, _)| path)
    }

    /// Removes the inodes that no path leads to.
    pub fn remove_orphans(&mut self) {
        let reachable: BTreeSet<u32> = self.walk().into_values().chain([ROOT]).collect();
        self.inodes.retain(|inode, _| reachable.contains(inode));
        self.extended.retain(|(inode, _), _| reachable.contains(inode));
        self.attributes.retain(|inode, _| reachable.contains(inode));
    }

    fn inode_mut(&mut self, inode: u32) -> &mut Inode {
        Arc::make_mut(
            self.inodes.get_mut(&inode).expect("an inode is created before it is changed"),
        )
    }

    pub fn file_mut(&mut self, inode: u32) -> &mut Contents {
        let Inode::File { contents, .. } = self.inode_mut(inode) else {
            unreachable!("not a file")
        };
        contents
    }

    fn directory_mut(&mut self, inode: u32) -> &mut BTreeMap<String, u32> {
        let Inode::Directory(entries) = self.inode_mut(inode) else { unreachable!("a file") };
        entries
    }

    pub fn apply(&mut self, change: &Change) {
        match change {
            Change::Create { inode, content } => {
                drop(self.inodes.insert(*inode, Arc::new(content.clone())))
            }
            Change::Write { inode, offset, bytes: Bytes(bytes) } => {
                self.file_mut(*inode).write(*offset, bytes);
            }
            Change::Resize { inode, length } => self.file_mut(*inode).resize(*length),
            Change::Attributes { inode, attributes } => {
                if *attributes == self.inode(*inode).default_attributes() {
                    self.attributes.remove(inode);
                } else {
                    self.attributes.insert(*inode, *attributes);
                }
            }
            Change::Relink { .. } | Change::Exchange(_) => {
                for ((directory, name), inode) in change.names() {
                    match inode {
                        Some(inode) => self.directory_mut(*directory).insert(name.clone(), inode),
                        None => self.directory_mut(*directory).remove(name),
                    };
                }
            }
            Change::Extended { inode, name, value } => {
                let key = (*inode, name.clone());
                match value {
                    Some(value) => self.extended.insert(key, value.clone()),
                    None => self.extended.remove(&key),
                };
            }
            Change::Whiteout(path) => drop(self.whiteouts.insert(path.clone())),
        }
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
