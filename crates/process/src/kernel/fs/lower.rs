//! Open files and directories of the lower layer of a guest's [overlay](super::overlay).

use std::rc::Rc;

use libc::*;

use super::overlay::{Entry, Kind};
use super::{OpenFile, Path, STATUS_FLAGS, Status, check_size, entry_type};
use crate::contents::Contents;
use crate::executable::launch::{is_kernel_path, is_within};
use crate::files::{Attributes, Timestamp};
use crate::kernel::descriptors::Object;
use crate::kernel::{Kernel, Result, Stop, errno, unsupported};
use crate::real::RealFile;

pub(in crate::kernel) struct LowerFile {
    pub(super) entry: Rc<Entry>,
    pub(super) real: Option<Rc<RealFile>>,
    /// The real offset is never used, because the copies of a node share it.
    offset: usize,
    /// The names and types in a directory, as of its first `getdents`.
    names: Vec<(String, u8)>,
}

impl Entry {
    /// Returns whether it is a device, a pipe or the like.
    pub(super) fn is_special(&self) -> bool {
        matches!(self.kind, Kind::Device(_) | Kind::Open(..))
    }

    pub(super) fn status(&self) -> Status {
        let (mode, size, modified) = match self.kind {
            Kind::Directory => (S_IFDIR | 0o755, 0, None),
            Kind::Device(device) => return device.status(),
            Kind::Open(_, ref status) => return status.clone(),
            Kind::Current(_) => (S_IFREG | 0o444, 0, None),
            Kind::Symlink(ref target) | Kind::Descriptor(_, ref target) => {
                (S_IFLNK | 0o777, target.len(), None)
            }
            Kind::Generated(ref text) => (S_IFREG | 0o644, text.len(), None),
            Kind::Real { size, is_executable, modified, .. } => {
                (S_IFREG | if is_executable { 0o755 } else { 0o644 }, size, modified)
            }
        };
        let permissions = mode & if self.is_private { S_IRWXU } else { !S_IFMT };
        let time = modified.map_or(Timestamp::START, |seconds| Timestamp { seconds, nanos: 0 });
        let attributes =
            Attributes { created: Timestamp::START, ..Attributes::new(permissions, time) };
        Status {
            inode: self.inode,
            kind: mode & S_IFMT,
            links: 1,
            size,
            device: [0; 2],
            attributes,
        }
    }
}

impl LowerFile {
    pub(super) fn read(&mut self, buffer: &mut [u8], position: Option<usize>) -> Result {
        let offset = position.unwrap_or(self.offset);
        let length = match (&self.real, &self.entry.kind) {
            (Some(real), _) => real.read_at(buffer, offset).map_err(Stop::Errno)?,
            (None, Kind::Generated(text) | Kind::Current(text)) => {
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

    pub(super) fn is_generated(&mut self, fd: i32) -> bool {
        self.lower_file(fd).is_some_and(|file| is_kernel_path(&file.entry.path))
    }

    /// A file of `/proc` is generated again whenever it is read from its start.
    pub(super) fn read_lower(
        &mut self,
        fd: i32,
        buffer: &mut [u8],
        position: Option<usize>,
    ) -> Result {
        let file = self.lower_file(fd).expect("a lower descriptor");
        let mut entry = file.entry.clone();
        if matches!(entry.kind, Kind::Current(_)) && position.unwrap_or(file.offset) == 0 {
            entry = self.proc_entry(&entry.path).ok_or(Stop::Errno(ESRCH))?;
        }
        let file = self.lower_file(fd).expect("a lower descriptor");
        file.entry = entry;
        file.read(buffer, position)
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
        if status.kind == S_IFDIR
            && let Some(upper) = image.find(&entry.path)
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
        if self.fs.image.entries(copy).is_some() {
            self.fs.originals.insert(copy, entry.inode);
        }
        for description in self.table.descriptions.iter_mut().flatten() {
            if let Object::Lower(file) = &description.object
                && file.entry.inode == entry.inode
            {
                // The copy of a directory has another order, so it is listed from its start.
                let offset = if let Kind::Directory = entry.kind { 0 } else { file.offset };
                description.object = Object::File(OpenFile::new(copy, offset, 0));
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
            self.guest().overlay.lookups.files.insert(entry.path.clone());
        }
        Ok(LowerFile { entry, real, offset: 0, names: Vec::new() })
    }

    /// Handles a guest's `open`, unless it is one for the simulated disk or a device.
    pub(super) fn open_lower(&mut self, path: Path<'_>, flags: i32) -> Result<Option<usize>> {
        if let Some(fd) = named_descriptor(path.1).filter(|_| !self.has_kernel_files()) {
            return self.duplicate(fd, 0).map(Some);
        }
        let writes = flags & (O_ACCMODE | O_CREAT | O_TRUNC) != 0;
        if writes && !self.has_kernel_files() || self.unlisted_device(path.1).is_some() {
            return Ok(None);
        }
        let entry = match self.lower_entry(path, flags & O_NOFOLLOW == 0) {
            Ok(Some(entry)) if !writes || entry.is_special() || entry.named_thread().is_some() => {
                entry
            }
            Err(error) if !writes => return Err(error),
            _ => return Ok(None),
        };
        let kept = flags & if self.has_kernel_files() { STATUS_FLAGS } else { O_NONBLOCK };
        match entry.kind {
            Kind::Directory => {}
            _ if flags & O_DIRECTORY != 0 => return errno(ENOTDIR),
            _ if flags & O_PATH != 0 => {}
            _ if !flags & (O_CREAT | O_EXCL) == 0 => return errno(EEXIST),
            Kind::Symlink(_) | Kind::Descriptor(..) => return errno(ELOOP),
            Kind::Device(device) => return Ok(Some(self.table.open(device.object(), kept))),
            Kind::Open(id, _) => return self.reopen(id, kept).map(Some),
            Kind::Generated(_) | Kind::Current(_) | Kind::Real { .. } => {}
        }
        if entry.path == "/etc/hosts" {
            self.refusals.note_name_lookup();
        }
        let file = Box::new(self.open_entry(entry)?);
        Ok(Some(self.table.open(Object::Lower(file), kept)))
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

    pub(super) fn merged_names(&mut self, directory: &Entry) -> Result<Vec<(String, u8)>> {
        let mut names = self.guest().overlay.list(&directory.path);
        names.retain(|name, _| !self.fs.image.has_whiteout(&format!("{}/{name}", directory.path)));
        if self.has_kernel_files() && is_within(&directory.path, "/proc") {
            names.extend(self.proc_names(&directory.path));
        }
        names.extend([".", ".."].map(|name| (name.to_string(), DT_DIR)));
        let upper = self.upper_inode(directory)?.and_then(|inode| self.fs.image.entries(inode));
        for (name, inode) in upper.into_iter().flatten() {
            names.insert(name.clone(), entry_type(self.kind_and_size(*inode).0));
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
