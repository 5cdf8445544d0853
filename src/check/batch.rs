//! Spreads the simulated runs of one job over threads.
//!
//! A *round* is a timed run with the paced runs and tail runs that follow it.
//!
//! Threads take rounds by number, and count the work of each. The caller receives them in order, until
//! their work fills the quota. Later rounds are discarded, so no result depends on the threads.

use std::any::Any;
use std::collections::BTreeMap;
use std::ops::Range;
use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering::Relaxed};
use std::sync::{Arc, Condvar, Mutex, MutexGuard};
use std::thread::{Builder, JoinHandle};

use splitbrain_invariants::interrupt::Interrupt;

use crate::check::jobs::Quota;
use crate::check::turn::{EVALUATION_WORK, counting};
use crate::simulate::campaign::open::{OpenRound, RoundSource};
use crate::simulate::run::allowance::Allowance;
use crate::util::parallel::STACK_BYTES;

/// The least work of a run, because even one without steps samples a plan and starts its nodes.
const MIN_RUN_WORK: u64 = 300;

/// The most steps in a fault phase, so that one storm of messages does not take a whole turn.
pub(super) const MAX_STEPS: u64 = 200_000;
/// The most messages in flight in a fault phase, for each pair of nodes.
const MAX_MESSAGES: usize = 500;
/// The work that a fault phase may take with any budget.
const MIN_ALLOWANCE: u64 = 5_000;

/// Executes the round with a given index.
type Executor<'a> = dyn Fn(u64, Allowance) -> OpenRound + 'a;

/// The rounds that one series may add.
pub(super) struct Share {
    pub(super) series: usize,
    pub(super) source: Arc<RoundSource>,
    pub(super) rounds: Range<u64>,
    pub(super) quota: Quota,
    /// Whether work is counted in steps. How often a program polls depends on its speed.
    pub(super) counts_steps: bool,
}

/// How a round has ended.
pub(super) enum RoundEnd {
    Finished(Box<OpenRound>),
    /// A limit of the observer or of the simulator has ended it, for this reason.
    Stopped(String),
}

/// A round that has ended, with the work that it took.
struct MeasuredRound {
    end: RoundEnd,
    work: u64,
}

/// The error is a panic, which the caller resumes only if the round counts.
type RoundResult = Result<MeasuredRound, Box<dyn Any + Send>>;

/// The rounds of a share.
struct Queue {
    share: Share,
    state: Mutex<QueueState>,
    has_result: Condvar,
    is_closed: Arc<AtomicBool>,
    /// Fires at the observer's limits, or once the queue is closed.
    interrupt: Interrupt,
}

struct QueueState {
    unclaimed: Range<u64>,
    /// The work of the rounds that have ended, in any order.
    work: u64,
    results: BTreeMap<u64, RoundResult>,
}

impl Queue {
    fn new(share: Share, limits: Interrupt) -> Queue {
        let state =
            QueueState { unclaimed: share.rounds.clone(), work: 0, results: BTreeMap::new() };
        let is_closed = Arc::<AtomicBool>::default();
        let flag = Arc::clone(&is_closed);
        let interrupt = Interrupt::when(move || {
            // The rounds of a closed queue are discarded, so nobody reads their reason.
            flag.load(Relaxed).then(String::new).or_else(|| limits.reason())
        });
        Queue { share, state: Mutex::new(state), has_result: Condvar::new(), is_closed, interrupt }
    }

