//! What a guest's shared mappings show.

use std::cell::RefCell;
use std::collections::BTreeSet;
use std::rc::Rc;

use super::{Result, unsupported};
use crate::real::MemoryFile;

/// The unit in which stores to a file on the disk are tracked.
pub(crate) const CHUNK_SIZE: usize = 16 << 10;
/// The size of memory that has no end for a mapping to exceed.
pub(crate) const UNBOUNDED: usize = 1 << 47;

/// The indices of the chunks that a guest can store to without a fault.
pub(crate) type DirtyChunks = Rc<RefCell<BTreeSet<usize>>>;

#[derive(Clone)]
pub(crate) enum Source {
    Anonymous,
    /// A System V segment, by id.
    Segment(i32),
    /// A file in `/dev/shm` or from `memfd_create`.
    Volatile,
    /// A file on the disk, by inode.
    Disk(u32, DirtyChunks),
}

/// Shared memory from an offset on.
#[derive(Clone)]
pub(crate) struct View {
    pub memory: Rc<MemoryFile>,
    pub offset: usize,
    /// Present if the view may be made writable. A file counts the clones, for its seals.
    pub write_permit: Option<Rc<()>>,
    pub source: Source,
}

impl View {
    pub fn new(memory: Rc<MemoryFile>, may_write: bool, source: Source) -> View {
        View { memory, offset: 0, write_permit: may_write.then(Rc::default), source }
    }
}

/// Returns new shared memory. A real failure would not repeat, so the guest never sees one.
pub(crate) fn allocate(length: usize) -> Result<Rc<MemoryFile>> {
    MemoryFile::new(length)
        .map_or_else(|| unsupported("more shared memory than this machine allows"), Ok)
}
