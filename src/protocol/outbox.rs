//! The [`Outbox`], through which handlers act.

use std::any::Any;

use crate::protocol::choices::{Choice, Choices};
use crate::protocol::cluster::ConstraintPredicate;
use crate::protocol::connections::handles::Handles;
use crate::protocol::disk::{Disk, LostWrites};
use crate::protocol::node::Knockout;
use crate::protocol::{Chooser, Data, Delay, NodeId, Protocol, Span};

/// A handler's interface to its environment: it sends messages, sets timers, emits events and makes
/// choices.
///
/// Messages, timers and events take effect when the handler returns.
///
/// # Example
///
/// A node pings one peer, and all of them if no answer comes in time. [`RawNode`](crate::RawNode)
/// returns what each handler has put in the outbox.
///
/// ```
/// # use splitbrain::*;
/// # #[data]
/// # struct Probe;
/// # #[data]
/// # enum Message { Ping, Ack }
/// # use Message::{Ack, Ping};
/// impl Protocol for Probe {
/// #   type State = ();
/// #   type Message = Message;
/// #   type Input = Nothing;
///     type Timer = ();
///     type Event = (NodeId, NodeId); // The first node has heard from the second.
///
///     fn start(&self, out: &mut Outbox<Self>) {
///         assert_eq!(out.nodes().count(), out.cluster());
///         let peers: Vec<NodeId> = out.peers().collect();
///         let peer = out.pick(&peers);
///         out.send(peer, Ping);
///         out.set_timer((), 100.ms()..200.ms());
///     }
///
///     fn on_timeout(&self, _: &mut (), _: (), out: &mut Outbox<Self>) {
///         out.broadcast(Ping);
///     }
///
///     fn on_message(&self, _: &mut (), from: NodeId, message: Message, out: &mut Outbox<Self>) {
///         match message {
///             Ping if out.choose(2) == 0 => out.send(from, Ack),
///             Ping => {} // The node is too busy to answer.
///             Ack => {
///                 out.cancel_timer(());
///                 out.emit((out.me(), from));
///             }
///         }
///     }
/// }
///
/// let [n0, n1, n2] = [0, 1, 2].map(NodeId);
/// let mut node = RawNode::new(Probe, n0, 3);
/// node.set_choices(&[1]); // Take the second alternative. A search tries each.
///
/// assert_eq!(node.start().sent, [(n2, Ping)]);
/// assert_eq!(node.on_timeout(()).sent, [(n1, Ping), (n2, Ping)]);
/// assert_eq!(node.on_message(n1, Ping).sent, []);
///
/// let acked = node.on_message(n2, Ack);
/// assert_eq!(acked.cancelled, [()]);
/// assert_eq!(acked.events, [(n0, n2)]);
/// ```
#[doc(alias("Out", "Context"))]
#[derive(Debug)]
pub struct Outbox<P: Protocol> {
    me: NodeId,
    nodes: u8,
    pub(crate) choices: Choices,
    pub(crate) sends: Vec<(NodeId, P::Message)>,
    pub(crate) timers: Vec<(P::Timer, Option<Delay>)>,
    pub(crate) events: Vec<P::Event>,
    pub(crate) marks: Vec<&'static str>,
    /// Whether the last crash killed only the process, so that unsynced writes survive. Scripted
    /// choices override this.
    pub(crate) keeps_unsynced: bool,
    /// Whether nodes record their timer delays. If not, they store [`Delay::ANY`].
    pub(crate) keeps_delays: bool,
    /// Whether a node that starts gets a record of the order of its timers.
    pub(crate) tracks_order: bool,
    /// The writes that the last crash lost.
    pub(crate) lost: LostWrites,
    /// The scenario's state constraint. Only a transition system reads it.
    pub(crate) constraints: Vec<ConstraintPredicate<P>>,
    /// Whether a transition system may keep its initial states here, because the outbox starts no
    /// other.
    pub(crate) keeps_initial_states: bool,
    pub(crate) initial_states: Option<Vec<P::State>>,
    /// What a check has disabled in the protocol. Inner outboxes do not inherit it.
    pub(crate) knockout: Option<Knockout>,
    /// The node's connections, if it has any.
    pub(super) handles: Option<Box<Handles>>,
    /// The outbox of an inner protocol, kept for reuse.
    pub(super) inner: Option<Box<dyn Any + Send + Sync>>,
}

