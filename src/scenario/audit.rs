//! Goals that only a whole simulated run can decide, such as "a crash comes between an update and a
//! read". Checks of real programs use them to show that a pass has tested something.

use crate::invariants::InvariantError;
use crate::protocol::profile::RuntimeProfile;
use crate::protocol::runtime::RuntimeFault;
use crate::protocol::runtime::RuntimeKind;
use crate::protocol::{Node, NodeId, Nodes, Protocol, Span};
use crate::scenario::text::intern;
use crate::scenario::verdict::Omission;
use crate::scenario::{Goal, NO_PANIC, Scenario, Violation};
use crate::util::words::pluralize;

/// Observes one simulated run, and decides its progress goal and its [audited](Goal::audited) goals.
pub trait RunAudit<P: Protocol> {
    /// Observes a step. Returns whether the run has shown progress since faults stopped.
    fn observe(&mut self, step: &AuditedStep<'_, P>) -> bool;
    /// Returns why the run misses its progress goal when its time is up, if it does.
    fn stall(&self) -> Option<InvariantError>;
    /// Returns whether it has reported progress without giving it the full time.
    fn has_ended_early(&self) -> bool;
    /// Returns whether the run has reached an audited goal.
    fn has_reached(&self, goal: &str) -> bool;
    /// Returns the goals that the programs themselves have declared, and whether each is reached.
    fn declared_goals(&self) -> Vec<(String, bool)>;
    /// Returns the inputs to give now. It is called after each event once faults have stopped, and
    /// when time is up. An input restarts the progress timeout.
    fn inputs(&mut self, run: RunStatus, is_time_up: bool) -> Vec<(NodeId, P::Input)>;
}

/// How the failures of audited runs are treated.
#[derive(Clone, Debug, Default)]
pub struct FailurePolicy {
    /// The violations that end only their own run.
    pub known: Vec<KnownViolation>,
    /// The invariants that a mere delay could violate. Their traces are shrunk only by simulating
    /// simpler plans, as are all traces with inputs of the audit.
    pub timing_dependent: Vec<&'static str>,
}

/// A violation that a simulation continues past.
#[derive(Clone, Debug)]
pub struct KnownViolation {
    /// The name of the property.
    pub invariant: String,
    /// A part of the reason, as it is printed, or the file and line of a panic.
    pub text: String,
}

impl KnownViolation {
    /// Returns the first of `known` that a violation matches.
    pub(crate) fn find<'a, P: Protocol>(
        known: impl IntoIterator<Item = &'a KnownViolation>,
        scenario: &Scenario<P>,
        found: &Violation,
    ) -> Option<&'a KnownViolation> {
        known.into_iter().find(|known| !found.is_ambiguity() && known.matches(scenario, found))
    }

    fn matches<P: Protocol>(&self, scenario: &Scenario<P>, found: &Violation) -> bool {
        // A panic during recovery violates the property that was being checked.
        let is_property = found.invariant == self.invariant
            || found.is_handler_panic() && self.invariant == NO_PANIC;

        // So the line of a handler is the same bug under any property.
        let is_line = found.site().is_some_and(|site| site.is_named_by(&self.text));
        is_line && (is_property || found.is_handler_panic())
            || is_property && self.is_part_of(&found.describe(scenario))
    }

    /// Returns whether a reason has the text. That of an async service names lines, and `b.rs:3` must
    /// not match `lib.rs:31` there.
    fn is_part_of(&self, reason: &str) -> bool {
        let file = self.text.trim_end_matches(|ch: char| ch.is_ascii_digit());
        if file.len() == self.text.len() || !file.ends_with(".rs:") {
            return reason.contains(&self.text);
        }

        let is_name = |ch: char| ch.is_alphanumeric() || ch == '_';
        reason.match_indices(&self.text).any(|(start, text)| {
            let cuts_name = reason[..start].ends_with(is_name) && text.starts_with(is_name);
            !cuts_name && !reason[start + text.len()..].starts_with(is_name)
        })
    }

    pub(crate) fn name(&self) -> &'static str {
        intern(&format!("the known violation of `{}` ({:?})", self.invariant, self.text))
    }

    /// Reports how many runs the violation has ended, and which was the first.
    pub(crate) fn describe(&self, runs: u64, first: Option<String>) -> String {
        let name = self.name();
        if runs == 0 {
            // It may still have occurred, in a run that counts for an earlier entry.
            return format!("{name} ended no run");
        }
        format!(
            "{name} ended {}{}; the rest of such a run is not checked, including the rest of the \
             failing step",
            pluralize(runs, "run"),
            first.map(|run| format!(", first {run}")).unwrap_or_default()
        )
    }
}

