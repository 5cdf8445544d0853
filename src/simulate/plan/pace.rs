//! Samples the settings and the faults of a paced run.
//!
//! A deep bug needs several faults, each at the right moment, and little else. So a paced run has
//! few requests, and its faults hit a node that has just taken a step. Of the protocol, the sampler
//! knows only what a [`Profile`] holds.

use rand_chacha::ChaCha8Rng;

use crate::protocol::{NodeId, Span, Units};
use crate::simulate::plan::row::PacedFaults;
use crate::simulate::plan::sampled::SampledRun;
use crate::simulate::plan::strategy::{FaultChoice, PlanStrategy, pick, whole_millis};
use crate::simulate::plan::time_scale::Delays;
use crate::simulate::plan::{Fault, Plan, TimedFault};
use crate::util::random::{Purpose, below, exponential};

/// The limits on the length of the fault phase, in steps.
const MIN_STEPS: u64 = 50;
const MAX_STEPS: u64 = 1_500;

/// The mean numbers of steps between two faults. Each run samples one.
const STEPS_PER_FAULT: [u64; 4] = [3, 6, 12, 24];

/// Those numbers of steps suit timeouts of up to this many ticks, and grow with longer ones.
const USUAL_TICKS: u64 = 10;

/// The mean think times, and the mean durations of faults, in percent of the run's time scale.
const THINK_PERCENT: [u64; 4] = [12, 25, 50, 100];
const DURATION_PERCENT: [u64; 4] = [40, 80, 100, 160];

/// What the pilot runs show of a scenario.
#[derive(Clone, Copy)]
pub(in crate::simulate) struct Profile {
    pub(in crate::simulate) delays: Delays,
    /// An estimate of the mean number of steps in their fault phases.
    pub(in crate::simulate) steps: u64,
}

/// The time that a fault must outlast to be noticed.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(in crate::simulate) struct Timeout {
    pub(in crate::simulate) length: Span,
    /// How often a timer fires in that time, if the model counts that, or else 1.
    pub(in crate::simulate) ticks: u64,
}

/// The source of a paced run's faults.
pub(in crate::simulate) struct Pace<'a> {
    strategy: &'a PlanStrategy,
    stream: ChaCha8Rng,
    /// The number of steps after which faults stop.
    pub(in crate::simulate) steps: u64,
    steps_per_fault: u64,
    /// The kinds of fault with their mean durations, each repeated by its weight.
    choices: Vec<(FaultChoice, Span)>,
}

pub(super) fn sample(run: SampledRun<'_>) -> (Plan, PacedFaults<'_>) {
    let (plan, pace) = run.strategy().sample_paced(run.key.stream(Purpose::Plan), run.profile());
    (plan, PacedFaults::AfterSteps(Box::new(pace)))
}

impl PlanStrategy {
    /// Returns whether any fault can be paced. Loss and duplication are sampled for each message.
    pub(in crate::simulate) fn has_paced_faults(&self) -> bool {
        !self.fault_choices(self.kinds).is_empty()
    }

    /// Samples the timeout that a run is paced by. It is usually the longest, but that may have nothing to
    /// do with detecting failures.
    pub(super) fn sample_timeout(&self, stream: &mut ChaCha8Rng, profile: Profile) -> Timeout {
        let delays = profile.delays.classes();
        if let Some(longest) = self.counted_timeouts.first()
            && delays.last().is_none_or(|delay| *delay < longest.length)
        {
            match below(stream, 8) {
                0 => {}
                1 | 2 => return pick(stream, &self.counted_timeouts),
                _ => return *longest,
            }
        }
        let length = match delays.last() {
            None => self.fault_phase / 20,
            Some(_) if below(stream, 5) == 0 => pick(stream, &delays),
            Some(longest) => *longest,
        };
        Timeout { length: length.min(self.fault_phase / 4), ticks: 1 }
    }

