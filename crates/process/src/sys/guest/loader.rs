//! Does the work of `execve`: maps an ELF file and its interpreter, and builds the first stack.

use std::ops::Range;
use std::rc::Rc;

use libc::*;

use super::frame::STACK_ALIGNMENT;
use super::pages::READ_WRITE;
use super::region::Backing;
use super::spaces::{Space, with_space};
use super::traps::Context;
use super::{launch, rdrand, spaces, vdso};
use crate::contents::PAGE_SIZE;
use crate::executable::format::{Elf, Format, MAX_INTERPRETERS};
use crate::kernel::fs::encoding::decode;
use crate::kernel::fs::originals::Original;
use crate::kernel::fs::programs::ProgramFile;
use crate::kernel::{Kernel, Result, Stop, errno, unsupported};
use crate::sys::calls::{Outcome, release_robust_locks};
use crate::sys::node;
use crate::sys::pointer::Pointer;
use crate::sys::symbols::USER_ID;

/// The room for arguments and the environment, as on Linux.
const MAX_STRINGS_SIZE: usize = 2 << 20;
pub(in crate::sys) const CLOCK_TICKS: usize = 100;
const RANDOM_BYTES: usize = 16;

type Strings = Vec<Vec<u8>>;

struct Binary {
    path: String,
    file: ProgramFile,
    elf: Elf,
}

/// Loads the program of the node's command, or of its healthcheck.
pub(in crate::sys) fn start(context: &mut Context<'_>) -> Outcome {
    node::call(|kernel| load_command(kernel, context))
}

fn load_command(kernel: &mut Kernel, context: &mut Context<'_>) -> Result {
    let is_healthcheck = kernel.process().is_healthcheck;
    let healthcheck = kernel.healthcheck.command.as_ref().filter(|_| is_healthcheck);
    let launch = healthcheck.map_or(launch(), |(launch, _)| launch);
    let (mut variables, words) = (launch.environment.clone(), launch.arguments.clone());
    variables.entry("HOSTNAME".into()).or_insert_with(|| kernel.names[kernel.me.index()].clone());
    let environment = variables.iter().map(|(name, value)| format!("{name}={value}").into());
    let path = &words[0];
    let arguments = words.iter().cloned().map(String::into_bytes);
    match execute(kernel, context, path, arguments.collect(), environment.collect()) {
        Err(Stop::Errno(error)) => {
            let kind = std::io::Error::from_raw_os_error(error).kind();
            unsupported(format!("a program that cannot be loaded ({path}: {kind})"))
        }
        result => result,
    }
}

pub(in crate::sys) fn execve(
    context: &mut Context<'_>,
    path: Pointer,
    arguments: Pointer,
    environment: Pointer,
) -> Outcome {
    execveat(context, AT_FDCWD, path, arguments, environment, 0)
}

pub(in crate::sys) fn execveat(
    context: &mut Context<'_>,
    directory: i32,
    path: Pointer,
    arguments: Pointer,
    environment: Pointer,
    flags: i32,
) -> Outcome {
    node::call(|kernel| {
        let mut path = decode(path.read_string()?);
        if flags & !(AT_EMPTY_PATH | AT_SYMLINK_NOFOLLOW) != 0 {
            return errno(EINVAL);
        }
        if (directory, flags) != (AT_FDCWD, 0)
            && kernel.status((directory, &path), flags)?.kind == S_IFLNK
        {
            return errno(ELOOP);
        }
        // Linux also gives this path to the interpreter of a script.
        if directory != AT_FDCWD && !path.starts_with('/') {
            path = format!("/dev/fd/{directory}/{path}").trim_end_matches('/').into();
        }
        execute(kernel, context, &path, read_strings(arguments)?, read_strings(environment)?)
    })
}

fn read_strings(mut slot: Pointer) -> Result<Strings> {
    let mut strings = Vec::new();
    while let Some(address @ 1..) = slot.read_optional()? {
        strings.push(slot.follow(address).read_string()?);
        slot = slot.offset(size_of::<usize>());
    }
    Ok(strings)
}

/// Opens an ELF file. For a script, it opens the interpreter and adjusts the arguments.
fn open_binary(kernel: &mut Kernel, name: &str, arguments: &mut Strings) -> Result<Binary> {
    let mut name = name.to_string();
    for _ in 0..MAX_INTERPRETERS {
        let (path, file) = kernel.open_program(&name)?;
        let format = Format::parse(&|offset, length| {
            let mut bytes = vec![0; length];
            let length = file.read_at(&mut bytes, offset);
            bytes.truncate(length);
            bytes
        });
        match format.ok_or(Stop::Errno(ENOEXEC))? {
            Format::Elf(elf) => return Ok(Binary { path, file, elf }),
            Format::Script(words) => {
                let script = std::mem::replace(&mut name, words[0].clone());
                let words = words.into_iter().chain([script]).map(String::into_bytes);
                arguments.splice(..arguments.len().min(1), words);
            }
        }
    }
    errno(ELOOP)
}

