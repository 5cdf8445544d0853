//! The calls for futexes. Threads have no priorities, so there are none to inherit.

use libc::*;

use super::time::{TIMESPEC, clock, read_duration, read_valid_duration};
use crate::kernel::threads::Wait;
use crate::kernel::threads::futexes::{ANY, Futex};
use crate::kernel::{Kernel, Result, errno, unsupported};
use crate::sys::guest::spaces;
use crate::sys::pointer::Pointer;

/// The limits of Linux on a robust list, and on the futexes of one `futex_waitv`.
const MAX_ROBUST: usize = 2048;
const MAX_AWAITED: u32 = 128;
const FUTEX2_SIZE_U32: i32 = 2;

/// Linux's `robust_list_head`. The lowest bit of a link marks a futex with priority inheritance.
#[derive(Clone, Copy)]
#[repr(C)]
struct RobustList {
    first: usize,
    word_offset: isize,
    pending: usize,
}

/// Linux's `futex_waitv`.
#[derive(Clone, Copy)]
#[repr(C)]
struct Awaited {
    value: u64,
    address: usize,
    flags: i32,
    reserved: u32,
}

fn identify(kernel: &mut Kernel, word: Pointer, flags: i32) -> Result<Futex> {
    let address = word.address();
    let is_exact = kernel.model.has_futex_details();
    if is_exact && !address.is_multiple_of(size_of::<u32>()) {
        return errno(EINVAL);
    }
    let may_share = kernel.has_guest() && (flags & FUTEX_PRIVATE_FLAG == 0 || !is_exact);
    Ok(match may_share.then(|| spaces::view_at(address)).flatten() {
        Some(view) if is_exact => Futex::Shared { memory: view.memory.id, offset: view.offset },
        Some(_) if kernel.processes.all.len() > 1 => {
            return unsupported("a `futex` that processes share");
        }
        _ => Futex::Private { process: kernel.threads.current().process, address },
    })
}

/// Reads a timeout, which is absolute if it has a clock.
fn read_timeout(
    kernel: &Kernel,
    timeout: Pointer,
    clock_id: Option<clockid_t>,
) -> Result<Option<u64>> {
    let micros = if timeout.is_null() || !kernel.model.has_futex_details() {
        read_duration(timeout, TIMESPEC)?
    } else {
        Some(read_valid_duration(timeout, TIMESPEC)?)
    };
    Ok(micros.map(|micros| micros.saturating_sub(clock_id.map_or(0, clock))))
}

