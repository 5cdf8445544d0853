//! Collects what the replay and the checks show of one saved counterexample.

use crate::check::confirmed::Confirmed;
use crate::check::fix::needs::{Scope, is_lasso};
use crate::check::fix::{FixRequest, Judgement, KeptFile};
use crate::counterexample::findings::finish_again;
use crate::counterexample::finish::Finished;
use crate::counterexample::{Counterexample, FoundBy};
use crate::observer::Observer;
use crate::protocol::Protocol;
use crate::report::ProofAdvice;
use crate::report::limitations::drift_note;
use crate::scenario::facts::Note;
use crate::scenario::missed::Missed;
use crate::scenario::verdict::{Omission, Verdict};
use crate::scenario::{Invariant, Violation};
use crate::shrink::FixStatus;
use crate::shrink::fix_status::contains;
use crate::system::Replay;
use crate::system::caveats::key_caveats;
use crate::system::untyped::AnyScenario;
use crate::util::words::{pluralize, to_strings};

/// What is covered if no check has ended.
const REPLAYED: &str = "only the recorded run was checked";

pub(crate) struct Inquiry {
    pub(crate) replay: Replay,
    pub(crate) judgement: Judgement,
    /// What has been checked, in words.
    pub(crate) covered: String,
    /// What the user must see, even after a pass.
    pub(crate) notes: Vec<String>,
    /// The notes of the checks that have passed.
    pub(crate) remarks: Vec<String>,
    /// Whether the violation needs something that the scenario lacks.
    pub(super) is_excluded: bool,
    /// Why the file is no run of this protocol. Only a proof or a violation overrides that.
    pub(super) stale: Option<String>,
    /// Why the recorded run does not show the fix, although it passes under the scenario's rules.
    pub(super) refusal: Option<Omission>,
    /// The number of simulated runs.
    pub(super) runs: u64,
    /// The scopes with a proof, and its number of states.
    proved: Vec<(Scope, u64)>,
    /// The first scope without one, and what could change that.
    unproved: Option<(Scope, ProofAdvice)>,
}

impl Inquiry {
    pub(super) fn new(replay: Replay) -> Inquiry {
        Inquiry {
            replay,
            judgement: Judgement::Unchallenged,
            covered: REPLAYED.to_string(),
            notes: Vec::new(),
            remarks: Vec::new(),
            is_excluded: false,
            stale: None,
            refusal: None,
            runs: 0,
            proved: Vec::new(),
            unproved: None,
        }
    }

    pub(crate) fn passes(&self) -> bool {
        self.judgement.passes()
    }

    pub(crate) fn verdict_in(&self, scenario: &AnyScenario) -> Verdict {
        self.judgement.evidence(self.covered.clone()).verdict_in(scenario)
    }

    pub(crate) fn omit(&mut self, omission: Omission) {
        self.judgement.omit(omission);
    }

    pub(super) fn refuse(&mut self, why: String) {
        self.omit(Omission::Unchecked(why));
    }

    /// Records a failure if it happens in `scenario`, and an omission if not.
    #[inline]
    pub(super) fn confirm(
        &mut self,
        failure: Counterexample,
        saved: &Counterexample,
        scenario: &AnyScenario,
        observer: &mut dyn Observer,
    ) {
        let violation = failure.failure(scenario);
        match finish_again(failure, saved, scenario, observer) {
            Ok(found) => self.add_failure(found.violation(), Some(found), saved),
            Err(why) => self.omit(Omission::Unconfirmed { violation, why: why.to_string() }),
        }
    }

