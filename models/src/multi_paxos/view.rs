//! What diagrams show of a replica: the value in each slot, and which are chosen.

use std::collections::BTreeMap;
use std::fmt::{self, Debug};

use splitbrain::play::{Label, StateView};

use super::{Event, Message, Proposal, Role, Slots, State, Value};
use crate::parts::ballot::Ballot;
use crate::parts::machine::StateMachine;
use crate::parts::quorum::Phases;

pub(super) fn state<S: StateMachine>(phases: &Phases, state: &State<S>, view: &mut StateView) {
    view.legend(Ballot::LEGEND);
    view.legend("c0#1 is request 1 of client c0");
    phases.explain(view);
    match &state.role {
        Role::Follower => view.role("Follower"),
        Role::Candidate { .. } => view.role("Candidate"),
        Role::Leader { .. } => view.leading_role("Leader"),
    }
    view.field("promised", state.promised.shown());
    let accepted = view.log("accepted").with_values();
    for (slot, proposal) in state.accepted.iter() {
        accepted.entry(slot.0.into(), proposal.ballot, Brief(&proposal.value));
    }
    if state.chosen.last().0 > 0 {
        let chosen = view.log("chosen").with_values().commit_all();
        for (slot, value) in state.chosen.iter() {
            chosen.entry(slot.0.into(), (), Brief(value));
        }
    }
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

/// A value that is formatted only if it is shown. Most slots of a long log are not.
pub(super) struct Brief<'a, C>(pub(super) &'a Value<C>);

impl<C: Debug> Debug for Brief<'_, C> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.0 {
            Value::NoOp => f.write_str("no-op"),
            Value::Command(request) => request.brief().fmt(f),
        }
    }
}

fn proposal<C: Debug>(proposal: &Proposal<C>) -> impl Debug {
    (proposal.ballot, Brief(&proposal.value))
}

pub(super) fn message<C: Debug>(message: &Message<C>) -> Option<Label> {
    Some(match message {
        Message::Promise { ballot, accepted } => Label::new("Promise")
            .field("ballot", ballot)
            .field("accepted", by_slot(accepted, proposal)),
        Message::Accept { ballot, slot, value: proposed } => Label::new("Accept")
            .field("ballot", ballot)
            .field("slot", slot.0)
            .field("value", Brief(proposed)),
        Message::Chosen { slot, value: chosen } => {
            Label::new("Chosen").field("slot", slot.0).field("value", Brief(chosen))
        }
        Message::Learned { values } => Label::new("Learned").value(by_slot(values, Brief)),
        Message::Forward(request) => Label::new("Forward").value(request.brief()),
        Message::Prepare { ballot, first } => {
            Label::new("Prepare").field("ballot", ballot).field("from_slot", first.0)
        }
        Message::Heartbeat { ballot, executed } => {
            Label::new("Heartbeat").field("ballot", ballot).field("executed", executed.0)
        }
        Message::Learn { first } => Label::new("Learn").field("from_slot", first.0),
        Message::Accepted { .. } | Message::Preempted { .. } => return None,
    })
}

pub(super) fn event<S: StateMachine>(event: &Event<S>) -> Option<Label> {
    match event {
        Event::Replied { client, serial, output } => {
            let label = Label::new("Reply").value(format_args!("{client}#{}", serial.0));
            Some(label.field("output", output))
        }
        Event::Executed { slot, value: executed } => {
            Some(Label::new("Executed").field("slot", slot.0).field("value", Brief(executed)))
        }
        Event::TookOver { .. } | Event::CaughtUp { .. } => None,
        // The state shows these.
        Event::Leads { .. } | Event::Accepted { .. } => Some(Label::hidden()),
    }
}
