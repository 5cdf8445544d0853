//! Paths and open files.

mod attributes;
mod data;
mod devices;
mod directories;
pub(crate) mod encoding;
mod errors;
pub(super) mod events;
mod extended;
mod generated;
pub(super) mod inotify;
pub(super) mod lower;
mod mappings;
pub(crate) mod originals;
pub(super) mod overlay;
mod proc;
pub(crate) mod programs;
mod status;
mod transfers;
mod volatile;

use std::collections::BTreeMap;

use libc::*;

use super::descriptors::Object;
use super::locks::RangeLock;
use super::{Kernel, Result, Stop, errno, unsupported};
use crate::contents::Contents;
use crate::files::{Attributes, Change, Image, Inode, Name, ROOT};
use crate::wire::Effect;

/// An invariant may ask for a whole file as one slice.
pub(crate) const MAX_FILE_SIZE: usize = 1 << 30;
/// What offsets and lengths are multiples of with `O_DIRECT`.
const DIRECT_ALIGNMENT: usize = 512;
/// The flags of `open` that a description keeps.
const STATUS_FLAGS: i32 = O_ACCMODE | O_APPEND | O_NONBLOCK | O_SYNC | O_DIRECT | O_PATH;
/// The limit for a guest, whose mappings of files are sparse too.
const MAX_SPARSE_SIZE: usize = 8 << 30;
/// The most symbolic links that Linux follows in one path.
const MAX_SYMLINKS: u32 = 40;

/// A path, and the directory descriptor that it is relative to.
pub(crate) type Path<'a> = (i32, &'a str);

pub(super) struct FileSystem {
    image: Image,
    directory: u32,
    syncs_started: u64,
    /// The numbers and inodes of the `fsync` calls in progress, oldest first.
    syncing: Vec<(u64, u32)>,
    pub errors: errors::DiskErrors,
    mapped: BTreeMap<u32, mappings::MappedFile>,
    /// The files of `O_TMPFILE` that may get a name, with their directories.
    linkable: BTreeMap<u32, u32>,
    /// Whether there has been an `inotify` watch, and the number of renames since.
    is_watched: bool,
    moves: u32,
    /// The inode that each copy of a real file had before.
    originals: BTreeMap<u32, u32>,
    volatile: BTreeMap<u32, volatile::VolatileInode>,
}

impl FileSystem {
    pub fn new(image: Image) -> FileSystem {
        FileSystem {
            image,
            directory: ROOT,
            syncs_started: 0,
            syncing: Vec::new(),
            errors: Default::default(),
            mapped: BTreeMap::new(),
            linkable: BTreeMap::new(),
            is_watched: false,
            moves: 0,
            originals: BTreeMap::new(),
            volatile: BTreeMap::new(),
        }
    }

    pub fn fail_sync(&mut self, index: usize) {
        self.errors.fail_sync(self.syncing.remove(index).1);
    }

    pub fn finish_sync(&mut self, index: usize) {
        self.syncing.remove(index);
    }
}

pub(super) struct OpenFile {
    pub inode: u32,
    offset: usize,
    /// In a directory, the ranks and names listed so far. Unlike indices, they survive removals.
    listed: Vec<(u64, String)>,
    /// The number of the file's failed syncs that this description need not report.
    reported_errors: u32,
}

impl OpenFile {
    fn new(inode: u32, offset: usize, reported_errors: u32) -> OpenFile {
        OpenFile { inode, offset, listed: Vec::new(), reported_errors }
    }
}

#[derive(Clone)]
pub(crate) struct Status {
    pub inode: u32,
    /// The `S_IFMT` bits of the mode.
    pub kind: u32,
    pub links: usize,
    pub size: usize,
    /// The major and minor number of a device.
    pub device: [u32; 2],
    pub attributes: Attributes,
}

impl Status {
    pub fn mode(&self) -> u32 {
        self.kind | self.attributes.permissions
    }
}

/// Where a path leads.
struct ResolvedPath {
    /// `None` if the path ends in `.` or `..`, or is the root.
    name: Option<Name>,
    inode: Option<u32>,
}

impl ResolvedPath {
    fn existing(&self) -> Result<u32> {
        self.inode.ok_or(Stop::Errno(ENOENT))
    }
}

