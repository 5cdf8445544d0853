//! Leaves local minima by a random walk over failing traces.
//!
//! A wasted election often cannot be removed until another node wins it, or a message arrives in
//! another order. So the walk also takes edits that gain nothing, and a few that add steps. Its
//! seed is fixed: the result depends only on the trace.

mod linked;
mod mutations;

use std::collections::BTreeMap;

use rand_chacha::ChaCha8Rng;

use crate::scenario::{DETERMINISTIC, InvariantKind, Violation};
use crate::shrink::TraceShrinker;
use crate::shrink::edits::linked::{EditedReplay, LinkedTrace, Orphans, Slot};
use crate::shrink::edits::mutations::Mutator;
use crate::shrink::search::is_recovery;
use crate::shrink::targets::Targets;
use crate::system::starts::initial_step_count;
use crate::system::untyped::{AnyAct, AnyStep, Value};
use crate::util::random::{Purpose, below, stream};

/// The longest trace that is edited at random. A state is kept for each of its steps.
const MAX_LEN: usize = 2_000;
/// The walk stays within this many steps of the shortest trace so far.
const SLACK: usize = 2;
/// One in this many attempts may make the trace longer.
const GROWTH_ODDS: usize = 30;
/// The number of random steps that may complete an edited trace.
const TAIL: usize = 2;
/// The smallest chunk that is removed with its rounds.
const MIN_CHUNK: usize = 8;
/// The most chunks into which a long trace is divided for that.
const MAX_CHUNKS: usize = 128;
/// The most steps that are executed without a gain.
const MAX_PATIENCE: u64 = 200_000;
/// The cost of a step after which recovery or convergence is checked, in plain steps.
const RECOVERY_CHECK_COST: u64 = 50;

/// Returns whether steps are cheap and repeatable enough for the walk.
pub(super) fn are_affordable(shrinker: &TraceShrinker<'_>) -> bool {
    are_repeatable(shrinker) && shrinker.failing.len() <= MAX_LEN
}

/// An edited replay checks recovery after every step, which is too slow for a long trace.
pub(super) fn are_cheap(shrinker: &TraceShrinker<'_>) -> bool {
    are_repeatable(shrinker) && !is_recovery(&shrinker.scenario, &shrinker.violation.invariant)
}

fn are_repeatable(shrinker: &TraceShrinker<'_>) -> bool {
    !shrinker.scenario.runtime_kind().is_programs() && shrinker.violation.invariant != DETERMINISTIC
}

/// Edits the trace until it has not become shorter for a while. No timer fires more often than in
/// `original`.
pub(super) fn shorten(shrinker: &mut TraceShrinker<'_>, original: &[AnyStep]) {
    edit(shrinker, original, |walk| walk.run());
    shrinker.stage("edits");
}

/// Removes chunks of steps from a trace whose clients may not skip requests, each with the rest of
/// the rounds that it interrupts. A plain removal would put all later requests out of order.
pub(super) fn remove_rounds(shrinker: &mut TraceShrinker<'_>, original: &[AnyStep]) {
    if shrinker.allowed.requests.is_some() && are_cheap(shrinker) {
        edit(shrinker, original, |walk| walk.remove_chunks());
    }
}

/// Removes all steps of one kind at one node. If a failure needs many steps, every large chunk has one
/// of them.
pub(super) fn remove_groups(shrinker: &mut TraceShrinker<'_>, original: &[AnyStep]) {
    if are_cheap(shrinker) {
        edit(shrinker, original, |walk| walk.remove_groups());
    }
}

fn edit(shrinker: &mut TraceShrinker<'_>, original: &[AnyStep], stage: fn(&mut Walk<'_, '_>)) {
    shrinker.with_optional_budget(|shrinker| {
        let current = LinkedTrace::new(&shrinker.scenario, &shrinker.failing);
        stage(&mut Walk {
            best: current.steps.len(),
            current,
            targets: Targets::new(&shrinker.scenario, &shrinker.failing),
            timeouts: count_timeouts(original),
            drops: count_drops(&shrinker.failing),
            stream: stream(0, 0, Purpose::Choices),
            fruitless: 0,
            shrinker,
        });
    });
}

