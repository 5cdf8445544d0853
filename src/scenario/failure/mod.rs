//! Violations: what is violated, why, and what that depends on.
//!
//! A [`Violation`] is built where it happens, and keeps its facts as data.
//!
//! - `words`: its reason, for readers.
//! - `saved`: its facts in files.
//! - `format1`: its facts in the reasons of old files.
//! - `identity`: which violations count as one bug.
//! - `needs`: the faults and settings that it depends on, and that no step shows.

pub(crate) mod format1;
pub(crate) mod identity;
pub(crate) mod needs;
pub(crate) mod saved;
pub(crate) mod words;

use std::cmp::Ordering;
use std::fmt::{self, Debug};
use std::hash::{Hash, Hasher};

use serde::{Deserialize, Serialize};
use splitbrain_invariants::{ErrorKind, InvariantError, InvariantResult};

use crate::protocol::cuts::Cuts;
use crate::protocol::panic_site::{Panic, Site};
use crate::protocol::{NodeId, Protocol, Span};
use crate::scenario::failure::needs::Needs;
use crate::scenario::{DETERMINISTIC, InvariantKind, NO_PANIC, Scenario};
use crate::util::words::{escape_controls, stable_hash};

/// A violated invariant and the reason.
///
/// It also knows how it came to fail, for example by a panic or after faults had stopped. A
/// [`Counterexample`](crate::counterexample::Counterexample) records that.
#[derive(Clone)]
pub struct Violation {
    /// The name of the invariant.
    pub invariant: String,
    /// The reason, with the offending values.
    pub reason: String,
    details: Box<Details>,
}

/// The facts of a violation.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub(crate) struct Details {
    /// What the predicate has returned, or the message of the panic, unless that is the whole reason.
    /// It may be any text.
    pub(crate) text: Option<String>,
    pub(crate) cause: Cause,
    pub(crate) context: Context,
    pub(crate) needs: Needs,
}

/// Why a property does not hold in one state.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default)]
pub(crate) struct Reason {
    /// What the predicate has returned, or the message of the panic. It may be any text.
    text: String,
    cause: Box<Cause>,
}

/// The result of a predicate that may have panicked.
pub(crate) type CheckResult = Result<(), Reason>;

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default)]
pub(crate) enum Cause {
    /// A predicate has returned an error.
    #[default]
    Predicate,
    /// A real program has failed in the way that this hash identifies.
    Signed(u64),
    /// The site is unknown if the violation is from a file, or if the user has replaced the panic hook.
    Panic { source: PanicSource, site: Option<Site> },
    /// The predicate of `converges` still returns an error after this time, given in words.
    Unconverged(String),
    /// A run after faults stop has reached its limit. For `converges` this ends a search, which then
    /// reports an omission. For `recovers` it marks a file that claims no violation.
    Undecided,
    /// A handler has given two results for the same arguments.
    Nondeterminism,
    /// Equal changes have given a document two views.
    TwoViews,
    /// A history variable has given two things one identity. This ends a run, but is never confirmed.
    Ambiguous,
    /// A behaviour is not fair to an action of a specification.
    Fairness,
}

/// The code that has panicked.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum PanicSource {
    Handler(NodeId),
    TransitionSystem,
    Goal(String),
    /// The predicate or the monitor of the property.
    Check,
}

/// How an engine has reached the state that a [`Reason`] describes.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub(crate) enum Context {
    /// The steps lead there.
    #[default]
    Steps,
    /// The steps lead there. This says how a simulation has noticed that its runs differ.
    Repetition(String),
    Recovery(Box<Unrecovering>),
}

/// A run that does not recover after faults stop.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct Unrecovering {
    /// The links that stay cut.
    pub(crate) cuts: Cuts,
    pub(crate) loss: Loss,
    /// How the run ends or loops, in words. A file that was written by hand may not say.
    pub(crate) ending: Option<String>,
    /// Whether another schedule recovers from its last state.
    pub(crate) could_recover: bool,
    /// The failure with drift that earlier releases reported in its place. No file records it.
    pub(crate) replaces: Option<Violation>,
    /// Whether earlier releases may have counted more steps in its loop, which dropped the messages
    /// to nodes that are down. No file records it.
    pub(crate) had_drops: bool,
    /// If a search has found this run in place of the one that a file stores, why that does not apply.
    pub(crate) outdated: Option<String>,
}

