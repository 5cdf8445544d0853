//! Calls handlers and monitors, and caches their results.
//!
//! The calls read only the interned values, and run in parallel. Their results are then interned in
//! order, so ids do not depend on the number of threads.

use std::hash::Hash;
use std::sync::Arc;

use crate::explore::error::Asymmetry;
use crate::explore::packed::interned::{Interned, Lookup};
use crate::explore::packed::tables::{IMPURE, Tables};
use crate::explore::packed::templates::id;
use crate::explore::packed::values::{Cost, HandlerResult, Observation, Values};
use crate::explore::threads::Threads;
use crate::protocol::{Chooser, Envelope, NodeId, Panic, Shared};
use crate::system::search_state::is_observable;
use crate::system::untyped::{AnyAct, AnyNode, AnyOutbox, AnyStep, AnyWatch, Value};
use crate::system::waiting::RequestEffect;
use crate::system::{Answer, Dispatcher, Observations};
use crate::util::parallel;

/// A handler call: the node's index, the id of its local state and the id of the cause.
pub(super) type Call = (usize, u32, u32);

/// A call of the monitors: the id of their state and the id of the observation.
type MonitorCall = (u32, u32);

/// Stands for an absent id in a [`HandlerResult`], as it does in the tables.
const ABSENT: u32 = 0;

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
    /// The local state before the step, if a tracker sees a change.
    before: Option<u32>,
    observations: Observations,
    requests: Option<RequestEffect>,
    panicked: Option<Panic>,
    /// How a second call differed, if it did.
    mismatch: Option<String>,
}

/// The result of a [`MonitorCall`], before it is interned.
struct MonitorOutput {
    after: Lookup<Arc<Vec<AnyWatch>>>,
    /// The indices of the monitors that have now observed a visible action.
    with_actions: Vec<usize>,
}

/// The messages that a handler has sent, in one batch for each receiver.
struct Batches {
    /// See [`HandlerResult::self_batch`].
    to_self: u32,
    /// Each other receiver, with the id of its batch.
    to_others: Vec<(u32, u32)>,
}

/// The calls to make, each once.
struct Pending<T> {
    calls: Interned<T>,
    /// With symmetry reduction, the sets of calls that differ only by a renaming. Their results
    /// must differ in the same way.
    orbits: Vec<Vec<T>>,
}

impl<T: Copy + Eq + Hash> Pending<T> {
    fn new() -> Self {
        Pending { calls: Interned::default(), orbits: Vec::new() }
    }