    /// Records a confirmed failure. It has no counterexample if a handler is nondeterministic.
    #[inline]
    fn add_failure(
        &mut self,
        violation: Violation,
        found: Option<Finished>,
        saved: &Counterexample,
    ) {
        let Violation { invariant, reason, .. } = &violation;
        let (steps, reason) = match &found {
            Some(found) => (found.file.steps_taken(), violation.describe(&found.scenario)),
            None => (0, reason.clone()),
        };
        if let Some(Finished { scenario, file, .. }) = &found {
            self.add_drift_note(file, scenario);
        }

        let found = found.map(Box::new);
        if *invariant == saved.invariant || saved.breaks_nothing() {
            let status = FixStatus::StillBreaks { steps, reason };
            self.judgement = Judgement::StillBreaks { violation, status, found };
            return;
        }
        // A handler that panics, or is not deterministic, hides what would happen after it.
        self.omit(Omission::Stopped(format!("a violation of `{invariant}` may hide it: {reason}")));
        if let Judgement::Inconclusive { hiding, .. } = &mut self.judgement {
            *hiding = found;
        }
    }

    /// Says so if the failure of `file` needs timers to drift from their delays.
    #[inline]
    pub(super) fn add_drift_note(&mut self, file: &Counterexample, scenario: &AnyScenario) {
        let scenario = &file.failure(scenario).with_cuts(scenario);
        let drift = drift_note(scenario, &file.invariant, &file.steps);
        self.notes.extend(drift.map(|note| note.to_string()));
    }

    /// Adds the result of a check that the file needs.
    #[inline]
    pub(super) fn add_check(
        &mut self,
        fix: &FixRequest<'_>,
        scope: Scope,
        report: &Confirmed,
        kept: &KeptFile,
        observer: &mut dyn Observer,
    ) {
        let Confirmed { evidence, counterexample, facts, gaps, .. } = report;
        if let Some(violation) = &evidence.violation {
            // Out there, neither `next` nor a specification need be defined, so only a loop counts.
            let has_loop = |found: &Finished| is_lasso(&found.file, &found.scenario);
            if scope == Scope::Unbounded && !counterexample.iter().any(has_loop) {
                self.unproved.get_or_insert((scope, ProofAdvice::default()));
                return;
            }

            self.is_excluded = scope == Scope::Wider;
            if scope == Scope::Unbounded {
                self.notes.push("the scenario's bounds only hide that loop".to_string());
            }
            return match counterexample {
                // Within the bounds of a trace, other things may happen after faults stop.
                Some(Finished { file, .. }) if scope == Scope::Trace => self.confirm(
                    file.clone(),
                    &kept.file,
                    &kept.own_scenario(fix.declared),
                    observer,
                ),
                found => self.add_failure(violation.clone(), found.clone(), &kept.file),
            };
        }

        let except = "apart from known violations; nothing after those was checked".to_string();
        if report.has_known && !self.notes.contains(&except) {
            self.notes.push(except);
        }

        self.runs += report.sampled.runs;
        if let Some(omission) = report.cut_off_work() {
            self.omit(omission.clone());
        } else if !report.has_no_violation() {
            match [&gaps.unreachable, &gaps.unreached].into_iter().find(|all| !all.is_empty()) {
                Some(missed) => self.judgement = Judgement::Vacuous(to_strings(missed)),
                None => self.refuse(gaps.uncovered.join("; ")),
            }
        } else if report.is_proved {
            self.proved.push((scope, report.states));
        } else if self.unproved.is_none() && scope != Scope::Outline {
            let more_states =
                !gaps.grows_forever && kept.file.run.is_none() && !fix.declared.lacks_scripts();
            let has_bounds = scope == Scope::Declared && kept.file.run.is_none();
            let bounds = if has_bounds { &facts.suggested_bounds[..] } else { &[] };
            self.unproved = Some((scope, ProofAdvice { more_states, bounds: bounds.to_vec() }));
        }

        if scope == Scope::Declared {
            let qualifies = |note: &&Note| {
                note.is_about_unexercised() || matches!(note, Note::ReliesOnDelays(_))
            };
            let notes = facts.notes.iter().filter(qualifies);
            self.remarks.extend(notes.map(Note::to_string));
            self.remarks.extend(facts.summary.unexercised.iter().map(Missed::to_warning));
        }
    }

