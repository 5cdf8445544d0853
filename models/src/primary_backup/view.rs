//! What diagrams show of primary-backup replication: views, roles and histories.

use splitbrain::play::{Label, StateView};

use super::{Event, Input, Message, Server, State};
use crate::parts::counted::{self, briefs, describe_buffered};
use crate::parts::table::Table;

pub(super) fn state(state: &State, view: &mut StateView) {
    counted::explain(view);
    view.legend("timers: Dead suspects a silent server, perhaps falsely; Repeat pings and resends");
    match state {
        State::Service(service) => {
            view.field("view", service.view.number);
            view.field("primary", service.view.primary);
            view.field("backups", &service.view.backups);
            view.field("view_confirmed", service.acknowledged);
            view.field("alive", &service.alive);
        }
        State::Server(own) => server(own, view),
    }
}

fn server(server: &Server, view: &mut StateView) {
    view.field("view", server.view.number);
    view.field("history", briefs(server.history.taken()));
    describe_buffered(&server.history, view);

    if server.leads(view.me()) {
        view.leading_role("Primary");
        view.field("backups", &server.view.backups);
        let held = server.held.iter().map(|(backup, last)| (*backup, last.0));
        view.optional("acked", Table::from_iter(held));
        view.field("answered", server.answered.0);
        let queries = server.asking.iter().map(|(query, confirmed)| (query.brief(), confirmed));
        view.optional("confirming", Vec::from_iter(queries));
    } else if server.view.contains(view.me()) {
        view.role("Backup");
        view.optional("awaits_transfer", !server.ready);
    } else {
        view.role("Idle");
    }
}

pub(super) fn message(message: &Message) -> Label {
    let in_view = |name, number: u32| Label::new(name).field("view", number);
    match message {
        Message::Ping(view) => in_view("Ping", *view),
        Message::View(view) => in_view("View", view.number)
            .field("primary", view.primary)
            .field("backups", &view.backups),
        Message::Transfer { view, history } => {
            in_view("Transfer", view.number).field("history", briefs(history))
        }
        Message::Forward { view, sequence, update } => in_view("Forward", view.number)
            .field("sequence", sequence)
            .field("update", update.brief()),
        Message::Acknowledge { view, last } => in_view("Acknowledge", *view).field("up_to", last.0),
        Message::Confirm { view, query } => {
            in_view("Confirm", view.number).field("query", query.brief())
        }
        Message::Confirmed { view, query } => {
            in_view("Confirmed", *view).field("query", query.brief())
        }
    }
}

pub(super) fn input(input: &Input) -> Label {
    match input {
        Input::Update(request) => request.label("Update"),
        Input::Query(request) => request.label("Query"),
    }
}

pub(super) fn event(event: &Event) -> Label {
    match event {
        Event::Updated { request, total } | Event::Queried { request, total } => {
            request.label("Reply").field("total", total)
        }
        Event::Acts(_) | Event::Transferred => Label::hidden(),
    }
}
