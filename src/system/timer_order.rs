//! The order that a node's own timers keep: one fires first if it was set no later than another, and
//! its longest delay is below the other's shortest.
//!
//! Safety must hold under every order, so a replay takes a timeout that breaks it. But liveness is not
//! checked after such a step.

use std::any::Any;
use std::sync::Arc;

use crate::protocol::{Act, Data, Delay, Node, NodeId, Nodes, Occurrence, Outbox, Panic, Protocol};
use crate::scenario::Scenario;
use crate::scenario::recovery::OrderUse;
use crate::system::SearchState;
use crate::system::starts::initial_step_count;
use crate::system::untyped::{AnyScenario, AnyState, AnyStep, Value};
use crate::util::lists::find_sorted;

/// When the pending timers of one node were set.
#[derive(Clone)]
pub(crate) struct TimerOrder<T> {
    /// Sorted by timer. Those that stand for faults or for work have no place in the order.
    pending: Vec<Pending<T>>,
    /// The number of steps that have changed a timer.
    changes: u64,
    /// The number of timeouts that have broken the order, in all lives of the node.
    early: u64,
    /// Whether a search stores it as a part of the state, and takes no timeout that breaks it.
    is_enforced: bool,
}

#[derive(Clone)]
struct Pending<T> {
    timer: T,
    delay: Delay,
    /// The value of [`TimerOrder::changes`] when it was set.
    set_at: u64,
    /// The timing assumptions that can hold it back.
    assumptions: Vec<usize>,
}

impl<T> Pending<T> {
    fn precedes(&self, other: &Pending<T>) -> bool {
        self.delay.most < other.delay.least
            && self.set_at <= other.set_at
            && self.assumptions.iter().all(|rule| other.assumptions.contains(rule))
    }
}

impl<T: Data> TimerOrder<T> {
    pub(crate) fn new(usage: OrderUse) -> Self {
        let is_enforced = usage == OrderUse::Enforced;
        TimerOrder { pending: Vec::new(), changes: 0, early: 0, is_enforced }
    }

    pub(crate) fn is_enforced(&self) -> bool {
        self.is_enforced
    }

    /// Returns the number of timeouts that have broken the order.
    pub(crate) fn early_timeouts(&self) -> u64 {
        self.early
    }

    /// Returns each pair of timers of which the first must fire before the second.
    pub(crate) fn pairs(&self) -> impl Iterator<Item = (&T, &T)> {
        self.pending.iter().flat_map(|first| {
            let later = self.pending.iter().filter(|second| first.precedes(second));
            later.map(|second| (&first.timer, &second.timer))
        })
    }

    /// Returns a timer that must fire before `timer`.
    fn predecessor(&self, timer: &T) -> Option<&T> {
        let own = &self.pending[self.find(timer).ok()?];
        self.pending.iter().find(|other| other.precedes(own)).map(|other| &other.timer)
    }

    fn find(&self, timer: &T) -> Result<usize, usize> {
        find_sorted(&self.pending, |pending| &pending.timer, timer)
    }

    /// Records a timeout, before the effects of its handler.
    pub(crate) fn fire(&mut self, timer: &T) {
        let Ok(index) = self.find(timer) else { return };
        let fired = self.pending.remove(index);
        let mut others = self.pending.as_slice();
        while let [other, later @ ..] = others
            && !other.precedes(&fired)
        {
            others = later;
        }
        self.early += u64::from(!others.is_empty());
    }

    /// Records the effects of a step, after which the node `is_up` or not.
    pub(crate) fn update<P: Protocol<Timer = T>>(
        &mut self,
        scenario: &Scenario<P>,
        is_up: bool,
        out: &Outbox<P>,
    ) {
        if !is_up {
            return self.pending.clear();
        }

        self.changes += 1;
        let mut changes = out.timers.as_slice();
        while let [(timer, delay), later @ ..] = changes {
            changes = later;
            match (self.find(timer), *delay) {
                (Ok(index), None) => drop(self.pending.remove(index)),
                (Ok(index), Some(delay)) => {
                    let pending = &mut self.pending[index];
                    (pending.delay, pending.set_at) = (delay, self.changes);
                }
                (Err(index), Some(delay))
                    if !scenario.is_fault_timer(timer) && !scenario.protocol.is_work(timer) =>
                {
                    let rules = 0..scenario.timing_assumptions.len();
                    let assumptions =
                        rules.filter(|it| scenario.is_held_back(*it, timer)).collect();
                    let (timer, set_at) = (timer.clone(), self.changes);
                    self.pending.insert(index, Pending { timer, delay, set_at, assumptions });
                }
                (Err(_), _) => {}
            }
        }
    }

