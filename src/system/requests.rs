//! Finds the requests that no run of a check has accepted.

use crate::protocol::{Act, ClientId, RandomInputs, Step};
use crate::scenario::missed::Missed;
use crate::system::search_state::initial_monitors;
use crate::system::untyped::{AnyInvariant, AnyScenario, AnyStep, Value};
use crate::system::{Dispatcher, Observations, SearchState};

/// The requests at the end of each script that no run has sent. A list may leave out clients that have none.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub(crate) struct Unaccepted {
    /// By client: the number that no run has accepted.
    pub(crate) left: Vec<usize>,
    /// By client: the number that no run has let it send, because it was still waiting for an answer.
    pub(crate) withheld: Vec<usize>,
}

impl Unaccepted {
    /// Returns all scripted requests.
    pub(crate) fn all(scenario: &AnyScenario) -> Unaccepted {
        let left = Vec::from_iter(scenario.scripts.iter().map(|script| script.inputs.len()));
        let withheld = match scenario.has_waiting_scripts() {
            true => left.iter().map(|count| count.saturating_sub(1)).collect(),
            false => Vec::new(),
        };
        Unaccepted { left, withheld }
    }

    /// Records that a client no longer waits for any of its first `count` requests.
    pub(crate) fn release(&mut self, scenario: &AnyScenario, client: usize, count: usize) {
        if let Some(left) = self.withheld.get_mut(client) {
            *left = scenario.scripts[client].inputs.len().saturating_sub(count + 1).min(*left);
        }
    }

    /// Removes the first `count` requests of a client's script.
    pub(crate) fn accept(&mut self, scenario: &AnyScenario, client: usize, count: usize) {
        if let Some(left) = self.left.get_mut(client) {
            *left = scenario.scripts[client].inputs.len().saturating_sub(count).min(*left);
        }
    }

    /// Returns what the runs of a simulation should accept. A strategy has one entry after those of the
    /// scripts, for the first requests of any of its clients.
    pub(crate) fn of_simulation(scenario: &AnyScenario) -> Unaccepted {
        match scenario.random_inputs() {
            Some(inputs) => {
                let mut unaccepted = Unaccepted::all(scenario).of_scripts(scenario);
                unaccepted.left.push(expected_requests(&inputs));
                unaccepted
            }
            None if scenario.simulation.generates_requests() => Unaccepted::default(),
            None => Unaccepted::all(scenario),
        }
    }

    /// Returns what the runs of a simulation have left of the scripts that they follow.
    pub(crate) fn of_scripts(&self, scenario: &AnyScenario) -> Unaccepted {
        let mut own = self.clone();
        own.left.truncate(scenario.scripted_clients().into());
        own.withheld.truncate(scenario.scripted_clients().into());
        own
    }

    /// Records that a client of a strategy has had `count` requests accepted.
    pub(crate) fn accept_random(&mut self, inputs: &RandomInputs<Value>, count: usize) {
        if let Some(left) = self.left.get_mut(usize::from(inputs.first_client)) {
            *left = expected_requests(inputs).saturating_sub(count).min(*left);
        }
    }

    /// Like [`missed`](Self::missed), for a simulation, whose requests may come from a strategy.
    pub(crate) fn missed_by_runs(&self, scenario: &AnyScenario, only: Option<&str>) -> Vec<Missed> {
        let mut missed = self.of_scripts(scenario).missed(scenario, only, &|_, _| false);
        let Some(inputs) = scenario.random_inputs() else { return missed };

        let left = self.left.get(usize::from(inputs.first_client)).copied().unwrap_or(0);
        if left == expected_requests(&inputs) {
            missed.push(Missed::Other("a random input that a node accepts".to_string()));
        } else if left > 0
            && let Some(invariant) = checked_responses(scenario, only).next()
        {
            missed.push(Missed::Other(format!(
                "a client's second random input, so `{}` was not checked for it: its node may stay \
                 busy, or set `RandomInputs::per_client` to 1",
                invariant.name
            )));
        }
        missed
    }

