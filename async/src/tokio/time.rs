//! Time, as in `tokio::time`.

use std::fmt;
use std::future::Future;
use std::panic::Location;
use std::pin::Pin;
use std::sync::{Arc, OnceLock};
use std::task::{Context, Poll, Waker, ready};
pub use std::time::Duration;

use ::tokio::task::coop::{RestoreOnPending, has_budget_remaining, unconstrained};
pub use ::tokio::time::MissedTickBehavior;

pub use super::instant::Instant;
pub use super::interval::{Interval, interval, interval_at};
use super::task::Either;
use crate::shared::{Shared, current_node};
use crate::sleeps::{Deadline, FOREVER, StepTime, TICK};
use crate::tasks::SourceLocation;
use crate::{budget, locations};

/// What a sleep is for, and where it was created.
type SleepOrigin = (&'static str, SourceLocation);

/// A future that completes at a deadline.
pub struct Sleep(Either<SimulatedSleep, Pin<Box<::tokio::time::Sleep>>>);

impl fmt::Debug for Sleep {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Sleep")
    }
}

/// A future that completes when the engine fires a timer of its node.
pub(super) struct Alarm {
    node: Arc<Shared>,
    state: State,
    origin: SleepOrigin,
}

#[derive(Clone, Copy)]
enum State {
    /// It has this place among the node's sleeps.
    Set(usize),
    /// Its deadline is the time of this step, or within a tick before it. On tokio it may wait for
    /// the next tick.
    Empty(u64),
    /// Its deadline had passed by a tick or more when it was set.
    Late,
}

impl Alarm {
    pub(super) fn new(node: Arc<Shared>, deadline: Deadline, origin: SleepOrigin) -> Alarm {
        let mut alarm = Alarm { node, state: State::Late, origin };
        alarm.set(Some(deadline));
        alarm
    }

    /// Sets the deadline. `None` is one before the node's start.
    fn set(&mut self, deadline: Option<Deadline>) {
        let slot = if let State::Set(slot) = self.state { Some(slot) } else { None };
        let waker = {
            let inner = &mut *self.node.inner();
            let now = inner.sleeps.now();
            let length = deadline.and_then(|deadline| match deadline {
                Deadline::After(length) | Deadline::Work(length) => Some(length),
                // tokio rounds a deadline up to a tick, so one that has just passed may still wait.
                Deadline::At(expires_at, _) => (now.clock.saturating_sub(expires_at) < TICK)
                    .then(|| expires_at.saturating_sub(now.clock)),
            });
            self.state = match deadline.zip(length) {
                None => State::Late,
                Some((_, Duration::ZERO)) => State::Empty(now.step),
                Some((deadline, _)) => {
                    let sim_time =
                        inner.schedule.sim_time().map(|at| at + inner.schedule.lateness());
                    self.state =
                        State::Set(inner.sleeps.start(slot, deadline, sim_time, self.origin));
                    return;
                }
            };
            slot.and_then(|slot| inner.sleeps.remove(slot))
        };
        waker.into_iter().for_each(Waker::wake);
    }
}

impl Future for Alarm {
    type Output = ();
    fn poll(self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<()> {
        let budget = ready!(budget::proceed(context));
        let inner = &mut *self.node.inner();
        match self.state {
            State::Set(slot) if !inner.sleeps.poll(slot, context.waker()) => {
                locations::record_origin(self.origin.1);
                Poll::Pending
            }
            State::Empty(step)
                if step == inner.sleeps.now().step && inner.schedule.empty_sleeps_wait() =>
            {
                inner.next_tick.push(context.waker().clone());
                locations::record_origin(self.origin.1);
                Poll::Pending
            }
            State::Set(_) | State::Empty(_) | State::Late => {
                budget.iter().for_each(RestoreOnPending::made_progress);
                Poll::Ready(())
            }
        }
    }
}

impl Drop for Alarm {
    fn drop(&mut self) {
        if let State::Set(slot) = self.state {
            let waker = self.node.inner().sleeps.remove(slot);
            drop(waker);
        }
    }
}

/// A sleep in a check.
struct SimulatedSleep {
    alarm: Alarm,
    /// The step that created it, the time of a simulation then, and its length.
    created: (StepTime, Option<Duration>, Duration),
    /// Computed on demand for a relative sleep, because a trace records each read of the clock.
    deadline: OnceLock<Instant>,
    /// Whether it has been polled or reset. Until then tokio's timer does not know it.
    is_registered: bool,
}

impl SimulatedSleep {
    fn new(node: Arc<Shared>, duration: Duration, origin: SleepOrigin) -> SimulatedSleep {
        let created = {
            let inner = node.inner();
            (inner.sleeps.now(), inner.schedule.sim_time(), duration.min(FOREVER))
        };
        let alarm = Alarm::new(node, Deadline::After(duration), origin);
        SimulatedSleep { alarm, created, deadline: OnceLock::new(), is_registered: false }
    }

    fn reset(&mut self, deadline: Instant) {
        self.alarm.node.time();
        self.alarm.set(deadline.deadline());
        self.deadline = deadline.into();
    }

