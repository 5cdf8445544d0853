//! Lists a folder of counterexamples.

use std::io;
use std::path::{Path, PathBuf};

use crate::util::lists::SharedSort;

/// The entries of a folder, sorted.
#[derive(Default)]
#[non_exhaustive]
pub struct FolderListing {
    /// The `*.json` files.
    pub files: Vec<PathBuf>,
    /// The subfolders, without links to other folders.
    pub subfolders: Vec<PathBuf>,
}

impl FolderListing {
    /// Lists `folder`.
    ///
    /// # Errors
    /// The folder or one of its entries cannot be read.
    #[inline]
    pub fn of(folder: &Path) -> io::Result<FolderListing> {
        let mut listing = FolderListing::default();
        for entry in std::fs::read_dir(folder)? {
            let entry = entry?;
            let path = entry.path();
            if entry.file_type()?.is_dir() {
                listing.subfolders.push(path);
            } else if path.extension().is_some_and(|it| it.eq_ignore_ascii_case("json")) {
                listing.files.push(path);
            }
        }

        listing.files.shared_sort();
        listing.subfolders.shared_sort();
        Ok(listing)
    }
}
