//! The simulator's interface to a typed cluster.

use std::sync::{Arc, PoisonError};

use crate::invariants::InvariantError;
use crate::protocol::connections::{Arrival, ConnectionFault, ConnectionWork, PeerStatus, Segment};
use crate::protocol::node::{catch_panic, in_user_code, scenario_error, try_user_code};
use crate::protocol::pacing::{Flow, Pacing};
use crate::protocol::{
    Act, Chooser, ClientId, Links, Node, NodeId, Occurrence, Outbox, Panic, Protocol, Shared, Span,
    Step, World,
};
use crate::scenario::Violation;
use crate::scenario::audit::{AuditedStep, RunStatus};
use crate::scenario::invariant::GoalCondition;
use crate::scenario::rules::To;
use crate::scenario::tracker::Cause;
use crate::system::checks::violated_before_panic;
use crate::system::search_state::violations_of;
use crate::system::untyped::numbered_cluster::{
    AnyRequest, Cluster, ClusterEvent, DynHash, HandlerOutput, Journal, LastChange, RecordLevel,
    StepOutput, StepResult,
};
use crate::system::untyped::scenario::untyped_steps;
use crate::system::untyped::{AnyNode, untyped_nodes};
use crate::system::untyped::{AnyWatch, AnyWorld, Value};
use crate::system::{CheckScope, Dispatcher};
use crate::util::lists::map_vec;

use super::TypedCluster;

