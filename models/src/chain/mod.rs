//! Chain replication, with reads at the tail or, as in CRAQ, at every server.
//!
//! Example program: `models/examples/chain.rs`
//!
//! Servers form a chain. **Updates** enter at the *head*, which numbers them, and are forwarded
//! from server to server. The *tail* receives them last and replies, so an acknowledged update is
//! on every server. **Queries** are answered by the tail alone, all of whose updates are
//! acknowledged or about to be. There is no voting, and t − 1 of t servers may fail (van Renesse &
//! Schneider 2004, §3).
//!
//! Acknowledgements travel from the tail back up the chain. An update is *clean* at a server that
//! knows that the tail has it, and *dirty* otherwise (the paper's `Sent`). All repairs rely on the
//! *update propagation invariant* (§3): each server's history is a prefix of its predecessor's.
//!
//! **Failures** (§3.1). A *master* decides who is in the chain and publishes that as a *layout*,
//! numbered by an epoch. It omits a crashed server from the next layout.
//!
//! - The head: its successor has a prefix of its updates. The lost ones were not acknowledged.
//! - The tail: its predecessor has all of its updates, and now acknowledges the dirty ones.
//! - A middle server: it may not have forwarded some updates, so its predecessor resends its dirty
//!   updates to the new successor. If only their acknowledgement was lost, the successor
//!   acknowledges them again.
//!
//! **Extending a chain** (§3.1). A server joins after the tail. The last member then stops acting
//! as the tail: it forwards its whole history and later updates, and answers nothing. Once the
//! joining server reports that it has the history, the master makes it the tail.
//!
//! A fail-stop server never recovers (§3), so a restarted server counts as a new one: layouts name
//! a server together with its incarnation, called its *life*. It joins after the tail like any
//! other, and replaces its own possibly stale history. There is one exception: the last member of a
//! chain is never removed, because all acknowledged updates would be lost. When it restarts, it
//! forms the chain alone and resumes from its disk. Without incarnations, a delayed message from an
//! earlier one could remove a tail that keeps serving.
//!
//! **CRAQ** (Terrace & Freedman 2009, §2.3) lets every server answer queries. A server whose
//! updates are all clean has the same state as the tail. One with dirty updates asks the tail for
//! its version number and answers with that version, which it has because the tail's history is a
//! prefix of its own.
//!
//! **After faults stop, the chain recovers**: every server is in it with the same updates, all
//! clean.
//!
//! Not modelled:
//! - More than one object: a chain orders each object's updates independently.
//! - The content of updates: each adds one and returns the total, so a lost, duplicated or
//!   reordered update shows in the responses.
//! - A master that fails: the paper has it replicated by consensus.
//! - Tolerating mistaken suspicion: servers are fail-stop (§3), so the master's detector reports a
//!   server only while that is down. `--suspect-tail 1` breaks this assumption.
//! - Serving queries during a join: in the paper the last member stays the tail while it sends its
//!   history. Here it stops first, which saves a step.
//! - Lost replies: a client receives a reply as soon as it is sent.
//!
//! Sources: R. van Renesse, F. B. Schneider, *Chain Replication for Supporting High Throughput and
//! Availability*, OSDI 2004. J. Terrace, M. J. Freedman, *Object Storage on CRAQ: High-Throughput
//! Chain Replication for Read-Mostly Workloads*, USENIX ATC 2009.

mod bugs;
mod invariants;
mod repair;
mod scenarios;
mod state;
mod view;

use splitbrain::play::{Label, StateView};
use splitbrain::{NodeId, Outbox, Protocol, Units, data};

pub use bugs::Bug;
pub use scenarios::ChainModel;
pub use state::{Event, Input, Master, Message, Server, Standing, State, Timer};

pub use crate::parts::counted::Request;
use crate::parts::in_order::{InOrder, Sequence};
use crate::parts::layout::{Layout, Life, Replica};

