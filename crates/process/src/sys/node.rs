//! The life of a node's process: its threads, and its link to the harness.
//!
//! Threads are simulated. glibc prepares a stack and thread-local storage as usual, but its `clone`
//! is trapped, and this module switches between the stacks. That is deterministic, and much faster
//! than waking a real thread.

use std::arch::{asm, naked_asm};
use std::io::{BufReader, BufWriter, Write};
use std::ptr::null_mut;
use std::sync::atomic::{
    AtomicBool, AtomicI32, AtomicI64, AtomicPtr, AtomicU64,
    Ordering::{Relaxed, SeqCst},
    compiler_fence,
};

use libc::*;

use super::control::Descriptors;
use super::filter::{self, RealFd, real_syscall};
use super::pointer::{IGNORES_NULL, Pointer};
use super::{allocator, anchor, calls, guest, signals, spin, survey};
use crate::kernel::signals::Delivery;
use crate::kernel::threads::{Call, Registers};
use crate::kernel::{self, Kernel, Stop};
use crate::supervision::Task;
use crate::wire::{self, Effect, Entry, ExitReason, Reply, Request, Stack, Stimulus};

/// The pipes to the harness. The buffers have fixed sizes, so that the heap does not depend on how
/// requests are batched.
struct Link {
    requests: BufReader<RealFd>,
    replies: BufWriter<RealFd>,
    descriptors: Descriptors,
    frame: Vec<u8>,
}

struct Node {
    kernel: Kernel,
    link: Link,
}

/// Null outside of a node, and while the node is borrowed.
static NODE: AtomicPtr<Node> = AtomicPtr::new(null_mut());
static IS_NODE: AtomicBool = AtomicBool::new(false);
/// A copy of the kernel's clock. An allocator may read the time while the kernel is borrowed.
static NOW: AtomicU64 = AtomicU64::new(0);
/// Likewise, the CPU time of the current process and of the current thread.
static CPU_TIMES: [AtomicU64; 2] = [const { AtomicU64::new(0) }; 2];
/// The pipe for replies, for signal handlers.
static REPLIES: AtomicI32 = AtomicI32::new(-1);
/// How far the wall clock is ahead, in microseconds.
static CLOCK_OFFSET: AtomicI64 = AtomicI64::new(0);
/// The time from which the monotonic clock counts.
static POWERED_ON: AtomicU64 = AtomicU64::new(0);
/// Whether, in this step, a clock read could not pause because it may have been the allocator's.
static HAS_SKIPPED_PAUSE: AtomicBool = AtomicBool::new(false);
/// Whether user code may write the thread pointer without a system call.
static HAS_FSGSBASE: AtomicBool = AtomicBool::new(false);

pub(super) fn is_node() -> bool {
    IS_NODE.load(Relaxed)
}

pub(super) fn now() -> u64 {
    NOW.load(Relaxed)
}

pub(super) fn cpu_time(of_thread: bool) -> u64 {
    CPU_TIMES[usize::from(of_thread)].load(Relaxed)
}

pub(super) fn clock_offset() -> i64 {
    CLOCK_OFFSET.load(Relaxed)
}

pub(crate) fn restarts() -> u32 {
    with_kernel(|kernel| kernel.restarts)
}

pub(crate) fn task() -> Task {
    with_kernel(|kernel| kernel.task)
}

pub(super) fn uptime() -> u64 {
    now() - POWERED_ON.load(Relaxed)
}

pub(super) fn has_fsgsbase() -> bool {
    HAS_FSGSBASE.load(Relaxed)
}

pub(super) fn has_skipped_pause() -> bool {
    HAS_SKIPPED_PAUSE.load(Relaxed)
}

impl Link {
    fn receive(&mut self, kernel: Option<&Kernel>) -> Request {
        loop {
            let is_open = !self.requests.buffer().is_empty() || self.replies.flush().is_ok();
            if !is_open || wire::read_frame(&mut self.requests, &mut self.frame).is_err() {
                filter::exit();
            }
            signals::reset_cpu_time();
            if self.frame != wire::EMPTY_FRAME {
                break;
            }
            if let Some(copy) = self.descriptors.serve_command(kernel) {
                self.descriptors = copy;
                *self.requests.get_mut() = copy.requests;
                *self.replies.get_mut() = copy.replies;
                REPLIES.store(copy.replies.0, Relaxed);
                signals::restart_timer();
            }
        }
        HAS_SKIPPED_PAUSE.store(false, Relaxed);
        let request: Request = wire::decode(&self.frame);
        CLOCK_OFFSET.store(request.clock_offset, Relaxed);
        request
    }

