//! Reads text files, and writes them without losing their old contents on an error.

use std::fs::{self, File, TryLockError};
use std::io::{Error, ErrorKind, Result, Write};
use std::path::{Path, PathBuf};

use splitbrain_text::{head, tail};
use tempfile::TempPath;

use super::FileError;
use crate::util::folder::{create_dir_synced, parent_dir, sync_dir};
use crate::util::input::{FileKind, Input};

/// The length of a file's stem in bytes. File systems allow 255 for a name, including the number,
/// the hash and the extension that may follow.
const MAX_STEM_BYTES: usize = 200;

/// Reads a text file in UTF-8, or in UTF-16 with a byte order mark.
///
/// # Errors
///
/// The file cannot be read or decoded, or exceeds a limit for its `kind`.
pub fn read(path: &Path, kind: FileKind) -> std::result::Result<String, FileError> {
    Input::open(path, kind)
        .and_then(Input::text)
        .map_err(|source| FileError::Unreadable { path: path.to_path_buf(), source })
}

/// Leaves out the middle of a `stem` that is too long for the name of a file.
pub fn fitting_name(stem: String) -> String {
    if stem.len() <= MAX_STEM_BYTES {
        return stem;
    }
    let half = MAX_STEM_BYTES / 2;
    format!("{}_{}", head(&stem, half - 1), tail(&stem, half))
}

/// Returns advice for a read error whose message has none.
pub(super) fn hint(source: &Error) -> &'static str {
    match source.kind() {
        ErrorKind::OutOfMemory => "; give this process more memory",
        _ => "",
    }
}

/// Writes `text` to `path`, and creates missing folders.
///
/// A regular file is replaced atomically and keeps its mode: even after a crash or a power failure,
/// it has either its old or its new contents. A pipe or a device is appended to.
///
/// # Errors
/// The file cannot be replaced, for example because it is a mount point or its folder is read-only.
/// It then keeps its old contents.
pub fn write_whole(path: &Path, text: &str) -> std::result::Result<(), FileError> {
    match Target::from_path(path).map_err(unwritable(path))? {
        Target::Stream => {
            let file = File::options().append(true).open(path);
            file.and_then(|mut file| file.write_all(text.as_bytes())).map_err(unwritable(path))
        }
        Target::File(file) => {
            file.draft(text).and_then(Draft::replace).map_err(unwritable(path))?;
            file.sync_parent()
        }
    }
}

/// Saves `text` under the first of `paths` that is free or already holds that text, and returns
/// that path. It never replaces a file, even one that another process creates at the same moment.
///
/// # Errors
/// The file cannot be written.
///
/// # Panics
/// When `paths` ends before a free one is found.
pub fn write_to_first_free(
    paths: impl IntoIterator<Item = PathBuf>,
    text: &str,
) -> std::result::Result<PathBuf, FileError> {
    for path in paths {
        if fs::symlink_metadata(&path).is_err() {
            let file = Target::regular(&path).map_err(unwritable(&path))?;
            match file.draft(text).and_then(Draft::create) {
                Ok(()) => return file.sync_parent().map(|()| path),
                Err(error) if error.kind() == ErrorKind::AlreadyExists => {}
                Err(error) => return Err(unwritable(&path)(error)),
            }
        }
        if path.is_file() && read(&path, FileKind::Run).is_ok_and(|existing| existing == text) {
            return Ok(path);
        }
    }
    panic!("every path is taken");
}

/// Checks that [`write_whole`] can write to `path`, as far as that is known in advance. Creates
/// missing folders, and changes nothing else.
///
/// # Errors
/// The file cannot be written.
pub fn try_to_write(path: &Path) -> std::result::Result<(), FileError> {
    let result = Target::from_path(path).and_then(|target| match target {
        Target::Stream if path.is_dir() => Err(ErrorKind::IsADirectory.into()),
        // The reader of a pipe would take a probe for the text.
        Target::Stream => Ok(()),
        Target::File(file) => temporary_beside(&file.path).map(drop),
    });
    result.map_err(unwritable(path))
}

pub(crate) fn unwritable(path: &Path) -> impl Fn(Error) -> FileError {
    move |source| FileError::Unwritable { path: path.to_path_buf(), source }
}

/// What a path names.
enum Target {
    /// A pipe, a device, or anything else that is not a regular file.
    Stream,
    File(RegularFile),
}

