//! Extends the symmetry proof to the recovery search.
//!
//! After faults stop, handlers are called in local states and for causes that the main search never
//! tried. Each such call is therefore repeated under every renaming, and the results must
//! correspond. Then every image of a recovery run is a recovery run too, so it is enough to start
//! from the stored states.

use std::sync::Arc;

use crate::explore::error::Asymmetry;
use crate::explore::packed::interned::Interned;
use crate::explore::packed::symmetry::group::Group;
use crate::explore::packed::symmetry::orbits::Orbits;
use crate::explore::packed::tables::Tables;
use crate::explore::packed::values::Values;
use crate::protocol::NodeId;
use crate::recovery::Recovery;
use crate::recovery::calls::RecoveryOutcome;
use crate::recovery::interned::{InternedParts, RecoveryAction};
use crate::recovery::terms::PartId;

const ASYMMETRIC_RESPONSES: &str = "nodes close different obligations after faults stop";

/// A computation of the recovery search that must be repeated under every renaming.
#[derive(Clone)]
enum RecoveryQuery {
    Handler(u32, RecoveryAction),
    TermShift(PartId, u32),
    /// A set of open obligations, and a response that was applied to it.
    Response(u32, u32),
}

/// The images of the recovery search's local states and messages, by their ids in that search.
struct RecoveryImages<'p, 'a> {
    group: &'p Group,
    parts: &'p mut InternedParts<'a>,
    nodes: Orbits,
    envelopes: Orbits,
    obligations: Orbits,
    responses: Orbits,
}

impl Values<'_> {
    /// Checks that every explored recovery run is also a run under every renaming.
    ///
    /// # Errors
    /// Describes where the proof fails.
    pub(crate) fn check_recovery_symmetric(
        &self,
        tables: &Tables,
        recovery: &mut Recovery<'_>,
    ) -> Result<(), Asymmetry> {
        let Some(value_images) = &self.images else { return Ok(()) };
        let group = &*value_images.group;
        let nodes = Orbits::global();
        let envelopes = Orbits::global();
        let mut proof = RecoveryImages {
            group,
            parts: recovery.parts(),
            nodes,
            envelopes,
            obligations: Orbits::global(),
            responses: Orbits::global(),
        };
        self.copy_images(&mut proof)?;
        if let (Some(index), Some(forms)) = (proof.parts.responses.monitor, &tables.symmetry) {
            for id in (0..self.monitors.len() as u32).filter(|id| forms.monitors.contains(0, *id)) {
                let images = proof.map_renamings(|proof, renaming| {
                    let monitors = &self.monitors[forms.monitors.image(group, 0, id, renaming)];
                    proof.parts.responses.intern(&monitors[index])
                });
                proof.learn_obligations(&images)?;
            }
        }
        proof.check_queries()?;
        let nodes = proof.nodes;
        let mut known = Interned::default();
        let mut renamed = Vec::new();
        for (tuple, status) in recovery.statuses() {
            let image = |renaming: u16, to: usize| {
                nodes.image(group, 0, tuple[group.node(group.inverse(renaming), to)], renaming)
            };
            // The renamings that give the least image, which identifies the orbit.
            let mut best = Vec::from_iter(0..group.len() as u16);
            let mut least = Vec::with_capacity(tuple.len());
            for to in 0..tuple.len() {
                renamed.clear();
                renamed.extend(best.iter().map(|&renaming| image(renaming, to)));
                let min = *renamed.iter().min().expect("the group has the identity");
                let mut images = renamed.iter();
                best.retain(|_| images.next() == Some(&min));
                least.push(min);
            }
            if !known.add(least).1 {
                continue;
            }
            // Those renamings also agree after any further one, so each image is evaluated once.
            let mut is_done = vec![false; group.len()];
            for further in 0..group.len() as u16 {
                let renaming = group.product(further, best[0]);
                if is_done[usize::from(renaming)] {
                    continue;
                }
                for &same in &best {
                    is_done[usize::from(group.product(further, same))] = true;
                }
                renamed.clear();
                renamed.extend((0..tuple.len()).map(|to| image(renaming, to)));
                if renamed != tuple && recovery.status(&renamed) != status {
                    return Err(Asymmetry(
                        "the recovery invariant depends on the names of nodes".to_string(),
                    ));
                }
            }
        }
        Ok(())
    }

    /// Copies the images of local states and messages from the main search.
    fn copy_images(&self, proof: &mut RecoveryImages<'_, '_>) -> Result<(), Asymmetry> {
        let value_images = self.images.as_ref().expect("symmetry reduction is in use");
        let group = &*value_images.group;
        for (index, node_data) in self.nodes.iter().enumerate() {
            for local in (0..node_data.locals.len() as u32)
                .filter(|local| value_images.locals.contains(index, *local))
            {
                let images = proof.map_renamings(|proof, renaming| {
                    let to = group.node(renaming, index);
                    let local = value_images.locals.image(group, index, local, renaming);
                    proof.parts.intern_node(NodeId::at(to), self.nodes[to].local(local))
                });
                proof.learn_nodes(&images)?;
            }
            for envelope in (0..node_data.envelopes.len() as u32)
                .filter(|id| value_images.envelopes.contains(index, *id))
            {
                let images = proof.map_renamings(|proof, renaming| {
                    let to = group.node(renaming, index);
                    let envelope = value_images.envelopes.image(group, index, envelope, renaming);
                    proof.parts.intern_message(NodeId::at(to), self.nodes[to].envelope(envelope))
                });
                proof.learn_envelopes(&images)?;
            }
        }
        Ok(())
    }
}