struct Walk<'a, 'b> {
    shrinker: &'a mut TraceShrinker<'b>,
    current: LinkedTrace,
    /// The length of the shortest trace so far, which the shrinker holds.
    best: usize,
    targets: Targets,
    /// The most timeouts of each variant, and the most lost messages.
    timeouts: Vec<(&'a Value, usize)>,
    drops: usize,
    stream: ChaCha8Rng,
    /// The number of steps executed since the last gain.
    fruitless: u64,
}

impl Walk<'_, '_> {
    fn run(&mut self) {
        let mut patience = 0;
        let mut pruned = usize::MAX;
        loop {
            if self.best < pruned {
                self.prune();
                pruned = self.best;
                patience = self.patience();
            }
            if self.fruitless >= patience || self.shrinker.is_exhausted() {
                return;
            }
            let mut mutator = Mutator {
                trace: &self.current,
                slots: self.current.slots(),
                nodes: self.shrinker.scenario.nodes,
                stream: &mut self.stream,
            };
            mutator.mutate();
            while one_in(mutator.stream, 2) {
                mutator.mutate();
            }
            let mut slots = mutator.slots;
            slots.extend(std::iter::repeat_n(Slot::Random(None), TAIL));
            let orphans = if one_in(&mut self.stream, 2) { Orphans::Skip } else { Orphans::Relink };
            let may_grow = one_in(&mut self.stream, GROWTH_ODDS);
            let max_len = if may_grow { self.best + SLACK } else { self.current.steps.len() };
            self.attempt(&slots, orphans, max_len);
        }
    }

    /// Returns the number of steps to execute without a gain. A short trace has few neighbours.
    fn patience(&self) -> u64 {
        let steps = self.current.steps.iter().filter(|step| step.act != AnyAct::Tick).count();
        let patience = ((steps as u64).pow(3) * self.best as u64 / 3).min(MAX_PATIENCE);
        let invariant = self.shrinker.scenario.find_invariant(&self.shrinker.violation.invariant);
        match invariant.map(|invariant| invariant.kind()) {
            Some(InvariantKind::Recovers | InvariantKind::Converges) => {
                patience / RECOVERY_CHECK_COST
            }
            _ => patience,
        }
    }

    /// Tries to remove ever smaller chunks, which overlap by half. Starts again after a large gain.
    fn remove_chunks(&mut self) {
        let mut chunk = self.best / 2;
        while chunk >= MIN_CHUNK.max(self.best / MAX_CHUNKS) {
            let before = self.best;
            let mut start = 0;
            while start + chunk < self.best && !self.shrinker.is_exhausted() {
                let length = self.best;
                for orphans in [Orphans::Skip, Orphans::Relink] {
                    if self.best == length {
                        let mut slots = self.current.slots();
                        slots.drain(start..start + chunk);
                        self.attempt(&slots, orphans, slots.len());
                    }
                }
                start += if self.best == length { chunk / 2 } else { 0 };
            }
            chunk = if self.best <= before / 4 * 3 { self.best / 2 } else { chunk / 2 };
        }
    }

    /// Tries to remove each large group of similar steps, or else all but the last of them.
    fn remove_groups(&mut self) {
        let mut tried: Vec<AnyStep> = Vec::new();
        while let Some(first) =
            self.current.steps.iter().find(|step| !tried.iter().any(|it| are_similar(it, step)))
            && !self.shrinker.is_exhausted()
        {
            tried.push(first.clone());
            let steps = &self.current.steps;
            let group =
                Vec::from_iter((0..steps.len()).filter(|at| are_similar(first, &steps[*at])));
            let length = steps.len();
            for removed in [&group[..], &group[..group.len() - 1]] {
                if self.current.steps.len() == length && group.len() >= MIN_CHUNK {
                    let slots = self.current.slots().into_iter().enumerate();
                    let kept = slots.filter(|(at, _)| removed.binary_search(at).is_err());
                    let slots = Vec::from_iter(kept.map(|(_, slot)| slot));
                    self.attempt(&slots, Orphans::Skip, slots.len());
                }
            }
        }
    }

    /// Tries to remove each step other than a tick, from the end backwards.
    fn prune(&mut self) {
        for at in (0..self.current.steps.len()).rev() {
            for orphans in [Orphans::Skip, Orphans::Relink] {
                if self.current.steps.get(at).is_some_and(|step| step.act != AnyAct::Tick)
                    && !self.shrinker.is_exhausted()
                {
                    let mut slots = self.current.slots();
                    slots.remove(at);
                    self.attempt(&slots, orphans, slots.len());
                }
            }
        }
    }

