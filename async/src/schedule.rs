//! Every decision that tokio leaves open, and the bounds within which a search tries them.
//!
//! A decision is a [`Choices::choose`] while its bound lasts, and a [`Choices::sample`] after that.
//! So a search tries the bounded alternatives, and a simulation tries all of them.

use std::time::Duration;

use splitbrain::Span;
use splitbrain::engine::Choices;
use splitbrain::internal::{GOLDEN_GAMMA, splitmix_finalizer};

use crate::budget;
use crate::deviations::{Deviation, MAX_LISTED};

/// A search varies this many picks of a task or a branch in a step, and preempts this many polls.
pub(crate) const CHOICES_PER_STEP: u32 = 64;
/// A search tries a delay at this many opportunities after each event.
pub(crate) const DELAY_POINTS: u32 = 8;

/// A disturbed step of a simulation is disturbed at one opportunity in one of these. The large ones
/// let a long step get far before that happens.
const PERTURBATION_ODDS: [u64; 8] = [1, 2, 2, 4, 8, 16, 64, 512];

/// The most that the timers of a simulated node are late. tokio rounds a deadline up to a whole
/// millisecond, and its thread may sleep for another.
const MAX_LATENESS: Duration = Duration::from_millis(2);

/// The scheduling fields of [`Async`](crate::Async).
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default)]
pub(crate) struct Bounds {
    pub(crate) orders: u32,
    pub(crate) delays: u32,
    pub(crate) preemptions: u32,
    /// Whether every poll gets tokio's full budget, so that no task is preempted at a ready await.
    pub(crate) has_full_budget: bool,
    /// Whether to ask only what the first version of the scheduler asked, to replay its traces.
    pub(crate) is_v1: bool,
    /// Whether there are bursts, idle gaps, preemptions before a lock is taken, and a seed for
    /// `watch`. Older traces replay without them.
    pub(crate) is_revised: bool,
}

/// The answers to the decisions of one step, in order. Missing answers are 0.
pub(crate) type Script = Vec<u64>;

/// Why a step must be repeated from the previous state, and the script to start with.
pub(crate) enum Retry {
    /// A poll that has already run should have been preempted.
    Preempted(Script),
    /// A task created the node's first `watch` channel, so tokio's generator needs a seed.
    Unseeded(Script),
    /// A task used the real runtime. Outside its context, tokio reports where.
    OutsideRuntime(Script),
}

/// The budget of one poll.
pub(crate) struct PollBudget {
    pub(crate) budget: u8,
    /// The index in the script of the operation to preempt, if the engine is asked after the poll.
    pub(crate) undecided: Option<usize>,
}

/// The decisions of one node.
#[derive(Default)]
pub(crate) struct Schedule {
    /// The engine's choices, lent for the current step.
    pub(crate) choices: Choices,
    /// The first departures of the current step from the default schedule.
    pub(crate) deviations: Vec<Deviation>,
    script: Script,
    cursor: usize,
    bounds: Bounds,
    /// What remains of the bounds: `orders` in this step, the others until the node crashes.
    remaining: Bounds,
    picks: u32,
    polls: u32,
    delay_points: u32,
    /// The number of bursts since the node has started.
    bursts: u64,
    empty_sleeps_wait: Option<bool>,
    /// The state of the generator for decisions that are too frequent to record one by one.
    noise: u64,
    /// The step is disturbed at one opportunity in this many. It is 0 in a search.
    perturbation_odds: u64,
    /// How late every timer of the node fires. Its first step decides that. It is zero in a search.
    lateness: Option<Duration>,
}

/// The output function of splitmix64.
pub(crate) fn mix(value: u64) -> u64 {
    splitmix_finalizer(value.wrapping_mul(GOLDEN_GAMMA))
}

impl Schedule {
    pub(crate) fn new(bounds: Bounds) -> Schedule {
        Schedule { bounds, remaining: bounds, ..Schedule::default() }
    }

    pub(crate) fn is_revised(&self) -> bool {
        self.bounds.is_revised
    }

    pub(crate) fn is_v1(&self) -> bool {
        self.bounds.is_v1
    }

    /// Starts a step whose first answers are `script`. The engine gives the rest.
    pub(crate) fn begin(&mut self, script: Script, is_event: bool) {
        self.script = script;
        self.cursor = 0;
        self.remaining.orders = self.bounds.orders;
        self.picks = 0;
        self.polls = 0;
        self.empty_sleeps_wait = None;
        self.noise = 0;
        self.perturbation_odds = 0;
        self.deviations.clear();
        if is_event {
            self.delay_points = 0;
        }
        // Half of the simulated steps are disturbed, each at a rate of its own.
        if !self.is_v1() && self.sample(2) == 1 {
            let seed = u64::from(self.sample(1 << 12));
            self.noise = mix(seed + 1);
            self.perturbation_odds = PERTURBATION_ODDS[seed as usize % PERTURBATION_ODDS.len()];
        }
        let micros = mix(self.noise) % MAX_LATENESS.as_micros() as u64;
        self.lateness.get_or_insert(Duration::from_micros(micros));
    }

