//! A proptest strategy that samples and shrinks plans.

use proptest::strategy::{NewTree, Strategy, ValueTree};
use proptest::test_runner::TestRunner;
use rand::rand_core::Rng;

use crate::protocol::{NodeId, Protocol, Span, Units};
use crate::scenario::lasting::LastingFaults;
use crate::scenario::simulation::MinAvailable;
use crate::scenario::{FaultKinds, Scenario};
use crate::simulate::UnsuitablePlans;
use crate::simulate::plan::availability::FaultFilter;
use crate::simulate::plan::latency::Latency;
use crate::simulate::plan::nemesis::TIME_SCALE;
use crate::simulate::plan::operations::WorkloadSpace;
use crate::simulate::plan::pace::Timeout;
use crate::simulate::plan::preset::{Plans, Preset};
use crate::simulate::plan::rules::PlanRules;
use crate::simulate::plan::time_scale::Scale;
use crate::simulate::plan::workload::{Arrivals, Keys, Workload};
use crate::simulate::plan::{ClockError, Fault, Plan, TimedFault};
use crate::util::lists::SharedSort;
use crate::util::random::{Purpose, below, between, chance, exponential, stream};

/// The mean times between the requests of a client, in milliseconds. Each run samples one.
const THINK_TIMES: [u64; 8] = [2, 10, 50, 200, 500, 1_000, 2_000, 4_000];
/// A fault phase ends after about this many requests of each client, unless that is very soon.
const REQUESTS: u64 = 200;
/// The time that the slowest clients take for them.
pub(in crate::simulate) const LONGEST_BUSY_PHASE: Span = Span::millis(THINK_TIMES[7] * REQUESTS);

/// A proptest strategy for the plans of a scenario. Unlike a campaign, it does not fit them to the
/// timers, so set [`lasts`](crate::simulate::SimulationConfig::lasts) if those are slow.
///
/// ```
/// # use splitbrain::{Nothing, NodeId, Outbox, Protocol, Scenario};
/// # #[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
/// # struct Idle;
/// # impl Protocol for Idle {
/// #     type State = (); type Message = Nothing; type Timer = Nothing;
/// #     type Input = Nothing; type Event = Nothing;
/// #     fn start(&self, _: &mut Outbox<Self>) {}
/// #     fn on_message(&self, _: &mut (), _: NodeId, m: Nothing, _: &mut Outbox<Self>) { match m {} }
/// # }
/// # let scenario = Scenario::new("idle", Idle, 3);
/// use proptest::prelude::*;
/// use splitbrain::simulate::{self, PlanStrategy};
///
/// proptest!(ProptestConfig::with_cases(8), |(plan in PlanStrategy::of(&scenario), seed: u64)| {
///     prop_assert_eq!(simulate::run(&scenario, &plan, seed).violation, None);
/// });
/// ```
#[derive(Clone, Debug)]
#[doc(alias("strategy", "swarm testing"))]
pub struct PlanStrategy {
    pub(in crate::simulate) nodes: u8,
    pub(in crate::simulate) may_crash: Vec<NodeId>,
    pub(in crate::simulate) clocks: Vec<NodeId>,
    /// The maximum clock offset in microseconds.
    pub(in crate::simulate) clock_error: u64,
    pub(super) fault_phase: Span,
    /// Whether every run lasts that long, with clients that are slow enough for it.
    pub(super) has_full_length: bool,
    /// The timeouts that the model counts in ticks and that fit in a run, with the longest first.
    pub(super) counted_timeouts: Vec<Timeout>,
    /// The factor for the durations of faults and between requests, and that for latency and retries.
    pub(super) scale: Scale,
    pub(super) latency_scale: Scale,
    max_latency: Option<Span>,
    pub(super) longest_fault: Option<Span>,
    pub(in crate::simulate) kinds: FaultKinds,
    pub(in crate::simulate) min_available: MinAvailable,
    lasting: LastingFaults,
    pub(super) clients: u8,
    /// The space of workloads, if the scenario has operations.
    workloads: Option<WorkloadSpace>,
    may_give_up: bool,
    /// Whether clients repeat their scripts.
    pub(super) repeats: bool,
    pub(super) has_progress_goal: bool,
    pub(super) generates_requests: bool,
    pub(super) allows_long_delays: bool,
    rules: PlanRules,
    /// The source of plans.
    pub(super) plans: Plans,
}

