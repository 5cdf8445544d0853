//! Injects the faults of a paced run, and records them as an ordinary plan.
//!
//! A fault begins one microsecond after the step that triggers it, and its events get the place in
//! the queue that a planned fault would have. The recorded plan therefore gives exactly the same
//! run, so saving, replay and shrinking need to know nothing about pacing.

use crate::protocol::{NodeId, Protocol, Span};
use crate::simulate::RunKey;
use crate::simulate::plan::Plan;
use crate::simulate::plan::availability::FaultFilter;
use crate::simulate::plan::pace::Pace;
use crate::simulate::plan::row::PacedFaults;
use crate::simulate::plan::strategy::PlanStrategy;
use crate::simulate::run::outcome::RunResult;
use crate::simulate::run::programs::FaultSource;
use crate::simulate::run::{PreparedScenario, Run};
use crate::system::untyped::numbered_cluster::RecordLevel;

/// Samples faults, and rejects those that the scenario forbids.
pub(super) struct Pacer<'a> {
    pace: Pace<'a>,
    filter: FaultFilter,
}

impl PreparedScenario<'_> {
    /// Executes a paced run, and returns the plan that reproduces it. If the run ends early, it is a
    /// prefix of the run of that plan.
    pub(in crate::simulate) fn paced(
        &self,
        strategy: &PlanStrategy,
        (mut plan, faults): (Plan, PacedFaults<'_>),
        key: RunKey,
        only: Option<&str>,
        may_end_early: bool,
    ) -> (Plan, RunResult) {
        let is_failover = matches!(faults, PacedFaults::Failover(_));
        let (pace, source) = match faults {
            PacedFaults::AfterSteps(pace) => (Some(*pace), None),
            PacedFaults::Nemesis(nemesis) => (None, Some(FaultSource::Nemesis(nemesis))),
            PacedFaults::Failover(failover) => (None, Some(FaultSource::Failover(failover))),
        };
        let mut cluster = self.clusters.create(key.streams(), only, RecordLevel::Nothing, None);
        let mut run = Run::new(self, &mut *cluster, &plan, key, only);
        run.pacer = pace.map(|pace| Box::new(Pacer { filter: strategy.fault_filter(&plan), pace }));
        if let Some(programs) = &mut run.programs {
            programs.source = source;
            programs.may_end_early = may_end_early && !is_failover;
        }
        run.execute();
        let faults = run.faults.timed.to_vec();
        let fault_phase = run.faults.end;
        let (mut result, recovery) = run.finish();
        plan.faults = faults;
        plan.stormy = fault_phase;
        self.check_within_constraint(
            &mut result.outcome,
            recovery,
            &plan,
            key,
            only,
            RecordLevel::Nothing,
        );
        self.with_all_ticks(&mut result, &plan, key, only, RecordLevel::Nothing);
        (plan, result)
    }
}

impl Run<'_> {
    /// Called after a step of `node` in a paced run. It may inject a fault or end the fault phase.
    pub(super) fn pace_faults(&mut self, node: NodeId) {
        let Some(pacer) = &mut self.pacer else { return };
        let at = Span::micros(self.now + 1);
        if at >= self.faults.end {
            self.pacer = None;
        } else if self.outcome.tally.steps >= pacer.pace.steps.min(self.limits.steps / 2) {
            self.pacer = None;
            // The delays of forged messages are sampled from the planned length.
            if self.scenario.protocol.byzantine_nodes().is_none() {
                self.end_fault_phase(at + Span::micros(1));
            }
        } else {
            let mut faults = pacer.pace.after_step(node, at);
            faults.retain_mut(|timed| pacer.filter.admits(timed));
            for timed in faults {
                self.faults.timed.to_mut().push(timed);
                self.schedule_fault(self.faults.timed.len() - 1);
            }
        }
    }

    /// Moves the end of the fault phase forward. The events at the old times will have no effect.
    pub(super) fn end_fault_phase(&mut self, at: Span) {
        self.faults.end = at;
        for index in 0..self.faults.timed.len() {
            if self.faults.timed[index].at + self.faults.timed[index].lasts > at {
                self.schedule_end(index);
            }
        }
        self.schedule_heal();
    }
}
