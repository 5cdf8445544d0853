//! Progress reporting and cancellation for simulation and all later engines. It belongs to this
//! layer because a campaign calls its observer, and the observer saves the campaign.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};
use std::time::Duration;

use splitbrain_invariants::interrupt::Interrupt;

use crate::protocol::{Span, watchdog};
use crate::simulate::CampaignState;
use crate::system::untyped::AnyScenario;

/// How long an engine may go on after a limit was reached, to record and render what it has found.
pub(crate) const GRACE: Duration = Duration::from_millis(700);

/// Returns how long recording and rendering a violation may go on after a limit was reached. Real
/// programs need seconds for each replay.
pub(crate) fn grace_for(scenario: &AnyScenario) -> Duration {
    if scenario.runtime_kind().is_programs() { Duration::from_secs(120) } else { GRACE }
}

/// The number of polls between two evaluations of an interrupt.
pub(crate) const POLLS_PER_EVALUATION: u64 = 32;

/// A budget that work spends by polling its interrupt.
pub(crate) struct PollBudget {
    pub(crate) spent: Arc<AtomicU64>,
    pub(crate) limit: u64,
    pub(crate) poll_cost: u64,
    /// The reason with which the work is interrupted at the limit.
    pub(crate) reason: &'static str,
}

impl PollBudget {
    /// Returns an interrupt that counts its polls, and fires at `limits` or once the budget is
    /// spent.
    pub(crate) fn interrupt(self, limits: Interrupt) -> Interrupt {
        let PollBudget { spent, limit, poll_cost, reason } = self;
        let cost = poll_cost * POLLS_PER_EVALUATION;
        Interrupt::when(move || {
            let is_spent = !watchdog::is_asking() && spent.fetch_add(cost, Relaxed) >= limit;
            limits.reason().or_else(|| is_spent.then(|| reason.to_string()))
        })
    }
}

/// The progress of an engine, as passed to [`Observer::look`].
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Progress<'a> {
    /// An exploration.
    Exploring {
        /// The number of distinct states stored.
        states: usize,
        /// The number of transitions taken.
        transitions: u64,
        /// The depth being expanded.
        depth: u32,
        /// The number of stored states that are not yet expanded.
        frontier: usize,
        /// The index of the first state at each depth so far.
        /// [`explore::estimate`](crate::explore::estimate()) estimates the total from these.
        levels: &'a [usize],
        /// The depth limit, if any.
        deepest: Option<u32>,
    },
    /// A simulation.
    Simulating {
        /// The number of finished runs.
        runs: u64,
        /// The requested number of runs, if any.
        of: Option<u64>,
        /// The number of steps in all runs.
        steps: u64,
        /// The virtual time of all runs.
        lasted: Span,
        /// The requested virtual time, if any.
        of_time: Option<Span>,
        /// The number of goals that some run has reached.
        reached: usize,
        /// The number of goals.
        goals: usize,
        /// The number of failed runs.
        failures: u64,
        /// The number of kinds of fault that have occurred.
        faults: usize,
        /// Always `None`.
        shown: Option<u64>,
    },
    /// The shrinking of a counterexample.
    Shrinking {
        /// The number of candidate traces and runs tried.
        tries: u64,
        /// The length of the shortest counterexample so far.
        steps: usize,
    },
}

/// A disk operation of an exploration; see [`Observer::stored`].
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum DiskUse {
    /// It loaded its states from a checkpoint.
    Resumed,
    /// It wrote a checkpoint.
    Saved,
    /// Its states no longer fit in memory, and it continues on disk.
    Spilled,
}

/// The limit at which an observer has stopped the work.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum LimitReached {
    /// The user cancelled the work, for example with Ctrl-C.
    Cancelled,
    /// This time limit has passed.
    Time(Duration),
    /// The process and its simulated hosts use at least this limit, in bytes.
    Memory(u64),
}

