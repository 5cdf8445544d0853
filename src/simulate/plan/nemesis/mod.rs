//! Samples the faults of a paced run of programs.
//!
//! A program takes dozens of steps for one operation, and a run is too costly to waste. So faults
//! follow only steps with an effect, and leave time for operations to succeed. `tactics` lists what
//! is injected, and `triggers` decides when, from what `traffic` has seen.

mod tactics;
mod traffic;
mod triggers;

use std::num::NonZeroU8;

use rand_chacha::ChaCha8Rng;

use self::tactics::{Action, LOST_REPLY, ROTATION, Tactic, Trigger};
use self::traffic::{Occasion, Traffic};
use self::triggers::TriggerState;
use crate::protocol::pacing::StepSummary;
use crate::protocol::{NodeId, Span};
use crate::simulate::plan::availability::FaultFilter;
use crate::simulate::plan::row::PacedFaults;
use crate::simulate::plan::sampled::SampledRun;
use crate::simulate::plan::strategy::{FaultChoice, PlanStrategy, pick, whole_millis};
use crate::simulate::plan::{Fault, Plan, TimedFault};
use crate::simulate::{RunId, RunKey};
use crate::system::untyped::AnyScenario;
use crate::util::random::{Purpose, below, between};

/// The number of places by which each timed run advances the rotation of tactics.
const ROTATION_STRIDE: u64 = 6;
/// The usual time scale, unless the fault phase is shorter.
pub(super) const TIME_SCALE: Span = Span::seconds(10);
/// The most crashes in a run, because restarts are costly, and the most faults of all kinds.
const MAX_CRASHES: usize = 9;
const MAX_FAULTS: usize = 1_000;
/// After a fault that stops servers, the next one waits for a successful operation, but no longer
/// than this many thousandths of the time scale.
const PATIENCE: u64 = 250;
/// A cut lasts at least this long before it moves to another server.
const MIN_CUT: u64 = 20;
/// A stall comes within one of these numbers of calls.
const STALL_CALLS: [u64; 4] = [4, 8, 8, 32];
/// The time that a crashed node gets to start, before a paused one resumes.
const RESTART_TIME: Span = Span::millis(5);

/// The source of a run's faults.
pub(in crate::simulate) struct Nemesis<'a> {
    strategy: &'a PlanStrategy,
    stream: ChaCha8Rng,
    filter: FaultFilter,
    tactics: Vec<(Tactic, TriggerState)>,
    traffic: Traffic,
    /// A thousandth of the time scale.
    unit: Span,
    /// Until when faults that stop servers wait for a successful operation.
    waits_until: Span,
}

pub(super) fn applies(scenario: &AnyScenario, strategy: &PlanStrategy) -> bool {
    scenario.profile().servers.is_some() && strategy.plans.allow_pacing()
}

pub(super) fn sample(run: SampledRun<'_>) -> (Plan, PacedFaults<'_>) {
    let servers = run.prepared.scenario.profile().servers.expect("the kind applies");
    let (plan, nemesis) = run.strategy().sample_nemesis(servers, run.key);
    (plan, PacedFaults::Nemesis(Box::new(nemesis)))
}

impl PlanStrategy {
    /// Samples a plan without faults, and the source of its faults.
    fn sample_nemesis(&self, servers: Vec<NodeId>, key: RunKey) -> (Plan, Nemesis<'_>) {
        let mut stream = key.stream(Purpose::Plan);
        let (mut plan, _) = self.sample_conditions(&mut stream, None);
        if self.clients == 0 {
            plan.stormy = self.fault_phase;
        }
        plan.loss /= 2;
        plan.workload.clients = self.clients;
        self.sample_workload(&mut stream, &mut plan);
        let scale = pick(&mut stream, &[plan.stormy, plan.stormy.min(TIME_SCALE)]);
        let mut nemesis = Nemesis {
            strategy: self,
            stream,
            filter: self.fault_filter(&plan),
            tactics: Vec::new(),
            traffic: Traffic::new(servers),
            unit: (scale / 1_000).max(Span::micros(1)),
            waits_until: scale / 1_000 * PATIENCE,
        };
        nemesis.tactics = nemesis.tactics_of(key.seed, key.id);
        (plan, nemesis)
    }
}

