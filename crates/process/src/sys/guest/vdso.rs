//! A vDSO that reads the simulated clocks from memory, without a trap. All processes share it.

use std::arch::global_asm;
use std::mem::offset_of;

use libc::*;
use object::elf::{DT_HASH, DT_STRTAB, DT_SYMTAB, DT_VERDEF, DT_VERSYM, STB_GLOBAL, STT_FUNC};

use super::pages::{READ_WRITE, map_zeros, protect_real};
use crate::contents::PAGE_SIZE;
use crate::kernel::regions::VDSO;
use crate::kernel::{Kernel, Result};
use crate::sys::calls::{clock, split_micros};

/// The address of the image, which takes one page. The next one has the [`Clocks`].
pub(super) const START: usize = VDSO.start;
const CLOCKS: usize = START + PAGE_SIZE;
/// The address of a `syscall` instruction.
pub(super) const SYSCALL: usize = START + PAGE_SIZE / 2;
/// After this many reads in a row, the next is a system call, which pauses the thread.
const READS_PER_CALL: i64 = 1000;
/// The same for the locks of [mutexes](super::mutexes), and the address of their count.
const LOCKS_PER_CALL: i64 = 10_000;
pub(super) const LOCKS_LEFT: usize = CLOCKS + offset_of!(Clocks, locks_left);
const NANOS_PER_MICRO: u64 = 1000;
/// The wall clocks of consecutive hosts are this many nanoseconds apart, modulo half a microsecond.
/// Programs seed their generators with the time, and with equal seeds etcd may never elect a leader.
const NANOS_PER_HOST: u64 = 37;
/// The ELF hash of `LINUX_2.6`.
const VERSION_HASH: u32 = 0x3ae_75f6;

#[repr(C)]
struct Clocks {
    reads_left: i64,
    locks_left: i64,
    /// The number of pauses for locks. It shifts the next, so that a loop pauses at different places.
    lock_pauses: u8,
    /// The nanoseconds that are added to `CLOCK_REALTIME`. Each read within a microsecond adds
    /// one, because programs use the time as a unique id.
    nanos: u64,
    /// A `timespec` for each clock id.
    times: [[u64; 2]; CLOCK_BOOTTIME as usize + 1],
    /// The value of `nanos` at the start of each microsecond.
    first_nanos: u64,
}

unsafe extern "C" {
    static splitbrain_vdso: [u8; PAGE_SIZE];
}

global_asm!(
    ".pushsection .rodata.splitbrain_vdso, \"a\"",
    ".globl splitbrain_vdso; .hidden splitbrain_vdso; .balign 16",
    "splitbrain_vdso: .Lelf:",
    // The file header, and two program headers.
    ".byte 0x7f, 'E', 'L', 'F', 2, 1, 1; .zero 9; .short {ET_DYN}, {EM_X86_64}; .long 1",
    ".quad 0, .Lheaders - .Lelf, 0; .long 0; .short 64, 56, 2, 64, 0, 0",
    ".Lheaders: .long {PT_LOAD}, {PF_R} | {PF_X}; .quad 0, 0, 0, {page}, {page}, {page}",
    ".long {PT_DYNAMIC}, {PF_R}; .quad .Ldynamic - .Lelf, .Ldynamic - .Lelf, .Ldynamic - .Lelf",
    ".quad .Lsymbols - .Ldynamic, .Lsymbols - .Ldynamic, 8",
    ".Ldynamic: .quad {DT_HASH}, .Lhash - .Lelf, {DT_STRTAB}, .Lnames - .Lelf",
    ".quad {DT_SYMTAB}, .Lsymbols - .Lelf, {DT_VERSYM}, .Lversions - .Lelf",
    ".quad {DT_VERDEF}, .Lversion - .Lelf, 0, 0",
    ".Lsymbols: .zero 24",
    ".long .Lname1 - .Lnames; .short {function}, 1; .quad .Lclock_gettime - .Lelf, 0",
    ".long .Lname2 - .Lnames; .short {function}, 1; .quad .Lgettimeofday - .Lelf, 0",
    ".long .Lname3 - .Lnames; .short {function}, 1; .quad .Ltime - .Lelf, 0",
    // One bucket, whose chain has all symbols.
    ".Lhash: .long 1, 4, 1, 0, 2, 3, 0",
    // All symbols have version 2, which Go requires to be defined.
    ".Lversions: .short 0, 2, 2, 2",
    ".Lversion: .short 1, 0, 2, 1; .long {VERSION_HASH}, 20, 0, .Lname4 - .Lnames, 0",
    ".Lnames: .byte 0",
    ".Lname1: .asciz \"__vdso_clock_gettime\"",
    ".Lname2: .asciz \"__vdso_gettimeofday\"",
    ".Lname3: .asciz \"__vdso_time\"",
    ".Lname4: .asciz \"LINUX_2.6\"",

    ".org .Lelf + {syscall}",
    ".Lsyscall: syscall; ret",

    ".Lclock_gettime: mov eax, {SYS_clock_gettime}; cmp edi, {CLOCK_BOOTTIME}; ja .Lsyscall",
    "movabs r8, {CLOCKS}; dec qword ptr [r8]; js .Lsyscall",
    "shl edi, 4; mov rax, [r8 + rdi + {times}]; mov rdx, [r8 + rdi + {times} + 8]; jnz .Lstore",
    "add rdx, [r8 + {nanos}]",
    "cmp qword ptr [r8 + {nanos}], {NANOS_PER_MICRO} - 1; adc qword ptr [r8 + {nanos}], 0",
    ".Lstore: mov [rsi], rax; mov [rsi + 8], rdx; xor eax, eax; ret",

    ".Lgettimeofday: mov eax, {SYS_gettimeofday}",
    "test rdi, rdi; jz .Lsyscall; test rsi, rsi; jnz .Lsyscall",
    "movabs r8, {CLOCKS}; dec qword ptr [r8]; js .Lsyscall",
    "mov rax, [r8 + {times} + 8]; xor edx, edx; mov ecx, {NANOS_PER_MICRO}; div ecx",
    "mov edx, eax; mov rax, [r8 + {times}]; mov rsi, rdi; jmp .Lstore",

    ".Ltime: mov eax, {SYS_time}; movabs r8, {CLOCKS}; dec qword ptr [r8]; js .Lsyscall",
    "mov rax, [r8 + {times}]; test rdi, rdi; jz .Lreturn; mov [rdi], rax",
    ".Lreturn: ret",
    ".org .Lelf + {page}",
    ".popsection",
    page = const PAGE_SIZE,
    syscall = const SYSCALL - START,
    function = const STB_GLOBAL << 4 | STT_FUNC,
    nanos = const offset_of!(Clocks, nanos),
    times = const offset_of!(Clocks, times),
    CLOCKS = const CLOCKS,
    CLOCK_BOOTTIME = const CLOCK_BOOTTIME,
    NANOS_PER_MICRO = const NANOS_PER_MICRO,
    VERSION_HASH = const VERSION_HASH,
    SYS_clock_gettime = const SYS_clock_gettime,
    SYS_gettimeofday = const SYS_gettimeofday,
    SYS_time = const SYS_time,
    ET_DYN = const ET_DYN,
    EM_X86_64 = const EM_X86_64,
    PT_LOAD = const PT_LOAD,
    PT_DYNAMIC = const PT_DYNAMIC,
    PF_R = const PF_R,
    PF_X = const PF_X,
    DT_HASH = const DT_HASH,
    DT_STRTAB = const DT_STRTAB,
    DT_SYMTAB = const DT_SYMTAB,
    DT_VERSYM = const DT_VERSYM,
    DT_VERDEF = const DT_VERDEF,
);

