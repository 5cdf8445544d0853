//! Listing, creating, removing and renaming the entries of directories.

use std::collections::BTreeMap;

use libc::*;

use super::{Path, ResolvedPath, encoding, entry_type};
use crate::contents::Contents;
use crate::executable::launch::is_kernel_path;
use crate::files::{Change, Inode, Name, ROOT};
use crate::kernel::{Kernel, Result, Stop, errno, unsupported};

impl Kernel {
    /// Passes the next entries of a directory to `add`, until it returns `false`.
    pub fn list(&mut self, fd: i32, mut add: impl FnMut(&str, u32, u8) -> bool) -> Result<()> {
        self.notify_description(self.usable(fd)?, IN_ACCESS);
        if self.lower_file(fd).is_some() {
            return self.list_merged(fd, add);
        }
        let file = self.file(fd)?;
        let inode = file.inode;
        file.listed.truncate(file.offset);
        let dots = [".", ".."].into_iter().skip(file.offset).map(|name| (0, name, inode));
        let last = file.listed.iter().skip(2).next_back().cloned().unwrap_or_default();
        let entries = self.fs.image.entries(inode).ok_or(Stop::Errno(ENOTDIR))?;
        let mut entries =
            Vec::from_iter(entries.iter().map(|it| (self.rank(it.0), &it.0[..], *it.1)));
        entries.retain(|(rank, name, _)| (*rank, *name) > (last.0, &last.1));
        entries.sort_unstable();
        let added = dots.chain(entries).take_while(|(_, name, child)| {
            add(name, *child, entry_type(self.kind_and_size(*child).0))
        });
        let added = Vec::from_iter(added.map(|(rank, name, _)| (rank, name.to_string())));
        let file = self.file(fd)?;
        file.offset += added.len();
        file.listed.extend(added);
        Ok(())
    }

    pub fn make_node(&mut self, path: Path<'_>, mode: u32) -> Result {
        let content = match mode & S_IFMT {
            0 | S_IFREG => Inode::File { contents: Contents::default(), read_only: false },
            S_IFIFO => Inode::Fifo,
            S_IFSOCK => Inode::Socket,
            S_IFCHR | S_IFBLK | S_IFDIR => return errno(EPERM),
            _ => return errno(EINVAL),
        };
        let resolved = self.resolve_path(path)?;
        if resolved.inode.is_none() && path.1.ends_with('/') {
            return errno(ENOENT);
        }
        self.create(resolved, content, mode).map(|_| 0)
    }

    pub fn make_directory(&mut self, path: Path<'_>, mode: u32) -> Result {
        if self.has_kernel_files() && is_kernel_path(path.1) && self.locate(path, false).is_ok() {
            return errno(EEXIST);
        }
        let resolved = self.resolve_path(path)?;
        self.create(resolved, Inode::Directory(BTreeMap::new()), mode & !(S_ISUID | S_ISGID))
            .map(|_| 0)
    }

    pub(in crate::kernel) fn make_socket_file(&mut self, path: &str) -> Result<u32> {
        let resolved = self.resolve_path((AT_FDCWD, path))?;
        self.create(resolved, Inode::Socket, 0o777)
    }

    pub fn make_symlink(&mut self, target: &str, path: Path<'_>) -> Result {
        let resolved = self.resolve_path(path)?;
        if target.is_empty() || resolved.inode.is_none() && path.1.ends_with('/') {
            return errno(ENOENT);
        }
        self.create(resolved, Inode::Symlink(target.into()), 0o777).map(|_| 0)
    }

    pub fn read_link(&mut self, path: Path<'_>, buffer: &mut [u8]) -> Result {
        if self.unlisted_device(path.1).is_some() || buffer.is_empty() {
            return errno(EINVAL);
        }
        let location;
        let target =
            if path.1.is_empty() && self.flags(path.0).is_ok_and(|flags| flags & O_PATH != 0) {
                location = self.location_of(self.table.id(path.0)?);
                Some(self.link_at(&location).ok_or(Stop::Errno(ENOENT))?)
            } else if self.has_guest() {
                location = self.locate(path, false)?;
                self.link_at(&location)
            } else {
                let inode = self.follow_path(path, false)?.existing()?;
                self.link_target(inode)
            };
        let target = encoding::encode(target.ok_or(Stop::Errno(EINVAL))?);
        let length = target.len().min(buffer.len());
        buffer[..length].copy_from_slice(&target[..length]);
        Ok(length)
    }

    /// Checks that `inode` may give way to a directory or to a file.
    fn check_removal(&self, inode: u32, as_directory: bool) -> Result<()> {
        match self.fs.image.entries(inode) {
            Some(_) if !as_directory => errno(EISDIR),
            Some(entries) if !entries.is_empty() => errno(ENOTEMPTY),
            None if as_directory => errno(ENOTDIR),
            None if self.is_read_only(inode) => errno(EACCES),
            _ => Ok(()),
        }
    }

    pub fn remove(&mut self, path: Path<'_>, as_directory: bool) -> Result {
        self.detach(path, Some(if as_directory { ENOTEMPTY } else { EISDIR }))?;
        let resolved = self.resolve_path(path)?;
        self.check_removal(resolved.existing()?, as_directory)?;
        let name = resolved.name.ok_or(Stop::Errno(EINVAL))?;
        self.relink(Some(name), None)
    }