    pub(super) fn has_proved(&self, scope: Scope) -> bool {
        self.proved.iter().any(|(proved, _)| *proved == scope)
    }

    /// Says what was covered, and decides whether that is enough.
    #[inline]
    pub(super) fn conclude(&mut self, fix: &FixRequest<'_>, file: &Counterexample) {
        let invariant = fix.declared.find_invariant(&file.invariant);
        self.covered = match invariant.and_then(Invariant::convergence_rules) {
            Some(_) => self.covered("on one schedule from each state of"),
            None => self.covered("exhaustively within"),
        };
        if let Some(refusal) = self.refusal.take() {
            self.omit(refusal);
        }
        if !matches!(self.judgement, Judgement::Unchallenged | Judgement::Vacuous(_)) {
            return;
        }

        // A request for causal delivery may be the only fix, and no file records it.
        if fix.declared.document_invariant().is_some() {
            self.notes.extend(fix.declared.protocol.assumes().map(|it| format!("assuming {it}")));
        }
        if !self.passes() {
            return;
        }

        let Some((scope, advice)) = self.unproved.take() else {
            let states = self.proved.iter().map(|(_, states)| states).sum();
            self.judgement = Judgement::Proved { states };
            self.notes.extend(key_caveats(fix.declared).iter().map(Note::to_string));
            return;
        };
        if let Some(why) = self.stale.take() {
            self.judgement = Judgement::Stale(why);
            return;
        }

        self.judgement = Judgement::Sampled { runs: self.runs };
        self.notes.extend(fix.settings.effort.small_sample_note(file));
        if !fix.settings.effort.accepts_sample {
            let why = match file.run {
                Some(_) => "a search cannot check progress within a time".to_string(),
                None if advice.more_states => format!(
                    "the search of {} does not end within {}",
                    scope.describe(),
                    pluralize(fix.settings.effort.max_states(fix.declared), "state")
                ),
                None if fix.declared.lacks_scripts() => {
                    "no search sends generated requests".to_string()
                }
                None => format!("no search can cover {}", scope.describe()),
            };
            let why = format!("only a sample says that `{}` is fixed: {why}", file.invariant);
            self.judgement = Judgement::Unproved { runs: self.runs, why, advice };
        }
    }

    /// Says so if the violation remains only outside the scenario.
    #[inline]
    pub(super) fn explain_exclusion(&mut self, fix: &FixRequest<'_>, file: &Counterexample) {
        let declared = fix.declared;
        let lacks_something = || {
            file.nodes > declared.nodes
                || file.links != declared.links
                || file.with_missing_faults(declared).is_some()
                // A simulated run may always have exceeded the bounds.
                || file.found_by == FoundBy::Explore
                    && !declared.has_outline()
                    && !contains(declared, &file.steps)
        };
        let is_in_declared = match self.judgement {
            Judgement::Reproduces(_) => false,
            Judgement::StillBreaks { .. } => self.proved.is_empty() && self.unproved.is_none(),
            _ => return,
        };
        if fix.claims_repair && (self.is_excluded || !is_in_declared && lacks_something()) {
            let note = "the scenario excludes this run, but that is no fix; if you have dropped \
                        that case, remove the file";
            self.notes.push(note.to_string());
        }
    }

    /// `how` says what a search that has ended shows of the property.
    fn covered(&self, how: &str) -> String {
        let mut parts = Vec::new();
        if let Some((first, _)) = self.proved.first() {
            let others = if self.proved.len() > 1 { " and what else the file needs" } else { "" };
            let states = self.proved.iter().map(|(_, states)| states).sum::<u64>();
            let states = pluralize(states, "state");
            parts.push(format!("{how} {}{others} ({states})", first.describe()));
        }
        if self.runs > 0 {
            parts.push(format!("in {}", pluralize(self.runs, "sampled run")));
        }
        if parts.is_empty() { REPLAYED.to_string() } else { parts.join(", and ") }
    }
}
