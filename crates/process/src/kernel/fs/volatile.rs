//! Files in memory: those in `/dev/shm`, and those from `memfd_create`.
//!
//! They are inodes of the node's image, but the harness never learns of them. So they have no disk
//! errors or crash points, and, as in a container, they end with the node's first process. Once a
//! file has been mapped, its bytes are in shared memory, and the image has only its length.

use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

use libc::*;

use super::OpenFile;
use crate::contents::Contents;
use crate::files::{Attributes, Change, Inode, ROOT};
use crate::kernel::descriptors::Object;
use crate::kernel::views::{self, Source, View};
use crate::kernel::{Kernel, Result, Stop, errno, unsupported};
use crate::real::MemoryFile;

const WRITE_SEALS: i32 = F_SEAL_WRITE | F_SEAL_FUTURE_WRITE;
const ALL_SEALS: i32 = F_SEAL_SEAL | F_SEAL_SHRINK | F_SEAL_GROW | WRITE_SEALS;

pub(super) struct VolatileInode {
    memory: Option<Rc<MemoryFile>>,
    seals: i32,
    /// Each view that may become writable has a clone.
    write_permit: Rc<()>,
    /// Each private mapping has a clone.
    pub pin: Rc<()>,
}

impl Kernel {
    pub(super) fn is_volatile(&self, inode: u32) -> bool {
        self.fs.volatile.contains_key(&inode)
    }

    pub(super) fn mark_volatile(&mut self, inode: u32, seals: i32) {
        self.fs.volatile.insert(
            inode,
            VolatileInode { memory: None, seals, write_permit: Rc::default(), pin: Rc::default() },
        );
    }

    fn add_volatile(&mut self, content: Inode, mode: u32, seals: i32) -> u32 {
        let (inode, attributes) =
            (self.fs.image.next_inode(), Attributes::new(mode, self.timestamp()));
        self.fs.image.apply(&Change::Create { inode, content });
        self.fs.image.apply(&Change::Attributes { inode, attributes });
        self.mark_volatile(inode, seals);
        inode
    }

    /// Creates `/dev/shm`, unless input files have.
    pub(in crate::kernel) fn mount_volatile(&mut self) {
        let mut parent = ROOT;
        for (name, mode) in [("dev", 0o755), ("shm", 0o1777)] {
            parent = self.fs.image.child(parent, name).unwrap_or_else(|| {
                let inode = self.add_volatile(Inode::Directory(BTreeMap::new()), mode, F_SEAL_SEAL);
                self.fs.image.apply(&Change::Relink {
                    remove: None,
                    add: Some(((parent, name.into()), inode)),
                });
                inode
            });
        }
        self.mark_volatile(parent, F_SEAL_SEAL);
    }

    pub fn open_memfd(&mut self, flags: u32) -> Result {
        if flags & MFD_HUGETLB != 0 {
            return unsupported("`MFD_HUGETLB`");
        }
        if flags & !(MFD_CLOEXEC | MFD_ALLOW_SEALING) != 0 {
            return errno(EINVAL);
        }
        let seals = if flags & MFD_ALLOW_SEALING == 0 { F_SEAL_SEAL } else { 0 };
        let inode = self.add_volatile(
            Inode::File { contents: Contents::default(), read_only: false },
            0o777,
            seals,
        );
        Ok(self.table.open(Object::File(OpenFile::new(inode, 0, 0)), O_RDWR))
    }

    /// Returns whether a group of changes is to volatile files.
    pub(in crate::kernel) fn are_volatile(&self, changes: &[Change]) -> bool {
        changes.iter().any(|change| match change {
            Change::Relink { .. } | Change::Exchange(_) | Change::Whiteout(_) => {
                change.names().any(|((directory, _), _)| self.is_volatile(*directory))
            }
            Change::Create { inode, .. }
            | Change::Write { inode, .. }
            | Change::Resize { inode, .. }
            | Change::Attributes { inode, .. }
            | Change::Extended { inode, .. } => self.is_volatile(*inode),
        })
    }