    fn send(&mut self, reply: &Reply) {
        self.frame.clear();
        wire::encode(reply, &mut self.frame);
        if self.replies.write_all(&self.frame).is_err() {
            filter::exit();
        }
    }
}

/// Installs what all nodes inherit from the origin.
pub(super) fn prepare() {
    signals::install();
    allocator::probe();
    // The unwinder makes a system call on first use, which a signal handler could not.
    stack();
    // SAFETY: the call takes no pointer.
    HAS_FSGSBASE.store(unsafe { getauxval(AT_HWCAP2) } & 2 != 0, Relaxed);
    install_panic_hook();
}

/// Installs the panic hook again when the program drops it, as `set_hook` does after unlocking.
struct HookGuard;

impl Drop for HookGuard {
    fn drop(&mut self) {
        if !std::thread::panicking() {
            install_panic_hook();
        }
    }
}

/// Makes a panic in any thread or task end the node.
fn install_panic_hook() {
    // The current hook may own another guard, so dropping it could recurse forever.
    std::mem::forget(std::panic::take_hook());
    let guard = HookGuard;
    std::panic::set_hook(Box::new(move |panic| {
        let _owned = &guard;
        let text = panic.payload().downcast_ref::<String>().map(String::as_str);
        let message = text.or(panic.payload().downcast_ref::<&str>().copied()).unwrap_or("a panic");
        let location =
            panic.location().map_or(String::new(), |it| format!(" in {}", short_path(it)));
        end(ExitReason::Failed(format!("{message}{location}")))
    }));
}

/// Names a file by the end of its path, without the line. The reason of a violation is saved and
/// compared on replay, so it should survive edits and another machine.
fn short_path(location: &std::panic::Location<'_>) -> String {
    let mut parts: Vec<&str> = location.file().rsplit('/').take(3).collect();
    parts.reverse();
    parts.join("/")
}

/// Runs a node in a new fork of the origin.
pub(super) fn run(entry: Entry, descriptors: Descriptors) -> ! {
    let Descriptors { requests, replies, .. } = descriptors;
    REPLIES.store(replies.0, Relaxed);
    let (requests, replies) = (BufReader::new(requests), BufWriter::new(replies));
    let mut link = Link { requests, replies, descriptors, frame: Vec::new() };
    let Request { at, stimulus: Stimulus::Boot(mut boot), write_error, .. } = link.receive(None)
    else {
        filter::exit()
    };
    let program = std::mem::take(&mut boot.program);
    let me = boot.me;
    let names = boot.names.clone();
    signals::start_timer(boot.cpu_seconds);
    IGNORES_NULL.store(!boot.model.checks_arguments(), Relaxed);
    POWERED_ON.store(boot.powered_on, Relaxed);
    NOW.store(at, Relaxed);
    let checks_health = boot.checks_health;
    let mut kernel = Kernel::new(*boot, at);
    if checks_health {
        kernel.check_health();
    }
    kernel.plan_write_error(write_error);
    kernel.clock_offset = clock_offset();
    // SAFETY: on x86-64, the first word of the thread control block is its own address.
    unsafe { asm!("mov {}, fs:0", out(reg) kernel.threads.current().registers.tls) };
    NODE.store(Box::into_raw(Box::new(Node { kernel, link })), Relaxed);
    IS_NODE.store(true, Relaxed);
    entry(&program, me, &names);
    // An unfinished line of stdout is still buffered.
    let _ = std::io::stdout().flush();
    end(ExitReason::Exited)
}