fn execute(
    kernel: &mut Kernel,
    context: &mut Context<'_>,
    path: &str,
    mut arguments: Strings,
    environment: Strings,
) -> Result {
    let program = open_binary(kernel, path, &mut arguments)?;
    let linker = program.elf.interpreter.as_ref();
    let linker = linker.map(|path| open_binary(kernel, path, &mut Vec::new())).transpose()?;
    let sizes = arguments.iter().chain(&environment).map(|text| text.len() + size_of::<usize>());
    if path.len() + sizes.sum::<usize>() > MAX_STRINGS_SIZE {
        return errno(E2BIG);
    }

    // From here on, there is no program to return an error to.
    release_robust_locks(kernel, Pointer::guest(0), true);
    kernel.replace_program(program.path.clone());
    spaces::activate(kernel);
    let join = |list: &Strings| list.iter().map(|text| decode(text.clone()) + "\0").collect();
    kernel.process().invocation = Rc::new([path.into(), join(&arguments), join(&environment)]);
    kernel.process().is_go = program.elf.is_go;
    kernel.process().is_dotnet = false;
    let execution = if program.elf.has_executable_stack { PROT_EXEC } else { 0 };
    let bases = with_space(|space| -> Result<_> {
        space.grow_stack(kernel.process().stack_limit, READ_WRITE | execution)?;
        Ok([
            program.map(kernel, space)?,
            linker.as_ref().map_or(Ok(0), |linker| linker.map(kernel, space))?,
        ])
    });
    let Ok([base, linker_base]) = bases else {
        return unsupported(format!("the memory layout of {path}"));
    };
    let mut random = [0; RANDOM_BYTES];
    kernel.fill_random(&mut random);

    kernel.process().stack_end = with_space(|space| space.layout.stack_end);
    let mut top = kernel.process().stack_end - size_of::<usize>();
    // The stack is all zeros, so each string is terminated.
    let mut push = |bytes: &[u8]| {
        top -= bytes.len() + 1;
        Pointer::guest(top).write_array(bytes).expect("the strings fit on the stack");
        top
    };
    let name = push(path.as_bytes());
    // Programs that set their title rely on the strings being adjacent and in order.
    let mut words = Vec::new();
    for list in [&environment, &arguments] {
        words.push(0);
        words.extend(list.iter().rev().map(|text| push(text)));
    }
    words.push(arguments.len());
    words.reverse();
    let identity = [AT_UID, AT_EUID, AT_GID, AT_EGID].map(|key| (key, USER_ID as usize));
    let auxiliary = identity.into_iter().chain([
        (AT_SYSINFO_EHDR, vdso::START),
        (AT_PHDR, base + program.headers_address()),
        (AT_PHENT, size_of::<Elf64_Phdr>()),
        (AT_PHNUM, program.elf.segments.len()),
        (AT_PAGESZ, PAGE_SIZE),
        (AT_BASE, linker_base),
        (AT_ENTRY, base + program.elf.entry),
        (AT_SECURE, 0),
        (AT_CLKTCK, CLOCK_TICKS),
        (AT_RANDOM, push(&random)),
        (AT_PLATFORM, push(b"x86_64")),
        (AT_EXECFN, name),
        (AT_NULL, 0),
    ]);
    words.extend(auxiliary.flat_map(|(key, value)| [key as usize, value]));
    let stack = (top - size_of_val(&words[..])) & !(STACK_ALIGNMENT - 1);
    Pointer::guest(stack).write_array(&words)?;
    let entry = linker.map_or(base + program.elf.entry, |linker| linker_base + linker.elf.entry);
    context.frame.reset(entry, stack);
    context.tls = 0;
    Ok(0)
}

impl Binary {
    /// Maps the segments, and returns the distance from their addresses in the file.
    fn map(&self, kernel: &Kernel, space: &mut Space) -> Result {
        let size = self.elf.loads().map(|segment| segment.address + segment.memory_size).max();
        let free = space.free_pages(size.unwrap_or(0) + self.elf.alignment, 0)?;
        let base = if self.elf.is_relocatable {
            free.start.next_multiple_of(self.elf.alignment)
        } else {
            0
        };
        for segment in self.elf.loads() {
            let rights = [(PF_R, PROT_READ), (PF_W, PROT_WRITE), (PF_X, PROT_EXEC)].into_iter();
            let rights = rights.filter(|(flag, _)| segment.flags & flag != 0);
            let protection = rights.map(|(_, right)| right).sum();
            let start = base + segment.address;
            let padding = start % PAGE_SIZE;
            let has_zeros = segment.memory_size > segment.file_size;
            if has_zeros {
                let range = start - padding..start + segment.memory_size;
                space.map(range, protection, Backing::Anonymous)?;
            }
            if segment.file_size > 0 {
                let end = start + segment.file_size;
                self.load(space, start - padding..end, protection, segment.offset - padding)?;
                // Go's library does not use these instructions, and its programs are large.
                if !self.elf.is_go {
                    rdrand::intercept(kernel, space, start..end, None)?;
                }
                if has_zeros && protection & PROT_WRITE != 0 {
                    // SAFETY: the page has just been mapped, and is writable.
                    unsafe {
                        (end as *mut u8).write_bytes(0, end.next_multiple_of(PAGE_SIZE) - end)
                    };
                }
            }
        }
        Ok(base)
    }

    /// Fills a range from an offset of the file.
    fn load(
        &self,
        space: &mut Space,
        range: Range<usize>,
        protection: i32,
        offset: usize,
    ) -> Result<()> {
        let original = match &self.file {
            ProgramFile::Real(file) => {
                return space.map(range, protection, Backing::Real(file.clone(), offset)).map(drop);
            }
            ProgramFile::Simulated(contents) => Rc::new(Original::Program(contents.clone())),
        };
        let pages = space.pages(range.start, range.len())?;
        space.map(range, READ_WRITE, Backing::Copy(original, offset))?;
        // SAFETY: the pages have just been mapped, and are writable.
        let bytes = unsafe { std::slice::from_raw_parts_mut(pages.start as *mut u8, pages.len()) };
        self.file.read_at(bytes, offset);
        space.protect(pages, protection)
    }

    fn headers_address(&self) -> usize {
        let address = self.elf.loads().find_map(|segment| {
            let distance = self.elf.headers.checked_sub(segment.offset)?;
            (distance < segment.file_size).then(|| segment.address + distance)
        });
        address.unwrap_or(0)
    }
}