    fn state(&self) -> MutexGuard<'_, QueueState> {
        self.state.lock().expect("no round runs under the lock")
    }

    /// Executes the next round. Returns `false` if no other round can count.
    fn execute_next(&self, execute: &Executor<'_>) -> bool {
        let Some(index) = self.state().unclaimed.next() else { return false };
        let result = catch_unwind(AssertUnwindSafe(|| self.measure(index, execute)));

        let mut state = self.state();
        state.work += result.as_ref().map_or(0, |round| round.work);
        let may_continue = result.as_ref().is_ok_and(|round| !round.end.is_last());
        if !may_continue || state.work >= self.share.quota.work {
            state.unclaimed = 0..0;
        }
        state.results.insert(index, result);
        self.has_result.notify_one();
        true
    }

    /// Executes a round to its end, whatever that costs: failing runs are often the costly ones.
    fn measure(&self, index: u64, execute: &Executor<'_>) -> MeasuredRound {
        let done = Arc::<AtomicU64>::default();
        let work = self.share.quota.per_run.max(MIN_ALLOWANCE);
        let allowance =
            Allowance { steps: MAX_STEPS, messages: MAX_MESSAGES, work, spent: Arc::clone(&done) };
        let interrupt = counting(self.interrupt.clone(), Arc::clone(&done), u64::MAX);
        let result = interrupt.run(|| execute(index, allowance));
        let polled = done.load(Relaxed);

        match result {
            Ok(round) => {
                let work =
                    if self.share.counts_steps { round.steps() * EVALUATION_WORK } else { polled };
                let work = work.max(round.runs() * MIN_RUN_WORK);
                MeasuredRound { end: RoundEnd::Finished(Box::new(round)), work }
            }
            Err(reason) => MeasuredRound { end: RoundEnd::Stopped(reason), work: polled },
        }
    }

    /// Returns a round that counts. Until it has ended, this thread executes rounds too.
    fn receive(&self, index: u64, execute: &Executor<'_>) -> MeasuredRound {
        let is_missing = |state: &mut QueueState| !state.results.contains_key(&index);
        loop {
            let must_wait = is_missing(&mut self.state());
            if !must_wait || !self.execute_next(execute) {
                break;
            }
        }

        let state = self.has_result.wait_while(self.state(), is_missing);
        let result = state.expect("no round runs under the lock").results.remove(&index);
        result.expect("it has ended").unwrap_or_else(|panic| resume_unwind(panic))
    }
}

impl RoundEnd {
    /// Returns whether the later rounds of its share do not count.
    fn is_last(&self) -> bool {
        match self {
            RoundEnd::Finished(round) => round.has_failed(),
            RoundEnd::Stopped(_) => true,
        }
    }
}

/// The rounds of a job, in progress. Dropping it discards them.
pub(super) struct Batch {
    queues: Arc<[Queue]>,
    helpers: Vec<JoinHandle<()>>,
}

impl Batch {
    /// Starts all `threads` but the caller's. The batch also works if the system refuses them.
    pub(super) fn start(shares: Vec<Share>, threads: usize, limits: &Interrupt) -> Batch {
        let queues: Arc<[Queue]> =
            shares.into_iter().map(|share| Queue::new(share, limits.clone())).collect();
        let spawn = |_| {
            let queues = Arc::clone(&queues);
            let help = move || {
                for queue in &*queues {
                    let execute = queue.share.source.executor(queue.share.quota.sampler);
                    while queue.execute_next(&execute) {}
                }
            };
            Builder::new().stack_size(STACK_BYTES).spawn(help).ok()
        };
        let threads = if queues.is_empty() { 1 } else { threads };
        Batch { helpers: (1..threads).map_while(spawn).collect(), queues }
    }

    /// Passes each round that counts to `add`, with its share and its work, while that returns `true`.
    pub(super) fn finish(self, add: &mut dyn FnMut(&Share, RoundEnd, u64) -> bool) {
        for queue @ Queue { share, .. } in &*self.queues {
            let execute = share.source.executor(share.quota.sampler);
            let mut done = 0;
            for index in share.rounds.clone() {
                let MeasuredRound { end, work } = queue.receive(index, &execute);
                let is_last = end.is_last();
                if !add(share, end, work) {
                    return;
                }
                done += work;
                if is_last || done >= share.quota.work {
                    break;
                }
            }
            queue.is_closed.store(true, Relaxed);
        }
    }
}

impl Drop for Batch {
    fn drop(&mut self) {
        self.queues.iter().for_each(|queue| queue.is_closed.store(true, Relaxed));
        self.helpers.drain(..).for_each(|helper| drop(helper.join()));
    }
}
