//! The calls that describe the machine, and its random numbers.

use libc::*;

use super::time::{TIMEVAL, clock, split_micros};
use crate::kernel::{Kernel, Result};
use crate::sys::pointer::Pointer;

/// The memory that every node reports, whatever the real machine has. Half of it is free.
const MEMORY_BYTES: u64 = 8 << 30;

pub(super) fn uname(kernel: &mut Kernel, dest: Pointer) -> Result<()> {
    dest.fill(|it: &mut utsname| {
        let fields = [&mut it.sysname, &mut it.nodename, &mut it.release, &mut it.machine];
        let texts = ["Linux", &kernel.names[kernel.me.index()], "6.1.0", "x86_64"];
        for (field, text) in fields.into_iter().zip(texts) {
            field[..64].iter_mut().zip(text.bytes()).for_each(|(to, byte)| *to = byte as _);
        }
    })
}

pub(super) fn sysinfo(_: &mut Kernel, dest: Pointer) -> Result<()> {
    dest.fill(|info: &mut sysinfo| {
        info.uptime = split_micros(clock(CLOCK_BOOTTIME), TIMEVAL)[0] as i64;
        info.totalram = MEMORY_BYTES;
        info.freeram = MEMORY_BYTES / 2;
        info.mem_unit = 1;
        info.procs = 1;
    })
}

pub(super) fn getrandom(kernel: &mut Kernel, buffer: Pointer, length: usize) -> Result {
    buffer.with_buffer(length, |buffer| Ok(kernel.fill_random(buffer)))
}
