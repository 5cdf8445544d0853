//! Stimuli and responses in JSON, shared by logs and generated tests.

use std::fmt::{self, Write as _};

use serde::{Deserialize, Serialize};
use serde_json::Value as Json;

use super::fields::{self, abbreviate};
use crate::conformance::ConformanceError;
use crate::protocol::raw::{Effects, RawNode};
use crate::protocol::{Act, Chooser, Node, NodeId, Protocol, Saved, Step};
use crate::scenario::Scenario;
use crate::system::Start;
use crate::system::replay::{step_in_place, without_monitors};
use crate::system::starts::{initial_choices, initial_step_count};
use crate::system::untyped::{
    AnyAct, AnyNode, AnyOutbox, AnyProtocol, AnyScenario, AnyStep, ValueRole, untyped_steps,
};

use super::TestStep;

/// An event at a node. Messages, timers and inputs use the model's JSON serialization.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Stimulus {
    /// The node starts for the first time.
    Start,
    /// A message arrives.
    Receive {
        /// The sender.
        from: NodeId,
        /// The message.
        message: Json,
    },
    /// A timer fires.
    Timeout(Json),
    /// A client request arrives.
    Input(Json),
    /// The node's clock advances by one tick.
    Tick,
    /// The node crashes, keeping only its durable state.
    Crash,
    /// The node restarts from its durable state.
    Restart,
    /// The node restarts with an empty disk.
    Wipe,
}

impl fmt::Display for Stimulus {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Stimulus::Start => write!(f, "start"),
            Stimulus::Receive { from, message } => {
                write!(f, "receive {} from {from}", abbreviate(message))
            }
            Stimulus::Timeout(timer) => write!(f, "timeout {}", abbreviate(timer)),
            Stimulus::Input(input) => write!(f, "input {}", abbreviate(input)),
            Stimulus::Tick => write!(f, "tick"),
            Stimulus::Crash => write!(f, "crash"),
            Stimulus::Restart => write!(f, "restart"),
            Stimulus::Wipe => write!(f, "wipe"),
        }
    }
}

/// A message that a node sends.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Outgoing {
    /// The receiver.
    pub to: NodeId,
    /// The message.
    pub message: Json,
}

/// A node's response to a [`Stimulus`].
///
/// Parts that are `None`, and fields omitted from a value, are not compared. A system reports only
/// what it can observe.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Response {
    /// The messages that it sends, in any order.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub sends: Option<Vec<Outgoing>>,
    /// The events that it emits, in any order.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub events: Option<Vec<Json>>,
    /// The timers that it sets or resets.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub sets: Option<Vec<Json>>,
    /// All timers that are set afterwards.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub timers: Option<Vec<Json>>,
    /// Its state afterwards: the model's [summary](Protocol::summarize), or else all of it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub state: Option<Json>,
}

fn to_json(value: &impl Serialize) -> Json {
    serde_json::to_value(value).expect("a value that can be written as JSON")
}

impl Response {
    /// Builds the response from the effects of a call to a [`RawNode`].
    ///
    /// # Panics
    ///
    /// Panics if a message or timer cannot be serialized as JSON.
    pub fn of<P: Protocol<Message: Serialize, Timer: Serialize>>(
        node: &RawNode<P>,
        effects: &Effects<P>,
    ) -> Response {
        let sent =
            |(to, message): &(NodeId, P::Message)| Outgoing { to: *to, message: to_json(message) };
        Response {
            sends: Some(effects.sent.iter().map(sent).collect()),
            events: Some(effects.events.iter().map(fields::debug_json).collect()),
            sets: Some(effects.timers.iter().map(|(timer, _)| to_json(timer)).collect()),
            timers: Some(node.node.timers.iter().map(|(timer, _)| to_json(timer)).collect()),
            state: Some(fields::state(&node.protocol, node.state())),
        }
    }

    /// Builds the response of a model node that has just taken a step.
    fn from_model(protocol: &AnyProtocol, node: &AnyNode, out: &AnyOutbox) -> Response {
        let saved = |role, value| fields::serialized(protocol, role, value);
        let sends = out.sends.iter();
        let sends = sends
            .map(|(to, message)| Outgoing { to: *to, message: saved(ValueRole::Message, message) });
        let running = node.timers.iter().map(|(timer, _)| timer);
        let set = running.clone().filter(|timer| out.timers.iter().any(|(set, _)| set == *timer));
        Response {
            sends: Some(sends.collect()),
            events: Some(out.events.iter().map(fields::debug_json).collect()),
            sets: Some(set.map(|timer| saved(ValueRole::Timer, timer)).collect()),
            timers: Some(running.map(|timer| saved(ValueRole::Timer, timer)).collect()),
            state: node.up.then(|| fields::state(protocol, &node.state)),
        }
    }

