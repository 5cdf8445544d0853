//! Calls handlers and monitors, and caches their results.
//!
//! The calls read only the interned values, and run in parallel. Their results are then interned in
//! order, so ids do not depend on the number of threads.

use std::sync::Arc;

use crate::explore::packed::interned::{Interned, Lookup};
use crate::explore::packed::tables::{IMPURE, Tables};
use crate::explore::packed::templates::id;
use crate::explore::packed::values::{Cost, HandlerResult, Observation, Values};
use crate::explore::threads::Threads;
use crate::protocol::{Chooser, Envelope, NodeId, Panicked, Shared};
use crate::system::search_state::is_observable;
use crate::system::untyped::{AnyAct, AnyNode, AnyOutbox, AnyStep, AnyWatch, Value};
use crate::system::{Answer, Dispatcher, Observations};
use crate::util::parallel;

/// A handler call: the node, its local state and the cause.
pub(super) type Call = (usize, u32, u32);

/// The most results that wait to be interned, which bounds their memory.
const CHUNK_SIZE: usize = 1 << 12;

/// The smallest number of calls that is worth several threads.
const PARALLEL_THRESHOLD: usize = 8;

/// The result of a handler for one combination of choices, before it is interned.
struct CallOutput {
    choices: Box<[u32]>,
    node: Lookup<Shared<AnyNode>>,
    /// The receiver of each message, in the order sent.
    sends: Vec<(NodeId, Lookup<Envelope<Value>>)>,
    /// The events, if monitors observe the step.
    events: Option<Vec<Value>>,
    shown: Observations,
    panicked: Option<Panicked>,
    /// How a second call differed, if it did.
    mismatch: Option<String>,
}

