//! Interrupts a thread that spins without system calls, at a point that is the same in every run.
//!
//! A CPU timer notices that the thread has not entered the kernel for a while, and single-steps it.
//! If the sequence of its register values is periodic, it makes no progress, so the number of
//! rounds that it has run does not matter. It is then stepped to an instruction in the outermost
//! function of the cycle, which is outside the allocator, and yields there. When it resumes, it is
//! likely to spin again, so it is traced without waiting for the timer.

use std::arch::naked_asm;
use std::hash::BuildHasher;
use std::ops::Range;
use std::sync::Mutex;
use std::sync::atomic::{AtomicBool, AtomicU32, Ordering::Relaxed};

use libc::*;
use rustc_hash::FxBuildHasher;

use super::{guest, node};
use crate::kernel::Kernel;
use crate::random::Random;

/// The number of the system call with which a spinning thread yields. Linux has no such call.
pub(super) const SYS_SPIN: c_long = 0x5b1a;
/// The flag that raises `SIGTRAP` after each instruction.
pub(super) const TRAP_FLAG: i64 = 0x100;
/// The bytes below the stack pointer that a function may use.
const RED_ZONE: usize = 128;
/// A trace is periodic if it has this many instructions and this many periods.
const MIN_STEPS: usize = 256;
const MIN_PERIODS: usize = 2;
const MAX_STEPS: usize = 1 << 20;
/// The ticks, since the thread last entered the kernel, during which it is traced. They are spaced
/// out, because a long computation nearly stands still meanwhile.
const TRACED_TICKS: [Range<u32>; 3] = [2..6, 10..50, 150..550];
/// The same once the process has had a long cycle, which is likely to come again.
const EAGER_TICKS: [Range<u32>; 2] = [2..140, 150..550];

/// The same for a guest. It computes far more often than it spins, so the first applies only after
/// a cycle. All are too short for two rounds of a loop that its clock reads or locks would pause.
const GUEST_TICKS: [Range<u32>; 4] = [4..6, 30..34, 100..120, 300..340];

/// The number of ticks since the kernel was last entered.
static IDLE_TICKS: AtomicU32 = AtomicU32::new(0);
/// Whether the next trap is the first after a yield.
static HAS_RESUMED: AtomicBool = AtomicBool::new(false);
/// Only the handlers of `SIGPROF` and `SIGTRAP` lock it, and neither waits for the other. It
/// starts as zeros, so it takes no memory until it is used.
static TRACE: Mutex<Trace> = Mutex::new(Trace {
    states: [0; MAX_STEPS],
    borders: [0; MAX_STEPS],
    length: 0,
    seed: 0,
    is_eager: false,
    is_resumed: false,
    last_period: 0,
    target: (0, 0, 0),
});

struct Trace {
    /// A hash of the registers after each instruction.
    states: [u64; MAX_STEPS],
    /// The failure function of Knuth, Morris and Pratt for `states`, which gives their period.
    borders: [u32; MAX_STEPS],
    length: usize,
    /// Varies the target, in case the thread holds a lock at some instructions.
    seed: u32,
    is_eager: bool,
    /// Whether the trace has started after a yield, and not at a tick.
    is_resumed: bool,
    /// The period of the last cycle that was found.
    last_period: usize,
    /// The greatest stack pointer, rank of the instruction, and state so far.
    target: (i64, u64, u64),
}

impl Trace {
    fn windows(&self) -> &'static [Range<u32>] {
        match (guest::is_running(), self.is_eager) {
            (true, true) => &GUEST_TICKS,
            (true, false) => &GUEST_TICKS[1..],
            (false, true) => &EAGER_TICKS,
            (false, false) => &TRACED_TICKS,
        }
    }

    fn start(&mut self, seed: u32, is_resumed: bool) {
        self.length = 0;
        self.seed = seed;
        self.is_resumed = is_resumed;
        self.target = Default::default();
    }

    /// Returns the shortest period of a trace that is not empty.
    fn period(&self) -> usize {
        self.length - self.borders[self.length - 1] as usize
    }

    /// Adds a state, and returns whether the trace is periodic.
    fn push(&mut self, state: u64) -> bool {
        let mut border = self.length;
        while border > 0 {
            border = self.borders[border - 1] as usize;
            if self.states[border] == state {
                border += 1;
                break;
            }
        }
        self.states[self.length] = state;
        self.borders[self.length] = border as u32;
        self.length += 1;
        self.length >= MIN_STEPS.max(MIN_PERIODS * self.period())
    }
}

