//! A warning and its kinds.

use std::fmt;
use std::str::FromStr;
use std::sync::Arc;

use crate::check::warnings::isolated;
use crate::counterexample::Counterexample;
use crate::counterexample::finish::Finished;
use crate::explain::CompactDiagram;
use crate::protocol::NodeId;
use crate::scenario::Violation;
use crate::scenario::missed::Missed;
use crate::system::untyped::AnyScenario;
use crate::util::errors::ParseError;
use crate::util::lists::{distinct, without_repeats};
use crate::util::names::choose_among;
use crate::util::words::list_some;

/// The kind of a [`Warning`]. Each has a [name](WarningKind::name), by which it can be
/// [allowed](crate::testing::CheckOptions::allow).
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
#[non_exhaustive]
pub enum WarningKind {
    /// `no-progress`: the scenario has requests, and nothing checks that they finish.
    NoProgress,
    /// `unset-timer`: a timer is cancelled, but no run has set it.
    UnsetTimer,
    /// `duplicates`: an invariant is violated if messages are duplicated.
    Duplicates,
    /// `repeated-inputs`: a property is violated if clients send their scripts again.
    RepeatedInputs,
    /// `excluded-crash`: a property is violated if a node that
    /// [`may_crash`](crate::Scenario::may_crash) excludes crashes and restarts.
    ExcludedCrash,
    /// `stuck-input`: after faults stop, no target of a scripted input ever accepts it again.
    StuckInput,
    /// `unneeded-timer`: no property notices if one kind of timer never fires. Only
    /// [knockouts](crate::testing::CheckOptions::knockouts) look for this.
    UnneededTimer,
    /// `unneeded-state`: no property notices if a node forgets everything when it restarts. Only
    /// knockouts look for this.
    UnneededState,
    /// `drift`: a liveness property is violated if timers drift from their delays.
    Drift,
    /// `stays-down`: a liveness property is violated if a node never restarts, and the scenario does not
    /// say which nodes [may stay down](crate::Scenario::may_stay_down).
    StaysDown,
    /// `unexercised`: the scenario declares a property, an input or a fault that the check has never
    /// exercised; see [`Missed`].
    Unexercised,
}

const NAMES: [(WarningKind, &str); 11] = [
    (WarningKind::NoProgress, "no-progress"),
    (WarningKind::UnsetTimer, "unset-timer"),
    (WarningKind::Duplicates, "duplicates"),
    (WarningKind::RepeatedInputs, "repeated-inputs"),
    (WarningKind::ExcludedCrash, "excluded-crash"),
    (WarningKind::StuckInput, "stuck-input"),
    (WarningKind::UnneededTimer, "unneeded-timer"),
    (WarningKind::UnneededState, "unneeded-state"),
    (WarningKind::Drift, "drift"),
    (WarningKind::StaysDown, "stays-down"),
    (WarningKind::Unexercised, "unexercised"),
];

impl WarningKind {
    pub(crate) fn all() -> impl Iterator<Item = WarningKind> {
        NAMES.into_iter().map(|(kind, _)| kind)
    }

    /// Returns the name that reports print, such as `no-progress`.
    pub fn name(self) -> &'static str {
        NAMES.iter().find(|(kind, _)| *kind == self).expect("every kind has a name").1
    }
}

impl fmt::Display for WarningKind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name())
    }
}

/// The error message lists the names.
impl FromStr for WarningKind {
    type Err = ParseError;

    fn from_str(name: &str) -> Result<WarningKind, ParseError> {
        let unknown = || {
            let names = NAMES.map(|(_, name)| name);
            ParseError(format!("there is no warning `{name}`; {}", choose_among(&names, name)))
        };
        NAMES.iter().find(|(_, own)| *own == name).map(|(kind, _)| *kind).ok_or_else(unknown)
    }
}

