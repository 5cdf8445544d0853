//! The verdict on one saved counterexample.

use crate::check::confirmed::Confirmed;
use crate::counterexample::Counterexample;
use crate::counterexample::finish::Finished;
use crate::report::ProofAdvice;
use crate::report::limitations::drift_note;
use crate::scenario::Violation;
use crate::scenario::facts::Note;
use crate::scenario::verdict::{Evidence, Omission};
use crate::shrink::FixStatus;
use crate::system::Replay;
use crate::system::untyped::AnyScenario;

pub(crate) struct Judgement {
    pub(crate) replay: Replay,
    /// `None` if the replay decides, or if work is missing that no sample makes up for.
    pub(crate) status: Option<FixStatus>,
    pub(crate) evidence: Evidence,
    /// Another run with the violation, or with one that may hide it.
    pub(crate) counterexample: Option<Finished>,
    /// Present if the file lacks only a proof, and no sample is accepted.
    pub(crate) advice: Option<ProofAdvice>,
    /// What the user must see, even after a pass.
    pub(crate) notes: Vec<String>,
    /// The notes of the checks that have passed.
    pub(crate) remarks: Vec<String>,
}

impl Judgement {
    pub(super) fn new(replay: Replay) -> Judgement {
        let (evidence, notes, remarks) = Default::default();
        Judgement {
            replay,
            status: None,
            evidence,
            counterexample: None,
            advice: None,
            notes,
            remarks,
        }
    }

    pub(crate) fn passes(&self) -> bool {
        self.evidence.verdict().holds()
    }

    /// Records work that is missing, and that no sample makes up for.
    pub(crate) fn omit(&mut self, omission: Omission) {
        (self.status, self.advice) = (None, None);
        if !self.evidence.omitted.contains(&omission) {
            self.evidence.omitted.push(omission);
        }
    }

    pub(super) fn refuse(&mut self, why: String) {
        self.omit(Omission::Unchecked(why));
    }

    /// Records a confirmed failure. It has no counterexample if a handler is nondeterministic.
    #[inline]
    pub(super) fn add_failure(
        &mut self,
        violation: Violation,
        counterexample: Option<Finished>,
        file: &Counterexample,
    ) {
        let Violation { invariant, reason, .. } = &violation;
        let (steps, reason) = match &counterexample {
            Some(found) => (found.file.steps_taken(), violation.describe(&found.scenario)),
            None => (0, reason.clone()),
        };
        if *invariant == file.invariant || file.breaks_nothing() {
            self.status = Some(FixStatus::StillBreaks { steps, reason });
            self.evidence.violation = Some(violation);
        } else {
            // A handler that panics, or is not deterministic, hides what would happen after it.
            let why = format!("a violation of `{invariant}` may hide it: {reason}");
            self.omit(Omission::Stopped(why));
        }
        if let Some(Finished { scenario, file, .. }) = &counterexample {
            self.add_drift_note(file, scenario);
        }
        self.counterexample = counterexample;
    }

    /// Says so if the failure of `file` needs timers to drift from their delays.
    #[inline]
    pub(super) fn add_drift_note(&mut self, file: &Counterexample, scenario: &AnyScenario) {
        let scenario = &file.failure(scenario).with_cuts(scenario);
        let drift = drift_note(scenario, &file.invariant, &file.steps);
        self.notes.extend(drift.map(|note| note.to_string()));
    }

    pub(super) fn add_remarks(&mut self, report: &Confirmed) {
        if report.sampled.runs > 0 {
            let runs = report.sampled.describe_runs();
            self.remarks.push(format!("beyond the bounds, the default check only sampled {runs}"));
        }
        let notes = report.facts.notes.iter().filter(|note| !matches!(note, Note::Advice(_)));
        self.remarks.extend(notes.map(Note::to_string));
    }

    /// Records the violation of a default check that does not decide.
    pub(super) fn add_warning(&mut self, report: &Confirmed) {
        let Some(Finished { scenario, file, .. }) = &report.counterexample else { return };
        self.notes.push(format!(
            "warning: beyond the scenario's bounds, `{}` is still violated: {}; unless the scenario \
             is valid only within them, the fix is incomplete, and `check` shows the trace",
            file.invariant,
            file.describe(scenario)
        ));
    }

    /// Records why a default check does not pass.
    #[inline]
    pub(super) fn add_objection(&mut self, report: Confirmed, file: &Counterexample) {
        let Confirmed { evidence, counterexample, gaps, .. } = report;
        let check = format!("the default check of `{}`", file.scenario);
        if let Some(violation) = evidence.violation {
            self.add_failure(violation, counterexample, file);
        } else if let Some(reason) = gaps.omitted.first() {
            self.omit(Omission::Stopped(format!("{check} did not finish: {reason}")));
        } else if !gaps.unreachable.is_empty() {
            self.evidence.unreached = gaps.unreachable;
        } else if !gaps.missed_goals.is_empty() {
            self.evidence.unreached = gaps.missed_goals;
        } else {
            self.refuse(format!("in {check}, {}", gaps.uncovered.join("; ")));
        }
    }
}
