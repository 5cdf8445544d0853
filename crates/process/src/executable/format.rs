//! Reads the two formats that `execve` accepts: scripts and ELF files.

use object::elf::*;
use object::{LittleEndian as LE, pod};

use crate::contents::PAGE_SIZE;

/// The longest chain of scripts and their interpreters, as on Linux.
pub(crate) const MAX_INTERPRETERS: usize = 6;
/// The number of bytes in which Linux looks for a `#!` line.
const HEAD_SIZE: usize = 256;
/// The type and the name of the note with Go's build id, and the start of Go's data.
const GO_NOTE: &[u8] = b"\x04\0\0\0Go\0\0";
const GO_INFO: &[u8] = b"\xff Go buildinf:";
const MAX_TABLE_SIZE: usize = 1 << 16;
const MAX_ADDRESS: u64 = 1 << 40;

/// Returns up to a number of bytes (the second argument) from an offset (the first).
pub(crate) type ReadAt<'a> = &'a dyn Fn(usize, usize) -> Vec<u8>;

pub(crate) enum Format {
    /// The interpreter, and its argument if there is one.
    Script(Vec<String>),
    Elf(Elf),
}

pub(crate) struct Elf {
    pub is_relocatable: bool,
    pub is_go: bool,
    pub has_executable_stack: bool,
    pub alignment: usize,
    pub entry: usize,
    /// The offset of the program headers in the file.
    pub headers: usize,
    pub segments: Vec<Segment>,
    pub interpreter: Option<String>,
}

pub(crate) struct Segment {
    kind: u32,
    pub flags: u32,
    pub offset: usize,
    pub address: usize,
    pub file_size: usize,
    pub memory_size: usize,
}

impl Format {
    pub fn parse(read: ReadAt<'_>) -> Option<Format> {
        const BLANKS: [char; 2] = [' ', '\t'];
        let head = read(0, HEAD_SIZE);
        let Some(script) = head.strip_prefix(b"#!") else {
            return Elf::parse(&head, read).map(Format::Elf);
        };
        let line = String::from_utf8_lossy(script.split(|byte| b"\n\0".contains(byte)).next()?);
        let words = line.trim_matches(BLANKS).splitn(2, BLANKS);
        Some(Format::Script(words.map(|word| word.trim_matches(BLANKS).to_string()).collect()))
    }
}

impl Elf {
    fn parse(head: &[u8], read: ReadAt<'_>) -> Option<Elf> {
        let (header, _) = pod::from_bytes::<FileHeader64<LE>>(head).ok()?;
        let is_native = header.e_ident.magic == ELFMAG
            && header.e_ident.class == ELFCLASS64
            && header.e_ident.data == ELFDATA2LSB
            && usize::from(header.e_phentsize.get(LE)) == size_of::<ProgramHeader64<LE>>()
            && header.e_machine.get(LE) == EM_X86_64;
        if !is_native || ![ET_EXEC, ET_DYN].contains(&header.e_type.get(LE)) {
            return None;
        }
        let headers = header.e_phoff.get(LE) as usize;
        let count = header.e_phnum.get(LE).into();
        let table = read(headers, count * size_of::<ProgramHeader64<LE>>());
        let (table, _) = pod::slice_from_bytes::<ProgramHeader64<LE>>(&table, count).ok()?;
        let segments = Vec::from_iter(table.iter().map(|header| Segment {
            kind: header.p_type.get(LE),
            flags: header.p_flags.get(LE),
            offset: header.p_offset.get(LE) as usize,
            address: header.p_vaddr.get(LE) as usize,
            file_size: header.p_filesz.get(LE) as usize,
            memory_size: header.p_memsz.get(LE) as usize,
        }));
        let interpreter = segments.iter().find(|segment| segment.kind == PT_INTERP);
        let elf = Elf {
            is_go: read(0, PAGE_SIZE).windows(GO_NOTE.len()).any(|bytes| bytes == GO_NOTE)
                || segments.iter().any(|segment| read(segment.offset, GO_INFO.len()) == GO_INFO),
            has_executable_stack: segments
                .iter()
                .any(|segment| segment.kind == PT_GNU_STACK && segment.flags & PF_X != 0),
            alignment: table
                .iter()
                .map(|header| header.p_align.get(LE).min(MAX_ADDRESS) as usize)
                .fold(PAGE_SIZE, usize::max)
                .checked_next_power_of_two()?,
            is_relocatable: header.e_type.get(LE) == ET_DYN,
            entry: header.e_entry.get(LE) as usize,
            headers,
            interpreter: interpreter.map(|segment| read_string(read, segment.offset)),
            segments,
        };
        let is_valid = elf.loads().all(|segment| segment.is_loadable(read))
            && elf.loads().any(|segment| segment.contains(elf.entry));
        is_valid.then_some(elf)
    }

