//! Goals: the conditions that must be reachable.

use std::fmt::{self, Debug};
use std::sync::Arc;

use crate::protocol::{Embeds, Node, Nodes, Protocol, Span};
use crate::scenario::audit::{FailurePolicy, PassNote, Required, StartAudit};
use crate::scenario::invariant::{ObservedFn, nodes_in};
use crate::scenario::monitor::{Observed, observed_in};
use crate::scenario::text::intern;
use crate::scenario::{FunctionId, NodesFn};

/// A condition that must be *reachable*; see [`Scenario::goal`](crate::Scenario::goal).
///
/// Goals guard against vacuous passes: a protocol that does nothing violates no safety invariant.
/// If a goal is never reached, the verdict is [vacuous](crate::Verdict::Vacuous).
#[doc(alias("sometimes", "reachability", "witness"))]
#[derive(Clone, Debug)]
pub struct Goal<P: Protocol> {
    /// The name, such as `leader-elected`.
    pub name: &'static str,
    /// The description, such as "A leader is elected."
    pub sentence: &'static str,
    pub(crate) condition: GoalCondition<P>,
    /// The user's predicate. A checkpoint vouches only for the one that was checked.
    pub(crate) predicate: FunctionId,
    /// Whether it is known to read only the state of a transition system, and not its timers.
    pub(crate) reads_only_state: bool,
    /// Replaces the condition of a progress goal.
    pub(crate) audit: Option<StartAudit<P>>,
    pub(crate) policy: Option<FailurePolicy>,
    /// Set if that audit decides this goal.
    pub(crate) required: Option<Required>,
    pub(crate) notes: Vec<PassNote>,
    pub(crate) deadline: Option<Span>,
}

/// The predicate of a goal.
pub(crate) enum GoalCondition<P: Protocol> {
    Nodes(Arc<NodesFn<P, bool>>),
    Observed(Arc<ObservedFn<P, bool>>),
}

impl<P: Protocol> Clone for GoalCondition<P> {
    fn clone(&self) -> Self {
        match self {
            GoalCondition::Nodes(reached) => GoalCondition::Nodes(Arc::clone(reached)),
            GoalCondition::Observed(reached) => GoalCondition::Observed(Arc::clone(reached)),
        }
    }
}

impl<P: Protocol> Debug for GoalCondition<P> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            GoalCondition::Nodes(_) => "Nodes",
            GoalCondition::Observed(_) => "Seen",
        })
    }
}

impl<P: Protocol> Goal<P> {
    pub(crate) fn new(
        name: &str,
        description: &str,
        condition: GoalCondition<P>,
        predicate: FunctionId,
    ) -> Goal<P> {
        Goal {
            name: intern(name),
            sentence: intern(description),
            condition,
            predicate,
            reads_only_state: false,
            audit: None,
            policy: None,
            required: None,
            notes: Vec::new(),
            deadline: None,
        }
    }

    /// Records the address of the user's predicate.
    pub(super) fn with_predicate(self, address: usize) -> Goal<P> {
        Goal { predicate: FunctionId::at(address), ..self }
    }

    /// Creates a goal that is reached when `reached` holds for the nodes together.
    pub fn nodes(name: &str, description: &str, reached: fn(&P, &Nodes<P>) -> bool) -> Goal<P> {
        Goal::nodes_capturing(name, description, reached).with_predicate(reached as usize)
    }

    /// Creates a goal that is reached when `reached` holds for an input, event, crash or restart.
    pub fn seen(
        name: &str,
        description: &str,
        reached: fn(&P, &Observed<'_, P>) -> bool,
    ) -> Goal<P> {
        Goal::seen_capturing(name, description, reached).with_predicate(reached as usize)
    }

    /// Creates a goal that is reached when some node emits a matching event: `|event|
    /// matches!(event, Event::Elected { .. })`.
    ///
    /// A closure that reads a field needs the type of its argument: `|done: &Done| done.is_ok`.
    pub fn event(name: &str, description: &str, reached: fn(&P::Event) -> bool) -> Goal<P> {
        Goal::event_capturing(name, description, reached).with_predicate(reached as usize)
    }

    /// Creates a goal that is reached when some node matches, whether it is up or down: `|node|
    /// node.state.leads()`.
    pub fn node(name: &str, description: &str, reached: fn(&Node<P>) -> bool) -> Goal<P> {
        Goal::node_capturing(name, description, reached).with_predicate(reached as usize)
    }

    /// Gives a [progress goal](crate::simulate::SimulationConfig::progress) a deadline: a run fails
    /// unless it reaches the goal within `deadline` after faults stop, even if it is only slow.
    ///
    /// It replaces the recovery phase of [`lasts`](crate::simulate::SimulationConfig::lasts). A scenario
    /// is invalid if any other goal has a deadline.
    ///
    /// Clients [ask at once](crate::simulate#clients-after-faults-stop) when faults stop. One that
    /// awaits the answer to a lost request first waits for a part of the deadline.
    #[doc(alias("deadline", "timeout"))]
    pub fn within(self, deadline: Span) -> Goal<P> {
        Goal { deadline: Some(deadline), ..self }
    }

    /// Lifts the goal to a protocol that [embeds](Embeds) this one.
    pub fn seen_through<O: Embeds<P>>(self) -> Goal<O> {
        let condition = match self.condition {
            GoalCondition::Nodes(reached) => {
                GoalCondition::Nodes(Arc::new(move |outer: &O, nodes: &Nodes<O>| {
                    reached(outer.inner(), &nodes_in(nodes))
                }))
            }
            GoalCondition::Observed(reached) => {
                GoalCondition::Observed(Arc::new(move |outer: &O, observed: &Observed<'_, O>| {
                    observed_in(observed).is_some_and(|observed| reached(outer.inner(), &observed))
                }))
            }
        };
        let Goal { name, sentence, predicate, policy, required, notes, deadline, .. } = self;
        Goal {
            name,
            sentence,
            condition,
            predicate,
            reads_only_state: self.reads_only_state,
            audit: None,
            policy,
            required,
            notes,
            deadline,
        }
    }
}
