//! What diagrams show of the lock: tokens, and leases beside the clocks that end them.

use splitbrain::play::{Label, StateView};

use super::{Client, Event, Fence, Message, Stance, State, Store};
use crate::formatting::Text;

pub(super) fn state(state: &State, view: &mut StateView) {
    view.legend(
        "until: the end of a lease on the node's own clock; a client ends it early, for skew",
    );
    match state {
        State::Service(service) => {
            view.field("token", service.issued);
            match service.lease {
                Some(lease) if lease.lasts(view.now()) => {
                    view.field("lease", format_args!("{} until {}", lease.holder, lease.until));
                }
                Some(_) => view.field("lease", format_args!("expired")),
                None => view.field("lease", service.lease),
            }
            view.optional("waiting", &service.waiting);
        }
        State::Client(own) => client(own, view),
        State::Store(own) => store(own, view),
    }
}

/// A client holds the lock only until its own clock ends the lease.
pub(crate) fn client(client: &Client, view: &mut StateView) {
    match client.stance {
        Stance::Idle => view.role("Idle"),
        Stance::Waiting => view.role("Waiting"),
        Stance::Holding { .. } if client.believes(view.now()) => view.leading_role("Holding"),
        Stance::Holding { .. } => view.role("Expired"),
    }
    view.field("token", client.token);
    if let Stance::Holding { ends, .. } = client.stance {
        view.field("until", ends);
    }
}

pub(crate) fn store(store: &Store, view: &mut StateView) {
    view.legend("2#1 is write 1 under fencing token 2");
    view.field("token", store.heard);
    view.field("last_write", write(store.newest));
}

/// Names a write by its token and its number under that token: `2#1`.
fn write(fence: Fence) -> Option<Text> {
    (fence != Fence::default()).then(|| Text(format!("{}#{}", fence.token, fence.number)))
}

pub(crate) fn message(message: &Message) -> Option<Label> {
    let request = |name, fence: Fence| {
        Label::new(name).field("token", fence.token).field("number", fence.number)
    };
    Some(match *message {
        Message::Write(fence) => request("Write", fence),
        Message::Read(fence) => request("Read", fence),
        Message::Written(fence) => Label::new("Written").value(write(fence)),
        Message::Refused(fence) => request("Refused", fence),
        Message::Value { newest, .. } => Label::new("Value").field("last_write", write(newest)),
        Message::Renew(token) => Label::new("Renew").field("token", token),
        Message::Release(token) => Label::new("Release").field("token", token),
        Message::Acquire | Message::Granted { .. } | Message::Renewed { .. } => return None,
    })
}

pub(crate) fn event(event: &Event) -> Option<Label> {
    match *event {
        Event::Fenced(_) => Some(Label::new("Fenced")),
        Event::Found(newest) => Some(Label::new("Found").value(write(newest))),
        Event::Wrote | Event::Abandons => None,
        // The state or a message shows these.
        Event::Issued { .. }
        | Event::Expired(_)
        | Event::Acquired(_)
        | Event::Prolonged(_)
        | Event::Stored(_)
        | Event::Writes(_)
        | Event::Reads => Some(Label::hidden()),
    }
}
