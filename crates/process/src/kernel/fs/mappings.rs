//! Files with shared mappings. `sys::calls::mappings` owns their memory.

use std::collections::btree_map::{BTreeMap, Entry};
use std::ops::Range;

use libc::{EACCES, ENODEV, O_ACCMODE, O_RDWR, O_WRONLY};

use super::errors::report_once;
use crate::contents::{PAGE_SIZE, blocks};
use crate::files::Change;
use crate::kernel::{Kernel, Result, Stop, errno, unsupported};
use crate::packet::Bytes;
use crate::wire::{Effect, SyncScope};

pub(crate) struct MappedFile {
    /// The address of the memory that all its mappings are views of.
    pub memory: usize,
    /// Whether a mapping is writable, or `mprotect` could make it so.
    pub is_writable: bool,
    /// The ranges that system calls have changed, and that the memory does not show yet.
    pub stale: Vec<Range<usize>>,
    /// The length and the file offset of each mapping, by address. Some may be unmapped by now.
    pub views: BTreeMap<usize, (usize, usize)>,
    reported_errors: u32,
}

impl Kernel {
    /// Returns the files that have had a shared mapping, by inode.
    pub fn mapped_files(&mut self) -> &mut BTreeMap<u32, MappedFile> {
        &mut self.fs.mapped
    }

    /// Returns the address of each such file's memory, and how much of it is in use.
    pub fn mapped_blocks(&self) -> impl Iterator<Item = (usize, usize)> {
        let used = |inode| self.size(inode).next_multiple_of(PAGE_SIZE);
        self.fs.mapped.iter().map(move |(inode, file)| (file.memory, used(*inode)))
    }

    /// Prepares a file for a shared mapping. The first time, `allocate` provides its memory.
    pub fn share_file(
        &mut self,
        fd: i32,
        writes: bool,
        allocate: fn() -> Result,
    ) -> Result<&mut MappedFile> {
        let mode = self.flags(fd)? & O_ACCMODE;
        if mode == O_WRONLY || writes && mode != O_RDWR {
            return errno(EACCES);
        }
        let inode = self.file(fd).map_err(|_| Stop::Errno(ENODEV))?.inode;
        let whole = 0..self.fs.image.contents(inode).ok_or(Stop::Errno(ENODEV))?.len();
        let file = match self.fs.mapped.entry(inode) {
            Entry::Occupied(entry) => entry.into_mut(),
            Entry::Vacant(entry) => entry.insert(MappedFile {
                memory: allocate()?,
                is_writable: false,
                stale: vec![whole],
                views: BTreeMap::new(),
                reported_errors: self.fs.errors.failed_syncs(inode),
            }),
        };
        // Only a guest's `mprotect` is seen.
        file.is_writable |= writes || mode == O_RDWR && self.guest.is_none();
        Ok(file)
    }

    /// Marks the memory that `change` is about to make stale.
    pub(super) fn invalidate_mapping(&mut self, change: &Change) {
        let Some(inode) = change.file() else { return };
        let size = self.size(inode);
        let Some(file) = self.fs.mapped.get_mut(&inode) else { return };
        file.stale.push(match change {
            Change::Write { offset, bytes, .. } => size.min(*offset)..offset + bytes.0.len(),
            Change::Resize { length, .. } => size.min(*length)..size.max(*length),
            _ => unreachable!("not a file's change"),
        });
    }

    /// Updates the stale ranges. `memory` returns the bytes at an address.
    pub fn refresh_mappings<'a>(&mut self, memory: impl Fn(usize, usize) -> &'a mut [u8]) {
        for (inode, file) in &mut self.fs.mapped {
            let contents = self.fs.image.contents(*inode).expect("only files are mapped");
            for range in file.stale.drain(..) {
                let bytes = memory(file.memory + range.start, range.len());
                let length = contents.read(range.start, bytes);
                bytes[length..].fill(0);
            }
        }
    }

    /// Turns the program's stores into changes. `memory` returns the bytes at an address.
    pub fn collect_stores<'a>(&mut self, memory: impl Fn(usize, usize) -> &'a [u8]) {
        let mut changes = Vec::new();
        for (&inode, file) in self.fs.mapped.iter().filter(|(_, file)| file.is_writable) {
            let contents = self.fs.image.contents(inode).expect("only files are mapped");
            for page in blocks(0..contents.len(), PAGE_SIZE) {
                let new = memory(file.memory + page.start, page.len());
                if contents.matches(page.start, new) {
                    continue;
                }
                let mut old = [0; PAGE_SIZE];
                contents.read(page.start, &mut old);
                let mut changed = (0..new.len()).filter(|index| old[*index] != new[*index]);
                let first = changed.next().expect("the page differs");
                let bytes = Bytes(new[first..=changed.next_back().unwrap_or(first)].to_vec());
                changes.push(Change::Write { inode, offset: page.start + first, bytes });
            }
        }
        if !changes.is_empty() {
            let changes = self.apply_with_times(changes);
            self.report(Effect::Stores(changes));
        }
    }

    pub fn sync_mapped(&mut self, inode: u32) -> Result {
        // Storing the same bytes again would save them, but such a store cannot be seen.
        if self
            .fs
            .mapped
            .get(&inode)
            .is_some_and(|file| file.is_writable && file.reported_errors > 0)
        {
            return unsupported("`msync` of a file whose sync has failed before");
        }
        self.start_sync(inode, SyncScope::Data, 0);
        self.await_sync()?;
        let file = self.fs.mapped.get_mut(&inode).expect("a mapped file");
        report_once(&mut file.reported_errors, self.fs.errors.failed_syncs(inode)).map(|()| 0)
    }
}
