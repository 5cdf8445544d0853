//! What a scenario says of timers, inputs, clocks and bounds: its rules, as data.

use std::fmt::{self, Debug};
use std::sync::Arc;

use crate::protocol::cluster::{Flight, Nodes, World};
use crate::protocol::node::Node;
use crate::protocol::time::{Span, Units};
use crate::protocol::{NodeId, Protocol};
use crate::scenario::Scenario;
use crate::scenario::budget::Firing;

/// When inputs are offered.
#[derive(Clone)]
pub enum Offered<P: Protocol> {
    /// At a node, given all nodes.
    Nodes(fn(&Nodes<P>, NodeId, &P::Input) -> bool),
    /// Given the one node that the input is about: a perfect detector's report of its crash.
    About(fn(&P::Input) -> NodeId, fn(&P::Input, &Node<P>) -> bool),
    /// At a node, given the whole world, messages on their way included.
    World(fn(&World<P>, NodeId, &P::Input) -> bool),
}

impl<P: Protocol> Debug for Offered<P> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Offered::Nodes(_) => "given all nodes",
            Offered::About(..) => "given the node they are about",
            Offered::World(_) => "given the whole world",
        })
    }
}

/// How often certain timers may fire in exploration.
#[derive(Clone)]
pub struct TimerRule<P: Protocol> {
    /// What the bound is called: `elections`.
    pub name: String,
    /// The timers it counts.
    pub of: Timers<P>,
    /// How often they fire.
    pub firing: Firing,
}

impl<P: Protocol> TimerRule<P> {
    /// The rule in words: `elections fire at most 2 times`.
    pub fn in_words(&self) -> String {
        match self.firing {
            Firing::Times(0) => format!("{} never fire", self.name),
            Firing::Any | Firing::Times(_) | Firing::Turns(_) => {
                format!("{} fire {}", self.name, self.firing)
            }
        }
    }
}

/// Whether a timer is one of them, where a function of another protocol knows it.
type OfTimer<P> = Arc<dyn Fn(&<P as Protocol>::Timer) -> bool + Send + Sync>;

/// Which timers a rule counts.
#[derive(Clone)]
pub enum Timers<P: Protocol> {
    /// Those of which the function is true.
    Like(fn(&P::Timer) -> bool),
    /// Those of exactly this name.
    Exactly(P::Timer),
    /// Those of which a function of another protocol is true.
    #[doc(hidden)]
    Seen(OfTimer<P>),
}

impl<P: Protocol> Timers<P> {
    /// Whether that timer is one of them.
    pub fn include(&self, timer: &P::Timer) -> bool {
        match self {
            Timers::Like(is_one) => is_one(timer),
            Timers::Exactly(name) => name == timer,
            Timers::Seen(is_one) => is_one(timer),
        }
    }
}

/// An assumption on timing: a timer that never fires while certain messages are on their way.
#[derive(Clone)]
pub struct Patience<P: Protocol> {
    /// The assumption in words, printed with every verdict.
    pub sentence: &'static str,
    /// The timers it holds back.
    pub of: fn(&P::Timer) -> bool,
    /// Whether this message on its way holds back the timer at that node.
    pub awaits: fn(NodeId, &Flight<'_, P>) -> bool,
}

/// What one client asks, in order.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Lane<P: Protocol> {
    /// Its inputs, each with where it may go.
    pub inputs: Vec<(To, P::Input)>,
}

/// Where an input may go.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum To {
    /// To that node.
    Node(NodeId),
    /// To any node that accepts it.
    Any,
}

impl To {
    /// Whether it may go there.
    pub fn admits(self, node: NodeId) -> bool {
        match self {
            To::Node(bound) => bound == node,
            To::Any => true,
        }
    }
}

/// Which nodes have a clock, and how clocks behave.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Clocks {
    /// The nodes that have one.
    pub of: Vec<NodeId>,
    /// The last tick of exploration: clocks go from 0 to here.
    pub until: u64,
    /// How many ticks two clocks may be apart, ever: an assumption on the system.
    pub apart: u64,
    /// What a tick is in the simulator.
    pub tick: Span,
}

impl Clocks {
    /// No node has a clock.
    pub fn none() -> Clocks {
        Clocks { of: Vec::new(), until: 0, apart: 0, tick: 1.s() }
    }
}

/// A bound on worlds: those past it are checked, but not followed or stored.
#[derive(Clone)]
pub struct Boundary<P: Protocol> {
    /// The bound in words.
    pub sentence: &'static str,
    /// What lies within it.
    pub within: Within<P>,
}

/// What lies within a boundary.
#[derive(Clone)]
pub enum Within<P: Protocol> {
    /// Worlds of which the function is true.
    World(fn(&P, &World<P>) -> bool),
    /// Worlds in which it is true of every node. Cheaper to search.
    Nodes(fn(&P, NodeId, &Node<P>) -> bool),
}

impl<P: Protocol> Boundary<P> {
    /// Whether a world lies within it.
    pub fn includes(&self, protocol: &P, world: &World<P>) -> bool {
        match self.within {
            Within::World(within) => within(protocol, world),
            Within::Nodes(within) => {
                let nodes = world.nodes.iter().enumerate();
                nodes.into_iter().all(|(at, node)| within(protocol, NodeId::at(at), node))
            }
        }
    }
}

