//! Converts scenarios and steps to their type-erased forms, and back.

use std::any::{Any, TypeId};
use std::borrow::Cow;
use std::sync::Arc;

use crate::invariants::InvariantResult;
use crate::protocol::adapters::lives::ClusterLives;
use crate::protocol::{Data, Node, NodeId, Nodes, Protocol, Saved, Shared, Step, World};
use crate::scenario::invariant::lift_check;
use crate::scenario::simulation::ClientRequest;
use crate::scenario::{
    ClientScript, EventUse, NodesFn, Operations, Scenario, SimulationConfig, StepRules, TypedParts,
};
use crate::system::untyped::saved_values::{Codec, TypedCodec};
use crate::system::untyped::value::{AnyState, Value};
use crate::system::untyped::{Adapter, AnyNode, AnyProtocol, AnyScenario, AnyStep, AnyWorld};
use crate::util::lists::map_vec;

impl<P: Protocol> Scenario<P> {
    /// Returns the type-erased scenario that the engines run.
    pub(crate) fn erased(&self) -> Cow<'_, AnyScenario> {
        let scenario: &dyn Any = self;
        match scenario.downcast_ref() {
            Some(system) => Cow::Borrowed(system),
            None => Cow::Owned(untyped(self, Adapter::new(), None)),
        }
    }

    /// Returns the scenario with the protocol configuration of `like`.
    pub(crate) fn configured(self, like: &P) -> Scenario<P> {
        // An adapted model equals its copy from a file, which cannot run.
        if self.protocol.as_transitions().is_some() && self.protocol == *like {
            return self;
        }

        // An erased protocol contains its typed scenario, which `like` must not replace.
        let mut protocol = like.clone();
        if let Some(own) = (&self.protocol as &dyn Any).downcast_ref::<AnyProtocol>()
            && let Some(erased) = (&mut protocol as &mut dyn Any).downcast_mut::<AnyProtocol>()
        {
            *erased = own.0.configured(erased);
        }
        Scenario { protocol, ..self }
    }
}

impl<P: Saved> Scenario<P> {
    /// Like [`erased`](Self::erased), but the result can also read and write its values.
    pub(crate) fn erased_saved(&self) -> Cow<'_, AnyScenario> {
        let scenario: &dyn Any = self;
        match scenario.downcast_ref() {
            Some(system) => Cow::Borrowed(system),
            None => Cow::Owned(self.erased_saved_via(Adapter::new())),
        }
    }

    /// Like [`erased_saved`](Self::erased_saved), with an adapter that another crate has compiled.
    pub(crate) fn erased_saved_via(&self, adapter: Adapter<P>) -> AnyScenario {
        untyped(self, adapter, Some(Arc::new(TypedCodec(adapter))))
    }
}

/// Erases the types of a scenario. This may be compiled without optimisation, so everything that the
/// engines will call must be created by the `adapter`.
fn untyped<P: Protocol>(
    scenario: &Scenario<P>,
    adapter: Adapter<P>,
    codec: Option<Arc<dyn Codec>>,
) -> AnyScenario {
    let scenario = scenario.clone().with_fault_goals().with_sampled_scripts();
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
    scenario.with_parts(TypedParts {
        timers: map_vec(&scenario.timers, adapter.timer_rule),
        timing_assumptions: map_vec(&scenario.timing_assumptions, adapter.timing_assumption),
        scripts: map_vec(&scenario.scripts, |script| ClientScript {
            inputs: map_vec(&script.inputs, |(to, value)| (*to, input(value))),
        }),
        input_guards: map_vec(&scenario.input_guards, adapter.input_guard),
        invariants: map_vec(&scenario.invariants, adapter.invariant),
        goals: map_vec(&scenario.goals, adapter.goal),
        constraints: map_vec(&scenario.constraints, adapter.constraint),
        prefix: scenario.prefix.as_ref().map(|(name, steps)| (*name, map_vec(steps, step))),
        waypoints: map_vec(&scenario.waypoints, |waypoint| {
            waypoint.lifted::<AnyProtocol>(|message| Some(message.as_typed()))
        }),
        typed_events: Some(EventUse {
            client_rule: scenario.client_rule(),
            counts: scenario.count_names(),
        }),
        simulation: untyped_config(&scenario, adapter),
        protocol: adapter.wrap(scenario.clone(), codec),
    })
}