impl Kernel {
    fn change(&mut self, change: Change) {
        self.invalidate_mapping(&change);
        let old = change
            .names()
            .last()
            .and_then(|((parent, name), _)| self.fs.image.child(*parent, name));
        let changes = self.apply_with_times(vec![change]);
        self.notify_change(&changes[0], old);
        self.report(Effect::Changes(changes));
    }

    fn relink(&mut self, remove: Option<Name>, add: Option<(Name, u32)>) -> Result {
        for (directory, _) in remove.iter().chain(add.iter().map(|(name, _)| name)) {
            self.check_access(*directory, S_IWUSR | S_IXUSR)?;
        }
        self.change(Change::Relink { remove, add });
        Ok(0)
    }

    pub(super) fn file(&mut self, fd: i32) -> Result<&mut OpenFile> {
        match &mut self.table.get_mut(self.table.id(fd)?).object {
            Object::File(file) => Ok(file),
            Object::Lower(file) => {
                unsupported(format!("a lock on the real path {}", file.entry.path))
            }
            _ => errno(ESPIPE),
        }
    }

    fn is_directory(&self, inode: u32) -> bool {
        self.fs.image.entries(inode).is_some()
    }

    fn is_removed(&self, directory: u32) -> bool {
        let image = &self.fs.image;
        self.model.checks_directories()
            && directory != ROOT
            && image.entries(directory).is_some_and(|entries| entries.is_empty())
            && image.parents(directory).next().is_none()
    }

    /// Checks that two inodes are on one file system. As on many machines, `/tmp` is its own.
    fn check_same_mount(&self, from: u32, to: u32) -> Result<()> {
        let tmp = self
            .fs
            .image
            .child(ROOT, "tmp")
            .filter(|_| self.model.checks_directories() && from != to);
        let crosses = tmp.is_some_and(|tmp| self.is_within(from, tmp) != self.is_within(to, tmp));
        if crosses || self.is_volatile(from) != self.is_volatile(to) {
            errno(EXDEV)
        } else {
            Ok(())
        }
    }

    fn is_read_only(&self, inode: u32) -> bool {
        matches!(self.fs.image.inode(inode), Inode::File { read_only: true, .. })
    }

    fn size(&self, inode: u32) -> usize {
        self.fs.image.contents(inode).map_or(0, Contents::len)
    }

    fn link_target(&self, inode: u32) -> Option<&str> {
        if let Inode::Symlink(target) = self.fs.image.inode(inode) { Some(target) } else { None }
    }

    /// Resolves a path to a directory entry, which may be a symbolic link.
    fn resolve_path(&mut self, path: Path<'_>) -> Result<ResolvedPath> {
        self.resolve_from_base(path, false)
    }

    /// Resolves a path, and a link at its end if `follows` is set or a slash comes after it.
    fn follow_path(&mut self, path: Path<'_>, follows: bool) -> Result<ResolvedPath> {
        self.resolve_from_base(path, follows || path.1.ends_with('/'))
    }

    fn resolve_from_base(&mut self, (base, path): Path<'_>, follows: bool) -> Result<ResolvedPath> {
        if self.has_guest() {
            return self.copy_up((base, path), follows);
        }
        let start = match base {
            _ if path.is_empty() => return errno(ENOENT),
            _ if path.starts_with('/') => ROOT,
            AT_FDCWD => self.fs.directory,
            _ => self.file(base).map_err(|_| Stop::Errno(ENOTDIR))?.inode,
        };
        self.walk_path(start, path, follows, &mut 0)
    }

