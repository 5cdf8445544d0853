//! The runs that a campaign would have made after a failure.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};
use std::thread;

use splitbrain_invariants::interrupt::Interrupt;

use crate::observer::PollBudget;
use crate::scenario::Violation;
use crate::simulate::campaign::pool::{Ended, Pool, worker};
use crate::simulate::campaign::recording::repeat_failure;
use crate::simulate::campaign::runner::Runner;
use crate::simulate::campaign::{Campaign, Failure};
use crate::simulate::{RunId, RunKey, Sampler};
use crate::system::untyped::AnyScenario;

/// The settings with which a campaign samples its runs.
#[derive(Clone, Debug)]
pub(crate) struct Sequel {
    campaign: Campaign,
    sampler: Sampler,
}

/// How far a campaign is continued.
pub(crate) struct SequelLimits {
    pub(crate) rounds: u64,
    /// The number of polls within which a round must end to count, with all rounds before it.
    pub(crate) polls: u64,
    pub(crate) interrupt: Interrupt,
    /// Affects only the running time.
    pub(crate) threads: usize,
}

impl Sequel {
    /// Returns `None` if the user has chosen a single run.
    pub(super) fn of(campaign: &Campaign, sampler: Sampler) -> Option<Sequel> {
        let is_chosen = campaign.end() - campaign.first == 1;
        let campaign = || Campaign { from: None, twice: false, ..campaign.clone() };
        (!is_chosen).then(|| Sequel { campaign: campaign(), sampler })
    }

    /// Executes the rounds after that of `failure`. Calls `receive` for each in order, with its
    /// failure if that is wanted, until it returns `false`. The steps of a failure are recorded, but
    /// not yet replayed.
    pub(crate) fn run_after(
        &self,
        scenario: &AnyScenario,
        failure: &Failure,
        is_wanted: &(dyn Fn(&Violation) -> bool + Sync),
        limits: &SequelLimits,
        receive: &mut dyn FnMut(Option<Failure>) -> bool,
    ) {
        let Ok(runner) = Runner::new(scenario, &self.campaign, self.sampler) else { return };
        let first = RunId::of(failure.run).timed().saturating_add(1);
        let mut rounds = first..first.saturating_add(limits.rounds);
        let pool = Pool::new(rounds.clone(), limits.polls);
        let polls_left = Arc::new(AtomicU64::new(limits.polls));

        let execute = |run| {
            let key = RunKey::decode(failure.seed, self.sampler.run_number(run));
            within_polls(&polls_left, pool.interrupt(run, &limits.interrupt), &|| {
                let round = runner.sampled_round(key);
                let violation = round.outcome.violation.filter(is_wanted);
                violation.and_then(|found| repeat_failure(&runner, &round.entry, &found))
            })
        };
        let take = |run| {
            let Ended { round, is_last, work } = pool.receive(run, execute);
            let left = polls_left.load(Relaxed).saturating_sub(work);
            polls_left.store(left, Relaxed);
            !is_last && left > 0 && receive(round)
        };

        // Otherwise the pilot runs would count for whichever round needs them first.
        if limits.interrupt.run(|| runner.fitted().measure_profiles(scenario)).is_err() {
            return;
        }
        thread::scope(|scope| {
            let help = || while pool.execute_next(execute) {};
            let spawn = |_| worker().spawn_scoped(scope, help).ok();
            let helpers = Vec::from_iter((1..limits.threads).map_while(spawn));
            rounds.all(take);
            pool.close();
            // Unlike the end of the scope, this waits until their thread-local state is dropped.
            helpers.into_iter().for_each(|helper| helper.join().expect("the pool has its panics"));
        });
    }
}

/// Executes a round and counts its polls. It is the last if `limits` fire, or if it needs more
/// polls than the earlier rounds have `left`.
fn within_polls(
    left: &Arc<AtomicU64>,
    limits: Interrupt,
    round: &dyn Fn() -> Option<Failure>,
) -> Ended<Option<Failure>> {
    let polls = Arc::<AtomicU64>::default();
    let is_spent = {
        let (polls, left) = (Arc::clone(&polls), Arc::clone(left));
        move || polls.load(Relaxed) > left.load(Relaxed)
    };
    let limits = Interrupt::when(move || limits.reason().or_else(|| is_spent().then(String::new)));
    let counter =
        PollBudget { spent: Arc::clone(&polls), limit: u64::MAX, poll_cost: 1, reason: "" };

    let result = counter.interrupt(limits).run(round);
    let work = polls.load(Relaxed);
    Ended { is_last: result.is_err(), round: result.unwrap_or_default(), work }
}
