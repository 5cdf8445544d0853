//! The rules of a scenario: timer bounds, input guards, clocks, constraints and waypoints.

use std::fmt::{self, Debug};
use std::sync::Arc;

pub use crate::protocol::cluster::ConstraintPredicate;
use crate::protocol::cluster::{InFlightRef, Nodes, World};
use crate::protocol::node::Node;
use crate::protocol::time::{Span, Units};
use crate::protocol::{NodeId, Protocol};
use crate::scenario::Scenario;
use crate::scenario::budget::TimerBound;

/// An input guard: the condition under which a client may send an input.
#[doc(alias = "Offered")]
#[derive(Clone)]
pub enum InputGuard<P: Protocol> {
    /// Reads all nodes; see [`Scenario::input_guard`].
    Nodes(fn(&Nodes<P>, NodeId, &P::Input) -> bool),
    /// Reads the node that the input is about; see [`Scenario::input_guard_about`].
    About(fn(&P::Input) -> NodeId, fn(&P::Input, &Node<P>) -> bool),
    /// Reads the global state; see [`Scenario::global_input_guard`].
    World(fn(&World<P>, NodeId, &P::Input) -> bool),
}

impl<P: Protocol> Debug for InputGuard<P> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            InputGuard::Nodes(_) => "given all nodes",
            InputGuard::About(..) => "given the node they are about",
            InputGuard::World(_) => "given the whole world",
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
    pub firing: TimerBound,
}

impl<P: Protocol> TimerRule<P> {
    /// Describes the rule: `elections fire at most 2 times`.
    pub fn in_words(&self) -> String {
        match self.firing {
            TimerBound::Times(0) => format!("{} never fire", self.name),
            TimerBound::Any | TimerBound::Times(_) | TimerBound::Turns(_) => {
                format!("{} fire {}", self.name, self.firing)
            }
        }
    }
}

/// A predicate on timers that wraps one of another protocol.
type TimerPredicate<P> = Arc<dyn Fn(&<P as Protocol>::Timer) -> bool + Send + Sync>;

/// Which timers a rule counts.
#[derive(Clone)]
pub enum Timers<P: Protocol> {
    /// The timers for which the function returns `true`.
    Like(fn(&P::Timer) -> bool),
    /// Exactly this timer.
    Exactly(P::Timer),
    /// The timers for which a wrapped predicate returns `true`.
    #[doc(hidden)]
    Seen(TimerPredicate<P>),
}

impl<P: Protocol> Timers<P> {
    /// Returns whether the rule counts `timer`.
    pub fn include(&self, timer: &P::Timer) -> bool {
        match self {
            Timers::Like(matches) => matches(timer),
            Timers::Exactly(name) => name == timer,
            Timers::Seen(matches) => matches(timer),
        }
    }
}

/// A timing assumption; see [`Scenario::timers_wait_for`].
#[doc(alias = "Patience")]
#[derive(Clone)]
pub struct TimingAssumption<P: Protocol> {
    /// The description, which is printed with every verdict.
    pub sentence: &'static str,
    /// Selects the timers that have to wait.
    pub of: fn(&P::Timer) -> bool,
    /// Returns whether the timers of a node wait for this message in flight.
    pub awaits: fn(NodeId, &InFlightRef<'_, P>) -> bool,
}

/// The script of one client; see [`Scenario::client`].
#[doc(alias = "Lane")]
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ClientScript<P: Protocol> {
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
#[doc(alias = "Boundary")]
#[derive(Clone)]
pub struct StateConstraint<P: Protocol> {
    /// The description, which is printed with every verdict.
    pub sentence: &'static str,
    /// The predicate.
    pub within: ConstraintPredicate<P>,
}

impl<P: Protocol> StateConstraint<P> {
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
                let is_timeout = self.forgery_in(timer).is_none() && !self.protocol.is_work(timer);
                is_timeout && (self.patience[assumption].of)(timer)
            }
        }
    }

    /// Whether a timing assumption makes the timers of node `me` wait for `flight`.
    pub(crate) fn awaits(
        &self,
        assumption: usize,
        me: NodeId,
        flight: &InFlightRef<'_, P>,
    ) -> bool {
        match self.protocol.rules() {
            Some(rules) => rules.awaits(assumption, me, flight),
            None => (self.patience[assumption].awaits)(me, flight),
        }
    }

    /// Returns the node that `input` is about, if the input guard reads a single node.
    pub(crate) fn input_subject(&self, input: &P::Input) -> Option<NodeId> {
        match (&self.offered, self.protocol.rules()) {
            (Some(InputGuard::About(..)), Some(rules)) => rules.about(input),
            (Some(InputGuard::About(subject, _)), None) => Some(subject(input)),
            (Some(InputGuard::Nodes(_) | InputGuard::World(_)) | None, _) => None,
        }
    }

    /// Whether the guard allows `input`, given the node that it is about.
    pub(crate) fn guard_allows_about(&self, input: &P::Input, node: &Node<P>) -> bool {
        match (self.protocol.rules(), &self.offered) {
            (Some(rules), _) => rules.offers_about(input, node),
            (None, Some(InputGuard::About(_, guard))) => guard(input, node),
            (None, Some(InputGuard::Nodes(_) | InputGuard::World(_)) | None) => {
                unreachable!("the input guard is not about one node")
            }
        }
    }

    /// Whether the guard allows sending `input` to node `me`.
    pub(crate) fn guard_allows(&self, world: &World<P>, me: NodeId, input: &P::Input) -> bool {
        match (&self.offered, self.protocol.rules()) {
            (None, _) => true,
            (Some(InputGuard::About(..)), _) => {
                let about =
                    self.input_subject(input).and_then(|node| world.nodes.get(node.index()));
                about.is_some_and(|node| self.guard_allows_about(input, node))
            }
            (Some(_), Some(rules)) => rules.offers(world, me, input),
            (Some(InputGuard::Nodes(guard)), None) => guard(&world.nodes, me, input),
            (Some(InputGuard::World(guard)), None) => guard(world, me, input),
        }
    }

    /// Returns the predicate of the state constraint, if there is one.
    pub(crate) fn constraint_predicate(&self) -> Option<ConstraintPredicate<P>> {
        self.boundary.as_ref().map(|constraint| constraint.within.clone())
    }

    /// Whether `node` satisfies the per-node constraint, if there is one.
    pub(crate) fn includes_node(&self, me: NodeId, node: &Node<P>) -> bool {
        match (self.boundary.as_ref().map(|constraint| &constraint.within), self.protocol.rules()) {
            (Some(ConstraintPredicate::Nodes(_)), Some(rules)) => rules.includes_node(me, node),
            (Some(ConstraintPredicate::Nodes(predicate)), None) => {
                predicate(&self.protocol, me, node)
            }
            (Some(ConstraintPredicate::World(_)) | None, _) => true,
        }
    }

    /// Whether `world` satisfies the state constraint.
    pub(crate) fn includes(&self, world: &World<P>) -> bool {
        match (self.boundary.as_ref().map(|constraint| &constraint.within), self.protocol.rules()) {
            (Some(ConstraintPredicate::World(_)), Some(rules)) => rules.includes(world),
            (Some(ConstraintPredicate::World(predicate)), None) => predicate(&self.protocol, world),
            (None, _) => true,
            (Some(ConstraintPredicate::Nodes(_)), _) => {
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

impl<P: Protocol> Debug for TimingAssumption<P> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.sentence)
    }
}

impl<P: Protocol> Debug for StateConstraint<P> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.sentence)
    }
}

impl<P: Protocol> Debug for Waypoint<P> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.sentence)
    }
}
