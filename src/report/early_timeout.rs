//! Finds a timeout that a trace takes earlier than its delay allows.
//!
//! A trace has no times. But a node's other timers and the ticks of its clock limit how much time can
//! have passed since a timer was set.

use crate::protocol::{Chooser, Delay, Node, NodeId, Protocol, Span};
use crate::scenario::facts::Note;
use crate::system::Start;
use crate::system::starts::{initial_choices, initial_step_count};
use crate::system::untyped::{AnyAct, AnyScenario, AnyStep, Value};
use crate::util::shape::simplified_debug;

/// A timer that is set.
struct Pending {
    timer: Value,
    delay: Delay,
    /// The time by which each timer of the node is due, counted from when this one was set.
    deadlines: Vec<(Value, Span)>,
    /// The number of ticks since then.
    ticks: u64,
}

impl Pending {
    /// Returns the most time that can have passed without making a timer overdue.
    fn max_age(&self) -> Span {
        self.deadlines.iter().map(|(_, due)| *due).min().unwrap_or(self.delay.most)
    }
}

/// Returns a note if the shrunk `trace` of a simulated run has an early timeout.
pub(crate) fn early_timeout_note(scenario: &AnyScenario, trace: &[AnyStep]) -> Option<Note> {
    if !scenario.has_model_timers() {
        return None;
    }
    let (node, timer) = first_early_timeout(scenario, trace)?;
    Some(Note::Other(format!(
        "the timer `{}` of {} fires early only because shrinking ignores delays; the original run \
         obeyed them",
        simplified_debug(&timer),
        scenario.node_name(node)
    )))
}

fn first_early_timeout(scenario: &AnyScenario, trace: &[AnyStep]) -> Option<(NodeId, Value)> {
    let mut out = scenario.outbox();
    let mut nodes = Vec::from_iter(scenario.node_ids().map(|_| Vec::new()));
    for me in scenario.node_ids() {
        out.choices.chooser = Chooser::Script(initial_choices(trace)(me));
        Node::try_init(&scenario.protocol, me, scenario.initial_clock(me), &mut out).ok()?;
        apply(scenario, &mut nodes[me.index()], &out.timers);
    }

    let mut state = Start::of_trace(scenario, trace).state;
    for step in &trace[initial_step_count(trace)..] {
        let pending = &mut nodes[step.node.index()];
        let mut changes = Vec::new();
        if let AnyAct::Timeout(timer) = &step.act {
            if pending.iter().any(|it| it.timer == *timer && is_early(scenario, step.node, it)) {
                return Some((step.node, timer.clone()));
            }
            changes.push((timer.clone(), None));
        } else if step.act == AnyAct::Tick {
            pending.iter_mut().for_each(|it| it.ticks += 1);
        } else if step.act == AnyAct::Crash {
            pending.clear();
        }

        out.timers.clear();
        state.take(scenario, step, &mut out);
        changes.append(&mut out.timers);
        apply(scenario, pending, &changes);
    }
    None
}

fn is_early(scenario: &AnyScenario, node: NodeId, fired: &Pending) -> bool {
    let lacks_ticks = scenario.initial_clock(node).is_some()
        && scenario.clocks.tick * (fired.ticks + 1) < fired.delay.least;
    lacks_ticks || fired.max_age() < fired.delay.least
}

/// Sets and cancels the timers of one step.
fn apply(scenario: &AnyScenario, pending: &mut Vec<Pending>, changes: &[(Value, Option<Delay>)]) {
    let mut aged = Vec::from_iter(pending.drain(..).map(|it| (it.max_age(), it)));
    for (timer, delay) in changes {
        if scenario.is_fault_timer(timer) || scenario.protocol.is_work(timer) {
            continue;
        }

        aged.retain(|(_, other)| other.timer != *timer);
        for (age, other) in &mut aged {
            other.deadlines.retain(|(due, _)| due != timer);
            other.deadlines.extend(delay.map(|delay| (timer.clone(), *age + delay.most)));
        }

        if let Some(delay) = *delay {
            let deadlines = aged.iter().map(|(_, it)| (it.timer.clone(), it.delay.most)).collect();
            aged.push((Span::ZERO, Pending { timer: timer.clone(), delay, deadlines, ticks: 0 }));
        }
    }
    pending.extend(aged.into_iter().map(|(_, it)| it));
}
