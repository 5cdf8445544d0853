//! Reads text files, and writes them without losing their old contents on an error.

use std::fs::{self, File};
use std::io::{Error, ErrorKind, Read, Result, Seek, Write};
use std::path::{Path, PathBuf};

use splitbrain_text::{head, tail};

use super::FileError;
use crate::util::folder::{create_dir_synced, create_temporary, parent_dir, sync_dir};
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
/// A regular file is replaced atomically and keeps its mode. If it may be written but not replaced
/// (it is a mount point, or its folder is read-only), it is overwritten in place, which a crash can
/// interrupt. A pipe or a device is appended to.
///
/// # Errors
/// The file cannot be written. It then keeps its old contents.
pub fn write_whole(path: &Path, text: &str) -> std::result::Result<(), FileError> {
    let replaced = match Target::from_path(path).map_err(unwritable(path))? {
        Target::Stream => {
            let file = File::options().append(true).open(path);
            let written = file.and_then(|mut file| file.write_all(text.as_bytes()));
            return written.map_err(unwritable(path));
        }
        Target::File(file) => match file.replace(text) {
            Err(error) if file.allows_only_overwriting(&error) => {
                return overwrite(&file.path, text.as_bytes()).map_err(unwritable(path));
            }
            replaced => replaced.map(|()| file),
        },
    };
    replaced.map_err(unwritable(path))?.sync_parent()
}

/// Like [`write_whole`], but never writes in place: even after a crash or a power failure, the file
/// has either its old or its new contents.
///
/// # Errors
/// The file cannot be replaced. It then keeps its old contents.
pub fn write_atomically(path: &Path, text: &str) -> std::result::Result<(), FileError> {
    let file = Target::regular(path).map_err(unwritable(path))?;
    file.replace(text).map_err(unwritable(path))?;
    file.sync_parent()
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
            if file.create(text).map_err(unwritable(&path))? {
                return file.sync_parent().map(|()| path);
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
        Target::File(file) => match TempFile::new_in(parent_dir(&file.path)) {
            Err(error) if file.allows_only_overwriting(&error) => {
                File::options().write(true).open(&file.path).map(drop)
            }
            temp => temp.map(drop),
        },
    });
    result.map_err(unwritable(path))
}

fn unwritable(path: &Path) -> impl Fn(Error) -> FileError {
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
    /// Writes `text` to a temporary file in the same folder, and syncs it.
    fn write_temp(&self, text: &str) -> Result<TempFile> {
        let mut temp = TempFile::new_in(parent_dir(&self.path))?;
        if let Some(mode) = &self.mode {
            temp.file.set_permissions(mode.clone())?;
        }
        temp.file.write_all(text.as_bytes())?;
        temp.file.sync_all()?;
        Ok(temp)
    }

    fn replace(&self, text: &str) -> Result<()> {
        self.write_temp(text)?.rename_to(&self.path)
    }

    /// Creates the file, and returns false if it exists.
    fn create(&self, text: &str) -> Result<bool> {
        let temp = self.write_temp(text)?;
        // Unlike a rename, a link fails if the name is taken.
        match fs::hard_link(&temp.path, &self.path) {
            Ok(()) => Ok(true),
            Err(_) if fs::symlink_metadata(&self.path).is_ok() => Ok(false),
            // Some file systems have no hard links.
            Err(_) => temp.rename_to(&self.path).map(|()| true),
        }
    }

    /// Whether `error` says that the file cannot be replaced by another. A full or failing disk
    /// does not count: writing in place would then put the only copy at risk.
    fn allows_only_overwriting(&self, error: &Error) -> bool {
        use ErrorKind::{CrossesDevices, PermissionDenied, ReadOnlyFilesystem, ResourceBusy};
        let kinds = [CrossesDevices, PermissionDenied, ReadOnlyFilesystem, ResourceBusy];
        self.mode.is_some() && kinds.contains(&error.kind())
    }

    /// Makes the file's entry in its folder durable.
    fn sync_parent(&self) -> std::result::Result<(), FileError> {
        sync_dir(parent_dir(&self.path)).map_err(|error| FileError::Unknown {
            place: self.path.display().to_string(),
            why: format!("it was written, but its folder cannot be synced: {error}"),
        })
    }
}

/// A temporary file that is removed on drop, unless it was renamed.
struct TempFile {
    path: PathBuf,
    file: File,
}

impl Drop for TempFile {
    fn drop(&mut self) {
        // A leftover file is not worth an error.
        drop(fs::remove_file(&self.path));
    }
}

impl TempFile {
    fn new_in(folder: &Path) -> Result<TempFile> {
        create_temporary(folder).map(|(path, file)| TempFile { path, file })
    }

    fn rename_to(mut self, path: &Path) -> Result<()> {
        fs::rename(&self.path, path)?;
        // The name is free again, and a process with the same id in another container may take it.
        // The draft must not remove that one's file.
        self.path.clear();
        Ok(())
    }
}

/// Overwrites a file in place, and restores its old contents on an error.
fn overwrite(path: &Path, new: &[u8]) -> Result<()> {
    let mut file = File::options().read(true).write(true).open(path)?;
    let mut old = Vec::new();
    file.read_to_end(&mut old)?;
    let (head, tail) = new.split_at(new.len().min(old.len()));
    // The file grows first, so that a full disk is noticed before an old byte changes.
    if let Err(error) = file.write_all(tail).and_then(|()| file.sync_all()) {
        return file.set_len(old.len() as u64).and(Err(error));
    }
    let mut write_start = |bytes: &[u8], len: usize| {
        file.rewind()?;
        file.write_all(bytes)?;
        file.set_len(len as u64)?;
        file.sync_all()
    };
    write_start(head, new.len()).inspect_err(|_| drop(write_start(&old, old.len())))
}
