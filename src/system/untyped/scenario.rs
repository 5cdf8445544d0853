//! Erases the types of scenarios, and converts steps in both directions.

use std::any::{Any, TypeId};
use std::borrow::Cow;
use std::sync::Arc;

use crate::invariants::Held;
use crate::lists::each;
use crate::protocol::cluster::{Nodes, World};
use crate::protocol::node::Node;
use crate::protocol::shared::Shared;
use crate::protocol::step::Step;
use crate::protocol::{Data, Protocol, Saved};
use crate::scenario::invariant::{OfNodes, look_through};
use crate::scenario::storm::{Answered, ClientRequest, Count, Operations, Storm};
use crate::scenario::{Boundary, Lane, Offered, Patience, Scenario, Waypoint, Within};
use crate::system::untyped::saved_values::{Files, Of};
use crate::system::untyped::value::{AnyState, Value};
use crate::system::untyped::{Adapter, AnyNode, AnyProtocol, AnyScenario, AnyStep, AnyWorld};

impl<P: Protocol> Scenario<P> {
    /// Returns the type-erased scenario that the engines run.
    pub(crate) fn system(&self) -> Cow<'_, AnyScenario> {
        let scenario: &dyn Any = self;
        match scenario.downcast_ref() {
            Some(system) => Cow::Borrowed(system),
            None => Cow::Owned(untyped(self, Adapter::new(), None)),
        }
    }
}

impl<P: Saved> Scenario<P> {
    /// Like [`system`](Self::system), but the result can also read and write its values.
    pub(crate) fn saved_system(&self) -> Cow<'_, AnyScenario> {
        let scenario: &dyn Any = self;
        match scenario.downcast_ref() {
            Some(system) => Cow::Borrowed(system),
            None => Cow::Owned(self.saved_system_via(Adapter::new())),
        }
    }

    /// Like [`saved_system`](Self::saved_system), with an adapter that another crate has compiled.
    pub(crate) fn saved_system_via(&self, adapter: Adapter<P>) -> AnyScenario {
        untyped(self, adapter, Some(Arc::new(Of(adapter))))
    }
}

/// The body of a placeholder function. The real one is called through `Rules`.
macro_rules! via_rules {
    () => {
        unreachable!("the typed function is called through `Rules`")
    };
}

/// Erases the types of a scenario. This may be compiled without optimisation, so everything that the
/// engines will call must be created by the `adapter`.
fn untyped<P: Protocol>(
    scenario: &Scenario<P>,
    adapter: Adapter<P>,
    files: Option<Arc<dyn Files>>,
) -> AnyScenario {
    let input = |input: &P::Input| (adapter.input)(input.clone());
    let step = |step: &Step<P>| Step {
        node: step.node,
        act: step.act.map(
            |message| (adapter.message)(message.clone()),
            |timer| (adapter.timer)(timer.clone()),
            input,
        ),
        choices: step.choices.clone(),
    };
    AnyScenario {
        model: scenario.model.clone(),
        name: scenario.name.clone(),
        bug: scenario.bug.clone(),
        parameters: scenario.parameters.clone(),
        protocol: adapter.wrap(scenario.clone(), files),
        nodes: scenario.nodes,
        least_nodes: scenario.least_nodes,
        names: scenario.names.clone(),
        links: scenario.links,
        lengths_told: scenario.lengths_told,
        timers: each(&scenario.timers, adapter.timer_rule),
        patience: each(&scenario.patience, |assumed| Patience {
            sentence: assumed.sentence,
            of: |_| via_rules!(),
            awaits: |_, _| via_rules!(),
        }),
        lanes: each(&scenario.lanes, |lane| Lane {
            inputs: each(&lane.inputs, |(to, it)| (*to, input(it))),
        }),
        asked_once: scenario.asked_once,
        offered: scenario.offered.as_ref().map(|offered| match offered {
            Offered::Nodes(_) => Offered::Nodes(|_, _, _| via_rules!()),
            Offered::About(..) => Offered::About(|_| via_rules!(), |_, _| via_rules!()),
            Offered::World(_) => Offered::World(|_, _, _| via_rules!()),
        }),
        faults: scenario.faults,
        may_crash: scenario.may_crash.clone(),
        lost_only_when_down: scenario.lost_only_when_down,
        clocks: scenario.clocks.clone(),
        invariants: each(&scenario.invariants, adapter.invariant),
        goals: each(&scenario.goals, adapter.goal),
        depth: scenario.depth,
        boundary: scenario.boundary.as_ref().map(|boundary| Boundary {
            sentence: boundary.sentence,
            within: match boundary.within {
                Within::World(_) => Within::World(|_, _| via_rules!()),
                Within::Nodes(_) => Within::Nodes(|_, _, _| via_rules!()),
            },
        }),
        prefix: scenario.prefix.as_ref().map(|(name, steps)| (*name, each(steps, step))),
        waypoints: each(&scenario.waypoints, |way| Waypoint {
            sentence: way.sentence,
            reached: |_, _| via_rules!(),
        }),
        storm: storm(&scenario.storm, adapter),
    }
}