fn with_clocks<T>(f: impl FnOnce(&mut Clocks) -> T) -> T {
    // SAFETY: the page is mapped before the first trap, no call of the guest can unmap it, and the
    // guest is suspended. The callers in this file do not nest.
    f(unsafe { &mut *(CLOCKS as *mut Clocks) })
}

pub(super) fn install(kernel: &Kernel) -> Result<()> {
    // SAFETY: the pages are the guest's (invariant 6), and the image is constant.
    unsafe {
        std::ptr::write(map_zeros(START, 2 * PAGE_SIZE, READ_WRITE)? as *mut _, splitbrain_vdso);
        protect_real(START, PAGE_SIZE, PROT_READ | PROT_EXEC)?;
    }
    if kernel.model.has_distinct_wall_clocks() {
        let nanos = u64::from(kernel.me.0) * NANOS_PER_HOST % (NANOS_PER_MICRO / 2);
        with_clocks(|clocks| clocks.first_nanos = nanos);
    }
    Ok(())
}

/// Returns whether the current call comes from a loop that waits for the clock or another thread.
pub(super) fn is_exhausted() -> bool {
    with_clocks(|clocks| {
        clocks.lock_pauses = clocks.lock_pauses.wrapping_add((clocks.locks_left < 0).into());
        clocks.reads_left < 0 || clocks.locks_left < 0
    })
}

/// Copies the clocks before the guest continues. Time passes only during a trap.
pub(super) fn update() {
    let time = |id: clockid_t| split_micros(clock(id), NANOS_PER_MICRO);
    with_clocks(|clocks| {
        clocks.reads_left = READS_PER_CALL;
        clocks.locks_left = LOCKS_PER_CALL + i64::from(clocks.lock_pauses);
        let is_stale = |id: clockid_t| clocks.times[id as usize] != time(id);
        if is_stale(CLOCK_REALTIME) || is_stale(CLOCK_MONOTONIC) {
            clocks.times = std::array::from_fn(|id| time(id as clockid_t));
            clocks.nanos = clocks.first_nanos;
        }
        for id in [CLOCK_PROCESS_CPUTIME_ID, CLOCK_THREAD_CPUTIME_ID] {
            clocks.times[id as usize] = time(id);
        }
    });
}

/// Makes the clock read after the next `count` a system call.
pub(super) fn limit_reads(count: u8) {
    with_clocks(|clocks| clocks.reads_left = count.into());
}

/// Returns the `timespec` that the vDSO would.
pub(in crate::sys) fn read_clock(id: clockid_t) -> [u64; 2] {
    let [seconds, mut nanos] = split_micros(clock(id), NANOS_PER_MICRO);
    if id == CLOCK_REALTIME {
        update();
        with_clocks(|clocks| {
            nanos += clocks.nanos;
            clocks.nanos += u64::from(clocks.nanos < NANOS_PER_MICRO - 1);
        });
    }
    [seconds, nanos]
}
