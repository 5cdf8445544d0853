//! Open files and directories of the lower layer of a guest's [overlay](super::overlay).

use std::rc::Rc;

use libc::*;

use super::overlay::{Entry, Kind};
use super::{OpenFile, Path, Status, check_size};
use crate::contents::Contents;
use crate::files::{Attributes, ROOT, Timestamp};
use crate::kernel::descriptors::Object;
use crate::kernel::{Kernel, Result, Stop, errno, unsupported};
use crate::sys::RealFile;

pub(in crate::kernel) struct LowerFile {
    pub(super) entry: Rc<Entry>,
    real: Option<Rc<RealFile>>,
    /// The real offset is never used, because the copies of a node share it.
    offset: usize,
    /// The names and types in a directory, as of its first `getdents`.
    names: Vec<(String, u8)>,
}

impl Status {
    /// Returns the `d_type` of a directory entry.
    pub(super) fn entry_type(&self) -> u8 {
        (self.kind >> S_IFMT.trailing_zeros()) as u8
    }
}

impl Entry {
    pub(super) fn status(&self) -> Status {
        let (mode, size, modified) = match self.kind {
            Kind::Directory => (S_IFDIR | 0o755, 0, None),
            Kind::Symlink(ref target) => (S_IFLNK | 0o777, target.len(), None),
            Kind::Generated(ref text) => (S_IFREG | 0o644, text.len(), None),
            Kind::Real { size, is_executable, modified, .. } => {
                (S_IFREG | if is_executable { 0o755 } else { 0o644 }, size, modified)
            }
        };
        let permissions = mode & if self.is_private { S_IRWXU } else { !S_IFMT };
        let time = modified.map_or(Timestamp::START, |seconds| Timestamp { seconds, nanos: 0 });
        let attributes =
            Attributes { created: Timestamp::START, ..Attributes::new(permissions, time) };
        Status { inode: self.inode, kind: mode & S_IFMT, links: 1, size, attributes }
    }
}

impl LowerFile {
    pub(super) fn read(&mut self, buffer: &mut [u8], position: Option<usize>) -> Result {
        let offset = position.unwrap_or(self.offset);
        let length = match (&self.real, &self.entry.kind) {
            (Some(real), _) => real.read_at(buffer, offset).map_err(Stop::Errno)?,
            (None, Kind::Generated(text)) => {
                let rest = text.as_bytes().get(offset..).unwrap_or_default();
                let length = rest.len().min(buffer.len());
                buffer[..length].copy_from_slice(&rest[..length]);
                length
            }
            (None, _) => return errno(EISDIR),
        };
        self.offset += if position.is_none() { length } else { 0 };
        Ok(length)
    }

    pub(super) fn seek(&mut self, distance: isize, whence: i32) -> Result {
        let base = match whence {
            SEEK_SET => 0,
            SEEK_CUR => self.offset,
            SEEK_END => self.entry.status().size,
            _ => return errno(EINVAL),
        };
        self.offset = base.checked_add_signed(distance).ok_or(Stop::Errno(EINVAL))?;
        Ok(self.offset)
    }
}

impl Kernel {
    pub(super) fn lower_file(&mut self, fd: i32) -> Option<&mut LowerFile> {
        match &mut self.table.get_mut(self.table.id(fd).ok()?).object {
            Object::Lower(file) => Some(file),
            _ => None,
        }
    }

    /// Returns the real file of a descriptor for `mmap`, if it has one.
    pub fn map_real_file(&mut self, fd: i32, is_shared: bool) -> Option<Rc<RealFile>> {
        let file = self.lower_file(fd)?;
        let (inode, real) = (file.entry.inode, file.real.clone()?);
        if is_shared {
            let shared = &mut self.guest().overlay.shared;
            shared.retain(|(_, file)| file.strong_count() > 0);
            shared.push((inode, Rc::downgrade(&real)));
        }
        Some(real)
    }

    /// Returns the status of a lower entry. A directory of both layers has the upper attributes.
    pub(super) fn merged_status(&self, entry: &Entry) -> Status {
        let image = &self.fs.image;
        let mut status = entry.status();
        let mut names = entry.path.split('/').skip(1);
        if status.kind == S_IFDIR
            && let Some(upper) = names.try_fold(ROOT, |parent, name| image.child(parent, name))
        {
            status.attributes = image.attributes(upper);
        }
        status
    }

    pub(super) fn read_entry(&mut self, entry: &Rc<Entry>) -> Result<Contents> {
        check_size(entry.status().size)?;
        let mut bytes = vec![0; entry.status().size];
        self.open_entry(entry.clone())?.read(&mut bytes, None)?;
        Ok(Contents::new(&bytes))
    }

    /// Points the open descriptions of a lower file to its copy, so that they see later writes.
    pub(super) fn redirect_readers(&mut self, entry: &Entry, copy: u32) -> Result<()> {
        for description in self.table.descriptions.iter_mut().flatten() {
            if let Object::Lower(file) = &description.object
                && file.entry.inode == entry.inode
            {
                description.object = Object::File(OpenFile::new(copy, file.offset, 0));
            }
        }
        let mut shared = self.guest().overlay.shared.iter();
        if shared.any(|(inode, file)| *inode == entry.inode && file.strong_count() > 0) {
            return unsupported(format!(
                "a change to the real file {} after a shared `mmap`",
                entry.path
            ));
        }
        Ok(())
    }

