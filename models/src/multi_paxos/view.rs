//! What diagrams show of a replica: the value in each slot, and which are chosen.

use std::collections::BTreeMap;
use std::fmt::Debug;

use splitbrain::play::{Label, StateView};

use super::{Event, Message, Proposal, Role, Slots, State, Value};
use crate::formatting::Text;
use crate::parts::machine::StateMachine;

pub(super) fn state<S: StateMachine>(state: &State<S>, view: &mut StateView) {
    match &state.role {
        Role::Follower => view.role("Follower"),
        Role::Candidate { .. } => view.role("Candidate"),
        Role::Leader { .. } => view.leading_role("Leader"),
    }
    view.field("promised", state.promised.shown());
    view.field("accepted", by_slot(&state.accepted, proposal));
    view.optional("chosen", by_slot(&state.chosen, value));
    view.optional("executed", state.executed.0);

    match &state.role {
        Role::Follower => {}
        Role::Candidate { promises, reported } => {
            view.field("promises", promises);
            view.optional("reported", by_slot(reported, proposal));
        }
        Role::Leader { pending } => {
            view.optional("accepted_by", by_slot(pending, |it| &it.accepted_by));
        }
    }
    if view.is_about("linearizability") {
        view.field("machine", &state.applied.machine);
    }
}

fn by_slot<'a, T, V>(slots: &'a Slots<T>, show: impl Fn(&'a T) -> V) -> BTreeMap<u32, V> {
    slots.iter().map(|(slot, item)| (slot.0, show(item))).collect()
}

fn value<C: Debug>(value: &Value<C>) -> Text {
    match value {
        Value::NoOp => Text("no-op".to_string()),
        Value::Command(request) => Text(format!("{:?}", request.brief())),
    }
}

fn proposal<C: Debug>(proposal: &Proposal<C>) -> Text {
    Text(format!("{:?} in {}", value(&proposal.value), proposal.ballot))
}

pub(super) fn message<C: Debug>(message: &Message<C>) -> Option<Label> {
    Some(match message {
        Message::Promise { ballot, accepted } => Label::new("Promise")
            .field("ballot", ballot)
            .field("accepted", by_slot(accepted, proposal)),
        Message::Accept { ballot, slot, value: proposed } => Label::new("Accept")
            .field("ballot", ballot)
            .field("slot", slot.0)
            .field("value", value(proposed)),
        Message::Chosen { slot, value: chosen } => {
            Label::new("Chosen").field("slot", slot.0).field("value", value(chosen))
        }
        Message::Learned { values } => Label::new("Learned").value(by_slot(values, value)),
        Message::Forward(request) => Label::new("Forward").value(request.brief()),
        Message::Prepare { .. }
        | Message::Accepted { .. }
        | Message::Preempted { .. }
        | Message::Heartbeat { .. }
        | Message::Learn { .. } => return None,
    })
}

pub(super) fn event<S: StateMachine>(event: &Event<S>) -> Option<Label> {
    match event {
        Event::Replied { client, serial, output } => {
            let label = Label::new("Reply").value(format_args!("{client}#{}", serial.0));
            Some(label.field("output", output))
        }
        Event::Executed { slot, value: executed } => {
            Some(Label::new("Executed").field("slot", slot.0).field("value", value(executed)))
        }
        Event::TookOver { .. } | Event::CaughtUp { .. } => None,
        // The state shows these.
        Event::Leads { .. } | Event::Accepted { .. } => Some(Label::hidden()),
    }
}
