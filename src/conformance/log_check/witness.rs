//! Replays the run that was found on `World`, and checks the scenario's safety invariants after
//! every step.
//!
//! The replay adds the losses, duplications, crashes and ticks that the run implies. Its first
//! steps are recorded as a trace. After those, mailboxes are kept only if an invariant reads them:
//! they never lose a message, so they would make the replay quadratic.

use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;

use indexmap::IndexSet;
use rustc_hash::FxBuildHasher;

use super::channel::LinkFaults;
use super::explanation::{Basis, Move};
use crate::protocol::node::try_user_code;
use crate::protocol::{Act, Chooser, Envelope, Links, Node, NodeId, Shared, Step, World};
use crate::scenario::verdict::Omission;
use crate::scenario::{BudgetUsage, Invariant, Reason, Scope, Violation};
use crate::system::checks::{Checks, check_invariant};
use crate::system::refinement::check_initial_state;
use crate::system::replay::step_in_place;
use crate::system::search_state::initial_monitors;
use crate::system::untyped::{AnyAct, AnyOutbox, AnyProtocol, AnyScenario, AnyStep, Value};
use crate::system::{CheckScope, Dispatcher, Observations, SearchState};

/// The number of steps that are saved of a run that breaks no invariant.
pub(super) const SAVED_STEPS: usize = 5_000;

/// The result of a replay.
#[derive(Default)]
pub(super) struct Witness {
    /// The start of the run, as a trace.
    pub(super) steps: Vec<AnyStep>,
    /// Why the trace ends before the run does.
    pub(super) truncated: Option<Truncation>,
    /// The first violation of each invariant, in order, with the length of the trace to it if that
    /// is recorded.
    pub(super) violations: Vec<(Violation, Option<usize>)>,
    /// Why the invariants were not checked to the end of the run.
    pub(super) unchecked: Option<Omission>,
    /// Whether a clock jumped over some ticks.
    pub(super) skips_ticks: bool,
}

/// Why a trace is shorter than its run.
pub(super) enum Truncation {
    Long,
    /// The next step contradicts an assumption of the scenario, so a saved file could not replay
    /// it.
    Assumption(String),
}

/// How much of a run to replay.
#[derive(Clone, Copy)]
pub(super) enum Extent {
    /// All of it, recording the first [`SAVED_STEPS`].
    Whole,
    /// Only as much as a trace of this length records.
    Trace(usize),
}

/// Returns whether an invariant is a safety property, which a finite run can violate.
pub(in crate::conformance) fn is_safety(invariant: &Invariant<AnyProtocol>) -> bool {
    invariant.recovery_rules().is_none()
        && !matches!(invariant.scope, Scope::Converges(..) | Scope::Temporal(_))
}

/// Returns whether an invariant depends on the messages in flight.
pub(super) fn reads_messages(invariant: &Invariant<AnyProtocol>) -> bool {
    invariant.reads_messages() || matches!(invariant.scope, Scope::Quiescent(_))
}

struct Replayer<'a> {
    /// The scenario with its assumptions, under which the trace must replay.
    strict: &'a AnyScenario,
    /// The scenario without them: the log shows what happened, whatever was assumed.
    relaxed: &'a AnyScenario,
    /// The invariants that still hold, each with its checks, and with its monitor's index if it has
    /// one.
    holding: Vec<(&'a Invariant<AnyProtocol>, Checks<'a, AnyProtocol>, Option<usize>)>,
    current: SearchState,
    out: AnyOutbox,
    faults: LinkFaults,
    max_steps: usize,
    needs_messages: bool,
    /// On FIFO links, the stamp of the last message that has left each link.
    last_removed: BTreeMap<(NodeId, NodeId), u32>,
    /// By node, the clock readings of its remaining steps other than ticks.
    upcoming: Vec<VecDeque<Option<u64>>>,
    witness: Witness,
}

