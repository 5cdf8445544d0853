//! The paths of a guest. As in overlayfs, the simulated disk is an upper layer, and a file of the
//! lower layer, which is real or generated, is copied up before it changes.
//!
//! Paths are resolved here, one name at a time. The real kernel gets only paths within a mount,
//! without `..` and without links, so neither leads out.

use std::collections::BTreeMap;
use std::rc::{Rc, Weak};

use libc::*;

use super::devices::Device;
use super::{MAX_SYMLINKS, Path, ResolvedPath, Status, entry_type};
use crate::executable::FOLDER;
use crate::executable::launch::{
    KERNEL_FOLDERS, Launch, Mounts, is_kernel_path, is_within, normalize,
};
use crate::executable::registry::Lookups;
use crate::files::{Change, Inode, ROOT};
use crate::kernel::descriptors::{Id, Object};
use crate::kernel::{Kernel, Result, Stop, errno, unsupported};
use crate::real::RealFile;
use crate::refusal::Refused;
use crate::versions::Model;
use crate::wire::Effect;

/// Lower inodes are numbered from here, in the order of their first use.
const FIRST_INODE: u32 = 1 << 31;
/// The most bytes of real files that one rename copies.
const MAX_RENAMED_SIZE: usize = 1 << 30;
const DEVICE_LINKS: [(&str, &str); 4] = [
    ("/dev/fd", "/proc/self/fd"),
    ("/dev/stdin", "/proc/self/fd/0"),
    ("/dev/stdout", "/proc/self/fd/1"),
    ("/dev/stderr", "/proc/self/fd/2"),
];
const OWN_PROGRAM: &str = "/proc/self/exe";

#[derive(Clone)]
pub(super) enum Kind {
    Directory,
    Symlink(String),
    Generated(String),
    /// A file of `/proc` that changes, with its latest text.
    Current(String),
    Device(Device),
    /// A link in `/proc` that leads to a description, whatever its text says.
    Descriptor(Id, String),
    /// The end of such a link, if it has no path.
    Open(Id, Status),
    Real {
        path: String,
        size: usize,
        is_executable: bool,
        modified: Option<i64>,
    },
}

/// A file, a directory or a link of the lower layer.
pub(super) struct Entry {
    pub path: String,
    pub inode: u32,
    pub kind: Kind,
    /// Whether only its owner has access. Other differences in modes depend on the checkout.
    pub is_private: bool,
}

pub(in crate::kernel) struct Overlay {
    mounts: Mounts,
    /// What exists without a real file.
    generated: BTreeMap<String, Kind>,
    cache: BTreeMap<String, Option<Rc<Entry>>>,
    last_inode: u32,
    /// What this step has looked for.
    pub(super) lookups: Lookups,
    /// The real files that have had a shared mapping, by inode. A mapping keeps its file open.
    pub(super) shared: Vec<(u32, Weak<RealFile>)>,
    model: Model,
}

/// Where a path leads in each layer.
#[derive(Clone)]
pub(super) struct Location {
    /// The path without links. That of the root is empty.
    pub path: String,
    pub upper: Option<u32>,
    pub lower: Option<Rc<Entry>>,
}

