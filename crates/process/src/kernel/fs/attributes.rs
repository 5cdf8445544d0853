//! The modes and times of files. The program owns every file, and is not root, but may read
//! anything, as with `CAP_DAC_READ_SEARCH`. Reads do not change the access time, as with `noatime`.

use libc::*;

use super::Path;
use crate::executable::launch::is_kernel_path;
use crate::files::{Attributes, Change, Timestamp};
use crate::kernel::descriptors::{Id, Object};
use crate::kernel::pipes::is_fifo;
use crate::kernel::{Kernel, Result, errno};

const MICROS_PER_SECOND: i64 = 1_000_000;
const NANOS_PER_MICRO: i64 = 1000;
pub(super) const PERMISSION_BITS: u32 = 0o7777;

impl Kernel {
    /// Returns the time of the wall clock.
    pub fn timestamp(&self) -> Timestamp {
        let micros = self.now as i64 + self.clock_offset;
        Timestamp {
            seconds: Timestamp::START.seconds + micros.div_euclid(MICROS_PER_SECOND),
            nanos: (micros.rem_euclid(MICROS_PER_SECOND) * NANOS_PER_MICRO) as u32,
        }
    }

    /// Checks that an inode has all the `needed` permission bits.
    pub(super) fn check_access(&self, inode: u32, needed: u32) -> Result<()> {
        if needed & !self.fs.image.attributes(inode).permissions == 0 {
            Ok(())
        } else {
            errno(EACCES)
        }
    }

    /// Applies changes, and returns them with the changes of times that they cause.
    pub(super) fn apply_with_times(&mut self, mut changes: Vec<Change>) -> Vec<Change> {
        self.divert_volatile(&mut changes);
        let image = &mut self.fs.image;
        // Each inode, and whether its contents change.
        let mut touched = Vec::new();
        for change in &changes {
            touched.extend(change.file().map(|inode| (inode, true)));
            for ((directory, name), new) in change.names() {
                touched.push((*directory, true));
                touched.extend(
                    image
                        .child(*directory, name)
                        .into_iter()
                        .chain(new)
                        .map(|inode| (inode, false)),
                );
            }
            if let Change::Extended { inode, .. } = change {
                touched.push((*inode, false));
            }
            image.apply(change);
        }
        for (inode, is_modified) in touched {
            if let Some(change) = self.touch(inode, is_modified) {
                self.fs.image.apply(&change);
                changes.push(change);
            }
        }
        changes
    }

    /// Returns the change that brings the times of an inode up to date, unless they are.
    pub(super) fn touch(&self, inode: u32, is_modified: bool) -> Option<Change> {
        self.edited(inode, |attributes| {
            if is_modified {
                attributes.modified = attributes.changed;
            }
        })
    }

    fn edited(&self, inode: u32, edit: impl Fn(&mut Attributes)) -> Option<Change> {
        let old = self.fs.image.attributes(inode);
        let mut attributes = Attributes { changed: self.timestamp(), ..old };
        edit(&mut attributes);
        (self.model.stores_attributes() && attributes != old)
            .then_some(Change::Attributes { inode, attributes })
    }

    /// Replaces the umask, and returns the old one.
    pub fn set_umask(&mut self, mask: u32) -> usize {
        let old = self.process().umask;
        if self.model.stores_attributes() {
            self.process().umask = mask & 0o777;
        }
        old as usize
    }

    pub fn set_mode(&mut self, path: Path<'_>, flags: i32, mode: u32) -> Result {
        self.edit_attributes(path, flags, |attributes| {
            attributes.permissions = mode & PERMISSION_BITS
        })
    }

    /// Handles a `chown` to the present owner.
    pub fn keep_owner(&mut self, path: Path<'_>, flags: i32) -> Result {
        let cleared = match self.status(path, flags)? {
            status if status.kind == S_IFDIR => 0,
            status if status.mode() & S_IXGRP == 0 => S_ISUID,
            _ => S_ISUID | S_ISGID,
        };
        self.edit_attributes(path, flags, |attributes| attributes.permissions &= !cleared)
    }

    /// Sets the times of access and modification, except those that are `None`.
    pub fn set_times(
        &mut self,
        path: Path<'_>,
        flags: i32,
        [accessed, modified]: [Option<Timestamp>; 2],
    ) -> Result {
        self.edit_attributes(path, flags, |attributes| {
            attributes.accessed = accessed.unwrap_or(attributes.accessed);
            attributes.modified = modified.unwrap_or(attributes.modified);
        })
    }

    fn edit_attributes(
        &mut self,
        path: Path<'_>,
        flags: i32,
        edit: impl Fn(&mut Attributes),
    ) -> Result {
        self.status(path, flags)?;
        if self.model.stores_attributes()
            && let Some(inode) = self.stored_inode(path, flags)?
        {
            if let Some(change) = self.edited(inode, edit) {
                self.change(change);
            }
            self.notify_inode(inode, IN_ATTRIB);
        }
        Ok(0)
    }

    /// Returns the inode of an existing path or descriptor, after copying it to the simulated disk.
    /// Devices, pipes and sockets have none.
    pub(super) fn stored_inode(&mut self, path: Path<'_>, flags: i32) -> Result<Option<u32>> {
        let follows = flags & AT_SYMLINK_NOFOLLOW == 0;
        match path {
            (AT_FDCWD, "") => self.stored_inode((AT_FDCWD, "."), 0),
            (fd, "") => match &self.table.get(self.table.id(fd)?).object {
                Object::Lower(file) if !is_kernel_path(&file.entry.path) => {
                    let path = if file.entry.path.is_empty() {
                        "/".into()
                    } else {
                        file.entry.path.clone()
                    };
                    self.stored_inode((AT_FDCWD, &path), AT_SYMLINK_NOFOLLOW)
                }
                _ => Ok(self.disk_inode(self.table.id(fd)?)),
            },
            (_, name) if self.unlisted_device(name).is_some() => Ok(None),
            _ if self.lower_entry(path, follows)?.is_some_and(|entry| entry.is_special()) => {
                Ok(None)
            }
            _ => Ok(self.follow_path(path, follows)?.inode),
        }
    }

    /// Returns the inode of a description, if the simulated disk has one.
    pub(super) fn disk_inode(&self, id: Id) -> Option<u32> {
        match &self.table.get(id).object {
            Object::File(file) => Some(file.inode),
            Object::Lower(file) => self.fs.image.find(&file.entry.path),
            Object::Pipe(inode) if is_fifo(*inode) => Some(*inode),
            _ => None,
        }
    }

    /// Returns the inode that has the locks of a description.
    pub(in crate::kernel) fn identity(&self, id: Id) -> u32 {
        self.disk_inode(id).unwrap_or_else(|| self.description_status(id).inode)
    }

    /// Returns that inode for a new lock. A real file is copied first, which changes its inode.
    pub(in crate::kernel) fn lockable_inode(&mut self, fd: i32) -> Result<u32> {
        if !self.model.has_lock_owners() {
            return Ok(self.file(fd)?.inode);
        }
        let id = self.usable(fd)?;
        self.stored_inode((fd, ""), AT_EMPTY_PATH).map(|_| self.identity(id))
    }
}
