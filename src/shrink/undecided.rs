//! Shortens the steps before a run that leaves a liveness property undecided.

use crate::scenario::Violation;
use crate::shrink::Minimality;
use crate::shrink::allowed::Allowed;
use crate::shrink::faults::ExtraFaults;
use crate::shrink::lenient::{DebugCache, Replayer, RewriteStrategy, adapt_step};
use crate::shrink::trace::Source;
use crate::system::starts::initial_step_count;
use crate::system::untyped::{AnyInvariant, AnyScenario, AnyStep, Value};
use crate::system::{SearchState, Start};

/// The most steps of all replays and sampled schedules.
const MAX_STEPS: usize = 400_000;

struct UndecidedShrinker<'a> {
    scenario: &'a AnyScenario,
    invariant: &'a AnyInvariant,
    facts: &'a Violation,
    allowed: Allowed,
    cache: DebugCache<Value>,
    /// The shortest trace so far.
    trace: Vec<AnyStep>,
    spent: usize,
}

/// Removes steps from `trace` while a sampled schedule after it still reaches its limit. That is much
/// cheaper than the search which must confirm the result.
pub(crate) fn shrink_undecided(
    scenario: &AnyScenario,
    trace: &[AnyStep],
    facts: &Violation,
) -> (Vec<AnyStep>, Minimality) {
    let Some(invariant) = scenario.find_invariant(&facts.invariant) else {
        return (trace.to_vec(), Minimality::AsFound);
    };
    let mut allowed = Allowed::of(scenario, trace, facts, Source::Search);
    allowed.faults = ExtraFaults::default().with_steps(scenario, trace);
    let mut shrinker = UndecidedShrinker {
        scenario,
        invariant,
        facts,
        allowed,
        cache: DebugCache::new(),
        trace: trace.to_vec(),
        spent: 0,
    };

    // A search may have found a run that no sample has.
    let minimality =
        if shrinker.attempt(trace) { shrinker.remove_chunks() } else { Minimality::AsFound };
    (shrinker.trace, minimality)
}

impl UndecidedShrinker<'_> {
    /// Removes ever smaller chunks, from the end backwards, until no single step can be removed.
    fn remove_chunks(&mut self) -> Minimality {
        let starts = initial_step_count(&self.trace);
        let mut chunk = self.trace.len().max(1);
        loop {
            let before = self.trace.len();
            let mut end = before;
            while end > starts {
                if self.spent > MAX_STEPS {
                    return Minimality::AsFound;
                }
                let start = end.saturating_sub(chunk).max(starts);
                self.attempt(&[&self.trace[..start], &self.trace[end..]].concat());
                end = start.min(self.trace.len());
            }

            if chunk == 1 && self.trace.len() == before {
                return Minimality::LocallyMinimal;
            }
            chunk = (chunk.min(self.trace.len()) / 2).max(1);
        }
    }

    /// Keeps those of `steps` that can happen, if they are allowed and leave a sample undecided.
    fn attempt(&mut self, steps: &[AnyStep]) -> bool {
        self.spent += steps.len();
        let (taken, state) = self.replay(steps);
        if !self.allowed.includes(self.scenario, &taken, self.facts) {
            return false;
        }
        let Some(length) = state.cut_off_sample(self.scenario, self.invariant) else {
            return false;
        };

        self.spent += length;
        self.trace = taken;
        true
    }

    /// Takes the steps that are enabled, or similar ones, and skips the others.
    fn replay(&mut self, steps: &[AnyStep]) -> (Vec<AnyStep>, SearchState) {
        let scenario = self.scenario;
        let mut replayer = Replayer::new(scenario, RewriteStrategy::MostSimilar, &mut self.cache);
        let Start { steps: mut taken, mut state, .. } = Start::of_trace(scenario, steps);
        for step in &steps[initial_step_count(steps)..] {
            if state.panicked.is_some() {
                break;
            }
            if let Some(mut step) = adapt_step(scenario, &state, step, &mut replayer) {
                state.take(scenario, &step, &mut replayer.out);
                step.choices = replayer.out.choices.taken();
                taken.push(step);
            }
        }
        (taken, state)
    }
}