impl PlanStrategy {
    /// Returns the strategy for `scenario`.
    pub fn of<P: Protocol>(scenario: &Scenario<P>) -> PlanStrategy {
        let config = &scenario.simulation;
        let nodes = scenario.nodes as u8;
        PlanStrategy {
            nodes,
            may_crash: scenario.node_ids().filter(|node| scenario.can_crash(*node)).collect(),
            clocks: scenario.clocks.of.clone(),
            clock_error: scenario.clocks.tick.as_micros() * scenario.clocks.apart.div_ceil(2),
            fault_phase: config.max_fault_phase(),
            has_full_length: false,
            counted_timeouts: Vec::new(),
            scale: Scale::ONE,
            latency_scale: Scale::ONE,
            max_latency: scenario.protocol.runtime().max_latency(),
            longest_fault: scenario.profile().longest_fault,
            kinds: scenario.simulated_faults(),
            min_available: config.keeps,
            lasting: scenario.lasting_faults(),
            clients: scenario.simulated_clients(),
            workloads: scenario.workload_space(),
            may_give_up: !scenario.waits_without_retries(),
            repeats: scenario.repeats(),
            generates_requests: config.generates_requests(),
            has_progress_goal: config.progress.is_some(),
            allows_long_delays: scenario.allows_long_delays(),
            rules: PlanRules {
                limits_latency: config.progress.is_some()
                    && config
                        .recovery_latency
                        .map_or(scenario.runtime_kind().is_model(), |it| it < Latency::MOST),
                ..PlanRules::default()
            },
            plans: Plans::Drawn,
        }
    }

    /// Uses `plans` instead of the scenario's own settings.
    ///
    /// # Errors
    ///
    /// Returns an error if the given plan is invalid for the scenario, or the scenario allows none
    /// of the preset's faults.
    pub fn under<P: Protocol>(
        mut self,
        plans: &Plans,
        scenario: &Scenario<P>,
    ) -> Result<PlanStrategy, UnsuitablePlans> {
        match plans {
            Plans::Drawn => {}
            Plans::Preset(preset) => {
                self.kinds = preset.kinds(self.kinds);
                if self.lacks_faults_of(*preset) && !scenario.has_explicit_kinds() {
                    return Err(UnsuitablePlans(format!(
                        "it allows no fault of the preset `{preset}`: allow some \
                         (Scenario::faults, Scenario::clocks, SimulationConfig::fault_kinds), or choose \
                         another preset"
                    )));
                }
            }
            Plans::Given(plan) => {
                plan.validate_for(scenario).map_err(|error| UnsuitablePlans(error.to_string()))?
            }
        }
        let FaultKinds { loss, partitions, patterns, .. } = self.kinds;
        let is_sampled = !matches!(plans, Plans::Given(_));
        if is_sampled && scenario.lost_only_when_down && (loss || partitions || patterns) {
            return Err(UnsuitablePlans(
                "it assumes that messages are lost only at nodes that are down: remove \
                        loss and partitions from SimulationConfig::fault_kinds"
                    .to_string(),
            ));
        }
        self.plans = plans.clone();
        Ok(self)
    }

    /// Samples a plan. As in swarm testing (Groce et al., ISSTA 2012), each run samples which kinds
    /// of fault it has, their rates, and the intensity of its workload.
    pub(crate) fn sample(&self, stream: &mut impl Rng) -> Plan {
        if let Plans::Given(plan) = &self.plans {
            return (**plan).clone();
        }
        let (mut plan, kinds) = self.sample_conditions(stream, None);
        plan.faults = self.sample_faults(stream, kinds, plan.stormy);
        self.sample_workload(stream, &mut plan);
        self.with_admitted_faults(plan)
    }

