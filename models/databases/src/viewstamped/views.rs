//! How a replica comes into a view: by a view change (§4.2), or by recovery (§4.3).

use std::collections::{BTreeMap, BTreeSet};

use splitbrain::NodeId;

use super::normal::execute;
use super::{Bug, Event, Log, Message, Offer, Out, Replica, Source, Status, Timer, View};
use super::{Viewstamped, switch_timer};

impl Viewstamped {
    /// §4.2, step 1: a replica follows another into a later view. That includes a recovering
    /// replica, which cannot go back and would otherwise wait forever.
    pub(super) fn on_later_view(&self, replica: &mut Replica, message: &Message, out: &mut Out) {
        let (Message::StartViewChange { view }
        | Message::DoViewChange { view, .. }
        | Message::Recovery { view, .. }) = *message
        else {
            return;
        };
        if replica.recovers() && !out.triggers(self.bug, Bug::RecoveringTakesPart, Bug::name) {
            return;
        }
        self.change_view(replica, view, out);
    }

    /// §4.2, step 1: from here on the replica takes no message of an earlier view.
    pub(super) fn change_view(&self, replica: &mut Replica, view: View, out: &mut Out) {
        replica.view = view;
        replica.status = Status::ViewChange { agreed: BTreeSet::new(), offers: BTreeMap::new() };
        out.emit(Event::Changes(view));
        out.broadcast(Message::StartViewChange { view });
        switch_timer(Timer::GiveUp, out);
        if out.triggers(self.bug, Bug::WaitsForNewPrimary, Bug::name) {
            out.cancel_timer(Timer::GiveUp);
        }
    }

    /// §4.2, step 2. The new primary needs no such count: any replica that sends it a log has left
    /// the old view.
    pub(super) fn on_start_view_change(&self, replica: &mut Replica, from: NodeId, out: &mut Out) {
        let Status::ViewChange { agreed, .. } = &mut replica.status else {
            unreachable!("the message has begun a view change, or is stale");
        };
        let view = replica.view;
        let primary = self.primary(replica.view);
        let is_needed = primary != out.me() && agreed.len() < self.f;
        if is_needed && agreed.insert(from) && agreed.len() == self.f {
            out.send(primary, Message::DoViewChange { view, offer: replica.offer() });
        }
    }

    /// §4.2, steps 3 and 4: with f logs and its own, the new primary starts the view.
    pub(super) fn on_do_view_change(
        &self,
        replica: &mut Replica,
        from: NodeId,
        offer: Offer,
        out: &mut Out,
    ) {
        let own = replica.offer();
        let Status::ViewChange { offers, .. } = &mut replica.status else {
            unreachable!("the message has begun a view change, or is stale");
        };
        offers.insert(from, offer);
        if offers.len() < self.f {
            return;
        }
        let all = || offers.values().chain([&own]);
        let commit = all().map(|offer| offer.log.commit).max().expect("its own");
        let latest = all().max_by_key(|offer| (offer.last_normal, offer.log.entries.len()));
        replica.log = latest.expect("its own").log.entries.clone();
        replica.status = Status::Primary { prepared: BTreeMap::new() };
        replica.last_normal = replica.view;
        out.emit(Event::Leads(replica.view));
        execute(replica, commit, out);
        out.broadcast(Message::StartView { view: replica.view, log: replica.log_after(0) });
        switch_timer(Timer::Heartbeat, out);
    }

    /// §4.2, step 5: the replica becomes a backup of that view, and takes its log in the same step.
    pub(super) fn join(
        &self,
        replica: &mut Replica,
        view: View,
        log: Log,
        source: Source,
        out: &mut Out,
    ) {
        replica.view = view;
        replica.last_normal = view;
        replica.status = Status::Backup;
        replica.log = log.entries;
        out.emit(Event::Joins(view, source));
        self.acknowledge(replica, log.commit, out);
        switch_timer(Timer::GiveUp, out);
    }

    /// §4.3, step 3: f + 1 answers, among them that of the primary of the latest view.
    pub(super) fn on_recovery_response(
        &self,
        replica: &mut Replica,
        from: NodeId,
        view: View,
        sent: Option<Log>,
        out: &mut Out,
    ) {
        let Status::Recovering { views, log } = &mut replica.status else {
            unreachable!("only a recovering replica counts responses");
        };
        let before = views.values().copied().max();
        if Some(view) > before || Some(view) == before && log.is_none() {
            *log = sent;
        }
        let known = views.entry(from).or_default();
        *known = view.max(*known);
        if views.len() > self.f
            && let Some(log) = log.take()
        {
            self.join(replica, view.max(before.unwrap_or(view)), log, Source::Recovery, out);
        }
    }
}

/// §4.3, step 1, repeated until enough replicas have responded.
pub(super) fn request_recovery(replica: &Replica, out: &mut Out) {
    out.broadcast(Message::Recovery { view: replica.view, nonce: replica.nonce });
    switch_timer(Timer::Recovery, out);
}
