//! A ready-made protocol and scenario for testing CRDT libraries.

use std::collections::BTreeSet;
use std::fmt::Debug;
use std::marker::PhantomData;

use splitbrain_invariants::violated;

use crate::protocol::adapters::{Keyed, Machine, Replayed};
use crate::protocol::{Data, NodeId, Nothing, Outbox, Protocol};
use crate::scenario::invariant::Goal;
use crate::scenario::rules::To;
use crate::scenario::{Invariant, Scenario};

/// One replica of a shared document, such as a text or another CRDT. It applies local edits and
/// receives those of other replicas. Check it with [`documents`].
///
/// ```
/// use splitbrain::NodeId;
/// use splitbrain::adapters::{Document, documents};
///
/// /// The characters typed so far, in order of arrival.
/// struct Typed(String);
///
/// impl Document for Typed {
///     type Edit = char;
///     type Change = char;
///     type View = String;
///
///     fn open(_: NodeId) -> Typed {
///         Typed(String::new())
///     }
///     fn edit(&mut self, letter: &char) -> Option<char> {
///         self.0.push(*letter);
///         Some(*letter)
///     }
///     fn receive(&mut self, letter: &char) {
///         self.0.push(*letter);
///     }
///     fn view(&self) -> String {
///         self.0.clone()
///     }
/// }
///
/// let found = documents::<Typed>("typed", &[&['a'], &['b']]).explore();
/// assert_eq!(found.assert_violates("strong-convergence").steps.len(), 4);
/// ```
pub trait Document: Sized + Send + 'static {
    /// A local edit.
    type Edit: Data;
    /// The update that an edit sends to the other replicas.
    type Change: Clone + Debug + Send + Sync + 'static;
    /// The value that a reader sees.
    type View: Data;

    /// Creates the initial replica of node `me`.
    fn open(me: NodeId) -> Self;
    /// Applies a local edit. Returns the update to broadcast, if any.
    fn edit(&mut self, edit: &Self::Edit) -> Option<Self::Change>;
    /// Applies an update from another replica.
    fn receive(&mut self, change: &Self::Change);
    /// Returns the current value.
    fn view(&self) -> Self::View;
}

/// The protocol in which each replica of a [`Document`] broadcasts its edits.
pub type Documents<D> = PhantomData<fn() -> D>;

/// Creates a scenario with one replica for each list of edits, which a client applies there in
/// order.
///
/// It checks strong convergence: replicas that have received the same edits have the same view
/// (Shapiro et al., *Conflict-free Replicated Data Types*, 2011).
///
/// Messages arrive in any order. If the document needs ordered delivery, add `.links(Links::Fifo)`.
/// If it should tolerate duplicates, add `.faults(Faults { duplicates: 1, ..Faults::NONE })`.
#[doc(alias = "CRDT")]
pub fn documents<D: Document>(name: &str, edits: &[&[D::Edit]]) -> Scenario<Documents<D>> {
    let mut scenario = Scenario::new(name, PhantomData, edits.len())
        .invariant(Invariant::nodes(
            "strong-convergence",
            "Copies that have heard of the same edits show the same.",
            |_, nodes| {
                for (index, one) in nodes.iter().enumerate() {
                    let one = one.state.view();
                    let others = nodes[..index].iter().enumerate();
                    for (earlier, other) in others {
                        let other = other.state.view();
                        if one.heard == other.heard && one.view != other.view {
                            let index = NodeId::at(index);
                            let earlier = NodeId::at(earlier);
                            let (one, other) = (&one.view, &other.view);
                            return violated(format!(
                                "{earlier} shows {other:?}, and {index} {one:?}"
                            ));
                        }
                    }
                }
                Ok(())
            },
        ))
        .goal(Goal::nodes("in-step", "All copies have heard of the same edits.", |_, nodes| {
            let applied = &nodes[0].state.view().heard;
            !applied.is_empty() && nodes.iter().all(|node| node.state.view().heard == *applied)
        }));
    // A document keeps all its edits, so repeating them would make runs slow.
    scenario.storm = scenario.storm.repeats(false);
    for (node, edits) in scenario.node_ids().zip(edits) {
        scenario = scenario.client(edits.iter().map(|edit| (To::Node(node), edit.clone())));
    }
    scenario
}

/// The message that announces an edit.
#[derive(Clone, Debug)]
pub struct Edited<E, C> {
    /// The node that made the edit, and its sequence number there.
    pub by: (NodeId, u32),
    /// The edit.
    pub edit: E,
    /// The update that the document produced for it.
    pub change: C,
}

type EditMessage<D> = Keyed<Edited<<D as Document>::Edit, <D as Document>::Change>>;

/// An event at a replica.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum DocumentEvent<E, S> {
    /// A local edit.
    Edit(E),
    /// An edit arrives from another replica.
    Receive(S),
}

/// The observable state of a replica.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct Seen<V> {
    /// The value that a reader sees.
    pub view: V,
    /// The edits that it has applied, including its own.
    pub heard: BTreeSet<(NodeId, u32)>,
}

/// A replica and the edits that it has applied.
pub struct DocumentReplica<D> {
    me: NodeId,
    document: D,
    applied: BTreeSet<(NodeId, u32)>,
}

impl<D: Document> Machine for DocumentReplica<D> {
    type Start = NodeId;
    type Event = DocumentEvent<D::Edit, EditMessage<D>>;
    type Answer = Option<EditMessage<D>>;
    type View = Seen<D::View>;

    fn start(&me: &NodeId) -> Self {
        DocumentReplica { me, document: D::open(me), applied: BTreeSet::new() }
    }

    fn step(&mut self, event: &Self::Event) -> Option<EditMessage<D>> {
        match event {
            DocumentEvent::Edit(edit) => {
                let change = self.document.edit(edit)?;
                let own = self.applied.iter().filter(|(author, _)| *author == self.me).count();
                let by = (self.me, own as u32 + 1);
                self.applied.insert(by);
                Some(Keyed::new(Edited { by, edit: edit.clone(), change }))
            }
            DocumentEvent::Receive(edited) => {
                self.document.receive(&edited.change);
                self.applied.insert(edited.by);
                None
            }
        }
    }

    fn view(&self) -> Seen<D::View> {
        Seen { view: self.document.view(), heard: self.applied.clone() }
    }
}

impl<D: Document> Protocol for Documents<D> {
    type State = Replayed<DocumentReplica<D>>;
    type Message = EditMessage<D>;
    type Timer = Nothing;
    type Input = D::Edit;
    type Event = Nothing;

    fn start(&self, out: &mut Outbox<Self>) -> Self::State {
        Replayed::new(out.me())
    }

    fn on_input(&self, replica: &mut Self::State, edit: D::Edit, out: &mut Outbox<Self>) {
        if let Some(message) = replica.step(DocumentEvent::Edit(edit)) {
            out.broadcast(message);
        }
    }

    fn on_message(
        &self,
        replica: &mut Self::State,
        _: NodeId,
        message: EditMessage<D>,
        _: &mut Outbox<Self>,
    ) {
        replica.step(DocumentEvent::Receive(message));
    }
}
