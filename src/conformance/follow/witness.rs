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
use crate::protocol::NodeId;
use crate::protocol::choices::Chooser;
use crate::protocol::cluster::World;
use crate::protocol::mail::{Letter, Links};
use crate::protocol::node::{Node, asked};
use crate::protocol::shared::Shared;
use crate::protocol::step::{Act, Step};
use crate::scenario::budget::Ledger;
use crate::scenario::invariant::{Invariant, Scope, Violation};
use crate::system::checks::{Checks, asked_now};
use crate::system::monitors::{Audience, Shown};
use crate::system::refinement::check_initial_state;
use crate::system::replay::go_on;
use crate::system::situation::{Look, Situation, first_watches};
use crate::system::untyped::{AnyAct, AnyOutbox, AnyProtocol, AnyScenario, AnyStep, Value};
use crate::verdict::Omission;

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
    pub(super) broken: Vec<(Violation, Option<usize>)>,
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
    !matches!(invariant.scope, Scope::Settles(..) | Scope::Recovers(..) | Scope::Temporal(_))
}

/// Returns whether an invariant depends on the messages in flight.
pub(super) fn reads_messages(invariant: &Invariant<AnyProtocol>) -> bool {
    invariant.reads_messages() || matches!(invariant.scope, Scope::Quiet(_))
}

struct Retaking<'a> {
    /// The scenario with its assumptions, under which the trace must replay.
    strict: &'a AnyScenario,
    /// The scenario without them: the log shows what happened, whatever was assumed.
    relaxed: &'a AnyScenario,
    /// The invariants that still hold, each with its checks, and with its monitor's index if it has
    /// one.
    holding: Vec<(&'a Invariant<AnyProtocol>, Checks<'a, AnyProtocol>, Option<usize>)>,
    here: Situation,
    out: AnyOutbox,
    faults: LinkFaults,
    longest: usize,
    needs_messages: bool,
    /// On FIFO links, the stamp of the last message that has left each link.
    gone: BTreeMap<(NodeId, NodeId), u32>,
    /// By node, the clock readings of its remaining steps other than ticks.
    upcoming: Vec<VecDeque<Option<u64>>>,
    witness: Witness,
}

impl Witness {
    /// Replays `moves`. `stop` is called regularly, and returns a reason to end early.
    pub(super) fn of(
        strict: &AnyScenario,
        moves: &[&Move],
        extent: Extent,
        stop: &mut dyn FnMut() -> Option<String>,
    ) -> Witness {
        let relaxed = relaxed(strict);
        let alone = |invariant: &Invariant<AnyProtocol>| AnyScenario {
            invariants: vec![invariant.clone()],
            ..relaxed.clone()
        };
        let singles: Vec<AnyScenario> = relaxed.invariants.iter().map(alone).collect();
        let (starts, moves): (Vec<&Move>, Vec<&Move>) = moves
            .iter()
            .filter(|it| it.evidence != Basis::Undone)
            .partition(|it| it.evidence == Basis::Start);
        let mut replay = Retaking::new([strict, &relaxed], &singles, &moves, extent);
        let again = arrives_again(&moves, replay.faults);
        let mut ended = replay.start(&starts).map_err(unreplayable);
        for (number, (next, again)) in moves.iter().zip(again).enumerate() {
            if ended.is_err() || matches!(extent, Extent::Trace(_)) && !replay.is_recording() {
                break;
            }
            ended = match (number % 256 == 255).then(&mut *stop).flatten() {
                Some(why) => Err(Omission::Stopped(why)),
                None => replay.make(next, again).map_err(unreplayable),
            };
        }
        Witness { unchecked: ended.err(), ..replay.witness }
    }
}

fn unreplayable(why: String) -> Omission {
    Omission::Unchecked(format!("the invariants were not checked to the end of the run: {why}"))
}

/// Returns the scenario with only its safety invariants, and without assumptions that rule out
/// steps.
fn relaxed(strict: &AnyScenario) -> AnyScenario {
    let mut scenario = strict.clone();
    scenario.invariants.retain(is_safety);
    scenario.goals.clear();
    scenario.patience.clear();
    (scenario.offered, scenario.may_crash, scenario.lost_only_when_down) = (None, None, false);
    scenario.clocks.apart = u64::MAX;
    scenario
}

