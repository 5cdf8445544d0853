//! The second condition of a fix: the default check holds for the property of each file.

use std::time::Duration;

use crate::check::confirmed::Confirmed;
use crate::check::fix::needs::{Case, Scope};
use crate::check::fix::{FixRequest, Inquiry, KeptFile, Observers};
use crate::check::warnings::WarningKind;
use crate::check::{CheckError, CheckRequest, Engine};
use crate::counterexample::Counterexample;
use crate::observer::Observer;
use crate::scenario::missed::Subject;
use crate::scenario::verdict::Omission;
use crate::system::untyped::AnyScenario;

/// The factor by which a budget below the default grows, if it has left something uncovered.
const BUDGET_GROWTH: f64 = 10.0;

/// Checks each case for those of its files that still pass.
#[inline]
pub(super) fn run(
    fix: &FixRequest<'_>,
    cases: &[Case],
    files: &[KeptFile],
    inquiries: &mut [Inquiry],
    observers: &mut dyn Observers,
) {
    for case in cases {
        let peers = cases.iter().filter(|other| other.scope == case.scope).count();
        let mut open = case.files.clone();
        open.retain(|index| inquiries[*index].passes());
        // A proof covers the runs of the outline too, unless a depth counts from each waypoint.
        if case.scope == Scope::Outline && case.scenario.depth.is_none() {
            open.retain(|index| !inquiries[*index].has_proved(Scope::Declared));
        }

        while !open.is_empty() {
            let saved = Vec::from_iter(open.iter().map(|index| &files[*index].file));
            let check = CaseCheck::new(fix, case, &saved, peers);
            let result = check.run(observers);

            // A violation ends a check, so the other properties get another one.
            let violation = result.as_ref().ok().and_then(|it| it.evidence.violation.as_ref());
            let violated = violation.map(|it| it.invariant.as_str());
            let is_decided = |file: &Counterexample| {
                Some(file.invariant.as_str()) == violated
                    || saved.iter().all(|other| Some(other.invariant.as_str()) != violated)
            };
            for index in open.extract_if(.., |index| is_decided(&files[*index].file)) {
                let inquiry = &mut inquiries[index];
                match &result {
                    Ok(report) => {
                        let observer = observers.for_fixed_work();
                        inquiry.add_check(fix, case.scope, report, &files[index], observer);
                    }
                    Err(error) => inquiry.refuse(format!("the check cannot run: {error}")),
                }
            }
        }
    }
}

/// The check of one case, for the properties of some files.
struct CaseCheck<'a> {
    fix: &'a FixRequest<'a>,
    scope: Scope,
    scenario: AnyScenario,
    request: CheckRequest,
    /// The number of runs that follow the check, to match the effort that has found a file.
    runs: u64,
}

impl<'a> CaseCheck<'a> {
    /// The searches within the bounds of `peers` traces share one budget.
    #[inline]
    fn new(fix: &'a FixRequest<'a>, case: &Case, files: &[&Counterexample], peers: usize) -> Self {
        let mut scenario = case.scenario.clone();
        let has_failed = |name: &str| files.iter().any(|file| file.invariant == name);
        // A fix proves nothing if the updates of a CRDT have become ambiguous.
        scenario.retain_invariants(|invariant| {
            has_failed(invariant.name) || invariant.subject() == Some(Subject::DifferentUpdates)
        });
        if scenario.simulation.progress.take_if(|goal| !has_failed(goal.name)).is_some() {
            // The goal may be why clients repeat their scripts.
            scenario.simulation.repeats = Some(case.scenario.repeats());
        }
        scenario.protocol = scenario.protocol.setting_aside(&fix.settings.request.known);

        let mut request = fix.settings.request.clone();
        let mut runs = fix.settings.effort.own_runs().unwrap_or(0);
        if !fix.settings.has_own_effort {
            let own = fix.settings.effort.budget(fix.declared);
            let recorded = files.iter().filter_map(|file| file.check().budget);
            let greatest = recorded.map(f64::from).fold(request.budget, f64::max);
            request.budget = own.unwrap_or(greatest);
            runs = files.iter().map(|file| fix.settings.effort.sample(file)).max().unwrap_or(0);
        }

        request.warnings.short_checks &= case.scope == Scope::Declared;
        request.warnings.knockouts = false;
        request.warnings.allowed.push(WarningKind::StaysDown);
        request.improves_advice = false;
        if case.scope >= Scope::Trace {
            (request.budget, runs) = (request.budget / peers as f64, 0);
            // A fixed number of runs does not shrink with the budget, nor grow for lack of a proof.
            request.runs = Some(fix.settings.effort.runs_near_trace());
            (request.engine, request.repeats) = (None, None);
        }
        // A strategy would add its clients to those of the trace, which already stand for them.
        let has_strategy = case.scope == Scope::Trace && scenario.has_random_inputs();
        request.simulates &= case.scope != Scope::Unbounded && !has_strategy;
        CaseCheck { fix, scope: case.scope, scenario, request, runs }
    }

