//! Lets time pass in a loop that polls under a mutex, and so makes no system call.
//!
//! A timer could not interrupt it repeatably. Instead, glibc's symbol for `pthread_mutex_lock` is
//! pointed at a few instructions that count its calls.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::mem::offset_of;

use libc::*;
use object::LittleEndian as Little;
use object::elf::{FileHeader64, SHT_DYNSYM, SectionHeader64, Sym64};
use object::pod::{from_bytes, slice_from_all_bytes};

use super::region::Backing;
use super::spaces::Space;
use super::vdso::LOCKS_LEFT;
use crate::contents::PAGE_SIZE;
use crate::kernel::Result;
use crate::sys::RealFile;

const FUNCTION: &[u8] = b"pthread_mutex_lock\0";
/// The tables of glibc are far smaller.
const MAX_TABLE_SIZE: u64 = 1 << 20;

/// The addresses of a symbol's value and of its function, and the function's offset in the file.
type Symbol = [usize; 3];

thread_local! {
    /// The results of [`find`], by path.
    static FOUND: RefCell<BTreeMap<String, Option<Symbol>>> = RefCell::default();
}

fn find(file: &RealFile) -> Option<Symbol> {
    let read = |offset: u64, length: u64| {
        let mut bytes = vec![0; length.min(MAX_TABLE_SIZE) as usize];
        (file.read_at(&mut bytes, offset as usize) == Ok(length as usize)).then_some(bytes)
    };
    let header = read(0, size_of::<Elf64_Ehdr>() as u64)?;
    let header: &FileHeader64<Little> = from_bytes(&header).ok()?.0;
    let size = u64::from(header.e_shnum.get(Little)) * size_of::<Elf64_Shdr>() as u64;
    let sections = read(header.e_shoff.get(Little), size)?;
    let sections: &[SectionHeader64<Little>] = slice_from_all_bytes(&sections).ok()?;
    let table = sections.iter().find(|section| section.sh_type.get(Little) == SHT_DYNSYM)?;
    let [symbols, names] = [table, sections.get(table.sh_link.get(Little) as usize)?]
        .map(|section| read(section.sh_offset.get(Little), section.sh_size.get(Little)));
    let (symbols, names) = (symbols?, names?);
    let symbols: &[Sym64<Little>] = slice_from_all_bytes(&symbols).ok()?;
    let index = symbols.iter().position(|symbol| {
        names
            .get(symbol.st_name.get(Little) as usize..)
            .is_some_and(|name| name.starts_with(FUNCTION))
    })?;
    let code = sections.get(usize::from(symbols[index].st_shndx.get(Little)))?;
    let function = symbols[index].st_value.get(Little);
    let offset = function.checked_sub(code.sh_addr.get(Little))? + code.sh_offset.get(Little);
    let entry = table.sh_addr.get(Little) as usize + size_of_val(&symbols[..index]);
    (function != 0).then_some([
        entry + offset_of!(Elf64_Sym, st_value),
        function as usize,
        offset as usize,
    ])
}

/// Returns code that counts a call, makes a system call if the count is used up, and continues at
/// `function`. It changes only registers that a function may.
fn counter(function: usize) -> Vec<u8> {
    [
        &[0x48, 0xb8][..], // movabs rax, LOCKS_LEFT
        &LOCKS_LEFT.to_le_bytes(),
        &[0x48, 0xff, 0x08, 0x79, 0x07], // dec qword ptr [rax]; jns past the call
        &[0xb8, SYS_getpid as u8, 0, 0, 0, 0x0f, 0x05], // mov eax, SYS_getpid; syscall
        &[0x48, 0xb8],                   // movabs rax, function
        &function.to_le_bytes(),
        &[0xff, 0xe0], // jmp rax
    ]
    .concat()
}

/// Redirects the function, if the dynamic linker has just mapped glibc's code at `start`.
pub(super) fn intercept(space: &mut Space, start: usize, path: String) -> Result<()> {
    let name = path.rsplit('/').next().and_then(|name| name.split(['.', '-']).next());
    let (Some("libc" | "libpthread"), Some((_, code))) = (name, space.find(start)) else {
        return Ok(());
    };
    let Backing::Real(file, first) = &code.backing else { return Ok(()) };
    let symbol = FOUND.with_borrow_mut(|found| *found.entry(path).or_insert_with(|| find(file)));
    if let Some([value, function, offset]) = symbol
        && (*first..first + code.length).contains(&offset)
        && let Some(base) = (start + (offset - first)).checked_sub(function)
        && let Some((_, table)) = space.find(base + value)
        && matches!(&table.backing, Backing::Real(other, _) if std::rc::Rc::ptr_eq(file, other))
    {
        let stub = space.map(
            space.free_pages(PAGE_SIZE, 0)?,
            PROT_READ | PROT_EXEC,
            Backing::Anonymous,
        )?;
        space.patch(stub, &counter(base + function))?;
        space.patch(base + value, &stub.wrapping_sub(base).to_le_bytes())?;
    }
    Ok(())
}