impl Overlay {
    pub fn new(launch: &Launch, files: BTreeMap<String, String>, model: Model) -> Overlay {
        let mounts = launch.mounts.clone();
        let mut generated = BTreeMap::new();
        let leaves = mounts.readable.iter().chain(&mounts.folder).map(String::as_str);
        let leaves = leaves.chain(mounts.surroundings.mounts.keys().map(String::as_str));
        let passages = mounts.passages.iter().filter(|_| model.shows_passages());
        let leaves = leaves
            .chain(passages.map(String::as_str))
            .chain(files.keys().map(String::as_str))
            .chain(KERNEL_FOLDERS)
            .chain(["/dev/shm"]);
        let leaves = leaves.filter(|path| mounts.folder.is_none() || !is_within(path, FOLDER));
        for path in leaves.chain([&*launch.directory]).chain(mounts.folder.iter().map(|_| FOLDER)) {
            let parents = path.match_indices('/').map(|(index, _)| &path[..index]);
            let paths = parents.chain([path.trim_end_matches('/')]);
            generated.extend(paths.map(|path| (path.to_string(), Kind::Directory)));
        }
        generated.extend(files.into_iter().map(|(path, text)| (path, Kind::Generated(text))));
        if model.has_kernel_files() {
            generated
                .extend(Device::ALL.map(|device| (device.path().into(), Kind::Device(device))));
            generated
                .extend(DEVICE_LINKS.map(|(path, to)| (path.into(), Kind::Symlink(to.into()))));
            generated.extend(
                ["/run", "/sys/block", "/var", "/var/tmp"]
                    .map(|path| (path.into(), Kind::Directory)),
            );
        }
        // Virtual environments and libraries refer to the folder by its real path.
        if let Some(real) = mounts.folder.as_ref().filter(|real| !is_within(real, FOLDER)) {
            generated.insert(real.clone(), Kind::Symlink(FOLDER.into()));
        }
        Overlay {
            mounts,
            generated,
            cache: BTreeMap::new(),
            last_inode: FIRST_INODE,
            lookups: Lookups::default(),
            shared: Vec::new(),
            model,
        }
    }

    /// Returns what the step has looked for.
    pub fn finish_step(&mut self) -> Lookups {
        std::mem::take(&mut self.lookups)
    }

    /// Looks up a path whose parent is a directory of the lower layer.
    pub(super) fn entry(&mut self, path: &str) -> Option<Rc<Entry>> {
        if let Some(known) = self.cache.get(path) {
            return known.clone();
        }
        let generated = self.generated.get(path).cloned();
        let real =
            matches!(generated, None | Some(Kind::Directory)).then(|| self.inspect(path)).flatten();
        let found = real.or(generated.map(|kind| (kind, false)));
        self.last_inode += u32::from(found.is_some());
        let entry = found.map(|(kind, is_private)| {
            Rc::new(Entry { path: path.into(), inode: self.last_inode, kind, is_private })
        });
        self.cache.insert(path.into(), entry.clone());
        entry
    }

    /// Returns the kind of a real path, and whether it is private.
    fn inspect(&self, path: &str) -> Option<(Kind, bool)> {
        if let Some(target) = self.mounts.surroundings.links.get(path) {
            return Some((Kind::Symlink(target.clone()), false));
        }
        let real = self.mounts.real_path(path)?;
        let status = RealFile::status(&real)?;
        let is_private =
            self.model.stores_attributes() && status.st_mode & (S_IRWXG | S_IRWXO) == 0;
        let kind = match status.st_mode & S_IFMT {
            S_IFDIR => Some(Kind::Directory),
            S_IFREG => Some(Kind::Real {
                path: real,
                size: status.st_size as usize,
                is_executable: status.st_mode & S_IXUSR != 0,
                // Python and the JVM compare it with the time in their caches.
                modified: (!self.mounts.is_source(path)).then_some(status.st_mtime),
            }),
            S_IFLNK => {
                let mut target = RealFile::link_target(&real)?;
                // The folder has another parent in the node.
                if real != path && target.starts_with("..") {
                    target = normalize(&format!("{real}/../{target}"));
                }
                Some(Kind::Symlink(self.mounts.node_path(&target)))
            }
            // Devices, sockets and pipes would be a way out.
            _ => None,
        };
        Some((kind?, is_private))
    }