    /// Returns how long after its deadline a timer fires in a simulation. All timers of a node are
    /// equally late, so they keep their order, and a chain of sleeps drifts as it does on tokio.
    pub(crate) fn lateness(&self) -> Duration {
        self.lateness.unwrap_or_default()
    }

    /// Returns a seed for tokio's generator in the step that has just begun.
    pub(crate) fn seed(&self, step: u64) -> u64 {
        mix(self.noise ^ step)
    }

    /// Returns the number of answers that the step has so far.
    pub(crate) fn answered(&self) -> usize {
        self.script.len()
    }

    /// Returns the first `count` of them.
    pub(crate) fn answers(&self, count: usize) -> Script {
        self.script[..count].to_vec()
    }

    /// Ends the step, and returns the script that repeats it.
    pub(crate) fn end(&mut self) -> Script {
        let mut script = std::mem::take(&mut self.script);
        script
            .truncate(script.iter().rposition(|decision| *decision > 0).map_or(0, |last| last + 1));
        self.cursor = 0;
        script
    }

    /// Returns what decides which alternatives a search has in the next step.
    pub(crate) fn remaining(&self, is_paused: bool) -> [u32; 3] {
        [
            self.remaining.delays,
            self.remaining.preemptions,
            if is_paused { self.delay_points } else { 0 },
        ]
    }

    /// Records a departure for the trace.
    pub(crate) fn record(&mut self, deviation: Deviation) {
        if self.deviations.len() <= MAX_LISTED {
            self.deviations.push(deviation);
        }
    }

    fn decide(&mut self, choose: impl FnOnce(&mut Choices) -> u64) -> u64 {
        if self.cursor == self.script.len() {
            self.script.push(choose(&mut self.choices));
        }
        self.cursor += 1;
        self.script[self.cursor - 1]
    }

    /// Takes one of `n` alternatives. A search takes the first.
    pub(crate) fn sample(&mut self, n: u32) -> u32 {
        self.decide(|choices| choices.sample(n).into()).min(u64::from(n - 1)) as u32
    }

    /// Takes one of `n` alternatives. All but the first count against `bound`.
    fn bounded(&mut self, n: u32, bound: fn(&mut Bounds) -> &mut u32) -> u32 {
        if *bound(&mut self.remaining) == 0 {
            return self.sample(n);
        }
        let choice = self.decide(|choices| choices.choose(n).into()).min(u64::from(n - 1)) as u32;
        *bound(&mut self.remaining) -= u32::from(choice > 0);
        choice
    }

    fn noise(&mut self, n: u64) -> u64 {
        self.noise = self.noise.wrapping_add(1);
        mix(self.noise) % n
    }

    fn should_perturb(&mut self) -> bool {
        self.perturbation_odds > 0 && self.noise(self.perturbation_odds) == 0
    }

    /// Returns whether this is a simulation. It is wrong once in 2^32 times.
    pub(crate) fn is_simulated(&mut self) -> bool {
        self.sample(u32::MAX) > 0
    }

    /// Returns the time of a simulation. Only the lengths of timers may depend on it.
    pub(crate) fn sim_time(&self) -> Option<Duration> {
        self.choices.moment().map(|at| Duration::from_micros(at.as_micros()))
    }

    /// Returns by how much the true time `exact` is after `known`, and records that in the trace. A
    /// search has no true time, and gets zero.
    pub(crate) fn time_after(&mut self, known: Duration, exact: Option<Duration>) -> Duration {
        // The engine records the distance from its own time, so `known` is shifted by the rest.
        let since = self.sim_time().zip(exact).map(|(now, exact)| now.saturating_sub(exact));
        let known = Span::micros((known + since.unwrap_or_default()).as_micros() as u64);
        let elapsed = |choices: &mut Choices| choices.time(known).as_micros() - known.as_micros();
        Duration::from_micros(self.decide(elapsed))
    }

    fn pick(&mut self, n: u32) -> Option<u32> {
        if n < 2 {
            return Some(0);
        }
        self.picks = self.picks.saturating_add(1);
        let is_recorded = self.picks <= CHOICES_PER_STEP || self.is_v1();
        is_recorded.then(|| self.bounded(n, |remaining| &mut remaining.orders))
    }

