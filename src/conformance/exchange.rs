//! What reaches a node and what the node does about it, in JSON: the words of logs and of tests.

use std::fmt::{self, Write as _};

use serde::{Deserialize, Serialize};
use serde_json::Value as Json;

use super::fields::{self, shown};
use crate::protocol::choices::Chooser;
use crate::protocol::node::Node;
use crate::protocol::raw::{Effects, RawNode};
use crate::protocol::step::{Act, Step};
use crate::protocol::{NodeId, Protocol, Saved};
use crate::scenario::Scenario;
use crate::system::replay::{go_on, unwatched};
use crate::system::starts::{Start, starts_in, taken_in};
use crate::system::untyped::{
    AnyAct, AnyNode, AnyOutbox, AnyProtocol, AnyScenario, AnyStep, ValueRole, untyped_steps,
};

use super::TestStep;

/// What reaches a node. Messages, timers and inputs are as the model saves them.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Stimulus {
    /// It starts for the first time.
    Start,
    /// A message arrives.
    Receive {
        /// Who sent it.
        from: NodeId,
        /// What it says.
        message: Json,
    },
    /// That timer fires.
    Timeout(Json),
    /// A client asks this.
    Input(Json),
    /// Its clock moves on by one tick.
    Tick,
    /// It stops, and keeps only what is durable.
    Crash,
    /// It starts again from what it kept.
    Restart,
    /// It starts again with an empty disk.
    Wipe,
}

impl fmt::Display for Stimulus {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Stimulus::Start => write!(f, "start"),
            Stimulus::Receive { from, message } => {
                write!(f, "receive {} from {from}", shown(message))
            }
            Stimulus::Timeout(timer) => write!(f, "timeout {}", shown(timer)),
            Stimulus::Input(input) => write!(f, "input {}", shown(input)),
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
    /// To whom.
    pub to: NodeId,
    /// What it says.
    pub message: Json,
}

/// What a node does about a [`Stimulus`]. A system leaves `None` what it cannot tell, and leaves out the
/// fields of a value that it does not have: those are not compared.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Response {
    /// The messages that it sends, in any order.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub sends: Option<Vec<Outgoing>>,
    /// What it tells the outside, in any order.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub events: Option<Vec<Json>>,
    /// The timers that it sets, or sets anew.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub sets: Option<Vec<Json>>,
    /// All timers that run afterwards.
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
    /// What a node did that was called by hand.
    ///
    /// # Panics
    /// When a message or a timer cannot be written as JSON.
    pub fn of<P: Protocol<Message: Serialize, Timer: Serialize>>(
        node: &RawNode<P>,
        did: &Effects<P>,
    ) -> Response {
        let sent =
            |(to, message): &(NodeId, P::Message)| Outgoing { to: *to, message: to_json(message) };
        Response {
            sends: Some(did.sent.iter().map(sent).collect()),
            events: Some(did.events.iter().map(fields::printed).collect()),
            sets: Some(did.timers.iter().map(|(timer, _)| to_json(timer)).collect()),
            timers: Some(node.node.timers.iter().map(|(timer, _)| to_json(timer)).collect()),
            state: Some(fields::state(&node.protocol, node.state())),
        }
    }

    /// What a node of the model did that has just taken a step.
    fn of_model(protocol: &AnyProtocol, node: &AnyNode, out: &AnyOutbox) -> Response {
        let saved = |role, value| fields::saved(protocol, role, value);
        let sends = out.sends.iter();
        let sends =
            sends.map(|(to, it)| Outgoing { to: *to, message: saved(ValueRole::Message, it) });
        let running = node.timers.iter().map(|(timer, _)| timer);
        let set = running.clone().filter(|timer| out.timers.iter().any(|(it, _)| it == *timer));
        Response {
            sends: Some(sends.collect()),
            events: Some(out.events.iter().map(fields::printed).collect()),
            sets: Some(set.map(|timer| saved(ValueRole::Timer, timer)).collect()),
            timers: Some(running.map(|timer| saved(ValueRole::Timer, timer)).collect()),
            state: node.up.then(|| fields::state(protocol, &node.state)),
        }
    }

    /// The lines of a [`Log`](super::Log) that tell all of a step: what reached the node, with its clock
    /// and its state afterwards; then each message and event.
    pub fn to_log(&self, node: NodeId, stimulus: &Stimulus, clock: Option<u64>) -> String {
        let cause = match stimulus {
            Stimulus::Receive { from, message } => {
                format!(r#""receive":{message},"from":"{from}""#)
            }
            Stimulus::Timeout(timer) => format!(r#""timeout":{timer}"#),
            Stimulus::Input(input) => format!(r#""input":{input}"#),
            // The next line tells the clock.
            Stimulus::Tick => return String::new(),
            life => format!(r#""life":"{life}""#),
        };
        let clock = clock.map_or(String::new(), |clock| format!(r#","clock":{clock}"#));
        let state = self.state.as_ref().map_or(String::new(), |it| format!(r#","state":{it}"#));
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

fn stimulus(protocol: &AnyProtocol, act: &AnyAct) -> Option<Stimulus> {
    let saved = |role, value| fields::saved(protocol, role, value);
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

/// What reaches each node in a run and what it does, from the start of each on. It ends before a handler
/// that panics.
pub(super) fn exchanges(scenario: &AnyScenario, run: &[AnyStep]) -> Result<Vec<TestStep>, String> {
    let scenario = unwatched(scenario);
    let (protocol, mut out) = (&scenario.protocol, scenario.outbox());
    let told = |node, feed, after: &AnyNode, out: &AnyOutbox| TestStep {
        node,
        feed,
        clock: after.clock,
        choices: out.choices.taken(),
        expect: Response::of_model(protocol, after, out),
    };
    let mut steps = Vec::new();
    for me in scenario.node_ids() {
        out.choices.chooser = Chooser::Script(taken_in(run)(me));
        match Node::start(protocol, me, scenario.first_clock(me), &mut out) {
            Ok(node) => steps.push(told(me, Stimulus::Start, &node, &out)),
            Err(_) => return Ok(steps),
        }
    }
    let mut here = Start::exactly(&scenario, run).map_err(|(_, why)| why)?.here;
    for (at, step) in run.iter().enumerate().skip(starts_in(run)) {
        go_on(&scenario, &mut here, step, &mut out)
            .map_err(|why| format!("step {} ({step}) cannot happen: {why}", at + 1))?;
        if here.panicked.is_some() {
            break;
        }
        let after = &here.world.nodes[step.node.index()];
        steps.extend(stimulus(protocol, &step.act).map(|feed| told(step.node, feed, after, &out)));
    }
    Ok(steps)
}

/// The log that tells all of a run: an example of what a system may write.
///
/// # Errors
/// A step cannot happen.
pub fn log_of<P: Saved>(scenario: &Scenario<P>, run: &[Step<P>]) -> Result<String, String> {
    untyped_log_of(&scenario.saved_system(), &untyped_steps(run))
}

pub(crate) fn untyped_log_of(scenario: &AnyScenario, run: &[AnyStep]) -> Result<String, String> {
    let steps = exchanges(scenario, run)?;
    Ok(steps.iter().map(|step| step.expect.to_log(step.node, &step.feed, step.clock)).collect())
}