impl<P: Protocol> Outbox<P> {
    /// Creates an empty outbox for a cluster of `nodes`. Engines reuse it for all handler calls.
    pub(crate) fn new(nodes: usize) -> Outbox<P> {
        Outbox {
            me: NodeId(0),
            nodes: u8::try_from(nodes).expect("a cluster has at most 255 nodes"),
            choices: Choices::default(),
            sends: Vec::new(),
            timers: Vec::new(),
            events: Vec::new(),
            marks: Vec::new(),
            keeps_unsynced: false,
            keeps_delays: true,
            tracks_order: false,
            lost: LostWrites::default(),
            constraints: Vec::new(),
            keeps_initial_states: false,
            initial_states: None,
            knockout: None,
            handles: None,
            inner: None,
        }
    }

    /// Resets the outbox for a handler call at node `me`.
    #[inline]
    pub(crate) fn reset(&mut self, me: NodeId, clock: Option<u64>) {
        self.me = me;
        self.choices.reset(clock);
        self.sends.clear();
        self.timers.clear();
        self.events.clear();
        self.marks.clear();
        self.lost = LostWrites::default();
    }

    /// Returns the id of this node.
    ///
    /// For an example, see [`Outbox`](Outbox#example).
    pub fn me(&self) -> NodeId {
        self.me
    }

    /// Returns this node's clock, if any, without recording that it was read.
    pub(crate) fn clock(&self) -> Option<u64> {
        self.choices.clock
    }

    /// Returns the number of nodes in the cluster.
    ///
    /// For an example, see [`Outbox`](Outbox#example).
    pub fn cluster(&self) -> usize {
        usize::from(self.nodes)
    }

    /// Returns all nodes in order, including this one.
    ///
    /// For an example, see [`Outbox`](Outbox#example).
    pub fn nodes(&self) -> impl Iterator<Item = NodeId> + use<P> {
        (0..self.nodes).map(NodeId)
    }

    /// Returns all other nodes in order.
    ///
    /// For an example, see [`Outbox`](Outbox#example).
    pub fn peers(&self) -> impl Iterator<Item = NodeId> + use<P> {
        let me = self.me;
        self.nodes().filter(move |&node| node != me)
    }

    /// Sends a message. A node may send to itself.
    ///
    /// For an example, see [`Outbox`](Outbox#example).
    ///
    /// # Panics
    /// If `to` is not in the cluster.
    #[inline]
    #[track_caller]
    pub fn send(&mut self, to: NodeId, message: P::Message) {
        assert!(
            to.0 < self.nodes,
            "{} sent {message:?} to {to}, but the cluster ends at n{}",
            self.me,
            self.nodes - 1
        );
        self.sends.push((to, message));
    }

    /// Sends the message to every other node.
    ///
    /// For an example, see [`Outbox`](Outbox#example).
    pub fn broadcast(&mut self, message: P::Message) {
        for peer in 0..self.nodes {
            if peer != self.me.0 {
                self.sends.push((NodeId(peer), message.clone()));
            }
        }
    }

    /// Sets or resets a timer: `out.set_timer(Timer::Election, 150.ms()..300.ms())`.
    ///
    /// Simulation picks a random delay from the range. Exploration ignores the delay and lets the
    /// timer fire at any moment.
    ///
    /// For an example, see [`Outbox`](Outbox#example).
    #[inline]
    pub fn set_timer(&mut self, timer: P::Timer, delay: impl Into<Delay>) {
        self.timers.push((timer, Some(delay.into())));
    }

    /// Cancels a timer. Does nothing if it is not set.
    ///
    /// For an example, see [`Outbox`](Outbox#example).
    pub fn cancel_timer(&mut self, timer: P::Timer) {
        self.timers.push((timer, None));
    }

    /// Emits an event for monitors and goals. Emit only when something has changed, because
    /// needless events add states.
    ///
    /// For an example, see [`Outbox`](Outbox#example).
    pub fn emit(&mut self, event: P::Event) {
        self.events.push(event);
    }

    /// Returns this node's local clock, in ticks. Safety may depend on clocks, but never on timer
    /// delays.
    ///
    /// # Panics
    /// If the scenario gives this node no [clock](crate::Scenario::clocks()). A clock that never
    /// advances would hide bugs.
    pub fn now(&mut self) -> u64 {
        self.choices.read_clock = true;
        self.choices.clock.unwrap_or_else(|| {
            panic!("{} read its clock, but the scenario gives it none (Scenario::clocks)", self.me)
        })
    }

    /// Returns whether the scenario gives this node a clock, so that it may call [`now`](Self::now).
    pub fn has_clock(&self) -> bool {
        self.choices.clock.is_some()
    }

