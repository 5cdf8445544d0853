//! A server's handlers: as the primary, as a backup, and on a view change.

use splitbrain::{NodeId, Outbox};

use super::{Bug, Event, Message, Mode, PrimaryBackup, Request, SERVICE, Server};
use crate::parts::in_order::Sequence;
use crate::parts::view::View;

impl Server {
    /// Returns whether the server believes that it is the primary.
    pub fn leads(&self, me: NodeId) -> bool {
        self.view.primary == me && self.view.number > 0
    }

    /// Returns a backup's last acknowledged update, or `None` before it has the history.
    fn acked_by(&self, backup: NodeId) -> Option<Sequence> {
        self.held.iter().find(|(id, _)| *id == backup).map(|(_, last)| *last)
    }

    /// Returns whether every backup has the history of this view, as far as the primary knows.
    fn has_transferred(&self) -> bool {
        self.view.backups.iter().all(|backup| self.acked_by(*backup).is_some())
    }
}

/// The primary.
impl PrimaryBackup {
    /// Handles a client's update. A known one is already being replicated, or is answered again.
    pub(super) fn update(&self, server: &mut Server, update: Request, out: &mut Outbox<Self>) {
        if let Some(index) = server.history.taken().iter().position(|known| *known == update) {
            let total = index as u32 + 1;
            if total <= server.answered.0 {
                out.emit(Event::Updated { request: update, total });
            }
            return;
        }
        let sequence = server.history.append(update);
        for (backup, _) in &server.held {
            let view = server.view.clone();
            out.send(*backup, Message::Forward { view, sequence, update });
        }
        self.reply_to_updates(server, out);
    }

    /// Answers every update that is sufficiently replicated.
    fn reply_to_updates(&self, server: &mut Server, out: &mut Outbox<Self>) {
        // An acknowledgement from another view may cover more updates than this primary has.
        let mut replicated = self.last_replicated(server).min(server.history.last());
        if self.bug == Some(Bug::AckBeforeBackup) && replicated < server.history.last() {
            out.mark(Bug::AckBeforeBackup.name());
            replicated = server.history.last();
        }
        while server.answered < replicated {
            let request = server.history.after(server.answered)[0];
            server.answered = server.answered.next();
            out.emit(Event::Updated { request, total: server.answered.0 });
        }
    }

    /// Returns the last update that is sufficiently replicated to be answered.
    fn last_replicated(&self, server: &Server) -> Sequence {
        let acked = |backup: &NodeId| server.acked_by(*backup).unwrap_or_default();
        let min = self.awaited_backups(server).iter().map(acked).min();
        min.unwrap_or(server.history.last())
    }

    /// Returns the backups that the primary waits for.
    fn awaited_backups<'a>(&self, server: &'a Server) -> &'a [NodeId] {
        let backups = &server.view.backups;
        match self.mode {
            Mode::Synchronous => backups,
            Mode::SemiSynchronous => &backups[..backups.len().min(1)],
            Mode::Asynchronous => &[],
        }
    }

    /// Handles a backup's acknowledgement. The first one is for the state transfer, and triggers
    /// the updates made since.
    pub(super) fn on_acknowledge(
        &self,
        server: &mut Server,
        backup: NodeId,
        last: Sequence,
        out: &mut Outbox<Self>,
    ) {
        if let Some((_, known)) = server.held.iter_mut().find(|(id, _)| *id == backup) {
            *known = last.max(*known);
        } else {
            let lags = last < server.history.last();
            let mut acked = last;
            if lags && out.triggers(self.bug, Bug::TransferRace, Bug::name) {
                acked = server.history.last();
            } else {
                forward_after(server, backup, last, out);
            }
            server.held.push((backup, acked));
            server.held.sort_unstable();
            if server.has_transferred() {
                out.send(SERVICE, Message::Ping(server.view.number));
            }
        }
        self.reply_to_updates(server, out);
    }

    /// Handles a client's query. The awaited backups must first confirm that this server is still
    /// the primary.
    pub(super) fn query(&self, server: &mut Server, query: Request, out: &mut Outbox<Self>) {
        let awaited = self.awaited_backups(server);
        if awaited.is_empty() {
            return reply_to_query(server, query, out);
        }
        if out.triggers(self.bug, Bug::OldPrimaryReads, Bug::name) {
            return reply_to_query(server, query, out);
        }
        for backup in awaited {
            out.send(*backup, Message::Confirm { view: server.view.clone(), query });
        }
        server.asking.retain(|(known, _)| known.client != query.client);
        server.asking.push((query, Vec::new()));
        server.asking.sort_unstable();
    }

    /// Records a backup's confirmation, and answers the query once all have arrived.
    pub(super) fn on_confirmed(
        &self,
        server: &mut Server,
        backup: NodeId,
        query: Request,
        out: &mut Outbox<Self>,
    ) {
        let Some(index) = server.asking.iter().position(|(known, _)| *known == query) else {
            return;
        };
        let confirmed = &mut server.asking[index].1;
        if let Err(position) = confirmed.binary_search(&backup) {
            confirmed.insert(position, backup);
        }
        let confirmed = server.asking[index].1.clone();
        if self.awaited_backups(server).iter().all(|backup| confirmed.contains(backup)) {
            server.asking.remove(index);
            reply_to_query(server, query, out);
        }
    }
}