pub(super) fn futex(
    kernel: &mut Kernel,
    word: Pointer,
    operation: i32,
    value: u32,
    timeout: Pointer,
    second: Pointer,
    operand: u32,
) -> Result {
    let command = operation & FUTEX_CMD_MASK;
    // A waiter does not look at its word again, which may be unmapped by now.
    if matches!(command, FUTEX_WAIT | FUTEX_WAIT_BITSET) && kernel.threads.current().call.has_waited
    {
        return kernel.wait_futex(None);
    }
    let futex = identify(kernel, word, operation)?;
    let is_realtime = operation & FUTEX_CLOCK_REALTIME != 0 || command == FUTEX_LOCK_PI;
    let clock_id = (command != FUTEX_WAIT).then_some(if is_realtime {
        CLOCK_REALTIME
    } else {
        CLOCK_MONOTONIC
    });
    let bits = if matches!(command, FUTEX_WAIT_BITSET | FUTEX_WAKE_BITSET) { operand } else { ANY };
    let [count, second_count] = [value as i32, timeout.address() as i32];
    let wake = |kernel: &mut Kernel, futex, count: i32| {
        kernel.wake_futex(futex, bits, count as usize).len()
    };
    match command {
        _ if bits == 0 => errno(EINVAL),
        FUTEX_WAIT | FUTEX_WAIT_BITSET => {
            let timeout = read_timeout(kernel, timeout, clock_id)?;
            if word.read::<u32>()? != value {
                return errno(EAGAIN);
            }
            kernel.threads.current().futexes = vec![(futex, bits)];
            kernel.wait_futex(timeout)
        }
        FUTEX_WAKE if !kernel.model.has_futex_details() => Ok(wake(kernel, futex, count)),
        FUTEX_WAKE | FUTEX_WAKE_BITSET => Ok(wake(kernel, futex, count.max(1))),
        FUTEX_REQUEUE | FUTEX_CMP_REQUEUE if count < 0 || second_count < 0 => errno(EINVAL),
        FUTEX_CMP_REQUEUE if word.read::<u32>()? != operand => errno(EAGAIN),
        FUTEX_REQUEUE | FUTEX_CMP_REQUEUE => {
            let target = identify(kernel, second, operation)?;
            Ok(wake(kernel, futex, count)
                + kernel.threads.requeue(futex, target, second_count as usize))
        }
        FUTEX_WAKE_OP => {
            let target = identify(kernel, second, operation)?;
            let holds = update_and_compare(second, operand)?;
            Ok(wake(kernel, futex, count.max(1))
                + if holds { wake(kernel, target, second_count.max(1)) } else { 0 })
        }
        // glibc knows the first thread of a linked program by another id than the kernel does.
        FUTEX_LOCK_PI..=FUTEX_TRYLOCK_PI | FUTEX_LOCK_PI2 if !kernel.has_guest() => {
            unsupported("a `futex` with priority inheritance")
        }
        FUTEX_TRYLOCK_PI => try_lock(kernel, word)?.then_some(0).map_or(errno(EAGAIN), Ok),
        FUTEX_LOCK_PI | FUTEX_LOCK_PI2 => {
            let timeout = read_timeout(kernel, timeout, clock_id)?;
            if kernel.threads.current().call.woken_by.is_some() || try_lock(kernel, word)? {
                return Ok(0);
            }
            kernel.threads.current().futexes = vec![(futex, ANY)];
            kernel.wait(Wait::Futex, timeout).and(errno(ETIMEDOUT))
        }
        FUTEX_UNLOCK_PI if owner(word.read()?) != kernel.threads.current().id => errno(EPERM),
        FUTEX_UNLOCK_PI => pass_lock(kernel, futex, word, 0).and(Ok(0)),
        FUTEX_WAIT_REQUEUE_PI => unsupported("`FUTEX_WAIT_REQUEUE_PI`"),
        FUTEX_CMP_REQUEUE_PI => unsupported("`FUTEX_CMP_REQUEUE_PI`"),
        _ => errno(ENOSYS),
    }
}

/// Applies the operation that `FUTEX_OP` has encoded, and returns the result of its comparison.
fn update_and_compare(word: Pointer, encoded: u32) -> Result<bool> {
    let (update, comparison) = ((encoded >> 28) as i32, (encoded >> 24 & 0xf) as i32);
    // Two signed fields of 12 bits.
    let [mut argument, limit] = [8, 20].map(|shift| (encoded << shift) as i32 >> 20);
    if update & FUTEX_OP_OPARG_SHIFT != 0 {
        argument = 1i32.wrapping_shl(argument as u32);
    }
    let old: i32 = word.read()?;
    word.write(match update & !FUTEX_OP_OPARG_SHIFT {
        FUTEX_OP_SET => argument,
        FUTEX_OP_ADD => old.wrapping_add(argument),
        FUTEX_OP_OR => old | argument,
        FUTEX_OP_ANDN => old & !argument,
        FUTEX_OP_XOR => old ^ argument,
        _ => return errno(ENOSYS),
    })?;
    Ok(match comparison {
        FUTEX_OP_CMP_EQ => old == limit,
        FUTEX_OP_CMP_NE => old != limit,
        FUTEX_OP_CMP_LT => old < limit,
        FUTEX_OP_CMP_LE => old <= limit,
        FUTEX_OP_CMP_GT => old > limit,
        FUTEX_OP_CMP_GE => old >= limit,
        _ => return errno(ENOSYS),
    })
}

fn owner(value: u32) -> usize {
    (value & FUTEX_TID_MASK) as usize
}

fn try_lock(kernel: &mut Kernel, word: Pointer) -> Result<bool> {
    let (value, me) = (word.read::<u32>()?, kernel.threads.current().id);
    match owner(value) {
        0 => word.write(value & FUTEX_OWNER_DIED | me as u32).and(Ok(true)),
        owner if owner == me => errno(EDEADLK),
        owner if kernel.threads.find(owner).is_none() => errno(ESRCH),
        _ => word.write(value | FUTEX_WAITERS).and(Ok(false)),
    }
}

