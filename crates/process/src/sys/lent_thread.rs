//! Runs code with the thread-local storage of an idle thread, and with simulated entropy and clocks.
//!
//! `HashMap` and `thread_rng` keep their seeds in that storage, so a sealed machine needs its own.
//! Passing each call to another thread would cost far more than the call. Instead, the caller points
//! its thread register at the storage of the *lender*, which sleeps without touching it.

use std::cell::{Cell, RefCell};
use std::collections::VecDeque;
use std::hint::black_box;
use std::io;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::ptr::NonNull;
use std::sync::atomic::Ordering::{Acquire, Relaxed, Release};
use std::sync::atomic::{AtomicBool, AtomicU32, AtomicUsize};
use std::sync::{Arc, Once};

use libc::*;

use super::filter::real_syscall;
use super::node::context::{detect_fsgsbase, set_thread_pointer, thread_pointer};
use crate::ambient::Ambient;

/// A lender only runs the destructors of its thread-local variables.
const STACK_SIZE: usize = 256 << 10;

// The phases of a loan.
const STARTING: u32 = 0;
const LENT: u32 = 1;
const RETURNED: u32 = 2;

#[derive(Default)]
struct Loan {
    phase: AtomicU32,
    thread_pointer: AtomicUsize,
}

/// These use no thread-local storage, not even `errno`.
impl Loan {
    fn enter(&self, phase: u32) {
        self.phase.store(phase, Release);
        self.futex(FUTEX_WAKE, 1);
    }

    fn wait_during(&self, phase: u32) {
        while self.phase.load(Acquire) == phase {
            self.futex(FUTEX_WAIT, phase);
        }
    }

    fn futex(&self, operation: c_int, value: u32) {
        let operation = (operation | FUTEX_PRIVATE_FLAG) as usize;
        // SAFETY: the address is that of a live atomic, and the timeout is null.
        unsafe {
            real_syscall(SYS_futex, [self.phase.as_ptr() as usize, operation, value as usize, 0])
        };
    }

    /// The body of a lender.
    fn lend(&self) {
        // A signal handler would use the storage.
        // SAFETY: all zeros is a valid set, and both calls get its address.
        unsafe {
            let mut all = std::mem::zeroed();
            sigfillset(&raw mut all);
            pthread_sigmask(SIG_BLOCK, &raw const all, std::ptr::null_mut());
        }
        self.thread_pointer.store(thread_pointer(), Relaxed);
        self.enter(LENT);
        self.wait_during(LENT);
    }
}

/// Lenders that were started ahead. On a busy machine, a new thread takes milliseconds to get a core.
#[derive(Default)]
struct Spares(VecDeque<Arc<Loan>>);

const SPARE_LENDERS: usize = 16;

thread_local! {
    /// Each thread has its own, because a lender inherits the captured output of a test.
    static SPARES: RefCell<Spares> = RefCell::default();
}

impl Spares {
    fn take(&mut self) -> io::Result<Arc<Loan>> {
        while self.0.len() <= SPARE_LENDERS {
            let loan = Arc::<Loan>::default();
            let lender = Arc::clone(&loan);
            std::thread::Builder::new().stack_size(STACK_SIZE).spawn(move || lender.lend())?;
            self.0.push_back(loan);
        }
        Ok(self.0.pop_front().expect("it was filled"))
    }
}

impl Drop for Spares {
    fn drop(&mut self) {
        for loan in &self.0 {
            loan.wait_during(STARTING);
            loan.enter(RETURNED);
        }
    }
}

/// A lender, and a value that is only ever used with its storage.
pub(crate) struct LentThread<T> {
    loan: Arc<Loan>,
    resident: Box<Resident<T>>,
}

struct Resident<T>(Option<T>);

// SAFETY: the value is created, used and dropped with the lender's storage and identity, by one caller
// at a time. It is reached only through closures that are `Send`.
unsafe impl<T> Send for Resident<T> {}

impl<T> LentThread<T> {
    pub fn spawn() -> io::Result<LentThread<T>> {
        static PREPARE: Once = Once::new();
        PREPARE.call_once(|| {
            detect_fsgsbase();
            HAS_LENDERS.store(true, Relaxed);
        });

        let loan = SPARES.with_borrow_mut(Spares::take)?;
        loan.wait_during(STARTING);
        Ok(LentThread { loan, resident: Box::new(Resident(None)) })
    }

