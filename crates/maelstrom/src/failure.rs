//! A failure of a test, as data. Its text is derived last, and never compared.

use std::collections::BTreeSet;
use std::fmt;

use splitbrain::InvariantError;
use splitbrain::internal::{escape_controls, signed_error};
use splitbrain::{Span, data};
use splitbrain_process::executable::{self, CrashSignature, LogTail};

use crate::check::Property;
use crate::history::{Moment, Operation};
use crate::message::LineError;
use crate::rpc::{ErrorCode, Outcome, Request, SchemaError};

#[data]
pub(crate) struct Failure {
    pub property: Property,
    pub cause: Box<Cause>,
    /// What happened, with the nodes' names and the offending values.
    pub reason: String,
    /// The indices of the scheduled requests that show it.
    pub witnesses: BTreeSet<usize>,
    /// When the operations that show it, including final reads, were completed.
    pub completions: BTreeSet<Moment>,
    /// Whether it came before the first operation.
    pub is_at_start: bool,
    /// The log of the node that has failed, if the failure is not one of the history.
    pub log: Option<Box<NodeLog>>,
}

#[data]
pub(crate) struct NodeLog {
    pub tail: LogTail,
    /// The time of the failure.
    pub time: Span,
}

/// What distinguishes the violations of one property. It has no nodes, times or values.
#[data]
pub(crate) enum Cause {
    /// The property says it all.
    Unspecified,
    /// The process has ended, with code 0 if there is no failure.
    Exit(Option<executable::Failure>),
    Line(LineError),
    /// The reply to this type of request is malformed.
    Reply(&'static str, SchemaError),
    /// This type of request got an error, or no reply.
    Unanswered(&'static str, Option<ErrorCode>),
}

/// Two failures with one signature count as the same bug.
#[data]
pub(crate) struct Signature {
    property: Property,
    cause: Cause,
    is_at_start: bool,
    crash: Option<CrashSignature>,
}

impl Cause {
    pub fn of_outcome(request: &Request, outcome: &Outcome) -> Cause {
        match outcome {
            Outcome::Ok(_) => Cause::Unspecified,
            Outcome::Error { code, .. } => Cause::Unanswered(request.name(), Some(*code)),
            Outcome::Timeout { .. } => Cause::Unanswered(request.name(), None),
        }
    }
}

impl Failure {
    pub fn new(property: Property, reason: String, witnesses: &[&Operation]) -> Failure {
        Failure {
            property,
            cause: Box::new(match witnesses {
                [only] => Cause::of_outcome(&only.request, &only.outcome),
                _ => Cause::Unspecified,
            }),
            reason,
            witnesses: witnesses.iter().filter_map(|witness| witness.origin.index()).collect(),
            completions: witnesses.iter().map(|witness| witness.completed).collect(),
            is_at_start: false,
            log: None,
        }
    }

    /// Returns a violation of the protocol, which no completed operation shows.
    pub fn of_protocol(property: Property, cause: Cause, reason: String) -> Failure {
        Failure { cause: Box::new(cause), ..Failure::new(property, reason, &[]) }
    }

    pub fn signature(&self, nodes: &[String]) -> Signature {
        let Failure { property, is_at_start, .. } = *self;
        let crash = self.crash_log().map(|log| log.tail.signature(log.time, nodes));
        Signature { property, cause: Cause::clone(&self.cause), is_at_start, crash }
    }

    /// Returns the error for the engine, which shows it as written.
    pub fn signed(&self, nodes: &[String]) -> InvariantError {
        signed_error(&self.to_string(), &self.signature(nodes))
    }

    fn crash_log(&self) -> Option<&NodeLog> {
        self.log.as_deref().filter(|_| self.property == Property::NoCrash)
    }
}

impl fmt::Display for Failure {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let reason = escape_controls(&self.reason);
        if self.is_at_start {
            write!(f, "a node did not start: {reason}")?;
            let end = self.log.as_ref().and_then(|log| log.tail.quote());
            end.map_or(Ok(()), |end| write!(f, "; its log ends with {end}"))
        } else if let Some(line) = self.crash_log().and_then(|log| log.tail.cause(log.time)) {
            write!(f, "{reason}; it logged `{}`", escape_controls(line))
        } else {
            f.write_str(&reason)
        }
    }
}
