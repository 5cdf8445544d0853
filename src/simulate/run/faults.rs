//! Starts and ends the faults of a run, and ends the fault phase.

use crate::protocol::mail::Links;
use crate::protocol::time::Span;
use crate::protocol::{ClientId, NodeId};
use crate::scenario::budget::Faults;
use crate::scenario::invariant::{InvariantKind, Scope, Violation};
use crate::simulate::plan::{Fault, TimedFault};
use crate::simulate::run::Run;
use crate::simulate::run::agenda::Due;
use crate::system::calm::Recovery;
use crate::system::checks::asked_now;
use crate::system::untyped::numbered_cluster::{ClusterEvent, Since};

impl Run<'_> {
    pub(in crate::simulate) fn begin_fault(&mut self, index: usize) {
        self.active[index] = true;
        self.cut(index, |cuts| *cuts += 1);
        let TimedFault { lasts, fault, .. } = &self.plan.faults[index];
        let tally = &mut self.outcome.tally;
        match fault {
            Fault::Isolate(_)
            | Fault::Split(_)
            | Fault::Bridge { .. }
            | Fault::OneWay { .. }
            | Fault::Circle { .. } => {
                tally.partitions += 1;
            }
            Fault::SlowNode { .. } | Fault::SlowLink { .. } => {
                tally.slowed += 1;
                self.network.slow += 1;
            }
            Fault::Pause(node) => {
                tally.pauses += 1;
                self.nodes[node.index()].paused += 1;
            }
            Fault::Jump { node, by } => {
                tally.jumps += 1;
                if let Some(clock) = &mut self.nodes[node.index()].clock {
                    clock.jump(*by);
                }
            }
            Fault::Stuck(node) => {
                tally.jumps += 1;
                if let Some(clock) = &mut self.nodes[node.index()].clock {
                    clock.hold(self.now);
                }
            }
            Fault::Smear { node, by } => {
                tally.jumps += 1;
                let until = (Span::micros(self.now) + *lasts).min(self.plan.stormy).as_micros();
                if let Some(clock) = &mut self.nodes[node.index()].clock {
                    clock.smear(*by, self.now, until);
                }
            }
            Fault::Crash(node) | Fault::Wipe(node) | Fault::PowerCut(node) => {
                let place = &mut self.nodes[node.index()];
                place.down += 1;
                place.wiped |= matches!(fault, Fault::Wipe(_));
                place.powerless |= matches!(fault, Fault::PowerCut(_));
                if place.up {
                    tally.crashes += 1;
                    place.up = false;
                    self.awaiting -= usize::from(place.waiting > 0);
                    let keeps_unsynced = matches!(fault, Fault::Crash(_));
                    self.step(*node, ClusterEvent::Crash { keeps_unsynced });
                    self.nodes[node.index()].alarms.clear();
                }
            }
        }
    }

    pub(in crate::simulate) fn end_fault(&mut self, index: usize) {
        if !std::mem::replace(&mut self.active[index], false) {
            return;
        }
        self.cut(index, |cuts| *cuts -= 1);
        match &self.plan.faults[index].fault {
            Fault::Isolate(_)
            | Fault::Split(_)
            | Fault::Bridge { .. }
            | Fault::OneWay { .. }
            | Fault::Circle { .. }
            | Fault::Smear { .. } => {}
            Fault::SlowNode { .. } | Fault::SlowLink { .. } => self.network.slow -= 1,
            Fault::Stuck(node) => {
                if let Some(clock) = &mut self.nodes[node.index()].clock {
                    clock.release();
                }
            }
            Fault::Pause(node) => {
                self.nodes[node.index()].paused -= 1;
                if self.nodes[node.index()].paused == 0 {
                    for (number, due) in std::mem::take(&mut self.nodes[node.index()].late) {
                        if self.outcome.violation.is_none() {
                            self.happen(number, due);
                        }
                    }
                }
            }
            Fault::Jump { node, by } => {
                if let Some(clock) = &mut self.nodes[node.index()].clock {
                    clock.jump(-by);
                }
            }
            Fault::Crash(node) | Fault::Wipe(node) | Fault::PowerCut(node) => {
                let node = *node;
                self.nodes[node.index()].down -= 1;
                if self.nodes[node.index()].down == 0 {
                    self.check_crash_stop();
                    if self.outcome.violation.is_none() {
                        self.restart(node);
                    }
                }
            }
        }
    }

    /// Applies `count` to the counter of each link that the fault cuts.
    fn cut(&mut self, index: usize, count: fn(&mut u16)) {
        let plan = self.plan;
        let fault = &plan.faults[index].fault;
        for from in self.scenario.node_ids() {
            for to in self.scenario.node_ids().filter(|to| fault.cuts(from, *to)) {
                let link = self.link(from, to);
                count(&mut self.cuts[link]);
            }
        }
    }

    fn restart(&mut self, node: NodeId) {
        let place = &mut self.nodes[node.index()];
        place.up = true;
        self.awaiting += usize::from(place.waiting > 0);
        let keeps_unsynced = !std::mem::replace(&mut place.powerless, false);
        if std::mem::replace(&mut place.wiped, false) {
            self.outcome.tally.wipes += 1;
            self.step(node, ClusterEvent::Wiped);
        } else {
            self.outcome.tally.restarts += 1;
            self.step(node, ClusterEvent::Restart { keeps_unsynced });
            self.count_lost();
        }
    }

    /// Counts the records that a restarted node found lost or torn.
    pub(in crate::simulate) fn count_lost(&mut self) {
        self.outcome.tally.unsynced += self.output.lost.records;
        self.outcome.tally.torn += self.output.lost.torn;
    }

    /// Every simulated crash ends in a restart. If the scenario allows crashes but no restarts, the
    /// system must also recover without this one, provided that no more nodes are down than may
    /// crash.
    fn check_crash_stop(&mut self) {
        let down = self.nodes.iter().filter(|place| !place.up).count();
        let Faults { crashes, restarts, .. } = self.scenario.faults;
        if restarts == 0 && down <= usize::from(crashes) {
            self.check_recovery(self.scenario.loses_freely());
        }
    }

    /// Checks the `recovers` invariants as if faults stopped now, and on request those of
    /// `converges`.
    fn check_recovery(&mut self, settles: bool) {
        let (scenario, only) = (self.scenario, self.only);
        let mut world = None;
        for invariant in
            scenario.invariants.iter().filter(|it| only.is_none_or(|only| only == it.name))
        {
            let reason = match &invariant.scope {
                _ if self.outcome.violation.is_some() => return,
                Scope::Recovers(rules, well) => {
                    let world = world.get_or_insert_with(|| self.cluster.world(&self.in_flight()));
                    let lost = Recovery::new(scenario, *rules, &**well).seems_lost(world);
                    self.outcome.recovery_undecided |= lost.is_err();
                    lost.ok().flatten().map(|lost| lost.to_string())
                }
                Scope::Settles(..) if settles => {
                    let result = asked_now(invariant, scenario, &self.cluster.world(&[]), None);
                    result.err().map(|broken| broken.to_string())
                }
                _ => None,
            };
            let invariant = invariant.name.to_string();
            self.outcome.violation = reason.map(|reason| Violation { invariant, reason });
        }
    }

    /// Returns receiver, sender and slot of each message in flight, in the order of arrival.
    fn in_flight(&self) -> Vec<(NodeId, NodeId, u32)> {
        // A replay on set links cannot know which messages were in flight: they are all lost, or
        // all kept.
        if self.scenario.links == Links::Set {
            return Vec::new();
        }
        let deferred =
            self.deferred.letters().iter().map(|&(to, from, (_, slot))| (to, from, slot));
        let paused = self.nodes.iter().flat_map(|place| &place.late).map(|(_, due)| *due);
        let arriving = paused.chain(self.agenda.all()).filter_map(|due| match due {
            Due::Arrive { to, from, slot, .. } => Some((to, from, slot)),
            _ => None,
        });
        deferred.chain(arriving).collect()
    }

    /// Ends the fault phase: all faults end, messages are no longer lost, and the progress goal
    /// must be reached again.
    pub(in crate::simulate) fn heal(&mut self) {
        for index in 0..self.active.len() {
            if self.active[index] && self.outcome.violation.is_none() {
                self.end_fault(index);
            }
        }
        self.in_fault_phase = false;
        self.gauge.heals(self.now);
        if self.outcome.violation.is_none() && self.scenario.has_invariant(InvariantKind::Converges)
        {
            // From here on there are no faults.
            self.settling = true;
            self.check_invariants(Since::Anything);
        } else if self.outcome.violation.is_none()
            && self.scenario.has_invariant(InvariantKind::Recovers)
        {
            self.outcome.asked_to_settle += 1;
            self.check_invariants(Since::Anything);
        }
        self.check_recovery(false);
        for client in 0..self.asked.len() {
            self.think(ClientId(client as u8));
        }
        if let Some(progress) = self.output.reached.get_mut(self.scenario.goals.len()) {
            *progress = false;
        }
    }
}
