//! Reads the real mappings of this process from `/proc`, without allocating.

use std::ffi::CStr;
use std::io::Read;
use std::ops::Range;

use libc::*;

use crate::contents::{PAGE_SIZE, blocks};
use crate::sys::filter::{OPEN_FLAGS, RealFd, real_syscall};
use crate::sys::guest::pages::{ENTRIES_PER_READ, ENTRY_SIZE, is_private};

const MAX_MAPPINGS: usize = 1024;
const MAX_TEXT: usize = 128 * MAX_MAPPINGS;

/// A private mapping.
#[derive(Clone, Copy)]
pub(super) struct Mapping {
    pub start: usize,
    pub end: usize,
    pub protection: i32,
    /// The device and the inode of the file, and the address of its offset 0. Otherwise zeros.
    file: [usize; 4],
}

impl Mapping {
    fn parse(line: &str) -> Option<Mapping> {
        let hex = |text| usize::from_str_radix(text, 16).ok();
        let mut fields = line.split([' ', ':']);
        let (start, end) = fields.next()?.split_once('-')?;
        let (start, end) = (hex(start)?, hex(end)?);
        let rights =
            fields.next()?.strip_suffix('p')?.bytes().zip([PROT_READ, PROT_WRITE, PROT_EXEC]);
        let protection = rights.filter(|(letter, _)| *letter != b'-').map(|(_, bit)| bit).sum();
        let [offset, major, minor] = [(); 3].map(|()| hex(fields.next()?));
        let file = match fields.next()?.parse().ok()? {
            0 => [0; 4],
            inode => [major?, minor?, inode, start.wrapping_sub(offset?)],
        };
        Some(Mapping { start, end, protection, file })
    }

    pub fn range(&self) -> Range<usize> {
        self.start..self.end
    }

    pub fn allows(&self, access: i32) -> bool {
        self.protection & access != 0
    }

    pub fn is_anonymous(&self) -> bool {
        self.file == [0; 4]
    }

    pub fn includes(&self, other: &Mapping) -> bool {
        self.start <= other.start
            && other.end <= self.end
            && (self.protection, self.file) == (other.protection, other.file)
    }
}

/// Mappings in the order of their addresses. All zeros is an empty list.
pub(super) struct Mappings {
    count: usize,
    list: [Mapping; MAX_MAPPINGS],
    text: [u8; MAX_TEXT],
}

impl Mappings {
    /// Reads all but the vDSO and those in `except`. Fails if one is shared, or there are too many.
    pub fn read(&mut self, except: Range<usize>) -> Option<()> {
        let mut file = ProcFile::open(c"/proc/self/maps")?;
        let mut length = 0;
        while let count @ 1.. = file.0.read(&mut self.text[length..]).ok()? {
            length += count;
        }
        self.count = 0;
        for line in str::from_utf8(&self.text[..length]).ok()?.lines() {
            let mapping = Mapping::parse(line)?;
            let is_vdso = mapping.is_anonymous() && line.contains(" [v");
            if !is_vdso && !except.contains(&mapping.start) {
                *self.list.get_mut(self.count)? = mapping;
                self.count += 1;
            }
        }
        (length < MAX_TEXT).then_some(())
    }

    pub fn all(&self) -> &[Mapping] {
        &self.list[..self.count]
    }

    pub fn overlapping(&self, range: Range<usize>) -> impl Iterator<Item = &Mapping> {
        let first = self.all().partition_point(|mapping| mapping.end <= range.start);
        self.all()[first..].iter().take_while(move |mapping| mapping.start < range.end)
    }
}

/// Unlike a `RealFile`, it leaves no record in the memory that is being saved or restored.
struct ProcFile(RealFd);

impl ProcFile {
    fn open(path: &CStr) -> Option<ProcFile> {
        // SAFETY: the path ends with a NUL.
        let fd = unsafe { real_syscall(SYS_open, [path.as_ptr() as usize, OPEN_FLAGS as usize]) };
        (fd >= 0).then(|| ProcFile(RealFd(fd as i32)))
    }
}

impl Drop for ProcFile {
    fn drop(&mut self) {
        self.0.close();
    }
}

/// Visits the address of each page that may differ from a new mapping, until a visit fails.
pub(super) fn for_each_private_page<'a>(
    mappings: impl Iterator<Item = &'a Mapping>,
    mut visit: impl FnMut(&Mapping, usize) -> Option<()>,
) -> Option<()> {
    let file = ProcFile::open(c"/proc/self/pagemap")?;
    let mut entries = [[0; ENTRY_SIZE]; ENTRIES_PER_READ];
    for mapping in mappings {
        for pages in blocks(mapping.start / PAGE_SIZE..mapping.end / PAGE_SIZE, ENTRIES_PER_READ) {
            let bytes = entries[..pages.len()].as_flattened_mut();
            if file.0.read_at(bytes, pages.start * ENTRY_SIZE) != Ok(bytes.len()) {
                return None;
            }
            for (page, _) in pages.zip(&entries).filter(|(_, entry)| is_private(entry)) {
                visit(mapping, page * PAGE_SIZE)?;
            }
        }
    }
    Some(())
}