impl Nemesis<'_> {
    /// Returns the tactics of a run. Taking them in turn leaves none out of a short campaign.
    fn tactics_of(&mut self, seed: u64, run: RunId) -> Vec<(Tactic, TriggerState)> {
        let lists = Vec::from_iter(ROTATION.iter().filter(|list| self.allows(list[0].action)));
        let (RunId::Paced(timed, index), count @ 1..) = (run, lists.len() as u64) else {
            return Vec::new();
        };
        // Each rotation starts one list further, so that the first paced runs alone reach all.
        // Without client hosts, the number of paced runs varies, so the list is sampled.
        let position = timed * ROTATION_STRIDE + index;
        let turn = (seed % count + position + position / count) % count;
        let list = if self.clients().is_empty() {
            pick(&mut self.stream, &lists)
        } else {
            lists[turn as usize]
        };
        let allowed = list.iter().chain([&LOST_REPLY]).filter(|tactic| self.allows(tactic.action));
        allowed.map(|tactic| (*tactic, TriggerState::default())).collect()
    }

    fn allows(&self, action: Action) -> bool {
        let PlanStrategy { kinds, nodes, .. } = self.strategy;
        match action {
            Action::Hold => kinds.partitions && *nodes > 1,
            Action::Cut | Action::CutBusiest => kinds.partitions && self.traffic.servers.len() > 1,
            Action::Stall => kinds.pauses,
            Action::PauseClient | Action::AlignClients => kinds.pauses && self.clients().len() > 1,
            Action::Crash
            | Action::CrashAll
            | Action::CrashDuringPause
            | Action::KillBeforeReply => !self.strategy.crash_choices().is_empty(),
            Action::Any => self.strategy.has_paced_faults(),
        }
    }

    fn clients(&self) -> Vec<NodeId> {
        (0..self.strategy.nodes).map(NodeId).filter(|node| !self.traffic.is_server(*node)).collect()
    }

    /// Appends the faults, usually none, that begin at `at` after a step of `node`. Returns the
    /// indices of the earlier faults that now end sooner.
    pub(in crate::simulate) fn after_step(
        &mut self,
        node: NodeId,
        at: Span,
        step: &StepSummary,
        faults: &mut Vec<TimedFault>,
    ) -> Vec<usize> {
        if step.has_succeeded {
            self.waits_until = Span::ZERO;
        }
        let Some((own, messages)) = self.traffic.observe(node, at, step) else { return Vec::new() };
        let mut shortened = Vec::new();
        for index in 0..self.tactics.len() {
            let tactic = self.tactics[index].0;
            if tactic.action == Action::KillBeforeReply && !step.withholds_reply {
                continue;
            }
            for target in self.targets(index, own, &messages) {
                if !self.is_ready(tactic, target, at, faults) {
                    continue;
                }
                shortened.extend(end_replaced(tactic.action, at, faults));
                let mut sampled = self.sample(tactic, (node, target), at);
                sampled.retain_mut(|timed| self.filter.admits(timed));
                faults.extend(sampled);
                if tactic.action == Action::Cut {
                    self.traffic.forget_rounds();
                }
                if stops_servers(tactic.action) {
                    self.waits_until = at + self.unit * PATIENCE;
                }
            }
        }
        shortened
    }

    /// Returns the nodes at which a step triggers the tactic with this index.
    fn targets(&mut self, index: usize, step: Occasion, messages: &[Occasion]) -> Vec<NodeId> {
        let (Tactic { action, trigger, .. }, state) = &mut self.tactics[index];
        let mut occasions = match (*action, *trigger) {
            (Action::Hold, _) | (_, Trigger::Takeover(_)) => messages.to_vec(),
            (Action::Stall, _) => [messages, &[step]].concat(),
            _ => vec![step],
        };
        occasions.retain(|occasion| {
            let is_server = self.traffic.is_server(occasion.node);
            let is_eligible = match action {
                Action::Crash
                | Action::CrashAll
                | Action::CrashDuringPause
                | Action::KillBeforeReply => self.strategy.may_crash.contains(&occasion.node),
                Action::Stall | Action::Cut | Action::CutBusiest => is_server,
                Action::PauseClient => !is_server && !messages.is_empty(),
                Action::Hold | Action::AlignClients | Action::Any => true,
            };
            is_eligible && state.fires(*trigger, *occasion, self.unit, &mut self.stream)
        });
        let busiest = || self.traffic.busiest().filter(|_| *action == Action::CutBusiest);
        occasions.iter().map(|occasion| busiest().unwrap_or(occasion.node)).collect()
    }

    /// Returns whether the earlier faults leave room for another.
    fn is_ready(&self, tactic: Tactic, target: NodeId, at: Span, faults: &[TimedFault]) -> bool {
        let is_waiting = at < self.waits_until
            && matches!(tactic.trigger, Trigger::Every(_) | Trigger::Acknowledgement(_));
        if faults.len() >= MAX_FAULTS || is_waiting && stops_servers(tactic.action) {
            return false;
        }
        let may_crash = faults.iter().filter(|timed| timed.fault.is_crash()).count() < MAX_CRASHES;
        let mut active = faults.iter().filter(|timed| timed.at + timed.lasts > at);
        match tactic.action {
            Action::Crash | Action::CrashAll | Action::KillBeforeReply | Action::Any => may_crash,
            Action::CrashDuringPause => {
                may_crash
                    && active.any(|timed| {
                        long_paused(timed, at)
                            .is_some_and(|node| self.traffic.last_peer(node) == Some(target))
                    })
            }
            Action::CutBusiest => !active.any(|timed| timed.fault.is_partition()),
            Action::PauseClient => active.count() + 1 < self.clients().len(),
            Action::AlignClients => {
                faults.last().is_none_or(|last| last.at + last.lasts + last.lasts / 8 < at)
            }
            Action::Cut => !active.any(|timed| {
                let is_new = at < timed.at + self.unit * MIN_CUT;
                matches!(&timed.fault, Fault::Circle { nodes, .. } if nodes[0] == target || is_new)
            }),
            Action::Hold | Action::Stall => true,
        }
    }

    fn sample(
        &mut self,
        tactic: Tactic,
        (node, target): (NodeId, NodeId),
        at: Span,
    ) -> Vec<TimedFault> {
        let lasts = self.sample_duration(tactic.durations);
        let (strategy, clients) = (self.strategy, self.clients());
        let stream = &mut self.stream;
        let timed = |fault| TimedFault { at, lasts, fault };
        match tactic.action {
            Action::Hold => vec![timed(Fault::Hold { from: node, to: target })],
            Action::Stall => {
                let calls = pick(stream, &STALL_CALLS);
                let call = NonZeroU8::MIN.saturating_add(below(stream, calls) as u8);
                vec![timed(Fault::Stall { node: target, call })]
            }
            Action::PauseClient => vec![timed(Fault::Pause(target))],
            Action::AlignClients => clients.into_iter().map(Fault::Pause).map(timed).collect(),
            // A power failure may lose the commit, and does not make the client retry at once.
            Action::KillBeforeReply if strategy.crash_choices().contains(&FaultChoice::Crash) => {
                vec![timed(Fault::Crash(target))]
            }
            Action::Crash
            | Action::CrashDuringPause
            | Action::CrashAll
            | Action::KillBeforeReply => {
                let crash = strategy.sample_crash(stream);
                let nodes = strategy.may_crash.iter().copied();
                let nodes = nodes.filter(|it| *it == target || tactic.action == Action::CrashAll);
                nodes.map(crash).map(timed).collect()
            }
            Action::Cut | Action::CutBusiest => {
                let others = self.traffic.servers.iter().filter(|other| **other != target);
                let cut = |other: &NodeId| Fault::Circle { nodes: vec![target, *other], reach: 0 };
                let mut faults = Vec::from_iter(others.map(cut).map(timed));
                // A client that misses the failover still asks the old leader.
                if tactic.action == Action::CutBusiest && strategy.kinds.pauses && clients.len() > 1
                {
                    let (spared, lasts) = (pick(stream, &clients), lasts * 3 / 4);
                    let paused = clients.into_iter().filter(|client| *client != spared);
                    faults.extend(paused.map(|it| TimedFault {
                        at,
                        lasts,
                        fault: Fault::Pause(it),
                    }));
                }
                faults
            }
            Action::Any => {
                let kind = pick(stream, &strategy.fault_choices(strategy.kinds));
                strategy.sample_after_step(stream, kind, target, at, lasts)
            }
        }
    }

    /// Samples a duration, about evenly over the powers of two.
    fn sample_duration(&mut self, bounds: [u64; 2]) -> Span {
        let [min, max] = bounds.map(|units| (self.unit * units).as_micros().max(1));
        let top = max >> below(&mut self.stream, (max / min).ilog2().max(1).into());
        whole_millis(between(&mut self.stream, min.max(top / 2), top) - 1)
    }
}

/// Returns the node of a pause that is more than half over.
fn long_paused(timed: &TimedFault, at: Span) -> Option<NodeId> {
    let Fault::Pause(node) = timed.fault else { return None };
    (timed.at + timed.lasts / 2 < at).then_some(node)
}

fn stops_servers(action: Action) -> bool {
    matches!(
        action,
        Action::Crash
            | Action::KillBeforeReply
            | Action::CrashAll
            | Action::Cut
            | Action::CutBusiest
    )
}

/// Ends the faults that give way to an action at `at`, and returns their indices.
fn end_replaced(action: Action, at: Span, faults: &mut [TimedFault]) -> Vec<usize> {
    let mut indices = Vec::new();
    for (index, timed) in faults.iter_mut().enumerate() {
        let end = match (action, &timed.fault) {
            (Action::Cut, Fault::Circle { .. }) => at,
            (Action::CrashDuringPause, _) if long_paused(timed, at).is_some() => at + RESTART_TIME,
            _ => continue,
        };
        if timed.at < at && end < timed.at + timed.lasts {
            timed.lasts = end.saturating_sub(timed.at);
            indices.push(index);
        }
    }
    indices
}
