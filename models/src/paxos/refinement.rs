//! Consensus, the problem that Paxos solves (§2.1).

use std::collections::BTreeSet;

use splitbrain::{Enabled, Mapping, Observed, Scenario, Transitions, data};

use super::{Event, Paxos, Propose, Value, Votes};

/// The specification: one of the proposed values is chosen, and only that value is learned.
#[data(Copy)]
pub struct Consensus {
    /// The number of values that may be proposed, from `Value(1)`.
    pub values: u8,
}

/// The state of [`Consensus`].
#[data(Default)]
pub struct Choice {
    /// The values that clients have proposed.
    pub proposed: BTreeSet<Value>,
    /// The chosen values. The specification never has more than one.
    pub chosen: Vec<Value>,
    /// The values that proposers have reported as chosen.
    pub learned: BTreeSet<Value>,
}

/// The actions of [`Consensus`].
#[data(Copy)]
pub enum ConsensusAction {
    /// A client proposes a value.
    Propose(Value),
    /// A proposed value is chosen.
    Choose(Value),
    /// The chosen value is learned.
    Learn(Value),
}

impl Transitions for Consensus {
    type State = Choice;
    type Action = ConsensusAction;

    fn first(&self) -> Vec<Choice> {
        vec![Choice::default()]
    }

    fn next(&self, choice: &Choice, enabled: &mut Enabled<'_, Self>) {
        for value in (1..=self.values).map(Value) {
            if !choice.proposed.contains(&value) {
                enabled
                    .add(ConsensusAction::Propose(value), |state| _ = state.proposed.insert(value));
            } else if choice.chosen.is_empty() {
                enabled.add(ConsensusAction::Choose(value), |state| state.chosen.push(value));
            } else if choice.chosen.contains(&value) {
                enabled.add(ConsensusAction::Learn(value), |state| _ = state.learned.insert(value));
            }
        }
    }
}

/// Adds the invariant that the scenario refines `spec`.
///
/// A value is chosen once a quorum has voted for it in one ballot. Acceptors remember only their
/// last vote, so the mapping keeps the votes in a history variable.
pub fn refining_consensus(scenario: Scenario<Paxos>, spec: Consensus) -> Scenario<Paxos> {
    let history = (Choice::default(), Votes::new(scenario.protocol.phases.accept.clone()));
    let mapping = Mapping::history(history, record, |_, _, (choice, votes)| Choice {
        chosen: votes.chosen().to_vec(),
        ..choice.clone()
    });
    scenario.refines(spec, mapping)
}

fn record((choice, votes): &mut (Choice, Votes), observed: &Observed<'_, Paxos>) {
    match observed {
        Observed::Input { input: Propose(value), .. } => _ = choice.proposed.insert(*value),
        Observed::Event { node, event: Event::Accepted(vote), .. } => votes.cast(*node, *vote),
        Observed::Event { event: Event::Learned(value), .. } => _ = choice.learned.insert(*value),
        Observed::Event { .. } | Observed::Crash { .. } | Observed::Restart { .. } => {}
    }
}
