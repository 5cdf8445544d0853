//! The requests of a stalled run. The check of its fix sends them, whatever clients the scenario has.

use serde::{Deserialize, Serialize};

use super::Counterexample;
use crate::protocol::{Act, ClientId, Node, NodeId, Protocol, Step};
use crate::scenario::{ClientScript, To};
use crate::simulate::Rerun;
use crate::system::Start;
use crate::system::untyped::{AnyScenario, ConvertSteps, Value};

/// A request of a stalled run's client. `I` is the protocol's type of inputs.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct SavedRequest<I> {
    /// The client. Its requests are listed in their order.
    pub client: ClientId,
    /// The number of the request, if it was generated. The others make up the client's whole script.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub number: Option<u32>,
    /// Its target, unless any node may get it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub to: Option<NodeId>,
    /// The input.
    pub input: I,
}

impl SavedRequest<Value> {
    fn new(client: ClientId, number: Option<u32>, (to, input): (To, Value)) -> Self {
        let to = if let To::Node(node) = to { Some(node) } else { None };
        SavedRequest { client, number, to, input }
    }

    fn entry(&self) -> (To, Value) {
        (self.to.map_or(To::Any, To::Node), self.input.clone())
    }
}

/// Converts the input of a request as `convert` does that of a step.
pub(super) fn convert_request<P: Protocol, Q: Protocol>(
    SavedRequest { client, number, to, input }: SavedRequest<P::Input>,
    convert: ConvertSteps<P, Q>,
) -> SavedRequest<Q::Input> {
    let step = convert(&[Step::new(NodeId(0), Act::Input { client, input })]).remove(0);
    let Act::Input { input, .. } = step.act else { unreachable!("a step keeps its kind") };
    SavedRequest { client, number, to, input }
}

/// Returns the requests of the scripts that a simulation of `scenario` follows.
fn scripted(scenario: &AnyScenario) -> Vec<SavedRequest<Value>> {
    let mut requests = Vec::new();
    for (client, script) in (0..scenario.scripted_clients()).map(ClientId).zip(&scenario.scripts) {
        requests.extend(script.inputs.iter().map(|it| SavedRequest::new(client, None, it.clone())));
    }
    requests
}

/// Returns the requests of a run that misses `goal`. The clients of programs are a part of their
/// configuration.
pub(super) fn of_stall(
    run: &Rerun,
    scenario: &AnyScenario,
    goal: &str,
) -> Option<Vec<SavedRequest<Value>>> {
    if scenario.runtime_kind().is_programs() {
        return None;
    }
    let mut requests = scripted(scenario);
    if scenario.generates_requests() {
        let generated = run.generated_requests(scenario, goal).into_iter();
        requests.extend(
            generated.map(|((client, number), it)| SavedRequest::new(client, Some(number), it)),
        );
    }
    Some(requests)
}

impl Counterexample {
    /// Returns `scenario` with scripts that send the file's requests, unless its own clients do.
    #[inline]
    pub(crate) fn with_own_requests(&self, scenario: &AnyScenario) -> Option<AnyScenario> {
        let (requests, run) = self.requests.as_ref().zip(self.run.as_ref())?;
        let (generated, scripts): (Vec<_>, Vec<_>) =
            requests.iter().partition(|it| it.number.is_some());
        let is_generated = |request: &&SavedRequest<Value>| {
            scenario
                .requests(request.client, request.number.unwrap_or(0))
                .contains(&request.entry())
        };
        let has_same_clients = scripted(scenario).iter().eq(scripts)
            && self.needs().inputs == scenario.inputs_digest(run.key().streams())
            && (generated.is_empty() || run.plan.workload.clients <= scenario.simulated_clients())
            && (scenario.has_random_inputs() || generated.iter().all(is_generated));
        if has_same_clients {
            return None;
        }

        let mut own = scenario.clone();
        let config = &mut own.simulation;
        (config.clients, config.request, config.operations) = (0, None, None);
        let clients = requests.iter().map(|it| usize::from(it.client.0) + 1).max().unwrap_or(0);
        own.scripts = vec![ClientScript { inputs: Vec::new() }; clients];
        for request in requests {
            own.scripts[usize::from(request.client.0)].inputs.push(request.entry());
        }

        // A repair may add a failure detector, whose reports are no requests.
        let nodes = Start::of_trace(scenario, &[]).state.world.nodes;
        let is_report = |(_, input): &(To, Value)| {
            let down = |id: NodeId| Some(Node { up: false, ..Node::clone(nodes.get(id.index())?) });
            scenario
                .node_ids()
                .any(|id| down(id).is_some_and(|node| scenario.is_report(input, id, &node)))
        };
        let added = scenario.scripts.iter().skip(clients);
        own.scripts.extend(added.filter(|script| script.inputs.iter().all(is_report)).cloned());
        Some(own)
    }

    /// Returns the file to replay in the scenario of [`with_own_requests`](Self::with_own_requests). No
    /// strategy matters there, and a generated request is sent once.
    #[inline]
    pub(crate) fn for_own_requests(&self) -> Counterexample {
        let mut file = self.clone();
        file.recorded.details.needs.inputs = None;
        if let Some(run) = &mut file.run {
            run.plan.workload.repeats &= !self.has_generated_requests();
        }
        file
    }

    #[inline]
    pub(crate) fn has_generated_requests(&self) -> bool {
        self.requests.iter().flatten().any(|request| request.number.is_some())
    }

    /// Returns whether this is a stall that records no requests, and had more clients than `scenario` has.
    #[inline]
    pub(crate) fn lacks_clients_in(&self, scenario: &AnyScenario) -> bool {
        let has_more = |run: &Rerun| run.plan.workload.clients > scenario.simulated_clients();
        self.requests.is_none()
            && !scenario.runtime_kind().is_programs()
            && self.run.as_ref().is_some_and(has_more)
    }
}
