//! The calls that move bytes from one descriptor to another.

use libc::*;

use crate::kernel::descriptors::Object;
use crate::kernel::pipes::MAX_PIPE_SIZE;
use crate::kernel::{Kernel, Result, errno, unsupported};

/// A descriptor, and the offset to use in place of its own.
pub(crate) type Side = (i32, Option<usize>);

impl Kernel {
    fn offset_of(&mut self, (fd, position): Side) -> Result {
        position.map_or_else(|| self.seek(fd, 0, SEEK_CUR), Ok)
    }

    /// Writes up to `max` bytes of the file `from` to `to`. If the write blocks, the repeated call
    /// reads the same range again.
    pub fn send_file(&mut self, to: i32, from: Side, max: usize) -> Result {
        let source = self.accessible(from.0, O_WRONLY)?;
        match self.table.get(source).object {
            Object::File(_) => {}
            Object::Lower(_) if self.model.has_optional_file_calls() => {}
            Object::Lower(_) | Object::Pipe(_) => return errno(EINVAL),
            _ if self.pipe_inode(self.table.id(to)?).is_some() => {
                return self.splice(from, (to, None), max, true);
            }
            Object::Socket(_) => return errno(EINVAL),
            _ => return unsupported("`sendfile` from a device"),
        }
        let status = self.descriptor_status(from.0)?;
        if self.flags(to)? & O_APPEND != 0 || status.kind == S_IFDIR || self.is_generated(from.0) {
            return errno(EINVAL);
        }
        if self.pipe_inode(self.table.id(to)?).is_some() {
            return self.splice(from, (to, None), max, true);
        }
        self.copy(from, (to, None), max, status.size)
    }

    /// Copies from a file with this `size`.
    fn copy(&mut self, from: Side, to: Side, max: usize, size: usize) -> Result {
        let start = self.offset_of(from)?;
        let mut bytes = vec![0; max.min(size.saturating_sub(start))];
        self.read_file(from.0, &mut bytes, Some(start))?;
        // The file may have shrunk while the call waited.
        let written = self.threads.current().call.written;
        let sent = if bytes.len() <= written { written } else { self.write_at(to, &bytes)? };
        self.advance(from, sent)
    }

    fn advance(&mut self, (fd, position): Side, length: usize) -> Result {
        if position.is_none() {
            self.seek(fd, length as isize, SEEK_CUR)?;
        }
        Ok(length)
    }

    pub fn read_at(&mut self, (fd, position): Side, buffer: &mut [u8]) -> Result {
        self.check_direct(fd, position, buffer.len(), true)?;
        match position {
            Some(_) if !self.is_seekable_device(fd)? => self.read_file(fd, buffer, position),
            _ => self.read(fd, buffer),
        }
    }

    pub fn write_at(&mut self, (fd, position): Side, bytes: &[u8]) -> Result {
        match position {
            Some(_) if !self.is_seekable_device(fd)? => self.write_file(fd, bytes, position),
            _ => self.write(fd, bytes),
        }
    }

    pub fn copy_range(&mut self, from: Side, to: Side, max: usize) -> Result {
        let (source, target) = (self.descriptor_status(from.0)?, self.descriptor_status(to.0)?);
        match [source.kind, target.kind] {
            [S_IFREG, S_IFREG] => {}
            [S_IFDIR, _] | [_, S_IFDIR] => return errno(EISDIR),
            _ => return errno(EINVAL),
        }
        self.accessible(from.0, O_WRONLY)?;
        if self.table.get(self.accessible(to.0, O_RDONLY)?).flags & O_APPEND != 0 {
            return errno(EBADF);
        }
        if self.is_generated(from.0) {
            return errno(EXDEV);
        }
        let start = self.offset_of(from)?;
        let length = max.min(source.size.saturating_sub(start));
        let is_new = self.threads.current().call.sync.is_none();
        if is_new && source.inode == target.inode && start.abs_diff(self.offset_of(to)?) < length {
            return errno(EINVAL);
        }
        self.copy(from, to, length, source.size)
    }

    /// Moves bytes to or from a pipe. They leave their source only when they have been written.
    pub fn splice(&mut self, from: Side, to: Side, max: usize, may_wait: bool) -> Result {
        let source = self.accessible(from.0, O_WRONLY)?;
        let target = self.accessible(to.0, O_RDONLY)?;
        let pipes = [source, target].map(|id| self.pipe_inode(id));
        if pipes[0].and(from.1).or(pipes[1].and(to.1)).is_some() {
            return errno(ESPIPE);
        }
        let [from_socket, to_socket] = [from, to].map(|(fd, _)| self.socket(fd).is_ok());
        if pipes[0] == pipes[1]
            || pipes[1].is_none() && self.flags(to.0)? & O_APPEND != 0
            || from_socket && from.1.is_some()
            || to_socket && to.1.is_some()
        {
            return errno(EINVAL);
        }
        let mut bytes = vec![0; max.min(MAX_PIPE_SIZE)];
        let length = match self.table.get(source).object {
            Object::Pipe(_) => self.peek_pipe(source, &mut bytes, may_wait)?,
            Object::Socket(_) => self.receive(from.0, &mut bytes, MSG_PEEK)?.length,
            Object::File(_) | Object::Lower(_) | Object::Zero | Object::Random => {
                let start = self.offset_of(from)?;
                self.read_at((from.0, Some(start)), &mut bytes)?
            }
            _ => return errno(EINVAL),
        };
        bytes.truncate(length);
        let result = match pipes[1] {
            _ if bytes.is_empty() => return Ok(0),
            Some(_) => self.fill_pipe(target, &bytes),
            None if to_socket => self.send(to.0, &bytes, None, &[], MSG_DONTWAIT),
            None => self.write_at(to, &bytes),
        };
        if to_socket && self.blocks(target, true) {
            // The attempt has counted as a poll, whose deadline would end the wait.
            self.threads.current().call.deadline = None;
        }
        let moved = self.or_block(target, (may_wait || to_socket, None), result)?;
        match pipes[0] {
            Some(_) => self.consume_pipe(source, moved),
            None if from_socket => self.read(from.0, &mut bytes[..moved]),
            None => self.advance(from, moved),
        }
    }

    pub fn tee(&mut self, from: i32, to: i32, max: usize, may_wait: bool) -> Result {
        let (source, target) = (self.accessible(from, O_WRONLY)?, self.accessible(to, O_RDONLY)?);
        if self.pipe_inode(source).zip(self.pipe_inode(target)).is_none_or(|(from, to)| from == to)
        {
            return errno(EINVAL);
        }
        let mut bytes = vec![0; max.min(MAX_PIPE_SIZE)];
        let length = self.peek_pipe(source, &mut bytes, may_wait)?;
        let result = self.fill_pipe(target, &bytes[..length]);
        self.or_block(target, (may_wait, None), result)
    }
}
