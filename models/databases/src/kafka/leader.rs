//! The leader: it appends records, serves fetches, advances the high watermark and maintains the
//! ISR.

use std::collections::{BTreeMap, BTreeSet};

use splitbrain::{NodeId, Units};

use super::{Broker, Bug, Epoch, Event, Kafka, Message, Out, Role, Timer};

impl Kafka {
    /// KIP-320: whether the broker answers that request. A follower without an answer asks again.
    pub(super) fn should_serve(&self, broker: &Broker, request: &Message, out: &mut Out) -> bool {
        match (request, self.bug) {
            (Message::OffsetForEpoch { epoch, .. } | Message::Fetch { epoch, .. }, _)
                if broker.leads() && *epoch == broker.partition.epoch =>
            {
                true
            }
            (Message::OffsetForEpoch { .. }, Some(Bug::UnfencedTruncation)) => {
                out.mark(Bug::UnfencedTruncation.name());
                true
            }
            (Message::Fetch { .. }, Some(Bug::UnfencedFetch)) if broker.leads() => {
                out.mark(Bug::UnfencedFetch.name());
                true
            }
            _ => false,
        }
    }

    /// Handles a fetch from `offset`. At the end of the log, the fetch waits for the next record. A
    /// repeated fetch stands for its timeout, and gets only the high watermark.
    pub(super) fn serve_fetch(
        &self,
        broker: &mut Broker,
        follower: NodeId,
        epoch: Epoch,
        offset: usize,
        out: &mut Out,
    ) {
        let Role::Leader { fetched, .. } = &mut broker.role else { unreachable!("it serves") };
        let known = fetched.insert(follower, offset);
        broker.advance(out);
        self.expand_isr(broker, follower, offset, out);
        if offset < broker.log.end() || known == Some(offset) {
            out.send(follower, broker.records(epoch, offset));
        }
    }

    /// A follower is in sync when it has every record that may be committed. A new leader's high
    /// watermark lags, so that includes all records of earlier epochs.
    fn expand_isr(&self, broker: &mut Broker, follower: NodeId, offset: usize, out: &mut Out) {
        let isr = &broker.partition.isr;
        if isr.contains(&follower) || offset < broker.high_watermark {
            return;
        }
        if offset < broker.log.end_of(Epoch(broker.partition.epoch.0 - 1))
            && !out.triggers(self.bug, Bug::JoinsAtHighWatermark, Bug::name)
        {
            return;
        }
        broker.propose(isr.iter().copied().chain([follower]).collect(), out);
    }
}

impl Broker {
    /// The broker leads a new epoch. It keeps its whole log, and knows nothing of its followers
    /// yet.
    pub(super) fn become_leader(&mut self, out: &mut Out) {
        self.role = Role::Leader { fetched: BTreeMap::new(), proposed: None };
        out.emit(Event::Leads);
        self.reset_lag_timer(out);
        self.advance(out);
    }

    /// Appends a record, and answers the fetches that wait for one.
    pub(super) fn produce(&mut self, out: &mut Out) {
        let epoch = self.partition.epoch;
        let offset = self.log.end();
        self.log.0.push(epoch);
        if self.high_watermark == offset {
            self.reset_lag_timer(out);
        }
        self.advance(out);
        for follower in out.peers().filter(|peer| self.fetched(*peer) == Some(offset)) {
            out.send(follower, self.records(epoch, offset));
        }
    }

    /// KIP-101 and KIP-279: where the epoch of a follower's last record ends here, or the latest
    /// before it.
    pub(super) fn epoch_end(&self, epoch: Epoch, last: Epoch) -> Message {
        let end = self.log.end_of(last);
        Message::EpochEnd { epoch, last, found: self.log.epoch_before(end), end }
    }

    /// Asks to drop the followers that hold the high watermark back.
    pub(super) fn shrink_isr(&mut self, out: &mut Out) {
        let is_caught_up = |member: &NodeId| {
            *member == out.me() || self.fetched(*member) > Some(self.high_watermark)
        };
        self.propose(self.partition.isr.iter().copied().filter(is_caught_up).collect(), out);
        self.reset_lag_timer(out);
    }

    /// The controller has changed the ISR within the epoch, which it does only when the leader
    /// asks.
    pub(super) fn on_isr_change(&mut self, before: &BTreeSet<NodeId>, out: &mut Out) {
        let Role::Leader { proposed, .. } = &mut self.role else { return };
        *proposed = None;
        let has_shrunk = self.partition.isr.len() < before.len();
        out.emit(if has_shrunk { Event::Shrunk } else { Event::Expanded });
        self.advance(out);
    }

    /// Asks the controller for that ISR, one change at a time.
    fn propose(&mut self, isr: BTreeSet<NodeId>, out: &mut Out) {
        if let Role::Leader { proposed: proposed @ None, .. } = &mut self.role
            && isr != self.partition.isr
        {
            *proposed = Some(isr);
            self.send_request(out);
        }
    }

    /// Advances the high watermark to the offset reached by every member of the current and the
    /// proposed ISR.
    fn advance(&mut self, out: &mut Out) {
        let Role::Leader { proposed, .. } = &self.role else {
            unreachable!("followers are notified")
        };
        let members = self.partition.isr.iter().chain(proposed.iter().flatten());
        let followers = members.filter(|member| **member != out.me());
        let replicated = followers
            .map(|follower| self.fetched(*follower).unwrap_or(0))
            .fold(self.log.end(), usize::min);
        if replicated > self.high_watermark {
            (self.high_watermark..replicated)
                .for_each(|offset| out.emit(Event::Committed { offset }));
            self.high_watermark = replicated;
            self.reset_lag_timer(out);
        }
    }

    /// Restarts the lag timer while a record is uncommitted.
    fn reset_lag_timer(&self, out: &mut Out) {
        if self.high_watermark < self.log.end() {
            out.set_timer(Timer::Lag, 400.ms()..500.ms())
        } else {
            out.cancel_timer(Timer::Lag)
        }
    }

    /// Returns the last fetch offset of `follower` in this epoch.
    fn fetched(&self, follower: NodeId) -> Option<usize> {
        let Role::Leader { fetched, .. } = &self.role else { return None };
        fetched.get(&follower).copied()
    }

    /// The answer to a fetch from that offset.
    fn records(&self, epoch: Epoch, offset: usize) -> Message {
        let records = self.log.0.iter().skip(offset).copied().collect();
        Message::Records { epoch, offset, records, high_watermark: self.high_watermark }
    }
}
