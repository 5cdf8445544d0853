//! The property that a scripted input is accepted again after faults stop. A short check adds it to a
//! scenario, and so does the replay of its counterexample.

use crate::invariants::violated;
use crate::protocol::{ClientId, NodeId, Nodes, Protocol};
use crate::scenario::recovery::RecoveryConfig;
use crate::scenario::{Invariant, Scenario, To};
use crate::util::shape::simplified_debug;

/// An input of a client's script.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) struct ScriptedInput {
    pub(crate) client: ClientId,
    pub(crate) position: u16,
}

impl ScriptedInput {
    /// Returns the name of its property. Saved files contain that, so it is frozen.
    pub(crate) fn property_name(self) -> String {
        format!("accepts-c{}-input-{}", self.client.0, u32::from(self.position) + 1)
    }
}

impl<P: Protocol> Scenario<P> {
    pub(crate) fn scripted_inputs(&self) -> Vec<ScriptedInput> {
        let mut inputs = Vec::new();
        for (script, client) in self.scripts.iter().zip(0..=u8::MAX) {
            let positions = (0..=u16::MAX).take(script.inputs.len());
            inputs.extend(
                positions.map(|position| ScriptedInput { client: ClientId(client), position }),
            );
        }
        inputs
    }

    pub(crate) fn scripted(&self, input: ScriptedInput) -> &(To, P::Input) {
        self.next_input(input.client, input.position).expect("an input of a script")
    }

    /// Returns the property that one of the targets of an input accepts it after faults stop.
    pub(crate) fn acceptance(&self, input: ScriptedInput) -> Invariant<P> {
        let (to, value) = self.scripted(input).clone();
        let description = "After faults stop, a target of the input accepts it.";
        let refusal = self.refusal(input);
        let is_accepted = move |protocol: &P, nodes: &Nodes<P>| {
            let mut targets = (0..nodes.len()).map(NodeId::at).filter(|id| to.admits(*id));
            match targets.any(|id| nodes[id.index()].accepts(protocol, id, &value)) {
                true => Ok(()),
                false => violated(refusal.clone()),
            }
        };

        let (name, config) = (input.property_name(), RecoveryConfig::default());
        let invariant = Invariant::recovers_capturing(&name, description, config, is_accepted);
        if self.faults.drops > 0 { invariant.despite_loss() } else { invariant }
    }

    /// Says that no target accepts an input, with node ids.
    pub(crate) fn refusal(&self, input: ScriptedInput) -> String {
        match self.scripted(input) {
            (To::Node(id), value) => format!("{id} refuses the input {}", simplified_debug(value)),
            (To::Any, value) => format!("every node refuses the input {}", simplified_debug(value)),
        }
    }

    /// Returns the [`acceptance`](Self::acceptance) with this name, if there is one.
    pub(crate) fn acceptance_named(&self, name: &str) -> Option<Invariant<P>> {
        let input = self.scripted_inputs().into_iter().find(|it| it.property_name() == name)?;
        Some(self.acceptance(input))
    }

    /// Adds the property of a saved counterexample, if that is one that a short check has added.
    pub(crate) fn add_acceptance_named(&mut self, name: &str) {
        if self.find_invariant(name).is_none() {
            self.invariants.extend(self.acceptance_named(name));
        }
    }
}