/// A world that a deep search goes by.
#[derive(Clone)]
pub struct Waypoint<P: Protocol> {
    /// The waypoint in words.
    pub sentence: &'static str,
    /// Whether these nodes are there.
    pub reached: fn(&P, &Nodes<P>) -> bool,
}

/// What its functions say, asked in one place: they are its own, or stand behind `Rules`.
impl<P: Protocol> Scenario<P> {
    /// The same scenario of a protocol that is configured as that one is.
    pub(crate) fn configured(mut self, like: &P) -> Self {
        self.protocol = match self.protocol.rules() {
            Some(rules) => rules.configured(like),
            None => like.clone(),
        };
        self
    }

    /// Whether an assumption on timing is about that timer.
    pub(crate) fn is_held_back(&self, assumption: usize, timer: &P::Timer) -> bool {
        match self.protocol.rules() {
            Some(rules) => rules.is_held_back(assumption, timer),
            None => {
                let is_timeout = self.lie_in(timer).is_none() && !self.protocol.is_work(timer);
                is_timeout && (self.patience[assumption].of)(timer)
            }
        }
    }

    /// Whether a message on its way makes an assumption hold its timers back at a node.
    pub(crate) fn awaits(&self, assumption: usize, me: NodeId, flight: &Flight<'_, P>) -> bool {
        match self.protocol.rules() {
            Some(rules) => rules.awaits(assumption, me, flight),
            None => (self.patience[assumption].awaits)(me, flight),
        }
    }

    /// The node that an input is about, where inputs are offered by a look at it.
    pub(crate) fn about(&self, input: &P::Input) -> Option<NodeId> {
        match (&self.offered, self.protocol.rules()) {
            (Some(Offered::About(..)), Some(rules)) => rules.about(input),
            (Some(Offered::About(whom, _)), None) => Some(whom(input)),
            (Some(Offered::Nodes(_) | Offered::World(_)) | None, _) => None,
        }
    }

    /// Whether an input is offered, the node that it is about being as it is.
    pub(crate) fn offers_about(&self, input: &P::Input, node: &Node<P>) -> bool {
        match (self.protocol.rules(), &self.offered) {
            (Some(rules), _) => rules.offers_about(input, node),
            (None, Some(Offered::About(_, offered))) => offered(input, node),
            (None, Some(Offered::Nodes(_) | Offered::World(_)) | None) => {
                unreachable!("inputs are about nobody")
            }
        }
    }

    /// Whether an input is offered at a node now.
    pub(crate) fn offers(&self, world: &World<P>, me: NodeId, input: &P::Input) -> bool {
        match (&self.offered, self.protocol.rules()) {
            (None, _) => true,
            (Some(Offered::About(..)), _) => {
                let about = self.about(input).and_then(|node| world.nodes.get(node.index()));
                about.is_some_and(|node| self.offers_about(input, node))
            }
            (Some(_), Some(rules)) => rules.offers(world, me, input),
            (Some(Offered::Nodes(offered)), None) => offered(&world.nodes, me, input),
            (Some(Offered::World(offered)), None) => offered(world, me, input),
        }
    }

    /// Whether a node lies within the boundary, where that looks at nodes.
    pub(crate) fn includes_node(&self, me: NodeId, node: &Node<P>) -> bool {
        match (self.boundary.as_ref().map(|boundary| &boundary.within), self.protocol.rules()) {
            (Some(Within::Nodes(_)), Some(rules)) => rules.includes_node(me, node),
            (Some(Within::Nodes(within)), None) => within(&self.protocol, me, node),
            (Some(Within::World(_)) | None, _) => true,
        }
    }

    /// Whether a world lies within the boundary.
    pub(crate) fn includes(&self, world: &World<P>) -> bool {
        match (self.boundary.as_ref().map(|boundary| &boundary.within), self.protocol.rules()) {
            (Some(Within::World(_)), Some(rules)) => rules.includes(world),
            (Some(Within::World(within)), None) => within(&self.protocol, world),
            (None, _) => true,
            (Some(Within::Nodes(_)), _) => {
                self.node_ids().zip(&world.nodes).all(|(me, node)| self.includes_node(me, node))
            }
        }
    }

    /// Whether the nodes are at the waypoint with that number.
    pub(crate) fn is_at(&self, waypoint: usize, nodes: &Nodes<P>) -> bool {
        match self.protocol.rules() {
            Some(rules) => rules.is_at(waypoint, nodes),
            None => (self.waypoints[waypoint].reached)(&self.protocol, nodes),
        }
    }
}

impl<P: Protocol> Debug for TimerRule<P> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} {}", self.name, self.firing)
    }
}

impl<P: Protocol> Debug for Patience<P> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.sentence)
    }
}

impl<P: Protocol> Debug for Boundary<P> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.sentence)
    }
}

impl<P: Protocol> Debug for Waypoint<P> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.sentence)
    }
}