    /// Applies changes of volatile files to shared memory, and leaves what the image needs.
    pub(super) fn divert_volatile(&mut self, changes: &mut [Change]) {
        if !self.are_volatile(changes) {
            return;
        }
        for change in changes {
            match (&*change, change.file().and_then(|inode| self.volatile_memory(inode))) {
                (Change::Create { inode, .. }, _) => self.mark_volatile(*inode, F_SEAL_SEAL),
                (Change::Resize { length, .. }, Some(memory)) => memory.resize(*length),
                (&Change::Write { inode, offset, ref bytes }, Some(memory)) => {
                    memory.write(offset, &bytes.0);
                    *change = Change::Resize {
                        inode,
                        length: self.size(inode).max(offset + bytes.0.len()),
                    };
                }
                _ => {}
            }
        }
    }

    /// Returns the bytes of a file, if they are not in the image.
    pub(super) fn volatile_memory(&self, inode: u32) -> Option<&Rc<MemoryFile>> {
        self.fs.volatile.get(&inode)?.memory.as_ref()
    }

    /// Leaves the memory of the files that have neither a name nor a descriptor to their views.
    fn release_volatile(&mut self) {
        let directories = self.fs.volatile.keys().filter_map(|inode| self.fs.image.entries(*inode));
        let mut used = BTreeSet::from_iter(directories.flat_map(BTreeMap::values).copied());
        for description in self.table.descriptions.iter().flatten() {
            if let Object::File(file) = &description.object {
                used.insert(file.inode);
            }
        }
        self.fs.volatile.retain(|inode, file| {
            file.memory.is_none() || used.contains(inode) || Rc::strong_count(&file.pin) > 1
        });
    }

    pub(super) fn view_volatile(
        &mut self,
        inode: u32,
        writes: bool,
        may_write: bool,
    ) -> Result<View> {
        self.check_seals(inode, writes, self.size(inode))?;
        let memory = match self.volatile_memory(inode) {
            Some(memory) => memory.clone(),
            None => {
                self.release_volatile();
                let memory = views::allocate(self.size(inode))?;
                let contents = std::mem::take(self.fs.image.file_mut(inode));
                contents
                    .pieces(0..contents.len())
                    .for_each(|(offset, bytes)| memory.write(offset, bytes));
                self.fs.image.file_mut(inode).resize(contents.len());
                memory
            }
        };
        let file = self.fs.volatile.get_mut(&inode).expect("an open file");
        file.memory = Some(memory.clone());
        let write_permit =
            (may_write && file.seals & WRITE_SEALS == 0).then(|| file.write_permit.clone());
        Ok(View { memory, offset: 0, write_permit, source: Source::Volatile })
    }

    /// Checks that a file may get this length, and new bytes if the call `writes`.
    pub(super) fn check_seals(&self, inode: u32, writes: bool, length: usize) -> Result<()> {
        let Some(file) = self.fs.volatile.get(&inode) else { return Ok(()) };
        let size = self.size(inode);
        let effects =
            [(writes, WRITE_SEALS), (length < size, F_SEAL_SHRINK), (length > size, F_SEAL_GROW)];
        if effects.iter().any(|(happens, seal)| *happens && file.seals & seal != 0) {
            errno(EPERM)
        } else {
            Ok(())
        }
    }

    fn sealable(&mut self, fd: i32) -> Result<&mut VolatileInode> {
        let Object::File(file) = &self.table.get(self.table.id(fd)?).object else {
            return errno(EINVAL);
        };
        self.fs.volatile.get_mut(&file.inode).ok_or(Stop::Errno(EINVAL))
    }

    pub fn seals(&mut self, fd: i32) -> Result {
        Ok(self.sealable(fd)?.seals as usize)
    }

    pub fn add_seals(&mut self, fd: i32, seals: i32) -> Result {
        if self.flags(fd)? & O_ACCMODE == O_RDONLY {
            return errno(EPERM);
        }
        let file = self.sealable(fd)?;
        if seals & !ALL_SEALS != 0 {
            errno(EINVAL)
        } else if file.seals & F_SEAL_SEAL != 0 {
            errno(EPERM)
        } else if seals & F_SEAL_WRITE != 0 && Rc::strong_count(&file.write_permit) > 1 {
            errno(EBUSY)
        } else {
            file.seals |= seals;
            Ok(0)
        }
    }
}
