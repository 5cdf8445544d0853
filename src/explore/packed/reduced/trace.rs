//! Adds the eager replies that a trace needs, by taking its steps in a [`SearchState`].

use std::collections::BTreeSet;

use crate::explore::packed::reduced::eager::MAX_REPLIES;
use crate::protocol::NodeId;
use crate::system::SearchState;
use crate::system::search_state::is_observable;
use crate::system::untyped::{AnyAct, AnyScenario, AnyStep, Value};

struct Taken {
    step: AnyStep,
    is_reply: bool,
    sends: Vec<(NodeId, Value)>,
}

/// Returns the steps of `moves`, which follow `start`, with the replies whose messages they deliver.
pub(crate) fn with_replies(
    scenario: &AnyScenario,
    start: &[AnyStep],
    moves: &[Vec<AnyStep>],
) -> Vec<AnyStep> {
    let (mut state, _) = SearchState::after_trace(scenario, start);
    let mut out = scenario.outbox();
    let mut taken = Vec::new();
    for (index, steps) in moves.iter().enumerate() {
        if index > 0 {
            saturate(scenario, &mut state, &mut taken);
        }
        for step in steps {
            // Only a nondeterministic handler can make a step impossible.
            if state.world.possible(scenario, step).is_err() {
                return moves.concat();
            }
            state.take(scenario, step, &mut out);
            taken.push(Taken { step: step.clone(), is_reply: false, sends: out.sends.clone() });
        }
    }
    let mut needed: Vec<(NodeId, (NodeId, Value))> = Vec::new();
    let mut trace = Vec::new();
    for Taken { step, is_reply, sends } in taken.into_iter().rev() {
        let before = needed.len();
        needed.retain(|(from, sent)| *from != step.node || !sends.contains(sent));
        if !is_reply || needed.len() < before {
            if let AnyAct::Deliver { from, message } = &step.act {
                needed.push((*from, (step.node, message.clone())));
            }
            trace.push(step);
        }
    }
    trace.reverse();
    trace
}

/// Takes replies until none sends a new message.
fn saturate(scenario: &AnyScenario, state: &mut SearchState, taken: &mut Vec<Taken>) {
    let mut out = scenario.outbox();
    for _ in 0..MAX_REPLIES * scenario.nodes {
        let before = taken.len();
        for act in state.acts(scenario, &mut BTreeSet::new()) {
            let mut is_reply = true;
            let mut replies = Vec::new();
            state.outcomes(scenario, &act, &mut out, |step, next, (_, out)| {
                is_reply &= (&next.world.nodes, &next.budget_usage)
                    == (&state.world.nodes, &state.budget_usage)
                    && next.panicked.is_none()
                    && out.marks.is_empty()
                    && !is_observable(&step, out);
                if next.world.mail != state.world.mail {
                    replies.push(Taken { step, is_reply: true, sends: out.sends.clone() });
                }
            });
            for reply in replies.into_iter().filter(|_| is_reply) {
                state.take(scenario, &reply.step, &mut out);
                taken.push(reply);
            }
        }
        if taken.len() == before {
            break;
        }
    }
}
