//! Connections in a scenario.

use std::sync::Arc;

use crate::protocol::connections::Segment;
use crate::protocol::connections::{
    ConnectionFault, ConnectionTimer, ConnectionWork, WithConnections,
};
use crate::protocol::{
    Act, Connections, Envelope, InFlightRef, Links, Mailbox, Node, NodeId, Protocol, World,
};
use crate::scenario::InvalidScenario;
use crate::scenario::invariant::nodes_in;
use crate::scenario::{Faults, Scenario, TimerBound, TimerRule, Timers};

/// The name of the timer rule that is the budget of resets.
const RESETS: &str = "connection resets";

/// The buffers of sockets whose messages hold timers back.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Buffers {
    /// After faults stop, a message that waits for a handshake may never be sent.
    Unread,
    All,
}

fn method_name(is_tcp: bool) -> &'static str {
    if is_tcp { "with_tcp" } else { "with_connections" }
}

/// # Connections
impl<P: Protocol> Scenario<P> {
    /// Runs the protocol over TCP connections, with a budget of `resets`.
    ///
    /// The first send to a peer opens a connection, which delivers in order, without loss or
    /// duplicates. A reset or a crash loses a suffix of the messages in each direction. A node learns
    /// of the end in [`Protocol::on_disconnect`], but perhaps not until it sends again, and perhaps
    /// after it has handled messages of the next connection. A send to a node that is down or cut off
    /// can fail. The [module](crate::connections) has the exact rules.
    ///
    /// Simulation injects any number of resets unless `resets` is 0. [`Faults::ANY`] also removes the
    /// limit in exploration.
    ///
    /// This replaces [`links`](Scenario::links). Call it last, so that invariants, goals, constraints,
    /// input guards and timer bounds can use the protocol's own types.
    ///
    /// For an example, see [`links`](Scenario::links).
    ///
    /// # Panics
    /// If the scenario has Byzantine nodes or connections, or checks a transition system, an async
    /// service or a real program. Also if its simulation generates requests: add those after this call.
    #[doc(alias("reset", "sockets"))]
    #[track_caller]
    pub fn with_tcp(self, resets: u16) -> Scenario<WithConnections<P>> {
        self.connected(resets, true)
    }

    /// Like [`with_tcp`](Scenario::with_tcp), for a transport that has keep-alives, and that ends the
    /// old session before it starts the next. **A pass does not carry over to plain TCP.** The
    /// [module](crate::connections#the-rules-of-with_connections) lists the differences.
    ///
    /// # Panics
    /// As `with_tcp` does.
    #[track_caller]
    pub fn with_connections(self, resets: u16) -> Scenario<WithConnections<P>> {
        self.connected(resets, false)
    }

    #[track_caller]
    fn connected(self, resets: u16, is_tcp: bool) -> Scenario<WithConnections<P>> {
        let method = method_name(is_tcp);
        let protocol = &self.protocol;
        let conflicts = [
            (protocol.connections().is_some(), "the scenario already has them"),
            (protocol.byzantine_nodes().is_some(), "a Byzantine node's messages use no link"),
            (protocol.as_transitions().is_some(), "a transition system has no messages"),
            (self.runtime_kind().is_programs(), "real programs bring their own network"),
            (
                protocol.runtime().scheduled_like(protocol).is_some(),
                "an async service has no handler for the end of one: keep the default, \
                 `Links::Unordered`, whose runs include those of TCP",
            ),
        ];
        if let Some((_, why)) = conflicts.iter().find(|(applies, _)| *applies) {
            panic!("`{method}` cannot add connections, because {why}");
        }

        let wrap = |inner| WithConnections::new(inner, is_tcp);
        let mut scenario =
            self.wrapped((method, "connections"), wrap, inner_world, |segment| segment.message());
        scenario.links = Links::Fifo;
        scenario.timers.push(TimerRule {
            name: RESETS.to_string(),
            of: Timers::<WithConnections<P>>::Like(|timer| {
                use ConnectionTimer::{Reset, ResetClosed, TimedOut};
                matches!(timer, Reset(_) | ResetClosed(_) | TimedOut(_))
            }),
            firing: if resets == Faults::ANY { TimerBound::Any } else { TimerBound::Times(resets) },
        });
        scenario
    }

