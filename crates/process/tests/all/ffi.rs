//! The calls of these tests that have no safe wrapper.

use std::alloc::{GlobalAlloc, Layout, System};
use std::fs::File;
use std::io;
use std::ops::Range;
use std::ptr::null_mut;
use std::sync::OnceLock;

use rustix::mm::{MapFlags, MsyncFlags, ProtFlags, mmap, msync, munmap};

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

/// A shared, writable mapping of a range of a file. Offsets are those of the file.
pub struct Mapping {
    address: *mut u8,
    pub range: Range<usize>,
}

impl Mapping {
    pub fn new(file: &File, range: Range<usize>) -> io::Result<Mapping> {
        let protection = ProtFlags::READ | ProtFlags::WRITE;
        let offset = range.start as u64;
        // SAFETY: the kernel chooses an unused address.
        let address =
            unsafe { mmap(null_mut(), range.len(), protection, MapFlags::SHARED, file, offset) };
        Ok(Mapping { address: address?.cast(), range })
    }

    fn pointer(&self, offset: usize) -> *mut u8 {
        assert!(self.range.contains(&offset));
        self.address.wrapping_add(offset - self.range.start)
    }

    pub fn load(&self, offset: usize) -> u8 {
        // SAFETY: the byte is mapped.
        unsafe { self.pointer(offset).read_volatile() }
    }

    pub fn store(&self, offset: usize, byte: u8) {
        // SAFETY: the byte is mapped, and nothing refers to it.
        unsafe { self.pointer(offset).write_volatile(byte) }
    }

    pub fn sync(&self, waits: bool) -> io::Result<()> {
        let flags = if waits { MsyncFlags::SYNC } else { MsyncFlags::ASYNC };
        // SAFETY: the range is mapped.
        Ok(unsafe { msync(self.address.cast(), self.range.len(), flags) }?)
    }
}

impl Drop for Mapping {
    fn drop(&mut self) {
        // SAFETY: nothing refers to the mapping.
        unsafe { munmap(self.address.cast(), self.range.len()) }.unwrap();
    }
}

pub fn system_info() -> libc::sysinfo {
    // SAFETY: all zeros is a valid `sysinfo`, and it is writable.
    unsafe {
        let mut info = std::mem::zeroed();
        assert_eq!(libc::sysinfo(&raw mut info), 0);
        info
    }
}

/// Sets the floating-point rounding mode, and returns the previous one. The thread must not compute
/// with floats while the mode is not 0.
pub fn replace_rounding_mode(mode: i32) -> i32 {
    unsafe extern "C" {
        safe fn fegetround() -> i32;
        safe fn fesetround(mode: i32) -> i32;
    }
    let previous = fegetround();
    assert_eq!(fesetround(mode), 0);
    previous
}

/// A function that each allocation calls. Only nodes set it.
pub static ALLOCATION_HOOK: OnceLock<fn()> = OnceLock::new();

struct HookedAllocator;

#[global_allocator]
static ALLOCATOR: HookedAllocator = HookedAllocator;

// SAFETY: each call is passed to the system's allocator.
unsafe impl GlobalAlloc for HookedAllocator {
    unsafe fn alloc(&self, layout: Layout) -> *mut u8 {
        if let Some(hook) = ALLOCATION_HOOK.get() {
            hook();
        }
        // SAFETY: the contract is the same.
        unsafe { System.alloc(layout) }
    }

    unsafe fn dealloc(&self, pointer: *mut u8, layout: Layout) {
        // SAFETY: the contract is the same.
        unsafe { System.dealloc(pointer, layout) }
    }
}

/// Maps the first eight bytes of a file, or anonymous memory, as shared memory.
pub fn shared_word(file: Option<&File>) -> &'static std::sync::atomic::AtomicU64 {
    let access = ProtFlags::READ | ProtFlags::WRITE;
    // SAFETY: the mapping is aligned and never unmapped, and callers do not truncate the file.
    unsafe {
        let address = match file {
            Some(file) => mmap(null_mut(), 8, access, MapFlags::SHARED, file, 0),
            None => rustix::mm::mmap_anonymous(null_mut(), 8, access, MapFlags::SHARED),
        };
        &*address.unwrap().cast()
    }
}

pub fn word_wiped_on_fork() -> &'static std::sync::atomic::AtomicU64 {
    let access = ProtFlags::READ | ProtFlags::WRITE;
    // SAFETY: the mapping is aligned and never unmapped.
    unsafe {
        let address = rustix::mm::mmap_anonymous(null_mut(), 8, access, MapFlags::PRIVATE).unwrap();
        rustix::mm::madvise(address, 8, rustix::mm::Advice::LinuxWipeOnFork).unwrap();
        &*address.cast()
    }
}