impl RecoveryImages<'_, '_> {
    /// Evaluates a function for each renaming.
    fn map_renamings<T>(&mut self, mut f: impl FnMut(&mut Self, u16) -> T) -> Vec<T> {
        (0..self.group.len() as u16).map(|renaming| f(self, renaming)).collect()
    }

    fn has_images(&self, part: PartId) -> bool {
        match part {
            PartId::Node(node) => self.nodes.contains(0, node),
            PartId::Message(envelope) => self.envelopes.contains(0, envelope),
        }
    }

    fn node(&self, node: u32, renaming: u16) -> u32 {
        self.nodes.image(self.group, 0, node, renaming)
    }

    fn envelope(&self, envelope: u32, renaming: u16) -> u32 {
        self.envelopes.image(self.group, 0, envelope, renaming)
    }

    /// Records the images of a local state, or checks them if they are known.
    fn learn_nodes(&mut self, images: &[u32]) -> Result<(), Asymmetry> {
        let signature = |id: u32| {
            let (_, node) = self.parts.node_of(id);
            (node.up, &node.timers)
        };
        if images.iter().any(|id| signature(*id) != signature(images[0])) {
            return Err(Asymmetry("nodes set different timers after faults stop".to_string()));
        }
        let learned = self.nodes.learn(self.group, 0, images);
        learned.map_err(|_| Asymmetry("nodes reach different states after faults stop".to_string()))
    }

    /// Records the images of a message, or checks them if they are known.
    fn learn_envelopes(&mut self, images: &[u32]) -> Result<(), Asymmetry> {
        let learned = self.envelopes.learn(self.group, 0, images);
        learned
            .map_err(|_| Asymmetry("nodes send different messages after faults stop".to_string()))
    }

    /// Records the images of a set of open obligations, or checks them if they are known.
    fn learn_obligations(&mut self, images: &[u32]) -> Result<(), Asymmetry> {
        let status = |set: u32| self.parts.responses.status(set);
        let agrees = images.iter().all(|set| status(*set) == status(images[0]))
            && self.obligations.learn(self.group, 0, images).is_ok();
        if agrees { Ok(()) } else { Err(Asymmetry(ASYMMETRIC_RESPONSES.to_string())) }
    }

    /// Applies a response under every renaming, and learns the images of what stays open.
    fn respond(&mut self, set: u32, response: u32) -> Result<(), Asymmetry> {
        let images = self.map_renamings(|proof, renaming| {
            let set = proof.obligations.image(proof.group, 0, set, renaming);
            let response = proof.responses.image(proof.group, 0, response, renaming);
            proof.parts.after_response(set, response)
        });
        self.learn_obligations(&images)
    }

