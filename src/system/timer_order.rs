//! Tracks the [order](TimerOrder) of each node's timers along a trace.
//!
//! Safety must hold under every order, so a replay takes a timeout that breaks it. But liveness is not
//! checked after such a step.

use std::sync::Arc;

use crate::protocol::{Act, Node, NodeId, Nodes, Occurrence, Outbox, Panic, Protocol, TimerOrder};
use crate::scenario::{OrderUse, Scenario};
use crate::system::SearchState;
use crate::system::starts::initial_step_count;
use crate::system::untyped::{AnyScenario, AnyStep, Value};

impl<P: Protocol> Scenario<P> {
    /// Records the effects of a step in the `order` of its node, which then `is_up` or not.
    #[inline(always)]
    pub(crate) fn update_order(
        &self,
        order: &mut TimerOrder<P::Timer>,
        is_up: bool,
        out: &Outbox<P>,
    ) {
        order.update(is_up, &out.timers, |timer| {
            if self.is_fault_timer(timer) || self.protocol.is_work(timer) {
                return None;
            }
            let rules = 0..self.timing_assumptions.len();
            Some(rules.filter(|rule| self.is_held_back(*rule, timer)).collect())
        });
    }

    /// Records the order of the timers of a node that has just started, if it is tracked.
    pub(crate) fn begin_order(&self, node: &mut Node<P>, out: &Outbox<P>) {
        if out.tracks_order
            && let Some(tracked) = P::tracked_order_mut(&mut node.state)
        {
            let mut order = match self.variant.timer_order {
                OrderUse::Enforced => TimerOrder::enforced(),
                OrderUse::Observed | OrderUse::Ignored => TimerOrder::observed(),
            };
            self.update_order(&mut order, true, out);
            *tracked = Some(Arc::new(order));
        }
    }

    /// Like [`Node::try_handle`], but also tracks the order of the node's timers.
    pub(crate) fn handle_at(
        &self,
        (me, node): (NodeId, &mut Node<P>),
        occurrence: Occurrence<P>,
        out: &mut Outbox<P>,
    ) -> Result<(), Panic> {
        // A restart replaces the whole state.
        let Some(mut order) = P::tracked_order_mut(&mut node.state).and_then(Option::take) else {
            return node.try_handle(&self.protocol, me, occurrence, out);
        };
        if let Occurrence::Timeout(timer) = &occurrence {
            Arc::make_mut(&mut order).fire(timer);
        }

        let result = node.try_handle(&self.protocol, me, occurrence, out);
        if !node.up || !out.timers.is_empty() {
            self.update_order(Arc::make_mut(&mut order), node.up, out);
        }
        *P::tracked_order_mut(&mut node.state).expect("it had an order") = Some(order);
        result
    }

    /// Whether this is a search that keeps the order, and another timer must fire before `timer`.
    pub(crate) fn is_out_of_order(&self, state: &P::State, timer: &P::Timer) -> bool {
        self.variant.timer_order == OrderUse::Enforced
            && P::tracked_order(state).is_some_and(|order| order.predecessor(timer).is_some())
    }

    /// Whether a timeout has broken the order on the way to `nodes`.
    pub(crate) fn has_drifted(&self, nodes: &Nodes<P>) -> bool {
        let early = early_timeouts(nodes);
        early > 0
            && self.variant.timer_order == OrderUse::Observed
            && early > self.early_in_prefix()
    }

    /// Whether the order has been broken on the way to `nodes`, or restricts what happens next.
    pub(crate) fn depends_on_order(&self, nodes: &Nodes<P>) -> bool {
        let mut orders = nodes.iter().filter_map(|node| P::tracked_order(&node.state));
        orders.any(|order| order.pairs().next().is_some()) || self.has_drifted(nodes)
    }

    /// Returns how many timeouts of the prefix break the order. The scenario states that they happen.
    pub(crate) fn early_in_prefix(&self) -> u64 {
        let Some((_, prefix)) = &self.prefix else { return 0 };
        early_timeouts(&SearchState::after_trace(self, prefix).0.world.nodes)
    }
}

fn early_timeouts<P: Protocol>(nodes: &Nodes<P>) -> u64 {
    let orders = nodes.iter().filter_map(|node| P::tracked_order(&node.state));
    orders.map(TimerOrder::early_timeouts).sum()
}

/// A timeout that breaks the order.
pub(crate) struct EarlyTimeout {
    pub(crate) node: NodeId,
    pub(crate) timer: Value,
    /// A timer that is due before it.
    pub(crate) overtaken: Value,
}

/// Returns the first timeout of a trace that breaks the order.
pub(crate) fn first_out_of_order(
    scenario: &AnyScenario,
    trace: &[AnyStep],
) -> Option<EarlyTimeout> {
    let is_timeout = |step: &AnyStep| matches!(step.act, Act::Timeout(_));
    let last = trace.iter().rposition(is_timeout).filter(|_| scenario.has_model_timers())?;
    let scenario = &scenario.with_timer_order(OrderUse::Enforced);
    let (start, steps) = trace[..=last].split_at(initial_step_count(trace));
    let (mut state, _) = SearchState::after_trace(scenario, start);

    let mut out = scenario.outbox();
    for step in steps {
        let order = state.world.nodes.get(step.node.index())?.state.order.as_ref()?;
        if let Act::Timeout(timer) = &step.act
            && let Some(overtaken) = order.predecessor(timer).cloned()
        {
            return Some(EarlyTimeout { node: step.node, timer: timer.clone(), overtaken });
        }
        // A nondeterministic handler need not repeat.
        state.world.possible(scenario, step).ok()?;
        state.take(scenario, step, &mut out);
    }
    None
}
