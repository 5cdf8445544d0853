//! What happens in a step: its kind, its subject and its choices.

use crate::explain::connections::{is_discarded, lost_connection};
use crate::explain::rendered::StepKind;
use crate::explain::step_words::at_node;
use crate::protocol::{NodeId, Protocol};
use crate::system::untyped::{AnyAct, AnyNode, AnyOutbox, AnyScenario, AnyStep, Value};
use crate::util::shape::simplified_debug;
use crate::util::words::{escape_controls, pluralize};

/// The subject of a start step.
pub(super) const START: &str = "start";

/// The parts of a step's label around its subject: `deliver Ping from n0 (choosing [1])`.
#[derive(Clone, Default, PartialEq, Eq, Debug)]
pub(crate) struct StepLabel {
    pub(crate) verb: String,
    /// The other node or the client, with its preposition: `from n0`.
    pub(crate) party: String,
    pub(crate) choices: Choices,
}

/// The nondeterministic choices of a step.
#[derive(Clone, Default, PartialEq, Eq, Debug)]
pub(crate) enum Choices {
    /// It made none, or none that is worth showing.
    #[default]
    Hidden,
    /// The protocol's description of them.
    Described(String),
    /// The printed list of their numbers.
    Numbered(String),
}

impl Choices {
    pub(super) fn described(text: String) -> Choices {
        if text.is_empty() { Choices::Hidden } else { Choices::Described(text) }
    }

    /// Returns the choices in words or numbers, unless they are hidden.
    pub(crate) fn text(&self) -> Option<&str> {
        match self {
            Choices::Hidden => None,
            Choices::Described(text) | Choices::Numbered(text) => Some(text),
        }
    }
}

impl StepLabel {
    /// `choices` describes the step's choices, if the protocol can.
    pub(super) fn new(
        scenario: &AnyScenario,
        step: &AnyStep,
        kind: StepKind,
        choices: Option<String>,
    ) -> StepLabel {
        let sender = |node: &NodeId| format!("from {}", scenario.node_name(*node));
        let printed;
        let (verb, party) = match &displayed_act(scenario, &step.act) {
            AnyAct::Deliver { from, .. } if kind == StepKind::Drop => ("drop", sender(from)),
            AnyAct::Deliver { from, .. } => ("deliver", sender(from)),
            AnyAct::Drop { from, .. } => ("drop", sender(from)),
            AnyAct::Duplicate { from, .. } => ("duplicate", sender(from)),
            AnyAct::Timeout(_) if kind == StepKind::Action => ("", String::new()),
            AnyAct::Timeout(timer) => match lost_connection(scenario, timer) {
                Some((peer, _)) => ("lose", format!("to {}", scenario.node_name(peer))),
                None => ("timeout", String::new()),
            },
            AnyAct::Input { client, .. } => ("input", format!("of {client}")),
            act @ (AnyAct::Tick | AnyAct::Crash | AnyAct::Restart | AnyAct::Wiped) => {
                printed = act.to_string();
                (printed.as_str(), String::new())
            }
        };
        let choices = match choices {
            _ if step.choices.is_empty() => Choices::Hidden,
            Some(text) => Choices::described(text),
            None => Choices::Numbered(format!("{:?}", step.choices)),
        };
        StepLabel { verb: verb.to_string(), party, choices }
    }

    /// Returns the label of a step with this `subject`.
    pub(crate) fn around(&self, subject: &str) -> String {
        let words = [&self.verb, subject, &self.party].into_iter().filter(|word| !word.is_empty());
        let text = Vec::from_iter(words).join(" ");
        match self.choices.text() {
            None => text,
            Some(choices) => format!("{text} (choosing {choices})"),
        }
    }
}

/// Describes a step, or a node's start if `starts`, using the scenario's node names.
pub(crate) fn describe_step(scenario: &AnyScenario, step: &AnyStep, starts: bool) -> String {
    let what = if starts {
        format!("{START}, choosing {:?}", step.choices)
    } else {
        let (kind, subject) = subject(scenario, None, &step.act);
        StepLabel::new(scenario, step, kind, None).around(&value_with_names(scenario, &subject))
    };
    at_node(&scenario.node_name(step.node), &what)
}

