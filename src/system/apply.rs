//! The semantics of a step: when it is enabled, and how it changes nodes and messages in flight.
//!
//! These methods of `World` are the reference implementation. Tests compare every faster engine
//! with them.

use std::sync::Arc;

use crate::protocol::{
    Act, Chooser, Envelope, InFlightRef, Node, NodeId, Occurrence, Outbox, Panic, Protocol, Shared,
    Step, World,
};
use crate::scenario::Scenario;
use crate::scenario::StepRules;
use crate::scenario::connections::Buffers;
use crate::system::disabled::{Disabled, ImpossibleStep};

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
    ) -> Result<World<P>, (NodeId, Panic)> {
        let mut world = World {
            nodes: Vec::with_capacity(scenario.nodes),
            mail: scenario.node_ids().map(|_| Arc::default()).collect(),
        };
        for me in scenario.node_ids() {
            out.choices.chooser = Chooser::Script(choices(me));
            let mut node = Node::try_init(&scenario.protocol, me, scenario.initial_clock(me), out)
                .map_err(|panicked| (me, panicked))?;
            scenario.begin_order(&mut node, out);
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
    pub fn possible(&self, scenario: &Scenario<P>, step: &Step<P>) -> Result<(), ImpossibleStep> {
        self.check_enabled(scenario, step)
            .map_err(|why| ImpossibleStep(why.describe(scenario, self, step.node)))
    }

    fn check_enabled<'a>(
        &'a self,
        scenario: &Scenario<P>,
        step: &'a Step<P>,
    ) -> Result<(), Disabled<'a, P>> {
        let me = step.node;
        let node = self.nodes.get(me.index()).ok_or(Disabled::NoSuchNode)?;
        let in_mailbox = |from: NodeId, message: &'a P::Message| {
            let sent = self.mail[me.index()].get_deliverable(scenario.links, from, message);
            sent.ok_or(Disabled::NotDeliverable { from, message })
        };

        match &step.act {
            Act::Deliver { from, message } => {
                ensure(node.up, Disabled::Down)?;
                let message = in_mailbox(*from, message)?;
                let can_receive = node.can_receive(&scenario.protocol, me, *from, message);
                ensure(can_receive, Disabled::Deferred { from: *from, message })
            }
            Act::Drop { from, message } => {
                ensure(!(node.up && scenario.lost_only_when_down), Disabled::NoLossWhileUp)?;
                in_mailbox(*from, message).map(drop)
            }
            Act::Duplicate { from, message } => in_mailbox(*from, message).map(drop),
            Act::Timeout(timer) => self.check_timeout(scenario, step, timer),
            Act::Input { input, .. } => {
                ensure(node.up, Disabled::Down)?;
                let is_allowed = scenario.variant.step_rules == StepRules::None
                    || scenario.guards_allow(self, me, input);
                ensure(is_allowed, Disabled::InputGuarded(input))?;
                ensure(node.accepts(&scenario.protocol, me, input), Disabled::InputRefused(input))
            }
            Act::Tick => {
                ensure(node.clock.is_some(), Disabled::NoClock)?;
                let is_allowed =
                    scenario.variant.step_rules != StepRules::All || self.may_tick(scenario, me);
                ensure(is_allowed, Disabled::MaxSkew)
            }
            Act::Crash => {
                ensure(scenario.can_crash(me), Disabled::MayNotCrash)?;
                ensure(node.up, Disabled::Down)
            }
            Act::Restart | Act::Wiped => ensure(!node.up, Disabled::Up),
        }
    }

    /// Checks whether `step`, in which `timer` fires, is enabled.
    fn check_timeout<'a>(
        &self,
        scenario: &Scenario<P>,
        step: &Step<P>,
        timer: &'a P::Timer,
    ) -> Result<(), Disabled<'a, P>> {
        let me = step.node;
        let node = &self.nodes[me.index()];
        let is_optional = || {
            !step.choices.is_empty()
                && scenario.protocol.runtime().optional_timers(&node.state).contains(timer)
        };
        ensure(node.up && (node.has_set(timer) || is_optional()), Disabled::TimerNotSet(timer))?;

        // The faults of connections are timers too, but depend on more than their own node.
        if let Some((fault, peer)) = scenario.connection_fault(timer) {
            let from_peer = self.mail[me.index()].messages().filter(|(from, _)| *from == peer);
            let segments = from_peer.map(|(_, segment)| segment);
            let has_effect = scenario.admits_fault(&node.state, (fault, peer), segments);
            ensure(has_effect, Disabled::FaultWithoutEffect(timer))?;
        }
        ensure(self.peer_allows(scenario, timer), Disabled::WrongPeerState(timer))?;

        match self.blocking_assumption(scenario, me, timer) {
            Some(assumption) if scenario.variant.step_rules != StepRules::None => {
                Err(Disabled::HeldBack { timer, assumption })
            }
            Some(_) | None => Ok(()),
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
        let assumptions = &scenario.timing_assumptions;
        let blocks = |&rule: &usize| {
            scenario.is_held_back(rule, timer)
                && (self.awaits_in_flight(scenario, (rule, me), |node| node.up)
                    || self.awaits_buffered(scenario, rule, me, Buffers::Unread))
        };
        (0..assumptions.len()).find(blocks).map(|rule| assumptions[rule].description)
    }

    /// Returns whether a timing assumption keeps a timer from firing before faults stop.
    pub(crate) fn holds_back(&self, scenario: &Scenario<P>, me: NodeId, timer: &P::Timer) -> bool {
        self.blocking_assumption(scenario, me, timer).is_some()
            || (0..scenario.timing_assumptions.len()).any(|rule| {
                self.awaits_buffered(scenario, rule, me, Buffers::All)
                    && scenario.is_held_back(rule, timer)
            })
    }

    /// Returns whether a timer of a stall of format 1 waits for a message to a node that is down.
    pub(crate) fn awaited_a_down_node(
        &self,
        scenario: &Scenario<P>,
        me: NodeId,
        timer: &P::Timer,
    ) -> bool {
        let may_return = scenario.faults.restarts > 0 || scenario.faults.wipes > 0;
        (may_return || !scenario.has_revised_tcp())
            && (0..scenario.timing_assumptions.len()).any(|rule| {
                scenario.is_held_back(rule, timer)
                    && self.awaits_in_flight(scenario, (rule, me), |node| !node.up)
            })
    }

    /// Returns whether the timing assumption at index `rule` makes `me` wait for a message in
    /// flight to a node that `counts`.
    fn awaits_in_flight(
        &self,
        scenario: &Scenario<P>,
        (rule, me): (usize, NodeId),
        counts: impl Fn(&Node<P>) -> bool,
    ) -> bool {
        self.mail.iter().enumerate().filter(|(to, _)| counts(&self.nodes[*to])).any(
            |(to, mailbox)| {
                mailbox.envelopes().iter().any(|Envelope { from, message }| {
                    let in_flight = InFlightRef { from: *from, to: NodeId::at(to), message };
                    scenario.awaits(rule, me, &in_flight)
                })
            },
        )
    }

    /// Like [`Self::awaits_in_flight`], for the messages in the buffers of connections.
    fn awaits_buffered(
        &self,
        scenario: &Scenario<P>,
        rule: usize,
        me: NodeId,
        buffers: Buffers,
    ) -> bool {
        let mut nodes = scenario.node_ids().zip(&self.nodes);
        scenario.has_tcp()
            && nodes.any(|(owner, node)| {
                scenario.awaits_buffered((rule, me), (owner, &node.state), buffers)
            })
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
    ) -> Result<(), Panic> {
        let me = step.node;
        let index = me.index();
        let links = scenario.links;

        // A loss or a duplication changes only the mailbox.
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

        // The handler gets the value that was sent. The step's own copy only compares equal to it.
        if let Occurrence::Message { from, message } = &mut occurrence {
            let mailbox = Arc::make_mut(&mut self.mail[index]);
            let sent = mailbox.get_deliverable(links, *from, message).cloned();
            *message = sent.expect("only possible steps are applied");
            mailbox.take(links, *from, message);
        }

        let node = self.nodes[index].make_mut();
        if scenario.reads_backlog(&step.act) {
            scenario.record_backlog(me, node, self.mail[index].messages());
        }
        scenario.handle_at((me, node), occurrence, out)?;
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
    #[doc(alias = "quiescent")]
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

fn ensure<E>(holds: bool, error: E) -> Result<(), E> {
    if holds { Ok(()) } else { Err(error) }
}
