//! Finds the faults, inputs and answers that a search which has ended has never taken.
//!
//! A search may leave out steps that cannot matter, such as the drop of an obsolete message. So a fault
//! counts as taken if an expanded state allows it, which is the same in every kind of search.

use std::collections::BTreeSet;

use crate::explore::findings::Search;
use crate::protocol::node::try_user_code;
use crate::protocol::{Act, ClientId};
use crate::recovery::Origin;
use crate::scenario::Faults;
use crate::scenario::missed::{BudgetedFault, Missed};
use crate::system::untyped::{AnyScenario, AnyStep};
use crate::system::{SearchState, Unaccepted};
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
        let faults = Faults { drops: 1, ..scenario.faults }.kinds_after(prefix).collect();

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
        let is_guarded = |client, index| is_guarded(scenario, search, client, index);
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
        let has_answer = self.answers.iter().any(is_request) || scenario.has_answer_in(prefix);
        if missed.is_empty() && has_asked && !has_answer {
            missed.push(Missed::AnyAnswer);
        }
        missed
    }
}

/// Returns whether there is a state in which only a guard keeps `client` from sending its input at `index`.
fn is_guarded<'a>(
    scenario: &AnyScenario,
    search: &impl Search<'a>,
    client: ClientId,
    index: usize,
) -> bool {
    let clients = search.images_of(client);
    let holds_back = |state: &SearchState, client: ClientId| {
        let (sent, world) = (state.budget_usage.scripts[usize::from(client.0)], &state.world);
        let next = scenario.next_input(client, sent).filter(|_| usize::from(sent) == index);
        next.is_some_and(|(to, input)| {
            scenario.node_ids().zip(&world.nodes).any(|(me, node)| {
                let is_held = || {
                    !scenario.guards_allow(world, me, input)
                        && node.accepts(&scenario.protocol, me, input)
                };
                // A search never asks a node about an input that a guard holds back, so that may panic.
                to.admits(me) && node.up && try_user_code(is_held).unwrap_or(true)
            })
        })
    };
    let visit = &mut |_, origin: Origin<'_>| {
        let shows = |state: &SearchState| clients.iter().any(|own| holds_back(state, *own));
        let is_held = match origin {
            Origin::State(state) => shows(state),
            Origin::Packed { unpack, .. } => shows(&unpack()),
            Origin::World(..) | Origin::Interned(_) => unreachable!("a state of the main search"),
        };
        if is_held { Err(Stopped::BY_VISITOR) } else { Ok(()) }
    };

    // If the states are gone, nothing shows that the guard is not the cause.
    !scenario.input_guards.is_empty() && search.for_each_world(visit).is_err()
}