impl<P: Protocol> Cluster for TypedCluster<'_, P> {
    fn start(&mut self, me: NodeId, output: &mut StepOutput) {
        let clock = self.scenario.initial_clock(me);
        self.current = Some((me, None));
        let node = Node::init(&self.scenario.protocol, me, clock, &mut self.out);
        self.current = None;
        self.record_start(me);
        let goals = self.goals;
        let monitors = &mut self.monitors;
        let observations = &mut self.observations;
        let mut dispatcher =
            Dispatcher::new(&self.scenario.protocol, goals, monitors, observations);
        // One at a time, because a panic violates only the invariant of its tracker.
        for view in self.views.get_mut(me.index()).into_iter().flatten() {
            let view = std::slice::from_mut(view);
            let observe = || dispatcher.observe_views(me, view, &node, Cause::Start);
            if let Err(panic) = try_user_code(observe) {
                dispatcher.attribute_panic(&panic);
            }
        }
        dispatcher.observe_events(me, &node, &self.out);
        self.unchanged.update(&self.monitors);
        self.world.nodes.push(Shared::new(node).into_owned());
        self.refine(|refinement, out, run| refinement.on_start(me, out, run));
        self.out.marks.clear();
        self.write_output(me, output);
    }

    #[inline]
    fn step(
        &mut self,
        me: NodeId,
        event: ClusterEvent,
        clock: Option<u64>,
        drained: Option<bool>,
        output: &mut StepOutput,
    ) -> StepResult {
        let node = self.world.nodes[me.index()].make_mut();
        if let ClusterEvent::Message { from, slot } = event
            && node.defers(&self.scenario.protocol, me, from, self.messages.get(slot))
        {
            return StepResult::Deferred;
        }
        self.current = Some((me, node.clock));
        self.out.choices.now = Some(output.now);
        if clock.is_some() {
            node.clock = clock;
        }
        match event {
            ClusterEvent::Message { from, slot } => self.receive(me, from, slot),
            ClusterEvent::Timeout(timer) => self.fire_timer(me, timer),
            ClusterEvent::Input(client) => {
                let input = self.input.take().expect("a pending request");
                let act = Act::Input { client, input: input.clone() };
                self.handle(me, act, Occurrence::Input(input));
            }
            ClusterEvent::Crash { keeps_unsynced } => {
                if self.scenario.protocol.runtime().handles_crashes() {
                    self.out.keeps_unsynced = keeps_unsynced;
                }
                self.handle(me, Act::Crash, Occurrence::Crash);
            }
            ClusterEvent::Restart { keeps_unsynced } => {
                self.out.keeps_unsynced = keeps_unsynced;
                self.handle(me, Act::Restart, Occurrence::Restart);
            }
            ClusterEvent::Wiped => self.handle(me, Act::Wiped, Occurrence::Wiped),
        }
        let changed = self.finish_step(output);
        self.refine(|refinement, out, run| refinement.on_step(me, out, run));
        if let Some(listener) = &mut self.listener {
            listener.after_step(&self.out);
        }
        if !self.out.events.is_empty() {
            self.record_events(output);
        }
        output.lost = self.out.lost;
        self.write_output(me, output);
        let quiescent = match drained {
            Some(true) => Some(!self.has_live_receiver(&output.sends)),
            Some(false) | None => drained,
        };
        match quiescent {
            Some(quiescent) => {
                let must_converge = false;
                let unchanged = false;
                let scope =
                    CheckScope { quiescent, must_converge, changed, unchanged, observed: true };
                self.evaluate(scope, output)
            }
            None => {
                self.clocks_advanced = changed.is_none();
                StepResult::Holds
            }
        }
    }

    fn tick(&mut self, me: NodeId) {
        let node = self.world.nodes[me.index()].make_mut();
        node.handle(&self.scenario.protocol, me, Occurrence::Tick, &mut self.out);
        self.record_tick(me);
        self.observe_clock(me);
    }

    fn skip_ticks(&mut self, me: NodeId, now: u64) {
        let before = self.world.nodes[me.index()].make_mut().clock.replace(now);
        if self.level != RecordLevel::Nothing || self.refinement.is_some() {
            self.record_ticks(me, before.expect("it has a clock"), now);
        }
        self.observe_clock(me);
    }

    fn allows_times(&self, times: &[(NodeId, u64)]) -> bool {
        let mut world = self.world.clone();
        for &(node, time) in times {
            world.nodes[node.index()].make_mut().clock = Some(time);
        }
        // A run may never get to that state, so a panic there is no violation yet.
        !self.has_constraint || try_user_code(|| self.scenario.includes(&world)).unwrap_or(false)
    }

    fn check(
        &mut self,
        change: LastChange,
        quiescent: bool,
        output: &mut StepOutput,
    ) -> StepResult {
        if self.level == RecordLevel::Watched {
            self.times.resize(self.journal.len(), Span::micros(output.now));
        }
        let (changed, unchanged) = match change {
            _ if std::mem::take(&mut self.clocks_advanced) => (None, false),
            LastChange::Anything => (None, false),
            LastChange::Step(me) => (Some(me), false),
            // Invariants that read the messages in flight must be checked again.
            LastChange::Messages => (None, !self.tracks_mailboxes),
        };
        self.evaluate(
            CheckScope { quiescent, must_converge: false, changed, unchanged, observed: true },
            output,
        )
    }

    fn world(&self, in_flight: &[(NodeId, NodeId, u32)]) -> AnyWorld {
        if self.scenario.links == Links::Set && !self.scenario.allows_implicit_loss() {
            return self.untyped(&self.world);
        }
        let mailboxes = self.scenario.node_ids().map(|_| Arc::default()).collect();
        let mut world = World::<P> { nodes: self.world.nodes.clone(), mail: mailboxes };
        for &(to, from, slot) in in_flight {
            let mailbox = Arc::make_mut(&mut world.mail[to.index()]);
            mailbox.insert(self.scenario.links, from, self.messages.get(slot).clone());
        }
        self.untyped(&world)
    }

    fn node_without_clock(&self, me: NodeId) -> Shared<AnyNode> {
        let node = Node { clock: None, ..Node::clone(&self.world.nodes[me.index()]) };
        untyped_nodes(&[Shared::new(node)]).remove(0)
    }

    fn message(&self, slot: u32) -> Value {
        Value::of(self.messages.get(slot).clone())
    }

    fn monitor(&self, index: usize) -> AnyWatch {
        self.monitors[index].lifted()
    }

    fn violation(&mut self) -> Option<Violation> {
        if let Some(panic) = &self.observations.panicked {
            return Some(Violation::of_goal_panic(panic.clone()));
        }
        let found = violations_of(self.scenario, &self.world, &self.monitors, self.scope);
        let is_selected = |found: &Violation| self.only.is_none_or(|only| only == found.invariant);
        found.into_iter().find(|found| is_selected(found) || found.is_ambiguity())
    }

    fn panicked(&mut self, panic: Panic, output: &mut StepOutput) -> Violation {
        output.lost = self.out.lost;
        let Some((node, _)) = self.current else {
            // If the full check passes, the panic came from an incremental check.
            return self.panic_violation(&panic).unwrap_or_else(|| scenario_error(&panic.message));
        };
        if node.index() < self.world.nodes.len() {
            // A monitor may also panic on the events that the handler emitted.
            let _ = catch_panic(|| self.finish_step(output));
        } else {
            self.record_start(node);
        }
        let is_selected = |found: &Violation| self.only.is_none_or(|only| only == found.invariant);
        let cause = violated_before_panic(self.scenario, &self.world).into_iter().find(is_selected);
        cause.unwrap_or(Violation::of_panic(&self.scenario.protocol, node, panic))
    }

    fn clock(&self, me: NodeId) -> Option<u64> {
        self.world.nodes[me.index()].clock
    }

    fn generate_request(&mut self, request: AnyRequest, acceptors: &mut Vec<NodeId>) -> bool {
        let scenario = self.scenario;
        let config = &self.scenario.simulation;
        let (client, number) = match request {
            AnyRequest::Next(client, number) => (client, number),
            AnyRequest::Sampled(operation) => (operation.client, operation.number),
        };
        let operation = match (request, &config.operations, config.request) {
            (AnyRequest::Sampled(operation), Some(operations), _) => {
                (operations.request)(&scenario.protocol, &operation)
            }
            (_, _, Some(request)) => request(&scenario.protocol, client, number),
            (_, _, None) => scenario.next_input(client, number as u16).cloned(),
        };
        acceptors.clear();
        let Some((to, input)) = operation else { return false };
        self.add_acceptors(to, &input, acceptors);
        self.input = Some(input);
        true
    }

    fn offer(&mut self, to: To, input: &Value, acceptors: &mut Vec<NodeId>) {
        acceptors.clear();
        self.add_acceptors(to, input.as_typed(), acceptors);
        self.input = (!acceptors.is_empty()).then(|| input.as_typed::<P::Input>().clone());
    }

    fn copy(&mut self, slot: u32) -> u32 {
        self.messages.insert(self.messages.get(slot).clone())
    }

    fn duplicate(&mut self, to: NodeId, from: NodeId, slot: u32) {
        let links = self.scenario.links;
        let message = self.messages.get(slot).clone();
        if self.tracks_mailboxes {
            Arc::make_mut(&mut self.world.mail[to.index()]).duplicate(links, from, &message);
        }
        self.refine(|refinement, _, run| refinement.network_fault(to, from, &message, true, run));
        if self.level != RecordLevel::Nothing && links != Links::Set {
            self.record(Step::new(to, Act::Duplicate { from, message }));
        }
    }

    #[inline]
    fn can_receive(&self, to: NodeId, from: NodeId, slot: u32) -> bool {
        let node = &self.world.nodes[to.index()];
        node.can_receive(&self.scenario.protocol, to, from, self.messages.get(slot))
    }

    fn drop_message(&mut self, to: NodeId, from: NodeId, slot: u32) {
        let links = self.scenario.links;
        let message = self.messages.take(slot);
        if self.tracks_mailboxes {
            Arc::make_mut(&mut self.world.mail[to.index()]).take(links, from, &message);
        }
        self.refine(|refinement, _, run| refinement.network_fault(to, from, &message, false, run));
        if self.level != RecordLevel::Nothing
            && (links != Links::Set || self.level == RecordLevel::Watched)
        {
            self.record(Step::new(to, Act::Drop { from, message }));
        }
    }

    fn enqueue(&mut self, to: NodeId, from: NodeId, slot: u32) {
        let message = self.messages.get(slot).clone();
        Arc::make_mut(&mut self.world.mail[to.index()]).insert(self.scenario.links, from, message);
    }

    fn is_timer_blocked(&self, me: NodeId, timer: u32, waits_for_down_nodes: bool) -> bool {
        let timer = self.timers[me.index()].name(timer);
        self.world.holds_back(self.scenario, me, timer)
            || waits_for_down_nodes && self.world.awaited_a_down_node(self.scenario, me, timer)
    }

    fn is_fault_timer(&self, me: NodeId, timer: u32) -> bool {
        self.scenario.is_fault_timer(self.timers[me.index()].name(timer))
    }

    fn arrival(&self, to: NodeId, from: NodeId, slot: u32) -> Arrival {
        let connections = self.scenario.protocol.connections().expect("it has connections");
        connections.arrival(&self.world.nodes[to.index()].state, from, self.messages.get(slot))
    }

    fn outline(&self, slot: u32) -> Segment<()> {
        self.scenario.connections().outline(self.messages.get(slot))
    }

    fn connection_fault(&self, me: NodeId, timer: u32) -> Option<(ConnectionFault, NodeId)> {
        self.scenario.connection_fault(self.timers[me.index()].name(timer))
    }

    fn connection_work(&self, me: NodeId, timer: u32) -> Option<(ConnectionWork, NodeId)> {
        self.scenario.connections().work_in(self.timers[me.index()].name(timer))
    }

    fn peer_status(&self, me: NodeId, peer: NodeId) -> PeerStatus {
        self.scenario.connections().status(&self.world.nodes[me.index()].state, peer)
    }

    fn connection_timer(
        &mut self,
        me: NodeId,
        fault: (ConnectionFault, NodeId),
        segments: &mut dyn Iterator<Item = Segment<()>>,
    ) -> Option<u32> {
        let (scenario, node) = (self.scenario, &self.world.nodes[me.index()]);
        if !scenario.admits_fault_with(&node.state, fault, segments) {
            return None;
        }
        let timer = scenario.connections().fault_timer(fault.0, fault.1);
        node.find_timer(&timer).is_ok().then(|| self.timers[me.index()].number_of(&timer))
    }

    fn bypass_timer(&mut self, me: NodeId, peer: NodeId, slots: &[u32]) -> Option<u32> {
        let segments = slots.iter().map(|slot| self.messages.get(*slot));
        let node = &self.world.nodes[me.index()];
        let fault = self.scenario.bypass(node, peer, segments)?;
        let timer = self.scenario.connections().fault_timer(fault, peer);
        node.has_set(&timer).then(|| self.timers[me.index()].number_of(&timer))
    }

    fn record_backlog(&mut self, me: NodeId, mailbox: &[(NodeId, u32)]) {
        let segments = mailbox.iter().map(|(from, slot)| (*from, self.messages.get(*slot)));
        self.scenario.record_backlog(me, self.world.nodes[me.index()].make_mut(), segments);
    }

    fn is_working(&self) -> bool {
        let mut timers = self.world.nodes.iter().flat_map(|node| &node.timers);
        timers.any(|(timer, _)| self.scenario.protocol.is_work(timer))
    }

    fn collects_burst(&self, me: NodeId) -> bool {
        self.scenario.protocol.runtime().collects_burst(&self.world.nodes[me.index()].state)
    }

    fn free_timers(&mut self, me: NodeId, is_done: &dyn Fn(u32) -> bool) {
        self.log_timers();
        self.timers[me.index()].free_unused(is_done);
    }

    fn log_timers(&self) {
        let Some(log) = self.timer_log else { return };
        let mut log = log.lock().unwrap_or_else(PoisonError::into_inner);
        let scenario = self.scenario;
        if scenario.runtime_kind().is_service() {
            for node in self.world.nodes.iter() {
                log.used.add_sleeps(&scenario.protocol.runtime().sleeps(&node.state));
            }
            return;
        }
        let is_timer =
            |timer: &P::Timer| !scenario.is_fault_timer(timer) && !scenario.protocol.is_work(timer);
        self.timers.iter().for_each(|ids| log.add(ids, &is_timer));
    }

    fn reaches(&self, goal: usize) -> bool {
        match &self.goals[goal].condition {
            GoalCondition::Nodes(reached) => {
                in_user_code(|| reached(&self.scenario.protocol, &self.world.nodes))
            }
            GoalCondition::Observed(_) => false,
        }
    }

    fn audit(&mut self, me: NodeId, run: RunStatus, output: &StepOutput) -> Option<bool> {
        let audit = self.audit.as_mut()?;
        let sends = &map_vec(&output.sends, |&(to, slot)| (to, self.messages.get(slot)));
        let node = &self.world.nodes[me.index()];
        Some(audit.observe(&AuditedStep { run, me, node, events: &self.out.events, sends }))
    }

    fn audited_stall(&self) -> Option<InvariantError> {
        self.audit.as_ref()?.stall()
    }

    fn audited_goal(&self, name: &str) -> Option<bool> {
        Some(self.audit.as_ref()?.has_reached(name))
    }

    fn declared_goals(&self) -> Vec<(String, bool)> {
        self.audit.as_ref().map_or(Vec::new(), |audit| audit.declared_goals())
    }

    fn audit_input(&mut self, run: RunStatus, is_time_up: bool) -> Option<NodeId> {
        if self.audit_inputs.is_empty() {
            self.audit_inputs = self.audit.as_mut()?.inputs(run, is_time_up);
            self.audit_inputs.reverse();
        }
        let (node, input) = self.audit_inputs.pop()?;
        self.input = Some(input);
        Some(node)
    }

    fn has_ended_early(&self) -> bool {
        self.audit.as_ref().is_some_and(|audit| audit.has_ended_early())
    }

    fn pacing(&mut self) -> &mut Pacing {
        self.out.choices.pacing.get_or_insert_default()
    }

    fn flow(&self, slot: u32) -> Option<Flow> {
        self.scenario.protocol.runtime().flow(self.messages.get(slot))
    }

    fn unchanged(&self) -> &[usize] {
        &self.unchanged.indices
    }

    fn record_answer(&mut self, client: ClientId) {
        if matches!(self.level, RecordLevel::All) {
            self.answers.push((self.times.len().saturating_sub(1), client));
        }
    }

    fn replace_chooser(&mut self, chooser: Chooser) -> Chooser {
        std::mem::replace(&mut self.out.choices.chooser, chooser)
    }

    fn holds(&self, slot: u32, message: &Value) -> bool {
        self.messages.get(slot) == message.as_typed::<P::Message>()
    }

    fn store_message(&mut self, message: &Value) -> u32 {
        self.messages.insert(message.as_typed::<P::Message>().clone())
    }

    fn store_input(&mut self, input: &Value) {
        self.input = Some(input.as_typed::<P::Input>().clone());
    }

    fn timer_number(&mut self, me: NodeId, timer: &Value) -> u32 {
        self.timers[me.index()].number_of(timer.as_typed())
    }

    fn lacks_clock_for(&self, me: NodeId, timer: u32) -> bool {
        self.scenario.lacks_clock_for(me, self.timers[me.index()].name(timer))
    }

    fn ignore_constraint(&mut self) {
        self.has_constraint = false;
    }

    fn journal(&mut self) -> Journal {
        let mut times = std::mem::take(&mut self.times);
        times.resize(self.journal.len(), times.last().copied().unwrap_or(Span::ZERO));
        Journal {
            answers: std::mem::take(&mut self.answers),
            times,
            count: self.step_count,
            steps: untyped_steps(&std::mem::take(&mut self.journal)),
        }
    }
}

impl<P: Protocol> HandlerOutput for Outbox<P> {
    fn sends(&self) -> usize {
        self.sends.len()
    }
    fn message(&self, index: usize) -> &dyn DynHash {
        &self.sends[index].1
    }
    fn timers(&self, f: &mut dyn FnMut(&dyn DynHash, bool)) {
        self.timers.iter().for_each(|(timer, delay)| f(timer, delay.is_some()));
    }
    fn events(&self, f: &mut dyn FnMut(&dyn DynHash)) {
        self.events.iter().for_each(|event| f(event));
    }
}