    /// Repeats every computation under every renaming. This takes several passes, because some need
    /// images that others provide.
    fn check_queries(&mut self) -> Result<(), Asymmetry> {
        let calls = self.parts.calls().into_iter();
        let calls = calls.map(|(node, action)| RecoveryQuery::Handler(node, action));
        let changes = self.parts.terms.changes().into_iter();
        let changes = changes.map(|(part, change)| RecoveryQuery::TermShift(part, change));
        let mut pending: Vec<RecoveryQuery> = calls.chain(changes).collect();
        let responses = self.parts.responses.applied().into_iter();
        pending.extend(responses.map(|(set, response)| RecoveryQuery::Response(set, response)));
        while !pending.is_empty() {
            let count = pending.len();
            let mut deferred = Vec::new();
            for query in pending {
                let is_known = match &query {
                    RecoveryQuery::Handler(node, action) => {
                        let envelope = action.message().map(PartId::Message);
                        self.has_images(PartId::Node(*node))
                            && envelope.is_none_or(|envelope| self.has_images(envelope))
                    }
                    RecoveryQuery::TermShift(part, _) => self.has_images(*part),
                    RecoveryQuery::Response(set, response) => {
                        self.obligations.contains(0, *set) && self.responses.contains(0, *response)
                    }
                };
                match query {
                    _ if !is_known => deferred.push(query),
                    RecoveryQuery::Handler(node, action) => self.call(node, action)?,
                    RecoveryQuery::Response(set, response) => self.respond(set, response)?,
                    RecoveryQuery::TermShift(PartId::Node(node), change) => {
                        let images = self.map_renamings(|proof, renaming| {
                            proof.parts.shifted(PartId::Node(proof.node(node, renaming)), change)
                        });
                        self.learn_nodes(&images)?;
                    }
                    RecoveryQuery::TermShift(PartId::Message(envelope), change) => {
                        let images = self.map_renamings(|proof, renaming| {
                            let image = PartId::Message(proof.envelope(envelope, renaming));
                            proof.parts.shifted(image, change)
                        });
                        self.learn_envelopes(&images)?;
                    }
                }
            }
            if deferred.len() == count {
                return Err(Asymmetry(
                    "the symmetry of some steps after faults stop could not be derived".to_string(),
                ));
            }
            pending = deferred;
        }
        for (node, envelope) in self.parts.waiting() {
            let defers = |proof: &mut Self, renaming| {
                proof.parts.defers(proof.node(node, renaming), proof.envelope(envelope, renaming))
            };
            if self.map_renamings(defers).contains(&false) {
                return Err(Asymmetry(
                    "only one node defers a message after faults stop".to_string(),
                ));
            }
        }
        for (node, envelope) in self.parts.flushed() {
            let ignores = |proof: &mut Self, renaming| {
                let node = proof.node(node, renaming);
                proof.parts.is_flushed(node, proof.envelope(envelope, renaming))
            };
            if self.map_renamings(ignores).contains(&false) {
                return Err(Asymmetry(
                    "only one node ignores a message after faults stop".to_string(),
                ));
            }
        }
        if self.parts.terms.merged_wrongly() {
            return Err(Asymmetry(
                "only one node depends on the absolute values of terms".to_string(),
            ));
        }
        Ok(())
    }

    /// Calls a handler under every renaming, and learns the images of its results.
    fn call(&mut self, node: u32, action: RecoveryAction) -> Result<(), Asymmetry> {
        let mut results: Vec<Arc<[RecoveryOutcome]>> = Vec::new();
        for renaming in 0..self.group.len() as u16 {
            let node = self.node(node, renaming);
            let action = action.with_message(|envelope| self.envelope(envelope, renaming));
            if action.message().is_some_and(|envelope| self.parts.defers(node, envelope)) {
                return Err(Asymmetry(
                    "only one node defers a message after faults stop".to_string(),
                ));
            }
            results.push(self.parts.outcomes(node, action));
        }
        let first = Arc::clone(&results[0]);
        for other in &results {
            let corresponds = |(one, other): (&RecoveryOutcome, &RecoveryOutcome)| {
                (&one.choices, &one.kept) == (&other.choices, &other.kept)
                    && one.response.is_some() == other.response.is_some()
                    && one.panicked.is_some() == other.panicked.is_some()
                    && one.messages.len() == other.messages.len()
            };
            if other.len() != first.len() || !first.iter().zip(&**other).all(corresponds) {
                return Err(Asymmetry("nodes behave differently after faults stop".to_string()));
            }
        }
        for (nth, outcome) in first.iter().enumerate() {
            let nodes: Vec<u32> = results.iter().map(|result| result[nth].node).collect();
            self.learn_nodes(&nodes)?;
            let responses: Option<Vec<u32>> =
                results.iter().map(|result| result[nth].response).collect();
            if let Some(images) = responses {
                self.responses
                    .learn(self.group, 0, &images)
                    .map_err(|_| Asymmetry(ASYMMETRIC_RESPONSES.to_string()))?;
            }
            // The n-th message to a receiver corresponds to the n-th message to the renamed
            // receiver.
            let receivers: Vec<NodeId> =
                outcome.messages.iter().map(|envelope| self.parts.receiver(*envelope)).collect();
            for (position, to) in receivers.iter().enumerate() {
                let before = receivers[..position].iter().filter(|other| *other == to).count();
                let sent = self.map_renamings(|proof, renaming| {
                    let to = NodeId::at(proof.group.node(renaming, to.index()));
                    let envelopes = results[usize::from(renaming)][nth].messages.iter().copied();
                    envelopes.filter(|envelope| proof.parts.receiver(*envelope) == to).nth(before)
                });
                let sent: Option<Vec<u32>> = sent.into_iter().collect();
                self.learn_envelopes(&sent.ok_or_else(|| {
                    Asymmetry("nodes send to different receivers after faults stop".into())
                })?)?;
            }
        }
        Ok(())
    }
}
