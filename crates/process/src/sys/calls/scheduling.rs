//! The calls for priorities, policies and processors.

use libc::*;

use super::time::{TIMESPEC, split_micros};
use crate::kernel::processes::{INIT, USER_ID};
use crate::kernel::scheduling::{PROCESSORS, Scheduling};
use crate::kernel::signals::Target;
use crate::kernel::{Kernel, Result, Stop, errno, unsupported};
use crate::sys::pointer::Pointer;

/// What `getpriority` returns for a niceness of 0.
const DEFAULT_PRIORITY: i32 = 20;
const MAX_NICE: i32 = 19;
const MAX_REAL_TIME_PRIORITY: i32 = 99;
const TIME_SLICE_MICROS: u64 = 4000;
/// An I/O priority has its class above this many bits.
const IO_CLASS_SHIFT: i32 = 13;
const IO_CLASS_REAL_TIME: i32 = 1;
const IO_CLASS_IDLE: i32 = 3;

pub(super) fn sched_yield(kernel: &mut Kernel) -> Result<()> {
    let result = kernel.yield_thread();
    // A signal ends the wait, but the call never fails.
    if result.is_err() && matches!(kernel.interrupt_call(), Err(Stop::Blocked)) {
        result
    } else {
        Ok(())
    }
}

pub(super) fn spin(kernel: &mut Kernel) -> Result<()> {
    kernel.wait_in_spin()
}

/// Returns the settings of a thread, or of the current one for 0.
fn settings(kernel: &mut Kernel, thread: i32) -> Result<&mut Scheduling> {
    match if kernel.model.has_task_settings() { thread } else { 0 } {
        ..0 => errno(EINVAL),
        0 => Ok(&mut kernel.threads.current().scheduling),
        _ if thread as usize == INIT => errno(EPERM),
        _ => Ok(&mut kernel.named_thread(thread as usize)?.scheduling),
    }
}

fn read_settings(kernel: &mut Kernel, thread: i32) -> Result<Scheduling> {
    if thread as usize == INIT {
        Ok(Scheduling::default())
    } else {
        settings(kernel, thread).copied()
    }
}

/// Returns the settings of a thread, or of those of a group or a user. There is at least one.
fn selected(kernel: &mut Kernel, kind: u32, id: u32) -> Result<Vec<&mut Scheduling>> {
    let target = match (if kernel.model.has_task_settings() { kind } else { PRIO_PROCESS }, id) {
        (PRIO_PROCESS, _) => return Ok(vec![settings(kernel, id as i32).or(errno(ESRCH))?]),
        (PRIO_PGRP, 0) => Target::Group(kernel.process().group),
        (PRIO_PGRP, _) => Target::Group(id as usize),
        (PRIO_USER, 0 | USER_ID) => Target::AllExcept(0),
        (PRIO_USER, _) => return errno(ESRCH),
        _ => return errno(EINVAL),
    };
    let processes = kernel.recipients(target);
    let threads = kernel.threads.iter_mut().filter(|thread| processes.contains(&thread.process));
    let all = Vec::from_iter(threads.map(|thread| &mut thread.scheduling));
    if all.is_empty() { errno(ESRCH) } else { Ok(all) }
}

pub(super) fn sched_getaffinity(
    kernel: &mut Kernel,
    thread: i32,
    size: u32,
    mask: Pointer,
) -> Result {
    const SIZE: usize = size_of::<u64>();
    if (size == 0 || !size.is_multiple_of(SIZE as u32)) && kernel.model.has_task_settings() {
        return errno(EINVAL);
    }
    mask.write(u64::from(read_settings(kernel, thread).or(errno(ESRCH))?.affinity())).map(|()| SIZE)
}

pub(super) fn sched_setaffinity(
    kernel: &mut Kernel,
    thread: i32,
    size: u32,
    mask: Pointer,
) -> Result<()> {
    let settings = settings(kernel, thread).or(errno(ESRCH))?;
    let wanted: u8 = if size == 0 { 0 } else { mask.read()? };
    if wanted & PROCESSORS == 0 {
        return errno(EINVAL);
    }
    settings.excluded_processors = !wanted;
    Ok(())
}

pub(super) fn getcpu(kernel: &mut Kernel, processor: Pointer, node: Pointer) -> Result<()> {
    processor.write_optional(settings(kernel, 0)?.affinity().trailing_zeros())?;
    node.write_optional(0u32)
}

pub(super) fn sched_getscheduler(kernel: &mut Kernel, thread: i32) -> Result {
    let Scheduling { policy, resets_on_fork, .. } = read_settings(kernel, thread)?;
    Ok((policy | if resets_on_fork { SCHED_RESET_ON_FORK } else { 0 }) as usize)
}

pub(super) fn sched_setscheduler(
    kernel: &mut Kernel,
    thread: i32,
    policy: i32,
    priority: Pointer,
) -> Result<()> {
    let priority = priority.read_optional()?.ok_or(Stop::Errno(EINVAL))?;
    let old = settings(kernel, thread)?;
    let resets_on_fork = policy & SCHED_RESET_ON_FORK != 0;
    change(
        old,
        Scheduling { policy: policy & !SCHED_RESET_ON_FORK, resets_on_fork, ..*old },
        priority,
    )
}

