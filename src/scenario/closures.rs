//! Invariants and goals whose closures capture variables.
//!
//! These constructors are separate because the others cannot become generic. Rust infers the
//! parameter types of a closure from the expected return type only if the closure is passed as a
//! function pointer, so `scenario.goal(Goal::node(.., |node| node.up))` would no longer compile.

use std::sync::Arc;

use splitbrain_invariants::InvariantResult;

use crate::protocol::{Data, Node, NodeId, Nodes, Protocol, Span, Transitions, World};
use crate::scenario::invariant::{Goal, GoalCondition, Observed};
use crate::scenario::recovery::RecoveryConfig;
use crate::scenario::responses::{Obligations, ResponseMonitor};
use crate::scenario::states::{predicate_invariant, state_goal};
use crate::scenario::temporal::{Formulas, Temporal};
use crate::scenario::{FunctionId, Invariant, RecoveryRules, Scenario, Scope};

/// # Closures that capture variables
impl<P: Protocol> Invariant<P> {
    /// Like [`node`](Self::node), for closures that [capture](crate::Invariant#capturing-variables).
    ///
    /// For an example, see [chapter 2 of the guide](crate::guide::chapter_2).
    pub fn node_capturing(
        name: &str,
        description: &str,
        check: impl Fn(&P, NodeId, &Node<P>) -> InvariantResult + Send + Sync + 'static,
    ) -> Invariant<P> {
        let predicate = FunctionId::of(&check);
        Invariant::new(name, description, Scope::Node(Arc::new(check))).with_id(predicate)
    }

    /// Like [`nodes`](Self::nodes), for closures that [capture](crate::Invariant#capturing-variables).
    pub fn nodes_capturing(
        name: &str,
        description: &str,
        check: impl Fn(&P, &Nodes<P>) -> InvariantResult + Send + Sync + 'static,
    ) -> Invariant<P> {
        let predicate = FunctionId::of(&check);
        Invariant::new(name, description, Scope::Nodes(Arc::new(check))).with_id(predicate)
    }

    /// Like [`world`](Self::world), for closures that [capture](crate::Invariant#capturing-variables).
    pub fn world_capturing(
        name: &str,
        description: &str,
        check: impl Fn(&P, &World<P>) -> InvariantResult + Send + Sync + 'static,
    ) -> Invariant<P> {
        let predicate = FunctionId::of(&check);
        Invariant::new(name, description, Scope::World(Arc::new(check))).with_id(predicate)
    }

    /// Like [`quiescent`](Self::quiescent), for closures that [capture](crate::Invariant#capturing-variables).
    pub fn quiescent_capturing(
        name: &str,
        description: &str,
        check: impl Fn(&P, &Nodes<P>) -> InvariantResult + Send + Sync + 'static,
    ) -> Invariant<P> {
        let predicate = FunctionId::of(&check);
        let unless_working = move |protocol: &P, nodes: &Nodes<P>| {
            let mut timers = nodes.iter().flat_map(|node| &node.timers);
            let is_working = timers.any(|(timer, _)| protocol.is_work(timer));
            if is_working { Ok(()) } else { check(protocol, nodes) }
        };
        Invariant::new(name, description, Scope::Quiescent(Arc::new(unless_working)))
            .with_id(predicate)
    }

    /// Like [`converges`](Self::converges), for closures that [capture](crate::Invariant#capturing-variables).
    pub fn converges_capturing(
        name: &str,
        description: &str,
        within: Span,
        recovered: impl Fn(&P, &Nodes<P>) -> InvariantResult + Send + Sync + 'static,
    ) -> Invariant<P> {
        let predicate = FunctionId::of(&recovered);
        Invariant::new(
            name,
            description,
            Scope::Converges(super::ConvergenceRules::new(within), Arc::new(recovered)),
        )
        .with_id(predicate)
    }

    /// Like [`recovers`](Self::recovers), for closures that [capture](crate::Invariant#capturing-variables).
    pub fn recovers_capturing(
        name: &str,
        description: &str,
        config: RecoveryConfig,
        recovered: impl Fn(&P, &Nodes<P>) -> InvariantResult + Send + Sync + 'static,
    ) -> Invariant<P> {
        let predicate = FunctionId::of(&recovered);
        let rules = RecoveryRules::new(config);
        Invariant::new(name, description, Scope::Recovers(rules, Arc::new(recovered)))
            .with_id(predicate)
    }

    /// Like [`stabilizes`](Self::stabilizes), for closures that [capture](crate::Invariant#capturing-variables).
    ///
    /// # Panics
    /// If `sampled_for` is zero.
    #[track_caller]
    pub fn stabilizes_capturing(
        name: &str,
        description: &str,
        config: RecoveryConfig,
        sampled_for: Span,
        stable: impl Fn(&P, &Nodes<P>) -> InvariantResult + Send + Sync + 'static,
    ) -> Invariant<P> {
        assert!(sampled_for > Span::ZERO, "`{name}` must be sampled for a time greater than zero");
        let predicate = FunctionId::of(&stable);
        let rules = RecoveryRules { stable_for: Some(sampled_for), ..RecoveryRules::new(config) };
        Invariant::new(name, description, Scope::Recovers(rules, Arc::new(stable)))
            .with_id(predicate)
    }