/// Something that a scenario did not ask, although its check has passed. It does not affect the
/// verdict. See [`Checked::warnings`](crate::testing::Checked::warnings).
///
/// It is displayed as two lines: its name and message, and its advice.
#[derive(Clone)]
pub struct Warning {
    kind: WarningKind,
    message: String,
    advice: String,
    pub(super) timers: Vec<&'static str>,
    pub(super) nodes: Vec<NodeId>,
    trace: Option<Arc<(AnyScenario, Counterexample)>>,
    cases: Vec<Warning>,
}

impl Warning {
    pub(super) fn new(kind: WarningKind, message: String, advice: impl Into<String>) -> Warning {
        let (timers, nodes, cases) = Default::default();
        Warning { kind, message, advice: advice.into(), timers, nodes, trace: None, cases }
    }

    /// Returns the warning of these misses, if there are any.
    pub(crate) fn unexercised(missed: &[Missed]) -> Option<Warning> {
        if missed.is_empty() {
            return None;
        }
        let message = format!("the check never reached {}", list_some(missed));
        let advice = without_repeats(missed.iter().filter_map(Missed::advice)).join("; ");
        Some(Warning::new(WarningKind::Unexercised, message, advice))
    }

    /// Makes it the summary of `cases`, with their nodes and the trace of the first.
    pub(super) fn with_cases(self, cases: Vec<Warning>) -> Warning {
        let nodes = distinct(cases.iter().flat_map(|case| case.nodes.iter().copied()));
        let trace = cases.first().and_then(|case| case.trace.clone());
        Warning { nodes, trace, cases, ..self }
    }

    pub(super) fn with_trace(self, Finished { scenario, file, .. }: Finished) -> Warning {
        Warning { trace: Some(Arc::new((scenario, file))), ..self }
    }

    /// Returns the kind.
    pub fn kind(&self) -> WarningKind {
        self.kind
    }

    /// Returns what was found, in words.
    pub fn message(&self) -> &str {
        &self.message
    }

    /// Returns what to add to the scenario or the protocol, in words.
    pub fn advice(&self) -> &str {
        &self.advice
    }

    /// Returns the kinds of timer that it is about. A kind is the name of a variant, or empty if the
    /// timer has none.
    pub fn timers(&self) -> &[&'static str] {
        &self.timers
    }

    /// Returns the nodes that crash although they are excluded, whose state is not needed, or that
    /// must not stay down.
    pub fn nodes(&self) -> &[NodeId] {
        &self.nodes
    }

    /// Returns a warning for each of its traces. `stays-down` has one for each property and each node
    /// that it needs, and its own trace is that of the first. Any other warning is its only case.
    pub fn cases(&self) -> &[Warning] {
        if self.cases.is_empty() { std::slice::from_ref(self) } else { &self.cases }
    }

    /// Returns the violation at the end of its trace, if it has a trace.
    pub fn violation(&self) -> Option<Violation> {
        let (scenario, file) = self.trace()?;
        Some(file.failure(scenario).to_described(scenario))
    }

    /// Returns the diagram of its shrunk trace, if it has one whose values can be shown without a panic.
    pub fn diagram(&self) -> Option<CompactDiagram> {
        let (scenario, file) = self.trace()?;
        isolated(|| Ok(file.diagram(scenario))).ok()
    }

    /// Returns the counterexample, and the variant of the scenario in which it was found.
    pub(crate) fn trace(&self) -> Option<&(AnyScenario, Counterexample)> {
        self.trace.as_deref()
    }
}

impl fmt::Display for Warning {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "[{}] {}\n{}", self.kind, self.message, self.advice)
    }
}

impl fmt::Debug for Warning {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut fields = f.debug_struct("Warning");
        fields.field("kind", &self.kind).field("message", &self.message).finish_non_exhaustive()
    }
}

/// Names nodes in a message, joined by a `conjunction` such as "or".
pub(super) fn name_nodes(scenario: &AnyScenario, nodes: &[NodeId], conjunction: &str) -> String {
    let names = Vec::from_iter(nodes.iter().map(|id| format!("`{}`", scenario.node_name(*id))));
    match &names[..] {
        [first @ .., last] if !first.is_empty() => {
            format!("{} {conjunction} {last}", first.join(", "))
        }
        _ => names.concat(),
    }
}
