//! Folders whose entries survive a power failure. Syncing a file does not sync its name
//! (`fsync(2)`).

use std::fs::{self, File};
use std::io::{ErrorKind, Result};
use std::path::Path;

/// Returns the folder that contains `path`.
pub(crate) fn parent_dir(path: &Path) -> &Path {
    let folder = path.parent().filter(|folder| !folder.as_os_str().is_empty());
    folder.unwrap_or(Path::new("."))
}

/// Creates `folder` and its missing parents, and syncs their names.
pub(crate) fn create_dir_synced(folder: &Path) -> Result<()> {
    let is_missing = |folder: &&Path| !folder.as_os_str().is_empty() && !folder.exists();
    let missing: Vec<&Path> = folder.ancestors().take_while(is_missing).collect();
    fs::create_dir_all(folder)?;
    missing.into_iter().try_for_each(|created| sync_dir(parent_dir(created)))
}

/// Waits until the disk has the entries of `folder`.
pub(crate) fn sync_dir(folder: &Path) -> Result<()> {
    use ErrorKind::{InvalidInput, PermissionDenied, Unsupported};
    match File::open(folder).and_then(|folder| folder.sync_all()) {
        // Some systems cannot open or sync a folder.
        Err(error) if matches!(error.kind(), InvalidInput | PermissionDenied | Unsupported) => {
            Ok(())
        }
        result => result,
    }
}
