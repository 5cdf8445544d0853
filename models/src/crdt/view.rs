//! What diagrams show of a replica: its value, and then the metadata that merges use.

use splitbrain::play::{Label, StateView};

use super::{Copy, Message, State};
use crate::formatting::Text;

pub(super) fn state(state: &State, view: &mut StateView) {
    let crdt = &state.copy.value;
    crdt.explain(view);
    view.field("value", crdt.shown_value());
    crdt.metadata().into_iter().for_each(|(name, part)| view.optional(name, part));
    if state.life > 0 {
        view.field("id", crdt.replica());
    }
    state.deltas.describe(|delta| Text(format!("{:?}", delta.past)), view);
    // If this grows and nothing else changes, an update has had no effect.
    view.field("updates", state.copy.past.updates().len());
}

pub(super) fn message(message: &Message) -> Option<Label> {
    let with_metadata = |label: Label, copy: &Copy| {
        copy.value.metadata().into_iter().fold(label, |label, (name, part)| label.field(name, part))
    };
    match message {
        Message::State(copy) => {
            Some(with_metadata(Label::new("State").field("value", copy.value.shown_value()), copy))
        }
        Message::Delta(copy, last) => {
            Some(with_metadata(Label::new("Delta"), copy).field("up_to", last))
        }
        Message::Acknowledge(_) => None,
    }
}