    /// Makes a nondeterministic choice in `0..n`. Exploration tries every value; simulation picks
    /// one at random.
    ///
    /// In [`Protocol::start`], this creates several initial states. A trace then begins with an
    /// [`Act::Wiped`](crate::Act::Wiped) step for each node that made a choice. Exploration and
    /// shrinking start from every combination: ten alternatives at each of three nodes give a
    /// thousand initial states.
    ///
    /// For an example, see [`Outbox`](Outbox#example).
    ///
    /// # Panics
    /// If `n` is 0.
    #[doc(alias("choose_random", "nondeterminism"))]
    pub fn choose(&mut self, n: u32) -> u32 {
        assert!(n > 0, "{} asked to choose among no alternatives", self.me);
        self.choices.choose(n)
    }

    /// Like [`choose`](Outbox::choose), but **exploration tries only 0**. Use it for choices with
    /// too many alternatives, such as a random number, or too many occurrences, such as which task
    /// runs next.
    ///
    /// # Panics
    /// If `n` is 0.
    pub fn sample(&mut self, n: u32) -> u32 {
        self.choices.has_sampled |= n > 1;
        self.choices.sample(n)
    }

    /// Returns the time since the system started. `known` is the node's own lower bound, such as
    /// the sum of its consecutive timer delays.
    ///
    /// Simulation returns the virtual time and records it in the trace. Exploration has no time,
    /// and returns `known`.
    pub fn time(&mut self, known: Span) -> Span {
        self.choices.time(known)
    }

    /// Returns this handler's choices, for code that cannot borrow the outbox. Take them out, and
    /// put them back before the handler returns.
    pub fn choices(&mut self) -> &mut Choices {
        &mut self.choices
    }

    /// Chooses one of the values; see [`choose`](Outbox::choose).
    ///
    /// For an example, see [`Outbox`](Outbox#example).
    ///
    /// # Panics
    /// If `values` is empty.
    pub fn pick<T: Clone>(&mut self, values: &[T]) -> T {
        let n = u32::try_from(values.len()).expect("more alternatives than fit in 32 bits");
        values[self.choose(n) as usize].clone()
    }

    /// Appends a record to `disk`. It is not durable until it is synced.
    pub fn persist<R: Data>(&mut self, disk: &mut Disk<R>, record: R) {
        disk.write(record);
    }

    /// Makes all records of `disk` durable, before any message or event of this handler takes
    /// effect.
    pub fn sync<R: Data>(&mut self, disk: &mut Disk<R>) {
        disk.sync_to(disk.len());
    }

    /// Makes the first `records` records durable.
    ///
    /// To model a slow sync, note [`Disk::len`] when it starts, set a timer, and call this when the
    /// timer fires.
    pub fn sync_to<R: Data>(&mut self, disk: &mut Disk<R>, records: usize) {
        disk.sync_to(records);
    }

    /// Returns what a crash left of a disk; call it in [`Protocol::restart`]. If some records were
    /// unsynced, this makes a [choice](Outbox::choose).
    pub fn recover<R: Data>(&mut self, crashed: &Disk<R>) -> Disk<R> {
        let outcomes = crashed.crash_outcomes();
        let outcome = match &self.choices.chooser {
            _ if outcomes == 1 => 0,
            Chooser::Random(_) if self.keeps_unsynced => {
                self.choices.recorded.push(Choice { taken: 0, of: outcomes });
                0
            }
            Chooser::Random(_) | Chooser::Script(_) => self.choose(outcomes),
        };
        let (disk, lost) = crashed.clone().after_crash(outcome);
        self.lost.records += lost.records;
        self.lost.torn += lost.torn;
        disk
    }

    /// Records that a line of code ran, for reports. It has no other effect.
    ///
    /// Deliberate bugs mark where they deviate from the correct code, so that a report can
    /// distinguish "never reached" from "reached, but never observed".
    pub fn mark(&mut self, line: &'static str) {
        self.marks.push(line);
    }

    /// Returns whether `bug` is the `enabled` one, and if so [marks](Self::mark) it by its `name`.
    ///
    /// Call it only where the bug changes the behavior, as the last operand of a condition:
    /// `is_free || out.triggers(self.bug, Bug::DoubleVote, Bug::name)`.
    pub fn triggers<B: PartialEq>(
        &mut self,
        enabled: Option<B>,
        bug: B,
        name: impl FnOnce(B) -> &'static str,
    ) -> bool {
        let is_enabled = enabled.as_ref() == Some(&bug);
        if is_enabled {
            self.mark(name(bug));
        }
        is_enabled
    }
}