    /// Removes the sampled faults that the scenario forbids.
    pub(super) fn with_admitted_faults(&self, mut plan: Plan) -> Plan {
        let mut filter = self.fault_filter(&plan);
        plan.faults.retain_mut(|timed| filter.admits(timed));
        plan
    }

    /// Samples a plan without faults, and the kinds of fault for it. `think` replaces the sampled
    /// think time.
    pub(super) fn sample_conditions(
        &self,
        stream: &mut impl Rng,
        think: Option<Span>,
    ) -> (Plan, FaultKinds) {
        // A specific preset enables its faults in every run.
        let swarm = matches!(self.plans, Plans::Drawn | Plans::Preset(Preset::Storm));
        let mut on = |allowed: bool| allowed && (!swarm || chance(stream, 500_000));
        let kinds = FaultKinds {
            loss: on(self.kinds.loss),
            duplication: on(self.kinds.duplication),
            partitions: on(self.kinds.partitions),
            pauses: on(self.kinds.pauses),
            crashes: on(self.kinds.crashes),
            wipes: on(self.kinds.wipes),
            clocks: on(self.kinds.clocks),
            patterns: on(self.kinds.patterns),
            slow: on(self.kinds.slow),
            waves: on(self.kinds.waves),
            corrections: on(self.kinds.corrections),
            networks: on(self.kinds.networks),
            // Consume randomness only if enabled, so that existing seeds keep their plans.
            power: self.kinds.power && on(true),
        };
        let latency = sample_latency(stream, &self.usual_latencies());
        let loss = pick(stream, &[10_000, 50_000, 200_000, 400_000]);
        let duplication = pick(stream, &[10_000, 50_000, 200_000]);
        let sampled = pick(stream, &THINK_TIMES).ms();
        let think = think.unwrap_or(self.scale.of(sampled).max(Arrivals::MIN_INTERVAL));
        let gives_up = pick(stream, &[0, 1, 4]);
        let clients = 1 + below(stream, u64::from(self.clients.max(1))) as u8;
        // Without swarm testing, half the runs still use plain loss and duplication and no network.
        let routed = kinds.networks && (swarm || chance(stream, 500_000));
        let longest = self.fault_phase;
        let (think, fault_phase) = if self.has_full_length {
            (think.max(longest / REQUESTS), longest)
        } else {
            (think, (think * REQUESTS).clamp(shortest_fault_phase(longest), longest))
        };
        let plan = Plan {
            stormy: fault_phase,
            latency,
            loss: if kinds.loss { loss } else { 0 },
            duplication: if kinds.duplication { duplication } else { 0 },
            network: routed.then(|| self.sample_network(stream, kinds)),
            workload: Workload {
                clients: clients.min(self.clients),
                think,
                gives_up: if self.may_give_up { gives_up } else { 0 },
                repeats: self.repeats,
                ..Workload::default()
            },
            clocks: if kinds.clocks { self.sample_clocks(stream) } else { Vec::new() },
            faults: Vec::new(),
            rules: self.rules,
        };
        (plan, kinds)
    }

    /// Returns the usual latencies of runs, in increasing order. A bound scales them down, since capping
    /// alone would give most messages the same latency, and so never reorder them.
    fn usual_latencies(&self) -> [Span; 6] {
        let [.., slowest] = USUAL_LATENCIES;
        let max = self.max_latency.map_or(slowest, |bound| bound.as_micros().min(slowest));
        USUAL_LATENCIES
            .map(|usual| self.latency_scale.of(Span::micros((usual * max).div_ceil(slowest))))
    }

    /// Returns the nearest latency within the usual ones, which progress goals allow for.
    pub(super) fn clamp_latency(&self, latency: Span) -> Span {
        let [fastest, .., slowest] = self.usual_latencies();
        latency.clamp(fastest, slowest)
    }

