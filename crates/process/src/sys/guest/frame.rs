//! The frame in which Linux saves the registers for a signal handler.

use std::arch::naked_asm;
use std::mem::offset_of;
use std::ops::{Index, IndexMut};

use libc::*;

use super::spaces::accessible;
use crate::kernel::Result;
use crate::kernel::signals::{Delivery, SignalInfo, SignalSet};
use crate::sys::node;
use crate::sys::pointer::Pointer;
use crate::sys::spin::TRAP_FLAG;
use crate::wire::{ExitReason, GuestExit};

/// The bytes below the stack pointer that a function may use.
pub(super) const RED_ZONE: usize = 128;
pub(super) const STACK_ALIGNMENT: usize = 16;
const VECTOR_ALIGNMENT: usize = 64;
/// Where Linux stores the size of the vector state, and the mask of its components.
const VECTOR_SIZE_OFFSET: usize = 468;
const VECTOR_FEATURES_OFFSET: usize = 472;
const DIRECTION_FLAG: usize = 0x400;
/// The number of registers that a program can set.
const GENERAL_REGISTERS: usize = REG_EFL as usize + 1;

/// Linux's `rt_sigframe`. It is indexed by `REG_RAX` and so on.
#[derive(Clone, Copy)]
#[repr(C)]
pub(super) struct Frame {
    return_address: usize,
    /// The start of the `ucontext_t`: its flags, link and signal stack.
    context: [usize; 5],
    registers: [usize; 23],
    /// The address of the `xsave` area, or 0 for the initial state.
    vectors: usize,
    reserved: [usize; 8],
    mask: SignalSet,
    pub info: SignalInfo,
}

impl Index<c_int> for Frame {
    type Output = usize;

    fn index(&self, register: c_int) -> &usize {
        &self.registers[register as usize]
    }
}

impl IndexMut<c_int> for Frame {
    fn index_mut(&mut self, register: c_int) -> &mut usize {
        &mut self.registers[register as usize]
    }
}

impl Frame {
    pub const CONTEXT_OFFSET: usize = offset_of!(Frame, context);

    pub fn arguments(&self) -> [usize; 6] {
        [REG_RDI, REG_RSI, REG_RDX, REG_R10, REG_R8, REG_R9].map(|register| self[register])
    }

    pub fn machine_context(&mut self) -> &mut mcontext_t {
        // SAFETY: `registers`, `vectors` and `reserved` are the fields of that type.
        unsafe { &mut *(&raw mut *self).byte_add(offset_of!(Frame, registers)).cast() }
    }

    /// Clears the trap flag, and the copy of it that a `syscall` instruction makes.
    pub fn end_trace(&mut self) {
        self[REG_EFL] &= !TRAP_FLAG as usize;
        if self.info.signal == SIGSYS {
            self[REG_R11] &= !TRAP_FLAG as usize;
        }
    }

    fn vector_size(&self) -> usize {
        // SAFETY: Linux has saved the vector state there. A frame that was reset has no handler.
        unsafe { *((self.vectors + VECTOR_SIZE_OFFSET) as *const u32) as usize }
    }

    /// Copies the frame and its vector state to a stack, aligned as at the entry of a function.
    ///
    /// # Safety
    /// The memory below `top` must be unused for as long as the copy is, and the frame must not
    /// have been [reset](Frame::reset).
    pub unsafe fn copy_below<'a>(&self, top: usize) -> &'a mut Frame {
        let size = self.vector_size();
        let vectors = top.wrapping_sub(size) & !(VECTOR_ALIGNMENT - 1);
        let start = ((vectors - size_of::<Frame>()) & !(STACK_ALIGNMENT - 1)) - size_of::<usize>();
        // SAFETY: the caller vouches for the memory.
        unsafe {
            (vectors as *mut u8).copy_from(self.vectors as _, size);
            (start as *mut Frame).write(Frame { vectors, ..*self });
            &mut *(start as *mut Frame)
        }
    }

