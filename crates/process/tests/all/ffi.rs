//! The calls of these tests that have no safe wrapper.

use std::fs::File;
use std::io;
use std::ptr::null_mut;

use rustix::mm::{MapFlags, ProtFlags, mmap, munmap};

/// Reads a file through a private mapping. No other thread may use the file.
pub fn read_mapped(file: &File) -> io::Result<Vec<u8>> {
    let length = file.metadata()?.len() as usize;
    if length == 0 {
        return Ok(Vec::new());
    }
    // SAFETY: the mapping is read only within the file's length, and before it is unmapped.
    unsafe {
        let address = mmap(null_mut(), length, ProtFlags::READ, MapFlags::PRIVATE, file, 0)?;
        let bytes = std::slice::from_raw_parts(address.cast::<u8>(), length).to_vec();
        munmap(address, length)?;
        Ok(bytes)
    }
}

/// Returns the seconds of `timespec_get`, and the result of `clock`.
pub fn read_c_clocks() -> (i64, i64) {
    unsafe extern "C" {
        fn timespec_get(time: &mut libc::timespec, base: i32) -> i32;
        fn clock() -> i64;
    }
    let mut time = libc::timespec { tv_sec: 0, tv_nsec: 0 };
    // SAFETY: the declarations are those of C11, and 1 is `TIME_UTC`.
    unsafe {
        assert_eq!(timespec_get(&mut time, 1), 1);
        (time.tv_sec, clock())
    }
}

/// Sets the limit on open files.
pub fn limit_open_files(limit: u64) {
    let limits = libc::rlimit { rlim_cur: limit, rlim_max: limit };
    // SAFETY: the structure is readable.
    assert_eq!(unsafe { libc::setrlimit(libc::RLIMIT_NOFILE, &raw const limits) }, 0);
}

/// Makes `SIGPIPE` kill the process.
pub fn reset_sigpipe() {
    // SAFETY: no handler is installed.
    unsafe { libc::signal(libc::SIGPIPE, libc::SIG_DFL) };
}

/// Reads the processor's time stamp counter.
pub fn rdtsc() -> u64 {
    // SAFETY: every x86-64 processor has the instruction.
    unsafe { std::arch::x86_64::_rdtsc() }
}

pub fn thread_id() -> i32 {
    // SAFETY: the call has no arguments.
    unsafe { libc::gettid() }
}

/// Reads `CLOCK_MONOTONIC`, whose value `Instant` hides.
pub fn monotonic_time() -> std::time::Duration {
    let mut time = libc::timespec { tv_sec: 0, tv_nsec: 0 };
    // SAFETY: the structure is writable.
    assert_eq!(unsafe { libc::clock_gettime(libc::CLOCK_MONOTONIC, &raw mut time) }, 0);
    std::time::Duration::new(time.tv_sec as u64, time.tv_nsec as u32)
}