    /// Picks the next of `n` runnable tasks. If the last of them has just yielded, only a
    /// simulation picks it: in a search, a loop of yields would repeat that for every departure.
    pub(crate) fn task(&mut self, n: u32, last_yielded: bool) -> u32 {
        let n = n - u32::from(last_yielded);
        if last_yielded && self.should_perturb() && self.noise(2) == 0 {
            return n;
        }
        self.pick(n).unwrap_or_else(|| {
            if self.perturbation_odds > 0 { self.noise(n.into()) as u32 } else { 0 }
        })
    }

    /// Picks the branch of a `select!` to poll first. In a long step the pick is pseudorandom even
    /// in a search, so that a loop cannot starve a branch.
    pub(crate) fn branch(&mut self, n: u32) -> u32 {
        let first = self.pick(n).unwrap_or_else(|| self.noise(n.into()) as u32);
        if first > 0 {
            self.record(Deviation::Branch(first));
        }
        first
    }

    /// Picks the branch to poll first when a `select!` is polled again. A search keeps `first`: a
    /// new choice at each poll would multiply its states.
    pub(crate) fn repoll_branch(&mut self, first: u32, n: u32) -> u32 {
        if n < 2 || self.is_v1() {
            return first;
        }
        self.picks = self.picks.saturating_add(1);
        let is_recorded = self.picks <= CHOICES_PER_STEP;
        let shift = if is_recorded { self.sample(n) } else { self.noise(n.into()) as u32 };
        if shift > 0 {
            self.record(Deviation::Branch((first + shift) % n));
        }
        (first + shift) % n
    }

    /// Decides whether other events come first where the node could go on at once. Returns 0 if it
    /// goes on, or else one of `kinds` kinds of delay, from 1.
    pub(crate) fn delay(&mut self, kinds: u32) -> u32 {
        let kind = if self.is_v1() {
            0
        } else if self.delay_points < DELAY_POINTS {
            self.delay_points += 1;
            self.bounded(kinds + 1, |remaining| &mut remaining.delays)
        } else if self.should_perturb() {
            1 + self.noise(kinds.into()) as u32
        } else {
            0
        };
        if kind > 0 {
            self.record(Deviation::Delay);
        }
        kind
    }

    /// Decides whether the sleeps of length zero that start in this step end only in the next. On
    /// tokio they fall into one tick of the timer, so they share the answer.
    pub(crate) fn empty_sleeps_wait(&mut self) -> bool {
        let wait = self.empty_sleeps_wait.unwrap_or_else(|| self.delay(1) > 0);
        *self.empty_sleeps_wait.insert(wait)
    }

    /// Decides whether the node collects further messages and inputs before its tasks see this one.
    /// Only a simulation does, and less often after each burst.
    pub(crate) fn starts_burst(&mut self) -> bool {
        let is_possible = self.bounds.is_revised && self.perturbation_odds > 0;
        let starts = is_possible && mix(!self.noise).is_multiple_of(2 + 4 * self.bursts);
        self.bursts += u64::from(starts);
        starts
    }

    fn may_preempt(&self) -> bool {
        self.remaining.preemptions > 0 && self.polls < CHOICES_PER_STEP
    }

    /// Decides whether the step ends before the next poll, so that an event can come first.
    pub(crate) fn should_interrupt(&mut self) -> bool {
        let is_chosen =
            self.may_preempt() && self.bounded(2, |remaining| &mut remaining.preemptions) > 0;
        is_chosen || self.should_perturb() && self.noise(3) == 0
    }

    /// Decides the budget of the next poll.
    pub(crate) fn poll_budget(&mut self) -> PollBudget {
        let may_preempt = self.may_preempt();
        self.polls = self.polls.saturating_add(1);
        if self.bounds.has_full_budget {
            return PollBudget { budget: budget::FULL, undecided: None };
        }
        let mut undecided = None;
        if may_preempt {
            undecided = (self.cursor == self.script.len()).then_some(self.cursor);
            if let Some(budget) = self.decide(|_| 0).checked_sub(1) {
                self.remaining.preemptions -= 1;
                return PollBudget {
                    budget: budget.min(budget::FULL.into()) as u8,
                    undecided: None,
                };
            }
        }
        if self.should_perturb() {
            // Mostly small, because most polls complete few operations.
            let bound = [2, 2, 4, 8, budget::FULL][self.noise(5) as usize];
            return PollBudget { budget: self.noise(bound.into()) as u8, undecided: None };
        }
        PollBudget { budget: budget::FULL, undecided }
    }

    /// Asks at which of its `operations` a poll should have been preempted. Their number is not
    /// known before the poll. `index` is [`PollBudget::undecided`].
    pub(crate) fn choose_preemption(&mut self, index: usize, operations: u8) -> Result<(), Retry> {
        let at = if operations == 0 { 0 } else { self.choices.choose(u32::from(operations) + 1) };
        if at == 0 {
            return Ok(());
        }
        Err(Retry::Preempted(self.script[..index].iter().copied().chain([at.into()]).collect()))
    }
}
