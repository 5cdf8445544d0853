//! Invariant checking in simulation. Each step evaluates only the invariants that it can affect,
//! incrementally where possible.

use crate::protocol::node::{scenario_error, try_user_code};
use crate::protocol::{NodeId, Protocol, World};
use crate::scenario::incremental::IncrementalCheck;
use crate::scenario::{
    CheckFactory, CheckResult, Invariant, MonitorState, Reason, Scenario, Scope, Violation,
};
use crate::system::CheckScope;
use crate::system::convergence::check_converges;

/// The invariants of a scenario, grouped by when they are checked.
pub(crate) struct Checks<'a, P: Protocol> {
    /// Checked after every step.
    always: Vec<Check<'a, P>>,
    /// Checked when no message can be delivered.
    quiescent: Vec<&'a Invariant<P>>,
    /// The indices of the monitors whose predicate is checked after every step.
    predicates: Vec<usize>,
}

/// An invariant that is checked after every step.
struct Check<'a, P: Protocol> {
    invariant: &'a Invariant<P>,
    /// Its incremental check, if it has one.
    incremental: Option<Box<dyn IncrementalCheck<P>>>,
    /// How often the incremental check has passed.
    passes: u32,
}

impl<'a, P: Protocol> Checks<'a, P> {
    /// Creates the checks for a new run.
    pub(crate) fn new(scenario: &'a Scenario<P>) -> Checks<'a, P> {
        let mut checks =
            Checks { always: Vec::new(), quiescent: Vec::new(), predicates: Vec::new() };
        let mut monitors = 0;
        for invariant in &scenario.invariants {
            let incremental = invariant.incremental.as_ref().map(CheckFactory::create);
            match &invariant.scope {
                Scope::Node(_) | Scope::Nodes(_) | Scope::World(_) => {
                    checks.always.push(Check { invariant, incremental, passes: 0 });
                }
                Scope::Quiescent(_) => checks.quiescent.push(invariant),
                // The run checks these when its faults stop.
                Scope::Converges(..) | Scope::Recovers(..) => {}
                // No run can check it, and the campaign reports that.
                Scope::Temporal(_) => {}
                // Monitors check these as they observe the steps.
                Scope::History(monitor) => {
                    checks.predicates.extend(monitor.has_predicate().then_some(monitors));
                    monitors += 1;
                }
            }
        }
        checks
    }

    /// Returns whether all invariants hold, given that they held in the previous state. The caller
    /// catches panics.
    #[inline]
    pub(crate) fn still_hold(
        &mut self,
        scenario: &Scenario<P>,
        world: &World<P>,
        monitors: &[MonitorState<P>],
        scope: CheckScope,
    ) -> bool {
        // An iterator costs several calls in an unoptimised crate, even if it is empty.
        let mut always = if scope.unchanged { &mut [] } else { self.always.as_mut_slice() };
        while let [check, later @ ..] = always {
            if !check.still_holds(scenario, world, scope) {
                return false;
            }
            always = later;
        }

        let mut predicates = if scope.unchanged { &[] } else { self.predicates.as_slice() };
        while let [index, later @ ..] = predicates {
            if monitors[*index].monitor.check(&scenario.protocol, &world.nodes).is_err() {
                return false;
            }
            predicates = later;
        }

        let passes = |invariant: &&Invariant<P>| holds(invariant, scenario, world, None);
        if scope.quiescent && !self.quiescent.is_empty() && !self.quiescent.iter().all(passes) {
            return false;
        }
        let mut rest = if scope.observed { monitors } else { &[] };
        while let [MonitorState { violation: None, .. }, later @ ..] = rest {
            rest = later;
        }
        rest.is_empty()
    }
}

impl<P: Protocol> Check<'_, P> {
    #[inline]
    fn still_holds(&mut self, scenario: &Scenario<P>, world: &World<P>, scope: CheckScope) -> bool {
        let Check { invariant, incremental, passes } = self;
        if let (Some(incremental), Some(changed)) = (incremental, scope.changed)
            && incremental.holds(&scenario.protocol, &world.nodes, changed)
        {
            *passes = passes.wrapping_add(1);
            // Cross-check often enough to expose a wrong incremental check, and rarely enough to be
            // cheap.
            let cross_check = passes.is_power_of_two() || passes.is_multiple_of(1_024);
            if cross_check && !holds(invariant, scenario, world, scope.changed) {
                scenario_error(&format!(
                    "the incremental check of `{}` passes, but the full check fails",
                    invariant.name
                ));
            }
            return true;
        }
        holds(invariant, scenario, world, scope.changed)
    }
}

#[inline]
fn holds<P: Protocol>(
    invariant: &Invariant<P>,
    scenario: &Scenario<P>,
    world: &World<P>,
    changed: Option<NodeId>,
) -> bool {
    evaluate(invariant, scenario, world, changed).is_ok()
}

/// Evaluates an invariant in a global state. `changed` is the node that changed last, or `None` for
/// all nodes. History, recovery and liveness invariants are checked elsewhere.
pub(crate) fn check_invariant<P: Protocol>(
    invariant: &Invariant<P>,
    scenario: &Scenario<P>,
    world: &World<P>,
    changed: Option<NodeId>,
) -> CheckResult {
    match try_user_code(|| evaluate(invariant, scenario, world, changed)) {
        Ok(result) => result,
        Err(panic) => Err(Reason::of_check_panic(panic)),
    }
}

/// Returns the invariants that a transition system violates in a state in which `next` has panicked.
/// They come before the panic, because `next` may rely on them. Those that panic too are left out.
pub(crate) fn violated_before_panic<P: Protocol>(
    scenario: &Scenario<P>,
    world: &World<P>,
) -> Vec<Violation> {
    let mut found = Vec::new();
    if scenario.protocol.as_transitions().is_none() || world.nodes.len() < scenario.nodes {
        return found;
    }
    for invariant in &scenario.invariants {
        if invariant.reads_only_state
            && let Ok(Err(reason)) = try_user_code(|| evaluate(invariant, scenario, world, None))
        {
            found.push(Violation::because(invariant.name, reason));
        }
    }
    found
}

#[inline]
fn evaluate<P: Protocol>(
    invariant: &Invariant<P>,
    scenario: &Scenario<P>,
    world: &World<P>,
    changed: Option<NodeId>,
) -> CheckResult {
    let protocol = &scenario.protocol;
    let nodes = &world.nodes;
    let result = match (&invariant.scope, changed) {
        _ if invariant.only_within_constraint && !scenario.includes(world) => Ok(()),
        (Scope::Node(check), Some(me)) => check(protocol, me, &nodes[me.index()]),
        (Scope::Node(check), None) => {
            scenario.node_ids().try_for_each(|me| check(protocol, me, &nodes[me.index()]))
        }
        (Scope::Nodes(check) | Scope::Quiescent(check), _) => check(protocol, nodes),
        (Scope::World(check), _) => check(protocol, world),
        (Scope::Converges(..), _) => return check_converges(scenario, world, invariant),
        (Scope::Recovers(..) | Scope::Temporal(_) | Scope::History(_), _) => Ok(()),
    };
    // `map_err` costs a call in an unoptimised crate.
    match result {
        Ok(()) => Ok(()),
        Err(error) => Err(error.into()),
    }
}
