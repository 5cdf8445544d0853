//! Tasks, as in `tokio::task`.

use std::any::{Any, type_name};
use std::future::{Future, poll_fn};
use std::panic::Location;
use std::pin::{Pin, pin};
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};
use std::sync::{Arc, Mutex};
use std::task::{Context, Poll, Waker};
use std::time::Duration;
use std::{fmt, io};

use ::tokio::sync::oneshot;

pub use super::join_set::JoinSet;
use super::time::Alarm;
use crate::blocking::Blocking;
use crate::real::Owner;
use crate::shared::{Shared, current_node};
use crate::sleeps::Deadline;
use crate::tasks::{Origin, SourceLocation, locked, store_waker};

/// Aborts a task without awaiting it.
#[derive(Clone, Debug)]
pub struct AbortHandle(Either<Arc<AbortState>, ::tokio::task::AbortHandle>);

/// The node's own version of something, or tokio's.
#[derive(Clone, Debug)]
pub(super) enum Either<Checked, Real> {
    Checked(Checked),
    Real(Real),
}

#[derive(Debug, Default)]
struct AbortState {
    is_requested: AtomicBool,
    is_finished: AtomicBool,
    /// Wakes the task when it is aborted.
    waker: Mutex<Option<Waker>>,
}

impl Default for AbortHandle {
    fn default() -> Self {
        AbortHandle(Either::Checked(Arc::default()))
    }
}

impl AbortHandle {
    pub(super) fn real(handle: ::tokio::task::AbortHandle) -> AbortHandle {
        AbortHandle(Either::Real(handle))
    }

    /// Aborts the task before its next poll. A blocking function that has started runs to its end.
    pub fn abort(&self) {
        match &self.0 {
            Either::Checked(abort) => {
                abort.is_requested.store(true, Relaxed);
                let waker = locked(&abort.waker).take();
                waker.into_iter().for_each(Waker::wake);
            }
            Either::Real(handle) => handle.abort(),
        }
    }

    /// Returns whether the task has finished.
    pub fn is_finished(&self) -> bool {
        match &self.0 {
            Either::Checked(abort) => abort.is_finished.load(Relaxed),
            Either::Real(handle) => handle.is_finished(),
        }
    }
}

/// Awaits the output of a task. Dropping it detaches the task.
#[derive(Debug)]
pub struct JoinHandle<T> {
    output: Either<oneshot::Receiver<Result<T, JoinError>>, ::tokio::task::JoinHandle<T>>,
    abort: AbortHandle,
}

type Payload = Box<dyn Any + Send>;

/// A task was cancelled, or it panicked outside a check. In a check, a panic is a violation.
#[derive(Clone, Copy)]
pub struct JoinError {
    /// Leaked, because the error is `Copy`.
    panic: Option<&'static Mutex<Option<Payload>>>,
}

impl JoinError {
    const CANCELLED: JoinError = JoinError { panic: None };

    pub(super) fn real(error: ::tokio::task::JoinError) -> JoinError {
        let panic = error.try_into_panic().ok();
        JoinError { panic: panic.map(|panic| &*Box::leak(Box::new(Mutex::new(Some(panic))))) }
    }

    /// Returns whether the task was aborted, or dropped with its runtime.
    pub fn is_cancelled(&self) -> bool {
        !self.is_panic()
    }

    /// Returns whether the task panicked.
    pub fn is_panic(&self) -> bool {
        self.panic.is_some()
    }

    /// Returns the payload of the panic.
    ///
    /// # Panics
    /// When [`try_into_panic`](JoinError::try_into_panic) fails.
    #[track_caller]
    pub fn into_panic(self) -> Box<dyn Any + Send> {
        self.try_into_panic().expect("`JoinError` reason is not a panic")
    }

    /// Returns the payload of the panic.
    ///
    /// # Errors
    /// The task was cancelled, or a copy of this error has taken the payload.
    pub fn try_into_panic(self) -> Result<Box<dyn Any + Send>, JoinError> {
        self.panic.and_then(|panic| locked(panic).take()).ok_or(self)
    }
}

impl PartialEq for JoinError {
    fn eq(&self, other: &Self) -> bool {
        self.is_panic() == other.is_panic()
    }
}

impl Eq for JoinError {}

impl fmt::Debug for JoinError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("JoinError").field("is_panic", &self.is_panic()).finish()
    }
}

impl fmt::Display for JoinError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(if self.is_panic() { "task panicked" } else { "task was cancelled" })
    }
}

impl std::error::Error for JoinError {}

impl From<JoinError> for io::Error {
    fn from(error: JoinError) -> io::Error {
        io::Error::other(error)
    }
}

/// Spawns a task in a check. `on_done` gets its result.
pub(super) fn start<F: Future + Send + 'static>(
    node: &Shared,
    location: SourceLocation,
    future: F,
    on_done: impl FnOnce(Result<F::Output, JoinError>) + Send + 'static,
) -> AbortHandle {
    let abort = Arc::new(AbortState::default());
    let task_state = abort.clone();
    let task = async move {
        let output = {
            let mut future = pin!(future);
            let abortable = poll_fn(|context| {
                if task_state.is_requested.load(Relaxed) {
                    return Poll::Ready(Err(JoinError::CANCELLED));
                }
                store_waker(&mut locked(&task_state.waker), context.waker());
                future.as_mut().poll(context).map(Ok)
            });
            abortable.await
        };
        task_state.is_finished.store(true, Relaxed);
        on_done(output);
    };
    node.spawn(Box::pin(task), Origin { location, type_name: type_name::<F>() });
    AbortHandle(Either::Checked(abort))
}