    /// Samples a plan without faults, and the source of its faults.
    fn sample_paced(&self, mut stream: ChaCha8Rng, profile: Profile) -> (Plan, Pace<'_>) {
        let Timeout { length: scale, ticks } = self.sample_timeout(&mut stream, profile);
        let dilution = (ticks / USUAL_TICKS).max(1);
        let think = (scale * pick(&mut stream, &THINK_PERCENT) / 100).max(2.ms());
        let (mut plan, _) = self.sample_conditions(&mut stream, Some(think));
        plan.stormy = self.fault_phase;
        // Heavy loss on top of the faults would leave no progress for them to disrupt.
        plan.loss /= 2;
        // Some clients have a role of their own, such as that of an operator.
        if below(&mut stream, 4) > 0 {
            plan.workload.clients = self.clients;
        }
        self.sample_workload(&mut stream, &mut plan);
        let duration = scale * pick(&mut stream, &DURATION_PERCENT) / 100;
        let pace = Pace {
            strategy: self,
            steps: profile.steps.clamp(MIN_STEPS, MAX_STEPS * dilution),
            steps_per_fault: pick(&mut stream, &STEPS_PER_FAULT) * dilution,
            choices: self.sample_mix(&mut stream, duration),
            stream,
        };
        (plan, pace)
    }

    /// Samples the weight of each kind of fault. Most bugs need one kind several times, so the
    /// weights are uneven.
    fn sample_mix(&self, stream: &mut ChaCha8Rng, duration: Span) -> Vec<(FaultChoice, Span)> {
        let mut kinds = self.fault_choices(self.kinds);
        let mut mix = Vec::new();
        kinds.dedup();
        while mix.is_empty() && !kinds.is_empty() {
            for &kind in &kinds {
                let mut add = |weights: &[usize], duration| {
                    mix.extend(std::iter::repeat_n((kind, duration), pick(stream, weights)));
                };
                match kind {
                    FaultChoice::Isolate => add(&[0, 8, 8], duration),
                    FaultChoice::Pause => add(&[0, 1, 8], duration),
                    FaultChoice::Jump => add(&[0, 4, 4, 4], duration),
                    FaultChoice::Crash | FaultChoice::PowerCut | FaultChoice::Wipe => {
                        add(&[0, 0, 1, 2], duration);
                        // A restart at once, in time for the replies to what the node has sent.
                        add(&[0, 0, 1, 2], Span::ZERO);
                    }
                    // Its rate depends on the end of the fault phase, which is not known yet.
                    // `Step` makes the same correction at once.
                    FaultChoice::Smear => {}
                    _ => add(&[0, 0, 0, 0, 1], duration),
                }
            }
        }
        mix
    }

    /// Samples the faults of one kind that begin at `at`, after a step of `node`.
    pub(super) fn sample_after_step(
        &self,
        stream: &mut ChaCha8Rng,
        kind: FaultChoice,
        node: NodeId,
        at: Span,
        duration: Span,
    ) -> Vec<TimedFault> {
        let mut faults = self.sample_pattern(stream, kind, at, duration);
        // Later steps supply the repetitions of a pattern.
        faults.retain(|timed| {
            timed.at == at && !timed.fault.is_empty_partition(usize::from(self.nodes))
        });
        // A few faults keep their random node, so that an idle one can fail too.
        if let [single] = &mut faults[..]
            && below(stream, 16) > 0
        {
            self.retarget(&mut single.fault, node);
        }
        faults
    }

    /// Moves a fault to `target`, if it affects a single node and `target` is eligible.
    fn retarget(&self, fault: &mut Fault, target: NodeId) {
        match fault {
            Fault::Isolate(node) | Fault::Pause(node) | Fault::SlowNode { node, .. } => {
                *node = target
            }
            Fault::Crash(node) | Fault::PowerCut(node) | Fault::Wipe(node)
                if self.may_crash.contains(&target) =>
            {
                *node = target;
            }
            _ => {}
        }
    }
}

impl Pace<'_> {
    /// Samples the faults, usually none, that begin at `at` after a step of `node`.
    pub(in crate::simulate) fn after_step(&mut self, node: NodeId, at: Span) -> Vec<TimedFault> {
        let strategy = self.strategy;
        let stream = &mut self.stream;
        if self.choices.is_empty() || below(stream, self.steps_per_fault) > 0 {
            return Vec::new();
        }
        let (kind, mean) = pick(stream, &self.choices);
        let duration = whole_millis(exponential(stream, mean.as_micros()));
        strategy.sample_after_step(stream, kind, node, at, duration)
    }
}
