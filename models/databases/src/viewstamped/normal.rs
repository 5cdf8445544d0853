//! Normal operation (§4.1), and state transfer for a backup that has fallen behind (§5.2).

use splitbrain::NodeId;
use splitbrain_models::parts::counted::Request;
use splitbrain_models::parts::machine::{self, Add, Seen};

use super::{Bug, Event, Log, Message, Out, Replica, Source, Status, Timer, View};
use super::{Viewstamped, switch_timer};

impl Viewstamped {
    /// Steps 2 and 3: a client asks the primary, perhaps once more.
    pub(super) fn on_request(&self, replica: &mut Replica, request: Request, out: &mut Out) {
        match replica.applied.seen(request.client, request.serial) {
            Seen::Again(total) => return out.emit(Event::Replied(request, total)),
            // The client has moved on to a later request.
            Seen::Old => return,
            Seen::New => {}
        }
        // The client table has what was executed. What may still be lost in a view change is in the
        // log.
        if replica.log.iter().skip(replica.commit).any(|logged| *logged == request)
            && !out.triggers(self.bug, Bug::RetryAppended, Bug::name)
        {
            return;
        }
        replica.log.push(request);
        send_latest(replica, out);
    }

    /// Step 4: a backup appends operations in order.
    pub(super) fn on_prepare(
        &self,
        replica: &mut Replica,
        op: usize,
        request: Request,
        commit: usize,
        out: &mut Out,
    ) {
        if op == replica.log.len() + 1 {
            replica.log.push(request);
        }
        if op <= replica.log.len() {
            out.send(self.primary(replica.view), Message::PrepareOk { view: replica.view, op });
        }
        self.on_primary_progress(replica, op, commit, out);
    }

    /// Step 5: the primary commits what f backups have.
    pub(super) fn on_prepare_ok(
        &self,
        replica: &mut Replica,
        from: NodeId,
        op: usize,
        out: &mut Out,
    ) {
        let Status::Primary { prepared } = &mut replica.status else {
            unreachable!("only a primary counts who has prepared");
        };
        let known = prepared.entry(from).or_default();
        *known = op.max(*known);
        let is_replicated =
            |op: &usize| prepared.values().filter(|acked| *acked >= op).count() >= self.f;
        if let Some(commit) = prepared.values().copied().filter(is_replicated).max() {
            prepared.retain(|_, acked| *acked > commit);
            execute(replica, commit, out);
        }
    }

    /// Step 7: a backup learns that the primary has operations up to `op`, and has committed some.
    pub(super) fn on_primary_progress(
        &self,
        replica: &mut Replica,
        op: usize,
        commit: usize,
        out: &mut Out,
    ) {
        let view = replica.view;
        let after = replica.log.len();
        if op > after {
            out.send(self.primary(view), Message::GetState { view, after });
        }
        execute(replica, commit, out);
        switch_timer(Timer::GiveUp, out);
    }

    /// §5.2, in the same view: the answer may overlap with what has come meanwhile.
    pub(super) fn fill_gap(&self, replica: &mut Replica, after: usize, log: Log, out: &mut Out) {
        // A response to a request from before a crash would leave a gap.
        let Some(known) = replica.log.len().checked_sub(after) else { return };
        replica.log.extend(log.entries.into_iter().skip(known));
        self.acknowledge(replica, log.commit, out);
    }

    /// §5.2: a view has started without this replica. Only its committed entries are sure to be in
    /// that view's log, so it asks for everything after them.
    pub(super) fn request_state(&self, replica: &mut Replica, view: View, out: &mut Out) {
        let mut after = replica.commit;
        match self.bug {
            Some(Bug::TransferTruncates) => {
                out.mark(Bug::TransferTruncates.name());
                let entries = replica.log.iter().copied().take(after).collect();
                self.join(
                    replica,
                    view,
                    Log { entries, commit: after },
                    Source::StateTransfer,
                    out,
                );
            }
            Some(Bug::TransferKeepsSuffix) if replica.log.len() > after => {
                out.mark(Bug::TransferKeepsSuffix.name());
                after = replica.log.len();
            }
            _ => {}
        }
        out.send(self.primary(view), Message::GetState { view, after });
    }

    /// Handles operations received without a `Prepare`: executes the committed ones and
    /// acknowledges the rest.
    pub(super) fn acknowledge(&self, replica: &mut Replica, commit: usize, out: &mut Out) {
        execute(replica, commit, out);
        let view = replica.view;
        let op = replica.log.len();
        if op > replica.commit {
            out.send(self.primary(view), Message::PrepareOk { view, op });
        }
    }
}

/// Steps 3 and 6: the primary sends `Prepare` for its last operation until that is committed, and
/// then `Commit`.
pub(super) fn send_latest(replica: &Replica, out: &mut Out) {
    let view = replica.view;
    let op = replica.log.len();
    let commit = replica.commit;
    out.broadcast(match replica.log.last() {
        Some(&request) if op > commit => Message::Prepare { view, op, request, commit },
        Some(_) | None => Message::Commit { view, commit },
    });
    switch_timer(Timer::Heartbeat, out);
}

/// Executes the operations up to that number, as far as the log has them. The primary answers.
pub(super) fn execute(replica: &mut Replica, commit: usize, out: &mut Out) {
    while replica.commit < commit.min(replica.log.len()) {
        let request @ Request { client, serial } = replica.log[replica.commit];
        let add_one = machine::Request { client, serial, command: Add { add: 1 } };
        let total = replica.applied.apply(&add_one);
        replica.commit += 1;
        out.emit(Event::Executed(replica.commit, request));
        if replica.leads() {
            out.emit(Event::Replied(request, total));
        }
    }
}