    /// Returns the names in a directory of the lower layer, with their types.
    pub(super) fn list(&mut self, directory: &str) -> BTreeMap<String, u8> {
        let prefix = format!("{directory}/");
        let real = self.mounts.real_path(directory).and_then(|real| RealFile::list(&real));
        let mut names = real.unwrap_or_default();
        let generated = self.generated.keys().filter_map(|path| path.strip_prefix(&prefix));
        let generated = generated.filter(|name| !name.is_empty() && !name.contains('/'));
        names.extend(generated.map(|name| (name.to_string(), DT_UNKNOWN)));
        names.retain(|name, kind| {
            let path = format!("{prefix}{name}");
            if matches!(*kind, DT_REG | DT_DIR | DT_LNK) {
                return self.mounts.real_path(&path).is_some();
            }
            self.entry(&path).map(|entry| *kind = entry_type(entry.status().kind)).is_some()
        });
        names
    }

    pub fn is_listed(&self, path: &str) -> bool {
        self.mounts.real_path(path).is_some() || is_within(path, FOLDER)
    }
}

impl Location {
    fn exists(&self) -> bool {
        self.upper.is_some() || self.lower.is_some()
    }

    fn has_lower_directory(&self) -> bool {
        self.lower.as_ref().is_some_and(|entry| matches!(entry.kind, Kind::Directory))
    }
}

impl Kernel {
    /// Returns the path of a directory descriptor, or of the working directory.
    fn base_path(&mut self, base: i32) -> Result<String> {
        if base == AT_FDCWD {
            return Ok(self.process().directory.clone());
        }
        match &self.table.get(self.table.id(base)?).object {
            Object::Lower(open) => Ok(open.entry.path.clone()),
            Object::File(file) => self.path_to(file.inode),
            _ => errno(ENOTDIR),
        }
    }

    fn is_directory_at(&self, location: &Location) -> bool {
        location.upper.map_or(location.has_lower_directory(), |inode| self.is_directory(inode))
    }

    fn child_location(&mut self, parent: &Location, name: &str) -> Location {
        let path = format!("{}/{name}", parent.path);
        let upper = parent.upper.and_then(|directory| self.fs.image.child(directory, name));
        let lower = if self.fs.image.has_whiteout(&path) {
            None
        } else if self.has_kernel_files() && path.starts_with("/proc/") {
            self.proc_entry(&path).or_else(|| self.guest().overlay.entry(&path))
        } else if path == OWN_PROGRAM {
            let kind = Kind::Symlink(self.process().program.clone());
            Some(Rc::new(Entry { path: path.clone(), inode: FIRST_INODE, kind, is_private: false }))
        } else {
            parent.has_lower_directory().then(|| self.guest().overlay.entry(&path)).flatten()
        };
        Location { path, upper, lower }
    }

