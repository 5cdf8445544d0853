//! What diagrams show of a store: the value of each key, and then its metadata and the digest.

use std::collections::BTreeSet;

use splitbrain::play::{Label, StateView};

use super::{Key, Message, Replica, Store};
use crate::formatting::Text;
use crate::parts::dots::DotContext;

/// The most updates of a digest that are listed one by one.
const MAX_LISTED: usize = 6;

pub(super) fn state(protocol: &Replica, store: &Store, view: &mut StateView) {
    view.legend("keys are letters; n0.2 is the second update made at n0");
    view.legend("digest: the updates that a store has seen, where n0:2 stands for n0.1 and n0.2");
    let mut entries = store.entries.clone();
    for key in (0..).map(Key).take(protocol.kinds.len()) {
        entries.get_or_insert_with(key, || protocol.empty_entry(key, view.me().into()).into());
    }
    for (key, entry) in &entries {
        view.field(&format!("{key:?}"), entry.value.shown_value());
    }
    for (key, entry) in &entries {
        entry.value.explain(view);
        for (name, part) in entry.value.metadata() {
            if name == "tags" {
                view.legend("tags are numbered within their set, and not like updates");
            }
            view.optional(&format!("{key:?}.{name}"), part);
        }
        if entry.value.replica() != view.me().into() {
            view.field(&format!("{key:?}.id"), entry.value.replica());
        }
    }
    view.field("digest", digest(&store.seen));
}

fn digest(seen: &DotContext) -> Text {
    let dots = BTreeSet::from_iter(seen.dots());
    Text(if dots.len() <= MAX_LISTED { format!("{dots:?}") } else { format!("{seen:?}") })
}

pub(super) fn message(message: &Message) -> Label {
    let (entries, seen) = match message {
        Message::Digest(seen) => return Label::new("Digest").value(digest(seen)),
        Message::Entries(entries, seen) => (entries, seen),
    };
    let mut label = Label::new("Entries");
    for (key, entry) in entries {
        let (value, updates) = (entry.value.shown_value(), digest(&entry.version));
        label = label.value(format_args!("{key:?} = {value:?} with the updates {updates:?}"));
    }
    match seen {
        Some(seen) => label.field("digest", digest(seen)),
        None => label,
    }
}
