//! Advances all clocks before each event, so that every predicate sees the ticks that a search takes.
//!
//! A tick is a step of the trace. It is not in the tally or the digest, and has no event in the queue.

use std::cmp::Reverse;

use splitbrain_invariants::interrupt;

use crate::protocol::NodeId;
use crate::simulate::run::event_queue::SimEvent;
use crate::simulate::run::recovery_check::{CheckedTick, RecoveryCheck};
use crate::simulate::run::{PreparedScenario, Run};
use crate::system::untyped::numbered_cluster::{LastChange, StepResult};
use crate::util::lists::map_vec;

/// The most ticks of one clock that are checked between two events.
pub(in crate::simulate) const CHECKED_TICKS: u64 = 1_000;
/// In the budget of a check, this many ticks in a row count as one step.
pub(super) const TICKS_PER_STEP: u64 = 8;

pub(super) struct ClockTicks {
    /// If not set, a clock advances only when a handler reads it.
    pub(super) when_idle: bool,
    /// No clock ticks before this time.
    pub(super) next_at: u64,
    pub(super) max_checked: u64,
    pub(super) skipped: u64,
    /// Scratch space.
    late: Vec<LateClock>,
}

/// A clock that shows `time`, and should show `due`.
struct LateClock {
    node: NodeId,
    time: u64,
    due: u64,
}

impl ClockTicks {
    pub(super) fn new(prepared: &PreparedScenario<'_>) -> ClockTicks {
        let when_idle = prepared.rules.ticks_when_idle && !prepared.scenario.clocks.of.is_empty();
        ClockTicks {
            when_idle,
            next_at: if when_idle { 0 } else { u64::MAX },
            max_checked: if prepared.rules.skips_ticks { CHECKED_TICKS } else { u32::MAX.into() },
            skipped: 0,
            late: Vec::new(),
        }
    }

    /// Counts the next tick, and returns its node. The clock that is furthest behind its own time goes
    /// first, and of those the slowest. So clocks keep their distance, and stay within the skew.
    fn take_next(&mut self) -> Option<NodeId> {
        let late = self.late.iter_mut().filter(|clock| clock.time < clock.due);
        let next = late.min_by_key(|clock| (Reverse(clock.due - clock.time), clock.time))?;
        next.time += 1;
        Some(next.node)
    }
}

impl Run<'_> {
    /// Takes the ticks that precede an event. Returns whether the run continues.
    #[inline(never)]
    pub(super) fn tick_before(&mut self, event: SimEvent) -> bool {
        // The recorded plan of a paced run lacks these events, and must give the same order of ticks.
        let is_stale = match event {
            SimEvent::End(index) => !self.faults.is_active(index as usize),
            SimEvent::Heal => !self.in_fault_phase,
            _ => false,
        };
        is_stale || self.take_ticks()
    }

    /// Brings every clock to the current time. Returns whether the run continues.
    pub(super) fn take_ticks(&mut self) -> bool {
        if self.now < self.ticks.next_at {
            return true;
        }
        self.find_late_clocks();

        let most = self.ticks.max_checked * self.ticks.late.len() as u64;
        for count in 1_u64.. {
            if count == most + 1 && (most == 0 || self.may_skip_ticks()) {
                break;
            }
            let Some(node) = self.ticks.take_next() else { return true };
            if count.is_multiple_of(TICKS_PER_STEP) {
                interrupt::poll();
            }
            self.cluster.tick(node);
            if !self.check_tick(LastChange::Step(node)) {
                return false;
            }
        }

        let before = self.ticks.skipped;
        for clock in &mut self.ticks.late {
            self.cluster.skip_ticks(clock.node, clock.due);
            self.ticks.skipped += clock.due - std::mem::replace(&mut clock.time, clock.due);
        }
        self.ticks.skipped == before || self.check_tick(LastChange::Anything)
    }

    /// A run must end at the tick that leaves the state constraint, and check nothing beyond it.
    fn may_skip_ticks(&self) -> bool {
        let times = || map_vec(&self.ticks.late, |clock| (clock.node, clock.due));
        !self.scenario.has_constraint() || self.cluster.allows_times(&times())
    }

    /// Called when a fault begins or ends, which may change a clock.
    pub(super) fn reconsider_ticks(&mut self) {
        if self.ticks.when_idle {
            self.ticks.next_at = self.now;
        }
    }

    fn find_late_clocks(&mut self) {
        self.ticks.late.clear();
        self.ticks.next_at = u64::MAX;
        for (node, state) in self.scenario.node_ids().zip(&self.nodes) {
            let (Some(clock), Some(time)) = (&state.clock, self.cluster.clock(node)) else {
                continue;
            };
            let due = clock.read(self.now, time);
            if time < due {
                self.ticks.late.push(LateClock { node, time, due });
            }
            self.ticks.next_at = self.ticks.next_at.min(clock.steady_until(self.now));
        }
    }

    /// Evaluates the invariants, the goals and the constraint. Returns whether the run continues.
    fn check_tick(&mut self, change: LastChange) -> bool {
        self.clients.forget_refusals();
        let quiescent = self.checks.has_quiescent && self.is_quiescent();
        if self.cluster.check(change, quiescent, &mut self.output) == StepResult::Violated {
            self.outcome.violation = self.cluster.violation();
        }
        if self.progressed() {
            let ticks_ago = self.ticks.late.iter().map(|clock| clock.due - clock.time).max();
            let ago = self.scenario.clocks.tick * ticks_ago.unwrap_or(0);
            self.deadline.reached_at.get_or_insert(self.now.saturating_sub(ago.as_micros()));
        }
        if self.output.outside_constraint && self.checks.recovery == RecoveryCheck::Due {
            self.checks.recovery = RecoveryCheck::BeforeLastTick;
        }
        if self.has_ended() {
            return false;
        }

        let steps = self.outcome.tally.steps;
        self.checks.last_tick = CheckedTick { number: self.checks.last_tick.number + 1, steps };
        let is_final = self.checks.final_tick == Some(self.checks.last_tick.number);
        if is_final {
            self.limits.steps = steps;
        }
        !is_final
    }
}
