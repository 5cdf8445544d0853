//! tokio's locks, with a point of preemption before they are taken.
//!
//! Since 1.54, tokio takes a free lock first and checks the budget afterwards, so a preempted task
//! would already hold it. Guards, permits and errors are tokio's own.

use std::fmt;
use std::future::poll_fn;
use std::ops::{Deref, DerefMut};
use std::pin::pin;
use std::sync::Arc;
use std::task::ready;

use ::tokio::sync::{self as real, AcquireError, TryAcquireError, TryLockError};
use ::tokio::sync::{MutexGuard, OwnedMutexGuard, OwnedSemaphorePermit, SemaphorePermit};
use ::tokio::sync::{
    OwnedRwLockReadGuard, OwnedRwLockWriteGuard, RwLockReadGuard, RwLockWriteGuard,
};
use ::tokio::task::coop::{has_budget_remaining, poll_proceed};

use crate::shared::current_node;

/// In a check, polls `acquire` only while the task has some budget, as tokio did before 1.54.
async fn preemptible<F: Future>(acquire: F) -> F::Output {
    let is_checked = || current_node().is_some_and(|node| node.inner().schedule.is_revised());
    let mut acquire = pin!(acquire);
    poll_fn(|context| {
        if !has_budget_remaining() && is_checked() {
            drop(ready!(poll_proceed(context)));
        }
        acquire.as_mut().poll(context)
    })
    .await
}

/// Implements the conversions of a wrapper, and `Debug`.
macro_rules! wrapper {
    ($lock:ident $(, $T:ident)?) => {
        impl<$($T: ?Sized)?> $lock<$($T)?> {
            /// Returns the same lock with tokio's type, for code that needs that.
            #[expect(unsafe_code, reason = "tokio's owned guards need an `Arc` of its own type")]
            pub fn into_tokio(self: Arc<Self>) -> Arc<real::$lock<$($T)?>> {
                // SAFETY: the wrapper is `repr(transparent)`, and has no invariant or destructor.
                unsafe { Arc::from_raw(Arc::into_raw(self) as *const real::$lock<$($T)?>) }
            }
        }

        impl<$($T: ?Sized)?> Deref for $lock<$($T)?> {
            type Target = real::$lock<$($T)?>;
            fn deref(&self) -> &Self::Target {
                &self.0
            }
        }

        impl<$($T: ?Sized)?> DerefMut for $lock<$($T)?> {
            fn deref_mut(&mut self) -> &mut Self::Target {
                &mut self.0
            }
        }

        impl<$($T: ?Sized + fmt::Debug)?> fmt::Debug for $lock<$($T)?> {
            fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                self.0.fmt(f)
            }
        }

        $(impl<$T> From<$T> for $lock<$T> {
            fn from(value: $T) -> Self {
                Self::new(value)
            }
        })?
    };
}

/// [`tokio::sync::Mutex`](real::Mutex), before which a task can be preempted.
#[derive(Default)]
#[repr(transparent)]
pub struct Mutex<T: ?Sized>(real::Mutex<T>);

wrapper!(Mutex, T);

impl<T> Mutex<T> {
    /// Creates an unlocked lock.
    pub fn new(value: T) -> Self {
        Self(real::Mutex::new(value))
    }

    /// Creates an unlocked lock in a constant.
    pub const fn const_new(value: T) -> Self {
        Self(real::Mutex::const_new(value))
    }

    /// Returns the value.
    pub fn into_inner(self) -> T {
        self.0.into_inner()
    }
}

impl<T: ?Sized> Mutex<T> {
    /// Waits for the lock.
    pub async fn lock(&self) -> MutexGuard<'_, T> {
        preemptible(self.0.lock()).await
    }

    /// Waits for the lock, with a guard that owns the `Arc`.
    pub async fn lock_owned(self: Arc<Self>) -> OwnedMutexGuard<T> {
        preemptible(self.into_tokio().lock_owned()).await
    }

    /// Takes the lock, or fails if it would have to wait.
    pub fn try_lock_owned(self: Arc<Self>) -> Result<OwnedMutexGuard<T>, TryLockError> {
        self.into_tokio().try_lock_owned()
    }

    /// Blocks the thread until it has the lock.
    #[track_caller]
    pub fn blocking_lock_owned(self: Arc<Self>) -> OwnedMutexGuard<T> {
        self.into_tokio().blocking_lock_owned()
    }
}

/// [`tokio::sync::RwLock`](real::RwLock), before which a task can be preempted.
#[derive(Default)]
#[repr(transparent)]
pub struct RwLock<T: ?Sized>(real::RwLock<T>);

wrapper!(RwLock, T);

impl<T> RwLock<T> {
    /// Creates an unlocked lock.
    pub fn new(value: T) -> Self {
        Self(real::RwLock::new(value))
    }

    /// Creates an unlocked lock in a constant.
    pub const fn const_new(value: T) -> Self {
        Self(real::RwLock::const_new(value))
    }

    /// Returns the value.
    pub fn into_inner(self) -> T {
        self.0.into_inner()
    }