    pub(crate) fn has_connections(&self) -> bool {
        self.protocol.connections().is_some()
    }

    /// Whether the scenario has connections with the rules of `with_tcp`.
    pub(crate) fn has_tcp(&self) -> bool {
        self.protocol.connections().is_some_and(|connections| connections.is_tcp())
    }

    /// Whether it has those rules, and not their first revision, which a saved file may have.
    pub(crate) fn has_revised_tcp(&self) -> bool {
        self.protocol.connections().is_some_and(|connections| connections.is_revised())
    }

    /// Whether a step begins with [`record_backlog`](Self::record_backlog).
    pub(crate) fn reads_backlog(&self, act: &Act<P>) -> bool {
        matches!(act, Act::Crash | Act::Restart | Act::Wiped) && self.has_revised_tcp()
    }

    /// Shows node `me` the sender and the content of each segment in flight to it.
    pub(crate) fn record_backlog<'m>(
        &self,
        me: NodeId,
        node: &mut Node<P>,
        mailbox: impl Iterator<Item = (NodeId, &'m P::Message)>,
    ) {
        let connections = self.connections();
        let outlines = Vec::from_iter(mailbox.map(|(from, it)| (from, connections.outline(it))));
        connections.record_backlog(me, &mut node.state, &outlines);
    }

    /// Returns the connections of a scenario that has them.
    pub(crate) fn connections(&self) -> &dyn Connections<P> {
        self.protocol.connections().expect("it has connections")
    }

