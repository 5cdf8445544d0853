//! Samples a few schedules after faults stop, where there are too many to try all.

use indexmap::IndexMap;
use rand_chacha::ChaCha8Rng;
use rustc_hash::FxBuildHasher;
use splitbrain_invariants::interrupt;

use crate::protocol::Chooser;
use crate::protocol::adapters::usage::AdapterUse;
use crate::recovery::clock::SampledClock;
use crate::recovery::drift::Schedule;
use crate::recovery::extremes::ExtremeDelays;
use crate::recovery::forced::ForcedStates;
use crate::recovery::interned::{InternedParts, Key, NodeAction, WorldStep};
use crate::recovery::lasso::FailingRun;
use crate::recovery::statuses::RecoveryStatus;
use crate::recovery::timing::{TimerModel, UNTRACKED};
use crate::scenario::Reason;
use crate::scenario::recovery::RecoveryConfig;
use crate::system::untyped::{AnyState, AnyStep};
use crate::util::random::{Purpose, below, stream};

/// How many schedules are sampled.
pub(super) const SAMPLES: u64 = 4;
/// The seed of all samples, so that a verdict can be repeated.
const SEED: u64 = 0xca1a;

/// What sampled schedules show, from the least serious to the most.
pub(super) enum Sample {
    Recovers,
    /// A schedule reached its limit without recovering. Holds it, and its states.
    CutOff(FailingRun, Vec<Key>),
    Fails(FailingRun, Schedule),
}

/// What [`Outbox::sample`](crate::Outbox::sample) returns in a schedule.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum HandlerSamples {
    /// As in a search.
    Zero,
    Random,
}

/// What the schedules under one model of timers share.
pub(super) struct Sampler<'g, 'a> {
    pub(super) parts: &'g mut InternedParts<'a>,
    /// The limits of a run.
    config: RecoveryConfig,
    pub(super) forced: ForcedStates,
}

impl<'g, 'a> Sampler<'g, 'a> {
    pub(super) fn new(parts: &'g mut InternedParts<'a>, model: TimerModel) -> Self {
        Sampler { config: parts.use_model(model), forced: ForcedStates::new(parts), parts }
    }
}

/// Samples schedules from a state, and returns the most serious result.
pub(super) fn sample(
    sampler: &mut Sampler<'_, '_>,
    first: &Key,
    samples: HandlerSamples,
) -> Sample {
    let mut result = Sample::Recovers;
    if !sampler.parts.rules.is_stability()
        && sampler.parts.cached_status(first) == RecoveryStatus::Recovered
    {
        return result;
    }

    for run in 0..SAMPLES {
        // Zones are costly, and only needed to find the loop of a schedule that does not pass.
        if sampler.parts.timings.model() == TimerModel::Exact
            && matches!(sample_one(sampler, first, run, samples, None, false), Sample::Recovers)
        {
            continue;
        }
        let sampled = sample_with_loops(sampler, first, run, samples, None);
        match sampled {
            Sample::Recovers => {}
            // Waiting for a long delay takes many steps, and a search follows in any case.
            Sample::CutOff(..) if !only_confirms(sampler) => result = sampled,
            Sample::CutOff(..) | Sample::Fails(..) => return sampled,
        }
    }
    result
}

/// Whether the schedules follow exact delays for `recovers` or `responds`.
fn only_confirms(sampler: &Sampler<'_, '_>) -> bool {
    sampler.parts.timings.model() != TimerModel::first(sampler.parts.rules)
}

/// Like [`sample_one`], and ends at a loop that does not recover.
pub(super) fn sample_with_loops(
    sampler: &mut Sampler<'_, '_>,
    first: &Key,
    run: u64,
    samples: HandlerSamples,
    mut extremes: Option<&mut ExtremeDelays>,
) -> Sample {
    loop {
        let sampled = sample_one(sampler, first, run, samples, extremes.as_deref_mut(), true);
        if !sampler.parts.terms.take_invalidated() {
            return sampled;
        }
    }
}

