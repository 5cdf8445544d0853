//! Paths and open files.

mod attributes;
mod devices;
pub(crate) mod encoding;
mod errors;
mod extended;
mod generated;
pub(super) mod inotify;
pub(super) mod lower;
mod mappings;
pub(crate) mod originals;
pub(super) mod overlay;
mod proc;
pub(crate) mod programs;
mod transfers;
mod volatile;

use std::collections::BTreeMap;
use std::ops::Range;

use libc::*;

use self::devices::Device;
use super::descriptors::{Id, Object};
use super::locks::RangeLock;
use super::pipes::is_fifo;
use super::threads::PendingSync;
use super::{Kernel, Result, Stop, errno, unsupported};
use crate::contents::Contents;
use crate::executable::launch::is_kernel_path;
use crate::files::{Attributes, Change, Image, Inode, Name, ROOT};
use crate::packet::Bytes;
use crate::wire::{Effect, SyncScope};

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

    fn is_event_file(&self, inode: u32) -> bool {
        self.event_file().is_some_and(|path| self.fs.image.find(path) == Some(inode))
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

    pub fn read_file(&mut self, fd: i32, buffer: &mut [u8], position: Option<usize>) -> Result {
        let id = self.accessible(fd, O_WRONLY)?;
        let length = match self.lower_file(fd) {
            Some(_) => self.read_lower(fd, buffer, position)?,
            None => self.read_upper(fd, buffer, position)?,
        };
        if length > 0 {
            self.notify_description(id, IN_ACCESS);
        }
        Ok(length)
    }

    fn read_upper(&mut self, fd: i32, buffer: &mut [u8], position: Option<usize>) -> Result {
        let OpenFile { inode, offset, .. } = *self.file(fd)?;
        if self.restarts > 0 && !self.is_read_only(inode) {
            self.refusals.note_input();
        }
        let contents = self.fs.image.contents(inode).ok_or(Stop::Errno(EISDIR))?;
        self.check_end(position.unwrap_or(offset), buffer.len(), EINVAL)?;
        let length = match self.volatile_memory(inode) {
            Some(memory) => memory.read(position.unwrap_or(offset).min(contents.len()), buffer),
            None => contents.read(position.unwrap_or(offset), buffer),
        };
        self.file(fd)?.offset += if position.is_none() { length } else { 0 };
        Ok(length)
    }

    /// Checks the address of a buffer, if the file has `O_DIRECT`.
    pub fn check_buffer(&self, fd: i32, address: usize, length: usize) -> Result<()> {
        let is_misaligned = length > 0 && !address.is_multiple_of(DIRECT_ALIGNMENT);
        if is_misaligned
            && self.flags(fd)? & O_DIRECT != 0
            && self.descriptor_status(fd)?.kind == S_IFREG
        {
            return errno(EINVAL);
        }
        Ok(())
    }

    /// Checks the range of a read or a write, if the file has `O_DIRECT`.
    fn check_direct(
        &mut self,
        fd: i32,
        position: Option<usize>,
        length: usize,
        reads: bool,
    ) -> Result<()> {
        if self.flags(fd)? & O_DIRECT != 0
            && let Status { kind: S_IFREG, size, .. } = self.descriptor_status(fd)?
            && let offset = position.map_or_else(|| self.seek(fd, 0, SEEK_CUR), Ok)?
            && length > 0
            && (!reads || offset < size)
            && !(offset | length).is_multiple_of(DIRECT_ALIGNMENT)
        {
            return errno(EINVAL);
        }
        Ok(())
    }

    pub fn write_file(&mut self, fd: i32, mut bytes: &[u8], position: Option<usize>) -> Result {
        let flags = self.table.get(self.accessible(fd, O_RDONLY)?).flags;
        let OpenFile { inode, offset, .. } = *self.file(fd)?;
        if self.is_event_file(inode) {
            self.write_events(bytes);
            return Ok(bytes.len());
        }
        if self.threads.current().call.sync.is_none() && !bytes.is_empty() {
            // On Linux, `O_APPEND` overrides even the offset of `pwrite`.
            let offset =
                if flags & O_APPEND != 0 { self.size(inode) } else { position.unwrap_or(offset) };
            bytes = &bytes[..bytes.len().min(self.room_in_file(offset)?)];
            self.check_end(
                offset,
                bytes.len(),
                if flags & O_APPEND == 0 { EINVAL } else { EFBIG },
            )?;
            let length = offset.saturating_add(bytes.len()).max(self.size(inode));
            self.check_change(inode, true, length)?;
            self.check_direct(fd, Some(offset), bytes.len(), false)?;
            let unit = if flags & O_DIRECT == 0 { 1 } else { DIRECT_ALIGNMENT };
            if !self.is_volatile(inode) {
                bytes =
                    &bytes[..self.admit_write(inode, offset, bytes.len())?.next_multiple_of(unit)];
            }
            self.notify_inode(inode, IN_MODIFY);
            self.change(Change::Write { inode, offset, bytes: Bytes(bytes.to_vec()) });
            if position.is_none() {
                self.file(fd)?.offset = offset + bytes.len();
            }
        }
        let scope = if flags & O_SYNC == O_SYNC { SyncScope::All } else { SyncScope::Data };
        if flags & O_DSYNC != 0 && !(bytes.is_empty() && self.model.checks_arguments()) {
            self.sync(fd, scope, bytes.len())
        } else {
            Ok(bytes.len())
        }
    }

    /// Makes one attempt at a call as if `fd` had these flags too.
    pub fn with_flags(
        &mut self,
        fd: i32,
        flags: i32,
        attempt: impl FnOnce(&mut Kernel) -> Result,
    ) -> Result {
        let (id, old) = (self.table.id(fd)?, self.flags(fd)?);
        self.table.get_mut(id).flags |= flags;
        let result = attempt(self);
        self.table.get_mut(id).flags = old;
        result
    }

    /// Syncs the disk, if the descriptor is on it.
    pub fn sync_file_system(&mut self, fd: i32) -> Result {
        let is_on_disk = match self.disk_inode(self.usable(fd)?) {
            Some(inode) => !self.is_volatile(inode),
            None => self.lower_file(fd).is_some(),
        };
        if is_on_disk && !self.is_generated(fd) { self.sync_disk() } else { Ok(0) }
    }

    /// Blocks until all earlier changes are durable.
    pub fn sync_disk(&mut self) -> Result {
        self.start_sync(ROOT, SyncScope::Disk, 0);
        self.await_sync()
    }

    /// Blocks until the harness has made the file durable, and then returns `result`. A crash can
    /// come in between.
    pub fn sync(&mut self, fd: i32, scope: SyncScope, result: usize) -> Result {
        if self.threads.current().call.sync.is_none() {
            self.usable(fd)?;
            let inode = match self.lower_file(fd).map(|file| file.entry.clone()) {
                Some(entry) => self.upper_inode(&entry)?,
                None => Some(self.file(fd).map_err(|_| Stop::Errno(EINVAL))?.inode),
            };
            let Some(inode) =
                inode.filter(|inode| !self.is_event_file(*inode) && !self.is_volatile(*inode))
            else {
                return Ok(result);
            };
            self.start_sync(inode, scope, result);
        }
        let result = self.await_sync()?;
        // Another thread may have closed the descriptor.
        if let Ok(&mut OpenFile { inode, .. }) = self.file(fd) {
            let failures = self.fs.errors.failed_syncs(inode);
            errors::report_once(&mut self.file(fd)?.reported_errors, failures)?;
        }
        Ok(result)
    }

    /// Starts the sync of the current call, unless it has.
    fn start_sync(&mut self, inode: u32, scope: SyncScope, result: usize) {
        if self.threads.current().call.sync.is_none() {
            self.fs.syncs_started += 1;
            self.fs.syncing.push((self.fs.syncs_started, inode));
            self.threads.current().call.sync =
                Some(PendingSync { number: self.fs.syncs_started, result });
            self.report(Effect::Sync(inode, scope));
        }
    }

    fn await_sync(&mut self) -> Result {
        let is_pending = |number| self.fs.syncing.iter().any(|(other, _)| *other == number);
        match self.threads.current().call.sync {
            Some(sync) if !is_pending(sync.number) => Ok(sync.result),
            _ => self.wait_for_io(),
        }
    }

    pub fn seek(&mut self, fd: i32, distance: isize, whence: i32) -> Result {
        self.usable(fd)?;
        if self.is_seekable_device(fd)? {
            return Ok(0);
        }
        // As the manual allows, the only hole of a file is at its end.
        if matches!(whence, SEEK_DATA | SEEK_HOLE) && self.model.has_optional_file_calls() {
            self.seek(fd, 0, SEEK_CUR)?;
            let size = self.descriptor_status(fd)?.size as isize;
            if !(0..size).contains(&distance) {
                return errno(ENXIO);
            }
            return self.seek(fd, if whence == SEEK_DATA { distance } else { size }, SEEK_SET);
        }
        if let Some(file) = self.lower_file(fd) {
            return file.seek(distance, whence);
        }
        let OpenFile { inode, offset, .. } = *self.file(fd)?;
        let base = match whence {
            SEEK_SET => 0,
            SEEK_CUR => offset,
            SEEK_END => self.size(inode),
            _ => return errno(EINVAL),
        };
        let offset = base.checked_add_signed(distance).ok_or(Stop::Errno(EINVAL))?;
        self.check_end(offset, 0, EINVAL)?;
        if self.is_directory(inode) && offset > self.file(fd)?.listed.len() {
            return unsupported("`lseek` to a part of a directory that has not been read");
        }
        self.file(fd)?.offset = offset;
        Ok(offset)
    }

    /// Fails with `error` if the end of a range does not fit in an `off_t`.
    fn check_end(&self, offset: usize, length: usize, error: i32) -> Result<()> {
        let overflows = off_t::try_from(offset.saturating_add(length)).is_err();
        if overflows && self.model.checks_arguments() { errno(error) } else { Ok(()) }
    }

    /// Checks that a file may get this length, and new bytes if the call `writes`.
    fn check_change(&self, inode: u32, writes: bool, length: usize) -> Result<()> {
        if !self.has_guest() {
            check_size(length)
        } else if length > MAX_SPARSE_SIZE && !self.is_volatile(inode) {
            unsupported("a file of more than 8 GiB")
        } else {
            self.check_seals(inode, writes, length)
        }
    }

    fn resize(&mut self, inode: u32, length: usize) -> Result<()> {
        self.check_change(inode, false, length)?;
        self.notify_inode(inode, IN_MODIFY);
        if length != self.size(inode) {
            self.change(Change::Resize { inode, length });
        } else if let Some(change) = self.touch(inode, true) {
            self.change(change);
        }
        Ok(())
    }

    pub fn truncate_path(&mut self, path: Path<'_>, length: isize) -> Result {
        match self.status(path, 0)?.kind {
            S_IFREG if length >= 0 => {}
            S_IFDIR => return errno(EISDIR),
            _ => return errno(EINVAL),
        }
        let inode = self.follow_path(path, true)?.existing()?;
        if self.is_read_only(inode) {
            return errno(EACCES);
        }
        self.check_access(inode, S_IWUSR)?;
        self.resize(inode, length as usize).map(|()| 0)
    }

    pub fn truncate(&mut self, fd: i32, length: isize) -> Result {
        let is_file = matches!(self.table.get(self.usable(fd)?).object, Object::File(_));
        if !is_file && self.model.checks_arguments() {
            return errno(EINVAL);
        }
        let (inode, flags) = (self.file(fd)?.inode, self.flags(fd)?);
        if length < 0 || flags & O_ACCMODE == O_RDONLY {
            return errno(EINVAL);
        }
        if length as usize > self.size(inode) {
            self.room_in_file(length as usize - 1)?;
        }
        self.resize(inode, length as usize).map(|()| 0)
    }

    pub fn allocate(&mut self, fd: i32, mode: i32, range: Range<usize>) -> Result {
        self.accessible(fd, O_RDONLY)?;
        let inode = self.file(fd)?.inode;
        self.check_end(range.start, range.len(), EFBIG)?;
        let keeps_size = mode & FALLOC_FL_KEEP_SIZE != 0;
        match mode & !FALLOC_FL_KEEP_SIZE {
            0 => {}
            FALLOC_FL_PUNCH_HOLE if !keeps_size => return errno(EOPNOTSUPP),
            FALLOC_FL_PUNCH_HOLE | FALLOC_FL_ZERO_RANGE => {
                self.check_seals(inode, true, self.size(inode))?;
                self.zero(inode, range.clone());
            }
            FALLOC_FL_COLLAPSE_RANGE => return unsupported("`FALLOC_FL_COLLAPSE_RANGE`"),
            FALLOC_FL_INSERT_RANGE => return unsupported("`FALLOC_FL_INSERT_RANGE`"),
            _ => return errno(EOPNOTSUPP),
        }
        if !keeps_size {
            if range.end > self.size(inode) {
                self.room_in_file(range.end - 1)?;
            }
            self.resize(inode, range.end.max(self.size(inode)))?;
        }
        Ok(0)
    }

    /// Overwrites a range with zeros, which a power failure treats like any other write.
    fn zero(&mut self, inode: u32, range: Range<usize>) {
        if let Some(memory) = self.volatile_memory(inode) {
            memory.clear(range.clone());
        }
        let contents = self.fs.image.contents(inode).expect("a writable file");
        let mut extents = Vec::from_iter(contents.extents(range));
        // The holes of a volatile file can be too large to fill.
        if !self.is_volatile(inode) {
            extents =
                Vec::from_iter(extents.into_iter().reduce(|first, last| first.start..last.end));
        }
        for extent in extents {
            let bytes = Bytes(vec![0; extent.len()]);
            self.change(Change::Write { inode, offset: extent.start, bytes });
        }
        self.notify_inode(inode, IN_MODIFY);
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
        Ok(Status {
            inode: *self.fs.originals.get(&status.inode).unwrap_or(&status.inode),
            ..status
        })
    }

    /// grep prints nothing if its output has the inode of `/dev/null`, so these differ.
    fn anonymous_inode(&self, id: Id) -> u32 {
        if self.has_guest() { u32::MAX - id as u32 } else { 0 }
    }

    pub fn descriptor_status(&self, fd: i32) -> Result<Status> {
        Ok(self.description_status(self.table.id(fd)?))
    }

    fn description_status(&self, id: Id) -> Status {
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

    fn kind_and_size(&self, inode: u32) -> (u32, usize) {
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

    pub(super) fn make_socket_file(&mut self, path: &str) -> Result<u32> {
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

    fn is_within(&self, directory: u32, ancestor: u32) -> bool {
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

    fn path_to(&self, directory: u32) -> Result<String> {
        if directory == ROOT {
            Ok("/".into())
        } else {
            self.fs.image.path(directory).ok_or(Stop::Errno(ENOENT))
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
