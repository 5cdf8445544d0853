//! What a scenario declares must occur. This says what has not, and when that makes a check vacuous.
#![allow(missing_docs, reason = "each variant describes its fields")]

use std::fmt;

use serde::{Serialize, Serializer};

use crate::protocol::{Act, ClientId, Protocol, Step};
use crate::scenario::{Faults, Scenario};

/// The most inputs whose values a message shows.
const MAX_INPUTS: usize = 5;

/// Something that a scenario declares, and that never occurred in a search or a simulation.
///
/// It is displayed as the object of "never reached", and serialized as that text.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum Missed {
    /// The goal with this name.
    Goal(&'static str),
    /// A kind of fault that the budget allows.
    Fault(BudgetedFault),
    /// These `inputs` of a client's script, which begin at the index `first`. If a search has missed
    /// them, `is_guarded` is whether a node would have accepted the first one but for an input guard.
    #[non_exhaustive]
    Inputs { client: ClientId, first: usize, inputs: Vec<String>, is_guarded: bool },
    /// The answer that a client awaits after the request with this `number`, which counts from 0.
    #[non_exhaustive]
    Answer { client: ClientId, number: usize },
    /// An answer to any client that waits for one.
    AnyAnswer,
    /// What a property is about.
    #[non_exhaustive]
    Subject { property: &'static str, subject: Subject },
    /// Anything else that a pass needs, in words: a waypoint, a quiescent state or a single step.
    Other(String),
}

/// A kind of fault that [`Faults`] counts.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
#[non_exhaustive]
pub enum BudgetedFault {
    Crash,
    Restart,
    Wipe,
    Drop,
    Duplicate,
}

impl Faults {
    /// Returns the kinds of fault that this budget allows.
    pub(crate) fn kinds(self) -> impl Iterator<Item = BudgetedFault> {
        let Faults { crashes, restarts, wipes, drops, duplicates } = self;
        let counts = [
            (BudgetedFault::Crash, crashes),
            (BudgetedFault::Restart, restarts),
            (BudgetedFault::Wipe, wipes),
            (BudgetedFault::Drop, drops),
            (BudgetedFault::Duplicate, duplicates),
        ];
        counts.into_iter().filter(|(_, count)| *count > 0).map(|(kind, _)| kind)
    }

    /// Returns those of them that no step of `prefix` has.
    pub(crate) fn kinds_after<P: Protocol>(
        self,
        prefix: &[Step<P>],
    ) -> impl Iterator<Item = BudgetedFault> {
        let fault_of = |step: &Step<P>| match step.act {
            Act::Crash => Some(BudgetedFault::Crash),
            Act::Restart => Some(BudgetedFault::Restart),
            Act::Wiped => Some(BudgetedFault::Wipe),
            Act::Drop { .. } => Some(BudgetedFault::Drop),
            Act::Duplicate { .. } => Some(BudgetedFault::Duplicate),
            Act::Deliver { .. } | Act::Timeout(_) | Act::Input { .. } | Act::Tick => None,
        };
        self.kinds().filter(move |kind| prefix.iter().all(|step| fault_of(step) != Some(*kind)))
    }
}

/// What must occur before a property can fail. An invariant on states has no subject.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum Subject {
    /// Any [observation](crate::Observed), for a monitor of your own.
    Observation,
    /// An observation that the monitor records, for the [ready-made ones](crate::properties).
    Record,
    /// A change of a view, for a [`Tracker`](crate::properties::Tracker) of your own.
    Change,
    /// A completed operation, for a monitor that checks linearizability.
    Operation,
    /// An obligation, for [`responds`](crate::Invariant::responds).
    Obligation,
    /// A step that changes the abstract state, for a refinement.
    AbstractStep,
    /// A leader, for a [replicated log](crate::properties::replicated_log).
    Leader,
    /// A committed entry, for a replicated log.
    Commit,
    /// Two grants in one run, for [fencing](crate::properties::fencing).
    TwoGrants,
    /// A node that holds a token, for `mutual-exclusion`.
    HeldToken,
    /// Replicas with different updates, for [convergence](crate::properties::convergence).
    DifferentUpdates,
    /// An acknowledged update, for a [chain](crate::properties::chain).
    Acknowledgement,
    /// A node that would answer a read from its own state, for `exclusive-lease` and `local-reads`.
    LocalRead,
}

