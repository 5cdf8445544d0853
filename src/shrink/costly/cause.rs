//! Looks for a shorter run that fails in the same way, by simulating variations of its plan.
//!
//! Any change to a plan changes the timing of all later steps, so a variation that keeps the cause
//! may still pass. Variations are therefore sampled, not enumerated, and many get a new random
//! stream. They need not be plans that the scenario would sample, since only the steps are kept.

use rand_chacha::ChaCha8Rng;

use crate::protocol::{NodeId, Span};
use crate::random::{Purpose, below, between, stream};
use crate::shrink::lenient::same_kind;
use crate::shrink::{Origin, TraceShrinker};
use crate::simulate::plan::strategy::pick;
use crate::simulate::{Fault, Plan, record};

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
    // This fails for a trace that was shrunk before, whose run is longer.
    let Some(mut best) = attempt(shrinker, origin.clone(), trace.len() as u64) else { return };
    let mut random = stream(origin.seed, origin.run, Purpose::Plan);
    let [first, second] = PHASES;
    shrinker.with_half_budget(|shrinker| improve(shrinker, &mut best, first, &mut random));
    improve(shrinker, &mut best, second, &mut random);
    if !shrinker.still_fails(&shrinker.failing) {
        shrinker.accept(trace, violation);
    }
}

fn improve(
    shrinker: &mut TraceShrinker<'_>,
    best: &mut Candidate,
    variations: &[Variation],
    random: &mut ChaCha8Rng,
) {
    let mut misses = 0;
    while misses < PATIENCE && shrinker.failing.len() > SHORT_ENOUGH && !shrinker.is_exhausted() {
        let mut candidate = best.clone();
        candidate.vary(pick(random, variations), shrinker.scenario.nodes, random);
        if is_heads(random) {
            simplify_network(&mut candidate.origin.plan, random);
        }
        if is_heads(random) || candidate.origin == best.origin {
            candidate.origin.run = shrinker.tries;
        }
        // A run that goes on for twice as long as expected has missed the failure.
        let steps = shrinker.failing.len();
        let expected = (steps as u64).saturating_mul(candidate.end) / best.end;
        let limit = (2 * expected + SHORT_ENOUGH as u64).min(steps as u64);
        if let Some(failed) = attempt(shrinker, candidate.origin, limit) {
            *best = failed;
        }
        misses = if shrinker.failing.len() < steps { 0 } else { misses + 1 };
    }
}

/// Simulates up to `limit` steps, and keeps the trace if it fails in the same way and is no longer.
fn attempt(shrinker: &mut TraceShrinker<'_>, mut origin: Origin, limit: u64) -> Option<Candidate> {
    let mut scenario = shrinker.scenario.clone();
    scenario.storm.steps = limit;
    let only = Some(shrinker.violation.invariant.as_str());
    let (outcome, trace) = record(&scenario, &origin.plan, (origin.seed, origin.run), only);
    shrinker.count_attempt(outcome.tally.steps);
    let violation = outcome.violation.filter(|found| {
        trace.len() <= shrinker.failing.len() && same_kind(&scenario, found, &shrinker.violation)
    })?;
    shrinker.accept(trace, violation);
    origin.plan.faults.retain(|timed| timed.at <= outcome.lasted);
    Some(Candidate { origin, end: outcome.lasted.as_micros().max(1) })
}

impl Candidate {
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