/// Samples schedule number `run` from the state `first`. Its delays are random, unless `extremes`
/// chooses them.
pub(super) fn sample_one(
    sampler: &mut Sampler<'_, '_>,
    first: &Key,
    run: u64,
    samples: HandlerSamples,
    mut extremes: Option<&mut ExtremeDelays>,
    finds_loops: bool,
) -> Sample {
    let mut walk = Walk::new(sampler, first, run, finds_loops);
    let mut live = vec![None; sampler.parts.scenario.nodes];
    loop {
        interrupt::poll();
        let status = sampler.parts.cached_status(&walk.current);
        match status {
            RecoveryStatus::Recovered if !sampler.parts.rules.is_stability() => {
                return Sample::Recovers;
            }
            RecoveryStatus::Recovered => walk.past.held = Some(walk.steps.len()),
            RecoveryStatus::Pending => {
                walk.past.failed = Some((walk.steps.len(), walk.schedule.len()));
            }
            RecoveryStatus::Panics => return walk.fail_here(sampler),
        }
        let holds = status == RecoveryStatus::Recovered;
        // Random delays have recovered, and short ones may only need more steps for the same time.
        if extremes.is_some() && walk.clock.as_ref().is_some_and(|it| it.is_stuck(walk.max_steps)) {
            return Sample::Recovers;
        }
        if walk.is_cut_off(sampler, holds) {
            let run = failing_run(walk.steps, sampler.parts.reason(&walk.current));
            return Sample::CutOff(run, walk.schedule.states_from(0));
        }

        let Offer { mut actions, repeats, only_repeats } = walk.offer(sampler);
        if walk.clock.as_mut().is_some_and(|clock| clock.advance(holds, &mut actions)) {
            return Sample::Recovers;
        }
        if actions.is_empty() {
            return walk.fail_here(sampler);
        }

        let action = actions[below(&mut walk.rng, actions.len() as u64) as usize];
        if sampler.parts.has_deferred() {
            walk.past.record_skipped(&actions, action, walk.steps.len());
        }
        let live = &mut live[action.0];
        let (step, next, is_random) =
            take(sampler.parts, &walk.current, action, samples, live, &mut walk.rng);
        if step.fires() {
            sampler.forced.record(sampler.parts, &walk.current);
        }

        // A loop without a timeout may be unfair.
        let has_waited = step.fires() || only_repeats;
        walk.timeouts += usize::from(has_waited);
        if has_waited
            && finds_loops
            && let Some(found) = walk.visit(sampler)
        {
            return walk.end_in_loop(sampler, found);
        }

        if has_waited || !repeats.is_empty() {
            walk.past.record_reports(&repeats, action, walk.steps.len());
        }
        walk.set_timers(sampler.parts, &step, &next, extremes.as_deref_mut());
        walk.advance(sampler, &step, next, is_random);
        if let Some(panicked) = step.panicked {
            return Sample::Fails(failing_run(walk.steps, panicked), walk.schedule);
        }
    }
}

fn failing_run(steps: Vec<AnyStep>, reason: Reason) -> FailingRun {
    FailingRun { steps, reason, ..FailingRun::default() }
}

/// A schedule that is being sampled.
struct Walk {
    rng: ChaCha8Rng,
    clock: Option<SampledClock>,
    finds_loops: bool,
    max_steps: usize,
    max_timeouts: usize,
    current: Key,
    steps: Vec<AnyStep>,
    schedule: Schedule,
    timeouts: usize,
    past: Past,
}

/// What decides whether a repeated state closes a fair loop that does not recover. Each moment is
/// given as the number of steps before it.
#[derive(Default)]
struct Past {
    /// The states in which the schedule has waited, by their normal form. Each has its moment, and
    /// the index of the actual state in the schedule.
    visited: IndexMap<Key, (usize, usize), FxBuildHasher>,
    /// By message: the last step that could have delivered it, and did not.
    skipped: IndexMap<u32, usize, FxBuildHasher>,
    /// By report: when it was last repeated, or would have had no effect.
    reports: Vec<(u32, Option<usize>)>,
    /// The last step that may have depended on the absolute values of terms.
    absolute: Option<usize>,
    /// The last state in which the predicate held.
    held: Option<usize>,
    /// The last state in which it did not, and its index in the schedule.
    failed: Option<(usize, usize)>,
}

/// The actions among which the next step is sampled.
struct Offer {
    actions: Vec<NodeAction>,
    /// The enabled actions that repeat a report, whether or not they are offered.
    repeats: Vec<NodeAction>,
    /// Whether nothing else is enabled, so that the nodes wait for a report.
    only_repeats: bool,
}