fn with_node<T>(f: impl FnOnce(&mut Node) -> T) -> T {
    let node = NODE.load(Relaxed);
    NODE.store(null_mut(), Relaxed);
    // The fences keep the borrow between the two stores, as a signal handler sees them.
    compiler_fence(SeqCst);
    spin::reset();
    // SAFETY: the node is leaked, and taking the pointer out makes this borrow the only one
    // (invariants 1 and 2).
    let Some(borrowed) = (unsafe { node.as_mut() }) else {
        end_abruptly(ExitReason::Reentered(stack()))
    };
    let result = f(borrowed);
    compiler_fence(SeqCst);
    NODE.store(node, Relaxed);
    result
}

pub(super) fn with_kernel<T>(f: impl FnOnce(&mut Kernel) -> T) -> T {
    with_node(|node| f(&mut node.kernel))
}

/// Reads the kernel in a signal handler, unless the interrupted code has borrowed it.
pub(super) fn inspect_kernel<T>(f: impl FnOnce(&Kernel) -> T) -> Option<T> {
    // SAFETY: the node is leaked, and the pointer is null during a borrow (invariant 2). None can
    // start before the handler returns (invariant 1).
    unsafe { NODE.load(Relaxed).as_ref() }.map(|node| f(&node.kernel))
}

pub(crate) fn mark_internal_thread() {
    with_kernel(|kernel| kernel.threads.current().is_internal = true);
}

/// Reports the effects of the step and why the process ends, and exits.
pub(super) fn end(end: ExitReason) -> ! {
    end_survey();
    if NODE.load(Relaxed).is_null() {
        // The simulated kernel itself has panicked, which says nothing about the program.
        let what = format!("something on which splitbrain-process fails ({end:?})");
        end_abruptly(ExitReason::Unsupported { what, stack: stack() });
    }
    with_node(|Node { kernel, link }| {
        link.send(&calls::reconciled(kernel, |kernel| kernel.finish_step(Some(end))));
        let _ = link.replies.flush();
    });
    filter::exit()
}

/// Reports why the process ends without the kernel, and without allocating.
pub(super) fn end_abruptly(end: ExitReason) -> ! {
    end_survey();
    let mut buffer = [0; 4096];
    let reply = Reply { end: Some(end), now: now(), ..Reply::default() };
    let length = postcard::to_slice(&reply, &mut buffer[4..]).map_or(0, |bytes| bytes.len());
    buffer[..4].copy_from_slice(&(length as u32).to_le_bytes());
    if length > 0 {
        let _ = RealFd(REPLIES.load(Relaxed)).write_all(&buffer[..4 + length]);
    }
    filter::exit()
}

/// Ends the process if it has gone on only for a [survey].
fn end_survey() {
    if let Some(reply) = survey::final_reply() {
        let _ = RealFd(REPLIES.load(Relaxed)).write_all(reply);
        filter::exit()
    }
}

/// Returns the return addresses that lie in the executable, relative to the anchor.
pub(super) fn stack() -> Stack {
    // The unwinder knows neither the code nor the thread-local storage of a guest.
    if guest::is_running() {
        return Stack::default();
    }
    let file_of = |address: usize| {
        // SAFETY: `dladdr` accepts any address, and all zeros is a valid `Dl_info`.
        unsafe {
            let mut info: Dl_info = std::mem::zeroed();
            dladdr(address as *const c_void, &mut info);
            info.dli_fbase
        }
    };
    let executable = file_of(anchor());
    let mut stack = Stack::default();
    let mut slots = stack.as_flattened_mut().iter_mut();
    // SAFETY: there is one real thread (invariant 1).
    unsafe {
        backtrace::trace_unsynchronized(|frame| {
            if file_of(frame.ip() as usize) == executable
                && let Some(slot) = slots.next()
            {
                *slot = (frame.ip() as usize).wrapping_sub(anchor()) as i32;
            }
            slots.len() > 0
        });
    }
    stack
}

pub(super) extern "C" fn on_trap(_: c_int, _: *mut siginfo_t, context: *mut c_void) {
    // SAFETY: the kernel passes the context of the interrupted code, which lies on this stack.
    let context = unsafe { &mut (*context.cast::<ucontext_t>()).uc_mcontext };
    let registers = &mut context.gregs;
    let arguments = [REG_RDI, REG_RSI, REG_RDX, REG_R10, REG_R8, REG_R9];
    let arguments = arguments.map(|register| registers[register as usize] as usize);
    registers[REG_RAX as usize] = match registers[REG_RAX as usize] {
        SYS_clone if arguments[0] & CLONE_THREAD as usize != 0 => {
            // SAFETY: the floating-point state is part of that context.
            start_thread(registers, unsafe { &*context.fpregs }, arguments)
        }
        // SAFETY: invariant 3.
        number => unsafe { calls::handle_service(number, arguments) },
    } as i64;
}

