//! The semantics of a step: when it is enabled, and how it changes nodes and messages in flight.
//!
//! These methods of `World` are the reference implementation. Tests compare every faster engine
//! with them.

use std::sync::Arc;

use crate::protocol::{
    Act, Chooser, Envelope, InFlightRef, Node, NodeId, Occurrence, Outbox, Panicked, Protocol,
    Shared, Step, World,
};
use crate::scenario::Scenario;
use crate::scenario::connections::Buffers;
use crate::util::words::pluralize;

impl<P: Protocol> World<P> {
    /// Returns an initial global state by starting every node in order.
    ///
    /// `choices` gives the choices that each node makes as it starts. `on_start` is called with each
    /// started node and its outbox.
    pub(crate) fn initial(
        scenario: &Scenario<P>,
        choices: impl Fn(NodeId) -> Vec<u32>,
        out: &mut Outbox<P>,
        mut on_start: impl FnMut(NodeId, &Node<P>, &mut Outbox<P>),
    ) -> Result<World<P>, (NodeId, Panicked)> {
        let mut world = World {
            nodes: Vec::with_capacity(scenario.nodes),
            mail: scenario.node_ids().map(|_| Arc::default()).collect(),
        };
        for me in scenario.node_ids() {
            out.choices.chooser = Chooser::Script(choices(me));
            let node = Node::try_init(&scenario.protocol, me, scenario.initial_clock(me), out)
                .map_err(|panicked| (me, panicked))?;
            on_start(me, &node, out);
            world.nodes.push(Shared::new(node));
            world.enqueue(scenario, me, out);
        }
        Ok(world)
    }

    /// Checks whether `step` is enabled in this state, ignoring fault budgets.
    ///
    /// # Errors
    /// Returns the reason why the step cannot happen.
    #[doc(alias = "enabled")]
    pub fn possible(&self, scenario: &Scenario<P>, step: &Step<P>) -> Result<(), String> {
        let me = step.node;
        let Some(node) = self.nodes.get(me.index()) else {
            return Err(format!("the cluster has no {me}: it ends at n{}", self.nodes.len() - 1));
        };
        let up = || ensure(node.up, || format!("{me} is down"));
        let in_mailbox = |from: NodeId, message: &P::Message| {
            self.mail[me.index()].get_deliverable(scenario.links, from, message).ok_or_else(|| {
                format!("{message:?} from {from} is not in {me}'s mailbox, ready to arrive")
            })
        };
        match &step.act {
            Act::Deliver { from, message } => {
                up()?;
                let message = in_mailbox(*from, message)?;
                if node.can_receive(&scenario.protocol, me, *from, message) {
                    Ok(())
                } else {
                    Err(format!("{me} defers {message:?} from {from} now"))
                }
            }
            Act::Drop { from, message } => {
                ensure(!(node.up && scenario.lost_only_when_down), || {
                    format!("{me} is up, and messages are lost only at nodes that are down")
                })?;
                in_mailbox(*from, message).map(drop)
            }
            Act::Duplicate { from, message } => in_mailbox(*from, message).map(drop),
            Act::Timeout(timer) => {
                let is_optional = || {
                    !step.choices.is_empty()
                        && scenario.protocol.runtime().optional_timers(&node.state).contains(timer)
                };
                ensure(node.up && (node.has_set(timer) || is_optional()), || {
                    // If the timer's meaning depends on the state, its name alone is not
                    // informative.
                    let by_state = node.up && scenario.protocol.action(timer).is_none();
                    match by_state.then(|| scenario.protocol.action_at(&node.state, timer)) {
                        Some(Some(action)) => format!("{timer:?} is not set at {me}: {action}"),
                        _ => format!("{timer:?} is not set at {me}"),
                    }
                })?;
                if let Some((fault, peer)) = scenario.connection_fault(timer) {
                    let segments =
                        self.mail[me.index()].messages().filter(|(from, _)| *from == peer);
                    let segments = segments.map(|(_, segment)| segment);
                    ensure(scenario.admits_fault(&node.state, (fault, peer), segments), || {
                        format!("{timer:?} would affect no message in flight to {me}")
                    })?;
                }
                ensure(self.peer_allows(scenario, timer), || {
                    let state = if scenario.is_fault_timer(timer) { "up" } else { "down" };
                    format!("{timer:?} cannot happen at {me}, because the peer is {state}")
                })?;
                match self.blocking_assumption(scenario, me, timer) {
                    Some(assumption) => {
                        Err(format!("{timer:?} is held back at {me}: {assumption}"))
                    }
                    None => Ok(()),
                }
            }
            Act::Input { input, .. } => {
                up()?;
                ensure(scenario.guard_allows(self, me, input), || {
                    format!("{input:?} is not offered at {me} now")
                })?;
                ensure(node.accepts(&scenario.protocol, me, input), || {
                    format!("{me} does not accept {input:?} now")
                })
            }
            Act::Tick => {
                ensure(node.clock.is_some(), || format!("{me} has no clock"))?;
                ensure(self.may_tick(scenario, me), || {
                    let skew = pluralize(scenario.clocks.apart, "tick");
                    format!(
                        "{me}'s clock is {skew} ahead of the slowest, which is the assumed maximum"
                    )
                })
            }
            Act::Crash => {
                ensure(scenario.can_crash(me), || format!("{me} may not crash in this scenario"))?;
                up()
            }
            Act::Restart | Act::Wiped => ensure(!node.up, || format!("{me} is up")),
        }
    }