/// The messages in flight that a run loses when faults stop.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Loss {
    None,
    Messages(usize),
    /// A file says that some are lost, but not how many.
    Uncounted,
    /// The file is from a release that always assumed this loss, and so did not record it.
    Assumed,
}

/// A kind of violation that the steps and the invariant's name do not determine. It decides how a
/// counterexample is replayed.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(tag = "kind", rename_all = "snake_case", deny_unknown_fields)]
#[non_exhaustive]
pub enum ViolationKind {
    /// The system does not recover after faults stop.
    Recovery {
        /// Whether the messages in flight may be lost when faults stop, whatever the scenario allows.
        loss: bool,
    },
    /// The steps form a lasso that violates the fairness of a specification.
    Fairness,
    /// The system does not recover while some links stay cut.
    #[non_exhaustive]
    RecoveryDespiteCuts {
        /// As in [`Recovery`](ViolationKind::Recovery).
        loss: bool,
        /// The links.
        cuts: Cuts,
    },
}

impl Reason {
    pub(crate) fn new(cause: Cause, text: String) -> Reason {
        Reason { text, cause: Box::new(cause) }
    }

    /// Returns the reason that a predicate, or the engine in its place, has given.
    pub(crate) fn stated(text: String) -> Reason {
        Reason::new(Cause::Predicate, text)
    }

    /// Returns the reason for a predicate that still has this `error` after a continuation.
    pub(crate) fn of_convergence(within: Span, error: InvariantError) -> Reason {
        Reason::new(Cause::Unconverged(within.to_string()), error.to_string())
    }

    /// Returns the reason for a loop that is not fair to an action of a specification.
    pub(crate) fn of_fairness(text: String) -> Reason {
        Reason::new(Cause::Fairness, text)
    }

    /// Returns the reason for a panic in the step of a node, or in a goal that has seen that step.
    pub(crate) fn of_step_panic(node: NodeId, panic: Panic) -> Reason {
        Reason::of_panic(PanicSource::Handler(node), panic)
    }

    /// Returns the reason for a panic in the predicate or the monitor of a property.
    pub(crate) fn of_check_panic(panic: Panic) -> Reason {
        Reason::of_panic(PanicSource::Check, panic)
    }

    fn of_panic(running: PanicSource, Panic { message, goal, site }: Panic) -> Reason {
        let source = goal.map_or(running, PanicSource::Goal);
        Reason::new(Cause::Panic { source, site }, message)
    }

    /// Treats the panic of a predicate as its error.
    pub(crate) fn of_check(result: Result<InvariantResult, Panic>) -> CheckResult {
        match result {
            Ok(Ok(())) => Ok(()),
            Ok(Err(error)) => Err(error.into()),
            Err(panic) => Err(Reason::of_check_panic(panic)),
        }
    }

    /// Returns whether a handler has panicked, or a run was cut off, before the deadline.
    pub(crate) fn is_before_deadline(&self) -> bool {
        !matches!(*self.cause, Cause::Unconverged(_))
    }

    pub(crate) fn is_ambiguity(&self) -> bool {
        *self.cause == Cause::Ambiguous
    }

    /// Returns the same text for a run that was cut off, and so is no violation.
    pub(crate) fn undecided(self) -> Reason {
        Reason::new(Cause::Undecided, self.text)
    }

    /// Appends a remark of the engine.
    pub(crate) fn with_remark(mut self, remark: &str) -> Reason {
        self.text = format!("{}; {remark}", self.text);
        self
    }
}

impl From<InvariantError> for Reason {
    fn from(error: InvariantError) -> Reason {
        let cause = match error.kind() {
            ErrorKind::Stated => Cause::Predicate,
            ErrorKind::Signed(hash) => Cause::Signed(hash),
            ErrorKind::TwoViews => Cause::TwoViews,
            ErrorKind::Ambiguous => Cause::Ambiguous,
        };
        Reason::new(cause, error.to_string())
    }
}

/// Returns the error for a failure of a real program. Reports show `text` as written, with control
/// characters escaped, so it must use host names and not node ids.
///
/// Shrinking and campaigns take two such failures for the same if they have the same `signature`,
/// whatever their text. Files have the hash of its `Debug` output.
#[inline]
pub fn signed_error(text: &str, signature: &dyn Debug) -> InvariantError {
    let hash = stable_hash(&format!("{signature:?}"));
    InvariantError::new(escape_controls(text)).with_kind(ErrorKind::Signed(hash))
}

