//! Leaves the guest at a system call or a fault, and enters it again.
//!
//! A trap arrives on the real signal stack, because a goroutine's stack has no room for it. Its
//! frame then moves to the thread's trap stack, so that `node` can switch threads as usual.

use std::arch::{asm, naked_asm};
use std::cell::RefCell;
use std::sync::atomic::{AtomicUsize, Ordering::Relaxed};

use libc::*;

use super::frame::{Frame, RED_ZONE};
use super::{END, calls, pages, processes, processor, rdrand, refuse, spaces, vdso};
use crate::contents::PAGE_SIZE;
use crate::executable::Failure;
use crate::kernel::signals::{Delivery, ERESTARTSYS};
use crate::kernel::threads::Registers;
use crate::kernel::{Kernel, Result};
use crate::sys::filter::real_syscall;
use crate::sys::pointer::Pointer;
use crate::sys::{node, spin};
use crate::wire::{ExitReason, GuestExit};

const TRAP_STACK_SIZE: usize = 1 << 20;
const SYSCALL_LENGTH: usize = 2;
const SA_RESTORER: c_int = 0x0400_0000;
/// The initial `mxcsr` and x87 control word, as `node` saves them.
const FLOAT_CONTROL: usize = 0x037f_0000_1f80;

/// The top of the trap stack of the thread that runs the guest's code.
static TRAP_STACK: AtomicUsize = AtomicUsize::new(0);
/// The thread pointer with which this crate runs.
static OWN_TLS: AtomicUsize = AtomicUsize::new(0);

thread_local! {
    /// The top of each trap stack, and the thread that has used it last.
    static STACKS: RefCell<Vec<(usize, usize)>> = const { RefCell::new(Vec::new()) };
}

/// The registers of a thread of the guest that is in a trap.
pub(in crate::sys) struct Context<'a> {
    pub(super) frame: &'a mut Frame,
    pub tls: usize,
}

/// Makes the first system call of the guest, which loads its program.
pub(super) fn enter() -> ! {
    let stack = node::with_kernel(|kernel| {
        let thread = kernel.threads.current();
        OWN_TLS.store(thread.registers.tls, Relaxed);
        let id = thread.id;
        vdso::install(kernel).and_then(|()| allocate_stack(kernel, id))
    });
    TRAP_STACK.store(stack.unwrap_or_else(|_| refuse("a lack of real memory")), Relaxed);
    let flags = (SA_SIGINFO | SA_NODEFER | SA_ONSTACK | SA_RESTORER) as usize;
    let action = [on_signal as *const () as usize, flags, restorer as *const () as usize, 0];
    for signal in [SIGSYS, SIGSEGV, SIGBUS, SIGILL, SIGFPE, SIGTRAP] {
        let arguments = [signal as usize, action.as_ptr() as usize, 0, size_of::<u64>()];
        // SAFETY: the action is readable, and its handler has the signature of `SA_SIGINFO`.
        unsafe { real_syscall(SYS_rt_sigaction, arguments) };
    }
    processor::intercept();
    // SAFETY: the vDSO has a `syscall` instruction there. This stack is never used again.
    unsafe { asm!("jmp {}", in(reg) vdso::SYSCALL, in("rax") calls::SYS_START, options(noreturn)) }
}

#[unsafe(naked)]
unsafe extern "C" fn restorer() {
    naked_asm!("mov eax, {}; syscall", const SYS_rt_sigreturn)
}

/// Returns the top of a trap stack for the thread `id`.
fn allocate_stack(kernel: &mut Kernel, id: usize) -> Result {
    STACKS.with_borrow_mut(|stacks| {
        let top = match stacks.iter().position(|(_, user)| kernel.threads.find(*user).is_none()) {
            Some(index) => stacks.swap_remove(index).0,
            None => {
                let bottom = pages::reserve(PAGE_SIZE + TRAP_STACK_SIZE)? + PAGE_SIZE;
                // SAFETY: the memory has just been reserved. Its first page stays a guard.
                unsafe { pages::protect_real(bottom, TRAP_STACK_SIZE, pages::READ_WRITE)? };
                bottom + TRAP_STACK_SIZE
            }
        };
        stacks.push((top, id));
        Ok(top)
    })
}