    /// Returns the name of the method that has added the connections.
    pub(crate) fn connections_method(&self) -> &'static str {
        method_name(self.has_tcp())
    }

    /// Returns the budget of resets, if that is what `rule` is.
    pub(crate) fn reset_budget(&self, rule: &TimerRule<P>) -> Option<u16> {
        (self.has_connections() && rule.name == RESETS).then_some(match rule.firing {
            TimerBound::Times(resets) => resets,
            TimerBound::Any | TimerBound::Turns(_) => Faults::ANY,
        })
    }

    /// Whether the scenario has connections, and a budget that lets them be reset.
    pub(super) fn allows_resets(&self) -> bool {
        self.has_connections() && self.timers.iter().all(|rule| self.reset_budget(rule) != Some(0))
    }

    /// Returns the fault of a connection that `timer` stands for, and the peer.
    pub(crate) fn connection_fault(&self, timer: &P::Timer) -> Option<(ConnectionFault, NodeId)> {
        self.protocol.connections()?.fault_in(timer)
    }

    /// Returns the peer on which it depends whether `timer` can fire, and whether that must be up.
    pub(crate) fn required_peer(&self, timer: &P::Timer) -> Option<(NodeId, bool)> {
        let connections = self.protocol.connections()?;
        match (connections.fault_in(timer), connections.work_in(timer)) {
            (Some((ConnectionFault::PeerDown | ConnectionFault::Refused, peer)), _) => {
                Some((peer, false))
            }
            (_, Some((ConnectionWork::Connect, peer))) => Some((peer, true)),
            _ => None,
        }
    }

    /// Whether `timer` is a refused connection. No budget limits those.
    pub(crate) fn is_refusal(&self, timer: &P::Timer) -> bool {
        matches!(self.connection_fault(timer), Some((ConnectionFault::Refused, _)))
    }

    /// Whether `timer` fails a send to a peer that stays unreachable, so that it fires even after
    /// faults stop.
    pub(crate) fn is_certain_failure(&self, state: &P::State, timer: &P::Timer) -> bool {
        self.connection_fault(timer).is_some_and(|(fault, peer)| {
            matches!(fault, ConnectionFault::Refused | ConnectionFault::TimedOut)
                && self.connections().status(state, peer).has_outage
        })
    }

    /// Whether the timing assumption `rule` makes the timers of `me` wait for a message in these
    /// `buffers` of a node.
    pub(crate) fn awaits_buffered(
        &self,
        (rule, me): (usize, NodeId),
        (owner, state): (NodeId, &P::State),
        buffers: Buffers,
    ) -> bool {
        let Some(connections) = self.protocol.connections() else { return false };
        connections.buffered(owner, state).iter().any(|&(from, to, ref message)| {
            // A node that reconnects at once would hold the timers back for the whole outage.
            (to == owner || buffers == Buffers::All && !connections.status(state, to).is_retrying)
                && self.awaits(rule, me, &InFlightRef { from, to, message })
        })
    }

    /// Whether the segments that are in flight from `peer`, in order, let a fault happen at a node.
    pub(crate) fn admits_fault<'m>(
        &self,
        state: &P::State,
        fault: (ConnectionFault, NodeId),
        segments: impl Iterator<Item = &'m P::Message>,
    ) -> bool {
        let Some(connections) = self.protocol.connections() else { return false };
        self.admits_fault_with(state, fault, &mut segments.map(|it| connections.outline(it)))
    }

    /// Like [`admits_fault`](Self::admits_fault), given the segments without their messages.
    pub(crate) fn admits_fault_with(
        &self,
        state: &P::State,
        fault: (ConnectionFault, NodeId),
        segments: &mut dyn Iterator<Item = Segment<()>>,
    ) -> bool {
        let connections = self.connections();
        // What is on the link would arrive after a restart, so it cannot be refused.
        if fault.0 == ConnectionFault::Refused && self.restarts_down_nodes() {
            return connections.status(state, fault.1).is_connecting;
        }
        connections.admits(state, fault, segments)
    }

    /// Returns the step by which a node gets past the first of the `segments` from `peer`, if it defers
    /// that: a later connection overtakes it, or the connection is lost because a send has failed.
    pub(crate) fn bypass<'m>(
        &self,
        node: &Node<P>,
        peer: NodeId,
        segments: impl Iterator<Item = &'m P::Message> + Clone,
    ) -> Option<ConnectionFault> {
        let connections = self.protocol.connections()?;
        let is_enabled =
            |fault| node.up && self.admits_fault(&node.state, (fault, peer), segments.clone());
        let has_failed = connections.is_revised()
            && segments.clone().any(|it| connections.outline(it).is_rejection());
        if has_failed && is_enabled(ConnectionFault::LoseRest) {
            return Some(ConnectionFault::LoseRest);
        }
        is_enabled(ConnectionFault::Linger).then_some(ConnectionFault::Linger)
    }

    /// Whether a node can [bypass](Self::bypass) the next message in its `mailbox`. It then
    /// has something to read, even if it defers that message.
    pub(crate) fn can_overtake<'m>(
        &self,
        node: &Node<P>,
        mailbox: impl Iterator<Item = &'m Envelope<P::Message>> + Clone,
    ) -> bool {
        node.up
            && self.has_tcp()
            && self.node_ids().any(|peer| {
                let segments = mailbox.clone().filter(|it| it.from == peer).map(|it| &it.message);
                self.bypass(node, peer, segments)
                    .is_some_and(|fault| node.has_set(&self.connections().fault_timer(fault, peer)))
            })
    }

    /// Whether a search fires a timer that is set at `me`, as far as its connections and the order of
    /// its timers decide that.
    /// `mailbox` yields the sender and the content of each message in flight to `me`.
    pub(crate) fn offers_timer<'m>(
        &self,
        (me, state): (NodeId, &P::State),
        timer: &P::Timer,
        mailbox: impl Iterator<Item = (NodeId, &'m P::Message)>,
    ) -> bool {
        if self.is_out_of_order(state, timer) {
            return false;
        }
        self.connection_fault(timer).is_none_or(|(fault, peer)| {
            let is_useful = match fault {
                ConnectionFault::Accept => self.has_crash_for(me) && self.can_crash(me),
                // Until faults stop, the crash itself ends a connection, and a reset stands for a cut.
                ConnectionFault::Refused => self.connections().status(state, peer).is_connecting,
                ConnectionFault::TimedOut => false,
                _ => true,
            };
            let segments = mailbox.filter_map(|(from, segment)| (from == peer).then_some(segment));
            is_useful && self.admits_fault(state, (fault, peer), segments)
        })
    }

    /// Rejects the settings that contradict connections.
    pub(super) fn check_connections(&self) -> Result<(), String> {
        if !self.has_connections() {
            return Ok(());
        }
        let despite_loss = self.invariants.iter().any(|invariant| invariant.is_despite_loss());
        let conflicts = [
            (self.links != Links::Fifo, "`links`"),
            (self.faults.drops > 0, "`drops` from the faults"),
            (self.faults.duplicates > 0, "`duplicates` from the faults"),
            (self.lost_only_when_down, "`lost_only_when_down`"),
            (despite_loss, "`despite_loss`"),
        ];
        conflicts.iter().find(|(applies, _)| *applies).map_or(Ok(()), |(_, setting)| {
            Err(format!(
                "a connection delivers in order, and loses messages only at a reset or a crash: \
                 remove {setting}, and pass the number of resets to `{}`",
                self.connections_method()
            ))
        })
    }

    /// Returns an error that names the `work` if the scenario has connections.
    pub(crate) fn refuse_connections(&self, work: &str) -> Result<(), InvalidScenario> {
        if self.has_connections() {
            return Err(InvalidScenario(format!(
                "{work} cannot be combined with `{}`, because a real program does not show the \
                 steps of its connections: use `Links::Unordered` with `drops`, whose runs include \
                 those of TCP",
                self.connections_method()
            )));
        }
        Ok(())
    }
}

