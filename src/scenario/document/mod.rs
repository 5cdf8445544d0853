//! A ready-made protocol and scenario for testing CRDT libraries. `replica` has the state of a node.

mod replica;

use std::fmt::Debug;
use std::marker::PhantomData;
use std::sync::Arc;

use splitbrain_invariants::{InvariantResult, violated};

use crate::invariants::{ErrorKind, InvariantError};
use crate::protocol::adapters::incarnation::Incarnation;
use crate::protocol::adapters::{Keyed, Machine, Replayed};
use crate::protocol::{Data, Label, NodeId, Nodes, Nothing, Outbox, Protocol, RandomInputs};
use crate::scenario::invariant::{Goal, Rebuild};
use crate::scenario::rules::To;
use crate::scenario::{Invariant, Scenario};
use crate::util::shape::Shape;

pub use replica::DocumentReplica;
use replica::{DocumentEvent, EditMessage, Seen};

const CAUSAL_DELIVERY: &str = "causal delivery: a change waits for all that its author had applied, \
    forever if its receiver has lost one of those to a drop or a wipe";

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
///
#[doc = include_str!("details.md")]
pub trait Document: Sized + Send + 'static {
    /// A local edit.
    type Edit: Data;
    /// The update that an edit sends to the other replicas. It is identified by the events that led
    /// to it, so its `Debug` output need not be complete.
    type Change: Clone + Debug + Send + Sync + 'static;
    /// The value that a reader sees.
    type View: Data;

    /// Whether a replica receives a change only after all those that its author had applied. Most
    /// operation-based CRDTs need that. Every verdict then states it as an assumption.
    ///
    /// Nothing is sent again. So if a replica misses a change, or loses it with its disk, it never
    /// receives those that depend on it. A restart keeps what it has applied. A duplicate is still
    /// delivered, at any time after its dependencies.
    const CAUSAL_DELIVERY: bool = false;

    /// Creates the initial replica of node `me`.
    fn open(me: NodeId) -> Self;
    /// Applies a local edit. Returns the update to broadcast, if any.
    fn edit(&mut self, edit: &Self::Edit) -> Option<Self::Change>;
    /// Applies an update from another replica.
    fn receive(&mut self, change: &Self::Change);
    /// Returns the current value.
    fn view(&self) -> Self::View;
    /// Describes the edits with a proptest strategy, as [`Protocol::random_inputs`] does. Each
    /// simulated run then has its own edits, at random replicas. A search keeps those of [`documents`].
    fn random_edits() -> Option<RandomInputs<Self::Edit>> {
        None
    }
    /// Handles a restart of node `me`. By default the document is unchanged. Save and load it here
    /// to check that this loses nothing.
    #[allow(unused_variables)]
    fn reopen(&mut self, me: NodeId) {}
}

/// The protocol in which each replica of a [`Document`] broadcasts its edits.
pub type Documents<D> = PhantomData<fn() -> D>;

/// Creates a scenario with one replica for each list of edits, which a client applies there in
/// order. With [`Document::random_edits`], the lists may be empty.
///
/// It checks strong convergence: replicas that have received the same edits have the same view
/// (Shapiro et al., *Conflict-free Replicated Data Types*, 2011).
///
/// Messages arrive in any order, unless the document asks for
/// [causal delivery](Document::CAUSAL_DELIVERY). `.links(Links::Fifo)` orders only those of each author.
/// If it should tolerate duplicates, add `.faults(Faults { duplicates: 1, ..Faults::NONE })`.
///
/// Equal edits must give equal changes. If the document uses random IDs or the clock, call
/// `splitbrain_process::sealed::documents` instead. If equal changes give different views, for
/// example by the order of a `HashMap`, that violates strong convergence too. To confirm it, the
/// changes of a replica are given to many new ones, which are opened with the first unused [`NodeId`].
#[doc(alias = "CRDT")]
pub fn documents<D: Document>(name: &str, edits: &[&[D::Edit]]) -> Scenario<Documents<D>> {
    hosted_documents::<D>(name, edits)
}

/// Like [`documents`], with replicas that `H` runs.
pub fn hosted_documents<H: DocumentHost>(
    name: &str,
    edits: &[&[<H::Document as Document>::Edit]],
) -> Scenario<Documents<H>> {
    let mut convergence = Invariant::nodes(
        "strong-convergence",
        "Replicas that have received the same edits have the same view.",
        |_, nodes| converge::<H>(nodes),
    );
    let reader = NodeId::at(edits.len());
    convergence.rebuild = Some(Rebuild(Arc::new(move |_, me, node| {
        match H::look(&node.state, |replica| replica.two_views(reader)) {
            Some([one, other]) => {
                let error = InvariantError::new(format!("those of {me} show {one:?} or {other:?}"));
                Err(error.with_kind(ErrorKind::TwoViews))
            }
            None => Ok(()),
        }
    })));
    let in_step = Goal::nodes("in-step", "All replicas have the same edits.", |_, nodes| {
        let applied = &H::view(&nodes[0].state).heard;
        !applied.is_empty() && nodes.iter().all(|node| H::view(&node.state).heard == *applied)
    });
    let mut scenario =
        Scenario::new(name, PhantomData, edits.len()).invariant(convergence).goal(in_step);

    // A document keeps all its edits, so repeating them would make runs slow.
    scenario.simulation = scenario.simulation.repeats(false);
    for (node, edits) in scenario.node_ids().zip(edits) {
        scenario = scenario.client(edits.iter().map(|edit| (To::Node(node), edit.clone())));
    }
    scenario
}