impl Target {
    /// Follows symbolic links, so that they stay links, and creates the folder of a new file.
    fn from_path(path: &Path) -> Result<Target> {
        // These can be links to a regular file that others write, too.
        if ["/dev/stdout", "/dev/stderr", "/dev/fd"].iter().any(|device| path.starts_with(device)) {
            return Ok(Target::Stream);
        }
        let mode = match fs::metadata(path) {
            Ok(existing) if existing.is_file() => Some(existing.permissions()),
            Ok(_) => return Ok(Target::Stream),
            Err(error) if error.kind() == ErrorKind::NotFound => None,
            Err(error) => return Err(error),
        };
        let mut path = path.to_path_buf();
        while path.is_symlink() {
            path = parent_dir(&path).join(fs::read_link(&path)?);
        }
        create_dir_synced(parent_dir(&path))?;
        Ok(Target::File(RegularFile { path, mode }))
    }

    fn regular(path: &Path) -> Result<RegularFile> {
        match Target::from_path(path)? {
            Target::File(file) => Ok(file),
            Target::Stream => Err(Error::other("it is not a regular file")),
        }
    }
}

/// A regular file, or the name of a new one.
struct RegularFile {
    path: PathBuf,
    /// Its permissions, if it exists.
    mode: Option<fs::Permissions>,
}

impl RegularFile {
    fn draft(&self, text: &str) -> Result<Draft> {
        let (mut file, temporary) = temporary_beside(&self.path)?;
        if let Some(mode) = &self.mode {
            file.set_permissions(mode.clone())?;
        }
        file.write_all(text.as_bytes())?;
        file.sync_all()?;
        Ok(Draft { temporary, path: self.path.clone() })
    }

    /// Makes the file's entry in its folder durable.
    fn sync_parent(&self) -> std::result::Result<(), FileError> {
        sync_dir(parent_dir(&self.path)).map_err(|error| FileError::Unknown {
            place: self.path.display().to_string(),
            why: format!("it was written, but its folder cannot be synced: {error}"),
        })
    }
}

/// Creates a hidden file in the folder of `path`, which is removed when its `TempPath` is dropped.
fn temporary_beside(path: &Path) -> Result<(File, TempPath)> {
    // Unlike `tempfile_in`, this gives it the mode of any new file, and keeps its name out of errors.
    let create = |path: &Path| File::create_new(path);
    let file = tempfile::Builder::new().prefix(".splitbrain-").make_in(parent_dir(path), create)?;
    Ok(file.into_parts())
}

/// The new contents of a file, which are on the disk under a temporary name.
pub(crate) struct Draft {
    temporary: TempPath,
    path: PathBuf,
}

impl Draft {
    /// Writes `text` beside the regular file `path`, and creates missing folders.
    pub(crate) fn new(path: &Path, text: &str) -> std::result::Result<Draft, FileError> {
        Target::regular(path).and_then(|file| file.draft(text)).map_err(unwritable(path))
    }

    /// Replaces the file atomically. The caller syncs its folder.
    pub(crate) fn replace(self) -> Result<()> {
        Ok(self.temporary.persist(self.path)?)
    }

    /// Like `replace`, but fails with `AlreadyExists` if the file exists.
    fn create(self) -> Result<()> {
        Ok(self.temporary.persist_noclobber(self.path)?)
    }
}

/// Excludes other holders of this lock from a file, until it is dropped or the process ends.
///
/// Each save replaces the file, so the lock is on a hidden one beside it.
pub struct FileLock {
    file: File,
    path: PathBuf,
}

impl FileLock {
    /// Locks `path`, which need not exist. Returns `None` if it is in use.
    ///
    /// # Errors
    /// The path is not a regular file, or its folder cannot be written.
    pub fn try_new(path: &Path) -> std::result::Result<Option<FileLock>, FileError> {
        let lock = Target::regular(path).and_then(|target| {
            let name = target.path.file_name().unwrap_or_default().display().to_string();
            let path = target.path.with_file_name(format!(".{}.lock", fitting_name(name)));
            let file = File::options().write(true).create(true).truncate(false).open(&path)?;
            // Some network file systems have no locks.
            let is_held = matches!(file.try_lock(), Err(TryLockError::WouldBlock));
            let is_removed = file.metadata()?.len() > 0;
            Ok((!is_held && !is_removed).then(|| FileLock { file, path }))
        });
        lock.map_err(unwritable(path))
    }
}

impl Drop for FileLock {
    /// Removes the hidden file. A process that has already opened it could still lock it, so it gets
    /// a length as a sign. A leftover file is harmless.
    fn drop(&mut self) {
        drop(fs::remove_file(&self.path).and_then(|()| self.file.set_len(1)));
    }
}
