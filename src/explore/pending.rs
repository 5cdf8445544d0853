//! Finds the faults, inputs and answers that a search which has ended has never taken.
//!
//! A search may leave out steps that cannot matter, such as the drop of an obsolete message. So a fault
//! counts as taken if an expanded state allows it, which is the same in every kind of search.

use std::collections::BTreeSet;

use crate::explore::findings::Search;
use crate::protocol::node::try_user_code;
use crate::protocol::{Act, ClientId};
use crate::recovery::Origin;
use crate::scenario::missed::{BudgetedFault, Missed};
use crate::scenario::{Faults, To};
use crate::system::Unaccepted;
use crate::system::untyped::{AnyScenario, AnyStep, AnyWorld, Value};
use crate::util::errors::Stopped;

/// The declarations of a scenario that no state has satisfied so far.
#[derive(Clone, PartialEq, Eq, Default)]
pub(super) struct Pending {
    pub(super) requests: Unaccepted,
    /// It begins with drops in any case, because a check may search a copy without them.
    pub(super) faults: Vec<BudgetedFault>,
    /// The requests that have been answered.
    pub(super) answers: BTreeSet<(ClientId, u32)>,
}

impl Pending {
    /// Returns all that a search after `prefix` must take.
    pub(super) fn all(scenario: &AnyScenario, prefix: &[AnyStep]) -> Pending {
        let mut faults = Vec::from_iter(Faults { drops: 1, ..scenario.faults }.kinds());
        for step in prefix {
            let taken = match step.act {
                Act::Crash => BudgetedFault::Crash,
                Act::Restart => BudgetedFault::Restart,
                Act::Wiped => BudgetedFault::Wipe,
                Act::Drop { .. } => BudgetedFault::Drop,
                Act::Duplicate { .. } => BudgetedFault::Duplicate,
                Act::Deliver { .. } | Act::Timeout(_) | Act::Input { .. } | Act::Tick => continue,
            };
            faults.retain(|fault| *fault != taken);
        }

        // A search sees the answers themselves.
        let requests = Unaccepted { withheld: Vec::new(), ..Unaccepted::all(scenario) };
        Pending { requests, faults, answers: BTreeSet::new() }
    }

    /// Records a node in a state at this `depth`.
    pub(super) fn observe_node(
        &mut self,
        scenario: &AnyScenario,
        depth: u32,
        is_up: bool,
        has_messages: bool,
    ) {
        let is_expanded = scenario.depth.is_none_or(|max| depth < max);
        let may_lose = !is_up || !scenario.lost_only_when_down;
        self.faults.retain(|fault| match fault {
            BudgetedFault::Crash => is_up,
            _ if !is_expanded => true,
            BudgetedFault::Restart | BudgetedFault::Wipe => is_up,
            BudgetedFault::Drop => !(has_messages && may_lose),
            BudgetedFault::Duplicate => !has_messages,
        });
    }

    /// Returns what is still pending after all states of `search`, which has begun after `prefix`.
    pub(super) fn missed<'a>(
        &self,
        scenario: &AnyScenario,
        search: &impl Search<'a>,
        prefix: &[AnyStep],
        only: Option<&str>,
    ) -> Vec<Missed> {
        let declared = scenario.faults.kinds().filter(|fault| self.faults.contains(fault));
        let mut missed = Vec::from_iter(declared.map(Missed::Fault));

        let answers = self.missed_answers(scenario, prefix);
        let is_guarded = |to, input: &Value| is_guarded(scenario, search, to, input);
        for miss in self.requests.missed(scenario, only, &is_guarded) {
            let is_explained = |answer: &Missed| match (answer, &miss) {
                (Missed::Answer { client, .. }, Missed::Inputs { client: own, .. }) => {
                    client == own
                }
                _ => false,
            };
            if !answers.iter().any(is_explained) {
                missed.push(miss);
            }
        }
        missed.extend(answers);
        missed
    }

    /// Returns the first answer that each client has awaited in vain. No client waits after its last input.
    fn missed_answers(&self, scenario: &AnyScenario, prefix: &[AnyStep]) -> Vec<Missed> {
        if !scenario.waits_without_retries() {
            return Vec::new();
        }

        let (mut missed, mut has_asked) = (Vec::new(), false);
        for (index, (script, left)) in scenario.scripts.iter().zip(&self.requests.left).enumerate()
        {
            let client = ClientId(index as u8);
            let is_own = |step: &&AnyStep| matches!(step.act, Act::Input { client: own, .. } if own == client);
            let sent = prefix.iter().filter(is_own).count()..script.inputs.len() - left;
            has_asked |= !sent.is_empty();

            let mut awaited = sent.filter(|number| number + 1 < script.inputs.len());
            let number = awaited.find(|number| !self.answers.contains(&(client, *number as u32)));
            missed.extend(number.map(|number| Missed::Answer { client, number }));
        }

        let is_request = |(client, number): &(ClientId, u32)| {
            u16::try_from(*number)
                .is_ok_and(|number| scenario.next_input(*client, number).is_some())
        };
        if missed.is_empty() && has_asked && !self.answers.iter().any(is_request) {
            missed.push(Missed::AnyAnswer);
        }
        missed
    }
}

/// Returns whether there is an input guard, and a state in which a node would accept `input` without it.
fn is_guarded<'a>(scenario: &AnyScenario, search: &impl Search<'a>, to: To, input: &Value) -> bool {
    let accepts = |world: &AnyWorld| {
        scenario.node_ids().zip(&world.nodes).any(|(me, node)| {
            let accepts = || node.accepts(&scenario.protocol, me, input);
            to.admits(me) && node.up && try_user_code(accepts).unwrap_or(true)
        })
    };
    let visit = &mut |_, origin: Origin<'_>| {
        let is_accepted = match origin {
            Origin::State(state) => accepts(&state.world),
            Origin::Packed { unpack, .. } => accepts(&unpack().world),
            Origin::World(..) | Origin::Interned(_) => unreachable!("a state of the main search"),
        };
        if is_accepted { Err(Stopped::BY_VISITOR) } else { Ok(()) }
    };

    // If the states are gone, nothing shows that the guard is not the cause.
    !scenario.input_guards.is_empty() && search.for_each_world(visit).is_err()
}