impl Witness {
    /// Replays `moves`. `stop` is called regularly, and returns a reason to end early.
    pub(super) fn replay(
        strict: &AnyScenario,
        moves: &[&Move],
        extent: Extent,
        stop: &mut dyn FnMut() -> Option<String>,
    ) -> Witness {
        let relaxed = relaxed(strict);
        let isolate = |invariant: &Invariant<AnyProtocol>| AnyScenario {
            invariants: vec![invariant.clone()],
            ..relaxed.clone()
        };
        let singles: Vec<AnyScenario> = relaxed.invariants.iter().map(isolate).collect();
        let (starts, moves): (Vec<&Move>, Vec<&Move>) = moves
            .iter()
            .filter(|taken| taken.basis != Basis::Undone)
            .partition(|taken| taken.basis == Basis::Start);
        let mut replay = Replayer::new([strict, &relaxed], &singles, &moves, extent);
        let again = arrives_again(&moves, replay.faults);
        let mut result = replay.start(&starts).map_err(unreplayable);
        for (number, (next, again)) in moves.iter().zip(again).enumerate() {
            if result.is_err() || matches!(extent, Extent::Trace(_)) && !replay.is_recording() {
                break;
            }
            result = match (number % 256 == 255).then(&mut *stop).flatten() {
                Some(reason) => Err(Omission::Stopped(reason)),
                None => replay.apply_move(next, again).map_err(unreplayable),
            };
        }
        Witness { unchecked: result.err(), ..replay.witness }
    }
}

fn unreplayable(reason: String) -> Omission {
    Omission::Unchecked(format!("the invariants were not checked to the end of the run: {reason}"))
}

/// Returns the scenario with only its safety invariants, and without assumptions that rule out
/// steps.
fn relaxed(strict: &AnyScenario) -> AnyScenario {
    let mut scenario = strict.clone();
    scenario.retain_invariants(is_safety);
    scenario.goals.clear();
    scenario.timing_assumptions.clear();
    scenario.input_guards.clear();
    scenario.may_crash = None;
    scenario.lost_only_when_down = false;
    scenario.clocks.apart = u64::MAX;
    scenario
}

/// Returns for each move whether it delivers a message that is delivered again later.
fn arrives_again(moves: &[&Move], faults: LinkFaults) -> Vec<bool> {
    let mut next_seqs = BTreeMap::new();
    let mut later = IndexSet::with_hasher(FxBuildHasher);
    let again = moves.iter().rev().map(|Move { step, seq, .. }| match &step.act {
        Act::Deliver { from, .. } if faults.in_order => {
            next_seqs.insert((*from, step.node), *seq) == Some(*seq)
        }
        Act::Deliver { .. } => faults.duplicates && !later.insert((step.node, &step.act)),
        _ => false,
    });
    let mut again: Vec<bool> = again.collect();
    again.reverse();
    again
}

impl<'a> Replayer<'a> {
    fn new(
        [strict, relaxed]: [&'a AnyScenario; 2],
        singles: &'a [AnyScenario],
        moves: &[&Move],
        extent: Extent,
    ) -> Replayer<'a> {
        let mut monitors = 0..;
        let holding = singles.iter().map(|single| {
            let invariant = &single.invariants[0];
            let monitor = matches!(invariant.scope, Scope::History(_)).then(|| monitors.next());
            (invariant, Checks::new(single), monitor.flatten())
        });
        let mut upcoming = vec![VecDeque::new(); strict.nodes];
        for taken in moves.iter().filter(|taken| taken.step.act != Act::Tick) {
            upcoming[taken.step.node.index()].push_back(taken.clock);
        }
        let mailboxes = strict.node_ids().map(|_| Arc::default()).collect();
        Replayer {
            strict,
            relaxed,
            holding: holding.collect(),
            current: SearchState::of(
                World { nodes: Vec::new(), mail: mailboxes },
                BudgetUsage::new(relaxed).into(),
                initial_monitors(relaxed).into(),
            ),
            out: strict.outbox(),
            faults: LinkFaults::new(strict),
            max_steps: if let Extent::Trace(steps) = extent { steps } else { SAVED_STEPS },
            needs_messages: relaxed.invariants.iter().any(reads_messages),
            last_removed: BTreeMap::new(),
            upcoming,
            witness: Witness::default(),
        }
    }

