//! The rules of a scenario: timer bounds, input guards, clocks, constraints and waypoints.

use std::fmt::{self, Debug};
use std::sync::Arc;

pub use crate::protocol::cluster::ConstraintPredicate;
use crate::protocol::{InFlightRef, Node, NodeId, Nodes, Protocol, Rules, Span, Units, World};
use crate::scenario::{Scenario, TimerBound};

/// An input guard: the condition under which a client may send an input.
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
            InputGuard::World(_) => "given the global state",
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

impl<P: Protocol> Rules<P> for Scenario<P> {
    fn configured(&self, like: &P) -> P {
        like.clone()
    }

    fn is_held_back(&self, assumption: usize, timer: &P::Timer) -> bool {
        let is_timeout = !self.is_fault_timer(timer) && !self.protocol.is_work(timer);
        is_timeout && (self.timing_assumptions[assumption].of)(timer)
    }

    fn awaits(&self, assumption: usize, me: NodeId, flight: &InFlightRef<'_, P>) -> bool {
        (self.timing_assumptions[assumption].awaits)(me, flight)
    }

    fn input_subject(&self, input: &P::Input) -> Option<NodeId> {
        let Some(InputGuard::About(subject, _)) = self.input_guard else { return None };
        Some(subject(input))
    }

    fn guard_allows_about(&self, input: &P::Input, node: &Node<P>) -> bool {
        let Some(InputGuard::About(_, guard)) = self.input_guard else {
            unreachable!("the input guard is not about one node")
        };
        guard(input, node)
    }

    fn guard_allows(&self, world: &World<P>, me: NodeId, input: &P::Input) -> bool {
        match self.input_guard {
            None => true,
            Some(InputGuard::About(subject, guard)) => {
                world.nodes.get(subject(input).index()).is_some_and(|node| guard(input, node))
            }
            Some(InputGuard::Nodes(guard)) => guard(&world.nodes, me, input),
            Some(InputGuard::World(guard)) => guard(world, me, input),
        }
    }

    fn is_at(&self, waypoint: usize, nodes: &Nodes<P>) -> bool {
        (self.waypoints[waypoint].reached)(&self.protocol, nodes)
    }
}

impl<P: Protocol> Scenario<P> {
    /// Returns the rules. A type-erased scenario uses those of its typed original.
    #[inline]
    pub(crate) fn rules(&self) -> &dyn Rules<P> {
        self.protocol.rules().unwrap_or(self)
    }

    /// Returns the scenario with the protocol configuration of `like`.
    pub(crate) fn configured(self, like: &P) -> Self {
        // An adapted model equals its copy from a file, which cannot run.
        if self.protocol.as_transitions().is_some() && self.protocol == *like {
            return self;
        }
        Scenario { protocol: self.rules().configured(like), ..self }
    }

    /// Like [`Rules::input_subject`], unless an engine has removed the guard.
    pub(crate) fn input_subject(&self, input: &P::Input) -> Option<NodeId> {
        self.input_guard.as_ref().and_then(|_| self.rules().input_subject(input))
    }

    /// Like [`Rules::guard_allows`], unless an engine has removed the guard.
    pub(crate) fn guard_allows(&self, world: &World<P>, me: NodeId, input: &P::Input) -> bool {
        self.input_guard.is_none() || self.rules().guard_allows(world, me, input)
    }

    /// Returns the predicate of the state constraint, if there is one.
    pub(crate) fn constraint_predicate(&self) -> Option<ConstraintPredicate<P>> {
        self.constraint.as_ref().map(|constraint| constraint.within.clone())
    }

    /// Whether `rule` gives node `me` no turn, and only other nodes have clocks. The scenario may then
    /// rely on the rule, because the node would read its clock after such a timeout.
    pub(crate) fn excludes_for_clock(&self, rule: &TimerRule<P>, me: NodeId) -> bool {
        let has_clock = |node| self.clocks.of.contains(node);
        let TimerBound::Turns(turns) = &rule.firing else { return false };
        !has_clock(&me) && !turns.is_empty() && turns.iter().all(has_clock)
    }

    /// Whether such a rule applies to `timer`.
    pub(crate) fn lacks_clock_for(&self, me: NodeId, timer: &P::Timer) -> bool {
        self.timers.iter().any(|rule| self.excludes_for_clock(rule, me) && rule.of.include(timer))
    }

    /// Whether `node` satisfies the per-node constraint, if there is one.
    pub(crate) fn includes_node(&self, me: NodeId, node: &Node<P>) -> bool {
        match self.constraint_predicate() {
            Some(ConstraintPredicate::Nodes(predicate)) => predicate(&self.protocol, me, node),
            Some(ConstraintPredicate::World(_)) | None => true,
        }
    }

    /// Whether `world` satisfies the state constraint.
    pub(crate) fn includes(&self, world: &World<P>) -> bool {
        self.constraint.as_ref().is_none_or(|constraint| constraint.includes(&self.protocol, world))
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