    /// Moves to the edited trace if it fails within `max_len` steps.
    fn attempt(&mut self, slots: &[Slot], orphans: Orphans, max_len: usize) {
        self.fruitless += 1;
        if !self.keeps_client_scripts(slots) {
            return;
        }
        let scenario = &self.shrinker.scenario;
        let requests = self.shrinker.allowed.requests;
        let replay =
            EditedReplay::new(scenario, &self.current, slots, orphans, requests, &mut self.stream);
        let Some(mut replay) = replay else { return };
        let failed = replay.fails(&self.shrinker.kind, max_len, self.shrinker.allowed.max_down);
        self.shrinker.budget.spend_on_replay(scenario, slots.len());
        self.shrinker.tries += 1;
        self.fruitless += replay.taken.len() as u64;
        let Some((steps, violation)) = failed else { return };
        if !self.is_within_budget(&steps) || !self.is_allowed(&steps, &violation) {
            return;
        }
        self.current.replace(scenario, steps);
        if self.current.steps.len() < self.best
            && let Some(violation) = self.shrinker.violation_of(&self.current.trace())
        {
            self.shrinker.accept(self.current.trace(), violation);
            self.best = self.current.steps.len();
            self.fruitless = 0;
        }
    }

    /// Returns whether each client's requests are in order, and go to nodes that it may use.
    fn keeps_client_scripts(&self, slots: &[Slot]) -> bool {
        let mut latest = BTreeMap::new();
        slots.iter().all(|slot| {
            let (index, node) = match *slot {
                Slot::Step(index, node) => (index, node),
                Slot::OtherChoice(index) => (index, self.current.steps[index].node),
                Slot::Random(_) => return true,
            };
            let step = &self.current.steps[index];
            let AnyAct::Input { client, input } = &step.act else { return true };
            latest.insert(*client, index) < Some(index)
                && (node == step.node || self.targets.get(*client, input, step.node).admits(node))
        })
    }

    fn is_allowed(&self, steps: &[AnyStep], violation: &Violation) -> bool {
        let TraceShrinker { scenario, failing, allowed, .. } = &*self.shrinker;
        let trace = [&failing[..initial_step_count(failing)], steps].concat();
        allowed.includes(scenario, &trace, violation)
    }

    fn is_within_budget(&self, steps: &[AnyStep]) -> bool {
        count_drops(steps) <= self.drops
            && count_timeouts(steps).iter().all(|(timer, count)| {
                self.timeouts
                    .iter()
                    .any(|(other, max)| other.is_same_variant(timer) && count <= max)
            })
    }
}

/// Returns whether two steps do the same at the same node, apart from their values.
fn are_similar(one: &AnyStep, other: &AnyStep) -> bool {
    one.node == other.node
        && match (&one.act, &other.act) {
            (AnyAct::Timeout(one), AnyAct::Timeout(other))
            | (AnyAct::Deliver { message: one, .. }, AnyAct::Deliver { message: other, .. }) => {
                one.is_same_variant(other)
            }
            (AnyAct::Input { client: one, .. }, AnyAct::Input { client: other, .. }) => {
                one == other
            }
            (one, other) => std::mem::discriminant(one) == std::mem::discriminant(other),
        }
}

/// Returns one timer of each variant that fires, with the number of timeouts of that variant.
fn count_timeouts(steps: &[AnyStep]) -> Vec<(&Value, usize)> {
    let mut counts: Vec<(&Value, usize)> = Vec::new();
    for step in steps {
        let AnyAct::Timeout(timer) = &step.act else { continue };
        match counts.iter_mut().find(|(other, _)| other.is_same_variant(timer)) {
            Some((_, count)) => *count += 1,
            None => counts.push((timer, 1)),
        }
    }
    counts
}

fn count_drops(steps: &[AnyStep]) -> usize {
    steps.iter().filter(|step| matches!(step.act, AnyAct::Drop { .. })).count()
}

fn index_below(stream: &mut ChaCha8Rng, n: usize) -> usize {
    below(stream, n as u64) as usize
}

fn one_in(stream: &mut ChaCha8Rng, n: usize) -> bool {
    index_below(stream, n) == 0
}

fn pick<T: Copy>(stream: &mut ChaCha8Rng, items: &[T]) -> Option<T> {
    items.get(index_below(stream, items.len().max(1))).copied()
}
