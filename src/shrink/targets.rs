//! The nodes to which the requests of a trace may be sent. A trace does not record them, and a
//! smaller trace must not send a request where no client would.

use std::collections::BTreeMap;
use std::collections::btree_map::Entry;

use crate::protocol::{ClientId, NodeId};
use crate::scenario::To;
use crate::system::untyped::{AnyAct, AnyScenario, AnyStep, Value};
use crate::util::lists::distinct;

/// A shrunk trace lacks most requests of its run, so this many more than it has are generated.
const MARGIN: usize = 2_000;

/// The targets that the scenario gives to the requests of a trace.
pub(super) struct Targets(BTreeMap<(ClientId, Value), Vec<To>>);

impl Targets {
    pub(super) fn new(scenario: &AnyScenario, trace: &[AnyStep]) -> Targets {
        let mut known: BTreeMap<(ClientId, Value), Vec<To>> = BTreeMap::new();
        for (script, client) in scenario.scripts.iter().zip(0..) {
            for (to, input) in &script.inputs {
                known.entry((ClientId(client), input.clone())).or_default().push(*to);
            }
        }
        let mut missing: Vec<(ClientId, &Value)> = Vec::new();
        for step in trace {
            if let AnyAct::Input { client, input } = &step.act
                && !known.contains_key(&(*client, input.clone()))
            {
                missing.push((*client, input));
            }
        }
        if let Some(inputs) = scenario.random_inputs() {
            for (client, input) in &missing {
                let recipe = scenario.protocol.recipes().get(*client, input);
                let to = recipe.map(|recipe| inputs.target(recipe.seed));
                known.insert((*client, (*input).clone()), Vec::from_iter(to));
            }
        }
        let Some(request) = scenario.simulation.request else { return Targets(known) };
        for inputs in distinct(missing).chunk_by(|one, other| one.0 == other.0) {
            let client = inputs[0].0;
            let mut left = inputs.len();
            let numbers = 0..(trace.len() + MARGIN) as u32;
            for (to, input) in
                numbers.map_while(|number| request(&scenario.protocol, client, number))
            {
                if inputs.binary_search(&(client, &input)).is_ok()
                    && let Entry::Vacant(entry) = known.entry((client, input))
                {
                    entry.insert(vec![to]);
                    left -= 1;
                }
                if left == 0 {
                    break;
                }
            }
        }
        Targets(known)
    }

    /// Returns the target of a request that was sent to `node`. If it is not known, that node is
    /// the only one.
    pub(super) fn get(&self, client: ClientId, input: &Value, node: NodeId) -> To {
        let known = self.0.get(&(client, input.clone())).into_iter().flatten();
        known.copied().find(|to| to.admits(node)).unwrap_or(To::Node(node))
    }
}