/// Runs a call of the simulated kernel, and other threads for as long as it blocks.
pub(super) fn call<T>(attempt: impl FnMut(&mut Kernel) -> kernel::Result<T>) -> Result<T, i32> {
    call_with_fallback(None, attempt)
}

/// Does the same. If the call is unsupported, a guest goes on with the error `fallback`.
pub(super) fn call_with_fallback<T>(
    fallback: Option<i32>,
    mut attempt: impl FnMut(&mut Kernel) -> kernel::Result<T>,
) -> Result<T, i32> {
    if survey::is_over(now()) {
        end_survey();
    }
    if with_kernel(Kernel::should_preempt) {
        reschedule(with_kernel(|kernel| kernel.threads.current().id));
    }
    loop {
        let (result, me) = with_kernel(|kernel| {
            let result = calls::reconciled(kernel, &mut attempt);
            let thread = kernel.threads.current();
            if !matches!(result, Err(Stop::Blocked)) {
                thread.call = Call::default();
            }
            (result, thread.id)
        });
        limit_output();
        match result {
            Ok(value) => return Ok(value),
            Err(Stop::Errno(number)) => return Err(number),
            Err(Stop::Blocked) => reschedule(me),
            Err(Stop::Unsupported(what)) if guest::may_survey() => {
                with_node(|Node { kernel, link }| {
                    let _ = link.replies.flush();
                    survey::record(kernel, what);
                });
                return Err(fallback.unwrap_or_else(|| end(ExitReason::Exited)));
            }
            Err(Stop::Unsupported(what)) => end(ExitReason::Unsupported { what, stack: stack() }),
        }
    }
}

/// May let other threads run before a call returns, if it has woken or started one. Returns whether
/// it did.
pub(super) fn preempt_waker() -> bool {
    let is_preempted = inspect_kernel(Kernel::has_woken_thread) == Some(true)
        && with_kernel(Kernel::should_preempt_waker);
    if is_preempted {
        reschedule(with_kernel(|kernel| kernel.threads.current().id));
    }
    is_preempted
}

pub(crate) fn report(effect: Effect) {
    with_kernel(|kernel| calls::reconciled(kernel, |kernel| kernel.report(effect)));
    limit_output();
}

/// Ends the node before a loop that keeps writing uses up the memory.
fn limit_output() {
    if let Some(what) = with_kernel(Kernel::discard_excess_output) {
        end(ExitReason::Unsupported { what, stack: stack() });
    }
}

/// Counts a call, and lets time pass if the thread has made many without waiting.
pub(super) fn pause_if_busy(is_clock_read: bool) {
    if is_clock_read && NODE.load(Relaxed).is_null() {
        return allocator::note_clock_read();
    }
    if is_clock_read
        && allocator::may_read_clock()
        && with_kernel(|kernel| kernel.model.detects_allocators())
    {
        HAS_SKIPPED_PAUSE.store(true, Relaxed);
    } else if let Some(micros) = with_kernel(Kernel::count_call) {
        call(|kernel| kernel.pause_thread(micros)).expect("a pause cannot fail");
    }
}

pub(crate) fn next_input() -> Vec<u8> {
    loop {
        let input = call(Kernel::next_input);
        calls::run_handlers();
        if let Ok(input) = input {
            return input;
        }
    }
}

/// Returns the next signal that a thread of a guest takes. It waits while its process is stopped.
pub(super) fn take_signal() -> Option<Delivery> {
    loop {
        let (delivery, stopped) = with_kernel(|kernel| {
            let delivery = kernel.take_signal();
            let thread = kernel.threads.current();
            (delivery, thread.is_stopped.then_some(thread.id))
        });
        let Some(me) = stopped else { return delivery };
        reschedule(me);
    }
}