    /// Erases the type of its timers.
    pub(crate) fn untyped(&self) -> TimerOrder<Value> {
        let erase = |Pending { timer, delay, set_at, assumptions }: Pending<T>| Pending {
            timer: Value::of(timer),
            delay,
            set_at,
            assumptions,
        };
        let TimerOrder { changes, early, is_enforced, .. } = *self;
        let pending = self.pending.iter().cloned().map(erase).collect();
        TimerOrder { pending, changes, early, is_enforced }
    }
}

/// The order in the state of a node, if it is tracked.
pub(crate) type TrackedOrder<T> = Option<Arc<TimerOrder<T>>>;

/// Returns the order in a state. Only a type-erased one has room for it.
fn order_in<P: Protocol>(state: &P::State) -> Option<&TimerOrder<P::Timer>> {
    let order: &dyn Any = (state as &dyn Any).downcast_ref::<AnyState>()?.order.as_deref()?;
    order.downcast_ref()
}

fn order_in_mut<P: Protocol>(state: &mut P::State) -> Option<&mut TrackedOrder<P::Timer>> {
    let order: &mut dyn Any = &mut (state as &mut dyn Any).downcast_mut::<AnyState>()?.order;
    order.downcast_mut()
}

impl<P: Protocol> Scenario<P> {
    /// Records the order of the timers of a node that has just started, if it is tracked.
    pub(crate) fn begin_order(&self, node: &mut Node<P>, out: &Outbox<P>) {
        if out.tracks_order
            && let Some(tracked) = order_in_mut::<P>(&mut node.state)
        {
            let mut order = TimerOrder::new(self.timer_order);
            order.update(self, true, out);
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
        let Some(mut order) = order_in_mut::<P>(&mut node.state).and_then(Option::take) else {
            return node.try_handle(&self.protocol, me, occurrence, out);
        };
        if let Occurrence::Timeout(timer) = &occurrence {
            Arc::make_mut(&mut order).fire(timer);
        }

        let result = node.try_handle(&self.protocol, me, occurrence, out);
        if !node.up || !out.timers.is_empty() {
            Arc::make_mut(&mut order).update(self, node.up, out);
        }
        *order_in_mut::<P>(&mut node.state).expect("it had an order") = Some(order);
        result
    }

    /// Whether this is a search that keeps the order, and another timer must fire before `timer`.
    pub(crate) fn is_out_of_order(&self, state: &P::State, timer: &P::Timer) -> bool {
        self.timer_order == OrderUse::Enforced
            && order_in::<P>(state).is_some_and(|order| order.predecessor(timer).is_some())
    }

    /// Whether a timeout has broken the order on the way to `nodes`.
    pub(crate) fn has_drifted(&self, nodes: &Nodes<P>) -> bool {
        let early = early_timeouts(nodes);
        early > 0 && self.timer_order == OrderUse::Observed && early > self.early_in_prefix()
    }

    /// Whether the order has been broken on the way to `nodes`, or restricts what happens next.
    pub(crate) fn depends_on_order(&self, nodes: &Nodes<P>) -> bool {
        let mut orders = nodes.iter().filter_map(|node| order_in::<P>(&node.state));
        orders.any(|order| order.pairs().next().is_some()) || self.has_drifted(nodes)
    }

    /// Returns how many timeouts of the prefix break the order. The scenario states that they happen.
    pub(crate) fn early_in_prefix(&self) -> u64 {
        let Some((_, prefix)) = &self.prefix else { return 0 };
        early_timeouts(&SearchState::after_trace(self, prefix).0.world.nodes)
    }
}

fn early_timeouts<P: Protocol>(nodes: &Nodes<P>) -> u64 {
    let orders = nodes.iter().filter_map(|node| order_in::<P>(&node.state));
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
    let scenario = &AnyScenario { timer_order: OrderUse::Enforced, ..scenario.clone() };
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
