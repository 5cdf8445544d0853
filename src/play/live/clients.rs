//! Finds the request that each client sends next, from the inputs and answers of a trace.
//!
//! Requests are those of a simulation. A scenario may have other ones for its search, in scripts. The
//! two can use one id for different commands, so a trace has requests of only one kind.

use crate::protocol::{Act, ClientId};
use crate::scenario::To;
use crate::scenario::clients::ClientRule;
use crate::simulate::run::clients::ClientPosition;
use crate::system::SearchState;
use crate::system::untyped::{AnyScenario, AnyStep, Value};
use crate::util::lists::SharedSort;

/// The most requests in a row that a client is seen to give up before any node has accepted them.
const MAX_GIVEN_UP: u32 = 16;
/// The most alternatives that are offered for one request, from a mix of operations and keys.
const MAX_ALTERNATIVES: usize = 6;

#[derive(Clone)]
pub(super) struct Clients {
    /// Empty if the trace has an input that no simulated client would send.
    simulated: Vec<Client>,
    /// Whether a search could have sent every input.
    pub(super) follow_scripts: bool,
}

#[derive(Clone, Default)]
struct Client {
    number: u32,
    /// The request with that number, if it was accepted and needs an answer.
    open: Option<(To, Value)>,
}

pub(super) struct Request {
    pub(super) client: ClientId,
    pub(super) to: To,
    pub(super) input: Value,
    /// Whether it was sent before, and has no answer yet.
    pub(super) is_open: bool,
}

impl Clients {
    pub(super) fn new(scenario: &AnyScenario) -> Clients {
        let first = scenario.random_inputs().map_or(0, |inputs| inputs.first_client);
        let count = usize::from(first) + usize::from(scenario.simulated_clients());
        Clients { simulated: vec![Client::default(); count], follow_scripts: true }
    }

    /// Called with each step, and the state before it.
    pub(super) fn observe_input(
        &mut self,
        scenario: &AnyScenario,
        state: &SearchState,
        step: &AnyStep,
    ) {
        let Act::Input { client: id, input } = &step.act else { return };
        self.follow_scripts &= scripted(scenario, state, *id).is_some_and(|(_, it)| it == input);
        let index = usize::from(id.0);
        if self.simulated.is_empty() {
            return;
        }

        // An open-loop workload has more ids than clients.
        self.simulated.resize(self.simulated.len().max(index + 1), Client::default());
        let client = &mut self.simulated[index];
        if scenario.retries() && client.open.as_ref().is_some_and(|(_, open)| open == input) {
            return;
        }
        let waits = scenario.client_rule() != ClientRule::Continues;
        let first = client.number + u32::from(client.open.is_some());
        let found = (first..=first + if waits { MAX_GIVEN_UP } else { 0 }).find_map(|number| {
            if let Some(inputs) = scenario.random_inputs().filter(|it| it.has_client(*id)) {
                let to = if inputs.targets.is_empty() { To::Any } else { To::Node(step.node) };
                return Some((number, (to, input.clone())));
            }
            let requests = scenario.client_inputs(*id, number, scenario.repeats());
            Some((number, requests.into_iter().find(|(_, it)| it == input)?))
        });
        match found {
            Some((number, request)) if waits => {
                *client = Client { open: Some(request), ..Client::at(scenario, *id, number) };
            }
            Some((number, _)) => *client = Client::at(scenario, *id, number + 1),
            None => self.simulated.clear(),
        }
    }

    pub(super) fn observe_answers(&mut self, scenario: &AnyScenario, events: &[Value]) {
        for (id, number) in events.iter().filter_map(|it| scenario.protocol.answered_by(it)) {
            if let Some(client) = self.simulated.get_mut(usize::from(id.0))
                && client.number == number
            {
                *client = Client::at(scenario, id, number + 1);
            }
        }
    }

    /// Returns where simulated clients continue, if they can.
    pub(super) fn positions(&self) -> Vec<ClientPosition> {
        let position =
            |it: &Client| ClientPosition { request: it.number, is_open: it.open.is_some() };
        self.simulated.iter().map(position).collect()
    }

    /// Returns the new requests, and then the open ones.
    pub(super) fn next_requests(
        &self,
        scenario: &AnyScenario,
        state: &SearchState,
    ) -> Vec<Request> {
        let mut requests = Vec::new();
        let mut add = |client, (to, input), is_open| {
            requests.push(Request { client, to, input, is_open });
        };
        for (id, client) in (0..=u8::MAX).map(ClientId).zip(&self.simulated) {
            if let Some(open) = &client.open {
                add(id, open.clone(), true);
                continue;
            }
            let next = scenario.client_inputs(id, client.number, scenario.repeats());
            next.into_iter().take(MAX_ALTERNATIVES).for_each(|request| add(id, request, false));
        }
        if self.simulated.is_empty() && self.follow_scripts {
            for id in (0..=u8::MAX).map(ClientId).take(scenario.scripts.len()) {
                if let Some(request) = scripted(scenario, state, id) {
                    add(id, request.clone(), false);
                }
            }
        }
        requests.shared_sort_by_key(|request| request.is_open);
        requests
    }
}

impl Client {
    fn at(scenario: &AnyScenario, id: ClientId, number: u32) -> Client {
        let repeats = scenario.repeats() && id.0 < scenario.scripted_clients();
        Client { number: scenario.script_position(id, number, repeats), open: None }
    }
}

/// Returns the input that a search sends next.
fn scripted<'a>(
    scenario: &'a AnyScenario,
    state: &SearchState,
    client: ClientId,
) -> Option<&'a (To, Value)> {
    scenario.next_input(client, *state.budget_usage.scripts.get(usize::from(client.0))?)
}