/// The real handler of system calls and faults. It may have the guest's thread pointer.
extern "C" fn on_signal(signal: c_int, _: usize, context: usize) {
    // SAFETY: Linux passes the context within a frame, which only this handler uses.
    let frame = unsafe { &mut *((context - Frame::CONTEXT_OFFSET) as *mut Frame) };
    if is_traced_step(frame) && !spin::record_step(frame.machine_context(), 0) {
        return;
    }
    if signal == SIGSEGV && frame.info.code == SI_KERNEL && processor::emulate(frame) {
        return;
    }
    if frame[REG_RIP] >= END && thread_pointer() == OWN_TLS.load(Relaxed) {
        node::end_abruptly(match signal {
            SIGSYS => ExitReason::Reentered(node::stack()),
            _ => ExitReason::Guest(GuestExit::BadPointer),
        });
    }
    let top = TRAP_STACK.load(Relaxed);
    // SAFETY: the trap stack is unused while its thread runs the guest (invariant 7). The real
    // signal stack is abandoned, which Linux allows.
    unsafe {
        asm!(
            "rdfsbase rsi; wrfsbase rax; mov rsp, rdi; jmp {}",
            sym on_trap,
            in("rdi") frame.copy_below(top),
            in("rdx") top,
            in("rax") OWN_TLS.load(Relaxed),
            options(noreturn),
        )
    }
}

pub(super) fn thread_pointer() -> usize {
    let pointer;
    // SAFETY: `exec` has checked that the instruction is available.
    unsafe { asm!("rdfsbase {}", out(reg) pointer, options(nomem, nostack)) };
    pointer
}

extern "C" fn on_trap(frame: &mut Frame, tls: usize, top: usize) -> ! {
    let info = frame.info;
    let mut context = Context { frame, tls };
    if context.frame[REG_EFL] & spin::TRAP_FLAG as usize != 0
        && node::with_kernel(|kernel| kernel.interrupts_spins())
    {
        context.frame.end_trace();
    }
    if info.signal == SIGSYS {
        on_call(&mut context);
    } else if is_traced_step(context.frame) {
        node::pause_if_busy();
        node::call(Kernel::wait_in_spin).expect("a yield cannot fail");
        spin::resume();
        context.frame[REG_EFL] |= spin::TRAP_FLAG as usize;
    } else if repair(context.frame) {
        // SAFETY: the frame is at the top of this trap stack, and there is nothing to drop.
        unsafe { context.frame.resume(tls) }
    } else {
        deliver(context.frame, &node::with_kernel(|kernel| kernel.take_fault(info)));
    }
    resume(context.frame, context.tls, top)
}

/// Returns whether [`spin`] has caused the trap.
fn is_traced_step(frame: &Frame) -> bool {
    (frame.info.signal, frame.info.code) == (SIGTRAP, TRAP_TRACE)
        && node::inspect_kernel(Kernel::interrupts_spins) == Some(true)
}

/// Handles a fault that this crate has arranged, and returns whether it was one.
fn repair(frame: &mut Frame) -> bool {
    const PAGE_FAULT: usize = 14;
    const WRITE_ACCESS: usize = 2;
    match frame.info.signal {
        SIGILL => node::with_kernel(|kernel| rdrand::emulate(kernel, frame)).is_some(),
        SIGSEGV if frame[REG_TRAPNO] == PAGE_FAULT => {
            spaces::repair_fault(frame[REG_CR2], frame[REG_ERR] & WRITE_ACCESS != 0)
        }
        _ => false,
    }
}

/// Returns whether the call waits for a lock with priority inheritance, which no signal ends.
fn always_restarts(frame: &Frame) -> bool {
    frame[REG_RAX] == SYS_futex as usize
        && matches!(frame[REG_RSI] as i32 & FUTEX_CMD_MASK, FUTEX_LOCK_PI | FUTEX_LOCK_PI2)
}

