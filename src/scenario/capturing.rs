//! Invariants and goals whose closures capture variables.
//!
//! These constructors are separate because the others cannot become generic. Rust infers the
//! parameter types of a closure from the expected return type only if the closure is passed as a
//! function pointer, so `scenario.goal(Goal::node(.., |node| node.up))` would no longer compile.

use std::sync::Arc;

use splitbrain_invariants::InvariantResult;

use crate::protocol::{Data, Node, NodeId, Nodes, Protocol, Span, World};
use crate::scenario::goal::{Goal, GoalCondition};
use crate::scenario::monitor::Observed;
use crate::scenario::recovery::RecoveryConfig;
use crate::scenario::{FunctionId, Invariant, RecoveryRules, Scope};

impl<P: Protocol> Invariant<P> {
    /// Like [`node`](Self::node), for closures that [capture](crate::Invariant#capturing-variables).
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
        Invariant::new(name, description, Scope::Converges(within, Arc::new(recovered)))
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

    /// Like [`recovers_despite_loss`](Self::recovers_despite_loss), for closures that [capture](crate::Invariant#capturing-variables).
    pub fn recovers_despite_loss_capturing(
        name: &str,
        description: &str,
        config: RecoveryConfig,
        recovered: impl Fn(&P, &Nodes<P>) -> InvariantResult + Send + Sync + 'static,
    ) -> Invariant<P> {
        let predicate = FunctionId::of(&recovered);
        let rules = RecoveryRules { despite_loss: true, ..RecoveryRules::new(config) };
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
}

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

/// An invariant or a goal that captures a value. No file records the value, so results from another
/// process may be for a different one, and must not be used.
#[derive(Clone, Copy)]
pub(crate) struct Capture {
    name: &'static str,
}

impl Capture {
    /// Returns the first of the invariants and goals that captures a value.
    pub(crate) fn find<P: Protocol>(
        invariants: &[Invariant<P>],
        goals: &[Goal<P>],
    ) -> Option<Capture> {
        let invariants = invariants.iter().map(|invariant| (invariant.name, invariant.predicate));
        let mut predicates = invariants.chain(goals.iter().map(|goal| (goal.name, goal.predicate)));
        predicates.find(|(_, id)| *id == FunctionId::Capturing).map(|(name, _)| Capture { name })
    }

    /// Returns the error message for an attempt to use `feature`.
    pub(crate) fn refusal(self, feature: &str) -> String {
        format!(
            "`{}` captures a value that no file records, so the scenario cannot use {feature}: \
             read the value from the protocol's configuration instead, and record it with \
             `Scenario::parameter`",
            self.name
        )
    }
}
