//! A resolved command, as a node receives it.

use std::collections::{BTreeMap, BTreeSet};

use splitbrain::data;

use super::surroundings::Surroundings;
use super::{CommandLine, FOLDER, registry};

/// The folders whose real contents no node sees, even if they are listed.
pub(crate) const KERNEL_FOLDERS: [&str; 3] = ["/dev", "/proc", "/sys"];

#[data(Saved)]
pub(crate) struct Launch {
    /// Differs for each resolution, so that no cached step outlives a change to the files.
    pub id: registry::Id,
    pub line: CommandLine,
    /// The path of the program in the node, and its arguments.
    pub arguments: Vec<String>,
    pub environment: BTreeMap<String, String>,
    /// The environment in the kernel models before V3, which find fewer programs.
    pub earlier_environment: BTreeMap<String, String>,
    pub directory: String,
    pub mounts: Mounts,
    pub traces_calls: bool,
}

/// The real files that a node sees. No path leads through a symbolic link.
#[data(Saved)]
#[derive(Default)]
pub(crate) struct Mounts {
    /// The real path of [`FOLDER`].
    pub folder: Option<String>,
    /// The paths in the node that are left out of that folder.
    pub hidden: Vec<String>,
    /// The files, folders and links that appear at their own paths.
    pub readable: BTreeSet<String>,
    /// The folders that a path to those enters and leaves with `..`. They exist, but may be empty.
    pub passages: BTreeSet<String>,
    /// What the kernel models before V3 do not show.
    pub surroundings: Surroundings,
}

impl Mounts {
    /// Adds what another command of the same folder sees.
    pub fn include(&mut self, other: &Mounts) {
        self.readable.extend(other.readable.iter().cloned());
        self.passages.extend(other.passages.iter().cloned());
        self.surroundings.mounts.extend(other.surroundings.mounts.clone());
        self.surroundings.links.extend(other.surroundings.links.clone());
    }

    /// Returns the real path for a path in the node, which must have no `..` and no link before
    /// its last name.
    pub fn real_path(&self, path: &str) -> Option<String> {
        let is_hidden = self.hidden.iter().any(|hidden| is_within(path, hidden))
            || path.ends_with("/__pycache__") && self.is_source(path);
        let real = match &self.folder {
            _ if is_hidden => return None,
            Some(folder) if is_within(path, FOLDER) => {
                normalize(&format!("{folder}{}", &path[FOLDER.len()..]))
            }
            _ => match self.surrounding_mount(path) {
                Some((top, real)) => format!("{real}{}", &path[top.len()..]),
                None if self.readable.iter().any(|top| is_within(path, top)) => path.to_string(),
                None => return None,
            },
        };
        (!is_kernel_path(&real)).then_some(real)
    }

    /// Returns the mount of the surroundings that has `path`, unless a readable path within it does.
    fn surrounding_mount(&self, path: &str) -> Option<(&String, &String)> {
        self.surroundings.mount_of(path).filter(|(mount, _)| {
            !self.readable.iter().any(|top| top.len() > mount.len() && is_within(path, top))
        })
    }

    /// Returns whether a path belongs to the user's own files, whose timestamps and cached bytecode
    /// differ between checkouts. Installed packages keep both, or Python would compile them again.
    pub fn is_source(&self, path: &str) -> bool {
        let is_near = self.surrounding_mount(path).is_some_and(|(top, real)| top != real);
        (is_near || is_within(path, FOLDER)) && !path.contains("/site-packages/")
    }

    /// Returns the path in the node for an absolute real path.
    pub fn node_path(&self, real: &str) -> String {
        match &self.folder {
            Some(folder) if is_within(real, folder) => {
                format!("{FOLDER}{}", &real[folder.trim_end_matches('/').len()..])
            }
            _ => real.to_string(),
        }
    }
}

pub(crate) fn is_kernel_path(path: &str) -> bool {
    KERNEL_FOLDERS.iter().any(|top| is_within(path, top))
}

/// Returns whether `path` is `top` or lies below it.
pub(crate) fn is_within(path: &str, top: &str) -> bool {
    let rest = path.strip_prefix(top.trim_end_matches('/'));
    rest.is_some_and(|rest| rest.is_empty() || rest.starts_with('/'))
}

/// Removes `.`, `..` and repeated slashes from an absolute path, without regard to links.
pub(crate) fn normalize(path: &str) -> String {
    let mut names = Vec::new();
    for name in path.split('/').filter(|name| !["", "."].contains(name)) {
        if name == ".." {
            names.pop();
        } else {
            names.push(name);
        }
    }
    format!("/{}", names.join("/"))
}
