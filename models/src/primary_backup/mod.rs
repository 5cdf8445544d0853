//! Primary-backup replication under a view service.
//!
//! Example program: `models/examples/failover.rs`
//!
//! Clients send requests to the **primary**. It numbers each update, forwards it to its
//! **backups**, and answers. If it fails, a backup takes over. How much may be lost then depends on
//! when the primary answers:
//!
//! - **synchronous**: when every backup has the update;
//! - **semi-synchronous**: when the first backup has it, which is next in line to take over;
//! - **asynchronous**: at once. An acknowledged update may be lost, and the only guarantee is that
//!   each backup has a prefix of the primary's history.
//!
//! A crashed primary cannot be distinguished from a slow one, so the protocol must stay safe when
//! the **view service** is wrong. A *view* is a numbered assignment of a primary and its backups
//! (6.824 lab 2). A server acts in the newest view that it knows, and rejects messages of older
//! ones. Two rules make that safe.
//!
//! - **A view must be acknowledged before the next one.** The primary of a view transfers its whole
//!   history to each backup, and acknowledges the view when all have it. The next primary is a
//!   backup of an acknowledged view, so it has everything. If the primary fails before that, the
//!   service must wait for it indefinitely, because no other server is known to have everything.
//! - **An old primary must find out.** It cannot complete an update, because its backup is in a
//!   newer view and rejects it: it is *fenced*. It may not answer queries alone either: it first
//!   asks its backups to confirm that it is still the primary.
//!
//! A crashed server restarts with its history and its view, as if it had been paused. If the view
//! service has moved on, it rejoins as a backup.
//!
//! Not modelled:
//! - A view service that fails: in the lab it never does, elsewhere it is replicated by consensus.
//! - At most one primary at any moment, as Budhiraja et al. define it: a replaced server believes
//!   that it is the primary until it learns of the new view. In asynchronous mode it even
//!   acknowledges updates, which are lost.
//! - The content of updates: each adds one and returns the total, so a lost, duplicated or
//!   reordered update shows in the responses.
//! - Lost disks: a server without its history would be a new server with a new name.
//! - Semi-synchronous replication that waits for any one backup, and for none after a timeout: the
//!   successor would have to be chosen by its data.
//! - Lost replies: a client receives a reply as soon as it is sent.
//!
//! Sources: N. Budhiraja, K. Marzullo, F. B. Schneider, S. Toueg, *The Primary-Backup Approach*, in
//! Distributed Systems (2nd ed.), 1993. MIT 6.824, *Lab 2: Primary/Backup Key/Value Service*, 2013
//! to 2015.

mod bugs;
mod invariants;
mod scenarios;
mod server;
mod state;
mod view;

use splitbrain::play::{Label, StateView};
use splitbrain::{NodeId, Outbox, Protocol, Units, data};

pub use bugs::Bug;
pub use scenarios::PrimaryBackupModel;
pub use state::{Event, Input, Message, Server, Service, State, Timer};

pub use crate::parts::counted::Request;
use crate::parts::in_order::{InOrder, Sequence};
use crate::parts::view::View;

/// Primary-backup replication with a view service, an initial view, and spare servers.
#[data(Saved)]
pub struct PrimaryBackup {
    /// When the primary answers.
    pub mode: Mode,
    /// The number of backups in the first view. The primary is n1, and its backups are n2, n3 and
    /// so on.
    pub backups: u8,
    /// The injected bug, if any.
    pub bug: Option<Bug>,
}

/// When the primary answers an update.
#[data(Copy, Saved)]
#[serde(rename_all = "kebab-case")]
pub enum Mode {
    /// When every backup has it.
    Synchronous,
    /// When the first backup has it.
    SemiSynchronous,
    /// At once.
    Asynchronous,
}

/// The node that is the view service.
pub const SERVICE: NodeId = NodeId(0);

impl Protocol for PrimaryBackup {
    type State = State;
    type Message = Message;
    type Timer = Timer;
    type Input = Input;
    type Event = Event;

    fn start(&self, out: &mut Outbox<Self>) -> State {
        let view = self.initial_view();
        if out.me() == SERVICE {
            let servers: Vec<NodeId> = out.peers().collect();
            servers.iter().for_each(|server| reset_dead_timer(*server, out));
            let alive = servers.into_iter().filter(|server| view.contains(*server)).collect();
            return State::Service(Service { view, acknowledged: true, alive });
        }
        set_resend_timer(out);
        let member = view.contains(out.me());
        if !member {
            out.send(SERVICE, Message::Ping(0));
        }
        let primary = view.primary == out.me();
        let backups = view.backups.iter().filter(|_| primary);
        State::Server(Server {
            ready: member,
            held: backups.map(|backup| (*backup, Sequence::default())).collect(),
            view: if member { view } else { View { number: 0, ..view } },
            history: InOrder::default(),
            answered: Sequence::default(),
            asking: Vec::new(),
        })
    }

