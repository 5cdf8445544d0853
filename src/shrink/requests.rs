//! The order in which simulated clients send their requests.
//!
//! A client may retry a request or give up waiting for its answer, but it never skips one. Removing
//! steps leaves gaps, which are closed by sending earlier requests instead, or in addition.

use std::collections::BTreeMap;

use crate::protocol::ClientId;
use crate::scenario::To;
use crate::shrink::lenient::common_affix_len;
use crate::system::untyped::{AnyAct, AnyScenario, AnyStep, Value};

/// The most requests that are added to close one gap.
const MAX_GAP: u32 = 200;

/// The requests of a simulation's clients.
#[derive(Clone, Copy)]
pub(super) struct Requests {
    /// Whether a client starts its script again after the last input.
    pub(super) repeats: bool,
}

/// Which request stands in for one that comes after a gap. Those before it are added.
#[derive(Clone, Copy)]
pub(super) enum Substitute {
    /// The client's next request.
    Next,
    /// Its next request of the same variant.
    Similar,
    /// The request itself.
    Same,
}

impl Requests {
    /// Returns what a client may send as its request `number`.
    fn get(self, scenario: &AnyScenario, client: ClientId, number: u32) -> Vec<(To, Value)> {
        if scenario.storm.generates_requests() {
            return scenario.requests(client, number);
        }
        let script = scenario.lanes.get(usize::from(client.0)).map_or(&[][..], |one| &one.inputs);
        let period = if self.repeats { script.len().max(1) } else { usize::MAX };
        Vec::from_iter(script.get(number as usize % period).cloned())
    }

    /// Returns whether each input of a trace is its client's next request, or a retry.
    pub(super) fn are_in_order(self, scenario: &AnyScenario, trace: &[AnyStep]) -> bool {
        let mut clients: BTreeMap<ClientId, (u32, Option<&Value>)> = BTreeMap::new();
        trace.iter().all(|step| {
            let AnyAct::Input { client, input } = &step.act else { return true };
            let is_request = |number| {
                let requests = self.get(scenario, *client, number);
                requests.iter().any(|(to, request)| request == input && to.admits(step.node))
            };
            let (next, last) = clients.entry(*client).or_default();
            let may_retry = last.replace(input) == Some(input) && scenario.retries();
            let is_next = is_request(*next);
            *next += u32::from(is_next);
            is_next || may_retry && is_request(*next - 1)
        })
    }

    /// Returns the steps with their gaps closed. They may no longer be enabled, or fail.
    pub(super) fn without_gaps(
        self,
        scenario: &AnyScenario,
        trace: &[AnyStep],
        substitute: Substitute,
    ) -> Option<Vec<AnyStep>> {
        let mut next: BTreeMap<ClientId, u32> = BTreeMap::new();
        // By client: the last input of the trace, and the request that stands in for it.
        let mut last: BTreeMap<ClientId, (&Value, (To, Value))> = BTreeMap::new();
        let mut steps = Vec::new();
        for step in trace {
            let &AnyAct::Input { client, ref input } = &step.act else {
                steps.push(step.clone());
                continue;
            };
            let send = |(to, input): &(To, Value)| AnyStep {
                node: if let To::Node(node) = *to { node } else { step.node },
                act: AnyAct::Input { client, input: input.clone() },
                choices: step.choices.clone(),
            };
            if let Some((_, request)) = last.get(&client).filter(|(last, _)| *last == input)
                && scenario.retries()
            {
                steps.push(send(request));
                continue;
            }
            let next = next.entry(client).or_default();
            let requests =
                (*next..*next + MAX_GAP).map(|number| self.get(scenario, client, number));
            let request = requests.map_while(|all| most_similar(all, input)).find(|request| {
                *next += 1;
                steps.push(send(request));
                match substitute {
                    Substitute::Next => true,
                    Substitute::Similar => {
                        request.0.admits(step.node) && request.1.is_same_variant(input)
                    }
                    Substitute::Same => request.0.admits(step.node) && request.1 == *input,
                }
            })?;
            last.insert(client, (input, request));
        }
        Some(steps)
    }
}

fn most_similar(mut requests: Vec<(To, Value)>, input: &Value) -> Option<(To, Value)> {
    if requests.len() < 2 {
        return requests.pop();
    }
    let text = format!("{input:?}");
    requests.into_iter().max_by_key(|(_, request)| common_affix_len(&format!("{request:?}"), &text))
}