impl Violation {
    /// Creates the violation of `invariant` for which a predicate has returned `reason`.
    pub fn new(invariant: impl Into<String>, reason: impl Into<String>) -> Violation {
        Violation { invariant: invariant.into(), reason: reason.into(), details: Box::default() }
    }

    /// Returns the violation of a property in the state that the steps lead to.
    pub(crate) fn because(invariant: &str, Reason { text, cause }: Reason) -> Violation {
        Violation::worded(
            invariant.to_string(),
            text,
            Details { cause: *cause, ..Details::default() },
        )
    }

    /// Puts a violation together again. Its `reason` matters only if `details` lacks the text.
    pub(crate) fn from_parts(invariant: &str, reason: &str, details: &Details) -> Violation {
        let text = details.text.as_deref().unwrap_or(reason).to_string();
        Violation::worded(invariant.to_string(), text, details.clone())
    }

    /// Like [`from_parts`](Self::from_parts), without the facts that the property cannot have in
    /// `scenario`. It may have changed its kind, or an old file's text may only look like them.
    pub(crate) fn from_parts_in<P: Protocol>(
        scenario: &Scenario<P>,
        invariant: &str,
        reason: &str,
        details: &Details,
    ) -> Violation {
        let property = scenario.find_invariant(invariant);
        let is_possible = match (&details.context, &details.cause) {
            (Context::Recovery(_), _) => {
                property.is_some_and(|it| it.kind() == InvariantKind::Recovers)
            }
            (_, Cause::Fairness) => property.is_some_and(|it| it.refinement().is_some()),
            (_, Cause::TwoViews) => property.is_some_and(|it| it.rebuild.is_some()),
            _ => true,
        };
        if is_possible {
            Violation::from_parts(invariant, reason, details)
        } else {
            Violation::new(invariant, reason).needing(details.needs)
        }
    }

    fn worded(invariant: String, text: String, mut details: Details) -> Violation {
        let (before, after) = details.words();
        let reason = format!("{before}{text}{after}");
        details.text = (reason != text).then_some(text);
        Violation { invariant, reason, details: Box::new(details) }
    }

    fn in_context(self, context: Context) -> Violation {
        let text = self.own_text().to_string();
        Violation::worded(self.invariant, text, Details { context, ..*self.details })
    }

    pub(crate) fn details(&self) -> &Details {
        &self.details
    }

    /// Returns what the predicate has returned, or the message of the panic.
    pub(crate) fn own_text(&self) -> &str {
        self.details.text.as_deref().unwrap_or(&self.reason)
    }

    /// Returns the placeholder for a run that violates nothing.
    pub(crate) fn none() -> Violation {
        Violation::new("", "")
    }

    /// Returns the violation of `no-panic` in a step of `node`.
    pub(crate) fn of_panic<P: Protocol>(protocol: &P, node: NodeId, panic: Panic) -> Violation {
        let running = match protocol.as_transitions() {
            Some(_) => PanicSource::TransitionSystem,
            None => PanicSource::Handler(node),
        };
        Violation::because(NO_PANIC, Reason::of_panic(running, panic))
    }

    /// Returns the violation of `no-panic` by a panic that is [attributed](Panic::in_goal) to a goal.
    pub(crate) fn of_goal_panic(panic: Panic) -> Violation {
        Violation::because(NO_PANIC, Reason::of_check_panic(panic))
    }

    /// Returns the violation of `deterministic` by the handler of `step`, whose results differ by `diff`.
    pub(crate) fn of_nondeterminism(step: &dyn std::fmt::Display, diff: &str) -> Violation {
        let text = format!("{step}` answered differently the second time: {diff}");
        Violation::because(DETERMINISTIC, Reason::new(Cause::Nondeterminism, text))
    }

    /// Says that the reason describes the last state of `run`.
    pub(crate) fn after(self, run: Unrecovering) -> Violation {
        self.in_context(Context::Recovery(Box::new(run)))
    }