    pub(super) fn open_entry(&mut self, entry: Rc<Entry>) -> Result<LowerFile> {
        let mut real = None;
        if let Kind::Real { path, .. } = &entry.kind {
            real = match RealFile::open(path) {
                Ok(file) => Some(Rc::new(file)),
                Err(EACCES) => return errno(EACCES),
                Err(error) => {
                    return unsupported(format!("the real error {error} when it opens {path}"));
                }
            };
            self.guest().overlay.reads.insert(entry.path.clone());
        }
        Ok(LowerFile { entry, real, offset: 0, names: Vec::new() })
    }

    /// Handles a guest's `open`, unless it is one for the simulated disk or a device.
    pub(super) fn open_lower(&mut self, path: Path<'_>, flags: i32) -> Result<Option<usize>> {
        if let Some(fd) = named_descriptor(path.1) {
            return self.duplicate(fd, 0).map(Some);
        }
        if flags & (O_ACCMODE | O_CREAT | O_TRUNC) != 0 || super::device(path.1).is_some() {
            return Ok(None);
        }
        let Some(entry) = self.lower_entry(path, flags & O_NOFOLLOW == 0)? else { return Ok(None) };
        if flags & O_DIRECTORY != 0 && !matches!(entry.kind, Kind::Directory) {
            return errno(ENOTDIR);
        }
        if let Kind::Symlink(_) = entry.kind {
            return errno(ELOOP);
        }
        if entry.path == "/etc/hosts" {
            self.refusals.note_name_lookup();
        }
        let file = Box::new(self.open_entry(entry)?);
        Ok(Some(self.table.open(Object::Lower(file), flags & O_NONBLOCK)))
    }

    /// Opens a file for `execve`, and returns its path without links.
    pub fn open_program(&mut self, path: &str) -> Result<(String, Rc<RealFile>)> {
        let Some(entry) = self.lower_entry((AT_FDCWD, path), true)? else {
            return self.open_copied_program(path);
        };
        let Kind::Real { is_executable: true, .. } = entry.kind else { return errno(EACCES) };
        Ok((entry.path.clone(), self.open_entry(entry)?.real.expect("a real file")))
    }

    /// Opens the real file of a program whose copy differs only in its mode or times.
    fn open_copied_program(&mut self, path: &str) -> Result<(String, Rc<RealFile>)> {
        let location = self.locate((AT_FDCWD, path), true)?;
        if let (Some(copy), Some(entry)) = (location.upper, location.lower)
            && let Some(real) = self.open_entry(entry.clone())?.real
            && Some(&self.read_entry(&entry)?) == self.fs.image.contents(copy)
        {
            return self.check_access(copy, S_IXUSR).map(|()| (location.path, real));
        }
        unsupported(format!("the execution of {path} from the simulated disk"))
    }

    /// Returns the inode on the simulated disk that has the path of a lower entry.
    pub(super) fn upper_inode(&mut self, entry: &Entry) -> Result<Option<u32>> {
        Ok(self.locate((AT_FDCWD, &format!("/{}", entry.path)), false)?.upper)
    }

    /// Like [`Kernel::list`], for the names of both layers.
    pub(super) fn list_merged(
        &mut self,
        fd: i32,
        mut add: impl FnMut(&str, u32, u8) -> bool,
    ) -> Result<()> {
        let file = self.lower_file(fd).expect("a lower descriptor");
        let entry = file.entry.clone();
        let Kind::Directory = entry.kind else { return errno(ENOTDIR) };
        let fresh = (file.offset == 0).then(|| self.merged_names(&entry)).transpose()?;
        let file = self.lower_file(fd).expect("a lower descriptor");
        if let Some(names) = fresh {
            file.names = names;
        }
        let rest = file.names.iter().skip(file.offset);
        file.offset += rest.take_while(|(name, kind)| add(name, entry.inode, *kind)).count();
        Ok(())
    }

    fn merged_names(&mut self, directory: &Entry) -> Result<Vec<(String, u8)>> {
        let mut names = self.guest().overlay.list(&directory.path);
        names.extend([".", ".."].map(|name| (name.to_string(), DT_DIR)));
        let upper = self.upper_inode(directory)?.and_then(|inode| self.fs.image.entries(inode));
        for (name, inode) in upper.into_iter().flatten() {
            names.insert(name.clone(), self.inode_status(*inode).entry_type());
        }
        let mut names = Vec::from_iter(names);
        if upper.is_some() {
            names.sort_by_cached_key(|(name, _)| self.rank(name));
        }
        Ok(names)
    }
}

fn named_descriptor(path: &str) -> Option<i32> {
    match path {
        "/dev/stdin" => Some(STDIN_FILENO),
        "/dev/stdout" => Some(STDOUT_FILENO),
        "/dev/stderr" => Some(STDERR_FILENO),
        _ => path.strip_prefix("/dev/fd/").or(path.strip_prefix("/proc/self/fd/"))?.parse().ok(),
    }
}
