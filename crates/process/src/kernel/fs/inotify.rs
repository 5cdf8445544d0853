//! `inotify`. An event of a file is also reported to each directory that names it.

use std::collections::{BTreeMap, VecDeque};

use libc::*;

use super::{Path, encoding};
use crate::files::Change;
use crate::kernel::descriptors::{Id, Object};
use crate::kernel::{Kernel, Result, Stop, errno, unsupported};

/// The default of `fs.inotify.max_queued_events`.
const MAX_EVENTS: usize = 16_384;
const HEADER_SIZE: usize = size_of::<inotify_event>();

#[derive(Default)]
pub(in crate::kernel) struct Inotify {
    /// The number and the mask of each watch, by inode.
    watches: BTreeMap<u32, (i32, u32)>,
    last_watch: i32,
    events: VecDeque<Vec<u8>>,
}

impl Inotify {
    pub fn unread(&self) -> usize {
        self.events.iter().map(Vec::len).sum()
    }

    fn queue(&mut self, watch: i32, mask: u32, cookie: u32, name: &str) {
        if self.events.len() >= MAX_EVENTS && mask != IN_Q_OVERFLOW {
            return self.queue(-1, IN_Q_OVERFLOW, 0, "");
        }
        let mut name = encoding::encode(name);
        name.resize((name.len() + usize::from(!name.is_empty())).next_multiple_of(HEADER_SIZE), 0);
        let header = [watch as u32, mask, cookie, name.len() as u32].map(u32::to_ne_bytes);
        let event = [header.as_flattened(), &name].concat();
        if self.events.back() != Some(&event) {
            self.events.push_back(event);
        }
    }

    fn remove(&mut self, inode: u32) {
        if let Some((watch, _)) = self.watches.remove(&inode) {
            self.queue(watch, IN_IGNORED, 0, "");
        }
    }

    pub fn read(&mut self, buffer: &mut [u8]) -> Result {
        let mut used = 0;
        while let Some(event) = self.events.front()
            && let Some(room) = buffer[used..].get_mut(..event.len())
        {
            room.copy_from_slice(event);
            used += event.len();
            self.events.pop_front();
        }
        match used {
            0 => errno(if self.events.is_empty() { EAGAIN } else { EINVAL }),
            _ => Ok(used),
        }
    }
}

impl Kernel {
    pub fn open_inotify(&mut self, flags: i32) -> usize {
        self.table.open(Object::Inotify(Box::default()), O_RDONLY | flags & O_NONBLOCK)
    }

    fn inotify(&mut self, id: Id) -> Result<&mut Inotify> {
        match self.table.descriptions[id].as_mut().map(|description| &mut description.object) {
            Some(Object::Inotify(inotify)) => Ok(inotify),
            _ => errno(EINVAL),
        }
    }

    pub fn add_watch(&mut self, fd: i32, path: Path<'_>, mask: u32) -> Result {
        let id = self.table.id(fd)?;
        self.inotify(id)?;
        if mask == 0 || !mask & (IN_MASK_ADD | IN_MASK_CREATE) == 0 {
            return errno(EINVAL);
        }
        let flags = if mask & IN_DONT_FOLLOW == 0 { 0 } else { AT_SYMLINK_NOFOLLOW };
        if self.status(path, flags)?.kind != S_IFDIR && mask & IN_ONLYDIR != 0 {
            return errno(ENOTDIR);
        }
        let Ok(Some(inode)) = self.stored_inode(path, flags) else {
            return unsupported(format!("an `inotify` watch on {}", path.1));
        };
        self.fs.is_watched = true;
        let Inotify { watches, last_watch, .. } = self.inotify(id)?;
        if mask & IN_MASK_CREATE != 0 && watches.contains_key(&inode) {
            return errno(EEXIST);
        }
        let (watch, old) = watches.entry(inode).or_insert_with(|| {
            *last_watch += 1;
            (*last_watch, 0)
        });
        *old = if mask & IN_MASK_ADD == 0 { mask } else { *old | mask };
        Ok(*watch as usize)
    }

    pub fn remove_watch(&mut self, fd: i32, watch: i32) -> Result {
        let id = self.table.id(fd)?;
        let inotify = self.inotify(id)?;
        let found = inotify.watches.iter().find(|(_, (number, _))| *number == watch);
        inotify.remove(*found.ok_or(Stop::Errno(EINVAL))?.0);
        self.wake(id, EPOLLIN);
        Ok(0)
    }

