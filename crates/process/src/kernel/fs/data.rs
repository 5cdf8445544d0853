//! Reading, writing, resizing and syncing the data of files.

use std::ops::Range;

use libc::*;

use super::{DIRECT_ALIGNMENT, MAX_SPARSE_SIZE, OpenFile, Path, Status, check_size, errors};
use crate::files::{Change, ROOT};
use crate::kernel::descriptors::Object;
use crate::kernel::threads::PendingSync;
use crate::kernel::{Kernel, Result, Stop, errno, unsupported};
use crate::packet::Bytes;
use crate::wire::{Effect, SyncScope};

impl Kernel {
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
    pub(super) fn check_direct(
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
    pub(super) fn start_sync(&mut self, inode: u32, scope: SyncScope, result: usize) {
        if self.threads.current().call.sync.is_none() {
            self.fs.syncs_started += 1;
            self.fs.syncing.push((self.fs.syncs_started, inode));
            self.threads.current().call.sync =
                Some(PendingSync { number: self.fs.syncs_started, result });
            self.report(Effect::Sync(inode, scope));
        }
    }

    pub(super) fn await_sync(&mut self) -> Result {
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

    pub(super) fn resize(&mut self, inode: u32, length: usize) -> Result<()> {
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
}