/// Backups and view changes.
impl PrimaryBackup {
    /// Adopts `view` if it is newer than the server's.
    pub(super) fn adopt_view(&self, server: &mut Server, view: &View, out: &mut Outbox<Self>) {
        if view.number <= server.view.number {
            return;
        }
        let was_primary = server.leads(out.me());
        server.view = view.clone();
        server.ready = server.leads(out.me());
        server.history.forget_early();
        server.held.clear();
        server.asking.clear();
        if !server.ready {
            return;
        }
        if !was_primary {
            // The new primary has all acknowledged updates. The others are answered on retry: only
            // this server can be the next primary now, so they are permanent.
            server.answered = server.history.last();
        }
        out.emit(Event::Acts(view.number));
        self.transfer(server, out);
        self.reply_to_updates(server, out);
    }

    /// Sends the history to the backups that may lack it. If all have it, acknowledges the view.
    fn transfer(&self, server: &Server, out: &mut Outbox<Self>) {
        for backup in server.view.backups.iter().filter(|id| server.acked_by(**id).is_none()) {
            let view = server.view.clone();
            let history = server.history.taken().to_vec();
            out.send(*backup, Message::Transfer { view, history });
        }
        if server.has_transferred() {
            out.send(SERVICE, Message::Ping(server.view.number));
        }
    }

    /// Returns whether a message of view `number` belongs to the server's current view.
    pub(super) fn is_current_view(
        &self,
        server: &Server,
        number: u32,
        out: &mut Outbox<Self>,
    ) -> bool {
        if number < server.view.number && out.triggers(self.bug, Bug::NoViewCheck, Bug::name) {
            return true;
        }
        number == server.view.number
    }

    /// Handles a state transfer at a backup. In a new view it replaces the backup's history, which
    /// may contain unacknowledged updates. A repeated transfer only adds what is missing, because
    /// the backup may have received more since.
    pub(super) fn on_transfer(
        &self,
        server: &mut Server,
        from: NodeId,
        history: Vec<Request>,
        out: &mut Outbox<Self>,
    ) {
        if server.ready {
            for (number, update) in (1..).map(Sequence).zip(history) {
                server.history.offer(number, update);
            }
        } else {
            server.history.replace(history);
            server.ready = true;
            out.emit(Event::Transferred);
        }
        let view = server.view.number;
        let last = server.history.last();
        out.send(from, Message::Acknowledge { view, last });
    }

    /// Applies a forwarded update at a backup, in sequence.
    pub(super) fn apply_update(
        &self,
        server: &mut Server,
        sequence: Sequence,
        update: Request,
        out: &mut Outbox<Self>,
    ) {
        let early = sequence > server.history.last().next();
        if early
            && self.bug == Some(Bug::UnorderedApply)
            && !server.history.taken().contains(&update)
        {
            out.mark(Bug::UnorderedApply.name());
            server.history.append(update);
            return;
        }
        server.history.offer(sequence, update);
    }

    /// Retransmits the server's ping and its progress in the view, and as the primary whatever
    /// backups have not acknowledged.
    pub(super) fn retransmit(&self, server: &mut Server, out: &mut Outbox<Self>) {
        if !server.leads(out.me()) {
            if server.ready && out.triggers(self.bug, Bug::SplitBrain, Bug::name) {
                let number = server.view.number + 1;
                let primary = out.me();
                let backups = server.view.backups.iter().copied();
                let backups = backups.filter(|backup| *backup != primary).collect();
                return self.adopt_view(server, &View { number, primary, backups }, out);
            }
            return out.send(SERVICE, Message::Ping(server.view.number));
        }
        if self.bug == Some(Bug::TransferOnce) && !server.has_transferred() {
            out.mark(Bug::TransferOnce.name())
        } else {
            self.transfer(server, out)
        }
        for (backup, last) in &server.held {
            forward_after(server, *backup, *last, out);
        }
        if !server.has_transferred() {
            // The server is alive, but does not acknowledge this view yet.
            out.send(SERVICE, Message::Ping(server.view.number - 1));
        }
    }
}

/// Forwards the updates after `last` to a backup.
fn forward_after(server: &Server, backup: NodeId, last: Sequence, out: &mut Outbox<PrimaryBackup>) {
    for (number, update) in (last.0 + 1..).zip(server.history.after(last)) {
        let view = server.view.clone();
        let sequence = Sequence(number);
        let update = *update;
        out.send(backup, Message::Forward { view, sequence, update });
    }
}

/// Answers a query with the value after the last acknowledged update.
fn reply_to_query(server: &Server, request: Request, out: &mut Outbox<PrimaryBackup>) {
    out.emit(Event::Queried { request, total: server.answered.0 });
}