    fn deadline(&self) -> Instant {
        *self.deadline.get_or_init(|| {
            let node = &self.alarm.node;
            let (mut from, exact, duration) = self.created;
            let now = node.time();
            let elapsed = node.inner().schedule.time_after(from.clock, exact);
            from.clock = if from.step == now.step { now.clock } else { from.clock + elapsed };
            from.clock = from.clock.min(now.clock);
            Instant::after(from, duration)
        })
    }
}

/// Waits until `duration` has passed. In a check, a sleep of 30 years or more never ends.
#[track_caller]
pub fn sleep(duration: Duration) -> Sleep {
    Sleep::after(duration, "sleep")
}

/// Waits until `deadline`.
#[track_caller]
pub fn sleep_until(deadline: Instant) -> Sleep {
    Sleep::until(deadline, "sleep")
}

impl Sleep {
    #[track_caller]
    fn after(duration: Duration, kind: &'static str) -> Sleep {
        Sleep(match current_node() {
            Some(node) => {
                Either::Checked(SimulatedSleep::new(node, duration, (kind, Location::caller())))
            }
            None => Either::Real(Box::pin(::tokio::time::sleep(duration))),
        })
    }

    #[track_caller]
    pub(super) fn until(deadline: Instant, kind: &'static str) -> Sleep {
        let Some(node) = current_node() else {
            let real = ::tokio::time::sleep_until(deadline.into_std().into());
            return Sleep(Either::Real(Box::pin(real)));
        };
        let mut sleep = SimulatedSleep::new(node, Duration::ZERO, (kind, Location::caller()));
        sleep.reset(deadline);
        Sleep(Either::Checked(sleep))
    }

    /// Returns the instant at which it completes.
    pub fn deadline(&self) -> Instant {
        match &self.0 {
            Either::Checked(timed) => timed.deadline(),
            Either::Real(sleep) => Instant::from_std(sleep.deadline().into_std()),
        }
    }

    /// Changes the deadline, even if the sleep has completed.
    pub fn reset(mut self: Pin<&mut Self>, deadline: Instant) {
        match &mut self.0 {
            Either::Checked(timed) => {
                timed.is_registered = true;
                timed.reset(deadline);
            }
            Either::Real(sleep) => sleep.as_mut().reset(deadline.into_std().into()),
        }
    }

    /// Returns whether it has elapsed. As on tokio, that is `false` until it is polled or reset.
    pub fn is_elapsed(&self) -> bool {
        match &self.0 {
            Either::Checked(SimulatedSleep { is_registered: false, .. }) => false,
            Either::Checked(SimulatedSleep { alarm, .. }) => match alarm.state {
                State::Set(slot) => alarm.node.inner().sleeps.has_ended(slot),
                State::Empty(_) | State::Late => true,
            },
            Either::Real(sleep) => sleep.is_elapsed(),
        }
    }
}

impl Future for Sleep {
    type Output = ();
    fn poll(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<()> {
        match &mut self.0 {
            Either::Checked(timed) => {
                timed.is_registered = true;
                Pin::new(&mut timed.alarm).poll(context)
            }
            Either::Real(sleep) => sleep.as_mut().poll(context),
        }
    }
}

/// Errors of `tokio::time`.
pub mod error {
    use std::fmt;

    /// The deadline of a timeout passed before its future completed.
    #[derive(PartialEq, Eq, Debug)]
    pub struct Elapsed(pub(super) ());

    impl fmt::Display for Elapsed {
        fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
            f.write_str("deadline has elapsed")
        }
    }

    impl std::error::Error for Elapsed {}

    impl From<Elapsed> for std::io::Error {
        fn from(error: Elapsed) -> Self {
            std::io::Error::new(std::io::ErrorKind::TimedOut, error)
        }
    }
}

/// A future with a deadline.
#[derive(Debug)]
pub struct Timeout<F> {
    future: Pin<Box<F>>,
    sleep: Sleep,
}

/// Requires `future` to complete within `duration`.
#[track_caller]
pub fn timeout<F: IntoFuture>(duration: Duration, future: F) -> Timeout<F::IntoFuture> {
    let sleep = Sleep::after(duration, "timeout");
    Timeout { future: Box::pin(future.into_future()), sleep }
}

/// Requires `future` to complete before `deadline`.
#[track_caller]
pub fn timeout_at<F: IntoFuture>(deadline: Instant, future: F) -> Timeout<F::IntoFuture> {
    let sleep = Sleep::until(deadline, "timeout");
    Timeout { future: Box::pin(future.into_future()), sleep }
}

impl<F> Timeout<F> {
    /// Returns a reference to the future.
    pub fn get_ref(&self) -> &F {
        &self.future
    }
}

impl<F: Unpin> Timeout<F> {
    /// Returns a mutable reference to the future.
    pub fn get_mut(&mut self) -> &mut F {
        &mut self.future
    }

    /// Returns the future.
    pub fn into_inner(self) -> F {
        *Pin::into_inner(self.future)
    }
}

impl<F: Future> Future for Timeout<F> {
    type Output = Result<F::Output, error::Elapsed>;
    fn poll(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Self::Output> {
        let had_budget = has_budget_remaining();
        if let Poll::Ready(output) = self.future.as_mut().poll(context) {
            return Poll::Ready(Ok(output));
        }
        // As on tokio, a future that always spends the whole budget must still time out.
        let elapsed = if had_budget && !has_budget_remaining() {
            Pin::new(&mut unconstrained(&mut self.sleep)).poll(context)
        } else {
            Pin::new(&mut self.sleep).poll(context)
        };
        elapsed.map(|()| Err(error::Elapsed(())))
    }
}
