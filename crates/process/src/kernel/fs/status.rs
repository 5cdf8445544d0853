//! The results of `stat`.

use libc::*;

use super::devices::Device;
use super::{Path, Status, encoding};
use crate::files::Inode;
use crate::kernel::descriptors::{Id, Object};
use crate::kernel::pipes::is_fifo;
use crate::kernel::{Kernel, Result};

impl Kernel {
    /// Returns the status of a path, or of its descriptor if the path is empty and `flags` allow
    /// it.
    pub fn status(&mut self, path: Path<'_>, flags: i32) -> Result<Status> {
        let follows = flags & AT_SYMLINK_NOFOLLOW == 0;
        match path {
            (fd, "")
                if flags & AT_EMPTY_PATH != 0 && (fd >= 0 || self.model.checks_arguments()) =>
            {
                if fd == AT_FDCWD { self.status((fd, "."), 0) } else { self.descriptor_status(fd) }
            }
            (base, name) if self.unlisted_device(name).is_some() => {
                let inode = self.table.id(base).map_or(0, |id| self.anonymous_inode(id));
                Ok(Status::special(inode, S_IFCHR))
            }
            _ => match self.lower_entry(path, follows)? {
                Some(entry) => Ok(self.merged_status(&entry)),
                None => self
                    .follow_path(path, follows)?
                    .existing()
                    .map(|inode| self.inode_status(inode)),
            },
        }
    }

    /// Returns the status as the program sees it: a real file keeps its number when it is copied.
    pub fn visible_status(&mut self, path: Path<'_>, flags: i32) -> Result<Status> {
        let status = self.status(path, flags)?;
        if matches!(path, (fd, "") if self.is_terminal(fd)) {
            return Ok(Status { kind: S_IFCHR, device: super::events::TERMINAL, ..status });
        }
        Ok(Status {
            inode: *self.fs.originals.get(&status.inode).unwrap_or(&status.inode),
            ..status
        })
    }

    /// grep prints nothing if its output has the inode of `/dev/null`, so these differ.
    pub(super) fn anonymous_inode(&self, id: Id) -> u32 {
        if self.has_guest() { u32::MAX - id as u32 } else { 0 }
    }

    pub fn descriptor_status(&self, fd: i32) -> Result<Status> {
        Ok(self.description_status(self.table.id(fd)?))
    }

    pub(super) fn description_status(&self, id: Id) -> Status {
        let special = |kind| Status::special(self.anonymous_inode(id), kind);
        match &self.table.get(id).object {
            Object::File(file) => self.inode_status(file.inode),
            Object::Lower(file) => self.merged_status(&file.entry),
            Object::Pipe(inode) if is_fifo(*inode) => self.inode_status(*inode),
            Object::Pipe(inode) => Status::special(*inode, S_IFIFO),
            Object::Stdin | Object::Stdout => special(S_IFIFO),
            Object::Socket(_) if self.table.get(id).flags & O_RDWR == 0 => special(S_IFIFO),
            Object::Socket(_) => special(S_IFSOCK),
            other => Device::of(other)
                .filter(|_| self.has_kernel_files())
                .map_or(special(S_IFCHR), Device::status),
        }
    }

    pub(super) fn kind_and_size(&self, inode: u32) -> (u32, usize) {
        match self.fs.image.inode(inode) {
            Inode::File { .. } => (S_IFREG, self.size(inode)),
            Inode::Directory(_) => (S_IFDIR, 0),
            Inode::Symlink(target) => (S_IFLNK, encoding::encode(target).len()),
            Inode::Socket => (S_IFSOCK, 0),
            Inode::Fifo => (S_IFIFO, 0),
        }
    }

    fn inode_status(&self, inode: u32) -> Status {
        let image = &self.fs.image;
        let (kind, size) = self.kind_and_size(inode);
        let links = match image.entries(inode) {
            None => image.parents(inode).count(),
            Some(_) if !self.model.stores_attributes() => 1,
            Some(_) if self.is_removed(inode) => 0,
            Some(entries) => {
                2 + entries.values().filter(|child| self.is_directory(**child)).count()
            }
        };
        Status { inode, kind, links, size, device: [0; 2], attributes: image.attributes(inode) }
    }
}