/// Receives the progress of an engine, and can stop it. Engines never read a clock or the memory
/// usage themselves, so such limits belong here.
pub trait Observer {
    /// Called periodically. Return a reason, such as "out of time", to stop the engine.
    fn look(&mut self, progress: &Progress<'_>) -> Option<String>;

    /// Returns the condition that ends work between two calls of [`look`](Observer::look): in the
    /// middle of a simulated run, a replay or a monitor. It should fire once a limit has been
    /// exceeded for `grace`. Engines ask for a grace period where they are saving a result.
    ///
    /// The default never fires. An interrupted run is discarded, along with every run after it.
    fn interrupt(&self, grace: Duration) -> Interrupt {
        let _ = grace;
        Interrupt::default()
    }

    /// Returns the number of threads for the searches that an engine starts by itself, to shorten a
    /// counterexample or to confirm a fix. It affects only the running time. The default is 1.
    fn threads(&self) -> usize {
        1
    }

    /// Called before each [`look`](Observer::look) of the search that checks an
    /// [`Invariant::recovers`](crate::Invariant::recovers), with the number of its states so far.
    fn recovering(&mut self, invariant: &str, states: usize) {
        let _ = (invariant, states);
    }

    /// Called as soon as a violation is found, before it is shrunk, with a short description.
    fn found(&mut self, description: &str) {
        let _ = description;
    }

    /// Called when a run of programs has just failed, and again if the failure is not confirmed.
    #[doc(hidden)]
    fn announce(&mut self, message: &str) {
        let _ = message;
    }

    /// Called with the plan, the seed and the number of a failed run that has just been announced.
    #[doc(hidden)]
    fn keep_plan(&mut self, _: &crate::simulate::Plan, _: (u64, u64)) {}

    /// Returns whether an open-ended campaign has done enough runs. Called periodically. The
    /// default ends it at once.
    fn enough(&mut self) -> bool {
        true
    }

    /// Returns the deadlines of an open-ended campaign of slow runs. No run starts after the first,
    /// which must imply [`enough`](Observer::enough), and the second interrupts those in progress.
    #[doc(hidden)]
    fn deadlines(&self) -> [Interrupt; 2] {
        Default::default()
    }

    /// Called periodically during a campaign, and with `last` set at its end. `results` returns the
    /// contents of the campaign file, for observers that save it. Not called for runs during
    /// shrinking.
    fn keep(&mut self, results: &dyn Fn() -> CampaignState, last: bool) {
        let _ = (results, last);
    }

    /// Returns whether a checkpoint is due. An exploration with checkpoints calls this often, and
    /// at the end of each level. Keep returning `true` until one is [saved](DiskUse::Saved).
    fn wants_checkpoint(&mut self, level_ended: bool) -> bool {
        level_ended
    }

    /// Called after an exploration with `states` states has used the disk.
    fn stored(&mut self, operation: DiskUse, states: usize) {
        let _ = (operation, states);
    }

    /// Called when an exploration stops because it cannot write its checkpoint.
    #[doc(hidden)]
    fn lost_checkpoint(&mut self, _: &std::io::Error) {}

    /// Called before a [`look`](Observer::look) of a search, with its work since the last
    /// call. A unit costs about as much as a transition. The sum is the same in every run. `bytes` is
    /// the size of the search, if it has a memory limit.
    #[doc(hidden)]
    fn worked(&mut self, units: u64, bytes: usize) {
        let _ = (units, bytes);
    }

    /// Returns the limit at which this observer has stopped an engine, with the reason that it gave.
    #[doc(hidden)]
    fn reached_limit(&self) -> Option<(LimitReached, String)> {
        None
    }

    /// Returns whether a search that this observer has stopped should analyse what makes it large.
    #[doc(hidden)]
    fn wants_growth_hint(&self) -> bool {
        true
    }

    /// Is told that the search which starts now is not reduced, but would qualify.
    fn could_reduce(&mut self) {}
}

/// Forwards progress to another observer, and remembers whether that has stopped an engine. It saves
/// no campaign file. For a task of several engines, which must not mistake a stopped search for one
/// that was too large.
pub(crate) struct StopRecorder<'a> {
    observer: &'a mut dyn Observer,
    first_stop: Option<String>,
}

impl<'a> StopRecorder<'a> {
    pub(crate) fn new(observer: &'a mut dyn Observer) -> Self {
        StopRecorder { observer, first_stop: None }
    }

    /// Returns why the observer has stopped an engine, or would interrupt one now.
    pub(crate) fn stop_reason(&self) -> Option<String> {
        self.first_stop.clone().or_else(|| self.interrupt(Duration::ZERO).reason())
    }
}

impl Observer for StopRecorder<'_> {
    fn look(&mut self, progress: &Progress<'_>) -> Option<String> {
        let reason = self.observer.look(progress)?;
        self.first_stop.get_or_insert_with(|| reason.clone());
        Some(reason)
    }

    fn interrupt(&self, grace: Duration) -> Interrupt {
        self.observer.interrupt(grace)
    }

    fn reached_limit(&self) -> Option<(LimitReached, String)> {
        self.observer.reached_limit()
    }

    fn threads(&self) -> usize {
        self.observer.threads()
    }

    fn recovering(&mut self, invariant: &str, states: usize) {
        self.observer.recovering(invariant, states);
    }

    fn found(&mut self, description: &str) {
        self.observer.found(description);
    }
}

/// An observer that ignores progress and never stops the engine.
#[doc(alias = "NoopObserver")]
#[derive(Clone, Copy, Debug)]
pub struct NoObserver;

impl Observer for NoObserver {
    fn look(&mut self, _: &Progress<'_>) -> Option<String> {
        None
    }
}