    #[inline]
    fn run(&self, observers: &mut dyn Observers) -> Result<Confirmed, CheckError> {
        let mut report = self.within_budget(observers)?;

        if self.runs > 0 && self.request.simulates && report.has_no_violation() {
            let engine = Some(Engine::Simulate);
            let request = CheckRequest { engine, runs: Some(self.runs), ..self.request.clone() };
            report.add_runs(self.check(request, observers.for_fixed_work())?);
        }

        let states = self.fix.settings.effort.max_states(self.fix.declared);
        let may_be_proved = (report.has_no_violation() || report.needs_more_work())
            && !report.is_proved
            && self.scope != Scope::Outline
            && !report.gaps.grows_forever
            && report.states < states as u64
            && self.scenario.simulation.progress.is_none()
            && !self.scenario.lacks_scripts();
        if may_be_proved && !self.fix.settings.effort.accepts_sample {
            let (engine, states) = (Some(Engine::Explore), Some(states));
            let request = CheckRequest { engine, states, simulates: false, ..self.request.clone() };
            report.add_search(self.check(request, observers.for_fixed_work())?);
        }
        Ok(report)
    }

    /// Runs the default check. A budget that `FixEffort` has lowered grows before a sample misses a goal.
    #[inline]
    fn within_budget(&self, observers: &mut dyn Observers) -> Result<Confirmed, CheckError> {
        let mut request = self.request.clone();
        loop {
            let observer = observers.for_budget(&mut request);
            let report = self.check(request.clone(), observer)?;
            let may_grow = self.fix.settings.effort.accepts_sample
                && !self.fix.settings.has_own_effort
                && request.budget < self.fix.settings.request.budget
                && observer.reached_limit().is_none();
            if !may_grow || !report.needs_more_work() {
                return Ok(report);
            }
            request.budget = (request.budget * BUDGET_GROWTH).min(self.fix.settings.request.budget);
        }
    }

    #[inline]
    fn check(
        &self,
        mut request: CheckRequest,
        observer: &mut dyn Observer,
    ) -> Result<Confirmed, CheckError> {
        if let Some(reason) = observer.interrupt(Duration::ZERO).reason() {
            return Ok(Confirmed::stopped(Omission::Stopped(reason)));
        }
        if request.threads == 0 {
            request.threads = observer.threads();
        }
        // Only the file's property is checked, and a correct fix may leave it without a subject.
        request.is_variant = true;

        let mut report = Confirmed::from(crate::check::run_unchecked(
            &self.scenario,
            self.fix.timer_type,
            &request,
            observer,
        )?);
        if self.scope == Scope::Trace {
            report.forget_narrowing(self.has_fewer_faults());
        }
        if self.scope != Scope::Declared {
            report.forget_goals();
        }
        // This search is expected to be endless, and no run can stand in for it. It only lacks a proof.
        if self.scope == Scope::Unbounded {
            report.gaps.uncovered.clear();
        }
        Ok(report)
    }

    /// Returns whether a trace needs too few nodes for a cut, or no drop for `despite_loss`.
    fn has_fewer_faults(&self) -> bool {
        let (own, declared) = (&self.scenario, self.fix.declared);
        own.nodes < declared.nodes || (own.faults.drops == 0 && declared.faults.drops > 0)
    }
}