fn on_call(context: &mut Context<'_>) {
    match calls::handle(context) {
        Ok(value) => context.frame[REG_RAX] = value,
        Err(EINTR | ERESTARTSYS) if always_restarts(context.frame) => {
            context.frame[REG_RIP] -= SYSCALL_LENGTH
        }
        Err(ERESTARTSYS) => {
            let delivery = node::with_kernel(Kernel::take_signal).expect("a signal is due");
            if delivery.action.has(SA_RESTART) {
                context.frame[REG_RIP] -= SYSCALL_LENGTH;
            } else {
                context.frame[REG_RAX] = -EINTR as usize;
            }
            deliver(context.frame, &delivery);
        }
        Err(error) => context.frame[REG_RAX] = -error as usize,
    }
}

fn deliver(frame: &mut Frame, delivery: &Delivery) {
    if delivery.action.handler == SIG_DFL {
        processes::exit(Some(Failure::Signal(delivery.info.signal)));
    }
    let pointer = frame[REG_RSP];
    let other = node::with_kernel(|kernel| kernel.threads.current().signals.stack.clone());
    let other = other.filter(|stack| delivery.action.has(SA_ONSTACK) && !stack.contains(&pointer));
    frame.enter_handler(delivery, other.map_or(pointer.wrapping_sub(RED_ZONE), |stack| stack.end));
}

extern "C" fn resume(frame: &mut Frame, tls: usize, top: usize) -> ! {
    while let Some(delivery) = node::take_signal() {
        deliver(frame, &delivery);
    }
    spaces::put_in_place();
    vdso::update();
    if let Some(count) = node::with_kernel(Kernel::free_clock_reads) {
        vdso::limit_reads(count);
    }
    TRAP_STACK.store(top, Relaxed);
    // SAFETY: the frame is at the top of this trap stack, and no caller has anything to drop.
    unsafe { frame.resume(tls) }
}

/// Prepares the next thread, which writes its id to `set_tid` and continues with `context`.
pub(super) fn new_thread(
    kernel: &mut Kernel,
    context: &Context<'_>,
    set_tid: usize,
) -> Result<Registers> {
    let top = allocate_stack(kernel, kernel.threads.next_id())?;
    // SAFETY: the stack is unused, and the frame is that of a system call.
    let frame = &raw mut *unsafe { context.frame.copy_below(top) } as usize;
    // What `node` pops: the control words, r15 to r12, rbx, rbp and the return address.
    let entry = enter_thread as *const () as usize;
    let saved = [FLOAT_CONTROL, frame, context.tls, top, set_tid, 0, 0, entry];
    let stack = frame - size_of_val(&saved);
    // SAFETY: the trap stack is unused below the frame.
    unsafe { std::ptr::write(stack as *mut _, saved) };
    Ok(Registers { stack, tls: OWN_TLS.load(Relaxed), clear_tid: 0 })
}

#[unsafe(naked)]
unsafe extern "C" fn enter_thread() {
    naked_asm!("mov rdi, r15; mov rsi, r14; mov rdx, r13; mov rcx, r12; jmp {}", sym begin_thread)
}

extern "C" fn begin_thread(frame: &mut Frame, tls: usize, top: usize, set_tid: usize) -> ! {
    // Linux ignores a bad address here.
    let _ = Pointer::guest(set_tid)
        .write(node::with_kernel(|kernel| kernel.threads.current().id) as i32);
    resume(frame, tls, top)
}

/// Prepares the next thread, which makes the call that loads the command of its process.
pub(super) fn new_command(kernel: &mut Kernel) -> Result<Registers> {
    let top = allocate_stack(kernel, kernel.threads.next_id())?;
    let (current, entry) = (TRAP_STACK.as_ptr() as usize, enter_command as *const () as usize);
    // The layout is that of `new_thread`.
    let saved = [FLOAT_CONTROL, top, current, vdso::SYSCALL, 0, 0, 0, entry];
    let stack = top - size_of_val(&saved);
    // SAFETY: the stack is unused, or the scheduler still runs on it after its thread has exited.
    // Its top then has the frame of that thread, which is larger than this and is never read again.
    unsafe { std::ptr::write(stack as *mut _, saved) };
    Ok(Registers { stack, tls: OWN_TLS.load(Relaxed), clear_tid: 0 })
}

/// Selects the trap stack and makes the first system call, as [`enter`] does.
#[unsafe(naked)]
unsafe extern "C" fn enter_command() {
    naked_asm!("mov [r14], r15; mov eax, {}; jmp r13", const calls::SYS_START)
}
