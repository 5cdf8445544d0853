//! Finds out whether a clock read may come from within the memory allocator, as with jemalloc and
//! mimalloc. The kernel allocates and runs other threads, so such a read must not enter it.

use std::hint::black_box;
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};

/// A size that glibc serves from its heap, and not from a thread's cache or with `mmap`.
const PROBE_SIZE: usize = 32 << 10;

static MAY_READ_CLOCK: AtomicBool = AtomicBool::new(false);

/// Checks whether the allocator is that of glibc. Any other may read the clock.
pub(super) fn probe() {
    // SAFETY: the call has no arguments.
    let used = || unsafe { libc::mallinfo() }.uordblks;
    let before = used();
    let _block = black_box(Vec::<u8>::with_capacity(PROBE_SIZE));
    MAY_READ_CLOCK.store(used() == before, Relaxed);
}

/// Records that the allocator has read the clock, as a wrapper of glibc's may.
pub(super) fn note_clock_read() {
    MAY_READ_CLOCK.store(true, Relaxed);
}

pub(super) fn may_read_clock() -> bool {
    MAY_READ_CLOCK.load(Relaxed)
}
