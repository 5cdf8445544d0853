//! `tokio::task::JoinSet`.

use std::future::{Future, poll_fn};
use std::panic::{Location, resume_unwind};
use std::task::{Context, Poll, ready};

use ::tokio::sync::mpsc;

use super::task::{AbortHandle, JoinError, start, start_blocking};
use crate::real::Owner;
use crate::shared::current_node;

/// Tasks that are awaited in the order in which they finish. Dropping the set aborts them.
#[derive(Debug)]
pub struct JoinSet<T> {
    /// Its tasks in a check, once there are any.
    simulated: Option<SimulatedSet<T>>,
    real: ::tokio::task::JoinSet<T>,
}

#[derive(Debug)]
struct SimulatedSet<T> {
    done: mpsc::UnboundedSender<Result<T, JoinError>>,
    results: mpsc::UnboundedReceiver<Result<T, JoinError>>,
    running: Vec<AbortHandle>,
    len: usize,
}

impl<T: Send + 'static> SimulatedSet<T> {
    fn new() -> SimulatedSet<T> {
        let (done, results) = mpsc::unbounded_channel();
        SimulatedSet { done, results, running: Vec::new(), len: 0 }
    }

    /// Returns the function that a task calls with its result.
    fn done(&self) -> impl FnOnce(Result<T, JoinError>) + Send + use<T> {
        let done = self.done.clone();
        // The set may have been dropped.
        move |result| drop(done.send(result))
    }

    fn add(&mut self, task: AbortHandle) -> AbortHandle {
        self.running.retain(|task| !task.is_finished());
        self.running.push(task.clone());
        self.len += 1;
        task
    }
}

impl<T> Default for JoinSet<T> {
    fn default() -> Self {
        JoinSet::new()
    }
}

impl<T> JoinSet<T> {
    /// Creates an empty set.
    pub fn new() -> JoinSet<T> {
        JoinSet { simulated: None, real: ::tokio::task::JoinSet::new() }
    }

    /// Returns the number of tasks that have not been joined.
    pub fn len(&self) -> usize {
        self.real.len() + self.simulated.as_ref().map_or(0, |simulated| simulated.len)
    }

    /// Returns whether all tasks have been joined.
    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }

    fn abort_simulated(&self) {
        self.simulated.iter().flat_map(|simulated| &simulated.running).for_each(AbortHandle::abort);
    }
}

impl<T: Send + 'static> JoinSet<T> {
    /// Spawns a task in the set.
    #[track_caller]
    pub fn spawn<F: Future<Output = T> + Send + 'static>(&mut self, future: F) -> AbortHandle {
        let Some(node) = current_node() else {
            let owner = Owner::current();
            return adopt(&owner, self.real.spawn(owner.scope(future)));
        };
        let simulated = self.simulated.get_or_insert_with(SimulatedSet::new);
        simulated.add(start(&node, Location::caller(), future, simulated.done()))
    }

    /// Spawns a blocking function in the set. See [`spawn_blocking`](super::task::spawn_blocking).
    #[track_caller]
    pub fn spawn_blocking<F: FnOnce() -> T + Send + 'static>(&mut self, call: F) -> AbortHandle {
        let Some(node) = current_node() else {
            let owner = Owner::current();
            return adopt(&owner, self.real.spawn_blocking(owner.sync_scope(call)));
        };
        let simulated = self.simulated.get_or_insert_with(SimulatedSet::new);
        simulated.add(start_blocking(&node, Location::caller(), call, simulated.done()))
    }

    /// Waits for the next task that finishes. Returns `None` if the set is empty. It is cancel
    /// safe.
    pub async fn join_next(&mut self) -> Option<Result<T, JoinError>> {
        poll_fn(|context| self.poll_join_next(context)).await
    }

    /// Polls for the next task that finishes.
    pub fn poll_join_next(&mut self, cx: &mut Context<'_>) -> Poll<Option<Result<T, JoinError>>> {
        let Some(simulated) = self.simulated.as_mut().filter(|simulated| simulated.len > 0) else {
            return self.real.poll_join_next(cx).map_err(JoinError::real);
        };
        let result = ready!(simulated.results.poll_recv(cx));
        simulated.len -= 1;
        Poll::Ready(result)
    }

    /// Joins a task that has already finished, if there is one.
    pub fn try_join_next(&mut self) -> Option<Result<T, JoinError>> {
        let Some(simulated) = self.simulated.as_mut().filter(|simulated| simulated.len > 0) else {
            return self.real.try_join_next().map(|result| result.map_err(JoinError::real));
        };
        let result = simulated.results.try_recv().ok()?;
        simulated.len -= 1;
        Some(result)
    }

    /// Waits for all tasks, and returns their outputs in the order in which they finished.
    ///
    /// # Panics
    /// When one of them was cancelled or panicked.
    pub async fn join_all(mut self) -> Vec<T> {
        let mut outputs = Vec::with_capacity(self.len());
        while let Some(result) = self.join_next().await {
            match result.map_err(JoinError::try_into_panic) {
                Ok(output) => outputs.push(output),
                Err(Ok(panic)) => resume_unwind(panic),
                Err(Err(error)) => panic!("{error}"),
            }
        }
        outputs
    }

    /// Aborts all tasks. They stay in the set until they are joined.
    pub fn abort_all(&mut self) {
        self.abort_simulated();
        self.real.abort_all();
    }

    /// Removes all tasks from the set without aborting them.
    pub fn detach_all(&mut self) {
        self.simulated = None;
        self.real.detach_all();
    }

    /// Aborts all tasks, and waits until they have finished.
    pub async fn shutdown(&mut self) {
        self.abort_all();
        while self.join_next().await.is_some() {}
    }
}

fn adopt(owner: &Owner, task: ::tokio::task::AbortHandle) -> AbortHandle {
    owner.adopt(task.clone());
    AbortHandle::real(task)
}

impl<T: Send + 'static, F: Future<Output = T> + Send + 'static> Extend<F> for JoinSet<T> {
    fn extend<I: IntoIterator<Item = F>>(&mut self, futures: I) {
        for future in futures {
            self.spawn(future);
        }
    }
}

impl<T: Send + 'static, F: Future<Output = T> + Send + 'static> FromIterator<F> for JoinSet<T> {
    fn from_iter<I: IntoIterator<Item = F>>(futures: I) -> Self {
        let mut set = JoinSet::new();
        set.extend(futures);
        set
    }
}

impl<T> Drop for JoinSet<T> {
    fn drop(&mut self) {
        self.abort_simulated();
    }
}
