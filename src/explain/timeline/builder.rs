//! Replays a trace, and turns the activities of its steps into rows.

use super::links::{Links, Moment};
use super::{Row, RowKind};
use crate::protocol::activity::Activity;
use crate::protocol::{NodeId, Protocol};
use crate::system::Start;
use crate::system::replay::{step_in_place, without_monitors};
use crate::system::starts::{initial_choices, initial_step_count};
use crate::system::untyped::{AnyAct, AnyOutbox, AnyScenario, AnyStep, AnyWorld, Value};
use crate::util::shape::simplified_debug;

/// Returns the rows of `trace`, and notes, such as that one of its steps is impossible.
pub(super) fn rows(scenario: &AnyScenario, trace: &[AnyStep]) -> (Vec<Row>, Vec<String>) {
    let scenario = &without_monitors(scenario);
    let mut builder = Builder {
        scenario,
        rows: Vec::new(),
        notes: Vec::new(),
        links: Links::new(scenario.protocol.runtime().max_latency()),
        suspended: vec![None; scenario.nodes],
        is_down: vec![false; scenario.nodes],
    };
    let mut out = scenario.outbox();
    out.choices.activities = Some(Vec::new());
    let started = AnyWorld::initial(scenario, initial_choices(trace), &mut out, |me, _, out| {
        builder.add_step(0, me, None, out);
    });
    if let Err((node, _)) = started {
        builder.add_step(0, node, None, &mut out);
    }
    let mut state = Start::of_trace(scenario, trace).state;
    for (number, step) in (1..).zip(&trace[initial_step_count(trace)..]) {
        out.reset(step.node, None);
        if let Err(why) = step_in_place(scenario, &mut state, step, &mut out) {
            builder.notes.push(format!("the replay diverges at step {number}: {why}"));
            break;
        }
        builder.add_step(number, step.node, Some(&step.act), &mut out);
    }
    for node in scenario.node_ids() {
        builder.discard_suspended(node);
    }
    builder.notes.dedup();
    (builder.links.finish(builder.rows, scenario), builder.notes)
}

struct Builder<'a> {
    scenario: &'a AnyScenario,
    rows: Vec<Row>,
    notes: Vec<String>,
    links: Links,
    /// For each node, the number of a step that has stalled, and the rest of its activities.
    suspended: Vec<Option<(usize, Vec<Activity>)>>,
    is_down: Vec<bool>,
}

