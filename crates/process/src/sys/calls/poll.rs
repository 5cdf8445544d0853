//! The calls that wait until descriptors are ready.

use libc::*;

use super::descriptors::opened;
use super::signals::mask_call;
use super::time::{TIMESPEC, TIMEVAL, read_duration, split_micros};
use crate::kernel::{Kernel, Result, Stop, errno};
use crate::sys::pointer::Pointer;

const BITS_PER_WORD: usize = u64::BITS as usize;

/// Converts a timeout to microseconds. A negative one never ends.
fn from_millis(millis: i32) -> Option<u64> {
    u64::try_from(millis).ok().map(|millis| millis * 1000)
}

pub(super) fn poll(kernel: &mut Kernel, entries: Pointer, count: u32, millis: i32) -> Result {
    poll_entries(kernel, entries, count, from_millis(millis))
}

pub(super) fn ppoll(
    kernel: &mut Kernel,
    entries: Pointer,
    count: u32,
    timeout: Pointer,
    mask: Pointer,
) -> Result {
    mask_call(kernel, mask)?;
    poll_entries(kernel, entries, count, read_duration(timeout, TIMESPEC)?)
}

fn poll_entries(kernel: &mut Kernel, array: Pointer, count: u32, timeout: Option<u64>) -> Result {
    let mut entries = array.read_array::<pollfd>(count as usize)?;
    let wanted = Vec::from_iter(entries.iter().map(|entry| (entry.fd, entry.events)));
    kernel.with_polled(&wanted, |kernel| {
        entries.iter_mut().for_each(|entry| entry.revents = kernel.poll(entry.fd, entry.events));
        array.write_array(&entries)?;
        match entries.iter().filter(|entry| entry.revents != 0).count() {
            0 => kernel.wait_in_poll(timeout).map(|()| 0),
            ready => Ok(ready),
        }
    })
}

pub(super) fn select(
    kernel: &mut Kernel,
    count: i32,
    readable: Pointer,
    writable: Pointer,
    exceptional: Pointer,
    timeout: Pointer,
) -> Result {
    poll_sets(kernel, count, [readable, writable, exceptional], timeout, TIMEVAL)
}

pub(super) fn pselect6(
    kernel: &mut Kernel,
    count: i32,
    readable: Pointer,
    writable: Pointer,
    exceptional: Pointer,
    timeout: Pointer,
    mask: Pointer,
) -> Result {
    mask_call(kernel, mask.follow(mask.read_optional()?.unwrap_or(0)))?;
    poll_sets(kernel, count, [readable, writable, exceptional], timeout, TIMESPEC)
}

/// The fraction of the `timeout` has `units` per microsecond.
fn poll_sets(
    kernel: &mut Kernel,
    count: i32,
    sets: [Pointer; 3],
    timeout: Pointer,
    units: u64,
) -> Result {
    const EVENTS: [i16; 3] = [POLLIN | POLLHUP | POLLERR, POLLOUT | POLLERR, POLLPRI];
    let count = usize::try_from(count).map_err(|_| Stop::Errno(EINVAL))?;
    // As on Linux, a count beyond the table is cut. The sets are then often shorter.
    let table = kernel.open_descriptors().last().map_or(0, |last| *last as usize + 1);
    let count = count.min(table.next_multiple_of(BITS_PER_WORD));
    let words = count.div_ceil(BITS_PER_WORD);
    let bit = |fd: i32| (fd as usize / BITS_PER_WORD, 1u64 << (fd as usize % BITS_PER_WORD));
    let sets = Vec::from_iter(sets.into_iter().zip(EVENTS).filter(|(set, _)| !set.is_null()));
    let mut wanted = Vec::new();
    for (set, events) in &sets {
        let set = set.read_array::<u64>(words)?;
        let members = (0..count as i32).filter(|fd| set[bit(*fd).0] & bit(*fd).1 != 0);
        wanted.extend(members.map(|fd| (fd, *events)));
    }
    if let Some(deadline) = kernel.threads.current().call.deadline {
        // Linux accepts a timeout in read-only memory.
        let _ = timeout.write(split_micros(deadline.saturating_sub(kernel.now), units));
    }
    kernel.with_polled(&wanted, |kernel| {
        // A descriptor that is closed during the wait counts as ready.
        let may_be_closed =
            kernel.threads.current().call.has_waited && kernel.model.holds_polled_descriptions();
        let mut ready = Vec::new();
        for &(fd, events) in &wanted {
            match kernel.poll(fd, events) {
                POLLNVAL if !may_be_closed => return errno(EBADF),
                found if found & (events | POLLNVAL) != 0 => ready.push((fd, events)),
                _ => {}
            }
        }
        if ready.is_empty() {
            kernel.wait_in_poll(read_duration(timeout, units)?)?;
        }
        for (set, events) in sets {
            let mut result = vec![0; words];
            for (word, mask) in ready.iter().filter(|it| it.1 == events).map(|it| bit(it.0)) {
                result[word] |= mask;
            }
            set.write_array(&result)?;
        }
        Ok(ready.len())
    })
}

pub(super) fn epoll_create(kernel: &mut Kernel) -> Result {
    epoll_create1(kernel, 0)
}

pub(super) fn epoll_create1(kernel: &mut Kernel, flags: i32) -> Result {
    let fd = kernel.open_epoll();
    opened(kernel, fd, flags)
}

pub(super) fn epoll_ctl(
    kernel: &mut Kernel,
    epoll: i32,
    operation: i32,
    fd: i32,
    event: Pointer,
) -> Result {
    let event =
        if operation == EPOLL_CTL_DEL { None } else { event.read_optional::<epoll_event>()? };
    let event = event.map_or((0, 0), |event| (event.events as i32, event.u64));
    kernel.control_epoll(epoll, operation, fd, event)
}

pub(super) fn epoll_wait(
    kernel: &mut Kernel,
    epoll: i32,
    events: Pointer,
    count: i32,
    millis: i32,
) -> Result {
    events.with_packed(count.max(0) as usize, |events| {
        kernel.wait_epoll(epoll, events, from_millis(millis))
    })
}

pub(super) fn epoll_pwait(
    kernel: &mut Kernel,
    epoll: i32,
    events: Pointer,
    count: i32,
    millis: i32,
    mask: Pointer,
) -> Result {
    mask_call(kernel, mask)?;
    epoll_wait(kernel, epoll, events, count, millis)
}

pub(super) fn epoll_pwait2(
    kernel: &mut Kernel,
    epoll: i32,
    events: Pointer,
    count: i32,
    timeout: Pointer,
    mask: Pointer,
) -> Result {
    mask_call(kernel, mask)?;
    let timeout = read_duration(timeout, TIMESPEC)?;
    events.with_packed(count.max(0) as usize, |events| kernel.wait_epoll(epoll, events, timeout))
}
