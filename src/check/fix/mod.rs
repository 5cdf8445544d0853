//! The check of a fix. A violation is fixed if both of these hold, whatever has found it:
//!
//! 1. Its `recorded` run no longer violates the property under today's handlers, even where a
//!    rule has `refused` its steps.
//! 2. The default check holds for that property, in each scenario that the file `needs`.
//!
//! `checks` runs the latter, once for all files that need the same. An `inquiry` collects the
//! results for one file, and `replay` or a regression test prints its `judgement`.

mod checks;
pub(crate) mod effort;
mod inquiry;
mod judgement;
mod needs;
mod recorded;
mod refused;

use crate::check::CheckRequest;
use crate::observer::Observer;
use crate::system::untyped::AnyScenario;

pub(crate) use effort::FixEffort;
pub(crate) use inquiry::Inquiry;
pub(crate) use judgement::Judgement;
pub(crate) use recorded::KeptFile;

/// The options of a test, or the flags of `replay`.
#[derive(Default)]
pub(crate) struct FixSettings {
    /// The check that the fix must pass.
    pub(crate) request: CheckRequest,
    pub(crate) effort: FixEffort,
    /// Whether the user has chosen the effort of `request`, so that no file raises it.
    pub(crate) has_own_effort: bool,
}

/// A fixed scenario, and how to check it.
#[derive(Clone)]
pub(crate) struct FixRequest<'a> {
    /// The scenario as the user declares it.
    pub(crate) declared: &'a AnyScenario,
    /// The full name of its protocol's type of timers.
    pub(crate) timer_type: &'static str,
    pub(crate) settings: &'a FixSettings,
    /// Whether the user says that the code is repaired. If not, a file may be meant to reproduce.
    pub(crate) claims_repair: bool,
}

/// Supplies the observers of a check, which enforce the caller's limits.
pub(crate) trait Observers {
    /// Returns the observer for work of a given size, such as a replay or a number of runs.
    fn for_fixed_work(&mut self) -> &mut dyn Observer;

    /// Returns the observer for a check with a budget, and adapts its request to the machine.
    fn for_budget(&mut self, request: &mut CheckRequest) -> &mut dyn Observer;
}

impl<'a> FixRequest<'a> {
    /// Returns the request for the check of a repair.
    pub(crate) fn new(
        declared: &'a AnyScenario,
        timer_type: &'static str,
        settings: &'a FixSettings,
    ) -> Self {
        FixRequest { declared, timer_type, settings, claims_repair: true }
    }

    /// Judges each file.
    #[inline]
    pub(crate) fn check(&self, files: &[KeptFile], observers: &mut dyn Observers) -> Vec<Inquiry> {
        let mut declared = self.declared.clone();
        files.iter().for_each(|kept| declared.add_acceptance_named(&kept.file.invariant));
        let fix = FixRequest { declared: &declared, ..self.clone() };

        let replay = |kept| recorded::judge(&fix, kept, observers.for_fixed_work());
        let mut inquiries = Vec::from_iter(files.iter().map(replay));

        let is_open =
            |index: &usize| inquiries[*index].passes() && !files[*index].file.breaks_nothing();
        let open = Vec::from_iter((0..files.len()).filter(is_open));
        let cases = needs::cases(&fix, files, &open);
        checks::run(&fix, &cases, files, &mut inquiries, observers);

        for index in open {
            inquiries[index].conclude(&fix, &files[index].file);
        }
        for (inquiry, kept) in inquiries.iter_mut().zip(files) {
            inquiry.explain_exclusion(&fix, &kept.file);
        }
        inquiries
    }
}