    /// Gives the registers the values with which a program starts.
    pub fn reset(&mut self, entry: usize, stack: usize) {
        self.registers[..GENERAL_REGISTERS].fill(0);
        self.vectors = 0;
        self[REG_RIP] = entry;
        self[REG_RSP] = stack;
    }

    /// Saves the registers below `top`, on a stack of the guest, and directs them to its handler.
    pub fn enter_handler(&mut self, delivery: &Delivery, top: usize) {
        let size = self.vector_size() + VECTOR_ALIGNMENT + size_of::<Frame>() + STACK_ALIGNMENT;
        if accessible(top.saturating_sub(size), size, PROT_WRITE) < size {
            node::end_abruptly(ExitReason::Guest(GuestExit::BadPointer));
        }
        // SAFETY: the memory is the guest's, and writable. After a reset it has no handler.
        let saved = unsafe { self.copy_below(top) };
        saved.return_address = delivery.action.restorer;
        // The real signal stack has an address of the test program.
        saved.context[1..].fill(0);
        saved.mask = delivery.mask;
        saved.info = delivery.info;
        self[REG_RIP] = delivery.action.handler;
        self[REG_RSP] = &raw const *saved as usize;
        self[REG_RDI] = delivery.info.signal as usize;
        self[REG_RSI] = &raw const saved.info as usize;
        self[REG_RDX] = &raw const saved.context as usize;
        self[REG_RAX] = 0;
        self[REG_EFL] &= !DIRECTION_FLAG;
    }

    /// Handles the guest's `rt_sigreturn`, and returns the mask to restore.
    pub fn leave_handler(&mut self) -> Result<SignalSet> {
        let saved: Frame =
            Pointer::guest(self[REG_RSP].wrapping_sub(Self::CONTEXT_OFFSET)).read()?;
        self.registers[..GENERAL_REGISTERS].copy_from_slice(&saved.registers[..GENERAL_REGISTERS]);
        let size = if saved.vectors == 0 { 0 } else { self.vector_size() };
        Pointer::guest(saved.vectors).with_bytes(size, |bytes| {
            // SAFETY: the frame's own vector state has this size.
            unsafe { (self.vectors as *mut u8).copy_from(bytes.as_ptr(), size) };
            Ok(saved.mask)
        })
    }

    /// Continues the guest with these registers and the thread pointer `tls`.
    ///
    /// # Safety
    /// The frame must be on the current stack, which is abandoned.
    pub unsafe fn resume(&self, tls: usize) -> ! {
        // SAFETY: the frame is a copy of one that Linux has made. The handlers block no signal, so
        // only registers have to be restored.
        unsafe {
            if self[REG_RCX] == self[REG_RIP] && self.vectors != 0 {
                return_from_call(self.registers.as_ptr(), self.vectors, tls)
            }
            return_from_signal(self.context.as_ptr(), tls)
        }
    }
}

#[unsafe(naked)]
unsafe extern "C" fn return_from_signal(context: *const usize, tls: usize) -> ! {
    naked_asm!("wrfsbase rsi; mov rsp, rdi; mov eax, {}; syscall", const SYS_rt_sigreturn)
}

/// Restores the registers without the real kernel. After `syscall`, `rcx` has the return address.
#[unsafe(naked)]
unsafe extern "C" fn return_from_call(registers: *const usize, vectors: usize, tls: usize) -> ! {
    naked_asm!(
        "wrfsbase rdx",
        "mov eax, [rsi + {features}]; mov edx, [rsi + {features} + 4]; xrstor64 [rsi]",
        "push qword ptr [rdi + {flags}]; popfq",
        "mov rsp, rdi",
        "pop r8; pop r9; pop r10; pop r11; pop r12; pop r13; pop r14; pop r15",
        "pop rdi; pop rsi; pop rbp; pop rbx; pop rdx; pop rax; pop rcx; pop rsp",
        "jmp rcx",
        features = const VECTOR_FEATURES_OFFSET,
        flags = const REG_EFL as usize * size_of::<usize>(),
    )
}
