//! Finds the requests that no run of a check has accepted.

use crate::protocol::{Act, ClientId, RandomInputs, Step};
use crate::scenario::facts::Note;
use crate::scenario::{Invariant, To};
use crate::system::search_state::initial_monitors;
use crate::system::untyped::{AnyProtocol, AnyScenario, AnyStep, Value};
use crate::system::{Dispatcher, Observations, SearchState};

/// By client: the number of requests at the end of its script that no run has accepted. It may leave
/// out clients that have none.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub(crate) struct Unaccepted(pub(crate) Vec<usize>);

impl Unaccepted {
    /// Returns all scripted requests.
    pub(crate) fn all(scenario: &AnyScenario) -> Unaccepted {
        Unaccepted(scenario.scripts.iter().map(|script| script.inputs.len()).collect())
    }

    /// Removes the first `count` requests of a client's script.
    pub(crate) fn accept(&mut self, scenario: &AnyScenario, client: usize, count: usize) {
        if let Some(left) = self.0.get_mut(client) {
            *left = scenario.scripts[client].inputs.len().saturating_sub(count).min(*left);
        }
    }

    /// Returns what the runs of a simulation should accept. A strategy has one entry after those of the
    /// scripts, for the first requests of any of its clients.
    pub(crate) fn of_simulation(scenario: &AnyScenario) -> Unaccepted {
        match scenario.random_inputs() {
            Some(inputs) => {
                let mut unaccepted = Unaccepted::all(scenario).of_scripts(scenario);
                unaccepted.0.push(expected_requests(&inputs));
                unaccepted
            }
            None if scenario.simulation.generates_requests() => Unaccepted::default(),
            None => Unaccepted::all(scenario),
        }
    }

    /// Returns what the runs of a simulation have left of the scripts that they follow.
    pub(crate) fn of_scripts(&self, scenario: &AnyScenario) -> Unaccepted {
        Unaccepted(self.0.iter().copied().take(scenario.scripted_clients().into()).collect())
    }

    /// Records that a client of a strategy has had `count` requests accepted.
    pub(crate) fn accept_random(&mut self, inputs: &RandomInputs<Value>, count: usize) {
        if let Some(left) = self.0.get_mut(usize::from(inputs.first_client)) {
            *left = expected_requests(inputs).saturating_sub(count).min(*left);
        }
    }

    /// Like [`unreached`](Self::unreached), for a simulation, whose requests may come from a strategy.
    pub(crate) fn unreached_by_runs(
        &self,
        scenario: &AnyScenario,
        only: Option<&str>,
    ) -> Vec<String> {
        let mut unreached = self.of_scripts(scenario).unreached(scenario, only);
        let Some(inputs) = scenario.random_inputs() else { return unreached };
        let left = self.0.get(usize::from(inputs.first_client)).copied().unwrap_or(0);
        if left == expected_requests(&inputs) {
            unreached.push("a random input that a node accepts".to_string());
            return unreached;
        }
        let describe = |invariant: &AnyInvariant| {
            format!(
                "a client's second random input, so `{}` was not checked for it: its node may stay \
                 busy, or set `RandomInputs::per_client` to 1",
                invariant.name
            )
        };
        unreached
            .extend(checked_responses(scenario, only).next().filter(|_| left > 0).map(describe));
        unreached
    }

    /// Removes the requests that other runs have accepted.
    pub(crate) fn intersect(&mut self, other: &Unaccepted) {
        self.0.truncate(other.0.len());
        self.0.iter_mut().zip(&other.0).for_each(|(own, other)| *own = *other.min(own));
    }

    /// Returns each client with the two parts of its script, unless all of it was accepted.
    fn scripts<'s>(
        &self,
        scenario: &'s AnyScenario,
    ) -> impl Iterator<Item = (ClientId, (Requests<'s>, Requests<'s>))> {
        let scripts = scenario.scripts.iter().zip(&self.0).enumerate();
        scripts.filter(|(_, (_, left))| **left > 0).map(|(client, (script, left))| {
            (
                ClientId(client as u8),
                script.inputs.split_at(script.inputs.len().saturating_sub(*left)),
            )
        })
    }

    pub(crate) fn notes(&self, scenario: &AnyScenario) -> Vec<Note> {
        let note =
            |(client, (accepted, rest)): (_, (Requests<'_>, Requests<'_>))| Note::NeverAccepted {
                client,
                first: accepted.len(),
                inputs: rest.iter().map(|(_, input)| format!("{input:?}")).collect(),
            };
        self.scripts(scenario).map(note).collect()
    }

    /// Describes the requests that leave `responds` untested. Each would open an obligation, at a
    /// node that has accepted an earlier request of its client, and so may be stuck.
    pub(crate) fn unreached(&self, scenario: &AnyScenario, only: Option<&str>) -> Vec<String> {
        let mut unreached = Vec::new();
        for (client, (accepted, rest)) in self.scripts(scenario) {
            unreached.extend((accepted.len() + 1..).zip(rest).find_map(|(number, (to, input))| {
                let mut nodes = scenario.node_ids().filter(|node| {
                    to.admits(*node) && accepted.iter().any(|(to, _)| to.admits(*node))
                });
                let name = nodes.find_map(|node| {
                    opened_by(
                        scenario,
                        &Step::new(node, Act::Input { client, input: input.clone() }),
                        only,
                    )
                })?;
                Some(format!(
                    "request {number} of {client} (`{input:?}`), so `{name}` was not checked for \
                     it: its node may stay busy, or the runs end too soon"
                ))
            }));
        }
        unreached
    }
}

type Requests<'s> = &'s [(To, Value)];
type AnyInvariant = Invariant<AnyProtocol>;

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
