//! Replays a trace without some of its steps, from a saved state before the first of them.
//!
//! Removing a request changes the sequence numbers, connections and values of later messages. So a
//! delivery whose message is gone takes the one that the same step has sent in its place. If that
//! step is gone too, the delivery is skipped: removing a step removes the exchange that it began.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::sync::Arc;

use crate::protocol::{Choice, NodeId, Panic, Protocol};
use crate::scenario::Violation;
use crate::shrink::costly::crashes::adds_power_failure;
use crate::shrink::costly::{delays, restart_cost};
use crate::shrink::kind::FailureKind;
use crate::shrink::lenient::{Judgement, judge};
use crate::system::sent_messages::{SendOrigin, SentMessages};
use crate::system::starts::initial_step_count;
use crate::system::untyped::{AnyAct, AnyOutbox, AnyScenario, AnyStep, Value};
use crate::system::{LastStep, SearchState, Start};

/// About this many states of a trace are saved.
const CHECKPOINTS: usize = 64;

/// The index of a step in the first baseline. It stays the same when others are removed.
pub(super) type StepId = usize;

/// What an attempt does to the steps that it selects.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Edit {
    Remove,
    /// Omits the choices that only postpone the step's effects.
    Simplify,
    /// Omits the fault that the plan has imposed on the step, such as the stall of a thread.
    OmitFault,
    /// Delivers a late message on time.
    Hasten,
}

/// A step with its effects.
pub(super) struct Record {
    pub(super) id: StepId,
    pub(super) step: AnyStep,
    /// The number of choices that [`Edit::Simplify`] keeps, if it changes the step.
    pub(super) essential_choices: Option<usize>,
    /// The choices that [`Edit::OmitFault`] replaces.
    pub(super) fault_choices: Option<Range<usize>>,
    /// Whether the step neither sent a message nor emitted an event.
    pub(super) is_silent: bool,
    choices: Vec<Choice>,
    sends: Vec<(NodeId, Value)>,
    before: Option<SearchState>,
}

/// A trace that fails.
pub(super) struct Baseline {
    starts: Vec<AnyStep>,
    initial: SearchState,
    pub(super) records: Vec<Arc<Record>>,
    /// For each record, the id of the step that sent its message.
    origins: Vec<Option<SendOrigin>>,
    positions: BTreeMap<StepId, usize>,
}

impl Baseline {
    /// Replays a trace whose steps are all possible.
    pub(super) fn new(scenario: &AnyScenario, trace: &[AnyStep]) -> Baseline {
        let Start { steps: starts, state: initial, .. } = Start::of_trace(scenario, trace);
        let mut replay = Replay::new(scenario, initial.clone(), &[], trace.len());
        for (id, step) in trace.iter().enumerate().skip(initial_step_count(trace)) {
            replay.take(id, step.clone());
        }
        Baseline::from_records(starts, initial, replay.records)
    }

    pub(super) fn trace(&self) -> Vec<AnyStep> {
        self.starts.iter().chain(self.records.iter().map(|record| &record.step)).cloned().collect()
    }

    pub(super) fn position(&self, id: StepId) -> Option<usize> {
        self.positions.get(&id).copied()
    }

    /// Returns the position of the step that sent the message of the step at `position`.
    pub(super) fn sender(&self, position: usize) -> Option<usize> {
        self.position(self.origins[position]?.step)
    }

