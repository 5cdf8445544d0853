//! Applies a step to a typed cluster, records it, and evaluates the properties after it.

use std::sync::Arc;

use crate::protocol::node::{in_user_code, try_user_code};
use crate::protocol::{Act, NodeId, Occurrence, Outbox, Panic, Protocol, Span, Step, World};
use crate::scenario::Violation;
use crate::scenario::invariant::GoalCondition;
use crate::scenario::rules::To;
use crate::scenario::tracker::Cause;
use crate::system::refinement::simulation::{RunParts, RunRefinement};
use crate::system::search_state::violations_of;
use crate::system::untyped::numbered_cluster::{DynHash, RecordLevel, StepOutput, StepResult};
use crate::system::untyped::scenario::untyped_world;
use crate::system::untyped::{AnyWorld, Value};
use crate::system::{CheckScope, Dispatcher};
use crate::util::lists::{map_vec, move_each};

use super::TypedCluster;

impl<'a, P: Protocol> TypedCluster<'a, P> {
    /// Calls `check` if the scenario has refinements that monitors alone cannot check.
    #[inline(always)]
    pub(super) fn refine(
        &mut self,
        check: impl FnOnce(&mut RunRefinement<'a, P>, &Outbox<P>, RunParts<'_, P>),
    ) {
        if let Some(refinement) = &mut self.refinement {
            let world = &mut self.world;
            let monitors = &mut self.monitors;
            let unchanged = &mut self.unchanged;
            check(refinement, &self.out, RunParts { world, monitors, unchanged });
            self.observed = true;
        }
    }

    /// Records a step.
    #[cold]
    pub(super) fn record(&mut self, step: Step<P>) {
        self.step_count += 1;
        if self.level == RecordLevel::Last {
            self.journal.clear();
        }
        self.journal.push(step);
    }

    /// Records a node's initial choices, if it had any.
    pub(super) fn record_start(&mut self, me: NodeId) {
        if self.level != RecordLevel::Nothing && !self.out.choices.taken().is_empty() {
            let choices = self.out.choices.taken();
            self.record(Step { node: me, act: Act::Wiped, choices });
        }
    }

    /// Delivers a message.
    #[inline(always)]
    pub(super) fn receive(&mut self, me: NodeId, from: NodeId, slot: u32) {
        let message = self.messages.take(slot);
        self.refine(|refinement, _, _| refinement.on_deliver(from, &message));
        if self.tracks_mailboxes {
            let mailbox = Arc::make_mut(&mut self.world.mail[me.index()]);
            mailbox.take(self.scenario.links, from, &message);
        }
        if self.level != RecordLevel::Nothing {
            self.act = Some(Act::Deliver { from, message: message.clone() });
        }
        if let Some(listener) = &mut self.listener {
            listener.before_step(me, Some(&message));
        }
        let node = self.world.nodes[me.index()].make_mut();
        node.receive(&self.scenario.protocol, me, (from, message), &mut self.out);
    }

    /// Fires a timer.
    #[inline(always)]
    pub(super) fn fire_timer(&mut self, me: NodeId, number: u32) {
        let timer = self.timers[me.index()].fire(number);
        if !self.orders.is_empty() {
            self.orders[me.index()].fire(&timer);
        }
        self.refine(|refinement, _, run| refinement.observe_timeout(&timer, run.monitors));
        if self.level != RecordLevel::Nothing {
            self.act = Some(Act::Timeout(timer.clone()));
        }
        if let Some(listener) = &mut self.listener {
            listener.before_step(me, Some(&timer));
        }
        let node = self.world.nodes[me.index()].make_mut();
        node.fire_timer(&self.scenario.protocol, me, timer, &mut self.out);
    }

    /// Applies an input, a crash or a restart. Monitors observe these, so the action is kept at any
    /// record level.
    pub(super) fn handle(&mut self, me: NodeId, act: Act<P>, occurrence: Occurrence<P>) {
        if let Some(listener) = &mut self.listener {
            let input = match &act {
                Act::Input { input, .. } => Some(input as &dyn DynHash),
                _ => None,
            };
            listener.before_step(me, input);
        }
        self.act = Some(act);
        let node = self.world.nodes[me.index()].make_mut();
        node.handle(&self.scenario.protocol, me, occurrence, &mut self.out);
    }

    /// Finishes the current step, even after a panic: advances clocks and notifies monitors.
    /// Returns the node that changed, or `None` if other clocks advanced too.
    #[inline(always)]
    pub(super) fn finish_step(&mut self, output: &StepOutput) -> Option<NodeId> {
        let (me, before) = self.current.take()?;
        let mut changed = Some(me);
        if let Some(before) = before
            && let Some(now) = self.world.nodes[me.index()].clock
        {
            if !self.out.choices.read_clock {
                self.world.nodes[me.index()].make_mut().clock = Some(before);
            } else if now != before && self.record_ticks(me, before, now) {
                changed = None;
            }
        }
        if self.act.is_some() || !self.out.events.is_empty() || !self.views.is_empty() {
            self.observe_step(me, output);
            if !self.unchanged.indices.is_empty() {
                self.unchanged.update(&self.monitors);
            }
        }
        changed
    }

