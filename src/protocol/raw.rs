//! A node without an engine, for unit tests of handlers and for running on a real network.

use crate::protocol::node::print_panics;
use crate::protocol::{Choice, Chooser, Delay, Node, NodeId, Occurrence, Outbox, Protocol};
use crate::util::random::{Purpose, stream};

/// A single node whose handlers you call directly, for unit tests. Each call updates its
/// [`state`](RawNode::state) and returns the other [`Effects`].
///
/// ```
/// # use splitbrain::{NodeId, Nothing, Outbox, Protocol};
/// use splitbrain::RawNode;
/// # #[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
/// # struct Voter;
/// # #[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
/// # enum Message { RequestVote, Granted }
/// # impl Protocol for Voter {
/// #     type State = Option<NodeId>;
/// #     type Message = Message;
/// #     type Timer = Nothing;
/// #     type Input = Nothing;
/// #     type Event = Nothing;
/// #     fn start(&self, _: &mut Outbox<Self>) -> Option<NodeId> {
/// #         None
/// #     }
/// #     fn on_message(
/// #         &self, voted: &mut Option<NodeId>, from: NodeId, _: Message, out: &mut Outbox<Self>,
/// #     ) {
/// #         if *voted.get_or_insert(from) == from {
/// #             out.send(from, Message::Granted);
/// #         }
/// #     }
/// # }
///
/// let mut node = RawNode::new(Voter, NodeId(0), 3);
/// let first = node.on_message(NodeId(1), Message::RequestVote);
/// assert_eq!(first.sent, [(NodeId(1), Message::Granted)]);
/// assert_eq!(node.state(), &Some(NodeId(1)));
/// assert!(node.on_message(NodeId(2), Message::RequestVote).sent.is_empty());
/// ```
///
/// Writes to a [`Disk`](crate::Disk) are part of the state. A panic in a handler propagates to the
/// caller.
#[derive(Debug)]
pub struct RawNode<P: Protocol> {
    pub(crate) protocol: P,
    me: NodeId,
    pub(crate) node: Node<P>,
    out: Outbox<P>,
}

/// The effects of a handler, other than changes to the state.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Effects<P: Protocol> {
    /// The messages sent, in order, with their receivers.
    pub sent: Vec<(NodeId, P::Message)>,
    /// The timers set, with their delays. If a timer was both set and cancelled, the last call
    /// counts.
    pub timers: Vec<(P::Timer, Delay)>,
    /// The timers cancelled, whether or not they were pending.
    pub cancelled: Vec<P::Timer>,
    /// The events emitted, in order.
    pub events: Vec<P::Event>,
    /// The [choices](Outbox::choose) made, in order.
    pub choices: Vec<Choice>,
}

impl<P: Protocol> RawNode<P> {
    /// Starts node `me` of a cluster of `nodes` nodes. Its clock reads 0.
    ///
    /// # Panics
    /// If `me` is not in the cluster, or `nodes` is above 255.
    pub fn new(protocol: P, me: NodeId, nodes: usize) -> RawNode<P> {
        assert!(me.index() < nodes, "{me} is not in a cluster of {nodes}");
        let mut out = Outbox::new(nodes);
        // A crash keeps all writes, unless scripted choices decide differently.
        out.keeps_unsynced = true;
        let node = print_panics(|| Node::init(&protocol, me, Some(0), &mut out));
        RawNode { protocol, me, node, out }
    }

    /// Returns the node's state.
    pub fn state(&self) -> &P::State {
        &self.node.state
    }

    /// Returns the node's state mutably, so that a test can start from any state.
    pub fn state_mut(&mut self) -> &mut P::State {
        &mut self.node.state
    }

    /// Sets the value that [`Outbox::now`] returns, in ticks.
    pub fn set_clock(&mut self, ticks: u64) {
        self.node.clock = Some(ticks);
    }

    /// Returns whether the last handler read the clock.
    pub fn has_read_clock(&self) -> bool {
        self.out.choices.read_clock
    }

    /// Sets the results of [`Outbox::choose`], in order, for each later handler call. By default,
    /// and after the end of the list, the result is 0.
    pub fn set_choices(&mut self, taken: &[u32]) {
        self.out.choices.chooser = Chooser::Script(taken.to_vec());
    }

    /// Makes later choices random. The same seed gives the same choices.
    pub fn sample_choices(&mut self, seed: u64) {
        self.out.choices.chooser = Chooser::Random(Box::new(stream(seed, 0, Purpose::Choices)));
    }

    /// Calls [`Protocol::accepts`]. The engines send only accepted inputs.
    pub fn accepts(&self, input: &P::Input) -> bool {
        self.node.accepts(&self.protocol, self.me, input)
    }

    /// Calls [`Protocol::defers`]. The engines do not deliver deferred messages.
    pub fn defers(&self, from: NodeId, message: &P::Message) -> bool {
        !self.node.can_receive(&self.protocol, self.me, from, message)
    }

    /// Calls [`Protocol::start`], which resets the node to an initial state.
    pub fn start(&mut self) -> Effects<P> {
        self.after_crash(Occurrence::Wiped)
    }

    /// Crashes the node and calls [`Protocol::restart`]. Its disks keep even unsynced records,
    /// unless [`set_choices`](RawNode::set_choices) selects another outcome.
    pub fn restart(&mut self) -> Effects<P> {
        self.after_crash(Occurrence::Restart)
    }

    /// Crashes the node and starts it again. The effects include the messages of the crash.
    fn after_crash(&mut self, start: Occurrence<P>) -> Effects<P> {
        let mut sent = self.handle(Occurrence::Crash).sent;
        let mut effects = self.handle(start);
        sent.append(&mut effects.sent);
        Effects { sent, ..effects }
    }