    /// Adds the failure by which a simulation has noticed this nondeterminism.
    pub(crate) fn noticed_by(self, repetition: &Violation) -> Violation {
        self.in_context(Context::Repetition(repetition.reason.clone()))
    }

    /// Adds how `original` was noticed, if both name a nondeterministic handler.
    pub(crate) fn noticed_like(self, original: &Violation) -> Violation {
        match (&self.details.cause, &original.details.cause) {
            (Cause::Nondeterminism, Cause::Nondeterminism) => {
                self.in_context(original.details.context.clone())
            }
            _ => self,
        }
    }

    pub(crate) fn kind(&self) -> Option<ViolationKind> {
        let Some(Unrecovering { cuts, loss, .. }) = self.unrecovering() else {
            return (self.details.cause == Cause::Fairness).then_some(ViolationKind::Fairness);
        };
        let loss = *loss != Loss::None;
        Some(if cuts.is_empty() {
            ViolationKind::Recovery { loss }
        } else {
            ViolationKind::RecoveryDespiteCuts { loss, cuts: *cuts }
        })
    }

    pub(crate) fn unrecovering(&self) -> Option<&Unrecovering> {
        match &self.details.context {
            Context::Recovery(run) => Some(run),
            Context::Steps | Context::Repetition(_) => None,
        }
    }

    /// Returns why the run that a file stores does not apply, if a search has found this one instead.
    pub(crate) fn outdated_run(&self) -> Option<&str> {
        self.unrecovering()?.outdated.as_deref()
    }

    pub(crate) fn in_place_of_stored_run(mut self, why: String) -> Violation {
        if let Context::Recovery(run) = &mut self.details.context {
            run.outdated = Some(why);
        }
        self
    }

    /// Returns the links that stay cut after faults stop.
    pub(crate) fn cuts(&self) -> Cuts {
        self.unrecovering().map(|run| run.cuts).unwrap_or_default()
    }

    /// Returns whether this is no violation, but a run after faults stop that was cut off.
    pub(crate) fn is_undecided(&self) -> bool {
        self.details.cause == Cause::Undecided
    }

    /// Returns whether this is no violation, but a history variable that cannot be trusted.
    pub(crate) fn is_ambiguity(&self) -> bool {
        self.details.cause == Cause::Ambiguous
    }

    /// Returns whether equal changes have given a document two views.
    pub(crate) fn has_two_views(&self) -> bool {
        self.details.cause == Cause::TwoViews
    }

    /// Returns whether a real program has identified it by a signature.
    pub(crate) fn is_signed(&self) -> bool {
        self.signature().is_some()
    }

    pub(crate) fn signature(&self) -> Option<u64> {
        let Cause::Signed(hash) = self.details.cause else { return None };
        Some(hash)
    }

    /// Returns whether a handler, a goal or the property's own check has panicked.
    pub(crate) fn is_panic(&self) -> bool {
        matches!(self.details.cause, Cause::Panic { .. })
    }

    /// Returns whether a handler has panicked, perhaps after faults have stopped.
    pub(crate) fn is_handler_panic(&self) -> bool {
        matches!(
            self.details.cause,
            Cause::Panic { source: PanicSource::Handler(_) | PanicSource::TransitionSystem, .. }
        )
    }

    /// Returns the line that has panicked.
    pub(crate) fn site(&self) -> Option<&Site> {
        match &self.details.cause {
            Cause::Panic { site, .. } => site.as_ref(),
            _ => None,
        }
    }
}

impl Violation {
    /// Two violations are equal if they read the same. One from a file lacks the line of its panic.
    fn key(&self) -> (&str, &str, Option<u64>) {
        (&self.invariant, &self.reason, self.signature())
    }
}

impl PartialEq for Violation {
    fn eq(&self, other: &Violation) -> bool {
        self.key() == other.key()
    }
}

impl Eq for Violation {}

impl PartialOrd for Violation {
    fn partial_cmp(&self, other: &Violation) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl Ord for Violation {
    fn cmp(&self, other: &Violation) -> Ordering {
        self.key().cmp(&other.key())
    }
}

impl Hash for Violation {
    fn hash<H: Hasher>(&self, hasher: &mut H) {
        self.key().hash(hasher);
    }
}

impl Debug for Violation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Violation { invariant, reason, .. } = self;
        f.debug_struct("Violation").field("invariant", invariant).field("reason", reason).finish()
    }
}
