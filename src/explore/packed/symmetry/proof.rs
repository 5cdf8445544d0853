//! Proves symmetry by evaluating handlers, monitors and invariants under every renaming.
//!
//! The user writes no permutation function. If a step takes n0 from state `s` to `t`, then the
//! image of `t` is the state that the renamed step takes n1 to from the image of `s`. Each handler
//! is therefore called under every renaming, which takes no more calls than an unreduced search.
//!
//! The results define the images of states and messages. They are also the proof: a value that is
//! reached along two paths must get the same images. If it does not, the proof fails, and the
//! search ends with an error that says where. That is no evidence that the nodes differ; see
//! [`asymmetry`](super::asymmetry).
//!
//! # What the proof covers
//!
//! A canonical state may never put a given local state at a given node. So whatever the search
//! caches or skips must be decided for all images at once, and from the cache's key alone.
//!
//! | cached or skipped | key | covered by |
//! |---|---|---|
//! | a handler's results, goals, marks, panics and purity | local state, cause | `learn_from_calls` |
//! | timers with their costs, the clock, pending work, the node constraint | local state | `check_local_symmetric` |
//! | the timers that a message holds back | message | `check_waits_symmetric` |
//! | `accepts`, `defers` | local state, input or message | `check_accepts_symmetric`, `check_defers_symmetric` |
//! | obsolete messages | local state, message | `fill_images`, `check_ignores_symmetric` |
//! | monitors, and which of them are violated | monitors, observation | `learn_from_observations` |
//! | budgets, crashes and the receivers of inputs | budget usage, cost | `swaps`, `fill_usage_images` |
//! | the clients that wait | budget usage, cost | `learn_from_calls`, `fill_usage_images` |
//! | an input guard, a global constraint | all that it reads | `evaluate_under_renamings` |
//! | a guard about one node | its local state | the same; `begin_renaming` widens the key unless subjects follow the renamings |
//! | invariants and goals in known parts of a state | the part | `check_invariants_symmetric`, when the part is new |
//! | the predicates of trackers | local states, their own monitors | the same; `learn_from_observations` proves that those monitors determine their images |
//! | quiescent invariants in a state with work left | slots | `defers`, as the state is expanded; `CheckedParts` checks each state that is not |
//! | invariants after a step out of the node constraint | local state | `can_skip_check_of_images` |
//! | invariants after a lazy step | local state | `check_new_locals` |
//! | steps that are asleep, eager replies, arrivals | slot | these follow from the rows above |
//! | recovery from the other images | | [`recovery_proof`](super::recovery_proof) |
//!
//! Refinement mappings, coverage, TCP and several initial states turn the reduction off.

use std::collections::BTreeSet;
use std::sync::Arc;

use crate::explore::error::Asymmetry;
use crate::explore::packed::calls::Call;
use crate::explore::packed::symmetry::canonical::CanonicalForms;
use crate::explore::packed::symmetry::group::{Group, Renaming};
use crate::explore::packed::symmetry::matching::{mentions_node, timer_image, timers_match};
use crate::explore::packed::symmetry::orbits::Orbits;
use crate::explore::packed::tables::{IMPURE, Tables};
use crate::explore::packed::templates::ActionKind;
use crate::explore::packed::trace::{NO_OUTCOME, PackedStep};
use crate::explore::packed::values::{Cause, Cost, HandlerResult, Usage, Values};
use crate::explore::threads::Threads;
use crate::protocol::{Envelope, InFlightRef, Mailbox, NodeId, Protocol};
use crate::scenario::Violation;
use crate::system::untyped::{AnyScenario, AnyStep, AnyWorld};
use crate::system::{LastStep, SearchState};
use crate::util::lists::{SharedSort, collect_by_insert};

/// The images of the interned values under every renaming.
pub(crate) struct ValueImages {
    pub(crate) group: Arc<Group>,
    pub(crate) locals: Orbits,
    pub(crate) envelopes: Orbits,
    observations: Orbits,
}

impl ValueImages {
    pub(crate) fn bytes(&self) -> usize {
        self.locals.bytes() + self.envelopes.bytes() + self.observations.bytes()
    }
}