    /// Reports an event to the watches of `inode`.
    fn notify_watches(&mut self, inode: u32, event: u32, cookie: u32, name: &str) {
        for id in 0..self.table.descriptions.len() {
            let Ok(inotify) = self.inotify(id) else { continue };
            let Some(&(watch, mask)) = inotify.watches.get(&inode) else { continue };
            if event & mask & IN_ALL_EVENTS != 0 {
                inotify.queue(watch, event, cookie, name);
            } else if event != IN_DELETE_SELF {
                continue;
            }
            if event == IN_DELETE_SELF || mask & IN_ONESHOT != 0 {
                inotify.remove(inode);
            }
            self.wake(id, EPOLLIN);
        }
    }

    fn directory_flag(&self, inode: u32) -> u32 {
        if self.is_directory(inode) { IN_ISDIR } else { 0 }
    }

    pub(super) fn notify_inode(&mut self, inode: u32, event: u32) {
        if self.fs.is_watched {
            let event = event | self.directory_flag(inode);
            let names = self.fs.image.names(inode).map(|(parent, name)| (parent, name.to_string()));
            for (watched, name) in Vec::from_iter(names.chain([(inode, String::new())])) {
                self.notify_watches(watched, event, 0, &name);
            }
        }
    }

    pub(in crate::kernel) fn notify_description(&mut self, id: Id, event: u32) {
        if !self.fs.is_watched || self.table.get(id).flags & O_PATH != 0 {
            return;
        }
        if let Some(inode) = self.disk_inode(id) {
            self.notify_inode(inode, event);
            if event & IN_CLOSE != 0 {
                self.notify_if_gone(inode, Some(id));
            }
        } else if let Object::Lower(file) = &self.table.get(id).object
            && let entry = file.entry.clone()
            && let Some((parent, name)) = entry.path.rsplit_once('/')
            && let Some(parent) = self.fs.image.find(parent)
        {
            let flag = if entry.status().kind == S_IFDIR { IN_ISDIR } else { 0 };
            self.notify_watches(parent, event | flag, 0, name);
        }
    }

    /// Ends the watches of an inode that has no name, and no description but the `closing` one.
    fn notify_if_gone(&mut self, inode: u32, closing: Option<Id>) {
        let is_open = self.table.descriptions.iter().enumerate().any(|(id, description)| {
            description.is_some() && Some(id) != closing && self.disk_inode(id) == Some(inode)
        });
        if !is_open && self.fs.image.path(inode).is_none() {
            self.notify_watches(inode, IN_DELETE_SELF, 0, "");
        }
    }

    /// Reports a change that has been applied. Its last name had the inode `old`.
    pub(super) fn notify_change(&mut self, change: &Change, old: Option<u32>) {
        if !self.fs.is_watched {
            return;
        }
        let unlink = |kernel: &mut Kernel, inode| {
            if !kernel.is_directory(inode) {
                kernel.notify_watches(inode, IN_ATTRIB, 0, "");
            }
            kernel.notify_if_gone(inode, None);
        };
        let mut moves = Vec::new();
        match (change, old) {
            (Change::Relink { remove: Some(from), add: Some((to, inode)) }, _) => {
                moves.push((from, to, *inode));
            }
            (Change::Exchange([first, second]), _) => {
                moves.extend([(&first.0, &second.0, second.1), (&second.0, &first.0, first.1)]);
            }
            (Change::Relink { remove: Some((parent, name)), .. }, Some(inode)) => {
                unlink(self, inode);
                self.notify_watches(*parent, IN_DELETE | self.directory_flag(inode), 0, name);
            }
            (Change::Relink { add: Some(((parent, name), inode)), .. }, _) => {
                self.notify_watches(*inode, IN_ATTRIB, 0, "");
                self.notify_watches(*parent, IN_CREATE | self.directory_flag(*inode), 0, name);
            }
            (Change::Extended { inode, .. }, _) => self.notify_inode(*inode, IN_ATTRIB),
            _ => {}
        }
        for &(from, to, inode) in &moves {
            self.fs.moves += 1;
            let flag = self.directory_flag(inode);
            self.notify_watches(from.0, IN_MOVED_FROM | flag, self.fs.moves, &from.1);
            self.notify_watches(to.0, IN_MOVED_TO | flag, self.fs.moves, &to.1);
            self.notify_watches(inode, IN_MOVE_SELF, 0, "");
        }
        if let ([_], Some(replaced)) = (&moves[..], old) {
            unlink(self, replaced);
        }
    }
}