    pub fn loads(&self) -> impl Iterator<Item = &Segment> {
        self.segments.iter().filter(|segment| segment.kind == PT_LOAD && segment.memory_size > 0)
    }

    /// Returns the offsets of the function that contains `offset`, if the unwind tables list one.
    #[cfg(supported)]
    pub fn function_at(&self, read: ReadAt<'_>, offset: usize) -> Option<std::ops::Range<usize>> {
        /// The version and the encodings with which linkers start `.eh_frame_hdr`.
        const HEADER: [u8; 4] = [1, 0x1b, 0x03, 0x3b];
        let word = |address: usize| {
            let segment = self.loads().find(|segment| segment.contains(address))?;
            <[u8; 4]>::try_from(read(address - segment.address + segment.offset, 4)).ok()
        };
        let relative = |base: usize, address: usize| {
            base.checked_add_signed(i32::from_le_bytes(word(address)?) as isize)
        };
        let code = self.loads().find(|code| offset.wrapping_sub(code.offset) < code.file_size)?;
        let address = offset - code.offset + code.address;
        let header = self.segments.iter().find(|segment| segment.kind == PT_GNU_EH_FRAME)?.address;
        word(header).filter(|first| *first == HEADER)?;
        // The rows are sorted. Each has the addresses of a function and of its description.
        let row = |index: usize| header + 12 + 8 * index;
        let (mut low, mut high) = (0usize, relative(0, header + 8)?);
        while low < high {
            let middle = low.midpoint(high);
            if relative(header, row(middle))? <= address {
                low = middle + 1;
            } else {
                high = middle;
            }
        }
        let row = row(low.checked_sub(1)?);
        // The third and fourth words of a description are the start and the length.
        let field = relative(header, row + 4)? + 8;
        let start = relative(field, field).filter(|start| Some(*start) == relative(header, row))?;
        let end = relative(start, field + 4)?;
        ((start..end).contains(&address) && code.contains(start) && code.contains(end - 1))
            .then(|| offset - (address - start)..offset + (end - address))
    }

    /// Returns the file's own search path for libraries, with `:` between the folders.
    pub fn run_path(&self, read: ReadAt<'_>) -> Option<String> {
        let dynamic = self.segments.iter().find(|segment| segment.kind == PT_DYNAMIC)?;
        let table = read(dynamic.offset, dynamic.file_size.min(MAX_TABLE_SIZE));
        let table = pod::slice_from_all_bytes::<Dyn64<LE>>(&table).ok()?;
        let value = |tag: u32| {
            let entry = table.iter().find(|entry| entry.d_tag.get(LE) == u64::from(tag))?;
            Some(entry.d_val.get(LE) as usize)
        };
        let address = value(DT_STRTAB)?.checked_add(value(DT_RUNPATH).or(value(DT_RPATH))?)?;
        let segment = self.loads().find(|segment| segment.contains(address))?;
        Some(read_string(read, address - segment.address + segment.offset))
    }
}

impl Segment {
    fn contains(&self, address: usize) -> bool {
        (self.address..self.address + self.file_size).contains(&address)
    }

    fn is_loadable(&self, read: ReadAt<'_>) -> bool {
        (self.address.max(self.offset).max(self.memory_size) as u64) < MAX_ADDRESS
            && self.file_size <= self.memory_size
            && self.address % PAGE_SIZE == self.offset % PAGE_SIZE
            && (self.file_size == 0 || !read(self.offset + self.file_size - 1, 1).is_empty())
    }
}

fn read_string(read: ReadAt<'_>, offset: usize) -> String {
    let bytes = read(offset, PAGE_SIZE);
    String::from_utf8_lossy(bytes.split(|byte| *byte == 0).next().unwrap_or_default()).into()
}
