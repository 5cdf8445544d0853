//! What diagrams show of the chain: each server's place in it, and its clean and dirty updates.

use splitbrain::NodeId;
use splitbrain::play::{Label, StateView};

use super::{Event, Input, Message, Server, Standing, State};
use crate::parts::counted::{self, briefs, describe_buffered};
use crate::parts::layout::{Layout, Life};

pub(super) fn state(state: &State, view: &mut StateView) {
    counted::explain(view);
    view.legend("an update is dirty until the tail has acknowledged it");
    match state {
        State::Master(master) => layout(&master.layout, view),
        State::Server(server) => {
            view.role(role(server, view.me()));
            let history = server.history.taken();
            let dirty = server.history.after(server.clean);
            view.field("clean", briefs(&history[..history.len() - dirty.len()]));
            view.field("dirty", briefs(dirty));
            describe_buffered(&server.history, view);
            layout(&server.layout, view);
            if server.life > Life(1) {
                view.field("life", server.life);
            }
        }
    }
}

/// Returns a server's place according to its own layout, which may be stale.
fn role(server: &Server, me: NodeId) -> &'static str {
    match (server.standing, server.is_head(me), server.is_tail(me)) {
        (Standing::Outside, ..) => "Outside",
        (Standing::Joining, ..) => "Joining",
        (Standing::Member, true, true) => "HeadAndTail",
        (Standing::Member, true, false) => "Head",
        (Standing::Member, false, true) => "Tail",
        (Standing::Member, false, false) => "Middle",
    }
}

fn layout(layout: &Layout, view: &mut StateView) {
    view.field("epoch", layout.epoch);
    view.field("chain", &layout.chain);
    view.optional("joiner", layout.joining);
}

/// Of the layout in a message between servers, only the epoch is shown.
pub(super) fn message(message: &Message) -> Option<Label> {
    let under = |name, layout: &Layout| Label::new(name).field("epoch", layout.epoch);
    Some(match message {
        Message::Layout(layout) => {
            let label = under("Layout", layout).field("chain", &layout.chain);
            match layout.joining {
                Some(server) => label.field("joiner", server),
                None => label,
            }
        }
        Message::Forward { layout, sequence, update } => {
            under("Forward", layout).field("sequence", sequence).field("update", update.brief())
        }
        Message::Resend { layout, after, updates } => {
            under("Resend", layout).field("after", after.0).field("updates", briefs(updates))
        }
        Message::Acknowledge { layout, clean } => {
            under("Acknowledge", layout).field("up_to", clean.0)
        }
        Message::AskVersion { layout, query } => {
            under("AskVersion", layout).field("query", query.brief())
        }
        Message::Version { query, version } => {
            Label::new("Version").value(version.0).field("query", query.brief())
        }
        Message::Join(_) | Message::CaughtUp(_) => return None,
    })
}

pub(super) fn input(input: &Input) -> Label {
    match input {
        Input::Update(request) => request.label("Update"),
        Input::Query(request) => request.label("Query"),
        Input::Report(suspect) => suspect.label(),
    }
}

pub(super) fn event(event: &Event) -> Label {
    match event {
        Event::Updated { request, total } | Event::Queried { request, total } => {
            request.label("Reply").field("total", total)
        }
        Event::Adopted { .. } => Label::hidden(),
    }
}