/// Records that the thread has entered the kernel, which ends any trace.
pub(super) fn reset() {
    IDLE_TICKS.store(0, Relaxed);
}

/// Handles a tick of the CPU timer, and returns whether the thread was being traced. `seed` returns
/// `None` if the thread should not be interrupted.
pub(super) fn on_tick(context: &mut mcontext_t, seed: impl FnOnce() -> Option<u32>) -> bool {
    let ticks = IDLE_TICKS.fetch_add(1, Relaxed) + 1;
    let flags = &mut context.gregs[REG_EFL as usize];
    let was_traced = *flags & TRAP_FLAG != 0;
    if let Ok(mut trace) = TRACE.try_lock()
        && trace.windows().iter().any(|traced| traced.start == ticks)
        && let Some(seed) = seed()
    {
        trace.start(seed, false);
        *flags |= TRAP_FLAG;
    }
    was_traced
}

/// Handles the trap after an instruction of a linked program.
pub(super) fn on_step(context: &mut mcontext_t) {
    if record_step(context, super::anchor()) {
        // This handler runs on the signal stack, which all threads share, so it cannot switch
        // threads itself.
        let registers = &mut context.gregs;
        registers[REG_RSP as usize] -= (RED_ZONE + size_of::<usize>()) as i64;
        let top = registers[REG_RSP as usize] as *mut i64;
        // SAFETY: the thread's own stack is unused below the red zone.
        unsafe { top.write_unaligned(registers[REG_RIP as usize]) };
        registers[REG_RIP as usize] = yield_and_return as *const () as i64;
    }
}

/// Records that a thread that has yielded is about to be traced again.
pub(super) fn resume() {
    HAS_RESUMED.store(true, Relaxed);
}

/// Records an instruction, and returns whether the thread should yield after it. The addresses of
/// code, relative to `base`, must be the same in every run.
pub(super) fn record_step(context: &mut mcontext_t, base: usize) -> bool {
    let registers = &mut context.gregs;
    registers[REG_EFL as usize] &= !TRAP_FLAG;
    let Ok(mut trace) = TRACE.try_lock() else { return false };
    if HAS_RESUMED.swap(false, Relaxed) {
        let Some(seed) = node::inspect_kernel(Kernel::spin_seed).flatten() else { return false };
        trace.start(seed, true);
        IDLE_TICKS.store(trace.windows()[0].start, Relaxed);
    }
    let ticks = IDLE_TICKS.load(Relaxed);
    if trace.length == MAX_STEPS || !trace.windows().iter().any(|traced| traced.contains(&ticks)) {
        return false;
    }
    // SAFETY: the kernel has saved the vector registers in the frame of this signal.
    let vectors: &[u8; size_of::<[_libc_xmmreg; 16]>()] =
        unsafe { &*(&raw const (*context.fpregs)._xmm).cast() };
    let state = FxBuildHasher.hash_one((&registers[..=REG_RIP as usize], vectors));
    let instruction = registers[REG_RIP as usize];
    let relative = (instruction as u64).wrapping_sub(base as u64);
    let rank = Random::from_seeds([trace.seed.into(), relative, 0]).next();
    let position = (registers[REG_RSP as usize], rank, state);
    trace.target = trace.target.max(position);
    if trace.push(state) && position == trace.target {
        trace.is_eager |= ticks >= TRACED_TICKS[0].end;
        trace.last_period = trace.period();
        return true;
    }
    if trace.is_resumed && trace.period() > trace.last_period {
        // The thread has left its cycle. If it enters another, the timer finds that.
        reset();
    } else {
        registers[REG_EFL as usize] |= TRAP_FLAG;
    }
    false
}

/// Makes the call [`SYS_SPIN`], and returns across the red zone with all registers unchanged.
/// The trap flag takes effect one instruction late, so the first trap follows the return.
#[unsafe(naked)]
unsafe extern "C" fn yield_and_return() {
    naked_asm!(
        "push rax; push rcx; push r11",
        "mov eax, {number}",
        "syscall",
        "pop r11; pop rcx; pop rax",
        "mov byte ptr [rip + {has_resumed}], 1",
        "pushfq; or qword ptr [rsp], {trap_flag}; popfq",
        "ret {red_zone}",
        number = const SYS_SPIN,
        has_resumed = sym HAS_RESUMED,
        trap_flag = const TRAP_FLAG,
        red_zone = const RED_ZONE,
    )
}