    /// Samples the operations of the workload, if the scenario has any.
    pub(super) fn sample_workload(&self, stream: &mut impl Rng, plan: &mut Plan) {
        if let Some(workloads) = &self.workloads {
            workloads.sample(stream, &mut plan.workload, self.latency_scale);
        }
    }

    /// Returns the filter for the sampled faults of `plan`.
    pub(in crate::simulate) fn fault_filter(&self, plan: &Plan) -> FaultFilter {
        let mut filter = FaultFilter::new(plan, self.min_available, self.nodes, self.lasting);
        filter.longest = self.longest_fault;
        filter
    }

    /// Scales the duration of a fault. It also grows with a long fault phase, if the runtime asks for that.
    fn scaled(&self, duration: Span) -> Span {
        let phase = self.longest_fault.map_or(TIME_SCALE, |_| self.fault_phase.max(TIME_SCALE));
        self.scale.of(duration) * (phase.as_micros() * 100 / TIME_SCALE.as_micros()) / 100
    }

    /// Returns the allowed crashes that keep the disk.
    pub(super) fn crash_choices(&self) -> Vec<FaultChoice> {
        let mut kinds = self.fault_choices(self.kinds);
        kinds.retain(|kind| matches!(kind, FaultChoice::Crash | FaultChoice::PowerCut));
        kinds
    }

    /// Samples one of the [`crash_choices`](Self::crash_choices).
    pub(super) fn sample_crash(&self, stream: &mut impl Rng) -> fn(NodeId) -> Fault {
        let is_kill = pick(stream, &self.crash_choices()) == FaultChoice::Crash;
        if is_kill { Fault::Crash } else { Fault::PowerCut }
    }

    fn sample_clocks(&self, stream: &mut impl Rng) -> Vec<ClockError> {
        let mut error = |node: &NodeId| ClockError {
            node: *node,
            offset: sample_signed(stream, self.clock_error),
            drift: sample_signed(stream, 200_000),
        };
        self.clocks.iter().map(&mut error).collect()
    }

    /// Samples faults at exponential intervals. The mean interval is either independent of their
    /// duration, or equal to it, so that faults move from node to node.
    pub(super) fn sample_faults(
        &self,
        stream: &mut impl Rng,
        kinds: FaultKinds,
        fault_phase: Span,
    ) -> Vec<TimedFault> {
        let duration = self.scaled(pick(stream, &[100, 500, 2_000, 5_000]).ms());
        let interval = if chance(stream, 500_000) {
            duration.as_micros()
        } else {
            fault_phase.as_micros() / pick(stream, &[3, 10, 30])
        };
        let mut sampled = self.fault_choices(kinds);
        if self.plans == Plans::Preset(Preset::Jepsen) {
            sampled.retain(|kind| !kind.is_sequence());
            return self.one_at_a_time(stream, &sampled, fault_phase);
        }
        let mut faults = Vec::new();
        let mut at = exponential(stream, interval);
        while !sampled.is_empty() && at < fault_phase.as_micros() {
            let kind = pick(stream, &sampled);
            if kind.is_basic() {
                let fault = self.sample_fault(stream, kind);
                let duration = whole_millis(exponential(stream, duration.as_micros()));
                faults.push(TimedFault { at: whole_millis(at), lasts: duration, fault });
            } else {
                let duration = whole_millis(exponential(stream, duration.as_micros()));
                faults.extend(self.sample_pattern(stream, kind, whole_millis(at), duration));
            }
            at += exponential(stream, interval).max(1);
        }
        // Drop faults that rounding or repetition moved past the fault phase.
        faults.retain(|timed: &TimedFault| timed.at < fault_phase);
        // The parts of a compound fault interleave with later faults.
        faults.shared_sort_by_key(|timed| timed.at);
        faults
    }