    /// Records a step, and passes it or its events to monitors and goals, and its node to trackers.
    pub(super) fn observe_step(&mut self, me: NodeId, output: &StepOutput) {
        self.observed = true;
        let step = self.act.take().map(|act| {
            let choices = self.out.choices.taken();
            Step { node: me, act, choices }
        });
        if let Some(step) = step.as_ref().filter(|_| self.level != RecordLevel::Nothing) {
            self.record(step.clone());
            self.times.resize(self.journal.len(), Span::micros(output.now));
        }
        let goals = self.goals;
        let monitors = &mut self.monitors;
        let observations = &mut self.observations;
        let dispatcher = Dispatcher::new(&self.scenario.protocol, goals, monitors, observations);
        let mut dispatcher = dispatcher.for_simulation(&output.reached);
        let node = &self.world.nodes[me.index()];
        in_user_code(|| {
            if !self.views.is_empty() {
                let cause = step.as_ref().map_or(Cause::Other, |step| Cause::of(&step.act));
                dispatcher.observe_views(me, &mut self.views[me.index()], node, cause);
            }
            match &step {
                Some(step) => dispatcher.observe_step(step, node, &self.out),
                None => dispatcher.observe_events(me, node, &self.out),
            }
        });
    }

    /// Shows trackers a node whose clock has advanced. That changes no view, but may be their subject.
    pub(super) fn observe_clock(&mut self, me: NodeId) {
        if self.views.is_empty() || self.unchanged.indices.is_empty() {
            return;
        }

        let TypedCluster { scenario, world, monitors, observations, views, .. } = self;
        let mut dispatcher = Dispatcher::new(&scenario.protocol, &[], monitors, observations);
        let (views, node) = (&mut views[me.index()], &world.nodes[me.index()]);
        in_user_code(|| dispatcher.observe_views(me, views, node, Cause::Other));
        self.unchanged.update(&self.monitors);
    }

    /// Records the ticks of a node's clock since it was last read, and advances other clocks as far
    /// as the bound on clock skew requires. Returns whether any other clock advanced.
    pub(super) fn record_ticks(&mut self, me: NodeId, before: u64, now: u64) -> bool {
        let mut clocks = map_vec(&self.world.nodes, |node| node.clock);
        clocks[me.index()] = Some(before);
        let max_skew = self.scenario.clocks.apart;
        let advanced = advance_clocks(&mut clocks, me, now, max_skew, &mut |node| {
            self.record_tick(node);
        });
        if advanced {
            for (node, clock) in self.world.nodes.iter_mut().zip(clocks) {
                if node.clock != clock {
                    node.make_mut().clock = clock;
                }
            }
        }
        advanced
    }

    pub(super) fn record_tick(&mut self, node: NodeId) {
        if self.level != RecordLevel::Nothing {
            self.record(Step::new(node, Act::Tick));
        }
        self.refine(|refinement, _, run| refinement.on_tick(node, run));
    }

    /// Converts a handler's messages and timers to numbers.
    #[inline(always)]
    pub(super) fn write_output(&mut self, me: NodeId, output: &mut StepOutput) {
        let messages = &mut self.messages;
        move_each(&mut self.out.sends, |(to, message)| {
            output.add_send(to, messages.insert(message))
        });
        if !self.orders.is_empty() {
            let is_up = self.world.nodes[me.index()].up;
            if !is_up || !self.out.timers.is_empty() {
                self.scenario.update_order(&mut self.orders[me.index()], is_up, &self.out);
            }
        }
        if !self.out.timers.is_empty() {
            let names = &mut self.timers[me.index()];
            let mut changes = self.out.timers.as_slice();
            while let [(timer, delay), later @ ..] = changes {
                output.add_timer(names.change(timer, delay.is_some()), *delay);
                changes = later;
            }
            output.needs_timer_gc = names.needs_gc();
        }
        if !self.out.marks.is_empty() {
            output.marks.extend_from_slice(&self.out.marks);
        }
    }

    /// Erases the type of a global state that has the cluster's nodes.
    pub(super) fn untyped(&self, world: &World<P>) -> AnyWorld {
        let mut world = untyped_world(world, &self.out.choices.lives);
        for (node, order) in world.nodes.iter_mut().zip(&self.orders) {
            node.make_mut().state.order = Some(Arc::new(order.map(Value::of)));
        }
        world
    }

