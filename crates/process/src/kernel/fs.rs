//! Paths and open files.

mod attributes;
mod errors;
mod generated;
pub(super) mod lower;
mod mappings;
pub(super) mod overlay;

use std::collections::BTreeMap;

use libc::*;

use super::descriptors::Object;
use super::locks::RangeLock;
use super::threads::PendingSync;
use super::{Kernel, Result, Stop, errno, unsupported};
use crate::contents::Contents;
use crate::executable::launch::is_within;
use crate::files::{Attributes, Change, Image, Inode, Name, ROOT, Timestamp};
use crate::packet::Bytes;
use crate::wire::{Effect, SyncScope};

/// An invariant may ask for a whole file as one slice.
pub(crate) const MAX_FILE_SIZE: usize = 1 << 30;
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
    /// In a directory, the rank and name last listed. Unlike an index, they survive removals.
    last_listed: Option<(u64, String)>,
    /// `LOCK_SH`, `LOCK_EX` or `LOCK_UN`.
    lock: i32,
    /// The number of the file's failed syncs that this description need not report.
    reported_errors: u32,
}

impl OpenFile {
    fn new(inode: u32, offset: usize, reported_errors: u32) -> OpenFile {
        OpenFile { inode, offset, last_listed: None, lock: LOCK_UN, reported_errors }
    }
}