/// Returns an engine's copy of a scenario with the `declared` functions in place of the erased
/// ones, for a simulated cluster. It has those of the declared properties that the copy has kept.
pub(super) fn typed_scenario<P: Protocol>(
    erased: &AnyScenario,
    declared: &Scenario<P>,
) -> Scenario<P> {
    let mut invariants = declared.invariants.clone();
    invariants.retain(|invariant| erased.find_invariant(invariant.name).is_some());
    let mut goals = declared.goals.clone();
    goals.retain(|goal| erased.goals.iter().any(|kept| kept.name == goal.name));

    // A cluster only calls the functions of these settings. The simulator reads the erased ones.
    let mut simulation = declared.simulation.clone();
    if erased.simulation.progress.is_none() {
        simulation.progress = None;
    }

    let mut scenario = erased.with_parts(TypedParts {
        protocol: declared.protocol.clone(),
        timers: declared.timers.clone(),
        timing_assumptions: declared.timing_assumptions.clone(),
        scripts: map_vec(&erased.scripts, |script| ClientScript {
            inputs: map_vec(&script.inputs, |(to, input)| (*to, typed(input))),
        }),
        input_guards: declared.input_guards.clone(),
        invariants,
        goals,
        constraints: declared.constraints.clone(),
        // The simulator chooses the steps.
        prefix: None,
        waypoints: Vec::new(),
        simulation,
        typed_events: None,
    });
    if erased.variant.step_rules == StepRules::OfDetector {
        scenario.keep_only_detector_rule();
    }
    scenario
}

/// Erases the type of nodes.
pub(crate) fn untyped_nodes<P: Protocol>(nodes: &Nodes<P>) -> Vec<Shared<AnyNode>> {
    let cast = |node: &Shared<Node<P>>| match (node as &dyn Any).downcast_ref::<Shared<AnyNode>>() {
        Some(same) => same.clone(),
        None => {
            let timers = map_vec(&node.timers, |(timer, delay)| (value(timer), *delay));
            let up = node.up;
            let clock = node.clock;
            Shared::new(Node { state: AnyState::of(Node::clone(node)), timers, up, clock })
        }
    };
    map_vec(nodes, cast)
}

/// Erases the type of a global state, whose nodes have had these sealed machines.
pub(crate) fn untyped_world<P: Protocol>(world: &World<P>, lives: &ClusterLives) -> AnyWorld {
    if let Some(same) = (world as &dyn Any).downcast_ref::<AnyWorld>() {
        return same.clone();
    }
    let mut nodes = untyped_nodes(&world.nodes);
    for (index, node) in nodes.iter_mut().enumerate() {
        node.make_mut().state.remember::<P>(lives.get(NodeId::at(index)));
    }
    AnyWorld { nodes, mail: map_vec(&world.mail, |mailbox| Arc::new(mailbox.map(value))) }
}

/// Erases the type of a predicate on nodes.
pub(crate) fn untyped_predicate<P: Protocol>(
    predicate: &Arc<NodesFn<P, InvariantResult>>,
) -> Arc<NodesFn<AnyProtocol, InvariantResult>> {
    match (predicate as &dyn Any).downcast_ref::<Arc<NodesFn<AnyProtocol, InvariantResult>>>() {
        Some(same) => Arc::clone(same),
        None => lift_check(Arc::clone(predicate)),
    }
}

fn untyped_config<P: Protocol>(
    scenario: &Scenario<P>,
    adapter: Adapter<P>,
) -> SimulationConfig<AnyProtocol> {
    let config = &scenario.simulation;
    let operations = config.operations.as_ref().map(|operations| Operations {
        names: operations.names,
        keys: operations.keys,
        request: |protocol: &AnyProtocol, sampled| protocol.0.operation(sampled),
    });
    SimulationConfig {
        fault_phase: config.fault_phase,
        recovery_phase: config.recovery_phase,
        steps: config.steps,
        kinds: config.kinds,
        keeps: config.keeps,
        clients: config.clients,
        repeats: config.repeats,
        recovery_latency: config.recovery_latency,
        request: config.request.map(|_| -> ClientRequest<AnyProtocol> {
            |protocol, client, number| protocol.0.request(client, number)
        }),
        operations,
        progress: config.progress.as_ref().map(adapter.goal),
        // `Scenario::typed_events` stands for these.
        answered: None,
        counts: Vec::new(),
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
    match cast_steps(steps) {
        Some(same) => same,
        None => map_vec(steps, convert),
    }
}

/// Restores the type of steps.
pub(crate) fn typed_steps<P: Protocol>(steps: &[AnyStep]) -> Vec<Step<P>> {
    let convert = |step: &AnyStep| Step {
        node: step.node,
        act: step.act.map(typed, typed, typed),
        choices: step.choices.clone(),
    };
    match cast_steps(steps) {
        Some(same) => same,
        None => map_vec(steps, convert),
    }
}

/// Returns a copy of the steps if `P` and `Q` are the same type.
fn cast_steps<P: Protocol, Q: Protocol>(steps: &[Step<P>]) -> Option<Vec<Step<Q>>> {
    let same = |step: &Step<P>| (step as &dyn Any).downcast_ref().cloned().expect("the same");
    (TypeId::of::<P>() == TypeId::of::<Q>()).then(|| map_vec(steps, same))
}
