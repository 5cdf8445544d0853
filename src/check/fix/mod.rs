//! The check of a fix: whether the violations of saved counterexamples are gone.
//!
//! `jobs` derives the work from the files. The default check does every search and simulation, and
//! confirms what it finds. `file_check` joins its reports into a `judgement`, which `replay` or a
//! regression test prints.

mod file_check;
mod jobs;
mod judgement;
mod replay;

use crate::check::{CheckError, CheckRequest, check_scenario};
use crate::counterexample::{Counterexample, FileError};
use crate::observer::Observer;
use crate::report::Recheck;
use crate::scenario::failure::needs::CheckBudget;
use crate::system::untyped::AnyScenario;

use file_check::check_file;
use jobs::{DefaultCheck, Role, Scope};
pub(crate) use judgement::Judgement;

/// The factor by which a budget below the default grows, if it has left something uncovered.
const BUDGET_GROWTH: f64 = 10.0;

/// A fixed scenario, and how hard to check it.
#[derive(Clone, Copy)]
pub(crate) struct FixRequest<'a> {
    /// The scenario as the user declares it.
    pub(crate) declared: &'a AnyScenario,
    /// The full name of its protocol's type of timers.
    pub(crate) timer_type: &'static str,
    pub(crate) effort: Recheck,
    pub(crate) engines: Engines,
    /// Whether the user says that the code is repaired. If not, a file may be meant to reproduce.
    pub(crate) claims_repair: bool,
}

/// The engines that suit a scenario. A model's table may list it for only one.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Engines {
    Both,
    Search,
    Simulation,
}

/// A saved counterexample, and the fixed scenario with its cluster and links.
pub(crate) struct KeptFile {
    pub(crate) file: Counterexample,
    pub(crate) restored: AnyScenario,
}

impl KeptFile {
    /// Adapts a file to the protocol, the links and the added nodes of a fixed scenario.
    #[inline]
    pub(crate) fn after_fix(
        file: &Counterexample,
        declared: &AnyScenario,
        file_name: &str,
    ) -> Result<KeptFile, FileError> {
        let file = file.moved_to(declared);
        let restored = file.restore(declared.clone());
        file.validate(&restored, file_name)?;
        let (protocol, bug) = (declared.protocol.clone(), declared.bug.clone());
        Ok(KeptFile { file, restored: AnyScenario { protocol, bug, ..restored } })
    }
}

/// Supplies the observers of a check, which enforce the caller's limits.
pub(crate) trait Observers {
    /// Returns the observer for the jobs of the file with this index.
    fn for_file(&mut self, index: usize) -> &mut dyn Observer;

    /// Returns the observer for a check with a budget, and adapts its request to the machine.
    fn for_budget(&mut self, request: &mut CheckRequest) -> &mut dyn Observer;
}

impl FixRequest<'_> {
    /// Judges each file. The default checks run only while all files pass.
    #[inline]
    pub(crate) fn check(
        &self,
        files: &[KeptFile],
        observers: &mut dyn Observers,
    ) -> Vec<Judgement> {
        let mut declared = self.declared.clone();
        files.iter().for_each(|kept| declared.add_acceptance_named(&kept.file.invariant));
        FixRequest { declared: &declared, ..*self }.judge(files, observers)
    }

    #[inline]
    fn judge(&self, files: &[KeptFile], observers: &mut dyn Observers) -> Vec<Judgement> {
        let mut judgements = Vec::new();
        for (index, kept) in files.iter().enumerate() {
            judgements.push(check_file(self, kept, observers.for_file(index)));
        }

        for check in self.default_checks(files) {
            if !judgements.iter().all(Judgement::passes) {
                break;
            }
            if let Err(error) = self.check_by_default(&check, files, &mut judgements, observers) {
                let judgement = &mut judgements[check.files[0]];
                let reason = format!("the default check cannot run: {error}");
                match check.role {
                    Role::Judges => judgement.refuse(reason),
                    Role::Warns => judgement.notes.push(format!("warning: {reason}")),
                }
            }
        }
        judgements
    }

    /// Runs the check that `assert_no_violation` would judge, and adds its result to its files.
    #[inline]
    fn check_by_default(
        &self,
        check: &DefaultCheck,
        files: &[KeptFile],
        judgements: &mut [Judgement],
        observers: &mut dyn Observers,
    ) -> Result<(), CheckError> {
        let mut request = check.request.clone();
        let (report, limit) = loop {
            let observer = observers.for_budget(&mut request);
            let scenario = check.scenario.clone();
            let report = check_scenario(scenario, self.timer_type, request.clone(), observer)?;
            let report = report.confirm(Some(CheckBudget::new(request.budget)), observer);
            let limit = observer.reached_limit().map(|(_, reason)| reason);
            let may_grow = check.role == Role::Judges && request.budget < 1.0 && limit.is_none();
            if !may_grow || !report.needs_more_work() {
                break (report, limit);
            }
            request.budget = (request.budget * BUDGET_GROWTH).min(1.0);
        };

        if report.has_no_violation() {
            if check.scope == Scope::Declared && check.role == Role::Judges {
                judgements[check.files[0]].add_remarks(&report);
            }
            for &index in &check.files {
                let Judgement { evidence, notes, .. } = &mut judgements[index];
                if check.scope == Scope::Declared {
                    let budget = (request.budget * 1e4).round() / 1e4;
                    evidence.covered += &format!(", and by the default check (budget {budget})");
                }
                notes.extend(
                    limit.iter().map(|it| format!("a part of the budget was not used: {it}")),
                );
            }
        } else {
            let violated = report.evidence.violation.as_ref().map(|it| &it.invariant);
            let is_violated = |index: &&usize| Some(&files[**index].file.invariant) == violated;
            let index = *check.files.iter().find(is_violated).unwrap_or(&check.files[0]);
            match check.role {
                Role::Judges => judgements[index].add_objection(report, &files[index].file),
                Role::Warns => judgements[index].add_warning(&report),
            }
        }
        Ok(())
    }
}