    #[inline]
    pub(super) fn has_live_receiver(&self, mut sends: &[(NodeId, u32)]) -> bool {
        while let [(to, _), later @ ..] = sends {
            if self.world.nodes[to.index()].up {
                return true;
            }
            sends = later;
        }
        false
    }

    /// Records the requests that the emitted events answer, and updates the counters.
    pub(super) fn record_events(&self, output: &mut StepOutput) {
        let config = &self.scenario.simulation;
        for event in &self.out.events {
            if let Some(answer) = self.scenario.answered().and_then(|answered| answered(event)) {
                output.answers.push(answer);
            }
            for (index, (_, matches)) in config.counts.iter().enumerate() {
                output.counts[index] += u64::from(matches(event));
            }
        }
    }

    /// Returns the violation for a panic in an invariant or a goal, rather than in a handler.
    pub(super) fn panic_violation(&mut self, panicked: &Panic) -> Option<Violation> {
        if self.observations.running.is_some() {
            let goals = self.goals;
            let monitors = &mut self.monitors;
            let observations = &mut self.observations;
            Dispatcher::new(&self.scenario.protocol, goals, monitors, observations)
                .attribute_panic(panicked);
            // The other invariants were not evaluated in this state.
            let violation = self.monitors.iter().map(|monitor| monitor.violation.as_ref());
            let named = self.scenario.history_names().zip(violation);
            if let Some((name, Some(violation))) = named.into_iter().find(|(_, one)| one.is_some())
            {
                return Some(Violation::because(name, violation.clone()));
            }
        }
        if let Some(panic) = &self.observations.panicked {
            return Some(Violation::of_goal_panic(panic.clone()));
        }
        let found = violations_of(self.scenario, &self.world, &self.monitors, self.scope);
        found.into_iter().next().or_else(|| {
            self.goals.iter().find_map(|goal| {
                let GoalCondition::Nodes(predicate) = &goal.condition else { return None };
                let panicked =
                    try_user_code(|| predicate(&self.scenario.protocol, &self.world.nodes))
                        .err()?;
                Some(Violation::of_goal_panic(panicked.in_goal(goal.name)))
            })
        })
    }

    #[inline(always)]
    pub(super) fn evaluate(&mut self, scope: CheckScope, output: &mut StepOutput) -> StepResult {
        if !self.observations.goals.is_empty() {
            self.observations.goals.drain(..).for_each(|goal| output.reached[goal] = true);
        }
        self.scope = CheckScope { observed: self.observed, ..scope };
        self.observed = false;
        let scenario = self.scenario;
        let world = &self.world;
        let monitors = &self.monitors;
        // The caller catches their panics, once for all steps.
        self.all_hold = in_user_code(|| {
            let mut rest = (self.goals, output.reached.as_mut_slice());
            while let ([goal, goals @ ..], [is_reached, reached @ ..]) = rest {
                if !*is_reached && let GoalCondition::Nodes(predicate) = &goal.condition {
                    *is_reached = predicate(&scenario.protocol, &world.nodes);
                }
                rest = (goals, reached);
            }
            self.all_hold
                && self.observations.panicked.is_none()
                && self.checks.still_hold(scenario, world, monitors, self.scope)
        });
        output.outside_constraint =
            self.has_constraint && !in_user_code(|| scenario.includes(&self.world));
        if self.all_hold { StepResult::Holds } else { StepResult::Violated }
    }

    pub(super) fn add_acceptors(&self, to: To, input: &P::Input, acceptors: &mut Vec<NodeId>) {
        let (scenario, nodes) = (self.scenario, &self.world.nodes);
        for node in scenario.node_ids() {
            if to.admits(node)
                && scenario.guards_allow(&self.world, node, input)
                && nodes[node.index()].accepts(&scenario.protocol, node, input)
            {
                acceptors.push(node);
            }
        }
    }
}

/// Advances a node's clock to `now`, and the others as far as the bound on clock skew requires.
/// Calls `on_tick` for each tick in order, and returns whether any other clock advanced.
pub(super) fn advance_clocks(
    clocks: &mut [Option<u64>],
    me: NodeId,
    now: u64,
    max_skew: u64,
    on_tick: &mut dyn FnMut(NodeId),
) -> bool {
    let min = now.saturating_sub(max_skew);
    let mut advanced = false;
    loop {
        // Advance the slowest first, so that the skew never exceeds its initial or final value.
        let others = (0..clocks.len()).filter(|index| *index != me.index());
        let slowest = others.filter_map(|index| Some((clocks[index]?, index))).min();
        let lagging = slowest.filter(|(clock, _)| *clock < min);
        let own = clocks[me.index()].unwrap_or(0);
        let next = match lagging {
            Some((clock, index)) if clock < own || own >= now => index,
            _ if own < now => me.index(),
            _ => return advanced,
        };
        advanced |= next != me.index();
        clocks[next] = clocks[next].map(|clock| clock + 1);
        on_tick(NodeId::at(next));
    }
}
