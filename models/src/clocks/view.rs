//! What diagrams show of logical clocks: the timestamp of each event, and how two are ordered.

use splitbrain::play::{Label, StateView};

use super::{Clock, Event, EventId, State};
use crate::formatting::Text;
use crate::parts::version_vector::Causality;

pub(super) fn state(state: &State, view: &mut StateView) {
    match state {
        State::Process(process) => match &process.clock {
            Clock::Lamport(clock) => view.field("time", clock.time()),
            Clock::Vector(clock) => view.field("vector", clock.vector()),
            Clock::Hybrid(clock) => view.field("time", clock.stamp()),
        },
        State::Member(member) => {
            view.field("delivered", &member.delivered);
            let held = member.held.iter().map(|it| EventId { node: it.from, number: it.number });
            view.optional("held", Vec::from_iter(held));
        }
    }
}

pub(super) fn event(event: &Event) -> Option<Label> {
    match event {
        Event::Happens { event, stamp, .. } => {
            Some(Label::new("Event").value(event).field("at", stamp))
        }
        Event::Judges { sent, own, found } => Some(Label::new("Finds").value(Text(match found {
            Causality::Before => format!("{sent} before {own}"),
            Causality::After => format!("{sent} after {own}"),
            Causality::Equal => format!("{sent} equal to {own}"),
            Causality::Concurrent => format!("{sent} concurrent with {own}"),
        }))),
        Event::Dates { .. }
        | Event::Refuses(_)
        | Event::Broadcasts(_)
        | Event::Holds(_)
        | Event::Delivers(_) => None,
    }
}