    /// `links` counts the symbolic links followed so far.
    fn walk_path(
        &self,
        start: u32,
        path: &str,
        follows: bool,
        links: &mut u32,
    ) -> Result<ResolvedPath> {
        let image = &self.fs.image;
        let mut resolved = ResolvedPath { name: None, inode: Some(start) };
        let mut names = path.split('/').filter(|name| !name.is_empty()).peekable();
        while let Some(name) = names.next() {
            let directory = resolved.existing()?;
            if !self.is_directory(directory) {
                return errno(ENOTDIR);
            }
            resolved = match name {
                "." => ResolvedPath { name: None, inode: Some(directory) },
                ".." => ResolvedPath {
                    name: None,
                    inode: image.parents(directory).next().or(Some(ROOT)),
                },
                _ if directory == start && self.is_removed(start) => return errno(ENOENT),
                _ if name.len() > 255 && encoding::encode(name).len() > 255 => {
                    return errno(ENAMETOOLONG);
                }
                _ => ResolvedPath {
                    name: Some((directory, name.into())),
                    inode: image.child(directory, name),
                },
            };
            if (follows || names.peek().is_some())
                && let Some(target) = resolved.inode.and_then(|inode| self.link_target(inode))
            {
                *links += 1;
                if *links > MAX_SYMLINKS {
                    return errno(ELOOP);
                }
                if self.unlisted_device(target).is_some() {
                    return unsupported("a symbolic link to a device");
                }
                let start = if target.starts_with('/') { ROOT } else { directory };
                resolved = self.walk_path(start, target, true, links)?;
            }
        }
        match resolved.inode {
            Some(inode) if path.ends_with('/') && !self.is_directory(inode) => errno(ENOTDIR),
            _ => Ok(resolved),
        }
    }

    /// Creates an inode whose permissions are `mode` without the bits of the umask.
    fn create(&mut self, resolved: ResolvedPath, content: Inode, mut mode: u32) -> Result<u32> {
        let ResolvedPath { name: Some(name), inode: None } = resolved else { return errno(EEXIST) };
        self.check_access(name.0, S_IWUSR | S_IXUSR)?;
        if let Inode::Directory(_) = content {
            mode |= self.fs.image.attributes(name.0).permissions & S_ISGID;
        }
        let umask = if let Inode::Symlink(_) = content { 0 } else { self.process().umask };
        let attributes =
            Attributes::new(mode & attributes::PERMISSION_BITS & !umask, self.timestamp());
        let (inode, changes) = self.creation(name, content, attributes);
        let changes = self.apply_with_times(changes);
        changes.iter().for_each(|change| self.notify_change(change, None));
        // The file for events is as if it had always existed.
        let effect = if self.is_event_file(inode) { Effect::CopyUp } else { Effect::Changes };
        self.report(effect(changes));
        Ok(inode)
    }

    /// Returns the number of a new inode, and the changes that create it.
    fn creation(&self, name: Name, content: Inode, attributes: Attributes) -> (u32, Vec<Change>) {
        let inode = self.fs.image.next_inode();
        let link = Change::Relink { remove: None, add: Some((name, inode)) };
        let mut changes = vec![Change::Create { inode, content }, link];
        if self.model.stores_attributes() {
            changes.push(Change::Attributes { inode, attributes });
        }
        (inode, changes)
    }

    pub fn open(&mut self, path: Path<'_>, flags: i32, mode: u32) -> Result {
        let thread = self.threads.current().id;
        let flags = match flags & O_PATH {
            _ if !self.model.has_optional_file_calls() => flags & !O_PATH,
            0 => flags,
            _ => flags & (O_PATH | O_DIRECTORY | O_NOFOLLOW),
        };
        let fd = match self.take_description(thread) {
            Some(fifo) => self.await_peer(fifo)?,
            None => self.open_path(path, flags, mode)?,
        };
        self.notify_description(self.table.id(fd as i32)?, IN_OPEN);
        Ok(fd)
    }

    /// Creates a file without a name, on the file system of a directory.
    fn open_unnamed(&mut self, directory: Path<'_>, flags: i32, mode: u32) -> Result {
        if !self.model.has_optional_file_calls() {
            return errno(EOPNOTSUPP);
        }
        let directory = self.follow_path(directory, flags & O_NOFOLLOW == 0)?.existing()?;
        if !self.is_directory(directory) {
            return errno(ENOTDIR);
        }
        self.check_access(directory, S_IWUSR | S_IXUSR)?;
        let permissions = mode & attributes::PERMISSION_BITS & !self.process().umask;
        let attributes = Attributes::new(permissions, self.timestamp());
        let content = Inode::File { contents: Contents::default(), read_only: false };
        let inode = self.fs.image.next_inode();
        if self.is_volatile(directory) {
            self.mark_volatile(inode, F_SEAL_SEAL);
        }
        let changes =
            vec![Change::Create { inode, content }, Change::Attributes { inode, attributes }];
        let changes = self.apply_with_times(changes);
        self.report(Effect::Changes(changes));
        self.fs.linkable.extend((flags & O_EXCL == 0).then_some((inode, directory)));
        Ok(self.table.open(Object::File(OpenFile::new(inode, 0, 0)), flags & STATUS_FLAGS))
    }

