//! Extends the symmetry proof to the recovery search.
//!
//! After faults stop, handlers are called in local states and for causes that the main search never
//! tried. Each such call is therefore repeated under every renaming, and the results must
//! correspond. Then every image of a recovery run is a recovery run too, so it is enough to start
//! from the stored states.

use std::sync::Arc;

use crate::explore::packed::interned::Interned;
use crate::explore::packed::symmetry::group::Group;
use crate::explore::packed::symmetry::orbits::Orbits;
use crate::explore::packed::values::Values;
use crate::protocol::NodeId;
use crate::recovery::Recovery;
use crate::recovery::interned::{InternedParts, RecoveryAction, RecoveryOutcome};
use crate::recovery::terms::{PartId, TermChange};

/// A computation of the recovery search that must be repeated under every renaming.
#[derive(Clone)]
enum RecoveryQuery {
    Handler(u32, RecoveryAction),
    OtherTerms(PartId, Arc<TermChange>),
}

/// The images of the recovery search's local states and messages, by their ids in that search.
struct RecoveryImages<'p, 'a> {
    group: &'p Group,
    parts: &'p mut InternedParts<'a>,
    nodes: Orbits,
    letters: Orbits,
}

impl Values<'_> {
    /// Checks that every explored recovery run is also a run under every renaming.
    ///
    /// # Errors
    /// Describes where the proof fails.
    pub(crate) fn check_recovery_symmetric(
        &self,
        recovery: &mut Recovery<'_>,
    ) -> Result<(), String> {
        let Some(names) = &self.names else { return Ok(()) };
        let group = &*names.group;
        let (nodes, letters) = (Orbits::of_all(), Orbits::of_all());
        let mut alike = RecoveryImages { group, parts: recovery.parts(), nodes, letters };
        self.copy_images(&mut alike)?;
        alike.ask_all()?;
        let nodes = alike.nodes;
        let mut known = Interned::default();
        for (there, status) in recovery.statuses() {
            let renamed = |by: u16| {
                let mut renamed = vec![0; there.len()];
                for (at, &node) in there.iter().enumerate() {
                    renamed[group.node(by, at)] = nodes.image(group, 0, node, by);
                }
                renamed
            };
            let all: Vec<Vec<u32>> = (0..group.len() as u16).map(renamed).collect();
            let (_, is_new) =
                known.add(all.iter().min().expect("the group has the identity").clone());
            if is_new && all.iter().any(|there| recovery.status(there) != status) {
                return Err("the recovery invariant depends on the names of nodes".to_string());
            }
        }
        Ok(())
    }

    /// Copies the images of local states and messages from the main search.
    fn copy_images(&self, alike: &mut RecoveryImages<'_, '_>) -> Result<(), String> {
        let names = self.names.as_ref().expect("symmetry reduction is in use");
        let group = &*names.group;
        for (at, place) in self.places.iter().enumerate() {
            for local in (0..place.locals.len() as u32).filter(|it| names.locals.knows(at, *it)) {
                let images = alike.by_all(|it, by| {
                    let (to, local) =
                        (group.node(by, at), names.locals.image(group, at, local, by));
                    it.parts.intern_node(NodeId::at(to), self.places[to].local(local))
                });
                alike.learn_nodes(&images)?;
            }
            for letter in (0..place.letters.len() as u32).filter(|it| names.letters.knows(at, *it))
            {
                let images = alike.by_all(|it, by| {
                    let (to, letter) =
                        (group.node(by, at), names.letters.image(group, at, letter, by));
                    it.parts.intern_message(NodeId::at(to), self.places[to].letter(letter))
                });
                alike.learn_letters(&images)?;
            }
        }
        Ok(())
    }
}

impl RecoveryImages<'_, '_> {
    /// Evaluates a function for each renaming.
    fn by_all<T>(&mut self, mut of: impl FnMut(&mut Self, u16) -> T) -> Vec<T> {
        (0..self.group.len() as u16).map(|by| of(self, by)).collect()
    }

    fn knows(&self, part: PartId) -> bool {
        match part {
            PartId::Node(node) => self.nodes.knows(0, node),
            PartId::Message(letter) => self.letters.knows(0, letter),
        }
    }

    fn node(&self, node: u32, by: u16) -> u32 {
        self.nodes.image(self.group, 0, node, by)
    }

    fn letter(&self, letter: u32, by: u16) -> u32 {
        self.letters.image(self.group, 0, letter, by)
    }

    /// Records the images of a local state, or checks them if they are known.
    fn learn_nodes(&mut self, images: &[u32]) -> Result<(), String> {
        let seen = |number: u32| {
            let (_, node) = self.parts.node_of(number);
            (node.up, &node.timers)
        };
        if images.iter().any(|number| seen(*number) != seen(images[0])) {
            return Err("nodes set different timers after faults stop".to_string());
        }
        let learned = self.nodes.learn(self.group, 0, images);
        learned.map_err(|_| "nodes reach different states after faults stop".to_string())
    }