    /// Calls `work` with the value. A panic continues in the caller.
    pub fn run(&mut self, ambient: &mut Ambient, work: &mut (dyn FnMut(&mut Option<T>) + Send)) {
        let (loan, resident) = (&self.loan, &mut self.resident);
        splitbrain::internal::delegate(&mut || work(resident.value()), &mut |call| {
            // SAFETY: the loan lasts until the drop, and `self` is borrowed mutably.
            unsafe { with_storage(loan, ambient, call) }
        });
    }
}

impl<T> Resident<T> {
    fn value(&mut self) -> &mut Option<T> {
        &mut self.0
    }
}

impl<T> Drop for LentThread<T> {
    fn drop(&mut self) {
        // When a copy of a machine is dropped depends on the search, so its panic is no result.
        let clear = || self.run(&mut Ambient::default(), &mut |value| drop(value.take()));
        let _ = catch_unwind(AssertUnwindSafe(clear));
        self.loan.enter(RETURNED);
    }
}

/// # Safety
/// The storage must be lent, and no other thread may be using it.
#[inline(never)]
unsafe fn with_storage(loan: &Loan, ambient: &mut Ambient, mut call: &mut (dyn FnMut() + Send)) {
    /// A panic cannot unwind out of this function, and so past the switch back.
    extern "C" fn enter(ambient: &mut Ambient, call: &mut &mut (dyn FnMut() + Send)) {
        AMBIENT.set(Some(NonNull::from(ambient)));
        call();
        AMBIENT.set(None);
    }

    // The compiler assumes that thread-local addresses are constant within a function.
    let enter: extern "C" fn(_, _) = black_box(enter);
    let own = thread_pointer();
    // SAFETY: the caller has sole use of the storage, and this function has no thread-local address.
    unsafe {
        set_thread_pointer(loan.thread_pointer.load(Relaxed));
        enter(ambient, &mut call);
        set_thread_pointer(own);
    }
}

/// Until this is set, the replaced functions of libc read no thread-local variable.
static HAS_LENDERS: AtomicBool = AtomicBool::new(false);

thread_local! {
    static AMBIENT: Cell<Option<NonNull<Ambient>>> = const { Cell::new(None) };
}

/// Answers a system call for entropy or the time, if a sealed machine makes it.
///
/// # Safety
/// The pointers among the arguments must be null or valid for the call.
pub(super) unsafe fn answer(number: c_long, [first, second]: [usize; 2]) -> Option<isize> {
    let is_replaced =
        matches!(number, SYS_getrandom | SYS_clock_gettime | SYS_gettimeofday | SYS_time);
    if !is_replaced || !HAS_LENDERS.load(Relaxed) {
        return None;
    }

    // It is taken, because an allocator may make one of these calls meanwhile.
    let mut pointer = AMBIENT.take()?;
    // SAFETY: `enter` has lent it for the call, and the caller vouches for the arguments.
    let result = unsafe {
        let ambient = pointer.as_mut();
        match number {
            SYS_getrandom if first != 0 => {
                (first as *mut u8).write_bytes(0, second);
                ambient.fill(std::slice::from_raw_parts_mut(first as *mut u8, second));
                Some(second as isize)
            }
            SYS_clock_gettime if second != 0 => {
                let now = ambient.read_clock();
                let (tv_sec, tv_nsec) = (now.as_secs() as _, now.subsec_nanos().into());
                (second as *mut timespec).write(timespec { tv_sec, tv_nsec });
                Some(0)
            }
            SYS_gettimeofday if first != 0 => {
                let now = ambient.read_clock();
                let (tv_sec, tv_usec) = (now.as_secs() as _, now.subsec_micros().into());
                (first as *mut timeval).write(timeval { tv_sec, tv_usec });
                Some(0)
            }
            SYS_time => {
                let seconds = ambient.read_clock().as_secs() as isize;
                NonNull::new(first as *mut isize).inspect(|result| result.write(seconds));
                Some(seconds)
            }
            _ => None,
        }
    };
    AMBIENT.set(Some(pointer));
    result
}