/// Chain replication with a master, a chain of servers, and spare servers.
#[data(Saved)]
pub struct Chain {
    /// The number of servers in the initial chain: n1, n2, and so on.
    pub members: u8,
    /// Whether every member answers queries, as in CRAQ, or the tail alone.
    pub apportioned: bool,
    /// The injected bug, if any.
    pub bug: Option<Bug>,
}

/// The master, which decides the chain's membership.
pub const MASTER: NodeId = NodeId(0);

impl Protocol for Chain {
    type State = State;
    type Message = Message;
    type Timer = Timer;
    type Input = Input;
    type Event = Event;

    fn start(&self, out: &mut Outbox<Self>) -> State {
        set_resend_timer(out);
        let layout = self.initial_layout();
        if out.me() == MASTER {
            let incarnation = |server: NodeId| Life(u16::from(layout.contains(server)));
            let admitted = out.nodes().map(incarnation).collect();
            return State::Master(Master { layout, admitted });
        }
        let member = layout.contains(out.me());
        let server = Server {
            life: Life(1),
            standing: if member { Standing::Member } else { Standing::Outside },
            layout: if member { layout } else { Layout::default() },
            history: InOrder::default(),
            clean: Sequence::default(),
        };
        if !member {
            out.send(MASTER, Message::Join(server.life));
        }
        State::Server(server)
    }

    fn on_message(
        &self,
        state: &mut State,
        from: NodeId,
        message: Message,
        out: &mut Outbox<Self>,
    ) {
        match (&mut *state, message) {
            (State::Master(master), Message::Join(incarnation)) => {
                self.admit(master, from, incarnation, out);
            }
            (State::Master(master), Message::CaughtUp(epoch)) => {
                // A report for an outdated layout is ignored: the new layout's last member may have
                // been the tail, and have more updates.
                if master.layout.epoch == epoch && master.layout.joins(from) {
                    master.set_layout(master.layout.joined(), out);
                }
            }
            // A server that has restarted since its query ignores the answer.
            (State::Server(server), Message::Version { query, version }) => {
                if server.standing == Standing::Member {
                    answer(query, version, out);
                }
            }
            (State::Server(server), message) => {
                let layout =
                    message.layout().expect("all other messages to servers carry a layout");
                // Messages of an older layout are resent under the new one if necessary.
                if layout.epoch >= server.layout.epoch {
                    self.on_layout(server, layout, out);
                    self.on_chain_message(server, from, message, out);
                }
            }
            (state, message) => unreachable!("unexpected {message:?} at {state:?}"),
        }
    }

    fn on_timeout(&self, state: &mut State, timer: Timer, out: &mut Outbox<Self>) {
        match (&mut *state, timer) {
            (State::Master(master), Timer::Repeat) => master.broadcast_layout(out),
            (State::Server(server), Timer::Repeat) => match server.standing {
                Standing::Outside => out.send(MASTER, Message::Join(server.life)),
                Standing::Joining => out.send(MASTER, Message::CaughtUp(server.layout.epoch)),
                Standing::Member => self.resend(server, out),
            },
        }
        set_resend_timer(out);
    }

    fn accepts(&self, me: NodeId, state: &State, input: &Input) -> bool {
        match (state, input) {
            (State::Server(server), Input::Update(_)) => server.is_head(me),
            (State::Server(server), Input::Query(_)) if self.apportioned => {
                server.standing == Standing::Member
            }
            (State::Server(server), Input::Query(_)) => self.acts_as_tail(server, me),
            // Never remove the last member, or all acknowledged updates would be lost.
            (State::Master(Master { layout, .. }), Input::Report(suspect)) => {
                layout.joins(suspect.0) || layout.contains(suspect.0) && layout.chain.len() > 1
            }
            (State::Master(_), Input::Update(_) | Input::Query(_))
            | (State::Server(_), Input::Report(_)) => false,
        }
    }

