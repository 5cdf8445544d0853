//! The main loop of a campaign, and its result.

use std::sync::mpsc;
use std::thread;
use std::time::Duration;

use splitbrain_invariants::interrupt::Interrupt;

use crate::observer::{Observer, Progress, grace_for};
use crate::scenario::facts::{Note, TailRuns};
use crate::scenario::missed::Missed;
use crate::scenario::{DETERMINISTIC, Violation};
use crate::simulate::campaign::abandoned::{self, Unfinished};
use crate::simulate::campaign::announcement::Announcement;
use crate::simulate::campaign::entry::Entry;
use crate::simulate::campaign::kinds::FailureKinds;
use crate::simulate::campaign::pool::{Ended, Pool, worker};
use crate::simulate::campaign::runner::{Round, Runner};
use crate::simulate::campaign::sampler::{PacedRuns, RunId};
use crate::simulate::campaign::totals::CampaignTotals;
use crate::simulate::campaign::undecided::UndecidedRounds;
use crate::simulate::campaign::{Campaign, Failure, Simulation, Until};
use crate::system::caveats::weaknesses;
use crate::system::untyped::AnyScenario;
use crate::util::words;

/// The number of requested runs distributed to the threads at a time.
const BATCH: u64 = 32;

impl Runner<'_> {
    /// Executes the rounds `first..first + count` in parallel and returns them in order. Rounds may be
    /// omitted after an interrupted one, after a failure that ends the campaign, and once `max_undecided`
    /// have had an undecided search. Once `last_start` has fired, only the first round starts.
    /// `on_failure` is called on this thread as soon as a run fails.
    fn batch(
        &self,
        first: u64,
        count: u64,
        max_undecided: u64,
        limits: &Interrupt,
        last_start: &Interrupt,
        on_failure: &mut dyn FnMut(Entry, Violation),
    ) -> Vec<Result<Round, Unfinished>> {
        let Campaign { threads, keep_going, .. } = *self.campaign;
        let pool = Pool::new(first..first + count, max_undecided);
        let cancels = threads > 1 && self.prepared.scenario.runtime_kind().is_programs();
        let execute = |index, on_failure: &mut dyn FnMut(Entry, Violation)| {
            let interrupt = if cancels { pool.interrupt(index, limits) } else { limits.clone() };
            let round = abandoned::attempt(&interrupt, || self.round(index));
            let mut is_last = round.is_err();
            if let Ok(Round { entry, outcome, .. }) = &round
                && let Some(violation) = &outcome.violation
            {
                on_failure(entry.clone(), violation.clone());
                is_last = !keep_going;
            }
            let is_undecided = round.as_ref().is_ok_and(|round| round.undecided_searches > 0);
            Ended { round, is_last, work: u64::from(is_undecided) }
        };
        let may_start = || !pool.has_begun() || last_start.reason().is_none();
        let work = |on_failure: &mut dyn FnMut(Entry, Violation)| {
            while may_start() && pool.execute_next(|index| execute(index, on_failure)) {}
        };

        if threads > 1 {
            thread::scope(|scope| {
                let (sender, failures) = mpsc::channel();
                let spawn = |sender: mpsc::Sender<_>| {
                    let help = move || work(&mut |run, found| drop(sender.send((run, found))));
                    worker().spawn_scoped(scope, help).ok()
                };
                let workers = Vec::from_iter(std::iter::repeat_n(sender, threads).map_while(spawn));
                failures.into_iter().for_each(|(run, violation)| on_failure(run, violation));
                // Unlike the end of the scope, this waits until their thread-local state is dropped.
                workers
                    .into_iter()
                    .for_each(|worker| worker.join().expect("the pool has its panics"));
            });
        }
        if !pool.has_begun() {
            work(on_failure);
        }
        pool.into_rounds()
    }
}

impl CampaignTotals {
    /// Executes runs until the campaign is over. Returns the reason if it stopped early.
    ///
    /// `on_round` receives each round in order, and whether it is the first failure of its kind.
    pub(super) fn run_batches(
        &mut self,
        runner: &Runner<'_>,
        kinds: &mut FailureKinds,
        on_round: &mut dyn FnMut(Round, bool),
        announcement: &mut Announcement,
        observer: &mut dyn Observer,
    ) -> Option<String> {
        let campaign = runner.campaign;
        if runner.adds_paced {
            self.results.add_paced(PacedRuns::default());
        }
        if runner.adds_tail {
            self.results.add_tail(TailRuns::default());
        }
        let is_resumed = self.results.runs > 0;
        let mut stopped = None;
        let mut undecided = UndecidedRounds::new(campaign);
        let mut interrupt = observer.interrupt(Duration::ZERO);
        let mut last_start = Interrupt::default();
        let runs_programs = runner.prepared.scenario.runtime_kind().is_programs();
        if runs_programs && campaign.until == Until::Enough {
            let [soft, hard] = observer.deadlines();
            last_start = soft;
            interrupt = Interrupt::when(move || interrupt.reason().or_else(|| hard.reason()));
        }
        while stopped.is_none() && !campaign.is_over(&self.results) {
            // A resumed campaign may already be done.
            if campaign.until == Until::Enough && self.results.runs > 0 && observer.enough() {
                break;
            }
            let count = BATCH.min(campaign.end() - campaign.first - self.results.runs);
            let elapsed = self.results.virtual_micros;
            let on_failure = &mut |run, violation| {
                announcement.make(runner, &run, &violation, observer);
            };
            let max_undecided = undecided.missing();
            let mut rounds = runner
                .batch(self.results.runs, count, max_undecided, &interrupt, &last_start, on_failure)
                .into_iter();
            let mut interrupted = None;
            for round in
                rounds.by_ref().map_while(|round| round.map_err(|why| interrupted = Some(why)).ok())
            {
                self.add(&round);
                undecided.add(&round);
                let violation = round.outcome.violation.as_ref();
                let is_new =
                    violation.is_some_and(|violation| kinds.record(&round.entry, violation));
                on_round(round, is_new);
                if campaign.is_over(&self.results) || undecided.ends_campaign() {
                    break;
                }
            }
            // After an early end, other threads may have made runs that do not count.
            match runner.prepared.clusters.timer_use() {
                _ if self.results.failures > 0 || undecided.ends_campaign() => {
                    self.timers.0.clear()
                }
                timers if is_resumed => self.timers.continue_with(&timers),
                timers => self.timers = timers,
            }
            self.offer(runner, kinds, observer, false);
            if campaign.is_over(&self.results) {
                break;
            }
            // Without a limit, the result must not depend on the number of threads.
            if runs_programs && interrupted.is_some() && interrupt.reason().is_some() {
                self.later_failure = rounds
                    .flatten()
                    .find_map(|round| Some((round.entry, round.outcome.violation?)));
            }
            self.abandoned = interrupted.as_mut().and_then(|round| round.abandoned.take());
            stopped = interrupted
                .map(|round| round.why)
                .or_else(|| undecided.reason_to_stop())
                .or_else(|| observer.look(&self.progress(campaign)));
            if self.results.virtual_micros == elapsed && campaign.until != Until::Runs {
                stopped.get_or_insert(format!(
                    "no virtual time passes in {}",
                    words::pluralize(count, "run")
                ));
            }
        }
        self.offer(runner, kinds, observer, true);
        stopped
    }