    fn is_recording(&self) -> bool {
        self.witness.truncated.is_none()
    }

    fn keeps_messages(&self) -> bool {
        self.is_recording() || self.needs_messages
    }

    /// Starts each node with the clock reading and the choices that the run gives it.
    fn start(&mut self, starts: &[&Move]) -> Result<(), String> {
        let scenario = self.relaxed;
        let mut shown = Observations::default();
        for me in scenario.node_ids() {
            let start = starts.iter().find(|start| start.step.node == me);
            let choices = start.map(|start| start.step.choices.clone()).unwrap_or_default();
            let clock = start.map_or(scenario.initial_clock(me), |start| start.clock);
            let chosen = start.filter(|_| !choices.is_empty());
            self.witness.steps.extend(chosen.map(|start| start.step.clone()));
            if clock > Some(0) {
                let reason = format!("{me}'s clock is not 0 as it starts");
                self.witness.truncated.get_or_insert(Truncation::Assumption(reason));
            }
            self.out.choices.chooser = Chooser::Script(choices);
            let node = Node::try_init(&scenario.protocol, me, clock, &mut self.out);
            let node = node.map_err(|panic| Reason::of_step_panic(me, panic).to_string())?;
            let watches = Arc::make_mut(&mut self.current.watches);
            Dispatcher::new(&scenario.protocol, &[], watches, &mut shown)
                .observe_start(me, &node, &self.out);
            self.current.world.nodes.push(Shared::new(node));
            for (to, message) in &self.out.sends {
                let mailbox = Arc::make_mut(&mut self.current.world.mail[to.index()]);
                mailbox.insert(scenario.links, me, message.clone());
            }
        }
        let watches = Arc::make_mut(&mut self.current.watches);
        check_initial_state(scenario, &self.current.world, watches);
        self.check(None);
        Ok(())
    }

    /// Takes the step of a move, after the steps that it implies.
    fn apply_move(&mut self, next: &Move, arrives_again: bool) -> Result<(), String> {
        let Move { step, clock, seq, .. } = next;
        let me = next.step.node;
        while let Some(target) = clock.filter(|_| self.clock(me) < *clock) {
            if !self.is_recording() {
                self.skip_ticks(me, target - 1);
            }
            self.tick(me)?;
        }
        match &step.act {
            Act::Tick => return Ok(()),
            Act::Restart | Act::Wiped if self.current.world.nodes[me.index()].up => {
                self.act(me, Act::Crash)?;
            }
            Act::Deliver { from, message } if self.keeps_messages() => {
                self.prepare_delivery((*from, me), message, *seq, arrives_again)?;
            }
            _ => {}
        }
        self.upcoming[me.index()].pop_front();
        self.take(step.clone())
    }

    fn clock(&self, node: NodeId) -> Option<u64> {
        self.current.world.nodes[node.index()].clock
    }

    /// Returns the highest reading that a node's clock may show before its next step.
    fn max_clock(&self, node: NodeId) -> u64 {
        self.upcoming[node.index()].front().copied().flatten().unwrap_or(u64::MAX)
    }

    /// Advances a clock. If the scenario bounds clock skew, the slowest clocks advance first where
    /// they can.
    fn tick(&mut self, me: NodeId) -> Result<(), String> {
        for other in self.strict.node_ids().filter(|other| *other != me) {
            let slowest = self.strict.node_ids().filter_map(|node| self.clock(node)).min();
            if self.clock(other) == slowest
                && slowest < Some(self.max_clock(other))
                && !self.current.world.may_tick(self.strict, me)
            {
                self.act(other, Act::Tick)?;
            }
        }
        self.act(me, Act::Tick)
    }

