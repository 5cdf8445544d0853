//! Files with shared mappings. Around each system call, stores to their memory become changes, and
//! changes are copied to their memory. A guest's stores fault first, so only those chunks are compared.

use std::collections::btree_map::{BTreeMap, Entry};
use std::ops::Range;
use std::rc::Rc;

use libc::{EACCES, ENODEV, O_ACCMODE, O_RDWR, O_WRONLY};

use super::errors::report_once;
use crate::contents::{Contents, PAGE_SIZE};
use crate::files::Change;
use crate::kernel::descriptors::Object;
use crate::kernel::views::{self, CHUNK_SIZE, DirtyChunks, Source, UNBOUNDED, View};
use crate::kernel::{Kernel, Result, Stop, errno, unsupported};
use crate::packet::Bytes;
use crate::real::MemoryFile;
use crate::wire::{Effect, SyncScope};

pub(crate) struct MappedFile {
    /// In a linked program, the address of the memory that all its mappings are views of.
    pub memory: usize,
    /// In a guest, that memory, until some time after its last view has gone.
    tracked: Option<Rc<MemoryFile>>,
    dirty: DirtyChunks,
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
        self.fs
            .mapped
            .iter()
            .filter(|_| !self.has_guest())
            .map(move |(inode, file)| (file.memory, used(*inode)))
    }

    /// Returns the inode of a descriptor that allows a shared mapping, and whether that may write.
    fn mappable_file(&mut self, fd: i32, writes: bool) -> Result<(u32, bool)> {
        let mode = self.flags(fd)? & O_ACCMODE;
        if mode == O_WRONLY || writes && mode != O_RDWR {
            return errno(EACCES);
        }
        let inode = self.file(fd).map_err(|_| Stop::Errno(ENODEV))?.inode;
        self.fs.image.contents(inode).map_or(errno(ENODEV), |_| Ok((inode, mode == O_RDWR)))
    }

    pub fn lower_path(&mut self, fd: i32) -> Option<String> {
        Some(self.lower_file(fd)?.entry.path.clone())
    }

    pub fn is_zero_device(&self, fd: i32) -> bool {
        self.table.id(fd).is_ok_and(|id| matches!(self.table.get(id).object, Object::Zero))
    }

    /// Returns the memory for a guest's shared mapping of a file.
    pub fn view_file(&mut self, fd: i32, writes: bool) -> Result<View> {
        let (inode, may_write) = self.mappable_file(fd, writes)?;
        if self.is_volatile(inode) {
            return self.view_volatile(inode, writes, may_write);
        }
        for (_, other) in self.fs.mapped.iter_mut().filter(|(other, _)| **other != inode) {
            other.tracked.take_if(|memory| Rc::strong_count(memory) == 1);
        }
        let whole = 0..self.size(inode);
        let file = self.share_file(fd, writes, || Ok(0))?;
        let memory = match &file.tracked {
            Some(memory) => memory,
            None => {
                file.stale = vec![whole];
                file.tracked.insert(views::allocate(UNBOUNDED)?)
            }
        };
        Ok(View::new(memory.clone(), may_write, Source::Disk(inode, file.dirty.clone())))
    }

    /// Forgets the dirty chunks, whose stores must have been collected. Returns whether there were
    /// any.
    pub fn forget_dirty_chunks(&mut self) -> bool {
        self.fs.mapped.values().map(|file| file.dirty.take().len()).sum::<usize>() > 0
    }

    /// Prepares a file for a shared mapping. The first time, `allocate` provides its memory.
    pub fn share_file(
        &mut self,
        fd: i32,
        writes: bool,
        allocate: fn() -> Result,
    ) -> Result<&mut MappedFile> {
        let (inode, may_write) = self.mappable_file(fd, writes)?;
        let whole = 0..self.size(inode);
        let file = match self.fs.mapped.entry(inode) {
            Entry::Occupied(entry) => entry.into_mut(),
            Entry::Vacant(entry) => entry.insert(MappedFile {
                memory: allocate()?,
                tracked: None,
                dirty: DirtyChunks::default(),
                is_writable: false,
                stale: vec![whole],
                views: BTreeMap::new(),
                reported_errors: self.fs.errors.failed_syncs(inode),
            }),
        };
        // Only a guest's `mprotect` is seen.
        file.is_writable |= writes || may_write && self.guest.is_none();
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
        for (inode, file) in self.fs.mapped.iter_mut().filter(|(_, file)| !file.stale.is_empty()) {
            let contents = self.fs.image.contents(*inode).expect("only files are mapped");
            for range in file.stale.drain(..) {
                if let Some(memory) = &file.tracked {
                    if range.len() <= CHUNK_SIZE {
                        let mut bytes = vec![0; range.len()];
                        contents.read(range.start, &mut bytes);
                        memory.write(range.start, &bytes);
                    } else {
                        memory.clear(range.clone());
                        contents
                            .pieces(range)
                            .for_each(|(offset, bytes)| memory.write(offset, bytes));
                    }
                } else if self.guest.is_none() {
                    let bytes = memory(file.memory + range.start, range.len());
                    let length = contents.read(range.start, bytes);
                    bytes[length..].fill(0);
                }
            }
            // An access to a page past the end then raises `SIGBUS`.
            if let Some(memory) = file.tracked.as_ref().filter(|_| self.model.has_mapping_details())
            {
                memory.resize(contents.len());
            }
        }
    }

    /// Turns the program's stores into changes. `memory` returns the bytes at an address.
    pub fn collect_stores<'a>(&mut self, memory: impl Fn(usize, usize) -> &'a [u8]) {
        let mut changes = Vec::new();
        for (&inode, file) in self.fs.mapped.iter().filter(|(_, file)| file.is_writable) {
            let contents = self.fs.image.contents(inode).expect("only files are mapped");
            if let Some(memory) = &file.tracked {
                for start in file.dirty.borrow().iter().map(|chunk| chunk * CHUNK_SIZE) {
                    let mut bytes = vec![0; contents.len().saturating_sub(start).min(CHUNK_SIZE)];
                    memory.read(start, &mut bytes);
                    changes.extend(differences(inode, contents, start, &bytes));
                }
            } else if self.guest.is_none() {
                changes.extend(differences(
                    inode,
                    contents,
                    0,
                    memory(file.memory, contents.len()),
                ));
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

/// Returns a write for each page in which `bytes` differ from the contents from `start` on.
fn differences(
    inode: u32,
    contents: &Contents,
    start: usize,
    bytes: &[u8],
) -> impl Iterator<Item = Change> {
    let pages = (start..).step_by(PAGE_SIZE).zip(bytes.chunks(PAGE_SIZE));
    pages.filter(|(offset, new)| !contents.matches(*offset, new)).map(move |(offset, new)| {
        let mut old = [0; PAGE_SIZE];
        contents.read(offset, &mut old);
        let mut changed = (0..new.len()).filter(|index| old[*index] != new[*index]);
        let first = changed.next().expect("the page differs");
        let bytes = Bytes(new[first..=changed.next_back().unwrap_or(first)].to_vec());
        Change::Write { inode, offset: offset + first, bytes }
    })
}