    fn on_input(&self, state: &mut State, input: Input, out: &mut Outbox<Self>) {
        match (&mut *state, input) {
            (State::Server(server), Input::Update(update)) => self.update(server, update, out),
            (State::Server(server), Input::Query(query)) => self.query(server, query, out),
            (State::Master(master), Input::Report(suspect)) => {
                master.set_layout(master.layout.without(suspect.0), out);
            }
            (state, input) => unreachable!("unexpected {input:?} at {state:?}"),
        }
    }

    /// Ignores messages of old epochs and incarnations, because both only increase.
    fn ignores(&self, _me: NodeId, state: &State, from: NodeId, message: &Message) -> bool {
        match (state, message) {
            (State::Master(master), Message::CaughtUp(epoch)) => *epoch < master.layout.epoch,
            (State::Master(master), Message::Join(incarnation)) => {
                *incarnation <= master.admitted[from.index()] && self.bug != Some(Bug::NoLives)
            }
            (State::Server(server), message) => {
                message.layout().is_some_and(|layout| layout.epoch < server.layout.epoch)
            }
            (State::Master(_), _) => false,
        }
    }

    /// A server keeps its history and its last epoch, so that it never adopts an older layout. It
    /// is no longer a member, because the chain may have moved on without it. The master never
    /// crashes.
    fn restart(&self, crashed: &State, out: &mut Outbox<Self>) -> State {
        set_resend_timer(out);
        let State::Server(server) = crashed else { unreachable!("the master is replicated") };
        let mut server = Server { life: server.life.next(), ..server.clone() };
        server.history.forget_early();
        if self.bug == Some(Bug::KeepsOldChainAfterRestart) && server.standing == Standing::Member {
            out.mark(Bug::KeepsOldChainAfterRestart.name());
            return State::Server(server);
        }
        server.standing = Standing::Outside;
        out.send(MASTER, Message::Join(server.life));
        State::Server(server)
    }

    fn describe_state(&self, state: &State, view: &mut StateView) {
        view::state(state, view);
    }

    fn describe_message(&self, message: &Message) -> Option<Label> {
        view::message(message)
    }

    fn describe_input(&self, input: &Input) -> Option<Label> {
        Some(view::input(input))
    }

    fn describe_event(&self, event: &Event) -> Option<Label> {
        Some(view::event(event))
    }
}

/// The master.
impl Chain {
    /// Admits one joining server at a time; the others retry. A member that asks to join in a new
    /// incarnation has restarted before its crash was reported.
    fn admit(
        &self,
        master: &mut Master,
        server: NodeId,
        incarnation: Life,
        out: &mut Outbox<Self>,
    ) {
        if incarnation <= master.admitted[server.index()] {
            // This request was already handled. If the server was removed since, it has a new
            // incarnation; otherwise it is serving, and only it may report that it stopped.
            if !out.triggers(self.bug, Bug::NoLives, Bug::name) {
                return;
            }
        }
        let layout = &master.layout;
        let replica = Replica { server, life: incarnation };
        let contained = layout.contains(server);
        let rest = if contained { layout.without(server) } else { layout.clone() };
        if rest.chain.is_empty() {
            // It has all acknowledged updates, and no other server can give it more.
            master.admitted[server.index()] = incarnation;
            master.set_layout(Layout { chain: vec![replica], ..rest }, out);
        } else if rest.joining.is_none() || rest.joins(server) {
            master.admitted[server.index()] = incarnation;
            master.set_layout(rest.with_joining(replica), out);
        } else if contained {
            master.set_layout(rest, out);
        }
    }
}

/// Updates and queries in normal operation.
impl Chain {
    /// Handles an update at the head. A known request is already in progress or answered.
    fn update(&self, server: &mut Server, update: Request, out: &mut Outbox<Self>) {
        if server.history.taken().contains(&update) {
            return;
        }
        let sequence = server.history.append(update);
        if self.bug == Some(Bug::AckNotTail) && !self.acts_as_tail(server, out.me()) {
            out.mark(Bug::AckNotTail.name());
            out.emit(Event::Updated { request: update, total: sequence.0 });
        }
        self.forward(server, 1, out);
    }