/// A fair loop that ends in the current state.
struct Loop {
    /// The number of steps before it.
    start: usize,
    /// The index of its first state in the schedule.
    first: usize,
    /// The index of its last state in which the predicate does not hold.
    failed: usize,
}

impl Walk {
    fn new(sampler: &mut Sampler<'_, '_>, first: &Key, run: u64, finds_loops: bool) -> Walk {
        let mut rng = stream(SEED, run, Purpose::Run);
        let clock = SampledClock::new(sampler.parts, first, &mut rng);

        let mut current = first.clone();
        if !finds_loops {
            current[sampler.parts.timing_index()] = UNTRACKED;
        }

        let mut reports = Vec::new();
        sampler.parts.add_reports(first, &mut reports);
        let reports = reports.into_iter().map(|report| (report, None)).collect();

        // Simulated clusters are larger than explored ones, so the limits apply to each node.
        let nodes = sampler.parts.scenario.nodes;
        Walk {
            rng,
            clock,
            finds_loops,
            max_steps: sampler.parts.rules.config.steps() as usize * nodes,
            max_timeouts: usize::from(sampler.config.timeouts) * nodes,
            current,
            steps: Vec::new(),
            schedule: Schedule::default(),
            timeouts: 0,
            past: Past { reports, ..Past::default() },
        }
    }

    /// Returns whether a limit ends the schedule. `holds` is whether the predicate holds now.
    fn is_cut_off(&self, sampler: &Sampler<'_, '_>, holds: bool) -> bool {
        let is_out_of_steps = self.steps.len() >= self.max_steps;
        let is_out_of_timeouts = self.timeouts > self.max_timeouts;
        match &self.clock {
            Some(_) if self.finds_loops && only_confirms(sampler) && is_out_of_steps => true,
            Some(clock) => {
                clock.is_stuck(self.max_steps) || !holds && clock.is_late() && is_out_of_timeouts
            }
            None => is_out_of_steps || is_out_of_timeouts,
        }
    }

    /// Offers either the repeats of reports or the other enabled actions, each half of the time.
    fn offer(&mut self, sampler: &mut Sampler<'_, '_>) -> Offer {
        let mut actions = sampler.parts.actions(&self.current);
        let repeats = Vec::from_iter(
            actions.extract_if(.., |(_, action)| sampler.parts.is_repeat(&self.current, *action)),
        );

        let only_repeats = actions.is_empty() && !repeats.is_empty();
        if only_repeats || !repeats.is_empty() && below(&mut self.rng, 2) == 0 {
            actions.clone_from(&repeats);
        }
        if only_repeats && let Some(clock) = &mut self.clock {
            clock.wait_for_report();
        }
        Offer { actions, repeats, only_repeats }
    }

    /// Records the current state, and returns the loop that it closes, if that is a failure.
    fn visit(&mut self, sampler: &mut Sampler<'_, '_>) -> Option<Loop> {
        let Walk { current, schedule, past, clock, .. } = self;
        let normal = sampler.parts.normal(current).unwrap_or_else(|| current.clone());
        let (start, first) = past.visited.insert(normal, (self.steps.len(), schedule.len()))?;

        let can_repeat = schedule.state(first) == Some(&*current) || past.absolute < Some(start);
        if !can_repeat {
            return None;
        }

        let is_fair = past.reports.iter().all(|(_, served)| *served >= Some(start))
            && sampler
                .parts
                .in_flight(current)
                .iter()
                .all(|id| past.skipped.get(id) < Some(&start))
            && clock.as_ref().is_none_or(|clock| clock.are_set_since(start));
        let (failed_at, failed) = past.failed?;
        (is_fair && failed_at >= start).then_some(Loop { start, first, failed })
    }

    fn end_in_loop(
        self,
        sampler: &mut Sampler<'_, '_>,
        Loop { start, first, failed }: Loop,
    ) -> Sample {
        let Walk { current, steps, mut schedule, past, .. } = self;
        schedule.repeat_from(first);
        if sampler.parts.needs_fixed_samples(&schedule) {
            return Sample::Recovers;
        }
        if schedule.state(first) != Some(&current) {
            sampler.parts.check_higher_terms(&schedule.states_from(first));
        }

        let run =
            failing_run(steps, sampler.parts.reason(schedule.state(failed).unwrap_or(&current)));
        let relapses = past.held >= Some(start);
        Sample::Fails(FailingRun { loop_start: Some(start), relapses, ..run }, schedule)
    }

