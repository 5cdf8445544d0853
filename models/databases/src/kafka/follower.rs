//! The follower: it truncates its log to the prefix that it shares with the leader, and fetches
//! from there.

use super::{Broker, Bug, Epoch, Event, Kafka, Out, Role, Timer};

impl Kafka {
    /// The broker follows in a new epoch. Even under the same leader it must compare logs first: it
    /// may have missed an epoch of another.
    pub(super) fn become_follower(&self, broker: &mut Broker, out: &mut Out) {
        out.cancel_timer(Timer::Lag);
        broker.role = match self.bug {
            _ if broker.log.end() == 0 => Role::Follower,
            Some(Bug::TruncatesToHighWatermark) => {
                out.mark(Bug::TruncatesToHighWatermark.name());
                broker.truncate_to(broker.high_watermark, out);
                Role::Follower
            }
            Some(Bug::UnfencedFetch) => {
                out.mark(Bug::UnfencedFetch.name());
                Role::Follower
            }
            _ => Role::Truncating,
        };
        broker.send_request(out);
    }

    /// KIP-279: the leader's records of the epoch `found` end at `end`, and it has none of the
    /// later epochs in this log. Logs that have a record in common agree up to it.
    pub(super) fn truncate(&self, broker: &mut Broker, found: Epoch, end: usize, out: &mut Out) {
        let is_expected = if self.bug == Some(Bug::UnfencedFetch) {
            broker.role == Role::Follower
        } else {
            broker.role == Role::Truncating
        };
        if !is_expected {
            return;
        }
        if self.bug == Some(Bug::EndOffsetAlone) && found != broker.log.last_epoch() {
            out.mark(Bug::EndOffsetAlone.name());
            broker.truncate_to(end, out);
            broker.role = Role::Follower;
            return broker.send_request(out);
        }
        broker.truncate_to(end.min(broker.log.end_of(found)), out);
        if broker.log.end() == 0 || broker.log.last_epoch() == found {
            broker.role = Role::Follower;
        }
        broker.send_request(out);
    }
}

impl Broker {
    /// Handles a fetch response that starts at the end of the log. The next fetch acknowledges it.
    pub(super) fn append(&mut self, records: Vec<Epoch>, high_watermark: usize, out: &mut Out) {
        if self.role != Role::Follower {
            // It has crashed since it asked.
            return;
        }
        self.log.0.extend(&records);
        self.high_watermark = self.high_watermark.max(high_watermark.min(self.log.end()));
        if !records.is_empty() {
            self.send_request(out);
        }
    }

    /// Truncates the log at `offset`.
    fn truncate_to(&mut self, offset: usize, out: &mut Out) {
        if offset < self.log.end() {
            self.log.0.truncate(offset);
            self.high_watermark = self.high_watermark.min(offset);
            out.emit(Event::Truncated);
        }
    }
}