    /// Forwards newly accepted updates, or answers them at the tail.
    fn forward(&self, server: &mut Server, new: usize, out: &mut Outbox<Self>) {
        let last = server.history.last().0;
        if let Some(successor) = server.layout.successor(out.me()) {
            for number in (last + 1 - new as u32)..=last {
                let update = server.history.taken()[number as usize - 1];
                let layout = server.layout.clone();
                let sequence = Sequence(number);
                out.send(successor, Message::Forward { layout, sequence, update });
            }
            if new > 0 && out.triggers(self.bug, Bug::CleanWhenSent, Bug::name) {
                server.clean = server.history.last();
            }
        }
        if self.acts_as_tail(server, out.me()) {
            self.commit_at_tail(server, out);
        }
    }

    /// Answers, as the tail, all updates that are still unanswered.
    fn commit_at_tail(&self, server: &mut Server, out: &mut Outbox<Self>) {
        for (number, request) in (server.clean.0 + 1..).zip(server.history.after(server.clean)) {
            out.emit(Event::Updated { request: *request, total: number });
        }
        if !server.is_tail(out.me()) {
            out.mark(Bug::StaleLayout.name());
        }
        if !server.is_clean() {
            server.clean = server.history.last();
            acknowledge(server, out);
        }
    }

    /// Records that the tail has all updates up to `clean`.
    fn mark_clean(&self, server: &mut Server, clean: Sequence, out: &mut Outbox<Self>) {
        if clean <= server.clean {
            return;
        }
        server.clean = clean;
        if !server.is_clean() && out.triggers(self.bug, Bug::CraqDirtySet, Bug::name) {
            server.clean = server.history.last();
        }
        acknowledge(server, out);
    }

    /// Handles a query at the tail or, with CRAQ, at any member.
    fn query(&self, server: &Server, query: Request, out: &mut Outbox<Self>) {
        if server.is_clean() {
            return answer(query, server.clean, out);
        }
        if out.triggers(self.bug, Bug::CraqDirtyRead, Bug::name) {
            return answer(query, server.history.last(), out);
        }
        // While a server joins there is no tail to ask, so the client must retry.
        if let Some(tail) = server.layout.tail() {
            out.send(tail, Message::AskVersion { layout: server.layout.clone(), query });
        }
    }

    /// Returns whether this server is the tail according to its own layout.
    fn acts_as_tail(&self, server: &Server, me: NodeId) -> bool {
        let last = server.layout.last() == Some(me);
        let stale_tail =
            self.bug == Some(Bug::StaleLayout) && server.standing == Standing::Member && last;
        stale_tail || server.is_tail(me)
    }

    /// Returns the initial layout.
    fn initial_layout(&self) -> Layout {
        Layout::of((1..=self.members).map(NodeId))
    }
}

/// Acknowledges the tail's progress to the predecessor.
fn acknowledge(server: &Server, out: &mut Outbox<Chain>) {
    if let Some(predecessor) = server.layout.predecessor(out.me()) {
        let layout = server.layout.clone();
        let clean = server.clean;
        out.send(predecessor, Message::Acknowledge { layout, clean });
    }
}

/// Answers a query with the object's value at `version`.
fn answer(request: Request, version: Sequence, out: &mut Outbox<Chain>) {
    out.emit(Event::Queried { request, total: version.0 });
}

impl Master {
    /// Installs a new layout and sends it to all servers in it.
    fn set_layout(&mut self, layout: Layout, out: &mut Outbox<Chain>) {
        self.layout = layout;
        self.broadcast_layout(out);
    }

    /// Sends the layout.
    fn broadcast_layout(&self, out: &mut Outbox<Chain>) {
        for member in self.layout.chain.iter().chain(&self.layout.joining) {
            out.send(member.server, Message::Layout(self.layout.clone()));
        }
    }
}

/// Sets the retransmission timer.
fn set_resend_timer(out: &mut Outbox<Chain>) {
    out.set_timer(Timer::Repeat, 400.ms()..600.ms());
}