/// Spawns a blocking function in a check. `on_done` gets its result.
pub(super) fn start_blocking<T: Send + 'static>(
    node: &Shared,
    location: SourceLocation,
    function: impl FnOnce() -> T + Send + 'static,
    on_done: impl FnOnce(Result<T, JoinError>) + Send + 'static,
) -> AbortHandle {
    let abort = Arc::new(AbortState::default());
    let task_state = abort.clone();
    let task = async move {
        let node = current_node().expect("only its node polls a task");
        let delay = node.inner().schedule.delay(2);
        // A slow function counts as started, and its effects come at its end or at its start.
        let output = match delay {
            0 if task_state.is_requested.load(Relaxed) => Err(JoinError::CANCELLED),
            0 => Ok(call(&node, location, function).await),
            1 => {
                blocking_delay(node.clone(), location).await;
                Ok(call(&node, location, function).await)
            }
            _ => {
                let output = call(&node, location, function).await;
                blocking_delay(node, location).await;
                Ok(output)
            }
        };
        task_state.is_finished.store(true, Relaxed);
        on_done(output);
    };
    node.spawn(Box::pin(task), Origin { location, type_name: "" });
    AbortHandle(Either::Checked(abort))
}

/// Calls a blocking function, and lets other tasks run whenever it is parked.
async fn call<T: Send + 'static>(
    node: &Arc<Shared>,
    location: SourceLocation,
    function: impl FnOnce() -> T + Send + 'static,
) -> T {
    let blocking = Blocking::start(node, function);
    loop {
        if let Some(output) = blocking.wait() {
            return output;
        }
        blocking.woken(location).await;
        if node.inner().schedule.delay(1) > 0 {
            blocking_delay(node.clone(), location).await;
        }
        blocking.resume();
    }
}

/// Waits for as long as a slow blocking function runs.
fn blocking_delay(node: Arc<Shared>, location: SourceLocation) -> Alarm {
    let max_millis = match node.inner().schedule.sample(16) {
        0..8 => 10,
        8..15 => 100,
        _ => 1_000,
    };
    Alarm::new(
        node,
        Deadline::Work(Duration::from_millis(max_millis)),
        ("blocking function", location),
    )
}

/// Spawns a task.
///
/// # Panics
/// Outside both a check and a tokio runtime.
#[track_caller]
pub fn spawn<F: Future<Output: Send + 'static> + Send + 'static>(
    future: F,
) -> JoinHandle<F::Output> {
    let Some(node) = current_node() else {
        let owner = Owner::current();
        return JoinHandle::real(&owner, ::tokio::spawn(owner.scope(future)));
    };
    let (on_done, output) = oneshot::channel();
    let abort = start(&node, Location::caller(), future, |result| drop(on_done.send(result)));
    JoinHandle { output: Either::Checked(output), abort }
}

/// Runs a blocking function while the other tasks go on.
///
/// In a check, the function takes turns with the node's tasks. Messages, timers and tasks can run
/// before it starts, before its output is available, and while it waits in `blocking_send`,
/// `blocking_recv` or `blocking_lock`. It must not wait for a task in any other way, such as on a
/// channel of the standard library.
///
/// # Panics
/// Outside both a check and a tokio runtime.
#[track_caller]
pub fn spawn_blocking<T: Send + 'static>(
    function: impl FnOnce() -> T + Send + 'static,
) -> JoinHandle<T> {
    let Some(node) = current_node() else {
        let owner = Owner::current();
        return JoinHandle::real(&owner, ::tokio::task::spawn_blocking(owner.sync_scope(function)));
    };
    let (on_done, output) = oneshot::channel();
    let location = Location::caller();
    let abort = start_blocking(&node, location, function, |result| drop(on_done.send(result)));
    JoinHandle { output: Either::Checked(output), abort }
}

/// Lets other tasks run, and lets messages and timers reach the node.
pub async fn yield_now() {
    let Some(node) = current_node() else { return ::tokio::task::yield_now().await };
    let mut has_yielded = false;
    poll_fn(|context| {
        if std::mem::replace(&mut has_yielded, true) {
            return Poll::Ready(());
        }
        node.inner().has_yielded = true;
        context.waker().wake_by_ref();
        Poll::Pending
    })
    .await;
}

impl<T> JoinHandle<T> {
    fn real(owner: &Owner, handle: ::tokio::task::JoinHandle<T>) -> JoinHandle<T> {
        owner.adopt(handle.abort_handle());
        JoinHandle { abort: AbortHandle::real(handle.abort_handle()), output: Either::Real(handle) }
    }

    /// See [`AbortHandle::abort`].
    pub fn abort(&self) {
        self.abort.abort();
    }

    /// Returns a handle that aborts the task.
    pub fn abort_handle(&self) -> AbortHandle {
        self.abort.clone()
    }

    /// Returns whether the task has finished.
    pub fn is_finished(&self) -> bool {
        self.abort.is_finished()
    }
}

impl<T> Future for JoinHandle<T> {
    type Output = Result<T, JoinError>;
    fn poll(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Self::Output> {
        match &mut self.output {
            Either::Checked(output) => {
                Pin::new(output).poll(context).map(|sent| sent.unwrap_or(Err(JoinError::CANCELLED)))
            }
            Either::Real(handle) => Pin::new(handle).poll(context).map_err(JoinError::real),
        }
    }
}