/// The subjects of each family of ready-made properties. A family says nothing unless one of them occurs.
const FAMILIES: [&[Subject]; 4] = [
    &[Subject::Leader, Subject::Commit],
    &[Subject::TwoGrants],
    &[Subject::DifferentUpdates],
    &[Subject::Acknowledgement],
];

/// How much of a scenario a method has seen, and so what a miss means.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Seen {
    /// A search has ended, so what it has missed cannot happen within the bounds.
    Everything,
    /// Other runs may have what these have missed.
    Sample,
    /// The scenario is a copy that the check has made. Only the user's own must live up to its declarations.
    Copy,
}

impl<P: Protocol> Scenario<P> {
    /// Returns the misses that make a check of the property `only`, or of all, vacuous. The others are
    /// warnings.
    pub(crate) fn decisive<'m>(
        &self,
        missed: &'m [Missed],
        seen: Seen,
        only: Option<&str>,
    ) -> Vec<&'m Missed> {
        // Whether no checked property with a subject of this `family`, or with any subject, is exercised.
        let are_idle = |family: Option<&&[Subject]>| {
            let mut members = self.invariants.iter().filter(|invariant| {
                invariant.subject().is_some_and(|own| family.is_none_or(|all| all.contains(&own)))
                    && only.is_none_or(|only| only == invariant.name)
            });
            members.all(|invariant| missed.iter().any(|miss| miss.is_subject_of(invariant.name)))
        };

        let is_decisive = |miss: &&Missed| match miss {
            _ if miss.is_needed_by_copies() => true,
            _ if seen == Seen::Copy => false,
            Missed::Subject { subject, .. } => {
                are_idle(FAMILIES.iter().find(|family| family.contains(subject)))
            }
            Missed::AnyAnswer => true,
            // The user has not written the scripts that stand in for a strategy.
            Missed::Inputs { is_guarded, .. } => {
                seen == Seen::Everything && !is_guarded && !self.has_sampled_scripts
            }
            _ => seen == Seen::Everything,
        };
        missed.iter().filter(is_decisive).collect()
    }

    /// Returns the other misses.
    pub(crate) fn indecisive(
        &self,
        missed: &[Missed],
        seen: Seen,
        only: Option<&str>,
    ) -> Vec<Missed> {
        let decisive = self.decisive(missed, seen, only);
        missed.iter().filter(|miss| !decisive.contains(miss)).cloned().collect()
    }
}

impl Missed {
    /// Whether it rules out a pass even in a narrower or altered copy of the scenario.
    pub(crate) fn is_needed_by_copies(&self) -> bool {
        match self {
            Missed::Goal(_) | Missed::Answer { .. } | Missed::Other(_) => true,
            Missed::Subject { subject, .. } => {
                matches!(subject, Subject::Obligation | Subject::AbstractStep)
            }
            Missed::Fault(_) | Missed::Inputs { .. } | Missed::AnyAnswer => false,
        }
    }

    /// Whether it is still known to be missed if runs have ended at known violations of the properties
    /// that have `failed`. Their steps, and those after them, might have had any fault, input or answer.
    pub(crate) fn outlasts_known(&self, failed: impl Fn(&str) -> bool) -> bool {
        self.is_needed_by_copies()
            || matches!(self, Missed::Subject { property, .. } if !failed(property))
    }

    pub(crate) fn is_subject_of(&self, name: &str) -> bool {
        matches!(self, Missed::Subject { property, .. } if *property == name)
    }

    /// Whether a method that has missed this has also missed `other`.
    pub(crate) fn includes(&self, other: &Missed) -> bool {
        match (self, other) {
            (
                Missed::Inputs { client, first, .. },
                Missed::Inputs { client: other_client, first: other_first, .. },
            ) => client == other_client && first <= other_first,
            _ => self == other,
        }
    }

    pub(crate) fn to_warning(&self) -> String {
        format!("never reached {self}")
    }