    /// Records the images of a message, or checks them if they are known.
    fn learn_letters(&mut self, images: &[u32]) -> Result<(), String> {
        let learned = self.letters.learn(self.group, 0, images);
        learned.map_err(|_| "nodes send different messages after faults stop".to_string())
    }

    /// Repeats every computation under every renaming. This takes several passes, because some need
    /// images that others provide.
    fn ask_all(&mut self) -> Result<(), String> {
        let calls = self.parts.calls().into_iter();
        let calls = calls.map(|(node, what)| RecoveryQuery::Handler(node, what));
        let changes = self.parts.terms.changes().into_iter();
        let changes = changes.map(|(part, change)| RecoveryQuery::OtherTerms(part, change));
        let mut left: Vec<RecoveryQuery> = calls.chain(changes).collect();
        while !left.is_empty() {
            let count = left.len();
            let mut later = Vec::new();
            for asked in left {
                let is_known = match &asked {
                    RecoveryQuery::Handler(node, what) => {
                        let letter = what.message().map(PartId::Message);
                        self.knows(PartId::Node(*node))
                            && letter.is_none_or(|letter| self.knows(letter))
                    }
                    RecoveryQuery::OtherTerms(part, _) => self.knows(*part),
                };
                match asked {
                    _ if !is_known => later.push(asked),
                    RecoveryQuery::Handler(node, what) => self.call(node, what)?,
                    RecoveryQuery::OtherTerms(PartId::Node(node), change) => {
                        let images = self.by_all(|it, by| {
                            it.parts.shifted(PartId::Node(it.node(node, by)), &change)
                        });
                        self.learn_nodes(&images)?;
                    }
                    RecoveryQuery::OtherTerms(PartId::Message(letter), change) => {
                        let images = self.by_all(|it, by| {
                            it.parts.shifted(PartId::Message(it.letter(letter, by)), &change)
                        });
                        self.learn_letters(&images)?;
                    }
                }
            }
            if later.len() == count {
                return Err(
                    "the symmetry of some steps after faults stop could not be derived".to_string()
                );
            }
            left = later;
        }
        for (node, letter) in self.parts.waiting() {
            let defers =
                |it: &mut Self, by| it.parts.defers(it.node(node, by), it.letter(letter, by));
            if self.by_all(defers).contains(&false) {
                return Err("only one node defers a message after faults stop".to_string());
            }
        }
        for (node, letter) in self.parts.flushed() {
            let ignores =
                |it: &mut Self, by| it.parts.is_flushed(it.node(node, by), it.letter(letter, by));
            if self.by_all(ignores).contains(&false) {
                return Err("only one node ignores a message after faults stop".to_string());
            }
        }
        match &self.parts.terms.refuted {
            None if self.parts.terms.merged_wrongly() => {
                Err("only one node increments the term 0".to_string())
            }
            Some(why) => Err(format!(
                "the protocol does more with terms than compare and increment them: {why}"
            )),
            None => Ok(()),
        }
    }

    /// Calls a handler under every renaming, and learns the images of its results.
    fn call(&mut self, node: u32, what: RecoveryAction) -> Result<(), String> {
        let mut answers: Vec<Arc<[RecoveryOutcome]>> = Vec::new();
        for by in 0..self.group.len() as u16 {
            let (node, what) =
                (self.node(node, by), what.with_message(|letter| self.letter(letter, by)));
            if what.message().is_some_and(|letter| self.parts.defers(node, letter)) {
                return Err("only one node defers a message after faults stop".to_string());
            }
            answers.push(self.parts.outcomes(node, what));
        }
        let first = Arc::clone(&answers[0]);
        for other in &answers {
            let alike = |(one, other): (&RecoveryOutcome, &RecoveryOutcome)| {
                (&one.choices, &one.kept) == (&other.choices, &other.kept)
                    && one.panicked.is_some() == other.panicked.is_some()
                    && one.messages.len() == other.messages.len()
            };
            if other.len() != first.len() || !first.iter().zip(&**other).all(alike) {
                return Err("nodes behave differently after faults stop".to_string());
            }
        }
        for (nth, outcome) in first.iter().enumerate() {
            let nodes: Vec<u32> = answers.iter().map(|answer| answer[nth].node).collect();
            self.learn_nodes(&nodes)?;
            // The n-th message to a receiver corresponds to the n-th message to the renamed
            // receiver.
            let receivers: Vec<NodeId> =
                outcome.messages.iter().map(|letter| self.parts.receiver(*letter)).collect();
            for (place, to) in receivers.iter().enumerate() {
                let before = receivers[..place].iter().filter(|other| *other == to).count();
                let sent = self.by_all(|it, by| {
                    let to = NodeId::at(it.group.node(by, to.index()));
                    let letters = answers[usize::from(by)][nth].messages.iter().copied();
                    letters.filter(|letter| it.parts.receiver(*letter) == to).nth(before)
                });
                let sent: Option<Vec<u32>> = sent.into_iter().collect();
                self.learn_letters(
                    &sent.ok_or("nodes send to different receivers after faults stop")?,
                )?;
            }
        }
        Ok(())
    }
}