    /// Ends the schedule as a failure of its current state.
    fn fail_here(self, sampler: &Sampler<'_, '_>) -> Sample {
        Sample::Fails(failing_run(self.steps, sampler.parts.reason(&self.current)), self.schedule)
    }

    /// Gives a delay to each timer that is set by `step`, which leads to `next`.
    fn set_timers(
        &mut self,
        parts: &InternedParts<'_>,
        step: &WorldStep,
        next: &[u32],
        mut extremes: Option<&mut ExtremeDelays>,
    ) {
        // No state follows a panic.
        let change = step.timers.filter(|_| step.panicked.is_none());
        let (Some(clock), Some(change)) = (&mut self.clock, change) else { return };
        let (change, timers) = (parts.timings.change(change), &parts.node(next, step.node).timers);
        let range = &mut |index: usize, declared| match &mut extremes {
            Some(extremes) => extremes.range(change.node, &timers[index].0, declared),
            None => declared,
        };
        clock.apply(change, self.steps.len(), range, &mut self.rng);
    }

    /// Appends `step`, which leads to `next`. `is_random` is whether its handler has random samples.
    fn advance(
        &mut self,
        sampler: &mut Sampler<'_, '_>,
        step: &WorldStep,
        next: Key,
        is_random: bool,
    ) {
        if is_random || sampler.parts.terms.is_absolute(step.before, step.action) {
            self.past.absolute = Some(self.steps.len());
        }

        self.steps.extend(sampler.parts.steps_of(step));
        self.schedule.push(std::mem::replace(&mut self.current, next), step);
    }
}

impl Past {
    /// Records the messages that `offered` could have delivered, apart from the `taken` one.
    fn record_skipped(&mut self, offered: &[NodeAction], (_, taken): NodeAction, now: usize) {
        let messages = offered.iter().filter_map(|(_, action)| action.message());
        self.skipped.extend(messages.map(|message| (message, now)));
        if let Some(message) = taken.message() {
            self.skipped.swap_remove(&message);
        }
    }

    /// Records the report that is `taken`, and those that have no effect and so are not among `repeats`.
    fn record_reports(&mut self, repeats: &[NodeAction], taken: NodeAction, now: usize) {
        for (report, served) in &mut self.reports {
            let is_own = |(_, action): &NodeAction| action.message() == Some(*report);
            if is_own(&taken) || !repeats.iter().any(is_own) {
                *served = Some(now);
            }
        }
    }
}

/// Takes an action with a random outcome. Also returns whether its handler has random samples.
///
/// `live` is the node's latest state, with its id. It has the machines, which the stored one may not.
fn take(
    parts: &mut InternedParts<'_>,
    key: &[u32],
    (node, action): NodeAction,
    samples: HandlerSamples,
    live: &mut Option<(u32, AnyState)>,
    rng: &mut ChaCha8Rng,
) -> (WorldStep, Key, bool) {
    let chooser = |rng: &mut ChaCha8Rng| {
        Chooser::Random(Box::new(stream(below(rng, u64::MAX), 0, Purpose::Run)))
    };

    // One call steps a machine in place. Each further one would replay all its events. With a key, the
    // states of a loop repeat, and need no call.
    let is_cached = parts.cached_outcomes(key[node], action).is_some();
    let is_in_place = parts.usage.has(AdapterUse::History)
        || parts.usage.has(AdapterUse::MachineKey) && !is_cached;
    if is_in_place {
        let state = live.take().filter(|(id, _)| *id == key[node]).map(|(_, state)| state);
        let state = state.unwrap_or_else(|| parts.node(key, node).state.clone());
        let (outcome, state) = parts.call_on(state, (key[node], action), chooser(rng));
        *live = Some((outcome.node, state));
        let (step, next) = parts.take(key, (node, action), &outcome);
        let has_choices = !outcome.choices.is_empty();
        if !has_choices && !is_cached {
            parts.cache(key[node], action, [outcome].into());
        }
        return (step, next, has_choices);
    }

    let outcomes = parts.outcomes(key[node], action);
    let outcome = &outcomes[below(rng, outcomes.len() as u64) as usize];
    let random = (outcome.has_samples && samples == HandlerSamples::Random)
        .then(|| parts.call_with(key[node], action, chooser(rng)));
    let (step, next) = parts.take(key, (node, action), random.as_ref().unwrap_or(outcome));
    (step, next, random.is_some())
}