/// Creates the audit of a run.
pub(crate) type StartAudit<P> = fn(&P) -> Box<dyn RunAudit<P>>;

/// Returns a remark on a pass, given the values of the simulation's counters.
pub(crate) type PassNote = fn(&[u64]) -> Option<String>;

/// A step of a run, or the start of a node.
#[non_exhaustive]
pub struct AuditedStep<'a, P: Protocol> {
    /// How far the run has come.
    pub run: RunStatus,
    /// The node that has taken the step.
    pub me: NodeId,
    /// The node after the step.
    pub node: &'a Node<P>,
    /// The events that the step has emitted.
    pub events: &'a [P::Event],
    /// The receiver of each message that the step has sent, and the message.
    pub sends: &'a [(NodeId, &'a P::Message)],
}

/// How far a run has come.
#[derive(Clone, Copy, Debug)]
#[non_exhaustive]
pub struct RunStatus {
    /// The virtual time.
    pub now: Span,
    /// When faults stopped, if they have.
    pub healed: Option<Span>,
    /// The number of faults of any kind so far.
    pub faults: u64,
    /// Whether the run may end as soon as operations succeed after its faults.
    pub may_end_early: bool,
    /// Whether this is one of every second run. It depends only on the number of the run.
    pub is_odd: bool,
    /// How long a node may take to retry after the longest fault. The progress timeout includes it.
    pub backoff: Span,
}

/// When a simulation has to reach an audited goal.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum Required {
    /// Whatever its plans are.
    Always,
    /// If its plans may have a crash.
    WithCrashes,
    /// If its plans may have any fault.
    WithFaults,
    /// Always, and the property of this name presupposes it. If a run without faults misses the goal,
    /// the test is set up wrongly, so a violation of the property makes the verdict vacuous.
    For(&'static str),
}

#[doc(hidden)]
impl<P: Protocol> Goal<P> {
    /// Lets an audit decide this progress goal.
    pub fn with_audit(self, start: StartAudit<P>, policy: FailurePolicy) -> Goal<P> {
        Goal { audit: Some(start), policy: Some(policy), ..self }
    }

    /// Lets the audit of the progress goal decide this goal in simulations.
    pub fn audited(self, required: Required) -> Goal<P> {
        Goal { required: Some(required), ..self }
    }

    /// Adds a remark that is printed with a pass.
    pub fn with_note(mut self, note: PassNote) -> Goal<P> {
        self.notes.push(note);
        self
    }
}

impl<P: Protocol> Scenario<P> {
    /// Returns what the nodes are: state machines, async services or real programs.
    pub(crate) fn runtime_kind(&self) -> RuntimeKind {
        self.protocol.runtime().kind()
    }

    pub(crate) fn profile(&self) -> RuntimeProfile {
        self.protocol.runtime().profile()
    }

    /// Returns the omission if the runtime cannot produce the requested schedules.
    pub(crate) fn missing_schedules(&self, is_search: bool) -> Option<Omission> {
        self.protocol.runtime().missing_schedules(is_search).map(Omission::Unchecked)
    }

    /// Returns the policy of the audit, if runs have one.
    pub(crate) fn failure_policy(&self) -> Option<&FailurePolicy> {
        self.simulation.progress.as_ref()?.policy.as_ref()
    }

    pub(crate) fn known_violations(&self) -> &[KnownViolation] {
        self.failure_policy().map_or(&[], |policy| &policy.known)
    }

    /// Adds a goal for each fault that the runtime is set to inject, so that a check in which it
    /// never occurs is vacuous.
    pub(crate) fn with_fault_goals(mut self) -> Scenario<P> {
        fn occurred<P: Protocol>(protocol: &P, nodes: &Nodes<P>, fault: RuntimeFault) -> bool {
            nodes.iter().any(|node| protocol.runtime().has_injected(&node.state, fault))
        }
        for fault in self.protocol.runtime().requested_faults() {
            let goal = match fault {
                RuntimeFault::Sigterm => {
                    Goal::nodes("sigterm", "A node gets SIGTERM.", |protocol, nodes| {
                        occurred(protocol, nodes, RuntimeFault::Sigterm)
                    })
                }
                RuntimeFault::DiskError => {
                    Goal::nodes("disk-error", "A write or a sync fails.", |protocol, nodes| {
                        occurred(protocol, nodes, RuntimeFault::DiskError)
                    })
                }
            };
            if self.goals.iter().all(|other| other.name != goal.name) {
                self.goals.push(goal);
            }
        }
        self
    }
}