    fn open_path(&mut self, path: Path<'_>, flags: i32, mode: u32) -> Result {
        let status_flags = flags & STATUS_FLAGS;
        if flags & O_TMPFILE == O_TMPFILE
            && (flags & O_ACCMODE == O_RDONLY || flags & O_CREAT != 0)
            && self.model.has_optional_file_calls()
        {
            return errno(EINVAL);
        }
        if self.has_guest()
            && let Some(fd) = self.open_lower(path, flags)?
        {
            return Ok(fd);
        }
        if let Some(device) = self.unlisted_device(path.1) {
            return Ok(self.table.open(device, status_flags));
        }
        if flags & O_TMPFILE == O_TMPFILE {
            return self.open_unnamed(path, flags, mode);
        }
        let creates = flags & O_CREAT != 0;
        let is_exclusive = creates && flags & O_EXCL != 0;
        let resolved = self.follow_path(path, flags & O_NOFOLLOW == 0 && !is_exclusive)?;
        let is_new = resolved.inode.is_none();
        let inode = match resolved.inode {
            Some(inode) if !is_exclusive => inode,
            None if !creates => return errno(ENOENT),
            None if path.1.ends_with('/') => return errno(EISDIR),
            _ => self.create(
                resolved,
                Inode::File { contents: Contents::default(), read_only: false },
                mode,
            )?,
        };
        match (self.fs.image.inode(inode), flags & (O_DIRECTORY | O_PATH)) {
            (Inode::Symlink(_), 0) => return errno(ELOOP),
            (Inode::Socket, 0) => return errno(ENXIO),
            _ => {}
        }
        let writes = flags & O_ACCMODE != O_RDONLY || flags & O_TRUNC != 0;
        match self.is_directory(inode) {
            true if writes || creates => return errno(EISDIR),
            false if flags & O_DIRECTORY != 0 => return errno(ENOTDIR),
            false if writes && self.is_read_only(inode) => return errno(EACCES),
            _ => {}
        }
        if writes && !is_new {
            let read = if flags & O_ACCMODE == O_WRONLY { 0 } else { S_IRUSR };
            self.check_access(inode, read | S_IWUSR)?;
        }
        if *self.fs.image.inode(inode) == Inode::Fifo && flags & O_PATH == 0 {
            return self.open_fifo(inode, status_flags);
        }
        if flags & O_TRUNC != 0 && !is_new {
            self.resize(inode, 0)?;
        }
        let file = OpenFile::new(inode, 0, self.fs.errors.failed_syncs(inode));
        Ok(self.table.open(Object::File(file), status_flags))
    }

    /// Converts a `struct flock` to a request with absolute offsets.
    pub fn range_request(&mut self, fd: i32, lock: &flock) -> Result<RangeLock> {
        self.lockable_inode(fd)?;
        let base = match lock.l_whence.into() {
            SEEK_SET => 0,
            SEEK_CUR => self.seek(fd, 0, SEEK_CUR).unwrap_or(0),
            SEEK_END => self.descriptor_status(fd)?.size,
            _ => return errno(EINVAL),
        };
        let start = lock.l_start.checked_add(base as i64).ok_or(Stop::Errno(EOVERFLOW))?;
        let first = start.saturating_add(lock.l_len.min(0));
        if first < 0 {
            return errno(EINVAL);
        }
        let last = match lock.l_len {
            ..0 => start - 1,
            0 => i64::MAX,
            length => start.checked_add(length - 1).ok_or(Stop::Errno(EOVERFLOW))?,
        };
        let end = if last == i64::MAX { u64::MAX } else { last as u64 + 1 };
        match lock.l_type.into() {
            kind @ (F_RDLCK | F_WRLCK | F_UNLCK) if lock.l_pid == 0 => {
                Ok(RangeLock { kind, bytes: first as u64..end })
            }
            _ => errno(EINVAL),
        }
    }
}

/// Returns the `d_type` for the `S_IFMT` bits of a mode.
fn entry_type(kind: u32) -> u8 {
    (kind >> S_IFMT.trailing_zeros()) as u8
}

fn check_size(length: usize) -> Result<()> {
    if length > MAX_FILE_SIZE { unsupported("a file of more than 1 GiB") } else { Ok(()) }
}