/// Erases the type of nodes.
pub(crate) fn untyped_nodes<P: Protocol>(nodes: &Nodes<P>) -> Vec<Shared<AnyNode>> {
    let cast = |node: &Shared<Node<P>>| match (node as &dyn Any).downcast_ref::<Shared<AnyNode>>() {
        Some(same) => same.clone(),
        None => {
            let timers = each(&node.timers, |(timer, delay)| (value(timer), *delay));
            let (up, clock) = (node.up, node.clock);
            Shared::new(Node { state: AnyState::of(Node::clone(node)), timers, up, clock })
        }
    };
    each(nodes, cast)
}

/// Erases the type of a global state.
pub(crate) fn untyped_world<P: Protocol>(world: &World<P>) -> AnyWorld {
    match (world as &dyn Any).downcast_ref::<AnyWorld>() {
        Some(same) => same.clone(),
        None => AnyWorld {
            nodes: untyped_nodes(&world.nodes),
            mail: each(&world.mail, |mail| Arc::new(mail.map(value))),
        },
    }
}

/// Erases the type of a predicate on nodes.
pub(crate) fn untyped_look<P: Protocol>(
    look: &Arc<OfNodes<P, Held>>,
) -> Arc<OfNodes<AnyProtocol, Held>> {
    match (look as &dyn Any).downcast_ref::<Arc<OfNodes<AnyProtocol, Held>>>() {
        Some(same) => Arc::clone(same),
        None => look_through(Arc::clone(look)),
    }
}

/// Restores the type of a client script.
pub(super) fn typed_lane<P: Protocol>(lane: &Lane<AnyProtocol>) -> Lane<P> {
    Lane { inputs: each(&lane.inputs, |(to, input)| (*to, typed(input))) }
}

fn storm<P: Protocol>(storm: &Storm<P>, adapter: Adapter<P>) -> Storm<AnyProtocol> {
    let operations = storm.operations.as_ref().map(|operations| Operations {
        names: operations.names,
        keys: operations.keys,
        request: |_, _| via_rules!(),
    });
    Storm {
        stormy: storm.stormy,
        healed: storm.healed,
        steps: storm.steps,
        kinds: storm.kinds,
        named: storm.named,
        keeps: storm.keeps,
        clients: storm.clients,
        repeats: storm.repeats,
        request: storm.request.map(|_| -> ClientRequest<AnyProtocol> { |_, _, _| via_rules!() }),
        operations,
        answered: storm.answered.map(|_| -> Answered<AnyProtocol> { |_| via_rules!() }),
        progress: storm.progress.as_ref().map(adapter.goal),
        counts: each(&storm.counts, |(name, _)| -> Count<AnyProtocol> {
            (*name, |_| via_rules!())
        }),
    }
}

fn value<T: Data>(value: &T) -> Value {
    Value::of(value.clone())
}

fn typed<T: Data>(value: &Value) -> T {
    value.as_typed::<T>().clone()
}

/// Converts steps to those of another protocol.
pub(crate) type ConvertSteps<P, Q> = fn(&[Step<P>]) -> Vec<Step<Q>>;

/// Erases the type of steps.
pub(crate) fn untyped_steps<P: Protocol>(steps: &[Step<P>]) -> Vec<AnyStep> {
    let convert = |step: &Step<P>| Step {
        node: step.node,
        act: step.act.map(value, value, value),
        choices: step.choices.clone(),
    };
    match as_they_are(steps) {
        Some(same) => same,
        None => each(steps, convert),
    }
}

/// Restores the type of steps.
pub(crate) fn typed_steps<P: Protocol>(steps: &[AnyStep]) -> Vec<Step<P>> {
    let convert = |step: &AnyStep| Step {
        node: step.node,
        act: step.act.map(typed, typed, typed),
        choices: step.choices.clone(),
    };
    match as_they_are(steps) {
        Some(same) => same,
        None => each(steps, convert),
    }
}

/// Returns a copy of the steps if `P` and `Q` are the same type.
fn as_they_are<P: Protocol, Q: Protocol>(steps: &[Step<P>]) -> Option<Vec<Step<Q>>> {
    let same = |step: &Step<P>| (step as &dyn Any).downcast_ref().cloned().expect("the same");
    (TypeId::of::<P>() == TypeId::of::<Q>()).then(|| each(steps, same))
}
