//! openraft's runtime trait, on the tasks, clock and random numbers of a splitbrain node.

use std::future::Future;
use std::ops::{Add, AddAssign, Sub, SubAssign};
use std::time::Duration;

use openraft::async_runtime::{AsyncRuntime, TokioOneShotSender};
use rand::SeedableRng;
use rand::rngs::StdRng;
use splitbrain_async::tokio::{sync::oneshot, task, task_local, time};

#[derive(Debug, Default, PartialEq, Eq)]
pub struct Node;

task_local! {
    /// Whether the tasks of this node wait for responses without a timeout.
    static PATIENT: bool;
}

/// Runs a node, and all tasks that it spawns.
pub async fn run(no_timeouts: bool, node: impl Future<Output = ()>) {
    PATIENT.scope(no_timeouts, node).await;
}

fn limit(duration: Duration) -> Duration {
    if PATIENT.get() { Duration::MAX } else { duration }
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct Instant(time::Instant);

impl openraft::Instant for Instant {
    fn now() -> Instant {
        Instant(time::Instant::now())
    }
}

impl Add<Duration> for Instant {
    type Output = Instant;
    fn add(self, duration: Duration) -> Instant {
        Instant(self.0 + duration)
    }
}

impl AddAssign<Duration> for Instant {
    fn add_assign(&mut self, duration: Duration) {
        self.0 += duration;
    }
}

impl Sub<Duration> for Instant {
    type Output = Instant;
    fn sub(self, duration: Duration) -> Instant {
        Instant(self.0 - duration)
    }
}

impl SubAssign<Duration> for Instant {
    fn sub_assign(&mut self, duration: Duration) {
        self.0 -= duration;
    }
}

impl Sub for Instant {
    type Output = Duration;
    fn sub(self, earlier: Instant) -> Duration {
        self.0 - earlier.0
    }
}

impl AsyncRuntime for Node {
    type JoinError = task::JoinError;
    type JoinHandle<T: Send + 'static> = task::JoinHandle<T>;
    type Sleep = time::Sleep;
    type Instant = Instant;
    type TimeoutError = time::error::Elapsed;
    type Timeout<R, F: Future<Output = R> + Send> = time::Timeout<F>;
    type ThreadLocalRng = StdRng;
    type OneshotSender<T: Send> = TokioOneShotSender<T>;
    type OneshotReceiverError = oneshot::error::RecvError;
    type OneshotReceiver<T: Send> = oneshot::Receiver<T>;

    fn spawn<F>(future: F) -> task::JoinHandle<F::Output>
    where
        F: Future<Output: Send + 'static> + Send + 'static,
    {
        task::spawn(PATIENT.scope(PATIENT.get(), future))
    }
    fn sleep(duration: Duration) -> time::Sleep {
        time::sleep(duration)
    }
    fn sleep_until(Instant(deadline): Instant) -> time::Sleep {
        time::sleep_until(deadline)
    }
    fn timeout<R, F: Future<Output = R> + Send>(duration: Duration, future: F) -> time::Timeout<F> {
        time::timeout(limit(duration), future)
    }
    fn timeout_at<R, F: Future<Output = R> + Send>(
        Instant(deadline): Instant,
        future: F,
    ) -> time::Timeout<F> {
        time::timeout_at(deadline, future)
    }
    fn is_panic(error: &task::JoinError) -> bool {
        error.is_panic()
    }
    fn thread_rng() -> StdRng {
        StdRng::seed_from_u64(splitbrain_async::random())
    }
    fn oneshot<T: Send>() -> (TokioOneShotSender<T>, oneshot::Receiver<T>) {
        let (sender, receiver) = oneshot::channel();
        (TokioOneShotSender(sender), receiver)
    }
}