fn converge<H: DocumentHost>(nodes: &Nodes<Documents<H>>) -> InvariantResult {
    for (index, one) in nodes.iter().enumerate() {
        let one = H::view(&one.state);
        for (earlier, other) in nodes[..index].iter().enumerate() {
            let other = H::view(&other.state);
            if one.heard == other.heard && one.view != other.view {
                let (index, earlier) = (NodeId::at(index), NodeId::at(earlier));
                let (one, other) = (&one.view, &other.view);
                return violated(format!("{earlier} shows {other:?}, and {index} {one:?}"));
            }
        }
    }
    Ok(())
}

/// Runs the replicas of a document. A [`Document`] is its own host, with [`Replayed`] replicas.
/// `splitbrain-process` has a host that seals them.
pub trait DocumentHost: Sized + 'static {
    /// The document.
    type Document: Document;
    /// The wrapper of a replica.
    type State: Data;

    /// Creates a replica.
    fn host(
        start: <DocumentReplica<Self::Document> as Machine>::Start,
        out: &mut Outbox<Documents<Self>>,
    ) -> Self::State;
    /// Passes an event to a replica.
    fn step(
        state: &mut Self::State,
        event: <DocumentReplica<Self::Document> as Machine>::Event,
        out: &mut Outbox<Documents<Self>>,
    ) -> Option<EditMessage<Self::Document>>;
    /// Returns the view of a replica.
    fn view(state: &Self::State) -> &<DocumentReplica<Self::Document> as Machine>::View;
    /// Calls `look` on a replica.
    fn look<T: Send>(
        state: &Self::State,
        look: impl FnOnce(&DocumentReplica<Self::Document>) -> T + Send,
    ) -> T;
}

impl<D: Document> DocumentHost for D {
    type Document = D;
    type State = Replayed<DocumentReplica<D>>;

    fn host(start: (NodeId, Incarnation), _: &mut Outbox<Documents<D>>) -> Self::State {
        Replayed::new(start)
    }

    fn step(
        state: &mut Self::State,
        event: <DocumentReplica<D> as Machine>::Event,
        _: &mut Outbox<Documents<D>>,
    ) -> Option<EditMessage<D>> {
        state.step(event)
    }

    fn view(state: &Self::State) -> &Seen<D::View> {
        state.view()
    }

    fn look<T: Send>(state: &Self::State, look: impl FnOnce(&DocumentReplica<D>) -> T + Send) -> T {
        state.look(look)
    }
}

impl<H: DocumentHost> Protocol for Documents<H> {
    type State = H::State;
    type Message = EditMessage<H::Document>;
    type Timer = Nothing;
    type Input = <H::Document as Document>::Edit;
    type Event = Nothing;

    fn start(&self, out: &mut Outbox<Self>) -> H::State {
        H::host((out.me(), Incarnation::current()), out)
    }

    fn restart(&self, replica: &H::State, out: &mut Outbox<Self>) -> H::State {
        let mut replica = replica.clone();
        H::step(&mut replica, DocumentEvent::Reopen, out);
        replica
    }

    fn on_input(&self, replica: &mut H::State, edit: Self::Input, out: &mut Outbox<Self>) {
        if let Some(message) = H::step(replica, DocumentEvent::Edit(edit), out) {
            out.broadcast(message);
        }
    }

    fn on_message(
        &self,
        replica: &mut H::State,
        _: NodeId,
        message: Self::Message,
        out: &mut Outbox<Self>,
    ) {
        let digest = message.digest;
        H::step(replica, DocumentEvent::Receive((message, digest)), out);
    }

    fn random_inputs(&self) -> Option<RandomInputs<Self::Input>> {
        H::Document::random_edits()
    }

    fn defers(&self, _: NodeId, replica: &H::State, _: NodeId, message: &Self::Message) -> bool {
        H::Document::CAUSAL_DELIVERY
            && Keyed::known(message).is_some_and(|it| !it.after.is_subset(&H::view(replica).heard))
    }

    fn assumes(&self) -> Option<String> {
        H::Document::CAUSAL_DELIVERY.then(|| CAUSAL_DELIVERY.to_string())
    }

    /// Leaves out the change, which the edit explains.
    fn describe_message(&self, message: &Self::Message) -> Option<Label> {
        let label = Label::new("Edited");
        if let Some(edited) = Keyed::known(message) {
            return Some(label.field("by", edited.by).field("edit", &edited.edit));
        }
        // A file has only the `Debug` output.
        let Shape::Struct { fields, .. } = Shape::parse(message.key()) else { return None };
        let shown = fields.iter().filter(|(field, _)| field != "change");
        Some(shown.fold(label, |label, (field, it)| label.field(field, format_args!("{it}"))))
    }
}