impl Values<'_> {
    /// Makes those of the calls that are not cached yet. With symmetry reduction, also makes them
    /// under every renaming.
    ///
    /// # Errors
    /// Fails if the assumed symmetry does not hold.
    pub(super) fn call_handlers(
        &mut self,
        tables: &mut Tables,
        wanted: &[Call],
        threads: Threads,
    ) -> Result<(), String> {
        let mut calls = Interned::default();
        let mut orbits = Vec::new();
        for &call @ (node_index, local, cause) in wanted {
            if self.calls[node_index].cache.get(local, cause).is_none() && calls.add(call).1 {
                let images = self.calls_under_renamings(call);
                for &image in &images {
                    calls.add(image);
                }
                orbits.extend((!images.is_empty()).then_some(images));
            }
        }
        for calls in calls.iter().as_slice().chunks(CHUNK_SIZE) {
            let threads = threads.for_items(calls.len(), PARALLEL_THRESHOLD);
            let outputs =
                parallel::map("handlers", threads, calls.len(), &|nth| self.call(calls[nth]));
            for (&call, outputs) in calls.iter().zip(outputs) {
                self.cache(tables, call, outputs);
            }
        }
        orbits.iter().try_for_each(|calls| self.learn_from_calls(calls))
    }

    /// Calls a handler twice with each combination of choices.
    fn call(&self, (node_index, local, cause): Call) -> Vec<CallOutput> {
        let protocol = &self.scenario.protocol;
        let me = NodeId::at(node_index);
        let step = self.step_for(me, cause);
        let occurrence = step.act.occurrence().expect("an action happens to its node");
        let call = |script: &[u32], out: &mut AnyOutbox| {
            out.choices.chooser = Chooser::Script(script.to_vec());
            let mut node = AnyNode::clone(self.nodes[node_index].local(local));
            let panicked = node.try_handle(protocol, me, occurrence.clone(), out).err();
            (Answer::capture(&node, panicked.as_ref(), out), node, panicked)
        };
        let mut out = self.scenario.outbox();
        let mut outputs = Vec::new();
        let mut next = Some(Vec::new());
        while let Some(script) = next {
            let (first, mut node, panicked) = call(&script, &mut out);
            let (second, ..) = call(&script, &mut out);
            next = out.choices.next_script();
            // Invariants read the node often, and then need no copy.
            protocol.update(&mut node);
            let mut shown = Observations::default();
            let mut events = None;
            if panicked.is_none() && is_observable(&step, &out) {
                Dispatcher::new(protocol, &self.scenario.goals, &mut [], &mut shown)
                    .observe_step(&step, &node, &out);
                events = Some(out.events.clone());
            }
            let panicked = panicked.or(shown.panicked.take());
            shown.marks.extend_from_slice(&out.marks);
            let mut sends = Vec::new();
            if panicked.is_none() {
                for (to, message) in std::mem::take(&mut out.sends) {
                    let envelope = Envelope { from: me, message };
                    sends.push((to, self.nodes[to.index()].envelopes.look_up(envelope)));
                }
            }
            outputs.push(CallOutput {
                choices: out.choices.taken().into(),
                node: self.nodes[node_index].locals.look_up(Shared::new(node)),
                sends,
                events,
                shown,
                panicked,
                mismatch: (first != second).then(|| first.diff(&second)),
            });
        }
        outputs
    }

    /// Interns the results of a call.
    fn cache(
        &mut self,
        tables: &mut Tables,
        (node_index, local, cause): Call,
        outputs: Vec<CallOutput>,
    ) {
        let step = self.step_for(NodeId::at(node_index), cause);
        self.handler_calls += u64::from(step.act.is_handled());
        let is_impure = outputs.iter().any(|output| output.mismatch.is_some());
        let range = (id(self.calls[node_index].results.len()), id(outputs.len()));
        for mut output in outputs {
            if let Some(mismatch) = output.mismatch.take() {
                self.impure.push((local, step.clone(), mismatch));
            }
            let mut result = self.intern_output(tables, &step, output);
            result.flags |= if is_impure { IMPURE } else { 0 };
            self.calls[node_index].results.push(result);
        }
        let calls = &mut self.calls[node_index];
        calls.cache.put(local, cause, id(calls.ranges.len()));
        calls.ranges.push(range);
    }

    fn intern_output(
        &mut self,
        tables: &mut Tables,
        step: &AnyStep,
        output: CallOutput,
    ) -> HandlerResult {
        let CallOutput { choices, node, sends, events, shown, panicked, .. } = output;
        let me = step.node;
        let local = self.nodes[me.index()].locals.resolve(node).0;
        if let Some(panicked) = panicked {
            let flags = self.intern_cost(Cost::Panicked(me, panicked), None);
            return HandlerResult {
                choices,
                local,
                self_batch: 0,
                post: 0,
                observed: 0,
                note: 0,
                flags,
                sent: Box::default(),
            };
        }
        let observed = events.map_or(0, |events| {
            let is_observable =
                !matches!(step.act, AnyAct::Deliver { .. } | AnyAct::Timeout(_) | AnyAct::Tick);
            let act = is_observable.then(|| step.act.clone());
            self.observations.intern(Observation { node: me, act, events, local })
        });
        let mut sent = Vec::new();
        for (to, envelope) in sends {
            sent.push((u32::from(to.0), self.nodes[to.index()].envelopes.resolve(envelope).0));
        }
        let mut own = 0;
        let mut batches = Vec::new();
        for (to, receiver) in (0..).zip(&mut self.nodes) {
            let mut envelopes =
                sent.iter().filter(|entry| entry.0 == to).map(|entry| entry.1).peekable();
            if envelopes.peek().is_some() {
                match receiver.intern_batch(self.scenario.links, me, envelopes) {
                    batch if to == u32::from(me.0) => own = batch + 1,
                    batch => batches.push((to, batch)),
                }
            }
        }
        let post = self.intern_post(tables, batches);
        let note = self.intern_note(&shown);
        let sent = if self.images.is_some() { sent.into() } else { Box::default() };
        HandlerResult { choices, local, self_batch: own, post, observed, note, flags: 0, sent }
    }

    /// Applies observations to monitors, unless the result is cached. Each pair has the id of the
    /// monitors and that of the observation. With symmetry reduction, also applies them under every
    /// renaming.
    ///
    /// # Errors
    /// Fails if the assumed symmetry does not hold.
    pub(super) fn call_monitors(
        &mut self,
        tables: &mut Tables,
        wanted: &[(u32, u32)],
        threads: Threads,
    ) -> Result<(), String> {
        let mut pairs = Interned::default();
        let mut orbits = Vec::new();
        for &pair @ (monitors, observed) in wanted {
            if tables.observations.get(monitors, observed).is_none() && pairs.add(pair).1 {
                let images = self.observations_under_renamings(tables, pair);
                for &image in &images {
                    pairs.add(image);
                }
                orbits.extend((!images.is_empty()).then_some(images));
            }
        }
        for pairs in pairs.iter().as_slice().chunks(CHUNK_SIZE) {
            let threads = threads.for_items(pairs.len(), PARALLEL_THRESHOLD);
            let results =
                parallel::map("monitors", threads, pairs.len(), &|nth| self.observe(pairs[nth]));
            for (&(monitors, observed), (after, with_actions)) in pairs.iter().zip(results) {
                self.with_actions.extend(with_actions);
                let after = self.intern_monitors(tables, after);
                tables.observations.put(monitors, observed, after);
            }
        }
        orbits.iter().try_for_each(|pairs| self.learn_from_observations(tables, pairs))
    }

    /// Returns the monitors after an observation, and the indices of those that have now observed a
    /// visible action.
    fn observe(
        &self,
        (monitors, observed): (u32, u32),
    ) -> (Lookup<Arc<Vec<AnyWatch>>>, Vec<usize>) {
        let Observation { node, act, events, local } = self.observations[observed].clone();
        let mut after = self.monitors[monitors].as_ref().clone();
        let mut out = self.scenario.outbox();
        out.reset(node, None);
        out.events = events;
        // Monitors do not observe ticks, so a tick replaces a step of which only the events are
        // observed.
        let step = AnyStep::new(node, act.unwrap_or(AnyAct::Tick));
        let state = self.nodes[node.index()].local(local);
        Dispatcher::new(&self.scenario.protocol, &[], &mut after, &mut Observations::default())
            .observe_step(&step, state, &out);
        let is_new = |index: &usize| {
            after[*index].monitor.has_seen_action() && !self.with_actions.contains(index)
        };
        let with_actions = (0..after.len()).filter(is_new).collect();
        (self.monitors.look_up(Arc::new(after)), with_actions)
    }
}