/// Runs other threads, and further steps, until it is the turn of thread `me`.
fn reschedule(me: usize) {
    let mut discarded = 0;
    let (next, registers, saved) = with_node(|Node { kernel, link }| {
        kernel.threads.wake_spinners(me, kernel.now);
        while !kernel.pick_thread() {
            if !kernel.continue_step() {
                let request = if survey::final_reply().is_some() {
                    survey::next_step(kernel).unwrap_or_else(|| end(ExitReason::Exited))
                } else {
                    link.send(&kernel.finish_step(None));
                    link.receive(Some(kernel))
                };
                // The function of `Streams::stdin` may read the clock.
                NOW.store(kernel.now.max(request.at), Relaxed);
                kernel.begin_step(request);
            }
        }
        NOW.store(kernel.now, Relaxed);
        CPU_TIMES[0].store(kernel.cpu_time(CLOCK_PROCESS_CPUTIME_ID), Relaxed);
        CPU_TIMES[1].store(kernel.cpu_time(CLOCK_THREAD_CPUTIME_ID), Relaxed);
        if kernel.has_guest() {
            guest::activate(kernel);
        }
        let next = kernel.threads.current().id;
        let registers = kernel.threads.current().registers;
        let saved = kernel.threads.find(me).map(|thread| &raw mut thread.registers.stack);
        (next, registers, saved.unwrap_or(&raw mut discarded))
    });
    if next == me {
        return;
    }
    // SAFETY: the registers are those of a suspended thread, which owns that stack and thread-local
    // storage. Nothing uses thread-local storage or moves `saved` between the two switches, and the
    // kernel is not borrowed (invariant 2). This thread continues with its own storage.
    unsafe {
        if HAS_FSGSBASE.load(Relaxed) {
            asm!("wrfsbase {}", in(reg) registers.tls, options(nostack));
        } else {
            const ARCH_SET_FS: usize = 0x1002;
            real_syscall(SYS_arch_prctl, [ARCH_SET_FS, registers.tls, 0]);
        }
        switch_stacks(saved, registers.stack);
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

/// Handles the `clone` of `pthread_create`.
fn start_thread(
    registers: &[i64; 23],
    floats: &_libc_fpstate,
    [flags, stack, parent_tid, tid, tls, _]: [usize; 6],
) -> isize {
    let needed = (CLONE_VM | CLONE_SETTLS | CLONE_PARENT_SETTID | CLONE_CHILD_CLEARTID) as usize;
    if flags & needed != needed {
        let what = "a thread that `pthread_create` did not start".to_string();
        end(ExitReason::Unsupported { what, stack: self::stack() });
    }
    let value = |register: c_int| registers[register as usize] as usize;
    let frame = [
        &[floats.mxcsr as usize | usize::from(floats.cwd) << u32::BITS],
        [REG_R15, REG_R14, REG_R13, REG_R12, REG_RBX, REG_RBP].map(value).as_slice(),
        &[enter_thread as *const () as usize],
        &[REG_RDI, REG_RSI, REG_RDX, REG_R8, REG_R9, REG_R10, REG_RIP].map(value),
    ]
    .concat();
    let stack = stack - size_of_val(&frame[..]);
    let id = with_kernel(|kernel| kernel.threads.spawn(Registers { stack, tls, clear_tid: tid }));
    // SAFETY: both pointers are valid (invariant 3), and the new stack is unused below its pointer.
    unsafe {
        (stack as *mut usize).copy_from(frame.as_ptr(), frame.len());
        (parent_tid as *mut i32).write(id as i32);
    }
    preempt_waker();
    id as isize
}

/// Ends the current thread. Its stack may be reused as soon as another thread runs.
pub(super) fn exit_thread() -> ! {
    let (me, has_others) = with_kernel(|kernel| {
        let me = kernel.threads.current().id;
        let tid = kernel.threads.current().registers.clear_tid;
        let word = if kernel.has_guest() {
            Pointer::guest(tid)
        } else {
            // SAFETY: the address was an argument of `clone` (invariant 3).
            unsafe { Pointer::trusted(tid) }
        };
        // Linux ignores a bad address here.
        let _ = word.write(0i32);
        calls::reconciled(kernel, |kernel| calls::announce_exit(kernel, word));
        (me, kernel.threads.exit())
    });
    if has_others {
        reschedule(me);
    }
    end(ExitReason::Exited)
}
