//! The rules of a scenario: timer bounds, input guards, clocks, constraints and waypoints.

use std::fmt::{self, Debug};
use std::sync::Arc;

pub use crate::protocol::cluster::Within;
use crate::protocol::cluster::{Flight, Nodes, World};
use crate::protocol::node::Node;
use crate::protocol::time::{Span, Units};
use crate::protocol::{NodeId, Protocol};
use crate::scenario::Scenario;
use crate::scenario::budget::Firing;

/// An input guard: the condition under which a client may send an input.
#[doc(alias = "InputGuard")]
#[derive(Clone)]
pub enum Offered<P: Protocol> {
    /// Reads all nodes; see [`Scenario::input_guard`].
    Nodes(fn(&Nodes<P>, NodeId, &P::Input) -> bool),
    /// Reads the node that the input is about; see [`Scenario::input_guard_about`].
    About(fn(&P::Input) -> NodeId, fn(&P::Input, &Node<P>) -> bool),
    /// Reads the global state; see [`Scenario::global_input_guard`].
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

/// A bound on timeouts in exploration; see [`Scenario::timer`].
#[derive(Clone)]
pub struct TimerRule<P: Protocol> {
    /// The name of the bound in reports, such as `elections`.
    pub name: String,
    /// The timers that it counts.
    pub of: Timers<P>,
    /// How often they may fire.
    pub firing: Firing,
}

impl<P: Protocol> TimerRule<P> {
    /// Describes the rule: `elections fire at most 2 times`.
    pub fn in_words(&self) -> String {
        match self.firing {
            Firing::Times(0) => format!("{} never fire", self.name),
            Firing::Any | Firing::Times(_) | Firing::Turns(_) => {
                format!("{} fire {}", self.name, self.firing)
            }
        }
    }
}

/// A predicate on timers that wraps one of another protocol.
type OfTimer<P> = Arc<dyn Fn(&<P as Protocol>::Timer) -> bool + Send + Sync>;

/// Which timers a rule counts.
#[derive(Clone)]
pub enum Timers<P: Protocol> {
    /// The timers for which the function returns `true`.
    Like(fn(&P::Timer) -> bool),
    /// Exactly this timer.
    Exactly(P::Timer),
    /// The timers for which a wrapped predicate returns `true`.
    #[doc(hidden)]
    Seen(OfTimer<P>),
}

impl<P: Protocol> Timers<P> {
    /// Returns whether the rule counts `timer`.
    pub fn include(&self, timer: &P::Timer) -> bool {
        match self {
            Timers::Like(is_one) => is_one(timer),
            Timers::Exactly(name) => name == timer,
            Timers::Seen(is_one) => is_one(timer),
        }
    }
}

/// A timing assumption; see [`Scenario::timers_wait_for`].
#[doc(alias = "TimingAssumption")]
#[derive(Clone)]
pub struct Patience<P: Protocol> {
    /// The description, which is printed with every verdict.
    pub sentence: &'static str,
    /// Selects the timers that have to wait.
    pub of: fn(&P::Timer) -> bool,
    /// Returns whether the timers of a node wait for this message in flight.
    pub awaits: fn(NodeId, &Flight<'_, P>) -> bool,
}

/// The script of one client; see [`Scenario::client`].
#[doc(alias = "ClientScript")]
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Lane<P: Protocol> {
    /// The inputs in order, each with its target.
    pub inputs: Vec<(To, P::Input)>,
}

/// The target of a client's input.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum To {
    /// This node.
    Node(NodeId),
    /// Any node that [accepts](Protocol::accepts) the input.
    Any,
}

impl To {
    /// Returns whether the input may be sent to `node`.
    pub fn admits(self, node: NodeId) -> bool {
        match self {
            To::Node(bound) => bound == node,
            To::Any => true,
        }
    }
}

/// Which nodes have a clock, and how the clocks behave; see [`Scenario::clocks()`].
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Clocks {
    /// The nodes that have a clock.
    pub of: Vec<NodeId>,
    /// The last tick in exploration. Clocks start at 0.
    pub until: u64,
    /// The maximum skew between two clocks, in ticks. This is an assumption about the system.
    pub apart: u64,
    /// The length of a tick in simulation.
    pub tick: Span,
}

impl Clocks {
    /// Returns the default, in which no node has a clock.
    pub fn none() -> Clocks {
        Clocks { of: Vec::new(), until: 0, apart: 0, tick: 1.s() }
    }
}

/// A state constraint; see [`Scenario::constraint`].
#[doc(alias = "StateConstraint")]
#[derive(Clone)]
pub struct Boundary<P: Protocol> {
    /// The description, which is printed with every verdict.
    pub sentence: &'static str,
    /// The predicate.
    pub within: Within<P>,
}

impl<P: Protocol> Boundary<P> {
    /// Returns whether `world` satisfies the constraint.
    pub fn includes(&self, protocol: &P, world: &World<P>) -> bool {
        self.within.includes(protocol, world)
    }
}

/// An intermediate target of exploration; see [`Scenario::waypoint`].
#[derive(Clone)]
pub struct Waypoint<P: Protocol> {
    /// The description in reports.
    pub sentence: &'static str,
    /// Returns whether the nodes have reached the waypoint.
    pub reached: fn(&P, &Nodes<P>) -> bool,
}

/// Evaluates the scenario's functions, directly or, in a type-erased scenario, through `Rules`.
impl<P: Protocol> Scenario<P> {
    /// Returns the scenario with the protocol configuration of `like`.
    pub(crate) fn configured(mut self, like: &P) -> Self {
        self.protocol = match self.protocol.rules() {
            Some(rules) => rules.configured(like),
            None => like.clone(),
        };
        self
    }