    /// Calls [`Protocol::on_message`], whether or not the node [defers](RawNode::defers) the
    /// message.
    pub fn on_message(&mut self, from: NodeId, message: P::Message) -> Effects<P> {
        self.handle(Occurrence::Message { from, message })
    }

    /// Calls [`Protocol::on_timeout`], whether or not that timer is set.
    pub fn on_timeout(&mut self, timer: P::Timer) -> Effects<P> {
        self.handle(Occurrence::Timeout(timer))
    }

    /// Calls [`Protocol::on_input`], whether or not the input is [accepted](RawNode::accepts).
    pub fn on_input(&mut self, input: P::Input) -> Effects<P> {
        self.handle(Occurrence::Input(input))
    }

    pub(crate) fn handle(&mut self, occurrence: Occurrence<P>) -> Effects<P> {
        let RawNode { protocol, me, node, out } = self;
        print_panics(|| node.handle(protocol, *me, occurrence, out));
        let mut effects = Effects {
            sent: std::mem::take(&mut out.sends),
            timers: Vec::new(),
            cancelled: Vec::new(),
            events: std::mem::take(&mut out.events),
            choices: std::mem::take(&mut out.choices.recorded),
        };
        for (timer, delay) in out.timers.drain(..) {
            effects.timers.retain(|(earlier, _)| *earlier != timer);
            effects.cancelled.retain(|earlier| *earlier != timer);
            match delay {
                Some(delay) => effects.timers.push((timer, delay)),
                None => effects.cancelled.push(timer),
            }
        }
        effects
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::protocol::disk::Disk;
    use crate::protocol::time::Units;

    /// Writes its inputs to disk, and uses each other feature of the outbox once.
    #[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
    struct Recorder;

    impl Protocol for Recorder {
        type State = Disk<u64>;
        type Message = u64;
        type Timer = &'static str;
        type Input = u64;
        type Event = u64;

        fn start(&self, out: &mut Outbox<Self>) -> Disk<u64> {
            out.set_timer("wake", 1.s());
            Disk::new()
        }

        fn on_message(&self, _: &mut Disk<u64>, _: NodeId, message: u64, out: &mut Outbox<Self>) {
            assert!(message != 13, "13 is no number");
            let chosen = out.choose(10) + 10 * out.choose(10);
            out.emit(message + u64::from(chosen));
        }

        fn on_timeout(&self, _: &mut Disk<u64>, _: &'static str, out: &mut Outbox<Self>) {
            out.set_timer("nap", 1.s());
            out.cancel_timer("wake");
            out.cancel_timer("nap");
            out.set_timer("wake", 2.s()..3.s());
            let now = out.now();
            out.broadcast(now);
        }

        fn on_input(&self, disk: &mut Disk<u64>, input: u64, out: &mut Outbox<Self>) {
            out.persist(disk, input);
        }

        fn accepts(&self, _: NodeId, disk: &Disk<u64>, _: &u64) -> bool {
            disk.is_empty()
        }

        fn defers(&self, _: NodeId, disk: &Disk<u64>, _: NodeId, message: &u64) -> bool {
            disk.is_empty() && *message == 99
        }

        fn restart(&self, crashed: &Disk<u64>, out: &mut Outbox<Self>) -> Disk<u64> {
            out.recover(crashed)
        }
    }

    fn recorder() -> RawNode<Recorder> {
        RawNode::new(Recorder, NodeId(1), 3)
    }

    #[test]
    fn calls_return_handler_effects() {
        let mut node = recorder();
        assert_eq!(node.start().timers, [("wake", 1.s().into())]);
        node.set_clock(7);
        let effects = node.on_timeout("wake");
        assert_eq!(effects.sent, [(NodeId(0), 7), (NodeId(2), 7)]);
        assert_eq!(effects.timers, [("wake", (2.s()..3.s()).into())], "the last word counts");
        assert_eq!(effects.cancelled, ["nap"]);
        assert_eq!(
            node.on_message(NodeId(0), 1).sent,
            [],
            "earlier effects are not returned again"
        );
    }

    #[test]
    fn choices_are_scripted_or_random() {
        let mut node = recorder();
        assert_eq!(node.on_message(NodeId(0), 100).events, [100], "the first of each");
        node.set_choices(&[3, 4]);
        let effects = node.on_message(NodeId(0), 100);
        assert_eq!(effects.events, [143]);
        assert_eq!(effects.choices, [Choice { taken: 3, of: 10 }, Choice { taken: 4, of: 10 }]);
        let sampled = |seed| {
            let mut node = recorder();
            node.sample_choices(seed);
            [0; 9].map(|_| node.on_message(NodeId(0), 0).events[0])
        };
        assert_eq!(sampled(1), sampled(1));
        assert_ne!(sampled(1), sampled(2));
    }

    #[test]
    fn choices_decide_which_writes_survive_a_crash() {
        let mut node = recorder();
        assert!(node.accepts(&5) && node.defers(NodeId(0), &99));
        node.on_input(5);
        assert!(!node.accepts(&5) && !node.defers(NodeId(0), &99));
        node.sample_choices(1);
        node.restart();
        assert_eq!(node.state().readable().collect::<Vec<_>>(), [&5], "only the process died");
        node.set_choices(&[1]);
        node.restart();
        assert!(node.state().is_empty(), "the power failed");
    }

    #[test]
    fn panic_propagates_and_node_stays_usable() {
        let mut node = recorder();
        let call = std::panic::AssertUnwindSafe(|| node.on_message(NodeId(0), 13));
        let panic = std::panic::catch_unwind(call).expect_err("13 is no number");
        assert_eq!(panic.downcast_ref::<&str>(), Some(&"13 is no number"));
        assert_eq!(node.on_message(NodeId(0), 12).events, [12]);
    }
}
