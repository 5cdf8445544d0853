//! The life of a node's process: its signal handlers, its threads, and its link to the harness.
//!
//! Threads are simulated. glibc prepares a stack and thread-local storage as usual, but its `clone`
//! is trapped, and this module switches between the stacks. That is deterministic, and much faster
//! than waking a real thread.

use std::arch::{asm, naked_asm};
use std::io::{BufReader, BufWriter, Write};
use std::ptr::null_mut;
use std::sync::atomic::{
    AtomicBool, AtomicI32, AtomicPtr, AtomicU32, AtomicU64, Ordering::Relaxed,
};

use libc::*;

use super::filter::{self, RealFd, real_syscall};
use super::memory::Pointer;
use super::{anchor, calls};
use crate::kernel::threads::{Call, Registers};
use crate::kernel::{self, Kernel, Stop};
use crate::wire::{self, Effect, Entry, ExitReason, Reply, Request, Stimulus};

/// The pipes to the harness. The buffers have fixed sizes, so that the heap does not depend on how
/// requests are batched.
struct Link {
    requests: BufReader<RealFd>,
    replies: BufWriter<RealFd>,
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
/// The pipe for replies, for signal handlers.
static REPLIES: AtomicI32 = AtomicI32::new(-1);
/// The seconds of CPU time that this step has used, and their limit.
static CPU_SECONDS: AtomicU32 = AtomicU32::new(0);
static CPU_LIMIT: AtomicU32 = AtomicU32::new(u32::MAX);
/// Whether user code may write the thread pointer without a system call.
static HAS_FSGSBASE: AtomicBool = AtomicBool::new(false);

pub(super) fn is_node() -> bool {
    IS_NODE.load(Relaxed)
}

pub(super) fn now() -> u64 {
    NOW.load(Relaxed)
}

impl Link {
    fn receive(&mut self) -> Request {
        let is_open = !self.requests.buffer().is_empty() || self.replies.flush().is_ok();
        if !is_open || wire::read_frame(&mut self.requests, &mut self.frame).is_err() {
            filter::exit();
        }
        CPU_SECONDS.store(0, Relaxed);
        wire::decode(&self.frame)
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
    const SIGNAL_STACK: usize = 64 << 10;
    let ss_sp = vec![0u8; SIGNAL_STACK].leak().as_mut_ptr().cast();
    let trap = (SIGSYS, on_trap as *const () as usize, SA_SIGINFO | SA_NODEFER);
    let fatal = [SIGSEGV, SIGBUS, SIGILL, SIGFPE, SIGTRAP, SIGPROF];
    let fatal = fatal.map(|signal| (signal, on_signal as *const () as usize, SA_ONSTACK));
    // SAFETY: the stack is leaked, zeroed structures are valid, and each handler has the signature
    // that its flags require.
    unsafe {
        sigaltstack(&stack_t { ss_sp, ss_flags: 0, ss_size: SIGNAL_STACK }, null_mut());
        for (signal, handler, flags) in fatal.into_iter().chain([trap]) {
            let mut action: sigaction = std::mem::zeroed();
            (action.sa_sigaction, action.sa_flags) = (handler, flags | SA_RESTART);
            sigaction(signal, &action, null_mut());
        }
        HAS_FSGSBASE.store(getauxval(AT_HWCAP2) & 2 != 0, Relaxed);
    }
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
pub(super) fn run(entry: Entry, requests: RealFd, replies: RealFd) -> ! {
    REPLIES.store(replies.0, Relaxed);
    let second = timeval { tv_sec: 1, tv_usec: 0 };
    let timer = itimerval { it_interval: second, it_value: second };
    // SAFETY: the timer is readable, and the old value is not requested.
    unsafe { real_syscall(SYS_setitimer, [ITIMER_PROF as usize, &raw const timer as usize, 0]) };
    let (requests, replies) = (BufReader::new(requests), BufWriter::new(replies));
    let mut link = Link { requests, replies, frame: Vec::new() };
    let Request { at, stimulus: Stimulus::Boot(mut boot), .. } = link.receive() else {
        filter::exit()
    };
    let program = std::mem::take(&mut boot.program);
    let me = boot.me;
    let names = boot.names.clone();
    CPU_LIMIT.store(boot.cpu_seconds, Relaxed);
    NOW.store(at, Relaxed);
    let mut kernel = Kernel::new(*boot, at);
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
    // SAFETY: the node is leaked, and taking the pointer out makes this borrow the only one
    // (invariants 1 and 2).
    let Some(borrowed) = (unsafe { node.as_mut() }) else {
        let what = "a system call from within the memory allocator".to_string();
        end_abruptly(ExitReason::Unsupported { what, stack: stack() })
    };
    let result = f(borrowed);
    NODE.store(node, Relaxed);
    result
}

pub(super) fn with_kernel<T>(f: impl FnOnce(&mut Kernel) -> T) -> T {
    with_node(|node| f(&mut node.kernel))
}

/// Reports the effects of the step and why the process ends, and exits.
pub(super) fn end(end: ExitReason) -> ! {
    if NODE.load(Relaxed).is_null() {
        // The simulated kernel itself has panicked, which says nothing about the program.
        let what = format!("something on which splitbrain-process fails ({end:?})");
        end_abruptly(ExitReason::Unsupported { what, stack: stack() });
    }
    with_node(|Node { kernel, link }| {
        link.send(&kernel.finish_step(Some(end)));
        let _ = link.replies.flush();
    });
    filter::exit()
}

/// Reports why the process ends without the kernel, and without allocating.
fn end_abruptly(end: ExitReason) -> ! {
    let mut buffer = [0; 4096];
    let reply = Reply { end: Some(end), now: now(), ..Reply::default() };
    let length = postcard::to_slice(&reply, &mut buffer[4..]).map_or(0, |bytes| bytes.len());
    buffer[..4].copy_from_slice(&(length as u32).to_le_bytes());
    if length > 0 {
        let _ = RealFd(REPLIES.load(Relaxed)).write_all(&buffer[..4 + length]);
    }
    filter::exit()
}

/// Returns the return addresses that lie in the executable, relative to the anchor.
fn stack() -> Vec<isize> {
    let file_of = |address: usize| {
        // SAFETY: `dladdr` accepts any address, and all zeros is a valid `Dl_info`.
        unsafe {
            let mut info: Dl_info = std::mem::zeroed();
            dladdr(address as *const c_void, &mut info);
            info.dli_fbase
        }
    };
    let (executable, mut stack) = (file_of(anchor()), Vec::new());
    // SAFETY: there is one real thread (invariant 1).
    unsafe {
        backtrace::trace_unsynchronized(|frame| {
            if file_of(frame.ip() as usize) == executable {
                stack.push((frame.ip() as usize).wrapping_sub(anchor()) as isize);
            }
            stack.len() < 48
        });
    }
    stack
}

extern "C" fn on_signal(signal: c_int) {
    let limit = CPU_LIMIT.load(Relaxed);
    match signal {
        // The first tick comes after less than a second of this step.
        SIGPROF if CPU_SECONDS.fetch_add(1, Relaxed) < limit => {}
        SIGPROF => end_abruptly(ExitReason::Spun(limit)),
        _ => end_abruptly(ExitReason::Signal(signal)),
    }
}

extern "C" fn on_trap(_: c_int, _: *mut siginfo_t, context: *mut c_void) {
    // SAFETY: the kernel passes the context of the interrupted code, which lies on this stack.
    let registers = unsafe { &mut (*context.cast::<ucontext_t>()).uc_mcontext.gregs };
    let arguments = [REG_RDI, REG_RSI, REG_RDX, REG_R10, REG_R8, REG_R9];
    let arguments = arguments.map(|register| registers[register as usize] as usize);
    registers[REG_RAX as usize] = match registers[REG_RAX as usize] {
        SYS_clone if arguments[0] & CLONE_THREAD as usize != 0 => {
            start_thread(registers, arguments)
        }
        number => calls::handle_syscall(number, arguments),
    } as i64;
}

/// Runs a call of the simulated kernel, and other threads for as long as it blocks.
pub(super) fn call<T>(mut attempt: impl FnMut(&mut Kernel) -> kernel::Result<T>) -> Result<T, i32> {
    if with_kernel(Kernel::should_preempt) {
        reschedule(with_kernel(|kernel| kernel.threads.current().id));
    }
    loop {
        let (result, me) = with_kernel(|kernel| {
            let (result, thread) = (attempt(kernel), kernel.threads.current());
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
            Err(Stop::Unsupported(what)) => end(ExitReason::Unsupported { what, stack: stack() }),
        }
    }
}

pub(crate) fn report(effect: Effect) {
    with_kernel(|kernel| kernel.report(effect));
    limit_output();
}

/// Ends the node before a loop that keeps writing uses up the memory.
fn limit_output() {
    if let Some(what) = with_kernel(Kernel::discard_excess_output) {
        end(ExitReason::Unsupported { what, stack: stack() });
    }
}

/// Counts a call, and lets time pass if the thread has made many without waiting.
pub(super) fn pause_if_busy() {
    // An allocator may read the time while the kernel is borrowed.
    if !NODE.load(Relaxed).is_null()
        && let Some(micros) = with_kernel(Kernel::count_call)
    {
        call(|kernel| kernel.pause_thread(micros)).expect("a pause cannot fail");
    }
}

pub(crate) fn next_input() -> Vec<u8> {
    call(Kernel::next_input).expect("waiting for an input cannot fail")
}

/// Runs other threads, and further steps, until it is the turn of thread `me`.
fn reschedule(me: usize) {
    let mut discarded = 0;
    let (next, registers, saved) = with_node(|Node { kernel, link }| {
        while !kernel.pick_thread() {
            if !kernel.continue_step() {
                link.send(&kernel.finish_step(None));
                kernel.begin_step(link.receive());
            }
        }
        NOW.store(kernel.now, Relaxed);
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

/// Pushes the callee-saved registers, stores the stack pointer in `from`, and does the reverse with
/// `to`.
#[unsafe(naked)]
unsafe extern "C" fn switch_stacks(from: *mut usize, to: usize) {
    naked_asm!(
        "push rbp; push rbx; push r12; push r13; push r14; push r15",
        "mov [rdi], rsp",
        "mov rsp, rsi",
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
    [flags, stack, parent_tid, tid, tls, _]: [usize; 6],
) -> isize {
    let needed = (CLONE_VM | CLONE_SETTLS | CLONE_PARENT_SETTID | CLONE_CHILD_CLEARTID) as usize;
    if flags & needed != needed {
        let what = "a thread that `pthread_create` did not start".to_string();
        end(ExitReason::Unsupported { what, stack: self::stack() });
    }
    let value = |register: c_int| registers[register as usize] as usize;
    let frame = [
        [REG_R15, REG_R14, REG_R13, REG_R12, REG_RBX, REG_RBP].map(value).as_slice(),
        &[enter_thread as *const () as usize],
        &[REG_RDI, REG_RSI, REG_RDX, REG_R8, REG_R9, REG_R10, REG_RIP].map(value),
    ]
    .concat();
    // The new stack is unused below its pointer (invariant 3).
    let stack = stack - size_of_val(&frame[..]);
    Pointer(stack).slice_mut(frame.len()).copy_from_slice(&frame);
    let id = with_kernel(|kernel| kernel.threads.spawn(Registers { stack, tls, clear_tid: tid }));
    Pointer(parent_tid).write(id as i32);
    id as isize
}

/// Ends the current thread. Its stack may be reused as soon as another thread runs.
pub(super) fn exit_thread() -> ! {
    let (me, has_others) = with_kernel(|kernel| {
        let me = kernel.threads.current().id;
        let tid = kernel.threads.current().registers.clear_tid;
        Pointer(tid).write(0i32);
        kernel.wake_futex(tid, usize::MAX);
        (me, kernel.threads.exit())
    });
    if has_others {
        reschedule(me);
    }
    end(ExitReason::Exited)
}
