//! The rules of a scenario: timer bounds, timing assumptions, clocks and constraints.

use std::fmt::{self, Debug};

pub(crate) use crate::protocol::cluster::ConstraintPredicate;
use crate::protocol::{InFlightRef, Node, NodeId, Outbox, Protocol, Span, Units, World};
use crate::scenario::{Scenario, TimerBound};
use crate::util::function_id::{FunctionId, UserFn};
use crate::util::lists::map_vec;

pub(crate) type TimerFn<P> = UserFn<dyn Fn(&<P as Protocol>::Timer) -> bool + Send + Sync>;
type AwaitsFn<P> = UserFn<dyn Fn(NodeId, &InFlightRef<'_, P>) -> bool + Send + Sync>;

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

/// Which timers a rule counts.
#[derive(Clone)]
pub enum Timers<P: Protocol> {
    /// The timers for which the function returns `true`.
    Like(fn(&P::Timer) -> bool),
    /// Exactly this timer.
    Exactly(P::Timer),
    /// The timers for which the closure of [`Scenario::timer`] returns `true`.
    Matching(TimerFn<P>),
}

impl<P: Protocol> Timers<P> {
    /// Returns whether the rule counts `timer`.
    pub fn include(&self, timer: &P::Timer) -> bool {
        match self {
            Timers::Like(matches) => matches(timer),
            Timers::Exactly(name) => name == timer,
            Timers::Matching(matches) => matches(timer),
        }
    }

    pub(crate) fn id(&self) -> FunctionId {
        match self {
            Timers::Like(matches) => FunctionId::at(*matches as usize),
            Timers::Exactly(_) => FunctionId::Untracked,
            Timers::Matching(matches) => matches.id,
        }
    }
}

/// A timing assumption; see [`Scenario::timers_wait_for`].
#[derive(Clone, Debug)]
pub(crate) struct TimingAssumption<P: Protocol> {
    /// It is printed with every verdict.
    pub(crate) description: &'static str,
    /// Selects the timers that have to wait.
    pub(crate) of: TimerFn<P>,
    /// Returns whether the timers of a node wait for this message in flight.
    pub(crate) awaits: AwaitsFn<P>,
}

/// The script of one client; see [`Scenario::client`].
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct ClientScript<P: Protocol> {
    /// The inputs in order, each with its target.
    pub(crate) inputs: Vec<(To, P::Input)>,
}

/// The target of a client's input, or the node of a [waypoint](crate::Waypoint).
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum To {
    /// This node.
    Node(NodeId),
    /// Any node that [accepts](Protocol::accepts) the input.
    Any,
}

impl From<NodeId> for To {
    fn from(node: NodeId) -> To {
        To::Node(node)
    }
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
#[derive(Clone, Debug)]
pub(crate) struct StateConstraint<P: Protocol> {
    /// It is printed with every verdict.
    pub(crate) description: &'static str,
    pub(crate) predicate: ConstraintPredicate<P>,
}

impl<P: Protocol> Scenario<P> {
    /// Whether the timing assumption with this index applies to `timer`.
    pub(crate) fn is_held_back(&self, assumption: usize, timer: &P::Timer) -> bool {
        let is_timeout = !self.is_fault_timer(timer) && !self.protocol.is_work(timer);
        is_timeout && (self.timing_assumptions[assumption].of)(timer)
    }

    /// Whether that assumption makes the timers of node `me` wait for `flight`.
    pub(crate) fn awaits(
        &self,
        assumption: usize,
        me: NodeId,
        flight: &InFlightRef<'_, P>,
    ) -> bool {
        (self.timing_assumptions[assumption].awaits)(me, flight)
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

    /// Returns the state constraints that end a run.
    #[inline]
    pub(crate) fn applied_constraints(&self) -> &[StateConstraint<P>] {
        if self.variant.ignores_constraints { &[] } else { &self.constraints }
    }

    pub(crate) fn has_constraint(&self) -> bool {
        !self.applied_constraints().is_empty()
    }

    /// Whether a state constraint reads the global state.
    pub(crate) fn has_global_constraint(&self) -> bool {
        let mut constraints = self.applied_constraints().iter();
        constraints.any(|constraint| matches!(constraint.predicate, ConstraintPredicate::World(_)))
    }

    /// Describes all state constraints in one line.
    pub(crate) fn describe_constraints(&self) -> String {
        map_vec(self.applied_constraints(), |constraint| constraint.description).join(", and ")
    }

    /// Whether `node` satisfies the constraints, if each is on single nodes. Otherwise only
    /// [`includes`](Self::includes) applies them.
    pub(crate) fn includes_node(&self, me: NodeId, node: &Node<P>) -> bool {
        self.has_global_constraint()
            || self.applied_constraints().iter().all(|constraint| match &constraint.predicate {
                ConstraintPredicate::Nodes(predicate) => predicate(&self.protocol, me, node),
                ConstraintPredicate::World(_) => unreachable!("no constraint is global"),
            })
    }

    /// Whether `world` satisfies all state constraints.
    pub(crate) fn includes(&self, world: &World<P>) -> bool {
        let mut constraints = self.applied_constraints().iter();
        constraints.all(|constraint| constraint.predicate.includes(&self.protocol, world))
    }

    /// Gives `out` the constraints of a transition system, whose `next` may panic outside them.
    /// That holds even if the variant ignores them.
    pub(crate) fn constrain(&self, out: &mut Outbox<P>) {
        out.constraints.clear();
        if !self.constraints.is_empty() && self.protocol.as_transitions().is_some() {
            out.constraints.extend(self.constraints.iter().map(|it| it.predicate.clone()));
        }
    }
}

impl<P: Protocol> Debug for TimerRule<P> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} {}", self.name, self.firing)?;
        match &self.of {
            Timers::Exactly(timer) => write!(f, " ({timer:?})"),
            Timers::Like(_) | Timers::Matching(_) => Ok(()),
        }
    }
}
