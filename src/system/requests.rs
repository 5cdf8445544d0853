//! Finds the scripted requests that no run of a check has accepted.

use crate::protocol::{Act, ClientId, Step};
use crate::scenario::To;
use crate::scenario::facts::Note;
use crate::system::search_state::initial_monitors;
use crate::system::untyped::{AnyScenario, AnyStep, Value};
use crate::system::{Dispatcher, Observations, SearchState};

/// By client: the number of requests at the end of its script that no run has accepted. It may leave
/// out clients that have none.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub(crate) struct Unaccepted(pub(crate) Vec<usize>);

impl Unaccepted {
    /// Returns all scripted requests.
    pub(crate) fn all(scenario: &AnyScenario) -> Unaccepted {
        Unaccepted(scenario.lanes.iter().map(|script| script.inputs.len()).collect())
    }

    /// Removes the first `count` requests of a client's script.
    pub(crate) fn accept(&mut self, scenario: &AnyScenario, client: usize, count: usize) {
        if let Some(left) = self.0.get_mut(client) {
            *left = scenario.lanes[client].inputs.len().saturating_sub(count).min(*left);
        }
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
        let scripts = scenario.lanes.iter().zip(&self.0).enumerate();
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

/// Returns a `responds` invariant that opens an obligation when it observes this input.
fn opened_by(scenario: &AnyScenario, input: &AnyStep, only: Option<&str>) -> Option<&'static str> {
    let mut checked = scenario.invariants.iter().filter(|invariant| {
        invariant.responses.is_some() && only.is_none_or(|only| only == invariant.name)
    });
    let opens = checked.find(|invariant| {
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
