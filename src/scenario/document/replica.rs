//! One replica of a document, as a machine, and the messages that it sends.

use std::cmp::Ordering;
use std::collections::{BTreeMap, BTreeSet};
use std::fmt::{self, Debug};
use std::hash::BuildHasher;
use std::sync::Arc;

use rustc_hash::FxBuildHasher;

use crate::protocol::adapters::incarnation::Incarnation;
use crate::protocol::adapters::{History, Keyed, Machine};
use crate::protocol::node::try_user_code;
use crate::protocol::{NodeId, Span};
use crate::scenario::document::Document;

/// A replica that has lost its disk numbers its edits from the next multiple of this.
const EDITS_PER_DISK: u32 = 1_000_000;

/// The events that all rebuilds of one view may take, within the least and the most rebuilds.
const REBUILD_EVENTS: usize = 1_024;
const REBUILDS: (usize, usize) = (16, 256);

/// The message that announces an edit.
#[derive(Clone)]
pub struct Edited<E, C> {
    /// The node that made the edit, and its sequence number there.
    pub by: (NodeId, u32),
    /// The edit.
    pub edit: E,
    /// The update that the document produced for it.
    pub change: C,
    /// The change again, which the replicas keep without copying it.
    shared: Arc<C>,
    /// The edits that must be applied first. There are none without causal delivery.
    pub(super) after: BTreeSet<(NodeId, u32)>,
    past: Arc<CausalPast<E>>,
    /// The hash of `past`. A search has many messages that differ in nothing else.
    pub(super) digest: u64,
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

pub(super) type EditMessage<D> = Keyed<Edited<<D as Document>::Edit, <D as Document>::Change>>;

/// An event at a replica.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum DocumentEvent<E, S> {
    /// A local edit.
    Edit(E),
    /// An edit arrives from another replica.
    Receive(S),
    /// The node restarts.
    Reopen,
    /// The node starts with an empty disk, when its clock shows this time.
    StartAt(Span),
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
    /// What a replica that makes no edits would have to do to reach the same view.
    log: Vec<Logged<D::Change>>,
}

enum Logged<C> {
    Change(Arc<C>),
    Reopen,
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
        let after = if D::CAUSAL_DELIVERY { self.applied.clone() } else { BTreeSet::new() };
        self.applied.insert(by);
        let shared = Arc::new(change.clone());
        self.log.push(Logged::Change(Arc::clone(&shared)));

        let (past, digest) = (Arc::new(self.past.clone()), FxBuildHasher.hash_one(&self.past));
        let edited = Edited { by, edit: edit.clone(), change, shared, after, past, digest };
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
        self.log.push(Logged::Change(Arc::clone(&edited.shared)));
    }

    /// Gives this replica's changes to many new ones, and returns two of their views that differ.
    ///
    /// They do not repeat its edits, because equal edits may give different changes. And they are
    /// opened as `reader`, a node without edits, because a document may refuse changes of its own.
    pub(super) fn two_views(&self, reader: NodeId) -> Option<[D::View; 2]> {
        let rebuild = || {
            let mut document = D::open(reader);
            for event in &self.log {
                match event {
                    Logged::Change(change) => document.receive(change),
                    Logged::Reopen => document.reopen(reader),
                }
            }
            document.view()
        };
        let rebuilds = (REBUILD_EVENTS / self.log.len().max(1)).clamp(REBUILDS.0, REBUILDS.1);

        // A document may panic because it knows only the nodes of the scenario.
        let mut views = (0..rebuilds).map_while(|_| try_user_code(rebuild).ok());
        let first = views.next()?;
        let other = views.find(|view| *view != first)?;
        Some(if first < other { [first, other] } else { [other, first] })
    }
}

impl<D: Document> Machine for DocumentReplica<D> {
    type Start = (NodeId, Incarnation);
    /// A message comes with its digest, which the hash of a `Keyed` omits.
    type Event = DocumentEvent<D::Edit, (EditMessage<D>, u64)>;
    type Answer = Option<EditMessage<D>>;
    type View = Seen<D::View>;

    fn start(&(me, Incarnation { number, clock }): &Self::Start) -> Self {
        let mut replica = DocumentReplica {
            author: (me, number),
            document: D::open(me),
            last_edit: number.wrapping_mul(EDITS_PER_DISK),
            applied: BTreeSet::new(),
            past: CausalPast::new(),
            log: Vec::new(),
        };
        // No other event says how far the clock of a sealed replica has advanced before a wipe.
        if clock.as_micros() > 0 {
            replica.record(DocumentEvent::StartAt(clock));
        }
        replica
    }

    fn step(&mut self, event: &Self::Event) -> Option<EditMessage<D>> {
        match event {
            DocumentEvent::Edit(edit) => return self.edit(edit),
            DocumentEvent::Receive((edited, _)) => self.receive(edited),
            DocumentEvent::Reopen => {
                self.record(DocumentEvent::Reopen);
                self.document.reopen(self.author.0);
                self.log.push(Logged::Reopen);
            }
            DocumentEvent::StartAt(_) => unreachable!("only a causal past has this event"),
        }
        None
    }

    fn view(&self) -> Seen<D::View> {
        Seen { view: self.document.view(), heard: self.applied.clone() }
    }
}