/// Returns for each move whether it delivers a message that is delivered again later.
fn arrives_again(moves: &[&Move], faults: LinkFaults) -> Vec<bool> {
    let mut next_stamps = BTreeMap::new();
    let mut later = IndexSet::with_hasher(FxBuildHasher);
    let again = moves.iter().rev().map(|Move { step, stamp, .. }| match &step.act {
        Act::Deliver { from, .. } if faults.in_order => {
            next_stamps.insert((*from, step.node), *stamp) == Some(*stamp)
        }
        Act::Deliver { .. } => faults.duplicates && !later.insert((step.node, &step.act)),
        _ => false,
    });
    let mut again: Vec<bool> = again.collect();
    again.reverse();
    again
}

impl<'a> Retaking<'a> {
    fn new(
        [strict, relaxed]: [&'a AnyScenario; 2],
        singles: &'a [AnyScenario],
        moves: &[&Move],
        extent: Extent,
    ) -> Retaking<'a> {
        let mut monitors = 0..;
        let holding = singles.iter().map(|single| {
            let invariant = &single.invariants[0];
            let monitor = matches!(invariant.scope, Scope::History(_)).then(|| monitors.next());
            (invariant, Checks::begin(single), monitor.flatten())
        });
        let mut upcoming = vec![VecDeque::new(); strict.nodes];
        for it in moves.iter().filter(|it| it.step.act != Act::Tick) {
            upcoming[it.step.node.index()].push_back(it.clock);
        }
        let mail = strict.node_ids().map(|_| Arc::default()).collect();
        Retaking {
            strict,
            relaxed,
            holding: holding.collect(),
            here: Situation {
                world: World { nodes: Vec::new(), mail },
                ledger: Ledger::open(relaxed).into(),
                watches: first_watches(relaxed).into(),
                panicked: None,
            },
            out: strict.outbox(),
            faults: LinkFaults::of(strict),
            longest: if let Extent::Trace(steps) = extent { steps } else { SAVED_STEPS },
            needs_messages: relaxed.invariants.iter().any(reads_messages),
            gone: BTreeMap::new(),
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
        let (scenario, mut shown) = (self.relaxed, Shown::default());
        for me in scenario.node_ids() {
            let own = starts.iter().find(|it| it.step.node == me);
            let choices = own.map(|it| it.step.choices.clone()).unwrap_or_default();
            let clock = own.map_or(scenario.first_clock(me), |it| it.clock);
            let chosen = own.filter(|_| !choices.is_empty());
            self.witness.steps.extend(chosen.map(|it| it.step.clone()));
            if clock > Some(0) {
                let why = format!("{me}'s clock is not 0 as it starts");
                self.witness.truncated.get_or_insert(Truncation::Assumption(why));
            }
            self.out.choices.chooser = Chooser::Script(choices);
            let node = Node::start(&scenario.protocol, me, clock, &mut self.out);
            let node = node.map_err(|panicked| panicked.reason(me))?;
            let watches = Arc::make_mut(&mut self.here.watches);
            Audience::new(&scenario.protocol, &[], watches, &mut shown).hear(me, &node, &self.out);
            self.here.world.nodes.push(Shared::new(node));
            for (to, message) in &self.out.sends {
                let mailbox = Arc::make_mut(&mut self.here.world.mail[to.index()]);
                mailbox.put(scenario.links, me, message.clone());
            }
        }
        let watches = Arc::make_mut(&mut self.here.watches);
        check_initial_state(scenario, &self.here.world, watches);
        self.check(None);
        Ok(())
    }

    /// Takes the step of a move, after the steps that it implies.
    fn make(&mut self, next: &Move, arrives_again: bool) -> Result<(), String> {
        let (Move { step, clock, stamp, .. }, me) = (next, next.step.node);
        while let Some(target) = clock.filter(|_| self.clock(me) < *clock) {
            if !self.is_recording() {
                self.skip_ticks(me, target - 1);
            }
            self.tick(me)?;
        }
        match &step.act {
            Act::Tick => return Ok(()),
            Act::Restart | Act::Wiped if self.here.world.nodes[me.index()].up => {
                self.act(me, Act::Crash)?;
            }
            Act::Deliver { from, message } if self.keeps_messages() => {
                self.make_way((*from, me), (message, *stamp), arrives_again)?;
            }
            _ => {}
        }
        self.upcoming[me.index()].pop_front();
        self.take(step.clone())
    }

    fn clock(&self, node: NodeId) -> Option<u64> {
        self.here.world.nodes[node.index()].clock
    }

    /// Returns the highest reading that a node's clock may show before its next step.
    fn latest(&self, node: NodeId) -> u64 {
        self.upcoming[node.index()].front().copied().flatten().unwrap_or(u64::MAX)
    }

    /// Advances a clock. If the scenario bounds clock skew, the slowest clocks advance first where
    /// they can.
    fn tick(&mut self, me: NodeId) -> Result<(), String> {
        for other in self.strict.node_ids().filter(|other| *other != me) {
            let slowest = self.strict.node_ids().filter_map(|node| self.clock(node)).min();
            if self.clock(other) == slowest
                && slowest < Some(self.latest(other))
                && !self.here.world.may_tick(self.strict, me)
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
            let reading = target.saturating_sub(skew).min(self.latest(node));
            if self.clock(node).is_some_and(|now| now < reading) {
                self.here.world.nodes[node.index()].make_mut().clock = Some(reading);
                self.witness.skips_ticks = true;
            }
        }
    }

    /// Drops the messages that block a delivery, and duplicates its message if that must arrive
    /// again.
    fn make_way(
        &mut self,
        (from, me): (NodeId, NodeId),
        (message, stamp): (&Value, u32),
        mut again: bool,
    ) -> Result<(), String> {
        match self.strict.links {
            Links::Set => again = false,
            Links::Fifo => {
                let gone = self.gone.insert((from, me), stamp - u32::from(again)).unwrap_or(0);
                for _ in gone + 1..stamp {
                    let letters = self.here.world.mail[me.index()].letters();
                    let head = letters.get(letters.partition_point(|it| it.from < from));
                    let Some(head) = head.filter(|it| it.from == from).cloned() else { break };
                    self.act(me, Act::Drop { from, message: head.message })?;
                }
            }
            Links::Unordered => {
                let letters = self.here.world.mail[me.index()].letters();
                let letter = Letter { from, message: message.clone() };
                let second = letters.partition_point(|it| *it < letter) + 1;
                again &= letters.get(second) != Some(&letter);
            }
        }
        match again {
            true => self.act(me, Act::Duplicate { from, message: message.clone() }),
            false => Ok(()),
        }
    }

    fn act(&mut self, me: NodeId, act: AnyAct) -> Result<(), String> {
        self.take(Step::new(me, act))
    }

    fn take(&mut self, step: AnyStep) -> Result<(), String> {
        if self.is_recording() {
            let refused = self.here.world.possible(self.strict, &step).err();
            let long = (self.witness.steps.len() >= self.longest).then_some(Truncation::Long);
            self.witness.truncated = long.or(refused.map(Truncation::Assumption));
        }
        if !self.keeps_messages() {
            let mail = &mut self.here.world.mail;
            mail.iter_mut().filter(|it| !it.is_empty()).for_each(|it| *it = Arc::default());
            match &step.act {
                Act::Drop { .. } | Act::Duplicate { .. } => return Ok(()),
                Act::Deliver { from, message } => {
                    let mailbox = Arc::make_mut(&mut mail[step.node.index()]);
                    mailbox.put(self.relaxed.links, *from, message.clone());
                }
                _ => {}
            }
        }
        go_on(self.relaxed, &mut self.here, &step, &mut self.out)?;
        if let Some((node, panicked)) = &self.here.panicked {
            return Err(panicked.reason(*node));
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
        let (scenario, Situation { world, watches, .. }) = (self.relaxed, &self.here);
        let quiet = self.needs_messages && world.is_at_rest(scenario);
        let look = Look { quiet, settling: false, changed, same: false, heard: false };
        self.holding.retain_mut(|(invariant, checks, monitor)| {
            let broken = match monitor {
                Some(monitor) => watches[*monitor].broken.clone(),
                None if asked(|| checks.still_hold(scenario, world, &[], look)) == Ok(true) => None,
                None => asked_now(invariant, scenario, world, changed).err(),
            };
            let Some(broken) = broken else { return true };
            let (invariant, reason) = (invariant.name.to_string(), broken.to_string());
            self.witness.broken.push((Violation { invariant, reason }, length));
            false
        });
    }
}
