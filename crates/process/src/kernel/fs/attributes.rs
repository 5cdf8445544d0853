//! The modes and times of files. The program owns every file, and is not root, but may read
//! anything, as with `CAP_DAC_READ_SEARCH`. Reads do not change the access time, as with `noatime`.

use libc::*;

use super::{Path, device};
use crate::executable::launch::is_kernel_path;
use crate::files::{Attributes, Change, Timestamp};
use crate::kernel::descriptors::Object;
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
        let image = &mut self.fs.image;
        // Each inode, and whether its contents change.
        let mut touched = Vec::new();
        for change in &changes {
            touched.extend(change.file().map(|inode| (inode, true)));
            if let Change::Relink { remove, add } = change {
                for (directory, name) in remove.iter().chain(add.iter().map(|(name, _)| name)) {
                    touched.push((*directory, true));
                    touched.extend(image.child(*directory, name).map(|inode| (inode, false)));
                }
                touched.extend(add.iter().map(|(_, inode)| (*inode, false)));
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
            && let Some(change) = self.edited(inode, edit)
        {
            self.change(change);
        }
        Ok(0)
    }

    /// Returns the inode of an existing path or descriptor, after copying it to the simulated disk.
    /// Devices, pipes and sockets have none.
    fn stored_inode(&mut self, path: Path<'_>, flags: i32) -> Result<Option<u32>> {
        match path {
            (fd, "") => match &self.table.get(self.table.id(fd)?).object {
                Object::File(file) => Ok(Some(file.inode)),
                Object::Lower(file) if !is_kernel_path(&file.entry.path) => {
                    let path = format!("/{}", file.entry.path);
                    self.stored_inode((AT_FDCWD, &path), 0)
                }
                _ => Ok(None),
            },
            (_, name) if device(name).is_some() => Ok(None),
            _ => Ok(self.follow_path(path, flags & AT_SYMLINK_NOFOLLOW == 0)?.inode),
        }
    }
}
