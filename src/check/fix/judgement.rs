//! The verdict on one saved counterexample.

use crate::counterexample::finish::Finished;
use crate::report::ProofAdvice;
use crate::scenario::Violation;
use crate::scenario::verdict::{Evidence, Omission};
use crate::shrink::FixStatus;

pub(crate) enum Judgement {
    /// Nothing speaks against the fix so far. For a file that claims no violation, this is final.
    Unchallenged,
    /// Every search has ended, with this many states in all.
    Proved { states: u64 },
    /// This many runs have passed, and the user accepts a sample.
    Sampled { runs: u64 },
    /// They have passed, but the user asks for a proof.
    Unproved { runs: u64, why: String, advice: ProofAdvice },
    /// The replay has the violation.
    Reproduces(Violation),
    /// Another run has it. There is no counterexample if a handler is nondeterministic.
    StillBreaks { violation: Violation, status: FixStatus, found: Option<Box<Finished>> },
    /// The checks have not reached these goals.
    Vacuous(Vec<String>),
    /// The file is no run of this protocol, and there is no proof.
    Stale(String),
    /// The file is that of an undecided run, which is still undecided.
    StillUndecided(Vec<Omission>),
    /// Work is missing that no sample makes up for. Another violation may be `hiding` the file's.
    Inconclusive { omitted: Vec<Omission>, hiding: Option<Box<Finished>> },
}

impl Judgement {
    pub(crate) fn passes(&self) -> bool {
        matches!(
            self,
            Judgement::Unchallenged | Judgement::Proved { .. } | Judgement::Sampled { .. }
        )
    }

    /// Records work that is missing, and that no sample makes up for. A violation stands all the same.
    pub(crate) fn omit(&mut self, omission: Omission) {
        match self {
            Judgement::Reproduces(_) | Judgement::StillBreaks { .. } => {}
            Judgement::StillUndecided(omitted) | Judgement::Inconclusive { omitted, .. } => {
                if !omitted.contains(&omission) {
                    omitted.push(omission);
                }
            }
            _ => {
                let mut omitted = self.evidence(String::new()).omitted;
                omitted.push(omission);
                *self = Judgement::Inconclusive { omitted, hiding: None };
            }
        }
    }

    pub(super) fn evidence(&self, covered: String) -> Evidence {
        let mut evidence = Evidence { covered, ..Evidence::default() };
        match self {
            Judgement::Unchallenged | Judgement::Proved { .. } | Judgement::Sampled { .. } => {}
            Judgement::Unproved { why, .. } => evidence.omitted.push(Omission::Pruned(why.clone())),
            Judgement::Reproduces(violation) | Judgement::StillBreaks { violation, .. } => {
                evidence.violation = Some(violation.clone());
            }
            Judgement::Vacuous(unreached) => evidence.unreached.clone_from(unreached),
            Judgement::Stale(why) => evidence.omitted.push(Omission::Unchecked(why.clone())),
            Judgement::StillUndecided(omitted) | Judgement::Inconclusive { omitted, .. } => {
                evidence.omitted.clone_from(omitted);
            }
        }
        evidence
    }

    /// Returns what looking for the violation again has found, if that has come to an end.
    pub(crate) fn status(&self) -> Option<FixStatus> {
        match *self {
            Judgement::Proved { states } => Some(FixStatus::Fixed { states }),
            Judgement::Sampled { runs } | Judgement::Unproved { runs, .. } => {
                Some(FixStatus::FixedAsDrawn { runs })
            }
            Judgement::StillBreaks { ref status, .. } => Some(status.clone()),
            Judgement::Stale(_) => Some(FixStatus::Stale),
            _ => None,
        }
    }

    /// Returns another run with the violation, or with one that may hide it.
    pub(crate) fn counterexample(&self) -> Option<&Finished> {
        match self {
            Judgement::StillBreaks { found, .. } => found.as_deref(),
            Judgement::Inconclusive { hiding, .. } => hiding.as_deref(),
            _ => None,
        }
    }

    /// Returns what could turn the sample into a proof, if only that is missing.
    pub(crate) fn advice(&self) -> Option<&ProofAdvice> {
        if let Judgement::Unproved { advice, .. } = self { Some(advice) } else { None }
    }
}