    /// Edits the steps with the sorted `ids`. Returns the cost in steps, and the result if it fails
    /// like `target`.
    pub(super) fn attempt(
        &self,
        scenario: &AnyScenario,
        edit: Edit,
        ids: &[StepId],
        target: &FailureKind,
    ) -> (u64, Option<(Baseline, Violation)>) {
        let is_selected = |record: &Record| ids.binary_search(&record.id).is_ok();
        let schedule = match edit {
            Edit::Hasten => delays::hasten(scenario, self, is_selected),
            _ => (0..self.records.len()).map(|position| (position, None)).collect(),
        };
        let is_changed = |index: &usize| {
            schedule[*index] != (*index, None) || is_selected(&self.records[*index])
        };
        let first = (0..schedule.len()).find(is_changed).expect("a step is selected");
        let checkpoint = |index: usize| Some((index, self.records[index].before.as_ref()?));
        let (start, state) = (0..=first).rev().find_map(checkpoint).unwrap_or((0, &self.initial));
        let mut replay =
            Replay::new(scenario, state.clone(), &self.records[..start], self.records.len());
        let mut violation = None;
        let mut hastened = BTreeSet::new();
        for &(position, time) in &schedule[start..] {
            let (record, origin) = (&self.records[position], &self.origins[position]);
            let mut step = record.step.clone();
            if let Some(time) = time {
                delays::set_time(&mut step, time);
                hastened.insert(step.node);
            } else if hastened.contains(&step.node) {
                replay.mark_overdue(record);
            }
            match ids.binary_search(&record.id).map(|_| edit) {
                Ok(Edit::Remove) => {
                    replay.mark_overdue(record);
                    continue;
                }
                Ok(Edit::Simplify) => {
                    step.choices.truncate(record.essential_choices.unwrap_or(usize::MAX));
                }
                Ok(Edit::OmitFault) => {
                    if let Some(range) = record.fault_choices.clone() {
                        step.choices.resize(step.choices.len().max(range.end), 0);
                        step.choices.splice(range, [0]);
                    }
                }
                Ok(Edit::Hasten) | Err(_) => {}
            }
            let Some(mut step) = replay.adapt(step, *origin) else { continue };
            if step.act == AnyAct::Crash {
                step.choices = replay.align_choices(&step, &record.choices);
            }
            let panic = replay.take(record.id, step);
            replay.match_sends(record);
            let last = LastStep::at(record.step.node, panic.as_ref());
            match judge(scenario, &replay.state, last, target, None) {
                Judgement::Fails(found) => violation = Some(found),
                Judgement::FailsOtherwise => break,
                Judgement::Continues => {}
            }
            if violation.is_some() || replay.state.panicked.is_some() {
                break;
            }
        }
        let taken = replay.records[start..].iter().map(|record| &record.step);
        let cost = taken.len() as u64 + restart_cost(scenario, taken);
        let Some(violation) = violation else { return (cost, None) };
        let shrunk = Self::from_records(self.starts.clone(), self.initial.clone(), replay.records);
        let is_better = !adds_power_failure(scenario, &self.trace(), &shrunk.trace())
            && (edit != Edit::Hasten
                || delays::count(scenario, &shrunk) < delays::count(scenario, self));
        (cost, is_better.then_some((shrunk, violation)))
    }

    fn from_records(starts: Vec<AnyStep>, initial: SearchState, records: Vec<Arc<Record>>) -> Self {
        let mut messages = SentMessages::default();
        let mut origins = Vec::new();
        for record in &records {
            origins.push(messages.take(&record.step));
            for (index, (to, message)) in record.sends.iter().enumerate() {
                let origin = SendOrigin { step: record.id, index };
                messages.add(record.step.node, *to, message, Some(origin));
            }
        }
        let positions = records.iter().map(|record| record.id).zip(0..).collect();
        Baseline { starts, initial, records, origins, positions }
    }
}

struct Replay<'a> {
    scenario: &'a AnyScenario,
    state: SearchState,
    out: AnyOutbox,
    records: Vec<Arc<Record>>,
    checkpoint_interval: usize,
    /// The messages that replace those of the baseline, by sending step and index.
    replaced: BTreeMap<(StepId, usize), Value>,
    /// The messages that replace none, by sender and receiver.
    added: BTreeMap<(NodeId, NodeId), Vec<Value>>,
    /// The timers whose last timeout had an effect and was removed, or that were set earlier.
    overdue: BTreeSet<(NodeId, Value)>,
}

impl<'a> Replay<'a> {
    fn new(
        scenario: &'a AnyScenario,
        state: SearchState,
        prefix: &[Arc<Record>],
        length: usize,
    ) -> Self {
        Replay {
            scenario,
            state,
            out: scenario.outbox(),
            records: prefix.to_vec(),
            checkpoint_interval: length / CHECKPOINTS + 1,
            replaced: BTreeMap::new(),
            added: BTreeMap::new(),
            overdue: BTreeSet::new(),
        }
    }

    fn mark_overdue(&mut self, record: &Record) {
        if let AnyAct::Timeout(timer) = &record.step.act
            && !record.is_silent
        {
            self.overdue.insert((record.step.node, timer.clone()));
        }
    }

