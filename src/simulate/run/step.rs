//! One step of a run: calls the handler, schedules its effects, and checks the invariants.

use crate::protocol::{NodeId, Span};
use crate::simulate::run::Run;
use crate::simulate::run::event_queue::{Delivery, SimEvent};
use crate::system::untyped::numbered_cluster::{ClusterEvent, LastChange, StepResult};
use crate::util::random::chain_digest;

impl Run<'_> {
    /// Executes a step at a node, then delivers the deferred messages that it now accepts.
    #[inline(always)]
    pub(super) fn step(&mut self, me: NodeId, event: ClusterEvent) {
        self.take_step(me, event);
        if !self.network.deferred.is_empty() {
            self.deliver_deferred(me);
        }
    }

    #[inline(always)]
    pub(super) fn take_step(&mut self, me: NodeId, event: ClusterEvent) {
        let digest = self.outcome.digest;
        self.outcome.tally.steps += 1;
        self.digest(me, event);

        let clock = match &self.nodes[me.index()].clock {
            Some(clock) if !self.ticks.when_idle => {
                Some(clock.read(self.now, self.cluster.clock(me).unwrap_or(0)))
            }
            Some(_) | None => None,
        };
        // Invariants on messages in flight are checked after this step's messages are sent.
        let check_inline = !self.network.tracks_in_flight
            && self.checks.unconverged.is_empty()
            && self.network.deferred.is_empty();
        let quiescent = check_inline.then_some(self.network.pending_receivers == 0);
        self.output.now = self.now;
        self.log_event(me, event);
        let result = self.cluster.step(me, event, clock, quiescent, &mut self.output);
        if result == StepResult::Deferred {
            return self.defer(me, event, digest);
        }

        self.log_sends(me);

        // Faults and audits that react to the step see it before its effects are scheduled.
        if self.has_audit() {
            self.audit(me);
        }
        if self.pacer.is_some() && !matches!(event, ClusterEvent::Crash { .. }) {
            self.pace_faults(me);
        }
        #[cfg(feature = "programs")]
        if self.programs.is_some() {
            self.consult_nemesis(me);
        }

        if self.deadline.novelty.is_some() {
            self.note_values(me);
        }
        if !self.output.answers.is_empty() {
            self.handle_responses();
        }
        if !self.output.timers.is_empty() {
            self.set_timers(me);
        }
        if !self.output.sends.is_empty() {
            self.send_all(me);
        }
        if !self.output.marks.is_empty() {
            self.record_marks();
        }

        if !check_inline {
            self.check_invariants(LastChange::Step(me));
        } else {
            self.record_quiescence(self.network.pending_receivers == 0);
            if result == StepResult::Violated {
                self.outcome.violation = self.cluster.violation();
            }
        }
        if !self.network.to_duplicate.is_empty() {
            self.duplicate_sent();
        }
    }

    /// Defers a message that has arrived, and undoes the accounting for its step.
    #[cold]
    fn defer(&mut self, me: NodeId, event: ClusterEvent, digest: u64) {
        self.outcome.digest = digest;
        self.outcome.tally.steps -= 1;
        if let ClusterEvent::Message { from, slot } = event {
            self.outcome.tally.delivered -= 1;
            self.network.deferred.insert(me, from, (Delivery::Arrives, slot));
        }
        // It may have been the last message in flight.
        self.check_invariants(LastChange::Messages);
    }

    fn record_marks(&mut self) {
        for mark in self.output.marks.drain(..) {
            *self.outcome.marks.entry(mark).or_default() += 1;
        }
    }

    /// Sends the messages that the handler produced.
    #[inline(always)]
    pub(super) fn send_all(&mut self, me: NodeId) {
        self.metrics.measures.sent += self.output.sends.len() as u64;
        for at in 0..self.output.sends.len() {
            let (to, slot) = self.output.sends[at];
            self.send(me, to, slot);
        }
        self.output.sends.clear();
    }

    /// Schedules or cancels the timers that the handler changed.
    pub(super) fn set_timers(&mut self, me: NodeId) {
        for at in 0..self.output.timers.len() {
            let (timer, delay) = self.output.timers[at];
            match delay {
                None => self.nodes[me.index()].timers.cancel(timer),
                Some(_)
                    if self.network.forgery_rate.is_some()
                        && self.cluster.is_fault_timer(me, timer) =>
                {
                    self.schedule_forgery(me, timer);
                }
                // The plan decides when a connection is reset.
                Some(_)
                    if self.network.connections.is_some()
                        && self.cluster.is_fault_timer(me, timer) => {}
                Some(delay) => {
                    if self.network.has_tcp
                        && delay.most == Span::ZERO
                        && self.postpones_read(me, timer)
                    {
                        continue;
                    }
                    let (min, max) = (delay.least.as_micros(), delay.most.as_micros());
                    self.deadline.delays.insert(max);
                    self.network.note_timeout(delay);
                    let micros = self.stream.between(min, max);
                    let clock = self.nodes[me.index()].clock.as_ref();
                    let micros = clock.map_or(micros, |clock| clock.virtual_span(micros, self.now));
                    self.schedule_timer(me, timer, self.now + micros);
                }
            }
        }
        self.output.timers.clear();
        if std::mem::take(&mut self.output.needs_timer_gc) {
            let timers = &self.nodes[me.index()].timers;
            self.cluster.free_timers(me, &|timer| !timers.is_known(timer));
        }
    }

    /// Sets a timer, and returns the sequence number of that setting.
    #[inline(always)]
    pub(super) fn schedule_timer(&mut self, node: NodeId, timer: u32, at: u64) -> u64 {
        let seq = self.queue.next_seq();
        if self.nodes[node.index()].timers.set(timer, at, seq) {
            self.queue.push_with_seq(at, seq, SimEvent::Fire { node, timer });
        }
        seq
    }

    #[inline]
    fn record_quiescence(&mut self, quiescent: bool) {
        if quiescent {
            // The invariant is skipped while a node works, so such a state must not count as
            // checked.
            self.outcome.quiet +=
                u64::from(!(self.checks.has_quiescent && self.cluster.is_working()));
            self.outcome.came_to_rest |= self.outcome.tally.delivered > 0;
        }
    }

    #[inline]
    pub(super) fn is_quiescent(&mut self) -> bool {
        self.network.pending_receivers == 0 && !self.can_deliver_deferred() && !self.can_bypass()
    }

    /// Checks the invariants and records the goals reached after a change.
    pub(super) fn check_invariants(&mut self, since: LastChange) {
        let quiescent = self.is_quiescent();
        self.record_quiescence(quiescent);
        if self.cluster.check(since, quiescent, &mut self.output) == StepResult::Violated {
            self.outcome.violation = self.cluster.violation();
        }
        if !self.checks.unconverged.is_empty() {
            self.check_due_convergence();
        }
    }

    /// Mixes an event into the run's fingerprint (FNV-1a over time, node and kind).
    #[inline]
    fn digest(&mut self, me: NodeId, event: ClusterEvent) {
        let kind: u64 = match event {
            ClusterEvent::Message { from, .. } => 8 + u64::from(from.0),
            ClusterEvent::Timeout(_) => 1,
            ClusterEvent::Input(_) => 2,
            ClusterEvent::Crash { .. } => 4,
            ClusterEvent::Restart { .. } => 5,
            ClusterEvent::Wiped => 6,
        };
        for part in [self.now, u64::from(me.0), kind] {
            self.outcome.digest = chain_digest(self.outcome.digest, part);
        }
    }
}
