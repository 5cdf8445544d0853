//! Checks refinement mappings on each step of a simulated run.

use std::sync::Arc;

use crate::protocol::{NodeId, Outbox, Protocol, World};
use crate::scenario::{MonitorState, RefinementKind, Scenario};
use crate::system::refinement::{observe_action, typed_action};
use crate::system::{MappedStates, UnchangedMonitors};

/// Checks the mappings along a simulated run.
///
/// A simulated step also advances clocks and duplicates messages, which are steps of their own in
/// its trace. The mappings must see each of them, or the run and its replay would disagree.
pub(crate) struct RunRefinement<'a, P: Protocol> {
    scenario: &'a Scenario<P>,
    last: MappedStates,
    /// The state as a replay has it. It has messages only if a mapping reads them, and nodes only
    /// if they have clocks.
    shadow: World<P>,
    reads_messages: bool,
    /// The message that the current step delivers, with its sender.
    delivered: Option<(NodeId, P::Message)>,
    /// The timer that the current step fires.
    fired: Option<P::Timer>,
}

/// The parts of a simulated run that a [`RunRefinement`] reads and updates.
pub(crate) struct RunParts<'a, P: Protocol> {
    pub(crate) world: &'a mut World<P>,
    pub(crate) monitors: &'a mut [MonitorState<P>],
    pub(crate) unchanged: &'a mut UnchangedMonitors<P>,
}

impl<'a, P: Protocol> RunRefinement<'a, P> {
    /// Returns `None` if the monitors alone check all refinements of the scenario.
    pub(crate) fn of(scenario: &'a Scenario<P>) -> Option<Box<Self>> {
        let is_needed = scenario.maps_states() || scenario.has_refinement(RefinementKind::Actions);
        is_needed.then(|| {
            let mailboxes = scenario.node_ids().map(|_| Arc::default()).collect();
            Box::new(RunRefinement {
                scenario,
                last: MappedStates::default(),
                shadow: World { nodes: Vec::new(), mail: mailboxes },
                reads_messages: scenario.has_refinement(RefinementKind::World),
                delivered: None,
                fired: None,
            })
        })
    }

    /// Records that a node has started. After the last one, checks the initial state.
    pub(crate) fn on_start(&mut self, me: NodeId, out: &Outbox<P>, mut run: RunParts<'_, P>) {
        self.enqueue(me, out);
        if !self.scenario.clocks.of.is_empty() {
            self.shadow.nodes.push(run.world.nodes[me.index()].clone());
        }
        if run.world.nodes.len() == self.scenario.nodes {
            self.last = self.mapped(&mut run);
            self.last.check_initial().mark(run.monitors);
        }
    }

    /// Records the message that the current step delivers.
    pub(crate) fn on_deliver(&mut self, from: NodeId, message: &P::Message) {
        self.delivered = self.reads_messages.then(|| (from, message.clone()));
    }

    /// Records the timer that the current step fires, and passes it to the monitors.
    pub(crate) fn observe_timeout(&mut self, timer: &P::Timer, monitors: &mut [MonitorState<P>]) {
        observe_action(monitors, timer);
        self.fired = Some(timer.clone());
    }

    /// Checks a tick that precedes the current step.
    pub(crate) fn on_tick(&mut self, node: NodeId, run: RunParts<'_, P>) {
        let clock = &mut self.shadow.nodes[node.index()].make_mut().clock;
        *clock = clock.map(|clock| clock + 1);
        self.check(None, run);
    }

    /// Checks a step whose handler has returned, and whose events the monitors have seen.
    pub(crate) fn on_step(&mut self, me: NodeId, out: &Outbox<P>, run: RunParts<'_, P>) {
        if let Some((from, message)) = self.delivered.take() {
            Arc::make_mut(&mut self.shadow.mail[me.index()]).take(
                self.scenario.links,
                from,
                &message,
            );
        }
        self.enqueue(me, out);
        if let Some(node) = self.shadow.nodes.get_mut(me.index()) {
            node.clone_from(&run.world.nodes[me.index()]);
        }
        let fired = self.fired.take();
        self.check(fired.as_ref(), run);
    }

    /// Checks the loss or, if `is_duplicate` is set, the duplication of a message.
    pub(crate) fn network_fault(
        &mut self,
        to: NodeId,
        from: NodeId,
        message: &P::Message,
        is_duplicate: bool,
        run: RunParts<'_, P>,
    ) {
        if self.reads_messages {
            let mailbox = Arc::make_mut(&mut self.shadow.mail[to.index()]);
            if is_duplicate {
                mailbox.duplicate(self.scenario.links, from, message)
            } else {
                mailbox.take(self.scenario.links, from, message)
            };
            self.check(None, run);
        }
    }

    fn enqueue(&mut self, me: NodeId, out: &Outbox<P>) {
        if self.reads_messages {
            self.shadow.enqueue(self.scenario, me, out);
        }
    }

    fn mapped(&mut self, run: &mut RunParts<'_, P>) -> MappedStates {
        let protocol = &self.scenario.protocol;
        if !self.shadow.nodes.is_empty() {
            return MappedStates::of(protocol, &self.shadow, run.monitors);
        }
        std::mem::swap(&mut self.shadow.nodes, &mut run.world.nodes);
        let mapped = MappedStates::of(protocol, &self.shadow, run.monitors);
        std::mem::swap(&mut self.shadow.nodes, &mut run.world.nodes);
        mapped
    }

    fn check(&mut self, fired: Option<&P::Timer>, mut run: RunParts<'_, P>) {
        let next = self.mapped(&mut run);
        let results = self.last.check_step(fired.map(|timer| typed_action(timer)), &next);
        results.mark(run.monitors);
        run.unchanged.remove(&results.changed);
        run.unchanged.update(run.monitors);
        self.last = next;
    }
}