    /// Returns the faults of `kinds` that this cluster can have, each repeated by its weight.
    pub(super) fn fault_choices(&self, kinds: FaultKinds) -> Vec<FaultChoice> {
        let crash = kinds.crashes && !self.may_crash.is_empty();
        let wipe = kinds.wipes && !self.may_crash.is_empty();
        let jump = kinds.clocks && !self.clocks.is_empty();
        let partition = kinds.partitions && self.nodes > 1;
        let mut sampled: Vec<FaultChoice> = Vec::new();
        let mut add =
            |on: bool, choices: &[FaultChoice]| sampled.extend(choices.iter().filter(|_| on));
        add(partition, &[FaultChoice::Isolate, FaultChoice::Split, FaultChoice::OnePath]);
        add(partition && self.nodes > 2, &[FaultChoice::Bridge]);
        add(kinds.pauses, &[FaultChoice::Pause, FaultChoice::Pause]);
        add(crash, &[FaultChoice::Crash, FaultChoice::Crash]);
        add(wipe, &[FaultChoice::Wipe]);
        add(jump, &[FaultChoice::Jump]);
        add(
            kinds.power && !self.may_crash.is_empty(),
            &[FaultChoice::PowerCut, FaultChoice::PowerCut],
        );
        sampled.extend(self.patterns(kinds));
        sampled
    }

    /// Alternates faults and equally long breaks, each a quarter of the fault phase and at most
    /// five [scaled](Self::scaled) seconds.
    fn one_at_a_time(
        &self,
        stream: &mut impl Rng,
        kinds: &[FaultChoice],
        fault_phase: Span,
    ) -> Vec<TimedFault> {
        let duration = whole_millis((fault_phase / 4).min(self.scaled(5.s())).as_micros());
        let mut plan = Plan::fault_free(fault_phase);
        let mut at = duration;
        while !kinds.is_empty() && at < fault_phase {
            let kind = pick(stream, kinds);
            plan = plan.with(self.sample_pattern(stream, kind, at, duration));
            at = at + duration * 2;
        }
        plan.faults.retain(|timed| timed.at < fault_phase);
        plan.faults
    }

    pub(in crate::simulate) fn sample_fault(
        &self,
        stream: &mut impl Rng,
        kind: FaultChoice,
    ) -> Fault {
        let any = |stream: &mut _| NodeId(below(stream, u64::from(self.nodes)) as u8);
        match kind {
            FaultChoice::Isolate => Fault::Isolate(any(stream)),
            FaultChoice::Split => Fault::Split(self.sample_side(stream)),
            FaultChoice::Bridge => {
                let side = self.sample_side(stream);
                let bridge = any(stream);
                Fault::Bridge { side, bridge }
            }
            FaultChoice::OnePath => {
                let from = any(stream);
                let offset = below(stream, u64::from(self.nodes) - 1) as u8;
                Fault::OneWay { from, to: self.node_after(from.0, 1 + offset) }
            }
            FaultChoice::Pause => Fault::Pause(any(stream)),
            FaultChoice::Crash => Fault::Crash(pick(stream, &self.may_crash)),
            FaultChoice::Wipe => Fault::Wipe(pick(stream, &self.may_crash)),
            FaultChoice::PowerCut => Fault::PowerCut(pick(stream, &self.may_crash)),
            FaultChoice::Jump => {
                let node = pick(stream, &self.clocks);
                let by = 2 * self.clock_error;
                Fault::Jump { node, by: sample_signed(stream, by) }
            }
            FaultChoice::Minority
            | FaultChoice::Ring
            | FaultChoice::Flapping
            | FaultChoice::SlowNode
            | FaultChoice::SlowLink
            | FaultChoice::AllCrash
            | FaultChoice::Rolling
            | FaultChoice::CrashLoop
            | FaultChoice::Stuck
            | FaultChoice::Smear
            | FaultChoice::Step => unreachable!("{kind:?} is not a basic fault"),
        }
    }

    /// Returns the node at `offset` after `first`, wrapping around.
    pub(super) fn node_after(&self, first: u8, offset: u8) -> NodeId {
        NodeId::at((usize::from(first) + usize::from(offset)) % usize::from(self.nodes))
    }

