//! System V shared memory.

use std::rc::Rc;

use libc::*;

use super::{Objects, Stamp};
use crate::kernel::views::{self, Source, UNBOUNDED, View};
use crate::kernel::{Kernel, Result, errno};
use crate::real::MemoryFile;

/// The bit in the mode of a segment that ends with its last attachment.
const SHM_DEST: u32 = 0o1000;

pub(crate) struct Segment {
    memory: Rc<MemoryFile>,
    pub size: usize,
    pub creator: i32,
    pub last_user: i32,
    pub attached: i64,
    pub detached: i64,
}

impl Segment {
    pub fn attachments(&self) -> usize {
        Rc::strong_count(&self.memory) - 1
    }
}

impl Kernel {
    pub fn segments(&mut self) -> &mut Objects<Segment> {
        let segments = &mut self.ipc.segments;
        segments.all.retain(|_, (header, segment)| {
            header.mode & SHM_DEST == 0 || segment.attachments() > 0
        });
        segments
    }

    pub fn open_segment(&mut self, key: i32, size: usize, flags: i32) -> Result {
        let now = self.stamp();
        let create = || {
            let memory = match size {
                0 | UNBOUNDED.. => return errno(EINVAL),
                _ if flags & SHM_HUGETLB != 0 => return errno(ENOMEM),
                _ => views::allocate(size.next_multiple_of(crate::contents::PAGE_SIZE))?,
            };
            Ok(Segment {
                memory,
                size,
                creator: now.process,
                last_user: 0,
                attached: 0,
                detached: 0,
            })
        };
        self.segments().open((key, flags), now, |segment| size <= segment.size, create)
    }

    /// Returns the memory of a segment, and its size.
    pub fn view_segment(&mut self, id: i32, protection: i32) -> Result<(View, usize)> {
        let rights = [(PROT_READ, S_IRUSR), (PROT_WRITE, S_IWUSR), (PROT_EXEC, S_IXUSR)];
        let needed =
            rights.iter().filter(|(right, _)| protection & right != 0).map(|(_, bit)| bit).sum();
        let (_, segment) = self.segments().get(id, needed)?;
        Ok((
            View::new(segment.memory.clone(), needed & S_IWUSR != 0, Source::Segment(id)),
            segment.size,
        ))
    }

    pub fn note_attachment(&mut self, id: i32, is_attached: bool) -> Result<()> {
        let Stamp { process, time } = self.stamp();
        let (_, segment) = self.segments().get(id, 0)?;
        segment.last_user = process;
        *if is_attached { &mut segment.attached } else { &mut segment.detached } = time;
        Ok(())
    }

    pub fn remove_segment(&mut self, id: i32) -> Result<()> {
        let (header, _) = self.segments().get(id, 0)?;
        header.key = IPC_PRIVATE;
        header.mode |= SHM_DEST;
        Ok(())
    }
}