/// Returns `why`, the reason that `step` is not enabled, with values and nodes as in diagrams.
pub(crate) fn describe_refusal(scenario: &AnyScenario, step: &AnyStep, why: &str) -> String {
    match &step.act {
        AnyAct::Deliver { message: value, .. }
        | AnyAct::Drop { message: value, .. }
        | AnyAct::Duplicate { message: value, .. }
        | AnyAct::Timeout(value)
        | AnyAct::Input { input: value, .. } => {
            let printed = format!("{value:?}");
            let around = why.split(&printed).map(|part| scenario.with_node_names(part));
            Vec::from_iter(around).join(&value_with_names(scenario, &simplified_debug(value)))
        }
        AnyAct::Tick | AnyAct::Crash | AnyAct::Restart | AnyAct::Wiped => {
            scenario.with_node_names(why)
        }
    }
}

/// Replaces the node ids in a printed value, unless it is the text of a real program.
pub(super) fn value_with_names(scenario: &AnyScenario, value: &str) -> String {
    match scenario.profile().rows {
        Some(_) => escape_controls(value),
        None => scenario.with_node_names(value),
    }
}

/// Shows a forged Byzantine message, which the engines model as a timer, as a delivery.
pub(super) fn displayed_act(scenario: &AnyScenario, act: &AnyAct) -> AnyAct {
    if let AnyAct::Timeout(timer) = act
        && let Some((from, message)) = scenario.forgery_in(timer)
    {
        return AnyAct::Deliver { from, message };
    }
    act.clone()
}

/// Returns the protocol's description of the choices of the step that filled `out`. `after` is its
/// node after the step, if the handler returned.
pub(super) fn described_choices(
    scenario: &AnyScenario,
    out: &mut AnyOutbox,
    after: Option<&AnyNode>,
) -> Option<String> {
    let mut parts = out.choices.descriptions.take().unwrap_or_default();
    if parts.is_empty() {
        let own = after.and_then(|node| scenario.protocol.runtime().describe_choices(&node.state));
        return own.or_else(|| describe_disk_loss(out));
    }
    parts.retain(|part| !part.is_empty());
    Some(parts.join(", and "))
}

/// Describes what a restart loses of a `Disk`, if that is the step's only choice.
fn describe_disk_loss(out: &AnyOutbox) -> Option<String> {
    let lost = pluralize(out.lost.records, "unsynced record");
    let torn = if out.lost.torn > 0 { ", leaving a torn one" } else { "" };
    (out.choices.recorded.len() == 1 && out.lost.records > 0)
        .then(|| format!("to lose {lost}{torn}"))
}

/// Returns the transition-system action that a timer stands for, using the node's state if given.
pub(super) fn action(
    scenario: &AnyScenario,
    node: Option<&AnyNode>,
    timer: &Value,
) -> Option<String> {
    match node {
        Some(node) => scenario.protocol.action_at(&node.state, timer),
        None => scenario.protocol.action(timer),
    }
}

/// Returns a step's kind and subject. `before` is its node before the step, if known.
pub(super) fn subject(
    scenario: &AnyScenario,
    before: Option<&AnyNode>,
    act: &AnyAct,
) -> (StepKind, String) {
    match &displayed_act(scenario, act) {
        AnyAct::Deliver { from, message } => {
            let is_lost = before.is_some_and(|node| is_discarded(scenario, node, *from, message));
            (if is_lost { StepKind::Drop } else { StepKind::Deliver }, simplified_debug(message))
        }
        AnyAct::Drop { message, .. } => (StepKind::Drop, simplified_debug(message)),
        AnyAct::Duplicate { message, .. } => (StepKind::Duplicate, simplified_debug(message)),
        AnyAct::Timeout(timer) => {
            match (lost_connection(scenario, timer), action(scenario, before, timer)) {
                (Some((_, lost)), _) => (StepKind::Drop, lost.to_string()),
                (None, Some(action)) => (StepKind::Action, action),
                (None, None) => (StepKind::Timeout, simplified_debug(timer)),
            }
        }
        AnyAct::Input { input, .. } => (StepKind::Input, simplified_debug(input)),
        AnyAct::Tick => (StepKind::Tick, String::new()),
        AnyAct::Crash => (StepKind::Crash, String::new()),
        AnyAct::Restart => (StepKind::Restart, String::new()),
        AnyAct::Wiped => (StepKind::Wiped, String::new()),
    }
}
