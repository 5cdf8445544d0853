//! Random programs, on tokio with a paused clock and in a check.

use std::collections::BTreeSet;
use std::sync::{Arc, Mutex};

use splitbrain::engine::{NoObserver, Replay, replay};
use splitbrain::explore::{Limits, explore};
use splitbrain::simulate::{Campaign, Plan, Plans, simulate};
use splitbrain::{Invariant, Observed, Scenario, Units, Verdict, violated};
use splitbrain_async::Async;
use test_support::random::{GOLDEN_GAMMA, Rng};
use tokio::sync::Notify;

use super::{Program, real};

/// An operation of a task. Numbers are milliseconds. None can wait forever.
#[derive(Debug)]
pub enum Op {
    Sleep(u8),
    /// A sleep between two reads of the clock.
    TimedSleep(u8),
    /// A sleep until this long after the program's start.
    SleepUntil(u8),
    /// A sleep under a longer timeout.
    ShortSleep(u8),
    Yield,
    /// Reads the sum under a lock, and writes it under the lock again.
    Add,
    /// Holds the lock during a sleep.
    Hold(u8),
    /// Sends to a channel of one slot, with a timeout.
    Send(u8),
    /// Selects between that channel and a sleep.
    Select(u8),
    Biased(u8),
    Timeout(u8, Box<Op>),
    Spawn(Vec<Op>),
}

/// Generates the operations of a program.
struct Random(Rng);

impl Random {
    fn below(&mut self, n: u8) -> u8 {
        self.0.below(n.into()) as u8
    }

    fn op(&mut self) -> Op {
        // Few lengths, so that deadlines often coincide.
        let millis = 10 * self.below(4);
        match self.below(12) {
            0 => Op::Sleep(millis),
            1 => Op::TimedSleep(millis),
            2 => Op::SleepUntil(millis),
            3 => Op::ShortSleep(millis),
            4 => Op::Yield,
            5 => Op::Add,
            6 => Op::Hold(millis),
            7 | 8 => Op::Send(millis),
            9 => Op::Select(millis),
            10 => Op::Biased(millis),
            _ => Op::Timeout(millis, Box::new(self.op())),
        }
    }

    /// Returns a task that spawns `children` tasks among its operations.
    fn task(&mut self, children: u8) -> Vec<Op> {
        let mut ops: Vec<Op> = (0..2 + self.below(2)).map(|_| self.op()).collect();
        for _ in 0..children {
            let grandchildren = u8::from(children > 1 && self.below(4) == 0);
            ops.insert(self.below(2).into(), Op::Spawn(self.task(grandchildren)));
        }
        ops
    }
}

pub fn program(seed: u64) -> Vec<Op> {
    Random(Rng::new(seed.wrapping_mul(GOLDEN_GAMMA))).task(2)
}

/// The task and the result of each operation, in the order in which they finished.
pub type Outcome = Vec<(u8, u8)>;

/// Collects an outcome.
#[derive(Clone, Default)]
pub struct Log {
    entries: Arc<Mutex<Outcome>>,
    /// The outcome that a search looks for. Tasks stop when they depart from it.
    target: Option<Arc<Outcome>>,
    pub diverged: Arc<Notify>,
}

impl Log {
    pub fn with_target(target: Option<Outcome>) -> Log {
        Log { target: target.map(Arc::new), ..Log::default() }
    }

    /// Adds an entry, and returns whether the task should go on.
    pub fn push(&self, task: u8, result: u8) -> bool {
        let entries = &mut *self.entries.lock().unwrap();
        entries.push((task, result));
        let is_prefix = self.target.as_ref().is_none_or(|target| target.starts_with(entries));
        if !is_prefix {
            self.diverged.notify_one();
        }
        is_prefix
    }
}

fn on_tokio(seed: u64) -> Outcome {
    let mut runtime = tokio::runtime::Builder::new_current_thread();
    let runtime = runtime.enable_time().start_paused(true).build().unwrap();
    let log = Log::default();
    runtime.block_on(runtime.spawn(real::interpreter::run(program(seed), log.clone()))).unwrap();
    log.entries.lock().unwrap().clone()
}

/// Returns a scenario that violates `unfinished` when the program finishes.
fn scenario(seed: u64, target: Option<Outcome>) -> Scenario<Async<Program>> {
    let unfinished = |(): &mut (), observed: &Observed<'_, Async<Program>>| match observed {
        Observed::Event { .. } => violated("it has finished"),
        _ => Ok(()),
    };
    Async::scenario("generated", Program::Generated(seed, target), 1).invariant(Invariant::history(
        "unfinished",
        "The program does not finish.",
        (),
        unfinished,
    ))
}

/// Returns the seeds to try. `TEST_SIZE=thorough` asks for more.
fn seeds() -> std::ops::Range<u64> {
    0..if test_support::effort::thorough() { 3_000 } else { 300 }
}

#[test]
fn a_search_reaches_every_outcome_of_a_generated_program_on_tokio() {
    for seed in seeds() {
        // tokio's `select!` is random.
        for outcome in (0..8).map(|_| on_tokio(seed)).collect::<BTreeSet<_>>() {
            let mut scenario = scenario(seed, Some(outcome.clone()));
            // The small bounds come first because they are much faster.
            let reaches = (0..12).any(|bound| {
                scenario.protocol.orders = bound;
                scenario.protocol.delays = bound;
                match explore(&scenario, &Limits::default(), &mut NoObserver).unwrap().verdict {
                    Verdict::Violated { invariant, .. } if invariant == "unfinished" => true,
                    Verdict::Holds { .. } | Verdict::Vacuous { .. } => false,
                    other => panic!("seed {seed}: {other}\n{:?}", program(seed)),
                }
            });
            assert!(reaches, "seed {seed}: {outcome:?} is not reached\n{:?}", program(seed));
        }
    }
}

#[test]
fn a_simulated_run_of_a_generated_program_keeps_tokios_guarantees_and_replays() {
    for seed in seeds() {
        let mut scenario = scenario(seed, None);
        scenario.protocol.preemptions = seed as u32 % 2;
        for run in 0..10 {
            let plans = Plans::Given(Box::new(Plan::fault_free(1.s())));
            let campaign = Campaign { plans, ..Campaign::new(1, run) };
            let simulated = simulate(&scenario, &campaign, &mut NoObserver).unwrap();
            let failure = simulated.failure.expect("the program finishes");
            let replayed = replay(&scenario, &failure.trace, None);
            assert!(
                matches!(&replayed, Replay::Breaks { violation, .. } if violation.invariant == "unfinished"),
                "seed {seed}, run {run}: {replayed:?}\n{:?}",
                program(seed)
            );
        }
    }
}