    /// Returns the [`Log`](super::Log) lines of a step: the stimulus with the clock and the
    /// resulting state, and then each message and event.
    pub fn to_log(&self, node: NodeId, stimulus: &Stimulus, clock: Option<u64>) -> String {
        let cause = match stimulus {
            Stimulus::Receive { from, message } => {
                format!(r#""receive":{message},"from":"{from}""#)
            }
            Stimulus::Timeout(timer) => format!(r#""timeout":{timer}"#),
            Stimulus::Input(input) => format!(r#""input":{input}"#),
            // The next line carries the clock.
            Stimulus::Tick => return String::new(),
            lifecycle => format!(r#""life":"{lifecycle}""#),
        };
        let clock = clock.map_or(String::new(), |clock| format!(r#","clock":{clock}"#));
        let state =
            self.state.as_ref().map_or(String::new(), |state| format!(r#","state":{state}"#));
        let mut lines = format!("{{\"node\":\"{node}\",{cause}{clock}{state}}}\n");
        for Outgoing { to, message } in self.sends.iter().flatten() {
            let _ = writeln!(lines, r#"{{"node":"{node}","send":{message},"to":"{to}"}}"#);
        }
        for event in self.events.iter().flatten() {
            let _ = writeln!(lines, r#"{{"node":"{node}","event":{event}}}"#);
        }
        lines
    }
}

fn stimulus(protocol: &AnyProtocol, act: &AnyAct, exact: &[ValueRole]) -> Option<Stimulus> {
    let saved = |role, value| {
        let plain = fields::serialized(protocol, role, value);
        fields::explicit(protocol, role, value, &plain)
            .filter(|_| exact.contains(&role))
            .unwrap_or(plain)
    };
    Some(match act {
        Act::Deliver { from, message } => {
            Stimulus::Receive { from: *from, message: saved(ValueRole::Message, message) }
        }
        Act::Timeout(timer) => Stimulus::Timeout(saved(ValueRole::Timer, timer)),
        Act::Input { input, .. } => Stimulus::Input(saved(ValueRole::Input, input)),
        Act::Tick => Stimulus::Tick,
        Act::Crash => Stimulus::Crash,
        Act::Restart => Stimulus::Restart,
        Act::Wiped => Stimulus::Wipe,
        Act::Drop { .. } | Act::Duplicate { .. } => return None,
    })
}

/// Returns the stimuli and responses of a run, beginning with each node's start. Stops before a
/// handler that panics. `exact` lists the stimuli that will be deserialized, and so must lose nothing.
pub(super) fn exchanges(
    scenario: &AnyScenario,
    run: &[AnyStep],
    exact: &[ValueRole],
) -> Result<Vec<TestStep>, String> {
    let scenario = without_monitors(scenario);
    let protocol = &scenario.protocol;
    let mut out = scenario.outbox();
    let test_step = |node, feed, after: &AnyNode, out: &AnyOutbox| TestStep {
        node,
        feed,
        clock: after.clock,
        choices: out.choices.taken(),
        expect: Response::from_model(protocol, after, out),
    };
    let mut steps = Vec::new();
    for me in scenario.node_ids() {
        out.choices.chooser = Chooser::Script(initial_choices(run)(me));
        match Node::try_init(protocol, me, scenario.initial_clock(me), &mut out) {
            Ok(node) => steps.push(test_step(me, Stimulus::Start, &node, &out)),
            Err(_) => return Ok(steps),
        }
    }
    let mut current = Start::from_trace_strict(&scenario, run).map_err(|(_, reason)| reason)?.state;
    for (index, step) in run.iter().enumerate().skip(initial_step_count(run)) {
        step_in_place(&scenario, &mut current, step, &mut out)
            .map_err(|reason| format!("step {} ({step}) cannot happen: {reason}", index + 1))?;
        if current.panicked.is_some() {
            break;
        }
        let after = &current.world.nodes[step.node.index()];
        steps.extend(
            stimulus(protocol, &step.act, exact)
                .map(|feed| test_step(step.node, feed, after, &out)),
        );
    }
    Ok(steps)
}

/// Returns the complete log of a run, as an example of what a system may write.
///
/// # Errors
///
/// A step of the run is not enabled.
pub fn log_of<P: Saved>(
    scenario: &Scenario<P>,
    run: &[Step<P>],
) -> Result<String, ConformanceError> {
    untyped_log_of(&scenario.erased_saved(), &untyped_steps(run))
}

pub(crate) fn untyped_log_of(
    scenario: &AnyScenario,
    run: &[AnyStep],
) -> Result<String, ConformanceError> {
    scenario.refuse_connections("logs")?;
    let steps =
        exchanges(scenario, run, &[ValueRole::Input]).map_err(ConformanceError::InvalidRun)?;
    Ok(steps.iter().map(|step| step.expect.to_log(step.node, &step.feed, step.clock)).collect())
}
