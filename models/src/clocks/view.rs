//! What diagrams show of logical clocks: the timestamp of each event, and how two are ordered.

use splitbrain::play::{Label, StateView};

use super::{Clock, Clocks, Event, EventId, Kind, Process, State};
use crate::formatting::Text;
use crate::parts::version_vector::Causality;

pub(super) fn state(protocol: &Clocks, state: &State, view: &mut StateView) {
    view.legend("n0#2 is the second event of n0");
    view.legend(match state {
        State::Process(Process { clock: Clock::Lamport(_), .. }) => {
            "the timestamp 3.n0 is Lamport time 3, with n0 to break ties"
        }
        State::Process(Process { clock: Clock::Hybrid(_), .. }) => {
            "the hybrid time 3+1 is physical time 3 with the counter 1"
        }
        State::Process(_) | State::Member(_) => "[n0:2] is a vector with 2 for n0, and 0 elsewhere",
    });
    if protocol.kind == Kind::Guarded {
        let ahead = protocol.ahead;
        view.legend(&format!("a process must refuse a time more than {ahead} ahead of its clock"));
    }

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
        // The event and the node's clock show these.
        Event::Dates { .. } => Some(Label::hidden()),
        Event::Refuses(_) | Event::Broadcasts(_) | Event::Holds(_) | Event::Delivers(_) => None,
    }
}