/// Without privileges, a thread can only lower its priority.
fn change(old: &mut Scheduling, new: Scheduling, priority: i32) -> Result<()> {
    let is_raised = new.nice < old.nice
        || old.policy == SCHED_IDLE && new.policy != SCHED_IDLE
        || old.resets_on_fork && !new.resets_on_fork;
    match (new.policy, priority) {
        (SCHED_OTHER | SCHED_BATCH | SCHED_IDLE, 0) if !is_raised => *old = new,
        (SCHED_OTHER | SCHED_BATCH | SCHED_IDLE | SCHED_DEADLINE, 0)
        | (SCHED_FIFO | SCHED_RR, 1..=MAX_REAL_TIME_PRIORITY) => return errno(EPERM),
        _ => return errno(EINVAL),
    }
    Ok(())
}

pub(super) fn sched_getparam(kernel: &mut Kernel, thread: i32, priority: Pointer) -> Result<()> {
    read_settings(kernel, thread).and_then(|_| priority.write(0i32))
}

pub(super) fn sched_setparam(kernel: &mut Kernel, thread: i32, priority: Pointer) -> Result<()> {
    let policy = sched_getscheduler(kernel, thread)?;
    sched_setscheduler(kernel, thread, policy as i32, priority)
}

pub(super) fn sched_getattr(
    kernel: &mut Kernel,
    thread: i32,
    attributes: Pointer,
    size: u32,
    flags: u32,
) -> Result<()> {
    if (size as usize) < size_of::<sched_attr>() || flags != 0 {
        return errno(EINVAL);
    }
    let settings = read_settings(kernel, thread)?;
    attributes.fill(|attributes: &mut sched_attr| {
        attributes.size = size_of::<sched_attr>() as u32;
        attributes.sched_policy = settings.policy as u32;
        attributes.sched_flags = settings.resets_on_fork.into();
        attributes.sched_nice = settings.nice;
    })
}

pub(super) fn sched_setattr(
    kernel: &mut Kernel,
    thread: i32,
    attributes: Pointer,
    flags: u32,
) -> Result<()> {
    let wanted: sched_attr =
        attributes.read_optional()?.filter(|_| flags == 0).ok_or(Stop::Errno(EINVAL))?;
    if wanted.sched_flags > 1 {
        return unsupported("`sched_setattr` with a flag other than `SCHED_FLAG_RESET_ON_FORK`");
    }
    let old = settings(kernel, thread)?;
    let new = Scheduling {
        policy: wanted.sched_policy as i32,
        resets_on_fork: wanted.sched_flags != 0,
        nice: wanted.sched_nice.min(MAX_NICE),
        ..*old
    };
    change(old, new, wanted.sched_priority as i32)
}

pub(super) fn sched_get_priority_max(kernel: &mut Kernel, policy: i32) -> Result {
    match policy {
        _ if !kernel.model.has_task_settings() => Ok(0),
        SCHED_FIFO | SCHED_RR => Ok(MAX_REAL_TIME_PRIORITY as usize),
        SCHED_OTHER | SCHED_BATCH | SCHED_IDLE | SCHED_DEADLINE => Ok(0),
        _ => errno(EINVAL),
    }
}

pub(super) fn sched_get_priority_min(kernel: &mut Kernel, policy: i32) -> Result {
    Ok(sched_get_priority_max(kernel, policy)?.min(1))
}

pub(super) fn sched_rr_get_interval(
    kernel: &mut Kernel,
    thread: i32,
    interval: Pointer,
) -> Result<()> {
    settings(kernel, thread).and_then(|_| interval.write(split_micros(TIME_SLICE_MICROS, TIMESPEC)))
}

pub(super) fn getpriority(kernel: &mut Kernel, kind: u32, id: u32) -> Result {
    let nice =
        selected(kernel, kind, id)?.iter().map(|thread| thread.nice).fold(MAX_NICE, i32::min);
    Ok((DEFAULT_PRIORITY - nice) as usize)
}

pub(super) fn setpriority(kernel: &mut Kernel, kind: u32, id: u32, nice: i32) -> Result<()> {
    let mut result = Ok(());
    for thread in selected(kernel, kind, id)? {
        if nice < thread.nice {
            result = errno(EACCES);
        } else {
            thread.nice = nice.min(MAX_NICE);
        }
    }
    result
}

/// The kinds are those of `getpriority`, but count from 1.
pub(super) fn ioprio_get(kernel: &mut Kernel, kind: u32, id: u32) -> Result {
    let threads = selected(kernel, kind.wrapping_sub(1), id)?;
    Ok(threads.iter().map(|thread| thread.io_priority as usize).min().unwrap_or(0))
}

pub(super) fn ioprio_set(kernel: &mut Kernel, kind: u32, id: u32, priority: i32) -> Result<()> {
    match priority >> IO_CLASS_SHIFT {
        IO_CLASS_REAL_TIME => return errno(EPERM),
        0 if priority == 0 => {}
        2..=IO_CLASS_IDLE => {}
        _ => return errno(EINVAL),
    }
    selected(kernel, kind.wrapping_sub(1), id)?
        .into_iter()
        .for_each(|thread| thread.io_priority = priority);
    Ok(())
}