impl Builder<'_> {
    /// Adds the step that has filled `out`. The first start of a node has no `act`.
    fn add_step(&mut self, step: usize, node: NodeId, act: Option<&AnyAct>, out: &mut AnyOutbox) {
        let mut activities = out.choices.activities.replace(Vec::new()).unwrap_or_default();
        if !self.scenario.runtime_kind().is_programs() {
            activities = self.plain_activities(act, out);
        }
        let time = activities.iter().rev().find_map(|activity| match activity {
            // A crash does not read the clock.
            Activity::Time(time) if act != Some(&AnyAct::Crash) => Some(*time),
            _ => None,
        });
        let now = self.links.advance(step, node, time);
        match act {
            Some(act @ (AnyAct::Crash | AnyAct::Restart | AnyAct::Wiped)) => {
                self.add_crash_or_restart(now, act, &mut activities);
            }
            Some(AnyAct::Input { .. }) if !self.scenario.profile().has_workload => {}
            Some(AnyAct::Input { client, input }) => {
                let text = format!("input {} of {client}", simplified_debug(input));
                self.rows.push(now.row(RowKind::Event, text));
            }
            // The packet may never reach the process, as when its connection is reset.
            Some(AnyAct::Deliver { from, .. }) => self.links.end_silence(*from, node),
            _ => {}
        }
        self.add_activities(now, activities);
    }

    /// Returns the activities of a state machine, which records none.
    fn plain_activities(&self, act: Option<&AnyAct>, out: &AnyOutbox) -> Vec<Activity> {
        let text = |value: &Value| self.scenario.with_node_names(&simplified_debug(value));
        let mut activities = match act {
            Some(AnyAct::Deliver { from, message }) => {
                vec![Activity::receive(*from, text(message))]
            }
            Some(AnyAct::Timeout(timer)) => {
                let action = self.scenario.protocol.action(timer);
                vec![Activity::Detail(action.unwrap_or_else(|| format!("timeout {}", text(timer))))]
            }
            _ => Vec::new(),
        };
        activities.extend(out.sends.iter().map(|(to, message)| Activity::send(*to, text(message))));
        activities.extend(out.events.iter().map(|event| Activity::Event(text(event))));
        activities
    }

    /// Adds one row with all the faults of the step, and removes them from `activities`.
    fn add_crash_or_restart(&mut self, now: Moment, act: &AnyAct, activities: &mut Vec<Activity>) {
        let mut choices = Vec::new();
        activities.retain_mut(|activity| {
            let Activity::Fault(text) = activity else { return true };
            choices.push(std::mem::take(text));
            false
        });
        let mut text = act.to_string();
        if let Some(step) = self.discard_suspended(now.node) {
            text += &format!(" between two system calls of step {step}");
        }
        if !choices.is_empty() {
            text += &format!(" (choosing {})", choices.join(", and "));
        }
        let is_crash = *act == AnyAct::Crash;
        self.set_running(now.node, !is_crash);
        self.rows.push(now.row(if is_crash { RowKind::Crash } else { RowKind::Restart }, text));
    }

    fn set_running(&mut self, node: NodeId, is_running: bool) {
        self.is_down[node.index()] = !is_running;
        if !is_running {
            self.scenario.node_ids().for_each(|from| self.links.end_silence(from, node));
        }
    }

    /// Discards the rest of a node's stalled step, if it has one, and returns the step's number.
    fn discard_suspended(&mut self, node: NodeId) -> Option<usize> {
        let (step, activities) = self.suspended[node.index()].take()?;
        for activity in activities {
            if let Activity::Truncated { to, id, length, text } = activity
                && let Some(row) = self.links.truncate(&(node, to, id), length, text)
            {
                self.rows.insert(self.rows.partition_point(|other| other.step < row.step), row);
            }
        }
        Some(step)
    }

    fn add_activities(&mut self, now: Moment, activities: Vec<Activity>) {
        let mut rest = activities.into_iter();
        while let Some(activity) = rest.next() {
            let mut push = |kind, text| self.rows.push(now.row(kind, text));
            match activity {
                Activity::Fault(text) => push(RowKind::Fault, text),
                Activity::Event(text) => push(RowKind::Event, text),
                Activity::Log(text) => push(RowKind::Log, text),
                Activity::Notice(text) => push(RowKind::Notice, text),
                Activity::Detail(text) => push(RowKind::Detail, text),
                Activity::Trigger(text) if rest.as_slice().iter().any(is_output) => {
                    push(RowKind::Detail, text);
                }
                Activity::Time(_) | Activity::Trigger(_) | Activity::Truncated { .. } => {}
                Activity::Note(text) => self.notes.push(text),
                Activity::Running(is_running) => self.set_running(now.node, is_running),
                Activity::Send { to, transfer, text } => {
                    let is_down = self.is_down.get(to.index()) == Some(&true);
                    self.links.send(now, to, transfer, text, is_down);
                }
                Activity::Receive { from, transfer } => {
                    self.rows.extend(self.links.receive(now, from, transfer));
                }
                Activity::Suspend => {
                    let later = rest.by_ref().take_while(|next| !matches!(next, Activity::Time(_)));
                    self.suspended[now.node.index()] = Some((now.step, later.collect()));
                }
                Activity::Resume => {
                    let (_, later) = self.suspended[now.node.index()].take().unwrap_or_default();
                    self.add_activities(now, later);
                }
            }
        }
    }
}

fn is_output(activity: &Activity) -> bool {
    !matches!(
        activity,
        Activity::Time(_) | Activity::Running(_) | Activity::Trigger(_) | Activity::Receive { .. }
    )
}
