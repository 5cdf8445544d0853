//! Builds the scenario of a stage. Its properties see only requests and answers.

use std::marker::PhantomData;

use splitbrain::catalog::{BugInfo, Engine, Model, Parameter, ScenarioInfo, ScenarioRequest};
use splitbrain::invariants::Linearizable;
use splitbrain::simulate::Latency;
use splitbrain::simulate::SimulationConfig;
use splitbrain::{
    Faults, Goal, Invariant, InvariantResult, Links, NodeId, Observed, Scenario, Span, To,
};

use crate::lab::cluster::{Cluster, Event, Next};
use crate::lab::stages::{Schedule, Stage, StageFaults};
use crate::lab::{Service, Solution};

/// The parameter that selects the version of a stage that is small enough to search.
pub(super) const SMALL: &str = "small";

/// The longest fault phase and the recovery phase, for each request of a client.
const FAULT_TIME: Span = Span::seconds(2);
const RECOVERY_TIME: Span = Span::seconds(20);
/// The most steps of a run, for each request of a client. Only a flood of messages reaches it.
const STEPS: u64 = 12_500;

/// A lab with the solution `S`, as a model whose scenarios are its stages.
pub(crate) struct LabModel<S> {
    scenarios: &'static [ScenarioInfo],
    solution: PhantomData<S>,
}

pub(crate) fn model<S: Solution>() -> LabModel<S> {
    let info = |&Stage { name, about, .. }: &Stage| ScenarioInfo {
        name,
        about,
        engine: Engine::Simulate,
        settings: &[],
    };
    let scenarios = Vec::from_iter(S::Service::LAB.stages.iter().map(info)).leak();
    LabModel { scenarios, solution: PhantomData }
}

pub(super) fn stage_named<S: Solution>(name: &str) -> &'static Stage {
    S::Service::LAB.stages.iter().find(|stage| stage.name == name).expect("a stage of the lab")
}

impl<S: Solution> Model for LabModel<S> {
    type Protocol = Cluster<S>;

    fn name(&self) -> &'static str {
        S::Service::LAB.name
    }
    fn about(&self) -> &'static str {
        S::Service::LAB.asks
    }
    fn source(&self) -> &'static str {
        "docs/lessons"
    }
    fn not_modelled(&self) -> &'static [&'static str] {
        &[]
    }
    fn parameters(&self) -> &'static [Parameter] {
        const {
            &[Parameter {
                name: SMALL,
                about: "Whether there are only two clients with few requests, for a search.",
                default: 0,
                range: 0..=1,
            }]
        }
    }
    fn scenarios(&self) -> &'static [ScenarioInfo] {
        self.scenarios
    }
    fn bugs(&self) -> &'static [BugInfo] {
        &[]
    }
    fn build(&self, request: &ScenarioRequest<'_>) -> Result<Scenario<Cluster<S>>, String> {
        Ok(scenario(stage_named::<S>(request.scenario), request.get(SMALL) == 1))
    }
}

fn scenario<S: Solution>(stage: &Stage, is_small: bool) -> Scenario<Cluster<S>> {
    let &Stage { servers, clients, requests, .. } = stage;
    let has_early_timers = stage.has_early_timers();
    let has_few_values = matches!(stage.schedule, Schedule::Churn | Schedule::Majorities);
    let scripts = match is_small {
        true => S::Service::LAB.small_requests.to_vec(),
        false => vec![requests as usize; clients.into()],
    };
    let (first_client, nodes) = (usize::from(servers), usize::from(servers) + scripts.len());
    let name = |node| format!("{}{node}", if node < first_client { "s" } else { "client" });
    let names = Vec::from_iter((0..nodes).map(name));
    let cluster =
        Cluster { servers, requests, has_early_timers, has_few_values, solution: PhantomData };
    let mut scenario = Scenario::new(stage.name, cluster, nodes)
        .names(&Vec::from_iter(names.iter().map(String::as_str)))
        .links(if is_small { S::Service::LAB.small_links } else { Links::Unordered })
        .faults(fault_budget(stage))
        .invariant(Invariant::history(
            "linearizable",
            "Each request takes effect once, between its start and its answer.",
            Linearizable::default(),
            linearizable,
        ))
        .goal(Goal::event("answer", "A request is answered.", |event| {
            matches!(event, Event::Answer(_))
        }));
    for (client, inputs) in (first_client..).zip(scripts) {
        scenario = scenario.client(vec![(To::Node(NodeId::at(client)), Next); inputs]);
    }

    let count = u64::from(requests);
    let mut simulation =
        SimulationConfig::default().lasts(FAULT_TIME * count, RECOVERY_TIME * count);
    simulation.steps = STEPS * count;
    if let StageFaults::Transient(kinds) = stage.faults {
        simulation = simulation.fault_kinds(kinds);
        scenario = scenario.may_crash((0..servers).map(NodeId));
    }
    if !is_small && !has_early_timers {
        let description = "Every request of a client that is up is answered.";
        simulation = simulation.progress(Goal::nodes(
            "answered",
            description,
            |cluster: &Cluster<S>, nodes| {
                nodes.iter().all(|node| !node.up || !cluster.has_work(&node.state))
            },
        ));
    }
    // A solution must also answer on a network that stays slow.
    scenario.simulation(simulation.repeats(false).recovery_latency(Latency::MOST))
}

/// Returns the faults of a search. They also select the simulated ones, if crashes are permanent.
fn fault_budget(stage: &Stage) -> Faults {
    let (crashes, restarts, drops, duplicates) = match stage.faults {
        StageFaults::Transient(kinds) => (
            kinds.crashes.into(),
            kinds.crashes.into(),
            kinds.loss.into(),
            kinds.duplication.into(),
        ),
        StageFaults::Permanent { is_lossy } => {
            (u16::from(stage.servers - 1) / 2, 0, is_lossy.into(), is_lossy.into())
        }
    };
    Faults { crashes, restarts, drops, duplicates, ..Faults::NONE }
}

fn linearizable<S: Solution>(
    history: &mut Linearizable<S::Service, NodeId>,
    observed: &Observed<'_, Cluster<S>>,
) -> InvariantResult {
    let Observed::Event { node, event, .. } = observed else { return Ok(()) };
    match event {
        Event::Request(operation) => history.invoke(*node, operation.clone()),
        Event::Answer(output) => history.respond(*node, output.clone())?,
    }
    Ok(())
}
