//! The run that was found, taken again on `World`: with the losses, copies, crashes and ticks that it
//! needs, and with the scenario's invariants and assumptions.

use std::collections::BTreeMap;

use super::channel::LinkFaults;
use super::explanation::{Basis, Move};
use crate::protocol::NodeId;
use crate::protocol::mail::Links;
use crate::protocol::step::{Act, Step};
use crate::scenario::invariant::Violation;
use crate::system::replay::go_on;
use crate::system::situation::Situation;
use crate::system::starts::Start;
use crate::system::untyped::{AnyAct, AnyOutbox, AnyScenario, AnyStep};

/// So many steps are taken again. Mailboxes and invariants take the longer the longer a run is.
pub(super) const LONGEST: usize = 5_000;

/// The beginning of a run, as a trace.
pub(super) struct Witness {
    pub(super) steps: Vec<AnyStep>,
    pub(super) end: WitnessEnd,
}

pub(super) enum WitnessEnd {
    /// It is the whole run.
    Whole,
    /// The run is longer than [`LONGEST`].
    Long,
    /// Its last step breaks an invariant.
    Breaks(Violation),
    /// The next step goes against something that the scenario assumes.
    Refused(String),
}

struct Retaking<'a> {
    scenario: &'a AnyScenario,
    here: Situation,
    out: AnyOutbox,
    steps: Vec<AnyStep>,
    /// Where order is kept, the stamp of the last message that has left each link.
    gone: BTreeMap<(NodeId, NodeId), u32>,
}

impl Witness {
    pub(super) fn of(scenario: &AnyScenario, moves: &[&Move]) -> Witness {
        let mut scenario = scenario.clone();
        scenario
            .invariants
            .retain(|it| ["node", "nodes", "world", "history"].contains(&it.looks_at()));
        scenario.goals.clear();
        scenario.storm.progress = None;
        let (starts, moves): (Vec<&Move>, Vec<&Move>) = moves
            .iter()
            .filter(|it| it.evidence != Basis::Undone)
            .take(LONGEST + scenario.nodes + 1)
            .partition(|it| it.evidence == Basis::Start);
        let chosen = starts.iter().filter(|start| !start.step.choices.is_empty());
        let steps: Vec<AnyStep> = chosen.map(|start| start.step.clone()).collect();
        let (here, out) = (Start::of_trace(&scenario, &steps).here, scenario.outbox());
        let mut again = Retaking { scenario: &scenario, here, out, steps, gone: BTreeMap::new() };
        let late = starts.iter().find(|start| start.clock > Some(0));
        let late = late.map(|it| {
            WitnessEnd::Refused(format!("{}'s clock is not 0 as it starts", it.step.node))
        });
        let taken = late.map_or_else(|| again.check(None), Err);
        let taken =
            taken.and_then(|()| (0..moves.len()).try_for_each(|at| again.make(&moves[at..])));
        Witness { steps: again.steps, end: taken.err().unwrap_or(WitnessEnd::Whole) }
    }
}

impl Retaking<'_> {
    /// Makes the first of these moves.
    fn make(&mut self, moves: &[&Move]) -> Result<(), WitnessEnd> {
        let (Move { step, clock, .. }, me) = (moves[0], moves[0].step.node);
        let ticks = u64::from(step.act == Act::Tick);
        while self.clock(me).zip(*clock).is_some_and(|(now, then)| now + ticks < then) {
            self.tick(me, moves)?;
        }
        match &step.act {
            Act::Tick if self.clock(me) >= *clock => return Ok(()),
            Act::Tick => return self.tick(me, moves),
            Act::Restart | Act::Wiped if self.here.world.nodes[me.index()].up => {
                self.act(me, Act::Crash)?
            }
            Act::Deliver { from, .. } if self.scenario.links != Links::Set => {
                self.make_way(*from, moves)?
            }
            _ => {}
        }
        self.take(step.clone())
    }

    fn clock(&self, node: NodeId) -> Option<u64> {
        self.here.world.nodes[node.index()].clock
    }

    /// Moves a clock on. Where clocks may be only so far apart, those behind it move on first, unless a later
    /// step reads them as they are.
    fn tick(&mut self, me: NodeId, moves: &[&Move]) -> Result<(), WitnessEnd> {
        for other in self.scenario.node_ids().filter(|other| *other != me) {
            let slowest = self.scenario.node_ids().filter_map(|node| self.clock(node)).min();
            let next = moves.iter().find(|it| it.step.node == other && it.step.act != Act::Tick);
            let is_free = next.is_none_or(|next| next.clock > self.clock(other));
            if is_free
                && self.clock(other) == slowest
                && !self.here.world.may_tick(self.scenario, me)
            {
                self.act(other, Act::Tick)?;
            }
        }
        self.act(me, Act::Tick)
    }

    /// Loses what is before the message of the first move, and doubles it if it arrives again.
    fn make_way(&mut self, from: NodeId, moves: &[&Move]) -> Result<(), WitnessEnd> {
        let Move { step, stamp, .. } = moves[0];
        let (me, Act::Deliver { message, .. }) = (step.node, &step.act) else { return Ok(()) };
        let is_on_link = |it: &&&Move| {
            it.step.node == me
                && matches!(it.step.act, Act::Deliver { from: sender, .. } if sender == from)
        };
        let mut later = moves[1..].iter().filter(is_on_link);
        let waiting = |this: &Self| this.here.world.mail[me.index()].clone();
        let faults = LinkFaults::of(self.scenario);
        let again = if faults.in_order {
            let again = later.next().is_some_and(|next| next.stamp == *stamp);
            let gone = self.gone.insert((from, me), stamp - u32::from(again)).unwrap_or(0);
            for _ in gone + 1..*stamp {
                let head = waiting(self).letters().iter().find(|it| it.from == from).cloned();
                let Some(head) = head else { break };
                self.act(me, Act::Drop { from, message: head.message })?;
            }
            again
        } else {
            let mail = waiting(self);
            let copies =
                mail.letters().iter().filter(|it| it.from == from && it.message == *message);
            faults.doubles && copies.count() == 1 && later.any(|next| next.step.act == step.act)
        };
        match again {
            true => self.act(me, Act::Duplicate { from, message: message.clone() }),
            false => Ok(()),
        }
    }

    fn act(&mut self, me: NodeId, act: AnyAct) -> Result<(), WitnessEnd> {
        self.take(Step::new(me, act))
    }

    fn take(&mut self, step: AnyStep) -> Result<(), WitnessEnd> {
        if self.steps.len() >= LONGEST {
            return Err(WitnessEnd::Long);
        }
        go_on(self.scenario, &mut self.here, &step, &mut self.out).map_err(WitnessEnd::Refused)?;
        let changed = step.node;
        self.steps.push(step);
        self.check(Some(changed))
    }

    fn check(&self, changed: Option<NodeId>) -> Result<(), WitnessEnd> {
        let broken = self.here.violations(self.scenario, changed).into_iter().next();
        broken.map_or(Ok(()), |violation| Err(WitnessEnd::Breaks(violation)))
    }
}