    /// Samples one side of a partition: at least one node, and not all.
    fn sample_side(&self, stream: &mut impl Rng) -> Vec<NodeId> {
        let first = below(stream, u64::from(self.nodes)) as u8;
        let size = between(stream, 1, (u64::from(self.nodes) / 2).max(1)) as u8;
        let mut side: Vec<NodeId> =
            (0..size).map(|offset| self.node_after(first, offset)).collect();
        side.shared_sort();
        side
    }
}

/// The kinds of fault to sample from: the basic ones, then those of `patterns`.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(in crate::simulate) enum FaultChoice {
    Isolate,
    Split,
    Bridge,
    OnePath,
    Pause,
    Crash,
    Wipe,
    Jump,
    PowerCut,
    Minority,
    Ring,
    Flapping,
    SlowNode,
    SlowLink,
    AllCrash,
    Rolling,
    CrashLoop,
    Stuck,
    Smear,
    Step,
}

impl FaultChoice {
    fn is_basic(self) -> bool {
        self <= FaultChoice::PowerCut
    }

    /// Returns whether the fault is a sequence of several.
    fn is_sequence(self) -> bool {
        matches!(self, FaultChoice::Flapping | FaultChoice::Rolling | FaultChoice::CrashLoop)
    }
}

/// Returns the length of the shortest fault phase that a timed run samples.
pub(in crate::simulate) fn shortest_fault_phase(longest: Span) -> Span {
    longest / 6
}

/// The usual latencies of runs, in microseconds.
const USUAL_LATENCIES: [u64; 6] = [200, 1_000, 5_000, 20_000, 60_000, 150_000];

/// Samples a distribution around one of the `usual` latencies.
fn sample_latency(stream: &mut impl Rng, usual: &[Span]) -> Latency {
    let usual = pick(stream, usual);
    let [constant, uniform, exponential] = [
        Latency::Constant(usual),
        Latency::Uniform { least: Span::ZERO, most: usual * 2 },
        Latency::Exponential { least: Span::micros(usual.as_micros() / 2), rest: usual },
    ];
    let spiky = Latency::Spiky { usual, slow: usual * 20 };
    pick(stream, &[constant, uniform, exponential, spiky])
}

pub(crate) fn pick<T: Clone>(stream: &mut impl Rng, items: &[T]) -> T {
    items[below(stream, items.len() as u64) as usize].clone()
}

/// Rounds up to the next millisecond, to keep plans readable.
pub(in crate::simulate) fn whole_millis(micros: u64) -> Span {
    Span::millis(micros / 1_000 + 1)
}

/// Samples a multiple of 1,000 in `-max..=max`.
pub(in crate::simulate) fn sample_signed(stream: &mut impl Rng, max: u64) -> i64 {
    (between(stream, 0, 2 * max) as i64 - max as i64) / 1_000 * 1_000
}

impl Strategy for PlanStrategy {
    type Tree = PlanTree;
    type Value = Plan;

    fn new_tree(&self, runner: &mut TestRunner) -> NewTree<Self> {
        // The runner's own generator would tie us to proptest's version of rand, which changes in
        // minor releases.
        let seed = proptest::num::u64::ANY.new_tree(runner)?.current();
        Ok(PlanTree::new(self.sample(&mut stream(seed, 0, Purpose::Plan))))
    }
}

/// The proptest value tree of a plan.
///
/// It shrinks by removing faults (all, then halves, down to single ones), simplifying the network,
/// clocks and workload, and shortening each fault.
#[derive(Clone, Debug)]
pub struct PlanTree {
    plan: Plan,
    /// The plan before the simplification that is being tried.
    before: Option<Plan>,
    next: Simplification,
}

/// The settings that shrinking simplifies, in order.
const RESETS: &[fn(&mut Plan)] = &[
    |plan| plan.loss = 0,
    |plan| plan.duplication = 0,
    |plan| plan.clocks.clear(),
    |plan| plan.latency = Latency::Constant(1.ms()),
    |plan| plan.workload.clients = plan.workload.clients.min(1),
    |plan| plan.network = None,
    |plan| plan.workload.arrivals = None,
    |plan| {
        plan.workload.retries = None;
        plan.workload.waits = None;
    },
    |plan| plan.workload.mix.clear(),
    |plan| plan.workload.keys = plan.workload.keys.map(|_| Keys::One),
    |plan| plan.workload.repeats = false,
];