    /// Says what usually causes it, unless its own text does.
    pub(crate) fn advice(&self) -> Option<&'static str> {
        Some(match self {
            Missed::Fault(BudgetedFault::Crash) => "a crash needs a node that `may_crash`",
            Missed::Fault(BudgetedFault::Restart | BudgetedFault::Wipe) => {
                "a node restarts only after a crash"
            }
            Missed::Fault(BudgetedFault::Drop | BudgetedFault::Duplicate) => {
                "a fault of the network needs a message in flight"
            }
            Missed::Inputs { is_guarded: true, .. } => {
                "an input guard always holds that request back"
            }
            Missed::Inputs { .. } => {
                "a client sends its requests in order, each once a node `accepts` it"
            }
            Missed::AnyAnswer => {
                "an answer must name its client, and the number of its request, counted from 0"
            }
            Missed::Subject { subject, .. } => return subject.advice(),
            Missed::Goal(_) | Missed::Answer { .. } | Missed::Other(_) => return None,
        })
    }
}

impl Subject {
    fn advice(self) -> Option<&'static str> {
        Some(match self {
            Subject::Observation | Subject::Record => {
                "a monitor sees only inputs, crashes, restarts and the events that a handler emits"
            }
            Subject::Operation => {
                "an operation needs a request, an `invoke`, and a `respond` for the same client"
            }
            Subject::Leader => "a leader is a node for which `ReplicatedLog::leads` returns a term",
            Subject::Commit => {
                "an entry is committed once `ReplicatedLog::commit_index` includes it"
            }
            Subject::TwoGrants => {
                "`Fencing::fencing_event` must return `Granted` for two tokens in one run"
            }
            Subject::HeldToken => "a node holds a token while `Fencing::held_token` returns it",
            Subject::DifferentUpdates => {
                "a step must change the updates in `Convergence::objects`, with two replicas or more"
            }
            Subject::Acknowledgement => {
                "`ChainReplication::acknowledged` must return the update of some event"
            }
            Subject::Change | Subject::LocalRead | Subject::Obligation | Subject::AbstractStep => {
                return None;
            }
        })
    }
}

impl fmt::Display for Missed {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Missed::Goal(name) => f.write_str(name),
            Missed::Fault(fault) => f.write_str(match fault {
                BudgetedFault::Crash => "a crash",
                BudgetedFault::Restart => "a restart",
                BudgetedFault::Wipe => "a wiped disk",
                BudgetedFault::Drop => "a dropped message",
                BudgetedFault::Duplicate => "a duplicated message",
            }),

            Missed::Inputs { client, first, inputs, .. } => {
                match inputs.len() {
                    1 => write!(f, "request {}", first + 1)?,
                    count => write!(f, "requests {} to {}", first + 1, first + count)?,
                }
                let more = if inputs.len() > MAX_INPUTS { ", …" } else { "" };
                let shown = inputs[..inputs.len().min(MAX_INPUTS)].join(", ");
                write!(f, " of {client} (`{shown}{more}`)")
            }
            Missed::Answer { client, number } => write!(
                f,
                "the answer to request {} of {client}: in no run did `Protocol::awaited_answers` \
                 return `({client}, {number})`",
                number + 1
            ),
            Missed::AnyAnswer => f.write_str("an answer to a client that waits for one"),

            Missed::Subject { property, subject } => match subject {
                Subject::Observation => write!(f, "anything that `{property}` observes"),
                Subject::Record => write!(f, "an event that `{property}` is about"),
                Subject::Operation => write!(f, "a completed operation for `{property}`"),
                Subject::Obligation => write!(f, "a step that opens an obligation of `{property}`"),
                Subject::AbstractStep => {
                    write!(f, "a step that changes the abstract state of `{property}`")
                }
                Subject::Change => write!(f, "a step that changes the view of `{property}`"),
                Subject::Leader => write!(f, "a leader for `{property}`"),
                Subject::Commit => write!(f, "a committed entry for `{property}`"),
                Subject::TwoGrants => write!(f, "a second grant for `{property}`"),
                Subject::HeldToken => write!(f, "a held token for `{property}`"),
                Subject::DifferentUpdates => {
                    write!(f, "replicas with different updates for `{property}`")
                }
                Subject::Acknowledgement => write!(f, "an acknowledged update for `{property}`"),
                Subject::LocalRead => write!(f, "a node that would answer a read for `{property}`"),
            },
            Missed::Other(text) => f.write_str(text),
        }
    }
}

impl Serialize for Missed {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(self)
    }
}