    /// Lets the observer save the state. Only if it does are the steps of the failures written.
    fn offer(
        &self,
        runner: &Runner<'_>,
        kinds: &FailureKinds,
        observer: &mut dyn Observer,
        is_last: bool,
    ) {
        let interrupt = observer.interrupt(grace_for(runner.prepared.scenario));
        let state = || {
            kinds.write_files(runner, &interrupt);
            self.to_save(kinds)
        };
        observer.keep(&state, is_last);
    }

    /// Returns the result of a finished campaign.
    pub(in crate::simulate) fn finish(
        mut self,
        scenario: &AnyScenario,
        campaign: &Campaign,
        failures: Vec<Failure>,
        kinds: &FailureKinds,
        stopped: Option<String>,
    ) -> Simulation {
        let count = kinds.kept.iter().map(|kept| kept.alike);
        let mut failures = failures
            .into_iter()
            .zip(count)
            .map(|(failure, count)| Failure { alike: count, ..failure });
        let failure = failures.next();
        let others = failures.collect::<Vec<_>>();
        let violation = failure.as_ref().map(|failure| &failure.violation);
        // Only an inconclusive verdict gives this reason itself.
        let cut_off = stopped.clone().filter(|_| campaign.keep_going && violation.is_some());
        let evidence = self.evidence(scenario, campaign, violation, stopped);
        let missed = self.missed(scenario, campaign);
        let results = &mut self.results;
        let was_quiescent = results.came_to_rest || !campaign.checks_quiescence(scenario);
        let mut notes = weaknesses(scenario, was_quiescent);
        let mut add_note = |text| notes.push(Note::Other(text));
        if let Some(why) = cut_off {
            add_note(format!("the remaining runs were not made: {why}"));
        }
        for known in scenario.known_violations() {
            let runs = results.counts.known.get(known.name()).copied().unwrap_or(0);
            add_note(known.describe(runs, None));
        }
        for failure in failure.iter().chain(&others) {
            if !failure.replays && !failure.stalls && failure.violation.invariant != DETERMINISTIC {
                add_note(format!(
                    "a limit was reached before the steps of {} were recorded; repeat that run \
                     to get a counterexample",
                    RunId::of(failure.run)
                ));
            }
        }
        if scenario.has_constraint() && results.at_constraint > 0 {
            add_note(format!(
                "{} of {} ended at the state constraint: {}",
                results.at_constraint,
                words::pluralize(results.runs, "run"),
                scenario.describe_constraints()
            ));
        }
        // Tolerate a few such runs: severe faults can leave no majority for a long time.
        if results.unserved * 5 <= results.runs {
            results.one_unserved = None;
        } else {
            add_note(format!(
                "in {} of {} clients were answered in less than a tenth of the seconds in which they \
                 waited",
                results.unserved,
                words::pluralize(results.runs, "run")
            ));
        }

        let mut simulation =
            Simulation { failure, others, missed, ..self.simulation(scenario, evidence, notes) };
        let unexercised = simulation.unexercised(scenario, campaign.only.as_deref());
        simulation.untested.extend(unexercised.iter().map(Missed::to_warning));
        simulation
    }

    pub(super) fn progress(&self, campaign: &Campaign) -> Progress<'static> {
        let results = &self.results;
        Progress::Simulating {
            runs: results.runs,
            of: (campaign.until == Until::Runs).then_some(campaign.runs),
            steps: results.tally.steps,
            lasted: results.elapsed(),
            of_time: match campaign.until {
                Until::Lasted(target) => Some(target),
                Until::Runs | Until::Enough => None,
            },
            reached: results.goals.iter().filter(|(_, runs)| *runs > 0).count(),
            goals: results.goals.len(),
            failures: results.failures,
            faults: results.tally.kinds_of_fault(),
            shown: None,
        }
    }
}