    /// Adds `call` with its `renamings`, unless it is pending already.
    fn add(&mut self, call: T, renamings: impl FnOnce() -> Vec<T>) {
        let (_, is_new) = self.calls.add(call);
        if !is_new {
            return;
        }

        let orbit = renamings();
        for &image in &orbit {
            self.calls.add(image);
        }
        if !orbit.is_empty() {
            self.orbits.push(orbit);
        }
    }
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
    ) -> Result<(), Asymmetry> {
        let mut pending = Pending::new();
        for &call @ (node_index, local, cause) in wanted {
            if self.calls[node_index].cache.get(local, cause).is_none() {
                pending.add(call, || self.calls_under_renamings(call));
            }
        }

        for calls in pending.calls.iter().as_slice().chunks(CHUNK_SIZE) {
            let threads = threads.for_items(calls.len(), PARALLEL_THRESHOLD);
            let outputs =
                parallel::map("handlers", threads, calls.len(), &|nth| self.call(calls[nth]));
            for (&call, outputs) in calls.iter().zip(outputs) {
                self.cache(tables, call, outputs);
            }
        }

        pending.orbits.iter().try_for_each(|calls| self.learn_from_calls(calls))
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
            let panicked = self.scenario.handle_at((me, &mut node), occurrence.clone(), out).err();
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

            let mut observations = Observations::default();
            let mut events = None;
            let earlier = self.nodes[node_index].local(local);
            let is_change = panicked.is_none() && self.scenario.sees_change(me, earlier, &node);
            if is_change || panicked.is_none() && is_observable(&step, &out) {
                Dispatcher::new(protocol, &self.scenario.goals, &mut [], &mut observations)
                    .observe_step(&step, &node, &out);
                events = Some(out.events.clone());
            }
            let panicked = panicked.or(observations.panicked.take());
            observations.marks.extend_from_slice(&out.marks);
            observations.has_sampled = out.choices.has_sampled;

            let mut sends = Vec::new();
            let mut requests = None;
            if panicked.is_none() {
                observations.answers = self.scenario.answers_in(&out);
                requests = RequestEffect::in_search(self.scenario, &step, &out);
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
                before: is_change.then_some(local),
                observations,
                requests,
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
        let CallOutput {
            choices,
            node,
            sends,
            events,
            before,
            observations,
            requests,
            panicked,
            ..
        } = output;
        self.has_sampled |= observations.has_sampled;
        self.answers.extend(&observations.answers);
        let me = step.node;
        let (local, _) = self.nodes[me.index()].locals.resolve(node);
        if let Some(mut panicked) = panicked {
            // States differ by the site only if that may decide whether their panic is known.
            if self.scenario.protocol.set_aside().is_empty() {
                panicked.site = None;
            }
            let flags = self.intern_cost(Cost::Panicked(me, panicked), None);
            return HandlerResult {
                choices,
                local,
                self_batch: ABSENT,
                post: ABSENT,
                observed: ABSENT,
                note: ABSENT,
                requests: ABSENT,
                flags,
                sent: Box::default(),
            };
        }

        let observed = events.map_or(ABSENT, |events| {
            let is_observable =
                !matches!(step.act, AnyAct::Deliver { .. } | AnyAct::Timeout(_) | AnyAct::Tick);
            let act = is_observable.then(|| step.act.clone());
            self.observations.intern(Observation { node: me, act, events, before, local })
        });

        let mut sent = Vec::new();
        for (to, envelope) in sends {
            let (envelope, _) = self.nodes[to.index()].envelopes.resolve(envelope);
            sent.push((u32::from(to.0), envelope));
        }
        let batches = self.intern_batches(me, &sent);

        HandlerResult {
            choices,
            local,
            self_batch: batches.to_self,
            post: self.intern_post(tables, batches.to_others),
            observed,
            note: self.intern_note(&observations),
            requests: self.requests_cost(requests),
            flags: 0,
            sent: if self.images.is_some() { sent.into() } else { Box::default() },
        }
    }

    /// Groups the envelopes that `me` has `sent` by their receivers.
    fn intern_batches(&mut self, me: NodeId, sent: &[(u32, u32)]) -> Batches {
        let mut batches = Batches { to_self: ABSENT, to_others: Vec::new() };
        for (index, receiver) in (0..).zip(&mut self.nodes) {
            let received = sent.iter().filter(|(to, _)| *to == index);
            let mut envelopes = received.map(|(_, envelope)| *envelope).peekable();
            if envelopes.peek().is_none() {
                continue;
            }

            let batch = receiver.intern_batch(self.scenario.links, me, envelopes);
            if index == u32::from(me.0) {
                batches.to_self = batch + 1;
            } else {
                batches.to_others.push((index, batch));
            }
        }
        batches
    }

    /// Applies observations to monitors, unless the result is cached. With symmetry reduction, also
    /// applies them under every renaming.
    ///
    /// # Errors
    /// Fails if the assumed symmetry does not hold.
    pub(super) fn call_monitors(
        &mut self,
        tables: &mut Tables,
        wanted: &[MonitorCall],
        threads: Threads,
    ) -> Result<(), Asymmetry> {
        let mut pending = Pending::new();
        for &call @ (monitors, observed) in wanted {
            if tables.observations.get(monitors, observed).is_none() {
                pending.add(call, || self.observations_under_renamings(tables, call));
            }
        }

        for calls in pending.calls.iter().as_slice().chunks(CHUNK_SIZE) {
            let threads = threads.for_items(calls.len(), PARALLEL_THRESHOLD);
            let results =
                parallel::map("monitors", threads, calls.len(), &|nth| self.observe(calls[nth]));
            for (&(monitors, observed), output) in calls.iter().zip(results) {
                self.with_actions.extend(output.with_actions);
                let after = self.intern_monitors(tables, output.after);
                tables.observations.put(monitors, observed, after);
            }
        }

        pending.orbits.iter().try_for_each(|calls| self.learn_from_observations(tables, calls))
    }

    /// Applies an observation to a copy of the monitors.
    fn observe(&self, (monitors, observed): MonitorCall) -> MonitorOutput {
        let Observation { node, act, events, before, local } = self.observations[observed].clone();
        let mut after = self.monitors[monitors].as_ref().clone();
        let mut out = self.scenario.outbox();
        out.reset(node, None);
        out.events = events;

        // Monitors do not observe ticks, so a tick replaces a step of which only the events are
        // observed.
        let step = AnyStep::new(node, act.unwrap_or(AnyAct::Tick));
        let values = &self.nodes[node.index()];
        let observations = &mut Observations::default();
        let mut dispatcher =
            Dispatcher::new(&self.scenario.protocol, &[], &mut after, observations);
        if let Some(before) = before {
            dispatcher.observe_change(&step, values.local(before), values.local(local));
        }
        dispatcher.observe_step(&step, values.local(local), &out);

        let is_new = |index: &usize| {
            after[*index].monitor.has_seen_action() && !self.with_actions.contains(index)
        };
        let with_actions = (0..after.len()).filter(is_new).collect();
        MonitorOutput { after: self.monitors.look_up(Arc::new(after)), with_actions }
    }
}
