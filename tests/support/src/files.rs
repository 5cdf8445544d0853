//! Reads files and folders, and panics if that fails. Every list is sorted.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};

/// Returns the root of the repository.
pub fn repository() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../..").canonicalize().expect("the repository")
}

/// Returns Cargo's target folder, in whose `PROFILE/deps/` or `PLATFORM/PROFILE/deps/` the test program is.
pub fn target_folder() -> PathBuf {
    let program = std::env::current_exe().expect("this program");
    let mut folders = program.ancestors().skip(3);
    let nearest = folders.next().expect("a target folder");
    let is_target = |folder: &&Path| folder.join(".rustc_info.json").exists();
    folders
        .next()
        .filter(|outer| is_target(outer) && !is_target(&nearest))
        .unwrap_or(nearest)
        .to_path_buf()
}

/// Formats a path with `/` on every system, as the command line does.
pub fn with_slashes(path: impl AsRef<Path>) -> String {
    path.as_ref().display().to_string().replace(std::path::MAIN_SEPARATOR, "/")
}

/// Returns the text of a file.
pub fn read_text(file: impl AsRef<Path>) -> String {
    fs::read_to_string(&file).unwrap_or_else(|error| panic!("{:?}: {error}", file.as_ref()))
}

/// Returns the paths in `folder`.
pub fn entries(folder: impl AsRef<Path>) -> Vec<PathBuf> {
    let entries = fs::read_dir(folder).expect("a folder");
    let mut paths = Vec::from_iter(entries.map(|entry| entry.expect("an entry").path()));
    paths.sort();
    paths
}

/// Returns the names in `folder`.
pub fn file_names(folder: impl AsRef<Path>) -> Vec<String> {
    let name = |path: PathBuf| path.file_name().expect("a name").display().to_string();
    entries(folder).into_iter().map(name).collect()
}

/// Returns the paths in `folder` that have `extension`.
pub fn with_extension(folder: impl AsRef<Path>, extension: &str) -> Vec<PathBuf> {
    let has_extension = |path: &PathBuf| path.extension() == Some(extension.as_ref());
    entries(folder).into_iter().filter(has_extension).collect()
}

/// Returns the files in `folder` and its subfolders.
pub fn files_below(folder: &Path) -> Vec<PathBuf> {
    let files = |path: PathBuf| if path.is_dir() { files_below(&path) } else { vec![path] };
    entries(folder).into_iter().flat_map(files).collect()
}

/// Returns the bytes of each file in `folder` and its subfolders.
pub fn contents(folder: &Path) -> BTreeMap<PathBuf, Vec<u8>> {
    files_below(folder).iter().map(|path| (path.clone(), fs::read(path).expect("a file"))).collect()
}