    /// Returns the description of the timing assumption that keeps `timer` from firing at node
    /// `me`, if there is one.
    pub(crate) fn blocking_assumption(
        &self,
        scenario: &Scenario<P>,
        me: NodeId,
        timer: &P::Timer,
    ) -> Option<&'static str> {
        let rules =
            (0..scenario.patience.len()).filter(|&rule| scenario.rules().is_held_back(rule, timer));
        rules
            .into_iter()
            .find(|&rule| {
                self.mail.iter().enumerate().any(|(to, mailbox)| {
                    mailbox.envelopes().iter().any(|envelope| {
                        let to = NodeId::at(to);
                        let flight =
                            InFlightRef { from: envelope.from, to, message: &envelope.message };
                        scenario.rules().awaits(rule, me, &flight)
                    })
                }) || self.awaits_buffered(scenario, (rule, me), Buffers::Unread)
            })
            .map(|rule| scenario.patience[rule].sentence)
    }

    /// Returns whether a timing assumption keeps a timer from firing before faults stop.
    pub(crate) fn holds_back(&self, scenario: &Scenario<P>, me: NodeId, timer: &P::Timer) -> bool {
        self.blocking_assumption(scenario, me, timer).is_some()
            || (0..scenario.patience.len()).any(|rule| {
                self.awaits_buffered(scenario, (rule, me), Buffers::All)
                    && scenario.rules().is_held_back(rule, timer)
            })
    }

    fn awaits_buffered(&self, scenario: &Scenario<P>, rule: (usize, NodeId), of: Buffers) -> bool {
        let mut nodes = scenario.node_ids().zip(&self.nodes);
        scenario.has_tcp()
            && nodes.any(|(owner, node)| scenario.awaits_buffered(rule, (owner, &node.state), of))
    }

    /// Returns `false` if `timer` is a step of a connection that needs its peer to be up or down, and
    /// it is not.
    pub(crate) fn peer_allows(&self, scenario: &Scenario<P>, timer: &P::Timer) -> bool {
        scenario.required_peer(timer).is_none_or(|(peer, is_up)| self.nodes[peer].up == is_up)
    }

    /// Returns whether a node's clock may advance. The bound on clock skew is an assumption about
    /// the system, not a budget.
    pub(crate) fn may_tick(&self, scenario: &Scenario<P>, me: NodeId) -> bool {
        let Some(now) = self.nodes[me.index()].clock else { return false };
        let others = self.nodes.iter().enumerate().filter(|(index, _)| *index != me.index());
        let slowest = others.filter_map(|(_, node)| node.clock).min();
        slowest.is_none_or(|slowest| now < slowest.saturating_add(scenario.clocks.apart))
    }

    /// Applies an enabled step. The handler's output is left in `out`.
    pub(crate) fn apply(
        &mut self,
        scenario: &Scenario<P>,
        step: &Step<P>,
        out: &mut Outbox<P>,
    ) -> Result<(), Panicked> {
        let me = step.node;
        let index = me.index();
        let links = scenario.links;
        let Some(mut occurrence) = step.act.occurrence() else {
            out.reset(me, None);
            let mailbox = Arc::make_mut(&mut self.mail[index]);
            match &step.act {
                Act::Drop { from, message } => mailbox.take(links, *from, message),
                Act::Duplicate { from, message } => mailbox.duplicate(links, *from, message),
                act => unreachable!("{act} happens to its node"),
            };
            return Ok(());
        };
        if let Occurrence::Message { from, message } = &mut occurrence {
            let mailbox = Arc::make_mut(&mut self.mail[index]);
            let sent = mailbox.get_deliverable(links, *from, message).cloned();
            *message = sent.expect("only possible steps are applied");
            mailbox.take(links, *from, message);
        }
        let node = self.nodes[index].make_mut();
        node.try_handle(&scenario.protocol, me, occurrence, out)?;
        self.enqueue(scenario, me, out);
        Ok(())
    }

    /// Puts the messages that a handler sent into their receivers' mailboxes, in order.
    pub(super) fn enqueue(&mut self, scenario: &Scenario<P>, me: NodeId, out: &Outbox<P>) {
        for (to, message) in &out.sends {
            let mailbox = &mut self.mail[to.index()];
            Arc::make_mut(mailbox).insert(scenario.links, me, message.clone());
        }
    }

    /// Returns whether the system is quiescent: no message is in flight to a node that is up.
    /// [Deferred](Protocol::defers) messages count as in flight.
    #[doc(alias = "quiescent", alias = "is_quiet")]
    pub fn is_quiescent(&self) -> bool {
        self.nodes.iter().zip(&self.mail).all(|(node, mailbox)| !node.up || mailbox.is_empty())
    }

    /// Returns whether no node has work left, and every message to a node that is up is deferred.
    pub(crate) fn is_idle(&self, scenario: &Scenario<P>) -> bool {
        scenario.node_ids().zip(self.nodes.iter().zip(&self.mail)).all(|(me, (node, mailbox))| {
            let can_receive = |envelope: &Envelope<P::Message>| {
                node.can_receive(&scenario.protocol, me, envelope.from, &envelope.message)
            };
            !mailbox.deliverable(scenario.links).any(can_receive)
                && !node.is_working(&scenario.protocol)
                && !scenario.can_overtake(node, mailbox.envelopes().iter())
        })
    }
}

/// Turns a condition into a result, building the error message only on failure.
fn ensure(holds: bool, error: impl FnOnce() -> String) -> Result<(), String> {
    if holds { Ok(()) } else { Err(error()) }
}
