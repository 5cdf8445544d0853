//! How servers handle layout changes and the messages within a layout.

use splitbrain::{NodeId, Outbox};

use super::{Bug, Chain, Event, MASTER, Message, Request, Server, Standing, acknowledge};
use crate::parts::in_order::Sequence;
use crate::parts::layout::{Layout, Replica};

impl Chain {
    /// Handles a layout that names this server's current incarnation. A member adopts it, and so
    /// does a joining server that has caught up. An outside server adopts it only if it is the sole
    /// member, restarting after a crash.
    pub(super) fn on_layout(&self, server: &mut Server, layout: &Layout, out: &mut Outbox<Self>) {
        let me = out.me();
        if layout.epoch <= server.layout.epoch {
            return;
        }
        if self.bug == Some(Bug::EarlyTail)
            && self.includes_self(layout.joining.as_slice(), server, me)
        {
            out.mark(Bug::EarlyTail.name());
            let epoch = layout.epoch;
            return self.adopt(server, &Layout { epoch, ..layout.joined() }, out);
        }
        let may_adopt = server.standing != Standing::Outside || layout.chain.len() == 1;
        if may_adopt && self.includes_self(&layout.chain, server, me) {
            self.adopt(server, layout, out);
        }
    }

    /// Returns whether `replicas` includes this server's current incarnation.
    pub(super) fn includes_self(&self, replicas: &[Replica], server: &Server, me: NodeId) -> bool {
        let same = |incarnation| incarnation == server.life || self.bug == Some(Bug::NoLives);
        replicas.iter().any(|replica| replica.server == me && same(replica.life))
    }

    /// Adopts a new layout as a member.
    fn adopt(&self, server: &mut Server, layout: &Layout, out: &mut Outbox<Self>) {
        let resumes = server.standing == Standing::Outside;
        server.layout = layout.clone();
        server.standing = Standing::Member;
        server.history.forget_early();
        out.emit(Event::Adopted { resumes });
        self.resend(server, out);
        if self.acts_as_tail(server, out.me()) {
            self.commit_at_tail(server, out);
        }
    }

    /// Sends the successor what it may lack: the dirty updates, or the whole history if it is
    /// joining.
    pub(super) fn resend(&self, server: &Server, out: &mut Outbox<Self>) {
        let Some(successor) = server.layout.successor(out.me()) else { return };
        let joins = server.layout.joins(successor);
        if server.is_clean() && !joins {
            return;
        }
        if !joins && out.triggers(self.bug, Bug::NoResend, Bug::name) {
            return;
        }
        let after = if joins { Sequence::default() } else { server.clean };
        let layout = server.layout.clone();
        let updates = server.history.after(after).to_vec();
        out.send(successor, Message::Resend { layout, after, updates });
    }

    /// Handles a message sent under the server's current layout, or the one in which it is joining.
    pub(super) fn on_chain_message(
        &self,
        server: &mut Server,
        from: NodeId,
        message: Message,
        out: &mut Outbox<Self>,
    ) {
        let layout = message.layout().expect("messages between servers carry a layout");
        let current = *layout == server.layout;
        let status = server.standing;
        match (status, message) {
            (_, Message::Resend { layout, updates, .. })
                if self.includes_self(layout.joining.as_slice(), server, out.me()) =>
            {
                join(server, layout, updates, out);
            }
            (Standing::Member, Message::Resend { after, updates, .. }) if current => {
                self.on_resend(server, after, updates, out);
            }
            (Standing::Member, Message::Forward { sequence, update, .. }) if current => {
                let new = self.accept_update(server, sequence, update, out);
                self.forward(server, new, out);
            }
            (Standing::Joining, Message::Forward { sequence, update, .. }) if current => {
                self.accept_update(server, sequence, update, out);
            }
            (Standing::Member, Message::Acknowledge { clean, .. }) if current => {
                self.mark_clean(server, clean, out);
            }
            (_, Message::AskVersion { query, .. }) if current && server.is_tail(out.me()) => {
                out.send(from, Message::Version { query, version: server.clean });
            }
            // A layout needs no further handling. The other messages are meant for a member, but
            // this server has since restarted and is joining.
            (_, Message::Layout(_))
            | (_, Message::Resend { .. })
            | (_, Message::Forward { .. })
            | (_, Message::Acknowledge { .. })
            | (_, Message::AskVersion { .. }) => {}
            (_, message) => unreachable!("{message:?} carries no layout"),
        }
    }

    /// Accepts an update in sequence. Returns how many updates were accepted.
    fn accept_update(
        &self,
        server: &mut Server,
        sequence: Sequence,
        update: Request,
        out: &mut Outbox<Self>,
    ) -> usize {
        let early = sequence > server.history.last().next();
        if early && self.bug == Some(Bug::NoSequence) && !server.history.taken().contains(&update) {
            out.mark(Bug::NoSequence.name());
            server.history.append(update);
            return 1;
        }
        server.history.offer(sequence, update)
    }

    /// Accepts the missing updates of a resend. If none was missing, the acknowledgement may have
    /// been lost, and is repeated.
    fn on_resend(
        &self,
        server: &mut Server,
        after: Sequence,
        updates: Vec<Request>,
        out: &mut Outbox<Self>,
    ) {
        let numbered = (after.0 + 1..).map(Sequence).zip(updates);
        let new =
            numbered.map(|(number, update)| server.history.offer(number, update)).sum::<usize>();
        if new == 0 && server.clean > after && !out.triggers(self.bug, Bug::NoReclean, Bug::name) {
            acknowledge(server, out);
        }
        self.forward(server, new, out);
    }
}

/// Gives a joining server the last member's history. Under a new layout that replaces its own.
fn join(server: &mut Server, layout: Layout, updates: Vec<Request>, out: &mut Outbox<Chain>) {
    if layout == server.layout && server.standing == Standing::Joining {
        for (number, update) in (1..).map(Sequence).zip(updates) {
            server.history.offer(number, update);
        }
    } else {
        server.history.replace(updates);
        server.standing = Standing::Joining;
    }
    out.send(MASTER, Message::CaughtUp(layout.epoch));
    server.layout = layout;
}
