//! Passes steps and events to the monitors of history invariants, and to goals.

use std::any::Any;

use crate::protocol::node::try_user_code;
use crate::protocol::{Act, ClientId, Node, NodeId, Outbox, Panic, Protocol, Step};
use crate::scenario::invariant::{Earlier, Goal, GoalCondition, LastView, Observed};
use crate::scenario::tracker::Cause;
use crate::scenario::{MonitorState, Reason};
use crate::system::untyped::AnyProtocol;

/// What was observed during a step, apart from the resulting state.
#[derive(Clone, Debug, Default)]
pub(crate) struct Observations {
    /// The indices of the goals that an observation reached.
    pub(crate) goals: Vec<usize>,
    /// The marks that the handler hit.
    pub(crate) marks: Vec<&'static str>,
    /// The indices of the monitors whose refinement mapping changed its value.
    pub(crate) changed: Vec<usize>,
    /// Whether a handler has called [`Outbox::sample`], in this step or an earlier one.
    pub(crate) has_sampled: bool,
    /// The requests that the step has answered, if clients [wait](Protocol::awaited_answers).
    pub(crate) answers: Vec<(ClientId, u32)>,
    /// The panic of the handler, or else the first of a goal.
    pub(crate) panicked: Option<Panic>,
    /// The index of the monitor or goal that is running. Goals are numbered after the monitors.
    pub(crate) running: Option<usize>,
}

/// The monitors and goals of one run or one state.
pub(crate) struct Dispatcher<'a, P: Protocol> {
    protocol: &'a P,
    goals: &'a [Goal<P>],
    monitors: &'a mut [MonitorState<P>],
    observations: &'a mut Observations,
    /// By index: whether a goal can be skipped. Goals beyond the end are not skipped.
    reached: &'a [bool],
    /// Whether panics are caught here.
    catches_panics: bool,
}

impl<'a, P: Protocol> Dispatcher<'a, P> {
    pub(crate) fn new(
        protocol: &'a P,
        goals: &'a [Goal<P>],
        monitors: &'a mut [MonitorState<P>],
        observations: &'a mut Observations,
    ) -> Self {
        Dispatcher { protocol, goals, monitors, observations, reached: &[], catches_panics: true }
    }

    /// Configures it for a simulated run, which skips the goals in `reached`. The caller catches
    /// panics once for all steps, and passes them to [`attribute_panic`](Dispatcher::attribute_panic).
    pub(crate) fn for_simulation(self, reached: &'a [bool]) -> Self {
        Dispatcher { reached, catches_panics: false, ..self }
    }

    /// Shows trackers a node after a step, which they compare with the node `before` it. Call it before
    /// [`observe_step`](Self::observe_step).
    pub(crate) fn observe_change(&mut self, step: &Step<P>, before: &Node<P>, node: &Node<P>) {
        self.observe_node(step.node, Some(before), node, Cause::of(&step.act));
    }

    /// Observes a node that has just started, and then the events of its start.
    pub(crate) fn observe_start(&mut self, me: NodeId, node: &Node<P>, out: &Outbox<P>) {
        self.observe_node(me, None, node, Cause::Start);
        self.observe_events(me, node, out);
    }

    fn observe_node(&mut self, me: NodeId, before: Option<&Node<P>>, node: &Node<P>, cause: Cause) {
        self.catching(&mut |this, first| {
            for index in first..this.monitors.len() {
                if this.monitors[index].monitor.follows_nodes() {
                    this.observations.running = Some(index);
                    this.monitors[index].observe_node(me, Earlier::Node(before), node, cause);
                }
            }
            this.observations.running = None;
        });
    }

    /// Shows trackers a node, which they compare with their last `views` of it. Each view has the index
    /// of its monitor. The caller catches panics.
    #[inline]
    pub(crate) fn observe_views(
        &mut self,
        me: NodeId,
        mut views: &mut [(usize, LastView)],
        node: &Node<P>,
        cause: Cause,
    ) {
        while let [(index, last), later @ ..] = views {
            self.observations.running = Some(*index);
            self.monitors[*index].observe_node(me, Earlier::View(last), node, cause);
            views = later;
        }
        self.observations.running = None;
    }

    /// Observes a step that has just happened, and then the events that its handler emitted.
    pub(crate) fn observe_step(&mut self, step: &Step<P>, node: &Node<P>, out: &Outbox<P>) {
        let me = step.node;
        let state = &node.state;
        match &step.act {
            Act::Input { client, input } => {
                self.observe(&Observed::Input { node: me, client: *client, input, state });
            }
            Act::Crash => self.observe(&Observed::Crash { node: me, state }),
            Act::Restart => self.observe(&Observed::Restart { node: me, wiped: false, state }),
            Act::Wiped => self.observe(&Observed::Restart { node: me, wiped: true, state }),
            Act::Deliver { .. }
            | Act::Drop { .. }
            | Act::Duplicate { .. }
            | Act::Timeout(_)
            | Act::Tick => {}
        }
        self.observe_events(me, node, out);
    }

    /// Observes the events that a handler emitted, in order.
    #[inline]
    pub(crate) fn observe_events(&mut self, me: NodeId, node: &Node<P>, out: &Outbox<P>) {
        for event in &out.events {
            self.observe(&Observed::Event { node: me, event, state: &node.state });
        }
    }

    /// Passes one observation to all monitors and goals.
    #[inline]
    pub(crate) fn observe(&mut self, observed: &Observed<'_, P>) {
        if !self.catches_panics {
            return self.observe_from(0, observed);
        }
        self.catching(&mut |this, first| this.observe_from(first, observed));
    }

    /// Calls `observe_from` with the index 0, and after each panic with the index after its monitor or goal.
    fn catching(&mut self, observe_from: &mut dyn FnMut(&mut Self, usize)) {
        let protocol: &dyn Any = self.protocol;
        let mut observe_all = || {
            let mut first = 0;
            while let Err(panicked) = try_user_code(|| observe_from(self, first)) {
                first = self.attribute_panic(&panicked) + 1;
            }
        };
        // A search also compares monitors, so a verdict must name their keys.
        match protocol.downcast_ref::<AnyProtocol>() {
            Some(protocol) => protocol.recording_keys(&mut observe_all),
            None => observe_all(),
        }
    }

    /// Passes an observation to the monitors and then the goals, starting at index `first`.
    #[inline]
    fn observe_from(&mut self, first: usize, observed: &Observed<'_, P>) {
        // An iterator costs several calls in an unoptimised crate.
        let (count, mut index) = (self.monitors.len(), first);
        while index < count {
            self.observations.running = Some(index);
            self.monitors[index].observe(observed);
            index += 1;
        }
        index -= count;
        while index < self.goals.len() {
            if let GoalCondition::Observed(reached) = &self.goals[index].condition
                && !(index < self.reached.len() && self.reached[index])
            {
                self.observations.running = Some(count + index);
                if reached(self.protocol, observed) {
                    self.observations.goals.push(index);
                }
            }
            index += 1;
        }
        self.observations.running = None;
    }

    /// Attributes a panic to the monitor or goal that was running, and returns its index. A panic
    /// in a monitor violates its invariant.
    pub(crate) fn attribute_panic(&mut self, panicked: &Panic) -> usize {
        let index = self.observations.running.take().expect("someone was seeing something");
        match self.monitors.get_mut(index) {
            Some(monitor) => monitor.violation = Some(Reason::of_check_panic(panicked.clone())),
            None => {
                let goal = &self.goals[index - self.monitors.len()];
                let panicked = panicked.clone().in_goal(goal.name);
                self.observations.panicked.get_or_insert(panicked);
            }
        }
        index
    }
}
