//! The context switch between simulated threads on x86-64.

use std::arch::{asm, naked_asm};
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};

use libc::*;

use crate::kernel::threads::Registers;
use crate::sys::filter::real_syscall;

const HWCAP2_FSGSBASE: c_ulong = 1 << 1;
const ARCH_SET_FS: usize = 0x1002;

static HAS_FSGSBASE: AtomicBool = AtomicBool::new(false);

/// The general registers of interrupted code, indexed by libc's `REG_` constants.
pub(super) type GeneralRegisters = [greg_t; 23];

pub(crate) fn detect_fsgsbase() {
    // SAFETY: the call takes no pointer.
    HAS_FSGSBASE.store(unsafe { getauxval(AT_HWCAP2) } & HWCAP2_FSGSBASE != 0, Relaxed);
}

/// Returns whether user code may write the thread pointer without a system call.
pub(crate) fn has_fsgsbase() -> bool {
    HAS_FSGSBASE.load(Relaxed)
}

/// Returns the address by which the current thread finds its thread-local storage.
pub(crate) fn thread_pointer() -> usize {
    let pointer;
    // SAFETY: on x86-64, the first word of the thread control block is its own address.
    unsafe { asm!("mov {}, fs:0", out(reg) pointer) };
    pointer
}

/// # Safety
/// `pointer` must be that of storage which no other thread uses. The caller must not keep the address
/// of a thread-local variable across the call.
pub(crate) unsafe fn set_thread_pointer(pointer: usize) {
    // SAFETY: the caller guarantees the argument.
    unsafe {
        if has_fsgsbase() {
            asm!("wrfsbase {}", in(reg) pointer, options(nostack));
        } else {
            real_syscall(SYS_arch_prctl, [ARCH_SET_FS, pointer, 0]);
        }
    }
}

/// Suspends the current thread, stores its stack pointer in `saved`, and resumes `next`. Returns
/// when another thread switches back.
///
/// # Safety
/// `saved` must be writable. `next` must be the registers of a suspended thread, which owns that
/// stack and thread-local storage. The kernel must not be borrowed (invariant 2).
pub(super) unsafe fn switch(saved: *mut usize, next: &Registers) {
    // SAFETY: the caller guarantees the arguments. Nothing uses thread-local storage between the
    // switch of storage and that of stacks, and this thread continues with its own storage.
    unsafe {
        set_thread_pointer(next.tls);
        switch_stacks(saved, next.stack);
    }
}

/// Pushes the callee-saved registers and the floating-point control words, stores the stack pointer
/// in `from`, and does the reverse with `to`.
#[unsafe(naked)]
unsafe extern "C" fn switch_stacks(from: *mut usize, to: usize) {
    naked_asm!(
        "push rbp; push rbx; push r12; push r13; push r14; push r15",
        "push rax; stmxcsr [rsp]; fnstcw [rsp + 4]",
        "mov [rdi], rsp",
        "mov rsp, rsi",
        "ldmxcsr [rsp]; fldcw [rsp + 4]; pop rax",
        "pop r15; pop r14; pop r13; pop r12; pop rbx; pop rbp",
        "ret",
    )
}

/// Where a new thread starts. It restores the other registers, and returns 0 from `clone`.
#[unsafe(naked)]
unsafe extern "C" fn enter_thread() {
    naked_asm!("pop rdi; pop rsi; pop rdx; pop r8; pop r9; pop r10", "xor eax, eax", "ret")
}

/// Returns the words on the stack of a new thread, with which it inherits its parent's registers.
pub(super) fn initial_frame(registers: &GeneralRegisters, floats: &_libc_fpstate) -> Vec<usize> {
    let value = |register: c_int| registers[register as usize] as usize;
    [
        // `switch_stacks` pops these.
        &[floats.mxcsr as usize | usize::from(floats.cwd) << u32::BITS],
        [REG_R15, REG_R14, REG_R13, REG_R12, REG_RBX, REG_RBP].map(value).as_slice(),
        &[enter_thread as *const () as usize],
        // `enter_thread` pops these.
        &[REG_RDI, REG_RSI, REG_RDX, REG_R8, REG_R9, REG_R10, REG_RIP].map(value),
    ]
    .concat()
}