    /// Resolves a path, and returns its ancestors and its end. Only the end may be missing.
    fn descend(
        &mut self,
        (base, path): Path<'_>,
        follows: bool,
    ) -> Result<(Vec<Location>, Location)> {
        let mut rest = match path {
            "" => return errno(ENOENT),
            _ if path.starts_with('/') => path.to_string(),
            _ => format!("{}/{path}", self.base_path(base)?),
        };
        let lower = self.guest().overlay.entry("");
        let root = Location { path: String::new(), upper: Some(ROOT), lower };
        'links: for _ in 0..=MAX_SYMLINKS {
            let mut ancestors = Vec::new();
            let mut current = root.clone();
            let names = Vec::from_iter(rest.split('/').filter(|name| !name.is_empty()));
            for (index, name) in names.iter().enumerate() {
                if !self.is_directory_at(&current) {
                    return errno(if current.exists() { ENOTDIR } else { ENOENT });
                }
                if *name == ".." {
                    current = ancestors.pop().unwrap_or(current);
                } else if *name != "." {
                    let child = self.child_location(&current, name);
                    let after = || names[index + 1..].join("/");
                    if !child.exists() {
                        self.note_missing(normalize(&format!("{}/{}", child.path, after())));
                    } else if let Some(Entry { kind: Kind::Descriptor(id, _), .. }) =
                        child.lower.as_deref()
                        && follows
                        && index + 1 == names.len()
                        && let end = self.location_of(*id)
                        && end.lower.as_ref().is_none_or(|entry| entry.is_special())
                    {
                        return Ok((Vec::new(), end));
                    } else if let Some(target) = self.link_at(&child)
                        && (follows || index + 1 < names.len())
                    {
                        let start = if target.starts_with('/') { "" } else { &current.path };
                        rest = format!("{start}/{target}/{}", after());
                        continue 'links;
                    }
                    ancestors.push(std::mem::replace(&mut current, child));
                }
            }
            if path.ends_with('/') && current.exists() && !self.is_directory_at(&current) {
                return errno(ENOTDIR);
            }
            return Ok((ancestors, current));
        }
        errno(ELOOP)
    }

    fn note_missing(&mut self, mut path: String) {
        // Every unsuccessful search of the default `PATH` comes by this folder.
        if let Some(name) = path.strip_prefix("/usr/bin/").filter(|name| !name.contains('/')) {
            self.guest().overlay.lookups.missing_programs.insert(name.into());
        }
        if self.has_kernel_files() && path.starts_with("/proc/") {
            path = path.replacen(
                &format!("/proc/{}/", self.threads.current().process),
                "/proc/self/",
                1,
            );
        }
        if !self.guest().overlay.is_listed(&path) {
            for near in self.guest().overlay.mounts.surroundings.candidates(&path) {
                self.note_refusal(Refused::Path(near));
            }
            self.note_refusal(Refused::Path(path));
        }
    }

    /// Returns what a description refers to.
    pub(super) fn location_of(&self, id: Id) -> Location {
        let (path, upper) = (self.description_path(id), self.disk_inode(id));
        let lower = match &self.table.get(id).object {
            Object::Lower(file) => Some(file.entry.clone()),
            _ if upper.is_some() => None,
            object => {
                let open = Kind::Open(id, self.description_status(id));
                let kind = Device::of(object).map_or(open, Kind::Device);
                Some(Rc::new(Entry {
                    path: path.clone(),
                    inode: FIRST_INODE,
                    kind,
                    is_private: false,
                }))
            }
        };
        Location { path, upper, lower }
    }

    pub(super) fn link_at<'a>(&'a self, location: &'a Location) -> Option<&'a str> {
        match (location.upper, location.lower.as_deref()) {
            (Some(inode), _) => self.link_target(inode),
            (
                None,
                Some(Entry { kind: Kind::Symlink(target) | Kind::Descriptor(_, target), .. }),
            ) => Some(target),
            (None, _) => None,
        }
    }

    /// Resolves a path that has to exist.
    pub(super) fn locate(&mut self, path: Path<'_>, follows: bool) -> Result<Location> {
        let (_, location) = self.descend(path, follows || path.1.ends_with('/'))?;
        if location.exists() { Ok(location) } else { errno(ENOENT) }
    }

    /// Returns the lower entry that a reader of `path` sees, or `None` if the simulated disk has
    /// the answer. A directory of both layers counts as lower.
    pub(super) fn lower_entry(
        &mut self,
        path: Path<'_>,
        follows: bool,
    ) -> Result<Option<Rc<Entry>>> {
        if !self.has_guest() {
            return Ok(None);
        }
        let location = self.locate(path, follows)?;
        let is_merged = location.has_lower_directory() && self.is_directory_at(&location);
        Ok(location.lower.filter(|_| location.upper.is_none() || is_merged))
    }

    /// Copies what exists of a path to the simulated disk, and resolves it there.
    pub(super) fn copy_up(&mut self, path: Path<'_>, follows: bool) -> Result<ResolvedPath> {
        let (ancestors, end) = self.descend(path, follows)?;
        if ancestors.is_empty() {
            // It is the root, or a descriptor has led to it.
            return Ok(ResolvedPath {
                name: None,
                inode: Some(end.upper.ok_or(Stop::Errno(EXDEV))?),
            });
        }
        let is_input = self.model.has_coherent_files() && end.upper.is_some();
        let is_volatile = self.model.has_volatile_files() && is_within(&end.path, "/dev/shm");
        if is_kernel_path(&end.path) && !is_input && !is_volatile {
            if end.path == "/dev/ptmx" {
                return unsupported("a pseudo-terminal");
            }
            if self.has_kernel_files() {
                return errno(if end.path == "/dev/tty" { ENXIO } else { EACCES });
            }
            // Shells look for a terminal, and runtimes try to tune the kernel.
            if end.path == "/dev/tty" || !is_within(&end.path, "/dev") {
                return errno(EACCES);
            }
            return unsupported(format!("a write to {}", end.path));
        }
        for location in ancestors.iter().chain([&end]).filter(|location| location.upper.is_none()) {
            let Some(entry) = &location.lower else { continue };
            let content = match &entry.kind {
                Kind::Directory => Inode::Directory(BTreeMap::new()),
                Kind::Symlink(target) => Inode::Symlink(target.clone()),
                _ => Inode::File { contents: self.read_entry(entry)?, read_only: false },
            };
            let resolved = self.walk_path(ROOT, &location.path, false, &mut 0)?;
            let name = resolved.name.expect("the root is in the upper layer");
            let (inode, changes) = self.creation(name, content, entry.status().attributes);
            changes.iter().for_each(|change| self.fs.image.apply(change));
            self.report(Effect::CopyUp(changes));
            if self.model.has_coherent_files() && !self.is_directory(inode) {
                self.fs.originals.insert(inode, entry.inode);
                self.redirect_readers(entry, inode)?;
            }
        }
        self.walk_path(ROOT, &end.path, false, &mut 0)
    }

    /// Replaces a real path with its copy, which can then be removed or renamed like any other.
    /// A directory that has entries is copied with them, unless there is an `error` for that case.
    pub(super) fn detach(&mut self, path: Path<'_>, error: Option<i32>) -> Result<()> {
        let location = self.has_guest().then(|| self.locate(path, false)).transpose()?;
        let Some(top @ Location { lower: Some(_), .. }) = location else { return Ok(()) };
        if top.path.is_empty() || is_kernel_path(&top.path) {
            return errno(if top.path.is_empty() { EBUSY } else { EACCES });
        }
        let (mut entries, mut stack) = (Vec::new(), vec![top.clone()]);
        while let Some(location) = stack.pop() {
            let Some(entry) = location.lower.clone() else { continue };
            if location.has_lower_directory() && self.is_directory_at(&location) {
                for (name, _) in self.merged_names(&entry)? {
                    if name != "." && name != ".." {
                        error.map_or(Ok(()), errno)?;
                        stack.push(self.child_location(&location, &name));
                    }
                }
            }
            entries.push(entry);
        }
        if entries.iter().map(|entry| entry.status().size).sum::<usize>() > MAX_RENAMED_SIZE {
            return unsupported(format!(
                "a copy of the real path {}, which exceeds 1 GiB",
                top.path
            ));
        }
        for entry in entries {
            let copy = self.copy_up((AT_FDCWD, &entry.path), false)?.existing()?;
            self.redirect_readers(&entry, copy)?;
        }
        let whiteout = Change::Whiteout(top.path);
        self.fs.image.apply(&whiteout);
        self.report(Effect::CopyUp(vec![whiteout]));
        Ok(())
    }

    /// Handles a guest's `chdir` and `fchdir`.
    pub(super) fn enter_directory(&mut self, path: Path<'_>) -> Result {
        let location = self.locate(path, true)?;
        self.is_directory_at(&location).then_some(()).ok_or(Stop::Errno(ENOTDIR))?;
        self.process().directory = normalize(&location.path);
        Ok(0)
    }
}