    /// Sets a clock forward at once: a log may count in nanoseconds. The other clocks keep up where
    /// they can.
    fn skip_ticks(&mut self, me: NodeId, target: u64) {
        for node in self.strict.node_ids() {
            let skew = if node == me { 0 } else { self.strict.clocks.apart };
            let reading = target.saturating_sub(skew).min(self.max_clock(node));
            if self.clock(node).is_some_and(|now| now < reading) {
                self.current.world.nodes[node.index()].make_mut().clock = Some(reading);
                self.witness.skips_ticks = true;
            }
        }
    }

    /// Drops the messages that block a delivery, and duplicates its message if that must arrive
    /// again.
    fn prepare_delivery(
        &mut self,
        (from, me): (NodeId, NodeId),
        message: &Value,
        seq: u32,
        mut again: bool,
    ) -> Result<(), String> {
        match self.strict.links {
            Links::Set => again = false,
            Links::Fifo => {
                let last_removed =
                    self.last_removed.insert((from, me), seq - u32::from(again)).unwrap_or(0);
                for _ in last_removed + 1..seq {
                    let envelopes = self.current.world.mail[me.index()].envelopes();
                    let head =
                        envelopes.get(envelopes.partition_point(|queued| queued.from < from));
                    let Some(head) = head.filter(|head| head.from == from).cloned() else { break };
                    self.act(me, Act::Drop { from, message: head.message })?;
                }
            }
            Links::Unordered => {
                let envelopes = self.current.world.mail[me.index()].envelopes();
                let envelope = Envelope { from, message: message.clone() };
                let second = envelopes.partition_point(|queued| *queued < envelope) + 1;
                again &= envelopes.get(second) != Some(&envelope);
            }
        }
        if again { self.act(me, Act::Duplicate { from, message: message.clone() }) } else { Ok(()) }
    }

    fn act(&mut self, me: NodeId, act: AnyAct) -> Result<(), String> {
        self.take(Step::new(me, act))
    }

    fn take(&mut self, step: AnyStep) -> Result<(), String> {
        if self.is_recording() {
            let error = self.current.world.possible(self.strict, &step).err();
            let long = (self.witness.steps.len() >= self.max_steps).then_some(Truncation::Long);
            self.witness.truncated = long.or(error.map(|why| Truncation::Assumption(why.into())));
        }
        if !self.keeps_messages() {
            let mailboxes = &mut self.current.world.mail;
            mailboxes
                .iter_mut()
                .filter(|mailbox| !mailbox.is_empty())
                .for_each(|mailbox| *mailbox = Arc::default());
            match &step.act {
                Act::Drop { .. } | Act::Duplicate { .. } => return Ok(()),
                Act::Deliver { from, message } => {
                    let mailbox = Arc::make_mut(&mut mailboxes[step.node.index()]);
                    mailbox.insert(self.relaxed.links, *from, message.clone());
                }
                _ => {}
            }
        }
        step_in_place(self.relaxed, &mut self.current, &step, &mut self.out)?;
        if let Some(reason) = self.current.panic_reason() {
            return Err(reason);
        }
        let changed = step.node;
        if self.is_recording() {
            self.witness.steps.push(step);
        }
        self.check(Some(changed));
        Ok(())
    }

    /// Checks the invariants that have held so far.
    fn check(&mut self, changed: Option<NodeId>) {
        let length = self.is_recording().then_some(self.witness.steps.len());
        let scenario = self.relaxed;
        let SearchState { world, watches, .. } = &self.current;
        let quiescent = self.needs_messages && world.is_idle(scenario);
        let context = CheckScope {
            quiescent,
            must_converge: false,
            changed,
            unchanged: false,
            observed: false,
        };
        self.holding.retain_mut(|(invariant, checks, monitor)| {
            let error = match monitor {
                Some(monitor) => watches[*monitor].check(&scenario.protocol, &world.nodes).err(),
                None if try_user_code(|| checks.still_hold(scenario, world, &[], context))
                    == Ok(true) =>
                {
                    None
                }
                None => check_invariant(invariant, scenario, world, changed).err(),
            };
            let Some(error) = error else { return true };
            let invariant = invariant.name.to_string();
            let reason = error.to_string();
            self.witness.violations.push((Violation::new(invariant, reason), length));
            false
        });
    }
}