    /// Like [`history`](Self::history), for closures that [capture](crate::Invariant#capturing-variables).
    pub fn history_capturing<M: Data>(
        name: &str,
        description: &str,
        monitor: M,
        project: impl Fn(&mut M, &Observed<'_, P>) -> InvariantResult + Send + Sync + 'static,
    ) -> Invariant<P> {
        let predicate = FunctionId::of(&project);
        let project = Arc::new(project);
        let shared = move |monitor: &mut M, observed: &Observed<'_, P>| project(monitor, observed);
        Invariant::of_monitor(name, description, monitor, shared).with_id(predicate)
    }

    /// Like [`responds`](Self::responds), for closures that [capture](crate::Invariant#capturing-variables).
    pub fn responds_capturing<K: Data>(
        name: &str,
        description: &str,
        config: RecoveryConfig,
        track: impl Fn(&mut Obligations<K>, &Observed<'_, P>) + Send + Sync + 'static,
    ) -> Invariant<P> {
        let id = FunctionId::of(&track);
        let monitor = ResponseMonitor::new(Arc::new(track));
        Invariant {
            responses: Some(RecoveryRules::new(config)),
            ..Invariant::new(name, description, Scope::History(Box::new(monitor))).with_id(id)
        }
    }
}

/// # Closures that capture variables
impl<P: Protocol> Goal<P> {
    /// Like [`nodes`](Self::nodes), for closures that [capture](crate::Invariant#capturing-variables).
    pub fn nodes_capturing(
        name: &str,
        description: &str,
        reached: impl Fn(&P, &Nodes<P>) -> bool + Send + Sync + 'static,
    ) -> Goal<P> {
        let predicate = FunctionId::of(&reached);
        Goal::new(name, description, GoalCondition::Nodes(Arc::new(reached)), predicate)
    }

    /// Like [`seen`](Self::seen), for closures that [capture](crate::Invariant#capturing-variables).
    pub fn seen_capturing(
        name: &str,
        description: &str,
        reached: impl Fn(&P, &Observed<'_, P>) -> bool + Send + Sync + 'static,
    ) -> Goal<P> {
        let predicate = FunctionId::of(&reached);
        Goal::new(name, description, GoalCondition::Observed(Arc::new(reached)), predicate)
    }

    /// Like [`event`](Self::event), for closures that [capture](crate::Invariant#capturing-variables).
    pub fn event_capturing(
        name: &str,
        description: &str,
        reached: impl Fn(&P::Event) -> bool + Send + Sync + 'static,
    ) -> Goal<P> {
        let predicate = FunctionId::of(&reached);
        let matches = move |_: &P, observed: &Observed<'_, P>| match observed {
            Observed::Event { event, .. } => reached(event),
            Observed::Input { .. } | Observed::Crash { .. } | Observed::Restart { .. } => false,
        };
        Goal::new(name, description, GoalCondition::Observed(Arc::new(matches)), predicate)
    }

    /// Like [`node`](Self::node), for closures that [capture](crate::Invariant#capturing-variables).
    pub fn node_capturing(
        name: &str,
        description: &str,
        reached: impl Fn(&Node<P>) -> bool + Send + Sync + 'static,
    ) -> Goal<P> {
        let predicate = FunctionId::of(&reached);
        let matches = move |_: &P, nodes: &Nodes<P>| nodes.iter().any(|node| reached(node));
        Goal::new(name, description, GoalCondition::Nodes(Arc::new(matches)), predicate)
    }
}

/// # Closures that capture variables
impl<T: Transitions> Scenario<T> {
    /// Like [`always`](Self::always), for closures that [capture](crate::Invariant#capturing-variables).
    pub fn always_capturing(
        self,
        name: &str,
        description: &str,
        holds: impl Fn(&T, &T::State) -> bool + Send + Sync + 'static,
    ) -> Scenario<T> {
        self.invariant(predicate_invariant(name, description, holds))
    }

    /// Like [`sometimes`](Self::sometimes), for closures that [capture](crate::Invariant#capturing-variables).
    pub fn sometimes_capturing(
        self,
        name: &str,
        description: &str,
        reached: impl Fn(&T, &T::State) -> bool + Send + Sync + 'static,
    ) -> Scenario<T> {
        self.goal(state_goal(name, description, reached))
    }

    /// Like [`temporal`](Self::temporal), for a closure that captures variables.
    pub fn temporal_capturing(
        self,
        name: &str,
        description: &str,
        formulas: impl Fn(&T) -> Vec<Temporal<'_, T>> + Send + Sync + 'static,
    ) -> Scenario<T> {
        // No checkpoint or campaign holds the result of a liveness check, so this needs no id.
        self.invariant(Invariant::new(
            name,
            description,
            Scope::Temporal(Arc::new(Formulas(formulas))),
        ))
    }
}