    /// Whether a timing assumption applies to `timer`.
    pub(crate) fn is_held_back(&self, assumption: usize, timer: &P::Timer) -> bool {
        match self.protocol.rules() {
            Some(rules) => rules.is_held_back(assumption, timer),
            None => {
                let is_timeout = self.lie_in(timer).is_none() && !self.protocol.is_work(timer);
                is_timeout && (self.patience[assumption].of)(timer)
            }
        }
    }

    /// Whether a timing assumption makes the timers of node `me` wait for `flight`.
    pub(crate) fn awaits(&self, assumption: usize, me: NodeId, flight: &Flight<'_, P>) -> bool {
        match self.protocol.rules() {
            Some(rules) => rules.awaits(assumption, me, flight),
            None => (self.patience[assumption].awaits)(me, flight),
        }
    }

    /// Returns the node that `input` is about, if the input guard reads a single node.
    pub(crate) fn about(&self, input: &P::Input) -> Option<NodeId> {
        match (&self.offered, self.protocol.rules()) {
            (Some(Offered::About(..)), Some(rules)) => rules.about(input),
            (Some(Offered::About(whom, _)), None) => Some(whom(input)),
            (Some(Offered::Nodes(_) | Offered::World(_)) | None, _) => None,
        }
    }

    /// Whether the guard allows `input`, given the node that it is about.
    pub(crate) fn offers_about(&self, input: &P::Input, node: &Node<P>) -> bool {
        match (self.protocol.rules(), &self.offered) {
            (Some(rules), _) => rules.offers_about(input, node),
            (None, Some(Offered::About(_, offered))) => offered(input, node),
            (None, Some(Offered::Nodes(_) | Offered::World(_)) | None) => {
                unreachable!("the input guard is not about one node")
            }
        }
    }

    /// Whether the guard allows sending `input` to node `me`.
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

    /// Returns the predicate of the state constraint, if there is one.
    pub(crate) fn constraint_predicate(&self) -> Option<Within<P>> {
        self.boundary.as_ref().map(|boundary| boundary.within.clone())
    }

    /// Whether `node` satisfies the per-node constraint, if there is one.
    pub(crate) fn includes_node(&self, me: NodeId, node: &Node<P>) -> bool {
        match (self.boundary.as_ref().map(|boundary| &boundary.within), self.protocol.rules()) {
            (Some(Within::Nodes(_)), Some(rules)) => rules.includes_node(me, node),
            (Some(Within::Nodes(within)), None) => within(&self.protocol, me, node),
            (Some(Within::World(_)) | None, _) => true,
        }
    }

    /// Whether `world` satisfies the state constraint.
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

    /// Whether `nodes` have reached the waypoint with this index.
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