/// Returns what to do with a file whose steps do not load, if the reason is that only one of it and the
/// `current` protocol has connections. `saved` is the file's protocol, as JSON.
#[inline]
pub(crate) fn advice_on_other_links(saved: &str, current: &impl Protocol) -> Option<String> {
    // Without a brace, serde would also take a list of one item for the wrapper.
    let had_connections = saved.starts_with('{')
        && serde_json::from_str::<WithConnections<serde::de::IgnoredAny>>(saved).is_ok();
    let difference = match (had_connections, current.connections()) {
        (false, Some(it)) => {
            format!("without connections, and the scenario calls `{}`", method_name(it.is_tcp()))
        }
        (true, None) => "with connections, and the scenario has none".to_string(),
        (false, None) | (true, Some(_)) => return None,
    };
    Some(format!(
        "it was saved {difference}; put the bug back and save its counterexample again, or move \
         the file to a folder that is checked on the former links"
    ))
}

/// Returns the nodes and the messages of the protocol, including messages that will be lost.
fn inner_world<P: Protocol>(world: &World<WithConnections<P>>) -> World<P> {
    let (mut unread, mut unsent) = (Vec::new(), Vec::new());
    for (index, node) in world.nodes.iter().enumerate() {
        for (from, to, message) in node.state.socket_buffers(NodeId::at(index)) {
            let list = if to.index() == index { &mut unread } else { &mut unsent };
            list.push((from, to, message));
        }
    }
    let on_links = world.mail.iter().enumerate().flat_map(|(to, segments)| {
        segments
            .messages()
            .filter_map(move |(from, it)| Some((from, NodeId::at(to), it.message()?)))
    });

    let mut mail = vec![Mailbox::default(); world.mail.len()];
    for (from, to, message) in unread.into_iter().chain(on_links).chain(unsent) {
        mail[to.index()].insert(Links::Fifo, from, P::Message::clone(message));
    }
    World { nodes: nodes_in(&world.nodes), mail: mail.into_iter().map(Arc::new).collect() }
}
