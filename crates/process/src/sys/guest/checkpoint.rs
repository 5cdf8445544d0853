//! Saves the real process, with the guest and the simulated kernel, and rewinds it to that state.
//!
//! A `fork`, the page faults of the copy and its exit take several times as long as writing the
//! changed pages back. So a snapshot saves a checkpoint, which its copies inherit, and a copy that
//! has finished its run is rewound for the next.
//!
//! The filter leaves a process no state but its memory and its open files. Whatever cannot be
//! restored, such as shared memory or an unmapped library, makes the operation fail, and the harness
//! forks instead.
//!
//! Both operations run on a stack next to the [`Checkpoint`], and use no heap.

mod maps;

use std::arch::naked_asm;
use std::ops::Range;

use libc::*;

use self::maps::{Mapping, Mappings, for_each_private_page};
use super::pages::{ANONYMOUS, PARKING, READ_WRITE, map_zeros};
use super::region::Page;
use super::traps::thread_pointer;
use crate::contents::PAGE_SIZE;
use crate::real::{RealFile, memory_files};
use crate::sys::control::Descriptors;
use crate::sys::filter::{self, real_syscall};

/// A rewind compares all pages, and a `fork` copies only those that change. So a larger process is
/// not saved.
const MAX_PAGES: usize = (32 << 20) / PAGE_SIZE;
/// Nor is one whose mappings, or whose readable ones, take too long to search for pages.
const MAX_MAPPED: usize = 4 << 30;
const MAX_READABLE: usize = 512 << 20;
const STACK_SIZE: usize = 256 << 10;
const RSEQ_SIZE: usize = 32;

/// The addresses of the checkpoint. Like those for parking, which follow, they are otherwise unused.
const AREA: Range<usize> = PARKING.start - (1 << 30)..PARKING.start;
const CHECKPOINT: *mut Checkpoint = AREA.start as _;
const STACK_TOP: usize =
    AREA.start + size_of::<Checkpoint>().next_multiple_of(PAGE_SIZE) + STACK_SIZE;

/// All zeros is a valid value.
#[repr(C)]
struct Checkpoint {
    pages: [Page; MAX_PAGES],
    /// The address of each page, in ascending order.
    addresses: [usize; MAX_PAGES],
    count: usize,
    mappings: Mappings,
    /// Room for the mappings at the time of a rewind.
    current: Mappings,
    heap_end: usize,
    stack_pointer: usize,
    /// The address of glibc's `struct rseq`, or 0. Only the real kernel may change it.
    rseq: usize,
    outcome: Outcome,
}

/// Why [`save`] returns.
#[derive(Clone, Copy)]
#[repr(u8)]
pub(in crate::sys) enum Outcome {
    Failed,
    Saved,
    /// The process with these descriptors has called [`rewind`].
    Rewound(Descriptors),
}

/// Replaces the checkpoint. Like `setjmp`, this returns again after each rewind.
pub(in crate::sys) fn save() -> Outcome {
    extern "C" fn run(stack_pointer: usize) -> usize {
        // SAFETY: the checkpoint is mapped, and nothing else refers to it.
        let checkpoint = unsafe { &mut *CHECKPOINT };
        checkpoint.stack_pointer = stack_pointer;
        checkpoint.outcome = checkpoint.fill().map_or(Outcome::Failed, |()| Outcome::Saved);
        stack_pointer
    }

    let length = STACK_TOP - AREA.start;
    // SAFETY: no other value lives in the area. When the call returns again, all memory outside of
    // the area is as it was the first time.
    unsafe {
        if !super::is_running()
            || memory_files::are_used()
            || map_zeros(AREA.start, length, READ_WRITE).is_err()
        {
            return Outcome::Failed;
        }
        if let Some(offset) =
            dlsym(RTLD_DEFAULT, c"__rseq_offset".as_ptr()).cast::<isize>().as_ref()
        {
            (*CHECKPOINT).rseq = thread_pointer().wrapping_add_signed(*offset);
        }
        RealFile::mark_open_files();
        call_on_stack(run, STACK_TOP);
        (*CHECKPOINT).outcome
    }
}

/// Returns from the latest [`save`] again, or exits.
///
/// # Safety
/// That call must have succeeded, in this process or in one that it is a copy of.
pub(in crate::sys) unsafe fn rewind(descriptors: Descriptors) -> ! {
    extern "C" fn run(_: usize) -> usize {
        // SAFETY: the checkpoint is mapped, and nothing else refers to it. No value outside of it is
        // used again, unless all have been restored.
        unsafe {
            let checkpoint = &mut *CHECKPOINT;
            match checkpoint.restore_mappings().and_then(|()| checkpoint.restore_pages()) {
                Some(()) => checkpoint.stack_pointer,
                None => filter::exit(),
            }
        }
    }

    if !memory_files::are_used() && RealFile::close_since_mark() {
        // SAFETY: the caller vouches for the checkpoint, whose stack is unused.
        unsafe {
            (*CHECKPOINT).outcome = Outcome::Rewound(descriptors);
            call_on_stack(run, STACK_TOP);
        }
    }
    filter::exit()
}

