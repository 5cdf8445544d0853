//! The engine's own description of a failure: what is violated, why, and what that depends on.
//!
//! A [`Failure`] is built where it happens. It becomes text only in a released type, such as
//! [`Violation`](crate::Violation), or in a file.
//!
//! - `text`: converts it to and from that text.
//! - `identity`: which failures count as one bug.
//! - `needs`: the faults and settings that it depends on, and that no step shows.

pub(crate) mod identity;
pub(crate) mod needs;
pub(crate) mod text;

use serde::{Deserialize, Serialize};
use splitbrain_invariants::{InvariantError, InvariantResult};

use crate::protocol::cuts::Cuts;
use crate::protocol::panic_site::{Panic, Site};
use crate::protocol::{NodeId, Protocol, Span};
use crate::scenario::failure::needs::Markers;
use crate::scenario::{DETERMINISTIC, NO_PANIC, Scenario};

/// A violated property.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct Failure {
    /// The name of the property.
    pub(crate) invariant: String,
    reason: Reason,
    context: Context,
    /// The hash by which a real program has identified it.
    signature: Option<u64>,
    markers: Box<Markers>,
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
enum Cause {
    /// A predicate has returned an error.
    #[default]
    Predicate,
    /// The site is unknown if the failure was read from text, or if the user has replaced the panic
    /// hook.
    Panic { source: PanicSource, site: Option<Site> },
    /// The predicate of `converges` still returns an error after this time, given in words.
    Unconverged(String),
    /// A handler has given two results for the same arguments.
    Nondeterminism,
    /// Equal changes have given a document two views.
    TwoViews,
    /// A behaviour is not fair to an action of a specification.
    Fairness,
}

/// The code that has panicked.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
enum PanicSource {
    Handler(NodeId),
    TransitionSystem,
    Goal(String),
    /// The predicate or the monitor of the property.
    Check,
}

/// How an engine has reached the state that a [`Reason`] describes.
#[derive(Clone, PartialEq, Eq, Debug)]
enum Context {
    /// The steps lead there.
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
    pub(crate) replaces: Option<Failure>,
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
/// counterexample is replayed, and is saved as the field `violation`.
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
    fn new(cause: Cause, text: String) -> Reason {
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

    /// Appends a remark of the engine.
    pub(crate) fn with_remark(mut self, remark: &str) -> Reason {
        self.text = format!("{}; {remark}", self.text);
        self
    }
}

impl From<InvariantError> for Reason {
    fn from(error: InvariantError) -> Reason {
        Reason::stated(error.to_string())
    }
}

impl Failure {
    /// Returns the failure of a property of `scenario`.
    pub(crate) fn of<P: Protocol>(scenario: &Scenario<P>, invariant: &str, reason: Reason) -> Self {
        Failure::new(invariant, reason).with_returned_facts(scenario)
    }

    fn new(invariant: &str, reason: Reason) -> Failure {
        Failure {
            invariant: invariant.to_string(),
            reason,
            context: Context::Steps,
            signature: None,
            markers: Box::default(),
        }
    }

    /// Returns a failure that the engine describes by itself.
    pub(crate) fn stated(invariant: &str, text: String) -> Failure {
        Failure::new(invariant, Reason::stated(text))
    }

    /// Returns the placeholder for a run that violates nothing.
    pub(crate) fn none() -> Failure {
        Failure::stated("", String::new())
    }

    /// Returns the violation of `no-panic` in a step of `node`.
    pub(crate) fn of_panic<P: Protocol>(protocol: &P, node: NodeId, panic: Panic) -> Failure {
        let running = match protocol.as_transitions() {
            Some(_) => PanicSource::TransitionSystem,
            None => PanicSource::Handler(node),
        };
        Failure::new(NO_PANIC, Reason::of_panic(running, panic))
    }

    /// Returns the violation of `no-panic` by a panic that is [attributed](Panic::in_goal) to a goal.
    pub(crate) fn of_goal_panic(panic: Panic) -> Failure {
        Failure::new(NO_PANIC, Reason::of_check_panic(panic))
    }

    /// Returns the violation of `deterministic` by the handler of `step`, whose results differ by `diff`.
    pub(crate) fn of_nondeterminism(step: &dyn std::fmt::Display, diff: &str) -> Failure {
        let text = format!("{step}` answered differently the second time: {diff}");
        Failure::new(DETERMINISTIC, Reason::new(Cause::Nondeterminism, text))
    }

    /// Says that the reason describes the last state of `run`.
    pub(crate) fn after(self, run: Unrecovering) -> Failure {
        Failure { context: Context::Recovery(Box::new(run)), ..self }
    }

    /// Adds the failure by which a simulation has noticed this nondeterminism.
    pub(crate) fn noticed_by(self, repetition: &Failure) -> Failure {
        Failure { context: Context::Repetition(repetition.text()), ..self }
    }

    /// Adds how `original` was noticed, if both name a nondeterministic handler.
    pub(crate) fn noticed_like(self, original: &Failure) -> Failure {
        match (&*self.reason.cause, &*original.reason.cause) {
            (Cause::Nondeterminism, Cause::Nondeterminism) => {
                Failure { context: original.context.clone(), ..self }
            }
            _ => self,
        }
    }

    pub(crate) fn kind(&self) -> Option<ViolationKind> {
        let Some(Unrecovering { cuts, loss, .. }) = self.unrecovering() else {
            return (*self.reason.cause == Cause::Fairness).then_some(ViolationKind::Fairness);
        };
        let loss = *loss != Loss::None;
        Some(if cuts.is_empty() {
            ViolationKind::Recovery { loss }
        } else {
            ViolationKind::RecoveryDespiteCuts { loss, cuts: *cuts }
        })
    }

    fn unrecovering(&self) -> Option<&Unrecovering> {
        match &self.context {
            Context::Recovery(run) => Some(run),
            Context::Steps | Context::Repetition(_) => None,
        }
    }

    /// Returns the links that stay cut after faults stop.
    pub(crate) fn cuts(&self) -> Cuts {
        self.unrecovering().map(|run| run.cuts).unwrap_or_default()
    }

    /// Returns whether equal changes have given a document two views.
    pub(crate) fn has_two_views(&self) -> bool {
        *self.reason.cause == Cause::TwoViews
    }

    /// Returns whether a real program has identified it by a signature.
    pub(crate) fn is_signed(&self) -> bool {
        self.signature.is_some()
    }

    /// Returns whether a handler, a goal or the property's own check has panicked.
    pub(crate) fn is_panic(&self) -> bool {
        matches!(*self.reason.cause, Cause::Panic { .. })
    }

    /// Returns whether a handler has panicked, perhaps after faults have stopped.
    pub(crate) fn is_handler_panic(&self) -> bool {
        matches!(
            *self.reason.cause,
            Cause::Panic { source: PanicSource::Handler(_) | PanicSource::TransitionSystem, .. }
        )
    }

    /// Returns the line that has panicked.
    pub(crate) fn site(&self) -> Option<&Site> {
        match &*self.reason.cause {
            Cause::Panic { site, .. } => site.as_ref(),
            _ => None,
        }
    }
}