    /// Creates a lock with a limit on its readers.
    pub fn with_max_readers(value: T, max_reads: u32) -> Self {
        Self(real::RwLock::with_max_readers(value, max_reads))
    }

    /// Creates a lock with a limit on its readers in a constant.
    pub const fn const_with_max_readers(value: T, max_reads: u32) -> Self {
        Self(real::RwLock::const_with_max_readers(value, max_reads))
    }
}

impl<T: ?Sized> RwLock<T> {
    /// Waits for shared access.
    pub async fn read(&self) -> RwLockReadGuard<'_, T> {
        preemptible(self.0.read()).await
    }

    /// Waits for shared access, with a guard that owns the `Arc`.
    pub async fn read_owned(self: Arc<Self>) -> OwnedRwLockReadGuard<T> {
        preemptible(self.into_tokio().read_owned()).await
    }

    /// Takes shared access, or fails if it would have to wait.
    pub fn try_read_owned(self: Arc<Self>) -> Result<OwnedRwLockReadGuard<T>, TryLockError> {
        self.into_tokio().try_read_owned()
    }

    /// Waits for exclusive access.
    pub async fn write(&self) -> RwLockWriteGuard<'_, T> {
        preemptible(self.0.write()).await
    }

    /// Waits for exclusive access, with a guard that owns the `Arc`.
    pub async fn write_owned(self: Arc<Self>) -> OwnedRwLockWriteGuard<T> {
        preemptible(self.into_tokio().write_owned()).await
    }

    /// Takes exclusive access, or fails if it would have to wait.
    pub fn try_write_owned(self: Arc<Self>) -> Result<OwnedRwLockWriteGuard<T>, TryLockError> {
        self.into_tokio().try_write_owned()
    }

    /// Blocks the thread until it has shared access.
    #[track_caller]
    pub fn blocking_read_owned(self: Arc<Self>) -> OwnedRwLockReadGuard<T> {
        // Older versions of tokio lack this method and the next.
        crate::parker::block_on(self.into_tokio().read_owned())
    }

    /// Blocks the thread until it has exclusive access.
    #[track_caller]
    pub fn blocking_write_owned(self: Arc<Self>) -> OwnedRwLockWriteGuard<T> {
        crate::parker::block_on(self.into_tokio().write_owned())
    }
}

/// [`tokio::sync::Semaphore`](real::Semaphore), before which a task can be preempted.
#[repr(transparent)]
pub struct Semaphore(real::Semaphore);

wrapper!(Semaphore);

impl Semaphore {
    /// The most permits that a semaphore can have.
    pub const MAX_PERMITS: usize = real::Semaphore::MAX_PERMITS;

    /// Creates a semaphore.
    pub fn new(permits: usize) -> Self {
        Self(real::Semaphore::new(permits))
    }

    /// Creates a semaphore in a constant.
    pub const fn const_new(permits: usize) -> Self {
        Self(real::Semaphore::const_new(permits))
    }

    /// Waits for a permit, or fails if the semaphore is closed.
    pub async fn acquire(&self) -> Result<SemaphorePermit<'_>, AcquireError> {
        preemptible(self.0.acquire()).await
    }

    /// Like [`acquire`](Self::acquire), with a result that owns the `Arc`.
    pub async fn acquire_owned(self: Arc<Self>) -> Result<OwnedSemaphorePermit, AcquireError> {
        preemptible(self.into_tokio().acquire_owned()).await
    }

    /// Takes a permit, or fails if it would have to wait.
    pub fn try_acquire_owned(self: Arc<Self>) -> Result<OwnedSemaphorePermit, TryAcquireError> {
        self.into_tokio().try_acquire_owned()
    }

    /// Waits for `n` permits, or fails if the semaphore is closed.
    pub async fn acquire_many(&self, n: u32) -> Result<SemaphorePermit<'_>, AcquireError> {
        preemptible(self.0.acquire_many(n)).await
    }

    /// Like [`acquire_many`](Self::acquire_many), with a result that owns the `Arc`.
    pub async fn acquire_many_owned(
        self: Arc<Self>,
        n: u32,
    ) -> Result<OwnedSemaphorePermit, AcquireError> {
        preemptible(self.into_tokio().acquire_many_owned(n)).await
    }

    /// Takes `n` permits, or fails if it would have to wait.
    pub fn try_acquire_many_owned(
        self: Arc<Self>,
        n: u32,
    ) -> Result<OwnedSemaphorePermit, TryAcquireError> {
        self.into_tokio().try_acquire_many_owned(n)
    }

    /// Blocks the thread until it has a permit, or fails if the semaphore is closed.
    #[track_caller]
    pub fn blocking_acquire_owned(self: Arc<Self>) -> Result<OwnedSemaphorePermit, AcquireError> {
        self.blocking_acquire_many_owned(1)
    }

    /// Blocks the thread until it has `n` permits, or fails if the semaphore is closed.
    #[track_caller]
    pub fn blocking_acquire_many_owned(
        self: Arc<Self>,
        n: u32,
    ) -> Result<OwnedSemaphorePermit, AcquireError> {
        // Older versions of tokio lack this method.
        crate::parker::block_on(self.into_tokio().acquire_many_owned(n))
    }
}