/// Pushes the callee-saved registers, and passes the stack pointer to `function`, which runs below
/// `top`. Pops them from the stack that it returns.
#[unsafe(naked)]
unsafe extern "C" fn call_on_stack(function: extern "C" fn(usize) -> usize, top: usize) {
    naked_asm!(
        "push rbp; push rbx; push r12; push r13; push r14; push r15",
        "mov rax, rdi; mov rdi, rsp; mov rsp, rsi",
        "call rax",
        "mov rsp, rax",
        "pop r15; pop r14; pop r13; pop r12; pop rbx; pop rbp",
        "ret",
    )
}

impl Checkpoint {
    fn fill(&mut self) -> Option<()> {
        // SAFETY: the call only returns the end of the heap.
        self.heap_end = unsafe { real_syscall(SYS_brk, [0]) } as usize;
        self.mappings.read(AREA)?;
        let all = self.mappings.all().iter();
        let size = |mapping: &Mapping| mapping.range().len();
        let readable: usize = all.clone().filter(|it| it.allows(PROT_READ)).map(size).sum();
        if readable > MAX_READABLE || all.clone().map(size).sum::<usize>() > MAX_MAPPED {
            return None;
        }
        for_each_private_page(all, |mapping, address| {
            *self.addresses.get_mut(self.count)? = address;
            self.count += 1;
            mapping.allows(PROT_READ).then_some(())
        })?;
        for (page, address) in self.pages.iter_mut().zip(&self.addresses[..self.count]) {
            // SAFETY: the page is readable.
            *page = unsafe { *(*address as *const Page) };
        }
        Some(())
    }

    /// # Safety
    /// All values outside of the checkpoint become invalid.
    unsafe fn restore_mappings(&mut self) -> Option<()> {
        // SAFETY: the ranges are outside of the checkpoint, and this code is in a saved mapping.
        unsafe {
            if real_syscall(SYS_brk, [self.heap_end]) as usize != self.heap_end {
                return None;
            }
            self.current.read(AREA)?;
            for mapping in self.current.all() {
                let mut start = mapping.start;
                let kept = self.mappings.overlapping(mapping.range()).map(|it| (it.start, it.end));
                for (end, next) in kept.chain([(mapping.end, mapping.end)]) {
                    if start < end {
                        succeeds(munmap(start as _, end - start))?;
                    }
                    start = next;
                }
            }
            for saved in self.mappings.all() {
                // A mapping in several parts is replaced too, because `mremap` needs a single one.
                if !self.current.overlapping(saved.range()).any(|it| it.includes(saved)) {
                    let (start, length) = (saved.start as _, saved.range().len());
                    let flags = ANONYMOUS | MAP_FIXED;
                    if !saved.is_anonymous()
                        || mmap(start, length, saved.protection, flags, -1, 0) != start
                    {
                        return None;
                    }
                } else if !saved.allows(PROT_READ) {
                    succeeds(madvise(saved.start as _, saved.range().len(), MADV_DONTNEED))?;
                }
            }
        }
        Some(())
    }

    /// # Safety
    /// The mappings must have been restored.
    unsafe fn restore_pages(&self) -> Option<()> {
        let addresses = &self.addresses[..self.count];
        let readable = self.mappings.all().iter().filter(|it| it.allows(PROT_READ));
        let mut saved = addresses.iter().copied().peekable();
        for_each_private_page(readable, |mapping, address| {
            while saved.next_if(|other| *other < address).is_some() {}
            if saved.peek() == Some(&address) {
                Some(())
            } else if mapping.is_anonymous() && mapping.allows(PROT_WRITE) {
                // SAFETY: the page is writable. It stays, because the next run probably needs it.
                unsafe { (address as *mut Page).write_bytes(0, 1) };
                Some(())
            } else {
                // SAFETY: the page had the contents of a new mapping.
                succeeds(unsafe { madvise(address as _, PAGE_SIZE, MADV_DONTNEED) })
            }
        })?;
        for (page, &address) in self.pages.iter().zip(addresses) {
            // SAFETY: the page is readable. A needless store would stop it from being shared.
            if unsafe { &*(address as *const Page) } == page {
                continue;
            }
            self.mappings.overlapping(address..address + 1).find(|it| it.allows(PROT_WRITE))?;
            let [before, after] = [self.rseq, self.rseq + RSEQ_SIZE]
                .map(|at| at.saturating_sub(address).min(PAGE_SIZE));
            for part in [0..before, after..PAGE_SIZE] {
                let (target, bytes) = ((address + part.start) as *mut u8, &page[part]);
                // SAFETY: the page is writable.
                unsafe { target.copy_from_nonoverlapping(bytes.as_ptr(), bytes.len()) };
            }
        }
        Some(())
    }
}

fn succeeds(result: c_int) -> Option<()> {
    (result == 0).then_some(())
}