impl Values<'_> {
    fn value_images(&self) -> &ValueImages {
        self.images.as_ref().expect("symmetry reduction is in use")
    }

    /// Returns the image of a node and its local state under each renaming but the identity, with
    /// that renaming.
    pub(crate) fn renamed(
        &self,
        node: usize,
        local: u32,
    ) -> impl Iterator<Item = (usize, u32, u16)> {
        let ValueImages { group, locals, .. } = self.value_images();
        let renaming = 1..group.len() as u16;
        renaming.map(move |renaming| {
            (group.node(renaming, node), locals.image(group, node, local, renaming), renaming)
        })
    }

    /// Starts the proof in the initial state, where the image of each node's local state is that of
    /// the renamed node.
    pub(crate) fn begin_renaming(
        &mut self,
        tables: &mut Tables,
        group: Group,
        ids: &[u32],
    ) -> Result<(), Asymmetry> {
        let group = Arc::new(group);
        let nodes = self.nodes.len();
        let mut forms = CanonicalForms::new(Arc::clone(&group), nodes, tables.rules.any());
        let mut value_images = ValueImages {
            group: Arc::clone(&group),
            locals: Orbits::per_node(nodes),
            envelopes: Orbits::per_node(nodes),
            observations: Orbits::global(),
        };
        // The empty observation and the initial monitors are their own images.
        let same = |id: u32| vec![id; group.len()];
        let monitors = ids[nodes + 1];
        let read = tables.predicate_monitors[monitors as usize];
        let consistent = value_images.observations.learn(&group, 0, &same(0)).is_ok()
            && forms.monitors.learn(&group, 0, &same(monitors)).is_ok()
            && forms.predicate_monitors.learn(&group, 0, &same(read)).is_ok();
        assert!(consistent, "the first images contradict nothing");
        for node in 0..nodes {
            let local = |renaming: &Renaming| {
                let to = usize::from(renaming.nodes[node]);
                self.nodes[to].parts(ids[to]).0
            };
            let images: Vec<u32> = group.renamings().map(local).collect();
            if let Err(renaming_id) = value_images.locals.learn(&group, node, &images) {
                let other = group.node(renaming_id, node);
                return Err(Asymmetry(format!("n{node} and n{other} start differently")));
            }
            // Of the messages sent at startup, the n-th on a link corresponds to the n-th on the
            // renamed link.
            let envelopes = |node: usize| {
                let mailbox =
                    self.nodes[node].mailbox(self.nodes[node].parts(ids[node]).1).envelopes();
                mailbox
                    .iter()
                    .map(|envelope| (envelope.from.0, envelope.message))
                    .collect::<Vec<_>>()
            };
            let original = envelopes(node);
            for (position, &(from, _)) in original.iter().enumerate() {
                let before =
                    original[..position].iter().filter(|(other, _)| *other == from).count();
                let image = |renaming: &Renaming| {
                    let (to, from) = (renaming.nodes[node], renaming.nodes[usize::from(from)]);
                    let renamed = envelopes(to.into());
                    let renamed = renamed.into_iter().filter(|(other, _)| *other == from);
                    renamed.map(|(_, envelope)| envelope).nth(before)
                };
                let images: Option<Vec<u32>> = group.renamings().map(image).collect();
                let consistent = images.is_some_and(|images| {
                    value_images.envelopes.learn(&group, node, &images).is_ok()
                });
                if !consistent {
                    return Err(Asymmetry(format!(
                        "the initial messages to n{node} are not symmetric"
                    )));
                }
            }
        }
        if let Some(guard) = &mut tables.input_guard
            && !subjects_follow_renamings(self.scenario, &group, &guard.subjects)
        {
            // The renamed guard reads another node, so results are cached by all nodes instead.
            guard.subjects.clear();
        }
        self.images = Some(value_images);
        tables.symmetry = Some(forms);
        for (node, &slot) in ids[..nodes].iter().enumerate() {
            self.check_local_symmetric(node, self.nodes[node].parts(slot).0)?;
            let envelopes = self.nodes[node].mailbox(self.nodes[node].parts(slot).1).envelopes();
            envelopes
                .iter()
                .try_for_each(|envelope| self.check_waits_symmetric(node, envelope.message))?;
        }
        let usage = ids[nodes];
        self.fill_usage_images(tables, usage)?;
        self.fill_images(tables, &[], Threads::ONE)?;
        let usages = &forms_of(tables).usages;
        let is_same = |renaming_id: u16| usages.image(&group, 0, usage, renaming_id) == usage;
        if (0..group.len() as u16).all(is_same) {
            Ok(())
        } else {
            Err(Asymmetry("the clients have already sent different requests".to_string()))
        }
    }

    /// Checks that the timers, clock, liveness and state constraint of a local state are the same
    /// under every renaming.
    fn check_local_symmetric(&self, node_index: usize, local: u32) -> Result<(), Asymmetry> {
        let one = self.nodes[node_index].local(local);
        let has_names = one.timers.iter().any(|(timer, _)| mentions_node(timer));
        for (to, local, renaming) in self.renamed(node_index, local) {
            let other = self.nodes[to].local(local);
            let same_timers = if has_names {
                timers_match(
                    self.scenario,
                    one,
                    &self.value_images().group.renaming(renaming).nodes,
                    other,
                )
            } else {
                one.timers == other.timers
            };
            if (one.up, one.clock) != (other.up, other.clock) || !same_timers {
                return Err(Asymmetry(format!(
                    "n{node_index} sets {:?}, and n{to} {:?}",
                    one.timers, other.timers
                )));
            }
            if one.state.cmp_order(&other.state).is_ne() {
                return Err(describe_asymmetry("has this order of timers", node_index, to));
            }
            let protocol = &self.scenario.protocol;
            if one.is_working(protocol) != other.is_working(protocol) {
                return Err(describe_asymmetry("has work left", node_index, to));
            }
            let includes =
                |node_index, node| self.scenario.includes_node(NodeId::at(node_index), node);
            if includes(node_index, one) != includes(to, other) {
                return Err(describe_asymmetry("is outside the state constraint", node_index, to));
            }
        }
        Ok(())
    }

    /// Checks that a message holds back the same timers under every renaming.
    fn check_waits_symmetric(&self, node: usize, envelope: u32) -> Result<(), Asymmetry> {
        let ValueImages { group, envelopes, .. } = self.value_images();
        let awaits = |rule: usize, me: usize, to: usize, envelope: u32| {
            let Envelope { from, message } = self.nodes[to].envelope(envelope);
            let flight = InFlightRef { from: *from, to: NodeId::at(to), message };
            self.scenario.awaits(rule, NodeId::at(me), &flight)
        };
        let nodes = self.nodes.len();
        let rules = 0..self.scenario.timing_assumptions.len();
        for (rule, me) in rules.flat_map(|rule| (0..nodes).map(move |me| (rule, me))) {
            let original = awaits(rule, me, node, envelope);
            for renaming in 1..group.len() as u16 {
                let other = group.node(renaming, me);
                let image = envelopes.image(group, node, envelope, renaming);
                if awaits(rule, other, group.node(renaming, node), image) != original {
                    return Err(describe_asymmetry(
                        "sets a timer that waits for a message",
                        me,
                        other,
                    ));
                }
            }
        }
        Ok(())
    }

    /// Returns what a cause in a local state becomes under a renaming.
    fn renamed_cause(&self, node: usize, local: u32, cause: &Cause, renaming: u16) -> Cause {
        let ValueImages { group, locals, envelopes, .. } = self.value_images();
        match cause {
            Cause::Message(envelope) => {
                Cause::Message(envelopes.image(group, node, *envelope, renaming))
            }
            Cause::Input(input) => {
                Cause::Input(renamed_input(self.scenario, group.renaming(renaming), *input))
            }
            Cause::Timer(timer) if renaming > 0 => {
                let renamed = self.nodes[group.node(renaming, node)]
                    .local(locals.image(group, node, local, renaming));
                let image = timer_image(timer, &group.renaming(renaming).nodes, renamed);
                Cause::Timer(
                    renamed.timers[image.expect("`check_local_symmetric` matched the timers")]
                        .0
                        .clone(),
                )
            }
            same @ (Cause::Timer(_) | Cause::Other(_)) => same.clone(),
        }
    }

    /// Returns the image of a handler call under each renaming, or none without symmetry reduction.
    pub(crate) fn calls_under_renamings(&mut self, (node, local, cause): Call) -> Vec<Call> {
        let mut calls = Vec::new();
        for renaming in
            0..self.images.as_ref().map_or(0, |value_images| value_images.group.len() as u16)
        {
            let ValueImages { group, locals, .. } = self.value_images();
            let to = group.node(renaming, node);
            let image = locals.image(group, node, local, renaming);
            let renamed =
                self.renamed_cause(node, local, &self.calls[node].causes[cause], renaming);
            calls.push((to, image, self.calls[to].causes.intern(renamed)));
        }
        calls
    }

    /// Learns the images of a handler's results from its cached calls under each renaming.
    pub(crate) fn learn_from_calls(&mut self, calls: &[Call]) -> Result<(), Asymmetry> {
        let group = Arc::clone(&self.value_images().group);
        let (node, local, cause) = calls[0];
        // By renaming: the node called, and the index of its first result.
        let mut first_results = Vec::with_capacity(group.len());
        let (_, count) = self.calls[node].result_range(local, cause);
        for &(to, image, renamed) in calls {
            let (first, other_count) = self.calls[to].result_range(image, renamed);
            if other_count != count {
                return Err(self.describe_mismatch(node, local, cause, to, "it has other choices"));
            }
            first_results.push((to, first));
        }
        let partners = (count > 1).then(|| self.pair_results(&group, &first_results, count));
        for nth in 0..count {
            let partner = |renaming: usize| {
                partners.as_ref().map_or(nth, |partners| partners[renaming][nth as usize])
            };
            let results = first_results.iter().enumerate();
            let results: Vec<_> =
                results.map(|(renaming, (to, first))| (*to, first + partner(renaming))).collect();
            let learned = self.learn_from(&group, node, &results);
            learned.map_err(|(renaming, difference)| {
                self.describe_mismatch(node, local, cause, group.node(renaming, node), difference)
            })?;
            let HandlerResult { local, sent, .. } =
                &self.calls[node].results[results[0].1 as usize];
            self.check_local_symmetric(node, *local)?;
            sent.iter().try_for_each(|(to, envelope)| {
                self.check_waits_symmetric(*to as usize, *envelope)
            })?;
        }
        Ok(())
    }

    /// Describes a handler call whose renamed call at node `other` has a different result.
    fn describe_mismatch(
        &self,
        node: usize,
        local: u32,
        cause: u32,
        other: usize,
        difference: &str,
    ) -> Asymmetry {
        let step = self.step_for(NodeId::at(node), cause);
        let before = self.nodes[node].local(local);
        let subject = if other == node {
            format!("n{node} behaves differently if other nodes are exchanged,")
        } else {
            format!("n{other} does not behave like n{node}")
        };
        Asymmetry(format!("{subject} after `{step}` in {:?}: {difference}", before.state))
    }

    /// Learns images from one result under every renaming. The error has the renaming that
    /// contradicts known images, and the difference.
    fn learn_from(
        &mut self,
        group: &Group,
        node: usize,
        results: &[(usize, u32)],
    ) -> Result<(), (u16, &'static str)> {
        let result = |(to, id): &(usize, u32)| &self.calls[*to].results[*id as usize];
        let results: Vec<&HandlerResult> = results.iter().map(result).collect();
        for (renaming, other) in (0..).zip(&results) {
            if other.note != results[0].note || other.panicked() != results[0].panicked() {
                return Err((renaming, "it reaches other goals, or panics"));
            }
            if other.flags & IMPURE != results[0].flags & IMPURE {
                return Err((renaming, "only one of them is deterministic"));
            }
            if !self.are_requests_renamed(results[0], group.renaming(renaming), other) {
                return Err((renaming, "it answers other requests, or sends to other nodes"));
            }
        }
        let locals: Vec<u32> = results.iter().map(|result| result.local).collect();
        let observed: Vec<u32> = results.iter().map(|result| result.observed).collect();
        // For each message, by receiver and in the order sent: its image under every renaming.
        let mut envelopes: Vec<(usize, Vec<u32>)> = Vec::new();
        for to in 0..self.nodes.len() {
            let sent = |renaming: usize| {
                let to = group.node(renaming as u16, to) as u32;
                let sent = results[renaming].sent.iter();
                sent.filter(move |(other, _)| *other == to).map(|(_, envelope)| *envelope)
            };
            let count = sent(0).count();
            if let Some(renaming) =
                (0..group.len()).find(|renaming| sent(*renaming).count() != count)
            {
                return Err((renaming as u16, "it sends to other nodes"));
            }
            let all: Vec<Vec<u32>> =
                (0..group.len()).map(|renaming| sent(renaming).collect()).collect();
            envelopes.extend(
                (0..count)
                    .map(|position| (to, all.iter().map(|images| images[position]).collect())),
            );
        }
        let value_images = self.images.as_mut().expect("symmetry reduction is in use");
        let consistent = value_images.locals.learn(group, node, &locals);
        consistent.map_err(|renaming| (renaming, "it reaches another state"))?;
        for (to, images) in &envelopes {
            let consistent = value_images.envelopes.learn(group, *to, images);
            consistent.map_err(|renaming| (renaming, "it sends other messages"))?;
        }
        let consistent = value_images.observations.learn(group, 0, &observed);
        consistent.map_err(|renaming| (renaming, "monitors observe something else"))
    }

    /// Returns whether `other` does to the waiting clients what `result` does, after a renaming.
    fn are_requests_renamed(
        &self,
        result: &HandlerResult,
        renaming: &Renaming,
        other: &HandlerResult,
    ) -> bool {
        match (&self.costs[result.requests], &self.costs[other.requests]) {
            (Cost::Requests(one), Cost::Requests(other)) => one.renamed(renaming.names()) == *other,
            _ => result.requests == other.requests,
        }
    }

    /// Returns the image of a pair of monitors and an observation under each renaming, or none
    /// without symmetry reduction.
    pub(crate) fn observations_under_renamings(
        &self,
        tables: &Tables,
        (monitors, observed): (u32, u32),
    ) -> Vec<(u32, u32)> {
        let (Some(value_images), Some(forms)) = (&self.images, &tables.symmetry) else {
            return Vec::new();
        };
        let image =
            |orbits: &Orbits, id, renaming| orbits.image(&value_images.group, 0, id, renaming);
        let pair = |renaming| {
            (
                image(&forms.monitors, monitors, renaming),
                image(&value_images.observations, observed, renaming),
            )
        };
        (0..value_images.group.len() as u16).map(pair).collect()
    }

    /// Learns the images of monitors from the cached results of an observation under each renaming.
    pub(crate) fn learn_from_observations(
        &self,
        tables: &mut Tables,
        pairs: &[(u32, u32)],
    ) -> Result<(), Asymmetry> {
        let group = &self.value_images().group;
        let after = |pair: &(u32, u32)| tables.observations.get(pair.0, pair.1);
        let images: Vec<u32> =
            pairs.iter().map(|pair| after(pair).expect("it is cached")).collect();
        let violated = |image: u32| self.monitors[image].iter().map(|one| one.violation.is_some());
        let other = images.iter().position(|image| violated(*image).ne(violated(images[0])));
        let read = Vec::from_iter(images.iter().map(|id| tables.predicate_monitors[*id as usize]));
        let forms = forms_of(tables);
        let learned = forms.monitors.learn(group, 0, &images);
        let learned = learned.and_then(|()| forms.predicate_monitors.learn(group, 0, &read));
        match other.or(learned.err().map(usize::from)) {
            None => Ok(()),
            Some(other) => Err(Asymmetry(format!(
                "the monitors are {:?}, but {:?} if nodes are exchanged",
                self.monitors[images[0]], self.monitors[images[other]]
            ))),
        }
    }

    /// Computes the images of a budget usage under all renamings, which permute the clients.
    pub(crate) fn fill_usage_images(
        &mut self,
        tables: &mut Tables,
        usage: u32,
    ) -> Result<(), Asymmetry> {
        if forms_of(tables).usages.contains(0, usage) {
            return Ok(());
        }
        let group = Arc::clone(&self.value_images().group);
        let mut images = Vec::with_capacity(group.len());
        for renaming in group.renamings() {
            let Usage { budget: spent, waiting, panicked } = self.usages[usage].clone();
            let mut renamed = (*spent).clone();
            for (&to, sent) in renaming.clients.iter().zip(&spent.scripts) {
                renamed.scripts[usize::from(to)] = *sent;
            }
            let rename = |node: NodeId| NodeId(renaming.nodes[node.index()]);
            let panicked = panicked.map(|(node, reason)| (rename(node), reason));
            let waiting = waiting.renamed(renaming.names());
            let image = Usage { budget: Arc::new(renamed), waiting, panicked };
            images.push(self.intern_usage(tables, image));
        }
        let learned = forms_of(tables).usages.learn(&group, 0, &images);
        learned.map_err(|_| Asymmetry("the clients are not symmetric".to_string()))
    }

    /// Like [`can_skip_check`](Self::can_skip_check), for a local state and all its images.
    pub(crate) fn can_skip_check_of_images(&self, node: usize, local: u32) -> bool {
        let can_skip = |(to, image, _)| self.can_skip_check(to, image);
        self.can_skip_check(node, local)
            && (self.images.is_none() || self.renamed(node, local).all(can_skip))
    }

    /// Checks that `accepts` gives the same result under every renaming.
    pub(crate) fn check_accepts_symmetric(
        &self,
        node_index: usize,
        local: u32,
        input: u32,
        accepts: bool,
    ) -> Result<(), Asymmetry> {
        let Some(ValueImages { group, .. }) = &self.images else { return Ok(()) };
        for (to, local, renaming) in self.renamed(node_index, local) {
            let input = renamed_input(self.scenario, group.renaming(renaming), input);
            let node = self.nodes[to].local(local);
            let (_, _, value) = &self.inputs[input as usize];
            if node.accepts(&self.scenario.protocol, NodeId::at(to), value) != accepts {
                return Err(describe_asymmetry(&format!("accepts {value:?}"), node_index, to));
            }
        }
        Ok(())
    }

    /// Checks that `defers` gives the same result under every renaming.
    pub(crate) fn check_defers_symmetric(
        &self,
        node: usize,
        local: u32,
        envelope: u32,
        accepts: bool,
    ) -> Result<(), Asymmetry> {
        let Some(ValueImages { group, envelopes, .. }) = &self.images else { return Ok(()) };
        for (to, local, renaming) in self.renamed(node, local) {
            let envelope = envelopes.image(group, node, envelope, renaming);
            let node_data = &self.nodes[to];
            if node_data.takes(self.scenario, node_data.local(local), envelope) != accepts {
                return Err(describe_asymmetry("defers a message (Protocol::defers)", node, to));
            }
        }
        Ok(())
    }

    /// Checks that `ignores` gives the same result under every renaming, for each discarded message
    /// in every local state. Also marks the images as discarded, so that
    /// [`obsolete_messages`](crate::explore::packed::obsolete_messages) proves the claim at every
    /// node.
    pub(crate) fn check_ignores_symmetric(&mut self) -> Result<(), Asymmetry> {
        let Some(ValueImages { group, envelopes, .. }) = &self.images else { return Ok(()) };
        for node in 0..self.nodes.len() {
            for index in 0..self.nodes[node].discarded.len() as u32 {
                let envelope = self.nodes[node].discarded[index];
                // A message that was already obsolete in the initial state has no images.
                for renaming in
                    (1..group.len() as u16).filter(|_| envelopes.contains(node, envelope))
                {
                    let image = envelopes.image(group, node, envelope, renaming);
                    self.nodes[group.node(renaming, node)].discarded.intern(image);
                }
            }
        }
        let ignores = |node: usize, local: u32, envelope: u32| {
            let node_data = &self.nodes[node];
            let protocol = &self.scenario.protocol;
            let envelope = node_data.envelope(envelope);
            let state = &node_data.local(local).state;
            protocol.ignores(NodeId::at(node), state, envelope.from, &envelope.message)
        };
        for (node, node_data) in self.nodes.iter().enumerate() {
            for &envelope in node_data.discarded.iter().filter(|id| envelopes.contains(node, **id))
            {
                let image = |renaming: u16| envelopes.image(group, node, envelope, renaming);
                for local in 0..node_data.locals.len() as u32 {
                    let original = ignores(node, local, envelope);
                    // All images are checked too, so the generators imply the other renamings.
                    let mut others = self.renamed(node, local).take(group.generators);
                    if let Some((to, ..)) = others.find(|&(to, local, renaming)| {
                        ignores(to, local, image(renaming)) != original
                    }) {
                        return Err(describe_asymmetry(
                            "ignores a message (Protocol::ignores)",
                            node,
                            to,
                        ));
                    }
                }
            }
        }
        Ok(())
    }

    /// Checks that a state violates the same invariants and reaches the same goals under every
    /// renaming.
    pub(crate) fn check_invariants_symmetric(
        &self,
        tables: &Tables,
        mut image: SearchState,
        ids: &[u32],
        node: usize,
        goals: &[usize],
        (violated, reached): &(Vec<Violation>, Vec<usize>),
    ) -> Result<(), Asymmetry> {
        let (Some(ValueImages { group, locals, .. }), Some(forms)) =
            (&self.images, &tables.symmetry)
        else {
            return Ok(());
        };
        let slots = &ids[..self.nodes.len()];
        let own: Vec<u32> =
            self.nodes.iter().zip(slots).map(|(node, slot)| node.parts(*slot).0).collect();
        let mut current = own.clone();
        for renaming in 1..group.len() as u16 {
            if self.reads_messages {
                image.world = self.renamed_world(slots, renaming, true);
            } else {
                for (from, &local) in own.iter().enumerate() {
                    let to = group.node(renaming, from);
                    let local = locals.image(group, from, local, renaming);
                    if std::mem::replace(&mut current[to], local) != local {
                        image.world.nodes[to] = self.nodes[to].local(local).clone();
                    }
                }
            }
            let monitors = forms.monitors.image(group, 0, ids[slots.len() + 1], renaming);
            image.watches = Arc::clone(&self.monitors[monitors]);

            let last = LastStep::at(NodeId::at(group.node(renaming, node)), None);
            let (others, other_reached) = self.evaluate(&image, last, goals);
            if violated.is_empty() && others.is_empty() && other_reached == *reached {
                continue;
            }
            let names = |found: &[Violation]| {
                collect_by_insert(found.iter().map(|violation| violation.invariant.clone()))
            };
            let (one, other): (BTreeSet<String>, BTreeSet<String>) =
                (names(violated), names(&others));
            if let Some(invariant) = one.symmetric_difference(&other).next() {
                return Err(Asymmetry(format!(
                    "`{invariant}` is not symmetric: its result changes if nodes are exchanged"
                )));
            }
            if other_reached != *reached {
                return Err(Asymmetry(
                    "a goal is not symmetric: its result changes if nodes are exchanged"
                        .to_string(),
                ));
            }
        }
        Ok(())
    }

    /// Returns the renamed nodes of these slots, and their messages in flight if `with_messages` is
    /// set.
    fn renamed_world(&self, slots: &[u32], renaming: u16, with_messages: bool) -> AnyWorld {
        let ValueImages { group, locals, envelopes, .. } = self.value_images();
        let links = self.scenario.links;
        let from = |to: usize| group.node(group.inverse(renaming), to);
        let parts = |to: usize| self.nodes[from(to)].parts(slots[from(to)]);
        let node = |to: usize| {
            let local = locals.image(group, from(to), parts(to).0, renaming);
            self.nodes[to].local(local).clone()
        };
        let mailbox = |to: usize| {
            let mut renamed = Mailbox::default();
            for envelope in self.nodes[from(to)].mailbox(parts(to).1).envelopes() {
                let envelope = envelopes.image(group, from(to), envelope.message, renaming);
                let Envelope { from, message } = self.nodes[to].envelope(envelope);
                renamed.insert(links, *from, message.clone());
            }
            Arc::new(renamed)
        };
        let all = 0..slots.len();
        let mailbox = if with_messages { all.clone().map(mailbox).collect() } else { Vec::new() };
        AnyWorld { nodes: all.map(node).collect(), mail: mailbox }
    }

    /// Evaluates a predicate on a global state, and on its image under every renaming. The
    /// predicate also receives the renaming.
    ///
    /// # Errors
    /// Fails if the results differ. The message names the predicate as `name`.
    pub(crate) fn evaluate_under_renamings(
        &self,
        name: &str,
        world: &AnyWorld,
        slots: &[u32],
        with_messages: bool,
        predicate: impl Fn(Option<&Renaming>, &AnyWorld) -> bool,
    ) -> Result<bool, Asymmetry> {
        let original = predicate(None, world);
        let Some(ValueImages { group, .. }) = &self.images else { return Ok(original) };
        for renaming in 1..group.len() as u16 {
            let other = self.renamed_world(slots, renaming, with_messages);
            if predicate(Some(group.renaming(renaming)), &other) != original {
                return Err(Asymmetry(format!("{name} depends on the names of nodes")));
            }
        }
        Ok(original)
    }

    /// Converts a move from ids to values, with the node names that it has in the trace.
    pub(crate) fn renamed_steps(&self, step: PackedStep) -> Vec<AnyStep> {
        self.unfold(step).into_iter().map(|(local, step)| self.renamed_step(local, step)).collect()
    }

    fn renamed_step(&self, local: u32, step: PackedStep) -> AnyStep {
        let original = self.step(local, step);
        let Some(ValueImages { group, envelopes, .. }) =
            self.images.as_ref().filter(|_| step.by > 0)
        else {
            return original;
        };
        let node = step.node;
        let to = group.node(step.by, step.node);
        let kind = ActionKind::from_code(step.action);
        if let ActionKind::Message(fate, envelope) = kind
            && kind.is_link_fault()
        {
            let envelope = self.nodes[to].envelope(envelopes.image(group, node, envelope, step.by));
            return AnyStep::new(
                NodeId::at(to),
                fate.to_act(envelope.from, envelope.message.clone()),
            );
        }
        let cause = self.cause_of(node, kind).expect("it calls a handler");
        let renamed = self.renamed_cause(node, local, &cause, step.by);
        let id = self.calls[to].causes.find(&renamed).expect("it was called under every renaming");
        let mut there = self.step_for(NodeId::at(to), id);
        if step.nth != NO_OUTCOME {
            // The corresponding result may have other choices under the renaming.
            let result = &self.cached_results(node, local, &cause)[step.nth as usize];
            let local = self.value_images().locals.image(group, node, local, step.by);
            let others = self.cached_results(to, local, &renamed);
            let mut others = [&others[step.nth as usize]].into_iter().chain(others);
            let image = others.find(|other| self.is_image(node, result, step.by, other));
            there.choices = image.expect("the proof paired the answers").choices.to_vec();
        }
        there
    }

    /// Returns the results of a cached handler call.
    fn cached_results(&self, node: usize, local: u32, cause: &Cause) -> &[HandlerResult] {
        let calls = &self.calls[node];
        let known = calls.causes.find(cause).and_then(|cause| calls.cache.get(local, cause));
        let (first, count) =
            calls.ranges[known.expect("it was called under every renaming") as usize];
        &calls.results[first as usize..][..count as usize]
    }

    /// Returns whether `other` is the image of a result of the node `node` under a renaming.
    fn is_image(
        &self,
        node: usize,
        result: &HandlerResult,
        renaming: u16,
        other: &HandlerResult,
    ) -> bool {
        let ValueImages { group, locals, envelopes, observations, .. } = self.value_images();
        let image = |&(to, envelope): &(u32, u32)| {
            (
                group.node(renaming, to as usize) as u32,
                envelopes.image(group, to as usize, envelope, renaming),
            )
        };
        let mut sent: [Vec<_>; 2] = [result.sent.iter().map(image).collect(), other.sent.to_vec()];
        sent.iter_mut().for_each(|sent| sent.shared_sort_by_key(|(to, _)| *to));
        locals.image(group, node, result.local, renaming) == other.local
            && observations.image(group, 0, result.observed, renaming) == other.observed
            && (result.note, result.panicked()) == (other.note, other.panicked())
            && sent[0] == sent[1]
    }
}

