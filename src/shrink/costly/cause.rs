//! Looks for a shorter run that fails in the same way, by simulating variations of its plan.
//!
//! Any change to a plan changes the timing of all later steps, so a variation that keeps the cause
//! may still pass. Variations are therefore sampled, not enumerated, and many get a new random
//! stream. They need not be plans that the scenario would sample, since only the steps are kept.

use rand_chacha::ChaCha8Rng;

use crate::protocol::{NodeId, Span};
use crate::scenario::Violation;
use crate::shrink::costly::delays;
use crate::shrink::costly::workers::Attempt;
use crate::shrink::kind::FailureKind;
use crate::shrink::{Origin, TraceShrinker};
use crate::simulate::campaign::sampler::PACED_PER_TIMED;
use crate::simulate::plan::strategy::pick;
use crate::simulate::{Fault, Plan, RunId, record};
use crate::system::starts::initial_step_count;
use crate::system::untyped::{AnyScenario, AnyStep};
use crate::util::random::{Purpose, below, between, stream};

/// Removing steps is the better way to shrink a trace of this length.
const SHORT_ENOUGH: usize = 100;
/// A phase ends after this many attempts in a row without a shorter run.
const PATIENCE: u64 = 100;
/// A sampled part of a run is at most the whole, a half, a quarter and so on, in this many scales.
const SCALES: u64 = 5;

#[derive(Clone, Copy)]
enum Variation {
    /// Keeps only the start of the run and the time before the failure.
    CutMiddle,
    /// Removes a period anywhere.
    CutPeriod,
    RemoveFaults,
    /// Pauses a node. That removes the requests of a client, whatever program it runs.
    Silence,
    /// Halves the scenario's own clients, or their rate.
    FewerRequests,
}

/// Time goes first: that makes later attempts cheaper, and works best while faults are dense.
const PHASES: [&[Variation]; 2] = {
    use Variation::*;
    [
        &[CutMiddle, CutMiddle, CutMiddle, CutPeriod, RemoveFaults],
        &[CutMiddle, CutPeriod, CutPeriod, RemoveFaults, Silence, Silence, FewerRequests],
    ]
};

/// A run, with the time in microseconds at which it fails or is expected to.
#[derive(Clone)]
struct Candidate {
    origin: Origin,
    end: u64,
}

pub(super) fn shrink(shrinker: &mut TraceShrinker<'_>, origin: &Origin) {
    if shrinker.failing.len() <= SHORT_ENOUGH || shrinker.is_exhausted() {
        return;
    }
    let trace = shrinker.failing.clone();
    let violation = shrinker.violation.clone();
    let mut random = stream(origin.seed, origin.run, Purpose::Plan);
    let [first, second] = PHASES;
    if shrinker.scenario.profile().timed_shrinking.is_some() {
        let Some(end) = trace.iter().filter_map(delays::time).max() else { return };
        let mut best = Candidate::new(origin.clone(), Span::micros(end));
        // Pruning does the work of the second phase for less.
        improve(shrinker, &mut best, first, &mut random);
    } else {
        // This fails for a trace that was shrunk before, whose run is longer.
        let (steps, found) = Simulator::of(shrinker).attempt(origin.clone(), trace.len())();
        shrinker.count_attempt(steps);
        let Some(mut best) = found.map(|found| keep(shrinker, found)) else { return };
        shrinker.with_half_budget(|shrinker| improve(shrinker, &mut best, first, &mut random));
        improve(shrinker, &mut best, second, &mut random);
    }
    if shrinker.failing != trace && shrinker.violation_of(&shrinker.failing).is_none() {
        shrinker.accept(trace, violation);
    }
}

fn improve(
    shrinker: &mut TraceShrinker<'_>,
    best: &mut Candidate,
    variations: &[Variation],
    random: &mut ChaCha8Rng,
) {
    let budget = shrinker.scenario.profile().timed_shrinking;
    let (samples, patience) = budget.map_or((1, PATIENCE), |it| (it.samples, it.patience));
    let mut give_up_at = shrinker.tries + patience;
    while shrinker.failing.len() > SHORT_ENOUGH {
        let simulator = Simulator::of(shrinker);
        let steps = shrinker.failing.len();
        let mut cursor = (random.clone(), shrinker.tries..give_up_at);
        let found = shrinker.first_success(&mut cursor, |(random, numbers)| {
            let number = numbers.next()?;
            let sample = |_| {
                let mut candidate = best.clone();
                candidate.vary(pick(random, variations), simulator.scenario.nodes, random);
                candidate
            };
            let mut candidate = (0..samples).map(sample).min_by_key(|candidate| candidate.end)?;
            if is_heads(random) {
                simplify_network(&mut candidate.origin.plan, random);
            }
            if is_heads(random) || candidate.origin == best.origin {
                candidate.origin.run = other_run(&simulator.scenario, best.origin.run, number);
            }
            // A run that goes on for twice as long as expected has missed the failure.
            let expected = (steps as u64).saturating_mul(candidate.end) / best.end;
            let limit = (2 * expected as usize + SHORT_ENOUGH).min(steps);
            Some(simulator.attempt(candidate.origin, limit))
        });
        *random = cursor.0;
        let Some(found) = found else { return };
        *best = keep(shrinker, found);
        if shrinker.failing.len() < steps {
            give_up_at = shrinker.tries + patience;
        }
    }
}