/// A shrinking step.
#[derive(Clone, Copy, Debug)]
enum Simplification {
    /// Removes `count` faults, starting at index `from`.
    Remove { from: usize, count: usize },
    /// Applies the entry of [`RESETS`] with this index.
    Reset(usize),
    /// Halves the duration of a fault.
    Shorten { fault: usize, times: u8 },
    /// Nothing is left to try.
    Done,
}

impl PlanTree {
    /// Creates the tree with `plan` at its root.
    pub fn new(plan: Plan) -> PlanTree {
        let count = plan.faults.len();
        PlanTree { plan, before: None, next: Simplification::Remove { from: 0, count } }
    }

    /// Applies the current simplification. Returns `None` if it changes nothing.
    fn candidate(&self) -> Option<Plan> {
        let mut plan = self.plan.clone();
        match self.next {
            Simplification::Remove { from, count } => {
                let end = (from + count).min(plan.faults.len());
                plan.faults.drain(from.min(end)..end);
            }
            Simplification::Reset(index) => RESETS[index](&mut plan),
            // A shorter crash would end in a restart, which the scenario may not allow.
            Simplification::Shorten { fault, .. } if plan.faults[fault].is_permanent() => {}
            Simplification::Shorten { fault, .. } => {
                let duration = &mut plan.faults[fault].lasts;
                *duration = Span::micros(duration.as_micros() / 2);
            }
            Simplification::Done => {}
        }
        (plan != self.plan).then_some(plan)
    }

    /// Moves to the next simplification. `kept` says whether the last one was accepted.
    fn advance(&mut self, kept: bool) {
        let faults = self.plan.faults.len();
        self.next = match self.next {
            Simplification::Remove { from, count } => {
                let from = if kept { from } else { from + count };
                match (from < faults, count > 1) {
                    (true, _) => Simplification::Remove { from, count },
                    (false, true) => Simplification::Remove { from: 0, count: count / 2 },
                    (false, false) => Simplification::Reset(0),
                }
            }
            Simplification::Reset(index) if index + 1 < RESETS.len() => {
                Simplification::Reset(index + 1)
            }
            Simplification::Reset(_) if faults > 0 => {
                Simplification::Shorten { fault: 0, times: 0 }
            }
            Simplification::Reset(_) => Simplification::Done,
            Simplification::Shorten { fault, times } if kept && times < 12 => {
                Simplification::Shorten { fault, times: times + 1 }
            }
            Simplification::Shorten { fault, .. } if fault + 1 < faults => {
                Simplification::Shorten { fault: fault + 1, times: 0 }
            }
            Simplification::Shorten { .. } | Simplification::Done => Simplification::Done,
        };
    }
}

impl PlanTree {
    /// Undoes the last simplification and tries the next. Returns whether there is one.
    pub(crate) fn try_another(&mut self) -> bool {
        let Some(before) = self.before.take() else { return false };
        self.plan = before;
        self.advance(false);
        self.simplify()
    }
}

impl ValueTree for PlanTree {
    type Value = Plan;

    fn current(&self) -> Plan {
        self.plan.clone()
    }

    fn simplify(&mut self) -> bool {
        if self.before.take().is_some() {
            self.advance(true);
        }
        while !matches!(self.next, Simplification::Done) {
            match self.candidate() {
                Some(simpler) => {
                    self.before = Some(std::mem::replace(&mut self.plan, simpler));
                    return true;
                }
                None => self.advance(false),
            }
        }
        false
    }

    /// Undoes the last simplification and tries the next. Returns true even if there is none, since
    /// the value has changed back to a plan that is known to fail.
    fn complicate(&mut self) -> bool {
        let can_undo = self.before.is_some();
        self.try_another();
        can_undo
    }
}
