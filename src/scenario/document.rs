//! A ready-made protocol and scenario for testing CRDT libraries.

use std::cmp::Ordering;
use std::collections::{BTreeMap, BTreeSet};
use std::fmt::{self, Debug};
use std::hash::BuildHasher;
use std::marker::PhantomData;
use std::sync::Arc;

use rustc_hash::FxBuildHasher;
use splitbrain_invariants::violated;

use crate::protocol::adapters::incarnation::Incarnation;
use crate::protocol::adapters::{History, Keyed, Machine, Replayed};
use crate::protocol::{Data, NodeId, Nothing, Outbox, Protocol};
use crate::scenario::invariant::Goal;
use crate::scenario::rules::To;
use crate::scenario::{Invariant, Scenario};

/// A replica that has lost its disk numbers its edits from the next multiple of this.
const EDITS_PER_DISK: u32 = 1_000_000;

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
    /// The update that an edit sends to the other replicas. It is identified by the events that led
    /// to it, so its `Debug` output need not be complete.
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
    /// Handles a restart of node `me`. By default the document is unchanged. Save and load it here
    /// to check that this loses nothing.
    #[allow(unused_variables)]
    fn reopen(&mut self, me: NodeId) {}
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
#[derive(Clone)]
pub struct Edited<E, C> {
    /// The node that made the edit, and its sequence number there.
    pub by: (NodeId, u32),
    /// The edit.
    pub edit: E,
    /// The update that the document produced for it.
    pub change: C,
    past: Arc<CausalPast<E>>,
    /// The hash of `past`. A search has many messages that differ in nothing else.
    digest: u64,
}

impl<E: Ord, C> Edited<E, C> {
    fn cmp_pasts(&self, other: &Self) -> Ordering {
        if Arc::ptr_eq(&self.past, &other.past) {
            return Ordering::Equal;
        }
        self.digest.cmp(&other.digest).then_with(|| self.past.cmp(&other.past))
    }
}

/// Files contain this text, so it is frozen.
impl<E: Debug, C: Debug> Debug for Edited<E, C> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Edited { by, edit, change, .. } = self;
        f.debug_struct("Edited")
            .field("by", by)
            .field("edit", edit)
            .field("change", change)
            .finish()
    }
}

/// A node, and the number of disks that it has lost.
type Author = (NodeId, u32);

/// The events at each replica on which a document depends. They determine its next change.
type CausalPast<E> = BTreeMap<Author, History<DocumentEvent<E, (NodeId, u32)>>>;

type EditMessage<D> = Keyed<Edited<<D as Document>::Edit, <D as Document>::Change>>;

/// An event at a replica.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum DocumentEvent<E, S> {
    /// A local edit.
    Edit(E),
    /// An edit arrives from another replica.
    Receive(S),
    /// The node restarts.
    Reopen,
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
pub struct DocumentReplica<D: Document> {
    author: Author,
    document: D,
    /// The number of its last edit.
    last_edit: u32,
    applied: BTreeSet<(NodeId, u32)>,
    past: CausalPast<D::Edit>,
}

impl<D: Document> DocumentReplica<D> {
    fn record(&mut self, event: DocumentEvent<D::Edit, (NodeId, u32)>) {
        self.past.entry(self.author).or_default().push(event);
    }

    fn edit(&mut self, edit: &D::Edit) -> Option<EditMessage<D>> {
        self.record(DocumentEvent::Edit(edit.clone()));
        let change = self.document.edit(edit)?;
        self.last_edit += 1;
        let by = (self.author.0, self.last_edit);
        self.applied.insert(by);

        let (past, digest) = (Arc::new(self.past.clone()), FxBuildHasher.hash_one(&self.past));
        let edited = Edited { by, edit: edit.clone(), change, past, digest };
        Some(Keyed::exact(edited, Edited::cmp_pasts))
    }

    fn receive(&mut self, edited: &Edited<D::Edit, D::Change>) {
        for (author, events) in &*edited.past {
            let known = self.past.entry(*author).or_default();
            if known.len() < events.len() {
                known.clone_from(events);
            }
        }
        self.record(DocumentEvent::Receive(edited.by));
        self.document.receive(&edited.change);
        self.applied.insert(edited.by);
    }
}

impl<D: Document> Machine for DocumentReplica<D> {
    type Start = (NodeId, Incarnation);
    /// A message comes with its digest, which the hash of a `Keyed` omits.
    type Event = DocumentEvent<D::Edit, (EditMessage<D>, u64)>;
    type Answer = Option<EditMessage<D>>;
    type View = Seen<D::View>;

    fn start(&(me, Incarnation { number, .. }): &Self::Start) -> Self {
        DocumentReplica {
            author: (me, number),
            document: D::open(me),
            last_edit: number.wrapping_mul(EDITS_PER_DISK),
            applied: BTreeSet::new(),
            past: CausalPast::new(),
        }
    }

    fn step(&mut self, event: &Self::Event) -> Option<EditMessage<D>> {
        match event {
            DocumentEvent::Edit(edit) => return self.edit(edit),
            DocumentEvent::Receive((edited, _)) => self.receive(edited),
            DocumentEvent::Reopen => {
                self.record(DocumentEvent::Reopen);
                self.document.reopen(self.author.0);
            }
        }
        None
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
        Replayed::new((out.me(), Incarnation::current()))
    }

    fn restart(&self, replica: &Self::State, _: &mut Outbox<Self>) -> Self::State {
        let mut replica = replica.clone();
        replica.step(DocumentEvent::Reopen);
        replica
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
        let digest = message.digest;
        replica.step(DocumentEvent::Receive((message, digest)));
    }
}