    pub fn link(&mut self, from: Path<'_>, to: Path<'_>, flags: i32) -> Result {
        let inode = match from {
            (_, "") if flags & AT_EMPTY_PATH != 0 && self.model.has_optional_file_calls() => {
                self.stored_inode(from, flags)?.ok_or(Stop::Errno(EXDEV))?
            }
            _ => self.follow_path(from, flags & AT_SYMLINK_FOLLOW != 0)?.existing()?,
        };
        let ResolvedPath { name: Some(name), inode: None } = self.resolve_path(to)? else {
            return errno(EEXIST);
        };
        let place =
            self.fs.linkable.get(&inode).copied().or(self.fs.image.path(inode).and(Some(inode)));
        self.check_same_mount(place.ok_or(Stop::Errno(ENOENT))?, name.0)?;
        if self.is_directory(inode) {
            return errno(EPERM);
        }
        self.relink(None, Some((name, inode)))?;
        self.fs.linkable.remove(&inode);
        Ok(0)
    }

    pub(super) fn is_within(&self, directory: u32, ancestor: u32) -> bool {
        std::iter::successors(Some(directory), |it| self.fs.image.parents(*it).next())
            .any(|it| it == ancestor)
    }

    pub fn rename(&mut self, from: Path<'_>, to: Path<'_>, flags: u32) -> Result {
        if flags & RENAME_WHITEOUT != 0 {
            return unsupported("`RENAME_WHITEOUT`");
        }
        if !matches!(flags, 0 | RENAME_NOREPLACE | RENAME_EXCHANGE) {
            return errno(EINVAL);
        }
        self.detach(from, None)?;
        // An exchange moves a real target, and a real directory must not show through another.
        if self.has_guest()
            && self.model.has_coherent_files()
            && flags != RENAME_NOREPLACE
            && self.locate(to, false).is_ok()
        {
            let error = if self.status(from, AT_SYMLINK_NOFOLLOW)?.kind == S_IFDIR {
                ENOTEMPTY
            } else {
                EISDIR
            };
            self.detach(to, (flags == 0).then_some(error))?;
        }
        let needs_directory = self.model.checks_arguments() && to.1.ends_with('/');
        let from = self.resolve_path(from)?;
        let to = self.resolve_path(to)?;
        let inode = from.existing()?;
        let (Some(old), Some(new)) = (from.name, to.name) else { return errno(EBUSY) };
        self.check_same_mount(old.0, new.0)?;
        match to.inode {
            other if flags == RENAME_EXCHANGE => {
                return self.exchange([(old, other.ok_or(Stop::Errno(ENOENT))?), (new, inode)]);
            }
            Some(_) if flags != 0 => return errno(EEXIST),
            _ if needs_directory && !self.is_directory(inode) => return errno(ENOTDIR),
            _ if self.is_within(new.0, inode) => return errno(EINVAL),
            _ if self.is_read_only(inode) => return errno(EACCES),
            Some(target) if self.is_within(old.0, target) => return errno(ENOTEMPTY),
            Some(target) if target == inode => return Ok(0),
            Some(target) => self.check_removal(target, self.is_directory(inode))?,
            None => {}
        }
        self.keep_directories(|kernel| kernel.relink(Some(old), Some((new, inode))))
    }

    fn exchange(&mut self, names: [(Name, u32); 2]) -> Result {
        for ((directory, _), inode) in &names {
            if self.is_within(*directory, *inode) {
                return errno(EINVAL);
            }
            if self.is_read_only(*inode) {
                return errno(EACCES);
            }
            self.check_access(*directory, S_IWUSR | S_IXUSR)?;
        }
        self.keep_directories(|kernel| {
            kernel.change(Change::Exchange(names));
            Ok(0)
        })
    }

    /// Lets the working directories of a guest, which are paths, follow a rename.
    fn keep_directories(&mut self, rename: impl FnOnce(&mut Kernel) -> Result) -> Result {
        if !self.has_guest() || !self.model.has_coherent_files() {
            return rename(self);
        }
        let inodes =
            Vec::from_iter(self.processes.all.iter().map(|it| self.fs.image.find(&it.directory)));
        rename(self)?;
        for (process, inode) in self.processes.all.iter_mut().zip(inodes) {
            let moved = inode.filter(|_| inode != self.fs.image.find(&process.directory));
            if let Some(path) = moved.and_then(|inode| self.fs.image.path(inode)) {
                process.directory = path;
            }
        }
        Ok(0)
    }

    pub fn change_directory(&mut self, path: Path<'_>) -> Result {
        if self.has_guest() {
            return self.enter_directory(path);
        }
        let inode = self.follow_path(path, true)?.existing()?;
        if !self.is_directory(inode) {
            return errno(ENOTDIR);
        }
        self.fs.directory = inode;
        Ok(0)
    }

    pub fn working_directory(&mut self) -> Result<String> {
        if self.has_guest() {
            if self.model.has_coherent_files() {
                self.locate((AT_FDCWD, "."), true)?;
            }
            Ok(self.process().directory.clone())
        } else {
            self.path_to(self.fs.directory)
        }
    }

    pub(super) fn path_to(&self, directory: u32) -> Result<String> {
        if directory == ROOT {
            Ok("/".into())
        } else {
            self.fs.image.path(directory).ok_or(Stop::Errno(ENOENT))
        }
    }
}
