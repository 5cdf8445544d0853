//! The pilot run that finds the timeouts which a model counts in ticks of a recurring timer.
//!
//! After a healthy start, no message or request arrives any more. If a timer then sends the same number
//! of messages many times in a row, and then another number, a count has probably run out. A wrong guess
//! only changes which runs are tried.

use std::collections::BTreeMap;

use crate::protocol::node::catch_panic;
use crate::protocol::{NodeId, Span};
use crate::scenario::NO_PANIC;
use crate::simulate::plan::added_scales::Ticks;
use crate::simulate::plan::pace::Timeout;
use crate::simulate::plan::strategy::PlanStrategy;
use crate::simulate::plan::validate::MAX_FAULT_PHASE;
use crate::simulate::run::event_queue::{Delivery, SimEvent};
use crate::simulate::run::{PreparedScenario, Run};
use crate::simulate::{Plan, RunId, RunKey};
use crate::system::untyped::AnyScenario;
use crate::system::untyped::numbered_cluster::RecordLevel;
use crate::util::random::Purpose;

/// The healthy start ends after this many timeouts of one node, or this many events.
const HEALTHY_TICKS: u64 = 50;
const HEALTHY_EVENTS: u64 = 1_000;
/// The same for the whole run.
const MAX_TICKS: u64 = 1_000;
const MAX_EVENTS: u64 = 10_000;
/// A shorter streak is not taken for a timeout.
const MIN_STREAK: u64 = 8;

/// The consecutive firings of a timer that have each sent the same number of messages.
struct Streak {
    sent: u64,
    ticks: u64,
    since: u64,
}

#[derive(Default)]
struct Firings {
    per_node: BTreeMap<NodeId, u64>,
    /// The largest of those counts.
    most: u64,
    /// The mean time between that node's first firings. Later, a backoff may slow them down.
    period: Option<Span>,
    streaks: BTreeMap<(NodeId, u32), Streak>,
    /// The longest timeout within each power of four microseconds.
    timeouts: BTreeMap<u32, Timeout>,
}

impl Firings {
    fn count(&mut self, node: NodeId, now: u64) {
        let count = self.per_node.entry(node).or_default();
        *count += 1;
        self.most = self.most.max(*count);
        if self.most == HEALTHY_TICKS {
            self.period.get_or_insert(Span::micros(now / HEALTHY_TICKS));
        }
    }

    fn extend_streak(&mut self, timer: (NodeId, u32), sent: u64, now: u64) {
        let new = || Streak { sent, ticks: 0, since: now };
        let streak = self.streaks.entry(timer).or_insert_with(new);
        if streak.sent != sent {
            let Streak { ticks, since, .. } = std::mem::replace(streak, new());
            if ticks >= MIN_STREAK && now > since {
                let timeout = Timeout { length: Span::micros(now - since), ticks };
                let longest = self.timeouts.entry((now - since).ilog(4)).or_insert(timeout);
                *longest = timeout.max(*longest);
            }
        }
        streak.ticks += 1;
    }
}

impl Ticks {
    pub(super) fn of(scenario: &AnyScenario, strategy: &PlanStrategy) -> Ticks {
        let (key, only) = (RunKey { seed: 0, id: RunId::Timed(0) }, Some(NO_PANIC));
        let length = if scenario.fits_runs() {
            MAX_FAULT_PHASE
        } else {
            scenario.simulation.max_fault_phase()
        };
        let workload = strategy.sample(&mut key.stream(Purpose::Plan)).workload;
        let plan = Plan { workload, ..Plan::fault_free(length) };
        let prepared = PreparedScenario::new(scenario);
        let mut cluster = prepared.clusters.create(key.streams(), only, RecordLevel::Nothing, None);
        let mut run = Run::new(&prepared, &mut *cluster, &plan, key, only);
        run.ticks.max_checked = 0;
        let mut firings = Firings::default();
        // What was seen before a panic is still useful.
        let _ = catch_panic(|| run.watch_timers(&mut firings));
        Ticks { period: firings.period, timeouts: firings.timeouts.into_values().rev().collect() }
    }
}

impl Run<'_> {
    fn watch_timers(&mut self, firings: &mut Firings) {
        self.begin();
        for index in 0..MAX_EVENTS {
            let Some((seq, mut event)) = self.next_in_fault_phase() else { return };
            let is_healthy = index < HEALTHY_EVENTS
                && firings.most < HEALTHY_TICKS
                && self.now < self.faults.end.as_micros() / 4;
            match &mut event {
                _ if is_healthy => {}
                SimEvent::Arrive { delivery, .. } if self.network.loses_when_down => {
                    *delivery = Delivery::Cut;
                }
                // Such a message stays in flight.
                SimEvent::Arrive { .. } | SimEvent::Request(_) => continue,
                _ => {}
            }
            let (steps, sent) = (self.outcome.tally.steps, self.metrics.measures.sent);
            self.dispatch(seq, event);
            if let SimEvent::Fire { node, timer } = event
                && self.outcome.tally.steps > steps
            {
                firings.count(node, self.now);
                if !is_healthy {
                    let sent = self.metrics.measures.sent - sent;
                    firings.extend_streak((node, timer), sent, self.now);
                }
            }
            if firings.most >= MAX_TICKS {
                return;
            }
        }
    }
}
