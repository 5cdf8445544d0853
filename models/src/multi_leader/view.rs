//! What diagrams show of a leader: the versions of each key, and then what it has seen.

use splitbrain::NodeId;
use splitbrain::play::{Label, StateView};

use super::{Event, Leader, Message, MultiLeader, Resolution, Version};
use crate::formatting::Text;
use crate::parts::table::Table;
use crate::parts::version_vector::VersionVector;

pub(super) fn state(protocol: &MultiLeader, leader: &Leader, view: &mut StateView) {
    view.legend("each write stores a new value, named after it: n0.2 is the second write at n0");
    view.legend("{n0: 2} stands for all writes up to n0.2");
    for (key, own) in leader.values.iter().enumerate() {
        view.field(&format!("key{key}"), versions(protocol, own));
    }
    view.field("seen", vector(&leader.seen));
    for draft in &leader.drafts {
        view.field(&format!("editor{}_has_seen", draft.editor), vector(&draft.context));
    }
}

/// Names each version by its write, with its time and its content where those matter.
fn versions(protocol: &MultiLeader, versions: &[Version]) -> Vec<Text> {
    let text = |Version { dot, time, items }: &Version| match protocol.resolution {
        Resolution::LastWriter => format!("{dot} at time {time}"),
        _ if items[..] == [*dot] => dot.to_string(),
        _ => format!("{dot} with {items:?}"),
    };
    versions.iter().map(text).map(Text).collect()
}

fn vector(seen: &VersionVector) -> Table<NodeId, u32> {
    seen.iter().collect()
}

pub(super) fn message(protocol: &MultiLeader, message: &Message) -> Label {
    match message {
        Message::Update(update) => Label::new("Update")
            .field("key", update.key)
            .field("value", update.dot)
            .field("depends_on", vector(&update.after))
            .field("replaces", vector(&update.context)),
        Message::Store { seen, values } => {
            let mut label = Label::new("Store");
            for (key, own) in values.iter().enumerate() {
                label = label.field(&format!("key{key}"), versions(protocol, own));
            }
            label.field("seen", vector(seen))
        }
        Message::Digest(seen) => Label::new("Digest").value(vector(seen)),
        Message::Pull(seen) => Label::new("Pull").value(vector(seen)),
    }
}

pub(super) fn event(event: &Event) -> Option<Label> {
    match event {
        Event::Opens { shown, .. } => Some(Label::new("Read").field("values", shown)),
        Event::Writes { dot, .. } => Some(Label::new("Wrote").field("value", dot)),
        Event::Loses(dot) => Some(Label::new("ReportsLoss").field("value", dot)),
        Event::Misses(dot) => Some(Label::new("LacksCauses").field("of", dot)),
        Event::Sees { .. } => Some(Label::hidden()),
    }
}