/// Returns a run with other random streams. If the programs are slow to start, it
/// stays among the runs that share their first starts.
fn other_run(scenario: &AnyScenario, run: u64, number: u64) -> u64 {
    match scenario.profile().timed_shrinking {
        Some(_) => {
            let index = 1 + number % (PACED_PER_TIMED - 1);
            RunId::Paced(RunId::of(run).timed(), index).number()
        }
        None => number,
    }
}

fn keep(shrinker: &mut TraceShrinker<'_>, found: Failure) -> Candidate {
    shrinker.accept(found.trace, found.violation);
    Candidate::new(found.origin, found.end)
}

/// A run that fails in the same way as the original.
pub(super) struct Failure {
    pub(super) origin: Origin,
    pub(super) trace: Vec<AnyStep>,
    pub(super) violation: Violation,
    end: Span,
}

/// Creates the attempts that simulate a plan.
#[derive(Clone)]
pub(super) struct Simulator {
    scenario: AnyScenario,
    target: FailureKind,
    /// The length of the longest trace that is a success.
    pub(super) max_len: usize,
}

impl Simulator {
    pub(super) fn of(shrinker: &TraceShrinker<'_>) -> Simulator {
        let (scenario, target) = (shrinker.scenario.clone(), shrinker.kind.clone());
        Simulator { scenario, target, max_len: shrinker.failing.len() }
    }

    /// Returns an attempt that simulates up to `limit` steps.
    pub(super) fn attempt(&self, origin: Origin, limit: usize) -> Attempt<Failure> {
        let Simulator { mut scenario, target, max_len } = self.clone();
        scenario.simulation.steps = limit as u64;
        Box::new(move || {
            let streams = (origin.seed, origin.run);
            let (outcome, trace) =
                record(&scenario, &origin.plan, streams, Some(&target.invariant));
            let cost = outcome.tally.steps
                + super::restart_cost(&scenario, &trace[initial_step_count(&trace)..]);
            let violation = outcome
                .violation
                .filter(|found| trace.len() <= max_len && target.includes(&scenario, found));
            let end = outcome.lasted;
            (cost, violation.map(|violation| Failure { origin, trace, violation, end }))
        })
    }
}

impl Candidate {
    fn new(mut origin: Origin, end: Span) -> Candidate {
        origin.plan.faults.retain(|timed| timed.at <= end);
        Candidate { origin, end: end.as_micros().max(1) }
    }

    fn vary(&mut self, variation: Variation, nodes: usize, random: &mut ChaCha8Rng) {
        let plan = &mut self.origin.plan;
        match variation {
            Variation::CutMiddle => {
                let to = self.end - sample_part(self.end, random);
                self.cut(sample_part(to, random), to);
            }
            Variation::CutPeriod => {
                let (from, to) = sample_range(self.end, random);
                self.cut(from, to);
            }
            Variation::RemoveFaults => {
                let (from, to) = sample_range(plan.faults.len() as u64, random);
                plan.faults.drain(from as usize..to as usize);
            }
            Variation::Silence => {
                let pause = Fault::Pause(NodeId::at(below(random, nodes as u64) as usize));
                let from = if is_heads(random) { 0 } else { sample_part(self.end, random) };
                let rest = self.end - from;
                let until_failure = Span::micros(rest - sample_part(rest, random));
                let duration = pick(random, &[until_failure, plan.stormy]);
                *plan = plan.clone().fault(Span::micros(from), duration, pause);
            }
            Variation::FewerRequests if plan.workload.clients > 1 && is_heads(random) => {
                plan.workload.clients = plan.workload.clients.div_ceil(2);
            }
            Variation::FewerRequests if plan.workload.clients > 0 => {
                plan.workload.think = plan.workload.think * 2;
            }
            Variation::FewerRequests => {}
        }
    }

    fn cut(&mut self, from: u64, to: u64) {
        self.origin.plan = self.origin.plan.without_period(Span::micros(from), Span::micros(to));
        self.end -= to - from;
    }
}

fn simplify_network(plan: &mut Plan, random: &mut ChaCha8Rng) {
    plan.loss = 0;
    plan.duplication = 0;
    plan.network = None;
    if is_heads(random) {
        plan.latency = Plan::fault_free(plan.stormy).latency;
    }
}

fn is_heads(random: &mut ChaCha8Rng) -> bool {
    below(random, 2) == 0
}

/// Samples a number up to `whole`, about evenly on a logarithmic scale.
fn sample_part(whole: u64, random: &mut ChaCha8Rng) -> u64 {
    let max = whole.div_ceil(1 << below(random, SCALES));
    between(random, max.div_ceil(2), max)
}

fn sample_range(whole: u64, random: &mut ChaCha8Rng) -> (u64, u64) {
    let length = sample_part(whole, random);
    let start = between(random, 0, whole - length);
    (start, start + length)
}