    /// Returns the step that corresponds to one of the baseline, if it is possible.
    fn adapt(&mut self, mut step: AnyStep, origin: Option<SendOrigin>) -> Option<AnyStep> {
        let world = &self.state.world;
        let me = step.node;
        match &mut step.act {
            AnyAct::Deliver { from, message }
            | AnyAct::Drop { from, message }
            | AnyAct::Duplicate { from, message } => {
                let replaced = origin.and_then(|sent| self.replaced.get(&(sent.step, sent.index)));
                let added = self.added.get(&(*from, me)).into_iter().flatten();
                let in_flight = |message| {
                    world.mail[me.index()].get_deliverable(self.scenario.links, *from, message)
                };
                let mut candidates = std::iter::once(&*message).chain(replaced).chain(added);
                *message = candidates.find_map(in_flight)?.clone();
            }
            AnyAct::Timeout(timer) => {
                let is_late = self.overdue.remove(&(me, timer.clone()));
                let state = &world.nodes[me.index()].state;
                let runtime = self.scenario.protocol.runtime();
                if !runtime.adapt_timeout(state, timer, &mut step.choices, is_late) {
                    return None;
                }
            }
            AnyAct::Input { .. }
            | AnyAct::Tick
            | AnyAct::Crash
            | AnyAct::Restart
            | AnyAct::Wiped => {}
        }
        world.possible(self.scenario, &step).is_ok().then_some(step)
    }

    /// Returns the `old` choices of a crash, in the places that they have now. Without the write
    /// that a kill has undone, that choice would otherwise be read as a time.
    fn align_choices(&mut self, crash: &AnyStep, old: &[Choice]) -> Vec<u32> {
        self.state.clone().take(self.scenario, crash, &mut self.out);
        let [mut alternatives, mut samples] =
            [false, true].map(|is_sample| old.iter().filter(move |it| (it.of == 0) == is_sample));
        let next = |new: &Choice| if new.of == 0 { samples.next() } else { alternatives.next() };
        self.out.choices.recorded.iter().map(next).map(|old| old.map_or(0, |it| it.taken)).collect()
    }

    fn take(&mut self, id: StepId, mut step: AnyStep) -> Option<Panic> {
        let is_checkpoint = self.records.len().is_multiple_of(self.checkpoint_interval);
        let before = is_checkpoint.then(|| self.state.clone());
        let was_postponed = self.incidental_choices(step.node) > 0;
        let panic = self.state.take(self.scenario, &step, &mut self.out).panicked;
        step.choices = self.out.choices.taken();
        // If effects were postponed before, the choices may be those of an earlier step.
        let incidental = if was_postponed { 0 } else { self.incidental_choices(step.node) };
        let essential_choices =
            self.out.choices.recorded.len().checked_sub(incidental).filter(|_| incidental > 0);
        let sends = self.out.sends.clone();
        let is_silent = sends.is_empty() && self.out.events.is_empty();
        self.records.push(Arc::new(Record {
            id,
            step,
            essential_choices,
            fault_choices: self.out.choices.fault.take(),
            is_silent,
            choices: self.out.choices.recorded.clone(),
            sends,
            before,
        }));
        panic
    }

    fn incidental_choices(&self, node: NodeId) -> usize {
        if self.state.panicked.is_some() {
            return 0;
        }
        let state = &self.state.world.nodes[node.index()].state;
        self.scenario.protocol.runtime().incidental_choices(state)
    }

    /// Pairs the new messages of the last step with those that it no longer sends, in order.
    fn match_sends(&mut self, old: &Record) {
        let sends = &self.out.sends;
        let gone = old.sends.iter().enumerate().filter(|(_, send)| !sends.contains(send));
        let mut gone: Vec<(usize, NodeId)> = gone.map(|(index, (to, _))| (index, *to)).collect();
        for (to, message) in sends.iter().filter(|send| !old.sends.contains(send)).cloned() {
            if let Some(position) = gone.iter().position(|(_, receiver)| *receiver == to) {
                self.replaced.insert((old.id, gone.remove(position).0), message);
            } else {
                self.added.entry((old.step.node, to)).or_default().push(message);
            }
        }
    }
}