pub(crate) struct Status {
    pub inode: u32,
    /// The `S_IFMT` bits of the mode.
    pub kind: u32,
    pub links: usize,
    pub size: usize,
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
        let changes = self.apply_with_times(vec![change]);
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
        self.event_file().is_some_and(|path| {
            let mut names = path.split('/').skip(1);
            names.try_fold(ROOT, |parent, name| self.fs.image.child(parent, name)) == Some(inode)
        })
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
        if crosses { errno(EXDEV) } else { Ok(()) }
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
                _ if name.len() > 255 => return errno(ENAMETOOLONG),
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
                if device(target).is_some() {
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
    fn create(&mut self, resolved: ResolvedPath, content: Inode, mode: u32) -> Result<u32> {
        let ResolvedPath { name: Some(name), inode: None } = resolved else { return errno(EEXIST) };
        self.check_access(name.0, S_IWUSR | S_IXUSR)?;
        let umask = if let Inode::Symlink(_) = content { 0 } else { self.process().umask };
        let attributes =
            Attributes::new(mode & attributes::PERMISSION_BITS & !umask, self.timestamp());
        let (inode, changes) = self.creation(name, content, attributes);
        let changes = self.apply_with_times(changes);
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
        let status_flags = flags & (O_ACCMODE | O_APPEND | O_NONBLOCK | O_SYNC);
        if flags & O_DIRECT != 0 {
            return unsupported("`O_DIRECT`");
        }
        if self.has_guest()
            && let Some(fd) = self.open_lower(path, flags)?
        {
            return Ok(fd);
        }
        if let Some(device) = device(path.1) {
            return Ok(self.table.open(device, status_flags));
        }
        // A file system may refuse this, so callers have a fallback.
        if flags & O_TMPFILE == O_TMPFILE {
            return errno(EOPNOTSUPP);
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
        if self.link_target(inode).is_some() && flags & O_DIRECTORY == 0 {
            return if flags & O_PATH == 0 {
                errno(ELOOP)
            } else {
                unsupported("`O_PATH` on a symbolic link")
            };
        }
        if *self.fs.image.inode(inode) == Inode::Socket && flags & O_DIRECTORY == 0 {
            return errno(ENXIO);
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
        if flags & O_TRUNC != 0 {
            self.resize(inode, 0)?;
        }
        let file = OpenFile::new(inode, 0, self.fs.errors.failed_syncs(inode));
        Ok(self.table.open(Object::File(file), status_flags))
    }

    pub fn read_file(&mut self, fd: i32, buffer: &mut [u8], position: Option<usize>) -> Result {
        self.accessible(fd, O_WRONLY)?;
        if let Some(file) = self.lower_file(fd) {
            return file.read(buffer, position);
        }
        let OpenFile { inode, offset, .. } = *self.file(fd)?;
        if self.restarts > 0 && !self.is_read_only(inode) {
            self.refusals.note_input();
        }
        let contents = self.fs.image.contents(inode).ok_or(Stop::Errno(EISDIR))?;
        let length = contents.read(position.unwrap_or(offset), buffer);
        self.file(fd)?.offset += if position.is_none() { length } else { 0 };
        Ok(length)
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
            check_size(offset.saturating_add(bytes.len()))?;
            bytes = &bytes[..self.admit_write(inode, offset, bytes.len())?];
            self.change(Change::Write { inode, offset, bytes: Bytes(bytes.to_vec()) });
            if position.is_none() {
                self.file(fd)?.offset = offset + bytes.len();
            }
        }
        let scope = if flags & O_SYNC == O_SYNC { SyncScope::All } else { SyncScope::Data };
        if flags & O_DSYNC != 0 { self.sync(fd, scope, bytes.len()) } else { Ok(bytes.len()) }
    }

    /// Writes up to `max` bytes of the file `from` to `to`. If the write blocks, the repeated call
    /// reads the same range again.
    pub fn send_file(&mut self, to: i32, from: i32, position: Option<usize>, max: usize) -> Result {
        self.accessible(from, O_WRONLY)?;
        // A file system may refuse this, so callers have a fallback.
        if self.lower_file(from).is_some() {
            return errno(EINVAL);
        }
        let Ok(&mut OpenFile { inode, offset, .. }) = self.file(from) else {
            return unsupported("`sendfile` from something other than a file");
        };
        if self.flags(to)? & O_APPEND != 0 || self.is_directory(inode) {
            return errno(EINVAL);
        }
        let start = position.unwrap_or(offset);
        let mut bytes = vec![0; max.min(self.size(inode).saturating_sub(start))];
        self.read_file(from, &mut bytes, Some(start))?;
        // The file may have shrunk while the call waited.
        let written = self.threads.current().call.written;
        let sent = if bytes.len() <= written { written } else { self.write(to, &bytes)? };
        self.file(from)?.offset += if position.is_none() { sent } else { 0 };
        Ok(sent)
    }

    /// Blocks until the harness has made the file durable, and then returns `result`. A crash can
    /// come in between.
    pub fn sync(&mut self, fd: i32, scope: SyncScope, result: usize) -> Result {
        if self.threads.current().call.sync.is_none() {
            self.table.id(fd)?;
            let inode = match self.lower_file(fd).map(|file| file.entry.clone()) {
                Some(entry) => self.upper_inode(&entry)?,
                None => Some(self.file(fd).map_err(|_| Stop::Errno(EINVAL))?.inode),
            };
            let Some(inode) = inode.filter(|inode| !self.is_event_file(*inode)) else {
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
        if let Some(file) = self.lower_file(fd) {
            return file.seek(distance, whence);
        }
        if self.model.checks_arguments()
            && let Object::Null | Object::Random = self.table.get(self.table.id(fd)?).object
        {
            return Ok(0);
        }
        let OpenFile { inode, offset, .. } = *self.file(fd)?;
        let base = match whence {
            SEEK_SET => 0,
            SEEK_CUR => offset,
            SEEK_END => self.size(inode),
            _ => return unsupported("`lseek` to data or a hole"),
        };
        let offset = base.checked_add_signed(distance).ok_or(Stop::Errno(EINVAL))?;
        if self.is_directory(inode) && (distance, whence) != (0, SEEK_SET) {
            return unsupported("`lseek` within a directory");
        }
        let file = self.file(fd)?;
        (file.offset, file.last_listed) = (offset, None);
        Ok(offset)
    }

    fn resize(&mut self, inode: u32, length: usize) -> Result<()> {
        check_size(length)?;
        if length != self.size(inode) {
            self.change(Change::Resize { inode, length });
        } else if let Some(change) = self.touch(inode, true) {
            self.change(change);
        }
        Ok(())
    }

    pub fn truncate(&mut self, fd: i32, length: isize) -> Result {
        let (inode, flags) = (self.file(fd)?.inode, self.flags(fd)?);
        if length < 0 || flags & O_ACCMODE == O_RDONLY {
            return errno(EINVAL);
        }
        self.resize(inode, length as usize).map(|()| 0)
    }

    pub fn allocate(&mut self, fd: i32, mode: i32, end: usize) -> Result {
        self.accessible(fd, O_RDONLY)?;
        let inode = self.file(fd)?.inode;
        match mode {
            0 => self.resize(inode, end.max(self.size(inode))).map(|()| 0),
            FALLOC_FL_KEEP_SIZE => Ok(0),
            _ => unsupported(format!("`fallocate` with the mode {mode:#x}")),
        }
    }

    pub fn lock(&mut self, fd: i32, operation: i32) -> Result {
        let (request, file) = (operation & !LOCK_NB, self.file(fd)?);
        let inode = file.inode;
        if std::mem::replace(&mut file.lock, LOCK_UN) != LOCK_UN {
            self.threads.notify();
        }
        let conflicts = self.table.descriptions.iter().flatten().any(|other| {
            matches!(&other.object, Object::File(it) if it.inode == inode
                && it.lock != LOCK_UN && [it.lock, request].contains(&LOCK_EX))
        });
        match request {
            LOCK_SH | LOCK_EX if conflicts && operation & LOCK_NB != 0 => {
                return errno(EWOULDBLOCK);
            }
            LOCK_SH | LOCK_EX if conflicts => return self.wait_for_io(),
            LOCK_SH | LOCK_EX | LOCK_UN => self.file(fd)?.lock = request,
            _ => return errno(EINVAL),
        }
        Ok(0)
    }

    /// Converts a `struct flock` to a request with absolute offsets.
    pub fn range_request(&mut self, fd: i32, lock: &flock) -> Result<RangeLock> {
        let OpenFile { inode, offset, .. } = *self.file(fd)?;
        let base = match lock.l_whence.into() {
            SEEK_SET => 0,
            SEEK_CUR => offset,
            SEEK_END => self.size(inode),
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
        // grep prints nothing if its output has the inode of /dev/null.
        let id = self.table.id(path.0).ok().filter(|_| self.has_guest());
        let inode = id.map_or(0, |id| u32::MAX - id as u32);
        let attributes = Attributes::new(0o666, Timestamp::START);
        let special = |kind| Ok(Status { inode, kind, links: 1, size: 0, attributes });
        let inode = match path {
            (fd @ 0.., "") if flags & AT_EMPTY_PATH != 0 => {
                match &self.table.get(self.table.id(fd)?).object {
                    Object::File(file) => file.inode,
                    Object::Lower(file) => return Ok(self.merged_status(&file.entry)),
                    Object::Stdin | Object::Stdout => return special(S_IFIFO),
                    Object::Socket(socket) if socket.local_address().is_err() => {
                        return special(if self.flags(fd)? & O_RDWR == 0 {
                            S_IFIFO
                        } else {
                            S_IFSOCK
                        });
                    }
                    Object::Socket(_) => return special(S_IFSOCK),
                    _ => return special(S_IFCHR),
                }
            }
            (_, name) if device(name).is_some() => return special(S_IFCHR),
            _ => {
                let follows = flags & AT_SYMLINK_NOFOLLOW == 0;
                if let Some(entry) = self.lower_entry(path, follows)? {
                    return Ok(self.merged_status(&entry));
                }
                self.follow_path(path, follows)?.existing()?
            }
        };
        Ok(self.inode_status(inode))
    }

    fn inode_status(&self, inode: u32) -> Status {
        let image = &self.fs.image;
        let (kind, size) = match image.inode(inode) {
            Inode::File { contents, .. } => (S_IFREG, contents.len()),
            Inode::Directory(_) => (S_IFDIR, 0),
            Inode::Symlink(target) => (S_IFLNK, target.len()),
            Inode::Socket => (S_IFSOCK, 0),
        };
        let links = match image.entries(inode) {
            None => image.parents(inode).count(),
            Some(_) if !self.model.stores_attributes() => 1,
            Some(_) if self.is_removed(inode) => 0,
            Some(entries) => {
                2 + entries.values().filter(|child| self.is_directory(**child)).count()
            }
        };
        Status { inode, kind, links, size, attributes: image.attributes(inode) }
    }

    /// Passes the next entries of a directory to `add`, until it returns `false`.
    pub fn list(&mut self, fd: i32, mut add: impl FnMut(&str, u32, u8) -> bool) -> Result<()> {
        if self.lower_file(fd).is_some() {
            return self.list_merged(fd, add);
        }
        let file = self.file(fd)?;
        let inode = file.inode;
        let mut dots = file.offset;
        let mut last_listed = file.last_listed.clone();
        let entries = self.fs.image.entries(inode).ok_or(Stop::Errno(ENOTDIR))?;
        while dots < 2 && add([".", ".."][dots], inode, DT_DIR) {
            dots += 1;
        }
        let mut entries: Vec<_> = entries.iter().map(|it| (self.rank(it.0), it.0, it.1)).collect();
        entries.sort_unstable();
        for (rank, name, child) in entries {
            if dots == 2 && last_listed.as_ref().is_none_or(|last| (rank, name) > (last.0, &last.1))
            {
                let kind = match self.fs.image.inode(*child) {
                    Inode::File { .. } => DT_REG,
                    Inode::Directory(_) => DT_DIR,
                    Inode::Symlink(_) => DT_LNK,
                    Inode::Socket => DT_SOCK,
                };
                if !add(name, *child, kind) {
                    break;
                }
                last_listed = Some((rank, name.clone()));
            }
        }
        let file = self.file(fd)?;
        (file.offset, file.last_listed) = (dots, last_listed);
        Ok(())
    }

    pub fn make_directory(&mut self, path: Path<'_>, mode: u32) -> Result {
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
        if device(path.1).is_some() || buffer.is_empty() {
            return errno(EINVAL);
        }
        let location;
        let target = if self.has_guest() {
            location = self.locate(path, false)?;
            self.link_at(&location)
        } else {
            let inode = self.follow_path(path, false)?.existing()?;
            self.link_target(inode)
        };
        let target = target.ok_or(Stop::Errno(EINVAL))?.as_bytes();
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
        self.check_not_lower(path)?;
        let resolved = self.resolve_path(path)?;
        self.check_removal(resolved.existing()?, as_directory)?;
        let name = resolved.name.ok_or(Stop::Errno(EINVAL))?;
        self.relink(Some(name), None)
    }

    pub fn link(&mut self, from: Path<'_>, to: Path<'_>, flags: i32) -> Result {
        let inode = self.follow_path(from, flags & AT_SYMLINK_FOLLOW != 0)?.existing()?;
        let ResolvedPath { name: Some(name), inode: None } = self.resolve_path(to)? else {
            return errno(EEXIST);
        };
        self.check_same_mount(inode, name.0)?;
        if self.is_directory(inode) {
            return errno(EPERM);
        }
        self.relink(None, Some((name, inode)))
    }

    fn is_within(&self, directory: u32, ancestor: u32) -> bool {
        std::iter::successors(Some(directory), |it| self.fs.image.parents(*it).next())
            .any(|it| it == ancestor)
    }

    pub fn rename(&mut self, from: Path<'_>, to: Path<'_>, flags: u32) -> Result {
        if flags & !RENAME_NOREPLACE != 0 {
            return unsupported("`renameat2` with `RENAME_EXCHANGE` or `RENAME_WHITEOUT`");
        }
        self.check_not_lower(from)?;
        let needs_directory = self.model.checks_arguments() && to.1.ends_with('/');
        let from = self.resolve_path(from)?;
        let to = self.resolve_path(to)?;
        let inode = from.existing()?;
        let (Some(old), Some(new)) = (from.name, to.name) else { return errno(EBUSY) };
        self.check_same_mount(old.0, new.0)?;
        match to.inode {
            Some(_) if flags != 0 => return errno(EEXIST),
            _ if needs_directory && !self.is_directory(inode) => return errno(ENOTDIR),
            _ if self.is_within(new.0, inode) => return errno(EINVAL),
            _ if self.is_read_only(inode) => return errno(EACCES),
            Some(target) if self.is_within(old.0, target) => return errno(ENOTEMPTY),
            Some(target) if target == inode => return Ok(0),
            Some(target) => self.check_removal(target, self.is_directory(inode))?,
            None => {}
        }
        // The working directories of a guest are paths.
        let moves_processes =
            self.has_guest() && self.model.has_coherent_files() && self.is_directory(inode);
        let old_path = moves_processes.then(|| self.path_to(inode)).transpose()?;
        self.relink(Some(old), Some((new, inode)))?;
        if let Some(old_path) = old_path {
            let new_path = self.path_to(inode)?;
            for process in &mut self.processes.all {
                if is_within(&process.directory, &old_path) {
                    process.directory.replace_range(..old_path.len(), &new_path);
                }
            }
        }
        Ok(0)
    }

    pub fn change_directory(&mut self, path: &str) -> Result {
        let inode = self.follow_path((AT_FDCWD, path), true)?.existing()?;
        if !self.is_directory(inode) {
            return errno(ENOTDIR);
        }
        self.fs.directory = inode;
        Ok(0)
    }

    pub fn working_directory(&mut self) -> Result<String> {
        if self.has_guest() {
            Ok(self.process().directory.clone())
        } else {
            self.path_to(self.fs.directory)
        }
    }

    fn path_to(&self, directory: u32) -> Result<String> {
        let mut paths = self.fs.image.walk().into_iter().chain([("/".to_string(), ROOT)]);
        let found = paths.find(|(_, inode)| *inode == directory);
        found.map(|(path, _)| path).ok_or(Stop::Errno(ENOENT))
    }
}

fn device(path: &str) -> Option<Object> {
    match path {
        "/dev/null" => Some(Object::Null),
        "/dev/random" | "/dev/urandom" => Some(Object::Random),
        "/dev/stdout" | "/dev/stderr" => Some(Object::Log),
        _ => None,
    }
}

fn check_size(length: usize) -> Result<()> {
    if length > MAX_FILE_SIZE { unsupported("a file of more than 1 GiB") } else { Ok(()) }
}