fn forms_of(tables: &mut Tables) -> &mut CanonicalForms {
    tables.symmetry.as_mut().expect("symmetry reduction is in use")
}

/// Returns whether each renamed input is about the renamed node. `subjects` has the node that each
/// input is about, which need not exist.
fn subjects_follow_renamings(scenario: &AnyScenario, group: &Group, subjects: &[u32]) -> bool {
    group.renamings().all(|renaming| {
        (0..).zip(subjects).all(|(input, &subject)| {
            let renamed = renaming.nodes.get(subject as usize).map_or(subject, |to| (*to).into());
            subjects[renamed_input(scenario, renaming, input) as usize] == renamed
        })
    })
}

/// Returns the corresponding input of the renamed client.
pub(crate) fn renamed_input(scenario: &AnyScenario, renaming: &Renaming, input: u32) -> u32 {
    let first = |script: usize| -> u32 {
        scenario.scripts[..script].iter().map(|script| script.inputs.len() as u32).sum()
    };
    let script = (0..scenario.scripts.len()).rev().find(|script| first(*script) <= input);
    let script = script.expect("an input of some client");
    first(renaming.clients[script].into()) + input - first(script)
}

/// Returns the error for a `behaviour` that only one of two corresponding nodes has.
pub(super) fn describe_asymmetry(behaviour: &str, one: usize, other: usize) -> Asymmetry {
    Asymmetry(if one == other {
        format!("n{one} {behaviour}, but not if other nodes are exchanged")
    } else {
        format!("of n{one} and n{other} only one {behaviour}")
    })
}
