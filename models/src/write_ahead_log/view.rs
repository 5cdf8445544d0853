//! What diagrams show of the server: its log and checkpoints on disk, and its values in memory.

use splitbrain::engine::Written;
use splitbrain::play::{Label, StateView};

use super::{Answer, Event, Input, Lsn, Record, Server, Store};
use crate::formatting::Text;

pub(super) fn state(server: &Server, view: &mut StateView) {
    view.legend("#2 is the second write; commit counts the records that are synced to disk");
    let log = view.log("log").with_values().commit(server.log.synced() as u64);
    for (position, written) in (1..).zip(server.log.records()) {
        match written {
            Written::Whole(Record { lsn, key, value }) => {
                log.entry(position, (), format_args!("{lsn:?} {key:?}={value:?}"))
            }
            Written::Torn => log.entry(position, (), format_args!("torn")),
        };
    }

    let checkpoints = server.images.records().iter().enumerate().map(|(at, written)| {
        let Written::Whole(Store { lsn, values }) = written else { return Text("torn".into()) };
        let state = if at < server.images.synced() { "" } else { " unsynced" };
        Text(format!("{values:?} at {lsn:?}{state}"))
    });
    view.optional("checkpoints", Vec::from_iter(checkpoints));
    view.field("memory", &server.store.values);
    view.optional("applied", Some(server.store.lsn).filter(|lsn| *lsn != Lsn(0)));
    view.optional("syncing", server.syncing);
    view.optional("unanswered", Vec::from_iter(server.waiting.iter().map(|it| it.lsn)));
}

pub(super) fn input(input: Input) -> Label {
    match input {
        Input::Put(_, key, value) => Label::new("Put").value(key).value(value),
        Input::Get(_, key) => Label::new("Get").value(key),
    }
}

pub(super) fn event(event: Event) -> Label {
    match event {
        Event::Answered { client, answer: Answer::Written(lsn) } => {
            Label::new("Reply").value(client).field("written", lsn)
        }
        Event::Answered { client, answer: Answer::Found(value) } => {
            Label::new("Reply").value(client).field("found", value)
        }
        // The state shows these.
        Event::Synced { .. } | Event::Checkpointed(_) | Event::Recovered { .. } => Label::hidden(),
    }
}
