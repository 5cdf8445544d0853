//! Executes the simulated runs of one job in pools, and counts their work.
//!
//! The caller receives rounds in order, until their work fills the quota. Later rounds are discarded.

use std::ops::Range;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};
use std::thread::JoinHandle;

use splitbrain_invariants::interrupt::Interrupt;

use crate::check::costs::Costs;
use crate::check::jobs::Quota;
use crate::check::turn::{EVALUATION_WORK, counting};
use crate::simulate::campaign::open::{OpenRound, RoundSource};
use crate::simulate::campaign::pool::{Ended, Pool, worker};
use crate::simulate::run::allowance::Allowance;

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
    pub(super) costs: Costs,
}

/// How a round has ended.
pub(super) enum RoundEnd {
    Finished(Box<OpenRound>),
    /// A limit of the observer or of the simulator has ended it, for this reason.
    Stopped(String),
}

/// The rounds of a share.
struct Queue {
    share: Share,
    pool: Pool<RoundEnd>,
    /// Fires at the observer's limits.
    limits: Interrupt,
}

impl Queue {
    fn new(share: Share, limits: Interrupt) -> Queue {
        Queue { pool: Pool::new(share.rounds.clone(), share.quota.work), share, limits }
    }

    /// Executes a round to its end, whatever that costs: failing runs are often the costly ones.
    fn measure(&self, index: u64, execute: &Executor<'_>) -> Ended<RoundEnd> {
        let done = Arc::<AtomicU64>::default();
        let work = self.share.quota.per_run.max(MIN_ALLOWANCE);
        let allowance =
            Allowance { steps: MAX_STEPS, messages: MAX_MESSAGES, work, spent: Arc::clone(&done) };
        let interrupt =
            counting(self.pool.interrupt(index, &self.limits), Arc::clone(&done), u64::MAX);
        let result = interrupt.run(|| execute(index, allowance));
        let polled = done.load(Relaxed);

        match result {
            Ok(round) => {
                let work = if self.share.costs.counts_steps {
                    round.steps() * EVALUATION_WORK
                } else {
                    polled
                };
                let work = work.max(round.runs() * MIN_RUN_WORK) * self.share.costs.machines;
                let is_last = round.has_failed();
                Ended { is_last, round: RoundEnd::Finished(Box::new(round)), work }
            }
            Err(reason) => Ended { is_last: true, round: RoundEnd::Stopped(reason), work: polled },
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
                    while queue.pool.execute_next(|index| queue.measure(index, &execute)) {}
                }
            };
            worker().spawn(help).ok()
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
                let Ended { round, is_last, work } =
                    queue.pool.receive(index, |index| queue.measure(index, &execute));
                if !add(share, round, work) {
                    return;
                }
                done += work;
                if is_last || done >= share.quota.work {
                    break;
                }
            }
            queue.pool.close();
        }
    }
}

impl Drop for Batch {
    fn drop(&mut self) {
        self.queues.iter().for_each(|queue| queue.pool.close());
        self.helpers.drain(..).for_each(|helper| drop(helper.join()));
    }
}
