//! What a node sees of the folders above its own.
//!
//! The parent of [`FOLDER`] is the root, and most runtimes resolve `..` without asking the kernel. So
//! `../common` and `../../common` are both `/common`, and the real folder has to appear there. That
//! path also stays the same when a project moves.

use std::collections::BTreeMap;
use std::path::Path;

use splitbrain::data;

use super::FOLDER;
use super::launch::{Mounts, is_kernel_path, is_within};

/// The most `..` with which a path can leave the folder.
const MAX_LEVELS: usize = 3;
/// The real folders that are no part of a project.
const SYSTEM_PARENTS: [&str; 3] = ["/", "/usr", "/var"];
/// What need not be listed. Since `/lib` always exists, no failed lookup would show that a node needs
/// it. Node.js always looks for the others, so their absence would excuse any early crash.
const ALWAYS_VISIBLE: [&str; 3] = ["lib", "node_modules", "package.json"];
/// The paths in a node that never show anything else.
const RESERVED: [&str; 3] = [FOLDER, "/tmp", "/usr"];
/// The paths in a node that a project shares with the system.
const SHARED: [&str; 4] = ["/bin", "/lib", "/lib64", "/sbin"];

#[data(Saved)]
#[derive(Default)]
pub(crate) struct Surroundings {
    /// The real folders above the command's, nearest first.
    parents: Vec<String>,
    /// The real path for each of some paths in the node.
    pub mounts: BTreeMap<String, String>,
    /// The targets of symbolic links that no directory lists.
    pub links: BTreeMap<String, String>,
}

impl Surroundings {
    /// Finds the readable paths near the folder. A node starts in `directory`.
    pub fn new(visible: &Mounts, directory: &str) -> Surroundings {
        let mut found = Surroundings::default();
        let Some(folder) = &visible.folder else { return found };
        let parents = Path::new(folder).ancestors().skip(1).take(MAX_LEVELS);
        let parents = parents.filter_map(Path::to_str);
        let mut inner = folder.as_str();
        for parent in parents.take_while(|parent| !SYSTEM_PARENTS.contains(parent)) {
            let mut paths = Vec::from(ALWAYS_VISIBLE.map(|name| format!("{parent}/{name}")));
            paths.retain(|path| Path::new(path).exists());
            if visible.readable.iter().any(|top| top != "/" && is_within(parent, top)) {
                paths.extend(names(parent).map(|name| format!("{parent}/{name}")));
            } else {
                let is_near = |path: &&String| is_within(path, parent) && !is_within(path, inner);
                paths.extend(visible.readable.iter().filter(is_near).cloned());
            }
            for real in &paths {
                let path = &real[parent.len()..];
                let covers = |other: &String| is_within(other, path);
                let is_taken = visible.readable.iter().chain([folder]).any(covers);
                if let Some(shared) = SHARED.iter().find(|top| is_within(path, top)) {
                    found.share(shared, &format!("{parent}{shared}"), folder);
                } else if !is_reserved(path)
                    && path != directory
                    && (!is_taken || real != folder && Path::new(real).is_dir())
                {
                    found.mounts.entry(path.into()).or_insert(real.clone());
                }
            }
            found.parents.push(parent.into());
            inner = parent;
        }
        // The node must see its own writes on every path to its folder.
        for (path, real) in found.mounts.iter().filter(|(_, real)| is_within(folder, real)) {
            found.links.insert(format!("{path}{}", &folder[real.len()..]), FOLDER.into());
        }
        found
    }

    /// Shows a real folder at `path`, where the system's files can still be opened.
    fn share(&mut self, path: &str, real: &str, folder: &str) {
        let Some(real) = canonical(real).filter(|real| Path::new(real).is_dir()) else { return };
        if real == folder || self.mounts.contains_key(path) {
            return;
        }
        let system = canonical(path).unwrap_or_default();
        for name in names(&system) {
            // The dynamic linker needs folders such as `x86_64-linux-gnu`.
            if name.contains("-linux-") || !Path::new(&real).join(&name).is_dir() {
                let table = if system == path { &mut self.mounts } else { &mut self.links };
                table.insert(format!("{path}/{name}"), format!("{system}/{name}"));
            }
        }
        self.mounts.insert(path.into(), real);
    }

    /// Returns the innermost mount that has `path`: its path in the node, and its real path.
    pub fn mount_of(&self, path: &str) -> Option<(&String, &String)> {
        self.mounts.iter().rfind(|(top, _)| is_within(path, top))
    }

    /// Returns the real paths that a node may have meant by a `path` that it did not find.
    pub fn candidates(&self, path: &str) -> Vec<String> {
        // The root is also the home folder, in which runtimes look for their settings.
        let parents = self.parents.iter().filter(|_| !is_reserved(path) && !path.starts_with("/."));
        parents.map(|parent| format!("{parent}{path}")).collect()
    }
}

fn is_reserved(path: &str) -> bool {
    is_kernel_path(path) || RESERVED.iter().any(|top| is_within(path, top))
}

fn canonical(path: &str) -> Option<String> {
    Path::new(path).canonicalize().ok()?.into_os_string().into_string().ok()
}

fn names(folder: &str) -> impl Iterator<Item = String> {
    let entries = std::fs::read_dir(folder).into_iter().flatten().flatten();
    entries.filter_map(|entry| entry.file_name().into_string().ok())
}