    /// Removes the requests that other runs have accepted.
    pub(crate) fn intersect(&mut self, other: &Unaccepted) {
        for (own, other) in [(&mut self.left, &other.left), (&mut self.withheld, &other.withheld)] {
            own.truncate(other.len());
            own.iter_mut().zip(other).for_each(|(own, other)| *own = *other.min(own));
        }
    }

    /// Returns what keeps each client from finishing its script. `is_guarded` says whether an input
    /// guard holds back a client's request with some index.
    pub(crate) fn missed(
        &self,
        scenario: &AnyScenario,
        only: Option<&str>,
        is_guarded: &dyn Fn(ClientId, usize) -> bool,
    ) -> Vec<Missed> {
        let mut missed = Vec::new();
        for (index, (script, &left)) in scenario.scripts.iter().zip(&self.left).enumerate() {
            let (client, first) = (ClientId(index as u8), script.inputs.len().saturating_sub(left));
            let rest = &script.inputs[first..];
            if rest.is_empty() {
                continue;
            }

            missed.push(if self.withheld.get(index) == Some(&rest.len()) {
                Missed::Answer { client, number: first - 1 }
            } else if let Some(obligation) = missed_obligation(scenario, client, first, only) {
                obligation
            } else {
                let inputs = rest.iter().map(|(_, input)| format!("{input:?}")).collect();
                Missed::Inputs { client, first, inputs, is_guarded: is_guarded(client, first) }
            });
        }
        missed
    }
}

/// Returns the request of a script, from the index `first` on, that leaves `responds` untested. It would
/// open an obligation at a node that has accepted an earlier request of its client, and so may be stuck.
fn missed_obligation(
    scenario: &AnyScenario,
    client: ClientId,
    first: usize,
    only: Option<&str>,
) -> Option<Missed> {
    let (accepted, rest) = scenario.scripts[usize::from(client.0)].inputs.split_at(first);
    (first + 1..).zip(rest).find_map(|(number, (to, input))| {
        let mut nodes = scenario
            .node_ids()
            .filter(|node| to.admits(*node) && accepted.iter().any(|(to, _)| to.admits(*node)));
        let name = nodes.find_map(|node| {
            opened_by(scenario, &Step::new(node, Act::Input { client, input: input.clone() }), only)
        })?;
        Some(Missed::Other(format!(
            "request {number} of {client} (`{input:?}`), so `{name}` was not checked for it: its \
             node may stay busy, or the runs end too soon"
        )))
    })
}

/// The second request of a client shows that the first has not left its node stuck.
fn expected_requests(inputs: &RandomInputs<Value>) -> usize {
    inputs.per_client.min(2).into()
}

/// Returns the `responds` invariants that are checked.
fn checked_responses<'s>(
    scenario: &'s AnyScenario,
    only: Option<&str>,
) -> impl Iterator<Item = &'s AnyInvariant> {
    scenario.invariants.iter().filter(move |invariant| {
        invariant.responses.is_some() && only.is_none_or(|only| only == invariant.name)
    })
}

/// Returns a `responds` invariant that opens an obligation when it observes this input.
fn opened_by(scenario: &AnyScenario, input: &AnyStep, only: Option<&str>) -> Option<&'static str> {
    let opens = checked_responses(scenario, only).find(|invariant| {
        let mut monitors = initial_monitors(scenario);
        let world = SearchState::first(scenario).world;
        if let Some(node) = world.nodes.get(input.node.index()) {
            Dispatcher::new(&scenario.protocol, &[], &mut monitors, &mut Observations::default())
                .observe_step(input, node, &scenario.outbox());
        }
        scenario
            .monitor_index(invariant.name)
            .is_some_and(|index| monitors[index].monitor.has_seen_action())
    });
    opens.map(|invariant| invariant.name)
}