/// Makes a waiter the owner of a lock, if there is one.
fn pass_lock(kernel: &mut Kernel, futex: Futex, word: Pointer, flags: u32) -> Result<()> {
    let next = kernel.wake_futex(futex, ANY, 1).pop();
    word.write(next.map_or(0, |id| id as u32 | FUTEX_WAITERS) | flags)
}

pub(super) fn futex_waitv(
    kernel: &mut Kernel,
    list: Pointer,
    count: u32,
    flags: u32,
    timeout: Pointer,
    clock_id: clockid_t,
) -> Result {
    if kernel.threads.current().call.has_waited {
        return kernel.wait_futex(None);
    }
    let has_clock = timeout.is_null() || matches!(clock_id, CLOCK_REALTIME | CLOCK_MONOTONIC);
    if flags != 0 || list.is_null() || !(1..=MAX_AWAITED).contains(&count) || !has_clock {
        return errno(EINVAL);
    }
    let timeout = read_timeout(kernel, timeout, Some(clock_id))?;
    let mut futexes = Vec::new();
    for Awaited { value, address, flags, reserved } in list.read_array(count as usize)? {
        if flags & !FUTEX_PRIVATE_FLAG != FUTEX2_SIZE_U32 || reserved != 0 {
            return errno(EINVAL);
        }
        futexes.push((identify(kernel, list.follow(address), flags)?, ANY));
        if list.follow(address).read::<u32>()? != value as u32 {
            return errno(EAGAIN);
        }
    }
    kernel.threads.current().futexes = futexes;
    kernel.wait_futex(timeout)
}

pub(super) fn set_robust_list(kernel: &mut Kernel, head: usize, size: usize) -> Result<()> {
    if size != size_of::<RobustList>() {
        return errno(EINVAL);
    }
    kernel.threads.current().robust_list = head;
    Ok(())
}

pub(super) fn get_robust_list(
    kernel: &mut Kernel,
    id: u32,
    head: Pointer,
    size: Pointer,
) -> Result<()> {
    let id = if id == 0 { kernel.threads.current().id } else { id as usize };
    let Some(thread) = kernel.threads.find(id) else { return errno(ESRCH) };
    size.write(size_of::<RobustList>())?;
    head.write(thread.robust_list)
}

/// Releases the robust locks of the current thread, or of its whole process, which is ending.
/// `memory` is any pointer of that process.
pub(in crate::sys) fn release_robust_locks(
    kernel: &mut Kernel,
    memory: Pointer,
    ends_process: bool,
) {
    for (thread, head) in kernel.threads.take_robust_lists(ends_process) {
        // Linux stops at a bad address.
        let _ = release_list(kernel, thread, memory.follow(head));
    }
}

fn release_list(kernel: &mut Kernel, thread: usize, head: Pointer) -> Result<()> {
    let RobustList { first, word_offset, pending } = head.read()?;
    let links = std::iter::successors(Some(first), |link| head.follow(link & !1).read().ok());
    let links = links.take(MAX_ROBUST).take_while(|link| link & !1 != head.address());
    for link in links.filter(|link| *link != pending).chain([pending]).filter(|link| *link != 0) {
        let word = head.follow((link & !1).wrapping_add_signed(word_offset));
        let (futex, value) = (identify(kernel, word, 0)?, word.read::<u32>()?);
        match (owner(value) == thread, link & 1 != 0) {
            (true, true) => pass_lock(kernel, futex, word, FUTEX_OWNER_DIED)?,
            (true, false) => {
                word.write(value & FUTEX_WAITERS | FUTEX_OWNER_DIED)?;
                kernel.wake_futex(futex, ANY, 1);
            }
            // The thread has ended between an unlock and its wake-up.
            (false, false) if link == pending && owner(value) == 0 => {
                drop(kernel.wake_futex(futex, ANY, 1))
            }
            (false, _) => {}
        }
    }
    Ok(())
}

/// Wakes those that wait for the locks or the end of the current thread, whose id is at `word`.
pub(in crate::sys) fn announce_exit(kernel: &mut Kernel, word: Pointer) {
    release_robust_locks(kernel, word, false);
    if let Ok(futex) = identify(kernel, word, 0) {
        kernel.wake_futex(futex, ANY, usize::MAX);
    }
}