    fn on_message(
        &self,
        state: &mut State,
        from: NodeId,
        message: Message,
        out: &mut Outbox<Self>,
    ) {
        match (&mut *state, message) {
            (State::Service(service), Message::Ping(number)) => {
                self.on_ping(service, from, number, out);
            }
            (State::Server(server), Message::View(view)) => self.adopt_view(server, &view, out),
            (State::Server(server), Message::Transfer { view, history }) => {
                self.adopt_view(server, &view, out);
                if self.is_current_view(server, view.number, out) {
                    self.on_transfer(server, from, history, out);
                }
            }
            (State::Server(server), Message::Forward { view, sequence, update }) => {
                self.adopt_view(server, &view, out);
                if self.is_current_view(server, view.number, out) && server.ready {
                    self.apply_update(server, sequence, update, out);
                    let last = server.history.last();
                    out.send(from, Message::Acknowledge { view: view.number, last });
                }
            }
            (State::Server(server), Message::Acknowledge { view, last }) => {
                if view == server.view.number {
                    self.on_acknowledge(server, from, last, out);
                }
            }
            (State::Server(server), Message::Confirm { view, query }) => {
                self.adopt_view(server, &view, out);
                if self.is_current_view(server, view.number, out) {
                    out.send(from, Message::Confirmed { view: view.number, query });
                }
            }
            (State::Server(server), Message::Confirmed { view, query }) => {
                if view == server.view.number {
                    self.on_confirmed(server, from, query, out);
                }
            }
            (state, message) => unreachable!("unexpected {message:?} at {state:?}"),
        }
    }

    fn on_timeout(&self, state: &mut State, timer: Timer, out: &mut Outbox<Self>) {
        match (&mut *state, timer) {
            (State::Service(service), Timer::Dead(server)) => {
                service.alive.retain(|alive| *alive != server);
                self.advance_view(service, out);
            }
            (State::Server(server), Timer::Repeat) => {
                self.retransmit(server, out);
                set_resend_timer(out);
            }
            (state, timer) => unreachable!("unexpected {timer:?} at {state:?}"),
        }
    }

    fn accepts(&self, me: NodeId, state: &State, _input: &Input) -> bool {
        matches!(state, State::Server(server) if server.leads(me))
    }

    fn on_input(&self, state: &mut State, input: Input, out: &mut Outbox<Self>) {
        match (&mut *state, input) {
            (State::Server(server), Input::Update(update)) => self.update(server, update, out),
            (State::Server(server), Input::Query(query)) => self.query(server, query, out),
            (state, input) => unreachable!("unexpected {input:?} at {state:?}"),
        }
    }

    /// Ignores messages of old views, because view numbers only increase.
    fn ignores(&self, _me: NodeId, state: &State, _from: NodeId, message: &Message) -> bool {
        let State::Server(server) = state else { return false };
        match message {
            Message::View(view) => view.number <= server.view.number,
            Message::Transfer { view, .. }
            | Message::Forward { view, .. }
            | Message::Confirm { view, .. } => {
                view.number < server.view.number && self.bug != Some(Bug::NoViewCheck)
            }
            Message::Acknowledge { view, .. } | Message::Confirmed { view, .. } => {
                *view < server.view.number
            }
            Message::Ping(_) => false,
        }
    }

    /// A server keeps its view and its history, which it persists before it sends anything about
    /// them, and which updates it has answered. It relearns the progress of its backups. The view
    /// service never crashes.
    fn restart(&self, crashed: &State, out: &mut Outbox<Self>) -> State {
        let State::Server(crashed) = crashed else { unreachable!("the view service never fails") };
        let mut server = Server { held: Vec::new(), asking: Vec::new(), ..crashed.clone() };
        server.history.forget_early();
        self.retransmit(&mut server, out);
        set_resend_timer(out);
        State::Server(server)
    }

    fn describe_state(&self, state: &State, view: &mut StateView) {
        view::state(state, view);
    }

    fn describe_message(&self, message: &Message) -> Option<Label> {
        Some(view::message(message))
    }

    fn describe_input(&self, input: &Input) -> Option<Label> {
        Some(view::input(input))
    }

    fn describe_event(&self, event: &Event) -> Option<Label> {
        Some(view::event(event))
    }
}

/// The view service.
impl PrimaryBackup {
    /// Records that a server is alive. The primary's ping for the current view acknowledges that
    /// view.
    fn on_ping(&self, service: &mut Service, from: NodeId, number: u32, out: &mut Outbox<Self>) {
        reset_dead_timer(from, out);
        if let Err(index) = service.alive.binary_search(&from) {
            service.alive.insert(index, from);
        }
        if from == service.view.primary && number == service.view.number {
            service.acknowledged = true;
        }
        let before = service.view.number;
        self.advance_view(service, out);
        // Send the current view to a server that lags, unless it was just sent.
        if number < service.view.number && before == service.view.number {
            out.send(from, Message::View(service.view.clone()));
        }
    }

    /// Advances to the next view, if the live servers require one and the current view is
    /// acknowledged.
    fn advance_view(&self, service: &mut Service, out: &mut Outbox<Self>) {
        let successors = match self.mode {
            Mode::Synchronous | Mode::Asynchronous => &service.view.backups[..],
            Mode::SemiSynchronous => &service.view.backups[..service.view.backups.len().min(1)],
        };
        let Some(next) = service.view.next(&service.alive, successors) else { return };
        if !service.acknowledged && !out.triggers(self.bug, Bug::ViewBeforeAck, Bug::name) {
            return;
        }
        service.view = next;
        service.acknowledged = false;
        let view = &service.view;
        for member in [&view.primary].into_iter().chain(&view.backups) {
            out.send(*member, Message::View(view.clone()));
        }
    }

    /// Returns the initial view.
    fn initial_view(&self) -> View {
        let backups = (2..2 + self.backups).map(NodeId).collect();
        View { number: 1, primary: NodeId(1), backups }
    }
}

/// Sets a timer that declares a server dead after a second of silence.
fn reset_dead_timer(server: NodeId, out: &mut Outbox<PrimaryBackup>) {
    out.set_timer(Timer::Dead(server), 1.s());
}

/// Sets the timer for the next ping and retransmission.
fn set_resend_timer(out: &mut Outbox<PrimaryBackup>) {
    out.set_timer(Timer::Repeat, 200.ms()..300.ms());
}
